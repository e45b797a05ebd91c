/* SPDX-License-Identifier: MIT */
/* space.h - what takes the space in a store, and the control method of peerfs gc */
#ifndef SPACE_H
#define SPACE_H

#include "daemon/folders.h"
#include "os/ctl.h"
#include <jansson.h>

/* Return the "space" object of peerfs-json(5) for a folder.  A small store is measured again first.
 */
json_t *space_json(const struct daemon *d, struct folder *f);

/* Return the same object after a new measurement.  The wait ends early only if the folder stops or
 * the client, which may be NULL, hangs up. */
json_t *space_measured_json(const struct daemon *d, struct folder *f, const struct ctl *client);

/* Return the same object from the last measurement, without starting one. */
json_t *space_last_json(const struct daemon *d, struct folder *f);

#endif
