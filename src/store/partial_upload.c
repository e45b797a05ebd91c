// SPDX-License-Identifier: MIT
/* partial_upload.c - see partial_upload.h */
#include "store/partial_upload.h"
#include "os/clock.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/paths.h"
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES (PATHS_MAX + 128)
#define NAME_BYTES (2 * sizeof(struct hash) + 1)

/* The directories of partial uploads that this process has seen.  The list has at most one entry
 * for each store, and only grows, so it is read without the mutex. */
static struct directory {
	const struct directory *next;
	dev_t disk;
	char path[];
} *_Atomic directories;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

/* Write the path of a partial upload, or of their directory if name is NULL. */
static const char *path_of(const char *store, const struct hash *name, char ret[PATH_BYTES])
{
	char hex[NAME_BYTES] = "";

	if (name)
		ids_hex(BYTES_OF(name->b), hex);
	(void)snprintf(ret, PATH_BYTES, "%s/" PARTIAL_UPLOAD_DIR "/%s", store, hex);
	return ret;
}

static void note_directory(const char *path)
{
	struct stat st;

	if (stat(path, &st) < 0)
		return;
	(void)pthread_mutex_lock(&mutex);
	const struct directory *known = directories;

	while (known && (known->disk != st.st_dev || strcmp(known->path, path) != 0))
		known = known->next;
	struct directory *added = known ? nullptr : malloc(sizeof(*added) + strlen(path) + 1);

	if (added) {
		added->next = directories;
		added->disk = st.st_dev;
		memcpy(added->path, path, strlen(path) + 1);
		directories = added;
	}
	(void)pthread_mutex_unlock(&mutex);
}

static enum err lock(int fd, uint64_t *ret_size)
{
	struct stat st;

	if (fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK}) < 0)
		return fail(errno == EAGAIN || errno == EACCES ? ERR_BUSY : fdio_errno(errno));
	if (fstat(fd, &st) < 0)
		return fail(fdio_errno(errno));
	if (!st.st_nlink) /* The request that had the lock has just removed it. */
		return fail(ERR_BUSY);
	*ret_size = (uint64_t)st.st_size;
	return ERR_OK;
}

enum err partial_upload_open(const char *store, const struct hash *name, int *ret_fd,
			     uint64_t *ret_size)
{
	char path[PATH_BYTES];

	if (mkdir(path_of(store, NULL, path), 0700) < 0 && errno != EEXIST)
		return fail(fdio_errno(errno));
	note_directory(path);
	const int fd =
		open(path_of(store, name, path), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

	if (fd < 0)
		return fail(fdio_errno(errno));
	const enum err e = lock(fd, ret_size);

	if (e)
		(void)close(fd);
	else
		*ret_fd = fd;
	return e;
}

void partial_upload_remove(const char *store, const struct hash *name)
{
	char path[PATH_BYTES];

	(void)unlink(path_of(store, name, path));
}

bool partial_upload_punch(int fd, uint64_t offset, uint64_t len)
{
	return fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset,
			 (off_t)len) == 0;
}

/* ---- the uploads that the caller does not have open ---- */

struct found {
	uint64_t bytes, idle_seconds;
	bool is_running;
};

/* Go to the next partial upload of a directory.  This takes no lock, so it disturbs no request. */
static bool find_next(struct dirlist *list, struct found *ret)
{
	while (dirlist_next(list)) {
		auto_fd fd = openat(list->fd, list->name,
				    O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
		struct flock held = {.l_type = F_WRLCK};
		struct stat st;

		if (fd < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
			continue;
		/* A date in the future means that the clock was set back. */
		*ret = (struct found){
			.bytes = MIN((uint64_t)st.st_size, (uint64_t)st.st_blocks * S_BLKSIZE),
			.idle_seconds = (uint64_t)llabs(clock_wall_ms() / 1000 - st.st_mtime),
			.is_running = fcntl(fd, F_OFD_GETLK, &held) == 0 && held.l_type != F_UNLCK};
		return true;
	}
	return false;
}

/* Delete a partial upload, unless a request has it open.  Returns true if it is gone. */
static bool remove_abandoned(int dir, const char *name)
{
	auto_fd fd = openat(dir, name, O_RDWR | O_CLOEXEC | O_NOFOLLOW);

	return fd >= 0 && !lock(fd, &(uint64_t){0}) && unlinkat(dir, name, 0) == 0;
}

void partial_upload_expire(const char *store, unsigned seconds)
{
	char path[PATH_BYTES];
	auto_dirlist list = dirlist_open(AT_FDCWD, path_of(store, NULL, path));

	note_directory(path);
	for (struct found found; find_next(&list, &found);)
		if (found.idle_seconds >= seconds)
			(void)remove_abandoned(list.fd, list.name);
}

void partial_upload_remove_group(const char *store, struct bytes prefix)
{
	char path[PATH_BYTES], hex[NAME_BYTES];
	auto_dirlist list = dirlist_open(AT_FDCWD, path_of(store, NULL, path));

	assert(prefix.len <= sizeof(struct hash));
	ids_hex(prefix, hex);
	while (dirlist_next(&list))
		if (bytes_prefix(bytes_text(list.name), bytes_text(hex)))
			(void)remove_abandoned(list.fd, list.name);
}

struct survey {
	struct partial_upload_usage usage;
	struct { /* of the abandoned uploads */
		const struct directory *directory; /* NULL if there is none */
		char name[NAME_MAX + 1];
		uint64_t idle_seconds;
	} oldest;
};

static void survey_directory(const struct directory *directory, struct survey *s)
{
	auto_dirlist list = dirlist_open(AT_FDCWD, directory->path);

	for (struct found found; find_next(&list, &found);) {
		if (found.is_running) {
			s->usage.running++;
			s->usage.running_bytes += found.bytes;
			continue;
		}
		s->usage.abandoned_bytes += found.bytes;
		if (s->oldest.directory && found.idle_seconds <= s->oldest.idle_seconds)
			continue;
		s->oldest.directory = directory;
		s->oldest.idle_seconds = found.idle_seconds;
		(void)snprintf(s->oldest.name, sizeof(s->oldest.name), "%s", list.name);
	}
}

static struct survey survey_disk(const char *store)
{
	struct survey s = {};
	struct stat st;

	if (!directories || stat(store, &st) < 0)
		return s;
	for (const struct directory *d = directories; d; d = d->next)
		if (d->disk == st.st_dev)
			survey_directory(d, &s);
	return s;
}

bool partial_upload_give_way(const char *store, unsigned seconds)
{
	const struct survey s = survey_disk(store);

	if (!s.oldest.directory || s.oldest.idle_seconds < seconds)
		return false;
	auto_fd dir = open(s.oldest.directory->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return remove_abandoned(dir, s.oldest.name);
}

struct partial_upload_usage partial_upload_usage(const char *store)
{
	return survey_disk(store).usage;
}
