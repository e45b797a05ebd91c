// SPDX-License-Identifier: MIT
/* test_forgers.c - who has the folder's key, and writes what it may not or in another's name */
#include "hearfix.h"

static struct hash digest(struct world *w)
{
	struct hash h;

	assert_int_equal(view_digest(node_view(w->node), &h), ERR_OK);
	return h;
}

static void is_still(struct world *w, struct hash before)
{
	const struct hash now = digest(w);

	assert_memory_equal(&before, &now, sizeof(now));
}

/* A file with a name, contents and a mode, and a record of a later version. */
static void of_every_kind(struct record r[5], uint64_t inc)
{
	static const uint8_t content[] = {1, 1, 0, 'x'};
	const struct inode_id inode = {inc, 1};

	r[0] = (struct record){.kind = REC_INODE, .ino = {.type = TYPE_FILE, .born = {1, inc}}};
	r[1] = (struct record){.kind = REC_CONTENT, .content.content = BYTES_OF(content)};
	r[2] = (struct record){
		.kind = REC_LINK,
		.link = {{3, inc, 0}, .has_place = true, .place = {INODE_ROOT, bytes_text("f")}}};
	r[3] = attr_record(inc, 4, 4);
	r[4] = (struct record){.kind = 200, .unknown = bytes_text("later")};
	for (uint64_t k = 0; k < 5; k++) {
		r[k].inode = inode;
		r[k].dot = (struct dot){inc, k + 1};
		r[k].t = k + 1;
	}
}

/* A reader signs bundle after bundle, each the first of a new log; a writer's like them is taken.
 */
static void threat_01_a_reader_writes(void **state)
{
	const uint64_t count = getenv("PEERFS_FULL") ? 1000000 : 5000;
	struct world *w = world_new();
	const struct hash before = digest(w);
	const uint32_t frames = w->frames_count;
	struct record r[5];
	struct shown s;

	(void)state;
	for (uint64_t k = 0; k < count; k++) {
		author_init(w, &w->who[READER], READER + 1, k);
		of_every_kind(r, w->who[READER].inc);
		assert_int_equal(
			say(w, READER,
			    &(struct forged){.records = r, .count = 1 + (uint32_t)(k % 5)}),
			ERR_OK);
	}
	assert_int_equal(w->frames_count, frames);
	is_still(w, before);
	of_every_kind(r, w->who[M].inc);
	assert_int_equal(say(w, M, &(struct forged){.records = r, .count = 5}), ERR_OK);
	assert_int_equal(view_lookup(node_view(w->node), INODE_ROOT, bytes_text("f"), &s), ERR_OK);
	world_free(w);
}

static bool passes(struct bytes raw)
{
	struct bundle_head h;

	if (bundle_decode(raw, &h))
		return false;
	const bool signed_so = bundle_verify(raw, &h);

	bundle_head_fini(&h);
	return signed_so;
}

/* Again, spliced at any byte, in another folder, or under another's signature. */
static void threat_02_bundles_are_used_again(void **state)
{
	struct world *w = world_new();
	struct record r[5];

	(void)state;
	of_every_kind(r, w->who[M].inc);
	struct wr first = made(w, M, &(struct forged){.records = r, .count = 3});
	struct wr second = made(w, M, &(struct forged){.records = r + 3, .count = 2});
	assert_int_equal(hear(w, wr_view(&first)), ERR_OK);
	const struct hash before = digest(w);
	const uint32_t frames = w->frames_count;

	assert_int_equal(hear(w, wr_view(&first)), ERR_OK);
	for (size_t at = 0; at < second.len; at++) {
		struct wr spliced = {0};

		wr_raw(&spliced, second.at, at);
		wr_raw(&spliced, first.at + at, first.len - at);
		assert_int_equal(passes(wr_view(&spliced)),
				 bytes_equal(wr_view(&spliced), wr_view(&first)));
		wr_fini(&spliced);
	}
	struct event elsewhere = {
		.kind = EV_BUNDLE, .peer = SESSION, .bundle.take = opened(w, wr_view(&second))};
	elsewhere.bundle.take->head.folder.b[0] ^= 1;
	assert_int_equal(step(w, &elsewhere), ERR_MALFORMED);
	second.len -= SIG_LEN;
	bundle_sign(&second, 0, &w->who[B].pair);
	assert_false(passes(wr_view(&second)));
	assert_int_equal(w->frames_count, frames);
	(void)say(w, B,
		  &(struct forged){.records = r + 3, .count = 1}); /* M's record, as B's own */
	is_still(w, before);
	wr_fini(&first);
	wr_fini(&second);
	world_free(w);
}

/* Two say that a third has signed two bundles under one number; without them nobody believes it. */
static void threat_28_a_fork_is_made_up(void **state)
{
	struct world *w = world_new();
	struct record r[5];
	struct node_fork fork;
	const uint8_t another[WIRE_HEAD] = {1};
	const struct where last = {w->who[M].inc, 1};

	(void)state;
	of_every_kind(r, w->who[M].inc);
	assert_int_equal(say(w, M, &(struct forged){.records = r, .count = 3}), ERR_OK);
	const struct hash before = digest(w);
	struct event told = {
		.kind = EV_VECTOR,
		.peer = SESSION,
		.vector = {.take_applied = vector_new(&last, 1), .heads = BYTES_OF(another)}};

	assert_int_equal(step(w, &told), ERR_OK);
	struct author framed = w->who[M];
	framed.seq = 0;
	framed.prev = (struct hash){{0}};
	struct wr twin = {0};
	raw_bundle(w, &framed, &(struct forged){.records = r, .count = 2}, &twin);
	const struct bundle_tag true_tag = node_tag(w->node, last);
	twin.len -= SIG_LEN;
	bundle_sign(&twin, 0, &w->who[V].pair);
	assert_false(passes(wr_view(&twin)));
	assert_int_equal(node_forks(w->node, &fork, 1), 0);
	assert_false(bundle_tag_none(&true_tag));
	is_still(w, before);
	twin.len -= SIG_LEN; /* with its own signature it is a proof */
	bundle_sign(&twin, 0, &w->who[M].pair);
	assert_int_equal(hear(w, wr_view(&twin)), ERR_OK);
	assert_int_equal(node_forks(w->node, &fork, 1), 1);
	wr_fini(&twin);
	world_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(threat_01_a_reader_writes),
		cmocka_unit_test(threat_02_bundles_are_used_again),
		cmocka_unit_test(threat_28_a_fork_is_made_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
