/* SPDX-License-Identifier: MIT */
/* rule_status.h - a folder's merge rules and the devices to upgrade, as JSON */
#ifndef RULE_STATUS_H
#define RULE_STATUS_H

#include "daemon/folders.h"
#include <jansson.h>

/* Add them to the object of a folder.  peerfs-json(5) lists the keys. */
void rule_status_add(struct folder *f, json_t *object);

#endif
