/* SPDX-License-Identifier: MIT */
/* receipt.h - the bodies of WIRE_RECEIPT_ASK and WIRE_RECEIPT: see peerfs-wire(5) */
#ifndef PEERFS_RECEIPT_H
#define PEERFS_RECEIPT_H

#include "codec/seal.h"

#define RECEIPT_NAMES_MAX 256

enum receipt_flag {
	RECEIPT_KEEPS = 1, /* the holder is a keeper */
	RECEIPT_FETCHING = 2, /* it is downloading kept files or their history */
	RECEIPT_UNPUBLISHED = 4, /* it has writes that are in no bundle yet */
	/* 8 is reserved: relays up to 0.9.0 send it in an unsigned answer. */
	RECEIPT_PENDING = 16, /* no answer yet, but the holder is making progress */
	RECEIPT_SHORT = 32 /* it is short of space, and may thin its history early */
};

struct receipt_head {
	struct device_id asker, holder;
	uint64_t number; /* random, so that no earlier answer fits */
};

struct receipt_ask {
	struct receipt_head head;
	struct bytes names; /* 1 to RECEIPT_NAMES_MAX block ids */
};

struct receipt {
	struct receipt_head head;
	uint8_t flags; /* unknown ones are ignored */
	uint8_t intact[RECEIPT_NAMES_MAX / 8]; /* a bit for each name, the lowest first */
	uint8_t signature[SIG_LEN];
};

/* The decoders return ERR_MALFORMED.  The names are borrowed from the reader. */
enum err receipt_ask_decode(struct rd *r, struct receipt_ask *ret) MUST_USE;
enum err receipt_decode(struct rd *r, struct receipt *ret) MUST_USE;
void receipt_ask_encode(struct wr *w, const struct receipt_ask *ask);
void receipt_encode(struct wr *w, const struct receipt *receipt);

void receipt_set_intact(struct receipt *receipt, uint32_t position);
bool receipt_is_intact(const struct receipt *receipt, uint32_t position);

/* Sign a receipt for the names of its request. */
void receipt_sign(struct receipt *receipt, struct bytes names, const struct sign_pair *holder);
/* Return true if the holder has signed the receipt for these names. */
bool receipt_verify(const struct receipt *receipt, struct bytes names);

#endif
