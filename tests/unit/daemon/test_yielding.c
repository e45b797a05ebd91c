// SPDX-License-Identifier: MIT
/* test_yielding.c - a query reads few rows in one turn, and bears changes between its turns */
#include "codec/hlc.h"
#include "daemon/rpc/claims/claim_list.h"
#include "daemon/rpc/history/doubled_list.h"
#include "daemon/rpc/history/plan_runner.h"
#include "daemon/rpc/method.h"
#include "folder/hosthistory.h"
#include "hostfix.h"
#include "replica/plans/side_plan.h"
#include "replica/tree/merge/recent.h"
#include "replica/tree/query/doubled.h"
#include "replica/tree/view_impl.h"
#include "replica/tree/yield.h"
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define ROWS 600 /* of each long history */
#define TURN_READS_MAX (ROWS * 3 / 4)

static uint64_t early; /* the moment before the long histories */
static struct inode_id edited;

/* What this thread has read.  A turn lasts while it keeps the lock. */
static thread_local struct reads {
	bool is_on;
	uint64_t turn;
	unsigned in_turn, most_in_turn, total, yields;
	void *(*meanwhile)(void *unused); /* another thread runs this at each yield; or NULL */
} reads;

static void count_read(void)
{
	if (!reads.is_on)
		return;
	reads.in_turn = reads.turn == host->went ? reads.in_turn + 1 : 1;
	reads.turn = host->went;
	reads.most_in_turn = MAX(reads.most_in_turn, reads.in_turn);
	reads.total++;
}

typeof(kv_get) __real_kv_get, __wrap_kv_get;
enum err __wrap_kv_get(struct kv *kv, struct bytes key, struct bytes *ret)
{
	count_read();
	return __real_kv_get(kv, key, ret);
}

typeof(kv_next_from) __real_kv_next_from, __wrap_kv_next_from;
enum err __wrap_kv_next_from(struct kv *kv, const struct kv_from *from, struct bytes *key,
			     struct bytes *value)
{
	count_read();
	return __real_kv_next_from(kv, from, key, value);
}

typeof(host_yield) __real_host_yield, __wrap_host_yield;
void __wrap_host_yield(struct host *h)
{
	pthread_t thread;

	reads.yields++;
	if (!reads.meanwhile) {
		__real_host_yield(h);
		return;
	}
	host_unlock(h);
	assert_int_equal(pthread_create(&thread, NULL, reads.meanwhile, NULL), 0);
	assert_int_equal(pthread_join(thread, NULL), 0);
	host_lock(h);
}

typeof(folders_where) __wrap_folders_where;
void __wrap_folders_where(struct daemon *d, struct folder *f, struct folders_where *ret)
{
	(void)d, (void)f;
	ret->dir[0] = ret->remembered[0] = 0;
}

static void start_counting(void *(*meanwhile)(void *))
{
	reads = (struct reads){.is_on = true, .meanwhile = meanwhile};
}

static void stop_counting(void)
{
	reads.meanwhile = NULL;
	reads.is_on = false;
}

/* ---- the folder ---- */

static struct inode_id make(struct inode_id dir, const char *name, enum inode_type type)
{
	struct event event = {.kind = EV_MAKE,
			      .make = {.dir = dir,
				       .name = bytes_text(name),
				       .what = {.type = type, .mode = 0755}}};

	OK(host_step(host, &event));
	return event.make.inode;
}

static bool is_saved(void *inode)
{
	host_lock(host);
	const bool is_written = node_is_written(host_node(host), *(struct inode_id *)inode);

	host_unlock(host);
	return !is_written;
}

/* Give a file a new version of eight bytes. */
static void save(struct inode_id inode)
{
	static uint64_t number;
	struct event open = {.kind = EV_OPEN, .open = {.inode = inode, .write = true}};

	OK(host_step(host, &open));
	struct event write = {.kind = EV_WRITE, .write = {.file = open.open.file}};

	number++;
	OK(host_write(host, inode, (struct bytes){(const uint8_t *)&number, sizeof(number)},
		      &write));
	OK(host_release(host, open.open.file, true));
	assert_true(
		host_wait(host, (struct eventcount_limits){.timeout_ms = 60000}, is_saved, &inode));
}

static void save_by_rename(const char *name)
{
	save(make(INODE_ROOT, "draft", TYPE_FILE));
	OK(host_step(host, &(struct event){.kind = EV_RENAME,
					   .rename = {INODE_ROOT, INODE_ROOT, bytes_text("draft"),
						      bytes_text(name)}}));
}

static uint64_t pass_moment(void)
{
	const uint64_t moment = hlc_last_of_ms(host_wall_ms(host) + 1);

	while (hlc_last_of_ms(host_wall_ms(host)) <= moment)
		(void)sched_yield();
	return moment;
}

/* The file "edited" has ROWS versions, and "renamed" has been ROWS files.  The directory "dir" has
 * been ROWS directories.  "wide" has ROWS entries that are later than early, and then "z". */
static int make_folder(void **state)
{
	char name[16];

	if (hostfix_open(state))
		return -1;
	const struct inode_id wide = make(INODE_ROOT, "wide", TYPE_DIR);

	(void)make(wide, "z", TYPE_DIR);
	(void)make(INODE_ROOT, "dir", TYPE_DIR);
	edited = make(INODE_ROOT, "edited", TYPE_FILE);
	save(edited);
	save_by_rename("renamed");
	early = pass_moment();
	for (unsigned k = 1; k < ROWS; k++) {
		save(edited);
		save_by_rename("renamed");
		OK(host_step(host, &(struct event){.kind = EV_RMDIR,
						   .name = {INODE_ROOT, bytes_text("dir")}}));
		(void)make(INODE_ROOT, "dir", TYPE_DIR);
	}
	for (unsigned k = 0; k < ROWS; k++) {
		(void)snprintf(name, sizeof(name), "new%u", k);
		(void)make(make(wide, name, TYPE_DIR), "below", TYPE_DIR);
	}
	return 0;
}

/* Run a method, and return its answer.  This takes the parameters. */
static json_t *ask(const struct method *table, const char *name, const char *path,
		   json_t *parameters)
{
	static struct folder folder = {.name = "test"};
	struct asked request = {.parameters = parameters,
				.fd = -1,
				.path = path,
				.folder = &folder,
				.rest = strchr(path, '/')};

	folder.host = host;
	while (strcmp(table->name, name) != 0)
		table++;
	assert_int_equal(table->run(&request), EXIT_DONE);
	json_decref(parameters);
	return request.result;
}

/* ---- the length of a turn ---- */

static void no_method_reads_a_history_in_one_turn(void **state)
{
	static const struct {
		const struct method *table;
		const char *method, *path, *parameters, *key;
		size_t result; /* the length or the value of the key */
	} rows[] = {
		{versions_methods, "versions", "test/edited", "{}", "versions", ROWS},
		{versions_methods, "versions", "test/renamed", "{}", "versions", ROWS},
		{versions_methods, "versions", "test/dir", "{}", "ended", 0},
		{versions_methods, "past", "test/edited", "{}", "mode", 0755},
		{versions_methods, "past", "test/renamed", "{}", "mode", 0755},
		{versions_methods, "past", "test/", "{}", "entries", 4},
		{versions_methods, "past", "test/", "{\"files\": true}", "entries", 4},
		{change_walk_methods, "changes", "test/edited", "{\"since_ms\": 1}", "changes",
		 ROWS},
		{change_walk_methods, "changes", "test/renamed", "{\"since_ms\": 1}", "changes",
		 ROWS},
		{change_walk_methods, "changes", "test/dir", "{\"since_ms\": 1}", "changes",
		 2 * ROWS - 1},
		{seed_methods, "former_entries", "test/edited", "{\"size\": 8}", "entries", ROWS},
		{seed_methods, "former_entries", "test/renamed", "{\"size\": 8}", "entries", ROWS},
		{seed_methods, "former_entries", "test/dir", "{\"directory\": true}", "entries",
		 ROWS},
		{seed_methods, "former_entries", "test/dir/none", "{\"size\": 8}", "entries", 0},
		{restore_methods, "restore", "test/wide", "{}", "unchanged", 2},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		json_t *parameters = json_loads(rows[k].parameters, 0, NULL);

		field_set_number(parameters, "at", early);
		start_counting(NULL);
		json_auto_t *answer = ask(rows[k].table, rows[k].method, rows[k].path, parameters);
		const json_t *result = json_object_get(answer, rows[k].key);

		stop_counting();
		assert_non_null(result);
		assert_int_equal(json_is_array(result) ? json_array_size(result)
						       : (size_t)json_integer_value(result),
				 rows[k].result);
		assert_true(reads.total >= ROWS - 1);
		assert_in_range(reads.most_in_turn, 1, TURN_READS_MAX);
	}
}

static void set_root_attribute(const char *key, const struct wr *value)
{
	OK(host_step(host, &(struct event){.kind = EV_XATTR,
					   .by_daemon = true,
					   .xattr = {.inode = INODE_ROOT,
						     .key = bytes_text(key),
						     .value = wr_view(value)}}));
}

static void each_claim_has_its_own_turn(void **state)
{
	constexpr uint16_t CLAIMS = 5;
	static struct claim claim = {.is_held = true};
	static struct folder folder = {.name = "test"};
	char key[CLAIMS_KEY_MAX];

	(void)state;
	folder.host = host;
	claim.device = host->c.device->pub;
	for (claim.slot = 0; claim.slot < CLAIMS; claim.slot++) {
		auto_wr value = {0};

		(void)snprintf(claim.path, sizeof(claim.path), "claimed%u", claim.slot);
		claims_key(&claim, NULL, key);
		claims_encode(&claim, NULL, &value);
		set_root_attribute(key, &value);
	}
	start_counting(NULL);
	json_auto_t *list = claim_list_folder(NULL, &folder);

	stop_counting();
	assert_int_equal(json_array_size(list), CLAIMS);
	assert_int_equal(reads.yields, CLAIMS);
}

static void doubled_files_are_checked_in_turns(void **state)
{
	auto_wr value = {0};
	char name[16];

	(void)state;
	for (unsigned k = 0; k < ROWS; k++) { /* Only the first pair still exists. */
		(void)snprintf(name, sizeof(name), k ? "gone%u" : "renamed", k);
		doubled_encode(&value, &(struct doubled_pair){INODE_ROOT, bytes_text("edited"),
							      bytes_text(name)});
	}
	set_root_attribute(DOUBLED_KEY_PREFIX "00", &value);
	start_counting(NULL);
	json_auto_t *list = doubled_list_json(host);

	stop_counting();
	assert_int_equal(json_array_size(list), 1);
	assert_true(reads.total >= ROWS - 1);
	assert_in_range(reads.most_in_turn, 1, TURN_READS_MAX);
}

static void compare_sides(bool is_dry_run)
{
	static struct side_plan plan;

	side_plan_begin(&plan, &(struct side_request){.dir = INODE_ROOT,
						      .keep = "mine",
						      .is_dry_run = is_dry_run});
	start_counting(NULL);
	plan_runner_run(host, &plan.staged);
	stop_counting();
	assert_int_equal(plan.outcome, SIDE_NO_SIDES);
	assert_true(reads.total >= ROWS);
	side_plan_fini(&plan);
}

static void only_a_dry_run_compares_sides_in_turns(void **state)
{
	(void)state;
	compare_sides(true);
	assert_in_range(reads.most_in_turn, 1, TURN_READS_MAX);
	compare_sides(false);
	assert_int_equal(reads.yields, 0);
}

/* ---- changes between two turns ---- */

static unsigned saves_left;

static void *save_both(void *unused)
{
	if (!saves_left)
		return unused;
	saves_left--;
	save(edited);
	save_by_rename("renamed");
	return unused;
}

static json_t *ask_during_saves(const struct method *table, const char *name, const char *path)
{
	saves_left = 10;
	start_counting(save_both);
	json_t *answer = ask(table, name, path, json_pack("{s:i}", "since_ms", 0));

	stop_counting();
	assert_int_equal(saves_left, 0);
	return answer;
}

static void saves_meanwhile_neither_hide_nor_repeat_a_version(void **state)
{
	static const char *const paths[] = {"test/edited", "test/renamed"};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(paths); k++) {
		json_auto_t *before = ask(versions_methods, "versions", paths[k], json_object());
		json_auto_t *during = ask_during_saves(versions_methods, "versions", paths[k]);
		const json_t *old = json_object_get(before, "versions");
		const json_t *new = json_object_get(during, "versions");
		const size_t added = json_array_size(new) - json_array_size(old);

		assert_in_range(added, 0, 10);
		for (size_t i = 0; i < json_array_size(old); i++)
			assert_string_equal(field_text(json_array_get(new, added + i), "version"),
					    field_text(json_array_get(old, i), "version"));
	}
}

static void saves_meanwhile_add_no_false_change(void **state)
{
	static const char *const paths[] = {"test/edited", "test/renamed"};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(paths); k++) {
		json_auto_t *before = ask(change_walk_methods, "changes", paths[k],
					  json_pack("{s:i}", "since_ms", 0));
		json_auto_t *during = ask_during_saves(change_walk_methods, "changes", paths[k]);
		const json_t *old = json_object_get(before, "changes");
		const json_t *new = json_object_get(during, "changes");

		assert_int_equal(json_array_size(new), json_array_size(old));
		for (size_t i = 0; i < json_array_size(old); i++)
			assert_int_equal(field_number(json_array_get(new, i), "time_ms"),
					 field_number(json_array_get(old, i), "time_ms"));
	}
}

static void *reload_view(void *unused)
{
	host_lock(host);
	view_reload(node_view(host_node(host))); /* as after a rebuild */
	host_unlock(host);
	return unused;
}

static struct map *find_recent(void *(*meanwhile)(void *))
{
	start_counting(meanwhile);
	hosthistory_lock(host);
	struct map *dirs = recent_dirs(node_view(host_node(host)), hlc_ms(early));

	hosthistory_unlock(host);
	stop_counting();
	return dirs;
}

static void recent_directories_are_unknown_after_a_rebuild(void **state)
{
	struct map *dirs = find_recent(NULL);

	(void)state;
	assert_non_null(dirs);
	assert_true(map_count(dirs) >= ROWS);
	assert_true(reads.yields >= ROWS / 64);
	map_free(dirs);
	assert_null(find_recent(reload_view));
}

/* Read as a step does, and leave an error in the view. */
static void *read_and_fail(void *unused)
{
	host_lock(host);
	yield_point(node_view(host_node(host)), ROWS);
	node_view(host_node(host))->bad = ERR_IO;
	host_unlock(host);
	assert(!reads.yields);
	return unused;
}

static void only_the_reader_yields_and_keeps_its_own_error(void **state)
{
	(void)state;
	start_counting(read_and_fail);
	hosthistory_lock(host);
	struct view *v = node_view(host_node(host));

	v->bad = ERR_OK;
	yield_point(v, ROWS);
	const enum err after_yield = v->bad;

	v->bad = ERR_NOMEM;
	yield_point(v, ROWS);
	const enum err after_failure = v->bad;

	v->bad = ERR_OK;
	hosthistory_unlock(host);
	host_lock(host);
	yield_point(v, ROWS);
	host_unlock(host);
	stop_counting();
	assert_int_equal(after_yield, ERR_OK);
	assert_int_equal(after_failure, ERR_NOMEM);
	assert_int_equal(reads.yields, 1);
}

static unsigned reads_to_find_removals(const char *path)
{
	start_counting(NULL);
	json_auto_t *answer =
		ask(versions_methods, "versions", path, json_pack("{s:b}", "below", true));

	stop_counting();
	assert_int_equal(json_array_size(json_object_get(answer, "removed_below")), 1);
	return reads.total;
}

static void the_search_for_removals_reads_no_present_file(void **state)
{
	const struct inode_id dir = make(INODE_ROOT, "photos", TYPE_DIR);
	const struct inode_id last = make(dir, "last", TYPE_DIR);
	char name[16];

	(void)state;
	(void)make(last, "gone", TYPE_DIR);
	OK(host_step(host, &(struct event){.kind = EV_RMDIR, .name = {last, bytes_text("gone")}}));
	const unsigned without_files = reads_to_find_removals("test/photos");

	for (unsigned k = 0; k < ROWS; k++) {
		(void)snprintf(name, sizeof(name), "file%u", k);
		(void)make(k % 2 ? dir : last, name, TYPE_FILE);
	}
	assert_in_range(reads_to_find_removals("test/photos"), 1, without_files + ROWS / 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_method_reads_a_history_in_one_turn),
		cmocka_unit_test(only_a_dry_run_compares_sides_in_turns),
		cmocka_unit_test(each_claim_has_its_own_turn),
		cmocka_unit_test(doubled_files_are_checked_in_turns),
		cmocka_unit_test(saves_meanwhile_neither_hide_nor_repeat_a_version),
		cmocka_unit_test(saves_meanwhile_add_no_false_change),
		cmocka_unit_test(recent_directories_are_unknown_after_a_rebuild),
		cmocka_unit_test(only_the_reader_yields_and_keeps_its_own_error),
		cmocka_unit_test(the_search_for_removals_reads_no_present_file),
	};

	return cmocka_run_group_tests(tests, make_folder, hostfix_close);
}
