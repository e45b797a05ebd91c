/* SPDX-License-Identifier: MIT */
/* unchanged.h - end the conflicts in which one side has changed nothing */
#ifndef UNCHANGED_H
#define UNCHANGED_H

#include "replica/tree/git/gitmerge.h"

struct unchanged_hooks {
	struct gitscan_reader reader;
	void *arg;
	bool (*is_own)(void *arg, uint64_t writer);
	/* Return true if a program on this device may be writing to that version. */
	bool (*is_busy)(void *arg, struct inode_id file, struct dot version);
};

struct unchanged { /* progress through one directory; zeroed at first */
	uint16_t after_len;
	uint8_t after[NAME_BYTES_MAX];
	bool done;
	/* If one of these is set when the directory is done, go through it again later. */
	bool waits; /* for the reader */
	bool busy;
};

/* Examine a bounded number of the conflicts in dir.  The errors are those of local operations. */
enum err unchanged_pass(struct view *v, const struct emitter *e,
			const struct unchanged_hooks *hooks, struct inode_id dir,
			struct unchanged *progress) MUST_USE;

/* Return true for a conflict copy of an office suite's lock file.  Its author's pass removes it. */
bool unchanged_is_lock_copy(struct bytes name);

/* Add the directories that have conflicts to *ret, some more than once.  ERR_NOMEM, ERR_IO. */
enum err unchanged_list(struct view *v, struct ids *ret) MUST_USE;

/* Return the origin of a version, or that of the edit which it repeats if a repair wrote it. */
struct origin unchanged_origin(struct view *v, struct inode_id file, const struct head *h);

#endif
