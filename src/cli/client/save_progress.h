/* SPDX-License-Identifier: MIT */
/* save_progress.h - show on a terminal for which save a request is waiting */
#ifndef PEERFS_SAVE_PROGRESS_H
#define PEERFS_SAVE_PROGRESS_H

#include "os/ctl.h"

/* These replace ctl_request(), ctl_receive() and ctl_ask().  Do not mix them with those. */
enum err save_progress_request(struct ctl *c, const char *method, json_t *take_parameters,
			       int pass) MUST_USE;
enum err save_progress_receive(struct ctl *c, json_t **ret) MUST_USE;
enum err save_progress_ask(struct ctl *c, const char *method, json_t *take_parameters, int pass,
			   json_t **ret) MUST_USE;

/* Show the progress of a request until a stream is readable.  The request has passed the stream's
 * other end, which the daemon closes before it answers. */
void save_progress_await_stream(struct ctl *c, int stream);

#endif
