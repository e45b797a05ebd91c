// SPDX-License-Identifier: MIT
/*
 * poked.c - peerfs-poke's requests: the kernel must believe that something was done
 *
 * The kernel makes an event of a change only if it finds things as they were before it: no name,
 * where one comes; a name, where one goes.  So the process's lookups at the places of the order in
 * hand are answered with what was.  Such answers have no lifetime: any other program's lookup asks
 * again, and is told what is.  Its change is answered as done, if the tree still shows what the
 * order stands for and the kernel knows of nothing else there; then the kernel's names are as they
 * would be had it made the change itself.  Else it is refused, and the event is missing.
 *
 * While such a request is carried the kernel holds the lock of the directory, so no program's
 * change of the same name comes between the lookup and the answer; what comes from elsewhere
 * meanwhile is told to the kernel as ever.
 *
 * A directory that only this process has seen is also answered without a lifetime.  Any other
 * program must then look it up before it can watch it, and until then its changes need no replay.
 *
 * I1  nothing here steps the core: no record is written
 * I2  a directory that went is no node's any more: the kernel never lets it live again
 */
#include "fuse/poked.h"
#include "fuse/answer.h"
#include "fuse/attrs.h"
#include "fuse/entries.h"
#include "fuse/handles.h"
#include "fuse/poke.h"
#include "fuse/worktree_lock.h"
#include "replica/content/close_record.h"
#include <sys/stat.h>

#define FOREIGN ECANCELED /* means nothing to the kernel */
/* The process opens a file only to close it, which raises IN_CLOSE_WRITE.  That needs no state, so
 * it gets a handle that numbers.h never gives out. */
#define NO_HANDLE 0

static const struct fuse_file_info replayed_open = {.fh = NO_HANDLE, .keep_cache = 1};

static struct mount *mount_of(fuse_req_t req)
{
	return fuse_req_userdata(req);
}

static bool is_poke(fuse_req_t req)
{
	return poke_is(mount_of(req)->poke, req);
}

static void refuse(fuse_req_t req)
{
	(void)fuse_reply_err(req, FOREIGN);
}

/* Whether a request about name in parent is about that place. */
static bool is_place(struct mount *m, fuse_ino_t parent, const char *name,
		     const struct pokes_place *at)
{
	struct known dir;

	return !answer_node(m, parent, &dir) && inode_equal(dir.inode, at->dir) &&
	       bytes_equal(bytes_text(name), (struct bytes){at->name, at->len});
}

static struct bytes name_of(const struct pokes_place *at)
{
	return (struct bytes){at->name, at->len};
}

static bool two_places(enum poke_kind kind)
{
	return kind == POKE_RENAME || kind == POKE_EXCHANGE;
}

/* Under the host's lock: what the tree shows at a place. */
static struct pokes_thing shown_at(struct mount *m, const struct pokes_place *at)
{
	struct shown s;

	if (unionfs_lookup(m->fs, at->dir, name_of(at), &s))
		return (struct pokes_thing){0};
	return (struct pokes_thing){(uint8_t)s.type, s.id};
}

static bool same_thing(struct pokes_thing a, struct pokes_thing b)
{
	return a.type == b.type && inode_equal(a.id, b.id);
}

/* Whether the kernel, as far as it is known to know that place, has there what the order says. */
static bool kernel_has(struct mount *m, fuse_ino_t parent, const struct pokes_place *at,
		       struct inode_id id)
{
	struct inode_id has;

	return !nodes_name_inode(m->nodes, parent, name_of(at), &has) || inode_equal(has, id);
}

/* ---- lookups ---- */

static mode_t type_mode(uint8_t type)
{
	static const mode_t modes[] = {[TYPE_FILE] = S_IFREG,    [TYPE_DIR] = S_IFDIR,
				       [TYPE_SYMLINK] = S_IFLNK, [TYPE_FIFO] = S_IFIFO,
				       [TYPE_SOCKET] = S_IFSOCK, [TYPE_CHAR] = S_IFCHR,
				       [TYPE_BLOCK] = S_IFBLK};

	return type < ARRAY_LEN(modes) ? modes[type] : 0;
}

/* What is not in the tree any more, or not there. */
static void made_up(const struct mount *m, struct pokes_thing what, struct stat *st)
{
	*st = (struct stat){.st_ino = ids_ino(what.id),
			    .st_mode = type_mode(what.type) | 0700,
			    .st_nlink = 1,
			    .st_uid = m->uid,
			    .st_gid = m->gid,
			    .st_blksize = MOUNT_BLOCK};
}

/*
 * Name in parent is what was there.  goes: the kernel will take a link off it, so it is given one
 * more than is left, or whoever watches the file itself would be told that it is gone for good.
 */
static void tell_was(fuse_req_t req, fuse_ino_t parent, const struct pokes_place *at,
		     struct pokes_thing was, bool goes)
{
	struct mount *m = mount_of(req);
	const struct nodes_place place = {parent, name_of(at)};
	struct fuse_entry_param e;
	struct known k;

	unionfs_lock(m->fs);
	enum err err = nodes_tell_was(m->nodes, &place, was.id, was.type == TYPE_DIR, &k);
	if (!err) {
		memset(&e, 0, sizeof(e));
		e.ino = k.nodeid;
		if (answer_stat(m, &k, &e.attr) || (e.attr.st_mode & S_IFMT) != type_mode(was.type))
			made_up(m, was, &e.attr);
		else if (goes && was.type != TYPE_DIR)
			e.attr.st_nlink++;
	}
	unionfs_unlock(m->fs);
	if (err)
		answer_error(req, err);
	else
		answer_entry(req, parent, name_of(at), &e);
}

static void tell_stub(fuse_req_t req, fuse_ino_t parent, const struct pokes_place *at)
{
	const struct pokes_thing dir = {.type = TYPE_DIR};
	struct mount *m = mount_of(req);
	struct fuse_entry_param e = {0};

	enum err err = nodes_tell_stub(m->nodes, parent, name_of(at), &e.ino);
	if (err) {
		answer_error(req, err);
		return;
	}
	made_up(m, dir, &e.attr);
	e.attr.st_ino = e.ino;
	answer_entry(req, parent, name_of(at), &e);
}

/* Lead the name to an old version that has grown, so that the watchers of that inode get the event.
 */
static void tell_grown(fuse_req_t req, fuse_ino_t parent, const struct poke_current *c)
{
	struct mount *m = mount_of(req);
	const struct nodes_place place = {parent, name_of(&c->o.at)};
	struct fuse_entry_param e = {.ino = c->grown.nodeid};

	unionfs_lock(m->fs);
	enum err err = answer_stat(m, &c->grown, &e.attr);
	if (!err)
		err = nodes_tell_old(m->nodes, &place, e.ino);
	unionfs_unlock(m->fs);
	if (err)
		refuse(req);
	else
		answer_entry(req, parent, place.name, &e);
}

static void tell_thing(fuse_req_t req, fuse_ino_t parent, const struct pokes_place *at,
		       struct pokes_thing was, bool goes)
{
	if (was.type)
		tell_was(req, parent, at, was, goes);
	else
		answer_error(req, ERR_NOENT);
}

/* Return whether the order concerns a directory that is still at its place, and that no program can
 * be watching. */
static bool is_unwatched_dir(struct mount *m, const struct pokes_order *o)
{
	if (o->what.type != TYPE_DIR || nodes_may_be_watched(m->nodes, o->what.id, true))
		return false;
	unionfs_lock(m->fs);
	const bool there = same_thing(shown_at(m, &o->at), o->what);

	unionfs_unlock(m->fs);
	return there;
}

void poked_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct mount *m = mount_of(req);
	struct poke_current c;

	if (m->poke && parent == NODES_ROOT && name[0] == '.')
		poke_meet(m->poke, req, name);
	if (!is_poke(req)) {
		if (!worktree_lock_lookup(req, parent, name))
			entries_lookup(req, parent, name);
		return;
	}
	poke_current(m->poke, &c);
	bool at = c.o.kind && is_place(m, parent, name, &c.o.at);
	bool to = two_places(c.o.kind) && is_place(m, parent, name, &c.o.to);
	if (at && c.o.kind == POKE_CREATE)
		answer_error(req, ERR_NOENT);
	else if (at && c.grown.nodeid)
		tell_grown(req, parent, &c);
	else if (at && c.o.kind == POKE_DELETE && c.stub)
		tell_stub(req, parent, &c.o.at);
	else if (at && (c.o.kind == POKE_DELETE || two_places(c.o.kind)))
		tell_was(req, parent, &c.o.at, c.o.what, c.o.kind == POKE_DELETE);
	else if (at && is_unwatched_dir(m, &c.o))
		tell_was(req, parent, &c.o.at, c.o.what, false);
	else if (to)
		tell_thing(req, parent, &c.o.to, c.o.over, c.o.kind == POKE_RENAME);
	else
		entries_lookup(req, parent, name);
}

/* ---- changes ---- */

/* The order in hand, if it is of that kind. */
static bool in_hand(struct mount *m, enum poke_kind kind, struct poke_current *ret)
{
	poke_current(m->poke, ret);
	return ret->o.kind == kind;
}

/* Return true if a file's writer still has it open, so that it must get no close event. */
static bool is_still_open(struct mount *m, struct inode_id file)
{
	host_lock(m->host);
	const enum close_state state = close_record_state(node_view(host_node(m->host)), file);

	host_unlock(m->host);
	return state == CLOSE_AWAITED;
}

static void make(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t type, bool opens)
{
	struct mount *m = mount_of(req);
	struct fuse_entry_param e;
	struct poke_current c;

	if (!in_hand(m, POKE_CREATE, &c) || !is_place(m, parent, name, &c.o.at) ||
	    type_mode(c.o.what.type) != (type & S_IFMT)) {
		refuse(req);
		return;
	}
	if (opens && is_still_open(m, c.o.what.id)) { /* The process then tries mknod. */
		refuse(req);
		return;
	}
	if (is_unwatched_dir(m, &c.o)) {
		tell_was(req, parent, &c.o.at, c.o.what, false);
		return;
	}
	unionfs_lock(m->fs);
	enum err err = same_thing(shown_at(m, &c.o.at), c.o.what)
			       ? answer_tell(m, parent, name_of(&c.o.at), c.o.what.id, &e)
			       : fail(ERR_STALE);
	unionfs_unlock(m->fs);
	if (err) {
		refuse(req);
		return;
	}
	e.attr_timeout = 0; /* the kernel would take them over newer ones */
	if (!opens)
		answer_entry(req, parent, name_of(&c.o.at), &e);
	else if (fuse_reply_create(req, &e, &replayed_open))
		answer_entry_lost(m, parent, name_of(&c.o.at), e.ino);
}

void poked_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev)
{
	if (is_poke(req))
		make(req, parent, name, mode, false);
	else
		entries_mknod(req, parent, name, mode, rdev);
}

void poked_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
	if (is_poke(req))
		make(req, parent, name, S_IFDIR, false);
	else
		entries_mkdir(req, parent, name, mode);
}

void poked_symlink(fuse_req_t req, const char *target, fuse_ino_t parent, const char *name)
{
	if (is_poke(req))
		make(req, parent, name, S_IFLNK, false);
	else
		entries_symlink(req, target, parent, name);
}

/* Return true if the name that the kernel is about to remove can only lead to that inode. */
static bool leads_to(struct mount *m, fuse_ino_t parent, const struct pokes_order *o,
		     struct inode_id id)
{
	struct inode_id has;

	if (nodes_name_inode(m->nodes, parent, name_of(&o->at), &has))
		return inode_equal(has, id);
	if (o->what.type == TYPE_DIR)
		return false;
	if (o->now.type) /* A program may have looked up the file that is there now. */
		return false;
	/* Not all lookups of a file are counted, so a late FORGET for an earlier one can take the
	 * name from the table between this process's lookup and its removal. */
	return true;
}

static void remove_name(fuse_req_t req, fuse_ino_t parent, const char *name, bool dir)
{
	struct mount *m = mount_of(req);
	struct poke_current c;

	if (!in_hand(m, POKE_DELETE, &c) || !is_place(m, parent, name, &c.o.at) ||
	    (c.o.what.type == TYPE_DIR) != dir) {
		refuse(req);
		return;
	}
	struct inode_id id = {0};
	if (!c.stub)
		id = c.o.what.id;
	unionfs_lock(m->fs);
	bool ok = same_thing(shown_at(m, &c.o.at), c.o.now) && leads_to(m, parent, &c.o, id);
	if (dir && !c.stub)
		ok = ok && !unionfs_is_shown(m->fs, id);
	if (ok)
		nodes_name_gone(m->nodes, parent, name_of(&c.o.at));
	bool due = ok && dir && !c.stub && nodes_retire(m->nodes, id); /* I2 */
	unionfs_unlock(m->fs);
	if (due)
		notify_kick(m->notify);
	if (!ok)
		refuse(req);
	else
		answer_error(req, ERR_OK);
}

void poked_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	if (is_poke(req))
		remove_name(req, parent, name, false);
	else
		entries_unlink(req, parent, name);
}

void poked_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	if (is_poke(req))
		remove_name(req, parent, name, true);
	else
		entries_rmdir(req, parent, name);
}

/* The tree may have gone on: then the kernel must forget what the rename made it believe. */
static void settle(struct mount *m, const struct pokes_place *at)
{
	if (nodes_name_due(m->nodes, at->dir, name_of(at), false))
		notify_kick(m->notify);
}

static void rename_names(fuse_req_t req, const struct poke_current *c, fuse_ino_t parent,
			 fuse_ino_t new_parent)
{
	const struct pokes_order *o = &c->o;
	struct mount *m = mount_of(req);
	const struct nodes_place from = {parent, name_of(&o->at)},
				 to = {new_parent, name_of(&o->to)};
	bool exchange = o->kind == POKE_EXCHANGE, due = false;

	unionfs_lock(m->fs);
	bool ok = same_thing(shown_at(m, &o->to), o->what) &&
		  kernel_has(m, parent, &o->at, o->what.id) &&
		  (kernel_has(m, new_parent, &o->to, o->over.id) ||
		   kernel_has(m, new_parent, &o->to, o->what.id)); /* some program has looked */
	if (exchange)
		ok = ok && same_thing(shown_at(m, &o->at), o->over);
	if (ok)
		due = nodes_name_moved(m->nodes, &from, &to, exchange);
	unionfs_unlock(m->fs);
	if (!ok) {
		refuse(req);
		return;
	}
	if (due)
		notify_kick(m->notify);
	settle(m, &o->at);
	settle(m, &o->to);
	answer_error(req, ERR_OK);
}

void poked_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t new_parent,
		  const char *new_name, unsigned flags)
{
	struct mount *m = mount_of(req);
	struct poke_current c;

	if (!is_poke(req)) {
		entries_rename(req, parent, name, new_parent, new_name, flags);
		return;
	}
	enum poke_kind kind = flags & LOCAL_EXCHANGE ? POKE_EXCHANGE : POKE_RENAME;
	if (in_hand(m, kind, &c) && is_place(m, parent, name, &c.o.at) &&
	    is_place(m, new_parent, new_name, &c.o.to))
		rename_names(req, &c, parent, new_parent);
	else
		refuse(req);
}

void poked_setattr(fuse_req_t req, fuse_ino_t nodeid, struct stat *attr, int to_set,
		   struct fuse_file_info *fi)
{
	const int times = FUSE_SET_ATTR_ATIME | FUSE_SET_ATTR_MTIME | FUSE_SET_ATTR_CTIME |
			  FUSE_SET_ATTR_ATIME_NOW | FUSE_SET_ATTR_MTIME_NOW;
	struct mount *m = mount_of(req);
	struct poke_current c;
	struct known k;
	struct stat st;

	if (!is_poke(req)) {
		attrs_set(req, nodeid, attr, to_set, fi);
		return;
	}
	poke_current(m->poke, &c);
	if ((c.o.kind != POKE_MODIFY && c.o.kind != POKE_ATTRIB) || (to_set & ~times) ||
	    (c.grown.nodeid && c.grown.nodeid != nodeid)) {
		refuse(req);
		return;
	}
	enum err e = answer_node(m, nodeid, &k);
	if (!e) {
		unionfs_lock(m->fs);
		e = answer_stat(m, &k, &st);
		unionfs_unlock(m->fs);
	}
	if (e)
		refuse(req);
	else
		(void)fuse_reply_attr(req, &st, 0);
}

void poked_open(fuse_req_t req, fuse_ino_t nodeid, struct fuse_file_info *fi)
{
	struct poke_current c;

	if (!is_poke(req))
		handles_open(req, nodeid, fi);
	else if (in_hand(mount_of(req), POKE_MODIFY, &c) && !c.grown.nodeid &&
		 !is_still_open(mount_of(req), c.o.what.id))
		(void)fuse_reply_open(req, &replayed_open);
	else
		refuse(req);
}

void poked_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
		  struct fuse_file_info *fi)
{
	if (is_poke(req))
		make(req, parent, name, S_IFREG, true);
	else
		handles_create(req, parent, name, mode, fi);
}

void poked_release(fuse_req_t req, fuse_ino_t nodeid, struct fuse_file_info *fi)
{
	if (fi->fh == NO_HANDLE)
		answer_error(req, ERR_OK);
	else
		handles_release(req, nodeid, fi);
}

/* ---- what it has no business with ---- */

void poked_link(fuse_req_t req, fuse_ino_t nodeid, fuse_ino_t parent, const char *name)
{
	if (is_poke(req))
		refuse(req);
	else
		entries_link(req, nodeid, parent, name);
}

void poked_setxattr(fuse_req_t req, fuse_ino_t nodeid, const char *name, const char *value,
		    size_t size, int flags)
{
	if (is_poke(req))
		refuse(req);
	else
		attrs_setxattr(req, nodeid, name, value, size, flags);
}

void poked_removexattr(fuse_req_t req, fuse_ino_t nodeid, const char *name)
{
	if (is_poke(req))
		refuse(req);
	else
		attrs_removexattr(req, nodeid, name);
}
