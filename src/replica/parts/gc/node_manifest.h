/* SPDX-License-Identifier: MIT */
/* node_manifest.h - decrypt manifest nodes, and put their plaintext into the journal and the index
 */
#ifndef NODE_MANIFEST_H
#define NODE_MANIFEST_H

#include "base/err.h"
#include "base/ids.h"
#include "replica/parts/core/part.h"
#include "replica/transfer/mapping.h"

/* Check and record the plaintext of a node that has arrived.  Returns ERR_MALFORMED or ERR_VERSION
 * if it cannot be decoded. */
enum err node_manifest_take(struct node *n, const struct hash *name, struct bytes plain) MUST_USE;
/* Decrypt and record a stored node.  Returns ERR_NOENT if it is not here or cannot be read. */
enum err node_manifest_open(struct node *n, const struct hash *name) MUST_USE;
/* Note that a replay has found a node in the packs.  The journal may have lost its plaintext. */
enum err node_manifest_replayed(struct node *n, const struct hash *name) MUST_USE;
/* Call mapping_below(), and decrypt the stored nodes whose plaintext the index lacks, because they
 * could not be read at the start.  Nothing is recorded, so a step that must not write can call
 * this. */
enum err node_manifest_below(struct node *n, const struct hash *name, struct span range,
			     mapping_show *show, void *arg) MUST_USE;

extern const struct part node_manifest_part;

#endif
