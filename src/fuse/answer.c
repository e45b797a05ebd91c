// SPDX-License-Identifier: MIT
/*
 * answer.c - from the tree to struct stat and directory entries
 *
 * One rule decides which version a node shows: while the kernel has it open, that of its handles;
 * else the one that its names show.  A lookup that finds the open version behind detaches the node
 * on the spot, so a name never leads to an old version, whoever comes first, the lookup or the
 * host's report.
 */
#include "fuse/answer.h"
#include "fuse/callers.h"
#include "fuse/loadwait.h"
#include "os/clock.h"
#include "replica/content/sidecars.h"
#include <linux/fuse.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

void answer_error(fuse_req_t req, enum err e)
{
	(void)loadwait_reply(req, err_errno(e)); /* fails when the asker is gone: nothing to do */
}

void answer_changed(fuse_req_t req, enum err e, uint64_t dir_nodeid, uint64_t other_nodeid)
{
	struct mount *m = fuse_req_userdata(req);

	if (loadwait_reply(req, err_errno(e)) == 0 || e)
		return;
	lists_changed(m->lists, dir_nodeid);
	lists_changed(m->lists, other_nodeid);
}

enum err answer_name(const char *name, struct bytes *ret)
{
	struct bytes b = bytes_text(name);

	if (b.len > NAME_BYTES_MAX)
		return fail(ERR_NAMETOOLONG);
	if (!name_ok(b))
		return fail(ERR_INVAL);
	*ret = b;
	return ERR_OK;
}

enum err answer_node(struct mount *m, fuse_ino_t nodeid, struct known *ret)
{
	return nodes_get(m->nodes, nodeid, ret) ? ERR_OK : fail(ERR_STALE);
}

/* More groups than there is room for, or none that can be read: then he is not seen to be in it. */
static bool in_group(fuse_req_t req, gid_t gid)
{
	const struct fuse_ctx *c = fuse_req_ctx(req);
	gid_t groups[256];

	if (c->uid == 0 || c->gid == gid)
		return true;
	int n = fuse_req_getgroups(req, ARRAY_LEN(groups), groups);
	for (int i = 0; i < MIN(n, (int)ARRAY_LEN(groups)); i++)
		if (groups[i] == gid)
			return true;
	return false;
}

mode_t answer_set_ids(fuse_req_t req, const struct stat *is)
{
	mode_t drop = is->st_mode & (S_ISUID | S_ISGID);

	/* Without the right to execute, setgid once meant locks: it stays for the group's own. */
	if ((is->st_mode & (S_ISGID | S_IXGRP)) == S_ISGID && in_group(req, is->st_gid))
		drop &= ~(mode_t)S_ISGID;
	return drop;
}

mode_t answer_type_mode(enum inode_type t)
{
	static const mode_t modes[] = {[TYPE_FILE] = S_IFREG,    [TYPE_DIR] = S_IFDIR,
				       [TYPE_SYMLINK] = S_IFLNK, [TYPE_FIFO] = S_IFIFO,
				       [TYPE_SOCKET] = S_IFSOCK, [TYPE_CHAR] = S_IFCHR,
				       [TYPE_BLOCK] = S_IFBLK};

	return (size_t)t < ARRAY_LEN(modes) ? modes[t] : S_IFREG;
}

static struct timespec from_ns(int64_t ns)
{
	int64_t sec = ns / 1000000000, rest = ns % 1000000000;

	if (rest < 0) { /* times before 1970 */
		sec--;
		rest += 1000000000;
	}
	return (struct timespec){.tv_sec = sec, .tv_nsec = rest};
}

void answer_fill(const struct mount *m, uint64_t ino, const struct node_stat *s, struct stat *ret)
{
	const struct view_attr *a = &s->a;
	bool own = !m->preserve_owner || !a->has_owner;

	memset(ret, 0, sizeof(*ret));
	ret->st_ino = ino;
	ret->st_mode = answer_type_mode(a->type) | (a->mode & 07777);
	ret->st_nlink = a->nlink;
	ret->st_uid = own ? m->uid : a->uid;
	ret->st_gid = own ? m->gid : a->gid;
	ret->st_rdev = a->rdev;
	ret->st_size = a->type == TYPE_SYMLINK ? (off_t)a->target.len : (off_t)s->size;
	ret->st_blocks = (blkcnt_t)s->blocks;
	/* cp(1) sizes its buffer by the new file.  A reader with such a buffer would download more.
	 */
	ret->st_blksize = a->type == TYPE_FILE && !s->size ? MOUNT_WRITE_MAX : MOUNT_BLOCK;
	ret->st_mtim = from_ns(s->mtime_ns);
	ret->st_ctim = from_ns(s->ctime_ns);
	ret->st_atim = from_ns(s->atime_ns);
}

bool answer_shows_owner(struct mount *m, struct inode_id inode)
{
	struct view_attr a;

	if (m->preserve_owner || !m->others)
		return m->preserve_owner;
	return sidecars_is_id(inode) ||
	       (!unionfs_attr(m->fs, inode, &a) && unionfs_is_made_here(m->fs, inode, a.type));
}

static void fill_current(struct mount *m, struct inode_id inode, const struct node_stat *s,
			 struct stat *ret)
{
	answer_fill(m, ids_ino(inode), s, ret);
	if (s->a.has_owner && answer_shows_owner(m, inode)) {
		ret->st_uid = s->a.uid;
		ret->st_gid = s->a.gid;
	}
	/* The kernel answers from its caches without asking, so it must turn others away itself. */
	if (m->only_root && inode_equal(inode, INODE_ROOT)) {
		ret->st_uid = m->uid;
		ret->st_mode &= ~(mode_t)(S_IRWXG | S_IRWXO);
	}
}

enum err answer_stat(struct mount *m, const struct known *k, struct stat *ret)
{
	struct nodes_state n;
	struct node_stat s;

	nodes_state(m->nodes, k, &n);
	/* Nobody has the old version open any more: what remains of the node leads nowhere. */
	if (!n.file && n.detached && !n.retired)
		return fail(ERR_STALE);
	enum err e = unionfs_stat(m->fs, k->inode, n.file, &s);
	if (e)
		return e == ERR_NOENT ? fail(ERR_STALE) : e;
	s.size = MIN(s.size, n.size_max);
	fill_current(m, k->inode, &s, ret);
	/* tail(1) reads a file from its start if it is no larger than st_blksize. */
	if (s.unsealed && unionfs_is_partly_absent(m->fs, k->inode))
		ret->st_blksize = MOUNT_BLOCK_MIXED;
	if (n.retired)
		ret->st_nlink = 0;
	return ERR_OK;
}

uint64_t answer_program(struct mount *m)
{
	const struct fuse_in_header *request = context_request();

	return callers_program(m->callers, (pid_t)request->pid, request->uid, clock_usec());
}

struct process_id answer_caller(struct mount *m)
{
	const struct fuse_in_header *request = context_request();

	return callers_process(m->callers, (pid_t)request->pid, request->uid, clock_usec());
}

/* Return true if tar may look at a file's times without first sending another request. */
static bool tar_may_look(struct mount *m, struct inode_id inode, const struct stat *st,
			 struct inode_id dir)
{
	/* tar opens a file before it compares the times, unless there is nothing to read. */
	if (!S_ISREG(st->st_mode) || !st->st_size)
		return true;
	/* With hard links, dir has only one of the names. */
	for (const struct tar_scan *scan = m->tar_scans; scan; scan = scan->next)
		if (st->st_nlink > 1 || inode_equal(scan->dir, dir))
			return true;
	return nodes_may_be_open_by_tar(m->nodes, inode);
}

/*
 * In a work tree, git needs the author's ctime, and "tar -g" needs that of the arrival.  The kernel
 * cannot cache both, and without its cache "git status" is slow.  So caching stops only while tar
 * may look.  Return true if the kernel must not cache *st.
 */
static bool adjust_for_tar(struct mount *m, struct inode_id inode, struct stat *st)
{
	const int64_t arrival = S_ISDIR(st->st_mode) ? 0 : unionfs_hidden_ctime(m->fs, inode);
	const struct fuse_in_header *request = context_request();
	struct shown s;

	if (!arrival || unionfs_find(m->fs, inode, &s))
		return false;
	if (!callers_is_tar(answer_program(m), request->uid))
		return tar_may_look(m, inode, st, s.at);
	if (arrival > st->st_ctim.tv_sec * INT64_C(1000000000) + st->st_ctim.tv_nsec)
		st->st_ctim = from_ns(arrival);
	return true;
}

/* Return the time for which the kernel may cache st_blocks.  That of a sparse draft is an estimate,
 * and its ingestion invalidates nothing. */
static double blocks_timeout(struct mount *m, struct inode_id inode, const struct stat *st)
{
	struct node_stat s;

	if (!S_ISREG(st->st_mode) || st->st_blocks >= st->st_size / 512)
		return MOUNT_TIMEOUT;
	return !unionfs_stat(m->fs, inode, 0, &s) && s.unsealed ? 1.0 : MOUNT_TIMEOUT;
}

double answer_protect(struct mount *m, struct inode_id inode, struct stat *st)
{
	const bool depends_on_caller = adjust_for_tar(m, inode, st);

	if (S_ISREG(st->st_mode))
		nodes_size_told(m->nodes, inode);
	if (!S_ISREG(st->st_mode) || !unionfs_is_protected(m->fs, inode))
		return depends_on_caller ? 0 : blocks_timeout(m, inode, st);
	st->st_mode &= ~(mode_t)0222;
	return 0;
}

enum err answer_tell(struct mount *m, uint64_t dir_nodeid, struct bytes name, struct inode_id inode,
		     struct fuse_entry_param *ret)
{
	uint64_t file = nodes_open_file(m->nodes, inode);
	const struct nodes_place at = {dir_nodeid, name};
	struct node_stat s;
	struct known k;

	enum err e = unionfs_stat(m->fs, inode, file, &s);
	if (!e && file && s.stale) {
		notify_stale(m->notify, inode, file);
		e = unionfs_stat(m->fs, inode, 0, &s);
	}
	if (!e)
		e = nodes_tell(m->nodes, &at, inode, s.a.type == TYPE_DIR, &k);
	if (e)
		return e;
	memset(ret, 0, sizeof(*ret));
	ret->ino = k.nodeid;
	ret->entry_timeout = MOUNT_TIMEOUT;
	fill_current(m, k.inode, &s, &ret->attr);
	ret->attr_timeout = answer_protect(m, k.inode, &ret->attr);
	return ERR_OK;
}

enum err answer_dir_error(struct mount *m, const struct known *dir, enum err e)
{
	if ((e == ERR_NOENT || e == ERR_NOTDIR) && !unionfs_is_shown(m->fs, dir->inode))
		return fail(ERR_STALE);
	return e;
}

/* Of directories that are united, changes are told of one alone: so the kernel must not keep names
 * in another, which a program may still be in. */
static void mind_union(struct inode_id dir, const struct shown *s, struct fuse_entry_param *entry)
{
	if (!inode_equal(s->at, dir))
		entry->entry_timeout = 0;
}

enum err answer_lookup(struct mount *m, const struct known *dir, struct bytes name,
		       struct fuse_entry_param *ret)
{
	struct shown s;

	enum err e = unionfs_lookup(m->fs, dir->inode, name, &s);
	if (e)
		return answer_dir_error(m, dir, e);
	e = answer_tell(m, dir->nodeid, name, s.id, ret);
	if (!e)
		mind_union(dir->inode, &s, ret);
	return e;
}

void answer_entry(fuse_req_t req, uint64_t dir_nodeid, struct bytes name,
		  const struct fuse_entry_param *e)
{
	struct mount *m = fuse_req_userdata(req);

	if (fuse_reply_entry(req, e))
		answer_entry_lost(m, dir_nodeid, name, e->ino);
}

void answer_entry_lost(struct mount *m, uint64_t dir_nodeid, struct bytes name, uint64_t nodeid)
{
	lists_changed(m->lists, dir_nodeid); /* it may have been made, and the kernel not know */
	nodes_untell(m->nodes, dir_nodeid, name, nodeid);
	notify_kick(m->notify);
}

enum err answer_tell_made(struct mount *m, struct answer_made *made, struct fuse_entry_param *ret)
{
	struct shown s;

	unionfs_lock(m->fs);
	enum err e = answer_tell(m, made->dir_nodeid, made->name, made->inode, ret);
	made->undone =
		unionfs_lookup(m->fs, made->dir, made->name, &s) || !inode_equal(s.id, made->inode);
	if (!e && !made->undone)
		mind_union(made->dir, &s, ret);
	unionfs_unlock(m->fs);
	if (e && nodes_name_due(m->nodes, made->dir, made->name, false)) /* it may keep "absent" */
		notify_kick(m->notify);
	return e;
}

void answer_settle(struct mount *m, const struct answer_made *made)
{
	if (made->undone && nodes_name_due(m->nodes, made->dir, made->name, false))
		notify_kick(m->notify);
}

void answer_made(fuse_req_t req, struct answer_made *made, bool lasting)
{
	struct mount *m = fuse_req_userdata(req);
	struct fuse_entry_param entry;

	enum err e = answer_tell_made(m, made, &entry);
	if (e) {
		answer_error(req, e);
		return;
	}
	if (!lasting)
		entry.attr_timeout = 0;
	answer_entry(req, made->dir_nodeid, made->name, &entry);
	answer_settle(m, made);
}
