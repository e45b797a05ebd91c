// SPDX-License-Identifier: MIT
/* test_content_ask.c - questions about files being written: sizes, blocks, where the bytes are */
#include "fake_suite.h"
#include "pair.h"
#include "replica/node_impl.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define TEXT(s) bytes_text(s)

static struct node_stat stat_of(struct side *s, struct inode_id i)
{
	struct node_stat st;

	assert_int_equal(node_stat(s->node, i, 0, &st), ERR_OK);
	return st;
}

static uint64_t blocks_of(struct side *s, struct inode_id i)
{
	return stat_of(s, i).blocks;
}

/* Blocks are those of bytes that were written, or show of the version below: holes and what was
 * cut off take none. */
static void test_blocks(void **state)
{
	static uint8_t data[3 * PAIR_CHUNK];
	struct pair p;
	struct inode_id i;
	const uint64_t chunk = PAIR_CHUNK / 512;

	(void)state;
	pair_init(&p, ROLE_NONE);
	memset(data, 7, sizeof(data));
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	assert_int_equal(blocks_of(&p.a, i), 0);
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 1 << 20, TEXT("x")), ERR_OK);
	assert_int_equal(stat_of(&p.a, i).size, (1 << 20) + 1);
	assert_int_equal(blocks_of(&p.a, i), 1);
	assert_int_equal(pair_write(&p.a, f, 0, (struct bytes){data, 511}), ERR_OK);
	assert_int_equal(blocks_of(&p.a, i), 1);
	assert_int_equal(pair_write(&p.a, f, 511, (struct bytes){data, 1}), ERR_OK);
	assert_int_equal(blocks_of(&p.a, i), 2);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	i = pair_put(&p.a, "g", BYTES_OF(data));
	assert_int_equal(blocks_of(&p.a, i), 3 * chunk);
	p.a.hold_seals = true;
	f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, sizeof(data), (struct bytes){data, 512}), ERR_OK);
	assert_int_equal(blocks_of(&p.a, i), 3 * chunk + 1);
	assert_int_equal(pair_truncate(&p.a, f, PAIR_CHUNK), ERR_OK);
	assert_int_equal(blocks_of(&p.a, i), chunk);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK); /* cut, and not sealed yet */
	assert_int_equal(blocks_of(&p.a, i), chunk);
	f = pair_open(&p.a, i, true);
	assert_int_equal(pair_truncate(&p.a, f, 512), ERR_OK);
	assert_int_equal(blocks_of(&p.a, i), 1);
	assert_int_equal(pair_truncate(&p.a, f, 4 * PAIR_CHUNK), ERR_OK); /* zeros */
	assert_int_equal(blocks_of(&p.a, i), 1);
	assert_int_equal(pair_write(&p.a, f, PAIR_CHUNK, (struct bytes){data, 1024}), ERR_OK);
	assert_int_equal(blocks_of(&p.a, i), 3);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	pair_fini(&p);
}

static void test_zeros_in_a_hole_leave_blocks(void **state)
{
	static const uint8_t data[8 * PAIR_CHUNK] = {1};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	const struct inode_id i = pair_put(&p.a, "f", BYTES_OF(data));
	const uint64_t f = pair_open(&p.a, i, true);
	struct event punch = {.kind = EV_ZERO, .zero = {f, PAIR_CHUNK, 4 * PAIR_CHUNK, true}};

	assert_int_equal(blocks_of(&p.a, i), PAIR_CHUNK / 512);
	assert_int_equal(pair_step(&p.a, &punch), ERR_OK);
	assert_true(blocks_of(&p.a, i) > 0);
	punch = (struct event){.kind = EV_ZERO, .zero = {f, 0, sizeof(data), true}};
	assert_int_equal(pair_step(&p.a, &punch), ERR_OK);
	assert_int_equal(blocks_of(&p.a, i), 0);
	pair_fini(&p);
}

/* Only the work that is being sealed can be asked for by its number: not the one that is written
 * over it meanwhile, nor one that is done, nor one that never was. */
static void test_works_by_number(void **state)
{
	struct pair p;
	struct entry e;
	struct piece piece;
	struct event ev = {.kind = EV_SEALED};

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	struct inode_id i = pair_put(&p.a, "f", TEXT("one"));
	uint64_t sealing = p.a.works[0], active = sealing + 1024; /* of the same inode */
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("two")), ERR_OK);
	assert_int_equal(node_work_size(p.a.node, sealing), 3);
	for (uint64_t no = sealing; no <= active + 1; no++) {
		struct node_map map = {.pieces = &piece, .count = 1};
		bool is = no == sealing;
		if (no > sealing + 2 && no < active - 2)
			continue;
		assert_int_equal(node_work_size(p.a.node, no), is ? 3 : 0);
		assert_int_equal(node_work_map(p.a.node, no, 0, 3, &map), is ? ERR_OK : ERR_STALE);
		assert_int_equal(node_work_reuse(p.a.node, no, 0, &e), is ? ERR_NOENT : ERR_STALE);
		ev.sealed.work = no;
		ev.sealed.err = ERR_IO;
		if (is)
			continue;
		assert_int_equal(pair_step(&p.a, &ev), ERR_OK); /* it was dropped meanwhile */
		assert_int_equal(p.a.did[ACT_REPORT], 0);
	}
	pair_seal_now(&p.a);
	assert_int_equal(node_work_size(p.a.node, sealing), 0);
	assert_int_equal(node_work_reuse(p.a.node, sealing, 0, &e), ERR_STALE);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	pair_seal_now(&p.a);
	pair_fini(&p);
}

/* A range is mapped in as few pieces as it has, each with bytes in it: a hole that ends where the
 * range ends is one, and a range that ends in a write does not show what follows. */
static void test_pieces_of_a_range(void **state)
{
	static const struct {
		uint64_t off, len;
		uint32_t count;
		uint64_t first; /* bytes in the first piece */
		bool hole; /* it is one */
	} row[] = {
		{0, 100, 1, 100, true}, {50, 50, 1, 50, true},   {0, 101, 2, 100, true},
		{100, 4, 1, 4, false},  {101, 2, 1, 2, false},   {103, 10, 2, 1, false},
		{104, 96, 1, 96, true}, {104, 97, 2, 96, true},  {0, 500, 4, 100, true},
		{200, 1, 1, 1, false},  {201, 100, 0, 0, false},
	};
	struct pair p;
	struct inode_id i;

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 100, TEXT("four")), ERR_OK);
	assert_int_equal(pair_write(&p.a, f, 200, TEXT("1")), ERR_OK);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	for (size_t k = 0; k < ARRAY_LEN(row); k++) {
		struct piece pieces[8];
		struct node_map map = {.pieces = pieces, .count = ARRAY_LEN(pieces)};
		assert_int_equal(
			node_work_map(p.a.node, p.a.works[0], row[k].off, row[k].len, &map),
			ERR_OK);
		assert_int_equal(map.count, row[k].count);
		if (map.count == 0)
			continue;
		assert_int_equal(pieces[0].len, row[k].first);
		assert_int_equal(pieces[0].kind, row[k].hole ? PIECE_ZERO : PIECE_DATA);
		for (uint32_t n = 0; n < map.count; n++)
			assert_true(pieces[n].len > 0);
	}
	pair_fini(&p);
}

/* With room for a few pieces those are the first of all there are: nothing is left out between. */
static void test_few_pieces_of_a_range(void **state)
{
	struct piece all[8], some[8];
	struct node_map whole = {.pieces = all, .count = ARRAY_LEN(all)};
	struct pair p;
	struct inode_id i;

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	uint64_t f = pair_open(&p.a, i, true);
	for (uint64_t off = 10; off < 40; off += 10)
		assert_int_equal(pair_write(&p.a, f, off, TEXT("12345")), ERR_OK);
	assert_int_equal(pair_truncate(&p.a, f, 50), ERR_OK);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	assert_int_equal(node_work_map(p.a.node, p.a.works[0], 0, 50, &whole), ERR_OK);
	assert_int_equal(whole.count, 7);
	for (uint32_t max = 1; max < whole.count; max++) {
		struct node_map map = {.pieces = some, .count = max};
		assert_int_equal(node_work_map(p.a.node, p.a.works[0], 0, 50, &map), ERR_OK);
		assert_int_equal(map.count, max);
		for (uint32_t k = 0; k < max; k++)
			assert_true(some[k].kind == all[k].kind && some[k].len == all[k].len &&
				    some[k].addr == all[k].addr);
	}
	pair_fini(&p);
}

/* Nor does a hole at their end grow by one that comes later, over a version that is being sealed.
 */
static void test_few_pieces_of_two_works(void **state)
{
	struct event ev = {.kind = EV_READ};
	struct pair p;
	struct inode_id i;

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	uint64_t f = pair_open(&p.a, i, true);
	for (uint64_t off = 0; off <= NODE_PIECES_MAX; off += 2)
		assert_int_equal(pair_write(&p.a, f, off, TEXT("x")), ERR_OK);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	ev.read.file = pair_open(&p.a, i, true);
	ev.read.len = 2 * NODE_PIECES_MAX;
	ev.read.pieces = calloc(NODE_PIECES_MAX, sizeof(struct piece));
	assert_int_equal(pair_truncate(&p.a, ev.read.file, ev.read.len), ERR_OK);
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	assert_true(ev.read.more && ev.read.count == NODE_PIECES_MAX);
	assert_int_equal(ev.read.pieces[NODE_PIECES_MAX - 1].len, 1);
	free(ev.read.pieces);
	pair_fini(&p);
}

/* The version that a file is open on is no news for the kernel's pages; of a closed one any may be.
 */
static void test_what_is_news(void **state)
{
	struct pair p;
	bool news = false;

	(void)state;
	pair_init(&p, ROLE_NONE);
	const struct inode_id i = pair_put(&p.a, "f", TEXT("text"));
	struct node *n = p.a.node;
	assert_int_equal(content_changed(n->content, &n->step, i, &news), ERR_OK);
	assert_true(news);
	(void)pair_open(&p.a, i, false);
	assert_int_equal(content_changed(n->content, &n->step, i, &news), ERR_OK);
	assert_false(news);
	pair_fini(&p);
}

/* A chunk is taken over although the next byte was written, or the one before. */
static void test_reuse_beside_a_write(void **state)
{
	static uint8_t data[4 * PAIR_CHUNK];
	struct pair p;
	struct entry e;

	(void)state;
	pair_init(&p, ROLE_NONE);
	for (size_t k = 0; k < sizeof(data); k++)
		data[k] = (uint8_t)(k / PAIR_CHUNK + 1);
	struct inode_id i = pair_put(&p.a, "f", BYTES_OF(data));
	p.a.hold_seals = true;
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, PAIR_CHUNK, (struct bytes){data, PAIR_CHUNK}), ERR_OK);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	for (uint64_t k = 0; k < 4; k++)
		assert_int_equal(node_work_reuse(p.a.node, p.a.works[0], k * PAIR_CHUNK, &e),
				 k == 1 ? ERR_NOENT : ERR_OK);
	assert_int_equal(node_work_reuse(p.a.node, p.a.works[0], 4 * PAIR_CHUNK, &e), ERR_NOENT);
	pair_fini(&p);
}

/* A short version stands in its record and has no chunk that could be taken over. */
static void test_no_reuse_of_short_versions(void **state)
{
	struct pair p;
	struct entry e;

	(void)state;
	pair_init(&p, ROLE_NONE);
	struct inode_id i = pair_put(&p.a, "f", TEXT("short"));
	p.a.hold_seals = true;
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, PAIR_CHUNK, TEXT("x")), ERR_OK);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	assert_int_equal(node_work_reuse(p.a.node, p.a.works[0], 0, &e), ERR_NOENT);
	pair_fini(&p);
}

/* What is no file is not opened, nor cut. */
static void test_only_files_are_opened(void **state)
{
	struct pair p;
	struct event ev = {.kind = EV_MAKE};
	struct node_stat st;

	(void)state;
	pair_init(&p, ROLE_NONE);
	ev.make.dir = INODE_ROOT;
	ev.make.name = TEXT("link");
	ev.make.what = (struct make){.type = TYPE_SYMLINK, .target = TEXT("target")};
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	struct inode_id i = ev.make.inode;
	assert_int_equal(node_stat(p.a.node, i, 0, &st), ERR_OK);
	assert_int_equal(st.size, 6);
	assert_int_equal(st.blocks, 0);
	ev = (struct event){.kind = EV_OPEN};
	ev.open.inode = i;
	assert_int_equal(pair_step(&p.a, &ev), ERR_INVAL);
	ev = (struct event){.kind = EV_TRUNCATE};
	ev.truncate.inode = i;
	assert_int_equal(pair_step(&p.a, &ev), ERR_INVAL);
	ev.truncate.inode = INODE_ROOT;
	assert_int_equal(pair_step(&p.a, &ev), ERR_ISDIR);
	ev.truncate.inode.op = 999;
	ev.truncate.inode.inc = 999;
	assert_int_equal(pair_step(&p.a, &ev), ERR_NOENT);
	pair_fini(&p);
}

/*
 * A file loses its name between a program's lookup and its open, and its bytes were never sealed:
 * it has none any more, and the program must look again (it would read an empty file).
 */
static void test_opened_when_it_has_gone(void **state)
{
	struct event open = {.kind = EV_OPEN};
	struct inode_id i;
	struct pair p;

	(void)state;
	for (int over = 0; over < 2; over++) {
		pair_init(&p, ROLE_NONE);
		assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
		(void)pair_put(&p.a, "g", TEXT("new"));
		uint64_t f = pair_open(&p.a, i, true);
		assert_int_equal(pair_write(&p.a, f, 0, TEXT("old")), ERR_OK);
		assert_int_equal(over ? pair_rename(&p.a, "g", "f") : pair_unlink_name(&p.a, "f"),
				 ERR_OK);
		uint64_t again = pair_open(&p.a, i, false); /* somebody holds it: it is there */
		assert_int_equal(pair_close(&p.a, again, false), ERR_OK);
		assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
		open.open.inode = i;
		assert_int_equal(pair_step(&p.a, &open), ERR_STALE);
		pair_fini(&p);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_blocks),
		cmocka_unit_test(test_zeros_in_a_hole_leave_blocks),
		cmocka_unit_test(test_works_by_number),
		cmocka_unit_test(test_pieces_of_a_range),
		cmocka_unit_test(test_few_pieces_of_a_range),
		cmocka_unit_test(test_reuse_beside_a_write),
		cmocka_unit_test(test_no_reuse_of_short_versions),
		cmocka_unit_test(test_few_pieces_of_two_works),
		cmocka_unit_test(test_what_is_news),
		cmocka_unit_test(test_only_files_are_opened),
		cmocka_unit_test(test_opened_when_it_has_gone),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
