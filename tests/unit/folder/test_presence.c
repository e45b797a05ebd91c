// SPDX-License-Identifier: MIT
/* test_presence.c - duplicate keys, and the files of last-seen times and removal notices */
#include "codec/seen.h"
#include "folder/loop/presence.h"
#include "scratch.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>

static void test_restarts_and_reconnections_raise_no_alarm(void **state)
{
	/* An older version, an upgrade, reconnections, restarts, a downgrade, an upgrade. */
	static const uint32_t instances[] = {0, 0, 1, 1, 1, 2, 3, 3, 0, 4, 5, 6, 7, 8, 8};
	struct duplicates d = {0};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(instances); k++) {
		assert_false(duplicates_note(&d, instances[k], k % 2 ? "home:1" : "work:1", k));
		assert_false(duplicates_is_raised(&d, k));
	}
}

static void test_the_alarm_lasts_while_two_machines_alternate(void **state)
{
	struct duplicates d = {0};

	(void)state;
	assert_false(duplicates_note(&d, 1, "first:1", 10));
	assert_false(duplicates_note(&d, 2, "second:1", 20));
	assert_true(duplicates_note(&d, 1, "first:2", 30));
	assert_string_equal(d.addresses, "second:1,first:2");
	assert_true(duplicates_note(&d, 2, "second:2", 40));
	assert_false(duplicates_note(&d, 2, "second:3", 50));
	assert_true(duplicates_is_raised(&d, 40 + DUPLICATES_HOLD_USEC - 1));
	assert_false(duplicates_is_raised(&d, 40 + DUPLICATES_HOLD_USEC));
}

static void test_an_older_twin_and_three_machines_are_found(void **state)
{
	struct duplicates older = {0}, three = {0};

	(void)state;
	assert_false(duplicates_note(&older, 1, "a:1", 0));
	assert_false(duplicates_note(&older, 0, "b:1", 0));
	assert_true(duplicates_note(&older, 1, "a:1", 0));
	for (uint32_t k = 0; k < 6; k++)
		assert_int_equal(duplicates_note(&three, 1 + k % 3, "a:1", 0), k >= 3);
}

static void test_times_and_the_notice_are_read_back(void **state)
{
	const struct device_id first = {{1}}, second = {{2}}, never = {{3}};
	struct presence *p = presence_load(top);
	char path[sizeof(top) + 8];

	(void)state;
	assert_int_equal(presence_notice(p).len, 0);
	presence_set_last_seen(p, &second, 22);
	presence_set_last_seen(p, &first, 11);
	presence_save_last_seen(p);
	presence_set_notice(p, bytes_text("notice"));
	presence_save_notice(p);
	presence_free(p);
	p = presence_load(top);
	assert_int_equal(presence_last_seen(p, &first), 11);
	assert_int_equal(presence_last_seen(p, &second), 22);
	assert_int_equal(presence_last_seen(p, &never), 0);
	assert_true(bytes_equal(presence_notice(p), bytes_text("notice")));
	presence_free(p);

	(void)snprintf(path, sizeof(path), "%s/seen", top);
	assert_int_equal(truncate(path, 5 + SEEN_ENTRY_BYTES + 8), 0);
	p = presence_load(top);
	assert_int_equal(presence_last_seen(p, &first), 0);
	presence_free(p);
}

static void test_every_damaged_byte_of_the_times_is_noticed(void **state)
{
	const struct device_id device = {{1}};
	const int64_t ms = 1;
	struct map *times = map_new(), *decoded = NULL;
	struct wr w = {0};

	(void)state;
	assert_int_equal(map_put(times, BYTES_OF(device.b),
				 (struct bytes){(const uint8_t *)&ms, sizeof(ms)}),
			 ERR_OK);
	seen_encode(&w, times);
	for (size_t at = 0; at < w.len; at++) {
		assert_int_equal(seen_decode((struct bytes){w.at, at}, &decoded), ERR_MALFORMED);
		w.at[at] ^= 2;
		assert_int_equal(seen_decode(wr_view(&w), &decoded), ERR_MALFORMED);
		w.at[at] ^= 2;
	}
	assert_null(decoded);
	wr_fini(&w);
	map_free(times);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_restarts_and_reconnections_raise_no_alarm),
		cmocka_unit_test(test_the_alarm_lasts_while_two_machines_alternate),
		cmocka_unit_test(test_an_older_twin_and_three_machines_are_found),
		cmocka_unit_test(test_times_and_the_notice_are_read_back),
		cmocka_unit_test(test_every_damaged_byte_of_the_times_is_noticed),
	};

	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
