/* SPDX-License-Identifier: MIT */
/*
 * node_distrust.h - the members whose copies do not count on this device
 *
 * A stolen device may be revoked in one folder and remain a member of another.  The daemon, which
 * sees all folders, names such members with EV_DISTRUST.  They keep their role, and still send and
 * receive changes and blocks, but this replica relies on nothing that they store: no promise, no
 * receipt, no acknowledged change.  Other members decide for themselves.
 */
#ifndef PEERFS_NODE_DISTRUST_H
#define PEERFS_NODE_DISTRUST_H

#include "replica/parts/core/part.h"
#include "replica/step/event.h"

bool node_distrust_has(const struct node *n, const struct device_id *device);

/* Return a number that rises whenever the set changes. */
uint64_t node_distrust_changes(const struct node *n);

/* Return true if node_distrust_set() would change the set. */
bool node_distrust_differs(const struct node *n, const struct device_id *devices, uint32_t count);

/* Replace the set, in a step.  Devices that are not other members are ignored.  Returns ERR_NOMEM,
 * and may then have made only a part of the change. */
enum err node_distrust_set(struct node *n, const struct device_id *devices,
			   uint32_t count) MUST_USE;

extern const struct part node_distrust_part;

#endif
