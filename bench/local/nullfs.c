// SPDX-License-Identifier: MIT
/*
 * nullfs.c - a FUSE daemon that answers at once: what no FUSE daemon can surpass
 *
 *	nullfs DIR [threads]
 *
 * It knows which names there are, since the kernel asks, and nothing else: a node's number is a
 * hash of its name and its directory, contents are zeros, and what is written is dropped.  Names
 * that begin with "d" are directories.  Says "ready" when it is mounted; serves until it is
 * unmounted.
 */
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "daemon.h"

#define SLOTS (1u << 20) /* a power of two, and many more than names */
#define GONE 1 /* no node's number: that is the root's */
#define A_DAY 86400.0
#define FILE_BYTES 4096
#define IS_DIR (UINT64_C(1) << 63)

static uint64_t names[SLOTS];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static uint64_t node_of(fuse_ino_t parent, const char *name)
{
	uint64_t h = parent * UINT64_C(0x9e3779b97f4a7c15);

	for (const char *c = name; *c; c++)
		h = (h ^ (unsigned char)*c) * UINT64_C(0x100000001b3);
	h = (h ^ h >> 29) & ~IS_DIR;
	return (h < 2 ? h + 2 : h) | (*name == 'd' ? IS_DIR : 0);
}

/* Where node stands, or the first free slot after all where it could. */
static uint64_t *find(uint64_t node)
{
	uint64_t k = node % SLOTS;

	while (names[k] && names[k] != node)
		k = (k + 1) % SLOTS;
	return &names[k];
}

static bool is_there(uint64_t node)
{
	pthread_mutex_lock(&lock);
	bool there = *find(node) == node;
	pthread_mutex_unlock(&lock);
	return there;
}

static void replace(uint64_t old, uint64_t new)
{
	pthread_mutex_lock(&lock);
	uint64_t *at = find(old);
	if (*at == old)
		*at = GONE;
	if (new)
		*find(new) = new;
	pthread_mutex_unlock(&lock);
}

static void fill(uint64_t node, struct stat *ret)
{
	bool dir = node == FUSE_ROOT_ID || node & IS_DIR;

	*ret = (struct stat){.st_ino = node,
			     .st_mode = dir ? S_IFDIR | 0755 : S_IFREG | 0644,
			     .st_nlink = dir ? 2 : 1,
			     .st_size = FILE_BYTES};
}

static void entry(uint64_t node, struct fuse_entry_param *ret)
{
	*ret = (struct fuse_entry_param){
		.ino = node, .attr_timeout = A_DAY, .entry_timeout = A_DAY};
	fill(node, &ret->attr);
}

static void do_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct fuse_entry_param e;

	entry(node_of(parent, name), &e);
	if (is_there(e.ino))
		fuse_reply_entry(req, &e);
	else
		fuse_reply_err(req, ENOENT);
}

static void do_getattr(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
	struct stat st;
	(void)fi;

	fill(node, &st);
	fuse_reply_attr(req, &st, A_DAY);
}

static void do_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
	struct fuse_entry_param e;
	(void)mode;

	entry(node_of(parent, name), &e);
	replace(0, e.ino);
	fuse_reply_entry(req, &e);
}

static void do_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
		      struct fuse_file_info *fi)
{
	struct fuse_entry_param e;
	(void)mode;

	entry(node_of(parent, name), &e);
	replace(0, e.ino);
	fuse_reply_create(req, &e, fi);
}

static void do_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	replace(node_of(parent, name), 0);
	fuse_reply_err(req, 0);
}

static void do_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t to,
		      const char *new_name, unsigned flags)
{
	(void)flags;
	replace(node_of(parent, name), node_of(to, new_name));
	fuse_reply_err(req, 0);
}

static void do_open(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
	(void)node;
	fi->keep_cache = 1;
	fuse_reply_open(req, fi);
}

static void do_release(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
	(void)node;
	(void)fi;
	fuse_reply_err(req, 0);
}

static void do_read(fuse_req_t req, fuse_ino_t node, size_t size, off_t off,
		    struct fuse_file_info *fi)
{
	static const char zeros[1u << 20];
	(void)node;
	(void)off;
	(void)fi;
	fuse_reply_buf(req, zeros, size < sizeof(zeros) ? size : sizeof(zeros));
}

static void do_write(fuse_req_t req, fuse_ino_t node, const char *buf, size_t size, off_t off,
		     struct fuse_file_info *fi)
{
	(void)node;
	(void)buf;
	(void)off;
	(void)fi;
	fuse_reply_write(req, size);
}

static const struct fuse_lowlevel_ops ops = {.lookup = do_lookup,
					     .getattr = do_getattr,
					     .mkdir = do_mkdir,
					     .create = do_create,
					     .unlink = do_unlink,
					     .rmdir = do_unlink,
					     .rename = do_rename,
					     .open = do_open,
					     .release = do_release,
					     .read = do_read,
					     .write = do_write};

int main(int argc, char **argv)
{
	if (argc < 2) {
		fprintf(stderr, "usage: nullfs DIR [threads]\n");
		return 2;
	}
	return daemon_serve(&ops, sizeof(ops), argv[1],
			    argc > 2 && strcmp(argv[2], "threads") == 0);
}
