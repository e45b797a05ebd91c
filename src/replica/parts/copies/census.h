/* SPDX-License-Identifier: MIT */
/*
 * census.h - the tally of the whole folder, when it is repeated, and whether the folder is safe
 *
 * The owner keeps a zeroed struct census beside the replica, shows it every step, and calls
 * census_step() while a pass is running.  Times are monotonic microseconds.
 */
#ifndef CENSUS_H
#define CENSUS_H

#include "replica/parts/copies/unsent.h"

#define CENSUS_SMALL_FILES 10000
#define CENSUS_TINY_FILES 1000 /* that are counted in a few milliseconds */
#define CENSUS_LOST_MAX 10

struct census_keeper {
	struct device_id device;
	struct tally_sum sum;
};

struct census_result {
	struct tally_totals totals;
	struct unsent_count unsent;
	uint64_t in_bucket; /* bytes */
	struct wr only_on; /* struct census_keeper: the files of VERDICT_ONE_KEEPER that it has */
	struct wr large; /* struct tally_directory */
	struct wr lost; /* the first CENSUS_LOST_MAX paths of VERDICT_NO_HOLDER, each with a NUL */
	struct inode_id
		lost_files[CENSUS_LOST_MAX]; /* the same files, as far as they are counted */
	uint64_t edition; /* of the folder when the pass began */
};

struct census { /* all fields but the first four are private */
	uint64_t small_files; /* tests: replaces CENSUS_SMALL_FILES; or 0 */
	uint64_t tiny_files; /* tests: replaces CENSUS_TINY_FILES; or 0 */
	bool has_bucket; /* the owner sets it before each request */
	struct unsent unsent;

	uint64_t edition; /* it rises whenever a verdict may have changed */
	uint64_t members_mark, promises_mark; /* hashes of inputs that change without an action */
	bool has_many_files;
	bool have_members_changed; /* since the last pass began */
	uint64_t first_change_usec, last_change_usec; /* since then; 0: none */

	struct tally *pass; /* NULL unless one is running */
	struct census_result partial, last;
	struct wr partial_lacking, lacking; /* see census_report; two full copies do not clear it */
	bool has_last;
	bool has_failed; /* the previous pass ended with an error */
	uint64_t cost_usec; /* of the running pass, or else of the previous one */
	uint64_t ended_usec; /* of the previous pass, even if it failed */

	struct wr sums; /* of directories, by census_remember() */
	uint64_t sums_edition;
};

void census_fini(struct census *c);
void census_note_step(struct census *c, struct node *n, const struct event *ev,
		      const struct actions *a);

enum census_reason {
	CENSUS_GLANCE, /* a reader that starts no pass */
	CENSUS_TIMER, /* census_deadline() has come */
	CENSUS_MONITOR, /* a reader that asks again and again */
	CENSUS_PAGE, /* a monitor of a large folder, and a user of a small one */
	CENSUS_USER,
};

/* Start a pass if one is due for this reason.  Returns true if it has started one. */
bool census_request(struct census *c, struct node *n, enum census_reason reason, uint64_t now);
/* Return when to call census_request() or census_step() in the background, or UINT64_MAX. */
uint64_t census_deadline(const struct census *c);
bool census_is_running(const struct census *c);
/* Return true if a pass takes too long for a request to wait for it. */
bool census_is_large(const struct census *c);

/* Take one step of the running pass.  Returns true if that has judged a file. */
bool census_step(struct census *c, struct node *n, uint64_t now, struct tally_file *ret);
/* Add the time that a step took, and the bytes of its file that only the bucket has. */
void census_charge(struct census *c, uint64_t usec, uint64_t in_bucket);

/* Return the steps of a tally that a request may take.  A pass records all larger directories. */
uint64_t census_walk_limit(const struct census *c);

/* Return the state that the last pass has recorded for a directory, or else SYNC_UNKNOWN. */
struct census_directory {
	enum sync_state state;
	bool is_current; /* it was recorded, and the folder has not changed since */
} census_directory(const struct census *c, struct inode_id dir);

/* Return a mark for census_remember(), after census_request() and before a directory is counted. */
uint64_t census_mark(struct census *c, struct node *n);
/* Keep the totals of a directory, unless the folder has changed since the mark, or could change
 * unnoticed. */
void census_remember(struct census *c, uint64_t mark, struct inode_id dir,
		     const struct tally_totals *totals);
/* Get those totals, after census_request().  Returns false if they must be counted again. */
bool census_recall(struct census *c, struct node *n, struct inode_id dir, struct tally_totals *ret);

/* Return the uploads that the last complete pass has found, or NULL. */
const struct unsent_count *census_unsent(const struct census *c);

/* Return a number that changes whenever a sync state may have changed, after census_request(). */
uint64_t census_stamp(const struct census *c);

enum census_safety {
	CENSUS_UNKNOWN,
	CENSUS_UNSAFE, /* a file was in fewer than two places when it was counted */
	CENSUS_SAFE,
};

struct census_report {
	enum census_safety safety;
	const struct census_result *result; /* the last one, or else a partial one; borrowed */
	uint32_t copies; /* each file is on this many other keepers */
	/* struct census_keeper: the files that each keeper should have, but had not confirmed at
	 * the last count.  For this device, they are the missing bytes. */
	const struct wr *lacking;
	bool knows_lacking; /* that list is complete and current */
	bool knows_unkept; /* the result has all files that no other keeper has */
	bool needs_keeper; /* some file is assigned to no other keeper */
	bool is_outdated; /* the result is missing, or older than a change */
	bool is_large;
	bool has_everything; /* this device keeps or pins every file, and has fetched them */
	bool has_unsent_changes; /* no other member is known to have a change of this device */
	uint64_t edition; /* of the folder now */
	uint64_t progress; /* the files that the running pass has judged */
};

/* Describe the folder, after census_request().  With is_fresh, the caller has just run a whole
 * pass, so that changes during the pass do not outdate it. */
struct census_report census_report(struct census *c, struct node *n, bool is_fresh);

/* Correct a report for a device whose own store is damaged or cannot be reached. */
void census_doubt_own_copy(struct census_report *r);

#endif
