/* SPDX-License-Identifier: MIT */
/* loader.h - fill an empty log and view from a checkpoint */
#ifndef LOADER_H
#define LOADER_H

#include "replica/checkpoint/checkpoints.h"
#include "replica/oplog/log_base.h"
#include "replica/tree/pages/snapshot.h"

struct loader { /* set the first five members, and zero the others */
	struct checkpoints *all;
	const struct checkpoint *from; /* with all of its parts */
	struct log *log;
	struct view *view;
	bool is_blind; /* a helper loads only the logs */
	uint32_t next; /* part */
	bool has_logs;
	struct snapshot_cursor at;
};

/*
 * Load one part, and return ERR_AGAIN until the checkpoint is complete.  It becomes the base of the
 * log.  Returns ERR_NOENT without a key, and ERR_MALFORMED or ERR_DAMAGED for a bad checkpoint.
 */
enum err loader_step(struct loader *l) MUST_USE;

#endif
