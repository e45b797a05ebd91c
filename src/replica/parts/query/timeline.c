// SPDX-License-Identifier: MIT
/*
 * timeline.c - the changes below a directory, and which of them had seen each other
 *
 * The changes are the versions and link records that the tree and the history have with a vector.
 * Pins, repairs and Mercurial's caches are nobody's work, and are left out.
 *
 * A vector says what a device had received.  A program that stayed open knew less, which shows when
 * it continues a version that another device had replaced or removed.  It is then taken to have
 * seen nothing since its device's last change before that.
 */
#include "replica/parts/query/timeline.h"
#include "base/map.h"
#include "replica/content/outdated.h"
#include "replica/parts/core/core.h"
#include "replica/special/repo.h"
#include "replica/special/toolfile.h"
#include "replica/tree/names.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/rows.h"
#include "replica/tree/undo/unchanged.h"
#include "replica/tree/view/facts.h"
#include "replica/tree/yield.h"

struct reader {
	struct timeline *l;
	struct view *v;
	struct map *dirs; /* inode -> one byte, is_in_unit */
	struct ids queue; /* of those directories */
	struct place at; /* of the current entry */
	bool is_in_unit;
	uint64_t base_t, missed_t; /* the version that l->unaware continues, and the end of that */
	uint64_t revived_t; /* when the top directory got its place back after a removal, or 0 */
	struct timeline removals; /* of entries before that; they have no vectors */
};

bool timeline_same_device(const struct timeline *l, const struct origin *a, const struct origin *b)
{
	const struct device_id x = node_author_device(l->n, a->dot.inc);
	const struct device_id y = node_author_device(l->n, b->dot.inc);

	return device_equal(&x, &y);
}

bool timeline_saw(const struct timeline *l, const struct origin *a, const struct origin *b)
{
	const bool is_in_gap = a->t <= l->unaware.t && b->t > l->unaware_t;
	const bool is_unaware = is_in_gap && timeline_same_device(l, a, &l->unaware);

	if (is_unaware && !timeline_same_device(l, a, b))
		return false;
	return reg_saw(l->n->view, a, b);
}

const struct timeline_change *timeline_last_fork(const struct timeline *l)
{
	for (uint32_t k = 0; k + 1 < l->count; k++) {
		if (!timeline_same_device(l, &l->at[k].o, &l->at[k + 1].o) &&
		    !timeline_saw(l, &l->at[k].o, &l->at[k + 1].o))
			return &l->at[k];
		yield_point(l->n->view, 1);
	}
	return NULL;
}

bool timeline_is_repair(const struct link_head *h)
{
	uint8_t buf[NAME_BYTES_MAX];
	struct bytes original = {buf, 0};

	if (!h->has_prev || !names_original(h->prev.name, buf, &original.len))
		return false;
	if (!h->has_place) /* It removes a conflict copy. */
		return true;
	return bytes_equal(original, h->place.name);
}

static void add(struct reader *r, struct timeline *l, struct origin o, struct origin next)
{
	struct timeline_change *at = rows_grow(r->v, l->at, l->count, &l->room, sizeof(*at));

	if (!at)
		return;
	l->at = at;
	at[l->count++] = (struct timeline_change){o, next, r->is_in_unit};
}

/* Note that version o continues base, although the record missed had ended that. */
static void note_unaware(struct reader *r, const struct origin *o, const struct origin *base,
			 const struct origin *missed)
{
	if (o->t < r->l->unaware.t || timeline_same_device(r->l, o, missed))
		return;
	r->l->unaware = *o;
	r->base_t = base->t;
	r->missed_t = missed->t;
}

static struct origin end_of(const struct history_version *h)
{
	return (struct origin){.dot = h->ender, .t = h->until_t, .in = h->ender_in};
}

static void check_base(struct reader *r, const struct origin *o, const struct history_version *base)
{
	const struct origin end = end_of(base);

	if (base->end == HISTORY_REPLACED && reg_saw(r->v, o, &end))
		note_unaware(r, o, &base->h.o, &end);
}

/* Check the first version of a file that may be the conflict copy of an outdated database. */
static void check_copy(struct reader *r, struct inode_id file, const struct origin *first)
{
	uint8_t buf[NAME_BYTES_MAX];
	struct bytes name = {buf, 0}, value;
	auto_showing original = {0};
	auto_past base = {0};

	if (!names_original(r->at.name, buf, &name.len) ||
	    place_lookup(r->v, r->at.parent, name, &original) ||
	    facts_xattr(r->v, file, bytes_text(OUTDATED_BASE_KEY), &value))
		return;
	struct rd bytes = rd_of(value);
	const struct inode_id dot = ids_rd_key_inode(&bytes);

	if (ancestor_version(r->v, original.s.id, (struct dot){dot.inc, dot.op}, &base))
		check_base(r, first, &base);
}

/* Check the versions from index first on for a device that went on writing to a removed file.  Its
 * first such version claims not to have seen the removal, and the next one has. */
static void check_removal(struct reader *r, uint32_t first, const struct origin *removal)
{
	const struct timeline_change *at = r->l->at;

	for (uint32_t k = first + 1; k + 1 < r->l->count && at[k].o.t > removal->t; k++) {
		const struct origin *version = &at[k].o, *base = &at[k + 1].o;

		if (base->t >= removal->t) /* This is not the first version after the removal. */
			continue;
		if (base->dot.inc != version->dot.inc) /* The writer has changed. */
			continue;
		if (!reg_saw(r->v, version, removal) && reg_saw(r->v, &at[first].o, removal))
			note_unaware(r, version, base, removal);
	}
}

static void read_version(struct reader *r, struct inode_id file, const struct head *h,
			 struct origin next)
{
	const struct origin o = unchanged_origin(r->v, file, h);
	struct origin before[HISTORY_FOLLOWS_MAX];
	auto_past other = {0};

	if (next.t && ancestor_version_at(r->v, file, next.dot, next.t, &other) &&
	    manifest_equal(other.h.content, h->content))
		next = (struct origin){0};
	add(r, r->l, o, next);
	if (history_follows(r->v, file, &o, before) &&
	    ancestor_version_at(r->v, file, before[0].dot, before[0].t, &other))
		check_base(r, &o, &other);
}

static void enqueue(struct reader *r, struct inode_id dir)
{
	const uint8_t is_in_unit = r->is_in_unit || repo_is_opaque(r->at.name);
	auto_parts parts = {0};
	const bool is_shown = dirs_parts(r->v, dir, &parts);
	uint8_t key[INODE_ID_LEN];

	for (uint32_t k = 0; k < (is_shown ? parts.count : 1); k++) {
		const struct inode_id id = is_shown ? parts.at[k] : dir;

		if (map_get(r->dirs, ids_key(key, id), &(struct bytes){0}))
			continue;
		rows_fail(r->v, map_put(r->dirs, ids_key(key, id), (struct bytes){&is_in_unit, 1}));
		rows_ids_push(r->v, &r->queue, id);
	}
}

/* Read the versions of a file.  next is the record that moved it, or gave its name to another. */
static void read_versions(struct reader *r, struct inode_id file, struct origin next)
{
	struct walk w = history_versions(file, UINT64_MAX);
	const uint32_t first = r->l->count;
	auto_past old = {0};
	auto_inode i = {0};

	for (uint32_t k = 0, count = cells_inode(r->v, file, &i) ? i.heads_count : 0; k < count;
	     k++)
		read_version(r, file, &i.heads[k], k ? (struct origin){0} : next);
	while (history_versions_next(r->v, &w, &old)) {
		if (r->l->count > first)
			next = old.end == HISTORY_REPLACED ? end_of(&old) : (struct origin){0};
		if (!history_is_lost(r->v, old.h.o.dot))
			read_version(r, file, &old.h, next);
		yield_point(r->v, 1);
	}
	if (r->l->count > first)
		check_copy(r, file, &r->l->at[r->l->count - 1].o);
}

static void read_links(struct reader *r, struct inode_id inode)
{
	auto_link l = {0};

	for (struct walk w = cells_links(inode); cells_links_next(r->v, &w, &l);)
		for (const struct link_head *h = l.heads; h < l.heads + l.count; h++)
			if (!h->pinned && !timeline_is_repair(h))
				add(r, r->l, h->o, (struct origin){0});
}

/* Read the links of the top directory if it has survived a removal.  The removals of its entries
 * lose their vectors when they are collected, so this may be the only change of that side. */
static void read_top(struct reader *r, struct inode_id dir)
{
	auto_link l = {0};
	bool is_removed = false;

	for (struct walk w = cells_links(dir); cells_links_next(r->v, &w, &l);)
		for (const struct link_head *h = l.heads; h < l.heads + l.count; h++) {
			is_removed |= !h->has_place;
			if (h->has_place && h->has_prev && reg_same_place(&h->place, &h->prev))
				r->revived_t = h->o.t;
		}
	if (is_removed)
		read_links(r, dir);
}

static bool is_ignored(const struct reader *r)
{
	const struct bytes name = r->at.name;

	return bytes_equal(name, bytes_text(r->l->ignored)) ||
	       (r->is_in_unit && toolfile_is(name, TOOLFILE_HG_CACHE | TOOLFILE_HG_DIRSTATE));
}

static void read_ended(struct reader *r)
{
	struct walk w = history_names(r->at.parent, r->at.name);
	auto_showing now = {0};
	const bool is_taken = !place_lookup(r->v, r->at.parent, r->at.name, &now);

	for (struct history_name h; history_names_next(r->v, &w, &h);) {
		struct origin end = {.dot = history_writer_of(r->v, &w.at, bytes_text("")),
				     .t = h.until.t};
		const bool is_used = (h.moved || is_taken) && !names_is_dated(r->at.name);
		const uint32_t first = r->l->count;

		yield_point(r->v, 1);
		(void)log_dots_find(r->l->n->log, end.dot, &end.in);
		read_versions(r, h.inode, is_used ? end : (struct origin){0});
		if (h.moved)
			continue;
		if (end.t < r->revived_t)
			add(r, &r->removals, end, (struct origin){0});
		check_removal(r, first, &end);
		read_links(r, h.inode);
		if (h.type == TYPE_DIR)
			enqueue(r, h.inode);
	}
}

static void read_directory(struct reader *r, struct inode_id dir)
{
	uint8_t name[NAME_BYTES_MAX], next[NAME_BYTES_MAX], key[INODE_ID_LEN];
	auto_showing e = {0};
	struct bytes value;

	yield_point(r->v, 1);
	r->is_in_unit = map_get(r->dirs, ids_key(key, dir), &value) && value.at[0];
	r->l->has_git |= gitdir_is_repo(r->v, dir);
	for (r->at = (struct place){dir, {name, 0}}; !place_next(r->v, dir, r->at.name, &e);) {
		r->at.name.len = e.s.name_len;
		memcpy(name, e.s.name, e.s.name_len);
		yield_point(r->v, 1);
		if (is_ignored(r) || e.s.kind == SHOWN_COPY)
			continue;
		read_links(r, e.s.id);
		if (e.s.type == TYPE_DIR)
			enqueue(r, e.s.id);
		else
			read_versions(r, e.s.id, (struct origin){0});
	}
	for (r->at.name.len = 0;
	     history_name_after(r->v, dir, r->at.name, next, &r->at.name.len);) {
		memcpy(name, next, r->at.name.len);
		if (!is_ignored(r))
			read_ended(r);
	}
	r->at.name = bytes_text("");
}

static int latest_first(const void *a, const void *b, void *view)
{
	yield_point(view, 1);
	return stamp_compare(reg_stamp(&((const struct timeline_change *)b)->o),
			     reg_stamp(&((const struct timeline_change *)a)->o));
}

static void sort(struct view *v, struct timeline *l)
{
	if (l->count)
		qsort_r(l->at, l->count, sizeof(*l->at), latest_first, v);
}

/*
 * A rename in a directory that has survived its removal replaces the record of that removal.  The
 * removal of one entry then stands for that side: the one that the latest work of another device
 * has missed.  The timeline has no fork, so what a change has seen, the later ones have seen too.
 */
static void add_missed_removal(struct reader *r)
{
	struct timeline *l = r->l;
	uint32_t best = l->count;

	sort(r->v, &r->removals);
	for (uint32_t k = 0; k < r->removals.count; k++) {
		const struct origin *removal = &r->removals.at[k].o;
		uint32_t first = 0, last = best;

		while (first < last) { /* find the latest change that has not seen it */
			const uint32_t middle = first + (last - first) / 2;

			if (reg_saw(r->v, &l->at[middle].o, removal))
				first = middle + 1;
			else
				last = middle;
		}
		if (first < best && !timeline_same_device(l, &l->at[first].o, removal)) {
			best = first;
			l->removal = *removal;
		}
	}
	if (l->removal.t)
		add(r, l, l->removal, (struct origin){0});
	sort(r->v, l);
}

void timeline_read(struct timeline *l, struct inode_id dir)
{
	struct reader r = {.l = l, .v = l->n->view, .dirs = map_new()};
	auto_showing top = {0};

	rows_fail(r.v, r.dirs ? place_find(r.v, dir, &top) : fail(ERR_NOMEM));
	r.at.name = stands_shown_name(&top);
	if (!r.v->bad)
		enqueue(&r, dir);
	for (uint32_t k = 0; k < r.queue.count; k++)
		read_top(&r, r.queue.at[k]);
	for (uint32_t k = 0; k < r.queue.count && !r.v->bad; k++)
		read_directory(&r, r.queue.at[k]);
	map_free(r.dirs);
	rows_ids_fini(&r.queue);
	sort(r.v, l);
	l->unaware_t = r.missed_t - 1;
	for (uint32_t k = l->count; k-- > 0 && l->at[k].o.t < r.missed_t;)
		if (l->at[k].o.t >= r.base_t && timeline_same_device(l, &l->at[k].o, &l->unaware))
			l->unaware_t = l->at[k].o.t;
	if (r.removals.count && !timeline_last_fork(l))
		add_missed_removal(&r);
	free(r.removals.at);
}
