// SPDX-License-Identifier: MIT
/* test_holds.c - nothing expires ahead of its replacement.  B is the author, and A stays. */
#include "codec/features.h"
#include "codec/hlc.h"
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/parts/copies/node_loss.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/keeping/node_vouch.h"
#include "replica/parts/peers/node_import.h"
#include "replica/parts/time/node_clock.h"
#include "replica/retention/departure.h"
#include "replica/tree/query/past.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define KEEP_MS (2 * HOUR_MS)
#define CHUNKS 3
#define NOTE "a file that is inline in its record"

static struct pair p;
static uint64_t whole; /* the moment before B began the replacement */

static void pass(int64_t ms)
{
	for (int k = 0; k < 8; k++) {
		pair_run(&p);
		pair_wait(&p, (uint64_t)ms * 1000 / 8);
	}
	pair_run(&p);
}

static void settle(void)
{
	pass(240000);
}

static void expire(void)
{
	pass(4 * KEEP_MS);
}

/* Return contents that no earlier call has returned.  They last until the next call. */
static struct bytes fresh(void)
{
	static uint8_t data[CHUNKS * PAIR_CHUNK];
	static uint32_t number;

	for (size_t k = 0; k < CHUNKS; k++)
		memcpy(data + k * PAIR_CHUNK, &(uint32_t){++number}, sizeof(number));
	return BYTES_OF(data);
}

static void on_root(struct side *s, enum event_kind kind)
{
	OK(pair_step(s, &(struct event){.kind = kind, .hold = {.inode = INODE_ROOT, .yes = true}}));
	settle();
}

static void set_retention(struct side *s, int64_t keep_ms)
{
	s->config.keep_ms = keep_ms;
	node_collect_set_retention(s->node, keep_ms);
}

/* Restart a device without its index. */
static void restart(struct side *s)
{
	pair_unlink(&p);
	pair_stop(s);
	pair_start(s);
}

static uint64_t now(void)
{
	OK(pair_step(&p.a, &(struct event){.kind = EV_TICK}));
	const uint64_t moment = hlc_last_of_ms(node_clock_wall_ms(p.a.node));

	pair_wait(&p, 5 * SECOND_USEC);
	return moment;
}

/* Let B write some files, which A fetches.  "older" is deleted before the replacement begins. */
static void begin(bool a_keeps, bool b_keeps)
{
	pair_init_checkpoints(&p, ROLE_WRITER, UINT32_MAX);
	set_retention(&p.a, KEEP_MS);
	set_retention(&p.b, KEEP_MS);
	pair_link(&p);
	if (a_keeps)
		on_root(&p.a, EV_KEEP);
	if (b_keeps)
		on_root(&p.b, EV_KEEP);
	(void)pair_put(&p.b, "older", fresh());
	(void)pair_put(&p.b, "loose", fresh());
	(void)pair_put(&p.b, "archive", fresh());
	(void)pair_put(&p.b, "note", bytes_text(NOTE));
	settle();
	on_root(&p.a, EV_FETCH);
	whole = now();
}

/* Return true if a device has the name and all contents that a file had at a moment. */
static bool can_read(struct side *s, const char *name, uint64_t moment)
{
	struct past_version version = {0};
	struct past_entry entry;
	struct past_dir root;
	uint64_t local = 0;

	past_root(&root);
	if (past_lookup(s->node->view, &root, bytes_text(name), moment, &entry) ||
	    past_version(s->node->view, entry.inode, moment, &version))
		return false;
	OK(node_local_bytes(s->node, past_bytes(&version), &local));
	const bool is_complete = local && local == manifest_size(past_bytes(&version));

	past_version_fini(&version);
	return is_complete;
}

static void assert_held(struct side *s, bool expected)
{
	assert_int_equal(can_read(s, "loose", whole), expected);
	assert_int_equal(can_read(s, "note", whole), expected);
}

static struct collect_result collect(struct side *s, struct collect_request request)
{
	struct event ev = {.kind = EV_COLLECT, .collect.request = request};
	struct collect_report report;

	OK(pair_step(s, &ev));
	pair_run(&p);
	assert_true(node_collect_done(s->node, ev.collect.ticket));
	node_collect_answer(s->node, &report);
	return report.last;
}

static uint32_t reports(struct hold_report *ret_first)
{
	struct hold_report all[HOLD_REPORTS_MAX] = {0};

	(void)collect(&p.a, (struct collect_request){.older_than_ms = -1, .dry_run = true});
	const uint32_t count = node_collect_holds(p.a.node, all);

	*ret_first = all[0];
	return count;
}

enum workload { GZIP, REMOVE_WHILE_OPEN, APPEND, REPACK_TWICE, RESTART_BETWEEN, WORKLOADS };

/* Replace "loose" and "note" while B is offline.  Return the name of the replacement. */
static const char *replace(enum workload how)
{
	pair_unlink(&p);
	OK(pair_unlink_name(&p.b, "older"));
	settle();
	if (how == APPEND)
		pair_edit(&p.b, "archive", fresh());
	else if (how != REMOVE_WHILE_OPEN)
		(void)pair_put(&p.b, "pack", fresh());
	else
		OK(pair_make(&p.b, "pack", &(struct inode_id){0}));
	if (how == RESTART_BETWEEN)
		restart(&p.b);
	OK(pair_unlink_name(&p.b, "loose"));
	OK(pair_unlink_name(&p.b, "note"));
	if (how == REMOVE_WHILE_OPEN)
		pair_edit(&p.b, "pack", fresh());
	for (int k = 0; k < 2 && how == REPACK_TWICE; k++) {
		(void)pair_put(&p.b, "tmp", fresh());
		OK(pair_rename(&p.b, "tmp", "pack"));
	}
	settle();
	return how == APPEND ? "archive" : "pack";
}

/* Remove B's latest block from its index, so that nobody can fetch it until B restarts. */
static void withhold(void)
{
	struct step_key key;

	step_key_init(&key, TABLE_PIECE);
	step_key_raw(&key, p.b.pieces[p.b.pieces_count - 1].name.b, HASH_LEN);
	OK(kv_del(p.b.kv, step_key_view(&key)));
}

static void replace_without_upload(void)
{
	(void)replace(GZIP);
	withhold();
	pair_meet(&p.a, &p.b);
	settle();
}

/* Retire B as if it had confirmed that nothing is unsent, so that only its undelivered files can
 * cause a hold.  That is also so if its upload has lasted for more than three days. */
static void retire_author(void)
{
	struct member_record m = {.kind = MEMBER_RETIRE,
				  .subject = p.b.config.device.pub,
				  .vec = vector_unfold(log_applied(p.a.node->log))};
	auto_wr record = {0}, list = {0}, message = {0};

	pair_unlink(&p);
	OK(log_meant_tell(p.a.node->log, &m.vec));
	OK(departure_confirm(&m.vec));
	OK(roster_write(p.a.node->roster, &m, node_clock_wall_ms(p.a.node), &record));
	vector_unref(m.vec);
	wr_u32(&list, (uint32_t)record.len);
	wr_bytes(&list, wr_view(&record));
	wire_encode(&message,
		    &(struct wire_message){.type = WIRE_ROSTER, .roster = {1, wr_view(&list)}});
	OK(pair_step(&p.a, &(struct event){.kind = EV_ROSTER,
					   .peer = NODE_IMPORT_PEER,
					   .message.bytes = wr_view(&message)}));
}

/* Add so many files that each walk of the collector takes more than one step. */
static void lengthen_rounds(void)
{
	for (uint32_t k = 0; k < COLLECT_STEP_ROWS; k++) {
		char name[16];

		(void)snprintf(name, sizeof(name), "%u", k);
		OK(pair_make(&p.a, name, &(struct inode_id){0}));
	}
	settle();
}

static void deliver_one_message(void)
{
	for (int k = 0; !pair_run_one(&p); k++) {
		assert_true(k < 1000);
		pair_wait(&p, SECOND_USEC / 10);
	}
}

static void test_the_upload_may_be_cut_after_any_message(void **state)
{
	(void)state;
	for (enum workload how = 0; how < WORKLOADS; how++) {
		uint32_t at_risk = 0;

		for (uint32_t messages = 0, has_arrived = false; !has_arrived; messages++) {
			begin(true, true);
			const char *replacement = replace(how);

			pair_link(&p);
			for (uint32_t k = 0; k < messages; k++)
				deliver_one_message();
			const bool is_deleted =
				pair_lookup(&p.a, "note", &(struct shown){0}) != ERR_OK;

			has_arrived = is_deleted && can_read(&p.a, replacement, PAST_LATEST);
			at_risk += is_deleted && !has_arrived;
			retire_author();
			expire();
			assert_held(&p.a, !has_arrived);
			assert_false(is_deleted && can_read(&p.a, "older", whole));
			pair_fini(&p);
		}
		assert_true(at_risk >= CHUNKS);
	}
}

static void test_a_hold_outlasts_the_index_and_the_log(void **state)
{
	(void)state;
	begin(true, true);
	replace_without_upload();
	retire_author();
	expire();
	restart(&p.a);
	expire();
	assert_held(&p.a, true);
	pair_steps_checkpoint(&p);
	expire();
	assert_int_equal(node_floor_number(p.a.node), 1);
	restart(&p.a);
	expire();
	assert_held(&p.a, true);

	struct side *successor = pair_add(&p, "successor");

	set_retention(successor, KEEP_MS);
	pair_let_in(&p.a, successor, ROLE_WRITER);
	pair_steps_pass(&p, 5);
	on_root(successor, EV_KEEP);
	expire();
	assert_held(successor, true);
}

static void test_the_hourly_sweep_deletes_nothing_before_the_hold_is_found(void **state)
{
	(void)state;
	begin(true, false);
	lengthen_rounds();
	replace_without_upload();
	assert_false(holds_get(p.a.node->view, &p.b.config.device.pub, HOLD_UNDELIVERED,
			       &(struct hold){0}));
	pair_wait(&p, 2 * KEEP_MS * 1000);
	expire();
	assert_held(&p.a, true);
}

static void test_a_hold_ends_with_the_delivery(void **state)
{
	(void)state;
	begin(true, false);
	replace_without_upload();
	OK(pair_unlink_name(&p.a, "archive"));
	expire();
	assert_held(&p.a, true);
	assert_false(can_read(&p.a, "archive", whole)); /* another device has deleted it */
	assert_held(&p.b, false);
	restart(&p.b);
	pair_link(&p);
	expire();
	assert_held(&p.a, false);
}

static void test_removing_the_unreadable_file_ends_no_hold(void **state)
{
	(void)state;
	begin(true, false);
	replace_without_upload();
	retire_author();
	expire();
	OK(pair_unlink_name(&p.a, "pack"));
	(void)collect(&p.a, (struct collect_request){.trust_clock = true});
	assert_held(&p.a, true);
	expire();
	expire();
	assert_held(&p.a, true);
	(void)collect(&p.a, (struct collect_request){.older_than_ms = -1, .force = true});
	assert_held(&p.a, false);
	assert_int_equal(reports(&(struct hold_report){0}), 0);
}

static void test_held_versions_are_not_thinned(void **state)
{
	(void)state;
	for (int is_delivered = 0; is_delivered < 2; is_delivered++) {
		begin(true, false);
		set_retention(&p.a, 30 * DAY_MS);
		restart(&p.a); /* thinning begins */
		pair_edit(&p.b, "note", bytes_text("A"));
		whole = now();
		(void)pair_put(&p.b, "pack", fresh());
		if (!is_delivered)
			withhold();
		for (uint8_t k = 0; k < 15; k++) {
			pair_edit(&p.b, "note", (struct bytes){&k, 1});
			pass(8000);
		}
		pair_link(&p);
		settle();
		pass(10 * DAY_MS);
		assert_int_equal(can_read(&p.a, "note", whole), !is_delivered);
		pair_fini(&p);
	}
}

/* The keeper never has all files, but each one arrives in the end. */
static void test_the_history_of_a_busy_author_expires(void **state)
{
	char previous[] = "a", next[] = "a";
	uint64_t moments[6];

	(void)state;
	begin(true, false);
	for (size_t k = 0; k < ARRAY_LEN(moments); k++, previous[0] = next[0]++) {
		restart(&p.b);
		moments[k] = now();
		(void)pair_put(&p.b, next, fresh());
		withhold();
		pair_link(&p);
		settle();
		if (k)
			OK(pair_unlink_name(&p.b, previous));
		expire();
		for (size_t old = 0; old < k; old++)
			assert_int_equal(
				can_read(&p.a, (char[]){(char)('a' + old), 0}, moments[old + 1]),
				old + 1 == k);
	}
}

static void test_without_another_keeper_only_a_lost_author_causes_a_hold(void **state)
{
	(void)state;
	for (int k = 0; k < 4; k++) {
		const bool is_lost = k & 2;

		begin(false, k & 1);
		replace_without_upload();
		if (is_lost)
			retire_author();
		expire();
		assert_held(&p.a, is_lost);
		pair_fini(&p);
	}
}

static void test_a_cache_holds_until_a_keeper_has_the_file(void **state)
{
	(void)state;
	begin(false, true);
	struct side *keeper = pair_add(&p, "keeper");

	pair_let_in(&p.a, keeper, ROLE_WRITER);
	on_root(keeper, EV_KEEP);
	pair_meet(&p.a, &p.b);
	settle();
	(void)replace(GZIP);
	pair_link(&p);
	settle();
	node_collect_reclaim(p.a.node, UINT64_MAX);
	settle();
	assert_false(can_read(&p.a, "older", whole));
	pair_meet(&p.a, keeper);
	expire();
	assert_held(&p.a, true);
	(void)pair_connect(&p.b, keeper);
	(void)pair_connect(&p.b, &p.a); /* or its last deletions would stay */
	expire();
	assert_held(&p.a, false);
}

static void deliver_all_except_bundles(void)
{
	for (int seconds = 0; seconds < 10; seconds++) {
		while (p.queue_count) {
			p.a.deaf = p.queue->at[0] == WIRE_BUNDLE; /* the message type */
			(void)pair_run_one(&p);
		}
		pair_wait(&p, SECOND_USEC);
	}
}

/* The other keeper's promise no longer excludes the first pack, which a second one has replaced. */
static void test_a_promise_that_is_ahead_ends_no_hold(void **state)
{
	(void)state;
	begin(true, false);
	struct side *keeper = pair_add(&p, "keeper");

	pair_let_in(&p.a, keeper, ROLE_WRITER);
	on_root(keeper, EV_KEEP);
	pair_meet(&p.a, &p.b);
	replace_without_upload();
	expire();
	pair_unlink(&p);
	(void)pair_put(&p.b, "second", fresh());
	withhold();
	OK(pair_unlink_name(&p.b, "pack"));
	pair_meet(keeper, &p.b);
	expire();
	pair_meet(&p.a, keeper);
	deliver_all_except_bundles();
	pair_unlink(&p);
	OK(pair_lookup(&p.a, "pack", &(struct shown){0}));
	expire();
	assert_held(&p.a, true);
}

static void test_confirming_a_later_save_ends_no_hold(void **state)
{
	static uint8_t large[256 * PAIR_CHUNK];
	const uint64_t rate = 8 * (uint64_t)PAIR_CHUNK;

	(void)state;
	for (uint32_t at = 0; at < sizeof(large); at += PAIR_CHUNK)
		bytes_put_u32(large + at, ~at);
	begin(true, false);
	OK(pair_step(&p.b, &(struct event){.kind = EV_POLICY, .policy.up = {rate, rate}}));
	pair_edit(&p.b, replace(REMOVE_WHILE_OPEN), BYTES_OF(large));
	const struct inode_id thesis = pair_put(&p.b, "thesis", fresh());

	pair_link(&p);
	while (node_holds(p.b.node, thesis, &p.a.config.device.pub) != COPY_PROMISED)
		deliver_one_message();
	pair_unlink(&p);
	assert_false(can_read(&p.a, "pack", PAST_LATEST));
	expire();
	assert_held(&p.a, true);
}

static void test_only_force_gives_up_held_versions(void **state)
{
	(void)state;
	begin(true, false);
	replace_without_upload();
	const struct collect_result spared = collect(&p.a, (struct collect_request){0});

	assert_int_equal(spared.expired_held, 2);
	assert_int_equal(spared.bytes[COLLECT_UNDELIVERED] / PAIR_CHUNK, CHUNKS);
	(void)collect(&p.a, (struct collect_request){.force = true, .dry_run = true});
	(void)collect(&p.a, (struct collect_request){.older_than_ms = -1, .force = true});
	expire();
	assert_held(&p.a, true);
	assert_int_equal(collect(&p.a, (struct collect_request){.force = true}).freed_blocks,
			 CHUNKS);
	assert_held(&p.a, false);
	settle();
	OK(pair_unlink_name(&p.b, "archive")); /* the consent does not cover later deletions */
	expire();
	assert_true(can_read(&p.a, "archive", whole));
}

static void test_an_ordinary_upload_is_not_reported(void **state)
{
	struct hold_report report;

	(void)state;
	begin(true, false);
	replace_without_upload();
	assert_int_equal(reports(&report), 0);
	pair_unlink(&p);
	assert_int_equal(reports(&report), 1);
	assert_int_equal(report.deleted, 2);
	assert_false(report.is_overdue);
	whole = hlc_last_of_ms(report.whole_ms);
	assert_held(&p.a, true);
	assert_false(can_read(&p.a, "older", whole));
	pair_link(&p);
	pass(2 * DAY_MS);
	assert_int_equal(reports(&report), 1);
	assert_true(report.is_overdue);
}

static void test_the_reported_time_has_a_whole_state(void **state)
{
	struct past_version version = {0};
	struct hold_report report;
	struct inode_id unwritten;

	(void)state;
	begin(true, false);
	pair_unlink(&p);
	OK(pair_make(&p.b, "unwritten", &unwritten));
	pair_wait(&p, SECOND_USEC);
	/* All in one millisecond, and only "pack" is undelivered: */
	pair_edit(&p.b, "unwritten", bytes_text(NOTE));
	pair_edit(&p.b, "note", bytes_text("edited"));
	OK(pair_unlink_name(&p.b, "older"));
	(void)pair_put(&p.b, "pack", fresh());
	OK(pair_unlink_name(&p.b, "loose"));
	settle();
	withhold();
	pair_meet(&p.a, &p.b);
	settle();
	retire_author();
	expire();
	assert_int_equal(reports(&report), 1);
	whole = hlc_last_of_ms(report.whole_ms);
	assert_held(&p.a, true);
	assert_true(can_read(&p.a, "older", whole));
	assert_int_equal(past_version(p.a.node->view, unwritten, whole, &version), ERR_NOENT);
}

static void test_a_replacement_may_arrive_at_any_step_of_a_round(void **state)
{
	(void)state;
	for (uint32_t steps = 0, is_done = false; !is_done; steps++) {
		struct event ev = {.kind = EV_COLLECT};

		begin(true, false);
		lengthen_rounds();
		(void)replace(GZIP);
		withhold();
		OK(pair_step(&p.a, &ev));
		for (uint32_t k = 0; k < steps; k++)
			OK(pair_step(&p.a, &(struct event){.kind = EV_TICK}));
		is_done = node_collect_done(p.a.node, ev.collect.ticket);
		pair_link(&p);
		expire();
		assert_held(&p.a, true);
		pair_fini(&p);
	}
}

static void test_a_hold_begins_with_the_first_fragment_of_a_save(void **state)
{
	struct shown archive;

	(void)state;
	begin(true, false);
	OK(pair_lookup(&p.b, "archive", &archive));
	const uint64_t file = pair_open(&p.b, archive.id, true);

	OK(pair_truncate(&p.b, file, 0));
	OK(pair_write(&p.b, file, 0, fresh()));
	settle();
	OK(pair_unlink_name(&p.b, "loose"));
	OK(pair_unlink_name(&p.b, "note"));
	settle();
	pair_unlink(&p);
	OK(pair_write(&p.b, file, sizeof(uint8_t[CHUNKS][PAIR_CHUNK]), fresh()));
	OK(pair_close(&p.b, file, true));
	settle();
	withhold();
	pair_meet(&p.a, &p.b);
	settle();
	expire();
	assert_held(&p.a, true);
}

/* ---- the last days of an absent device ---- */

/* Let B delete "older", and six days later "loose" and "note".  No file is undelivered. */
static void delete_in_last_days(void)
{
	begin(true, false);
	set_retention(&p.a, 30 * DAY_MS);
	OK(pair_unlink_name(&p.b, "older"));
	pass(6 * DAY_MS);
	OK(pair_unlink_name(&p.b, "loose"));
	OK(pair_unlink_name(&p.b, "note"));
	pass(2 * DAY_MS);
}

/* Run the check of "leave" or "retire" on a device, and then let it retire B. */
static void retire_after_check(struct side *by, bool has_sent_all)
{
	struct loss_call call = {.ticket = 1,
				 .command = by == &p.b ? LOSS_LEAVE : LOSS_RETIRE,
				 .subject = p.b.config.device.pub,
				 .has_sent_all = has_sent_all,
				 .room = UINT64_MAX};

	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 20);
	node_vouch_set_leaving(by->node, true);
	for (int k = 0; pair_step(by, &(struct event){.kind = EV_LOSS, .loss = &call}); k++) {
		assert_true(k < 10000);
		pair_run(&p);
		pair_wait(&p, SECOND_USEC / 100);
	}
	assert_int_equal(call.report.outcome, LOSS_ACCEPTABLE);
	pair_steps_admit(by, MEMBER_RETIRE, &p.b);
	pair_run(&p);
}

static void test_the_last_deletions_stay_unless_the_device_confirms(void **state)
{
	enum {
		PRESENT,
		RETURNED,
		LEFT,
		RETIRED_AFTER_CHECK, /* they stay from here on: */
		ABSENT,
		RETIRED,
		REVOKED,
		LEFT_WITH_UNSENT,
		LEFT_AND_REVOKED,
		CASES
	};

	(void)state;
	for (int how = 0; how < CASES; how++) {
		delete_in_last_days();
		if (how == LEFT || how == LEFT_WITH_UNSENT || how == LEFT_AND_REVOKED)
			retire_after_check(&p.b, how != LEFT_WITH_UNSENT);
		if (how == RETIRED_AFTER_CHECK)
			retire_after_check(&p.a, true);
		if (how != PRESENT)
			pair_unlink(&p);
		pass(10 * DAY_MS);
		if (how == RETIRED)
			pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
		if (how == REVOKED || how == LEFT_AND_REVOKED)
			pair_steps_admit(&p.a, MEMBER_REMOVE, &p.b);
		pass(30 * DAY_MS);
		if (how == RETURNED) {
			pair_link(&p);
			pass(DAY_MS);
		}
		expire();
		assert_held(&p.a, how >= ABSENT);
		assert_false(can_read(&p.a, "older", whole));
		pair_fini(&p);
	}
}

static void test_the_last_deletions_outlast_the_index_the_log_and_the_keeper(void **state)
{
	(void)state;
	delete_in_last_days();
	pair_unlink(&p);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	restart(&p.a);
	pass(40 * DAY_MS);
	pair_steps_checkpoint(&p);
	restart(&p.a);
	expire();
	assert_held(&p.a, true);
	assert_false(can_read(&p.a, "older", whole));

	struct side *successor = pair_add(&p, "successor");

	set_retention(successor, KEEP_MS);
	pair_let_in(&p.a, successor, ROLE_WRITER);
	pair_steps_pass(&p, 5);
	on_root(successor, EV_KEEP);
	expire();
	assert_held(successor, true);
}

static void test_only_force_erases_the_last_deletions_of_a_lost_device(void **state)
{
	(void)state;
	for (int is_lost = 0; is_lost < 2; is_lost++) {
		delete_in_last_days();
		pair_unlink(&p);
		if (is_lost)
			pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
		const struct collect_result result = collect(&p.a, (struct collect_request){0});

		assert_int_equal(result.expired_held, is_lost ? 2 : 0);
		assert_int_equal(result.bytes[COLLECT_LAST_DELETED] / PAIR_CHUNK, is_lost * CHUNKS);
		assert_held(&p.a, is_lost);
		(void)collect(&p.a, (struct collect_request){.force = true});
		assert_held(&p.a, false);
		pair_fini(&p);
	}
}

/* ---- full keepers ---- */

#define KEEP_FREE (UINT64_C(1) << 30)

/* Tell a device that its free space is so far below keep_free. */
static void fill_disk(struct side *s, uint64_t deficit, uint64_t backlog)
{
	const struct cache_policy policy = {
		.keep_free = KEEP_FREE, .backlog = backlog, .usage.available = KEEP_FREE - deficit};

	OK(pair_step(s, &(struct event){.kind = EV_POLICY, .policy.cache = policy}));
}

static void clear_disk(struct side *s)
{
	OK(pair_step(s, &(struct event){.kind = EV_POLICY}));
}

/* Let B write a file of one chunk, and then delete "loose", which has several. */
static void replace_by_small_file(void)
{
	(void)pair_put(&p.b, "small", (struct bytes){fresh().at, PAIR_CHUNK});
	OK(pair_unlink_name(&p.b, "loose"));
}

static void test_a_full_keeper_releases_a_hold_only_in_exchange_for_a_file(void **state)
{
	enum { FITS, OFFLINE, NO_ROOM, BUCKET, NOT_EXPIRED, CASES };

	(void)state;
	for (int how = 0; how < CASES; how++) {
		begin(true, false);
		if (how == NOT_EXPIRED)
			set_retention(&p.a, 30 * DAY_MS);
		fill_disk(&p.a, how == NO_ROOM ? (CHUNKS - 1) * PAIR_CHUNK + 1000 : 0,
			  how == BUCKET);
		replace_by_small_file();
		settle();
		if (how == OFFLINE)
			pair_unlink(&p);
		pass(3 * DAY_MS);
		assert_int_equal(can_read(&p.a, "loose", whole), how != FITS);
		pair_fini(&p);
	}
}

static void test_a_full_keeper_warns_for_a_day_first(void **state)
{
	(void)state;
	begin(true, false);
	set_retention(&p.a, 2 * DAY_MS);
	replace_without_upload();
	pass(5 * DAY_MS);
	for (int k = 0; k < 2; k++) { /* each lack of space has its own period */
		clear_disk(&p.a);
		pass(2 * DAY_MS);
		fill_disk(&p.a, 0, 0);
		(void)pair_put(&p.b, k ? "second" : "first",
			       (struct bytes){fresh().at, PAIR_CHUNK});
		settle();
		pass(DAY_MS - HOUR_MS);
		assert_held(&p.a, true);
	}
	pass(3 * HOUR_MS);
	assert_held(&p.a, false);
}

static void test_a_full_keeper_never_releases_a_last_readable_version(void **state)
{
	(void)state;
	begin(true, false);
	fill_disk(&p.a, 0, 0);
	pair_edit(&p.b, "archive", fresh());
	replace_by_small_file();
	pass(3 * DAY_MS);
	assert_false(can_read(&p.a, "loose", whole));
	assert_true(can_read(&p.a, "archive", whole));
}

static void test_a_full_keeper_releases_a_lost_device_s_deletions_last(void **state)
{
	(void)state;
	begin(true, false);
	struct side *other = pair_add(&p, "other");

	OK(pair_unlink_name(&p.b, "loose"));
	OK(pair_unlink_name(&p.b, "note"));
	settle();
	pair_let_in(&p.a, other, ROLE_WRITER);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	expire();
	fill_disk(&p.a, 0, 0);
	(void)pair_put(other, "small", (struct bytes){fresh().at, PAIR_CHUNK});
	OK(pair_unlink_name(other, "archive"));
	for (int k = 0; can_read(&p.a, "archive", whole); k++) {
		assert_true(k < 10);
		pass(HOUR_MS);
	}
	assert_held(&p.a, true);
	expire(); /* it is still full */
	assert_held(&p.a, false);
}

static void test_members_release_holds_for_a_full_helper(void **state)
{
	const struct cache_policy tiny = {.size = 1, .usage.stored = 1 << 20};

	(void)state;
	for (int is_full = 0; is_full < 2; is_full++) {
		begin(false, false);
		struct side *helper = pair_add(&p, "helper");

		pair_let_in(&p.a, helper, ROLE_HELPER);
		OK(pair_step(&p.a, &(struct event){.kind = EV_KEEP_HELPER,
						   .hold = {.helper = helper->config.device.pub,
							    .yes = true}}));
		(void)pair_connect(&p.a, &p.b);
		settle();
		if (is_full)
			OK(pair_step(helper,
				     &(struct event){.kind = EV_POLICY, .policy.cache = tiny}));
		else
			pair_unlink(&p);
		(void)pair_put(&p.a, "small", (struct bytes){fresh().at, PAIR_CHUNK});
		OK(pair_unlink_name(&p.a, "loose"));
		for (int k = 0; is_full && k < 2; k++) { /* it finds nothing to evict */
			settle();
			OK(pair_step(helper,
				     &(struct event){.kind = EV_POLICY, .policy.cache = tiny}));
		}
		pass(3 * DAY_MS);
		assert_int_equal(can_read(&p.a, "loose", whole), !is_full);
		pair_fini(&p);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_upload_may_be_cut_after_any_message),
		PAIR_STEPS_TEST(test_a_hold_outlasts_the_index_and_the_log, &p),
		PAIR_STEPS_TEST(test_the_hourly_sweep_deletes_nothing_before_the_hold_is_found, &p),
		PAIR_STEPS_TEST(test_a_hold_ends_with_the_delivery, &p),
		PAIR_STEPS_TEST(test_removing_the_unreadable_file_ends_no_hold, &p),
		cmocka_unit_test(test_held_versions_are_not_thinned),
		PAIR_STEPS_TEST(test_the_history_of_a_busy_author_expires, &p),
		cmocka_unit_test(test_without_another_keeper_only_a_lost_author_causes_a_hold),
		PAIR_STEPS_TEST(test_a_cache_holds_until_a_keeper_has_the_file, &p),
		PAIR_STEPS_TEST(test_a_promise_that_is_ahead_ends_no_hold, &p),
		PAIR_STEPS_TEST(test_confirming_a_later_save_ends_no_hold, &p),
		PAIR_STEPS_TEST(test_only_force_gives_up_held_versions, &p),
		PAIR_STEPS_TEST(test_an_ordinary_upload_is_not_reported, &p),
		PAIR_STEPS_TEST(test_the_reported_time_has_a_whole_state, &p),
		cmocka_unit_test(test_a_replacement_may_arrive_at_any_step_of_a_round),
		PAIR_STEPS_TEST(test_a_hold_begins_with_the_first_fragment_of_a_save, &p),
		cmocka_unit_test(test_the_last_deletions_stay_unless_the_device_confirms),
		PAIR_STEPS_TEST(test_the_last_deletions_outlast_the_index_the_log_and_the_keeper,
				&p),
		cmocka_unit_test(test_only_force_erases_the_last_deletions_of_a_lost_device),
		PAIR_STEPS_TEST(test_a_full_keeper_releases_a_lost_device_s_deletions_last, &p),
		cmocka_unit_test(test_a_full_keeper_releases_a_hold_only_in_exchange_for_a_file),
		PAIR_STEPS_TEST(test_a_full_keeper_warns_for_a_day_first, &p),
		PAIR_STEPS_TEST(test_a_full_keeper_never_releases_a_last_readable_version, &p),
		cmocka_unit_test(test_members_release_holds_for_a_full_helper),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
