// SPDX-License-Identifier: MIT
/* test_rules.c - statements about tree rules: when a rule is active, and who is refused */
#include "pair.h"
#include "replica/parts/peers/node_rules.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define SECOND UINT64_C(1000000)
#define OLD 0
#define NEW RULE_SEEN_REMOVAL
#define LATER (NEW | 0x8000U) /* a later version, with one more rule */

static void settle(struct pair *p)
{
	for (int k = 0; k < 2; k++) {
		pair_run(p);
		pair_wait(p, SECOND);
	}
	pair_run(p);
}

static void meet(struct side *x, struct side *y)
{
	pair_meet(x, y);
	settle(x->pair);
	pair_unlink(x->pair);
}

/* Restart a device with another version. */
static void install(struct side *s, uint32_t rules)
{
	pair_unlink(s->pair);
	pair_stop(s);
	s->config.rules = rules;
	pair_start(s);
	settle(s->pair);
}

/* Create a folder whose only member is A.  B is not a member yet. */
static void create(struct pair *p, uint32_t rules_of_a, uint32_t rules_of_b)
{
	pair_init(p, ROLE_NONE);
	install(&p->a, rules_of_a);
	install(&p->b, rules_of_b);
}

static void admit(struct side *admin, struct side *joiner, enum role role)
{
	pair_let_in(admin, joiner, role);
	settle(admin->pair);
	pair_unlink(admin->pair);
}

static struct side *device(struct pair *p, const char *name, uint32_t rules)
{
	struct side *s = pair_add(p, name);

	install(s, rules);
	return s;
}

static void decide(struct side *by, enum member_kind what, struct device_id whom, enum role role)
{
	struct event ev = {.kind = EV_ADMIT, .member = {what, whom, role}};

	assert_int_equal(pair_step(by, &ev), ERR_OK);
}

static struct node_rules_report report(const struct side *s)
{
	struct node_rules_report r;

	node_rules_report(s->node, s->pair->now, &r);
	return r;
}

/* Assert the active rules, and the names of the devices to upgrade, each followed by a space. */
static void expect(const struct side *s, uint32_t active, const char *outdated)
{
	struct node_outdated member;
	char names[256] = "";
	uint32_t cursor = 0;

	while (node_rules_next_outdated(s->node, &cursor, &member)) {
		const size_t len = strlen(names);

		(void)snprintf(names + len, sizeof(names) - len, "%s ", member.name);
	}
	assert_string_equal(names, outdated);
	assert_int_equal(node_rules_active(s->node), active);
}

/* Count the statements in a device's journal. */
static uint32_t statements(const struct side *s)
{
	struct rd r = rd_of(wr_view(&s->journal));
	uint32_t count = 0;

	while (rd_left(&r)) {
		const uint8_t kind = rd_u8(&r);
		const struct bytes body = rd_bytes(&r, rd_u32(&r));
		struct member_record m;

		assert_false(r.bad);
		if (kind != J_ROSTER || member_decode(body, &m))
			continue;
		count += m.has_rules;
		vector_unref(m.vec);
	}
	return count;
}

/* Send a roster record whose only parent is the last one that A has. */
static void send_record(const struct side *by, struct member_record m)
{
	struct pair *p = by->pair;
	struct wr record = {0};
	struct wr list = {0};
	struct wr message = {0};

	m.folder = by->config.folder;
	m.author = by->config.device.pub;
	m.parents_count = 1;
	m.parents[0] = pair_roster_head(p);
	member_encode(&record, &m, &by->config.device);
	wr_u32(&list, (uint32_t)record.len);
	wr_bytes(&list, wr_view(&record));
	wire_encode(&message,
		    &(struct wire_message){.type = WIRE_ROSTER, .roster = {1, wr_view(&list)}});
	pair_send(&p->a, wr_view(&message));
	settle(p);
	assert_int_equal(p->a.last, ERR_OK);
	wr_fini(&record);
	wr_fini(&list);
	wr_fini(&message);
}

/* ---- statements ---- */

static void test_a_join_never_interrupts_a_rule(void **state)
{
	struct event invite = {.kind = EV_INVITE,
			       .invite = {.role = ROLE_WRITER, .expires_ms = INT64_MAX}};
	struct pair p;

	(void)state;
	create(&p, NEW, NEW);
	expect(&p.a, NEW, "");
	assert_int_equal(pair_step(&p.a, &invite), ERR_OK);
	pair_link_to_join(&p, invite.invite.secret);
	while (pair_run_one(&p))
		expect(&p.a, NEW, "");
	settle(&p);
	expect(&p.b, NEW, "");
	for (int k = 0; k < 3; k++) {
		install(&p.a, NEW);
		install(&p.b, NEW);
		meet(&p.a, &p.b);
	}
	assert_int_equal(statements(&p.a), 2);
	pair_fini(&p);
}

static void test_an_upgrade_activates_a_rule(void **state)
{
	(void)state;
	for (enum role role = ROLE_READER; role <= ROLE_ADMIN; role++) {
		struct pair p;

		create(&p, NEW, OLD);
		admit(&p.a, &p.b, role);
		expect(&p.a, 0, "second ");
		install(&p.b, NEW);
		meet(&p.a, &p.b);
		expect(&p.a, NEW, "");
		expect(&p.b, NEW, "");
		pair_fini(&p);
	}
}

static void test_the_joiner_of_an_old_inviter_states_its_own_rules(void **state)
{
	struct pair p;

	(void)state;
	create(&p, OLD, NEW);
	admit(&p.a, &p.b, ROLE_WRITER);
	expect(&p.b, 0, "first ");
	install(&p.a, NEW);
	expect(&p.a, NEW, "");
	pair_fini(&p);
}

static void test_only_members_with_a_tree_count(void **state)
{
	uint8_t seed[32] = {99};
	struct sign_pair key;
	struct pair p;

	(void)state;
	sign_pair_init(&key, seed);
	create(&p, NEW, OLD);
	admit(&p.a, &p.b, ROLE_HELPER);
	decide(&p.a, MEMBER_ADD, key.pub, ROLE_ADMIN); /* a recovery key */
	expect(&p.a, NEW, "");
	decide(&p.a, MEMBER_ROLE, p.b.config.device.pub, ROLE_READER);
	expect(&p.a, 0, "second ");
	decide(&p.a, MEMBER_RETIRE, p.b.config.device.pub, ROLE_NONE);
	expect(&p.a, NEW, "");
	struct side *helper = device(&p, "third", NEW);

	admit(&p.a, helper, ROLE_HELPER);
	decide(&p.a, MEMBER_ROLE, helper->config.device.pub, ROLE_WRITER);
	expect(&p.a, NEW, "");
	pair_fini(&p);
}

static void test_a_new_admission_voids_earlier_statements(void **state)
{
	struct pair p;

	(void)state;
	create(&p, NEW, NEW);
	admit(&p.a, &p.b, ROLE_WRITER);
	decide(&p.a, MEMBER_REMOVE, p.b.config.device.pub, ROLE_NONE);
	struct side *again = pair_add(&p, "again");

	again->config.device = p.b.config.device;
	install(again, OLD);
	admit(&p.a, again, ROLE_WRITER);
	expect(&p.a, 0, "again ");
	pair_fini(&p);
}

static void test_each_rule_is_negotiated_by_itself(void **state)
{
	struct pair p;

	(void)state;
	create(&p, LATER, NEW);
	expect(&p.a, LATER, "");
	admit(&p.a, &p.b, ROLE_WRITER);
	expect(&p.a, NEW, "second ");
	expect(&p.b, NEW, "second ");
	install(&p.a, NEW); /* a version that knows statements reports its own downgrade */
	meet(&p.a, &p.b);
	expect(&p.b, NEW, "");
	pair_fini(&p);
}

static void test_two_copies_of_a_store_do_not_fill_the_roster(void **state)
{
	struct pair p;

	(void)state;
	create(&p, NEW, NEW);
	admit(&p.a, &p.b, ROLE_WRITER);
	struct side *copy = pair_copy(&p.b);

	copy->config.rules = LATER;
	pair_start(copy);
	for (int k = 0; k < 10; k++) {
		meet(&p.a, copy);
		meet(&p.a, &p.b);
	}
	assert_in_range(statements(&p.a), 2 + 4, 2 + 4 + 4); /* at first, and by each copy */
	pair_fini(&p);
}

static void test_invalid_statements_are_skipped(void **state)
{
	static const uint8_t short_body[33];
	struct pair p;

	(void)state;
	create(&p, NEW, NEW);
	admit(&p.a, &p.b, ROLE_READER);
	pair_link(&p);
	const struct device_id a = p.a.config.device.pub;
	const struct device_id b = p.b.config.device.pub;

	send_record(&p.b, (struct member_record){.kind = MEMBER_RULES, .subject = a});
	send_record(&p.b, (struct member_record){.kind = MEMBER_ALLOW, .subject = b});
	send_record(&p.a,
		    (struct member_record){.kind = MEMBER_ALLOW, .unknown = BYTES_OF(short_body)});
	assert_int_equal(statements(&p.a), 4);
	expect(&p.a, NEW, "");
	pair_fini(&p);
}

static void test_an_admin_ends_compatible_mode_once_per_start(void **state)
{
	struct member_record compatible = {.kind = MEMBER_ALLOW, .rules = 0};
	struct pair p;

	(void)state;
	create(&p, NEW, NEW);
	admit(&p.a, &p.b, ROLE_WRITER);
	pair_link(&p);
	compatible.subject = p.a.config.device.pub;
	send_record(&p.a, compatible);
	assert_int_equal(statements(&p.a), 4);
	expect(&p.b, NEW, "");
	send_record(&p.a, compatible);
	expect(&p.b, 0, "");
	install(&p.b, NEW); /* A writer cannot end it. */
	meet(&p.a, &p.b);
	expect(&p.b, 0, "");
	install(&p.a, NEW);
	meet(&p.a, &p.b);
	expect(&p.b, NEW, "");
	pair_fini(&p);
}

/* ---- refusals ---- */

/* A edits a file and removes it, while B removes it too.  Only the old rules keep the file. */
static void depend_on_the_rule(struct pair *p)
{
	create(p, NEW, NEW);
	admit(&p->a, &p->b, ROLE_WRITER);
	(void)pair_put(&p->a, "f", bytes_text("one"));
	meet(&p->a, &p->b);
	pair_edit(&p->a, "f", bytes_text("two"));
	settle(p);
	assert_int_equal(pair_unlink_name(&p->a, "f"), ERR_OK);
	assert_int_equal(pair_unlink_name(&p->b, "f"), ERR_OK);
	assert_int_equal(report(&p->a).needed, 0);
	meet(&p->a, &p->b);
	assert_int_equal(pair_entries(&p->a), 0);
	assert_int_equal(report(&p->a).needed, NEW);
}

static void ask_to_join(struct side *admin, struct side *joiner, const uint8_t secret[32])
{
	struct pair *p = admin->pair;

	p->ends[0] = admin;
	p->ends[1] = joiner;
	pair_link_to_join(p, secret);
	settle(p);
	pair_unlink(p);
}

static void test_a_refusal_leaves_the_invitation_valid(void **state)
{
	static const uint8_t wrong_secret[32] = {1};
	struct event invite = {.kind = EV_INVITE,
			       .invite = {.role = ROLE_READER, .expires_ms = INT64_MAX}};
	struct pair p;

	(void)state;
	depend_on_the_rule(&p);
	assert_int_equal(pair_step(&p.a, &invite), ERR_OK);
	struct side *joiner = device(&p, "third", OLD);

	ask_to_join(&p.a, joiner, wrong_secret); /* a stranger learns and causes nothing */
	assert_int_equal(joiner->refused, REFUSE_UNKNOWN);
	assert_string_equal(report(&p.a).refused, "");
	ask_to_join(&p.a, joiner, invite.invite.secret);
	assert_int_equal(joiner->refused, REFUSE_VERSION);
	assert_false(node_knows(p.a.node, &joiner->config.device.pub));
	assert_string_equal(report(&p.a).refused, "third");
	install(joiner, NEW);
	ask_to_join(&p.a, joiner, invite.invite.secret);
	assert_true(node_is_member(joiner->node));
	assert_string_equal(report(&p.a).refused, "");
	admit(&p.a, device(&p, "helper", OLD), ROLE_HELPER);
	expect(&p.a, NEW, "");
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_join_never_interrupts_a_rule),
		cmocka_unit_test(test_an_upgrade_activates_a_rule),
		cmocka_unit_test(test_the_joiner_of_an_old_inviter_states_its_own_rules),
		cmocka_unit_test(test_only_members_with_a_tree_count),
		cmocka_unit_test(test_a_new_admission_voids_earlier_statements),
		cmocka_unit_test(test_each_rule_is_negotiated_by_itself),
		cmocka_unit_test(test_two_copies_of_a_store_do_not_fill_the_roster),
		cmocka_unit_test(test_invalid_statements_are_skipped),
		cmocka_unit_test(test_an_admin_ends_compatible_mode_once_per_start),
		cmocka_unit_test(test_a_refusal_leaves_the_invitation_valid),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
