// SPDX-License-Identifier: MIT
/* test_account.c - grades of copies, verdicts on files, and the census */
#include "base/duration.h"
#include "brakefix.h"
#include "pair_steps.h"
#include "replica/db/schema.h"
#include "replica/parts/copies/confirmation.h"
#include "replica/parts/copies/sync_probe.h"

#define SMALL_FILES 3
#define NEVER UINT64_MAX

static struct pair p;
static struct side *const desk = &p.a, *const nas = &p.b;
static struct side *laptop;
static struct inode_id file;
static struct census census; /* of the desktop */
static uint8_t contents[2 * PAIR_CHUNK] = {1, [PAIR_CHUNK] = 2};

static const struct device_id *id_of(const struct side *s)
{
	return s ? &s->config.device.pub : NULL;
}

static void step(struct side *s, struct event ev)
{
	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

static void seconds(unsigned count)
{
	for (pair_run(&p); count--; pair_run(&p))
		pair_wait(&p, SECOND_USEC);
}

static void meet(struct side *x, struct side *y)
{
	pair_meet(x, y);
	seconds(20);
}

static void keep(struct side *s, bool yes)
{
	step(s, (struct event){.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = yes}});
}

/* The laptop has written a file.  The desktop knows of it, and the NAS should keep it. */
static int start(void **state)
{
	(void)state;
	pair_init(&p, ROLE_WRITER);
	laptop = pair_add(&p, "laptop");
	pair_let_in(desk, laptop, ROLE_WRITER);
	keep(nas, true);
	meet(desk, nas);
	file = pair_put(laptop, "report", BYTES_OF(contents));
	meet(desk, laptop);
	census.small_files = SMALL_FILES;
	return 0;
}

static int finish(void **state)
{
	(void)state;
	census_fini(&census);
	pair_fini(&p);
	return 0;
}

static void upload(void)
{
	meet(laptop, nas);
	meet(desk, nas);
}

static void a_week_alone(void)
{
	pair_unlink(&p);
	pair_wait(&p, 8 * DAY_USEC);
	step(desk, (struct event){.kind = EV_TICK});
}

static enum copy_grade grade(void)
{
	return grade_of(desk->node, file, id_of(nas));
}

static enum verdict_kind verdict(struct side *on, bool is_local, const struct side *without)
{
	const struct verdict_scope scope = verdict_scope(on->node, id_of(without));

	return verdict_of(on->node, &scope, (struct verdict_file){file, file, is_local}).kind;
}

static void verdicts_without_a_promise(void **state)
{
	(void)state;
	assert_int_equal(grade(), COPY_ASSIGNED);
	assert_int_equal(grade_of(desk->node, file, id_of(laptop)), COPY_NONE);
	assert_int_equal(verdict(laptop, true, NULL), VERDICT_ONLY_HERE);
	assert_int_equal(verdict(laptop, true, laptop), VERDICT_NO_HOLDER);
	assert_int_equal(verdict(desk, false, NULL), VERDICT_AUTHOR_ONLY);
	assert_int_equal(verdict(desk, false, laptop), VERDICT_NO_HOLDER);
	assert_int_equal(verdict(desk, true, NULL), VERDICT_ALSO_ELSEWHERE);
	assert_int_equal(verdict(desk, true, laptop), VERDICT_ONLY_HERE);
}

static void verdicts_with_a_promise(void **state)
{
	(void)state;
	upload();
	assert_int_equal(grade(), COPY_PROMISED);
	assert_int_equal(verdict(laptop, true, NULL), VERDICT_SAFE);
	assert_int_equal(verdict(laptop, true, nas), VERDICT_ONLY_HERE);
	assert_int_equal(verdict(laptop, true, laptop), VERDICT_ONE_KEEPER);
	assert_int_equal(verdict(desk, false, NULL), VERDICT_ONE_KEEPER);
	assert_int_equal(verdict(nas, true, NULL), VERDICT_KEPT_HERE);
	assert_int_equal(verdict(nas, true, laptop), VERDICT_ONLY_HERE);
	pair_unlink(&p);
	keep(desk, true);
	keep(desk, false);
	assert_int_equal(grade(), COPY_PROBABLE);
	assert_int_equal(verdict(desk, false, laptop), VERDICT_RENEWING);
	assert_int_equal(verdict(desk, true, laptop), VERDICT_RENEWING);
}

static void each_state_of_a_confirmation(void **state)
{
	static const struct {
		struct confirmation_facts facts;
		enum confirmation_state expected;
	} rows[] = {
		{{COPY_NONE, .is_available = true}, CONFIRMATION_UNNEEDED},
		{{COPY_ASSIGNED, .is_available = true}, CONFIRMATION_COMING},
		{{COPY_ASSIGNED, .is_available = true, .is_excluded = true}, CONFIRMATION_COMING},
		{{COPY_ASSIGNED, .is_available = false}, CONFIRMATION_DELAYED},
		{{COPY_ASSIGNED, .has_seen = true, .is_excluded = true}, CONFIRMATION_DENIED},
		{{COPY_ASSIGNED, .has_seen = true}, CONFIRMATION_GIVEN},
		{{COPY_LAPSED, .has_seen = false}, CONFIRMATION_GIVEN},
		{{COPY_PROMISED, .has_seen = true, .is_excluded = true}, CONFIRMATION_GIVEN},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(confirmation_judge(&rows[i].facts), rows[i].expected);
}

static void a_confirmation_outlasts_a_rename(void **state)
{
	(void)state;
	assert_int_equal(confirmation_of(desk->node, file, file).state, CONFIRMATION_UNNEEDED);
	assert_true(confirmation_is_missing(confirmation_of(laptop->node, file, file).state));
	upload();
	assert_int_equal(pair_rename(laptop, "report", "final"), ERR_OK);
	assert_int_equal(grade_of(laptop->node, file, id_of(nas)), COPY_ASSIGNED);
	assert_int_equal(confirmation_of(laptop->node, file, file).state, CONFIRMATION_GIVEN);
	pair_edit(laptop, "final", (struct bytes){contents + 1, sizeof(contents) - 1});
	pair_run(&p);
	assert_true(confirmation_is_missing(confirmation_of(laptop->node, file, file).state));
}

static void a_silent_keeper_is_not_a_loss(void **state)
{
	(void)state;
	upload();
	a_week_alone();
	assert_int_equal(grade(), COPY_LAPSED);
	assert_int_equal(verdict(desk, false, laptop), VERDICT_UNCONFIRMED);
	assert_int_equal(verdict(desk, true, laptop), VERDICT_UNCONFIRMED);
	step(desk, (struct event){.kind = EV_REPLACED, .member.subject = *id_of(nas)});
	assert_int_equal(verdict(desk, false, laptop), VERDICT_NO_HOLDER);
}

static void a_lost_store_is_a_loss(void **state)
{
	(void)state;
	upload();
	pair_unlink(&p);
	step(desk, (struct event){.kind = EV_REPLACED,
				  .member = {.what = MEMBER_KEEP, .subject = *id_of(nas)}});
	assert_int_equal(verdict(desk, false, laptop), VERDICT_NO_HOLDER);
}

static void only_a_connected_keeper_must_pass(void **state)
{
	static struct grade_silent silent; /* too large for the stack */

	(void)state;
	silent.count = 1;
	silent.keepers[0] = *id_of(nas);
	upload();
	step(desk, (struct event){.kind = EV_CHECK_KEEPERS});
	assert_int_equal(grade_count_meeting(desk->node, file, GRADE_NOT_FAILING, NULL), 1);
	assert_int_equal(grade_count_meeting(desk->node, file, GRADE_PASSED, NULL), 0);
	assert_int_equal(grade_count_meeting(desk->node, file, GRADE_PASSED, &silent), 1);
	const struct device_id *checking = grade_find_checking(desk->node, NULL);

	assert_true(checking && device_equal(checking, &nas->config.device.pub));
	assert_null(grade_find_checking(desk->node, &silent));
	seconds(25);
	assert_int_equal(grade_count_failing(desk->node, GRADE_NOT_FAILING, NULL), 1);
	assert_int_equal(grade_count_failing(desk->node, GRADE_USABLE, NULL), 0);
	assert_int_equal(grade_count_failing(desk->node, GRADE_PASSED, &silent), 0);
	assert_true(device_equal(grade_find_checking(desk->node, NULL), &nas->config.device.pub));
	step(nas, (struct event){.kind = EV_STORE_CHECKED, .hold.yes = true});
	seconds(1);
	assert_int_equal(grade(), COPY_CHECKED);
	assert_int_equal(grade_count_meeting(desk->node, file, GRADE_PASSED, NULL), 1);
	pair_unlink(&p);
	step(desk, (struct event){.kind = EV_CHECK_KEEPERS});
	assert_int_equal(grade_count_meeting(desk->node, file, GRADE_PASSED, NULL), 1);
}

/* ---- the census ---- */

static bool request(enum census_reason reason)
{
	return census_request(&census, desk->node, reason, p.now);
}

static struct census_report describe(void)
{
	(void)request(CENSUS_GLANCE);
	return census_report(&census, desk->node, false);
}

static uint64_t files_with(enum verdict_kind kind)
{
	return describe().result->totals.by_verdict[kind].files;
}

static void finish_pass(void)
{
	for (struct tally_file f; census_is_running(&census);)
		(void)census_step(&census, desk->node, p.now, &f);
}

static void count(enum census_reason reason, uint64_t cost_seconds)
{
	assert_true(request(reason));
	census_charge(&census, cost_seconds * SECOND_USEC, 0);
	finish_pass();
}

/* Write one small file for each letter. */
static void put(const char *letters)
{
	for (; *letters; letters++)
		(void)pair_put(desk, (char[]){*letters, 0}, bytes_text("text"));
	seconds(20);
	census_note_step(&census, desk->node, &(struct event){.kind = EV_WRITE, .now_usec = p.now},
			 &(struct actions){0});
	(void)request(CENSUS_GLANCE);
}

static void a_small_folder_is_counted_on_request(void **state)
{
	(void)state;
	put("a");
	assert_int_equal(census_deadline(&census), NEVER);
	count(CENSUS_MONITOR, 0);
	assert_false(request(CENSUS_MONITOR));
	count(CENSUS_USER, 1);
	count(CENSUS_PAGE, 1);
	assert_int_equal(describe().result->totals.all.files, 2);
}

static bool recalls_root(void)
{
	struct tally_totals totals = {};

	(void)request(CENSUS_GLANCE);
	return census_recall(&census, desk->node, INODE_ROOT, &totals) && totals.all.files == 7;
}

/* Return true if both a pass and the totals of a directory serve the next user too. */
static bool counts_are_kept(void)
{
	count(CENSUS_USER, 0);
	census_remember(&census, census_mark(&census, desk->node), INODE_ROOT,
			&(struct tally_totals){.all.files = 7, .is_whole = true});
	const bool is_kept = !request(CENSUS_USER);

	finish_pass();
	assert_int_equal(recalls_root(), is_kept);
	return is_kept;
}

static void a_folder_at_rest_is_counted_once(void **state)
{
	(void)state;
	census.small_files = 100;
	census.tiny_files = 2;
	put("ab");
	assert_false(counts_are_kept()); /* the NAS lacks a file */
	upload();
	census.has_bucket = true;
	assert_false(counts_are_kept());
	census.has_bucket = false;
	put("c");
	assert_true(counts_are_kept());
	const uint64_t before = census_mark(&census, desk->node);

	put("d");
	assert_false(recalls_root());
	census_remember(&census, before, INODE_ROOT,
			&(struct tally_totals){.all.files = 7, .is_whole = true});
	assert_false(recalls_root());
	assert_true(counts_are_kept());
	assert_int_equal(describe().result->totals.all.files, 5);
	a_week_alone();
	assert_false(recalls_root());
	count(CENSUS_USER, 0);
	assert_int_equal(files_with(VERDICT_UNCONFIRMED), 5);
}

static void a_loss_ends_the_rest_and_outlasts_a_pass(void **state)
{
	(void)state;
	put("abcd");
	count(CENSUS_MONITOR, 1);
	pair_unlink(&p);
	pair_steps_admit(desk, MEMBER_RETIRE, laptop);
	count(CENSUS_MONITOR, 1);
	put("e");
	assert_false(request(CENSUS_MONITOR));
	assert_false(request(CENSUS_PAGE));
	assert_true(request(CENSUS_USER));
	assert_true(census_step(&census, desk->node, p.now, &(struct tally_file){0}));
	assert_int_equal(describe().progress, 1);
	assert_int_equal(files_with(VERDICT_NO_HOLDER), 1);
	assert_string_equal((char *)describe().result->lost.at, "report");
	assert_int_equal(pair_unlink_name(desk, "report"), ERR_OK);
	finish_pass();
	assert_int_equal(files_with(VERDICT_NO_HOLDER), 0);
	assert_int_equal(describe().result->totals.all.files, 5);
}

static const struct kv_ops *plain_ops;
static unsigned lookups; /* of chunks and manifest nodes that the desktop has */

static enum err get_and_count(void *self, struct bytes key, struct bytes *ret)
{
	const enum err e = plain_ops->get(self, key, ret);

	lookups += !e && (key.at[0] == TABLE_PIECE || key.at[0] == TABLE_NODE);
	return e;
}

/* Walk the desktop's tree as all reports do, and set lookups.  Returns the missing bytes. */
static uint64_t missing_bytes(void)
{
	struct kv_ops counting = *desk->kv->ops;
	struct tally *tally = tally_new(desk->node, NULL);
	enum err e = ERR_AGAIN;

	plain_ops = desk->kv->ops;
	counting.get = get_and_count;
	desk->kv->ops = &counting;
	lookups = 0;
	for (struct tally_file f; !e || e == ERR_AGAIN;)
		e = tally_next(tally, desk->node, &f);
	desk->kv->ops = plain_ops;
	assert_int_equal(e, ERR_NOENT);
	const uint64_t bytes = tally_totals(tally)->absent.bytes;

	tally_free(tally);
	return bytes;
}

/* The desktop fetches the laptop's file by a rule, and then hears of another one from the NAS. */
static void hold_and_fall_behind(enum event_kind rule)
{
	static const uint8_t photo[3 * PAIR_CHUNK] = {3, [PAIR_CHUNK] = 4, [2 * PAIR_CHUNK] = 5};

	step(desk, (struct event){.kind = rule, .hold = {.inode = INODE_ROOT, .yes = true}});
	assert_int_equal(missing_bytes(), sizeof(contents)); /* before the download has begun */
	keep(nas, false);
	seconds(20);
	assert_int_equal(missing_bytes(), 0);
	assert_int_equal(lookups, 0);
	pair_unlink(&p);
	(void)pair_put(laptop, "photo", BYTES_OF(photo));
	meet(laptop, nas);
	meet(desk, nas);
	assert_int_equal(missing_bytes(), sizeof(photo));
	assert_int_equal(lookups, 0);
}

static void a_keeper_that_is_behind_looks_up_no_old_chunks(void **state)
{
	(void)state;
	hold_and_fall_behind(EV_KEEP);
	(void)pair_put(desk, "note", bytes_text("text")); /* The download has yet to examine it. */
	assert_int_equal(missing_bytes(), 3 * PAIR_CHUNK);
	assert_int_equal(lookups, 0);
}

static void a_pin_that_is_behind_looks_up_no_old_chunks(void **state)
{
	(void)state;
	hold_and_fall_behind(EV_PIN);
}

static void a_file_that_is_on_its_way_is_not_here(void **state)
{
	(void)state;
	pair_unlink(&p);
	keep(desk, true);
	seconds(1);
	assert_int_equal(missing_bytes(), sizeof(contents));
}

static void a_damaged_block_is_missing_despite_the_promise(void **state)
{
	(void)state;
	keep(desk, true);
	seconds(20);
	pair_unlink(&p);
	const struct pair_piece *chunk = &desk->pieces[desk->pieces_count - 1];

	assert_int_equal(chunk->kind, SEAL_CHUNK);
	step(desk, (struct event){.kind = EV_DAMAGED,
				  .piece = {.name = chunk->name, .addr = chunk->addr}});
	assert_int_equal(missing_bytes(), PAIR_CHUNK);
}

static void the_timer_follows_changes_only(void **state)
{
	(void)state;
	put("abcd");
	assert_int_equal(census_deadline(&census), p.now + 60 * SECOND_USEC);
	seconds(60);
	count(CENSUS_TIMER, 2);
	const uint64_t ended = p.now;

	pair_unlink(&p);
	meet(desk, laptop);
	assert_false(request(CENSUS_USER));
	assert_int_equal(census_deadline(&census), NEVER);
	put("e");
	assert_int_equal(census_deadline(&census), ended + 200 * SECOND_USEC);
	count(CENSUS_USER, 20);
	put("f");
	assert_int_equal(census_deadline(&census), NEVER); /* the disk would be asleep by then */
}

static void an_outdated_result_is_not_safe(void **state)
{
	(void)state;
	upload();
	count(CENSUS_USER, 0);
	assert_int_equal(describe().safety, CENSUS_UNSAFE);
	assert_int_equal(pair_unlink_name(desk, "report"), ERR_OK);
	put("a");
	count(CENSUS_USER, 0);
	assert_int_equal(describe().safety, CENSUS_SAFE);
	(void)pair_put(nas, "new", BYTES_OF(contents));
	seconds(20);
	assert_int_equal(describe().safety, CENSUS_UNKNOWN);
	count(CENSUS_MONITOR, 1);
	a_week_alone();
	count(CENSUS_MONITOR, 1);
	assert_int_equal(files_with(VERDICT_UNCONFIRMED), 2);
	assert_int_equal(describe().result->totals.only_here.files, 0);
}

static void promises_answer_without_a_pass(void **state)
{
	(void)state;
	put("abcd");
	count(CENSUS_USER, 30);
	assert_int_equal(files_with(VERDICT_AUTHOR_ONLY), 1);
	upload();
	assert_int_equal(files_with(VERDICT_AUTHOR_ONLY), 0);
	assert_int_equal(describe().safety, CENSUS_UNKNOWN);
	keep(desk, true);
	seconds(20);
	assert_false(request(CENSUS_USER));
	assert_int_equal(describe().safety, CENSUS_SAFE);
	assert_int_equal(census_deadline(&census), NEVER);
}

/* ---- sync states ---- */

static enum sync_state sync_of(struct inode_id id, bool has_bucket)
{
	struct shown top;

	(void)request(CENSUS_GLANCE);
	assert_int_equal(view_find(node_view(desk->node), id, &top), ERR_OK);
	struct sync_probe probe = sync_probe_begin(desk->node, &census, &top, has_bucket);

	for (struct tally_file f; !probe.is_done;)
		(void)sync_probe_step(&probe, desk->node, &f);
	sync_probe_fini(&probe);
	return probe.state;
}

static void a_large_directory_is_safe_only_after_a_count(void **state)
{
	(void)state;
	upload();
	assert_int_equal(sync_of(INODE_ROOT, false), SYNC_ABSENT);
	assert_int_equal(pair_unlink_name(desk, "report"), ERR_OK);
	assert_int_equal(sync_of(INODE_ROOT, false), SYNC_EMPTY);
	put("abcd");
	assert_int_equal(sync_of(INODE_ROOT, false), SYNC_UNKNOWN);
	const uint64_t stamp = census_stamp(&census);

	count(CENSUS_MONITOR, 0);
	assert_int_not_equal(census_stamp(&census), stamp);
	assert_int_equal(sync_of(INODE_ROOT, false), SYNC_SAFE);
	assert_int_equal(sync_of(INODE_ROOT, true), SYNC_UNKNOWN);
	pair_unlink(&p);
	put("z");
	assert_int_equal(sync_of(INODE_ROOT, false), SYNC_UNKNOWN);
	count(CENSUS_MONITOR, 0);
	assert_int_equal(sync_of(INODE_ROOT, false), SYNC_UNSENT);
	put("y");
	assert_int_equal(sync_of(INODE_ROOT, false), SYNC_UNSENT);
}

static void a_failing_or_silent_keeper_makes_nothing_safe(void **state)
{
	(void)state;
	put("abcd");
	upload();
	keep(desk, true);
	seconds(20);
	assert_int_equal(sync_of(INODE_ROOT, false), SYNC_SAFE); /* without a count */
	assert_int_equal(sync_of(INODE_ROOT, true), SYNC_UNKNOWN);
	step(desk, (struct event){.kind = EV_CHECK_KEEPERS});
	seconds(25);
	assert_int_equal(sync_of(file, false), SYNC_UNSENT);
	assert_int_equal(sync_of(INODE_ROOT, false), SYNC_UNSENT);
	step(nas, (struct event){.kind = EV_STORE_CHECKED, .hold.yes = true});
	seconds(1);
	assert_int_equal(sync_of(file, false), SYNC_SAFE);
	a_week_alone();
	assert_int_equal(sync_of(file, false), SYNC_UNSENT);
}

static void the_page_learns_what_a_third_keeper_lacks(void **state)
{
	(void)state;
	upload();
	keep(desk, true);
	keep(laptop, true);
	seconds(20);
	meet(desk, laptop);
	pair_unlink(&p);
	meet(desk, nas);
	put("abcd");
	assert_false(request(CENSUS_USER));
	assert_false(describe().knows_lacking);
	count(CENSUS_PAGE, 0);
	assert_false(request(CENSUS_PAGE));
	const struct census_report r = describe();
	const struct census_keeper *lack = (const void *)r.lacking->at;

	assert_true(r.knows_lacking && r.safety == CENSUS_SAFE);
	assert_int_equal(r.lacking->len, sizeof(*lack));
	assert_memory_equal(&lack->device, id_of(laptop), sizeof(lack->device));
	assert_int_equal(lack->sum.files, 4);
	meet(desk, laptop);
	assert_true(describe().knows_lacking && !describe().lacking->len);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, finish)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(verdicts_without_a_promise),
		TEST(verdicts_with_a_promise),
		TEST(each_state_of_a_confirmation),
		TEST(a_confirmation_outlasts_a_rename),
		TEST(a_silent_keeper_is_not_a_loss),
		TEST(a_lost_store_is_a_loss),
		TEST(only_a_connected_keeper_must_pass),
		TEST(a_small_folder_is_counted_on_request),
		TEST(a_folder_at_rest_is_counted_once),
		TEST(a_loss_ends_the_rest_and_outlasts_a_pass),
		TEST(a_keeper_that_is_behind_looks_up_no_old_chunks),
		TEST(a_pin_that_is_behind_looks_up_no_old_chunks),
		TEST(a_file_that_is_on_its_way_is_not_here),
		TEST(a_damaged_block_is_missing_despite_the_promise),
		TEST(the_timer_follows_changes_only),
		TEST(an_outdated_result_is_not_safe),
		TEST(promises_answer_without_a_pass),
		TEST(a_large_directory_is_safe_only_after_a_count),
		TEST(a_failing_or_silent_keeper_makes_nothing_safe),
		TEST(the_page_learns_what_a_third_keeper_lacks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
