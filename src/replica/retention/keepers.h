/* SPDX-License-Identifier: MIT */
/*
 * keepers.h - who keeps what, and whose promise counts
 *
 * What a device keeps stands in the roster, by its own word (MEMBER_KEEP).  When it has fetched
 * what it can, it promises in its acknowledgement: "complete through this vector, except for these
 * files".  Only keepers count as copies, so two caches cannot count on each other.
 *
 * Nor can two keepers that stop at once.  A promise names its terms: all that its author has said
 * about keeping, and every "none" of anybody.  It counts where these are the same; so one that has
 * stopped counts only on those who have heard of it, and who will therefore not count on it.
 *
 * An admin can make a helper a keeper of the whole folder (MEMBER_HELPER_KEEP).  A writer signs its
 * promise (helper_check.h).  Such a helper never relies on other keepers, so the terms of the
 * others leave it out, and stay the same as in the first release.  If it gets another role, it
 * counts only the promises that were made under its own roster.
 */
#ifndef KEEPERS_H
#define KEEPERS_H

#include "replica/oplog/stable.h"
#include "replica/retention/copy_grade.h"
#include "replica/retention/duty.h"

/* A promise names at most this many files.  If more are missing, it names their writer ids. */
#define KEEPERS_EXCLUSIONS_MAX 1024

struct keepers;
struct keepers_config { /* all borrowed */
	struct view *view;
	struct log *log;
	struct roster *roster;
	struct stable *stable;
	const struct device_id *self;
};
struct keepers *keepers_new(const struct keepers_config *c); /* NULL: no memory */
void keepers_free(struct keepers *k); /* accepts NULL */
enum keepers_news { KEEPERS_SAME, KEEPERS_OTHERS, KEEPERS_OWN }; /* whose words have changed */
enum err keepers_read(struct keepers *k,
		      enum keepers_news *ret) MUST_USE; /* the roster; ERR_NOMEM */

uint32_t keepers_wanted(const struct keepers *k); /* copies: 1 unless an admin has said so */
uint32_t keepers_others(const struct keepers *k); /* that keep anything */
/* What a device keeps, until the roster is read again; false: nothing. */
bool keepers_rule(struct keepers *k, const struct device_id *d, struct holding_rule *ret);
/* The next that this device has said yes of, or no; {0, 0} at first.  False: no more. */
bool keepers_own_next(struct keepers *k, bool yes, struct inode_id *id);

/* ---- contact ---- */

enum keepers_state {
	KEEPERS_SILENT, /* stopped; or replaced or away for seven days: see "evict --force" */
	KEEPERS_LIVING, /* its promise counts, but nothing is deleted automatically because of it */
	KEEPERS_REACHABLE /* now, directly or through a member */
};
struct keepers_contact { /* node_contact.c fills it in after each keepers_read() */
	enum keepers_state state;
	bool is_online; /* this device or one of its peers has a session with the keeper */
	bool is_replaced; /* another device has answered at its address since the last contact */
	bool is_distrusted; /* it is silent, and counts as a keeper of no file */
	bool has_ended; /* its access has; it is silent, and its promise does not count */
	int64_t last_ms; /* of the last contact; 0: unknown */
	enum store_state store;
	enum { CHECK_NONE, CHECK_ASKED, CHECK_OVERDUE, CHECK_PASSED } check; /* of its store */
	uint64_t answer_usec; /* while it is asked or overdue: when it is asked again */
};
/* Return the next other keeper, or NULL after the last.  *position is 0 at first. */
const struct device_id *keepers_next(const struct keepers *k, uint32_t *position);
struct keepers_contact *keepers_contact(struct keepers *k, const struct device_id *d); /* or NULL */
/* Count the other keepers that are at least in this state. */
uint32_t keepers_in_state(const struct keepers *k, enum keepers_state min);
/* Count those of them that have promised a file as it is here. */
uint32_t keepers_copies(struct keepers *k, struct inode_id file, enum keepers_state min);
/* Return those keepers as a set of keepers_bit().  It is valid until the keepers change. */
uint64_t keepers_promisers(struct keepers *k, struct inode_id file, enum keepers_state min);
/* Return a keeper's bit, or 0 for another device.  More than 64 keepers share bits. */
uint64_t keepers_bit(const struct keepers *k, const struct device_id *d);

/* ---- promises; those of silent keepers do not count ---- */

/* Whether a file is another device's to keep, and whether it has promised that it has it as it is
 * here.  Of a directory only the first means anything. */
enum copy_grade keepers_holds(struct keepers *k, const struct device_id *d, struct inode_id id);
/* Return true if a keeper's last promise covers a file, even if the promise is void or the keeper
 * is silent.  This is no reason to give up a copy. */
bool keepers_last_promise_covers(struct keepers *k, const struct device_id *d,
				 struct inode_id file);
/* For a file that keepers_last_promise_covers(), return true if that promise names bundles that are
 * not applied here.  They may replace the file, and the keeper may then never have received it. */
bool keepers_promise_is_ahead(struct keepers *k, const struct device_id *d, struct inode_id file);
uint32_t keepers_count(struct keepers *k, struct inode_id id); /* others that are to keep it */
/* Others whose promise reaches as far as is applied here; of_all: and who have everything. */
uint32_t keepers_current(struct keepers *k, bool of_all);
/* Count the others that have confirmed all names, though perhaps not all contents. */
uint32_t keepers_with_names(struct keepers *k);
/* Count the others that have promised the whole folder through these bundles, excluding nothing. */
uint32_t keepers_with_all(struct keepers *k, const struct vector *bundles);

/* Return true if another keeper reports that it cannot fetch the file as it is here. */
bool keepers_misses(struct keepers *k, const struct device_id *d, struct inode_id file);
/* Return the next file that keepers_misses(); *position is 0 at first.  False: no more. */
bool keepers_next_missed(struct keepers *k, const struct device_id *d, uint32_t *position,
			 struct inode_id *ret);

/*
 * Make this device's promise for the applied bundles.  It excludes the files in missing, whose keys
 * are from ids_key().  The caller owns ret->through.  Returns ERR_FULL if the exclusions do not
 * fit, or ERR_NOMEM.
 */
enum err keepers_promise(struct keepers *k, const struct map *missing,
			 struct ack_promise *ret) MUST_USE;
/* Tell whether an earlier promise of this device still covers a file. */
enum backlog_cover keepers_own_covers(struct keepers *k, const struct ack_promise *p,
				      struct inode_id file);
/* Return true if such a promise was made under the present keep rules. */
bool keepers_own_has_terms(const struct keepers *k, const struct ack_promise *p);
/* Return true if such a promise names the bundles that are applied here, or earlier ones. */
bool keepers_own_is_applied(struct keepers *k, const struct ack_promise *p);

struct keepers_interim {
	const struct device_id *keeper; /* this device or a helper */
	const struct sign_pair *signer; /* for a helper */
	uint64_t previous; /* for a helper: see struct interim */
	struct backlog *backlog; /* it must be up to date with the applied bundles */
};
/*
 * Give *promise a new interim part for the applied bundles, and the present terms.  Its base must
 * still be true, or it has no vector.  Errors leave it unchanged: ERR_FULL if the part does not
 * fit, ERR_NOTSUP if the promise is better without one, and ERR_NOMEM.
 */
enum err keepers_add_interim(struct keepers *k, const struct keepers_interim *interim,
			     struct ack_promise *promise) MUST_USE;
/* Finish a new promise for a backlog in which only failed files are left.  If it excludes whole
 * writer ids, it gets an interim part for their other files. */
void keepers_end_backlog(struct keepers *k, const struct keepers_interim *interim,
			 struct ack_promise *promise);

/* ---- helpers that are keepers ---- */

bool keepers_is_helper(const struct keepers *k, const struct device_id *d);
/* Return true if this device is such a helper, or has ever been one. */
bool keepers_was_helper(const struct keepers *k);
/* Return the ACK_TERMS entry that a promise for a helper must have, or 0 if it is not a keeper. */
uint64_t keepers_helper_terms(const struct keepers *k, const struct device_id *helper);

enum keepers_progress {
	KEEPERS_VOID, /* there is no promise, or it will never count here */
	KEEPERS_AHEAD, /* it names bundles that the helper holds, and that are not applied here */
	KEEPERS_BEHIND, /* it counts, and more is applied here */
	KEEPERS_PARTIAL, /* it covers the applied bundles, but excludes files */
	KEEPERS_COMPLETE
};
/* Compare the promise of a helper, or of another keeper, with the bundles applied here. */
enum keepers_progress keepers_progress(struct keepers *k, const struct device_id *helper,
				       const struct vector *helper_holds);

/* Tell whether a helper's promise counts, and covers a file. */
enum backlog_cover keepers_helper_covers(struct keepers *k, const struct device_id *helper,
					 struct inode_id file);
/* On a helper, return true if a writer has signed a promise without knowing the present one. */
bool keepers_is_outdated(struct keepers *k, const struct ack_promise *offered,
			 const struct ack_promise *present);

/* Make and sign the promise of a helper.  The rest is as in keepers_promise(). */
enum err keepers_sign_for(struct keepers *k, const struct device_id *helper,
			  const struct map *missing, const struct sign_pair *by,
			  struct ack_promise *ret) MUST_USE;

#endif
