/* SPDX-License-Identifier: MIT */
/* abandon.h - find the FUSE connection of a mount, and abort it */
#ifndef ABANDON_H
#define ABANDON_H

#include "base/bytes.h"
#include "base/err.h"

/* The number of the connection of our mount on dir; 0: none is seen from here. */
unsigned mount_connection(const char *dir);
/*
 * End the connection of a mount of ours whose daemon was killed and cannot end (abandon.c): whoever
 * waits for it gets an error.  ERR_NOENT: it is not ours any more; ERR_PERM and what to do: the
 * control files cannot be reached, or it has ended.
 */
enum err mount_abandon(unsigned connection, char *text, size_t text_len) MUST_USE;

#endif
