// SPDX-License-Identifier: MIT
/* test_gossip.c - how often bundles and acknowledgements travel, and how soon they arrive */
#include "crowd.h"
#include "fake_suite.h"
#include "replica/node_impl.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define QUIET (300 * CROWD_SECOND) /* after which nothing is left to send */
#define SHORT_FRAME (20 + 1 + ACK_SHORT_BYTES) /* bytes */
#define INSTANT 1000 /* usec: more than the steps that follow each other at once */

static void write_numbered(struct crowd *c, uint32_t member, uint32_t number)
{
	char name[16];

	(void)snprintf(name, sizeof(name), "%u", number);
	crowd_write(c, member, name);
}

/* Return a quiet folder in which every member has written. */
static struct crowd *settled(const struct crowd_config *config)
{
	struct crowd *c = crowd_new(config);

	for (uint32_t k = 0; k < config->members; k++)
		write_numbered(c, k, k);
	crowd_run(c, QUIET);
	return c;
}

static uint64_t sent_since(const struct crowd *c, const struct crowd_traffic *before, uint8_t type)
{
	return crowd_traffic(c)->messages[type] - before->messages[type];
}

static void assert_all_acknowledged(struct crowd *c, uint32_t members)
{
	for (uint32_t k = 0; k < members; k++) {
		struct node *n = crowd_node(c, k);
		struct vector *stable = stable_vector(n->stable, node_vector(n));

		assert_true(vector_equal(stable, node_vector(crowd_node(c, 0))));
		vector_unref(stable);
	}
}

static bool in_a_chain(uint32_t from, uint32_t to)
{
	return from == to + 1 || to == from + 1;
}

static void test_a_mesh_carries_everything_once(void **state)
{
	static const struct {
		uint32_t members;
		uint64_t bytes;
	} sizes[] = {{8, 25000}, {32, 100000}};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(sizes); k++) {
		const uint32_t members = sizes[k].members;
		struct crowd *c = settled(&(struct crowd_config){.members = members});
		const struct crowd_traffic before = *crowd_traffic(c), *after = crowd_traffic(c);

		crowd_write(c, 1, "new");
		crowd_run(c, CROWD_HOP_USEC + INSTANT);
		for (uint32_t member = 0; member < members; member++)
			assert_true(crowd_has(c, member, "new"));
		crowd_run(c, QUIET);
		assert_int_equal(sent_since(c, &before, WIRE_BUNDLE), members - 1);
		assert_int_equal(sent_since(c, &before, WIRE_ACK), members * (members - 1));
		assert_int_equal(after->bytes[WIRE_ACK] - before.bytes[WIRE_ACK],
				 members * (members - 1) * SHORT_FRAME);
		assert_int_equal(sent_since(c, &before, WIRE_ACK_INDEX), 0);
		assert_int_equal(sent_since(c, &before, WIRE_VECTOR), 0);
		assert_in_range(after->total - before.total -
					(after->bytes[WIRE_ACK] - before.bytes[WIRE_ACK]),
				1, sizes[k].bytes);
		assert_all_acknowledged(c, members);
		crowd_free(c);
	}
}

static void test_acknowledgements_are_rare_in_a_large_folder(void **state)
{
	enum { MEMBERS = 24, SECONDS = 300 };
	struct crowd *c = settled(&(struct crowd_config){.members = MEMBERS});
	const struct crowd_traffic before = *crowd_traffic(c);
	const uint64_t whole = ACK_HEAD_BYTES + MEMBERS * sizeof(struct where) + SIG_LEN;

	(void)state;
	for (uint32_t second = 0; second < SECONDS; second += 10) {
		write_numbered(c, 0, MEMBERS + second);
		crowd_run(c, 10 * CROWD_SECOND);
	}
	assert_in_range(sent_since(c, &before, WIRE_ACK) * whole / MEMBERS / SECONDS,
			STABLE_BYTES_PER_SECOND / 2, STABLE_BYTES_PER_SECOND * 5 / 4);
	crowd_free(c);
}

/* They all acknowledge at the start, which must not keep them in step for ever. */
static void test_members_that_start_together_take_turns(void **state)
{
	enum { MEMBERS = 28, INTERVAL = 87 };
	struct crowd *c = crowd_new(&(struct crowd_config){.members = MEMBERS});

	(void)state;
	for (uint32_t k = 0; k < MEMBERS; k++)
		write_numbered(c, k, k);
	crowd_run(c, 10 * CROWD_SECOND);
	for (uint32_t second = 0; second < INTERVAL + 10; second += 3) {
		const struct crowd_traffic before = *crowd_traffic(c);

		write_numbered(c, 0, MEMBERS + second);
		crowd_run(c, 3 * CROWD_SECOND);
		assert_in_range(sent_since(c, &before, WIRE_ACK), 0, MEMBERS / 3 * MEMBERS);
	}
	crowd_free(c);
}

static void test_a_chain_adds_no_delay(void **state)
{
	struct crowd *c = settled(&(struct crowd_config){5, .may_connect = in_a_chain});

	(void)state;
	crowd_write(c, 0, "new");
	crowd_run(c, 4 * CROWD_HOP_USEC + INSTANT);
	assert_true(crowd_has(c, 4, "new"));
	crowd_run(c, 2 * CROWD_SECOND);
	assert_all_acknowledged(c, 5);
	crowd_free(c);
}

/* Members 0 to 2 cannot reach each other.  Each has six peers, of which only two push. */
static bool behind_routers(uint32_t from, uint32_t to)
{
	return from > 2 || to > 2;
}

static void test_many_relays_send_few_copies(void **state)
{
	struct crowd *c = settled(&(struct crowd_config){9, .may_connect = behind_routers});
	const struct crowd_traffic before = *crowd_traffic(c);

	(void)state;
	crowd_write(c, 0, "new");
	crowd_run(c, 2 * CROWD_HOP_USEC + INSTANT);
	assert_true(crowd_has(c, 1, "new") && crowd_has(c, 2, "new"));
	crowd_run(c, QUIET);
	assert_int_equal(sent_since(c, &before, WIRE_BUNDLE), 6 + 2 * SPREAD_PUSHERS);
	assert_int_equal(sent_since(c, &before, WIRE_ACK), 9 * 8);
	assert_all_acknowledged(c, 9);
	crowd_free(c);
}

static void test_a_backlog_comes_from_one_peer(void **state)
{
	enum { MEMBERS = 8, BACKLOG = 3 * SPREAD_BACKLOG };
	struct crowd *c = settled(&(struct crowd_config){.members = MEMBERS});

	(void)state;
	crowd_leave(c, 7, false);
	for (uint32_t k = 0; k < BACKLOG; k++) {
		write_numbered(c, k % 7, MEMBERS + k);
		crowd_run(c, CROWD_SECOND);
	}
	crowd_run(c, QUIET);
	crowd_leave(c, 6, false); /* so its acknowledgement must be relayed */
	const struct crowd_traffic before = *crowd_traffic(c);

	crowd_return(c, 7);
	crowd_run(c, CROWD_SECOND);
	assert_true(vector_equal(node_vector(crowd_node(c, 7)), node_vector(crowd_node(c, 0))));
	crowd_run(c, QUIET);
	assert_int_equal(sent_since(c, &before, WIRE_BUNDLE), BACKLOG);
	assert_all_acknowledged(c, 6);
	const struct node *returned = crowd_node(c, 7);

	assert_true(
		vector_equal(stable_known(returned->stable, &crowd_node(c, 6)->config.device.pub),
			     log_applied(returned->log)));
	crowd_free(c);
}

/* Return the number of the session that a member has with another. */
static uint64_t session_with(struct crowd *c, uint32_t member, uint32_t other)
{
	struct spread *spread = crowd_node(c, member)->spread;
	uint32_t k = 0;

	while (memcmp(&spread_at(spread, k)->device, &crowd_node(c, other)->config.device.pub,
		      sizeof(struct device_id)) != 0)
		k++;
	return spread_at(spread, k)->session;
}

static enum err receive(struct crowd *c, uint32_t member, uint32_t from, struct wire_message m)
{
	return crowd_step(c, member,
			  &(struct event){.kind = EV_GOSSIP,
					  .peer = session_with(c, member, from),
					  .gossip = &m});
}

static void test_a_wrong_contact_only_delays_a_bundle(void **state)
{
	struct crowd *c = settled(&(struct crowd_config){3, .may_connect = in_a_chain});
	const struct bytes author = {crowd_node(c, 0)->config.device.pub.b, sizeof(uint64_t)};

	(void)state;
	assert_int_equal(
		receive(c, 1, 2, (struct wire_message){WIRE_CONTACTS, .gossip.entries = author}),
		ERR_OK);
	crowd_write(c, 0, "new");
	crowd_run(c, 3 * CROWD_HOP_USEC);
	assert_false(crowd_has(c, 2, "new"));
	crowd_run(c, 2 * SPREAD_SLOW_USEC + 2 * CROWD_HOP_USEC);
	assert_true(crowd_has(c, 2, "new"));
	crowd_free(c);
}

static void test_requests_are_answered_once(void **state)
{
	struct crowd *c = settled(&(struct crowd_config){3, .may_connect = in_a_chain});
	const struct bytes author = {crowd_node(c, 0)->config.device.pub.b, sizeof(uint64_t)};
	const struct wire_message want = {WIRE_ACK_INDEX,
					  .gossip = {GOSSIP_INDEX_WANT, .entries = author}};
	const struct crowd_traffic before = *crowd_traffic(c);

	(void)state;
	for (int k = 0; k < 10; k++) {
		assert_int_equal(receive(c, 1, 2, (struct wire_message){.type = WIRE_PULL}),
				 ERR_OK);
		assert_int_equal(receive(c, 1, 2, want), ERR_OK);
		crowd_run(c, CROWD_SECOND);
	}
	assert_int_equal(sent_since(c, &before, WIRE_ACK), 1); /* whole, after the short form */
	assert_int_equal(crowd_traffic(c)->total - before.total,
			 crowd_traffic(c)->bytes[WIRE_ACK] - before.bytes[WIRE_ACK]);
	crowd_free(c);
}

/* Give member 1 a short form in the name of member 0, with a later clock and a false signature. */
static void forge_short_form(struct crowd *c, uint64_t clock)
{
	uint8_t message[1 + ACK_SHORT_BYTES] = {WIRE_ACK, 'S'};
	const struct device_id *author = &crowd_node(c, 0)->config.device.pub;
	struct event ev = {
		.kind = EV_ACK, .peer = session_with(c, 1, 0), .message.bytes = BYTES_OF(message)};

	memcpy(message + 2, author->b, sizeof(author->b));
	bytes_put_u64(message + 2 + sizeof(author->b), clock);
	assert_int_equal(crowd_step(c, 1, &ev), ERR_OK);
}

static uint64_t clock_of_member_0(struct crowd *c, uint32_t at)
{
	struct ack a;

	assert_true(
		stable_latest(crowd_node(c, at)->stable, &crowd_node(c, 0)->config.device.pub, &a));
	ack_fini(&a);
	return a.t;
}

static void test_a_short_form_that_does_not_fit_is_requested_whole(void **state)
{
	struct crowd *c = settled(&(struct crowd_config){.members = 2});
	const struct crowd_traffic before = *crowd_traffic(c);
	const uint64_t clock = clock_of_member_0(c, 0);

	(void)state;
	forge_short_form(c, clock + 1);
	crowd_run(c, 2 * CROWD_HOP_USEC + INSTANT);
	assert_int_equal(clock_of_member_0(c, 1), clock);
	assert_int_equal(sent_since(c, &before, WIRE_ACK_INDEX), 1);
	assert_int_equal(sent_since(c, &before, WIRE_ACK), 1);
	assert_true(crowd_traffic(c)->bytes[WIRE_ACK] - before.bytes[WIRE_ACK] > SHORT_FRAME);
	crowd_write(c, 1, "new");
	crowd_run(c, QUIET);
	assert_all_acknowledged(c, 2);
	crowd_free(c);
}

static void test_messages_cannot_add_up_beyond_the_limits(void **state)
{
	struct crowd *c = settled(&(struct crowd_config){.members = 2});
	struct wire_message m = {.type = WIRE_CONTACTS};
	uint8_t entry[GOSSIP_DELTA_ENTRY] = {[8] = 1};
	struct wr many = {0};

	(void)state;
	m.gossip.entries = (struct bytes){entry, sizeof(uint64_t)};
	for (uint64_t id = 0; id <= GOSSIP_CONTACTS_MAX; id++) {
		bytes_put_u64(entry, id);
		assert_int_equal(receive(c, 0, 1, m),
				 id < GOSSIP_CONTACTS_MAX ? ERR_OK : ERR_MALFORMED);
	}
	for (uint64_t inc = 1; inc <= VECTOR_MAX - 2; inc++) {
		bytes_put_u64(entry, inc);
		wr_raw(&many, entry, sizeof(entry));
	}
	m = (struct wire_message){WIRE_DELTA, .gossip.entries = wr_view(&many)};
	assert_int_equal(receive(c, 0, 1, m), ERR_OK);
	bytes_put_u64(entry, VECTOR_MAX);
	m.gossip.entries = BYTES_OF(entry);
	assert_int_equal(receive(c, 0, 1, m), ERR_MALFORMED);
	wr_fini(&many);
	crowd_free(c);
}

/* Each of three entries is absent or has one of two numbers and two heads.  Two rosters. */
enum { ENTRY_STATES = 5, BASE_STATES = 2 * ENTRY_STATES * ENTRY_STATES * ENTRY_STATES };

static struct vector_delta_base base_number(unsigned number)
{
	struct vector_delta_base p = {.roster = {{number % 2}}};
	struct where at[3];
	uint32_t count = 0;

	for (unsigned inc = 1, rest = number / 2; inc <= ARRAY_LEN(at);
	     inc++, rest /= ENTRY_STATES) {
		if (rest % ENTRY_STATES == 0)
			continue;
		at[count++] = (struct where){inc, (rest % ENTRY_STATES + 1) / 2};
		wr_u64(&p.heads, rest % ENTRY_STATES % 2);
	}
	p.vector = vector_new(at, count);
	return p;
}

static void test_a_delta_rebuilds_any_vector(void **state)
{
	(void)state;
	for (unsigned k = 0; k < BASE_STATES * BASE_STATES; k++) {
		struct vector_delta_base old = base_number(k / BASE_STATES);
		struct vector_delta_base new = base_number(k % BASE_STATES), result;
		struct wr buffer = {0};
		const struct gossip delta = vector_delta_diff(&old, &new, &buffer);

		assert_int_equal(!delta.flags && !delta.entries.len,
				 k / BASE_STATES == k % BASE_STATES);
		assert_int_equal(vector_delta_apply(&old, &delta, &result), ERR_OK);
		assert_true(vector_equal(result.vector, new.vector));
		assert_true(bytes_equal(wr_view(&result.heads), wr_view(&new.heads)));
		assert_memory_equal(&result.roster, &new.roster, sizeof(new.roster));
		assert_int_equal(vector_delta_peek(&old, &delta, 2), vector_get(new.vector, 2));
		vector_delta_base_fini(&old);
		vector_delta_base_fini(&new);
		vector_delta_base_fini(&result);
		wr_fini(&buffer);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_mesh_carries_everything_once),
		cmocka_unit_test(test_acknowledgements_are_rare_in_a_large_folder),
		cmocka_unit_test(test_members_that_start_together_take_turns),
		cmocka_unit_test(test_a_chain_adds_no_delay),
		cmocka_unit_test(test_many_relays_send_few_copies),
		cmocka_unit_test(test_a_backlog_comes_from_one_peer),
		cmocka_unit_test(test_a_wrong_contact_only_delays_a_bundle),
		cmocka_unit_test(test_requests_are_answered_once),
		cmocka_unit_test(test_a_short_form_that_does_not_fit_is_requested_whole),
		cmocka_unit_test(test_messages_cannot_add_up_beyond_the_limits),
		cmocka_unit_test(test_a_delta_rebuilds_any_vector),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
