/* SPDX-License-Identifier: MIT */
/*
 * excuses.h - count the worlds in which the oracle accepted an exception to its rules
 *
 * An excuse that is used often may hide a fault, and one that is never used can be removed.
 * README.md describes each of them.
 */
#ifndef EXCUSES_H
#define EXCUSES_H

#include <stdint.h>

enum excuse {
	/* A block is lost. */
	EXCUSE_STALE_EDIT,
	EXCUSE_STALE_DECISION,
	EXCUSE_STALE_COLLECTOR,
	EXCUSE_UNKNOWN_MANIFEST,
	EXCUSE_OTHER_ALERTS,
	EXCUSE_LATE_REJECTION,
	EXCUSE_HELPER_LOST,
	EXCUSE_RELIED_ON_AUTHOR,
	EXCUSE_RELIED_ON_KEEPER,
	EXCUSE_DISMISSED_CACHE,
	/* A version has no copy. */
	EXCUSE_ENDED_BY_AUTHOR,
	EXCUSE_EQUAL_COPY,
	EXCUSE_REMOVED_KNOWINGLY,
	EXCUSE_QUARANTINED_EDIT,
	EXCUSE_RETIRED_AUTHOR,
	EXCUSE_NEVER_RESCUED,
	EXCUSE_NAME_HELD_BACK,
	EXCUSE_JOINER,
	/* Others. */
	EXCUSE_UNSYNCED_BUNDLE,
	EXCUSE_LESS_HISTORY,
	EXCUSE_LOST_HISTORY,
	EXCUSE_SURVIVES_PURGE,
	EXCUSE_LIAR_STALLS,
	EXCUSE_ABSENT_MEMBER,
	EXCUSE_EMPTY_DRAFT,
	EXCUSES
};

#define EXCUSE_BIT(excuse) (UINT32_C(1) << (excuse))

/* Note that the current world has needed an excuse, if it applies.  Returns applies. */
bool excuses_use(enum excuse excuse, bool applies);
/* Note a set of EXCUSE_BIT(). */
void excuses_use_all(uint32_t set);
/* At the end of a world, add one to the count of each excuse that it has needed. */
void excuses_collect(uint64_t counts[EXCUSES]);
void excuses_print(const uint64_t counts[EXCUSES], uint64_t worlds);

#endif
