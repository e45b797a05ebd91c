/* SPDX-License-Identifier: MIT */
/* web_login.h - "peerfs web login": make, list and end the logins of phones */
#ifndef PEERFS_WEB_LOGIN_H
#define PEERFS_WEB_LOGIN_H

#include "cli/client/command.h"

/* Errors are reported. */
enum exits web_login_run(const struct call *call);

#endif
