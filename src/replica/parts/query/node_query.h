/* SPDX-License-Identifier: MIT */
/* node_query.h - the queries that only the sealer needs; node.h has the others */
#ifndef NODE_QUERY_H
#define NODE_QUERY_H

#include "replica/content/content.h"
#include "replica/node.h"

/* Call content_ingest_import(). */
uint64_t node_query_import(struct node *n, uint64_t file);
/*
 * Find a stored chunk that may equal a chunk of a draft, and keep it while that is ingested.  Only
 * the epoch of chunk counts, so that a revoked device's key opens nothing that is newly written.
 *
 * The id is only its author's claim, so compare the bytes.  Then flush the packs, and report it as
 * a new block at REUSE_ADDR: the others may have freed theirs, so this device must guard it.
 */
bool node_query_candidate(struct node *n, uint64_t work, struct reuse_search *search,
			  const struct entry *chunk, struct piece *ret);
/* Get the address of a stored block, or return false. */
bool node_query_address(struct node *n, const struct hash *name, uint64_t *ret);

#endif
