/* SPDX-License-Identifier: MIT */
/* dht_offer.h - offer the BitTorrent DHT until the user of this computer has chosen either way */
#ifndef PEERFS_DHT_OFFER_H
#define PEERFS_DHT_OFFER_H

#include <jansson.h>

#define DHT_OFFER_CAUTION                                                                          \
	"peerfs then finds your computers through BitTorrent, which some workplaces forbid."

enum dht_choice {
	DHT_UNAVAILABLE, /* the setting cannot be changed, or would have no effect */
	DHT_UNDECIDED,
	DHT_DECLINED,
	DHT_ACCEPTED,
};

/* Read the choice from the configuration.  status is that of the running daemon. */
enum dht_choice dht_offer_choice(const json_t *status);

/* Set the keys "dht_choice" and "device_problems" of a status. */
void dht_offer_assess(json_t *status);

#endif
