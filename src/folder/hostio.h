/* SPDX-License-Identifier: MIT */
/* hostio.h - journal reads and encryption for the replica.  Call them under the folder lock. */
#ifndef HOSTIO_H
#define HOSTIO_H

#include "replica/step/node_io.h"

struct host;

/* Every store gets open_node(), which garbage collection needs.  The rest is for checkpoints. */
struct node_io hostio_of(struct host *h, bool has_checkpoints);
/* Decode a bundle of the journal, and decrypt it if there is a key.  Returns ERR_DAMAGED. */
enum err hostio_open_bundle(void *host, struct bytes raw, struct bundle **ret) MUST_USE;

#endif
