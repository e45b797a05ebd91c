/* SPDX-License-Identifier: MIT */
/* node_changes.h - report the changes of the visible tree at the end of a step */
#ifndef NODE_CHANGES_H
#define NODE_CHANGES_H

#include "replica/parts/core/part.h"

extern const struct part node_changes_part;

#endif
