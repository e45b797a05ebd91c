// SPDX-License-Identifier: MIT
/*
 * beacon.c - see beacon.h
 *
 *	0	4	magic	"PFSL"
 *	4	1	version	1
 *	5	24	nonce
 *	29	1	answer	0 or 1				\
 *	30	2	port					| sealed
 *	32	32	device					|
 *	64	64	sig	of the folder's id and bytes 0..63	/
 *	128	16	tag
 */
#include "codec/beacon.h"

#define CLEAR 29
#define SIGNED 64

static_assert(BEACON_LEN == SIGNED + SIG_LEN + SEAL_TAG, "the table above");

static const uint8_t magic[4] = {'P', 'F', 'S', 'L'};
static const char context[] = "peerfs beacon";

struct text { /* what is signed, and the signature behind it */
	uint8_t context[sizeof(context)], folder[HASH_LEN], beacon[SIGNED + SIG_LEN];
};

static struct bytes text_init(struct text *t, const struct folder_id *folder, struct hash *key)
{
	memcpy(t->context, context, sizeof(context));
	memcpy(t->folder, folder->b, HASH_LEN);
	hash_keyed(folder->b, BYTES_OF(t->context), key);
	return (struct bytes){(const uint8_t *)t, offsetof(struct text, beacon) + SIGNED};
}

void beacon_encode(uint8_t to[BEACON_LEN], const struct beacon *b, const struct folder_id *folder,
		   const struct sign_pair *by, const uint8_t nonce[SEAL_NONCE])
{
	struct text t;
	struct hash key;
	const struct bytes of = text_init(&t, folder, &key);
	struct wr w = {.at = t.beacon, .room = sizeof(t.beacon)};

	assert(b->port);
	wr_raw(&w, magic, sizeof(magic));
	wr_u8(&w, BEACON_VERSION);
	wr_raw(&w, nonce, SEAL_NONCE);
	wr_u8(&w, b->answer);
	wr_u16(&w, b->port);
	wr_raw(&w, b->device.b, sizeof(b->device.b));
	sign_make(by, of, t.beacon + SIGNED);
	memcpy(to, t.beacon, CLEAR);
	seal_plain(key.b, nonce, (struct bytes){t.beacon + CLEAR, sizeof(t.beacon) - CLEAR},
		   to + CLEAR);
}

enum err beacon_decode(struct bytes from, const struct folder_id *folder, struct beacon *ret)
{
	struct beacon b;
	struct text t;
	struct hash key;

	if (from.len <= sizeof(magic) || memcmp(from.at, magic, sizeof(magic)) != 0)
		return fail(ERR_MALFORMED);
	if (from.at[sizeof(magic)] != BEACON_VERSION)
		return fail(ERR_VERSION);
	if (from.len != BEACON_LEN)
		return fail(ERR_MALFORMED);
	const struct bytes of = text_init(&t, folder, &key);
	memcpy(t.beacon, from.at, CLEAR);
	if (!seal_plain_open(key.b, from.at + CLEAR - SEAL_NONCE,
			     (struct bytes){from.at + CLEAR, BEACON_LEN - CLEAR}, t.beacon + CLEAR))
		return ERR_NOENT;
	struct rd r = rd_of((struct bytes){t.beacon + CLEAR, SIGNED - CLEAR});
	const uint8_t answer = rd_u8(&r);
	b.answer = answer;
	b.port = rd_u16(&r);
	rd_copy(&r, b.device.b, sizeof(b.device.b));
	if (answer > 1 || !b.port)
		return fail(ERR_MALFORMED);
	if (!sign_ok(&b.device, of, t.beacon + SIGNED))
		return fail(ERR_FORGED);
	*ret = b;
	return ERR_OK;
}
