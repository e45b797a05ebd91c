// SPDX-License-Identifier: MIT
/*
 * mine_answers.c - record the user's answers, and tell them to other computers
 *
 * These functions only read a decision of mine_decide().  R1 to R9 are the rules in README.md.
 */
#include "person/mine_answers.h"

/* ---- new answers ---- */

bool mine_may_be_second_person(const struct mine *m, const struct device_id *device,
			       enum mine_origin origin)
{
	if (m->is_shared)
		return false;
	if (origin != MINE_JOINED && origin != MINE_SERVED && !m->facts.keeps_offers)
		return false;
	const struct mine_computer *voice = device ? mine_find(&m->voices, device) : nullptr;

	/* An introduction counts even before the two share a folder. */
	if (voice &&
	    (mine_find(&m->own, device) || (!voice->answer && !mine_shares_folder(m, device))))
		return false;
	EACH_FACT (a, &m->facts, answers) {
		/* A later no does not undo an invitation: that person's folders remain. */
		if (a->role == ROLE_NONE && a->invitations == 0)
			continue;
		/* A computer that has parted from this one may return with another person. */
		if (!device || !device_equal(&a->device, device) || mine_has_parted(m, device))
			return true;
	}
	return false;
}

/* R1: return the time of the newest objection to a device that is known here, or 0. */
static uint64_t newest_objection_ms(const struct mine *m, const struct device_id *device,
				    bool is_inviting)
{
	const struct mine_facts *facts = &m->facts;
	uint64_t newest_ms = mine_newest_removal_ms(facts, device);

	newest_ms = MAX(newest_ms, mine_ended_ms(m, device, MINE_REVOKED));
	newest_ms = MAX(newest_ms, mine_ended_ms(m, device, MINE_PARTED));
	EACH_FACT (r, facts, reports) {
		const bool is_about_self =
			device_equal(&r->from, device) && device_equal(&r->device, &facts->self);
		const bool is_by_own =
			device_equal(&r->device, device) &&
			(mine_find(&m->own, &r->from) || mine_has_admitted(m, device, &r->from));

		/* An inviter answers first, so the joiner's no may be the later one. */
		if ((is_about_self && !is_inviting) || is_by_own)
			newest_ms = MAX(newest_ms, r->stamp_ms);
	}
	return newest_ms;
}

struct mine_answer mine_make_answer(const struct mine *m, const struct device_id *device,
				    enum role role, enum mine_origin origin, uint64_t now_ms)
{
	const struct mine_answer *old = mine_find_answer(m, device);
	const struct mine_computer *own = mine_find(&m->own, device);
	uint64_t newest_ms = newest_objection_ms(m, device, origin == MINE_INVITED);

	assert(origin != MINE_INHERITED);
	if (old)
		newest_ms = MAX(newest_ms, old->stamp_ms);
	const bool is_inviter =
		origin == MINE_JOINED || origin == MINE_SERVED || (old && old->invitations);

	/* A repeated yes stays a pairing's, which needs no return and passes the paper on. */
	if (origin == MINE_TYPED && role != ROLE_NONE && own && own->answer &&
	    (own->answer->origin == MINE_INVITED || own->answer->origin == MINE_JOINED))
		origin = own->answer->origin;
	newest_ms = MAX(now_ms, MIN(newest_ms, (uint64_t)INT64_MAX - 1) + 1);
	return (struct mine_answer){.device = *device,
				    .role = role,
				    .stamp_ms = newest_ms,
				    .origin = origin,
				    .invitations = is_inviter};
}

static void add_overruled(const struct membership_removal *r, struct wr *records)
{
	if (r->is_in_force)
		wr_bytes(records, BYTES_OF(r->record.b));
}

void mine_list_overruled(const struct mine *m, const struct mine_answer *answer, struct wr *records)
{
	if (answer->role == ROLE_NONE || answer->origin == MINE_SERVED)
		return;
	EACH_FACT (folder, &m->facts, folders)
		EACH_REMOVAL (r, folder, &answer->device)
			add_overruled(r, records);
	EACH_FACT (e, &m->facts, endings)
		if (device_equal(&e->removal.subject, &answer->device))
			add_overruled(&e->removal, records);
}

/* ---- what other computers are told ---- */

/* Return the computer if it is told the user's answers, or NULL. */
static const struct mine_computer *find_receiver(const struct mine *m, const struct device_id *to)
{
	const struct mine_computer *own = mine_find(&m->own, to);

	if (own)
		return own;
	if (mine_find(&m->voices, to) || mine_describe(m, to).standing == STANDING_REVOKED)
		return NULL;
	/* Its introducer was revoked.  It needs these answers to see that the user did that. */
	return mine_find(&m->claimed, to);
}

/* R2: return true if the user has taken back the yes to a computer that has invited this one.  A no
 * that was given while joining has another origin. */
static bool disowns_inviter(const struct mine_answer *a)
{
	return a->role == ROLE_NONE && a->origin == MINE_TYPED && a->invitations > 0;
}

static bool is_told(const struct mine *m, const struct mine_answer *a, const struct device_id *to)
{
	const struct mine_computer *receiver = find_receiver(m, to);

	if (device_equal(&a->device, to) && a->role == ROLE_NONE) /* R2 */
		return a->origin != MINE_INHERITED;
	if (device_equal(&a->device, to)) /* R15 */
		return mine_includes(m, to);
	if (m->is_shared) /* R6 */
		return false;
	if (disowns_inviter(a) && mine_has_admitted(m, &a->device, to)) /* R2 */
		return true;
	if (!receiver || receiver->role == ROLE_HELPER) /* Nobody else needs to know. */
		return false;
	if (receiver->is_only_served || a->origin == MINE_SERVED) /* R9 */
		return false;
	if (a->role == ROLE_NONE)
		return true;
	const struct mine_computer *c = mine_find(&m->own, &a->device);

	if (c)
		return c->answer == a;
	/* R7: a computer that leaves its folders one by one must not withdraw its answers. */
	return !mine_shares_folder(m, &a->device) && mine_find(&m->voices, &a->device);
}

bool mine_next_told(const struct mine *m, const struct device_id *to, size_t *cursor,
		    struct mine_report *ret)
{
	while (*cursor < m->facts.answers_count) {
		const struct mine_answer *a = &m->facts.answers[(*cursor)++];
		const struct mine_computer *c = mine_find(&m->voices, &a->device);

		*ret = (struct mine_report){m->facts.self, a->device, a->role,
					    c && c->needs_return ? 0 : a->stamp_ms,
					    a->origin == MINE_INHERITED};
		if (is_told(m, a, to))
			return true;
	}
	return false;
}
