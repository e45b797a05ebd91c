// SPDX-License-Identifier: MIT
/* card.c - encode and decode address cards */
#include "codec/card.h"

static const uint8_t header[] = {'P', 'F', 'S', 'W', 1};

void card_encode(struct wr *w, const struct card *c, const struct sign_pair *by)
{
	const size_t start = w->len;
	uint8_t sig[SIG_LEN];

	assert(member_addresses_ok(c->addresses));
	wr_bytes(w, BYTES_OF(header));
	wr_bytes(w, BYTES_OF(c->folder.b));
	wr_bytes(w, BYTES_OF(c->device.b));
	wr_u64(w, c->counter);
	wr_u8(w, (uint8_t)c->addresses.len);
	wr_bytes(w, c->addresses);
	if (w->bad)
		return;
	sign_make(by, (struct bytes){w->at + start, w->len - start}, sig);
	wr_bytes(w, BYTES_OF(sig));
}

enum err card_decode(struct bytes from, struct card *ret)
{
	struct card c;

	if (from.len < sizeof(header) + SIG_LEN || from.len > CARD_BYTES_MAX ||
	    !bytes_prefix(from, BYTES_OF(header)))
		return fail(ERR_MALFORMED);
	struct rd r = rd_of(
		(struct bytes){from.at + sizeof(header), from.len - sizeof(header) - SIG_LEN});

	rd_copy(&r, c.folder.b, sizeof(c.folder.b));
	rd_copy(&r, c.device.b, sizeof(c.device.b));
	c.counter = rd_u64(&r);
	c.addresses = rd_bytes(&r, rd_u8(&r));
	if (!rd_done(&r) || !member_addresses_ok(c.addresses))
		return fail(ERR_MALFORMED);
	*ret = c;
	return ERR_OK;
}

bool card_verify(struct bytes whole, const struct card *c)
{
	const size_t signed_len = whole.len - SIG_LEN;

	assert(whole.len >= SIG_LEN);
	return sign_ok(&c->device, (struct bytes){whole.at, signed_len}, whole.at + signed_len);
}

uint64_t card_counter(int64_t time_ms, struct bytes addresses)
{
	const int64_t time = time_ms < 0 ? 0 : MIN(time_ms, CARD_TIME_MAX);
	struct hash hash;

	hash_blake(addresses, &hash);
	return (uint64_t)time << 16 | (uint64_t)hash.b[0] << 8 | hash.b[1];
}
