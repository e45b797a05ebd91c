// SPDX-License-Identifier: MIT
/* coverage.c - which folders are the user's alone, and which a new computer gets: R13 to R15 */
#include "person/coverage.h"
#include "person/team.h"

static bool has_reader_below(const struct mine *m, const struct membership *folder,
			     enum mine_whose least)
{
	for (size_t k = 0; k < folder->seats_count; k++) {
		const struct membership_seat *seat = &folder->seats[k];

		if (!seat->is_key && seat->role >= ROLE_READER &&
		    mine_whose(m, &seat->device) < least)
			return true;
	}
	return false;
}

bool coverage_has_other_people(const struct mine *m, const struct membership *folder)
{
	return has_reader_below(m, folder, WHOSE_ONE_OF_SEVERAL);
}

bool coverage_has_invitee_below(const struct mine *m, const struct membership *folder,
				enum mine_whose least, int64_t now_ms)
{
	for (size_t k = 0; k < folder->invitations_count; k++) {
		const struct membership_invitation *i = &folder->invitations[k];

		if (i->role < ROLE_READER || i->expires_ms < now_ms || i->is_for_own)
			continue;
		if (mine_whose(m, &i->key) < least)
			return true;
	}
	return false;
}

bool coverage_keeps_env_personal(const struct mine *m, const struct membership *folder,
				 int64_t now_ms)
{
	struct team team;

	/* The offers of a team's folder follow its first files. */
	if (team_find(&m->facts, folder, &team) && team.stage != PEOPLE_STAGE_DONE &&
	    has_reader_below(m, team.model, WHOSE_SAME_PERSON))
		return true;
	return has_reader_below(m, folder, WHOSE_SAME_PERSON) ||
	       coverage_has_invitee_below(m, folder, WHOSE_SAME_PERSON, now_ms);
}

enum coverage_proposal coverage_propose(const struct mine *m, const struct membership *folder)
{
	if (folder->own_role != ROLE_ADMIN)
		return COVERAGE_NOT_ADMIN;
	if (coverage_has_other_people(m, folder))
		return COVERAGE_OTHER_PEOPLE;
	/* It calls the computers of all its people "own", so it cannot tell whose folder this is.
	 */
	if (m->is_shared && !device_equal(&folder->founder, &m->facts.self))
		return COVERAGE_SHARED_COMPUTER;
	return COVERAGE_INCLUDED;
}

enum coverage_offer coverage_judge(const struct mine *m, const struct device_id *device,
				   const struct folder_id *folder, struct coverage_terms *ret)
{
	const struct mine_computer *computer = mine_find(&m->own, device);

	if (!computer || mine_whose(m, device) < WHOSE_ONE_OF_SEVERAL)
		return COVERAGE_VOID;
	EACH_FACT (f, &m->facts, folders) {
		if (memcmp(&f->id, folder, sizeof(*folder)) != 0)
			continue;
		if (f->own_role != ROLE_ADMIN || membership_role(f, device) != ROLE_NONE)
			return COVERAGE_VOID;
		*ret = (struct coverage_terms){f, computer->role};
		return COVERAGE_DUE;
	}
	return m->facts.lacks_folders ? COVERAGE_WAITS : COVERAGE_VOID;
}
