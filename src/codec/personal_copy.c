// SPDX-License-Identifier: MIT
/* personal_copy.c - see personal_copy.h and peerfs-personal(5) */
#include "codec/personal_copy.h"
#include "base/cleanup.h"
#include "codec/record.h"
#include <inttypes.h>
#include <stdio.h>

#define SIGNED_PREFIX "peerfs personal 1"
#define KEY_CONTEXT "peerfs personal sealing key 1"

constexpr uint8_t FORMAT = 1;
constexpr uint8_t EXCLUDES_FOLDER_KEYS = 1; /* a flag */
constexpr size_t BOX_LEN = KEY_LEN + BOX_OVERHEAD;
constexpr size_t PADDING = 256; /* It hides the exact size of the path and the contents. */
constexpr size_t NAMED_KEY_BYTES = 8; /* of a key, in names and in the list of readers */
constexpr size_t HEAD_LEN = 1 + sizeof(struct device_id) + 8 + 1;
constexpr size_t PLAIN_HEAD_LEN = HASH_LEN + 16 + 2 + 2 + 4;

static_assert(HEAD_LEN + PERSONAL_READERS_MAX * (BOX_LEN + NAMED_KEY_BYTES) + PLAIN_HEAD_LEN +
		      PERSONAL_PATH_MAX + PERSONAL_BYTES_MAX + 8 + 1 + 1 + PADDING + SEAL_TAG +
		      SIG_LEN <=
	      XATTR_VALUE_MAX_BYTES);

static const uint8_t nonce[SEAL_NONCE]; /* Each key encrypts one message. */

/* ---- signatures ---- */

static void put_signed_text(struct wr *text, struct personal_place at, struct bytes body)
{
	assert(at.name.len <= XATTR_NAME_MAX_BYTES);

	wr_bytes(text, bytes_text(SIGNED_PREFIX));
	wr_raw(text, at.folder->b, HASH_LEN);
	wr_u8(text, (uint8_t)at.name.len);
	wr_bytes(text, at.name);
	wr_bytes(text, body);
}

/* Append a body and its signature. */
static void put_signed(struct wr *to, const struct sign_pair *by, struct personal_place at,
		       const struct wr *body)
{
	uint8_t signature[SIG_LEN];
	auto_wr text = {};

	put_signed_text(&text, at, wr_view(body));
	sign_make(by, wr_view(&text), signature);
	wr_bytes(to, wr_view(body));
	wr_raw(to, signature, SIG_LEN);
	to->bad |= body->bad || text.bad;
}

/* Return a cursor for the body of a value.  It is bad unless the device has signed the value. */
static struct rd get_signed(struct bytes value, const struct device_id *by,
			    struct personal_place at)
{
	if (value.len < SIG_LEN)
		return (struct rd){.bad = true};
	const struct bytes body = {value.at, value.len - SIG_LEN};
	struct rd r = rd_of(body);
	auto_wr text = {};

	put_signed_text(&text, at, body);
	r.bad = text.bad || !sign_ok(by, wr_view(&text), body.at + body.len);
	return r;
}

/* ---- copies ---- */

struct personal_name personal_copy_prefix(const struct device_id *sealing_key)
{
	char digits[2 * NAMED_KEY_BYTES + 1];
	struct personal_name name;

	ids_hex((struct bytes){sealing_key->b, NAMED_KEY_BYTES}, digits);
	(void)snprintf(name.text, sizeof(name.text), PERSONAL_COPY_PREFIX "%s.", digits);
	return name;
}

struct personal_name personal_copy_name(const struct device_id *sealing_key, uint32_t slot)
{
	struct personal_name name = personal_copy_prefix(sealing_key);
	const size_t len = strlen(name.text);

	(void)snprintf(name.text + len, sizeof(name.text) - len, "%08" PRIx32, slot);
	return name;
}

struct personal_name personal_copy_unlock_prefix(const struct device_id *sealing_key,
						 const struct device_id *paper)
{
	char from[2 * NAMED_KEY_BYTES + 1], to[2 * NAMED_KEY_BYTES + 1] = "";
	struct personal_name name;

	ids_hex((struct bytes){sealing_key->b, NAMED_KEY_BYTES}, from);
	if (paper)
		ids_hex((struct bytes){paper->b, NAMED_KEY_BYTES}, to);
	(void)snprintf(name.text, sizeof(name.text), PERSONAL_UNLOCK_PREFIX "%s.%s", from, to);
	return name;
}

bool personal_copy_has_reader(const struct personal_copy *c, const struct device_id *key)
{
	for (size_t at = 0; at < c->reader_tags.len; at += NAMED_KEY_BYTES)
		if (memcmp(c->reader_tags.at + at, key->b, NAMED_KEY_BYTES) == 0)
			return true;
	return false;
}

static void put_plain(struct wr *plain, const struct personal_copy *c, struct bytes readers)
{
	const size_t others = readers.len / sizeof(struct device_id) - 1;
	struct hash readers_hash;

	hash_blake(readers, &readers_hash);
	wr_raw(plain, readers_hash.b, HASH_LEN);
	wr_u64(plain, c->dir.inc);
	wr_u64(plain, c->dir.op);
	wr_u16(plain, (uint16_t)c->dir_len);
	wr_u16(plain, (uint16_t)c->path.len);
	wr_u32(plain, (uint32_t)c->contents.len);
	wr_bytes(plain, c->path);
	wr_bytes(plain, c->contents);
	if (c->removed_ms || others || c->excludes_folder_keys) /* Otherwise the padding says 0. */
		wr_u64(plain, (uint64_t)c->removed_ms);
	if (others || c->excludes_folder_keys)
		wr_u8(plain, (uint8_t)others);
	for (size_t k = 1; k <= others; k++)
		wr_raw(plain, readers.at + k * sizeof(struct device_id), NAMED_KEY_BYTES);
	if (c->excludes_folder_keys)
		wr_u8(plain, EXCLUDES_FOLDER_KEYS);
	while (plain->len % PADDING && !plain->bad)
		wr_u8(plain, 0);
}

/* Derive the index-th secret of a copy: first its key, then the ephemeral key of each box. */
static struct hash derive_secret(const uint8_t seed[KEY_LEN], uint8_t index)
{
	struct hash secret;

	hash_keyed(seed, (struct bytes){&index, 1}, &secret);
	return secret;
}

enum err personal_copy_seal(struct wr *to, const struct sign_pair *writer, struct personal_place at,
			    const struct personal_copy *c, struct bytes readers,
			    const uint8_t seed[KEY_LEN])
{
	const struct device_id *keys = (const void *)readers.at;
	const size_t count = readers.len / sizeof(*keys);
	const struct hash key = derive_secret(seed, 0);
	auto_wr plain = {};
	auto_wr body = {};

	assert(count >= 1 && count <= PERSONAL_READERS_MAX);
	assert(c->dir_len < c->path.len && c->path.len <= PERSONAL_PATH_MAX);
	assert(c->contents.len <= PERSONAL_BYTES_MAX && c->time_ms >= 0);
	wr_u8(&body, FORMAT);
	wr_raw(&body, writer->pub.b, sizeof(writer->pub.b));
	wr_u64(&body, (uint64_t)c->time_ms);
	wr_u8(&body, (uint8_t)count);
	for (size_t k = 0; k < count; k++) {
		const struct hash ephemeral = derive_secret(seed, (uint8_t)(k + 1));
		const enum err e = seal_box(&body, &keys[k], BYTES_OF(key.b), ephemeral.b);

		if (e)
			return e;
	}
	put_plain(&plain, c, readers);
	uint8_t *ciphertext = wr_span(&body, plain.len + SEAL_TAG);

	if (plain.bad || !ciphertext)
		return fail(ERR_NOMEM);
	seal_plain(key.b, nonce, wr_view(&plain), ciphertext);
	put_signed(to, writer, at, &body);
	return to->bad ? fail(ERR_NOMEM) : ERR_OK;
}

static bool get_head(struct rd *r, struct personal_copy *ret)
{
	const uint8_t format = rd_u8(r);

	rd_copy(r, ret->writer.b, sizeof(ret->writer.b));
	const uint64_t time_ms = rd_u64(r);

	if (r->bad || format != FORMAT || time_ms >> 48)
		return false;
	ret->time_ms = (int64_t)time_ms;
	return true;
}

bool personal_copy_peek(struct bytes value, struct personal_copy *ret)
{
	struct rd r = rd_of(value);

	*ret = (struct personal_copy){};
	return get_head(&r, ret);
}

static bool is_valid_path(struct bytes path)
{
	for (size_t start = 0, end; start <= path.len; start = end + 1) {
		for (end = start; end < path.len && path.at[end] != '/'; end++)
			if (!path.at[end])
				return false;
		const struct bytes name = {path.at + start, end - start};

		if (name.len > NAME_BYTES_MAX || bytes_prefix(bytes_text(".."), name))
			return false;
	}
	return true;
}

bool personal_copy_decode(struct bytes plain, struct personal_copy *ret)
{
	struct rd r = rd_of(plain);

	rd_copy(&r, ret->readers.b, HASH_LEN);
	ret->dir.inc = rd_u64(&r);
	ret->dir.op = rd_u64(&r);
	ret->dir_len = rd_u16(&r);
	const size_t path_len = rd_u16(&r), size = rd_u32(&r);

	ret->path = rd_bytes(&r, path_len);
	ret->contents = rd_bytes(&r, size);
	if (r.bad || path_len > PERSONAL_PATH_MAX || size > PERSONAL_BYTES_MAX)
		return false;
	const bool has_tail = rd_left(&r) >= 8;
	const uint64_t removed_ms = has_tail ? rd_u64(&r) : 0;
	const size_t others = has_tail && rd_left(&r) ? rd_u8(&r) : 0;

	ret->reader_tags = rd_bytes(&r, others * NAMED_KEY_BYTES);
	ret->excludes_folder_keys = has_tail && rd_left(&r) && rd_u8(&r) & EXCLUDES_FOLDER_KEYS;
	if (r.bad || removed_ms >> 48)
		return false;
	ret->removed_ms = (int64_t)removed_ms;
	if (ret->dir_len >= path_len || (ret->dir_len && ret->path.at[ret->dir_len - 1] != '/'))
		return false;
	return is_valid_path(ret->path);
}

static struct bytes get_boxes(struct rd *r)
{
	const size_t count = rd_u8(r);

	r->bad |= count > PERSONAL_READERS_MAX;
	return rd_bytes(r, count * BOX_LEN);
}

bool personal_copy_unbox(struct bytes value, const struct sign_pair *reader, uint8_t key[KEY_LEN])
{
	struct rd r = rd_of(value);

	if (!get_head(&r, &(struct personal_copy){}))
		return false;
	const struct bytes boxes = get_boxes(&r);

	for (size_t at = 0; !r.bad && at < boxes.len; at += BOX_LEN)
		if (!seal_box_open(reader, (struct bytes){boxes.at + at, BOX_LEN}, key))
			return true;
	return false;
}

bool personal_copy_decrypt(struct bytes value, const uint8_t key[KEY_LEN], struct personal_place at,
			   struct wr *plain, struct personal_copy *ret)
{
	if (!personal_copy_peek(value, ret))
		return false;
	struct rd r = get_signed(value, &ret->writer, at);

	if (!get_head(&r, ret))
		return false;
	(void)get_boxes(&r);
	if (r.bad || rd_left(&r) <= SEAL_TAG)
		return false;
	const struct bytes ciphertext = rd_bytes(&r, rd_left(&r));

	wr_reset(plain);
	uint8_t *out = wr_span(plain, ciphertext.len - SEAL_TAG);

	if (!out || !seal_plain_open(key, nonce, ciphertext, out))
		return false;
	return personal_copy_decode(wr_view(plain), ret);
}

bool personal_copy_open(struct bytes value, const struct sign_pair *reader,
			struct personal_place at, struct wr *plain, struct personal_copy *ret)
{
	uint8_t key[KEY_LEN];

	return personal_copy_unbox(value, reader, key) &&
	       personal_copy_decrypt(value, key, at, plain, ret);
}

/* ---- sealing keys ---- */

void personal_copy_derive_key(const struct sign_pair *device, const uint8_t salt[KEY_LEN],
			      struct sign_pair *ret)
{
	uint8_t text[sizeof(KEY_CONTEXT) - 1 + KEY_LEN];
	struct hash seed;

	memcpy(text, KEY_CONTEXT, sizeof(KEY_CONTEXT) - 1);
	memcpy(text + sizeof(KEY_CONTEXT) - 1, salt, KEY_LEN);
	hash_keyed(device->secret, BYTES_OF(text), &seed);
	sign_pair_init(ret, seed.b);
	explicit_bzero(&seed, sizeof(seed));
}

struct personal_name personal_copy_key_name(const struct device_id *device)
{
	char digits[2 * sizeof(device->b) + 1];
	struct personal_name name;

	ids_hex(BYTES_OF(device->b), digits);
	(void)snprintf(name.text, sizeof(name.text), PERSONAL_KEY_PREFIX "%s", digits);
	return name;
}

void personal_copy_put_key(struct wr *to, const struct sign_pair *device,
			   const struct folder_id *folder, const struct personal_key *key)
{
	const struct personal_name name = personal_copy_key_name(&device->pub);
	const size_t count = key->computers.len / sizeof(struct device_id);
	auto_wr body = {};

	assert(count <= UINT8_MAX);
	wr_u8(&body, FORMAT);
	wr_raw(&body, key->sealing_key.b, sizeof(key->sealing_key.b));
	wr_u8(&body, (uint8_t)count);
	wr_bytes(&body, key->computers);
	put_signed(to, device, (struct personal_place){folder, bytes_text(name.text)}, &body);
}

bool personal_copy_get_key(struct bytes value, const struct device_id *device,
			   const struct folder_id *folder, struct personal_key *ret)
{
	const struct personal_name name = personal_copy_key_name(device);
	struct rd r =
		get_signed(value, device, (struct personal_place){folder, bytes_text(name.text)});
	const uint8_t format = rd_u8(&r);

	rd_copy(&r, ret->sealing_key.b, sizeof(ret->sealing_key.b));
	ret->computers = rd_bytes(&r, rd_u8(&r) * sizeof(struct device_id));
	return format == FORMAT && rd_done(&r);
}

/* ---- the keys that one computer has seen ---- */

void personal_copy_put_pin(struct wr *to, const struct personal_pin *pin)
{
	wr_u8(to, FORMAT);
	wr_raw(to, pin->device.b, sizeof(pin->device.b));
	wr_raw(to, pin->sealing_key.b, sizeof(pin->sealing_key.b));
	wr_u32(to, pin->keys);
	wr_u64(to, pin->answer_ms);
	wr_u8(to, pin->is_doubted);
}

bool personal_copy_get_pin(struct rd *r, struct personal_pin *ret)
{
	const uint8_t format = rd_u8(r);

	rd_copy(r, ret->device.b, sizeof(ret->device.b));
	rd_copy(r, ret->sealing_key.b, sizeof(ret->sealing_key.b));
	ret->keys = rd_u32(r);
	ret->answer_ms = rd_u64(r);
	const uint8_t doubt = rd_u8(r);

	ret->is_doubted = doubt;
	return !r->bad && format == FORMAT && doubt <= 1;
}
