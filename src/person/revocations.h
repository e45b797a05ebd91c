/* SPDX-License-Identifier: MIT */
/* revocations.h - what a revocation in one folder means in another */
#ifndef PEERFS_REVOCATIONS_H
#define PEERFS_REVOCATIONS_H

#include "person/mine.h"

enum revocations_effect {
	REVOCATION_IGNORED,
	REVOCATION_WARNS, /* R11: this computer should decide */
	REVOCATION_COUNTS, /* R10: it warns, and the member's copies do not count */
};

struct revocations_finding {
	const struct membership_seat *member;
	enum revocations_effect effect; /* not REVOCATION_IGNORED */
	struct hash record;
	const char *revoked_in; /* the folder's name */
	bool must_follow; /* R26 and R30: an admin repeats it here */
	bool pauses_exchange; /* R30: this is a guest's folder, and nothing may cross meanwhile */
};

/* Visit each revocation elsewhere that has an effect on a present member of a folder.  For each
 * member, those that count come first. */
void revocations_each(const struct mine *m, const struct membership *folder,
		      void (*visit)(void *arg, const struct revocations_finding *finding),
		      void *arg);

#endif
