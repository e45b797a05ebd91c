/* SPDX-License-Identifier: MIT */
/* cards.h - the newest address card of each member, in memory */
#ifndef PEERFS_CARDS_H
#define PEERFS_CARDS_H

#include "base/map.h"
#include "codec/card.h"

struct cards {
	struct map *by_device;
	uint64_t serial; /* counts the changes */
	uint32_t removals;
};

struct stored_card { /* borrowed until the next change */
	struct card card;
	struct bytes raw;
	uint64_t serial; /* of the change that stored it */
	uint64_t session; /* in which it came, or 0 */
};

/* Store a valid card in place of the device's previous one.  Returns ERR_NOMEM. */
enum err cards_put(struct cards *c, const struct device_id *device, struct bytes raw,
		   uint64_t session) MUST_USE;

void cards_remove(struct cards *c, const struct device_id *device);

/* Find the card of a device.  Returns false if there is none. */
bool cards_find(const struct cards *c, const struct device_id *device, struct stored_card *ret);

/* Go to the next card by device id.  *cursor starts zeroed.  Returns false after the last. */
bool cards_next(const struct cards *c, struct stored_card *cursor);

#endif
