// SPDX-License-Identifier: MIT
/* test_dates.c - access that ends on a date: the rules, the roster's records, and the sessions */
#include "fake_suite.h"
#include "members.h"
#include "person/offer_rule.h"
#include "replica/node_impl.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/peers/node_people.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define NEVER ACCESS_DATE_NEVER

struct team {
	struct pair pair;
	struct side *ann, *bob; /* admins */
	struct side *cat; /* a writer */
	int64_t start_ms;
};

static const struct device_id *id_of(const struct side *s)
{
	return &s->config.device.pub;
}

static void install(struct side *s)
{
	members_install(s, MEMBERS_NEW);
}

static void meet(struct side *x, struct side *y)
{
	(void)members_meet(x, y);
	pair_unlink(x->pair);
}

static void team_init(struct team *t)
{
	members_init(&t->pair, MEMBERS_NEW);
	t->ann = &t->pair.a;
	t->bob = &t->pair.b;
	t->cat = pair_add(&t->pair, "cat");
	install(t->ann);
	install(t->bob);
	install(t->cat);
	pair_let_in(t->ann, t->bob, ROLE_ADMIN);
	pair_let_in(t->ann, t->cat, ROLE_WRITER);
	meet(t->ann, t->cat);
	meet(t->ann, t->bob);
	t->start_ms = t->ann->node->step.wall_ms;
}

static int64_t day(const struct team *t, int number)
{
	return t->start_ms + number * DAY_MS;
}

static enum err write_date(struct side *by, const uint8_t subject[HASH_LEN], int64_t until_ms)
{
	struct people_record date = {.action = PEOPLE_UNTIL, .until_ms = until_ms};

	memcpy(date.id.b, subject, HASH_LEN);
	return pair_step(by, &(struct event){.kind = EV_INVITE, .invite.record = &date});
}

static void set_date(struct side *by, const struct side *whom, int64_t until_ms)
{
	assert_int_equal(write_date(by, id_of(whom)->b, until_ms), ERR_OK);
}

static void assert_agreed(struct team *t, const struct side *whom, int64_t until_ms)
{
	meet(t->ann, t->bob);
	assert_int_equal(node_dates_until(t->ann->node, id_of(whom)), until_ms);
	assert_int_equal(node_dates_until(t->bob->node, id_of(whom)), until_ms);
}

static void test_the_rules(void **state)
{
	static const int64_t date = 100 * DAY_MS;
	static const struct {
		int64_t now_ms;
		enum access_state state;
	} times[] = {{INT64_MIN, ACCESS_LIMITED},      {93 * DAY_MS - 1, ACCESS_LIMITED},
		     {93 * DAY_MS, ACCESS_ENDING},     {100 * DAY_MS, ACCESS_ENDING},
		     {100 * DAY_MS + 1, ACCESS_ENDED}, {INT64_MAX, ACCESS_ENDED}};

	(void)state;
	for (enum role role = ROLE_NONE; role <= ROLE_ADMIN; role++) {
		for (size_t k = 0; k < ARRAY_LEN(times); k++) {
			const struct access_facts dated = {role, date, times[k].now_ms};
			const struct access_facts undated = {role, NEVER, times[k].now_ms};
			const bool is_exempt = role == ROLE_NONE || role == ROLE_ADMIN;
			const enum access_refusal by_time = times[k].state == ACCESS_ENDED
								    ? ACCESS_DATE_IN_PAST
								    : ACCESS_DATE_OK;

			assert_int_equal(access_date_judge(dated),
					 is_exempt ? ACCESS_UNLIMITED : times[k].state);
			assert_int_equal(access_date_judge(undated), ACCESS_UNLIMITED);
			assert_int_equal(access_date_check(dated),
					 role == ROLE_ADMIN ? ACCESS_DATE_FOR_ADMIN : by_time);
			assert_int_equal(access_date_check(undated), ACCESS_DATE_OK);
		}
	}
}

static void test_which_admin_honours_an_offer(void **state)
{
	static const enum offer_verdict table[] = {[STANDING_UNKNOWN] = OFFER_STRANGER,
						   [STANDING_FORMER] = OFFER_STRANGER,
						   [STANDING_MEMBER] = OFFER_GOOD,
						   [STANDING_REVOKED] = OFFER_REVOKED};

	(void)state;
	for (enum mine_standing s = STANDING_UNKNOWN; s <= STANDING_REVOKED; s++) {
		assert_int_equal(offer_rule_judge((struct offer_facts){s, false}), table[s]);
		assert_int_equal(offer_rule_judge((struct offer_facts){s, true}),
				 s == STANDING_REVOKED ? OFFER_REVOKED : OFFER_ENDED);
	}
}

static void test_the_later_of_concurrent_dates_wins(void **state)
{
	struct team t;

	(void)state;
	team_init(&t);
	for (int round = 1; round <= 8; round++) { /* The order of the hashes varies. */
		set_date(round % 2 ? t.ann : t.bob, t.cat, day(&t, 60 - round));
		set_date(round % 2 ? t.bob : t.ann, t.cat, day(&t, 30 - round));
		assert_agreed(&t, t.cat, day(&t, 60 - round));
	}
	set_date(t.ann, t.cat, NEVER);
	set_date(t.bob, t.cat, day(&t, 900));
	assert_agreed(&t, t.cat, NEVER);
	set_date(t.bob, t.cat, day(&t, 2));
	assert_agreed(&t, t.cat, day(&t, 2));
	install(t.ann);
	assert_int_equal(node_dates_state(t.ann->node, id_of(t.cat)), ACCESS_ENDING);
	pair_fini(&t.pair);
}

static void test_only_admins_set_dates_and_have_none(void **state)
{
	struct team t;

	(void)state;
	team_init(&t);
	assert_int_equal(write_date(t.ann, id_of(t.bob)->b, day(&t, 1)), ERR_INVAL);
	assert_int_equal(write_date(t.ann, id_of(t.cat)->b, day(&t, -1)), ERR_INVAL);
	set_date(t.ann, t.cat, day(&t, 1));
	assert_int_equal(members_decide(t.ann, MEMBER_ROLE, t.cat, ROLE_ADMIN), ERR_INVAL);
	(void)members_meet(t.ann, t.cat);
	assert_int_equal(write_date(t.cat, id_of(t.cat)->b, NEVER), ERR_REFUSED);

	struct people_record forged = {.action = PEOPLE_UNTIL};
	const uint32_t records = members_records(t.ann);
	struct wr body = {0};

	memcpy(forged.id.b, id_of(t.cat)->b, HASH_LEN);
	people_record_encode(&body, &forged);
	members_flood(t.ann, &(struct members_flood){
				     .author = t.cat,
				     .record = {.kind = MEMBER_PEOPLE, .unknown = wr_view(&body)},
				     .parent = members_last_record(t.ann),
				     .count = 1});
	wr_fini(&body);
	assert_int_equal(members_records(t.ann), records + 1);
	assert_int_equal(node_dates_until(t.ann->node, id_of(t.cat)), day(&t, 1));

	/* An admin that has not heard of the date promotes her. */
	assert_int_equal(members_decide(t.bob, MEMBER_ROLE, t.cat, ROLE_ADMIN), ERR_OK);
	assert_agreed(&t, t.cat, NEVER);
	pair_fini(&t.pair);
}

/* The demoted admin's record sorts before its demotion in about half of the attempts. */
static void test_a_demoted_admin_gives_no_more_time(void **state)
{
	(void)state;
	for (int attempt = 0; attempt < 8; attempt++) {
		struct team t;

		team_init(&t);
		set_date(t.bob, t.cat, day(&t, 5));
		meet(t.ann, t.bob);
		assert_int_equal(members_decide(t.ann, MEMBER_ROLE, t.bob, ROLE_WRITER), ERR_OK);
		set_date(t.bob, t.cat, day(&t, 50 + attempt));
		assert_agreed(&t, t.cat, day(&t, 5));
		pair_fini(&t.pair);
	}
}

static void join_at(struct side *hire, struct side *admin, const struct side *issuer,
		    const uint8_t secret[KEY_LEN])
{
	struct pair *p = hire->pair;

	p->ends[0] = admin;
	p->ends[1] = hire;
	p->issuer = admin == issuer ? NULL : id_of(issuer);
	pair_link_to_join(p, secret);
	p->issuer = NULL;
	pair_run(p);
	pair_unlink(p);
}

static void test_an_invitation_gives_its_date_to_one_admission(void **state)
{
	struct event ev = {
		.kind = EV_INVITE,
		.invite = {.secret = "secret", .role = ROLE_WRITER, .expires_ms = INT64_MAX}};
	struct hash token;
	struct team t;

	(void)state;
	team_init(&t);
	struct side *dan = pair_add(&t.pair, "dan");

	install(dan);
	hash_blake(BYTES_OF(ev.invite.secret), &token);
	assert_int_equal(write_date(t.ann, token.b, day(&t, 9)), ERR_OK);
	assert_int_equal(pair_step(t.ann, &ev), ERR_OK);
	meet(t.ann, t.bob);
	join_at(dan, t.bob, t.ann, ev.invite.secret);
	assert_int_equal(node_dates_until(dan->node, id_of(dan)), day(&t, 9));
	assert_agreed(&t, dan, day(&t, 9));
	set_date(t.bob, dan, day(&t, 3));
	assert_agreed(&t, dan, day(&t, 3));

	/* After the date, the used invitation does not open a session either. */
	pair_wait(&t.pair, 4 * DAY_USEC);
	(void)pair_put(t.ann, "secret", bytes_text("text"));
	join_at(dan, t.ann, t.ann, ev.invite.secret);
	assert_int_equal(dan->refused, REFUSE_ENDED);
	assert_int_equal(pair_entries(dan), 0);

	assert_int_equal(members_decide(t.ann, MEMBER_RETIRE, dan, ROLE_NONE), ERR_OK);
	pair_let_in(t.ann, dan, ROLE_WRITER);
	assert_int_equal(node_role(t.ann->node, id_of(dan)), ROLE_WRITER);
	assert_agreed(&t, dan, NEVER);
	pair_fini(&t.pair);
}

static void test_a_date_pauses_the_exchange(void **state)
{
	struct team t;

	(void)state;
	team_init(&t);
	assert_int_equal(pair_step(t.cat, &(struct event){.kind = EV_ADDR,
							  .addr.text = bytes_text("192.0.2.1:1")}),
			 ERR_OK);
	set_date(t.ann, t.cat, t.start_ms + MINUTE_MS);
	(void)members_meet(t.ann, t.cat);
	const uint32_t records = members_records(t.ann), drops = t.ann->did[ACT_DROP];
	const uint32_t keeps = t.ann->did[ACT_KEEP];

	assert_true(node_deadline(t.ann->node) <= t.pair.now + 60 * MEMBERS_SECOND);
	pair_wait(&t.pair, 60 * MEMBERS_SECOND);
	assert_int_equal(t.ann->did[ACT_DROP], drops + 1);
	assert_true(t.ann->did[ACT_KEEP] > keeps);
	assert_string_equal(t.ann->dials, "");
	pair_unlink(&t.pair);

	(void)pair_put(t.ann, "new", bytes_text("text"));
	(void)pair_put(t.cat, "late", bytes_text("text"));
	meet(t.ann, t.cat);
	assert_int_equal(pair_entries(t.ann), 1);
	assert_int_equal(pair_entries(t.cat), 1);
	assert_int_equal(members_records(t.ann), records);
	assert_true(device_equal(node_dates_refuser(t.cat->node), id_of(t.ann)));

	set_date(t.ann, t.cat, day(&t, 1));
	assert_string_equal(t.ann->dials, "192.0.2.1:1");
	meet(t.ann, t.cat);
	assert_int_equal(pair_entries(t.ann), 2);
	assert_int_equal(pair_entries(t.cat), 2);
	assert_null(node_dates_refuser(t.cat->node));
	pair_fini(&t.pair);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_rules),
		cmocka_unit_test(test_which_admin_honours_an_offer),
		cmocka_unit_test(test_the_later_of_concurrent_dates_wins),
		cmocka_unit_test(test_only_admins_set_dates_and_have_none),
		cmocka_unit_test(test_a_demoted_admin_gives_no_more_time),
		cmocka_unit_test(test_an_invitation_gives_its_date_to_one_admission),
		cmocka_unit_test(test_a_date_pauses_the_exchange),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
