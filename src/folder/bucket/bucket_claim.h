/* SPDX-License-Identifier: MIT */
/*
 * bucket_claim.h - make sure that only one store writes below a prefix
 *
 * All functions block, and can fail with the errors of bucket/objects.h.  After any failure,
 * problem says why, in printable ASCII.
 */
#ifndef BUCKET_CLAIM_H
#define BUCKET_CLAIM_H

#include "base/ids.h"
#include "bucket/objects.h"
#include <stdatomic.h>

#define BUCKET_CLAIM_TOKEN_LEN 16

struct bucket_claim {
	struct folder_id folder;
	struct device_id device;
	uint8_t token[BUCKET_CLAIM_TOKEN_LEN]; /* random; it identifies the store */
	/* Borrowed: the generation of the claim that this process has.  It starts as 0, which
	 * accepts the one in the bucket. */
	_Atomic uint64_t *generation;
};

/*
 * Claim the prefix, and prove access with a write and a read.  The call may be repeated.  With
 * take_over, the claims of other stores are removed.
 *
 * ERR_BUSY: another store has the prefix.  ERR_EXIST: the prefix holds another folder.
 * ERR_VERSION: a newer peerfs has written it.  ERR_DAMAGED: the server did not return what was
 * written.
 */
enum err bucket_claim_take(struct objects *o, const struct bucket_claim *self, bool take_over,
			   char problem[OBJECTS_PROBLEM_MAX]) MUST_USE;

/* Write the name of a claim's object. */
void bucket_claim_name(const uint8_t token[BUCKET_CLAIM_TOKEN_LEN], char ret[OBJECTS_NAME_MAX]);

/* Check with one request that the claim still exists.  ERR_BUSY: it was removed, or a copy of this
 * store has renewed it. */
enum err bucket_claim_check(struct objects *o, const struct bucket_claim *self,
			    char problem[OBJECTS_PROBLEM_MAX]) MUST_USE;

/* Check the claim, and give it a new generation.  From then on, the check fails in every other copy
 * of this store that is running. */
enum err bucket_claim_renew(struct objects *o, const struct bucket_claim *self,
			    char problem[OBJECTS_PROBLEM_MAX]) MUST_USE;

/* Remove the claim, if it exists.  If no packs, log or other claims are left, the prefix becomes
 * free for any folder. */
enum err bucket_claim_release(struct objects *o, const struct bucket_claim *self,
			      char problem[OBJECTS_PROBLEM_MAX]) MUST_USE;

/* Check whether the prefix holds a folder, without writing.  ERR_NOENT: it has no readable marker.
 * ERR_EXIST and ERR_VERSION are as above. */
enum err bucket_claim_identify(struct objects *o, const struct folder_id *folder,
			       char problem[OBJECTS_PROBLEM_MAX]) MUST_USE;

#endif
