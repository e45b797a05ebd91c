// SPDX-License-Identifier: MIT
/*
 * edit.c - see edit.h
 *
 * A request has the permissions of the daemon's user.  Root counts as the owner of everything.  No
 * symbolic link is followed.  Ignored names are refused alike whether they exist or not: such files
 * have no history, and are private.
 */
#include "daemon/rpc/edit/edit.h"
#include "base/cleanup.h"
#include "codec/xattr_list.h"
#include "daemon/rpc/entry_stamp.h"
#include "daemon/rpc/history/version_request.h"
#include "fuse/acl.h"
#include "fuse/union/clutter.h"
#include "fuse/union/unionfs_probe.h"
#include "fuse/union/unionfs_rules.h"
#include "os/clock.h"
#include "replica/claims.h"
#include "replica/content/protection.h"
#include "replica/content/sidecars.h"
#include "replica/special/repo.h"
#include <sys/stat.h>
#include <unistd.h>

#define MUTEX_SECONDS 5 /* "leave" holds the daemon's mutex while it waits for this request */

enum err edit_refuse(struct asked *a, enum err e, const char *reason)
{
	(void)folders_failed(&a->say, EXIT_REFUSED, "%s", reason);
	return fail(e);
}

enum err edit_flush(const struct asked *a)
{
	return field_flag(a->parameters, "no_flush") ? ERR_OK : host_fsync(a->folder->host);
}

enum exits edit_end(struct asked *a, enum err e)
{
	if (!e && a->changes_tree)
		e = edit_flush(a);
	if (e && !a->say.text[0])
		(void)edit_refuse(a, e,
				  e == ERR_EXIST ? "the name is already in use" : err_text(e));
	if (e == ERR_EXIST || e == ERR_STALE || e == ERR_NOTEMPTY)
		return EXIT_CONFLICT;
	return e == ERR_AGAIN ? EXIT_TIME : exits_of(e);
}

/* ---- permissions ---- */

static bool preserves_owners(const struct edit *edit)
{
	const struct conf_folder *c = conf_folder(&edit->a->d->conf, edit->a->folder->name);

	return c && c->owner == CONF_OWNER_PRESERVE;
}

bool edit_is_owner(const struct edit *edit, const struct view_attr *a)
{
	char author[MEMBER_NAME_MAX + 1];

	if (!a->has_owner) /* It belongs to the user of each device. */
		return true;
	if (geteuid() == 0 || a->uid == geteuid())
		return true;
	if (preserves_owners(edit))
		return false;
	/* Without that setting, an owner counts only on the device that made the entry. */
	return !node_author(host_node(edit->host), a->id.inc, author);
}

static enum err check_directory(const struct edit *edit, unsigned wanted, struct view_attr *ret)
{
	struct view *v = node_view(host_node(edit->host));
	const enum err e = view_stat(v, edit->at.parent, ret);
	struct bytes acl;

	if (e)
		return e;
	if (ret->type != TYPE_DIR)
		return fail(ERR_NOTDIR);
	if (edit_is_owner(edit, ret) && edit_is_confined(edit->a))
		return ERR_OK; /* The author of the change has not seen the mode. */
	if (edit_is_owner(edit, ret))
		return (ret->mode >> 6 & wanted) == wanted ? ERR_OK : fail(ERR_REFUSED);
	if (view_xattr(v, ret->id, bytes_text(ACL_ACCESS), &acl))
		acl = bytes_text("");
	return acl_permits(acl, ret->mode, ret->gid, wanted) ? ERR_OK : fail(ERR_REFUSED);
}

static enum err look_up(struct edit *edit, struct node *n)
{
	const enum err e = view_lookup(node_view(n), edit->at.parent, edit->at.name, &edit->entry);

	edit->exists = !e;
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	if (edit_is_confined(edit->a)) /* The client has the stamps of "tree_feed". */
		return entry_stamp_stat(n, &edit->entry, &edit->st);
	return node_stat(n, edit->entry.id, 0, &edit->st);
}

static enum err check_writable(const struct edit *edit, struct node *n, struct view_attr *ret_dir)
{
	if (!node_may_write(n))
		return fail(ERR_ROFS);
	return check_directory(edit, W_OK | X_OK, ret_dir);
}

/* Return true if the sticky bit of its directory protects the entry from this user. */
static bool is_sticky(const struct edit *edit, const struct view_attr *dir)
{
	assert(edit->exists);
	if (!(dir->mode & S_ISVTX))
		return false;
	return !edit_is_owner(edit, dir) && !edit_is_owner(edit, &edit->st.a);
}

bool edit_is_confined(const struct asked *a)
{
	return json_object_get(a->parameters, "within");
}

/* The path may lead elsewhere by now, because a directory on it has been renamed. */
static enum err check_within(const struct edit *edit, struct view *v)
{
	struct inode_id top;
	struct shown dir = {.at = edit->at.parent};

	if (!version_request_parse_id(field_text(edit->a->parameters, "within"), &top.inc, &top.op))
		return fail(ERR_INVAL);
	while (!inode_equal(dir.at, top))
		if (inode_equal(dir.at, INODE_ROOT) || view_find(v, dir.at, &dir))
			return edit_refuse(edit->a, ERR_STALE, "its directory was moved");
	return ERR_OK;
}

/* Refuse to take a file from a program, or to replace a version that the client has not seen.  A
 * stamp does not show the latter while a reader stays on an earlier version. */
static enum err check_confined(const struct edit *edit, struct node *n)
{
	const char *seen = method_text(edit->a, "version");
	struct view_attr attr;
	struct dot version;
	enum err e = check_within(edit, node_view(n));

	if (e || !edit->exists || edit->entry.type != TYPE_FILE)
		return e;
	if (node_is_open_for_writing(n, edit->entry.id) || edit->st.unsealed)
		return edit_refuse(edit->a, ERR_AGAIN, "a program has the file open for writing");
	if (!seen || !version_request_parse_id(seen, &version.inc, &version.op))
		return ERR_OK;
	e = view_stat(node_view(n), edit->entry.id, &attr);
	if (!e && dot_compare(attr.version, version) != 0)
		return edit_refuse(edit->a, ERR_STALE, "the file has changed");
	return e;
}

/* Refuse to separate a database from a journal that it needs. */
static enum err check_database(struct edit *edit, struct node *n)
{
	const enum database_state state = node_database(n, edit->entry.id);

	edit->has_journal = state != DATABASE_FREE;
	if (!edit->has_journal)
		return ERR_OK;
	if (!edit_is_confined(edit->a) || node_is_open_for_writing(n, edit->entry.id))
		return edit_refuse(edit->a, ERR_REFUSED,
				   "a database is in use. Close its program first.");
	if (state == DATABASE_PUBLISHED) /* Its version has all that the journal has. */
		return ERR_OK;
	return edit_refuse(edit->a, ERR_REFUSED,
			   "a database has commits that are only in its journal. Open it with its "
			   "program, and close it.");
}

/* Check that an EV_UNLINK names a journal that has no database. */
static enum err check_orphan(void *event, struct node *n)
{
	const struct event *ev = event;
	struct shown s;

	if (!name_ok(ev->name.name) || node_lookup(n, ev->name.dir, ev->name.name, &s))
		return ERR_NOENT;
	return sidecars_is_id(s.id) && inode_none(node_database_of(n, s.id)) ? ERR_OK : ERR_NOENT;
}

enum err edit_remove_journals(struct edit *edit)
{
	static const char *const suffixes[] = {"-wal", "-shm", "-journal"};
	char name[NAME_BYTES_MAX + 16];

	for (size_t i = 0; edit->has_journal && i < ARRAY_LEN(suffixes); i++) {
		(void)snprintf(name, sizeof(name), "%.*s%s", (int)edit->at.name.len,
			       (const char *)edit->at.name.at, suffixes[i]);
		struct event ev = {.kind = EV_UNLINK,
				   .by_daemon = true,
				   .name = {edit->at.parent, bytes_text(name)}};
		const enum err e = host_step_if(edit->host, &ev, check_orphan, &ev);

		if (e && e != ERR_NOENT)
			return e;
	}
	return ERR_OK;
}

enum err edit_check_name(void *arg, struct node *n)
{
	struct edit *edit = arg;
	struct view_attr dir = {0};
	enum err e = check_writable(edit, n, &dir);

	if (e)
		return e;
	e = look_up(edit, n);
	if (e)
		return e;
	if (edit->exists && is_sticky(edit, &dir))
		return fail(ERR_PERM);
	e = edit->exists ? check_database(edit, n) : ERR_OK;
	if (e)
		return e;
	if (claims_protect(n, edit->at))
		return edit_refuse(edit->a, ERR_REFUSED, "another computer has claimed the file");
	return edit_is_confined(edit->a) ? check_confined(edit, n) : ERR_OK;
}

enum err edit_check_entry(void *arg, struct node *n)
{
	struct edit *edit = arg;
	const enum err e = edit_check_name(edit, n);

	if (e || !edit->exists)
		return e;
	if (!(edit->st.a.mode & 0222) && !edit_is_confined(edit->a))
		return edit_refuse(edit->a, ERR_REFUSED, "it is read-only");
	return ERR_OK;
}

/* ---- paths ---- */

bool edit_is_protected(const struct asked *a, struct bytes name)
{
	return field_flag(a->parameters, "protect_settings") &&
	       (bytes_prefix(name, bytes_text(".peerfs")) || repo_system_of(name) == REPO_GIT);
}

static enum err follow_path(struct edit *edit)
{
	const char *rest = edit->path;
	struct view_attr dir;
	enum err e;

	assert(rest[0] == '/');
	edit->entry.id = INODE_ROOT;
	host_lock(edit->host);
	struct node *n = host_node(edit->host);

	do {
		rest++;
		edit->at =
			(struct place){edit->entry.id, {(const uint8_t *)rest, strcspn(rest, "/")}};
		rest += edit->at.name.len;
		e = check_directory(edit, X_OK, &dir);
		e = e ? e : look_up(edit, n);
	} while (!e && edit->exists && *rest);
	if (!e)
		e = check_writable(edit, n, &dir);
	host_unlock(edit->host);
	edit->lacks_parent = *rest;
	return e;
}

/* Keep the folder mounted or unmounted until release_files().  *ret is NULL without a mount. */
static enum err hold_files(const struct edit *edit, struct unionfs **ret)
{
	const struct timespec until = {.tv_sec = clock_wall_ms() / 1000 + MUTEX_SECONDS};
	struct daemon *d = edit->a->d;

	if (pthread_mutex_timedlock(&d->mutex, &until) != 0)
		return fail(ERR_AGAIN);
	*ret = folders_hold_files(d, loop_get(d->loop, edit->a->folder->name));
	if (*ret || !edit->a->folder->mount)
		return ERR_OK;
	(void)pthread_mutex_unlock(&d->mutex);
	return fail(ERR_AGAIN);
}

static void release_files(const struct edit *edit, struct unionfs *files)
{
	if (files)
		unionfs_rules_end(files);
	(void)pthread_mutex_unlock(&edit->a->d->mutex);
}

static enum err probe(struct edit *edit, bool is_dir, struct unionfs_probe *ret)
{
	struct unionfs *files = NULL;
	enum err e = hold_files(edit, &files);

	if (e)
		return e;
	e = unionfs_probe(files, edit->host, edit->path, is_dir, ret);
	release_files(edit, files);
	return e;
}

/* Without a mount, ignored entries do not follow renames, so they are left alone. */
bool edit_holds_only_clutter(struct edit *edit)
{
	struct unionfs *files = NULL;

	if (!edit->exists || hold_files(edit, &files))
		return false;
	const bool is_all = files && clutter_is_all(files, edit->entry.id);

	release_files(edit, files);
	return is_all;
}

enum err edit_remove_clutter(struct edit *edit, struct inode_id dir)
{
	struct unionfs *files = NULL;
	enum err e = hold_files(edit, &files);

	if (e)
		return e;
	e = files ? clutter_remove(files, dir) : fail(ERR_AGAIN);
	release_files(edit, files);
	return e;
}

static bool is_valid_path(const struct asked *a, const char *path)
{
	if (path[0] != '/') /* That includes the root, which has no name to change. */
		return false;
	if (paths_is_within(path, "/.peerfs")) /* The mount provides this directory. */
		return false;
	while (*path++) {
		const struct bytes name = {(const uint8_t *)path, strcspn(path, "/")};

		if (!name_ok(name) || edit_is_protected(a, name))
			return false;
		path += name.len;
	}
	return true;
}

enum err edit_begin(struct asked *a, const char *path, bool is_dir, struct edit *ret)
{
	struct unionfs_probe found = {0};

	*ret = (struct edit){.a = a, .host = a->folder->host, .path = path};
	if (!is_valid_path(a, path))
		return edit_refuse(a, ERR_REFUSED, "the name is invalid, too long or reserved");
	enum err e = follow_path(ret);

	if (e)
		return e;
	assert(!ret->exists || !ret->lacks_parent);
	e = probe(ret, ret->exists ? ret->entry.type == TYPE_DIR : is_dir, &found);
	ret->is_ignored = found.is_ignored;
	ret->holds_ignored = found.holds_ignored;
	if (found.is_ignored)
		return edit_refuse(a, ERR_REFUSED, "that name is ignored, so it is not shared");
	return e;
}

/* ---- new entries ---- */

/* Call these two under the lock. */
static void copy_attributes(const struct edit *edit, struct make *what, struct wr *xattrs)
{
	const struct view_attr *old = &edit->st.a;
	struct bytes acl;

	what->mode = old->mode & 0777;
	what->has_owner = old->has_owner;
	what->uid = edit_is_owner(edit, old) ? old->uid : geteuid();
	what->gid = old->gid;
	if (!view_xattr(node_view(host_node(edit->host)), old->id, bytes_text(ACL_ACCESS), &acl))
		xattr_list_put(xattrs, bytes_text(ACL_ACCESS), acl);
}

static void inherit_attributes(const struct edit *edit, struct make *what, struct wr *xattrs)
{
	struct view *v = node_view(host_node(edit->host));
	auto_wr access = {0};
	struct view_attr dir;
	struct bytes acl;
	const bool is_setgid = !view_stat(v, edit->at.parent, &dir) && dir.mode & S_ISGID;

	what->mode = what->type == TYPE_DIR ? 0777 | (is_setgid ? S_ISGID : 0) : 0666;
	what->has_owner = preserves_owners(edit) || (is_setgid && dir.has_owner);
	what->uid = geteuid();
	what->gid = is_setgid && dir.has_owner ? dir.gid : getegid();
	if (what->type == TYPE_SYMLINK) {
		what->mode = 0777;
		return;
	}
	if (view_xattr(v, edit->at.parent, bytes_text(ACL_DEFAULT), &acl) || !acl_sound(acl)) {
		what->mode &= ~(uint32_t)field_number(edit->a->parameters, "umask");
		return;
	}
	wr_bytes(&access, acl);
	xattrs->bad = access.bad;
	if (!access.bad && !acl_inherit(access.at, access.len, &what->mode))
		xattr_list_put(xattrs, bytes_text(ACL_ACCESS), wr_view(&access));
	if (what->type == TYPE_DIR)
		xattr_list_put(xattrs, bytes_text(ACL_DEFAULT), acl);
}

enum err edit_make(struct edit *edit, struct event *ev, bool replaces)
{
	auto_wr xattrs = {0};

	host_lock(edit->host);
	if (replaces && edit->exists)
		copy_attributes(edit, &ev->make.what, &xattrs);
	else
		inherit_attributes(edit, &ev->make.what, &xattrs);
	host_unlock(edit->host);
	if (!edit->lacks_parent && json_object_get(edit->a->parameters, "mode"))
		ev->make.what.mode = (ev->make.what.mode & ~0777U) |
				     ((uint32_t)field_number(edit->a->parameters, "mode") & 0777);
	if (method_text(edit->a, "via"))
		xattr_list_put(&xattrs, bytes_text(PROTECTION_VIA_KEY),
			       bytes_text(method_text(edit->a, "via")));
	if (replaces && field_flag(edit->a->parameters, "continues"))
		xattr_list_put(&xattrs, bytes_text(EDIT_CONTINUES_KEY), bytes_text("1"));
	ev->kind = EV_MAKE;
	ev->by_daemon = edit->a->changes_tree = true;
	ev->make.dir = edit->at.parent;
	ev->make.what.xattrs = wr_view(&xattrs);
	if (xattrs.bad)
		return fail(ERR_NOMEM);
	const enum err e = ev->make.what.unnamed
				   ? host_step(edit->host, ev)
				   : host_step_if(edit->host, ev, edit_check_name, edit);

	if (e || !edit_is_confined(edit->a))
		return e;
	if (!edit->a->result)
		edit->a->result = json_object();
	field_set(edit->a->result, "id", version_request_id(ev->make.inode.inc, ev->make.inode.op));
	return ERR_OK;
}

enum err edit_make_parents(struct edit *edit)
{
	enum err e = ERR_OK;

	while (!e && edit->lacks_parent) {
		struct event ev = {.make = {.name = edit->at.name, .what.type = TYPE_DIR}};

		if (!field_flag(edit->a->parameters, "parents"))
			return edit_refuse(edit->a, ERR_NOENT, "there is no such directory");
		e = edit_make(edit, &ev, false);
		const bool was_made_meanwhile = e == ERR_EXIST && edit->exists;

		if (!e || was_made_meanwhile)
			e = follow_path(edit);
	}
	return e;
}
