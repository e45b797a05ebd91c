// SPDX-License-Identifier: MIT
/* test_nodes.c - the mirror of what the kernel holds: counts, versions, what is due */
#include "base/rng.h"
#include "fuse/cache/nodes.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct inode_id ino(uint64_t op)
{
	return (struct inode_id){7, op};
}

static uint64_t tell_as(struct nodes *t, uint64_t parent, const char *name, uint64_t op, bool dir)
{
	struct known k = {0};

	assert_int_equal(
		nodes_tell(t, &(struct nodes_place){parent, bytes_text(name)}, ino(op), dir, &k),
		ERR_OK);
	assert_true(inode_equal(k.inode, ino(op)));
	return k.nodeid;
}

static uint64_t tell(struct nodes *t, uint64_t parent, const char *name, uint64_t op)
{
	return tell_as(t, parent, name, op, false);
}

static struct known known(struct nodes *t, uint64_t nodeid)
{
	struct known k;

	assert_true(nodes_get(t, nodeid, &k));
	return k;
}

static struct handle *open_as(struct nodes *t, uint64_t nodeid, uint64_t file, bool write)
{
	const struct known k = known(t, nodeid);
	struct handle *h;

	assert_int_equal(nodes_open_handle(t, &k, file, write, &h), ERR_OK);
	return h;
}

static struct nodes_state state_of(struct nodes *t, uint64_t nodeid)
{
	struct nodes_state s;

	const struct known k = known(t, nodeid);

	nodes_state(t, &k, &s);
	return s;
}

static uint64_t kept(struct nodes *t)
{
	struct nodes_counts c;

	nodes_counts(t, &c);
	return c.nodes - 1 + c.names;
}

static bool absent(struct nodes *t, unsigned k, bool *due)
{
	return nodes_tell_absent(t, &(struct nodes_place){NODES_ROOT, {(uint8_t *)&k, sizeof(k)}},
				 due);
}

/* A name that is not there is due when it comes; so many are kept, then all are forgotten. */
static void test_absent_names(void **state)
{
	const struct nodes_place at = {NODES_ROOT, bytes_text("a")};
	struct nodes *t = nodes_new();
	struct nodes_due d;
	bool due;
	(void)state;

	assert_false(nodes_tell_absent(t, &(struct nodes_place){77, at.name}, &due));
	assert_true(nodes_tell_absent(t, &at, &due) && !due && !nodes_take_due(t, &d));
	assert_true(nodes_name_due(t, INODE_ROOT, at.name, true) && nodes_take_due(t, &d));
	assert_true(d.is_name && nodes_name_wrong(t, NODES_ROOT, at.name, ino(5)));
	assert_true(nodes_take_due(t, &d) && !d.is_name); /* the directory's times */
	assert_true(nodes_tell_absent(t, &at, &due));
	(void)tell(t, NODES_ROOT, "a", 5); /* made here */
	assert_int_equal(kept(t), 0);
	for (unsigned k = 0; k < NODES_ABSENT_MAX; k++)
		assert_true(absent(t, k, &due) && !due);
	assert_true(!absent(t, NODES_ABSENT_MAX, &due) && due);
	assert_true(!absent(t, NODES_ABSENT_MAX, &due) && !due);
	nodes_check(t);
	while (nodes_take_due(t, &d))
		assert_true(nodes_name_wrong(
			t, d.nodeid, (struct bytes){(uint8_t *)d.name, d.name_len}, ino(0)));
	assert_int_equal(kept(t), 0);
	assert_true(absent(t, 0, &due) && nodes_absent_due(t) && !nodes_absent_due(t));
	nodes_free(t);
}

/* A directory's node lives exactly as long as the kernel holds it; its id is its inode's number. */
static void test_lookups_and_forgets(void **state)
{
	struct nodes *t = nodes_new();
	struct inode_id is = INODE_ROOT;
	bool open = true;
	(void)state;

	uint64_t id = tell_as(t, NODES_ROOT, "a", 5, true);
	assert_int_equal(id, ids_ino(ino(5)));
	assert_int_equal(tell_as(t, NODES_ROOT, "b", 5, true), id);
	nodes_check(t);
	nodes_forget(t, id, 1);
	assert_true(nodes_inode(t, id, &is, &open) && inode_equal(is, ino(5)) && !open);
	nodes_forget(t, id, 1);
	assert_false(nodes_inode(t, id, &is, &open));
	assert_int_equal(kept(t), 0);
	assert_int_equal(tell_as(t, NODES_ROOT, "a", 5, true), id);
	nodes_forget(t, NODES_ROOT, 3);
	(void)known(t, NODES_ROOT);
	nodes_check(t);
	nodes_free(t);
}

/* Of files that lie there nothing is kept, and yet it is known what their ids stand for. */
static void test_files_cost_nothing(void **state)
{
	struct nodes *t = nodes_new();
	struct inode_id copy = {DERIVED_BIT | 9, UINT64_MAX - 3}, is;
	struct nodes_due due;
	struct known k;
	char name[16];
	(void)state;

	for (uint64_t n = 2; n < 5000; n++) {
		(void)snprintf(name, sizeof(name), "%u", (unsigned)n);
		k = known(t, tell(t, NODES_ROOT, name, n));
		assert_true(k.nodeid == ids_ino(ino(n)) && inode_equal(k.inode, ino(n)));
	}
	assert_int_equal(kept(t), 0);
	assert_false(nodes_get(t, 12345, &k));
	assert_false(nodes_name_inode(t, NODES_ROOT, bytes_text("77"), &is));
	assert_true(nodes_is_new(t, ids_ino(ino(77))));
	/* What changes is due once, and kept until it is taken. */
	assert_true(nodes_attr_due(t, ino(77)) && nodes_attr_due(t, ino(77)));
	nodes_check(t);
	assert_true(nodes_take_due(t, &due) && !due.is_name && !due.names);
	assert_int_equal(due.nodeid, ids_ino(ino(77)));
	assert_false(nodes_take_due(t, &due));
	nodes_forget(t, ids_ino(ino(77)), 4);
	assert_int_equal(kept(t), 0);
	/* A copy's id is a hash, to which its number does not lead back. */
	const struct nodes_place at = {NODES_ROOT, bytes_text("copy")};
	assert_int_equal(nodes_tell(t, &at, copy, false, &k), ERR_OK);
	assert_int_equal(kept(t), 2);
	assert_true(inode_equal(known(t, k.nodeid).inode, copy));
	nodes_forget(t, k.nodeid, 1);
	assert_int_equal(kept(t), 0);
	nodes_check(t);
	nodes_free(t);
}

/* A forgotten node with an open handle serves it until it is closed. */
static void test_handle_outlives_forget(void **state)
{
	struct nodes *t = nodes_new();
	(void)state;

	uint64_t id = tell(t, NODES_ROOT, "a", 5);
	struct handle *h = open_as(t, id, 9, true);
	nodes_forget(t, id, 1);
	assert_int_equal(state_of(t, id).file, 9);
	assert_int_equal(nodes_open_file(t, ino(5)), 9);
	nodes_close_handle(t, h);
	assert_int_equal(kept(t), 0);
	nodes_check(t);
	nodes_free(t);
}

/* A newer version gets a new node under the same name; every old name is due to be forgotten. */
static void test_a_new_version_is_a_new_node(void **state)
{
	struct nodes *t = nodes_new();
	struct nodes_due due;
	(void)state;

	uint64_t id = tell(t, NODES_ROOT, "a", 5);
	struct handle *h = open_as(t, id, 9, false);
	assert_false(nodes_detach(t, ino(5), 8)); /* that handle is none of its */
	assert_true(nodes_detach(t, ino(5), 9));
	assert_false(nodes_detach(t, ino(5), 9));
	assert_true(state_of(t, id).detached);
	assert_int_equal(state_of(t, id).file, 9);
	nodes_check(t);
	assert_true(nodes_take_due(t, &due) && !due.is_name && due.nodeid == id);
	assert_true(due.names && inode_equal(due.inode, ino(5)));
	assert_false(nodes_take_due(t, &due));
	uint64_t newer = tell(t, NODES_ROOT, "a", 5);
	assert_true(newer != id);
	assert_int_equal(nodes_open_file(t, ino(5)), 0);
	assert_false(nodes_name_wrong(t, NODES_ROOT, bytes_text("a"), ino(5)));
	nodes_close_handle(t, h);
	assert_true(state_of(t, id).detached); /* the kernel has it still */
	/* Of the newer one all is kept: its names are due when it becomes an old one. */
	tell(t, NODES_ROOT, "hard link", 5);
	h = open_as(t, newer, 10, false);
	assert_true(nodes_detach(t, ino(5), 10));
	for (int n = 0; n < 2; n++) {
		assert_true(nodes_take_due(t, &due) && due.is_name);
		assert_true(nodes_name_wrong(
			t, due.nodeid, (struct bytes){(uint8_t *)due.name, due.name_len}, ino(5)));
	}
	assert_true(nodes_take_due(t, &due) && !due.is_name && !due.names && due.nodeid == newer);
	nodes_close_handle(t, h);
	nodes_check(t);
	nodes_forget(t, newer, 2);
	nodes_forget(t, id, 7);
	assert_int_equal(kept(t), 0);
	assert_int_equal(tell(t, NODES_ROOT, "a", 5), id);
	nodes_free(t);
}

/* What the kernel does not know is never due, and what it knows is due once. */
static void test_due_is_exact(void **state)
{
	struct nodes *t = nodes_new();
	struct nodes_due due;
	(void)state;

	uint64_t dir = tell_as(t, NODES_ROOT, "d", 3, true);
	tell_as(t, dir, "f", 4, true);
	assert_false(nodes_attr_due(t, ino(99)));
	assert_false(nodes_name_due(t, ino(99), bytes_text("f"), false));
	assert_true(nodes_name_due(t, ino(3), bytes_text("unknown"), false));
	assert_true(nodes_take_due(t, &due) && !due.is_name && due.nodeid == dir);
	assert_false(nodes_take_due(t, &due));
	assert_true(nodes_name_due(t, ino(3), bytes_text("f"), false));
	assert_true(nodes_name_due(t, ino(3), bytes_text("f"), false));
	assert_true(nodes_take_due(t, &due) && due.is_name);
	assert_int_equal(due.nodeid, dir);
	assert_string_equal(due.name, "f");
	/* still the same inode there: the kernel is right */
	assert_false(nodes_name_wrong(t, due.nodeid, bytes_text("f"), ino(4)));
	assert_true(nodes_name_wrong(t, due.nodeid, bytes_text("f"), ino(5)));
	assert_true(nodes_take_due(t, &due) && !due.is_name);
	assert_false(nodes_take_due(t, &due));
	/* Where a plain file's name led is not kept: it must go, unless the kernel is told anew, or
	 * nothing was there. */
	tell(t, dir, "p", 6);
	assert_true(nodes_name_due(t, ino(3), bytes_text("p"), true));
	assert_true(nodes_take_due(t, &due) && !due.is_name);
	assert_false(nodes_take_due(t, &due));
	assert_true(nodes_name_due(t, ino(3), bytes_text("p"), false));
	nodes_check(t);
	assert_true(nodes_take_due(t, &due) && due.is_name);
	assert_true(nodes_name_wrong(t, dir, bytes_text("p"), ino(6)));
	assert_false(nodes_name_wrong(t, dir, bytes_text("p"), ino(6)));
	assert_true(nodes_name_due(t, ino(3), bytes_text("p"), false));
	tell(t, dir, "p", 7);
	assert_true(nodes_take_due(t, &due) && !due.is_name);
	assert_false(nodes_take_due(t, &due));
	nodes_check(t);
	nodes_free(t);
}

/* Names follow the kernel's own renames. */
static void test_names_move(void **state)
{
	struct nodes *t = nodes_new();
	struct inode_id i;
	(void)state;

	tell_as(t, NODES_ROOT, "a", 4, true);
	tell_as(t, NODES_ROOT, "b", 5, true);
	struct nodes_place a = {NODES_ROOT, bytes_text("a")}, b = {NODES_ROOT, bytes_text("b")};
	assert_false(nodes_name_moved(t, &a, &b, true));
	assert_true(nodes_name_inode(t, NODES_ROOT, b.name, &i) && i.op == 4);
	assert_true(nodes_name_inode(t, NODES_ROOT, a.name, &i) && i.op == 5);
	assert_false(nodes_name_moved(t, &a, &b, false));
	assert_false(nodes_name_inode(t, NODES_ROOT, a.name, &i));
	assert_true(nodes_name_inode(t, NODES_ROOT, b.name, &i) && i.op == 5);
	/* A plain file takes a directory's place, which is a plain name then. */
	tell(t, NODES_ROOT, "a", 6);
	assert_false(nodes_name_moved(t, &a, &b, true));
	assert_true(nodes_name_inode(t, NODES_ROOT, a.name, &i) && i.op == 5);
	assert_false(nodes_name_inode(t, NODES_ROOT, b.name, &i));
	nodes_check(t);
	nodes_free(t);
}

/* An answer that the kernel did not take leaves a name that must be forgotten. */
static void test_untold_name_is_due(void **state)
{
	struct nodes *t = nodes_new();
	struct nodes_due due;
	struct inode_id i;
	(void)state;

	nodes_untell(t, NODES_ROOT, bytes_text("a"), tell(t, NODES_ROOT, "a", 4));
	nodes_check(t);
	assert_true(nodes_name_inode(t, NODES_ROOT, bytes_text("a"), &i) && inode_none(i));
	assert_true(nodes_take_due(t, &due) && due.is_name);
	assert_true(nodes_name_wrong(t, due.nodeid, bytes_text("a"), ino(4)));
	assert_false(nodes_take_due(t, &due));
	nodes_check(t);
	nodes_free(t);
}

static bool keep(struct nodes *t, uint64_t id, struct dot version, bool write)
{
	struct nodes_opened o = {.version = version, .write = write, .own = 1};
	const struct known k = known(t, id);

	return nodes_keep_pages(t, &k, &o);
}

/* Pages are kept for the version that they are of, and for one that was written through them. */
static void test_pages(void **state)
{
	struct nodes *t = nodes_new();
	(void)state;

	uint64_t k = tell(t, NODES_ROOT, "a", 4);
	assert_false(keep(t, k, (struct dot){1, 1}, false));
	nodes_close_handle(t, open_as(t, k, 9, false)); /* and it is remembered */
	assert_int_equal(kept(t), 0);
	assert_true(keep(t, k, (struct dot){1, 1}, false));
	assert_false(keep(t, k, (struct dot){1, 2}, true));
	assert_true(keep(t, k, (struct dot){1, 2}, false)); /* not sealed yet */
	assert_true(keep(t, k, (struct dot){1, 3}, false)); /* sealed now */
	assert_false(keep(t, k, (struct dot){1, 4}, true)); /* nobody wrote that through k */
	assert_false(keep(t, k, (struct dot){2, 1}, true)); /* somebody else's */
	nodes_data_changed(t, ino(4));
	assert_false(keep(t, k, (struct dot){1, 5}, true));
	nodes_data_changed(t, ino(4)); /* what was written was undone, and the version is back */
	assert_false(keep(t, k, (struct dot){1, 5}, false));
	struct handle *writer = open_as(t, k, 9, true);
	assert_true(keep(t, k, (struct dot){3, 1}, false)); /* equal contents, or k were detached */
	nodes_close_handle(t, writer);
	nodes_free(t);
}

static size_t hand_over_bytes(struct nodes *t)
{
	struct wr state = {0};

	nodes_hand_over(t, &state);
	const size_t len = state.len;

	wr_fini(&state);
	return len;
}

/* Pages are kept as long as the kernel has the inode, and no memory is needed after that. */
static void test_pages_of_a_large_tree(void **state)
{
	enum { FIRST = 4, END = FIRST + 200000 };
	struct nodes *t = nodes_new();
	(void)state;

	(void)tell(t, NODES_ROOT, "a", FIRST);
	const size_t empty = hand_over_bytes(t);

	for (int pass = 0; pass < 2; pass++)
		for (uint64_t op = FIRST; op < END; op++) {
			const uint64_t k = tell(t, NODES_ROOT, "a", op);

			assert_int_equal(keep(t, k, (struct dot){1, op}, false), pass);
			nodes_close_handle(t, open_as(t, k, 9, false));
		}
	for (uint64_t op = FIRST; op < END; op++)
		nodes_forget(t, ids_ino(ino(op)), 2);
	assert_int_equal(hand_over_bytes(t), empty);

	/* No FORGET follows these changes, so only the latest are remembered. */
	for (uint64_t op = FIRST; op < END; op++)
		nodes_data_changed(t, ino(op));
	assert_false(nodes_size_told(t, ino(FIRST)));
	nodes_forget(t, ids_ino(ino(END - 1)), 1); /* a late one */
	assert_true(nodes_size_told(t, ino(END - 1)));
	nodes_free(t);
}

/* Random traffic keeps all invariants, and in the end nothing is left. */
static void test_random(void **state)
{
	enum { KINDS = 7, NAMES = 40, STEPS = 20000 };
	struct nodes *t = nodes_new();
	struct nodes_counts c;
	struct nodes_due due;
	struct handle *open[NAMES] = {0};
	static uint64_t held[STEPS];
	uint64_t count = 0;
	struct rng r;
	(void)state;

	rng_init(&r, (const uint8_t[32]){3});
	for (int step = 0; step < STEPS; step++) {
		uint64_t at = rng_below(&r, NAMES);
		char name[16];
		snprintf(name, sizeof(name), "n%d", (int)rng_below(&r, NAMES));
		switch (rng_below(&r, KINDS)) {
		case 0:
		case 1: /* the names' parents are nodes themselves */
			held[count] = tell_as(t, count ? held[rng_below(&r, count)] : NODES_ROOT,
					      name, 2 + at, at % 2);
			count++;
			break;
		case 2:
		case 3:
			if (count) {
				uint64_t k = rng_below(&r, count);
				nodes_forget(t, held[k], 1);
				held[k] = held[--count];
			}
			break;
		case 4:
			if (open[at]) {
				nodes_close_handle(t, open[at]);
				open[at] = NULL;
			} else if (count) {
				open[at] = open_as(t, held[rng_below(&r, count)], at + 1, false);
			}
			break;
		case 5:
			nodes_detach(t, ino(2 + at), rng_below(&r, NAMES) + 1);
			nodes_name_due(t, ino(2 + at), bytes_text(name), false);
			break;
		case 6:
			if (nodes_take_due(t, &due) && due.is_name)
				nodes_name_wrong(t, due.nodeid, bytes_text(due.name), ino(2 + at));
			break;
		}
		if (step % 100 == 0)
			nodes_check(t);
	}
	while (count)
		nodes_forget(t, held[--count], 1);
	for (int k = 0; k < NAMES; k++)
		if (open[k])
			nodes_close_handle(t, open[k]);
	while (nodes_take_due(t, &due))
		if (due.is_name)
			nodes_name_wrong(t, due.nodeid, bytes_text(due.name), ino(1));
	nodes_check(t);
	nodes_counts(t, &c);
	assert_int_equal(c.nodes, 1);
	assert_int_equal(c.names, 0);
	nodes_free(t);
}

/* A name may lead the kernel to a node that is nobody's; it goes as it came, and is due to go. */
static void test_stub(void **state)
{
	struct nodes *t = nodes_new();
	struct inode_id has = ino(1);
	struct nodes_due d;
	struct known k;
	uint64_t id;
	(void)state;

	uint64_t dir_id = tell_as(t, NODES_ROOT, "d", 2, true);
	tell(t, dir_id, "n", 3);
	assert_int_equal(nodes_tell_stub(t, dir_id, bytes_text("n"), &id), ERR_OK);
	nodes_check(t);
	assert_true(state_of(t, id).detached);
	assert_true(nodes_name_inode(t, dir_id, bytes_text("n"), &has));
	assert_true(inode_none(has));
	assert_int_equal(nodes_nodeid(t, ino(0)), 0);
	assert_false(nodes_name_wrong(t, dir_id, bytes_text("n"), ino(3))); /* it has no lifetime */
	nodes_forget(t, id, 1);
	assert_false(nodes_name_inode(t, dir_id, bytes_text("n"), &has));
	assert_false(nodes_get(t, id, &k));
	nodes_check(t);
	assert_int_equal(nodes_tell_stub(t, 999, bytes_text("n"), &id), ERR_STALE);
	assert_false(nodes_take_due(t, &d));
	nodes_free(t);
}

/* What is told without a lifetime is not wrong, until it is told for good. */
static void test_made_up(void **state)
{
	const struct nodes_place n = {NODES_ROOT, bytes_text("n")},
				 from = {NODES_ROOT, bytes_text("m")},
				 to = {NODES_ROOT, bytes_text("o")};
	struct nodes *t = nodes_new();
	struct inode_id has;
	struct known k;
	(void)state;

	for (int dir = 0; dir < 2; dir++) {
		assert_int_equal(nodes_tell_was(t, &n, ino(3), dir, &k), ERR_OK);
		assert_true(nodes_name_inode(t, NODES_ROOT, n.name, &has));
		assert_true(inode_equal(has, ino(3)));
		assert_false(nodes_name_wrong(t, NODES_ROOT, n.name, ino(4)));
		assert_int_equal(tell_as(t, NODES_ROOT, "n", 3, dir), k.nodeid);
		assert_true(nodes_name_wrong(t, NODES_ROOT, n.name, ino(4)) == dir);
		assert_int_equal(nodes_tell_was(t, &from, ino(3), dir, &k), ERR_OK);
		nodes_name_moved(t, &from, &to, false);
		assert_true(nodes_name_wrong(t, NODES_ROOT, to.name, ino(4)) == dir);
		nodes_check(t);
		nodes_forget(t, k.nodeid, 3);
		assert_int_equal(kept(t), 0);
	}
	nodes_free(t);
}

/* A directory removed here that comes back is another node, and what led to the old one is due. */
static void test_retire(void **state)
{
	struct nodes *t = nodes_new();
	struct nodes_due d;
	(void)state;

	uint64_t id = tell_as(t, NODES_ROOT, "d", 2, true);
	assert_int_equal(nodes_nodeid(t, ino(2)), id);
	assert_true(nodes_retire(t, ino(2)));
	nodes_check(t);
	assert_true(state_of(t, id).retired && state_of(t, id).detached);
	assert_int_equal(nodes_nodeid(t, ino(2)), 0);
	assert_false(nodes_retire(t, ino(2)));
	assert_true(nodes_take_due(t, &d));
	assert_true(d.is_name && d.nodeid == NODES_ROOT);
	uint64_t again = tell_as(t, NODES_ROOT, "d", 2, true);
	assert_true(again != id);
	assert_false(state_of(t, again).retired);
	assert_true(nodes_retire(t, INODE_ROOT)); /* cannot go */
	assert_int_equal(nodes_nodeid(t, INODE_ROOT), NODES_ROOT);
	nodes_check(t);
	nodes_free(t);
}

static void tell_many(struct nodes *t, uint64_t parent)
{
	for (uint64_t n = 100; n < 3000; n++) {
		char name[16];
		(void)snprintf(name, sizeof(name), "%u", (unsigned)n);
		(void)tell_as(t, parent, name, n, true);
	}
}

/* The next daemon's mirror is the same: ids, counts, versions, names, and handles by number. */
static void test_hand_over(void **state)
{
	struct nodes *t = nodes_new(), *next = nodes_new();
	struct numbers open, has;
	struct wr w = {0}, again = {0};
	struct nodes_counts was, is;
	struct inode_id i;
	struct handle *h[3];
	uint64_t stub, old, gone;
	struct known *dirs;
	(void)state;

	numbers_init(&open);
	numbers_init(&has);
	old = tell(t, NODES_ROOT, "a", 5);
	assert_false(keep(t, old, (struct dot){7, 3}, true)); /* asked before there is a handle */
	for (uint64_t n = 0; n < 3; n++) {
		h[n] = open_as(t, old, 70, n == 1);
		assert_int_equal(numbers_give(&open, h[n], &h[n]->number), ERR_OK);
	}
	assert_true(nodes_detach(t, ino(5), 70));
	assert_true(tell(t, NODES_ROOT, "a", 5) != old);
	gone = tell_as(t, NODES_ROOT, "d", 6, true);
	assert_true(nodes_retire(t, ino(6)));
	assert_int_equal(nodes_tell_stub(t, NODES_ROOT, bytes_text("s"), &stub), ERR_OK);
	nodes_untell(t, NODES_ROOT, bytes_text("b"), tell(t, NODES_ROOT, "b", 8));
	assert_false(keep(t, tell(t, NODES_ROOT, "closed", 9), (struct dot){7, 9}, false));
	tell_many(t, old); /* more than a first table has room for */
	nodes_hand_over(t, &w);
	struct rd r = rd_of(wr_view(&w));
	assert_int_equal(nodes_take_over(next, &r, &has), ERR_OK);
	assert_true(rd_done(&r));
	nodes_check(next);
	nodes_counts(t, &was);
	nodes_counts(next, &is);
	assert_int_equal(is.nodes, was.nodes);
	assert_int_equal(is.names, was.names);
	assert_int_equal(is.handles, 3);
	for (uint64_t n = 0; n < 3; n++) {
		const struct handle *same = numbers_get(&has, h[n]->number);
		assert_true(same->file == 70 && same->write == (n == 1) && same->is.nodeid == old);
	}
	assert_true(state_of(next, old).detached);
	assert_true(keep(next, old, (struct dot){7, 3}, false));
	assert_true(keep(next, ids_ino(ino(9)), (struct dot){7, 9}, false));
	assert_true(state_of(next, gone).retired);
	assert_true(state_of(next, stub).detached);
	assert_int_equal(nodes_nodeid(next, ino(5)), nodes_nodeid(t, ino(5)));
	assert_true(nodes_name_inode(next, NODES_ROOT, bytes_text("b"), &i) && inode_none(i));
	assert_true(nodes_name_inode(next, old, bytes_text("777"), &i) && i.op == 777);
	assert_int_equal(nodes_dirs(next, &dirs), 1);
	assert_int_equal(dirs->nodeid, NODES_ROOT);
	free(dirs);
	nodes_hand_over(next, &again);
	assert_int_equal(again.len, w.len);
	for (uint64_t n = 0; n < 3; n++) {
		nodes_close_handle(next, numbers_get(&has, h[n]->number));
		nodes_close_handle(t, h[n]);
	}
	wr_fini(&w);
	wr_fini(&again);
	numbers_fini(&open);
	numbers_fini(&has);
	nodes_free(t);
	nodes_free(next);
}

/* A number is one thing's until that ends; one that was put is not given out again. */
static void test_numbers(void **state)
{
	uint64_t a, b, c;
	int x, y, z;
	struct numbers n;
	(void)state;

	numbers_init(&n);
	assert_int_equal(numbers_put(&n, 0, &x), ERR_DAMAGED);
	assert_int_equal(numbers_put(&n, 200, &x), ERR_OK);
	assert_int_equal(numbers_put(&n, 200, &y), ERR_DAMAGED);
	assert_int_equal(numbers_give(&n, &y, &a), ERR_OK);
	assert_int_equal(numbers_give(&n, &z, &b), ERR_OK);
	assert_true(a && b && a != b && a != 200 && b != 200);
	assert_ptr_equal(numbers_get(&n, 200), &x);
	assert_ptr_equal(numbers_get(&n, a), &y);
	numbers_end(&n, a);
	numbers_end(&n, 200);
	assert_int_equal(numbers_give(&n, &x, &c), ERR_OK);
	assert_int_equal(c, 200);
	assert_int_equal(numbers_give(&n, &x, &c), ERR_OK);
	assert_int_equal(c, a);
	assert_ptr_equal(numbers_get(&n, b), &z);
	numbers_fini(&n);
}

/* A directory that the kernel had forgotten, and looks up while a change of it is due, is kept. */
static void test_looked_up_while_due(void **state)
{
	struct nodes *t = nodes_new();
	struct nodes_due due;
	(void)state;

	const uint64_t id = tell_as(t, NODES_ROOT, "d", 5, true);
	nodes_forget(t, id, 1);
	assert_true(nodes_attr_due(t, ino(5)));
	assert_int_equal(tell_as(t, NODES_ROOT, "d", 5, true), id);
	assert_true(nodes_take_due(t, &due));
	assert_int_equal(nodes_nodeid(t, ino(5)), id);
	nodes_check(t);
	nodes_forget(t, id, 1);
	assert_int_equal(kept(t), 0);
	nodes_free(t);
}

static void test_attributes_first(void **state)
{
	const struct nodes_place at = {NODES_ROOT, bytes_text("marker")};
	struct nodes *t = nodes_new();
	const uint64_t data = tell(t, NODES_ROOT, "data", 5);
	struct nodes_due d;
	bool due;
	(void)state;

	assert_true(nodes_tell_absent(t, &at, &due));
	assert_true(nodes_attr_due(t, ino(5)));
	nodes_attrs_first(t);
	assert_true(nodes_name_due(t, INODE_ROOT, at.name, true));
	assert_true(nodes_take_due(t, &d) && !d.is_name && d.nodeid == data);
	assert_true(nodes_take_due(t, &d) && d.is_name);
	assert_true(nodes_take_due(t, &d) && !d.is_name && d.nodeid == NODES_ROOT);
	nodes_check(t);
	nodes_free(t);
}

/* A database returns to an old version, and may leave it again. */
static void test_an_attached_node_is_not_followed(void **state)
{
	const struct nodes_file file = {ino(5), 1};
	struct nodes *t = nodes_new();
	struct handle *h = open_as(t, tell(t, NODES_ROOT, "db", 5), file.file, false);
	struct nodes_file taken;
	(void)state;

	for (int round = 0; round < 2; round++) {
		assert_true(nodes_detach(t, file.inode, file.file));
		assert_false(nodes_take_recheck(t, &taken));
		assert_true(nodes_recheck(t, NULL));
		nodes_attach(t, &file);
		assert_false(nodes_take_recheck(t, &taken));
		assert_false(nodes_recheck(t, NULL));
		nodes_check(t);
	}
	nodes_close_handle(t, h);
	nodes_free(t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_absent_names),
		cmocka_unit_test(test_lookups_and_forgets),
		cmocka_unit_test(test_files_cost_nothing),
		cmocka_unit_test(test_handle_outlives_forget),
		cmocka_unit_test(test_a_new_version_is_a_new_node),
		cmocka_unit_test(test_due_is_exact),
		cmocka_unit_test(test_looked_up_while_due),
		cmocka_unit_test(test_names_move),
		cmocka_unit_test(test_untold_name_is_due),
		cmocka_unit_test(test_pages),
		cmocka_unit_test(test_pages_of_a_large_tree),
		cmocka_unit_test(test_random),
		cmocka_unit_test(test_stub),
		cmocka_unit_test(test_made_up),
		cmocka_unit_test(test_retire),
		cmocka_unit_test(test_hand_over),
		cmocka_unit_test(test_numbers),
		cmocka_unit_test(test_attributes_first),
		cmocka_unit_test(test_an_attached_node_is_not_followed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
