/* SPDX-License-Identifier: MIT */
/*
 * checkpointing.h - the items and the oracle of worlds with checkpoints
 *
 * The functions do nothing in other worlds.
 */
#ifndef CHECKPOINTING_H
#define CHECKPOINTING_H

#include "codec/checkpoint_format.h"
#include "world.h"

struct seen;

void checkpointing_init(struct world *w);
void checkpointing_fini(struct world *w);
void checkpointing_item(struct simnode *n, const struct item *item);
void checkpointing_heal(struct simnode *n); /* invite it again if it was dismissed */
/*
 * Upgrade each device of the first release that a member's floor keeps from getting the bundles, as
 * status tells its user to do.  Returns true if there was one.
 */
bool checkpointing_upgrade_cut_off(struct world *w);

/* Hold back an item of the plan until one of its device's next steps that concern a checkpoint. */
void checkpointing_await(struct world *w, uint32_t item);
/* Call this after a step, before its journal is appended.  It may arm a crash. */
void checkpointing_stepped(struct simnode *n, const struct event *ev);
void checkpointing_sliced(struct simnode *n); /* the same for a slice of a rebuild */
/* Judge the step whose journal has just been appended. */
void checkpointing_journaled(struct simnode *n);

/* Return true if a bundle is within the base that a device's tree rests on. */
bool checkpointing_base_has(const struct simnode *n, const struct seen *bundle);
/* Return true if a bundle is within the checkpoint that a device is going to load. */
bool checkpointing_load_has(const struct simnode *n, const struct seen *bundle);
/* Return true if a device's tree is about to be replaced by a checkpoint. */
bool checkpointing_is_behind(const struct simnode *n);
const char *checkpointing_due_part(const struct simnode *n); /* that wants a tick now */
struct checkpoint_id checkpointing_any_id(struct world *w); /* mostly the last that was made */
bool checkpointing_is_tampered(const struct world *w, const struct checkpoint_id *id);
struct checkpoint_report checkpointing_last_report(const struct simnode *n);

/*
 * Show that gc in a healthy folder gives all members a new base and empties their logs, and that
 * they can start from what is left.
 */
void checkpointing_finale(struct world *w, world_run_until *run_until);
/* Return true if another checkpoint would take an ended log out of the vectors. */
bool checkpointing_lists_ended_log(struct world *w);
/* Make that checkpoint, and show that it does so on every member. */
void checkpointing_fold(struct world *w, world_run_until *run_until);

#endif
