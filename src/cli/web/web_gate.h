/* SPDX-License-Identifier: MIT */
/* web_gate.h - decide on each call of the confined listener */
#ifndef WEB_GATE_H
#define WEB_GATE_H

#include "cli/web/web_link.h"

/* Answer one call on a socket, in a new thread.  The share must last until the process ends. */
void web_gate_serve(const struct web_access_share *share, int take_fd);

/* Set the login of a call from its credential and its keys. */
void web_gate_identify(struct web_call *call);

/* Return NULL if such a call is allowed, or else the reason. */
const char *web_gate_refusal(const struct web_call *call);

#endif
