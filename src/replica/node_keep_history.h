/* SPDX-License-Identifier: MIT */
/* node_keep_history.h - a keeper's download of the retained versions */
#ifndef PEERFS_NODE_KEEP_HISTORY_H
#define PEERFS_NODE_KEEP_HISTORY_H

#include "replica/retention/duty.h"
#include "replica/tree/rows.h"

struct node;

struct node_keep_history {
	bool is_scanning;
	struct rkey row; /* the last row of the history that the scan has read */
	struct inode_id scanned; /* the last file that it has found */
	struct map *touched; /* the files that have changed, by ids_key() */
	const struct vector *done; /* versions that ended within it were requested; owned */
	bool has_failed; /* no connected device had one of their blocks */
};

/* Make the download DUTY_HISTORY from the settings of the others.  Returns NULL without memory. */
struct duty *node_keep_history_new(struct node *n, struct duty_config config);
void node_keep_history_fini(struct node_keep_history *h);

/* Examine the whole history again. */
void node_keep_history_rescan(struct node *n);
/* Report a changed file, the result of a request, or a new source of blocks. */
enum err node_keep_history_touched(struct node *n, struct inode_id file) MUST_USE;
void node_keep_history_settled(struct node *n, enum err result);
void node_keep_history_met(struct node *n);

enum err node_keep_history_tick(struct node *n) MUST_USE;
uint64_t node_keep_history_deadline(const struct node *n);
/* Return true if connected devices may still supply a version. */
bool node_keep_history_is_busy(const struct node *n);

#endif
