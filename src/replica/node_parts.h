/* SPDX-License-Identifier: MIT */
/* node_parts.h - the list of all parts */
#ifndef NODE_PARTS_H
#define NODE_PARTS_H

#include "replica/parts/core/core.h"

/* Both lists end with NULL.  A part with a tick hook must be in both. */
extern const struct part *const node_parts[];
extern const struct part *const node_parts_tick_order[];
extern const struct upcalls node_parts_upcalls;

#endif
