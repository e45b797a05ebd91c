// SPDX-License-Identifier: MIT
/*
 * test_overtaken.c - a save does not hide a version that its program has not seen
 *
 * The editor runs on A, and other versions come from B.  Each test ends by comparing the contents
 * of all visible files, on both devices.
 */
#include "base/cleanup.h"
#include "replica/content/content_impl.h"
#include "replica/content/failed_reads.h"
#include "replica/node_impl.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail
#include "replica/content/loads.h"
#include "savefix.h"

#define SQLITE_PAGE 512

enum timing {
	BEFORE_OPEN,
	STILL_OPEN, /* it arrives while the document is open, and so does the save */
	JUST_CLOSED, /* it arrives while the document is open, and the save follows the close */
	LONG_CLOSED, /* the same, but the save comes after the grace period */
	AFTER_CLOSE,
	TIMINGS
};
enum look { NO_LOOK, PREVIEW, OPEN_UNREAD, RELOAD, LOOKS };

static void take_a_look(enum look look)
{
	if (look == PREVIEW)
		OK(pair_close(&p.a, load(&p.a, false), false));
	if (look == OPEN_UNREAD)
		OK(pair_close(&p.a, pair_open(&p.a, id_of(&p.a, doc), true), true));
	if (look == RELOAD)
		OK(pair_close(&p.a, load(&p.a, true), true));
}

static void run_cell(enum way theirs, enum way mine, enum timing timing, enum look look)
{
	(void)snprintf(label, sizeof(label), "theirs %d, mine %d, timing %d, look %d, restarts %d",
		       theirs, mine, timing, look, restarts);
	begin();
	if (timing == BEFORE_OPEN)
		arrive(theirs, THEIRS);
	const uint64_t editor = load(&p.a, true);

	if (timing != BEFORE_OPEN && timing != AFTER_CLOSE)
		arrive(theirs, THEIRS);
	pause_between_steps(&p.a);
	if (timing != STILL_OPEN)
		OK(pair_close(&p.a, editor, true));
	if (timing == AFTER_CLOSE)
		arrive(theirs, THEIRS);
	pair_wait(&p, timing == LONG_CLOSED ? LATE_USEC : OVERTAKEN_GRACE_USEC);
	take_a_look(look);
	step(&p.a, (struct event){.kind = EV_TICK});
	pause_between_steps(&p.a);
	save(&p.a, mine, MINE);
	if (timing == STILL_OPEN)
		OK(pair_close(&p.a, editor, true));
	const bool is_overtaken = timing == STILL_OPEN || (timing == JUST_CLOSED && look != RELOAD);

	expect(is_overtaken ? MINE "(" THEIRS ")" : MINE);
}

static void test_each_way_against_each_way(void **state)
{
	(void)state;
	for (enum way theirs = 0; theirs < WAYS; theirs++)
		for (enum way mine = 0; mine < WAYS; mine++)
			run_cell(theirs, mine, JUST_CLOSED, NO_LOOK);
}

static void run_table(void)
{
	unsigned cell = 0;

	for (enum way mine = 0; mine < WAYS; mine++)
		for (enum timing timing = 0; timing < TIMINGS; timing++)
			for (enum look look = 0; look < LOOKS; look++)
				run_cell(cell++ % WAYS, mine, timing, look);
}

static void test_timings_and_looks(void **state)
{
	(void)state;
	run_table();
}

static void test_the_same_with_live_restarts(void **state)
{
	(void)state;
	restarts = true;
	run_table();
}

static void test_a_write_through_the_old_descriptor(void **state)
{
	(void)state;
	begin();
	const uint64_t editor = load(&p.a, true);

	arrive(TRUNCATE, THEIRS);
	write_and_close(&p.a, editor, MINE);
	expect(MINE "(" THEIRS ")");
}

static void test_a_reader_is_no_editor(void **state)
{
	(void)state;
	begin();
	(void)load(&p.a, false);
	arrive(TRUNCATE, THEIRS);
	save(&p.a, RENAME_OVER, MINE);
	expect(MINE);
}

static void test_an_arrival_in_the_middle_of_a_save(void **state)
{
	(void)state;
	for (unsigned cell = 0; cell < 4; cell++) {
		const bool moves_aside = cell & 1;

		begin();
		const uint64_t editor = load(&p.a, true);

		create(&p.a, "temporary", MINE);
		OK(pair_close(&p.a, editor, true));
		arrive(cell & 2 ? RENAME_OVER : TRUNCATE, THEIRS);
		if (moves_aside)
			move(&p.a, doc, "old");
		move(&p.a, "temporary", doc);
		if (moves_aside)
			erase(&p.a, "old");
		expect(MINE "(" THEIRS ")");
	}
}

static void test_a_reload_before_the_close(void **state)
{
	(void)state;
	for (int stays_open = 0; stays_open < 2; stays_open++) {
		begin();
		const uint64_t editor = load(&p.a, true);

		arrive(TRUNCATE, THEIRS);
		const uint64_t second = load(&p.a, true);

		if (!stays_open) /* It was another program. */
			OK(pair_close(&p.a, second, true));
		OK(pair_close(&p.a, editor, true));
		save(&p.a, RENAME_OVER, MINE);
		expect(stays_open ? MINE : MINE "(" THEIRS ")");
	}
}

static void test_several_versions(void **state)
{
	(void)state;
	for (enum way way = 0; way < WAYS; way++) {
		begin();
		const uint64_t editor = load(&p.a, true);

		arrive(way, "first");
		OK(pair_close(&p.a, editor, true));
		(void)load(&p.a, true);
		arrive(RENAME_OVER, "second");
		arrive(way, THEIRS);
		save(&p.a, way, "draft");
		pair_run(&p);
		save(&p.a, way, MINE); /* It replaces only this device's version. */
		expect(MINE "(" THEIRS ")");
	}
}

static void test_two_editors_take_turns(void **state)
{
	(void)state;
	for (enum way way = 0; way < WAYS; way++) {
		begin();
		(void)load(&p.a, true);
		(void)load(&p.b, true);
		arrive(way, THEIRS);
		save(&p.a, way, MINE);
		expect(MINE "(" THEIRS ")");
	}
}

static void test_two_devices_save_over_a_third(void **state)
{
	(void)state;
	for (unsigned cell = 0; cell < WAYS * WAYS; cell++) {
		begin();
		struct side *third = pair_add(&p, "third");

		pair_let_in(&p.a, third, ROLE_WRITER);
		(void)load(&p.a, true);
		(void)load(&p.b, true);
		save(third, cell % 2 ? TRUNCATE : RENAME_OVER, THEIRS);
		pair_run(&p);
		pair_meet(&p.a, &p.b);
		pair_run(&p);
		pair_unlink(&p);
		save(&p.a, cell / WAYS, MINE);
		save(&p.b, cell % WAYS, "other");
		pair_link(&p);
		pair_run(&p);
		pair_same(&p);
		assert_true(shows(&p.a, MINE));
		assert_true(shows(&p.a, "other"));
		assert_true(shows(&p.a, "(" THEIRS ")"));
	}
}

static void test_backups_that_stay(void **state)
{
	(void)state;
	begin();
	const uint64_t editor = load(&p.a, true);

	move(&p.b, doc, "plan~");
	create(&p.b, doc, THEIRS);
	pair_run(&p);
	OK(pair_close(&p.a, editor, true));
	move(&p.a, doc, "plan~");
	create(&p.a, doc, "draft");
	move(&p.a, doc, "plan~");
	create(&p.a, doc, MINE);
	expect(MINE "(" THEIRS ") draft");
}

static void test_a_removal_or_a_move_is_no_save(void **state)
{
	(void)state;
	begin();
	(void)load(&p.a, true);
	arrive(TRUNCATE, THEIRS);
	move(&p.a, doc, "aside");
	move(&p.a, "aside", doc);
	expect(THEIRS);
	erase(&p.a, doc);
	expect("");
	pair_wait(&p, LATE_USEC);
	create(&p.a, doc, MINE);
	expect(MINE);
}

static void test_a_removed_file_is_not_acknowledged_while_it_may_return(void **state)
{
	(void)state;
	begin();
	const uint64_t editor = load(&p.a, true);

	arrive(TRUNCATE, THEIRS);
	OK(pair_close(&p.a, editor, true));
	erase(&p.a, doc);
	pair_run(&p);
	assert_false(node_tidy_has_seen(p.a.node, node_vector(p.a.node)));
	pair_wait(&p, LATE_USEC);
	step(&p.a, (struct event){.kind = EV_TICK});
	assert_true(node_tidy_has_seen(p.a.node, node_vector(p.a.node)));
}

static void test_an_archived_document_is_another_one(void **state)
{
	(void)state;
	begin();
	move(&p.a, doc, "archive");
	pair_run(&p);
	(void)pair_open(&p.a, id_of(&p.a, "archive"), true);
	create(&p.b, doc, THEIRS);
	pair_run(&p);
	save(&p.a, RENAME_OVER, MINE);
	expect(START " " MINE);
}

static void test_an_unchanged_or_empty_version_needs_no_copy(void **state)
{
	(void)state;
	begin();
	(void)load(&p.a, true);
	arrive(RENAME_OVER, START);
	save(&p.a, RENAME_OVER, MINE);
	expect(MINE);
	const uint64_t file = pair_open(&p.b, id_of(&p.b, doc), true);

	OK(pair_truncate(&p.b, file, 0));
	OK(pair_close(&p.b, file, true));
	pair_run(&p);
	save(&p.a, RENAME_OVER, MINE);
	expect(MINE);
}

static void test_a_long_save_in_place(void **state)
{
	(void)state;
	begin();
	const uint64_t editor = load(&p.a, true);

	arrive(TRUNCATE, THEIRS);
	OK(pair_close(&p.a, editor, true));
	const uint64_t file = pair_open(&p.a, id_of(&p.a, doc), true);

	for (int second = 0; second < 15; second++) {
		OK(pair_write(&p.a, file, 0, bytes_text("x")));
		pair_wait(&p, 1000 * 1000);
	}
	restarts = true;
	pause_between_steps(&p.a);
	write_and_close(&p.a, file, MINE);
	expect(MINE "(" THEIRS ")");
}

static void test_a_partial_write_is_a_save_unless_it_has_read(void **state)
{
	(void)state;
	for (int reads = 0; reads < 2; reads++) {
		begin();
		(void)load(&p.a, true);
		arrive(TRUNCATE, THEIRS);
		write_at(&p.a, reads ? load(&p.a, true) : pair_open(&p.a, id_of(&p.a, doc), true),
			 0, MINE);
		expect(reads ? "miners" : "miners(" THEIRS ")");
	}
}

static void test_appends_make_no_copies(void **state)
{
	(void)state;
	begin();
	(void)load(&p.a, true);
	for (size_t size = strlen(START); size < strlen(START) + 6; size += 2) {
		write_at(&p.b, pair_open(&p.b, id_of(&p.b, doc), true), size, "b");
		write_at(&p.a, pair_open(&p.a, id_of(&p.a, doc), true), size + 1, "a");
	}
	expect(START "bababa");
}

static void test_git_and_lock_files_get_no_copies(void **state)
{
	static const char *const paths[][2] = {
		{".git", "config"}, {"office", "~$plan"}, {"office", ".plan.swp"}};

	(void)state;
	for (unsigned cell = 0; cell < ARRAY_LEN(paths) * WAYS; cell++) {
		begin_in(paths[cell / WAYS][0], paths[cell / WAYS][1]);
		(void)load(&p.a, true);
		arrive(TRUNCATE, THEIRS);
		save(&p.a, cell % WAYS, MINE);
		expect(MINE);
	}
}

static void test_a_database_is_no_editor(void **state)
{
	static const uint8_t page[SQLITE_PAGE] = "SQLite format 3";

	(void)state;
	begin();
	const uint64_t connection = load(&p.a, true);

	OK(pair_write(&p.a, connection, 0, (struct bytes){page, sizeof(page)}));
	content_file(p.a.node->content, connection)->wrote_header = true; /* as the host would */
	step(&p.a, (struct event){.kind = EV_CUT});
	pair_run(&p);
	arrive(TRUNCATE, THEIRS);
	save(&p.a, RENAME_OVER, MINE);
	expect(MINE);
}

static void test_other_closes_do_not_push_an_editor_out(void **state)
{
	(void)state;
	begin();
	create(&p.a, "z", "z");
	const uint64_t editor = load(&p.a, true);

	arrive(TRUNCATE, THEIRS);
	OK(pair_close(&p.a, editor, true));
	for (unsigned i = 0; i < 2 * OVERTAKEN_CLOSES_MAX; i++)
		OK(pair_close(&p.a, pair_open(&p.a, id_of(&p.a, "z"), true), true));
	save(&p.a, RENAME_OVER, MINE);
	expect(MINE "(" THEIRS ") z");
}

/* ---- programs that close what they have read ---- */

static const struct process_id worker = {.program = 1, .pid = 11, .parent = 2};

enum story {
	KEEPS_IT_LOADED,
	ANOTHER_PROGRAM_READS,
	OPENS_WITHOUT_READING,
	A_WORKER_SAVES,
	RELOADS, /* From here on, no copy is needed. */
	A_WORKER_RELOADS,
	ANOTHER_PROGRAM_SAVES,
	A_SUCCESSOR_SAVES,
	STORIES
};

static void run_story(enum story story, enum way theirs, enum way mine)
{
	(void)snprintf(label, sizeof(label), "story %d, theirs %d, mine %d, restarts %d", story,
		       theirs, mine, restarts);
	begin();
	read_as(painter);
	pause_between_steps(&p.a);
	arrive(theirs, THEIRS);
	pair_wait(&p, LATE_USEC);
	if (story == ANOTHER_PROGRAM_READS)
		read_as(viewer);
	if (story == OPENS_WITHOUT_READING)
		OK(pair_close(&p.a, open_document(&p.a, false), false));
	if (story == RELOADS || story == A_WORKER_RELOADS)
		read_as(story == RELOADS ? painter : worker);
	if (story == A_SUCCESSOR_SAVES)
		exit_of(painter);
	const bool by_worker = story == A_WORKER_SAVES || story == A_SUCCESSOR_SAVES;

	save_as(story == ANOTHER_PROGRAM_SAVES ? viewer : by_worker ? worker : painter, mine, MINE);
	expect(story < RELOADS ? MINE "(" THEIRS ")" : MINE);
}

static void test_what_the_program_has_read_decides(void **state)
{
	unsigned cell = 0;

	(void)state;
	for (enum story story = 0; story < STORIES; story++) {
		for (unsigned i = 0; i < 2 * WAYS; i++) {
			restarts = i % 2;
			run_story(story, cell++ / 3 % WAYS, i / 2);
		}
	}
}

static void test_a_save_is_judged_after_its_program_has_exited(void **state)
{
	(void)state;
	begin();
	read_as(painter);
	arrive(TRUNCATE, THEIRS);
	const uint64_t file = open_document(&p.a, true);

	OK(pair_truncate(&p.a, file, 0));
	exit_of(painter);
	caller = (struct process_id){0};
	write_and_close(&p.a, file, MINE);
	expect(MINE "(" THEIRS ")");
}

static void test_only_known_state_is_exempt(void **state)
{
	static const struct {
		const char *dir, *name, *result;
	} rows[] = {
		{".obsidian", "workspace.json", MINE},
		{".gradle", "state", MINE},
		{"office", ".DS_Store", MINE},
		{".github", "CODEOWNERS", MINE "(" THEIRS ")"},
		{"node_modules", "patched", MINE "(" THEIRS ")"},
		{"office", ".peerfsignore", MINE "(" THEIRS ")"},
	};

	(void)state;
	for (unsigned cell = 0; cell < ARRAY_LEN(rows) * WAYS; cell++) {
		(void)snprintf(label, sizeof(label), "row %u, way %u", cell / WAYS, cell % WAYS);
		begin_in(rows[cell / WAYS].dir, rows[cell / WAYS].name);
		read_as(painter);
		arrive(TRUNCATE, THEIRS);
		save_as(painter, cell % WAYS, MINE);
		expect(rows[cell / WAYS].result);
	}
}

/* Let the painter create the document, under its name or by a rename. */
static void begin_as_creator(bool renames)
{
	begin();
	erase(&p.a, doc);
	caller = painter;
	create(&p.a, renames ? "draft" : doc, START);
	if (renames)
		move(&p.a, "draft", doc);
	pair_run(&p);
}

static void test_a_creation_counts_as_a_read(void **state)
{
	(void)state;
	for (unsigned cell = 0; cell < 4 * WAYS; cell++) {
		(void)snprintf(label, sizeof(label), "cell %u", cell);
		restarts = cell & 1;
		begin_as_creator(cell & 2);
		save_as(painter, cell / 4, "again");
		expect("again");
		arrive(TRUNCATE, THEIRS);
		save_as(painter, cell / 4, MINE);
		expect(MINE "(" THEIRS ")");
	}
}

static void test_a_large_burst_of_creations_does_not_count(void **state)
{
	static const struct {
		const char *suffix;
		unsigned files; /* besides the document */
		uint64_t pause_ms;
		bool removes;
		uint32_t copies;
	} rows[] = {
		{"", LOADS_BURST_FILES - 1, 0, false, 1},
		{"", LOADS_BURST_FILES, 0, false, 0},
		{"", LOADS_BURST_FILES, LOADS_BURST_GAP_MS + 1, false, 1},
		{"", 2 * LOADS_BURST_FILES, 0, true, 1},
		{"~", 2 * LOADS_BURST_FILES, 0, false, 1},
	};
	char name[16];

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		begin_as_creator(false);
		pair_wait(&p, rows[k].pause_ms * 1000);
		for (unsigned i = 0; i < rows[k].files; i++) {
			(void)snprintf(name, sizeof(name), "%u%s", i, rows[k].suffix);
			create(&p.a, name, START);
			if (rows[k].removes)
				erase(&p.a, name);
		}
		arrive(TRUNCATE, THEIRS);
		save_as(painter, TRUNCATE, MINE);
		pair_run(&p);
		assert_int_equal(pair_conflicts(&p.b), rows[k].copies);
	}
}

static void test_one_load_causes_three_copies(void **state)
{
	(void)state;
	for (enum way way = 0; way < WAYS; way++) {
		begin();
		read_as(painter);
		for (char text[] = "0"; text[0] < '6'; text[0]++) {
			pair_wait(&p, LATE_USEC);
			arrive(RENAME_OVER, text);
			save_as(painter, way, MINE);
			pair_run(&p);
		}
		expect(MINE "(0)(1)(2)");
	}
}

static void test_identical_contents_make_no_copy(void **state)
{
	(void)state;
	for (unsigned cell = 0; cell < 2 * WAYS; cell++) {
		const enum way way = cell / 2;

		(void)snprintf(label, sizeof(label), "cell %u", cell);
		begin();
		read_as(painter);
		arrive(RENAME_OVER, START); /* as it was loaded */
		save_as(painter, way, "draft");
		expect("draft");
		pair_wait(&p, LATE_USEC);
		arrive(RENAME_OVER, "draft"); /* as it was last saved */
		save_as(painter, way, MINE);
		expect(MINE);
		pair_wait(&p, LATE_USEC);
		arrive(RENAME_OVER, THEIRS); /* as it is saved now */
		p.a.hold_seals = cell % 2;
		save_as(painter, way, THEIRS);
		p.a.hold_seals = false;
		pair_seal_now(&p.a);
		expect(THEIRS);
	}
}

/* pair_step() checks that each step stays within the journal space that it has reserved. */
static void test_a_duplicate_is_removed_when_the_disk_has_room(void **state)
{
	char name[NAME_BYTES_MAX + 1] = "";

	(void)state;
	memset(name, 'n', NAME_BYTES_MAX);
	begin_in("office", name);
	read_as(painter);
	arrive(TRUNCATE, THEIRS);
	const uint64_t file = open_document(&p.a, true);

	OK(pair_write(&p.a, file, 0, bytes_text(THEIRS)));
	step(&p.a, (struct event){.kind = EV_CUT});
	assert_int_equal(pair_conflicts(&p.a), 1); /* The save has not ended yet. */
	step(&p.a, (struct event){.kind = EV_RELEASE, .file = {file, true, .full = true}});
	assert_int_equal(pair_conflicts(&p.a), 1);
	read_as(viewer); /* A program that has only read a file has changed nothing. */
	assert_int_equal(pair_conflicts(&p.a), 1);
	OK(pair_close(&p.a, open_document(&p.a, true), true));
	expect(THEIRS);
}

enum upload_timing { BEFORE_UPLOAD, DURING_UPLOAD, AFTER_UPLOAD, UPLOAD_TIMINGS };

static void run_upload(enum upload_timing arrival, enum way theirs, bool is_sealed)
{
	(void)snprintf(label, sizeof(label), "arrival %d, theirs %d, sealed %d", arrival, theirs,
		       is_sealed);
	begin();
	caller = worker;
	if (arrival == BEFORE_UPLOAD)
		arrive(theirs, THEIRS);
	create(&p.a, "upload", "m");
	const uint64_t file = pair_open(&p.a, id_of(&p.a, "upload"), true);

	if (arrival == DURING_UPLOAD)
		arrive(theirs, THEIRS);
	p.a.hold_seals = !is_sealed && arrival != AFTER_UPLOAD;
	write_and_close(&p.a, file, MINE);
	if (arrival == AFTER_UPLOAD) {
		pair_wait(&p, LATE_USEC);
		arrive(theirs, THEIRS);
	}
	move(&p.a, "upload", doc);
	p.a.hold_seals = false;
	pair_seal_now(&p.a);
	expect(arrival == DURING_UPLOAD ? MINE "(" THEIRS ")" : MINE);
}

static void test_an_arrival_during_an_upload(void **state)
{
	(void)state;
	for (enum upload_timing arrival = 0; arrival < UPLOAD_TIMINGS; arrival++)
		for (unsigned cell = 0; cell < 4; cell++)
			run_upload(arrival, cell / 2 ? TRUNCATE : RENAME_OVER, cell % 2);
}

/* ---- failed reads ---- */

#define LARGE_SIZE (2 * INLINE_BYTES_MAX)

/* Begin with a document that A has never had, and without a connection. */
static void begin_offline(const char *name)
{
	char large[LARGE_SIZE + 1] = "";

	begin();
	doc = name;
	memset(large, 'x', LARGE_SIZE);
	create(&p.b, doc, large);
	pair_run(&p);
	pair_unlink(&p);
}

/* Start a read of the absent document, and let it end. */
static void read_absent(struct process_id who, bool is_online)
{
	auto_wr text = {0};

	caller = who;
	const uint64_t file = open_document(&p.a, false);

	assert_int_equal(pair_read(&p.a, file, 0, 20, 1, &text), ERR_AGAIN);
	if (is_online) {
		pair_run(&p);
		read_start(&p.a, file, &text);
	} else {
		pair_wait(&p, LATE_USEC);
	}
	OK(pair_close(&p.a, file, false));
}

static void expect_copies(uint32_t count)
{
	pair_link(&p);
	pair_run(&p);
	pair_same(&p);
	if (pair_conflicts(&p.b) != count)
		print_error("%s\n", label);
	assert_int_equal(pair_conflicts(&p.b), count);
	assert_true(shows(&p.b, MINE));
	assert_int_equal(shows(&p.b, "(xxx"), count);
}

enum failure {
	ONLY_FAILS,
	FAILS_IN_ANOTHER_PROGRAM,
	ARRIVES_LATER,
	ANOTHER_PROGRAM_READS_LATER,
	NOBODY_READS, /* From here on, no copy is needed. */
	IS_READ_LATER,
	FAILURES
};

static void run_failure(enum failure story, enum way way)
{
	(void)snprintf(label, sizeof(label), "failure %d, way %d", story, way);
	begin_offline("list");
	if (story != NOBODY_READS)
		read_absent(painter, false);
	if (story == ARRIVES_LATER || story == ANOTHER_PROGRAM_READS_LATER ||
	    story == IS_READ_LATER) {
		pair_link(&p);
		pair_run(&p);
		if (story == ARRIVES_LATER)
			step(&p.a, (struct event){.kind = EV_FETCH, .hold.inode = dir});
		else
			read_absent(story == IS_READ_LATER ? painter : viewer, true);
		pair_run(&p);
		pair_unlink(&p);
	}
	const bool by_other = story == FAILS_IN_ANOTHER_PROGRAM || story == ARRIVES_LATER;

	save_as(by_other ? viewer : painter, way, MINE);
	expect_copies(story < NOBODY_READS);
}

static void test_a_save_after_a_failed_read(void **state)
{
	(void)state;
	for (enum failure story = 0; story < FAILURES; story++)
		for (enum way way = 0; way < WAYS; way++)
			run_failure(story, way);
}

static void test_an_old_failure_counts_only_against_its_program(void **state)
{
	const uint64_t late = FAILED_READS_ANY_SAVER_USEC;
	const struct {
		struct process_id saver;
		uint64_t wait_usec;
		bool fails_again;
		uint32_t copies;
	} rows[] = {
		{viewer, late - 2 * LATE_USEC, false, 1},
		{viewer, late, false, 0},
		{viewer, late, true, 1},
		{painter, 10 * late, false, 1},
		{{0}, late, false, 1},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		for (enum way way = 0; way < WAYS; way++) {
			(void)snprintf(label, sizeof(label), "row %zu, way %d", k, way);
			begin_offline(".directory"); /* No other rule protects this name. */
			read_absent(painter, false);
			pair_wait(&p, rows[k].wait_usec);
			if (rows[k].fails_again)
				read_absent(painter, false);
			save_as(rows[k].saver, way, MINE);
			expect_copies(rows[k].copies);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_each_way_against_each_way),
		TEST(test_timings_and_looks),
		TEST(test_the_same_with_live_restarts),
		TEST(test_a_write_through_the_old_descriptor),
		TEST(test_a_reader_is_no_editor),
		TEST(test_an_arrival_in_the_middle_of_a_save),
		TEST(test_a_reload_before_the_close),
		TEST(test_several_versions),
		TEST(test_two_editors_take_turns),
		TEST(test_two_devices_save_over_a_third),
		TEST(test_backups_that_stay),
		TEST(test_a_removal_or_a_move_is_no_save),
		TEST(test_a_removed_file_is_not_acknowledged_while_it_may_return),
		TEST(test_an_archived_document_is_another_one),
		TEST(test_an_unchanged_or_empty_version_needs_no_copy),
		TEST(test_a_long_save_in_place),
		TEST(test_a_partial_write_is_a_save_unless_it_has_read),
		TEST(test_appends_make_no_copies),
		TEST(test_git_and_lock_files_get_no_copies),
		TEST(test_a_database_is_no_editor),
		TEST(test_other_closes_do_not_push_an_editor_out),
		TEST(test_what_the_program_has_read_decides),
		TEST(test_a_save_is_judged_after_its_program_has_exited),
		TEST(test_only_known_state_is_exempt),
		TEST(test_a_creation_counts_as_a_read),
		TEST(test_a_large_burst_of_creations_does_not_count),
		TEST(test_one_load_causes_three_copies),
		TEST(test_identical_contents_make_no_copy),
		TEST(test_a_duplicate_is_removed_when_the_disk_has_room),
		TEST(test_an_arrival_during_an_upload),
		TEST(test_a_save_after_a_failed_read),
		TEST(test_an_old_failure_counts_only_against_its_program),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
