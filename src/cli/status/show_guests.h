/* SPDX-License-Identifier: MIT */
/*
 * show_guests.h - the directories that are shared with guests, and their problems
 *
 * A share is an entry of "guests" in peerfs-json(5).
 */
#ifndef PEERFS_SHOW_GUESTS_H
#define PEERFS_SHOW_GUESTS_H

#include <jansson.h>

/* Add what only the command knows to an array of shares: "exchange", "place" and "text". */
void show_guests_complete(const json_t *shares);

/* Return a new array of complete shares, or NULL without a daemon.  If path is not NULL, it has
 * only the shares whose directory is that path, or is above or below it. */
json_t *show_guests_list(const char *path);

/* Return true for a folder of a status that only serves a guest.  It is shown as its share. */
bool show_guests_is_hidden(const json_t *folder);

/* Return a new sentence about why an exchange has paused, or NULL if it has not. */
json_t *show_guests_explain_pause(const json_t *share);

/* Return a new text that names some of the paths in the list key of an exchange's state. */
json_t *show_guests_name_paths(const json_t *exchange, const char *key);

/* Complete a folder's shares, and add their problems.  Call it after the folder's other checks: for
 * a guest's folder, it removes the problems that the original reports, or that need no action. */
void show_guests_diagnose(json_t *problems, const json_t *folder, const json_t *members);

/* Print the lines of "why" about the "guests" of a path.  Returns true if they name something
 * that keeps it from crossing. */
bool show_guests_explain_path(const json_t *answer);

#endif
