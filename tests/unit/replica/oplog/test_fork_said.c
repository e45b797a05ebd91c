// SPDX-License-Identifier: MIT
/*
 * test_fork_said.c - where the bundles of a forked log stand, and what was meant by its old numbers
 *
 * A has given the number 2 to two bundles, and its life made other things in each.  The log stands
 * as after the rebuild: a trunk of one bundle, and the branches X and Y.
 */
#include "base/hash.h"
#include "logfix.h"
#include "replica/oplog/log_impl.h"
#undef fail

#define LAST 100 /* clock of the trunk's record; those of the branches are later */

enum { X, Y, BRANCHES };

struct world {
	struct kv *kv;
	struct view *view;
	struct log *log;
	struct actions acts;
	struct step step;
	struct device_id a;
	uint64_t trunk, branch[BRANCHES], reader; /* reader: an incarnation of B */
	struct hash first, second[BRANCHES], third; /* third: after Y's second */
};

static const struct folder_id folder;

static struct hash hash_named(uint8_t n)
{
	return (struct hash){{n, 1}};
}

static struct bundle_head head_of(const struct world *w, uint64_t seq, const struct hash *prev)
{
	struct bundle_head h = {.device = w->a, .nonce = 1, .inc = w->trunk, .seq = seq};

	if (prev)
		h.prev = *prev;
	return h;
}

/* It has a record for each number up to last that the one before had not: the root's mode. */
static void takes(struct world *w, struct bundle_head h, const struct hash *hash, uint64_t op,
		  uint64_t last)
{
	struct bundle *b = calloc(1, sizeof(*b));
	struct wr plain = {0};
	enum log_verdict v;
	size_t len;

	assert_non_null(b);
	for (; op <= last; op++) {
		struct record r = {.kind = REC_ATTR, .inode = INODE_ROOT, .dot = {w->trunk, op}};
		r.t = LAST + 10 * (op - 1);
		r.attr = (struct attr_value){.field = ATTR_MODE, .mode = hash->b[0]};
		record_encode(&plain, &r);
	}
	b->head = h;
	b->head.delta = vector_new(NULL, 0);
	b->hash = *hash;
	b->raw = calloc(1, 16);
	b->raw_len = 16;
	b->plain = wr_take(&plain, &len);
	assert_int_equal(bundle_records(b, len), ERR_OK);
	assert_int_equal(log_take(w->log, &w->step, NULL, b, &v), ERR_OK);
	assert_true(v == LOG_APPLIED || v == LOG_HELD); /* its number tells of no branch */
}

static uint64_t branch_ending(struct world *w, const struct hash *last)
{
	for (uint32_t k = 0; k < log_incs(w->log); k++)
		if (memcmp(&log_inc_at(w->log, k)->last, last, sizeof(*last)) == 0)
			return log_inc_at(w->log, k)->inc;
	return 0;
}

/* The trunk, and that it is known to have forked there, and its life with it. */
static void begin(struct world *w)
{
	const struct device_id b = {{2}};

	memset(w, 0, sizeof(*w));
	w->kv = kv_new_map();
	logfix_new(w->kv, &folder, &w->view, &w->log);
	w->step = (struct step){.kv = w->kv, .acts = &w->acts};
	w->a = (struct device_id){{1}};
	w->trunk = hash_incarnation(&folder, &w->a, 1);
	w->reader = hash_incarnation(&folder, &b, 1);
	w->first = hash_named(1);
	w->second[X] = hash_named(2);
	w->second[Y] = hash_named(3);
	w->third = hash_named(4);
	takes(w, head_of(w, 1, NULL), &w->first, 1, 1);
}

static void fork_at(struct world *w, uint64_t inc, uint64_t seq)
{
	const size_t len = (w->log->forks_count + 1) * sizeof(*w->log->forks);
	struct log_fork *all = realloc(w->log->forks, len);

	assert_non_null(all);
	all[w->log->forks_count++] = (struct log_fork){.at = {inc, seq}};
	w->log->forks = all;
}

static void split_at(struct world *w, uint64_t life, uint64_t trunk)
{
	const size_t len = (w->log->splits_count + 1) * sizeof(*w->log->splits);
	struct split *all = realloc(w->log->splits, len);

	assert_non_null(all);
	all[w->log->splits_count++] = (struct split){life, trunk};
	w->log->splits = all;
}

static void knows_of_fork(struct world *w)
{
	fork_at(w, w->trunk, 1);
	split_at(w, w->trunk, w->trunk);
}

static void forked(struct world *w)
{
	begin(w);
	knows_of_fork(w);
	takes(w, head_of(w, 2, &w->first), &w->second[X], 2, 2);
	takes(w, head_of(w, 2, &w->first), &w->second[Y], 2, 2);
	w->branch[X] = branch_ending(w, &w->second[X]);
	w->branch[Y] = branch_ending(w, &w->second[Y]);
	takes(w, head_of(w, 3, &w->second[Y]), &w->third, 3, 3);
	assert_true(w->branch[X] && w->branch[Y] && w->branch[X] != w->trunk);
	assert_int_equal(log_find(w->log, w->trunk)->seq, 1);
	assert_int_equal(log_find(w->log, w->branch[Y])->seq, 2);
}

static void end(struct world *w)
{
	log_free(w->log);
	view_free(w->view);
	actions_fini(&w->acts);
	kv_free_map(w->kv);
}

/* Of the trunk, and of each branch. */
static struct vector *counts(const struct world *w, uint64_t trunk, uint64_t x, uint64_t y)
{
	const struct where at[] = {{w->trunk, trunk}, {w->branch[X], x}, {w->branch[Y], y}};
	struct vector *v = vector_new(NULL, 0);

	for (size_t k = 0; k < ARRAY_LEN(at); k++) {
		struct vector *more = vector_with(v, at[k].inc, at[k].seq);
		vector_unref(v);
		v = more;
	}
	assert_non_null(v);
	return v;
}

static void same_vector(const struct vector *is, struct vector *take_wanted)
{
	assert_true(vector_equal(is, take_wanted));
	vector_unref(take_wanted);
}

/* ---- what a record says ---- */

/* By somebody who had seen vec, and by inc. */
static void says(struct world *w, struct record *r, uint64_t inc, const struct vector *vec)
{
	const struct bundle b = {.head.inc = inc};

	r->vec = vec;
	assert_int_equal(log_fork_record(w->log, &b, r), ERR_OK);
}

static void assert_id(struct inode_id is, uint64_t inc, uint64_t op)
{
	assert_int_equal(is.inc, inc);
	assert_int_equal(is.op, op);
}

/* Each id and each stamp in a record of somebody who had one branch is that branch's, if it is not
 * from the trunk. */
static void test_every_field_means_its_branch(void **state)
{
	struct world w;

	(void)state;
	forked(&w);
	const struct inode_id old = {w.trunk, 1}, id = {w.trunk, 2};
	const struct dot bases[] = {{w.trunk, 2}, {w.reader, 2}, {w.trunk, 1}};
	for (int k = 0; k < BRANCHES; k++) {
		struct vector *vec = counts(&w, 1, k == X, k == Y);
		const uint64_t meant = w.branch[k];
		struct record r = {.kind = REC_ATTR, .inode = id, .dot = {w.reader, 7}};
		says(&w, &r, w.reader, vec);
		assert_id(r.inode, meant, 2);
		assert_int_equal(r.dot.inc, w.reader);
		r.inode = old;
		says(&w, &r, w.reader, vec);
		assert_id(r.inode, w.trunk, 1);

		r = (struct record){.kind = REC_INODE, .inode = {w.reader, 7}};
		r.ino = (struct rec_inode){.born = {LAST + 1, w.trunk}, .birth.parent = id};
		says(&w, &r, w.reader, vec);
		assert_int_equal(r.ino.born.inc, meant);
		assert_id(r.ino.birth.parent, meant, 2);
		r.ino = (struct rec_inode){.born = {LAST, w.trunk}, .birth.parent = old};
		says(&w, &r, w.reader, vec);
		assert_int_equal(r.ino.born.inc, w.trunk);
		assert_id(r.ino.birth.parent, w.trunk, 1);

		r = (struct record){.kind = REC_LINK, .inode = id};
		r.link = (struct rec_link){.name = {LAST + 1, w.trunk, 0}};
		r.link.place.parent = r.link.prev.parent = id;
		says(&w, &r, w.reader, vec);
		assert_id(r.inode, meant, 2);
		assert_int_equal(r.link.name.inc, meant);
		assert_id(r.link.place.parent, meant, 2);
		assert_id(r.link.prev.parent, meant, 2);
		r.link.name = (struct name_id){LAST, w.trunk, 5};
		says(&w, &r, w.reader, vec);
		assert_int_equal(r.link.name.inc, w.trunk);
		assert_int_equal(r.link.name.h, 5);

		r = (struct record){.kind = REC_CONTENT, .inode = id};
		r.content = (struct rec_content){.bases = bases, .bases_count = 3};
		says(&w, &r, w.reader, vec);
		assert_id(r.inode, meant, 2);
		assert_int_equal(r.content.bases[0].inc, meant);
		assert_int_equal(r.content.bases[1].inc, w.reader);
		assert_int_equal(r.content.bases[2].inc, w.trunk);
		vector_unref(vec);
	}
	end(&w);
}

/* A conflict copy that was made a file.  Its id is a hash of ids that are said anew, so it gets
 * another, and whoever had the same branch means that one by the old, also in the copy's name. */
static void test_a_copy_and_what_is_said_of_it(void **state)
{
	struct world w;

	(void)state;
	forked(&w);
	const struct inode_id id = {w.trunk, 2}, old = hash_copy_id(id, (struct dot){w.trunk, 2});
	const struct stamped_attr attrs[] = {{.stamp = {LAST + 1, w.trunk}},
					     {.stamp = {LAST, w.trunk}}};
	struct vector *had = counts(&w, 2, 0, 0);
	for (int k = 0; k < BRANCHES; k++) {
		struct vector *vec = counts(&w, 1, k == X, k == Y);
		const uint64_t meant = w.branch[k];
		const struct inode_id new =
			hash_copy_id((struct inode_id){meant, 2}, (struct dot){meant, 2});
		struct record r = {.kind = REC_ATTR, .inode = old};
		says(&w, &r, w.reader, vec); /* nobody has made it */
		assert_id(r.inode, old.inc, old.op);

		r = (struct record){.kind = REC_INODE, .inode = old};
		r.ino = (struct rec_inode){.born = {LAST + 1, w.trunk}, .has_origin = true};
		r.ino.origin_inode = id;
		r.ino.origin = (struct version){
			.dot = {w.trunk, 2}, .t = LAST + 1, .in = {w.trunk, 2}, .vec = had};
		r.ino.attrs = attrs;
		r.ino.attrs_count = ARRAY_LEN(attrs);
		says(&w, &r, w.reader, vec);
		assert_id(r.inode, new.inc, new.op);
		assert_id(r.ino.origin_inode, meant, 2);
		assert_int_equal(r.ino.born.inc, meant);
		assert_int_equal(r.ino.origin.dot.inc, meant);
		assert_int_equal(r.ino.origin.in.inc, meant);
		assert_int_equal(r.ino.origin.in.seq, 1);
		same_vector(r.ino.origin.vec, counts(&w, 1, k == X, k == Y));
		assert_int_equal(r.ino.attrs[0].stamp.inc, meant);
		assert_int_equal(r.ino.attrs[1].stamp.inc, w.trunk);

		r = (struct record){.kind = REC_LINK, .inode = old};
		r.link.name = (struct name_id){LAST + 1, w.trunk, old.op};
		r.link.place.parent = INODE_ROOT;
		says(&w, &r, w.reader, vec);
		assert_id(r.inode, new.inc, new.op);
		assert_int_equal(r.link.name.inc, meant);
		assert_int_equal(r.link.name.h, new.op);
		r.inode = (struct inode_id){w.reader, 3}; /* that has taken over its name */
		r.link.name = (struct name_id){LAST + 1, w.trunk, old.op};
		says(&w, &r, w.reader, vec);
		assert_id(r.inode, w.reader, 3);
		assert_int_equal(r.link.name.inc, meant);
		assert_int_equal(r.link.name.h, new.op);
		vector_unref(vec);
	}
	vector_unref(had);
	end(&w);
}

/* Which branch was meant: the one that its author's log goes on from; else the one in which it had
 * seen that operation; else the only one that it had seen; else none, and what was said stands. */
static void test_which_branch_was_meant(void **state)
{
	struct world w;

	(void)state;
	forked(&w);
	struct bundle_head h = {.device = w.a, .nonce = 2, .seq = 1, .follows = {w.trunk, 2}};
	const struct hash hash = hash_named(5);
	h.inc = hash_incarnation(&folder, &w.a, 2);
	h.follows_tag = bundle_tag_of(&w.second[X]);
	takes(&w, h, &hash, 1, 0);
	assert_int_equal(log_find(w.log, h.inc)->follows.inc, w.branch[X]);
	const struct {
		uint64_t by, x, y, op, meant;
	} row[] = {
		{w.reader, 1, 0, 2, w.branch[X]},    {w.reader, 0, 1, 2, w.branch[Y]},
		{w.reader, 1, 1, 2, w.trunk},        {w.reader, 0, 0, 2, w.trunk},
		{w.reader, 1, 2, 3, w.branch[Y]},    {w.reader, 1, 1, 3, w.trunk},
		{w.reader, 1, 0, 3, w.branch[X]},    {w.reader, 0, 1, 9, w.branch[Y]},
		{h.inc, 0, 2, 2, w.branch[X]},       {h.inc, 0, 2, 3, w.branch[X]},
		{w.branch[Y], 1, 1, 2, w.branch[Y]}, {w.reader, 1, 1, 1, w.trunk},
	};
	for (size_t k = 0; k < ARRAY_LEN(row); k++) {
		struct record r = {
			.kind = REC_ATTR, .dot = {w.reader, 7}, .inode = {w.trunk, row[k].op}};
		r.attr.field = ATTR_MODE;
		struct vector *vec = counts(&w, 1, row[k].x, row[k].y);
		says(&w, &r, row[k].by, vec);
		if (r.inode.inc != row[k].meant)
			print_error("row %zu\n", k);
		assert_id(r.inode, row[k].meant, row[k].op);
		vector_unref(vec);
	}
	end(&w);
}

/* A liar's branches may have made different things under each other's names: then each means the
 * other, and that comes to an end. */
static void test_branches_that_mean_each_other(void **state)
{
	const struct hash first = hash_named(11), second = hash_named(12), other = hash_named(13);
	struct world w;

	(void)state;
	forked(&w);
	struct bundle_head h = {.device = w.a, .nonce = 2, .seq = 1};
	h.inc = hash_incarnation(&folder, &w.a, 2);
	takes(&w, h, &first, 1, 0);
	fork_at(&w, h.inc, 1);
	h.seq = 2;
	h.prev = first;
	takes(&w, h, &second, 1, 0);
	takes(&w, h, &other, 1, 0);
	const uint64_t x = w.branch[X], z = branch_ending(&w, &second);
	w.log->splits_count = 0;
	split_at(&w, x, h.inc);
	split_at(&w, z, w.trunk);
	struct vector *had = counts(&w, 1, 1, 0), *vec = vector_with(had, z, 1);
	struct record r = {.kind = REC_ATTR, .dot = {x, 50}, .inode = {z, 50}};
	says(&w, &r, w.reader, vec);
	assert_true(r.dot.inc == x || r.dot.inc == z);
	assert_true(r.inode.inc == x || r.inode.inc == z);
	vector_unref(had);
	vector_unref(vec);
	end(&w);
}

/* What this device did before it knew meant the branch that it held, but for what it had of the
 * other alone; and it had seen as much of it. */
static void test_own_words(void **state)
{
	struct world w;

	(void)state;
	forked(&w);
	assert_int_equal(log_fork_at(w.log, 0)->mine, w.branch[X]);
	for (uint64_t seq = 1; seq <= 2; seq++) {
		struct vector *vec = counts(&w, seq, 0, 0);
		struct record r = {.kind = REC_ATTR, .inode = {w.trunk, 2}, .vec = vec};
		assert_int_equal(log_fork_own(w.log, &r), ERR_OK);
		assert_id(r.inode, w.branch[X], 2);
		same_vector(r.vec, counts(&w, 1, seq == 2, 0));
		r.inode = (struct inode_id){w.trunk, 3};
		r.vec = vec;
		assert_int_equal(log_fork_own(w.log, &r), ERR_OK);
		assert_id(r.inode, w.branch[Y], 3);
		vector_unref(vec);
	}
	/* What it does while the tree is to be made again is done to that which is shown. */
	struct record r = {.kind = REC_ATTR, .inode = {w.trunk, 2}};
	w.log->stray = true;
	assert_int_equal(log_fork_own(w.log, &r), ERR_OK);
	assert_id(r.inode, w.trunk, 2);
	w.log->rebuilding = true;
	assert_int_equal(log_fork_own(w.log, &r), ERR_OK);
	assert_id(r.inode, w.branch[X], 2);
	end(&w);
}

/* What it had written when its log turned out to have forked has seen the branch that it held, be
 * it in no bundle yet, or in an incarnation that was begun before and says the old numbers. */
static void test_own_line(void **state)
{
	const struct stand {
		uint64_t seq;
		bool y; /* that branch, and not the one that was held */
		bool seen;
	} stands[] = {{0, false, true}, {1, false, true}, {1, true, false}};
	struct world w;

	(void)state;
	for (int begun = 0; begun < 2; begun++) {
		forked(&w);
		w.log->current = w.trunk;
		if (begun)
			assert_int_equal(log_begin(w.log, &w.a, 2, (struct where){w.trunk, 2}),
					 ERR_OK);
		const struct where new = log_where(w.log, (struct dot){log_current(w.log), 9});
		for (size_t k = 0; k < ARRAY_LEN(stands); k++) {
			const struct stand *s = &stands[k];
			const uint64_t inc = s->seq ? w.branch[s->y ? Y : X] : w.trunk;
			assert_int_equal(log_line(w.log, new, (struct where){inc, MAX(s->seq, 1u)}),
					 s->seen);
		}
		assert_int_equal(log_own_forked(w.log), !begun);
		assert_false(log_own_limited(w.log));
		end(&w);
	}
}

/* ---- where a bundle stands ---- */

struct stands {
	uint64_t seq;
	const struct hash *prev, *self;
	enum err e;
	uint64_t inc, in_seq; /* inc 0: a branch of its own */
	bool news; /* finds a fork; or, if it has no place, makes doubt */
};

static void each_stands(struct world *w, const struct stands *row, size_t count)
{
	static const struct hash none;
	struct where doubt;

	for (size_t k = 0; k < count; k++) {
		struct bundle_head h = head_of(w, row[k].seq, row[k].prev ? row[k].prev : &none);
		struct log_placed p = {0};
		(void)log_doubt(w->log, &doubt);
		enum err e = log_fork_place(w->log, &h, row[k].self, &p);
		if (e != row[k].e || log_doubt(w->log, &doubt) != (e && row[k].news))
			print_error("row %zu\n", k);
		assert_int_equal(e, row[k].e);
		if (e)
			continue;
		assert_int_equal(p.in.seq, row[k].in_seq);
		assert_true(row[k].inc ? p.in.inc == row[k].inc : !log_find(w->log, p.in.inc));
		assert_int_equal(p.finds, row[k].news);
		assert_int_equal(p.trunk.inc, row[k].inc ? 0 : w->trunk);
		assert_int_equal(p.trunk.seq, row[k].inc ? 0 : row[k].seq - 1);
		vector_unref(p.delta);
	}
}

static void test_where_a_bundle_stands(void **state)
{
	const struct hash new = hash_named(9);
	struct world w;

	(void)state;
	forked(&w);
	const struct stands known[] = {
		{1, NULL, &w.first, ERR_EXIST, 0, 0, false},
		{1, NULL, &new, ERR_OK, 0, 1, true},
		{1, &new, &new, ERR_FORGED, 0, 0, true},
		{2, &w.first, &w.second[X], ERR_EXIST, 0, 0, false},
		{2, &w.first, &w.second[Y], ERR_EXIST, 0, 0, false},
		{2, &w.first, &new, ERR_OK, 0, 1, false},
		{2, &new, &new, ERR_AGAIN, 0, 0, true},
		{3, &w.second[X], &new, ERR_OK, w.branch[X], 2, false},
		{3, &w.second[Y], &w.third, ERR_EXIST, 0, 0, false},
		{3, &new, &new, ERR_AGAIN, 0, 0, false},
		{4, &w.third, &new, ERR_OK, w.branch[Y], 3, false},
		{4, &w.second[X], &new, ERR_AGAIN, 0, 0, false},
	};
	each_stands(&w, known, ARRAY_LEN(known));
	end(&w);
}

/* However deep forks lie in forks: each bundle finds its place by what it goes on from, and whoever
 * names it by its old number is understood, as is who names what was made in it. */
static void test_forks_in_forks_in_forks(void **state)
{
	enum { DEPTH = 200 };
	struct hash prev;
	struct world w;

	(void)state;
	begin(&w);
	knows_of_fork(&w);
	prev = w.first;
	for (uint64_t seq = 2; seq < DEPTH; seq++) {
		struct hash hash = hash_named(0);
		memcpy(hash.b + 8, &seq, sizeof(seq));
		takes(&w, head_of(&w, seq, &prev), &hash, 1, 0);
		const uint64_t inc = branch_ending(&w, &hash);
		assert_int_equal(log_find(w.log, inc)->seq, 1);
		struct where in = {w.trunk, seq};
		struct bundle_tag tag = bundle_tag_of(&hash);
		struct bundle_head h = {.device = {{2}}, .nonce = 1, .inc = w.reader, .seq = 1};
		struct log_placed p;
		h.delta = vector_new(&in, 1);
		h.tags = &tag;
		assert_int_equal(log_fork_place(w.log, &h, &hash, &p), ERR_OK);
		assert_int_equal(vector_get(p.delta, inc), 1);
		assert_int_equal(p.delta->count, seq); /* and all that it goes on from */
		vector_unref(p.delta);
		vector_unref(h.delta);
		struct record r = {.kind = REC_ATTR, .dot = {w.trunk, 50}, .inode = {w.trunk, 50}};
		r.attr.field = ATTR_MODE;
		r.t = LAST + 1;
		says(&w, &r, inc, NULL);
		assert_int_equal(r.dot.inc, inc);
		assert_int_equal(r.inode.inc, inc);
		fork_at(&w, inc, 1);
		split_at(&w, inc, inc);
		prev = hash;
	}
	end(&w);
}

/* Until the view is made again the branch held is taken for the log, and the other waits. */
static void test_where_it_stands_until_the_rebuild(void **state)
{
	const struct hash new = hash_named(9);
	struct world w;

	(void)state;
	begin(&w);
	takes(&w, head_of(&w, 2, &w.first), &w.second[X], 2, 2);
	knows_of_fork(&w);
	assert_true(log_fork_pending(w.log));
	const struct stands pending[] = {
		{2, &w.first, &w.second[X], ERR_EXIST, 0, 0, false},
		{2, &w.first, &w.second[Y], ERR_OK, 0, 1, false},
		{3, &w.second[X], &new, ERR_OK, w.trunk, 3, false},
		{3, &w.second[Y], &new, ERR_AGAIN, 0, 0, false},
		{4, &w.second[X], &new, ERR_AGAIN, 0, 0, false},
	};
	each_stands(&w, pending, ARRAY_LEN(pending));
	end(&w);
}

/* What a bundle names is known by its tag, and who has seen a branch has seen the trunk; what its
 * author had said of the other branch before is gone. */
static void test_what_a_vector_names(void **state)
{
	static const struct bundle_tag none;
	struct world w;

	(void)state;
	forked(&w);
	const struct bundle_tag first = bundle_tag_of(&w.first), x = bundle_tag_of(&w.second[X]),
				y = bundle_tag_of(&w.second[Y]), last = bundle_tag_of(&w.third);
	const struct {
		uint64_t seq;
		struct bundle_tag tag;
		enum err e;
		uint64_t x, y; /* of the branches */
	} row[] = {
		{1, first, ERR_OK, 0, 0},   {1, none, ERR_OK, 0, 0}, {1, x, ERR_AGAIN, 0, 0},
		{2, x, ERR_OK, 1, 0},       {2, y, ERR_OK, 0, 1},    {2, none, ERR_OK, 0, 0},
		{2, last, ERR_AGAIN, 0, 0}, {3, last, ERR_OK, 0, 2}, {3, y, ERR_AGAIN, 0, 0},
		{4, last, ERR_AGAIN, 0, 0},
	};
	for (size_t k = 0; k < ARRAY_LEN(row); k++) {
		const struct hash hash = hash_named(9);
		struct bundle_tag tag = row[k].tag;
		struct log_placed p = {0};
		struct bundle_head h = {.device = {{2}}, .nonce = 1, .inc = w.reader, .seq = 1};
		h.delta = vector_new(&(struct where){w.trunk, row[k].seq}, 1);
		h.tags = &tag;
		const enum err e = log_fork_place(w.log, &h, &hash, &p);
		if (e != row[k].e)
			print_error("row %zu\n", k);
		assert_int_equal(e, row[k].e);
		vector_unref(h.delta);
		if (row[k].e)
			continue;
		same_vector(p.delta, counts(&w, 1, row[k].x, row[k].y));
		vector_unref(p.delta);
	}
	end(&w);
}

/* Whether an empty bundle comes to be held. */
static bool held(struct world *w, struct bundle_head h, const struct hash *hash)
{
	struct bundle *b = calloc(1, sizeof(*b));
	enum log_verdict v;

	assert_non_null(b);
	b->head = h;
	b->hash = *hash;
	b->raw = calloc(1, 16);
	b->raw_len = 16;
	if (!h.delta)
		b->head.delta = vector_new(NULL, 0);
	assert_int_equal(log_take(w->log, &w->step, NULL, b, &v), ERR_OK);
	return v != LOG_WAITS;
}

/* Of more branches than a device's share those alone are held that somebody has seen: a bundle that
 * waits says so, by the old number or by that of the branch. */
static void test_branches_beyond_the_share(void **state)
{
	static const struct hash none = {{7, 7}}, other = {{8, 8}};

	(void)state;
	for (int how = 0; how < 3; how++) {
		struct bundle_head h = {.device = {{2}}, .nonce = 1, .seq = 2, .prev = none};
		struct hash hash = {{9, 9}};
		struct world w;
		begin(&w);
		knows_of_fork(&w);
		for (uint32_t n = 1000; held(&w, head_of(&w, 2, &w.first), &hash); n++)
			memcpy(hash.b, &n, sizeof(n));
		assert_int_equal(log_incs(w.log), LOG_SHARE + 1);
		const uint64_t branch = w.log->refused->at[0].inc;
		h.inc = w.reader;
		h.delta = vector_new(&(struct where){how == 1 ? w.trunk : branch, 1}, how > 0);
		assert_false(held(&w, h, &other));
		assert_int_equal(held(&w, head_of(&w, 2, &w.first), &hash), how > 0);
		end(&w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_field_means_its_branch),
		cmocka_unit_test(test_a_copy_and_what_is_said_of_it),
		cmocka_unit_test(test_which_branch_was_meant),
		cmocka_unit_test(test_branches_that_mean_each_other),
		cmocka_unit_test(test_own_words),
		cmocka_unit_test(test_own_line),
		cmocka_unit_test(test_where_a_bundle_stands),
		cmocka_unit_test(test_forks_in_forks_in_forks),
		cmocka_unit_test(test_where_it_stands_until_the_rebuild),
		cmocka_unit_test(test_what_a_vector_names),
		cmocka_unit_test(test_branches_beyond_the_share),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
