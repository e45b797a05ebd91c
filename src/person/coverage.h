/* SPDX-License-Identifier: MIT */
/* coverage.h - which folders are the user's alone, and which a newly paired computer gets */
#ifndef PEERFS_COVERAGE_H
#define PEERFS_COVERAGE_H

#include "person/mine.h"

/* Return true if a member that can read a folder is not one of the user's computers. */
bool coverage_has_other_people(const struct mine *m, const struct membership *folder);

/* Return true if an open invitation may admit a reader that is trusted less than least. */
bool coverage_has_invitee_below(const struct mine *m, const struct membership *folder,
				enum mine_whose least, int64_t now_ms);

/* Return true if a new .env in a folder is personal (R15). */
bool coverage_keeps_env_personal(const struct mine *m, const struct membership *folder,
				 int64_t now_ms);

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
