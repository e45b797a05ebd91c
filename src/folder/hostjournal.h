/* SPDX-License-Identifier: MIT */
/* hostjournal.h - compaction of a folder's journal */
#ifndef HOSTJOURNAL_H
#define HOSTJOURNAL_H

#include "base/err.h"
#include <stdint.h>

struct host;

/*
 * Compact the whole journal now, and set *freed to the number of bytes by which it has shrunk.
 * Call it from any thread, without the folder lock.  Returns ERR_AGAIN if the tree is about to be
 * rebuilt or very many changes are in progress, and ERR_NOSPC, ERR_IO or ERR_DAMAGED.
 */
enum err hostjournal_compact(struct host *h, uint64_t *freed) MUST_USE;
/* Start a compaction in the background if one is due.  Call it without the folder lock. */
void hostjournal_look(struct host *h, uint64_t now);

#endif
