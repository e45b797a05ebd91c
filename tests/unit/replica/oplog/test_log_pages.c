// SPDX-License-Identifier: MIT
/* test_log_pages.c - items of a checkpoint's logs that a verifying member would not notice */
#include "replica/oplog/log_pages.h"
#include "viewfix.h"

enum { ITEM_LOG = 1, ITEM_FORK, ITEM_TAG };
enum { SEEN_SEQ = 3, CUT_SEQ = 5 };

static const struct folder_id folder;
static const struct device_id device;

static void put_item(struct wr *page, uint8_t item, struct where at)
{
	wr_u8(page, item);
	wr_u64(page, at.inc);
	wr_u64(page, at.seq);
}

/* Import one log without branches, and one more item about it. */
static enum err import_with(uint8_t item, uint64_t seq)
{
	static const uint8_t zeros[2 * HASH_LEN];
	const uint64_t inc = hash_incarnation(&folder, &device, 0);
	struct vector *cut = vector_new(&(struct where){inc, CUT_SEQ}, 1);
	struct vector *seen = vector_new(&(struct where){inc, SEEN_SEQ}, 1);
	struct fix *f = fix_new();
	struct log *log = log_new(f->kv, f->v, &folder);
	struct wr page = {0};

	put_item(&page, ITEM_LOG, (struct where){inc, CUT_SEQ});
	wr_bytes(&page, BYTES_OF(device.b));
	wr_raw(&page, zeros, 8 + 16 + 16); /* the nonce, the previous log and the trunk */
	wr_u32(&page, 1);
	wr_bytes(&page, BYTES_OF(zeros)); /* two hashes */
	vector_encode(&page, NULL);
	put_item(&page, item, (struct where){inc, seq});
	wr_raw(&page, zeros, item == ITEM_TAG ? BUNDLE_TAG : 0);
	assert_int_equal(log_pages_import_begin(log, 1, cut, seen), ERR_OK);
	const enum err e = log_pages_import(log, wr_view(&page));

	wr_fini(&page);
	log_free(log);
	fix_discard(f);
	vector_unref(cut);
	vector_unref(seen);
	return e;
}

static void test_tag_outside_the_exported_range(void **state)
{
	(void)state;
	assert_int_equal(import_with(ITEM_TAG, SEEN_SEQ - 1), ERR_MALFORMED);
	assert_int_equal(import_with(ITEM_TAG, SEEN_SEQ), ERR_OK);
	assert_int_equal(import_with(ITEM_TAG, CUT_SEQ), ERR_OK);
	assert_int_equal(import_with(ITEM_TAG, CUT_SEQ + 1), ERR_MALFORMED);
}

static void test_fork_without_a_branch(void **state)
{
	(void)state;
	assert_int_equal(import_with(ITEM_FORK, CUT_SEQ), ERR_MALFORMED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_tag_outside_the_exported_range),
		cmocka_unit_test(test_fork_without_a_branch),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
