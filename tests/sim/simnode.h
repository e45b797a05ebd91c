/* SPDX-License-Identifier: MIT */
/*
 * simnode.h - the owner of one struct node: journal, actions, messages, life and death
 */
#ifndef SIMNODE_H
#define SIMNODE_H

#include "world.h"

void simnode_found(struct simnode *n); /* the first device of a new folder */
void simnode_start(struct simnode *n); /* from disk, as after any stop */
enum simnode_end { SIMNODE_KILL, SIMNODE_POWER, SIMNODE_CLEAN };
void simnode_end(struct simnode *n, enum simnode_end how);
void simnode_lose_index(struct simnode *n); /* it is killed, and starts with a new index */
/* Give a device all rules.  If it runs, it is killed and starts again after len. */
void simnode_upgrade(struct simnode *n, uint64_t len);
void simnode_stop(struct simnode *n); /* ask for a clean stop; it ends when the node is idle */
/* Restart a device at once, as "peerfs daemon restart" does.  Its files stay open. */
void simnode_hand_over(struct simnode *n);
void simnode_sync(struct simnode *n);
void simnode_image(struct simnode *n); /* of its disk, while it runs */
/* It goes down; up again after len.  files: one by one, which the daemon can tell. */
void simnode_restore(struct simnode *n, bool files, uint64_t len);
void simnode_rot(struct simnode *n, uint32_t k); /* a bit of its k-th piece falls over */
void simnode_repair(struct simnode *n); /* what is rotten on its disk */
bool simnode_is_rotten(const struct simnode *n, const struct hash *name);
void simnode_space(struct simnode *n); /* its disk has room again */
void simnode_free(struct simnode *n);
void simnode_commit(struct simnode *n); /* the index commits its rows */
enum err simnode_step(struct simnode *n, struct event *ev);
/* Whether ERR_ROFS is an answer that may be: it is, or may have become, a reader, or what it does
 * has just been rejected. */
bool simnode_may_lack(const struct simnode *n);
void simnode_wake(struct simnode *n); /* its deadline may have changed outside a step */
void simnode_timer(struct simnode *n, struct timer *t);

#endif
