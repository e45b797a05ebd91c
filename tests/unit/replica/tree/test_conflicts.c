// SPDX-License-Identifier: MIT
/*
 * test_conflicts.c - conflicts are told one by one, whatever happens between two steps
 *
 * A tree with every kind of conflict in it, two unions with more below them, and many names that
 * only seem to be contested.
 */
#include "base/hash.h"
#include "base/rng.h"
#include "replica/tree/query/past.h"
#include "replica/tree/view_impl.h"
#include "viewfix.h"

#define FILES 40u

static struct place at(struct inode_id dir, const char *name)
{
	return (struct place){dir, bytes_text(name)};
}

/* ---- what another device does, unseen ---- */

struct other {
	struct fix *f;
	uint64_t op;
};

static struct inode_id other_make(struct other *o, enum inode_type type, struct inode_id dir,
				  const char *name, const char *text)
{
	const uint64_t t = o->f->t += 10;
	struct inode_id i = {2, ++o->op};
	struct record r = {.kind = REC_INODE, .inode = i}, l = {.kind = REC_LINK, .inode = i};
	struct record c = {.kind = REC_CONTENT, .inode = i};
	struct wr w = {0};

	r.ino.type = type;
	r.ino.born = (struct stamp){t, 2};
	r.ino.has_birth = type == TYPE_DIR;
	r.ino.birth = at(dir, name);
	assert_int_equal(fix_foreign(o->f, &r, 2, o->op, t, NULL), ERR_OK);
	if (type == TYPE_FILE) {
		manifest_inline(&w, bytes_text(text));
		c.content.content = wr_view(&w);
		assert_int_equal(fix_foreign(o->f, &c, 2, ++o->op, t + 1, NULL), ERR_OK);
		wr_fini(&w);
	}
	l.link.name = type == TYPE_DIR ? (struct name_id){0, 0, 0} : (struct name_id){t, 2, 0};
	l.link.has_place = true;
	l.link.place = at(dir, name);
	assert_int_equal(fix_foreign(o->f, &l, 2, ++o->op, t + 2, NULL), ERR_OK);
	return i;
}

static void other_edit(struct other *o, struct inode_id i, const char *text, const struct dot *base,
		       const struct vector *saw)
{
	struct record c = {.kind = REC_CONTENT, .inode = i};
	struct wr w = {0};

	manifest_inline(&w, bytes_text(text));
	c.content.content = wr_view(&w);
	c.content.bases = base;
	c.content.bases_count = base ? 1 : 0;
	assert_int_equal(fix_foreign(o->f, &c, 2, ++o->op, o->f->t += 10, saw), ERR_OK);
	wr_fini(&w);
}

/* Half of the files have a rival of the same bytes, which is no conflict. */
static void fill(struct other *o, struct inode_id dir, struct inode_id there)
{
	char name[32];

	for (uint32_t k = 0; k < FILES; k++) {
		(void)snprintf(name, sizeof(name), "file-%u", k);
		struct inode_id i = fix_make(o->f, TYPE_FILE, dir, name, "same");
		if (k % 4 == 3)
			other_edit(o, i, "edited", NULL, NULL);
		else
			(void)other_make(o, TYPE_FILE, there, name, k % 2 ? "same" : "theirs");
	}
}

static struct fix *contested(struct other *o)
{
	struct fix *f = fix_new();
	struct inode_id mine, theirs;

	*o = (struct other){.f = f};
	fill(o, INODE_ROOT, INODE_ROOT);
	mine = fix_make(f, TYPE_DIR, INODE_ROOT, "united", NULL);
	theirs = other_make(o, TYPE_DIR, INODE_ROOT, "united", NULL);
	fill(o, mine, theirs);
	mine = fix_make(f, TYPE_DIR, mine, "below", NULL);
	theirs = other_make(o, TYPE_DIR, theirs, "below", NULL);
	fill(o, mine, theirs);
	return f;
}

/* ---- what was told ---- */

struct told {
	uint32_t count;
	struct conflict at[6 * FILES];
};

static bool is_told(const struct told *t, struct inode_id id)
{
	for (uint32_t k = 0; k < t->count; k++)
		if (inode_equal(t->at[k].s.id, id))
			return true;
	return false;
}

/* One step; false: that was the last.  None is told twice. */
static bool step(struct fix *f, struct conflicts *all, struct told *t)
{
	struct conflict c;
	enum err e = conflicts_next(f->v, all, &c);

	if (!e) {
		assert_false(is_told(t, c.s.id));
		assert_true(t->count < ARRAY_LEN(t->at));
		t->at[t->count++] = c;
	}
	assert_true(!e || e == ERR_AGAIN || e == ERR_NOENT);
	return e != ERR_NOENT;
}

static struct told *list(struct fix *f)
{
	struct told *t = calloc(1, sizeof(*t));
	struct conflicts *all = conflicts_new();

	while (step(f, all, t))
		;
	conflicts_free(all);
	return t;
}

/* In a directory 10 files were edited twice, and 20 have a rival of other bytes. */
static void test_all_are_told(void **state)
{
	struct other o;
	struct fix *f = contested(&o);
	struct told *t = list(f);
	uint32_t kinds[CONFLICT_SURVIVORS + 1] = {0};

	(void)state;
	for (uint32_t k = 0; k < t->count; k++)
		kinds[t->at[k].kind]++;
	assert_int_equal(kinds[CONFLICT_CONTENT], 3 * FILES / 4);
	assert_int_equal(kinds[CONFLICT_NAME], 3 * FILES / 2);
	free(t);
	fix_free(f);
}

/* Ends a conflict, makes one, moves a directory, or has nothing to do with any. */
static void disturb(struct other *o, struct rng *rng, const struct told *before, uint32_t n)
{
	const struct shown *s = &before->at[rng_below(rng, before->count)].s;
	struct fix *f = o->f;
	const char *const dirs[] = {"united", "elsewhere"};
	struct shown now;
	char name[32];

	(void)snprintf(name, sizeof(name), "new-%u", n);
	switch (rng_below(rng, 4)) {
	case 0:
		if (view_find(f->v, s->id, &now) == ERR_OK)
			assert_int_equal(local_unlink(f->v, &f->e, now.at,
						      (struct bytes){now.name, now.name_len}),
					 ERR_OK);
		break;
	case 1:
		(void)fix_make(f, TYPE_FILE, s->at, name, "mine");
		(void)other_make(o, TYPE_FILE, s->at, name, "theirs");
		break;
	case 2:
		for (int k = 0; k < 2; k++)
			if (view_lookup(f->v, INODE_ROOT, bytes_text(dirs[k]), &now) == ERR_OK) {
				const struct place from = at(INODE_ROOT, dirs[k]);
				const struct place to = at(INODE_ROOT, dirs[!k]);
				assert_int_equal(local_rename(f->v, &f->e, &from, &to, 0), ERR_OK);
				break;
			}
		break;
	default:
		(void)fix_make(f, TYPE_FILE, INODE_ROOT, name, "alone");
	}
}

/* What is in conflict all the time is told, what is in none at the end of it not later than that,
 * and nothing twice, whatever is done between the steps. */
static void test_steps_survive_changes(void **state)
{
	struct rng rng;

	(void)state;
	for (uint64_t seed = 0; seed < 60; seed++) {
		struct other o;
		struct fix *f = contested(&o);
		struct conflicts *all = conflicts_new();
		struct told *before = list(f), *t = calloc(1, sizeof(*t));
		uint32_t n = 0;

		rng_init_number(&rng, seed);
		while (step(f, all, t))
			if (rng_below(&rng, 20) == 0 && n < FILES)
				disturb(&o, &rng, before, n++);
		conflicts_free(all);
		struct told *after = list(f);
		for (uint32_t k = 0; k < before->count; k++)
			if (is_told(after, before->at[k].s.id))
				assert_true(is_told(t, before->at[k].s.id));
		free(before);
		free(after);
		free(t);
		fix_free(f);
	}
}

/* A copy whose name somebody else took has a longer one, which may come behind what is told. */
static void test_a_new_name_is_no_new_conflict(void **state)
{
	struct other o;
	struct fix *f = contested(&o);
	struct conflicts *all = conflicts_new();
	struct told *before = list(f), *t = calloc(1, sizeof(*t));

	(void)state;
	for (uint32_t told = 0; step(f, all, t); told = t->count) {
		const struct shown *s = &t->at[told].s;
		struct shown now;

		if (t->count == told)
			continue;
		(void)other_make(&o, TYPE_FILE, s->at, (const char *)s->name, "first");
		assert_int_equal(view_find(f->v, s->id, &now), ERR_OK);
		assert_true(now.name_len > s->name_len);
	}
	assert_int_equal(t->count, before->count);
	conflicts_free(all);
	free(before);
	free(t);
	fix_free(f);
}

/* ---- renamed while it was edited ---- */

static uint32_t conflicts(struct fix *f, struct shown *last)
{
	uint32_t count;

	assert_int_equal(fix_conflicts(f->v, &count, last), ERR_OK);
	return count;
}

static void rename_to(struct fix *f, const char *from, const char *to)
{
	const struct place a = at(INODE_ROOT, from), b = at(INODE_ROOT, to);

	assert_int_equal(local_rename(f->v, &f->e, &a, &b, 0), ERR_OK);
}

static struct dot version_of(struct fix *f, struct inode_id i)
{
	struct view_attr a;

	assert_int_equal(view_stat(f->v, i, &a), ERR_OK);
	return a.version;
}

static bool has_text(const struct past_version *v, const char *text)
{
	struct wr w = {0};

	manifest_inline(&w, bytes_text(text));
	bool same = bytes_equal(past_bytes(v), wr_view(&w));
	wr_fini(&w);
	return same;
}

/* Own records count as seen up to bundle 1 from now on: the fixture never cuts. */
static struct where in_first(void *arg, struct dot dot)
{
	(void)arg;
	return (struct where){dot.inc, dot.op <= 1000 ? 1 : 2};
}

/* An editor that keeps the old file as a backup: the other's edit is there, which is told, with
 * what the editor had moved as the base, and ends by settling or by writing what was seen. */
static void test_base_of_backups(void **state)
{
	(void)state;
	for (int how = 0; how < 3; how++) {
		struct fix *f = fix_new();
		struct other o = {.f = f};
		struct vector *saw = vector_with(NULL, 1, 1);
		struct past_conflict c;
		struct shown s;

		f->v->hooks.where = in_first;
		struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "old");
		assert_int_equal(fix_content(f, i, "base"), ERR_OK);
		const struct dot base = version_of(f, i);
		f->ops = 2000;
		rename_to(f, "f", "f~");
		struct inode_id j = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "here");
		assert_int_equal(conflicts(f, &s), 0);
		other_edit(&o, i, "there", &base, saw);
		assert_int_equal(conflicts(f, &s), 1);
		assert_true(inode_equal(s.id, i));
		assert_int_equal(past_conflict(f->v, &s, &c), ERR_OK);
		assert_true(inode_equal(c.other.id, j));
		assert_true(has_text(&c.mine, "there"));
		assert_true(has_text(&c.theirs, "here"));
		assert_true(has_text(&c.base, "base"));
		past_conflict_fini(&c);
		f->vec = vector_with(NULL, 2, o.op);
		if (how == 0) {
			const struct bytes name = bytes_text("f~");
			const struct settle all = {.dir = INODE_ROOT,
						   .file = name,
						   .names = &name,
						   .count = 1,
						   .keep = -1};
			assert_int_equal(local_settle(f->v, &f->e, &all), ERR_OK);
		} else if (how == 1) {
			assert_int_equal(fix_content(f, i, "seen"), ERR_OK);
		} else {
			rename_to(f, "f~", "g");
		}
		assert_int_equal(conflicts(f, &s), 0);
		vector_unref(saw);
		fix_free(f);
	}
}

/* Who puts a new file at a name that another was renamed from, and knows of the edit, means it. */
static void test_a_name_may_be_used_again(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	struct other o = {.f = f};
	struct shown s;
	struct vector *saw = vector_with(NULL, 1, 1);

	f->v->hooks.where = in_first;
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "base");
	const struct dot base = version_of(f, i);
	f->ops = 2000;
	rename_to(f, "f", "g");
	other_edit(&o, i, "there", &base, saw);
	f->vec = vector_with(NULL, 2, o.op);
	(void)fix_make(f, TYPE_FILE, INODE_ROOT, "f", "another");
	assert_int_equal(conflicts(f, &s), 0);
	vector_unref(saw);
	fix_free(f);
}

/* ---- a version that was the file for one device, and a copy for another ---- */

enum ending { AS_PROMOTED, AS_DROPPED, ENDED_COUNT };

/* Device 3 puts an end to the copy that the second version of i is there. */
static void end_copy(struct fix *f, struct inode_id i, enum ending how, const struct vector *saw)
{
	const struct dot second = {2, 2};
	struct record r = {.kind = REC_CONTENT, .inode = i};
	struct wr w = {0};

	manifest_inline(&w, bytes_text("second"));
	r.content = (struct rec_content){.bases = &second, .bases_count = 1, .dropped = true};
	if (how == AS_PROMOTED) {
		r = (struct record){.kind = REC_INODE, .inode = hash_copy_id(i, second)};
		r.ino.type = TYPE_FILE;
		r.ino.has_origin = true;
		r.ino.origin_inode = i;
		r.ino.origin = (struct version){
			.dot = second, .t = f->t + 2, .in = {2, 2}, .content = wr_view(&w)};
	}
	assert_int_equal(fix_foreign(f, &r, 3, 2, f->t + 5, saw), ERR_OK);
	wr_fini(&w);
}

static void write_text(struct fix *f, struct inode_id i, struct dot dot, const struct dot *base,
		       const struct vector *saw)
{
	struct record r = {.kind = REC_CONTENT, .inode = i};
	struct wr w = {0};
	char text[32];

	(void)snprintf(text, sizeof(text), "%d of %d", (int)dot.op, (int)dot.inc);
	manifest_inline(&w, dot.inc == 2 && dot.op == 2 ? bytes_text("second") : bytes_text(text));
	r.content = (struct rec_content){.bases = base, .bases_count = 1, .content = wr_view(&w)};
	assert_int_equal(
		fix_foreign(f, &r, dot.inc, dot.op, f->t + dot.op + (dot.inc - 2) * 2, saw),
		ERR_OK);
	wr_fini(&w);
}

/* Device 3 holds the first version open while the second comes, which is a copy beside what it
 * writes then; it ends that copy.  Device 2 writes on, without knowing.  Whichever of them is heard
 * first, the first version is what both sides had. */
static void test_base_in_any_order(void **state)
{
	static const struct dot first = {2, 1}, second = {2, 2};

	(void)state;
	for (int k = 0; k < 2 * ENDED_COUNT; k++) {
		const enum ending how = k < 2 ? AS_PROMOTED : AS_DROPPED;
		struct fix *f = fix_new();
		struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "made");
		const struct dot made = version_of(f, i);
		struct vector *saw = vector_with(NULL, 1, 1), *both = vector_with(saw, 2, 2);
		struct past_conflict c;
		struct shown s;

		f->v->hooks.where = in_first;
		write_text(f, i, first, &made, saw);
		write_text(f, i, second, &first, saw);
		write_text(f, i, (struct dot){3, 1}, &first, both);
		if (k % 2)
			end_copy(f, i, how, both);
		write_text(f, i, (struct dot){2, 3}, &second, saw);
		if (!(k % 2))
			end_copy(f, i, how, both);
		assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text("f"), &s), ERR_OK);
		assert_int_equal(view_next(f->v, INODE_ROOT, bytes_text("f"), &s), ERR_OK);
		assert_int_equal(s.kind, SHOWN_COPY);
		assert_int_equal(past_conflict(f->v, &s, &c), ERR_OK);
		assert_true(has_text(&c.base, "1 of 2"));
		past_conflict_fini(&c);
		vector_unref(both);
		vector_unref(saw);
		fix_free(f);
	}
}

/*
 * Device 3 has the second version beside its own, and writes on: over the first, which it has open
 * since before, or over its own.  Device 2 writes on, too, without knowing.  So device 3 had seen
 * the second, but what it wrote does not hold it: the first is what both sides had.
 */
static void test_base_of_who_saw_more(void **state)
{
	static const struct dot first = {2, 1}, second = {2, 2}, last = {2, 5}, own = {3, 1};

	(void)state;
	for (int k = 0; k < 4; k++) {
		const bool open = k / 2, heard_last = k % 2;
		struct fix *f = fix_new();
		struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "made");
		const struct dot made = version_of(f, i);
		struct vector *saw = vector_with(NULL, 1, 1), *one = vector_with(saw, 2, 1),
			      *both = vector_with(saw, 2, 2);
		struct past_conflict c;
		struct shown s;

		f->v->hooks.where = in_first;
		write_text(f, i, first, &made, saw);
		write_text(f, i, second, &first, saw);
		if (!heard_last)
			write_text(f, i, last, &second, saw);
		write_text(f, i, own, &first, open ? both : one);
		write_text(f, i, (struct dot){3, 2}, &own, both);
		if (heard_last)
			write_text(f, i, last, &second, saw);
		assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text("f"), &s), ERR_OK);
		assert_int_equal(view_next(f->v, INODE_ROOT, bytes_text("f"), &s), ERR_OK);
		assert_int_equal(s.kind, SHOWN_COPY);
		assert_int_equal(past_conflict(f->v, &s, &c), ERR_OK);
		assert_true(has_text(&c.mine, "2 of 3") && has_text(&c.theirs, "5 of 2"));
		assert_true(has_text(&c.base, "1 of 2"));
		past_conflict_fini(&c);
		vector_unref(both);
		vector_unref(one);
		vector_unref(saw);
		fix_free(f);
	}
}

/* ---- put in the place of another ---- */

enum { PUT_A, PUT_B, WRITTEN, ACTS };

struct acts {
	struct fix *f;
	struct shown file[ACTS]; /* the last is what was at the name before */
	struct dot base;
	const struct vector *saw;
	uint64_t t[ACTS];
};

static void link_record(const struct acts *a, int k, uint64_t op, const struct shown *s,
			struct name_id n, bool here)
{
	struct record r = {.kind = REC_LINK, .inode = s->id};
	const struct place p = {INODE_ROOT, {s->name, s->name_len}};

	r.link.name = n;
	r.link.has_place = here;
	r.link.place = at(INODE_ROOT, "f");
	r.link.has_prev = !here;
	r.link.prev = p;
	assert_int_equal(fix_foreign(a->f, &r, (uint64_t)k + 3, op, a->t[k] + op, a->saw), ERR_OK);
}

/* Each is done by a device of its own, which has not heard of the others. */
static void act(const struct acts *a, int k)
{
	const struct shown *f = &a->file[WRITTEN];

	if (k == WRITTEN) {
		struct other o = {.f = a->f};
		other_edit(&o, f->id, "written", &a->base, a->saw);
		return;
	}
	link_record(a, k, 1, f, f->n, false);
	link_record(a, k, 2, &a->file[k], a->file[k].n, false);
	link_record(a, k, 3, &a->file[k], f->n, true);
}

static void each_base_is(struct fix *f, uint32_t count, const char *text)
{
	struct told *t = list(f);
	struct past_conflict c;

	assert_int_equal(t->count, count);
	for (uint32_t k = 0; k < count; k++) {
		assert_int_equal(past_conflict(f->v, &t->at[k].s, &c), ERR_OK);
		assert_true(has_text(&c.base, text));
		past_conflict_fini(&c);
	}
	free(t);
}

/* Two devices put files that all had over one that a third writes to.  What they replaced is the
 * base, whoever was heard first, and whoever did it last: no version of what they put there is. */
static void test_base_of_what_both_replaced(void **state)
{
	static const int orders[][ACTS] = {{0, 1, 2}, {0, 2, 1}, {1, 0, 2},
					   {1, 2, 0}, {2, 0, 1}, {2, 1, 0}};
	static const char *const names[] = {"a", "b", "f"};

	(void)state;
	for (size_t n = 0; n < 2 * ARRAY_LEN(orders); n++) {
		struct vector *saw = vector_with(NULL, 1, 1);
		struct acts a = {.f = fix_new(), .saw = saw};

		a.f->v->hooks.where = in_first;
		for (int k = 0; k < ACTS; k++) {
			struct inode_id i = fix_make(a.f, TYPE_FILE, INODE_ROOT, names[k],
						     k == WRITTEN ? "base" : names[k]);
			assert_int_equal(view_find(a.f->v, i, &a.file[k]), ERR_OK);
			a.base = version_of(a.f, i);
		}
		a.t[n % 2] = a.f->t + 100;
		a.t[!(n % 2)] = a.f->t + 200;
		for (int k = 0; k < ACTS; k++)
			act(&a, orders[n / 2][k]);
		each_base_is(a.f, 2, "base");
		vector_unref(saw);
		fix_free(a.f);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_all_are_told),
		cmocka_unit_test(test_steps_survive_changes),
		cmocka_unit_test(test_a_new_name_is_no_new_conflict),
		cmocka_unit_test(test_base_of_backups),
		cmocka_unit_test(test_a_name_may_be_used_again),
		cmocka_unit_test(test_base_in_any_order),
		cmocka_unit_test(test_base_of_who_saw_more),
		cmocka_unit_test(test_base_of_what_both_replaced),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
