// SPDX-License-Identifier: MIT
/* test_accepted.c - how much of a log is accepted that the roster or a brake limits: what those
 * have built on whose word counts */
#include "acceptfix.h"
#include "replica/oplog/log_pages.h"
#include "replica/oplog/log_rebuild.h"
#include "replica/tree/rows.h"

/* B's log is limited to its first bundle, and has five. */
static void limited(struct world *w)
{
	begin(w);
	w->limit[B] = 1;
	assert_int_equal(comes(w, B, false, 1, nothing), LOG_APPLIED);
	for (uint64_t seq = 2; seq <= 5; seq++)
		assert_int_equal(comes(w, B, false, seq, nothing), LOG_HELD);
	assert_int_equal(accepted(w, w->inc[B]), 1);
	assert_int_equal(log_unapplied(w->log), 4);
	assert_true(log_settled(w->log));
}

/* What others have seen of it is accepted, but of those who are limited themselves, and up to where
 * a brake holds it, whoever has seen it. */
static void test_who_vouches(void **state)
{
	struct world w;

	(void)state;
	limited(&w);
	w.limit[C] = 7;
	assert_int_equal(comes(&w, C, false, 1, saw(&w, B, 4)), LOG_HELD);
	assert_int_equal(accepted(&w, w.inc[B]), 1);
	assert_true(log_settled(w.log));
	assert_int_equal(comes(&w, A, false, 1, saw(&w, B, 3)), LOG_HELD);
	assert_int_equal(accepted(&w, w.inc[B]), 3);
	assert_int_equal(accepted(&w, w.inc[A]), ALL);
	assert_false(log_settled(w.log)); /* more of it could be applied */
	assert_int_equal(comes(&w, A, false, 2, saw(&w, B, 2)), LOG_HELD);
	assert_int_equal(accepted(&w, w.inc[B]), 3); /* what was seen once stays so */
	w.limit[C] = ALL;
	assert_int_equal(accepted(&w, w.inc[B]), 4);
	w.granted[B] = 5;
	assert_int_equal(accepted(&w, w.inc[B]), 5);
	w.braked[B] = 2;
	assert_int_equal(accepted(&w, w.inc[B]), 2);
	w.limit[B] = 1;
	w.granted[B] = w.braked[B] = 0;
	assert_int_equal(accepted(&w, w.inc[B]), 0);
	assert_false(log_settled(w.log)); /* one is applied that should not be */
	end(&w);
}

/* So does a bundle that waits for another, but only once there is no room to set one aside, and if
 * it is clear whose it is and what limits that. */
static void test_waiting_vouches(void **state)
{
	struct world w;

	(void)state;
	limited(&w);
	const uint64_t next = log_find(w.log, w.inc[B])->seq + 1;
	assert_int_equal(comes(&w, D, false, 1, saw(&w, B, 9)), LOG_WAITS);
	assert_int_equal(accepted(&w, w.inc[B]), 1);
	end(&w);

	limited(&w);
	w.log->unapplied_bytes = LOG_HELD_BYTES_MAX;
	assert_int_equal(comes(&w, B, false, next, nothing), LOG_WAITS);
	assert_int_equal(comes(&w, A, false, 2, saw(&w, B, 2)), LOG_WAITS);
	assert_int_equal(accepted(&w, w.inc[B]), 1); /* nobody knows when that log began */
	assert_int_equal(comes(&w, A, false, 1, nothing), LOG_APPLIED);
	assert_int_equal(accepted(&w, w.inc[B]), 2);
	assert_int_equal(comes(&w, D, false, 1, saw(&w, B, 9)), LOG_WAITS);
	assert_int_equal(accepted(&w, w.inc[B]), 9);
	assert_int_equal(comes(&w, C, false, 1, (struct where){w.inc[A], 7}), LOG_WAITS);
	assert_int_equal(accepted(&w, w.inc[B]), 9);
	w.limit[D] = 7;
	assert_int_equal(accepted(&w, w.inc[B]), 2);
	assert_int_equal(comes(&w, A, false, 3, saw(&w, B, LOG_DELTA_GONE)), LOG_WAITS);
	assert_int_equal(accepted(&w, w.inc[B]), 2); /* it has seen less */
	end(&w);
}

/* And what is done here and is in no bundle yet, until it is; but not once this device is limited,
 * too. */
static void test_own_operations_vouch(void **state)
{
	const struct device_id self = device(OWN);
	struct world w;

	(void)state;
	limited(&w);
	assert_int_equal(log_begin(w.log, &self, 1, nothing), ERR_OK);
	assert_int_equal(log_current(w.log), w.inc[OWN]);
	const struct where two = saw(&w, B, 2), three = saw(&w, B, 3);
	struct vector *v2 = vector_new(&two, 1), *v3 = vector_new(&three, 1);
	log_note_own(w.log, v3);
	log_note_own(w.log, v2);
	assert_int_equal(accepted(&w, w.inc[B]), 3);
	w.limit[OWN] = 0;
	assert_int_equal(accepted(&w, w.inc[B]), 1);
	assert_true(log_own_limited(w.log));
	w.limit[OWN] = ALL;
	assert_false(log_own_limited(w.log));
	assert_int_equal(accepted(&w, w.inc[B]), 3);
	assert_true(log_own_done(w.log));
	assert_int_equal(accepted(&w, w.inc[B]), 1);
	assert_false(log_own_done(w.log)); /* there was nothing */
	/* One that goes on from what a brake holds is not accepted, either. */
	assert_int_equal(comes(&w, A, false, 1, nothing), LOG_APPLIED);
	w.braked[A] = 1;
	assert_int_equal(comes(&w, A, false, 2, nothing), LOG_HELD);
	assert_int_equal(log_begin(w.log, &self, 2, saw(&w, A, 1)), ERR_OK);
	assert_true(log_settled(w.log));
	assert_false(log_own_limited(w.log));
	assert_int_equal(log_begin(w.log, &self, 3, saw(&w, A, 2)), ERR_OK);
	assert_true(log_settled(w.log));
	assert_true(log_own_limited(w.log));
	vector_unref(v2);
	vector_unref(v3);
	end(&w);
}

/* An incarnation that goes on from what is not accepted is lost with it, and its word does not
 * count, nor do such ones help each other; until somebody else has seen what it goes on from. */
static void test_lost(void **state)
{
	struct world w;

	(void)state;
	limited(&w);
	w.limit[C] = 1;
	assert_int_equal(comes(&w, C, false, 1, nothing), LOG_APPLIED);
	assert_int_equal(comes(&w, C, false, 2, nothing), LOG_HELD);
	assert_int_equal(comes(&w, B, true, 1, saw(&w, C, 2)), LOG_HELD);
	assert_int_equal(comes(&w, C, true, 1, saw(&w, B, 5)), LOG_HELD);
	uint64_t third;
	assert_true(opens(&w, B, 3, (struct where){w.next[B], 1}, &third));
	assert_int_equal(accepted(&w, w.next[B]), 0);
	assert_int_equal(accepted(&w, w.next[C]), 0);
	assert_int_equal(accepted(&w, third), 0); /* nor what goes on from one that is lost */
	assert_int_equal(accepted(&w, w.inc[B]), 1);
	assert_true(log_settled(w.log));
	assert_int_equal(comes(&w, A, false, 1, saw(&w, B, 4)), LOG_HELD);
	assert_int_equal(accepted(&w, w.next[B]), 0); /* it went on from the fifth */
	assert_int_equal(comes(&w, A, false, 2, saw(&w, B, 5)), LOG_HELD);
	assert_int_equal(accepted(&w, w.next[B]), ALL);
	assert_int_equal(accepted(&w, w.inc[C]), 2); /* which next[B] has seen */
	assert_int_equal(accepted(&w, w.next[C]), ALL);
	assert_int_equal(accepted(&w, third), ALL);
	end(&w);
}

/* When all is applied again it is fixed how much of each log: not what has seen something that is
 * not accepted, nor what goes on from there. */
static void test_fixed_for_a_rebuild(void **state)
{
	static const struct {
		int who;
		bool next;
		uint64_t seq; /* so much of it */
	} row[] = {{B, false, 1}, {C, false, 1}, {C, true, 0}, {D, false, 2}, {A, false, ALL}};
	struct world w;

	(void)state;
	limited(&w);
	w.limit[C] = 2;
	w.limit[D] = 2;
	assert_int_equal(comes(&w, A, false, 1, nothing), LOG_APPLIED);
	assert_int_equal(comes(&w, C, false, 1, nothing), LOG_APPLIED);
	assert_int_equal(comes(&w, C, false, 2, saw(&w, B, 2)), LOG_HELD);
	assert_int_equal(comes(&w, C, true, 1, nothing), LOG_HELD);
	assert_int_equal(comes(&w, D, false, 1, nothing), LOG_APPLIED);
	assert_int_equal(comes(&w, D, false, 2, saw(&w, B, 1)), LOG_APPLIED);
	assert_int_equal(comes(&w, D, false, 3, nothing), LOG_HELD);
	w.limit[B] = 1; /* C's word does not count */
	struct kv *spare = kv_new_map();
	struct view *view;
	struct log *next;

	logfix_new(spare, &w.log->folder, &view, &next);
	log_set_rules(next, &w.log->rules);
	assert_int_equal(log_rebuild_begin(next, w.log), ERR_OK);
	assert_true(log_rebuilding(next));
	assert_int_equal(log_rebuild_check(next, w.log), ERR_OK);
	for (size_t k = 0; k < ARRAY_LEN(row); k++) {
		struct where in = {(row[k].next ? w.next : w.inc)[row[k].who], row[k].seq};
		assert_true(log_accepts(next, in));
		in.seq++;
		assert_true(!in.seq || !log_accepts(next, in));
	}
	w.braked[A] = 3; /* a brake may turn out then to hold some of it */
	assert_int_equal(log_allowed(next, &(struct log_inc){.inc = w.inc[A]}), 3);
	assert_int_equal(log_rebuild_check(next, w.log), ERR_OK); /* A has only one bundle */
	w.limit[D] = 1;
	assert_int_equal(log_rebuild_check(next, w.log), ERR_STALE);
	log_free(next);
	view_free(view);
	kv_free_map(spare);
	end(&w);
}

/* What is held and not applied is bounded, in number and in bytes: beyond that it is not taken, and
 * comes again. */
static void test_set_aside_is_bounded(void **state)
{
	struct world w;

	(void)state;
	begin(&w);
	w.limit[B] = 0;
	for (uint64_t seq = 1; seq <= LOG_HELD_MAX; seq++)
		assert_int_equal(comes(&w, B, false, seq, nothing), LOG_HELD);
	assert_int_equal(comes(&w, B, false, LOG_HELD_MAX + 1, nothing), LOG_WAITS);
	assert_int_equal(log_find(w.log, w.inc[B])->seq, LOG_HELD_MAX);
	assert_int_equal(comes(&w, A, false, 1, nothing), LOG_APPLIED);
	end(&w);

	begin(&w);
	w.limit[B] = 0;
	w.log->unapplied_bytes = LOG_HELD_BYTES_MAX - 31; /* each has 16 */
	assert_int_equal(comes(&w, B, false, 1, nothing), LOG_HELD);
	assert_int_equal(comes(&w, B, false, 2, nothing), LOG_WAITS);
	w.log->unapplied_bytes--;
	assert_int_equal(comes(&w, B, false, 2, nothing), LOG_HELD);
	end(&w);
}

/* Whose bundles may carry records with whose dots: those of an incarnation that they tell of, and
 * of a branch of their own device's log; not those of any other, of whichever device. */
static void test_whose_dots(void **state)
{
	struct world w;
	struct bundle b = {.head.device = device(A)};

	(void)state;
	begin(&w);
	for (int k = A; k <= B; k++) {
		assert_int_equal(comes(&w, k, false, 1, nothing), LOG_APPLIED);
		assert_int_equal(comes(&w, k, true, 1, nothing), LOG_APPLIED);
	}
	const struct dot own = {w.inc[A], 1}, next = {w.next[A], 1}, other = {w.next[B], 1},
			 unknown = {w.inc[C], 1};
	assert_true(log_dots_may(w.log, &b, w.inc[A], own));
	assert_false(log_dots_may(w.log, &b, w.inc[A], next));
	assert_false(log_dots_may(w.log, &b, w.inc[A], other));
	assert_false(log_dots_may(w.log, &b, w.inc[A], unknown));
	struct bundle_life told = {1, w.inc[C]};
	b.head.lives = &told;
	b.head.lives_count = 1;
	assert_true(log_dots_may(w.log, &b, w.inc[A], unknown));
	assert_false(log_dots_may(w.log, &b, w.inc[A], next));
	log_inc_of(w.log, w.next[A])->trunk.inc = w.inc[A];
	log_inc_of(w.log, w.next[B])->trunk.inc = w.inc[B];
	assert_true(log_dots_may(w.log, &b, w.inc[A], next));
	assert_false(log_dots_may(w.log, &b, w.inc[A], other));
	end(&w);
}

/* Of a life that never published it is told whose it is; the first log that tells of it is its
 * home. Of an incarnation it is noted whether others have carried some of its records. */
static void test_lives_and_homes(void **state)
{
	struct world w;
	struct device_id d;

	(void)state;
	begin(&w);
	assert_int_equal(comes(&w, A, false, 1, nothing), LOG_APPLIED);
	assert_false(log_device(w.log, w.next[A], &d));
	struct bundle_life told = {2, w.next[A]};
	struct bundle b = {
		.head = {.device = device(A), .inc = w.inc[A], .lives = &told, .lives_count = 1}};
	assert_int_equal(log_dots_lives(w.log, &b), ERR_OK);
	assert_true(log_device(w.log, w.next[A], &d) && !memcmp(&d, &b.head.device, sizeof(d)));
	assert_int_equal(log_home(w.log, w.next[A]), w.inc[A]);
	assert_int_equal(log_home(w.log, w.inc[A]), w.inc[A]);
	b.head.inc = w.inc[B];
	assert_int_equal(log_dots_lives(w.log, &b), ERR_OK);
	assert_int_equal(log_home(w.log, w.next[A]), w.inc[A]);
	assert_int_equal(log_dots_carried(w.log, w.inc[A], w.inc[A]), ERR_OK);
	assert_false(log_find(w.log, w.inc[A])->borrowed);
	assert_int_equal(log_dots_carried(w.log, w.inc[A], w.inc[B]), ERR_OK);
	assert_true(log_find(w.log, w.inc[A])->borrowed);
	end(&w);
}

/* A record may refer only to what its author can have known of: what its vector counts, what its
 * own log or one that this goes on from has made, and ids that many can make. */
static void test_what_an_author_knew(void **state)
{
	struct world w;
	struct vector *none = vector_new(NULL, 0);

	(void)state;
	begin(&w);
	assert_int_equal(comes(&w, A, false, 1, nothing), LOG_APPLIED);
	assert_int_equal(comes(&w, B, false, 1, nothing), LOG_APPLIED);
	assert_int_equal(comes(&w, B, true, 1, nothing), LOG_APPLIED);
	const struct where first = saw(&w, B, 1);
	struct vector *all = vector_new(&first, 1);
	const struct dot made = {w.inc[B], 1};
	assert_int_equal(log_dots_note(w.log, TABLE_DOTS, &(struct log_dots){&made, 1, first}),
			 ERR_OK);
	const struct inode_id own = {w.inc[A], 1}, other = {w.inc[B], 1};
	const struct place in_other = {other, {0}}, in_own = {own, {0}};
	const struct {
		struct record r;
		bool refers; /* to what B has made */
	} row[] = {
		{{.kind = REC_ATTR, .inode = other}, true},
		{{.kind = REC_ATTR, .inode = own}, false},
		{{.kind = REC_ATTR, .inode = {w.inc[B] | DERIVED_BIT, 1}}, false},
		{{.kind = REC_INODE, .inode = other, .ino.birth = in_other}, false},
		{{.kind = REC_INODE, .ino = {.has_birth = true, .birth = in_other}}, true},
		{{.kind = REC_INODE, .ino = {.has_birth = true, .birth = in_own}}, false},
		{{.kind = REC_INODE,
		  .ino = {.has_origin = true, .origin_inode = other, .origin.dot = made}},
		 true},
		{{.kind = REC_INODE,
		  .ino = {.has_origin = true, .origin_inode = own, .origin.dot = made}},
		 true},
		{{.kind = REC_INODE,
		  .ino = {.has_origin = true, .origin_inode = own, .origin.dot = {w.inc[A], 2}}},
		 false},
		{{.kind = REC_LINK, .inode = other}, true},
		{{.kind = REC_LINK, .inode = own, .link = {.place = in_other, .prev = in_other}},
		 false},
		{{.kind = REC_LINK, .inode = own, .link = {.has_place = true, .place = in_other}},
		 true},
		{{.kind = REC_LINK, .inode = own, .link = {.has_prev = true, .prev = in_other}},
		 true},
		{{.kind = REC_LINK,
		  .inode = own,
		  .link = {.has_place = true, .place = in_own, .has_prev = true, .prev = in_own}},
		 false},
	};
	for (size_t k = 0; k < ARRAY_LEN(row); k++) {
		struct bundle b = {.head.inc = w.inc[A]};
		struct record r = row[k].r;
		r.vec = none;
		if (log_dots_known(w.log, &b, &r) == row[k].refers)
			print_error("row %zu\n", k);
		assert_int_equal(log_dots_known(w.log, &b, &r), !row[k].refers);
		r.vec = all;
		assert_true(log_dots_known(w.log, &b, &r));
		r.vec = none;
		b.head.inc = w.next[B];
		assert_true(log_dots_known(w.log, &b, &r) || !row[k].refers);
	}
	vector_unref(none);
	vector_unref(all);
	end(&w);
}

static uint32_t rows_of(struct kv *kv, enum table t)
{
	uint8_t at[KV_KEY_MAX] = {(uint8_t)t};
	struct bytes last = {at, 1}, key, value;
	uint32_t rows = 0;

	for (; !kv_next_in(kv, last, 1, true, &key, &value); rows++) {
		memcpy(at, key.at, key.len);
		last.len = key.len;
	}
	return rows;
}

static bool own_in(struct log *l, struct dot dot, struct where *ret)
{
	*ret = log_where(l, dot);
	return ret->seq > 0;
}

/* That is what had been seen of what may be forgotten here. */
static void forgets(struct world *w, const struct vector *vec)
{
	struct rkey k = rows_key_view(ROW_FORGOT);
	struct wr value = {0};

	vector_encode(&value, vec);
	assert_int_equal(kv_put(w->kv, (struct bytes){k.b, k.len}, wr_view(&value)), ERR_OK);
	wr_fini(&value);
}

/* A bundle that meets what may be forgotten makes doubt, unless its author had seen all of that: in
 * its vector, or in its own log, or in one that this goes on from.  If an entry was lost by that,
 * it does in any case. */
static void test_looks_back(void **state)
{
	struct world w;

	(void)state;
	begin(&w);
	assert_int_equal(comes(&w, A, false, 1, nothing), LOG_APPLIED);
	assert_int_equal(comes(&w, A, false, 2, nothing), LOG_APPLIED);
	assert_int_equal(comes(&w, A, true, 1, nothing), LOG_APPLIED);
	assert_int_equal(comes(&w, B, false, 1, nothing), LOG_APPLIED);
	forgets(&w, log_applied(w.log));
	const struct {
		uint64_t inc, a, next, b; /* so much it had seen */
		bool doubt;
	} row[] = {
		{w.inc[C], 2, 1, 1, false},  {w.inc[C], 1, 1, 1, true},  {w.inc[C], 2, 0, 1, true},
		{w.inc[C], 2, 1, 0, true},   {w.inc[A], 0, 1, 1, false}, {w.inc[A], 0, 1, 0, true},
		{w.next[A], 0, 0, 1, false}, {w.next[A], 1, 0, 1, true}, {w.next[A], 0, 0, 0, true},
	};
	for (size_t k = 0; k < 4 * ARRAY_LEN(row); k++) {
		const uint64_t seen[] = {row[k / 4].a, row[k / 4].next, row[k / 4].b};
		const bool lost = k % 4 >= 2, want = lost || row[k / 4].doubt;
		const uint64_t of_inc[] = {w.inc[A], w.next[A], w.inc[B]};
		struct vector *vec = vector_new(NULL, 0);
		for (size_t n = 0; n < ARRAY_LEN(seen); n++) {
			struct vector *more = vector_with(vec, of_inc[n], seen[n]);
			vector_unref(vec);
			vec = more;
		}
		struct record r = {.vec = vec};
		const struct bundle b = {.head.inc = row[k / 4].inc, .records = &r, .count = 1};
		const uint32_t told = w.acts.count;
		bool doubt = false;
		w.log->stray = false;
		w.step.replaying = k % 2;
		assert_int_equal(log_look_back(w.log, &w.step, &b, lost, &doubt), ERR_OK);
		assert_true(doubt == want && log_stray(w.log) == doubt);
		assert_int_equal(w.acts.count - told, doubt && k % 2 == 0);
		vector_unref(vec);
	}
	end(&w);
}

/* Of {7, 1} to {7, 7} the fourth and the last two were not in bundle 9; a liar names one twice. */
static void again_in_parts(struct world *w)
{
	static const struct dot at[] = {{7, 1}, {7, 2}, {7, 3}, {7, 4},
					{7, 5}, {7, 6}, {7, 7}, {7, 6}};
	const struct log_dots d = {at, ARRAY_LEN(at), {7, 10}};
	struct where in;

	assert_int_equal(log_dots_note(w->log, TABLE_DOTS, &d), ERR_OK);
	for (size_t k = 0; k < ARRAY_LEN(at); k++) {
		assert_true(log_dots_find(w->log, at[k], &in));
		assert_int_equal(in.seq, at[k].op == 4 || at[k].op > 5 ? 10 : 9);
	}
	assert_int_equal(rows_of(w->kv, TABLE_DOTS), 5);
}

/* Operations that follow one another are noted in one row, and each is found; what another bundle
 * has again leaves them where they were, and is noted without them. */
static void test_runs(void **state)
{
	static const enum table tables[] = {TABLE_OWN, TABLE_DOTS};
	static const struct dot at[] = {{7, 1}, {7, 2}, {7, 3}, {7, 5}, {8, 6}, {8, 7}};
	static const struct dot none[] = {{7, 4}, {8, 5}, {8, 8}, {9, 1}};
	const struct log_dots d = {at, ARRAY_LEN(at), {7, 9}};

	(void)state;
	for (size_t t = 0; t < ARRAY_LEN(tables); t++) {
		bool own = tables[t] == TABLE_OWN;
		bool (*find)(struct log *, struct dot, struct where *) =
			own ? own_in : log_dots_find;
		struct world w;
		struct where in;
		begin(&w);
		assert_int_equal(log_dots_note(w.log, tables[t], &d), ERR_OK);
		for (size_t k = 0; k < ARRAY_LEN(at); k++) {
			assert_true(find(w.log, at[k], &in));
			assert_true(in.inc == 7 && in.seq == 9);
		}
		for (size_t k = 0; k < ARRAY_LEN(none); k++)
			assert_false(find(w.log, none[k], &in));
		assert_int_equal(rows_of(w.kv, tables[t]), 3);
		if (!own)
			again_in_parts(&w);
		end(&w);
	}
}

/* Two bundles are in one line if the log of one goes on from the other. */
static void test_lines(void **state)
{
	struct world w;

	(void)state;
	begin(&w);
	for (int k = A; k <= B; k++) {
		assert_int_equal(comes(&w, k, false, 1, nothing), LOG_APPLIED);
		assert_int_equal(comes(&w, k, true, 1, nothing), LOG_APPLIED);
		assert_int_equal(comes(&w, k, false, 2, nothing), LOG_APPLIED);
	}
	const struct where first = saw(&w, A, 1), second = saw(&w, A, 2), next = {w.next[A], 1},
			   other = {w.next[B], 1};
	assert_true(log_line(w.log, first, second) && log_line(w.log, second, first));
	assert_true(log_line(w.log, first, next) && log_line(w.log, next, first));
	assert_false(log_line(w.log, second, next) || log_line(w.log, next, second));
	assert_false(log_line(w.log, first, other) || log_line(w.log, other, next));
	end(&w);
}

/* A bundle tells of each incarnation whose records it carries once, in order of number, but of its
 * own, of branches, and of those that nobody knows. */
static void test_lives_told(void **state)
{
	struct world w;

	(void)state;
	begin(&w);
	struct bundle_head h = {.inc = 0};
	for (int k = A; k <= D; k++)
		assert_int_equal(comes(&w, k, false, 1, nothing), LOG_APPLIED);
	log_inc_of(w.log, w.inc[B])->trunk.inc = w.inc[A];
	h.inc = w.inc[A];
	for (int turn = 0; turn < 2; turn++)
		for (int k = A; k <= OWN; k++)
			assert_int_equal(log_tell_life(w.log, &h, w.inc[k]), ERR_OK);
	const uint64_t c = w.inc[C], d = w.inc[D];
	assert_int_equal(h.lives_count, 2);
	assert_int_equal(h.lives[0].inc, MIN(c, d));
	assert_int_equal(h.lives[1].inc, MAX(c, d));
	assert_int_equal(h.lives[0].nonce, 1);
	free(h.lives);
	end(&w);
}

#define MANY 20 /* devices that are none of the others, from here */

/* A device has a share of incarnations side by side.  Of one more none is accepted, unless the
 * roster has seen one; further ones are not held, but members are told that they are. */
static void test_side_by_side(void **state)
{
	struct world w;
	uint64_t first, inc, more;

	(void)state;
	begin(&w);
	assert_true(opens(&w, MANY, 1, nothing, &first));
	for (uint64_t k = 2; k <= LOG_SHARE; k++)
		assert_true(opens(&w, MANY, k, nothing, &inc));
	assert_int_equal(accepted(&w, inc), ALL);
	assert_true(opens(&w, MANY, LOG_SHARE + 1, nothing, &inc));
	assert_int_equal(accepted(&w, inc), 0);
	assert_int_equal(accepted(&w, first), 0);
	for (int turn = 1; turn >= 0; turn--) {
		w.seen = turn ? first : 0;
		log_judge_again(w.log);
		assert_int_equal(accepted(&w, inc), turn ? ALL : 0);
		assert_int_equal(accepted(&w, first), turn ? ALL : 0);
	}
	assert_false(log_refuses(w.log));
	assert_false(opens(&w, MANY, LOG_SHARE + 2, nothing, &more));
	assert_true(log_refuses(w.log));
	assert_false(log_refuses(w.log));
	struct vector *told = log_told(w.log);
	assert_int_equal(vector_get(told, more), 1);
	assert_int_equal(vector_get(told, first), 1);
	vector_unref(told);
	assert_false(sends(&w, MANY, LOG_SHARE + 2, nothing, 2, &more));
	assert_int_equal(log_waiting(w.log), 0); /* nobody will ever hold what it waits for */
	told = log_told(w.log);
	assert_int_equal(vector_get(told, more), 2);
	vector_unref(told);
	/* Somebody has seen it: it is to come again, and is held. */
	assert_int_equal(comes(&w, A, false, 1, (struct where){more, 1}), LOG_WAITS);
	told = log_told(w.log);
	assert_int_equal(vector_get(told, more), 0);
	vector_unref(told);
	assert_true(opens(&w, MANY, LOG_SHARE + 2, nothing, &more));
	assert_int_equal(accepted(&w, first), 0);
	const struct device_id other = device(OWN), self = device(MANY);
	assert_int_equal(log_begin(w.log, &other, 1, nothing), ERR_OK);
	assert_int_equal(accepted(&w, first), 0);
	assert_int_equal(log_begin(w.log, &self, 5000, nothing), ERR_OK);
	assert_int_equal(accepted(&w, first), ALL); /* its own judgement it leaves to others */
	assert_int_equal(log_begin(w.log, &other, 2, nothing), ERR_OK);
	w.seen = first;
	log_judge_again(w.log);
	assert_int_equal(accepted(&w, first), ALL);
	assert_int_equal(accepted(&w, inc), 0); /* the others are still too many */
	end(&w);
}

/* In a line those are too many that stand too far down, from the last that the roster has seen. */
static void test_in_a_line(void **state)
{
	struct world w;
	uint64_t inc[LOG_SHARE + 10];

	(void)state;
	begin(&w);
	for (uint64_t k = 0; k <= LOG_SHARE; k++) {
		struct where after = {k ? inc[k - 1] : 0, k > 0};
		assert_true(opens(&w, MANY, k + 1, after, &inc[k]));
	}
	assert_int_equal(accepted(&w, inc[LOG_SHARE]), 0);
	assert_int_equal(accepted(&w, inc[LOG_SHARE - 1]), ALL);
	const struct where last = {inc[LOG_SHARE], 1};
	assert_false(opens(&w, MANY, 1000, last, &inc[LOG_SHARE + 1]));
	w.seen = inc[0];
	log_judge_again(w.log);
	assert_int_equal(accepted(&w, inc[LOG_SHARE]), ALL);
	assert_true(opens(&w, MANY, 1000, last, &inc[LOG_SHARE + 1]));
	assert_int_equal(accepted(&w, inc[LOG_SHARE + 1]), 0);
	end(&w);
}

/* Those that the roster limits are counted for themselves. */
static void test_limited_ones(void **state)
{
	struct world w;
	uint64_t inc, limited;

	(void)state;
	begin(&w);
	w.out = true;
	for (uint64_t k = 0; k <= LOG_SHARE; k++)
		assert_true(opens(&w, MANY, 1000 + k, nothing, &limited));
	assert_false(opens(&w, MANY, 2000, nothing, &inc));
	w.out = false;
	for (uint64_t k = 1; k <= LOG_SHARE; k++)
		assert_true(opens(&w, MANY, k, nothing, &inc));
	assert_int_equal(accepted(&w, inc), ALL);
	assert_true(opens(&w, MANY, 500, nothing, &inc)); /* of the others one too many */
	assert_int_equal(accepted(&w, inc), 0);
	assert_int_equal(accepted(&w, limited), 1);
	end(&w);
}

/* Of all places some are kept for those that somebody waits for, and some for this device. */
static void test_places(void **state)
{
	const struct device_id self = device(OWN);
	struct world w;
	uint64_t inc, nonce = 0;

	(void)state;
	begin(&w);
	while (opens(&w, MANY + (int)(nonce / LOG_SHARE), nonce % LOG_SHARE + 1, nothing, &inc))
		nonce++;
	assert_int_equal(log_incs(w.log), LOG_INCARNATIONS_MAX - 512);
	w.seen = inc;
	log_judge_again(w.log);
	assert_true(
		opens(&w, MANY + (int)(nonce / LOG_SHARE), nonce % LOG_SHARE + 1, nothing, &inc));
	for (nonce = 1000; log_incs(w.log) < LOG_INCARNATIONS_MAX; nonce++) {
		static const struct folder_id folder;
		const struct device_id d = device(MANY + 100);
		w.seen = hash_incarnation(&folder, &d, nonce);
		if (!opens(&w, MANY + 100, nonce, nothing, &inc))
			break;
	}
	assert_int_equal(log_incs(w.log), LOG_INCARNATIONS_MAX - 256);
	for (nonce = 1; log_own_room(w.log); nonce++)
		assert_int_equal(log_begin(w.log, &self, nonce, nothing), ERR_OK);
	assert_int_equal(log_incs(w.log), LOG_INCARNATIONS_MAX);
	assert_int_equal(log_begin(w.log, &self, nonce, nothing), ERR_FULL);
	end(&w);
}

/* Give A three logs in a row, of which the last repeats a record.  Return that bundle. */
static struct where repeat_in_third_log(struct world *w)
{
	struct record r = {.kind = REC_LINK, .dot = {1, 1}, .inode = {1, 1}, .in.seq = 1};

	begin(w);
	assert_int_equal(comes(w, A, false, 1, nothing), LOG_APPLIED);
	assert_int_equal(comes(w, A, true, 1, nothing), LOG_APPLIED);
	assert_true(opens(w, A, 3, (struct where){w->next[A], 1}, &r.in.inc));
	assert_int_equal(log_dots_again(w->log, &r), ERR_OK);
	return r.in;
}

static void test_rebuild_expects_the_log_of_a_repeated_record(void **state)
{
	struct world live, next;
	const struct where repeat = repeat_in_third_log(&live);

	(void)state;
	begin(&next);
	assert_int_equal(log_rebuild_begin(next.log, live.log), ERR_OK);
	assert_true(log_line(next.log, saw(&live, A, 1), repeat));
	assert_false(log_line(next.log, saw(&live, A, 2), repeat));
	assert_int_equal(log_rebuild_end(next.log, live.log), ERR_OK);
	assert_true(log_stray(next.log)); /* the expected logs never came */
	end(&next);
	end(&live);
}

static void test_pass_expects_the_log_of_a_repeated_record(void **state)
{
	struct world first, second;
	const struct where repeat = repeat_in_third_log(&first);
	struct wr hints = {0};
	uint64_t third;

	(void)state;
	log_unsettle(first.log);
	assert_int_equal(log_pages_end_pass(first.log, &hints), ERR_AGAIN);
	begin(&second);
	assert_int_equal(log_pages_begin_pass(second.log, first.log, NULL, wr_view(&hints)),
			 ERR_OK);
	assert_int_equal(comes(&second, A, false, 1, nothing), LOG_APPLIED);
	assert_true(log_line(second.log, repeat, saw(&first, A, 1)));
	assert_int_equal(comes(&second, A, true, 1, nothing), LOG_APPLIED);
	assert_true(opens(&second, A, 3, (struct where){second.next[A], 1}, &third));
	assert_int_equal(log_pages_end_pass(second.log, &hints), ERR_OK);
	wr_fini(&hints);
	end(&second);
	end(&first);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_who_vouches),
		cmocka_unit_test(test_waiting_vouches),
		cmocka_unit_test(test_own_operations_vouch),
		cmocka_unit_test(test_lost),
		cmocka_unit_test(test_set_aside_is_bounded),
		cmocka_unit_test(test_side_by_side),
		cmocka_unit_test(test_in_a_line),
		cmocka_unit_test(test_limited_ones),
		cmocka_unit_test(test_places),
		cmocka_unit_test(test_whose_dots),
		cmocka_unit_test(test_lives_and_homes),
		cmocka_unit_test(test_lives_told),
		cmocka_unit_test(test_what_an_author_knew),
		cmocka_unit_test(test_lines),
		cmocka_unit_test(test_looks_back),
		cmocka_unit_test(test_runs),
		cmocka_unit_test(test_fixed_for_a_rebuild),
		cmocka_unit_test(test_rebuild_expects_the_log_of_a_repeated_record),
		cmocka_unit_test(test_pass_expects_the_log_of_a_repeated_record),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
