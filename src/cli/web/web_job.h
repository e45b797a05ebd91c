/* SPDX-License-Identifier: MIT */
/* web_job.h - commands that run for long, or ask a question */
#ifndef WEB_JOB_H
#define WEB_JOB_H

#include "cli/web/web_backend.h"

/* Start a command that has --json, and return its number as "job".  It reads input and then the end
 * of the file.  If input is NULL, it is an invitation that waits for an answer; an earlier one is
 * then cancelled.  Failures are as in web_backend.h. */
json_t *web_job_start(const json_t *arguments, const char *input);

/* Return what the "job" has "printed" so far, and its "exit" code once it has ended.  The request
 * may also "cancel" it, or have a boolean "answer" to its question. */
json_t *web_job_poll(const json_t *request);

/* Cancel a waiting invitation.  Other jobs, such as an adoption, may outlive the server. */
void web_job_stop(void);

#endif
