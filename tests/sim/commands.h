/* SPDX-License-Identifier: MIT */
/* commands.h - users run "peerfs restore" and "peerfs resolve", with the replica's own plans */
#ifndef COMMANDS_H
#define COMMANDS_H

#include "world.h"

void commands_restore(struct simnode *n); /* something that the history has in the root */
void commands_resolve(struct simnode *n); /* any conflict */
void commands_continue(struct simnode *n, const struct timer *t); /* TIMER_COMMAND */
void commands_forget(struct simnode *n); /* the node went down */

#endif
