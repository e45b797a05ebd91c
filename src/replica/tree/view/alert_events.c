// SPDX-License-Identifier: MIT
/* alert_events.c - see alert_events.h */
#include "replica/tree/view/alert_events.h"
#include "base/map.h"
#include "replica/tree/history/history.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/accidents.h"
#include "replica/tree/view/trash.h"

#define MOST_PERCENT 80 /* of the files; the rest may be ordinary work elsewhere */
#define ENTRIES_MAX 50000 /* that are read to find the directory */
#define DEPTH_MAX 64

/* ---- the list ---- */

/* Find the newest undecided mass change that was raised at or before a position. */
static bool find_mass_change(struct view *v, const struct device_id *d, uint64_t position,
			     struct alert_change *ret)
{
	struct alert_author a;

	(void)alert_rows_author(v, d, &a);
	for (uint64_t at = position; alert_rows_change(v, d, at, ret); at = ret->first - 1)
		if (alert_rows_is_undecided(&a, ret) && ret->raised_at <= position)
			return true;
	return false;
}

/* A mass change includes all that its author did for some minutes before and after it.  Take the
 * other accidents out of it.  Returns the position at which the event begins. */
static uint64_t narrow(struct view *v, int64_t cutoff_ms, struct alert *event)
{
	const struct alert_change whole = event->latest;
	struct alert_change *c = &event->latest, other;
	uint64_t begin = whole.raised_at;

	for (uint64_t at = whole.last; alert_rows_accident(v, &event->device, at, &other) &&
				       other.last >= whole.first && other.last_ms >= cutoff_ms;
	     at = other.first - 1) {
		if (other.first <= whole.raised_at && whole.raised_at <= other.last) {
			event->since_ms = other.first_ms;
			begin = other.first;
			continue;
		}
		if (other.first > whole.raised_at)
			c->last = other.first - 1;
		else
			c->first = MAX(c->first, other.last + 1);
		if (other.files < c->files)
			c->files -= other.files;
	}
	struct alert_entry first;

	if (c->first != whole.first && alert_rows_entry(v, &event->device, c->first, &first)) {
		c->first_ms = first.wall_ms;
		event->since_ms = MAX(event->since_ms, first.wall_ms);
	}
	event->files = c->files;
	return begin;
}

enum err alert_events_next(struct view *v, const struct device_id *d, int64_t cutoff_ms,
			   uint64_t *cursor, struct alert *ret)
{
	struct alert_change mass = {0}, accident = {0};

	v->bad = ERR_OK;
	if (!v->alert_rules)
		return ERR_NOENT;
	const bool has_mass = find_mass_change(v, d, *cursor, &mass);
	const bool has_accident =
		alert_rows_accident(v, d, *cursor, &accident) && accident.last_ms >= cutoff_ms;

	if (!has_mass && !has_accident)
		return v->bad ? v->bad : ERR_NOENT;
	const bool is_mass = has_mass && (!has_accident || mass.raised_at >= accident.first);
	const struct alert_change *c = is_mass ? &mass : &accident;

	*ret = (struct alert){.kind = ALERT_MASS_CHANGE,
			      .device = *d,
			      .latest = *c,
			      .changes = 1,
			      .files = c->files,
			      .since_ms = c->first_ms};
	if (!is_mass)
		ret->kind = accident.raised ? ALERT_LARGE_SHARE : ALERT_MANY_DELETED;
	const uint64_t begin = is_mass ? narrow(v, cutoff_ms, ret) : accident.first;

	assert(begin > 0 && begin <= *cursor);
	*cursor = begin - 1;
	return v->bad;
}

/* ---- the directory ---- */

struct tally {
	struct view *v;
	const struct alert *event;
	struct map *below; /* directory -> struct share */
	uint64_t files;
	uint64_t deleted; /* of those files */
	uint64_t removed; /* unlike those, with fresh files, and without files that were made again
			   */
};

/* Find where a directory is, or was before its removal or trashing.  Returns false for the root. */
static bool find_place(const struct tally *t, struct inode_id dir, struct spot *ret)
{
	const struct device_id *author = &t->event->device;
	const struct place *at = NULL;
	struct alert_latest latest;
	struct alert_entry e;
	auto_inode gone = {0};
	auto_dir d = {0};

	if (inode_equal(dir, INODE_ROOT))
		return false;
	if (alert_rows_latest(t->v, author, dir, &latest) &&
	    latest.position >= t->event->latest.first &&
	    alert_rows_entry(t->v, author, latest.position, &e) &&
	    !trash_locate(t->v, e.place.parent, NULL)) {
		*ret = e.place;
		return true;
	}
	if (cells_dir(t->v, dir, &d) && !trash_locate(t->v, dir, NULL))
		at = dirs_effective(&d);
	else if ((cells_inode(t->v, dir, &gone) || history_inode(t->v, dir, &gone)) &&
		 gone.has_birth)
		at = &gone.birth;
	if (!at)
		return false;
	*ret = (struct spot){.parent = at->parent, .name_len = (uint16_t)at->name.len};
	memcpy(ret->name, at->name.at, at->name.len);
	return true;
}

struct share {
	uint64_t files; /* of the event, below the directory */
	uint64_t depth;
};

/* Add files to a directory and its ancestors. */
static void add_files(struct tally *t, struct inode_id dir, uint64_t files)
{
	struct inode_id path[DEPTH_MAX];
	uint32_t depth = 0;
	struct spot at;

	t->files += files;
	for (; depth < DEPTH_MAX && find_place(t, dir, &at); dir = at.parent)
		path[depth++] = dir;
	for (uint32_t k = 0; k < depth && inode_equal(dir, INODE_ROOT); k++) {
		const struct bytes key = {(const uint8_t *)&path[k], sizeof(path[k])};
		struct share share = {.depth = depth - k};
		struct bytes value;

		if (map_get(t->below, key, &value))
			memcpy(&share, value.at, sizeof(share));
		share.files += files;
		rows_fail(t->v, map_put(t->below, key,
					(struct bytes){(const uint8_t *)&share, sizeof(share)}));
	}
}

static uint64_t files_of(const struct alert *event, const struct alert_entry *e)
{
	if (e->weight || event->kind != ALERT_MASS_CHANGE)
		return e->weight;
	return e->kind != ALERT_MOVED && !alert_rows_is_harmless(e);
}

static void add_entries(struct tally *t)
{
	const struct alert_change *c = &t->event->latest;
	struct inode_id dir = INODE_ROOT;
	uint64_t at = c->first, files = 0;
	struct alert_entry e;

	for (uint32_t k = 0; k < ENTRIES_MAX && alert_rows_entry(t->v, &t->event->device, at, &e) &&
			     e.position <= c->last;
	     k++) {
		const struct inode_id in = e.type == TYPE_DIR ? e.inode : e.place.parent;

		if (files && !inode_equal(in, dir)) {
			add_files(t, dir, files);
			files = 0;
		}
		dir = in;
		files += files_of(t->event, &e);
		t->deleted += e.deletes ? e.weight : 0;
		if (e.kind == ALERT_MOVED || accidents_has_left_gap(t->v, &e))
			t->removed += files_of(t->event, &e);
		at = e.position + 1;
	}
	add_files(t, dir, files);
}

/* Choose the deepest directory with most of the files, or its topmost ancestor that is gone. */
static struct inode_id choose(const struct tally *t)
{
	struct bytes key = bytes_text(""), value;
	struct inode_id dir = INODE_ROOT;
	uint64_t depth = 0;
	struct share share;
	struct spot at;

	while (map_next(t->below, key, true, &key, &value)) {
		memcpy(&share, value.at, sizeof(share));
		if (share.depth <= depth || share.files * 100 < t->files * MOST_PERCENT)
			continue;
		memcpy(&dir, key.at, sizeof(dir));
		depth = share.depth;
	}
	for (; depth > 1 && find_place(t, dir, &at) && !dirs_live(t->v, at.parent); depth--)
		dir = at.parent;
	return dir;
}

/* Write the path of a directory, or that of its nearest ancestor that fits. */
static void write_path(const struct tally *t, struct inode_id dir, char ret[ALERT_EVENTS_PATH_MAX])
{
	size_t len = 0; /* with the NUL */
	struct spot at;

	for (uint32_t k = 0; k < DEPTH_MAX && find_place(t, dir, &at); k++, dir = at.parent) {
		if (len + at.name_len >= ALERT_EVENTS_PATH_MAX)
			len = 0;
		memmove(ret + at.name_len + 1, ret, len);
		memcpy(ret, at.name, at.name_len);
		ret[at.name_len] = len ? '/' : '\0';
		len += at.name_len + 1U;
	}
}

void alert_events_describe(struct view *v, const struct alert *event, struct alert_description *ret)
{
	struct tally t = {.v = v, .event = event, .below = map_new()};

	*ret = (struct alert_description){0};
	v->bad = ERR_OK;
	if (!t.below)
		return;
	add_entries(&t);
	write_path(&t, choose(&t), ret->directory);
	ret->removed = t.removed;
	ret->only_deletes =
		event->kind != ALERT_MASS_CHANGE && t.deleted == t.files && t.files >= event->files;
	if (v->bad)
		*ret = (struct alert_description){0};
	map_free(t.below);
}
