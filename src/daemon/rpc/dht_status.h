/* SPDX-License-Identifier: MIT */
/* dht_status.h - the search for members in the DHT, as JSON; see peerfs-json(5) */
#ifndef PEERFS_DHT_STATUS_H
#define PEERFS_DHT_STATUS_H

#include "folder/loop/loop.h"
#include <jansson.h>

/* Return a new object "dht". */
json_t *dht_status_of_device(struct loop *l);

/* Add the keys "dht" and "search" to the object of another member. */
void dht_status_add_member(struct loop *l, const struct device_id *device, bool is_connected,
			   json_t *member);

#endif
