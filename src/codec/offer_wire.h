/* SPDX-License-Identifier: MIT */
/*
 * offer_wire.h - the message with which a device offers folders to another: FOLDERS in
 * peerfs-wire(5)
 *
 * The message is all that its sender has to tell the receiver, and replaces the previous one.  It
 * concerns no single folder, so wire_decode() does not know it.
 */
#ifndef PEERFS_OFFER_WIRE_H
#define PEERFS_OFFER_WIRE_H

#include "codec/wire.h"

#define OFFER_WIRE_TYPE 50 /* a number of enum wire_type */
#define OFFER_WIRE_MAX 64 /* entries in each list, except the answers */
#define OFFER_WIRE_ANSWERS_MAX 256
#define OFFER_WIRE_PLACE_MAX 63
#define OFFER_WIRE_NO_SIZE UINT64_MAX

struct offer_wire_message {
	struct bytes offers; /* to the receiver; use offer_wire_next_offer() */
	struct bytes declined; /* the tokens of offers from the receiver, HASH_LEN bytes each */
	struct bytes own; /* the sender's own computers; use offer_wire_next_own() */
	struct bytes answers; /* in place of own; use offer_wire_next_answer() */
	struct bytes paper; /* the public key of the user's paper, or empty */
};

struct offer_wire_offer {
	struct invitation invitation; /* Its admin is not sent, because it is the sender. */
	uint64_t size; /* of all files */
	char place[OFFER_WIRE_PLACE_MAX + 1]; /* the last component of the mount point, or "" */
};

struct offer_wire_own {
	struct device_id device;
	enum role role; /* Only an answer may have ROLE_NONE: "not mine". */
	uint64_t stamp_ms; /* of an answer (person/mine.h); otherwise 0 */
	bool is_inherited; /* The answer was given on a computer that has been retired. */
};

/* Decode a whole message and check every entry.  The result is borrowed from the input.  Returns
 * ERR_MALFORMED if the message is invalid or has another type. */
enum err offer_wire_decode(struct bytes from, struct offer_wire_message *ret) MUST_USE;
void offer_wire_encode(struct wr *w, const struct offer_wire_message *m);

/* Take the first entry off a list.  These return false at its end. */
bool offer_wire_next_offer(struct bytes *list, struct offer_wire_offer *ret);
bool offer_wire_next_own(struct bytes *list, struct offer_wire_own *ret);
bool offer_wire_next_answer(struct bytes *list, struct offer_wire_own *ret);

/* Append an entry to a list. */
void offer_wire_put_offer(struct wr *list, const struct offer_wire_offer *offer);
void offer_wire_put_own(struct wr *list, const struct offer_wire_own *own);
void offer_wire_put_answer(struct wr *list, const struct offer_wire_own *answer);

#endif
