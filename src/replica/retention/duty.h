/* SPDX-License-Identifier: MIT */
/*
 * duty.h - have all contents of some part of the tree: what is pinned, kept, or was asked for
 *
 * A duty is told which files and directories to look at, and looks at a few in each step.  What a
 * file lacks is wanted, and the file is looked at again when that has come; so when there is
 * nothing to look at and nothing is awaited, only the files that have failed or are
 * postponed are missing.  A postponed file waits for an unmetered connection (transfer/metered.h).
 * Errors: ERR_NOMEM, ERR_IO.
 */
#ifndef DUTY_H
#define DUTY_H

#include "base/map.h"
#include "replica/retention/backlog.h"
#include "replica/transfer/fetch.h"
#include "replica/tree/query/holding.h"

#define DUTY_WANTS_MAX 12288 /* pieces awaited; it goes on when a quarter of them have come */
#define DUTY_LOOKS 1024 /* at files and pieces, in one step */
#define DUTY_RETRY_MIN_USEC (2u * 1000 * 1000) /* for what nobody had; it doubles */
#define DUTY_RETRY_MAX_USEC (600u * 1000 * 1000)

struct duty;
struct duty_config {
	struct kv *kv;
	struct view *view;
	struct fetch *fetch;
	enum fetch_class class;
	enum metered_purpose purpose;
	uint8_t number; /* the low byte of its waiters' ids */
	bool once; /* nothing is asked for twice */
	bool has_lanes; /* files are ordered by a backlog, and class is the first of LANES */
	void *arg;
	bool (*covers)(void *arg, struct inode_id id); /* it is part of it; NULL: all is */
	void (*relies)(void *arg, const struct hash *name); /* on a piece that is here */
	/* Optional: called for each block of a file that has just become wanted. */
	void (*wanted)(void *arg, struct inode_id file, const struct hash *name);
	/* Optional: return true if every file is covered, wherever it is.  duty_add() then reads no
	 * directory, except during a walk, so the first walk must begin with duty_add_below(). */
	bool (*covers_all)(void *arg);
	/* For a keeper, with has_lanes.  A file that its promise covers is skipped. */
	enum backlog_cover (*cover)(void *arg, struct inode_id file);
	/* Optional, with has_lanes: return true if blocks of such a file may be requested now. */
	bool (*has_space)(void *arg, bool is_small_file);
	/* Optional: report about how many bytes have arrived for a file, when an attempt ends. */
	void (*fetched)(void *arg, struct inode_id file, uint64_t bytes);
	/* Optional: list the versions to fetch, in place of holding_file(). */
	enum err (*versions)(void *arg, struct inode_id id, struct holding_file *ret);
};
struct duty *duty_new(const struct duty_config *c); /* NULL: no memory */
void duty_free(struct duty *d); /* accepts NULL */

enum err duty_add(struct duty *d, struct inode_id id) MUST_USE; /* a directory: with all below it */
enum err duty_add_below(struct duty *d,
			struct inode_id dir) MUST_USE; /* if it is not covered itself */
/* Return true if the last attempt found no connected device with all of the file. */
bool duty_has_failed(const struct duty *d, struct inode_id id);
/* Return true if a duty with lanes has found or fetched all blocks of a file that it covers. */
bool duty_has_finished(const struct duty *d, struct inode_id file);
/* Advance *id, which is {0, 0} at first, to the next such file.  Returns false after the last. */
bool duty_next_failed(const struct duty *d, struct inode_id *id);
const struct map *duty_failed(const struct duty *d); /* all such files, by ids_key() */
/* Return true if a file is postponed.  A duty with the flag "once" drops such files. */
bool duty_is_postponed(const struct duty *d, struct inode_id id);
/* Advance *id, which is {0, 0} at first, to the next such file.  Returns false after the last. */
bool duty_next_postponed(const struct duty *d, struct inode_id *id);
/* Return the backlog of a duty with lanes.  It is up to date unless duty_deadline() is 0. */
struct backlog *duty_backlog(const struct duty *d);
/* Find the next file for which blocks are awaited, oldest first.  *position is 0 at first.  Returns
 * false after the last. */
bool duty_next_awaited(const struct duty *d, uint64_t *position, struct inode_id *ret);
void duty_forget(struct duty *d, struct inode_id id); /* Do not retry the file. */
void duty_settled(struct duty *d, struct step *s, uint64_t waiter, enum err err); /* WAITER_DUTY */
/* Return true if a waiter of a duty with lanes wants a block of a small file. */
bool duty_waits_for_small(const struct duty *d, uint64_t waiter);
void duty_retry(struct duty *d); /* somebody new may have what nobody had */
void duty_resume(struct duty *d); /* like duty_retry(), but only if files are postponed */
enum err duty_work(struct duty *d, struct step *s) MUST_USE;
uint64_t duty_deadline(const struct duty *d); /* of duty_work() */

struct duty_state {
	bool busy; /* it looks, or awaits pieces */
	uint64_t awaited; /* pieces */
	uint64_t failed; /* files of which nobody who is connected has all */
	uint64_t files; /* for which pieces are awaited */
	uint64_t postponed; /* files */
	uint64_t failed_changes; /* rises whenever the set of failed files may have changed */
};
struct duty_state duty_state(const struct duty *d);
/* Return true if files may be missing besides those that have failed. */
bool duty_is_unfinished(const struct duty *d);
/* Return true if a missing block is not requested, because has_space() refuses it. */
bool duty_waits_for_space(const struct duty *d);

#endif
