/* SPDX-License-Identifier: MIT */
/* web_summary.h - the headline of the first screen, and the line of each folder */
#ifndef WEB_SUMMARY_H
#define WEB_SUMMARY_H

#include <jansson.h>

/*
 * Add labels to an assessed status that has its "digest".  A label has a "text" and a "tone", which
 * is "good" or a severity.  The status gets a "headline", and each folder a "safety_label" and a
 * "state_label".  A message of the digest is marked as "folded" if it need not be in view.
 */
void web_summary_add(json_t *status);

/* Add the result of web_job_list().  A job that asks or has failed replaces a calm headline. */
void web_summary_add_jobs(json_t *status, json_t *take_jobs);

#endif
