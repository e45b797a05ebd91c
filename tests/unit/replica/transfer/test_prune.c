// SPDX-License-Identifier: MIT
/*
 * test_prune.c - garbage collection on a helper
 *
 * A is an admin and B a writer, unless a test says otherwise.  The fixture has one link at a time,
 * so the two are never connected to the helper together.
 */
#include "brakefix.h"
#include "replica/node_impl.h"
#include "replica/parts/gc/node_lists.h"

#define CHUNKS 40 /* enough for a manifest with nodes */
#define JUNK 20

struct world {
	struct pair p;
	struct side *a, *b, *helper;
};

static void rest(struct pair *p)
{
	for (int k = 0; k < 3; k++) {
		pair_run(p);
		pair_wait(p, SECOND_USEC);
	}
	pair_run(p);
}

static void meet(struct side *x, struct side *y)
{
	pair_meet(x, y);
	rest(x->pair);
}

static void step(struct side *s, struct event ev)
{
	ev.peer = s->pair->session;
	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

static void put(struct side *s, const char *name, uint32_t chunks)
{
	struct wr content = {0};

	for (uint32_t k = 0; k < chunks * (PAIR_CHUNK / 4); k++)
		wr_u32(&content, k << 8 | (uint8_t)name[0]);
	(void)pair_put(s, name, wr_view(&content));
	wr_fini(&content);
	pair_run(s->pair);
}

static uint32_t blocks(struct side *s)
{
	struct hash after = {{0}};
	struct wr names = {0};

	assert_int_equal(mapping_pieces(s->kv, &after, UINT32_MAX, &names), ERR_OK);
	const uint32_t count = (uint32_t)(names.len / HASH_LEN);
	wr_fini(&names);
	return count;
}

static struct hash junk(uint32_t number)
{
	struct hash name;

	hash_blake((struct bytes){(const uint8_t *)&number, sizeof(number)}, &name);
	return name;
}

/* Give a device blocks that no version has. */
static void add_junk(struct side *s, uint32_t count)
{
	static const uint8_t sealed[100];

	for (uint32_t k = 0; k < count; k++) {
		const struct hash name = junk(k);
		const uint64_t addr = pair_pack(s, SEAL_CHUNK, &name, BYTES_OF(sealed));
		assert_int_equal(mapping_put_piece(s->kv, &name, SEAL_CHUNK, addr, 100), ERR_OK);
	}
}

static void world_init(struct world *w, enum role of_b)
{
	pair_init(&w->p, of_b);
	w->a = &w->p.a;
	w->b = &w->p.b;
	w->helper = pair_add(&w->p, "helper");
	pair_let_in(w->a, w->helper, ROLE_HELPER);
	meet(w->a, w->b);
	meet(w->a, w->helper);
	pair_wait(&w->p, PRUNE_GAP_USEC); /* its first round finds nothing to do */
}

static void begin_round(struct world *w)
{
	pair_unlink(&w->p);
	step(w->helper, (struct event){.kind = EV_COLLECT_HELPERS});
	step(w->helper, (struct event){.kind = EV_TICK});
}

static enum prune_wait waits_for(struct world *w, struct side *s)
{
	return node_lists_waits_for(w->helper->node, &s->config.device.pub);
}

static struct node_lists_report report(struct world *w)
{
	struct node_lists_report r;

	node_lists_report(w->helper->node, &r);
	return r;
}

/* Return the filter that the helper's round asks for, empty. */
static struct wire_message empty_list(struct world *w)
{
	static const uint8_t zeros[1u << BLOCK_FILTER_ORDER_MIN];
	const struct block_filter *live = &w->helper->node->mirror.prune->live;

	assert_int_equal(live->order, BLOCK_FILTER_ORDER_MIN);
	return (struct wire_message){.type = WIRE_LIST,
				     .list = {.salt = live->salt, .filter = BYTES_OF(zeros)}};
}

/* Connect a member whose only answer to the helper's request is this message. */
static void answer_with(struct world *w, struct side *s, const struct wire_message *m)
{
	pair_meet(s, w->helper);
	assert_true(pair_run_one(&w->p) && pair_run_one(&w->p)); /* the greetings */
	step(w->helper, (struct event){.kind = EV_BLOCK_LIST, .block_list = m});
	pair_unlink(&w->p);
	rest(&w->p);
}

static void collect(struct side *s)
{
	step(s, (struct event){.kind = EV_COLLECT,
			       .collect.request = {.older_than_ms = 0, .trust_clock = true}});
	pair_run(s->pair);
}

static void test_a_deleted_file_goes_when_nobody_retains_it(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, ROLE_WRITER);
	put(w.a, "stays", CHUNKS);
	const uint32_t live = blocks(w.helper);
	put(w.a, "goes", 2);
	assert_int_equal(pair_unlink_name(w.a, "goes"), ERR_OK);
	for (int k = 0; k < 6; k++) {
		meet(k & 1 ? w.b : w.a, w.helper);
		pair_wait(&w.p, ACK_GOSSIP_RELAY_USEC);
		rest(&w.p);
	}
	pair_unlink(&w.p);
	for (int k = 0; k < 2; k++) { /* B's history retains it in the first round */
		collect(k ? w.b : w.a);
		assert_int_equal(blocks(w.a), live);
		begin_round(&w);
		meet(w.a, w.helper);
		assert_int_equal(blocks(w.helper), live + 2);
		meet(w.b, w.helper);
		pair_unlink(&w.p);
	}
	assert_int_equal(blocks(w.helper), live);
	assert_int_equal(report(&w).freed_blocks, 2);
	meet(w.a, w.helper);
	assert_int_equal(blocks(w.helper), live);
	pair_fini(&w.p);
}

/* The file's tombstone still has its manifest, but the user has given up that version. */
static void test_a_requested_collection_reaches_the_helper(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, ROLE_READER);
	put(w.a, "goes", CHUNKS);
	assert_int_equal(pair_unlink_name(w.a, "goes"), ERR_OK);
	pair_run(&w.p);
	meet(w.a, w.b);
	pair_wait(&w.p, STABLE_SAY_USEC);
	meet(w.a, w.b);
	meet(w.a, w.helper);
	collect(w.a);
	assert_int_equal(blocks(w.a), 0);
	step(w.a, (struct event){.kind = EV_COLLECT_HELPERS});
	rest(&w.p);
	assert_int_equal(blocks(w.helper), 0);
	assert_int_equal(blocks(w.a), 0);

	put(w.a, "later", 2); /* the configured retention applies again */
	assert_int_equal(pair_unlink_name(w.a, "later"), ERR_OK);
	step(w.a, (struct event){.kind = EV_COLLECT_HELPERS});
	rest(&w.p);
	assert_int_equal(blocks(w.helper), 2);
	pair_fini(&w.p);
}

static void test_one_admin_is_enough_if_nobody_else_writes(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, ROLE_READER);
	put(w.a, "f", CHUNKS);
	add_junk(w.helper, JUNK);
	step(w.a, (struct event){.kind = EV_COLLECT_HELPERS});
	rest(&w.p);
	assert_int_equal(blocks(w.helper), blocks(w.a));
	assert_int_equal(report(&w).freed_bytes, JUNK * 100);
	assert_false(report(&w).busy);

	add_junk(w.helper, JUNK);
	pair_wait(&w.p, PRUNE_PERIOD_USEC);
	rest(&w.p);
	assert_int_equal(blocks(w.helper), blocks(w.a));
	pair_fini(&w.p);
}

static void test_a_false_list_drops_nothing_live(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, ROLE_WRITER);
	put(w.a, "f", CHUNKS);
	add_junk(w.helper, JUNK);
	begin_round(&w);
	struct wire_message m = empty_list(&w);
	m.list.salt++;
	answer_with(&w, w.b, &m);
	assert_int_equal(waits_for(&w, w.b), PRUNE_WAIT_OFFLINE);
	m.list.salt--;
	answer_with(&w, w.b, &m);
	assert_int_equal(waits_for(&w, w.b), PRUNE_WAIT_NONE);
	assert_int_equal(blocks(w.helper), blocks(w.a) + JUNK);
	meet(w.a, w.helper);
	assert_int_equal(blocks(w.helper), blocks(w.a));
	pair_fini(&w.p);
}

/* B wrote the file and lies.  A has never read its manifest, so it fetches the nodes. */
static void test_an_admin_without_the_manifest(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, ROLE_WRITER);
	meet(w.b, w.helper);
	put(w.b, "f", CHUNKS);
	add_junk(w.helper, JUNK);
	begin_round(&w);
	const struct wire_message m = empty_list(&w);
	answer_with(&w, w.b, &m);
	meet(w.a, w.helper);
	assert_int_equal(report(&w).freed_blocks, JUNK);
	assert_int_equal(blocks(w.helper), blocks(w.b));
	assert_int_equal(blocks(w.a), blocks(w.b) - CHUNKS);
	assert_true(blocks(w.a) > 0);
	pair_fini(&w.p);
}

static void test_a_cache_fetches_no_nodes_if_an_admin_has_them(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, ROLE_WRITER);
	put(w.a, "f", CHUNKS);
	add_junk(w.helper, JUNK);
	begin_round(&w);
	meet(w.b, w.helper);
	meet(w.a, w.helper);
	assert_int_equal(blocks(w.helper), blocks(w.a));
	assert_int_equal(blocks(w.b), 0);
	pair_fini(&w.p);
}

static void test_an_unread_node_counts_only_if_it_is_stored(void **state)
{
	const struct hash stored = junk(0), lost = junk(JUNK);
	struct world w;

	(void)state;
	world_init(&w, ROLE_READER);
	add_junk(w.helper, JUNK);
	begin_round(&w);
	struct wire_message m = empty_list(&w);
	m.list.unread = BYTES_OF(stored.b);
	for (int k = 0; k < 2; k++)
		answer_with(&w, w.a, &m);
	assert_int_equal(blocks(w.helper), JUNK);
	m.list.unread = BYTES_OF(lost.b);
	answer_with(&w, w.a, &m);
	assert_int_equal(blocks(w.helper), 0);
	pair_fini(&w.p);
}

static void test_blocks_before_their_bundle_and_after_a_list(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, ROLE_WRITER);
	meet(w.b, w.helper);
	w.b->hold_bundles = true;
	put(w.b, "early", 3);
	assert_int_equal(blocks(w.helper), 3);
	begin_round(&w);
	meet(w.b, w.helper);
	put(w.b, "late", 2);
	meet(w.a, w.helper);
	assert_int_equal(report(&w).rounds, 1);
	assert_int_equal(blocks(w.helper), 5);
	pair_fini(&w.p);
}

/* After its list, a writer fetches one block for a restore and offers another.  A third is stored
 * on it, where deduplication may reuse it at any time. */
static void test_garbage_that_becomes_live_again(void **state)
{
	const struct hash stored = junk(0), wanted = junk(1), offered = junk(2);
	struct world w;

	(void)state;
	world_init(&w, ROLE_WRITER);
	add_junk(w.helper, JUNK);
	meet(w.b, w.helper);
	add_junk(w.b, 1);
	step(w.helper, (struct event){.kind = EV_COLLECT_HELPERS});
	rest(&w.p);
	assert_int_equal(waits_for(&w, w.b), PRUNE_WAIT_NONE);
	step(w.helper, (struct event){.kind = EV_WANT, .names = {.at = wanted.b, .count = 1}});
	step(w.helper, (struct event){.kind = EV_OFFER, .names = {.at = offered.b, .count = 1}});
	meet(w.a, w.helper);
	assert_int_equal(blocks(w.helper), 3);
	assert_int_equal(mapping_has(w.helper->kv, &stored), ERR_OK);
	assert_int_equal(mapping_has(w.helper->kv, &wanted), ERR_OK);
	assert_int_equal(mapping_has(w.helper->kv, &offered), ERR_OK);
	pair_fini(&w.p);
}

static void test_a_list_waits_for_the_bundles_and_the_roster(void **state)
{
	struct vector *ahead = vector_new(&(struct where){.inc = 7, .seq = 1}, 1);
	struct wire_message m = {.type = WIRE_LIST_ASK, .list_ask.order = BLOCK_FILTER_ORDER_MIN};
	struct world w;

	(void)state;
	world_init(&w, ROLE_WRITER);
	rest(&w.p);
	for (int k = 0; k < 3; k++) {
		struct wr held = {0};

		vector_encode(&held, k == 0 ? ahead : NULL);
		m.list_ask.held = wr_view(&held);
		prune_membership(w.a->node->roster, &m.list_ask.membership);
		m.list_ask.membership.b[0] ^= k == 1;
		const uint32_t sent = w.a->did[ACT_SEND];
		step(w.a, (struct event){.kind = EV_BLOCK_LIST, .block_list = &m});
		pair_run(&w.p);
		assert_int_equal(w.a->did[ACT_SEND] - sent, k == 2);
		wr_fini(&held);
	}
	vector_unref(ahead);
	pair_fini(&w.p);
}

static void test_an_absent_writer_blocks_until_it_is_retired(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, ROLE_WRITER);
	add_junk(w.helper, JUNK);
	begin_round(&w);
	meet(w.a, w.helper);
	assert_int_equal(waits_for(&w, w.b), PRUNE_WAIT_OFFLINE);
	assert_false(report(&w).busy);
	assert_int_equal(blocks(w.helper), JUNK);
	meet(w.a, w.helper);
	step(w.a,
	     (struct event){.kind = EV_ADMIT,
			    .member = {.what = MEMBER_RETIRE, .subject = w.b->config.device.pub}});
	rest(&w.p);
	assert_int_equal(blocks(w.helper), 0);
	pair_fini(&w.p);
}

static void test_a_restart_forgets_the_lists(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, ROLE_WRITER);
	put(w.a, "f", 2);
	begin_round(&w);
	meet(w.a, w.helper);
	pair_unlink(&w.p);
	pair_stop(w.helper);
	pair_start(w.helper);
	add_junk(w.helper, JUNK);
	pair_wait(&w.p, PRUNE_GAP_USEC);
	meet(w.b, w.helper);
	assert_int_equal(waits_for(&w, w.a), PRUNE_WAIT_OFFLINE);
	assert_int_equal(blocks(w.helper), 2 + JUNK);
	meet(w.a, w.helper);
	assert_int_equal(blocks(w.helper), 2);
	pair_fini(&w.p);
}

static void test_dropped_blocks_are_fetched_again_only_for_writers(void **state)
{
	const struct hash name = junk(0);
	struct world w;

	(void)state;
	world_init(&w, ROLE_READER);
	add_junk(w.helper, JUNK);
	begin_round(&w);
	meet(w.a, w.helper);
	for (int k = 0; k < 2; k++) {
		meet(k ? w.a : w.b, w.helper);
		step(w.helper,
		     (struct event){.kind = EV_OFFER, .names = {.at = name.b, .count = 1}});
		assert_int_equal(fetch_is_wanted(w.helper->node->fetch, &name), k);
	}
	pair_fini(&w.p);
}

/* The helper stores a small part of the folder, and every tick finds its disk full. */
static void test_a_full_helper_of_a_large_folder(void **state)
{
	struct world w;

	(void)state;
	world_init(&w, ROLE_READER);
	rest(&w.p);
	add_junk(w.a, 5000);
	add_junk(w.helper, 10);
	for (uint32_t k = 0; k < JUNK; k++) {
		const struct hash name = junk(5000 + k);
		assert_int_equal(mapping_put_piece(w.helper->kv, &name, SEAL_CHUNK, 0, 1), ERR_OK);
	}
	const size_t journal = w.helper->journal.len;
	step(w.helper, (struct event){.kind = EV_COLLECT_HELPERS});
	for (int k = 0; k < 100 && !report(&w).rounds; k++) {
		step(w.helper, (struct event){.kind = EV_TICK, .tick.full = true});
		step(w.a, (struct event){.kind = EV_TICK});
		while (pair_run_one(&w.p))
			continue;
		w.p.now += SECOND_USEC / 100;
	}
	assert_in_range(blocks(w.helper), 10, 13);
	assert_int_equal(w.helper->journal.len, journal);
	pair_fini(&w.p);
}

/* The author is revoked, so the helper has the only copy that an admin can still accept. */
static void test_a_quarantined_version_stays(void **state)
{
	struct node_aside held[4];
	struct world w;

	(void)state;
	world_init(&w, ROLE_WRITER);
	meet(w.b, w.helper);
	put(w.b, "f", CHUNKS);
	const uint32_t all = blocks(w.helper);

	step(w.a,
	     (struct event){.kind = EV_ADMIT,
			    .member = {.what = MEMBER_REMOVE, .subject = w.b->config.device.pub}});
	meet(w.a, w.helper);
	assert_int_equal(aside(w.a, held), 1);
	add_junk(w.helper, JUNK);
	step(w.a, (struct event){.kind = EV_COLLECT_HELPERS});
	rest(&w.p);
	assert_int_equal(blocks(w.helper), all);
	pair_fini(&w.p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_deleted_file_goes_when_nobody_retains_it),
		cmocka_unit_test(test_a_requested_collection_reaches_the_helper),
		cmocka_unit_test(test_one_admin_is_enough_if_nobody_else_writes),
		cmocka_unit_test(test_a_false_list_drops_nothing_live),
		cmocka_unit_test(test_an_admin_without_the_manifest),
		cmocka_unit_test(test_a_cache_fetches_no_nodes_if_an_admin_has_them),
		cmocka_unit_test(test_an_unread_node_counts_only_if_it_is_stored),
		cmocka_unit_test(test_blocks_before_their_bundle_and_after_a_list),
		cmocka_unit_test(test_garbage_that_becomes_live_again),
		cmocka_unit_test(test_a_list_waits_for_the_bundles_and_the_roster),
		cmocka_unit_test(test_an_absent_writer_blocks_until_it_is_retired),
		cmocka_unit_test(test_a_restart_forgets_the_lists),
		cmocka_unit_test(test_dropped_blocks_are_fetched_again_only_for_writers),
		cmocka_unit_test(test_a_full_helper_of_a_large_folder),
		cmocka_unit_test(test_a_quarantined_version_stays),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
