/* SPDX-License-Identifier: MIT */
/* node_keep_history.h - a keeper's download of the retained versions */
#ifndef PEERFS_NODE_KEEP_HISTORY_H
#define PEERFS_NODE_KEEP_HISTORY_H

#include "replica/parts/core/part.h"
#include "replica/retention/duty.h"
#include "replica/tree/rows.h"

/* Make the download DUTY_HISTORY from the settings of the others.  Returns NULL without memory. */
struct duty *node_keep_history_new(struct node *n, struct duty_config config);

/* Examine the whole history again. */
void node_keep_history_rescan(struct node *n);
/* Report a changed file, the result of a request, or a new source of blocks. */
enum err node_keep_history_touched(struct node *n, struct inode_id file) MUST_USE;
void node_keep_history_settled(struct node *n, enum err result);
void node_keep_history_met(struct node *n);

enum err node_keep_history_tick(struct node *n) MUST_USE;
/* Return true if connected devices may still supply a version. */
bool node_keep_history_is_busy(const struct node *n);

extern const struct part node_keep_history_part;

#endif
