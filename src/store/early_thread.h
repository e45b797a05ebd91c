/* SPDX-License-Identifier: MIT */
/*
 * early_thread.h - run an early ingestion on another thread while its draft grows
 *
 * That ingestion is a follower (replica/content/early.h), and a folder has at most one.  Any thread
 * may call these functions.  Those that wait must be called without the node's lock.
 */
#ifndef PEERFS_EARLY_THREAD_H
#define PEERFS_EARLY_THREAD_H

#include "store/ingestion.h"

struct early_thread;
/* The thread starts with the first follower.  Returns NULL if there is no memory. */
struct early_thread *early_thread_new(struct ingestion_context *context);
/* Cancel the follower, wait for it, and refuse further ones.  Both functions accept NULL. */
void early_thread_stop(struct early_thread *t);
void early_thread_free(struct early_thread *t); /* stops it first */

/* Return true if a follower can start.  With a single core, none ever can. */
bool early_thread_is_free(struct early_thread *t);
/* Start a follower that has begun.  Hold the node's lock from early_thread_is_free() on.  The
 * follower gives up when it has waited patience_ms for the next call.  Returns false if it did not
 * start, and the caller must then report its end. */
bool early_thread_start(struct early_thread *t, const struct early_job *job,
			unsigned patience_ms) MUST_USE;

/* Let the follower with that number read up to a size, if it is still running. */
void early_thread_extend(struct early_thread *t, uint64_t no, uint64_t size);
/* End its window at a size, and wait for it.  Returns true if the replica has taken its manifest.
 */
bool early_thread_finish(struct early_thread *t, uint64_t no, uint64_t size) MUST_USE;

constexpr uint64_t EARLY_THREAD_ANY_DRAFT = 0;
/* Make the follower of a draft give up, if there is one, and wait until it has reported the blocks
 * that it has stored. */
void early_thread_cancel(struct early_thread *t, uint64_t draft);

#endif
