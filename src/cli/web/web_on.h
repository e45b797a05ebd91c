/* SPDX-License-Identifier: MIT */
/* web_on.h - "peerfs web on" and "peerfs web off".  Errors are reported. */
#ifndef PEERFS_WEB_ON_H
#define PEERFS_WEB_ON_H

#include "cli/client/command.h"
#include "os/paths.h"

#define WEB_ON_ADDRESS "0.0.0.0:27184"

enum exits web_on_run(const struct call *call);
enum exits web_on_run_off(const struct call *call);

/* Be the gateway that the supervisor starts. */
enum exits web_on_hook(const struct paths *p);

#endif
