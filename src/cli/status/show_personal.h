/* SPDX-License-Identifier: MIT */
/* show_personal.h - what status, wait, why and leave say about the copies of personal files */
#ifndef PEERFS_SHOW_PERSONAL_H
#define PEERFS_SHOW_PERSONAL_H

#include "config/exits.h"
#include <jansson.h>

/* Add a problem for each entry of a list such as "personal_at_risk" of a folder. */
void show_personal_diagnose(json_t *problems, const json_t *at_risk);

/* Report each entry of such a list as an error.  Returns EXIT_DONE if it is empty. */
enum exits show_personal_fail(const json_t *at_risk);

/* If an answer to "why" is about a personal file, add the key "personal" with its copies. */
void show_personal_add_why(json_t *answer, const char *path);

/* Print that key. */
void show_personal_why(const json_t *answer);

/* Warn if nobody could open the copies after this computer has left a folder.  It does so only
 * once for a command. */
void show_personal_warn_leaving(const char *folder);

#endif
