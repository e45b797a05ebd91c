// SPDX-License-Identifier: MIT
/* personal_circle.c - who may read the sealed copies, and whose copies count (R17, R18) */
#include "person/personal_circle.h"
#include "person/colleagues.h"
#include "person/paper_mine.h"

/* Return the entry of another computer of the user's that can read the folder, or NULL. */
static const struct mine_computer *find_own(const struct mine *m, const struct membership *folder,
					    const struct device_id *device)
{
	const struct mine_computer *c = mine_find(&m->own, device);

	if (!c || m->is_shared) /* A computer that may serve several people speaks for none. */
		return nullptr;
	if (c->role < ROLE_READER || membership_role(folder, device) < ROLE_READER)
		return nullptr;
	return c;
}

/* Return true if the user has confirmed on this side that a device is another own computer. */
static bool is_confirmed(const struct mine *m, const struct membership *folder,
			 const struct device_id *device)
{
	const struct mine_computer *c = find_own(m, folder, device);

	return c && !c->is_only_served;
}

static bool is_paper_trusted(const struct mine *m, const struct paper *paper)
{
	if (!paper_is_trusted(paper, paper_mine_is_source_revoked(m, paper)))
		return false;
	if (paper_mine_is_handed_down(m, paper))
		return false;
	if (m->is_shared && paper->is_received) /* It is the paper of only one of the people. */
		return false;
	for (size_t k = 0; k < m->facts.folders_count; k++) {
		const struct membership_seat *seat =
			membership_seat(&m->facts.folders[k], &paper->key);

		if (seat && seat->role == ROLE_NONE) /* Its words may have leaked. */
			return false;
	}
	return true;
}

static bool is_own_recovery_key(const struct mine *m, const struct membership *folder,
				const struct membership_seat *seat)
{
	if (!seat->is_key || seat->role == ROLE_NONE || m->is_shared)
		return false;
	return device_equal(&seat->admitted_by, &m->facts.self) ||
	       is_confirmed(m, folder, &seat->admitted_by);
}

void personal_circle_decide(const struct mine *m, const struct paper *paper,
			    const struct membership *folder, struct personal_circle *ret)
{
	*ret = (struct personal_circle){};
	for (size_t k = 0; k < folder->seats_count; k++) {
		const struct membership_seat *seat = &folder->seats[k];

		if (find_own(m, folder, &seat->device))
			ret->accepted[ret->accepted_count++] = seat->device;
		if (is_confirmed(m, folder, &seat->device))
			ret->computers[ret->computers_count++] = seat->device;
		/* A team passes its recovery key on, so that is only a substitute for a paper. */
		if (!paper->exists && ret->papers_count < PERSONAL_PAPERS_MAX &&
		    is_own_recovery_key(m, folder, seat))
			ret->papers[ret->papers_count++] = seat->device;
	}
	if (paper->exists && is_paper_trusted(m, paper))
		ret->papers[ret->papers_count++] = paper->key;
}

enum personal_standing personal_circle_judge(const struct mine *m, const struct membership *folder,
					     const struct device_id *writer, bool has_present_key)
{
	const struct membership_seat *seat = membership_seat(folder, writer);
	const struct mine_answer *answer = mine_find_answer(m, writer);

	if (device_equal(writer, &m->facts.self))
		return has_present_key ? PERSONAL_HERE : PERSONAL_FORMER;
	if (!seat || seat->is_key)
		return PERSONAL_STRANGER;
	if (is_confirmed(m, folder, writer))
		return has_present_key ? PERSONAL_OWN : PERSONAL_FORMER;
	/* It was handed down, and its next user has the key that signed the old copies. */
	if (seat->role != ROLE_NONE && mine_has_parted(m, writer))
		return PERSONAL_COLLEAGUE;
	if (answer && answer->role == ROLE_NONE)
		return PERSONAL_STRANGER;
	if (colleagues_include(m, writer))
		return PERSONAL_COLLEAGUE;
	return PERSONAL_FORMER;
}
