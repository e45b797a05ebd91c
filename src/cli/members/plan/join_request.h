/* SPDX-License-Identifier: MIT */
/* join_request.h - the options of create and join, and the step that makes this device a member */
#ifndef PEERFS_JOIN_REQUEST_H
#define PEERFS_JOIN_REQUEST_H

#include "cli/members/setup.h"
#include "codec/pairing.h"

struct joined {
	char name[MEMBER_NAME_MAX + 1]; /* on this device; "" if it has not joined */
	bool has_returned; /* to a folder from which it was removed */
};

struct invite_join { /* texts are as typed, or NULL */
	const char *key; /* a code or an invitation, from join_input_read() */
	const char *file; /* with a recovery key; "-": standard input */
	const char *dir, *name, *store;
	/* The absolute mount point, the name and the store of the first folder of a list.  dir and
	 * store are then the parents of the others. */
	const char *first_dir, *first_name, *first_store;
	const char *at; /* HOST or HOST:PORT of the device that invites */
	enum setup_choice choice;
	bool adopt; /* the files in dir, which is given then */
	bool no_mount; /* implied if dir is NULL and this device cannot mount */
	bool wait; /* for an inviter that does not answer */
	bool move; /* with adopt: remove the originals */
	bool paper, no_paper; /* use the user's paper as the owner key, or do not */
	const char *like; /* for create: the folder whose team gets the new one */
	const char *offer_to; /* for create: devices, separated by commas, or "none" */
	enum exits (*offer)(const char *folder, const json_t *computers); /* to those devices */
	const char *inviter; /* the device's name, if a pairing or an offer has told it */
	const struct offer *hint; /* the place and size of a single folder, or NULL */
	bool is_by_code; /* set by join_run() */
	bool is_claimed; /* the pairing or the invitation calls this the inviter's own computer */
	/* If set, it is called once the plan is confirmed, before anything is carried out. */
	void (*confirmed)(void);
	/* If set, it replaces join_request(), and an invitation only describes its folder. */
	enum exits (*admit)(const struct folder_id *folder, const char *name, struct joined *ret);
	/* If set, it returns true for a guest's folder.  A list gives that no place by itself. */
	bool (*is_for_guest)(const struct folder_id *folder);
};

/* Join under a name, or under the folder's own if name is NULL.  Errors are reported.  The device
 * may have joined despite one: see ret->name. */
enum exits join_request(const struct invite_join *given, const struct invitation *invitation,
			const char *name, struct joined *ret);

/* Find a folder in an answer to "status".  Returns NULL if it is not there. */
json_t *join_request_find(const json_t *status, const struct folder_id *id);

/* Return true if this device belongs to such a folder, which may be NULL. */
bool join_request_is_member(const json_t *folder);

#endif
