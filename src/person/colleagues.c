// SPDX-License-Identifier: MIT
/* colleagues.c - which members of a folder are known to be somebody else's (R15, R16) */
#include "person/colleagues.h"
#include "person/team.h"

/* Return true if a no separates a device from this computer. */
static bool is_disowned(const struct mine *m, const struct device_id *device)
{
	const struct mine_answer *answer = mine_find_answer(m, device);

	if (answer && answer->role == ROLE_NONE)
		return true;
	for (size_t k = 0; k < m->facts.reports_count; k++) {
		const struct mine_report *r = &m->facts.reports[k];

		if (r->role != ROLE_NONE)
			continue;
		if (device_equal(&r->device, device) && mine_includes(m, &r->from))
			return true;
		if (device_equal(&r->from, device) && mine_includes(m, &r->device))
			return true;
	}
	return false;
}

/* Return true if one of the user's computers has this label in a folder. */
static bool is_own_label(const struct mine *m, const struct membership *folder, const char *person)
{
	for (size_t k = 0; k < folder->seats_count; k++) {
		const struct membership_seat *seat = &folder->seats[k];

		if (seat->label.is_default) /* Two people may both call a computer "laptop". */
			continue;
		if (people_record_is_same_person(seat->label.person, person) &&
		    mine_includes(m, &seat->device))
			return true;
	}
	return false;
}

static bool is_self_labelled(const struct mine *m, const struct membership *folder)
{
	const struct membership_seat *self = membership_seat(folder, &m->facts.self);

	return self && self->label.person[0];
}

/* Return true if a member is a computer that can read, and is not known to be the user's. */
static bool may_be_colleague(const struct mine *m, const struct membership_seat *seat)
{
	if (seat->is_key)
		return false;
	if (seat->role < ROLE_READER) /* A helper or a former member reads nothing. */
		return false;
	return !mine_includes(m, &seat->device);
}

/* Return true if a computer that is not the user's has removed a member's label, or has replaced
 * the label of a member that the user has admitted. */
static bool is_relabelled_by_others(const struct mine *m, const struct membership_seat *seat)
{
	if (mine_includes(m, &seat->label.author))
		return false;
	if (seat->label.is_removed)
		return true;
	return seat->label.person[0] && mine_includes(m, &seat->admitted_by);
}

static bool is_colleague(const struct mine *m, const struct membership *folder,
			 const struct membership_seat *seat)
{
	if (!may_be_colleague(m, seat))
		return false;
	if (is_disowned(m, &seat->device))
		return true;
	if (seat->label.is_default)
		return true;
	if (is_relabelled_by_others(m, seat))
		return true;
	if (seat->label.person[0])
		return !is_own_label(m, folder, seat->label.person);
	/* The label's author may be gone, and its user may have any of the other members. */
	return is_self_labelled(m, folder);
}

bool colleagues_needs_label(const struct mine *m, const struct membership *folder,
			    const struct membership_seat *seat)
{
	if (folder->own_role != ROLE_ADMIN)
		return false;
	if (seat->label.person[0] || seat->label.is_removed)
		return false;
	return may_be_colleague(m, seat) && is_disowned(m, &seat->device);
}

bool colleagues_are_in(const struct mine *m, const struct membership *folder)
{
	for (size_t k = 0; k < folder->seats_count; k++)
		if (is_colleague(m, folder, &folder->seats[k]))
			return true;
	return false;
}

bool colleagues_are_invited(const struct mine *m, const struct membership *folder, int64_t now_ms)
{
	struct team team;

	/* The offers of a team's folder follow its first files. */
	if (team_find(&m->facts, folder, &team) && team.stage != PEOPLE_STAGE_DONE &&
	    colleagues_are_in(m, team.model))
		return true;
	for (size_t k = 0; k < folder->invitations_count; k++) {
		const struct membership_invitation *i = &folder->invitations[k];

		if (i->role < ROLE_READER || i->expires_ms < now_ms)
			continue;
		if (i->is_foreign)
			return true;
		if (i->person[0] && !is_own_label(m, folder, i->person))
			return true;
	}
	return false;
}

bool colleagues_include(const struct mine *m, const struct device_id *device)
{
	for (size_t k = 0; k < m->facts.folders_count; k++) {
		const struct membership *folder = &m->facts.folders[k];
		const struct membership_seat *seat = membership_seat(folder, device);

		if (seat && is_colleague(m, folder, seat))
			return true;
	}
	return false;
}

/* Find the computer that has added the recovery key which has admitted this one.  Without such a
 * key, return this computer.  The result may be NULL. */
static const struct membership_seat *find_predecessor(const struct membership *folder,
						      const struct device_id *device)
{
	const struct membership_seat *self = membership_seat(folder, device);
	const struct membership_seat *by =
		self ? membership_seat(folder, &self->admitted_by) : nullptr;

	return by && by->is_key ? membership_seat(folder, &by->admitted_by) : self;
}

/* Return true if two members are the same, have the same person's label, or both have no label. */
static bool are_labelled_alike(const struct membership_seat *a, const struct membership_seat *b)
{
	if (a == b)
		return true;
	if (a->label.is_default || b->label.is_default)
		return false;
	if (!a->label.person[0] && !b->label.person[0])
		return true;
	return people_record_is_same_person(a->label.person, b->label.person);
}

static bool is_labelled_foreign(const struct membership *folder, const struct membership_seat *own,
				const struct membership_seat *seat)
{
	if (!seat->label.person[0] || are_labelled_alike(seat, own))
		return false;
	const struct membership_seat *author = membership_seat(folder, &seat->label.author);

	if (author && are_labelled_alike(author, own))
		return true;
	/* Another person's default label says only that the member is not that person's. */
	return !seat->label.is_default && !own->label.is_default;
}

bool colleagues_is_labelled_foreign(const struct mine_facts *facts, const struct device_id *device)
{
	for (size_t k = 0; k < facts->folders_count; k++) {
		const struct membership *folder = &facts->folders[k];
		const struct membership_seat *own = find_predecessor(folder, &facts->self);
		const struct membership_seat *seat = membership_seat(folder, device);

		if (own && seat && is_labelled_foreign(folder, own, seat))
			return true;
	}
	return false;
}
