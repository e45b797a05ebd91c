/* SPDX-License-Identifier: MIT */
/* show_purge.h - text about what a purge erases, and how far it has come */
#ifndef SHOW_PURGE_H
#define SHOW_PURGE_H

#include <jansson.h>

/* Print what a plan erases, and what stays. */
void show_purge_plan(const json_t *plan);
/* Return the absolute path of one of a plan's files, or NULL without memory.  The caller frees it.
 */
char *show_purge_path(const json_t *plan, const json_t *file);
/* Return the absolute path of a file that a plan concerns, and that has come back since an earlier
 * purge; or NULL.  The caller frees it. */
char *show_purge_revived_path(const json_t *plan);
/* Print a sentence about that file, if there is one. */
void show_purge_revived(const json_t *plan);
/* Return true if a member retains older history than a plan could search. */
bool show_purge_has_older_history(const json_t *plan);
/* Add a note with the remedy for each such member. */
void show_purge_add_older_history(json_t *problems, const json_t *plan);
/* Print those notes. */
void show_purge_older_history(const json_t *plan);

/* Explain how to end the wait of an edit for the rest of its file. */
void show_purge_advise_on_edit(json_t *problem, const char *path, bool is_removed,
			       const char *folder);

/* The following functions take an object with the keys "purge" and "checkpoints". */

/* Add a note for each reason why the purge cannot advance by itself.  Returns true if there is one.
 */
bool show_purge_add_obstacles(json_t *problems, const json_t *state, const char *folder);
/* Add a note for each connected member that the checkpoint still waits for. */
void show_purge_add_slow_members(json_t *problems, const json_t *state);
/* Add to the problems of a folder if a purge is not complete, or a purged file is back. */
void show_purge_diagnose(json_t *problems, const json_t *folder);
/* Print which devices have finished. */
void show_purge_devices(const json_t *state);

#endif
