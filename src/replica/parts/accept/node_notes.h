/* SPDX-License-Identifier: MIT */
/* node_notes.h - stat with local attributes */
#ifndef NODE_NOTES_H
#define NODE_NOTES_H

#include "replica/parts/core/part.h"

enum err node_notes_access(struct node *n, struct event *ev) MUST_USE;
enum err node_notes_reserve(struct node *n, struct event *ev) MUST_USE;
enum err node_notes_changed(struct node *n, const struct event *ev) MUST_USE; /* contents, by ev */

extern const struct part node_notes_part;

#endif
