/* SPDX-License-Identifier: MIT */
/*
 * paper_folders.h - make the user's paper the owner key of folders
 *
 * A folder is an entry of "folders" in the answer to the control method "paper".  Errors are
 * reported.
 */
#ifndef PEERFS_PAPER_FOLDERS_H
#define PEERFS_PAPER_FOLDERS_H

#include "cli/members/paper/sheet_words.h"
#include "person/paper.h"
#include <jansson.h>

struct paper_grant {
	struct device_id key;
	bool is_new; /* The folders' entries were made before this key became the paper. */
	const struct recovery_page *words; /* of owner keys that can appoint it; or NULL */
	bool replaces; /* an owner key whose words are not at hand */
	bool uses_stderr; /* for results, because standard output has the words */
	bool needs_trust; /* set if other devices must run "recovery --trust" */
	char trust_id[2 * HASH_LEN + 1]; /* set by paper_folders_remember() */
};

/* Find a folder in an answer to "paper".  Returns NULL if it is not there. */
json_t *paper_folders_find(const json_t *survey, const char *name);

enum paper_verdict paper_folders_verdict(const json_t *folder);

/* Say why a folder changes only after a yes, and ask for it if a person has typed the command. */
bool paper_folders_confirm(const json_t *folder);

/* Make grant->key this computer's paper. */
enum exits paper_folders_remember(struct paper_grant *grant);

/* Make the key a recovery key of a folder, unless it is one. */
enum exits paper_folders_admit(const struct paper_grant *grant, const json_t *folder);

/* Admit the key, make it the owner key if the folder allows that, and say which it has become. */
enum exits paper_folders_grant(struct paper_grant *grant, const json_t *folder);

/* Say whose paper owns each folder that has got its first other person, as a member or by an
 * invitation.  before is the earlier answer to "paper", or NULL if no daemon was running. */
void paper_folders_mention_shared(const json_t *before);

/* Print a line of the result. */
void paper_folders_say(const struct paper_grant *grant, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

#endif
