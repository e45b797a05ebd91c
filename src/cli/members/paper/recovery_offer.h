/* SPDX-License-Identifier: MIT */
/* recovery_offer.h - offer the recovery paper during set-up */
#ifndef PEERFS_RECOVERY_OFFER_H
#define PEERFS_RECOVERY_OFFER_H

#include "person/paper_need.h"
#include <jansson.h>

struct recovery_facts { /* of one folder, after a command has given folders to another device */
	bool is_watched; /* by a person, and the words would not end up in a file */
	bool is_admin, has_key;
	enum paper_need need;
	bool was_paper_offered; /* on this computer, for any folder that it still has */
	bool was_offered; /* a key of its own, for this folder */
	bool is_given; /* by this command */
	bool is_run_by_team; /* it has other people, and a second admin */
};

enum recovery_verdict { RECOVERY_NOTHING, RECOVERY_PAPER, RECOVERY_KEY };

struct recovery_decision {
	enum recovery_verdict verdict;
	const char *reason;
};

/* Decide whether set-up offers the user's paper for a folder, or a key of its own. */
struct recovery_decision recovery_offer_decide(const struct recovery_facts *facts);

/* Offer one page with the keys that are due.  Call it at the end of a command that has invited to,
 * or has offered, the folders in an array of names.  A failure is a warning. */
void recovery_offer_if_due(const json_t *given);

/* Show such a page for one folder, with a key that is not the user's paper. */
void recovery_offer_own_key(const char *name);

#endif
