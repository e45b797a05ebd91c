// SPDX-License-Identifier: MIT
/*
 * reg_apply.c - the registers and who wins; knows nothing of what is shown where
 *
 * A register keeps the heads that no record applied has replaced.  A record that comes a second
 * time is known by the heads: whatever replaced it had seen it.  Only a version that was dropped
 * or promoted away may leave nobody behind who has seen it, so such are remembered in `gone` until
 * a head has seen them.
 *
 * The first version of a promoted copy is quoted by each of its promotions, and a liar may misquote
 * its origin.  The registers of the copy therefore ignore that origin: the version is as old as the
 * inode, so it precedes all records about the inode.  Only the promotion that creates the inode
 * adds it to the heads, so it is never remembered in `gone`.
 *
 * I1  heads of an inode stand by stamp falling
 * I2  a row ROW_COPY exists for each head of an inode that has several, for no other
 */
#include "base/hash.h"
#include "codec/manifest.h"
#include "replica/tree/history/history.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/names.h"
#include "replica/tree/rows.h"
#include "replica/tree/times.h"
#include <stdlib.h>

/* Return true if a head of a file has seen a content record of that file. */
static bool head_saw(struct view *v, const struct inode_row *i, const struct head *h,
		     const struct origin *record)
{
	return !reg_is_quoted(i, h) && reg_saw(v, &h->o, record);
}

static struct origin origin_of(struct view *v, const struct record *r)
{
	struct origin o = {.dot = r->dot, .t = r->t, .time_ms = times_of_record(v, r), .in = r->in};

	rows_vector_key(v, r->vec, o.vec);
	return o;
}

/* ---- versions ---- */

/* The first shown of the heads before the k-th that is equal to it, or -1. */
static int32_t hides(struct view *v, const struct inode_row *i, const int32_t *behind, uint32_t k)
{
	rows_spend(v, k * (WORK_ROW + i->heads[k].content.len / 8));
	for (uint32_t n = 0; n < k && !v->bad; n++)
		if (behind[n] < 0 && manifest_equal(i->heads[n].content, i->heads[k].content) &&
		    !reg_is_quoted(i, &i->heads[n]) &&
		    reg_concurrent_with_head(v, &i->heads[n].o, i, &i->heads[k]))
			return (int32_t)n;
	return -1;
}

int32_t *reg_behind(struct view *v, const struct inode_row *i)
{
	int32_t *behind = malloc(MAX(i->heads_count, 1u) * sizeof(*behind));

	if (!behind) {
		rows_fail(v, fail(ERR_NOMEM));
		return NULL;
	}
	for (uint32_t k = 0; k < i->heads_count; k++)
		behind[k] = hides(v, i, behind, k);
	return behind;
}

static struct rkey copy_key(struct inode_id copy)
{
	struct rkey k = rows_key_view(ROW_COPY);

	rows_key_inode(&k, copy);
	return k;
}

bool reg_copy(struct view *v, struct inode_id copy, struct inode_id *file, struct dot *dot)
{
	struct rkey k = copy_key(copy);
	auto_wr w = {0};

	if (!inode_derived(copy) || !rows_get(v, &k, &w))
		return false;
	struct rd r = rd_of(wr_view(&w));
	*file = ids_rd_key_inode(&r);
	struct inode_id d = ids_rd_key_inode(&r);
	*dot = (struct dot){d.inc, d.op};
	return true;
}

void reg_put_copy(struct view *v, struct inode_id i, struct dot d)
{
	struct rkey k = copy_key(hash_copy_id(i, d));
	auto_wr w = {0};

	ids_key_inode(&w, i);
	ids_key_inode(&w, (struct inode_id){d.inc, d.op});
	rows_wr(v, &w);
	rows_put(v, &k, wr_view(&w));
}

static void del_copy(struct view *v, struct inode_id i, struct dot d)
{
	struct rkey k = copy_key(hash_copy_id(i, d));

	rows_del(v, &k);
}

static void add_gone(struct view *v, struct inode_row *i, const struct origin *o)
{
	struct origin *g = realloc(i->gone, ((size_t)i->gone_count + 1) * sizeof(*g));

	if (!g) {
		rows_fail(v, fail(ERR_NOMEM));
		return;
	}
	i->gone = g;
	g[i->gone_count++] = *o;
}

/*
 * Take the version with that dot out of the heads; it is remembered as gone.  Only what the record
 * has seen can be taken away by it: where a version comes later than a record that names it unseen,
 * it stays a head, so it must where it came before.
 */
static bool take_head(struct view *v, struct inode_row *i, struct dot d, const struct record *r)
{
	const struct origin by = origin_of(v, r);
	uint32_t k = 0;

	while (k < i->heads_count && dot_compare(i->heads[k].o.dot, d) != 0)
		k++;
	if (k == i->heads_count)
		return false;
	if (reg_is_quoted(i, &i->heads[k]))
		i->quoted = (struct dot){0, 0};
	else if (reg_saw(v, &by, &i->heads[k].o))
		add_gone(v, i, &i->heads[k].o);
	else
		return false;
	history_took(v, i->id, &i->heads[k], r);
	memmove(&i->heads[k], &i->heads[k + 1], (i->heads_count - k - 1) * sizeof(i->heads[0]));
	i->heads_count--;
	return true;
}

static bool seen_by_heads(struct view *v, const struct inode_row *i, const struct origin *o)
{
	for (uint32_t n = 0; n < i->heads_count; n++)
		if (head_saw(v, i, &i->heads[n], o))
			return true;
	return false;
}

/* Forget of the gone what a head has seen: whatever comes again is known by that head. */
static void prune_gone(struct view *v, struct inode_row *i)
{
	uint32_t left = 0;

	for (uint32_t k = 0; k < i->gone_count; k++)
		if (!seen_by_heads(v, i, &i->gone[k]))
			i->gone[left++] = i->gone[k];
	i->gone_count = left;
}

/* A liar's promotion can give its version the stamp of another one. */
static bool is_later(const struct origin *a, const struct origin *b)
{
	const int order = stamp_compare(reg_stamp(a), reg_stamp(b));

	return order ? order > 0 : a->dot.op > b->dot.op;
}

static void add_head(struct inode_row *i, const struct head *h)
{
	uint32_t k = 0; /* cells_inode() left room for one */

	while (k < i->heads_count && is_later(&i->heads[k].o, &h->o))
		k++;
	memmove(&i->heads[k + 1], &i->heads[k], (i->heads_count - k) * sizeof(i->heads[0]));
	i->heads[k] = *h;
	i->heads_count++;
}

/* Keep ROW_COPY after the heads of an inode changed: before are the dots it had. */
static void sync_copies(struct view *v, const struct inode_row *i, const struct dot *before,
			uint32_t count)
{
	for (uint32_t k = 0; k < count && count > 1; k++)
		del_copy(v, i->id, before[k]);
	for (uint32_t k = 0; k < i->heads_count && i->heads_count > 1; k++)
		reg_put_copy(v, i->id, i->heads[k].o.dot);
}

void reg_drop_copies(struct view *v, const struct inode_row *i)
{
	for (uint32_t k = 0; k < i->heads_count && i->heads_count > 1; k++)
		del_copy(v, i->id, i->heads[k].o.dot);
}

static struct dot *dots_of(struct view *v, const struct inode_row *i)
{
	struct dot *d = malloc(MAX(i->heads_count, 1u) * sizeof(*d));

	if (!d)
		rows_fail(v, fail(ERR_NOMEM));
	for (uint32_t k = 0; d && k < i->heads_count; k++)
		d[k] = i->heads[k].o.dot;
	return d;
}

/* Tell of what changed in an inode's versions: its primary, and the attributes of its copies. */
static void tell_versions(struct view *v, const struct inode_row *i, const struct dot *before,
			  uint32_t count)
{
	const struct dot was = count ? before[0] : (struct dot){0, 0};
	const struct dot is = i->heads_count ? i->heads[0].o.dot : (struct dot){0, 0};

	if (dot_compare(was, is) != 0)
		rows_news(v, CHANGE_DATA, i->id);
}

/* Record r has changed the heads of an inode, whose dots were before (NULL: no memory). */
static void put_heads(struct view *v, struct inode_row *i, const struct record *r,
		      const struct dot *before, uint32_t count)
{
	prune_gone(v, i);
	times_touch(i, r->t, r->wall_ms);
	cells_put_inode(v, i);
	if (!before)
		return;
	sync_copies(v, i, before, count);
	tell_versions(v, i, before, count);
}

/* ---- records ---- */

static bool is_dir(struct view *v, struct inode_id id)
{
	struct dir_glance g;

	return cells_glance(v, id, &g);
}

static bool place_sound(struct view *v, const struct place *p)
{
	return name_ok(p->name) && is_dir(v, p->parent);
}

/* What a record refers to cannot be unknown here, for records come in causal order. */
static enum err unknown(struct view *v)
{
	if (v->bad)
		return v->bad;
	v->doubtful = true; /* unless it was forgotten, and the author had not heard of that */
	return fail(ERR_MALFORMED);
}

struct rkey reg_xattr_key(struct inode_id i, struct bytes name)
{
	struct rkey k = rows_key(TABLE_XATTR);

	rows_key_inode(&k, i);
	assert(name.len <= XATTR_NAME_MAX_BYTES);
	rows_key_part(&k, name);
	return k;
}

/* Return true if the stored value of an attribute wins.  value_order compares it with the new one.
 * A liar's promotion can quote another value under the same stamp: the lesser value wins then.  The
 * zero stamp is that of an unset attribute. */
static bool stays(struct stamp stored, struct stamp at, int value_order)
{
	const int order = stamp_compare(stored, at);

	return order ? order > 0 : value_order <= 0 || (!at.t && !at.inc);
}

static uint64_t owner_number(uint32_t uid, uint32_t gid)
{
	return (uint64_t)uid << 32 | gid;
}

static bool set_xattr(struct view *v, struct inode_id i, const struct attr_value *a,
		      struct stamp at)
{
	struct rkey k = reg_xattr_key(i, a->xattr.key);
	auto_wr w = {0};

	if (rows_get(v, &k, &w)) {
		struct rd r = rd_of(wr_view(&w));
		uint64_t t = rd_u64(&r);
		struct stamp old = {t, rd_u64(&r)};
		const int by_presence = rd_u8(&r) - (a->xattr.value.at != NULL);
		const int by_bytes = bytes_compare(rd_bytes(&r, rd_left(&r)), a->xattr.value);
		if (stays(old, at, by_presence ? by_presence : by_bytes))
			return false;
	}
	wr_reset(&w);
	wr_u64(&w, at.t);
	wr_u64(&w, at.inc);
	wr_u8(&w, a->xattr.value.at != NULL);
	wr_bytes(&w, a->xattr.value);
	rows_wr(v, &w);
	rows_put(v, &k, wr_view(&w));
	return true;
}

/* A plain last-writer register each; false: what is there is newer. */
static bool set_attr(struct view *v, struct inode_row *i, const struct attr_value *a,
		     struct stamp at)
{
	switch (a->field) {
	case ATTR_MODE:
		if (stays(i->mode_at, at, u64_compare(i->mode, a->mode & 07777)))
			return false;
		i->mode_at = at;
		i->mode = a->mode & 07777;
		return true;
	case ATTR_OWNER:
		if (stays(i->owner_at, at,
			  u64_compare(owner_number(i->uid, i->gid),
				      owner_number(a->owner.uid, a->owner.gid))))
			return false;
		i->owner_at = at;
		i->uid = a->owner.uid;
		i->gid = a->owner.gid;
		return true;
	case ATTR_TIMES:
		if (stays(i->times_at, at, i->mtime_ns > a->mtime_ns))
			return false;
		i->times_at = at;
		i->mtime_ns = a->mtime_ns;
		return true;
	case ATTR_XATTR:
		return set_xattr(v, i->id, a, at);
	}
	return false;
}

static bool attr_sound(const struct attr_value *a)
{
	return a->field != ATTR_XATTR ||
	       (a->xattr.key.len > 0 && a->xattr.key.len <= XATTR_NAME_MAX_BYTES &&
		a->xattr.value.len <= XATTR_VALUE_MAX_BYTES);
}

static void tell_attr(struct view *v, const struct inode_row *i, enum change_kind kind)
{
	rows_news(v, kind, i->id);
	for (uint32_t k = 1; k < i->heads_count; k++) /* derived copies have its attributes */
		rows_news(v, kind, hash_copy_id(i->id, i->heads[k].o.dot));
}

enum err reg_apply_attr(struct view *v, const struct record *r, bool *done)
{
	auto_inode i = {0};

	if (!attr_sound(&r->attr))
		return fail(ERR_MALFORMED);
	/* A file that is not known is forgotten here, and open at its author's. */
	*done = !cells_inode(v, r->inode, &i) || !set_attr(v, &i, &r->attr, record_stamp(r));
	if (*done)
		return v->bad;
	times_touch(&i, r->t, r->wall_ms);
	cells_put_inode(v, &i);
	tell_attr(v, &i, CHANGE_ATTR);
	return v->bad;
}

/* Conflict copies that a record drops are told to history while it is known where they stood. */
static void tell_dropped(struct view *v, const struct inode_row *i, const struct record *r)
{
	int32_t *behind = r->content.dropped ? reg_behind(v, i) : NULL;
	struct place_row anchor;
	bool placed = behind && reg_anchor(v, i, &anchor);

	for (uint32_t n = 0; placed && n < r->content.bases_count; n++)
		for (uint32_t k = 1; k < i->heads_count; k++) {
			const struct origin *o = &i->heads[k].o;
			char device[NAMES_DEVICE_MAX + 1] = {0};
			uint8_t name[NAME_BYTES_MAX + 1];
			struct history_name h = {.parent = anchor.parent,
						 .inode = hash_copy_id(i->id, o->dot),
						 .n = anchor.n,
						 .type = TYPE_FILE,
						 .from_t = o->t,
						 .from_ms = o->time_ms};

			if (behind[k] >= 0 || dot_compare(o->dot, r->content.bases[n]) != 0)
				continue;
			v->hooks.device(v->hooks.arg, o->dot.inc, device);
			h.name_len = (uint16_t)names_conflict(
				(struct bytes){anchor.name, anchor.name_len}, o->t, device, name);
			memcpy(h.name, name, h.name_len);
			history_name_ended(v, &h, r);
		}
	free(behind);
}

enum err reg_apply_content(struct view *v, const struct record *r, bool *done)
{
	auto_inode i = {0};
	struct origin o = origin_of(v, r);

	if (!cells_inode(v, r->inode, &i) || i.type != TYPE_FILE ||
	    (!r->content.dropped && r->content.content.len == 0))
		return unknown(v);
	v->doubtful |= i.tidied;
	for (uint32_t k = 0; k < i.heads_count; k++)
		*done |= dot_compare(i.heads[k].o.dot, r->dot) == 0 ||
			 head_saw(v, &i, &i.heads[k], &o);
	for (uint32_t k = 0; k < i.gone_count; k++)
		*done |= dot_compare(i.gone[k].dot, r->dot) == 0 || reg_saw(v, &i.gone[k], &o);
	if (*done)
		return v->bad;
	struct dot *before = dots_of(v, &i);
	uint32_t count = i.heads_count;
	tell_dropped(v, &i, r);
	for (uint32_t k = 0; k < r->content.bases_count; k++) {
		if (r->content.dropped)
			history_copy(v, i.id, r->content.bases[k], r);
		(void)take_head(v, &i, r->content.bases[k], r);
	}
	if (!r->content.dropped) {
		struct head h = {o, r->content.mtime_ns, r->content.content};
		add_head(&i, &h);
	}
	put_heads(v, &i, r, before, count);
	free(before);
	return v->bad;
}

/* The version leaves the heads of the inode whose copy was promoted. */
static void leave_first(struct view *v, const struct record *r, const struct origin *o,
			bool is_known)
{
	auto_inode i = {0};

	if (!cells_inode(v, r->ino.origin_inode, &i))
		return;
	v->doubtful |= i.tidied;
	struct dot *before = dots_of(v, &i);
	uint32_t count = i.heads_count;
	if (take_head(v, &i, o->dot, r))
		put_heads(v, &i, r, before, count);
	else /* an earlier promotion may have made the copy a file that has been collected since */
		v->doubtful |= !is_known;
	free(before);
}

static bool says_the_same(const struct head *h, uint64_t t, int64_t mtime_ns, struct bytes content)
{
	return h->o.t == t && h->mtime_ns == mtime_ns && manifest_equal(h->content, content);
}

/* The version as its author had it; if we have it too, as we have it, which is the same.  One that
 * a liar made up is as that says: not all who hear of it have the true one still. */
static struct origin promoted_origin(struct view *v, const struct record *r)
{
	const struct version *ver = &r->ino.origin;
	struct origin o = {.dot = ver->dot, .t = ver->t, .in = ver->in};
	auto_inode i = {0};

	if (cells_inode(v, r->ino.origin_inode, &i))
		for (uint32_t k = 0; k < i.heads_count; k++)
			if (dot_compare(i.heads[k].o.dot, ver->dot) == 0 &&
			    says_the_same(&i.heads[k], ver->t, ver->mtime_ns, ver->content))
				return i.heads[k].o;
	o.time_ms = times_of_version(v, r, ver->t);
	if (o.in.seq == 0)
		o.in = r->in; /* written down before its author had cut it */
	rows_vector_key(v, ver->vec, o.vec);
	return o;
}

static bool inode_sound(struct view *v, const struct record *r)
{
	const struct rec_inode *n = &r->ino;

	if (n->type < TYPE_FILE || n->type > TYPE_BLOCK || inode_equal(r->inode, INODE_ROOT))
		return false;
	if (n->type == TYPE_DIR && (!n->has_birth || !place_sound(v, &n->birth)))
		return false;
	if (!n->has_origin)
		return r->inode.inc == r->dot.inc && r->inode.op == r->dot.op &&
		       !inode_derived(r->inode) && r->inode.inc != 0;
	auto_inode first = {0};
	if (n->type != TYPE_FILE || n->origin.content.len == 0 ||
	    !inode_equal(r->inode, hash_copy_id(n->origin_inode, n->origin.dot)))
		return false;
	for (uint32_t k = 0; k < n->attrs_count; k++)
		if (!attr_sound(&n->attrs[k].v))
			return false;
	return cells_inode(v, n->origin_inode, &first) && first.type == TYPE_FILE;
}

/*
 * Several members may promote a copy, and what is honest is the same version each time.  A liar
 * gives it other bytes: then all keep the lesser of the two, whichever came first.  The inode's
 * birth is the earliest one that was quoted, also after the version has been replaced.
 */
static void promoted_again(struct view *v, struct inode_row *i, const struct head *again)
{
	uint32_t k = 0;

	i->born.t = MIN(i->born.t, again->o.t);
	while (k < i->heads_count && !reg_is_quoted(i, &i->heads[k]))
		k++;
	struct head *had = k < i->heads_count ? &i->heads[k] : NULL;
	if (!had)
		return;
	int order = bytes_compare(had->content, again->content);
	if (!order)
		order = u64_compare(had->o.t, again->o.t);
	if (order < 0 || (order == 0 && had->mtime_ns <= again->mtime_ns))
		return;
	memmove(had, had + 1, (--i->heads_count - k) * sizeof(*had));
	add_head(i, again); /* I1: a liar may date it otherwise */
	rows_news(v, CHANGE_DATA, i->id);
}

enum err reg_apply_inode(struct view *v, const struct record *r, bool *done)
{
	auto_inode i = {0};
	const struct rec_inode *n = &r->ino;

	if (!inode_sound(v, r))
		return unknown(v);
	bool known = cells_inode(v, r->inode, &i);
	*done = known && !n->has_origin;
	if (*done || v->bad)
		return v->bad;
	struct origin o = {0};
	if (n->has_origin) {
		o = promoted_origin(v, r);
		leave_first(v, r, &o, known);
	}
	struct head first = {o, n->origin.mtime_ns, n->origin.content};
	if (!known) {
		i.id = r->inode;
		i.type = n->type;
		i.rdev = n->rdev;
		i.target = n->type == TYPE_SYMLINK ? n->target : (struct bytes){NULL, 0};
		i.born = n->has_origin ? reg_stamp(&o) : n->born;
		i.has_birth = n->type == TYPE_DIR;
		i.birth = n->birth;
		i.made_ms = i.wall_ms = r->wall_ms;
		i.changed_t = r->t;
		i.heads = n->has_origin ? malloc(sizeof(*i.heads)) : NULL;
		if (n->has_origin && !i.heads)
			rows_fail(v, fail(ERR_NOMEM));
		if (i.heads) {
			i.heads[0] = first;
			i.heads_count = 1;
			i.quoted = o.dot;
		}
		if (n->has_origin)
			history_copy(v, n->origin_inode, n->origin.dot, r);
		rows_count(v, ROW_COUNT, 1);
		if (i.has_birth)
			cells_name(v, &i.birth, 1);
	} else {
		promoted_again(v, &i, &first);
		history_copy_again(v, n->origin_inode, n->origin.dot, r);
	}
	for (uint32_t k = 0; n->has_origin && k < n->attrs_count; k++)
		(void)set_attr(v, &i, &n->attrs[k].v, n->attrs[k].stamp);
	cells_put_inode(v, &i);
	tell_attr(v, &i, CHANGE_ATTR); /* of its copies, too, if it is promoted once more */
	return v->bad;
}

enum err reg_apply_link(struct view *v, const struct record *r, bool *done)
{
	auto_inode i = {0};
	auto_link l = {0};
	const struct rec_link *n = &r->link;
	struct link_head h = {.wall_ms = r->wall_ms,
			      .has_place = n->has_place,
			      .has_prev = n->has_prev,
			      .pinned = n->pinned,
			      .place = n->place,
			      .prev = n->prev};

	if (inode_equal(r->inode, INODE_ROOT) || !cells_inode(v, r->inode, &i) ||
	    (n->has_place && !place_sound(v, &n->place)) ||
	    (n->has_prev && !place_sound(v, &n->prev)))
		return unknown(v);
	v->doubtful |= i.tidied;
	h.o = origin_of(v, r);
	(void)cells_link(v, r->inode, n->name, &l);
	for (uint32_t k = 0; k < l.count; k++)
		*done |= dot_compare(l.heads[k].o.dot, r->dot) == 0 ||
			 reg_saw(v, &l.heads[k].o, &h.o);
	if (*done || v->bad)
		return v->bad;
	uint32_t left = 0;
	for (uint32_t k = 0; k < l.count; k++) {
		if (reg_saw(v, &h.o, &l.heads[k].o))
			reg_name(v, &l.heads[k], -1);
		else
			l.heads[left++] = l.heads[k];
	}
	if (!l.heads)
		l.heads = malloc(sizeof(*l.heads));
	if (!l.heads) {
		rows_fail(v, fail(ERR_NOMEM));
		return v->bad;
	}
	l.heads[left] = h;
	l.count = left + 1;
	reg_name(v, &h, 1);
	v->plain = left == 0 && h.has_place;
	cells_put_link(v, &l);
	if (i.type != TYPE_DIR)
		tell_attr(v, &i, CHANGE_LINKS);
	return v->bad;
}
