/* SPDX-License-Identifier: MIT */
/* on_demand.h - name the originals of an adoption when this device gives up its full copy */
#ifndef PEERFS_ON_DEMAND_H
#define PEERFS_ON_DEMAND_H

#include <jansson.h>

/* Return true if a path is a whole folder that has originals on this device. */
bool on_demand_has_originals(const char *path);

/* Warn that those originals still take their space.  survey is the daemon's answer about the path,
 * from before "keep none": afterwards, the other keepers count only once they have confirmed their
 * copies again. */
void on_demand_name_originals(const char *path, const json_t *survey);

#endif
