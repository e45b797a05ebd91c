// SPDX-License-Identifier: MIT
/* test_resolve_plan.c - resolve, --whole and --merge, and what they do with a changing tree */
#include "replica/plans/merge_plan.h"
#include "replica/plans/resolve_plan.h"
#include "replica/plans/side_plan.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail
#include "planfix.h"

static struct pair pair;
static struct side *const a = &pair.a, *const b = &pair.b;
static struct conflict_set set;
static struct resolve_plan plan;
static struct side_plan side;
static struct merge_plan merge;
static char copy[2 * NAME_BYTES_MAX]; /* the path of a conflict copy */

static int set_up(void **state)
{
	(void)state;
	pair_init(&pair, ROLE_WRITER);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	resolve_plan_fini(&plan);
	conflict_set_fini(&set);
	side_plan_fini(&side);
	memset(&side, 0, sizeof(side));
	merge_plan_fini(&merge);
	pair_fini(&pair);
	return 0;
}

static void part(void)
{
	planfix_meet(&pair);
	pair_unlink(&pair);
}

static void load_set(void)
{
	const struct plan_context cx = planfix_context(a);

	conflict_set_fini(&set);
	assert_int_equal(conflict_set_load(&set, &cx), ERR_OK);
}

/* Edit a file on both sides.  B's text gets the name, and A's the copy. */
static void edit_twice(const char *path, const char *mine, const char *theirs)
{
	planfix_save(a, path, "base");
	part();
	planfix_save(a, path, mine);
	planfix_save(b, path, theirs);
	planfix_meet(&pair);
	load_set();
	assert_int_equal(set.count, 1);
	assert_int_equal(view_path(node_view(a->node), set.at[0].entry.id, copy, sizeof(copy)),
			 ERR_OK);
	planfix_expect(a, copy, mine);
	planfix_expect(a, path, theirs);
}

/* Begin the plan for the first group at a path, on A. */
static void begin(const char *path, const char *keep)
{
	const struct plan_context cx = planfix_context(a);
	const struct conflict_query query = {path, .keep = keep_option_parse(keep)};
	struct resolve_request request = {.set = &set, .keep = query.keep};
	uint64_t cursor = 0;
	bool any = false;

	resolve_plan_fini(&plan);
	load_set();
	assert_int_equal(conflict_set_select(&set, &cx, &query, &any), ERR_OK);
	assert_true(any);
	assert_true(conflict_set_next_group(&set, &cursor, &request.group));
	assert_true(resolve_plan_begin(&plan, a->node, &request));
}

static void finish(enum resolve_refusal refusal, enum err error)
{
	planfix_run(a, &plan.staged);
	assert_int_equal(plan.refusal, refusal);
	assert_int_equal(plan.error, error);
}

static void resolve(const char *path, const char *keep)
{
	begin(path, keep);
	finish(RESOLVE_NOT_REFUSED, ERR_OK);
	planfix_meet(&pair);
	assert_int_equal(pair_conflicts(a), 0);
}

/* ---- one group ---- */

static void each_choice_leaves_its_text(void **state)
{
	(void)state;
	static const char *const rows[][2] = {
		{"mine", "A"}, {"theirs", "B"}, {"base", "base"}, {"first", "A"}, {"both", "B"}};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		edit_twice("f", "A", "B");
		resolve("f", rows[k][0]);
		planfix_expect(a, "f", rows[k][1]);
		assert_int_equal(planfix_exists(a, copy), strcmp(rows[k][0], "both") == 0);
	}
}

static void a_side_that_is_saved_meanwhile_is_not_dropped(void **state)
{
	(void)state;
	edit_twice("f", "A", "B");
	begin("f", "mine");
	planfix_save(b, "f", "saved meanwhile");
	planfix_meet(&pair);
	finish(RESOLVE_FAILED, ERR_STALE);
	planfix_expect(a, "f", "saved meanwhile");
	planfix_expect(a, copy, "A");
}

static void the_other_side_stays_if_the_chosen_one_is_gone(void **state)
{
	(void)state;
	edit_twice("f", "A", "B");
	begin("f", "theirs");
	planfix_remove(b, "f");
	planfix_meet(&pair);
	finish(RESOLVE_FAILED, ERR_STALE);
	planfix_expect(a, copy, "A");
}

static void a_removal_is_repeated_only_for_the_version_that_was_seen(void **state)
{
	(void)state;
	planfix_save(a, "f", "base");
	part();
	planfix_remove(a, "f");
	planfix_save(b, "f", "edited");
	planfix_meet(&pair);
	begin("f", "mine");
	assert_true(planfix_run_to(a, &plan.staged, PLAN_REMOVE));
	planfix_save(b, "f", "edited again");
	planfix_meet(&pair);
	finish(RESOLVE_FAILED, ERR_STALE);
	planfix_expect(a, "f", "edited again");
}

static void only_the_side_that_stays_may_be_open_for_writing(void **state)
{
	(void)state;
	static const struct {
		const char *keep, *open;
		enum err result;
	} rows[] = {
		{"mine", "f", ERR_BUSY},
		{"mine", copy, ERR_OK},
		{"theirs", "f", ERR_OK},
		{"theirs", copy, ERR_BUSY},
	};

	edit_twice("f", "A", "B");
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct plan_actions *actions = &plan.staged.actions;
		const uint64_t file = pair_open(a, planfix_find(a, rows[k].open).id, true);
		struct event ev;

		begin("f", rows[k].keep);
		assert_true(planfix_run_to(a, &plan.staged, PLAN_KEEP));
		assert_int_equal(plan_actions_prepare(actions, a->node, &ev), rows[k].result);
		assert_int_equal(pair_close(a, file, true), ERR_OK);
		assert_int_equal(plan_actions_prepare(actions, a->node, &ev), ERR_OK);
	}
}

static void a_lone_copy_takes_the_name_only_while_it_is_free(void **state)
{
	(void)state;
	edit_twice("f", "A", "B");
	planfix_remove(a, "f");
	begin(copy, "mine");
	assert_true(planfix_run_to(a, &plan.staged, PLAN_RENAME));
	planfix_save(a, "f", "a new file");
	finish(RESOLVE_FAILED, ERR_EXIST);
	planfix_expect(a, "f", "a new file");
	planfix_expect(a, copy, "A");

	edit_twice("g", "A", "B");
	planfix_remove(a, "g");
	resolve(copy, "mine");
	planfix_expect(a, "g", "A");
}

static void edit_linked_file_twice(void)
{
	edit_twice("f", "A", "B");
	struct event link = {.kind = EV_LINK,
			     .link = {planfix_find(a, "f").id, INODE_ROOT, bytes_text("link")}};

	assert_int_equal(pair_step(a, &link), ERR_OK);
}

static void all_hard_links_get_the_chosen_text(void **state)
{
	(void)state;
	edit_linked_file_twice();
	resolve("f", "mine");
	planfix_expect(a, "f", "A");
	planfix_expect(a, "link", "A");
}

static void the_copy_of_a_linked_file_is_not_chosen_while_it_is_written(void **state)
{
	(void)state;
	edit_linked_file_twice();
	const uint64_t file = planfix_begin_save(a, copy, "not committed yet");

	begin("f", "mine");
	finish(RESOLVE_FAILED, ERR_BUSY);
	assert_int_equal(pair_close(a, file, true), ERR_OK);
	planfix_expect(a, copy, "not committed yet");
	planfix_expect(a, "link", "B");
}

static void a_claimed_file_is_left_alone(void **state)
{
	(void)state;
	edit_twice("f", "A", "B");
	planfix_claim(b, "f");
	planfix_meet(&pair);
	begin("f", "mine");
	finish(RESOLVE_CLAIMED, ERR_OK);
}

static void an_emptied_directory_is_refilled_without_replacing(void **state)
{
	(void)state;
	planfix_mkdir(a, "d");
	planfix_save(a, "d/x", "x");
	planfix_save(a, "d/y", "y");
	part();
	assert_int_equal(pair_rename(a, "d", "e"), ERR_OK);
	planfix_remove(b, "d/x");
	planfix_remove(b, "d/y");
	planfix_remove(b, "d");
	planfix_meet(&pair);
	begin("e", "base");
	assert_true(planfix_run_to(a, &plan.staged, PLAN_PUT));
	planfix_save(a, "e/x", "a new file");
	finish(RESOLVE_REFILL_FAILED, ERR_EXIST);
	assert_int_equal(plan.refilled, 1);
	planfix_expect(a, "e/x", "a new file");
	planfix_expect(a, "e/y", "y");
}

/* ---- git ---- */

static void make_repository(void)
{
	static const char *const dirs[] = {".git", ".git/objects", ".git/refs", ".git/refs/heads"};

	for (size_t k = 0; k < ARRAY_LEN(dirs); k++)
		planfix_mkdir(a, dirs[k]);
	planfix_save(a, ".git/HEAD", "ref: refs/heads/main\n");
}

static void a_refresh_does_not_make_the_other_sides_index_mine(void **state)
{
	(void)state;
	make_repository();
	edit_twice(".git/index", "staged by A", "staged by B");
	planfix_save(a, ".git/index", "STAGED BY B"); /* A refresh keeps the size. */
	resolve("/", "mine");
	planfix_expect(a, ".git/index", "staged by A");

	edit_twice(".git/index", "staged by A", "staged by B");
	planfix_save(a, ".git/index", "staged by B, and more by A");
	resolve("/", "mine");
	planfix_expect(a, ".git/index", "staged by B, and more by A");
}

/* ---- --whole ---- */

static void begin_side(struct side_request request)
{
	request.dir = planfix_find(a, "d").id;
	side_plan_fini(&side);
	side_plan_begin(&side, &request);
}

static void change_directory_twice(void)
{
	planfix_mkdir(a, "d");
	planfix_save(a, "d/both", "base");
	planfix_save(a, "d/other", "base");
	part();
	planfix_save(a, "d/both", "A");
	planfix_save(b, "d/both", "B");
	planfix_save(b, "d/other", "B");
	planfix_save(b, "d/new", "B");
	planfix_meet(&pair);
}

static void one_side_of_a_directory_is_kept_and_can_be_changed(void **state)
{
	(void)state;
	change_directory_twice();
	begin_side((struct side_request){.keep = "mine", .is_dry_run = true});
	assert_false(planfix_run_to(a, &side.staged, PLAN_FETCH));
	assert_int_equal(side.outcome, SIDE_ONLY_PLANNED);
	const uint64_t planned = side.changed;

	begin_side((struct side_request){.keep = "mine"});
	planfix_run(a, &side.staged);
	assert_int_equal(side.outcome, SIDE_KEPT);
	assert_int_equal(side.changed, planned);
	assert_string_equal(side.other, "second");
	planfix_expect(a, "d/both", "A");
	planfix_expect(a, "d/other", "base");
	assert_false(planfix_exists(a, "d/new"));
	assert_false(planfix_exists(a, "d/" SIDES_FILE));
	assert_int_equal(pair_conflicts(a), 0);

	begin_side((struct side_request){
		.keep = "theirs", .is_repeated = true, .may_undo_later = true});
	planfix_run(a, &side.staged);
	assert_int_equal(side.outcome, SIDE_KEPT);
	planfix_expect(a, "d/both", "B");
	planfix_expect(a, "d/new", "B");
}

static void check_save_ends_side(enum plan_kind before)
{
	change_directory_twice();
	begin_side((struct side_request){.keep = "mine"});
	assert_true(planfix_run_to(a, &side.staged, PLAN_SAVE));
	planfix_act(a, &side.staged.actions, PLAN_SAVE);
	assert_true(planfix_run_to(a, &side.staged, PLAN_REMOVE)); /* of the listing */
	if (before == PLAN_REMOVE) {
		planfix_act(a, &side.staged.actions, PLAN_REMOVE);
		assert_true(planfix_run_to(a, &side.staged, PLAN_REMOVE));
		assert_true(bytes_equal(plan_actions_place(&side.staged.actions).name,
					bytes_text("new")));
	}
	planfix_save(a, "d/new", "saved meanwhile");
	planfix_run(a, &side.staged);
	assert_int_equal(side.outcome, SIDE_FAILED);
	assert_int_equal(side.error, ERR_AGAIN);
	planfix_expect(a, "d/new", "saved meanwhile");
}

static void a_save_after_the_comparison_ends_the_choice_of_a_side(void **state)
{
	(void)state;
	check_save_ends_side(PLAN_SAVE);
}

static void a_save_just_before_a_removal_ends_the_choice_of_a_side(void **state)
{
	(void)state;
	check_save_ends_side(PLAN_REMOVE);
}

static void a_file_is_not_removed_while_it_is_open_for_writing(void **state)
{
	struct plan_actions *actions = &side.staged.actions;
	struct event ev;

	(void)state;
	change_directory_twice();
	begin_side((struct side_request){.keep = "mine"});
	assert_true(planfix_run_to(a, &side.staged, PLAN_SAVE));
	planfix_act(a, actions, PLAN_SAVE);
	assert_true(planfix_run_to(a, &side.staged, PLAN_REMOVE)); /* of the listing */
	planfix_act(a, actions, PLAN_REMOVE);
	assert_true(planfix_run_to(a, &side.staged, PLAN_REMOVE));
	const struct inode_id removed = actions->entries[0].inode;

	(void)pair_open(a, removed, false);
	const uint64_t file = pair_open(a, removed, true);

	assert_int_equal(plan_actions_prepare(actions, a->node, &ev), ERR_BUSY);
	assert_int_equal(pair_close(a, file, true), ERR_OK);
	assert_int_equal(plan_actions_prepare(actions, a->node, &ev), ERR_OK);
}

/* ---- --merge ---- */

/* Read the texts of a new conflict, and begin the plan that installs "merged". */
static void begin_merge(void)
{
	static const char *const texts[] = {"base", "A", "B"};
	struct merge_request request = {.path = copy};

	edit_twice("f", "A", "B");
	merge_plan_begin(&merge, &request);
	planfix_run(a, &merge.staged);
	assert_int_equal(merge.refusal, MERGE_NOT_REFUSED);
	for (size_t k = 0; k < MERGE_PLAN_TEXTS; k++)
		assert_true(bytes_equal(wr_view(&merge.texts[k]), bytes_text(texts[k])));
	request.installs = true;
	request.text = bytes_text("merged");
	memcpy(request.versions, merge.versions, sizeof(request.versions));
	merge_plan_fini(&merge);
	merge_plan_begin(&merge, &request);
}

static void a_merge_leaves_only_the_file(void **state)
{
	(void)state;
	begin_merge();
	planfix_run(a, &merge.staged);
	assert_int_equal(merge.refusal, MERGE_NOT_REFUSED);
	planfix_expect(a, "f", "merged");
	assert_int_equal(pair_entries(a), 1);
}

static void a_merge_does_not_overwrite_a_later_save(void **state)
{
	(void)state;
	begin_merge();
	assert_true(planfix_run_to(a, &merge.staged, PLAN_KEEP));
	planfix_save(b, "f", "saved meanwhile");
	planfix_meet(&pair);
	planfix_run(a, &merge.staged);
	assert_int_equal(merge.refusal, MERGE_SIDE_CHANGED);
	planfix_expect(a, "f", "saved meanwhile");
	planfix_expect(a, copy, "A");
	assert_int_equal(pair_entries(a), 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(each_choice_leaves_its_text),
		TEST(a_side_that_is_saved_meanwhile_is_not_dropped),
		TEST(the_other_side_stays_if_the_chosen_one_is_gone),
		TEST(a_removal_is_repeated_only_for_the_version_that_was_seen),
		TEST(only_the_side_that_stays_may_be_open_for_writing),
		TEST(a_lone_copy_takes_the_name_only_while_it_is_free),
		TEST(all_hard_links_get_the_chosen_text),
		TEST(the_copy_of_a_linked_file_is_not_chosen_while_it_is_written),
		TEST(a_claimed_file_is_left_alone),
		TEST(an_emptied_directory_is_refilled_without_replacing),
		TEST(a_refresh_does_not_make_the_other_sides_index_mine),
		TEST(one_side_of_a_directory_is_kept_and_can_be_changed),
		TEST(a_save_after_the_comparison_ends_the_choice_of_a_side),
		TEST(a_save_just_before_a_removal_ends_the_choice_of_a_side),
		TEST(a_file_is_not_removed_while_it_is_open_for_writing),
		TEST(a_merge_leaves_only_the_file),
		TEST(a_merge_does_not_overwrite_a_later_save),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
