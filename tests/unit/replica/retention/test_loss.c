// SPDX-License-Identifier: MIT
/* test_loss.c - when a device may leave or be retired, while other things happen */
#include "brakefix.h"
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/copies/node_loss.h"
#include "replica/parts/keeping/node_vouch.h"

#define FILE_BLOCKS 2

static struct pair p;
static struct side *const desk = &p.a, *const nas = &p.b;
static struct side *laptop;
static uint64_t laptop_to_nas;
static struct inode_id file;

static void step(struct side *s, struct event ev)
{
	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

static struct bytes contents(uint8_t number)
{
	static uint8_t data[FILE_BLOCKS * PAIR_CHUNK];

	memset(data, number, sizeof(data));
	data[0] = 0;
	return BYTES_OF(data);
}

static void hold(struct side *s, enum event_kind how)
{
	step(s, (struct event){.kind = how, .hold = {.inode = INODE_ROOT, .yes = true}});
	pair_steps_pass(&p, 20);
}

/* Connect three devices.  The NAS has fetched a file of the laptop, and is no keeper. */
static void start(enum role nas_role)
{
	pair_init(&p, nas_role);
	laptop = pair_add(&p, "laptop");
	pair_let_in(desk, laptop, ROLE_WRITER);
	pair_meet(desk, nas);
	pair_steps_pass(&p, 1);
	(void)pair_connect(laptop, desk);
	laptop_to_nas = pair_connect(laptop, nas);
	file = pair_put(laptop, "f", contents(1));
	pair_steps_pass(&p, 1);
	hold(nas, EV_FETCH);
}

static struct loss_call command(enum loss_command which, const struct side *subject)
{
	return (struct loss_call){.ticket = 1,
				  .command = which,
				  .subject = subject->config.device.pub,
				  .room = UINT64_MAX};
}

static enum loss_outcome run_steps(struct side *s, struct loss_call *call, int steps)
{
	while (steps-- > 0) {
		const enum err e = pair_step(s, &(struct event){.kind = EV_LOSS, .loss = call});

		if (!e)
			break;
		assert_true(e == ERR_BUSY || e == ERR_AGAIN);
		pair_run(&p);
		pair_wait(&p, SECOND_USEC / 100);
	}
	return call->report.outcome;
}

static enum loss_outcome run(struct side *s, struct loss_call *call)
{
	return run_steps(s, call, 10000);
}

static enum loss_permit finish(struct side *s, struct loss_call *call)
{
	node_vouch_set_leaving(s->node, true);
	assert_true(run(s, call) >= LOSS_ACCEPTABLE);
	return node_loss_permit(s->node, call, false);
}

static void assert_loses_file(struct side *s, struct loss_call *call)
{
	assert_int_equal(finish(s, call), PERMIT_NONE);
	assert_int_equal(call->report.refused, LOSS_CURRENT);
	assert_int_equal(call->report.losses.count[LOSS_CURRENT], 1);
	assert_true(inode_equal(call->report.losses.example[LOSS_CURRENT], file));
}

static uint64_t local_bytes(struct side *s)
{
	struct node_stat st;
	uint64_t local;

	assert_int_equal(node_stat(s->node, file, 0, &st), ERR_OK);
	assert_int_equal(node_local_bytes(s->node, st.a.content, &local), ERR_OK);
	return local;
}

static void each_command_has_each_block_read_once(void **state)
{
	(void)state;
	start(ROLE_WRITER);
	struct loss_call leave = command(LOSS_LEAVE, laptop);

	assert_int_equal(run(laptop, &leave), LOSS_ACCEPTABLE);
	node_vouch_set_leaving(laptop->node, true);
	assert_int_equal(node_loss_permit(laptop->node, &leave, false), PERMIT_NONE);
	assert_int_equal(finish(laptop, &leave), PERMIT_CHECKED);
	assert_int_equal(node_vouch_count(nas->node), FILE_BLOCKS);
	leave.ticket++;
	assert_int_equal(node_loss_permit(laptop->node, &leave, false), PERMIT_NONE);
	assert_int_equal(finish(laptop, &leave), PERMIT_CHECKED);
	assert_int_equal(node_vouch_count(nas->node), 2 * FILE_BLOCKS);
}

static void a_write_ends_the_permit(void **state)
{
	(void)state;
	start(ROLE_WRITER);
	struct loss_call leave = command(LOSS_LEAVE, laptop);

	assert_int_equal(finish(laptop, &leave), PERMIT_CHECKED);
	const uint64_t handle = pair_open(laptop, file, true);

	assert_int_equal(pair_write(laptop, handle, 0, contents(2)), ERR_OK);
	assert_int_equal(node_loss_permit(laptop->node, &leave, false), PERMIT_NONE);
	assert_int_equal(pair_close(laptop, handle, true), ERR_OK);
	pair_steps_pass(&p, 5);
	assert_int_equal(node_loss_permit(laptop->node, &leave, false), PERMIT_NONE);
	assert_loses_file(laptop, &leave);
}

/* Only the laptop has the contents of a deleted file.  The NAS, which was cut off, has renamed that
 * file, and so brings it back when it returns.  That happens before each step of the run in turn.
 */
static void leave_refuses_a_file_that_comes_back(void **state)
{
	(void)state;
	for (int steps = 0;; steps++) {
		start(ROLE_WRITER);
		file = pair_put(laptop, "g", contents(2));
		pair_steps_pass(&p, 1);
		pair_unlink(&p);
		pair_disconnect(&p, laptop_to_nas);
		assert_int_equal(pair_rename(nas, "g", "h"), ERR_OK);
		assert_int_equal(pair_unlink_name(desk, "g"), ERR_OK);
		assert_int_equal(pair_unlink_name(desk, "f"), ERR_OK);
		pair_steps_pass(&p, 5);
		struct loss_call leave = command(LOSS_LEAVE, laptop);

		assert_int_equal(run(laptop, &leave), LOSS_ACCEPTABLE);
		node_vouch_set_leaving(laptop->node, true);
		const bool has_ended = run_steps(laptop, &leave, 1 + steps) == LOSS_ACCEPTABLE;

		if (!has_ended) {
			(void)pair_connect(laptop, nas);
			pair_run(&p);
			assert_true(view_is_shown(node_view(laptop->node), file));
			assert_loses_file(laptop, &leave);
		}
		pair_fini(&p);
		if (has_ended)
			return;
	}
}

static void leave_ends_while_another_device_keeps_writing(void **state)
{
	(void)state;
	start(ROLE_WRITER);
	struct loss_call leave = command(LOSS_LEAVE, laptop);
	uint8_t saves = 0;

	(void)pair_put(desk, "log", bytes_text("start"));
	node_vouch_set_leaving(laptop->node, true);
	while (run_steps(laptop, &leave, 8) < LOSS_ACCEPTABLE) {
		assert_in_range(++saves, 1, 10);
		pair_edit(desk, "log", (struct bytes){&saves, 1});
		pair_steps_pass(&p, 1);
	}
	assert_true(saves > 0);
	assert_int_equal(node_loss_permit(laptop->node, &leave, false), PERMIT_CHECKED);
}

static void a_rebuild_ends_the_permit(void **state)
{
	(void)state;
	start(ROLE_WRITER);
	struct loss_call leave = command(LOSS_LEAVE, laptop);

	assert_int_equal(finish(laptop, &leave), PERMIT_CHECKED);
	log_unsettle(laptop->node->log);
	node_accept_look(laptop->node);
	step(laptop, (struct event){.kind = EV_TICK});
	pair_steps_pass(&p, 20);
	assert_int_equal(node_loss_permit(laptop->node, &leave, false), PERMIT_NONE);
	assert_int_equal(finish(laptop, &leave), PERMIT_CHECKED);
}

static void receipts_end_when_their_giver_goes(void **state)
{
	(void)state;
	start(ROLE_WRITER);
	struct loss_call leave = command(LOSS_LEAVE, laptop);

	assert_int_equal(run(laptop, &leave), LOSS_ACCEPTABLE);
	pair_disconnect(&p, laptop_to_nas);
	pair_unlink(&p); /* or the desktop would pass a new receipt on */
	assert_loses_file(laptop, &leave);
}

static void a_keeper_that_goes_away_has_declined_nothing(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 4; k++) {
		const bool is_history = k & 1, comes_back = k & 2;

		start(ROLE_WRITER);
		hold(nas, EV_KEEP);
		if (is_history)
			assert_int_equal(pair_unlink_name(laptop, "f"), ERR_OK);
		pair_steps_pass(&p, 5);
		struct loss_call leave = command(LOSS_LEAVE, laptop);

		assert_int_equal(run_steps(laptop, &leave, 1), LOSS_CHECKING);
		pair_unlink(&p);
		pair_disconnect(&p, laptop_to_nas);
		assert_int_equal(run_steps(laptop, &leave, 500), LOSS_CHECKING);
		if (comes_back)
			(void)pair_connect(laptop, nas);
		assert_int_equal(run(laptop, &leave),
				 comes_back ? LOSS_ACCEPTABLE : LOSS_UNACCEPTABLE);
		assert_int_equal(
			leave.report.losses.count[is_history ? LOSS_HISTORY : LOSS_CURRENT],
			!comes_back);
		pair_fini(&p);
	}
}

static void only_one_of_two_holders_leaves(void **state)
{
	(void)state;
	start(ROLE_WRITER);
	struct loss_call first = command(LOSS_LEAVE, laptop), second = command(LOSS_LEAVE, nas);

	assert_int_equal(run(laptop, &first), LOSS_ACCEPTABLE);
	assert_int_equal(run(nas, &second), LOSS_ACCEPTABLE);
	assert_int_equal(finish(laptop, &first), PERMIT_CHECKED);
	/* The laptop had given a receipt, so it asked again. */
	assert_int_equal(node_vouch_count(nas->node), 2 * FILE_BLOCKS);
	assert_loses_file(nas, &second);
}

static void retire_fetches_what_only_a_cache_has(void **state)
{
	(void)state;
	start(ROLE_WRITER);
	hold(nas, EV_KEEP);
	struct loss_call retire = command(LOSS_RETIRE, laptop);

	assert_int_equal(finish(desk, &retire), PERMIT_CHECKED);
	assert_int_equal(local_bytes(desk), 0);
	step(nas, (struct event){.kind = EV_KEEP, .hold.inode = INODE_ROOT});
	pair_steps_pass(&p, 1);
	assert_int_equal(node_loss_permit(desk->node, &retire, false), PERMIT_NONE);
	assert_int_equal(finish(desk, &retire), PERMIT_CHECKED);
	assert_int_equal(local_bytes(desk), contents(1).len);
}

/* Make the NAS a keeper of one directory, which is empty. */
static struct inode_id keep_one_directory(void)
{
	struct inode_id dir;

	assert_int_equal(pair_mkdir(nas, "kept", &dir), ERR_OK);
	pair_steps_pass(&p, 1);
	step(nas, (struct event){.kind = EV_KEEP, .hold = {.inode = dir, .yes = true}});
	pair_steps_pass(&p, 20);
	return dir;
}

static void move_file(struct inode_id from, struct inode_id to)
{
	struct event ev = {.kind = EV_RENAME};

	ev.rename.from_dir = from;
	ev.rename.to_dir = to;
	ev.rename.from = ev.rename.to = bytes_text("f");
	step(desk, ev);
	pair_steps_pass(&p, 5);
}

/* Add a keeper of the whole folder that cannot be asked. */
static void add_absent_keeper(void)
{
	struct side *server = pair_add(&p, "server");

	pair_let_in(desk, server, ROLE_WRITER);
	pair_meet(desk, nas);
	const uint64_t session = pair_connect(server, desk);

	hold(server, EV_KEEP);
	pair_disconnect(&p, session);
}

static void retire_fetches_what_a_keeper_only_caches(void **state)
{
	(void)state;
	start(ROLE_WRITER);
	(void)keep_one_directory();
	struct loss_call retire = command(LOSS_RETIRE, laptop);

	add_absent_keeper();
	assert_int_equal(local_bytes(nas), contents(1).len);
	assert_int_equal(local_bytes(desk), 0);
	assert_int_equal(finish(desk, &retire), PERMIT_CHECKED);
	assert_int_equal(local_bytes(desk), contents(1).len);
}

static void retire_fetches_a_file_that_has_left_its_keeper(void **state)
{
	(void)state;
	for (int has_another_keeper = 0; has_another_keeper < 2; has_another_keeper++) {
		start(ROLE_WRITER);
		const struct inode_id dir = keep_one_directory();
		struct loss_call retire = command(LOSS_RETIRE, laptop);

		if (has_another_keeper)
			add_absent_keeper();
		move_file(INODE_ROOT, dir);
		assert_int_equal(run(desk, &retire), LOSS_ACCEPTABLE);
		assert_int_equal(local_bytes(desk), 0);
		move_file(dir, INODE_ROOT);
		assert_int_equal(finish(desk, &retire), PERMIT_CHECKED);
		assert_int_equal(local_bytes(desk), contents(1).len);
		pair_fini(&p);
	}
}

static void evict_all(struct side *s)
{
	step(s,
	     (struct event){.kind = EV_EVICT, .hold = {.inode = INODE_ROOT, .bytes = UINT64_MAX}});
	pair_steps_pass(&p, 5);
}

/* The retirement has not arrived yet when the NAS stops keeping the file, in one of two ways. */
static void a_keeper_evicts_nothing_on_a_retiring_device_s_receipt(void **state)
{
	(void)state;
	for (int is_moved = 0; is_moved < 2; is_moved++) {
		start(ROLE_WRITER);
		const struct inode_id dir = keep_one_directory();
		struct loss_call retire = command(LOSS_RETIRE, laptop);

		hold(laptop, EV_KEEP);
		move_file(INODE_ROOT, dir);
		assert_int_equal(finish(desk, &retire), PERMIT_CHECKED);
		assert_int_equal(local_bytes(desk), 0);
		if (is_moved)
			move_file(dir, INODE_ROOT);
		else
			step(nas, (struct event){.kind = EV_KEEP, .hold.inode = dir});
		pair_steps_pass(&p, 60);
		evict_all(nas);
		assert_int_equal(local_bytes(nas), contents(1).len);
		/* The admin has given up, so the laptop counts again. */
		pair_steps_pass(&p, 600);
		evict_all(nas);
		assert_int_equal(local_bytes(nas), 0);
		pair_fini(&p);
	}
}

static void a_keeper_remembers_two_retiring_devices(void **state)
{
	(void)state;
	start(ROLE_WRITER);
	struct side *spare = pair_add(&p, "spare");

	pair_let_in(desk, spare, ROLE_WRITER);
	(void)pair_connect(spare, desk);
	const struct inode_id dir = keep_one_directory();
	struct loss_call first = command(LOSS_RETIRE, laptop), second = command(LOSS_RETIRE, spare);

	hold(laptop, EV_KEEP);
	move_file(INODE_ROOT, dir);
	assert_int_equal(finish(desk, &first), PERMIT_CHECKED);
	second.ticket++;
	assert_int_equal(finish(desk, &second), PERMIT_CHECKED);
	move_file(dir, INODE_ROOT);
	pair_steps_pass(&p, 60);
	evict_all(nas);
	assert_int_equal(local_bytes(nas), contents(1).len);
	pair_steps_pass(&p, 600);
	evict_all(nas);
	assert_int_equal(local_bytes(nas), 0);
}

static void retire_fetches_again_after_an_eviction(void **state)
{
	(void)state;
	start(ROLE_WRITER);
	hold(laptop, EV_KEEP);
	hold(desk, EV_FETCH);
	struct loss_call retire = command(LOSS_RETIRE, laptop);

	assert_int_equal(finish(desk, &retire), PERMIT_CHECKED);
	step(desk, (struct event){.kind = EV_EVICT,
				  .hold = {.inode = INODE_ROOT, .yes = true, .bytes = UINT64_MAX}});
	pair_steps_pass(&p, 5);
	assert_int_equal(local_bytes(desk), 0);
	assert_int_equal(node_loss_permit(desk->node, &retire, false), PERMIT_NONE);
	assert_int_equal(finish(desk, &retire), PERMIT_CHECKED);
	assert_int_equal(local_bytes(desk), contents(1).len);
}

static void only_one_of_two_admins_retires(void **state)
{
	(void)state;
	start(ROLE_ADMIN);
	struct loss_call first = command(LOSS_RETIRE, nas), second = command(LOSS_RETIRE, desk);

	assert_int_equal(run(nas, &second), LOSS_ACCEPTABLE);
	assert_int_equal(finish(desk, &first), PERMIT_CHECKED);
	assert_int_equal(finish(nas, &second), PERMIT_NONE);
	assert_int_equal(second.report.outcome, LOSS_ADMIN_BUSY);
}

static void retire_refuses_unpublished_writes(void **state)
{
	(void)state;
	start(ROLE_WRITER);
	struct loss_call retire = command(LOSS_RETIRE, laptop);

	laptop->hold_seals = true;
	pair_edit(laptop, "f", contents(2));
	const uint64_t began_usec = desk->node->now;

	assert_int_equal(finish(desk, &retire), PERMIT_NONE);
	assert_int_equal(retire.report.refused, LOSS_UNPUBLISHED);
	assert_in_range(desk->node->now - began_usec, 40 * SECOND_USEC, 60 * SECOND_USEC);
	pair_seal_now(laptop);
	assert_int_equal(finish(desk, &retire), PERMIT_CHECKED);
	assert_int_equal(local_bytes(desk), contents(2).len);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		PAIR_STEPS_TEST(each_command_has_each_block_read_once, &p),
		PAIR_STEPS_TEST(a_write_ends_the_permit, &p),
		cmocka_unit_test(leave_refuses_a_file_that_comes_back),
		PAIR_STEPS_TEST(leave_ends_while_another_device_keeps_writing, &p),
		PAIR_STEPS_TEST(a_rebuild_ends_the_permit, &p),
		PAIR_STEPS_TEST(receipts_end_when_their_giver_goes, &p),
		cmocka_unit_test(a_keeper_that_goes_away_has_declined_nothing),
		PAIR_STEPS_TEST(only_one_of_two_holders_leaves, &p),
		PAIR_STEPS_TEST(retire_fetches_what_only_a_cache_has, &p),
		PAIR_STEPS_TEST(retire_fetches_what_a_keeper_only_caches, &p),
		cmocka_unit_test(retire_fetches_a_file_that_has_left_its_keeper),
		cmocka_unit_test(a_keeper_evicts_nothing_on_a_retiring_device_s_receipt),
		PAIR_STEPS_TEST(a_keeper_remembers_two_retiring_devices, &p),
		PAIR_STEPS_TEST(retire_fetches_again_after_an_eviction, &p),
		PAIR_STEPS_TEST(only_one_of_two_admins_retires, &p),
		PAIR_STEPS_TEST(retire_refuses_unpublished_writes, &p),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
