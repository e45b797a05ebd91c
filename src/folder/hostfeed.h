/* SPDX-License-Identifier: MIT */
/*
 * hostfeed.h - remember the latest changes of the tree, for clients that follow it
 *
 * The changes are numbered, and are kept in a ring in memory.  A folder has no ring until a client
 * asks for it.  A client that falls behind must read the tree again.  Call these functions under
 * the folder lock.
 */
#ifndef PEERFS_HOSTFEED_H
#define PEERFS_HOSTFEED_H

#include "base/err.h"
#include "replica/tree/shown.h"

struct actions;
struct host;

/* Note the changes of a step, if the folder has a ring. */
void hostfeed_note_step(struct host *h, const struct actions *a);

/* Start to note changes, and get the number that the next one will have. */
enum err hostfeed_end(struct host *h, uint64_t *ret) MUST_USE;

/* Get a change with a smaller number.  Returns false if it is no longer remembered. */
bool hostfeed_get(struct host *h, uint64_t number, struct change *ret);

#endif
