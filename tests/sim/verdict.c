// SPDX-License-Identifier: MIT
/*
 * verdict.c - the oracle's judgement, of one node now and then, of all at the end
 *
 * The rules are those of peerfs-semantics(7): the same tree everywhere, nothing acknowledged lost,
 * no writing when quiet.  "Not lost" is judged as the model's checker does, from the records seen:
 * a version is shown somewhere, or a later one or a removal had seen it.
 */
#include "checkpointing.h"
#include "codec/manifest.h"
#include "excuses.h"
#include "needed.h"
#include "oracle_impl.h"
#include "purging.h"
#include "replica/node_impl.h"
#include "replica/parts/load/node_backfill.h"
#include "replica/tree/cells.h"
#include "replica/tree/history/history.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/query/conflicts.h"
#include "replica/tree/query/past.h"
#include "returning.h"
#include "tree.h"
#include <stdlib.h>

#define ASIDE_MAX 256

/* All that was ever said of an inode, for whoever looks for the bug. */
void oracle_say_records(struct world *w, struct inode_id id)
{
	const struct oracle *o = w->oracle;

	for (uint32_t k = 0; w->verbose && k < o->bundles_count; k++) {
		const struct seen *b = &o->bundles[k];
		for (uint32_t j = 0; j < b->b->count; j++) {
			const struct record *r = &b->b->records[j];
			bool origin = r->kind == REC_INODE && r->ino.has_origin &&
				      inode_equal(r->ino.origin_inode, id);
			if (!inode_equal(r->inode, id) && !origin)
				continue;
			if (origin)
				world_say(w, "  copy %llx.%llu of version %llx.%llu:",
					  (unsigned long long)r->inode.inc,
					  (unsigned long long)r->inode.op,
					  (unsigned long long)r->ino.origin.dot.inc,
					  (unsigned long long)r->ino.origin.dot.op);
			world_say(w,
				  "  %llx.%llu kind %u dot %llx.%llu t %llx in %llx.%llu node %u",
				  (unsigned long long)id.inc, (unsigned long long)id.op, r->kind,
				  (unsigned long long)r->dot.inc, (unsigned long long)r->dot.op,
				  (unsigned long long)r->t, (unsigned long long)b->b->head.inc,
				  (unsigned long long)b->b->head.seq, b->node);
			for (uint32_t i = 0; r->kind == REC_CONTENT && i < w->count; i++) {
				struct past_version v;
				struct view *view =
					w->nodes[i].node ? node_view(w->nodes[i].node) : NULL;
				if (!view || past_content(view, id, r->dot, &v) != ERR_OK)
					continue;
				world_say(w, "      %s on node %u, %zu bytes",
					  v.until_ms ? "past" : "a head", i, v.content_len);
				past_version_fini(&v);
			}
			if (r->kind == REC_LINK)
				world_say(w, "      link %llx.%llx.%llx %s %.*s%s",
					  (unsigned long long)r->link.name.t,
					  (unsigned long long)r->link.name.inc,
					  (unsigned long long)r->link.name.h,
					  r->link.has_place ? "at" : "removed",
					  (int)r->link.place.name.len,
					  (const char *)r->link.place.name.at,
					  r->link.pinned ? " pinned" : "");
			for (uint32_t i = 0; r->kind == REC_CONTENT && i < r->content.bases_count;
			     i++)
				world_say(w, "      base %llx.%llu%s",
					  (unsigned long long)r->content.bases[i].inc,
					  (unsigned long long)r->content.bases[i].op,
					  r->content.dropped ? " dropped" : "");
			for (uint32_t i = 0; b->vec && i < b->vec->count; i++)
				world_say(w, "      saw %llx.%llu",
					  (unsigned long long)b->vec->at[i].inc,
					  (unsigned long long)b->vec->at[i].seq);
		}
	}
}

/* ---- the same everywhere ---- */

static void add_conflict(struct hash *sum, const void *at, size_t len)
{
	struct hash h;

	hash_blake((struct bytes){at, len}, &h);
	for (size_t k = 0; k < HASH_LEN; k++) /* any order */
		sum->b[k] = (uint8_t)(sum->b[k] + h.b[k]);
}

bool oracle_each_conflict(struct simnode *n, show_conflict *show, void *arg)
{
	struct conflicts *all = conflicts_new();
	struct view *v = node_view(n->node);
	struct past_conflict sides;
	struct conflict c;
	enum err e = all ? ERR_OK : ERR_NOMEM;

	while (!e || e == ERR_AGAIN) {
		e = conflicts_next(v, all, &c);
		if (e)
			continue;
		e = past_conflict(v, &c.s, &sides);
		if (e)
			break;
		show(arg, &c, &sides.base);
		past_conflict_fini(&sides);
	}
	conflicts_free(all);
	return e == ERR_NOENT;
}

struct conflict_sum {
	struct hash sum;
	bool with_bases; /* the compared nodes have the same history */
};

static void sum_conflict(void *arg, const struct conflict *c, const struct past_version *base)
{
	struct conflict_sum *all = arg;
	const struct shown *s = &c->s;
	struct wr w = {0};

	wr_u8(&w, (uint8_t)c->kind);
	wr_u64(&w, s->id.inc);
	wr_u64(&w, s->id.op);
	wr_u64(&w, s->at.inc);
	wr_u64(&w, s->at.op);
	wr_raw(&w, s->name, s->name_len);
	if (all->with_bases) {
		wr_u64(&w, base->dot.inc);
		wr_u64(&w, base->dot.op);
		wr_bytes(&w, past_bytes(base));
	}
	add_conflict(&all->sum, w.at, w.len);
	wr_fini(&w);
}

static void say_conflict(void *arg, const struct conflict *c, const struct past_version *base)
{
	const struct simnode *n = arg;
	const struct shown *s = &c->s;

	world_say(n->w,
		  "node %u: conflict %d: %.*s, file %llx.%llu, version %llx.%llu, base %llx.%llu",
		  n->no, (int)c->kind, (int)s->name_len, (const char *)s->name,
		  (unsigned long long)s->file.inc, (unsigned long long)s->file.op,
		  (unsigned long long)s->version.inc, (unsigned long long)s->version.op,
		  (unsigned long long)base->dot.inc, (unsigned long long)base->dot.op);
	oracle_say_records(n->w, s->file);
}

static void say_leaf(struct world *w, uint32_t node, const struct leaf *l)
{
	struct hash h;

	hash_blake((struct bytes){l->content, l->content_len}, &h);
	world_say(w,
		  "node %u: /%s kind %d type %d id %llx.%llu file %llx.%llu version %llx.%llu "
		  "mode %o content %zu %02x%02x%s%s",
		  node, l->path, (int)l->s.kind, (int)l->s.type, (unsigned long long)l->s.id.inc,
		  (unsigned long long)l->s.id.op, (unsigned long long)l->s.file.inc,
		  (unsigned long long)l->s.file.op, (unsigned long long)l->s.version.inc,
		  (unsigned long long)l->s.version.op, l->mode, l->content_len, h.b[0], h.b[1],
		  l->s.kept ? " kept" : "", l->s.suffixed ? " suffixed" : "");
}

static void tell_difference(struct world *w, uint32_t other, const char *what)
{
	char why[256];
	struct tree *a = tree_of(&w->nodes[0], why, sizeof(why));
	struct tree *b = a ? tree_of(&w->nodes[other], why, sizeof(why)) : NULL;

	if (!b) {
		tree_drop(a);
		world_fail(w, "%s of nodes 0 and %u differ; %s", what, other, why);
		return;
	}
	for (uint32_t k = 0; k <= other && w->verbose; k += other)
		if (!oracle_each_conflict(&w->nodes[k], say_conflict, &w->nodes[k]))
			world_fail(w, "node %u: its conflicts cannot be listed", k);
	for (uint32_t k = 0; k < a->count + b->count; k++) {
		const struct leaf *l = k < a->count ? &a->at[k] : &b->at[k - a->count];
		const struct leaf *m = tree_find(k < a->count ? b : a, l->path);
		if (m && memcmp(&l->sum, &m->sum, sizeof(l->sum)) == 0)
			continue;
		say_leaf(w, k < a->count ? 0 : other, l);
		oracle_say_records(w, l->s.file);
		if (m)
			say_leaf(w, k < a->count ? other : 0, m);
		if (m && !inode_equal(m->s.file, l->s.file))
			oracle_say_records(w, m->s.file);
		world_fail(w, "%s of nodes 0 and %u differ: /%s %s", what, other, l->path,
			   m ? "is not the same" : "is on one of them only");
	}
	world_fail(w, "%s of nodes 0 and %u differ", what, other);
	tree_drop(a);
	tree_drop(b);
}

/* A device dates the changes from before its admission by their records.  If a clock is wrong, it
 * may therefore take their history for expired.  So may one that gets the history from a member. */
static bool may_lack_history(const struct world *w, uint32_t node)
{
	bool wrong = plan_has(w->p, ITEM_CLOCK, ITEM_CLOCK);

	for (uint32_t k = 0; k < w->p->count; k++)
		wrong |= llabs(w->p->nodes[k].skew_ms) > INT64_C(86400000);
	return w->p->collects || ((w->p->nodes[node].late || w->nodes[node].has_loaded) && wrong);
}

static bool all_have_history(const struct world *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		if (may_lack_history(w, k))
			return false;
	return !w->purged.len;
}

static bool lacks_lost_version(const struct simnode *n, const struct simnode *other);

/* Return true if two nodes have the same history, and so must find the same bases of conflicts. */
static bool have_same_history(const struct simnode *a, const struct simnode *b)
{
	return all_have_history(a->w) && !lacks_lost_version(a, b) && !lacks_lost_version(b, a);
}

static void check_same(struct world *w)
{
	struct hash first = {{0}};

	for (uint32_t k = 0; k < w->count && !w->failed; k++) {
		if (!world_counts(w, k))
			continue;
		const bool with_bases = have_same_history(&w->nodes[0], &w->nodes[k]);
		struct conflict_sum conflicts = {.with_bases = with_bases};
		struct conflict_sum expected = conflicts;
		struct hash digest;
		oracle_check(&w->nodes[k]);
		needed_check(&w->nodes[k]);
		if (!oracle_digest(&w->nodes[k], &digest) ||
		    !oracle_each_conflict(&w->nodes[k], sum_conflict, &conflicts) ||
		    !oracle_each_conflict(&w->nodes[0], sum_conflict, &expected)) {
			world_fail(w, "node %u: digest or conflicts fail", k);
			return;
		}
		if (k == 0)
			first = digest;
		if (memcmp(&first, &digest, sizeof(digest)) != 0)
			tell_difference(w, k, "views");
		else if (memcmp(&expected.sum, &conflicts.sum, sizeof(conflicts.sum)) != 0)
			tell_difference(w, k, "conflicts");
	}
}

/* ---- nothing lost ---- */

/* Whether that bundle is applied under that number, or in a branch that leaves the log before it:
 * *in becomes where. */
static bool stands(const struct simnode *n, struct where *at, const struct bundle_tag *tag,
		   int deep)
{
	const struct where in = *at;
	const uint64_t most = vector_get(node_vector(n->node), in.inc);
	uint64_t branch;

	if (in.seq <= most) {
		const struct bundle_tag t = node_tag(n->node, in);
		return memcmp(&t, tag, sizeof(t)) == 0;
	}
	for (uint32_t k = 0; deep < 8 && (branch = node_branch(n->node, in.inc, k)); k++) {
		*at = (struct where){branch, in.seq - most};
		if (stands(n, at, tag, deep + 1))
			return true;
	}
	return false;
}

/* Two lives of a restored device give one number to two bundles: that one is held here does not
 * mean that the other ever left its device. */
bool oracle_holds(const struct simnode *n, struct seen *s)
{
	const struct bundle_tag tag = bundle_tag_of(&s->b->hash);
	struct where in = {s->b->head.inc, s->b->head.seq};

	/* Asked for each record with each other: until a node takes a step it stays so. */
	if (s->asked != n->w->steps || s->asked_of != n->no)
		s->held = checkpointing_base_has(n, s) || stands(n, &in, &tag, 0);
	s->asked = n->w->steps;
	s->asked_of = n->no;
	return s->held;
}

bool oracle_holds_within(const struct simnode *n, const struct seen *s, const struct vector *cut)
{
	const struct bundle_tag tag = bundle_tag_of(&s->b->hash);
	struct where in = {s->b->head.inc, s->b->head.seq};

	return stands(n, &in, &tag, 0) && in.seq <= vector_get(cut, in.inc);
}

struct told { /* a record, and the bundle it came in */
	const struct seen *in;
	const struct record *r;
	uint32_t bundle, record; /* the next one */
};

/* The next record in the bundles that a node holds; at first *t is zeros. */
static bool next_told(const struct simnode *n, struct told *t)
{
	struct oracle *o = n->w->oracle;

	for (; t->bundle < o->bundles_count; t->bundle++, t->record = 0) {
		struct seen *s = &o->bundles[t->bundle];
		if (t->record == s->b->count || (!t->record && !oracle_holds(n, s)))
			continue;
		t->in = s;
		t->r = &t->in->b->records[t->record++];
		return true;
	}
	return false;
}

/* Whether the log of x goes on from y, bundle after bundle. */
static bool goes_on_from(const struct oracle *o, const struct seen *x, const struct seen *y)
{
	const struct hash *prev = &x->b->head.prev;

	for (const struct seen *b = x; b-- > o->bundles;) { /* each was made after the one before */
		if (memcmp(&b->b->hash, prev, sizeof(*prev)) != 0)
			continue;
		if (b == y)
			return true;
		prev = &b->b->head.prev;
	}
	return false;
}

/* Find where a node has applied a bundle.  One within the base may have no tag, and is then found
 * by its distance from a later bundle of its log. */
static bool locate(const struct simnode *n, const struct seen *y, struct where *ret)
{
	const struct oracle *o = n->w->oracle;

	for (const struct seen *z = y; z < o->bundles + o->bundles_count; z++) {
		if (z->b->head.inc != y->b->head.inc || (z != y && !goes_on_from(o, z, y)))
			continue;
		const struct bundle_tag tag = bundle_tag_of(&z->b->hash);
		const uint64_t distance = z->b->head.seq - y->b->head.seq;

		*ret = (struct where){z->b->head.inc, z->b->head.seq};
		if (stands(n, ret, &tag, 0) && ret->seq > distance) {
			ret->seq -= distance;
			return true;
		}
	}
	return false;
}

/* Whether who made x had seen bundle y: its vector counts it by its first number, or, if it knew
 * that the log had forked, in its branch. */
static bool counted(const struct simnode *n, const struct seen *x, const struct seen *y)
{
	struct where in = {y->b->head.inc, y->b->head.seq};

	if (vector_get(x->vec, in.inc) >= in.seq)
		return true;
	return locate(n, y, &in) && vector_get(x->vec, in.inc) >= in.seq;
}

/* Whether both are of one line of a device's life.  A store that was put back may get the end of
 * its log from the others before it writes: then it goes on from there. */
static bool one_line(const struct oracle *o, const struct seen *x, const struct seen *y)
{
	uint32_t i = (uint32_t)(x - o->bundles), j = (uint32_t)(y - o->bundles);

	for (uint32_t k = 0; k < o->lines_count; k++) {
		const struct line *l = &o->lines[k];
		bool lost_x = l->node == x->node && i >= l->from && i < l->to;
		bool lost_y = l->node == y->node && j >= l->from && j < l->to;
		if (((lost_y && i >= l->to) || (lost_x && j >= l->to)) &&
		    !goes_on_from(o, i > j ? x : y, i > j ? y : x))
			return false;
	}
	return x->node == y->node;
}

static bool saw(const struct simnode *n, const struct told *x, const struct told *y)
{
	if (x->r->dot.inc == y->r->dot.inc)
		return x->r->dot.op > y->r->dot.op;
	if (one_line(n->w->oracle, x->in, y->in))
		return x->r->t >
		       y->r->t; /* of one device, whose clock rises over its incarnations */
	return counted(n, x->in, y->in);
}

/* x takes a name from the file that y is a version of, or from its copy. */
static bool removes(const struct record *x, const struct record *y)
{
	if (x->kind != REC_LINK || x->link.has_place)
		return false;
	struct inode_id copy = hash_copy_id(y->inode, y->dot);
	return inode_equal(x->inode, y->inode) || inode_equal(x->inode, copy) ||
	       inode_equal(x->inode, hash_copy_id(copy, y->dot));
}

bool oracle_replaces(const struct record *x, const struct record *y)
{
	for (uint32_t k = 0; x->kind == REC_CONTENT && k < x->content.bases_count; k++)
		if (dot_compare(x->content.bases[k], y->dot) == 0)
			return true;
	return removes(x, y);
}

/* A liar promotes a copy with bytes of its own: as if it had written over it. */
static bool promotes(const struct record *x, const struct record *y)
{
	return x->kind == REC_INODE && x->ino.has_origin &&
	       dot_compare(x->ino.origin.dot, y->dot) == 0;
}

static bool superseded(const struct simnode *n, const struct told *y)
{
	for (struct told x = {0}; next_told(n, &x);)
		if ((oracle_replaces(x.r, y->r) || (x.in->lie && promotes(x.r, y->r))) &&
		    saw(n, &x, y))
			return true;
	return false;
}

/* x had seen r, in whichever bundle that came. */
static bool knew(const struct simnode *n, const struct told *x, const struct record *r)
{
	for (struct told y = {0}; next_told(n, &y);)
		if (dot_compare(y.r->dot, r->dot) == 0 && saw(n, x, &y))
			return true;
	return false;
}

/* A later removal of what r is a version of had seen that one. */
static bool removed_again(const struct simnode *n, const struct record *r,
			  const struct record *removal)
{
	for (struct told x = {0}; next_told(n, &x);)
		if (removes(x.r, r) && knew(n, &x, removal))
			return true;
	return false;
}

/* A file that its own user removed while it was open, and that a crash left so, may yet be cut:
 * that brings nothing back.  The removals that count must be that device's: of another's it had
 * seen, it might say so falsely. */
static bool was_given_up(const struct simnode *n, const struct told *y)
{
	bool any = false;

	if (view_is_shown(node_view(n->node), y->r->inode))
		return false;
	for (struct told x = {0}; next_told(n, &x);) {
		if (!removes(x.r, y->r))
			continue;
		bool own = x.in->node == y->in->node && knew(n, y, x.r);
		if (!own && !removed_again(n, y->r, x.r))
			return false;
		any = true;
	}
	return any;
}

/* The same record may have come in a second bundle, which tells more of what had been seen. */
static bool superseded_anywhere(const struct simnode *n, const struct record *r)
{
	for (struct told y = {0}; next_told(n, &y);)
		if (dot_compare(y.r->dot, r->dot) == 0 &&
		    (superseded(n, &y) || was_given_up(n, &y)))
			return true;
	return false;
}

static bool shown(struct world *w, const struct tree *t, const struct hash *sum)
{
	for (uint32_t k = 0; k < t->count; k++) {
		struct hash s;
		if (t->at[k].s.type != TYPE_FILE)
			continue;
		struct bytes content = {t->at[k].content, t->at[k].content_len};
		if (oracle_content_sum(w, content, &s) && memcmp(&s, sum, sizeof(s)) == 0)
			return true;
	}
	return false;
}

/* Whether it can be had back: it is a head, or in the history.  In worlds that collect, the history
 * expires, and needed.c judges it. */
static bool remembered(const struct simnode *n, const struct record *r)
{
	struct past_version v;

	if (past_content(node_view(n->node), r->inode, r->dot, &v) != ERR_OK)
		return excuses_use(EXCUSE_LESS_HISTORY, may_lack_history(n->w, n->no) ||
								returning_lacks_history(n) ||
								purging_concerns(n->w, r));
	bool same = bytes_equal(past_bytes(&v), r->content.content);
	past_version_fini(&v);
	return same;
}

/* A branch of the log that a life belongs to, or of its own: what it made behind the fork may go by
 * the branch's number.  0: there are no more. */
static uint64_t branch_of(const struct simnode *n, uint64_t life, uint32_t k)
{
	struct log *l = n->node->log;
	uint64_t home = log_home(l, life);
	const struct log_inc *i = home == life ? NULL : log_find(l, home);

	for (; i && i->trunk.inc; i = log_find(l, home)) /* it was heard of in a branch first */
		home = i->trunk.inc;
	return node_branch(n->node, home, k);
}

/* deep: how many branches were followed.  Who replaced what stands in one names it by numbers that
 * no bundle of its author has: that it is remembered must do. */
static bool has(const struct simnode *n, const struct tree *t, const struct record *r,
		const struct hash *sum, int deep)
{
	if (remembered(n, r) && (deep || shown(n->w, t, sum) || superseded_anywhere(n, r)))
		return true;
	/* Its log has forked, or that of the device that made the file: in a branch. */
	for (uint32_t k = 0; deep < 8; k++) {
		struct record in = *r;
		uint64_t branch = branch_of(n, r->dot.inc, k);
		in.dot.inc = branch;
		if (branch && has(n, t, &in, sum, deep + 1))
			return true;
		in = *r;
		in.inode.inc = branch_of(n, r->inode.inc, k);
		if (in.inode.inc && has(n, t, &in, sum, deep + 1))
			return true;
		if (!branch && !in.inode.inc)
			break;
	}
	return false;
}

/* Return true if the author of a bundle cannot save its versions as conflict copies: it was revoked
 * before it loaded a checkpoint, it was removed and has not returned to load one, or a restore has
 * taken the bundle from it. */
static bool is_never_rescued(const struct world *w, const struct seen *in)
{
	const struct simnode *author = &w->nodes[in->node];

	if (in->author_lacks)
		return true;
	if (!author->removed)
		return false;
	if (in->precedes_load)
		return !author->was_only_retired;
	return !world_counts(w, in->node);
}

/* Return true if a version is in a file of which all link records were skipped.  As with a deleted
 * file, it becomes a row of the history when the file is collected. */
static bool is_in_nameless_file(const struct simnode *n, const struct record *r)
{
	struct view *v = node_view(n->node);
	struct walk names = cells_links(r->inode);
	auto_inode inode = {0};
	auto_link link = {0};

	if (!cells_inode(v, r->inode, &inode) || cells_links_next(v, &names, &link))
		return false;
	for (const struct head *h = inode.heads; h < inode.heads + inode.heads_count; h++)
		if (dot_compare(h->o.dot, r->dot) == 0)
			return bytes_equal(h->content, r->content.content);
	return false;
}

/* Return true if a device that cannot save a version wrote it to a file or directory that the base
 * has dropped, and the history has that version.  It may expire there or be purged, like any other
 * version. */
static bool is_unsaved_in_history(const struct simnode *n, const struct told *version)
{
	const struct record *r = version->r;
	struct walk versions = history_versions(r->inode, r->t);
	auto_past past = {0};

	if (!n->w->counts[COUNT_ADOPTED] || !is_never_rescued(n->w, version->in))
		return false;
	if (is_in_nameless_file(n, r))
		return true;
	const bool is_purged = purging_concerns(n->w, r) && checkpointing_base_has(n, version->in);

	if ((is_purged || may_lack_history(n->w, n->no)) && returning_has_skipped_file(n, r->inode))
		return true;
	return history_versions_next(node_view(n->node), &versions, &past) &&
	       history_is_skipped(&past) && bytes_equal(past.h.content, r->content.content);
}

/* Return true if a node was restored from an image that is older than a bundle. */
static bool was_restored_past(const struct oracle *o, uint32_t node, const struct seen *s)
{
	const uint32_t k = (uint32_t)(s - o->bundles);

	for (const struct line *l = o->lines; l < o->lines + o->lines_count; l++)
		if (l->node == node && l->from <= k && k < l->to)
			return true;
	return false;
}

static bool were_all_restored_past(const struct world *w, const struct seen *s)
{
	for (uint32_t k = 0; k < w->count; k++)
		if (world_counts(w, k) && !was_restored_past(w->oracle, k, s))
			return false;
	return true;
}

static bool reports_partial_history(const struct simnode *n)
{
	struct backfill_status status;

	if (!n->has_loaded)
		return false;
	node_backfill_status(n->node, &status);
	return status.is_partial;
}

/* Return true if record x has replaced a version or moved it to a promoted copy within the base,
 * and restores have taken that part of the history from all members. */
static bool ends_in_lost_history(const struct simnode *n, const struct told *x,
				 const struct record *r)
{
	return (oracle_replaces(x->r, r) || promotes(x->r, r)) &&
	       checkpointing_base_has(n, x->in) && were_all_restored_past(n->w, x->in);
}

/* Return true if a version has ended in the lost history.  The node must say that its history is
 * partial, and must show the contents unless they were knowingly replaced. */
static bool precedes_all_history(const struct simnode *n, const struct tree *t,
				 const struct record *r, const struct hash *sum)
{
	if (!reports_partial_history(n))
		return false;
	for (struct told x = {0}; next_told(n, &x);)
		if (ends_in_lost_history(n, &x, r) &&
		    (superseded_anywhere(n, r) || (promotes(x.r, r) && shown(n->w, t, sum))))
			return true;
	return false;
}

/* Return true if a node lacks a version that has ended in the lost history, and another node has
 * it. A restored device has such a version if it has replaced it again before loading the base. */
static bool lacks_lost_version(const struct simnode *n, const struct simnode *other)
{
	if (!reports_partial_history(n))
		return false;
	for (struct told y = {0}; next_told(n, &y);) {
		if (y.r->kind != REC_CONTENT || remembered(n, y.r) || !remembered(other, y.r))
			continue;
		for (struct told x = {0}; next_told(n, &x);)
			if (ends_in_lost_history(n, &x, y.r))
				return true;
	}
	return false;
}

/* Return true if a skipped version is in the history, and a promoted conflict copy of its file has
 * the same contents.  Its author then writes no second copy. */
static bool equals_promoted_copy(const struct simnode *n, const struct record *r,
				 const struct hash *sum)
{
	struct hash other;

	if (!returning_may_be_skipped(n->w, r) || !remembered(n, r))
		return false;
	for (struct told x = {0}; next_told(n, &x);)
		if (!x.in->lie && x.r->kind == REC_INODE && x.r->ino.has_origin &&
		    inode_equal(x.r->ino.origin_inode, r->inode) &&
		    oracle_content_sum(n->w, x.r->ino.origin.content, &other) &&
		    memcmp(&other, sum, sizeof(other)) == 0)
			return true;
	return false;
}

static void check_version(const struct simnode *n, const struct tree *t, const struct told *version)
{
	const struct record *r = version->r;
	struct world *w = n->w;
	struct hash sum;

	if (!oracle_content_sum(w, r->content.content, &sum)) {
		world_fail(w, "a version has a content that nobody sealed");
		return;
	}
	if (has(n, t, r, &sum, 0) || returning_has_saved(w, version->in, r) ||
	    excuses_use(EXCUSE_EQUAL_COPY, equals_promoted_copy(n, r, &sum)) ||
	    excuses_use(EXCUSE_NEVER_RESCUED, is_unsaved_in_history(n, version)) ||
	    excuses_use(EXCUSE_LOST_HISTORY, precedes_all_history(n, t, r, &sum)) ||
	    excuses_use(EXCUSE_JOINER,
			returning_awaits_joiner(n, version->in, r->inode) && remembered(n, r)))
		return;
	oracle_say_records(w, r->inode);
	oracle_say_records(w, hash_copy_id(r->inode, r->dot));
	world_fail(w, "node %u: lost: version %llx.%llu of inode %llx.%llu", n->no,
		   (unsigned long long)r->dot.inc, (unsigned long long)r->dot.op,
		   (unsigned long long)r->inode.inc, (unsigned long long)r->inode.op);
}

static bool is_held_back(const struct simnode *n, const struct seen *s)
{
	const struct log_inc *log = log_find(n->node->log, s->b->head.inc);

	return log && log->applied < s->b->head.seq && s->b->head.seq <= log->seq;
}

/* A version can be published before a name that its author gave the file earlier.  Return true if
 * that name is held back or was rejected, so that the file may have none. */
static bool lacks_earlier_name(const struct simnode *n, const struct told *version)
{
	const struct oracle *o = n->w->oracle;
	const uint32_t author = version->in->node;

	for (uint32_t k = 0; k < o->bundles_count; k++) {
		struct seen *s = &o->bundles[k];

		if (s->node != author || !(n->w->nodes[author].rejected || is_held_back(n, s)))
			continue;
		for (const struct record *x = s->b->records; x < s->b->records + s->b->count; x++)
			if (x->kind == REC_LINK && x->link.has_place && x->t < version->r->t &&
			    inode_equal(x->inode, version->r->inode) && !oracle_holds(n, s))
				return true;
	}
	return false;
}

/* Return true if a removal gives up an old name of a file for the name in another record, by a
 * rename over another file or by an unlink after a link.  The old directory must still exist. */
static bool is_given_up_for(const struct simnode *n, const struct record *removal,
			    const struct record *name)
{
	return removal->dot.inc == name->dot.inc && removal->dot.op + 1 >= name->dot.op &&
	       view_is_shown(node_view(n->node), removal->link.prev.parent);
}

/* Return true if the author of x had given the number of an earlier bundle y to a bundle of its own
 * that the node lacks.  The vector of x then counts that bundle, and says nothing about y. */
static bool has_reused_number(const struct simnode *n, const struct seen *x, const struct seen *y)
{
	for (struct seen *s = n->w->oracle->bundles; s < x; s++)
		if (s > y && s->node == x->node && s->b->head.inc == y->b->head.inc &&
		    s->b->head.seq == y->b->head.seq && !oracle_holds(n, s))
			return true;
	return false;
}

/* Return true if the author of x had lost an earlier record of its own in a power failure, and had
 * neither sealed it again nor got it back.  knew() assumes that only a restore can cause that. */
static bool has_lost_unsynced(const struct simnode *n, const struct seen *x, const struct record *r)
{
	const struct oracle *o = n->w->oracle;
	bool has_lost = false;

	for (const struct seen *s = o->bundles; s <= x; s++) {
		for (uint32_t k = 0; s->node == x->node && k < s->b->count; k++) {
			if (dot_compare(s->b->records[k].dot, r->dot) != 0)
				continue;
			if (!s->lost_unsynced || s == x || goes_on_from(o, x, s) ||
			    counted(n, x, s))
				return false;
			has_lost = true;
		}
	}
	return has_lost;
}

/* Return true if a file was moved to a name, and no removal can have been meant to delete it. */
static bool is_moved_to(const struct simnode *n, const struct told *name)
{
	bool is_moved = false;

	for (struct told x = {0}; next_told(n, &x);) {
		if (x.r->kind != REC_LINK || x.r->link.has_place ||
		    !inode_equal(x.r->inode, name->r->inode))
			continue;
		if (name_id_compare(x.r->link.name, name->r->link.name) == 0)
			return false;
		if (is_given_up_for(n, x.r, name->r))
			is_moved = true;
		else if (!knew(n, name, x.r) || has_reused_number(n, name->in, x.in) ||
			 has_lost_unsynced(n, name->in, x.r))
			return false;
	}
	return is_moved;
}

static bool holds_creation(const struct simnode *n, struct inode_id file)
{
	for (struct told x = {0}; next_told(n, &x);)
		if (x.r->kind == REC_INODE && inode_equal(x.r->inode, file))
			return true;
	return false;
}

/* Return true if the author of a skipped name has saved a copy of the file, or could not yet. */
static bool is_saved(const struct simnode *n, const struct told *name)
{
	bool has_version = false, has_copy = false;

	for (struct told x = {0}; next_told(n, &x);) {
		if (x.r->kind == REC_CONTENT && !x.r->content.dropped &&
		    inode_equal(x.r->inode, name->r->inode)) {
			has_version = true;
			has_copy |= returning_has_copy(n->w, x.r);
		}
	}
	return has_copy || !has_version || !n->w->healed || is_never_rescued(n->w, name->in);
}

/* R4: check that each moved file has a name.  check_version() takes any removal of a name for the
 * end of a version.  A file of a forked log may go by another id, and a promotion may be skipped.
 */
static void check_moves(const struct simnode *n)
{
	for (struct told y = {0}; !plan_lies(n->w->p) && !n->w->failed && next_told(n, &y);) {
		const struct record *r = y.r;

		if (r->kind != REC_LINK || !r->link.has_place || r->link.pinned ||
		    inode_derived(r->inode) || reg_live_name(node_view(n->node), r->inode, NULL) ||
		    branch_of(n, r->inode.inc, 0) || !is_moved_to(n, &y) ||
		    !holds_creation(n, r->inode) ||
		    ((returning_may_be_skipped(n->w, r) ||
		      returning_has_skipped_file(n, r->inode)) &&
		     is_saved(n, &y)))
			continue;
		oracle_say_records(n->w, r->inode);
		world_fail(n->w, "node %u: lost: inode %llx.%llu was moved, and has no name", n->no,
			   (unsigned long long)r->inode.inc, (unsigned long long)r->inode.op);
	}
}

/* Each version in a bundle that a node holds is shown there, or was replaced by who had seen it and
 * is in history. */
static void check_versions(const struct simnode *n, const struct tree *t)
{
	for (struct told y = {0}; !n->w->failed && next_told(n, &y);)
		if (!y.in->lie && y.r->kind == REC_CONTENT && !y.r->content.dropped &&
		    !excuses_use(EXCUSE_NAME_HELD_BACK,
				 lacks_earlier_name(n, &y) && remembered(n, y.r)))
			check_version(n, t, &y);
	check_moves(n);
}

/* ---- nothing comes back ---- */

/* Return true if a device may have written x while its own earlier version was quarantined.  It has
 * then not seen that version, even if a member accepts it later. */
static bool was_set_aside(const struct simnode *n, const struct told *x,
			  const struct record *version)
{
	const struct simnode *author = &n->w->nodes[x->in->node];

	if (!(author->rejected || author->limited) || x->r->dot.inc == version->dot.inc)
		return false;
	for (struct told y = {0}; next_told(n, &y);)
		if (dot_compare(y.r->dot, version->dot) == 0 && counted(n, x->in, y.in))
			return false;
	return true;
}

/* R6: return true if a power failure or a restore has taken a bundle with this record from its
 * author.  The author then has two pasts, even if it has published the record again. */
static bool was_rolled_back(const struct simnode *n, const struct record *r)
{
	for (struct told x = {0}; next_told(n, &x);)
		if (dot_compare(x.r->dot, r->dot) == 0 && x.in->may_be_lost)
			return true;
	return false;
}

/* Return true if a user has deleted a version's file for good, after seeing that version. */
static bool is_discarded(const struct simnode *n, const struct record *version)
{
	for (struct told x = {0}; next_told(n, &x);)
		if (x.r->kind == REC_DISCARD && inode_equal(x.r->inode, version->inode) &&
		    !was_rolled_back(n, x.r) && knew(n, &x, version) &&
		    !was_set_aside(n, &x, version))
			return true;
	return false;
}

/* Return true if a file may be kept: for a firm pin, or for a version that is not discarded. */
static bool may_be_kept(const struct simnode *n, struct inode_id file)
{
	bool any_version = false;

	for (struct told y = {0}; next_told(n, &y);) {
		const struct record *r = y.r;

		if (!inode_equal(r->inode, file))
			continue;
		if (r->kind == REC_LINK && r->link.pinned && !r->link.has_prev)
			return true;
		if (r->kind != REC_CONTENT || r->content.dropped)
			continue;
		if (was_rolled_back(n, r) || !is_discarded(n, r))
			return true;
		any_version = true;
	}
	return !any_version;
}

/* In a forked log, records go by other ids than those in their bundles. */
static void check_kept(const struct simnode *n, const struct tree *t)
{
	struct node_fork fork;

	if (plan_lies(n->w->p) || node_forks(n->node, &fork, 1))
		return;
	for (uint32_t k = 0; k < t->count; k++) {
		if (!t->at[k].s.kept || may_be_kept(n, t->at[k].s.file))
			continue;
		oracle_say_records(n->w, t->at[k].s.file);
		world_fail(n->w, "node %u: /%s is kept, though all its versions were discarded",
			   n->no, t->at[k].path);
	}
}

/* A dot is one record, however often it travels, and had seen the same each time: but what was seen
 * of a log that has forked has other numbers since. */
static void check_dots(struct world *w, const struct seen *b)
{
	struct map *dots = w->oracle->dots;
	struct node_fork fork;
	const bool forked = node_forks(w->nodes[0].node, &fork, 1) > 0;

	for (uint32_t k = 0; k < b->b->count; k++) {
		const struct record *r = &b->b->records[k];
		const uint64_t key[] = {r->dot.inc, r->dot.op, forked};
		struct bytes dot = {(const uint8_t *)key, sizeof(key)}, had;
		struct wr bytes = {0};
		struct hash h;
		record_encode(&bytes, r);
		if (!forked)
			vector_encode(&bytes, b->vec);
		oracle_sum(wr_view(&bytes), &h);
		wr_fini(&bytes);
		if (map_get(dots, dot, &had) && !bytes_equal(had, BYTES_OF(h.b))) {
			oracle_say_records(w, r->inode);
			world_fail(w, "node %u: two records under one dot %llx.%llu, kind %u",
				   b->node, (unsigned long long)r->dot.inc,
				   (unsigned long long)r->dot.op, r->kind);
		}
		if (map_put(dots, dot, BYTES_OF(h.b)))
			abort();
	}
}

/* Whether in is that log, or a branch of it. */
static bool lies_in(const struct simnode *n, uint64_t in, uint64_t log)
{
	const struct log_inc *i;

	while (in != log && (i = log_find(n->node->log, in)) && i->trunk.inc)
		in = i->trunk.inc;
	return in == log;
}

/* What was rejected is set aside, with all that its device made after it. */
static bool set_aside(struct world *w, const struct seen *b)
{
	static struct node_aside at[ASIDE_MAX];
	uint32_t count = node_aside(w->nodes[0].node, at, ASIDE_MAX);

	for (uint32_t k = 0; k < count && w->nodes[b->node].rejected; k++)
		if (lies_in(&w->nodes[0], at[k].inc, b->b->head.inc))
			return at[k].why != ASIDE_BRAKE;
	return false;
}

static void check_held(struct world *w)
{
	static struct node_aside at[ASIDE_MAX];

	for (uint32_t k = 0; k < w->count; k++) {
		uint32_t count =
			world_counts(w, k) ? node_aside(w->nodes[k].node, at, ASIDE_MAX) : 0;
		for (uint32_t j = 0; j < count; j++)
			if (at[j].why == ASIDE_BRAKE)
				world_fail(w, "node %u: its brake still holds %llu bundles", k,
					   (unsigned long long)at[j].bundles);
	}
}

/* What left its author has come to all. */
static void check_bundles(struct world *w)
{
	struct oracle *o = w->oracle;

	for (uint32_t k = 0; k < o->bundles_count && !w->failed; k++)
		if (o->bundles[k].lie)
			continue;
		else if (oracle_holds(&w->nodes[0], &o->bundles[k]))
			check_dots(w, &o->bundles[k]);
		else if (!o->bundles[k].may_be_lost && !w->nodes[o->bundles[k].node].limited &&
			 !o->bundles[k].precedes_load && /* oracle_end() looks for its contents */

			 !set_aside(w, &o->bundles[k]))
			world_fail(w, "bundle %llu of node %u is lost",
				   (unsigned long long)o->bundles[k].b->head.seq,
				   o->bundles[k].node);
}

void oracle_audit(struct simnode *n)
{
	char why[256];

	if (!n->node || n->dying || checkpointing_is_behind(n))
		return;
	oracle_check(n);
	needed_check(n);
	struct tree *t = tree_of(n, why, sizeof(why));
	if (!t)
		world_fail(n->w, "node %u: %s", n->no, why);
	/* When idle, all it did is in its bundles.  A helper holds some that it has no key to.
	 * Until a rebuild ends, the tree does not match the accepted bundles. */
	else if (node_idle(n->node) && node_settled(n->node) &&
		 node_role(n->node, &n->config.device.pub) != ROLE_HELPER)
		check_versions(n, t);
	if (t && n->config.rules && node_idle(n->node) && node_settled(n->node))
		check_kept(n, t);
	tree_drop(t);
}

bool oracle_has_contents(struct world *w, const struct record *r, const struct hash *sum)
{
	struct hash own;

	return r->kind == REC_CONTENT && !r->content.dropped &&
	       oracle_content_sum(w, r->content.content, &own) &&
	       memcmp(&own, sum, sizeof(own)) == 0;
}

bool oracle_quarantines(const struct simnode *n, const struct seen *s)
{
	const struct bundle_tag wanted = bundle_tag_of(&s->b->hash);
	struct log *log = n->node->log;

	for (uint32_t k = 0; k < log_unapplied(log); k++) {
		const struct bundle_tag tag = log_tag(log, log_unapplied_at(log, k)->in);

		if (memcmp(&tag, &wanted, sizeof(tag)) == 0)
			return true;
	}
	return false;
}

/* Return true if closed contents are in an accepted bundle, or in a rejected one of their author
 * that can still be accepted. */
static bool published(struct world *w, const struct closed *c)
{
	struct oracle *o = w->oracle;

	for (uint32_t k = 0; k < o->bundles_count; k++) {
		struct seen *s = &o->bundles[k];
		const struct bundle *b = s->b;
		const bool counts = oracle_holds(&w->nodes[0], s) ||
				    (s->node == c->node && w->nodes[s->node].rejected &&
				     oracle_quarantines(&w->nodes[0], s));

		for (uint32_t j = 0; counts && j < b->count; j++)
			if (oracle_has_contents(w, &b->records[j], &c->sum))
				return true;
	}
	return false;
}

/* What an admin takes away from a device it need not publish; what the only one left does, neither.
 */
static bool must_publish(const struct world *w, uint32_t node)
{
	uint32_t members = 0;

	for (uint32_t k = 0; k < w->count; k++)
		members += world_counts(w, k);
	return (!w->nodes[node].limited || w->nodes[node].was_only_retired) && members > 1;
}

void oracle_end(struct world *w)
{
	struct oracle *o = w->oracle;
	char why[256];

	check_same(w);
	if (w->failed)
		return;
	struct tree *t = tree_of(&w->nodes[0], why, sizeof(why));
	if (!t) {
		world_fail(w, "node 0: %s", why);
		return;
	}
	returning_check_skipped(w);
	returning_check_viewed(w);
	check_bundles(w);
	check_held(w);
	if (node_idle(w->nodes[0].node)) { /* else it is alone, and keeps what it did to itself */
		check_versions(&w->nodes[0], t);
		check_kept(&w->nodes[0], t);
	}
	for (uint32_t k = 1; k < w->count && w->checkpointing; k++) /* each has its own history */
		if (world_counts(w, k))
			oracle_audit(&w->nodes[k]);
	for (uint32_t k = 0; k < o->closed_count && !w->failed; k++)
		if (must_publish(w, o->closed[k].node) && !published(w, &o->closed[k]) &&
		    !returning_explains(w, &o->closed[k]))
			world_fail(w,
				   "node %u: a file of %zu bytes was closed and its content "
				   "never published (%s), inode %llx.%llu",
				   o->closed[k].node, o->closed[k].len,
				   o->closed[k].sealed ? "sealed" : "not sealed",
				   (unsigned long long)o->closed[k].inode.inc,
				   (unsigned long long)o->closed[k].inode.op);
	tree_drop(t);
}
