/* SPDX-License-Identifier: MIT */
/* web_browser.h - open the page without showing the token to other users */
#ifndef WEB_BROWSER_H
#define WEB_BROWSER_H

#include "cli/http/http.h"

/* Write a private file that redirects to link.  Returns its path, to be freed, or NULL after a
 * warning. */
char *web_browser_write_redirect(const char *link, unsigned port);

/* Start $BROWSER or xdg-open on a file or link.  Returns false if there is no browser. */
bool web_browser_open(const char *target);

/* Return true if this user owns the connection from a client to a port of the loopback address. */
bool web_browser_is_own(struct http_client client, unsigned port);

#endif
