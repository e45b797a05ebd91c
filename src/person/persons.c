// SPDX-License-Identifier: MIT
/* persons.c - a person's computers, and the terms of an offer: R19 to R21 in README.md */
#include "person/persons.h"

/* Return the person in a member's label, or NULL.  seat may be NULL. */
static const char *person_of(const struct membership_seat *seat)
{
	if (!seat || seat->label.is_default) /* R28 */
		return NULL;
	return seat->label.person[0] ? seat->label.person : NULL;
}

static bool is_named(const struct membership_seat *seat, const char *name)
{
	return person_of(seat) && people_record_is_same_person(person_of(seat), name);
}

/* ---- R19 ---- */

enum persons_tie persons_judge(struct persons_labels labels)
{
	if (labels.is_named_here)
		return PERSONS_HERS;
	if (!labels.is_named_elsewhere)
		return PERSONS_OTHER;
	if (labels.has_other_name_here)
		return PERSONS_UNSURE;
	/* That admin could have written the label in this folder too. */
	return labels.is_named_by_admin ? PERSONS_HERS : PERSONS_UNSURE;
}

enum persons_tie persons_tie_of(const struct mine_facts *facts, const struct membership *folder,
				const struct membership_seat *seat, const char *name)
{
	struct persons_labels labels = {.is_named_here = is_named(seat, name)};

	labels.has_other_name_here = person_of(seat) && !labels.is_named_here;
	EACH_FACT (other, facts, folders) {
		const struct membership_seat *there = membership_seat(other, &seat->device);

		if (other == folder || !is_named(there, name))
			continue;
		labels.is_named_elsewhere = true;
		labels.is_named_by_admin |=
			membership_role(folder, &there->label.author) == ROLE_ADMIN;
	}
	return persons_judge(labels);
}

/* ---- R20 ---- */

/* Return true if a seat, which may be NULL, is that of a present computer of the person. */
static bool is_hers(const struct mine_facts *facts, const struct membership *folder,
		    const struct membership_seat *seat, const char *name)
{
	if (!seat || seat->role == ROLE_NONE || seat->is_key)
		return false;
	return persons_tie_of(facts, folder, seat, name) == PERSONS_HERS;
}

static bool knows_person(const struct mine_facts *facts, const struct membership *folder,
			 const char *name)
{
	if (folder->own_role == ROLE_NONE) /* Its roster is out of date. */
		return false;
	for (size_t k = 0; k < folder->seats_count; k++)
		if (is_hers(facts, folder, &folder->seats[k], name))
			return true;
	return false;
}

bool persons_gets_offer(const struct mine_facts *facts, const struct device_id *device,
			const char *name)
{
	size_t administered = 0, others = 0, agreeing = 0;

	EACH_FACT (folder, facts, folders) {
		if (!knows_person(facts, folder, name))
			continue;
		const bool agrees = is_hers(facts, folder, membership_seat(folder, device), name);

		if (folder->own_role == ROLE_ADMIN && agrees)
			return true;
		administered += folder->own_role == ROLE_ADMIN;
		others += folder->own_role != ROLE_ADMIN;
		agreeing += agrees;
	}
	return administered == 0 && others > 0 && agreeing == others;
}

/* ---- R21 ---- */

/* Return the highest role that this computer has in a folder with the device. */
static enum role best_own_role(const struct mine_facts *facts, const struct device_id *device)
{
	enum role best = ROLE_NONE;

	EACH_FACT (folder, facts, folders)
		if (membership_role(folder, device) != ROLE_NONE)
			best = MAX(best, folder->own_role);
	return best;
}

struct persons_terms persons_terms_of(const struct mine *m, const struct device_id *device)
{
	const bool administers = best_own_role(&m->facts, device) == ROLE_ADMIN;
	struct persons_terms terms = {nullptr, 0};
	bool is_unlimited = false, is_disputed = false;

	if (mine_includes(m, device)) /* A contractor's own folders do not end with his job. */
		return terms;
	EACH_FACT (folder, &m->facts, folders) {
		const struct membership_seat *seat = membership_seat(folder, device);

		if (!seat || seat->role == ROLE_NONE || folder->own_role == ROLE_NONE)
			continue;
		if (administers && folder->own_role != ROLE_ADMIN)
			continue;
		is_unlimited |= seat->until_ms == 0;
		terms.until_ms = MAX(terms.until_ms, seat->until_ms);
		if (!terms.person)
			terms.person = person_of(seat);
		else if (person_of(seat) && !is_named(seat, terms.person))
			is_disputed = true;
	}
	return (struct persons_terms){is_disputed ? nullptr : terms.person,
				      is_unlimited ? 0 : terms.until_ms};
}
