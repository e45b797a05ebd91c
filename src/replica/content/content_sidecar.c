// SPDX-License-Identifier: MIT
/*
 * content_sidecar.c - file operations on sidecars, and how sidecars follow their databases
 *
 * SQLite finds a journal by its name, and applies it to whichever file has the database's name.  A
 * sidecar is therefore attached to an inode, and its name is derived from that inode's.
 *
 *	what happens to the database			its sidecars
 *	it gets another name, for any reason		move with it
 *	a program here removes it			are orphaned, for "mv db* /elsewhere"
 *	a program here renames another file over it	are removed if native, else change databases
 *	it loses its name for another reason		are hidden; content_database.c decides
 *
 * An orphan is attached when a program here puts a file at its database's name.  It is removed if a
 * file gets there in any other way.
 *
 * I1  a sidecar has an active draft, from its creation until it is discarded
 * I2  after content_sidecar_follow(), a sidecar is shown next to no file but its own database
 */
#include "replica/content/content_sidecar.h"
#include "replica/content/content_impl.h"

#define ID_BITS 48 /* what ids_of_ino() can reverse */

static const struct inode_id none;

/* ---- lookups ---- */

struct sidecar *content_sidecar_get(struct content *c, struct inode_id id)
{
	const struct file *f = sidecars_is_id(id) ? content_current(c, id) : NULL;

	return f ? f->sidecar : NULL;
}

/* Return the id under which a directory is shown.  It differs if directories were merged. */
static struct inode_id shown_dir(struct content *c, struct inode_id dir)
{
	struct shown s;

	return view_find(c->k.view, dir, &s) ? dir : s.id;
}

static struct sidecar *sidecar_at(struct content *c, struct inode_id dir, struct bytes name)
{
	if (!sidecars_count(c->sidecars) || sqlite_kind_of(name, NULL) == SQLITE_NONE)
		return NULL;
	return sidecars_at(c->sidecars, shown_dir(c, dir), name);
}

static enum err show(const struct sidecar *sc, struct shown *ret)
{
	*ret = (struct shown){.kind = SHOWN_LINK,
			      .type = TYPE_FILE,
			      .id = sc->id,
			      .file = sc->id,
			      .at = sc->is.dir,
			      .name_len = sc->is.name_len,
			      .nominal_len = sc->is.name_len};
	memcpy(ret->name, sc->is.name, sc->is.name_len);
	memcpy(ret->nominal, sc->is.name, sc->is.name_len);
	return ERR_OK;
}

enum err content_sidecar_lookup(struct content *c, struct inode_id dir, struct bytes name,
				struct shown *ret)
{
	const struct sidecar *sc = sidecar_at(c, dir, name);

	return sc ? show(sc, ret) : view_lookup(c->k.view, dir, name, ret);
}

enum err content_sidecar_next(struct content *c, struct inode_id dir, struct bytes after,
			      struct shown *ret)
{
	const struct sidecar *sc = sidecars_next_in(c->sidecars, dir, after);
	const enum err e = view_next(c->k.view, dir, after, ret);

	if (!sc || (e && e != ERR_NOENT))
		return e;
	if (!e &&
	    bytes_compare((struct bytes){ret->name, ret->name_len}, sidecars_name(&sc->is)) < 0)
		return ERR_OK;
	return show(sc, ret);
}

enum err content_sidecar_find(struct content *c, struct inode_id id, struct shown *ret)
{
	const struct sidecar *sc = content_sidecar_get(c, id);

	if (!sc)
		return view_find(c->k.view, id, ret);
	return inode_none(sc->is.dir) ? ERR_NOENT : show(sc, ret);
}

/* Return the regular file that has the database's name for this state, or {0, 0}. */
static struct inode_id neighbour(struct content *c, const struct sidecar_state *is)
{
	struct bytes name;
	struct shown s;

	(void)sqlite_kind_of(sidecars_name(is), &name);
	return view_lookup(c->k.view, is->dir, name, &s) || s.type != TYPE_FILE ? none : s.id;
}

/* ---- changes of state ---- */

static void note_database(struct content *c, struct inode_id database)
{
	if (!inode_none(database))
		ids_key_inode(&c->changed_databases, database);
}

/* Tell the mount that the name of a sidecar has appeared or gone. */
static void announce(struct content *c, const struct sidecar_state *is)
{
	struct change change = {.kind = CHANGE_ENTRY, .inode = is->dir, .name_len = is->name_len};

	if (inode_none(is->dir))
		return;
	memcpy(change.name, is->name, is->name_len);
	c->k.changed(c->k.arg, &change);
}

static enum err store(struct content *c, struct step *s, struct sidecar *sc,
		      const struct sidecar_state *is)
{
	struct file *f = content_current(c, sc->id);
	size_t mark;
	struct wr *entry = step_entry(s, J_SIDECAR, &mark);

	wr_u64(entry, f->active->no);
	sidecars_encode(entry, is);
	step_entry_end(s, mark);
	if (!inode_equal(sc->is.database, is->database))
		note_database(c, sc->is.database);
	note_database(c, is->database);
	return content_put_sidecar(c, f, is);
}

/* Remove a sidecar whose name the kernel has already given up. */
static enum err remove_sidecar(struct content *c, struct step *s, struct sidecar *sc)
{
	struct sidecar_state is = sc->is;

	is.database = is.dir = none;
	const enum err e = store(c, s, sc, &is);

	return e ? e : content_cut(c, s, content_current(c, sc->id));
}

enum err content_sidecar_drop(struct content *c, struct step *s, struct sidecar *sc)
{
	announce(c, &sc->is);
	return remove_sidecar(c, s, sc);
}

enum err content_sidecar_set(struct content *c, struct step *s, struct sidecar *sc,
			     const struct sidecar_state *is)
{
	struct sidecar *other = sidecars_at(c->sidecars, is->dir, sidecars_name(is));
	const enum err e = other && other != sc ? remove_sidecar(c, s, other) : ERR_OK;

	return e ? e : store(c, s, sc, is);
}

/* Put a state at a place whose name has a journal's suffix, and attach it to the file there. */
static void put_at(struct content *c, struct sidecar_state *is, struct inode_id dir,
		   struct bytes name)
{
	is->dir = shown_dir(c, dir);
	is->kind = sqlite_kind_of(name, NULL);
	is->name_len = (uint8_t)name.len;
	memcpy(is->name, name.at, name.len);
	is->database = neighbour(c, is);
}

/* Make a sidecar that starts with the contents of a manifest, which may be empty. */
static enum err make(struct content *c, struct step *s, const struct sidecar_state *is,
		     struct bytes manifest, struct file **ret)
{
	const struct inode_id id = {SIDECARS_WRITER, rng_u64(s->rng) >> (64 - ID_BITS) | 1};
	struct file *f = content_file_new(c, id);

	if (!f)
		return fail(ERR_NFILE);
	*ret = f;
	f->sidecar = sidecars_add(c->sidecars, id);
	enum err e = f->sidecar ? content_file_base(f, manifest, (struct dot){0}) : fail(ERR_NOMEM);

	if (!e)
		e = content_begin_work(c, s, f);
	return e ? e : store(c, s, f->sidecar, is);
}

/* ---- operations of programs ---- */

static enum err create(struct content *c, struct step *s, struct event *ev)
{
	const struct make *what = &ev->make.what;
	struct sidecar_state is = {.native = ev->make.sidecar == MAKE_NATIVE_SIDECAR,
				   .mode = what->mode & 07777,
				   .has_owner = what->has_owner,
				   .uid = what->uid,
				   .gid = what->gid};
	struct shown existing;
	struct file *f = NULL;

	enum err e = content_sidecar_lookup(c, ev->make.dir, ev->make.name, &existing);
	if (e != ERR_NOENT)
		return e ? e : ERR_EXIST;
	if (!ev->make.open || !name_ok(ev->make.name) || !sqlite_kind_of(ev->make.name, NULL))
		return fail(ERR_INVAL);
	put_at(c, &is, ev->make.dir, ev->make.name);
	/* Since the caller looked, the name may have gone to another file. */
	if (!inode_equal(is.database, ev->make.database))
		return fail(ERR_STALE);
	e = make(c, s, &is, (struct bytes){0}, &f);
	if (e)
		return e;
	if (ev->by_daemon)
		announce(c, &is);
	f->opens++;
	f->writers += ev->make.write;
	ev->make.inode = f->inode;
	ev->make.file = f->no;
	return ERR_OK;
}

static enum err rename_sidecar(struct content *c, struct step *s, struct sidecar *sc,
			       const struct event *ev)
{
	struct sidecar_state is = sc->is;
	struct shown target;
	const enum err e = content_sidecar_lookup(c, ev->rename.to_dir, ev->rename.to, &target);

	if (e && e != ERR_NOENT)
		return e;
	if (!e && ev->rename.flags & LOCAL_NOREPLACE)
		return ERR_EXIST;
	if (sqlite_kind_of(ev->rename.to, NULL) != is.kind || ev->rename.flags & LOCAL_EXCHANGE ||
	    (!e && !sidecars_is_id(target.id)))
		return fail(ERR_XDEV);
	put_at(c, &is, ev->rename.to_dir, ev->rename.to);
	is.native = is.native && inode_equal(is.database, sc->is.database);
	return content_sidecar_set(c, s, sc, &is);
}

static enum err rename_entry(struct content *c, struct step *s, const struct event *ev, bool *done)
{
	struct sidecar *from = sidecar_at(c, ev->rename.from_dir, ev->rename.from);
	struct sidecar *to = sidecar_at(c, ev->rename.to_dir, ev->rename.to);
	struct shown source;

	if (from)
		return rename_sidecar(c, s, from, ev);
	if (to && ev->rename.flags)
		return ev->rename.flags & LOCAL_NOREPLACE ? ERR_EXIST : fail(ERR_XDEV);
	*done = false;
	if (!to || view_lookup(c->k.view, ev->rename.from_dir, ev->rename.from, &source))
		return ERR_OK;
	return source.type == TYPE_DIR ? fail(ERR_NOTDIR) : remove_sidecar(c, s, to);
}

static enum err set_attributes(struct content *c, struct step *s, const struct event *ev)
{
	struct sidecar *sc = content_sidecar_get(c, ev->setattr.inode);
	bool touched = false;

	if (!sc)
		return fail(ERR_NOENT);
	struct sidecar_state is = sc->is;

	if (ev->setattr.set_mode)
		is.mode = ev->setattr.mode & 07777;
	if (ev->setattr.set_owner) {
		is.has_owner = true;
		is.uid = ev->setattr.uid;
		is.gid = ev->setattr.gid;
	}
	const enum err e =
		ev->setattr.set_mode || ev->setattr.set_owner ? store(c, s, sc, &is) : ERR_OK;

	if (e || !ev->setattr.set_mtime)
		return e;
	return content_touch(c, s, sc->id, 0, ev->setattr.mtime_ns, &touched);
}

enum err content_sidecar_operate(struct content *c, struct step *s, struct event *ev, bool *done)
{
	struct sidecar *sc = NULL;

	*done = true;
	if (ev->kind == EV_MAKE && ev->make.sidecar)
		return create(c, s, ev);
	if (ev->kind == EV_MAKE && sidecar_at(c, ev->make.dir, ev->make.name))
		return ERR_EXIST;
	if (ev->kind == EV_UNLINK)
		sc = sidecar_at(c, ev->name.dir, ev->name.name);
	if (sc)
		return remove_sidecar(c, s, sc);
	if (ev->kind == EV_RENAME)
		return rename_entry(c, s, ev, done);
	if (ev->kind == EV_LINK && sidecars_is_id(ev->link.inode))
		return fail(ERR_XDEV);
	if (ev->kind == EV_LINK && sidecar_at(c, ev->link.dir, ev->link.name))
		return ERR_EXIST;
	if (ev->kind == EV_SETATTR && sidecars_is_id(ev->setattr.inode))
		return set_attributes(c, s, ev);
	if (ev->kind == EV_XATTR && sidecars_is_id(ev->xattr.inode))
		return fail(ERR_NOTSUP);
	struct shown dir;

	if (ev->kind == EV_RMDIR && sidecars_count(c->sidecars) &&
	    !view_lookup(c->k.view, ev->name.dir, ev->name.name, &dir) &&
	    sidecars_next_in(c->sidecars, dir.id, (struct bytes){0}))
		return ERR_NOTEMPTY;
	*done = false;
	return ERR_OK;
}

static enum err unlink_shared(struct content *c, struct step *s, const struct place *at)
{
	const struct emitter em = outbox_emitter(c->k.outbox);

	outbox_begin(c->k.outbox, s);
	const enum err e = local_unlink(c->k.view, &em, at->parent, at->name);
	const enum err ended = outbox_end(c->k.outbox);

	return e ? e : ended;
}

enum err content_sidecar_adopt(struct content *c, struct step *s, const struct place *at)
{
	struct view_attr a;
	struct shown shared;
	struct file *f = NULL;
	bool touched = false;

	if (!sqlite_kind_of(at->name, NULL) ||
	    content_sidecar_lookup(c, at->parent, at->name, &shared) || shared.type != TYPE_FILE ||
	    view_stat(c->k.view, shared.id, &a) || a.nlink > 1)
		return fail(ERR_INVAL);
	const struct file *old = content_current(c, shared.id);

	if (content_busy(c, shared.id))
		return old && !old->opens ? ERR_AGAIN : ERR_BUSY;
	/* The core cannot read the first byte.  If it is zero, the first image finds that out. */
	struct sidecar_state is = {.has_header = true,
				   .mode = a.mode,
				   .has_owner = a.has_owner,
				   .uid = a.uid,
				   .gid = a.gid};

	put_at(c, &is, at->parent, at->name);
	if (inode_none(is.database))
		return fail(ERR_INVAL);
	enum err e =
		view_stat(c->k.view, shared.id, &a); /* the manifest is borrowed from the view */

	if (!e)
		e = make(c, s, &is, a.content, &f);
	if (!e)
		e = content_touch(c, s, f->inode, 0, a.mtime_ns, &touched);
	return e ? e : unlink_shared(c, s, at);
}

/* ---- following ---- */

static void doubt(struct content *c, struct sidecar *sc)
{
	if (!sc)
		return;
	sc->in_doubt = true;
	c->sidecars_in_doubt = true;
}

/* Write the name of a database's sidecar to is.  Return false if it would be too long. */
static bool name_after(struct sidecar_state *is, struct bytes database)
{
	const struct bytes suffix = sqlite_suffix(is->kind);

	if (database.len + suffix.len > NAME_BYTES_MAX)
		return false;
	memcpy(is->name, database.at, database.len);
	memcpy(is->name + database.len, suffix.at, suffix.len);
	is->name_len = (uint8_t)(database.len + suffix.len);
	return true;
}

void content_sidecar_doubt(struct content *c, const struct change *entry)
{
	struct sidecar_state is;

	if (!entry) {
		for (struct sidecar *sc = sidecars_next(c->sidecars, none); sc;
		     sc = sidecars_next(c->sidecars, sc->id))
			doubt(c, sc);
		return;
	}
	for (is.kind = SQLITE_JOURNAL; is.kind < SQLITE_KINDS; is.kind++)
		if (name_after(&is, (struct bytes){entry->name, entry->name_len}))
			doubt(c, sidecars_at(c->sidecars, entry->inode, sidecars_name(&is)));
}

static enum err check_orphan(struct content *c, struct step *s, struct sidecar *sc, bool by_program)
{
	struct sidecar_state is = sc->is;

	is.dir = shown_dir(c, is.dir);
	is.database = neighbour(c, &is);
	if (!view_is_shown(c->k.view, is.dir) || (!inode_none(is.database) && !by_program))
		return content_sidecar_drop(c, s, sc);
	if (inode_none(is.database) && inode_equal(is.dir, sc->is.dir))
		return ERR_OK;
	return content_sidecar_set(c, s, sc, &is);
}

/* Take a sidecar away from a name that is no longer next to its database. */
static enum err leave_name(struct content *c, struct step *s, struct sidecar *sc, bool by_program)
{
	struct sidecar_state is = sc->is;

	if (inode_none(is.dir))
		return ERR_OK;
	if (inode_none(is.database))
		return check_orphan(c, s, sc, by_program);
	const struct inode_id there = neighbour(c, &is);

	if (inode_equal(there, is.database) && inode_equal(is.dir, shown_dir(c, is.dir)))
		return ERR_OK;
	if (!by_program || view_is_shown(c->k.view, is.database)) {
		announce(c, &is);
		is.dir = none;
		return store(c, s, sc, &is);
	}
	if (is.native && !inode_none(there))
		return content_sidecar_drop(c, s, sc);
	is.database = there;
	is.native = false;
	return store(c, s, sc, &is);
}

/* Show a hidden sidecar next to its database, if that has a name. */
static enum err take_name(struct content *c, struct step *s, struct sidecar *sc)
{
	struct sidecar_state is = sc->is;
	struct shown database;

	if (!inode_none(is.dir) || inode_none(is.database) ||
	    view_find(c->k.view, is.database, &database) ||
	    !name_after(&is, (struct bytes){database.name, database.name_len}))
		return ERR_OK;
	is.dir = database.at;
	announce(c, &is);
	return content_sidecar_set(c, s, sc, &is);
}

enum err content_sidecar_follow(struct content *c, struct step *s, bool by_program)
{
	if (!c->sidecars_in_doubt)
		return ERR_OK;
	c->sidecars_in_doubt = false;
	/* All leave before any arrives, because two databases may have exchanged their names. */
	for (int pass = 0; pass < 2; pass++) {
		struct inode_id id = none;

		for (struct sidecar *sc; (sc = sidecars_next(c->sidecars, id));) {
			id = sc->id;
			if (!sc->in_doubt)
				continue;
			sc->in_doubt = pass == 0;
			const enum err e =
				pass == 0 ? leave_name(c, s, sc, by_program) : take_name(c, s, sc);
			if (e)
				return e;
		}
	}
	return ERR_OK;
}
