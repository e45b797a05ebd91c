/* SPDX-License-Identifier: MIT */
/* web_job.h - commands that run for long, or ask a question */
#ifndef WEB_JOB_H
#define WEB_JOB_H

#include "cli/web/web_backend.h"

/* Start a command that asks as on a terminal (cli/term/dialog.h), and return its number as "job".
 * It reads input and then the end of the file.  Failures are as in web_backend.h.  If an
 * equal command without input is running, return that job, because a second click means the same.
 */
json_t *web_job_start_dialog(const json_t *arguments, const char *input, const char *title);

/*
 * Return the state of the "job", with the keys of dialog.h, and its "exit" code once it has ended.
 * Its "output" is a list of "text" and "warning", for the lines since the last answer.
 *
 * The request may also "cancel" it, or have an "answer" with the number of its "question".  The
 * answer is a boolean or, for a question with "input", text in hexadecimal.
 */
json_t *web_job_poll(const json_t *request);

/* List the dialogs whose end no page has seen, with "job", "title" and "state". */
json_t *web_job_list(void);

/* Cancel the jobs that only wait.  Others, such as an adoption, may outlive the server until their
 * next question. */
void web_job_stop(void);

#endif
