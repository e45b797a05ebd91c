/* SPDX-License-Identifier: MIT */
/* gitscan.h - one pass over a git directory: the state and tools that the git merge rules share */
#ifndef GITSCAN_H
#define GITSCAN_H

#include "base/map.h"
#include "codec/gitref.h"
#include "replica/tree/query/past.h"
#include "replica/tree/write/local.h"
#include "replica/tree/write/pin.h"

#define GITSCAN_FIXES_MAX 48 /* changes in one pass, which bounds its journal entry */
#define GITSCAN_WRITERS_MAX 128
#define GITSCAN_BYTES_MAX (16u << 20) /* a larger file is not read */

/* Access to the versions that are too large to be stored in their records. */
struct gitscan_reader {
	void *arg;
	/* Lend the contents until the pass ends.  Return ERR_AGAIN if they are not loaded yet, and
	 * any other error if they cannot be.  An optional version is not worth a download. */
	enum err (*read)(void *arg, struct inode_id file, struct dot version, bool optional,
			 struct bytes *ret);
};

/* Lend the contents of a version, from its record or from the reader. */
enum err gitscan_read(const struct gitscan_reader *reader, struct inode_id file,
		      const struct head *h, bool optional, struct bytes *ret) MUST_USE;

/* After a failure, op.bad is set and the functions below do nothing. */
struct gitscan {
	struct op op;
	struct inode_id repo;
	uint32_t fixes;
	uint64_t undecided_t; /* of the oldest list of reftables that has lost, or UINT64_MAX */
	struct map *loose; /* full name of each loose ref -> struct gitscan_file */
	/* Each writer's latest versions of the files that can refer to objects. */
	uint32_t writers_count;
	struct origin *writers; /* room for GITSCAN_WRITERS_MAX */
};

struct gitscan_file {
	struct inode_id id; /* as shown */
	struct origin origin; /* of its version */
	struct gitref_oid oid; /* empty unless the file is a ref with an object id */
};

/* Record the result of a call.  Return true if nothing has failed so far. */
bool gitscan_check(struct gitscan *g, enum err e);
/* Return true if the pass may make another change. */
bool gitscan_has_room(struct gitscan *g);

bool gitscan_lookup(struct gitscan *g, struct inode_id dir, struct bytes name, struct shown *ret);
/* Find the subdirectory with this name.  Return false, and set *ret to none, if there is none. */
bool gitscan_subdir(struct gitscan *g, struct inode_id dir, struct bytes name,
		    struct inode_id *ret);
/* Advance *entry to the next entry of dir.  Start with entry->name_len 0. */
bool gitscan_next(struct gitscan *g, struct inode_id dir, struct shown *entry);
/* Start a query of the history of the shown directory dir. */
bool gitscan_past(struct gitscan *g, struct inode_id dir, struct past_dir *ret);

/* Describe a file.  Return false if it is not a regular file or has no version. */
bool gitscan_file(struct gitscan *g, const struct shown *s, struct gitscan_file *ret);
/* Parse the contents of a ref from its manifest.  Return false if it has no object id. */
bool gitscan_oid(struct bytes manifest, struct gitref_oid *ret);
/* Return true if a pin has put a file at its name, which marks it as a conflict copy. */
bool gitscan_is_pinned(struct view *v, const struct shown *s);
/* Return true if the file is removed, and each removal is concurrent with record o. */
bool gitscan_removed_unseen(struct gitscan *g, struct inode_id file, const struct origin *o);

/* Write the conflict name for a version by this writer. */
struct bytes gitscan_name(struct gitscan *g, struct bytes stem, uint64_t writer, const char *tag,
			  uint8_t buf[NAME_BYTES_MAX]);
/* Give a file or directory a free conflict name that git accepts.  The name has the device of the
 * file's version, or that of writer if there is no version. */
void gitscan_move_aside(struct gitscan *g, const struct shown *s, uint64_t writer);
/* Move a file to a free name in its directory, and mark it as a conflict copy. */
void gitscan_pin(struct gitscan *g, const struct shown *s, struct bytes name);
void gitscan_rename(struct gitscan *g, const struct shown *s, struct bytes name);
void gitscan_unlink(struct gitscan *g, const struct shown *s);
/* Find or create a subdirectory.  Return false if a file has the name. */
bool gitscan_make_dir(struct gitscan *g, struct inode_id dir, struct bytes name,
		      struct inode_id *ret);
/* Create a removed file again in dir, if its name is free and the history has its last version. */
void gitscan_restore(struct gitscan *g, struct inode_id dir, const struct past_entry *e);
/* Create a loose ref, if the name is free.  One with a conflict name is marked as a conflict copy.
 */
void gitscan_make_ref(struct gitscan *g, const struct place *at, const struct gitref_oid *oid);
/* Return true if a file other than except has had this name and has lost it. */
bool gitscan_was_removed(struct gitscan *g, const struct place *at, struct inode_id except);

static inline struct bytes gitscan_name_of(const struct shown *s)
{
	return (struct bytes){s->name, s->name_len};
}

#endif
