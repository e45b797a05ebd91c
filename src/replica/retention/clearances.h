/* SPDX-License-Identifier: MIT */
/*
 * clearances.h - the ranges of a log on whose replaced versions no member can build
 *
 * A keeper derives a *clearance* from the answers of the present members
 * (parts/gc/node_exposure.h).  It covers each version that one writer has both written and ended
 * within a range of bundles.  The present members have acknowledged the end.  The absent ones have
 * not been sent the beginning, and get a notice before it.
 *
 * Neither fact can be undone, so a clearance outlasts restarts and lost connections.  The answers
 * do not: after such an event, a device no longer knows what it has sent to whom.  A keeper
 * therefore asks before its disk is full.
 *
 * This module only calculates.
 */
#ifndef PEERFS_CLEARANCES_H
#define PEERFS_CLEARANCES_H

#include "base/vector.h"

/* Each restart or lost connection begins a new clearance for each job that is running. */
constexpr uint32_t CLEARANCES_MAX = 256;

struct clearance {
	uint64_t log, writer;
	uint64_t after, until; /* it covers the bundles from after + 1 to until */
};

struct clearances { /* a zeroed struct is empty */
	struct clearance at[CLEARANCES_MAX]; /* the oldest first */
	uint32_t count;
};

struct clearance_facts { /* about one log, and one question */
	uint64_t log;
	uint64_t writer; /* of the present member that writes the log; 0 if there is none */
	bool absent_obey; /* every absent member is known to obey notices */
	bool all_answered; /* the present members */
	/* The numbers of bundles: */
	uint64_t exposed; /* that a present member may have passed to an absent one */
	uint64_t noticed; /* that a notice covers which all present members have stored */
	uint64_t acknowledged; /* by all present members, including this keeper */
};

enum clearance_verdict {
	CLEARANCE_GIVEN,
	CLEARANCE_OLD_MEMBER,
	CLEARANCE_SILENT_MEMBER,
	CLEARANCE_AUTHOR_ABSENT,
	CLEARANCE_UNNOTICED,
	CLEARANCE_UNACKNOWLEDGED
};

/* Derive the clearance that follows from the answers, or else say why there is none. */
enum clearance_verdict clearances_decide(const struct clearance_facts *facts,
					 struct clearance *ret);

/* Return true if one clearance of the list covers all that this one does. */
bool clearances_include(const struct clearances *all, const struct clearance *clearance);
/* Add a clearance, and return true, unless the list includes it.  A full list drops its oldest. */
bool clearances_add(struct clearances *all, const struct clearance *clearance);
/* Return true if one clearance covers the bundles from first to last, which are of one log. */
bool clearances_cover(const struct clearances *all, uint64_t writer, struct where first,
		      struct where last);

/* Return true if so many bytes without a clearance are too much for a keeper with this room. */
bool clearances_are_due(uint64_t bytes, uint64_t room);

void clearances_encode(struct wr *w, const struct clearances *all);
/* Decode a list.  If it is invalid, the result is empty. */
void clearances_decode(struct bytes encoded, struct clearances *ret);

#endif
