// SPDX-License-Identifier: MIT
/* paper_mine.c - the facts for person/paper.h that follow from which computers are the user's */
#include "person/paper_mine.h"
#include "person/coverage.h"

static bool has_called_own(const struct mine *m, const struct device_id *from,
			   const struct device_id *device)
{
	for (size_t k = 0; k < m->facts.reports_count; k++) {
		const struct mine_report *r = &m->facts.reports[k];

		if (device_equal(&r->from, from) && device_equal(&r->device, device))
			return r->role != ROLE_NONE;
	}
	return false;
}

static bool are_of_one_person(const struct mine *m, const struct mine_answer *a,
			      const struct mine_answer *b)
{
	if (a == b)
		return true;
	if (a->origin == MINE_INVITED && b->origin == MINE_INVITED)
		return true;
	return has_called_own(m, &a->device, &b->device) ||
	       has_called_own(m, &b->device, &a->device);
}

/* Return true if a present or former inviter may belong to another person than an own computer. */
static bool has_other_inviter(const struct mine *m, const struct mine_computer *c)
{
	for (size_t k = 0; k < m->facts.answers_count; k++) {
		const struct mine_answer *a = &m->facts.answers[k];

		if (a->invitations > 1)
			return true;
		if (a->invitations == 1 && !are_of_one_person(m, a, c->root))
			return true;
	}
	return false;
}

/* Return true if this computer is shared (R6), and has two computers that need not belong to the
 * same person. */
static bool may_serve_several(const struct mine *m)
{
	for (size_t k = 0; m->is_shared && k < m->own.count; k++) {
		if (has_other_inviter(m, &m->own.at[k]))
			return true;
		for (size_t other = 0; other < k; other++)
			if (!are_of_one_person(m, m->own.at[k].root, m->own.at[other].root))
				return true;
	}
	return false;
}

struct paper_peer paper_mine_peer(const struct mine *m, const struct device_id *device)
{
	const struct mine_computer *c = mine_find(&m->own, device);
	struct paper_peer peer = {.device = *device};

	if (!c || !c->answer) /* Another computer has only introduced it. */
		return peer;
	peer.is_own_admin = c->role == ROLE_ADMIN && !c->is_only_served;
	/* A computer that serves several people cannot tell for which of them it has invited. */
	peer.was_invited_here = c->answer->origin == MINE_INVITED && !m->is_shared;
	peer.is_one_of_several = may_serve_several(m);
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
	return may_serve_several(m);
}

/* Return true if a device was revoked after the source became the user's.  Otherwise the source has
 * passed the paper on despite that revocation, so the user had confirmed it (I6 in paper.h). */
static bool is_stolen_since(const struct mine *m, const struct device_id *device,
			    const struct device_id *source)
{
	if (!mine_is_discredited(m, device))
		return false;
	for (size_t k = 0; k < m->facts.answers_count; k++)
		if (device_equal(&m->facts.answers[k].device, source))
			return mine_newest_removal_ms(&m->facts, device) >
			       m->facts.answers[k].stamp_ms;
	return true;
}

/* Return true if any device is revoked, or the paper's source has said no to one. */
static bool has_lost_computer(const struct mine *m, const struct paper *paper)
{
	for (size_t k = 0; k < m->facts.folders_count; k++)
		for (size_t r = 0; r < m->facts.folders[k].removals_count; r++)
			if (m->facts.folders[k].removals[r].is_in_force)
				return true;
	for (size_t k = 0; k < m->facts.reports_count; k++) {
		const struct mine_report *r = &m->facts.reports[k];

		if (r->role == ROLE_NONE && device_equal(&r->from, &paper->source))
			return true;
	}
	return false;
}

/* Return true if the source has only passed on a paper that a stolen computer has admitted.  A
 * paper that no folder has admitted may come from any computer that was lost. */
static bool is_relayed_from_thief(const struct mine *m, const struct paper *paper)
{
	bool is_admitted = false, is_admitted_by_thief = false;

	for (size_t k = 0; k < m->facts.folders_count; k++) {
		const struct membership_seat *seat =
			membership_seat(&m->facts.folders[k], &paper->key);

		if (!seat)
			continue;
		if (device_equal(&seat->admitted_by, &paper->source))
			return false;
		is_admitted = true;
		/* A revocation in another folder may be a team's. */
		if (membership_role(&m->facts.folders[k], &seat->admitted_by) != ROLE_NONE)
			continue;
		is_admitted_by_thief |= is_stolen_since(m, &seat->admitted_by, &paper->source);
	}
	return is_admitted ? is_admitted_by_thief : has_lost_computer(m, paper);
}

static bool is_disowned(const struct mine *m, const struct device_id *device)
{
	for (size_t k = 0; k < m->facts.endings_count; k++) {
		const struct mine_ending *e = &m->facts.endings[k];

		/* It may have been handed down, so a later no concerns its next user. */
		if (e->cause == MINE_PARTED && device_equal(&e->device, device) &&
		    mine_is_disowned_since(m, device, (int64_t)e->removal.time_ms))
			return false;
	}
	return mine_is_disowned_since(m, device, INT64_MIN);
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
