/* SPDX-License-Identifier: MIT */
/* log_pages.h - the state of the logs in a checkpoint: peerfs-checkpoint(5) */
#ifndef LOG_PAGES_H
#define LOG_PAGES_H

#include "replica/oplog/log.h"
#include "replica/tree/pages/snapshot.h"

enum log_section {
	LOG_SECTION_LOGS, /* nothing in it is secret */
	LOG_SECTION_WRITERS,
	LOG_SECTION_DOTS
};
struct log_export {
	enum log_section section;
	const struct vector *seen;
	bool is_for_digest; /* leave out the fields that depend on the order of arrival */
	size_t bytes; /* about the size of a page */
	struct snapshot_cursor at; /* zeroed at first */
};
/* Append the next page of a section, and return ERR_AGAIN if more follow.  The last may be empty.
 * The log must have applied all that it holds. */
enum err log_pages_export(struct log *l, struct log_export *x, struct wr *page) MUST_USE;

/* Begin to import into a log that holds nothing.  The checkpoint becomes its base. */
enum err log_pages_import_begin(struct log *l, uint64_t number, const struct vector *cut,
				const struct vector *seen) MUST_USE;
/* Import a page of any section.  It is not trusted.  Returns ERR_MALFORMED. */
enum err log_pages_import(struct log *l, struct bytes page) MUST_USE;
/* Check that the log now stands at its base.  Returns ERR_MALFORMED. */
enum err log_pages_import_end(struct log *l) MUST_USE;

/*
 * Prepare a new log for a replay up to a cut.  It gets those forks of the live log that have a
 * branch within the cut, and the hints that log_pages_end_pass() has saved, which may be empty.
 */
enum err log_pages_begin_pass(struct log *l, const struct log *live, const struct vector *cut,
			      struct bytes hints) MUST_USE;
/* End it.  Returns ERR_AGAIN, with new hints, if it has found what had to be known beforehand. */
enum err log_pages_end_pass(struct log *l, struct wr *hints) MUST_USE;

#endif
