/* SPDX-License-Identifier: MIT */
/*
 * adopt_batch.h - have the daemon create many small files at once (mount/import_batch.h)
 *
 * No function here reports an error.  A file that a batch does not take, create or name is copied
 * with ordinary system calls, and those report it.
 */
#ifndef PEERFS_ADOPT_BATCH_H
#define PEERFS_ADOPT_BATCH_H

#include "mount/import_batch.h"
#include <sys/stat.h>

/* Below this, files are copied one by one, so that each can wait for space. */
constexpr uint64_t ADOPT_BATCH_SPACE_MIN = 16U << 20;

struct adopt_batch_facts {
	const struct stat *st; /* of the original */
	const char *path;
	uid_t uid; /* of this process */
	gid_t gid;
	uint64_t free_bytes; /* that are known to be usable */
	bool is_dir_new; /* this run has made its directory */
	bool keeps_path; /* no directory above it has got another name or place */
};

enum adopt_batch_verdict {
	BATCH_TAKES,
	BATCH_NOT_A_FILE,
	BATCH_TOO_LARGE,
	BATCH_HAS_HOLES,
	BATCH_HAS_LINKS,
	BATCH_SPECIAL_MODE,
	BATCH_OTHER_OWNER,
	BATCH_TIME_OUT_OF_RANGE,
	BATCH_PATH_TOO_LONG,
	BATCH_IGNORE_RULES,
	BATCH_JOURNAL,
	BATCH_OLD_DIR,
	BATCH_OTHER_PATH,
	BATCH_LOW_SPACE,
};

/* Return BATCH_TAKES, or the reason why an entry is copied by itself. */
enum adopt_batch_verdict adopt_batch_judge(const struct adopt_batch_facts *facts);

struct adopt_batch;

struct adopt_batch *adopt_batch_new(void); /* returns NULL without memory */
void adopt_batch_free(struct adopt_batch *b); /* accepts NULL */

/* Begin a batch in the folder with this root, unless one is running.  Return true if it can take
 * another file. */
bool adopt_batch_begin(struct adopt_batch *b, int root);

/* Add a file after adopt_batch_begin() has returned true, and return its number. */
uint32_t adopt_batch_add(struct adopt_batch *b, const struct import_batch_file *file);

/* Return the inode number of a complete and verified copy without a name, or 0.  This first has
 * the daemon create the files that it has not got yet. */
uint64_t adopt_batch_inode(struct adopt_batch *b, uint32_t number);

/* Name a range of files, and return how many are known to have their names.  If the daemon has
 * crashed, later ones may have theirs too. */
uint32_t adopt_batch_name(struct adopt_batch *b, struct import_batch_range range);

/* Discard the files that have no name.  Another batch can then begin. */
void adopt_batch_end(struct adopt_batch *b);

#endif
