/* SPDX-License-Identifier: MIT */
/* offer_methods.h - the control methods for offers, and offers in the answer to "status" */
#ifndef PEERFS_OFFER_METHODS_H
#define PEERFS_OFFER_METHODS_H

#include "daemon/rpc/method.h"
#include "daemon/rpc/person_view.h"

extern const struct method offer_methods[];

/* Give each folder its "offers_sent", and the "offers" of the senders for which it is the first
 * shared folder.  The latter are without their invitations.  Also add "for_own_computer".  view may
 * be NULL. */
void offer_methods_add_status(struct daemon *d, const struct person_view *view, json_t *status);

#endif
