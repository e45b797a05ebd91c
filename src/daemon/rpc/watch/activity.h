/* SPDX-License-Identifier: MIT */
/* activity.h - the control method "activity": traffic, downloads and waiting reads, for top */
#ifndef ACTIVITY_H
#define ACTIVITY_H

#include "daemon/folders.h"
#include <jansson.h>

/* Take a sample.  Its cost does not depend on the number of files or conflicts.  Returns NULL if
 * memory runs out. */
json_t *activity_json(struct daemon *d);

#endif
