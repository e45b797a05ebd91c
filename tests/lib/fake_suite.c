// SPDX-License-Identifier: MIT
/*
 * fake_suite.c - suite 255: checksums instead of signatures and encryption
 *
 * Real signatures would take most of the simulator's time.  This suite detects damage and wrong
 * keys, and its output has the real lengths.  It hides nothing, and anyone can forge it.
 */
#include "fake_suite.h"
#include "codec/seal_impl.h"
#include <stdatomic.h>

static atomic_bool is_fake;

static void fake_hash(struct bytes of, uint64_t seed, uint8_t *to, size_t len)
{
	const uint64_t h = hash_xxh(of, seed);

	for (size_t k = 0; k < len; k += 8)
		bytes_put_u64(to + k, h + k);
}

/* Hash everything that the real tag authenticates. */
static void fake_tag(const uint8_t *key, const uint8_t ad[AD_LEN], const uint8_t *nonce,
		     struct bytes body, uint8_t tag[SEAL_TAG])
{
	uint8_t all[KEY_LEN + AD_LEN + SEAL_NONCE + 8];

	memcpy(all, key, KEY_LEN);
	memcpy(all + KEY_LEN, ad, AD_LEN);
	memcpy(all + KEY_LEN + AD_LEN, nonce, SEAL_NONCE);
	fake_hash(body, 0, all + KEY_LEN + AD_LEN + SEAL_NONCE, 8);
	fake_hash(BYTES_OF(all), 0, tag, SEAL_TAG);
}

static void fake_encrypt(const uint8_t *key, const uint8_t ad[AD_LEN], struct bytes body,
			 uint8_t *block)
{
	if (body.len)
		memcpy(block + SEAL_HEAD, body.at, body.len);
	fake_tag(key, ad, block + SEAL_BOUND, body, block + SEAL_HEAD + body.len);
}

static bool fake_decrypt(const uint8_t *key, const uint8_t ad[AD_LEN], struct bytes sealed,
			 const struct aead_output *out)
{
	struct bytes body = {sealed.at + SEAL_HEAD, sealed.len - SEAL_OVERHEAD};
	uint8_t tag[SEAL_TAG];

	fake_tag(key, ad, sealed.at + SEAL_BOUND, body, tag);
	if (memcmp(tag, body.at + body.len, SEAL_TAG) != 0)
		return false;
	if (out->head_len)
		memcpy(out->head, body.at, out->head_len);
	if (body.len > out->head_len)
		memcpy(out->rest, body.at + out->head_len, body.len - out->head_len);
	return true;
}

static void fake_sign(const struct sign_pair *p, struct bytes of, uint8_t sig[SIG_LEN])
{
	fake_hash(of, hash_xxh(BYTES_OF(p->pub.b), 0), sig, SIG_LEN);
}

static bool fake_verify(const struct device_id *by, struct bytes of, const uint8_t sig[SIG_LEN])
{
	uint8_t want[SIG_LEN];

	fake_sign(&(struct sign_pair){.pub = *by}, of, want);
	return memcmp(want, sig, SIG_LEN) == 0;
}

/* Write the recipient, and a tag over the recipient and the message. */
static void box_header(uint8_t to[BOX_OVERHEAD], const struct device_id *who, struct bytes msg)
{
	static_assert(BOX_OVERHEAD == sizeof(*who) + SEAL_TAG, "the length of a real box");
	memcpy(to, who->b, sizeof(who->b));
	fake_hash(msg, hash_xxh(BYTES_OF(who->b), 1), to + sizeof(who->b), SEAL_TAG);
}

static bool fake_box(uint8_t *to, const struct device_id *who, struct bytes msg,
		     const uint8_t seed[32])
{
	(void)seed;
	box_header(to, who, msg);
	if (msg.len)
		memcpy(to + BOX_OVERHEAD, msg.at, msg.len);
	return true;
}

static enum err fake_unbox(const struct sign_pair *mine, struct bytes box, uint8_t *out)
{
	const struct bytes msg = {box.at + BOX_OVERHEAD, box.len - BOX_OVERHEAD};
	uint8_t want[BOX_OVERHEAD];

	box_header(want, &mine->pub, msg);
	if (memcmp(want, box.at, sizeof(want)) != 0)
		return fail(ERR_FORGED);
	if (msg.len)
		memcpy(out, msg.at, msg.len);
	return ERR_OK;
}

static const struct seal_suite fake_suite = {
	.id = 255,
	.encrypt = fake_encrypt,
	.decrypt = fake_decrypt,
	.sign = fake_sign,
	.verify = fake_verify,
	.box = fake_box,
	.unbox = fake_unbox,
};

const struct seal_suite *seal_suite(void)
{
	return atomic_load_explicit(&is_fake, memory_order_relaxed) ? &fake_suite
								    : &seal_real_suite;
}

void seal_use_fake(bool on)
{
	atomic_store_explicit(&is_fake, on, memory_order_relaxed);
}
