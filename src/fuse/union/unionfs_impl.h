/* SPDX-License-Identifier: MIT */
/* unionfs_impl.h - the state that the modules behind unionfs.h share */
#ifndef UNIONFS_IMPL_H
#define UNIONFS_IMPL_H

#include "base/hashtable.h"
#include "fuse/cache/context.h"
#include "fuse/cache/lists.h"
#include "fuse/cache/notify.h"
#include "fuse/ignore/rules.h"
#include "replica/claims.h"

#define UNIONFS_COPY_BYTES (1u << 20) /* of a file that is copied to the other tree, at a time */

struct unionfs {
	struct host *host; /* the shared tree's */
	struct trees *trees;
	struct rules *rules;
	_Atomic uint64_t own; /* this device's incarnation in the shared tree; 0: not known yet */

	/* Borrowed from the mount. */
	struct nodes *nodes;
	struct lists *lists;
	struct notify *notify;
	struct ledger *ledger;
	pthread_rwlock_t *turns;

	_Atomic uint32_t checkout_threads[31]; /* unionfs_checkouts.c */

	/* route.c.  The lock is taken after turns, and before the lock of the trees. */
	pthread_mutex_t twins_lock;
	struct vacated { /* the name that a thread gave up last */
		uint64_t place, until_usec;
		bool private;
	} vacated[64];
	_Atomic uint64_t watched[4096]; /* route_watch(): one bit for each hash of a place */
	_Atomic bool may_be_misplaced; /* a watched place has changed since relocate.c looked */
	_Atomic uint64_t relocate_after_usec;

	/* cross.c */
	_Atomic uint64_t synced[64]; /* by inode: the highest op of a synced ignored file */
	pthread_mutex_t originals_lock; /* no lock is taken after it */
	struct hashtable originals; /* the entries that are being copied, by inode */
	_Atomic size_t originals_count;

	struct kept_copies *kept_copies; /* kept_copies.c */

	/* unionfs_claims.c */
	struct claims claims; /* under the folder lock */
	uint64_t refused[32], refusals; /* a ring of the locks that have refused a change */
	_Atomic bool claims_are_current, has_claims, modes_are_stale;

	/* unionfs_personal.c */
	_Atomic bool personal_is_reviewed, personal_is_complete; /* otherwise that work is due */
	int64_t personal_start_ms; /* the wall time at which the mount began */
	uint64_t personal_losses; /* only for the thread of the rules */

	/* fill_judge.c */
	_Atomic bool judges_fills;
	struct fill_judge *fill_judge;

	/* unionfs_rules.c */
	pthread_rwlock_t users;
	_Atomic bool is_stopping;
	pthread_mutex_t survey_lock; /* taken before turns */
	struct rules_survey *survey;
};

#endif
