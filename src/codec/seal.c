// SPDX-License-Identifier: MIT
/*
 * seal.c - signatures, sealing, opening and boxes: the one home of those calls
 *
 * A chunk, node or bundle is sealed once, at birth, and rests and travels as those bytes.  The
 * ciphertext is made where it will stay, in the caller's buffer.
 *
 * I1  what a sealed piece says of itself (header) and where it belongs (folder) is authenticated
 * I2  a piece of one suite is never opened, and a signature of one suite never accepted, by the
 *     other
 *
 * Key conversions are the same under both suites: they are rare.
 */
#include "codec/seal.h"
#include "codec/aead.h"
#include "codec/manifest.h"
#include "codec/seal_impl.h"
#include <sodium.h>

#define FLAGS (SEAL_ZSTD | SEAL_PADDED)

static const uint8_t magic[4] = {'P', 'F', 'S', 'C'};

static void derive(uint8_t to[KEY_LEN], uint64_t number, const char context[8],
		   const uint8_t from[KEY_LEN])
{
	static_assert(crypto_kdf_KEYBYTES == KEY_LEN, "folder keys are kdf keys");
	static_assert(crypto_kdf_CONTEXTBYTES == 8, "contexts have 8 bytes");
	int failed = crypto_kdf_derive_from_key(to, KEY_LEN, number, context, from);

	assert(!failed);
}

void seal_keys_init(struct seal_keys *k, const uint8_t folder_key[KEY_LEN], uint32_t epoch)
{
	k->epoch = epoch;
	derive(k->chunk, SEAL_CHUNK, "pfs-seal", folder_key);
	derive(k->node, SEAL_NODE, "pfs-seal", folder_key);
	derive(k->bundle, SEAL_BUNDLE, "pfs-seal", folder_key);
}

void seal_fixed_keys(const uint8_t first_key[KEY_LEN], uint8_t id_key[KEY_LEN],
		     uint8_t cut_key[KEY_LEN])
{
	derive(id_key, 1, "pfs-fix_", first_key);
	derive(cut_key, 2, "pfs-fix_", first_key);
}

static const uint8_t *key_of(const struct seal_keys *k, enum seal_kind kind)
{
	if (kind == SEAL_CHUNK)
		return k->chunk;
	return kind == SEAL_NODE ? k->node : k->bundle;
}

static uint32_t plain_max(unsigned kind) /* 0: no such kind */
{
	if (kind == SEAL_CHUNK)
		return CHUNK_BYTES_MAX;
	if (kind == SEAL_NODE)
		return NODE_BYTES_MAX;
	return kind == SEAL_BUNDLE ? SEAL_PLAIN_MAX : 0;
}

static void put_u32(uint8_t *to, uint32_t v)
{
	for (size_t k = 0; k < 4; k++)
		to[k] = (uint8_t)(v >> (8 * k));
}

static void ad_make(uint8_t ad[AD_LEN], const uint8_t *head, const struct folder_id *folder)
{
	memcpy(ad, head, SEAL_BOUND);
	memcpy(ad + SEAL_BOUND, folder->b, HASH_LEN);
}

static void real_encrypt(const uint8_t *key, const uint8_t ad[AD_LEN], struct bytes body,
			 uint8_t *block)
{
	auto_aead a = {.ad = {ad, AD_LEN}};

	aead_set_xchacha(&a, key, block + SEAL_BOUND);
	aead_encrypt(&a, body, block + SEAL_HEAD);
}

/*
 * A sealed piece.
 *	0	4	magic	"PFSC"
 *	4	1	version	1
 *	5	1	suite	1 XChaCha20-Poly1305; 255 in the simulator
 *	6	1	kind	enum seal_kind
 *	7	1	flags	1: the plaintext is a zstd frame; 2: padded
 *	8	4	epoch	of the folder key
 *	12	4	plain	length after inflation
 *	16	24	nonce
 *	40	n	ciphertext
 *	40+n	16	tag	over bytes 0..15, the folder's id, and the ciphertext
 */
void seal_piece(struct wr *w, const struct seal_keys *k, const struct folder_id *folder,
		enum seal_kind kind, uint8_t flags, uint32_t plain_len, struct bytes body,
		const uint8_t nonce[SEAL_NONCE])
{
	assert(plain_max(kind) && plain_len <= plain_max(kind));
	assert((flags & ~FLAGS) == 0 && (flags || body.len == plain_len));
	assert(body.len <= SEAL_BYTES_MAX - SEAL_OVERHEAD);
	uint8_t ad[AD_LEN], *p = wr_span(w, body.len + SEAL_OVERHEAD);

	if (!p)
		return;
	memcpy(p, magic, sizeof(magic));
	p[4] = SEAL_VERSION;
	p[5] = seal_suite()->id;
	p[6] = (uint8_t)kind;
	p[7] = flags;
	put_u32(p + 8, k->epoch);
	put_u32(p + 12, plain_len);
	memcpy(p + SEAL_BOUND, nonce, SEAL_NONCE);
	ad_make(ad, p, folder);
	seal_suite()->encrypt(key_of(k, kind), ad, body, p);
}

enum err seal_peek(struct bytes sealed, struct seal_info *ret)
{
	struct rd r = rd_of(sealed);
	const uint8_t *mark = rd_span(&r, sizeof(magic));
	uint8_t version = rd_u8(&r), suite = rd_u8(&r);
	struct seal_info i;

	memset(&i, 0, sizeof(i));
	if (sealed.len < SEAL_OVERHEAD || sealed.len > SEAL_BYTES_MAX)
		return fail(ERR_MALFORMED);
	if (!mark || memcmp(mark, magic, sizeof(magic)) != 0)
		return fail(ERR_MALFORMED);
	if (version != SEAL_VERSION || suite != seal_suite()->id) /* I2 */
		return fail(ERR_VERSION);
	i.kind = rd_u8(&r);
	i.flags = rd_u8(&r);
	i.epoch = rd_u32(&r);
	i.plain_len = rd_u32(&r);
	if (!plain_max(i.kind) || i.plain_len > plain_max(i.kind) || (i.flags & ~FLAGS) != 0)
		return fail(ERR_MALFORMED);
	if (!i.flags && i.plain_len != sealed.len - SEAL_OVERHEAD)
		return fail(ERR_MALFORMED);
	*ret = i;
	return ERR_OK;
}

static bool real_open(const uint8_t *key, const uint8_t ad[AD_LEN], struct bytes sealed,
		      const struct aead_output *out)
{
	auto_aead a = {.ad = {ad, AD_LEN}};

	aead_set_xchacha(&a, key, sealed.at + SEAL_BOUND);
	return aead_decrypt(&a, (struct bytes){sealed.at + SEAL_HEAD, sealed.len - SEAL_HEAD},
			    *out);
}

enum err seal_open(struct bytes sealed, const struct seal_keys *k, const struct folder_id *folder,
		   enum seal_kind kind, uint8_t *out, struct seal_info *ret)
{
	return seal_open_split(sealed, k, folder, kind, &(struct aead_output){.rest = out}, ret);
}

enum err seal_open_split(struct bytes sealed, const struct seal_keys *k,
			 const struct folder_id *folder, enum seal_kind kind,
			 const struct aead_output *out, struct seal_info *ret)
{
	struct seal_info i;
	uint8_t ad[AD_LEN];
	enum err e = seal_peek(sealed, &i);

	if (e)
		return e;
	if (i.kind != kind || i.epoch != k->epoch)
		return fail(ERR_FORGED);
	ad_make(ad, sealed.at, folder);
	if (!seal_suite()->decrypt(key_of(k, kind), ad, sealed, out))
		return fail(ERR_FORGED);
	*ret = i;
	return ERR_OK;
}

void seal_plain(const uint8_t key[KEY_LEN], const uint8_t nonce[SEAL_NONCE], struct bytes plain,
		uint8_t *out)
{
	auto_aead a = {0};

	aead_set_xchacha(&a, key, nonce);
	aead_encrypt(&a, plain, out);
}

bool seal_plain_open(const uint8_t key[KEY_LEN], const uint8_t nonce[SEAL_NONCE],
		     struct bytes sealed, uint8_t *out)
{
	auto_aead a = {0};

	aead_set_xchacha(&a, key, nonce);
	return aead_decrypt(&a, sealed, (struct aead_output){.rest = out});
}

enum err seal_stretch(struct bytes passphrase, const uint8_t salt[SEAL_SALT], uint32_t passes,
		      uint32_t kib, uint8_t ret[KEY_LEN])
{
	static_assert(SEAL_SALT == crypto_pwhash_argon2id_SALTBYTES, "libsodium's");
	return crypto_pwhash_argon2id(ret, KEY_LEN, (const char *)passphrase.at, passphrase.len,
				      salt, passes, (size_t)kib << 10, crypto_pwhash_ALG_ARGON2ID13)
		       ? fail(ERR_NOMEM)
		       : ERR_OK;
}

void sign_pair_init(struct sign_pair *p, const uint8_t seed[32])
{
	static_assert(sizeof(p->secret) == crypto_sign_SECRETKEYBYTES, "seed and public key");
	static_assert(SIG_LEN == crypto_sign_BYTES, "an Ed25519 signature");
	crypto_sign_seed_keypair(p->pub.b, p->secret, seed);
}

static void real_sign(const struct sign_pair *p, struct bytes of, uint8_t sig[SIG_LEN])
{
	crypto_sign_detached(sig, NULL, of.at, of.len, p->secret);
}

static bool real_verify(const struct device_id *by, struct bytes of, const uint8_t sig[SIG_LEN])
{
	return crypto_sign_verify_detached(sig, of.at, of.len, by->b) == 0;
}

void sign_make(const struct sign_pair *p, struct bytes of, uint8_t sig[SIG_LEN])
{
	seal_suite()->sign(p, of, sig);
}

bool sign_ok(const struct device_id *by, struct bytes of, const uint8_t sig[SIG_LEN])
{
	return seal_suite()->verify(by, of, sig);
}

/* libsodium's sealed box, but that the ephemeral key comes from a seed: nothing draws its own
 * randomness here. */
static bool box_make(uint8_t *to, const struct device_id *who, struct bytes msg,
		     const uint8_t seed[32])
{
	uint8_t secret[crypto_box_SECRETKEYBYTES], nonce[crypto_box_NONCEBYTES], both[64];
	uint8_t pub[crypto_box_PUBLICKEYBYTES];

	if (crypto_sign_ed25519_pk_to_curve25519(pub, who->b))
		return false;
	static_assert(BOX_OVERHEAD == crypto_box_SEALBYTES, "key and tag");
	static_assert(crypto_box_SEEDBYTES == 32, "a seed");
	crypto_box_seed_keypair(to, secret, seed);
	memcpy(both, to, 32);
	memcpy(both + 32, pub, 32);
	crypto_generichash(nonce, sizeof(nonce), both, sizeof(both), NULL, 0);
	bool ok = crypto_box_easy(to + 32, msg.at, msg.len, nonce, pub, secret) == 0;
	sodium_memzero(secret, sizeof(secret));
	return ok;
}

enum err seal_box(struct wr *w, const struct device_id *to, struct bytes msg,
		  const uint8_t seed[32])
{
	size_t before = w->len;
	uint8_t *p = wr_span(w, msg.len + BOX_OVERHEAD);
	if (!p)
		return fail(ERR_NOMEM);
	if (!seal_suite()->box(p, to, msg, seed)) {
		w->len = before;
		return fail(ERR_MALFORMED);
	}
	return ERR_OK;
}

static enum err box_open(const struct sign_pair *mine, struct bytes box, uint8_t *out)
{
	uint8_t pub[32], secret[32];
	enum err e = seal_x25519(mine, pub, secret);
	if (e)
		return e;
	bool ok = crypto_box_seal_open(out, box.at, box.len, pub, secret) == 0;
	sodium_memzero(secret, sizeof(secret));
	return ok ? ERR_OK : fail(ERR_FORGED);
}

enum err seal_box_open(const struct sign_pair *mine, struct bytes box, uint8_t *out)
{
	return box.len < BOX_OVERHEAD ? fail(ERR_MALFORMED) : seal_suite()->unbox(mine, box, out);
}

enum err seal_x25519(const struct sign_pair *p, uint8_t pub[32], uint8_t secret[32])
{
	uint8_t key[32];

	if (crypto_sign_ed25519_pk_to_curve25519(key, p->pub.b))
		return fail(ERR_MALFORMED);
	memcpy(pub, key, sizeof(key));
	crypto_sign_ed25519_sk_to_curve25519(secret, p->secret);
	return ERR_OK;
}

const struct seal_suite seal_real_suite = {
	.id = 1,
	.encrypt = real_encrypt,
	.decrypt = real_open,
	.sign = real_sign,
	.verify = real_verify,
	.box = box_make,
	.unbox = box_open,
};

__attribute__((weak)) const struct seal_suite *seal_suite(void)
{
	return &seal_real_suite;
}
