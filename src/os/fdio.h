/* SPDX-License-Identifier: MIT */
/*
 * fdio.h - whole reads and writes, syncs, and files replaced as a whole
 *
 * A short transfer is never an answer here: a call does all of it or fails.  None of these calls
 * writes to the log but where it says so; errno is turned into an enum err.
 */
#ifndef FDIO_H
#define FDIO_H

#include "base/bytes.h"
#include "base/err.h"
#include <stdatomic.h>
#include <sys/uio.h>
#include <unistd.h>

#define auto_fd __attribute__((cleanup(fdio_cleanup))) int
static inline void fdio_cleanup(const int *fd)
{
	if (*fd >= 0)
		(void)close(*fd);
}

/* errno as an enum err; a full disk, a quota and a file size limit are all ERR_NOSPC. */
enum err fdio_errno(int number);
/* All parts (at most FDIO_PARTS) at offset at, by one call of the kernel unless it takes less. */
#define FDIO_PARTS 4
enum err fdio_write(int fd, const struct iovec *parts, int count, uint64_t at) MUST_USE;
/* ERR_DAMAGED: the file ends before, or the disk cannot read a part. */
enum err fdio_read(int fd, void *to, size_t len, uint64_t at) MUST_USE;
/* As much as there is, up to len: *got.  ERR_DAMAGED: the disk cannot read a part. */
enum err fdio_read_some(int fd, void *to, size_t len, uint64_t at, size_t *got) MUST_USE;
#define FDIO_PAGE ((size_t)4096) /* the unit of direct I/O, and the cost of a bad sector */
/* The same, but from the disk.  The page cache stays as it is, and is used only where the file
 * system has no direct I/O. */
enum err fdio_read_disk(int fd, void *to, size_t len, uint64_t at, size_t *got) MUST_USE;
/* Read len bytes, with zeros for pages that cannot be read.  Such a page sets *has_gaps. */
enum err fdio_read_padded(int fd, void *to, size_t len, uint64_t at, bool *has_gaps) MUST_USE;
enum err fdio_size(int fd, uint64_t *ret) MUST_USE;
/* One send(2) on a Unix socket, with its answer; pass: a descriptor that goes along, or -1. */
ssize_t fdio_send(int fd, const char *at, size_t len, int pass);
/* Reserve blocks behind the end without changing the size; fine where it cannot be done but the
 * file system says that there is room. */
enum err fdio_ahead(int fd, uint64_t at, uint64_t len) MUST_USE;
/* Ask a copy-on-write file system to overwrite this empty file in place, or the future files of
 * this directory.  Otherwise btrfs needs new space even for a write to reserved blocks. */
void fdio_overwrite_in_place(int fd);
/* fdatasync; a failure sets *broken and is reported; with *broken set nothing is tried any more:
 * what the kernel dropped at the first failure would look written at the second. */
enum err fdio_sync(int fd, const char *what, atomic_bool *broken) MUST_USE;
enum err fdio_sync_dir(int dirfd, const char *what, atomic_bool *broken) MUST_USE;

/* Replace the file name in dirfd: temporary file beside it, fsync, rename, fsync of the folder. */
enum err fdio_replace(int dirfd, const char *name, struct bytes content, unsigned mode) MUST_USE;
/* The same, with a temporary name other than NAME.new.  A crash may leave that file behind. */
enum err fdio_replace_via(int dirfd, const char *name, const char *temp, struct bytes content,
			  unsigned mode) MUST_USE;
/* The whole file, malloc'd and with a NUL behind it; ERR_TOOBIG beyond limit, ERR_NOENT. */
enum err fdio_slurp(int dirfd, const char *name, size_t limit, char **ret, size_t *len) MUST_USE;

/* Numbered files, "%08x" in a folder: their numbers, ascending, malloc'd; others are ignored. */
#define FDIO_NUMBER_LEN 9
void fdio_number(char name[FDIO_NUMBER_LEN], uint32_t no);
enum err fdio_numbers(int dirfd, uint32_t **ret, size_t *count) MUST_USE;

#endif
