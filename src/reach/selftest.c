// SPDX-License-Identifier: MIT
/* selftest.c - see selftest.h */
#include "reach/selftest.h"
#include "os/clock.h"

#define STEP_MS 14000
#define POLL_MS 1000

bool selftest_is_running(const struct selftest *test)
{
	return test->step != REACH_TEST_NONE && test->step != REACH_TEST_PASSED &&
	       !test->has_failed;
}

void selftest_start(struct selftest *test, struct uplink *uplink, uint32_t id, uint64_t now_ms)
{
	struct reach_find find = {0};

	test->id = id;
	if (selftest_is_running(test))
		return;
	test->step = REACH_TEST_CONTACT;
	test->has_failed = false;
	test->deadline_ms = now_ms + STEP_MS;
	test->replies_before = dht_facts(uplink->dht).replies;
	rng_bytes(&uplink->rng, find.secret, sizeof(find.secret));
	mailboxes_init(&test->reader, uplink->dht, &find);
	find.is_leader = true;
	mailboxes_init(&test->writer, uplink->dht, &find);
	dht_network_changed(uplink->dht, now_ms);
}

static bool is_step_done(struct selftest *test, const struct uplink *uplink)
{
	const struct dht_facts facts = dht_facts(uplink->dht);
	struct rendezvous_record record;

	if (test->step == REACH_TEST_CONTACT)
		return facts.replies > test->replies_before;
	if (test->step == REACH_TEST_ADDRESS)
		return facts.nat != DHT_NAT_UNKNOWN;
	if (test->step == REACH_TEST_WRITE)
		return mailboxes_is_stored(&test->writer);
	assert(test->step == REACH_TEST_READ);
	return mailboxes_read(&test->reader, &record);
}

uint64_t selftest_run(struct selftest *test, struct uplink *uplink, uint64_t now_ms)
{
	const struct rendezvous_record record = {.nonce = 1};

	if (!selftest_is_running(test))
		return DHT_NEVER;
	(void)mailboxes_run(&test->reader, POLL_MS, &uplink->rng, clock_wall_ms());
	while (selftest_is_running(test) && is_step_done(test, uplink)) {
		test->step++;
		test->deadline_ms = now_ms + STEP_MS;
		if (test->step == REACH_TEST_WRITE)
			mailboxes_publish(&test->writer, &record, &uplink->rng, clock_wall_ms());
	}
	test->has_failed = now_ms >= test->deadline_ms;
	if (selftest_is_running(test))
		return test->deadline_ms;
	mailboxes_fini(&test->reader);
	mailboxes_fini(&test->writer);
	return DHT_NEVER;
}
