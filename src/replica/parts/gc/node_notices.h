/* SPDX-License-Identifier: MIT */
/*
 * node_notices.h - warn a returning device of versions that a keeper may thin without it
 *
 * A device that catches up shows each version until the bundle with its end arrives.  If the
 * session breaks in between, its user could edit or rename a version whose blocks are gone.  A
 * notice names a log, and the bundle that ends the last such version.  Until a device has applied
 * that bundle, it changes no file that the log has written since the notice came (node_late.h).
 *
 * I1  a device sends its notices to each peer before any further bundle
 * I2  a notice stays until every member has acknowledged its bundle, or its author has refuted it
 */
#ifndef PEERFS_NODE_NOTICES_H
#define PEERFS_NODE_NOTICES_H

#include "replica/parts/core/part.h"

/* Store notices in the journal, and pass them on.  The step must be one that may write.  Returns
 * ERR_FULL if not all of them fit, or ERR_NOMEM or ERR_IO. */
enum err node_notices_add(struct node *n, const struct vector *notices) MUST_USE;

/* Send an encoded body of codec/thinning_wire.h.  It leaves in order with bundles, once the journal
 * is durable.  Returns ERR_NOMEM. */
enum err node_notices_send(struct node *n, uint64_t session, const struct wr *body) MUST_USE;

/* Return true while this device has some of the bundles before a notice's, but not that one. */
bool node_notices_is_behind(const struct node *n);
/* Return true if a record came after such a notice, in its log. */
bool node_notices_cover(struct node *n, struct dot record);

/* Return true if a member had FEATURE_THINNING in its last session with this device. */
bool node_notices_are_obeyed_by(struct node *n, const struct device_id *member);

extern const struct part node_notices_part;

#endif
