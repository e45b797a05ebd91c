/* SPDX-License-Identifier: MIT */
/* git_tips.h - the tips of a git repository in JSON.  Call these functions without the lock. */
#ifndef PEERFS_GIT_TIPS_H
#define PEERFS_GIT_TIPS_H

#include "folder/host.h"
#include "replica/plans/git_conflict.h"
#include <jansson.h>

/* Return the present values of the refs in conflict, as the array "tips" of peerfs-json(5). */
json_t *git_tips_describe(struct host *h, struct git_conflict *repo);

/* Append each tip of repo->tips whose commit none of those refs has any more. */
void git_tips_append_dropped(struct host *h, struct git_conflict *repo, json_t *dropped);

#endif
