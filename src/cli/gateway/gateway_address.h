/* SPDX-License-Identifier: MIT */
/* gateway_address.h - the address at which a phone finds the gateway */
#ifndef PEERFS_GATEWAY_ADDRESS_H
#define PEERFS_GATEWAY_ADDRESS_H

#include <jansson.h>

struct gateway_place {
	const char *proxy; /* the URL of a reverse proxy, or "" */
	const char *host; /* on which the gateway listens */
	unsigned port;
	const char *certified_name; /* in a certificate that the user has named, or "" */
	const char *local_name; /* that this computer announces by mDNS, or "" */
	const char *first_address; /* of this computer */
};

/* Return the "url" of a gateway, and its "reach": "computer", "home" or "public". */
json_t *gateway_address_choose(const struct gateway_place *place);

/* Do the same on this computer as it is now, which gives the last two fields. */
json_t *gateway_address_now(struct gateway_place place);

/* Return an array of this computer's names and addresses, for its certificate. */
json_t *gateway_address_names(void);

#endif
