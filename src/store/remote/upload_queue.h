/* SPDX-License-Identifier: MIT */
/*
 * upload_queue.h - upload the local packs, several at a time
 *
 * One thread calls the functions that upload, and nobody else may rewrite local packs meanwhile.
 * When they return, no upload is running.  ERR_AGAIN: the call should be repeated soon.
 */
#ifndef UPLOAD_QUEUE_H
#define UPLOAD_QUEUE_H

#include "store/remote/remote.h"

enum upload_queue_advice {
	UPLOAD_GO_ON,
	UPLOAD_YIELD, /* upload_queue_finished() should return for other work */
	UPLOAD_STOP,
};

struct upload_queue_config {
	struct remote *remote;
	void *arg;
	enum upload_queue_advice (*advise)(void *arg); /* must not take the folder lock */
	void (*uploaded)(void *arg); /* a pack has become remote */
};

struct upload_queue;
enum err upload_queue_new(const struct upload_queue_config *c, struct upload_queue **ret) MUST_USE;
void upload_queue_free(struct upload_queue *q); /* accepts NULL */

/* Upload some or all of the packs that are finished now or meanwhile. */
enum err upload_queue_finished(struct upload_queue *q) MUST_USE;

/* End the pack that is being written, and upload every block that is stored now. */
enum err upload_queue_all(struct upload_queue *q) MUST_USE;

/* Say that a pack may have been finished.  Any thread, also under the folder lock. */
void upload_queue_wake(struct upload_queue *q);

#endif
