/* SPDX-License-Identifier: MIT */
/* on_demand.h - name the originals of an adoption when this device gives up its full copy */
#ifndef PEERFS_ON_DEMAND_H
#define PEERFS_ON_DEMAND_H

#include <jansson.h>

/* Warn that the originals still take their space, if path is a whole folder that is now stored on
 * demand.  survey is the daemon's answer about that path, after the change. */
void on_demand_name_originals(const char *path, const json_t *survey);

#endif
