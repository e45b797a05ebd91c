// SPDX-License-Identifier: MIT
/* store_copy.c - make a verified, durable copy of a store that no daemon has open */
#include "cli/store/store_copy.h"
#include "cli/client/client.h"
#include "cli/term/interrupt.h"
#include "cli/term/progress.h"
#include "os/fdio.h"
#include "store/files.h"
#include <fcntl.h>
#include <fts.h>
#include <sys/stat.h>

#define BLOCK (1u << 20)

typedef enum exits entry_visitor(void *arg, const FTSENT *entry, const char *relative);

/* peerfs-s3 listens in the store, and creates its socket at each start. */
static bool is_socket(const FTSENT *entry)
{
	return entry->fts_info == FTS_DEFAULT && S_ISSOCK(entry->fts_statp->st_mode);
}

/* Visit the directories and files of a store, each directory before its entries.  Other files in
 * its top directory, such as lost+found, are skipped.  Symbolic links are followed. */
static enum exits walk_store(const char *store, entry_visitor *visit, void *arg)
{
	char *roots[] = {strdup(store), NULL};
	FTS *walk = roots[0] ? fts_open(roots, FTS_LOGICAL | FTS_NOCHDIR, NULL) : NULL;
	enum exits x = EXIT_DONE;
	FTSENT *e;

	while (walk && !x && (e = fts_read(walk))) {
		if ((e->fts_level == 1 && !files_is_entry(e->fts_name)) || is_socket(e))
			(void)fts_set(walk, e, FTS_SKIP);
		else if (e->fts_info != FTS_D && e->fts_info != FTS_DP && e->fts_info != FTS_F)
			x = client_fail(EXIT_FAILED, "cannot read %s: %s", e->fts_path,
					e->fts_errno ? strerror(e->fts_errno)
						     : "not a regular file");
		else if (e->fts_level > 0 && e->fts_info != FTS_DP)
			x = visit(arg, e, e->fts_path + strlen(store) + 1);
	}
	if (!x && (!walk || errno)) /* at the end, fts_read() clears errno */
		x = client_fail(EXIT_FAILED, "cannot read %s: %s", store, strerror(errno));
	if (walk)
		(void)fts_close(walk);
	free(roots[0]);
	return x;
}

static enum exits measure_entry(void *arg, const FTSENT *entry, const char *relative)
{
	struct store_size *size = arg;

	(void)relative;
	size->disk_bytes += (uint64_t)entry->fts_statp->st_blocks * 512;
	if (entry->fts_info == FTS_F) {
		size->files++;
		size->bytes += (uint64_t)entry->fts_statp->st_size;
	}
	return EXIT_DONE;
}

enum exits store_copy_measure(const char *store, struct store_size *ret)
{
	*ret = (struct store_size){0};
	return walk_store(store, measure_entry, ret);
}

struct copier {
	const char *to;
	int to_fd;
	struct progress progress;
	uint8_t original[BLOCK], copy[BLOCK];
};

/* The next three functions return 0, or -1 with errno. */

/* Copy the data of a file and leave its holes, because eviction punches holes into packs. */
static int copy_data(struct copier *c, int from, int to, off_t size)
{
	const uint64_t bytes_before = c->progress.bytes;

	for (off_t at = 0; at < size;) {
		at = lseek(from, at, SEEK_DATA);
		if (at < 0 && errno == ENXIO)
			break;
		const off_t hole = at < 0 ? -1 : lseek(from, at, SEEK_HOLE);
		const ssize_t got = hole < 0 ? -1
					     : pread(from, c->original,
						     (size_t)MIN(hole - at, (off_t)BLOCK), at);

		if (got == 0)
			break;
		if (got < 0 ||
		    fdio_write(to, &(struct iovec){c->original, (size_t)got}, 1, (uint64_t)at))
			return -1;
		at += got;
		c->progress.bytes = bytes_before + (uint64_t)at;
		progress_draw(&c->progress);
	}
	return ftruncate(to, size);
}

/* Compare a synced copy with its original, reading the copy from the disk. */
static int verify_data(struct copier *c, int from, int to)
{
	size_t got = 1, copied;

	(void)posix_fadvise(to, 0, 0, POSIX_FADV_DONTNEED);
	for (uint64_t at = 0; got > 0; at += got) {
		if (fdio_read_some(from, c->original, BLOCK, at, &got) ||
		    fdio_read_some(to, c->copy, BLOCK, at, &copied))
			return -1;
		if (got != copied || memcmp(c->original, c->copy, got) != 0) {
			errno = EIO;
			return -1;
		}
	}
	return 0;
}

static int copy_file(struct copier *c, const FTSENT *entry, const char *relative)
{
	if (linkat(AT_FDCWD, entry->fts_path, c->to_fd, relative, AT_SYMLINK_FOLLOW) == 0)
		return 0;
	auto_fd from = open(entry->fts_path, O_RDONLY | O_CLOEXEC);

	if (from < 0)
		return -1;
	auto_fd to = openat(c->to_fd, relative, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (to < 0 || copy_data(c, from, to, entry->fts_statp->st_size) < 0 || fsync(to) < 0)
		return -1;
	return verify_data(c, from, to);
}

static enum exits copy_failed(const struct copier *c, const char *path)
{
	return client_fail(exits_of(fdio_errno(errno)) == EXIT_NO_SPACE ? EXIT_NO_SPACE
									: EXIT_FAILED,
			   "cannot copy %s to %s: %s", path, c->to, strerror(errno));
}

static enum exits copy_entry(void *arg, const FTSENT *entry, const char *relative)
{
	struct copier *c = arg;
	const uint64_t bytes_before = c->progress.bytes;

	if (interrupt_is_pending())
		return client_fail(EXIT_FAILED, "interrupted; the store was not moved");
	if (entry->fts_info == FTS_D)
		return mkdirat(c->to_fd, relative, 0700) < 0 ? copy_failed(c, entry->fts_path)
							     : EXIT_DONE;
	if (copy_file(c, entry, relative) < 0)
		return copy_failed(c, entry->fts_path);
	c->progress.bytes = bytes_before + (uint64_t)entry->fts_statp->st_size;
	c->progress.files++;
	progress_draw(&c->progress);
	return EXIT_DONE;
}

enum exits store_copy(const char *from, const char *to, const struct store_size *size)
{
	auto_fd to_fd = open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct copier *c = to_fd < 0 ? NULL : malloc(sizeof(*c));

	if (!c)
		return client_fail(EXIT_FAILED, "cannot write to %s: %s", to, strerror(errno));
	c->to = to;
	c->to_fd = to_fd;
	c->progress = progress_start("Moving");
	c->progress.total_bytes = size->bytes;
	c->progress.total_files = size->files;
	enum exits x = walk_store(from, copy_entry, c);

	if (!x && syncfs(to_fd) < 0) /* the names, including that of the new store */
		x = copy_failed(c, from);
	progress_end(&c->progress);
	free(c);
	return x;
}
