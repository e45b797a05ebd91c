/* SPDX-License-Identifier: MIT */
/*
 * partial_upload.h - keep the first bytes of an interrupted upload
 *
 * Each is a plain file in the store, named after a checksum of the complete contents.  It is
 * outside the replica, so it is neither shown nor synced.  It is never flushed, and may be deleted
 * at any time.  The caller must therefore verify the checksum before it uses the contents.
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
enum err partial_upload_open(const char *store, const struct hash *checksum, int *ret_fd,
			     uint64_t *ret_size) MUST_USE;

/* Delete a partial upload that the caller has open. */
void partial_upload_remove(const char *store, const struct hash *checksum);

/* Delete the partial uploads that have not grown for PARTIAL_UPLOAD_SECONDS. */
void partial_upload_expire(const char *store);

#endif
