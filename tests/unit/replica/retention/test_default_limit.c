// SPDX-License-Identifier: MIT
/* test_default_limit.c - what the default limit of the cache may evict, and what only a low disk
 * may */
#include "base/duration.h"
#include "brakefix.h"
#include "replica/node_impl.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/keeping/node_evict.h"
#include "replica/parts/keeping/node_share.h"

#define FILE_BYTES (4 * PAIR_CHUNK)
#define COUNT 8
#define ROOMY (UINT64_C(1) << 30)
#define TIGHT (2 * (uint64_t)FILE_BYTES) /* free bytes at which COUNT files exceed the limit */
#define KEEP_FREE (UINT64_C(10) << 20)

static struct pair p;
static struct side *const nas = &p.a, *const laptop = &p.b;
static uint64_t disk_bytes, keep_free; /* the laptop's store and free space together; its setting */
static uint32_t files_made;
static uint64_t shown_free; /* the most free space that the disk shows, as btrfs before a commit */
static struct disk_claim others;

static struct bytes new_contents(void)
{
	static uint8_t data[FILE_BYTES];
	static uint32_t state;

	for (size_t i = 0; i < sizeof(data); i++) {
		state = state * 1664525 + 1013904223;
		data[i] = (uint8_t)(state >> 24);
	}
	return BYTES_OF(data);
}

static uint64_t stored_bytes(void)
{
	struct hash name = {{0}};
	uint64_t sum = 0, addr;
	uint32_t stored;
	uint8_t kind;

	for (;;) {
		auto_wr next = {0};

		assert_int_equal(mapping_pieces(laptop->kv, &name, 1, &next), ERR_OK);
		if (!next.len)
			return sum;
		assert_int_equal(mapping_piece(laptop->kv, &name, &addr, &kind, &stored), ERR_OK);
		sum += stored;
	}
}

/* Let five seconds pass, in which the laptop measures its disk. */
static void rest(void)
{
	for (int k = 0; k < 10; k++) {
		const uint64_t stored = stored_bytes();
		struct event ev = {.kind = EV_POLICY, .policy.keep_ms = 30 * DAY_MS};

		ev.policy.cache = (struct cache_policy){
			.keep_free = keep_free,
			.usage = {.stored = stored,
				  .available =
					  MIN(disk_bytes - MIN(disk_bytes, stored), shown_free)},
			.disk = {.folders = 1, .others = others}};
		ev.policy.working_set = (struct working_set_policy){.window_ms = 30 * DAY_MS};
		assert_int_equal(pair_step(laptop, &ev), ERR_OK);
		pair_run(&p);
		pair_wait(&p, SECOND_USEC / 2);
		pair_run(&p);
	}
}

/* Let another program take all of the disk except so many bytes. */
static void leave_free(uint64_t bytes)
{
	disk_bytes = stored_bytes() + bytes;
	rest();
}

static void hold(struct side *s, enum event_kind kind, struct inode_id id, bool yes)
{
	struct event ev = {.kind = kind, .hold = {.inode = id, .yes = yes, .bytes = UINT64_MAX}};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
	rest();
}

static int start(void **state)
{
	(void)state;
	pair_init(&p, ROLE_WRITER);
	disk_bytes = ROOMY;
	keep_free = files_made = 0;
	shown_free = UINT64_MAX;
	others = (struct disk_claim){0};
	hold(nas, EV_KEEP, INODE_ROOT, true);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	pair_fini(&p);
	return 0;
}

static void put(struct side *writer, struct inode_id *ret, uint32_t count)
{
	char name[16];

	for (uint32_t k = 0; k < count; k++) {
		(void)snprintf(name, sizeof(name), "%u", files_made++);
		ret[k] = pair_put(writer, name, new_contents());
	}
	rest();
}

/* Call this after reading, which might prefetch the file. */
static void make_unsafe(void)
{
	struct inode_id file;

	put(nas, &file, 1);
}

static void read_files(const struct inode_id *files, uint32_t count)
{
	for (uint32_t k = 0; k < count; k++) {
		const uint64_t handle = pair_open(laptop, files[k], false);
		auto_wr got = {0};
		enum err e = ERR_AGAIN;

		for (int tries = 0; e == ERR_AGAIN && tries < 4; tries++) {
			e = pair_read(laptop, handle, 0, FILE_BYTES, 1, &got);
			pair_run(&p);
		}
		assert_int_equal(e, ERR_OK);
		assert_int_equal(pair_close(laptop, handle, false), ERR_OK);
		rest();
	}
}

static void fetch_files(const struct inode_id *files, uint32_t count)
{
	for (uint32_t k = 0; k < count; k++)
		hold(laptop, EV_FETCH, files[k], true);
}

static uint32_t count_local(const struct inode_id *files, uint32_t count)
{
	uint32_t whole = 0;

	for (uint32_t k = 0; k < count; k++) {
		struct node_stat st;
		uint64_t local;

		assert_int_equal(node_stat(laptop->node, files[k], 0, &st), ERR_OK);
		assert_int_equal(node_local_bytes(laptop->node, st.a.content, &local), ERR_OK);
		whole += local == FILE_BYTES;
	}
	return whole;
}

static void assert_within_limit(const struct inode_id *files)
{
	assert_in_range(count_local(files, COUNT), 1, COUNT / 2 + 1);
	assert_false(node_evict_has_ended_safety(laptop->node));
	assert_false(node_evict_has_undone_fetch(laptop->node));
}

static void a_safe_folder_stays_safe(void **state)
{
	struct inode_id read[COUNT], later[COUNT];

	(void)state;
	put(nas, read, COUNT);
	read_files(read, COUNT);
	leave_free(TIGHT);
	assert_int_equal(count_local(read, COUNT), COUNT);
	/* A new file on the keeper evicts nothing, until further reads exceed the limit. */
	make_unsafe();
	assert_int_equal(count_local(read, COUNT), COUNT);
	leave_free(ROOMY);
	put(nas, later, COUNT);
	read_files(later, COUNT);
	make_unsafe();
	leave_free(TIGHT);
	assert_true(count_local(read, COUNT) <= COUNT / 2);
}

static void read_files_of_an_unsafe_folder_go(void **state)
{
	struct inode_id read[COUNT];

	(void)state;
	put(nas, read, COUNT);
	read_files(read, COUNT);
	make_unsafe();
	leave_free(TIGHT);
	assert_within_limit(read);
}

static void a_folder_that_has_become_safe_again_stays_so(void **state)
{
	struct inode_id read[COUNT], absent;

	(void)state;
	put(nas, read, COUNT);
	read_files(read, COUNT);
	put(nas, &absent, 1);
	leave_free(TIGHT);
	assert_within_limit(read);
	leave_free(ROOMY);
	read_files(read, COUNT);
	read_files(&absent, 1);
	leave_free(TIGHT);
	assert_int_equal(count_local(read, COUNT), COUNT);
}

static void a_file_that_awaits_its_refresh_is_no_reason_to_evict(void **state)
{
	struct inode_id read[COUNT];

	(void)state;
	put(nas, read, COUNT);
	read_files(read, COUNT);
	assert_int_equal(pair_step(laptop, &(struct event){.kind = EV_USE, .open.inode = read[0]}),
			 ERR_OK);
	pair_edit(nas, "0", new_contents()); /* rest() gives the working set no room */
	rest();
	assert_int_equal(count_local(read, COUNT), COUNT - 1);
	leave_free(TIGHT);
	assert_int_equal(count_local(read, COUNT), COUNT - 1);
}

static void own_files_stay_and_do_not_count(void **state)
{
	struct inode_id own[COUNT], read[COUNT];

	(void)state;
	put(laptop, own, COUNT);
	put(nas, read, COUNT);
	read_files(read, COUNT);
	make_unsafe();
	leave_free(TIGHT);
	assert_int_equal(count_local(own, COUNT), COUNT);
	assert_within_limit(read);
}

static void own_files_go_once_two_keepers_have_them(void **state)
{
	struct side *desk = pair_add(&p, "desk");
	struct inode_id own[COUNT];

	(void)state;
	put(laptop, own, COUNT);
	leave_free(TIGHT);
	assert_int_equal(count_local(own, COUNT), COUNT);
	pair_let_in(nas, desk, ROLE_WRITER);
	(void)pair_connect(laptop, nas);
	(void)pair_connect(laptop, desk);
	hold(desk, EV_KEEP, INODE_ROOT, true);
	rest();
	assert_within_limit(own);
}

static void own_files_that_are_read_back_go(void **state)
{
	struct inode_id own[COUNT];

	(void)state;
	put(laptop, own, COUNT);
	hold(laptop, EV_EVICT, INODE_ROOT, false);
	assert_int_equal(count_local(own, COUNT), 0);
	read_files(own, COUNT);
	make_unsafe();
	leave_free(TIGHT);
	assert_within_limit(own);
}

static void fetched_files_stay_for_a_day(void **state)
{
	struct inode_id fetched[COUNT];

	(void)state;
	put(nas, fetched, COUNT);
	read_files(fetched, COUNT); /* so they have been counted */
	fetch_files(fetched, COUNT);
	read_files(fetched, 1);
	make_unsafe();
	leave_free(TIGHT);
	pair_wait(&p, (DAY_MS - HOUR_MS) * 1000);
	pair_meet(nas, laptop);
	rest();
	assert_int_equal(count_local(fetched, COUNT), COUNT);
	pair_wait(&p, HOUR_MS * 1000);
	pair_meet(nas, laptop);
	rest();
	assert_within_limit(fetched);
}

static void a_low_disk_takes_exempt_files_last_and_says_so(void **state)
{
	struct inode_id own[COUNT], fetched[COUNT], read[COUNT];

	(void)state;
	keep_free = KEEP_FREE;
	put(laptop, own, COUNT);
	put(nas, fetched, COUNT);
	fetch_files(fetched, COUNT);
	put(nas, read, COUNT);
	read_files(read, COUNT);
	assert_true(node_share_reclaimable(laptop->node, stored_bytes()) >= 3 * COUNT * FILE_BYTES);
	leave_free(KEEP_FREE + CACHE_BLOCK_BYTES - 1);
	assert_int_equal(count_local(read, COUNT), 0);
	assert_true(count_local(fetched, COUNT) > 0); /* although they were used earlier */
	leave_free(0);
	assert_int_equal(count_local(own, COUNT) + count_local(fetched, COUNT), 0);
	assert_true(node_evict_has_ended_safety(laptop->node));
	assert_true(node_evict_has_undone_fetch(laptop->node));
}

static void let_keeper_wait(uint64_t bytes)
{
	const uint64_t available = disk_bytes - stored_bytes();

	others = (struct disk_claim){.lacks = bytes,
				     .room = bytes,
				     .for_all = {bytes, bytes},
				     .goal = available + bytes};
	for (int k = 0; k < 4; k++)
		rest();
}

static void a_waiting_keeper_gets_what_it_needs_and_no_more(void **state)
{
	struct inode_id read[COUNT];

	(void)state;
	put(nas, read, COUNT);
	read_files(read, COUNT);
	make_unsafe();
	leave_free(2 * COUNT * FILE_BYTES);
	let_keeper_wait((COUNT + 1) * FILE_BYTES);
	assert_int_equal(count_local(read, COUNT), COUNT);
	shown_free = disk_bytes - stored_bytes();
	let_keeper_wait(FILE_BYTES);
	const uint32_t left = count_local(read, COUNT);

	assert_in_range(left, COUNT - 3, COUNT - 1);
	/* The keeper needs more, and has not continued in between. */
	shown_free = UINT64_MAX;
	let_keeper_wait(FILE_BYTES);
	for (int k = 0; k < 4; k++)
		rest();
	assert_in_range(count_local(read, COUNT), left - 3, left - 1);
}

static void a_safe_folder_stays_safe_while_a_keeper_waits(void **state)
{
	struct inode_id read[COUNT];

	(void)state;
	put(nas, read, COUNT);
	read_files(read, COUNT);
	leave_free(2 * COUNT * FILE_BYTES);
	assert_true(node_collect_claim(laptop->node).cached >= COUNT * FILE_BYTES);
	let_keeper_wait(FILE_BYTES);
	assert_int_equal(count_local(read, COUNT), COUNT);
	assert_int_equal(node_collect_claim(laptop->node).cached, 0); /* so history may yield */
}

static void a_cache_that_cannot_evict_promises_nothing(void **state)
{
	struct inode_id read[COUNT];
	uint64_t handles[COUNT];

	(void)state;
	put(nas, read, COUNT);
	read_files(read, COUNT);
	make_unsafe();
	leave_free(2 * COUNT * FILE_BYTES);
	for (uint32_t k = 0; k < COUNT; k++)
		handles[k] = pair_open(laptop, read[k], false);
	let_keeper_wait(FILE_BYTES);
	assert_true(node_share_evictable(laptop->node) > 0);
	assert_int_equal(node_collect_claim(laptop->node).cached, 0);
	for (uint32_t k = 0; k < COUNT; k++)
		assert_int_equal(pair_close(laptop, handles[k], false), ERR_OK);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, start, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(a_safe_folder_stays_safe),
		CASE(read_files_of_an_unsafe_folder_go),
		CASE(a_folder_that_has_become_safe_again_stays_so),
		CASE(a_file_that_awaits_its_refresh_is_no_reason_to_evict),
		CASE(own_files_stay_and_do_not_count),
		CASE(own_files_go_once_two_keepers_have_them),
		CASE(own_files_that_are_read_back_go),
		CASE(fetched_files_stay_for_a_day),
		CASE(a_low_disk_takes_exempt_files_last_and_says_so),
		CASE(a_waiting_keeper_gets_what_it_needs_and_no_more),
		CASE(a_safe_folder_stays_safe_while_a_keeper_waits),
		CASE(a_cache_that_cannot_evict_promises_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
