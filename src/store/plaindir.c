// SPDX-License-Identifier: MIT
/*
 * plaindir.c - plain files on disk: see plaindir.h
 *
 * A file is opened for each call, so there are never more descriptors than threads.  A table in
 * memory lists the files and their allocated bytes.
 *
 * The file "synced" holds a journal offset.  All writes that the journal describes before that
 * offset are durable, so a recovery need not compare them with their checksums.  It could not do
 * so either, because the bytes may have been overwritten since.
 *
 * I1  a file is in the dirty list before the journal describes its change
 * I2  a sync flushes the files, then the journal, then "synced", and then removes discarded files
 * I3  only a sync frees an entry, and it does not free one that is in the dirty list
 * I4  bytes beyond the replica's size are left by a crash or a failed write.  They are durably cut
 *     off before the file grows over them
 * I5  the table of unsynced ranges lists the bytes that have a checksum at or after "synced".  Such
 *     a range gets a new checksum only as a whole, so the ranges never overlap
 */
#include "store/plaindir.h"
#include "base/hash.h"
#include "base/map.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/pagecache.h"
#include "os/parallel.h"
#include "os/report.h"
#include "store/writeback.h"
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define SYNCED_NAME "synced"
#define SYNCED_LEN 16 /* the offset and its checksum */
#define KEY_BYTES 24
#define NAME_ROOM 51
#define NAME_DIGITS 16 /* of each of the three numbers */
#define STAT_BLOCK 512
#define ZEROS_BYTES 65536
#define FILES_PER_THREAD 2 /* of a flush */

struct entry {
	struct plain_id id;
	uint64_t bytes; /* allocated */
	uint64_t discarded_at; /* a journal offset; 0: the file is in use */
	uint64_t unsynced_bytes; /* written since the last flush began */
	bool is_dirty;
	struct entry *next_dirty, *next_flushed, *next_discarded;
};

struct plaindir {
	int store_fd;
	_Atomic int fd; /* -1: the directory does not exist yet */
	atomic_bool *broken;
	_Atomic uint64_t unsynced_bytes;
	pthread_mutex_t lock; /* protects the rest */
	struct map *entries; /* key_of() -> pointer to the entry */
	struct map *unsynced; /* range_key_of() -> struct range */
	struct entry *dirty, *discarded;
	uint64_t bytes;
	bool has_new_names; /* the directory must be flushed */
	uint64_t synced; /* as in the file; UINT64_MAX: that is missing or damaged */
	uint64_t described; /* the offset of the last frame that is not below synced; or 0 */
};

/* ---- the table ---- */

struct key {
	uint8_t at[KEY_BYTES];
};

static struct key key_of(struct plain_id id)
{
	struct key key;
	struct wr w = {.at = key.at, .room = sizeof(key.at)};

	wr_u64(&w, id.inode.inc);
	wr_u64(&w, id.inode.op);
	wr_u64(&w, id.number);
	return key;
}

static struct entry *entry_in(struct bytes value)
{
	void *entry;

	memcpy(&entry, value.at, sizeof(entry));
	return entry;
}

static struct entry *find(struct plaindir *d, struct plain_id id)
{
	const struct key key = key_of(id);
	struct bytes value;

	return map_get(d->entries, BYTES_OF(key.at), &value) ? entry_in(value) : NULL;
}

/* Return the entry that follows an id in the order of the keys, or NULL. */
static struct entry *find_after(struct plaindir *d, struct plain_id id)
{
	const struct key from = key_of(id);
	struct bytes key, value;

	return map_next(d->entries, BYTES_OF(from.at), true, &key, &value) ? entry_in(value) : NULL;
}

static enum err add(struct plaindir *d, struct plain_id id, uint64_t bytes)
{
	const struct key key = key_of(id);
	struct entry *entry = malloc(sizeof(*entry));
	const void *pointer = entry;

	if (!entry || map_put(d->entries, BYTES_OF(key.at),
			      (struct bytes){(const uint8_t *)&pointer, sizeof(pointer)})) {
		free(entry);
		return fail(ERR_NOMEM);
	}
	*entry = (struct entry){.id = id, .bytes = bytes};
	d->bytes += bytes;
	return ERR_OK; /* NOLINT(clang-analyzer-unix.Malloc): the map has the pointer */
}

static void drop(struct plaindir *d, struct entry *take)
{
	const struct key key = key_of(take->id);

	(void)map_del(d->entries, BYTES_OF(key.at));
	d->bytes -= take->bytes;
	free(take);
}

static void mark_dirty(struct plaindir *d, struct entry *entry)
{
	if (!entry || entry->is_dirty)
		return;
	entry->is_dirty = true;
	entry->next_dirty = d->dirty;
	d->dirty = entry;
}

bool plaindir_next(struct plaindir *d, struct plain_id *id)
{
	(void)pthread_mutex_lock(&d->lock);
	const struct entry *entry = find_after(d, *id);

	while (entry && entry->discarded_at)
		entry = find_after(d, entry->id);
	if (entry)
		*id = entry->id;
	(void)pthread_mutex_unlock(&d->lock);
	return entry != NULL;
}

bool plaindir_find(struct plaindir *d, struct inode_id inode, struct plain_id *ret,
		   uint64_t *ret_bytes)
{
	(void)pthread_mutex_lock(&d->lock);
	const struct entry *entry = find_after(d, (struct plain_id){inode, 0});

	while (entry && inode_equal(entry->id.inode, inode) && entry->discarded_at)
		entry = find_after(d, entry->id);
	const bool found = entry && inode_equal(entry->id.inode, inode);

	if (found) {
		*ret = entry->id;
		*ret_bytes = entry->bytes;
	}
	(void)pthread_mutex_unlock(&d->lock);
	return found;
}

uint64_t plaindir_bytes(struct plaindir *d)
{
	(void)pthread_mutex_lock(&d->lock);
	const uint64_t bytes = d->bytes;

	(void)pthread_mutex_unlock(&d->lock);
	return bytes;
}

bool plaindir_revive(struct plaindir *d, struct plain_id id)
{
	(void)pthread_mutex_lock(&d->lock);
	struct entry *entry = find(d, id);
	struct entry **link = &d->discarded;

	while (*link && *link != entry)
		link = &(*link)->next_discarded;
	if (entry && *link) { /* otherwise a sync may be removing it */
		*link = entry->next_discarded;
		entry->discarded_at = 0;
	}
	const bool is_in_use = entry && !entry->discarded_at;

	(void)pthread_mutex_unlock(&d->lock);
	return is_in_use;
}

void plaindir_discard(struct plaindir *d, struct plain_id id, uint64_t journal_end)
{
	(void)pthread_mutex_lock(&d->lock);
	struct entry *entry = find(d, id);

	if (entry && !entry->discarded_at) {
		d->unsynced_bytes -= entry->unsynced_bytes; /* No sync will write them. */
		entry->unsynced_bytes = 0;
		entry->discarded_at = journal_end;
		entry->next_discarded = d->discarded;
		d->discarded = entry;
	}
	(void)pthread_mutex_unlock(&d->lock);
}

bool plaindir_has_discarded(struct plaindir *d)
{
	(void)pthread_mutex_lock(&d->lock);
	const bool has = d->discarded != NULL;

	(void)pthread_mutex_unlock(&d->lock);
	return has;
}

/* ---- the directory ---- */

static const char *name_of(struct plain_id id, char ret[NAME_ROOM])
{
	(void)snprintf(ret, NAME_ROOM, "%016" PRIx64 "-%016" PRIx64 "-%016" PRIx64, id.inode.inc,
		       id.inode.op, id.number);
	return ret;
}

static bool parse_name(const char *name, struct plain_id *ret)
{
	char same[NAME_ROOM];

	if (strlen(name) != NAME_ROOM - 1)
		return false;
	ret->inode.inc = strtoull(name, NULL, 16);
	ret->inode.op = strtoull(name + NAME_DIGITS + 1, NULL, 16);
	ret->number = strtoull(name + NAME_ROOM - 1 - NAME_DIGITS, NULL, 16);
	return ret->number && strcmp(name_of(*ret, same), name) == 0;
}

static enum err list_files(struct plaindir *d)
{
	auto_dirlist list = dirlist_open(d->fd, ".");
	enum err e = ERR_OK;

	while (!e && dirlist_next(&list)) {
		struct plain_id id;
		struct stat st;

		if (!parse_name(list.name, &id))
			continue;
		const bool known = fstatat(d->fd, list.name, &st, AT_SYMLINK_NOFOLLOW) == 0;

		e = add(d, id, known ? (uint64_t)st.st_blocks * STAT_BLOCK : 0);
	}
	return list.error ? report_sys("read the directory", PLAINDIR_NAME) : e;
}

/* Without a valid file, nothing is doubted: a needless cut of the journal would lose changes. */
static uint64_t read_synced(int dirfd)
{
	auto_fd fd = openat(dirfd, SYNCED_NAME, O_RDONLY | O_CLOEXEC);
	uint8_t b[SYNCED_LEN];

	if (fd < 0 || fdio_read(fd, b, sizeof(b), 0) ||
	    bytes_get_u64(b + sizeof(uint64_t)) != hash_xxh((struct bytes){b, sizeof(uint64_t)}, 0))
		return UINT64_MAX;
	return bytes_get_u64(b);
}

static enum err write_synced(struct plaindir *d, uint64_t journal_end)
{
	auto_fd fd = openat(d->fd, SYNCED_NAME, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	uint8_t b[SYNCED_LEN];
	struct wr w = {.at = b, .room = sizeof(b)};

	if (fd < 0)
		return fail(fdio_errno(errno));
	if (d->synced == UINT64_MAX) {
		fdio_overwrite_in_place(fd);
		/* btrfs keeps a small file in its metadata, and needs space to change it there. */
		(void)!fdio_ahead(fd, 0, SYNCED_LEN);
	}
	wr_u64(&w, journal_end);
	wr_u64(&w, hash_xxh(wr_view(&w), 0));
	const enum err e = fdio_write(fd, &(struct iovec){b, sizeof(b)}, 1, 0);

	return e ? e : fdio_sync(fd, "state of the plain files", d->broken);
}

enum err plaindir_open(int store_fd, atomic_bool *broken, struct plaindir **ret)
{
	struct plaindir *d = calloc(1, sizeof(*d));

	if (!d)
		return fail(ERR_NOMEM);
	(void)pthread_mutex_init(&d->lock, NULL);
	d->store_fd = store_fd;
	d->broken = broken;
	d->synced = UINT64_MAX;
	d->entries = map_new();
	d->unsynced = map_new();
	d->fd = openat(store_fd, PLAINDIR_NAME, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	enum err e = d->entries && d->unsynced ? ERR_OK : fail(ERR_NOMEM);

	if (!e && d->fd < 0 && errno != ENOENT)
		e = report_sys("open the directory", PLAINDIR_NAME);
	if (!e && d->fd >= 0) {
		d->synced = read_synced(d->fd);
		d->has_new_names = true; /* a killed daemon may have left some */
		e = list_files(d);
	}
	if (e) {
		plaindir_close(d);
		return e;
	}
	*ret = d;
	return ERR_OK;
}

void plaindir_close(struct plaindir *d)
{
	if (!d)
		return;
	for (struct entry *entry; d->entries && (entry = find_after(d, (struct plain_id){0}));)
		drop(d, entry);
	map_free(d->entries);
	map_free(d->unsynced);
	if (d->fd >= 0)
		(void)close(d->fd);
	(void)pthread_mutex_destroy(&d->lock);
	free(d);
}

bool plaindir_exists(struct plaindir *d)
{
	return d->fd >= 0;
}

/* Make the directory and the file "synced" durably, unless they exist.  Call it under the lock. */
static enum err prepare_directory(struct plaindir *d)
{
	if (d->fd >= 0 && d->synced != UINT64_MAX)
		return ERR_OK;
	if (d->fd < 0) {
		if (mkdirat(d->store_fd, PLAINDIR_NAME, 0700) < 0 && errno != EEXIST)
			return fail(fdio_errno(errno));
		d->fd = openat(d->store_fd, PLAINDIR_NAME, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		if (d->fd < 0)
			return fail(fdio_errno(errno));
	}
	enum err e = write_synced(d, 0);

	if (!e)
		e = fdio_sync_dir(d->fd, PLAINDIR_NAME, d->broken);
	if (!e)
		e = fdio_sync_dir(d->store_fd, "store", d->broken);
	if (!e)
		d->synced = 0;
	return e;
}

/* ---- contents ---- */

static enum err file_error(int number)
{
	if (number == EFBIG)
		return fail(ERR_FBIG);
	return fail(number == ENOENT ? ERR_DAMAGED : fdio_errno(number));
}

/* Return a descriptor, or -1 and set errno. */
static int open_file(struct plaindir *d, struct plain_id id, int flags)
{
	char name[NAME_ROOM];

	if (d->fd < 0) {
		errno = ENOENT;
		return -1;
	}
	return openat(d->fd, name_of(id, name), flags | O_CLOEXEC | O_NOFOLLOW, 0600);
}

/* Asking for the times, as fstat() does, would make the next write update the inode on disk. */
static bool measure(int fd, struct statx *ret)
{
	return statx(fd, "", AT_EMPTY_PATH, STATX_SIZE | STATX_BLOCKS, ret) == 0;
}

/* Note a change of a file (I1), even if it has failed halfway.  Returns result. */
static enum err changed(struct plaindir *d, struct plain_id id, int fd, enum err result)
{
	struct statx st;
	const bool known = measure(fd, &st);

	(void)pthread_mutex_lock(&d->lock);
	struct entry *entry = find(d, id);

	mark_dirty(d, entry);
	if (entry && known) {
		d->bytes += st.stx_blocks * STAT_BLOCK - entry->bytes;
		entry->bytes = st.stx_blocks * STAT_BLOCK;
	}
	(void)pthread_mutex_unlock(&d->lock);
	return result;
}

static enum err set_length(int fd, uint64_t length)
{
	if (length > INT64_MAX)
		return fail(ERR_FBIG);
	return ftruncate(fd, (off_t)length) < 0 ? file_error(errno) : ERR_OK;
}

/* Check that a file has all of its bytes.  With trim, cut off any others (I4). */
static enum err check_length(struct plaindir *d, int fd, uint64_t size, bool trim)
{
	struct statx st;

	if (*d->broken || !measure(fd, &st))
		return fail(ERR_IO);
	if (st.stx_size < size)
		return fail(ERR_DAMAGED);
	if (!trim || st.stx_size == size)
		return ERR_OK;
	const enum err e = set_length(fd, size);

	return e ? e : fdio_sync(fd, "contents of an ignored file", d->broken);
}

static enum err write_bytes(int fd, uint64_t off, struct bytes data)
{
	const struct iovec all = {.iov_base = (void *)(uintptr_t)data.at, .iov_len = data.len};
	const enum err e = fdio_write(fd, &all, 1, off);

	return e == ERR_NOSPC && errno == EFBIG ? fail(ERR_FBIG) : e;
}

enum err plaindir_create(struct plaindir *d, struct plain_id id, uint64_t size)
{
	(void)pthread_mutex_lock(&d->lock);
	enum err e = find(d, id) ? fail(ERR_EXIST) : prepare_directory(d);

	if (!e)
		e = add(d, id, 0);
	(void)pthread_mutex_unlock(&d->lock);
	if (e)
		return e;
	auto_fd fd = open_file(d, id, O_WRONLY | O_CREAT | O_TRUNC);

	if (fd < 0)
		return file_error(errno);
	(void)pthread_mutex_lock(&d->lock);
	d->has_new_names = true;
	(void)pthread_mutex_unlock(&d->lock);
	return changed(d, id, fd, set_length(fd, size));
}

enum err plaindir_read(struct plaindir *d, struct plain_id id, uint64_t off, void *to, size_t len)
{
	auto_fd fd = open_file(d, id, O_RDONLY);
	size_t got;

	if (fd < 0)
		return file_error(errno);
	if (fdio_read_some(fd, to, len, off, &got))
		return ERR_IO; /* a recovery takes ERR_DAMAGED for a lost write */
	return got < len ? fail(ERR_DAMAGED) : ERR_OK;
}

enum err plaindir_redo_writes(struct plaindir *d, struct plain_id id, uint64_t off, uint32_t len)
{
	auto_fd fd = open_file(d, id, O_RDWR);

	if (fd < 0)
		return errno == ENOENT ? ERR_OK : file_error(errno);
	return pagecache_redo(fd, off, off + len, d->broken);
}

static void count_unsynced(struct plaindir *d, struct plain_id id, size_t len)
{
	(void)pthread_mutex_lock(&d->lock);
	struct entry *entry = find(d, id);

	if (entry && entry->is_dirty) { /* Otherwise a flush has just taken these bytes. */
		entry->unsynced_bytes += len;
		d->unsynced_bytes += len;
	}
	(void)pthread_mutex_unlock(&d->lock);
}

enum err plaindir_write(struct plaindir *d, struct plain_id id, uint64_t size, uint64_t off,
			struct bytes data)
{
	auto_fd fd = open_file(d, id, O_WRONLY);
	enum err e = fd < 0 ? file_error(errno) : check_length(d, fd, size, off > size);

	if (e)
		return e;
	e = changed(d, id, fd, write_bytes(fd, off, data));
	if (e)
		return e;
	count_unsynced(d, id, data.len);
	writeback_start(fd, off, data.len);
	return ERR_OK;
}

enum err plaindir_resize(struct plaindir *d, struct plain_id id, uint64_t size, uint64_t new_size)
{
	auto_fd fd = open_file(d, id, O_WRONLY);
	const enum err e = fd < 0 ? file_error(errno) : check_length(d, fd, size, true);

	return e ? e : changed(d, id, fd, new_size > size ? set_length(fd, new_size) : ERR_OK);
}

static enum err write_zeros(int fd, uint64_t off, uint64_t len)
{
	uint8_t *zeros = calloc(1, ZEROS_BYTES);
	enum err e = zeros ? ERR_OK : fail(ERR_NOMEM);

	for (uint64_t done = 0; !e && done < len; done += ZEROS_BYTES)
		e = write_bytes(fd, off + done,
				(struct bytes){zeros, (size_t)MIN(len - done, ZEROS_BYTES)});
	free(zeros);
	return e;
}

enum err plaindir_punch(struct plaindir *d, struct plain_id id, uint64_t off, uint64_t len)
{
	auto_fd fd = open_file(d, id, O_WRONLY);
	enum err e = fd < 0 ? file_error(errno) : check_length(d, fd, off + len, false);

	if (e)
		return e;
	if (fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)off, (off_t)len) < 0)
		e = errno == EOPNOTSUPP ? write_zeros(fd, off, len) : file_error(errno);
	return changed(d, id, fd, e);
}

enum err plaindir_seek(struct plaindir *d, struct plain_id id, uint64_t size, bool hole,
		       uint64_t *at)
{
	if (*at >= size)
		return ERR_NODATA;
	auto_fd fd = open_file(d, id, O_RDONLY);
	struct statx st;

	if (fd < 0 || !measure(fd, &st))
		return file_error(errno);
	if (st.stx_size < size)
		return fail(ERR_DAMAGED);
	const off_t found = lseek(fd, (off_t)*at, hole ? SEEK_HOLE : SEEK_DATA);

	if (found < 0)
		return errno == ENXIO ? ERR_NODATA : file_error(errno);
	if (!hole && (uint64_t)found >= size)
		return ERR_NODATA;
	*at = MIN((uint64_t)found, size);
	return ERR_OK;
}

/* ---- durability ---- */

struct range {
	uint64_t start;
	uint64_t journal_at; /* of the frame with its checksum */
};

struct range_key {
	uint8_t at[KEY_BYTES + sizeof(uint64_t)];
};

static struct range_key range_key_of(struct plain_id id, uint64_t end)
{
	const struct key file = key_of(id);
	struct range_key key;

	memcpy(key.at, file.at, KEY_BYTES);
	bytes_put_be64(key.at + KEY_BYTES, end);
	return key;
}

static struct range range_in(struct bytes value)
{
	struct range range;

	memcpy(&range, value.at, sizeof(range));
	return range;
}

/* Delete the ranges whose frames lie before journal_end.  Call it under the lock. */
static void forget_ranges(struct plaindir *d, uint64_t journal_end)
{
	struct range_key at = {{0}};
	struct bytes key, value;

	while (map_next(d->unsynced, BYTES_OF(at.at), true, &key, &value)) {
		memcpy(at.at, key.at, sizeof(at.at));
		if (range_in(value).journal_at < journal_end)
			(void)map_del(d->unsynced, BYTES_OF(at.at));
	}
}

enum err plaindir_described(struct plaindir *d, struct plain_id id, uint64_t off, uint32_t len,
			    uint64_t journal_at)
{
	const struct range_key key = range_key_of(id, off + len);
	const struct range range = {off, journal_at};
	const struct bytes value = {(const uint8_t *)&range, sizeof(range)};

	(void)pthread_mutex_lock(&d->lock);
	mark_dirty(d, find(d, id));
	d->described = journal_at;
	const enum err e = len ? map_put(d->unsynced, BYTES_OF(key.at), value) : ERR_OK;

	(void)pthread_mutex_unlock(&d->lock);
	return e;
}

void plaindir_forget_described(struct plaindir *d)
{
	(void)pthread_mutex_lock(&d->lock);
	forget_ranges(d, UINT64_MAX);
	d->described = 0;
	(void)pthread_mutex_unlock(&d->lock);
}

bool plaindir_next_unsynced(struct plaindir *d, struct plain_id id, uint64_t off,
			    uint64_t *ret_start, uint64_t *ret_end)
{
	const struct range_key from = range_key_of(id, off);
	struct bytes key, value;

	(void)pthread_mutex_lock(&d->lock);
	const bool has = map_next(d->unsynced, BYTES_OF(from.at), true, &key, &value) &&
			 memcmp(key.at, from.at, KEY_BYTES) == 0;

	if (has) {
		*ret_start = range_in(value).start;
		*ret_end = bytes_get_be64(key.at + KEY_BYTES);
	}
	(void)pthread_mutex_unlock(&d->lock);
	return has;
}

bool plaindir_is_synced(struct plaindir *d, uint64_t journal_at)
{
	(void)pthread_mutex_lock(&d->lock);
	const bool is = journal_at < d->synced;

	(void)pthread_mutex_unlock(&d->lock);
	return is;
}

static void start_writeback(struct plaindir *d, struct plain_id id)
{
	auto_fd fd = open_file(d, id, O_WRONLY);

	if (fd >= 0)
		(void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
}

static enum err flush_file(struct plaindir *d, struct plain_id id)
{
	auto_fd fd = open_file(d, id, O_WRONLY);

	if (fd < 0) /* a lost file must not stop the others */
		return errno == ENOENT ? ERR_OK : fail(fdio_errno(errno));
	return fdio_sync(fd, "contents of an ignored file", d->broken);
}

enum err plaindir_check(struct plaindir *d, struct plain_id id)
{
	auto_fd fd = open_file(d, id, O_RDONLY);

	if (fd < 0)
		return file_error(errno);
	if (!pagecache_shows_errors(fd))
		return flush_file(d, id);
	(void)pthread_mutex_lock(&d->lock); /* for flush_waiting() */
	const enum err e = pagecache_take_errors(fd, "contents of an ignored file", d->broken);

	(void)pthread_mutex_unlock(&d->lock);
	return !e && *d->broken ? fail(ERR_IO) : e;
}

uint64_t plaindir_unsynced_bytes(struct plaindir *d)
{
	return d->unsynced_bytes;
}

struct flush {
	struct plaindir *d;
	struct entry *waiting; /* linked by next_flushed, and protected by the lock */
	size_t count;
	uint64_t bytes;
	bool has_new_names;
	enum err error; /* the first; protected by the lock */
};

/* Empty the dirty list.  Leave out the files that the journal up to journal_end does not use. */
static struct flush begin_flush(struct plaindir *d, uint64_t journal_end)
{
	(void)pthread_mutex_lock(&d->lock);
	struct flush flush = {.d = d, .has_new_names = d->has_new_names};

	for (struct entry *entry = d->dirty; entry; entry = entry->next_dirty) {
		flush.bytes += entry->unsynced_bytes;
		entry->unsynced_bytes = 0;
		entry->is_dirty = false;
		if (entry->discarded_at && entry->discarded_at <= journal_end)
			continue;
		entry->next_flushed = flush.waiting;
		flush.waiting = entry;
		flush.count++;
	}
	d->dirty = NULL;
	d->has_new_names = false;
	(void)pthread_mutex_unlock(&d->lock);
	return flush;
}

/* Flush waiting files until none is left.  After a failure, they go back to the dirty list. */
static void flush_waiting(void *arg)
{
	struct flush *flush = arg;
	struct plaindir *d = flush->d;

	(void)pthread_mutex_lock(&d->lock);
	while (flush->waiting) {
		struct entry *entry = flush->waiting;
		enum err e = flush->error;

		flush->waiting = entry->next_flushed;
		(void)pthread_mutex_unlock(&d->lock);
		if (!e)
			e = flush_file(d, entry->id);
		(void)pthread_mutex_lock(&d->lock);
		if (!e && *d->broken) /* plaindir_check() may have taken this flush's error. */
			e = fail(ERR_IO);
		if (!e)
			continue;
		mark_dirty(d, entry);
		d->has_new_names |= flush->has_new_names;
		if (!flush->error)
			flush->error = e;
	}
	(void)pthread_mutex_unlock(&d->lock);
}

/*
 * Every file needs its own fdatasync(2).  When all their writes are under way and the calls wait
 * side by side, one commit of the file system and one flush of the disk serve many of them.
 */
enum err plaindir_flush(struct plaindir *d, uint64_t journal_end)
{
	struct flush flush = begin_flush(d, journal_end);

	for (const struct entry *at = flush.waiting; at && flush.count > 1; at = at->next_flushed)
		start_writeback(d, at->id);
	parallel_run("flush", flush.count / FILES_PER_THREAD, flush_waiting, &flush);
	assert(!flush.waiting && flush.bytes <= d->unsynced_bytes);
	d->unsynced_bytes -= flush.bytes;
	if (flush.error || !flush.has_new_names)
		return flush.error;
	return fdio_sync_dir(d->fd, PLAINDIR_NAME, d->broken);
}

/* Take the files that can be removed now out of the list of discarded ones (I3). */
static struct entry *take_removable(struct plaindir *d, uint64_t journal_end)
{
	struct entry *taken = NULL;

	(void)pthread_mutex_lock(&d->lock);
	for (struct entry **link = &d->discarded, *entry; (entry = *link);) {
		if (entry->discarded_at > journal_end || entry->is_dirty) {
			link = &entry->next_discarded;
			continue;
		}
		*link = entry->next_discarded;
		entry->next_discarded = taken;
		taken = entry;
	}
	(void)pthread_mutex_unlock(&d->lock);
	return taken;
}

enum err plaindir_commit(struct plaindir *d, uint64_t journal_end)
{
	char name[NAME_ROOM];

	(void)pthread_mutex_lock(&d->lock);
	const bool is_due = d->described != 0;

	(void)pthread_mutex_unlock(&d->lock);
	const enum err e = is_due ? write_synced(d, journal_end) : ERR_OK;

	if (e)
		return e;
	if (is_due) {
		(void)pthread_mutex_lock(&d->lock);
		d->synced = journal_end;
		forget_ranges(d, journal_end);
		d->described = d->described < journal_end ? 0 : d->described;
		(void)pthread_mutex_unlock(&d->lock);
	}
	for (struct entry *entry = take_removable(d, journal_end), *next; entry; entry = next) {
		next = entry->next_discarded;
		if (unlinkat(d->fd, name_of(entry->id, name), 0) < 0 && errno != ENOENT)
			(void)!report_sys("remove the plain file", name);
		(void)pthread_mutex_lock(&d->lock);
		drop(d, entry);
		(void)pthread_mutex_unlock(&d->lock);
	}
	return ERR_OK;
}
