/* SPDX-License-Identifier: MIT */
/*
 * yield.h - the points at which a long query lets other requests run
 *
 * A name can have any number of earlier entries, and a file any number of versions.  Loops over
 * such rows call yield_point().  The hook decides whether the caller can bear a change of the tree,
 * and never yields within a step.
 *
 * I1  No result that is borrowed from the view is used after a yield point.
 * I2  A loop yields only after it has read its first row.  The history is sorted with the newest
 *     row first, so a version or entry that ends meanwhile is not seen a second time.
 */
#ifndef PEERFS_YIELD_H
#define PEERFS_YIELD_H

#include <stdint.h>

struct view;

/* The hook gets the number of rows that have been read since the previous point. */
typedef void yield_hook(void *arg, uint32_t rows);
void yield_set_hook(struct view *v, yield_hook *hook, void *arg);

/* Call the hook, unless the query has failed.  The tree may have changed afterwards. */
void yield_point(struct view *v, uint32_t rows);

#endif
