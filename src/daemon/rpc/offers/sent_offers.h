/* SPDX-License-Identifier: MIT */
/* sent_offers.h - make, list and cancel the offers of this device */
#ifndef PEERFS_SENT_OFFERS_H
#define PEERFS_SENT_OFFERS_H

#include "codec/offer_wire.h"
#include "daemon/rpc/person_view.h"
#include "person/persons.h"

struct sent_offer {
	char folder[LOCAL_TEXT_MAX + 1];
	struct device_id to;
	struct hash token;
	bool has_joined; /* The device is a member of the folder by now. */
	bool is_measured; /* The size is set. */
	struct offer_wire_offer entry;
};

struct sent_offers {
	struct sent_offer *at; /* The caller frees it. */
	size_t count;
};

/* List the open offers in all folders.  Returns ERR_NOMEM. */
enum err sent_offers_list(struct daemon *d, struct sent_offers *ret) MUST_USE;

/* Offer a folder to a device, in place of an earlier offer. */
enum exits sent_offers_make(struct daemon *d, const char *folder, const struct device_id *to,
			    enum role role, struct persons_terms passed, struct folders_say *say);

/* Offer the folders that the user has chosen at pairings that have been completed since. */
void sent_offers_make_due(struct daemon *d);

/* Cancel the offers that were declined, and those whose devices must not or need not join, and take
 * them off the list. */
void sent_offers_cancel_ended(struct daemon *d, struct sent_offers *list);

/* Append the offers to a device (codec/offer_wire.h).  with_sizes makes it walk their folders, if
 * it has not yet; otherwise the sizes are left out. */
void sent_offers_write(struct daemon *d, struct sent_offers *list, const struct device_id *to,
		       bool with_sizes, struct wr *w);

#endif
