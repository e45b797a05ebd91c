/* SPDX-License-Identifier: MIT */
/*
 * offer_state.h - what this device remembers about offers and computers, in the file offers.json
 *
 * Any thread may call these functions.  A change is in memory until offer_state_save().
 */
#ifndef PEERFS_OFFER_STATE_H
#define PEERFS_OFFER_STATE_H

#include "base/err.h"
#include "base/ids.h"
#include "base/map.h"

#define OFFER_STATE_KEY 32

enum offer_table {
	OFFERS_OWN, /* device -> the confirmed role, u8; ROLE_NONE: it is not the user's */
	OFFERS_ANSWERS, /* device -> the rest of that answer (person_state.c, like the next six) */
	OFFERS_ENDINGS, /* the removals that have ended such answers */
	OFFERS_KNOWN, /* a computer that is or was the user's -> the one that has introduced it */
	OFFERS_SHARING, /* zeros -> whom this computer serves, u8 */
	OFFERS_PAIRINGS, /* token of an invitation to an own computer -> its expiry, and folders */
	OFFERS_STRANGERS, /* the same for a device that is not the user's */
	OFFERS_PROMISES, /* the offers that a pairing has made due */
	OFFERS_DISREGARDED, /* hash of a revocation that the user has overruled here -> nothing */
	OFFERS_MESSAGES, /* device -> its latest message (codec/offer_wire.h) */
	OFFERS_DECLINED, /* token of a received offer -> nothing */
	OFFERS_OBSTACLES, /* token of a received offer -> why it was not kept unasked, as text */
	OFFER_TABLES
};

struct offer_state_cursor { /* zeroed at the start */
	uint8_t key[OFFER_STATE_KEY];
	bool has_key;
};

/* Read the file in a directory, which must stay valid.  A damaged one is logged and ignored. */
enum err offer_state_open(const char *dir) MUST_USE;
void offer_state_close(void);

/* Write the file if anything has changed.  After an error, the next call tries again. */
enum err offer_state_save(void) MUST_USE;

/* Look up a key.  If value is not NULL, it is replaced by a copy. */
bool offer_state_get(enum offer_table table, const uint8_t key[OFFER_STATE_KEY], struct wr *value);

/* Advance to the next entry, and copy its value like offer_state_get().  The table may change
 * between two calls. */
bool offer_state_next(enum offer_table table, struct offer_state_cursor *cursor, struct wr *value);

size_t offer_state_count(enum offer_table table);

enum err offer_state_put(enum offer_table table, const uint8_t key[OFFER_STATE_KEY],
			 struct bytes value) MUST_USE;
void offer_state_remove(enum offer_table table, const uint8_t key[OFFER_STATE_KEY]);

/* Remove the entries whose keys are not in a set.  NULL is the empty set. */
void offer_state_keep_only(enum offer_table table, const struct map *keys);

#endif
