/* SPDX-License-Identifier: MIT */
/*
 * node_exposure.h - ask the connected members which changes may have reached the others
 *
 * A switched-off laptop acknowledges nothing, so no version becomes stable.  But it cannot have
 * built on a version that nobody has sent to it.  A keeper therefore asks its peers, which
 * together with it are the *present* members.  Each stores the keeper's notices (node_notices.h),
 * and answers with the bundles that it may have passed to any other device.  Those bundles are
 * *exposed*.
 *
 * A device does not record what it sends.  It names all that it held when it started, when one of
 * its sessions last ended, or now if it has a session with a device that is not present.  If the
 * author of a bundle is present, the bundle can have left the present members only in these ways.
 * It can still leave them later, but then it follows the notices.  The keeper stores what follows
 * from the answers as clearances (retention/clearances.h).
 */
#ifndef PEERFS_NODE_EXPOSURE_H
#define PEERFS_NODE_EXPOSURE_H

#include "replica/parts/core/part.h"
#include "replica/retention/lifetime.h"

/* Forget all answers, and ask the peers.  The step must be one that may write.  Returns ERR_NOMEM
 * or ERR_IO. */
enum err node_exposure_ask(struct node *n, const struct vector *notices) MUST_USE;
/* Return true while a peer that was asked has not answered. */
bool node_exposure_is_waiting(const struct node *n);

/* Return true if a member would be asked now. */
bool node_exposure_would_ask(struct node *n, const struct device_id *member);
/* Return true if some member would not be asked now. */
bool node_exposure_has_absent(struct node *n);
/* Return true if every member that would not be asked now is known to obey notices. */
bool node_exposure_absent_obey(struct node *n);

/* Return true if the answers to any question have cleared a version that has one writer. */
bool node_exposure_is_cleared(struct node *n, const struct lifetime_span *span);
/* Return the time until which a member may have dropped the versions that it has ended.  It is
 * INT64_MAX if the member has not answered. */
int64_t node_exposure_yielded_ms(const struct node *n, const struct device_id *member);

/* Handle an EV_HISTORY whose body is one of codec/thinning_wire.h. */
enum err node_exposure_on_message(struct node *n, struct event *ev) MUST_USE;

extern const struct part node_exposure_part;

#endif
