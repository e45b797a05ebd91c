// SPDX-License-Identifier: MIT
/* early_thinning.c - see early_thinning.h */
#include "replica/retention/early_thinning.h"
#include "base/room.h"
#include <assert.h>
#include <stdlib.h>

/* The first tier gives this multiple of the need, or a running job would stop the keeper again with
 * its next save. */
constexpr uint64_t HEADROOM_FACTOR = 2;
/* A version that frees less than this fraction of the largest one is not worth that headroom. */
constexpr uint64_t WORTHWHILE_PART = 8;

enum early_thinning_verdict early_thinning_judge(const struct early_thinning_facts *f)
{
	if (f->outlook == THIN_STAYS) /* I1 */
		return THIN_EARLY_EXEMPT;
	if (f->may_be_yielded) /* I3 */
		return THIN_EARLY_LAST_COPY;
	if (f->is_stable)
		return THIN_EARLY_GOES;

	/* I2: the end is not stable, so no absent member may have seen the version. */
	if (!f->has_one_writer) /* A notice covers only one log. */
		return THIN_EARLY_SEVERAL_WRITERS;
	if (!f->absent_obey) /* It could change the version while it catches up. */
		return THIN_EARLY_OLD_MEMBER;
	if (!f->is_cleared)
		return THIN_EARLY_UNCLEARED;
	return THIN_EARLY_GOES;
}

enum err early_thinning_add(struct early_survey *s, const struct early_candidate *candidate)
{
	if (s->count == EARLY_THINNING_CANDIDATES_MAX)
		return ERR_OK;
	struct early_candidate *at = room_for_one(s->at, s->count, &s->capacity, sizeof(*at));

	if (!at)
		return fail(ERR_NOMEM);
	s->at = at;
	at[s->count++] = *candidate;
	return ERR_OK;
}

void early_thinning_clear(struct early_survey *s)
{
	free(s->at);
	*s = (struct early_survey){};
}

/* Order by tier, then the largest first, then the oldest first. */
static int compare(const void *first, const void *second)
{
	const struct early_candidate *a = first, *b = second;

	if (a->tier != b->tier)
		return u64_compare(a->tier, b->tier);
	if (a->bytes != b->bytes)
		return u64_compare(b->bytes, a->bytes);
	if (a->end_t != b->end_t)
		return u64_compare(a->end_t, b->end_t);
	return dot_compare(a->version, b->version);
}

uint32_t early_thinning_plan(struct early_survey *s, uint64_t needed)
{
	const uint64_t first = s->frees[EARLY_TIER_FIRST];
	uint32_t count = 0;

	if (!s->count || needed > first + s->frees[EARLY_TIER_HOURLY]) /* I4 */
		return 0;
	qsort(s->at, s->count, sizeof(*s->at), compare);
	uint64_t bytes = 0;

	for (; count < s->count && s->at[count].tier == EARLY_TIER_FIRST; count++) {
		const bool is_worthwhile = s->at[count].bytes >= s->at[0].bytes / WORTHWHILE_PART;

		if (needed <= first && bytes >= (is_worthwhile ? HEADROOM_FACTOR : 1) * needed)
			break;
		bytes += s->at[count].bytes;
	}
	for (bytes = first; count < s->count && bytes < needed; count++)
		bytes += s->at[count].bytes;
	return count;
}
