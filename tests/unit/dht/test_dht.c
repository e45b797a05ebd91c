// SPDX-License-Identifier: MIT
/* test_dht.c - the DHT client against a DHT in memory; fake_dht.h lists what is always asserted */
#include "dht/lookup.h"
#include "fake_dht.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define SECOND UINT64_C(1000)
#define MINUTE (60 * SECOND)
#define HOUR (60 * MINUTE)
#define FAST 1000
#define IDLE 10000

static const uint8_t seed[DHT_KEY_LEN] = {1};
static uint8_t key[DHT_KEY_LEN];

static struct dht_mailbox *watch(struct fake_client *client, uint32_t interval_ms)
{
	return dht_watch(client->dht, key, interval_ms, client);
}

static struct dht_mailbox *publish(struct fake_client *client, const char *value, int64_t min_seq)
{
	struct dht_mailbox *mailbox = dht_open(client->dht, seed);

	dht_write(client->dht, mailbox, bytes_text(value), min_seq);
	return mailbox;
}

static int64_t stored_seq(void)
{
	return fake_dht_closest(key, 0)->items[0].item.seq;
}

/* Check that a first value and a second one arrive in time, and that the NAT is recognized. */
static void check_exchange(uint64_t first_ms, uint64_t second_ms)
{
	struct fake_client *writer = fake_dht_add_client();
	struct fake_client *reader = fake_dht_add_client();
	struct dht_mailbox *mailbox = publish(writer, "one", 0);

	reader->is_symmetric = true;
	watch(reader, FAST);
	fake_dht_run(first_ms);
	assert_string_equal(reader->value, "one");
	dht_write(writer->dht, mailbox, bytes_text("two"), 0);
	fake_dht_run(second_ms);
	assert_string_equal(reader->value, "two");
	assert_int_equal(reader->values, 2);

	const struct dht_facts cone = dht_facts(writer->dht);
	const struct dht_facts symmetric = dht_facts(reader->dht);

	assert_int_equal(cone.health, DHT_WORKING);
	assert_int_equal(cone.nat, DHT_NAT_CONE);
	assert_int_equal(cone.outside.ip, writer->ip);
	assert_int_equal(cone.outside.port, fake_dht_port(DHT_SOCKET_PUNCH));
	assert_int_equal(symmetric.nat, DHT_NAT_SYMMETRIC);
	assert_int_equal(symmetric.outside.ip, reader->ip);
	assert_int_equal(symmetric.outside.port, 0);
}

static void test_exchange_among_dead_and_old_nodes(void **state)
{
	(void)state;
	fake_dht_reset(FAKE_NODES_MAX);
	fake_dht_set_manner(FAKE_NO_BEP44, 5);
	fake_dht_set_manner(FAKE_DEAD, 4);
	check_exchange(5 * SECOND, 2 * SECOND);
	assert_int_equal(fake.clients[0].announcements, 0);
	assert_int_equal(fake.router.queries, 2);
}

/* Each dead node costs 0.7 seconds, so they must not be asked one after the other. */
static void test_lookup_passes_dead_nodes_together(void **state)
{
	(void)state;
	fake_dht_reset(48);
	for (size_t rank = 7; rank < 13; rank++)
		fake_dht_closest(key, rank)->manner = FAKE_DEAD;
	const struct dht_mailbox *mailbox = publish(fake_dht_add_client(), "one", 0);

	fake_dht_run(2 * SECOND);
	assert_int_equal(dht_mailbox_facts(mailbox).copies, 8);
}

static void test_exchange_on_a_slow_line(void **state)
{
	(void)state;
	fake_dht_reset(48);
	fake.round_trip_ms = 1800;
	check_exchange(15 * SECOND, 4 * SECOND);
}

static void test_exchange_among_terse_nodes(void **state)
{
	for (size_t every = 1; every <= 2; every++) {
		fake_dht_reset(48);
		fake_dht_set_manner(FAKE_TERSE, every);
		check_exchange(4 * SECOND, 2 * SECOND);
	}
	(void)state;
}

static void test_value_goes_to_the_closest_nodes(void **state)
{
	(void)state;
	fake_dht_reset(FAKE_NODES_MAX);
	const struct dht_mailbox *mailbox = publish(fake_dht_add_client(), "one", 77);

	assert_int_equal(dht_mailbox_facts(mailbox).nodes, 0);
	fake_dht_run(SECOND);
	assert_int_equal(dht_mailbox_facts(mailbox).nodes, 8);
	assert_int_equal(dht_mailbox_facts(mailbox).copies, 8);
	for (size_t rank = 0; rank <= 8; rank++)
		assert_int_equal(fake_dht_closest(key, rank)->items[0].item.seq, rank < 8 ? 77 : 0);
}

static void test_lookup_passes_nodes_that_name_nobody(void **state)
{
	(void)state;
	fake_dht_reset(8);
	fake_dht_set_manner(FAKE_TERSE, 1);
	publish(fake_dht_add_client(), "one", 0);
	fake_dht_run(SECOND);

	struct fake_client *reader = fake_dht_add_client();
	uint8_t saved[DHT_SAVED_MAX];
	const size_t len = dht_save(fake.clients[0].dht, saved) - (size_t)7 * KRPC_NODE_LEN;

	dht_set_first_nodes(reader->dht, NULL, 0);
	assert_int_equal(dht_load(reader->dht, (struct bytes){saved, len}), ERR_OK);
	const struct dht_mailbox *mailbox = watch(reader, IDLE);

	fake_dht_run(SECOND / 2);
	assert_int_equal(dht_mailbox_facts(mailbox).nodes, 8);
}

static void test_restarted_writer_outranks_its_old_value(void **state)
{
	(void)state;
	fake_dht_reset(48);
	struct fake_client *writer = fake_dht_add_client();
	struct fake_client *reader = fake_dht_add_client();
	struct dht_mailbox *mailbox = publish(writer, "old", 5000);

	watch(reader, FAST);
	fake_dht_run(3 * SECOND);
	dht_close(writer->dht, mailbox);
	publish(writer, "new", 100); /* its clock went back */
	fake_dht_run(3 * SECOND);
	assert_int_equal(stored_seq(), 5001);
	assert_string_equal(reader->value, "new");
}

static void test_two_writers_come_to_rest(void **state)
{
	(void)state;
	fake_dht_reset(48);
	fake_dht_set_manner(FAKE_TERSE, 2);
	struct fake_client *first = fake_dht_add_client();
	struct fake_client *second = fake_dht_add_client();
	struct fake_client *reader = fake_dht_add_client();
	struct dht_mailbox *mailbox = publish(first, "first", 10);

	publish(second, "second", 500);
	watch(reader, FAST);
	fake_dht_run(2 * MINUTE); /* Until then, both repeat their look-ups. */
	dht_write(first->dht, mailbox, bytes_text("last"), 0);
	fake_dht_run(10 * MINUTE);
	assert_string_equal(reader->value, "last");
	/* Each of the three writes may outrank the other writer three times. */
	assert_in_range(first->puts + second->puts, 3 * 8, 3 * 4 * 8);
}

static void test_forged_and_old_values_are_ignored(void **state)
{
	(void)state;
	fake_dht_reset(48);
	struct fake_client *writer = fake_dht_add_client();
	struct fake_client *reader = fake_dht_add_client();
	struct dht_mailbox *mailbox = publish(writer, "old", 1);

	fake_dht_closest(key, 1)->manner = FAKE_FORGES;
	fake_dht_run(SECOND);
	const struct bep44_item old = fake_dht_closest(key, 2)->items[0].item;

	writer->ip++; /* so the writer needs tokens again, and sees the forged item */
	dht_write(writer->dht, mailbox, bytes_text("new"), 0);
	fake_dht_run(SECOND);
	assert_int_equal(stored_seq(), 2);
	watch(reader, FAST);
	fake_dht_run(SECOND);
	fake_dht_closest(key, 2)->manner = FAKE_TERSE;
	fake_dht_closest(key, 2)->items[0].item = old;
	fake_dht_run(MINUTE);
	assert_string_equal(reader->value, "new");
	assert_int_equal(reader->values, 1);
}

static void test_renewal_follows_the_nodes(void **state)
{
	(void)state;
	fake_dht_reset(48);
	struct fake_client *writer = fake_dht_add_client();
	struct fake_client *reader = fake_dht_add_client();
	struct dht_mailbox *mailbox = publish(writer, "one", 1);

	watch(reader, IDLE);
	fake_dht_run(65 * MINUTE);
	assert_int_equal(stored_seq(), 3);
	assert_int_equal(reader->values, 1);

	for (size_t rank = 0; rank < 8; rank++)
		fake_dht_closest(key, rank)->manner = FAKE_FORGOTTEN;
	fake_dht_run(3 * MINUTE);
	dht_write(writer->dht, mailbox, bytes_text("two"), 0);
	fake_dht_run(30 * SECOND);
	assert_string_equal(reader->value, "two");
}

static void test_new_outside_address_is_noticed(void **state)
{
	for (enum fake_manner manner = FAKE_HONEST; manner <= FAKE_TERSE; manner++) {
		fake_dht_reset(48);
		fake_dht_set_manner(manner, 1);
		struct fake_client *client = fake_dht_add_client();

		watch(client, IDLE);
		fake_dht_run(5 * MINUTE);
		client->ip++;
		fake_dht_run(manner == FAKE_HONEST ? IDLE + SECOND : 25 * SECOND);
		assert_int_equal(dht_facts(client->dht).outside.ip, client->ip);
	}
	(void)state;
}

static void test_change_of_network(void **state)
{
	(void)state;
	fake_dht_reset(48);
	struct fake_client *client = fake_dht_add_client();

	watch(client, IDLE);
	fake_dht_run(MINUTE);
	client->ip++;
	client->is_symmetric = true;
	dht_network_changed(client->dht, fake.now_ms);
	assert_int_equal(dht_facts(client->dht).nat, DHT_NAT_UNKNOWN);
	assert_int_equal(dht_facts(client->dht).health, DHT_UNTRIED);
	fake_dht_run(fake.round_trip_ms);
	assert_int_equal(dht_facts(client->dht).nat, DHT_NAT_SYMMETRIC);
	assert_int_equal(dht_facts(client->dht).outside.ip, client->ip);
}

static void test_lying_node_decides_nothing(void **state)
{
	(void)state;
	fake_dht_reset(48);
	struct fake_client *client = fake_dht_add_client();

	fake_dht_closest(key, 0)->manner = FAKE_WRONG_ADDRESS;
	fake_dht_closest(key, 4)->manner = FAKE_WRONG_ADDRESS;
	watch(client, FAST);
	for (int i = 0; i < 600; i++) {
		fake_dht_run(SECOND);
		assert_int_equal(dht_facts(client->dht).outside.ip, client->ip);
	}
	assert_in_range(client->sent, 600, 760);
}

static void test_silence_without_mailboxes(void **state)
{
	(void)state;
	fake_dht_reset(48);
	struct fake_client *client = fake_dht_add_client();
	struct dht_mailbox *watched = watch(client, 0);

	fake_dht_run(HOUR);
	assert_int_equal(client->sent, 0);
	struct dht_mailbox *written = publish(client, "one", 0);

	dht_set_interval(client->dht, watched, FAST);
	fake_dht_run(MINUTE);
	dht_set_interval(client->dht, watched, 0);
	dht_write(client->dht, written, (struct bytes){0}, 0);
	client->sent = 0;
	fake_dht_run(2 * HOUR);
	assert_int_equal(client->sent, 0);
	assert_int_equal(dht_run(client->dht, fake.now_ms), DHT_NEVER);
	assert_int_equal(dht_facts(client->dht).nat, DHT_NAT_UNKNOWN);
}

static void test_fast_interval_asks_all_nodes(void **state)
{
	(void)state;
	fake_dht_reset(48);
	struct fake_client *client = fake_dht_add_client();
	struct dht_mailbox *mailbox = watch(client, IDLE);

	fake_dht_run(MINUTE + SECOND);
	client->sent = 0;
	dht_set_interval(client->dht, mailbox, FAST);
	fake_dht_run(1);
	assert_int_equal(client->sent, 8 + 8); /* a poll and the start of a look-up for each */
}

/* Start a client that remembers the nodes of an earlier one, and polls. */
static struct fake_client *restart_with_saved_nodes(void)
{
	struct fake_client *before = fake_dht_add_client();
	struct fake_client *after = fake_dht_add_client();
	struct dht_mailbox *mailbox = watch(before, FAST);
	uint8_t saved[DHT_SAVED_MAX];

	fake_dht_run(5 * SECOND);
	dht_close(before->dht, mailbox);
	const size_t len = dht_save(before->dht, saved);

	assert_int_equal(dht_load(after->dht, (struct bytes){saved, len - 1}), ERR_MALFORMED);
	assert_int_equal(dht_load(after->dht, (struct bytes){saved + 26, len - 26}), ERR_MALFORMED);
	assert_int_equal(dht_load(after->dht, (struct bytes){saved, len}), ERR_OK);
	fake.router.queries = 0;
	watch(after, FAST);
	return after;
}

static void test_remembered_nodes_spare_the_bootstrap_node(void **state)
{
	(void)state;
	fake_dht_reset(200);
	const struct fake_client *client = restart_with_saved_nodes();

	fake_dht_set_manner(FAKE_DEAD, 2);
	fake_dht_run(HOUR);
	assert_int_equal(dht_facts(client->dht).nat, DHT_NAT_CONE);
	assert_false(dht_facts(client->dht).needs_first_nodes);
	assert_int_equal(fake.router.queries, 0);
}

static void test_bootstrap_when_remembered_nodes_are_dead(void **state)
{
	(void)state;
	fake_dht_reset(FAKE_NODES_MAX);
	const struct fake_client *client = restart_with_saved_nodes();

	for (size_t i = 0; i < fake.node_count; i++)
		if (fake.nodes[i].queries > 0)
			fake.nodes[i].manner = FAKE_DEAD;
	for (int i = 0; i < 15; i++) {
		fake_dht_run(SECOND);
		assert_int_not_equal(dht_facts(client->dht).health, DHT_SILENT);
	}
	assert_int_equal(dht_facts(client->dht).nat, DHT_NAT_CONE);
	assert_in_range(fake.router.queries, 1, 3);
}

static void test_blocked_udp(void **state)
{
	for (int has_first_nodes = 0; has_first_nodes <= 1; has_first_nodes++) {
		fake_dht_reset(48);
		struct fake_client *client = restart_with_saved_nodes();
		const struct dht_mailbox *mailbox = publish(client, "one", 0);
		uint8_t saved[DHT_SAVED_MAX];
		const size_t len = dht_save(client->dht, saved);

		dht_set_first_nodes(client->dht, &fake.router.node.endpoint,
				    (size_t)has_first_nodes);
		client->is_blocked = true;
		fake_dht_run(SECOND);
		assert_int_equal(dht_facts(client->dht).health, DHT_UNTRIED);
		fake_dht_run(6 * SECOND);
		assert_int_equal(dht_facts(client->dht).health, DHT_SILENT);
		assert_true(dht_facts(client->dht).needs_first_nodes);
		fake_dht_run(HOUR);
		assert_in_range(client->sent, 60, 10 * HOUR / DHT_RETRY_MS);
		assert_int_equal(dht_save(client->dht, saved), len);

		client->is_blocked = false;
		fake_dht_run(12 * SECOND);
		assert_int_equal(dht_facts(client->dht).health, DHT_WORKING);
		assert_int_equal(dht_mailbox_facts(mailbox).copies, 8);
	}
	(void)state;
}

static void test_nobody_to_ask(void **state)
{
	(void)state;
	fake_dht_reset(48);
	struct fake_client *client = fake_dht_add_client();

	dht_set_first_nodes(client->dht, NULL, 0);
	watch(client, FAST);
	fake_dht_run(MINUTE);
	assert_int_equal(dht_facts(client->dht).health, DHT_NO_NODES);
	assert_true(dht_facts(client->dht).needs_first_nodes);

	fake.router.manner = FAKE_DEAD;
	dht_set_first_nodes(client->dht, &fake.router.node.endpoint, 1);
	fake_dht_run(HOUR);
	assert_int_equal(dht_facts(client->dht).health, DHT_SILENT);
	assert_in_range(fake.router.queries, 10, HOUR / DHT_RETRY_MS + 2);

	fake.router.manner = FAKE_HONEST; /* as after a hotel's login */
	fake_dht_run(10 * SECOND);
	assert_int_equal(dht_facts(client->dht).nat, DHT_NAT_CONE);
}

static void test_private_addresses_are_not_asked(void **state)
{
	(void)state;
	fake_dht_reset(48);
	fake_dht_set_manner(FAKE_NAMES_PRIVATE, 3);
	check_exchange(3 * SECOND, 2 * SECOND);
}

static void test_endless_lookup_ends(void **state)
{
	(void)state;
	fake_dht_reset(48);
	fake_dht_set_manner(FAKE_ENDLESS, 1);
	struct fake_client *client = fake_dht_add_client();
	const struct dht_mailbox *mailbox = watch(client, IDLE);

	while (dht_mailbox_facts(mailbox).nodes == 0 && client->sent < 2 * LOOKUP_QUERIES_MAX)
		fake_dht_run(100);
	assert_int_not_equal(dht_mailbox_facts(mailbox).nodes, 0);
	assert_in_range(client->sent, LOOKUP_QUERIES_MAX, LOOKUP_QUERIES_MAX + 10);
}

static void test_refused_writes_back_off(void **state)
{
	(void)state;
	fake_dht_reset(48);
	fake_dht_set_manner(FAKE_REFUSES_PUT, 1);
	struct fake_client *client = fake_dht_add_client();
	struct dht_mailbox *mailbox = publish(client, "one", 0);

	fake_dht_run(HOUR);
	assert_int_equal(dht_mailbox_facts(mailbox).copies, 0);
	assert_in_range(client->puts, 8, 400);

	dht_write(client->dht, mailbox, bytes_text("two"), 0);
	fake_dht_run(10 * SECOND);
	fake_dht_set_manner(FAKE_HONEST, 1);
	fake_dht_run(MINUTE);
	assert_int_equal(dht_mailbox_facts(mailbox).copies, 8);
}

/* The reader knows the key too, and might run a node. */
static void test_outbidding_node_causes_few_writes(void **state)
{
	struct sign_pair keys;

	(void)state;
	fake_dht_reset(48);
	sign_pair_init(&keys, seed);
	struct fake_client *client = fake_dht_add_client();
	struct dht_mailbox *mailbox = publish(client, "one", 0);

	fake_dht_run(SECOND);
	struct fake_node *rival = fake_dht_closest(key, 3);

	rival->manner = FAKE_REFUSES_PUT;
	dht_write(client->dht, mailbox, bytes_text("two"), 0);
	for (int i = 0; i < 100; i++) {
		rival->items[0].item.seq += 10;
		bep44_sign(&rival->items[0].item, &keys);
		fake_dht_run(fake.round_trip_ms);
	}
	assert_in_range(client->puts, 3 * 8, 6 * 8);
}

static void test_reply_must_match_its_query(void **state)
{
	(void)state;
	fake_dht_reset(48);
	struct fake_client *client = fake_dht_add_client();

	client->is_blocked = true;
	watch(client, FAST);
	fake_dht_run(SECOND);

	const struct bytes reply = {client->last_reply, client->last_reply_len};
	const struct endpoint from = client->last_sender;
	const struct endpoint other_host = {from.ip + 1, from.port};
	const struct endpoint other_port = {from.ip, 1};
	uint8_t *transaction = client->last_reply + reply.len - sizeof("1:y1:re");

	assert_false(dht_receive(client->dht, DHT_SOCKET_PUNCH, from, reply, fake.now_ms));
	assert_false(dht_receive(client->dht, DHT_SOCKET_LOOKUP, other_host, reply, fake.now_ms));
	assert_false(dht_receive(client->dht, DHT_SOCKET_LOOKUP, other_port, reply, fake.now_ms));
	*transaction ^= 1;
	assert_false(dht_receive(client->dht, DHT_SOCKET_LOOKUP, from, reply, fake.now_ms));
	*transaction ^= 1;
	assert_true(dht_receive(client->dht, DHT_SOCKET_LOOKUP, from, reply, fake.now_ms));
	fake_dht_run(1);
	assert_false(dht_receive(client->dht, DHT_SOCKET_LOOKUP, from, reply, fake.now_ms));
}

static void test_callback_may_close_its_mailbox(void **state)
{
	(void)state;
	fake_dht_reset(48);
	publish(fake_dht_add_client(), "one", 0);
	fake_dht_run(SECOND);
	struct fake_client *reader = fake_dht_add_client();

	reader->close_on_value = watch(reader, FAST);
	fake_dht_run(MINUTE);
	assert_int_equal(reader->values, 1);
	assert_string_equal(reader->value, "one");
}

/* Open a mailbox in each direction for that many members. */
static void wait_for_members(struct fake_client *client, uint8_t count, uint32_t interval_ms)
{
	for (uint8_t i = 0; i < count; i++) {
		const uint8_t theirs[DHT_KEY_LEN] = {2, i};
		const uint8_t ours[DHT_KEY_LEN] = {3, i};
		const uint8_t record[160] = {i};

		assert_non_null(dht_watch(client->dht, theirs, interval_ms, client));
		dht_write(client->dht, dht_open(client->dht, ours), BYTES_OF(record), 0);
	}
}

static void test_rate_limits(void **state)
{
	const size_t sizes[] = {8, 200}; /* the first meets the limit for one node */

	for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
		fake_dht_reset(sizes[i]);
		struct fake_client *client = fake_dht_add_client();

		wait_for_members(client, DHT_MAILBOXES_MAX / 2 - 1, FAST);
		assert_non_null(watch(client, 0));
		assert_non_null(watch(client, 0));
		assert_null(watch(client, 0));
		fake_dht_run(10 * SECOND);
		assert_in_range(client->sent, 100, 128 + 10 * 25);
		for (size_t k = 0; k < sizes[i]; k++)
			assert_in_range(fake.nodes[k].queries, 0, 10 + 10);
	}
	(void)state;
}

static void test_caller_is_heard_in_a_team(void **state)
{
	const uint32_t interval_ms = 5000;

	(void)state;
	fake_dht_reset(48);
	struct fake_client *client = fake_dht_add_client();
	struct fake_client *returning = fake_dht_add_client();

	wait_for_members(client, 11, interval_ms);
	watch(client, interval_ms);
	fake_dht_run(10 * MINUTE);
	client->bytes = 0;
	fake_dht_run(HOUR);
	assert_in_range(client->bytes * 24, 50000000, 150000000);

	struct dht_mailbox *mailbox = publish(returning, "first", 0);

	fake_dht_run(interval_ms + SECOND);
	assert_string_equal(client->value, "first");
	dht_write(returning->dht, mailbox, bytes_text("second"), 0);
	fake_dht_run(interval_ms + SECOND);
	assert_string_equal(client->value, "second");
}

/* A device that has just started calls all members.  The first one must not wait for the rest. */
static void test_first_call_precedes_other_lookups(void **state)
{
	(void)state;
	fake_dht_reset(200);
	struct fake_client *client = fake_dht_add_client();

	for (uint8_t i = 0; i < 20; i++)
		dht_watch(client->dht, (const uint8_t[DHT_KEY_LEN]){2, i}, 2 * FAST, client);
	const struct dht_mailbox *mailbox = publish(client, "one", 0);

	fake_dht_run(3 * SECOND);
	assert_int_equal(dht_mailbox_facts(mailbox).copies, 8);
}

static void test_invented_ids_are_ignored(void **state)
{
	(void)state;
	fake_dht_reset(200);
	fake_dht_set_manner(FAKE_INVENTS_ID, 2);
	const struct dht_mailbox *mailbox = publish(fake_dht_add_client(), "one", 1);
	unsigned copies = 0;

	fake_dht_run(MINUTE); /* Later look-ups start from the remembered nodes. */
	for (size_t i = 0; i < fake.node_count; i++)
		copies += fake.nodes[i].items[0].item.len > 0;
	assert_in_range(copies, 8, 16);
	assert_int_equal(dht_mailbox_facts(mailbox).copies, 8);
}

static void test_exchange_among_nodes_with_new_ids(void **state)
{
	(void)state;
	fake_dht_reset(8);
	fake_dht_set_manner(FAKE_NEW_ID, 1);
	check_exchange(4 * SECOND, 2 * SECOND);
}

/* The closest nodes were out of reach while the caller looked them up. */
static void test_caller_looks_up_again(void **state)
{
	(void)state;
	fake_dht_reset(48);
	struct fake_client *caller = fake_dht_add_client();
	struct fake_client *reader = fake_dht_add_client();

	watch(reader, IDLE);
	fake_dht_run(SECOND);
	for (size_t rank = 0; rank < 8; rank++)
		fake_dht_closest(key, rank)->manner = FAKE_FORGOTTEN;
	publish(caller, "one", 0);
	fake_dht_run(SECOND);
	fake_dht_set_manner(FAKE_HONEST, 1);
	fake_dht_run(IDLE - SECOND);
	assert_int_equal(reader->values, 0);
	fake_dht_run(IDLE);
	assert_string_equal(reader->value, "one");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_exchange_among_dead_and_old_nodes),
		cmocka_unit_test(test_lookup_passes_dead_nodes_together),
		cmocka_unit_test(test_exchange_on_a_slow_line),
		cmocka_unit_test(test_exchange_among_terse_nodes),
		cmocka_unit_test(test_value_goes_to_the_closest_nodes),
		cmocka_unit_test(test_lookup_passes_nodes_that_name_nobody),
		cmocka_unit_test(test_restarted_writer_outranks_its_old_value),
		cmocka_unit_test(test_two_writers_come_to_rest),
		cmocka_unit_test(test_forged_and_old_values_are_ignored),
		cmocka_unit_test(test_renewal_follows_the_nodes),
		cmocka_unit_test(test_new_outside_address_is_noticed),
		cmocka_unit_test(test_change_of_network),
		cmocka_unit_test(test_lying_node_decides_nothing),
		cmocka_unit_test(test_silence_without_mailboxes),
		cmocka_unit_test(test_fast_interval_asks_all_nodes),
		cmocka_unit_test(test_remembered_nodes_spare_the_bootstrap_node),
		cmocka_unit_test(test_bootstrap_when_remembered_nodes_are_dead),
		cmocka_unit_test(test_blocked_udp),
		cmocka_unit_test(test_nobody_to_ask),
		cmocka_unit_test(test_private_addresses_are_not_asked),
		cmocka_unit_test(test_endless_lookup_ends),
		cmocka_unit_test(test_refused_writes_back_off),
		cmocka_unit_test(test_outbidding_node_causes_few_writes),
		cmocka_unit_test(test_reply_must_match_its_query),
		cmocka_unit_test(test_callback_may_close_its_mailbox),
		cmocka_unit_test(test_rate_limits),
		cmocka_unit_test(test_caller_is_heard_in_a_team),
		cmocka_unit_test(test_first_call_precedes_other_lookups),
		cmocka_unit_test(test_invented_ids_are_ignored),
		cmocka_unit_test(test_exchange_among_nodes_with_new_ids),
		cmocka_unit_test(test_caller_looks_up_again),
	};

	dht_public_key(seed, key);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
