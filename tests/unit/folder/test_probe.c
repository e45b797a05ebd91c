// SPDX-License-Identifier: MIT
/* test_probe.c - a keeper scans its index for lost blocks only if its packs have changed */
#include "folder/host_impl.h"
#include "os/rand.h"
#include "replica/transfer/mapping.h"
#include "scratch.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above */
#include <cmocka.h>

#define OK(call) assert_int_equal(call, ERR_OK)
#define BLOCKS 20

static char store[80];
static struct sign_pair device;
static const struct host_config config = {.store = store, .device = &device, .device_name = "nas"};
static thread_local unsigned rows_read;

typeof(mapping_next_piece) __real_mapping_next_piece, __wrap_mapping_next_piece;
enum err __wrap_mapping_next_piece(struct kv *kv, struct hash *name, uint64_t *addr, uint8_t *kind,
				   uint32_t *stored)
{
	rows_read++;
	return __real_mapping_next_piece(kv, name, addr, kind, stored);
}

static void add_block(struct host *h, uint8_t number)
{
	const uint8_t block[64] = {number};
	struct event ev = {.kind = EV_PIECE,
			   .piece = {.kind = SEAL_CHUNK, .stored = sizeof(block)}};

	hash_blake(BYTES_OF(block), &ev.piece.name);
	OK(host_store_block(h, &ev, BYTES_OF(block)));
}

/* Run the check that follows a start, and then one that a member might ask for. */
static void check_twice(struct host *h)
{
	host_lock(h);
	OK(hostprobe_job.run(h));
	OK(hostprobe_job.run(h));
	host_unlock(h);
}

static unsigned rows_read_after_start(void)
{
	struct host *h;

	OK(host_open(&config, &h));
	rows_read = 0;
	check_twice(h);
	const unsigned rows = rows_read;

	host_close(h);
	return rows;
}

static void the_recorded_size_saves_the_scan(void **state)
{
	char record[sizeof(store) + 16];
	static const uint8_t seed[32] = {1};
	struct host *h;

	(void)state;
	rand_init();
	sign_pair_init(&device, seed);
	(void)snprintf(store, sizeof(store), "%s/store", top);
	(void)snprintf(record, sizeof(record), "%s/packs.size", store);
	OK(host_found(store, &device, "nas", "photos"));
	OK(host_open(&config, &h));
	OK(host_step(h,
		     &(struct event){.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}}));
	for (uint8_t k = 0; k < BLOCKS; k++) {
		if (k == BLOCKS / 2)
			OK(packs_roll(files_packs(h->files)));
		add_block(h, k);
	}
	check_twice(h);
	host_close(h);
	assert_in_range(rows_read_after_start(), 1, 2); /* for the sample */
	assert_int_equal(unlink(record), 0);
	assert_true(rows_read_after_start() > BLOCKS);
	assert_in_range(rows_read_after_start(), 1, 2);
}

/* A backup can have an index from before a rewrite, with the packs and the record from after it. */
static void a_copy_is_scanned(void **state)
{
	struct files *files;

	(void)state;
	OK(files_open(store, &files));
	struct local_db local = *files_local(files);

	local.machine++;
	OK(files_set_local(files, &local));
	files_close(files);
	struct host *h;

	OK(host_open(&config, &h)); /* This start ends before its scan. */
	host_close(h);
	assert_true(rows_read_after_start() > BLOCKS);
	assert_in_range(rows_read_after_start(), 1, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_recorded_size_saves_the_scan),
					   cmocka_unit_test(a_copy_is_scanned)};

	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
