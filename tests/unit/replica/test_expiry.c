// SPDX-License-Identifier: MIT
/* test_expiry.c - the expiry clock follows real time, and no jump */
#include "replica/parts/time/expiry.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define START INT64_C(1793000000000)
#define HOUR INT64_C(3600000)
#define DAY (24 * HOUR)
#define KEEP (30 * DAY)

struct device {
	struct expiry e;
	int64_t real, skew;
	bool confirmed;
};

static struct device device_new(void)
{
	struct device d = {.real = START};

	expiry_init(&d.e, START);
	return d;
}

static void advance(struct device *d, int64_t ran, int64_t paused)
{
	expiry_advance(&d->e,
		       &(struct expiry_news){d->real + d->skew, ran, paused, KEEP, d->confirmed});
}

static void run(struct device *d, int64_t ms)
{
	for (; ms > 0; ms -= HOUR) {
		d->real += HOUR;
		advance(d, HOUR, 0);
	}
}

/* The state passes through its encoding, as it does on disk. */
static void restart(struct device *d, int64_t off, int64_t skew)
{
	struct wr w = {0};

	expiry_encode(&w, &d->e);
	d->e = (struct expiry){0};
	for (size_t len = 0; len < w.len; len++)
		assert_false(expiry_decode((struct bytes){w.at, len}, &d->e));
	assert_true(expiry_decode(wr_view(&w), &d->e));
	wr_fini(&w);
	d->real += off;
	d->skew = skew;
	advance(d, 0, d->real + skew - d->e.wall_ms);
}

static void jump(struct device *d, int64_t skew)
{
	d->skew = skew;
	advance(d, 0, 0);
}

static void test_a_jump_that_comes_back(void **state)
{
	(void)state;
	static const struct {
		int64_t skew, lasts;
		bool at_start;
	} cases[] = {{2 * HOUR, 29 * DAY, false},
		     {365 * DAY, 29 * DAY, false},
		     {365 * DAY, 29 * DAY, true},
		     {EXPIRY_PAUSE_MAX_MS + HOUR, 29 * DAY, true},
		     {EXPIRY_PAUSE_MAX_MS, EXPIRY_TRIAL_MS - 2 * HOUR, true},
		     {-START, 29 * DAY, true},
		     {-9000 * DAY, 29 * DAY, false}};

	for (size_t k = 0; k < ARRAY_LEN(cases); k++) {
		struct device d = device_new();

		(cases[k].at_start ? restart(&d, 0, cases[k].skew) : jump(&d, cases[k].skew));
		run(&d, cases[k].lasts);
		restart(&d, 0, cases[k].skew);
		assert_true(expiry_trusted_ms(&d.e) <= d.real);
		assert_int_equal(expiry_is_behind(&d.e), cases[k].skew < 0);
		restart(&d, 0, 0);
		assert_int_equal(expiry_trusted_ms(&d.e), d.real);
		run(&d, KEEP + HOUR);
		assert_int_equal(expiry_trusted_ms(&d.e), d.real);
		assert_false(expiry_is_behind(&d.e));
	}
}

static void test_an_hour_a_day(void **state)
{
	(void)state;
	struct device d = device_new();

	for (int day = 0; day < 1000; day++) {
		restart(&d, 23 * HOUR, 0);
		run(&d, HOUR);
		assert_in_range(d.real - expiry_trusted_ms(&d.e), 0, 48 * DAY);
	}
}

static void test_a_long_pause(void **state)
{
	(void)state;
	for (int confirmed = 0; confirmed < 2; confirmed++) {
		struct device d = device_new();
		const int64_t wait = confirmed ? EXPIRY_TRIAL_MS : KEEP + HOUR;

		d.confirmed = confirmed;
		restart(&d, 365 * DAY, 0);
		run(&d, wait - HOUR);
		assert_int_equal(expiry_trusted_ms(&d.e), d.real - 365 * DAY);
		run(&d, HOUR);
		assert_int_equal(expiry_trusted_ms(&d.e), d.real);
	}
}

/* Nothing tells this from a pause, so it counts like one.  A correction that is seen does not. */
static void test_a_clock_is_put_forward_while_the_device_is_off(void **state)
{
	(void)state;
	struct device off = device_new(), running = device_new();

	restart(&off, 0, 5 * DAY);
	run(&off, EXPIRY_TRIAL_MS - HOUR);
	assert_int_equal(expiry_trusted_ms(&off.e), off.real);
	run(&off, KEEP);
	assert_int_equal(expiry_trusted_ms(&off.e), off.real + 5 * DAY);

	jump(&running, 5 * DAY);
	restart(&running, 0, 5 * DAY);
	run(&running, KEEP);
	assert_int_equal(expiry_trusted_ms(&running.e), running.real);
}

/* The clock was ahead from the beginning, and is then corrected. */
static void test_a_clock_that_stays_back(void **state)
{
	(void)state;
	struct device d = device_new();

	jump(&d, -365 * DAY);
	run(&d, KEEP);
	assert_true(expiry_is_behind(&d.e));
	assert_int_equal(expiry_trusted_ms(&d.e), d.real + d.skew);
	run(&d, HOUR);
	assert_false(expiry_is_behind(&d.e));
	assert_int_equal(expiry_trusted_ms(&d.e), d.real + d.skew);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_jump_that_comes_back),
		cmocka_unit_test(test_an_hour_a_day),
		cmocka_unit_test(test_a_long_pause),
		cmocka_unit_test(test_a_clock_is_put_forward_while_the_device_is_off),
		cmocka_unit_test(test_a_clock_that_stays_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
