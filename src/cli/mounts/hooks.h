/* SPDX-License-Identifier: MIT */
/* hooks.h - the work that the confined daemon cannot do, at the events of its life */
#ifndef HOOKS_H
#define HOOKS_H

#include "config/exits.h"
#include "os/paths.h"

typedef enum exits hook(const struct paths *p);

/* Return the hook for an event of "peerfs daemon hook", or NULL.  No hook starts the daemon. */
hook *hooks_find(const char *event);

#endif
