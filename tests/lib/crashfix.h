/* SPDX-License-Identifier: MIT */
/* crashfix.h - a folder under witness.c: operations of a program on it, and what it shows */
#ifndef CRASHFIX_H
#define CRASHFIX_H

#include "codec/record.h"
#include "folder/host.h"
#include "witness.h"

/* A folder in a place of its own, stopped, with the files a and b, and the folder d; removed at the
 * end. */
void crashfix_make(void);
void crashfix_remove(void);
const char *crashfix_store(void);
enum err crashfix_open(struct host **ret);
enum err crashfix_open_with(struct host_config c,
			    struct host **ret); /* fills in store and device */

enum operation {
	DO_CREATE,
	DO_WRITE,
	DO_FSYNC,
	DO_RENAME,
	DO_UNLINK,
	DO_MKDIR,
	DO_LINK,
	DO_TRUNCATE,
	DO_CLOSE,
	OPERATIONS
};
extern const char *const crashfix_names[OPERATIONS];
struct program { /* zeroed: nothing is open */
	struct host *h;
	uint64_t file;
	struct inode_id inode; /* of the file that was last made, or of a; zeros: unknown yet */
	const char *name;
};
/* ERR_EXIST, ERR_NOENT: it means nothing here.  ERR_AGAIN: closed, but not sealed in time. */
extern unsigned crashfix_patience_ms;
enum err crashfix_do(struct program *p, enum operation what);

/* All that the folder shows, a line for each name; a file that cannot be read says why. */
void crashfix_show(struct host *h, char *to, size_t size);

/*
 * Kill the daemon and cut the power after each of the calls [from, to] that witness.c has noted,
 * and run check() on each resulting store in a process of its own.  No folder may be open.  A power
 * cut takes everything that was not synced, only the names, only the pages, and random parts.
 * With PEERFS_SAMPLE=1, only some of the states before the last call are checked.
 */
struct exploration {
	size_t from, to;
	bool (*check)(void *arg, size_t calls, bool power_cut); /* returns false for a bad state */
	void *arg;
	unsigned random_cuts; /* for each call */
	bool quiet; /* a bad state is expected */
};
/* Returns the number of different states, or -1 at the first bad one. */
int crashfix_explore(const struct exploration *x);

#endif
