/* SPDX-License-Identifier: MIT */
/*
 * scratch.h - compute the tree at some cut, in the spare tables
 *
 * A scratch tree starts from a checkpoint or from nothing, and applies bundles that the live log
 * holds, whether they are accepted or not.  It keeps no history, and changes nothing else.
 */
#ifndef SCRATCH_H
#define SCRATCH_H

#include "replica/checkpoint/loader.h"
#include "replica/db/generations.h"

struct scratch_config { /* everything is borrowed, except that the vectors get a reference */
	struct generations *generations;
	struct checkpoints *checkpoints;
	const struct node_io *io;
	const struct folder_id *folder;
	struct log *live;
	const struct checkpoint *from; /* the base of the live log, or NULL */
	const struct vector *cut; /* NULL: only load the checkpoint, which may be any */
	/* Optional: drop what was deleted within it.  Without it, bundles may fail to fit. */
	const struct vector *seen;
	bool is_blind; /* struct loader */
	/* Optional: struct view_hooks' device.  Without it, conflict copies lack that name. */
	void (*device)(void *arg, uint64_t inc, char name[65]);
	void *arg;
};

struct scratch;
/* Claim the spare tables.  Returns NULL without memory. */
struct scratch *scratch_new(const struct scratch_config *c);
void scratch_free(struct scratch *s); /* accepts NULL */

/*
 * Do a few milliseconds of work, and return ERR_AGAIN until the tree is complete.  Returns
 * ERR_STALE if another job has claimed the spare tables or the live log has another base, and
 * ERR_MALFORMED if the cut cannot be applied.  Other errors are those of loader_step().
 */
enum err scratch_step(struct scratch *s) MUST_USE;
/* Return true if the following may be used: the tree is complete and nothing has replaced it. */
bool scratch_is_ready(const struct scratch *s);
struct view *scratch_view(struct scratch *s);
struct log *scratch_log(struct scratch *s);

/*
 * Look at the bundles that the live log has applied after the cut, a few in each call.  Returns
 * ERR_AGAIN, or ERR_EXIST if one has not seen the seen vector.  The tree is useless afterwards.
 */
enum err scratch_check_rest(struct scratch *s) MUST_USE;

#endif
