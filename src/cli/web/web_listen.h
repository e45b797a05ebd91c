/* SPDX-License-Identifier: MIT */
/* web_listen.h - check the options of a lasting address, and serve it */
#ifndef WEB_LISTEN_H
#define WEB_LISTEN_H

#include "cli/client/command.h"

/* Run "peerfs web --listen".  Errors are reported. */
enum exits web_listen_run(const struct call *call);

#endif
