/* SPDX-License-Identifier: MIT */
/* join_table.h - join several folders after one confirmation */
#ifndef PEERFS_JOIN_TABLE_H
#define PEERFS_JOIN_TABLE_H

#include "cli/members/join_request.h"

/* Join the folders, or finish their set-up.  given->dir and given->store are parent directories.
 * Errors are reported.  Returns EXIT_PARTLY if only some folders have failed. */
enum exits join_table_run(const struct invite_join *given, const struct offers *offers);

#endif
