// SPDX-License-Identifier: MIT
/*
 * witness.c - see witness.h
 *
 * Journal, data log and packs are what is written in place; they are known by their path below
 * the store.  Other files (local.db, the lock) are as they were at the beginning.
 *
 * What the kernel writes back by itself it writes by pages, in any order.
 *
 * I1  a call is noted behind the call itself: what is noted was done
 * I2  a file that was cut is cut: the store syncs before it goes on
 */
#include "witness.h"
#include "base/hash.h"
#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define PATH_LEN 64
#define FILES_MAX 64
#define PAGE ((size_t)4096)
#define SECTOR 512u
#define BOOT_ID "/proc/sys/kernel/random/boot_id"

enum asked { ASKED_MAKE, ASKED_WRITE, ASKED_SIZE, ASKED_SYNC, ASKED_INDEX };
struct call {
	enum asked kind;
	char path[PATH_LEN]; /* SYNC: a file's, or a folder's */
	uint64_t off; /* SIZE: the new one */
	uint8_t *at;
	size_t len;
};
struct image {
	char path[PATH_LEN];
	bool folder, nameless;
	uint8_t *at;
	size_t len;
};
struct state {
	struct image files[FILES_MAX];
	size_t count;
};

/* This file's own allocations do not fail. */
void *__real_malloc(size_t size);
void *__real_realloc(void *p, size_t size);

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static char top[256];
static size_t top_len; /* 0: nothing is noted */
static struct call *calls;
static size_t count, room;
static struct image base[FILES_MAX];
static size_t base_count;
static enum witness_failure failing;
static _Atomic uint64_t left;
static _Atomic bool failed;
static unsigned boots; /* of the machine, which comes back after a power cut */

/* ---- files ---- */

static uint8_t *slurp(const char *path, size_t *len)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat st;

	assert(fd >= 0 && fstat(fd, &st) == 0);
	uint8_t *b = __real_malloc((size_t)st.st_size + 1);
	assert(b && pread(fd, b, (size_t)st.st_size, 0) == st.st_size);
	(void)close(fd);
	*len = (size_t)st.st_size;
	return b;
}

static void full_path(char *to, size_t size, const char *path)
{
	(void)snprintf(to, size, "%s/%s", top, path);
}

static void put_file(const struct image *i)
{
	char path[512];

	full_path(path, sizeof(path), i->path);
	if (i->folder) {
		assert(mkdir(path, 0700) == 0);
		return;
	}
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	assert(fd >= 0 && write(fd, i->at, i->len) == (ssize_t)i->len);
	(void)close(fd);
}

/* Folders come before what is in them. */
static void take_images(const char *below)
{
	char path[512];

	full_path(path, sizeof(path), below);
	DIR *d = opendir(path);
	assert(d);
	for (struct dirent *e; (e = readdir(d));) {
		struct image *i = &base[base_count];
		struct stat st;

		if (e->d_name[0] == '.')
			continue;
		assert(base_count++ < FILES_MAX);
		(void)snprintf(i->path, sizeof(i->path), "%s%s%.30s", below, *below ? "/" : "",
			       e->d_name);
		full_path(path, sizeof(path), i->path);
		assert(lstat(path, &st) == 0);
		i->folder = S_ISDIR(st.st_mode);
		if (i->folder)
			take_images(i->path);
		else
			i->at = slurp(path, &i->len);
	}
	(void)closedir(d);
}

static void empty(const char *path)
{
	DIR *d = opendir(path);
	char inner[1024];

	assert(d);
	for (struct dirent *e; (e = readdir(d));) {
		if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0)
			continue;
		(void)snprintf(inner, sizeof(inner), "%s/%s", path, e->d_name);
		if (e->d_type == DT_DIR)
			empty(inner);
		assert(remove(inner) == 0);
	}
	(void)closedir(d);
}

static void forget_calls(void)
{
	for (size_t k = 0; k < count; k++)
		free(calls[k].at);
	count = 0;
}

void witness_begin(const char *store)
{
	forget_calls();
	for (size_t k = 0; k < base_count; k++)
		free(base[k].at);
	memset(base, 0, sizeof(base));
	base_count = 0;
	top_len = 0;
	if (!store)
		return;
	(void)snprintf(top, sizeof(top), "%s", store);
	take_images("");
	top_len = strlen(top);
}

size_t witness_count(void)
{
	(void)pthread_mutex_lock(&lock);
	size_t n = count;
	(void)pthread_mutex_unlock(&lock);
	return n;
}

/* ---- states ---- */

static bool in_folder(const char *path, const char *folder)
{
	size_t n = strlen(folder);

	return strncmp(path, folder, n) == 0 && path[n] == '/' && !strchr(path + n + 1, '/');
}

/* Whether what call k did is durable after the first calls. */
static bool is_durable(size_t k, size_t end)
{
	for (size_t n = k + 1; n < end; n++) {
		if (calls[n].kind != ASKED_SYNC)
			continue;
		if (calls[k].kind == ASKED_MAKE ? in_folder(calls[k].path, calls[n].path)
						: strcmp(calls[k].path, calls[n].path) == 0)
			return true;
	}
	return calls[k].kind != ASKED_MAKE && calls[k].kind != ASKED_WRITE; /* I2 */
}

static struct image *find(struct state *s, const char *path)
{
	for (size_t k = 0; k < s->count; k++)
		if (strcmp(s->files[k].path, path) == 0)
			return &s->files[k];
	return NULL;
}

static void resize(struct image *i, size_t len)
{
	i->at = __real_realloc(i->at, len + 1);
	assert(i->at);
	if (len > i->len)
		memset(i->at + i->len, 0, len - i->len);
	i->len = len;
}

static void apply(struct state *s, const struct call *c)
{
	struct image *i = find(s, c->path);

	if (c->kind == ASKED_SYNC)
		return;
	if (!i) {
		assert(s->count < FILES_MAX);
		i = &s->files[s->count++];
		memset(i, 0, sizeof(*i));
		memcpy(i->path, c->path, PATH_LEN);
	}
	if (c->kind == ASKED_INDEX || c->kind == ASKED_SIZE)
		resize(i, c->kind == ASKED_INDEX ? c->len : (size_t)c->off);
	else if (i->len < c->off + c->len)
		resize(i, c->off + c->len);
	if (c->len)
		memcpy(i->at + c->off, c->at, c->len);
}

/* What is there after the first calls; durable: if nothing else is. */
static void build(struct state *s, size_t end, bool durable)
{
	s->count = base_count;
	for (size_t k = 0; k < s->count; k++) {
		s->files[k] = base[k];
		s->files[k].at = __real_malloc(base[k].len + 1);
		assert(s->files[k].at);
		if (base[k].len)
			memcpy(s->files[k].at, base[k].at, base[k].len);
	}
	for (size_t k = 0; k < end; k++)
		if (!durable || calls[k].kind == ASKED_MAKE || is_durable(k, end))
			apply(s, &calls[k]);
}

static void drop(struct state *s)
{
	for (size_t k = 0; k < s->count; k++)
		free(s->files[k].at);
	s->count = 0;
}

/* Bytes of a page that were written and not synced meet this. */
static void page_fate(struct image *now, const struct image *old, size_t at, enum fate fate)
{
	size_t end = MIN(at + PAGE, now->len);

	for (size_t k = at; k < end; k++) {
		const uint8_t was = k < old->len ? old->at[k] : 0;
		const size_t sector = (k - at) / SECTOR;

		if (now->at[k] == was || fate == FATE_KEPT)
			continue;
		if (fate == FATE_GARBLED)
			now->at[k] = (uint8_t)(now->at[k] * 167 + k);
		else if (fate != FATE_TORN || sector % 2)
			now->at[k] = was;
	}
	if (fate == FATE_LOST && end == now->len) /* nothing behind it was written, either */
		now->len = MAX(MIN(now->len, at), old->len);
}

/* Go through what is open, from the end of each file on. */
static size_t each_open(struct state *now, struct state *old, size_t end, const enum fate *fates)
{
	size_t open = 0;

	for (size_t k = 0; k < now->count; k++) {
		struct image *i = &now->files[k], *was = find(old, i->path);
		size_t pages = i->folder ? 0 : (i->len + PAGE - 1) / PAGE;

		assert(was);
		while (pages-- > 0) {
			size_t at = pages * PAGE, here = MIN(PAGE, i->len - MIN(i->len, at));
			size_t had = MIN(PAGE, was->len - MIN(was->len, at));

			if (here == had && memcmp(i->at + at, was->at + at, here) == 0)
				continue;
			if (fates)
				page_fate(i, was, at, fates[open]);
			open++;
		}
	}
	for (size_t k = 0; k < end; k++) {
		if (calls[k].kind != ASKED_MAKE || is_durable(k, end))
			continue;
		struct image *i = find(now, calls[k].path);
		assert(i);
		i->nameless = fates && fates[open] != FATE_KEPT;
		open++;
	}
	return open;
}

size_t witness_open(size_t end)
{
	static struct state now, old;

	build(&now, end, false);
	build(&old, end, true);
	size_t n = each_open(&now, &old, end, NULL);
	drop(&now);
	drop(&old);
	return n;
}

static void build_fated(struct state *now, size_t end, const enum fate *fates)
{
	static struct state old;

	build(now, end, false);
	if (!fates)
		return;
	build(&old, end, true);
	(void)each_open(now, &old, end, fates);
	drop(&old);
}

uint64_t witness_sum(size_t end, const enum fate *fates)
{
	static struct state now;
	uint64_t sum = 0;

	build_fated(&now, end, fates);
	for (size_t k = 0; k < now.count; k++)
		if (!now.files[k].nameless)
			sum = hash_xxh((struct bytes){now.files[k].at, now.files[k].len}, sum + k);
	drop(&now);
	return sum;
}

void witness_restore(size_t end, const enum fate *fates)
{
	static struct state now;

	build_fated(&now, end, fates);
	boots += fates != NULL;
	empty(top);
	for (size_t k = 0; k < now.count; k++)
		if (!now.files[k].nameless)
			put_file(&now.files[k]);
	drop(&now);
}

void witness_again(void)
{
	forget_calls();
	witness_restore(0, NULL);
}

/* ---- the calls ---- */

/* Path of an open file below the store; false: it is not there. */
static bool below_top(int fd, char path[PATH_LEN])
{
	char link[40], full[512];

	if (!top_len)
		return false;
	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	ssize_t n = readlink(link, full, sizeof(full) - 1);
	if (n < (ssize_t)top_len || memcmp(full, top, top_len) != 0)
		return false;
	full[n] = 0;
	(void)snprintf(path, PATH_LEN, "%.63s", full[top_len] ? full + top_len + 1 : "");
	return true;
}

/* Takes bytes. */
static void note(enum asked kind, const char *path, uint64_t off, uint8_t *bytes, size_t len)
{
	(void)pthread_mutex_lock(&lock);
	if (count == room) {
		room = room ? room * 2 : 256;
		calls = __real_realloc(calls, room * sizeof(*calls));
		assert(calls);
	}
	struct call *c = &calls[count++];
	*c = (struct call){.kind = kind, .off = off, .at = bytes, .len = len};
	(void)snprintf(c->path, sizeof(c->path), "%s", path);
	(void)pthread_mutex_unlock(&lock);
}

void witness_fail(enum witness_failure what, uint64_t n)
{
	failing = FAIL_NOTHING;
	left = n;
	failed = false;
	failing = what;
}

bool witness_failed(void)
{
	return failed;
}

static bool due(enum witness_failure what)
{
	if (failing != what || left == 0 || --left > 0)
		return false;
	failed = true;
	return true;
}

/* So many of len bytes are written. */
static size_t fitting(size_t len)
{
	if (failing != FAIL_ROOM)
		return len;
	(void)pthread_mutex_lock(&lock);
	const size_t fit = (size_t)MIN((uint64_t)len, left - 1);
	left -= fit;
	(void)pthread_mutex_unlock(&lock);
	if (fit < len)
		failed = true;
	return fit;
}

ssize_t __real_pwritev64(int fd, const struct iovec *v, int n, off_t off);
ssize_t __wrap_pwritev64(int fd, const struct iovec *v, int n, off_t off);
ssize_t __wrap_pwritev64(int fd, const struct iovec *v, int n, off_t off)
{
	char path[PATH_LEN];
	size_t len = 0, at = 0;

	if (due(FAIL_WRITE)) {
		errno = EIO;
		return -1;
	}
	for (int k = 0; k < n; k++)
		len += v[k].iov_len;
	uint8_t *all = __real_malloc(len + 1);
	assert(all);
	for (int k = 0; k < n; at += v[k++].iov_len)
		if (v[k].iov_len)
			memcpy(all + at, v[k].iov_base, v[k].iov_len);
	const struct iovec part = {all, fitting(len)};
	errno = ENOSPC;
	ssize_t done = len && !part.iov_len ? -1 : __real_pwritev64(fd, &part, 1, off);
	if (done > 0 && below_top(fd, path))
		note(ASKED_WRITE, path, (uint64_t)off, all, (size_t)done);
	else
		free(all);
	return done;
}

int __real_ftruncate64(int fd, off_t size);
int __wrap_ftruncate64(int fd, off_t size);
int __wrap_ftruncate64(int fd, off_t size)
{
	char path[PATH_LEN];
	int r = __real_ftruncate64(fd, size);

	if (r == 0 && below_top(fd, path))
		note(ASKED_SIZE, path, (uint64_t)size, NULL, 0);
	return r;
}

/* Blocks are only reserved, or given back where nothing is: neither is seen in the bytes. */
int __real_fallocate64(int fd, int mode, off_t off, off_t len);
int __wrap_fallocate64(int fd, int mode, off_t off, off_t len);
int __wrap_fallocate64(int fd, int mode, off_t off, off_t len)
{
	return top_len ? 0 : __real_fallocate64(fd, mode, off, len);
}

static int synced(int fd)
{
	char path[PATH_LEN];

	if (due(FAIL_SYNC)) {
		errno = EIO;
		return -1;
	}
	if (below_top(fd, path))
		note(ASKED_SYNC, path, 0, NULL, 0);
	return 0;
}

int __wrap_fdatasync(int fd);
int __wrap_fdatasync(int fd)
{
	return synced(fd);
}

int __wrap_fsync(int fd);
int __wrap_fsync(int fd)
{
	return synced(fd);
}

int __real_openat64(int dirfd, const char *name, int flags, ...);
int __wrap_openat64(int dirfd, const char *name, int flags, ...);
int __wrap_openat64(int dirfd, const char *name, int flags, ...)
{
	char path[PATH_LEN];
	struct stat st;
	if (strcmp(name, BOOT_ID) == 0) {
		int id = memfd_create("boot_id", MFD_CLOEXEC);
		assert(id >= 0 && write(id, &boots, sizeof(boots)) == sizeof(boots));
		return id;
	}
	bool there = !(flags & O_CREAT) || fstatat(dirfd, name, &st, 0) == 0;
	int fd = __real_openat64(dirfd, name, flags, 0600);

	if (!there && fd >= 0 && below_top(fd, path))
		note(ASKED_MAKE, path, 0, NULL, 0);
	return fd;
}

int __real_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn)
{
	char path[PATH_LEN];
	int fd = -1;
	size_t len;
	MDB_env *env = mdb_txn_env(txn);
	int r = __real_mdb_txn_commit(txn);

	if (r == 0 && mdb_env_get_fd(env, &fd) == 0 && below_top(fd, path)) {
		char full[512];
		full_path(full, sizeof(full), path);
		uint8_t *b = slurp(full, &len);
		note(ASKED_INDEX, path, 0, b, len);
	}
	return r;
}

void *__wrap_malloc(size_t size);
void *__wrap_malloc(size_t size)
{
	return due(FAIL_MEMORY) ? NULL : __real_malloc(size);
}

void *__real_calloc(size_t n, size_t size);
void *__wrap_calloc(size_t n, size_t size);
void *__wrap_calloc(size_t n, size_t size)
{
	return due(FAIL_MEMORY) ? NULL : __real_calloc(n, size);
}

void *__wrap_realloc(void *p, size_t size);
void *__wrap_realloc(void *p, size_t size)
{
	return due(FAIL_MEMORY) ? NULL : __real_realloc(p, size);
}
