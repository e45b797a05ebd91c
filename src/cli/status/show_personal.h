/* SPDX-License-Identifier: MIT */
/* show_personal.h - what status, wait, why and leave say about the copies of personal files */
#ifndef PEERFS_SHOW_PERSONAL_H
#define PEERFS_SHOW_PERSONAL_H

#include "config/exits.h"
#include <jansson.h>

/* Add the problems of a folder's personal files. */
void show_personal_diagnose(json_t *problems, const json_t *folder);

/* Return the argument of --from for an entry of "personal_unrestored".  A name can be ambiguous,
 * because a new computer often has that of the lost one. */
struct show_personal_from {
	char text[sizeof("id/") + 16];
} show_personal_from(const json_t *writer);

/* After a failed restore of a path, name the missing answer that may be the cause. */
void show_personal_advise_restore(const char *path);

/* After a restore of a directory, name the missing answer that may have left files out. */
void show_personal_advise_restore_dir(const char *path);

/* Report each entry of a list such as "personal_at_risk" as an error.  Returns EXIT_DONE if it is
 * empty. */
enum exits show_personal_fail(const json_t *at_risk);

/* If an answer to "why" is about a personal file, add the key "personal" with its copies. */
void show_personal_add_why(json_t *answer, const char *path);

/* Print that key. */
void show_personal_why(const json_t *answer);

/* After one of the user's computers has been removed, name the files that now lack a reader. */
void show_personal_warn_removed(void);

/* Warn if nobody could open the copies after this computer has left a folder.  It does so only
 * once for a command. */
void show_personal_warn_leaving(const char *folder);

#endif
