/* SPDX-License-Identifier: MIT */
/*
 * unopened.h - the folders that the daemon could not open at its start, and why
 *
 * The list is a map that is filled before the daemon answers requests.  Later, any thread may read
 * it or drop a folder from it.
 */
#ifndef UNOPENED_H
#define UNOPENED_H

#include "base/advice.h"
#include "base/map.h"
#include "codec/store.h"
#include "config/conf.h"
#include "config/exits.h"
#include "os/paths.h"
#include <jansson.h>

enum unopened_why { UNOPENED_MISSING, UNOPENED_NEWER, UNOPENED_ERROR };

enum unopened_loss {
	UNOPENED_NOT_LOST, /* there is a store, here or in another place */
	UNOPENED_MAYBE_LOST, /* its disk is not mounted, or is not known */
	UNOPENED_LOST, /* its disk is mounted, so a new store may take its place */
};

struct unopened { /* the strings belong to the list */
	enum unopened_why why;
	enum unopened_loss loss;
	const char *store;
	const char *disk; /* the mount point of its disk if that is not mounted, otherwise "" */
	const char *text; /* the cause and the fix */
	struct advice advice; /* the parts of text; not separated for UNOPENED_ERROR */
};

/* Record where the store of an open folder is, so that its absence can be recognised later. */
void unopened_remember(const struct paths *p, const char *name, const char *store);

/* Get the directory of an index on another disk from that record, or return false. */
bool unopened_index_dir(const struct paths *p, const char *name, char ret[PATHS_MAX]);

/* Remove that record, because the folder has been removed from this device. */
enum err unopened_forget(const struct paths *p, const char *name);

/* Return false if the records show that the folder has never been opened here, or was removed. */
bool unopened_may_have_store(const struct paths *p, const char *name);

/* Add the folders whose stores are missing.  Call it before confining the daemon. */
void unopened_find_missing(struct map *list, const struct paths *p, const struct conf *conf);

/* Add a folder whose store is there, but outside the confinement that this daemon inherited. */
void unopened_add_unreachable(struct map *list, const char *name, const char *store);

/* Read the ID of the device that created a store.  Returns false if that cannot be read. */
bool unopened_store_owner(const char *store, struct device_id *ret);

/* Add a folder whose store failed to open with the key of this device. */
void unopened_add_error(struct map *list, const char *name, const char *store,
			const struct device_id *device, enum err e);

/* Take a folder off the list, because it has a new store or has been given up. */
void unopened_drop(struct map *list, const char *name);

size_t unopened_count(const struct map *list);

bool unopened_get(const struct map *list, const char *name, struct unopened *ret);

/* Find a folder that waits for this missing store, or whose missing disk would cover this path. */
bool unopened_at(const struct map *list, const char *path, struct unopened *ret);

/* Return the exit code of a request for the folder. */
enum exits unopened_exit(const struct unopened *folder);

/* Return the list as the key "unopened" of the method "status" has it. */
json_t *unopened_json(const struct map *list);

#endif
