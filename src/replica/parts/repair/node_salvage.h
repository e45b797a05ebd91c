/* SPDX-License-Identifier: MIT */
/* node_salvage.h - what the repair of a store needs from a replica */
#ifndef NODE_SALVAGE_H
#define NODE_SALVAGE_H

#include "replica/parts/replay/node_compact.h"

/*
 * Apply the records of an entry that follows a gap in the journal, whatever they depend on.  A file
 * or directory whose creation is lost appears in the root as "lost-ID".  Afterwards the replica may
 * only be read.  Returns ERR_NOENT if the entry is of a kind that has no records.
 */
enum err node_salvage_force(struct node *n, struct compact_entry entry) MUST_USE;
/* Add the roster records of another replica, which may give n its keys. */
enum err node_salvage_add_roster(struct node *n, struct node *from) MUST_USE;
/* Pass on the payloads with which a repaired journal starts: the roster, the pins, and the manifest
 * nodes, whose blocks may be in a bucket. */
typedef enum err node_salvage_sink(void *arg, struct bytes payload);
enum err node_salvage_identity(struct node *n, node_salvage_sink *sink, void *arg) MUST_USE;
/* Return the number of roster records, or 0 if they do not admit this device. */
uint32_t node_salvage_roster_records(const struct node *n);

/* Return the held bundles, counted as their heads count them, or NULL.  The caller owns them. */
struct vector *node_salvage_held(const struct node *n);
bool node_salvage_has_block(struct node *n, const struct hash *name);
/* Return true if a record was applied from a bundle or a checkpoint. */
bool node_salvage_is_published(struct node *n, struct dot dot);
bool node_salvage_has_record(struct node *n, struct dot dot);
/* Return true if a record is known to be another device's. */
bool node_salvage_is_foreign(struct node *n, struct dot dot);
bool node_salvage_has_unpublished(const struct node *n);
/* Return true if no other device is a member. */
bool node_salvage_is_alone(const struct node *n);
/* Return true if the tree has all changes of at least one connected member. */
bool node_salvage_has_caught_up(struct node *n);
/* Stop or resume garbage collection.  Missing records may refer to any block. */
void node_salvage_keep_garbage(struct node *n, bool keeps);

#endif
