/* SPDX-License-Identifier: MIT */
/* uploads.h - the files that were written here and are not known to have left this device */
#ifndef UPLOADS_H
#define UPLOADS_H

#include "daemon/folders.h"
#include <jansson.h>

/* Answer the control method "uploads", which peerfs-control(5) describes.  path is NULL for all
 * folders. With wait, ask the helpers, and pause if an upload is in progress. */
enum exits uploads_list(struct daemon *d, const char *path, const json_t *parameters, json_t **ret,
			struct folders_say *say);

#endif
