/* SPDX-License-Identifier: MIT */
/* team_plan.h - the part of "create --like" that concerns the team.  Errors are reported. */
#ifndef PEERFS_TEAM_PLAN_H
#define PEERFS_TEAM_PLAN_H

#include "config/exits.h"
#include <jansson.h>

/* Get the answer to the method "team" for the model, a folder's name or mount point.  The caller
 * releases *ret. */
enum exits team_plan_propose(const char *model, json_t **ret);

/* Return a new string that says who gets a computer of that answer, and on which terms. */
json_t *team_plan_describe(const json_t *computer);

/* Return why a computer of "left_out" gets no offer. */
const char *team_plan_explain(const json_t *computer);

/* Tell the team of the new folder, before any file is added. */
enum exits team_plan_announce(const json_t *team, const char *folder);

/* Return true if a folder was announced, and its offers have not been made. */
bool team_plan_is_unoffered(const char *folder);

/* Make those offers, and say who has got them.  They state the folder's size, so an adoption must
 * come first. */
enum exits team_plan_offer(const char *folder);

#endif
