// SPDX-License-Identifier: MIT
/* test_restore_plan.c - which version a restore chooses, and what it does with a changing tree */
#include "base/duration.h"
#include "replica/plans/put_plan.h"
#include "replica/plans/restore_plan.h"
#include "replica/plans/unreadable_plan.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail
#include "planfix.h"

static struct pair pair;
static struct side *const a = &pair.a, *const b = &pair.b;
static struct version_choice choice;
static struct restore_plan plan;
static struct unreadable_plan unreadable;

/* The file f has had the texts "old" and "new". */
static int set_up(void **state)
{
	(void)state;
	pair_init(&pair, ROLE_WRITER);
	planfix_save(a, "f", "old");
	planfix_save(a, "f", "new");
	planfix_meet(&pair);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	version_choice_fini(&choice);
	restore_plan_fini(&plan);
	unreadable_plan_fini(&unreadable);
	pair_fini(&pair);
	return 0;
}

static enum version_verdict choose(const char *path, uint64_t at)
{
	const struct plan_context cx = planfix_context(a);
	const struct version_query query = {path, at, .may_go_back = past_is_time(at)};

	version_choice_fini(&choice);
	return version_choice_by_path(&cx, &query, &choice);
}

static enum restore_refusal begin_as(struct restore_request request, uint64_t at)
{
	restore_plan_fini(&plan);
	assert_int_equal(choose(request.path, at), VERSION_CHOSEN);
	request.choice = &choice;
	return restore_plan_begin(&plan, node_view(a->node), &request);
}

static void begin(const char *path, uint64_t at)
{
	assert_int_equal(begin_as((struct restore_request){.path = path}, at), RESTORE_ALLOWED);
}

static void finish(enum err error, uint64_t restored, uint64_t unchanged)
{
	planfix_run(a, &plan.staged);
	assert_int_equal(plan.error, error);
	assert_int_equal(plan.restored, restored);
	assert_int_equal(plan.unchanged, unchanged);
}

/* Return the time of a file's current version, as a moment. */
static uint64_t time_of(const char *path)
{
	struct past_version version = {0};

	assert_int_equal(
		past_version(node_view(a->node), planfix_find(a, path).id, PAST_NOW, &version),
		ERR_OK);
	const uint64_t moment = hlc_last_of_ms(version.written_ms);

	past_version_fini(&version);
	return moment;
}

/* ---- choosing ---- */

static void each_refusal_has_its_verdict(void **state)
{
	(void)state;
	const uint64_t before = time_of("f");

	planfix_mkdir(a, "d");
	planfix_save(a, "g", "only");
	assert_int_equal(choose("missing", 0), VERSION_UNKNOWN_PATH);
	assert_int_equal(choose("f/below", 0), VERSION_UNKNOWN_PATH);
	assert_int_equal(choose("g", 0), VERSION_NONE_EARLIER);
	assert_int_equal(choose("g", before), VERSION_NONE_AT_TIME);
	assert_int_equal(choose("d", 0), VERSION_NEEDS_TIME);
	assert_int_equal(choose("/", 0), VERSION_NEEDS_TIME);
	const uint64_t file = planfix_begin_save(a, "g", "draft");

	assert_int_equal(choose("g", 0), VERSION_BEING_WRITTEN);
	assert_int_equal(pair_close(a, file, true), ERR_OK);
	assert_int_equal(choose("g", 0), VERSION_CHOSEN);
}

static void a_removed_file_returns_with_its_last_save(void **state)
{
	(void)state;
	planfix_mkdir(a, "d");
	planfix_save(a, "d/g", "old");
	a->hold_seals = true;
	planfix_save(a, "d/g", "last");
	planfix_remove(a, "d/g");
	assert_int_equal(choose("d/g", 0), VERSION_BEING_WRITTEN);
	planfix_remove(a, "d");
	assert_int_equal(choose("d", 0), VERSION_BEING_WRITTEN);
	a->hold_seals = false;
	pair_seal_now(a);
	begin("d", 0);
	finish(ERR_OK, 2, 0);
	planfix_expect(a, "d/g", "last");
}

/* The last save is still uncommitted at the removal, because it waits for the one before. */
static void a_removed_file_returns_with_a_waiting_save(void **state)
{
	(void)state;
	planfix_mkdir(a, "d");
	planfix_save(a, "d/g", "old");
	a->hold_seals = true;
	planfix_save(a, "d/g", "previous");
	planfix_save(a, "d/g", "last");
	planfix_remove(a, "d/g");
	planfix_remove(a, "d");
	a->hold_seals = false;
	pair_seal_now(a);
	pair_run(&pair);
	pair_same(&pair);
	assert_false(planfix_exists(b, "d"));
	begin("d", 0);
	finish(ERR_OK, 2, 0);
	planfix_expect(a, "d/g", "last");
}

static void a_time_waits_for_the_saves_before_it(void **state)
{
	(void)state;
	planfix_mkdir(a, "d");
	planfix_save(a, "d/g", "old");
	const uint64_t before = time_of("d/g"), after = hlc_last_of_ms(hlc_ms(before) + 10000);

	a->hold_seals = true;
	pair_wait(&pair, SECOND_USEC);
	planfix_save(a, "d/g", "last");
	pair_wait(&pair, 20 * SECOND_USEC);
	planfix_remove(a, "d/g");
	assert_int_equal(choose("d", before), VERSION_CHOSEN);
	assert_int_equal(choose("d", after), VERSION_BEING_WRITTEN);
	a->hold_seals = false;
	pair_seal_now(a);
	begin("d", after);
	finish(ERR_OK, 1, 1);
	planfix_expect(a, "d/g", "last");
}

static void a_time_waits_for_no_other_file(void **state)
{
	static const char *const waiting[] = {"", "d", "d/sub", "d/sub/saved", "new", "new/first"};
	static const char *const ready[] = {"f", "other", "d/untouched"};

	(void)state;
	planfix_mkdir(a, "d");
	planfix_mkdir(a, "d/sub");
	planfix_mkdir(a, "new");
	planfix_mkdir(a, "other");
	planfix_save(a, "d/untouched", "old");
	planfix_save(a, "other/g", "old");
	planfix_save(a, "d/sub/saved", "old");
	const uint64_t after = hlc_last_of_ms(hlc_ms(time_of("d/sub/saved")) + 10000);

	a->hold_seals = true;
	planfix_save(a, "d/sub/saved", "last");
	planfix_save(a, "new/first", "only");
	pair_wait(&pair, 20 * SECOND_USEC);
	for (size_t k = 0; k < ARRAY_LEN(waiting); k++)
		assert_int_equal(choose(waiting[k], after), VERSION_BEING_WRITTEN);
	for (size_t k = 0; k < ARRAY_LEN(ready); k++)
		assert_int_equal(choose(ready[k], after), VERSION_CHOSEN);
	a->hold_seals = false;
	pair_seal_now(a);
	for (size_t k = 0; k < ARRAY_LEN(waiting); k++)
		assert_int_equal(choose(waiting[k], after), VERSION_CHOSEN);
}

static void the_default_is_the_previous_different_version(void **state)
{
	(void)state;
	planfix_save(a, "f", "new");
	begin("f", 0);
	finish(ERR_OK, 1, 0);
	planfix_expect(a, "f", "old");
	begin("f", 0); /* A second restore undoes the first. */
	finish(ERR_OK, 1, 0);
	planfix_expect(a, "f", "new");
}

static void a_time_chooses_the_version_that_was_current(void **state)
{
	(void)state;
	const uint64_t then = time_of("f");

	planfix_save(a, "f", "newer");
	planfix_save(a, "f", "newest");
	begin("f", then);
	finish(ERR_OK, 1, 0);
	planfix_expect(a, "f", "new");
	begin("f", then);
	finish(ERR_OK, 0, 1);
}

/* ---- directories ---- */

static void make_and_delete_directory(void)
{
	static const char *const removed[] = {"d/sub/y", "d/sub", "d/x", "d"};

	planfix_mkdir(a, "d");
	planfix_mkdir(a, "d/sub");
	planfix_save(a, "d/early", "removed long before");
	planfix_save(a, "d/x", "x");
	planfix_save(a, "d/sub/y", "y");
	pair_wait(&pair, 100 * PLANFIX_SECOND);
	planfix_remove(a, "d/early");
	pair_wait(&pair, 3600 * PLANFIX_SECOND);
	for (size_t k = 0; k < ARRAY_LEN(removed); k++)
		planfix_remove(a, removed[k]);
}

static void a_file_that_was_being_created_is_no_failure(void **state)
{
	(void)state;
	const struct restore_request complete = {.path = "/", .is_in_history = true};
	struct inode_id download;

	planfix_save(a, "g", "in the same millisecond");
	assert_int_equal(pair_make(a, "download", &download), ERR_OK);
	const uint64_t file = pair_open(a, download, true), at = time_of("g");

	pair_wait(&pair, PLANFIX_SECOND / 10);
	assert_int_equal(pair_write(a, file, 0, bytes_text("whole")), ERR_OK);
	assert_int_equal(pair_close(a, file, true), ERR_OK);
	planfix_remove(a, "f");
	assert_int_equal(begin_as(complete, at), RESTORE_ALLOWED);
	finish(ERR_OK, 1, 3);
	planfix_expect(a, "download", "whole");
	planfix_expect(a, "f", "new");

	begin("/", at); /* an earlier version may have expired */
	finish(ERR_NODATA, 0, 3);

	planfix_remove(a, "download");
	assert_int_equal(begin_as(complete, at), RESTORE_ALLOWED);
	finish(ERR_OK, 1, 3);
	planfix_expect(a, "download", "");
}

static void a_directory_returns_as_it_was_before_its_deletion(void **state)
{
	(void)state;
	make_and_delete_directory();
	begin("d", 0);
	assert_int_equal(choice.left_out, 1);
	finish(ERR_OK, 4, 0);
	planfix_expect(a, "d/x", "x");
	planfix_expect(a, "d/sub/y", "y");
	assert_false(planfix_exists(a, "d/early"));
}

static void missing_parents_are_created(void **state)
{
	(void)state;
	make_and_delete_directory();
	begin("/d//sub/y/", 0);
	finish(ERR_OK, 1, 0);
	planfix_expect(a, "d/sub/y", "y");
	assert_false(planfix_exists(a, "d/x"));
}

static void one_changed_file_does_not_stop_a_directory(void **state)
{
	(void)state;
	planfix_mkdir(a, "d");
	planfix_save(a, "d/x", "x");
	planfix_save(a, "d/y", "y");
	const uint64_t then = time_of("d/y");

	planfix_save(a, "d/x", "mistake");
	planfix_save(a, "d/y", "mistake");
	planfix_save(a, "d/later", "stays");
	begin("d", then);
	assert_true(planfix_run_to(a, &plan.staged, PLAN_PUT));
	planfix_save(a, "d/x", "saved meanwhile");
	finish(ERR_STALE, 1, 1);
	assert_string_equal(plan.first_failed, "x");
	planfix_expect(a, "d/x", "saved meanwhile");
	planfix_expect(a, "d/y", "y");
	planfix_expect(a, "d/later", "stays");
}

static void a_target_must_be_a_directory_without_that_name(void **state)
{
	(void)state;
	const struct restore_request into_d = {.path = "f", .target = "d"};

	assert_int_equal(begin_as(into_d, 0), RESTORE_NO_TARGET);
	assert_int_equal(begin_as((struct restore_request){.path = "f", .target = "f"}, 0),
			 RESTORE_NO_TARGET);
	planfix_mkdir(a, "d");
	assert_int_equal(begin_as(into_d, 0), RESTORE_ALLOWED);
	planfix_save(a, "d/f", "came meanwhile");
	finish(ERR_EXIST, 0, 0);
	assert_int_equal(begin_as(into_d, 0), RESTORE_TARGET_TAKEN);
	planfix_remove(a, "d/f");
	assert_int_equal(begin_as(into_d, 0), RESTORE_ALLOWED);
	finish(ERR_OK, 1, 0);
	planfix_expect(a, "d/f", "old");
	planfix_expect(a, "f", "new");
}

/* ---- guards ---- */

static void an_old_version_is_flushed_before_it_becomes_current(void **state)
{
	(void)state;
	begin("f", 0);
	assert_true(planfix_run_to(a, &plan.staged, PLAN_FETCH));
	planfix_act(a, &plan.staged.actions, PLAN_FETCH);
	planfix_act(a, &plan.staged.actions, PLAN_FLUSH);
	planfix_expect(a, "f", "new");
	planfix_act(a, &plan.staged.actions, PLAN_PUT);
	finish(ERR_OK, 1, 0);
}

static void a_save_during_the_fetch_is_not_overwritten(void **state)
{
	(void)state;
	struct side *const writers[] = {a, b};
	const char *const texts[] = {"saved here", "saved there"};

	for (size_t k = 0; k < ARRAY_LEN(writers); k++) {
		begin("f", 0);
		assert_true(planfix_run_to(a, &plan.staged, PLAN_PUT));
		planfix_save(writers[k], "f", texts[k]);
		planfix_meet(&pair);
		finish(ERR_STALE, 0, 0);
		planfix_expect(a, "f", texts[k]);
	}
}

static void a_file_that_is_removed_or_written_meanwhile_is_left_alone(void **state)
{
	(void)state;
	begin("f", 0);
	assert_true(planfix_run_to(a, &plan.staged, PLAN_PUT));
	const uint64_t file = planfix_begin_save(a, "f", "draft");

	finish(ERR_STALE, 0, 0);
	assert_int_equal(pair_close(a, file, true), ERR_OK);
	begin("f", 0);
	assert_true(planfix_run_to(a, &plan.staged, PLAN_PUT));
	planfix_remove(a, "f");
	finish(ERR_STALE, 0, 0);
	assert_false(planfix_exists(a, "f"));
}

static void writes_from_before_the_plan_are_no_change(void **state)
{
	(void)state;
	const uint64_t then = time_of("f");

	pair_wait(&pair, PLANFIX_SECOND);
	const uint64_t file = planfix_begin_save(a, "f", "mistake");

	assert_int_equal(pair_close(a, file, true), ERR_OK);
	const uint64_t again = planfix_begin_save(a, "f", "another mistake");

	begin("f", then);
	assert_true(planfix_run_to(a, &plan.staged, PLAN_PUT));
	assert_int_equal(pair_close(a, again, true), ERR_OK);
	finish(ERR_OK, 1, 0);
	planfix_expect(a, "f", "new");
}

static void the_same_restore_by_another_device_is_no_failure(void **state)
{
	(void)state;
	begin("f", 0);
	assert_true(planfix_run_to(a, &plan.staged, PLAN_PUT));
	planfix_save(b, "f", "old");
	planfix_meet(&pair);
	finish(ERR_OK, 0, 1);
}

static void an_exclusive_restore_replaces_nothing(void **state)
{
	(void)state;
	const struct restore_request request = {.path = "f", .is_exclusive = true};

	planfix_remove(a, "f");
	assert_int_equal(begin_as(request, 0), RESTORE_ALLOWED);
	planfix_save(a, "f", "before the actions are planned");
	finish(ERR_EXIST, 0, 0);
	planfix_expect(a, "f", "before the actions are planned");

	planfix_remove(a, "f");
	assert_int_equal(begin_as(request, 0), RESTORE_ALLOWED);
	assert_true(planfix_run_to(a, &plan.staged, PLAN_PUT));
	planfix_save(a, "f", "during the fetch");
	finish(ERR_EXIST, 0, 0);
	planfix_expect(a, "f", "during the fetch");
}

static void only_the_device_with_the_claim_may_restore(void **state)
{
	(void)state;
	begin("f", 0);
	assert_true(planfix_run_to(a, &plan.staged, PLAN_PUT));
	planfix_claim(b, "f");
	planfix_meet(&pair);
	finish(ERR_REFUSED, 0, 0);
	planfix_expect(a, "f", "new");

	planfix_save(a, "g", "old");
	planfix_save(a, "g", "new");
	planfix_claim(a, "g");
	begin("g", 0);
	finish(ERR_OK, 1, 0);
}

/* ---- unreadable files ---- */

/* Let B write a file that is too large for its record, and then go away. */
static void lose_large_version(const char *path)
{
	char large[4096] = {0};

	memset(large, path[0], sizeof(large) - 1);
	planfix_save(b, path, large);
	planfix_meet(&pair);
	pair_unlink(&pair);
	unreadable_plan_fini(&unreadable);
	unreadable_plan_begin(&unreadable, planfix_find(a, path).id);
}

static void an_unreadable_file_returns_to_its_last_readable_version(void **state)
{
	(void)state;
	lose_large_version("f");
	planfix_run(a, &unreadable.staged);
	assert_int_equal(unreadable.outcome, UNREADABLE_RESTORED_WITH_COPY);
	planfix_expect(a, "f", "new");
	assert_int_equal(pair_conflicts(a), 1);

	lose_large_version("g");
	planfix_run(a, &unreadable.staged);
	assert_int_equal(unreadable.outcome, UNREADABLE_LOST);
}

static void only_the_version_whose_fetch_failed_is_replaced(void **state)
{
	(void)state;
	lose_large_version("f");
	assert_true(planfix_run_to(a, &unreadable.staged, PLAN_FETCH));
	planfix_act(a, &unreadable.staged.actions, PLAN_FETCH);
	planfix_save(b, "f", "its author is back");
	planfix_meet(&pair);
	planfix_run(a, &unreadable.staged);
	assert_int_equal(unreadable.outcome, UNREADABLE_FAILED);
	assert_int_equal(unreadable.error, ERR_STALE);
	planfix_expect(a, "f", "its author is back");
}

static void only_a_device_that_relies_on_keepers_skips_the_download(void **state)
{
	(void)state;
	static const struct {
		struct node_keeping keeping;
		enum put_fetch_rule rule;
	} rows[] = {
		{{.keepers = 0}, PUT_FETCH_ALWAYS},
		{{.keepers = 1, .keeps = true}, PUT_FETCH_ALWAYS},
		{{.keepers = 1, .unreachable = 1, .keeps = true}, PUT_FETCH_ALWAYS},
		{{.keepers = 1, .unreachable = 1, .silent = 1}, PUT_FETCH_ALWAYS},
		{{.keepers = 1}, PUT_FETCH_UNLESS_KEPT},
		{{.keepers = 2, .unreachable = 1, .silent = 1}, PUT_FETCH_UNLESS_KEPT},
		{{.keepers = 1, .unreachable = 1}, PUT_FETCH_IF_POSSIBLE},
		{{.keepers = 2, .unreachable = 1}, PUT_FETCH_IF_POSSIBLE},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(put_plan_fetch_rule(&rows[k].keeping), rows[k].rule);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(each_refusal_has_its_verdict),
		TEST(a_removed_file_returns_with_its_last_save),
		TEST(a_removed_file_returns_with_a_waiting_save),
		TEST(a_time_waits_for_the_saves_before_it),
		TEST(a_time_waits_for_no_other_file),
		TEST(the_default_is_the_previous_different_version),
		TEST(a_time_chooses_the_version_that_was_current),
		TEST(a_file_that_was_being_created_is_no_failure),
		TEST(a_directory_returns_as_it_was_before_its_deletion),
		TEST(missing_parents_are_created),
		TEST(one_changed_file_does_not_stop_a_directory),
		TEST(a_target_must_be_a_directory_without_that_name),
		TEST(an_old_version_is_flushed_before_it_becomes_current),
		TEST(a_save_during_the_fetch_is_not_overwritten),
		TEST(a_file_that_is_removed_or_written_meanwhile_is_left_alone),
		TEST(writes_from_before_the_plan_are_no_change),
		TEST(the_same_restore_by_another_device_is_no_failure),
		TEST(only_a_device_that_relies_on_keepers_skips_the_download),
		TEST(an_exclusive_restore_replaces_nothing),
		TEST(only_the_device_with_the_claim_may_restore),
		TEST(an_unreadable_file_returns_to_its_last_readable_version),
		TEST(only_the_version_whose_fetch_failed_is_replaced),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
