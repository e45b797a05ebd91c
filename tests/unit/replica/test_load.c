// SPDX-License-Identifier: MIT
/* test_load.c - a start from the rows of the index: with all of them, or not at all */
#include "failing.h"
#include "fake_suite.h"
#include "pair.h"
#include "replica/db/schema.h"
#include "replica/node_impl.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define FILES 8

/* A device with some of everything: a version that is sealed and another over it, operations that
 * are in no bundle, a device that its brake holds, what that acknowledged. */
static void busy(struct pair *p)
{
	char name[] = "f0";

	pair_init(p, ROLE_WRITER);
	pair_unlink(p);
	pair_stop(&p->a);
	p->a.config.brake = (struct brake_limits){.percent = 10, .files = 2};
	pair_start(&p->a);
	for (int k = 0; k < FILES; k++, name[1]++)
		(void)pair_put(&p->a, name, bytes_text(name));
	pair_link(p);
	pair_run(p);
	pair_wait(p, 60u * 1000 * 1000);
	pair_run(p);
	for (int k = 0; k < 4; k++) {
		name[1]--;
		assert_int_equal(pair_unlink_name(&p->b, name), ERR_OK);
		pair_run(p);
	}
	pair_unlink(p);
	p->a.hold_seals = true;
	struct inode_id i = pair_put(&p->a, "new", bytes_text("one"));
	uint64_t f = pair_open(&p->a, i, true);
	assert_int_equal(pair_write(&p->a, f, 9, bytes_text("two")), ERR_OK);
	assert_int_equal(pair_mkdir(&p->a, "dir", &i), ERR_OK);
	assert_int_equal(pair_rename(&p->a, "f0", "f00"), ERR_OK);
}

static enum err load(struct side *s, struct kv *kv)
{
	struct node *n = node_new(kv, &s->config);
	enum err e = n ? node_load(n) : ERR_IO;

	node_free(n);
	return e;
}

/* Whichever row cannot be read: the start fails, and does not go on with what it has. */
static void test_rows_that_cannot_be_read(void **state)
{
	struct failing kv = {0};
	struct pair p;

	(void)state;
	busy(&p);
	kv = (struct failing){.kv = {&failing_ops, &kv}, .under = p.a.kv};
	assert_int_equal(load(&p.a, &kv.kv), ERR_OK);
	for (const uint64_t calls = kv.calls; kv.fails_at < calls; kv.fails_at++) {
		kv.calls = 0;
		enum err e = load(&p.a, &kv.kv);
		if (kv.fails_at && e != ERR_IO)
			print_error("access %u of %u\n", (unsigned)kv.fails_at, (unsigned)calls);
		assert_int_equal(e, kv.fails_at ? ERR_IO : ERR_OK);
	}
	pair_fini(&p);
}

/* The rows that a start reads; of others it needs none. */
static bool is_read(struct bytes key)
{
	static const char tables[] = {TABLE_LOG,  TABLE_HELD,   TABLE_OUT,
				      TABLE_WORK, TABLE_EXTENT, TABLE_ROSTER};

	if (key.at[0] == TABLE_STATE)
		return key.at[1] == STATE_CLOCK || key.at[1] == STATE_BRAKE ||
		       key.at[1] == STATE_ACK;
	return memchr(tables, key.at[0], sizeof(tables));
}

/* A statement about rules may have a body of any length, which later releases may use. */
static bool has_any_length(struct bytes key, struct bytes value)
{
	struct member_record record;

	if (key.at[0] != TABLE_ROSTER)
		return false;
	assert_int_equal(member_decode(value, &record), ERR_OK);
	vector_unref(record.vec);
	return record.has_rules;
}

/* A row that is longer or shorter than it was written is damage, and told. */
static void test_damaged_rows(void **state)
{
	struct pair p;
	uint8_t at[KV_KEY_MAX] = {1};
	struct bytes key = {at, 1}, value;
	uint32_t tried[256] = {0};

	(void)state;
	busy(&p);
	while (kv_next(p.a.kv, key, true, &key, &value) == ERR_OK) {
		struct wr row = {0};
		memmove(at, key.at, key.len);
		key.at = at;
		if (!is_read(key) || has_any_length(key, value))
			continue;
		tried[at[0]]++;
		wr_bytes(&row, value);
		for (int longer = 0; longer < 2; longer++) {
			struct kv *kv = pair_rows_copy(p.a.kv);
			wr_reset(&row);
			wr_bytes(&row, value);
			wr_u8(&row, 0);
			struct bytes garbled = {row.at, longer ? row.len : row.len - 2};
			assert_int_equal(kv_put(kv, key, garbled), ERR_OK);
			enum err e = load(&p.a, kv);
			if (e != ERR_DAMAGED)
				print_error("row %c%c, %d\n", at[0], at[1], longer);
			assert_int_equal(e, ERR_DAMAGED);
			kv_free_map(kv);
		}
		wr_fini(&row);
	}
	assert_true(tried[TABLE_LOG] > 1 && tried[TABLE_HELD] && tried[TABLE_OUT] > 2 &&
		    tried[TABLE_WORK] > 3 && tried[TABLE_EXTENT] > 1 && tried[TABLE_ROSTER] > 2 &&
		    tried[TABLE_STATE] > 3);
	pair_fini(&p);
}

/* What is found after a start is what was there. */
static void test_all_is_there(void **state)
{
	struct node_counts live, is;
	struct node_aside aside[4] = {0}, found[4] = {0};
	struct node_stat st, was;
	struct shown at;
	struct pair p;

	(void)state;
	busy(&p);
	struct node *n = node_new(p.a.kv, &p.a.config);
	assert_int_equal(node_load(n), ERR_OK);
	node_counts(p.a.node, &live);
	node_counts(n, &is);
	is.pieces = live.pieces; /* told by the packs */
	is.piece_bytes = live.piece_bytes;
	assert_memory_equal(&is, &live, sizeof(is));
	assert_true(live.set_aside && live.records_held && live.works == 2 && live.bytes_unsealed);
	assert_int_equal(node_aside(p.a.node, aside, 4), 1);
	assert_int_equal(node_aside(n, found, 4), 1);
	assert_memory_equal(found, aside, sizeof(found));
	assert_true(vector_equal(node_vector(n), node_vector(p.a.node)));
	assert_int_equal(pair_lookup(&p.a, "new", &at), ERR_OK);
	assert_int_equal(node_stat(p.a.node, at.id, 0, &was), ERR_OK);
	assert_int_equal(node_stat(n, at.id, 0, &st), ERR_OK);
	assert_int_equal(st.size, 12);
	assert_int_equal(st.mtime_ns, was.mtime_ns);
	assert_int_equal(st.blocks, was.blocks);
	assert_int_equal(log_incs(n->log), log_incs(p.a.node->log));
	assert_int_equal(log_current(n->log), log_current(p.a.node->log));
	assert_int_equal(log_life(n->log), log_life(p.a.node->log));
	assert_true(log_life(n->log) != 0);
	node_free(n);
	pair_fini(&p);
}

/* What is in no bundle yet bounds what may be acknowledged, and so it does after a crash. */
static void test_what_is_held_back(void **state)
{
	struct oldest live = {.t = UINT64_MAX}, is = {.t = UINT64_MAX};
	struct pair p;

	(void)state;
	busy(&p);
	struct kv *kv = kv_new_map();
	struct node *n = pair_replay(&p.a, 0, p.a.frames_count, kv);
	outbox_held(p.a.node->outbox, &live);
	outbox_held(n->outbox, &is);
	assert_int_equal(is.t, live.t);
	assert_true(live.t < UINT64_MAX && live.own_seq > 0);
	assert_true(vector_equal(is.vec, live.vec));
	assert_int_equal(is.life, live.life);
	assert_int_equal(is.own_seq, live.own_seq);
	node_free(n);
	kv_free_map(kv);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_rows_that_cannot_be_read),
		cmocka_unit_test(test_damaged_rows),
		cmocka_unit_test(test_all_is_there),
		cmocka_unit_test(test_what_is_held_back),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
