/* SPDX-License-Identifier: MIT */
/* node_query.h - the queries that only the sealer and the search for holes need; node.h has the
 * others */
#ifndef NODE_QUERY_H
#define NODE_QUERY_H

#include "replica/content/boundaries.h"
#include "replica/content/content.h"
#include "replica/content/early.h"
#include "replica/content/pending_saves.h"
#include "replica/node.h"

/* Call content_ingest_import(). */
uint64_t node_query_import(struct node *n, uint64_t file);
/* Call early_offer(), early_begin() and early_follow().  These functions set folder.has_helper. */
struct early_offer node_query_early_offer(struct node *n, uint64_t file,
					  struct early_folder folder);
bool node_query_early_begin(struct node *n, uint64_t file, struct early_folder folder,
			    struct early_job *ret);
bool node_query_early_follow(struct node *n, uint64_t file, struct early_folder folder,
			     struct early_job *ret);
/* Call mapping_last_entries(). */
enum err node_query_last_entries(struct node *n, const struct manifest *root, uint8_t depth,
				 struct entry *ret, uint32_t *ret_count) MUST_USE;
/*
 * Find a stored chunk that may equal a chunk of a draft, and keep it while that is ingested.  Only
 * the epoch of chunk counts, so that a revoked device's key opens nothing that is newly written.
 *
 * The id is only its author's claim, so compare the bytes.  Then flush the packs, and report it as
 * a new block at REUSE_ADDR: the others may have freed theirs, so this device must guard it.
 */
bool node_query_candidate(struct node *n, uint64_t work, struct reuse_search *search,
			  const struct entry *chunk, struct piece *ret);
/* Call boundaries_begin() and boundaries_next(). */
void node_query_guide(struct node *n, uint64_t work, uint64_t page, struct boundaries *ret);
struct boundary_advice node_query_boundary(struct node *n, struct boundaries *b, uint64_t off,
					   uint64_t size);
/* Get the address of a stored block, or return false. */
bool node_query_address(struct node *n, const struct hash *name, uint64_t *ret);

/* Get the manifest whose chunks a draft takes over.  Returns false if it has no tree of chunks. */
bool node_query_base(struct node *n, uint64_t work, struct manifest *ret);
/* Map the entry of such a manifest from a byte to its end.  ERR_AGAIN: the chunk or a manifest node
 * is not here, and only ret->len is set. */
enum err node_query_entry(struct node *n, const struct manifest *root, uint64_t off,
			  struct piece *ret) MUST_USE;
/* Map the stored chunk that an open file shows at an offset, as far as the file shows it.  Returns
 * false if something else is there, or if the chunk is not here.  Nothing is fetched. */
bool node_query_chunk(struct node *n, uint64_t file, uint64_t off, struct piece *ret);

/* Call pending_saves_find(). */
struct pending_save node_query_saves(struct node *n, struct saves_query *query, uint64_t now);

#endif
