// SPDX-License-Identifier: MIT
/*
 * untrash.c - move an entry out of the trash if it has work that the trashing device had not seen
 *
 * Trashing is a rename, so the merge rules let other devices' changes follow into the trash.  The
 * author of the rename and the author of the work both move the entry back.  A directory is
 * *removed from* its old location, so it survives there because of its contents, as after "rm -r".
 * A file is pinned there.
 *
 * I1  Both results are listed as conflicts, and lose to a concurrent move by a user.
 * I2  Nothing is replaced.  If the old name is taken, both authors choose the same conflict name.
 * I3  The registers alone say that a repair is due.  If a concurrent emptying of the trash wins,
 *     the work survives in the trash, and the repair is repeated.
 * I4  Directories that two devices have trashed under one name do not stay merged.
 */
#include "replica/tree/undo/untrash.h"
#include "codec/manifest.h"
#include "replica/tree/history/history_purge.h"
#include "replica/tree/names.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/rows.h"
#include "replica/tree/write/pin.h"
#include "replica/tree/write/recreate.h"

#define PASS_ROWS 2048

struct trashed {
	struct view *v;
	const struct unchanged_hooks *hooks; /* NULL: the work of any device counts */
	struct place_row at; /* for a directory, only the type is set */
	struct link_row link;
	const struct link_head
		*trashing; /* it moved the entry into a bin, or removed it from one */
};

static void trashed_fini(struct trashed *t)
{
	cells_link_fini(&t->link);
}
#define auto_trashed __attribute__((cleanup(trashed_fini))) struct trashed

static const struct place *place_of(const struct link_head *h)
{
	return h->has_place ? &h->place : &h->prev;
}

static bool is_bin(struct view *v, struct inode_id dir)
{
	return trash_locate(v, dir, NULL) == TRASH_BIN;
}

/* Set t->at to the place of the name in t->link.  Returns false if it has none. */
static bool find_place(struct trashed *t, const struct inode_row *i)
{
	if (i->type == TYPE_DIR)
		return dirs_parent(t->v, i->id, &t->at.parent);
	if (!reg_current(t->v, i, t->link.n, &t->at))
		return false;
	/* For a kept file, reg_current() gives the same place for each name that it ever had. */
	return name_id_compare(t->at.n, t->link.n) == 0;
}

/* Read the registers of an entry.  Returns false if the inode is not in a bin. */
static bool load(struct trashed *t, struct inode_id id)
{
	struct walk links = cells_links(id);
	auto_inode i = {0};
	bool found = false;

	if (!cells_inode(t->v, id, &i))
		return false;
	t->at.type = i.type;
	while (!found && cells_links_next(t->v, &links, &t->link))
		found = find_place(t, &i) && is_bin(t->v, t->at.parent);
	for (uint32_t k = 0; found && k < t->link.count; k++) {
		const struct link_head *h = &t->link.heads[k];

		if (is_bin(t->v, place_of(h)->parent) &&
		    (!t->trashing || h->o.t > t->trashing->o.t))
			t->trashing = h;
	}
	return t->trashing;
}

/* ---- unseen work ---- */

static bool is_own(const struct trashed *t, uint64_t writer)
{
	return t->hooks->is_own(t->hooks->arg, writer);
}

/* Return true if the device that trashed an entry had seen a record, or wrote it. */
static bool knows(struct view *v, const struct origin *trashing, const struct origin *o)
{
	if (trashing->dot.inc == o->dot.inc)
		return true;
	if (reg_saw(v, trashing, o))
		return true;
	/* The device may have restarted between the two. */
	return v->hooks.line(v->hooks.arg, reg_bundle_of(v, trashing), reg_bundle_of(v, o));
}

/* Return true if nobody who trashed the entry knew a record, and this device is an author. */
static bool is_unseen(const struct trashed *t, const struct origin *o)
{
	for (const struct link_head *h = t->link.heads; h < t->link.heads + t->link.count; h++) {
		const bool is_trashing = h == t->trashing || is_bin(t->v, place_of(h)->parent);

		if (is_trashing && knows(t->v, &h->o, o))
			return false;
	}
	if (!t->hooks)
		return true;
	return is_own(t, o->dot.inc) || is_own(t, t->trashing->o.dot.inc);
}

static bool is_unseen_link(const struct trashed *t, const struct link_head *h)
{
	if (!h->has_place) /* A removal leaves nothing to save. */
		return false;
	if (h->pinned) /* A pin is no user's work. */
		return false;
	if (!is_unseen(t, &h->o))
		return false;
	return !reg_saw(t->v, &h->o, &t->trashing->o); /* Otherwise it was meant for the trash. */
}

/* Return true if an inode was created, linked or moved concurrently with the trashing. */
static bool has_unseen_name(const struct trashed *t, struct inode_id id)
{
	struct walk links = cells_links(id);
	auto_link l = {0};

	while (cells_links_next(t->v, &links, &l))
		for (const struct link_head *h = l.heads; h < l.heads + l.count; h++)
			if (is_unseen_link(t, h))
				return true;
	return false;
}

/* Return true if a version equals the last one that the trashing device knew under that name. */
static bool is_unchanged(const struct trashed *t, const struct place_row *p, const struct head *h)
{
	struct walk formers = history_formers(p->n);
	struct inode_id file = p->i;
	auto_past known = {0};
	uint64_t latest = 0;
	bool equal = false;

	if (bytes_equal(stands_row_name(p), bytes_text("index")) && gitdir_is_repo(t->v, p->parent))
		return true; /* "git status" rewrites it, and staged work also has new objects */
	do {
		if (ancestor_common(t->v, file, &t->trashing->o, &known) && known.h.o.t > latest) {
			latest = known.h.o.t;
			equal = manifest_equal(known.h.content, h->content);
		}
	} while (history_formers_next(t->v, &formers, &file));
	return equal;
}

static bool is_work(const struct trashed *t, const struct place_row *p)
{
	auto_inode i = {0};
	bool is_saved = false;

	(void)cells_inode(t->v, p->i, &i);
	for (uint32_t k = 0; k < i.heads_count; k++) {
		if (!is_unseen(t, &i.heads[k].o))
			continue;
		if (!is_unchanged(t, p, &i.heads[k]))
			return true;
		is_saved = true;
	}
	return !is_saved && has_unseen_name(t, p->i); /* a save may rename a new file into place */
}

/* ---- the way back ---- */

/* Make a location the home, unless it is in a bin.  Returns true if it has. */
static bool offer_home(struct view *v, struct untrash *u, const struct place *at)
{
	if (is_bin(v, at->parent))
		return false;
	u->home.parent = at->parent;
	u->home.name_len = (uint16_t)at->name.len;
	memcpy(u->home.name, at->name.at, at->name.len);
	return true;
}

/* Prefer the location that another device has chosen, and then the one that the rename names. */
static void begin_find_home(const struct trashed *t, struct untrash *u)
{
	assert(u->phase == UNTRASH_FIND_WORK);
	u->phase = UNTRASH_FIND_HOME;
	u->walk.rows = history_purge_names(NULL);
	(void)offer_home(t->v, u, &(struct place){INODE_ROOT, place_of(t->trashing)->name});
	if (t->trashing->has_prev)
		u->is_home_final |= offer_home(t->v, u, &t->trashing->prev);
	for (uint32_t k = 0; k < t->link.count; k++)
		u->is_home_final |= offer_home(t->v, u, place_of(&t->link.heads[k]));
}

static void move_entry(struct op *op, const struct trashed *t, struct place to)
{
	char device[NAMES_DEVICE_MAX + 1] = "";
	struct view *v = op->v;
	auto_parts parts = {0};
	auto_dir d = {0};
	struct shown s;

	v->hooks.device(v->hooks.arg, t->trashing->o.dot.inc, device);
	struct recreate_name other = {to, device, t->trashing->o.t, t->link.id, {0}};

	if (view_lookup(v, to.parent, to.name, &s) != ERR_NOENT) /* I2 */
		op->bad = recreate_find_name(v, &other, NULL, &to);
	if (t->at.type != TYPE_DIR) {
		pin_put(op, t->link.n, t->link.id, &to, NULL, false); /* the history ignores pins */
		pin_put(op, t->link.n, t->link.id, &to, NULL, true);
		return;
	}
	/* Leave a directory of the same name that another device has trashed. */
	(void)dirs_parts(v, t->link.id, &parts);
	for (uint32_t k = 0; k < parts.count && cells_dir(v, parts.at[k], &d); k++)
		if (inode_equal(d.id, t->link.id) || d.at.inc == t->trashing->o.dot.inc)
			pin_put_dir(op, d.id, is_bin(v, to.parent) ? &to : NULL, &to);
}

/* I4: return true if this device has trashed a directory that is shown as part of another's. */
static bool is_merged(const struct trashed *t, struct shown *ret)
{
	auto_dir d = {0};

	if (t->at.type != TYPE_DIR)
		return false;
	if (!t->trashing->has_place) /* It was removed from the bin. */
		return false;
	if (!is_own(t, t->trashing->o.dot.inc))
		return false;
	if (view_find(t->v, t->link.id, ret))
		return false;
	if (inode_equal(ret->id, t->link.id)) /* It is shown as itself, so any other one moves. */
		return false;
	return cells_dir(t->v, ret->id, &d) && !is_own(t, d.at.inc);
}

/* Examine the next entry below the trashed one. */
static void find_work(struct op *op, const struct trashed *t, struct untrash *u)
{
	struct place_row p;
	struct shown s;

	if (!trash_walk_next(t->v, &u->walk, &p)) {
		u->phase = UNTRASH_DONE;
		if (pin_ok(op) && is_merged(t, &s))
			move_entry(op, t, (struct place){s.at, {s.name, s.name_len}});
		return;
	}
	if (is_work(t, &p))
		begin_find_home(t, u);
	else if (p.type == TYPE_DIR)
		trash_walk_enter(&u->walk, p.i);
}

static struct inode_id home_directory(struct view *v, const struct spot *home)
{
	struct shown dir;

	if (trash_locate(v, home->parent, NULL)) /* It has been trashed too. */
		return INODE_ROOT;
	if (view_find(v, home->parent, &dir)) /* It has been removed. */
		return INODE_ROOT;
	return dir.id;
}

static void move_home(struct op *op, const struct trashed *t, const struct spot *home)
{
	if (!pin_ok(op))
		return;
	const struct place to = {home_directory(t->v, home), {home->name, home->name_len}};

	if (pin_ok(op))
		move_entry(op, t, to);
}

/* Examine the next name in the history, or move the entry if its home is known. */
static void find_home(struct op *op, const struct trashed *t, struct untrash *u)
{
	struct history_name was;

	assert(u->phase == UNTRASH_FIND_HOME); /* Unseen work has been found. */
	if (u->is_home_final || !history_names_next(t->v, &u->walk.rows, &was)) {
		move_home(op, t, &u->home);
		u->phase = UNTRASH_DONE;
		return;
	}
	if (!inode_equal(was.inode, t->link.id))
		return;
	if (was.until.t < u->home_t) /* The entry had a later location. */
		return;
	if (offer_home(t->v, u, &(struct place){was.parent, {was.name, was.name_len}}))
		u->home_t = was.until.t;
}

enum err untrash_pass(struct view *v, const struct emitter *e, const struct unchanged_hooks *hooks,
		      struct inode_id id, struct untrash *progress)
{
	struct op op = pin_begin(v, e);
	auto_trashed t = {.v = v, .hooks = hooks};
	struct inode_id walked;

	if (!load(&t, id))
		progress->phase = UNTRASH_DONE;
	/* The directory in which the last pass stopped may have been moved or removed. */
	if (progress->phase == UNTRASH_FIND_WORK &&
	    (trash_locate(v, progress->walk.dir, &walked) != TRASH_ENTRY ||
	     !inode_equal(walked, id)))
		progress->phase = UNTRASH_START;
	if (progress->phase == UNTRASH_START) {
		progress->phase = UNTRASH_FIND_WORK;
		trash_walk_begin(&progress->walk, id);
		if (t.at.type != TYPE_DIR && is_work(&t, &t.at))
			begin_find_home(&t, progress);
	}
	for (uint32_t k = 0; pin_ok(&op) && k < PASS_ROWS && progress->phase != UNTRASH_DONE; k++) {
		if (progress->phase == UNTRASH_FIND_WORK)
			find_work(&op, &t, progress);
		else
			find_home(&op, &t, progress);
	}
	return op.bad;
}

/* ---- which entries to examine ---- */

static void add_entry(struct view *v, struct inode_id id, struct ids *ret)
{
	auto_trashed t = {.v = v};
	auto_parts parts = {0};

	if (!load(&t, id))
		return;
	if (t.at.type != TYPE_DIR && is_work(&t, &t.at))
		(void)rows_ids_add(v, ret, id);
	if (t.at.type == TYPE_DIR && dirs_parts(v, id, &parts))
		for (uint32_t k = 0; k < parts.count; k++)
			(void)rows_ids_add(v, ret, parts.at[k]);
}

static enum err find_changed(struct view *v, const struct change *c, struct shown *ret)
{
	if (c->kind == CHANGE_ENTRY)
		return view_lookup(v, c->inode, (struct bytes){c->name, c->name_len}, ret);
	return view_find(v, c->inode, ret);
}

enum err untrash_note(struct view *v, const struct change *c, struct ids *ret)
{
	struct inode_id entry;
	struct shown s;

	v->bad = ERR_OK;
	if (!trash_may_exist(v) || find_changed(v, c, &s))
		return v->bad;
	const enum trash_level level = trash_locate(v, s.at, &entry);

	if (level == TRASH_BIN)
		entry = s.kind == SHOWN_COPY ? s.file : s.id;
	if (level >= TRASH_BIN)
		add_entry(v, entry, ret);
	else if (s.type == TYPE_DIR && trash_locate(v, s.id, NULL)) /* a removed trash is back */
		return untrash_list(v, ret);
	return v->bad;
}

enum err untrash_list(struct view *v, struct ids *ret)
{
	struct trash_walk w;
	struct place_row p;

	v->bad = ERR_OK;
	for (trash_walk_begin(&w, INODE_ROOT); trash_may_exist(v) && trash_walk_next(v, &w, &p);)
		if (is_bin(v, w.dir))
			add_entry(v, p.i, ret);
		else if (p.type == TYPE_DIR && trash_locate(v, p.i, NULL))
			trash_walk_enter(&w, p.i);
	return v->bad;
}
