// SPDX-License-Identifier: MIT
/*
 * test_fork.c - a device that gives one number to two bundles: all come to keep both branches
 *
 * A modified program with B's key writes a log of its own, and forks it.  A and B stand for two
 * honest members who were told different branches (B's node takes it for another life of itself).
 */
#include "base/hash.h"
#include "codec/wire.h"
#include "pair.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define NONCE 99

struct branch { /* of the liar's log: where it stands */
	uint64_t seq, op, t;
	struct hash prev;
};

static uint64_t inc_of(struct pair *p)
{
	return hash_incarnation(&p->b.config.folder, &p->b.config.device.pub, NONCE);
}

/* What makes an empty file, as an operation does. */
static void put_file(struct wr *w, struct branch *b, uint64_t inc, const char *name)
{
	struct record r = {.kind = REC_INODE, .ino = {.type = TYPE_FILE}};
	struct record l = {.kind = REC_LINK, .link = {.has_place = true}};

	r.dot = (struct dot){inc, ++b->op};
	r.t = ++b->t;
	r.inode = (struct inode_id){inc, b->op};
	r.ino.born = (struct stamp){r.t, inc};
	record_encode(w, &r);
	l.dot = (struct dot){inc, ++b->op};
	l.t = ++b->t;
	l.inode = r.inode;
	l.link.name = (struct name_id){r.t, inc, 0};
	l.link.place = (struct place){INODE_ROOT, bytes_text(name)};
	record_encode(w, &l);
}

/* The liar's next bundle on a branch, with these records, which have seen that.  The message; the
 * caller frees. */
static struct wr sealed(struct pair *p, struct branch *b, struct wr *body, struct vector *saw)
{
	struct action a = {.kind = ACT_BUNDLE};
	struct bundle_head *h = &a.bundle.head;
	struct wr message = {0};
	struct node_keys k;
	size_t len;

	node_keys(p->b.node, &k);
	h->folder = p->b.config.folder;
	h->device = p->b.config.device.pub;
	h->nonce = NONCE;
	h->inc = inc_of(p);
	h->seq = ++b->seq;
	h->prev = b->prev;
	h->roster = pair_roster_head(p);
	h->epoch = k.newest.epoch;
	h->delta = saw;
	a.bundle.body = wr_take(body, &a.bundle.len);
	uint8_t *raw = pair_raw_bundle(&k.newest, &p->b.config.device, &a, &len);
	bundle_hash((struct bytes){raw, len}, &b->prev);
	wr_u8(&message, WIRE_BUNDLE);
	wr_raw(&message, raw, len);
	free(raw);
	free(a.bundle.body);
	bundle_head_fini(h);
	return message;
}

/* One that makes a file of that name. */
static struct wr bundle(struct pair *p, struct branch *b, const char *name)
{
	struct wr body = {0};

	put_file(&body, b, inc_of(p), name);
	return sealed(p, b, &body, vector_new(NULL, 0));
}

/* Told to one alone: what that one passes on is lost. */
static void tell(struct pair *p, struct side *to, struct wr *message)
{
	pair_other(to)->deaf = true;
	pair_send(to, wr_view(message));
	pair_run(p);
	pair_other(to)->deaf = false;
}

static void begin(struct pair *p, struct branch *b)
{
	*b = (struct branch){.t = UINT64_C(1) << 50};
	pair_init(p, ROLE_WRITER);
	pair_run(p);
}

static void meet_again(struct pair *p)
{
	pair_unlink(p);
	pair_forget(p);
	pair_link(p);
	pair_run(p);
}

static uint32_t forks(struct side *s)
{
	struct node_fork f[4];

	return node_forks(s->node, f, 4);
}

static bool shows(struct side *s, const char *name)
{
	struct shown at;

	return pair_lookup(s, name, &at) == ERR_OK;
}

/* Who hears both has both; who hears of it from an index that was lost, too. */
static void threat_03_both_branches_are_kept(void **state)
{
	struct node_fork f[4];
	struct branch one, two;
	struct pair p;

	(void)state;
	begin(&p, &one);
	struct wr common = bundle(&p, &one, "common");
	two = one;
	struct wr first = bundle(&p, &one, "first"), second = bundle(&p, &two, "second");
	struct wr later = bundle(&p, &two, "later");
	struct wr *all[] = {&common, &first, &second, &later};
	for (size_t k = 0; k < ARRAY_LEN(all); k++)
		tell(&p, &p.a, all[k]);
	assert_int_equal(pair_entries(&p.a), 4);
	assert_int_equal(node_forks(p.a.node, f, 4), 1);
	assert_int_equal(f[0].at.inc, inc_of(&p));
	assert_int_equal(f[0].at.seq, 1);
	assert_memory_equal(&f[0].device, &p.b.config.device.pub, sizeof(f[0].device));
	for (size_t k = 0; k < ARRAY_LEN(all); k++) /* said again, they are nothing new */
		tell(&p, &p.a, all[k]);
	assert_int_equal(pair_entries(&p.a), 4);
	pair_unlink(&p);
	pair_stop(&p.a);
	pair_start(&p.a);
	assert_int_equal(pair_entries(&p.a), 4);
	assert_int_equal(forks(&p.a), 1);
	pair_link(&p);
	pair_run(&p);
	pair_same(&p);
	assert_int_equal(forks(&p.b), 1);
	for (size_t k = 0; k < ARRAY_LEN(all); k++)
		wr_fini(all[k]);
	pair_fini(&p);
}

/*
 * Each honest member was told another branch, and has built on it: the same numbers, the same ids,
 * and they mean different files.  When they meet both see all of it, and go on.
 */
static void test_what_was_built_on_a_branch_stays_there(void **state)
{
	struct branch one, two;
	struct inode_id d;
	struct pair p;

	(void)state;
	for (int longer = 0; longer < 3; longer++) {
		begin(&p, &one);
		struct wr common = bundle(&p, &one, "common");
		two = one;
		struct wr first = bundle(&p, &one, "first"), second = bundle(&p, &two, "second");
		struct wr later = bundle(&p, longer == 1 ? &one : &two, "later");
		tell(&p, &p.a, &common);
		tell(&p, &p.b, &common);
		tell(&p, &p.a, &first);
		tell(&p, &p.b, &second);
		if (longer)
			tell(&p, longer == 1 ? &p.a : &p.b, &later);
		assert_true(shows(&p.a, "first") && !shows(&p.a, "second"));
		assert_true(shows(&p.b, "second") && !shows(&p.b, "first"));
		p.a.deaf = p.b.deaf = true;
		assert_int_equal(pair_rename(&p.a, "first", "first of A"), ERR_OK);
		assert_int_equal(pair_rename(&p.b, "second", "second of B"), ERR_OK);
		assert_int_equal(pair_rename(&p.a, "common", "common of A"), ERR_OK);
		assert_int_equal(pair_mkdir(&p.b, "of B", &d), ERR_OK);
		pair_run(&p);
		p.a.deaf = p.b.deaf = false;
		meet_again(&p);
		pair_same(&p);
		assert_true(shows(&p.a, "first of A") && shows(&p.a, "second of B"));
		assert_true(shows(&p.a, "common of A") && shows(&p.a, "of B"));
		assert_true(!longer || shows(&p.a, "later"));
		assert_int_equal(pair_entries(&p.a), longer ? 5 : 4);
		assert_int_equal(forks(&p.a) + forks(&p.b), 2);
		assert_int_equal(pair_rename(&p.b, "first of A", "first of both"), ERR_OK);
		assert_int_equal(pair_mkdir(&p.a, "after", &d), ERR_OK);
		pair_run(&p);
		pair_same(&p);
		assert_true(shows(&p.a, "first of both") && shows(&p.b, "after"));
		for (int k = 0; k < 2; k++) { /* from the journal alone */
			struct side *s = k ? &p.b : &p.a;
			pair_unlink(&p);
			pair_stop(s);
			pair_start(s);
			pair_link(&p);
			pair_run(&p);
			pair_same(&p);
		}
		wr_fini(&common);
		wr_fini(&first);
		wr_fini(&second);
		wr_fini(&later);
		pair_fini(&p);
	}
}

/* A fork of the very first bundle, one of a branch, and one that lies before another. */
static void test_forks_of_forks(void **state)
{
	struct branch at[6];
	struct pair p;

	(void)state;
	for (int order = 0; order < 4; order++) {
		begin(&p, &at[0]);
		at[1] = at[0];
		struct wr m[6] = {bundle(&p, &at[0], "zero")};
		m[1] = bundle(&p, &at[1], "one");
		at[2] = at[0];
		m[2] = bundle(&p, &at[0], "two");
		m[3] = bundle(&p, &at[2], "three");
		at[3] = at[2];
		m[4] = bundle(&p, &at[2], "four");
		m[5] = bundle(&p, &at[3], "five");
		static const int orders[4][6] = {{0, 1, 2, 3, 4, 5},
						 {0, 2, 3, 4, 5, 1},
						 {1, 0, 3, 2, 5, 4},
						 {0, 3, 4, 5, 2, 1}};
		for (int k = 0; k < 6; k++)
			tell(&p, k % 2 ? &p.a : &p.b, &m[orders[order][k]]);
		for (int k = 0; k < 6; k++)
			tell(&p, k % 2 ? &p.b : &p.a, &m[orders[order][k]]);
		meet_again(&p);
		pair_wait(&p,
			  1000000); /* what waited for a branch is looked at when that is known */
		pair_run(&p);
		pair_same(&p);
		assert_int_equal(pair_entries(&p.a), 6);
		assert_int_equal(forks(&p.a), 3);
		for (int k = 0; k < 6; k++)
			wr_fini(&m[k]);
		pair_fini(&p);
	}
}

/* Each fork that lies before the last one has the tree made again: somebody who goes on like that
 * keeps nobody busy, and in the end it is all there. */
static void test_forks_without_end(void **state)
{
	enum { LONG = 40 };
	struct branch at[LONG + 1];
	struct wr line[LONG];
	struct inode_id d;
	char name[16];
	static struct pair p;

	(void)state;
	begin(&p, &at[0]);
	for (int k = 0; k < LONG; k++) {
		(void)snprintf(name, sizeof(name), "line %d", k);
		at[k + 1] = at[k];
		line[k] = bundle(&p, &at[k + 1], name);
		tell(&p, &p.a, &line[k]);
	}
	const uint32_t before = p.a.rebuilt;
	for (int k = LONG; k-- > 0;) {
		(void)snprintf(name, sizeof(name), "beside %d", k);
		struct wr other = bundle(&p, &at[k], name);
		tell(&p, &p.a, &other);
		wr_fini(&other);
	}
	assert_int_equal(p.a.rebuilt - before, NODE_REBUILD_BURST);
	assert_int_equal(pair_mkdir(&p.a, "meanwhile", &d), ERR_OK);
	pair_wait(&p, NODE_REBUILD_USEC - 1);
	assert_int_equal(p.a.rebuilt - before, NODE_REBUILD_BURST);
	pair_wait(&p, 1);
	assert_int_equal(p.a.rebuilt - before, NODE_REBUILD_BURST + 1);
	for (int k = 0; k < 3 * LONG; k++) {
		pair_wait(&p, NODE_REBUILD_USEC);
		pair_run(&p);
	}
	assert_int_equal(pair_entries(&p.a), 2 * LONG + 1);
	assert_int_equal(forks(&p.a), 4);
	pair_same(&p);
	for (int k = 0; k < LONG; k++)
		wr_fini(&line[k]);
	pair_fini(&p);
}

/* A rebuild brings collected tombstones back.  If it had to wait, no change follows it. */
static void test_tombstones_go_after_a_late_rebuild(void **state)
{
	enum { LONG = NODE_REBUILD_BURST + 1 };
	struct branch at[LONG + 1];
	struct forgetting left;
	char name[32];
	struct pair p;

	(void)state;
	begin(&p, &at[0]);
	(void)pair_put(&p.a, "f", bytes_text("removed"));
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	for (int k = 0; k < 2 * LONG; k++) { /* the log, and then a fork before each bundle */
		struct branch from = at[k < LONG ? k : 2 * LONG - 1 - k];

		(void)snprintf(name, sizeof(name), "file %d", k);
		from.op += k < LONG ? 0 : 1000 * (uint64_t)k;
		struct wr message = bundle(&p, &from, name);

		if (k < LONG)
			at[k + 1] = from;
		tell(&p, &p.a, &message);
		wr_fini(&message);
	}
	pair_unlink(&p);
	assert_false(node_settled(p.a.node));
	for (int k = 0; k < 10; k++)
		pair_wait(&p, NODE_REBUILD_USEC);
	assert_true(node_settled(p.a.node));
	assert_int_equal(view_forgetting(node_view(p.a.node), &left), ERR_OK);
	assert_true(left.listed);
	assert_false(left.ready); /* they only wait for the other member's acknowledgement */
	pair_fini(&p);
}

/* A new index needs one pass for each fork of a branch, and must not stop with half a tree. */
static void test_new_index_finds_all_forks(void **state)
{
	enum { FORKS = NODE_REBUILD_BURST + 4 };
	struct branch line;
	struct inode_id dir;
	char name[32];
	struct pair p;

	(void)state;
	begin(&p, &line);
	for (int k = 0; k < FORKS; k++) {
		struct branch side = line;

		side.op += 1000 * (uint64_t)(k + 1); /* the branches use different dots */
		for (int j = 0; j < 2; j++) {
			(void)snprintf(name, sizeof(name), "file %d.%d", k, j);
			struct wr message = bundle(&p, j ? &side : &line, name);

			tell(&p, &p.a, &message);
			wr_fini(&message);
		}
		/* This change names both branches, so a replay cannot pass it before they part. */
		(void)snprintf(name, sizeof(name), "dir %d", k);
		assert_int_equal(pair_mkdir(&p.a, name, &dir), ERR_OK);
		assert_int_equal(pair_step(&p.a, &(struct event){.kind = EV_CUT}), ERR_OK);
		pair_wait(&p, 2 * NODE_REBUILD_USEC);
		pair_run(&p);
	}
	assert_int_equal(pair_entries(&p.a), 3 * FORKS);
	pair_unlink(&p);
	pair_stop(&p.a);
	pair_start(&p.a);
	assert_int_equal(pair_entries(&p.a), 3 * FORKS);
	pair_fini(&p);
}

/* ---- a store that was put back ---- */

/*
 * B goes on with its log after its disk was put back, and what it does last is in no bundle when it
 * learns of its other life.  That is done behind its own branch, on B as on who hears of it later:
 * it has seen what B published since, and nothing of what the other life did.
 */
static void test_done_behind_a_branch(void **state)
{
	struct event cut = {.kind = EV_CUT};
	struct pair p;

	(void)state;
	for (int how = 0; how < 4; how++) {
		const bool first = how & 1, renames = how & 2; /* it forks at its first bundle */
		pair_init(&p, ROLE_WRITER);
		if (!first)
			(void)pair_put(&p.b, "before", bytes_text("it"));
		pair_run(&p);
		pair_unlink(&p);
		(void)pair_put(&p.b, "f", bytes_text("one"));
		const struct side image = p.b;
		if (renames)
			assert_int_equal(pair_rename(&p.b, "f", "g"), ERR_OK);
		pair_link(&p);
		pair_run(&p);
		pair_unlink(&p);
		pair_put_back(&p.b, &image);
		pair_start(&p.b);
		for (int k = 0; k < 3; k++) { /* more bundles than its other life */
			pair_edit(&p.b, "f", bytes_text("two"));
			assert_int_equal(pair_step(&p.b, &cut), ERR_OK);
		}
		if (renames)
			assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
		else
			pair_edit(&p.b, "f", bytes_text("three"));
		assert_false(node_idle(p.b.node));
		pair_link(&p);
		pair_run(&p);
		assert_int_equal(forks(&p.b), 1);
		assert_true(shows(&p.a, renames ? "g" : "f"));
		assert_int_equal(pair_entries(&p.a), first ? 1 : 2);
		pair_same(&p);
		pair_fini(&p);
	}
}

/* ---- and the roster ---- */

static enum err decides(struct pair *p, struct side *s, enum member_kind what)
{
	struct event ev = {.kind = EV_ADMIT};

	ev.member.what = what;
	ev.member.subject = p->b.config.device.pub;
	return pair_step(s, &ev);
}

static void same(struct side *x, struct side *y)
{
	struct hash a, b;

	pair_digest(x, &a);
	pair_digest(y, &b);
	assert_memory_equal(&a, &b, sizeof(a));
}

/* Who expels a device vouches for what it had seen of that, also if the log turns out to have
 * forked before: for its own branch, and for no other. */
static void test_expelled_before_the_fork_is_known(void **state)
{
	struct branch one, two;
	struct pair p;

	(void)state;
	for (int further = 0; further < 2; further++) { /* first forks in turn */
		begin(&p, &one);
		struct side *c = pair_add(&p, "third");
		pair_let_in(&p.a, c, ROLE_WRITER);
		struct wr common = bundle(&p, &one, "common");
		two = one;
		struct wr first = bundle(&p, &one, "first"), second = bundle(&p, &two, "second");
		struct branch three = one;
		struct wr later = bundle(&p, &one, "later"), third = bundle(&p, &three, "third");
		struct wr unseen = bundle(&p, &one, "unseen");
		pair_meet(&p.a, &p.b);
		tell(&p, &p.a, &common);
		tell(&p, &p.a, &first);
		tell(&p, &p.a, &later);
		pair_meet(c, &p.b);
		tell(&p, c, &common);
		tell(&p, c, further ? &first : &second);
		tell(&p, c, further ? &third : &unseen);
		assert_int_equal(decides(&p, &p.a, MEMBER_REMOVE), ERR_OK);
		pair_meet(&p.a, c);
		pair_run(&p);
		pair_wait(&p, 1000000);
		pair_run(&p);
		for (int k = 0; k < 2; k++) {
			struct side *s = k ? c : &p.a;
			assert_int_equal(forks(s), 1);
			assert_true(shows(s, "common") && shows(s, "first") && shows(s, "later"));
			assert_int_equal(pair_entries(s), 3);
		}
		same(&p.a, c);
		wr_fini(&common);
		wr_fini(&first);
		wr_fini(&second);
		wr_fini(&third);
		wr_fini(&later);
		wr_fini(&unseen);
		pair_fini(&p);
	}
}

/* ---- and the brake ---- */

#define FILES 40 /* in the folder */
#define EACH 5 /* that one bundle removes: the third is too much */

static void name_of(unsigned k, char name[16])
{
	(void)snprintf(name, 16, "file%02u", k);
}

/* One that removes files of A's, from that one on. */
static struct wr removal(struct pair *p, struct branch *b, unsigned from)
{
	struct record l = {.kind = REC_LINK, .link.has_prev = true};
	const struct vector *saw = node_vector(p->a.node);
	struct wr body = {0};
	struct shown at;
	char name[16];

	for (unsigned k = from; k < from + EACH; k++) {
		name_of(k, name);
		assert_int_equal(pair_lookup(&p->a, name, &at), ERR_OK);
		l.dot = (struct dot){inc_of(p), ++b->op};
		l.t = ++b->t;
		l.inode = at.id;
		l.link.name = at.n;
		l.link.prev = (struct place){INODE_ROOT, bytes_text(name)};
		record_encode(&body, &l);
	}
	return sealed(p, b, &body, vector_new(saw->at, saw->count));
}

struct brakes { /* a log of the liar's: it makes a file, and removes others in four bundles */
	struct pair p;
	struct side *c; /* a third member, with a brake as A has */
	struct branch at[6]; /* after so many */
	struct wr said[6]; /* by number */
};

static void with_brake(struct side *s)
{
	pair_stop(s);
	s->config.brake = (struct brake_limits){.percent = 30, .files = 10};
	pair_start(s);
}

static void begin_braked(struct brakes *y)
{
	char name[16];

	begin(&y->p, &y->at[0]);
	y->c = pair_add(&y->p, "third");
	pair_let_in(&y->p.a, y->c, ROLE_WRITER);
	for (unsigned k = 0; k < FILES; k++) {
		name_of(k, name);
		(void)pair_put(&y->p.a, name, bytes_text(name));
	}
	pair_run(&y->p);
	pair_unlink(&y->p);
	with_brake(&y->p.a);
	with_brake(y->c);
	for (int k = 1; k <= 5; k++) {
		y->at[k] = y->at[k - 1];
		y->said[k] = k == 1 ? bundle(&y->p, &y->at[k], "common")
				    : removal(&y->p, &y->at[k], EACH * (unsigned)(k - 2));
	}
	pair_meet(&y->p.a, &y->p.b);
	pair_run(&y->p);
}

static void end_braked(struct brakes *y)
{
	for (int k = 1; k <= 5; k++)
		wr_fini(&y->said[k]);
	pair_fini(&y->p);
}

/* A hears all of the log, and holds the fourth bundle and the fifth. */
static void hears_log(struct brakes *y)
{
	struct node_aside held[4];

	for (int k = 1; k <= 5; k++)
		tell(&y->p, &y->p.a, &y->said[k]);
	assert_int_equal(pair_entries(&y->p.a), FILES + 1 - 2 * EACH);
	assert_int_equal(node_aside(y->p.a.node, held, 4), 1);
	assert_int_equal(held[0].why, ASIDE_BRAKE);
	assert_int_equal(held[0].bundles, 2);
}

/* Another bundle of that number. */
static void hears_fork(struct brakes *y, int number)
{
	struct branch b = y->at[number - 1];
	struct wr other = bundle(&y->p, &b, "other");

	tell(&y->p, &y->p.a, &other);
	wr_fini(&other);
	assert_true(forks(&y->p.a) > 0);
}

/* How many bundles the brake of s holds. */
static uint64_t held_by(struct side *s)
{
	struct node_aside at[8];
	uint64_t sum = 0;

	for (uint32_t k = 0, count = node_aside(s->node, at, 8); k < count; k++) {
		sum += at[k].why == ASIDE_BRAKE ? at[k].bundles : 0;
		assert_int_equal(at[k].why == ASIDE_BRAKE, at[k].since_ms > 0);
	}
	return sum;
}

/* What the brake holds stays held in the branch where it stands, wherever the log has forked, until
 * a member decides. */
static void test_held_in_a_branch(void **state)
{
	struct brakes y;

	(void)state;
	for (int number = 1; number <= 5; number++) {
		for (int reject = 0; reject < 2; reject++) {
			const uint32_t kept = FILES + 1 - 2 * EACH + (number <= 4);
			begin_braked(&y);
			hears_log(&y);
			hears_fork(&y, number);
			assert_int_equal(pair_entries(&y.p.a), kept);
			assert_int_equal(held_by(&y.p.a), number <= 4 ? 2 : 1);
			pair_unlink(&y.p);
			pair_stop(&y.p.a);
			pair_start(&y.p.a);
			assert_int_equal(pair_entries(&y.p.a), kept);
			assert_int_equal(held_by(&y.p.a), number <= 4 ? 2 : 1);
			assert_int_equal(
				decides(&y.p, &y.p.a, reject ? MEMBER_REJECT : MEMBER_ACCEPT),
				ERR_OK);
			assert_int_equal(held_by(&y.p.a), 0);
			assert_int_equal(pair_entries(&y.p.a),
					 reject ? kept : FILES + 2 - 4 * EACH);
			pair_meet(&y.p.a, y.c);
			pair_run(&y.p);
			assert_int_equal(held_by(y.c), 0);
			same(&y.p.a, y.c);
			end_braked(&y);
		}
	}
}

/* The brake looks at what comes in another branch before the tree is made again, too. */
static void test_too_much_in_another_branch(void **state)
{
	struct brakes y;

	(void)state;
	begin_braked(&y);
	struct branch b = y.at[1];
	struct wr other = bundle(&y.p, &b, "other");
	tell(&y.p, &y.p.a, &y.said[1]);
	tell(&y.p, &y.p.a, &other);
	pair_stop(&y.p.a);
	y.p.a.config.brake.files = EACH - 1;
	y.p.a.config.brake.percent = 1;
	pair_start(&y.p.a);
	pair_meet(&y.p.a, &y.p.b);
	pair_run(&y.p);
	tell(&y.p, &y.p.a, &y.said[2]);
	assert_int_equal(forks(&y.p.a), 1);
	assert_int_equal(held_by(&y.p.a), 1);
	assert_int_equal(pair_entries(&y.p.a), FILES + 2);
	tell(&y.p, &y.p.a, &y.said[3]);
	assert_int_equal(held_by(&y.p.a), 2);
	assert_int_equal(decides(&y.p, &y.p.a, MEMBER_ACCEPT), ERR_OK);
	assert_int_equal(pair_entries(&y.p.a), FILES + 2 - 2 * EACH);
	wr_fini(&other);
	end_braked(&y);
}

/* It stays held when another fork is found that lies before the last, or behind it. */
static void test_held_through_further_forks(void **state)
{
	struct brakes y;

	(void)state;
	for (int first = 1; first <= 4; first++) {
		for (int then = 1; then <= 4; then++) {
			if (first == then)
				continue;
			begin_braked(&y);
			hears_log(&y);
			hears_fork(&y, first);
			hears_fork(&y, then);
			assert_int_equal(held_by(&y.p.a), 2);
			assert_int_equal(pair_entries(&y.p.a), FILES + 1 - 2 * EACH + 2);
			assert_int_equal(decides(&y.p, &y.p.a, MEMBER_ACCEPT), ERR_OK);
			assert_int_equal(pair_entries(&y.p.a), FILES + 1 - 4 * EACH + 2);
			end_braked(&y);
		}
	}
}

/* One of two who hold it knows of the fork, and one of them decides: that counts for both. */
static void test_decided_by_another_name(void **state)
{
	struct brakes y;

	(void)state;
	for (int number = 1; number <= 5; number++) {
		for (int way = 0; way < 4; way++) {
			const bool reject = way & 1, knows = way & 2;
			begin_braked(&y);
			hears_log(&y);
			pair_meet(&y.p.a, y.c);
			pair_run(&y.p);
			assert_int_equal(held_by(y.c), 2);
			pair_meet(&y.p.a, &y.p.b);
			pair_run(&y.p);
			hears_fork(&y, number);
			assert_int_equal(held_by(&y.p.a), number <= 4 ? 2 : 1);
			pair_unlink(&y.p);
			assert_int_equal(decides(&y.p, knows ? &y.p.a : y.c,
						 reject ? MEMBER_REJECT : MEMBER_ACCEPT),
					 ERR_OK);
			pair_meet(&y.p.a, y.c);
			pair_run(&y.p);
			assert_int_equal(held_by(&y.p.a), 0);
			assert_int_equal(held_by(y.c), 0);
			same(&y.p.a, y.c);
			if (!reject)
				assert_int_equal(pair_entries(y.c), FILES + 2 - 4 * EACH);
			end_braked(&y);
		}
	}
}

/* Who knows nothing of the fork decides, about what others hold in a branch: once is enough. */
static void test_decided_without_knowing_of_the_fork(void **state)
{
	struct brakes y;

	(void)state;
	for (int number = 1; number <= 3; number++) {
		begin_braked(&y);
		for (int k = 1; k <= number; k++)
			tell(&y.p, &y.p.a, &y.said[k]);
		hears_fork(&y, number);
		for (int k = number + 1; k <= 5; k++)
			tell(&y.p, &y.p.a, &y.said[k]);
		assert_int_equal(held_by(&y.p.a), 2);
		pair_meet(y.c, &y.p.b);
		for (int k = 1; k <= 5; k++)
			tell(&y.p, y.c, &y.said[k]);
		assert_int_equal(held_by(y.c), 2);
		assert_int_equal(decides(&y.p, y.c, MEMBER_ACCEPT), ERR_OK);
		assert_int_equal(held_by(y.c), 0);
		pair_meet(&y.p.a, y.c);
		pair_run(&y.p);
		assert_int_equal(held_by(&y.p.a), 0);
		assert_int_equal(pair_entries(&y.p.a), FILES + 2 - 4 * EACH);
		same(&y.p.a, y.c);
		end_braked(&y);
	}
}

/* Each holds another branch, and one lets its own go on: the other's is still held. */
static void test_decided_about_another_branch(void **state)
{
	struct brakes y;

	(void)state;
	begin_braked(&y);
	hears_log(&y);
	struct branch b = y.at[3];
	struct wr fourth = removal(&y.p, &b, 4 * EACH), fifth = removal(&y.p, &b, 5 * EACH);
	pair_meet(y.c, &y.p.b);
	for (int k = 1; k <= 3; k++)
		tell(&y.p, y.c, &y.said[k]);
	tell(&y.p, y.c, &fourth);
	tell(&y.p, y.c, &fifth);
	assert_int_equal(held_by(y.c), 2);
	assert_int_equal(decides(&y.p, y.c, MEMBER_ACCEPT), ERR_OK);
	assert_int_equal(held_by(y.c), 0);
	pair_meet(&y.p.a, y.c);
	pair_run(&y.p);
	assert_int_equal(held_by(&y.p.a), 2);
	assert_int_equal(pair_entries(&y.p.a), FILES + 1 - 4 * EACH);
	wr_fini(&fourth);
	wr_fini(&fifth);
	end_braked(&y);
}

/* Return true if the brake holds a log after a start from the index as it was before a frame. */
static bool holds_after_start(struct side *s, uint32_t frame)
{
	struct kv *rows = pair_rows_copy(s->frames[frame - 1].rows);
	struct node *n = pair_replay(s, frame, s->frames_count, rows);
	const bool holds = node_has_braked_log(n);

	node_free(n);
	kv_free_map(rows);
	return holds;
}

/* An acceptance arrives before the bundle that it names, so the first hold stays listed until the
 * roster changes again.  Its release must not erase a second hold on the same branch. */
static void test_second_hold_on_a_branch_survives_a_restart(void **state)
{
	struct wr later[3];
	struct brakes y;

	(void)state;
	begin_braked(&y);
	struct branch first = y.at[1], last = y.at[5];
	struct wr other = bundle(&y.p, &first, "other");

	for (unsigned k = 0; k < 3; k++)
		later[k] = removal(&y.p, &last, (4 + k) * EACH);
	hears_log(&y);
	assert_int_equal(decides(&y.p, &y.p.a, MEMBER_ACCEPT), ERR_OK);
	pair_meet(y.c, &y.p.b);
	for (int k = 1; k <= 3; k++)
		tell(&y.p, y.c, &y.said[k]);
	tell(&y.p, y.c, &other);
	tell(&y.p, y.c, &y.said[4]);
	pair_meet(&y.p.a, y.c);
	while (y.p.queue_count) {
		y.c->deaf = y.p.queue[0].at[0] == WIRE_BUNDLE;
		(void)pair_run_one(&y.p);
	}
	y.c->deaf = false;
	pair_meet(&y.p.a, y.c);
	pair_run(&y.p);
	assert_int_equal(held_by(y.c), 0);
	y.c->watch = true;
	const uint32_t watched = y.c->frames_count;

	pair_meet(y.c, &y.p.b);
	for (unsigned k = 0; k < 3; k++) {
		tell(&y.p, y.c, &later[k]);
		wr_fini(&later[k]);
	}
	pair_let_in(&y.p.a, pair_add(&y.p, "fourth"), ROLE_READER);
	pair_meet(&y.p.a, y.c);
	pair_run(&y.p);
	assert_int_equal(held_by(y.c), 1);
	for (uint32_t frame = y.c->frames_count; frame > watched; frame--)
		assert_true(holds_after_start(y.c, frame));
	wr_fini(&other);
	end_braked(&y);
}

/* Begin a session, and drop the bundles for A, and for B if both_are_full, as a full disk does. */
static void meet_with_full_disks(struct pair *p, bool both_are_full)
{
	pair_unlink(p);
	pair_forget(p);
	pair_link(p);
	for (unsigned k = 0; k < 10; k++) {
		while (p->queue_count) {
			const struct pair_message *m = &p->queue[0];

			m->to->deaf = m->at[0] == WIRE_BUNDLE && (both_are_full || m->to == &p->a);
			(void)pair_run_one(p);
			p->a.deaf = p->b.deaf = false;
		}
		pair_wait(p, 100000);
	}
}

/* Each side asks once for the other branch.  One answer is enough.  If both are lost, it takes a
 * new session, which the daemon then begins. */
static void test_the_other_branch_is_dropped(void **state)
{
	(void)state;
	for (int both = 0; both <= 1; both++) {
		struct branch one, two;
		struct pair p;

		begin(&p, &one);
		two = one;
		struct wr first = bundle(&p, &one, "first"), second = bundle(&p, &two, "second");

		tell(&p, &p.a, &first);
		tell(&p, &p.b, &second);
		meet_with_full_disks(&p, both);
		assert_false(shows(&p.a, "second"));
		for (unsigned k = 0; k < 600; k++) {
			pair_wait(&p, 1000000);
			pair_run(&p);
		}
		if (both)
			meet_again(&p);
		assert_true(shows(&p.a, "second") && shows(&p.b, "first"));
		pair_same(&p);
		wr_fini(&first);
		wr_fini(&second);
		pair_fini(&p);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(threat_03_both_branches_are_kept),
		cmocka_unit_test(test_what_was_built_on_a_branch_stays_there),
		cmocka_unit_test(test_the_other_branch_is_dropped),
		cmocka_unit_test(test_forks_of_forks),
		cmocka_unit_test(test_forks_without_end),
		cmocka_unit_test(test_tombstones_go_after_a_late_rebuild),
		cmocka_unit_test(test_new_index_finds_all_forks),
		cmocka_unit_test(test_done_behind_a_branch),
		cmocka_unit_test(test_expelled_before_the_fork_is_known),
		cmocka_unit_test(test_held_in_a_branch),
		cmocka_unit_test(test_held_through_further_forks),
		cmocka_unit_test(test_too_much_in_another_branch),
		cmocka_unit_test(test_decided_by_another_name),
		cmocka_unit_test(test_decided_without_knowing_of_the_fork),
		cmocka_unit_test(test_decided_about_another_branch),
		cmocka_unit_test(test_second_hold_on_a_branch_survives_a_restart),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
