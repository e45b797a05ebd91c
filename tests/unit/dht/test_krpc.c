// SPDX-License-Identifier: MIT
/* test_krpc.c - bencoding, the examples of BEP 5 and BEP 44, and which addresses are public */
#include "dht/bencode.h"
#include "dht/krpc.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define TEXT(literal) ((struct bytes){(const uint8_t *)(literal), sizeof(literal) - 1})
#define TEN "0123456789"
#define ID "2:id20:" TEN TEN
#define REPLY(top, results) TEXT("d" top "1:rd" ID results "e1:t4:abcd1:y1:re")
#define SIGNATURE "3:sig64:" TEN TEN TEN TEN TEN TEN "0123"

static void from_hex(const char *hex, uint8_t *to)
{
	for (; *hex; hex += 2)
		*to++ = (uint8_t)strtoul((const char[]){hex[0], hex[1], '\0'}, NULL, 16);
}

/* The first vector of BEP 44.  The second has a salt, which mailboxes do not use. */
static void test_bep44_vector(void **state)
{
	struct bep44_item item = {.seq = 1, .len = 12, .value = "Hello World!"};
	struct device_id key;

	(void)state;
	from_hex("77ff84905a91936367c01360803104f92432fcd904a43511876df5cdf3e7e548", key.b);
	from_hex("305ac8aeb6c9c151fa120f120ea2cfb923564e11552d06a5d856091e5e853cff"
		 "1260d3f39e4999684aa92eb73ffd136e6f4f3ecbfda0ce53a1608ecd7ae21f01",
		 item.signature);
	assert_true(bep44_is_signed_by(&item, &key));
	item.seq++;
	assert_false(bep44_is_signed_by(&item, &key));

	/* An item that was signed with a salt does not count as one without. */
	item.seq--;
	from_hex("6834284b6b24c3204eb2fea824d82f88883a3d95e8b4a21b8c0ded553d17d17d"
		 "df9a8a7104b1258f30bed3787e6cb896fca78c58f8e03b5f18f14951a87d9a08",
		 item.signature);
	assert_false(bep44_is_signed_by(&item, &key));
}

static void test_bencode(void **state)
{
	static const char *const valid[] = {"0:", "i0e",        "i-7e",
					    "le", "d1:ali1eee", "i12345678901234567890e"};
	static const char *const invalid[] = {"",
					      "e",
					      "ie",
					      "i-e",
					      "i1",
					      "2:a",
					      "1:ab",
					      "01:a",
					      "-1:a",
					      "l",
					      "lee",
					      "x",
					      "99999999999999999999:a"};
	const struct bytes dictionary = TEXT("d1:ad1:bi1ee1:bi2e1:bi3e1:cl1:x1:yee");

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(valid); i++)
		assert_true(bencode_is_whole(bytes_text(valid[i])));
	for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
		assert_false(bencode_is_whole(bytes_text(invalid[i])));
	assert_int_equal(bencode_natural(bencode_get(dictionary, "b")), 2);
	assert_int_equal(bencode_get(dictionary, "d").len, 0);
	assert_true(bytes_equal(bencode_first(bencode_get(dictionary, "c")), TEXT("1:x")));
	assert_int_equal(bencode_natural(TEXT("i999999999999999999e")), 999999999999999999);
	assert_int_equal(bencode_natural(TEXT("i9223372036854775807e")), -1);
	assert_int_equal(bencode_natural(TEXT("i-2e")), -1);
}

static void check_query(const struct krpc_query *query, struct bytes expected)
{
	uint8_t buffer[DHT_DATAGRAM_MAX];
	struct dht_id sender;

	memcpy(sender.b, TEN TEN, DHT_ID_LEN);
	const struct bytes datagram =
		krpc_encode(query, &sender, bytes_get_u32(TEXT("abcd").at), buffer);

	assert_int_equal(datagram.len, expected.len);
	assert_memory_equal(datagram.at, expected.at, expected.len);
}

#define QUERY(arguments, name) TEXT("d1:ad" ID arguments "e1:q" name "2:roi1e1:t4:abcd1:y1:qe")

static void test_queries(void **state)
{
	struct bep44_item item = {.seq = 4, .len = 2, .value = "hi"};
	struct device_id key;
	struct krpc_query query = {
		.token = &(struct krpc_token){2, "tk"}, .key = &key, .item = &item};

	(void)state;
	memcpy(query.target.b, TEN TEN, DHT_ID_LEN);
	memcpy(key.b, TEN TEN TEN TEN, sizeof(key.b));
	memcpy(item.signature, TEN TEN TEN TEN TEN TEN TEN, SIG_LEN);
	check_query(&query, QUERY("", "4:ping"));
	query.method = KRPC_GET;
	check_query(&query, QUERY("3:seqi4e6:target20:" TEN TEN, "3:get"));
	query.method = KRPC_PUT;
	check_query(&query, QUERY("1:k32:" TEN TEN TEN "013:seqi4e" SIGNATURE "5:token2:tk1:v2:hi",
				  "3:put"));
}

static void test_replies(void **state)
{
	const struct bytes whole = REPLY("2:ip6:\x0b\x00\x00\x01\x12\x34",
					 "5:nodes52:" TEN TEN "\x0a\x00\x00\x01\x1a\xe1" TEN TEN
					 "\x0b\x00\x00\x02\x1a\xe1"
					 "3:seqi4e" SIGNATURE "5:token2:tk1:v2:hi");
	struct krpc_reply reply;

	(void)state;
	for (size_t len = 0; len < whole.len; len++)
		assert_false(krpc_decode((struct bytes){whole.at, len}, &reply));
	assert_true(krpc_decode(whole, &reply));
	assert_true(endpoint_equal(reply.seen_as, (struct endpoint){0x0b000001, 0x1234}));
	assert_int_equal(reply.node_count, 1);
	assert_true(endpoint_equal(reply.nodes[0].endpoint, (struct endpoint){0x0b000002, 6881}));
	assert_int_equal(reply.token.len, 2);
	assert_int_equal(reply.item.seq, 4);
	assert_true(bytes_equal(bep44_value(&reply.item), TEXT("hi")));

	assert_true(
		krpc_decode(REPLY("2:ip6:\x7f\x00\x00\x01\x12\x34",
				  "3:seqi-4e" SIGNATURE "5:token41:" TEN TEN TEN TEN "x1:v2:hi"),
			    &reply));
	assert_int_equal(reply.seen_as.ip, 0);
	assert_int_equal(reply.token.len, 0);
	assert_int_equal(reply.item.len, 0);

	assert_true(krpc_decode(TEXT("d1:eli203e3:bade1:t4:abcd1:y1:ee"), &reply));
	assert_true(reply.is_error);
	assert_false(krpc_decode(QUERY("", "4:ping"), &reply));
}

static void test_public_addresses(void **state)
{
	/* The first and last address of each range that is not public. */
	static const uint32_t ranges[][2] = {{0x00000000, 0x00ffffff}, {0x0a000000, 0x0affffff},
					     {0x64400000, 0x647fffff}, {0x7f000000, 0x7fffffff},
					     {0xa9fe0000, 0xa9feffff}, {0xac100000, 0xac1fffff},
					     {0xc0000000, 0xc00000ff}, {0xc0a80000, 0xc0a8ffff},
					     {0xc6120000, 0xc613ffff}, {0xe0000000, 0xffffffff}};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(ranges); i++) {
		assert_false(endpoint_ip_is_public(ranges[i][0]));
		assert_false(endpoint_ip_is_public(ranges[i][1]));
		assert_true(ranges[i][0] == 0 || endpoint_ip_is_public(ranges[i][0] - 1));
		assert_true(ranges[i][1] == UINT32_MAX || endpoint_ip_is_public(ranges[i][1] + 1));
	}
	assert_false(endpoint_may_be_node((struct endpoint){0x0b000001, 1023}));
	assert_true(endpoint_may_be_node((struct endpoint){0x0b000001, 1024}));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_bep44_vector),     cmocka_unit_test(test_bencode),
		cmocka_unit_test(test_queries),          cmocka_unit_test(test_replies),
		cmocka_unit_test(test_public_addresses),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
