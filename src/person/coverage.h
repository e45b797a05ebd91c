/* SPDX-License-Identifier: MIT */
/* coverage.h - which of the existing folders a newly paired computer gets */
#ifndef PEERFS_COVERAGE_H
#define PEERFS_COVERAGE_H

#include "person/mine.h"

/* Return true if a member that can read a folder is not one of the user's computers. */
bool coverage_has_other_people(const struct mine *m, const struct membership *folder);

enum coverage_proposal {
	COVERAGE_INCLUDED,
	COVERAGE_NOT_ADMIN, /* this computer cannot offer it */
	COVERAGE_OTHER_PEOPLE, /* this and the next start left out */
	COVERAGE_SHARED_COMPUTER,
	COVERAGE_PROPOSALS
};

/* Return what the pairing of one of the user's computers proposes for a folder (R13). */
enum coverage_proposal coverage_propose(const struct mine *m, const struct membership *folder);

enum coverage_offer { COVERAGE_DUE, COVERAGE_WAITS, COVERAGE_VOID };

struct coverage_terms {
	const struct membership *folder;
	enum role role;
};

/* Say what becomes of a folder that the user has chosen for a computer at its pairing (R14).  If
 * the offer is due, *ret has its terms. */
enum coverage_offer coverage_judge(const struct mine *m, const struct device_id *device,
				   const struct folder_id *folder, struct coverage_terms *ret);

#endif
