// SPDX-License-Identifier: MIT
/* test_collect.c - which blocks the collector drops, and when */
#include <stdio.h>

#include "base/duration.h"
#include "brakefix.h"
#include "replica/node_impl.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/query/node_query.h"
#include "replica/retention/history_gap.h"
#include "replica/tree/history/history.h"
#include "replica/tree/view/alerts.h"

#define SECOND_MS INT64_C(1000)
#define KEEP_MS (20 * HOUR_MS) /* too short for thinning */
#define LARGE 40 /* chunks: such a version has manifest nodes */
#define DEEP (7 * LARGE) /* chunks: such a version has two levels of them */

#define auto_pair __attribute__((cleanup(pair_fini))) struct pair

static void restart(struct side *s, int64_t keep_ms)
{
	pair_unlink(s->pair);
	pair_stop(s);
	s->config.keep_ms = keep_ms;
	pair_start(s);
}

/* Let time pass, with enough steps for acknowledgements and rounds. */
static void pass(struct pair *p, int64_t ms)
{
	for (int k = 0; k < 8; k++) {
		pair_run(p);
		pair_wait(p, (uint64_t)ms * 1000 / 8);
	}
	pair_run(p);
}

static void settle(struct pair *p)
{
	pass(p, 240 * SECOND_MS);
}

static void expire(struct pair *p)
{
	pass(p, KEEP_MS + HOUR_MS);
	pass(p, 4 * HOUR_MS);
}

/* Start A, and B as a writer unless A is to be alone. */
static void start(struct pair *p, bool alone, int64_t keep_ms)
{
	pair_init(p, alone ? ROLE_NONE : ROLE_WRITER);
	restart(&p->a, keep_ms);
	restart(&p->b, keep_ms);
	if (!alone)
		pair_link(p);
	settle(p);
}

/* Return chunks that are numbered from first.  The bytes last until the next call. */
static struct bytes chunks(uint32_t first, uint32_t count)
{
	static uint8_t data[LARGE * PAIR_CHUNK];

	memset(data, 1, sizeof(data));
	for (uint32_t k = 0; k < count; k++)
		memcpy(data + (size_t)k * PAIR_CHUNK, &(uint32_t){first + k}, sizeof(first));
	return (struct bytes){data, (size_t)count * PAIR_CHUNK};
}

static enum err count_row(void *count, struct bytes key, struct bytes value)
{
	(void)key;
	(void)value;
	++*(uint32_t *)count;
	return ERR_OK;
}

static uint32_t rows(struct side *s, const char *prefix)
{
	uint32_t count = 0;

	assert_int_equal(kv_each(s->kv, bytes_text(prefix), count_row, &count), ERR_OK);
	return count;
}

static uint32_t blocks(struct side *s)
{
	return rows(s, "c");
}

static uint64_t request(struct side *s, struct collect_request r)
{
	struct event ev = {.kind = EV_COLLECT, .collect.request = r};

	assert_int_equal(node_room(s->node, &ev), 0);
	assert_int_equal(pair_step(s, &ev), ERR_OK);
	return ev.collect.ticket;
}

static struct collect_result collect(struct side *s, struct collect_request r)
{
	const uint64_t ticket = request(s, r);
	struct collect_report report;

	pair_run(s->pair);
	assert_true(node_collect_done(s->node, ticket));
	node_collect_answer(s->node, &report);
	assert_false(report.skipped);
	return report.last;
}

static const struct collect_request everything = {.trust_clock = true, .force = true};

/* Return the chunks of a class.  A stored chunk is a little longer than its contents. */
static uint64_t measure(struct side *s, enum collect_class class)
{
	const struct collect_request r = {.older_than_ms = -1, .dry_run = true};

	return collect(s, r).bytes[class] / PAIR_CHUNK;
}

/* End the protection of the last readable versions that have expired. */
static void erase_expired(struct side *s)
{
	(void)collect(s, (struct collect_request){.older_than_ms = KEEP_MS, .force = true});
}

static void tick(struct side *s, bool full)
{
	assert_int_equal(pair_step(s, &(struct event){.kind = EV_TICK, .tick.full = full}), ERR_OK);
}

static void hold(struct side *s, enum event_kind kind, bool yes)
{
	struct event ev = {.kind = kind, .hold = {.inode = INODE_ROOT, .yes = yes}};

	pair_run(s->pair);
	assert_int_equal(pair_step(s, &ev), ERR_OK);
	pair_run(s->pair);
}

static void assert_complete(struct side *s, const char *name)
{
	struct node_stat st;
	struct shown entry;
	uint64_t local;

	assert_int_equal(pair_lookup(s, name, &entry), ERR_OK);
	assert_int_equal(node_stat(s->node, entry.id, 0, &st), ERR_OK);
	assert_int_equal(node_local_bytes(s->node, st.a.content, &local), ERR_OK);
	assert_int_equal(local, st.size);
}

static void assert_can_fetch(struct side *s, const char *name)
{
	hold(s, EV_FETCH, true);
	assert_complete(s, name);
}

static void versions_go_when_they_expire(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, true, KEEP_MS);
	(void)pair_put(&p.a, "f", chunks(0, 3));
	(void)pair_put(&p.a, "removed", chunks(100, LARGE));
	const uint32_t before = blocks(&p.a);

	pair_edit(&p.a, "f", chunks(10, 2));
	assert_int_equal(pair_unlink_name(&p.a, "removed"), ERR_OK);
	pass(&p, KEEP_MS - SECOND_MS);
	assert_int_equal(blocks(&p.a), before + 2);
	assert_int_equal(measure(&p.a, COLLECT_RETAINED), LARGE + 2);
	assert_int_equal(measure(&p.a, COLLECT_UNCOPIED), 3);
	pass(&p, 3 * HOUR_MS);
	assert_int_equal(blocks(&p.a), 3);
	assert_int_equal(p.a.did[ACT_FREE], before - 1);
	assert_int_equal(rows(&p.a, "N") + rows(&p.a, "Hv"), 0);
	assert_int_equal(rows(&p.a, "k"), 3);
	assert_complete(&p.a, "f");
	pass(&p, 3 * HOUR_MS);
	assert_true(node_collect_deadline(p.a.node) == UINT64_MAX);
}

static void a_request_works_on_a_full_disk(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, true, 30 * DAY_MS);
	(void)pair_put(&p.a, "f", chunks(0, 3));
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	const struct collect_result dry = collect(&p.a, (struct collect_request){.dry_run = true});

	assert_int_equal(dry.bytes[COLLECT_GARBAGE] / PAIR_CHUNK, 3);
	assert_int_equal(blocks(&p.a), 3);
	for (uint64_t ticket = request(&p.a, everything); !node_collect_done(p.a.node, ticket);)
		tick(&p.a, true);
	assert_int_equal(blocks(&p.a), 0);
}

static void a_clock_that_jumps_is_trusted_only_on_request(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, true, KEEP_MS);
	(void)pair_put(&p.a, "f", chunks(0, 3));
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	p.a.skew_ms = 400 * DAY_MS;
	restart(&p.a, KEEP_MS);
	pass(&p, 2 * HOUR_MS);
	assert_int_equal(measure(&p.a, COLLECT_CLOCK), 3);
	const struct collect_request now = {.older_than_ms = -1, .trust_clock = true};

	assert_int_equal(collect(&p.a, now).freed_blocks, 3);
}

static void an_absent_member_finds_the_base_of_its_edit(void **state)
{
	struct collect_blocker blockers[2];
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	(void)pair_put(&p.a, "edited", chunks(0, 3));
	(void)pair_put(&p.a, "removed", chunks(10, 3));
	(void)pair_put(&p.a, "other", chunks(20, 3));
	settle(&p);
	pair_unlink(&p);
	pair_edit(&p.a, "edited", chunks(30, 3));
	pair_edit(&p.a, "other", chunks(40, 3));
	assert_int_equal(pair_unlink_name(&p.a, "removed"), ERR_OK);
	expire(&p);
	restart(&p.a, KEEP_MS); /* with a new index */
	expire(&p);
	assert_int_equal(collect(&p.a, everything).bytes[COLLECT_UNSTABLE] / PAIR_CHUNK, 9);
	assert_int_equal(node_collect_blockers(p.a.node, true, blockers, 2), 1);
	assert_memory_equal(&blockers[0].device, &p.b.config.device.pub, sizeof(struct device_id));
	assert_false(blockers[0].connected);
	pair_edit(&p.b, "edited", chunks(50, 1));
	pair_edit(&p.b, "removed", chunks(51, 1));
	pair_link(&p);
	settle(&p);
	assert_int_equal(p.a.did[ACT_FREE], 3); /* of "other" */
	assert_can_fetch(&p.b, "edited");
	assert_can_fetch(&p.b, "removed");
}

static void retiring_a_member_frees_what_it_blocked(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	(void)pair_put(&p.a, "f", chunks(0, 3));
	settle(&p);
	pair_unlink(&p);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	expire(&p);
	assert_int_equal(blocks(&p.a), 3);
	assert_int_equal(decide(&p.a, MEMBER_RETIRE), ERR_OK);
	settle(&p);
	assert_int_equal(blocks(&p.a), 0);
}

static void the_base_of_a_conflict_stays(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	(void)pair_put(&p.a, "f", chunks(0, 2));
	settle(&p);
	pair_unlink(&p);
	pair_edit(&p.a, "f", chunks(10, 2));
	pair_edit(&p.b, "f", chunks(20, 2));
	pair_link(&p);
	expire(&p);
	assert_int_equal(measure(&p.a, COLLECT_BASE), 2);
	struct shown copy;

	assert_int_equal(view_next(node_view(p.a.node), INODE_ROOT, bytes_text("f"), &copy),
			 ERR_OK);
	assert_int_equal(pair_unlink_name(&p.a, (const char *)copy.name), ERR_OK);
	pass(&p, 4 * HOUR_MS);
	assert_int_equal(p.a.did[ACT_FREE], 2);
}

static void an_open_file_stays_until_it_is_closed(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, true, 1);
	const uint64_t file = pair_open(&p.a, pair_put(&p.a, "f", chunks(0, 3)), false);

	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	settle(&p);
	assert_int_equal(measure(&p.a, COLLECT_OPEN), 3);
	assert_int_equal(pair_close(&p.a, file, false), ERR_OK);
	pass(&p, 8 * SECOND_MS);
	assert_int_equal(blocks(&p.a), 0);
}

static void a_writer_on_a_replaced_version_keeps_it_elsewhere(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, 1);
	const struct inode_id f = pair_put(&p.a, "f", chunks(0, 3));

	settle(&p);
	const uint64_t writer = pair_open(&p.b, f, true);

	pair_edit(&p.a, "f", chunks(10, 3));
	expire(&p);
	assert_int_equal(measure(&p.a, COLLECT_UNSTABLE), 3);
	assert_int_equal(pair_write(&p.b, writer, 0, chunks(20, 1)), ERR_OK);
	assert_int_equal(pair_close(&p.b, writer, true), ERR_OK);
	expire(&p);
	assert_can_fetch(&p.b, "f");
	assert_int_equal(measure(&p.a, COLLECT_UNSTABLE), 0);
}

static void an_edit_of_an_expired_version_has_a_base(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, 1);
	const uint64_t writer = pair_open(&p.a, pair_put(&p.a, "f", chunks(0, 2)), true);

	settle(&p);
	pair_edit(&p.b, "f", chunks(10, 2));
	expire(&p);
	assert_int_equal(pair_write(&p.a, writer, 0, chunks(20, 2)), ERR_OK);
	assert_int_equal(pair_close(&p.a, writer, true), ERR_OK);
	settle(&p);
	assert_int_equal(measure(&p.a, COLLECT_BASE), 2);
}

static void a_removed_file_leaves_no_version(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, true, 1);
	(void)pair_put(&p.a, "f", chunks(0, 2));
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	assert_int_equal(pair_step(&p.a, &(struct event){.kind = EV_CUT}), ERR_OK);
	pass(&p, 8 * SECOND_MS); /* the tombstone is still there */
	assert_int_equal(blocks(&p.a), 0);
	settle(&p);
	assert_int_equal(rows(&p.a, "Hv"), 0);
}

static void damage_goes_with_its_version(void **state)
{
	struct event damaged = {.kind = EV_DAMAGED};
	auto_pair p;

	(void)state;
	start(&p, true, KEEP_MS);
	(void)pair_put(&p.a, "f", chunks(0, 1));
	damaged.piece.name = p.a.pieces[0].name;
	damaged.piece.addr = p.a.pieces[0].addr;
	assert_int_equal(pair_step(&p.a, &damaged), ERR_OK);
	(void)collect(&p.a, everything);
	assert_int_equal(rows(&p.a, "Sd"), 1);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	(void)collect(&p.a, everything);
	assert_int_equal(rows(&p.a, "Sd"), 0);
	assert_int_equal(p.a.did[ACT_FREE], 1);
}

static bool is_source_kept;

uint32_t __real_keepers_copies(struct keepers *k, struct inode_id file, enum keepers_state min);
uint32_t __wrap_keepers_copies(struct keepers *k, struct inode_id file, enum keepers_state min);
uint32_t __wrap_keepers_copies(struct keepers *k, struct inode_id file, enum keepers_state min)
{
	return is_source_kept ? 1 : __real_keepers_copies(k, file, min);
}

/* Step an EV_COPY of absent blocks.  It needs a keeper, which these folders have lost since. */
static enum err copy_while_kept(struct side *s, struct event *copy)
{
	assert_int_equal(pair_step(s, copy), ERR_NOTSUP);
	is_source_kept = true;
	const enum err e = pair_step(s, copy);

	is_source_kept = false;
	return e;
}

static void a_copy_takes_no_blocks_from_a_replaced_version(void **state)
{
	struct event copy = {.kind = EV_COPY, .copy.len = PAIR_CHUNK};
	auto_pair p;

	(void)state;
	start(&p, false, 1);
	const struct inode_id f = pair_put(&p.a, "f", chunks(0, 3));

	settle(&p);
	copy.copy.from = pair_open(&p.b, f, false);
	copy.copy.file = pair_open(&p.b, pair_put(&p.b, "copy", chunks(0, 0)), true);
	pair_edit(&p.a, "f", chunks(10, 3));
	settle(&p);
	assert_int_equal(copy_while_kept(&p.b, &copy), ERR_NOTSUP);
}

/* A holds the only copy of most chunks of B's version, and has not seen its manifest nodes. */
static void write_unread_version(struct pair *p)
{
	start(p, false, KEEP_MS);
	(void)pair_put(&p->a, "f", chunks(0, LARGE));
	settle(p);
	pair_edit(&p->b, "f", chunks(100, 1));
	settle(p);
	settle(p);
}

static void missing_nodes_are_fetched_first(void **state)
{
	auto_pair p;

	(void)state;
	write_unread_version(&p);
	pair_unlink(&p);
	expire(&p);
	assert_true(collect(&p.a, everything).bytes[COLLECT_UNREAD] > PAIR_CHUNK);
	assert_int_equal(p.a.did[ACT_FREE], 0);
	pair_link(&p);
	settle(&p);
	erase_expired(&p.a);
	assert_int_equal(p.a.did[ACT_FREE], 4); /* the first chunk, and three nodes */
	assert_can_fetch(&p.b, "f");
}

static enum err delete_row(void *kv, struct bytes key, struct bytes value)
{
	(void)value;
	return kv_del(kv, key);
}

static void a_node_that_nobody_has_blocks_no_other_file(void **state)
{
	auto_pair p;

	(void)state;
	write_unread_version(&p);
	(void)pair_put(&p.a, "other", chunks(200, 3));
	assert_int_equal(pair_unlink_name(&p.a, "other"), ERR_OK);
	settle(&p);
	assert_int_equal(kv_each(p.b.kv, bytes_text("c"), delete_row, p.b.kv), ERR_OK);
	const struct collect_result result = collect(&p.a, everything);

	assert_int_equal(result.bytes[COLLECT_UNREAD], 0);
	assert_true(result.bytes[COLLECT_PREDECESSOR] > 0);
	assert_int_equal(result.freed_blocks, 3);
}

static void an_unreadable_file_keeps_its_earlier_versions(void **state)
{
	auto_pair p;

	(void)state;
	write_unread_version(&p);
	pair_unlink(&p);
	expire(&p);
	assert_int_equal(decide(&p.a, MEMBER_RETIRE), ERR_OK);
	expire(&p);
	restart(&p.a, KEEP_MS);
	expire(&p);
	assert_int_equal(collect(&p.a, everything).bytes[COLLECT_UNREAD], 0);
	assert_true(blocks(&p.a) > LARGE);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	expire(&p);
	assert_int_equal(blocks(&p.a), 0);
}

static void set_gap(struct side *s, bool is_open)
{
	struct history_gap gap = {.is_open = is_open};
	auto_wr encoded = {0};

	history_gap_encode(&encoded, &gap);
	assert_int_equal(history_gap_put(s->kv, wr_view(&encoded), &gap), ERR_OK);
}

/* Delete the row of the latest version in the history, and return its key and value. */
static void take_latest_version(struct side *s, struct rkey *ret_key, struct wr *ret_value)
{
	struct rkey at = {0};
	uint64_t latest = 0;

	for (;;) {
		auto_past version = {0};
		const enum history_found found =
			history_scan(node_view(s->node), &at, NULL, &version);

		if (found == HISTORY_FOUND_END)
			break;
		if (found != HISTORY_FOUND_VERSION || version.h.o.t < latest)
			continue;
		latest = version.h.o.t;
		*ret_key = at;
		wr_reset(ret_value);
		wr_bytes(ret_value, wr_view(&version.raw));
	}
	assert_int_equal(kv_del(s->kv, (struct bytes){ret_key->b, ret_key->len}), ERR_OK);
}

/* B may still edit its unreadable version, whose row comes in a later page than the first one's. */
static void a_predecessor_waits_for_the_rest_of_the_history(void **state)
{
	auto_pair p;
	auto_wr value = {0};
	struct rkey key = {0};
	struct shown entry;

	(void)state;
	write_unread_version(&p);
	assert_int_equal(pair_lookup(&p.a, "f", &entry), ERR_OK);
	const uint64_t file = pair_open(&p.a, entry.id, true);

	assert_int_equal(pair_truncate(&p.a, file, 0), ERR_OK);
	assert_int_equal(pair_close(&p.a, file, true), ERR_OK);
	pair_unlink(&p);
	settle(&p);
	assert_int_equal(pair_conflicts(&p.a), 0);
	set_gap(&p.a, true);
	take_latest_version(&p.a, &key, &value);
	assert_int_equal(collect(&p.a, everything).freed_blocks, 0);
	assert_int_equal(kv_put(p.a.kv, (struct bytes){key.b, key.len}, wr_view(&value)), ERR_OK);
	set_gap(&p.a, false);
	assert_true(collect(&p.a, everything).has_predecessors);
	pair_link(&p);
	expire(&p);
	assert_int_equal(blocks(&p.a), 0);
}

/* Let an empty file share the blocks of another, as copy_file_range() does. */
static void share_blocks(struct side *s, struct inode_id from, struct inode_id to)
{
	struct event ev = {.kind = EV_COPY, .copy.len = UINT32_MAX};

	ev.copy.from = pair_open(s, from, false);
	ev.copy.file = pair_open(s, to, true);
	assert_int_equal(copy_while_kept(s, &ev), ERR_OK);
	assert_int_equal(pair_close(s, ev.copy.file, true), ERR_OK);
	assert_int_equal(pair_close(s, ev.copy.from, false), ERR_OK);
	pair_run(s->pair);
}

/* Let B be absent, and then retired, while A's old versions expire. */
static void retire_and_expire(struct pair *p)
{
	pair_unlink(p);
	expire(p);
	assert_int_equal(decide(&p->a, MEMBER_RETIRE), ERR_OK);
	expire(p);
	(void)collect(&p->a, everything);
}

static void an_unreadable_copy_keeps_its_original(void **state)
{
	(void)state;
	for (int is_replaced = 0; is_replaced < 2; is_replaced++) {
		auto_pair p;

		start(&p, false, KEEP_MS);
		const struct inode_id f = pair_put(&p.a, "f", chunks(0, LARGE));
		const uint32_t original = blocks(&p.a);

		settle(&p);
		const struct inode_id copy = pair_put(&p.b, "copy", chunks(0, 0));

		share_blocks(&p.b, f, copy);
		pair_edit(&p.b, "copy", chunks(100, 1));
		settle(&p);
		if (is_replaced)
			pair_edit(&p.a, "f", chunks(200, LARGE));
		assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
		settle(&p);
		retire_and_expire(&p);
		assert_int_equal(blocks(&p.a), original);
		assert_true(inode_equal(collect(&p.a, everything).unreadable_file, copy));
		(void)pair_put(&p.a, "later", chunks(300, 3));
		assert_int_equal(pair_unlink_name(&p.a, "later"), ERR_OK);
		assert_int_equal(collect(&p.a, everything).freed_blocks, 3);
		assert_int_equal(pair_unlink_name(&p.a, "copy"), ERR_OK);
		expire(&p);
		assert_int_equal(blocks(&p.a), 0);
	}
}

/* The copy is only a draft, and the file that it shares an unreadable version with is removed. */
static void a_draft_keeps_the_predecessors_of_its_base(void **state)
{
	struct event copy = {.kind = EV_COPY, .copy.len = UINT32_MAX};
	struct shown entry;
	auto_pair p;

	(void)state;
	write_unread_version(&p);
	retire_and_expire(&p);
	assert_int_equal(pair_lookup(&p.a, "f", &entry), ERR_OK);
	const struct inode_id target = pair_put(&p.a, "copy", chunks(0, 0));

	p.a.hold_seals = true;
	copy.copy.from = pair_open(&p.a, entry.id, false);
	copy.copy.file = pair_open(&p.a, target, true);
	assert_int_equal(copy_while_kept(&p.a, &copy), ERR_OK);
	assert_int_equal(pair_close(&p.a, copy.copy.from, false), ERR_OK);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	assert_int_equal(collect(&p.a, everything).freed_blocks, 0);

	assert_int_equal(pair_close(&p.a, copy.copy.file, true), ERR_OK);
	pair_seal_fails(&p.a, ERR_AGAIN);
	p.a.hold_seals = false;
	(void)pair_put(&p.a, "later", chunks(300, 3));
	assert_int_equal(pair_unlink_name(&p.a, "later"), ERR_OK);
	const struct collect_result result = collect(&p.a, everything);

	assert_int_equal(result.freed_blocks, 3);
	assert_true(inode_equal(result.unread_past.file, target));
}

static void an_unreadable_copy_keeps_an_original_that_has_a_tombstone(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	const struct inode_id f = pair_put(&p.a, "f", chunks(0, LARGE));
	const uint32_t original = blocks(&p.a);

	settle(&p);
	share_blocks(&p.b, f, pair_put(&p.b, "copy", chunks(0, 0)));
	pair_edit(&p.b, "copy", chunks(100, 1));
	settle(&p);
	pair_unlink(&p);
	assert_int_equal(decide(&p.a, MEMBER_RETIRE), ERR_OK);
	expire(&p);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	(void)collect(&p.a, everything);
	assert_int_equal(blocks(&p.a), original);
}

/* The sealer reuses only chunks that its device stores, so such a file needs no other device. */
static void a_file_that_is_written_anew_is_complete_on_its_author(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	hold(&p.b, EV_KEEP, true);
	(void)pair_put(&p.a, "f", chunks(0, LARGE));
	settle(&p);
	struct event evict = {.kind = EV_EVICT, .hold = {.inode = INODE_ROOT, .bytes = UINT64_MAX}};

	assert_int_equal(pair_step(&p.a, &evict), ERR_OK);
	pair_run(&p);
	assert_int_equal(p.a.did[ACT_FREE], LARGE);
	pair_unlink(&p);
	(void)pair_put(&p.a, "new", chunks(0, LARGE));
	assert_int_equal(pair_rename(&p.a, "new", "f"), ERR_OK);
	assert_complete(&p.a, "f");
}

/* Give a device the manifest nodes that the root of a file refers to, but not the lower ones. */
static void give_top_nodes(struct side *from, struct side *to, struct inode_id file)
{
	struct node_stat st;
	struct manifest root;

	assert_int_equal(node_stat(from->node, file, 0, &st), ERR_OK);
	assert_int_equal(manifest_decode(st.a.content, &root), ERR_OK);
	assert_true(root.depth > 1);
	for (uint32_t k = 0; k < root.count; k++) {
		struct step_key key;
		struct bytes plain;

		step_key_init(&key, TABLE_NODE);
		step_key_raw(&key, root.at[k].name.b, HASH_LEN);
		assert_int_equal(kv_get(from->kv, step_key_view(&key), &plain), ERR_OK);
		assert_int_equal(mapping_put_node(to->kv, &root.at[k].name, plain), ERR_OK);
	}
}

/* A missing node below a shared one is found only through the file that is marked first. */
static void files_that_share_a_partly_fetched_manifest_keep_its_base(void **state)
{
	(void)state;
	for (int edited = 0; edited < 2; edited++) {
		static const char *const names[] = {"first", "second"};
		struct inode_id files[2];
		auto_pair p;

		start(&p, false, KEEP_MS);
		for (int k = 0; k < 2; k++)
			files[k] = pair_put(&p.a, names[k], chunks(0, 0));
		const uint64_t file = pair_open(&p.a, files[edited], true);

		for (uint32_t k = 0; k < DEEP; k += LARGE)
			assert_int_equal(
				pair_write(&p.a, file, (uint64_t)k * PAIR_CHUNK, chunks(k, LARGE)),
				ERR_OK);
		assert_int_equal(pair_close(&p.a, file, true), ERR_OK);
		settle(&p);
		pair_edit(&p.b, names[edited], chunks(DEEP, 1));
		for (int k = 0; content_works(p.b.node->content); k++) {
			assert_true(k < 10);
			settle(&p);
		}
		share_blocks(&p.b, files[edited], files[!edited]);
		settle(&p);
		give_top_nodes(&p.b, &p.a, files[edited]);
		retire_and_expire(&p);
		assert_int_equal(p.a.did[ACT_FREE], 0);
	}
}

/* Resolving a conflict and rejecting a mass change also reuse a manifest without reading it. */
static void an_own_version_needs_its_nodes_too(void **state)
{
	struct event copy = {.kind = EV_RESTORE,
			     .restore = {.dir = INODE_ROOT, .name = bytes_text("copy")}};
	struct node_stat st;
	struct shown entry;
	auto_wr manifest = {0};
	auto_pair p;

	(void)state;
	write_unread_version(&p);
	assert_int_equal(pair_lookup(&p.a, "f", &entry), ERR_OK);
	assert_int_equal(node_stat(p.a.node, entry.id, 0, &st), ERR_OK);
	wr_bytes(&manifest, st.a.content);
	copy.restore.what =
		(struct make){.type = TYPE_FILE, .mode = 0644, .content = wr_view(&manifest)};
	assert_int_equal(pair_step(&p.a, &copy), ERR_OK);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	settle(&p);
	(void)collect(&p.a, everything);
	assert_can_fetch(&p.a, "copy");
}

/* A former helper has the blocks of nodes without their plaintext. */
static void a_stored_node_is_not_lost(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	(void)pair_put(&p.b, "f", chunks(0, LARGE));
	hold(&p.a, EV_FETCH, true);
	assert_int_equal(decide(&p.a, MEMBER_RETIRE), ERR_OK);
	pair_unlink(&p);
	assert_int_equal(kv_each(p.a.kv, bytes_text("N"), delete_row, p.a.kv), ERR_OK);
	assert_int_equal(collect(&p.a, everything).freed_blocks, 0);
}

static void a_refusal_ends_with_the_roster(void **state)
{
	auto_pair p;

	(void)state;
	write_unread_version(&p);
	struct side *c = pair_add(&p, "C");

	pair_let_in(&p.a, c, ROLE_READER);
	settle(&p);
	pair_meet(&p.a, &p.b);
	settle(&p);
	pair_meet(&p.a, c);
	settle(&p);
	assert_true(collect(&p.a, everything).bytes[COLLECT_UNREAD] > 0);
	pair_meet(&p.b, c); /* C gets the nodes that it has denied having */
	hold(c, EV_FETCH, true);
	pair_meet(&p.a, &p.b);
	assert_int_equal(decide(&p.a, MEMBER_RETIRE), ERR_OK);
	pair_meet(&p.a, c);
	settle(&p);
	(void)collect(&p.a, everything);
	assert_can_fetch(&p.a, "f");
}

/* Write versions on A that B fetches.  A keeps everything. */
static void cache_versions(struct pair *p)
{
	start(p, false, KEEP_MS);
	hold(&p->a, EV_KEEP, true);
	(void)pair_put(&p->a, "f", chunks(0, 2));
	for (uint32_t k = 1; k <= 2; k++) {
		hold(&p->b, EV_FETCH, true);
		pass(p, 5 * HOUR_MS);
		pair_edit(&p->a, "f", chunks(10 * k, 2));
	}
	hold(&p->b, EV_FETCH, true);
	settle(p);
}

static uint32_t after_reclaim(struct side *s, uint64_t bytes)
{
	node_collect_reclaim(s->node, bytes);
	assert_true(node_collect_is_busy(s->node));
	pair_run(s->pair);
	assert_false(node_collect_is_busy(s->node));
	return blocks(s);
}

static void a_cache_drops_superseded_versions_when_it_needs_space(void **state)
{
	auto_pair p;

	(void)state;
	cache_versions(&p);
	assert_int_equal(measure(&p.b, COLLECT_SUPERSEDED), 4);
	assert_int_equal(measure(&p.b, COLLECT_EXEMPT), 2); /* It has just been fetched. */
	assert_int_equal(after_reclaim(&p.b, 1), 4);
	assert_int_equal(after_reclaim(&p.b, UINT64_MAX), 2);
	assert_complete(&p.b, "f");
	assert_int_equal(after_reclaim(&p.a, UINT64_MAX), 6);
}

static void a_former_keeper_holds_what_it_promised(void **state)
{
	auto_pair p;

	(void)state;
	cache_versions(&p);
	hold(&p.b, EV_KEEP, true);
	assert_int_equal(after_reclaim(&p.b, UINT64_MAX), 6);
	hold(&p.b, EV_KEEP, false);
	pair_unlink(&p);
	assert_int_equal(after_reclaim(&p.b, UINT64_MAX), 6);
	pair_link(&p);
	settle(&p);
	assert_int_equal(after_reclaim(&p.b, UINT64_MAX), 2);
	assert_int_equal(blocks(&p.a), 6);
}

static void a_former_keeper_holds_chunks_that_later_versions_share(void **state)
{
	const struct event evict = {.kind = EV_EVICT,
				    .hold = {.inode = INODE_ROOT, .bytes = UINT64_MAX}};

	(void)state;
	for (int needs_space = 0; needs_space < 2; needs_space++) {
		struct event ev = evict;
		auto_pair p;

		start(&p, false, KEEP_MS);
		hold(&p.b, EV_KEEP, true);
		(void)pair_put(&p.a, "f", chunks(0, LARGE));
		settle(&p);
		assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
		hold(&p.b, EV_KEEP, false);
		assert_int_equal(p.a.did[ACT_FREE], LARGE);
		pass(&p, HOUR_MS);
		pair_edit(&p.a, "f", chunks(100, 1));
		expire(&p);
		pair_edit(&p.a, "f", chunks(101, 1));
		pair_run(&p);
		if (needs_space)
			(void)after_reclaim(&p.b, UINT64_MAX);
		expire(&p);
		assert_can_fetch(&p.a, "f");
	}
}

static void a_cache_holds_versions_whose_author_has_left(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	(void)pair_put(&p.b, "f", chunks(0, 2));
	hold(&p.a, EV_FETCH, true);
	assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
	settle(&p);
	assert_int_equal(measure(&p.a, COLLECT_SUPERSEDED), 2);
	assert_int_equal(decide(&p.a, MEMBER_RETIRE), ERR_OK);
	pair_unlink(&p);
	assert_int_equal(after_reclaim(&p.a, UINT64_MAX), 2);
}

static uint32_t count_listed_versions(struct side *s)
{
	struct past_versions list = {0};
	struct past_dir root;

	past_root(&root);
	const enum err e = past_versions(node_view(s->node), &root, bytes_text("f"), &list);
	const uint32_t count = e ? 0 : list.count;

	past_versions_fini(&list);
	return count;
}

enum save_style { IN_PLACE, BY_RENAME, WITH_BACKUP, AFTER_UNLINK };
enum protection_end { BY_FETCH, BY_KEEPER, BY_DELETION, BY_GC, PROTECTION_ENDS };

/* A has two old versions of a file, and none of the twelve later ones. */
static void check_last_readable_version(enum save_style style, bool is_inline,
					enum protection_end end)
{
	const uint32_t own_blocks = is_inline ? 0 : 2;
	auto_pair p;

	start(&p, false, 5 * DAY_MS);
	for (uint32_t k = 0; k < 14; k++) {
		const struct bytes contents =
			k < 2 && is_inline ? bytes_text(k ? "2" : "1") : chunks(10 * k, 2);

		if (k && style == IN_PLACE) {
			pair_edit(&p.b, "f", contents);
		} else if (k && style == WITH_BACKUP) {
			assert_int_equal(pair_rename(&p.b, "f", "f~"), ERR_OK);
			(void)pair_put(&p.b, "f", contents);
			assert_int_equal(pair_unlink_name(&p.b, "f~"), ERR_OK);
		} else if (k && style == AFTER_UNLINK) {
			assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
			(void)pair_put(&p.b, "f", contents);
		} else {
			(void)pair_put(&p.b, "new", contents);
			assert_int_equal(pair_rename(&p.b, "new", "f"), ERR_OK);
		}
		pass(&p, 8 * SECOND_MS);
		if (k < 2)
			hold(&p.a, EV_FETCH, true);
	}
	assert_int_equal(after_reclaim(&p.a, UINT64_MAX), own_blocks);
	pass(&p, 8 * DAY_MS);
	restart(&p.a, 5 * DAY_MS); /* with a new index */
	pair_link(&p);
	expire(&p);
	assert_int_equal(blocks(&p.a), own_blocks);
	assert_int_equal(count_listed_versions(&p.a), 2);
	if (end == BY_DELETION)
		assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	else if (end == BY_GC)
		erase_expired(&p.a);
	else
		hold(end == BY_FETCH ? &p.a : &p.b, end == BY_FETCH ? EV_FETCH : EV_KEEP, true);
	pass(&p, 3 * HOUR_MS);
	assert_int_equal(blocks(&p.a), end == BY_FETCH ? 2 : 0);
	assert_int_equal(count_listed_versions(&p.a), 1);
	assert_int_equal(rows(&p.a, "SL"), 0);
}

static void the_last_readable_version_stays(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 8 * PROTECTION_ENDS; k++)
		check_last_readable_version(k % 4, k & 4, k / 8);
}

static void a_keeper_fetches_the_retained_versions(void **state)
{
	struct node_keeping keeping;
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	(void)pair_put(&p.a, "removed", chunks(100, LARGE));
	(void)pair_put(&p.a, "f", chunks(0, 2));
	settle(&p);
	pair_edit(&p.a, "f", chunks(10, 2));
	assert_int_equal(pair_unlink_name(&p.a, "removed"), ERR_OK);
	settle(&p);
	hold(&p.b, EV_KEEP, true);
	assert_int_equal(blocks(&p.b), blocks(&p.a));
	for (uint32_t is_lost = 0; is_lost < 2; is_lost++) {
		const uint32_t before = blocks(&p.b);

		pair_unlink(&p);
		pair_edit(&p.a, "f", chunks(20 + 20 * is_lost, 2));
		if (is_lost)
			assert_int_equal(kv_each(p.a.kv, bytes_text("c"), delete_row, p.a.kv),
					 ERR_OK);
		pair_edit(&p.a, "f", chunks(30 + 20 * is_lost, 2));
		pair_link(&p);
		settle(&p);
		assert_int_equal(blocks(&p.b), before + (is_lost ? 2 : 4));
		node_keeping(p.b.node, &keeping);
		assert_false(keeping.fetching || keeping.lacking);
		node_keeping(p.a.node, &keeping);
		assert_int_equal(keeping.complete, 1);
	}
}

static void own_chunks_in_the_version_of_another_stay(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	(void)pair_put(&p.a, "f", chunks(0, 3));
	settle(&p);
	pair_edit(&p.b, "f", chunks(10, 1));
	expire(&p);
	erase_expired(&p.a);
	pair_edit(&p.b, "f", chunks(20, 3));
	settle(&p);
	assert_int_equal(after_reclaim(&p.a, UINT64_MAX), 2);
}

/* A writes a file, is restored from an earlier backup, and gets the chunks back from B.  Then B
 * replaces the first chunk, and A's version expires. */
static void restore_author(struct pair *p, uint32_t count)
{
	const struct side *backup = pair_copy(&p->a);

	(void)pair_put(&p->a, "f", chunks(0, count));
	assert_can_fetch(&p->b, "f");
	pair_unlink(p);
	pair_put_back(&p->a, backup);
	pair_start(&p->a);
	pair_link(p);
	assert_can_fetch(&p->a, "f");
	pair_edit(&p->b, "f", chunks(100, 1));
	expire(p);
	erase_expired(&p->a);
}

static void a_restored_author_holds_its_chunks_in_old_versions(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	restore_author(&p, 3);
	pair_edit(&p.b, "f", chunks(200, 3));
	settle(&p);
	pair_unlink(&p); /* B gives no receipts */
	assert_int_equal(after_reclaim(&p.a, UINT64_MAX), 2);
}

static void a_restored_author_holds_its_chunks_in_a_file_that_no_keeper_has(void **state)
{
	struct event keep = {.kind = EV_KEEP, .hold.yes = true};
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	assert_int_equal(pair_mkdir(&p.b, "kept", &keep.hold.inode), ERR_OK);
	assert_int_equal(pair_step(&p.b, &keep), ERR_OK);
	settle(&p);
	restore_author(&p, LARGE);
	pair_edit(&p.b, "f", chunks(200, 1));
	pair_run(&p);
	pair_unlink(&p); /* B gives no receipts */
	assert_true(after_reclaim(&p.a, UINT64_MAX) >= LARGE - 1);
}

static void a_joiner_dates_the_history_by_the_records(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, true, KEEP_MS);
	(void)pair_put(&p.a, "f", chunks(0, 1));
	pair_edit(&p.a, "f", chunks(1, 1));
	assert_int_equal(pair_step(&p.a, &(struct event){.kind = EV_CUT}), ERR_OK);
	pass(&p, KEEP_MS - 4 * HOUR_MS);
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	settle(&p);
	assert_int_equal(rows(&p.b, "Hv"), 1);
	pass(&p, 8 * HOUR_MS);
	assert_int_equal(rows(&p.b, "Hv"), 0);
}

static enum err load(struct side *s, struct inode_id file, struct dot version)
{
	struct event open = {.kind = EV_OPEN, .open = {.inode = file, .version = version}};
	struct event ev = {.kind = EV_LOAD};
	enum err e;

	assert_int_equal(pair_step(s, &open), ERR_OK);
	ev.load.file = open.open.file;
	while ((e = pair_step(s, &ev)) == ERR_AGAIN || e == ERR_BUSY)
		pair_run(s->pair);
	return e;
}

static void a_version_is_loaded_for_a_restore(void **state)
{
	struct node_stat st;
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	const struct inode_id f = pair_put(&p.a, "f", chunks(0, LARGE));
	const uint32_t all = blocks(&p.a);

	assert_int_equal(node_stat(p.a.node, f, 0, &st), ERR_OK);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	settle(&p);
	pair_unlink(&p);
	assert_int_equal(load(&p.b, f, st.a.version), ERR_UNREACHABLE);
	pair_link(&p);
	assert_int_equal(load(&p.b, f, st.a.version), ERR_OK);
	assert_int_equal(collect(&p.b, everything).freed_blocks, 0);
	assert_int_equal(after_reclaim(&p.b, UINT64_MAX), all);
}

/* ---- mass changes and held changes ---- */

static void put_files(struct side *s, uint32_t first_chunk)
{
	char name[16];

	for (unsigned k = 0; k < FILES; k++) {
		name_of(k, name);
		(void)pair_put(s, name, chunks(first_chunk + k, 1));
	}
}

static void start_guarded(struct pair *p, bool warn)
{
	start(p, false, 1);
	p->a.config.brake = (struct brake_limits){.percent = 30, .files = LIMIT, .warn = warn};
	restart(&p->a, 1);
	pair_link(p);
	put_files(&p->a, 0);
	pass(p, HOUR_MS);
}

static void an_undecided_mass_change_keeps_all_its_versions(void **state)
{
	struct alert alert;
	auto_pair p;

	(void)state;
	start_guarded(&p, true);
	b_removes(&p, 0, LIMIT / 2);
	settle(&p);
	b_removes(&p, LIMIT / 2, FILES);
	settle(&p);
	assert_int_equal(collect(&p.a, everything).bytes[COLLECT_ALERT] / PAIR_CHUNK, FILES);
	assert_int_equal(alerts_find(node_view(p.a.node), &p.b.config.device.pub, &alert), ERR_OK);
	assert_int_equal(
		pair_step(&p.a, &(struct event){.kind = EV_DECIDE, .decide.alert = &alert}),
		ERR_OK);
	settle(&p);
	assert_int_equal(blocks(&p.a), 0);
}

static void an_expired_alert_keeps_nothing(void **state)
{
	auto_pair p;

	(void)state;
	start_guarded(&p, true);
	b_removes(&p, 0, FILES);
	settle(&p);
	assert_int_equal(blocks(&p.a), FILES);
	pass(&p, 4 * HOUR_MS);
	assert_int_equal(blocks(&p.a), 0);
}

static void the_author_of_a_mass_change_keeps_all_that_it_replaces(void **state)
{
	struct alert alert;
	auto_pair p;

	(void)state;
	start_guarded(&p, true);
	restart(&p.a, 10 * KEEP_MS); /* the alert lasts as long as the history */
	pair_link(&p);
	(void)pair_put(&p.a, "edited", chunks(100, 1));
	(void)pair_put(&p.a, "removed", chunks(101, 1));
	for (unsigned k = 0; k < FILES; k++) {
		char name[16];

		name_of(k, name);
		assert_int_equal(pair_unlink_name(&p.a, name), ERR_OK);
	}
	expire(&p);
	pair_edit(&p.a, "edited", chunks(102, 1));
	assert_int_equal(pair_unlink_name(&p.a, "removed"), ERR_OK);
	expire(&p);
	(void)collect(&p.a, everything);
	assert_int_equal(blocks(&p.a), FILES + 3);
	assert_int_equal(alerts_find(node_view(p.a.node), &p.a.config.device.pub, &alert), ERR_OK);
	assert_int_equal(
		pair_step(&p.a, &(struct event){.kind = EV_DECIDE, .decide.alert = &alert}),
		ERR_OK);
	settle(&p);
	(void)collect(&p.a, everything);
	assert_int_equal(blocks(&p.a), 1);
}

static void a_few_removals_wait_only_for_the_window(void **state)
{
	auto_pair p;

	(void)state;
	start_guarded(&p, true);
	b_removes(&p, 0, LIMIT / 2);
	settle(&p);
	assert_int_equal(blocks(&p.a), FILES);
	pass(&p, HOUR_MS);
	assert_int_equal(blocks(&p.a), FILES - LIMIT / 2);
	pass(&p, HOUR_MS);
	assert_true(node_collect_deadline(p.a.node) == UINT64_MAX);
}

static void a_promoted_copy_keeps_its_base(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	(void)pair_put(&p.a, "f", chunks(0, 2));
	settle(&p);
	pair_unlink(&p);
	pair_edit(&p.a, "f", chunks(10, 2));
	pair_edit(&p.b, "f", chunks(20, 2));
	pair_link(&p);
	settle(&p);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	expire(&p);
	expire(&p);
	assert_int_equal(pair_conflicts(&p.a), 1);
	assert_int_equal(measure(&p.a, COLLECT_BASE), 2);
}

static void a_quarantined_change_keeps_its_base(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, 1);
	(void)pair_put(&p.a, "f", chunks(0, 3));
	settle(&p);
	pair_unlink(&p);
	pair_edit(&p.b, "f", chunks(10, 1));
	assert_int_equal(decide(&p.a, MEMBER_REJECT), ERR_OK);
	pair_edit(&p.a, "f", chunks(20, 3));
	pair_link(&p);
	expire(&p);
	assert_int_equal(measure(&p.a, COLLECT_HELD), 3);
	assert_int_equal(measure(&p.b, COLLECT_HELD), 1);
	restart(&p.a, 1);
	restart(&p.b, 1);
	assert_int_equal(measure(&p.a, COLLECT_HELD), 3);
	assert_int_equal(measure(&p.b, COLLECT_HELD), 1);
}

/* Let A reject B's removal of a file, optionally edit the file, and then remove it.  Return the
 * chunks that A still stores after the retention time. */
static uint32_t left_after_rejected_removal(uint32_t rules, bool edits)
{
	auto_pair p;

	start(&p, false, KEEP_MS);
	p.a.config.rules = p.b.config.rules = rules;
	restart(&p.a, KEEP_MS);
	restart(&p.b, KEEP_MS);
	pair_link(&p);
	(void)pair_put(&p.a, "f", chunks(0, 3));
	settle(&p);
	pair_unlink(&p);
	assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
	assert_int_equal(decide(&p.a, MEMBER_REJECT), ERR_OK);
	pair_link(&p);
	settle(&p);
	assert_int_equal(log_unapplied(p.a.node->log), 1);
	if (edits)
		pair_edit(&p.a, "f", chunks(10, 3));
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	expire(&p);
	expire(&p);
	return blocks(&p.a);
}

static void a_rejected_removal_keeps_only_a_file_that_it_would_bring_back(void **state)
{
	(void)state;
	assert_int_equal(left_after_rejected_removal(RULES_SUPPORTED, false), 0);
	assert_int_equal(left_after_rejected_removal(RULES_SUPPORTED, true), 0);
	assert_int_equal(left_after_rejected_removal(0, false), 0);
	/* Without a discard record, the edit wins if a member accepts the removal after all. */
	assert_int_equal(left_after_rejected_removal(0, true), 3);
}

/* ---- changes during a round ---- */

/* Store blocks that nothing refers to, so that a round takes many steps. */
static void add_garbage(struct side *s, uint32_t count)
{
	for (uint32_t k = 0; k < count; k++) {
		struct hash name;

		hash_blake((struct bytes){(const uint8_t *)&k, sizeof(k)}, &name);
		assert_int_equal(mapping_put_piece(s->kv, &name, SEAL_CHUNK, k, 1), ERR_OK);
	}
}

#define ROUND_STEPS 10 /* more than a round over GARBAGE blocks takes */
#define GARBAGE (3 * COLLECT_STEP_ROWS)

static void old_contents_may_be_written_again_at_any_step(void **state)
{
	(void)state;
	for (uint32_t step = 0; step < 2 * ROUND_STEPS; step++) {
		auto_pair p;

		start(&p, true, KEEP_MS);
		(void)pair_put(&p.a, "old", chunks(0, LARGE));
		assert_int_equal(pair_unlink_name(&p.a, "old"), ERR_OK);
		add_garbage(&p.a, GARBAGE);
		const uint64_t ticket = request(&p.a, everything);

		for (uint32_t k = 0; k < step / 2; k++)
			tick(&p.a, false);
		/* The sealer takes over the known chunks, or has found them and is not done yet. */
		p.a.hold_seals = step % 2;
		(void)pair_put(&p.a, "new", chunks(0, LARGE));
		pair_run(&p);
		pair_seal_now(&p.a);
		pair_run(&p);
		assert_true(node_collect_done(p.a.node, ticket));
		assert_complete(&p.a, "new");
		assert_true(blocks(&p.a) < 2 * LARGE);
	}
}

static void a_block_that_the_sealer_has_found_stays(void **state)
{
	(void)state;
	for (uint32_t step = 0; step < ROUND_STEPS; step++) {
		struct manifest old;
		struct entry found;
		struct node_stat st;
		auto_pair p;

		start(&p, true, KEEP_MS);
		assert_int_equal(node_stat(p.a.node, pair_put(&p.a, "old", chunks(0, 1)), 0, &st),
				 ERR_OK);
		assert_int_equal(manifest_decode(st.a.content, &old), ERR_OK);
		assert_int_equal(pair_unlink_name(&p.a, "old"), ERR_OK);
		add_garbage(&p.a, GARBAGE);
		(void)request(&p.a, everything);
		for (uint32_t k = 0; k < step; k++)
			tick(&p.a, false);
		pair_wait(&p, 1);
		p.a.hold_seals = true;
		(void)pair_put(&p.a, "new", chunks(0, 1));
		const enum err known = node_known(p.a.node, &old.at[0], (struct bytes){0}, &found);

		pair_run(&p);
		assert_int_equal(mapping_has(p.a.kv, &old.at[0].name), known);
	}
}

static void a_round_waits_for_an_import_unless_it_stalls(void **state)
{
	(void)state;
	for (int stalls = 0; stalls < 2; stalls++) {
		struct event make = {.kind = EV_MAKE,
				     .make = {.dir = INODE_ROOT,
					      .name = bytes_text("new"),
					      .what = {.type = TYPE_FILE, .unnamed = true},
					      .open = true,
					      .write = true}};
		struct event done = {.kind = EV_SEALED};
		auto_wr manifest = {0};
		struct node_stat st;
		auto_pair p;

		start(&p, true, KEEP_MS);
		assert_int_equal(node_stat(p.a.node, pair_put(&p.a, "old", chunks(0, 1)), 0, &st),
				 ERR_OK);
		wr_bytes(&manifest, st.a.content);
		assert_int_equal(pair_unlink_name(&p.a, "old"), ERR_OK);
		assert_int_equal(pair_step(&p.a, &make), ERR_OK);
		done.sealed.work = node_query_import(p.a.node, make.make.file);
		done.sealed.manifest = wr_view(&manifest);
		pass(&p, SECOND_MS);
		const uint64_t ticket = request(&p.a, everything);

		pass(&p, (stalls ? 70 : 50) * SECOND_MS);
		assert_int_equal(node_collect_done(p.a.node, ticket), stalls);
		assert_int_equal(pair_step(&p.a, &done), stalls ? ERR_STALE : ERR_OK);
		pair_run(&p);
		assert_true(node_collect_done(p.a.node, ticket));
		assert_int_equal(blocks(&p.a), !stalls);
	}
}

static void a_folder_that_is_never_quiet_is_collected(void **state)
{
	auto_pair p;
	uint32_t steps = 0;

	(void)state;
	start(&p, true, KEEP_MS);
	(void)pair_put(&p.a, "f", chunks(0, 1));
	add_garbage(&p.a, GARBAGE);
	for (uint64_t ticket = request(&p.a, everything); !node_collect_done(p.a.node, ticket);) {
		assert_true(++steps < ROUND_STEPS);
		pair_edit(&p.a, "f", chunks(steps, 1));
		tick(&p.a, false);
	}
	assert_true(blocks(&p.a) <= steps + 1);
	assert_complete(&p.a, "f");
}

static void an_acknowledgement_may_arrive_during_a_round(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, false, KEEP_MS);
	(void)pair_put(&p.a, "f", chunks(0, 3));
	settle(&p);
	pair_unlink(&p);
	pair_edit(&p.a, "f", chunks(10, 3));
	expire(&p);
	assert_int_equal(blocks(&p.a), 6);
	add_garbage(&p.a, 10 * GARBAGE);
	const uint64_t ticket = request(&p.a, (struct collect_request){.older_than_ms = -1});

	tick(&p.a, false);
	pair_link(&p);
	for (int k = 0; k < 4; k++) {
		while (pair_run_one(&p))
			continue;
		pair_wait(&p, 10 * SECOND_MS * 1000);
	}
	assert_false(node_collect_done(p.a.node, ticket));
	settle(&p);
	assert_int_equal(blocks(&p.a), 3);
}

static void a_second_unread_edit_may_arrive_at_any_step(void **state)
{
	(void)state;
	for (uint32_t step = 0; step < ROUND_STEPS; step++) {
		auto_pair p;

		write_unread_version(&p);
		const uint32_t original = blocks(&p.a);

		add_garbage(&p.a, GARBAGE);
		pair_edit(&p.b, "f", chunks(101, 1));
		assert_int_equal(pair_step(&p.b, &(struct event){.kind = EV_CUT}), ERR_OK);
		(void)request(&p.a, everything);
		for (uint32_t k = 0; k < step; k++)
			tick(&p.a, false);
		p.b.deaf = true;
		pair_run(&p);
		retire_and_expire(&p);
		assert_int_equal(blocks(&p.a), original);
	}
}

/* ---- hostile manifests ---- */

static enum err no_unread(void *arg, const struct missing *node, struct reach mark)
{
	(void)arg;
	(void)node;
	(void)mark;
	return ERR_INVAL;
}

/* Each node names the next 256 times, the last names the first, and the root calls it a chunk. */
static void repeated_nodes_are_followed_once(void **state)
{
	static struct entry children[MANIFEST_NODE_MAX];
	const uint8_t levels = MANIFEST_DEPTH_MAX;
	struct kv *kv = kv_new_map();
	struct reachable *r = reachable_new(kv, &(struct reachable_hooks){.unread = no_unread});
	struct entry entry = {.kind = ENTRY_NODE, .len = 1, .stored = 1, .id = {{1}}};
	auto_wr bytes = {0};
	uint32_t followed = 0, count;

	(void)state;
	for (uint8_t level = 0; level < levels; level++) {
		entry.name.b[0] = (uint8_t)(1 + (level + 1) % levels);
		for (size_t k = 0; k < ARRAY_LEN(children); k++)
			children[k] = entry;
		wr_reset(&bytes);
		node_encode(&bytes, 1, children, ARRAY_LEN(children));
		entry.name.b[0] = (uint8_t)(1 + level);
		assert_int_equal(mapping_put_node(kv, &entry.name, wr_view(&bytes)), ERR_OK);
	}
	while (!reachable_list(r))
		;
	entry.kind = ENTRY_CHUNK;
	wr_reset(&bytes);
	manifest_encode(&bytes, &(struct manifest){.size = 1, .count = 1, .at = {entry}});
	const struct reach mark = {.class = COLLECT_KEPT, .relied_on = true, .complete = true};

	assert_int_equal(reachable_mark(r, wr_view(&bytes), mark), ERR_OK);
	while (!reachable_follow(r, &count))
		followed++;
	assert_int_equal(followed, levels);
	for (uint32_t k = 0; k < levels; k++)
		assert_int_equal(reachable_mark_at(r, k).class, COLLECT_KEPT);
	reachable_free(r);
	kv_free_map(kv);
}

static const struct kv_ops *plain_ops;
static uint32_t node_reads, backward_reads;

static enum err count_node_reads(void *self, struct bytes key, struct bytes *ret)
{
	static uint8_t last[1 + HASH_LEN];

	if (key.at[0] == TABLE_NODE) {
		node_reads++;
		backward_reads += bytes_compare(key, BYTES_OF(last)) < 0;
		memcpy(last, key.at, sizeof(last));
	}
	return plain_ops->get(self, key, ret);
}

static void test_leaves_are_read_in_the_order_of_the_index(void **state)
{
	auto_pair p;

	(void)state;
	start(&p, true, KEEP_MS);
	for (uint32_t k = 0; k < 8; k++)
		(void)pair_put(&p.a, (char[]){(char)('a' + k), 0}, chunks(k * LARGE, LARGE));
	settle(&p);
	plain_ops = p.a.kv->ops;
	struct kv_ops counting = *plain_ops;

	counting.get = count_node_reads;
	p.a.kv->ops = &counting;
	assert_int_equal(measure(&p.a, COLLECT_GARBAGE), 0);
	p.a.kv->ops = plain_ops;
	assert_int_equal(node_reads, rows(&p.a, "N"));
	assert_int_equal(backward_reads, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_leaves_are_read_in_the_order_of_the_index),
		cmocka_unit_test(versions_go_when_they_expire),
		cmocka_unit_test(a_request_works_on_a_full_disk),
		cmocka_unit_test(a_clock_that_jumps_is_trusted_only_on_request),
		cmocka_unit_test(an_absent_member_finds_the_base_of_its_edit),
		cmocka_unit_test(retiring_a_member_frees_what_it_blocked),
		cmocka_unit_test(the_base_of_a_conflict_stays),
		cmocka_unit_test(an_open_file_stays_until_it_is_closed),
		cmocka_unit_test(a_writer_on_a_replaced_version_keeps_it_elsewhere),
		cmocka_unit_test(an_edit_of_an_expired_version_has_a_base),
		cmocka_unit_test(a_removed_file_leaves_no_version),
		cmocka_unit_test(damage_goes_with_its_version),
		cmocka_unit_test(a_copy_takes_no_blocks_from_a_replaced_version),
		cmocka_unit_test(missing_nodes_are_fetched_first),
		cmocka_unit_test(a_node_that_nobody_has_blocks_no_other_file),
		cmocka_unit_test(an_unreadable_file_keeps_its_earlier_versions),
		cmocka_unit_test(an_unreadable_copy_keeps_its_original),
		cmocka_unit_test(a_draft_keeps_the_predecessors_of_its_base),
		cmocka_unit_test(an_unreadable_copy_keeps_an_original_that_has_a_tombstone),
		cmocka_unit_test(a_file_that_is_written_anew_is_complete_on_its_author),
		cmocka_unit_test(files_that_share_a_partly_fetched_manifest_keep_its_base),
		cmocka_unit_test(an_own_version_needs_its_nodes_too),
		cmocka_unit_test(a_stored_node_is_not_lost),
		cmocka_unit_test(a_predecessor_waits_for_the_rest_of_the_history),
		cmocka_unit_test(a_refusal_ends_with_the_roster),
		cmocka_unit_test(a_cache_drops_superseded_versions_when_it_needs_space),
		cmocka_unit_test(a_former_keeper_holds_what_it_promised),
		cmocka_unit_test(a_former_keeper_holds_chunks_that_later_versions_share),
		cmocka_unit_test(a_cache_holds_versions_whose_author_has_left),
		cmocka_unit_test(the_last_readable_version_stays),
		cmocka_unit_test(a_keeper_fetches_the_retained_versions),
		cmocka_unit_test(own_chunks_in_the_version_of_another_stay),
		cmocka_unit_test(a_restored_author_holds_its_chunks_in_old_versions),
		cmocka_unit_test(a_restored_author_holds_its_chunks_in_a_file_that_no_keeper_has),
		cmocka_unit_test(a_joiner_dates_the_history_by_the_records),
		cmocka_unit_test(a_version_is_loaded_for_a_restore),
		cmocka_unit_test(an_undecided_mass_change_keeps_all_its_versions),
		cmocka_unit_test(an_expired_alert_keeps_nothing),
		cmocka_unit_test(the_author_of_a_mass_change_keeps_all_that_it_replaces),
		cmocka_unit_test(a_few_removals_wait_only_for_the_window),
		cmocka_unit_test(a_promoted_copy_keeps_its_base),
		cmocka_unit_test(a_quarantined_change_keeps_its_base),
		cmocka_unit_test(a_rejected_removal_keeps_only_a_file_that_it_would_bring_back),
		cmocka_unit_test(old_contents_may_be_written_again_at_any_step),
		cmocka_unit_test(a_block_that_the_sealer_has_found_stays),
		cmocka_unit_test(a_round_waits_for_an_import_unless_it_stalls),
		cmocka_unit_test(a_folder_that_is_never_quiet_is_collected),
		cmocka_unit_test(an_acknowledgement_may_arrive_during_a_round),
		cmocka_unit_test(a_second_unread_edit_may_arrive_at_any_step),
		cmocka_unit_test(repeated_nodes_are_followed_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
