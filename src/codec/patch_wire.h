/* SPDX-License-Identifier: MIT */
/*
 * patch_wire.h - the bodies of WIRE_PATCH_ASK and WIRE_PATCH: see peerfs-wire(5)
 *
 * A patch describes a block by its difference from other blocks, its bases, which both devices
 * store.  It exists only on the wire: the receiver rebuilds the block, and checks its id.
 */
#ifndef PEERFS_PATCH_WIRE_H
#define PEERFS_PATCH_WIRE_H

#include "codec/seal.h"

constexpr uint32_t PATCH_BASES_MAX = 4; /* This limits the work for one block on both devices. */
constexpr uint32_t PATCH_REQUESTS_MAX = 64; /* in one message */

struct patch_bases {
	uint8_t count;
	struct hash at[PATCH_BASES_MAX];
};
struct patch_request {
	struct hash name;
	struct patch_bases bases; /* at least one */
};
struct patch_ask {
	uint32_t count; /* 1 to PATCH_REQUESTS_MAX */
	struct bytes requests; /* from patch_wire_put_request() */
};
struct patch {
	struct hash name;
	uint8_t kind; /* SEAL_CHUNK or SEAL_NODE; this and the next two are from the block's header
		       */
	uint32_t epoch;
	uint8_t nonce[SEAL_NONCE];
	struct patch_bases bases; /* at least one */
	struct bytes difference; /* from the joined plaintexts of the bases; never empty */
};

/* Append one request to the list of a struct patch_ask. */
void patch_wire_put_request(struct wr *w, const struct patch_request *request);
/* Take the first request from such a list.  Returns false at its end, or if it is malformed. */
bool patch_wire_next_request(struct bytes *requests, struct patch_request *ret);

/* The decoders read to the end of r, and borrow from it.  They return ERR_MALFORMED. */
void patch_wire_encode_ask(struct wr *w, const struct patch_ask *ask);
enum err patch_wire_decode_ask(struct rd *r, struct patch_ask *ret) MUST_USE;
void patch_wire_encode(struct wr *w, const struct patch *patch);
enum err patch_wire_decode(struct rd *r, struct patch *ret) MUST_USE;

#endif
