/* SPDX-License-Identifier: MIT */
/*
 * import_batch.h - the requests with which an adoption creates many small files at once
 *
 * All requests go to a *carrier*: an unnamed file that the user who mounted the folder has created
 * in its root with O_TMPFILE and O_DIRECT.
 *
 *	IMPORT_BATCH_BEGIN	makes the file a carrier
 *	write(2)		appends encoded files to its buffer, from offset 0
 *	IMPORT_BATCH_CREATE	creates those files without names, and empties the buffer
 *	IMPORT_BATCH_NAME	gives a range of files their names
 *	close(2)		discards the files that have no name
 *
 * The files of a carrier are numbered from 0.  The daemon may decline any file, and a restart of
 * the daemon turns the carrier back into an ordinary file, whose ioctls fail.  The caller then uses
 * ordinary system calls, which also report the reason if there is a real error.
 */
#ifndef PEERFS_IMPORT_BATCH_H
#define PEERFS_IMPORT_BATCH_H

#include "base/rd.h"
#include "base/wr.h"
#include <sys/ioctl.h>

constexpr uint32_t IMPORT_BATCH_FILES = 512; /* of one carrier; each stays open until it is named */
constexpr uint32_t IMPORT_BATCH_BYTES = 1U << 20; /* of the buffer, which one request can fill */
constexpr uint32_t IMPORT_BATCH_FILE_BYTES = 128U << 10; /* Larger files would gain little. */

/* The inode number of each file so far, or 0 if it was declined.  A file is complete, has its
 * attributes, and has been read back from the store. */
struct import_batch_inodes {
	uint64_t numbers[IMPORT_BATCH_FILES];
};

struct import_batch_range {
	uint32_t first, count;
};

#define IMPORT_BATCH_BEGIN _IO(0xbf, 2)
#define IMPORT_BATCH_CREATE _IOR(0xbf, 3, struct import_batch_inodes)
/* It names files in order until one fails, replaces nothing, and returns how many it has named. */
#define IMPORT_BATCH_NAME _IOW(0xbf, 4, struct import_batch_range)

struct import_batch_file {
	uint64_t dir; /* the inode number of its directory */
	struct bytes path; /* from the root; shorter than PATH_MAX, and its last name is valid */
	uint32_t mode; /* at most 0777 */
	uint32_t uid, gid; /* The file is declined if it gets another owner. */
	int64_t atime_ns, mtime_ns;
	int64_t birth_ns; /* 0 if unknown */
	struct bytes contents;
	uint64_t checksum; /* hash_xxh(contents, 0) */
};

/* Return the number of bytes that import_batch_encode() appends. */
size_t import_batch_size(const struct import_batch_file *file);

void import_batch_encode(struct wr *to, const struct import_batch_file *file);

/* Decode the next file, which borrows its bytes.  Return false if it is cut short or invalid. */
bool import_batch_decode(struct rd *r, struct import_batch_file *ret);

/* Return the last name of a file's path. */
struct bytes import_batch_name(const struct import_batch_file *file);

#endif
