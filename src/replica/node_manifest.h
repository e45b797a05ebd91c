/* SPDX-License-Identifier: MIT */
/* node_manifest.h - put the plaintext of a manifest node into the journal and the index */
#ifndef NODE_MANIFEST_H
#define NODE_MANIFEST_H

#include "base/err.h"
#include "base/ids.h"

struct node;

/* Check and record the plaintext of a node that has arrived.  Returns ERR_MALFORMED or ERR_VERSION
 * if it cannot be decoded. */
enum err node_manifest_take(struct node *n, const struct hash *name, struct bytes plain) MUST_USE;
/* Decrypt and record a stored node.  Returns ERR_NOENT if it is not here or cannot be read. */
enum err node_manifest_open(struct node *n, const struct hash *name) MUST_USE;

#endif
