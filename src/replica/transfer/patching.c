// SPDX-License-Identifier: MIT
/* patching.c - whether a block is requested as a patch: see patching.h */
#include "replica/transfer/patching.h"
#include "codec/manifest.h"

constexpr uint64_t MEMORY_BYTES = 32 << 20; /* After so many, earlier samples count half. */

static bool is_slow(const struct patching_line *line)
{
	if (line->busy_usec < PATCHING_SAMPLE_USEC || line->busy_bytes < PATCHING_SAMPLE_BYTES)
		return false;
	return line->busy_bytes * SECOND_USEC / line->busy_usec < PATCHING_FAST_RATE;
}

enum patching_reason patching_decide(const struct patching_facts *facts)
{
	if (facts->is_awaited) /* Such blocks come in order, and without a request of their own. */
		return PATCHING_NO_AWAITED;
	if (facts->is_forwarded) /* The member in the middle lacks the block. */
		return PATCHING_NO_FORWARDED;
	if (facts->block_bytes < PATCHING_BLOCK_MIN)
		return PATCHING_NO_SMALL;
	if (facts->has_failed)
		return PATCHING_NO_BLOCK_FAILED;
	if (facts->now < facts->line->paused_until)
		return PATCHING_NO_PEER_FAILS;
	if (!facts->is_near)
		return PATCHING_DISTANT;
	if (facts->has_rate_limit)
		return PATCHING_RATE_LIMIT;
	if (is_slow(facts->line)) /* This also finds the peer's upload limit. */
		return PATCHING_SLOW_LINE;
	return PATCHING_NO_FAST_LINE;
}

void patching_note_whole(struct patching_line *line, uint32_t bytes, uint64_t asked_usec,
			 uint64_t now)
{
	const uint64_t previous = line->arrived_usec;

	line->arrived_usec = now;
	if (!previous || asked_usec > previous) /* The line was idle. */
		return;
	if (bytes < CHUNK_BYTES_MIN) /* The time of a small block is that of the processors. */
		return;
	line->busy_bytes += bytes;
	line->busy_usec += now - previous;
	if (line->busy_bytes >= MEMORY_BYTES) {
		line->busy_bytes /= 2;
		line->busy_usec /= 2;
	}
}

void patching_note_patch(struct patching_line *line, bool has_worked, uint64_t now)
{
	line->arrived_usec = now;
	if (has_worked) {
		line->failures -= line->failures > 0;
		return;
	}
	if (++line->failures < PATCHING_FAILURES_MAX)
		return;
	line->failures = 0;
	line->paused_until = now + PATCHING_PAUSE_USEC;
}
