/* SPDX-License-Identifier: MIT */
/*
 * rewritten.h - decide when the working set stops following a file that keeps changing
 *
 * One look at a job's checkpoint must not download each of its saves for two weeks.  The limit is
 * high, so that a presentation that is saved often is still here when the laptop leaves.  This
 * function only decides; working_set.c stores the facts.  A wrong guess costs a late file.
 */
#ifndef PEERFS_REWRITTEN_H
#define PEERFS_REWRITTEN_H

#include <stdint.h>

constexpr uint64_t REWRITTEN_LIMIT_BYTES = UINT64_C(1) << 30;
constexpr int64_t REWRITTEN_QUIET_MS = 3'600'000;

struct rewritten_facts { /* about a recently used file that lacks contents */
	uint64_t cost_bytes; /* downloaded for it since it was last opened here */
	uint64_t limit_bytes; /* 0: there is no limit */
	int64_t unchanged_ms; /* since its last change; negative if that is dated in the future */
	bool is_held; /* it is pinned or kept */
	bool command_waits; /* "wait --ready" */
};

enum rewritten_reason {
	/* The limit does not concern the file. */
	REWRITTEN_HELD,
	REWRITTEN_BELOW_LIMIT,
	/* It is fetched in spite of the limit. */
	REWRITTEN_AWAITED,
	REWRITTEN_QUIET,
	REWRITTEN_MISDATED,
	/* It is not fetched now. */
	REWRITTEN_WAITS,
};

enum rewritten_reason rewritten_judge(const struct rewritten_facts *f);

#endif
