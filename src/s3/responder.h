/* SPDX-License-Identifier: MIT */
/* responder.h - answer the calls on one connection from the daemon or a command */
#ifndef RESPONDER_H
#define RESPONDER_H

#include "s3/operation.h"

/* Called before each call.  Returns the target, or NULL and the reason why there is none. */
typedef struct operation_target *responder_find_target(const char **why);

/* Answer calls until the connection ends.  The caller closes fd. */
void responder_run(int fd, responder_find_target *find_target);

#endif
