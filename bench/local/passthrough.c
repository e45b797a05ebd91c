// SPDX-License-Identifier: MIT
/*
 * passthrough.c - a directory shown once more through FUSE: what any FUSE daemon costs at least
 *
 *	passthrough SOURCE DIR [threads] [splice]
 *
 * The reference that peerfs is held against, so it is made as fast as such a program can be: nodes
 * by descriptor, never by path; everything cached by the kernel for a day; no request that can be
 * left out; one thread, unless told otherwise.  With "splice", contents go by pipe instead of
 * through a buffer, which pays for large requests only.  Says "ready" when it is mounted; serves
 * until it is unmounted.  The kernel makes copies by reading and writing: those are compared with
 * the file system below alone.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "daemon.h"
#include "figure.h"

#define BUCKETS (1u << 18)
#define A_DAY 86400.0

struct inode {
	struct inode *next;
	int fd; /* O_PATH */
	dev_t dev;
	ino_t ino;
	uint64_t lookups;
};

static struct inode root, *table[BUCKETS];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static bool splice_contents;

static struct inode *inode_of(fuse_ino_t node)
{
	return node == FUSE_ROOT_ID ? &root : (struct inode *)(uintptr_t)node;
}

static int fd_of(fuse_ino_t node)
{
	return inode_of(node)->fd;
}

static void answer(fuse_req_t req, int result)
{
	fuse_reply_err(req, result < 0 ? errno : 0);
}

/* ---- nodes ---- */

static int look(fuse_ino_t parent, const char *name, struct fuse_entry_param *ret)
{
	int fd = openat(fd_of(parent), name, O_PATH | O_NOFOLLOW | O_CLOEXEC);

	memset(ret, 0, sizeof(*ret));
	if (fd < 0 || fstat(fd, &ret->attr) < 0)
		return -1;
	pthread_mutex_lock(&lock);
	struct inode **at = &table[ret->attr.st_ino % BUCKETS], *i = *at;
	while (i && (i->ino != ret->attr.st_ino || i->dev != ret->attr.st_dev))
		i = i->next;
	if (i) {
		close(fd);
	} else {
		i = malloc(sizeof(*i));
		if (!i)
			figure_die("malloc");
		*i = (struct inode){*at, fd, ret->attr.st_dev, ret->attr.st_ino, 0};
		*at = i;
	}
	i->lookups++;
	pthread_mutex_unlock(&lock);
	ret->ino = (uintptr_t)i;
	ret->attr_timeout = ret->entry_timeout = A_DAY;
	return 0;
}

static void forget_one(fuse_ino_t node, uint64_t lookups)
{
	struct inode *i = inode_of(node);

	pthread_mutex_lock(&lock);
	i->lookups -= lookups;
	if (i->lookups == 0 && i != &root) {
		struct inode **at = &table[i->ino % BUCKETS];
		while (*at != i)
			at = &(*at)->next;
		*at = i->next;
		close(i->fd);
		free(i);
	}
	pthread_mutex_unlock(&lock);
}

static void do_forget(fuse_req_t req, fuse_ino_t node, uint64_t lookups)
{
	forget_one(node, lookups);
	fuse_reply_none(req);
}

static void do_forget_multi(fuse_req_t req, size_t count, struct fuse_forget_data *all)
{
	for (size_t k = 0; k < count; k++)
		forget_one(all[k].ino, all[k].nlookup);
	fuse_reply_none(req);
}

static void answer_entry(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct fuse_entry_param e;

	if (look(parent, name, &e) < 0)
		fuse_reply_err(req, errno);
	else
		fuse_reply_entry(req, &e);
}

static void do_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	answer_entry(req, parent, name);
}

static void do_getattr(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
	struct stat st;
	(void)fi;

	if (fstat(fd_of(node), &st) < 0)
		fuse_reply_err(req, errno);
	else
		fuse_reply_attr(req, &st, A_DAY);
}

static void do_setattr(fuse_req_t req, fuse_ino_t node, struct stat *a, int set,
		       struct fuse_file_info *fi)
{
	struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_nsec = UTIME_OMIT}};
	int fd = fd_of(node), r = 0;
	char path[40];

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	if (set & FUSE_SET_ATTR_MODE)
		r = chmod(path, a->st_mode);
	if (!r && (set & (FUSE_SET_ATTR_UID | FUSE_SET_ATTR_GID)))
		r = fchownat(fd, "", set & FUSE_SET_ATTR_UID ? a->st_uid : (uid_t)-1,
			     set & FUSE_SET_ATTR_GID ? a->st_gid : (gid_t)-1, AT_EMPTY_PATH);
	if (!r && (set & FUSE_SET_ATTR_SIZE))
		r = fi ? ftruncate((int)fi->fh, a->st_size) : truncate(path, a->st_size);
	if (set & FUSE_SET_ATTR_ATIME)
		times[0] = a->st_atim;
	if (set & FUSE_SET_ATTR_MTIME)
		times[1] = a->st_mtim;
	if (set & FUSE_SET_ATTR_ATIME_NOW)
		times[0].tv_nsec = UTIME_NOW;
	if (set & FUSE_SET_ATTR_MTIME_NOW)
		times[1].tv_nsec = UTIME_NOW;
	if (!r && (times[0].tv_nsec != UTIME_OMIT || times[1].tv_nsec != UTIME_OMIT))
		r = utimensat(AT_FDCWD, path, times, 0);
	if (r < 0)
		fuse_reply_err(req, errno);
	else
		do_getattr(req, node, fi);
}

/* ---- names ---- */

static void do_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
	if (mkdirat(fd_of(parent), name, mode) < 0)
		fuse_reply_err(req, errno);
	else
		answer_entry(req, parent, name);
}

static void do_symlink(fuse_req_t req, const char *target, fuse_ino_t parent, const char *name)
{
	if (symlinkat(target, fd_of(parent), name) < 0)
		fuse_reply_err(req, errno);
	else
		answer_entry(req, parent, name);
}

static void do_link(fuse_req_t req, fuse_ino_t node, fuse_ino_t parent, const char *name)
{
	if (linkat(fd_of(node), "", fd_of(parent), name, AT_EMPTY_PATH) < 0)
		fuse_reply_err(req, errno);
	else
		answer_entry(req, parent, name);
}

static void do_readlink(fuse_req_t req, fuse_ino_t node)
{
	char target[4097];
	ssize_t n = readlinkat(fd_of(node), "", target, sizeof(target) - 1);

	if (n < 0) {
		fuse_reply_err(req, errno);
		return;
	}
	target[n] = 0;
	fuse_reply_readlink(req, target);
}

static void do_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	answer(req, unlinkat(fd_of(parent), name, 0));
}

static void do_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	answer(req, unlinkat(fd_of(parent), name, AT_REMOVEDIR));
}

static void do_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t to,
		      const char *new_name, unsigned flags)
{
	answer(req, renameat2(fd_of(parent), name, fd_of(to), new_name, flags));
}

/* ---- contents ---- */

static void do_open(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
	char path[40];

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd_of(node));
	int fd = open(path, (fi->flags & ~O_NOFOLLOW) | O_CLOEXEC);
	if (fd < 0) {
		fuse_reply_err(req, errno);
		return;
	}
	fi->fh = (uint64_t)fd;
	fi->keep_cache = 1;
	fuse_reply_open(req, fi);
}

static void do_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
		      struct fuse_file_info *fi)
{
	struct fuse_entry_param e;
	int fd = openat(fd_of(parent), name, fi->flags | O_CREAT | O_CLOEXEC, mode);

	if (fd < 0 || look(parent, name, &e) < 0) {
		fuse_reply_err(req, errno);
		return;
	}
	fi->fh = (uint64_t)fd;
	fuse_reply_create(req, &e, fi);
}

static void do_release(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
	(void)node;
	answer(req, close((int)fi->fh));
}

static void do_read(fuse_req_t req, fuse_ino_t node, size_t size, off_t off,
		    struct fuse_file_info *fi)
{
	struct fuse_bufvec from = FUSE_BUFVEC_INIT(size);
	(void)node;

	from.buf[0].flags = FUSE_BUF_IS_FD | FUSE_BUF_FD_SEEK;
	from.buf[0].fd = (int)fi->fh;
	from.buf[0].pos = off;
	fuse_reply_data(req, &from, splice_contents ? FUSE_BUF_SPLICE_MOVE : FUSE_BUF_NO_SPLICE);
}

static void do_write(fuse_req_t req, fuse_ino_t node, struct fuse_bufvec *from, off_t off,
		     struct fuse_file_info *fi)
{
	struct fuse_bufvec to = FUSE_BUFVEC_INIT(fuse_buf_size(from));
	(void)node;

	to.buf[0].flags = FUSE_BUF_IS_FD | FUSE_BUF_FD_SEEK;
	to.buf[0].fd = (int)fi->fh;
	to.buf[0].pos = off;
	ssize_t n = fuse_buf_copy(&to, from, 0);
	if (n < 0)
		fuse_reply_err(req, (int)-n);
	else
		fuse_reply_write(req, (size_t)n);
}

static void do_fsync(fuse_req_t req, fuse_ino_t node, int datasync, struct fuse_file_info *fi)
{
	(void)node;
	answer(req, datasync ? fdatasync((int)fi->fh) : fsync((int)fi->fh));
}

/* ---- extended attributes: the kernel asks for one before it writes to a file ---- */

static void do_getxattr(fuse_req_t req, fuse_ino_t node, const char *name, size_t size)
{
	char path[40];
	static _Thread_local char value[65536];

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd_of(node));
	ssize_t n = getxattr(path, name, value, size < sizeof(value) ? size : sizeof(value));
	if (n < 0)
		fuse_reply_err(req, errno);
	else if (size)
		fuse_reply_buf(req, value, (size_t)n);
	else
		fuse_reply_xattr(req, (size_t)n);
}

static void do_setxattr(fuse_req_t req, fuse_ino_t node, const char *name, const char *value,
			size_t size, int flags)
{
	char path[40];

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd_of(node));
	answer(req, setxattr(path, name, value, size, flags));
}

/* ---- directories ---- */

static void do_opendir(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
	int fd = openat(fd_of(node), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = fd < 0 ? NULL : fdopendir(fd);

	if (!d) {
		fuse_reply_err(req, errno);
		return;
	}
	fi->fh = (uintptr_t)d;
	fi->keep_cache = fi->cache_readdir = 1;
	fuse_reply_open(req, fi);
}

static void do_releasedir(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
	(void)node;
	answer(req, closedir((DIR *)(uintptr_t)fi->fh));
}

/* Bytes that the entry takes; more than room: it did not fit. */
static size_t put_entry(fuse_req_t req, fuse_ino_t node, const struct dirent *d, char *at,
			size_t room, bool plus)
{
	struct fuse_entry_param e = {
		.attr = {.st_ino = d->d_ino, .st_mode = (mode_t)d->d_type << 12}};
	bool dots = !strcmp(d->d_name, ".") || !strcmp(d->d_name, "..");

	if (!plus)
		return fuse_add_direntry(req, at, room, d->d_name, &e.attr, d->d_off);
	if (!dots && look(node, d->d_name, &e) < 0)
		return 0; /* removed meanwhile */
	size_t n = fuse_add_direntry_plus(req, at, room, d->d_name, &e, d->d_off);
	if (n > room && !dots)
		forget_one(e.ino, 1);
	return n;
}

static void list(fuse_req_t req, fuse_ino_t node, size_t size, off_t off, struct fuse_file_info *fi,
		 bool plus)
{
	DIR *dir = (DIR *)(uintptr_t)fi->fh;
	char *text = malloc(size);
	size_t len = 0;

	if (!text)
		figure_die("malloc");
	if (off != telldir(dir))
		seekdir(dir, off);
	for (;;) {
		long before = telldir(dir);
		const struct dirent *d = readdir(dir);
		size_t n = d ? put_entry(req, node, d, text + len, size - len, plus) : 0;
		if (d && n > size - len)
			seekdir(dir, before);
		if (!d || n > size - len)
			break;
		len += n;
	}
	fuse_reply_buf(req, text, len);
	free(text);
}

static void do_readdir(fuse_req_t req, fuse_ino_t node, size_t size, off_t off,
		       struct fuse_file_info *fi)
{
	list(req, node, size, off, fi, false);
}

static void do_readdirplus(fuse_req_t req, fuse_ino_t node, size_t size, off_t off,
			   struct fuse_file_info *fi)
{
	list(req, node, size, off, fi, true);
}

/* ---- the session ---- */

static void do_init(void *arg, struct fuse_conn_info *conn)
{
	const unsigned splices =
		FUSE_CAP_SPLICE_READ | FUSE_CAP_SPLICE_WRITE | FUSE_CAP_SPLICE_MOVE;
	(void)arg;

	conn->want &= ~splices;
	if (splice_contents)
		conn->want |= conn->capable & splices;
	conn->max_write = conn->max_readahead = 1u << 20;
	conn->max_background = 64;
}

static const struct fuse_lowlevel_ops ops = {.init = do_init,
					     .lookup = do_lookup,
					     .forget = do_forget,
					     .forget_multi = do_forget_multi,
					     .getattr = do_getattr,
					     .setattr = do_setattr,
					     .readlink = do_readlink,
					     .mkdir = do_mkdir,
					     .symlink = do_symlink,
					     .link = do_link,
					     .unlink = do_unlink,
					     .rmdir = do_rmdir,
					     .rename = do_rename,
					     .open = do_open,
					     .create = do_create,
					     .release = do_release,
					     .read = do_read,
					     .write_buf = do_write,
					     .fsync = do_fsync,
					     .getxattr = do_getxattr,
					     .setxattr = do_setxattr,
					     .opendir = do_opendir,
					     .readdir = do_readdir,
					     .readdirplus = do_readdirplus,
					     .releasedir = do_releasedir};

int main(int argc, char **argv)
{
	struct rlimit files;
	bool threads = false;

	for (int k = 3; k < argc; k++) {
		threads |= strcmp(argv[k], "threads") == 0;
		splice_contents |= strcmp(argv[k], "splice") == 0;
	}
	if (argc < 3) {
		fprintf(stderr, "usage: passthrough SOURCE DIR [threads] [splice]\n");
		return 2;
	}
	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max; /* a descriptor for each node */
	setrlimit(RLIMIT_NOFILE, &files);
	umask(0);
	/* libfuse allocates a buffer for each read.  If free() gave it back to the kernel, the page
	 * faults would double the cost of a large read. */
	mallopt(M_MMAP_THRESHOLD, 32 << 20);
	mallopt(M_TRIM_THRESHOLD, 256 << 20);
	root.fd = open(argv[1], O_PATH | O_CLOEXEC);
	if (root.fd < 0)
		figure_die(argv[1]);
	/* Grow the descriptor table now.  With threads, each later doubling waits for the kernel.
	 */
	close(fcntl(root.fd, F_DUPFD, (int)MIN(files.rlim_cur, BUCKETS) - 1));
	return daemon_serve(&ops, sizeof(ops), argv[2], threads);
}
