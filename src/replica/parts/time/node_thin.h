/* SPDX-License-Identifier: MIT */
/* node_thin.h - the durable state of history thinning; tree/thin.h has the schedule */
#ifndef NODE_THIN_H
#define NODE_THIN_H

#include "replica/parts/core/part.h"
#include "replica/tree/view/thin.h"

/*
 * Return true if a version expires early at the time now_ms.  Queries treat it as gone from then
 * on.  This may write a journal entry, so the step must be one that may write.
 */
bool node_thin_expires(struct node *n, const struct history_version *h, int64_t now_ms);

/* Store a series of encoded marks and notices (tree/view/thin_marks.h).  The step must be one that
 * may write.  Returns ERR_NOMEM or ERR_IO. */
enum err node_thin_store(struct node *n, const struct wr *bodies) MUST_USE;

/* Record that history which was thinned at this time has come from another member. */
enum err node_thin_raise_horizon(struct node *n, int64_t horizon_ms) MUST_USE;

extern const struct part node_thin_part;

#endif
