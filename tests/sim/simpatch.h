/* SPDX-License-Identifier: MIT */
/* simpatch.h - make patches and rebuild their blocks, as folder/hostpatch.c does in the daemon */
#ifndef PEERFS_SIMPATCH_H
#define PEERFS_SIMPATCH_H

#include "world.h"

/* Return a WIRE_PATCH for an ACT_SEND_PIECE, or NULL if the whole block must be sent. */
struct blob *simpatch_make(struct simnode *n, const struct action *a, struct bytes block);
/* Return the WIRE_DATA that a patch stands for, or NULL if the patch fails. */
struct blob *simpatch_rebuild(struct simnode *n, uint64_t peer, const struct patch *patch);

#endif
