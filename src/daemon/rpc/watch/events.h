/* SPDX-License-Identifier: MIT */
/* events.h - the control method "events", which pushes messages until the client hangs up */
#ifndef EVENTS_H
#define EVENTS_H

#include "os/ctl.h"

/* The stream() of struct ctl_ops.  daemon is the struct daemon. */
bool events_stream(void *daemon, const char *method, const json_t *parameters, struct ctl *c);

#endif
