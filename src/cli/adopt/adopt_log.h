/* SPDX-License-Identifier: MIT */
/*
 * adopt_log.h - what an adoption has put into the folder so far
 *
 * The log tells a later run which entries to leave alone, because the user may since have edited or
 * deleted their copies.  Functions that return an int return 0 or an errno value.
 */
#ifndef ADOPT_LOG_H
#define ADOPT_LOG_H

#include "base/bytes.h"
#include <sys/stat.h>

enum adopt_stage {
	ADOPT_UNSEEN,
	ADOPT_INTENDED, /* the copy may or may not have been given its name */
	ADOPT_PLACED, /* the copy has been in the folder */
	ADOPT_FINISHED, /* a directory has also been given its attributes */
};

struct adopt_key {
	uint8_t bytes[16];
};

struct adopt_item {
	uint8_t stage; /* enum adopt_stage */
	uint8_t variant; /* of the copy's name: see adopt_dirs_name() */
	bool created; /* false if the folder had an equal entry already */
	uint32_t mode; /* this and the next five describe the original when it was copied */
	uint64_t inode, size, checksum;
	struct timespec atime, mtime, ctime;
	uint64_t copy_inode; /* 0 if unknown */
	int64_t created_ms; /* of the copy of a directory, by the wall clock */
};

struct adopt_log;

/*
 * Read the log in fd, and start a new run in it.  The caller keeps fd open.  If fd is -1, the log
 * is kept in memory only.
 *
 * Items that were written for another folder ID are dropped.  Items that their run has not
 * committed go back to ADOPT_INTENDED.  The folder may have lost them in a power cut, or in a
 * restart after a failed write.
 */
int adopt_log_open(int fd, const char *folder_id, struct adopt_log **ret);

/* Like adopt_log_open(), but keep all new items in memory.  This works on a full disk. */
int adopt_log_load(int fd, const char *folder_id, struct adopt_log **ret);

void adopt_log_close(struct adopt_log *log); /* accepts NULL */

bool adopt_log_is_empty(const struct adopt_log *log);

/* Return the key of the entry at a path that is relative to the source directory. */
struct adopt_key adopt_log_path_key(const char *path);

/* Return the key that all hard links of one version of a file share. */
struct adopt_key adopt_log_link_key(uint64_t volume, const struct stat *st);

/* Return an item that describes an original. */
struct adopt_item adopt_log_describe(const struct stat *st);

/* Look up an item; its stage is ADOPT_UNSEEN if there is none.  *text, unless text is NULL, stays
 * valid until the key is put again. */
struct adopt_item adopt_log_get(const struct adopt_log *log, struct adopt_key key,
				const char **text);

/* Append an item with a text, which may be "".  It survives the end of the process. */
int adopt_log_put(struct adopt_log *log, struct adopt_key key, const struct adopt_item *item,
		  const char *text);

/* Make all items survive a power cut. */
int adopt_log_sync(struct adopt_log *log);

/* Note that the folder has been synced since the last item was put. */
int adopt_log_commit(struct adopt_log *log);

#endif
