// SPDX-License-Identifier: MIT
/* test_patches.c - when a block is requested as a patch, against which bases, and what may follow
 */
#include "base/cleanup.h"
#include "pair.h"
#include "replica/node_impl.h"
#include "replica/parts/keeping/node_pieces.h"
#include "replica/transfer/mapping.h"
#include "replica/transfer/patching.h"
#include "replica/transfer/supply.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)

/* ---- the decision ---- */

static void test_reasons(void **state)
{
	static const struct patching_line fresh, paused = {.paused_until = 2};
	static const struct patching_line slow = {.busy_bytes = 24'999'999, .busy_usec = 1'000'000};
	static const struct patching_line fast = {.busy_bytes = 25'000'000, .busy_usec = 1'000'000};
	static const struct patching_line brief = {.busy_bytes = 1 << 20, .busy_usec = 249'999};
	static const struct patching_line hiccup = {.busy_bytes = 500'000, .busy_usec = 9'000'000};
	static const struct {
		struct patching_facts facts;
		enum patching_reason reason;
	} table[] = {
		{{.line = &fresh}, PATCHING_DISTANT},
		{{.line = &fast}, PATCHING_DISTANT},
		{{.line = &paused, .now = 2}, PATCHING_DISTANT},
		{{.line = &fresh, .block_bytes = PATCHING_BLOCK_MIN - 1}, PATCHING_NO_SMALL},
		{{.line = &slow, .is_awaited = true}, PATCHING_NO_AWAITED},
		{{.line = &slow, .is_forwarded = true}, PATCHING_NO_FORWARDED},
		{{.line = &slow, .has_failed = true}, PATCHING_NO_BLOCK_FAILED},
		{{.line = &paused, .now = 1}, PATCHING_NO_PEER_FAILS},
		{{.line = &fast, .is_near = true, .has_rate_limit = true}, PATCHING_RATE_LIMIT},
		{{.line = &slow, .is_near = true}, PATCHING_SLOW_LINE},
		{{.line = &fast, .is_near = true}, PATCHING_NO_FAST_LINE},
		{{.line = &fresh, .is_near = true}, PATCHING_NO_FAST_LINE},
		{{.line = &brief, .is_near = true}, PATCHING_NO_FAST_LINE},
		{{.line = &hiccup, .is_near = true}, PATCHING_NO_FAST_LINE},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(table); k++) {
		struct patching_facts facts = table[k].facts;

		if (!facts.block_bytes)
			facts.block_bytes = PATCHING_BLOCK_MIN;
		if (patching_decide(&facts) != table[k].reason)
			fail_msg("row %zu has the reason %d", k, patching_decide(&facts));
	}
}

static enum patching_reason reason_nearby(const struct patching_line *line, uint64_t now)
{
	return patching_decide(&(struct patching_facts){
		.line = line, .now = now, .block_bytes = CHUNK_BYTES_MIN, .is_near = true});
}

static void test_only_busy_time_measures_a_line(void **state)
{
	struct patching_line line = {0};
	uint64_t now = 1;

	(void)state;
	for (int k = 0; k < 100; k++) { /* Each is requested after the last one has come. */
		now += SECOND_USEC;
		patching_note_whole(&line, 100'000, now - 1000, now);
	}
	for (int k = 0; k < 1000; k++)
		patching_note_whole(&line, 2000, 0, now += 1000);
	assert_int_equal(reason_nearby(&line, now), PATCHING_NO_FAST_LINE);
	for (int k = 0; k < 100; k++) /* 100 Mbit/s */
		patching_note_whole(&line, 100'000, 0, now += 8000);
	for (int k = 0; k < 1000; k++) /* Patches do not make it look fast. */
		patching_note_patch(&line, true, now += 100);
	assert_int_equal(reason_nearby(&line, now), PATCHING_SLOW_LINE);
	for (int k = 0; k < 1000; k++) /* 1 Gbit/s */
		patching_note_whole(&line, 100'000, 0, now += 800);
	assert_int_equal(reason_nearby(&line, now), PATCHING_NO_FAST_LINE);
}

static void test_a_peer_that_keeps_failing_gets_a_pause(void **state)
{
	struct patching_line line = {0};

	(void)state;
	for (int k = 0; k < 1000; k++)
		patching_note_patch(&line, k % 2, 1);
	for (uint32_t k = 0; k < PATCHING_FAILURES_MAX; k++) {
		assert_int_not_equal(reason_nearby(&line, 1), PATCHING_NO_PEER_FAILS);
		patching_note_patch(&line, false, 1);
	}
	assert_int_equal(reason_nearby(&line, PATCHING_PAUSE_USEC), PATCHING_NO_PEER_FAILS);
	assert_int_not_equal(reason_nearby(&line, PATCHING_PAUSE_USEC + 1), PATCHING_NO_PEER_FAILS);
}

/* ---- two replicas: A writes, and B keeps ---- */

constexpr uint32_t CHUNKS = 18; /* enough for manifest nodes */

static struct pair p;
static struct patch_request requests[64]; /* for patches, which nobody has answered */
static uint32_t requests_count;
static bool answers; /* with whole blocks, since these hands make no patches */

static void take_requests(struct bytes message)
{
	struct wire_message m;

	OK(wire_decode(message, &m));
	const struct patch_ask ask = m.patch_ask;

	while (patch_wire_next_request(&m.patch_ask.requests, &requests[requests_count]))
		assert_true(++requests_count < ARRAY_LEN(requests));
	if (answers)
		OK(pair_step(&p.a, &(struct event){.kind = EV_PATCH,
						   .peer = p.session,
						   .patch = {.stage = PATCH_ASKED, .ask = ask}}));
}

static void run(unsigned ticks)
{
	for (; ticks > 0; ticks--) {
		pair_wait(&p, SECOND_USEC / 10);
		while (p.queue_count) {
			const struct pair_message next = p.queue[0];
			const bool is_ask = next.at[0] == WIRE_PATCH_ASK;

			if (is_ask)
				take_requests((struct bytes){next.at, next.len});
			next.to->deaf = is_ask;
			assert_true(pair_run_one(&p));
			next.to->deaf = false;
		}
	}
}

static void connect_with(bool is_far, uint64_t features)
{
	p.b.is_far = is_far;
	pair_link(&p);
	OK(pair_step(&p.b, &(struct event){
				   .kind = EV_FEATURES, .peer = p.session, .features = features}));
	run(30);
}

static void start(bool is_far, uint64_t features)
{
	auto_wr contents = {0};

	pair_init(&p, ROLE_WRITER);
	pair_run(&p);
	pair_unlink(&p);
	OK(pair_step(&p.b,
		     &(struct event){.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}}));
	for (uint32_t k = 0; k < CHUNKS * (PAIR_CHUNK / 4); k++)
		wr_u32(&contents, k);
	(void)pair_put(&p.a, "file", wr_view(&contents));
	requests_count = 0;
	answers = true;
	connect_with(is_far, features);
	assert_int_equal(requests_count, 0); /* A new file has no bases. */
}

/* Return the block at a depth with which A's current version begins. */
static struct hash first_block(uint8_t depth)
{
	struct node_stat st;
	struct manifest m;
	struct shown file;
	struct entry entry;
	uint64_t at;

	OK(pair_lookup(&p.a, "file", &file));
	OK(node_stat(p.a.node, file.id, 0, &st));
	OK(manifest_decode(st.a.content, &m));
	OK(mapping_at_depth(p.a.kv, &m, 0, depth, &entry, &at));
	return entry.name;
}

static void edit(uint32_t number)
{
	pair_edit(&p.a, "file", (struct bytes){(const uint8_t *)&number, sizeof(number)});
	run(30);
}

static void assert_requested(struct hash name, struct hash base)
{
	for (const struct patch_request *r = requests; r < requests + requests_count; r++) {
		if (memcmp(&r->name, &name, sizeof(name)) != 0)
			continue;
		assert_memory_equal(&r->bases.at[0], &base, sizeof(base));
		return;
	}
	fail_msg("the block was not requested as a patch");
}

static bool keeper_has(struct hash name)
{
	return mapping_has(p.b.kv, &name) == ERR_OK;
}

static void test_the_bases_are_the_blocks_of_the_last_version(void **state)
{
	(void)state;
	start(true, FEATURES_ANNOUNCED);
	for (uint32_t k = 1; k < 4; k++) {
		const struct hash chunk = first_block(0), node = first_block(1);

		edit(k);
		assert_requested(first_block(0), chunk);
		assert_requested(first_block(1), node);
		assert_true(keeper_has(first_block(0)));
	}
	pair_fini(&p);
}

static void test_missed_versions_are_no_bases(void **state)
{
	(void)state;
	start(true, FEATURES_ANNOUNCED);
	const struct hash chunk = first_block(0);

	pair_unlink(&p);
	for (uint32_t k = 1; k < 10; k++)
		edit(k);
	connect_with(true, FEATURES_ANNOUNCED);
	assert_requested(first_block(0), chunk);
	pair_fini(&p);
}

static void test_whole_blocks_nearby_and_from_older_members(void **state)
{
	(void)state;
	for (int is_far = 0; is_far < 2; is_far++) {
		start(is_far, is_far ? FEATURES_ANNOUNCED & ~FEATURE_PATCHES : FEATURES_ANNOUNCED);
		edit(1);
		assert_int_equal(requests_count, 0);
		assert_true(keeper_has(first_block(0)));
		pair_fini(&p);
	}
}

static enum err tell_keeper(enum patch_stage stage, struct hash name)
{
	return pair_step(&p.b,
			 &(struct event){.kind = EV_PATCH,
					 .peer = p.session,
					 .patch = {.stage = stage, .name = name, .bytes = 200}});
}

static void test_one_patch_for_each_request_and_then_the_whole_block(void **state)
{
	(void)state;
	start(true, FEATURES_ANNOUNCED);
	assert_int_equal(tell_keeper(PATCH_CAME, first_block(0)), ERR_NOENT);
	answers = false;
	edit(1);
	const struct hash node = first_block(1);

	assert_false(keeper_has(node));
	OK(tell_keeper(PATCH_CAME, node));
	assert_int_equal(tell_keeper(PATCH_CAME, node), ERR_NOENT);
	OK(tell_keeper(PATCH_FAILED, node));
	assert_int_equal(tell_keeper(PATCH_CAME, node), ERR_NOENT);
	run(1);
	assert_true(keeper_has(node));
	pair_fini(&p);
}

static void test_a_patch_longer_than_its_block_is_not_taken(void **state)
{
	(void)state;
	start(true, FEATURES_ANNOUNCED);
	answers = false;
	edit(1);
	struct event ev = {
		.kind = EV_PATCH,
		.peer = p.session,
		.patch = {.stage = PATCH_CAME, .name = first_block(1), .bytes = CHUNK_BYTES_MAX}};

	assert_int_equal(pair_step(&p.b, &ev), ERR_NOENT);
	run(1);
	assert_true(keeper_has(ev.patch.name));
	pair_fini(&p);
}

static void test_a_rate_limit_counts_only_the_patch(void **state)
{
	(void)state;
	pair_init(&p, ROLE_WRITER);
	pair_run(&p);
	struct ratelimit *limit = supply_pace(p.a.node->supply, RATELIMIT_LAN);

	ratelimit_set(limit, SECOND_USEC); /* A byte takes a microsecond. */
	ratelimit_spend(limit, 100'000, p.now);
	const uint64_t before = limit->ready_usec;

	OK(pair_step(
		&p.a,
		&(struct event){.kind = EV_PATCH,
				.peer = p.session,
				.patch = {.stage = PATCH_SENT, .bytes = 4000, .stored = 100'000}}));
	assert_int_equal(before - limit->ready_usec, 96'000);
	pair_fini(&p);
}

static void test_the_work_for_one_peer_is_limited(void **state)
{
	uint32_t blocks = 0;

	(void)state;
	pair_init(&p, ROLE_READER);
	pair_run(&p);
	while (blocks < 10'000 && node_pieces_charge_patch(p.a.node, p.session, CHUNK_BYTES_MAX))
		blocks++;
	assert_in_range(blocks, 2000, 2100); /* 1 GiB */
	pair_wait(&p, SECOND_USEC);
	OK(pair_step(&p.a, &(struct event){.kind = EV_TICK}));
	assert_true(node_pieces_charge_patch(p.a.node, p.session, CHUNK_BYTES_MAX));
	pair_fini(&p);
}

static bool holds_key(const struct side *s, uint32_t epoch)
{
	return roster_holds_key(p.a.node->roster, &s->config.device.pub, epoch);
}

static void test_who_holds_a_key(void **state)
{
	uint32_t epochs[3] = {ROSTER_FIRST_EPOCH};
	struct side *former[2];

	(void)state;
	pair_init(&p, ROLE_HELPER);
	pair_run(&p);
	assert_false(node_pieces_shares_key(p.a.node, p.session, ROSTER_FIRST_EPOCH));
	for (size_t k = 0; k < ARRAY_LEN(former); k++) {
		former[k] = pair_add(&p, k ? "second" : "first");
		pair_let_in(&p.a, former[k], ROLE_READER);
		assert_true(node_pieces_shares_key(p.a.node, p.session, epochs[k]));
		pair_unlink(&p);
		OK(pair_step(&p.a,
			     &(struct event){.kind = EV_ADMIT,
					     .member = {MEMBER_REMOVE, former[k]->config.device.pub,
							ROLE_NONE}}));
		epochs[k + 1] = roster_epoch(p.a.node->roster);
	}
	struct side *late = pair_add(&p, "late");

	pair_let_in(&p.a, late, ROLE_READER); /* It gets the middle key through a link. */
	for (size_t k = 0; k < ARRAY_LEN(epochs); k++) {
		assert_true(holds_key(late, epochs[k]) && holds_key(&p.a, epochs[k]));
		assert_false(holds_key(former[1], epochs[k]) || holds_key(&p.b, epochs[k]));
	}
	assert_false(holds_key(late, epochs[2] + 1));
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_reasons),
		cmocka_unit_test(test_only_busy_time_measures_a_line),
		cmocka_unit_test(test_a_peer_that_keeps_failing_gets_a_pause),
		cmocka_unit_test(test_the_bases_are_the_blocks_of_the_last_version),
		cmocka_unit_test(test_missed_versions_are_no_bases),
		cmocka_unit_test(test_whole_blocks_nearby_and_from_older_members),
		cmocka_unit_test(test_one_patch_for_each_request_and_then_the_whole_block),
		cmocka_unit_test(test_a_patch_longer_than_its_block_is_not_taken),
		cmocka_unit_test(test_a_rate_limit_counts_only_the_patch),
		cmocka_unit_test(test_the_work_for_one_peer_is_limited),
		cmocka_unit_test(test_who_holds_a_key),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
