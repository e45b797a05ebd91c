// SPDX-License-Identifier: MIT
/* coverage.c - which of the existing folders a newly paired computer gets: R13 and R14 */
#include "person/coverage.h"

bool coverage_has_other_people(const struct mine *m, const struct membership *folder)
{
	for (size_t k = 0; k < folder->seats_count; k++) {
		const struct membership_seat *seat = &folder->seats[k];

		if (!seat->is_key && seat->role >= ROLE_READER && !mine_includes(m, &seat->device))
			return true;
	}
	return false;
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

	if (!computer || computer->is_only_served)
		return COVERAGE_VOID;
	for (size_t k = 0; k < m->facts.folders_count; k++) {
		const struct membership *f = &m->facts.folders[k];

		if (memcmp(&f->id, folder, sizeof(*folder)) != 0)
			continue;
		if (f->own_role != ROLE_ADMIN || membership_role(f, device) != ROLE_NONE)
			return COVERAGE_VOID;
		*ret = (struct coverage_terms){f, computer->role};
		return COVERAGE_DUE;
	}
	return m->facts.lacks_folders ? COVERAGE_WAITS : COVERAGE_VOID;
}
