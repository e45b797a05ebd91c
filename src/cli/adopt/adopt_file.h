/* SPDX-License-Identifier: MIT */
/*
 * adopt_file.h - copy and compare the contents and attributes of one entry
 *
 * Entries are given as descriptors: readable ones for files and directories, O_PATH for the rest.
 * Functions that return an int return 0 or an errno value.
 */
#ifndef ADOPT_FILE_H
#define ADOPT_FILE_H

#include "cli/adopt/adopt_log.h"

#define ADOPT_BLOCK (1u << 20)
#define ADOPT_DIFFERENT EBADMSG /* the contents of the copy are not those of the original */

struct adopt_io {
	/* Called after each block, with the number of bytes passed.  False ends the work with
	 * EINTR. May be NULL. */
	bool (*advance)(void *arg, uint64_t bytes);
	void *arg;
	bool is_into_folder; /* Only there can a copy get the creation time of its original. */
	uint8_t original[ADOPT_BLOCK], copy[ADOPT_BLOCK];
};

struct adopt_fd_path {
	char text[32];
};

/* Return a path that leads to the inode of a descriptor, even if that is a symbolic link. */
struct adopt_fd_path adopt_file_path(int fd);

/* Open an entry of the given type without following it.  flags are added for a regular file. */
int adopt_file_open(int dir, const char *name, mode_t type, int flags);

/* Return the number of bytes that a file has outside its holes. */
uint64_t adopt_file_data_bytes(const struct stat *st);

bool adopt_file_same_time(struct timespec a, struct timespec b);

/* Copy a regular file into an empty one, keep its holes, and read each block back.
 * path is its path in a folder, or NULL if the copy is not in one. */
int adopt_file_copy(struct adopt_io *io, int original, const struct stat *st, int copy,
		    const char *path, uint64_t *checksum);

/* Read a regular file of at most ADOPT_BLOCK bytes into io->original, and get its creation time
 * or 0.  Returns EOPNOTSUPP if it has extended attributes. */
int adopt_file_load(struct adopt_io *io, int original, const struct stat *st, uint64_t *checksum,
		    uint64_t *birth_ns);

/* Compare the type and contents of two entries.  checksum receives that of the original. */
int adopt_file_compare(struct adopt_io *io, int original, int copy, uint64_t *checksum);

/* Read a regular file for its checksum. */
int adopt_file_checksum(struct adopt_io *io, int dir, const char *name, const struct stat *st,
			uint64_t *ret);

/* Return true if the entry still is the original that an item describes.  If only its ctime has
 * changed, as it does when another hard link is removed, the contents decide. */
bool adopt_file_is_unchanged(struct adopt_io *io, int dir, const char *name, const struct stat *st,
			     const struct adopt_item *item);

/*
 * Give a copy the times and mode in want, and the owner and extended attributes of its original.
 * is describes the copy.  *lost names an attribute that the copy cannot have, or becomes NULL.
 */
int adopt_file_set_attributes(struct adopt_io *io, int original, const struct stat *want, int copy,
			      const struct stat *is, const char **lost);

/* Name the owner or an extended attribute of the original that the copy lacks, or return NULL. */
const char *adopt_file_lost_attribute(struct adopt_io *io, int original, int copy);

#endif
