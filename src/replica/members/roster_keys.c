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
 * Admins give keys.  But one that was put out may have left a key with members and with no admin:
 * so when the maker of a key is an admin no more, any member may hand it on.  Nothing is written
 * under it after that.
 *
 * I1  a key that an admin gave stays: a box counts if its author was an admin by what it knew,
 *     though the one order may put its removal first; and the first to arrive tells an epoch's key
 *     for good
 */
#include "replica/members/roster_impl.h"
#include <stdlib.h>

static uint32_t epoch_of(const struct record_held *h)
{
	return h->m.kind == MEMBER_ADD ? ROSTER_FIRST_EPOCH : h->m.epoch;
}

/* Whether record n gives a key, by an admin (I1). */
static bool admin_gives(struct roster *r, uint32_t n)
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

/* Whether the maker of the key that record n names is an admin no more. */
static bool is_orphan(struct roster *r, uint32_t n)
{
	struct record_held *h = &r->at[n];

	if (!h->traced) {
		uint32_t k = 0;
		while (k <= n && (epoch_of(&r->at[k]) != epoch_of(h) || !admin_gives(r, k)))
			k++;
		h->maker = k <= n ? r->at[k].author : SEATS_NONE;
		h->traced = true;
	}
	return h->maker != SEATS_NONE && r->now.at[h->maker].role != ROLE_ADMIN;
}

static bool hands_on(struct roster *r, uint32_t n)
{
	return r->at[n].m.kind == MEMBER_KEYS && !admin_gives(r, n) && is_orphan(r, n);
}

/* Borrowed until the next call; NULL: the box of record n does not open. */
static const uint8_t *open_box(struct roster *r, uint32_t n)
{
	struct opened *o = &r->opened[r->opened_count % ROSTER_OPENED];

	for (uint32_t k = 0; k < ROSTER_OPENED; k++)
		if (r->opened[k].record == n)
			return r->opened[k].key;
	if (!seats_key_open(&r->device, r->at[n].m.box, epoch_of(&r->at[n]), o->key))
		return NULL;
	o->record = n;
	r->opened_count++;
	return o->key;
}

/* Whether record n gives this device a key.  Of those handed on, one for an epoch does. */
static bool key_in(struct roster *r, uint32_t n)
{
	struct record_held *h = &r->at[n];

	if (h->subject != ROSTER_SELF || (!admin_gives(r, n) && !hands_on(r, n)))
		return false;
	for (uint32_t k = 0; !h->tried && !h->by_admin && k < r->count; k++)
		h->tried = r->at[k].has_key && epoch_of(&r->at[k]) == epoch_of(h);
	if (!h->tried)
		h->has_key = open_box(r, n) != NULL;
	h->tried = true;
	return h->has_key;
}

bool roster_key(struct roster *r, uint32_t epoch, uint8_t ret[KEY_LEN])
{
	uint32_t found = 0;

	for (uint32_t n = 0; n < r->count && !r->at[found].by_admin; n++)
		if (epoch_of(&r->at[n]) == epoch && key_in(r, n))
			found = n;
	const uint8_t *key = found ? open_box(r, found) : NULL;
	if (key)
		memcpy(ret, key, KEY_LEN);
	return key != NULL;
}

void roster_secrets(const struct roster *r, void (*show)(const void *at, size_t len))
{
	show(r, sizeof(*r));
}

bool roster_exposed(struct roster *r, uint32_t epoch)
{
	for (uint32_t n = 0; n < r->count; n++) {
		const struct record_held *h = &r->at[n];
		if (epoch_of(h) != epoch)
			continue;
		const bool gone = r->now.at[h->subject].role < ROLE_READER || /* or a helper now */
				  r->now.at[h->author].role < ROLE_READER;
		if (admin_gives(r, n) ? gone : hands_on(r, n))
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
		if (!last && r->at[n].by_admin)
			last = epoch_of(&r->at[n]);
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

bool roster_has_room_for_key(const struct roster *r)
{
	return r->count + r->now.members + ROSTER_RECORDS_SPARE <= ROSTER_RECORDS_MAX;
}

/* To whom this device owes that key: an admin to all who may read; another, while no admin has it,
 * to the admins.  NULL: to nobody. */
static const struct roster_member *lacks(struct roster *r, uint32_t epoch, bool admin)
{
	bool holds[MEMBERS_MAX] = {false};

	for (uint32_t n = 0; n < r->count; n++) {
		const struct record_held *h = &r->at[n];
		if (epoch_of(h) != epoch || !h->m.box.len) /* a helper is let in without */
			continue;
		const bool given = admin_gives(r, n);
		if (!admin && given &&
		    (r->now.at[h->author].role == ROLE_ADMIN ||
		     r->now.at[h->subject].role == ROLE_ADMIN))
			return NULL;
		if (r->member_of[h->subject] != SEATS_NONE && (given || h->author == ROSTER_SELF))
			holds[r->member_of[h->subject]] = true;
	}
	holds[r->member_of[ROSTER_SELF]] = true;
	for (uint32_t k = 0; k < r->now.members; k++)
		if (!holds[k] && r->members[k].role >= (admin ? ROLE_READER : ROLE_ADMIN))
			return &r->members[k];
	return NULL;
}

bool roster_key_owed(struct roster *r, struct device_id *to, uint32_t *epoch)
{
	const enum role role = r->now.at[ROSTER_SELF].role;

	for (uint32_t n = r->count; role >= ROLE_READER && n-- > 0;) { /* the newest is in use */
		if (!key_in(r, n) || (role != ROLE_ADMIN && !is_orphan(r, n)))
			continue;
		const struct roster_member *m = lacks(r, epoch_of(&r->at[n]), role == ROLE_ADMIN);
		if (m) {
			*to = m->device;
			*epoch = epoch_of(&r->at[n]);
			return true;
		}
	}
	return false;
}
