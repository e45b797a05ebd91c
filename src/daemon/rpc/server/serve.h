/* SPDX-License-Identifier: MIT */
/* serve.h - requests that come over the control socket */
#ifndef SERVE_H
#define SERVE_H

#include "daemon/folders.h"
#include "os/ctl.h"
#include <jansson.h>

/* As ctl_ops.answer; arg: the struct daemon. */
json_t *serve_answer(void *arg, const char *method, json_t *parameters, int take_fd,
		     struct ctl *client);

/* As ctl_ops.stream, with the same arg. */
bool serve_stream(void *arg, const char *method, const json_t *parameters, struct ctl *c);

#endif
