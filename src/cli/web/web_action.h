/* SPDX-License-Identifier: MIT */
/* web_action.h - the operations of the page that change something */
#ifndef WEB_ACTION_H
#define WEB_ACTION_H

#include "cli/web/web_backend.h"

/* Return true if there is an action of that name. */
bool web_action_exists(const char *name);

/* Return the command line of an action as a JSON array.  Returns NULL if there is no such action,
 * or if a parameter is missing or invalid. */
json_t *web_action_arguments(const char *name, const json_t *request);

/* Run an action, and return the result of web_backend_run().  An invitation also has "qr", and
 * the preview of a merge has "lines".  Set-up actions return the result of web_job_start().
 * A request that opts in to "questions" returns that of web_job_start_dialog() for its "title".
 * An action that web_stale.h refuses returns that failure instead. */
json_t *web_action_run(const struct web_backend *backend, const char *name, const json_t *request);

#endif
