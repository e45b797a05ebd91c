/* SPDX-License-Identifier: MIT */
/* addresses.h - the addresses that this machine announces to other devices */
#ifndef ADDRESSES_H
#define ADDRESSES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ADDRESSES_IPV6_MAX 3
#define ADDRESSES_TEXT_MIN sizeof("127.0.0.1:65535")

/*
 * Write the machine's addresses with that port to text, separated by commas: IPv4, then IPv6 if
 * wanted, then loopback.  An IPv6 address must have global scope, and must not be temporary,
 * deprecated or tentative.  Addresses that do not fit are left out, but loopback never is.
 */
void addresses_list(char *text, size_t size, uint16_t port, bool ipv6);

/*
 * Return true if the list current should replace the list announced.  A device that goes offline
 * keeps its addresses, because it is likely to return to them.
 */
bool addresses_worth_announcing(const char *announced, const char *current);

#endif
