// SPDX-License-Identifier: MIT
/*
 * test_incarnations.c - how many a device may have, at the limit and one past it
 *
 * M is a member whose program begins as many as it likes; nobody else is kept from writing by it,
 * and what is accepted of it does not depend on what came first.
 */
#include "hearfix.h"

static const struct forged nothing;

/* M's next bundle is the first of another incarnation, the n-th; it sets the root's mode. */
static struct wr begins(struct world *w, uint64_t n, struct where follows)
{
	struct author *m = &w->who[M];

	author_init(w, m, M + 1, 1000 + n);
	struct record r = attr_record(m->inc, 1, n + 1);
	r.attr.mode = 0700 + (uint32_t)n % 64;
	return made(w, M, &(struct forged){.records = &r, .count = 1, .follows = follows});
}

static void begins_and_says(struct world *w, uint64_t n, struct where follows)
{
	struct wr raw = begins(w, n, follows);

	assert_int_equal(hear(w, wr_view(&raw)), ERR_OK);
	wr_fini(&raw);
}

static uint64_t of_m(struct world *w, uint64_t n)
{
	return hash_incarnation(&w->config.folder, &w->who[M].pair.pub, 1000 + n);
}

/* How many of M's incarnations up to the n-th are applied. */
static uint32_t applied_of_m(struct world *w, uint32_t n)
{
	uint32_t count = 0;

	for (uint32_t k = 0; k < n; k++)
		count += vector_get(node_vector(w->node), of_m(w, k)) > 0;
	return count;
}

static uint64_t set_aside(struct world *w, enum aside_why *why)
{
	struct node_aside a[1];
	struct node_counts c;

	node_counts(w->node, &c);
	if (node_aside(w->node, a, 1))
		*why = a[0].why;
	return c.set_aside;
}

/* The founder decides, and all know of it. */
static enum err decide(struct world *w, enum member_kind what)
{
	struct event ev = {.kind = EV_ADMIT};
	size_t at = w->journal.len;

	ev.member.what = what;
	ev.member.subject = w->who[M].pair.pub;
	enum err e = step(w, &ev);
	struct rd r = {.at = w->journal.at + at, .end = w->journal.at + w->journal.len};
	while (rd_left(&r)) {
		uint8_t kind = rd_u8(&r);
		struct bytes body = rd_bytes(&r, rd_u32(&r));
		if (kind == J_ROSTER)
			hash_blake(body, &w->head);
	}
	return e;
}

static enum err make(struct world *w, const char *name)
{
	struct event ev = {.kind = EV_MAKE};

	ev.make.dir = INODE_ROOT;
	ev.make.name = bytes_text(name);
	ev.make.what.type = TYPE_DIR;
	return step(w, &ev);
}

/* Side by side, as no honest device makes them: a share counts, and of one more none does. */
static void test_side_by_side(void **state)
{
	struct world *w = world_new();
	enum aside_why why = ASIDE_CAUSES;

	(void)state;
	for (uint32_t k = 0; k < LOG_SHARE; k++)
		begins_and_says(w, k, (struct where){0, 0});
	assert_int_equal(applied_of_m(w, LOG_SHARE), LOG_SHARE);
	assert_int_equal(set_aside(w, &why), 0);
	for (uint32_t k = LOG_SHARE; k < LOG_SHARE + 20; k++)
		begins_and_says(w, k, (struct where){0, 0});
	assert_int_equal(applied_of_m(w, LOG_SHARE + 20), 0);
	assert_int_equal(set_aside(w, &why), LOG_SHARE + 1); /* the rest is not even held */
	assert_int_equal(why, ASIDE_INCS);
	assert_int_equal(say(w, M, &nothing), ERR_OK); /* nor what goes on from the rest */
	assert_int_equal(set_aside(w, &why), LOG_SHARE + 1);
	assert_int_equal(say(w, V, &nothing), ERR_OK);
	assert_int_equal(applied(w, V), 1);
	replayed_alike(w);
	meet(w);
	assert_int_equal(set_aside(w, &why), LOG_SHARE + 1);
	assert_int_equal(decide(w, MEMBER_ACCEPT), ERR_OK);
	assert_int_equal(set_aside(w, &why), 0);
	assert_int_equal(applied_of_m(w, LOG_SHARE + 20), LOG_SHARE + 1);
	for (uint32_t k = LOG_SHARE + 1; k < LOG_SHARE + 20; k++) /* they are offered again */
		begins_and_says(w, k, (struct where){0, 0});
	assert_int_equal(applied_of_m(w, LOG_SHARE + 20), LOG_SHARE + 20);
	world_free(w);
}

/* Members who heard other ones of too many first show the same tree, with what B has built on. */
static void test_whatever_came_first(void **state)
{
	const uint32_t count = LOG_SHARE + 40, seen = 17;
	struct hash shown[3];

	(void)state;
	for (uint32_t order = 0; order < 3; order++) {
		struct world *w = world_new();
		struct wr *raw = calloc(count, sizeof(*raw));
		for (uint32_t k = 0; k < count; k++)
			raw[k] = begins(w, k, (struct where){0, 0});
		const struct vector *saw = vector_new(&(struct where){of_m(w, seen), 1}, 1);
		struct wr of_b = made(w, B, &(struct forged){.delta = saw});
		if (order == 0)
			assert_int_equal(hear(w, wr_view(&of_b)), ERR_OK);
		for (uint32_t k = 0; k < count; k++) {
			uint32_t which = order == 1 ? count - 1 - k : k;
			assert_int_equal(hear(w, wr_view(&raw[which])), ERR_OK);
		}
		if (order)
			assert_int_equal(hear(w, wr_view(&of_b)), ERR_OK);
		/* What was refused comes again when somebody has seen it. */
		assert_int_equal(hear(w, wr_view(&raw[seen])), ERR_OK);
		assert_int_equal(applied(w, B), 1);
		assert_int_equal(applied_of_m(w, count), 1);
		assert_int_equal(view_digest(node_view(w->node), &shown[order]), ERR_OK);
		for (uint32_t k = 0; k < count; k++)
			wr_fini(&raw[k]);
		wr_fini(&of_b);
		free(raw);
		vector_unref(saw);
		world_free(w);
	}
	assert_memory_equal(&shown[0], &shown[1], sizeof(shown[0]));
	assert_memory_equal(&shown[0], &shown[2], sizeof(shown[0]));
}

/* One after another, as a device whose store is moved often has them: what was accepted stays. */
static void test_one_after_another(void **state)
{
	struct world *w = world_new();
	enum aside_why why = ASIDE_CAUSES;
	struct where last = {0, 0};

	(void)state;
	for (uint32_t k = 0; k < LOG_SHARE + 2; k++) {
		begins_and_says(w, k, last);
		last = (struct where){of_m(w, k), 1};
	}
	assert_int_equal(applied_of_m(w, LOG_SHARE + 2), LOG_SHARE);
	assert_int_equal(set_aside(w, &why), 1);
	assert_int_equal(why, ASIDE_INCS);
	assert_int_equal(decide(w, MEMBER_ACCEPT), ERR_OK);
	begins_and_says(w, LOG_SHARE + 1, (struct where){of_m(w, LOG_SHARE), 1});
	assert_int_equal(applied_of_m(w, LOG_SHARE + 2), LOG_SHARE + 2);
	assert_int_equal(set_aside(w, &why), 0);
	world_free(w);
}

/* That a bundle of the device itself waits for one more is no reason to hold it. */
static void test_own_witness(void **state)
{
	struct world *w = world_new();
	const struct vector *saw = vector_new(&(struct where){of_m(w, 500), 1}, 1);
	enum aside_why why = ASIDE_CAUSES;

	(void)state;
	for (uint32_t k = 0; k <= LOG_SHARE; k++)
		begins_and_says(w, k, (struct where){0, 0});
	assert_int_equal(say(w, M, &(struct forged){.delta = saw}), ERR_OK);
	begins_and_says(w, 500, (struct where){0, 0});
	assert_int_equal(set_aside(w, &why), LOG_SHARE + 1);
	vector_unref(saw);
	world_free(w);
}

/* Rejected, its share is counted anew, and what it had too many of stays out. */
static void test_rejected(void **state)
{
	struct world *w = world_new();
	enum aside_why why = ASIDE_CAUSES;

	(void)state;
	for (uint32_t k = 0; k < LOG_SHARE + 2; k++)
		begins_and_says(w, k, (struct where){0, 0});
	assert_int_equal(decide(w, MEMBER_REJECT), ERR_OK);
	assert_int_equal(applied_of_m(w, LOG_SHARE + 2), 0);
	assert_int_equal(set_aside(w, &why), LOG_SHARE + 1);
	begins_and_says(w, 1000, (struct where){0, 0}); /* it knows of the rejection */
	assert_int_equal(vector_get(node_vector(w->node), of_m(w, 1000)), 1);
	world_free(w);
}

static void own_begins(struct wr *payload, uint64_t nonce, uint64_t ends)
{
	wr_u8(payload, J_INC);
	wr_u32(payload, 32);
	wr_u64(payload, nonce);
	wr_u64(payload, 0);
	wr_u64(payload, 0);
	wr_u64(payload, ends);
}

static void own_writes(struct wr *payload, uint64_t inc)
{
	const struct record r = attr_record(inc, 1, 1);
	struct wr body = {0};

	vector_encode(&body, NULL);
	wr_u32(&body, 1);
	record_encode(&body, &r);
	wr_u8(payload, J_RECORDS);
	wr_u32(payload, (uint32_t)body.len);
	wr_bytes(payload, wr_view(&body));
	wr_fini(&body);
}

/* A file with a byte that no version has yet. */
static void left_unsealed(struct world *w)
{
	struct event make = {.kind = EV_MAKE}, open = {.kind = EV_OPEN}, write = {.kind = EV_WRITE};

	make.make.dir = INODE_ROOT;
	make.make.name = bytes_text("f");
	make.make.what.type = TYPE_FILE;
	assert_int_equal(step(w, &make), ERR_OK);
	open.open.inode = make.make.inode;
	open.open.write = true;
	assert_int_equal(step(w, &open), ERR_OK);
	write.write.file = open.open.file;
	write.write.len = 1;
	assert_int_equal(step(w, &write), ERR_OK);
}

/* A node on the journal, which goes on with that. */
static void load_again(struct world *w, struct bytes payload)
{
	const struct bytes before = wr_view(&w->journal);

	node_free(w->node);
	kv_free_map(w->kv);
	w->kv = kv_new_map();
	w->config.seed[0]++; /* as ever, fresh */
	w->node = node_new(w->kv, &w->config);
	assert_int_equal(node_replay(w->node, 0, before, open_again, w), ERR_OK);
	assert_int_equal(node_replay(w->node, before.len, payload, open_again, w), ERR_OK);
}

static void start_elsewhere(struct world *w, struct bytes payload)
{
	struct event start = {.kind = EV_START, .start.moved = true};

	load_again(w, payload);
	assert_int_equal(step(w, &start), ERR_OK);
}

/* The tree is not made again after it, as where that was done often of late. */
static enum err step_alone(struct world *w, struct event *ev)
{
	struct actions acts = {0};

	ev->now_usec = w->now += 1000;
	ev->wall_ms = WALL_MS;
	ev->journal_at = w->journal.len;
	enum err e = node_step(w->node, ev, &acts);
	append(w, wr_view(&acts.journal));
	actions_fini(&acts);
	return e;
}

/* A journal in which the founder began that many, and a node that starts on it in another place. */
static void start_after(struct world *w, uint32_t count, bool used)
{
	struct wr payload = {0};
	uint64_t last = 0;

	for (uint32_t k = 0; k < count; k++) {
		own_begins(&payload, 5000 + k, used ? 0 : last);
		last = hash_incarnation(&w->config.folder, &w->config.device.pub, 5000 + k);
	}
	if (used)
		own_writes(&payload, last);
	w->journal.len = w->frames[0]; /* the founding */
	start_elsewhere(w, wr_view(&payload));
	wr_fini(&payload);
}

/* With a full table a device starts, and reads; with one place left it writes. */
static void test_full_table(void **state)
{
	struct node_aside a;

	(void)state;
	for (uint32_t left = 0; left < 2; left++) {
		struct world *w = world_new();
		start_after(w, LOG_INCARNATIONS_MAX - left, true);
		assert_int_equal(make(w, "d"), left ? ERR_OK : ERR_ROFS);
		assert_int_equal(node_begun(w->node), left);
		assert_int_equal(node_aside(w->node, &a, 1), !left);
		assert_true(left || a.why == ASIDE_INCS);
		world_free(w);
	}
}

/* So it does when a crash had left what no version has yet: that becomes one here. */
static void test_full_table_after_a_crash(void **state)
{
	struct world *w = world_new();
	struct wr payload = {0};
	struct node_counts c;

	(void)state;
	left_unsealed(w);
	for (uint32_t k = 1; k < LOG_INCARNATIONS_MAX; k++)
		own_begins(&payload, 5000 + k, 0);
	start_elsewhere(w, wr_view(&payload));
	wr_fini(&payload);
	assert_int_equal(make(w, "d"), ERR_ROFS);
	node_counts(w->node, &c);
	assert_int_equal(c.works, 1);
	world_free(w);
}

/* What a crash left is cut when that is asked for, also before the tree stands where it should.  A
 * store that was moved begins anew only then. */
static void test_cut_before_the_tree_stands(void **state)
{
	struct world *w = world_new();
	struct event start = {.kind = EV_START, .start.moved = true}, cut = {.kind = EV_CUT};
	struct node_counts c;

	(void)state;
	left_unsealed(w);
	for (uint32_t k = 0; k <= LOG_SHARE; k++) /* one too many: none of them is accepted */
		begins_and_says(w, k, (struct where){0, 0});
	load_again(w, (struct bytes){0});
	assert_int_equal(step_alone(w, &start), ERR_OK);
	assert_true(node_wants_rebuild(w->node));
	assert_int_equal(step_alone(w, &cut), ERR_OK);
	node_counts(w->node, &c);
	assert_int_equal(c.works, 1);
	assert_false(node_begun(w->node));
	world_free(w);
}

/* A device whose store is moved again and again, and that writes nothing, needs no places. */
static void test_unused(void **state)
{
	struct world *w = world_new();

	(void)state;
	start_after(w, 3 * LOG_INCARNATIONS_MAX, false);
	assert_int_equal(make(w, "d"), ERR_OK);
	world_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_side_by_side),
		cmocka_unit_test(test_whatever_came_first),
		cmocka_unit_test(test_one_after_another),
		cmocka_unit_test(test_own_witness),
		cmocka_unit_test(test_rejected),
		cmocka_unit_test(test_full_table),
		cmocka_unit_test(test_full_table_after_a_crash),
		cmocka_unit_test(test_cut_before_the_tree_stands),
		cmocka_unit_test(test_unused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
