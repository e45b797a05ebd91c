// SPDX-License-Identifier: MIT
/* test_clocks.c - devices whose clocks disagree, jump and come back */
#include "codec/features.h"
#include "codec/hlc.h"
#include "members.h"
#include "replica/parts/time/node_clock.h"
#include "replica/tree/query/past.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define START INT64_C(1793000000000)
#define SECOND INT64_C(1000)
#define HOUR (3600 * SECOND)
#define DAY (24 * HOUR)
#define YEAR (365 * DAY)

static int64_t now(const struct pair *p)
{
	return START + (int64_t)(p->now / 1000);
}

static void wait_ms(struct pair *p, int64_t ms)
{
	for (; ms > 0; ms -= HOUR) {
		pair_wait(p, (uint64_t)MIN(ms, HOUR) * 1000);
		pair_run(p);
	}
}

static void meet(struct pair *p)
{
	pair_link(p);
	pair_run(p);
}

static void boot(struct side *s, int64_t skew_ms)
{
	pair_stop(s);
	s->skew_ms = skew_ms;
	pair_start(s);
}

static void jump(struct side *s, int64_t skew_ms)
{
	s->skew_ms = skew_ms;
	assert_int_equal(pair_step(s, &(struct event){.kind = EV_CLOCK}), ERR_OK);
}

static void two_that_agree(struct pair *p)
{
	pair_init(p, ROLE_WRITER);
	pair_unlink(p);
	meet(p);
	(void)pair_put(&p->a, "f", bytes_text("one"));
	pair_run(p);
}

/* Write a version, and check its time and its timestamp. */
static void writes_at(struct side *s, int64_t time_ms, int64_t stamp_ms)
{
	struct past_version v;
	struct shown file;

	pair_edit(s, "f", bytes_text("new"));
	assert_int_equal(pair_lookup(s, "f", &file), ERR_OK);
	assert_int_equal(past_version(node_view(s->node), file.id, PAST_NOW, &v), ERR_OK);
	assert_int_equal(v.written_ms, time_ms);
	assert_int_equal(v.mtime_ns, time_ms * 1000000);
	assert_int_equal(hlc_ms(v.t), stamp_ms);
	past_version_fini(&v);
}

static struct node_clock_fault reports(struct side *s, const struct side *about, int64_t offset_ms)
{
	struct node_clock_fault fault = {0};

	assert_int_equal(node_clock_fault(s->node, &about->config.device.pub, &fault),
			 offset_ms != 0);
	assert_int_equal(fault.offset_ms, offset_ms);
	return fault;
}

static void test_a_contradicted_clock_is_replaced(void **state)
{
	(void)state;
	static const int64_t skews[] = {121 * SECOND, 2 * HOUR, YEAR, -HOUR, -25 * YEAR, -START};

	for (size_t k = 0; k < 2 * ARRAY_LEN(skews); k++) {
		const int64_t skew_ms = skews[k / 2];
		struct pair p;

		two_that_agree(&p);
		wait_ms(&p, SECOND);
		if (k % 2) {
			pair_unlink(&p);
			boot(&p.b, skew_ms);
			meet(&p);
		} else {
			p.b.skew_ms = skew_ms;
		}
		writes_at(&p.b, now(&p), now(&p));
		pair_run(&p);
		assert_true(reports(&p.a, &p.b, skew_ms).certain);
		assert_true(reports(&p.b, &p.b, skew_ms).corrected);
		reports(&p.a, &p.a, 0);
		reports(&p.b, &p.a, 0);
		pair_unlink(&p);
		wait_ms(&p, DAY);
		writes_at(&p.b, now(&p), now(&p));
		jump(&p.b, 0);
		reports(&p.b, &p.b, 0);
		meet(&p);
		reports(&p.a, &p.b, 0);
		pair_fini(&p);
	}
}

static void test_a_small_difference_is_no_fault(void **state)
{
	(void)state;
	struct pair p;

	two_that_agree(&p);
	jump(&p.b, 120 * SECOND);
	pair_run(&p);
	reports(&p.a, &p.b, 0);
	writes_at(&p.b, now(&p) + 120 * SECOND, now(&p) + 120 * SECOND);
	pair_fini(&p);
}

static void test_a_start_before_any_peer_is_heard(void **state)
{
	(void)state;
	struct pair p;

	two_that_agree(&p);
	pair_unlink(&p);
	boot(&p.b, YEAR);
	writes_at(&p.b, now(&p) + YEAR, now(&p));
	wait_ms(&p, 10 * SECOND);
	writes_at(&p.b, now(&p) + YEAR, now(&p) + YEAR); /* it may have been off for a year */
	pair_fini(&p);
}

static void test_a_tie(void **state)
{
	(void)state;
	struct pair p;

	two_that_agree(&p);
	pair_unlink(&p);
	boot(&p.a, 0);
	boot(&p.b, YEAR);
	meet(&p);
	wait_ms(&p, 20 * SECOND);
	assert_false(reports(&p.a, &p.b, YEAR).certain);
	assert_false(reports(&p.b, &p.a, -YEAR).certain);
	writes_at(&p.a, now(&p), now(&p));
	pair_run(&p);
	writes_at(&p.b, now(&p) + YEAR, now(&p));
	pair_fini(&p);
}

static void test_both_are_set(void **state)
{
	(void)state;
	struct pair p;

	two_that_agree(&p);
	jump(&p.a, DAY);
	pair_run(&p);
	jump(&p.b, DAY);
	pair_run(&p);
	reports(&p.a, &p.a, 0);
	reports(&p.a, &p.b, 0);
	writes_at(&p.a, now(&p) + DAY, now(&p) + DAY);
	pair_fini(&p);
}

static void test_a_suspend_is_no_jump(void **state)
{
	(void)state;
	struct pair p;

	two_that_agree(&p);
	p.b.slept_usec = (uint64_t)YEAR * 1000;
	p.b.skew_ms = YEAR;
	writes_at(&p.b, now(&p) + YEAR, now(&p) + YEAR);
	reports(&p.b, &p.b, 0);
	reports(&p.b, &p.a, 0);
	pair_fini(&p);
}

/* Its monotonic clock stood still too, and its session turns out to be dead. */
static void test_a_paused_virtual_machine(void **state)
{
	(void)state;
	struct pair p;

	two_that_agree(&p);
	jump(&p.b, DAY);
	pair_unlink(&p);
	wait_ms(&p, 10 * SECOND);
	writes_at(&p.b, now(&p) + DAY, now(&p) + DAY);
	pair_fini(&p);
}

static void test_a_delayed_reading_is_repeated(void **state)
{
	(void)state;
	struct pair p;

	two_that_agree(&p);
	pair_unlink(&p);
	pair_link(&p);
	wait_ms(&p, 600 * SECOND);
	reports(&p.a, &p.b, 0);
	reports(&p.b, &p.a, 0);
	pair_fini(&p);
}

static void test_a_peer_without_the_message(void **state)
{
	(void)state;
	struct pair p;

	pair_init(&p, ROLE_WRITER);
	for (int64_t skew_ms = 2 * HOUR; skew_ms >= 0; skew_ms -= 2 * HOUR) {
		struct node_clock_fault fault = {0};

		p.b.skew_ms = skew_ms;
		wait_ms(&p, 60 * SECOND);
		(void)pair_put(&p.a, skew_ms ? "f" : "g", bytes_text("x"));
		pair_run(&p);
		wait_ms(&p, SECOND);
		assert_int_equal(node_clock_fault(p.a.node, &p.b.config.device.pub, &fault),
				 skew_ms != 0);
		assert_in_range(skew_ms - fault.offset_ms, 0, SECOND);
	}
	pair_fini(&p);
}

/* ---- votes ---- */

static void hear(struct clocks *c, uint8_t device, int64_t offset_ms, bool helper)
{
	const struct clocks_reading r = {.device = {{device}},
					 .session = device,
					 .offset_ms = offset_ms,
					 .trust = WIRE_CLOCK_CONFIRMED,
					 .helper = helper};

	assert_int_equal(clocks_heard(c, &r), ERR_OK);
}

static void test_a_confirmed_clock_is_never_replaced(void **state)
{
	(void)state;
	struct clocks c = {0};

	assert_false(clocks_look(&c, 0, START));
	hear(&c, 1, START, false);
	for (uint8_t device = 2; device < 5; device++)
		hear(&c, device, START + YEAR, false);
	assert_int_equal(clocks_error_ms(&c, c.own_ms), -YEAR);
	assert_int_equal(clocks_correction_ms(&c), 0);
	clocks_fini(&c);
}

static void test_a_helper_sets_no_time(void **state)
{
	(void)state;
	struct clocks c = {0};

	assert_false(clocks_look(&c, 0, START));
	hear(&c, 1, START + YEAR, true);
	assert_int_equal(clocks_correction_ms(&c), 0);
	hear(&c, 1, START, true);
	assert_true(clocks_look(&c, 0, START + DAY));
	assert_int_equal(clocks_correction_ms(&c), -DAY);
	assert_false(c.current); /* the helper's clock may have been set too */
	hear(&c, 1, START, true);
	assert_true(c.current);
	clocks_fini(&c);
}

/* ---- expiry ---- */

static uint32_t versions(struct side *s, const char *name)
{
	struct past_versions l = {0};
	struct past_dir root;

	past_root(&root);
	const uint32_t count =
		past_versions(node_view(s->node), &root, bytes_text(name), &l) ? 0 : l.count;
	past_versions_fini(&l);
	return count;
}

static void lone_device(struct pair *p)
{
	pair_init(p, ROLE_NONE);
	pair_stop(&p->a);
	p->a.config.keep_ms = 3 * DAY;
	pair_start(&p->a);
	(void)pair_put(&p->a, "f", bytes_text("one"));
}

static void test_a_jump_costs_no_history(void **state)
{
	(void)state;
	static const int64_t skews[] = {5 * DAY, YEAR, -25 * YEAR, -START};

	for (size_t k = 0; k < 2 * ARRAY_LEN(skews); k++) {
		void (*set_clock)(struct side *, int64_t) = k % 2 ? boot : jump;
		struct pair p;

		lone_device(&p);
		wait_ms(&p, HOUR / 2); /* each version lives at a full hour, so none is thinned */
		pair_edit(&p.a, "f", bytes_text("two"));
		wait_ms(&p, HOUR);
		(void)pair_put(&p.a, "other",
			       bytes_text("")); /* dates a change by an unset clock */
		set_clock(&p.a, skews[k / 2]);
		pair_edit(&p.a, "f", bytes_text("six"));
		wait_ms(&p, 2 * HOUR);
		assert_int_equal(versions(&p.a, "f"), 3);
		set_clock(&p.a, 0);
		wait_ms(&p, 3 * DAY - 4 * HOUR);
		assert_int_equal(versions(&p.a, "f"), 3);
		wait_ms(&p, 3 * DAY + 8 * HOUR);
		assert_int_equal(versions(&p.a, "f"), 1);
		pair_fini(&p);
	}
}

static void test_a_removal_is_kept_from_its_own_day(void **state)
{
	(void)state;
	struct pair p;

	lone_device(&p);
	wait_ms(&p, 4 * DAY);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	wait_ms(&p, 3 * DAY - HOUR);
	assert_int_equal(versions(&p.a, "f"), 1);
	wait_ms(&p, 3 * HOUR);
	assert_int_equal(versions(&p.a, "f"), 0);
	pair_fini(&p);
}

static void test_history_expires_on_a_laptop(void **state)
{
	(void)state;
	struct pair p;
	int64_t days = 0;

	lone_device(&p);
	pair_edit(&p.a, "f", bytes_text("two"));
	while (versions(&p.a, "f") == 2 && days < 100) {
		boot(&p.a, ++days * 23 * HOUR);
		wait_ms(&p, HOUR);
		assert_int_equal(pair_step(&p.a, &(struct event){.kind = EV_CUT}), ERR_OK);
	}
	assert_in_range(days, 4, 3 + 48);
	pair_fini(&p);
}

/* ---- invitations ---- */

static enum refuse_code join_with(int64_t invite_skew_ms, int64_t revoke_skew_ms)
{
	struct event invite = {.kind = EV_INVITE}, revoke = {.kind = EV_INVITE};
	struct pair p;

	pair_init(&p, ROLE_NONE);
	p.a.skew_ms = invite_skew_ms;
	invite.invite.role = ROLE_WRITER;
	invite.invite.expires_ms = now(&p) + invite_skew_ms + DAY;
	if (revoke_skew_ms) /* That event ends only these.  The daemon cancels the recorded ones. */
		members_invite_unrecorded(&p.a, invite.invite.secret, invite.invite.expires_ms, 1);
	else
		assert_int_equal(pair_step(&p.a, &invite), ERR_OK);
	p.a.skew_ms = revoke_skew_ms;
	revoke.invite.revoke = true;
	if (revoke_skew_ms)
		assert_int_equal(pair_step(&p.a, &revoke), ERR_OK);
	p.a.skew_ms = 0;
	pair_link_to_join(&p, invite.invite.secret);
	pair_run(&p);
	const enum refuse_code code = p.b.refused;
	pair_fini(&p);
	return code;
}

static void test_invitations_do_not_outlive_a_jump(void **state)
{
	(void)state;
	assert_int_equal(join_with(DAY, 0), 0);
	assert_int_equal(join_with(DAY + 1, 0), REFUSE_EXPIRED);
	assert_int_equal(join_with(0, YEAR), REFUSE_REVOKED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_contradicted_clock_is_replaced),
		cmocka_unit_test(test_a_small_difference_is_no_fault),
		cmocka_unit_test(test_a_start_before_any_peer_is_heard),
		cmocka_unit_test(test_a_tie),
		cmocka_unit_test(test_both_are_set),
		cmocka_unit_test(test_a_suspend_is_no_jump),
		cmocka_unit_test(test_a_paused_virtual_machine),
		cmocka_unit_test(test_a_delayed_reading_is_repeated),
		cmocka_unit_test(test_a_peer_without_the_message),
		cmocka_unit_test(test_a_confirmed_clock_is_never_replaced),
		cmocka_unit_test(test_a_helper_sets_no_time),
		cmocka_unit_test(test_a_jump_costs_no_history),
		cmocka_unit_test(test_a_removal_is_kept_from_its_own_day),
		cmocka_unit_test(test_history_expires_on_a_laptop),
		cmocka_unit_test(test_invitations_do_not_outlive_a_jump),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
