/* SPDX-License-Identifier: MIT */
/*
 * node_import.h - roster records and bundles that come from storage instead of a session
 *
 * They arrive as EV_ROSTER and EV_BUNDLE with the peer NODE_IMPORT_PEER, and are checked like those
 * of a member.  The queries here tell which of them the replica holds.
 */
#ifndef NODE_IMPORT_H
#define NODE_IMPORT_H

#include "codec/bundle.h"

#define NODE_IMPORT_PEER UINT64_MAX /* no session has this number */

struct node;

bool node_import_has_record(const struct node *n, const struct hash *record);

/* Return true if the journal has this bundle, also if it is not applied or its log has forked. */
bool node_import_has_bundle(const struct node *n, const struct bundle_head *head,
			    const struct hash *hash);

/* Return the number of roster records and bundles that the replica holds. */
uint64_t node_import_count(const struct node *n);

#endif
