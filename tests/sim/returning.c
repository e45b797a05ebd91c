// SPDX-License-Identifier: MIT
/*
 * returning.c - see returning.h
 *
 * README.md states the rules R1 to R6.  They are judged from the contents that programs closed, the
 * trees that users saw, and the changes that they made, and never from how the rescue decides.
 */
#include "returning.h"
#include "checkpointing.h"
#include "codec/rescue_entry.h"
#include "excuses.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/load/node_backfill.h"
#include "replica/parts/load/node_rescue.h"
#include "replica/tree/cells.h"
#include "tree.h"

bool returning_may_be_skipped(const struct world *w, const struct record *r)
{
	struct bytes unused;

	return map_get(w->oracle->skippable,
		       (struct bytes){(const uint8_t *)&r->dot, sizeof(r->dot)}, &unused);
}

/* Return true if a loaded tree lacks an inode, and no record after the checkpoint can create it.
 * The creation is in several bundles if a power failure made its author seal it again. */
static bool is_dropped(const struct simnode *n, struct inode_id id)
{
	const struct oracle *o = n->w->oracle;
	const struct record *creation = NULL;
	auto_inode inode = {0};

	if (inode_equal(id, INODE_ROOT) || cells_inode(node_view(n->node), id, &inode))
		return false;
	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++) {
		for (const struct record *r = s->b->records; r < s->b->records + s->b->count; r++) {
			if (r->kind != REC_INODE || !inode_equal(r->inode, id) ||
			    (creation && dot_compare(r->dot, creation->dot) != 0))
				continue;
			if (checkpointing_base_has(n, s) || returning_may_be_skipped(n->w, r))
				return true;
			creation = r;
		}
	}
	return !creation;
}

static bool refers_to_dropped(const struct simnode *n, const struct record *r)
{
	if (r->kind == REC_INODE)
		return (r->ino.has_origin && is_dropped(n, r->ino.origin_inode)) ||
		       (r->ino.has_birth && is_dropped(n, r->ino.birth.parent));
	if (r->kind == REC_LINK && r->link.has_place && is_dropped(n, r->link.place.parent))
		return true;
	if (r->kind == REC_LINK && r->link.has_prev && is_dropped(n, r->link.prev.parent))
		return true;
	return is_dropped(n, r->inode);
}

static void note_skippable(const struct simnode *n, const struct seen *s)
{
	for (const struct record *r = s->b->records; r < s->b->records + s->b->count; r++)
		if (refers_to_dropped(n, r) &&
		    map_put(n->w->oracle->skippable,
			    (struct bytes){(const uint8_t *)&r->dot, sizeof(r->dot)},
			    bytes_text("")))
			abort();
}

bool returning_has_skipped_file(const struct simnode *n, struct inode_id file)
{
	const struct oracle *o = n->w->oracle;
	auto_inode inode = {0};

	if (!node_base_get(n->node) || cells_inode(node_view(n->node), file, &inode))
		return false;
	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (const struct record *r = s->b->records; r < s->b->records + s->b->count; r++)
			if (inode_equal(r->inode, file) &&
			    (returning_may_be_skipped(n->w, r) ||
			     (!checkpointing_base_has(n, s) && refers_to_dropped(n, r))))
				return true;
	return false;
}

void returning_loaded(struct simnode *n)
{
	struct oracle *o = n->w->oracle;

	n->has_loaded = true;
	if (!n->dismissed) /* otherwise this load was prepared without knowing of the dismissal */
		n->awaits_rescue = false;
	for (struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++) {
		s->precedes_load |= s->node == n->no;
		if (s->node == n->no)
			s->was_applied_at_load = oracle_holds(n, s);
		if (s->node == n->no && !checkpointing_base_has(n, s))
			note_skippable(n, s);
	}
}

struct viewed {
	struct hash sum;
	uint64_t at; /* the journal position of the search that followed */
};

static void note_viewed(struct simnode *n)
{
	char why[256];
	struct tree *t = n->liar || n->dying ? NULL : tree_of(n, why, sizeof(why));
	struct viewed file = {.at = simdisk_payload_at(&n->disk)};

	for (uint32_t k = 0; t && k < t->count; k++) {
		const struct bytes manifest = {t->at[k].content, t->at[k].content_len};

		if (manifest.len && oracle_content_sum(n->w, manifest, &file.sum))
			wr_raw(&n->w->oracle->viewed[n->no], &file, sizeof(file));
	}
	tree_drop(t);
}

static bool is_published(struct world *w, const struct hash *sum)
{
	const struct oracle *o = w->oracle;

	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (uint32_t k = 0; !s->may_be_lost && k < s->b->count; k++)
			if (oracle_has_contents(w, &s->b->records[k], sum))
				return true;
	return false;
}

void returning_cut_off(struct simnode *n)
{
	struct wr *all = &n->w->oracle->viewed[n->no];
	struct viewed *files = (void *)all->at;
	size_t kept = 0;

	for (size_t k = 0; k < all->len / sizeof(*files); k++)
		if (files[k].at < n->disk.journal.len || is_published(n->w, &files[k].sum))
			files[kept++] = files[k];
	all->len = kept * sizeof(*files);
}

void returning_searched(struct simnode *n)
{
	struct oracle *o = n->w->oracle;

	note_viewed(n);
	for (struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		if (s->node == n->no && s->author_lacks &&
		    oracle_holds_within(n, s, node_vector(n->node)))
			s->author_lacks = false;
}

void returning_checkpointed(const struct simnode *n, const struct seen *s)
{
	if (!n->liar && node_base_get(n->node) && !checkpointing_base_has(n, s))
		note_skippable(n, s);
}

/* R5: return true if a file has changes, and all are in the checkpoint that a node loads. */
static bool is_untouched(const struct simnode *n, struct inode_id file)
{
	const struct oracle *o = n->w->oracle;
	bool has_any = false;

	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++) {
		for (const struct record *r = s->b->records; r < s->b->records + s->b->count; r++) {
			if (!inode_equal(r->inode, file) || r->kind == REC_ATTR)
				continue;
			if (s->lie || !checkpointing_load_has(n, s) ||
			    returning_may_be_skipped(n->w, r))
				return false;
			has_any = true;
		}
	}
	return has_any && !outbox_count(n->node->outbox); /* the oracle sees only bundles */
}

static struct bytes key_of_dot(const struct dot *dot)
{
	return (struct bytes){(const uint8_t *)dot, sizeof(*dot)};
}

void returning_restores(struct simnode *n, struct place at)
{
	struct view *v = node_view(n->node);
	struct view_attr attr;
	struct shown file;
	uint64_t local;

	if (view_lookup(v, at.parent, at.name, &file) || view_stat(v, file.id, &attr))
		return;
	if (node_local_bytes(n->node, attr.content, &local) || local == manifest_size(attr.content))
		return;
	if (map_put(n->w->oracle->unread, key_of_dot(&attr.version), bytes_text("")))
		world_fail(n->w, "out of memory");
}

void returning_saved(struct simnode *n, const struct compact_entry *entry)
{
	struct bytes body = {entry->body.at + sizeof(uint64_t), entry->body.len - sizeof(uint64_t)};
	struct rescue_entry saved;

	if (rescue_entry_decode(body, &saved)) {
		world_fail(n->w, "node %u: saves an edit that does not decode", n->no);
		return;
	}
	n->w->counts[COUNT_RESCUES]++;
	world_say(n->w, "node %u: saves %.*s, version %llx.%llu%s", n->no, (int)saved.self.name.len,
		  (const char *)saved.self.name.at, (unsigned long long)saved.dot.inc,
		  (unsigned long long)saved.dot.op, saved.is_new ? ", a new entry" : "");
	if (map_get(n->w->oracle->unread, key_of_dot(&saved.dot), &(struct bytes){0})) /* R5 */
		return;
	if (!n->liar && is_untouched(n, saved.self.inode))
		world_fail(n->w, "node %u: saves a file that nobody has touched", n->no);
}

static bool is_ended_by_author(const struct oracle *o, uint32_t author, const struct record *r)
{
	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (uint32_t k = 0; s->node == author && k < s->b->count; k++)
			if (oracle_replaces(&s->b->records[k], r))
				return true;
	return false;
}

/* Return true if a device has ended a version, or the last of a series of edits of it. */
static bool is_given_up(const struct oracle *o, uint32_t author, const struct record *r)
{
	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (const struct record *x = s->b->records; x < s->b->records + s->b->count; x++)
			if (x->kind == REC_CONTENT && x->t > r->t && oracle_replaces(x, r) &&
			    is_given_up(o, author, x))
				return true;
	return is_ended_by_author(o, author, r);
}

static bool is_quarantined(const struct world *w, const struct seen *s)
{
	return oracle_quarantines(&w->nodes[0], s);
}

/* Return true if a rejection, and not a loss on its own device, keeps a bundle out of the tree. */
static bool is_rejected(struct world *w, struct seen *s)
{
	return w->nodes[s->node].rejected && !oracle_holds(&w->nodes[0], s) &&
	       (is_quarantined(w, s) || !s->may_be_lost);
}

/* Return true if an honest device has removed a file after it had seen the bundle of a version.
 * If the removal was rejected, both must still be in quarantine. */
static bool is_removed_knowingly(struct world *w, const struct seen *in,
				 const struct record *version)
{
	const struct oracle *o = w->oracle;

	for (struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++) {
		if (s->lie || vector_get(s->vec, in->b->head.inc) < in->b->head.seq)
			continue;
		if (is_rejected(w, s) && !(is_quarantined(w, s) && is_quarantined(w, in)))
			continue;
		for (const struct record *x = s->b->records; x < s->b->records + s->b->count; x++)
			if (x->kind == REC_DISCARD && inode_equal(x->inode, version->inode))
				return true;
	}
	return false;
}

static bool has_built_on(const struct world *w, uint32_t author, const struct seen *cause)
{
	const struct oracle *o = w->oracle;

	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		if (s->node == author && s->precedes_load &&
		    vector_get(s->vec, cause->b->head.inc) >= cause->b->head.seq)
			return true;
	return false;
}

/* Return true if a record replaces a version, or removes the conflict copy that shows it.  The
 * removal of one of the file's own names is not enough, because the file may have others. */
static bool is_edit_of(const struct record *x, const struct record *version)
{
	return oracle_replaces(x, version) &&
	       (x->kind == REC_CONTENT || !inode_equal(x->inode, version->inode));
}

static bool is_known_to(const struct world *w, uint32_t author, const struct seen *s)
{
	return s->node == author ? s->precedes_load : has_built_on(w, author, s);
}

static bool knows_removal_of(const struct world *w, uint32_t author, const struct record *name)
{
	const struct oracle *o = w->oracle;

	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (const struct record *x = s->b->records; x < s->b->records + s->b->count; x++)
			if (x->kind == REC_LINK && !x->link.has_place && x->t > name->t &&
			    inode_equal(x->inode, name->inode) &&
			    name_id_compare(x->link.name, name->link.name) == 0 &&
			    is_known_to(w, author, s))
				return true;
	return false;
}

/* Return true if a record removes a name of a version's file, and the version's author knows of no
 * name that remains.  The first release deletes a file in this way, without a discard record. */
static bool is_last_unlink(const struct world *w, uint32_t author, const struct record *x,
			   const struct record *version)
{
	const struct oracle *o = w->oracle;

	if (x->kind != REC_LINK || x->link.has_place || !inode_equal(x->inode, version->inode))
		return false;
	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (const struct record *r = s->b->records; r < s->b->records + s->b->count; r++)
			if (r->kind == REC_LINK && r->link.has_place &&
			    inode_equal(r->inode, x->inode) && is_known_to(w, author, s) &&
			    !knows_removal_of(w, author, r))
				return false;
	return true;
}

/* Return true if a version was no longer current for its author, because of an edit or a deletion
 * that was then quarantined.  Both must still be in quarantine, from where they can be accepted. */
static bool is_under_quarantined_edit(const struct world *w, const struct seen *in,
				      const struct record *version)
{
	const struct oracle *o = w->oracle;

	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++) {
		if (s->lie || !is_quarantined(w, s))
			continue;
		const bool has_seen = vector_get(s->vec, in->b->head.inc) >= in->b->head.seq;

		for (const struct record *x = s->b->records; x < s->b->records + s->b->count; x++)
			if ((is_edit_of(x, version) ||
			     (has_seen && is_last_unlink(w, in->node, x, version))) &&
			    has_built_on(w, in->node, s))
				return is_quarantined(w, in);
	}
	return false;
}

/* Return true if a retirement has quarantined a bundle since its author's last load. */
static bool awaits_next_load(const struct world *w, const struct seen *s)
{
	const struct simnode *author = &w->nodes[s->node];

	if (!author->was_only_retired)
		return false;
	return (author->awaits_rescue && is_quarantined(w, s)) ||
	       (s->was_applied_at_load && oracle_quarantines(&w->nodes[0], s));
}

static bool needs_no_copy(struct world *w, const struct seen *in, const struct record *version)
{
	if (excuses_use(EXCUSE_ENDED_BY_AUTHOR, is_given_up(w->oracle, in->node, version)))
		return true;
	if (excuses_use(EXCUSE_REMOVED_KNOWINGLY, is_removed_knowingly(w, in, version)))
		return true;
	return excuses_use(EXCUSE_QUARANTINED_EDIT, is_under_quarantined_edit(w, in, version));
}

bool returning_explains(struct world *w, const struct closed *c)
{
	const struct oracle *o = w->oracle;

	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++) {
		for (uint32_t k = 0; s->node == c->node && k < s->b->count; k++) {
			const struct record *r = &s->b->records[k];

			if (!oracle_has_contents(w, r, &c->sum))
				continue;
			/* Without a load, a retirement quarantines the version, as it always has.
			 */
			if (s->precedes_load && !awaits_next_load(w, s)
				    ? needs_no_copy(w, s, r)
				    : excuses_use(EXCUSE_RETIRED_AUTHOR,
						  w->nodes[c->node].was_only_retired))
				return true;
		}
	}
	return false;
}

/* Return true if the members have accepted some contents, which R2 then protects, or if an admin or
 * a user has decided against them. */
static bool is_accounted_for(struct world *w, uint32_t viewer, const struct hash *sum)
{
	const struct oracle *o = w->oracle;

	for (struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++) {
		for (const struct record *r = s->b->records; r < s->b->records + s->b->count; r++) {
			if (!oracle_has_contents(w, r, sum))
				continue;
			if (oracle_holds(&w->nodes[0], s) || oracle_quarantines(&w->nodes[0], s) ||
			    is_given_up(o, viewer, r) || is_removed_knowingly(w, s, r))
				return true;
		}
	}
	return false;
}

void returning_check_viewed(struct world *w) /* R3 */
{
	for (const struct simnode *n = w->nodes; n < w->nodes + w->count; n++) {
		const struct wr *all = &w->oracle->viewed[n->no];

		if (plan_lies(w->p) || !world_counts(w, n->no) || !node_may_write(n->node) ||
		    !node_idle(n->node) || (n->limited && !n->was_only_retired))
			continue;
		for (size_t at = 0; at < all->len; at += sizeof(struct viewed))
			if (!is_accounted_for(w, n->no, (const struct hash *)(all->at + at)))
				world_fail(w,
					   "node %u: lost: a file that its user saw before a load",
					   n->no);
	}
}

/* Return true if a member gave up its base, and had not finished loading one when it wrote a
 * bundle.  A load sets the base at its start, but replaces the tree only at its end. */
static bool precedes_return_to_base(const struct simnode *n, const struct seen *s)
{
	return n->gave_up_base && (s->precedes_load || !n->node || !node_base_get(n->node) ||
				   log_base_is_ahead(n->node->log));
}

static bool has_skippable_record(const struct world *w, uint64_t inc)
{
	const struct oracle *o = w->oracle;

	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (uint32_t k = 0; s->b->head.inc == inc && k < s->b->count; k++)
			if (s->precedes_load && returning_may_be_skipped(w, &s->b->records[k]))
				return true;
	return false;
}

/* A member whose changes are held back loads the next checkpoint, and saves them like the others.
 * So does a joiner that has written to an older tree, which it got from an outdated device, and
 * a member that has written while it did not use its base. */
static bool is_outdated(const struct world *w, const struct seen *s)
{
	const struct simnode *n = &w->nodes[s->node];

	return n->was_restored || n->removed || (n->has_loaded && plan_brakes(w->p)) ||
	       (w->p->nodes[s->node].late && has_skippable_record(w, s->b->head.inc)) ||
	       precedes_return_to_base(n, s);
}

static bool may_be_outdated(const struct world *w, uint64_t inc)
{
	const struct oracle *o = w->oracle;
	const bool has_base = w->counts[COUNT_ADOPTED] || w->counts[COUNT_LOADED];

	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		if (s->b->head.inc == inc && has_base)
			return is_outdated(w, s);
	return false;
}

/* Return true if a node's base lacks a bundle that its author has lost in a power failure.  Like a
 * restored device, the author can approve a checkpoint before the bundle comes back to it. */
static bool is_lost_outside_base(const struct simnode *n, uint64_t inc, uint64_t seq)
{
	const struct oracle *o = n->w->oracle;

	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		if (s->b->head.inc == inc && s->b->head.seq == seq && s->lost_unsynced &&
		    node_base_get(n->node) && !checkpointing_base_has(n, s))
			return true;
	return false;
}

/* Only its load shows that a joiner was outdated, and its bundle can reach a member before that. */
void returning_skipped(struct simnode *n, uint64_t inc, uint64_t seq)
{
	struct oracle *o = n->w->oracle;

	if (may_be_outdated(n->w, inc) ||
	    excuses_use(EXCUSE_UNSYNCED_BUNDLE, is_lost_outside_base(n, inc, seq)))
		return;
	for (struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++) {
		if (s->b->head.inc == inc && n->w->p->nodes[s->node].late &&
		    node_base_get(n->node)) {
			s->awaits_excuse = true;
			return;
		}
	}
	world_fail(n->w, "node %u: skips records of an honest device", n->no);
}

void returning_check_skipped(struct world *w)
{
	const struct oracle *o = w->oracle;

	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		if (s->awaits_excuse && !may_be_outdated(w, s->b->head.inc))
			world_fail(w, "node %u: its records were skipped, but it was not outdated",
				   s->node);
}

bool returning_has_copy(struct world *w, const struct record *version)
{
	struct oracle *o = w->oracle;
	struct hash sum;

	if (!oracle_content_sum(w, version->content.content, &sum))
		return false;
	for (struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (const struct record *r = s->b->records; r < s->b->records + s->b->count; r++)
			if (!inode_equal(r->inode, version->inode) &&
			    oracle_has_contents(w, r, &sum) &&
			    (oracle_holds(&w->nodes[0], s) ||
			     (w->nodes[s->node].rejected && is_quarantined(w, s))))
				return true;
	return false;
}

bool returning_awaits_joiner(const struct simnode *n, const struct seen *in, struct inode_id file)
{
	return !n->w->healed && n->w->p->nodes[in->node].late && !in->precedes_load &&
	       returning_has_skipped_file(n, file);
}

bool returning_has_saved(struct world *w, const struct seen *in, const struct record *version)
{
	if (!may_be_outdated(w, in->b->head.inc))
		return false;
	/* Its author writes the copy after the load, so that may come later than the record. */
	return !w->healed || returning_has_copy(w, version) ||
	       excuses_use(EXCUSE_ENDED_BY_AUTHOR,
			   is_ended_by_author(w->oracle, in->node, version));
}

bool returning_lacks_history(const struct simnode *n)
{
	struct backfill_status status = {0};

	if (n->w->checkpointing)
		node_backfill_status(n->node, &status);
	return status.is_incomplete;
}

bool returning_is_read_only(const struct simnode *n)
{
	struct rescue_status status = {0};

	if (n->w->checkpointing)
		node_rescue_status(n->node, &status);
	return status.is_read_only || checkpointing_is_behind(n);
}

static bool has_honest_history_source(const struct world *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		if (world_counts(w, k) &&
		    (!w->nodes[k].node || !returning_lacks_history(&w->nodes[k])))
			return true;
	return false;
}

/* A liar that is the only possible source can defer its answer for ever. */
static bool may_history_stall(const struct world *w)
{
	return plan_lies(w->p) && !has_honest_history_source(w);
}

bool returning_is_settled(const struct simnode *n)
{
	struct rescue_status rescue;

	if (!n->w->checkpointing)
		return true;
	node_rescue_status(n->node, &rescue);
	return !checkpointing_is_behind(n) && !node_floor_is_busy(n->node) &&
	       !rescue.is_read_only && (!rescue.unchecked || rescue.needs_write_access) &&
	       (!returning_lacks_history(n) ||
		excuses_use(EXCUSE_LIAR_STALLS, may_history_stall(n->w)));
}

bool returning_needs_absent_member(const struct world *w)
{
	bool has_source = false;

	for (uint32_t k = 0; k < w->count; k++) {
		const struct simnode *n = &w->nodes[k];
		struct backfill_status status;

		if (!world_counts(w, k))
			continue;
		if (!n->node)
			return false;
		node_backfill_status(n->node, &status);
		if (status.is_incomplete && status.has_own && status.is_partial)
			return true;
		has_source |= !status.is_incomplete && !checkpointing_is_behind(n);
	}
	return !has_source;
}
