/* SPDX-License-Identifier: MIT */
/* pending.h - the work that remains before this computer can be switched off */
#ifndef PENDING_H
#define PENDING_H

#include "daemon/folders.h"
#include <jansson.h>

/* Call all these functions without the folder's lock. */

/* Return the key "pending" of a folder's status.  This sends nothing, and examines no file. */
json_t *pending_json(struct host *h, const struct node_member *members, uint32_t count);

/* Send what was written before a time of clock_usec(), including the writes to open files.  Repeat
 * the call while pending_is_flushed() returns false. */
void pending_flush(struct host *h, uint64_t since_usec);

/* Return true if all of that has left this device. */
bool pending_is_flushed(struct host *h, uint64_t since_usec);

/* Look for versions that need an upload, and ask the connected helpers to hold them.  This walks
 * the folder, so it does nothing for a while after each call. */
void pending_scan(struct daemon *d, struct folder *f, const struct node_member *members,
		  uint32_t count);

#endif
