/* SPDX-License-Identifier: MIT */
/* web_fix.h - the fixes of problems as buttons */
#ifndef WEB_FIX_H
#define WEB_FIX_H

#include "cli/web/web_backend.h"

/* Give each fix of a folder's problems that has an "action" either "buttons" or an "obstacle". That
 * is "admin", "writer" or "keeper" if such a device must run it, and otherwise "pointless". */
void web_fix_mark(const json_t *folder, const json_t *problems);

/* Add the "digest" to an assessed status, with its fixes marked in that way.  The status
 * gets the list of all "buttons", and the "device_problems", which concern no single folder. */
void web_fix_add_buttons(json_t *status, bool lacks_autostart);

/* Run the button with the request's "id", if a new overview still has it.  Returns the result of
 * web_job_start_dialog(), or a "question" as in dialog.h.  The page then repeats the request with
 * the "answer". */
json_t *web_fix_run(const json_t *overview, const json_t *request);

#endif
