// SPDX-License-Identifier: MIT
/*
 * test_log_hostile.c - bundles as no honest device makes them, or in an order nobody wanted
 *
 * One node, the founder's, hears what members sign.  What is proved here: whatever a member claims,
 * no log of another comes to a halt by it, no session of one who passes it on ends, and nothing
 * that this device writes later is worth less.
 */
#include "hearfix.h"
#include "replica/tree/rows.h"

static const struct forged nothing;

/* A member is removed while others have bundles of it that the remover had not: what they write
 * afterwards can still be applied; what nobody vouches for is not. */
static void test_removal_does_not_stop_others(void **state)
{
	struct world *w = world_new();
	struct event ev = {.kind = EV_ADMIT};

	(void)state;
	ev.member.what = MEMBER_REMOVE;
	ev.member.subject = w->who[M].pair.pub;
	assert_int_equal(step(w, &ev), ERR_OK);
	assert_int_equal(say(w, M, &nothing), ERR_OK);
	assert_int_equal(say(w, M, &nothing), ERR_OK);
	assert_int_equal(applied(w, M), 0);
	const struct vector *saw = vector_new(&(struct where){w->who[M].inc, 1}, 1);
	const struct forged later = {.delta = saw};
	assert_int_equal(say(w, READER, &later), ERR_OK); /* it has no say */
	assert_int_equal(applied(w, M), 0);
	assert_int_equal(say(w, B, &later), ERR_OK);
	assert_int_equal(applied(w, B), 1);
	assert_int_equal(applied(w, M), 1);
	vector_unref(saw);
	world_free(w);
}

/* A removal signed by the founder, who had seen one bundle of M. */
static void hear_removal(struct world *w)
{
	struct event ev = {.kind = EV_ROSTER, .peer = SESSION};
	struct member_record m = {.kind = MEMBER_REMOVE, .subject = w->who[M].pair.pub};
	struct wire_message message = {.type = WIRE_ROSTER};
	struct wr record = {0}, list = {0}, bytes = {0};
	const struct hash before = w->head;

	m.vec = vector_new(&(struct where){w->who[M].inc, 1}, 1);
	signed_record(w, &m, &record);
	w->head = before; /* M and B write without knowing of it */
	vector_unref(m.vec);
	wr_u32(&list, (uint32_t)record.len);
	wr_bytes(&list, wr_view(&record));
	message.roster.count = 1;
	message.roster.rest = wr_view(&list);
	wire_encode(&bytes, &message);
	ev.message.bytes = wr_view(&bytes);
	assert_int_equal(step(w, &ev), ERR_OK);
	wr_fini(&record);
	wr_fini(&list);
	wr_fini(&bytes);
}

static uint64_t mode_of_root(struct world *w)
{
	struct node_stat st;

	assert_int_equal(node_stat(w->node, INODE_ROOT, 0, &st), ERR_OK);
	return st.a.mode;
}

/*
 * What is accepted is the same whatever comes first: M wrote three bundles, B one that had seen the
 * second, and the founder removed M having seen the first.
 */
static void test_accepted_in_every_order(void **state)
{
	(void)state;
	for (unsigned order = 0; order < 120; order++) {
		struct world *w = world_new();
		struct record r[3];
		struct wr raw[4];
		uint32_t left[5] = {0, 1, 2, 3, 4}, n = order;
		for (uint64_t k = 0; k < 3; k++) {
			r[k] = attr_record(w->who[M].inc, k + 1, k + 1);
			r[k].attr.mode = 0701 + (uint32_t)k;
			raw[k] = made(w, M, &(struct forged){.records = &r[k], .count = 1});
		}
		const struct vector *saw = vector_new(&(struct where){w->who[M].inc, 2}, 1);
		raw[3] = made(w, B, &(struct forged){.delta = saw});
		for (unsigned k = 5; k > 0; n /= k, k--) {
			uint32_t which = left[n % k];
			memmove(&left[n % k], &left[n % k + 1], (k - n % k - 1) * sizeof(left[0]));
			if (which == 4)
				hear_removal(w);
			else
				assert_int_equal(hear(w, wr_view(&raw[which])), ERR_OK);
		}
		assert_int_equal(applied(w, M), 2);
		assert_int_equal(applied(w, B), 1);
		assert_int_equal(mode_of_root(w), 0702);
		struct node_counts c;
		node_counts(w->node, &c);
		assert_int_equal(c.set_aside, 1);
		node_check(w->node);
		vector_unref(saw);
		for (unsigned k = 0; k < 4; k++)
			wr_fini(&raw[k]);
		world_free(w);
	}
}

/* What is done after the tree was made again replays, also from the beginning of the journal. */
static void test_replay_over_a_tree_made_again(void **state)
{
	struct world *w = world_new();
	struct event ev = {.kind = EV_ADMIT};
	struct event rm = {.kind = EV_RMDIR};
	const struct inode_id dir = {w->who[B].inc, 1};
	const struct place at = {INODE_ROOT, bytes_text("d")};
	struct record r[2] = {{.kind = REC_INODE, .inode = dir, .dot = {dir.inc, 1}, .t = 10},
			      {.kind = REC_LINK, .inode = dir, .dot = {dir.inc, 2}, .t = 11}};

	(void)state;
	r[0].ino = (struct rec_inode){
		.type = TYPE_DIR, .born = {10, dir.inc}, .has_birth = true, .birth = at};
	r[1].link = (struct rec_link){.name = {10, dir.inc, 0},
				      .has_place = true,
				      .has_prev = true,
				      .place = at,
				      .prev = at};
	ev.member.what = MEMBER_REMOVE;
	ev.member.subject = w->who[M].pair.pub;
	assert_int_equal(step(w, &ev), ERR_OK);
	assert_int_equal(say(w, M, &nothing), ERR_OK);
	assert_int_equal(w->rebuilt, 0);
	const struct vector *saw = vector_new(&(struct where){w->who[M].inc, 1}, 1);
	assert_int_equal(say(w, B, &(struct forged){.delta = saw, .records = r, .count = 2}),
			 ERR_OK);
	assert_int_equal(w->rebuilt, 1);
	rm.name.dir = INODE_ROOT;
	rm.name.name = at.name;
	assert_int_equal(step(w, &rm), ERR_OK);
	replayed_alike(w);
	assert_int_equal(applied(w, B), 1);
	vector_unref(saw);
	world_free(w);
}

/* A bundle that is set aside, and work that goes on beside it: a start has nothing to make again.
 */
static void test_replay_beside_what_is_set_aside(void **state)
{
	struct world *w = world_new();
	struct event rm = {.kind = EV_ADMIT}, make = {.kind = EV_MAKE};
	struct node_counts c;

	(void)state;
	rm.member.what = MEMBER_REMOVE;
	rm.member.subject = w->who[M].pair.pub;
	assert_int_equal(step(w, &rm), ERR_OK);
	assert_int_equal(say(w, M, &nothing), ERR_OK);
	make.make.dir = INODE_ROOT;
	make.make.name = bytes_text("d");
	make.make.what.type = TYPE_DIR;
	assert_int_equal(step(w, &make), ERR_OK);
	replayed_alike(w);
	node_counts(w->node, &c);
	assert_int_equal(c.set_aside, 1);
	assert_int_equal(w->rebuilt, 0);
	world_free(w);
}

/* A dot that claims another's incarnation: neither log stops, in whatever order they come. */
static void test_claimed_incarnation(void **state)
{
	(void)state;
	for (int first = 0; first < 2; first++) {
		struct world *w = world_new();
		struct record r = attr_record(w->who[V].inc, 5, 1);
		const struct forged claim = {.records = &r, .count = 1};
		struct record own = attr_record(w->who[V].inc, 1, 2);
		const struct forged honest = {.records = &own, .count = 1};
		for (int k = 0; k < 2; k++) {
			bool liar = (k == 0) == (first == 0);
			assert_int_equal(liar ? say(w, M, &claim) : say(w, V, &honest), ERR_OK);
		}
		assert_int_equal(applied(w, M), 1);
		assert_int_equal(applied(w, V), 1);
		assert_int_equal(say(w, V, &nothing), ERR_OK);
		assert_int_equal(applied(w, V), 2);
		world_free(w);
	}
}

/* Neither who may not write nor a clock at its end moves ours where it cannot go on. */
static void threat_23_clocks(void **state)
{
	struct world *w = world_new();
	struct record r = attr_record(w->who[READER].inc, 1, (uint64_t)1 << 62);
	const struct forged by_reader = {.records = &r, .count = 1};
	struct event ev = {.kind = EV_MAKE};
	struct shown s;

	(void)state;
	assert_int_equal(say(w, READER, &by_reader), ERR_OK);
	r = attr_record(w->who[M].inc, 1, UINT64_MAX - 1);
	assert_int_equal(say(w, M, &by_reader), ERR_OK);
	assert_int_equal(applied(w, M), 1);
	ev.make.dir = INODE_ROOT;
	ev.make.name = bytes_text("d");
	ev.make.what.type = TYPE_SYMLINK;
	ev.make.what.target = bytes_text("x");
	assert_int_equal(step(w, &ev), ERR_OK);
	assert_int_equal(view_lookup(node_view(w->node), INODE_ROOT, bytes_text("d"), &s), ERR_OK);
	assert_in_range(s.n.t, (uint64_t)WALL_MS << 16, ((uint64_t)WALL_MS << 16) + 1000);
	world_free(w);
}

/* Whoever may not write gets nothing to wait here. */
static void test_flood_of_strangers(void **state)
{
	struct world *w = world_new();
	struct author stranger;
	struct node_counts counts;

	(void)state;
	for (uint8_t k = 0; k < 50; k++) {
		struct event ev = {.kind = EV_BUNDLE, .peer = SESSION};
		struct wr raw = {0};
		author_init(w, &stranger, (uint8_t)(100 + k), 1);
		stranger.seq = 1; /* the one before will never come */
		stranger.prev.b[0] = 1;
		raw_bundle(w, &stranger, &nothing, &raw);
		ev.bundle.take = opened(w, wr_view(&raw));
		wr_fini(&raw);
		assert_int_equal(step(w, &ev), ERR_OK);
	}
	node_counts(w->node, &counts);
	assert_int_equal(counts.waiting_bundles, 0);
	world_free(w);
}

/* A log that does not fit together is not taken in; nor is it a reason to hang up, also on its
 * author, whose store may have been put back: its log has forked then, and it is asked for what
 * came before. */
static void test_broken_chain(void **state)
{
	struct world *w = world_new();
	const struct forged broken = {.broken_chain = true};

	(void)state;
	assert_int_equal(say(w, M, &nothing), ERR_OK);
	assert_int_equal(say(w, M, &broken), ERR_OK);
	assert_int_equal(applied(w, M), 1);
	assert_int_equal(say(w, B, &nothing), ERR_OK);
	assert_int_equal(say(w, B, &broken), ERR_OK); /* by the one who says it */
	assert_int_equal(applied(w, B), 1);
	world_free(w);
}

/* Vectors of thousands of entries are laid over each other in one pass. */
static void test_large_vectors(void **state)
{
	struct world *w = world_new();
	static struct where at[VECTOR_MAX];

	(void)state;
	for (uint32_t k = 0; k < VECTOR_MAX; k++)
		at[k] = (struct where){k + 1, LOG_DELTA_GONE};
	const struct vector *gone = vector_new(at, VECTOR_MAX);
	const struct forged large = {.delta = gone};
	for (int k = 0; k < 20; k++)
		assert_int_equal(say(w, M, &large), ERR_OK);
	assert_int_equal(applied(w, M), 20);
	const struct vector *back = vector_new(&(struct where){w->who[V].inc, 1}, 1);
	const struct forged sees = {.delta = back};
	assert_int_equal(say(w, M, &sees), ERR_OK);
	assert_int_equal(applied(w, M), 20);
	assert_int_equal(say(w, V, &nothing), ERR_OK);
	assert_int_equal(applied(w, M), 21);
	vector_unref(gone);
	vector_unref(back);
	world_free(w);
}

/* A compressed bundle that waits takes the room that it takes in memory. */
static void test_flood_of_large_bundles(void **state)
{
	struct world *w = world_new();
	const uint32_t count = 20000;
	struct record *r = calloc(count, sizeof(*r));
	const struct forged large = {.records = r, .count = count};
	struct node_counts counts;

	(void)state;
	for (uint32_t k = 0; k < count; k++)
		r[k] = attr_record(w->who[M].inc, k + 1, k);
	w->who[M].seq = 1; /* the one before will never come */
	w->who[M].prev.b[0] = 1;
	for (uint32_t k = 0; k < 20; k++)
		assert_int_equal(say(w, M, &large), ERR_OK);
	node_counts(w->node, &counts);
	assert_in_range(counts.waiting_bundles, 1,
			LOG_WAITING_BYTES_MAX / (count * sizeof(struct record)));
	free(r);
	world_free(w);
}

/* Many large ones that become ready at once are applied in several steps: the journal's frames
 * have a limit. */
static void test_backlog(void **state)
{
	struct world *w = world_new();
	static uint8_t body[2u << 20];
	struct record r = {.kind = 200, .inode = INODE_ROOT, .dot = {w->who[M].inc, 1}};
	const struct forged large = {.records = &r, .count = 1};
	struct wr raw[9] = {{0}};
	const size_t count = ARRAY_LEN(raw);

	(void)state;
	r.unknown = BYTES_OF(body);
	for (size_t k = 0; k < count; k++)
		raw_bundle(w, &w->who[M], &large, &raw[k]);
	for (size_t k = count; k-- > 0;) {
		struct event ev = {.kind = EV_BUNDLE, .peer = SESSION};
		ev.bundle.take = opened(w, wr_view(&raw[k]));
		assert_int_equal(step(w, &ev), ERR_OK);
		wr_fini(&raw[k]);
	}
	for (size_t k = 0; node_deadline(w->node) <= w->now && k < count; k++) {
		struct event tick = {.kind = EV_TICK};
		assert_int_equal(step(w, &tick), ERR_OK);
	}
	assert_int_equal(applied(w, M), count);
	assert_in_range(w->most, 1, 12u << 20);
	world_free(w);
}

/* Who is removed while a session is open hears no more in it. */
static void test_removed_while_connected(void **state)
{
	struct world *w = world_new();
	struct event ev = {.kind = EV_ADMIT};

	(void)state;
	ev.member.what = MEMBER_REMOVE;
	ev.member.subject = w->who[B].pair.pub;
	assert_int_equal(step(w, &ev), ERR_OK);
	assert_int_equal(w->dropped, SESSION);
	assert_int_equal(say(w, V, &nothing), ERR_MALFORMED);
	world_free(w);
}

/* However many say that they want to join: a member finds room. */
static void test_flood_of_joiners(void **state)
{
	struct world *w = world_new();
	struct event up = {.kind = EV_UP};

	(void)state;
	for (uint64_t k = 0; k < 2 * NODE_PEERS_MAX; k++) {
		up.peer = 100 + k;
		up.up.joining = true;
		up.up.device.b[0] = (uint8_t)k;
		assert_int_equal(step(w, &up), ERR_OK);
	}
	assert_int_not_equal(w->dropped, 0);
	up.peer = 5000;
	up.up.joining = false;
	up.up.device = w->who[V].pair.pub;
	assert_int_equal(step(w, &up), ERR_OK);
	world_free(w);
}

/* A record about what its author cannot have known counts nowhere, whichever comes first:
 * nor if it was made in another log of the same device. */
static void test_inode_not_seen(void **state)
{
	(void)state;
	for (int order = 0; order < 4; order++) {
		const int first = order % 2;
		struct world *w = world_new();
		if (order > 1)
			author_init(w, &w->who[M], B + 1, 2);
		const struct inode_id dir = {w->who[B].inc, 1};
		const struct place at = {INODE_ROOT, bytes_text("d")};
		struct record make[] = {
			{.kind = REC_INODE, .inode = dir, .dot = {dir.inc, 1}, .t = 10},
			{.kind = REC_LINK, .inode = dir, .dot = {dir.inc, 2}, .t = 11}};
		struct record lie = attr_record(w->who[M].inc, 1, 12);
		struct node_stat st;
		make[0].ino = (struct rec_inode){
			.type = TYPE_DIR, .born = {10, dir.inc}, .has_birth = true, .birth = at};
		make[1].link =
			(struct rec_link){.name = {11, dir.inc, 0}, .has_place = true, .place = at};
		lie.inode = dir;
		for (int k = 0; k < 2; k++) {
			const struct forged *f =
				k == first ? &(struct forged){.records = make, .count = 2}
					   : &(struct forged){.records = &lie, .count = 1};
			assert_int_equal(say(w, k == first ? B : M, f), ERR_OK);
		}
		assert_int_equal(node_stat(w->node, dir, 0, &st), ERR_OK);
		assert_int_equal(st.a.mode, 0755);
		world_free(w);
	}
}

/* So much of B's log had been applied when something was forgotten here. */
static void forgets(struct world *w, uint64_t seq)
{
	struct vector *vec = vector_new(&(struct where){w->who[B].inc, seq}, 1);
	struct rkey k = rows_key_view(ROW_FORGOT);
	struct wr value = {0};

	vector_encode(&value, vec);
	assert_int_equal(kv_put(w->kv, (struct bytes){k.b, k.len}, wr_view(&value)), ERR_OK);
	wr_fini(&value);
	vector_unref(vec);
}

/* Who has heard of all that is forgotten here, and refers to something unknown: the tree is made
 * again where that would have put something into it, for others may not have forgotten it; what is
 * written about it alone shows nowhere. */
static void test_what_may_be_forgotten(void **state)
{
	static const struct {
		uint32_t from, count, rebuilt;
	} row[] = {{0, 1, 0}, {1, 2, 0}, {3, 1, 1}, {4, 1, 1}};
	const struct dot version = {77, 8};
	const struct inode_id gone = {77, 7};

	(void)state;
	for (size_t k = 0; k < 2 * ARRAY_LEN(row); k++) {
		struct world *w = world_new();
		const uint64_t inc = w->who[B].inc;
		const struct place back = {INODE_ROOT, bytes_text("back")};
		const struct place below = {gone, bytes_text("below")};
		struct record r[5] = {attr_record(inc, 1, 10),
				      {.kind = REC_CONTENT, .inode = gone},
				      {.kind = REC_INODE, .inode = {inc, 3}},
				      {.kind = REC_INODE, .inode = {inc, 4}},
				      {.kind = REC_LINK, .inode = gone}};
		r[0].inode = gone;
		r[1].content =
			(struct rec_content){.dropped = true, .bases = &version, .bases_count = 1};
		r[2].ino = r[3].ino = (struct rec_inode){
			.type = TYPE_DIR, .born = {10, inc}, .has_birth = true, .birth = back};
		r[3].ino.birth = below;
		r[4].link = (struct rec_link){
			.name = {10, gone.inc, 0}, .has_place = true, .place = back};
		for (uint32_t n = 1; n < ARRAY_LEN(r); n++) {
			r[n].dot = (struct dot){inc, n + 1};
			r[n].t = 10 + n;
		}
		assert_int_equal(say(w, B, &nothing), ERR_OK);
		if (k % 2)
			forgets(w, 1);
		const struct forged f = {.records = &r[row[k / 2].from], .count = row[k / 2].count};
		assert_int_equal(say(w, B, &f), ERR_OK);
		assert_int_equal(applied(w, B), 2);
		assert_int_equal(w->rebuilt, k % 2 ? row[k / 2].rebuilt : 0);
		world_free(w);
	}
}

/* A version that claims to replace one it has not seen: the same tree, whichever comes first. */
static void test_base_not_seen(void **state)
{
	static const uint8_t one[] = {1, 1, 0, 'a'}, two[] = {1, 1, 0, 'b'};
	struct hash shown[2];

	(void)state;
	for (int first = 0; first < 2; first++) {
		struct world *w = world_new();
		const struct inode_id file = {w->who[B].inc, 1};
		struct dot base = {w->who[V].inc, 1};
		struct record make[] = {
			{.kind = REC_INODE, .inode = file, .dot = {file.inc, 1}, .t = 10},
			{.kind = REC_LINK, .inode = file, .dot = {file.inc, 2}, .t = 11}};
		struct record v = {.kind = REC_CONTENT, .inode = file, .dot = base, .t = 20};
		struct record m = {.kind = REC_CONTENT, .inode = file, .t = 21};
		const struct forged made = {.records = make, .count = ARRAY_LEN(make)};
		make[0].ino.type = TYPE_FILE;
		make[0].ino.born = (struct stamp){10, file.inc};
		make[1].link.name = (struct name_id){11, file.inc, 0};
		make[1].link.has_place = true;
		make[1].link.place = (struct place){INODE_ROOT, bytes_text("a")};
		v.content.content = BYTES_OF(one);
		m.dot = (struct dot){w->who[M].inc, 1};
		m.content.content = BYTES_OF(two);
		m.content.bases = &base;
		m.content.bases_count = 1;
		assert_int_equal(say(w, B, &made), ERR_OK);
		const struct vector *saw = vector_new(&(struct where){file.inc, 1}, 1);
		const struct forged honest = {.delta = saw, .records = &v, .count = 1};
		const struct forged liar = {.delta = saw, .records = &m, .count = 1};
		for (int k = 0; k < 2; k++)
			assert_int_equal(k == first ? say(w, V, &honest) : say(w, M, &liar),
					 ERR_OK);
		assert_int_equal(view_digest(node_view(w->node), &shown[first]), ERR_OK);
		vector_unref(saw);
		world_free(w);
	}
	assert_memory_equal(&shown[0], &shown[1], sizeof(shown[0])); /* I2 of the design */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_removal_does_not_stop_others),
		cmocka_unit_test(test_accepted_in_every_order),
		cmocka_unit_test(test_replay_over_a_tree_made_again),
		cmocka_unit_test(test_replay_beside_what_is_set_aside),
		cmocka_unit_test(test_claimed_incarnation),
		cmocka_unit_test(threat_23_clocks),
		cmocka_unit_test(test_flood_of_strangers),
		cmocka_unit_test(test_broken_chain),
		cmocka_unit_test(test_large_vectors),
		cmocka_unit_test(test_flood_of_large_bundles),
		cmocka_unit_test(test_base_not_seen),
		cmocka_unit_test(test_inode_not_seen),
		cmocka_unit_test(test_what_may_be_forgotten),
		cmocka_unit_test(test_backlog),
		cmocka_unit_test(test_removed_while_connected),
		cmocka_unit_test(test_flood_of_joiners),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
