/* SPDX-License-Identifier: MIT */
/*
 * paper_wire.h - the request with which a recovery key finds its folders: PAPER in peerfs-wire(5)
 *
 * A handshake needs a folder's ID, and the words of a paper hold only one.  So this request takes
 * the place of the first handshake message, and its answer ends the connection.
 *
 * The request proves the key.  Anybody can replay it, so the answer is sealed to that key.
 */
#ifndef PEERFS_PAPER_WIRE_H
#define PEERFS_PAPER_WIRE_H

#include "codec/seal.h"

#define PAPER_WIRE_NONCE 32
#define PAPER_WIRE_TAG 16
#define PAPER_WIRE_REQUEST_LEN (4 + PAPER_WIRE_NONCE + PAPER_WIRE_TAG + SIG_LEN)
#define PAPER_WIRE_FOLDERS_MAX 256
#define PAPER_WIRE_ANSWER_MAX (BOX_OVERHEAD + PAPER_WIRE_NONCE + PAPER_WIRE_FOLDERS_MAX * HASH_LEN)

struct paper_wire_request {
	uint8_t nonce[PAPER_WIRE_NONCE];
	uint8_t tag[PAPER_WIRE_TAG]; /* names the key to those who know it */
	uint8_t signature[SIG_LEN];
};

struct paper_wire_folders {
	size_t count;
	struct folder_id at[PAPER_WIRE_FOLDERS_MAX];
};

/* The encoders append a message with its length field.  The decoders take it without. */

/* Append a request.  nonce must be fresh random bytes. */
void paper_wire_encode_request(struct wr *w, const struct sign_pair *key,
			       const uint8_t nonce[PAPER_WIRE_NONCE]);

/* Decode a request without verifying it.  Returns ERR_MALFORMED for any other message. */
enum err paper_wire_decode_request(struct bytes from, struct paper_wire_request *ret) MUST_USE;

/* Return true if a request names a key.  This costs one hash, and proves nothing. */
bool paper_wire_names(const struct paper_wire_request *request, const struct device_id *key);

/* Return true if the key has signed the request. */
bool paper_wire_proves(const struct paper_wire_request *request, const struct device_id *key);

/* Append the answer, which lists at least one folder.  seed must be fresh random bytes.  Returns
 * the errors of seal_box(). */
enum err paper_wire_encode_answer(struct wr *w, const struct paper_wire_request *request,
				  const struct device_id *key,
				  const struct paper_wire_folders *folders,
				  const uint8_t seed[32]) MUST_USE;

/* Open an answer.  Returns ERR_MALFORMED for a wrong length, ERR_FORGED if it is damaged or belongs
 * to another key or request, or ERR_NOMEM. */
enum err paper_wire_decode_answer(struct bytes from, const struct sign_pair *key,
				  const uint8_t nonce[PAPER_WIRE_NONCE],
				  struct paper_wire_folders *ret) MUST_USE;

#endif
