// SPDX-License-Identifier: MIT
/* interim.c - see interim.h */
#include "codec/interim.h"
#include "base/bisect.h"
#include "base/cleanup.h"

#define BYTES_PER_ENTRY 7 /* the eighth byte of its seq has ACK_EXCLUDES */

uint8_t interim_class(uint64_t size)
{
	static const uint64_t largest[INTERIM_CLASSES - 1] = {512 << 10, 8 << 20, 128 << 20};
	uint8_t size_class = 0;

	while (size_class < ARRAY_LEN(largest) && size > largest[size_class])
		size_class++;
	return size_class;
}

struct interim_key interim_key(uint8_t size_class, struct inode_id file)
{
	struct interim_key key = {{size_class}};

	(void)ids_key(key.b + 1, file);
	return key;
}

static bool is_before(const struct interim_key *a, const struct interim_key *b)
{
	return memcmp(a, b, sizeof(*a)) < 0;
}

bool interim_is_pending(const struct interim *part, const struct interim_key *file)
{
	const struct interim_range *ranges = (const void *)part->pending.at;
	const uint32_t count = (uint32_t)(part->pending.len / sizeof(*ranges));
	const uint32_t at = BISECT(k, count, !is_before(file, &ranges[k].end));

	return at < count && !is_before(file, &ranges[at].first);
}

enum err interim_encode(struct wr *entries, const struct interim *part)
{
	auto_wr body = {0};

	wr_u64(&body, part->previous);
	wr_raw(&body, part->bundles.b, HASH_LEN);
	vector_encode(&body, part->through);
	wr_u32(&body, (uint32_t)(part->pending.len / sizeof(struct interim_range)));
	wr_bytes(&body, wr_view(&part->pending));
	if (body.bad || part->pending.bad)
		return fail(ERR_NOMEM);
	if (body.len > (size_t)VECTOR_MAX * BYTES_PER_ENTRY)
		return ERR_FULL;
	for (size_t at = 0; at < body.len; at += BYTES_PER_ENTRY) {
		uint8_t seq[sizeof(uint64_t)] = {0};

		memcpy(seq, body.at + at, MIN(body.len - at, (size_t)BYTES_PER_ENTRY));
		const struct where entry = {ACK_INTERIM + at / BYTES_PER_ENTRY,
					    bytes_get_u64(seq) | ACK_EXCLUDES};

		wr_raw(entries, &entry, sizeof(entry));
	}
	return entries->bad ? fail(ERR_NOMEM) : ERR_OK;
}

static enum err gather_body(const struct vector *entries, struct wr *body)
{
	for (uint32_t k = 0; entries && k < entries->count; k++) {
		if (!ack_is_interim(entries->at[k]))
			continue;
		if (entries->at[k].inc != ACK_INTERIM + body->len / BYTES_PER_ENTRY)
			return fail(ERR_MALFORMED);
		wr_u64(body, entries->at[k].seq);
		if (body->bad)
			return fail(ERR_NOMEM);
		body->len -= sizeof(uint64_t) - BYTES_PER_ENTRY;
	}
	return body->len ? ERR_OK : ERR_NOENT;
}

static enum err decode_body(struct rd body, struct interim *part)
{
	const size_t key_len = sizeof(struct interim_key);
	struct vector *through;

	part->previous = rd_u64(&body);
	rd_copy(&body, part->bundles.b, HASH_LEN);
	const enum err e = vector_decode(&body, &through);

	if (e)
		return e;
	part->through = through;
	const uint32_t count = rd_u32(&body);

	if (body.bad || count > rd_left(&body) / sizeof(struct interim_range))
		return fail(ERR_MALFORMED);
	const struct bytes keys = rd_bytes(&body, count * sizeof(struct interim_range));

	if (rd_left(&body) >= BYTES_PER_ENTRY)
		return fail(ERR_MALFORMED);
	for (size_t at = key_len; at < keys.len; at += key_len)
		if (memcmp(keys.at + at - key_len, keys.at + at, key_len) >= 0)
			return fail(ERR_MALFORMED);
	wr_bytes(&part->pending, keys);
	return part->pending.bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err interim_decode(const struct ack_promise *promise, struct interim *ret)
{
	auto_wr body = {0};

	*ret = (struct interim){0};
	enum err e = gather_body(promise->through, &body);

	if (e)
		return e;
	e = decode_body(rd_of(wr_view(&body)), ret);
	if (e)
		interim_fini(ret);
	return e;
}

void interim_fini(struct interim *part)
{
	vector_unref(part->through);
	wr_fini(&part->pending);
	*part = (struct interim){0};
}
