/* SPDX-License-Identifier: MIT */
/*
 * plan.h - what "create" and "join" are going to do
 *
 * plan_propose() works out a plan from the options, the disks and this device's folders.
 * plan_form.c shows it and applies the user's changes, and plan_run.c carries it out.  Without a
 * terminal or a page, the plan has only what the options say.  Errors are reported.
 *
 * Only one step comes before the plan, after a question of its own: a folder that is merged becomes
 * a plain directory, because the plan depends on its name being free and on its files.
 *
 * I1  Files that are in a directory already go into a joined folder only after an explicit yes.
 * I2  In a list, mounting a folder, or noting that it stays unmounted, is its last step.  A later
 *     run finishes the folders that lack it, and leaves the user's choices for the others alone.
 * I3  A removal ends a full copy, so a device that returns chooses again.  Its mount stays.
 * I4  Enter alone does not turn on the DHT, open the router, remove originals, or make the inviter
 *     an admin of later folders.
 * I5  Another person does not choose where their folder is proposed (folder_place.h).
 * I6  A plan that is shown fits the disk.  A full copy that it proposes is measured again after
 *     joining, because only members know the folder's present size.
 * I7  A name or a place gets a number only together with its reason.
 */
#ifndef PEERFS_PLAN_H
#define PEERFS_PLAN_H

#include "cli/members/plan/plan_state.h"

/* Begin a plan.  given must outlive it.  Call plan_fini() also after an error. */
enum exits plan_init(struct plan *p, enum plan_kind kind, const struct invite_join *given);

/* Remove a directory that was made in vain, and erase the plan. */
void plan_fini(struct plan *p);

/* Work out the plan.  offers are the folders to join, or NULL for PLAN_CREATE. */
enum exits plan_propose(struct plan *p, const struct offers *offers);

/* Say whether the inviter is the user's own computer, and propose the directories again. */
enum exits plan_set_trust(struct plan *p, bool is_own);

/* Change a folder's name.  After an error, the plan is as before. */
enum exits plan_set_name(struct plan *p, struct plan_folder *f, const char *name);

/* Work out again what depends on the user's choices. */
enum exits plan_update(struct plan *p);

/* Return true if the full copy of a joined folder depends on its present size (I6). */
bool plan_must_measure(const struct plan *p, const struct plan_folder *f);

/* Make that choice from an answer to "survey". */
void plan_decide_copy(const struct plan *p, struct plan_folder *f, const json_t *survey);

/* Return the space that a full copy needs, and what the other full copies on its disk need. */
uint64_t plan_copy_bytes(const struct plan_folder *f);
uint64_t plan_other_bytes(const struct plan *p, const struct plan_folder *f);

/* Return true if a new folder gets the user's paper and computers without an option. */
bool plan_has_defaults(const struct plan *p);

/* Return true if this device had been removed from the folder when the command began. */
bool plan_is_returning(const struct plan_folder *f);

/* Return true if the plan may make this device a keeper, on which other devices rely. */
bool plan_makes_keeper(const struct plan *p);

/* Return true if the plan has the line about running without a login. */
bool plan_offers_lingering(const struct plan *p);

/* Return true if the line "Away from home" includes the router's port. */
bool plan_offers_port(const struct plan *p);

/* Return true if the new folder is offered to a computer, or to one in this role if it is given. */
bool plan_offers(const struct plan *p, const char *role);

#endif
