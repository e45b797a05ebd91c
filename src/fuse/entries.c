// SPDX-License-Identifier: MIT
/*
 * entries.c - the namespace: each request is one event, its answer what the tree shows then
 *
 * The kernel holds the directories' locks meanwhile and changes its own cache as the request says:
 * the names and their inodes are the request's operands (cache/policy.h).
 */
#include "fuse/entries.h"
#include "base/cleanup.h"
#include "fuse/acl.h"
#include "fuse/callers.h"
#include "fuse/dotpeerfs.h"
#include "fuse/exit_check.h"
#include "fuse/journals.h"
#include "fuse/poke.h"
#include "fuse/union/unionfs_checkouts.h"
#include "fuse/union/unionfs_personal.h"
#include "fuse/union/unionfs_tracked.h"
#include "replica/content/sidecars.h"
#include <linux/fuse.h>
#include <sys/stat.h>

/*
 * "." and ".." are asked for file handles, of nodes that the kernel may have forgotten, or had
 * before a remount.
 */
static enum err lookup_handle(struct mount *m, fuse_ino_t nodeid, bool up,
			      struct fuse_entry_param *ret)
{
	struct inode_id inode;
	struct shown s = {0};
	bool open = false;

	enum err e = nodes_inode(m->nodes, nodeid, &inode, &open)
			     ? ERR_OK
			     : unionfs_by_ino(m->fs, nodeid, &inode);
	if (!e && (up || !open)) /* what is open may have no name */
		e = unionfs_find(m->fs, inode, &s);
	if (!e && up && s.kind != SHOWN_ROOT)
		inode = s.at;
	return e ? e : answer_tell(m, 0, (struct bytes){NULL, 0}, inode, ret);
}

/*
 * Under the host's lock: whether the kernel may keep that dir has no such name.  Compilers, shells
 * and git ask for more of those than of others.  Not where changes are told of another directory;
 * nor while a removal may have to be repeated for watchers, which must reach us.
 */
static bool keeps_absent(struct mount *m, const struct known *dir, struct bytes name)
{
	bool due = false;
	const bool kept =
		m->expires && unionfs_is_itself(m->fs, dir->inode) &&
		!unionfs_has_hidden_names(m->fs) && !poke_is_busy(m->poke) &&
		nodes_tell_absent(m->nodes, &(struct nodes_place){dir->nodeid, name}, &due);

	if (due)
		notify_kick(m->notify);
	return kept;
}

void entries_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct mount *m = fuse_req_userdata(req);
	const bool up = strcmp(name, "..") == 0;
	struct fuse_entry_param entry;
	struct known dir;
	struct bytes b;

	if (up || strcmp(name, ".") == 0) {
		unionfs_lock(m->fs);
		enum err found = lookup_handle(m, parent, up, &entry);
		unionfs_unlock(m->fs);
		if (found)
			answer_error(req, found == ERR_NOENT ? ERR_STALE : found);
		else
			answer_entry(req, 0, (struct bytes){NULL, 0}, &entry);
		return;
	}
	enum err e = answer_name(name, &b);
	const bool may_be_virtual = dotpeerfs_is_name(parent, name);
	bool absent = false;
	if (!e)
		e = answer_node(m, parent, &dir);
	if (!e) {
		unionfs_lock(m->fs);
		e = answer_lookup(m, &dir, b, &entry);
		absent = e == ERR_NOENT && !may_be_virtual && keeps_absent(m, &dir, b);
		unionfs_unlock(m->fs);
	}
	if (absent)
		(void)fuse_reply_entry(req,
				       &(struct fuse_entry_param){.entry_timeout = MOUNT_TIMEOUT});
	else if (e == ERR_NOENT && may_be_virtual)
		dotpeerfs_lookup(req);
	else if (e)
		answer_error(req, e == ERR_INVAL ? ERR_NOENT : e);
	else
		answer_entry(req, parent, b, &entry);
}

static void forget(struct mount *m, uint64_t nodeid, uint64_t lookups)
{
	struct inode_id inode;

	if (nodeid == PASTNODES_TOP)
		poke_look_up_virtual(m->poke);
	if (pastnodes_is_tagged(nodeid))
		pastnodes_forget(m->past.tree.nodes, nodeid, lookups);
	nodes_forget(m->nodes, nodeid, lookups);
	if (!nodes_is_uncounted(m->nodes, nodeid, &inode))
		return;
	unionfs_lock(m->fs);
	if (inode_none(inode) || !unionfs_is_shown(m->fs, inode))
		nodes_let_go(m->nodes, nodeid);
	unionfs_unlock(m->fs);
}

void entries_forget(fuse_req_t req, fuse_ino_t nodeid, uint64_t lookups)
{
	struct mount *m = fuse_req_userdata(req);

	forget(m, nodeid, lookups);
	fuse_reply_none(req);
}

void entries_forget_multi(fuse_req_t req, size_t count, struct fuse_forget_data *forgets)
{
	struct mount *m = fuse_req_userdata(req);

	for (size_t k = 0; k < count; k++)
		forget(m, forgets[k].ino, forgets[k].nlookup);
	fuse_reply_none(req);
}

void entries_readlink(fuse_req_t req, fuse_ino_t nodeid)
{
	struct mount *m = fuse_req_userdata(req);
	char target[SYMLINK_BYTES_MAX + 1];
	struct node_stat s;
	struct known k;

	enum err e = answer_node(m, nodeid, &k);
	if (!e) {
		unionfs_lock(m->fs);
		e = unionfs_stat(m->fs, k.inode, 0, &s);
		if (!e && s.a.type != TYPE_SYMLINK)
			e = fail(ERR_INVAL);
		if (!e) {
			assert(s.a.target.len < sizeof(target));
			memcpy(target, s.a.target.at, s.a.target.len);
			target[s.a.target.len] = 0;
		}
		unionfs_unlock(m->fs);
	}
	if (e)
		answer_error(req, e == ERR_NOENT ? ERR_STALE : e);
	else
		(void)fuse_reply_readlink(req, target);
}

struct acls { /* that a new file gets */
	struct wr access, deflt;
	struct attr_value attrs[2];
};

/* What the default list of dir says of a new file in it, or else the caller's umask. */
static enum err inherit_lists(fuse_req_t req, const struct known *dir, struct make *what,
			      struct acls *ret)
{
	struct mount *m = fuse_req_userdata(req);
	struct bytes key = bytes_text(ACL_DEFAULT), list = {NULL, 0};

	unionfs_lock(m->fs);
	enum err e = unionfs_xattr(m->fs, dir->inode, key, &list);
	bool has = !e && acl_sound(list);
	if (has) {
		wr_bytes(&ret->access, list);
		wr_bytes(&ret->deflt, list);
	}
	unionfs_unlock(m->fs);
	if (ret->access.bad || ret->deflt.bad)
		return fail(ERR_NOMEM);
	if (!has) {
		what->mode &= ~fuse_req_ctx(req)->umask;
		return e == ERR_NODATA || e == ERR_NOENT ? ERR_OK : e;
	}
	what->attrs = ret->attrs;
	if (!acl_inherit(ret->access.at, ret->access.len, &what->mode))
		ret->attrs[what->attrs_count++] = (struct attr_value){
			.field = ATTR_XATTR,
			.xattr = {bytes_text(ACL_ACCESS), wr_view(&ret->access)}};
	if (what->type == TYPE_DIR)
		ret->attrs[what->attrs_count++] = (struct attr_value){
			.field = ATTR_XATTR, .xattr = {key, wr_view(&ret->deflt)}};
	return ERR_OK;
}

/* Owner, and what a setgid directory hands down. */
static enum err inherit(fuse_req_t req, const struct known *dir, struct make *what)
{
	struct mount *m = fuse_req_userdata(req);
	const struct fuse_ctx *c = fuse_req_ctx(req);
	struct view_attr a;

	unionfs_lock(m->fs);
	enum err e = unionfs_attr(m->fs, dir->inode, &a);
	e = e ? answer_dir_error(m, dir, e) : e;
	const bool has_group = !e && a.has_owner && answer_shows_owner(m, dir->inode);
	unionfs_unlock(m->fs);
	if (e)
		return e;
	bool setgid = a.mode & S_ISGID;
	if (setgid && what->type == TYPE_DIR)
		what->mode |= S_ISGID;
	/* Root can use any file, so its files stay usable for the user who mounted. */
	const bool is_own = !m->preserve_owner && (c->uid == m->uid || c->uid == 0);
	if (m->preserve_owner || (m->others && (!is_own || (setgid && has_group)))) {
		what->has_owner = true;
		what->uid = is_own ? m->uid : c->uid;
		what->gid = !setgid ? c->gid : has_group ? a.gid : m->gid;
	}
	return ERR_OK;
}

/* What is shown there; {0, 0}: nothing. */
static struct inode_id shown_at(struct mount *m, struct inode_id dir, struct bytes name)
{
	struct shown s;

	unionfs_lock(m->fs);
	const bool is = !unionfs_lookup(m->fs, dir, name, &s);
	unionfs_unlock(m->fs);
	return is ? s.id : (struct inode_id){0, 0};
}

static bool was_made(struct mount *m, struct event *ev)
{
	ev->make.inode = shown_at(m, ev->make.dir, ev->make.name);
	unionfs_lock(m->fs);
	const bool is = sidecars_is_id(ev->make.inode) ||
			unionfs_is_made_here(m->fs, ev->make.inode, ev->make.what.type);
	unionfs_unlock(m->fs);
	return is;
}

/* Whether what was under that name has left it. */
static bool has_left(struct mount *m, struct inode_id dir, struct bytes name)
{
	const struct ledger_entry *before = context_recovered(m->ledger, LEDGER_SWAP);
	const struct inode_id there = shown_at(m, dir, name);

	return inode_none(there) || (before && !inode_equal(before->inode, there));
}

static bool was_renamed(struct mount *m, const struct event *ev)
{
	return has_left(m, ev->rename.from_dir, ev->rename.from) &&
	       !inode_none(shown_at(m, ev->rename.to_dir, ev->rename.to));
}

/* Whether the daemon before has carried out a request that is repeated.  The kernel had found the
 * names as the operation needs them, and has held their directories since. */
static bool was_done(struct mount *m, struct event *ev)
{
	switch ((int)ev->kind) {
	case EV_MAKE:
		return was_made(m, ev);
	case EV_LINK:
		return inode_equal(shown_at(m, ev->link.dir, ev->link.name), ev->link.inode);
	case EV_RENAME:
		return was_renamed(m, ev);
	default:
		return has_left(m, ev->name.dir, ev->name.name);
	}
}

/* An exchange does not show whether it was made, nor does the going of what hid another: what was
 * before stands in the ledger. */
static struct ledger_entry *note_before(struct mount *m, struct inode_id dir, struct bytes name,
					bool exchange)
{
	struct ledger_entry e = {.kind = LEDGER_SWAP, .request = context_request_number()}, *had;

	if (!m->ledger)
		return NULL;
	had = context_recovered(m->ledger, LEDGER_SWAP);
	if (had || (!exchange && !unionfs_may_uncover(m->fs, dir)))
		return had;
	e.inode = shown_at(m, dir, name);
	return ledger_add(m->ledger, &e);
}

/* One step for an operation in dir; "not there" becomes ERR_STALE if dir itself is gone.  copy: as
 * for unionfs_change_name().  named: the inodes that the kernel has under
 * the event's names, or links to them; {0, 0} for none. */
static enum err step_in(struct mount *m, const struct known *dir, struct event *ev,
			const struct inode_id named[2], struct inode_id *copy)
{
	struct policy_operands operands = policy_names_of(ev);

	if (context_is_resent() && was_done(m, ev))
		return ERR_OK;
	if (unionfs_check_names(m->fs, &operands))
		return ERR_REFUSED;
	ev->caller = answer_caller(m);
	ev->program = ev->caller.program;
	ev->by_shell = callers_is_shell(ev->program,
					((const struct fuse_in_header *)context_request())->uid);
	if (ev->kind == EV_RENAME || ev->kind == EV_UNLINK)
		exit_check_siblings(m, ev->caller);
	lists_touched(m->lists, dir->nodeid);
	memcpy(operands.inodes, named, sizeof(operands.inodes));
	context_set_operands(&operands);
	enum err e = unionfs_change_name(m->fs, ev, copy);
	context_set_operands(NULL);
	if (ev->needs_exits)
		exit_check_all(m);
	if (!e)
		unionfs_checkouts_note(m->fs, dir->inode, ev);
	if (e == ERR_NOENT || e == ERR_NOTDIR) {
		unionfs_lock(m->fs);
		e = answer_dir_error(m, dir, e);
		unionfs_unlock(m->fs);
	}
	return e;
}

static enum err make_in(struct mount *m, const struct known *dir, struct event *ev,
			struct bytes name)
{
	ev->make.dir = dir->inode;
	ev->make.name = name;
	return step_in(m, dir, ev, (struct inode_id[2]){0}, NULL);
}

enum err entries_make(fuse_req_t req, fuse_ino_t parent, const char *name, struct event *ev,
		      struct answer_made *ret)
{
	struct mount *m = fuse_req_userdata(req);
	struct acls lists = {0};
	struct known dir;
	struct bytes b;

	enum err e = answer_name(name, &b);
	if (!e)
		e = answer_node(m, parent, &dir);
	if (!e)
		e = inherit(req, &dir, &ev->make.what);
	if (!e && m->acl && ev->make.what.type != TYPE_SYMLINK)
		e = inherit_lists(req, &dir, &ev->make.what, &lists);
	if (!e)
		e = make_in(m, &dir, ev, b);
	wr_fini(&lists.access);
	wr_fini(&lists.deflt);
	if (!e)
		*ret = (struct answer_made){
			.dir = dir.inode, .inode = ev->make.inode, .dir_nodeid = parent, .name = b};
	return e;
}

static void make(fuse_req_t req, fuse_ino_t parent, const char *name, const struct make *what)
{
	struct event ev = {.kind = EV_MAKE, .make.what = *what};
	struct answer_made made;

	enum err e = entries_make(req, parent, name, &ev, &made);
	if (e)
		answer_error(req, e);
	else
		answer_made(req, &made, true);
}

void entries_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev)
{
	struct mount *m = fuse_req_userdata(req);
	struct make what = {.mode = mode & 07777};

	if (S_ISREG(mode))
		what.type = TYPE_FILE;
	else if (S_ISFIFO(mode))
		what.type = TYPE_FIFO;
	else if (S_ISSOCK(mode))
		what.type = TYPE_SOCKET;
	else if (S_ISCHR(mode))
		what.type = TYPE_CHAR;
	else if (S_ISBLK(mode))
		what.type = TYPE_BLOCK;
	bool device = S_ISCHR(mode) || S_ISBLK(mode);
	if (device)
		what.rdev = (uint32_t)rdev;
	if (!what.type)
		answer_error(req, ERR_INVAL);
	else if (device && !m->privileged)
		answer_error(req, ERR_PERM);
	else
		make(req, parent, name, &what);
}

void entries_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
	make(req, parent, name, &(struct make){.type = TYPE_DIR, .mode = mode & 07777});
}

void entries_symlink(fuse_req_t req, const char *target, fuse_ino_t parent, const char *name)
{
	struct make what = {.type = TYPE_SYMLINK, .mode = 0777, .target = bytes_text(target)};

	if (what.target.len > SYMLINK_BYTES_MAX)
		answer_error(req, ERR_NAMETOOLONG);
	else if (what.target.len == 0)
		answer_error(req, ERR_NOENT);
	else
		make(req, parent, name, &what);
}

void entries_link(fuse_req_t req, fuse_ino_t nodeid, fuse_ino_t parent, const char *name)
{
	struct mount *m = fuse_req_userdata(req);
	struct event ev = {.kind = EV_LINK};
	struct known dir, k;
	struct bytes b;

	enum err e = answer_name(name, &b);
	if (!e)
		e = answer_node(m, parent, &dir);
	if (!e)
		e = answer_node(m, nodeid, &k);
	if (e) {
		answer_error(req, e);
		return;
	}
	ev.link.inode = k.inode;
	ev.link.dir = dir.inode;
	ev.link.name = b;
	e = step_in(m, &dir, &ev, (struct inode_id[2]){k.inode}, &k.inode);
	if (e) {
		answer_error(req, e);
		return;
	}
	unionfs_personal_save_named(m->fs, dir.inode, b);
	struct answer_made made = {
		.dir = dir.inode, .inode = k.inode, .dir_nodeid = parent, .name = b};
	/* The kernel would take these attributes over newer ones: they get no lifetime. */
	answer_made(req, &made, false);
	journals_after_naming(m, dir.inode, b);
}

enum err entries_link_unnamed(struct mount *m, const struct known *dir, struct bytes name,
			      struct inode_id inode)
{
	struct event ev = {.kind = EV_LINK, .link = {inode, dir->inode, name}};
	const enum err e = step_in(m, dir, &ev, (struct inode_id[2]){inode}, NULL);

	if (e)
		return e;
	unionfs_personal_save_named(m->fs, dir->inode, name);
	journals_after_naming(m, dir->inode, name);
	return ERR_OK;
}

void entries_after_write(struct mount *m, struct inode_id inode)
{
	journals_after_write(m, inode);
	unionfs_tracked_closed(m->fs, inode);
	unionfs_personal_save(m->fs, inode);
}

/* The kernel takes a directory that it removed or renamed over for dead, and never asks again. */
static void bury(struct mount *m, struct inode_id inode)
{
	struct view_attr a;

	unionfs_lock(m->fs);
	bool file =
		sidecars_is_id(inode) || (!unionfs_attr(m->fs, inode, &a) && a.type != TYPE_DIR);
	bool due = !file && nodes_retire(m->nodes, inode);
	unionfs_unlock(m->fs);
	if (due)
		notify_kick(m->notify);
}

/* The inode that the kernel has under that name, if it has one; false: none, or it is in doubt. */
static bool has_there(struct mount *m, const struct known *dir, struct bytes name,
		      struct inode_id *ret)
{
	struct shown s;

	*ret = (struct inode_id){0, 0};
	unionfs_lock(m->fs);
	if (!nodes_name_inode(m->nodes, dir->nodeid, name, ret) &&
	    !notify_is_forgetting(m->notify, &(struct nodes_place){dir->nodeid, name}, ret) &&
	    !unionfs_lookup(m->fs, dir->inode, name, &s))
		*ret = s.id;
	unionfs_unlock(m->fs);
	return !inode_none(*ret);
}

static void remove_name(fuse_req_t req, fuse_ino_t parent, const char *name, enum event_kind kind)
{
	struct mount *m = fuse_req_userdata(req);
	struct event ev = {.kind = kind};
	struct known dir;
	struct bytes b;

	enum err e = answer_name(name, &b);
	if (!e)
		e = answer_node(m, parent, &dir);
	if (!e && dotpeerfs_is_virtual(m, parent, name))
		e = fail(ERR_ROFS);
	if (!e && kind == EV_UNLINK)
		e = journals_before_unlink(m, dir.inode, b);
	if (e) {
		answer_error(req, e == ERR_INVAL ? ERR_NOENT : e);
		return;
	}
	ev.name.dir = dir.inode;
	ev.name.name = b;
	ev.is_intended = unionfs_checkouts_is_removing(m->fs, b);
	auto_wr tracked = {0};
	if (kind == EV_UNLINK) {
		unionfs_tracked_leaving(m->fs, dir.inode, b, &tracked);
		unionfs_personal_save_named(m->fs, dir.inode, b);
	}
	struct inode_id removed;
	const bool has = has_there(m, &dir, b, &removed);
	struct ledger_entry *before = note_before(m, dir.inode, b, false);
	e = step_in(m, &dir, &ev, (struct inode_id[2]){removed}, NULL);
	if (!e)
		nodes_name_gone(m->nodes, parent, b);
	if (!e && kind == EV_UNLINK)
		unionfs_personal_removed(m->fs, dir.inode, b);
	if (!e && kind == EV_RMDIR && has)
		bury(m, removed);
	answer_changed(req, e, parent, parent);
	ledger_strike(m->ledger, before);
}

void entries_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	remove_name(req, parent, name, EV_UNLINK);
}

void entries_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	remove_name(req, parent, name, EV_RMDIR);
}

/*
 * Whether the kernel may keep a name that it has moved there, and that led to inode.  Not if the
 * tree shows something else by now, or its node is an old version; nor if it was about to forget
 * the name that this came from, for then it had not what the tree showed there.
 */
static bool moved_right(struct mount *m, const struct nodes_place *from, const struct known *dir,
			struct bytes name, struct inode_id inode)
{
	struct nodes_state n;
	struct shown s;

	nodes_state(m->nodes, &(struct known){ids_ino(inode), inode}, &n);
	unionfs_lock(m->fs);
	bool right = !unionfs_lookup(m->fs, dir->inode, name, &s) && inode_equal(inode, s.id) &&
		     inode_equal(dir->inode, s.at) && !notify_is_forgetting(m->notify, from, NULL);
	unionfs_unlock(m->fs);
	return right && !n.detached;
}

/* inode NULL: what the kernel had was in doubt. */
static void settle_moved(struct mount *m, const struct nodes_place *from, const struct known *dir,
			 struct bytes name, const struct inode_id *inode)
{
	if (inode && moved_right(m, from, dir, name, *inode))
		return;
	if (nodes_name_due(m->nodes, dir->inode, name, false))
		notify_kick(m->notify);
}

void entries_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t new_parent,
		    const char *new_name, unsigned flags)
{
	struct mount *m = fuse_req_userdata(req);
	struct event ev = {.kind = EV_RENAME};
	struct known from_dir, to_dir;
	struct bytes from, to;

	enum err e =
		flags & ~(unsigned)(LOCAL_NOREPLACE | LOCAL_EXCHANGE) ? fail(ERR_INVAL) : ERR_OK;
	if (!e)
		e = answer_name(name, &from);
	if (!e)
		e = answer_name(new_name, &to);
	if (!e)
		e = answer_node(m, parent, &from_dir);
	if (!e)
		e = answer_node(m, new_parent, &to_dir);
	if (!e && (dotpeerfs_is_virtual(m, parent, name) ||
		   (flags & LOCAL_EXCHANGE && dotpeerfs_is_virtual(m, new_parent, new_name))))
		e = fail(ERR_ROFS);
	if (e) {
		answer_error(req, e);
		return;
	}
	ev.rename.from_dir = from_dir.inode;
	ev.rename.to_dir = to_dir.inode;
	ev.rename.from = from;
	ev.rename.to = to;
	ev.rename.flags = flags;
	auto_wr tracked = {0};
	unionfs_tracked_leaving(m->fs, to_dir.inode, to, &tracked);
	unionfs_personal_save_named(m->fs, to_dir.inode, to);
	struct inode_id moved, over;
	const bool has = has_there(m, &from_dir, from, &moved);
	const bool has_over = has_there(m, &to_dir, to, &over);
	struct ledger_entry *before = note_before(m, from_dir.inode, from, flags & LOCAL_EXCHANGE);
	lists_touched(m->lists, new_parent);
	e = step_in(m, &from_dir, &ev, (struct inode_id[2]){moved, over}, &moved);
	if (e == ERR_NOENT || e == ERR_NOTDIR) {
		unionfs_lock(m->fs);
		e = answer_dir_error(m, &to_dir, e);
		unionfs_unlock(m->fs);
	}
	if (!e) {
		struct nodes_place a = {parent, from}, b = {new_parent, to};
		if (nodes_name_moved(m->nodes, &a, &b, flags & LOCAL_EXCHANGE))
			notify_kick(m->notify);
		settle_moved(m, &a, &to_dir, to, has ? &moved : NULL);
		if (flags & LOCAL_EXCHANGE)
			settle_moved(m, &b, &from_dir, from, has_over ? &over : NULL);
		else if (has_over)
			bury(m, over);
	}
	if (!e && !tracked.bad)
		unionfs_tracked_replaced(m->fs, to_dir.inode, wr_view(&tracked));
	if (!e) {
		unionfs_tracked_named(m->fs, to_dir.inode, to);
		unionfs_personal_renamed(m->fs, from_dir.inode, from, to_dir.inode, to);
	}
	answer_changed(req, e, parent, new_parent);
	ledger_strike(m->ledger, before);
	if (!e)
		journals_after_naming(m, to_dir.inode, to);
}
