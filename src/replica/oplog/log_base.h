/* SPDX-License-Identifier: MIT */
/*
 * log_base.h - logs that begin at a checkpoint
 *
 * The base is the checkpoint that the tree rests on.  The bundles within its cut are final: they
 * are accepted whatever the roster says, they are not sent to anybody, and another bundle under one
 * of their numbers is ignored.
 */
#ifndef LOG_BASE_H
#define LOG_BASE_H

#include "replica/oplog/log.h"
#include "replica/tree/snapshot.h"

/*
 * Set the base, or remove it if number is 0.  The vectors are borrowed.  The log is unsettled
 * afterwards if it has not applied the cut, or if the base was removed.
 */
enum err log_base_set(struct log *l, uint64_t number, const struct vector *cut,
		      const struct vector *seen) MUST_USE;
uint64_t log_base_number(const struct log *l); /* 0: there is no base */
const struct vector *log_base_cut(const struct log *l); /* borrowed; NULL without a base */
bool log_base_has(const struct log *l, struct where in);
/* Return true if the record with this dot was applied from a bundle within the base. */
bool log_base_has_dot(struct log *l, struct dot dot);
/* Return true if the logs have not applied the base, so that the tree must be loaded from it. */
bool log_base_is_ahead(const struct log *l);
/* Return true if a bundle of this log, with this whole vector, has seen all of seen. */
bool log_base_has_seen(const struct log *l, const struct vector *seen, uint64_t inc,
		       const struct vector *vec);

/* ---- the state of the logs in a checkpoint ---- */

/*
 * Append the next page of a PART_LOGS or of a PART_DOTS, of about this many bytes.  Returns
 * ERR_AGAIN if more follow.  The log must have applied all that it holds.
 */
enum err log_base_export_logs(struct log *l, struct snapshot_cursor *at, const struct vector *seen,
			      size_t bytes, struct wr *page) MUST_USE;
enum err log_base_export_dots(struct log *l, struct snapshot_cursor *at, const struct vector *seen,
			      size_t bytes, struct wr *page) MUST_USE;

/* Begin to import into a log that holds nothing, and whose base has been set. */
enum err log_base_import_begin(struct log *l) MUST_USE;
/* Import a page of either kind.  It is not trusted.  Returns ERR_MALFORMED. */
enum err log_base_import(struct log *l, struct bytes page) MUST_USE;
/* Check that the log now stands at its base.  Returns ERR_MALFORMED. */
enum err log_base_import_end(struct log *l) MUST_USE;

/* Tell an empty log of those forks of another log that have a branch within a cut. */
enum err log_base_copy_forks(struct log *l, const struct log *from,
			     const struct vector *cut) MUST_USE;

#endif
