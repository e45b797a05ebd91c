// SPDX-License-Identifier: MIT
/* test_plain.c - plain files when the disk is full, and when an overwrite is interrupted */
#include "folder/admission.h"
#include "folder/plain_journal.h"
#include "hostfix.h"
#include "replica/parts/fs/node_plain.h"
#include "store/journal.h"
#include "store/writeback.h"
#include <setjmp.h>
#include <stdarg.h>
// cmocka wants the headers above
#include <cmocka.h>
#undef fail

#define PATIENCE_MS 120000

static bool refuse_opens, refuse_writes;
static thread_local unsigned syncs, yields;
static thread_local bool is_writer, fail_reads, has_lost_writes;
static atomic_bool only_writer_syncs; /* The index thread would sync too, at any time. */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): names of ld --wrap */
typeof(admission_check) __real_admission_check, __wrap_admission_check;

enum err __wrap_admission_check(struct files *f, struct index *x, enum event_kind kind, size_t room)
{
	return refuse_opens && kind == EV_OPEN ? ERR_NOSPC
					       : __real_admission_check(f, x, kind, room);
}

typeof(files_sync) __real_files_sync, __wrap_files_sync;
typeof(files_yield) __real_files_yield, __wrap_files_yield;
typeof(plaindir_write) __real_plaindir_write, __wrap_plaindir_write;
typeof(plaindir_commit) __wrap_plaindir_commit;

enum err __wrap_files_sync(struct files *f)
{
	if (only_writer_syncs && !is_writer)
		return ERR_OK;
	syncs++;
	return __real_files_sync(f);
}

void __wrap_files_yield(struct files *f, uint64_t off, size_t len)
{
	yields += writeback_completes_window(off, len);
	__real_files_yield(f, off, len);
}

enum err __wrap_plaindir_write(struct plaindir *d, struct plain_id id, uint64_t size, uint64_t off,
			       struct bytes data)
{
	return refuse_writes ? ERR_FBIG : __real_plaindir_write(d, id, size, off, data);
}

typeof(plaindir_read) __real_plaindir_read, __wrap_plaindir_read;

enum err __wrap_plaindir_read(struct plaindir *d, struct plain_id id, uint64_t off, void *to,
			      size_t len)
{
	return fail_reads ? ERR_IO : __real_plaindir_read(d, id, off, to, len);
}

typeof(plaindir_check) __real_plaindir_check, __wrap_plaindir_check;
typeof(files_data_check) __real_files_data_check, __wrap_files_data_check;

enum err __wrap_plaindir_check(struct plaindir *d, struct plain_id id)
{
	return has_lost_writes ? ERR_IO : __real_plaindir_check(d, id);
}

enum err __wrap_files_data_check(struct files *f)
{
	return has_lost_writes ? ERR_IO : __real_files_data_check(f);
}

/* Keep all checksums unsynced, whenever the index is flushed. */
enum err __wrap_plaindir_commit(struct plaindir *d, uint64_t journal_end)
{
	(void)d, (void)journal_end;
	return ERR_OK;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* Write and close a file that is large enough for a plain file. */
static struct inode_id put_large_file(struct bytes name)
{
	static const uint8_t data[PLAIN_MIN_BYTES + 1] = {1};
	struct event make = {.kind = EV_MAKE,
			     .make = {.dir = INODE_ROOT,
				      .name = name,
				      .what.type = TYPE_FILE,
				      .open = true,
				      .write = true}};

	assert_int_equal(host_step(host, &make), ERR_OK);
	struct event write = {.kind = EV_WRITE, .write.file = make.make.file};

	assert_int_equal(host_write(host, make.make.inode, BYTES_OF(data), &write), ERR_OK);
	assert_int_equal(host_release(host, make.make.file, true), ERR_OK);
	assert_true(host_settle(host, PATIENCE_MS));
	return make.make.inode;
}

static bool has_plain_file(struct inode_id inode)
{
	struct plain_id id;
	uint64_t bytes;

	return plaindir_find(files_plain(host->files), inode, &id, &bytes);
}

/* The kernel may open a file that was removed after its lookup. */
static void test_a_refused_open_does_not_keep_a_removed_file(void **state)
{
	const struct bytes name = bytes_text("removed");
	const struct inode_id inode = put_large_file(name);
	struct event remove = {.kind = EV_UNLINK, .name = {INODE_ROOT, name}};
	struct event open = {.kind = EV_OPEN, .open = {.inode = inode, .write = true}};

	(void)state;
	assert_true(has_plain_file(inode));
	assert_int_equal(host_step(host, &remove), ERR_OK);
	assert_false(has_plain_file(inode));
	refuse_opens = true;
	const enum err e = host_step(host, &open);

	refuse_opens = false;
	assert_true(e == ERR_NOSPC || e == ERR_STALE); /* the second if a sync came first */
	assert_false(has_plain_file(inode));
}

struct recovery {
	struct plain_recovery plain;
	uint64_t end; /* of the valid frames */
};

static enum err replay(void *recovery, uint64_t at, struct bytes payload, uint64_t next)
{
	struct recovery *r = recovery;
	const enum err e = plain_journal_replay(&r->plain, at, payload);

	r->end = e ? r->end : next;
	return e;
}

enum kept { NOTHING, FIRST_WRITE, EVERYTHING };

/* Return how much of the journal a recovery keeps.  The first write lies in [from, written). */
static enum kept recover(uint64_t from, uint64_t written, bool has_rebooted)
{
	struct recovery r = {.plain = {.files = host->files,
				       .has_rebooted = has_rebooted,
				       .is_read_only = true}};

	assert_int_equal(plain_journal_begin(&r.plain, from), ERR_OK);
	const enum err e = journal_scan(files_journal(host->files), from, UINT64_MAX, replay, &r);

	plain_journal_end(&r.plain);
	if (!e)
		return EVERYTHING;
	assert_int_equal(e, ERR_NODATA);
	return r.end < written ? NOTHING : FIRST_WRITE;
}

/* Four zeros in a new file are overwritten with "ABCD". */
static void test_recovery_of_an_overwrite(void **state)
{
	static const struct {
		bool is_interrupted;
		uint8_t on_disk[5];
		enum kept after_crash, after_reboot;
	} rows[] = {
		{false, "ABCD", EVERYTHING, EVERYTHING}, {false, "", FIRST_WRITE, FIRST_WRITE},
		{false, "AB", NOTHING, NOTHING},         {true, "ABCD", EVERYTHING, EVERYTHING},
		{true, "", EVERYTHING, EVERYTHING},      {true, "AB", EVERYTHING, NOTHING},
	};
	struct plaindir *dir = files_plain(host->files);

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const uint8_t name[] = {(uint8_t)('a' + k)};
		const uint64_t from = files_journal_end(host->files), off = 4094;
		const struct inode_id inode = put_large_file(BYTES_OF(name));
		const uint64_t written = files_journal_end(host->files);
		struct event open = {.kind = EV_OPEN, .open = {.inode = inode, .write = true}};
		struct plain_id id;

		assert_int_equal(host_step(host, &open), ERR_OK);
		struct event write = {.kind = EV_WRITE,
				      .write = {.file = open.open.file, .off = off}};

		syncs = 0;
		refuse_writes = rows[k].is_interrupted;
		assert_int_equal(host_write(host, inode, bytes_text("ABCD"), &write),
				 rows[k].is_interrupted ? ERR_FBIG : ERR_OK);
		refuse_writes = false;
		assert_int_equal(syncs, 0);
		assert_true(plaindir_find(dir, inode, &id, &(uint64_t){0}));
		assert_int_equal(
			plaindir_write(dir, id, off, off, (struct bytes){rows[k].on_disk, 4}),
			ERR_OK);
		assert_int_equal(recover(from, written, false), rows[k].after_crash);
		assert_int_equal(recover(from, written, true), rows[k].after_reboot);
		assert_int_equal(host_release(host, open.open.file, true), ERR_OK);
	}
}

/* XFS cannot read a write that has failed, and shows zeros there after a reboot. */
static void test_an_unreadable_unsynced_write_ends_the_journal(void **state)
{
	const uint64_t from = files_journal_end(host->files);

	(void)state;
	(void)put_large_file(bytes_text("unreadable"));
	const uint64_t written = files_journal_end(host->files);

	assert_int_equal(recover(from, written, false), EVERYTHING);
	fail_reads = true;
	const enum kept kept = recover(from, written, false);

	fail_reads = false;
	assert_int_equal(kept, NOTHING);
}

static uint64_t plain_number(struct inode_id inode)
{
	uint64_t number;

	host_lock(host);
	assert_int_equal(node_plain_number(host_node(host), inode, &number), ERR_OK);
	host_unlock(host);
	return number;
}

/* The copy might have zeros, and the original would be removed without a flush. */
static void test_a_file_keeps_its_form_after_a_lost_write(void **state)
{
	const struct inode_id plain = put_large_file(bytes_text("plain"));

	(void)state;
	has_lost_writes = true;
	const struct inode_id in_blocks = put_large_file(bytes_text("in blocks"));
	const enum err encrypting = plain_encrypt_all(host->plain);

	has_lost_writes = false;
	assert_int_equal(plain_number(in_blocks), 0);
	assert_int_equal(encrypting, ERR_IO);
	assert_int_not_equal(plain_number(plain), 0);
}

static void test_a_large_writer_limits_unsynced_data(void **state)
{
	static const uint8_t data[128 << 10] = {1};
	const struct inode_id inode = put_large_file(bytes_text("film"));
	struct event open = {.kind = EV_OPEN, .open = {.inode = inode, .write = true}};
	struct plaindir *dir = files_plain(host->files);
	uint64_t most = 0;

	(void)state;
	assert_int_equal(host_step(host, &open), ERR_OK);
	only_writer_syncs = is_writer = true;
	yields = 0;
	for (uint64_t off = 0; off < WRITEBACK_UNSYNCED_MAX * 5 / 4; off += sizeof(data)) {
		struct event write = {.kind = EV_WRITE,
				      .write = {.file = open.open.file, .off = off}};

		assert_int_equal(host_write(host, inode, BYTES_OF(data), &write), ERR_OK);
		const uint64_t unsynced = plaindir_unsynced_bytes(dir);

		most = MAX(most, unsynced);
	}
	only_writer_syncs = false;
	assert_in_range(most, WRITEBACK_UNSYNCED_MAX, WRITEBACK_UNSYNCED_MAX + sizeof(data));
	assert_int_equal(yields, WRITEBACK_UNSYNCED_MAX * 5 / 4 / WRITEBACK_WINDOW);
	assert_int_equal(host_release(host, open.open.file, true), ERR_OK);
	assert_int_equal(host_fsync(host), ERR_OK);
	assert_int_equal(plaindir_unsynced_bytes(dir), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_refused_open_does_not_keep_a_removed_file),
		cmocka_unit_test(test_recovery_of_an_overwrite),
		cmocka_unit_test(test_an_unreadable_unsynced_write_ends_the_journal),
		cmocka_unit_test(test_a_large_writer_limits_unsynced_data),
		cmocka_unit_test(test_a_file_keeps_its_form_after_a_lost_write),
	};

	return cmocka_run_group_tests(tests, hostfix_open_private, hostfix_close);
}
