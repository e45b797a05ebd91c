/* SPDX-License-Identifier: MIT */
/*
 * oracle.h - what must hold: after each step, after each restart, and at the end
 */
#ifndef ORACLE_H
#define ORACLE_H

#include "replica/tree/query/conflicts.h"
#include "replica/tree/query/past.h"
#include "world.h"

/* A sum that tells contents apart: of our own making, so it need not be hard to forge. */
void oracle_sum(struct bytes of, struct hash *ret);
/* hash_blake(), worked out once for the same bytes: all devices of a world ask for the same. */
void oracle_blake(struct world *w, struct bytes of, struct hash *ret);
/* The name of the sealed piece that a message brings: with the true ciphers that hash, else the
 * sum.
 */
void oracle_name(struct world *w, struct blob *message, struct hash *ret);
void oracle_init(struct world *w);
void oracle_fini(struct world *w);
void oracle_step(struct simnode *n);
/* The invariants of a node's rows, and the digest of what they show (false: it fails); neither is
 * worked out again while no row changes. */
void oracle_check(struct simnode *n);
bool oracle_digest(struct simnode *n, struct hash *ret);
void oracle_changed(struct simnode *n, const struct change *c); /* the kernel is told so */

/* Plaintext of a chunk or manifest node by its id, whoever sealed it; sealed: the message that
 * brings it, or NULL. */
void oracle_plain(struct world *w, enum seal_kind kind, const struct hash *id, struct bytes plain,
		  struct blob *sealed);
/* The bytes that a manifest stands for, put together once, under their sum as name.  NULL: nobody
 * ever sealed such pieces. */
const struct blob *oracle_content(struct world *w, struct bytes manifest);

void oracle_sealed(struct simnode *n, struct bytes manifest);
/* A program closed a file that it had written: this content has been acknowledged. */
void oracle_closed(struct simnode *n, struct inode_id inode, struct bytes content);
/* It takes away the last name, or writes on: what is not sealed yet need never be. */
void oracle_removed(struct simnode *n);
void oracle_bundle(struct simnode *n, struct bytes raw); /* an own one, before the node knows */
bool oracle_honest(const struct world *w, uint64_t inc); /* made by an honest device */
/* Count the bundles that honest devices have made, without the nodes in the bit mask except. */
uint32_t oracle_bundles(const struct world *w, uint64_t except);
/* A bundle that a liar made up.  Any record of others that it holds, for it to refer to, or also of
 * those that it does not (forks).  False: none. */
void oracle_lie(struct simnode *n, struct bytes raw);
bool oracle_any_record(const struct simnode *n, struct dot *dot, struct inode_id *inode);
/* Return true if a node has applied an honest bundle with a record about an inode. */
bool oracle_knows_inode(const struct simnode *n, struct inode_id inode);
void oracle_synced(struct simnode *n);
void oracle_power_cut(struct simnode *n); /* after its disk lost what it lost */
void oracle_gone(struct simnode *n); /* it died before a step's journal was appended */
void oracle_cut_off(struct simnode *n); /* it went down; its journal ends where it ends */
void oracle_joined(struct simnode *n);
/* Return true if a late device has written before it had all bundles that precede its admission. */
bool oracle_joiner_wrote_early(const struct world *w);
void oracle_image(struct simnode *n); /* an image of its disk is made */
void oracle_restored(struct simnode *n); /* and has been put back */
void oracle_audit(struct simnode *n); /* what is otherwise looked at now and then */
void oracle_ends(struct simnode *n, bool clean);
void oracle_upgraded(struct simnode *n); /* while it is down */
/* After replay, and once it has started (last): what is accepted may have to be applied anew. */
void oracle_started(struct simnode *n, bool last);
typedef void show_conflict(void *arg, const struct conflict *c, const struct past_version *base);
/* Show each conflict of a node with its base.  Return false if they cannot be listed. */
bool oracle_each_conflict(struct simnode *n, show_conflict *show, void *arg);
/* Nothing that was removed is remembered, and all know the same inodes. */
bool oracle_forgotten(struct world *w);
void oracle_end(struct world *w); /* all has converged */

#endif
