// SPDX-License-Identifier: MIT
/* adopt_file.c - copy and compare the contents and attributes of one entry */
#include "cli/adopt/adopt_file.h"
#include "base/hash.h"
#include "cli/adopt/adopt_walk.h"
#include "codec/manifest.h"
#include "mount/import_ioctl.h"
#include "mount/virtual.h"
#include "os/fdio.h"
#include "os/parallel.h"
#include "store/cores.h"
#include <endian.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdatomic.h>
#include <sys/xattr.h>

#define PAGE 4096u
#define READ_BACK_STEP (16 * (uint64_t)ADOPT_BLOCK) /* between two reports of progress */
#define LOST_OWNER "owner or group"
#define LOST_ACL "access control list"
#define LOST_XATTRS "extended attributes"

struct adopt_fd_path adopt_file_path(int fd)
{
	struct adopt_fd_path path;

	(void)snprintf(path.text, sizeof(path.text), "/proc/self/fd/%d", fd);
	return path;
}

int adopt_file_open(int dir, const char *name, mode_t type, int flags)
{
	if (S_ISREG(type))
		return adopt_walk_open(dir, name, flags);
	return openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
}

uint64_t adopt_file_data_bytes(const struct stat *st)
{
	return S_ISREG(st->st_mode) ? MIN((uint64_t)st->st_size, (uint64_t)st->st_blocks * 512) : 0;
}

bool adopt_file_same_time(struct timespec a, struct timespec b)
{
	return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

/* ---- contents ---- */

/* Return the first page at or after offset that may have data, or size if there is none. */
static uint64_t next_data(int fd, uint64_t offset, uint64_t size)
{
	const off_t data = lseek(fd, (off_t)offset, SEEK_DATA);

	if (data < 0)
		return errno == ENXIO ? size : offset;
	return MIN(MAX((uint64_t)data / PAGE * PAGE, offset), size);
}

/* Return the next run of at most one block that may have data.  It is empty at the end. */
static struct span next_block(int fd, const struct stat *st, uint64_t offset)
{
	const uint64_t size = (uint64_t)st->st_size;

	if (offset >= size || adopt_file_data_bytes(st) == size)
		return (struct span){offset, MIN(size - offset, ADOPT_BLOCK)};
	const uint64_t start = next_data(fd, offset, size);
	const off_t hole = lseek(fd, (off_t)start, SEEK_HOLE);
	const uint64_t end =
		hole <= (off_t)start ? size : MIN(((uint64_t)hole + PAGE - 1) / PAGE * PAGE, size);

	return (struct span){start, MIN(end - start, ADOPT_BLOCK)};
}

/* Pages of zeros count for nothing, so the checksum does not depend on where the holes are. */
static uint64_t block_checksum(const uint8_t *data, struct span block)
{
	static const uint8_t zeros[PAGE];
	uint64_t sum = 0;

	for (uint64_t at = 0; at < block.len; at += PAGE) {
		const struct bytes page = {data + at, (size_t)MIN(block.len - at, PAGE)};

		if (memcmp(page.at, zeros, page.len) != 0)
			sum ^= hash_xxh(page, block.off + at);
	}
	return sum;
}

/* fdio_read() and fdio_write() would hide the errno values that tell a dead mount. */
static int read_block(int fd, uint8_t *to, struct span block)
{
	for (uint64_t done = 0; done < block.len;) {
		const ssize_t n = pread(fd, to + done, block.len - done, (off_t)(block.off + done));

		if (n <= 0)
			return n < 0 ? errno : ADOPT_DIFFERENT;
		done += (uint64_t)n;
	}
	return 0;
}

static int write_block(int fd, const uint8_t *from, struct span block)
{
	for (uint64_t done = 0; done < block.len;) {
		const ssize_t n =
			pwrite(fd, from + done, block.len - done, (off_t)(block.off + done));

		if (n <= 0)
			return n < 0 ? errno : EIO;
		done += (uint64_t)n;
	}
	return 0;
}

static int advance(struct adopt_io *io, uint64_t bytes)
{
	return !io->advance || io->advance(io->arg, bytes) ? 0 : EINTR;
}

/* Compare a block of the copy with io->original. */
static int verify_block(struct adopt_io *io, int copy, struct span block)
{
	const int error = read_block(copy, io->copy, block);

	if (error)
		return error;
	if (memcmp(io->original, io->copy, block.len) != 0)
		return ADOPT_DIFFERENT;
	return advance(io, block.len);
}

struct read_back { /* of a part of a copy, by one or two threads */
	struct adopt_io *io;
	int copy;
	uint64_t end;
	_Atomic uint64_t next; /* the first block that no thread has taken */
	atomic_uint threads; /* that have begun */
	atomic_int error;
	_Atomic uint64_t checksum;
};

static void read_blocks_back(void *read_back)
{
	struct read_back *r = read_back;
	const unsigned thread = r->threads++;
	uint8_t *buffer = thread == 0 ? r->io->original : r->io->copy;

	assert(thread < 2);
	for (uint64_t off; !r->error && (off = atomic_fetch_add(&r->next, ADOPT_BLOCK)) < r->end;) {
		const struct span block = {off, MIN(r->end - off, ADOPT_BLOCK)};
		const int error = read_block(r->copy, buffer, block);

		if (error)
			r->error = error;
		else
			r->checksum ^= block_checksum(buffer, block);
	}
}

/* Compute the checksum of a copy.  The daemon decrypts each read on one core, so two run at once.
 */
static int read_copy_back(struct adopt_io *io, int copy, uint64_t size, uint64_t *ret_checksum)
{
	const size_t threads = size >= 2 * (uint64_t)ADOPT_BLOCK && cores_usable() > 1 ? 2 : 1;

	*ret_checksum = 0;
	for (uint64_t off = 0; off < size; off += READ_BACK_STEP) {
		struct read_back r = {.io = io,
				      .copy = copy,
				      .end = MIN(off + READ_BACK_STEP, size),
				      .next = off};

		parallel_run("read-back", threads, read_blocks_back, &r);
		const int error = r.error ? r.error : advance(io, (r.end - off + 1) / 2);

		if (error)
			return error;
		*ret_checksum ^= r.checksum;
	}
	return 0;
}

/* Write all bytes, and then read them back from the stored chunks.  Zeros become holes again. */
static int import(struct adopt_io *io, int original, uint64_t size, int copy, uint64_t *checksum)
{
	uint64_t stored = 0;

	*checksum = 0;
	for (uint64_t off = 0; off < size; off += ADOPT_BLOCK) {
		const struct span block = {off, MIN(size - off, ADOPT_BLOCK)};
		int error = read_block(original, io->original, block);

		if (!error)
			error = write_block(copy, io->original, block);
		if (error || (error = advance(io, block.len / 2)))
			return error;
		*checksum ^= block_checksum(io->original, block);
	}
	const int error = read_copy_back(io, copy, size, &stored);

	if (error)
		return error;
	return stored == *checksum ? 0 : ADOPT_DIFFERENT;
}

static bool begin_import(const struct stat *st, int copy, const char *path)
{
	struct import_request r = {.size = (uint64_t)st->st_size};

	return path && r.size > INLINE_BYTES_MAX && adopt_file_data_bytes(st) >= r.size / 2 &&
	       snprintf(r.path, sizeof(r.path), "%s", path) < (int)sizeof(r.path) &&
	       ioctl(copy, IMPORT_IOCTL, &r) == 0;
}

int adopt_file_copy(struct adopt_io *io, int original, const struct stat *st, int copy,
		    const char *path, uint64_t *checksum)
{
	uint64_t end = 0;

	if (begin_import(st, copy, path)) {
		const int error = import(io, original, (uint64_t)st->st_size, copy, checksum);

		/* Ordinary writes follow if the daemon was restarted, or has cancelled it. */
		if (error != ADOPT_DIFFERENT && error != ESTALE)
			return error;
		if (ftruncate(copy, 0) < 0)
			return errno;
	}
	*checksum = 0;
	for (struct span block; (block = next_block(original, st, end)).len;) {
		int error = read_block(original, io->original, block);

		if (!error)
			error = write_block(copy, io->original, block);
		if (!error)
			error = verify_block(io, copy, block);
		if (error)
			return error;
		*checksum ^= block_checksum(io->original, block);
		end = block.off + block.len;
	}
	return end < (uint64_t)st->st_size && ftruncate(copy, st->st_size) < 0 ? errno : 0;
}

static int compare_files(struct adopt_io *io, int original, const struct stat *st, int copy,
			 uint64_t *checksum)
{
	const uint64_t size = (uint64_t)st->st_size;
	const bool sparse = adopt_file_data_bytes(st) < size;

	for (uint64_t at = 0; at < size;) {
		if (sparse) /* skip only what is a hole in both */
			at = MIN(next_data(original, at, size), next_data(copy, at, size));
		const struct span block = {at, MIN(size - at, ADOPT_BLOCK)};
		int error = read_block(original, io->original, block);

		if (!error)
			error = verify_block(io, copy, block);
		if (error)
			return error;
		*checksum ^= block_checksum(io->original, block);
		at += block.len;
	}
	return 0;
}

static int compare_symlinks(struct adopt_io *io, int original, int copy)
{
	const ssize_t len = readlinkat(original, "", (char *)io->original, ADOPT_BLOCK);
	const ssize_t copy_len = len < 0 ? -1 : readlinkat(copy, "", (char *)io->copy, ADOPT_BLOCK);

	if (copy_len < 0)
		return errno;
	return len == copy_len && memcmp(io->original, io->copy, (size_t)len) == 0
		       ? 0
		       : ADOPT_DIFFERENT;
}

int adopt_file_compare(struct adopt_io *io, int original, int copy, uint64_t *checksum)
{
	struct stat st, is;

	*checksum = 0;
	if (fstat(original, &st) < 0 || fstat(copy, &is) < 0)
		return errno;
	if ((st.st_mode & S_IFMT) != (is.st_mode & S_IFMT))
		return ADOPT_DIFFERENT;
	if (S_ISLNK(st.st_mode))
		return compare_symlinks(io, original, copy);
	if (!S_ISREG(st.st_mode))
		return st.st_rdev == is.st_rdev ? 0 : ADOPT_DIFFERENT;
	if (st.st_size != is.st_size)
		return ADOPT_DIFFERENT;
	return compare_files(io, original, &st, copy, checksum);
}

int adopt_file_checksum(struct adopt_io *io, int dir, const char *name, const struct stat *st,
			uint64_t *ret)
{
	auto_fd fd = adopt_walk_open(dir, name, 0);
	uint64_t end = 0, checksum = 0;

	if (fd < 0)
		return errno;
	for (struct span block; (block = next_block(fd, st, end)).len;) {
		const int error = read_block(fd, io->original, block);

		if (error)
			return error;
		checksum ^= block_checksum(io->original, block);
		end = block.off + block.len;
	}
	*ret = checksum;
	return 0;
}

/* Return true for the same time, also if a backup with tar has dropped its nanoseconds. */
static bool is_same_or_restored(struct timespec now, struct timespec logged)
{
	return now.tv_sec == logged.tv_sec && (now.tv_nsec == logged.tv_nsec || now.tv_nsec == 0);
}

bool adopt_file_is_unchanged(struct adopt_io *io, int dir, const char *name, const struct stat *st,
			     const struct adopt_item *item)
{
	if ((st->st_mode & S_IFMT) != (item->mode & S_IFMT))
		return false;
	if (!S_ISREG(st->st_mode) && !S_ISLNK(st->st_mode))
		return true;
	if ((uint64_t)st->st_size != item->size || !is_same_or_restored(st->st_mtim, item->mtime))
		return false;
	if (S_ISLNK(st->st_mode))
		return true;
	if (st->st_ino == item->inode && adopt_file_same_time(st->st_ctim, item->ctime))
		return true;
	uint64_t checksum = 0;

	return adopt_file_checksum(io, dir, name, st, &checksum) == 0 && checksum == item->checksum;
}

/* ---- attributes ---- */

static const char *describe_xattr(const char *name)
{
	return strncmp(name, "system.", strlen("system.")) == 0 ? LOST_ACL : LOST_XATTRS;
}

/* List the original's extended attributes, and return the end of the list or NULL.  The list is in
 * io->original, and the values go after it. */
static const char *list_xattrs(struct adopt_io *io, int original)
{
	char *names = (char *)io->original;
	const ssize_t len = listxattr(adopt_file_path(original).text, names, XATTR_LIST_MAX);

	if (len < 0)
		return errno == ENOTSUP ? names : NULL;
	return names + len;
}

/* The policy assigns an SELinux label by location, so it does not belong to the file. */
static bool is_label(const char *name)
{
	return strcmp(name, "security.selinux") == 0;
}

static bool is_refusal(int error)
{
	return error == EPERM || error == EACCES || error == ENOTSUP || error == EINVAL ||
	       error == E2BIG || error == ERANGE || error == ENODATA;
}

static int copy_xattrs(struct adopt_io *io, int original, const char *end, int copy,
		       const char **lost)
{
	uint8_t *value = io->original + XATTR_LIST_MAX;

	for (const char *name = (char *)io->original; name < end; name += strlen(name) + 1) {
		if (is_label(name))
			continue;
		const ssize_t len =
			getxattr(adopt_file_path(original).text, name, value, XATTR_SIZE_MAX);

		if (len >= 0 &&
		    setxattr(adopt_file_path(copy).text, name, value, (size_t)len, 0) == 0)
			continue;
		if (!is_refusal(errno))
			return errno;
		*lost = describe_xattr(name);
	}
	return 0;
}

/* Return the creation time of a file or directory in nanoseconds, or 0. */
static uint64_t birth_time(int fd)
{
	struct statx st;

	if (statx(fd, "", AT_EMPTY_PATH, STATX_TYPE | STATX_BTIME, &st) < 0)
		return 0;
	if (!(st.stx_mask & STATX_BTIME) || st.stx_btime.tv_sec <= 0)
		return 0;
	if (!S_ISREG(st.stx_mode) && !S_ISDIR(st.stx_mode)) /* Others have no user attributes. */
		return 0;
	return (uint64_t)st.stx_btime.tv_sec * 1000000000 + st.stx_btime.tv_nsec;
}

int adopt_file_load(struct adopt_io *io, int original, const struct stat *st, uint64_t *checksum,
		    uint64_t *birth_ns)
{
	const struct span all = {0, (uint64_t)st->st_size};
	char names[64]; /* enough for the label alone */
	const ssize_t len = flistxattr(original, names, sizeof(names));

	assert(S_ISREG(st->st_mode) && all.len <= ADOPT_BLOCK);
	if (len < 0 && errno != ENOTSUP)
		return errno == ERANGE ? EOPNOTSUPP : errno;
	if (len > 0 && (!is_label(names) || (size_t)len != strlen(names) + 1))
		return EOPNOTSUPP;
	const int error = read_block(original, io->original, all);

	if (error)
		return error;
	*checksum = block_checksum(io->original, all);
	*birth_ns = birth_time(original);
	return 0;
}

/* A refusal is no reason to keep the original: no other way of moving a file keeps this time. */
static int set_birth_time(int copy, uint64_t ns)
{
	const uint64_t value = htole64(ns);

	if (!ns || setxattr(adopt_file_path(copy).text, VIRTUAL_XATTR_CREATED, &value,
			    sizeof(value), 0) == 0)
		return 0;
	return is_refusal(errno) ? 0 : errno;
}

int adopt_file_set_attributes(struct adopt_io *io, int original, const struct stat *want, int copy,
			      const struct stat *is, const char **lost)
{
	const struct adopt_fd_path path = adopt_file_path(copy);
	const struct timespec times[2] = {want->st_atim, want->st_mtim};
	const char *names_end = list_xattrs(io, original);

	*lost = NULL;
	if (!names_end || utimensat(AT_FDCWD, path.text, times, 0) < 0)
		return errno;
	if (want->st_uid != is->st_uid || want->st_gid != is->st_gid) {
		struct stat now; /* a mount that shows no owners ignores the change */

		if ((fchownat(copy, "", want->st_uid, want->st_gid, AT_EMPTY_PATH) < 0 &&
		     !is_refusal(errno)) ||
		    fstat(copy, &now) < 0)
			return errno;
		if (want->st_uid != now.st_uid || want->st_gid != now.st_gid)
			*lost = LOST_OWNER;
	}
	const uint64_t birth_ns = io->is_into_folder ? birth_time(original) : 0;
	const bool has_xattrs = birth_ns || names_end != (char *)io->original;
	const bool has_mode = !S_ISLNK(want->st_mode);

	/* Setting a user attribute needs write permission. */
	if (has_xattrs && has_mode && !(is->st_mode & S_IWUSR) && chmod(path.text, S_IRWXU) < 0)
		return errno;
	int error = set_birth_time(copy, birth_ns);

	if (!error)
		error = copy_xattrs(io, original, names_end, copy, lost);
	if (error || !has_mode)
		return error;
	if (is->st_mode == want->st_mode && (is->st_mode & S_IWUSR) && !(is->st_mode & 07000))
		return 0;
	return chmod(path.text, want->st_mode & 07777) < 0 ? errno : 0;
}

const char *adopt_file_lost_attribute(struct adopt_io *io, int original, int copy)
{
	uint8_t *value = io->original + XATTR_LIST_MAX;
	const char *end = list_xattrs(io, original);
	struct stat st, is;

	if (fstat(original, &st) < 0 || fstat(copy, &is) < 0 || st.st_uid != is.st_uid ||
	    st.st_gid != is.st_gid)
		return LOST_OWNER;
	if (!end)
		return LOST_XATTRS;
	for (const char *name = (char *)io->original; name < end; name += strlen(name) + 1) {
		if (is_label(name))
			continue;
		const ssize_t len =
			getxattr(adopt_file_path(original).text, name, value, XATTR_SIZE_MAX);

		if (len < 0 ||
		    getxattr(adopt_file_path(copy).text, name, io->copy, XATTR_SIZE_MAX) != len ||
		    memcmp(value, io->copy, (size_t)len) != 0)
			return describe_xattr(name);
	}
	return NULL;
}
