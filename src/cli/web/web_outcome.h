/* SPDX-License-Identifier: MIT */
/* web_outcome.h - tell the page how a download has ended, which a browser does not */
#ifndef WEB_OUTCOME_H
#define WEB_OUTCOME_H

#include <jansson.h>

/*
 * Return the state of the download of a signed link.  The page asks once before it starts the
 * download, because only such links are followed.  The state is empty at first, then has "running",
 * and finally "ended".  It may then have "error", or the number of entries that a zip has
 * "omitted" and "renamed", with the "first_omitted" and the "first_renamed" of them.
 */
json_t *web_outcome_get(const char *link);

/* Set that state, if the page has asked for it. */
void web_outcome_set(const char *link, json_t *take_state);

#endif
