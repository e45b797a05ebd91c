/* SPDX-License-Identifier: MIT */
/* doubled_list.h - note and list the entries that an adoption has added under a second name */
#ifndef PEERFS_DOUBLED_LIST_H
#define PEERFS_DOUBLED_LIST_H

#include "daemon/rpc/method.h"

/* Answer the method "note_doubled". */
enum exits doubled_list_note(struct asked *a);

/* Return a new list of the noted pairs that are not settled, and of the first 1,000 that are
 * conflicts.  Returns NULL if there are none.  Call it without the lock. */
json_t *doubled_list_json(struct host *h);

#endif
