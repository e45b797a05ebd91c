/* SPDX-License-Identifier: MIT */
/* web_server.h - serve the page until the user stops it */
#ifndef WEB_SERVER_H
#define WEB_SERVER_H

#include "cli/web/web_access.h"

struct web_server_options {
	const char *host;
	struct http_socket socket; /* which listens on that host; the server takes it over */
	unsigned idle_seconds; /* as in http_wait() */
	bool only_print; /* print the link instead of opening a browser */
	const struct web_access_share *share; /* NULL for the local page */
	const char *certificate, *key; /* as in struct http_service */
	int gate_fd; /* as in struct web_backend */
};

/* Serve the page.  Errors are reported. */
enum exits web_server_run(const struct web_server_options *options);

#endif
