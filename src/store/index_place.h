/* SPDX-License-Identifier: MIT */
/*
 * index_place.h - keep a store's index on another disk
 *
 * The caller holds the store's lock, unless it only gets a path or the store is gone.
 */
#ifndef INDEX_PLACE_H
#define INDEX_PLACE_H

#include "base/bytes.h"
#include "store/aside.h"

#define INDEX_PLACE_SPARE                                                                          \
	(UINT64_C(32) << 20) /* with less free space, the other disk is not used */

struct index_place { /* of an open index on another disk */
	char dir[PATHS_MAX];
	int lock_fd, stub_fd;
	uint64_t stamp; /* of the index's last commit */
	bool is_confirmed; /* the stub accepts no other stamp */
};

/* Copy a stored path to dir.  Returns false unless it names a directory for an index. */
bool index_place_parse(struct bytes text, char dir[PATHS_MAX]);
/* Get the directory that was chosen for the index.  Returns false if there is none. */
bool index_place_get(const char *store, char dir[PATHS_MAX]);
/* Open the directory that has the index now.  Returns -1 on failure. */
int index_place_open_dir(const char *store);
/* Return true if a directory has any file of an index. */
bool index_place_has_files(const char *dir);
/* Get the path of the index's file.  Returns true if that is outside the store. */
bool index_place_file(const char *store, struct aside_path *ret);
/* The same, but return the path, or "" if the file outside the store does not match the store. */
const char *index_place_verified_file(const char *store, struct aside_path *ret);

/* Move the index to a new directory in parent, or into the store if parent is NULL. */
enum err index_place_set(const char *store, const char *parent) MUST_USE;
/* Move the index into the store until the next index_place_open(). */
enum err index_place_recall(const char *store) MUST_USE;
/* Delete the chosen directory, unless a copy of the store is using it. */
void index_place_remove(const char *dir);

/* Move the index to the chosen directory if necessary, and delete one that does not match.  Returns
 * NULL if the index is to be opened in the store. */
struct index_place *index_place_open(const char *store);
/* Make the store accept the present stamp and next, and no other. */
enum err index_place_accept(struct index_place *p, uint64_t next) MUST_USE;
uint64_t index_place_new_stamp(void);
void index_place_close(struct index_place *p); /* accepts NULL */

#endif
