/* SPDX-License-Identifier: MIT */
/* owner_key.h - make a recovery key the folder's owner key, or trust one on this device */
#ifndef PEERFS_OWNER_KEY_H
#define PEERFS_OWNER_KEY_H

#include "cli/members/paper/sheet_words.h"
#include "codec/owner_record.h"

struct owner_options { /* of "recovery --print" */
	bool owner, replace;
	const char *file; /* with the words of the present owner key; NULL: standard input */
};

struct owner_plan {
	const char *folder;
	const char *action; /* of the control method "owner_key"; NULL: make an ordinary key */
	bool is_required; /* by --owner */
	bool has_previous;
	struct sign_pair previous;
	struct device_id device;
	struct hash under;
};

/* Decide whether a new recovery key is to be the owner key, and ask if somebody can answer.  Errors
 * are reported.  The caller erases *ret. */
enum exits owner_key_plan(const char *folder, const struct owner_options *options,
			  struct owner_plan *ret);

/* Carry out a plan for a key whose words have been printed.  is_copied is false if the user has not
 * typed them back when asked.  Errors are reported. */
enum exits owner_key_finish(const struct owner_plan *plan, const struct device_id *key,
			    bool is_copied);

/* If the page has the words of a folder's owner key, let that key appoint a recovery key of the
 * folder as its successor.  Errors are reported. */
enum exits owner_key_succeed(const char *folder, const struct device_id *key,
			     const struct recovery_page *page, bool *ret_has_words);

/* Make an existing recovery key, given by its name or ID, the folder's first owner key. */
enum exits owner_key_promote(const char *folder, const char *key);

enum exits owner_key_trust(const char *folder, const char *id);

#endif
