/* SPDX-License-Identifier: MIT */
/*
 * ctl.h - the control socket: JSON messages that end in a NUL, with a descriptor now and then
 *
 * A request is {"method": NAME, "parameters": {...}}; its answer {"parameters": {...}} or
 * {"error": NAME, "parameters": {"exit": NUMBER, "text": TEXT}}.  Only the user who runs the
 * daemon (and root) may speak; a descriptor travels with the message by SCM_RIGHTS.
 *
 * If a request has "more": true, messages with "continues": true may precede its answer.
 */
#ifndef CTL_H
#define CTL_H

#include "base/err.h"
#include "base/wr.h"
#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#define CTL_BYTES_MAX (8u << 20) /* of a message */
#define CTL_CLIENTS_MAX 32

/* One end of a connection. */
struct ctl {
	int fd;
	char *buf;
	size_t len, room;
	int passed; /* a descriptor that came, or -1 */
	bool is_server;
	bool wants_progress; /* on the server's side: the current request has "more" */
};
/* ERR_CLOSED: nobody listens there. */
enum err ctl_connect(const char *path, struct ctl *ret) MUST_USE;
/* The same, but give up after timeout_ms on a server that has stopped accepting. */
enum err ctl_connect_within(const char *path, int timeout_ms, struct ctl *ret) MUST_USE;
void ctl_close(struct ctl *c);
/* pass: a descriptor to send along, or -1.  On the server's side, this waits for a client that does
 * not read until ctl_stop() is called, and then fails with ERR_CLOSED. */
enum err ctl_send(struct ctl *c, const json_t *message, int pass) MUST_USE;
/* Append a message to a batch.  If it is NULL or memory runs out, batch->bad is set. */
void ctl_append(struct wr *batch, json_t *take_message);
/* Send a batch, as ctl_send() sends one message. */
enum err ctl_send_all(struct ctl *c, struct bytes batch) MUST_USE;
/* The next message; the caller owns *ret.  ERR_CLOSED at the end, ERR_TIMEDOUT (timeout_ms; -1:
 * none), ERR_MALFORMED. */
enum err ctl_receive(struct ctl *c, int timeout_ms, json_t **ret) MUST_USE;
/* Send a request.  ctl_receive() returns its answer. */
enum err ctl_request(struct ctl *c, const char *method, json_t *take_parameters, int pass) MUST_USE;
/* Do the same, and let the server report its progress before it answers. */
enum err ctl_request_progress(struct ctl *c, const char *method, json_t *take_parameters,
			      int pass) MUST_USE;
/* Send a request and wait for its answer. */
enum err ctl_ask(struct ctl *c, const char *method, json_t *take_parameters, int pass,
		 json_t **ret) MUST_USE;

/* Convert bytes to a base64url string, and back into an empty buffer. */
json_t *ctl_bytes(struct bytes data);
bool ctl_get_bytes(const json_t *string, struct wr *ret);

/* The daemon's side: a thread for each client, so that an answer may take its time. */
struct ctl_server;
struct ctl_ops {
	void *arg;
	/* The answer to a request; fd: passed along (taken), or -1.  The server sends it and frees
	 * it.  On a thread of the client. */
	json_t *(*answer)(void *arg, const char *method, json_t *parameters, int take_fd,
			  struct ctl *client);
	/* Serve a method that sends any number of messages, and return true; the connection is then
	 * closed.  Return false for other methods.  It must end when c->fd becomes readable.  This
	 * may be NULL. */
	bool (*stream)(void *arg, const char *method, const json_t *parameters, struct ctl *c);
};
/* From answer(): report progress if the client wants that.  It is dropped unless the
 * client reads. */
void ctl_send_progress(struct ctl *client, json_t *take_parameters);
/* Return true if a client can no longer receive an answer. */
bool ctl_has_hung_up(const struct ctl *client);
/* ERR_BUSY: somebody listens there. */
enum err ctl_serve(const char *path, const struct ctl_ops *ops, struct ctl_server **ret) MUST_USE;
/* Make the socket outlive ctl_stop() and an exec.  Returns its descriptor, or -1. */
int ctl_keep(struct ctl_server *s);
/* As ctl_serve(), but use the result of ctl_keep() if kept is one. */
enum err ctl_serve_kept(const char *path, int kept, const struct ctl_ops *ops,
			struct ctl_server **ret) MUST_USE;
/* No new clients; connected ones are cut off and their threads awaited.  Not from answer(). */
void ctl_stop(struct ctl_server *s); /* accepts NULL */

#endif
