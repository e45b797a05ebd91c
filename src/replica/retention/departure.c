// SPDX-License-Identifier: MIT
/* departure.c - whether a former member has left with nothing unsent: see departure.h */
#include "replica/retention/departure.h"

#define MARK_CONFIRMED (DERIVED_BIT | 16)

struct departure departure_of(const struct roster *r, const struct device_id *device)
{
	struct departure found = {INT64_MAX, false};
	const struct member_record *m;
	struct hash hash;

	if (roster_role(r, device) != ROLE_NONE)
		return found;
	for (uint32_t k = 0; (m = roster_next_said(r, &k, &hash));) {
		if (!device_equal(&m->subject, device))
			continue;
		if (m->kind == MEMBER_ADD)
			found = (struct departure){INT64_MAX, false};
		if (m->kind == MEMBER_REMOVE) /* A thief may have made the device leave. */
			found = (struct departure){m->wall_ms, false};
		if (m->kind == MEMBER_RETIRE) {
			found.ms = m->wall_ms;
			found.is_confirmed |= vector_get(m->vec, MARK_CONFIRMED) != 0;
		}
	}
	return found;
}

enum err departure_confirm(struct vector **vec)
{
	/* A very long vector has no tags, and any mark would make it look as if none matched. */
	if (*vec && (*vec)->count && !member_is_mark((*vec)->at[(*vec)->count - 1].inc))
		return ERR_OK;
	struct vector *marked = vector_with(*vec, MARK_CONFIRMED, 1);

	if (!marked)
		return fail(ERR_NOMEM);
	vector_unref(*vec);
	*vec = marked;
	return ERR_OK;
}
