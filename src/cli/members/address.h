/* SPDX-License-Identifier: MIT */
/* address.h - network addresses as users type them, and the list in the key device.peers */
#ifndef ADDRESS_H
#define ADDRESS_H

#include "codec/wire.h"
#include "config/conf.h"
#include "config/exits.h"
#include "os/paths.h"

struct address {
	char host[CONF_TEXT];
	unsigned port; /* 0 if none was given */
};

/* All of these functions report their errors. */

/* Parse HOST, HOST:PORT, IPV6, [IPV6] or [IPV6]:PORT. */
enum exits address_parse(const char *text, struct address *ret);

/* Write an address as HOST:PORT.  default_port applies if it has no port. */
void address_format(const struct address *address, unsigned default_port, char ret[WIRE_ADDR_MAX]);

/* Parse an address and write it as HOST:PORT, with the standard port if it has none. */
enum exits address_normalize(const char *text, char ret[WIRE_ADDR_MAX]);

/* Add a normalized address to device.peers, and make the daemon look for members there. */
enum exits address_add_peer(const char *address);

/* Remove an address from device.peers.  Without a port, all addresses of that host are removed.
 * Returns EXIT_NO_SUCH if there is none. */
enum exits address_remove_peer(const struct address *address);

/* Append the host names in a list of addresses to device.peers.  A failure is only a warning. */
void address_remember_names(const struct paths *p, const char *addresses);

#endif
