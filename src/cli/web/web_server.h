/* SPDX-License-Identifier: MIT */
/* web_server.h - serve the page until the user stops it */
#ifndef WEB_SERVER_H
#define WEB_SERVER_H

#include "config/exits.h"
#include <stdbool.h>

/* Serve on a port of the loopback address, or on a free one if port is 0.  With only_print, print
 * the link instead of opening a browser.  Errors are reported. */
enum exits web_server_run(unsigned port, bool only_print);

#endif
