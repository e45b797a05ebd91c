/* SPDX-License-Identifier: MIT */
/*
 * working_set.h - keep the files that were used on this device recently up to date
 *
 * When such a file changes on another device, its new version is fetched in the background.  The
 * errors of all functions are ERR_NOMEM and ERR_IO, unless others are named.
 */
#ifndef WORKING_SET_H
#define WORKING_SET_H

#include "replica/retention/duty.h"

/* The size of a use or an eviction, at the start of a row and of a J_USED entry. */
constexpr size_t WORKING_SET_USE_BYTES = 40;

struct working_set;
struct working_set_config {
	struct duty_config duty; /* covers, relies and fetched are not used */
	struct step *step; /* always holds the running step */
	/* Return true if the inode is pinned or kept, so that it is fetched anyway.  The argument
	 * of both functions is duty.arg. */
	bool (*is_held)(void *arg, struct inode_id id);
	void (*relies)(void *arg, const struct hash *name);
};

/* Create a working set that is turned off.  Returns NULL if there is no memory. */
struct working_set *working_set_new(const struct working_set_config *config);
void working_set_free(struct working_set *set); /* accepts NULL */

/* Return the background download, for duty_settled() and duty_retry().  It is borrowed. */
struct duty *working_set_duty(struct working_set *set);

/* Set the time for which a use counts, and the space that downloads may take. */
void working_set_configure(struct working_set *set, const struct working_set_policy *policy);

/* Set what the downloads of one file may cost between two opens (rewritten.h). */
void working_set_limit_rewrites(struct working_set *set, const struct rewritten_policy *policy);

/* Advance *id, which is {0, 0} at first, to the next file that is outdated because of that limit.
 * Returns false after the last. */
bool working_set_next_rewritten(struct working_set *set, struct inode_id *id);

/* Examine all files of the set again, because the tree was rebuilt. */
void working_set_rescan(struct working_set *set);

/* Return true if a use of the file would have to be recorded.  Most uses do not. */
bool working_set_needs_use(struct working_set *set, struct inode_id file);

/* Record that a program has opened or created the file.  This may write to the journal. */
enum err working_set_use(struct working_set *set, struct inode_id file) MUST_USE;

/* Fetch the rest of a file that has a recent use.  This may write to the journal.  Returns
 * ERR_NOENT if nothing is missing, or so much that it is large or would need an eviction. */
enum err working_set_complete(struct working_set *set, struct inode_id file) MUST_USE;

/* Return true if a file lacks contents, and their download can proceed now. */
bool working_set_is_fetching(struct working_set *set, struct inode_id file);

/* Record that a program has renamed a file to that location.  This may write to the journal. */
enum err working_set_renamed(struct working_set *set, const struct place *to) MUST_USE;

/* Report that another device has changed or moved an inode. */
enum err working_set_touched(struct working_set *set, struct inode_id id) MUST_USE;

/* Report that a block of that size was stored, for whatever reason. */
void working_set_stored(struct working_set *set, uint32_t bytes);

/* Return true if the file was used recently, or is in a git repository that was. */
bool working_set_contains(struct working_set *set, struct inode_id file);

/* Do the same, but return false if the only use was to create the file, as a copy or an adoption
 * does. */
bool working_set_was_opened(struct working_set *set, struct inode_id file);

/* Take the file out of the set until its next use.  A git repository leaves as a whole. */
enum err working_set_remove(struct working_set *set, struct inode_id file,
			    bool may_journal) MUST_USE;

struct working_set_cursor { /* len is 0 at first */
	uint8_t key[2 + INODE_ID_LEN + NAME_BYTES_MAX];
	size_t len;
};
/* Delete some rows of names that no longer exist.  Returns ERR_AGAIN if it must be called again. */
enum err working_set_forget_names(struct working_set *set, struct working_set_cursor *at) MUST_USE;

/* Replay the use that an own record implies: a write at time ms, or a new name if ms is 0. */
enum err working_set_replay_change(struct working_set *set, struct inode_id id,
				   int64_t ms) MUST_USE;
/* Return false if a J_USED entry is outdated, its file is gone, or an own record implies it. */
bool working_set_needs_entry(struct working_set *set, struct bytes body,
			     bool (*is_published_here)(void *arg, struct dot dot), void *arg);
/* Replay a J_USED entry.  Returns ERR_DAMAGED if it is malformed. */
enum err working_set_replay(struct working_set *set, struct bytes body) MUST_USE;

/*
 * Do a bounded amount of work.  This may write to the journal.  *ret_evict receives the number of
 * bytes that the caller should now evict from files outside the set, which is usually 0.
 */
enum err working_set_work(struct working_set *set, uint64_t *ret_evict) MUST_USE;

/* Return the monotonic time at which working_set_work() is due, or UINT64_MAX. */
uint64_t working_set_deadline(const struct working_set *set);

struct working_set_state {
	bool fetching; /* a download can make progress */
	uint64_t unavailable; /* outdated files that no connected device has */
	uint64_t no_space; /* outdated files that do not fit */
};
struct working_set_state working_set_state(const struct working_set *set);

#endif
