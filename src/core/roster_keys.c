// SPDX-License-Identifier: MIT
/*
 * roster_keys.c - who holds which key of the folder, and which one is still a secret
 *
 * A record with a box gives its subject the key of one epoch: an admission the first, MEMBER_KEYS
 * the one that it names.  So everybody sees who holds what without opening a box.  A key is
 * exposed once a device that gave or got it is no member.  An epoch is a random number, not a
 * count: two admins who change the key without knowing of each other make two epochs, both exposed
 * to whom the other removed, and whichever admin hears of both makes a third.
 *
 * I1  a key that this device has read with stays: a box counts if its author was an admin by what
 *     it knew, though the one order may put its removal first; and the first to arrive tells an
 *     epoch's key for good
 */
#include "core/roster_impl.h"
#include <stdlib.h>

static uint32_t epoch_of(const struct record_held *h)
{
	return h->m.kind == MEMBER_ADD ? ROSTER_FIRST_EPOCH : h->m.epoch;
}

/* Whether record n gives a key (I1). */
static bool gives(struct roster *r, uint32_t n)
{
	struct record_held *h = &r->at[n];

	if (!h->m.box.len || !epoch_of(h))
		return false;
	if (!h->judged) {
		h->by_admin = h->counts || roster_author_role(r, h) == ROLE_ADMIN;
		h->judged = true;
	}
	return h->by_admin;
}

/* The key that record n gives this device; NULL: none. */
static const uint8_t *key_in(struct roster *r, uint32_t n)
{
	struct record_held *h = &r->at[n];

	if (h->subject != ROSTER_SELF || !gives(r, n))
		return NULL;
	if (!h->tried)
		h->has_key = seats_key_open(&r->device, h->m.box, epoch_of(h), h->key);
	h->tried = true;
	return h->has_key ? h->key : NULL;
}

bool roster_key(struct roster *r, uint32_t epoch, uint8_t ret[KEY_LEN])
{
	for (uint32_t n = 0; n < r->count; n++) {
		const uint8_t *key = epoch_of(&r->at[n]) == epoch ? key_in(r, n) : NULL;
		if (key) {
			memcpy(ret, key, KEY_LEN);
			return true;
		}
	}
	return false;
}

bool roster_exposed(struct roster *r, uint32_t epoch)
{
	for (uint32_t n = 0; n < r->count; n++) {
		const struct record_held *h = &r->at[n];
		if (epoch_of(h) == epoch && gives(r, n) &&
		    (r->now.at[h->subject].role == ROLE_NONE ||
		     r->now.at[h->author].role == ROLE_NONE))
			return true;
	}
	return false;
}

uint32_t roster_epoch(struct roster *r)
{
	uint32_t last = 0;

	for (uint32_t n = r->count; n-- > 0;) {
		if (!key_in(r, n))
			continue;
		if (!roster_exposed(r, epoch_of(&r->at[n])))
			return epoch_of(&r->at[n]);
		last = last ? last : epoch_of(&r->at[n]);
	}
	return last;
}

bool roster_epoch_used(const struct roster *r, uint32_t epoch)
{
	for (uint32_t n = 0; n < r->count; n++)
		if (epoch_of(&r->at[n]) == epoch)
			return true;
	return epoch <= ROSTER_FIRST_EPOCH;
}

/* A member that may read and was not given that key; NULL: there is none. */
static const struct roster_member *lacks(struct roster *r, uint32_t epoch)
{
	bool holds[MEMBERS_MAX] = {false};

	for (uint32_t n = 0; n < r->count; n++) {
		uint32_t member = r->member_of[r->at[n].subject];
		if (member != SEATS_NONE && epoch_of(&r->at[n]) == epoch && gives(r, n))
			holds[member] = true;
	}
	for (uint32_t k = 0; k < r->now.members; k++)
		if (!holds[k] && r->members[k].role >= ROLE_READER)
			return &r->members[k];
	return NULL;
}

bool roster_key_owed(struct roster *r, struct device_id *to, uint32_t *epoch)
{
	for (uint32_t n = r->count; n-- > 0;) { /* the newest is what is written under */
		const struct roster_member *m = key_in(r, n) ? lacks(r, epoch_of(&r->at[n])) : NULL;
		if (m) {
			*to = m->device;
			*epoch = epoch_of(&r->at[n]);
			return true;
		}
	}
	return false;
}
