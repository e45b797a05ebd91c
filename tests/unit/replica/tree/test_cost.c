// SPDX-License-Identifier: MIT
/*
 * test_cost.c - a record costs what it touches, not the tree (peerfs-merge(7))
 *
 * A kv that counts stands between the view and its map.  Each operation is done in a small tree and
 * in a large one; what its records read, write and walk over must be about the same.  Counts, not
 * times: they are the same on every machine.
 */
#include "replica/tree/merge/recent.h"
#include "replica/tree/query/past.h"
#include "replica/tree/rows.h"
#include "viewfix.h"

#define SMALL 10u
#define LARGE 100000u
/* A row more or less where a neighbour's key happens to stand, or a cache was full. */
#define SLACK 6u

static uint32_t large = LARGE;

/* ---- a kv that counts ---- */

struct counting {
	struct kv kv, *below;
	uint64_t reads, writes;
};

static enum err count_get(void *self, struct bytes key, struct bytes *ret)
{
	struct counting *c = self;

	c->reads++;
	return kv_get(c->below, key, ret);
}

static enum err count_put(void *self, struct bytes key, struct bytes value)
{
	struct counting *c = self;

	c->writes++;
	return kv_put(c->below, key, value);
}

static enum err count_del(void *self, struct bytes key)
{
	struct counting *c = self;

	c->writes++;
	return kv_del(c->below, key);
}

static enum err count_next(void *self, const struct kv_from *from, struct bytes *key,
			   struct bytes *value)
{
	struct counting *c = self;

	c->reads++;
	return kv_next_in(c->below, from->key, from->within, from->beyond, key, value);
}

static const struct kv_ops counting_ops = {
	.get = count_get, .put = count_put, .del = count_del, .next = count_next};

struct trial {
	struct fix *f;
	struct counting counting;
	struct inode_id top, dir, other, sub, file;
};

/* ---- the tree ---- */

static void trial_init(struct trial *t, uint32_t entries)
{
	char name[32];

	t->f = fix_new();
	t->top = fix_make(t->f, TYPE_DIR, INODE_ROOT, "top", NULL);
	t->other = fix_make(t->f, TYPE_DIR, INODE_ROOT, "other", NULL);
	t->dir = fix_make(t->f, TYPE_DIR, t->top, "dir", NULL);
	for (uint32_t k = 0; k < entries; k++) {
		(void)snprintf(name, sizeof(name), "entry-%u", k);
		if (k % 8 == 3)
			(void)fix_make(t->f, TYPE_DIR, t->dir, name, NULL);
		else
			(void)fix_make(t->f, TYPE_FILE, t->dir, name, "content");
	}
	t->file = fix_make(t->f, TYPE_FILE, t->dir, "file", "one");
	t->sub = fix_make(t->f, TYPE_DIR, t->dir, "sub", NULL);
	/* from here on the view counts: a new one on the same rows, its caches cold */
	struct view_hooks hooks = {.arg = t->f,
				   .where = fix_where,
				   .line = fix_line,
				   .device = fix_device,
				   .changed = fix_changed,
				   .now = fix_now};
	t->counting = (struct counting){.below = t->f->kv};
	t->counting.kv = (struct kv){.ops = &counting_ops, .self = &t->counting};
	view_free(t->f->v);
	t->f->v = view_new(&t->counting.kv, &hooks);
	assert_non_null(t->f->v);
}

static struct place at(struct inode_id dir, const char *name)
{
	return (struct place){dir, bytes_text(name)};
}

/* ---- what is done in it ---- */

static void create(struct trial *t)
{
	(void)fix_make(t->f, TYPE_FILE, t->dir, "new", "two");
}

static void make_dir(struct trial *t)
{
	(void)fix_make(t->f, TYPE_DIR, t->dir, "newdir", NULL);
}

static void edit(struct trial *t)
{
	assert_int_equal(fix_content(t->f, t->file, "three"), ERR_OK);
}

static void set_mode(struct trial *t)
{
	const struct attr_value mode = {.field = ATTR_MODE, .mode = 0600};

	assert_int_equal(local_set(t->f->v, &t->f->e, t->file, &mode), ERR_OK);
}

static void rename_to(struct trial *t, struct place from, struct place to)
{
	assert_int_equal(local_rename(t->f->v, &t->f->e, &from, &to, 0), ERR_OK);
}

static void rename_file(struct trial *t)
{
	rename_to(t, at(t->dir, "file"), at(t->dir, "renamed"));
}

static void rename_over(struct trial *t)
{
	rename_to(t, at(t->dir, "new"), at(t->dir, "entry-1"));
}

static void remove_file(struct trial *t)
{
	assert_int_equal(local_unlink(t->f->v, &t->f->e, t->dir, bytes_text("entry-2")), ERR_OK);
}

static void add_link(struct trial *t)
{
	assert_int_equal(local_link(t->f->v, &t->f->e, t->file, t->dir, bytes_text("second")),
			 ERR_OK);
}

static void rename_dir(struct trial *t)
{
	rename_to(t, at(t->top, "dir"), at(t->top, "folder"));
}

static void move_dir(struct trial *t)
{
	rename_to(t, at(t->top, "folder"), at(t->other, "folder"));
}

static void move_sub_out(struct trial *t)
{
	rename_to(t, at(t->dir, "sub"), at(t->other, "sub"));
}

static void remove_dir(struct trial *t)
{
	assert_int_equal(local_rmdir(t->f->v, &t->f->e, t->dir, bytes_text("newdir")), ERR_OK);
}

/* Another device makes a file of the same name, unseen: one of them is shown beside the other. */
static void clash_at(struct trial *t, const char *name, uint64_t op)
{
	struct record r = {.kind = REC_INODE, .inode = {2, op}};
	struct record l = {.kind = REC_LINK, .inode = {2, op}};

	r.ino.type = TYPE_FILE;
	r.ino.born = (struct stamp){t->f->t + 1, 2};
	assert_int_equal(fix_foreign(t->f, &r, 2, op, t->f->t + 1, NULL), ERR_OK);
	l.link.name = (struct name_id){t->f->t + 1, 2, 0};
	l.link.has_place = true;
	l.link.place = at(t->dir, name);
	assert_int_equal(fix_foreign(t->f, &l, 2, op + 1, t->f->t + 2, NULL), ERR_OK);
	t->f->t += 10;
}

/* From now on dir has a conflict. */
static void clash(struct trial *t)
{
	clash_at(t, "entry-0", 1);
}

static void create_beside(struct trial *t)
{
	(void)fix_make(t->f, TYPE_FILE, t->dir, "beside a conflict", "four");
}

/* Another device makes a directory where dir stands now, unseen, and a file in it: two shown as
 * one. */
static void unite(struct trial *t)
{
	struct record d = {.kind = REC_INODE, .inode = {2, 11}};
	struct record l = {.kind = REC_LINK, .inode = {2, 11}};
	struct record f = {.kind = REC_INODE, .inode = {2, 13}};
	struct record n = {.kind = REC_LINK, .inode = {2, 13}};
	uint64_t now = t->f->t;

	d.ino.type = TYPE_DIR;
	d.ino.has_birth = true;
	d.ino.birth = at(t->other, "folder");
	d.ino.born = (struct stamp){now + 1, 2};
	l.link.name = (struct name_id){now + 1, 2, 0};
	f.ino.type = TYPE_FILE;
	f.ino.born = (struct stamp){now + 3, 2};
	n.link.name = (struct name_id){now + 3, 2, 0};
	l.link.has_place = n.link.has_place = true;
	l.link.place = at(t->other, "folder");
	n.link.place = at(d.inode, "entry-5");
	assert_int_equal(fix_foreign(t->f, &d, 2, 11, now + 1, NULL), ERR_OK);
	assert_int_equal(fix_foreign(t->f, &l, 2, 12, now + 2, NULL), ERR_OK);
	assert_int_equal(fix_foreign(t->f, &f, 2, 13, now + 3, NULL), ERR_OK);
	assert_int_equal(fix_foreign(t->f, &n, 2, 14, now + 4, NULL), ERR_OK);
	t->f->t += 10;
}

static void make_dir_elsewhere(struct trial *t)
{
	(void)fix_make(t->f, TYPE_DIR, t->top, "elsewhere", NULL);
}

static void create_in_union(struct trial *t)
{
	(void)fix_make(t->f, TYPE_FILE, t->dir, "in a union", "five");
}

static void make_dir_in_union(struct trial *t)
{
	(void)fix_make(t->f, TYPE_DIR, t->dir, "dir in a union", NULL);
}

static void remove_in_union(struct trial *t)
{
	assert_int_equal(local_unlink(t->f->v, &t->f->e, t->dir, bytes_text("entry-5")), ERR_OK);
}

/* ---- where much is contested ---- */

#define OP_MANY 1000u /* of device 2, from there on */

/* So many more files, each with a rival. */
static void contend(struct trial *t, uint32_t entries)
{
	struct inode_id i;
	char name[32];

	for (uint32_t k = 0; k < entries; k++) {
		(void)snprintf(name, sizeof(name), "contended-%u", k);
		i = fix_make(t->f, TYPE_FILE, t->dir, name, "content");
		if (k == 1)
			t->file = i;
		clash_at(t, name, OP_MANY + 4 * k);
	}
}

/* The entry beside a name that another device made. */
static struct shown loser(struct trial *t, const char *name)
{
	struct bytes after = bytes_text(name);
	struct shown s;

	do {
		assert_int_equal(view_next(t->f->v, t->dir, after, &s), ERR_OK);
		after = (struct bytes){s.name, s.name_len};
	} while (!s.suffixed);
	return s;
}

static void one_more(struct trial *t)
{
	clash_at(t, "file", 21);
}

/* Another version of a file, by a device that had seen none. */
static void edit_unseen(struct trial *t)
{
	struct record r = {.kind = REC_CONTENT, .inode = t->file};
	struct wr w = {0};

	manifest_inline(&w, bytes_text("unseen"));
	r.content.content = wr_view(&w);
	assert_int_equal(fix_foreign(t->f, &r, 2, 31, t->f->t + 1, NULL), ERR_OK);
	t->f->t += 10;
	wr_fini(&w);
}

static void remove_loser(struct trial *t)
{
	const struct shown s = loser(t, "contended-2");

	assert_int_equal(
		local_unlink(t->f->v, &t->f->e, t->dir, (struct bytes){s.name, s.name_len}),
		ERR_OK);
}

static void rename_loser(struct trial *t)
{
	const struct shown s = loser(t, "contended-3");

	rename_to(t, (struct place){t->dir, {s.name, s.name_len}}, at(t->dir, "mine"));
}

static void remove_winner(struct trial *t)
{
	assert_int_equal(local_unlink(t->f->v, &t->f->e, t->dir, bytes_text("contended-4")),
			 ERR_OK);
}

static void settle_one(struct trial *t)
{
	const struct shown s = loser(t, "contended-5");

	rename_to(t, (struct place){t->dir, {s.name, s.name_len}}, at(t->dir, "contended-5"));
}

struct act {
	const char *name;
	void (*run)(struct trial *t);
};

static const struct act acts[] = {
	{"create", create},
	{"mkdir", make_dir},
	{"edit", edit},
	{"chmod", set_mode},
	{"link", add_link},
	{"rename a file", rename_file},
	{"rename over a file", rename_over},
	{"unlink", remove_file},
	{"move a directory out", move_sub_out},
	{"rmdir", remove_dir},
	{"rename the directory", rename_dir},
	{"move the directory", move_dir},
	{"a conflict appears", clash},
	{"create beside a conflict", create_beside},
};
static const struct act contended[] = {
	{"one more conflict", one_more},     {"edit of a contended file", edit},
	{"its other version", edit_unseen},  {"unlink of a loser", remove_loser},
	{"rename of a loser", rename_loser}, {"unlink of a winner", remove_winner},
	{"loser over winner", settle_one},   {"create among conflicts", create_beside},
	{"mkdir among conflicts", make_dir},
};
/* In a tree with a union each of these also works out again what meets in it. */
static const struct act united[] = {
	{"mkdir elsewhere", make_dir_elsewhere},
	{"create in a union", create_in_union},
	{"mkdir in a union", make_dir_in_union},
	{"unlink in a union", remove_in_union},
};

static void compare(struct trial *small, struct trial *big, const struct act *act)
{
	struct counting *s = &small->counting, *b = &big->counting;

	rows_cache_clear(small->f->v); /* all of the small tree fits in: it would read nothing */
	rows_cache_clear(big->f->v);
	s->reads = s->writes = b->reads = b->writes = 0;
	act->run(small);
	act->run(big);
	print_message("%-26s reads %3u %3u  writes %3u %3u\n", act->name, (unsigned)s->reads,
		      (unsigned)b->reads, (unsigned)s->writes, (unsigned)b->writes);
	assert_in_range(b->reads, s->reads > SLACK ? s->reads - SLACK : 0, s->reads + SLACK);
	assert_int_equal(b->writes, s->writes);
}

static void test_a_record_costs_what_it_touches(void **state)
{
	struct trial small, big;

	(void)state;
	trial_init(&small, SMALL);
	trial_init(&big, large);
	for (size_t k = 0; k < ARRAY_LEN(acts); k++)
		compare(&small, &big, &acts[k]);
	unite(&small); /* itself it tells of every entry that is now shown elsewhere */
	unite(&big);
	for (size_t k = 0; k < ARRAY_LEN(united); k++)
		compare(&small, &big, &united[k]);
	fix_free(small.f);
	fix_free(big.f);
}

static void test_a_conflict_costs_what_it_touches(void **state)
{
	struct trial small, big;
	struct shown s;

	(void)state;
	trial_init(&small, SMALL);
	trial_init(&big, SMALL);
	contend(&small, SMALL);
	contend(&big, large / 20);
	/* once all are worked out */
	assert_int_equal(view_lookup(small.f->v, small.dir, bytes_text("file"), &s), ERR_OK);
	assert_int_equal(view_lookup(big.f->v, big.dir, bytes_text("file"), &s), ERR_OK);
	for (size_t k = 0; k < ARRAY_LEN(contended); k++)
		compare(&small, &big, &contended[k]);
	fix_free(small.f);
	fix_free(big.f);
}

/* What the dearest step reads of a walk over all conflicts, and how many those are. */
static uint64_t dearest_step(struct trial *t, uint32_t *count)
{
	struct conflicts *all = conflicts_new();
	struct conflict c;
	uint64_t most = 0;
	enum err e = ERR_OK;

	assert_non_null(all);
	for (*count = 0; !e || e == ERR_AGAIN; *count += !e) {
		t->counting.reads = 0;
		e = conflicts_next(t->f->v, all, &c);
		most = MAX(most, t->counting.reads);
	}
	assert_int_equal(e, ERR_NOENT);
	conflicts_free(all);
	return most;
}

/* So nobody waits longer for one because there are many. */
static void test_conflicts_are_listed_in_small_steps(void **state)
{
	struct trial small, big;
	struct shown s;
	uint32_t count;

	(void)state;
	trial_init(&small, SMALL);
	trial_init(&big, SMALL);
	contend(&small, SMALL);
	contend(&big, large / 20);
	assert_int_equal(view_lookup(small.f->v, small.dir, bytes_text("file"), &s), ERR_OK);
	assert_int_equal(view_lookup(big.f->v, big.dir, bytes_text("file"), &s), ERR_OK);
	const uint64_t few = dearest_step(&small, &count);
	assert_int_equal(count, SMALL);
	assert_in_range(dearest_step(&big, &count), 1, few + SLACK);
	assert_int_equal(count, large / 20);
	fix_free(small.f);
	fix_free(big.f);
}

static struct where in_first(void *arg, struct dot dot)
{
	(void)arg;
	return (struct where){dot.inc, 1};
}

/* What it takes to find the base of a conflict whose sides have so many versions each. */
static uint64_t reads_for_base(uint32_t each)
{
	struct vector *saw = vector_with(NULL, 1, 1);
	struct record r = {.kind = REC_CONTENT};
	struct past_conflict c;
	struct view_attr a;
	struct trial t;
	struct shown s;
	struct wr w = {0};

	trial_init(&t, SMALL);
	t.f->v->hooks.where = in_first;
	r.inode = t.file;
	assert_int_equal(view_stat(t.f->v, t.file, &a), ERR_OK);
	const struct dot base = a.version;
	for (uint32_t n = 1; n <= each; n++)
		for (uint64_t inc = 2; inc <= 3; inc++) {
			const struct dot last = n == 1 ? base : (struct dot){inc, n - 1};
			wr_reset(&w);
			manifest_inline(&w, (struct bytes){(const uint8_t *)&inc, sizeof(inc)});
			r.content = (struct rec_content){
				.bases = &last, .bases_count = 1, .content = wr_view(&w)};
			assert_int_equal(fix_foreign(t.f, &r, inc, n, t.f->t + n, saw), ERR_OK);
		}
	assert_int_equal(view_next(t.f->v, t.dir, bytes_text("file"), &s), ERR_OK);
	assert_int_equal(s.kind, SHOWN_COPY);
	t.counting.reads = 0;
	assert_int_equal(past_conflict(t.f->v, &s, &c), ERR_OK);
	assert_int_equal(dot_compare(c.base.dot, base), 0);
	past_conflict_fini(&c);
	vector_unref(saw);
	wr_fini(&w);
	fix_free(t.f);
	return t.counting.reads;
}

/* The way back to the base is gone once, however long both sides have written. */
static void test_a_base_costs_the_way_to_it(void **state)
{
	const uint64_t few = reads_for_base(50), many = reads_for_base(200);

	(void)state;
	print_message("reads %u %u\n", (unsigned)few, (unsigned)many);
	assert_in_range(many, few, 5 * few);
}

static void expect_links(struct trial *t, uint32_t count)
{
	struct view_attr a;

	assert_int_equal(view_stat(t->f->v, t->file, &a), ERR_OK);
	assert_int_equal(a.nlink, count);
}

/* Make hard links in a tree with a conflict and a union, and remove all names of the file.  Return
 * the number of rows read. */
static uint64_t reads_for_links(uint32_t count, bool newest_first)
{
	struct trial t;
	char name[32];

	trial_init(&t, SMALL);
	clash(&t);
	rename_to(&t, at(t.top, "dir"), at(t.other, "folder"));
	unite(&t);
	t.file = fix_make(t.f, TYPE_FILE, t.top, "0", "one");
	t.counting.reads = 0;
	for (uint32_t k = 1; k < count; k++) {
		(void)snprintf(name, sizeof(name), "%u", k);
		assert_int_equal(local_link(t.f->v, &t.f->e, t.file, t.top, bytes_text(name)),
				 ERR_OK);
		expect_links(&t, k + 1);
	}
	for (uint32_t k = 0; k < count; k++) {
		(void)snprintf(name, sizeof(name), "%u", newest_first ? count - 1 - k : k);
		assert_int_equal(local_unlink(t.f->v, &t.f->e, t.top, bytes_text(name)), ERR_OK);
		expect_links(&t, count - 1 - k);
	}
	const uint64_t reads = t.counting.reads;

	fix_free(t.f);
	return reads;
}

static void test_hard_links_have_a_linear_cost(void **state)
{
	(void)state;
	for (int newest_first = 0; newest_first < 2; newest_first++) {
		const uint64_t few = reads_for_links(100, newest_first);

		assert_in_range(reads_for_links(800, newest_first), few, 9 * few);
	}
}

static void test_a_cached_link_count_omits_a_hidden_name(void **state)
{
	struct trial t;

	(void)state;
	trial_init(&t, SMALL);
	add_link(&t);
	assert_int_equal(local_link(t.f->v, &t.f->e, t.file, t.top, bytes_text("third")), ERR_OK);
	expect_links(&t, 3);
	struct record twin = {.kind = REC_LINK, .inode = t.file};

	twin.link = (struct rec_link){
		.name = {t.f->t + 1, 2, 0}, .has_place = true, .place = at(t.dir, "second")};
	assert_int_equal(fix_foreign(t.f, &twin, 2, 1, t.f->t + 1, NULL), ERR_OK);
	expect_links(&t, 3);
	fix_free(t.f);
}

static void expect_recent(struct trial *t, int64_t since_ms, size_t count, struct inode_id one)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes value;

	t->counting.reads = 0;
	struct map *dirs = recent_dirs(t->f->v, since_ms);

	assert_in_range(t->counting.reads, 0, count);
	assert_int_equal(map_count(dirs), count);
	assert_true(map_get(dirs, ids_key(key, one), &value));
	map_free(dirs);
}

static void test_only_changed_directories_are_searched(void **state)
{
	struct trial t;
	char name[32];

	(void)state;
	trial_init(&t, 800);
	recent_start(t.f->v, 1500);
	assert_null(recent_dirs(t.f->v, 1500));
	t.f->t = UINT64_C(2000) << 16;
	edit(&t);
	expect_recent(&t, 2000, 3, t.dir);
	t.f->t = UINT64_C(3000) << 16;
	(void)fix_make(t.f, TYPE_FILE, t.other, "new", "one");
	expect_recent(&t, 2001, 2, t.other);
	expect_recent(&t, 2000, 4, t.dir);
	for (uint32_t k = 0; k < RECENT_DIRS_MAX; k++) {
		(void)snprintf(name, sizeof(name), "%u", k);
		(void)fix_make(t.f, TYPE_FILE, fix_make(t.f, TYPE_DIR, t.top, name, NULL), "f",
			       NULL);
	}
	assert_null(recent_dirs(t.f->v, 3000));
	fix_discard(t.f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_record_costs_what_it_touches),
		cmocka_unit_test(test_a_conflict_costs_what_it_touches),
		cmocka_unit_test(test_hard_links_have_a_linear_cost),
		cmocka_unit_test(test_a_cached_link_count_omits_a_hidden_name),
		cmocka_unit_test(test_only_changed_directories_are_searched),
		cmocka_unit_test(test_a_base_costs_the_way_to_it),
		cmocka_unit_test(test_conflicts_are_listed_in_small_steps),
	};

	/* a sanitizer's build is slow: what it is there for shows in a smaller tree as well */
	if (getenv("ASAN_OPTIONS") || getenv("UBSAN_OPTIONS"))
		large = LARGE / 10;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
