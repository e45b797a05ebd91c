/* SPDX-License-Identifier: MIT */
/*
 * bucket_log.h - keep a copy of a folder's bundles and roster in its bucket
 *
 * Call these functions without the folder lock, and not on the loop's thread.  Except for
 * bucket_log_pending(), they block, need the claim (folder/bucket/bucket_claim.h), and must not run
 * at the same time.  They can fail with the errors of bucket/objects.h, and with those of the local
 * store: ERR_IO, ERR_DAMAGED and ERR_NOSPC.  A call that has failed may be repeated.
 */
#ifndef BUCKET_LOG_H
#define BUCKET_LOG_H

#include "bucket/objects.h"
#include "folder/host.h"

struct bucket_log;

/* Create the state, without a request.  h and o must outlive it.  Returns NULL without memory. */
struct bucket_log *bucket_log_new(struct host *h, struct objects *o);
void bucket_log_free(struct bucket_log *l); /* accepts NULL */
/* End any wait for the replica to load a checkpoint with ERR_CLOSED.  Any thread; accepts NULL. */
void bucket_log_stop(struct bucket_log *l);

/* Return true if bucket_log_upload() has work, as it has before its first success.  This makes no
 * request, and takes the folder lock briefly.  Any thread may call it at any time. */
bool bucket_log_pending(struct bucket_log *l);

/*
 * Give the replica the changes in the bucket that it lacks, which a previous owner or a later state
 * of this store has uploaded.  Call it before adopting packs, so that garbage collection knows the
 * versions in them.  The first upload does it too.  The next upload replaces every object that
 * differs from the journal, so a purge also begins with this call.
 */
enum err bucket_log_adopt(struct bucket_log *l) MUST_USE;

/*
 * Flush the journal, and upload all bundles and roster records that the replica has stored.  This
 * normally takes one PUT and, on average, one DELETE.  It makes no request if nothing is pending.
 * The first call lists the log, and reads the whole journal to compare them.
 */
enum err bucket_log_upload(struct bucket_log *l) MUST_USE;

/* Read every object of the log, and upload those again that are missing or damaged.  Their number
 * is added to *repaired. */
enum err bucket_log_verify(struct bucket_log *l, uint64_t *repaired) MUST_USE;

/* Get the name of a log object from the last listing whose entries this device cannot read or
 * accept.  Such an object is not deleted.  Returns false if no such object was listed. */
bool bucket_log_find_leftover(const struct bucket_log *l, char ret[OBJECTS_NAME_MAX]);

/* Return how many objects of the last listing were skipped, because reading them failed in two
 * calls in a row.  The leftover is then one of them.  bucket_log_adopt() tries them again. */
uint32_t bucket_log_skipped(const struct bucket_log *l);

/* Stop or resume deleting the objects that an upload has replaced. */
void bucket_log_keep_obsolete(struct bucket_log *l, bool keeps);
/* Return true if such objects remain, also because the server has refused their deletion. */
bool bucket_log_has_obsolete(const struct bucket_log *l);

/* Delete the log from the bucket.  A later upload starts it again. */
enum err bucket_log_erase(struct bucket_log *l) MUST_USE;

/* Return true if the last call failed in the local store, so objects_problem() does not apply. */
bool bucket_log_failed_locally(const struct bucket_log *l);

#endif
