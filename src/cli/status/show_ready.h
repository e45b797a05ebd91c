/* SPDX-License-Identifier: MIT */
/*
 * show_ready.h - the key "ready" of a folder and of a computer
 *
 * Its value has "state", "text" and "needs_user".  readiness.h decides them.
 */
#ifndef SHOW_READY_H
#define SHOW_READY_H

#include "replica/parts/copies/readiness.h"
#include <jansson.h>

/* Add the problems about pinned files that are missing, and about keepers that take nothing. */
void show_ready_diagnose(json_t *problems, const json_t *folder, const json_t *members);

/* Set "ready" in a folder that has "problems", and return the decision.  With is_flushed, the
 * folder's unsent work is disregarded, because it is newer than a wait. */
struct readiness show_ready_set_folder(json_t *folder, bool is_flushed);

/* Set "unsent" in a folder, from the same facts. */
void show_ready_set_unsent(json_t *folder);

/* Set "ready" in a status from that of its folders. */
void show_ready_set_computer(json_t *status);

/* Return a new value for a computer whose daemon is dead, or does not answer. */
json_t *show_ready_without_daemon(void);

/* Print why the keepers of an answer of "why" have not taken it.  Returns true if any has not. */
bool show_ready_explain_path(const json_t *answer);

#endif
