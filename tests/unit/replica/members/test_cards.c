// SPDX-License-Identifier: MIT
/* test_cards.c - address cards: how they spread, which one applies, and when a record is written */
#include "fake_suite.h"
#include "members.h"
#include "replica/node_impl.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define DAY (MEMBERS_SECOND * 24 * 3600)

static void move_to(struct side *s, const char *addresses)
{
	struct event ev = {.kind = EV_ADDR, .addr.text = bytes_text(addresses)};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

static void move_often(struct side *s, uint32_t count)
{
	for (uint32_t k = 1; k <= count; k++) {
		char addresses[32];

		(void)snprintf(addresses, sizeof(addresses), "host%u:1", k);
		move_to(s, addresses);
	}
}

static const char *known_to(const struct side *s, const struct side *of)
{
	return roster_find(s->node->roster, &of->config.device.pub)->addr;
}

static struct side *begin(struct pair *p)
{
	members_init(p, MEMBERS_NEW);
	struct side *laptop = members_add(&p->a, "laptop", ROLE_WRITER, MEMBERS_NEW);

	move_to(laptop, "first:1");
	(void)members_settle(p);
	return laptop;
}

static void test_changes_leave_no_trace(void **state)
{
	const uint32_t rounds = getenv("PEERFS_FULL") ? 100000 : 500;
	struct pair p;
	struct side *laptop = begin(&p);
	const size_t journals = p.a.journal.len + laptop->journal.len;

	(void)state;
	for (uint32_t k = 0; k < rounds; k++) {
		char addresses[64];

		(void)snprintf(addresses, sizeof(addresses), "[2001:db8:%x:%x::1]:1", k >> 16,
			       k & 0xffff);
		pair_wait(&p, NODE_CARDS_INTERVAL_USEC);
		move_to(laptop, addresses);
		pair_run(&p);
		assert_string_equal(p.a.dials, addresses);
	}
	assert_int_equal(p.a.journal.len + laptop->journal.len, journals);
	move_to(laptop, "last:1");
	assert_in_range(members_settle(&p).bytes, 1, 200);
	assert_int_equal(members_meet(&p.a, laptop).cards, 0);
	assert_int_equal(members_decide(&p.a, MEMBER_REMOVE, laptop, ROLE_NONE), ERR_OK);
	assert_string_equal(p.a.dials, "");
	assert_int_equal(map_count(roster_cards(p.a.node->roster)->by_device), 0);
	pair_fini(&p);
}

static void test_sending_is_rate_limited(void **state)
{
	struct pair p;
	struct side *laptop = begin(&p);

	(void)state;
	move_often(laptop, 100);
	assert_int_equal(members_settle(&p).cards, NODE_CARDS_BURST + 1);
	assert_string_equal(known_to(&p.a, laptop), "host100:1");
	pair_fini(&p);
}

static void restart_with_cards(struct side *s)
{
	struct wr saved = {0};

	node_cards_save(s->node, &saved);
	members_install(s, MEMBERS_NEW);
	struct event ev = {.kind = EV_LOAD_CARDS, .message.bytes = wr_view(&saved)};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
	wr_fini(&saved);
}

static void test_helper_passes_cards_on(void **state)
{
	struct pair p;
	struct side *laptop = begin(&p);
	struct side *helper = members_add(&p.a, "helper", ROLE_HELPER, MEMBERS_NEW);

	(void)state;
	move_to(&p.a, "office:1");
	(void)members_meet(&p.a, laptop);
	pair_unlink(&p);
	move_often(laptop, 3);
	(void)members_meet(laptop, helper);
	restart_with_cards(helper);
	assert_int_equal(members_meet(helper, &p.a).cards, 1);
	assert_string_equal(known_to(&p.a, laptop), "host3:1");
	assert_string_equal(known_to(members_add(&p.a, "late", ROLE_READER, MEMBERS_NEW), laptop),
			    "host3:1");
	members_install(helper, MEMBERS_NEW); /* without its cards, it has the first addresses */
	assert_string_equal(known_to(helper, laptop), "first:1");
	pair_fini(&p);
}

static void test_card_before_admission(void **state)
{
	struct pair p;
	struct side *laptop = begin(&p);
	struct side *late = members_add(&p.a, "late", ROLE_READER, MEMBERS_NEW);

	(void)state;
	move_often(late, 2);
	(void)members_settle(&p);
	assert_int_equal(members_meet(&p.a, laptop).cards, 1);
	assert_string_equal(known_to(laptop, late), "host2:1");

	late = members_add(&p.a, "later", ROLE_READER, MEMBERS_NEW);
	move_often(late, 2);
	(void)members_settle(&p);
	pair_meet(&p.a, laptop);
	while (p.queue_count) { /* the first answer with records is lost */
		laptop->deaf = p.queue[0].at[0] == WIRE_ROSTER;
		(void)pair_run_one(&p);
	}
	laptop->deaf = false;
	assert_int_equal(members_decide(&p.a, MEMBER_ROLE, late, ROLE_WRITER), ERR_OK);
	(void)members_settle(&p);
	assert_string_equal(known_to(laptop, late), "host2:1");
	pair_fini(&p);
}

/* Return a device that has the laptop's card, and has missed its removal and its return. */
static struct side *miss_return(struct pair *p, struct side *laptop)
{
	move_to(laptop, "second:1");
	(void)members_settle(p);
	struct side *away = members_add(&p->a, "away", ROLE_READER, MEMBERS_NEW);

	(void)members_meet(&p->a, laptop);
	assert_int_equal(members_decide(&p->a, MEMBER_REMOVE, laptop, ROLE_NONE), ERR_OK);
	(void)members_settle(p);
	pair_let_in(&p->a, laptop, ROLE_WRITER);
	(void)members_settle(p);
	return away;
}

static void test_card_of_member_that_returned(void **state)
{
	struct pair p;
	struct side *laptop = begin(&p), *away = miss_return(&p, laptop);

	(void)state;
	(void)members_meet(&p.a, away);
	assert_string_equal(known_to(away, laptop), "second:1");
	pair_fini(&p);
}

static void test_card_goes_back_to_its_source(void **state)
{
	struct pair p;
	struct side *laptop = begin(&p), *away = miss_return(&p, laptop);

	(void)state;
	members_install(&p.a, MEMBERS_NEW); /* without its cards */
	pair_meet(&p.a, away);
	move_often(&p.a, 2 * NODE_CARDS_BURST);
	(void)members_settle(&p);
	assert_string_equal(known_to(&p.a, laptop), "second:1");
	assert_string_equal(known_to(away, laptop), "second:1");
	pair_fini(&p);
}

static void test_lost_counter_and_clock_set_back(void **state)
{
	struct pair p;
	struct side *laptop = begin(&p);

	(void)state;
	laptop->skew_ms = 3600000;
	move_to(laptop, "stale:1");
	(void)members_settle(&p);
	laptop->skew_ms = 0;
	members_install(laptop, MEMBERS_NEW);
	move_to(laptop, "current:1");
	(void)members_meet(&p.a, laptop);
	assert_string_equal(known_to(&p.a, laptop), "current:1");
	pair_fini(&p);
}

static enum err offer_card(struct side *to, const struct card *c, const struct sign_pair *by)
{
	struct wr w = {0};
	bool fresh;

	card_encode(&w, c, by);
	const enum err e = roster_add_card(to->node->roster, wr_view(&w), 0, &fresh);

	wr_fini(&w);
	return e;
}

static void test_false_cards(void **state)
{
	struct pair p;
	struct side *laptop = begin(&p);
	struct card c = {.folder = p.a.config.folder,
			 .device = laptop->config.device.pub,
			 .counter = UINT64_MAX,
			 .addresses = bytes_text("false:1")};

	(void)state;
	assert_int_equal(offer_card(&p.a, &c, &p.b.config.device), ERR_FORGED);
	c.counter = 1; /* a replay */
	assert_int_equal(offer_card(&p.a, &c, &laptop->config.device), ERR_OK);
	c.device = p.b.config.device.pub; /* no member */
	assert_int_equal(offer_card(&p.a, &c, &p.b.config.device), ERR_AGAIN);
	c.folder.b[0] ^= 1;
	assert_int_equal(offer_card(&p.a, &c, &p.b.config.device), ERR_MALFORMED);
	assert_string_equal(known_to(&p.a, laptop), "first:1");
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_changes_leave_no_trace),
		cmocka_unit_test(test_sending_is_rate_limited),
		cmocka_unit_test(test_helper_passes_cards_on),
		cmocka_unit_test(test_card_before_admission),
		cmocka_unit_test(test_card_of_member_that_returned),
		cmocka_unit_test(test_card_goes_back_to_its_source),
		cmocka_unit_test(test_lost_counter_and_clock_set_back),
		cmocka_unit_test(test_false_cards),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
