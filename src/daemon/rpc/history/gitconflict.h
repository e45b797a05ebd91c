/* SPDX-License-Identifier: MIT */
/* gitconflict.h - the conflicts inside one git repository, seen as one conflict between tips */
#ifndef GITCONFLICT_H
#define GITCONFLICT_H

#include "folder/host.h"
#include "replica/tree/query/gitdir.h"
#include <jansson.h>

struct gitconflict {
	struct gitconflict *next;
	struct inode_id repo; /* the git directory */
	/* The full names of the refs that are in conflict, and of their copies.  The value is empty
	 * unless the ref's own file is listed as a conflict. */
	struct map *refs;
	struct map *packed; /* packed-refs as gitconflict_tips() last read it; NULL: none */
	bool unrepaired; /* git cannot use the repository, or does not see all tips */
	json_t *entries; /* for the caller; an array, empty at first */
	json_t *tips; /* set by the caller before it resolves anything; NULL at first */
	json_t *reftables; /* for the caller; NULL at first */
	bool checked, counted, failed; /* for the caller */
};

void gitconflict_free(struct gitconflict *list); /* accepts NULL */

/*
 * Add a conflicting entry to its repository in *list, and set *ret to that repository, or to NULL
 * if the entry is in none.  Call it under the lock.  ERR_NOMEM.
 */
enum err gitconflict_add(struct gitconflict **list, struct view *v, const struct shown *s,
			 struct gitconflict **ret) MUST_USE;

/* Find the repository that s is, or whose work tree it is.  Call it under the lock. */
bool gitconflict_repo_at(struct view *v, const struct shown *s, struct inode_id *ret);

/* Return true if this device wrote the tip in an entry, and write the device's name.  writer is
 * that of the entry's version.  Call it under the lock. */
bool gitconflict_author(struct node *n, const struct shown *s, uint64_t writer,
			char name[MEMBER_NAME_MAX + 1]);

/* The functions below take the lock themselves. */

/* Return the present values of c->refs, as the array "tips" of peerfs-json(5). */
json_t *gitconflict_tips(struct host *h, struct gitconflict *c);

/* Return the repository as one entry of "conflicts" in peerfs-json(5).  path is scratch space. */
json_t *gitconflict_describe(struct host *h, struct gitconflict *c, char *path, size_t size);

/* Return true if one side of the whole repository can be kept.  Otherwise write the reason, because
 * a conflict copy in c->tips has become an ordinary ref or is checked out. */
bool gitconflict_may_choose(struct host *h, const struct gitconflict *c, char *why, size_t size);

/* Return true if s is an index that git has only refreshed since another device wrote it. */
bool gitconflict_is_refreshed_index(struct host *h, const struct shown *s);

/* Append to dropped each of the tips before that none of c->refs has any more. */
void gitconflict_dropped(struct host *h, struct gitconflict *c, const json_t *before,
			 json_t *dropped);

/* Return true if the conflict copy of a ref may take its original name, which no loose ref has.
 * Call gitconflict_tips() first. */
bool gitconflict_may_rename(struct host *h, const struct gitconflict *c, const struct shown *copy);

/* Repair a repository (replica/tree/git/gitmerge.h) and wait for the result.  Return ERR_TIMEDOUT
 * if a packed-refs file cannot be downloaded, or ERR_ROFS. */
enum err gitconflict_repair(struct host *h, struct inode_id repo) MUST_USE;

#endif
