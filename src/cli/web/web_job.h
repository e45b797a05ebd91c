/* SPDX-License-Identifier: MIT */
/* web_job.h - commands that run for long, or ask a question */
#ifndef WEB_JOB_H
#define WEB_JOB_H

#include "cli/web/web_backend.h"

/* Start a command that has --json, and return its number as "job".  It reads input and then the end
 * of the file.  If input is NULL, it is an invitation that waits for an answer; an earlier one is
 * then cancelled.  Failures are as in web_backend.h. */
json_t *web_job_start(const json_t *arguments, const char *input);

/* Start a command that asks as on a terminal (cli/term/dialog.h), and otherwise do the same.  If an
 * equal command without input is running, return that job, because a second click means the same.
 */
json_t *web_job_start_dialog(const json_t *arguments, const char *input, const char *title);

/*
 * Return what the "job" has "printed" so far, and its "exit" code once it has ended.  The request
 * may also "cancel" it, or have a boolean "answer" to its question.
 *
 * A dialog has the keys of dialog.h instead of "printed".  Its "output" is a list of "text" and
 * "warning", for the lines since the last answer.  An answer needs the
 * number of its "question".  For a question with "input", it is text in hexadecimal.
 */
json_t *web_job_poll(const json_t *request);

/* List the dialogs whose end no page has seen, with "job", "title" and "state". */
json_t *web_job_list(void);

/* Cancel the jobs that only wait.  Others, such as an adoption, may outlive the server until their
 * next question. */
void web_job_stop(void);

#endif
