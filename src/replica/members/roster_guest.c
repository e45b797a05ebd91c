// SPDX-License-Identifier: MIT
/* roster_guest.c - see roster_guest.h */
#include "replica/members/roster_guest.h"
#include "codec/people_record.h"
#include "replica/members/roster_impl.h"

static bool is_founder(const struct roster *r, const struct device_id *device)
{
	return roster_count(r) && device_equal(&roster_at(r, 0)->device, device);
}

struct hash roster_guest_mark(void)
{
	struct hash mark;

	hash_blake(bytes_text("peerfs members decide"), &mark);
	return mark;
}

bool roster_guest_is_marked(const struct roster *r)
{
	const struct hash mark = roster_guest_mark();
	struct people_record body;

	for (const struct record_held *h = r->at; h < r->at + r->count; h++) {
		if (h->m.kind != MEMBER_PEOPLE || !is_founder(r, &h->m.author))
			continue;
		if (people_record_decode(h->m.unknown, &body) || body.action != PEOPLE_TEAM)
			continue;
		if (bytes_equal(BYTES_OF(body.id.b), BYTES_OF(mark.b)))
			return true;
	}
	return false;
}

bool roster_guest_may_accept(const struct roster *r, const struct device_id *by,
			     const struct device_id *author)
{
	if (is_founder(r, by) || roster_role(r, by) == ROLE_ADMIN)
		return true;
	if (is_founder(r, author)) /* The deletion has come from the original. */
		return true;
	return !roster_guest_is_marked(r);
}
