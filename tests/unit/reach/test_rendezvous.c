// SPDX-License-Identifier: MIT
/* test_rendezvous.c - the examples of peerfs-reach(8), and the records and probes that are refused
 */
#include "reach/rendezvous.h"
#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#include "vectorfix.h"

#define DAY 20454 /* 2026-01-01 */

static uint8_t secret[REACH_SECRET_LEN];

static struct reach_address address_of(const char *ip, uint16_t port)
{
	struct reach_address address = {.port = port};

	assert_int_equal(inet_pton(AF_INET6, ip, address.ip), 1);
	return address;
}

static void seal(struct rendezvous_place place, uint8_t ret[RENDEZVOUS_RECORD_LEN])
{
	const struct rendezvous_mailbox mailbox = rendezvous_mailbox(secret, true, DAY);
	const struct rendezvous_record record = {1, 2, INT64_C(1767225600000), place};
	uint8_t salt[AEAD_LONG_NONCE];

	memset(salt, 7, sizeof(salt));
	rendezvous_seal(&mailbox, &record, salt, ret);
}

static struct rendezvous_place seal_and_open(struct rendezvous_place place)
{
	const struct rendezvous_mailbox mailbox = rendezvous_mailbox(secret, true, DAY);
	uint8_t sealed[RENDEZVOUS_RECORD_LEN];
	struct rendezvous_record record;

	seal(place, sealed);
	assert_int_equal(rendezvous_open(&mailbox, BYTES_OF(sealed), &record), ERR_OK);
	assert_true(record.nonce == 1 && record.seen == 2);
	return record.place;
}

static void assert_hex(struct bytes bytes, const char *expected)
{
	char text[2 * HASH_LEN + 1];

	ids_hex(bytes, text);
	assert_string_equal(text, expected);
}

static void test_examples(void **state)
{
	const struct rendezvous_place place = {.ipv4 = address_of("::ffff:198.51.100.7", 4000),
					       .ipv6 = address_of("2001:db8::7", 4001)};
	const struct rendezvous_mailbox mailbox = rendezvous_mailbox(secret, true, DAY);
	const struct rendezvous_keys keys = rendezvous_keys(secret, true, 1, 2);
	uint8_t sealed[RENDEZVOUS_RECORD_LEN];

	(void)state;
	seal(place, sealed);
	assert_vector("reach-record", BYTES_OF(sealed));
	assert_vector("reach-probe", BYTES_OF(keys.own_probe));
	assert_hex(BYTES_OF(mailbox.seed.b),
		   "d039d224a3b1a81c40c93cc6381f44f856c433584029f40e99fb5ff5dd5b3800");
	assert_hex(BYTES_OF(keys.tag), "90f5bf6e");
	assert_hex(BYTES_OF(keys.tunnel_key.b),
		   "f777d4f5e3d6b6ca90d6fac1dbcb9d02862043219435bf336262f3283c986ee7");
}

static void test_a_record_opens_only_whole_and_in_its_mailbox(void **state)
{
	const uint8_t other_secret[REACH_SECRET_LEN] = {1};
	const struct rendezvous_mailbox own = rendezvous_mailbox(secret, true, DAY);
	const struct rendezvous_mailbox others[] = {rendezvous_mailbox(secret, false, DAY),
						    rendezvous_mailbox(secret, true, DAY + 1),
						    rendezvous_mailbox(other_secret, true, DAY)};
	uint8_t sealed[RENDEZVOUS_RECORD_LEN];
	struct rendezvous_record record;

	(void)state;
	seal((struct rendezvous_place){0}, sealed);
	for (size_t i = 0; i < ARRAY_LEN(others); i++) {
		assert_memory_not_equal(others[i].seed.b, own.seed.b, HASH_LEN);
		assert_int_equal(rendezvous_open(&others[i], BYTES_OF(sealed), &record),
				 ERR_FORGED);
	}
	for (size_t i = 0; i < sizeof(sealed); i++) {
		assert_int_equal(rendezvous_open(&own, (struct bytes){sealed, i}, &record),
				 ERR_MALFORMED);
		sealed[i] ^= 1;
		assert_int_equal(rendezvous_open(&own, BYTES_OF(sealed), &record), ERR_FORGED);
		sealed[i] ^= 1;
	}
}

static void test_only_public_addresses_are_read(void **state)
{
	static const char *const refused[] = {"::ffff:10.1.2.3",
					      "::ffff:192.168.1.1",
					      "::ffff:127.0.0.1",
					      "::ffff:169.254.1.1",
					      "::ffff:100.64.0.1",
					      "::ffff:224.0.0.1",
					      "::ffff:0.0.0.0",
					      "::1",
					      "fe80::1",
					      "fd00::1",
					      "ff02::1"};
	const struct reach_address four = address_of("::ffff:11.0.1.2", 4000);
	const struct reach_address six = address_of("2001:db8::7", 4000);
	const struct rendezvous_place none = {0}, valid = {four, six, four};
	struct rendezvous_place place = seal_and_open(valid);

	(void)state;
	assert_memory_equal(&place, &valid, sizeof(place));
	place = seal_and_open((struct rendezvous_place){.ipv4 = six, .ipv6 = four});
	assert_memory_equal(&place, &none, sizeof(place));
	for (size_t i = 0; i < ARRAY_LEN(refused); i++) {
		const struct reach_address address = address_of(refused[i], 4000);

		place = seal_and_open((struct rendezvous_place){address, address, address});
		assert_memory_equal(&place, &none, sizeof(place));
	}
}

static void test_a_probe_needs_both_nonces_and_its_direction(void **state)
{
	const struct rendezvous_keys leader = rendezvous_keys(secret, true, 1, 2);
	const struct rendezvous_keys follower = rendezvous_keys(secret, false, 2, 1);
	const struct rendezvous_keys stale[] = {rendezvous_keys(secret, false, 3, 1),
						rendezvous_keys(secret, false, 2, 3)};

	(void)state;
	assert_true(rendezvous_is_probe(&leader, BYTES_OF(follower.own_probe)));
	assert_true(rendezvous_is_probe(&follower, BYTES_OF(leader.own_probe)));
	assert_false(rendezvous_is_probe(&leader, BYTES_OF(leader.own_probe)));
	assert_memory_equal(leader.tunnel_key.b, follower.tunnel_key.b, HASH_LEN);
	for (size_t i = 0; i < ARRAY_LEN(stale); i++)
		assert_false(rendezvous_is_probe(&leader, BYTES_OF(stale[i].own_probe)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_examples),
		cmocka_unit_test(test_a_record_opens_only_whole_and_in_its_mailbox),
		cmocka_unit_test(test_only_public_addresses_are_read),
		cmocka_unit_test(test_a_probe_needs_both_nonces_and_its_direction)};

	memset(secret, 0x42, sizeof(secret));
	return cmocka_run_group_tests(tests, NULL, NULL);
}
