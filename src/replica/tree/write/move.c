// SPDX-License-Identifier: MIT
/*
 * move.c - rename, exchange and removal of entries
 *
 * All pins go out before the records of the operation itself: a record that vacates a name,
 * emitted first, would change what the others are shown as.
 */
#include "replica/tree/write/move.h"
#include "base/text.h"
#include "codec/hlc.h"
#include "replica/tree/rows.h"
#include "replica/tree/times.h"
#include "replica/tree/view/facts.h"
#include <stdlib.h>

/* An editor that moved the old file out of the way removes it by then; in units of stamps. */
#define SAVING_MAX hlc_from_ms(60000)

bool move_dir_empty(struct op *op, struct inode_id dir)
{
	auto_showing s = {0};

	return pin_ok(op) && place_next(op->v, dir, (struct bytes){NULL, 0}, &s) == ERR_NOENT;
}

bool move_within(struct op *op, const struct showing *s, struct inode_id dir)
{
	auto_showing at = {0};

	while (pin_ok(op) && place_find(op->v, dir, &at) == ERR_OK) {
		if (inode_equal(at.s.id, s->s.id))
			return true;
		if (at.s.kind == SHOWN_ROOT)
			return false;
		dir = at.s.at;
	}
	return false;
}

static void remove_from(struct op *op, const struct showing *s, const struct but *but,
			const struct place *prev)
{
	if (s->s.kind == SHOWN_COPY) {
		pin_promote(op, s, NULL, false, NULL, but);
		return;
	}
	pin_keep(op, s, but);
	pin_copies(op, s->s.id, &s->s.n, but);
	pin_remove_hidden(op, s->hidden, s->hidden_count, but);
	pin_delete(op, s->s.n, s->s.id, prev);
}

void move_remove(struct op *op, const struct showing *s, const struct but *but)
{
	const struct place at = pin_place(s);

	remove_from(op, s, but, &at);
}

/* Every constituent of a shown directory goes to a place, or (NULL) away. */
static void put_parts(struct op *op, const struct parts *parts, const struct place *at)
{
	for (uint32_t k = 0; k < parts->count; k++) {
		auto_dir d = {0};
		if (!pin_ok(op) || !cells_dir(op->v, parts->at[k], &d))
			return;
		pin_put_dir(op, parts->at[k], at, dirs_effective(&d));
	}
}

void move_remove_dir(struct op *op, const struct showing *s)
{
	auto_parts parts = {0};

	if (pin_ok(op) && dirs_parts(op->v, s->s.id, &parts))
		put_parts(op, &parts, NULL);
}

static bool has_place(struct op *op, struct inode_id i, struct name_id n)
{
	auto_link l = {0};

	return pin_ok(op) && cells_link(op->v, i, n, &l) && reg_placed(&l) >= 0;
}

/* The head that this device placed a name with; false: another one did, or nobody. */
static bool own_head(struct op *op, const struct showing *s, uint64_t inc, struct link_row *l,
		     const struct link_head **ret)
{
	if (s->s.kind != SHOWN_LINK || s->s.kept || !pin_ok(op) ||
	    !cells_link(op->v, s->s.id, s->s.n, l))
		return false;
	const int32_t k = reg_placed(l);
	*ret = k >= 0 ? &l->heads[k] : NULL;
	return k >= 0 && l->heads[k].o.dot.inc == inc;
}

/* Return true if this device wrote link head h a moment before its next record, which gets t. */
static bool is_recent(const struct view *v, const struct link_head *h, uint64_t t)
{
	const int64_t now_ms = v->hooks.wall ? v->hooks.wall(v->hooks.arg) : hlc_ms(t);
	const uint64_t now = times_as_stamp(t, now_ms), then = times_as_stamp(h->o.t, h->wall_ms);

	return MAX(now, then) - MIN(now, then) <= SAVING_MAX;
}

enum name_look { LOOKS_ORDINARY, LOOKS_HIDDEN, LOOKS_AUXILIARY };

static enum name_look look_of(struct bytes name)
{
	size_t stem = name.len - 1;

	while (stem > 0 && name.at[stem] != '.')
		stem--;
	if (name.at[name.len - 1] == '~')
		return LOOKS_AUXILIARY;
	if (text_is_one_of(text_after(name, stem), ".tmp .temp .part .new .bak .old .orig"))
		return LOOKS_AUXILIARY;
	return name.at[0] == '.' ? LOOKS_HIDDEN : LOOKS_ORDINARY;
}

/*
 * Return true if the link head has moved s aside as a backup, and false if it has moved a temporary
 * file into place.  Both ways of saving repeat the same three steps:
 *
 *	vim		rename doc doc~		create doc	remove doc~
 *	Syncthing	rename .tmp doc		create .tmp	remove doc
 *
 * Only the names and the pauses differ.  t is the timestamp of the removal.
 */
static bool is_backup(struct op *op, const struct showing *s, const struct link_head *moved,
		      const struct link_head *successor, uint64_t t)
{
	const enum name_look before = look_of(moved->prev.name), now = look_of(moved->place.name);
	struct stamp born;

	if (facts_born(op->v, s->s.id, &born) || born.inc != moved->o.dot.inc)
		return true; /* A program renames only its own temporary files. */
	if (before != now)
		return now > before;
	if (successor->has_prev) /* A temporary file is created under its name. */
		return true;
	/* The pause between two saves is longer than a save. */
	return hlc_ms(moved->o.t) - hlc_ms(born.t) >= hlc_ms(t) - hlc_ms(moved->o.t);
}

bool move_heir(struct op *op, const struct showing *s, struct showing *ret)
{
	auto_link old = {0}, new = {0};
	const struct link_head *h, *successor;
	struct dot dot;
	uint64_t t;

	op->e->next(op->e->arg, &dot, &t);
	if (!own_head(op, s, dot.inc, &old, &h) || !h->has_prev || !is_recent(op->v, h, t) ||
	    place_lookup(op->v, h->prev.parent, h->prev.name, ret) != ERR_OK)
		return false;
	return inode_equal(ret->s.at, h->prev.parent) && ret->s.type == s->s.type &&
	       !ret->s.suffixed && own_head(op, ret, dot.inc, &new, &successor) &&
	       !has_place(op, ret->s.id, s->s.n) && /* as s itself has */
	       is_backup(op, s, h, successor, t);
}

/* Nothing is left that hangs on s standing where it does, under its name id. */
static void free_place(struct op *op, const struct showing *s, const struct showing *other)
{
	struct but but = pin_but(other, NULL);

	pin_leave(op, s, other);
	pin_keep(op, s, &but);
	if (s->s.kind == SHOWN_LINK) {
		pin_copies(op, s->s.id, NULL, &but);
		pin_remove_hidden(op, s->hidden, s->hidden_count, &but);
	}
}

void move_inherit(struct op *op, const struct showing *s, const struct showing *heir)
{
	const struct place at = pin_place(heir);
	const struct but self = pin_but(heir, NULL);

	free_place(op, heir, s); /* under a younger name id it might lose to what it won against */
	pin_leave(op, s, heir);
	remove_from(op, s, &self, &at);
	pin_put(op, s->s.n, heir->s.id, &at, NULL, false);
	pin_remove(op, heir->s.n, heir->s.id, &at);
}

/* Of a file that moves within its directory the register says where it was: see move_heir(). */
static void put_file(struct op *op, const struct showing *s, const struct place *at)
{
	const struct place from = pin_place(s);

	pin_put(op, s->s.n, s->s.id, at, inode_equal(from.parent, at->parent) ? &from : NULL,
		false);
}

void move_file(struct op *op, const struct showing *s, const struct showing *t,
	       const struct place *at)
{
	const struct but self = pin_but(s, NULL);
	struct place from = pin_place(s);

	free_place(op, s, t);
	bool heir = t && t->s.kind == SHOWN_LINK; /* s takes over t's name id */
	if (heir && name_id_compare(t->s.n, s->s.n) != 0 && has_place(op, s->s.id, t->s.n))
		heir = false; /* one inode has one place per name id */
	if (t) {
		pin_leave(op, t, s);
		move_remove(op, t, &self);
	}
	if (s->s.kind == SHOWN_COPY) {
		static const struct but none;
		pin_promote(op, s, at, false, heir ? &t->s.n : NULL, &none);
		return;
	}
	if (!heir || name_id_compare(t->s.n, s->s.n) == 0) {
		put_file(op, s, at);
		return;
	}
	pin_remove(op, s->s.n, s->s.id, &from);
	pin_put(op, t->s.n, s->s.id, at, NULL, false);
}

void move_dir(struct op *op, const struct showing *s, const struct showing *t,
	      const struct place *at)
{
	auto_parts parts = {0};

	if (!pin_ok(op) || !dirs_parts(op->v, s->s.id, &parts))
		return;
	pin_skipped(op);
	pin_leave(op, s, NULL);
	if (t)
		move_remove_dir(op, t);
	put_parts(op, &parts, at);
}

static void put_at(struct op *op, const struct showing *s, const struct parts *parts,
		   const struct place *at)
{
	static const struct but none;

	if (s->s.kind == SHOWN_DIR)
		put_parts(op, parts, at);
	else if (s->s.kind == SHOWN_COPY)
		pin_promote(op, s, at, false, NULL, &none);
	else
		put_file(op, s, at);
}

void move_exchange(struct op *op, const struct showing *s, const struct showing *t)
{
	auto_parts s_parts = {0}, t_parts = {0};
	struct place s_at = pin_place(s), t_at = pin_place(t);

	if (s->s.kind == SHOWN_DIR && !dirs_parts(op->v, s->s.id, &s_parts))
		return;
	if (t->s.kind == SHOWN_DIR && !dirs_parts(op->v, t->s.id, &t_parts))
		return;
	if (s->s.kind == SHOWN_DIR || t->s.kind == SHOWN_DIR)
		pin_skipped(op);
	free_place(op, s, t);
	free_place(op, t, s);
	put_at(op, s, &s_parts, &t_at);
	put_at(op, t, &t_parts, &s_at);
}
