// SPDX-License-Identifier: MIT
/* test_mirror.c - a helper: what it comes to hold, what it passes on, and what it cannot do */
#include "pair.h"
#include "replica/node_impl.h"
#include "replica/transfer/mapping.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

static void meet(struct side *x, struct side *y)
{
	pair_meet(x, y);
	pair_run(x->pair);
}

/* Of so many chunks, no two alike. */
static struct wr put(struct side *s, const char *name, uint32_t chunks)
{
	struct wr content = {0};

	for (uint32_t k = 0; k < chunks * (PAIR_CHUNK / 4); k++)
		wr_u32(&content, k << 8 | (uint8_t)name[0]);
	(void)pair_put(s, name, wr_view(&content));
	pair_run(s->pair);
	return content;
}

/* From whom it is linked with; takes want. */
static void reads(struct side *s, const char *name, struct wr want)
{
	struct wr got = {0};
	struct shown shown;

	assert_int_equal(pair_lookup(s, name, &shown), ERR_OK);
	const uint64_t file = pair_open(s, shown.file, false);
	for (int tries = 0; got.len < want.len; s->woken_count = 0) {
		const enum err e = pair_read(s, file, got.len, PAIR_CHUNK, 1, &got);

		tries = e ? tries + 1 : 0;
		assert_true(tries < MANIFEST_DEPTH_MAX);
		pair_run(s->pair);
	}
	assert_memory_equal(got.at, want.at, want.len);
	assert_int_equal(pair_close(s, file, false), ERR_OK);
	wr_fini(&got);
	wr_fini(&want);
}

/* A and B are members, and know the helper. */
static struct side *with_helper(struct pair *p)
{
	struct side *helper = pair_add(p, "helper");

	pair_let_in(&p->a, helper, ROLE_HELPER);
	meet(&p->a, &p->b);
	meet(&p->a, helper);
	return helper;
}

static enum err tell(struct side *s, enum event_kind kind, uint64_t number, struct bytes names)
{
	struct event ev = {.kind = kind,
			   .peer = s->pair->session,
			   .names = {.at = names.at,
				     .count = (uint32_t)(names.len / HASH_LEN),
				     .number = number}};

	return pair_step(s, &ev);
}

/* What was there before, on more than one page, and what comes later; also over a restart. */
static void test_it_holds_all(void **state)
{
	struct node_keys keys;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	const struct wr before = put(&p.a, "before", 40);
	for (char name[] = "A"; p.a.pieces_count <= WIRE_NAMES_MAX; name[0]++)
		free(put(&p.a, name, 40).at);
	struct side *helper = with_helper(&p);
	assert_int_equal(helper->pieces_count, p.a.pieces_count);
	const struct wr later = put(&p.a, "later", 3);
	assert_int_equal(helper->pieces_count, p.a.pieces_count);
	pair_unlink(&p);
	pair_stop(helper);
	pair_start(helper);
	meet(helper, &p.b);
	reads(&p.b, "before", before);
	reads(&p.b, "later", later);
	node_keys(helper->node, &keys);
	assert_false(keys.have);
	assert_int_equal(pair_entries(helper), 0);
	pair_fini(&p);
}

/* A reader is not told no for what the helper can get; for what nobody has, it is. */
static void test_it_relays(void **state)
{
	struct pair p;
	const struct hash nowhere = {{1}};

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct side *helper = with_helper(&p);
	helper->deaf = true;
	struct wr content = put(&p.a, "f", 1);
	helper->deaf = false;
	const uint32_t sent = helper->did[ACT_SEND];
	assert_int_equal(tell(helper, EV_WANT, 0, BYTES_OF(p.a.pieces[0].name.b)), ERR_OK);
	assert_int_equal(helper->did[ACT_SEND], sent + 1);
	assert_int_equal(p.queue[0].at[0], WIRE_NEED);
	pair_run(&p);
	assert_int_equal(helper->did[ACT_SEND_PIECE], 1);
	assert_int_equal(tell(helper, EV_WANT, 0, BYTES_OF(nowhere.b)), ERR_OK);
	assert_true(pair_run_one(&p) && pair_run_one(&p));
	assert_int_equal(p.queue[0].at[0], WIRE_NO);
	assert_ptr_equal(p.queue[0].to, &p.a);
	wr_fini(&content);
	pair_fini(&p);
}

/* A page is answered when there is room for the next.  What cannot be noted is not lost, and costs
 * nobody its session: it may be another that has offered too much. */
static void test_offers_are_bounded(void **state)
{
	static struct hash names[WIRE_NAMES_MAX];
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct side *helper = with_helper(&p);
	for (uint32_t count = 0; count <= FETCH_WANTS_MAX;) {
		for (size_t k = 0; k < WIRE_NAMES_MAX; k++)
			bytes_put_u32(names[k].b, ++count);
		const uint32_t had = p.queue_count;
		assert_int_equal(tell(helper, EV_OFFER, WIRE_OFFER_PAGE, BYTES_OF(names)), ERR_OK);
		assert_int_equal(p.queue_count > had &&
					 p.queue[p.queue_count - 1].at[0] == WIRE_LACK,
				 count < MIRROR_WANTS);
	}
	assert_int_equal(fetch_count(helper->node->fetch), MIRROR_WANTS_MAX);
	free(put(&p.a, "meanwhile", 3).at);
	assert_int_equal(helper->pieces_count, p.a.pieces_count);
	pair_fini(&p);
}

/* Bundles that a peer never takes fill the window for a while, and then let others by. */
static void test_a_log_rests(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	p.b.deaf = true;
	free(put(&p.a, "f", 1).at);
	for (uint32_t k = 1; k <= SPREAD_STALLS + 2; k++) {
		const uint32_t sent = p.a.did[ACT_SEND_BUNDLE];

		pair_wait(&p, SPREAD_AGAIN_USEC);
		pair_run(&p);
		assert_int_equal(p.a.did[ACT_SEND_BUNDLE] > sent, k < SPREAD_STALLS);
	}
	p.b.deaf = false;
	pair_wait(&p, SPREAD_REST_USEC);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.b), 1);
	pair_fini(&p);
}

/* Of two that leave at once, neither counts on the other. */
static void test_who_leaves_has_nothing(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct wr content = put(&p.a, "f", 1);
	for (uint32_t leaving = 0; leaving < 2; leaving++) {
		struct event ev = {.kind = EV_OFFER,
				   .peer = p.session,
				   .names = {.at = p.a.pieces[0].name.b,
					     .count = 1,
					     .number = 7,
					     .leaving = leaving}};
		struct wire_message m;

		assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
		assert_int_equal(wire_decode((struct bytes){p.queue[0].at, p.queue[0].len}, &m),
				 ERR_OK);
		assert_true(m.type == WIRE_LACK && m.names.number == 7 && m.names.count == leaving);
		pair_forget(&p);
	}
	wr_fini(&content);
	pair_fini(&p);
}

/* Given keys after all, it shows what it had taken for empty. */
static void test_it_comes_to_read(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_HELPER);
	const struct wr content = put(&p.a, "f", 20);
	struct event ev = {.kind = EV_ADMIT,
			   .member = {MEMBER_ROLE, p.b.config.device.pub, ROLE_READER}};
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	pair_run(&p);
	pair_same(&p);
	reads(&p.b, "f", content);
	pair_fini(&p);
}

/* A helper that is put back takes nobody with it, and is brought up to date by the first it meets.
 */
static void threat_04_a_helper_goes_back(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct side *helper = with_helper(&p);
	const struct side *image = pair_copy(helper);
	const struct wr content = put(&p.a, "f", 2);
	meet(helper, &p.b);
	reads(&p.b, "f", content);
	pair_unlink(&p);
	pair_put_back(helper, image);
	pair_start(helper);
	meet(helper, &p.b);
	pair_same(&p);
	assert_true(vector_covers(node_vector(helper->node), node_vector(p.a.node)));
	assert_int_equal(helper->pieces_count, p.a.pieces_count);
	pair_fini(&p);
}

/* Another piece, or this one with any byte changed or cut off, is not taken for it. */
static void threat_05_pieces_are_what_was_asked(void **state)
{
	struct pair p;
	struct wr got = {0}, false_one = {0};
	struct shown shown;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct wr other = put(&p.a, "other", 1), content = put(&p.a, "f", 1);
	assert_int_equal(pair_lookup(&p.b, "f", &shown), ERR_OK);
	const uint64_t file = pair_open(&p.b, shown.file, false);
	assert_int_equal(pair_read(&p.b, file, 0, 10, 1, &got), ERR_AGAIN);
	p.a.deaf = true;
	for (size_t k = 0; k < 2 * (size_t)p.a.pieces[1].len; k += k < 256 ? 1 : 61) {
		const struct pair_piece *piece = &p.a.pieces[1];

		wr_reset(&false_one);
		wr_u8(&false_one, WIRE_DATA);
		wr_raw(&false_one, p.a.packs.at + piece->addr, piece->len);
		if (k % 2)
			false_one.at[1 + k / 2] ^= 1;
		else
			false_one.len = 2 + k / 2 % (piece->len - 1);
		pair_send(&p.b, wr_view(&false_one));
		pair_run(&p);
	}
	false_one.len = 1;
	wr_raw(&false_one, p.a.packs.at + p.a.pieces[0].addr, p.a.pieces[0].len);
	pair_send(&p.b, wr_view(&false_one));
	pair_run(&p);
	assert_int_equal(mapping_has(p.b.kv, &p.a.pieces[1].name), ERR_NOENT);
	assert_int_equal(p.b.woken_count, 1); /* the only holder has not got it */
	assert_int_equal(p.b.woken[0].err, ERR_UNREACHABLE);
	p.a.deaf = false;
	meet(&p.a, &p.b);
	reads(&p.b, "f", content);
	wr_fini(&other);
	wr_fini(&false_one);
	pair_fini(&p);
}

/* Whoever has the same file in another folder learns nothing from names, nor from ids. */
static void threat_06_a_known_file_is_not_known(void **state)
{
	struct node_keys keys[2];
	struct hash names[2];

	(void)state;
	for (uint8_t k = 0; k < 2; k++) {
		struct pair p;

		pair_init(&p, ROLE_NONE);
		if (k) { /* another folder, in its place */
			pair_stop(&p.a);
			wr_reset(&p.a.journal);
			p.a.config.seed[5]++;
			assert_int_equal(
				node_found(&p.a.config, bytes_text("folder"), 1, &p.a.journal),
				ERR_OK);
			p.a.frames_count = 1;
			p.a.frames[0].len = p.a.journal.len;
			pair_start(&p.a);
		}
		struct wr content = put(&p.a, "f", 1);
		node_keys(p.a.node, &keys[k]);
		names[k] = p.a.pieces[0].name;
		wr_fini(&content);
		pair_fini(&p);
	}
	assert_memory_not_equal(&names[0], &names[1], HASH_LEN);
	assert_memory_not_equal(keys[0].id_key, keys[1].id_key, KEY_LEN);
	assert_memory_not_equal(keys[0].cut_key, keys[1].cut_key, KEY_LEN);
}

/* Every role and every request: members are answered alike, one who only asks to join never. */
static void threat_24_who_may_ask_what(void **state)
{
	static const enum event_kind kinds[] = {EV_WANT, EV_OFFER, EV_LACK, EV_VECTOR};

	(void)state;
	for (enum role role = ROLE_NONE; role <= ROLE_ADMIN; role++) {
		struct pair p;

		pair_init(&p, role);
		struct wr content = put(&p.a, "f", 1);
		if (role == ROLE_NONE)
			pair_link_to_join(&p, (const uint8_t[32]){0});
		for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
			struct event ev = {.kind = kinds[k], .peer = p.session};

			pair_forget(&p);
			if (kinds[k] == EV_VECTOR)
				ev.vector.take_applied = vector_new(NULL, 0);
			const enum err e =
				kinds[k] == EV_VECTOR
					? pair_step(&p.a, &ev)
					: tell(&p.a, kinds[k], 7, BYTES_OF(p.a.pieces[0].name.b));
			assert_int_equal(e, role == ROLE_NONE ? ERR_MALFORMED : ERR_OK);
			assert_int_equal(p.queue_count > 0,
					 role != ROLE_NONE && kinds[k] != EV_LACK);
		}
		wr_fini(&content);
		pair_fini(&p);
	}
}

/* Nobody waits for a recovery sheet to say what it has seen. */
static void test_a_sheet_holds_nothing_back(void **state)
{
	struct event ev = {.kind = EV_ADMIT, .member.what = MEMBER_ADD};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	ev.member.subject = p.b.config.device.pub;
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	assert_int_equal(pair_step(&p.a, &ev), ERR_EXIST);
	meet(&p.a, &p.b); /* with no roster at all */
	assert_true(node_is_member(p.b.node));
	p.b.deaf = true;
	struct wr content = put(&p.a, "f", 1);
	struct vector *stable = stable_vector(p.a.node->stable, node_vector(p.a.node));
	assert_true(stable->count == 1 && vector_covers(stable, node_vector(p.a.node)));
	vector_unref(stable);
	wr_fini(&content);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_it_holds_all),
		cmocka_unit_test(test_it_relays),
		cmocka_unit_test(test_offers_are_bounded),
		cmocka_unit_test(test_a_log_rests),
		cmocka_unit_test(test_who_leaves_has_nothing),
		cmocka_unit_test(test_it_comes_to_read),
		cmocka_unit_test(threat_04_a_helper_goes_back),
		cmocka_unit_test(threat_05_pieces_are_what_was_asked),
		cmocka_unit_test(threat_06_a_known_file_is_not_known),
		cmocka_unit_test(threat_24_who_may_ask_what),
		cmocka_unit_test(test_a_sheet_holds_nothing_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
