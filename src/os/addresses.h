/* SPDX-License-Identifier: MIT */
/* addresses.h - the addresses that this machine announces to other devices */
#ifndef ADDRESSES_H
#define ADDRESSES_H

#include "os/nets.h"
#include <stddef.h>
#include <stdint.h>

#define ADDRESSES_IPV6_MAX 3
#define ADDRESSES_TEXT_MIN sizeof("127.0.0.1:65535")

/*
 * Write the machine's addresses with that port to text, separated by commas: IPv4, then IPv6 if
 * wanted, then container bridges, then loopback.  An IPv6 address must have global scope, and must
 * not be temporary, deprecated or tentative.  Addresses that do not fit are left out, but loopback
 * never is.
 */
void addresses_list(char *text, size_t size, uint16_t port, bool ipv6);

/* Return false if no interface with a carrier has such an address, except for container bridges and
 * loopback. */
bool addresses_has_network(void);

/* Insert entries, each followed by a comma, after the first of a list but before its last.  The
 * entries before the last make room if they must. */
void addresses_insert(char *list, size_t size, const char *more);

/* Find the default gateway of a family, and the announced address on its interface. */
bool addresses_gateway(int family, union nets_addr *ret, union nets_addr *ret_own);

/* Return true if IPV4:PORT is in 100.64.0.0/10, or in the network of a tunnel of this machine. */
bool addresses_is_vpn(const char *name);

/*
 * Return true if the list current should replace the list announced.  A device that goes offline
 * keeps its addresses, because it is likely to return to them.
 */
bool addresses_worth_announcing(const char *announced, const char *current);

#endif
