/* SPDX-License-Identifier: MIT */
/* health.h - the conditions that stop a whole folder, as JSON for status and why */
#ifndef HEALTH_H
#define HEALTH_H

#include "daemon/folders.h"
#include <jansson.h>

/* Add the folder's conditions to object.  peerfs-json(5) lists the keys. */
void health_add(struct daemon *d, struct folder *f, json_t *object);

/* Return the same as a new object, with the conditions that tell_folder() reports. */
json_t *health_json(struct daemon *d, struct folder *f);

/* If the folder has stopped, say so and return EXIT_FAILED.  Otherwise return EXIT_DONE. */
enum exits health_require(struct folder *f, struct folders_say *say);

/* Return true if a read has found damage in the index.  Optional walks should then be left out:
 * each one logs the damage again, and a round of the collector would stop the folder. */
bool health_index_is_damaged(struct folder *f);

#endif
