// SPDX-License-Identifier: MIT
/*
 * conflicts.c - the conflicts of a tree, one after another: see conflicts.h
 *
 * They are found by the marks of contested places, by the unions, in which names meet that no
 * directory marks, and by the lists of survivors, skipped and double moves: the cost is that of
 * what is contested.  A step looks at one row of those, or at one derived entry of a directory in
 * which there is such a row.
 *
 * I1  what is kept between two steps are keys and ids, never rows
 * I2  an entry is told once, with the first of the reasons that there may be
 */
#include "replica/tree/query/conflicts.h"
#include "base/map.h"
#include "replica/tree/merge/place.h"
#include "replica/tree/names.h"
#include "replica/tree/query/doubled.h"
#include "replica/tree/query/emptied.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/query/joined.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/trash.h"
#include <stdlib.h>

/* Whose rows are gone through, one kind after the other; kind: why a directory is listed there. */
static const struct {
	enum view_row row;
	enum conflict_kind kind;
} stages[] = {{ROW_CONTESTED, CONFLICT_NONE},
	      {ROW_UNION, CONFLICT_NONE},
	      {ROW_SKIPPED, CONFLICT_MOVE_SKIPPED},
	      {ROW_SURVIVOR, CONFLICT_SURVIVORS},
	      {ROW_TWICE, CONFLICT_RENAMED_TWICE}};

enum met { MET_ENTRY = 1, MET_DIR, MET_UNITED };
struct conflicts {
	struct map *met; /* I2; and what was looked into */
	size_t stage;
	struct walk rows; /* of the stage */
	bool inside; /* the derived entries of dir are told, those behind after */
	struct inode_id dir;
	uint16_t after_len;
	uint8_t after[NAME_BYTES_MAX];
	/* Directories that are shown as one with others, and the children of the next of them. */
	struct ids united;
	uint32_t next;
	struct walk children;
	uint32_t next_joined; /* of the united ones, which are examined after the last stage */
};

static void begin_stage(struct conflicts *c, size_t stage)
{
	c->stage = stage;
	if (stage < ARRAY_LEN(stages))
		c->rows = (struct walk){.prefix = rows_key_view(stages[stage].row)};
}

struct conflicts *conflicts_new(void)
{
	struct conflicts *c = calloc(1, sizeof(*c));

	if (!c)
		return NULL;
	c->met = map_new();
	if (!c->met) {
		free(c);
		return NULL;
	}
	begin_stage(c, 0);
	return c;
}

void conflicts_free(struct conflicts *c)
{
	if (!c)
		return;
	map_free(c->met);
	rows_ids_fini(&c->united);
	free(c);
}

/* Whether that is met for the first time. */
static bool meet(struct view *v, struct conflicts *c, enum met how, struct inode_id id,
		 struct name_id n)
{
	struct rkey k = {.len = 0};
	struct bytes value;

	k.b[k.len++] = (uint8_t)how;
	rows_key_inode(&k, id);
	rows_key_name(&k, n);
	if (map_get(c->met, rows_key_bytes(&k), &value))
		return false;
	rows_fail(v, map_put(c->met, rows_key_bytes(&k), (struct bytes){NULL, 0}));
	return !v->bad;
}

static bool tell(struct view *v, struct conflicts *c, enum conflict_kind kind,
		 const struct shown *s, struct conflict *ret)
{
	const struct name_id n = s->kind == SHOWN_LINK ? s->n : (struct name_id){0, 0, 0};

	if (!kind || !meet(v, c, MET_ENTRY, s->id, n))
		return false;
	*ret = (struct conflict){kind, *s};
	return true;
}

/* Whether a copy of file s, or one that wanted its name, stands beside it: that is told. */
static bool has_beside(struct view *v, const struct shown *s)
{
	const struct bytes name = {s->name, s->name_len};
	const struct showing *x;
	const struct overlay *o;
	uint64_t at = 0;

	if (!overlay_of(v, s->at, &o))
		return false;
	while ((x = overlay_hanging(o, name, &at)))
		if (x->s.kind == SHOWN_COPY
			    ? inode_equal(x->s.file, s->id)
			    : bytes_equal((struct bytes){x->s.nominal, x->s.nominal_len}, name))
			return true;
	return false;
}

static bool is_pinned(const struct link_row *l)
{
	for (uint32_t k = 0; k < l->count; k++)
		if (l->heads[k].pinned)
			return true;
	return false;
}

/* Classify an entry whose name is pinned. */
static enum conflict_kind kind_of_pin(struct view *v, const struct showing *e)
{
	uint8_t original[NAME_BYTES_MAX];
	struct shown rival;
	size_t len;

	if (names_original(stands_shown_name(e), original, &len))
		return CONFLICT_COPY;
	if (doubled_original(stands_shown_name(e), original, &len))
		return doubled_is_conflict(v, &e->s, &rival) ? CONFLICT_COPY : CONFLICT_NONE;
	return CONFLICT_KEPT; /* untrash.c and outdated.c pin ordinary names */
}

static enum conflict_kind kind_of(struct view *v, const struct showing *e)
{
	const struct shown *s = &e->s;
	auto_link l = {0};
	struct origin moved;
	struct shown other;

	if (s->kind == SHOWN_COPY)
		return CONFLICT_CONTENT;
	if (s->kind != SHOWN_LINK)
		return CONFLICT_NONE;
	if (s->suffixed)
		return CONFLICT_NAME;
	if (!cells_link(v, s->id, s->n, &l))
		return CONFLICT_NONE;
	if (s->kept && is_pinned(&l))
		return CONFLICT_COPY;
	if (s->kept) /* if it hides another, somebody put the same bytes there */
		return e->hidden_count || has_beside(v, s) ? CONFLICT_NONE : CONFLICT_KEPT;
	if (reg_asked_twice(&l))
		return CONFLICT_RENAMED_TWICE;
	const int32_t k = reg_placed(&l);
	if (k >= 0 && l.heads[k].pinned)
		return kind_of_pin(v, e);
	return place_renamed(v, s, &other, &moved) ? CONFLICT_RENAMED : CONFLICT_NONE;
}

bool conflicts_is_copy(struct view *v, const struct shown *entry)
{
	auto_showing s = {0};

	v->bad = ERR_OK;
	if (place_lookup(v, entry->at, (struct bytes){entry->name, entry->name_len}, &s))
		return false;
	const enum conflict_kind kind = kind_of(v, &s);

	return kind == CONFLICT_CONTENT || kind == CONFLICT_NAME || kind == CONFLICT_COPY;
}

/* ---- steps; true: *ret is a conflict ---- */

/* The derived entries of the shown directory that id is part of come next. */
static void go_inside(struct view *v, struct conflicts *c, struct inode_id id)
{
	auto_parts parts = {0};

	if (!dirs_parts(v, id, &parts) ||
	    !meet(v, c, MET_DIR, parts.at[0], (struct name_id){0, 0, 0}))
		return;
	c->inside = true;
	c->dir = parts.at[0];
	c->after_len = 0;
}

static bool step_inside(struct view *v, struct conflicts *c, struct conflict *ret)
{
	const struct overlay *o;
	const struct showing *s = NULL;

	if (overlay_of(v, c->dir, &o))
		s = overlay_next(o, (struct bytes){c->after, c->after_len});
	c->inside = s != NULL;
	if (!s)
		return false;
	c->after_len = s->s.name_len;
	memcpy(c->after, s->s.name, s->s.name_len);
	return tell(v, c, kind_of(v, s), &s->s, ret);
}

static void add_united(struct view *v, struct conflicts *c, struct inode_id id)
{
	auto_parts parts = {0};

	if (dirs_parts(v, id, &parts) && parts.count > 1 &&
	    meet(v, c, MET_UNITED, id, (struct name_id){0, 0, 0}))
		rows_ids_push(v, &c->united, id);
}

/* What is united in a union is so by its place alone. */
static void step_united(struct view *v, struct conflicts *c)
{
	struct inode_id id = c->united.at[c->next];
	struct stamp born;

	if (!c->children.begun) {
		go_inside(v, c, id);
		c->children.prefix = rows_key(TABLE_CHILD);
		rows_key_inode(&c->children.prefix, id);
	}
	if (dirs_children_next(v, &c->children, &id, &born)) {
		add_united(v, c, id);
		return;
	}
	c->children = (struct walk){.begun = false};
	c->next++;
}

/* git removes its empty directories and creates them again as needed, so that is no conflict. */
static bool is_git_housekeeping(struct view *v, const struct shown *dir)
{
	struct gitdir_place place;

	return gitdir_locate(v, dir->at, &place) &&
	       (place.area == GITDIR_OBJECTS || place.area == GITDIR_REFS ||
		place.area == GITDIR_LOGS);
}

/* Classify a directory whose move met another move or a removal. */
static enum conflict_kind kind_of_move(struct view *v, const struct shown *dir)
{
	auto_parts parts = {0};
	auto_link l = {0};
	struct emptied emptied;

	/* Both users have deleted a directory that is in the trash. */
	if (emptied_find(v, dir->id, &emptied) && !trash_locate(v, dir->id, NULL) &&
	    !is_git_housekeeping(v, dir))
		return emptied.was_in_trash ? CONFLICT_SURVIVORS : CONFLICT_EMPTIED;
	(void)dirs_parts(v, dir->id, &parts);
	for (uint32_t k = 0; k < parts.count; k++)
		for (struct walk w = cells_links(parts.at[k]); cells_links_next(v, &w, &l);)
			if (reg_asked_twice(&l))
				return CONFLICT_RENAMED_TWICE;
	return CONFLICT_NONE;
}

static bool step_joined(struct view *v, struct conflicts *c, struct conflict *ret)
{
	const struct inode_id id = c->united.at[c->next_joined++];
	auto_showing s = {0};
	struct joined joined;

	if (place_find(v, id, &s) || !inode_equal(s.s.id, id)) /* Another part stands for it. */
		return false;
	return joined_find(v, id, &joined) && tell(v, c, CONFLICT_JOINED, &s.s, ret);
}

static bool step_row(struct view *v, struct conflicts *c, struct conflict *ret)
{
	const enum conflict_kind kind = stages[c->stage].kind;
	auto_showing s = {0};
	struct inode_id dir, id;
	struct stamp born;
	struct bytes name;
	struct rd r = {.at = c->rows.at.b + 2, .end = c->rows.at.b + c->rows.at.len};

	if (kind) {
		id = ids_rd_key_inode(&r);
		return place_find(v, id, &s) == ERR_OK &&
		       !(kind == CONFLICT_SURVIVORS && is_git_housekeeping(v, &s.s)) &&
		       tell(v, c, kind == CONFLICT_RENAMED_TWICE ? kind_of_move(v, &s.s) : kind,
			    &s.s, ret);
	}
	if (!rows_key_place(&c->rows.at, 2, &dir, &name, &r))
		return false;
	if (stages[c->stage].row == ROW_CONTESTED) {
		go_inside(v, c, dir);
		return place_lookup(v, dir, name, &s) == ERR_OK && !s.s.suffixed &&
		       tell(v, c, kind_of(v, &s), &s.s, ret);
	}
	struct walk w = dirs_children(dir, name);

	while (dirs_children_next(v, &w, &id, &born))
		add_united(v, c, id);
	return false;
}

enum err conflicts_next(struct view *v, struct conflicts *c, struct conflict *ret)
{
	bool found = false;

	v->bad = ERR_OK;
	overlay_trim(v);
	if (c->inside)
		found = step_inside(v, c, ret);
	else if (c->next < c->united.count)
		step_united(v, c);
	else if (c->stage == ARRAY_LEN(stages) && c->next_joined < c->united.count)
		found = step_joined(v, c, ret);
	else if (c->stage == ARRAY_LEN(stages))
		return ERR_NOENT;
	else if (rows_each(v, &c->rows, NULL))
		found = step_row(v, c, ret);
	else
		begin_stage(c, c->stage + 1);
	if (v->bad)
		return v->bad;
	return found ? ERR_OK : ERR_AGAIN;
}
