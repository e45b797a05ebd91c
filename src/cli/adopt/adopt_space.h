/* SPDX-License-Identifier: MIT */
/* adopt_space.h - how much free space an adoption needs */
#ifndef ADOPT_SPACE_H
#define ADOPT_SPACE_H

#include "cli/adopt/adopt_record.h"
#include "config/exits.h"

struct adopt_size {
	uint64_t files, bytes; /* hard links and holes add no bytes */
	uint64_t to_copy,
		to_move; /* the highest use of space if the originals stay, and if they go */
	uint64_t largest;
	char largest_path[PATHS_MAX];
};

struct adopt_need {
	char store[PATHS_MAX]; /* or the nearest directory above it that exists */
	uint64_t available; /* on its disk; UINT64_MAX if that is unknown */
	uint64_t reserve;
	uint64_t to_copy, to_move; /* including the reserve */
};

struct adopt_unfit { /* a file for which an adoption has found no space */
	uint64_t bytes;
	char path[PATHS_MAX];
};

/* Return the space that a file takes while it is both in the data log and in the packs. */
uint64_t adopt_space_to_write(uint64_t bytes);

/* Return the space that is left free on a disk of this size, given the size of the data log. */
uint64_t adopt_space_reserve(uint64_t disk_size, uint64_t data_log);

/* Add up the tree at dir. */
void adopt_space_measure(const char *dir, struct adopt_size *ret);

/* Work out what the tree at dir needs on the disk of a store, which need not exist yet. */
struct adopt_need adopt_space_need(const char *dir, const struct adopt_size *size,
				   const char *store);

/* Fail if that is more than is available.  The reason is printed. */
enum exits adopt_space_require(const struct adopt_need *need, bool moves, const char *dir,
			       const struct adopt_size *size);

/* Refuse to adopt the tree at dir if it does not fit the disk of the folder's store, which need not
 * exist yet.  The reason is printed. */
enum exits adopt_space_check(const struct adopt_record *r, const char *dir,
			     const struct adopt_size *size);

/* Print the space that the file needs, and return true.  Return false if no file is known. */
bool adopt_space_explain_unfit(const struct adopt_record *r, const struct adopt_unfit *file);

#endif
