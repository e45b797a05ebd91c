/* SPDX-License-Identifier: MIT */
/* plan_dir.h - choose the directories of a plan's folders.  Errors are reported. */
#ifndef PEERFS_PLAN_DIR_H
#define PEERFS_PLAN_DIR_H

#include "cli/members/plan/plan_state.h"

/* Check the directory that was given for a single folder, before a code is used up.  invitation is
 * NULL if there is none yet. */
enum exits plan_dir_check_given(struct plan *p, const struct invitation *invitation);

/* Offer to merge a folder of this computer that is mounted where a joined one would go. */
enum exits plan_dir_propose_merge(struct plan *p, struct plan_folder *f);

/* Set a folder's wanted directory from the options, or propose one.  It may need none. */
enum exits plan_dir_choose(struct plan *p, struct plan_folder *f);

/* Propose a folder's wanted directory, also again after the plan has changed. */
enum exits plan_dir_propose(struct plan *p, struct plan_folder *f);

/* Change it to one that the user has typed.  After an error, the plan is as before. */
enum exits plan_dir_set(struct plan *p, struct plan_folder *f, const char *typed);

/* Find the wanted directory, or a place beside it if its files are not adopted. */
enum exits plan_dir_derive(const struct plan *p, const struct plan_folder *f, char ret[PATHS_MAX]);

/* Return the directory in which a typed command proposes its folders. */
const char *plan_dir_home(void);

/* Return that directory for a recovery.  An empty working directory was made for it, and wins. */
const char *plan_dir_recovery_home(void);

/* Find where a folder is mounted now.  Returns false if it is not. */
bool plan_dir_find_mount(const char *name, char ret[PATHS_MAX]);

#endif
