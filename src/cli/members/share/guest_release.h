/* SPDX-License-Identifier: MIT */
/* guest_release.h - "invite --release": let a held-back path cross to and from a guest */
#ifndef PEERFS_GUEST_RELEASE_H
#define PEERFS_GUEST_RELEASE_H

#include "config/exits.h"

/* List what the guest gets, ask a person, and record the release.  guest may be NULL if the path
 * has only one.  Errors are reported. */
enum exits guest_release_run(const char *typed_path, const char *guest);

#endif
