/* SPDX-License-Identifier: MIT */
/*
 * purge_guests.h - repeat a purge in the folders of the guests, or say which it does not reach
 *
 * A guest's folder has a history of its own.  The inviting computer purges the same path there, but
 * only if all that this erases has crossed.  In any other case the folder is named, with the
 * command that lists its history and asks.
 */
#ifndef PEERFS_PURGE_GUESTS_H
#define PEERFS_PURGE_GUESTS_H

#include <jansson.h>

struct purge_guests_facts { /* about the purged path in one guest's folder */
	bool is_removed; /* the shared directory */
	bool is_lost; /* No computer can run the exchange any more. */
	bool is_examined; /* This computer runs the exchange, and has a plan for his folder. */
	bool has_history, is_begun; /* An earlier command has begun his purge. */
	bool has_entry; /* A current entry is or was there. */
	bool is_behind; /* Changes at the path may not have crossed to him. */
	bool has_own_work; /* The history may have a version that has not crossed. */
	bool is_cut_off; /* His computers are no longer members. */
};

enum purge_guests_verdict {
	PURGE_GUESTS_NO_COPY,
	PURGE_GUESTS_START,
	PURGE_GUESTS_AWAIT,
	/* The purge does not reach his folder: */
	PURGE_GUESTS_REMOVED,
	PURGE_GUESTS_LOST,
	PURGE_GUESTS_ELSEWHERE,
	PURGE_GUESTS_CUT_OFF,
	PURGE_GUESTS_BEHIND,
	PURGE_GUESTS_OWN_WORK,
	PURGE_GUESTS_VERDICTS
};

enum purge_guests_verdict purge_guests_judge(const struct purge_guests_facts *facts);

/* Start the purges for the "guests" of a plan that has been started.  Each guest gets "done".  One
 * whose purge must be awaited also gets its plan as "awaited_plan".  Each folder that is not
 * reached adds a problem.  The exchanges also forget the names of the deleted files. */
void purge_guests_start(const json_t *plan, json_t *problems);

/* Take the result of that wait, and remove "awaited_plan". */
void purge_guests_conclude(json_t *share, bool is_complete, json_t *problems);

/* Return a guest of a plan whose folder is not done, or NULL. */
const json_t *purge_guests_find_unreached(const json_t *plan);

#endif
