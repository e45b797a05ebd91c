/* SPDX-License-Identifier: MIT */
/*
 * collect.h - one round of garbage collection, in bounded steps
 *
 * A round finds out why each stored block is here, deletes the expired rows of the history, and
 * drops the blocks that nothing needs.  It writes nothing to the journal.  The caller must end the
 * round when the roster changes or the tree is about to be rebuilt.  Errors are ERR_NOMEM, ERR_IO
 * and ERR_DAMAGED.
 */
#ifndef COLLECT_H
#define COLLECT_H

#include "replica/content/content.h"
#include "replica/retention/hold_survey.h"
#include "replica/retention/lifetime.h"
#include "replica/retention/offers.h"
#include "replica/retention/reachable.h"
#include "replica/retention/unreadable.h"
#include "replica/transfer/receipts.h"

#define COLLECT_STEP_ROWS 512 /* read or deleted in one step */

struct anticipated;
struct early_candidate;
struct early_survey;
struct history_costs_top;
struct collect_config {
	struct kv *kv;
	struct content *content;
	struct receipts *receipts;
	struct stable *stable;
	const struct anticipated *anticipated; /* optional: these blocks stay too */
	struct lifetime lifetime; /* its vector must outlive the round, like the next one */
	/* Versions outside this vector were written after all that is stable, so their manifests
	 * need not be complete. */
	const struct vector *horizon;
	int64_t today_ms; /* for history rows that are dated in the future */
	bool dry_run;
	bool force; /* last readable versions and held ones expire too */
	bool has_age; /* the user has chosen the cutoff */
	enum hold_release release;
	bool measures_lack; /* struct hold_survey_config */
	bool yields_own_history; /* disk_order.h wants it */
	enum keepers_state keeper_state; /* of the keepers whose copies may be relied on */
	bool is_purging; /* the history lacks purged versions whose blocks may still be stored */
	bool may_edit_purged; /* a member has not acknowledged the end of such a version */
	uint64_t reclaim_bytes; /* drop superseded versions, too, until so much is freed */
	/* Optional, and not with reclaim_bytes: this gets what could be thinned early.
	 * judge_early() returns false for a version that must stay, and otherwise fills in *ret,
	 * except its bytes. */
	struct early_survey *early;
	bool (*judge_early)(void *arg, const struct history_version *version,
			    const struct inode_row *removed, const struct lifetime *lifetime,
			    struct early_candidate *ret);
	void *arg;
	/* Return one of the classes of current files, for a file that has a name. */
	enum collect_class (*current)(void *arg, struct inode_id file);
	bool (*find_lost)(void *arg, const struct emptied *sides, const struct past_dir *dir,
			  struct bytes name, struct past_entry *ret); /* struct offers_config */
	enum author_state (*author_state)(void *arg, const struct device_id *author);
	bool (*is_absent)(void *arg, const struct device_id *author, int64_t *ret_contact_ms);
	/* Called for a manifest node that is needed and not here.  Set *ret_lost if no member has
	 * it, so that nothing can be found through it any more. */
	enum err (*unread)(void *arg, const struct missing *node, bool *ret_lost);
	enum err (*drop_damaged)(void *arg, const struct hash *name); /* struct reachable_hooks */
	/* Optional: called for each block of every version.  Then all manifests are needed. */
	void (*block)(void *arg, const struct hash *name);
};

struct collect_result {
	uint64_t bytes[COLLECT_CLASSES]; /* stored bytes that are left */
	uint64_t blocks; /* that were stored when the round began */
	uint64_t freed_bytes, freed_blocks;
	uint64_t expired_versions; /* deleted from the history; in a dry run, those that would be */
	/* These have expired, and only "force" erases them: */
	uint64_t expired_fallbacks; /* the last readable versions of this many files */
	uint64_t expired_held; /* stored versions that a hold covers */
	struct hold_report holds[HOLD_REPORTS_MAX];
	uint32_t holds_count;
	int64_t oldest_ms; /* the earliest date of a version within retention, or INT64_MAX */
	/* When the first of the versions and names that are left ended, or INT64_MAX.  Conflict
	 * bases and held changes do not count. */
	int64_t first_end_ms;
	struct inode_id unreadable_file; /* a file or conflict copy whose node is lost, or zeros */
	struct unreadable unread; /* the version to report, if any lacks a manifest node */
	struct unreadable unread_past; /* a replaced or deleted version that keeps blocks here */
	bool delays_purge; /* a missing manifest node or a coming edit may use purged blocks */
	bool has_suspects; /* a version has expired, but may yet become part of a mass change */
	bool has_predecessors; /* a version stays as COLLECT_PREDECESSOR, even if no block does */
	bool has_fallbacks; /* a version is spared as the last readable one of its file */
	bool lacked_receipts; /* history stays that would have gone if others had verified it */
	bool has_held; /* a hold keeps an expired version, stored here or not */
	bool has_yielded; /* a version that this keeper has ended was dropped on receipts */
	uint64_t own_history_bytes; /* stored only for versions that this keeper has ended */
	uint64_t releasable_size; /* of the expired versions that only holds keep, here or not */
	uint64_t recent_held_size; /* of the stored versions that a hold will keep once they expire
				    */
	struct hold_lack lack, helpers_lack; /* hold_survey.h */
	bool lacks_history; /* so blocks that unknown versions may need count as COLLECT_UNREAD */
	bool unpublished; /* a version is unstable because its end is not published yet */
};

struct collect;
struct collect *collect_new(const struct collect_config *config); /* NULL: no memory */
void collect_free(struct collect *c); /* accepts NULL */

/* Do a bounded part of the round.  Each dropped block gets an ACT_FREE. */
enum err collect_work(struct collect *c, struct step *s) MUST_USE;
/* Return false while the round waits for sealing or for receipts, or has ended. */
bool collect_has_work(const struct collect *c);
bool collect_has_ended(const struct collect *c);
const struct collect_result *collect_result(const struct collect *c);
/* Return the files whose history takes the most space.  It is complete once the round has ended. */
const struct history_costs_top *collect_costliest(const struct collect *c);
/* Return the bundles that must become stable for COLLECT_UNSTABLE to go.  It may be NULL. */
const struct vector *collect_awaited(const struct collect *c);

/*
 * The write barrier.  Between two calls of collect_work(), the caller reports everything that has
 * come to rely on stored blocks.  A failure is returned by the next collect_work().
 */
void collect_keep_block(struct collect *c, const struct hash *name);
void collect_keep_open_file(struct collect *c, uint64_t file);
/* The file may have other versions now.  This may be called while a record is being applied. */
void collect_touched(struct collect *c, struct inode_id file);
/* Mark the versions of the files that were touched.  Call it at the end of each step. */
void collect_end_step(struct collect *c);

#endif
