/* SPDX-License-Identifier: MIT */
/*
 * revert.h - undo a mass change by ordinary operations
 *
 * A revert goes through the entries of one change (alerts.h) from the last to the first.  A removed
 * file comes back as a new inode with the old manifest, so no contents are needed, and it does not
 * matter whether other devices have collected the tombstone.  A rewritten file gets a version with
 * its old manifest.  Whatever has changed since is left alone and reported.
 *
 * A trashed entry is moved back.  If the trash was emptied, its files come from the history.
 *
 * A file that is being written is left alone too, with its names.  The records of a step are
 * published together, so all of them would wait until that file is closed (oplog/outbox.h).
 *
 * A revert keeps no state on disk.  It skips what is already restored, so it can be run again after
 * an interruption.  Two devices that revert at once write equal files, which merge without conflict
 * copies.
 *
 * revert_scope.h tells the change from the author's other work.  Three more rules apply to single
 * files.  "Few" is at most a hundredth of the limit that makes a mass change.
 *
 * 1. A file that the author created under a removed name is part of the change if it took the name
 *    at once, or if most removed names were reused.  Files under new names always stay.
 * 2. A removed file stays removed if its name has been used and given up again since.
 * 3. Renames are undone only if more than a few files were both rewritten and renamed.
 */
#ifndef REVERT_H
#define REVERT_H

#include "replica/tree/view/alerts.h"

#define REVERT_LISTED 100 /* paths that are reported for each list */
#define REVERT_PATH_MAX 512

enum revert_reason {
	REVERT_RESTORED,
	/* Why an entry was left.  The list has them in this order. */
	REVERT_TAKEN, /* another file has its name, or the name of its directory */
	REVERT_EXPIRED, /* the old version is no longer known */
	REVERT_EDITED, /* the file was changed, moved or removed since */
	REVERT_SEPARATE /* it is ordinary work, by revert_scope.h */
};

struct revert_list {
	uint64_t count; /* the first REVERT_LISTED of them follow */
	struct {
		char path[REVERT_PATH_MAX]; /* from the root; a long one starts with "..." */
		enum revert_reason reason;
	} at[REVERT_LISTED];
};

struct revert_result {
	struct revert_list restored; /* the next two together */
	struct revert_list brought_back; /* the name was free */
	struct revert_list reverted; /* an existing file got its old contents */
	struct revert_list left; /* without the entries that are present as they were */
	uint64_t unchanged; /* already restored */
};

struct revert_hooks {
	void *arg;
	bool (*is_written)(void *arg, struct inode_id inode); /* it has a draft */
};

struct revert;

/* Prepare to undo the latest change of an alert.  Returns NULL if memory runs out. */
struct revert *revert_new(const struct alert *alert);
void revert_free(struct revert *r); /* accepts NULL */

/*
 * Do a bounded part of the work.  The last part emits the decision that ends the alert.  Returns
 * the errors of the emitter, ERR_NOMEM, ERR_IO or ERR_DAMAGED.
 */
enum err revert_step(struct revert *r, struct view *v, const struct emitter *emitter,
		     const struct revert_hooks *hooks) MUST_USE;
bool revert_is_done(const struct revert *r);
const struct revert_result *revert_result(const struct revert *r);

#endif
