/* SPDX-License-Identifier: MIT */
/*
 * callers.h - the processes that read absent bytes: which are polite, which read too many files
 *
 * A request names the thread that made it; /proc tells the rest.  One that cannot be seen there is
 * neither polite nor counted.  Any thread; times are those of clock_usec().
 */
#ifndef CALLERS_H
#define CALLERS_H

#include "base/ids.h"
#include "fuse/programs.h"
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define CALLERS_NAME (PROGRAMS_NAME_MAX + 1)
#define CALLERS_MAX 64 /* processes that are counted at a time; the one with fewest makes room */
#define CALLERS_MINUTE_USEC UINT64_C(60000000)

struct caller {
	pid_t pid; /* of the process; 0: unknown */
	pid_t parent; /* 0: unknown */
	char name[CALLERS_NAME];
	enum program_rule rule; /* for that name */
	bool polite; /* its reads of absent bytes fail at once instead of fetching */
	bool is_scanner; /* it cannot open a file that has absent bytes */
	uint64_t files; /* callers_slowed(): since the minute began in which it read too many */
};

/* The reads that wait for other devices. */
#define CALLERS_READS_MAX 10
struct caller_read {
	struct inode_id file;
	struct caller who;
	uint64_t since_usec;
};
struct caller_reads {
	uint64_t total; /* requests of the kernel, including its read-ahead */
	uint32_t count;
	struct caller_read at[CALLERS_READS_MAX]; /* one for each file and process, oldest first */
};

struct callers;
struct process_id;
/* polite: names beside the built-in ones, separated by commas, or NULL; copied.  files_max: absent
 * files a minute that one process may read; 0: any number.  NULL: no memory. */
struct callers *callers_new(const char *polite, uint32_t files_max);
void callers_free(struct callers *c); /* accepts NULL */

/* Whose thread that is.  It is polite by its own name or by that of its process. */
void callers_find(const struct callers *c, pid_t thread, struct caller *ret);
/* Return a number, never 0, for the program that a thread belongs to.  The sandbox hides the
 * executable, so a program is a user's processes of one name. */
uint64_t callers_program(struct callers *c, pid_t thread, uid_t user, uint64_t now);
/* Return that number with the thread's process.  The parent is 0 unless it has the same name. */
struct process_id callers_process(struct callers *c, pid_t thread, uid_t user, uint64_t now);
/* Return is_scanner or polite of a thread's process.  They are cheaper than callers_find(). */
bool callers_is_scanner(struct callers *c, pid_t thread, uint64_t now);
bool callers_is_polite(struct callers *c, pid_t thread, uint64_t now);
/* Return true if such a number stands for tar. */
bool callers_is_tar(uint64_t program, uid_t user);
/* Return true if it stands for a shell. */
bool callers_is_shell(uint64_t program, uid_t user);
/* It has met one more absent file.  With too many it is slowed, until it has met none for a minute.
 */
void callers_count(struct callers *c, const struct caller *who, uint64_t now);
/* When that thread may have the file that it opens: now, unless its process is slowed, whose opens
 * take turns, files_max a minute.  Costs nothing while nobody is. */
uint64_t callers_turn(struct callers *c, pid_t thread, uint64_t now);
/* Those that are slowed and still there, room at most; how many. */
unsigned callers_slowed(struct callers *c, uint64_t now, struct caller *ret, unsigned room);

#endif
