/* SPDX-License-Identifier: MIT */
/*
 * tablefile.h - the files that say which objects a store has in its bucket
 *
 * Each holds the table of one object (codec/pack_table.h), in the directory of the packs:
 *
 *	NUMBER-SIZE.table	the pack with this number and size is that object
 *	ID.unused		the object may exist, and is to be deleted
 *
 * A file is written as unused before its object is uploaded, and only renamed afterwards.  A crash
 * therefore leaves no object that the store has forgotten, and none that is both used and unused.
 */
#ifndef TABLEFILE_H
#define TABLEFILE_H

#include "codec/pack_table.h"
#include "store/usage.h"

struct tablefile {
	struct pack_table table;
	char *bytes; /* that table.entries points into */
};

#define auto_tablefile __attribute__((cleanup(tablefile_fini))) struct tablefile
void tablefile_fini(struct tablefile *f);

/* Enter the packs that have a table into usage, as remote. */
enum err tablefile_scan(int dirfd, struct usage *usage) MUST_USE;

/* Read a pack's table.  ERR_NOENT, ERR_DAMAGED. */
enum err tablefile_load(int dirfd, const struct usage_pack *pack, struct tablefile *ret) MUST_USE;

/* Read only its footer. */
enum err tablefile_load_footer(int dirfd, const struct usage_pack *pack,
			       struct pack_table *ret) MUST_USE;

/* The next four are durable on success. */

/* Write a decoded table as unused. */
enum err tablefile_prepare(int dirfd, const struct pack_table *t) MUST_USE;

/* Make that table the one of a pack. */
enum err tablefile_commit(int dirfd, const struct pack_table *t, uint32_t no) MUST_USE;

/* Write a pack's table for an object that exists.  A crash must not leave that table as unused. */
enum err tablefile_adopt(int dirfd, const struct pack_table *t, uint32_t no) MUST_USE;

/* Make a pack's table unused from now on.  A damaged one is deleted. */
enum err tablefile_retire(int dirfd, const struct usage_pack *pack) MUST_USE;

struct tablefile_unused {
	struct pack_id id;
	int64_t since_ms;
	uint64_t object_bytes;
};
/* Append a struct tablefile_unused for each unused table. */
enum err tablefile_list_unused(int dirfd, struct wr *to) MUST_USE;

/* Delete an unused table. */
enum err tablefile_forget(int dirfd, const struct pack_id *id) MUST_USE;

#endif
