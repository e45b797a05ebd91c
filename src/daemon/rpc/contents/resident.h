/* SPDX-License-Identifier: MIT */
/*
 * resident.h - the daemon's side of what is here and what is elsewhere: du, why, scrub
 *
 * No request takes much longer than a walk through the files that it is about: who wants to wait
 * asks again.  path: absolute, below a mount.  The fields of the answers are in peerfs-json(5).
 */
#ifndef RESIDENT_H
#define RESIDENT_H

#include "daemon/rpc/method.h"
#include <jansson.h>

/* Answer "status" for a path: tell_path() with a directory's residency, copies and health. */
enum exits resident_status(struct asked *a);

#endif
