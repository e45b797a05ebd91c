// SPDX-License-Identifier: MIT
/* test_mailboxes.c - midnight and wrong clocks, with a DHT that is a table in this program */
#include "reach/mailboxes.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define MIDNIGHT (20454 * DAY_MS)

struct dht_mailbox {
	bool is_open, is_renewed;
	uint8_t key[DHT_KEY_LEN];
	void *tag; /* NULL for writing */
	uint8_t value[RENDEZVOUS_RECORD_LEN];
};

static struct dht_mailbox table[256];
static size_t table_len;
static struct rng rng;

/* These replace the DHT client. */

void dht_public_key(const uint8_t seed[DHT_KEY_LEN], uint8_t key[DHT_KEY_LEN])
{
	memcpy(key, seed, DHT_KEY_LEN);
}

struct dht_mailbox *dht_watch(struct dht *dht, const uint8_t key[DHT_KEY_LEN], uint32_t interval_ms,
			      void *tag)
{
	(void)dht, (void)interval_ms;
	assert_true(table_len < ARRAY_LEN(table));
	table[table_len] = (struct dht_mailbox){.is_open = true, .tag = tag};
	memcpy(table[table_len].key, key, DHT_KEY_LEN);
	return &table[table_len++];
}

struct dht_mailbox *dht_open(struct dht *dht, const uint8_t seed[DHT_KEY_LEN])
{
	return dht_watch(dht, seed, 0, NULL);
}

void dht_set_interval(struct dht *dht, struct dht_mailbox *mailbox, uint32_t interval_ms)
{
	(void)dht, (void)mailbox, (void)interval_ms;
}

void dht_write(struct dht *dht, struct dht_mailbox *mailbox, struct bytes value, int64_t min_seq)
{
	(void)dht, (void)min_seq;
	mailbox->is_renewed = value.len > 0;
	if (value.len > 0)
		memcpy(mailbox->value, value.at, sizeof(mailbox->value));
}

void dht_close(struct dht *dht, struct dht_mailbox *mailbox)
{
	(void)dht;
	if (mailbox)
		mailbox->is_open = mailbox->is_renewed = false;
}

struct dht_mailbox_facts dht_mailbox_facts(const struct dht_mailbox *mailbox)
{
	(void)mailbox;
	return (struct dht_mailbox_facts){0};
}

static void poll_all(int64_t wall_ms)
{
	for (struct dht_mailbox *reader = table; reader < table + table_len; reader++) {
		for (const struct dht_mailbox *writer = table; writer < table + table_len; writer++)
			if (reader->is_open && reader->tag && writer->is_renewed &&
			    memcmp(reader->key, writer->key, DHT_KEY_LEN) == 0)
				mailboxes_deliver(reader->tag, BYTES_OF(writer->value), wall_ms);
	}
}

static unsigned count_open(void)
{
	unsigned count = 0;

	for (size_t i = 0; i < table_len; i++)
		count += table[i].is_open;
	return count;
}

static struct mailboxes writer, reader;

static void start(int64_t writer_ms)
{
	table_len = 0;
	rng_init_number(&rng, 1);
	mailboxes_init(&writer, NULL, &(struct reach_find){.is_leader = true});
	mailboxes_init(&reader, NULL, &(struct reach_find){.is_leader = false});
	mailboxes_publish(&writer, &(struct rendezvous_record){.nonce = 7}, &rng, writer_ms);
}

static bool reads_record(int64_t reader_ms)
{
	struct rendezvous_record record;

	mailboxes_run(&reader, 1000, &rng, reader_ms);
	poll_all(reader_ms);
	return mailboxes_read(&reader, &record) && record.nonce == 7;
}

static void test_clocks_may_differ_by_an_hour(void **state)
{
	(void)state;
	for (int64_t ms = MIDNIGHT - 2 * HOUR_MS; ms <= MIDNIGHT + 2 * HOUR_MS;
	     ms += 10 * MINUTE_MS)
		for (int64_t skew = -HOUR_MS; skew <= HOUR_MS; skew += 30 * MINUTE_MS) {
			start(ms);
			assert_true(reads_record(ms + skew));
		}
}

static void test_a_record_follows_the_days_until_it_is_withdrawn(void **state)
{
	int64_t ms = MIDNIGHT + 1234567;

	(void)state;
	start(ms);
	while (ms < MIDNIGHT + 3 * DAY_MS) {
		const int64_t wait_ms = mailboxes_run(&writer, 0, &rng, ms);

		assert_true(reads_record(ms + wait_ms - 1 + HOUR_MS));
		assert_in_range(count_open(), 2, 3);
		ms += wait_ms;
	}
	mailboxes_withdraw(&writer);
	assert_false(reads_record(ms));
	mailboxes_run(&writer, 0, &rng, ms + DAY_MS);
	assert_false(reads_record(ms + DAY_MS));
	mailboxes_fini(&writer);
	mailboxes_fini(&reader);
	assert_int_equal(count_open(), 0);
}

/* Let both devices look, write and look again. */
static void check_clocks(int64_t reader_ms, int64_t writer_ms)
{
	for (int round = 0; round < 2; round++) {
		mailboxes_check_clock(&reader, true, &rng, reader_ms);
		mailboxes_check_clock(&writer, true, &rng, writer_ms);
		mailboxes_run(&reader, 1000, &rng, reader_ms);
		mailboxes_run(&writer, 1000, &rng, writer_ms);
		poll_all(reader_ms);
	}
}

static void test_both_devices_name_a_wrong_date(void **state)
{
	static const struct {
		int64_t reader_ms, writer_ms; /* from MIDNIGHT */
		bool reader_knows, writer_knows;
	} rows[] = {
		{-12 * HOUR_MS, 12 * HOUR_MS, true, true},
		{-2 * HOUR_MS, 2 * HOUR_MS, true, true},
		{-23 * HOUR_MS, 23 * HOUR_MS, true, true},
		{-HOUR_MS, 2 * HOUR_MS, true, false}, /* Their dates agree within an hour. */
		{-MINUTE_MS, MINUTE_MS, false, false},
		{-12 * HOUR_MS, -12 * HOUR_MS, false, false},
		{-12 * HOUR_MS, -3 * HOUR_MS, false, false}, /* They connect. */
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const int64_t reader_ms = MIDNIGHT + rows[i].reader_ms;

		start(MIDNIGHT + rows[i].writer_ms);
		mailboxes_publish(&reader, &(struct rendezvous_record){.nonce = 8}, &rng,
				  reader_ms);
		check_clocks(reader_ms, MIDNIGHT + rows[i].writer_ms);
		assert_int_equal(mailboxes_has_wrong_clock(&reader), rows[i].reader_knows);
		assert_int_equal(mailboxes_has_wrong_clock(&writer), rows[i].writer_knows);
		assert_int_equal(writer.unread.nonce, rows[i].writer_knows ? 0 : 8);
		mailboxes_fini(&writer);
		mailboxes_fini(&reader);
		assert_int_equal(count_open(), 0);
	}
}

static void test_a_late_peer_is_checked_until_its_clock_is_right(void **state)
{
	const int64_t slow_ms = MIDNIGHT - 12 * HOUR_MS, right_ms = MIDNIGHT + 12 * HOUR_MS;

	(void)state;
	start(right_ms);
	mailboxes_withdraw(&writer);
	mailboxes_publish(&reader, &(struct rendezvous_record){.nonce = 8}, &rng, slow_ms);
	check_clocks(slow_ms, right_ms);
	assert_false(mailboxes_has_wrong_clock(&reader));
	mailboxes_publish(&writer, &(struct rendezvous_record){.nonce = 7}, &rng, right_ms);
	check_clocks(slow_ms, right_ms);
	assert_true(mailboxes_has_wrong_clock(&reader) && mailboxes_has_wrong_clock(&writer));
	check_clocks(right_ms, right_ms);
	assert_false(mailboxes_has_wrong_clock(&reader) || mailboxes_has_wrong_clock(&writer));
	assert_int_equal(writer.unread.nonce, 8);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_clocks_may_differ_by_an_hour),
		cmocka_unit_test(test_a_record_follows_the_days_until_it_is_withdrawn),
		cmocka_unit_test(test_both_devices_name_a_wrong_date),
		cmocka_unit_test(test_a_late_peer_is_checked_until_its_clock_is_right)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
