/* SPDX-License-Identifier: MIT */
/* reach.h - whether a device on another network has an address at which to find a keeper */
#ifndef REACH_H
#define REACH_H

#include <jansson.h>

/*
 * Add notes about the addresses of keepers and helpers, and about this device's port mapping.  Set
 * "outside" and "self_outside" of the folder, and "outside" of each member.
 */
void reach_diagnose(json_t *problems, json_t *folder, const json_t *members);

/* Add a problem if the object "ipv4" of "port_mapping" reports a failure. */
void reach_check_mapping(json_t *problems, const json_t *mapping);

/* Return a new object "outside" for a list of diagnosed folders: see peerfs-json(5). */
json_t *reach_sum_up(const json_t *folders);

#endif
