// SPDX-License-Identifier: MIT
/*
 * pastops.c - requests for .peerfs and the past trees below it: see pastops.h
 *
 * The past can change: a device that was offline delivers changes with earlier times, and history
 * expires.  Nothing is invalidated for that.  Names and attributes are cached only briefly instead.
 */
#include "fuse/pastops.h"
#include "base/escape.h"
#include "codec/hlc.h"
#include "folder/hostsaves.h"
#include "fuse/answer.h"
#include "fuse/attrs.h"
#include "fuse/birthtime.h"
#include "fuse/callers.h"
#include "fuse/dotpeerfs.h"
#include "fuse/entries.h"
#include "fuse/pastopen.h"
#include "os/clock.h"
#include "os/machine.h"
#include "os/report.h"
#include "os/when.h"
#include <fcntl.h>
#include <inttypes.h>

#define CACHE_SECONDS 1.0
#define SAVE_WAIT_USEC 20000000 /* an unmount or a restart waits for the request */
#define WEEK_MS (INT64_C(7) * 24 * 3600 * 1000)
#define TIME_XATTR "user.peerfs.time"

/* The request that this thread has diverted. */
static thread_local struct {
	struct fuse_in_header *header;
	uint32_t opcode;
} diverted;

enum err pastops_init(struct mount *m)
{
	m->dotpeerfs = dotpeerfs_new();
	m->past.tree = (struct pasttree){m->host, pastnodes_new(m->nodes)};
	m->past.times = pasttimes_new();
	m->past.open = pastopen_new();
	return m->dotpeerfs && m->past.tree.nodes && m->past.times && m->past.open
		       ? ERR_OK
		       : fail(ERR_NOMEM);
}

void pastops_fini(struct mount *m)
{
	pastopen_free(m->past.open);
	pasttimes_free(m->past.times);
	pastnodes_free(m->past.tree.nodes);
	dotpeerfs_free(m->dotpeerfs);
}

/* ---- which requests concern the past ---- */

static bool is_virtual(uint64_t id)
{
	return id == PASTNODES_TOP || id == PASTNODES_AT;
}

/* Return true for the ids of the past, including those that an earlier daemon gave out. */
static bool is_past_id(struct mount *m, uint64_t id)
{
	struct known live;

	return pastnodes_is_tagged(id) &&
	       (is_virtual(id) || pastnodes_get(m->past.tree.nodes, id, NULL) ||
		!nodes_get(m->nodes, id, &live));
}

/* Return the first field of a request's body: a file handle, or the id of a second node. */
static uint64_t first_field(const struct fuse_in_header *h)
{
	return *(const uint64_t *)(const void *)(h + 1);
}

static bool concerns_past(struct mount *m, const struct fuse_in_header *h)
{
	const char *name = (const char *)(h + 1);

	switch (h->opcode) {
	case FUSE_READ:
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
	case FUSE_LSEEK:
	case FUSE_FSYNC:
	case FUSE_FSYNCDIR:
	case FUSE_RELEASE:
	case FUSE_RELEASEDIR:
	case FUSE_COPY_FILE_RANGE:
	case CONTEXT_COPY_FILE_RANGE_64:
		return pastopen_is_handle(first_field(h));
	case FUSE_RENAME:
	case FUSE_RENAME2:
	case FUSE_LINK:
		return is_past_id(m, h->nodeid) || is_past_id(m, first_field(h));
	case FUSE_LOOKUP: /* "." and ".." are for exported handles, which only live files have */
		return is_past_id(m, h->nodeid) && strcmp(name, ".") != 0 &&
		       strcmp(name, "..") != 0;
	case FUSE_GETATTR:
	case FUSE_READLINK:
	case FUSE_OPEN:
	case FUSE_OPENDIR:
	case FUSE_GETXATTR:
	case FUSE_LISTXATTR:
	case FUSE_SETATTR:
	case FUSE_SETXATTR:
	case FUSE_REMOVEXATTR:
	case FUSE_CREATE:
	case FUSE_MKNOD:
	case FUSE_MKDIR:
	case FUSE_SYMLINK:
	case FUSE_UNLINK:
	case FUSE_RMDIR:
		return is_past_id(m, h->nodeid);
	default: /* it needs no node, or a handle that can write */
		return false;
	}
}

void pastops_divert(struct mount *m, void *request)
{
	struct fuse_in_header *h = request;

	if (!concerns_past(m, h))
		return;
	diverted.header = h;
	diverted.opcode = h->opcode;
	h->opcode = FUSE_BMAP;
}

/* ---- nodes ---- */

/* Get a node.  The two virtual directories have the moment 0. */
static bool get_node(struct mount *m, uint64_t id, struct pastnode *ret)
{
	if (!is_virtual(id))
		return pastnodes_get(m->past.tree.nodes, id, ret);
	*ret = (struct pastnode){.ino = id,
				 .parent_ino = id == PASTNODES_AT ? PASTNODES_TOP : NODES_ROOT,
				 .type = TYPE_DIR};
	return true;
}

static void stat_node(const struct mount *m, const struct pastnode *node, struct stat *ret)
{
	const struct node_stat s = {.a = {.type = node->type,
					  .mode = node->mode,
					  .has_owner = node->has_owner,
					  .uid = node->uid,
					  .gid = node->gid,
					  .rdev = node->rdev,
					  .nlink = 1,
					  .target.len = node->size},
				    .size = node->size,
				    .blocks = node->blocks,
				    .atime_ns = node->mtime_ns,
				    .mtime_ns = node->mtime_ns,
				    .ctime_ns = node->mtime_ns};

	if (node->moment)
		answer_fill(m, node->ino, &s, ret);
	else
		dotpeerfs_stat(m, node->ino, ret);
}

static void reply_attr(fuse_req_t req, const struct pastnode *node)
{
	struct stat st;

	stat_node(fuse_req_userdata(req), node, &st);
	birthtime_reply(req, &st, 0, CACHE_SECONDS);
}

static void reply_entry(fuse_req_t req, const struct pastnode *node, double seconds)
{
	struct mount *m = fuse_req_userdata(req);
	struct fuse_entry_param entry = {
		.ino = node->ino, .entry_timeout = seconds, .attr_timeout = CACHE_SECONDS};

	if (node->moment && pastnodes_add(m->past.tree.nodes, node, &entry.ino)) {
		answer_error(req, ERR_NOMEM);
		return;
	}
	stat_node(m, node, &entry.attr);
	if (fuse_reply_entry(req, &entry))
		pastnodes_forget(m->past.tree.nodes, entry.ino, 1);
}

void pastops_reply_uncached(fuse_req_t req, const struct pastnode *node)
{
	reply_entry(req, node, 0);
}

/* ---- lookups ---- */

/* Call this before walking many names, which must not hold up an exclusive request. */
static void release_request_lock(fuse_req_t req)
{
	struct mount *m = fuse_req_userdata(req);

	(void)context_lock(&m->turns, CONTEXT_UNLOCKED);
}

/* Log why a time was refused, because an error number cannot say it. */
static void refuse_time(fuse_req_t req, const char *name, enum err e, const char *reason)
{
	const struct mount *m = fuse_req_userdata(req);
	char safe[NAME_BYTES_MAX + 1];

	(void)escape_text(bytes_text(name), safe, sizeof(safe));
	if (name[0] != '.') /* file managers look for .hidden and the like */
		report(REPORT_INFO, "cannot open %s/" VIRTUAL_TOP "/" VIRTUAL_AT "/%s: %s", m->dir,
		       safe, reason);
	answer_error(req, e);
}

/* Return true if a name that means time_ms now will always mean that. */
static bool is_fixed_time(const char *name, int64_t time_ms, int64_t now_ms)
{
	int64_t later_ms;

	return time_ms < now_ms && when_parse(name, now_ms + WEEK_MS, &later_ms) &&
	       later_ms == time_ms;
}

static void lookup_time(fuse_req_t req, const char *name)
{
	struct mount *m = fuse_req_userdata(req);
	const int64_t now_ms = clock_wall_ms();
	struct pastnode root;
	int64_t time_ms;

	if (!when_parse(name, now_ms, &time_ms)) {
		refuse_time(req, name, ERR_NOENT, when_refusal(name, now_ms));
		return;
	}
	const bool is_fixed = is_fixed_time(name, time_ms, now_ms), is_now = time_ms >= now_ms;

	if (!is_fixed) {
		const int64_t folder_ms = host_wall_ms(m->host);
		struct caller caller;

		time_ms = MIN(time_ms, MAX(now_ms, folder_ms)); /* the future is still changing */
		callers_find(m->callers, fuse_req_ctx(req)->pid, &caller);
		time_ms = pasttimes_resolve(m->past.times, caller.pid, bytes_text(name), time_ms,
					    clock_usec());
		/* An instant includes its whole millisecond.  Let that end, or else the caller's
		 * next change could still appear in the tree. */
		if (time_ms == folder_ms)
			clock_sleep_until(clock_usec() + 1000);
	}
	const enum err e = pasttree_root(&m->past.tree, bytes_text(name), time_ms, &root);

	root.is_now = is_now;
	pasttimes_use(m->past.times, time_ms, 0, clock_usec()); /* the search may have been long */
	if (e == ERR_NODATA)
		refuse_time(req, name, e,
			    "this computer no longer has the history from that time. The setting "
			    "keep_versions and \"peerfs gc --older-than\" limit it.");
	else if (e)
		answer_error(req, e);
	else
		reply_entry(req, &root, is_fixed ? CACHE_SECONDS : 0);
}

struct lookup_limit {
	fuse_req_t req;
	uint64_t deadline_usec;
};

static bool may_wait(void *arg, const struct pending_save *save)
{
	const struct lookup_limit *w = arg;

	(void)save;
	return clock_usec() < w->deadline_usec && !machine_is_suspending() &&
	       !fuse_req_interrupted(w->req);
}

/* Look a name up.  If it is a file that was saved by that time, wait until the save is
 * a version. */
static enum err lookup_saved(fuse_req_t req, const struct pastnode *dir, struct bytes name,
			     struct pastnode *ret)
{
	const struct mount *m = fuse_req_userdata(req);
	const enum err e = pasttree_lookup(&m->past.tree, dir, name, ret);

	if (e || ret->type != TYPE_FILE)
		return e;
	struct lookup_limit limit = {req, clock_usec() + SAVE_WAIT_USEC};
	struct hostsaves_wait wait = {
		{.inode = ret->inode, .until_ms = hlc_ms(dir->moment)}, may_wait, &limit};
	const struct pending_save save = hostsaves_await(m->host, &wait);
	char safe[NAME_BYTES_MAX + 1];

	if (save.state == SAVE_NONE) /* It may have become a version since the first lookup. */
		return pasttree_lookup(&m->past.tree, dir, name, ret);
	(void)escape_text(name, safe, sizeof(safe));
	report(REPORT_INFO,
	       "cannot open %s in %s/" VIRTUAL_TOP "/" VIRTUAL_AT
	       ": its last save is not stored yet. Run: peerfs status",
	       safe, m->dir);
	return fail(save.error);
}

static void lookup(fuse_req_t req, const struct pastnode *dir, const char *name)
{
	struct mount *m = fuse_req_userdata(req);
	struct pastnode node;
	struct bytes bytes;
	enum err e = answer_name(name, &bytes);

	if (e) {
		answer_error(req, e);
		return;
	}
	release_request_lock(req);
	if (dir->ino == PASTNODES_AT) {
		lookup_time(req, name);
		return;
	}
	if (dir->ino == PASTNODES_TOP) {
		dotpeerfs_entered(req);
		e = strcmp(name, VIRTUAL_AT) == 0 && get_node(m, PASTNODES_AT, &node) ? ERR_OK
										      : ERR_NOENT;
	} else {
		e = lookup_saved(req, dir, bytes, &node);
	}
	if (e)
		answer_error(req, e);
	else
		reply_entry(req, &node, CACHE_SECONDS);
}

/* ---- symbolic links and extended attributes ---- */

static void read_link(fuse_req_t req, const struct pastnode *node)
{
	struct mount *m = fuse_req_userdata(req);
	char target[SYMLINK_BYTES_MAX + 1];
	struct view_attr attr;

	host_lock(m->host);
	const enum err e = past_stat(node_view(host_node(m->host)), node->inode, &attr);

	if (!e)
		(void)snprintf(target, sizeof(target), "%.*s", (int)attr.target.len,
			       (const char *)attr.target.at);
	host_unlock(m->host);
	if (e)
		answer_error(req, e == ERR_NOENT ? ERR_NODATA : e);
	else
		(void)fuse_reply_readlink(req, target);
}

/* Append the value of one attribute to ret, or the names of all if wanted is NULL. */
static enum err collect_xattrs(struct mount *m, const struct pastnode *node, const char *wanted,
			       struct wr *ret)
{
	char name[XATTR_NAME_MAX_BYTES + 1] = "";
	struct wr key = {0}, value = {0};
	enum err e = node->moment ? ERR_OK : ERR_NODATA;

	while (!e) {
		host_lock(m->host);
		e = past_xattr(node_view(host_node(m->host)), node->inode, bytes_text(name), &key,
			       &value);
		host_unlock(m->host);
		if (e || key.len >= sizeof(name) || memchr(key.at, 0, key.len))
			break;
		memcpy(name, key.at, key.len);
		name[key.len] = 0;
		if (wanted && strcmp(name, wanted) == 0) {
			wr_bytes(ret, wr_view(&value));
			break;
		}
		if (!wanted && !attrs_check_namespace(m, name))
			wr_raw(ret, name, key.len + 1);
	}
	wr_fini(&key);
	wr_fini(&value);
	return e == ERR_NODATA && !wanted ? ERR_OK : e;
}

/* Answer GETXATTR, or LISTXATTR if name is NULL.  A size of 0 asks for the size of the result. */
static void reply_xattr(fuse_req_t req, const struct pastnode *node, const char *name, size_t size)
{
	struct mount *m = fuse_req_userdata(req);
	struct wr result = {0};
	char time[32];
	enum err e = name ? attrs_check_namespace(m, name) : ERR_OK;

	if (name && node->moment && strcmp(name, TIME_XATTR) == 0) {
		(void)snprintf(time, sizeof(time), "@%" PRId64 ".%03d", hlc_ms(node->moment) / 1000,
			       (int)(hlc_ms(node->moment) % 1000));
		wr_bytes(&result, bytes_text(time));
	} else if (!e) {
		e = collect_xattrs(m, node, name, &result);
	}
	if (e || result.bad)
		answer_error(req, e ? e : ERR_NOMEM);
	else if (!size)
		(void)fuse_reply_xattr(req, result.len);
	else if (result.len > size)
		answer_error(req, ERR_RANGE);
	else
		(void)fuse_reply_buf(req, (const char *)result.at, result.len);
	wr_fini(&result);
}

/* ---- a user's own .peerfs ---- */

/* Create the directory .peerfs in the folder, and count one lookup of it. */
static enum err make_real_top(fuse_req_t req, mode_t mode, struct fuse_entry_param *ret)
{
	struct mount *m = fuse_req_userdata(req);
	struct event ev = {.kind = EV_MAKE,
			   .by_daemon = true, /* so the virtual entry is invalidated */
			   .make = {.dir = INODE_ROOT,
				    .name = bytes_text(VIRTUAL_TOP),
				    .what = {.type = TYPE_DIR,
					     .mode = mode,
					     .has_owner = m->preserve_owner,
					     .uid = fuse_req_ctx(req)->uid,
					     .gid = fuse_req_ctx(req)->gid}}};
	enum err e = unionfs_change_name(m->fs, &ev, NULL);

	if (e)
		return e == ERR_EXIST ? fail(ERR_STALE) : e;
	unionfs_lock(m->fs);
	e = answer_tell(m, 0, (struct bytes){NULL, 0}, ev.make.inode, ret);
	unionfs_unlock(m->fs);
	return e;
}

/*
 * Answer mkdir(".peerfs/NAME").  A program that creates missing parents has found that .peerfs
 * exists, so it is created now.
 */
static void mkdir_in_top(fuse_req_t req, const struct fuse_mkdir_in *in)
{
	struct mount *m = fuse_req_userdata(req);
	const char *name = (const char *)(in + 1);
	struct fuse_entry_param top;
	const enum err e = make_real_top(req, (0777 & ~in->umask) | 0300, &top);

	if (e) {
		answer_error(req, e);
		return;
	}
	entries_mkdir(req, top.ino, name, in->mode & ~in->umask);
	nodes_forget(m->nodes, top.ino, 1);
}

/* ---- dispatch ---- */

static void serve_node(fuse_req_t req, const struct fuse_in_header *h, const struct pastnode *node)
{
	const void *body = h + 1;
	const struct fuse_getxattr_in *xattr = body;
	const struct fuse_open_in *open = body;

	switch (h->opcode) {
	case FUSE_LOOKUP:
		lookup(req, node, body);
		return;
	case FUSE_GETATTR:
		reply_attr(req, node);
		return;
	case FUSE_READLINK:
		read_link(req, node);
		return;
	case FUSE_GETXATTR:
		reply_xattr(req, node, (const char *)(xattr + 1), xattr->size);
		return;
	case FUSE_LISTXATTR:
		reply_xattr(req, node, NULL, xattr->size);
		return;
	case FUSE_OPEN:
	case FUSE_OPENDIR:
		if (open->flags & (O_ACCMODE | O_TRUNC))
			break;
		pastopen_open(req, h->nodeid, node);
		return;
	case FUSE_MKDIR:
		if (h->nodeid != PASTNODES_TOP)
			break;
		mkdir_in_top(req, body);
		return;
	default:
		break;
	}
	answer_error(req, ERR_ROFS);
}

/* Answer a request that names a file handle.  Returns false for any other request. */
static bool serve_handle(fuse_req_t req, const struct fuse_in_header *h)
{
	const void *body = h + 1;

	switch (h->opcode) {
	case FUSE_READ:
		pastopen_read(req, body);
		return true;
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
		release_request_lock(req);
		pastopen_readdir(req, body, h->opcode == FUSE_READDIRPLUS);
		return true;
	case FUSE_LSEEK:
		pastopen_seek(req, body);
		return true;
	case FUSE_RELEASE:
	case FUSE_RELEASEDIR:
		pastopen_release(req, first_field(h));
		return true;
	case FUSE_FSYNC:
	case FUSE_FSYNCDIR:
		answer_error(req, ERR_OK);
		return true;
	case FUSE_COPY_FILE_RANGE:
	case CONTEXT_COPY_FILE_RANGE_64:
		answer_error(req, ERR_NOTSUP); /* the kernel then copies the bytes */
		return true;
	default:
		return false;
	}
}

/* Return the node of the past that a request is about.  For a link or rename, that may be the
 * second one. */
static uint64_t subject_of(struct mount *m, const struct fuse_in_header *h)
{
	const bool has_two =
		h->opcode == FUSE_RENAME || h->opcode == FUSE_RENAME2 || h->opcode == FUSE_LINK;

	return has_two && !is_past_id(m, h->nodeid) ? first_field(h) : h->nodeid;
}

void pastops_serve(fuse_req_t req, fuse_ino_t id, size_t blocksize, uint64_t index)
{
	struct mount *m = fuse_req_userdata(req);
	struct fuse_in_header *h = diverted.header;
	struct pastnode node;

	(void)id;
	(void)blocksize;
	(void)index;
	if (!h) {
		answer_error(req, ERR_NOTSUP);
		return;
	}
	h->opcode = diverted.opcode;
	diverted.header = NULL;
	if (serve_handle(req, h))
		return;
	if (!get_node(m, subject_of(m, h), &node)) {
		dotpeerfs_expect_retry(m);
		answer_error(req, ERR_STALE);
		return;
	}
	if (node.moment)
		pasttimes_use(m->past.times, node.asked_ms, 0, clock_usec());
	serve_node(req, h, &node);
}
