// SPDX-License-Identifier: MIT
/* test_brake.c - a device that removes or rewrites too much at once is held until a member decides
 */
#include "brakefix.h"
#include "replica/db/schema.h"

static void b_rewrites(struct pair *p, unsigned from, unsigned to)
{
	struct shown s;
	char name[16];

	for (unsigned k = from; k < to; k++) {
		name_of(k, name);
		assert_int_equal(pair_lookup(&p->b, name, &s), ERR_OK);
		uint64_t f = pair_open(&p->b, s.id, true);
		assert_int_equal(pair_truncate(&p->b, f, 0), ERR_OK);
		assert_int_equal(pair_write(&p->b, f, 0, bytes_text("encrypted")), ERR_OK);
		assert_int_equal(pair_close(&p->b, f, true), ERR_OK);
		pair_run(p);
	}
}

/* Up to both limits everything goes through; what would pass them is held, and what is behind it;
 * the old tree is served; when a member accepts, both are one again. */
static void test_held_until_accepted(void **state)
{
	struct node_aside held[4];
	struct pair p;

	(void)state;
	for (int rewrite = 0; rewrite < 2; rewrite++) {
		void (*destroy)(struct pair *, unsigned, unsigned) =
			rewrite ? b_rewrites : b_removes;
		begin(&p);
		destroy(&p, 0, 12); /* 30 % of 40 */
		assert_int_equal(aside(&p.a, held), 0);
		pair_same(&p);
		destroy(&p, 12, FILES);
		assert_int_equal(aside(&p.a, held), 1);
		assert_int_equal(held[0].why, ASIDE_BRAKE);
		assert_int_equal(held[0].bundles, FILES - 12);
		assert_memory_equal(held[0].device.b, p.b.config.device.pub.b, 32);
		assert_true(held[0].since_ms > 0);
		assert_int_equal(pair_entries(&p.a), rewrite ? FILES : FILES - 12);
		assert_int_equal(aside(&p.b, held), 0);
		assert_int_equal(decide(&p.b, MEMBER_ACCEPT), ERR_NODATA);
		assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
		pair_run(&p);
		assert_int_equal(aside(&p.a, held), 0);
		assert_int_equal(pair_entries(&p.a), rewrite ? FILES : 0);
		pair_same(&p);
		pair_fini(&p);
	}
}

/* Bundles of s that the other has set aside, as far as s knows. */
static uint64_t aside_there(struct side *s)
{
	struct node_member m[4];
	uint64_t sum = 0;

	for (uint32_t k = 0, count = node_members(s->node, m, 4); k < count; k++)
		sum += m[k].aside;
	return sum;
}

static void half_a_minute(struct pair *p)
{
	for (int k = 0; k < 2; k++) {
		pair_wait(p, MINUTE / 4);
		pair_run(p);
	}
}

/* Whose change is held is told, also when nothing of it was applied since it was last heard; and no
 * longer than it is held. */
static void test_its_author_is_told(void **state)
{
	struct pair p;

	(void)state;
	for (int reject = 0; reject < 2; reject++) {
		begin(&p);
		b_removes(&p, 0, 12);
		half_a_minute(&p);
		assert_int_equal(aside_there(&p.b), 0);
		b_removes(&p, 12, 20);
		half_a_minute(&p);
		assert_int_equal(aside_there(&p.b), 8);
		assert_int_equal(aside_there(&p.a), 0);
		assert_int_equal(decide(&p.a, reject ? MEMBER_REJECT : MEMBER_ACCEPT), ERR_OK);
		pair_run(&p);
		half_a_minute(&p);
		assert_int_equal(aside_there(&p.b), 0);
		pair_fini(&p);
	}
}

/* Who has yet to publish something of its own acknowledges less of others, and holds nothing. */
static void test_a_busy_member_sets_nothing_aside(void **state)
{
	struct inode_id d;
	struct pair p;

	(void)state;
	begin(&p);
	p.a.hold_seals = true;
	(void)pair_put(&p.a, "large", bytes_text("takes its time"));
	assert_int_equal(pair_mkdir(&p.b, "one", &d), ERR_OK);
	pair_run(&p);
	half_a_minute(&p);
	assert_int_equal(aside_there(&p.b), 0);
	p.a.hold_seals = false;
	pair_seal_now(&p.a);
	pair_run(&p);
	half_a_minute(&p);
	assert_int_equal(aside_there(&p.b), 0);
	pair_same(&p);
	pair_fini(&p);
}

/* A member without a bundle of its own cannot show that it holds records back. */
static void test_a_first_write_is_no_quarantine(void **state)
{
	struct inode_id id;
	struct pair p;

	(void)state;
	for (int variant = 0; variant < 3; variant++) {
		const bool keeps = variant == 1, changes_roster = variant == 2;
		struct event keep = {.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}};

		begin(&p);
		if (keeps)
			assert_int_equal(pair_step(&p.b, &keep), ERR_OK);
		half_a_minute(&p);
		p.b.hold_seals = true;
		(void)pair_put(&p.b, "large", bytes_text("takes its time"));
		assert_int_equal(pair_mkdir(&p.a, "one", &id), ERR_OK);
		if (changes_roster) /* that acknowledgement cannot wait */
			pair_let_in(&p.a, pair_add(&p, "c"), ROLE_READER);
		pair_meet(&p.a, &p.b);
		pair_run(&p);
		half_a_minute(&p);
		if (!changes_roster)
			assert_int_equal(aside_there(&p.a), 0);
		p.b.hold_seals = false;
		pair_seal_now(&p.b);
		pair_run(&p);
		assert_int_equal(aside_there(&p.a), 0);
		pair_same(&p);
		pair_fini(&p);
	}
}

/* Rejected, it is undone where it was made, too; that device goes on in a new incarnation. */
static void test_rejected_everywhere(void **state)
{
	struct node_aside held[4];
	struct inode_id d;
	struct pair p;

	(void)state;
	begin(&p);
	b_removes(&p, 0, 30);
	assert_int_equal(pair_entries(&p.b), FILES - 30);
	assert_int_equal(decide(&p.a, MEMBER_REJECT), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.a), FILES - 12);
	pair_same(&p);
	assert_int_equal(aside(&p.a, held), 1);
	assert_int_equal(held[0].why, ASIDE_LIMIT);
	assert_int_equal(aside(&p.b, held), 1);
	assert_true(p.b.rebuilt > 0);
	assert_int_equal(pair_mkdir(&p.b, "after", &d), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.a), FILES - 12 + 1);
	pair_same(&p);
	/* Somebody thinks again: it is taken in all the same. */
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
	pair_run(&p);
	assert_int_equal(aside(&p.a, held), 0);
	assert_int_equal(aside(&p.b, held), 0);
	assert_int_equal(pair_entries(&p.a), FILES - 30 + 1);
	pair_same(&p);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_NODATA);
	pair_fini(&p);
}

static enum err mkdir_in(struct side *s, struct inode_id dir, const char *name,
			 struct inode_id *ret)
{
	struct event ev = {.kind = EV_MAKE,
			   .make = {.dir = dir,
				    .name = bytes_text(name),
				    .what = {.type = TYPE_DIR, .mode = 0755}}};
	enum err e = pair_step(s, &ev);

	*ret = e ? dir : ev.make.inode;
	return e;
}

static enum err move(struct side *s, struct inode_id from, struct inode_id to, unsigned flags)
{
	struct event ev = {.kind = EV_RENAME,
			   .rename = {from, to, bytes_text("e"), bytes_text("e"), flags}};

	return pair_step(s, &ev);
}

/* Programs nest directories up to the limit and no deeper, and others take all of that unasked. */
static void test_as_deep_as_may_be(void **state)
{
	struct inode_id at = INODE_ROOT, above = at, other;
	struct node_aside held[4];
	struct pair p;

	(void)state;
	begin(&p);
	p.b.hold_bundles = true; /* so that they are full ones */
	for (uint32_t k = 0; k < VIEW_DEPTH_MAX; k++) {
		above = at;
		assert_int_equal(mkdir_in(&p.b, at, "d", &at), ERR_OK);
	}
	assert_int_equal(mkdir_in(&p.b, at, "d", &other), ERR_NAMETOOLONG);
	assert_int_equal(mkdir_in(&p.b, INODE_ROOT, "e", &other), ERR_OK);
	assert_int_equal(move(&p.b, INODE_ROOT, at, 0), ERR_NAMETOOLONG);
	struct event file = {
		.kind = EV_MAKE,
		.make = {.dir = at, .name = bytes_text("e"), .what = {.type = TYPE_FIFO}}};
	assert_int_equal(pair_step(&p.b, &file), ERR_OK);
	assert_int_equal(move(&p.b, at, INODE_ROOT, LOCAL_EXCHANGE), ERR_NAMETOOLONG);
	assert_int_equal(move(&p.b, INODE_ROOT, above, 0), ERR_OK);
	p.b.hold_bundles = false;
	pair_bundle_now(&p.b, ERR_OK);
	pair_run(&p);
	assert_int_equal(aside(&p.a, held), 0);
	pair_same(&p);
	pair_fini(&p);
}

/* Programs make inodes up to the limit; of another device an eighth more is taken unasked. */
static void test_as_many_as_may_be(void **state)
{
	enum { MOST = 48 };
	struct node_aside held[4];
	struct inode_id d;
	struct pair p;
	char name[16];

	(void)state;
	begin(&p);
	p.a.config.inodes = MOST;
	pair_unlink(&p);
	pair_stop(&p.a);
	pair_start(&p.a);
	pair_link(&p);
	for (unsigned k = FILES + 1; k < MOST; k++) { /* one is the root */
		name_of(k, name);
		assert_int_equal(pair_mkdir(&p.a, name, &d), ERR_OK);
	}
	assert_int_equal(pair_mkdir(&p.a, "more", &d), ERR_NOSPC);
	for (unsigned k = MOST; k <= MOST + MOST / 8; k++) {
		assert_int_equal(aside(&p.a, held), 0);
		name_of(k, name);
		assert_int_equal(pair_mkdir(&p.b, name, &d), ERR_OK);
		pair_run(&p);
	}
	pair_unlink(&p);
	pair_stop(&p.a);
	pair_start(&p.a);
	assert_int_equal(aside(&p.a, held), 1);
	assert_int_equal(held[0].brake, BRAKE_FULL);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
	pair_link(&p);
	pair_run(&p);
	pair_same(&p);
	pair_fini(&p);
}

/* One operation of more records than a bundle may have is not held either. */
static void test_a_long_operation(void **state)
{
	static struct attr_value attrs[BUNDLE_RECORDS_STEP];
	static char keys[ARRAY_LEN(attrs)][16];
	struct event ev = {
		.kind = EV_MAKE,
		.make = {.dir = INODE_ROOT, .name = bytes_text("d"), .what = {.type = TYPE_DIR}}};
	struct node_aside held[4];
	struct pair p;

	(void)state;
	for (unsigned k = 0; k < ARRAY_LEN(attrs); k++) {
		snprintf(keys[k], sizeof(keys[k]), "user.%u", k);
		attrs[k] = (struct attr_value){.field = ATTR_XATTR,
					       .xattr = {bytes_text(keys[k]), bytes_text("v")}};
	}
	ev.make.what.attrs = attrs;
	ev.make.what.attrs_count = ARRAY_LEN(attrs);
	begin(&p);
	assert_int_equal(pair_step(&p.b, &ev), ERR_OK);
	pair_run(&p);
	assert_int_equal(aside(&p.a, held), 0);
	pair_same(&p);
	pair_fini(&p);
}

/* Who lets a mass change go on does not take in with it what was rejected before: that is asked for
 * by itself. */
static void test_accepted_after_a_rejection(void **state)
{
	struct node_aside held[4];
	struct pair p;

	(void)state;
	begin(&p);
	b_rewrites(&p, 0, 30);
	assert_int_equal(decide(&p.a, MEMBER_REJECT), ERR_OK);
	pair_run(&p);
	b_removes(&p, 0, FILES);
	assert_int_equal(aside(&p.a, held), 2);
	assert_int_equal(held[0].why, ASIDE_LIMIT);
	assert_int_equal(held[1].why, ASIDE_BRAKE);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
	pair_run(&p);
	pair_same(&p);
	assert_int_equal(pair_entries(&p.a), 0); /* no rejected edit keeps a file */
	assert_int_equal(aside(&p.a, held), 1);
	assert_int_equal(held[0].why, ASIDE_LIMIT);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
	pair_run(&p);
	pair_same(&p);
	assert_int_equal(pair_entries(&p.a), 30 - 12);
	assert_int_equal(aside(&p.a, held), 0);
	pair_fini(&p);
}

/* What a device wrote before it heard that it may write no more is set aside, until it is taken in:
 * that, and nothing that it writes later. */
static void test_set_aside_and_taken_in(void **state)
{
	struct node_aside held[4];
	struct event ev = {.kind = EV_ADMIT};
	struct inode_id d;
	struct pair p;
	char name[16];

	(void)state;
	pair_init(&p, ROLE_WRITER);
	for (unsigned k = 0; k < 3; k++) {
		name_of(k, name);
		(void)pair_put(&p.a, name, bytes_text(name));
	}
	pair_run(&p);
	p.b.deaf = true;
	ev.member.what = MEMBER_ROLE;
	ev.member.role = ROLE_READER;
	ev.member.subject = p.b.config.device.pub;
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_unlink_name(&p.b, "file00"), ERR_OK);
	(void)pair_put(&p.b, "of b", bytes_text("precious"));
	pair_run(&p);
	p.b.deaf = false;
	pair_unlink(&p);
	pair_forget(&p);
	pair_link(&p);
	pair_run(&p);
	pair_same(&p);
	assert_int_equal(pair_entries(&p.a), 3);
	assert_int_equal(aside(&p.a, held), 1);
	assert_int_equal(held[0].why, ASIDE_LIMIT);
	ev.member.what = MEMBER_ACCEPT;
	assert_int_equal(pair_step(&p.b, &ev), ERR_REFUSED); /* its own */
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
	pair_run(&p);
	pair_same(&p);
	assert_int_equal(pair_entries(&p.b), 3);
	assert_int_equal(aside(&p.a, held), 0);
	assert_int_equal(pair_mkdir(&p.b, "more", &d), ERR_ROFS);
	pair_fini(&p);
}

/* What is held stays so over a restart of whoever holds it, and over the loss of its index. */
static void test_held_over_a_restart(void **state)
{
	struct node_aside held[4];
	struct pair p;

	(void)state;
	begin(&p);
	b_removes(&p, 0, 20);
	pair_unlink(&p);
	pair_stop(&p.a);
	pair_start(&p.a);
	assert_int_equal(aside(&p.a, held), 1);
	assert_int_equal(held[0].bundles, 8);
	assert_int_equal(pair_entries(&p.a), FILES - 12);
	pair_link(&p);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.a), FILES - 12);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
	pair_run(&p);
	pair_same(&p);
	pair_fini(&p);
}

/*
 * A device is killed with records of what is held that it had not sent.  Its next incarnation sends
 * them; it comes after what is held, so it is held, too, and is accepted or rejected with it.
 */
static void test_held_over_a_crash_of_its_author(void **state)
{
	struct node_aside held[4];
	struct inode_id d;
	struct pair p;

	(void)state;
	for (int reject = 0; reject < 2; reject++) {
		begin(&p);
		b_removes(&p, 0, 20);
		p.b.hold_bundles = true; /* in the journal, and in no bundle */
		assert_int_equal(pair_mkdir(&p.b, "made", &d), ERR_OK);
		assert_int_equal(pair_rename(&p.b, "made", "called otherwise"), ERR_OK);
		pair_unlink(&p);
		pair_stop(&p.b);
		p.b.moved = true; /* what was left goes out in another incarnation */
		pair_start(&p.b);
		p.b.hold_bundles = false;
		pair_link(&p);
		pair_run(&p);
		assert_int_equal(pair_entries(&p.a), FILES - 12);
		assert_int_equal(pair_mkdir(&p.b, "after", &d), ERR_OK);
		pair_run(&p);
		assert_int_equal(pair_entries(&p.a), FILES - 12);
		assert_true(aside(&p.a, held) >= 2);
		assert_int_equal(decide(&p.a, reject ? MEMBER_REJECT : MEMBER_ACCEPT), ERR_OK);
		pair_run(&p);
		assert_int_equal(pair_entries(&p.a), reject ? FILES - 12 : FILES - 20 + 2);
		pair_same(&p);
		assert_int_equal(pair_mkdir(&p.b, "last", &d), ERR_OK);
		pair_run(&p);
		pair_same(&p);
		pair_fini(&p);
	}
}

/*
 * A device is killed around the time that what it did is rejected: its next life follows what is
 * accepted of the last one, whether it begins before the decision or before the tree is made again.
 */
static void test_rejected_and_killed(void **state)
{
	struct inode_id d;
	struct pair p;

	(void)state;
	for (int before = 0; before < 2; before++) {
		begin(&p);
		b_removes(&p, 0, 20);
		if (!before)
			assert_int_equal(decide(&p.a, MEMBER_REJECT), ERR_OK);
		while (!before && p.b.rebuilt == 0)
			assert_true(pair_run_one(&p));
		pair_unlink(&p);
		pair_stop(&p.b);
		pair_start(&p.b);
		pair_link(&p);
		pair_run(&p);
		if (before)
			assert_int_equal(decide(&p.a, MEMBER_REJECT), ERR_OK);
		pair_run(&p);
		assert_int_equal(pair_mkdir(&p.b, "after", &d), ERR_OK);
		pair_run(&p);
		assert_int_equal(pair_entries(&p.a), FILES - 12 + 1);
		pair_same(&p);
		pair_fini(&p);
	}
}

/* Return the size of the first file in the root whose name has a prefix, or 0. */
static uint64_t size_of_copy(struct side *s, const char *prefix)
{
	struct node_stat st;
	struct shown at;

	if (view_next(node_view(s->node), INODE_ROOT, bytes_text(prefix), &at) ||
	    at.name_len < strlen(prefix) || memcmp(at.name, prefix, strlen(prefix)) != 0)
		return 0;
	assert_int_equal(node_stat(s->node, at.id, 0, &st), ERR_OK);
	return st.size;
}

/* A program has a file open that came after what is rejected: what was written goes out, to be set
 * aside, and nobody has to wait for the program.  Its later writes become a conflict copy. */
static void test_rejected_and_still_open(void **state)
{
	struct inode_id draft, d;
	struct shown s;
	struct pair p;

	(void)state;
	begin(&p);
	b_removes(&p, 0, 20);
	assert_int_equal(pair_make(&p.b, "draft", &draft), ERR_OK);
	uint64_t f = pair_open(&p.b, draft, true);
	assert_int_equal(pair_write(&p.b, f, 0, bytes_text("one")), ERR_OK);
	assert_int_equal(decide(&p.a, MEMBER_REJECT), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_lookup(&p.b, "draft", &s), ERR_NOENT);
	pair_wait(&p, 5u * 1000 * 1000);
	pair_run(&p);
	assert_int_equal(pair_write(&p.b, f, 3, bytes_text("two")), ERR_OK);
	assert_int_equal(pair_mkdir(&p.b, "after", &d), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_close(&p.b, f, true), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.a), FILES - 12 + 2);
	assert_int_equal(size_of_copy(&p.a, "draft (conflict "), strlen("onetwo"));
	pair_same(&p);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_lookup(&p.a, "draft", &s), ERR_OK);
	pair_same(&p);
	pair_fini(&p);
}

/* A file is removed while a device that is rejected writes to it and seals a version: so that does
 * not bring it back.  The next version had seen no more of the removal than that one: when both are
 * taken in the file is there. */
static void test_rejected_removed_and_still_open(void **state)
{
	struct node_stat st;
	struct shown s;
	struct pair p;

	(void)state;
	begin(&p);
	b_removes(&p, 0, 20);
	assert_int_equal(pair_lookup(&p.b, "file30", &s), ERR_OK);
	uint64_t f = pair_open(&p.b, s.id, true);
	p.b.hold_seals = true;
	assert_int_equal(pair_write(&p.b, f, 0, bytes_text("edited, ")), ERR_OK);
	pair_wait(&p, 5u * 1000 * 1000);
	assert_int_equal(pair_write(&p.b, f, 8, bytes_text("and again")), ERR_OK);
	assert_int_equal(pair_unlink_name(&p.a, "file30"), ERR_OK);
	assert_int_equal(decide(&p.a, MEMBER_REJECT), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_lookup(&p.b, "file30", &s), ERR_NOENT);
	p.b.hold_seals = false;
	pair_seal_now(&p.b);
	assert_int_equal(pair_close(&p.b, f, true), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_lookup(&p.a, "file30", &s), ERR_NOENT);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_lookup(&p.a, "file30", &s), ERR_OK);
	assert_int_equal(node_stat(p.a.node, s.id, 0, &st), ERR_OK);
	assert_int_equal(st.size, 17);
	pair_same(&p);
	pair_fini(&p);
}

/*
 * What a device made itself a moment ago it may remove and rewrite as it likes: programs make files
 * for a moment by the thousand.
 */
static void test_own_new_files_do_not_count(void **state)
{
	struct node_aside held[4];
	struct pair p;
	char name[16];

	(void)state;
	begin(&p);
	for (unsigned k = FILES; k < 2 * FILES; k++) {
		name_of(k, name);
		(void)pair_put(&p.b, name, bytes_text(name));
		if (k % 2)
			assert_int_equal(pair_unlink_name(&p.b, name), ERR_OK);
		pair_run(&p);
	}
	b_rewrites(&p, FILES, FILES + 1);
	for (unsigned k = FILES + 2; k < 2 * FILES; k += 2)
		b_removes(&p, k, k + 1);
	assert_int_equal(aside(&p.a, held), 0);
	pair_same(&p);
	for (unsigned k = FILES; k < 2 * FILES; k++) { /* but when they have stood for a while */
		name_of(k, name);
		if (k % 2)
			(void)pair_put(&p.b, name, bytes_text(name));
	}
	pair_run(&p);
	pair_wait(&p, 11 * MINUTE);
	for (unsigned k = FILES; k < 2 * FILES; k++)
		if (k % 2)
			b_removes(&p, k, k + 1);
	assert_int_equal(aside(&p.a, held), 1);
	pair_fini(&p);
}

/* The same number over a long time is nobody's mass change; one file rewritten often is one. */
static void test_slowly_is_no_mass_change(void **state)
{
	struct node_aside held[4];
	struct pair p;

	(void)state;
	begin(&p);
	for (unsigned k = 0; k < FILES; k += 5) {
		b_removes(&p, k, k + 5);
		pair_wait(&p, 11 * MINUTE);
		pair_run(&p);
	}
	for (unsigned k = 0; k < 2; k++)
		assert_int_equal(aside(&p.a, held), 0);
	assert_int_equal(pair_entries(&p.a), 0);
	pair_fini(&p);
	begin(&p);
	for (unsigned k = 0; k < 30; k++)
		b_rewrites(&p, 3, 4);
	assert_int_equal(aside(&p.a, held), 0);
	pair_fini(&p);
}

/* A removes all there is, when it has stood for a while; B has a brake. */
static void a_removes_all(struct pair *p, enum role role_of_b)
{
	char name[16];

	pair_init(p, role_of_b);
	p->b.config.brake = (struct brake_limits){.percent = 30, .files = LIMIT};
	pair_unlink(p);
	pair_stop(&p->b);
	pair_start(&p->b);
	pair_link(p);
	for (unsigned k = 0; k < FILES; k++) {
		name_of(k, name);
		(void)pair_put(&p->a, name, bytes_text(name));
	}
	pair_run(p);
	pair_wait(p, 11 * MINUTE);
	for (unsigned k = 0; k < FILES; k++) {
		name_of(k, name);
		assert_int_equal(pair_unlink_name(&p->a, name), ERR_OK);
		pair_run(p);
	}
}

/* Who may not decide does not hold, or no longer: in a folder with one writer nobody could ever let
 * it go on. */
static void test_only_who_may_decide_holds(void **state)
{
	struct event ev = {.kind = EV_ADMIT};
	struct node_aside held[4];
	struct pair p;

	(void)state;
	a_removes_all(&p, ROLE_READER);
	assert_int_equal(aside(&p.b, held), 0);
	pair_same(&p);
	pair_fini(&p);
	a_removes_all(&p, ROLE_WRITER);
	assert_int_equal(aside(&p.b, held), 1);
	ev.member.what = MEMBER_ROLE;
	ev.member.role = ROLE_READER;
	ev.member.subject = p.b.config.device.pub;
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	pair_run(&p);
	assert_int_equal(aside(&p.b, held), 0);
	pair_same(&p);
	pair_fini(&p);
}

/* Without a brake nothing is held, and below the number nothing is, whatever its share. */
static void test_limits_are_both_needed(void **state)
{
	struct node_aside held[4];
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	p.a.config.brake = (struct brake_limits){.percent = 30, .files = LIMIT};
	pair_unlink(&p);
	pair_stop(&p.a);
	pair_start(&p.a);
	pair_link(&p);
	for (unsigned k = 0; k < LIMIT; k++) {
		char name[16];
		name_of(k, name);
		(void)pair_put(&p.a, name, bytes_text(name));
	}
	pair_run(&p);
	b_removes(&p, 0, LIMIT); /* all there is */
	assert_int_equal(aside(&p.a, held), 0);
	assert_int_equal(pair_entries(&p.a), 0);
	pair_fini(&p);
}

/* What one member has accepted is not held by another, that hears of both only then. */
static void test_accepted_for_all(void **state)
{
	struct node_aside at[4];
	char name[16];
	struct pair p;

	(void)state;
	begin(&p);
	struct side *c = pair_add(&p, "third");
	pair_let_in(&p.a, c, ROLE_WRITER);
	pair_unlink(&p);
	pair_stop(c);
	c->config.brake = p.a.config.brake;
	pair_start(c);
	for (unsigned k = 0; k < 20; k++) { /* in one bundle */
		name_of(k, name);
		assert_int_equal(pair_unlink_name(&p.b, name), ERR_OK);
	}
	pair_meet(&p.a, &p.b);
	pair_run(&p);
	assert_int_equal(aside(&p.a, at), 1);
	assert_int_equal(at[0].bundles, 1);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.a), FILES - 20);
	pair_meet(&p.a, c);
	pair_run(&p);
	assert_int_equal(aside(c, at), 0);
	assert_int_equal(c->rebuilt, 0);
	assert_int_equal(pair_entries(c), FILES - 20);
	pair_fini(&p);
}

/* An acceptance is of one device, and of what is set aside of it: without that there is none. */
static void test_accepted_alone(void **state)
{
	struct node_aside at[4];
	char name[16];
	struct pair p;

	(void)state;
	begin(&p);
	struct side *c = pair_add(&p, "third"), *by[] = {&p.b, c};
	pair_let_in(&p.a, c, ROLE_WRITER);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_NODATA);
	pair_unlink(&p);
	for (unsigned k = 0; k < FILES; k++) {
		name_of(k, name);
		assert_int_equal(pair_unlink_name(by[k % 2], name), ERR_OK);
	}
	for (unsigned k = 0; k < 2; k++) {
		pair_meet(&p.a, by[k]);
		pair_run(&p);
	}
	assert_int_equal(aside(&p.a, at), 2);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK); /* C, whom it met last */
	pair_run(&p);
	assert_int_equal(aside(&p.a, at), 1);
	assert_memory_equal(&at[0].device, &p.b.config.device.pub, sizeof(at[0].device));
	assert_int_equal(pair_entries(&p.a), FILES / 2);
	pair_fini(&p);
}

/* What is set aside is told by incarnation, each with its reason: the one that is held, and the one
 * that has seen it; as many as are asked for. */
static void test_what_is_set_aside(void **state)
{
	struct node_aside at[4];
	struct inode_id d;
	struct pair p;

	(void)state;
	begin(&p);
	struct side *c = pair_add(&p, "third");
	pair_let_in(&p.a, c, ROLE_WRITER);
	pair_meet(&p.b, c);
	pair_run(&p);
	b_removes(&p, 0, 20);
	assert_int_equal(pair_mkdir(c, "one", &d), ERR_OK);
	assert_int_equal(pair_mkdir(c, "two", &d), ERR_OK);
	pair_meet(&p.a, c);
	pair_run(&p);
	assert_int_equal(aside(&p.a, at), 2);
	assert_int_equal(at[0].why, ASIDE_BRAKE);
	assert_memory_equal(&at[0].device, &p.b.config.device.pub, sizeof(at[0].device));
	assert_true(at[0].since_ms > 0);
	assert_int_equal(at[0].bundles, 20 - 12);
	assert_int_equal(at[1].why, ASIDE_CAUSES);
	assert_memory_equal(&at[1].device, &c->config.device.pub, sizeof(at[1].device));
	assert_int_equal(at[1].since_ms, 0);
	assert_true(at[1].bundles >= 1 && at[1].bytes > 100 * at[1].bundles);
	struct node_aside first[2] = {0};
	assert_int_equal(node_aside(p.a.node, first, 1), 1);
	assert_memory_equal(&first[0], &at[0], sizeof(at[0]));
	assert_int_equal(first[1].inc, 0);
	assert_int_equal(node_aside(p.a.node, first, 0), 0);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_held_until_accepted),
		cmocka_unit_test(test_its_author_is_told),
		cmocka_unit_test(test_a_busy_member_sets_nothing_aside),
		cmocka_unit_test(test_a_first_write_is_no_quarantine),
		cmocka_unit_test(test_what_is_set_aside),
		cmocka_unit_test(test_accepted_for_all),
		cmocka_unit_test(test_accepted_alone),
		cmocka_unit_test(test_rejected_everywhere),
		cmocka_unit_test(test_as_deep_as_may_be),
		cmocka_unit_test(test_as_many_as_may_be),
		cmocka_unit_test(test_a_long_operation),
		cmocka_unit_test(test_accepted_after_a_rejection),
		cmocka_unit_test(test_set_aside_and_taken_in),
		cmocka_unit_test(test_held_over_a_restart),
		cmocka_unit_test(test_held_over_a_crash_of_its_author),
		cmocka_unit_test(test_rejected_and_killed),
		cmocka_unit_test(test_rejected_and_still_open),
		cmocka_unit_test(test_rejected_removed_and_still_open),
		cmocka_unit_test(test_own_new_files_do_not_count),
		cmocka_unit_test(test_slowly_is_no_mass_change),
		cmocka_unit_test(test_only_who_may_decide_holds),
		cmocka_unit_test(test_limits_are_both_needed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
