/* SPDX-License-Identifier: MIT */
/* merge_method.h - the control method "merge" */
#ifndef MERGE_METHOD_H
#define MERGE_METHOD_H

#include "daemon/folders.h"
#include <jansson.h>

/* Read the texts of the conflict copy at path, or store their merge.  See peerfs-control(5). */
enum exits merge_method_run(struct daemon *d, const char *path, const json_t *parameters,
			    json_t **ret, struct folders_say *say);

#endif
