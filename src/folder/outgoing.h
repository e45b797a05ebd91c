/* SPDX-License-Identifier: MIT */
/* outgoing.h - the queues of messages to the link */
#ifndef OUTGOING_H
#define OUTGOING_H

#include "folder/host.h"

struct outgoing_queues *outgoing_queues_new(void); /* NULL if memory runs out */
void outgoing_queues_free(struct outgoing_queues *out); /* drop what is queued; accepts NULL */

/* Queue the message of an action, if it must keep the order of the steps.  Call it under the lock,
 * and the other functions without it. */
void outgoing_queue(struct host *h, struct action *act);
void outgoing_send_block(struct host *h, struct action *a); /* ACT_SEND_PIECE, if not urgent */
void outgoing_downloaded(struct host *h); /* a download from the bucket has ended */
void outgoing_flush(struct host *h); /* hand the queue to the link */
/* Wait until the link has the bundles and acknowledgements that were waiting for a sync. */
void outgoing_finish(struct host *h, uint64_t deadline_usec);
/* Read a block, without the lock, also if a rewrite has moved it.  ERR_NOENT: it was dropped. */
enum err outgoing_read_block(struct host *h, struct pack_piece block, uint8_t *to) MUST_USE;

#endif
