// SPDX-License-Identifier: MIT
/* colleagues.c - which members of a folder are known to be somebody else's (R18, R28) */
#include "person/colleagues.h"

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

static bool is_colleague(const struct mine *m, const struct membership *folder,
			 const struct membership_seat *seat)
{
	const struct membership_seat *self = membership_seat(folder, &m->facts.self);

	if (seat->is_key || seat->role < ROLE_READER || mine_includes(m, &seat->device))
		return false;
	if (seat->label.is_default || mine_whose(m, &seat->device) == WHOSE_REFUSED)
		return true;
	if (seat->label.person[0])
		return !is_own_label(m, folder, seat->label.person);
	/* The label's author may be gone, and its user may have any of the other members. */
	return self && self->label.person[0];
}

bool colleagues_needs_label(const struct mine *m, const struct membership *folder,
			    const struct membership_seat *seat)
{
	if (folder->own_role != ROLE_ADMIN || seat->is_key || seat->role < ROLE_READER)
		return false;
	if (seat->label.person[0] || seat->label.is_removed)
		return false;
	return mine_whose(m, &seat->device) == WHOSE_REFUSED;
}

bool colleagues_are_in(const struct mine *m, const struct membership *folder)
{
	for (size_t k = 0; k < folder->seats_count; k++)
		if (is_colleague(m, folder, &folder->seats[k]))
			return true;
	return false;
}

bool colleagues_include(const struct mine *m, const struct device_id *device)
{
	EACH_FACT (folder, &m->facts, folders) {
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
	EACH_FACT (folder, facts, folders) {
		const struct membership_seat *own = find_predecessor(folder, &facts->self);
		const struct membership_seat *seat = membership_seat(folder, device);

		if (own && seat && is_labelled_foreign(folder, own, seat))
			return true;
	}
	return false;
}
