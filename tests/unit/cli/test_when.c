// SPDX-License-Identifier: MIT
/* test_when.c - what users type for a time */
#include "base/bytes.h"
#include "base/rng.h"
#include "os/when.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <time.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define NOW INT64_C(1795615200000) /* 2026-11-25 14:00:00 UTC */

static void is(const char *text, int64_t want)
{
	int64_t ms = 77;

	assert_true(when_parse(text, NOW, &ms));
	assert_int_equal(ms, want);
}

static void is_none(const char *text)
{
	int64_t ms = 77;

	assert_false(when_parse(text, NOW, &ms));
}

static void zone(const char *tz)
{
	assert_int_equal(setenv("TZ", tz, 1), 0);
	tzset();
}

/* So long ago. */
static void test_when_ago(void **state)
{
	(void)state;
	is("0s", NOW);
	is("90s", NOW - 90000);
	is("30m", NOW - 1800000);
	is("2h", NOW - 7200000);
	is("3d", NOW - 259200000);
	is("1w", NOW - 604800000);
	is_none("h");
	is_none("2");
	is_none("2y");
	is_none("-2h");
	is("2h3m", NOW - 7380000);
	is("2 hours ago", NOW - 7200000);
	is("an hour ago", NOW - 3600000);
	is("Now", NOW);
	is_none("1000000d"); /* before there were any */
	is_none("99999999999999999999s");
}

/* A time that is not complete means its end, for that is what a user who reads it means. */
static void test_when_dates(void **state)
{
	(void)state;
	zone("UTC");
	is("2026-11-25", NOW + 10 * 3600000 - 1);
	is("2026-11-25 14:00", NOW + 60000 - 1);
	is("2026-11-25T14:00", NOW + 60000 - 1);
	is("2026-11-25 14:00:00", NOW + 1000 - 1);
	is("2026-11-25 14:00:00.120", NOW + 120);
	is("2026-11-25 14:00:00.000", NOW);
	is("2024-02-29", INT64_C(1709251199999));
	is("1970-01-01 00:00:00.001", 1);
	is_none("");
	is_none("2026");
	is_none("2026-11");
	is_none("2026-11-25 14");
	is_none("2026-11-25 14:00:0");
	is("2026-11-25 14:00:00.12", NOW + 120);
	is_none("2026-11-25 24:00");
	is_none("2026-11-25 14:60");
	is_none("2026-02-29");
	is_none("2026-13-01");
	is_none("2026-00-01");
	is_none("1969-12-31");
	is("2026-11-25 14:00 ", NOW + 60000 - 1);
	is("2026/11/25, 2:00 pm", NOW + 60000 - 1);
	is("@1795615200", NOW + 999);
	is_none("2026-11-25T");
}

/* Local unless it says that it is not, also where clocks go back and forth. */
static void test_when_zones(void **state)
{
	(void)state;
	zone("EST5EDT,M3.2.0,M11.1.0");
	is("2026-11-25 09:00:00.000", NOW);
	is("2026-11-25 14:00:00.000Z", NOW);
	is("2026-11-25T14:00Z", NOW + 60000 - 1);
	is("2026-07-01 10:00:00.000", INT64_C(1782914400000));
	is("2026-11-25T15:00:00+01:00", NOW + 999);
	is("2026-11-25T08:30:00,120999999-05:30", NOW + 120);
	is("2026-11-25 15:00:00 +0100", NOW + 999);
	is("2026-11-25 14:00 UTC", NOW + 60000 - 1);
	zone("UTC");
}

/* It is 09:00 in this zone.  A time of day alone is never in the future. */
static void test_when_recent_days(void **state)
{
	const int64_t hour = 3600000;

	(void)state;
	zone("EST5EDT,M3.2.0,M11.1.0");
	is("today", NOW + 15 * hour - 1);
	is("yesterday", NOW - 9 * hour - 1);
	is("yesterday at 8am", NOW - 25 * hour + 59999);
	is("8:00", NOW - hour + 59999);
	is("09:00", NOW + 59999);
	is("14:00", NOW - 19 * hour + 59999);
	is("13:00:00.000Z", NOW - hour);
	zone("UTC");
}

static void test_when_ambiguous(void **state)
{
	(void)state;
	zone("EST5EDT,M3.2.0,M11.1.0");
	assert_non_null(strstr(when_refusal("01/02/2026", NOW), "order of day and month"));
	assert_non_null(strstr(when_refusal("2026-11-01 01:30", NOW), "occurred twice"));
	assert_non_null(strstr(when_refusal("2026-11-25 14:00 CST", NOW), "time zone"));
	assert_non_null(strstr(when_refusal("3 months ago", NOW), "vary in length"));
	assert_null(when_refusal("2026-11-01 01:30-05:00", NOW));
	zone("UTC");
}

/* The times that "peerfs versions" prints are read back exactly, unless they are ambiguous. */
static void test_when_round_trip(void **state)
{
	static const char *const zones[] = {"UTC", "EST5EDT,M3.2.0,M11.1.0", "IST-5:30"};
	struct rng rng;

	(void)state;
	rng_init_number(&rng, 1);
	for (unsigned run = 0; run < 3000; run++) {
		const time_t t = (time_t)(86400 + rng_below(&rng, NOW / 1000));
		const int ms = (int)rng_below(&rng, 1000);
		char clock[32], text[64];
		struct tm tm;

		zone(zones[run / 1000]);
		assert_true(strftime(clock, sizeof(clock), "%F %T", localtime_r(&t, &tm)) > 0);
		(void)snprintf(text, sizeof(text), "%s.%03d", clock, ms);
		const char *refusal = when_refusal(text, NOW);

		if (refusal)
			assert_non_null(strstr(refusal, "occurred twice"));
		else
			is(text, (int64_t)t * 1000 + ms);
		assert_true(strftime(text, sizeof(text), "%FT%T%z", &tm) > 0);
		is(text, (int64_t)t * 1000 + 999);
	}
	zone("UTC");
}

static void starts_at(const char *text, int64_t want)
{
	int64_t ms = 77;

	assert_null(when_parse_start(text, NOW, &ms));
	assert_int_equal(ms, want);
}

static void test_when_start_of_period(void **state)
{
	const int64_t hour = 3600000;
	int64_t ms;

	(void)state;
	zone("UTC");
	starts_at("today", NOW - 14 * hour);
	starts_at("yesterday", NOW - 38 * hour);
	starts_at("Monday", NOW - (2 * 24 + 14) * hour); /* NOW is a Wednesday */
	starts_at("tue 13:00", NOW - 25 * hour);
	starts_at("wednesday", NOW - (7 * 24 + 14) * hour);
	starts_at("THURSDAY", NOW - (6 * 24 + 14) * hour);
	starts_at("2026-11-25 13:00", NOW - hour);
	starts_at("1pm", NOW - hour);
	starts_at("13:00:00.250", NOW - hour + 250);
	starts_at("@1795615200", NOW);
	starts_at("2h", NOW - 2 * hour);
	assert_non_null(when_parse_start("some day", NOW, &ms));
}

static void comes_at(const char *text, int64_t want)
{
	int64_t ms = 77;

	assert_null(when_parse_future(text, NOW, &ms));
	assert_int_equal(ms, want);
}

static void never_comes(const char *text, const char *reason)
{
	int64_t ms = 77;

	assert_non_null(strstr(when_parse_future(text, NOW, &ms), reason));
	assert_int_equal(ms, 77);
}

/* NOW is a Wednesday. */
static void test_when_future(void **state)
{
	const int64_t hour = 3600000, day = 24 * hour, tonight = NOW + 10 * hour - 1;
	const char *const march[] = {"2027-03-31",     "2027/3/31",      "31 March",
				     "31 mar 2027",    "31. March 2027", "March 31st, 2027",
				     " Mar. 31 2027 ", "31st MARCH"};

	(void)state;
	zone("UTC");
	for (size_t k = 0; k < ARRAY_LEN(march); k++)
		comes_at(march[k], tonight + 126 * day);
	comes_at("2w", tonight + 14 * day);
	comes_at("+2w", tonight + 14 * day);
	comes_at("in 2 weeks", tonight + 14 * day);
	comes_at("48h", NOW + 2 * day);
	comes_at("today", tonight);
	comes_at("2026-11-25", tonight);
	comes_at("25 November", tonight);
	comes_at("24 November", tonight + 364 * day);
	comes_at("tomorrow", tonight + day);
	comes_at("Friday", tonight + 2 * day);
	comes_at("wed", tonight + 7 * day);
	comes_at("Friday at 5pm", NOW + 2 * day + 3 * hour + 59999);
	comes_at("Nov 26 14:00", NOW + day + 59999);
	comes_at("15:00", NOW + hour + 59999);
	comes_at("13:00", NOW + 23 * hour + 59999);
	never_comes("2026-11-24", "past");
	never_comes("24 Nov 2026", "past");
	never_comes("today 13:00", "past");
	never_comes("yesterday", "past");
	never_comes("2 hours ago", "past");
	never_comes("0s", "past");
	never_comes("31 February", "no such day");
	never_comes("01/02/2027", "year first");
	never_comes("3 months", "days or weeks");
	never_comes("", "expected a date");
	never_comes("soon", "expected a date");
	zone("CET-1CEST,M3.5.0,M10.5.0/3");
	comes_at("2027-03-31", tonight + 126 * day - 2 * hour);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_when_ago),
		cmocka_unit_test(test_when_dates),
		cmocka_unit_test(test_when_zones),
		cmocka_unit_test(test_when_recent_days),
		cmocka_unit_test(test_when_ambiguous),
		cmocka_unit_test(test_when_round_trip),
		cmocka_unit_test(test_when_start_of_period),
		cmocka_unit_test(test_when_future),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
