// SPDX-License-Identifier: MIT
/* test_ranges.c - holes that are punched and found, and copies that name stored contents again */
#include "base/rng.h"
#include "fake_suite.h"
#include "pair.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define TEXT(s) bytes_text(s)
#define SPAN 300u

static enum err zero(struct side *s, uint64_t file, uint64_t off, uint64_t len, bool keep_size)
{
	struct event ev = {.kind = EV_ZERO};

	ev.zero.file = file;
	ev.zero.off = off;
	ev.zero.len = len;
	ev.zero.keep_size = keep_size;
	return pair_step(s, &ev);
}

static enum err copy(struct side *s, uint64_t from, uint64_t to, uint64_t off, uint64_t *len)
{
	struct event ev = {.kind = EV_COPY};

	ev.copy.from = from;
	ev.copy.file = to;
	ev.copy.from_off = ev.copy.off = off;
	ev.copy.len = *len;
	enum err e = pair_step(s, &ev);
	*len = ev.copy.len;
	return e;
}

struct model { /* of a file that was never sealed */
	uint8_t byte[SPAN];
	bool data[SPAN];
	uint64_t size;
};

static void model_put(struct model *m, uint64_t off, uint64_t len, uint8_t byte, bool data)
{
	for (uint64_t k = off; k < off + len; k++) {
		m->byte[k] = byte;
		m->data[k] = data;
	}
	m->size = MAX(m->size, off + len);
}

static void compare(struct side *s, uint64_t file, const struct model *m)
{
	struct wr got = {0};

	assert_int_equal(pair_read(s, file, 0, SPAN, 0, &got), ERR_OK);
	assert_int_equal(got.len, m->size);
	assert_true(m->size == 0 || memcmp(got.at, m->byte, m->size) == 0);
	for (uint64_t off = 0; off <= SPAN; off++) {
		for (int hole = 0; hole < 2; hole++) {
			uint64_t want = off, at = 0;
			while (want < m->size && m->data[want] == (bool)hole)
				want++;
			enum err e = node_seek(s->node, file, off, hole, &at);
			bool none = off >= m->size || (!hole && want == m->size);
			assert_int_equal(e, none ? ERR_NODATA : ERR_OK);
			if (!none)
				assert_int_equal(at, want);
		}
	}
	wr_fini(&got);
}

/* After any writes, zeros and truncations a file reads as it must, and each hole is found from each
 * byte before it. */
static void test_holes(void **state)
{
	struct rng rng;

	(void)state;
	rng_init_number(&rng, 1);
	for (int round = 0; round < 40; round++) {
		struct model m = {0};
		struct inode_id i;
		struct pair p;
		uint8_t text[SPAN];

		pair_init(&p, ROLE_NONE);
		assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
		uint64_t f = pair_open(&p.a, i, true);
		for (int k = 0; k < 12; k++) {
			uint64_t off = rng_below(&rng, SPAN), len = 1 + rng_below(&rng, SPAN - off);
			uint8_t byte = (uint8_t)(1 + k);
			switch (rng_below(&rng, 4)) {
			case 0:
				memset(text, byte, len);
				assert_int_equal(
					pair_write(&p.a, f, off, (struct bytes){text, len}),
					ERR_OK);
				model_put(&m, off, len, byte, true);
				break;
			case 1:
				assert_int_equal(zero(&p.a, f, off, len, false), ERR_OK);
				model_put(&m, off, len, 0, false);
				break;
			case 2:
				assert_int_equal(zero(&p.a, f, off, UINT32_MAX, true), ERR_OK);
				if (off < m.size)
					model_put(&m, off, m.size - off, 0, false);
				break;
			default:
				assert_int_equal(pair_truncate(&p.a, f, off), ERR_OK);
				if (off < m.size)
					model_put(&m, off, m.size - off, 0, false);
				m.size = off;
				break;
			}
			compare(&p.a, f, &m);
		}
		pair_stop(&p.a); /* the journal tells it all again */
		pair_start(&p.a);
		pair_fini(&p);
	}
}

/* A hole in a version that is sealed is found between its chunks, under what is written over it. */
static void test_holes_of_a_version(void **state)
{
	static uint8_t data[PAIR_CHUNK];
	struct pair p;
	struct inode_id i;
	uint64_t at;

	(void)state;
	memset(data, 7, sizeof(data));
	pair_init(&p, ROLE_NONE);
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 0, BYTES_OF(data)), ERR_OK);
	assert_int_equal(pair_write(&p.a, f, 3 * PAIR_CHUNK, BYTES_OF(data)), ERR_OK);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	f = pair_open(&p.a, i, true);
	assert_int_equal(node_seek(p.a.node, f, 5, true, &at), ERR_OK);
	assert_int_equal(at, PAIR_CHUNK);
	assert_int_equal(node_seek(p.a.node, f, at, false, &at), ERR_OK);
	assert_int_equal(at, 3 * PAIR_CHUNK);
	assert_int_equal(node_seek(p.a.node, f, at, true, &at), ERR_OK);
	assert_int_equal(at, 4 * PAIR_CHUNK);
	assert_int_equal(pair_write(&p.a, f, 2 * PAIR_CHUNK, TEXT("x")), ERR_OK);
	assert_int_equal(node_seek(p.a.node, f, PAIR_CHUNK, false, &at), ERR_OK);
	assert_int_equal(at, 2 * PAIR_CHUNK);
	assert_int_equal(node_seek(p.a.node, f, at, true, &at), ERR_OK);
	assert_int_equal(at, 2 * PAIR_CHUNK + 1);
	assert_int_equal(zero(&p.a, f, 0, PAIR_CHUNK, true), ERR_OK);
	assert_int_equal(node_seek(p.a.node, f, 0, false, &at), ERR_OK);
	assert_int_equal(at, 2 * PAIR_CHUNK);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	struct node_stat st;
	assert_int_equal(node_stat(p.a.node, i, 0, &st), ERR_OK);
	assert_int_equal(st.blocks, 2 * PAIR_CHUNK / 512);
	pair_fini(&p);
}

static void same(struct side *s, struct inode_id i, struct bytes want)
{
	uint64_t f = pair_open(s, i, false);
	struct wr got = {0};

	assert_int_equal(pair_read(s, f, 0, (uint32_t)want.len + 1, 0, &got), ERR_OK);
	assert_true(bytes_equal(wr_view(&got), want));
	assert_int_equal(pair_close(s, f, false), ERR_OK);
	wr_fini(&got);
}

/* A copy in pieces stores nothing, also if a crash comes between, and goes its own way after. */
static void test_copy(void **state)
{
	static uint8_t data[5 * PAIR_CHUNK + 5];
	struct pair p;
	struct inode_id to;

	(void)state;
	for (size_t k = 0; k < sizeof(data); k++)
		data[k] = (uint8_t)(k / 1000);
	for (int crash = 0; crash < 2; crash++) {
		pair_init(&p, ROLE_NONE);
		struct inode_id from = pair_put(&p.a, "f", BYTES_OF(data));
		uint32_t pieces = p.a.pieces_count;
		assert_int_equal(pair_make(&p.a, "g", &to), ERR_OK);
		uint64_t f = pair_open(&p.a, from, false), g = pair_open(&p.a, to, true);
		uint64_t off = 0, len = 1;
		for (; len; off += len) {
			len = 2 * PAIR_CHUNK + 1;
			assert_int_equal(copy(&p.a, f, g, off, &len), ERR_OK);
		}
		assert_int_equal(off, sizeof(data));
		if (crash) {
			pair_stop(&p.a);
			pair_start(&p.a);
		} else {
			assert_int_equal(pair_close(&p.a, g, true), ERR_OK);
		}
		same(&p.a, to, BYTES_OF(data));
		assert_int_equal(p.a.pieces_count, pieces);
		g = pair_open(&p.a, to, true);
		assert_int_equal(pair_write(&p.a, g, 0, TEXT("other")), ERR_OK);
		assert_int_equal(pair_close(&p.a, g, true), ERR_OK);
		same(&p.a, from, BYTES_OF(data));
		pair_fini(&p);
	}
}

/* What has no place in a manifest as it is has to be copied: nothing is changed then. */
static void test_no_copy(void **state)
{
	static uint8_t data[2 * PAIR_CHUNK];
	struct pair p;
	struct inode_id to;
	uint64_t len = 100;

	(void)state;
	memset(data, 1, sizeof(data));
	pair_init(&p, ROLE_NONE);
	struct inode_id from = pair_put(&p.a, "f", BYTES_OF(data));
	struct inode_id other = pair_put(&p.a, "o", TEXT("something else"));
	assert_int_equal(pair_make(&p.a, "g", &to), ERR_OK);
	uint64_t f = pair_open(&p.a, from, true), g = pair_open(&p.a, to, true);
	uint64_t o = pair_open(&p.a, other, false);
	assert_int_equal(copy(&p.a, f, f, 0, &len), ERR_NOTSUP); /* onto itself */
	assert_int_equal(copy(&p.a, f, g, 10, &len), ERR_NOTSUP); /* there is nothing before */
	len = 10;
	assert_int_equal(copy(&p.a, f, g, 0, &len), ERR_OK);
	assert_int_equal(copy(&p.a, o, g, 10, &len), ERR_NOTSUP); /* it began with another */
	assert_int_equal(pair_write(&p.a, g, 10, TEXT("x")), ERR_OK);
	assert_int_equal(copy(&p.a, f, g, 11, &len), ERR_NOTSUP); /* a byte of its own between */
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("x")), ERR_OK);
	assert_int_equal(pair_truncate(&p.a, g, 0), ERR_OK);
	assert_int_equal(copy(&p.a, f, g, 0, &len), ERR_NOTSUP); /* it is being written */
	assert_int_equal(copy(&p.a, f, 999, 0, &len), ERR_STALE);
	assert_int_equal(copy(&p.a, 999, g, 0, &len), ERR_STALE);
	len = 10;
	assert_int_equal(copy(&p.a, o, g, 100, &len), ERR_OK); /* behind its end */
	assert_int_equal(len, 0);
	assert_int_equal(pair_close(&p.a, g, true), ERR_OK);
	same(&p.a, to, TEXT(""));
	pair_fini(&p);
}

static void test_errors(void **state)
{
	struct pair p;
	uint64_t at;

	(void)state;
	pair_init(&p, ROLE_NONE);
	uint64_t f = pair_open(&p.a, pair_put(&p.a, "f", TEXT("123")), true);
	assert_int_equal(zero(&p.a, f, INT64_MAX, 1, false), ERR_FBIG);
	assert_int_equal(zero(&p.a, f, 1, INT64_MAX, false), ERR_FBIG);
	assert_int_equal(zero(&p.a, f, 3, 1, true), ERR_OK); /* behind the end: nothing */
	assert_int_equal(zero(&p.a, f + 1, 0, 1, true), ERR_STALE);
	assert_int_equal(node_seek(p.a.node, f + 1, 0, true, &at), ERR_STALE);
	assert_int_equal(node_seek(p.a.node, f, 3, true, &at), ERR_NODATA);
	assert_int_equal(node_seek(p.a.node, f, 1, true, &at), ERR_OK);
	assert_int_equal(at, 3);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_holes),  cmocka_unit_test(test_holes_of_a_version),
		cmocka_unit_test(test_copy),   cmocka_unit_test(test_no_copy),
		cmocka_unit_test(test_errors),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
