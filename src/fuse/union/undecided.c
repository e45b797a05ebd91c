// SPDX-License-Identifier: MIT
/* undecided.c - share the files that waited for a rule file: see undecided.h */
#include "fuse/union/undecided.h"
#include "fuse/ignore/pathwalk.h"
#include "fuse/union/cross.h"
#include "fuse/union/relocate.h"
#include "fuse/union/route.h"

#define BATCH_MAX 64 /* files that are moved with one flush */

struct review {
	struct unionfs *u;
	struct pathwalk walk;
	struct shown batch[BATCH_MAX];
	uint32_t count;
	bool is_complete;
};

static void share_batch(struct review *r)
{
	enum err results[BATCH_MAX];

	if (r->count)
		cross_files_in_place(r->u, r->batch, r->count, results);
	for (uint32_t k = 0; k < r->count; k++)
		r->is_complete &=
			!results[k]; /* A program may be changing it, or the disk is full. */
	r->count = 0;
}

/* Return true if a marked file can be shared without harm, as the mount shows it in *ret.  The
 * caller holds the lock. */
static bool may_share(struct trees *t, struct inode_id file, struct shown *ret)
{
	struct node_stat st;
	struct twins in;

	if (trees_find(t, file, 0, ret) || trees_twins(t, ret->at, &in) || inode_none(in.shared))
		return false;
	if (trees_stat(t, file, 0, &st) || st.a.nlink > 1) /* A move would break the link. */
		return false;
	/* Another device may have taken the name meanwhile. */
	return view_lookup(trees_view(t, in.shared), in.shared,
			   (struct bytes){ret->name, ret->name_len},
			   &(struct shown){0}) == ERR_NOENT;
}

static void decide(struct review *r, const struct shown *file)
{
	struct unionfs *u = r->u;
	struct shown *shown = &r->batch[r->count];
	struct ruling ruling;

	rules_judge_path(u->rules, wr_view(&r->walk.path), false, true, &ruling);
	if (ruling.behind) {
		r->is_complete = false;
		return;
	}
	trees_lock(u->trees);
	const bool is_free = !ruling.ignored && may_share(u->trees, file->id, shown);

	trees_unlock(u->trees);
	if (!is_free || route_is_editor_file_of_ignored(u, shown->at,
							(struct bytes){file->name, file->name_len}))
		route_set_undecided(u, file->id, false);
	else if (++r->count == BATCH_MAX)
		share_batch(r);
}

/* A marked file is in a shared directory, so only the twins of those are entered. */
static enum err visit(void *review, const struct shown *entry)
{
	struct review *r = review;
	struct trees *t = r->u->trees;
	const bool is_dir = entry->type == TYPE_DIR;

	if (r->u->is_stopping)
		return ERR_CANCELED;
	trees_lock(t);
	const bool counts = is_dir ? trees_partner(t, entry->id, &(struct inode_id){0})
				   : route_is_undecided(r->u, entry->id);

	trees_unlock(t);
	if (counts && is_dir)
		return pathwalk_enter(&r->walk, entry->id);
	if (counts)
		decide(r, entry);
	return ERR_OK;
}

bool undecided_review(struct unionfs *u)
{
	if (!trees_private(u->trees))
		return true;
	struct review *r = calloc(1, sizeof(*r));

	if (!r)
		return false;
	r->u = u;
	r->walk = (struct pathwalk){u->trees, .only_private = true, .visit = visit, .arg = r};
	r->is_complete = true;
	relocate_pending(u); /* so that the twins have the paths of their directories */
	enum err e = pathwalk_enter(&r->walk, INODE_ROOT);

	if (!e)
		e = pathwalk_run(&r->walk);
	if (!e)
		share_batch(r);
	const bool is_complete = !e && r->is_complete;

	pathwalk_free(&r->walk);
	free(r);
	return is_complete;
}
