// SPDX-License-Identifier: MIT
/* test_full_history.c - a job's checkpoints fill a disk.  A is the NAS, and B the workstation. */
#include "codec/features.h"
#include "codec/manifest.h"
#include "codec/thinning_wire.h"
#include "pair.h"
#include "replica/node_impl.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/gc/node_exposure.h"
#include "replica/parts/gc/node_late.h"
#include "replica/parts/gc/node_thin_early.h"
#include "replica/parts/replay/node_compact.h"
#include "replica/parts/time/node_clock.h"
#include "replica/parts/time/node_thin.h"
#include "replica/retention/cache.h"
#include "replica/tree/query/past.h"
#include "replica/tree/view/thin_marks.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)

constexpr uint32_t FILE_BYTES = PAIR_CHUNK;
constexpr uint64_t KEEP_FREE = UINT64_C(1) << 30;
constexpr uint64_t ROOMY = 100 * KEEP_FREE;
constexpr uint64_t OLD_FEATURES = FEATURES_ANNOUNCED & ~FEATURE_THINNING;
constexpr uint32_t SAVES_MAX = 30;

enum way { IN_PLACE, BY_RENAME, WAYS };

static struct pair p;
static struct side *const nas = &p.a, *const workstation = &p.b, *laptop;
static uint32_t saves;
static struct wr manifests[SAVES_MAX];

static void pass(int64_t ms)
{
	for (int k = 0; k < 8; k++) {
		pair_run(&p);
		pair_wait(&p, (uint64_t)ms * 1000 / 8);
	}
	pair_run(&p);
}

static struct bytes fresh(void)
{
	static uint8_t data[FILE_BYTES];
	static uint32_t number;

	memcpy(data, &(uint32_t){++number}, sizeof(number));
	return BYTES_OF(data);
}

/* Open a session, in which y has certain features. */
static uint64_t connect_with(struct side *x, struct side *y, uint64_t features)
{
	const uint64_t session = pair_connect(x, y);

	OK(pair_step(x,
		     &(struct event){.kind = EV_FEATURES, .peer = session, .features = features}));
	OK(pair_step(y, &(struct event){.kind = EV_FEATURES,
					.peer = session,
					.features = FEATURES_ANNOUNCED}));
	return session;
}

static void set_free_space(struct side *s, uint64_t available)
{
	OK(pair_step(s, &(struct event){.kind = EV_POLICY,
					.policy.cache = {.keep_free = KEEP_FREE,
							 .usage.available = available}}));
}

static void restart(struct side *s)
{
	pair_stop(s);
	s->config.keep_ms = 30 * DAY_MS;
	s->config.thin_early_bytes = FILE_BYTES;
	pair_start(s);
}

static void restart_with_index(struct side *s)
{
	node_free(s->node);
	s->config.seed[0]++;
	s->node = pair_replay(s, s->frames_count, s->frames_count, s->kv);
	OK(pair_step(s, &(struct event){.kind = EV_START}));
}

static void keep(struct side *s)
{
	OK(pair_step(s, &(struct event){.kind = EV_KEEP, .hold = {INODE_ROOT, true}}));
	pass(MINUTE_MS);
}

static void pass_until(int64_t period_ms, int64_t offset_ms)
{
	OK(pair_step(nas, &(struct event){.kind = EV_TICK}));
	pass(period_ms - (node_clock_wall_ms(nas->node) - offset_ms) % period_ms);
}

/* Connect the NAS and the workstation at 01:05.  A laptop with these features has met the NAS. */
static uint64_t begin(uint64_t laptop_features)
{
	pair_init_checkpoints(&p, ROLE_WRITER, UINT32_MAX);
	laptop = laptop_features ? pair_add(&p, "laptop") : nullptr;
	if (laptop)
		pair_let_in(nas, laptop, ROLE_WRITER);
	pair_unlink(&p);
	restart(nas);
	restart(workstation);
	const uint64_t session = connect_with(nas, workstation, FEATURES_ANNOUNCED);
	const uint64_t visit = laptop ? connect_with(nas, laptop, laptop_features) : 0;

	keep(nas);
	if (visit)
		pair_disconnect(&p, visit);
	pass_until(DAY_MS, HOUR_MS + 5 * MINUTE_MS);
	for (saves = SAVES_MAX; saves > 0; saves--)
		wr_reset(&manifests[saves - 1]);
	return session;
}

static void end(void)
{
	for (uint32_t k = 0; k < SAVES_MAX; k++)
		wr_fini(&manifests[k]);
	pair_fini(&p);
}

static void save_on(struct side *s, enum way way, uint32_t count)
{
	for (struct shown entry; count > 0; count--) {
		struct view_attr attr;

		if (way == IN_PLACE && !pair_lookup(s, "last", &entry)) {
			pair_edit(s, "last", fresh());
		} else {
			(void)pair_put(s, "tmp", fresh());
			OK(pair_rename(s, "tmp", "last"));
		}
		pass(8000);
		OK(pair_lookup(s, "last", &entry));
		OK(view_stat(s->node->view, entry.id, &attr));
		assert_true(saves < SAVES_MAX);
		wr_bytes(&manifests[saves++], attr.content);
	}
}

static void save(enum way way, uint32_t count)
{
	save_on(workstation, way, count);
}

/* Fill the NAS's disk so that so many saves must go before it can take a new file. */
static void fill_nas(uint32_t saves_needed, int64_t for_ms)
{
	pass(MINUTE_MS);
	set_free_space(nas, KEEP_FREE - (saves_needed - 1) * (uint64_t)FILE_BYTES);
	(void)pair_put(workstation, "thesis", fresh());
	pass(40000);
	pass(for_ms);
}

/* Check the saves that a device stores: '#' for each that it has, and '.' for the others. */
static void expect(struct side *s, const char *stored)
{
	char found[SAVES_MAX + 1] = {};

	for (uint32_t k = 0; k < saves; k++) {
		uint64_t local = 0;

		OK(node_local_bytes(s->node, wr_view(&manifests[k]), &local));
		found[k] = local == FILE_BYTES ? '#' : '.';
	}
	assert_string_equal(found, stored);
}

static uint32_t count_listed(struct side *s)
{
	struct past_versions list = {};
	struct past_dir root;

	past_root(&root);
	OK(past_versions(s->node->view, &root, bytes_text("last"), &list));
	const uint32_t count = list.count;

	past_versions_fini(&list);
	return count;
}

static void expect_file(const struct history_costs_top *top, uint32_t k, const char *path,
			uint64_t versions)
{
	char found[64];

	assert_true(k < top->count);
	assert_true(history_costs_path(nas->node->view, &top->at[k], found, sizeof(found)));
	assert_string_equal(found, path);
	assert_int_equal(top->at[k].versions, versions);
	assert_in_range(top->at[k].bytes, versions * FILE_BYTES, versions * (FILE_BYTES + 999));
}

/* ---- thinning early ---- */

static void test_only_as_much_goes_as_is_needed_and_a_new_index_agrees(void **)
{
	for (enum way way = 0; way < WAYS; way++) {
		struct history_costs_top losses;
		const uint64_t session = begin(0);

		save(way, 16);
		fill_nas(1, 0);
		expect(nas, "..##############");
		assert_int_equal(count_listed(nas), 14);
		assert_true(node_thin_early_losses(nas->node, &losses) > 0);
		expect_file(&losses, 0, "last", 2);
		pair_disconnect(&p, session);
		restart(nas);
		assert_int_equal(count_listed(nas), 14);
		assert_int_equal(count_listed(workstation), 16);
		end();
	}
}

static void test_nothing_goes_unless_that_is_enough(void **)
{
	for (uint32_t needed = 5; needed <= 6; needed++) {
		(void)begin(0);
		save(BY_RENAME, 16);
		fill_nas(needed, 10 * MINUTE_MS);
		expect(nas, needed == 5 ? ".....###########" : "################");
		end();
	}
}

/* Let time pass, and count the seconds in which the workstation is told that the NAS is full. */
static uint32_t count_full_seconds(uint32_t seconds)
{
	const struct device_id *keeper = &nas->config.device.pub;
	uint32_t count = 0;

	for (; seconds > 0; seconds--) {
		pass(1000);
		count += keepers_contact(workstation->node->keepers, keeper)->store == STORE_FULL;
	}
	return count;
}

static void add_file_to_full_nas(const char *name, uint32_t saves_needed)
{
	pass(MINUTE_MS);
	set_free_space(nas, KEEP_FREE - (saves_needed - 1) * (uint64_t)FILE_BYTES);
	(void)pair_put(workstation, name, fresh());
	pass(2000);
	set_free_space(nas, KEEP_FREE - (saves_needed - 1) * (uint64_t)FILE_BYTES);
}

static void test_a_keeper_is_not_called_full_while_thinning_makes_space(void **)
{
	(void)begin(0);
	save(BY_RENAME, 18);
	add_file_to_full_nas("thesis", 1);
	(void)count_full_seconds(10); /* The first time, only a survey shows that thinning helps. */
	expect(nas, "..################");
	assert_int_equal(count_full_seconds(30), 0);
	set_free_space(nas, ROOMY);

	add_file_to_full_nas("paper", 1);
	assert_int_equal(count_full_seconds(40), 0);
	expect(nas, "....##############");
	set_free_space(nas, ROOMY);

	add_file_to_full_nas("film", 10); /* All its history is not enough. */
	(void)count_full_seconds(10);
	assert_int_equal(count_full_seconds(200), 200);
	end();
}

static void test_a_keeper_is_called_full_if_the_space_does_not_come(void **)
{
	(void)begin(0);
	save(BY_RENAME, 13);
	add_file_to_full_nas("thesis", 1);
	(void)count_full_seconds(75);
	expect(nas, "..###########");
	assert_int_equal(count_full_seconds(200), 200);
	end();
}

static void test_the_manifest_nodes_of_the_waiting_files_are_fetched_first(void **)
{
	static uint8_t thesis[(MANIFEST_ROOT_MAX + 1) * FILE_BYTES];

	(void)begin(0);
	save(BY_RENAME, SAVES_MAX);
	for (size_t at = 0; at < sizeof(thesis); at += FILE_BYTES)
		memcpy(thesis + at, fresh().at, FILE_BYTES);
	set_free_space(nas, KEEP_FREE);
	(void)pair_put(workstation, "thesis", BYTES_OF(thesis));
	pass(2 * MINUTE_MS);
	expect(nas, "...................###########");
	end();
}

static void test_the_last_version_of_an_hour_goes_last_and_midnight_stays(void **)
{
	for (uint32_t needed = 2; needed <= 3; needed++) {
		(void)begin(0);
		save(IN_PLACE, 1);
		pass_until(DAY_MS, MINUTE_MS);
		save(IN_PLACE, 2);
		pass_until(HOUR_MS, MINUTE_MS);
		save(IN_PLACE, 12);
		fill_nas(needed, 0);
		expect(nas, needed == 2 ? "#.#.###########" : "#...###########");
		end();
	}
}

static void test_deletions_and_overwrites_of_another_device_stay(void **)
{
	(void)begin(0);
	save_on(nas, IN_PLACE, 1);
	save(IN_PLACE, 12);
	OK(pair_unlink_name(workstation, "last"));
	fill_nas(1, 10 * MINUTE_MS);
	expect(nas, "#.###########");
	end();
}

/* ---- members that are away ---- */

static void test_what_may_have_reached_an_absent_member_stays(void **)
{
	enum { NOT_SENT, SENT_BY_NAS, SENT_BY_AUTHOR, AUTHOR_RESTARTS, CASES };

	for (int k = 0; k < CASES * WAYS; k++) {
		const int how = k / WAYS;
		const enum way way = k % WAYS;
		const uint64_t session = begin(FEATURES_ANNOUNCED);

		save(way, 2);
		if (how == SENT_BY_NAS || how == SENT_BY_AUTHOR) { /* It does not acknowledge. */
			const uint64_t visit = connect_with(how == SENT_BY_NAS ? nas : workstation,
							    laptop, FEATURES_ANNOUNCED);

			pair_disconnect(&p, visit);
		} else if (how == AUTHOR_RESTARTS) {
			pair_disconnect(&p, session);
			restart(workstation);
			(void)connect_with(nas, workstation, FEATURES_ANNOUNCED);
		}
		save(way, 14);
		fill_nas(1, 10 * MINUTE_MS);
		expect(nas, how == NOT_SENT ? ".....###########" : "##...###########");
		end();
	}
}

/* Let the NAS measure a disk that has all saves, and this much room. */
static void measure(uint64_t room)
{
	const struct cache_usage usage = {.stored = saves * (uint64_t)FILE_BYTES,
					  .available = KEEP_FREE + room};

	OK(pair_step(nas,
		     &(struct event){.kind = EV_POLICY,
				     .policy.cache = {.keep_free = KEEP_FREE, .usage = usage}}));
}

static void save_and_measure(enum way way, uint32_t count, uint64_t room)
{
	for (; count > 0; count--) {
		save(way, 1);
		measure(room);
		pass(2000);
	}
}

enum interruption { NAS_RESTARTS, WORKSTATION_RESTARTS, LINE_BREAKS, LAPTOP_VISITS, INTERRUPTIONS };

static uint64_t interrupt(uint64_t session, enum interruption how)
{
	if (how == LAPTOP_VISITS) { /* It does not acknowledge. */
		pair_disconnect(&p, connect_with(workstation, laptop, FEATURES_ANNOUNCED));
		return session;
	}
	pair_disconnect(&p, session);
	if (how != LINE_BREAKS)
		restart_with_index(how == NAS_RESTARTS ? nas : workstation);
	return connect_with(nas, workstation, FEATURES_ANNOUNCED);
}

constexpr uint64_t SMALL_ROOM = CACHE_BLOCK_BYTES + 12 * FILE_BYTES;

static void test_an_interruption_keeps_only_the_version_that_was_current(void **)
{
	for (int k = 0; k < INTERRUPTIONS * WAYS; k++) {
		const enum way way = k % WAYS;
		uint64_t session = begin(FEATURES_ANNOUNCED);

		for (int run = 0; run < 2; run++) {
			save_and_measure(way, 4, SMALL_ROOM);
			session = interrupt(session, k / WAYS);
		}
		set_free_space(nas, ROOMY);
		save(way, 13);
		fill_nas(8, 0);
		expect(nas, "...#...#..###########");
		end();
	}
}

/* After a rebuild, the bundles of a log may have other numbers. */
static void test_a_rebuild_ends_the_clearances(void **)
{
	const uint64_t session = begin(FEATURES_ANNOUNCED);

	save_and_measure(IN_PLACE, 4, SMALL_ROOM);
	OK(node_exposure_part.rebuilt(nas->node));
	(void)interrupt(session, NAS_RESTARTS);
	save(IN_PLACE, 13);
	fill_nas(1, 10 * MINUTE_MS);
	expect(nas, "####..###########");
	end();
}

static void test_a_version_that_a_present_member_has_open_is_not_cleared(void **)
{
	const uint64_t session = begin(FEATURES_ANNOUNCED);
	struct event open = {.kind = EV_OPEN, .open.write = true};
	struct side *const desktop = pair_add(&p, "desktop");
	struct shown entry;

	pair_let_in(nas, desktop, ROLE_WRITER);
	pair_unlink(&p);
	pair_disconnect(&p, session);
	(void)connect_with(nas, workstation, FEATURES_ANNOUNCED);
	const uint64_t visit = connect_with(nas, desktop, FEATURES_ANNOUNCED);

	save_and_measure(IN_PLACE, 3, SMALL_ROOM);
	OK(pair_lookup(desktop, "last", &entry));
	open.open.inode = entry.id;
	OK(pair_step(desktop, &open));
	save_and_measure(IN_PLACE, 3, SMALL_ROOM);
	pair_disconnect(&p, visit);
	set_free_space(nas, ROOMY);
	save(IN_PLACE, 12);
	fill_nas(2, 10 * MINUTE_MS);
	expect(nas, "..####.###########");
	end();
}

static void test_an_acknowledgement_without_an_answer_clears_nothing(void **)
{
	struct thin_notice notice;
	const uint64_t session = begin(FEATURES_ANNOUNCED);

	measure(SMALL_ROOM);
	save_on(nas, IN_PLACE, 4);
	pair_disconnect(&p, connect_with(workstation, laptop, FEATURES_ANNOUNCED));
	pass(MINUTE_MS);
	measure(SMALL_ROOM);
	for (int k = 0; k < 10000 && !node_exposure_is_waiting(nas->node); k++)
		pair_wait(&p, 1000);
	assert_int_equal(thin_marks_list_notices(nas->node->view, &notice, 1), 1);
	pair_forget(&p); /* The question is lost. */
	(void)interrupt(session, NAS_RESTARTS);
	save_on(nas, IN_PLACE, 13);
	fill_nas(1, 10 * MINUTE_MS);
	expect(nas, "####..###########");
	end();
}

static void test_notices_are_sent_ahead_only_for_history_that_threatens_the_disk(void **)
{
	enum { SMALL_DISK, LARGE_DISK, NEW_FILES, DELETED_FILES, NOBODY_AWAY, CASES };

	for (int how = 0; how < CASES; how++) {
		const uint64_t room =
			how == LARGE_DISK ? ROOMY : CACHE_BLOCK_BYTES + 32 * FILE_BYTES;
		struct thin_notice notice;

		(void)begin(how == NOBODY_AWAY ? 0 : FEATURES_ANNOUNCED);
		save(BY_RENAME, 1); /* One replaced version is too little. */
		for (char name[] = "a"; name[0] < 'i'; name[0]++) {
			save_and_measure(BY_RENAME, 1, room);
			if (how == NEW_FILES)
				OK(pair_rename(workstation, "last", name));
			if (how == DELETED_FILES)
				OK(pair_unlink_name(workstation, "last"));
		}
		assert_int_equal(thin_marks_list_notices(workstation->node->view, &notice, 1),
				 how == SMALL_DISK);
		end();
	}
}

static void test_nothing_goes_past_an_old_or_silent_member(void **)
{
	enum { OLD_LAPTOP, OLD_AUTHOR, SILENT_LAPTOP, LAPTOP_AT_AUTHOR, CASES };

	for (int how = 0; how < CASES; how++) {
		const uint64_t session =
			begin(how == OLD_LAPTOP ? OLD_FEATURES : FEATURES_ANNOUNCED);

		if (how == OLD_AUTHOR) {
			pair_disconnect(&p, session);
			(void)connect_with(nas, workstation, OLD_FEATURES);
		}
		if (how == SILENT_LAPTOP || how == LAPTOP_AT_AUTHOR) {
			(void)connect_with(how == SILENT_LAPTOP ? nas : workstation, laptop,
					   FEATURES_ANNOUNCED);
			pass(MINUTE_MS);
			laptop->deaf = true;
		}
		save(BY_RENAME, 16);
		fill_nas(1, 10 * MINUTE_MS);
		expect(nas, "################");
		end();
	}
}

static enum err try_to_change(struct side *s, enum way way)
{
	struct event open = {.kind = EV_OPEN, .open.write = true};
	struct shown entry;

	if (way == BY_RENAME)
		return pair_rename(s, "last", "best");
	OK(pair_lookup(s, "last", &entry));
	open.open.inode = entry.id;
	return pair_step(s, &open);
}

static void test_a_returning_member_changes_no_thinned_version(void **)
{
	for (enum way way = 0; way < WAYS; way++) {
		struct shown entry;

		(void)begin(FEATURES_ANNOUNCED);
		save(way, 16);
		fill_nas(1, 10 * MINUTE_MS);
		(void)pair_put(laptop, "notes", fresh());
		const uint64_t visit = connect_with(workstation, laptop, FEATURES_ANNOUNCED);

		for (int k = 0; k < 10000 && pair_lookup(laptop, "last", &entry); k++)
			if (!pair_run_one(&p))
				pair_wait(&p, 10000);
		pair_disconnect(&p, visit);
		pair_forget(&p);
		assert_int_equal(try_to_change(laptop, way), ERR_UNREACHABLE);
		restart(laptop);
		assert_int_equal(try_to_change(laptop, way), ERR_UNREACHABLE);
		OK(pair_rename(laptop, "notes", "letter"));
		(void)connect_with(nas, laptop, FEATURES_ANNOUNCED);
		pass(MINUTE_MS);
		assert_false(node_late_is_catching_up(laptop->node));
		OK(try_to_change(laptop, way));
		end();
	}
}

static void test_a_false_notice_ends_with_a_later_acknowledgement(void **)
{
	const uint64_t session = begin(0);
	struct wr body = {};

	save(IN_PLACE, 1);
	const struct thinning_wire lie = {
		.kind = THINNING_NOTICES,
		.vector = vector_new(&(struct where){log_current(workstation->node->log), 999}, 1)};

	thinning_wire_encode(&body, &lie);
	OK(pair_step(nas,
		     &(struct event){.kind = EV_HISTORY, .peer = session, .body = wr_view(&body)}));
	vector_unref(lie.vector);
	wr_fini(&body);
	save(IN_PLACE, 1);
	assert_true(node_late_is_catching_up(nas->node));
	pass(2 * HOUR_MS);
	save(IN_PLACE, 1);
	pass(MINUTE_MS);
	assert_false(node_late_is_catching_up(nas->node));
	end();
}

/* Release 0.11.0 replays every J_THIN as a state, so each must be valid as one, and the last right.
 */
static void test_the_journal_stays_readable_for_the_previous_release(void **)
{
	struct thin_state live, last = {};
	uint32_t needed = 0;

	(void)begin(FEATURES_ANNOUNCED);
	save(BY_RENAME, 16);
	fill_nas(1, 0);
	assert_true(thin_get_state(nas->node->view, &live));
	for (const struct pair_frame *f = nas->frames; f < nas->frames + nas->frames_count; f++) {
		struct rd r = rd_of((struct bytes){nas->journal.at + f->at, f->len});

		for (struct compact_entry entry; rd_left(&r);) {
			OK(node_compact_next_entry(&r, f->at + f->len, &entry));
			if (entry.kind != J_THIN)
				continue;
			struct rd body = rd_of(entry.body);

			last.first_t = rd_u64(&body);
			last.horizon_ms = (int64_t)rd_u64(&body);
			last.horizon_t = rd_u64(&body);
			assert_true(rd_done(&body) && last.horizon_ms >= 0);
			needed += last.horizon_ms % 2 && node_thin_part.needs(nas->node, &entry);
		}
		assert_int_equal(last.horizon_ms % HOUR_MS, 0);
	}
	assert_memory_equal(&last, &live, sizeof(live));
	assert_int_equal(needed, 3); /* A compaction keeps the notice and both marks. */
	end();
}

/* ---- a keeper's own history ---- */

static void test_own_history_yields_when_keep_free_needs_the_space(void **)
{
	static const struct {
		uint64_t available, on_nas;
		const char *stored;
	} rows[] = {
		{KEEP_FREE, ROOMY, "####"},
		{KEEP_FREE - 1, ROOMY, "...#"},
		{KEEP_FREE - 1, KEEP_FREE, "####"},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		(void)begin(0);
		keep(workstation);
		save(BY_RENAME, 4);
		set_free_space(nas, rows[i].on_nas);
		for (int k = 0; k < 3; k++) { /* Earlier rounds have found nothing to free. */
			set_free_space(workstation, k < 2 ? KEEP_FREE : rows[i].available);
			pass(k < 2 ? MINUTE_MS : 5000); /* A write waits for ten seconds. */
		}
		expect(workstation, rows[i].stored);
		expect(nas, "####");
		end();
	}
}

static void test_what_a_keeper_has_left_to_the_nas_is_not_thinned_early(void **)
{
	(void)begin(0);
	keep(workstation);
	save(BY_RENAME, 3);
	for (int k = 0; k < 2; k++) {
		set_free_space(workstation, KEEP_FREE - 1);
		pass(MINUTE_MS);
	}
	set_free_space(workstation, ROOMY);
	save(BY_RENAME, 13);
	fill_nas(1, 10 * MINUTE_MS);
	expect(workstation, "..##############");
	expect(nas, "##...###########");
	end();
}

/* ---- what the history costs ---- */

static void test_the_costliest_files_are_named(void **)
{
	(void)begin(0);
	(void)pair_put(workstation, "film", fresh());
	(void)pair_put(workstation, "paper", fresh());
	(void)pair_put(workstation, "untouched", fresh());
	pass(MINUTE_MS);
	OK(pair_unlink_name(workstation, "film"));
	for (int k = 0; k < 2; k++) {
		pair_edit(workstation, "paper", fresh());
		pass(MINUTE_MS);
	}
	save(BY_RENAME, 4);
	pass(2 * HOUR_MS);
	const struct history_costs_top *top = node_collect_costliest(nas->node);

	assert_int_equal(top->count, 3);
	expect_file(top, 0, "last", 3);
	expect_file(top, 1, "paper", 2);
	expect_file(top, 2, "film", 1);
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_as_much_goes_as_is_needed_and_a_new_index_agrees),
		cmocka_unit_test(test_nothing_goes_unless_that_is_enough),
		cmocka_unit_test(test_a_keeper_is_not_called_full_while_thinning_makes_space),
		cmocka_unit_test(test_a_keeper_is_called_full_if_the_space_does_not_come),
		cmocka_unit_test(test_the_manifest_nodes_of_the_waiting_files_are_fetched_first),
		cmocka_unit_test(test_the_last_version_of_an_hour_goes_last_and_midnight_stays),
		cmocka_unit_test(test_deletions_and_overwrites_of_another_device_stay),
		cmocka_unit_test(test_what_may_have_reached_an_absent_member_stays),
		cmocka_unit_test(test_an_interruption_keeps_only_the_version_that_was_current),
		cmocka_unit_test(test_an_acknowledgement_without_an_answer_clears_nothing),
		cmocka_unit_test(test_a_rebuild_ends_the_clearances),
		cmocka_unit_test(test_a_version_that_a_present_member_has_open_is_not_cleared),
		cmocka_unit_test(
			test_notices_are_sent_ahead_only_for_history_that_threatens_the_disk),
		cmocka_unit_test(test_nothing_goes_past_an_old_or_silent_member),
		cmocka_unit_test(test_a_returning_member_changes_no_thinned_version),
		cmocka_unit_test(test_a_false_notice_ends_with_a_later_acknowledgement),
		cmocka_unit_test(test_the_journal_stays_readable_for_the_previous_release),
		cmocka_unit_test(test_own_history_yields_when_keep_free_needs_the_space),
		cmocka_unit_test(test_what_a_keeper_has_left_to_the_nas_is_not_thinned_early),
		cmocka_unit_test(test_the_costliest_files_are_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
