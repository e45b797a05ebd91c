/* SPDX-License-Identifier: MIT */
/* tree_feed.h - the control methods with which a client follows the entries below a directory */
#ifndef PEERFS_TREE_FEED_H
#define PEERFS_TREE_FEED_H

#include "daemon/rpc/method.h"

/* Answer "tree_feed" and "tree_list". */
enum exits tree_feed_changes(struct asked *a);
enum exits tree_feed_list(struct asked *a);

#endif
