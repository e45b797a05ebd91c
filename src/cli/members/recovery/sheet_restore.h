/* SPDX-License-Identifier: MIT */
/* sheet_restore.h - "peerfs recovery --restore --at": get folders back with words on paper */
#ifndef PEERFS_SHEET_RESTORE_H
#define PEERFS_SHEET_RESTORE_H

#include "cli/members/plan/join_request.h"
#include "cli/members/recovery/owner_recovery.h"

/* Become an admin of every folder at j->at that the keys in j->file can recover.  If j->file is
 * NULL, the words are read from standard input.  On a terminal, j->at may be NULL too.
 * Errors are reported. */
enum exits sheet_restore_run(const struct invite_join *j, const struct owner_choice *choice);

#endif
