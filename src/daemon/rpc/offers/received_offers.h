/* SPDX-License-Identifier: MIT */
/* received_offers.h - keep, list and decline the offers of other devices */
#ifndef PEERFS_RECEIVED_OFFERS_H
#define PEERFS_RECEIVED_OFFERS_H

#include "codec/offer_wire.h"
#include "daemon/rpc/person_view.h"

#define RECEIVED_OFFERS_SENDERS_MAX 64 /* besides the computers that were confirmed here */

struct received_offer {
	struct mine_device from;
	struct hash token;
	struct offer_wire_offer entry; /* with the invitation's admin */
};

/* Keep a valid message in place of the sender's previous one. */
void received_offers_take(const struct device_id *from, struct bytes message);

/* Visit the offers that can be accepted: their senders are members, and they have not expired or
 * been declined. */
void received_offers_each(const struct mine *m,
			  void (*visit)(void *arg, const struct received_offer *offer), void *arg);

enum err received_offers_decline(const struct hash *token) MUST_USE;

/* Forget the messages of former members, and the answers to offers that have ended.  Decline the
 * offers of folders that this device has joined, so that they do not return after it leaves.  Have
 * the supervisor start the process that keeps offers, if an own computer has a new one. */
void received_offers_review(struct daemon *d, const struct mine *m);

/* Append the tokens of a device's offers that were declined (codec/offer_wire.h). */
void received_offers_write_declined(const struct device_id *from, struct wr *w);

#endif
