/* SPDX-License-Identifier: MIT */
/* show_ignore.h - problems for the entries that disagree with the ignore rules */
#ifndef SHOW_IGNORE_H
#define SHOW_IGNORE_H

#include <jansson.h>

void show_ignore_diagnose(json_t *problems, const json_t *folder, const json_t *members);

/* STORED(0.10.0): return true if a folder has build directories that only that release kept local.
 */
bool show_ignore_has_former_builds(const json_t *folder);

/* Tell the daemon that the user has seen the problems of a folder, so that it names the rule files
 * that the upgrade has put into effect only once. */
void show_ignore_announced(const json_t *folder);

#endif
