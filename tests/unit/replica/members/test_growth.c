// SPDX-License-Identifier: MIT
/* test_growth.c - long rosters: full ones, floods, what is sent, and devices that come and go */
#include "fake_suite.h"
#include "members.h"
#include "replica/members/seats.h"
#include "replica/node_impl.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define UNKNOWN_KIND 200

/* Extend the roster of a connected device to that size, with records of an admin. */
static void fill(struct side *s, const struct side *admin, uint32_t size)
{
	members_flood(s, &(struct members_flood){.author = admin,
						 .record.kind = UNKNOWN_KIND,
						 .parent = members_last_record(s),
						 .count = size - members_records(s)});
}

static enum err rename_anew(struct side *s)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "name%u", ++s->pair->seeds);
	return pair_step(
		s, &(struct event){.kind = EV_DISPLAY_NAME, .display_name = bytes_text(name)});
}

static enum role role_at(const struct side *s, const struct side *of)
{
	return node_role(s->node, &of->config.device.pub);
}

static void assert_in_sync(struct side *x, struct side *y)
{
	struct hash first, second;
	struct shown shown;
	char name[32];

	roster_digest(x->node->roster, &first);
	roster_digest(y->node->roster, &second);
	assert_memory_equal(&first, &second, sizeof(first));
	(void)snprintf(name, sizeof(name), "file%u", ++x->pair->seeds);
	(void)pair_put(x, name, bytes_text("new"));
	(void)members_meet(x, y);
	assert_int_equal(pair_lookup(y, name, &shown), ERR_OK);
}

/* Two members use the last places of the first release for different records. */
static void test_split_folder_heals(void **state)
{
	struct pair p;

	(void)state;
	members_init(&p, MEMBERS_OLD);
	struct side *away = members_add(&p.a, "away", ROLE_WRITER, MEMBERS_OLD);
	struct side *lost = members_add(&p.a, "lost", ROLE_WRITER, MEMBERS_OLD);

	fill(&p.a, &p.a, ROSTER_OLD_MAX - 1);
	(void)members_meet(&p.a, away);
	(void)members_meet(&p.a, lost);
	assert_int_equal(rename_anew(away), ERR_OK);
	assert_int_equal(rename_anew(lost), ERR_OK);
	(void)members_settle(&p);
	assert_int_equal(members_decide(&p.a, MEMBER_REMOVE, lost, ROLE_NONE), ERR_OK);
	members_install(&p.a, MEMBERS_NEW);
	members_install(away, MEMBERS_NEW);
	assert_in_range(members_meet(&p.a, away).records, 1, 16);
	assert_int_equal(role_at(away, lost), ROLE_NONE);
	assert_in_sync(&p.a, away);
	assert_int_equal(rename_anew(away), ERR_OK);
	assert_int_equal(roster_rules_needed(away->node->roster), RULE_LARGE_ROSTER);

	/* The first release could not load this roster, not even as a helper. */
	struct event invite = {.kind = EV_INVITE,
			       .invite = {.role = ROLE_HELPER, .expires_ms = INT64_MAX}};

	assert_int_equal(pair_step(&p.a, &invite), ERR_OK);
	pair_unlink(&p);
	p.ends[1] = &p.b;
	pair_link_to_join(&p, invite.invite.secret);
	pair_run(&p);
	assert_int_equal(p.b.refused, REFUSE_VERSION);
	pair_fini(&p);
}

static void test_an_absent_old_member_limits_nobody(void **state)
{
	struct event copies = {.kind = EV_COPIES, .hold.copies = 2};
	struct pair p;

	(void)state;
	members_init(&p, MEMBERS_NEW);
	(void)members_add(&p.a, "old", ROLE_HELPER, MEMBERS_OLD);
	struct side *lost = members_add(&p.a, "lost", ROLE_WRITER, MEMBERS_NEW);

	fill(&p.a, &p.a, 16384); /* the most that the first release took from an admin */
	pair_unlink(&p);
	assert_int_equal(pair_step(&p.a, &copies), ERR_OK);
	assert_int_equal(members_decide(&p.a, MEMBER_REMOVE, lost, ROLE_NONE), ERR_OK);
	assert_int_equal(role_at(&p.a, lost), ROLE_NONE);
	assert_false(node_key_exposed(p.a.node));
	pair_fini(&p);
}

/* A member sends two others different records until each stops it. */
static void test_flood_is_stopped_without_a_split(void **state)
{
	static const uint8_t body[63 * ROSTER_QUOTA_BYTES];
	const uint32_t most = ROSTER_QUOTA / 64;
	struct pair p;

	(void)state;
	members_init(&p, MEMBERS_NEW);
	struct side *other = members_add(&p.a, "other", ROLE_WRITER, MEMBERS_NEW);
	struct side *hostile = members_add(&p.a, "hostile", ROLE_READER, MEMBERS_NEW);
	struct side *victims[] = {&p.a, other};
	const struct members_flood flood = {
		.author = hostile,
		.record = {.kind = UNKNOWN_KIND, .unknown = BYTES_OF(body)},
		.parent = members_last_record(&p.a),
		.count = most + 20};

	(void)members_meet(&p.a, other);
	const uint32_t before = members_records(&p.a);

	for (size_t k = 0; k < ARRAY_LEN(victims); k++) {
		(void)members_meet(victims[k], hostile);
		members_flood(victims[k], &flood);
		assert_int_equal(members_records(victims[k]), before + most);
		pair_unlink(&p);
	}
	assert_int_equal(rename_anew(other), ERR_OK);
	assert_int_equal(members_decide(&p.a, MEMBER_REMOVE, hostile, ROLE_NONE), ERR_OK);
	(void)members_meet(&p.a, other);
	assert_int_equal(role_at(other, hostile), ROLE_NONE);
	assert_in_sync(&p.a, other);
	pair_fini(&p);
}

static void test_own_quota_is_renewed_by_an_admin(void **state)
{
	struct pair p;

	(void)state;
	members_init(&p, MEMBERS_NEW);
	struct side *busy = members_add(&p.a, "busy", ROLE_WRITER, MEMBERS_NEW);

	fill(busy, busy, members_records(busy) + ROSTER_QUOTA - ROSTER_QUOTA_RESERVE - 1);
	assert_int_equal(rename_anew(busy), ERR_OK);
	assert_int_equal(rename_anew(busy), ERR_FULL);
	(void)members_meet(&p.a, busy);
	assert_int_equal(members_decide(&p.a, MEMBER_ROLE, busy, ROLE_WRITER), ERR_OK);
	(void)members_settle(&p);
	assert_int_equal(rename_anew(busy), ERR_OK);
	(void)members_settle(&p);
	assert_in_sync(busy, &p.a);
	pair_fini(&p);
}

/* The oldest heads all predate the admission of the admin that revokes their author. */
static void test_revocation_among_many_heads(void **state)
{
	struct pair p;

	(void)state;
	members_init(&p, MEMBERS_NEW);
	struct side *hostile = members_add(&p.a, "hostile", ROLE_READER, MEMBERS_NEW);
	const struct members_flood flood = {.author = hostile,
					    .record.kind = UNKNOWN_KIND,
					    .parent = members_last_record(&p.a),
					    .count = 4 * MEMBER_PARENTS_MAX,
					    .siblings = true};
	struct side *admin = members_add(&p.a, "admin", ROLE_ADMIN, MEMBERS_NEW);

	members_flood(admin, &flood);
	assert_int_equal(rename_anew(&p.a), ERR_OK);
	(void)members_settle(&p);
	assert_int_equal(members_decide(admin, MEMBER_REMOVE, hostile, ROLE_NONE), ERR_OK);
	(void)members_settle(&p);
	assert_int_equal(role_at(&p.a, hostile), ROLE_NONE);
	assert_false(node_key_exposed(p.a.node));
	pair_fini(&p);
}

static void rename_often(struct side *s, uint32_t count)
{
	for (uint32_t k = 0; k < count; k++)
		assert_int_equal(rename_anew(s), ERR_OK);
}

static void test_only_missing_records_are_sent(void **state)
{
	static const uint32_t cases[][2] = {{0, 0}, {1, 0}, {0, 37}, {1, 1}, {21, 2}, {4, 19}};
	struct pair p;

	(void)state;
	members_init(&p, MEMBERS_NEW);
	struct side *b = members_add(&p.a, "b", ROLE_WRITER, MEMBERS_NEW);

	fill(&p.a, &p.a, 500);
	(void)members_meet(&p.a, b);
	for (size_t k = 0; k < ARRAY_LEN(cases); k++) {
		const uint32_t missing = cases[k][0] + cases[k][1];

		pair_unlink(&p);
		rename_often(&p.a, cases[k][0]);
		rename_often(b, cases[k][1]);
		assert_in_range(members_meet(&p.a, b).records, missing,
				missing + MIN(cases[k][0], cases[k][1]));
		assert_int_equal(members_records(b), members_records(&p.a));
	}
	pair_link(&p); /* a record is written before the greetings arrive */
	rename_often(b, 1);
	assert_int_equal(members_settle(&p).records, 1);
	rename_often(b, 1); /* a record is lost, as on a full disk */
	pair_forget(&p);
	rename_often(b, 1);
	assert_int_equal(members_settle(&p).records, 3);
	assert_in_sync(b, &p.a);
	pair_fini(&p);
}

static void test_answers_are_rate_limited(void **state)
{
	struct wr request = {0};
	struct pair p;

	(void)state;
	members_init(&p, MEMBERS_NEW);
	(void)members_add(&p.a, "b", ROLE_WRITER, MEMBERS_NEW);
	const uint32_t all = members_records(&p.a) - 1;

	wire_encode(&request, &(struct wire_message){.type = WIRE_HEADS,
						     .heads = {1, BYTES_OF(p.a.config.folder.b)}});
	for (int k = 0; k < 50; k++)
		pair_send(&p.a, wr_view(&request));
	assert_int_equal(members_settle(&p).records, ROSTER_SYNC_BURST * all);
	assert_int_equal(members_settle(&p).records, all);
	assert_int_equal(members_settle(&p).records, 0);
	wr_fini(&request);
	pair_fini(&p);
}

/* ---- devices that come and go ---- */

/* Give B an empty store and a new key, and let A admit it. */
static void join_anew(struct pair *p, enum role role, uint32_t features)
{
	const uint32_t number = ++p->seeds;
	uint8_t seed[32] = {[31] = 1};

	memcpy(seed, &number, sizeof(number));
	pair_unlink(p);
	pair_put_back(&p->b, &(struct side){0});
	sign_pair_init(&p->b.config.device, seed);
	members_install(&p->b, features);
	pair_let_in(&p->a, &p->b, role);
}

static void assert_has_all_keys(struct side *s, const struct side *admin)
{
	uint8_t expected[KEY_LEN], key[KEY_LEN];
	const struct member_record *m;
	struct hash hash;

	for (uint32_t k = 0; (m = roster_next_said(admin->node->roster, &k, &hash));) {
		if (m->kind != MEMBER_KEYS)
			continue;
		assert_true(roster_key(admin->node->roster, m->epoch, expected));
		assert_true(roster_key(s->node->roster, m->epoch, key));
		assert_memory_equal(key, expected, KEY_LEN);
	}
}

static void come_and_go(struct pair *p, uint32_t cycles)
{
	for (uint32_t k = 0; k < cycles; k++) {
		join_anew(p, ROLE_WRITER, MEMBERS_NEW);
		if (k % (cycles / 10) == 0) {
			char name[32];

			(void)snprintf(name, sizeof(name), "cycle%u", k);
			(void)pair_put(&p->b, name, bytes_text(name));
			(void)members_settle(p);
		}
		assert_int_equal(members_decide(&p->a, MEMBER_RETIRE, &p->b, ROLE_NONE), ERR_OK);
		pair_run(p);
	}
}

static void test_joins_and_retirements(void **state)
{
	const uint32_t cycles = getenv("PEERFS_FULL") ? 1100 : 40;
	uint8_t key[KEY_LEN];
	struct pair p;

	(void)state;
	members_init(&p, MEMBERS_NEW);
	struct side *away = members_add(&p.a, "away", ROLE_WRITER, MEMBERS_NEW);

	come_and_go(&p, cycles);
	print_message("%u cycles made %u records\n", cycles, members_records(&p.a));
	assert_in_range(members_records(&p.a), cycles, 8 * cycles + 10);
	assert_false(roster_key(p.b.node->roster, node_roster_epoch(p.a.node), key));
	join_anew(&p, ROLE_WRITER, MEMBERS_NEW);
	(void)members_settle(&p);
	assert_int_equal(pair_entries(&p.b), 10);
	members_install(&p.b, MEMBERS_NEW);
	assert_has_all_keys(&p.b, &p.a);
	(void)members_meet(&p.b, away);
	assert_in_sync(away, &p.b);
	assert_int_equal(members_decide(&p.a, MEMBER_REMOVE, &p.b, ROLE_NONE), ERR_OK);
	(void)members_meet(&p.a, away);
	assert_int_equal(role_at(away, &p.b), ROLE_NONE);
	assert_in_sync(away, &p.a);
	pair_fini(&p);
}

static uint32_t boxes_for(const struct side *s, const struct side *subject)
{
	const struct member_record *m;
	struct hash hash;
	uint32_t count = 0;

	for (uint32_t k = 0; (m = roster_next_said(s->node->roster, &k, &hash));)
		count += m->kind == MEMBER_KEYS &&
			 memcmp(&m->subject, &subject->config.device.pub, sizeof(m->subject)) == 0;
	return count;
}

static void test_first_release_gets_every_key(void **state)
{
	struct pair p;

	(void)state;
	members_init(&p, MEMBERS_NEW);
	come_and_go(&p, 10);
	struct side *admin = members_add(&p.a, "admin", ROLE_ADMIN, MEMBERS_NEW);

	assert_int_equal(boxes_for(admin, admin), 1);
	struct side *old = members_add(admin, "old", ROLE_WRITER, MEMBERS_OLD);

	assert_int_equal(boxes_for(old, old), 10);
	pair_fini(&p);
}

/* Make the subject and the box of a link that gives the holders of an epoch a wrong key. */
static void make_false_link(const struct side *s, struct member_record *m, struct wr *box)
{
	struct wr subject = {.at = m->subject.b, .room = sizeof(m->subject.b)};
	static const uint8_t prefix[28] = "holders of epoch", wrong[KEY_LEN] = {1};
	struct sign_pair holders;
	uint8_t key[KEY_LEN];
	struct hash seed;

	wr_bytes(&subject, BYTES_OF(prefix));
	wr_u32(&subject, ROSTER_FIRST_EPOCH);
	assert_true(roster_key(s->node->roster, ROSTER_FIRST_EPOCH, key));
	hash_keyed(key, bytes_text("peerfs key link"), &seed);
	sign_pair_init(&holders, seed.b);
	assert_int_equal(seats_key_box(m->epoch, wrong, &holders.pub, seed.b, box), ERR_OK);
	m->box = wr_view(box);
}

static void test_false_link_misleads_no_joiner(void **state)
{
	struct wr box = {0};
	struct pair p;

	(void)state;
	members_init(&p, MEMBERS_NEW);
	come_and_go(&p, 10);
	struct side *stolen = members_add(&p.a, "stolen", ROLE_ADMIN, MEMBERS_NEW);
	struct members_flood link = {
		.author = stolen,
		.record = {.kind = MEMBER_KEYS, .epoch = node_roster_epoch(p.a.node)},
		.parent = members_last_record(&p.a),
		.count = 1};

	make_false_link(stolen, &link.record, &box);
	members_flood(&p.a, &link);
	assert_int_equal(members_decide(&p.a, MEMBER_REMOVE, stolen, ROLE_NONE), ERR_OK);
	join_anew(&p, ROLE_WRITER, MEMBERS_NEW);
	assert_has_all_keys(&p.b, &p.a);
	wr_fini(&box);
	pair_fini(&p);
}

static enum err write_about(struct side *admin, enum member_kind kind, uint32_t number)
{
	struct member_record m = {
		.kind = (uint8_t)kind, .role = ROLE_HELPER, .name = bytes_text("helper")};
	struct wr record = {0};
	bool fresh;

	memcpy(m.subject.b, &number, sizeof(number));
	enum err e = roster_write(admin->node->roster, &m, 0, &record);

	if (!e)
		e = roster_add(admin->node->roster, wr_view(&record), &fresh);
	wr_fini(&record);
	return e;
}

static void test_former_members_free_their_places(void **state)
{
	struct node_member *listed = calloc(MEMBERS_MAX, sizeof(*listed));
	struct pair p;

	(void)state;
	members_init(&p, MEMBERS_NEW);
	for (uint32_t k = 1; k < MEMBERS_MAX; k++) {
		assert_int_equal(write_about(&p.a, MEMBER_ADD, k), ERR_OK);
		assert_int_equal(write_about(&p.a, MEMBER_RETIRE, k), ERR_OK);
	}
	assert_int_equal(write_about(&p.a, MEMBER_ADD, MEMBERS_MAX), ERR_FULL);
	assert_int_equal(rename_anew(&p.a), ERR_OK); /* the node notices the new records */
	pair_run(&p);
	for (uint32_t k = 1; k < MEMBERS_MAX; k++)
		assert_int_equal(write_about(&p.a, MEMBER_ADD, MEMBERS_MAX + k), ERR_OK);
	assert_int_equal(write_about(&p.a, MEMBER_ADD, MEMBERS_MAX), ERR_FULL);
	assert_int_equal(write_about(&p.a, MEMBER_ADD, 1), ERR_FULL);
	assert_int_equal(node_members(p.a.node, listed, MEMBERS_MAX), MEMBERS_MAX);
	for (uint32_t k = 0; k < MEMBERS_MAX; k++)
		assert_int_not_equal(listed[k].role, ROLE_NONE);
	free(listed);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_split_folder_heals),
		cmocka_unit_test(test_an_absent_old_member_limits_nobody),
		cmocka_unit_test(test_flood_is_stopped_without_a_split),
		cmocka_unit_test(test_own_quota_is_renewed_by_an_admin),
		cmocka_unit_test(test_revocation_among_many_heads),
		cmocka_unit_test(test_only_missing_records_are_sent),
		cmocka_unit_test(test_answers_are_rate_limited),
		cmocka_unit_test(test_joins_and_retirements),
		cmocka_unit_test(test_first_release_gets_every_key),
		cmocka_unit_test(test_false_link_misleads_no_joiner),
		cmocka_unit_test(test_former_members_free_their_places),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
