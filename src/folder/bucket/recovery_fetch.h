/* SPDX-License-Identifier: MIT */
/*
 * recovery_fetch.h - download a bucket's log, and admit a device with a recovery key
 *
 * This is the command's half of a recovery, because the daemon never sees the recovery key.  It
 * only reads the bucket.  Its result is a spool file for folder/open/recovery_build.h: a sequence
 * of blocks, each a 32-bit length followed by entries (codec/bucket_format.h).
 */
#ifndef RECOVERY_FETCH_H
#define RECOVERY_FETCH_H

#include "bucket/objects.h"
#include "codec/member.h"

struct recovery_fetch_config {
	struct objects *objects;
	struct folder_id folder;
	const struct sign_pair *key; /* the recovery key */
	int spool_fd; /* an empty file */
	void (*progress)(uint64_t bytes, uint64_t total); /* may be NULL */
};

struct recovery_found {
	uint32_t objects; /* that were read */
	uint32_t damaged; /* objects that cannot be read */
	char skipped[OBJECTS_NAME_MAX],
		problem[OBJECTS_PROBLEM_MAX]; /* the first of them, and why */
	uint32_t gaps; /* places where objects are missing */
	uint32_t retention_days; /* of the previous owner, or 0; not authenticated */
	int64_t newest_ms; /* when the previous owner stored its last change, or 0 */
	char folder_name[MEMBER_NAME_MAX + 1]; /* empty if the founding record is missing */
	bool spool_failed; /* the error is that of the spool file, not of the bucket */
};

struct recovery_fetch;

/* Returns NULL without memory.  The pointers in c must outlive the result. */
struct recovery_fetch *recovery_fetch_new(const struct recovery_fetch_config *c);
void recovery_fetch_free(struct recovery_fetch *f); /* accepts NULL */

/* Download the log into the spool.  ERR_VERSION: it has a newer format.  ERR_AGAIN: its owner is
 * changing it.  The errors of bucket/objects.h are possible too. */
enum err recovery_fetch_download(struct recovery_fetch *f, struct recovery_found *ret) MUST_USE;

/*
 * Add the roster records that make a device an admin and give it all keys.
 *
 * ERR_NOENT: the log does not know the recovery key.  ERR_REFUSED: the key was revoked.  ERR_PERM:
 * the device is a helper.  ERR_VERSION: the folder needs a newer peerfs.  ERR_FULL: the roster is
 * full.
 */
enum err recovery_fetch_admit(struct recovery_fetch *f, const struct device_id *device,
			      const char *device_name) MUST_USE;

#endif
