/* SPDX-License-Identifier: MIT */
/*
 * thinned_time.h - go back from a time whose versions were thinned to one whose versions are kept
 *
 * All versions of a full hour, and later those of a UTC midnight, are kept (tree/view/thin.h).
 * Going back to such an instant therefore gives a state that really existed.
 */
#ifndef PEERFS_THINNED_TIME_H
#define PEERFS_THINNED_TIME_H

#include "replica/plans/plan_context.h"
#include "replica/tree/query/past.h"

/* Get the moment to try after this many moments had gaps: the time asked for, then the full hour
 * before it, then the UTC midnight before it.  Returns false if none is left. */
bool thinned_time_fallback(uint64_t asked, unsigned failures, uint64_t *ret);

/* Return ERR_NODATA if a version that was current below a directory at a moment has been thinned.
 * This walks the whole tree below it, unless thinning cannot have affected the moment. */
enum err thinned_time_find_gap(const struct plan_context *cx, const struct past_dir *dir,
			       uint64_t moment) MUST_USE;

#endif
