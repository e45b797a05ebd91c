// SPDX-License-Identifier: MIT
/*
 * route.c - see route.h
 *
 * The rules say in which tree a new name is made, and nothing else: to change them moves no file.
 * Else whoever may write the shared list could have every device hand out its secrets, or throw
 * away what others need.  A file that is saved stays in its tree, too, whether that is done by
 * renaming another over it, or by giving up the name and making it again at once.
 *
 * A new socket is always private, because only programs on this device can connect to it.  It has
 * no influence on the tree of the next file with its name.
 *
 * I1  a directory and its twin are renamed while no other request is carried
 * I2  a private directory with a shared twin has entries, except for a moment or after a crash.
 *     A local build directory may be empty: its mark keeps the next build local.
 */
#include "fuse/union/route.h"
#include "base/cleanup.h"
#include "folder/hostcolleagues.h"
#include "fuse/ignore/backups.h"
#include "fuse/ignore/builds.h"
#include "fuse/union/trashinfo.h"
#include "fuse/union/twin_dates.h"
#include "fuse/union/unionfs_checkouts.h"
#include "os/clock.h"
#include "replica/special/builddir.h"
#include "replica/special/envfile.h"
#include "replica/special/toolfile.h"

#define ANY_DIR ((struct inode_id){0, 0})
#define ANY_NAME bytes_text("")

struct entry_at { /* what a name shows */
	bool is, private, dir;
	struct inode_id inode;
	bool socket; /* a private one */
	bool is_undecided; /* see undecided.h */
	struct twins in; /* its directory */
	bool white; /* nothing, for a moment: trees_white_out() */
	bool twinned; /* it is a shared directory, and has a twin */
};

static struct host *host_of(struct unionfs *u, bool private)
{
	return private ? trees_private(u->trees) : u->host;
}

/* Find what a name shows.  The caller holds the lock of the trees. */
static enum err look_locked(struct unionfs *u, struct inode_id dir, struct bytes name,
			    struct entry_at *ret)
{
	struct twins own = {.private = {0, 0}};
	struct shown s;

	*ret = (struct entry_at){.is = false};
	enum err e = trees_twins(u->trees, dir, &ret->in);
	if (!e)
		e = trees_lookup(u->trees, dir, name, &s);
	ret->is = !e;
	ret->white = e == ERR_NOENT && trees_is_white(u->trees, dir, name);
	ret->private = ret->is && trees_is_private(u->trees, s.id);
	ret->dir = ret->is && s.type == TYPE_DIR;
	ret->inode = ret->is ? s.id : ret->inode;
	ret->is_undecided = ret->private && !ret->dir && route_is_undecided(u, s.id);
	ret->socket = ret->private && s.type == TYPE_SOCKET;
	if (ret->dir && !ret->private && !inode_none(ret->in.private))
		e = trees_twins(u->trees, s.id, &own);
	ret->twinned = !inode_none(own.private);
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err look(struct unionfs *u, struct inode_id dir, struct bytes name,
		     struct entry_at *ret)
{
	trees_lock(u->trees);
	const enum err e = look_locked(u, dir, name, ret);

	trees_unlock(u->trees);
	return e;
}

/* The kernel has locked the directory, so only twins of its subdirectories can appear meanwhile. */
bool route_is_only_shared(struct unionfs *u, struct inode_id dir)
{
	struct twins in;

	if (!trees_private(u->trees))
		return true;
	trees_lock(u->trees);
	const bool is = !trees_twins(u->trees, dir, &in) && inode_none(in.private) &&
			!trees_has_whiteouts(u->trees);

	trees_unlock(u->trees);
	return is;
}

/* ---- twins ---- */

static _Atomic uint64_t *watch_of(struct unionfs *u, struct inode_id dir, struct bytes name,
				  uint64_t *bit)
{
	const uint64_t hash = hash_xxh(name, ids_ino(dir));

	*bit = UINT64_C(1) << hash % 64;
	return &u->watched[hash / 64 % ARRAY_LEN(u->watched)];
}

void route_watch(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	uint64_t bit;
	_Atomic uint64_t *word = watch_of(u, dir, name, &bit);

	*word |= bit;
}

void route_watch_build(struct unionfs *u, const struct twins *in)
{
	trees_lock(u->trees);
	const bool is_build = builds_is_within_marked(u->trees, in->private);

	trees_unlock(u->trees);
	if (is_build)
		route_watch(u, in->shared, ANY_NAME);
}

bool route_check_trashinfo(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	if (!trashinfo_subject(name).len)
		return false;
	route_watch(u, ANY_DIR, trashinfo_subject(name));
	return trashinfo_is_foreign(u->trees, dir, name);
}

static bool is_watched(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	uint64_t bit;
	const uint64_t word = *watch_of(u, dir, name, &bit);

	return word & bit;
}

void route_changed(struct unionfs *u, const struct change *c)
{
	const enum event_kind by = c->cause ? c->cause->kind : EV_BUNDLE;
	const bool is_local = by == EV_MAKE || by == EV_RENAME || by == EV_UNLINK || by == EV_RMDIR;

	if (c->kind == CHANGE_ALL)
		u->may_be_misplaced = true;
	if (c->kind != CHANGE_ENTRY)
		return;
	const struct bytes name = {c->name, c->name_len};

	if (is_watched(u, c->inode, name))
		u->may_be_misplaced = true;
	if (!is_local && (is_watched(u, ANY_DIR, name) || is_watched(u, c->inode, ANY_NAME)))
		u->may_be_misplaced = true;
}

void route_begin(struct unionfs *u)
{
	pthread_mutex_lock(&u->twins_lock);
}

/* From in down to name, which is made in one tree as the other has it. */
static enum err descend(struct unionfs *u, struct twins *in, struct bytes name, bool private)
{
	struct inode_id *dir = private ? &in->private : &in->shared;
	struct inode_id *other = private ? &in->shared : &in->private;
	struct event ev = {.kind = EV_MAKE, .by_daemon = true, .make = {.dir = *dir, .name = name}};
	struct view_attr a;
	struct shown s;

	route_watch(u, in->shared, name);
	trees_lock(u->trees);
	struct view *model = node_view(host_node(host_of(u, !private)));
	enum err e = view_lookup(model, *other, name, &s);
	if (!e) {
		*other = s.id;
		e = view_stat(model, s.id, &a);
	}
	const bool is =
		!e && !view_lookup(node_view(host_node(host_of(u, private))), *dir, name, &s);
	trees_unlock(u->trees);
	if (e || is) {
		*dir = is ? s.id : *dir;
		return e || s.type == TYPE_DIR ? e : fail(ERR_NOTDIR);
	}
	uint8_t key[INODE_ID_LEN];
	struct attr_value partner = {
		.field = ATTR_XATTR,
		.xattr = {bytes_text(TREES_PARTNER_KEY), ids_key(key, *other)}};

	ev.make.what = (struct make){.type = TYPE_DIR,
				     .attrs = &partner,
				     .attrs_count = private,
				     .mode = a.mode,
				     .has_owner = a.has_owner,
				     .uid = a.uid,
				     .gid = a.gid};
	e = host_step(host_of(u, private), &ev);
	*dir = ev.make.inode;
	if (!e && private)
		route_watch_build(u, in);
	return e;
}

enum err route_dir(struct unionfs *u, struct inode_id dir, bool private, struct inode_id *ret)
{
	struct twins in = {.shared = dir};
	const struct inode_id *wanted = private ? &in.private : &in.shared;
	struct wr path = {0};
	enum err e = private ? trees_make_private(u->trees) : ERR_OK;

	trees_lock(u->trees);
	if (!e)
		e = trees_twins(u->trees, dir, &in);
	if (!e && inode_none(*wanted)) {
		e = trees_path(u->trees, dir, &path);
		in = (struct twins){INODE_ROOT, INODE_ROOT};
	}
	trees_unlock(u->trees);
	for (size_t at = 0; !e && at < path.len; at += strlen((const char *)path.at + at) + 1)
		e = descend(u, &in, bytes_text((const char *)path.at + at), private);
	wr_fini(&path);
	if (!e)
		*ret = *wanted;
	return e;
}

/* I2.  Whether it went; *dir is its parent then. */
static bool prune(struct unionfs *u, struct inode_id *dir)
{
	struct host *h = trees_private(u->trees);
	struct twins in;
	struct shown s;

	trees_lock(u->trees);
	struct view *v = node_view(host_node(h));
	const bool is_empty = !trees_twins(u->trees, *dir, &in) && !inode_none(in.shared) &&
			      !inode_none(in.private) &&
			      view_next(v, in.private, (struct bytes){NULL, 0}, &s) == ERR_NOENT;
	const bool spare = is_empty && !inode_equal(in.private, INODE_ROOT) &&
			   !builds_is_marked(u->trees, in.private) && !view_find(v, in.private, &s);
	const bool up = spare && view_parent(node_view(host_node(u->host)), in.shared, dir);
	trees_unlock(u->trees);
	return up && !host_step(h, &(struct event){.kind = EV_RMDIR,
						   .name = {s.at, {s.name, s.name_len}}});
}

static void leave(struct unionfs *u, struct inode_id dir, struct bytes name, bool has_changed)
{
	struct twins in = {.shared = dir};

	if (!trees_private(u->trees))
		return;
	trees_lock(u->trees);
	(void)!trees_twins(u->trees, dir, &in);
	trees_unlock(u->trees);
	if (inode_none(in.private))
		return;
	if (has_changed && !inode_none(in.shared))
		twin_dates_copy(u, &in);
	if (inode_equal(in.shared, dir)) {
		while (prune(u, &dir))
			continue;
	} else if (!inode_none(in.shared) && nodes_name_due(u->nodes, in.shared, name, false)) {
		/* A program is still in a private directory that has got a twin. */
		lists_changed(u->lists, nodes_nodeid(u->nodes, in.shared));
		notify_kick(u->notify);
	}
}

/* route_end() after an operation with the result e. */
static void finish(struct unionfs *u, struct inode_id dir, struct bytes name, enum err e)
{
	leave(u, dir, name, !e);
	pthread_mutex_unlock(&u->twins_lock);
}

void route_end(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	finish(u, dir, name, ERR_OK);
}

/* ---- names that are made again ---- */

static struct vacated *vacated_by_asker(struct unionfs *u, struct inode_id dir, struct bytes name,
					uint64_t *place)
{
	*place = hash_xxh(name, ids_ino(dir) ^ context_thread());
	return &u->vacated[context_thread() % ARRAY_LEN(u->vacated)];
}

/* Between route_begin() and its end: what is there is about to leave. */
static void vacate(struct unionfs *u, struct inode_id dir, struct bytes name,
		   const struct entry_at *at)
{
	uint64_t place;
	struct vacated *v = vacated_by_asker(u, dir, name, &place);

	if (at->socket)
		return;
	if (!at->dir)
		*v = (struct vacated){place, clock_usec() + TREES_WHITEOUT_MS * UINT64_C(1000),
				      at->private};
	if (!at->private)
		return;
	trees_lock(u->trees);
	trees_white_out(u->trees, dir, name);
	trees_unlock(u->trees);
}

/* Return true if the name was given up a moment ago.  Otherwise *private stays. */
static bool as_it_was(struct unionfs *u, struct inode_id dir, struct bytes name, bool *private)
{
	uint64_t place;
	const struct vacated *v = vacated_by_asker(u, dir, name, &place);

	pthread_mutex_lock(&u->twins_lock);
	const bool is_again = v->place == place && clock_usec() < v->until_usec;

	if (is_again)
		*private = v->private;
	pthread_mutex_unlock(&u->twins_lock);
	return is_again;
}

bool route_is_made_again(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	return as_it_was(u, dir, name, &(bool){});
}

/* ---- files that wait for a rule file (undecided.h) ---- */

bool route_is_undecided(struct unionfs *u, struct inode_id inode)
{
	return trees_is_private(u->trees, inode) &&
	       !view_xattr(trees_view(u->trees, inode), inode, bytes_text(TREES_UNDECIDED_KEY),
			   &(struct bytes){0});
}

void route_set_undecided(struct unionfs *u, struct inode_id inode, bool is_undecided)
{
	struct event ev = {.kind = EV_XATTR,
			   .by_daemon = true,
			   .xattr = {.inode = inode, .key = bytes_text(TREES_UNDECIDED_KEY)}};

	assert(trees_host(u->trees, inode) != u->host);
	if (is_undecided)
		ev.xattr.value = bytes_text("");
	if (!host_step(trees_private(u->trees), &ev) && is_undecided)
		rules_note_undecided(u->rules);
}

void route_note_linked(struct unionfs *u, const struct event *ev, struct inode_id copy)
{
	struct ruling r;

	if (trees_host(u->trees, copy) != u->host &&
	    !rules_judge(u->rules, ev->link.dir, ev->link.name, false, &r) && r.is_undecided)
		route_set_undecided(u, copy, true);
}

/* ---- operations ---- */

/* One that puts name into *dir, which is a field of ev. */
static enum err put(struct unionfs *u, struct event *ev, struct inode_id *dir, struct bytes name,
		    bool private)
{
	const struct inode_id asked = *dir;
	struct entry_at at;

	if (!private && route_is_only_shared(u, asked))
		return host_step(u->host, ev);
	enum err e = look(u, asked, name, &at);
	if (e || at.is)
		return e ? e : fail(ERR_EXIST);
	if (at.white && !private && ev->kind == EV_LINK)
		return fail(ERR_XDEV);
	private |= at.white;
	if (!private && inode_equal(at.in.shared, asked))
		return host_step(u->host, ev);
	if (ev->kind == EV_MAKE && ev->make.what.type == TYPE_DIR && !inode_none(at.in.shared))
		route_watch(u, at.in.shared, name);
	route_begin(u);
	e = route_dir(u, asked, private, dir);
	if (!e)
		e = host_step(host_of(u, private), ev);
	*dir = asked;
	finish(u, asked, name, e);
	return e;
}

/* A SQLite journal is in the tree of its database.  In the private tree it is an ordinary file. */
static enum err make_journal(struct unionfs *u, struct event *ev)
{
	const bool private = trees_host(u->trees, ev->make.database) != u->host;

	if (private)
		ev->make.sidecar = MAKE_NO_SIDECAR;
	return put(u, ev, &ev->make.dir, ev->make.name, private);
}

static bool is_or_would_be_ignored(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	struct entry_at at;
	struct ruling r;

	if (look(u, dir, name, &at))
		return false;
	if (at.is)
		return at.private && !at.dir && !at.socket;
	return !rules_judge(u->rules, dir, name, false, &r) && r.ignored;
}

/* The subject is a part of the name, or empty. */
static bool is_subject_ignored(struct unionfs *u, struct inode_id dir, struct bytes name,
			       struct bytes subject)
{
	if (!subject.len || bytes_prefix(name, bytes_text(NAME_UNNAMED_PREFIX)))
		return false;
	if (is_or_would_be_ignored(u, dir, subject))
		return true;
	/* vim and rsync add no second dot, so ".env.swp" is the swap file of "env" or of ".env". */
	return name.at[0] == '.' && subject.at == name.at + 1 &&
	       is_or_would_be_ignored(u, dir, (struct bytes){name.at, subject.len + 1});
}

bool route_is_editor_file_of_ignored(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	return is_subject_ignored(u, dir, name,
				  toolfile_subject(name, TOOLFILE_SCRATCH | TOOLFILE_BACKUP));
}

bool route_is_rsync_name_of_ignored(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	return is_subject_ignored(u, dir, name, toolfile_rsync_subject(name));
}

/* Judge a name that the calling thread is about to make. */
static enum err judge_new(struct unionfs *u, struct inode_id dir, struct bytes name, bool is_dir,
			  struct ruling *ret)
{
	const enum err e = unionfs_checkouts_is_running(u)
				   ? rules_judge_checkout(u->rules, dir, name, is_dir, ret)
				   : rules_judge(u->rules, dir, name, is_dir, ret);

	if (e || is_dir || ret->ignored || ret->fixed || ret->is_checkout)
		return e;
	ret->ignored = route_is_editor_file_of_ignored(u, dir, name) ||
		       (context_is_mkstemp() && route_is_rsync_name_of_ignored(u, dir, name));
	ret->is_undecided &= !ret->ignored;
	return ERR_OK;
}

/* Return true if a rename can make a new file of a directory an ignored one. */
static bool may_become_ignored(struct unionfs *u, struct inode_id dir, const struct ruling *ruling)
{
	if (ruling->any || hostcolleagues_get(u->host) != COLLEAGUES_NONE)
		return true;
	return !route_is_only_shared(u, dir);
}

/* Return true if a name is that of an existing ignored file, plus one extension. */
static bool extends_ignored_name(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	const uint8_t *dot = name.len ? memrchr(name.at, '.', name.len) : NULL;
	struct entry_at at;

	if (!dot || dot == name.at)
		return false;
	if (look(u, dir, (struct bytes){name.at, (size_t)(dot - name.at)}, &at))
		return false;
	return at.is && at.private && !at.dir;
}

/* Return true if a directory has a person's own .env. */
static bool has_personal_file(struct unionfs *u, struct inode_id dir)
{
	const struct bytes stem = bytes_text(".env");
	struct shown last = {.name = ".enu\xff", .name_len = 5}, s; /* just before the stem */
	bool has = false;
	struct twins in;

	if (hostcolleagues_get(u->host) == COLLEAGUES_NONE)
		return false;
	trees_lock(u->trees);
	struct view *v = node_view(host_node(trees_private(u->trees)));
	const bool has_twin = !trees_twins(u->trees, dir, &in) && !inode_none(in.private);

	while (has_twin && !has &&
	       !view_next(v, in.private, (struct bytes){last.name, last.name_len}, &s) &&
	       bytes_prefix((struct bytes){s.name, s.name_len}, stem)) {
		has = s.type == TYPE_FILE && envfile_is_name((struct bytes){s.name, s.name_len});
		last = s;
	}
	trees_unlock(u->trees);
	return has;
}

/* Tell the replica whether a new shared file may be the next contents of an ignored one. */
static void describe_neighbors(struct unionfs *u, struct event *ev, struct bytes name,
			       const struct ruling *ruling)
{
	if (ev->make.what.type != TYPE_FILE || route_is_only_shared(u, ev->make.dir))
		return;
	ev->make.extends_ignored = extends_ignored_name(u, ev->make.dir, name);
	ev->make.is_beside_personal = !ruling->is_checkout && has_personal_file(u, ev->make.dir);
}

static enum err make_build_dir(struct unionfs *u, struct event *ev)
{
	const struct attr_value mark = {
		.field = ATTR_XATTR,
		.xattr = {bytes_text(TREES_BUILD_KEY), bytes_text(BUILDS_MARK)}};
	const struct make asked = ev->make.what;
	auto_wr attrs = {0};

	wr_raw(&attrs, &mark, sizeof(mark));
	for (uint32_t k = 0; k < asked.attrs_count; k++)
		wr_raw(&attrs, &asked.attrs[k], sizeof(mark));
	if (attrs.bad)
		return fail(ERR_NOMEM);
	ev->make.what.attrs = (const void *)attrs.at;
	ev->make.what.attrs_count++;
	const enum err e = put(u, ev, &ev->make.dir, ev->make.name, true);

	ev->make.what = asked;
	return e;
}

static enum err make(struct unionfs *u, struct event *ev)
{
	const struct bytes name = ev->make.what.unnamed ? (struct bytes){NULL, 0} : ev->make.name;
	struct ruling v;
	enum err e = judge_new(u, ev->make.dir, name, ev->make.what.type == TYPE_DIR, &v);

	if (route_check_trashinfo(u, ev->make.dir, name))
		return fail(ERR_EXIST);
	/* A program's directory was trashed under it.  Fail as after "rm -r", and hide no work. */
	if (v.trash && trashinfo_is_in_foreign(u->trees, ev->make.dir))
		return fail(ERR_NOENT);
	if (e)
		return e;
	if (ev->make.what.type == TYPE_DIR && v.build == RULING_BUILD_DIR)
		return make_build_dir(u, ev);
	if (ev->make.what.type != TYPE_DIR && name.len && !v.fixed && !v.is_checkout &&
	    !v.is_personal && v.build != RULING_BUILD_TRACKED &&
	    as_it_was(u, ev->make.dir, name, &v.ignored))
		v.is_undecided = false;
	const bool is_undecided = v.is_undecided && ev->make.what.type == TYPE_FILE;
	const bool private = v.ignored || is_undecided || ev->make.what.type == TYPE_SOCKET;

	ev->make.may_wait = u->judges_fills;
	ev->make.has_rules = !private && may_become_ignored(u, ev->make.dir, &v);
	if (ev->make.has_rules)
		describe_neighbors(u, ev, name, &v);
	e = put(u, ev, &ev->make.dir, ev->make.name, private);
	if (!e && is_undecided)
		route_set_undecided(u, ev->make.inode, true);
	return e;
}

static bool is_socket(struct unionfs *u, struct inode_id inode)
{
	struct node_stat st;

	trees_lock(u->trees);
	const bool is = !trees_stat(u->trees, inode, 0, &st) && st.a.type == TYPE_SOCKET;

	trees_unlock(u->trees);
	return is;
}

static bool is_unnamed(struct unionfs *u, struct inode_id inode)
{
	struct node_stat st;

	trees_lock(u->trees);
	const bool is = !trees_stat(u->trees, inode, 0, &st) && !st.a.nlink;

	trees_unlock(u->trees);
	return is;
}

/* Return true if a rule or its directory ignores all new files there, or most of them. */
static bool is_ignored_dir(struct unionfs *u, struct inode_id dir)
{
	struct ruling r;

	return rules_judge(u->rules, dir, bytes_text(""), true, &r) || r.ignored ||
	       r.build != RULING_NO_BUILD;
}

/* Keep an ignored file so if its new name is that of a backup.  *there is the ruling for the name.
 */
static void judge_backup(struct unionfs *u, const struct shown *file, struct bytes name,
			 struct ruling *there)
{
	if (there->ignored || there->fixed || there->is_checkout)
		return;
	if (file->type == TYPE_DIR || trees_host(u->trees, file->id) == u->host)
		return;
	trees_lock(u->trees);
	const bool is_undecided = route_is_undecided(u, file->id);

	trees_unlock(u->trees);
	if (is_undecided)
		return;
	/* A finished file leaves such a directory, as in "mv dist/app app-1.0". */
	if (is_ignored_dir(u, file->at))
		return;
	if (!backups_keep(u->trees, file, name))
		return;
	there->ignored = true;
	there->is_undecided = false;
}

static enum err link_name(struct unionfs *u, struct event *ev)
{
	struct ruling v;
	struct shown file;
	const enum err e = judge_new(u, ev->link.dir, ev->link.name, false, &v);
	const bool private = trees_host(u->trees, ev->link.inode) != u->host;

	if (!e && private) {
		trees_lock(u->trees);
		const bool has_name = !trees_find(u->trees, ev->link.inode, 0, &file);

		trees_unlock(u->trees);
		if (has_name)
			judge_backup(u, &file, ev->link.name, &v);
	}
	if (!e && v.is_undecided) /* Only a file that is shared already stays so. */
		v.ignored = private || is_unnamed(u, ev->link.inode);
	if (e || (v.ignored != private && !v.trash && !(private && is_socket(u, ev->link.inode))))
		return e ? e : fail(ERR_XDEV);
	return put(u, ev, &ev->link.dir, ev->link.name, private);
}

static enum err remove_twin(struct unionfs *u, const struct entry_at *at, struct bytes name)
{
	struct event ev = {.kind = EV_RMDIR, .name = {at->in.private, name}};
	struct shown s;

	if (!at->twinned)
		return ERR_OK;
	trees_lock(u->trees);
	const bool has_shared_entry =
		!view_next(trees_view(u->trees, at->inode), at->inode, (struct bytes){NULL, 0}, &s);

	trees_unlock(u->trees);
	if (has_shared_entry) /* The removal will fail, so the twin must keep its mark. */
		return fail(ERR_NOTEMPTY);
	return host_step(trees_private(u->trees), &ev);
}

/* Unlink a name that can only be shared, without looking it up first. */
static enum err unlink_shared(struct unionfs *u, struct event *ev)
{
	const enum err e = host_step(u->host, ev);

	if (e)
		return e;
	pthread_mutex_lock(&u->twins_lock);
	vacate(u, ev->name.dir, ev->name.name, &(struct entry_at){.is = true});
	pthread_mutex_unlock(&u->twins_lock);
	return ERR_OK;
}

enum err route_remove_name(struct unionfs *u, const struct event *asked)
{
	struct event ev = *asked;
	struct entry_at at;

	if (!trees_private(u->trees) && !rules_are_there(u->rules))
		return host_step(u->host, &ev);
	if (ev.kind == EV_UNLINK && route_is_only_shared(u, ev.name.dir))
		return unlink_shared(u, &ev);
	route_begin(u);
	enum err e = look(u, ev.name.dir, ev.name.name, &at);
	if (!e && !at.is)
		e = fail(ERR_NOENT);
	if (!e && ev.kind == EV_RMDIR)
		e = remove_twin(u, &at, ev.name.name);
	if (!e)
		vacate(u, ev.name.dir, ev.name.name, &at);
	ev.name.dir = at.private ? at.in.private : at.in.shared;
	if (!e)
		e = host_step(host_of(u, at.private), &ev);
	finish(u, asked->name.dir, ev.name.name, e);
	return e;
}

struct renaming {
	struct entry_at from, to;
	struct ruling here, there;
};

static enum err look_at_both(struct unionfs *u, const struct event *ev, struct renaming *r)
{
	trees_lock(u->trees);
	enum err e = look_locked(u, ev->rename.from_dir, ev->rename.from, &r->from);

	if (!e)
		e = r->from.is ? look_locked(u, ev->rename.to_dir, ev->rename.to, &r->to)
			       : fail(ERR_NOENT);
	trees_unlock(u->trees);
	return e;
}

/* What is shared although a rule matches it stays so, as with git mv. */
static enum err check_rename(const struct event *ev, const struct renaming *r)
{
	const unsigned flags = ev->rename.flags;
	const bool stays = !r->from.private && r->here.ignored && !r->there.fixed &&
			   !inode_none(r->to.in.shared);
	const bool waits = r->from.private && !r->from.dir && r->there.is_undecided;
	const bool private = r->to.is && (!r->to.socket || flags & LOCAL_EXCHANGE)
				     ? r->to.private
				     : waits || r->to.white || (r->there.ignored && !stays);
	const bool keeps_tree = (r->there.trash || r->from.socket) && !(flags & LOCAL_EXCHANGE);

	if (flags & (r->to.is ? LOCAL_NOREPLACE : LOCAL_EXCHANGE))
		return fail(r->to.is ? ERR_EXIST : ERR_NOENT);
	if (keeps_tree && r->there.trash && !r->here.trash && r->to.is && !r->to.private)
		return fail(ERR_EXIST); /* it may have arrived after the name was reserved */
	if (!(flags & LOCAL_EXCHANGE) && r->to.is && r->from.dir != r->to.dir)
		return fail(r->to.dir ? ERR_ISDIR : ERR_NOTDIR);
	if ((private != r->from.private && !keeps_tree) ||
	    (flags & LOCAL_EXCHANGE && (r->from.twinned || r->to.twinned)))
		return fail(ERR_XDEV);
	return ERR_OK;
}

/* If the twin cannot follow, relocate.c tries again. */
static enum err move(struct unionfs *u, const struct event *asked, const struct renaming *r)
{
	struct event ev = *asked, twin = *asked;
	enum err e = ERR_OK;

	if (r->from.private || !inode_equal(r->to.in.shared, asked->rename.to_dir))
		e = route_dir(u, asked->rename.to_dir, r->from.private, &ev.rename.to_dir);
	ev.rename.from_dir = r->from.private ? r->from.in.private : r->from.in.shared;
	twin.rename.from_dir = r->from.in.private;
	if (!e && r->from.twinned)
		e = route_dir(u, asked->rename.to_dir, true, &twin.rename.to_dir);
	if (!e)
		e = remove_twin(u, &r->to, ev.rename.to);
	if (!e && r->from.socket && r->to.is && !r->to.private)
		e = host_step(u->host, &(struct event){.kind = EV_UNLINK,
						       .name = {r->to.in.shared, ev.rename.to}});
	if (!e && r->to.private && !r->from.private) /* a socket, or in the trash */
		e = host_step(trees_private(u->trees),
			      &(struct event){.kind = r->to.dir ? EV_RMDIR : EV_UNLINK,
					      .name = {r->to.in.private, ev.rename.to}});
	if (r->from.twinned || (r->from.private && r->from.dir))
		route_watch(u, r->to.in.shared, ev.rename.to);
	if (!e)
		e = host_step(host_of(u, r->from.private), &ev);
	if (e || !r->from.twinned || !host_step(trees_private(u->trees), &twin))
		return e;
	u->may_be_misplaced = true;
	nodes_all_due(u->nodes);
	lists_changed(u->lists, 0);
	notify_kick(u->notify);
	return ERR_OK;
}

/* Return true if a rename is of a shared .env that git does not track.  A tracked one is shared
 * only for the sake of its path. */
static bool is_team_env_file(struct unionfs *u, const struct event *ev)
{
	struct entry_at from;
	auto_wr path = {0};

	if (!envfile_is_name(ev->rename.from))
		return false;
	if (look(u, ev->rename.from_dir, ev->rename.from, &from) || !from.is || from.private)
		return false;
	trees_lock(u->trees);
	const enum err e = trees_path(u->trees, ev->rename.from_dir, &path);

	trees_unlock(u->trees);
	wr_bytes(&path, ev->rename.from);
	wr_u8(&path, 0);
	return !e && !path.bad && !rules_is_tracked(u->rules, wr_view(&path));
}

static enum err judge_both(struct unionfs *u, const struct event *ev, bool is_dir,
			   struct renaming *r)
{
	const enum err e = judge_new(u, ev->rename.to_dir, ev->rename.to, is_dir, &r->there);

	/* Cargo renames its directory into place.  One without a marker is somebody's work. */
	if (!e && r->there.build == RULING_BUILD_DIR && !r->from.private &&
	    !builds_has_marker(u->trees, ev->rename.from_dir, ev->rename.from))
		r->there.ignored = false;
	/* Moving the team's .env must not take it from the team. */
	if (!e && r->there.is_personal && is_team_env_file(u, ev))
		r->there.ignored = false;
	if (!e && !is_dir && trees_private(u->trees)) {
		struct shown file;

		trees_lock(u->trees);
		const bool exists =
			!trees_lookup(u->trees, ev->rename.from_dir, ev->rename.from, &file);

		trees_unlock(u->trees);
		if (exists)
			judge_backup(u, &file, ev->rename.to, &r->there);
	}
	r->here.ignored = false;
	if (e || !r->there.ignored)
		return e;
	return rules_judge(u->rules, ev->rename.from_dir, ev->rename.from, is_dir, &r->here);
}

/* Check and execute a rename, after route_begin() and look_at_both(). */
static enum err rename_entry(struct unionfs *u, const struct event *ev, const struct renaming *r)
{
	enum err e = check_rename(ev, r);

	if (e)
		return e;
	if (!(ev->rename.flags & LOCAL_EXCHANGE))
		vacate(u, ev->rename.from_dir, ev->rename.from, &r->from);
	/* The save of an ignored file must not be shared when the rules have been read. */
	if (r->from.is_undecided && r->to.private && !r->to.is_undecided)
		route_set_undecided(u, r->from.inode, false);
	e = move(u, ev, r);
	if (r->from.private || r->from.twinned || !inode_none(r->to.in.private))
		leave(u, ev->rename.to_dir, ev->rename.to, !e);
	return e;
}

/* Rename a directory, or exchange a file with one, while no other request runs (I1). */
static enum err rename_alone(struct unionfs *u, const struct event *ev, struct renaming *r)
{
	enum err e = r->from.dir ? judge_both(u, ev, true, r) : ERR_OK;

	if (e)
		return e;
	const enum context_lock_mode had = context_lock(u->turns, CONTEXT_EXCLUSIVE);

	route_begin(u);
	e = look_at_both(u, ev, r);
	if (!e)
		e = rename_entry(u, ev, r);
	finish(u, ev->rename.from_dir, ev->rename.from, e);
	context_lock(u->turns, had);
	return e;
}

/* Most renames are of files, so ask the rules about a file before looking at the names. */
static enum err rename_name(struct unionfs *u, struct event *ev)
{
	struct renaming r;
	enum err e = judge_both(u, ev, false, &r);

	if (e)
		return e;
	if (!r.there.any && !r.there.ignored && !trees_private(u->trees) &&
	    builddir_name_of(ev->rename.to) == BUILDDIR_NAME_NONE)
		return host_step(u->host, ev);
	route_begin(u);
	e = look_at_both(u, ev, &r);
	if (!e && (r.from.dir || r.to.dir)) {
		pthread_mutex_unlock(&u->twins_lock);
		return rename_alone(u, ev, &r);
	}
	if (!e)
		e = rename_entry(u, ev, &r);
	finish(u, ev->rename.from_dir, ev->rename.from, e);
	return e;
}

enum err route_step(struct unionfs *u, struct event *ev)
{
	switch ((int)ev->kind) {
	case EV_MAKE:
		return ev->make.sidecar ? make_journal(u, ev) : make(u, ev);
	case EV_LINK:
		return link_name(u, ev);
	case EV_RENAME:
		return rename_name(u, ev);
	default:
		return route_remove_name(u, ev);
	}
}
