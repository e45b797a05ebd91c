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
#include "folder/residency.h"
#include "fuse/acl.h"
#include "fuse/answer.h"
#include "fuse/handles.h"
#include <inttypes.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#define OWN_TEXT 1024 /* bytes of a value of ours, its NUL included */
#define OWN_PREFIX "user.peerfs."

void attrs_get(fuse_req_t req, fuse_ino_t nodeid, struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	struct known k;
	struct stat st;
	(void)fi;

	enum err e = answer_node(m, nodeid, &k);
	if (!e) {
		trees_lock(m->trees);
		e = answer_stat(m, &k, &st);
		trees_unlock(m->trees);
	}
	if (e)
		answer_error(req, e);
	else
		(void)fuse_reply_attr(req, &st, MOUNT_TIMEOUT);
}

static int64_t to_ns(struct timespec t)
{
	int64_t ns;

	if (__builtin_mul_overflow((int64_t)t.tv_sec, INT64_C(1000000000), &ns) ||
	    __builtin_add_overflow(ns, (int64_t)t.tv_nsec, &ns))
		return t.tv_sec < 0 ? INT64_MIN : INT64_MAX; /* the years 1677 and 2262 */
	return ns;
}

/* To the millisecond, as a write sets it: a finer clock here would order the two wrongly. */
static int64_t now_ns(struct mount *m, const struct known *k)
{
	return host_wall_ms(trees_host(m->trees, k->inode)) * 1000000;
}

/* Owner and mode of the event, from what is asked and what is. */
static enum err set_owner(fuse_req_t req, const struct stat *is, const struct stat *attr,
			  int to_set, struct event *ev)
{
	const struct mount *m = fuse_req_userdata(req);
	uid_t uid = to_set & FUSE_SET_ATTR_UID ? attr->st_uid : is->st_uid;
	gid_t gid = to_set & FUSE_SET_ATTR_GID ? attr->st_gid : is->st_gid;

	if (!m->preserve_owner && (uid != m->uid || gid != m->gid))
		return fail(ERR_PERM);
	if (m->preserve_owner) {
		ev->setattr.set_owner = true;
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

	trees_lock(m->trees);
	enum err e = view_xattr(trees_view(m->trees, inode), inode, bytes_text(ACL_ACCESS), &list);
	if (!e && acl_sound(list))
		wr_bytes(ret, list);
	trees_unlock(m->trees);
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
		e = host_step(trees_host(m->trees, inode), &ev);
	}
	wr_fini(&list);
	return e;
}

static enum err set_atime(struct mount *m, const struct known *k, int64_t ns)
{
	struct event ev = {.kind = EV_ACCESS, .access = {k->inode, true, ns}};

	return host_step(trees_host(m->trees, k->inode), &ev);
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
		trees_lock(m->trees);
		e = answer_stat(m, k, &is);
		trees_unlock(m->trees);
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
		ev.setattr.mtime_ns = now ? now_ns(m, k) : to_ns(attr->st_mtim);
	}
	if (e || (!ev.setattr.set_mode && !ev.setattr.set_owner && !ev.setattr.set_mtime))
		return e;
	nodes_not_plain(m->nodes, k);
	if (to_set & FUSE_SET_ATTR_MODE)
		e = chmod_list(m, k->inode, ev.setattr.mode);
	return e ? e : host_step(trees_host(m->trees, k->inode), &ev);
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
	if (!e && !file) {
		nodes_state(m->nodes, &k, &n);
		file = n.detached ? n.file : 0; /* by a descriptor that says so to nobody */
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
			      to_set & FUSE_SET_ATTR_ATIME_NOW ? now_ns(m, &k)
							       : to_ns(attr->st_atim));
	tell_newer(m, &k);
	if (!e) {
		trees_lock(m->trees);
		e = answer_stat(m, &k, &st);
		trees_unlock(m->trees);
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
	trees_lock(m->trees);
	enum err e = trees_stat(m->trees, k->inode, 0, &s);
	trees_unlock(m->trees);
	if (e)
		return e;
	mode.setattr.inode = k->inode;
	mode.setattr.set_mode = true;
	mode.setattr.mode = s.a.mode & ~(kill_sgid ? S_ISGID : 0u);
	if (acl_to_mode(ev->xattr.value, &mode.setattr.mode))
		ev->xattr.value = (struct bytes){NULL, 0};
	struct host *host = trees_host(m->trees, k->inode);
	e = host_step(host, ev);
	if (e && !(e == ERR_NODATA && !ev->xattr.value.at))
		return e;
	return mode.setattr.mode == s.a.mode ? ERR_OK : host_step(host, &mode);
}

static void set_xattr(fuse_req_t req, fuse_ino_t nodeid, struct event *ev, int flags)
{
	struct mount *m = fuse_req_userdata(req);
	struct known k;

	enum err e = answer_node(m, nodeid, &k);
	if (e) {
		answer_error(req, e);
		return;
	}
	ev->xattr.inode = k.inode;
	nodes_not_plain(m->nodes, &k);
	if (ev->xattr.value.at && bytes_equal(ev->xattr.key, bytes_text(ACL_ACCESS)))
		e = set_list(m, &k, ev, flags & ATTRS_KILL_SGID);
	else
		e = host_step(trees_host(m->trees, k.inode), ev);
	tell_newer(m, &k);
	answer_error(req, e == ERR_NOENT ? ERR_STALE : e);
}

/* Under the host's lock: what holds the contents that are shown under that id. */
static struct inode_id file_of(struct node *n, struct inode_id id)
{
	struct shown s;

	return !view_find(node_view(n), id, &s) && s.kind == SHOWN_COPY ? s.file : id;
}

/* Neither a pin nor an eviction is waited for. */
static enum err set_pin(struct mount *m, fuse_ino_t nodeid, struct bytes value)
{
	const bool evicts = bytes_equal(value, bytes_text("evict"));
	struct event ev = {
		.kind = EV_PIN,
		.hold = {.yes = bytes_equal(value, bytes_text("keep")), .bytes = UINT64_MAX}};
	struct known k;

	if (!evicts && !ev.hold.yes && !bytes_equal(value, bytes_text("auto")))
		return fail(ERR_INVAL);
	enum err e = answer_node(m, nodeid, &k);
	if (e || trees_host(m->trees, k.inode) != m->host) /* what is ignored stays anyway */
		return e || !evicts ? e : fail(ERR_PERM);
	trees_lock(m->trees);
	ev.hold.inode = file_of(host_node(m->host), k.inode);
	trees_unlock(m->trees);
	e = host_step(m->host, &ev);
	ev.kind = EV_EVICT;
	if (!e && evicts)
		e = host_step(m->host, &ev);
	return e == ERR_NODATA ? fail(ERR_PERM) : e;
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
	if (!e && has_prefix(name, OWN_PREFIX))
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

static const char *state_of(struct node *n, const struct known *k, const struct node_stat *s,
			    const struct host_residency *here)
{
	struct shown shown;

	if (!view_find(node_view(n), k->inode, &shown) &&
	    (shown.kind == SHOWN_COPY || shown.kept || shown.suffixed))
		return "conflict";
	if (s->a.type != TYPE_FILE)
		return s->a.type == TYPE_DIR ? residency_state(*here) : "local";
	if (s->unsealed || !s->a.version.op)
		return "pending";
	uint64_t off = 0;
	struct node_stat now; /* what s borrows has gone */
	if (!node_stat(n, k->inode, 0, &now) && node_damaged(n, now.a.content, &off) == ERR_DAMAGED)
		return "damaged";
	return residency_state(*here);
}

struct own_value {
	struct host_residency here; /* for the names that need it */
	char text[OWN_TEXT];
};

static void count_here(struct mount *m, const struct known *k, const char *name,
		       struct host_residency *ret)
{
	const bool state = strcmp(name, OWN_PREFIX "state") == 0;
	const bool needed = state || strcmp(name, OWN_PREFIX "progress") == 0 ||
			    strcmp(name, OWN_PREFIX "local_bytes") == 0;

	if (!needed || residency_of(trees_host(m->trees, k->inode), k->inode, state, ret))
		*ret = (struct host_residency){0, 0};
}

/* The text of a name of ours; under the host's lock. */
static enum err own_xattr(struct mount *m, const struct known *k, const char *name,
			  struct bytes *ret, struct own_value *v)
{
	struct node *n = trees_node(m->trees, k->inode);
	char *buf = v->text;
	struct node_stat s;

	enum err e = node_stat(n, k->inode, 0, &s);
	if (e)
		return e;
	if (strcmp(name, OWN_PREFIX "state") == 0) {
		(void)snprintf(buf, OWN_TEXT, "%s",
			       trees_is_private(m->trees, k->inode) ? "ignored"
								    : state_of(n, k, &s, &v->here));
	} else if (strcmp(name, OWN_PREFIX "local_bytes") == 0) {
		(void)snprintf(buf, OWN_TEXT, "%" PRIu64, v->here.local);
	} else if (strcmp(name, OWN_PREFIX "version") == 0) {
		(void)snprintf(buf, OWN_TEXT, "%016" PRIx64 "-%" PRIu64, s.a.version.inc,
			       s.a.version.op);
	} else if (strcmp(name, OWN_PREFIX "progress") == 0) {
		(void)snprintf(buf, OWN_TEXT, "%" PRIu64 "/%" PRIu64, v->here.local, v->here.size);
	} else if (strcmp(name, OWN_PREFIX "author") == 0 && s.a.version.inc) {
		(void)node_author(n, s.a.version.inc, buf);
	} else if (strcmp(name, OWN_PREFIX "holders") == 0) {
		node_holders(n, file_of(n, k->inode), buf, OWN_TEXT);
	} else if (strcmp(name, OWN_PREFIX "pin") == 0) {
		struct node_holding h;
		node_holding(n, file_of(n, k->inode), &h);
		(void)snprintf(buf, OWN_TEXT, "%s",
			       h.pinned_itself ? "keep"
			       : h.pinned      ? "inherited"
					       : "auto");
	} else {
		return fail(ERR_NODATA);
	}
	*ret = bytes_text(buf);
	return ERR_OK;
}

void attrs_getxattr(fuse_req_t req, fuse_ino_t nodeid, const char *name, size_t size)
{
	struct mount *m = fuse_req_userdata(req);
	struct bytes value = {NULL, 0};
	uint8_t *copy = NULL;
	struct own_value own;
	struct known k = {0};

	enum err e = attrs_check_namespace(m, name);
	if (!e)
		e = answer_node(m, nodeid, &k);
	if (!e) {
		count_here(m, &k, name, &own.here);
		trees_lock(m->trees);
		if (has_prefix(name, OWN_PREFIX))
			e = own_xattr(m, &k, name, &value, &own);
		else
			e = view_xattr(trees_view(m->trees, k.inode), k.inode, bytes_text(name),
				       &value);
		if (!e && size && value.len > size)
			e = fail(ERR_RANGE);
		if (!e && size && value.len) {
			copy = malloc(value.len);
			if (copy)
				memcpy(copy, value.at, value.len);
			else
				e = fail(ERR_NOMEM);
		}
		trees_unlock(m->trees);
	}
	if (e)
		answer_error(req, e == ERR_NOENT ? ERR_STALE : e);
	else if (size == 0)
		(void)fuse_reply_xattr(req, value.len);
	else
		(void)fuse_reply_buf(req, (const char *)copy, value.len);
	free(copy);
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
		trees_lock(m->trees);
	bool locked = !e;
	while (!e) {
		struct bytes after = {(const uint8_t *)last, key.len};
		e = view_xattr_next(trees_view(m->trees, k.inode), k.inode, after, &key);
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
		trees_unlock(m->trees);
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
	(void)nodeid;

	enum err e = host_space_left(m->host, &space);
	if (e) {
		answer_error(req, e);
		return;
	}
	trees_lock(m->trees);
	st.f_files = view_inodes(node_view(host_node(m->host)));
	trees_unlock(m->trees);
	st.f_bsize = st.f_frsize = space.block;
	st.f_blocks = space.blocks;
	st.f_bfree = space.free;
	st.f_bavail = space.avail;
	st.f_ffree = st.f_favail = VIEW_INODES_MAX - MIN(st.f_files, VIEW_INODES_MAX);
	st.f_files += st.f_ffree;
	st.f_namemax = NAME_BYTES_MAX;
	(void)fuse_reply_statfs(req, &st);
}
