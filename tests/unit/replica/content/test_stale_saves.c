// SPDX-License-Identifier: MIT
/*
 * test_stale_saves.c - a conflict can be merged, and the program that caused it does not undo that
 *
 * The painter runs on A, and never reads the document again unless a test says so.  The viewer
 * stands for any other program on A, such as a formatter or a merge tool.
 */
#include "codec/manifest.h"
#include "replica/content/loads.h"
#include "replica/tree/query/lineage.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail
#include "savefix.h"

/* ---- the base of a merge ---- */

/* Check the lineage of the first copy.  *ret_base receives the base for a merge. */
static enum lineage_verdict check_lineage(struct side *s, struct dot *ret_base)
{
	struct view *v = node_view(s->node);
	struct past_conflict c;
	struct shown copy;

	OK(view_next(v, dir, bytes_text(doc), &copy));
	OK(past_conflict(v, &copy, &c));
	struct lineage l = {.copy = &copy,
			    .file = &c.other,
			    .sides = {c.mine.dot, c.theirs.dot},
			    .base_file = c.base.inode,
			    .base = c.base.dot};
	const enum lineage_verdict verdict = lineage_check(v, &l);

	past_conflict_fini(&c);
	*ret_base = l.base;
	return verdict;
}

/* Return the base of a merge of the first copy, or zeros if the merge is refused. */
static struct dot merge_base(struct side *s)
{
	struct dot base;

	return check_lineage(s, &base) == LINEAGE_SAFE ? base : (struct dot){0};
}

static struct dot visible_version(void)
{
	struct view_attr attr;

	pair_run(&p);
	pair_wait(&p, LATE_USEC);
	pair_run(&p);
	OK(view_stat(node_view(p.a.node), id_of(&p.a, doc), &attr));
	return attr.version;
}

static void expect_base(struct dot wanted, bool may_refuse)
{
	const struct dot base = merge_base(&p.a);

	if (dot_compare(base, wanted) != 0 && (!may_refuse || base.inc))
		assert_string_equal(label, base.inc ? "the program's version as base" : "a base");
	assert_int_equal(dot_compare(merge_base(&p.b), base), 0);
}

/* Give the document a text and remove its copies, as "resolve --merge" does. */
static void merge_on(struct side *s, const char *text)
{
	struct view *v = node_view(s->node);
	auto_wr manifest = {0};
	struct shown copy;

	pair_run(&p);
	pair_wait(&p, LATE_USEC);
	OK(view_next(v, dir, bytes_text(doc), &copy));
	manifest_inline(&manifest, bytes_text(text));
	const struct bytes names[] = {bytes_text(doc), {copy.name, copy.name_len}};
	const struct make merged = {.type = TYPE_FILE, .mode = 0644, .content = wr_view(&manifest)};

	caller = (struct process_id){0};
	step(s, (struct event){.kind = EV_SETTLE,
			       .settle = {.dir = dir,
					  .names = names,
					  .count = ARRAY_LEN(names),
					  .file = names[0],
					  .base = &merged}});
	expect(text);
	pair_wait(&p, LATE_USEC);
}

enum history {
	ONE_ARRIVAL,
	OTHER_SAVE_BEFORE_LOAD,
	ARRIVAL_BEFORE_LOAD,
	TWO_ARRIVALS,
	EARLIER_SAVES,
	LATER_SAVES,
	ARRIVAL_IS_REWRITTEN,
	ARRIVAL_FOLLOWS_REWRITE,
	HISTORIES
};

static void check_merge_base(enum way theirs, enum way mine, enum history history)
{
	(void)snprintf(label, sizeof(label), "theirs %d, mine %d, history %d", theirs, mine,
		       history);
	begin();
	if (history == OTHER_SAVE_BEFORE_LOAD || history == ARRIVAL_BEFORE_LOAD)
		arrive(theirs, "first");
	if (history == OTHER_SAVE_BEFORE_LOAD)
		save(&p.a, mine, "second");
	(void)visible_version();
	read_as(painter);
	if (history == EARLIER_SAVES) {
		save_as(painter, mine, "first");
		save_as(painter, mine, "second");
	}
	const struct dot base = visible_version();

	if (history == TWO_ARRIVALS || history >= ARRIVAL_IS_REWRITTEN)
		arrive(theirs, "first");
	if (history >= ARRIVAL_IS_REWRITTEN)
		save_as(viewer, mine, history == ARRIVAL_IS_REWRITTEN ? THEIRS : "second");
	pair_run(&p);
	if (history != ARRIVAL_IS_REWRITTEN)
		arrive(theirs, THEIRS);
	(void)visible_version();
	save_as(painter, mine, MINE);
	if (history == LATER_SAVES) {
		save_as(painter, mine, "more");
		save_as(painter, mine, MINE);
	}
	expect(MINE "(" THEIRS ")");
	expect_base(base, false);
}

static void test_a_merge_starts_from_what_the_program_had(void **state)
{
	static const enum way theirs[] = {TRUNCATE, RENAME_OVER, BACKUP_RENAME};

	(void)state;
	for (enum history history = 0; history < HISTORIES; history++)
		for (unsigned cell = 0; cell < ARRAY_LEN(theirs) * WAYS; cell++)
			check_merge_base(theirs[cell / WAYS], cell % WAYS, history);
}

static void test_the_base_of_an_unknown_program_is_guessed_only_if_certain(void **state)
{
	(void)state;
	for (unsigned cell = 0; cell < 2 * WAYS; cell++) {
		const bool arrives_twice = cell % 2;

		(void)snprintf(label, sizeof(label), "cell %u", cell);
		begin();
		const struct dot base = visible_version();

		(void)load(&p.a, true);
		if (arrives_twice)
			arrive(RENAME_OVER, "first");
		arrive(RENAME_OVER, THEIRS);
		if (cell / 2 % 2 == 0) /* The saver has read it, but may save for the editor. */
			read_as(painter);
		save(&p.a, cell / 2, MINE);
		expect(MINE "(" THEIRS ")");
		expect_base(base, arrives_twice);
	}
}

/* The painter's save is only in a conflict copy, so the other side has never had its text. */
static void test_a_version_that_was_set_aside_is_no_base(void **state)
{
	(void)state;
	for (unsigned cell = 0; cell < 3 * WAYS * 2; cell++) {
		const enum way theirs = cell % 2 ? RENAME_OVER : TRUNCATE, mine = cell / 2 % WAYS;
		const unsigned removal = cell / 2 / WAYS; /* of that copy: none, early or late */
		struct shown aside;

		(void)snprintf(label, sizeof(label), "cell %u", cell);
		begin();
		const struct dot common = visible_version();
		const uint64_t editor = load(&p.b, true);

		read_as(painter);
		save_as(painter, mine, "draft");
		(void)visible_version();
		save(&p.b, theirs, THEIRS);
		OK(pair_close(&p.b, editor, true));
		expect(THEIRS "(draft)");
		pair_wait(&p, LATE_USEC);
		OK(view_next(node_view(p.a.node), dir, bytes_text(doc), &aside));
		if (removal == 1)
			erase(&p.a, (const char *)aside.name);
		save_as(painter, mine, MINE);
		pair_run(&p);
		if (removal != 1 && !view_find(node_view(p.a.node), aside.id, &aside)) {
			if (removal == 0) /* Let the other copy be the first. */
				move(&p.a, (const char *)aside.name,
				     "plan (conflict z 2020-01-01 000000)");
			else
				erase(&p.a, (const char *)aside.name);
		}
		pair_run(&p);
		expect_base(common, true);
	}
}

/* ---- versions of this device ---- */

enum origin_of_conflict { STALE_SAVE, OFFLINE_MINE_LATER, OFFLINE_THEIRS_LATER, ORIGINS };

/* Let the painter save MINE, in conflict with THEIRS.  Returns that save. */
static struct dot make_conflict(enum origin_of_conflict origin, enum way way)
{
	struct view_attr saved;

	begin();
	read_as(painter);
	pair_wait(&p, LATE_USEC);
	if (origin != STALE_SAVE)
		pair_unlink(&p);
	if (origin != OFFLINE_THEIRS_LATER)
		arrive(way, THEIRS);
	pair_wait(&p, LATE_USEC);
	save_as(painter, way, MINE);
	pair_wait(&p, LATE_USEC);
	OK(view_stat(node_view(p.a.node), id_of(&p.a, doc), &saved));
	if (origin == OFFLINE_THEIRS_LATER)
		arrive(way, THEIRS);
	if (origin != STALE_SAVE)
		pair_link(&p);
	pair_run(&p);
	/* A file with a new name id can lose although it is later. */
	expect(shows(&p.a, "(" MINE ")") ? THEIRS "(" MINE ")" : MINE "(" THEIRS ")");
	return saved.version;
}

enum merger { COMMAND_HERE, COMMAND_THERE, BY_HAND, MERGERS };

static void merge_by(enum merger merger, enum way way, const char *text)
{
	struct shown copy;

	if (merger != BY_HAND) {
		merge_on(merger == COMMAND_HERE ? &p.a : &p.b, text);
		return;
	}
	OK(view_next(node_view(p.a.node), dir, bytes_text(doc), &copy));
	read_as(viewer);
	save_as(viewer, way, text);
	erase(&p.a, (const char *)copy.name);
	expect(text);
}

static void test_the_next_save_does_not_undo_a_merge(void **state)
{
	(void)state;
	for (unsigned cell = 0; cell < (unsigned)ORIGINS * MERGERS * WAYS; cell++) {
		const enum origin_of_conflict origin = cell / WAYS / MERGERS;
		const enum merger merger = cell / WAYS % MERGERS;
		const enum way way = cell % WAYS;

		(void)snprintf(label, sizeof(label), "origin %d, merger %d, way %d", origin, merger,
			       way);
		restarts = cell % 4 == 0;
		const struct dot saved = make_conflict(origin, way);

		merge_by(merger, way, "merged");
		pause_between_steps(&p.a);
		caller = painter;
		if (cell % 2) /* GIO opens a file before it replaces it. */
			OK(pair_close(&p.a, open_document(&p.a, false), false));
		pair_wait(&p, LATE_USEC);
		save_as(painter, way, "next");
		expect("next(merged)");
		expect_base(saved, merger == BY_HAND);
		save_as(painter, way, "last");
		expect("last(merged)");
	}
}

static void test_a_program_that_has_read_the_merge_makes_no_copy(void **state)
{
	(void)state;
	for (enum way way = 0; way < WAYS; way++) {
		(void)make_conflict((unsigned)way % ORIGINS, way);
		merge_on(&p.a, "merged");
		read_as(painter);
		save_as(viewer, way, "formatted");
		save_as(painter, way, "next");
		expect("next");
	}
}

static void test_a_program_that_reloads_during_a_conflict_keeps_the_merge(void **state)
{
	(void)state;
	for (unsigned cell = 0; cell < (unsigned)ORIGINS * WAYS; cell++) {
		(void)make_conflict(cell / WAYS, cell % WAYS);
		read_as(painter);
		merge_on(&p.a, "merged");
		save_as(painter, cell % WAYS, "next");
		expect("next(merged)");
	}
}

static void test_each_of_many_merges_is_kept(void **state)
{
	(void)state;
	for (unsigned cell = 0; cell < 4; cell++) {
		const enum way way = cell / 2 ? RENAME_OVER : TRUNCATE;

		(void)make_conflict(STALE_SAVE, way);
		for (unsigned i = 0; i < 2 * LOADS_COPIES_MAX + 1; i++) {
			merge_on(cell % 2 ? &p.a : &p.b, "merged");
			save_as(painter, way, MINE);
			expect(MINE "(merged)");
		}
	}
}

static void test_two_equal_merges_are_kept(void **state)
{
	(void)state;
	(void)make_conflict(STALE_SAVE, RENAME_OVER);
	merge_on(&p.a, "merged");
	arrive(RENAME_OVER, "merged");
	save_as(painter, RENAME_OVER, "next");
	expect("next(merged)");
}

static void test_autosaves_make_one_copy(void **state)
{
	(void)state;
	for (unsigned cell = 0; cell < 3 * WAYS; cell++) {
		const enum way way = cell % WAYS;

		(void)snprintf(label, sizeof(label), "cell %u", cell);
		(void)make_conflict(STALE_SAVE, way);
		restarts = cell / WAYS == 1;
		for (char text[] = "0"; text[0] < '5'; text[0]++) {
			p.a.hold_seals = cell / WAYS == 2; /* The saves outrun their ingestion. */
			save_as(painter, text[0] == '3' ? RENAME_OVER : way, text);
			if (text[0] == '1')
				OK(pair_close(&p.a, open_document(&p.a, false), false));
			p.a.hold_seals = false;
			if (text[0] % 2)
				pair_seal_now(&p.a);
		}
		pair_seal_now(&p.a);
		expect("4(" THEIRS ")");
		restarts = false;
	}
}

static void test_a_formatter_alone_makes_no_copy(void **state)
{
	(void)state;
	for (unsigned cell = 0; cell < WAYS * WAYS; cell++) {
		begin();
		arrive(cell % WAYS, THEIRS);
		read_as(painter);
		for (int round = 0; round < 2; round++) {
			save_as(viewer, cell / WAYS, "formatted");
			save_as(painter, cell % WAYS, MINE);
		}
		expect(MINE);
	}
}

static void test_a_formatter_does_not_use_up_the_limit(void **state)
{
	(void)state;
	(void)make_conflict(STALE_SAVE, RENAME_OVER);
	for (char text[] = "0"; text[0] < '6'; text[0]++) {
		pair_wait(&p, LATE_USEC);
		save_as(viewer, RENAME_OVER, text);
		save_as(painter, RENAME_OVER, MINE);
	}
	(void)visible_version();
	arrive(RENAME_OVER, "again");
	save_as(painter, RENAME_OVER, MINE);
	pair_run(&p);
	assert_true(shows(&p.b, "(again)"));
	assert_int_equal(pair_conflicts(&p.b), 2 + LOADS_COPIES_MAX);
}

static void test_a_draft_that_was_read_needs_no_copy(void **state)
{
	(void)state;
	for (enum way way = 0; way < WAYS; way++) {
		begin();
		arrive(TRUNCATE, THEIRS);
		p.a.hold_seals = true;
		save_as(viewer, RENAME_OVER, "draft");
		read_as(painter);
		p.a.hold_seals = false;
		pair_seal_now(&p.a);
		save_as(painter, way, MINE);
		expect(MINE);
	}
}

/* Neither of them shows the arrived text to the program. */
static void test_appending_and_moving_back_are_no_saves(void **state)
{
	(void)state;
	for (int appends = 0; appends < 2; appends++) {
		begin();
		read_as(painter);
		arrive(TRUNCATE, THEIRS);
		if (appends) {
			write_at(&p.a, open_document(&p.a, true), strlen(THEIRS), "+");
		} else {
			save_as(viewer, TRUNCATE, THEIRS "+");
			caller = painter;
			move(&p.a, doc, "old");
			move(&p.a, "old", doc);
		}
		save_as(painter, RENAME_OVER, MINE);
		expect(MINE "(" THEIRS "+)");
	}
}

/* The records do not tell whether the painter had the other program's text, which B may delete. */
static void test_a_refusal_names_its_reason(void **state)
{
	struct dot base;

	(void)state;
	begin();
	read_as(painter);
	save_as(viewer, TRUNCATE, "first");
	pair_run(&p);
	arrive(TRUNCATE, THEIRS);
	save_as(painter, TRUNCATE, MINE);
	expect(MINE "(" THEIRS ")");
	assert_int_equal(check_lineage(&p.a, &base), LINEAGE_SHARED_EDIT);
}

/* A merge would take the other side as it is, and so drop the edit of this one. */
static void test_a_side_is_never_the_base(void **state)
{
	(void)state;
	for (unsigned cell = 0; cell < 2 * WAYS; cell++) {
		struct past_conflict c;
		struct shown copy;

		(void)make_conflict(OFFLINE_MINE_LATER, cell / 2);
		struct view *v = node_view(p.a.node);

		OK(view_next(v, dir, bytes_text(doc), &copy));
		OK(past_conflict(v, &copy, &c));
		const struct past_version *side = cell % 2 ? &c.mine : &c.theirs;
		struct lineage l = {.copy = &copy,
				    .file = &c.other,
				    .sides = {c.mine.dot, c.theirs.dot},
				    .base_file = side->inode,
				    .base = side->dot};

		past_conflict_fini(&c);
		assert_int_equal(lineage_check(v, &l), LINEAGE_NO_BASE);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_merge_starts_from_what_the_program_had),
		TEST(test_the_base_of_an_unknown_program_is_guessed_only_if_certain),
		TEST(test_a_version_that_was_set_aside_is_no_base),
		TEST(test_the_next_save_does_not_undo_a_merge),
		TEST(test_a_program_that_has_read_the_merge_makes_no_copy),
		TEST(test_a_program_that_reloads_during_a_conflict_keeps_the_merge),
		TEST(test_each_of_many_merges_is_kept),
		TEST(test_two_equal_merges_are_kept),
		TEST(test_autosaves_make_one_copy),
		TEST(test_a_formatter_alone_makes_no_copy),
		TEST(test_a_formatter_does_not_use_up_the_limit),
		TEST(test_a_draft_that_was_read_needs_no_copy),
		TEST(test_appending_and_moving_back_are_no_saves),
		TEST(test_a_refusal_names_its_reason),
		TEST(test_a_side_is_never_the_base),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
