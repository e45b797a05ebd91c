// SPDX-License-Identifier: MIT
/* test_view_trial.c - records that are made to take long are stopped in time, and leave no trace */
#include "base/hash.h"
#include "replica/oplog/brake.h"
#include "replica/tree/generation.h"
#include "viewfix.h"

#define LIAR 2
#define LIMIT (40 * (uint64_t)VIEW_WORK_MS)
#define PAST_LIMIT (LIMIT / 8) /* what a loop may still do that has been told to stop */
#define DEEP 30000

/* ---- a liar's records ---- */

struct liar {
	struct fix *f;
	uint64_t op;
	enum err e; /* the first failure; nothing is applied behind it */
	struct inode_id a, b, c; /* of its plan */
};

static void send(struct liar *l, struct record *r)
{
	l->op++;
	if (!l->e)
		l->e = fix_foreign(l->f, r, LIAR, l->op, l->op << 16, NULL);
}

/* Without a name. */
static struct inode_id made(struct liar *l, enum inode_type type, struct inode_id in,
			    const char *name)
{
	struct record r = {.kind = REC_INODE, .inode = {LIAR, l->op + 1}};

	r.ino = (struct rec_inode){.type = type, .born = {(l->op + 1) << 16, LIAR}};
	r.ino.has_birth = type == TYPE_DIR;
	r.ino.birth = (struct place){in, bytes_text(name)};
	send(l, &r);
	return r.inode;
}

/* Its k-th name; name NULL: that is removed. */
static void put(struct liar *l, struct inode_id i, uint64_t k, struct inode_id in, const char *name)
{
	struct record r = {.kind = REC_LINK, .inode = i};

	r.link.name = (struct name_id){(i.op << 16) + k, LIAR, 0};
	r.link.has_place = name != NULL;
	r.link.has_prev = !name;
	r.link.place = r.link.prev = (struct place){in, bytes_text(name ? name : "gone")};
	send(l, &r);
}

static const char *fresh_name(const struct liar *l)
{
	static char name[24];

	snprintf(name, sizeof(name), "%llu", (unsigned long long)l->op);
	return name;
}

/* One more version, which replaces none. */
static void version(struct liar *l, struct inode_id i)
{
	struct record r = {.kind = REC_CONTENT, .inode = i};
	struct wr w = {0};

	manifest_inline(&w, bytes_text(fresh_name(l)));
	r.content.content = wr_view(&w);
	send(l, &r);
	wr_fini(&w);
}

static struct inode_id dir(struct liar *l, struct inode_id in, const char *name)
{
	const struct inode_id i = made(l, TYPE_DIR, in, name);

	put(l, i, 0, in, name);
	return i;
}

static struct inode_id file(struct liar *l, struct inode_id in, const char *name)
{
	const struct inode_id i = made(l, TYPE_FILE, in, name);

	put(l, i, 0, in, name);
	version(l, i);
	return i;
}

/* ---- its plans: what it prepares, and what it then does again and again ---- */

static void prepare_deep(struct liar *l)
{
	l->a = l->b = INODE_ROOT;
	for (int k = 0; k < DEEP; k++) {
		l->b = l->a;
		l->a = dir(l, l->b, "d");
	}
	l->c = dir(l, INODE_ROOT, "c");
}

static void move_down_there(struct liar *l)
{
	put(l, l->c, 0, l->a, "c");
	put(l, l->c, 0, l->b, "c");
}

static void prepare_dead(struct liar *l)
{
	l->a = INODE_ROOT;
	for (int k = 0; k < DEEP; k++)
		l->a = made(l, TYPE_DIR, l->a, "d");
	l->c = made(l, TYPE_FIFO, INODE_ROOT, "c");
}

static void revive_and_bury(struct liar *l)
{
	put(l, l->c, 0, l->a, "c");
	put(l, l->c, 0, l->a, NULL);
}

static void prepare_file(struct liar *l)
{
	l->a = file(l, INODE_ROOT, "file");
}

static void one_more_cycle(struct liar *l)
{
	const struct inode_id a = dir(l, INODE_ROOT, fresh_name(l)), b = dir(l, a, "b");

	put(l, a, 0, b, "a");
}

static void one_more_rival(struct liar *l)
{
	(void)file(l, INODE_ROOT, "file");
}

static void one_more_version(struct liar *l)
{
	version(l, l->a);
}

static void one_more_part(struct liar *l)
{
	(void)file(l, dir(l, dir(l, INODE_ROOT, "united"), "too"), fresh_name(l));
}

static void one_more_link(struct liar *l)
{
	if (l->op < 8)
		version(l, l->a);
	put(l, l->a, l->op, INODE_ROOT, fresh_name(l));
}

static void one_more_removal(struct liar *l)
{
	put(l, l->a, l->op < 8 ? 0 : l->op, INODE_ROOT, NULL);
}

static const struct plan {
	void (*prepare)(struct liar *l);
	void (*again)(struct liar *l);
} plans[] = {{prepare_deep, move_down_there},  {prepare_dead, revive_and_bury},
	     {prepare_file, one_more_cycle},   {prepare_file, one_more_rival},
	     {prepare_file, one_more_version}, {prepare_file, one_more_part},
	     {prepare_file, one_more_link},    {prepare_file, one_more_removal}};

/* ---- trials ---- */

static struct hash rows_sum(struct kv *kv)
{
	struct bytes key = {(const uint8_t *)"", 1}, value;
	uint8_t last[KV_KEY_MAX];
	struct wr all = {0};
	struct hash h;

	while (!kv_next(kv, key, true, &key, &value)) {
		wr_u32(&all, (uint32_t)value.len);
		wr_bytes(&all, key);
		wr_bytes(&all, value);
		key.at = memcpy(last, key.at, key.len);
	}
	hash_blake(wr_view(&all), &h);
	wr_fini(&all);
	return h;
}

/* Whether so many rounds were undone; then all is as before. */
static bool try(struct liar *l, void (*again)(struct liar *), int rounds, uint64_t limit)
{
	const struct hash before = rows_sum(l->f->kv);
	const uint64_t began = view_work(l->f->v), op = l->op;
	bool undone;

	view_try(l->f->v, limit);
	for (int k = 0; k < rounds; k++)
		again(l);
	assert_int_equal(view_tried(l->f->v, &undone), ERR_OK);
	assert_int_equal(l->e, undone ? ERR_TOOBIG : ERR_OK);
	assert_true(view_work(l->f->v) - began <= limit + (undone ? PAST_LIMIT : 0));
	if (!undone)
		return false;
	const struct hash after = rows_sum(l->f->kv);
	assert_memory_equal(&before, &after, sizeof(after));
	l->op = op;
	l->e = ERR_OK;
	return true;
}

/* Each plan soon takes more than the limit, and is stopped there. */
static void test_plans_are_stopped(void **state)
{
	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(plans); k++) {
		struct liar l = {.f = fix_new()};
		plans[k].prepare(&l);
		assert_int_equal(l.e, ERR_OK);
		int bundles = 0;
		while (!try(&l, plans[k].again, 128, LIMIT))
			assert_true(++bundles < 400);
		view_free(l.f->v); /* view_check() of such a tree takes minutes */
		kv_free_map(l.f->kv);
		free(l.f);
	}
}

static void a_little_of_each(struct liar *l)
{
	for (size_t k = 2; k < ARRAY_LEN(plans); k++)
		plans[k].again(l);
}

/* Wherever the limit falls nothing stays, and the tree goes on as if there had been no trial. */
static void test_undone_at_every_point(void **state)
{
	struct liar l = {.f = fix_new()}, plain = {.f = fix_new()};
	uint64_t limit = 0;

	(void)state;
	prepare_file(&l);
	prepare_file(&plain);
	for (int k = 0; k < 3; k++)
		a_little_of_each(&plain);
	a_little_of_each(&l);
	for (; try(&l, a_little_of_each, 2, limit); limit += 61)
		view_check(l.f->v);
	assert_true(limit > 1000 * 61);
	const struct hash a = rows_sum(l.f->kv), b = rows_sum(plain.f->kv);
	assert_memory_equal(&a, &b, sizeof(a));
	fix_free(l.f);
	fix_free(plain.f);
}

/* What honest devices do stays far below the brake: a full bundle, and a large tree that unites. */
static void test_honest_work(void **state)
{
	enum { FILES = 20000 };
	struct liar l = {.f = fix_new()};

	(void)state;
	l.a = dir(&l, INODE_ROOT, "photos");
	l.b = dir(&l, INODE_ROOT, "more");
	for (int k = 0; k < FILES; k++)
		(void)file(&l, k % 2 ? l.a : l.b, fresh_name(&l));
	uint64_t began = view_work(l.f->v);
	for (int k = 0; k < BUNDLE_RECORDS_STEP / 3; k++)
		(void)file(&l, INODE_ROOT, fresh_name(&l));
	assert_true(view_work(l.f->v) - began < BRAKE_WORK_FREE / 2);
	began = view_work(l.f->v);
	put(&l, l.b, 0, INODE_ROOT, "photos");
	assert_true(view_work(l.f->v) - began < FILES * (uint64_t)BRAKE_WORK_INODE / 2);
	assert_int_equal(l.e, ERR_OK);
	fix_free(l.f);
}

/* Two devices have unpacked the same archive, and given it the same name at last. */
static void test_two_trees_unite(void **state)
{
	enum { DIRS = 2000 };
	static struct inode_id dirs[DIRS];
	struct liar l = {.f = fix_new()};
	char name[16];

	(void)state;
	for (int tree = 0; tree < 2; tree++) {
		dirs[0] = dir(&l, INODE_ROOT, tree ? "new" : "source");
		for (int k = 1; k < DIRS; k++) {
			snprintf(name, sizeof(name), "d%d", k);
			dirs[k] = dir(&l, dirs[(k - 1) / 8], name);
			(void)file(&l, dirs[k], "Makefile");
		}
	}
	bool undone;
	view_try(l.f->v, view_inodes(l.f->v) * BRAKE_WORK_INODE / 2);
	put(&l, dirs[0], 0, INODE_ROOT, "source");
	assert_int_equal(view_tried(l.f->v, &undone), ERR_OK);
	assert_false(undone);
	fix_free(l.f);
}

/* A path counts as changed after records about a directory on it, an undone trial, and a reset. */
static void test_paths_that_change(void **state)
{
	const struct bytes path = {(const uint8_t *)"a\0b", 4};
	struct liar l = {.f = fix_new()};
	struct view *v = l.f->v;
	const struct inode_id a = dir(&l, INODE_ROOT, "a");
	uint64_t since = generation_now(v);
	bool undone;

	(void)state;
	(void)file(&l, a, "file");
	assert_int_equal(generation_now(v), since);
	(void)dir(&l, a, "other");
	assert_true(generation_keeps_path(v, since, path));
	const struct inode_id b = dir(&l, a, "b");

	assert_false(generation_keeps_path(v, since, path));
	since = generation_now(v);
	put(&l, a, 0, INODE_ROOT, "moved");
	assert_false(generation_keeps_path(v, since, path));
	since = generation_now(v);
	put(&l, b, 0, a, NULL);
	assert_false(
		generation_keeps_path(v, since, (struct bytes){(const uint8_t *)"moved\0b", 8}));
	since = generation_now(v);
	(void)file(&l, a, ".peerfsignore (conflict ann 2027-01-02 030405)");
	assert_false(generation_keeps_path(v, since, BYTES_OF(".peerfsignore")));
	assert_int_equal(l.e, ERR_OK);

	since = generation_now(v);
	view_try(v, 1);
	(void)file(&l, a, "too much");
	assert_int_equal(view_tried(v, &undone), ERR_OK);
	assert_true(undone);
	assert_false(generation_keeps_path(v, since, path));
	since = generation_now(v);
	assert_true(generation_keeps_path(v, since, path));
	view_reload(v);
	assert_false(generation_keeps_path(v, since, path));
	fix_free(l.f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_plans_are_stopped),
		cmocka_unit_test(test_undone_at_every_point),
		cmocka_unit_test(test_honest_work),
		cmocka_unit_test(test_two_trees_unite),
		cmocka_unit_test(test_paths_that_change),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
