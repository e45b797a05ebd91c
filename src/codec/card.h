/* SPDX-License-Identifier: MIT */
/* card.h - a device's signed statement of its current addresses: peerfs-wire(5) */
#ifndef PEERFS_CARD_H
#define PEERFS_CARD_H

#include "codec/member.h"

#define CARD_BYTES_MAX (78 + MEMBER_TEXT_MAX + SIG_LEN)

struct card {
	struct folder_id folder;
	struct device_id device;
	uint64_t counter; /* of two cards of one device, the one with the higher counter applies */
	struct bytes addresses; /* borrowed; member_addresses_ok() */
};

/* Append a card and sign it.  by must be the card's device. */
void card_encode(struct wr *w, const struct card *c, const struct sign_pair *by);

/* Decode a card without checking its signature.  Returns ERR_MALFORMED if it is invalid. */
enum err card_decode(struct bytes from, struct card *ret) MUST_USE;

/* Check the signature of a card that was decoded from whole. */
bool card_verify(struct bytes whole, const struct card *c);

/*
 * A counter is a time in ms, followed by 16 bits of a hash of the addresses.  The time lets a
 * device that has lost its last card supersede it.  The hash orders two cards of the same time.
 */
#define CARD_TIME_MAX ((INT64_C(1) << 48) - 1)
uint64_t card_counter(int64_t time_ms, struct bytes addresses);

static inline int64_t card_time_ms(uint64_t counter)
{
	return (int64_t)(counter >> 16);
}

#endif
