/* SPDX-License-Identifier: MIT */
/*
 * node_thin_early.h - carry out retention/early_thinning.h on a full keeper
 *
 * This part only stores marks (tree/view/thin_marks.h).  The collector surveys the history for it,
 * and later frees the marked versions as it frees all thinned ones, with all of its reasons to keep
 * them.
 */
#ifndef PEERFS_NODE_THIN_EARLY_H
#define PEERFS_NODE_THIN_EARLY_H

#include "replica/parts/core/part.h"
#include "replica/retention/collect.h"
#include "replica/retention/history_costs.h"

/* Return when this part needs a background round that reclaims nothing, or UINT64_MAX. */
uint64_t node_thin_early_round_due(const struct node *n);
/* Report that a job has been chosen for that, or at about that time. */
void node_thin_early_take_round(struct node *n);
/* Report that such a round begins, whoever needs it.  On a full disk, it may be given a survey. */
void node_thin_early_prepare(struct node *n, struct collect_config *config);

struct thin_early_round { /* a background job that has ended */
	bool has_surveyed;
	uint64_t needed; /* "thins" of struct disk_order */
	uint64_t rest_usec; /* that keeps its share of the processor small */
	int64_t cutoff_ms; /* versions that ended before this time have expired */
};
void node_thin_early_review(struct node *n, const struct thin_early_round *round);

/* Return true if the last survey has found a version that could go. */
bool node_thin_early_has_prospects(const struct node *n);

/* Report that this device has begun to lack space. */
void node_thin_early_note_lack(struct node *n);
/* Return true while thinning is likely to end the lack of space, so that nobody need be told.  That
 * lasts until an attempt fails, and for at most a minute without progress. */
bool node_thin_early_expects_space(const struct node *n);

/* Get the files that have lost versions in the past week.  Returns when that last happened, or 0.
 */
int64_t node_thin_early_losses(struct node *n, struct history_costs_top *ret);

extern const struct part node_thin_early_part;

#endif
