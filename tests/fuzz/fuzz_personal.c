// SPDX-License-Identifier: MIT
/*
 * fuzz_personal.c - sealed copies and key records, which any writer can store and sign
 *
 * The input is taken as a plaintext, as a file of pins, and as the body of a value that gets a
 * valid signature.
 */
#include "base/cleanup.h"
#include "codec/personal_copy.h"

static const struct folder_id folder;
static const uint8_t seed[KEY_LEN];
static struct sign_pair writer;

static void put_signed(struct wr *to, struct personal_place at, struct bytes body)
{
	uint8_t signature[SIG_LEN];
	auto_wr text = {};

	wr_bytes(&text, bytes_text("peerfs personal 1"));
	wr_raw(&text, at.folder->b, HASH_LEN);
	wr_u8(&text, (uint8_t)at.name.len);
	wr_bytes(&text, at.name);
	wr_bytes(&text, body);
	sign_make(&writer, wr_view(&text), signature);
	wr_bytes(to, body);
	wr_raw(to, signature, SIG_LEN);
}

static void check_plaintext(struct bytes input, struct personal_place at)
{
	struct personal_copy in = {}, out;
	auto_wr value = {};
	auto_wr plain = {};

	if (!personal_copy_decode(input, &in))
		return;
	assert(in.path.at[0] != '/' && !memchr(in.path.at, 0, in.path.len));
	assert(!memmem(in.path.at, in.path.len, "/../", 4) && personal_copy_rest(&in).len);
	/* This reads the whole list of readers, unless the key is in it. */
	if (personal_copy_has_reader(&in, &writer.pub))
		assert(memmem(input.at, input.len, writer.pub.b, 8));
	const enum err e =
		personal_copy_seal(&value, &writer, at, &in, BYTES_OF(writer.pub.b), seed);
	const bool is_open = !e && personal_copy_open(wr_view(&value), &writer, at, &plain, &out);

	assert(is_open && inode_equal(in.dir, out.dir) && in.dir_len == out.dir_len);
	assert(bytes_equal(in.path, out.path) && bytes_equal(in.contents, out.contents));
	assert(in.removed_ms == out.removed_ms);
}

static void check_copy(struct bytes input, struct personal_place at)
{
	struct personal_copy copy;
	auto_wr body = {};
	auto_wr value = {};
	auto_wr plain = {};

	(void)personal_copy_open(input, &writer, at, &plain, &copy);
	wr_bytes(&body, input);
	if (body.len > sizeof(writer.pub.b))
		memcpy(body.at + 1, writer.pub.b, sizeof(writer.pub.b));
	put_signed(&value, at, wr_view(&body));
	if (personal_copy_open(wr_view(&value), &writer, at, &plain, &copy))
		assert(copy.time_ms >= 0 && copy.contents.len <= PERSONAL_BYTES_MAX);
}

static void check_key(struct bytes input)
{
	const struct personal_name name = personal_copy_key_name(&writer.pub);
	struct personal_key key;
	auto_wr value = {};
	auto_wr again = {};

	put_signed(&value, (struct personal_place){&folder, bytes_text(name.text)}, input);
	if (!personal_copy_get_key(wr_view(&value), &writer.pub, &folder, &key))
		return;
	personal_copy_put_key(&again, &writer, &folder, &key);
	assert(bytes_equal(wr_view(&again), wr_view(&value)));
}

static void check_pins(struct bytes input)
{
	struct rd r = rd_of(input);
	auto_wr again = {};

	for (struct personal_pin pin; personal_copy_get_pin(&r, &pin);)
		personal_copy_put_pin(&again, &pin);
	assert(bytes_prefix(input, wr_view(&again)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct personal_place at = {&folder, bytes_text(PERSONAL_COPY_PREFIX)};
	const struct bytes input = {data, size};

	sign_pair_init(&writer, seed);
	check_plaintext(input, at);
	check_copy(input, at);
	check_key(input);
	check_pins(input);
	return 0;
}
