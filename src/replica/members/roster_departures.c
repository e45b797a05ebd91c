// SPDX-License-Identifier: MIT
/* roster_departures.c - who has admitted, removed and approved whom */
#include "replica/members/roster_departures.h"
#include "codec/people_record.h"
#include "replica/members/roster_void.h"

static bool is_departure(const struct record_held *h)
{
	if (h->m.kind == MEMBER_RETIRE)
		return h->counts;
	/* A revocation need not count, because a concurrent retirement may have come first. */
	return h->m.kind == MEMBER_REMOVE && h->author_is_admin && !roster_void_is_undo(h);
}

const struct member_record *roster_departures_next(const struct roster *r, uint32_t *cursor,
						   struct hash *ret_hash)
{
	while (*cursor < r->count) {
		const struct record_held *h = &r->at[r->order[(*cursor)++]];

		if (!is_departure(h))
			continue;
		*ret_hash = h->hash;
		return &h->m;
	}
	return NULL;
}

const struct member_record *
roster_departures_next_approval(const struct roster *r, uint32_t *cursor, struct hash *ret_approved)
{
	while (*cursor < r->count) {
		const struct record_held *h = &r->at[(*cursor)++];
		struct people_record body;

		if (h->m.kind != MEMBER_PEOPLE || !h->author_is_admin)
			continue;
		if (people_record_decode(h->m.unknown, &body) || body.action != PEOPLE_APPROVE)
			continue;
		*ret_approved = body.approved;
		return &h->m;
	}
	return NULL;
}

const struct member_record *roster_departures_admission(const struct roster *r,
							const struct roster_member *m)
{
	const uint32_t record = r->now.at[roster_device(r, &m->device)].named;

	assert(record < r->count);
	return &r->at[record].m;
}
