// SPDX-License-Identifier: MIT
/*
 * roster_dates.c - compute each member's date from the PEOPLE_UNTIL records
 *
 * A record names a device or an invitation.  That of an invitation is written before the invitation
 * itself, so every admin that can admit a device with it has the date too.
 *
 *  1. A record replaces those among its ancestors.  So an admin can also shorten a date.
 *  2. Of the records that remain, the latest date wins.
 *  3. A new admission starts with the date of its invitation, or without one.
 *  4. A record counts only if each demotion of its author precedes or follows it.  Otherwise a
 *     revoked admin could backdate a record, and give a device more time by rule 2.
 *
 * I1  the result depends only on the set of records
 */
#include "replica/members/roster_dates.h"
#include "base/cleanup.h"
#include "codec/people_record.h"
#include "replica/members/access_date.h"
#include "replica/members/roster_impl.h"

struct entry {
	uint32_t record;
	struct hash subject; /* a device, or the token of an invitation */
	int64_t until_ms;
};

static bool precedes(struct roster *r, uint32_t earlier, uint32_t later)
{
	roster_part(r, &later, 1);
	return earlier != later && r->part[earlier];
}

/* A revocation counts even if a backdated demotion has come first. */
static bool demotes(const struct record_held *h, uint32_t device)
{
	if (h->subject != device)
		return false;
	return h->demotes_admin || (h->m.kind == MEMBER_REMOVE && h->author_is_admin);
}

/* Rule 4. */
static bool is_authorized(struct roster *r, uint32_t record)
{
	if (!r->at[record].author_is_admin)
		return false;
	for (uint32_t k = 0; k < r->count; k++) {
		if (!demotes(&r->at[k], r->at[record].author))
			continue;
		if (!precedes(r, record, k) && !precedes(r, k, record))
			return false;
	}
	return true;
}

static bool applies(struct roster *r, const struct entry *e, uint32_t admission)
{
	const struct member_record *m = &r->at[admission].m;

	if (bytes_equal(BYTES_OF(e->subject.b), BYTES_OF(m->subject.b))) /* rule 3 */
		return !precedes(r, e->record, admission) && is_authorized(r, e->record);
	if (!bytes_equal(BYTES_OF(e->subject.b), BYTES_OF(m->token.b)))
		return false;
	/* An ancestor cannot be backdated, so this date outlasts its author's role. */
	return precedes(r, e->record, admission) &&
	       roster_seat_at(r, e->record, r->at[e->record].author)->role == ROLE_ADMIN;
}

static bool is_replaced(struct roster *r, const struct entry *e, const struct wr *heads)
{
	if (!heads->len)
		return false;
	roster_part(r, (const void *)heads->at, (uint32_t)(heads->len / sizeof(uint32_t)));
	return r->part[e->record];
}

/* Compute the date of one admission.  Returns false without memory. */
static bool find_date(struct roster *r, const struct wr *entries, uint32_t admission, int64_t *ret)
{
	const struct entry *all = (const void *)entries->at;
	auto_wr heads = {0};

	*ret = ACCESS_DATE_NEVER;
	for (size_t k = entries->len / sizeof(*all); k-- > 0;) { /* descendants first */
		const struct entry *e = &all[k];

		if (!applies(r, e, admission) || is_replaced(r, e, &heads)) /* rule 1 */
			continue;
		*ret = heads.len ? access_date_later(*ret, e->until_ms) : e->until_ms; /* rule 2 */
		wr_raw(&heads, &e->record, sizeof(e->record));
	}
	return !heads.bad;
}

static void collect(const struct roster *r, struct wr *entries)
{
	struct people_record body;

	for (uint32_t k = 0; k < r->count; k++) {
		const struct member_record *m = &r->at[k].m;

		if (m->kind != MEMBER_PEOPLE || people_record_decode(m->unknown, &body))
			continue;
		if (body.action == PEOPLE_UNTIL)
			wr_raw(entries, &(struct entry){k, body.id, body.until_ms},
			       sizeof(struct entry));
	}
}

static void list_dates(struct roster *r, bool of_former, struct wr *list)
{
	auto_wr entries = {0};

	collect(r, &entries);
	list->bad |= entries.bad;
	for (uint32_t k = 0; entries.len && k < roster_count(r); k++) {
		const struct roster_member *m = roster_at(r, k);
		struct roster_date date = {m->device, m->role, ACCESS_DATE_NEVER};

		if ((m->role == ROLE_NONE) != of_former || m->role == ROLE_ADMIN)
			continue;
		if (!find_date(r, &entries, r->now.at[roster_device(r, &m->device)].named,
			       &date.until_ms))
			list->bad = true;
		if (date.until_ms != ACCESS_DATE_NEVER)
			wr_raw(list, &date, sizeof(date));
	}
}

void roster_dates_list(struct roster *r, struct wr *list)
{
	list_dates(r, false, list);
}

void roster_dates_list_former(struct roster *r, struct wr *list)
{
	list_dates(r, true, list);
}
