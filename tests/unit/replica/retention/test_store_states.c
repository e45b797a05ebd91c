// SPDX-License-Identifier: MIT
/* test_store_states.c - keepers whose disks fail, and members that are absent for long */
#include "brakefix.h"
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/gc/node_heard.h"
#include "replica/parts/keeping/node_contact.h"
#include "replica/parts/keeping/node_stores.h"

#define FILE_BYTES ((size_t)2 * PAIR_CHUNK)

static struct pair p;
static struct side *const desk = &p.a, *const nas = &p.b;
static struct side *laptop;
static struct inode_id file;

static void step(struct side *s, struct event ev)
{
	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

static void seconds(unsigned count)
{
	for (pair_run(&p); count--; pair_run(&p))
		pair_wait(&p, SECOND_USEC);
}

static void days(unsigned count)
{
	seconds(20);
	pair_wait(&p, count * DAY_USEC);
	seconds(20);
}

static void meet(struct side *x, struct side *y)
{
	pair_meet(x, y);
	seconds(20);
}

/* Return two chunks that no other number has. */
static struct bytes contents(uint8_t number)
{
	static uint8_t data[FILE_BYTES];

	memset(data, number, sizeof(data));
	data[0] = 0;
	return BYTES_OF(data);
}

/* The NAS keeps a file that the laptop has written.  The desktop and the NAS stay linked. */
static void start(void)
{
	pair_init(&p, ROLE_WRITER);
	laptop = pair_add(&p, "laptop");
	pair_let_in(desk, laptop, ROLE_WRITER);
	meet(desk, nas);
	step(nas, (struct event){.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}});
	file = pair_put(laptop, "f", contents(1));
	meet(laptop, nas);
	meet(desk, nas);
}

static bool has_file(struct side *s)
{
	struct node_stat st;
	uint64_t local;

	assert_int_equal(node_stat(s->node, file, 0, &st), ERR_OK);
	assert_int_equal(node_local_bytes(s->node, st.a.content, &local), ERR_OK);
	return local == FILE_BYTES;
}

static uint32_t copies(struct side *s)
{
	struct node_holding holding;

	node_holding(s->node, file, &holding);
	return holding.copies;
}

static void overfill_laptop(struct side *connected_to)
{
	(void)pair_connect(laptop, connected_to);
	seconds(3);
	step(laptop, (struct event){.kind = EV_POLICY,
				    .policy.cache = {.size = 1, .usage.stored = 2 * FILE_BYTES}});
	seconds(3);
}

static void check_waits_for_the_disk(struct side *connected_to)
{
	start();
	assert_false(node_stores_wants_check(nas->node));
	nas->hold_reads = true;
	overfill_laptop(connected_to);
	seconds(90);
	assert_true(has_file(laptop));
	assert_false(node_cache_is_busy(laptop->node));
	assert_int_equal(copies(laptop), 0); /* so a manual eviction keeps it too */
	assert_true(node_stores_wants_check(nas->node));
	nas->hold_reads = false;
	for (int k = 0; k < 120 && has_file(laptop); k++) {
		step(nas, (struct event){.kind = EV_STORE_CHECKED, .hold.yes = true});
		seconds(1);
	}
	assert_false(has_file(laptop));
}

static void eviction_waits_for_the_disk(void **state)
{
	(void)state;
	check_waits_for_the_disk(nas);
}

static void a_relay_passes_the_check_on(void **state)
{
	(void)state;
	check_waits_for_the_disk(desk);
}

static void an_answer_does_not_overtake_a_withdrawal(void **state)
{
	(void)state;
	start();
	overfill_laptop(nas);
	step(nas,
	     (struct event){.kind = EV_DAMAGED,
			    .piece = {.name = nas->pieces[0].name, .addr = nas->pieces[0].addr}});
	const uint32_t queued = p.queue_count;

	step(nas, (struct event){.kind = EV_STORE_CHECKED, .hold.yes = true});
	assert_int_equal(p.queue_count, queued);
}

static void a_keeper_that_never_runs_for_a_day_checks(void **state)
{
	(void)state;
	start();
	pair_wait(&p, DAY_USEC / 8);
	step(nas, (struct event){.kind = EV_TICK});
	assert_true(node_stores_wants_check(nas->node));
	step(nas, (struct event){.kind = EV_STORE_CHECKED, .hold.yes = true});
	pair_wait(&p, DAY_USEC / 2);
	step(nas, (struct event){.kind = EV_TICK});
	assert_false(node_stores_wants_check(nas->node));
}

static void a_command_needs_an_answer_and_keeps_it(void **state)
{
	(void)state;
	start();
	step(laptop, (struct event){.kind = EV_CHECK_KEEPERS});
	meet(laptop, nas);
	assert_true(node_contact_is_doubtful(laptop->node, &nas->config.device.pub));
	step(laptop, (struct event){.kind = EV_CHECK_KEEPERS});
	/* A roster record resets the state of all contacts. */
	step(laptop, (struct event){.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}});
	seconds(1);
	assert_true(node_contact_is_doubtful(laptop->node, &nas->config.device.pub));
	step(nas, (struct event){.kind = EV_STORE_CHECKED, .hold.yes = true});
	seconds(1);
	assert_false(node_contact_is_doubtful(laptop->node, &nas->config.device.pub));
}

static void report_to(struct side *to, enum store_state state, int64_t ms)
{
	auto_wr w = {0};

	wire_encode(&w,
		    &(struct wire_message){.type = WIRE_STORE_STATE,
					   .about = {nas->config.device.pub, ms, state, false}});
	pair_send(to, wr_view(&w));
	seconds(1);
}

static void a_stop_and_its_end_are_passed_on(void **state)
{
	(void)state;
	start();
	report_to(desk, STORE_DISK_FAILED, 0);
	report_to(desk, STORE_WORKS, 1); /* from the replica, which may still be running */
	assert_int_equal(copies(desk), 0);
	assert_int_equal(copies(laptop), 1);
	meet(desk, laptop);
	assert_int_equal(copies(desk) + copies(laptop), 0);
	meet(desk, nas);
	meet(desk, laptop);
	assert_int_equal(copies(desk) + copies(laptop), 2);
}

/* ---- absent members ---- */

/* Return how many versions of two chunks the NAS has after all history has expired. */
static uint64_t versions_left(void)
{
	auto_wr names = {0};

	seconds(40);
	step(nas, (struct event){.kind = EV_COLLECT, .collect.request.trust_clock = true});
	seconds(2);
	assert_false(node_collect_is_busy(nas->node));
	assert_int_equal(node_pieces(nas->node, &(struct hash){{0}}, 100, &names), ERR_OK);
	return names.len / HASH_LEN / 2;
}

static void save(uint8_t number)
{
	pair_edit(desk, "f", contents(number));
	seconds(20);
}

static void only_versions_that_it_may_have_seen_wait(void **state)
{
	(void)state;
	start();
	days(6);
	save(2);
	days(6);
	save(3);
	save(4);
	days(17);
	assert_int_equal(versions_left(), 4);
	days(12);
	assert_int_equal(versions_left(), 4);
	days(2);
	assert_int_equal(versions_left(), 3);
}

/* A member on 0.9.0 reports such a device with an even time. */
static void versions_wait_for_an_older_release(void **state)
{
	struct wire_message heard = {.type = WIRE_HEARD};

	(void)state;
	start();
	days(1);
	heard.about.device = laptop->config.device.pub;
	heard.about.ms = desk->node->step.wall_ms & ~INT64_C(1);
	step(desk,
	     (struct event){.kind = EV_KEEP_MESSAGE, .peer = p.session, .keep_message = &heard});
	step(nas,
	     (struct event){.kind = EV_KEEP_MESSAGE, .peer = p.session, .keep_message = &heard});
	days(50);
	save(2);
	save(3);
	days(31);
	assert_int_equal(versions_left(), 3);
}

static void versions_from_a_fast_clock_wait(void **state)
{
	(void)state;
	start();
	days(50);
	pair_unlink(&p);
	pair_stop(desk);
	desk->skew_ms = 365 * DAY_MS;
	pair_start(desk);
	seconds(20);
	save(2);
	save(3);
	desk->skew_ms = 0;
	meet(desk, nas);
	days(31);
	assert_int_equal(versions_left(), 3);
}

static void a_session_with_another_member_counts(void **state)
{
	(void)state;
	start();
	days(50);
	save(2);
	pair_meet(desk, laptop);
	const int64_t signed_ms = stable_signed_ms(desk->node->stable, &laptop->config.device.pub);

	while (node_heard_ms(desk->node, &laptop->config.device.pub) == signed_ms)
		assert_true(pair_run_one(&p));
	meet(desk, nas);
	assert_int_equal(stable_signed_ms(nas->node->stable, &laptop->config.device.pub),
			 signed_ms);
	days(50);
	save(3);
	save(4);
	days(31);
	assert_int_equal(versions_left(), 3);
}

static void a_removed_file_waits_if_it_is_known(void **state)
{
	(void)state;
	start();
	days(50);
	save(2);
	(void)pair_put(desk, "unknown", contents(3));
	seconds(20);
	assert_int_equal(pair_unlink_name(desk, "f"), ERR_OK);
	assert_int_equal(pair_unlink_name(desk, "unknown"), ERR_OK);
	days(31);
	assert_int_equal(versions_left(), 2);
	assert_int_equal(pair_rename(laptop, "f", "g"), ERR_OK);
	meet(laptop, nas);
	assert_true(has_file(nas));
}

/* Overwrite the first chunk on the laptop.  That needs no block of the base. */
static enum err edit_a_part(void)
{
	struct event ev = {.kind = EV_OPEN, .open = {.inode = file, .write = true}};
	const struct bytes chunk = {contents(9).at, PAIR_CHUNK};
	const enum err e = pair_step(laptop, &ev);

	if (e)
		return e;
	assert_int_equal(pair_write(laptop, ev.open.file, 0, chunk), ERR_OK);
	return pair_close(laptop, ev.open.file, true);
}

/* The laptop's session breaks while it shows a version that the others have freed.  It also shows
 * the small file "new", whose next version they have removed and freed. */
static void return_halfway(void)
{
	days(50);
	(void)pair_put(desk, "new", bytes_text("x"));
	save(2);
	const struct vector *halfway = vector_ref(node_vector(desk->node));

	save(3);
	pair_edit(desk, "new", contents(4));
	assert_int_equal(pair_unlink_name(desk, "new"), ERR_OK);
	days(31);
	step(desk, (struct event){.kind = EV_COLLECT, .collect.request.trust_clock = true});
	assert_int_equal(versions_left(), 2);
	pair_meet(laptop, nas);
	while (!vector_covers(node_vector(laptop->node), halfway))
		assert_true(pair_run_one(&p));
	pair_unlink(&p);
	vector_unref(halfway);
}

static void lose_index(struct side *s)
{
	pair_unlink(&p);
	pair_stop(s);
	pair_start(s);
}

static void a_new_index_knows_whether_it_has_caught_up(void **state)
{
	(void)state;
	start();
	return_halfway();
	lose_index(laptop);
	assert_int_equal(edit_a_part(), ERR_UNREACHABLE);
	meet(laptop, desk); /* the NAS is lost */
	lose_index(laptop);
	assert_int_equal(edit_a_part(), ERR_OK);
}

static void a_freed_version_gets_no_name(void **state)
{
	(void)state;
	start();
	pair_edit(laptop, "f", contents(8));
	return_halfway();
	struct event chmod = {.kind = EV_SETATTR, .setattr = {.inode = file, .set_mode = true}};
	struct event link = {.kind = EV_LINK, .link = {file, INODE_ROOT, bytes_text("g")}};

	(void)pair_put(laptop, "tmp", contents(9));
	assert_int_equal(pair_rename(laptop, "new", "g"), ERR_UNREACHABLE);
	assert_int_equal(pair_rename(laptop, "tmp", "f"), ERR_UNREACHABLE);
	assert_int_equal(pair_unlink_name(laptop, "f"), ERR_UNREACHABLE);
	assert_int_equal(pair_step(laptop, &chmod), ERR_UNREACHABLE);
	assert_int_equal(pair_step(laptop, &link), ERR_UNREACHABLE);
	assert_int_equal(pair_rename(laptop, "tmp", "g"), ERR_OK);
	meet(laptop, nas);
	assert_int_equal(pair_rename(laptop, "g", "f"), ERR_OK);
}

static void two_returning_devices_do_not_reassure_each_other(void **state)
{
	(void)state;
	start();
	struct side *tablet = pair_add(&p, "tablet");

	pair_let_in(desk, tablet, ROLE_WRITER);
	for (int round = 0; round < 2; round++) { /* until all have acknowledged the same roster */
		meet(desk, tablet);
		meet(desk, laptop);
		meet(desk, nas);
	}
	return_halfway();
	meet(laptop, tablet);
	assert_int_equal(edit_a_part(), ERR_UNREACHABLE);
	assert_int_equal(pair_rename(tablet, "new", "g"), ERR_UNREACHABLE);
}

static void a_freed_version_is_no_base(void **state)
{
	(void)state;
	start();
	return_halfway();
	const enum err e = edit_a_part();

	meet(laptop, nas);
	assert_true(has_file(nas));
	assert_int_equal(e, ERR_UNREACHABLE);
	pair_unlink(&p);
	assert_false(has_file(laptop));
	assert_int_equal(edit_a_part(), ERR_OK);
	meet(laptop, nas);
	assert_true(has_file(nas));
}

static void a_freed_version_is_not_shortened_or_cloned(void **state)
{
	(void)state;
	start();
	const struct inode_id target = pair_put(laptop, "copy", bytes_text("x"));

	return_halfway();
	struct event shorten = {.kind = EV_TRUNCATE, .truncate = {file, 0, PAIR_CHUNK}};
	struct event clone = {.kind = EV_COPY, .copy.len = FILE_BYTES};

	assert_int_equal(pair_step(laptop, &shorten), ERR_UNREACHABLE);
	clone.copy.from = pair_open(laptop, file, false);
	clone.copy.file = pair_open(laptop, target, true);
	assert_int_equal(pair_truncate(laptop, clone.copy.file, 0), ERR_OK);
	assert_int_equal(pair_step(laptop, &clone), ERR_NOTSUP);
	struct event restore = {.kind = EV_RESTORE, .restore = {INODE_ROOT, bytes_text("g")}};
	auto_wr manifest = {0};
	struct node_stat st;

	assert_int_equal(node_stat(laptop->node, file, 0, &st), ERR_OK);
	wr_bytes(&manifest, st.a.content);
	restore.restore.what = (struct make){.type = TYPE_FILE, .content = wr_view(&manifest)};
	assert_int_equal(pair_step(laptop, &restore), ERR_UNREACHABLE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		PAIR_STEPS_TEST(eviction_waits_for_the_disk, &p),
		PAIR_STEPS_TEST(a_relay_passes_the_check_on, &p),
		PAIR_STEPS_TEST(an_answer_does_not_overtake_a_withdrawal, &p),
		PAIR_STEPS_TEST(a_keeper_that_never_runs_for_a_day_checks, &p),
		PAIR_STEPS_TEST(a_command_needs_an_answer_and_keeps_it, &p),
		PAIR_STEPS_TEST(a_stop_and_its_end_are_passed_on, &p),
		PAIR_STEPS_TEST(only_versions_that_it_may_have_seen_wait, &p),
		PAIR_STEPS_TEST(a_session_with_another_member_counts, &p),
		PAIR_STEPS_TEST(a_removed_file_waits_if_it_is_known, &p),
		PAIR_STEPS_TEST(versions_wait_for_an_older_release, &p),
		PAIR_STEPS_TEST(versions_from_a_fast_clock_wait, &p),
		PAIR_STEPS_TEST(a_new_index_knows_whether_it_has_caught_up, &p),
		PAIR_STEPS_TEST(a_freed_version_gets_no_name, &p),
		PAIR_STEPS_TEST(two_returning_devices_do_not_reassure_each_other, &p),
		PAIR_STEPS_TEST(a_freed_version_is_no_base, &p),
		PAIR_STEPS_TEST(a_freed_version_is_not_shortened_or_cloned, &p),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
