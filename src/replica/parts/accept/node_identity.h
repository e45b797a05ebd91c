/* SPDX-License-Identifier: MIT */
/* node_identity.h - device names, and whether this device is still a member */
#ifndef NODE_IDENTITY_H
#define NODE_IDENTITY_H

#include "replica/parts/core/part.h"

void node_device(void *arg, uint64_t inc, char name[65]); /* struct view_hooks */
enum err node_identity_rename(struct node *n, struct bytes name) MUST_USE; /* EV_DISPLAY_NAME */

/* Count the logs that a device has begun.  It begins one in each new, moved or restored store. */
uint32_t node_identity_count_logs(const struct node *n, const struct device_id *device);

#endif
