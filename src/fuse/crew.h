/* SPDX-License-Identifier: MIT */
/*
 * crew.h - the threads that carry a session's requests, as few awake as the work asks for
 */
#ifndef CREW_H
#define CREW_H

#include "fuse/mount_impl.h"

struct crew;
struct crew_config {
	size_t write_max; /* bytes, as the kernel is told */
	struct fuse_session *session;
	void (*carry)(void *arg, const struct fuse_buf *request);
	/* Once, from one of the threads, when the session ended by itself: unmounted or aborted. */
	void (*ended)(void *arg);
	void (*rested)(void *arg); /* no request has come for some seconds; must not wait */
	bool (*has_writers)(void *arg); /* whether any file is open for writing */
	void *arg;
};
enum err crew_start(const struct crew_config *c, struct crew **ret) MUST_USE;
/* Let requests in hand be answered, take no more, join all threads, free.  Accepts NULL. */
void crew_stop(struct crew *c);

/* Wait until each close() that has returned by now is carried out.  Not for a request's thread. */
void crew_await_closes(struct crew *c);

#endif
