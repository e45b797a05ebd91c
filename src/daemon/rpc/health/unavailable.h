/* SPDX-License-Identifier: MIT */
/* unavailable.h - the files that this device or a keeper must have, but cannot fetch */
#ifndef UNAVAILABLE_H
#define UNAVAILABLE_H

#include "folder/host.h"
#include <jansson.h>

#define UNAVAILABLE_LISTED 10 /* files for each device */

/* Return the "unavailable_files" of a file or directory, as peerfs-json(5) describes them. */
json_t *unavailable_json(struct host *h, const struct shown *top);

#endif
