// SPDX-License-Identifier: MIT
/* test_values.c - sizes, rates, durations, booleans and hours as people type them */
#include "base/format.h"
#include "base/rng.h"
#include "base/values.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define KIB UINT64_C(1024)
#define MIB (KIB * KIB)
#define GIB (KIB * MIB)
#define NO_BREAK_SPACE "\xc2\xa0"
#define EN_DASH "\xe2\x80\x93"

typedef bool parser(const char *text, uint64_t *ret, const char **why);

static void accepts(parser *parse, const char *text, uint64_t expected)
{
	const char *why = "";
	uint64_t n = 77;

	if (!parse(text, &n, &why))
		fail_msg("\"%s\" was refused: %s", text, why);
	assert_int_equal(n, expected);
}

static void refuses(parser *parse, const char *text, const char *cause)
{
	const char *why = "";
	uint64_t n = 77;

	if (parse(text, &n, &why) || !strstr(why, cause))
		fail_msg("\"%s\" was not refused with \"%s\": %s", text, cause, why);
	assert_int_equal(n, 77);
	assert_false(parse(text, &n, NULL));
}

static bool duration(const char *text, uint64_t *ret, const char **why)
{
	return values_duration(text, VALUES_NO_UNIT, ret, why);
}

static bool days(const char *text, uint64_t *ret, const char **why)
{
	return values_duration(text, VALUES_DAY, ret, why);
}

static bool hours(const char *text, uint64_t *ret, const char **why)
{
	uint32_t bits = (uint32_t)*ret;
	const bool ok = values_hours(text, &bits, why);

	*ret = bits;
	return ok;
}

static void test_counts(void **state)
{
	(void)state;
	accepts(values_count, "0", 0);
	accepts(values_count, " 007 ", 7);
	accepts(values_count, "1,508", 1508);
	accepts(values_count, "18446744073709551615", UINT64_MAX);
	refuses(values_count, "18446744073709551616", "too large");
	refuses(values_count, "1,5", "comma");
	refuses(values_count, "0,500", "comma");
	refuses(values_count, "1000,000", "comma");
	refuses(values_count, "20.000", "whole number");
	refuses(values_count, "20k", "whole number");
	refuses(values_count, "", "whole number");
	refuses(values_count, "-1", "negative");
}

static void test_sizes(void **state)
{
	(void)state;
	accepts(values_size, "0", 0);
	accepts(values_size, "1,508 bytes", 1508);
	accepts(values_size, "64k", 64 * KIB);
	accepts(values_size, "20G", 20 * GIB);
	accepts(values_size, "20Gi", 20 * GIB);
	accepts(values_size, "20GiB", 20 * GIB);
	accepts(values_size, "20" NO_BREAK_SPACE "gib", 20 * GIB);
	accepts(values_size, "20GB", UINT64_C(20000000000));
	accepts(values_size, "20 gb", UINT64_C(20000000000));
	accepts(values_size, "20 Gigabytes", UINT64_C(20000000000));
	accepts(values_size, "1.5G", 1536 * MIB);
	accepts(values_size, ".5 GiB", 512 * MIB);
	accepts(values_size, "8388607T", UINT64_C(8388607) << 40);
	refuses(values_size, "16 EiB", "too large");
	refuses(values_size, "1,5G", "comma");
	refuses(values_size, "1,500G", "comma");
	refuses(values_size, "1.5", "needs a unit");
	refuses(values_size, "20Gb", "bits");
	refuses(values_size, "20 gigs", "unknown unit");
	refuses(values_size, "0x10", "unknown unit");
	refuses(values_size, "1M/s", "expected a size");
	refuses(values_size, "10%", "expected a size");
	refuses(values_size, "K", "expected a size");
	refuses(values_size, "", "expected a size");
	refuses(values_size, "-1", "negative");
}

static void test_rates(void **state)
{
	(void)state;
	accepts(values_rate, "any", 0);
	accepts(values_rate, "Unlimited", 0);
	accepts(values_rate, "500K", 500 * KIB);
	accepts(values_rate, "1MB/s", 1000000);
	accepts(values_rate, "1 MBps", 1000000);
	accepts(values_rate, "1.5 MiB per second", 1536 * KIB);
	accepts(values_rate, "10 Mbit/s", 1250000);
	accepts(values_rate, "10Mbps", 1250000);
	accepts(values_rate, "1 bit/s", 1); /* 0 would remove the limit */
	refuses(values_rate, "10 Mb/s", "bits or bytes");
	refuses(values_rate, "10mb", "bits or bytes");
	refuses(values_rate, "1 GB/h", "expected a rate");
}

static void test_durations(void **state)
{
	(void)state;
	accepts(duration, "0", 0);
	accepts(duration, "250ms", 250);
	accepts(duration, "90s", 90000);
	accepts(duration, "1h30m", 90 * VALUES_MINUTE);
	accepts(duration, "1.5 Hours", 90 * VALUES_MINUTE);
	accepts(duration, "an hour and 30 minutes", 90 * VALUES_MINUTE);
	accepts(duration, "1 day, 2 hours", 26 * VALUES_HOUR);
	accepts(duration, "1w", 7 * VALUES_DAY);
	accepts(duration, "365000d", VALUES_DURATION_MAX);
	accepts(days, "30", 30 * VALUES_DAY);
	accepts(days, "48h", 2 * VALUES_DAY);
	refuses(duration, "365000d 1ms", "too large");
	refuses(duration, "30", "needs a unit");
	refuses(days, "1h30", "needs a unit");
	refuses(days, "1:30", "needs a unit");
	refuses(duration, "1M", "minutes or months");
	refuses(duration, "1 year", "vary in length");
	refuses(duration, "1m1m", "each unit once");
	refuses(duration, "1,5h", "comma");
	refuses(duration, "1,500h", "comma");
	refuses(duration, "1h and", "expected a duration");
	refuses(duration, "", "expected a duration");
	refuses(duration, "-2h", "negative");
}

static void test_booleans(void **state)
{
	static const char *const pairs[][2] = {
		{"no", "yes"}, {"False", "TRUE"}, {" off", "on "}, {"0", "1"}};
	bool value = false;

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(pairs); k++) {
		assert_true(values_boolean(pairs[k][0], &value, NULL) && !value);
		assert_true(values_boolean(pairs[k][1], &value, NULL) && value);
	}
	assert_false(values_boolean("", &value, NULL));
	assert_false(values_boolean("yes no", &value, NULL));
	assert_false(values_boolean("2", &value, NULL));
}

static void test_hours(void **state)
{
	static const char *const malformed[] = {"", "8", "8-", "-8", "8-9,", "008-9", "8:0-9"};

	(void)state;
	accepts(hours, "8-12", 0x000f00);
	accepts(hours, "08:00-12:00", 0x000f00);
	accepts(hours, "8 " EN_DASH " 12", 0x000f00);
	accepts(hours, "8am to 12pm", 0x000f00);
	accepts(hours, "22-2, 8-9", 0xc00103);
	accepts(hours, "0-24", VALUES_ALL_HOURS);
	accepts(hours, "any", VALUES_ALL_HOURS);
	refuses(hours, "08:30-18:00", "full hour");
	refuses(hours, "1-5pm", "both hours");
	refuses(hours, "8-8", "never or all day");
	refuses(hours, "8-25", "0 to 24");
	for (size_t k = 0; k < ARRAY_LEN(malformed); k++)
		refuses(hours, malformed[k], "expected hours");
}

/* Whatever is printed is accepted, and gives a value that is printed in the same way. */
static void test_round_trip(void **state)
{
	struct rng rng;

	(void)state;
	rng_init_number(&rng, 1);
	for (unsigned run = 0; run < 100000; run++) {
		const uint64_t n = rng_u64(&rng) >> rng_below(&rng, 64);
		const uint64_t seconds = n % (VALUES_DURATION_MAX / VALUES_SECOND);
		const struct phrase size = format_bytes(n), time = format_duration(seconds);
		char rate[sizeof(size.text) + 2];
		uint64_t parsed = 0;

		accepts(values_count, format_number(n).text, n);
		assert_true(values_size(size.text, &parsed, NULL));
		assert_string_equal(format_bytes(parsed).text, size.text);
		(void)snprintf(rate, sizeof(rate), "%s/s", size.text);
		accepts(values_rate, rate, parsed);
		assert_true(duration(time.text, &parsed, NULL));
		assert_string_equal(format_duration(parsed / VALUES_SECOND).text, time.text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_counts),     cmocka_unit_test(test_sizes),
		cmocka_unit_test(test_rates),      cmocka_unit_test(test_durations),
		cmocka_unit_test(test_booleans),   cmocka_unit_test(test_hours),
		cmocka_unit_test(test_round_trip),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
