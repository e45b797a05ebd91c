/* SPDX-License-Identifier: MIT */
/* adopter.h - verify, adopt or load the checkpoints of other devices */
#ifndef ADOPTER_H
#define ADOPTER_H

#include "replica/parts/agree/agree_impl.h"

enum holding { LACKS_SOME, HAS_OTHERS, HOLDS_ALL, APPLIES_ALL };

/* Return true if this device lacks changes that the members had when they last admitted it. */
bool adopter_is_newcomer(struct node *n);
/* Return true if this device is an admin, and the owner key has recovered the folder since its
 * base. */
bool adopter_follows_recovery(struct node *n);
/* A restored device may report a later base than it has.  Its report cannot approve an older
 * checkpoint (I2 of planner.c), so it must first load that base or give it up. */
bool adopter_may_follow(void *node, const struct checkpoint_id *id);
/* Compare a checkpoint's cut with this device's bundles. */
enum holding adopter_holding(struct node *n, const struct checkpoint *x);
/* Return true, and plan again later, if a mass change is undecided. */
bool adopter_awaits_decision(struct node *n);
/* Try a checkpoint if necessary, and then make it node_checkpoint_to_load(). */
enum err adopter_offer_load(struct node *n, const struct checkpoint *x) MUST_USE;
/* Return true if a retirement has quarantined edits of this device that no load has saved.  Their
 * paths can be found only while the base has their directories. */
bool adopter_has_retired_edits(struct node *n);
/* Return true if a tree that is built from a checkpoint may lack an edit of this device.  Only a
 * load rescues those. */
bool adopter_endangers_edits(struct node *n, const struct checkpoint *x);
/* Fetch a checkpoint.  Then follow it if others have adopted it, and otherwise verify it. */
enum err adopter_pursue(struct node *n, const struct checkpoint_id *id, bool is_adopted) MUST_USE;

#endif
