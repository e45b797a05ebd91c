// SPDX-License-Identifier: MIT
/*
 * witness.c - see witness.h
 *
 * A file has a number, which its contents belong to, and at most one name: its path below the
 * store. Writes, truncations and holes are durable when the file has been synced.  A new name, a
 * removal and a rename are durable when the directory has been synced.  Until then a power cut may
 * take each of them, independently of all others.  A rename is atomic.  Directories are not
 * renamed.
 *
 * What the kernel writes back by itself it writes by pages, in any order.
 *
 * I1  a call is noted behind the call itself: what is noted was done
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
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define PATH_LEN 96
#define FILES_MAX 256
#define PAGE ((size_t)4096)
#define SECTOR 512u
#define BOOT_ID "/proc/sys/kernel/random/boot_id"

#define NO_FILE SIZE_MAX

enum asked {
	ASKED_MAKE,
	ASKED_MKDIR,
	ASKED_UNLINK,
	ASKED_RENAME,
	ASKED_WRITE,
	ASKED_PUNCH,
	ASKED_SIZE,
	ASKED_SYNC,
	ASKED_INDEX
};
struct call {
	enum asked kind;
	char path[PATH_LEN]; /* SYNC: a file's, or a folder's; RENAME: the new one */
	size_t file; /* its position in a state */
	uint64_t off; /* SIZE: the new one */
	uint8_t *at;
	size_t len;
	bool durable, lost; /* in the state that is being built */
};
struct image {
	char path[PATH_LEN]; /* empty: it has no name */
	bool folder;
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
static size_t base_count, files_count;
static const char *unsynced; /* witness_ignore_syncs() */
static bool no_holes;
static enum witness_failure failing;
static _Atomic uint64_t left;
static _Atomic bool failed;
static _Atomic ino_t unreported; /* the file that has an error of its write-back, or 0 */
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
		(void)snprintf(i->path, sizeof(i->path), "%.46s%s%.48s", below, *below ? "/" : "",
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
	files_count = base_count;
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
	files_count = base_count;
	top_len = strlen(top);
}

size_t witness_count(void)
{
	(void)pthread_mutex_lock(&lock);
	size_t n = count;
	(void)pthread_mutex_unlock(&lock);
	return n;
}

void witness_ignore_syncs(const char *prefix)
{
	unsynced = prefix;
}

void witness_refuse_holes(bool refuse)
{
	no_holes = refuse;
}

const char *witness_describe(size_t call)
{
	static const char *const names[] = {"create", "mkdir",    "unlink", "rename to", "write",
					    "punch",  "truncate", "sync",   "commit"};
	static char text[PATH_LEN + 16];

	(void)snprintf(text, sizeof(text), "%s %s", names[calls[call].kind], calls[call].path);
	return text;
}

/* ---- states ---- */

static bool in_folder(const char *path, const char *folder)
{
	const char *slash = strrchr(path, '/');
	const size_t n = slash ? (size_t)(slash - path) : 0;

	return strlen(folder) == n && strncmp(path, folder, n) == 0;
}

static bool changes_name(const struct call *c)
{
	return c->kind <= ASKED_RENAME;
}

/* Whether what call k did is durable after the first calls. */
static bool is_durable(size_t k, size_t end)
{
	const struct call *c = &calls[k];

	for (const struct call *sync = c + 1; sync < calls + end; sync++) {
		if (sync->kind != ASKED_SYNC ||
		    (unsynced && strncmp(sync->path, unsynced, strlen(unsynced)) == 0))
			continue;
		if (changes_name(c) ? in_folder(c->path, sync->path) : c->file == sync->file)
			return true;
	}
	return c->kind == ASKED_SYNC || c->kind == ASKED_INDEX;
}

/* Give fates to the names and truncations that are not durable.  Returns how many there are. */
static size_t judge_calls(size_t end, const enum fate *fates)
{
	size_t open = 0;

	for (size_t k = 0; k < end; k++) {
		struct call *c = &calls[k];

		c->durable = is_durable(k, end);
		c->lost = false;
		if (c->durable || (!changes_name(c) && c->kind != ASKED_SIZE))
			continue;
		c->lost = fates && fates[open] != FATE_KEPT;
		open++;
	}
	return open;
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

static void give_name(struct state *s, struct image *i, const char *path)
{
	struct image *replaced = find(s, path);

	if (replaced)
		replaced->path[0] = 0;
	memcpy(i->path, path, PATH_LEN);
}

static void apply(struct state *s, const struct call *c)
{
	if (c->kind == ASKED_SYNC)
		return;
	struct image *i = &s->files[c->file];

	if (c->kind == ASKED_UNLINK) {
		i->path[0] = 0;
	} else if (changes_name(c)) {
		give_name(s, i, c->path);
		i->folder = c->kind == ASKED_MKDIR;
	} else if (c->kind == ASKED_SIZE) {
		resize(i, (size_t)c->off);
	} else if (c->kind == ASKED_PUNCH) {
		if (c->off < i->len)
			memset(i->at + c->off, 0, MIN(c->len, i->len - (size_t)c->off));
	} else {
		if (c->kind == ASKED_INDEX) /* LMDB creates its file by itself */
			give_name(s, i, c->path);
		if (c->kind == ASKED_INDEX || i->len < c->off + c->len)
			resize(i, c->off + c->len);
		memcpy(i->at + c->off, c->at, c->len);
	}
}

/* What is there after the first calls, as judge_calls() has decided; durable: without the bytes
 * that were not synced. */
static void build(struct state *s, size_t end, bool durable)
{
	s->count = files_count;
	for (size_t k = 0; k < s->count; k++) {
		s->files[k] = base[k];
		s->files[k].at = __real_malloc(base[k].len + 1);
		assert(s->files[k].at);
		if (base[k].len)
			memcpy(s->files[k].at, base[k].at, base[k].len);
	}
	for (const struct call *c = calls; c < calls + end; c++) {
		const bool bytes = c->kind == ASKED_WRITE || c->kind == ASKED_PUNCH;

		if (!c->lost && (!durable || !bytes || c->durable))
			apply(s, c);
	}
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

/* Go through the pages that are open, from the end of each file on.  most: of the fates. */
static size_t each_open(struct state *now, struct state *old, const enum fate *fates, size_t most)
{
	size_t open = 0;

	for (size_t k = 0; k < now->count; k++) {
		struct image *i = &now->files[k], *was = &old->files[k];
		size_t pages = (i->len + PAGE - 1) / PAGE;

		while (pages-- > 0) {
			size_t at = pages * PAGE, here = MIN(PAGE, i->len - MIN(i->len, at));
			size_t had = MIN(PAGE, was->len - MIN(was->len, at));

			if (here == had && (!here || memcmp(i->at + at, was->at + at, here) == 0))
				continue;
			if (open < most)
				page_fate(i, was, at, fates[open]);
			open++;
		}
	}
	return open;
}

size_t witness_open_names(size_t end)
{
	return judge_calls(end, NULL);
}

size_t witness_open(size_t end)
{
	static struct state now, old;
	const size_t names = judge_calls(end, NULL);

	build(&now, end, false);
	build(&old, end, true);
	size_t n = each_open(&now, &old, NULL, 0);
	drop(&now);
	drop(&old);
	return names + n;
}

static bool is_reachable(struct state *s, const struct image *i)
{
	char parent[PATH_LEN];

	memcpy(parent, i->path, PATH_LEN);
	for (char *slash; (slash = strrchr(parent, '/'));) {
		*slash = 0;
		if (!find(s, parent))
			return false;
	}
	return i->path[0];
}

static void build_fated(struct state *now, size_t end, const enum fate *fates)
{
	static struct state old;
	/* A truncation that is lost may change how many pages are open. */
	const size_t most = fates ? witness_open(end) : 0, names = judge_calls(end, fates);

	build(now, end, false);
	if (!fates)
		return;
	build(&old, end, true);
	(void)each_open(now, &old, fates + names, most - names);
	drop(&old);
}

uint64_t witness_sum(size_t end, const enum fate *fates)
{
	static struct state now;
	uint64_t sum = 0;

	build_fated(&now, end, fates);
	for (const struct image *i = now.files; i < now.files + now.count; i++)
		if (is_reachable(&now, i))
			sum = hash_xxh((struct bytes){i->at, i->len},
				       hash_xxh(bytes_text(i->path), sum));
	drop(&now);
	return sum;
}

void witness_restore(size_t end, const enum fate *fates)
{
	static struct state now;

	build_fated(&now, end, fates);
	boots += fates != NULL;
	empty(top);
	for (const struct image *i = now.files; i < now.files + now.count; i++)
		if (is_reachable(&now, i))
			put_file(i);
	drop(&now);
}

void witness_reboot(void)
{
	boots++;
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
	(void)snprintf(path, PATH_LEN, "%.95s", full[top_len] ? full + top_len + 1 : "");
	return true;
}

/* The path of a name in a directory below the store; false: it is not there. */
static bool name_below_top(int dirfd, const char *name, char path[PATH_LEN])
{
	if (!below_top(dirfd, path))
		return false;
	const size_t len = strlen(path);

	(void)snprintf(path + len, PATH_LEN - len, "%s%s", len ? "/" : "", name);
	return true;
}

/* Return the file that has this name now, or NO_FILE.  Under the lock. */
static size_t file_named(const char *path)
{
	for (size_t k = count; k-- > 0;)
		if (strcmp(calls[k].path, path) == 0)
			return calls[k].kind == ASKED_UNLINK ? NO_FILE : calls[k].file;
	for (size_t k = 0; k < base_count; k++)
		if (strcmp(base[k].path, path) == 0)
			return k;
	return NO_FILE;
}

/* Takes c.at.  from: the path by which the file is found. */
static void note_call(struct call c, const char *from, const char *path)
{
	const bool makes = c.kind == ASKED_MAKE || c.kind == ASKED_MKDIR;

	(void)pthread_mutex_lock(&lock);
	if (count == room) {
		room = room ? room * 2 : 256;
		calls = __real_realloc(calls, room * sizeof(*calls));
		assert(calls);
	}
	c.file = makes ? NO_FILE : file_named(from);
	if (c.file == NO_FILE && (makes || c.kind == ASKED_INDEX)) {
		assert(files_count < FILES_MAX);
		c.file = files_count++;
	}
	(void)snprintf(c.path, sizeof(c.path), "%s", path);
	if (c.file != NO_FILE || c.kind == ASKED_SYNC)
		calls[count++] = c;
	else
		free(c.at); /* the file has no name any more */
	(void)pthread_mutex_unlock(&lock);
}

/* Takes bytes. */
static void note(enum asked kind, const char *path, uint64_t off, uint8_t *bytes, size_t len)
{
	note_call((struct call){.kind = kind, .off = off, .at = bytes, .len = len}, path, path);
}

void witness_fail(enum witness_failure what, uint64_t n)
{
	failing = FAIL_NOTHING;
	left = n;
	failed = false;
	unreported = 0;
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

/* Replace the bytes of a write by those that are read after its write-back has failed. */
static void lose_write(int fd, uint8_t *bytes, size_t len)
{
	struct stat st;

	assert(fstat(fd, &st) == 0);
	memset(bytes, failing == FAIL_TO_ZEROS ? 0 : 'o', len);
	unreported = st.st_ino;
}

/* Return true, once, for the file whose write-back has failed. */
static bool take_error(int fd)
{
	struct stat st;

	if (!unreported || fstat(fd, &st) < 0)
		return false;
	return atomic_compare_exchange_strong(&unreported, &st.st_ino, 0);
}

typeof(sync_file_range) __real_sync_file_range, __wrap_sync_file_range;
int __wrap_sync_file_range(int fd, off_t off, off_t len, unsigned flags)
{
	if (flags & (SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WAIT_AFTER) && take_error(fd)) {
		errno = EIO;
		return -1;
	}
	return __real_sync_file_range(fd, off, len, flags);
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
	if (due(FAIL_TO_ZEROS) || due(FAIL_TO_OLD_BYTES))
		lose_write(fd, all, len);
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

/* Blocks that are only reserved are not seen in the bytes. */
int __real_fallocate64(int fd, int mode, off_t off, off_t len);
int __wrap_fallocate64(int fd, int mode, off_t off, off_t len);
int __wrap_fallocate64(int fd, int mode, off_t off, off_t len)
{
	char path[PATH_LEN];

	if (!(mode & FALLOC_FL_PUNCH_HOLE))
		return top_len ? 0 : __real_fallocate64(fd, mode, off, len);
	errno = EOPNOTSUPP;
	const int r = no_holes ? -1 : __real_fallocate64(fd, mode, off, len);

	if (r == 0 && below_top(fd, path))
		note(ASKED_PUNCH, path, (uint64_t)off, NULL, (size_t)len);
	return r;
}

int __real_unlinkat(int dirfd, const char *name, int flags);
int __wrap_unlinkat(int dirfd, const char *name, int flags);
int __wrap_unlinkat(int dirfd, const char *name, int flags)
{
	char path[PATH_LEN];
	const int r = __real_unlinkat(dirfd, name, flags);

	if (r == 0 && name_below_top(dirfd, name, path))
		note(ASKED_UNLINK, path, 0, NULL, 0);
	return r;
}

int __real_renameat(int from_dir, const char *from, int to_dir, const char *to);
int __wrap_renameat(int from_dir, const char *from, int to_dir, const char *to);
int __wrap_renameat(int from_dir, const char *from, int to_dir, const char *to)
{
	char old[PATH_LEN], path[PATH_LEN];
	const int r = __real_renameat(from_dir, from, to_dir, to);

	if (r == 0 && name_below_top(from_dir, from, old) && name_below_top(to_dir, to, path))
		note_call((struct call){.kind = ASKED_RENAME}, old, path);
	return r;
}

int __real_mkdirat(int dirfd, const char *name, mode_t mode);
int __wrap_mkdirat(int dirfd, const char *name, mode_t mode);
int __wrap_mkdirat(int dirfd, const char *name, mode_t mode)
{
	char path[PATH_LEN];
	const int r = __real_mkdirat(dirfd, name, mode);

	if (r == 0 && name_below_top(dirfd, name, path))
		note(ASKED_MKDIR, path, 0, NULL, 0);
	return r;
}

static int synced(int fd)
{
	char path[PATH_LEN];

	if (due(FAIL_SYNC) || take_error(fd)) {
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

	if ((!there || flags & O_TRUNC) && fd >= 0 && below_top(fd, path))
		note(there ? ASKED_SIZE : ASKED_MAKE, path, 0, NULL, 0);
	return fd;
}

/* With clang, _FORTIFY_SOURCE turns a call without a mode into this one. */
int __wrap___openat64_2(int dirfd, const char *name, int flags);
int __wrap___openat64_2(int dirfd, const char *name, int flags)
{
	return __wrap_openat64(dirfd, name, flags);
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
