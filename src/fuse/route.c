// SPDX-License-Identifier: MIT
/*
 * route.c - see route.h
 *
 * The rules say in which tree a new name is made, and nothing else: to change them moves no file.
 * Else whoever may write the shared list could have every device hand out its secrets, or throw
 * away what others need.  A file that is saved stays in its tree, too, whether that is done by
 * renaming another over it, or by giving up the name and making it again at once.
 *
 * I1  a directory and its twin are renamed while no other request is carried
 * I2  a private directory with a shared twin has entries, but for a moment, or after a crash
 */
#include "fuse/route.h"
#include "os/clock.h"

struct entry_at { /* what a name shows */
	bool is, private, dir;
	struct twins in; /* its directory */
	bool white; /* nothing, for a moment: trees_white_out() */
	bool twinned; /* it is a shared directory, and has a twin */
};

static struct host *host_of(struct mount *m, bool private)
{
	return private ? trees_private(m->trees) : m->host;
}

/* Find what a name shows.  The caller holds the lock of the trees. */
static enum err look_locked(struct mount *m, struct inode_id dir, struct bytes name,
			    struct entry_at *ret)
{
	struct twins own = {.private = {0, 0}};
	struct shown s;

	*ret = (struct entry_at){.is = false};
	enum err e = trees_twins(m->trees, dir, &ret->in);
	if (!e)
		e = trees_lookup(m->trees, dir, name, &s);
	ret->is = !e;
	ret->white = e == ERR_NOENT && trees_is_white(m->trees, dir, name);
	ret->private = ret->is && trees_is_private(m->trees, s.id);
	ret->dir = ret->is && s.type == TYPE_DIR;
	if (ret->dir && !ret->private && !inode_none(ret->in.private))
		e = trees_twins(m->trees, s.id, &own);
	ret->twinned = !inode_none(own.private);
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err look(struct mount *m, struct inode_id dir, struct bytes name, struct entry_at *ret)
{
	trees_lock(m->trees);
	const enum err e = look_locked(m, dir, name, ret);

	trees_unlock(m->trees);
	return e;
}

/* Return true if a directory is shared, and no ignored entry or whiteout hides a name in it.  The
 * kernel has locked the directory, so only twins of its subdirectories can appear meanwhile. */
static bool is_only_shared(struct mount *m, struct inode_id dir)
{
	struct twins in;

	if (!trees_private(m->trees))
		return true;
	trees_lock(m->trees);
	const bool is = !trees_twins(m->trees, dir, &in) && inode_none(in.private) &&
			!trees_has_whiteouts(m->trees);

	trees_unlock(m->trees);
	return is;
}

/* ---- twins ---- */

void route_begin(struct mount *m)
{
	pthread_mutex_lock(&m->twins_lock);
}

/* From in down to name, which is made in one tree as the other has it. */
static enum err descend(struct mount *m, struct twins *in, struct bytes name, bool private)
{
	struct inode_id *dir = private ? &in->private : &in->shared;
	struct inode_id *other = private ? &in->shared : &in->private;
	struct view *model = node_view(host_node(host_of(m, !private)));
	struct event ev = {.kind = EV_MAKE, .by_daemon = true, .make = {.dir = *dir, .name = name}};
	struct view_attr a;
	struct shown s;

	trees_lock(m->trees);
	enum err e = view_lookup(model, *other, name, &s);
	if (!e) {
		*other = s.id;
		e = view_stat(model, s.id, &a);
	}
	const bool is =
		!e && !view_lookup(node_view(host_node(host_of(m, private))), *dir, name, &s);
	trees_unlock(m->trees);
	if (e || is) {
		*dir = is ? s.id : *dir;
		return e || s.type == TYPE_DIR ? e : fail(ERR_NOTDIR);
	}
	ev.make.what = (struct make){.type = TYPE_DIR,
				     .mode = a.mode,
				     .has_owner = a.has_owner,
				     .uid = a.uid,
				     .gid = a.gid};
	e = host_step(host_of(m, private), &ev);
	*dir = ev.make.inode;
	return e;
}

enum err route_dir(struct mount *m, struct inode_id dir, bool private, struct inode_id *ret)
{
	struct twins in = {.shared = dir};
	const struct inode_id *wanted = private ? &in.private : &in.shared;
	struct wr path = {0};
	enum err e = private ? trees_make_private(m->trees) : ERR_OK;

	trees_lock(m->trees);
	if (!e)
		e = trees_twins(m->trees, dir, &in);
	if (!e && inode_none(*wanted)) {
		e = trees_path(m->trees, dir, &path);
		in = (struct twins){INODE_ROOT, INODE_ROOT};
	}
	trees_unlock(m->trees);
	for (size_t at = 0; !e && at < path.len; at += strlen((const char *)path.at + at) + 1)
		e = descend(m, &in, bytes_text((const char *)path.at + at), private);
	wr_fini(&path);
	if (!e)
		*ret = *wanted;
	return e;
}

/* I2.  Whether it went; *dir is its parent then. */
static bool prune(struct mount *m, struct inode_id *dir)
{
	struct host *h = trees_private(m->trees);
	struct twins in;
	struct shown s;

	trees_lock(m->trees);
	struct view *v = node_view(host_node(h));
	const bool spare = !trees_twins(m->trees, *dir, &in) && !inode_none(in.shared) &&
			   !inode_none(in.private) && !inode_equal(in.private, INODE_ROOT) &&
			   view_next(v, in.private, (struct bytes){NULL, 0}, &s) == ERR_NOENT &&
			   !view_find(v, in.private, &s);
	const bool up = spare && view_parent(node_view(host_node(m->host)), in.shared, dir);
	trees_unlock(m->trees);
	return up && !host_step(h, &(struct event){.kind = EV_RMDIR,
						   .name = {s.at, {s.name, s.name_len}}});
}

static void leave(struct mount *m, struct inode_id dir, struct bytes name)
{
	struct twins in = {.shared = dir};

	if (!trees_private(m->trees))
		return;
	trees_lock(m->trees);
	(void)!trees_twins(m->trees, dir, &in);
	trees_unlock(m->trees);
	if (inode_none(in.private))
		return;
	if (inode_equal(in.shared, dir)) {
		while (prune(m, &dir))
			continue;
	} else if (!inode_none(in.shared) && nodes_name_due(m->nodes, in.shared, name, false)) {
		/* A program is still in a private directory that has got a twin. */
		lists_changed(m->lists, nodes_nodeid(m->nodes, in.shared));
		notify_kick(m->notify);
	}
}

void route_end(struct mount *m, struct inode_id dir, struct bytes name)
{
	leave(m, dir, name);
	pthread_mutex_unlock(&m->twins_lock);
}

/* ---- names that are made again ---- */

static struct vacated *vacated_by_asker(struct mount *m, struct inode_id dir, struct bytes name,
					uint64_t *place)
{
	*place = hash_xxh(name, ids_ino(dir) ^ context_thread());
	return &m->vacated[context_thread() % ARRAY_LEN(m->vacated)];
}

/* Between route_begin() and its end: what is there is about to leave. */
static void vacate(struct mount *m, struct inode_id dir, struct bytes name,
		   const struct entry_at *at)
{
	uint64_t place;
	struct vacated *v = vacated_by_asker(m, dir, name, &place);

	if (!at->dir)
		*v = (struct vacated){place, clock_usec() + TREES_WHITEOUT_MS * UINT64_C(1000),
				      at->private};
	if (!at->private)
		return;
	trees_lock(m->trees);
	trees_white_out(m->trees, dir, name);
	trees_unlock(m->trees);
}

/* *private stays if the name was not given up a moment ago. */
static void as_it_was(struct mount *m, struct inode_id dir, struct bytes name, bool *private)
{
	uint64_t place;
	const struct vacated *v = vacated_by_asker(m, dir, name, &place);

	pthread_mutex_lock(&m->twins_lock);
	if (v->place == place && clock_usec() < v->until_usec)
		*private = v->private;
	pthread_mutex_unlock(&m->twins_lock);
}

/* ---- operations ---- */

/* One that puts name into *dir, which is a field of ev. */
static enum err put(struct mount *m, struct event *ev, struct inode_id *dir, struct bytes name,
		    bool private)
{
	const struct inode_id asked = *dir;
	struct entry_at at;

	if (!private && is_only_shared(m, asked))
		return host_step(m->host, ev);
	enum err e = look(m, asked, name, &at);
	if (e || at.is)
		return e ? e : fail(ERR_EXIST);
	if (at.white && !private && ev->kind == EV_LINK)
		return fail(ERR_XDEV);
	private |= at.white;
	if (!private && inode_equal(at.in.shared, asked))
		return host_step(m->host, ev);
	route_begin(m);
	e = route_dir(m, asked, private, dir);
	if (!e)
		e = host_step(host_of(m, private), ev);
	*dir = asked;
	route_end(m, asked, name);
	return e;
}

/* A SQLite journal is in the tree of its database.  In the private tree it is an ordinary file. */
static enum err make_journal(struct mount *m, struct event *ev)
{
	const bool private = trees_host(m->trees, ev->make.database) != m->host;

	if (private)
		ev->make.sidecar = MAKE_NO_SIDECAR;
	return put(m, ev, &ev->make.dir, ev->make.name, private);
}

static enum err make(struct mount *m, struct event *ev)
{
	const struct bytes name = ev->make.what.unnamed ? (struct bytes){NULL, 0} : ev->make.name;
	struct ruling v;
	const enum err e =
		rules_judge(m->rules, ev->make.dir, name, ev->make.what.type == TYPE_DIR, &v);

	if (ev->make.what.type != TYPE_DIR && name.len && !v.fixed)
		as_it_was(m, ev->make.dir, name, &v.ignored);
	return e ? e : put(m, ev, &ev->make.dir, ev->make.name, v.ignored);
}

static enum err link_name(struct mount *m, struct event *ev)
{
	struct ruling v;
	const enum err e = rules_judge(m->rules, ev->link.dir, ev->link.name, false, &v);

	if (e || v.ignored != (trees_host(m->trees, ev->link.inode) != m->host))
		return e ? e : fail(ERR_XDEV);
	return put(m, ev, &ev->link.dir, ev->link.name, v.ignored);
}

static enum err remove_twin(struct mount *m, const struct entry_at *at, struct bytes name)
{
	struct event ev = {.kind = EV_RMDIR, .name = {at->in.private, name}};

	return at->twinned ? host_step(trees_private(m->trees), &ev) : ERR_OK;
}

static enum err remove_name(struct mount *m, const struct event *asked)
{
	struct event ev = *asked;
	struct entry_at at;

	if (!trees_private(m->trees) && !rules_are_there(m->rules))
		return host_step(m->host, &ev);
	route_begin(m);
	enum err e = look(m, ev.name.dir, ev.name.name, &at);
	if (!e && !at.is)
		e = fail(ERR_NOENT);
	if (!e && ev.kind == EV_RMDIR)
		e = remove_twin(m, &at, ev.name.name);
	if (!e)
		vacate(m, ev.name.dir, ev.name.name, &at);
	ev.name.dir = at.private ? at.in.private : at.in.shared;
	if (!e)
		e = host_step(host_of(m, at.private), &ev);
	route_end(m, asked->name.dir, ev.name.name);
	return e;
}

struct renaming {
	struct entry_at from, to;
	struct ruling here, there;
};

static enum err look_at_both(struct mount *m, const struct event *ev, struct renaming *r)
{
	trees_lock(m->trees);
	enum err e = look_locked(m, ev->rename.from_dir, ev->rename.from, &r->from);

	if (!e)
		e = r->from.is ? look_locked(m, ev->rename.to_dir, ev->rename.to, &r->to)
			       : fail(ERR_NOENT);
	trees_unlock(m->trees);
	return e;
}

/* What editors call the version before. */
static bool is_backup(struct bytes name, struct bytes of)
{
	return name.len == of.len + 1 && name.at[of.len] == '~' && !memcmp(name.at, of.at, of.len);
}

/* What is shared although a rule matches it stays so, as with git mv. */
static enum err check_rename(const struct event *ev, const struct renaming *r)
{
	const unsigned flags = ev->rename.flags;
	const bool follows =
		r->from.private && !r->from.dir && is_backup(ev->rename.to, ev->rename.from);
	const bool stays = !r->from.private && r->here.ignored && !r->there.fixed &&
			   !inode_none(r->to.in.shared);
	const bool private =
		r->to.is ? r->to.private : follows || r->to.white || (r->there.ignored && !stays);

	if (flags & (r->to.is ? LOCAL_NOREPLACE : LOCAL_EXCHANGE))
		return fail(r->to.is ? ERR_EXIST : ERR_NOENT);
	if (!(flags & LOCAL_EXCHANGE) && r->to.is && r->from.dir != r->to.dir)
		return fail(r->to.dir ? ERR_ISDIR : ERR_NOTDIR);
	if (private != r->from.private ||
	    (flags & LOCAL_EXCHANGE && (r->from.twinned || r->to.twinned)))
		return fail(ERR_XDEV);
	return ERR_OK;
}

/* If the twin cannot follow, it stays at its path as after a rename by another device. */
static enum err move(struct mount *m, const struct event *asked, const struct renaming *r)
{
	struct event ev = *asked, twin = *asked;
	enum err e = ERR_OK;

	if (r->from.private || !inode_equal(r->to.in.shared, asked->rename.to_dir))
		e = route_dir(m, asked->rename.to_dir, r->from.private, &ev.rename.to_dir);
	ev.rename.from_dir = r->from.private ? r->from.in.private : r->from.in.shared;
	twin.rename.from_dir = r->from.in.private;
	if (!e && r->from.twinned)
		e = route_dir(m, asked->rename.to_dir, true, &twin.rename.to_dir);
	if (!e)
		e = remove_twin(m, &r->to, ev.rename.to);
	if (!e)
		e = host_step(host_of(m, r->from.private), &ev);
	if (e || !r->from.twinned || !host_step(trees_private(m->trees), &twin))
		return e;
	nodes_all_due(m->nodes);
	lists_changed(m->lists, 0);
	notify_kick(m->notify);
	return ERR_OK;
}

static enum err judge_both(struct mount *m, const struct event *ev, bool is_dir, struct renaming *r)
{
	const enum err e =
		rules_judge(m->rules, ev->rename.to_dir, ev->rename.to, is_dir, &r->there);

	r->here.ignored = false;
	if (e || !r->there.ignored)
		return e;
	return rules_judge(m->rules, ev->rename.from_dir, ev->rename.from, is_dir, &r->here);
}

/* Check and execute a rename, after route_begin() and look_at_both(). */
static enum err rename_entry(struct mount *m, const struct event *ev, const struct renaming *r)
{
	enum err e = check_rename(ev, r);

	if (e)
		return e;
	if (!(ev->rename.flags & LOCAL_EXCHANGE))
		vacate(m, ev->rename.from_dir, ev->rename.from, &r->from);
	e = move(m, ev, r);
	if (r->from.private || r->from.twinned || !inode_none(r->to.in.private))
		leave(m, ev->rename.to_dir, ev->rename.to);
	return e;
}

/* Rename a directory, or exchange a file with one, while no other request runs (I1). */
static enum err rename_alone(struct mount *m, const struct event *ev, struct renaming *r)
{
	enum err e = r->from.dir ? judge_both(m, ev, true, r) : ERR_OK;

	if (e)
		return e;
	const enum context_lock_mode had = context_lock(&m->turns, CONTEXT_EXCLUSIVE);

	route_begin(m);
	e = look_at_both(m, ev, r);
	if (!e)
		e = rename_entry(m, ev, r);
	route_end(m, ev->rename.from_dir, ev->rename.from);
	context_lock(&m->turns, had);
	return e;
}

/* Most renames are of files, so ask the rules about a file before looking at the names. */
static enum err rename_name(struct mount *m, struct event *ev)
{
	struct renaming r;
	enum err e = judge_both(m, ev, false, &r);

	if (e)
		return e;
	if (!r.there.any && !r.there.ignored && !trees_private(m->trees))
		return host_step(m->host, ev);
	route_begin(m);
	e = look_at_both(m, ev, &r);
	if (!e && (r.from.dir || r.to.dir)) {
		pthread_mutex_unlock(&m->twins_lock);
		return rename_alone(m, ev, &r);
	}
	if (!e)
		e = rename_entry(m, ev, &r);
	route_end(m, ev->rename.from_dir, ev->rename.from);
	return e;
}

enum err route_step(struct mount *m, struct event *ev)
{
	switch ((int)ev->kind) {
	case EV_MAKE:
		return ev->make.sidecar ? make_journal(m, ev) : make(m, ev);
	case EV_LINK:
		return link_name(m, ev);
	case EV_RENAME:
		return rename_name(m, ev);
	default:
		return remove_name(m, ev);
	}
}
