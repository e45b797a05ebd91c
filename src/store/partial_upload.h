/* SPDX-License-Identifier: MIT */
/*
 * partial_upload.h - keep the first bytes of an interrupted upload
 *
 * Each is a plain file in the store, named after a checksum of the complete contents.  It is
 * outside the replica, so it is neither shown nor synced.  It is never flushed, so the caller must
 * verify the checksum before it uses the contents.
 *
 * A partial upload is *running* while a request has it open, and *abandoned* otherwise.  An
 * abandoned one may be deleted at any time, also for another folder on the same disk.
 */
#ifndef PARTIAL_UPLOAD_H
#define PARTIAL_UPLOAD_H

#include "base/err.h"
#include "base/ids.h"

#define PARTIAL_UPLOAD_DIR "uploads"
#define PARTIAL_UPLOAD_SECONDS (24 * 60 * 60) /* after the last byte has arrived */

/*
 * Open and lock a partial upload for reading and writing, and return its size.  It is created if
 * necessary.  The caller closes *ret_fd.  Returns ERR_BUSY while another request has it open.
 */
enum err partial_upload_open(const char *store, const struct hash *name, int *ret_fd,
			     uint64_t *ret_size) MUST_USE;

/* Delete a partial upload that the caller has open. */
void partial_upload_remove(const char *store, const struct hash *name);

/* Give back the disk space of a range, which then reads as zeros.  Returns false if the file system
 * cannot do that. */
bool partial_upload_punch(int fd, uint64_t offset, uint64_t len);

/* Delete the store's abandoned uploads that have not grown for so many seconds. */
void partial_upload_expire(const char *store, unsigned seconds);

/* Delete the store's abandoned uploads whose names start with these bytes. */
void partial_upload_remove_group(const char *store, struct bytes prefix);

/* Delete the oldest abandoned upload on the store's disk, if it has not grown for so many seconds.
 * Returns false if there is none. */
bool partial_upload_give_way(const char *store, unsigned seconds);

/* Measure the partial uploads of all folders on the store's disk. */
struct partial_upload_usage {
	uint64_t abandoned_bytes, running_bytes;
	unsigned running;
} partial_upload_usage(const char *store);

#endif
