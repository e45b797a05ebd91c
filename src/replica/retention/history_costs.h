/* SPDX-License-Identifier: MIT */
/*
 * history_costs.h - add up old versions by file, and find the files with the most bytes
 *
 * A program that saves by a rename makes a new inode for each version.  All of them count for the
 * file that has replaced them last.  Add the versions, and then call history_costs_step() until it
 * ends.  Errors are ERR_NOMEM, ERR_IO and ERR_DAMAGED.
 */
#ifndef PEERFS_HISTORY_COSTS_H
#define PEERFS_HISTORY_COSTS_H

#include "replica/tree/history/history.h"

constexpr uint32_t HISTORY_COSTS_FILES = 8;

struct history_cost {
	struct inode_id file;
	uint64_t bytes, versions;
	/* The last name of a file that was deleted; name_len is 0 for any other. */
	struct inode_id parent;
	uint16_t name_len;
	uint8_t name[NAME_BYTES_MAX];
};

struct history_costs_top { /* a zeroed struct is empty */
	struct history_cost at[HISTORY_COSTS_FILES]; /* the most bytes first */
	uint32_t count;
	uint64_t files; /* including those that are not listed */
};

struct history_costs;
struct history_costs *history_costs_new(struct view *v); /* NULL: no memory */
void history_costs_free(struct history_costs *c); /* accepts NULL */

enum err history_costs_add(struct history_costs *c, struct inode_id inode, uint64_t bytes,
			   uint64_t versions) MUST_USE;
/* Read about one row.  Returns ERR_NOENT once the result is complete. */
enum err history_costs_step(struct history_costs *c) MUST_USE;
const struct history_costs_top *history_costs_result(const struct history_costs *c);

/* Write the path of a file from the folder's root, without a leading slash.  For a deleted file in
 * a deleted directory, that is only its name.  Returns false if it has none. */
bool history_costs_path(struct view *v, const struct history_cost *cost, char *ret, size_t size);

#endif
