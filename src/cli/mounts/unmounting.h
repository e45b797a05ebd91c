/* SPDX-License-Identifier: MIT */
/* unmounting.h - unmount one folder or all of them */
#ifndef UNMOUNTING_H
#define UNMOUNTING_H

#include "config/exits.h"
#include "os/paths.h"
#include <jansson.h>

/* Unmount a folder at the user's request, so that it stays unmounted at later starts.  what is its
 * name or a path inside it. */
enum exits unmounting_by_user(const struct paths *p, const char *what, bool lazy);

/*
 * Unmount every folder in status, the daemon's answer to "status", before the daemon stops.  With
 * lazy, a busy mount is named and detached.  Without it, the first busy mount ends the work.
 */
enum exits unmounting_all(const json_t *status, bool lazy);

/* Remove the dead mounts that this device's folders were left with. */
void unmounting_dead(void);

#endif
