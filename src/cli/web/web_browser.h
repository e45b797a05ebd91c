/* SPDX-License-Identifier: MIT */
/* web_browser.h - open the page without showing the token to other users */
#ifndef WEB_BROWSER_H
#define WEB_BROWSER_H

#include <stdbool.h>

/* Write a private file that redirects to link.  Returns its path, to be freed, or NULL after a
 * warning. */
char *web_browser_write_redirect(const char *link, unsigned port);

/* Start $BROWSER or xdg-open on a file.  Returns false if there is no browser to start. */
bool web_browser_open(char *path);

#endif
