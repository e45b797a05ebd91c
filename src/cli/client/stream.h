/* SPDX-License-Identifier: MIT */
/*
 * stream.h - a request for which the daemon writes to a socket before it answers
 *
 * The daemon closes the socket before it sends the answer.  So the caller reads the socket to its
 * end, closes it, and then calls stream_finish() or stream_abandon().
 */
#ifndef STREAM_H
#define STREAM_H

#include "config/exits.h"
#include "os/ctl.h"

/* Send a request, and set *ret_fd to the socket.  Errors are reported. */
enum exits stream_start(struct ctl *c, const char *method, json_t *take_parameters, int *ret_fd);

/* Receive the answer, as client_ask() does. */
enum exits stream_finish(struct ctl *c, json_t **ret);

/* Discard the answer, after the caller has closed the socket early. */
void stream_abandon(struct ctl *c);

#endif
