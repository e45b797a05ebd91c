// SPDX-License-Identifier: MIT
/*
 * test_cells.c - rows of inodes, names, directories and places come back as they were written
 *
 * Every field with a value of its own, and every length of list; and whatever a broken disk makes
 * of a row is damage, or a row, but no crash and nothing that was never there.
 */
#include "replica/tree/cells.h"
#include "replica/tree/rows.h"
#include "viewfix.h"

static const struct inode_id file = {3, 30}, dir = {4, 40};

static struct origin origin(uint64_t n)
{
	struct origin o = {.dot = {n, n + 1}, .t = n + 2, .in = {n + 3, n + 4}};

	memset(o.vec, (int)n, sizeof(o.vec));
	return o;
}

static void same_origin(const struct origin *a, const struct origin *b)
{
	assert_int_equal(dot_compare(a->dot, b->dot), 0);
	assert_int_equal(a->t, b->t);
	assert_true(a->in.inc == b->in.inc && a->in.seq == b->in.seq);
	assert_memory_equal(a->vec, b->vec, sizeof(a->vec));
}

static void same_place(const struct place *a, const struct place *b)
{
	assert_true(inode_equal(a->parent, b->parent));
	assert_true(bytes_equal(a->name, b->name));
}

static void same_stamp(struct stamp a, struct stamp b)
{
	assert_int_equal(stamp_compare(a, b), 0);
}

#define SAME(field) assert_true(a->field == b->field)

/* ---- inodes ---- */

static void same_inode(const struct inode_row *a, const struct inode_row *b)
{
	assert_true(inode_equal(a->id, b->id));
	assert_true(bytes_equal(a->target, b->target));
	SAME(type);
	SAME(rdev);
	SAME(has_birth);
	SAME(made_ms);
	SAME(wall_ms);
	SAME(mode);
	SAME(uid);
	SAME(gid);
	SAME(mtime_ns);
	SAME(listed);
	SAME(tidied);
	SAME(is_orphan);
	same_stamp(a->born, b->born);
	same_stamp(a->mode_at, b->mode_at);
	same_stamp(a->owner_at, b->owner_at);
	same_stamp(a->times_at, b->times_at);
	if (a->has_birth)
		same_place(&a->birth, &b->birth);
	SAME(heads_count);
	SAME(gone_count);
	for (uint32_t k = 0; k < a->heads_count; k++) {
		same_origin(&a->heads[k].o, &b->heads[k].o);
		SAME(heads[k].mtime_ns);
		assert_true(bytes_equal(a->heads[k].content, b->heads[k].content));
	}
	for (uint32_t k = 0; k < a->gone_count; k++)
		same_origin(&a->gone[k], &b->gone[k]);
}

static void fill_inode(struct inode_row *i, uint32_t heads, uint32_t gone)
{
	static struct head h[3];
	static struct origin g[3];

	*i = (struct inode_row){.id = file,
				.type = TYPE_SYMLINK,
				.rdev = 5,
				.target = bytes_text("target"),
				.born = {6, 7},
				.has_birth = heads % 2,
				.birth = {dir, bytes_text("born")},
				.made_ms = -8,
				.wall_ms = 9,
				.mode_at = {10, 11},
				.owner_at = {12, 13},
				.times_at = {14, 15},
				.mode = 0600,
				.uid = 16,
				.gid = 17,
				.mtime_ns = -18,
				.listed = 19,
				.tidied = gone % 2,
				.is_orphan = gone > 1,
				.heads_count = heads,
				.gone_count = gone,
				.heads = h,
				.gone = g};
	for (uint32_t k = 0; k < 3; k++) {
		h[k] = (struct head){origin(20 + k), 30 + k, {(const uint8_t *)"content", k * 3}};
		g[k] = origin(40 + k);
	}
}

static void test_inodes(void **state)
{
	struct fix *f = fix_new();
	auto_inode got = {0}; /* used again and again, as callers do */
	struct inode_row i;

	(void)state;
	for (uint32_t n = 0; n < 16; n++) {
		fill_inode(&i, n % 4, n / 4);
		cells_put_inode(f->v, &i);
		assert_true(cells_inode(f->v, file, &got));
		same_inode(&i, &got);
	}
	assert_false(cells_inode(f->v, dir, &got));
	assert_true(got.heads_count == 0 && got.gone_count == 0);
	rows_drop(f->v);
	fix_free(f);
}

/* ---- names ---- */

static void test_links(void **state)
{
	static const struct name_id names[] = {{1, 9, 9}, {2, 1, 1}, {2, 1, 2}, {2, 2, 0}};
	struct fix *f = fix_new();
	struct link_head h[3];
	auto_link got = {0};

	(void)state;
	for (uint32_t n = 0; n < ARRAY_LEN(names); n++) { /* as many heads as its number */
		struct link_row l = {.id = file, .n = names[n], .count = n, .heads = h};
		for (uint32_t k = 0; k < n; k++)
			h[k] = (struct link_head){.o = origin(n * 10 + k),
						  .wall_ms = -(int64_t)k,
						  .has_place = k != 1,
						  .has_prev = k != 0,
						  .pinned = k == n - 1,
						  .place = {dir, bytes_text("here")},
						  .prev = {file, bytes_text("there")}};
		cells_put_link(f->v, &l);
	}
	struct link_row other = {.id = dir, .n = names[0]};
	cells_put_link(f->v, &other);
	struct walk w = cells_links(file);
	for (uint32_t n = 0; n < ARRAY_LEN(names); n++) {
		for (int asked = 0; asked < 2; asked++) {
			assert_true(asked ? cells_link(f->v, file, names[n], &got)
					  : cells_links_next(f->v, &w, &got));
			assert_true(inode_equal(got.id, file) && got.count == n);
			assert_int_equal(name_id_compare(got.n, names[n]), 0);
			for (uint32_t k = 0; k < n; k++) {
				const struct link_head *a = &got.heads[k], *b = &h[k];
				const struct origin o = origin(n * 10 + k);
				same_origin(&a->o, &o);
				SAME(wall_ms);
				SAME(has_place);
				SAME(has_prev);
				assert_int_equal(a->pinned, k == n - 1);
				if (a->has_place)
					same_place(&a->place, &b->place);
				if (a->has_prev)
					same_place(&a->prev, &b->prev);
			}
		}
	}
	assert_false(cells_links_next(f->v, &w, &got));
	assert_false(cells_link(f->v, file, (struct name_id){7, 7, 7}, &got));
	assert_int_equal(got.count, 0);
	rows_drop(f->v);
	fix_free(f);
}

/* ---- directories and places ---- */

static void test_dirs(void **state)
{
	struct fix *f = fix_new();
	auto_dir got = {0};

	(void)state;
	for (uint8_t n = 0; n <= CANDIDATES_MAX; n++) {
		const struct dir_row d = {.id = dir,
					  .own = n % 2,
					  .live = n < 2,
					  .level = n,
					  .count = n,
					  .at = {1, 2},
					  .born = {3, 4},
					  .cands = {{file, bytes_text("one")},
						    {dir, bytes_text("two")},
						    {INODE_ROOT, bytes_text("three")}},
					  .contested = 5,
					  .subdirs = 6,
					  .named = 7,
					  .mtime_ms = -8,
					  .touched_t = 9};
		const struct dir_row *a = &d, *b = &got;
		struct dir_glance g;
		cells_put_dir(f->v, &d);
		assert_true(cells_dir(f->v, dir, &got) && inode_equal(got.id, dir));
		SAME(own);
		SAME(live);
		SAME(level);
		SAME(count);
		SAME(contested);
		SAME(subdirs);
		SAME(named);
		SAME(mtime_ms);
		SAME(touched_t);
		same_stamp(d.at, got.at);
		same_stamp(d.born, got.born);
		for (uint8_t k = 0; k < n; k++)
			same_place(&d.cands[k], &got.cands[k]);
		assert_true(cells_glance(f->v, dir, &g));
		assert_true(g.live == d.live && g.contested == 5);
	}
	rows_drop(f->v);
	fix_free(f);
}

static void test_places(void **state)
{
	struct fix *f = fix_new();
	struct place_row p = {.parent = dir,
			      .name = "name",
			      .name_len = 4,
			      .i = file,
			      .at = {1, 2},
			      .flags = PLACE_ODD,
			      .type = TYPE_FIFO};
	struct place_row got;

	(void)state;
	for (uint64_t n = 0; n < 6; n++) { /* six of that name, and others beside it */
		p.n = (struct name_id){n / 2, n, 0};
		cells_put_place(f->v, &p);
		p.name_len = 3;
		cells_put_place(f->v, &p);
		p.name_len = 4;
	}
	cells_del_place(f->v, &p);
	struct walk w = cells_places(dir, bytes_text("name"));
	for (uint64_t n = 0; n < 5; n++) {
		assert_true(cells_places_next(f->v, &w, &got));
		assert_true(inode_equal(got.parent, dir) && inode_equal(got.i, file));
		assert_int_equal(name_id_compare(got.n, (struct name_id){n / 2, n, 0}), 0);
		assert_true(got.name_len == 4 && memcmp(got.name, "name", 4) == 0);
		assert_true(got.flags == PLACE_ODD && got.type == TYPE_FIFO);
		same_stamp(got.at, p.at);
	}
	assert_false(cells_places_next(f->v, &w, &got));
	rows_drop(f->v);
	fix_free(f);
}

/* ---- damage ---- */

/* Which directories records name is counted, for each the sum of what came and went. */
static void test_named(void **state)
{
	struct fix *f = fix_new();

	(void)state;
	f->v->named_count = 0;
	for (int k = 0; k < 3; k++) {
		cells_name(f->v, &(struct place){file, bytes_text("a")}, 1);
		cells_name(f->v, &(struct place){dir, bytes_text("a")}, -1);
		cells_name(f->v, &(struct place){INODE_ROOT, bytes_text("a")}, 1);
	}
	assert_int_equal(f->v->named_count, 2);
	assert_true(inode_equal(f->v->named[0].id, file) && f->v->named[0].by == 3);
	assert_true(inode_equal(f->v->named[1].id, dir) && f->v->named[1].by == -3);
	f->v->named_count = 0;
	fix_free(f);
}

typedef bool read_row(struct view *v);

static bool read_inode(struct view *v)
{
	auto_inode i = {0};
	bool got = cells_inode(v, file, &i);

	assert_true(got || (i.heads_count == 0 && i.gone_count == 0) || v->bad);
	for (uint32_t k = 0; k < i.heads_count; k++)
		assert_true(i.heads[k].content.len <= i.raw.len);
	return got;
}

static bool read_link(struct view *v)
{
	auto_link l = {0};

	return cells_link(v, file, (struct name_id){1, 2, 3}, &l);
}

static bool read_dir(struct view *v)
{
	auto_dir d = {0};

	return cells_dir(v, dir, &d);
}

static bool read_place(struct view *v)
{
	struct walk w = cells_places(dir, bytes_text("name"));
	struct place_row p;

	return cells_places_next(v, &w, &p);
}

/* The one row of a table, cut anywhere, longer by a byte, and with each byte another. */
static void damage(struct fix *f, enum table t, read_row *read)
{
	const struct rkey prefix = rows_key(t);
	auto_wr whole = {0}, row = {0};
	struct rkey k;

	assert_true(read(f->v));
	assert_true(rows_next(f->v, &prefix, 1, false, &k, &whole));
	for (size_t len = 0; len <= whole.len + 1; len++) {
		wr_reset(&row);
		wr_bytes(&row, (struct bytes){whole.at, MIN(len, whole.len)});
		if (len > whole.len)
			wr_u8(&row, 0);
		rows_put(f->v, &k, wr_view(&row));
		assert_int_equal(read(f->v), len == whole.len);
		assert_int_equal(f->v->bad, len == whole.len ? ERR_OK : ERR_DAMAGED);
		f->v->bad = ERR_OK;
	}
	for (size_t at = 0; at < whole.len; at++) {
		wr_reset(&row);
		wr_bytes(&row, wr_view(&whole));
		row.at[at] = 0xff;
		rows_put(f->v, &k, wr_view(&row));
		bool got = read(f->v);
		assert_int_equal(got, f->v->bad == ERR_OK);
		f->v->bad = ERR_OK;
	}
	rows_drop(f->v);
}

static void test_damage(void **state)
{
	struct fix *f = fix_new();
	struct link_head h = {.o = origin(1),
			      .has_place = true,
			      .has_prev = true,
			      .place = {dir, bytes_text("here")},
			      .prev = {dir, bytes_text("there")}};
	const struct link_row l = {.id = file, .n = {1, 2, 3}, .count = 1, .heads = &h};
	const struct dir_row d = {.id = dir, .count = 1, .cands = {{file, bytes_text("one")}}};
	const struct place_row p = {.parent = dir, .name = "name", .name_len = 4, .i = file};
	const struct rkey root = rows_key(TABLE_INODE), top = rows_key(TABLE_DIR);
	struct inode_row i;
	struct rkey k;

	(void)state;
	for (uint32_t n = 0; n < 4; n++) { /* versions, versions taken away, or both */
		assert_true(rows_next(f->v, &root, 1, false, &k, NULL));
		rows_del(f->v, &k);
		fill_inode(&i, n % 2 * 2, n / 2 * 2);
		cells_put_inode(f->v, &i);
		damage(f, TABLE_INODE, read_inode);
	}
	cells_put_link(f->v, &l);
	damage(f, TABLE_LINK, read_link);
	cells_put_place(f->v, &p);
	damage(f, TABLE_PLACE, read_place);
	assert_true(rows_next(f->v, &top, 1, false, &k, NULL));
	rows_del(f->v, &k);
	cells_put_dir(f->v, &d);
	damage(f, TABLE_DIR, read_dir);
	fix_free(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_inodes), cmocka_unit_test(test_links),
		cmocka_unit_test(test_dirs),   cmocka_unit_test(test_places),
		cmocka_unit_test(test_named),  cmocka_unit_test(test_damage),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
