// SPDX-License-Identifier: MIT
/*
 * needed.c - the oracle for eviction and garbage collection: see needed.h
 *
 * A block is lost when a member drops it and no other member has it.  The oracle uses none of the
 * collector's code.  It works from the records that users have written, the true time, and what
 * each device shows.  A lost block must not belong to:
 *
 * 1. a file, conflict copy, conflict base or open file of the device that dropped it;
 * 2. a file, conflict copy or file open for writing on any member, now or later, or the base of a
 *    conflict that a member has now.  A device that replays a backlog of weeks only passes through
 *    a version that had ended before it arrived there: it may show that version until the end
 *    arrives, but not open it for writing.  Where keepers thin early, any backlog counts;
 * 3. a version that is sealed or published later;
 * 4. a version that has not ended, or is within the shortest retention time of all members;
 * 5. a version that the device wrote, within that device's own retention time, if there are no
 *    keepers;
 * 6. a version that an undecided mass change has replaced, unless it had expired before the change
 *    passed the limits, or another device has replaced or removed it too.
 *
 * Rule 4 also applies to every block that a helper collects.  A helper counts as a member for the
 * blocks that it has stored under a keeper's promise, and must never evict those.  It may evict a
 * block of a current file that it has acknowledged to "wait --helper" only if a keeper has it.
 *
 * A collector cannot wait for a device that it knows nothing of.  Such a device is *stale*: it was
 * restored from an image, has just joined, or was removed by an admin who had no right to.  It may
 * show and edit versions that are gone.  The blocks that it publishes are excused from rules 2 to 6
 * and are supplied when it needs them, so that the rest of the world can be judged.
 */
#include "needed.h"
#include "base/duration.h"
#include "blocks.h"
#include "codec/hlc.h"
#include "excuses.h"
#include "oracle_impl.h"
#include "purging.h"
#include "replica/content/content_impl.h"
#include "replica/node_impl.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/view/alerts.h"
#include "simnode.h"
#include "thinning.h"
#include "tree.h"
#include "vouching.h"

#define DATE_ERROR_MS (2 * MINUTE_MS) /* of the history's dates, even if all clocks are right */
#define SKEW_TOLERATED_MS (30 * MINUTE_MS)
#define BACKLOG_MS (21 * DAY_MS)
#define SUPPLY_USEC (5 * SIM_SECOND)

struct clock_reading { /* by that true time, a node had used all timestamps up to t */
	uint32_t node;
	uint64_t t;
	int64_t true_ms;
};
struct late_arrival { /* of a bundle at a node in needed.returned */
	uint32_t node, bundle;
	uint32_t published; /* so many bundles existed then */
};
struct needed {
	struct wr arrivals; /* struct late_arrival */
	uint64_t returned; /* bit mask of the nodes that have got a bundle BACKLOG_MS late */
	struct wr readings; /* struct clock_reading, in the order of time */
	uint64_t last_t[SIM_NODES_MAX];
	bool dropped; /* the running step has dropped a block that needs judging */
	bool any_lost;
	int64_t given_up_ms; /* a user has collected what ended before this true time */
	int64_t skew_ms; /* the most by which two clocks can have differed, without drift */
	uint64_t jumpers; /* bit mask of the nodes whose clocks have jumped */
	bool clocks_mislead; /* a jump may look like time that has passed */
	uint64_t unheard[SIM_NODES_MAX]; /* bit mask of the nodes whose rejection a node lacks */
	uint64_t deciders; /* bit mask of the nodes that have changed the roster */
	struct hash last_decision[SIM_NODES_MAX]; /* the last record of their roster then */
};

static int64_t true_ms(const struct world *w)
{
	return (int64_t)(w->now / 1000);
}

void needed_init(struct world *w)
{
	struct needed *o = calloc(1, sizeof(*o));

	assert(o);
	o->given_up_ms = INT64_MIN;
	for (uint32_t k = 0; k < w->p->count; k++)
		o->skew_ms = MAX(o->skew_ms, 2 * llabs(w->p->nodes[k].skew_ms));
	o->clocks_mislead = o->skew_ms > SKEW_TOLERATED_MS;
	w->needed = o;
}

void needed_fini(struct world *w)
{
	wr_fini(&w->needed->readings);
	wr_fini(&w->needed->arrivals);
	free(w->needed);
}

/* ---- time ---- */

/* Return by how much an honest device may overestimate the age of a version. */
static int64_t slack_ms(const struct world *w, bool trusts_clock)
{
	const struct needed *o = w->needed;
	int64_t drift_ms = 0;

	for (uint32_t k = 0; k < w->count; k++)
		drift_ms = MAX(drift_ms, 2 * true_ms(w) * abs(w->p->nodes[k].drift_ppm) / 1000000);
	return DATE_ERROR_MS + drift_ms +
	       (trusts_clock || o->clocks_mislead ? o->skew_ms
						  : MIN(o->skew_ms, SKEW_TOLERATED_MS));
}

void needed_collects(struct simnode *n, int64_t keep_ms, bool trusts_clock)
{
	struct needed *o = n->w->needed;

	o->given_up_ms =
		MAX(o->given_up_ms, true_ms(n->w) + slack_ms(n->w, trusts_clock) - keep_ms);
	o->clocks_mislead |= trusts_clock && o->jumpers; /* thinning follows that clock, too */
}

/* Two clocks that are wrong may confirm each other. */
void needed_clock_jumped(struct simnode *n, int64_t by_ms)
{
	struct needed *o = n->w->needed;

	o->skew_ms += llabs(by_ms);
	o->jumpers |= UINT64_C(1) << n->no;
	o->clocks_mislead |= o->jumpers != UINT64_C(1) << n->no;
}

/* The plaintext of a manifest node is in the journal, which a restored device has lost. */
static void supply_nodes(struct simnode *n)
{
	const struct block_list *all = blocks_all(n->w);

	for (uint32_t k = 0; k < all->count && !n->dying && n->role != ROLE_HELPER; k++) {
		const struct block *block = all->at[k];

		if (block->plain && !mapping_has(n->node->kv, &block->name) &&
		    mapping_node_is(n->node->kv, &block->name, blob_view(block->plain)))
			blocks_supply(n, block);
	}
}

/* note_promise() also marks the blocks that were not flushed, and so belong to no promise.
 * helping.c checks that no member counts on such a block. */
static void unmark_unflushed(struct simnode *helper)
{
	const struct block_list *all = blocks_all(helper->w);

	for (uint32_t k = 0; k < all->count; k++)
		if (all->at[k]->promised && !blocks_is_durable_on(helper, all->at[k]))
			all->at[k]->promised = false;
}

/* After a start, an earlier jump cannot be told from a pause. */
void needed_started(struct simnode *n)
{
	struct needed *o = n->w->needed;

	o->clocks_mislead |= o->jumpers != 0;
	if (n->restored && n->w->p->chunk)
		supply_nodes(n);
	if (n->role == ROLE_HELPER && !n->liar)
		unmark_unflushed(n);
	needed_check(n);
}

static void read_clock(struct simnode *n)
{
	struct needed *o = n->w->needed;
	struct clock_reading reading = {.node = n->no, .true_ms = true_ms(n->w)};
	uint64_t op;

	outbox_clock(n->node->outbox, &op, &reading.t);
	if (reading.t != o->last_t[n->no])
		wr_raw(&o->readings, &reading, sizeof(reading));
	o->last_t[n->no] = reading.t;
}

/* Return the earliest true time at which a record can have been written.  A version is dated by
 * its last write, which precedes its timestamp. */
static int64_t written_ms(const struct world *w, const struct seen *in, const struct record *r)
{
	const struct wr *readings = &w->needed->readings;
	struct clock_reading reading;

	for (size_t at = 0; at < readings->len; at += sizeof(reading)) {
		memcpy(&reading, readings->at + at, sizeof(reading));
		if (reading.node == in->node && reading.t >= r->t)
			return reading.true_ms - MAX(hlc_ms(r->t) - r->wall_ms, 0);
	}
	return 0;
}

void needed_arrives(struct simnode *n, const struct bundle *b)
{
	const struct world *w = n->w;
	const int64_t backlog_ms = n->config.thin_early_bytes ? 0 : BACKLOG_MS;
	const int64_t late_ms = true_ms(w) + slack_ms(w, true) - backlog_ms;
	struct late_arrival a = {.node = n->no, .published = w->oracle->bundles_count};

	for (; late_ms > 0 && a.bundle < a.published; a.bundle++) {
		struct seen *s = &w->oracle->bundles[a.bundle];

		if (memcmp(&s->b->hash, &b->hash, sizeof(b->hash)) != 0 || oracle_holds(n, s))
			continue;
		for (uint32_t k = 0; k < b->count; k++)
			if (written_ms(w, s, &b->records[k]) < late_ms)
				w->needed->returned |= UINT64_C(1) << n->no;
		if (w->needed->returned >> n->no & 1)
			wr_raw(&w->needed->arrivals, &a, sizeof(a));
	}
}

bool needed_may_refuse(const struct simnode *n, enum err e)
{
	return e == ERR_UNREACHABLE && (n->w->needed->returned >> n->no & 1);
}

/* ---- rules 1 to 3: what devices show and write ---- */

static bool was_just_dropped(const struct world *w, const struct block *block)
{
	return block->dropped_at == w->steps;
}

static bool was_just_lost(const struct world *w, const struct block *block)
{
	return block->lost_at == w->steps;
}

static void note_loss(struct simnode *n, struct block *block)
{
	block->dropped_by = n->no;
	block->lost_at = n->w->steps;
	if (!block->first_lost_usec)
		block->first_lost_usec = n->w->now;
	block->lost = n->w->needed->any_lost = true;
}

/* Nobody can tell which chunks belong to a manifest node that no member has. */
static bool lacks_manifest_node(struct simnode *n, const struct block_list *list)
{
	for (uint32_t k = 0; k < list->count; k++)
		if (list->at[k]->plain && !was_just_dropped(n->w, list->at[k]) &&
		    (list->at[k]->excused || !list->at[k]->lost) &&
		    !blocks_has_copy(n, list->at[k]) &&
		    (n->role != ROLE_HELPER ||
		     mapping_has(n->node->kv, &list->at[k]->name) == ERR_NOENT))
			return true;
	return false;
}

/* Return true if a node must treat a block as its own.  An author that has freed a block and then
 * fetches it again is only a cache for it, unless the author was restored from an image. */
static bool holds_as_author(const struct simnode *n, const struct block *block)
{
	return block->author == n->no && (block->author_freed_at == n->w->steps || n->was_restored);
}

/* A cache may drop the chunks of a replaced version before it has read the manifest of the next.
 * It relies on their author, which breaks that trust if it is restored from an image. */
static bool has_relied_on_author(struct simnode *n, const struct block_list *list,
				 const struct block *block)
{
	if (!block->excused || holds_as_author(n, block) || n->has_kept)
		return false;
	for (uint32_t k = 0; k < list->count; k++)
		if (list->at[k]->plain && !was_just_dropped(n->w, list->at[k]) &&
		    mapping_has(n->node->kv, &list->at[k]->name) == ERR_NOENT)
			return true;
	return false;
}

/* The keepers' promises to a device end when it is removed, but it may not have heard of that. */
static bool is_dismissed_cache(const struct simnode *n)
{
	return n->w->checkpointing && n->removed && n->stale &&
	       plan_has(n->w->p, ITEM_KEEP, ITEM_EVICT);
}

static bool is_judged(const struct simnode *n)
{
	return n->node && !n->dying && !n->liar && n->role != ROLE_HELPER && !n->left &&
	       !n->w->failed;
}

static bool shows_block(struct simnode *n, const struct block *block)
{
	char why[256];
	struct tree *t = is_judged(n) ? tree_of(n, why, sizeof(why)) : NULL;
	bool shows = false;

	for (uint32_t k = 0; t && k < t->count; k++) {
		const struct block_list *list =
			blocks_of(n->w, (struct bytes){t->at[k].content, t->at[k].content_len});

		for (uint32_t j = 0; j < list->count; j++)
			shows |= list->at[j] == block;
	}
	tree_drop(t);
	return shows;
}

/* A restored device may show a version that the others have replaced and a keeper has collected.
 * It cannot know that, and evicts the version under the promise that its image has. */
static bool has_relied_on_keeper(struct simnode *n, const struct block *block)
{
	const uint64_t others = block->freed_by_keepers & ~(UINT64_C(1) << n->no);

	if (!n->restored || !others)
		return false;
	for (struct simnode *m = n->w->nodes; m < n->w->nodes + n->w->count; m++)
		if ((!m->stale || (others >> m->no & 1)) && shows_block(m, block))
			return false;
	return true;
}

enum use {
	USE_PRIVATE, /* other devices cannot know that the node uses the version */
	USE_SHARED, /* they must keep the version, too */
	USE_SHOWN /* the same, and the node may evict it */
};

static bool may_have_dropped(struct simnode *n, const struct block_list *list,
			     const struct block *block, enum use use)
{
	if (excuses_use(EXCUSE_RELIED_ON_AUTHOR, has_relied_on_author(n, list, block)))
		return true;
	if (excuses_use(EXCUSE_DISMISSED_CACHE, is_dismissed_cache(n)))
		return true;
	return use == USE_SHOWN &&
	       excuses_use(EXCUSE_RELIED_ON_KEEPER, has_relied_on_keeper(n, block));
}

/* Return a block of a version that a node needs and cannot get, or NULL. */
static const struct block *find_lost(struct simnode *n, struct bytes manifest, enum use use)
{
	const struct block_list *list = blocks_of(n->w, manifest);

	if (lacks_manifest_node(n, list))
		return NULL;
	for (uint32_t k = 0; k < list->count; k++) {
		const struct block *block = list->at[k];
		const bool own = was_just_lost(n->w, block) && block->dropped_by == n->no &&
				 !may_have_dropped(n, list, block, use);

		if (block->lost && !own && use != USE_PRIVATE)
			excuses_use_all(block->excused);
		if (block->lost && (own || (use != USE_PRIVATE && !block->excused && !n->stale)) &&
		    !blocks_has_copy(n, block))
			return block;
	}
	return NULL;
}

static void report_loss(struct simnode *n, const char *user, const struct block *block)
{
	world_fail(n->w, "node %u: %s needs block %02x%02x, of which node %u dropped the last copy",
		   n->no, user, block->name.b[0], block->name.b[1], block->dropped_by);
}

static struct bytes contents_of(const struct record *r)
{
	if (r->kind == REC_CONTENT && !r->content.dropped)
		return r->content.content;
	if (r->kind == REC_INODE && r->ino.has_origin)
		return r->ino.origin.content;
	return (struct bytes){NULL, 0};
}

/* A fork changes the first half of an id, so only the counters are compared. */
static bool replaces(const struct record *x, const struct record *version)
{
	for (uint32_t k = 0; x->kind == REC_CONTENT && k < x->content.bases_count; k++)
		if (x->content.bases[k].op == version->dot.op &&
		    (x->inode.op == version->inode.op || inode_derived(x->inode)))
			return true;
	return false;
}

static bool may_remove(const struct record *x, const struct record *version)
{
	return x->kind == REC_LINK && !x->link.has_place &&
	       (x->inode.op == version->inode.op || inode_derived(x->inode));
}

/* Return true if a node has yet to apply the end of a version, among the first count bundles. */
static bool awaits_end(struct simnode *n, struct record version, uint32_t count)
{
	struct seen *all = n->w->oracle->bundles;

	if (version.kind == REC_INODE)
		version.dot = version.ino.origin.dot;
	for (struct seen *s = all; s < all + count; s++)
		for (const struct record *x = s->b->records; x < s->b->records + s->b->count; x++)
			if ((replaces(x, &version) || may_remove(x, &version)) &&
			    !oracle_holds(n, s))
				return true;
	return false;
}

/* Rule 2 */
static bool passes_through(struct simnode *n, struct bytes manifest)
{
	const struct wr *arrivals = &n->w->needed->arrivals;
	struct late_arrival a;

	for (size_t at = 0; at < arrivals->len; at += sizeof(a)) {
		memcpy(&a, arrivals->at + at, sizeof(a));
		const struct bundle *b = n->w->oracle->bundles[a.bundle].b;

		for (uint32_t k = 0; a.node == n->no && k < b->count; k++)
			if (bytes_equal(contents_of(&b->records[k]), manifest) &&
			    awaits_end(n, b->records[k], a.published))
				return true;
	}
	return false;
}

static void require(struct simnode *n, struct bytes manifest, enum use use, const char *user)
{
	const struct block *block = find_lost(n, manifest, use);

	if (block && !(use == USE_SHOWN && passes_through(n, manifest)))
		report_loss(n, user, block);
}

/* Return true if a manifest node of a version was lost in an earlier step, which was judged then.
 */
static bool lost_manifest_node_earlier(struct simnode *n, struct bytes manifest)
{
	const struct block_list *list = blocks_of(n->w, manifest);

	for (uint32_t k = 0; k < list->count; k++)
		if (list->at[k]->plain && list->at[k]->lost && !was_just_lost(n->w, list->at[k]) &&
		    !blocks_has_copy(n, list->at[k]))
			return true;
	return false;
}

/* Return true if another file has the name id of a link record. */
static bool name_is_taken_over(const struct oracle *o, const struct record *link)
{
	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (const struct record *x = s->b->records; x < s->b->records + s->b->count; x++)
			if (x->kind == REC_LINK && x->link.name.t == link->link.name.t &&
			    !inode_equal(x->inode, link->inode))
				return true;
	return false;
}

/* Return true if a conflict copy was edited.  It may be a version that became a file, or a file
 * that lost its name to another.  An edit does not pin that name, so the pin may come later. */
static bool is_edited_copy(const struct oracle *o, const struct shown *copy)
{
	bool is_pinned = false, shares_name = false, is_edited = false;

	if (inode_derived(copy->file))
		return true;
	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++) {
		for (const struct record *x = s->b->records; x < s->b->records + s->b->count; x++) {
			if (copy->kind != SHOWN_LINK || !inode_equal(x->inode, copy->file))
				continue;
			is_edited |= (is_pinned || shares_name) && x->kind == REC_CONTENT &&
				     x->content.bases_count;
			is_pinned |= x->kind == REC_LINK && x->link.pinned;
			shares_name |= x->kind == REC_LINK && x->link.name.t == copy->n.t &&
				       name_is_taken_over(o, x);
		}
	}
	return is_pinned && is_edited;
}

static void require_base(void *arg, const struct conflict *c, const struct past_version *base)
{
	struct simnode *n = arg;
	const struct world *w = n->w;
	/* A device that has forgotten a part of the history may take an older version for the base.
	 */
	const bool shared =
		c->s.kind == SHOWN_COPY && w->needed->given_up_ms == INT64_MIN &&
		true_ms(w) + slack_ms(w, false) < MIN(needed_shortest_retention_ms(w), DAY_MS);
	const struct block *block =
		find_lost(n, past_bytes(base), shared ? USE_SHARED : USE_PRIVATE);

	/* An edit through an old handle can make a conflict after its base has expired. */
	if (!block || !was_just_lost(w, block))
		return;
	/* Devices that have forgotten different parts of the history choose different bases. */
	if (!shared && lost_manifest_node_earlier(n, past_bytes(base)))
		return;
	/* When a part of its history expires, an edited copy may get another base. */
	if (w->p->collects && is_edited_copy(w->oracle, &c->s))
		return;
	/* A purge erases the base too, and this device may not have come to that yet. */
	if (block->dropped_by != n->no &&
	    purging_concerns(w, &(struct record){.inode = base->inode, .dot = base->dot}))
		return;
	/* The conflict may be resolved by a change that has not been applied here. */
	if (!vector_covers(node_vector(n->node), node_vector(w->nodes[block->dropped_by].node)))
		return;
	oracle_say_records(n->w, c->s.file);
	report_loss(n, "the base of a conflict", block);
}

/* Return false if an open file is only read, or if its own device may have removed it. */
static bool may_publish(struct simnode *n, const struct shadow *s)
{
	return s->writers && (s->stood || view_is_shown(node_view(n->node), s->inode));
}

void needed_check(struct simnode *n)
{
	char text[256];

	if (!n->w->needed->any_lost || !is_judged(n) || !node_settled(n->node))
		return;
	struct tree *t = tree_of(n, text, sizeof(text));

	for (uint32_t k = 0; t && k < t->count; k++) {
		const struct leaf *l = &t->at[k];

		(void)snprintf(text, sizeof(text), "/%s", l->path);
		require(n, (struct bytes){l->content, l->content_len}, USE_SHOWN, text);
	}
	tree_drop(t);
	(void)oracle_each_conflict(n, require_base, n);
	for (const struct shadow *s = n->shadows; s < n->shadows + n->shadows_count; s++) {
		const struct file *f = content_file(n->node->content, s->file);

		if (!f || !(s->writers || s->handles) || f->active || f->sealing)
			continue;
		if (may_publish(n, s))
			require(n, wr_view(&f->manifest), USE_SHARED, "an open file");
		else if (!lost_manifest_node_earlier(n, wr_view(&f->manifest)))
			require(n, wr_view(&f->manifest), USE_PRIVATE, "an open file");
	}
}

static void excuse_if(bool applies, struct block *block, enum excuse reason)
{
	if (applies)
		block->excused |= EXCUSE_BIT(reason);
}

static void excuse(const struct block_list *list, enum excuse reason)
{
	for (uint32_t k = 0; k < list->count; k++)
		excuse_if(true, list->at[k], reason);
}

/* Return true if a file was removed by a bundle that another bundle has not seen. */
static bool missed_removal(const struct oracle *o, const struct seen *in, struct inode_id file)
{
	for (const struct seen *s = o->bundles; s < in; s++) {
		if (s->b->head.inc == in->b->head.inc ||
		    vector_get(in->vec, s->b->head.inc) >= s->b->head.seq)
			continue;
		for (const struct record *x = s->b->records; x < s->b->records + s->b->count; x++)
			if (x->kind == REC_LINK && !x->link.has_place &&
			    inode_equal(x->inode, file))
				return true;
	}
	return false;
}

static bool has_old_device(const struct world *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		if (!w->p->nodes[k].rules)
			return true;
	return false;
}

/* Excuse the lost blocks of a file that a device has removed.  That device may not have published
 * the removal or its last version, and collects them nevertheless while it has no other members. */
static void excuse_removed(struct simnode *n, struct inode_id id)
{
	struct view *view = node_view(n->node);
	auto_inode file = {0};

	if (!cells_inode(view, id, &file) || reg_live_name(view, id, NULL))
		return;
	for (uint32_t k = 0; k < file.heads_count; k++) {
		const struct block_list *list = blocks_of(n->w, file.heads[k].content);

		for (uint32_t j = 0; j < list->count; j++)
			excuse_if(list->at[j]->lost, list->at[j], EXCUSE_STALE_EDIT);
	}
}

/* Excuse what a stale device writes, and the versions of a file that it may bring back: by giving
 * it a name, by an edit that has not seen its removal or, under the rules of the first release, by
 * a second removal that has not seen an edit. */
static void excuse_record(struct world *w, const struct seen *in, const struct record *r)
{
	const struct oracle *o = w->oracle;

	excuse(blocks_of(w, contents_of(r)), EXCUSE_STALE_EDIT);
	const bool names = r->kind == REC_LINK && r->link.has_place;
	const bool disputes = r->kind == REC_LINK && has_old_device(w);
	const bool edits = r->kind == REC_CONTENT && !r->content.dropped;
	const bool revives = (edits || disputes) && missed_removal(o, in, r->inode);

	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if ((names || edits || disputes) && is_judged(n) && outbox_count(n->node->outbox))
			excuse_removed(n, r->inode);
	if (!names && !revives)
		return;
	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (const struct record *x = s->b->records; x < s->b->records + s->b->count; x++)
			if (inode_equal(x->inode, r->inode))
				excuse(blocks_of(w, contents_of(x)), EXCUSE_STALE_EDIT);
}

/* A restore can fetch an expired block from a helper that had not promised it. */
static void note_regained(struct simnode *n, const struct record *r)
{
	const struct block_list *list = blocks_of(n->w, contents_of(r));

	for (uint32_t k = 0; k < list->count; k++)
		if (!list->at[k]->excused && !mapping_has(n->node->kv, &list->at[k]->name))
			list->at[k]->lost = false;
}

void needed_published(struct simnode *n, const struct seen *bundle)
{
	for (uint32_t k = 0; k < bundle->b->count && n->w->needed->any_lost && !n->stale; k++)
		note_regained(n, &bundle->b->records[k]);
	for (uint32_t k = 0; k < bundle->b->count && n->stale; k++)
		excuse_record(n->w, bundle, &bundle->b->records[k]);
	needed_check(n);
}

void needed_sealed(struct simnode *n, struct bytes manifest)
{
	if (n->w->needed->any_lost && is_judged(n))
		require(n, manifest, true, "a new version");
}

static void supply_later(struct simnode *n, const struct hash *name)
{
	struct timer *t = world_timer_of(n, TIMER_SUPPLY, SUPPLY_USEC);

	t->bytes = malloc(HASH_LEN);
	assert(t->bytes);
	memcpy(t->bytes, name->b, HASH_LEN);
}

void needed_missing(struct simnode *n, const struct hash *name)
{
	const struct block *block = blocks_find(n->w, name);

	if (!block || n->liar)
		return;
	if (block->lost && !block->excused && !n->stale && is_judged(n) &&
	    !blocks_has_copy(n, block))
		report_loss(n, "an edit", block);
	if (block->lost)
		excuses_use_all(block->excused);
	supply_later(n, name);
}

/* Return true if a block is only on devices that have left, or is lost and excused. */
static bool is_out_of_reach(struct simnode *n, const struct block *block)
{
	for (struct simnode *m = n->w->nodes; m < n->w->nodes + n->w->count; m++)
		if (m->node && world_counts(n->w, m->no) && !mapping_has(m->node->kv, &block->name))
			return false;
	return !block->lost || block->excused || n->stale;
}

/* Excuse the chunks that were dropped while no member had a manifest node of their version. */
static void excuse_dropped_below(struct world *w, const struct block *node)
{
	const struct oracle *o = w->oracle;

	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++) {
		for (const struct record *x = s->b->records; x < s->b->records + s->b->count; x++) {
			const struct block_list *list = blocks_of(w, contents_of(x));
			bool has_node = false;

			for (uint32_t k = 0; k < list->count; k++)
				has_node |= list->at[k] == node;
			for (uint32_t k = 0; k < list->count && has_node; k++)
				excuse_if(list->at[k]->lost, list->at[k], EXCUSE_UNKNOWN_MANIFEST);
		}
	}
}

void needed_supply(struct simnode *n, const struct timer *t)
{
	struct hash name;

	memcpy(&name, t->bytes, sizeof(name));
	struct block *block = blocks_find(n->w, &name);

	if (n->dying || !content_works(n->node->content) || !mapping_has(n->node->kv, &name))
		return;
	if (!n->w->healed || !is_out_of_reach(n, block)) {
		supply_later(n, &name);
		return;
	}
	world_say(n->w, "node %u: gets a block from a backup", n->no);
	if (block->plain)
		excuse_dropped_below(n->w, block);
	block->supplied = true;
	blocks_supply(n, block);
}

void needed_roster_changed(struct simnode *by)
{
	struct needed *o = by->w->needed;
	struct hash hash;

	if (by->stale)
		excuse(blocks_all(by->w), EXCUSE_STALE_DECISION);
	if (!by->node)
		return;
	o->deciders |= UINT64_C(1) << by->no;
	for (uint32_t k = 0; roster_next_said(by->node->roster, &k, &hash);)
		o->last_decision[by->no] = hash;
}

void needed_removed(struct simnode *by, struct simnode *n)
{
	const struct needed *o = by->w->needed;

	if (by->node && (o->deciders >> n->no & 1) &&
	    !roster_has(by->node->roster, &o->last_decision[n->no]))
		excuse(blocks_all(by->w), EXCUSE_STALE_DECISION);
}

/* Return true if a version is gone from a node's history, or is there only to await collection. */
static bool has_expired(struct simnode *n, const struct record *version)
{
	struct view *view = node_view(n->node);
	struct past_version found;

	if (past_content(view, version->inode, version->dot, &found))
		return true;
	const int64_t ended_ms = found.until_ms;

	past_version_fini(&found);
	return ended_ms && n->config.keep_ms &&
	       n->node->step.wall_ms - ended_ms > n->config.keep_ms + (int64_t)ALERTS_WINDOW_MS &&
	       !alert_rows_protects(view, version->inode, (struct stamp){0, 0});
}

static void note_if_expired(struct simnode *n, const struct record *version)
{
	const struct block_list *list = blocks_of(n->w, contents_of(version));

	if (!has_expired(n, version))
		return;
	for (uint32_t k = 0; k < list->count; k++)
		list->at[k]->expired_on |= UINT64_C(1) << n->no;
}

/* A collector deletes a version from the history first, and may drop its blocks much later. */
void needed_alert_arose(struct simnode *n)
{
	struct oracle *o = n->w->oracle;

	if (!n->w->p->collects || !is_judged(n))
		return;
	for (struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (uint32_t k = 0; k < s->b->count && !s->lie; k++)
			if (s->b->records[k].kind == REC_CONTENT && oracle_holds(n, s))
				note_if_expired(n, &s->b->records[k]);
}

/* Devices with other limits have no such alert, and all may have collected before it arose. */
void needed_reverts(struct simnode *by)
{
	const struct plan *p = by->w->p;
	const struct block_list *all = blocks_all(by->w);
	bool limits_differ = false;

	for (uint32_t k = 0; k < p->count; k++)
		limits_differ |= p->nodes[k].role != ROLE_HELPER &&
				 p->nodes[k].brake != p->nodes[by->no].brake;
	for (uint32_t k = 0; k < all->count && p->collects; k++)
		excuse_if(limits_differ || all->at[k]->lost, all->at[k], EXCUSE_OTHER_ALERTS);
}

void needed_reverted(struct simnode *by)
{
	struct world *w = by->w;
	char why[256];
	struct tree *t = w->p->collects && is_judged(by) ? tree_of(by, why, sizeof(why)) : NULL;

	for (uint32_t k = 0; t && k < t->count; k++) {
		const struct block_list *list =
			blocks_of(w, (struct bytes){t->at[k].content, t->at[k].content_len});

		for (uint32_t j = 0; j < list->count; j++)
			list->at[j]->restored_on |= UINT64_C(1) << by->no;
	}
	for (uint32_t k = 0; t && k < w->count; k++)
		w->needed->unheard[k] |= (uint64_t)(k != by->no) << by->no;
	tree_drop(t);
}

void needed_converged(struct world *w)
{
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if (world_counts(w, n->no))
			n->stale = n->restored = false;
	wr_reset(&w->needed->arrivals);
}

bool needed_is_excused(struct world *w, struct bytes manifest)
{
	const struct block_list *list = blocks_of(w, manifest);

	for (uint32_t k = 0; k < list->count; k++)
		if (list->at[k]->lost && list->at[k]->excused)
			return true;
	return false;
}

/* ---- rules 4 to 6: the history ---- */

struct ending { /* of a version */
	int64_t written_ms, ended_ms; /* true times; ended_ms is INT64_MAX if nothing ends it */
	bool replaced; /* by another version or file of its device, so it may be thinned */
	bool in_alert;
	bool has_rival; /* another device has also ended it, so a rejection leaves the file */
};

/* Return false if a node may not have heard of another's decision about an alert. */
static bool knows_all_of(const struct simnode *n, const struct simnode *other)
{
	return n == other || (node_idle(other->node) &&
			      vector_covers(node_vector(n->node), node_vector(other->node)));
}

/* Return how far drift has moved the fastest clock from the slowest. */
static int64_t drifted_ms(const struct world *w)
{
	int32_t slowest = INT32_MAX, fastest = INT32_MIN;

	for (uint32_t k = 0; k < w->count; k++) {
		slowest = MIN(slowest, w->p->nodes[k].drift_ppm);
		fastest = MAX(fastest, w->p->nodes[k].drift_ppm);
	}
	return true_ms(w) * ((int64_t)fastest - slowest) / 1000000;
}

/* Return true if a record changes a file that its device created just before, under another writer
 * id.  Only a device that gets the record soon can confirm that the file is young. */
static bool is_young_across_restart(const struct oracle *o, const struct seen *in,
				    const struct record *x)
{
	for (const struct seen *s = o->bundles; s <= in; s++)
		for (const struct record *r = s->b->records; r < s->b->records + s->b->count; r++)
			if (r->kind == REC_INODE && inode_equal(r->inode, x->inode))
				return s->node == in->node && r->dot.inc != x->dot.inc &&
				       author_clock_within(r->wall_ms, x->wall_ms, ALERTS_YOUNG_MS);
	return false;
}

/* Return true if a member has an alert about a record, and has the same limits as the collector. */
static bool is_in_alert(const struct simnode *collector, struct seen *in, const struct record *x)
{
	struct world *w = collector->w;
	const struct device_id *author = &w->nodes[in->node].config.device.pub;
	const uint32_t limits = w->p->nodes[collector->no].brake;
	/* Devices whose clocks differ also differ about where a change begins and ends. */
	const bool agree = !w->needed->jumpers &&
			   w->needed->skew_ms + drifted_ms(w) <= AUTHOR_CLOCK_SLACK_MS &&
			   !is_young_across_restart(w->oracle, in, x);
	struct alert alert;

	/* An author does not count its own young files, so it may have no alert when others do. */
	if (alerts_find(node_view(collector->node), author, &alert))
		return false;
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if (is_judged(n) && n->config.brake.warn && w->p->nodes[n->no].brake == limits &&
		    (agree || n == collector) && !n->stale && node_settled(n->node) &&
		    oracle_holds(n, in) && knows_all_of(n, collector) &&
		    alert_rows_protects(node_view(n->node), (struct inode_id){0, 0},
					(struct stamp){x->t, x->dot.inc}))
			return true;
	return false;
}

static struct ending ending_of(struct simnode *n, const struct seen *in,
			       const struct record *version)
{
	struct world *w = n->w;
	struct oracle *o = w->oracle;
	const int64_t began_ms = written_ms(w, in, version);
	/* A draft that a start has recovered keeps its timestamp, but is dated by that start. */
	struct ending end = {.written_ms = began_ms + MAX(version->wall_ms - hlc_ms(version->t), 0),
			     .ended_ms = INT64_MAX};
	const struct seen *first = NULL;

	for (struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++) {
		for (const struct record *x = s->b->records; x < s->b->records + s->b->count; x++) {
			const bool in_place = replaces(x, version);

			if (!in_place && !may_remove(x, version))
				continue;
			end.ended_ms = MIN(end.ended_ms, MAX(written_ms(w, s, x), began_ms));
			first = first ? first : s;
			end.has_rival |= s->node != first->node;
			end.replaced |= (in_place || name_is_taken_over(o, x)) &&
					device_equal(&s->b->head.device, &in->b->head.device);
			end.in_alert |= in_place && inode_equal(x->inode, version->inode) &&
					dot_compare(x->content.bases[0], version->dot) == 0 &&
					is_in_alert(n, s, x);
		}
	}
	return end;
}

/* The schedule keeps one version per hour after a day, and one per day after a week. */
static bool may_be_thinned(const struct ending *end, int64_t age_ms, int64_t slack)
{
	const int64_t lived_ms = end->ended_ms - end->written_ms - slack;

	return end->replaced && ((age_ms >= DAY_MS && lived_ms < HOUR_MS) ||
				 (age_ms >= 7 * DAY_MS && lived_ms < DAY_MS));
}

static bool is_retained(const struct world *w, const struct ending *end, int64_t keep_ms)
{
	if (!w->p->collects || end->ended_ms == INT64_MAX)
		return true;
	if (end->replaced && w->checkpoints.len) /* thinning.c has the rules for it. */
		return false;
	const int64_t slack = slack_ms(w, false);
	const int64_t age_ms = true_ms(w) - end->ended_ms + slack;

	return end->ended_ms > w->needed->given_up_ms && age_ms < keep_ms &&
	       !may_be_thinned(end, age_ms, slack);
}

int64_t needed_shortest_retention_ms(const struct world *w)
{
	int64_t keep_ms = INT64_MAX;

	for (const struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if (n->role != ROLE_HELPER)
			keep_ms = MIN(keep_ms, n->config.keep_ms);
	return keep_ms;
}

static const struct block *find_just_dropped(struct world *w, struct bytes manifest)
{
	const struct block_list *list = blocks_of(w, manifest);

	for (uint32_t k = 0; k < list->count; k++)
		if (was_just_dropped(w, list->at[k]) && !list->at[k]->excused)
			return list->at[k];
	return NULL;
}

/* A restored device gets the history that it has missed from a member, which may keep less. */
static bool has_others_history(const struct simnode *n)
{
	return n->was_restored && n->has_loaded;
}

/* A device that has heard from every member that a manifest node is lost does not wait for it
 * before it drops the chunks of an old version. */
static bool lacks_supplied_node(struct simnode *n, const struct block_list *list)
{
	for (uint32_t k = 0; k < list->count; k++)
		if (list->at[k]->plain && list->at[k]->supplied &&
		    !was_just_dropped(n->w, list->at[k]) &&
		    !mapping_has_node(n->node->kv, &list->at[k]->name))
			return true;
	return false;
}

static void check_version(struct simnode *n, struct seen *in, const struct record *version)
{
	struct world *w = n->w;
	const struct block *block = find_just_dropped(w, contents_of(version));

	if (!block || version->kind != REC_CONTENT || !oracle_holds(n, in) ||
	    purging_concerns(w, version) ||
	    lacks_manifest_node(n, blocks_of(w, contents_of(version))))
		return;
	const struct ending end = ending_of(n, in, version);

	if (end.ended_ms != INT64_MAX && n->role != ROLE_HELPER &&
	    lacks_supplied_node(n, blocks_of(w, contents_of(version))))
		return;
	/* An author that evicts a chunk which a keeper has promised relies on that keeper. */
	const bool own = in->node == n->no && block->author == n->no && !has_others_history(n) &&
			 !plan_has(w->p, ITEM_KEEP, ITEM_KEEP);
	const char *why = NULL;

	if (end.in_alert && !end.has_rival && !(block->expired_on >> n->no & 1))
		why = "an undecided mass change has replaced";
	else if (is_retained(w, &end, own ? n->config.keep_ms : needed_shortest_retention_ms(w)))
		why = end.ended_ms == INT64_MAX ? "has not ended" : "is within its retention time";
	if (!why)
		return;
	oracle_say_records(w, version->inode);
	world_fail(w, "node %u: drops %s of block %02x%02x of version %llx.%llu, which %s", n->no,
		   n->role == ROLE_HELPER ? "a helper's copy" : "the last copy", block->name.b[0],
		   block->name.b[1], (unsigned long long)version->dot.inc,
		   (unsigned long long)version->dot.op, why);
}

/* A device without other members ends versions by records that it does not publish. */
static bool is_alone(struct simnode *n)
{
	const struct world *w = n->w;

	for (const struct simnode *m = w->nodes; m < w->nodes + w->count; m++)
		if (m != n && node_role(n->node, &m->config.device.pub) >= ROLE_READER)
			return false;
	return true;
}

static void check_history(struct simnode *n)
{
	struct oracle *o = n->w->oracle;

	if (is_alone(n))
		return;
	for (struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (uint32_t k = 0; k < s->b->count && !s->lie && !n->w->failed; k++)
			check_version(n, s, &s->b->records[k]);
}

void needed_check_unreadable(struct simnode *n, struct inode_id file)
{
	struct view_attr attr;

	if (!view_stat(node_view(n->node), file, &attr)) {
		const struct block_list *list = blocks_of(n->w, attr.content);

		for (uint32_t k = 0; k < list->count; k++)
			if (list->at[k]->plain && !blocks_has_copy(n, list->at[k]))
				return;
	}
	world_fail(n->w, "node %u: a purge waits for a file whose manifest a member has", n->no);
}

/* ---- steps ---- */

/* Return true if all members show a file with the block, and no keeper has it. */
static bool awaits_keeper(struct world *w, const struct block *block)
{
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if (n->role != ROLE_HELPER &&
		    ((n->has_kept && blocks_is_durable_on(n, block)) || !shows_block(n, block)))
			return false;
	return true;
}

/* The filter alone has false positives. */
static bool was_collected(const struct simnode *helper, const struct block *block)
{
	const struct prune *prune = helper->node->mirror.prune;

	return prune->freed_blocks != helper->collected && prune_has_dropped(prune, &block->name);
}

/* Judge a block that a helper has freed.  Returns false if it was not collected, but evicted. */
static bool judge_on_helper(struct simnode *n, struct block *block)
{
	struct world *w = n->w;
	const bool promised = block->promised, deposited = block->deposited;

	block->promised = block->deposited = false;
	if (w->p->nodes[n->no].cache && !was_collected(n, block)) {
		world_say(w, "node %u: evicts block %02x%02x", n->no, block->name.b[0],
			  block->name.b[1]);
		if (promised || (deposited && awaits_keeper(w, block)))
			world_fail(w, "node %u: evicts block %02x%02x, which it has %s", n->no,
				   block->name.b[0], block->name.b[1],
				   promised ? "promised" : "acknowledged");
		return false;
	}
	if (promised && !blocks_has_copy(n, block))
		note_loss(n, block);
	return true;
}

/* Mark the blocks that a helper stores when it gets a new promise. */
static void note_promise(struct simnode *n)
{
	const uint64_t promise = ack_promise_tag(stable_own_promise(n->node->stable));
	const struct block_list *all = blocks_all(n->w);

	for (uint32_t k = 0; k < all->count && promise && promise != n->promise; k++) {
		struct block *block = all->at[k];

		block->promised |= !mapping_has(n->node->kv, &block->name);
		block->vanished &= !block->promised;
	}
	n->promise = promise;
}

void needed_store_lost(struct simnode *n)
{
	const struct block_list *all = blocks_all(n->w);

	for (uint32_t k = 0; k < all->count; k++) {
		struct block *block = all->at[k];

		block->deposited = false;
		if (!block->promised)
			continue;
		block->promised = false;
		block->vanished = block->lost = n->w->needed->any_lost = true;
		excuse_if(true, block, EXCUSE_HELPER_LOST);
	}
	n->promise = 0;
}

static void note_heard_rejections(struct simnode *n)
{
	uint64_t *unheard = &n->w->needed->unheard[n->no];

	for (const struct simnode *m = n->w->nodes; *unheard && m < n->w->nodes + n->w->count; m++)
		if (m->node && knows_all_of(n, m))
			*unheard &= ~(UINT64_C(1) << m->no);
}

/* Return true if another decision has ended a node's alerts, and the rejection that restored a
 * block has not arrived there. */
static bool precedes_rejection(struct simnode *n, const struct block *block)
{
	struct alert alert;

	return n->role != ROLE_HELPER && (block->restored_on & n->w->needed->unheard[n->no]) &&
	       alerts_next(node_view(n->node), NULL, &alert) == ERR_NOENT;
}

void needed_freed(struct simnode *n, const struct action *a)
{
	struct world *w = n->w;
	struct block *block = blocks_find(w, &a->stored.name);
	const bool is_duplicate = !mapping_has(n->node->kv, &a->stored.name);

	vouching_check_drop(n, a);
	simdisk_free(&n->disk, a->stored.addr, is_duplicate ? NULL : &a->stored.name);
	if (!is_duplicate)
		thinning_freed(n, a);
	if (!block || is_duplicate || n->liar || (block->vanished && n->role != ROLE_HELPER))
		return;
	if (block->author == n->no && !block->author_freed_at)
		block->author_freed_at = w->steps;
	block->freed_by_keepers |= (uint64_t)n->has_kept << n->no;
	/* The simulator lets a disk keep the blocks that belong to a lost part of its journal. */
	excuse_if(n->role != ROLE_HELPER && (n->restored || n->removed), block,
		  EXCUSE_STALE_COLLECTOR);
	if (n->role == ROLE_HELPER ? !judge_on_helper(n, block) : blocks_has_copy(n, block))
		return;
	excuse_if(precedes_rejection(n, block), block, EXCUSE_LATE_REJECTION);
	world_say(w, "node %u: drops %s of block %02x%02x", n->no,
		  n->role == ROLE_HELPER ? "its copy" : "the last copy", block->name.b[0],
		  block->name.b[1]);
	block->dropped_at = w->steps;
	w->needed->dropped = true;
	if (n->role != ROLE_HELPER)
		note_loss(n, block);
}

void needed_step(struct simnode *n)
{
	struct world *w = n->w;

	if (w->p->collects)
		read_clock(n);
	note_heard_rejections(n);
	if (n->role == ROLE_HELPER && !n->liar)
		note_promise(n);
	n->collected = n->node->mirror.prune->freed_blocks;
	if (!w->needed->dropped)
		return;
	w->needed->dropped = false;
	if (n->dying)
		return;
	check_history(n);
	for (uint32_t k = 0; k < w->count && (n->role != ROLE_HELPER || n->has_kept); k++)
		needed_check(&w->nodes[k]);
}
