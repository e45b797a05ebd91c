// SPDX-License-Identifier: MIT
/* test_ingest.c - which files the sealer flushes together, and when it waits for more */
#include "base/batching.h"
#include "hostfix.h"
#include "os/clock.h"
#include "replica/parts/accept/node_publish.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
// cmocka wants the headers above
#include <cmocka.h>
#undef fail

#define PATIENCE_MS 120000
#define SMALL 4096

static atomic_bool is_spent;
static atomic_uint flushes, chunks, waits, batches;
static thread_local bool is_reader; /* the next step stands for a request from a reader */
static thread_local bool is_sealer; /* the index thread also flushes, whenever its timer ends */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): names of ld --wrap */
typeof(batching_ready_usec) __real_batching_ready_usec, __wrap_batching_ready_usec;
typeof(batching_spend) __real_batching_spend, __wrap_batching_spend;
typeof(files_pack_sync) __real_files_pack_sync, __wrap_files_pack_sync;
typeof(files_pack_write) __real_files_pack_write, __wrap_files_pack_write;
typeof(node_publish_has_reader) __wrap_node_publish_has_reader;

bool __wrap_node_publish_has_reader(const struct node *n, const struct event *ev)
{
	(void)n, (void)ev;
	return is_reader;
}

uint64_t __wrap_batching_ready_usec(const struct batching *b)
{
	const uint64_t until = is_spent ? clock_usec() + UINT64_C(2000) * PATIENCE_MS
					: __real_batching_ready_usec(b);

	waits += until > clock_usec();
	return until;
}

void __wrap_batching_spend(struct batching *b, uint64_t now_usec)
{
	batches++;
	__real_batching_spend(b, now_usec);
}

enum err __wrap_files_pack_sync(struct files *f)
{
	flushes += is_sealer;
	return __real_files_pack_sync(f);
}

enum err __wrap_files_pack_write(struct files *f, uint8_t kind, const struct hash *name,
				 struct bytes sealed, uint64_t *addr)
{
	is_sealer = true;
	chunks++;
	return __real_files_pack_write(f, kind, name, sealed, addr);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void begin(bool without_credit)
{
	is_spent = without_credit;
	flushes = chunks = waits = batches = 0;
}

/* Write and close a new file.  Unless it is a copy of the previous one, its bytes are unique. */
static void put_file(size_t size, bool copy)
{
	static uint8_t data[INGESTION_SMALL + 1];
	static unsigned number;
	char name[16];

	(void)snprintf(name, sizeof(name), "%u", ++number);
	if (!copy)
		memcpy(data, &number, sizeof(number));
	struct event make = {.kind = EV_MAKE,
			     .make = {.dir = INODE_ROOT,
				      .name = bytes_text(name),
				      .what.type = TYPE_FILE,
				      .open = true,
				      .write = true}};
	struct event write = {.kind = EV_WRITE};

	assert_int_equal(host_step(host, &make), ERR_OK);
	assert_int_equal(host_data(host, (struct bytes){data, size}, &write), ERR_OK);
	write.write.file = make.make.file;
	assert_int_equal(host_step(host, &write), ERR_OK);
	assert_int_equal(host_release(host, make.make.file, true), ERR_OK);
}

/* Unlike sealer_wait(), this does not refill the budget. */
static void await_ingestion(void)
{
	struct timespec until = clock_in_ms(PATIENCE_MS);

	host_lock(host);
	while (host->unsealed)
		assert_true(host_await_unlock(host, &until));
	host_unlock(host);
}

static void test_single_saves_and_answers_do_not_wait(void **state)
{
	(void)state;
	begin(false);
	for (unsigned k = 1; k <= 3 * BATCHING_CREDIT; k++) {
		put_file(INLINE_BYTES_MAX, false); /* it needs no flush, and does not count */
		await_ingestion();
		put_file(SMALL, false);
		await_ingestion();
		assert_int_equal(flushes, k);
		assert_int_equal(batches, k);
		if (k % BATCHING_CREDIT == 0)
			sealer_remote_change(host->sealer);
	}
	assert_int_equal(waits, 0);
}

static void request_as_reader(void)
{
	is_reader = true;
	assert_int_equal(host_step(host, &(struct event){.kind = EV_TICK}), ERR_OK);
	is_reader = false;
}

static void test_turns_with_a_reader_do_not_wait(void **state)
{
	(void)state;
	begin(false);
	for (unsigned k = 0; k < 3 * BATCHING_CREDIT; k++) {
		request_as_reader();
		put_file(SMALL, false);
		await_ingestion();
	}
	assert_int_equal(waits, 0);
}

static void test_a_reader_does_not_end_a_batch(void **state)
{
	(void)state;
	begin(true);
	for (unsigned k = 0; k < 20; k++) {
		put_file(SMALL, false);
		request_as_reader();
	}
	assert_true(host_settle(host, PATIENCE_MS));
	assert_int_equal(flushes, 1);
}

/* host_settle() also has to end the wait. */
static void test_a_batch_is_flushed_once(void **state)
{
	(void)state;
	begin(true);
	for (unsigned k = 0; k < 50; k++)
		put_file(SMALL, false);
	assert_int_equal(chunks, 0);
	assert_true(host_settle(host, PATIENCE_MS));
	assert_int_equal(chunks, 50);
	assert_int_equal(flushes, 1);
}

static void test_a_full_round_does_not_wait(void **state)
{
	(void)state;
	begin(true);
	for (unsigned k = 0; k < SEALER_ROUND; k++)
		put_file(SMALL, false);
	await_ingestion();
	assert_int_equal(chunks, SEALER_ROUND);
	assert_int_equal(flushes, 1);
}

static void test_copies_in_a_batch_are_stored_once(void **state)
{
	(void)state;
	assert_int_equal(sealer_flush_imports(host->sealer), ERR_OK); /* due once after a start */
	begin(true);
	for (unsigned k = 0; k < 20; k++)
		put_file(SMALL, k % 10 != 0);
	assert_true(host_settle(host, PATIENCE_MS));
	assert_int_equal(chunks, 2);
	assert_int_equal(flushes, 1);
}

static void test_large_files_share_a_separate_flush(void **state)
{
	(void)state;
	begin(true);
	put_file(INGESTION_SMALL + 1, false);
	put_file(INGESTION_SMALL, false);
	put_file(INGESTION_SMALL + 1, false);
	put_file(SMALL, false);
	assert_true(host_settle(host, PATIENCE_MS));
	assert_int_equal(flushes, 2);
}

static enum err allow(void *arg, struct node *n)
{
	(void)arg, (void)n;
	return ERR_OK;
}

static void test_an_import_is_flushed_before_a_checked_link(void **state)
{
	static uint8_t data[3 * SMALL];
	struct event make = {.kind = EV_MAKE,
			     .make = {.dir = INODE_ROOT,
				      .name = bytes_text("unnamed"),
				      .what = {.type = TYPE_FILE, .unnamed = true},
				      .open = true,
				      .write = true}};
	struct wr has = {0};

	(void)state;
	memset(data, 'i', sizeof(data));
	begin(false);
	assert_int_equal(host_step(host, &make), ERR_OK);
	const struct inode_id inode = make.make.inode;
	const uint64_t file = make.make.file;

	assert_int_equal(host_import(host, file, sizeof(data)), ERR_OK);
	for (size_t off = 0; off < sizeof(data); off += SMALL) {
		struct event write = {.kind = EV_WRITE, .write = {.file = file, .off = off}};

		if (off == sizeof(data) - SMALL) /* The last part goes through the data log. */
			assert_int_equal(host_finish_import(host, file), ERR_OK);
		assert_int_equal(host_write(host, inode, (struct bytes){data + off, SMALL}, &write),
				 ERR_OK);
	}
	assert_int_equal(chunks, 1);
	assert_int_equal(flushes, 0);
	struct event link = {.kind = EV_LINK, .link = {inode, INODE_ROOT, bytes_text("imported")}};

	assert_int_equal(host_step_if(host, &link, allow, nullptr), ERR_OK);
	assert_int_equal(flushes, 1);
	assert_int_equal(host_release(host, file, true), ERR_OK);
	assert_true(host_settle(host, PATIENCE_MS));
	assert_int_equal(host_read_version(host, inode, (struct dot){0}, sizeof(data), &has),
			 ERR_OK);
	assert_true(bytes_equal(wr_view(&has), BYTES_OF(data)));
	wr_fini(&has);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_single_saves_and_answers_do_not_wait),
		cmocka_unit_test(test_turns_with_a_reader_do_not_wait),
		cmocka_unit_test(test_a_reader_does_not_end_a_batch),
		cmocka_unit_test(test_a_batch_is_flushed_once),
		cmocka_unit_test(test_a_full_round_does_not_wait),
		cmocka_unit_test(test_copies_in_a_batch_are_stored_once),
		cmocka_unit_test(test_large_files_share_a_separate_flush),
		cmocka_unit_test(test_an_import_is_flushed_before_a_checked_link),
	};

	return cmocka_run_group_tests(tests, hostfix_open, hostfix_close);
}
