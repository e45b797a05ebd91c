// SPDX-License-Identifier: MIT
/* test_stallers.c - a writer tries to get past the brake, or to take time that nobody counts */
#include "hearfix.h"
#include "replica/tree/view/forget.h"

struct plot {
	struct world *w;
	struct record at[BUNDLE_RECORDS_STEP + 1];
	char names[BUNDLE_RECORDS_STEP + 1][16];
	struct forged next;
	uint64_t op, t;
};

static struct plot *plot_new(void)
{
	struct plot *p = calloc(1, sizeof(*p));

	p->w = world_new();
	p->t = (uint64_t)WALL_MS << 16;
	return p;
}

static void plot_free(struct plot *p)
{
	world_free(p->w);
	free(p);
}

static struct record *add(struct plot *p, enum record_kind kind, struct inode_id i)
{
	struct record *r = &p->at[p->next.count++];

	*r = (struct record){.kind = (uint8_t)kind, .inode = i, .t = ++p->t};
	r->dot = (struct dot){p->w->who[M].inc, ++p->op};
	return r;
}

static void put(struct plot *p, struct inode_id i, struct inode_id in, bool stands)
{
	struct rec_link *l = &add(p, REC_LINK, i)->link;

	*l = (struct rec_link){.name = {i.op, i.inc, 0}, .has_place = stands, .has_prev = !stands};
	l->place = l->prev = (struct place){in, bytes_text("n")};
}

static struct inode_id make(struct plot *p, enum inode_type type, struct inode_id in)
{
	const struct inode_id i = {p->w->who[M].inc, p->op + 1};
	struct record *r = add(p, REC_INODE, i);

	r->ino = (struct rec_inode){.type = type, .born = {r->t, i.inc}};
	r->ino.has_birth = type == TYPE_DIR;
	r->ino.birth = (struct place){in, bytes_text("n")};
	put(p, i, in, true);
	return i;
}

/* The work that it took. */
static uint64_t send(struct plot *p)
{
	const uint64_t before = view_work(node_view(p->w->node));

	p->next.records = p->at;
	assert_int_equal(say(p->w, M, &p->next), ERR_OK);
	p->next = (struct forged){.count = 0};
	return view_work(node_view(p->w->node)) - before;
}

static enum brake_why held(struct plot *p)
{
	struct node_aside a;

	return node_aside(p->w->node, &a, 1) ? a.brake : BRAKE_NONE;
}

static void pass(struct plot *p, uint64_t usec)
{
	p->w->now += usec;
	assert_int_equal(step(p->w, &(struct event){.kind = EV_TICK}), ERR_OK);
}

static void hear_record(struct world *w, struct bytes record)
{
	struct wire_message m = {.type = WIRE_ROSTER, .roster.count = 1};
	struct event ev = {.kind = EV_ROSTER, .peer = SESSION};
	struct wr list = {0}, whole = {0};

	wr_u32(&list, (uint32_t)record.len);
	wr_bytes(&list, record);
	m.roster.rest = wr_view(&list);
	wire_encode(&whole, &m);
	ev.message.bytes = wr_view(&whole);
	assert_int_equal(step(w, &ev), ERR_OK);
	wr_fini(&list);
	wr_fini(&whole);
}

/* M says of another device that all is accepted that M itself will ever write. */
static void vouch_for_itself(struct world *w, enum member_kind kind)
{
	struct member_record m = {.kind = (uint8_t)kind, .folder = w->config.folder};
	struct wr record = {0};

	m.author = w->who[M].pair.pub;
	m.subject = w->who[V].pair.pub;
	m.parents[m.parents_count++] = w->head;
	m.vec = vector_with(NULL, w->who[M].inc, UINT32_MAX);
	member_encode(&record, &m, &w->who[M].pair);
	hear_record(w, wr_view(&record));
	vector_unref(m.vec);
	wr_fini(&record);
}

/* That lifts neither the brake nor a revocation. */
static void test_nobody_vouches_for_itself(void **state)
{
	(void)state;
	for (int k = 0; k < 4; k++) {
		struct plot *p = plot_new();
		struct event out = {.kind = EV_ADMIT, .member.what = MEMBER_REMOVE};
		out.member.subject = p->w->who[M].pair.pub;
		vouch_for_itself(p->w, k % 2 ? MEMBER_REJECT : MEMBER_ACCEPT);
		if (k >= 2)
			assert_int_equal(step(p->w, &out), ERR_OK);
		for (int n = 0; n < (k >= 2 ? 1 : BUNDLE_RECORDS_STEP + 1); n++)
			add(p, REC_ATTR, INODE_ROOT)->attr.field = ATTR_MODE;
		(void)send(p);
		assert_int_equal(applied(p->w, M), 0);
		plot_free(p);
	}
}

/* However often a record came, few of its bundles are looked at; and that is counted. */
static void test_one_record_in_many_bundles(void **state)
{
	struct plot *p = plot_new();
	struct author *m = &p->w->who[M];

	(void)state;
	const struct inode_id i = make(p, TYPE_FIFO, INODE_ROOT);
	const struct record same = p->at[1];
	for (int k = 0; k < 1000; k++) {
		(void)send(p);
		p->at[p->next.count++] = same;
	}
	(void)send(p);
	struct vector *seen = vector_with(NULL, m->inc, m->seq);
	p->next = (struct forged){.follows = {m->inc, m->seq}, .delta = seen};
	author_init(p->w, m, M + 1, 2);
	p->op = 0;
	put(p, i, INODE_ROOT, true);
	p->at[0].t = same.t;
	assert_in_range(send(p), LOG_AGAIN_MAX * LOG_AGAIN_MAX * VIEW_WORK_SEARCH / 2,
			VIEW_WORK_MS);
	vector_unref(seen);
	plot_free(p);
}

static void test_many_xattrs_are_forgotten_by_parts(void **state)
{
	struct plot *p = plot_new();
	struct view *v = node_view(p->w->node);
	struct forgotten done = {.more = true};

	(void)state;
	const struct inode_id i = make(p, TYPE_FIFO, INODE_ROOT);
	for (int k = 0; k < 8000; k++) {
		char *key = p->names[p->next.count];
		snprintf(key, sizeof(p->names[0]), "user.%d", k);
		add(p, REC_ATTR, i)->attr = (struct attr_value){
			.field = ATTR_XATTR, .xattr = {bytes_text(key), bytes_text("v")}};
		if (p->next.count == 2000)
			(void)send(p);
	}
	put(p, i, INODE_ROOT, false);
	(void)send(p);
	const struct vector *all = node_vector(p->w->node);
	const struct forget_below b = {
		.applied = all, .stable = all, .held = 1, .date = true, .rows = 256};
	while (done.more) {
		const uint64_t before = view_work(v);
		assert_int_equal(view_forget(v, &b, &done), ERR_OK);
		assert_true(view_work(v) - before < 5 * VIEW_WORK_MS);
	}
	assert_int_equal(view_inodes(v), 1);
	plot_free(p);
}

/* Bundles that a fork keeps for the next rebuild have one allowance among them. */
static void test_a_rebuild_is_no_way_round(void **state)
{
	struct plot *p = plot_new();
	struct inode_id deep = INODE_ROOT, above = deep;
	struct world *w = p->w;

	(void)state;
	for (int k = 0; k < 100; k++)
		deep = make(p, TYPE_DIR, above = deep);
	const struct inode_id d = make(p, TYPE_DIR, deep);
	(void)send(p);
	w->config.brake.work = 20 * VIEW_WORK_MS;
	replayed_alike(w);
	meet(w);
	for (int k = 0; k < NODE_REBUILD_BURST + 2; k++) { /* until a rebuild has to wait */
		const struct author before = w->who[M];
		(void)make(p, TYPE_FIFO, d);
		(void)send(p);
		w->who[M] = before;
		(void)make(p, TYPE_FIFO, d);
		(void)send(p);
	}
	assert_false(node_settled(w->node));
	for (int k = 0; k < 40 * 100; k++) {
		put(p, d, k % 2 ? above : deep, true);
		if (p->next.count == 100)
			(void)send(p);
	}
	assert_int_equal(held(p), BRAKE_NONE);
	for (int k = 0; k < 4; k++)
		pass(p, NODE_REBUILD_USEC);
	assert_int_equal(held(p), BRAKE_SLOW);
	plot_free(p);
}

/* What has to be written down for undoing a bundle is bounded, too. */
static void test_a_large_row_again_and_again(void **state)
{
	static const uint8_t bytes[INLINE_BYTES_MAX];
	struct plot *p = plot_new();
	struct wr content = {0};

	(void)state;
	manifest_inline(&content, BYTES_OF(bytes));
	const struct inode_id i = make(p, TYPE_FILE, INODE_ROOT);
	for (int k = 0; k < 32; k++)
		add(p, REC_CONTENT, i)->content.content = wr_view(&content);
	(void)send(p);
	for (uint32_t k = 0; k < BUNDLE_RECORDS_STEP; k++)
		add(p, REC_ATTR, i)->attr = (struct attr_value){.field = ATTR_MODE, .mode = k};
	assert_true(send(p) > BRAKE_WORK);
	assert_int_equal(held(p), BRAKE_SLOW);
	wr_fini(&content);
	plot_free(p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_nobody_vouches_for_itself),
		cmocka_unit_test(test_one_record_in_many_bundles),
		cmocka_unit_test(test_many_xattrs_are_forgotten_by_parts),
		cmocka_unit_test(test_a_rebuild_is_no_way_round),
		cmocka_unit_test(test_a_large_row_again_and_again),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
