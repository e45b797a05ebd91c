/* SPDX-License-Identifier: MIT */
/* lineage.h - whether the base of a conflict is safe for a three-way merge */
#ifndef LINEAGE_H
#define LINEAGE_H

#include "replica/tree/query/past.h"

/* Return ERR_STALE if both sides may contain an edit that the base lacks.  The conflict must have
 * two sides and a base.  The caller holds the folder lock. */
enum err lineage_check(struct view *v, const struct past_conflict *c) MUST_USE;

#endif
