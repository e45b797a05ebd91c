/* SPDX-License-Identifier: MIT */
/* node_changes.h - report the changes of the visible tree at the end of a step */
#ifndef NODE_CHANGES_H
#define NODE_CHANGES_H

#include "replica/parts/core/part.h"

/* Take a change that had no ACT_NOTIFY: a file got a new version, but an open file shows the same
 * bytes as before.  Returns false if there is none.  Many of them become one CHANGE_ALL. */
bool node_changes_take_quiet(struct node *n, struct change *ret);

extern const struct part node_changes_part;

#endif
