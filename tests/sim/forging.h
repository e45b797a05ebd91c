/* SPDX-License-Identifier: MIT */
/*
 * forging.h - members that sign wrong checkpoints and false reports
 *
 * A forger is an admin that is honest in all other respects.  The first device never forges, so
 * there is always a member that can tell.
 */
#ifndef FORGING_H
#define FORGING_H

#include "replica/checkpoint/checkpoints.h"
#include "world.h"

/* Make one of the next checkpoint pages that this device seals wrong. */
void forging_arm(struct simnode *n);
/* Return the bytes to seal in place of a checkpoint's page.  They are valid until the next call. */
struct bytes forging_page(struct simnode *n, struct bytes plain);
/* Undo a forgery in a page that a device has opened, so that it does not refuse its own work. */
void forging_overlook(struct simnode *n, struct wr *page);
/* Return true if a device's checkpoint has a forgery that members must refuse. */
bool forging_has_spoiled(const struct simnode *n, const struct checkpoint *c);
/* Let a liar send a false report. */
void forging_report(struct simnode *n);
/* Let a liar take back its false reports of a mismatch, if the world has healed. */
void forging_withdraw(struct simnode *n);

#endif
