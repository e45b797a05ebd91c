/* SPDX-License-Identifier: MIT */
/* health.h - the conditions that stop a whole folder, as JSON for status and why */
#ifndef HEALTH_H
#define HEALTH_H

#include "daemon/folders.h"
#include <jansson.h>

/* Add the folder's conditions to object.  peerfs(1) lists the keys. */
void health_add(struct daemon *d, struct folder *f, json_t *object);

/* Return the same as a new object, with the conditions that tell_folder() reports. */
json_t *health_json(struct daemon *d, struct folder *f);

/* If the folder has stopped, say so and return EXIT_FAILED.  Otherwise return EXIT_DONE. */
enum exits health_require(struct folder *f, struct folders_say *say);

#endif
