/* SPDX-License-Identifier: MIT */
/* walk.h - questions about the whole tree: the digest, the invariants of the rows */
#ifndef WALK_H
#define WALK_H

#include "replica/tree/merge/place.h"

void walk_digest(struct view *v, struct hash *ret);
void walk_check(struct view *v);

#endif
