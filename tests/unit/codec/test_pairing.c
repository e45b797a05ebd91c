// SPDX-License-Identifier: MIT
/* test_pairing.c - words, CPace by the draft's vectors, a pairing and who meddles with it; beacons
 */
#include "codec/beacon.h"
#include "codec/pairing.h"
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

/* ---- words ---- */

static void test_words(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 256; k++) {
		const char *word = words_at((uint8_t)k);
		struct words_code c = {(uint8_t)(1 + k % 99), {(uint8_t)k, (uint8_t)~k}}, got;
		char text[WORDS_CODE_TEXT];
		struct bytes unknown;
		assert_true(k == 0 || strncmp(words_at((uint8_t)(k - 1)), word, 3) < 0);
		assert_ptr_equal(words_complete((struct bytes){(const uint8_t *)word, 3}), word);
		words_code_print(&c, text);
		assert_int_equal(words_code_parse(text, &got, &unknown), ERR_OK);
		assert_memory_equal(&got, &c, sizeof(c));
		for (char *at = strchr(text, '-'); *at; at++) { /* no slip makes another code */
			const char was = *at;
			for (*at = 'a'; *at <= 'z'; ++*at)
				assert_true(*at == was || words_code_parse(text, &got, &unknown));
			*at = was;
		}
	}
	assert_null(words_complete(bytes_text("")));
	assert_null(words_complete(bytes_text("zzz")));
}

static void test_codes_as_typed(void **state)
{
	static const char *const none[] = {"",
					   "7",
					   "7-apple",
					   "0-apple-apple",
					   "100-apple-apple",
					   "x-apple-apple",
					   "7-apple-apple-apple"};
	struct words_code c;
	struct bytes unknown;

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(none); k++)
		assert_int_equal(words_code_parse(none[k], &c, &unknown), ERR_MALFORMED);
	assert_int_equal(words_code_parse(" 99 Apple  APPLE\n", &c, &unknown), ERR_OK);
	assert_int_equal(words_code_parse("7-apple-applesauces", &c, &unknown), ERR_NOENT);
	assert_true(bytes_equal(unknown, bytes_text("applesauces")));
}

/* ---- CPace ---- */

static struct bytes from_hex(const char *text, uint8_t to[64])
{
	size_t len;

	assert_int_equal(sodium_hex2bin(to, 64, text, strlen(text), NULL, &len, NULL), 0);
	return (struct bytes){to, len};
}

/* draft-irtf-cfrg-cpace, the test vectors for ristretto255 and SHA-512. */
static void test_published_vectors(void **state)
{
	static const char *const scalars[] = {
		"da3d23700a9e5699258aef94dc060dfda5ebb61f02a5ea77fad53f4ff0976d08",
		"d2316b454718c35362d83d69df6320f38578ed5984651435e2949762d900b80d"};
	static const char *const shares[] = {
		"d40fb265a7abeaee7939d91a585fe59f7053f982c296ec413c624c669308f87a",
		"08bcf6e9777a9c313a3db6daa510f2d398403319c2341bd506a92e672eb7e307"};
	static const char *const invalid[] = {
		"2b3c6b8c4f3800e7aef6864025b4ed79bd599117e427c41bd47d93d654b4a51c",
		"0000000000000000000000000000000000000000000000000000000000000000"};
	static const char key[] =
		"4c5469a16b2364c4b944ebc1a79e51d1674ad47db26e8718154f59faebfaa52d"
		"8346f30aa58377117eb20d527f2cbc5c76381f7fd372e89df8239f87f2e02ed1";
	uint8_t ci[64], sid[64], b[64], isk[CPACE_ISK];
	const struct cpace_inputs in = {
		bytes_text("Password"),
		from_hex("6f630b425f726573706f6e6465720b415f696e69746961746f72", ci),
		from_hex("7e4b4791d6a8ef019b936c79fb7f2c57", sid), bytes_text("ADa"),
		bytes_text("ADb")};
	struct cpace c;

	(void)state;
	for (int k = 0; k < 2; k++) {
		assert_int_equal(cpace_init(&c, k == 0, &in, from_hex(scalars[k], b).at), ERR_OK);
		assert_memory_equal(c.share, from_hex(shares[k], b).at, CPACE_POINT);
		assert_int_equal(cpace_finish(&c, &in, from_hex(shares[!k], b).at, isk), ERR_OK);
		assert_memory_equal(isk, from_hex(key, b).at, CPACE_ISK);
		assert_int_equal(cpace_finish(&c, &in, from_hex(invalid[k], b).at, isk),
				 ERR_FORGED);
	}
}

/* ---- a pairing ---- */

static const struct words_code right = {7, {1, 2}}, wrong = {7, {1, 3}};

static struct pairing side(const struct words_code *code, const char *name, uint8_t seed)
{
	struct pairing p;

	assert_int_equal(pairing_init(&p, code, name, (const uint8_t[32]){seed}), ERR_OK);
	return p;
}

/* The joiner speaks, and hears the answer; whether there was one. */
static bool round_trip(struct pairing *joiner, struct pairing *inviter)
{
	uint8_t there[PAIRING_BYTES_MAX], back[PAIRING_BYTES_MAX];
	size_t len = pairing_say(joiner, there), answer, none;

	(void)pairing_hear(inviter, (struct bytes){there, len}, back, &answer);
	assert_true(answer <= len);
	assert_null(memmem(there, len, "laptop", 6));
	assert_null(memmem(back, answer, "secret", 6));
	(void)pairing_hear(joiner, (struct bytes){back, answer}, there, &none);
	assert_int_equal(none, 0);
	return answer > 0;
}

/* Each answer is lost once. */
static void test_yes_and_no(void **state)
{
	(void)state;
	for (int yes = 0; yes < 2; yes++) {
		struct pairing i = side(&right, NULL, 1), j = side(&right, "laptop", 2);
		for (int k = 0; k < 4; k++) {
			struct pairing deaf = j;
			assert_true(round_trip(&deaf, &i) && round_trip(&j, &i));
			if (k != 2)
				continue;
			assert_true(i.state == PAIRING_ASKED && j.state == PAIRING_ASKED);
			assert_string_equal(i.name, "laptop");
			assert_memory_equal(i.fingerprint, j.fingerprint, PAIRING_WORDS);
			pairing_decide(&i, yes ? "a secret" : NULL);
		}
		assert_int_equal(j.state, yes ? PAIRING_YES : PAIRING_NO);
		assert_string_equal(j.invitation, yes ? "a secret" : "");
		assert_false(round_trip(&j, &i));
		assert_int_equal(i.state, PAIRING_OVER);
	}
}

/* The longest list arrives whole although each answer is lost once.  A query is no guess. */
/* The longest hint arrives beside the longest invitation that leaves room for it. */
static void test_hint(void **state)
{
	static struct pairing i, j;
	static struct pairing_hint sent, got;
	char invitation[INVITATION_TEXT_MAX] = "";

	(void)state;
	for (size_t len = 883; len <= 885; len++) {
		i = side(&right, NULL, 1);
		j = side(&right, "laptop", 2);
		assert_true(round_trip(&j, &i) && round_trip(&j, &i));
		i.hint = &sent;
		j.hint = memset(&got, 0, sizeof(got));
		sent = (struct pairing_hint){.is_own = true,
					     .folder = {"", "Documents", UINT64_MAX, true}};
		memset(sent.inviter, 'n', MEMBER_NAME_MAX);
		pairing_decide(&i, memset(invitation, 'i', len));
		assert_true(round_trip(&j, &i));
		assert_string_equal(j.invitation, invitation);
		assert_string_equal(got.inviter, len == 883 ? sent.inviter : "");
		assert_string_equal(got.folder.place, len == 883 ? "Documents" : "");
		assert_int_equal(got.folder.size, len == 883 ? UINT64_MAX : 0);
		assert_int_equal(got.is_own, len == 883);
	}
}

static void test_list(void **state)
{
	static struct offers sent = {.count = OFFERS_MAX}, got;
	static struct pairing i, j;
	uint8_t there[PAIRING_BYTES_MAX], back[PAIRING_BYTES_MAX];
	size_t len;

	(void)state;
	for (size_t k = 0; k < OFFERS_MAX; k++)
		sent.at[k] = (struct offer){{(char)('0' + k)}, "Documents", UINT64_C(1) << k, true};
	i = side(&right, NULL, 1);
	j = side(&right, "laptop", 2);
	i.offers = &sent;
	j.offers = &got;
	assert_true(pairing_hear(&i, (struct bytes){there, pairing_query(&j, there)}, back, &len));
	assert_true(pairing_hear(&j, (struct bytes){back, len}, there, &len));
	assert_true(j.has_list && i.state == PAIRING_ALONE);
	assert_true(round_trip(&j, &i) && round_trip(&j, &i));
	pairing_decide(&i, "a secret");
	for (size_t k = 0; k <= OFFERS_MAX; k++) {
		assert_int_equal(j.state, PAIRING_ASKED);
		assert_true(pairing_hear(&i, (struct bytes){there, pairing_say(&j, there)}, back,
					 &len));
		assert_true(round_trip(&j, &i));
	}
	assert_true(round_trip(&j, &i) && i.state == PAIRING_YES && got.count == OFFERS_MAX);
	for (size_t k = 0; k < OFFERS_MAX; k++)
		assert_memory_equal(&got.at[k], &sent.at[k], offsetof(struct offer, has_size) + 1);
	j.state = PAIRING_OVER;
	assert_false(round_trip(&j, &i));
	assert_int_equal(i.state, PAIRING_OVER);
}

/* After a wrong guess the right one is of no use; another number is no guess. */
static void threat_09_one_guess(void **state)
{
	struct pairing i = side(&right, NULL, 1), thief = side(&wrong, "thief", 2);
	struct pairing other = side(&(struct words_code){8, {1, 2}}, "other", 3);

	(void)state;
	assert_false(round_trip(&other, &i));
	assert_int_equal(i.state, PAIRING_ALONE);
	assert_true(round_trip(&thief, &i) && round_trip(&thief, &i));
	assert_true(i.state == PAIRING_WRONG && thief.state == PAIRING_WRONG);
	for (uint8_t seed = 2; seed < 4; seed++) { /* under the same sid, too */
		struct pairing again = side(&right, "thief", seed);
		(void)round_trip(&again, &i);
		(void)round_trip(&again, &i);
		assert_true(i.state == PAIRING_WRONG && again.state < PAIRING_ASKED);
	}
}

/* Of two who know the code the first is asked about, and the other gets nothing. */
static void threat_09_two_at_once(void **state)
{
	struct pairing i = side(&right, NULL, 1), a = side(&right, "laptop", 2),
		       b = side(&right, "b", 3);

	(void)state;
	for (int k = 0; k < 3; k++) {
		if (k == 2)
			pairing_decide(&i, "a secret");
		assert_true(round_trip(&a, &i));
		assert_false(round_trip(&b, &i));
	}
	assert_true(a.state == PAIRING_YES && b.state == PAIRING_ALONE);
}

/* No datagram that is changed or cut brings a sealed step about. */
static void test_every_byte_counts(void **state)
{
	struct pairing i = side(&right, NULL, 1), j = side(&right, "laptop", 2);
	uint8_t who[PAIRING_BYTES_MAX], yes[PAIRING_BYTES_MAX], out[PAIRING_BYTES_MAX];
	size_t len;

	(void)state;
	assert_true(round_trip(&j, &i));
	const struct pairing met = i;
	assert_true(round_trip(&j, &i));
	pairing_decide(&i, "a secret");
	assert_int_equal(pairing_say(&j, who), sizeof(who));
	assert_true(pairing_hear(&i, BYTES_OF(who), yes, &len) && len == sizeof(yes));
	for (size_t at = 0; at < sizeof(who); at++) {
		i = met;
		assert_false(pairing_hear(&i, (struct bytes){who, at}, out, &len));
		assert_false(pairing_hear(&j, (struct bytes){yes, at}, out, &len));
		who[at] ^= 1;
		yes[at] ^= 1;
		(void)pairing_hear(&i, BYTES_OF(who), out, &len);
		assert_int_not_equal(i.state, PAIRING_ASKED);
		assert_false(pairing_hear(&j, BYTES_OF(yes), out, &len));
		who[at] ^= 1;
		yes[at] ^= 1;
	}
	assert_false(pairing_hear(&j, BYTES_OF(who), out, &len)); /* nor its own */
}

/* ---- beacons ---- */

/* Two of one device have their first five bytes in common, and no more than chance has it. */
static void threat_10_a_beacon_names_nobody(void **state)
{
	const struct folder_id folder = {{1}}, other = {{2}};
	struct sign_pair device, removed;
	uint8_t one[BEACON_LEN], two[BEACON_LEN];
	struct beacon got;

	(void)state;
	sign_pair_init(&device, (const uint8_t[32]){1});
	sign_pair_init(&removed, (const uint8_t[32]){2});
	const struct beacon b = {true, 4711, device.pub};
	beacon_encode(one, &b, &folder, &device, (const uint8_t[SEAL_NONCE]){1});
	beacon_encode(two, &b, &folder, &device, (const uint8_t[SEAL_NONCE]){2});
	for (size_t at = 5 + SEAL_NONCE; at + 4 <= BEACON_LEN; at++)
		assert_null(memmem(two, BEACON_LEN, one + at, 4));
	assert_int_equal(beacon_decode(BYTES_OF(one), &folder, &got), ERR_OK);
	assert_true(got.answer && got.port == 4711 && memcmp(&got.device, &device.pub, 32) == 0);
	assert_int_equal(beacon_decode(BYTES_OF(one), &other, &got), ERR_NOENT);
	for (size_t at = 0; at < BEACON_LEN; at++) {
		assert_int_not_equal(beacon_decode((struct bytes){one, at}, &folder, &got), ERR_OK);
		one[at] ^= 1;
		assert_int_not_equal(beacon_decode(BYTES_OF(one), &folder, &got), ERR_OK);
		one[at] ^= 1;
	}
	beacon_encode(one, &b, &folder, &removed, (const uint8_t[SEAL_NONCE]){3});
	assert_int_equal(beacon_decode(BYTES_OF(one), &folder, &got), ERR_FORGED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_words),
		cmocka_unit_test(test_codes_as_typed),
		cmocka_unit_test(test_published_vectors),
		cmocka_unit_test(test_yes_and_no),
		cmocka_unit_test(test_hint),
		cmocka_unit_test(test_list),
		cmocka_unit_test(threat_09_one_guess),
		cmocka_unit_test(threat_09_two_at_once),
		cmocka_unit_test(test_every_byte_counts),
		cmocka_unit_test(threat_10_a_beacon_names_nobody),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
