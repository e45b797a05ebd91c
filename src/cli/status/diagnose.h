/* SPDX-License-Identifier: MIT */
/* diagnose.h - work out the problems and the verdict of a folder from the daemon's facts */
#ifndef DIAGNOSE_H
#define DIAGNOSE_H

#include <jansson.h>

/* Return a new list of a folder's other current members, given the answer of "peers". */
json_t *diagnose_other_members(const json_t *peers, const char *folder);

/*
 * Add "problems", "verdict" and "verdict_text" to a folder from the answer of "status".  members
 * lists the folder's other current members, from the answer of "peers".
 */
void diagnose_folder(json_t *folder, const json_t *members);

/* Add the same keys to an entry of "unopened". */
void diagnose_unopened(json_t *folder);

/* Add the problems that affect a whole folder.  facts is a folder from the answer of "status", or
 * the "health" in an answer about a path. */
void diagnose_health(json_t *problems, const json_t *facts, const char *folder);

/* Return a new "set_aside" list without the entries that would repeat a problem. */
json_t *diagnose_merge_quarantine(const json_t *list);

/* Add the problems of a "set_aside" list.  members may be NULL.  suggests_conflicts is false in the
 * output of "peerfs conflicts", which must not refer to itself. */
void diagnose_quarantine(json_t *problems, const json_t *list, const char *folder,
			 const json_t *members, bool suggests_conflicts);

/* Add a problem for each of the "unavailable_files" of a folder or a path. */
void diagnose_unavailable(json_t *problems, const json_t *answer);

/* Add a problem for each claim of this device that no longer protects its file. */
void diagnose_claims(json_t *problems, const json_t *claims);

/* The state of a file whose eviction is deferred, as words that follow "is" or "are". */
#define DIAGNOSE_DEFERRED "waiting to be evicted until another computer has verified its full copy"

/* The explanation for an entry of "set_aside" with "saved". */
#define DIAGNOSE_SAVED_EDITS                                                                       \
	"That computer already saved its edits as files and conflict copies when it returned. "    \
	"Rejecting is normally right: it keeps those, but not the computer's deletions, renames, " \
	"hard links or attribute changes. Accepting applies the edits a second time, which can "   \
	"put old versions in place of newer work."

#endif
