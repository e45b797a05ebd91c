/* SPDX-License-Identifier: MIT */
/* metrics.h - the control method "metrics": the facts of status that need no walk of the tree */
#ifndef METRICS_H
#define METRICS_H

#include "daemon/folders.h"
#include <jansson.h>

/* Collect the facts.  The cost follows the number of members and conflicts, not that of files. */
json_t *metrics_json(struct daemon *d);

#endif
