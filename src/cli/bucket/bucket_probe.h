/* SPDX-License-Identifier: MIT */
/* bucket_probe.h - find out how a server treats objects, and tell the user */
#ifndef BUCKET_PROBE_H
#define BUCKET_PROBE_H

#include <jansson.h>

/* Write, list and delete two small objects through the peerfs-s3 that serves dir.  Returns a new
 * array with an "id" and a "text" for each finding.  A failure is printed as a warning. */
json_t *bucket_probe_run(const char *dir);

#endif
