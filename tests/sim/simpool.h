/* SPDX-License-Identifier: MIT */
/*
 * simpool.h - the owner's hands for bytes: cut, seal, open and read, all at once and without zstd
 */
#ifndef SIMPOOL_H
#define SIMPOOL_H

#include "world.h"

/* Seal a work and store its pieces, durable; then EV_SEALED. */
void simpool_seal(struct simnode *n, uint64_t work);
/* Ingest the draft of an open file, if the world does that and the node agrees; then EV_SEALED. */
void simpool_ingest_early(struct simnode *n, uint64_t file);
/* In worlds that collect, EV_SEALED comes later, by TIMER_SEALED. */
void simpool_sealed(struct simnode *n, uint64_t work);
/* Return the number of pieces on the disk before the first that the node has not been told of. */
uint32_t simpool_indexed_pieces(const struct simnode *n);
void simpool_forget(struct simnode *n); /* the node went down */
/* The raw bundle of an ACT_BUNDLE. */
uint8_t *simpool_bundle(struct simnode *n, const struct action *a, size_t *len);
/* Decode, verify and open; one whose key is not here stays closed.  ERR_FORGED, ERR_MALFORMED. */
enum err simpool_open(struct simnode *n, struct bytes raw, bool verify, struct bundle **ret);
void simpool_pair(struct sign_pair *p, uint8_t number); /* the device key of that number */
/* Plaintext of a manifest node that has come (key known), appended to w. */
enum err simpool_node(struct simnode *n, struct bytes sealed, struct wr *w);
enum err simpool_chunk(struct simnode *n, struct bytes sealed, struct wr *w); /* of a chunk */
enum err simpool_body(struct simnode *n, struct bytes sealed, struct wr *w); /* as of a bundle */
/* The bytes of pieces, appended to w. */
enum err simpool_read(struct simnode *n, const struct piece *p, uint32_t count, struct wr *w);

#endif
