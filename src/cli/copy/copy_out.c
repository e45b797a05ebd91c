// SPDX-License-Identifier: MIT
/* copy_out.c - see copy_out.h */
#include "cli/copy/copy_out.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "codec/xattr_list.h"
#include "fuse/acl.h"
#include "os/caller.h"
#include "os/disk.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#define HOLE_BYTES 4096 /* zeros of that length are not written */

static bool all_zero(const uint8_t *p, size_t len)
{
	return p[0] == 0 && memcmp(p, p + 1, len - 1) == 0;
}

int copy_out_write(void *file, off_t off, const uint8_t *at, size_t len)
{
	struct copy_out_file *f = file;

	f->size = (uint64_t)off + len;
	for (size_t start = 0; start < len;) {
		size_t end = start;

		while (end < len && !all_zero(at + end, MIN(len - end, (size_t)HOLE_BYTES)))
			end = MIN(len, end + HOLE_BYTES);
		const ssize_t n =
			end == start ? HOLE_BYTES
				     : pwrite(f->fd, at + start, end - start, off + (off_t)start);

		if (n < 0)
			return errno;
		start += (size_t)n;
	}
	return 0;
}

static void fill_times(int64_t mtime_ns, struct timespec ret[2])
{
	int64_t sec = mtime_ns / 1000000000, ns = mtime_ns % 1000000000;

	ret[0] = (struct timespec){.tv_nsec = UTIME_OMIT};
	ret[1] = (struct timespec){.tv_sec = ns < 0 ? sec - 1 : sec,
				   .tv_nsec = ns < 0 ? ns + 1000000000 : ns};
}

/* Set the user.* attributes, or else the ACLs; all others grant privileges.  Return false if one is
 * lost. If that is the access ACL, restrict *mode. */
static bool set_xattrs(int fd, struct bytes xattrs, bool acls, uint32_t *mode)
{
	struct rd list = rd_of(xattrs);
	bool is_complete = true;

	for (struct attr_value v; xattr_list_next(&list, &v);) {
		char key[XATTR_NAME_MAX_BYTES + 1] = "";

		memcpy(key, v.xattr.key.at, v.xattr.key.len);
		const bool is_access = strcmp(key, ACL_ACCESS) == 0;
		const bool is_wanted = acls ? is_access || strcmp(key, ACL_DEFAULT) == 0
					    : strncmp(key, "user.", 5) == 0;

		if (!is_wanted || fsetxattr(fd, key, v.xattr.value.at, v.xattr.value.len, 0) == 0)
			continue;
		is_complete = false;
		if (is_access)
			*mode = acl_mode_without(v.xattr.value, *mode);
	}
	return is_complete;
}

/* Return false if the entry has an owner that the copy cannot get. */
static bool set_owner(const struct copy_out *c, const struct copy_out_entry *e, int fd)
{
	const struct view_attr *a = &e->attr;

	if (!a->has_owner)
		return true;
	if (fd < 0)
		return fchownat(c->dir, e->path, a->uid, a->gid, AT_SYMLINK_NOFOLLOW) == 0;
	return fchown(fd, a->uid, a->gid) == 0;
}

/* fd is -1 for an entry that cannot be opened: a symbolic link, FIFO or socket. */
static int set_attributes(struct copy_out *c, const struct copy_out_entry *e, int fd)
{
	const struct view_attr *a = &e->attr;
	uint32_t mode = a->mode & (e->lacks_xattrs ? 01700 : 01777); /* an ACL may be missing */
	struct timespec times[2];
	/* These need write permission, which the ACL may take away. */
	const bool has_xattrs = set_xattrs(fd, e->xattrs, false, &mode) && !e->lacks_xattrs;
	const bool has_owner = set_owner(c, e, fd);
	const bool is_root = c->as_root || geteuid() == 0;
	const bool has_lost_owner = !has_owner && is_root; /* Only root expects it. */
	/* With another owner or group, an ACL would mean something else. */
	const bool has_acls = set_xattrs(has_owner ? fd : -1, e->xattrs, true, &mode);

	c->incomplete += !has_xattrs || !has_acls || has_lost_owner;
	c->failed_to = "set the mode and time of";
	fill_times(a->mtime_ns, times);
	if (fd >= 0)
		return fchmod(fd, mode) < 0 || futimens(fd, times) < 0 ? errno : 0;
	if (a->type != TYPE_SYMLINK && fchmodat(c->dir, e->path, mode, 0) < 0)
		return errno;
	return utimensat(c->dir, e->path, times, AT_SYMLINK_NOFOLLOW) < 0 ? errno : 0;
}

static int create_file(struct copy_out *c, const struct copy_out_entry *e)
{
	auto_fd fd = openat(c->dir, e->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	struct copy_out_file file = {.fd = fd};

	if (fd < 0)
		return errno;
	c->failed_to = "write";
	caller_use_rights(false); /* The source is the user's. */
	int error = c->fill(c->arg, &file);

	caller_use_rights(c->as_root);
	/* NFS reports a failed write when a descriptor of the file is closed. */
	if (!error &&
	    (ftruncate(fd, (off_t)file.size) < 0 || close(fcntl(fd, F_DUPFD_CLOEXEC, 0)) < 0))
		error = errno;
	if (!error)
		return set_attributes(c, e, fd);
	(void)unlinkat(c->dir, e->path, 0); /* a part of a file is worse than none */
	return error;
}

static int create_inode(struct copy_out *c, const struct copy_out_entry *e)
{
	const mode_t special = (e->attr.type == TYPE_FIFO ? S_IFIFO : S_IFSOCK) | 0600;

	c->failed_to = "create";
	switch ((int)e->attr.type) {
	case TYPE_FILE:
		return create_file(c, e);
	case TYPE_DIR:
		return mkdirat(c->dir, e->path, 0700) < 0 ? errno : 0;
	case TYPE_SYMLINK:
		return symlinkat(e->target, c->dir, e->path) < 0 ? errno : set_attributes(c, e, -1);
	case TYPE_FIFO:
	case TYPE_SOCKET:
		return mknodat(c->dir, e->path, special, 0) < 0 ? errno : set_attributes(c, e, -1);
	default: /* a device node is a privilege, too */
		return EPERM;
	}
}

static int create_or_link(struct copy_out *c, const struct copy_out_entry *e)
{
	struct bytes first;

	if (!c->links)
		c->links = map_new();
	if (e->attr.type == TYPE_DIR || !e->link_id.len || !c->links)
		return create_inode(c, e);
	/* Where a link is impossible, the name becomes a file of its own. */
	if (map_get(c->links, e->link_id, &first) &&
	    linkat(c->dir, (const char *)first.at, c->dir, e->path, 0) == 0)
		return 0;
	const int error = create_inode(c, e);

	if (!error)
		(void)!map_put(c->links, e->link_id,
			       (struct bytes){(const uint8_t *)e->path, strlen(e->path) + 1});
	return error;
}

int copy_out_create(struct copy_out *c, const struct copy_out_entry *e)
{
	caller_use_rights(c->as_root);
	const int error = create_or_link(c, e);

	caller_use_rights(false);
	return error;
}

int copy_out_finish_dir(struct copy_out *c, const struct copy_out_entry *e)
{
	caller_use_rights(c->as_root);
	auto_fd fd = openat(c->dir, e->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	c->failed_to = "open";
	const int error = fd < 0 ? errno : set_attributes(c, e, fd);

	caller_use_rights(false);
	return error;
}

enum exits copy_out_flush(int dir, const char *path)
{
	const int error = disk_flush(dir);

	return error ? client_fail(EXIT_FAILED, "cannot flush %s: %s", path, strerror(error))
		     : EXIT_DONE;
}

void copy_out_end(struct copy_out *c)
{
	if (c->incomplete)
		output_warn("could not keep the owner, ACL or extended attributes of %s. To keep "
			    "them, run the command as root, with a destination that supports them.",
			    format_count(c->incomplete, "entry", "entries").text);
	map_free(c->links);
}
