// SPDX-License-Identifier: MIT
/* test_content_replay.c - what was written comes back from the journal, and nothing else does */
#include "fake_suite.h"
#include "pair_steps.h"
#include "replica/content/work.h"
#include "replica/node_impl.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define TEXT(s) bytes_text(s)
#define STAGES_MAX 32

struct stage { /* what a file was after so many frames */
	uint32_t frames;
	uint64_t size, works, unsealed;
	int64_t mtime_ns;
};
struct story {
	struct pair p;
	struct inode_id file;
	struct stage at[STAGES_MAX];
	uint32_t count;
};

static void look(struct node *n, struct inode_id i, struct stage *ret)
{
	struct node_counts c;
	struct node_stat st;

	assert_int_equal(node_stat(n, i, 0, &st), ERR_OK);
	node_counts(n, &c);
	ret->size = st.size;
	ret->mtime_ns = st.mtime_ns;
	ret->works = c.works;
	ret->unsealed = c.bytes_unsealed;
}

static void note(struct story *s)
{
	assert_true(s->count < STAGES_MAX);
	struct stage *at = &s->at[s->count++];
	at->frames = s->p.a.frames_count;
	look(s->p.a.node, s->file, at);
	pair_wait(&s->p, 1000);
}

static void touch(struct story *s, uint64_t file, int64_t mtime_ns)
{
	struct event ev = {.kind = EV_SETATTR};

	ev.setattr.inode = s->file;
	ev.setattr.file = file;
	ev.setattr.set_mtime = true;
	ev.setattr.mtime_ns = mtime_ns;
	assert_int_equal(pair_step(&s->p.a, &ev), ERR_OK);
	note(s);
}

/* A file that is written, touched, cut, written again while the version is sealed, and more. */
static void tell(struct story *s)
{
	static const uint8_t chunk[2000] = {1}; /* too much for a record: a piece of its own */
	struct side *a = &s->p.a;
	struct inode_id gone;

	memset(s, 0, sizeof(*s));
	pair_init(&s->p, ROLE_NONE);
	a->watch = a->hold_seals = true;
	assert_int_equal(pair_make(a, "f", &s->file), ERR_OK);
	uint64_t f = pair_open(a, s->file, true);
	assert_int_equal(pair_write(a, f, 0, TEXT("0123456789")), ERR_OK);
	note(s);
	assert_int_equal(pair_truncate(a, f, 4), ERR_OK);
	note(s);
	assert_int_equal(pair_truncate(a, f, 6), ERR_OK);
	note(s);
	touch(s, f, 1111);
	assert_int_equal(pair_close(a, f, true), ERR_OK);
	assert_int_equal(a->works_count, 1);
	note(s);
	touch(s, 0, 2222); /* on the version that is being sealed */
	f = pair_open(a, s->file, true);
	assert_int_equal(pair_write(a, f, 20, (struct bytes){chunk, sizeof(chunk)}), ERR_OK);
	note(s);
	touch(s, f, 3333);
	pair_seal_now(a);
	note(s);
	assert_int_equal(pair_close(a, f, true), ERR_OK);
	note(s);
	pair_seal_now(a);
	note(s);
	assert_int_equal(pair_make(a, "gone", &gone), ERR_OK);
	f = pair_open(a, gone, true);
	assert_int_equal(pair_write(a, f, 0, TEXT("nobody's")), ERR_OK);
	assert_int_equal(pair_unlink_name(a, "gone"), ERR_OK);
	note(s);
	assert_int_equal(pair_close(a, f, true), ERR_OK);
	note(s);
	assert_int_equal(s->at[s->count - 1].works, 0);
	assert_int_equal(s->at[s->count - 1].unsealed, 0);
}

static void same(const struct stage *got, const struct stage *want)
{
	assert_int_equal(got->size, want->size);
	assert_int_equal(got->mtime_ns, want->mtime_ns);
	assert_int_equal(got->works, want->works);
	assert_int_equal(got->unsealed, want->unsealed);
}

/* After any of the steps the journal alone, and the rows of an earlier moment with the rest of the
 * journal, tell the size, the time, and what is unsealed. */
static void test_a_journal_tells_what_was_written(void **state)
{
	static struct story s;

	(void)state;
	tell(&s);
	for (uint32_t k = 0; k < s.count; k++) {
		for (uint32_t from = 0; from <= k; from++) {
			struct kv *kv =
				from ? pair_rows_copy(s.p.a.frames[s.at[from - 1].frames - 1].rows)
				     : kv_new_map();
			uint32_t first = from ? s.at[from - 1].frames : 0;
			struct node *n = pair_replay(&s.p.a, first, s.at[k].frames, kv);
			struct stage got = {0};
			look(n, s.file, &got);
			same(&got, &s.at[k]);
			/* Nobody has it open: it is in use only while something is unsealed. */
			assert_true(got.works || !content_busy(n->content, s.file));
			node_free(n);
			kv_free_map(kv);
		}
	}
	pair_fini(&s.p);
}

/* The entry of that kind in frames [0, count), the last one; its body. */
static struct bytes find_entry(struct side *s, uint32_t count, enum journal_kind kind)
{
	struct bytes found = {NULL, 0};

	for (uint32_t k = 0; k < count; k++) {
		struct rd r =
			rd_of((struct bytes){s->journal.at + s->frames[k].at, s->frames[k].len});
		while (rd_left(&r)) {
			uint8_t is = rd_u8(&r);
			struct bytes body = rd_bytes(&r, rd_u32(&r));
			assert_false(r.bad);
			if (is == (uint8_t)kind)
				found = body;
		}
	}
	return found;
}

static enum err replay_entry(struct side *s, uint32_t count, uint8_t kind, struct bytes body)
{
	struct wr frame = {0};
	struct kv *kv = kv_new_map();
	struct node *n = pair_replay(s, 0, count, kv);

	wr_u8(&frame, kind);
	wr_u32(&frame, (uint32_t)body.len);
	wr_bytes(&frame, body);
	enum err e = node_replay(n, s->journal.len, wr_view(&frame), pair_replay_open, s);
	node_free(n);
	kv_free_map(kv);
	wr_fini(&frame);
	return e;
}

/* An entry that does not fit what stands there is damage: cut short, too long, of a work that is
 * not there, a second time, or out of its order. */
static void test_entries_that_do_not_fit(void **state)
{
	static const enum journal_kind kinds[] = {J_WRITE,  J_TRUNCATE, J_TOUCH, J_CUT,
						  J_SEALED, J_DISCARD,  J_WORK};
	static struct story s;
	struct wr body = {0};

	(void)state;
	tell(&s);
	struct side *a = &s.p.a;
	for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
		struct bytes good = find_entry(a, a->frames_count, kinds[k]);
		uint32_t before = a->frames_count; /* frames before the one with that entry */
		assert_true(good.len > 0);
		while (find_entry(a, before, kinds[k]).at == good.at)
			before--;
		for (size_t len = 0; len <= good.len + 1; len++) {
			wr_reset(&body);
			wr_bytes(&body, (struct bytes){good.at, MIN(len, good.len)});
			if (len > good.len)
				wr_u8(&body, 0);
			/* Stores of before have writes without a sum. */
			bool older = kinds[k] == J_WRITE && len + 8 == good.len;
			enum err want = len == good.len || older ? ERR_OK : ERR_DAMAGED;
			assert_int_equal(replay_entry(a, before, (uint8_t)kinds[k], wr_view(&body)),
					 want);
		}
		/* Its work is no more. */
		if (kinds[k] != J_WORK)
			assert_int_equal(replay_entry(a, a->frames_count, (uint8_t)kinds[k], good),
					 ERR_DAMAGED);
	}
	wr_fini(&body);
	pair_fini(&s.p);
}

static uint32_t frames_at(const struct story *s, uint32_t stage)
{
	return s->at[stage].frames;
}

/* A work is written while it is active, cut once, sealed once it is cut; a file has one of each. */
static void test_the_order_of_a_work(void **state)
{
	static struct story s;
	enum { WRITTEN = 3, CUT = 4, OVER = 6, SEALED = 8 }; /* stages of tell() */

	(void)state;
	tell(&s);
	struct side *a = &s.p.a;
	struct bytes first = find_entry(a, frames_at(&s, WRITTEN), J_WORK);
	struct bytes write = find_entry(a, frames_at(&s, WRITTEN), J_WRITE);
	struct bytes truncate = find_entry(a, frames_at(&s, WRITTEN), J_TRUNCATE);
	struct bytes cut = find_entry(a, frames_at(&s, CUT), J_CUT);
	struct bytes sealed = find_entry(a, frames_at(&s, SEALED), J_SEALED);
	struct bytes drop = {write.at, 8}; /* the number alone */

	assert_int_equal(replay_entry(a, frames_at(&s, WRITTEN), J_WORK, first), ERR_DAMAGED);
	assert_int_equal(replay_entry(a, frames_at(&s, WRITTEN), J_SEALED, sealed), ERR_DAMAGED);
	assert_int_equal(replay_entry(a, frames_at(&s, WRITTEN), J_DISCARD, drop), ERR_OK);
	assert_int_equal(replay_entry(a, frames_at(&s, WRITTEN), J_CUT, cut), ERR_OK);
	assert_int_equal(replay_entry(a, frames_at(&s, WRITTEN), J_UNCUT, drop), ERR_DAMAGED);
	struct wr other = {0}; /* a work of the same file that there is not */
	struct rd number = {.at = cut.at, .end = cut.at + 8};
	wr_u64(&other, rd_u64(&number) + 1024);
	wr_bytes(&other, (struct bytes){cut.at + 8, cut.len - 8});
	assert_int_equal(replay_entry(a, frames_at(&s, WRITTEN), J_CUT, wr_view(&other)),
			 ERR_DAMAGED);
	wr_fini(&other);
	assert_int_equal(replay_entry(a, frames_at(&s, CUT), J_CUT, cut), ERR_DAMAGED);
	assert_int_equal(replay_entry(a, frames_at(&s, CUT), J_WRITE, write), ERR_DAMAGED);
	assert_int_equal(replay_entry(a, frames_at(&s, CUT), J_TRUNCATE, truncate), ERR_DAMAGED);
	assert_int_equal(replay_entry(a, frames_at(&s, CUT), J_DISCARD, drop), ERR_DAMAGED);
	assert_int_equal(replay_entry(a, frames_at(&s, CUT), J_SEALED, sealed), ERR_OK);
	/* After a crash it gets a dot of the next life, whatever was written meanwhile. */
	wr_bytes(&other, cut);
	other.at[8] ^= 1;
	assert_int_equal(replay_entry(a, frames_at(&s, CUT), J_CUT, wr_view(&other)), ERR_OK);
	assert_int_equal(replay_entry(a, frames_at(&s, OVER), J_CUT, wr_view(&other)), ERR_OK);
	wr_fini(&other);
	/* One is sealed and another written: neither can be cut now. */
	struct bytes over = find_entry(a, frames_at(&s, OVER), J_WORK);
	struct wr second = {0};
	wr_bytes(&second, (struct bytes){over.at, 8});
	wr_bytes(&second, (struct bytes){cut.at + 8, cut.len - 8});
	assert_int_equal(replay_entry(a, frames_at(&s, OVER), J_CUT, cut), ERR_DAMAGED);
	assert_int_equal(replay_entry(a, frames_at(&s, OVER), J_CUT, wr_view(&second)),
			 ERR_DAMAGED);
	assert_int_equal(replay_entry(a, frames_at(&s, SEALED), J_CUT, wr_view(&second)), ERR_OK);
	wr_reset(&second); /* another work over the same one */
	wr_u64(&second, 1024 * 1024);
	wr_bytes(&second, (struct bytes){over.at + 8, over.len - 8});
	assert_int_equal(replay_entry(a, frames_at(&s, OVER), J_WORK, wr_view(&second)),
			 ERR_DAMAGED);
	assert_int_equal(replay_entry(a, frames_at(&s, CUT), J_WORK, wr_view(&second)), ERR_OK);
	wr_fini(&second);
	pair_fini(&s.p);
}

/* Works are numbered one after another, however often a device stops with versions unsealed. */
static void test_numbers_go_on(void **state)
{
	struct pair p;
	char name[] = "f0";

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	for (uint32_t k = 0; k < 9; k++) {
		name[1] = (char)('0' + k);
		pair_put(&p.a, name, TEXT("text"));
		pair_stop(&p.a);
		pair_start(&p.a);
		assert_int_equal(p.a.works_count, k + 1); /* asked for again */
		for (uint32_t n = 0; n < p.a.works_count; n++)
			assert_true(p.a.works[n] / 1024 >= 1 && p.a.works[n] / 1024 <= k + 1);
	}
	pair_seal_now(&p.a);
	assert_int_equal(p.a.works_count, 0);
	pair_fini(&p);
}

/*
 * Another device removes a file that a program here holds open, or saves over it: what is written
 * then has not seen that, and stays, also if the power fails at once and however late it comes.
 * What a program here removes itself is gone, whatever is written to it, and so is what nobody
 * writes to.
 */
static void test_held_while_others_remove_it(void **state)
{
	enum { REMOVED, SAVED_OVER, CRASHED, LATE, NOT_WRITTEN, REMOVED_HERE, BY_BOTH, HOWS };

	(void)state;
	for (int how = 0; how < HOWS; how++) {
		struct pair p;
		struct shown at;
		struct inode_id i = pair_steps_share(&p, "f", TEXT("base"));
		uint64_t f = pair_open(&p.a, i, true);
		if (how == BY_BOTH)
			pair_unlink(&p);
		if (how == REMOVED_HERE || how == BY_BOTH)
			assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
		if (how == SAVED_OVER) {
			(void)pair_put(&p.b, "f~", TEXT("theirs"));
			assert_int_equal(pair_rename(&p.b, "f~", "f"), ERR_OK);
		} else if (how != REMOVED_HERE) {
			assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
		}
		if (how == BY_BOTH)
			pair_link(&p);
		pair_run(&p);
		assert_int_equal(pair_entries(&p.a), how == SAVED_OVER);
		for (int k = 0; k < 10 && how == LATE; k++) {
			pair_wait(&p, 60u * 1000 * 1000);
			pair_run(&p);
		}
		struct view_attr known; /* it is not forgotten while somebody may write to it */
		assert_int_equal(view_stat(node_view(p.b.node), i, &known), ERR_OK);
		if (how != NOT_WRITTEN)
			assert_int_equal(pair_write(&p.a, f, 0, TEXT("mine")), ERR_OK);
		if (how == CRASHED) {
			pair_unlink(&p);
			pair_stop(&p.a);
			pair_start(&p.a);
			pair_link(&p);
		} else {
			assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
		}
		pair_run(&p);
		const bool stays = how < NOT_WRITTEN;
		assert_int_equal(pair_entries(&p.b), stays + (how == SAVED_OVER));
		if (stays) {
			struct wr got = {0};
			assert_int_equal(view_find(node_view(p.b.node), i, &at), ERR_OK);
			uint64_t g = pair_open(&p.b, i, false);
			assert_int_equal(pair_read(&p.b, g, 0, 100, 0, &got), ERR_OK);
			assert_true(bytes_equal(wr_view(&got), TEXT("mine")));
			wr_fini(&got);
		}
		pair_same(&p);
		pair_fini(&p);
	}
}

/* Who can only read a file that others have removed does not keep them from forgetting it, so it
 * can be opened for writing no more: what is written would be lost.  One removed here can, as ever.
 */
static void test_read_while_others_remove_it(void **state)
{
	enum { BY_OTHERS, HERE, CLOSED_BY_ITS_WRITER, HOWS };

	(void)state;
	for (int how = 0; how < HOWS; how++) {
		struct event open = {.kind = EV_OPEN}, cut = {.kind = EV_TRUNCATE};
		struct wr got = {0};
		struct pair p;
		struct inode_id i = pair_steps_share(&p, "f", TEXT("base"));
		uint64_t f = pair_open(&p.a, i, false), writer = 0;
		if (how == CLOSED_BY_ITS_WRITER)
			writer = pair_open(&p.a, i, true);
		assert_int_equal(pair_unlink_name(how == HERE ? &p.a : &p.b, "f"), ERR_OK);
		pair_run(&p);
		if (how == CLOSED_BY_ITS_WRITER)
			assert_int_equal(pair_close(&p.a, writer, true), ERR_OK);
		open.open.inode = cut.truncate.inode = i;
		open.open.write = true;
		const enum err want = how == HERE ? ERR_OK : ERR_STALE;
		assert_int_equal(pair_step(&p.a, &cut), want);
		assert_int_equal(pair_step(&p.a, &open), want);
		if (how != HERE) {
			assert_int_equal(pair_read(&p.a, f, 0, 100, 0, &got), ERR_OK);
			assert_true(bytes_equal(wr_view(&got), TEXT("base")));
		}
		wr_fini(&got);
		pair_run(&p);
		pair_same(&p);
		pair_fini(&p);
	}
}

static void expect(struct side *s, struct inode_id i, struct bytes want)
{
	auto_wr got = {0};

	assert_int_equal(pair_read(s, pair_open(s, i, false), 0, 100, 0, &got), ERR_OK);
	assert_true(bytes_equal(wr_view(&got), want));
}

/* A damaged version and what is written over it become one, also for a start.  It goes when its
 * file is removed here, and stays when others do that. */
static void test_a_damaged_version(void **state)
{
	enum { MENDED, REMOVED_HERE, BY_OTHERS, HOWS };

	(void)state;
	for (int k = 0; k < 2 * HOWS; k++) {
		const int how = k % HOWS;
		struct pair p;
		const struct inode_id i = pair_steps_share(&p, "f", TEXT("0123456789"));
		p.a.hold_seals = true;
		pair_edit(&p.a, "f", TEXT("a?c"));
		const uint64_t f = pair_open(&p.a, i, true);
		assert_int_equal(pair_write(&p.a, f, 1, TEXT("b")), ERR_OK);
		assert_int_equal(pair_truncate(&p.a, f, 5), ERR_OK);
		assert_int_equal(pair_truncate(&p.a, f, 6), ERR_OK);
		assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
		if (how != MENDED)
			assert_int_equal(pair_unlink_name(how == BY_OTHERS ? &p.b : &p.a, "f"),
					 ERR_OK);
		pair_run(&p);
		pair_seal_fails(&p.a, ERR_DAMAGED);
		if (k >= HOWS) {
			pair_unlink(&p);
			pair_stop(&p.a);
			pair_start(&p.a);
			pair_link(&p);
		}
		struct node_counts c;
		node_counts(p.a.node, &c);
		assert_int_equal(c.works, how == BY_OTHERS ? 2 : how == MENDED);
		p.a.hold_seals = false;
		pair_seal_now(&p.a);
		pair_wait(&p, CONTENT_RETRY_USEC);
		pair_run(&p);
		assert_int_equal(pair_entries(&p.b), how != REMOVED_HERE);
		if (how != REMOVED_HERE)
			expect(&p.b, i, (struct bytes){(const uint8_t *)"abc34", 6});
		pair_same(&p);
		pair_fini(&p);
	}
}

/* A tick that comes at once neither discards a new file without a name nor seals an empty one. */
static void test_made_and_opened(void **state)
{
	(void)state;
	for (int unnamed = 0; unnamed < 2; unnamed++) {
		struct event ev = {.kind = EV_MAKE, .make = {.dir = INODE_ROOT, .name = TEXT("f")}};
		struct pair p;
		pair_init(&p, ROLE_WRITER);
		(void)pair_put(&p.a, "earlier", TEXT("has asked for a tick"));
		pair_wait(&p, CONTENT_QUIET_USEC - 1);
		ev.make.what = (struct make){.type = TYPE_FILE, .mode = 0600, .unnamed = unnamed};
		ev.make.open = ev.make.write = true;
		assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
		pair_wait(&p, 1);
		pair_run(&p);
		assert_int_equal(pair_entries(&p.b), 1);
		assert_int_equal(pair_write(&p.a, ev.make.file, 0, TEXT("new")), ERR_OK);
		expect(&p.a, ev.make.inode, TEXT("new"));
		pair_fini(&p);
	}
}

static void test_thousands_share_their_ticks(void **state)
{
	struct event ev = {.kind = EV_MAKE, .make = {.dir = INODE_ROOT, .name = TEXT("f")}};
	unsigned ticks = 0;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	ev.make.what = (struct make){.type = TYPE_FILE, .mode = 0600, .unnamed = true};
	ev.make.open = ev.make.write = true;
	for (int k = 0; k < 2000; k++, p.now += 100)
		assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	for (uint64_t due; (due = content_deadline(p.a.node->content)) != UINT64_MAX;) {
		assert_true(++ticks < 10);
		pair_wait(&p, due - p.now);
	}
	pair_fini(&p);
}

/* Kill a device, and start it from its current rows. */
static void restart_from_rows(struct side *s)
{
	struct kv *rows = pair_rows_copy(s->kv);

	pair_stop(s);
	s->config.seed[8]++;
	s->kv = rows;
	s->node = pair_replay(s, s->frames_count, s->frames_count, rows);
	assert_int_equal(pair_step(s, &(struct event){.kind = EV_START}), ERR_OK);
}

static void meet(struct side *x, struct side *y)
{
	pair_meet(x, y);
	pair_run(x->pair);
}

/* Make B the only other device that has the file "theirs" of a third one. */
static struct inode_id receive_from(struct side *c)
{
	const struct inode_id theirs = pair_put(c, "theirs", TEXT("base"));

	meet(c, &c->pair->b);
	pair_unlink(c->pair);
	return theirs;
}

static struct side *add_writer(struct pair *p)
{
	struct side *c = pair_add(p, "c");

	pair_let_in(&p->a, c, ROLE_WRITER);
	pair_run(p);
	meet(&p->a, &p->b);
	pair_unlink(p);
	return c;
}

/* Have A revoke a device, and tell B. */
static void revoke_writer(struct side *c)
{
	pair_steps_admit(&c->pair->a, MEMBER_REMOVE, c);
	meet(&c->pair->a, &c->pair->b);
	pair_unlink(c->pair);
}

/* A bundle arrives between the first write and the commit, and its author is revoked before the
 * draft is ingested.  The bundle stays accepted after a crash. */
static void test_committed_draft_keeps_bundles_accepted(void **state)
{
	(void)state;
	for (int from_rows = 0; from_rows < 2; from_rows++) {
		struct inode_id mine;
		struct shown at;
		struct pair p;

		pair_init(&p, ROLE_WRITER);
		struct side *c = add_writer(&p);

		assert_int_equal(pair_make(&p.b, "mine", &mine), ERR_OK);
		const uint64_t f = pair_open(&p.b, mine, true);

		assert_int_equal(pair_write(&p.b, f, 0, TEXT("mine")), ERR_OK);
		(void)receive_from(c);
		p.b.hold_seals = true;
		assert_int_equal(pair_close(&p.b, f, true), ERR_OK);
		revoke_writer(c);
		assert_int_equal(pair_lookup(&p.b, "theirs", &at), ERR_OK);
		if (from_rows) {
			restart_from_rows(&p.b);
		} else {
			pair_stop(&p.b);
			pair_start(&p.b);
		}
		assert_int_equal(content_works(p.b.node->content), 1);
		assert_int_equal(pair_lookup(&p.b, "theirs", &at), ERR_OK);
		pair_fini(&p);
	}
}

/* Return true if a file in the root holds these bytes. */
static bool shows_contents(struct side *s, struct bytes contents)
{
	struct shown at = {0}, last = {0};
	bool found = false;

	for (; !node_next(s->node, INODE_ROOT, (struct bytes){last.name, last.name_len}, &at);
	     last = at) {
		const uint64_t f = pair_open(s, at.id, false);
		struct wr got = {0};

		assert_int_equal(pair_read(s, f, 0, 100, 0, &got), ERR_OK);
		found |= bytes_equal(wr_view(&got), contents);
		assert_int_equal(pair_close(s, f, false), ERR_OK);
		wr_fini(&got);
	}
	return found;
}

static enum err drop_vector(void *kv, struct work *take)
{
	vector_unref(take->seen);
	take->seen = NULL;
	const enum err e = work_store_static(kv, take);

	work_free(take);
	return e;
}

/* A draft of an older version has no vector, so its file can leave the tree with a revoked device.
 * One crash lets that happen, and a second one loses the file's last name. */
static void test_draft_without_vector_survives(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct side *c = add_writer(&p);
	const uint64_t f = pair_open(&p.b, receive_from(c), true);

	assert_int_equal(pair_write(&p.b, f, 0, TEXT("mine")), ERR_OK);
	revoke_writer(c);
	assert_int_equal(work_load(p.b.kv, drop_vector, p.b.kv), ERR_OK);
	restart_from_rows(&p.b);
	restart_from_rows(&p.b);
	meet(&p.a, &p.b);
	assert_true(shows_contents(&p.a, TEXT("mine")));
	pair_same(&p);
	pair_fini(&p);
}

/* A removal in a forked log takes effect in a rebuild, and the device crashes before it commits its
 * draft.  The data survives, unless this device has removed the file too. */
static void test_draft_survives_removal_in_rebuild(void **state)
{
	(void)state;
	for (int removed_here = 0; removed_here < 2; removed_here++) {
		struct shown at;
		struct pair p;

		pair_init(&p, ROLE_WRITER);
		const struct inode_id file = pair_put(&p.a, "f", TEXT("base"));

		(void)pair_put(&p.b, "before", TEXT("b"));
		pair_run(&p);
		struct side *c = add_writer(&p), *clone = pair_copy(&p.b);

		pair_start(clone);
		assert_int_equal(pair_unlink_name(clone, "f"), ERR_OK);
		meet(clone, c);
		(void)pair_put(&p.b, "after", TEXT("b"));
		meet(&p.a, &p.b);
		const uint64_t f = pair_open(&p.a, file, true);

		assert_int_equal(pair_write(&p.a, f, 0, TEXT("mine")), ERR_OK);
		if (removed_here)
			assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
		meet(&p.a, c);
		pair_unlink(&p);
		assert_int_equal(pair_lookup(&p.a, "f", &at), ERR_NOENT);
		assert_int_equal(content_works(p.a.node->content), 1);
		restart_from_rows(&p.a);
		meet(&p.a, &p.b);
		assert_int_equal(shows_contents(&p.b, TEXT("mine")), !removed_here);
		pair_same(&p);
		pair_fini(&p);
	}
}

/* A device's own file leaves its tree when it learns of a demotion, and it crashes before the
 * next tick.  It keeps the draft, unless it has removed the file. */
static void test_draft_of_rejected_file_survives(void **state)
{
	(void)state;
	for (int variant = 0; variant < 4; variant++) {
		const bool removed_here = variant & 1, loses_index = variant & 2;
		struct event ev = {.kind = EV_ADMIT, .member.what = MEMBER_ROLE};
		struct view_attr attr;
		struct pair p;

		pair_init(&p, ROLE_WRITER);
		pair_unlink(&p);
		const struct inode_id file = pair_put(&p.b, "f", TEXT("base"));

		pair_run(&p);
		const uint64_t f = pair_open(&p.b, file, true);

		assert_int_equal(pair_write(&p.b, f, 0, TEXT("mine")), ERR_OK);
		if (removed_here)
			assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
		ev.member.subject = p.b.config.device.pub;
		ev.member.role = ROLE_READER;
		assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
		ev.member.role = ROLE_WRITER;
		assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
		pair_meet(&p.a, &p.b);
		while (!p.b.rebuilt)
			assert_true(pair_run_one(&p));
		assert_int_equal(view_stat(node_view(p.b.node), file, &attr), ERR_NOENT);
		assert_int_equal(content_works(p.b.node->content), 1);
		pair_unlink(&p);
		p.b.hold_seals = true;
		if (loses_index) {
			pair_stop(&p.b);
			pair_start(&p.b);
		} else {
			restart_from_rows(&p.b);
		}
		meet(&p.a, &p.b);
		assert_int_equal(content_works(p.b.node->content), !removed_here);
		p.b.hold_seals = false;
		pair_seal_now(&p.b);
		pair_run(&p);
		ev.member.what = MEMBER_ACCEPT; /* the data is in quarantine until then */
		assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
		pair_run(&p);
		assert_int_equal(content_works(p.b.node->content), 0);
		assert_int_equal(shows_contents(&p.a, TEXT("mine")), !removed_here);
		pair_same(&p);
		pair_fini(&p);
	}
}

/* A file is removed here, comes back with a concurrent edit, and is written again.  Then the edit
 * is rejected, so the tree shows only this device's removal. */
static void test_draft_of_revived_file_survives(void **state)
{
	struct shown at;
	struct pair p;

	(void)state;
	const struct inode_id file = pair_steps_share(&p, "f", TEXT("base"));
	struct side *c = add_writer(&p);

	meet(&p.a, c);
	pair_edit(c, "f", TEXT("edit"));
	pair_unlink(&p);
	const uint64_t f = pair_open(&p.b, file, true);

	assert_int_equal(pair_write(&p.b, f, 0, TEXT("old.")), ERR_OK);
	assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
	meet(c, &p.b);
	pair_unlink(&p);
	assert_int_equal(pair_lookup(&p.b, "f", &at), ERR_OK);
	assert_int_equal(pair_write(&p.b, f, 0, TEXT("mine")), ERR_OK);
	revoke_writer(c);
	assert_int_equal(pair_lookup(&p.b, "f", &at), ERR_NOENT);
	assert_int_equal(content_works(p.b.node->content), 1);
	restart_from_rows(&p.b);
	meet(&p.a, &p.b);
	assert_true(shows_contents(&p.a, TEXT("mine")));
	pair_same(&p);
	pair_fini(&p);
}

/* B removes a file, and A's edit brings it back.  B writes to it before or after A removes it too.
 * That draft waits for the ingestion of an earlier one, and survives a crash. */
static void test_waiting_draft_survives_second_removal(void **state)
{
	(void)state;
	for (int writes_first = 0; writes_first < 2; writes_first++) {
		struct shown at;
		struct pair p;

		pair_init(&p, ROLE_WRITER);
		pair_unlink(&p);
		p.a.config.rules = p.b.config.rules = RULE_SEEN_REMOVAL;
		restart_from_rows(&p.a);
		restart_from_rows(&p.b);
		meet(&p.a, &p.b);
		const struct inode_id file = pair_put(&p.a, "f", TEXT("base"));

		pair_run(&p);
		p.b.hold_seals = true;
		pair_edit(&p.b, "f", TEXT("gone"));
		assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
		pair_edit(&p.a, "f", TEXT("back"));
		pair_run(&p);
		const uint64_t f = pair_open(&p.b, file, true);

		if (writes_first)
			assert_int_equal(pair_write(&p.b, f, 0, TEXT("mine")), ERR_OK);
		assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
		pair_run(&p);
		if (!writes_first)
			assert_int_equal(pair_write(&p.b, f, 0, TEXT("mine")), ERR_OK);
		assert_int_equal(pair_lookup(&p.b, "f", &at), ERR_NOENT);
		assert_int_equal(content_works(p.b.node->content), 2);
		pair_unlink(&p);
		pair_stop(&p.b);
		p.b.hold_seals = false;
		pair_start(&p.b);
		meet(&p.a, &p.b);
		assert_true(shows_contents(&p.a, TEXT("mine")));
		pair_same(&p);
		pair_fini(&p);
	}
}

/* A removes a file that B is writing, and B's first draft brings it back.  B then unlinks it.  The
 * second draft, which had to wait for the first, leaves no conflict copy. */
static void test_waiting_draft_goes_with_own_removal(void **state)
{
	struct pair p;

	(void)state;
	const struct inode_id file = pair_steps_share(&p, "f", TEXT("base"));
	const uint64_t f = pair_open(&p.b, file, true);

	p.b.hold_seals = true;
	assert_int_equal(pair_write(&p.b, f, 0, TEXT("back")), ERR_OK);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_write(&p.b, f, 0, TEXT("mine")), ERR_OK);
	p.b.hold_seals = false;
	pair_seal_now(&p.b);
	assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
	assert_int_equal(pair_close(&p.b, f, true), ERR_OK);
	pair_run(&p);
	assert_false(shows_contents(&p.b, TEXT("mine")));
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_journal_tells_what_was_written),
		cmocka_unit_test(test_entries_that_do_not_fit),
		cmocka_unit_test(test_the_order_of_a_work),
		cmocka_unit_test(test_numbers_go_on),
		cmocka_unit_test(test_thousands_share_their_ticks),
		cmocka_unit_test(test_made_and_opened),
		cmocka_unit_test(test_a_damaged_version),
		cmocka_unit_test(test_held_while_others_remove_it),
		cmocka_unit_test(test_read_while_others_remove_it),
		cmocka_unit_test(test_committed_draft_keeps_bundles_accepted),
		cmocka_unit_test(test_draft_without_vector_survives),
		cmocka_unit_test(test_draft_survives_removal_in_rebuild),
		cmocka_unit_test(test_waiting_draft_survives_second_removal),
		cmocka_unit_test(test_waiting_draft_goes_with_own_removal),
		cmocka_unit_test(test_draft_of_rejected_file_survives),
		cmocka_unit_test(test_draft_of_revived_file_survives),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
