/* SPDX-License-Identifier: MIT */
/*
 * history_pages.h - the retained history in a portable format: peerfs-snapshot(5)
 *
 * The history cannot be derived from bundles that a device no longer has, or never had.  It is then
 * copied in pages: into a rebuilt tree, into the journal, and to a device that has joined.
 */
#ifndef HISTORY_PAGES_H
#define HISTORY_PAGES_H

#include "replica/tree/pages/snapshot.h"

struct history_filter {
	void *arg;
	/* Optional: return true to export what the record with this dot has ended.  What such a
	 * record has written is exported too, if any record has ended it. */
	bool (*wants)(void *arg, struct dot ender);
	/*
	 * Optional: a view that holds exactly the records that wants() accepts.  If it lacks an
	 * inode that a later record has brought back here, the inode is exported as deleted.
	 */
	struct view *base;
	bool lacks_base; /* there is no such view, so export every inode that it might lack */
	/* Optional: the bundles of those records.  The versions that they skip are exported. */
	const struct vector *cut;
	bool wants_all; /* export everything; wants() then only describes the base */
	/* The pages are for this device, where a thinned version may still become the base of a
	 * conflict. */
	bool keeps_thinned;
	int64_t cutoff_ms; /* leave out what has expired by this date, unless it is protected */
	int64_t lead_ms; /* by which the receiver's clock is ahead; not negative */
};

/* Convert a local date to the receiver's clock, as an export does for each row.  Zero stays. */
int64_t history_pages_date(const struct history_filter *filter, int64_t date_ms);

/*
 * Append the next page, of at most about this many bytes; it may be empty.  Returns ERR_AGAIN if
 * more follow.  The view may change between two calls, and the cursor may come from a peer.
 * Deleted files that are still in the registers are exported as if they had been collected.
 * A version that refers to blocks is never left out as expired or thinned.  Other thinned versions
 * are left out by default, so a device that imports another's pages must raise its thinning horizon
 * to that device's.  Returns ERR_MALFORMED for an impossible cursor.
 */
enum err history_pages_export(struct view *v, struct snapshot_cursor *at,
			      const struct history_filter *filter, size_t bytes,
			      struct wr *page) MUST_USE;

/* Add the rows of a page that the view lacks.  Pages may repeat, overlap or be missing.  The page
 * is not trusted: ERR_MALFORMED changes nothing.  It never changes the visible tree. */
enum err history_pages_import(struct view *v, struct bytes page) MUST_USE;

#endif
