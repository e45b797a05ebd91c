// SPDX-License-Identifier: MIT
/* test_backlog.c - a keeper behind a slow line gets small files first, and confirms file by file */
#include "base/cleanup.h"
#include "pair.h"
#include "replica/node_impl.h"
#include "replica/transfer/gate.h"
#include "replica/transfer/mapping.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above. */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define KIB 1024U
#define RATE (UINT64_C(512) * KIB) /* of the laptop's uplink */
#define FILES_MAX 20000
#define SMALL (8 * KIB)
#define VIDEO (4096 * KIB)

static struct pair pair;
static struct side *const laptop = &pair.a, *const keeper = &pair.b;
static struct file {
	struct inode_id id;
	uint32_t first_block, end_block; /* among those of the laptop */
	bool was_confirmed;
} files[FILES_MAX + 8];
static uint32_t files_count;

/* Let time pass on a link whose round trip takes 40 ms. */
static void pass(unsigned seconds)
{
	for (unsigned k = 0; k < 50 * seconds; k++) {
		uint32_t in_flight = pair.queue_count;

		pair_wait(&pair, 20000);
		while (in_flight--)
			(void)pair_run_one(&pair);
		while (node_deadline(laptop->node) <= pair.now ||
		       node_deadline(keeper->node) <= pair.now)
			pair_wait(&pair, 1);
	}
}

static void limit_uplink(uint64_t rate)
{
	OK(pair_step(laptop, &(struct event){.kind = EV_POLICY, .policy.up = {rate, rate}}));
}

static int set_up(void **state)
{
	const enum role role = *(enum role *)*state;
	struct event keep = {.kind = role == ROLE_HELPER ? EV_KEEP_HELPER : EV_KEEP,
			     .hold = {.inode = INODE_ROOT, .yes = true}};

	files_count = 0;
	pair_init_checkpoints(&pair, role, 1U << 30);
	keep.hold.helper = keeper->config.device.pub;
	OK(pair_step(role == ROLE_HELPER ? laptop : keeper, &keep));
	pair_meet(laptop, keeper);
	limit_uplink(RATE);
	pass(2);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	pair_fini(&pair);
	return 0;
}

static struct file *save(uint32_t size)
{
	static uint8_t data[VIDEO];
	struct file *file = &files[files_count++];
	char name[16];

	for (uint32_t at = 0; at < size; at += PAIR_CHUNK) {
		bytes_put_u32(data + at, files_count);
		bytes_put_u32(data + at + 4, at);
	}
	(void)snprintf(name, sizeof(name), "%u", files_count);
	*file = (struct file){.first_block = laptop->pieces_count};
	file->id = pair_put(laptop, name, (struct bytes){data, size});
	file->end_block = laptop->pieces_count;
	assert_true(file->end_block > file->first_block);
	return file;
}

static void save_offline(uint32_t count)
{
	pair_unlink(&pair);
	while (count--)
		(void)save(SMALL);
	pair_link(&pair);
}

static bool has_arrived(const struct file *file)
{
	for (uint32_t k = file->first_block; k < file->end_block; k++)
		if (mapping_has(keeper->kv, &laptop->pieces[k].name))
			return false;
	return true;
}

static bool is_confirmed(const struct file *file)
{
	return node_holds(laptop->node, file->id, &keeper->config.device.pub) == COPY_PROMISED;
}

/* Check that the promise is true, also as release 0.4.0 reads it, and has taken nothing back.
 * Return the number of confirmed files. */
static uint32_t check_promise(void)
{
	const struct device_id *device = &keeper->config.device.pub;
	const struct ack_promise *p = stable_promise_of(laptop->node->stable, device);
	const struct holding_rule all = {NULL, NULL};
	uint32_t count = 0;

	assert_non_null(p);
	for (struct file *f = files; f < files + files_count; f++) {
		const bool is = is_confirmed(f);

		assert_true(is || !f->was_confirmed);
		f->was_confirmed = is;
		count += is;
		if (has_arrived(f))
			continue;
		assert_false(is);
		assert_false(keepers_last_promise_covers(laptop->node->keepers, device, f->id));
		assert_true(ack_excludes(p, f->id) ||
			    !holding_was_under(laptop->node->view, f->id, &all, p->through));
	}
	return count;
}

static void assert_is_only_behind(void)
{
	struct node_keeping k;
	struct inode_id missed;

	node_keeping(laptop->node, &k);
	assert_int_equal(k.complete + k.current, 0);
	assert_int_equal(node_missed(laptop->node, &keeper->config.device.pub, &missed, 1), 0);
	assert_int_equal(stable_withdrawals(laptop->node->stable), 0);
}

static void finish(void)
{
	limit_uplink(0);
	for (int k = 0; k < 100 && !keepers_current(laptop->node->keepers, true); k++)
		pass(1);
	assert_int_equal(check_promise(), files_count);
	assert_int_equal(keepers_current(laptop->node->keepers, true), 1);
}

static void test_a_save_overtakes_videos(void **state)
{
	(void)state;
	(void)save(SMALL);
	pass(2);
	assert_int_equal(check_promise(), 1);
	(void)save(VIDEO);
	(void)save(VIDEO);
	pass(1);
	const struct file *thesis = save(100 * KIB);

	pass(5);
	assert_true(is_confirmed(thesis));
	assert_int_equal(check_promise(), 2);
	assert_is_only_behind();
	finish();
}

static void test_a_backlog_of_many_files(void **state)
{
	uint32_t arrived = 0;

	(void)state;
	save_offline(getenv("PEERFS_FULL") ? FILES_MAX : 2500);
	pass(3);
	const struct file *thesis = save(100 * KIB), *photo = save(600 * KIB);

	pass(5);
	assert_true(is_confirmed(thesis));
	(void)check_promise();
	pass(10);
	for (uint32_t k = 0; k < files_count; k++)
		arrived += has_arrived(&files[k]);
	pass(5);
	assert_true(is_confirmed(photo));
	/* A helper also fetches blocks in its own order, and those wait for their check. */
	assert_in_range(check_promise(),
			mirror_is_helper(&keeper->node->mirror) ? arrived / 2 : arrived,
			files_count - KEEPERS_EXCLUSIONS_MAX);
	assert_true(arrived > 500);
	assert_is_only_behind();
	finish();
}

/* The laptop seems to leave: the keeper's only peer no longer has the missing blocks. */
static void test_a_failed_backlog_takes_nothing_back(void **state)
{
	(void)state;
	save_offline(KEEPERS_EXCLUSIONS_MAX + 400);
	pass(3);
	assert_true(check_promise() > 0);
	for (const struct pair_piece *p = laptop->pieces; p < laptop->pieces + laptop->pieces_count;
	     p++)
		if (mapping_has(keeper->kv, &p->name))
			OK(gate_forget_damaged(laptop->kv, &p->name));
	pass(4);
	assert_int_equal(keepers_current(laptop->node->keepers, false), 1);
	assert_in_range(check_promise(), 1, 399);
}

static void test_an_old_version_confirms_no_new_one(void **state)
{
	static uint8_t data[VIDEO / 2];
	struct file *photo = save(VIDEO / 2);

	(void)state;
	pass(1);
	for (uint32_t at = 0; at < sizeof(data); at += PAIR_CHUNK)
		bytes_put_u32(data + at, ~at);
	photo->first_block = laptop->pieces_count;
	pair_edit(laptop, "1", BYTES_OF(data));
	photo->end_block = laptop->pieces_count;
	for (int k = 0; k < 8; k++) {
		pass(1);
		(void)check_promise();
	}
	finish();
}

static void test_a_damaged_base_is_not_repeated(void **state)
{
	const struct file *lost = save(SMALL);
	struct event ev = {.kind = EV_DAMAGED, .piece.name = laptop->pieces[0].name};

	(void)state;
	pass(2);
	(void)save(VIDEO);
	pass(2);
	assert_true(is_confirmed(lost));
	OK(gate_forget_damaged(laptop->kv, &ev.piece.name));
	OK(mapping_piece(keeper->kv, &ev.piece.name, &ev.piece.addr, &ev.piece.kind,
			 &ev.piece.stored));
	OK(pair_step(keeper, &ev));
	for (int k = 0; k < 10; k++) {
		pass(1);
		assert_false(is_confirmed(lost));
	}
}

static void test_an_interim_part_waits_for_the_bucket(void **state)
{
	struct event policy = {.kind = EV_POLICY, .policy.bucket.is_used = true};

	(void)state;
	OK(pair_step(keeper, &policy));
	(void)save(VIDEO);
	(void)save(VIDEO);
	const struct file *thesis = save(100 * KIB);

	pass(4);
	assert_true(has_arrived(thesis) && !is_confirmed(thesis));
	for (int k = 0; k < 3; k++) {
		policy.policy.bucket.ticket = node_bucket_ticket(keeper->node);
		OK(pair_step(keeper, &policy));
		pass(2);
	}
	assert_true(is_confirmed(thesis));
	assert_true(check_promise() < files_count);
}

/* Encode the helper's present promise as a writer sends it. */
static void encode_promise(struct wr *ret)
{
	const struct ack_promise *p = stable_own_promise(keeper->node->stable);
	struct wire_message m = {.type = WIRE_KEEP_PROMISE};
	uint8_t signature[SIG_LEN];
	auto_wr through = {0};

	ack_promise_get_signature(p, signature);
	vector_encode(&through, p->through);
	m.keep.generation = spread_at(laptop->node->spread, 0)->keep.generation;
	m.keep.signature = BYTES_OF(signature);
	m.keep.through = wr_view(&through);
	wire_encode(ret, &m);
}

static void assert_is_refused(const struct wr *promise)
{
	const struct ack_promise *own = stable_own_promise(keeper->node->stable);
	const uint64_t tag = ack_promise_tag(own);

	pair_send(keeper, wr_view(promise));
	assert_true(pair_run_one(&pair));
	OK(keeper->last);
	assert_true(ack_promise_tag(own) == tag);
}

static void test_a_lagging_writer_cannot_take_a_promise_back(void **state)
{
	auto_wr base = {0};
	auto_wr interim = {0};

	(void)state;
	(void)save(SMALL);
	pass(2);
	encode_promise(&base);
	for (int k = 0; k < 80; k++)
		(void)save(64 * KIB);
	pass(3);
	encode_promise(&interim);
	const uint32_t confirmed = check_promise();

	pass(5);
	assert_in_range(check_promise(), confirmed + 1, files_count - 1);
	assert_is_refused(&interim);
	assert_is_refused(&base);
	finish();
	assert_is_refused(&base);
}

#define TEST(function, role) {#function " on a " #role, function, set_up, tear_down, &(role)}

int main(void)
{
	static enum role member = ROLE_WRITER, helper = ROLE_HELPER;
	const struct CMUnitTest tests[] = {
		TEST(test_a_save_overtakes_videos, member),
		TEST(test_a_save_overtakes_videos, helper),
		TEST(test_a_backlog_of_many_files, member),
		TEST(test_a_backlog_of_many_files, helper),
		TEST(test_a_failed_backlog_takes_nothing_back, member),
		TEST(test_an_old_version_confirms_no_new_one, member),
		TEST(test_an_old_version_confirms_no_new_one, helper),
		TEST(test_a_damaged_base_is_not_repeated, member),
		TEST(test_a_damaged_base_is_not_repeated, helper),
		TEST(test_an_interim_part_waits_for_the_bucket, member),
		TEST(test_an_interim_part_waits_for_the_bucket, helper),
		TEST(test_a_lagging_writer_cannot_take_a_promise_back, helper),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
