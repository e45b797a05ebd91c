// SPDX-License-Identifier: MIT
/* paper_mine.c - the facts for person/paper.h that follow from which computers are the user's */
#include "person/paper_mine.h"
#include "person/coverage.h"

struct paper_peer paper_mine_peer(const struct mine *m, const struct device_id *device)
{
	const struct mine_computer *c = mine_find(&m->own, device);
	struct paper_peer peer = {.device = *device};

	if (!c || !c->answer) /* Another computer has only introduced it. */
		return peer;
	const enum mine_whose whose = mine_whose(m, device);

	peer.is_own = c->role >= ROLE_READER && whose >= WHOSE_ONE_OF_SEVERAL;
	peer.is_admin = c->role == ROLE_ADMIN;
	peer.was_invited_here = c->answer->origin == MINE_INVITED;
	peer.is_one_of_several = whose == WHOSE_ONE_OF_SEVERAL;
	return peer;
}

bool paper_mine_has_other_people(const struct mine *m, const struct paper *paper,
				 const struct membership *folder)
{
	if (coverage_has_other_people(m, folder))
		return true;
	if (paper->exists && membership_role(folder, &paper->key) == ROLE_ADMIN)
		return false;
	/* It calls the computers of all its people "own", but the paper is only one person's. */
	return m->is_shared;
}

/* Return true if a device was revoked after the source became the user's.  Otherwise the source has
 * passed the paper on despite that revocation, so the user had confirmed it (I6 in paper.h). */
static bool is_stolen_since(const struct mine *m, const struct device_id *device,
			    const struct device_id *source)
{
	const struct mine_answer *answer = mine_find_answer(m, source);

	if (!mine_is_discredited(m, device))
		return false;
	return !answer || mine_newest_removal_ms(&m->facts, device) > answer->stamp_ms;
}

/* Return true if any device is revoked, or the paper's source has said no to one. */
static bool has_lost_computer(const struct mine *m, const struct paper *paper)
{
	for (size_t k = 0; k < m->facts.folders_count; k++)
		for (size_t r = 0; r < m->facts.folders[k].removals_count; r++)
			if (m->facts.folders[k].removals[r].is_in_force)
				return true;
	EACH_FACT (r, &m->facts, reports)
		if (r->role == ROLE_NONE && device_equal(&r->from, &paper->source))
			return true;
	return false;
}

/* Return true if the source may have received the paper itself.  It passes such a paper only to the
 * computers that it has invited. */
static bool may_be_relayed(const struct mine *m, const struct paper *paper)
{
	const struct mine_answer *answer = mine_find_answer(m, &paper->source);

	if (!answer || answer->invitations > 0)
		return true;
	return mine_has_admitted(m, &paper->source, &m->facts.self);
}

/* Return true if the source has only passed on a paper that a stolen computer has admitted.  A
 * relayed paper that no folder has admitted may come from any computer that was lost. */
static bool is_relayed_from_thief(const struct mine *m, const struct paper *paper)
{
	bool is_admitted = false, is_admitted_by_thief = false;

	EACH_FACT (folder, &m->facts, folders) {
		const struct membership_seat *seat = membership_seat(folder, &paper->key);

		if (!seat)
			continue;
		if (device_equal(&seat->admitted_by, &paper->source))
			return false;
		is_admitted = true;
		/* A revocation in another folder may be a team's. */
		if (membership_role(folder, &seat->admitted_by) != ROLE_NONE)
			continue;
		is_admitted_by_thief |= is_stolen_since(m, &seat->admitted_by, &paper->source);
	}
	if (is_admitted)
		return is_admitted_by_thief;
	return may_be_relayed(m, paper) && has_lost_computer(m, paper);
}

/* Return true if a device has parted from this computer before a no.  It may have been handed down,
 * so that no concerns its next user. */
static bool has_parted_before(const struct mine *m, const struct device_id *device, uint64_t no_ms)
{
	const struct mine_answer *answer = mine_find_answer(m, device);
	const uint64_t parted_ms = mine_ended_ms(m, device, MINE_PARTED);

	if (answer && answer->role != ROLE_NONE && answer->stamp_ms > parted_ms) /* R1 */
		return false;
	return parted_ms && parted_ms < no_ms;
}

static bool is_disowned(const struct mine *m, const struct device_id *device)
{
	const struct mine_answer *answer = mine_find_answer(m, device);

	if (!answer || answer->role != ROLE_NONE)
		return false;
	return !has_parted_before(m, device, answer->stamp_ms);
}

bool paper_mine_is_source_revoked(const struct mine *m, const struct paper *paper)
{
	if (!paper->is_received)
		return false;
	if (mine_is_discredited(m, &paper->source))
		return true;
	if (is_disowned(m, &paper->source))
		return true;
	return is_relayed_from_thief(m, paper);
}

/* ---- a computer that is handed down ---- */

/* Return true if a device has said that this computer is not its user's. */
static bool disowns_self(const struct mine *m, const struct device_id *device)
{
	const struct mine_answer *answer = mine_find_answer(m, device);

	EACH_FACT (r, &m->facts, reports) {
		if (!device_equal(&r->from, device) || !device_equal(&r->device, &m->facts.self))
			continue;
		if (r->role != ROLE_NONE)
			return false;
		if (answer && answer->role != ROLE_NONE && answer->stamp_ms >= r->stamp_ms) /* R1 */
			return false;
		return !has_parted_before(m, device, r->stamp_ms);
	}
	return false;
}

/* Return true if the user has revoked a device.  Another person's revocation says nothing. */
static bool is_revoked_by_user(const struct mine *m, const struct device_id *device)
{
	EACH_FACT (e, &m->facts, endings)
		if (e->cause == MINE_REVOKED && device_equal(&e->device, device) &&
		    e->removal.is_in_force)
			return true;
	return false;
}

/* Return true if either side has said no.  A revoked computer may be a thief's. */
static bool is_estranged(const struct mine *m, const struct device_id *device)
{
	if (is_revoked_by_user(m, device))
		return false;
	return is_disowned(m, device) || disowns_self(m, device);
}

/* Return true if this computer has a folder of the paper that a device lacks.  If device is NULL,
 * any folder of the paper counts. */
static bool has_folder_without(const struct mine *m, const struct paper *paper,
			       const struct device_id *device)
{
	EACH_FACT (folder, &m->facts, folders) {
		if (folder->own_role == ROLE_NONE)
			continue;
		if (membership_role(folder, &paper->key) != ROLE_ADMIN)
			continue;
		if (!device || membership_role(folder, device) == ROLE_NONE)
			return true;
	}
	return false;
}

static bool is_former_users(const struct mine *m, const struct paper *paper,
			    const struct device_id *device)
{
	return is_estranged(m, device) && !has_folder_without(m, paper, device);
}

bool paper_mine_is_handed_down(const struct mine *m, const struct paper *paper)
{
	if (paper->is_received && is_estranged(m, &paper->source))
		return true;
	/* A no does not say which of two computers has changed hands, and this one may have printed
	 * the paper.  It is the one that has given up folders, and has kept only shared ones. */
	if (!paper->has_left_folder)
		return false;
	/* A no is forgotten with the last folder that the two share. */
	if (!m->facts.lacks_folders && !has_folder_without(m, paper, NULL))
		return true;
	for (size_t k = 0; k < m->facts.answers_count; k++)
		if (is_former_users(m, paper, &m->facts.answers[k].device))
			return true;
	EACH_FACT (r, &m->facts, reports)
		if (device_equal(&r->device, &m->facts.self) && is_former_users(m, paper, &r->from))
			return true;
	return false;
}

/* ---- a computer that leaves ---- */

const struct membership_seat *paper_mine_find_heir(const struct mine *m,
						   const struct membership *folder)
{
	const struct membership_seat *heir = NULL;

	if (folder->own_role != ROLE_ADMIN || !coverage_has_other_people(m, folder))
		return NULL;
	for (size_t k = 0; k < folder->seats_count; k++) {
		const struct membership_seat *seat = &folder->seats[k];

		if (device_equal(&seat->device, &m->facts.self) || !mine_includes(m, &seat->device))
			continue;
		if (seat->role >= ROLE_READER && (!heir || seat->role > heir->role))
			heir = seat;
	}
	return heir;
}
