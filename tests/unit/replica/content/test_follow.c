// SPDX-License-Identifier: MIT
/* test_follow.c - a read-only handle grows if, and only if, a version extends its own */
#include "base/rng.h"
#include "pair.h"
#include "replica/content/appends.h"
#include "replica/content/follow.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define CHUNK ((size_t)PAIR_CHUNK)
#define SIZE_LARGEST (80 * CHUNK) /* more than FOLLOW_COMPARE_MAX, and needs manifest nodes */

static uint8_t data[SIZE_LARGEST];

struct scene {
	struct pair p;
	struct inode_id inode;
	uint64_t reader; /* on B */
};

static void write_range(struct scene *s, size_t off, struct bytes bytes)
{
	const uint64_t file = pair_open(&s->p.a, s->inode, true);

	assert_int_equal(pair_write(&s->p.a, file, off, bytes), ERR_OK);
	assert_int_equal(pair_close(&s->p.a, file, true), ERR_OK);
}

static void append(struct scene *s, size_t from, size_t to)
{
	write_range(s, from, (struct bytes){data + from, to - from});
	pair_run(&s->p);
}

static void begin(struct scene *s, size_t size)
{
	pair_init(&s->p, ROLE_WRITER);
	assert_int_equal(pair_make(&s->p.a, "log", &s->inode), ERR_OK);
	if (size)
		write_range(s, 0, (struct bytes){data, size});
	else
		assert_int_equal(pair_close(&s->p.a, pair_open(&s->p.a, s->inode, true), true),
				 ERR_OK);
	pair_run(&s->p);
	s->reader = pair_open(&s->p.b, s->inode, false);
}

static uint64_t size_of_reader(struct scene *s)
{
	struct node_stat st;

	assert_int_equal(node_stat(s->p.b.node, s->inode, s->reader, &st), ERR_OK);
	return st.size;
}

static enum follow_op compare(struct side *b, const struct event *ev)
{
	const uint32_t len = (uint32_t)(ev->follow.size - ev->follow.from);
	struct wr old = {0}, new = {0};

	assert_true(len <= FOLLOW_COMPARE_MAX);
	assert_int_equal(pair_read(b, ev->follow.file, ev->follow.from, len, 0, &old), ERR_OK);
	assert_int_equal(pair_read(b, ev->follow.target, ev->follow.from, len, 0, &new), ERR_OK);
	assert_int_equal(pair_close(b, ev->follow.target, false), ERR_OK);
	const bool same = bytes_equal(wr_view(&old), wr_view(&new));
	wr_fini(&old);
	wr_fini(&new);
	return same ? FOLLOW_SAME : FOLLOW_DIFFERENT;
}

/* Do what the mount does after ACT_NEW_DATA, until the replica waits. */
static enum err follow_once(struct scene *s)
{
	struct event ev = {.kind = EV_FOLLOW, .follow = {.file = s->reader, .next = FOLLOW_LOOK}};

	while (ev.follow.next != FOLLOW_WAIT) {
		ev.follow.what =
			ev.follow.next == FOLLOW_COMPARE ? compare(&s->p.b, &ev) : ev.follow.next;
		const enum err e = pair_step(&s->p.b, &ev);
		if (e)
			return e;
	}
	return ERR_OK;
}

static void follow(struct scene *s)
{
	uint32_t woken;

	do {
		woken = s->p.b.did[ACT_NEW_DATA];
		assert_int_equal(follow_once(s), ERR_OK);
		pair_run(&s->p);
	} while (woken != s->p.b.did[ACT_NEW_DATA]);
}

/* The reader has size bytes, and those from offset from on are on B. */
static void has_grown(struct scene *s, size_t from, size_t size)
{
	struct wr got = {0};

	assert_int_equal(size_of_reader(s), size);
	assert_int_equal(pair_read(&s->p.b, s->reader, from, (uint32_t)(size - from), 0, &got),
			 ERR_OK);
	assert_true(bytes_equal(wr_view(&got), (struct bytes){data + from, size - from}));
	wr_fini(&got);
}

static const size_t sizes[] = {
	0,         1,          INLINE_BYTES_MAX, INLINE_BYTES_MAX + 1, CHUNK,
	CHUNK + 1, 16 * CHUNK, 16 * CHUNK + 5,   70 * CHUNK + 9,       SIZE_LARGEST};

static void it_grows_through_every_form_of_manifest(void **state)
{
	struct scene s;
	(void)state;

	begin(&s, 0);
	for (size_t k = 1; k < ARRAY_LEN(sizes); k++) {
		const uint32_t woken = s.p.b.did[ACT_NEW_DATA];
		pair_wait(&s.p, APPENDS_QUIET_USEC + 1); /* appends in a tight loop are delayed */
		append(&s, sizes[k - 1], sizes[k]);
		assert_int_equal(s.p.b.did[ACT_NEW_DATA], woken + 1);
		assert_int_equal(size_of_reader(&s), sizes[k - 1]);
		follow(&s);
		has_grown(&s, sizes[k - 1], sizes[k]);
	}
	pair_fini(&s.p);
}

static void a_changed_byte_stops_it(void **state)
{
	struct scene s;
	(void)state;

	for (size_t k = 1; k < ARRAY_LEN(sizes) - 1; k++) {
		for (size_t last = 0; last < 2; last++) {
			begin(&s, sizes[k]);
			write_range(&s, last * (sizes[k] - 1), bytes_text("\377"));
			append(&s, sizes[k], sizes[k] + 10);
			follow(&s);
			assert_int_equal(size_of_reader(&s), sizes[k]);
			pair_fini(&s.p);
		}
	}
}

static void it_waits_for_the_added_bytes(void **state)
{
	struct scene s;
	(void)state;

	begin(&s, 70 * CHUNK + 9);
	append(&s, 70 * CHUNK + 9, 75 * CHUNK);
	pair_unlink(&s.p);
	assert_int_equal(follow_once(&s), ERR_OK);
	assert_int_equal(size_of_reader(&s), 70 * CHUNK + 9);
	append(&s, 75 * CHUNK, SIZE_LARGEST);
	pair_link(&s.p);
	pair_run(&s.p);
	follow(&s);
	has_grown(&s, 70 * CHUNK, SIZE_LARGEST);
	assert_int_equal(pair_read(&s.p.b, s.reader, 0, 1, 0, &(struct wr){0}), ERR_AGAIN);
	pair_fini(&s.p);
}

static void a_file_with_a_writer_stays_on_its_version(void **state)
{
	struct scene s;
	(void)state;

	begin(&s, 10);
	(void)pair_open(&s.p.b, s.inode, true);
	append(&s, 10, 20);
	follow(&s);
	assert_int_equal(size_of_reader(&s), 10);
	pair_fini(&s.p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(it_grows_through_every_form_of_manifest),
		cmocka_unit_test(a_changed_byte_stops_it),
		cmocka_unit_test(it_waits_for_the_added_bytes),
		cmocka_unit_test(a_file_with_a_writer_stays_on_its_version),
	};
	const uint8_t seed[32] = {1};
	struct rng rng;

	rng_init(&rng, seed);
	for (size_t k = 0; k < sizeof(data); k++)
		data[k] = (uint8_t)rng_below(&rng, 255);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
