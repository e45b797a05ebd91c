// SPDX-License-Identifier: MIT
/* rewritten.c - see rewritten.h */
#include "replica/retention/rewritten.h"

enum rewritten_reason rewritten_judge(const struct rewritten_facts *f)
{
	if (f->is_held)
		return REWRITTEN_HELD;
	if (!f->limit_bytes || f->cost_bytes < f->limit_bytes)
		return REWRITTEN_BELOW_LIMIT;
	if (f->command_waits)
		return REWRITTEN_AWAITED;
	if (f->unchanged_ms >= REWRITTEN_QUIET_MS)
		return REWRITTEN_QUIET;
	if (f->unchanged_ms < -REWRITTEN_QUIET_MS) /* The hour might not end for a year. */
		return REWRITTEN_MISDATED;
	return REWRITTEN_WAITS;
}
