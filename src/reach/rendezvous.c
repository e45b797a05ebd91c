// SPDX-License-Identifier: MIT
/* rendezvous.c - see rendezvous.h */
#include "reach/rendezvous.h"
#include "base/hash.h"

#define RECORD_VERSION 1
#define QUIC_LONG_HEADER 0x80
#define QUIC_LONG_ID_AT 6 /* after the flags, the version and the length of the ID */

static struct hash derive(const uint8_t secret[REACH_SECRET_LEN], const char *label, uint64_t a,
			  uint64_t b)
{
	uint8_t storage[64];
	struct wr input = wr_start_in(storage, sizeof(storage));
	struct hash result;

	wr_bytes(&input, bytes_text("peerfs reach "));
	wr_bytes(&input, bytes_text(label));
	wr_u64(&input, a);
	wr_u64(&input, b);
	assert(input.at == storage);
	hash_keyed(secret, wr_view(&input), &result);
	return result;
}

struct rendezvous_mailbox rendezvous_mailbox(const uint8_t secret[REACH_SECRET_LEN],
					     bool is_from_leader, int64_t day)
{
	return (struct rendezvous_mailbox){
		.seed = derive(secret, "mailbox", is_from_leader, (uint64_t)day),
		.sealing_key = derive(secret, "seal", is_from_leader, (uint64_t)day)};
}

static void put_address(struct wr *w, const struct reach_address *address)
{
	wr_raw(w, address->ip, sizeof(address->ip));
	wr_u16(w, address->port);
}

void rendezvous_seal(const struct rendezvous_mailbox *mailbox,
		     const struct rendezvous_record *record, const uint8_t salt[AEAD_LONG_NONCE],
		     uint8_t ret[RENDEZVOUS_RECORD_LEN])
{
	uint8_t plain[RENDEZVOUS_PLAIN_LEN] = {0};
	struct wr w = wr_start_in(plain, sizeof(plain));
	auto_aead aead = {0};

	assert(record->nonce != 0);
	wr_u8(&w, RECORD_VERSION);
	wr_u64(&w, record->nonce);
	wr_u64(&w, record->seen);
	wr_u64(&w, (uint64_t)record->written_ms);
	put_address(&w, &record->place.ipv4);
	put_address(&w, &record->place.ipv6);
	put_address(&w, &record->place.mapped);
	assert(w.at == plain);

	memcpy(ret, salt, AEAD_LONG_NONCE);
	aead_set_xchacha(&aead, mailbox->sealing_key.b, salt);
	aead_encrypt(&aead, BYTES_OF(plain), ret + AEAD_LONG_NONCE);
}

static struct reach_address get_public_address(struct rd *r)
{
	struct reach_address address;

	rd_copy(r, address.ip, sizeof(address.ip));
	address.port = rd_u16(r);
	return reach_address_is_public(&address) ? address : (struct reach_address){0};
}

static struct rendezvous_place get_place(struct rd *r)
{
	struct rendezvous_place place;

	place.ipv4 = get_public_address(r);
	place.ipv6 = get_public_address(r);
	place.mapped = get_public_address(r);
	if (!reach_address_is_ipv4(&place.ipv4))
		place.ipv4 = (struct reach_address){0};
	if (reach_address_is_ipv4(&place.ipv6) || place.ipv6.port == 0)
		place.ipv6 = (struct reach_address){0};
	if (place.mapped.port == 0)
		place.mapped = (struct reach_address){0};
	return place;
}

enum err rendezvous_open(const struct rendezvous_mailbox *mailbox, struct bytes sealed,
			 struct rendezvous_record *ret)
{
	uint8_t plain[RENDEZVOUS_PLAIN_LEN];
	struct rendezvous_record record;
	auto_aead aead = {0};

	if (sealed.len != RENDEZVOUS_RECORD_LEN)
		return fail(ERR_MALFORMED);
	const struct bytes ciphertext = {sealed.at + AEAD_LONG_NONCE, sealed.len - AEAD_LONG_NONCE};

	aead_set_xchacha(&aead, mailbox->sealing_key.b, sealed.at);
	if (!aead_decrypt(&aead, ciphertext, (struct aead_output){.rest = plain}))
		return fail(ERR_FORGED);
	struct rd r = rd_of(BYTES_OF(plain));

	if (rd_u8(&r) != RECORD_VERSION)
		return fail(ERR_VERSION);
	record.nonce = rd_u64(&r);
	record.seen = rd_u64(&r);
	record.written_ms = (int64_t)rd_u64(&r);
	record.place = get_place(&r); /* The padding after it is free for later versions. */
	if (record.nonce == 0)
		return fail(ERR_MALFORMED);
	*ret = record;
	return ERR_OK;
}

/* The first byte is 0, which starts neither a QUIC packet nor a message of the DHT. */
static void make_probe(const uint8_t secret[REACH_SECRET_LEN], uint64_t sender_nonce,
		       uint64_t receiver_nonce, uint8_t ret[RENDEZVOUS_PROBE_LEN])
{
	const struct hash mac = derive(secret, "probe", sender_nonce, receiver_nonce);

	ret[0] = 0;
	memcpy(ret + 1, mac.b, RENDEZVOUS_PROBE_LEN - 1);
}

struct rendezvous_keys rendezvous_keys(const uint8_t secret[REACH_SECRET_LEN], bool is_leader,
				       uint64_t own_nonce, uint64_t peer_nonce)
{
	const uint64_t leader = is_leader ? own_nonce : peer_nonce;
	const uint64_t follower = is_leader ? peer_nonce : own_nonce;
	const struct hash tag = derive(secret, "tag", leader, follower);
	struct rendezvous_keys keys = {.tunnel_key = derive(secret, "tunnel", leader, follower)};

	make_probe(secret, own_nonce, peer_nonce, keys.own_probe);
	make_probe(secret, peer_nonce, own_nonce, keys.peer_probe);
	memcpy(keys.tag, tag.b, sizeof(keys.tag));
	return keys;
}

bool rendezvous_is_probe(const struct rendezvous_keys *keys, struct bytes datagram)
{
	uint8_t difference = 0;

	if (datagram.len != RENDEZVOUS_PROBE_LEN)
		return false;
	for (size_t i = 0; i < RENDEZVOUS_PROBE_LEN; i++) /* in constant time */
		difference |= datagram.at[i] ^ keys->peer_probe[i];
	return difference == 0;
}

bool rendezvous_is_for_tunnel(const struct rendezvous_keys *keys, struct bytes datagram)
{
	struct rd r = rd_of(datagram);
	const uint8_t flags = rd_u8(&r);

	if (flags & QUIC_LONG_HEADER)
		(void)rd_span(&r, QUIC_LONG_ID_AT - 1);
	return bytes_equal(rd_bytes(&r, RENDEZVOUS_TAG_LEN), BYTES_OF(keys->tag));
}
