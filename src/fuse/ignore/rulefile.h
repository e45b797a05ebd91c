/* SPDX-License-Identifier: MIT */
/*
 * rulefile.h - one file of ignore rules, as it was last read
 *
 * The caller serializes the calls for a file, and does not hold the lock of the trees.
 */
#ifndef RULEFILE_H
#define RULEFILE_H

#include "base/ignore.h"
#include "fuse/ignore/trees.h"

#define RULEFILE_WAIT_MS 2000 /* for contents that are on another device, once for each version */
#define RULEFILE_READ_MAX (IGNORE_BYTES_MAX + 1) /* one more shows that a file is too large */
#define RULEFILE_PROBLEM_MAX 160

/* The file that has a name at some moment.  It is zeroed if there is none. */
struct rulefile_version {
	struct inode_id inode, file; /* as in struct shown */
	struct dot dot;
	bool is_unsealed; /* it is being written, so the dot does not identify its contents */
	bool is_no_file; /* a directory or a symbolic link has the name */
};

/* A zeroed struct is a file that does not exist. */
struct rulefile {
	struct ignore *list; /* NULL if it has never been read */
	struct wr text;
	struct rulefile_version read; /* the version that text is from */
	enum err error; /* why a newer version could not be read */
	struct rulefile_version absent; /* that version */
	uint64_t wait_until_usec; /* until then, decisions wait for its contents */
	bool is_removed; /* the file is gone, and its last rules still apply */
	uint64_t logged; /* a hash of the last problem that was logged */
};

enum rulefile_change {
	RULEFILE_SAME,
	RULEFILE_NEW_VERSION, /* with the same text */
	RULEFILE_NEW_TEXT
};

void rulefile_fini(struct rulefile *f);

/* Find the file that a directory shows under a name.  The caller holds the lock of the trees. */
struct rulefile_version rulefile_find(struct trees *t, struct inode_id dir, const char *name);
/* Describe an entry.  The caller holds the lock of the trees. */
struct rulefile_version rulefile_version_of(struct trees *t, const struct shown *s);

bool rulefile_exists(const struct rulefile_version *v);

/* Read up to RULEFILE_READ_MAX bytes of a file.  Returns ERR_AGAIN if they are not all here. */
enum err rulefile_read(struct host *h, struct inode_id inode, uint8_t *buf, uint32_t *len) MUST_USE;
/* Read up to max bytes in the same way. */
enum err rulefile_read_some(struct host *h, struct inode_id inode, uint8_t *buf, uint32_t max,
			    uint32_t *len) MUST_USE;

/* Replace the rules.  On ERR_NOMEM they stay as they were. */
enum err rulefile_set(struct rulefile *f, struct bytes text,
		      const struct rulefile_version *v) MUST_USE;

/* Read version v unless it has been read.  If that fails, keep the rules, set f->error, and start
 * to fetch the contents. */
enum rulefile_change rulefile_update(struct rulefile *f, struct trees *t,
				     const struct rulefile_version *v);

/* Note that a directory has no shared rule file.  Returns true if the last rules still apply,
 * because git and other tools remove such a file in passing.  Emptying it ends them. */
bool rulefile_outlive(struct rulefile *f, struct trees *t, struct inode_id dir);

/* Ask again for the contents of a version that could not be read. */
void rulefile_fetch(const struct rulefile *f, struct trees *t);

/* Write why the file does not apply in full to ret and return true, or return false. */
bool rulefile_problem(const struct rulefile *f, char ret[RULEFILE_PROBLEM_MAX]);

/* Return true if the file has a problem that has not been logged, and mark it as logged. */
bool rulefile_take_problem(struct rulefile *f, char ret[RULEFILE_PROBLEM_MAX]);

void rulefile_log(struct trees *t, const char *path, const char *problem);

#endif
