/* SPDX-License-Identifier: MIT */
/*
 * patching.h - whether a block is requested as a patch (codec/patch_wire.h)
 *
 * A patch costs both devices more than twice the CPU time of a whole block, so it is used only
 * where the line is the limit.  The rate of a struct source cannot tell that, because it counts a
 * patch as the block that it stands for.  The line is therefore measured here, by whole blocks.
 */
#ifndef PEERFS_PATCHING_H
#define PEERFS_PATCHING_H

#include "base/duration.h"
#include <stdint.h>

constexpr uint64_t PATCHING_FAST_RATE = 25'000'000; /* bytes a second, which is 200 Mbit/s */
/* A line counts as slow only after this much evidence, so that one hiccup decides nothing. */
constexpr uint64_t PATCHING_SAMPLE_USEC = 250'000;
constexpr uint64_t PATCHING_SAMPLE_BYTES = 512 << 10;
constexpr uint32_t PATCHING_BLOCK_MIN = 512; /* The ids in a patch would take what it saves. */
/* Another version of zstd may compress a rebuilt block differently, so that its id is wrong.  Each
 * success cancels one failure.  After this many, the peer is not asked for patches for a while. */
constexpr uint32_t PATCHING_FAILURES_MAX = 16;
constexpr uint64_t PATCHING_PAUSE_USEC = 3600 * SECOND_USEC;

struct patching_line { /* of one session; zeroed at first */
	uint64_t arrived_usec; /* of the last block */
	uint64_t busy_bytes, busy_usec; /* of recent whole blocks that followed another at once */
	uint32_t failures;
	uint64_t paused_until;
};

struct patching_facts {
	const struct patching_line *line;
	uint64_t now;
	uint32_t block_bytes;
	bool is_awaited; /* by a program */
	bool is_forwarded;
	bool has_failed; /* as a patch */
	bool is_near; /* as in struct source */
	bool has_rate_limit;
};

enum patching_reason {
	/* The whole block is requested. */
	PATCHING_NO_AWAITED,
	PATCHING_NO_FORWARDED,
	PATCHING_NO_SMALL,
	PATCHING_NO_BLOCK_FAILED,
	PATCHING_NO_PEER_FAILS,
	PATCHING_NO_FAST_LINE,
	/* A patch is requested, if the peer makes patches and the block has a base. */
	PATCHING_DISTANT,
	PATCHING_RATE_LIMIT,
	PATCHING_SLOW_LINE,
};

enum patching_reason patching_decide(const struct patching_facts *facts);

static inline bool patching_is_chosen(enum patching_reason reason)
{
	return reason >= PATCHING_DISTANT;
}

/* Note the arrival of a whole block that was requested at asked_usec. */
void patching_note_whole(struct patching_line *line, uint32_t bytes, uint64_t asked_usec,
			 uint64_t now);
/* Note whether a patch has given the requested block. */
void patching_note_patch(struct patching_line *line, bool has_worked, uint64_t now);

#endif
