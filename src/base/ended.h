/* SPDX-License-Identifier: MIT */
/*
 * ended.h - the table of the logs that have ended, which version vectors need not list
 *
 * Logs are added in generations, and are never changed or removed.  A later table therefore gives
 * each generation the same meaning as an earlier one.  A table is immutable, and its references are
 * counted like those of a vector.  NULL is the empty table.
 */
#ifndef PEERFS_ENDED_H
#define PEERFS_ENDED_H

#include "base/err.h"
#include "base/ids.h"

#define ENDED_MARK UINT64_C(1) /* the incarnation of the vector entry that names a generation */
#define ENDED_LOGS_MAX 4096
#define ENDED_GENERATION_MAX (UINT64_C(1) << 62)

struct ended_log {
	uint64_t inc, seq;
	uint64_t generation; /* not 0 */
};

struct ended {
	uint32_t refs;
	uint32_t count;
	uint64_t newest; /* generation */
	struct ended_log at[]; /* inc ascending */
};

const struct ended *ended_ref(const struct ended *t);
void ended_unref(const struct ended *t);

/* Return the entry of a log, or NULL. */
const struct ended_log *ended_find(const struct ended *t, uint64_t inc);
bool ended_has_generation(const struct ended *t, uint64_t generation);
/* Return true if a table has the generations of an earlier one unchanged. */
bool ended_extends(const struct ended *t, const struct ended *earlier);

/*
 * Return a copy of a table with one more generation, or NULL if there is no memory.  The logs must
 * be sorted, and must not be in the table.  The generation must be above the newest.
 */
const struct ended *ended_add(const struct ended *t, uint64_t generation, const struct where *logs,
			      uint32_t count);

/* Append a table.  The empty one has no bytes, so a table must come last. */
void ended_encode(struct wr *w, const struct ended *t);
/* Read all remaining bytes as a table.  Returns ERR_MALFORMED or ERR_NOMEM. */
enum err ended_decode(struct rd *r, const struct ended **ret) MUST_USE;

#endif
