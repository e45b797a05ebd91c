// SPDX-License-Identifier: MIT
/* test_keep.c - a node's history: how long it is kept, read, and brought back */
#include "base/duration.h"
#include "fake_suite.h"
#include "pair.h"
#include "replica/parts/replay/node_tree.h"
#include "replica/retention/duty.h"
#include "replica/tree/merge/recent.h"
#include "replica/tree/query/past.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include "replica/db/schema.h"
#include <cmocka.h>

static uint32_t versions(struct side *s, const char *name)
{
	struct past_versions l = {0};
	struct past_dir root;

	past_root(&root);
	enum err e = past_versions(node_view(s->node), &root, bytes_text(name), &l);
	uint32_t n = e ? 0 : l.count;
	past_versions_fini(&l);
	return n;
}

/* The last version but one at a name. */
static struct past_version before(struct side *s, const char *name, struct past_versions *l)
{
	struct past_dir root;

	past_root(&root);
	assert_int_equal(past_versions(node_view(s->node), &root, bytes_text(name), l), ERR_OK);
	assert_true(l->count > 1);
	return l->at[1];
}

static struct inode_id put_over(struct side *s, const char *name, const char *text)
{
	struct shown f;

	assert_int_equal(pair_lookup(s, name, &f), ERR_OK);
	uint64_t file = pair_open(s, f.id, true);
	assert_int_equal(pair_truncate(s, file, 0), ERR_OK);
	assert_int_equal(pair_write(s, file, 0, bytes_text(text)), ERR_OK);
	assert_int_equal(pair_close(s, file, true), ERR_OK);
	return f.id;
}

static void shows(struct side *s, const char *name, const char *text)
{
	struct shown f;
	struct wr got = {0};

	assert_int_equal(pair_lookup(s, name, &f), ERR_OK);
	uint64_t file = pair_open(s, f.id, false);
	assert_int_equal(pair_read(s, file, 0, 100, 0, &got), ERR_OK);
	assert_true(bytes_equal(wr_view(&got), bytes_text(text)));
	assert_int_equal(pair_close(s, file, false), ERR_OK);
	wr_fini(&got);
}

/* What was replaced is forgotten after so long by who keeps it so long; the tree is the same. */
static void test_kept_so_long(void **state)
{
	(void)state;
	struct pair p;

	pair_init(&p, ROLE_WRITER);
	(void)pair_put(&p.a, "f", bytes_text("one"));
	(void)pair_put(&p.a, "g", bytes_text("gone"));
	(void)put_over(&p.a, "f", "two");
	assert_int_equal(pair_unlink_name(&p.a, "g"), ERR_OK);
	pair_run(&p);
	pair_stop(&p.b);
	p.b.config.keep_ms = 30 * DAY_MS;
	pair_start(&p.b);
	pair_link(&p); /* an absent device's last deletions would stay */
	pair_run(&p);
	assert_int_equal(versions(&p.b, "f"), 2);
	assert_int_equal(versions(&p.b, "g"), 1);
	pair_wait(&p, 29 * DAY_USEC);
	assert_int_equal(versions(&p.b, "f"), 2);
	assert_int_equal(versions(&p.b, "g"), 1);
	pair_wait(&p, 2 * DAY_USEC);
	assert_int_equal(versions(&p.b, "f"), 1);
	assert_int_equal(versions(&p.b, "g"), 0);
	assert_int_equal(versions(&p.a, "f"), 2); /* it keeps all */
	shows(&p.b, "f", "two");
	pair_same(&p);
	pair_fini(&p);
}

static enum err restore(struct side *s, const char *name, const struct past_version *v)
{
	struct event ev = {.kind = EV_RESTORE};

	ev.restore.dir = INODE_ROOT;
	ev.restore.name = bytes_text(name);
	ev.restore.what = (struct make){
		.type = TYPE_FILE, .mode = 0644, .content = past_bytes(v), .mtime_ns = v->mtime_ns};
	return pair_step(s, &ev);
}

/* Restoring is seen by the other, survives a crash, and moves no bytes. */
static void test_restored(void **state)
{
	(void)state;
	struct pair p;
	struct past_versions l = {0};

	pair_init(&p, ROLE_WRITER);
	(void)pair_put(&p.a, "f", bytes_text("one"));
	(void)put_over(&p.a, "f", "two");
	pair_run(&p);
	size_t packs = p.b.packs.len;
	struct past_version v = before(&p.b, "f", &l);
	assert_int_equal(restore(&p.b, "f", &v), ERR_OK);
	past_versions_fini(&l);
	pair_run(&p);
	assert_int_equal(p.b.packs.len, packs);
	shows(&p.a, "f", "one");
	pair_same(&p);
	assert_int_equal(versions(&p.a, "f"), 3);
	pair_stop(&p.b);
	pair_start(&p.b);
	shows(&p.b, "f", "one");
	assert_int_equal(versions(&p.b, "f"), 3);
	pair_fini(&p);
}

/* A version that is on its way is waited for: it would count as seen, and be lost. */
static void test_restore_waits(void **state)
{
	(void)state;
	struct pair p;
	struct past_versions l = {0};
	static char text[PAIR_CHUNK + 1];

	pair_init(&p, ROLE_WRITER);
	(void)pair_put(&p.a, "f", bytes_text("one"));
	(void)put_over(&p.a, "f", "two");
	struct past_version v = before(&p.a, "f", &l);
	p.a.hold_seals = true;
	memset(text, 'x', PAIR_CHUNK);
	(void)put_over(&p.a, "f", text);
	assert_int_equal(restore(&p.a, "f", &v), ERR_AGAIN);
	p.a.hold_seals = false;
	pair_seal_now(&p.a);
	assert_int_equal(restore(&p.a, "f", &v), ERR_OK);
	past_versions_fini(&l);
	pair_run(&p);
	shows(&p.b, "f", "one");
	assert_int_equal(versions(&p.b, "f"), 4);
	pair_fini(&p);
}

/* A reader restores nothing, but reads any version, while others read the present one. */
static void test_past_is_read(void **state)
{
	(void)state;
	struct pair p;
	struct past_versions l = {0};
	struct wr got = {0};
	struct event ev = {.kind = EV_OPEN};

	pair_init(&p, ROLE_READER);
	(void)pair_put(&p.a, "f", bytes_text("one"));
	(void)put_over(&p.a, "f", "two");
	pair_run(&p);
	struct past_version v = before(&p.b, "f", &l);
	assert_int_equal(restore(&p.b, "f", &v), ERR_ROFS);
	ev.open.inode = v.inode;
	ev.open.version = v.dot;
	assert_int_equal(pair_step(&p.b, &ev), ERR_OK);
	shows(&p.b, "f", "two");
	assert_int_equal(pair_read(&p.b, ev.open.file, 0, 100, 0, &got), ERR_OK);
	assert_true(bytes_equal(wr_view(&got), bytes_text("one")));
	assert_int_equal(pair_close(&p.b, ev.open.file, false), ERR_OK);
	struct event write = ev;
	write.open.write = true;
	assert_int_equal(pair_step(&p.a, &write), ERR_INVAL);
	ev.open.version.op += 1000;
	assert_int_equal(pair_step(&p.b, &ev), ERR_NOENT);
	wr_fini(&got);
	past_versions_fini(&l);
	pair_fini(&p);
}

/* An index in which each lookup of a block waits for the disk. */
static const struct kv_ops *fast_ops;
static uint64_t block_lookups;

static enum err slow_get(void *self, struct bytes key, struct bytes *ret)
{
	block_lookups += key.at[0] == TABLE_PIECE;
	return fast_ops->get(self, key, ret);
}

static uint64_t slow_reads(void *self)
{
	(void)self;
	return block_lookups;
}

/* Restart a side on its rows, and return the number of blocks that it looks up. */
static uint64_t lookups_of_start(struct side *s)
{
	static struct kv_ops slow_ops;

	node_free(s->node);
	fast_ops = s->kv->ops;
	slow_ops = *fast_ops;
	slow_ops.get = slow_get;
	slow_ops.disk_reads = slow_reads;
	s->kv->ops = &slow_ops;
	block_lookups = 0;
	s->node = node_new(s->kv, &s->config);
	assert_int_equal(node_load(s->node), ERR_OK);
	assert_int_equal(pair_step(s, &(struct event){.kind = EV_START}), ERR_OK);
	while (node_deadline(s->node) <= s->pair->now) {
		const uint64_t earlier = block_lookups;

		assert_int_equal(pair_step(s, &(struct event){.kind = EV_TICK}), ERR_OK);
		assert_in_range(block_lookups - earlier, 0, KV_STEP_READS);
	}
	s->kv->ops = fast_ops;
	return block_lookups;
}

static void walks_only_in_doubt(enum event_kind kind)
{
	enum { CHUNKS = 12 };
	static uint8_t photo[CHUNKS * PAIR_CHUNK];
	struct event ev = {.kind = kind, .hold = {.inode = INODE_ROOT, .yes = true}};
	struct pair p;

	for (size_t k = 0; k < sizeof(photo); k++)
		photo[k] = (uint8_t)(1 + k / PAIR_CHUNK);
	pair_init(&p, ROLE_WRITER);
	assert_int_equal(pair_step(&p.b, &ev), ERR_OK);
	(void)pair_put(&p.a, "photo", BYTES_OF(photo));
	pair_run(&p);
	pair_unlink(&p);
	assert_int_equal(lookups_of_start(&p.b), 0);

	pair_stop(&p.b); /* the index is rebuilt */
	pair_start(&p.b);
	assert_int_equal(lookups_of_start(&p.b), CHUNKS);
	assert_int_equal(lookups_of_start(&p.b), 0);

	(void)pair_put(&p.a, "absent", (struct bytes){photo + 1, PAIR_CHUNK});
	pair_link(&p);
	while (pair_entries(&p.b) < 2)
		assert_true(pair_run_one(&p));
	pair_unlink(&p);
	assert_int_equal(lookups_of_start(&p.b), kind == EV_KEEP ? 1 : CHUNKS + 1);
	pair_link(&p);
	pair_run(&p);
	pair_unlink(&p);
	assert_int_equal(lookups_of_start(&p.b), 0);

	ev = (struct event){.kind = EV_DAMAGED,
			    .piece = {.name = p.b.pieces[0].name, .addr = p.b.pieces[0].addr}};
	assert_int_equal(pair_step(&p.b, &ev), ERR_OK);
	pair_run(&p);
	struct node_keeping keeping;

	node_keeping(p.b.node, &keeping);
	assert_true(keeping.fetching || keeping.lacking);
	assert_int_equal(lookups_of_start(&p.b), CHUNKS + 1);
	pair_fini(&p);
}

static void test_a_keeper_walks_only_in_doubt(void **state)
{
	(void)state;
	walks_only_in_doubt(EV_KEEP);
}

static void test_pins_are_walked_only_in_doubt(void **state)
{
	(void)state;
	walks_only_in_doubt(EV_PIN);
}

static void move_entry(struct side *s, struct inode_id from, const char *name, struct inode_id to)
{
	struct event ev = {.kind = EV_RENAME,
			   .rename = {from, to, bytes_text(name), bytes_text(name), 0}};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

/* Make a directory in the root, with files of one block each. */
static struct inode_id make_dir(struct side *s, const char *name, unsigned files)
{
	static uint8_t photo[2 * INLINE_BYTES_MAX];
	static unsigned number;
	struct inode_id dir;

	assert_int_equal(pair_mkdir(s, name, &dir), ERR_OK);
	for (unsigned k = 0; k < files; k++) {
		char file[16];

		(void)snprintf(file, sizeof(file), "%u", ++number);
		memcpy(photo, &number, sizeof(number));
		(void)pair_put(s, file, BYTES_OF(photo));
		move_entry(s, INODE_ROOT, file, dir);
	}
	return dir;
}

static void hold(struct side *s, enum event_kind kind, struct inode_id id, bool yes)
{
	assert_int_equal(pair_step(s, &(struct event){.kind = kind, .hold = {id, .yes = yes}}),
			 ERR_OK);
}

/* Return the work of the tree on a keeper of the whole folder when a directory is renamed. */
static uint64_t work_of_rename(unsigned files)
{
	struct node_keeping keeping;
	struct pair p;

	pair_init(&p, ROLE_WRITER);
	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	(void)make_dir(&p.a, "old", files);
	pair_run(&p);
	assert_int_equal(p.b.pieces_count, files);
	const uint64_t before = view_work(node_view(p.b.node));

	assert_int_equal(pair_rename(&p.a, "old", "new"), ERR_OK);
	pair_run(&p);
	const uint64_t work = view_work(node_view(p.b.node)) - before;

	pair_wait(&p, SECOND_USEC);
	pair_run(&p);
	node_keeping(p.a.node, &keeping);
	assert_int_equal(keeping.complete, 1);
	pair_fini(&p);
	return work;
}

static void test_a_rename_makes_a_keeper_examine_no_file(void **state)
{
	(void)state;
	const uint64_t small = work_of_rename(10);

	assert_in_range(work_of_rename(100), 1, small + small / 10);
}

static void test_a_directory_that_moves_in_is_fetched(void **state)
{
	enum { KEPT, PINNED, NOT_EXCLUDED, CASES };
	struct pair p;

	(void)state;
	for (int k = 0; k < CASES; k++) {
		pair_init(&p, ROLE_WRITER);
		const struct inode_id in = make_dir(&p.a, "in", 0), out = make_dir(&p.a, "out", 0);

		pair_run(&p);
		hold(&p.b, k == PINNED ? EV_PIN : EV_KEEP, k == NOT_EXCLUDED ? INODE_ROOT : in,
		     true);
		if (k == NOT_EXCLUDED)
			hold(&p.b, EV_KEEP, out, false);
		pair_unlink(&p);
		(void)make_dir(&p.a, "photos", 3);
		move_entry(&p.a, INODE_ROOT, "photos", out);
		pair_link(&p);
		pair_run(&p);
		assert_int_equal(p.b.pieces_count, 0);
		move_entry(&p.a, out, "photos", in);
		pair_run(&p);
		assert_int_equal(p.b.pieces_count, 3);
		pair_fini(&p);
	}
}

/* The walk of a new keeper reads the root first, and "large" takes it more than one step. */
static void test_a_directory_that_moves_during_the_walk_is_fetched(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	const struct inode_id large = make_dir(&p.a, "large", 0), last = make_dir(&p.a, "last", 0);

	for (unsigned k = 0; k < DUTY_LOOKS; k++) {
		char name[16];

		(void)snprintf(name, sizeof(name), "%u", k);
		struct event ev = {
			.kind = EV_MAKE,
			.make = {.dir = large, .name = bytes_text(name), .what.type = TYPE_FILE}};

		assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	}
	(void)make_dir(&p.a, "photos", 3);
	move_entry(&p.a, INODE_ROOT, "photos", last);
	for (int k = 0; k < 10; k++) { /* so many records take several batches */
		pair_wait(&p, SECOND_USEC);
		pair_run(&p);
	}
	hold(&p.b, EV_KEEP, INODE_ROOT, true);
	assert_int_equal(pair_step(&p.b, &(struct event){.kind = EV_TICK}), ERR_OK);
	move_entry(&p.b, last, "photos", INODE_ROOT);
	pair_run(&p);
	assert_int_equal(p.b.pieces_count, 3);
	pair_fini(&p);
}

/* Restart a side on its rows, as the daemon does. */
static void restart(struct side *s, bool is_clean)
{
	if (is_clean)
		assert_int_equal(node_tree_save_changes(s->node), ERR_OK);
	node_free(s->node);
	s->node = node_new(s->kv, &s->config);
	assert_int_equal(node_load(s->node), ERR_OK);
	assert_int_equal(pair_step(s, &(struct event){.kind = EV_START}), ERR_OK);
}

/* Return the number of directories that "peerfs changes" would read, or -1 for all. */
static int changed_dirs(struct side *s, int64_t since_ms)
{
	struct map *dirs = recent_dirs(node_view(s->node), since_ms);
	const int count = dirs ? (int)map_count(dirs) : -1;

	map_free(dirs);
	return count;
}

static void test_recent_changes_are_known_after_a_restart(void **state)
{
	struct event tick = {.kind = EV_TICK};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	(void)make_dir(&p.a, "old", 1);
	pair_run(&p);
	pair_wait(&p, DAY_USEC);
	assert_int_equal(pair_step(&p.a, &tick), ERR_OK);
	(void)make_dir(&p.a, "new", 1);
	pair_run(&p);
	pair_unlink(&p);
	for (int k = 0; k < 2; k++) {
		restart(&p.b, true);
		assert_int_equal(changed_dirs(&p.b, tick.wall_ms), 2); /* with the root */
		assert_int_equal(changed_dirs(&p.b, tick.wall_ms - 2 * DAY_MS), 3);
	}
	(void)make_dir(&p.b, "unpublished", 1);
	restart(&p.b, false);
	assert_int_equal(changed_dirs(&p.b, tick.wall_ms), -1);
	pair_link(&p);
	pair_run(&p);
	pair_unlink(&p);
	restart(&p.b, false);
	assert_int_equal(changed_dirs(&p.b, tick.wall_ms), -1);
	pair_fini(&p);
}

static enum err clear_value(void *kv, struct bytes key, struct bytes value)
{
	(void)value;
	return kv_put(kv, key, bytes_text(""));
}

/* 0.3.0 writes an empty row for a pin, and leaves the record of complete pins in place. */
static void test_a_pin_of_an_older_release_is_walked_once(void **state)
{
	static const uint8_t pins[] = {TABLE_STATE, STATE_PIN}, photo[PAIR_CHUNK] = {1};
	struct event ev = {.kind = EV_PIN, .hold = {.inode = INODE_ROOT, .yes = true}};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	assert_int_equal(pair_step(&p.b, &ev), ERR_OK);
	(void)pair_put(&p.a, "photo", BYTES_OF(photo));
	pair_run(&p);
	pair_unlink(&p);
	assert_int_equal(kv_each(p.b.kv, BYTES_OF(pins), clear_value, p.b.kv), ERR_OK);
	assert_int_equal(lookups_of_start(&p.b), 1);
	assert_int_equal(lookups_of_start(&p.b), 0);
	pair_fini(&p);
}

static void test_a_keeper_asks_again_for_a_removed_file(void **state)
{
	static const uint8_t photo[PAIR_CHUNK] = {1};
	struct event keep = {.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	assert_int_equal(pair_step(&p.b, &keep), ERR_OK);
	pair_run(&p);
	struct side *cache = pair_add(&p, "cache");

	pair_let_in(&p.a, cache, ROLE_WRITER);
	pair_meet(&p.a, &p.b);
	pair_run(&p);
	pair_unlink(&p);
	(void)pair_put(&p.a, "photo", BYTES_OF(photo));
	assert_int_equal(pair_unlink_name(&p.a, "photo"), ERR_OK);
	pair_meet(&p.a, cache);
	pair_run(&p);
	pair_meet(&p.b, cache);
	for (unsigned k = 0; k < 10; k++) { /* the keeper gives up */
		pair_wait(&p, DAY_USEC / 1000);
		pair_run(&p);
	}
	assert_int_equal(versions(&p.b, "photo"), 1);
	assert_int_equal(p.b.pieces_count, 0);
	pair_meet(&p.b, &p.a);
	pair_run(&p);
	assert_int_equal(p.b.pieces_count, 1);
	assert_memory_equal(&p.b.pieces[0].name, &p.a.pieces[0].name, HASH_LEN);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_kept_so_long),
		cmocka_unit_test(test_restored),
		cmocka_unit_test(test_restore_waits),
		cmocka_unit_test(test_past_is_read),
		cmocka_unit_test(test_a_keeper_walks_only_in_doubt),
		cmocka_unit_test(test_pins_are_walked_only_in_doubt),
		cmocka_unit_test(test_a_rename_makes_a_keeper_examine_no_file),
		cmocka_unit_test(test_a_directory_that_moves_in_is_fetched),
		cmocka_unit_test(test_a_directory_that_moves_during_the_walk_is_fetched),
		cmocka_unit_test(test_recent_changes_are_known_after_a_restart),
		cmocka_unit_test(test_a_pin_of_an_older_release_is_walked_once),
		cmocka_unit_test(test_a_keeper_asks_again_for_a_removed_file),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
