/* SPDX-License-Identifier: MIT */
/* store_place.h - choose the disk for the store of a new folder.  Errors are reported. */
#ifndef PEERFS_STORE_PLACE_H
#define PEERFS_STORE_PLACE_H

#include "config/conf.h"
#include "config/exits.h"
#include "os/paths.h"

struct store_place {
	char folder[CONF_FOLDER_NAME_MAX + 1];
	char usual[PATHS_MAX]; /* where the store goes otherwise */
	char path[PATHS_MAX]; /* another place, or "" */
	const char *drawback; /* of path, or NULL */
	bool is_open; /* the user can be asked about path */
	bool is_chosen; /* path is to be used */
	bool is_undecided; /* the folder has no store yet, and nobody has named a place */
	bool was_configured, is_set, made;
};

/* Find a place beside the absolute mount point dir, or check the one given with --store.  Both may
 * be NULL.  Nothing is changed. */
enum exits store_place_propose(struct store_place *ret, const char *folder, const char *dir,
			       const char *given);

/* Find the mount point of a fixed, writable disk with at least twice the free space of the disk for
 * the default stores.  The result is "" if there is none. */
void store_place_find_data_disk(char ret[PATHS_MAX]);

/* Choose a place on that disk, unless store_place_propose() has found one. */
void store_place_propose_on(struct store_place *s, const char *disk, const char *dir);

/* Return the place that is chosen now. */
const char *store_place_path(const struct store_place *s);

/* Create and configure the chosen place.  If s->is_set afterwards, call store_place_apply(). */
enum exits store_place_set(struct store_place *s);

/* Make a running daemon use the configured places.  This ends all connections to it. */
enum exits store_place_apply(void);

/* Take all of the above steps for a command that has no plan, and ask if there is a choice. */
enum exits store_place_choose(struct store_place *ret, const char *folder, const char *dir,
			      const char *given);

/* Undo store_place_set(), because the folder was not created. */
void store_place_undo(struct store_place *s);

/* Forget the place of a store that was given up, so that a new one gets the default place. */
enum exits store_place_forget(const char *folder);

#endif
