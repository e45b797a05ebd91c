// SPDX-License-Identifier: MIT
/* test_receipts.c - needed blocks are dropped only when another device has read them */
#include "brakefix.h"
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/keeping/node_evict.h"
#include "replica/parts/keeping/node_receipts.h"
#include "replica/parts/keeping/node_vouch.h"
#include "replica/retention/evict.h"
#include "replica/transfer/gate.h"

#define CHUNKS 2

static struct pair p;
static struct side *const desk = &p.a, *const nas = &p.b;
static struct side *laptop;
static struct inode_id file;

static void step(struct side *s, struct event ev)
{
	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

static void hold(struct side *s, enum event_kind kind, struct inode_id id, bool yes)
{
	step(s, (struct event){.kind = kind, .hold = {id, .yes = yes, .bytes = UINT64_MAX}});
}

static void seconds(unsigned count)
{
	for (pair_run(&p); count--; pair_run(&p))
		pair_wait(&p, SECOND_USEC);
}

static void meet(struct side *x, struct side *y)
{
	pair_meet(x, y);
	seconds(20);
}

static uint64_t link_to(struct side *x, struct side *y)
{
	const uint64_t session = pair_connect(x, y);

	seconds(20);
	return session;
}

static struct inode_id put(struct side *s, const char *name)
{
	static uint8_t data[CHUNKS * PAIR_CHUNK];

	memset(data, name[0], sizeof(data));
	data[0] = 0;
	return pair_put(s, name, BYTES_OF(data));
}

/* The NAS keeps a file that the laptop has written.  Only the desktop and the NAS stay linked. */
static void start(void)
{
	pair_init(&p, ROLE_WRITER);
	laptop = pair_add(&p, "laptop");
	pair_let_in(desk, laptop, ROLE_WRITER);
	meet(desk, nas);
	hold(nas, EV_KEEP, INODE_ROOT, true);
	file = put(laptop, "f");
	meet(laptop, nas);
	meet(desk, nas);
}

static bool has_block(struct side *s, uint32_t number)
{
	return mapping_has(s->node->kv, &laptop->pieces[number].name) == ERR_OK;
}

/* Count the chunks of the first file. */
static unsigned chunks_on(struct side *s)
{
	return (unsigned)has_block(s, 0) + has_block(s, 1);
}

/* Change a byte of the first file's first chunk, which only a read can notice. */
static void corrupt(struct side *s)
{
	uint64_t addr;
	uint32_t len;
	uint8_t kind;

	assert_int_equal(mapping_piece(s->node->kv, &laptop->pieces[0].name, &addr, &kind, &len),
			 ERR_OK);
	s->packs.at[addr + len / 2] ^= 1;
}

static void overfill(struct side *s)
{
	step(s, (struct event){.kind = EV_POLICY,
			       .policy.cache = {.size = 1, .usage.stored = 1 << 20}});
}

static void evict(struct side *s)
{
	hold(s, EV_EVICT, INODE_ROOT, false);
	seconds(1);
}

/* ---- the table ---- */

enum keeper { HEALTHY, CORRUPT, HUNG, LEAVING, KEEPER_STATES };

static void check_cell(enum keeper keeper, bool is_history, bool is_relayed, bool is_automatic)
{
	static const unsigned left[] = {
		[HEALTHY] = 0, [CORRUPT] = 1, [HUNG] = CHUNKS, [LEAVING] = CHUNKS};

	start();
	if (is_history)
		assert_int_equal(pair_unlink_name(laptop, "f"), ERR_OK);
	(void)link_to(laptop, is_relayed ? desk : nas);
	if (keeper == CORRUPT)
		corrupt(nas);
	nas->hold_reads = keeper == HUNG;
	node_vouch_set_leaving(nas->node, keeper == LEAVING);
	(is_automatic ? overfill : evict)(laptop);
	seconds(90);
	assert_int_equal(chunks_on(laptop), left[keeper]);
	assert_int_equal(has_block(laptop, 0), keeper != HEALTHY);
	if (!is_automatic && !is_history)
		assert_int_equal(node_evict_lacked_copies(laptop->node), keeper != HEALTHY);
	pair_fini(&p);
}

static void only_verified_blocks_go(void **state)
{
	(void)state;
	for (enum keeper keeper = 0; keeper < KEEPER_STATES; keeper++)
		for (unsigned k = 0; k < 8; k++)
			check_cell(keeper, k & 1, k & 2, k & 4);
}

static void history_that_the_keeper_has_erased_stays(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 2; k++) {
		start();
		assert_int_equal(pair_unlink_name(laptop, "f"), ERR_OK);
		(void)link_to(laptop, k ? desk : nas);
		seconds(60);
		step(nas, (struct event){.kind = EV_COLLECT, .collect.request.trust_clock = true});
		seconds(2);
		assert_int_equal(chunks_on(nas), 0);
		nas->hold_reads = true;
		evict(laptop);
		assert_false(node_vouch_is_asked(nas->node)); /* its disk may sleep */
		assert_false(node_collect_is_busy(laptop->node));
		assert_int_equal(chunks_on(laptop), CHUNKS);
		pair_fini(&p);
	}
}

/* A member on 0.9.0 still connects to such a keeper, and answers in its place. */
static void a_keeper_that_is_too_old_gives_no_receipt(void **state)
{
	(void)state;
	start();
	(void)link_to(laptop, desk);
	nas->hold_reads = true;
	evict(laptop);
	const struct receipts_batch *batch = laptop->node->receipts.first;

	assert_int_equal(batch->phase, RECEIPTS_ASKED);
	const struct wire_message answer = {
		.type = WIRE_RECEIPT,
		.receipt = {.head = {laptop->config.device.pub, nas->config.device.pub,
				     batch->request.number},
			    .flags = 8}};

	step(laptop, (struct event){.kind = EV_KEEP_MESSAGE,
				    .peer = batch->request.session,
				    .keep_message = &answer});
	assert_int_equal(batch->phase, RECEIPTS_ASKED); /* It has no signature. */
	seconds(30);
	assert_null(laptop->node->receipts.first);
	assert_int_equal(chunks_on(laptop), CHUNKS);
	pair_fini(&p);
}

static void a_slow_disk_is_not_silent(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 4; k++) {
		const bool is_too_slow = k & 1;

		start();
		(void)link_to(laptop, k & 2 ? desk : nas);
		nas->hold_reads = true;
		evict(laptop);
		for (unsigned waited = 0; waited < (is_too_slow ? 660 : 90); waited += 5) {
			seconds(5);
			step(nas, (struct event){.kind = EV_BLOCKS_READ, .reading = NULL});
		}
		assert_int_equal(chunks_on(laptop), CHUNKS);
		assert_int_equal(node_evict_lacked_copies(laptop->node), is_too_slow);
		nas->hold_reads = false;
		seconds(1);
		assert_true(is_too_slow || chunks_on(laptop) == 0);
		pair_fini(&p);
	}
}

/* ---- who counts ---- */

static void as_many_receipts_as_copies(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 4; k++) {
		const uint8_t copies = k % 2 ? 2 : 1;

		start();
		hold(desk, EV_KEEP, INODE_ROOT, true);
		step(desk, (struct event){.kind = EV_COPIES, .hold.copies = copies});
		if (k / 2)
			assert_int_equal(pair_unlink_name(laptop, "f"), ERR_OK);
		(void)link_to(laptop, nas);
		corrupt(desk);
		evict(laptop);
		assert_int_equal(chunks_on(laptop), copies - 1);
		pair_fini(&p);
	}
}

/* The keeper has read both blocks, but something happens before it answers. */
static void a_receipt_is_judged_after_the_read(void **state)
{
	enum { NOTHING, STORE_FAILS, BLOCK_IS_LOST, RESIGNS, EVENTS };
	static const unsigned left[] = {0, CHUNKS, 1, CHUNKS};
	static struct vouch_reading reading;

	(void)state;
	for (unsigned event = 0; event < EVENTS; event++) {
		start();
		(void)link_to(laptop, nas);
		nas->hold_reads = true;
		evict(laptop);
		assert_true(node_vouch_next(nas->node, &reading));
		reading.blocks[0].is_intact = reading.blocks[1].is_intact = true;
		reading.store_works = event != STORE_FAILS;
		if (event == BLOCK_IS_LOST)
			assert_int_equal(
				gate_forget_damaged(nas->node->kv, &reading.blocks[0].name),
				ERR_OK);
		if (event == RESIGNS)
			hold(nas, EV_KEEP, INODE_ROOT, false);
		pair_forget(&p); /* the receipt overtakes the news */
		step(nas, (struct event){.kind = EV_BLOCKS_READ, .reading = &reading});
		while (receipts_delay_drops(&laptop->node->receipts))
			assert_true(pair_run_one(&p));
		step(laptop, (struct event){.kind = EV_TICK});
		assert_int_equal(chunks_on(laptop), left[event]);
		pair_fini(&p);
	}
}

static void history_is_not_left_to_a_helper_that_is_no_keeper(void **state)
{
	(void)state;
	start();
	struct side *helper = pair_add(&p, "helper");

	hold(nas, EV_KEEP, INODE_ROOT, false);
	assert_int_equal(pair_unlink_name(nas, "f"), ERR_OK);
	pair_let_in(desk, helper, ROLE_HELPER);
	meet(desk, nas);
	meet(nas, helper);
	assert_int_equal(chunks_on(helper), CHUNKS);
	overfill(nas);
	seconds(5);
	assert_int_equal(chunks_on(nas), CHUNKS);
	meet(nas, laptop);
	assert_int_equal(chunks_on(nas), 0);
}

/* The desktop keeps another file, and has this one only in its cache. */
static void cache_on_another_keeper(void)
{
	hold(desk, EV_KEEP, put(desk, "other"), true);
	hold(desk, EV_FETCH, file, true);
	(void)link_to(laptop, desk);
	assert_int_equal(chunks_on(desk), CHUNKS);
	corrupt(nas);
}

static void a_cached_copy_is_no_receipt(void **state)
{
	(void)state;
	start();
	cache_on_another_keeper();
	evict(laptop);
	assert_true(has_block(laptop, 0));
	assert_false(has_block(laptop, 1));
}

/* Two caches have the only copies of a version, and need space at every distance in time. */
static void two_devices_never_rely_on_each_other(void **state)
{
	(void)state;
	for (unsigned lead = 0; lead < 4; lead++) {
		start();
		hold(desk, EV_FETCH, file, true);
		hold(nas, EV_KEEP, INODE_ROOT, false);
		seconds(20);
		assert_int_equal(pair_unlink_name(desk, "f"), ERR_OK);
		seconds(20);
		node_collect_reclaim(desk->node, UINT64_MAX);
		while (!receipts_delay_drops(&desk->node->receipts))
			step(desk, (struct event){.kind = EV_TICK});
		for (unsigned k = 0; k < lead; k++)
			if (!pair_run_one(&p))
				(void)pair_read_blocks(nas);
		node_collect_reclaim(nas->node, UINT64_MAX);
		while (!receipts_delay_drops(&nas->node->receipts))
			step(nas, (struct event){.kind = EV_TICK});
		while (pair_run_one(&p) || pair_read_blocks(desk) || pair_read_blocks(nas))
			continue;
		seconds(2);
		assert_int_equal(chunks_on(nas), CHUNKS);
		assert_int_equal(chunks_on(desk), lead < 2 ? CHUNKS : 0);
		pair_fini(&p);
	}
}

static void a_relay_cannot_make_up_a_receipt(void **state)
{
	struct wire_message forged = {.type = WIRE_RECEIPT};
	struct hash names[CHUNKS];

	(void)state;
	start();
	const uint64_t session = link_to(laptop, desk);

	nas->hold_reads = true;
	evict(laptop);
	const struct receipts_batch *batch = laptop->node->receipts.first;

	forged.receipt = (struct receipt){
		.head = {laptop->config.device.pub, nas->config.device.pub, batch->request.number},
		.flags = RECEIPT_KEEPS,
		.intact = {3}};
	for (size_t k = 0; k < CHUNKS; k++)
		names[k] = batch->blocks[k].name;
	for (unsigned is_genuine = 0; is_genuine < 2; is_genuine++) {
		receipt_sign(&forged.receipt, (struct bytes){(const uint8_t *)names, sizeof(names)},
			     is_genuine ? &nas->config.device : &desk->config.device);
		step(laptop, (struct event){.kind = EV_KEEP_MESSAGE,
					    .peer = session,
					    .keep_message = &forged});
		seconds(1);
		assert_int_equal(chunks_on(laptop), is_genuine ? 0 : CHUNKS);
	}
}

static void a_receipt_ends_with_its_session_or_keeper(void **state)
{
	const struct receipts_terms terms = {.from = RECEIPTS_FROM_KEEPERS, .needed = 1};

	(void)state;
	for (unsigned resigns = 0; resigns < 2; resigns++) {
		start();
		const uint64_t session = link_to(laptop, nas);
		struct receipts_batch *batch = node_receipts_begin(
			laptop->node, &terms, BYTES_OF(laptop->pieces[0].name.b));

		receipts_start(batch);
		seconds(1);
		assert_true(receipts_suffice(batch, 0));
		if (resigns)
			hold(nas, EV_KEEP, INODE_ROOT, false);
		else
			pair_disconnect(&p, session);
		seconds(1);
		assert_false(receipts_suffice(batch, 0));
		receipts_end(batch);
		pair_fini(&p);
	}
}

/* ---- deferred evictions ---- */

static void an_eviction_waits_for_its_keeper(void **state)
{
	enum { NOTHING, DAMAGE, PIN, FETCH, EDIT, EVENTS };
	static const unsigned left[] = {0, 1, CHUNKS, CHUNKS, CHUNKS};

	(void)state;
	for (unsigned event = 0; event < EVENTS; event++) {
		start();
		evict(laptop);
		assert_int_equal(chunks_on(laptop), CHUNKS);
		assert_true(node_evict_is_deferred(laptop->node, file));
		assert_false(node_evict_lacked_copies(laptop->node));
		(void)put(laptop, "later");
		if (event == DAMAGE)
			corrupt(nas);
		if (event == PIN || event == FETCH)
			hold(laptop, event == PIN ? EV_PIN : EV_FETCH, INODE_ROOT, true);
		if (event == EDIT)
			pair_edit(laptop, "f", bytes_text("x"));
		pair_run(&p);
		hold(laptop, EV_PIN, INODE_ROOT, false);
		(void)link_to(laptop, nas);
		assert_int_equal(chunks_on(laptop), left[event]);
		assert_true(has_block(laptop, CHUNKS)); /* of the later file */
		assert_int_equal(node_evict_is_deferred(laptop->node, file), event == DAMAGE);
		nas->hold_reads = true;
		seconds(120);
		assert_false(node_vouch_is_asked(nas->node));
		pair_fini(&p);
	}
}

static void force_takes_a_promise_but_not_less(void **state)
{
	(void)state;
	start();
	(void)put(laptop, "unsent");
	hold(laptop, EV_EVICT, INODE_ROOT, true);
	seconds(1);
	assert_int_equal(chunks_on(laptop), 0);
	assert_true(has_block(laptop, CHUNKS));
}

static void requests_wait_for_each_other(void **state)
{
	(void)state;
	start();
	const struct inode_id other = put(laptop, "other");

	(void)link_to(laptop, nas);
	hold(laptop, EV_EVICT, file, false);
	hold(laptop, EV_EVICT, other, false);
	seconds(1);
	assert_int_equal(evict_freed(laptop->node->evict), laptop->packs.len);
}

/* ---- the order ---- */

static void evict_one_file(void)
{
	step(laptop, (struct event){.kind = EV_EVICT, .hold = {INODE_ROOT, .bytes = 1}});
	seconds(1);
}

static void use(struct inode_id id)
{
	seconds(1);
	assert_int_equal(pair_close(laptop, pair_open(laptop, id, false), false), ERR_OK);
}

static void third_copies_go_first(void **state)
{
	(void)state;
	for (uint64_t days_away = 0; days_away < 20; days_away += 10) {
		start();
		hold(desk, EV_KEEP, INODE_ROOT, true);
		seconds(20);
		pair_unlink(&p);
		pair_wait(&p, days_away * DAY_USEC);
		(void)put(laptop, "photo");
		meet(laptop, nas);
		use(file);
		evict_one_file();
		assert_int_equal(chunks_on(laptop), 0);
		assert_true(has_block(laptop, CHUNKS));
		assert_false(node_evict_has_ended_safety(laptop->node));
		evict_one_file();
		assert_false(has_block(laptop, CHUNKS));
		assert_true(node_evict_has_ended_safety(laptop->node));
		(void)link_to(desk, nas);
		assert_false(node_evict_has_ended_safety(laptop->node));
		pair_fini(&p);
	}
}

/* The desktop also keeps the newest file, but has no space for it until the queue is made. */
static void a_later_promise_changes_the_order(void **state)
{
	(void)state;
	start();
	const struct inode_id newest = put(laptop, "newest");

	(void)put(laptop, "oldest");
	(void)link_to(laptop, nas);
	step(desk, (struct event){.kind = EV_POLICY, .policy.cache.keep_free = 1});
	hold(desk, EV_KEEP, newest, true);
	seconds(20);
	use(file);
	use(newest);
	evict_one_file();
	assert_false(has_block(laptop, 2 * CHUNKS));
	step(desk, (struct event){.kind = EV_POLICY});
	seconds(20);
	evict_one_file();
	assert_int_equal(chunks_on(laptop), CHUNKS);
	assert_false(has_block(laptop, CHUNKS));
}

static void an_unsafe_folder_needs_no_warning(void **state)
{
	(void)state;
	start();
	(void)put(nas, "absent");
	meet(laptop, nas);
	evict_one_file();
	assert_int_equal(chunks_on(laptop), 0);
	assert_false(node_evict_has_ended_safety(laptop->node));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_verified_blocks_go),
		cmocka_unit_test(history_that_the_keeper_has_erased_stays),
		cmocka_unit_test(a_keeper_that_is_too_old_gives_no_receipt),
		cmocka_unit_test(a_slow_disk_is_not_silent),
		cmocka_unit_test(as_many_receipts_as_copies),
		cmocka_unit_test(a_receipt_is_judged_after_the_read),
		PAIR_STEPS_TEST(history_is_not_left_to_a_helper_that_is_no_keeper, &p),
		PAIR_STEPS_TEST(a_later_promise_changes_the_order, &p),
		PAIR_STEPS_TEST(a_cached_copy_is_no_receipt, &p),
		cmocka_unit_test(two_devices_never_rely_on_each_other),
		PAIR_STEPS_TEST(a_relay_cannot_make_up_a_receipt, &p),
		cmocka_unit_test(a_receipt_ends_with_its_session_or_keeper),
		cmocka_unit_test(an_eviction_waits_for_its_keeper),
		PAIR_STEPS_TEST(force_takes_a_promise_but_not_less, &p),
		PAIR_STEPS_TEST(requests_wait_for_each_other, &p),
		cmocka_unit_test(third_copies_go_first),
		PAIR_STEPS_TEST(an_unsafe_folder_needs_no_warning, &p),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
