// SPDX-License-Identifier: MIT
/* test_sites.c - how often a file crosses the slow lines between an author and an office */
#include "base/bytes.h"
#include "sites.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define BLOCKS 96
#define UPLINK_MBIT 20
#define UPLOAD_MS (BLOCKS * SITES_BLOCK_BYTES / (UPLINK_MBIT * 125))
#define START_MS 200 /* when the office sees the file */

enum { AUTHOR, SERVER, OFFICE };

struct row {
	const char *name;
	struct sites_device helper; /* zeroed: an idle device */
	uint32_t server_up_mbit, server_down_mbit;
	uint32_t others; /* in the office; their ids are lower than the readers' */
	struct sites_device other;
	uint32_t readers;
	uint32_t uplink, downlink, time; /* at most, in percent of the file and of its upload */
};

#define HELPER .helper.site = SERVER, .helper.job = SITES_HELPS
#define OTHERS(n, ...) .others = (n), .other = {.site = OFFICE, .start_ms = START_MS, __VA_ARGS__}
#define AT_MOST(up, down, percent) .uplink = (up), .downlink = (down), .time = (percent)

static struct row rows[] = {
	{.name = "five readers", .readers = 5, AT_MOST(102, 102, 110)},
	{.name = "five readers and a helper", HELPER, .readers = 5, AT_MOST(105, 102, 110)},
	{.name = "one reader and a helper", HELPER, .readers = 1, AT_MOST(102, 102, 110)},
	{.name = "a helper in the office",
	 .helper = {.site = OFFICE, .job = SITES_HELPS},
	 .readers = 5,
	 AT_MOST(105, 105, 110)},
	{.name = "pins", OTHERS(5, .job = SITES_PINS), AT_MOST(102, 102, 110)},
	{.name = "pins and readers",
	 HELPER,
	 OTHERS(2, .job = SITES_PINS),
	 .readers = 3,
	 AT_MOST(105, 102, 110)},
	{.name = "idle peers", OTHERS(4, .job = SITES_IDLE), .readers = 1, AT_MOST(101, 101, 110)},
	{.name = "two are asleep", OTHERS(2, .sleep_ms = 1), .readers = 3, AT_MOST(102, 102, 125)},
	{.name = "two fall asleep",
	 OTHERS(2, .job = SITES_READS, .sleep_ms = 1500),
	 .readers = 3,
	 AT_MOST(115, 110, 130)},
	/* Each device that passes nothing on may cost one more copy. */
	{.name = "two caches are full",
	 OTHERS(2, .job = SITES_READS, .is_full = true),
	 .readers = 3,
	 AT_MOST(302, 302, 310)},
	{.name = "all caches are full",
	 HELPER,
	 OTHERS(3, .job = SITES_READS, .is_full = true),
	 AT_MOST(105, 305, 115)},
	{.name = "a slow nearby copy",
	 OTHERS(1, .job = SITES_HOLDS, .lan_mbit = 1),
	 .readers = 1,
	 AT_MOST(102, 102, 130)},
	{.name = "the helper sends slowly",
	 HELPER,
	 .server_up_mbit = 1,
	 .readers = 1,
	 AT_MOST(202, 110, 290)},
	{.name = "the helper receives slowly",
	 HELPER,
	 .server_down_mbit = 4,
	 .readers = 1,
	 AT_MOST(140, 110, 200)},
	{.name = "the helper hangs",
	 HELPER,
	 .helper.sleep_ms = 1500,
	 .readers = 5,
	 AT_MOST(130, 105, 200)},
};

static void test_row(void **state)
{
	const struct row *row = *state;
	struct sites sites = {.blocks = BLOCKS,
			      .lines[AUTHOR].up_mbit = UPLINK_MBIT,
			      .lines[SERVER] = {row->server_up_mbit, row->server_down_mbit}};

	sites_add(&sites, 1, (struct sites_device){.site = AUTHOR, .job = SITES_HOLDS});
	sites_add(&sites, 1, row->helper);
	sites_add(&sites, row->others, row->other);
	sites_add(&sites, row->readers,
		  (struct sites_device){.site = OFFICE, .job = SITES_READS, .start_ms = START_MS});
	const struct sites_result result = sites_run(&sites);

	assert_int_equal(result.failures, 0);
	assert_in_range(result.longest_read_ms, 0, SITES_READ_TIMEOUT_MS / 4);
	assert_in_range(result.up_percent[AUTHOR], 90, row->uplink);
	assert_in_range(result.down_percent[OFFICE], 90, row->downlink);
	assert_in_range(100 * result.total_ms / UPLOAD_MS, 90, row->time);
}

static uint32_t first_block_ms(uint32_t asleep)
{
	struct sites sites = {.blocks = 1};

	sites_add(&sites, 1, (struct sites_device){.site = AUTHOR, .job = SITES_HOLDS});
	sites_add(&sites, asleep, (struct sites_device){.site = OFFICE, .sleep_ms = 1});
	sites_add(&sites, 4 - asleep, (struct sites_device){.site = OFFICE});
	sites_add(&sites, 1, (struct sites_device){.site = OFFICE, .job = SITES_READS});
	return sites_run(&sites).longest_read_ms;
}

static void test_an_inquiry_does_not_delay_the_first_block(void **state)
{
	/* By sleeping neighbours.  A reader that makes no inquiries needs at least as long. */
	static const uint32_t limit_ms[] = {58, 114, 128, 128, 128};

	(void)state;
	for (uint32_t asleep = 0; asleep < ARRAY_LEN(limit_ms); asleep++)
		assert_in_range(first_block_ms(asleep), 40, limit_ms[asleep]);
}

int main(void)
{
	struct CMUnitTest tests[1 + ARRAY_LEN(rows)] = {
		cmocka_unit_test(test_an_inquiry_does_not_delay_the_first_block)};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		tests[1 + k] = (struct CMUnitTest){
			.name = rows[k].name, .test_func = test_row, .initial_state = &rows[k]};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
