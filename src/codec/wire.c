// SPDX-License-Identifier: MIT
/*
 * wire.c - messages inside a session to checked structs and back; invitations
 *
 * The bytes are those of peerfs-wire(5).  Little-endian; the first byte is the type.
 *
 *	JOIN	device 32, name length u8, name, proof 32, token 32, perhaps signature 64
 *	REFUSE	code u8, text to the end (0..WIRE_TEXT_MAX)
 *	ROSTER	count u32, then count times: length u32, record
 *	VECTOR	vector (count u32, then inc u64, seq u64 each), for each entry the start of that
 *		bundle's hash 8 (zeros: not told), hash of the roster 32
 *	BUNDLE	the bundle to the end
 *	WANT, NO, CANCEL	count u32 (1..WIRE_NAMES_MAX), count times 32
 *	OFFER, LACK, FULL	number u64, then as WANT; the count of a LACK may be 0
 *	HEADER_ASK, HEADERS	as OFFER
 *	DRAFT	as LACK
 *	NEED	offset u64, length u32 (0, and so is the offset; or of one name), then as WANT
 *	DATA	the sealed piece to the end
 *	PING, PONG	number u64
 *	ACK	the acknowledgement to the end
 *	LIST_ASK	salt u64, order u8, thorough u8, membership 32, vector
 *	LIST	salt u64, more u8, count u32 (0..WIRE_UNREAD_MAX), count times 32, the filter
 *	COLLECT	urgent u8
 *	DELTA, CONTACTS, ACK_INDEX	see gossip.h
 *	PULL	0 u8
 *	FORWARD	flag u8, then as WANT
 *	BLOCK_STATE	state u8, then as WANT
 *	KEEP_CHECK	generation u64, number u64 (not 0), then as WANT
 *	KEEP_STATE	generation u64, number u64, promise u64, full u8, missing 32
 *	KEEP_PROMISE	generation u64, signature 64, vector
 *	STORE_CHECK	device 32, answer u8
 *	STORE_STATE	device 32, time u64, state u8
 *	HEARD	device 32, time u64
 *	RECEIPT_ASK, RECEIPT	see receipt.h
 *	PATCH_ASK, PATCH	see patch_wire.h
 *
 * A message that decodes re-encodes to the same bytes: there is one way to say each thing.
 * Pure.  Called by net/link (PING, PONG) and whoever hands messages to the core.
 */
#include "codec/wire.h"
#include "base/hash.h"
#include "codec/base64.h"
#include "codec/block_filter.h"
#include "codec/manifest.h"
#include <stdlib.h>

static enum err join_decode(struct rd *r, struct wire_message *m)
{
	rd_copy(r, m->join.device.b, sizeof(m->join.device.b));
	m->join.name = rd_bytes(r, rd_u8(r));
	rd_copy(r, m->join.proof.b, HASH_LEN);
	rd_copy(r, m->join.token.b, HASH_LEN);
	m->join.signature = rd_left(r) ? rd_span(r, SIG_LEN) : NULL;
	if (r->bad || !member_name_ok(m->join.name))
		return fail(ERR_MALFORMED);
	return ERR_OK;
}

static enum err refuse_decode(struct rd *r, struct wire_message *m)
{
	m->refuse.code = rd_u8(r);
	m->refuse.text = rd_bytes(r, rd_left(r));
	if (r->bad || m->refuse.code == 0 || m->refuse.text.len > WIRE_TEXT_MAX)
		return fail(ERR_MALFORMED);
	return ERR_OK;
}

bool wire_roster_next(struct bytes *rest, struct bytes *ret)
{
	struct rd r = rd_of(*rest);
	struct bytes record = rd_bytes(&r, rd_u32(&r));

	if (r.bad || record.len == 0 || record.len > MEMBER_BYTES_MAX)
		return false;
	*ret = record;
	*rest = (struct bytes){r.at, rd_left(&r)};
	return true;
}

static enum err roster_decode(struct rd *r, struct wire_message *m)
{
	struct bytes record;

	m->roster.count = rd_u32(r);
	m->roster.rest = rd_bytes(r, rd_left(r));
	if (r->bad || m->roster.count > WIRE_ROSTER_MAX)
		return fail(ERR_MALFORMED);
	struct bytes rest = m->roster.rest;
	for (uint32_t k = 0; k < m->roster.count; k++)
		if (!wire_roster_next(&rest, &record))
			return fail(ERR_MALFORMED);
	return rest.len ? fail(ERR_MALFORMED) : ERR_OK;
}

static enum err heads_decode(struct rd *r, struct wire_message *m)
{
	m->heads.records = rd_u32(r);
	const uint32_t count = rd_u32(r);

	if (!count || count > WIRE_HEADS_MAX)
		return fail(ERR_MALFORMED);
	m->heads.hashes = rd_bytes(r, (size_t)count * HASH_LEN);
	return r->bad ? fail(ERR_MALFORMED) : ERR_OK;
}

static enum err card_summary_decode(struct rd *r, struct wire_message *m)
{
	if (m->type == WIRE_CARD_DIGEST) {
		rd_copy(r, m->card_digest.b, HASH_LEN);
		return r->bad ? fail(ERR_MALFORMED) : ERR_OK;
	}
	const uint32_t count = rd_u32(r);

	if (count > WIRE_CARDS_MAX)
		return fail(ERR_MALFORMED);
	m->card_index = rd_bytes(r, (size_t)count * WIRE_CARD_ENTRY);
	return r->bad ? fail(ERR_MALFORMED) : ERR_OK;
}

/* Last, as it allocates: nothing may fail after the vector stands. */
static enum err vector_message_decode(struct rd *r, struct wire_message *m)
{
	if (rd_left(r) < HASH_LEN)
		return fail(ERR_MALFORMED);
	struct rd hash = {.at = r->end - HASH_LEN, .end = r->end};
	struct rd head = {.at = r->at, .end = hash.at};
	struct vector *v;

	enum err e = vector_decode(&head, &v);
	if (e)
		return e;
	m->vector.heads = rd_bytes(&head, v->count * WIRE_HEAD);
	if (!rd_done(&head)) {
		vector_unref(v);
		return fail(ERR_MALFORMED);
	}
	rd_copy(&hash, m->vector.roster.b, HASH_LEN);
	m->vector.applied = v;
	r->at = r->end;
	return ERR_OK;
}

static bool flag_decode(struct rd *r)
{
	const uint8_t flag = rd_u8(r);

	r->bad |= flag > 1;
	return flag;
}

static bool has_number(uint8_t type)
{
	return type == WIRE_OFFER || type == WIRE_LACK || type == WIRE_FULL ||
	       type == WIRE_HEADER_ASK || type == WIRE_HEADERS || type == WIRE_DRAFT;
}

static bool may_have_no_names(uint8_t type)
{
	return type == WIRE_LACK || type == WIRE_DRAFT;
}

/* The number is the mean length of the blocks, and 0 if there are none. */
static bool is_valid_draft(const struct wire_message *m)
{
	if (m->names.count == 0)
		return m->names.number == 0;
	return m->names.number > 0 && m->names.number <= ENTRY_STORED_MAX;
}

static enum err names_decode(struct rd *r, struct wire_message *m)
{
	if (has_number(m->type))
		m->names.number = rd_u64(r);
	if (m->type == WIRE_FORWARD)
		m->names.number = flag_decode(r);
	if (m->type == WIRE_BLOCK_STATE) {
		m->names.number = rd_u8(r);
		r->bad |= m->names.number >= WIRE_BLOCK_STATES;
	}
	if (m->type == WIRE_NEED) {
		m->names.below.off = rd_u64(r);
		m->names.below.len = rd_u32(r);
	}
	m->names.count = rd_u32(r);
	const struct span b = m->names.below;
	if (b.len ? m->names.count != 1 || b.len > WIRE_BELOW_MAX || b.off > INT64_MAX : b.off != 0)
		return fail(ERR_MALFORMED);
	if (r->bad || (m->names.count == 0 && !may_have_no_names(m->type)) ||
	    m->names.count > WIRE_NAMES_MAX)
		return fail(ERR_MALFORMED);
	if (m->type == WIRE_DRAFT && !is_valid_draft(m))
		return fail(ERR_MALFORMED);
	m->names.at = rd_span(r, (size_t)m->names.count * HASH_LEN);
	return r->bad ? fail(ERR_MALFORMED) : ERR_OK;
}

static enum err rest_decode(struct rd *r, struct bytes *to)
{
	*to = rd_bytes(r, rd_left(r));
	return to->len ? ERR_OK : fail(ERR_MALFORMED);
}

static enum err clock_decode(struct rd *r, struct wire_message *m)
{
	const uint64_t wall_ms = rd_u64(r);
	const uint8_t trust = rd_u8(r), ask = rd_u8(r);

	if (r->bad || wall_ms > WIRE_CLOCK_MAX_MS || trust > WIRE_CLOCK_CONFIRMED || ask > 1)
		return fail(ERR_MALFORMED);
	m->clock.wall_ms = (int64_t)wall_ms;
	m->clock.trust = (enum wire_clock_trust)trust;
	m->clock.ask = ask;
	return ERR_OK;
}

/* Check the vector that ends a message, and return its bytes. */
static enum err last_vector_decode(struct rd *r, struct bytes *ret)
{
	struct vector *vector;

	*ret = (struct bytes){r->at, rd_left(r)};
	const enum err e = vector_decode(r, &vector);
	if (!e)
		vector_unref(vector);
	return e;
}

static enum err list_ask_decode(struct rd *r, struct wire_list_ask *m)
{
	m->salt = rd_u64(r);
	m->order = rd_u8(r);
	m->thorough = flag_decode(r);
	rd_copy(r, m->membership.b, HASH_LEN);
	if (r->bad || m->order < BLOCK_FILTER_ORDER_MIN || m->order > BLOCK_FILTER_ORDER_MAX)
		return fail(ERR_MALFORMED);
	return last_vector_decode(r, &m->held);
}

static enum err list_decode(struct rd *r, struct wire_list *m)
{
	m->salt = rd_u64(r);
	m->more_unread = flag_decode(r);
	const uint32_t count = rd_u32(r);

	if (count > WIRE_UNREAD_MAX)
		return fail(ERR_MALFORMED);
	m->unread = rd_bytes(r, (size_t)count * HASH_LEN);
	m->filter = rd_bytes(r, rd_left(r));
	const size_t len = m->filter.len;
	if (r->bad || len < 1u << BLOCK_FILTER_ORDER_MIN || len > 1u << BLOCK_FILTER_ORDER_MAX)
		return fail(ERR_MALFORMED);
	return len & (len - 1) ? fail(ERR_MALFORMED) : ERR_OK;
}

static enum err keep_decode(struct rd *r, uint8_t type, struct wire_keep *m)
{
	m->generation = rd_u64(r);
	if (type == WIRE_KEEP_PROMISE) {
		m->signature = rd_bytes(r, SIG_LEN);
		return last_vector_decode(r, &m->through);
	}
	m->number = rd_u64(r);
	if (type == WIRE_KEEP_STATE) {
		m->promise = rd_u64(r);
		m->full = flag_decode(r);
		m->missing = rd_bytes(r, WIRE_NAMES_MAX / 8);
		return r->bad ? fail(ERR_MALFORMED) : ERR_OK;
	}
	const uint32_t count = rd_u32(r);

	if (!m->number || !count || count > WIRE_NAMES_MAX)
		return fail(ERR_MALFORMED);
	m->names = rd_bytes(r, (size_t)count * HASH_LEN);
	return r->bad ? fail(ERR_MALFORMED) : ERR_OK;
}

static enum err about_decode(struct rd *r, uint8_t type, struct wire_about *m)
{
	rd_copy(r, m->device.b, sizeof(m->device.b));
	const uint64_t ms = type == WIRE_STORE_CHECK ? 0 : rd_u64(r);
	const uint8_t state = type == WIRE_STORE_STATE ? rd_u8(r) : 0;

	m->is_answer = type == WIRE_STORE_CHECK && flag_decode(r);
	if (r->bad || ms > WIRE_CLOCK_MAX_MS || state >= STORE_STATES)
		return fail(ERR_MALFORMED);
	m->ms = (int64_t)ms;
	m->state = (enum store_state)state;
	return ERR_OK;
}

static enum err retention_decode(struct rd *r, struct wire_message *m)
{
	switch (m->type) {
	case WIRE_LIST_ASK:
		return list_ask_decode(r, &m->list_ask);
	case WIRE_LIST:
		return list_decode(r, &m->list);
	case WIRE_COLLECT:
		m->urgent = flag_decode(r);
		return r->bad ? fail(ERR_MALFORMED) : ERR_OK;
	case WIRE_KEEP_CHECK:
	case WIRE_KEEP_STATE:
	case WIRE_KEEP_PROMISE:
		return keep_decode(r, m->type, &m->keep);
	case WIRE_STORE_CHECK:
	case WIRE_STORE_STATE:
	case WIRE_HEARD:
		return about_decode(r, m->type, &m->about);
	case WIRE_RECEIPT_ASK:
		return receipt_ask_decode(r, &m->receipt_ask);
	case WIRE_RECEIPT:
		return receipt_decode(r, &m->receipt);
	default: /* no message has the type 0; any other may be of a later version */
		return m->type ? fail(ERR_VERSION) : fail(ERR_MALFORMED);
	}
}

static enum err body_decode(struct rd *r, struct wire_message *m)
{
	switch (m->type) {
	case WIRE_JOIN:
		return join_decode(r, m);
	case WIRE_REFUSE:
		return refuse_decode(r, m);
	case WIRE_ROSTER:
	case WIRE_CARDS:
		return roster_decode(r, m);
	case WIRE_CARD_DIGEST:
	case WIRE_CARD_INDEX:
		return card_summary_decode(r, m);
	case WIRE_HEADS:
		return heads_decode(r, m);
	case WIRE_VECTOR:
		return vector_message_decode(r, m);
	case WIRE_BUNDLE:
		return rest_decode(r, &m->bundle);
	case WIRE_WANT:
	case WIRE_NO:
	case WIRE_CANCEL:
	case WIRE_OFFER:
	case WIRE_DRAFT:
	case WIRE_LACK:
	case WIRE_NEED:
	case WIRE_FORWARD:
	case WIRE_BLOCK_STATE:
	case WIRE_FULL:
	case WIRE_HEADER_ASK:
	case WIRE_HEADERS:
		return names_decode(r, m);
	case WIRE_DATA:
	case WIRE_CHECKPOINT:
	case WIRE_HISTORY:
		return rest_decode(r, &m->data);
	case WIRE_PATCH_ASK:
		return patch_wire_decode_ask(r, &m->patch_ask);
	case WIRE_PATCH:
		return patch_wire_decode(r, &m->patch);
	case WIRE_ACK:
		return rest_decode(r, &m->ack);
	case WIRE_CLOCK:
		return clock_decode(r, m);
	case WIRE_DELTA:
		return gossip_decode_delta(r, &m->gossip);
	case WIRE_PULL:
		return rd_u8(r) || r->bad ? fail(ERR_MALFORMED) : ERR_OK;
	case WIRE_CONTACTS:
		return gossip_decode_contacts(r, &m->gossip);
	case WIRE_ACK_INDEX:
		return gossip_decode_index(r, &m->gossip);
	case WIRE_PING:
	case WIRE_PONG:
		m->number = rd_u64(r);
		return r->bad ? fail(ERR_MALFORMED) : ERR_OK;
	default:
		return retention_decode(r, m);
	}
}

enum err wire_decode(struct bytes from, struct wire_message *ret)
{
	struct rd r = rd_of(from);
	struct wire_message m;

	memset(&m, 0, sizeof(m));
	if (from.len > WIRE_BYTES_MAX)
		return fail(ERR_MALFORMED);
	m.type = rd_u8(&r);
	enum err e = body_decode(&r, &m);
	if (e)
		return e;
	if (!rd_done(&r))
		return fail(ERR_MALFORMED); /* a vector stands only if it was read to the end */
	*ret = m;
	return ERR_OK;
}

static void lists_encode(struct wr *w, const struct wire_message *m)
{
	if (m->type == WIRE_LIST_ASK) {
		wr_u64(w, m->list_ask.salt);
		wr_u8(w, m->list_ask.order);
		wr_u8(w, m->list_ask.thorough);
		wr_raw(w, m->list_ask.membership.b, HASH_LEN);
		wr_bytes(w, m->list_ask.held);
	} else if (m->type == WIRE_LIST) {
		assert(m->list.unread.len <= (size_t)WIRE_UNREAD_MAX * HASH_LEN);
		wr_u64(w, m->list.salt);
		wr_u8(w, m->list.more_unread);
		wr_u32(w, (uint32_t)(m->list.unread.len / HASH_LEN));
		wr_bytes(w, m->list.unread);
		wr_bytes(w, m->list.filter);
	} else {
		wr_u8(w, m->urgent);
	}
}

static void keep_encode(struct wr *w, uint8_t type, const struct wire_keep *m)
{
	wr_u64(w, m->generation);
	if (type == WIRE_KEEP_PROMISE) {
		assert(m->signature.len == SIG_LEN);
		wr_bytes(w, m->signature);
		wr_bytes(w, m->through);
	} else if (type == WIRE_KEEP_STATE) {
		assert(m->missing.len == WIRE_NAMES_MAX / 8);
		wr_u64(w, m->number);
		wr_u64(w, m->promise);
		wr_u8(w, m->full);
		wr_bytes(w, m->missing);
	} else {
		assert(m->number && m->names.len &&
		       m->names.len <= (size_t)WIRE_NAMES_MAX * HASH_LEN);
		wr_u64(w, m->number);
		wr_u32(w, (uint32_t)(m->names.len / HASH_LEN));
		wr_bytes(w, m->names);
	}
}

static void about_encode(struct wr *w, uint8_t type, const struct wire_about *m)
{
	wr_raw(w, m->device.b, sizeof(m->device.b));
	if (type == WIRE_STORE_CHECK)
		wr_u8(w, m->is_answer);
	else
		wr_u64(w, (uint64_t)MIN(MAX(m->ms, 0), WIRE_CLOCK_MAX_MS));
	if (type == WIRE_STORE_STATE)
		wr_u8(w, (uint8_t)m->state);
}

static void names_encode(struct wr *w, const struct wire_message *m)
{
	assert((m->names.count || may_have_no_names(m->type)) && m->names.count <= WIRE_NAMES_MAX);
	if (has_number(m->type))
		wr_u64(w, m->names.number);
	if (m->type == WIRE_FORWARD)
		wr_u8(w, m->names.number != 0);
	if (m->type == WIRE_BLOCK_STATE)
		wr_u8(w, (uint8_t)m->names.number);
	if (m->type == WIRE_NEED) {
		wr_u64(w, m->names.below.off);
		wr_u32(w, (uint32_t)m->names.below.len);
	}
	wr_u32(w, m->names.count);
	wr_raw(w, m->names.at, (size_t)m->names.count * HASH_LEN);
}

static void members_encode(struct wr *w, const struct wire_message *m)
{
	if (m->type == WIRE_HEADS) {
		assert(m->heads.hashes.len &&
		       m->heads.hashes.len <= (size_t)WIRE_HEADS_MAX * HASH_LEN);
		wr_u32(w, m->heads.records);
		wr_u32(w, (uint32_t)(m->heads.hashes.len / HASH_LEN));
		wr_bytes(w, m->heads.hashes);
	} else if (m->type == WIRE_CARD_DIGEST) {
		wr_raw(w, m->card_digest.b, HASH_LEN);
	} else if (m->type == WIRE_CARD_INDEX) {
		assert(m->card_index.len <= (size_t)WIRE_CARDS_MAX * WIRE_CARD_ENTRY);
		wr_u32(w, (uint32_t)(m->card_index.len / WIRE_CARD_ENTRY));
		wr_bytes(w, m->card_index);
	} else {
		assert(m->roster.count <= WIRE_ROSTER_MAX);
		wr_u32(w, m->roster.count);
		wr_bytes(w, m->roster.rest);
	}
}

static void join_encode(struct wr *w, const struct wire_join *join)
{
	assert(member_name_ok(join->name));
	wr_raw(w, join->device.b, sizeof(join->device.b));
	wr_u8(w, (uint8_t)join->name.len);
	wr_bytes(w, join->name);
	wr_raw(w, join->proof.b, HASH_LEN);
	wr_raw(w, join->token.b, HASH_LEN);
	if (join->signature)
		wr_raw(w, join->signature, SIG_LEN);
}

static void refuse_encode(struct wr *w, const struct wire_message *m)
{
	assert(m->refuse.code && m->refuse.text.len <= WIRE_TEXT_MAX);
	wr_u8(w, m->refuse.code);
	wr_bytes(w, m->refuse.text);
}

static void vector_message_encode(struct wr *w, const struct wire_message *m)
{
	vector_encode(w, m->vector.applied);
	assert(m->vector.heads.len == m->vector.applied->count * WIRE_HEAD);
	wr_bytes(w, m->vector.heads);
	wr_raw(w, m->vector.roster.b, HASH_LEN);
}

static void clock_encode(struct wr *w, const struct wire_message *m)
{
	wr_u64(w, (uint64_t)m->clock.wall_ms);
	wr_u8(w, (uint8_t)m->clock.trust);
	wr_u8(w, m->clock.ask);
}

static void retention_encode(struct wr *w, const struct wire_message *m)
{
	switch (m->type) {
	case WIRE_LIST_ASK:
	case WIRE_LIST:
	case WIRE_COLLECT:
		lists_encode(w, m);
		break;
	case WIRE_KEEP_CHECK:
	case WIRE_KEEP_STATE:
	case WIRE_KEEP_PROMISE:
		keep_encode(w, m->type, &m->keep);
		break;
	case WIRE_STORE_CHECK:
	case WIRE_STORE_STATE:
	case WIRE_HEARD:
		about_encode(w, m->type, &m->about);
		break;
	case WIRE_RECEIPT_ASK:
		receipt_ask_encode(w, &m->receipt_ask);
		break;
	case WIRE_RECEIPT:
		receipt_encode(w, &m->receipt);
		break;
	case WIRE_PATCH_ASK:
		patch_wire_encode_ask(w, &m->patch_ask);
		break;
	case WIRE_PATCH:
		patch_wire_encode(w, &m->patch);
		break;
	default:
		assert(false); /* a message has a type */
	}
}

void wire_encode(struct wr *w, const struct wire_message *m)
{
	wr_u8(w, m->type);
	switch (m->type) {
	case WIRE_JOIN:
		join_encode(w, &m->join);
		break;
	case WIRE_REFUSE:
		refuse_encode(w, m);
		break;
	case WIRE_ROSTER:
	case WIRE_HEADS:
	case WIRE_CARDS:
	case WIRE_CARD_DIGEST:
	case WIRE_CARD_INDEX:
		members_encode(w, m);
		break;
	case WIRE_VECTOR:
		vector_message_encode(w, m);
		break;
	case WIRE_BUNDLE:
		wr_bytes(w, m->bundle);
		break;
	case WIRE_WANT:
	case WIRE_NO:
	case WIRE_CANCEL:
	case WIRE_OFFER:
	case WIRE_DRAFT:
	case WIRE_LACK:
	case WIRE_NEED:
	case WIRE_FORWARD:
	case WIRE_BLOCK_STATE:
	case WIRE_FULL:
	case WIRE_HEADER_ASK:
	case WIRE_HEADERS:
		names_encode(w, m);
		break;
	case WIRE_DATA:
	case WIRE_CHECKPOINT:
	case WIRE_HISTORY:
		wr_bytes(w, m->data);
		break;
	case WIRE_ACK:
		wr_bytes(w, m->ack);
		break;
	case WIRE_CLOCK:
		clock_encode(w, m);
		break;
	case WIRE_DELTA:
	case WIRE_PULL: /* it has no flags and no entries */
	case WIRE_CONTACTS:
	case WIRE_ACK_INDEX:
		gossip_encode(w, &m->gossip, m->type == WIRE_DELTA);
		break;
	case WIRE_PING:
	case WIRE_PONG:
		wr_u64(w, m->number);
		break;
	default:
		retention_encode(w, m);
	}
}

/* ---- invitations ---- */

/*
 * The bytes behind "peerfs1:", in base64url without padding (RFC 4648, section 5):
 *	0	1	version (1)
 *	1	32	folder
 *	33	32	admin
 *	65	8	expires, ms since 1970
 *	73	1	role
 *	74	32	secret
 *	106	2+	length u16, addresses
 *		1+	length u8, folder name
 *		4	checksum: the start of BLAKE2b-256 of all before
 */
static const char prefix[] = "peerfs1:";
#define PREFIX_LEN (sizeof(prefix) - 1)
#define CHECK_LEN 4
#define INVITATION_BYTES_MAX (74 + 32 + 2 + WIRE_ADDR_MAX + 1 + MEMBER_NAME_MAX + CHECK_LEN)

static_assert(sizeof(prefix) + (INVITATION_BYTES_MAX + 2) / 3 * 4 <= INVITATION_TEXT_MAX,
	      "the longest invitation fits its text");

static bool addr_ok(struct bytes addr) /* printable, so that it can be shown and typed */
{
	for (size_t k = 0; k < addr.len; k++)
		if (addr.at[k] <= ' ' || addr.at[k] > '~')
			return false;
	return true;
}

static bool role_ok(uint8_t role)
{
	return role >= ROLE_HELPER && role <= ROLE_ADMIN;
}

enum err invitation_print(const struct invitation *i, char text[INVITATION_TEXT_MAX])
{
	struct bytes addr = {(const uint8_t *)i->addr, strnlen(i->addr, sizeof(i->addr))};
	struct bytes name = {(const uint8_t *)i->folder_name,
			     strnlen(i->folder_name, sizeof(i->folder_name))};
	struct wr w = {0};
	struct hash sum;

	if (addr.len == sizeof(i->addr) || i->expires_ms < 0 || !addr_ok(addr) ||
	    !role_ok(i->role) || !member_name_ok(name))
		return fail(ERR_INVAL);
	wr_u8(&w, WIRE_INVITATION_VERSION);
	wr_raw(&w, i->folder.b, sizeof(i->folder.b));
	wr_raw(&w, i->admin.b, sizeof(i->admin.b));
	wr_u64(&w, (uint64_t)i->expires_ms);
	wr_u8(&w, i->role);
	wr_raw(&w, i->secret, sizeof(i->secret));
	wr_u16(&w, (uint16_t)addr.len);
	wr_bytes(&w, addr);
	wr_u8(&w, (uint8_t)name.len);
	wr_bytes(&w, name);
	hash_blake(wr_view(&w), &sum);
	wr_raw(&w, sum.b, CHECK_LEN);
	enum err e = w.bad ? fail(ERR_NOMEM) : ERR_OK;
	if (!e) {
		memcpy(text, prefix, PREFIX_LEN);
		base64_encode(wr_view(&w), text + PREFIX_LEN, INVITATION_TEXT_MAX - PREFIX_LEN);
	}
	wr_fini(&w);
	return e;
}

static bool text_rd(struct rd *r, size_t len, char *to, size_t room)
{
	struct bytes b = rd_bytes(r, len);

	if (r->bad || b.len >= room || (b.len && memchr(b.at, 0, b.len)))
		return false;
	if (b.len)
		memcpy(to, b.at, b.len);
	to[b.len] = '\0';
	return true;
}

static enum err invitation_decode(struct bytes from, struct invitation *ret)
{
	struct invitation i;
	struct hash sum;

	memset(&i, 0, sizeof(i));
	if (from.len < CHECK_LEN + 1)
		return fail(ERR_MALFORMED);
	struct rd r = {.at = from.at, .end = from.at + from.len - CHECK_LEN};
	hash_blake((struct bytes){r.at, rd_left(&r)}, &sum);
	if (memcmp(sum.b, r.end, CHECK_LEN) != 0)
		return fail(ERR_MALFORMED);
	if (rd_u8(&r) != WIRE_INVITATION_VERSION) /* after the checksum: no typing error */
		return fail(ERR_VERSION);
	rd_copy(&r, i.folder.b, sizeof(i.folder.b));
	rd_copy(&r, i.admin.b, sizeof(i.admin.b));
	i.expires_ms = (int64_t)rd_u64(&r);
	i.role = rd_u8(&r);
	rd_copy(&r, i.secret, sizeof(i.secret));
	bool fits = text_rd(&r, rd_u16(&r), i.addr, sizeof(i.addr));
	fits = fits && text_rd(&r, rd_u8(&r), i.folder_name, sizeof(i.folder_name));
	if (!fits || !rd_done(&r) || !role_ok(i.role) || i.expires_ms < 0 ||
	    !addr_ok(bytes_text(i.addr)) || !member_name_ok(bytes_text(i.folder_name)))
		return fail(ERR_MALFORMED);
	*ret = i;
	return ERR_OK;
}

/* Blanks around the text are what copying from a mail brings; within, it is broken. */
enum err invitation_parse(const char *text, struct invitation *ret)
{
	uint8_t decoded[INVITATION_TEXT_MAX];
	size_t decoded_len;

	text += strspn(text, " \t\r\n");
	size_t len = strcspn(text, " \t\r\n");
	if (text[len + strspn(text + len, " \t\r\n")] != '\0' || len >= INVITATION_TEXT_MAX)
		return fail(ERR_MALFORMED);
	if (strncmp(text, "peerfs", 6) == 0 && len > 7 && text[7] == ':' && text[6] >= '2' &&
	    text[6] <= '9')
		return fail(ERR_VERSION);
	if (len < sizeof(prefix) || strncmp(text, prefix, PREFIX_LEN) != 0)
		return fail(ERR_MALFORMED);
	const struct bytes body = {(const uint8_t *)text + PREFIX_LEN, len - PREFIX_LEN};
	if (!base64_decode(body, decoded, sizeof(decoded), &decoded_len))
		return fail(ERR_MALFORMED);
	return invitation_decode((struct bytes){decoded, decoded_len}, ret);
}
