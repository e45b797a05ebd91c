/* SPDX-License-Identifier: MIT */
/* toolfile.h - the table of the lock, swap and cache names that programs use */
#ifndef PEERFS_TOOLFILE_H
#define PEERFS_TOOLFILE_H

#include "base/bytes.h"

/* Each kind says what peerfs does with such a name, and why.  A query takes a set of kinds. */
enum toolfile_kind {
	/* It comes and goes with each edit, so lists of the history leave it out. */
	TOOLFILE_SCRATCH = 1 << 0,
	/* Lists leave it out too.  Its conflict copy is removed, because the office suite would
	 * never find it.  These rows are frozen. */
	TOOLFILE_OFFICE_LOCK = 1 << 1,
	/* It has the earlier contents of its subject, so it stays local if that is ignored. */
	TOOLFILE_BACKUP = 1 << 2,
	/* A database locks it along with its subject, so a forced release ends both locks. */
	TOOLFILE_DATABASE_LOCK = 1 << 3,
	/* In a git directory it stays local, because it would stop git on other devices. */
	TOOLFILE_GIT_LOCK = 1 << 4,
	/* It stays local for the same reason, but only at the top of a git directory. */
	TOOLFILE_GIT_GC_LOCK = 1 << 5,
	/* git holds it during a checkout, so the removals of its holder raise no alert. */
	TOOLFILE_GIT_INDEX_LOCK = 1 << 6,
	/* Even reading a repository writes it, so it is no work of either side of a conflict. */
	TOOLFILE_HG_CACHE = 1 << 7,
	/* Reading writes it too, but it cannot be rebuilt, so it follows the chosen side. */
	TOOLFILE_HG_DIRSTATE = 1 << 8,
	/* A tool can make all of this directory again, so no change in it raises an alert. */
	TOOLFILE_CACHE_DIR = 1 << 9,
	/* People use this name too, so it means build output only in a software project. */
	TOOLFILE_OUTPUT_DIR = 1 << 10,
	/* A compiler can make it again, so it raises no alert. */
	TOOLFILE_OUTPUT_FILE = 1 << 11,
	/* A program reads it once and rewrites it all day, so its saves make no conflict copies. */
	TOOLFILE_STATE = 1 << 12,
	/* Readers write it too, so it is on a read-only disk while another device has locked it. */
	TOOLFILE_LMDB_LOCK = 1 << 13,
	/* A file manager makes it again when needed, so it is no reason to keep a directory. */
	TOOLFILE_CLUTTER = 1 << 14,
	/* peerfs writes it and removes it at once, so lists of the history leave it out.  If it
	 * stays, edits to it are protected like those to any other file. */
	TOOLFILE_LISTING = 1 << 15,
};

/* The lock of LevelDB and RocksDB covers its whole directory, if the marker is there too. */
#define TOOLFILE_LEVELDB_LOCK "LOCK"
#define TOOLFILE_LEVELDB_MARKER "CURRENT"

struct toolfile {
	const char *pattern; /* with at most one asterisk, which matches the *subject* */
	enum toolfile_kind kind;
	uint64_t max_size; /* a larger file is the user's own */
};

/* Return the first row of one of the kinds that matches a name, or NULL. */
const struct toolfile *toolfile_find(struct bytes name, unsigned kinds);

static inline bool toolfile_is(struct bytes name, unsigned kinds)
{
	return toolfile_find(name, kinds) != NULL;
}

/* Return the subject of a name, such as "a" for "a~".  It is empty if no row matches. */
struct bytes toolfile_subject(struct bytes name, unsigned kinds);

/* Return true if a name is longer than another one, and contains all of it except a leading dot.
 * Backups lengthen a name, in too many ways for a table.  Saves and downloads shorten it. */
bool toolfile_is_longer_form(struct bytes name, struct bytes of);

/* Return true if a name suggests that its file will be renamed as soon as it is complete.
 * A wrong "true", as for "template", only makes the file leave a little later. */
bool toolfile_looks_temporary(struct bytes name);

/* Return "a" for a name such as ".a.Xy12Zw", under which rsync receives a file, or else nothing.
 * The name alone proves nothing: ".env.sample" has that form, too. */
struct bytes toolfile_rsync_subject(struct bytes name);

/* Return the next row of one of the kinds, or NULL at the end.  Pass NULL for the first row. */
const struct toolfile *toolfile_next(const struct toolfile *previous, unsigned kinds);

/* Return the part of a row's pattern before the asterisk. */
struct bytes toolfile_prefix(const struct toolfile *row);

#endif
