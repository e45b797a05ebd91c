/* SPDX-License-Identifier: MIT */
/* own_computers.h - which devices are the user's own, and which role they get in a new folder */
#ifndef PEERFS_OWN_COMPUTERS_H
#define PEERFS_OWN_COMPUTERS_H

#include "codec/offer_wire.h"
#include "daemon/rpc/offers/computers.h"

struct own_computers {
	size_t count;
	struct own_computer {
		struct computer computer; /* with STANDING_MEMBER */
		enum role role; /* as confirmed, but no higher than it is now in some folder */
		bool is_confirmed_here; /* and not on another own computer */
	} at[OFFER_WIRE_MAX];
};

/* List them.  The caller frees the result, which is NULL if memory runs out. */
struct own_computers *own_computers_list(struct daemon *d);

/* Returns NULL if the device is not in the list. */
const struct own_computer *own_computers_find(const struct own_computers *list,
					      const struct device_id *device);

/* Record the user's word about a device.  ROLE_NONE says that it is not theirs. */
enum err own_computers_confirm(const struct device_id *device, enum role role) MUST_USE;

/* Record that the device which this one admits with an invitation is the user's. */
enum err own_computers_expect(const struct invitation *invitation) MUST_USE;

/* Append the list that another device is told (codec/offer_wire.h), which may be empty. */
void own_computers_write(const struct own_computers *list, const struct device_id *to,
			 struct wr *w);

#endif
