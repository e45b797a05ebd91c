/* SPDX-License-Identifier: MIT */
/*
 * recall.h - what stood at a path: its versions, and which one is meant
 *
 * Moments are those of tree/past.h; 0: none was given.  Paths are absolute, below a
 * mount.  On error say tells what happened and what to do next.
 */
#ifndef RECALL_H
#define RECALL_H

#include "daemon/rpc/method.h"
#include "folder/hosthistory.h"
#include <jansson.h>

#define RECALL_PAGE 256 /* names looked at under one lock */
#define RECALL_LISTED_MAX 10000 /* names told of a directory */
/* The wait for a file that is being written to become a version. */
#define RECALL_WRITTEN_WAIT ((struct eventcount_limits){.timeout_ms = 15000, .rest_ms = 20})

struct recall_choice { /* what a path and a moment mean; release it with past_version_fini() */
	struct folder *folder; /* borrowed from the request */
	const char *rest; /* the path behind the mount */
	struct past_dir parent;
	struct past_entry entry;
	struct past_version version; /* files; without content: none was ever sealed */
	uint64_t at; /* directories: the moment at which to look into them */
	int64_t at_ms; /* its time */
	bool thinned; /* it is earlier than the time asked for, whose versions were thinned */
	uint32_t left_out; /* entries that were removed before the directory's deletion began */
	int64_t left_out_ms; /* a time before the last series of those removals */
};
/* One part of a path: to the next slash. */
struct bytes recall_part(const char **rest);
/* Find the directory that has or had the last part of rest, and that part, which is empty for the
 * root.  The caller holds the lock. */
enum err recall_parent(struct view *v, const char *rest, struct past_dir *dir,
		       struct bytes *name) MUST_USE;
/* Return the moment from which one name is restored.  That is at, unless at is the start of a run
 * of removals: an entry may have been created or changed between then and its own removal. */
uint64_t recall_moment(struct view *v, const struct past_dir *dir, struct bytes name, uint64_t at);
/* Work as past_next(), with that moment for each name.  Both functions need the lock. */
enum err recall_next(struct view *v, const struct past_dir *dir, struct bytes after, uint64_t at,
		     struct past_entry *ret, uint64_t *changed) MUST_USE;
/* Without a moment: of a file the version before the one that is shown, or the last one of what
 * was removed; of a directory that was removed, what went with it.  may_go_back allows an
 * earlier moment if the versions at that time were thinned. */
enum exits recall_choose(struct asked *a, uint64_t at, bool may_go_back, struct recall_choice *ret);
/* Add to an answer the count of entries left out, or the instant that a time led to and whether
 * the history reaches back to it.  Call it without the lock. */
void recall_add_instant(json_t *o, const struct recall_choice *c);

/* "inc.op" as hexadecimal numbers. */
json_t *recall_id(uint64_t inc, uint64_t op);
bool recall_parse_id(const char *text, uint64_t *inc, uint64_t *op);

#endif
