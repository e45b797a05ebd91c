// SPDX-License-Identifier: MIT
/*
 * ancestor.c - the version that both sides of a conflict had when they parted
 *
 * It is found by what one side had seen at that point, not by what it has seen since: those who go
 * on writing after they met have seen each other's work, which is no base.  Where versions stood
 * beside each other, history tells which of them was written over.  Of a file's own copies the
 * versions tell that; of a kept file its removal; of two files under one name id those that
 * others were put in the place of; of a copy that is a file by now the version it began with.
 *
 * The history of a promoted copy has its first version as the promotions that had arrived by then
 * quoted it.  A liar can make that differ between members, so the original takes its place.
 */
#include "replica/tree/query/ancestor.h"
#include "codec/manifest.h"
#include "replica/tree/history/history_rows.h"
#include "replica/tree/names.h"
#include "replica/tree/view/facts.h"

/* The version of inode with that dot, head or past. */
bool ancestor_version(struct view *v, struct inode_id inode, struct dot dot,
		      struct history_version *ret)
{
	struct walk w = history_versions(inode, UINT64_MAX);
	auto_inode i = {0};
	uint32_t head;

	for (uint32_t k = 0; facts_inode(v, inode, &i, &head) && k < i.heads_count; k++)
		if (dot_compare(i.heads[k].o.dot, dot) == 0) {
			history_head(v, &i, k, ret);
			return true;
		}
	while (history_versions_next(v, &w, ret))
		if (dot_compare(ret->h.o.dot, dot) == 0)
			return true;
	return false;
}

bool ancestor_version_at(struct view *v, struct inode_id inode, struct dot dot, uint64_t t,
			 struct history_version *ret)
{
	struct walk w = history_versions(inode, t);

	return (history_versions_next(v, &w, ret) && dot_compare(ret->h.o.dot, dot) == 0) ||
	       ancestor_version(v, inode, dot, ret);
}

/* Return true if a dot is that of the first version of a promoted copy.  *file is its source. */
static bool is_quoted(struct view *v, struct inode_id id, struct dot dot, struct inode_id *file)
{
	struct dot first;

	return inode_derived(id) && history_origin(v, id, file, &first) && !dot_compare(first, dot);
}

static void replace_version(struct history_version *to, struct history_version *from)
{
	history_version_fini(to);
	*to = *from;
	*from = (struct history_version){0};
}

/* Find the original of a quoted version.  Return false if the version is not quoted, or if the
 * original is no longer known. */
static bool find_original(struct view *v, struct inode_id id, struct dot dot,
			  struct history_version *ret)
{
	auto_past one = {0};
	uint32_t depth = 0;

	while (depth < ANCESTOR_VERSIONS_MAX && is_quoted(v, id, dot, &id) &&
	       ancestor_version(v, id, dot, &one)) {
		replace_version(ret, &one);
		depth++;
	}
	return depth > 0;
}

static struct origin original_origin(struct view *v, struct inode_id id, struct origin o)
{
	auto_past original = {0};

	return find_original(v, id, o.dot, &original) ? original.h.o : o;
}

/* Read the next past version that other members can have too. */
static bool next_version(struct view *v, struct walk *w, struct history_version *ret)
{
	while (history_versions_next(v, w, ret))
		if (!history_is_lost(v, ret->h.o.dot))
			return true;
	return false;
}

/* How a version of a file, or a record about it, goes back: where it is on each of its lines. */
struct lines {
	uint32_t count;
	struct line {
		struct origin o;
		bool all; /* from there to all that its author had seen */
	} at[ANCESTOR_LINES_MAX];
};

static void add_line(struct lines *l, const struct origin *o, bool all)
{
	uint32_t k = 0;

	while (k < l->count && dot_compare(l->at[k].o.dot, o->dot) != 0)
		k++;
	if (k == l->count && k < ANCESTOR_LINES_MAX)
		l->at[l->count++] = (struct line){*o, all};
}

/* What its author had seen and did not write over, as through a file that was open before that
 * came, is on no line. */
static void add_before(struct view *v, struct inode_id id, struct lines *l, const struct origin *o)
{
	struct origin before[HISTORY_FOLLOWS_MAX];
	const uint32_t found = history_follows(v, id, o, before);

	for (uint32_t k = 0; k < found; k++) {
		before[k] = original_origin(v, id, before[k]);
		add_line(l, &before[k], false);
	}
	if (!found)
		add_line(l, o, true);
}

/* Whether x is on one of the lines.  It is asked with falling clocks, so each is gone once. */
static bool goes_back(struct view *v, struct inode_id id, struct lines *l, const struct origin *x)
{
	bool met = false;

	for (uint32_t k = 0; k < l->count;) {
		const struct line at = l->at[k];

		if (at.all || at.o.t <= x->t) {
			met |= at.all ? reg_saw(v, &at.o, x) : !dot_compare(at.o.dot, x->dot);
			k++;
			continue;
		}
		l->at[k] = l->at[--l->count];
		add_before(v, id, l, &at.o);
	}
	return met;
}

bool ancestor_descends(struct view *v, struct inode_id id, const struct origin *a,
		       const struct origin *x)
{
	struct lines lines = {0};

	add_before(v, id, &lines, a);
	return goes_back(v, id, &lines, x);
}

/* Return true if both sides go back to a version.  A misquoted one then becomes its original. */
static bool is_common(struct view *v, struct inode_id id, struct lines *one, struct lines *other,
		      struct history_version *version)
{
	auto_past original = {0};
	const bool has_original = find_original(v, id, version->h.o.dot, &original);
	const struct origin *o = has_original ? &original.h.o : &version->h.o;

	if (!goes_back(v, id, one, o) || !goes_back(v, id, other, o) ||
	    history_was_accepted_copy(v, version))
		return false;
	if (has_original && !manifest_equal(original.h.content, version->h.content))
		replace_version(version, &original);
	return true;
}

/* The latest version of a file that both a and b (NULL: a alone) go back to.  What was a copy for
 * anybody is nobody's base: whoever had it beside the file did not build on it. */
static bool last_seen(struct view *v, struct inode_id id, const struct origin *a,
		      const struct origin *b, struct history_version *ret)
{
	struct walk w = history_versions(id, UINT64_MAX);
	struct lines one = {0}, other = {0};
	auto_inode i = {0};
	struct dot first = {0, 0};
	struct inode_id file;
	bool more = true;

	if (cells_inode(v, id, &i) && i.heads_count > 0)
		history_head(v, &i, 0, ret);
	else
		more = next_version(v, &w, ret);
	for (uint32_t n = 0; more && n < ANCESTOR_VERSIONS_MAX; n++) {
		if (n < 2) { /* behind a head, what is past may be later */
			one.count = other.count = 0;
			add_before(v, id, &one, a);
			add_before(v, id, &other, b ? b : a);
		}
		if ((n > 0 || !i.heads_count) && is_quoted(v, id, ret->h.o.dot, &file))
			first = ret->h.o.dot; /* it is the oldest, whatever its timestamp says */
		else if (is_common(v, id, &one, &other, ret))
			return true;
		more = next_version(v, &w, ret);
	}
	if (first.inc && ancestor_version(v, id, first, ret) && is_common(v, id, &one, &other, ret))
		return true;
	history_version_fini(ret);
	return false;
}

/* What one had seen when it wrote last may be too much: of the versions of a file that were written
 * without a, the first tells where the two parted.  *b becomes that one if it is earlier. */
static void first_apart(struct view *v, struct inode_id id, const struct origin *a,
			struct origin *b)
{
	struct walk w = history_versions(id, UINT64_MAX);
	auto_inode i = {0};
	auto_past one = {0};

	for (uint32_t k = 0; cells_inode(v, id, &i) && k < i.heads_count; k++)
		if (reg_concurrent(v, a, &i.heads[k].o) &&
		    stamp_compare(reg_stamp(&i.heads[k].o), reg_stamp(b)) < 0)
			*b = i.heads[k].o;
	for (uint32_t n = 0; n < ANCESTOR_VERSIONS_MAX && next_version(v, &w, &one); n++) {
		const struct origin o = original_origin(v, id, one.h.o);

		if (reg_concurrent(v, a, &o) && stamp_compare(reg_stamp(&o), reg_stamp(b)) < 0)
			*b = o;
	}
}

bool ancestor_common(struct view *v, struct inode_id id, const struct origin *a,
		     struct history_version *ret)
{
	struct origin b = {.t = UINT64_MAX};

	first_apart(v, id, a, &b);
	return last_seen(v, id, a, b.t == UINT64_MAX ? NULL : &b, ret);
}

bool ancestor_removal(struct view *v, const struct shown *s, const struct origin *edit,
		      struct origin *ret)
{
	struct walk w = cells_links(s->id);
	auto_inode i = {0};
	auto_link l = {0};
	bool any = false;

	if (!cells_inode(v, s->id, &i))
		return false;
	while (cells_links_next(v, &w, &l)) {
		for (uint32_t k = 0; k < l.count; k++) {
			const struct origin *o = &l.heads[k].o;

			if (l.heads[k].has_place ||
			    (any && stamp_compare(reg_stamp(o), reg_stamp(ret)) < 0) ||
			    !reg_concurrent(v, o, edit) || reg_overtaken(v, &i, o))
				continue;
			*ret = *o;
			any = true;
		}
	}
	return any;
}

bool ancestor_pinned_removal(struct view *v, const struct shown *s, struct origin *ret)
{
	struct walk w = history_formers(s->n);
	auto_wr value = {0};
	auto_link l = {0};
	const int32_t k = cells_link(v, s->id, s->n, &l) ? reg_placed(&l) : -1;

	rows_key_inode(&w.prefix, s->id);
	if (k < 0 || !l.heads[k].pinned || names_is_dated((struct bytes){s->name, s->name_len}) ||
	    !rows_each(v, &w, &value))
		return false;
	struct rd row = rd_of(wr_view(&value));

	*ret = (struct origin){.t = l.heads[k].o.t}; /* the history lacks the removal's own */
	ret->dot = history_rows_get_head(&row, &ret->time_ms);
	return true;
}

/* When a file came to its name: the record that put it there; if it was only pinned since, its
 * first version tells as much. */
static bool came(struct view *v, const struct shown *s, struct origin *ret)
{
	struct walk w = history_versions(s->id, UINT64_MAX);
	auto_inode i = {0};
	auto_link l = {0};
	auto_past h = {0};
	int32_t k = cells_link(v, s->id, s->n, &l) ? reg_placed(&l) : -1;

	if (k < 0)
		return false;
	*ret = l.heads[k].o;
	if (!l.heads[k].pinned || !cells_inode(v, s->id, &i) || !i.heads_count)
		return true;
	*ret = i.heads[i.heads_count - 1].o;
	for (uint32_t n = 0; n < ANCESTOR_VERSIONS_MAX && next_version(v, &w, &h); n++) {
		const struct origin o = original_origin(v, s->id, h.h.o);

		if (n == 0 || stamp_compare(reg_stamp(&o), reg_stamp(ret)) <= 0)
			*ret = o;
	}
	return true;
}

/* Two files under one name id, which one of them at least took over: of all files that somebody
 * removed from under it the last version that both sides had.  The two may be among them. */
static void base_of_name(struct view *v, const struct shown *x, const struct shown *y,
			 struct history_version *ret)
{
	const struct walk formers = history_formers(x->n);
	struct origin at[2];
	struct inode_id i;

	if (!came(v, x, &at[0]) || !came(v, y, &at[1]))
		return;
	const bool later = stamp_compare(reg_stamp(&at[0]), reg_stamp(&at[1])) > 0;
	const struct origin *a = &at[later];
	struct origin b = at[!later];
	struct walk w = formers;
	while (history_formers_next(v, &w, &i)) /* b's side may have been replaced there since */
		if (!inode_equal(i, x->id) && !inode_equal(i, y->id))
			first_apart(v, i, a, &b);
	for (w = formers; history_formers_next(v, &w, &i);) {
		const bool is_x = inode_equal(i, x->id), is_y = inode_equal(i, y->id);
		auto_past one = {0};

		if (!(is_x || is_y ? ancestor_common(v, i, &at[is_x], &one)
				   : last_seen(v, i, a, &b, &one)) ||
		    (ret->h.content.len &&
		     stamp_compare(reg_stamp(&one.h.o), reg_stamp(&ret->h.o)) <= 0))
			continue;
		replace_version(ret, &one);
	}
}

/* Find the base of a conflict copy.  If no version of its file is concurrent with it, one side was
 * written through an old descriptor, and that may be the side which has the name. */
static void base_of_copy(struct view *v, struct inode_id file, const struct origin *copy,
			 const struct ancestor_side *holder, struct history_version *ret)
{
	const bool is_same_file = holder->s && inode_equal(holder->s->id, file);
	struct origin apart = {.t = UINT64_MAX};

	first_apart(v, file, copy, &apart);
	if (apart.t == UINT64_MAX)
		apart = is_same_file ? *holder->o : *copy;
	(void)last_seen(v, file, copy, &apart, ret);
}

void ancestor_find(struct view *v, const struct ancestor_side *a, const struct ancestor_side *b,
		   struct history_version *ret)
{
	const struct ancestor_side *kept = a->s->kept ? a : b->s && b->s->kept ? b : NULL;
	auto_past first = {0};
	struct inode_id file;
	struct origin gone;
	struct dot dot;

	if (a->s->kind == SHOWN_COPY) {
		base_of_copy(v, a->s->file, a->o, b, ret);
	} else if (kept) {
		if (ancestor_removal(v, kept->s, kept->o, &gone))
			(void)last_seen(v, kept->s->id, &gone, kept->o, ret);
	} else if (b->s && name_id_compare(a->s->n, b->s->n) == 0) {
		base_of_name(v, a->s, b->s, ret);
	} else if (history_origin(v, a->s->id, &file, &dot) &&
		   ancestor_version(v, a->s->id, dot, &first)) {
		const struct origin o = original_origin(v, a->s->id, first.h.o);

		base_of_copy(v, file, &o, b, ret);
	}
}
