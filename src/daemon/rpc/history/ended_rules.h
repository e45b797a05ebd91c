/* SPDX-License-Identifier: MIT */
/*
 * ended_rules.h - the ignore rules that stop applying when a conflict is resolved
 *
 * Call both functions without the lock of the host.
 */
#ifndef PEERFS_ENDED_RULES_H
#define PEERFS_ENDED_RULES_H

#include "folder/host.h"
#include "replica/plans/conflict_set.h"
#include <jansson.h>

/* Read the rules of each directory whose rule file has a conflict in the set, into an
 * empty *ret. */
void ended_rules_begin(struct host *h, const struct conflict_set *set, struct wr *ret);

/* Read them again, and append an object to list for each file that has lost lines.  Its path starts
 * with mount.  This frees *before. */
void ended_rules_finish(struct host *h, struct wr *before, struct bytes mount, json_t *list);

#endif
