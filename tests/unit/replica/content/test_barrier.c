// SPDX-License-Identifier: MIT
/* test_barrier.c - changes reach another device in the order in which they were made */
#include "pair.h"
#include "replica/content/barrier.h"
#include "replica/oplog/outbox.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define ABSENT (-1)

static void begin(struct pair *p)
{
	pair_init(p, ROLE_WRITER);
	pair_run(p);
	p->a.hold_seals = true;
}

static int64_t size_on(struct side *s, const char *name)
{
	struct node_stat st;
	struct shown entry;

	if (pair_lookup(s, name, &entry))
		return ABSENT;
	assert_int_equal(node_stat(s->node, entry.id, 0, &st), ERR_OK);
	return (int64_t)st.size;
}

static void mark(struct side *s, const char *name)
{
	struct inode_id dir;

	assert_int_equal(pair_mkdir(s, name, &dir), ERR_OK);
}

/* Write one byte at off, and return the open file. */
static uint64_t write_at(struct side *s, struct inode_id inode, uint64_t off)
{
	const uint64_t file = pair_open(s, inode, true);

	assert_int_equal(pair_write(s, file, off, bytes_text("x")), ERR_OK);
	return file;
}

static void close_file(struct side *s, uint64_t file)
{
	assert_int_equal(pair_close(s, file, true), ERR_OK);
}

/* Finish the k-th ingestion that is waiting. */
static void ingest(struct side *s, uint32_t k)
{
	assert_true(k < s->works_count);
	const uint64_t work = s->works[k];

	memmove(s->works + k, s->works + k + 1, (--s->works_count - k) * sizeof(work));
	pair_seal_work(s, work);
}

/* Deliver one message at a time.  B must never show the marker without size bytes of the file. */
static void run_in_order(struct pair *p, const char *name, int64_t size, const char *marker)
{
	do {
		if (size_on(&p->b, marker) != ABSENT)
			assert_int_equal(size_on(&p->b, name), size);
		pair_wait(p, 1000);
	} while (pair_run_one(p));
}

static void restart(struct pair *p)
{
	pair_stop(&p->a);
	p->a.works_count = 0;
	pair_start(&p->a);
	pair_link(p);
}

static void a_small_file_waits_for_an_earlier_one(void **state)
{
	struct pair p;
	(void)state;

	for (int crash = 0; crash < 2; crash++) {
		begin(&p);
		mark(&p.a, "before");
		(void)pair_put(&p.a, "data", bytes_text("large"));
		(void)pair_put(&p.a, "marker", bytes_text("1"));
		ingest(&p.a, 1);
		if (crash)
			restart(&p);
		pair_run(&p);
		assert_int_equal(size_on(&p.b, "before"), 0);
		assert_int_equal(size_on(&p.b, "marker"), ABSENT);
		ingest(&p.a, 0);
		run_in_order(&p, "data", 5, "marker");
		assert_int_equal(size_on(&p.b, "marker"), 1);
		pair_fini(&p);
	}
}

/* The remote change gives the second version another vector, and therefore another bundle. */
static void a_close_during_ingestion_keeps_its_place(void **state)
{
	struct pair p;
	(void)state;

	for (int crash = 0; crash < 4; crash++) {
		begin(&p);
		const struct inode_id data = pair_put(&p.a, "data", bytes_text("1"));
		close_file(&p.a, write_at(&p.a, data, 1));
		assert_int_equal(pair_rename(&p.a, "data", "final"), ERR_OK);
		mark(&p.a, "marker");
		mark(&p.b, "remote");
		for (int k = 1; k <= 3; k++) {
			if (crash == k)
				restart(&p);
			run_in_order(&p, "final", 2, "marker");
			if (k == 2)
				pair_unlink(&p);
			if (k < 3)
				ingest(&p.a, 0);
			if (k == 2 && crash != 3)
				pair_link(&p);
		}
		assert_int_equal(size_on(&p.b, "marker"), 0);
		pair_same(&p);
		pair_fini(&p);
	}
}

/* Deliver one message at a time.  Once B shows the file, it must keep showing it.  It must never
 * show the marker without three bytes of the file. */
static void run_without_vanishing(struct pair *p, struct inode_id file, bool *was_shown)
{
	do {
		const bool is_shown = view_is_shown(node_view(p->b.node), file);
		struct node_stat st;

		assert_true(is_shown || !*was_shown);
		*was_shown = is_shown;
		if (size_on(&p->b, "marker") != ABSENT) {
			assert_int_equal(node_stat(p->b.node, file, 0, &st), ERR_OK);
			assert_int_equal(st.size, 3);
		}
		pair_wait(p, 1000);
	} while (pair_run_one(p));
}

enum meanwhile { RENAME = 1, RENAME_AGAIN = 2, CRASH = 4, REOPEN = 8 };

/* B removes a file while A's second version waits for the first.  A rename gives the file a name
 * again, or else the commit of the second version does.  That version is published earlier. */
static void remove_during_ingestion(unsigned meanwhile)
{
	const char *name = "data";
	bool was_shown = false;
	struct pair p;

	pair_init(&p, ROLE_WRITER);
	const struct inode_id data = pair_put(&p.a, name, bytes_text("1"));

	pair_run(&p);
	p.a.hold_seals = true;
	close_file(&p.a, write_at(&p.a, data, 1));
	close_file(&p.a, write_at(&p.a, data, 2));
	mark(&p.a, "marker");
	const uint64_t file = meanwhile & REOPEN ? pair_open(&p.a, data, true) : 0;

	if (meanwhile & RENAME)
		assert_int_equal(pair_rename(&p.a, "data", name = "first"), ERR_OK);
	assert_int_equal(pair_unlink_name(&p.b, "data"), ERR_OK);
	pair_run(&p);
	if (meanwhile & RENAME_AGAIN)
		assert_int_equal(pair_rename(&p.a, "first", name = "second"), ERR_OK);
	if (meanwhile & CRASH)
		restart(&p);
	ingest(&p.a, 0);
	run_without_vanishing(&p, data, &was_shown);
	if (file)
		close_file(&p.a, file);
	ingest(&p.a, 0);
	run_without_vanishing(&p, data, &was_shown);
	assert_int_equal(size_on(&p.b, name), 3);
	assert_int_equal(pair_entries(&p.b), 2);
	pair_same(&p);
	pair_fini(&p);
}

static void a_waiting_version_outlives_a_removal(void **state)
{
	static const unsigned renames[] = {0, RENAME, RENAME | RENAME_AGAIN};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(renames); k++) {
		remove_during_ingestion(renames[k]);
		remove_during_ingestion(renames[k] | CRASH);
		remove_during_ingestion(renames[k] | REOPEN);
	}
}

static void a_name_waits_for_a_version_after_the_barrier(void **state)
{
	struct inode_id late;
	struct pair p;
	(void)state;

	begin(&p);
	assert_int_equal(pair_make(&p.a, "late", &late), ERR_OK);
	const uint64_t file = write_at(&p.a, late, 0);
	mark(&p.a, "before");
	(void)pair_put(&p.a, "data", bytes_text("large"));
	close_file(&p.a, file);
	ingest(&p.a, 1);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.b), 1);
	restart(&p);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.b), 1);
	ingest(&p.a, 0);
	pair_run(&p);
	assert_int_equal(size_on(&p.b, "late"), 1);
	pair_fini(&p);
}

static void a_stream_of_closes_does_not_starve(void **state)
{
	char name[16];
	struct pair p;
	(void)state;

	begin(&p);
	(void)pair_put(&p.a, "0", bytes_text("x"));
	for (uint32_t k = 1; k < 20; k++) {
		(void)snprintf(name, sizeof(name), "%u", k);
		(void)pair_put(&p.a, name, bytes_text("x"));
		ingest(&p.a, 0);
		pair_run(&p);
		assert_int_equal(pair_entries(&p.b), k);
	}
	pair_fini(&p);
}

static void an_open_file_holds_nothing_up(void **state)
{
	struct inode_id log;
	struct pair p;
	(void)state;

	begin(&p);
	assert_int_equal(pair_make(&p.a, "log", &log), ERR_OK);
	const uint64_t file = write_at(&p.a, log, 0);
	pair_wait(&p, CONTENT_QUIET_USEC);
	assert_int_equal(p.a.works_count, 1);
	mark(&p.a, "while open");
	pair_run(&p);
	assert_int_equal(size_on(&p.b, "while open"), 0);

	close_file(&p.a, file);
	close_file(&p.a, write_at(&p.a, log, 1));
	mark(&p.a, "after close");
	(void)write_at(&p.a, log, 2);
	ingest(&p.a, 0);
	pair_run(&p);
	assert_int_equal(size_on(&p.b, "after close"), ABSENT);
	pair_wait(&p, BARRIER_GRACE_USEC);
	pair_run(&p);
	assert_int_equal(size_on(&p.b, "after close"), 0);
	pair_fini(&p);
}

static void a_stalled_file_holds_nothing_up(void **state)
{
	struct pair p;
	(void)state;

	for (int journal_full = 0; journal_full < 2; journal_full++) {
		begin(&p);
		const struct inode_id data = pair_put(&p.a, "data", bytes_text("large"));
		close_file(&p.a, write_at(&p.a, data, 5));
		mark(&p.a, "marker");
		if (journal_full)
			assert_int_equal(pair_step(&p.a, &(struct event){.kind = EV_TICK,
									 .tick.full = true}),
					 ERR_OK);
		else
			pair_seal_fails(&p.a, ERR_NOSPC);
		pair_run(&p);
		assert_int_equal(size_on(&p.b, "marker"), 0);
		assert_int_equal(size_on(&p.b, "data"), ABSENT);
		pair_fini(&p);
	}
}

/* The damaged version is committed again together with the next one, at a later clock.  The remote
 * change gives it another vector, and therefore another bundle. */
static void a_repaired_version_keeps_its_place(void **state)
{
	struct pair p;
	(void)state;

	for (int crash = 0; crash < 2; crash++) {
		begin(&p);
		const struct inode_id data = pair_put(&p.a, "data", bytes_text("1"));
		mark(&p.a, "marker");
		close_file(&p.a, write_at(&p.a, data, 1));
		mark(&p.b, "remote");
		pair_run(&p);
		pair_seal_fails(&p.a, ERR_DAMAGED);
		if (crash)
			restart(&p);
		run_in_order(&p, "data", 2, "marker");
		ingest(&p.a, 0);
		run_in_order(&p, "data", 2, "marker");
		assert_int_equal(size_on(&p.b, "marker"), 0);
		pair_same(&p);
		pair_fini(&p);
	}
}

/* A stall ends the first version's barrier.  Another file's barrier preserves the second one's. */
static void a_repair_keeps_the_place_of_the_second_close(void **state)
{
	struct pair p;
	(void)state;

	begin(&p);
	const struct inode_id data = pair_put(&p.a, "data", bytes_text("1"));
	(void)pair_put(&p.a, "other", bytes_text("1"));
	close_file(&p.a, write_at(&p.a, data, 1));
	mark(&p.a, "marker");
	pair_seal_fails(&p.a, ERR_IO);
	pair_wait(&p, CONTENT_RETRY_USEC);
	ingest(&p.a, 0);
	pair_seal_fails(&p.a, ERR_DAMAGED);
	run_in_order(&p, "data", 2, "marker");
	ingest(&p.a, 0);
	run_in_order(&p, "data", 2, "marker");
	assert_int_equal(size_on(&p.b, "marker"), 0);
	pair_fini(&p);
}

/* The outbox looks at so many waiting records in parts, and must not resume after the file's. */
static void order_holds_among_thousands_of_waiting_records(void **state)
{
	struct inode_id data;
	struct pair p;
	(void)state;

	begin(&p);
	assert_int_equal(pair_make(&p.a, "data", &data), ERR_OK);
	const uint64_t file = write_at(&p.a, data, 0);
	for (uint32_t k = 0; k < 3 * OUTBOX_LOOK; k++) {
		struct event ev = {.kind = EV_SETATTR};
		ev.setattr.inode = data;
		ev.setattr.set_mode = true;
		ev.setattr.mode = 0600 + k % 2;
		assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	}
	p.a.hold_seals = false;
	close_file(&p.a, file);
	mark(&p.a, "marker");
	for (int k = 0; k < 100; k++)
		run_in_order(&p, "data", 1, "marker");
	assert_int_equal(size_on(&p.b, "marker"), 0);
	pair_fini(&p);
}

static void reopened_files_share_their_grace_period(void **state)
{
	static const char *const names[] = {"0", "1", "2"};
	struct pair p;
	(void)state;

	begin(&p);
	for (size_t k = 0; k < ARRAY_LEN(names); k++) {
		const struct inode_id log = pair_put(&p.a, names[k], bytes_text("1"));
		close_file(&p.a, write_at(&p.a, log, 1));
		(void)write_at(&p.a, log, 2);
	}
	mark(&p.a, "marker");
	pair_seal_now(&p.a);
	pair_wait(&p, BARRIER_GRACE_USEC);
	pair_run(&p);
	assert_int_equal(size_on(&p.b, "marker"), 0);
	pair_fini(&p);
}

/* B gets the file's name through C, which does not have the contents. */
static void a_file_with_an_absent_base_holds_nothing_up(void **state)
{
	static uint8_t bytes[PAIR_CHUNK + 100];
	struct pair p;
	(void)state;

	pair_init(&p, ROLE_WRITER);
	struct side *c = pair_add(&p, "c");
	pair_let_in(&p.a, c, ROLE_WRITER);
	memset(bytes, 'a', sizeof(bytes));
	const struct inode_id log = pair_put(&p.a, "log", BYTES_OF(bytes));
	pair_run(&p);
	pair_meet(c, &p.b);
	pair_run(&p);
	for (uint64_t k = 0; k < 2; k++) {
		const char *marker = k ? "second" : "first";
		close_file(&p.b, write_at(&p.b, log, sizeof(bytes) + k));
		mark(&p.b, marker);
		pair_run(&p);
		assert_int_equal(size_on(c, marker), 0);
		assert_int_equal(size_on(c, "log"), sizeof(bytes));
	}
	pair_meet(&p.a, &p.b);
	for (int k = 0; k < 3; k++) {
		pair_wait(&p, CONTENT_RETRY_USEC);
		pair_run(&p);
	}
	assert_int_equal(size_on(&p.a, "log"), sizeof(bytes) + 2);
	pair_fini(&p);
}

/* ---- flushed files ---- */

enum { DATABASE = 100, EDITOR };

static void save(struct side *s, uint64_t file, uint64_t size)
{
	struct event flush = {.kind = EV_FLUSH, .program = DATABASE, .file.file = file};

	assert_int_equal(pair_write(s, file, size - 1, bytes_text("x")), ERR_OK);
	assert_int_equal(pair_step(s, &flush), ERR_OK);
}

static void remove_as(struct side *s, uint64_t program, const char *name)
{
	struct event ev = {
		.kind = EV_UNLINK, .program = program, .name = {INODE_ROOT, bytes_text(name)}};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

/* Publish two files of one byte and two logs.  Then flush a second byte in both files. */
static void begin_database(struct pair *p, uint64_t files[2])
{
	pair_init(p, ROLE_WRITER);
	files[0] = pair_open(&p->a, pair_put(&p->a, "data", bytes_text("1")), true);
	files[1] = pair_open(&p->a, pair_put(&p->a, "index", bytes_text("1")), true);
	(void)pair_put(&p->a, "log1", bytes_text("1"));
	(void)pair_put(&p->a, "log2", bytes_text("1"));
	pair_run(p);
	p->a.hold_seals = true;
	save(&p->a, files[0], 2);
	save(&p->a, files[1], 2);
}

static void run_consistently(struct pair *p)
{
	do {
		const int64_t size = size_on(&p->b, "data");

		assert_int_equal(size_on(&p->b, "index"), size);
		assert_true(size > 1 || size_on(&p->b, "log1") != ABSENT);
		assert_true(size > 2 || size_on(&p->b, "log2") != ABSENT);
		pair_wait(p, 1000);
	} while (pair_run_one(p));
}

/* The second removal comes during the ingestion for the first.  Try each order of ingestions. */
static void flushed_files_arrive_together_and_before_a_removal(void **state)
{
	uint64_t files[2];
	struct pair p;
	(void)state;

	for (uint32_t variant = 0; variant < 4 * 5; variant++) {
		begin_database(&p, files);
		remove_as(&p.a, DATABASE, "log1");
		for (uint64_t size = 3; size <= 4; size++) {
			save(&p.a, files[0], size);
			save(&p.a, files[1], size);
			if (size == 3)
				remove_as(&p.a, DATABASE, "log2");
		}
		for (uint32_t k = 0; k < 4; k++) {
			if (k == variant / 4)
				restart(&p);
			pair_wait(&p, 2 * CONTENT_QUIET_USEC);
			run_consistently(&p);
			ingest(&p.a, k % 2 ? 0 : variant >> k / 2 & 1);
		}
		run_consistently(&p);
		assert_int_equal(size_on(&p.b, "data"), 4);
		assert_int_equal(size_on(&p.b, "log2"), ABSENT);
		pair_fini(&p);
	}
}

static void only_a_programs_own_changes_publish_its_flushed_files(void **state)
{
	uint64_t files[2];
	struct pair p;
	(void)state;

	begin_database(&p, files);
	p.a.hold_seals = false;
	remove_as(&p.a, EDITOR, "log1");
	(void)pair_put(&p.a, "letter", bytes_text("1"));
	pair_run(&p);
	assert_int_equal(size_on(&p.b, "letter"), 1);
	assert_int_equal(size_on(&p.b, "data"), 1);
	close_file(&p.a, files[1]);
	pair_run(&p);
	assert_int_equal(size_on(&p.b, "data"), 2);
	assert_int_equal(pair_write(&p.a, files[0], 2, bytes_text("unflushed")), ERR_OK);
	remove_as(&p.a, DATABASE, "log2");
	pair_run(&p);
	assert_int_equal(size_on(&p.b, "log2"), ABSENT);
	assert_int_equal(size_on(&p.b, "data"), 2);
	pair_fini(&p);
}

static void a_stalled_flushed_file_holds_nothing_up(void **state)
{
	uint64_t files[2];
	struct pair p;
	(void)state;

	begin_database(&p, files);
	remove_as(&p.a, DATABASE, "log1");
	save(&p.a, files[0], 3);
	save(&p.a, files[1], 3);
	remove_as(&p.a, DATABASE, "log2");
	ingest(&p.a, 0);
	p.a.hold_seals = false;
	pair_seal_fails(&p.a, ERR_NOSPC);
	pair_run(&p);
	assert_int_equal(size_on(&p.b, "log2"), ABSENT);
	assert_int_equal(size_on(&p.b, "data") + size_on(&p.b, "index"), 1 + 3);
	pair_fini(&p);
}

/* The second removal takes the files off the list of flushed ones, as their drafts are committed.
 */
static void a_repaired_flushed_file_is_published(void **state)
{
	uint64_t files[2];
	struct pair p;
	(void)state;

	begin_database(&p, files);
	remove_as(&p.a, DATABASE, "log1");
	remove_as(&p.a, DATABASE, "log2");
	for (int k = 0; k < 2; k++)
		assert_int_equal(pair_write(&p.a, files[k], 0, bytes_text("new")), ERR_OK);
	for (int k = 0; k < 2; k++)
		pair_seal_fails(&p.a, ERR_DAMAGED);
	p.a.hold_seals = false;
	save(&p.a, files[1], 3);
	close_file(&p.a, files[0]);
	close_file(&p.a, files[1]);
	mark(&p.a, "later");
	pair_wait(&p, 2 * BARRIER_GRACE_USEC);
	pair_run(&p);
	assert_int_equal(size_on(&p.b, "data"), 3);
	assert_int_equal(size_on(&p.b, "index"), 3);
	assert_int_not_equal(size_on(&p.b, "later"), ABSENT);
	pair_fini(&p);
}

/* Records queue behind a slow ingestion.  Let their bundle fill up at each flushed file. */
static void a_full_bundle_does_not_separate_flushed_files(void **state)
{
	struct event mode = {.kind = EV_SETATTR,
			     .setattr = {.inode = INODE_ROOT, .set_mode = true}};
	uint64_t files[2];
	struct pair p;
	(void)state;

	for (uint32_t room = 1; room <= 4; room++) {
		begin_database(&p, files);
		(void)pair_put(&p.a, "slow", bytes_text("1"));
		pair_run(&p);
		for (uint32_t k = room; k < OUTBOX_CUT_RECORDS; k++) {
			mode.setattr.mode = 0700 + k % 2;
			assert_int_equal(pair_step(&p.a, &mode), ERR_OK);
		}
		remove_as(&p.a, DATABASE, "log1");
		while (p.a.works_count)
			ingest(&p.a, p.a.works_count - 1);
		run_consistently(&p);
		pair_run(&p);
		assert_int_equal(size_on(&p.b, "log1"), ABSENT);
		pair_fini(&p);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_small_file_waits_for_an_earlier_one),
		cmocka_unit_test(a_close_during_ingestion_keeps_its_place),
		cmocka_unit_test(a_waiting_version_outlives_a_removal),
		cmocka_unit_test(a_name_waits_for_a_version_after_the_barrier),
		cmocka_unit_test(a_stream_of_closes_does_not_starve),
		cmocka_unit_test(an_open_file_holds_nothing_up),
		cmocka_unit_test(a_stalled_file_holds_nothing_up),
		cmocka_unit_test(a_repaired_version_keeps_its_place),
		cmocka_unit_test(a_repair_keeps_the_place_of_the_second_close),
		cmocka_unit_test(reopened_files_share_their_grace_period),
		cmocka_unit_test(a_file_with_an_absent_base_holds_nothing_up),
		cmocka_unit_test(order_holds_among_thousands_of_waiting_records),
		cmocka_unit_test(flushed_files_arrive_together_and_before_a_removal),
		cmocka_unit_test(only_a_programs_own_changes_publish_its_flushed_files),
		cmocka_unit_test(a_stalled_flushed_file_holds_nothing_up),
		cmocka_unit_test(a_repaired_flushed_file_is_published),
		cmocka_unit_test(a_full_bundle_does_not_separate_flushed_files),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
