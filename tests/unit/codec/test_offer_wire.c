// SPDX-License-Identifier: MIT
/* test_offer_wire.c - the message FOLDERS matches its example, and its limits hold */
#include "base/cleanup.h"
#include "codec/offer_wire.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

static struct offer_wire_offer example_offer(void)
{
	struct offer_wire_offer o = {.invitation = {.expires_ms = 1800000000000,
						    .role = ROLE_ADMIN,
						    .addr = "desk:27182",
						    .folder_name = "pics"},
				     .size = 4096,
				     .place = "Pictures"};

	memset(o.invitation.folder.b, 0xf0, sizeof(o.invitation.folder.b));
	memset(o.invitation.secret, 0x5e, sizeof(o.invitation.secret));
	return o;
}

static enum err decode_lists(struct bytes offers, struct bytes declined, struct bytes own)
{
	struct offer_wire_message m = {.offers = offers, .declined = declined, .own = own};
	auto_wr w = {0};

	offer_wire_encode(&w, &m);
	return offer_wire_decode(wr_view(&w), &m);
}

static enum err decode_offer(const struct offer_wire_offer *offer)
{
	auto_wr list = {0};

	offer_wire_put_offer(&list, offer);
	return decode_lists(wr_view(&list), bytes_text(""), bytes_text(""));
}

static void assert_example(struct bytes made)
{
	char text[1024] = "", *at = text;
	FILE *f = fopen(VECTORS "/wire-folders.hex", "re");

	assert_non_null(f);
	assert_int_equal(fread(text, 1, sizeof(text) - 1, f), 3 * made.len);
	assert_int_equal(fclose(f), 0);
	for (size_t k = 0; k < made.len; k++)
		assert_int_equal(strtoul(at, &at, 16), made.at[k]);
}

static void test_example(void **state)
{
	const struct offer_wire_offer offer = example_offer();
	struct offer_wire_own computer = {.role = ROLE_ADMIN};
	struct offer_wire_message m;
	struct offer_wire_offer got;
	uint8_t token[HASH_LEN];
	auto_wr offers = {0};
	auto_wr own = {0};
	auto_wr w = {0};

	(void)state;
	memset(token, 0xdd, sizeof(token));
	memset(computer.device.b, 0x01, sizeof(computer.device.b));
	offer_wire_put_offer(&offers, &offer);
	offer_wire_put_own(&own, &computer);
	offer_wire_encode(&w, &(struct offer_wire_message){.offers = wr_view(&offers),
							   .declined = BYTES_OF(token),
							   .own = wr_view(&own)});
	assert_example(wr_view(&w));
	assert_int_equal(offer_wire_decode(wr_view(&w), &m), ERR_OK);
	assert_true(offer_wire_next_offer(&m.offers, &got));
	assert_string_equal(got.place, "Pictures");
	assert_string_equal(got.invitation.addr, "desk:27182");
	assert_int_equal(got.size, 4096);
	assert_false(offer_wire_next_offer(&m.offers, &got));
	/* Releases 0.2.0 to 0.5.0 would skip it for the same reason. */
	assert_int_equal(wire_decode(wr_view(&w), &(struct wire_message){0}), ERR_VERSION);
	for (size_t len = 0; len < w.len; len++) /* Release 0.6.0 stored only three lists. */
		assert_int_equal(offer_wire_decode((struct bytes){w.at, len}, &m),
				 len == w.len - 4 ? ERR_OK : ERR_MALFORMED);
	for (size_t len = 1; len < offers.len; len++)
		assert_int_equal(decode_lists((struct bytes){offers.at, len}, bytes_text(""),
					      bytes_text("")),
				 ERR_MALFORMED);
	wr_u8(&w, 0);
	assert_int_equal(offer_wire_decode(wr_view(&w), &m), ERR_MALFORMED);
}

static void test_invalid_fields(void **state)
{
	struct offer_wire_offer bad[8], good = example_offer();

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(bad); k++)
		bad[k] = good;
	(void)snprintf(bad[0].invitation.folder_name, MEMBER_NAME_MAX, "../x");
	(void)snprintf(bad[1].invitation.folder_name, MEMBER_NAME_MAX, "a\033[2J");
	(void)snprintf(bad[2].place, sizeof(bad[2].place), "/etc");
	bad[3].invitation.folder_name[0] = 0;
	bad[4].invitation.role = ROLE_NONE;
	bad[5].invitation.role = ROLE_ADMIN + 1;
	bad[6].invitation.expires_ms = -1;
	bad[7].size = (uint64_t)INT64_MAX + 1;
	for (size_t k = 0; k < ARRAY_LEN(bad); k++)
		assert_int_equal(decode_offer(&bad[k]), ERR_MALFORMED);
	good.size = OFFER_WIRE_NO_SIZE;
	good.place[0] = 0;
	assert_int_equal(decode_offer(&good), ERR_OK);
}

static void test_lengths_of_lists(void **state)
{
	const struct bytes none = bytes_text("");
	struct offer_wire_offer offer = example_offer();
	auto_wr offers = {0};
	auto_wr declined = {0};
	auto_wr own = {0};

	(void)state;
	for (uint8_t count = 1; count <= OFFER_WIRE_MAX + 1; count++) {
		const enum err expected = count <= OFFER_WIRE_MAX ? ERR_OK : ERR_MALFORMED;

		offer.invitation.folder.b[0] = count;
		offer_wire_put_offer(&offers, &offer);
		wr_bytes(&declined, BYTES_OF(offer.invitation.secret));
		offer_wire_put_own(&own, &(struct offer_wire_own){.role = ROLE_HELPER});
		assert_int_equal(decode_lists(wr_view(&offers), none, none), expected);
		assert_int_equal(decode_lists(none, wr_view(&declined), none), expected);
		assert_int_equal(decode_lists(none, none, wr_view(&own)), expected);
	}
	wr_reset(&offers);
	offer_wire_put_offer(&offers, &offer);
	offer_wire_put_offer(&offers, &offer);
	assert_int_equal(decode_lists(wr_view(&offers), none, none), ERR_MALFORMED);
	wr_reset(&own);
	offer_wire_put_own(&own, &(struct offer_wire_own){.role = ROLE_NONE});
	assert_int_equal(decode_lists(none, none, wr_view(&own)), ERR_MALFORMED);
	assert_int_equal(decode_lists(none, bytes_text("short"), none), ERR_MALFORMED);
}

static enum err decode_extended(struct bytes answers, struct bytes paper)
{
	struct offer_wire_message m = {.answers = answers, .paper = paper};
	auto_wr w = {0};

	offer_wire_encode(&w, &m);
	const enum err e = offer_wire_decode(wr_view(&w), &m);

	assert_true(e || (bytes_equal(m.answers, answers) && bytes_equal(m.paper, paper)));
	return e;
}

static void test_extended_form(void **state)
{
	const struct offer_wire_own no = {.role = ROLE_NONE, .stamp_ms = INT64_MAX};
	const struct offer_wire_own bad[] = {{.role = ROLE_ADMIN + 1},
					     {.stamp_ms = (uint64_t)INT64_MAX + 1}};
	const struct device_id paper = {{7}};
	struct offer_wire_own got;
	auto_wr answers = {0};

	(void)state;
	for (size_t count = 0; count < OFFER_WIRE_ANSWERS_MAX; count++)
		offer_wire_put_answer(&answers, &no);
	assert_int_equal(decode_extended(wr_view(&answers), BYTES_OF(paper.b)), ERR_OK);
	assert_true(offer_wire_next_answer(&(struct bytes){answers.at, answers.len}, &got));
	assert_true(got.role == ROLE_NONE && got.stamp_ms == INT64_MAX);
	assert_int_equal(decode_extended((struct bytes){answers.at, 40}, bytes_text("")),
			 ERR_MALFORMED);
	offer_wire_put_answer(&answers, &no);
	assert_int_equal(decode_extended(wr_view(&answers), bytes_text("")), ERR_MALFORMED);
	assert_int_equal(decode_extended(bytes_text(""), bytes_text("short")), ERR_MALFORMED);
	for (size_t k = 0; k < ARRAY_LEN(bad); k++) {
		wr_reset(&answers);
		offer_wire_put_answer(&answers, &bad[k]);
		assert_int_equal(decode_extended(wr_view(&answers), bytes_text("")), ERR_MALFORMED);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_example),
		cmocka_unit_test(test_invalid_fields),
		cmocka_unit_test(test_lengths_of_lists),
		cmocka_unit_test(test_extended_form),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
