// SPDX-License-Identifier: MIT
/*
 * test_history_pages.c - the history in pages: filters, expiry, thinning, and the importer's state
 *
 * tests/model/checkpoints.py copies the rows of random histories.
 */
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "historyfix.h"
#include "replica/tree/history/history_rows.h"
#include "replica/tree/view/thin.h"
#include "snapshotfix.h"
#include "vectorfix.h"

#define START_MS INT64_C(1767225600000)
#define PAGE_BYTES 64

static const uint8_t all_rows[] = {TABLE_HISTORY};
static const uint8_t version_rows[] = {TABLE_HISTORY, ROW_VERSION};
static const struct history_filter everything;

static struct where in_first_bundle(void *arg, struct dot dot)
{
	(void)arg;
	return (struct where){dot.inc, 1};
}

static void set_time(struct fix *f, int64_t ms)
{
	f->now_ms = ms;
	f->t = hlc_from_ms(ms) - 1;
}

static struct fix *start(void)
{
	struct fix *f = fix_new();

	f->v->hooks.where = in_first_bundle;
	set_time(f, START_MS);
	return f;
}

/* Return a view with the same registers and no history. */
static struct fix *load(struct fix *from)
{
	struct fix *f = start();
	auto_wr pages = {0};

	assert_int_equal(pages_export(from->v, SIZE_MAX, &pages), ERR_OK);
	assert_int_equal(pages_import(f->v, wr_view(&pages)), ERR_OK);
	f->ops = from->ops;
	f->t = from->t;
	return f;
}

static void copy(struct fix *from, const struct history_filter *filter, struct fix *to)
{
	assert_int_equal(pages_copy_history(from->v, filter, PAGE_BYTES, to->v), ERR_OK);
}

static void collect(struct fix *f)
{
	assert_int_equal(pages_mark(f->v), ERR_OK);
	assert_int_equal(pages_prune(f->v), ERR_OK);
}

/* Assert the versions of /f, the latest first: one letter of contents, and the state. */
static void assert_versions(struct fix *f, const char *want)
{
	struct past_versions all = {0};
	struct past_dir root;
	auto_wr got = {0};

	past_root(&root);
	const enum err e = past_versions(f->v, &root, bytes_text("f"), &all);

	assert_true(!e || e == ERR_NOENT);
	for (uint32_t k = 0; k < all.count; k++) {
		wr_u8(&got, all.at[k].content[all.at[k].content_len - 1]);
		wr_u8(&got, all.at[k].state == PAST_CURRENT   ? '='
			    : all.at[k].state == PAST_REMOVED ? 'x'
							      : '-');
	}
	wr_u8(&got, 0);
	assert_string_equal((const char *)got.at, want);
	past_versions_fini(&all);
}

/* Write the versions a and b of /f, with an xattr, and delete it a day later. */
static struct inode_id write_and_delete(struct fix *f)
{
	const struct attr_value x = {.field = ATTR_XATTR,
				     .xattr = {bytes_text("user.k"), bytes_text("v")}};
	const struct inode_id file = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "a");

	assert_int_equal(fix_content(f, file, "b"), ERR_OK);
	assert_int_equal(local_set(f->v, &f->e, file, &x), ERR_OK);
	set_time(f, START_MS + DAY_MS);
	assert_int_equal(unlink_name(f, INODE_ROOT, "f"), ERR_OK);
	return file;
}

static void assert_has_xattr(struct fix *f, struct inode_id file)
{
	auto_wr key = {0}, value = {0};

	assert_int_equal(past_xattr(f->v, file, bytes_text(""), &key, &value), ERR_OK);
	assert_true(bytes_equal(wr_view(&value), bytes_text("v")));
}

static void test_example(void **state)
{
	struct fix *f = start(), *to = start();
	struct snapshot_cursor at = {0};
	auto_wr page = {0};

	(void)state;
	f->inc = UINT64_C(0x1122334455667788);
	assert_int_equal(
		fix_content(f, fix_make(f, TYPE_FILE, INODE_ROOT, "a.txt", "hello"), "bye"),
		ERR_OK);
	assert_int_equal(history_pages_export(f->v, &at, &everything, SIZE_MAX, &page), ERR_OK);
	assert_vector("snapshot-history", wr_view(&page));
	for (size_t len = 2; len < page.len; len++)
		assert_int_equal(history_pages_import(to->v, (struct bytes){page.at, len}),
				 ERR_MALFORMED);
	wr_u8(&page, 0);
	assert_int_equal(history_pages_import(to->v, wr_view(&page)), ERR_MALFORMED);
	assert_int_equal(count_rows(to, BYTES_OF(all_rows)), 0);
	page.len--;
	assert_int_equal(history_pages_import(to->v, wr_view(&page)), ERR_OK);
	assert_int_equal(count_rows(to, BYTES_OF(all_rows)), 1);
	fix_free(to);
	fix_free(f);
}

/* Either side may have collected the file before the pages are copied, or may do so afterwards. */
static void test_deleted_file(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 4; k++) {
		struct fix *from = start();
		const struct inode_id file = write_and_delete(from);
		struct fix *to = load(from);
		struct history_version last = {0};
		struct walk versions = history_versions(file, UINT64_MAX);

		to->now_ms = START_MS + 9 * DAY_MS;
		if (k & 1)
			collect(from);
		if (k & 2) {
			struct fix *pruned = to;

			collect(pruned);
			to = load(pruned);
			fix_free(pruned);
		}
		copy(from, &everything, to);
		copy(from, &everything, to);
		assert_versions(to, "bxa-");
		assert_int_equal(count_rows(to, BYTES_OF(version_rows)), k & 2 ? 2 : 1);
		collect(to);
		assert_versions(to, "bxa-");
		assert_has_xattr(to, file);
		assert_true(history_versions_next(to->v, &versions, &last));
		assert_int_equal(last.since_ms, START_MS + DAY_MS);
		assert_int_equal(last.ender_in.seq, 1);
		history_version_fini(&last);
		fix_free(to);
		fix_free(from);
	}
}

/* The exporter collects the file between two pages. */
static void test_collection_during_an_export(void **state)
{
	enum err e = ERR_AGAIN;

	(void)state;
	for (unsigned before = 0; e; before++) {
		struct fix *from = start(), *to = start();
		const struct inode_id file = write_and_delete(from);
		struct snapshot_cursor at = {0};
		enum err more = ERR_AGAIN;

		for (unsigned k = 0; more; k++) {
			auto_wr page = {0};

			more = history_pages_export(from->v, &at, &everything, 1, &page);
			assert_int_equal(history_pages_import(to->v, wr_view(&page)), ERR_OK);
			if (k != before)
				continue;
			collect(from);
			e = more;
		}
		assert_versions(to, "bxa-");
		assert_has_xattr(to, file);
		fix_free(to);
		fix_free(from);
	}
}

/* The importer has not applied the records yet that ended the versions, or that wrote them. */
static void test_history_ahead_of_the_registers(void **state)
{
	struct fix *from = start(), *to = start();
	const struct inode_id file = fix_make(from, TYPE_FILE, INODE_ROOT, "f", "a");

	(void)state;
	assert_int_equal(fix_content(from, file, "b"), ERR_OK);
	assert_int_equal(fix_content(from, file, "c"), ERR_OK);
	(void)fix_make(to, TYPE_FILE, INODE_ROOT, "f", "a");
	copy(from, &everything, to);
	assert_int_equal(count_rows(to, BYTES_OF(version_rows)), 1);
	assert_int_equal(fix_content(to, file, "b"), ERR_OK);
	assert_int_equal(count_rows(to, BYTES_OF(version_rows)), 1);
	assert_versions(to, "b=a-");
	assert_int_equal(fix_content(to, file, "c"), ERR_OK);
	assert_versions(to, "c=b-a-");
	fix_free(to);
	fix_free(from);
}

static bool is_before(void *op, struct dot ender)
{
	return ender.op < *(uint64_t *)op;
}

static void test_filters(void **state)
{
	uint64_t first_version = 3; /* its op */

	(void)state;
	for (unsigned is_collected = 0; is_collected < 2; is_collected++) {
		struct fix *from = start(), *early = start(), *late = start(), *none = start();

		(void)write_and_delete(from);
		if (is_collected)
			collect(from);
		copy(from, &(struct history_filter){.arg = &first_version, .wants = is_before},
		     early);
		assert_int_equal(count_rows(early, BYTES_OF(version_rows)), 0);
		assert_versions(early, "");
		copy(from, &(struct history_filter){.cutoff_ms = START_MS + DAY_MS}, late);
		assert_versions(late, "bx");
		copy(from, &(struct history_filter){.cutoff_ms = START_MS + DAY_MS + 1}, none);
		for (const char *kind = "vnix"; *kind; kind++) /* those with names or contents */
			assert_int_equal(
				count_rows(none,
					   (struct bytes){
						   (uint8_t[]){TABLE_HISTORY, (uint8_t)*kind}, 2}),
				0);
		fix_free(none);
		fix_free(late);
		fix_free(early);
		fix_free(from);
	}
}

static bool is_own(void *fix, struct dot dot)
{
	return dot.inc == ((struct fix *)fix)->inc;
}

enum late { LATE_EDIT, LATE_RENAME, LATE_EDIT_AND_REMOVAL, LATE_COUNT };

static void apply_late(struct fix *f, struct inode_id file, enum late late)
{
	static const uint8_t text[] = {1, 1, 0, 'c'};
	struct vector *seen = vector_new(&(struct where){f->inc, 1}, 1);
	struct record link = {.kind = REC_LINK, .inode = file};
	struct record edit = {.kind = REC_CONTENT, .inode = file};
	struct view_attr a;

	assert_int_equal(view_stat(f->v, file, &a), ERR_OK);
	link.link = (struct rec_link){.name = {hlc_from_ms(START_MS), f->inc, 0},
				      .has_place = true,
				      .has_prev = true,
				      .place = {INODE_ROOT, bytes_text("g")},
				      .prev = {INODE_ROOT, bytes_text("g")}};
	edit.content = (struct rec_content){&a.version, 1, .content = BYTES_OF(text)};
	assert_int_equal(fix_foreign(f, &link, 2, 1, f->t + 1, seen), ERR_OK);
	if (late != LATE_RENAME)
		assert_int_equal(fix_foreign(f, &edit, 2, 2, f->t + 2, seen), ERR_OK);
	link.link.has_place = false;
	if (late == LATE_EDIT_AND_REMOVAL)
		assert_int_equal(fix_foreign(f, &link, 2, 3, f->t + 3, seen), ERR_OK);
	collect(f);
	vector_unref(seen);
}

/* A returning device brings a file back that the checkpoint has dropped.  The rebuilt tree skips
 * its records, so the file is deleted there, and its last version must be in the history. */
static void test_a_late_record_takes_no_version_away(void **state)
{
	(void)state;
	for (enum late late = LATE_EDIT; late < LATE_COUNT; late++) {
		struct fix *live = start();
		const struct inode_id file = write_and_delete(live);
		struct fix *pruned = load(live);
		struct past_version last = {0};
		struct view_attr a;

		collect(pruned);
		struct fix *rebuilt = load(pruned);

		apply_late(live, file, late);
		copy(live, &(struct history_filter){live, is_own, .base = rebuilt->v}, rebuilt);
		assert_versions(rebuilt, late == LATE_RENAME ? "bxa-" : "b-a-");
		assert_int_equal(past_stat(rebuilt->v, file, &a), ERR_OK);
		assert_has_xattr(rebuilt, file);
		assert_int_equal(past_version(rebuilt->v, file, hlc_last_of_ms(START_MS), &last),
				 ERR_OK);
		assert_int_equal(last.content[last.content_len - 1], 'b');
		past_version_fini(&last);
		fix_free(rebuilt);
		fix_free(pruned);
		fix_free(live);
	}
}

static bool is_not_third(void *arg, struct dot dot)
{
	(void)arg;
	return dot.inc != 3;
}

/* Device 3 and then device 2 replace a version and remove a directory.  The base has only device 2,
 * whose records have written no rows.  If it has neither, both are current. */
static void test_two_enders(void **state)
{
	static const uint8_t text[] = {1, 1, 0, 'b'};

	(void)state;
	for (uint64_t first = 2; first <= 3; first++) {
		struct fix *live = start(), *base = start(), *both[] = {live, base};
		struct vector *seen = vector_new(&(struct where){live->inc, 1}, 1);
		struct record edit = {.kind = REC_CONTENT}, rmdir = {.kind = REC_LINK};
		struct past_entry entry;
		struct past_dir root;

		for (size_t k = 0; k < ARRAY_LEN(both); k++) {
			rmdir.inode = fix_make(both[k], TYPE_DIR, INODE_ROOT, "d", NULL);
			edit.inode = fix_make(both[k], TYPE_FILE, INODE_ROOT, "f", "a");
		}
		edit.content = (struct rec_content){&(struct dot){live->inc, live->ops}, 1,
						    .content = BYTES_OF(text)};
		rmdir.link = (struct rec_link){.name = {hlc_from_ms(START_MS), live->inc, 0},
					       .has_prev = true,
					       .prev = {INODE_ROOT, bytes_text("d")}};
		for (uint64_t device = 3; device >= first; device--) {
			for (size_t k = 0; k < (device == 3 ? 1 : 2); k++) {
				assert_false(
					fix_foreign(both[k], &edit, device, 1, live->t + 1, seen));
				assert_false(
					fix_foreign(both[k], &rmdir, device, 2, live->t + 2, seen));
			}
		}
		struct fix *rebuilt = load(base);

		copy(live, &(struct history_filter){.wants = is_not_third}, rebuilt);
		assert_versions(rebuilt, first == 2 ? "b=a-" : "a=");
		past_root(&root);
		assert_int_equal(past_ended(rebuilt->v, &root, bytes_text(""), &entry),
				 first == 2 ? ERR_OK : ERR_NOENT);
		vector_unref(seen);
		fix_free(rebuilt);
		fix_free(base);
		fix_free(live);
	}
}

static void test_an_expired_base_of_a_conflict_stays(void **state)
{
	static const uint8_t other[] = {1, 1, 0, 'c'};
	const struct history_filter expired = {.cutoff_ms = INT64_MAX};
	struct fix *from = start(), *to = start();
	struct record r = {.kind = REC_CONTENT, .content = {.content = BYTES_OF(other)}};

	(void)state;
	r.inode = fix_make(from, TYPE_FILE, INODE_ROOT, "f", "a");
	assert_int_equal(fix_content(from, r.inode, "b"), ERR_OK);
	copy(from, &expired, to);
	assert_int_equal(count_rows(to, BYTES_OF(version_rows)), 0);
	assert_int_equal(fix_foreign(from, &r, 2, 1, from->t + 1, NULL), ERR_OK);
	copy(from, &expired, to);
	assert_int_equal(count_rows(to, BYTES_OF(version_rows)), 1);
	fix_free(to);
	fix_free(from);
}

static void test_dates_follow_the_receivers_clock(void **state)
{
	const struct history_filter ahead = {.lead_ms = 365 * DAY_MS};
	const int64_t due_ms = START_MS + ahead.lead_ms;
	struct fix *from = start(), *to = start(), *kept = start(), *expired = start();
	const struct inode_id file = fix_make(from, TYPE_FILE, INODE_ROOT, "f", "a");

	(void)state;
	assert_int_equal(fix_content(from, file, "b"), ERR_OK);
	copy(from, &ahead, to);
	copy(to, &(struct history_filter){.cutoff_ms = due_ms}, kept);
	assert_int_equal(count_rows(kept, BYTES_OF(version_rows)), 1);
	copy(to, &(struct history_filter){.cutoff_ms = due_ms + DAY_MS}, expired);
	assert_int_equal(count_rows(expired, BYTES_OF(version_rows)), 0);
	assert_int_equal(history_pages_date(&ahead, 0), 0);
	assert_int_equal(history_pages_date(&ahead, INT64_MAX), INT64_MAX);
	fix_free(expired);
	fix_free(kept);
	fix_free(to);
	fix_free(from);
}

/* A rebuilt index has rows of thinned versions.  A device that imported one would offer it. */
static void test_thinned_versions_are_left_out(void **state)
{
	const struct thin_state thinned = {0, START_MS + 2 * DAY_MS, UINT64_MAX};
	struct fix *from = start();
	const struct inode_id file = fix_make(from, TYPE_FILE, INODE_ROOT, "f", "a");
	struct past_version version;
	auto_wr encoded = {0};

	(void)state;
	for (int64_t k = 1; k < 3 + THIN_LAST_VERSIONS; k++) {
		set_time(from, START_MS + k * 1000);
		assert_int_equal(fix_content(from, file, (char[]){(char)('a' + k), 0}), ERR_OK);
	}
	thin_encode_state(&encoded, &thinned);
	assert_int_equal(thin_put_state(from->v, wr_view(&encoded)), ERR_OK);
	struct fix *to = load(from);

	copy(from, &everything, to);
	assert_versions(from, "m=l-k-j-i-h-g-f-e-d-c-a-");
	assert_versions(to, "m=l-k-j-i-h-g-f-e-d-c-a-");
	assert_int_equal(past_version(to->v, file, hlc_last_of_ms(START_MS + 1500), &version),
			 ERR_NODATA);
	fix_free(to);
	fix_free(from);
}

/* The receiver may have the last copy of the block, and a later version may reuse it. */
static void test_a_version_with_blocks_is_never_left_out(void **state)
{
	const struct thin_state thinned = {0, START_MS + 2 * DAY_MS, UINT64_MAX};
	const struct history_filter expired = {.cutoff_ms = INT64_MAX};
	const struct manifest root = {
		.size = 1, .count = 1, .at = {{.kind = ENTRY_CHUNK, .len = 1, .stored = 1}}};
	auto_wr content = {0}, encoded = {0};

	(void)state;
	manifest_encode(&content, &root);
	thin_encode_state(&encoded, &thinned);
	for (int is_removed = 0; is_removed <= 1; is_removed++) {
		struct fix *from = start(), *to = start();
		const struct inode_id file = fix_make(from, TYPE_FILE, INODE_ROOT, "f", "a");
		struct dot base;
		struct record r = {.kind = REC_CONTENT,
				   .inode = file,
				   .content = {.bases = &base, .content = wr_view(&content)}};

		assert_int_equal(view_bases(from->v, file, &base, 1, &r.content.bases_count),
				 ERR_OK);
		set_time(from, START_MS + 1000);
		assert_int_equal(fix_emit(from, &r), ERR_OK);
		set_time(from, START_MS + 2000);
		assert_int_equal(is_removed ? unlink_name(from, INODE_ROOT, "f")
					    : fix_content(from, file, "c"),
				 ERR_OK);
		assert_int_equal(thin_put_state(from->v, wr_view(&encoded)), ERR_OK);
		copy(from, &expired, to);
		assert_int_equal(count_rows(to, BYTES_OF(version_rows)), 1);
		fix_free(to);
		fix_free(from);
	}
}

static void test_held_rows_and_impossible_cursors(void **state)
{
	struct fix *f = start();
	struct record held = {.kind = REC_LINK, .dot = {2, 1}, .inode = {2, 9}};
	struct snapshot_cursor at = {0};
	auto_wr page = {0};

	(void)state;
	assert_int_equal(history_hold(f->v, &held), ERR_OK);
	held.link.has_place = true;
	assert_int_equal(history_hold(f->v, &held), ERR_OK);
	assert_int_equal(history_pages_export(f->v, &at, &everything, SIZE_MAX, &page), ERR_OK);
	assert_int_equal(page.len, 0);
	const struct snapshot_cursor impossible[] = {
		{.phase = 5},
		{.phase = 3, .key_len = 1, .key = {TABLE_INODE}},
		{.phase = 3, .key_len = 400, .key = {TABLE_HISTORY}}};

	for (size_t k = 0; k < ARRAY_LEN(impossible); k++) {
		at = impossible[k];
		assert_int_equal(history_pages_export(f->v, &at, &everything, 1, &page),
				 ERR_MALFORMED);
	}
	fix_free(f);
}

static bool is_not_from(void *rejected, struct dot record)
{
	return record.inc != *(const uint64_t *)rejected;
}

/* Two devices remove the same name and drop the same copy.  Either may be rejected later. */
static void test_a_row_outlasts_one_of_its_writers(void **state)
{
	static uint64_t rejected;
	const struct history_version copied = {.inode = {1, 1}, .h.o.dot = {1, 2}};
	struct record removal = {.kind = REC_LINK, .inode = copied.inode, .link.name = {7, 1, 0}};
	struct fix *f = start();
	struct inode_id former;

	(void)state;
	for (uint64_t writer = 2; writer <= 3; writer++) {
		removal.dot = (struct dot){writer, 1};
		history_removed(f->v, &removal);
		history_copy(f->v, copied.inode, copied.h.o.dot, &removal);
		rows_flush(f->v);
	}
	for (rejected = 2; rejected <= 4; rejected++) {
		struct walk formers = history_formers(removal.link.name);
		struct fix *to = start();

		copy(f, &everything, to);
		to->v->hooks.has_record = is_not_from;
		to->v->hooks.arg = &rejected;
		assert_true(history_formers_next(to->v, &formers, &former));
		assert_false(history_formers_next(to->v, &formers, &former));
		assert_true(history_was_accepted_copy(to->v, &copied));
		fix_free(to);
	}
	fix_free(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_example),
		cmocka_unit_test(test_deleted_file),
		cmocka_unit_test(test_collection_during_an_export),
		cmocka_unit_test(test_history_ahead_of_the_registers),
		cmocka_unit_test(test_filters),
		cmocka_unit_test(test_two_enders),
		cmocka_unit_test(test_a_row_outlasts_one_of_its_writers),
		cmocka_unit_test(test_a_late_record_takes_no_version_away),
		cmocka_unit_test(test_an_expired_base_of_a_conflict_stays),
		cmocka_unit_test(test_dates_follow_the_receivers_clock),
		cmocka_unit_test(test_thinned_versions_are_left_out),
		cmocka_unit_test(test_a_version_with_blocks_is_never_left_out),
		cmocka_unit_test(test_held_rows_and_impossible_cursors),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
