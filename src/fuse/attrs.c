// SPDX-License-Identifier: MIT
/*
 * attrs.c - attributes, extended attributes, and the size of the whole
 *
 * Permissions have been checked by the kernel (default_permissions); what is left is what the
 * folder's options say about owners and namespaces.
 *
 * user.peerfs.* tells about a file's state; such names can be read but not listed, so that a copy
 * of the file does not carry them along.
 */
#include "fuse/attrs.h"
#include "fuse/acl.h"
#include "fuse/answer.h"
#include "fuse/birthtime.h"
#include "fuse/handles.h"
#include "fuse/poke.h"
#include "mount/virtual.h"
#include <sys/stat.h>
#include <sys/xattr.h>

#define OWN_PREFIX "user.peerfs."

void attrs_get(fuse_req_t req, fuse_ino_t nodeid, struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	const bool is_poke = poke_is(m->poke, req);
	struct known k;
	struct stat st;
	double timeout = 0;
	int64_t birth_ns = 0;
	(void)fi;

	enum err e = answer_node(m, nodeid, &k);
	if (!e) {
		unionfs_lock(m->fs);
		e = answer_stat(m, &k, &st);
		/* peerfs-poke needs write permission to raise IN_CLOSE_WRITE. */
		if (!e && !(is_poke && unionfs_is_protected(m->fs, k.inode)))
			timeout = answer_protect(m, k.inode, &st);
		birth_ns = birthtime_of(m, k.inode);
		unionfs_unlock(m->fs);
	}
	if (e)
		answer_error(req, e);
	else
		birthtime_reply(req, &st, birth_ns, timeout);
}

static int64_t to_ns(struct timespec t)
{
	int64_t ns;

	if (__builtin_mul_overflow((int64_t)t.tv_sec, INT64_C(1000000000), &ns) ||
	    __builtin_add_overflow(ns, (int64_t)t.tv_nsec, &ns))
		return t.tv_sec < 0 ? INT64_MIN : INT64_MAX; /* the years 1677 and 2262 */
	return ns;
}

/* Owner and mode of the event, from what is asked and what is. */
static enum err set_owner(fuse_req_t req, const struct stat *is, const struct stat *attr,
			  int to_set, struct event *ev)
{
	struct mount *m = fuse_req_userdata(req);
	uid_t uid = to_set & FUSE_SET_ATTR_UID ? attr->st_uid : is->st_uid;
	gid_t gid = to_set & FUSE_SET_ATTR_GID ? attr->st_gid : is->st_gid;

	if (m->preserve_owner || uid != is->st_uid || gid != is->st_gid) {
		unionfs_lock(m->fs);
		const bool is_shown = answer_shows_owner(m, ev->setattr.inode);
		unionfs_unlock(m->fs);
		/* After a failure, rsync and tar would skip the mode and the times.  But with other
		 * users, a change that has no effect would mislead about who has access. */
		if (!is_shown && m->others)
			return fail(ERR_PERM);
		ev->setattr.set_owner = is_shown;
		ev->setattr.uid = uid;
		ev->setattr.gid = gid;
	}
	mode_t drop = S_ISDIR(is->st_mode) || ev->setattr.set_mode ? 0 : answer_set_ids(req, is);
	if (drop) {
		ev->setattr.set_mode = true;
		ev->setattr.mode = is->st_mode & 07777 & ~drop;
	}
	return ERR_OK;
}

/* A file's list as it stands, appended; none: nothing is. */
static enum err get_list(struct mount *m, struct inode_id inode, struct wr *ret)
{
	struct bytes list;

	unionfs_lock(m->fs);
	enum err e = unionfs_xattr(m->fs, inode, bytes_text(ACL_ACCESS), &list);
	if (!e && acl_sound(list))
		wr_bytes(ret, list);
	unionfs_unlock(m->fs);
	return e == ERR_NODATA || e == ERR_NOENT ? ERR_OK : e ? e : ret->bad ? fail(ERR_NOMEM) : e;
}

/* chmod() changes the list, too. */
static enum err chmod_list(struct mount *m, struct inode_id inode, uint32_t mode)
{
	struct event ev = {.kind = EV_XATTR};
	struct wr list = {0};

	enum err e = m->acl ? get_list(m, inode, &list) : ERR_OK;
	if (!e && list.len) {
		acl_chmod(list.at, list.len, mode);
		ev.xattr.inode = inode;
		ev.xattr.key = bytes_text(ACL_ACCESS);
		ev.xattr.value = wr_view(&list);
		e = unionfs_step(m->fs, inode, &ev);
	}
	wr_fini(&list);
	return e;
}

static enum err set_atime(struct mount *m, const struct known *k, int64_t ns)
{
	struct event ev = {.kind = EV_ACCESS, .access = {k->inode, true, ns, 0}};

	return unionfs_step(m->fs, k->inode, &ev);
}

static enum err set_rest(fuse_req_t req, const struct known *k, uint64_t file,
			 const struct stat *attr, int to_set)
{
	struct mount *m = fuse_req_userdata(req);
	const uid_t who = fuse_req_ctx(req)->uid;
	struct event ev = {.kind = EV_SETATTR};
	enum err e = ERR_OK;
	struct stat is;

	ev.setattr.inode = k->inode;
	ev.setattr.file = file;
	if (to_set & FUSE_SET_ATTR_MODE) {
		ev.setattr.set_mode = true;
		ev.setattr.mode = attr->st_mode & 07777;
	}
	/* Nothing at all is what the kernel sends for chown(path, -1, -1): set-id bits go. */
	if (!to_set || to_set & (FUSE_SET_ATTR_UID | FUSE_SET_ATTR_GID)) {
		unionfs_lock(m->fs);
		e = answer_stat(m, k, &is);
		unionfs_unlock(m->fs);
		if (!e)
			e = set_owner(req, &is, attr, to_set, &ev);
		/* Nobody else may take them, which the kernel has not seen to.  But it sends the
		 * same before a write, which then takes them itself. */
		if (!e && !to_set && ev.setattr.set_mode && who != 0 && who != is.st_uid)
			return nodes_is_written(m->nodes, k) ? ERR_OK : fail(ERR_PERM);
	}
	if (to_set & (FUSE_SET_ATTR_MTIME | FUSE_SET_ATTR_MTIME_NOW)) {
		bool now = to_set & FUSE_SET_ATTR_MTIME_NOW;
		ev.setattr.set_mtime = true;
		ev.setattr.mtime_ns = now ? unionfs_now_ns(m->fs, k->inode) : to_ns(attr->st_mtim);
	}
	if (e || (!ev.setattr.set_mode && !ev.setattr.set_owner && !ev.setattr.set_mtime))
		return e;
	nodes_not_plain(m->nodes, k);
	if (to_set & FUSE_SET_ATTR_MODE)
		e = chmod_list(m, k->inode, ev.setattr.mode);
	return e ? e : unionfs_step(m->fs, k->inode, &ev);
}

/* The kernel knows what was set through k.  If that is an old version, the file has another node.
 */
static void tell_newer(struct mount *m, const struct known *k)
{
	struct nodes_state n;

	nodes_state(m->nodes, k, &n);
	if (n.detached && nodes_attr_due(m->nodes, k->inode))
		notify_kick(m->notify);
}

void attrs_set(fuse_req_t req, fuse_ino_t nodeid, struct stat *attr, int to_set,
	       struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	uint64_t file = fi ? handles_of(m, fi)->file : 0;
	struct nodes_state n;
	struct known k;
	struct stat st;

	enum err e = answer_node(m, nodeid, &k);
	if (!e && fi && (to_set & FUSE_SET_ATTR_SIZE))
		e = handles_check_writes(handles_of(m, fi));
	if (!e && !file) {
		nodes_state(m->nodes, &k, &n);
		file = n.detached ? n.file : 0; /* by a descriptor that says so to nobody */
		e = to_set ? unionfs_check_inode(m->fs, k.inode) : ERR_OK;
	}
	if (e) {
		answer_error(req, e);
		return;
	}
	if (to_set & FUSE_SET_ATTR_SIZE)
		e = handles_truncate(req, &k, file, (uint64_t)attr->st_size);
	if (!e)
		e = set_rest(req, &k, file, attr, to_set);
	if (!e && to_set & (FUSE_SET_ATTR_ATIME | FUSE_SET_ATTR_ATIME_NOW))
		e = set_atime(m, &k,
			      to_set & FUSE_SET_ATTR_ATIME_NOW ? unionfs_now_ns(m->fs, k.inode)
							       : to_ns(attr->st_atim));
	tell_newer(m, &k);
	if (!e) {
		unionfs_lock(m->fs);
		e = answer_stat(m, &k, &st);
		unionfs_unlock(m->fs);
	}
	/* The kernel takes these over whatever came meanwhile: it must ask again. */
	if (e)
		answer_error(req, e == ERR_NOENT ? ERR_STALE : e);
	else
		(void)fuse_reply_attr(req, &st, 0);
}

/* ---- extended attributes ---- */

static bool has_prefix(const char *s, const char *prefix)
{
	return strncmp(s, prefix, strlen(prefix)) == 0;
}

/* Access control lists are refused where the kernel would not apply them. */
enum err attrs_check_namespace(const struct mount *m, const char *name)
{
	if (m->acl && (strcmp(name, ACL_ACCESS) == 0 || strcmp(name, ACL_DEFAULT) == 0))
		return ERR_OK;
	if (has_prefix(name, "user."))
		return ERR_OK;
	if (m->privileged && (has_prefix(name, "security.") || has_prefix(name, "trusted.")))
		return ERR_OK;
	return fail(ERR_NOTSUP);
}

/* An access control list changes the mode; one that says no more than that is not kept. */
static enum err set_list(struct mount *m, const struct known *k, struct event *ev, bool kill_sgid)
{
	struct event mode = {.kind = EV_SETATTR};
	struct node_stat s;

	if (!acl_sound(ev->xattr.value))
		return fail(ERR_INVAL);
	unionfs_lock(m->fs);
	enum err e = unionfs_stat(m->fs, k->inode, 0, &s);
	unionfs_unlock(m->fs);
	if (e)
		return e;
	mode.setattr.inode = k->inode;
	mode.setattr.set_mode = true;
	mode.setattr.mode = s.a.mode & ~(kill_sgid ? S_ISGID : 0u);
	if (acl_to_mode(ev->xattr.value, &mode.setattr.mode))
		ev->xattr.value = (struct bytes){NULL, 0};
	e = unionfs_step(m->fs, k->inode, ev);
	if (e && !(e == ERR_NODATA && !ev->xattr.value.at))
		return e;
	return mode.setattr.mode == s.a.mode ? ERR_OK : unionfs_step(m->fs, k->inode, &mode);
}

static void set_xattr(fuse_req_t req, fuse_ino_t nodeid, struct event *ev, int flags)
{
	struct mount *m = fuse_req_userdata(req);
	struct known k;

	enum err e = answer_node(m, nodeid, &k);
	if (!e)
		e = unionfs_check_inode(m->fs, k.inode);
	if (e) {
		answer_error(req, e);
		return;
	}
	ev->xattr.inode = k.inode;
	nodes_not_plain(m->nodes, &k);
	if (ev->xattr.value.at && bytes_equal(ev->xattr.key, bytes_text(ACL_ACCESS)))
		e = set_list(m, &k, ev, flags & ATTRS_KILL_SGID);
	else
		e = unionfs_step(m->fs, k.inode, ev);
	tell_newer(m, &k);
	answer_error(req, e == ERR_NOENT ? ERR_STALE : e);
}

static enum err set_pin(struct mount *m, fuse_ino_t nodeid, struct bytes value)
{
	struct known k;
	const enum err e = answer_node(m, nodeid, &k);

	return e ? e : unionfs_pin(m->fs, k.inode, value);
}

void attrs_setxattr(fuse_req_t req, fuse_ino_t nodeid, const char *name, const char *value,
		    size_t size, int flags)
{
	struct event ev = {.kind = EV_XATTR};

	ev.xattr.key = bytes_text(name);
	ev.xattr.value = (struct bytes){(const uint8_t *)value, size};
	ev.xattr.create = flags & XATTR_CREATE;
	ev.xattr.replace = flags & XATTR_REPLACE;
	if (strcmp(name, OWN_PREFIX "pin") == 0) {
		context_set_operands(NULL); /* a pin does not modify the file */
		answer_error(req, set_pin(fuse_req_userdata(req), nodeid, ev.xattr.value));
		return;
	}
	enum err e = attrs_check_namespace(fuse_req_userdata(req), name);
	if (!e && strcmp(name, VIRTUAL_XATTR_CREATED) == 0)
		e = birthtime_store(&ev);
	else if (!e && has_prefix(name, OWN_PREFIX))
		e = fail(ERR_PERM);
	if (!e && (ev.xattr.key.len > XATTR_NAME_MAX_BYTES))
		e = fail(ERR_RANGE);
	if (!e && size > XATTR_VALUE_MAX_BYTES)
		e = fail(ERR_TOOBIG);
	if (e)
		answer_error(req, e);
	else
		set_xattr(req, nodeid, &ev, flags);
}

void attrs_removexattr(fuse_req_t req, fuse_ino_t nodeid, const char *name)
{
	struct event ev = {.kind = EV_XATTR};

	ev.xattr.key = bytes_text(name);
	enum err e = attrs_check_namespace(fuse_req_userdata(req), name);
	if (!e && has_prefix(name, OWN_PREFIX))
		e = fail(ERR_PERM);
	if (e)
		answer_error(req, e);
	else
		set_xattr(req, nodeid, &ev, 0);
}

/* Copy the value of an attribute into the empty *ret. */
static enum err get_xattr(struct mount *m, struct inode_id inode, const char *name, struct wr *ret)
{
	char text[UNIONFS_STATE_TEXT];
	struct bytes value;
	enum err e;

	if (has_prefix(name, OWN_PREFIX)) {
		e = unionfs_state(m->fs, inode, name + strlen(OWN_PREFIX), text);
		if (!e)
			wr_bytes(ret, bytes_text(text));
	} else {
		unionfs_lock(m->fs);
		e = unionfs_xattr(m->fs, inode, bytes_text(name), &value);
		if (!e)
			wr_bytes(ret, value);
		unionfs_unlock(m->fs);
	}
	return ret->bad ? fail(ERR_NOMEM) : e;
}

void attrs_getxattr(fuse_req_t req, fuse_ino_t nodeid, const char *name, size_t size)
{
	struct mount *m = fuse_req_userdata(req);
	struct wr value = {0};
	struct known k = {0};

	enum err e = attrs_check_namespace(m, name);
	if (!e)
		e = answer_node(m, nodeid, &k);
	if (!e)
		e = get_xattr(m, k.inode, name, &value);
	if (!e && size && value.len > size)
		e = fail(ERR_RANGE);
	if (e)
		answer_error(req, e == ERR_NOENT ? ERR_STALE : e);
	else if (size == 0)
		(void)fuse_reply_xattr(req, value.len);
	else
		(void)fuse_reply_buf(req, (const char *)value.at, value.len);
	wr_fini(&value);
}

void attrs_listxattr(fuse_req_t req, fuse_ino_t nodeid, size_t size)
{
	struct mount *m = fuse_req_userdata(req);
	char last[XATTR_NAME_MAX_BYTES + 1];
	struct bytes key = {NULL, 0};
	struct wr names = {0};
	struct known k;

	enum err e = answer_node(m, nodeid, &k);
	if (!e)
		unionfs_lock(m->fs);
	bool locked = !e;
	while (!e) {
		struct bytes after = {(const uint8_t *)last, key.len};
		e = unionfs_xattr_next(m->fs, k.inode, after, &key);
		if (e)
			break;
		assert(key.len < sizeof(last)); /* checked when it was set, or decoded */
		memcpy(last, key.at, key.len);
		last[key.len] = 0;
		if (!attrs_check_namespace(m, last)) {
			wr_raw(&names, last, key.len);
			wr_u8(&names, 0);
		}
	}
	if (locked)
		unionfs_unlock(m->fs);
	if (e == ERR_NODATA)
		e = names.bad ? fail(ERR_NOMEM) : ERR_OK;
	if (!e && size && names.len > size)
		e = fail(ERR_RANGE);
	if (e)
		answer_error(req, e == ERR_NOENT ? ERR_STALE : e);
	else if (size == 0)
		(void)fuse_reply_xattr(req, names.len);
	else
		(void)fuse_reply_buf(req, (const char *)names.at, names.len);
	wr_fini(&names);
}

void attrs_statfs(fuse_req_t req, fuse_ino_t nodeid)
{
	struct mount *m = fuse_req_userdata(req);
	struct files_space space;
	struct statvfs st = {0};
	uint64_t inodes = 0;
	(void)nodeid;

	enum err e = unionfs_space(m->fs, &space, &inodes);
	if (e) {
		answer_error(req, e);
		return;
	}
	st.f_files = inodes;
	st.f_bsize = st.f_frsize = space.block;
	st.f_blocks = space.blocks;
	st.f_bfree = space.free;
	st.f_bavail = space.avail;
	st.f_ffree = st.f_favail = VIEW_INODES_MAX - MIN(st.f_files, VIEW_INODES_MAX);
	st.f_files += st.f_ffree;
	st.f_namemax = NAME_BYTES_MAX;
	(void)fuse_reply_statfs(req, &st);
}
