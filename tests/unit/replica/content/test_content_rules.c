// SPDX-License-Identifier: MIT
/* test_content_rules.c - files that share a place in a table, limits, and what waits for whom */
#include "fake_suite.h"
#include "pair.h"
#include "replica/content/content_impl.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_impl.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define TEXT(s) bytes_text(s)

static void write_over(struct side *s, struct inode_id i, const char *text)
{
	uint64_t f = pair_open(s, i, true);

	assert_int_equal(pair_write(s, f, 0, TEXT(text)), ERR_OK);
	assert_int_equal(pair_close(s, f, true), ERR_OK);
}

static void reads(struct side *s, uint64_t file, const char *want)
{
	struct wr got = {0};

	assert_int_equal(pair_read(s, file, 0, 100, 0, &got), ERR_OK);
	assert_true(bytes_equal(wr_view(&got), TEXT(want)));
	wr_fini(&got);
}

/* What is done with a file is nothing to another whose id falls into the same bucket. */
static void test_neighbours(void **state)
{
	struct pair p;
	struct inode_id i, j;
	uint64_t op, t;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	outbox_clock(p.a.node->outbox, &op, &t);
	outbox_set_clock(p.a.node->outbox, i.op + CONTENT_BUCKETS, t);
	assert_int_equal(pair_make(&p.a, "g", &j), ERR_OK);
	struct content *c = p.a.node->content;
	assert_ptr_equal(content_bucket(c, i), content_bucket(c, j));
	write_over(&p.a, i, "one");
	write_over(&p.a, j, "two");
	pair_run(&p);
	uint64_t f = pair_open(&p.a, i, false);
	assert_true(content_busy(c, i));
	assert_false(content_busy(c, j));
	uint64_t g = pair_open(&p.a, j, false);
	reads(&p.a, f, "one");
	reads(&p.a, g, "two");
	p.a.hold_seals = true;
	const uint64_t writer = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, writer, 0, TEXT("1ne")), ERR_OK);
	assert_true(content_is_written(c, i) && !content_is_written(c, j));
	assert_int_equal(pair_rename(&p.a, "g", "h"), ERR_OK); /* it does not wait for f */
	pair_run(&p);
	struct shown at;
	assert_int_equal(pair_lookup(&p.b, "h", &at), ERR_OK);
	assert_int_equal(pair_close(&p.a, writer, true), ERR_OK);
	write_over(&p.a, j, "2wo");
	assert_int_equal(p.a.works_count, 2); /* nor does its next version */
	pair_seal_now(&p.a);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	reads(&p.a, f, "1ne");
	reads(&p.a, g, "2wo");
	assert_int_equal(pair_close(&p.a, g, false), ERR_OK);
	assert_true(content_busy(c, i) && !content_busy(c, j));
	pair_run(&p);
	pair_same(&p);
	pair_fini(&p);
}

/* Wherever in the table a file stands: it is cut in its time, and the oldest version that is on its
 * way bounds what is acknowledged. */
static void test_each_in_its_time(void **state)
{
	enum { FILES = 4, SECOND = 1000000 };
	struct pair p;
	struct inode_id i[FILES];
	uint64_t op, t, file[FILES];

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	struct content *c = p.a.node->content;
	for (uint32_t k = 0; k < FILES; k++) {
		const char name[2] = {(char)('a' + k), 0};
		outbox_clock(p.a.node->outbox, &op, &t);
		while (k < 2) { /* in the last bucket, and in the first */
			const struct inode_id id = {log_life(p.a.node->log), op};
			if (content_bucket(c, id) == content_bucket(c, (struct inode_id){0, 0}) +
							     (k ? 0 : CONTENT_BUCKETS - 1))
				break;
			op++;
		}
		outbox_set_clock(p.a.node->outbox, op, t);
		assert_int_equal(pair_make(&p.a, name, &i[k]), ERR_OK);
		file[k] = pair_open(&p.a, i[k], true);
		assert_int_equal(pair_write(&p.a, file[k], 0, TEXT("x")), ERR_OK);
		pair_wait(&p, SECOND / 4);
	}
	struct oldest first = {.t = UINT64_MAX}, is = {.t = UINT64_MAX};
	pair_wait(&p, CONTENT_QUIET_USEC - FILES * SECOND / 4);
	for (uint32_t k = 0; k < FILES; k++) {
		assert_int_equal(p.a.works_count, k + 1);
		content_held(c, k ? &is : &first);
		pair_wait(&p, SECOND / 4);
	}
	assert_true(first.t < UINT64_MAX);
	assert_int_equal(is.t, first.t);
	pair_seal_now(&p.a);
	for (uint32_t k = 0; k < FILES; k++)
		assert_int_equal(pair_write(&p.a, file[k], 0, TEXT("y")), ERR_OK);
	struct event ev = {.kind = EV_CUT};
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	assert_int_equal(p.a.works_count, FILES);
	pair_stop(&p.a);
	pair_start(&p.a);
	assert_int_equal(p.a.works_count, FILES); /* asked for again */
	pair_fini(&p);
}

/* Who writes has seen what the tree shows, from the first byte, also after a crash. */
static void test_who_writes_has_seen(void **state)
{
	struct pair p;
	struct inode_id d;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct inode_id i = pair_put(&p.a, "f", TEXT("x"));
	pair_run(&p);
	assert_int_equal(pair_mkdir(&p.b, "d", &d), ERR_OK);
	pair_run(&p);
	assert_null(p.a.node->log->own_top);
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("y")), ERR_OK);
	assert_non_null(log_seen(p.a.node->log));
	assert_true(vector_equal(p.a.node->log->own_top, log_seen(p.a.node->log)));
	struct kv *kv = kv_new_map();
	struct node *n = pair_replay(&p.a, 0, p.a.frames_count, kv);
	assert_true(vector_equal(n->log->own_top, log_seen(p.a.node->log)));
	assert_false(content_busy(n->content, d));
	node_free(n);
	kv_free_map(kv);
	pair_fini(&p);
}

/* The kernel has seen what a program here wrote, and is not told when that is a version; but it is
 * when it was written over an older one than it shows. */
static void test_who_wrote_it_is_not_told(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct inode_id i = pair_put(&p.a, "f", TEXT("one"));
	pair_run(&p);
	uint32_t told = p.a.visible_changes;
	write_over(&p.a, i, "two");
	assert_int_equal(p.a.visible_changes, told);
	pair_run(&p);
	uint64_t f = pair_open(&p.a, i, true);
	write_over(&p.b, i, "theirs");
	pair_run(&p);
	told = p.a.visible_changes;
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("mine")), ERR_OK);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	assert_true(p.a.visible_changes > told);
	pair_run(&p);
	pair_same(&p);
	pair_fini(&p);
}

/* So with names: what peerfsd itself removes, the kernel still has.  The change says so. */
static void test_what_the_daemon_does_is_told(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	(void)pair_put(&p.a, "f", TEXT("one"));
	(void)pair_put(&p.a, "g", TEXT("two"));
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	assert_int_equal(p.a.daemon_entries, 0);
	struct event ev = {.kind = EV_UNLINK, .by_daemon = true};
	ev.name.dir = INODE_ROOT;
	ev.name.name = bytes_text("g");
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	assert_int_equal(p.a.daemon_entries, 1);
	pair_run(&p);
	pair_fini(&p);
}

/* The conflict copy in the root. */
static struct shown copy_shown(struct side *s)
{
	struct shown e = {.name_len = 0};
	uint8_t last[NAME_BYTES_MAX];

	do {
		const struct bytes after = {last, e.name_len};
		memcpy(last, e.name, e.name_len);
		assert_int_equal(view_next(node_view(s->node), INODE_ROOT, after, &e), ERR_OK);
	} while (e.kind != SHOWN_COPY);
	return e;
}

static struct inode_id copy_at(struct side *s)
{
	return copy_shown(s).id;
}

/* What is written to a conflict copy stays, though its version is replaced then, or hidden behind
 * an equal one, or was before the first write. */
static void test_a_copy_that_is_open(void **state)
{
	(void)state;
	for (int k = 0; k < 4; k++) {
		const bool hidden = k & 1, written = k & 2;
		struct event cut = {.kind = EV_CUT};
		struct pair p;
		pair_init(&p, ROLE_WRITER);
		struct inode_id i = pair_put(&p.a, "f", TEXT("base"));
		pair_run(&p);
		pair_unlink(&p);
		uint64_t theirs = pair_open(&p.b, i, true);
		assert_int_equal(pair_write(&p.b, theirs, 0, TEXT("them")), ERR_OK);
		assert_int_equal(pair_step(&p.b, &cut), ERR_OK);
		pair_wait(&p, 1000);
		write_over(&p.a, i, "ours");
		p.a.hold_seals = true;
		if (hidden)
			write_over(&p.a, i, "them");
		pair_link(&p);
		pair_run(&p);
		const struct inode_id copy = copy_at(&p.a);
		uint64_t f = pair_open(&p.a, copy, true);
		if (written)
			assert_int_equal(pair_write(&p.a, f, 0, TEXT("m")), ERR_OK);
		if (!hidden)
			assert_int_equal(pair_write(&p.b, theirs, 0, TEXT("then")), ERR_OK);
		assert_int_equal(pair_close(&p.b, theirs, true), ERR_OK);
		pair_seal_now(&p.a);
		p.a.hold_seals = false;
		pair_run(&p);
		reads(&p.a, f, written ? "mhem" : "them");
		assert_int_equal(pair_write(&p.a, f, 0, TEXT("mine")), ERR_OK);
		assert_int_equal(pair_truncate(&p.a, f, 3), ERR_OK);
		reads(&p.a, f, "min");
		assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
		pair_run(&p);
		assert_int_equal(pair_entries(&p.b), 2 + !hidden);
		reads(&p.b, pair_open(&p.b, copy, false), "min");
		pair_same(&p);
		pair_fini(&p);
	}
}

/* Who opens a copy for writing and writes nothing has not edited it: it goes when another removes
 * it.  What is written after that stays, as in any file. */
static void copy_held(bool written)
{
	struct pair p;

	pair_init(&p, ROLE_WRITER);
	struct inode_id i = pair_put(&p.a, "f", TEXT("base"));
	pair_run(&p);
	pair_unlink(&p);
	write_over(&p.b, i, "them");
	pair_wait(&p, 1000);
	write_over(&p.a, i, "ours");
	pair_link(&p);
	pair_run(&p);
	pair_unlink(&p);
	const struct shown copy = copy_shown(&p.b);
	struct event ev = {.kind = EV_UNLINK};
	ev.name.dir = INODE_ROOT;
	ev.name.name = (struct bytes){copy.name, copy.name_len};
	assert_int_equal(pair_step(&p.b, &ev), ERR_OK);
	uint64_t f = pair_open(&p.a, copy.id, true);
	pair_link(&p);
	pair_run(&p);
	reads(&p.a, f, "them");
	struct node_stat st;
	assert_int_equal(node_stat(p.a.node, copy.id, f, &st), ERR_OK); /* as of any open file */
	assert_true(st.a.type == TYPE_FILE && st.a.mode == 0644 && st.a.nlink == 0);
	assert_true(st.size == 4 && st.mtime_ns != 0);
	if (written)
		assert_int_equal(pair_write(&p.a, f, 0, TEXT("mine")), ERR_OK);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.a), 1 + written);
	assert_int_equal(pair_conflicts(&p.a), written);
	if (written)
		reads(&p.b, pair_open(&p.b, copy.id, false), "mine");
	pair_same(&p);
	pair_fini(&p);
}

static void test_a_copy_that_is_held(void **state)
{
	(void)state;
	copy_held(false);
	copy_held(true);
}

/* A copy that was looked up and stands behind an equal version since can be read, and not written
 * to: who comes by a path finds what stands there now. */
static void test_a_copy_that_is_hidden(void **state)
{
	struct event open = {.kind = EV_OPEN}, cut = {.kind = EV_TRUNCATE};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct inode_id i = pair_put(&p.a, "f", TEXT("base"));
	pair_run(&p);
	pair_unlink(&p);
	write_over(&p.b, i, "them");
	pair_wait(&p, 1000);
	write_over(&p.a, i, "ours");
	p.a.hold_seals = true;
	write_over(&p.a, i, "them");
	pair_link(&p);
	pair_run(&p);
	open.open.inode = cut.truncate.inode = copy_at(&p.a);
	pair_seal_now(&p.a);
	reads(&p.a, pair_open(&p.a, open.open.inode, false), "them");
	open.open.write = true;
	assert_int_equal(pair_step(&p.a, &open), ERR_STALE);
	assert_int_equal(pair_step(&p.a, &cut), ERR_STALE);
	pair_run(&p);
	pair_same(&p);
	pair_fini(&p);
}

/* Who writes through a handle of before another's version came did not build on that: the base of
 * the conflict is what was open, though the other has written on since. */
static void test_base_of_what_was_open(void **state)
{
	struct past_conflict c;
	struct shown s;
	struct wr base = {0};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct inode_id i = pair_put(&p.a, "f", TEXT("base"));
	pair_run(&p);
	uint64_t f = pair_open(&p.a, i, true);
	write_over(&p.b, i, "them");
	pair_run(&p);
	pair_unlink(&p);
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("mine")), ERR_OK);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	write_over(&p.b, i, "then");
	pair_link(&p);
	pair_run(&p);
	pair_same(&p);
	manifest_inline(&base, TEXT("base"));
	for (struct side *x = &p.a; x; x = x == &p.a ? &p.b : NULL) {
		assert_int_equal(view_find(node_view(x->node), copy_at(x), &s), ERR_OK);
		assert_int_equal(past_conflict(node_view(x->node), &s, &c), ERR_OK);
		assert_true(bytes_equal(past_bytes(&c.base), wr_view(&base)));
		past_conflict_fini(&c);
	}
	wr_fini(&base);
	pair_fini(&p);
}

/* A file that is cut to a size while others write into it is no version yet. */
static void test_truncated_while_written(void **state)
{
	struct pair p;
	struct inode_id i;
	struct event ev = {.kind = EV_TRUNCATE};

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	(void)pair_open(&p.a, i, true);
	ev.truncate.inode = i;
	ev.truncate.size = 7;
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	assert_int_equal(p.a.works_count, 0);
	pair_wait(&p, CONTENT_QUIET_USEC);
	assert_int_equal(p.a.works_count, 1);
	pair_fini(&p);
}

/* So many files are open at a time and no more, each version that is read counting as one. */
static void test_files_max(void **state)
{
	struct event ev = {.kind = EV_OPEN};
	struct node_stat st;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	ev.open.inode = pair_put(&p.a, "f", TEXT("x"));
	assert_int_equal(node_stat(p.a.node, ev.open.inode, 0, &st), ERR_OK);
	ev.open.version = st.a.version;
	uint64_t first = 0;
	for (uint32_t k = 0; k < NODE_FILES_MAX; k++) {
		assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
		assert_true(ev.open.file != first);
		first = k ? first : ev.open.file;
	}
	assert_int_equal(pair_step(&p.a, &ev), ERR_NFILE);
	struct event now = {.kind = EV_OPEN};
	now.open.inode = ev.open.inode;
	assert_int_equal(pair_step(&p.a, &now), ERR_NFILE);
	struct event made = {
		.kind = EV_MAKE,
		.make = {.dir = INODE_ROOT, .name = TEXT("g"), .what.type = TYPE_FILE}};
	struct shown s;
	assert_int_equal(pair_step(&p.a, &made), ERR_NFILE);
	assert_int_equal(view_lookup(node_view(p.a.node), INODE_ROOT, TEXT("g"), &s), ERR_NOENT);
	assert_int_equal(pair_close(&p.a, first, false), ERR_OK);
	assert_int_equal(pair_step(&p.a, &now), ERR_OK);
	assert_int_equal(pair_step(&p.a, &ev), ERR_NFILE);
	pair_fini(&p);
}

/* A file may end where its size still is a number, and not behind. */
static void test_the_largest_file(void **state)
{
	struct inode_id i;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, INT64_MAX - 1, TEXT("ab")), ERR_FBIG);
	assert_int_equal(pair_write(&p.a, f, INT64_MAX - 1, TEXT("a")), ERR_OK);
	assert_int_equal(pair_truncate(&p.a, f, (uint64_t)INT64_MAX + 1), ERR_FBIG);
	assert_int_equal(pair_truncate(&p.a, f, 0), ERR_OK);
	assert_int_equal(pair_truncate(&p.a, f, INT64_MAX), ERR_OK);
	struct node_stat st;
	assert_int_equal(node_stat(p.a.node, i, f, &st), ERR_OK);
	assert_int_equal(st.size, INT64_MAX);
	pair_fini(&p);
}

/* A file whose versions take long to seal has them less often, while it is busy. */
static void test_slow_to_seal(void **state)
{
	const uint64_t took = CONTENT_BUSY_USEC / 5;
	struct inode_id i;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("1")), ERR_OK);
	pair_wait(&p, CONTENT_QUIET_USEC);
	assert_int_equal(p.a.works_count, 1);
	p.now += took;
	pair_seal_now(&p.a);
	const uint64_t begun = p.now;
	while (!p.a.works_count) {
		assert_int_equal(pair_write(&p.a, f, 0, TEXT("2")), ERR_OK);
		pair_wait(&p, CONTENT_QUIET_USEC / 2);
	}
	assert_true(p.now - begun >= 10 * took);
	assert_true(p.now - begun <= 10 * took + CONTENT_QUIET_USEC);
	pair_fini(&p);
}

#define IMAGE_BYTES (16U << 20)

static void scatter(struct side *s, uint64_t file)
{
	for (uint64_t k = 0; k < 16; k++)
		assert_int_equal(pair_write(s, file, 2 * k, (struct bytes){&(uint8_t){0}, 1}),
				 ERR_OK);
}

/* Return the seconds until the next version begins, and ingest it.  The image has only zeros, and
 * is too large for pair_seal_now(). */
static int await_version(struct pair *p)
{
	const struct manifest hole = {.size = IMAGE_BYTES,
				      .holes = IMAGE_BYTES,
				      .count = 1,
				      .at = {{.kind = ENTRY_HOLE, .len = IMAGE_BYTES}}};
	struct event ev = {.kind = EV_SEALED};
	struct wr encoded = {0};
	int seconds = 0;

	for (; !p->a.works_count && seconds < 1000; seconds++)
		pair_wait(p, 1000000);
	assert_int_equal(p->a.works_count, 1);
	manifest_encode(&encoded, &hole);
	ev.sealed.work = p->a.works[--p->a.works_count];
	ev.sealed.manifest = wr_view(&encoded);
	assert_int_equal(pair_step(&p->a, &ev), ERR_OK);
	wr_fini(&encoded);
	return seconds;
}

static void test_a_quiet_image_is_published(void **state)
{
	struct inode_id i;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	const uint64_t f = pair_open(&p.a, i, true);

	assert_int_equal(pair_truncate(&p.a, f, IMAGE_BYTES), ERR_OK);
	assert_int_equal(await_version(&p), 2);
	/* The burst takes long enough to earn one more.  Then the file backs off, and recovers. */
	for (int save = 0; save < QUIET_BURST + 3; save++) {
		scatter(&p.a, f);
		assert_int_equal(await_version(&p), save == QUIET_BURST + 1 ? 300 : 30);
	}
	pair_fini(&p);
}

/* What was done to a file before it was written to does not wait for what was written. */
static void test_what_came_before_a_write(void **state)
{
	struct event ev = {.kind = EV_SETATTR};
	struct node_stat st;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct inode_id i = pair_put(&p.a, "f", TEXT("x"));
	pair_run(&p);
	pair_unlink(&p);
	p.a.hold_seals = true;
	ev.setattr.inode = i;
	ev.setattr.set_mode = true;
	ev.setattr.mode = 0400;
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	write_over(&p.a, i, "y");
	ev.setattr.mode = 0444;
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	pair_link(&p);
	pair_run(&p);
	assert_int_equal(node_stat(p.b.node, i, 0, &st), ERR_OK);
	assert_int_equal(st.a.mode, 0400);
	pair_seal_now(&p.a);
	pair_run(&p);
	assert_int_equal(node_stat(p.b.node, i, 0, &st), ERR_OK);
	assert_int_equal(st.a.mode, 0444);
	pair_fini(&p);
}

/* What is thrown away with the last close holds nothing back any more. */
static void test_thrown_away(void **state)
{
	struct node_counts n;
	struct inode_id i;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	assert_int_equal(pair_make(&p.a, "tmp", &i), ERR_OK);
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("x")), ERR_OK);
	assert_int_equal(pair_rename(&p.a, "tmp", "t"), ERR_OK);
	assert_int_equal(pair_unlink_name(&p.a, "t"), ERR_OK);
	node_counts(p.a.node, &n);
	assert_true(n.records_held > 0);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	node_counts(p.a.node, &n);
	assert_int_equal(n.records_held, 0);
	assert_int_equal(n.works, 0);
	assert_int_equal(n.bytes_unsealed, 0);
	assert_false(content_busy(p.a.node->content, i));
	struct event ev = {.kind = EV_OPEN};
	ev.open.inode = i;
	assert_int_equal(pair_step(&p.a, &ev), ERR_STALE);
	assert_false(content_busy(p.a.node->content, i)); /* it may be forgotten */
	pair_fini(&p);
}

/* A file that lost its name before it was opened can be opened as long as its bytes are there. */
static void test_opened_before_its_bytes_go(void **state)
{
	struct inode_id i;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK); /* as for open(2) with O_CREAT */
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("x")), ERR_OK);
	reads(&p.a, f, "x");
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	i = pair_put(&p.a, "g", TEXT("sealing"));
	assert_int_equal(pair_unlink_name(&p.a, "g"), ERR_OK);
	reads(&p.a, pair_open(&p.a, i, false), "sealing");
	pair_fini(&p);
}

/* What was written over a version that was sealed since goes on from that, also after a crash. */
static void test_over_a_sealed_version(void **state)
{
	struct pair p;
	struct shown at;
	struct node_stat st;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	p.a.hold_seals = true;
	struct inode_id i = pair_put(&p.a, "f", TEXT("one"));
	write_over(&p.a, i, "two");
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("2wo")), ERR_OK);
	pair_seal_now(&p.a); /* the first; the second goes on */
	pair_unlink(&p);
	pair_stop(&p.a);
	p.a.hold_seals = false;
	pair_start(&p.a);
	pair_link(&p);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.a), 1);
	assert_int_equal(pair_lookup(&p.a, "f", &at), ERR_OK);
	reads(&p.a, pair_open(&p.a, at.id, false), "2wo");
	assert_int_equal(node_stat(p.a.node, at.id, 0, &st), ERR_OK);
	struct dot bases[4];
	uint32_t count = 0;
	assert_int_equal(view_bases(node_view(p.a.node), at.id, bases, 4, &count), ERR_OK);
	assert_int_equal(count, 1);
	pair_same(&p);
	pair_fini(&p);
}

/* In the journal the place of a file that will stand beside another has a proper name. */
static void test_places_in_the_journal(void **state)
{
	static const struct {
		const char *name;
		enum err want;
	} row[] = {{"f", ERR_OK}, {"", ERR_DAMAGED}, {"a/b", ERR_DAMAGED}, {"..", ERR_DAMAGED}};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	(void)pair_put(&p.a, "f", TEXT("one"));
	for (size_t k = 0; k < ARRAY_LEN(row); k++) {
		struct wr w = {0};
		wr_u64(&w, p.a.works[0]);
		wr_u64(&w, INODE_ROOT.inc);
		wr_u64(&w, INODE_ROOT.op);
		wr_bytes(&w, TEXT(row[k].name));
		assert_int_equal(
			content_replay(p.a.node->content, &p.a.node->step, J_BESIDE, wr_view(&w)),
			row[k].want);
		wr_fini(&w);
	}
	pair_fini(&p);
}

/*
 * What was written over an older version than the one shown, and is not sealed when its file goes:
 * closed it becomes a file of its own, in the root if the directory goes too; but what somebody has
 * open still goes with the last close, as in any file that was removed.
 */
static void test_beside_or_gone(void **state)
{
	enum { OPEN, CLOSED, WITHOUT_DIRECTORY, HOWS };

	(void)state;
	for (int how = 0; how < HOWS; how++) {
		struct event move = {.kind = EV_RENAME}, rm = {.kind = EV_UNLINK};
		struct pair p;
		struct inode_id d;
		pair_init(&p, ROLE_WRITER);
		assert_int_equal(pair_mkdir(&p.a, "d", &d), ERR_OK);
		struct inode_id i = pair_put(&p.a, "f", TEXT("base"));
		move.rename.from_dir = INODE_ROOT;
		move.rename.to_dir = rm.name.dir = d;
		move.rename.from = move.rename.to = rm.name.name = TEXT("f");
		assert_int_equal(pair_step(&p.a, &move), ERR_OK);
		pair_run(&p);
		p.a.hold_seals = true;
		uint64_t f = pair_open(&p.a, i, true);
		assert_int_equal(pair_write(&p.a, f, 0, TEXT("mine")), ERR_OK);
		if (how != OPEN)
			assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
		write_over(&p.b, i, "theirs");
		pair_run(&p);
		assert_int_equal(pair_step(&p.a, &rm), ERR_OK);
		rm.kind = EV_RMDIR;
		rm.name.dir = INODE_ROOT;
		rm.name.name = TEXT("d");
		if (how != CLOSED)
			assert_int_equal(pair_step(&p.a, &rm), ERR_OK);
		if (how == OPEN)
			assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
		pair_seal_now(&p.a);
		pair_run(&p);
		struct shown e;
		enum err in_d = view_next(node_view(p.a.node), d, (struct bytes){0}, &e);
		assert_int_equal(in_d == ERR_OK, how == CLOSED);
		assert_int_equal(pair_entries(&p.a), how == OPEN ? 0 : 1);
		assert_true(node_idle(p.a.node));
		pair_same(&p);
		pair_fini(&p);
	}
}

/* Another device saves a file with the same contents and then removes it.  A later write through
 * an open handle brings it back, whether the two changes arrive together or one after the other. */
static void test_write_after_equal_rewrite_and_removal(void **state)
{
	(void)state;
	for (int together = 0; together < 2; together++) {
		struct shown entry;
		struct pair p;

		pair_init(&p, ROLE_WRITER);
		const struct inode_id inode = pair_put(&p.a, "f", TEXT("base"));
		pair_run(&p);
		const uint64_t handle = pair_open(&p.a, inode, true);
		if (together)
			pair_unlink(&p);
		write_over(&p.b, inode, "base");
		pair_run(&p);
		assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
		if (together)
			pair_link(&p);
		pair_run(&p);
		assert_int_equal(pair_entries(&p.a), 0);

		assert_int_equal(pair_write(&p.a, handle, 0, TEXT("mine")), ERR_OK);
		assert_int_equal(pair_close(&p.a, handle, true), ERR_OK);
		pair_run(&p);
		assert_int_equal(pair_lookup(&p.b, "f", &entry), ERR_OK);
		reads(&p.b, pair_open(&p.b, entry.id, false), "mine");
		pair_same(&p);
		pair_fini(&p);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_neighbours),
		cmocka_unit_test(test_each_in_its_time),
		cmocka_unit_test(test_who_writes_has_seen),
		cmocka_unit_test(test_a_copy_that_is_open),
		cmocka_unit_test(test_a_copy_that_is_held),
		cmocka_unit_test(test_a_copy_that_is_hidden),
		cmocka_unit_test(test_base_of_what_was_open),
		cmocka_unit_test(test_truncated_while_written),
		cmocka_unit_test(test_who_wrote_it_is_not_told),
		cmocka_unit_test(test_what_the_daemon_does_is_told),
		cmocka_unit_test(test_files_max),
		cmocka_unit_test(test_the_largest_file),
		cmocka_unit_test(test_slow_to_seal),
		cmocka_unit_test(test_a_quiet_image_is_published),
		cmocka_unit_test(test_what_came_before_a_write),
		cmocka_unit_test(test_thrown_away),
		cmocka_unit_test(test_over_a_sealed_version),
		cmocka_unit_test(test_places_in_the_journal),
		cmocka_unit_test(test_beside_or_gone),
		cmocka_unit_test(test_opened_before_its_bytes_go),
		cmocka_unit_test(test_write_after_equal_rewrite_and_removal),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
