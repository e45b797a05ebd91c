/* SPDX-License-Identifier: MIT */
/* show.h - print the daemon's answers as text */
#ifndef SHOW_H
#define SHOW_H

#include "cli/term/output.h"

/* Print the answer of "status" for a path. */
void show_path(const json_t *answer);

/* Return true if a survey has held files, and keepers only have to confirm them again. */
bool show_is_renewing(const json_t *survey);

/* Print the answer of "survey" or "why" as the result of a command.  local is du's option. */
void show_nearby(const json_t *answer, const char *command, bool local);

void show_scrubbed(const json_t *answer);

/* Print the answer of "peers". */
void show_peers(const json_t *answer);
void show_devices(const json_t *answer);

/* Print the answer of "role", "revoke" or "retire". */
void show_membership_change(const json_t *answer);

/* Describe the kind of a conflict: "edited twice, on different devices". */
const char *show_conflict_text(const json_t *conflict);

void show_conflicts(const json_t *answer);
void show_resolved(const json_t *answer);
void show_versions(const json_t *answer);
void show_restored(const char *path, const json_t *answer);

#endif
