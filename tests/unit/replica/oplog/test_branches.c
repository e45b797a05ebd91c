// SPDX-License-Identifier: MIT
/*
 * test_branches.c - random histories in which a member forks its log wherever it likes
 *
 * L is a member without a node: a program that signs what it wants.  It goes on from any point of
 * any of its logs, so there are forks of branches of branches, forks of first bundles and several
 * at once; it tells them to A, to B or to both.  A and B are honest, write on what they see, meet
 * now and then, are killed and started, and reject or accept what L did.  In the end both have all
 * of it, and show the same tree; and so does each from its journal alone.
 *
 * "test_branches SEED [COUNT]" runs those histories.
 */
#include "base/hash.h"
#include "base/rng.h"
#include "codec/wire.h"
#include "pair.h"
#include "replica/oplog/log.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define HISTORIES 150
#define POINTS 64 /* that L remembers */

struct point { /* of one of L's logs: what is written next goes on from there */
	uint64_t nonce, inc, seq, op, t;
	struct hash prev;
	struct inode_id file; /* the last one made on the way there */
	struct name_id name;
	char at[16];
	const struct vector *vec; /* of its last bundle; owned by the story */
};
struct story {
	struct pair p;
	struct sign_pair liar;
	struct rng rng;
	struct point points[POINTS];
	uint32_t count;
	struct vector *vecs[4 * POINTS];
	struct hash old_head; /* of when L was let in */
	struct wr said[4 * POINTS]; /* its bundles, as messages */
	uint32_t said_count;
	bool apart; /* A and B do not hear each other */
};

static uint64_t first_seed = 1, seeds = HISTORIES, seed;

static uint64_t below(struct story *y, uint64_t n)
{
	return rng_below(&y->rng, n);
}

/* ---- L ---- */

/* What reaches one alone is not passed on for now. */
static void tell(struct story *y, struct side *to, struct bytes message)
{
	const bool was[] = {y->p.a.deaf, y->p.b.deaf};

	y->p.a.deaf = y->p.b.deaf = true;
	to->deaf = false;
	pair_send(to, message);
	pair_run(&y->p);
	y->p.a.deaf = was[0];
	y->p.b.deaf = was[1];
}

static void admit(struct story *y)
{
	struct member_record m = {
		.kind = MEMBER_ADD, .role = ROLE_WRITER, .name = bytes_text("liar")};
	struct wire_message message = {.type = WIRE_ROSTER};
	struct wr record = {0}, list = {0}, bytes = {0};

	m.folder = y->p.a.config.folder;
	m.author = y->p.a.config.device.pub;
	m.subject = y->liar.pub;
	m.parents_count = 1;
	m.parents[0] = pair_roster_head(&y->p);
	member_encode(&record, &m, &y->p.a.config.device);
	wr_u32(&list, (uint32_t)record.len);
	wr_bytes(&list, wr_view(&record));
	message.roster.count = 1;
	message.roster.rest = wr_view(&list);
	wire_encode(&bytes, &message);
	tell(y, &y->p.a, wr_view(&bytes));
	tell(y, &y->p.b, wr_view(&bytes));
	wr_fini(&record);
	wr_fini(&list);
	wr_fini(&bytes);
}

static bool is_liars(struct story *y, struct node *n, uint64_t inc, uint64_t of, int deep)
{
	uint64_t branch;

	if (inc == of)
		return true;
	for (uint32_t k = 0; deep && (branch = node_branch(n, of, k)); k++)
		if (is_liars(y, n, inc, branch, deep - 1))
			return true;
	return false;
}

/* What s has applied, as far as it is not L's. */
static struct vector *seen(struct story *y, struct side *s)
{
	struct vector *v = vector_ref(node_vector(s->node));
	const struct vector *all = node_vector(s->node);

	for (uint32_t k = 0; all && k < all->count; k++)
		for (uint32_t m = 0; m < y->count; m++) {
			if (!is_liars(y, s->node, all->at[k].inc, y->points[m].inc, 12))
				continue;
			struct vector *less = vector_with(v, all->at[k].inc, 0);
			vector_unref(v);
			v = less;
			break;
		}
	return v ? v : vector_new(NULL, 0);
}

static struct vector *difference(const struct vector *old, const struct vector *new)
{
	struct vector *d = vector_new(new->at, new->count);

	for (uint32_t k = 0; old && k < old->count; k++) {
		uint64_t inc = old->at[k].inc, seq = vector_get(new, inc);
		if (seq && seq != old->at[k].seq)
			continue;
		struct vector *less = vector_with(d, inc, seq ? 0 : LOG_DELTA_GONE);
		vector_unref(d);
		d = less;
	}
	return d;
}

static void begin_log(struct story *y, struct point *at)
{
	*at = (struct point){.nonce = 1 + below(y, UINT32_MAX), .t = UINT64_C(1) << 50};
	at->inc = hash_incarnation(&y->p.a.config.folder, &y->liar.pub, at->nonce);
}

static void put_file(struct story *y, struct wr *w, struct point *at)
{
	struct record r = {.kind = REC_INODE, .ino = {.type = TYPE_FILE}};
	struct record l = {.kind = REC_LINK, .link = {.has_place = true}};

	r.dot = (struct dot){at->inc, ++at->op};
	r.t = ++at->t;
	r.inode = at->file = (struct inode_id){at->inc, at->op};
	r.ino.born = (struct stamp){r.t, at->inc};
	record_encode(w, &r);
	l.dot = (struct dot){at->inc, ++at->op};
	l.t = ++at->t;
	l.inode = r.inode;
	l.link.name = at->name = (struct name_id){r.t, at->inc, 0};
	/* Few names: branches contradict each other. */
	snprintf(at->at, sizeof(at->at), "f%u", (unsigned)below(y, 6));
	l.link.place = (struct place){INODE_ROOT, bytes_text(at->at)};
	record_encode(w, &l);
}

/* The file made last is renamed, or removed. */
static void move_file(struct story *y, struct wr *w, struct point *at)
{
	struct record l = {.kind = REC_LINK, .link = {.has_prev = true}};
	char from[sizeof(at->at)];

	memcpy(from, at->at, sizeof(from));
	l.dot = (struct dot){at->inc, ++at->op};
	l.t = ++at->t;
	l.inode = at->file;
	l.link.name = at->name;
	l.link.prev = (struct place){INODE_ROOT, bytes_text(from)};
	l.link.has_place = below(y, 3) > 0;
	snprintf(at->at, sizeof(at->at), "m%u", (unsigned)below(y, 6));
	if (l.link.has_place)
		l.link.place = (struct place){INODE_ROOT, bytes_text(at->at)};
	else
		at->file = (struct inode_id){0, 0};
	record_encode(w, &l);
}

/* Somebody else's, as that side shows it. */
static void move_other(struct story *y, struct wr *w, struct point *at, struct side *s)
{
	struct record l = {.kind = REC_LINK, .link = {.has_prev = true}};
	char from[8], to[8];
	struct shown shown;

	snprintf(from, sizeof(from), "%c%u", "fmd"[below(y, 3)], (unsigned)below(y, 6));
	snprintf(to, sizeof(to), "%c%u", "fmd"[below(y, 3)], (unsigned)below(y, 6));
	if (pair_lookup(s, from, &shown) || shown.kind != SHOWN_LINK)
		return;
	l.dot = (struct dot){at->inc, ++at->op};
	l.t = ++at->t;
	l.inode = shown.id;
	l.link.name = shown.n;
	l.link.prev = (struct place){INODE_ROOT, bytes_text(from)};
	l.link.has_place = below(y, 3) > 0;
	if (l.link.has_place)
		l.link.place = (struct place){INODE_ROOT, bytes_text(to)};
	record_encode(w, &l);
}

/* The next bundle from that point on, which moves. */
static void write_on(struct story *y, struct point *at)
{
	struct side *s = below(y, 2) ? &y->p.a : &y->p.b;
	struct action a = {.kind = ACT_BUNDLE};
	struct bundle_head *h = &a.bundle.head;
	struct wr body = {0}, message = {0};
	struct node_keys k;
	size_t len;

	node_keys(y->p.a.node, &k);
	h->folder = y->p.a.config.folder;
	h->device = y->liar.pub;
	h->nonce = at->nonce;
	h->inc = at->inc;
	h->seq = ++at->seq;
	h->prev = at->prev;
	h->roster = below(y, 3) ? pair_roster_head(&y->p) : y->old_head;
	h->epoch = k.newest.epoch;
	struct vector *vec = y->vecs[y->said_count] = seen(y, s);
	h->delta = difference(at->vec, vec);
	at->vec = vec;
	if (below(y, 3) == 0)
		move_other(y, &body, at, s);
	if (inode_none(at->file) || below(y, 2))
		put_file(y, &body, at);
	else
		move_file(y, &body, at);
	a.bundle.body = wr_take(&body, &a.bundle.len);
	uint8_t *raw = pair_raw_bundle(&k.newest, &y->liar, &a, &len);
	bundle_hash((struct bytes){raw, len}, &at->prev);
	wr_u8(&message, WIRE_BUNDLE);
	wr_raw(&message, raw, len);
	free(raw);
	free(a.bundle.body);
	bundle_head_fini(h);
	assert_true(y->said_count < ARRAY_LEN(y->said));
	y->said[y->said_count++] = message;
}

static void remember(struct story *y, const struct point *at)
{
	y->points[y->count < POINTS ? y->count++ : below(y, POINTS)] = *at;
}

/* L goes on from somewhere, and tells whom it likes; or it says again what it said. */
static void lies(struct story *y)
{
	struct point at;

	if (y->count == 0 || below(y, 8) == 0) {
		begin_log(y, &at);
		remember(y, &at);
	} else {
		at = y->points[below(y, 3) ? y->count - 1 : below(y, y->count)];
	}
	if (y->said_count < ARRAY_LEN(y->said) && (!y->said_count || below(y, 6))) {
		write_on(y, &at);
		remember(y, &at);
	}
	const struct wr *m =
		&y->said[y->said_count - 1 - (below(y, 3) ? 0 : below(y, y->said_count))];
	uint64_t whom = below(y, 3);
	if (whom != 1)
		tell(y, &y->p.a, wr_view(m));
	if (whom != 2)
		tell(y, &y->p.b, wr_view(m));
}

/* ---- A and B ---- */

static void works(struct story *y, struct side *s)
{
	static const char kinds[] = "fmd";
	struct inode_id d;
	char from[8], to[8];

	snprintf(from, sizeof(from), "%c%u", kinds[below(y, 3)], (unsigned)below(y, 6));
	snprintf(to, sizeof(to), "%c%u", kinds[below(y, 3)], (unsigned)below(y, 6));
	switch (below(y, 4)) {
	case 0:
		(void)pair_mkdir(s, to, &d);
		break;
	case 1:
		(void)pair_unlink_name(s, from);
		break;
	default:
		(void)pair_rename(s, from, to);
		break;
	}
	pair_run(&y->p);
}

static void decides(struct story *y, struct side *s)
{
	struct event ev = {.kind = EV_ADMIT};

	ev.member.what = below(y, 8) == 0 ? MEMBER_REMOVE
			 : below(y, 2)    ? MEMBER_REJECT
					  : MEMBER_ACCEPT;
	ev.member.subject = y->liar.pub;
	(void)pair_step(s, &ev);
	pair_run(&y->p);
}

static void restarts(struct story *y, struct side *s)
{
	pair_unlink(&y->p);
	pair_stop(s);
	s->moved = below(y, 2);
	pair_start(s);
	pair_link(&y->p);
	pair_run(&y->p);
}

static void meet(struct story *y, bool apart)
{
	y->apart = y->p.a.deaf = y->p.b.deaf = apart;
	pair_unlink(&y->p);
	pair_forget(&y->p);
	pair_link(&y->p);
	pair_run(&y->p);
}

static void goes_on(struct story *y)
{
	struct side *s = below(y, 2) ? &y->p.a : &y->p.b;
	uint64_t what = below(y, 20);

	if (what < 11)
		lies(y);
	else if (what < 16)
		works(y, s);
	else if (what == 16)
		restarts(y, s);
	else if (what == 17)
		decides(y, s);
	else
		meet(y, !y->apart);
}

static void settles(struct story *y)
{
	meet(y, false);
	for (int k = 0; k < 60; k++) {
		pair_wait(&y->p, NODE_REBUILD_USEC / 2);
		pair_run(&y->p);
	}
}

static void tells_one_story(struct story *y)
{
	pair_init(&y->p, ROLE_WRITER);
	pair_run(&y->p);
	sign_pair_init(&y->liar, (const uint8_t[32]){42});
	admit(y);
	y->old_head = pair_roster_head(&y->p);
	meet(y, below(y, 2));
	for (uint64_t left = 8 + below(y, 40); left > 0; left--)
		goes_on(y);
	settles(y);
	pair_same(&y->p);
	for (int k = 0; k < 2; k++) {
		restarts(y, k ? &y->p.a : &y->p.b);
		settles(y);
		pair_same(&y->p);
	}
	for (uint32_t k = 0; k < y->said_count; k++)
		wr_fini(&y->said[k]);
	for (uint32_t k = 0; k < y->said_count; k++)
		vector_unref(y->vecs[k]);
	pair_fini(&y->p);
}

static void test_branches(void **state)
{
	(void)state;
	for (seed = first_seed; seed < first_seed + seeds; seed++) {
		struct story *y = calloc(1, sizeof(*y));
		assert_non_null(y);
		rng_init_number(&y->rng, seed);
		tells_one_story(y);
		free(y);
	}
}

static int which(void **state)
{
	(void)state;
	if (seed < first_seed + seeds)
		print_message("history %llu\n", (unsigned long long)seed);
	return 0;
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_branches, which),
	};

	if (argc > 1)
		first_seed = strtoull(argv[1], NULL, 10);
	if (argc > 1)
		seeds = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
