/* SPDX-License-Identifier: MIT */
/* person.h - "label" and "revoke --person".  Errors are reported, and a NULL folder means all. */
#ifndef PEERFS_PERSON_H
#define PEERFS_PERSON_H

#include "cli/members/invite/leftovers.h"

enum exits person_check_name(const char *name);

/* An empty person removes the label. */
enum exits person_label(const char *device, const char *person, const char *folder);

struct person_removal {
	const char *person, *folder;
	bool force;
	/* Warn about one device before the confirmation.  If this is NULL, there is no question. */
	void (*warn)(const char *device, const char *folder);
	enum leftovers_choice leftovers;
};

/* Cancel the invitations for a person, and revoke the person's devices. */
enum exits person_revoke(const struct person_removal *how);

#endif
