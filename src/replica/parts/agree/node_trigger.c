// SPDX-License-Identifier: MIT
/* node_trigger.c - see node_trigger.h */
#include "replica/parts/agree/node_trigger.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/accept/node_publish.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/core/core.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_tidy.h"

#define TRIGGER_WAITS_FOR DOUBT_UNSETTLED
#define FIRST_LOG_BYTES (256u << 10)
#define LEAST_LOG_BYTES (8u << 10)
#define GUESSED_INODE_BYTES 1024 /* before there is a checkpoint to measure */

void node_trigger_cancel(struct node_trigger *t)
{
	vector_unref(t->wanted);
	*t = (struct node_trigger){.rest_usec = t->rest_usec};
}

static void want(struct node_trigger *t, struct node *n)
{
	node_publish_hurry(n);
	t->wants = true;
	t->has_waited = false;
	t->wanted_t = core_timestamp(n);
	vector_unref(t->wanted);
	t->wanted = NULL;
}

void node_trigger_request(struct node_trigger *t, struct node *n)
{
	t->has_request = true;
	t->rest_usec = 0;
	want(t, n);
}

/*
 * Estimate the inodes of a new checkpoint.  It has none of the tombstones that the view collects.
 * The list for that collection also has live files that have lost a name, such as every file of an
 * adoption, so the files that have a name are a second lower bound.
 */
static uint64_t live_inodes(struct view *v)
{
	const uint64_t inodes = view_inodes(v), names = view_names(v);
	struct forgetting listed;

	if (view_forgetting(v, &listed))
		return inodes;
	const uint64_t unlisted = inodes - MIN(listed.inodes, inodes);
	const uint64_t named = MIN(names, inodes); /* A file can have many names. */

	return MAX(unlisted, named);
}

/* Count the tombstones that a base has kept only because some member had not seen them. */
static uint64_t surplus_inodes(const struct checkpoint_head *base, uint64_t live)
{
	return vector_covers(base->seen, base->cut) ? 0 : base->inodes - MIN(live, base->inodes);
}

static bool has_outgrown_tree(struct node *n)
{
	const struct checkpoint *base = node_base_get(n);
	const uint64_t least = n->config.checkpoint_bytes, bytes = log_bytes(n->log);

	if (least)
		return bytes > least;
	const uint64_t inodes = live_inodes(n->view);

	if (!base)
		return bytes > FIRST_LOG_BYTES + inodes * GUESSED_INODE_BYTES;
	const uint64_t per_inode = MIN(base->head.bytes / MAX(base->head.inodes, 1), UINT32_MAX);

	return bytes + surplus_inodes(&base->head, inodes) * per_inode >
	       LEAST_LOG_BYTES + inodes * per_inode;
}

static void consider(struct node_trigger *t, struct node *n, bool leads, uint64_t *due_usec)
{
	const bool purges = node_purge_pending(n).len;

	if (!purges && !(leads && has_outgrown_tree(n)))
		return;
	if (t->rest_usec > n->now) {
		*due_usec = MIN(*due_usec, t->rest_usec);
		return;
	}
	t->has_request = purges;
	want(t, n);
}

/* Fix the wanted bundles once the wanted records are in them, and keep them within the applied. */
static enum err update_wanted(struct node_trigger *t, struct node *n)
{
	struct oldest held;

	outbox_held(n->outbox, &held);
	content_held(n->content, &held);
	if (!t->wanted && held.t <= t->wanted_t)
		return ERR_OK;
	const struct vector *applied = log_applied(n->log);
	struct vector *within = vector_meet(t->wanted ? t->wanted : applied, applied);

	vector_unref(t->wanted);
	t->wanted = within;
	return within ? ERR_OK : fail(ERR_NOMEM);
}

static bool is_served(const struct node_trigger *t, struct node *n)
{
	const struct checkpoint *base = node_base_get(n);

	return vector_covers(base ? base->head.seen : NULL, t->wanted) &&
	       !(node_purge_pending(n).len && t->wanted->count);
}

static bool is_due(struct node_trigger *t, struct node *n, const struct vector *stable)
{
	if (!vector_covers(stable, t->wanted) || !vector_covers(stable, log_base_cut(n->log)))
		return false;
	if (!node_purge_pending(n).len || t->has_waited ||
	    vector_covers(stable, log_applied(n->log)))
		return true;
	want(t, n); /* a concurrent removal would keep the tombstone in the checkpoint */
	t->has_waited = true;
	return false;
}

enum err node_trigger_check(struct node_trigger *t, struct node *n, bool leads,
			    struct vector **seen, uint64_t *due_usec)
{
	*seen = NULL;
	if (!t->wants)
		consider(t, n, leads, due_usec);
	if (!t->wants || node_trust_doubts(n, TRIGGER_WAITS_FOR))
		return ERR_OK;
	const enum err e = update_wanted(t, n);

	if (e || !t->wanted)
		return e;
	if (is_served(t, n)) {
		node_trigger_cancel(t);
		return ERR_OK;
	}
	struct vector *acked = node_tidy_acked(n);
	struct vector *stable = acked ? stable_vector(n->stable, acked) : NULL;

	/* Later records hold back the own acknowledgement, and without a peer they never leave. */
	if (!vector_covers(acked, t->wanted))
		node_publish_hurry(n);
	/* This holds it back too, and can end without an event that makes the planner run. */
	if (content_borrows(n->content, &(bool){false}))
		*due_usec = MIN(*due_usec, n->now + STABLE_SAY_USEC);
	vector_unref(acked);
	if (!stable)
		return fail(ERR_NOMEM);
	if (is_due(t, n, stable))
		*seen = vector_ref(stable);
	else if (!t->wanted)
		*due_usec = 0;
	vector_unref(stable);
	return ERR_OK;
}

void node_trigger_rest(struct node_trigger *t, uint64_t until_usec)
{
	t->rest_usec = until_usec;
}
