/* SPDX-License-Identifier: MIT */
/* waiting_edits.h - name and discard the edits that wait for the rest of their file */
#ifndef PEERFS_WAITING_EDITS_H
#define PEERFS_WAITING_EDITS_H

#include "daemon/folders.h"
#include "folder/host.h"
#include "replica/content/waiting_drafts.h"
#include <jansson.h>

/* Find a waiting edit of a file.  Return false if there is none.  Call it under the folder lock. */
bool waiting_edits_find(struct node *n, struct inode_id file, struct waiting_draft *ret);

/* Describe the oldest waiting edit, or return NULL.  Call it without the lock. */
json_t *waiting_edits_json(struct host *h);

#endif
