/* SPDX-License-Identifier: MIT */
/* node_publish.h - when the records of this device become bundles */
#ifndef NODE_PUBLISH_H
#define NODE_PUBLISH_H

#include "replica/parts/core/part.h"

/* Publish all records without waiting for acknowledgements. */
void node_publish_hurry(struct node *n);
/* Do the same, and commit all drafts. */
enum err node_publish_all(struct node *n) MUST_USE;
/* Return true if an event shows that a program on another device waits for a block that was just
 * written here. */
bool node_publish_has_reader(const struct node *n, const struct event *ev);
/* Return true if only drafts that cannot be stored now remain to be published. */
bool node_publish_is_stalled(struct node *n);

extern const struct part node_publish_part;

#endif
