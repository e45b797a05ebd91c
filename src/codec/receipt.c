// SPDX-License-Identifier: MIT
/* receipt.c - the bodies of WIRE_RECEIPT_ASK and WIRE_RECEIPT: see receipt.h */
#include "codec/receipt.h"
#include "base/hash.h"

#define SIGNED_TAG "PFSV"
#define SIGNED_BYTES (4 + 2 * sizeof(struct device_id) + 8 + 1 + RECEIPT_NAMES_MAX / 8 + HASH_LEN)

static struct receipt_head head_decode(struct rd *r)
{
	struct receipt_head head;

	rd_copy(r, head.asker.b, sizeof(head.asker.b));
	rd_copy(r, head.holder.b, sizeof(head.holder.b));
	head.number = rd_u64(r);
	return head;
}

static void head_encode(struct wr *w, const struct receipt_head *head)
{
	wr_raw(w, head->asker.b, sizeof(head->asker.b));
	wr_raw(w, head->holder.b, sizeof(head->holder.b));
	wr_u64(w, head->number);
}

enum err receipt_ask_decode(struct rd *r, struct receipt_ask *ret)
{
	struct receipt_ask ask = {.head = head_decode(r)};
	const uint32_t count = rd_u32(r);

	if (!count || count > RECEIPT_NAMES_MAX)
		return fail(ERR_MALFORMED);
	ask.names = rd_bytes(r, (size_t)count * HASH_LEN);
	if (r->bad)
		return fail(ERR_MALFORMED);
	*ret = ask;
	return ERR_OK;
}

void receipt_ask_encode(struct wr *w, const struct receipt_ask *ask)
{
	const size_t count = ask->names.len / HASH_LEN;

	assert(count > 0 && count <= RECEIPT_NAMES_MAX);
	head_encode(w, &ask->head);
	wr_u32(w, (uint32_t)count);
	wr_bytes(w, ask->names);
}

enum err receipt_decode(struct rd *r, struct receipt *ret)
{
	struct receipt receipt = {.head = head_decode(r)};

	receipt.flags = rd_u8(r);
	rd_copy(r, receipt.intact, sizeof(receipt.intact));
	rd_copy(r, receipt.signature, sizeof(receipt.signature));
	if (r->bad)
		return fail(ERR_MALFORMED);
	*ret = receipt;
	return ERR_OK;
}

static void statement_encode(struct wr *w, const struct receipt *receipt)
{
	head_encode(w, &receipt->head);
	wr_u8(w, receipt->flags);
	wr_raw(w, receipt->intact, sizeof(receipt->intact));
}

void receipt_encode(struct wr *w, const struct receipt *receipt)
{
	statement_encode(w, receipt);
	wr_raw(w, receipt->signature, sizeof(receipt->signature));
}

void receipt_set_intact(struct receipt *receipt, uint32_t position)
{
	assert(position < RECEIPT_NAMES_MAX);
	receipt->intact[position / 8] |= (uint8_t)(1u << position % 8);
}

bool receipt_is_intact(const struct receipt *receipt, uint32_t position)
{
	assert(position < RECEIPT_NAMES_MAX);
	return receipt->intact[position / 8] >> position % 8 & 1;
}

struct signed_text {
	uint8_t b[SIGNED_BYTES];
};

static struct signed_text signed_text(const struct receipt *receipt, struct bytes names)
{
	struct signed_text text = {{0}};
	struct wr w = {.at = text.b, .room = sizeof(text.b)};
	struct hash digest;

	hash_blake(names, &digest);
	wr_bytes(&w, bytes_text(SIGNED_TAG));
	statement_encode(&w, receipt);
	wr_raw(&w, digest.b, HASH_LEN);
	assert(w.len == sizeof(text.b));
	return text;
}

void receipt_sign(struct receipt *receipt, struct bytes names, const struct sign_pair *holder)
{
	const struct signed_text text = signed_text(receipt, names);

	sign_make(holder, BYTES_OF(text.b), receipt->signature);
}

bool receipt_verify(const struct receipt *receipt, struct bytes names)
{
	const struct signed_text text = signed_text(receipt, names);

	return sign_ok(&receipt->head.holder, BYTES_OF(text.b), receipt->signature);
}
