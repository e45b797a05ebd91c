/* SPDX-License-Identifier: MIT */
/*
 * downloads.h - download ranges of remote packs for readers, and read ahead
 *
 * A reader whose packs_read() has returned ERR_AGAIN asks for the block here, and reads again when
 * the download has ended.  Any thread may call these functions.
 */
#ifndef DOWNLOADS_H
#define DOWNLOADS_H

#include "store/remote/remote.h"

struct downloads_config {
	struct remote *remote;
	uint32_t timeout_ms; /* for which a reader's download may make no progress */
	void *arg;
	/* A download has ended.  The readers with these tags should read again, or fail with e. */
	void (*ended)(void *arg, const uint64_t *tags, size_t count, enum err e);
	/* A download from this pack has failed, or has found damage (ERR_DAMAGED). */
	void (*failed)(void *arg, uint32_t pack, enum err e);
};

struct downloads;
enum err downloads_new(const struct downloads_config *c, struct downloads **ret) MUST_USE;
/* End the threads, after objects_cancel().  Later requests fail.  Both accept NULL. */
void downloads_stop(struct downloads *d);
void downloads_free(struct downloads *d);

/* Request the block at addr.  On success, ended() will be called, with the tag unless that is 0. */
enum err downloads_request(struct downloads *d, uint64_t addr, uint64_t tag) MUST_USE;

/* Request the block at addr and wait for it.  ERR_UNREACHABLE, ERR_TIMEDOUT, ERR_NOMEM. */
enum err downloads_wait(struct downloads *d, uint64_t addr) MUST_USE;

/* The same for a whole pack, with one request.  This has the errors of remote_get(). */
enum err downloads_wait_pack(struct downloads *d, uint32_t no) MUST_USE;

/* Wait until no download is running.  A download wakes its readers before it writes to the cache,
 * and others may be reading ahead.  Call it without the folder lock. */
void downloads_wait_idle(struct downloads *d);

/* Free the memory of the downloads that have ended, except those that a thread still uses. */
void downloads_forget(struct downloads *d);

#endif
