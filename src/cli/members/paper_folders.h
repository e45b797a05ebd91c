/* SPDX-License-Identifier: MIT */
/*
 * paper_folders.h - make the user's paper the owner key of folders
 *
 * A folder is an entry of "folders" in the answer to the control method "paper".  Errors are
 * reported.
 */
#ifndef PEERFS_PAPER_FOLDERS_H
#define PEERFS_PAPER_FOLDERS_H

#include "cli/members/sheet_words.h"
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

enum paper_verdict paper_folders_verdict(const json_t *folder);

/* Say why a folder changes only after a yes, and ask for it if a person has typed the command. */
bool paper_folders_confirm(const json_t *folder);

/* Make grant->key this computer's paper. */
enum exits paper_folders_remember(struct paper_grant *grant);

/* Make the key a recovery key of a folder, unless it is one. */
enum exits paper_folders_admit(const struct paper_grant *grant, const json_t *folder);

/* Admit the key, make it the owner key if the folder allows that, and say which it has become. */
enum exits paper_folders_grant(struct paper_grant *grant, const json_t *folder);

/* Print a line of the result. */
void paper_folders_say(const struct paper_grant *grant, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

#endif
