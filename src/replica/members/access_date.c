// SPDX-License-Identifier: MIT
/* access_date.c - see access_date.h */
#include "replica/members/access_date.h"

enum access_state access_date_judge(struct access_facts facts)
{
	assert(facts.until_ms >= 0);

	if (facts.until_ms == ACCESS_DATE_NEVER)
		return ACCESS_UNLIMITED;
	if (facts.role == ROLE_NONE) /* A former member is refused for that reason. */
		return ACCESS_UNLIMITED;
	/* An older or a concurrent admin has promoted it.  It could remove the date itself. */
	if (facts.role == ROLE_ADMIN)
		return ACCESS_UNLIMITED;
	if (facts.now_ms > facts.until_ms)
		return ACCESS_ENDED;
	if (facts.now_ms >= facts.until_ms - ACCESS_DATE_NOTICE_MS)
		return ACCESS_ENDING;
	return ACCESS_LIMITED;
}

enum access_refusal access_date_check(struct access_facts facts)
{
	if (facts.until_ms == ACCESS_DATE_NEVER)
		return ACCESS_DATE_OK;
	if (facts.role == ROLE_ADMIN)
		return ACCESS_DATE_FOR_ADMIN;
	if (facts.until_ms < facts.now_ms)
		return ACCESS_DATE_IN_PAST;
	return ACCESS_DATE_OK;
}

int64_t access_date_later(int64_t a_ms, int64_t b_ms)
{
	if (a_ms == ACCESS_DATE_NEVER || b_ms == ACCESS_DATE_NEVER)
		return ACCESS_DATE_NEVER;
	return MAX(a_ms, b_ms);
}
