/* SPDX-License-Identifier: MIT */
/*
 * early_thinning.h - which old versions a full keeper gives up for current files
 *
 * A keeper that lacks space does now the thinning that it would do within a week
 * (tree/view/thin.h). early_thinning_judge() says whether one version may go, and
 * early_thinning_plan() chooses among those that may.
 *
 * I1  no version goes that the schedule would keep
 * I2  no version goes on which a member has built, or can build
 * I3  no version goes that another keeper has dropped because this one had it
 * I4  nothing goes unless that frees all the space that is needed
 *
 * This module only calculates.
 */
#ifndef PEERFS_EARLY_THINNING_H
#define PEERFS_EARLY_THINNING_H

#include "replica/tree/view/thin.h"

/* Smaller versions free too little to be worth a mark. */
constexpr uint32_t EARLY_THINNING_MIN_BYTES = 1u << 20;
/* A survey lists at most so many versions.  A later one finds the rest. */
constexpr uint32_t EARLY_THINNING_CANDIDATES_MAX = 1u << 16;

struct early_thinning_facts {
	enum thin_outlook outlook;
	bool may_be_yielded; /* the keeper that ended it has dropped its copy, or has not said */
	bool is_stable; /* every member that may have seen it has acknowledged its end */
	/* The others matter only if it is not stable. */
	bool has_one_writer; /* one writer id wrote and ended it, in one log */
	bool absent_obey; /* every member that is away now is known to obey notices */
	bool is_cleared; /* clearances.h */
};

enum early_thinning_verdict {
	THIN_EARLY_GOES,
	THIN_EARLY_EXEMPT,
	THIN_EARLY_LAST_COPY,
	THIN_EARLY_SEVERAL_WRITERS,
	THIN_EARLY_OLD_MEMBER,
	THIN_EARLY_UNCLEARED
};

/* Say whether a version may be thinned early, or else why not. */
enum early_thinning_verdict early_thinning_judge(const struct early_thinning_facts *facts);

enum early_tier {
	EARLY_TIER_FIRST,
	EARLY_TIER_HOURLY, /* goes only if the first tier is not enough */
	EARLY_TIERS
};

struct early_candidate {
	struct inode_id inode;
	struct dot version;
	uint64_t end_t;
	enum early_tier tier;
	uint64_t bytes; /* of the stored blocks that the survey has met first in this version */
};

struct early_survey { /* a zeroed struct is empty */
	struct early_candidate *at; /* owned */
	uint32_t count, capacity;
	uint64_t frees[EARLY_TIERS]; /* stored bytes that only this tier and earlier ones need */
};

/* Add a candidate, unless the survey is full.  Returns ERR_NOMEM. */
enum err early_thinning_add(struct early_survey *survey,
			    const struct early_candidate *candidate) MUST_USE;
/* Release the candidates, and leave the survey empty. */
void early_thinning_clear(struct early_survey *survey);

/*
 * Sort the candidates into the order in which they go, and return how many of them must go so that
 * "needed" bytes are free.  The result is 0 if all of them are not enough.
 */
uint32_t early_thinning_plan(struct early_survey *survey, uint64_t needed);

#endif
