// SPDX-License-Identifier: MIT
/*
 * test_view_hostile.c - records as no honest device writes them
 *
 * A member may sign anything that decodes.  Whatever comes, in whatever order and with whatever
 * vectors: the view neither crashes nor asserts, what it refuses leaves no trace, its rows keep
 * their invariants, and every question has an answer.
 */
#include "base/hash.h"
#include "base/rng.h"
#include "snapshotfix.h"
#include "viewfix.h"

#define IDS 24

static struct inode_id any_inode(struct rng *r)
{
	switch (rng_below(r, 8)) {
	case 0:
		return INODE_ROOT;
	case 1:
		return (struct inode_id){rng_u64(r), rng_u64(r)};
	case 2:
		return hash_copy_id((struct inode_id){1 + rng_below(r, 3), 1 + rng_below(r, IDS)},
				    (struct dot){1 + rng_below(r, 3), 1 + rng_below(r, IDS)});
	default:
		return (struct inode_id){1 + rng_below(r, 3), 1 + rng_below(r, IDS)};
	}
}

static struct place any_place(struct rng *r)
{
	static const char *const names[] = {"a", "b", "c.txt", ".d", "a (conflict A x)"};

	return (struct place){any_inode(r), bytes_text(names[rng_below(r, ARRAY_LEN(names))])};
}

static void any_link(struct rng *r, struct record *rec)
{
	rec->link.name = (struct name_id){rng_below(r, 4), rng_below(r, 3), rng_below(r, 2)};
	rec->link.has_place = rng_below(r, 3) > 0;
	rec->link.has_prev = rng_below(r, 2);
	rec->link.pinned = rng_below(r, 3) == 0;
	rec->link.place = any_place(r);
	rec->link.prev = any_place(r);
}

static void any_record(struct rng *r, struct record *rec, struct dot bases[4], struct wr *text)
{
	static const char *const words[] = {"0", "1", "2", "3"};
	const char *word = words[rng_below(r, ARRAY_LEN(words))];

	*rec = (struct record){.kind = (uint8_t)(1 + rng_below(r, 5)), .inode = any_inode(r)};
	rec->dot = (struct dot){1 + rng_below(r, 3), 1 + rng_below(r, IDS * 4)};
	rec->t = rng_below(r, 200);
	rec->wall_ms = (int64_t)rng_u64(r);
	rec->in = (struct where){1 + rng_below(r, 3), rng_below(r, 20)};
	wr_reset(text);
	manifest_inline(text, bytes_text(word));
	for (int k = 0; k < 4; k++)
		bases[k] = (struct dot){1 + rng_below(r, 3), 1 + rng_below(r, IDS * 4)};
	if (rec->kind == REC_INODE) {
		if (rng_below(r, 4))
			rec->inode = (struct inode_id){rec->dot.inc, rec->dot.op};
		rec->ino.type = (enum inode_type)(1 + rng_below(r, 4));
		rec->ino.target = bytes_text(word);
		rec->ino.born = (struct stamp){rng_below(r, 50), rng_below(r, 3)};
		rec->ino.has_birth = rng_below(r, 8) > 0;
		rec->ino.birth = any_place(r);
		rec->ino.has_origin = rng_below(r, 5) == 0;
		rec->ino.origin_inode = any_inode(r);
		rec->ino.origin.dot = bases[0];
		rec->ino.origin.t = rng_below(r, 200);
		rec->ino.origin.in = (struct where){1 + rng_below(r, 3), rng_below(r, 20)};
		rec->ino.origin.content = wr_view(text);
		if (rec->ino.has_origin && rng_below(r, 8))
			rec->inode = hash_copy_id(rec->ino.origin_inode, bases[0]);
	} else if (rec->kind == REC_LINK) {
		any_link(r, rec);
	} else if (rec->kind == REC_CONTENT) {
		rec->content.bases = bases;
		rec->content.bases_count = (uint32_t)rng_below(r, 5);
		rec->content.dropped = rng_below(r, 4) == 0;
		rec->content.content = wr_view(text);
	} else if (rec->kind == REC_ATTR) {
		rec->attr.field = ATTR_MODE;
		rec->attr.mode = (uint32_t)rng_u64(r);
	}
}

static struct vector *any_vector(struct rng *r)
{
	struct where at[3];
	uint32_t count = 0;

	for (uint64_t inc = 1; inc <= 3; inc++)
		if (rng_below(r, 2))
			at[count++] = (struct where){inc, 1 + rng_below(r, 20)};
	return vector_new(at, count);
}

/* Every question about everything. */
static void ask_all(struct fix *f, struct rng *r)
{
	struct shown s;
	struct view_attr a;
	struct hash h;
	static char path[8192];

	for (int k = 0; k < 20; k++) {
		struct inode_id i = any_inode(r);
		struct place p = any_place(r);
		struct dot dots[8];
		uint32_t count;
		(void)!view_find(f->v, i, &s);
		(void)!view_stat(f->v, i, &a);
		(void)!view_path(f->v, i, path, sizeof(path));
		(void)!view_bases(f->v, i, dots, 8, &count);
		(void)!view_lookup(f->v, p.parent, p.name, &s);
		(void)!view_next(f->v, p.parent, p.name, &s);
	}
	assert_int_equal(view_digest(f->v, &h), ERR_OK);
}

/* Some entry that is shown, reached from the root; false in an empty tree. */
static bool any_entry(struct fix *f, struct rng *r, struct shown *ret)
{
	struct inode_id dir = INODE_ROOT;
	bool found = false;

	for (int depth = 0; depth < 4; depth++) {
		struct shown s;
		uint64_t skip = rng_below(r, 6);
		struct bytes after = {NULL, 0};
		bool here = false;
		while (view_next(f->v, dir, after, &s) == ERR_OK) {
			*ret = s;
			after = (struct bytes){ret->name, ret->name_len};
			found = here = true;
			if (skip-- == 0)
				break;
		}
		if (!here || ret->type != TYPE_DIR || rng_below(r, 3) == 0)
			break;
		dir = ret->id;
	}
	return found;
}

/* A local operation on what is shown: none may fail for another reason than POSIX has. */
static void operate(struct fix *f, struct rng *r)
{
	struct inode_id dir = any_inode(r), i;
	struct place p = any_place(r), q = any_place(r);
	struct make what = {.type = rng_below(r, 2) ? TYPE_FILE : TYPE_DIR, .mode = 0644};
	unsigned flags = (unsigned)rng_below(r, 3);
	enum err e = ERR_OK;
	struct shown s = {.id = dir}, o;

	if (any_entry(f, r, &s)) {
		dir = s.at;
		p.name = (struct bytes){s.name, s.name_len};
	}
	if (rng_below(r, 2) && any_entry(f, r, &o))
		q = (struct place){o.at, {o.name, o.name_len}};
	switch (rng_below(r, 6)) {
	case 0:
		e = local_make(f->v, &f->e, dir, p.name, &what, &i);
		break;
	case 1:
		e = local_unlink(f->v, &f->e, dir, p.name);
		break;
	case 2:
		e = local_rmdir(f->v, &f->e, dir, p.name);
		break;
	case 3:
		e = local_rename(f->v, &f->e, &(struct place){dir, p.name},
				 &(struct place){q.parent, q.name}, flags);
		break;
	case 4:
		e = local_edit(f->v, &f->e, s.id);
		break;
	default:
		e = local_link(f->v, &f->e, s.id, q.parent, q.name);
		break;
	}
	assert_true(e != ERR_MALFORMED && e != ERR_IO && e != ERR_DAMAGED);
}

static void storm(uint64_t seed)
{
	struct fix *f = fix_new();
	struct rng r;
	struct wr text = {0};
	struct dot bases[4];
	struct record rec;
	uint32_t taken = 0;

	f->inc = 7;
	rng_init_number(&r, seed);
	for (int k = 0; k < 400; k++) {
		struct hash before, after;
		struct vector *vec = any_vector(&r);
		assert_non_null(vec);
		any_record(&r, &rec, bases, &text);
		if (rec.kind <= REC_CONTENT && rng_below(&r, 2)) /* mostly those that exist */
			rec.t += (uint64_t)k;
		rec.vec = vec;
		bool look = k % 16 == 0;
		if (look)
			assert_int_equal(view_digest(f->v, &before), ERR_OK);
		enum err e = view_apply(f->v, &rec);
		assert_true(e == ERR_OK || e == ERR_MALFORMED);
		if (look && e) {
			assert_int_equal(view_digest(f->v, &after), ERR_OK);
			assert_memory_equal(&before, &after, sizeof(before));
		}
		taken += e == ERR_OK;
		if (rng_below(&r, 4) == 0)
			operate(f, &r);
		if (k % 8 == 0)
			view_check(f->v);
		vector_unref(vec);
	}
	assert_true(taken > 20);
	ask_all(f, &r);
	wr_fini(&text);
	fix_free(f);
}

static void test_view_survives_hostile_records(void **state)
{
	(void)state;
	const char *from = getenv("SEED"), *many = getenv("SEEDS");
	uint64_t seed = from ? strtoull(from, NULL, 10) : 1;
	uint64_t count = many ? strtoull(many, NULL, 10) : 150;

	for (uint64_t k = 0; k < count; k++)
		storm(seed + k);
}

/* Change a random record so that record_decode() would accept it. */
static void make_valid(struct record *rec)
{
	struct rec_inode *i = &rec->ino;
	struct rec_link *l = &rec->link;
	struct wr encoded = {0};

	if (rec->kind == REC_INODE) {
		i->type = i->has_origin ? TYPE_FILE : i->type;
		i->has_birth = i->type == TYPE_DIR;
		i->target.len = i->type == TYPE_SYMLINK;
		i->born.inc = rec->dot.inc;
		rec->inode = (struct inode_id){rec->dot.inc, rec->dot.op % IDS + 1};
		rec->dot.op = rec->inode.op;
	} else if (inode_equal(rec->inode, INODE_ROOT)) {
		rec->inode.inc++;
	}
	if (rec->kind == REC_INODE && i->has_origin) {
		i->origin_inode.inc += inode_equal(i->origin_inode, INODE_ROOT);
		i->born = (struct stamp){i->origin.t, i->origin.dot.inc};
		rec->inode = hash_copy_id(i->origin_inode, i->origin.dot);
	}
	if (rec->kind == REC_LINK) {
		l->name.inc++;
		l->has_prev |= !l->has_place;
		l->pinned &= l->has_place;
	}
	if (rec->kind == REC_CONTENT)
		rec->content.dropped &= rec->content.bases_count > 0;
	if (rec->kind == REC_ATTR)
		rec->attr.mode &= 07777;
	rec->in.seq++;
	record_encode(&encoded, rec);
	wr_fini(&encoded);
}

static void assert_same_trees(struct fix *a, struct fix *b)
{
	struct hash h[2];

	view_check(b->v);
	assert_int_equal(view_digest(a->v, &h[0]), ERR_OK);
	assert_int_equal(view_digest(b->v, &h[1]), ERR_OK);
	assert_memory_equal(&h[0], &h[1], sizeof(h[0]));
	assert_int_equal(pages_digest(a->v, 1, &h[0]), ERR_OK);
	assert_int_equal(pages_digest(b->v, SIZE_MAX, &h[1]), ERR_OK);
	assert_memory_equal(&h[0], &h[1], sizeof(h[0]));
}

static struct fix *checkpoint_of(struct fix *f)
{
	struct fix *loaded = fix_new();
	struct wr pages = {0};

	assert_int_equal(pages_prune(f->v), ERR_OK);
	assert_int_equal(pages_export(f->v, 500, &pages), ERR_OK);
	assert_int_equal(pages_import(loaded->v, wr_view(&pages)), ERR_OK);
	assert_int_equal(pages_copy_history(f->v, &(struct history_filter){0}, 500, loaded->v),
			 ERR_OK);
	wr_fini(&pages);
	return loaded;
}

/* No record can keep a tree from being loaded, or make the loaded tree go another way. */
static void storm_with_checkpoints(uint64_t seed)
{
	struct fix *f = fix_new(), *loaded = fix_new();
	struct wr text = {0};
	struct dot bases[4];
	struct record rec;
	struct rng r;

	rng_init_number(&r, seed);
	for (int k = 1; k <= 1500; k++) {
		struct vector *vec = any_vector(&r);

		any_record(&r, &rec, bases, &text);
		make_valid(&rec);
		rec.vec = vec;
		assert_int_equal(view_apply(f->v, &rec), view_apply(loaded->v, &rec));
		vector_unref(vec);
		if (k % 500 == 400)
			assert_int_equal(pages_mark(f->v), ERR_OK);
		if (k % 500)
			continue;
		assert_same_trees(f, loaded);
		fix_free(loaded);
		loaded = checkpoint_of(f);
		assert_same_trees(loaded, f);
	}
	wr_fini(&text);
	fix_free(loaded);
	fix_free(f);
}

static void test_checkpoints_of_hostile_records(void **state)
{
	const char *from = getenv("SEED"), *many = getenv("SEEDS");
	const uint64_t seed = from ? strtoull(from, NULL, 10) : 1;

	(void)state;
	for (uint64_t k = 0; k < (many ? strtoull(many, NULL, 10) : 50); k++)
		storm_with_checkpoints(seed + k);
	storm_with_checkpoints(1336); /* two heads have the same stamp */
	storm_with_checkpoints(1401);
}

/* A liar moves a directory into another; t: its clock, which may say the same twice. */
static void moves_into(struct fix *f, struct inode_id dir, const char *name, struct inode_id into,
		       uint64_t t)
{
	const struct where all = {f->inc, 1};
	struct vector *vec = vector_new(&all, 1);
	struct record r = {.kind = REC_LINK, .inode = dir};
	struct stamp born;

	assert_int_equal(view_born(f->v, dir, &born), ERR_OK);
	r.link = (struct rec_link){.name = {born.t, born.inc, 0},
				   .has_place = true,
				   .place = {into, bytes_text(name)}};
	assert_int_equal(fix_foreign(f, &r, 2, dir.op, f->t + t, vec), ERR_OK);
	vector_unref(vec);
}

static bool stands_in(struct fix *f, struct inode_id dir, const char *name)
{
	struct shown s;

	return view_lookup(f->v, dir, bytes_text(name), &s) == ERR_OK;
}

/* Of the moves that make a circle the latest is taken back, of several with one stamp that of the
 * greatest id, whichever came last. */
static void test_circle(void **state)
{
	static const char *const names[] = {"a", "b", "c"};
	static const struct {
		uint64_t t[3];
		size_t back;
	} row[] = {{{9, 9, 9}, 2}, {{10, 9, 9}, 0}, {{9, 10, 9}, 1}, {{10, 10, 9}, 1}};
	struct inode_id dir[3];

	(void)state;
	for (size_t k = 0; k < 3 * ARRAY_LEN(row); k++) {
		struct fix *f = fix_new();
		for (size_t n = 0; n < 3; n++)
			dir[n] = fix_make(f, TYPE_DIR, INODE_ROOT, names[n], NULL);
		for (size_t n = k; n < k + 3; n++)
			moves_into(f, dir[n % 3], names[n % 3], dir[(n + 1) % 3],
				   100 + row[k / 3].t[n % 3]);
		const size_t back = row[k / 3].back;
		assert_true(stands_in(f, INODE_ROOT, names[back]));
		assert_true(stands_in(f, dir[back], names[(back + 2) % 3]));
		assert_true(stands_in(f, dir[(back + 2) % 3], names[(back + 1) % 3]));
		fix_free(f);
	}
}

/* One whose place and birth place both lie in a circle stays at the latter: what is moved next is
 * another, although its move is older. */
static void test_circle_through_a_birth_place(void **state)
{
	struct fix *f = fix_new();
	struct inode_id a = fix_make(f, TYPE_DIR, INODE_ROOT, "a", NULL);
	struct inode_id b = fix_make(f, TYPE_DIR, a, "b", NULL);
	struct inode_id c = fix_make(f, TYPE_DIR, INODE_ROOT, "c", NULL);

	(void)state;
	moves_into(f, a, "a", b, 101);
	moves_into(f, c, "c", b, 102);
	moves_into(f, b, "b", c, 103);
	assert_true(stands_in(f, INODE_ROOT, "a"));
	assert_true(stands_in(f, a, "b"));
	assert_true(stands_in(f, b, "c"));
	fix_free(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_circle),
		cmocka_unit_test(test_circle_through_a_birth_place),
		cmocka_unit_test(test_view_survives_hostile_records),
		cmocka_unit_test(test_checkpoints_of_hostile_records),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
