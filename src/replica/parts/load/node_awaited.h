/* SPDX-License-Identifier: MIT */
/* node_awaited.h - bring back the versions that a restore replaced unread */
#ifndef NODE_AWAITED_H
#define NODE_AWAITED_H

#include "replica/parts/core/part.h"

/* Note a record from a bundle, which may mark a version. */
void node_awaited_note(struct node *n, const struct record *r);

extern const struct part node_awaited_part;

#endif
