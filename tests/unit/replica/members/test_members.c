// SPDX-License-Identifier: MIT
/* test_members.c - rosters that are written to by several devices, by the largest folder, and by
 * those who have no say */
#include "fake_suite.h"
#include "replica/members/roster.h"
#include "replica/members/seats.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

/* How many bundles of a log are vouched for. */
static uint64_t granted(const struct roster *r, uint64_t inc, bool welcome)
{
	const struct vector *vec;
	uint64_t most = 0;

	for (uint32_t k = 0; (vec = roster_grant(r, &k, welcome, NULL));)
		most = MAX(most, vector_get(vec, inc));
	return most;
}

struct hand { /* a device, and the roster that it holds */
	struct sign_pair device;
	struct kv *kv;
	struct roster *r;
};

static void device_init(struct sign_pair *d, uint32_t number)
{
	uint8_t seed[32] = {0};

	memcpy(seed, &number, sizeof(number));
	seed[31] = 1;
	sign_pair_init(d, seed);
}

static void take(struct hand *h, struct bytes record, enum err want)
{
	bool fresh = false;

	assert_int_equal(roster_add(h->r, record, &fresh), want);
}

static void hand_init(struct hand *h, uint32_t number, const struct folder_id *folder)
{
	device_init(&h->device, number);
	h->kv = kv_new_map();
	assert_non_null(h->kv);
	h->r = roster_new(h->kv, folder, &h->device);
	assert_non_null(h->r);
}

/* The founder, with the founding record. */
static void found(struct hand *h)
{
	struct member_record m = {
		.kind = MEMBER_FOUND, .name = bytes_text("founder"), .text = bytes_text("folder")};
	struct wr w = {0};
	struct folder_id folder;
	struct hash id;

	device_init(&h->device, 0);
	m.author = m.subject = h->device.pub;
	member_encode(&w, &m, &h->device);
	hash_blake(wr_view(&w), &id);
	memcpy(folder.b, id.b, sizeof(folder.b));
	hand_init(h, 0, &folder);
	take(h, wr_view(&w), ERR_OK);
	wr_fini(&w);
}

static struct folder_id folder_of(struct hand *h)
{
	struct folder_id folder;
	struct bytes first;
	struct hash id;

	assert_true(roster_record(h->r, 0, &first));
	hash_blake(first, &id);
	memcpy(folder.b, id.b, sizeof(folder.b));
	return folder;
}

static void hand_fini(struct hand *h)
{
	roster_free(h->r);
	kv_free_map(h->kv);
}

/* All that one holds the other gets. */
static void tell(struct hand *from, struct hand *to)
{
	struct bytes record;

	for (uint32_t k = 0; roster_record(from->r, k, &record); k++)
		take(to, record, ERR_OK);
}

/* Written as its program does, and taken; its hash. */
static struct hash say(struct hand *h, const struct member_record *m)
{
	struct wr w = {0};
	struct hash id;

	assert_int_equal(roster_write(h->r, m, 7, &w), ERR_OK);
	hash_blake(wr_view(&w), &id);
	take(h, wr_view(&w), ERR_OK);
	wr_fini(&w);
	return id;
}

static struct hash say_role(struct hand *h, enum member_kind kind, const struct hand *of,
			    enum role role, struct vector *vec)
{
	return say(h, &(struct member_record){.kind = (uint8_t)kind,
					      .subject = of->device.pub,
					      .role = (uint8_t)role,
					      .name = bytes_text("somebody"),
					      .vec = vec});
}

static struct hash say_addr(struct hand *h, const char *text)
{
	return say(h, &(struct member_record){.kind = MEMBER_ADDR,
					      .subject = h->device.pub,
					      .text = bytes_text(text)});
}

/* Written by a program that does not ask whether it may: after one record. */
static struct hash force(struct hand *by, struct hand *to, struct member_record m,
			 struct hash after)
{
	struct wr w = {0};
	struct hash id;

	m.author = by->device.pub;
	m.parents_count = 1;
	m.parents[0] = after;
	member_encode(&w, &m, &by->device);
	hash_blake(wr_view(&w), &id);
	take(to, wr_view(&w), ERR_OK);
	wr_fini(&w);
	return id;
}

/* As many as may ever be members, and each is known by name, role and address, also after a start;
 * for one more there is no room, but who was one may return. */
static void test_a_full_folder(void **state)
{
	struct hand a;
	struct sign_pair d;
	char name[MEMBER_NAME_MAX + 1];
	struct wr w = {0};

	(void)state;
	found(&a);
	struct member_record m = {.kind = MEMBER_ADD};
	for (uint32_t k = 1; k < MEMBERS_MAX; k++) {
		(void)snprintf(name, sizeof(name), "%064u", k); /* as long as a name may be */
		device_init(&d, k);
		m.subject = d.pub;
		m.role = (uint8_t)(ROLE_HELPER + k % 4);
		m.name = bytes_text(name);
		(void)say(&a, &m);
	}
	device_init(&d, MEMBERS_MAX);
	m.subject = d.pub;
	assert_int_equal(roster_write(a.r, &m, 7, &w), ERR_FULL);
	device_init(&d, 5);
	m = (struct member_record){.kind = MEMBER_REMOVE, .subject = d.pub};
	(void)say(&a, &m);
	m = (struct member_record){
		.kind = MEMBER_ADD, .subject = d.pub, .role = ROLE_READER, .name = bytes_text("5")};
	(void)say(&a, &m);
	for (int turn = 0; turn < 2; turn++) {
		assert_int_equal(roster_count(a.r), MEMBERS_MAX);
		for (uint32_t k = 1; k < MEMBERS_MAX; k++) {
			device_init(&d, k);
			const struct roster_member *is = roster_find(a.r, &d.pub);
			assert_non_null(is);
			assert_int_equal(is->role, k == 5 ? ROLE_READER : ROLE_HELPER + k % 4);
			assert_int_equal(strtoul(is->name, NULL, 10), k);
			assert_int_equal(strlen(is->name), k == 5 ? 1 : MEMBER_NAME_MAX);
			assert_string_equal(is->addr, "");
		}
		const struct folder_id folder = folder_of(&a);
		roster_free(a.r);
		a.r = roster_new(a.kv, &folder, &a.device);
		assert_int_equal(roster_load(a.r), ERR_OK);
	}
	wr_fini(&w);
	hand_fini(&a);
}

#define CROWD 21

static uint32_t parents_of_last(struct hand *h)
{
	struct member_record m;
	struct bytes record = {0};

	for (uint32_t k = 0; roster_record(h->r, k, &record); k++) {
	}
	assert_int_equal(member_decode(record, &m), ERR_OK);
	vector_unref(m.vec);
	return m.parents_count;
}

/* Many say something at once: the next record joins as many heads as it may name, the one after it
 * the others; and what each had said is there. */
static void test_many_heads(void **state)
{
	struct hand a, crowd[CROWD];
	char addr[] = "host00:1";

	(void)state;
	found(&a);
	const struct folder_id folder = folder_of(&a);
	for (uint32_t k = 0; k < CROWD; k++) {
		hand_init(&crowd[k], 1 + k, &folder);
		(void)say_role(&a, MEMBER_ADD, &crowd[k], ROLE_READER, NULL);
	}
	for (uint32_t k = 0; k < CROWD; k++)
		tell(&a, &crowd[k]);
	for (uint32_t k = 0; k < CROWD; k++) {
		addr[4] = (char)('0' + k / 10);
		addr[5] = (char)('0' + k % 10);
		(void)say_addr(&crowd[k], addr);
		tell(&crowd[k], &a);
	}
	(void)say_addr(&a, "a:1");
	assert_int_equal(parents_of_last(&a), MEMBER_PARENTS_MAX);
	(void)say_addr(&a, "a:2");
	assert_int_equal(parents_of_last(&a), CROWD - MEMBER_PARENTS_MAX + 1);
	(void)say_addr(&a, "a:3");
	assert_int_equal(parents_of_last(&a), 1);
	for (uint32_t k = 0; k < CROWD; k++) {
		const struct roster_member *m = roster_find(a.r, &crowd[k].device.pub);
		addr[4] = (char)('0' + k / 10);
		addr[5] = (char)('0' + k % 10);
		assert_string_equal(m->addr, addr);
		hand_fini(&crowd[k]);
	}
	assert_string_equal(roster_find(a.r, &a.device.pub)->addr, "a:3");
	hand_fini(&a);
}

struct folder { /* a founder, a writer and a reader, who hold the same */
	struct hand a, w, r;
	struct folder_id id;
	struct hash last;
};

static void folder_init(struct folder *f)
{
	found(&f->a);
	f->id = folder_of(&f->a);
	hand_init(&f->w, 1, &f->id);
	hand_init(&f->r, 2, &f->id);
	(void)say_role(&f->a, MEMBER_ADD, &f->w, ROLE_WRITER, NULL);
	f->last = say_role(&f->a, MEMBER_ADD, &f->r, ROLE_READER, NULL);
	tell(&f->a, &f->w);
	tell(&f->a, &f->r);
}

static void folder_fini(struct folder *f)
{
	hand_fini(&f->a);
	hand_fini(&f->w);
	hand_fini(&f->r);
}

/* What one says who has no right to is kept, and means nothing: an invitation is not used by it,
 * keys do not come from it, and what follows it counts.  So is a kind that is not known here. */
static void test_who_has_no_say(void **state)
{
	struct folder f;
	uint8_t key[KEY_LEN] = {0};
	struct wr box = {0};
	const uint8_t seed[32] = {5};
	const struct hash token = {{9}};

	(void)state;
	folder_init(&f);
	assert_int_equal(seats_key_box(1, key, &f.a.device.pub, seed, &box), ERR_OK);
	struct member_record m = {.folder = f.id,
				  .kind = MEMBER_ADD,
				  .subject = f.a.device.pub,
				  .role = ROLE_WRITER,
				  .name = bytes_text("x"),
				  .token = token,
				  .box = wr_view(&box)};
	struct hash last = force(&f.r, &f.a, m, f.last);
	m.kind = MEMBER_KEYS;
	m.epoch = 1;
	last = force(&f.w, &f.a, m, last);
	last = force(&f.w, &f.a, (struct member_record){.folder = f.id, .kind = 77}, last);
	assert_false(roster_token_uses(f.a.r, &token, NULL));
	assert_false(roster_key(f.a.r, 1, key));
	assert_int_equal(roster_count(f.a.r), 3);
	m = (struct member_record){.folder = f.id,
				   .kind = MEMBER_ADDR,
				   .subject = f.w.device.pub,
				   .text = bytes_text("w:1")};
	(void)force(&f.w, &f.a, m, last);
	assert_string_equal(roster_find(f.a.r, &f.w.device.pub)->addr, "w:1");
	wr_fini(&box);
	folder_fini(&f);
}

/* A record is of one folder, whatever it goes on from; who is no member writes none. */
static void test_of_another_folder(void **state)
{
	struct folder f;
	struct hand stranger;
	struct wr w = {0};

	(void)state;
	folder_init(&f);
	struct member_record m = {.folder = f.id,
				  .kind = MEMBER_ADDR,
				  .author = f.w.device.pub,
				  .subject = f.w.device.pub,
				  .text = bytes_text("w:1"),
				  .parents_count = 1,
				  .parents = {f.last}};
	m.folder.b[0] ^= 1;
	member_encode(&w, &m, &f.w.device);
	take(&f.a, wr_view(&w), ERR_MALFORMED);
	hand_init(&stranger, 3, &f.id);
	m = (struct member_record){
		.kind = MEMBER_ADDR, .subject = stranger.device.pub, .text = bytes_text("s:1")};
	assert_int_equal(roster_write(stranger.r, &m, 7, &w), ERR_REFUSED);
	tell(&f.a, &stranger);
	assert_int_equal(roster_write(stranger.r, &m, 7, &w), ERR_REFUSED);
	wr_fini(&w);
	hand_fini(&stranger);
	folder_fini(&f);
}

/* What is answered of one record is not what was worked out for another: a head that knows less, or
 * the parents of a record that came meanwhile; nor does a device that came later have a role. */
static void test_asked_in_between(void **state)
{
	struct folder f;
	struct hand late;

	(void)state;
	folder_init(&f);
	const struct device_id *w = &f.w.device.pub;
	struct hash reader = say_role(&f.a, MEMBER_ROLE, &f.w, ROLE_READER, NULL);
	for (int k = 0; k < 3; k++) {
		assert_int_equal(roster_role_at(f.a.r, &reader, w), ROLE_READER);
		assert_int_equal(roster_role_at(f.a.r, &f.last, w), ROLE_WRITER);
	}
	assert_int_equal(roster_role_at(f.a.r, &reader, w), ROLE_READER);
	(void)say_addr(&f.w, "w:1"); /* it has not heard of it */
	tell(&f.w, &f.a);
	assert_int_equal(roster_role_at(f.a.r, &reader, w), ROLE_READER);
	hand_init(&late, 3, &f.id);
	(void)say_role(&f.a, MEMBER_ADD, &late, ROLE_WRITER, NULL);
	assert_int_equal(roster_role_at(f.a.r, &reader, &late.device.pub), ROLE_NONE);
	reader.b[0] ^= 1; /* there is no such record */
	assert_int_equal(roster_role_at(f.a.r, &reader, w), ROLE_NONE);
	hand_fini(&late);
	folder_fini(&f);
}

static void check_head(struct hand *h, const struct hash *want, bool writing)
{
	struct hash is;

	if (writing)
		roster_head_writing(h->r, &is);
	else
		roster_head(h->r, &is);
	assert_memory_equal(&is, want, sizeof(is));
}

/* What the writer's bundles name: the last record about it by which it has its role; rejected twice
 * at once there is none that knows of both, until one joins them.  When it may write no more, what
 * it had written goes out under the last by which it might. */
static void test_what_bundles_name(void **state)
{
	struct folder f;
	const struct where five = {77, 5}, six = {77, 6};
	struct vector *v5 = vector_new(&five, 1), *v6 = vector_new(&six, 1);

	(void)state;
	folder_init(&f);
	struct hash addr = say_addr(&f.w, "w:1");
	check_head(&f.w, &addr, false);
	tell(&f.w, &f.a);
	(void)say_addr(&f.a, "a:1");
	struct hash other = say_role(&f.a, MEMBER_ADD, &f.r, ROLE_READER, NULL);
	tell(&f.a, &f.w);
	check_head(&f.w, &addr, false); /* none of that is about it */
	struct member_record m = {.folder = f.id, .kind = MEMBER_REMOVE, .subject = f.w.device.pub};
	(void)force(&f.r, &f.w, m, other);
	check_head(&f.w, &addr, false); /* nor does that count */

	struct hand second;
	hand_init(&second, 4, &f.id);
	(void)say_role(&f.a, MEMBER_ADD, &second, ROLE_WRITER, NULL);
	tell(&f.a, &second);
	(void)say_role(&f.a, MEMBER_REJECT, &f.w, ROLE_NONE, v5);
	(void)say_role(&second, MEMBER_REJECT, &f.w, ROLE_NONE, v6);
	tell(&f.a, &f.w);
	tell(&second, &f.w);
	struct hash head;
	roster_head(f.w.r, &head);
	assert_true(roster_limit(f.w.r, &f.w.device.pub, &head, 77) != UINT64_MAX);
	assert_int_equal(roster_limit(f.w.r, &f.w.device.pub, &addr, 77), 5);
	struct hash both = say_addr(&f.w, "w:2");
	check_head(&f.w, &both, false);
	assert_true(roster_limit(f.w.r, &f.w.device.pub, &both, 77) == UINT64_MAX);

	tell(&f.w, &f.a);
	struct hash out = say_role(&f.a, MEMBER_ROLE, &f.w, ROLE_READER, v6);
	tell(&f.a, &f.w);
	check_head(&f.w, &out, false);
	check_head(&f.w, &both, true);
	check_head(&f.r, &f.last, true); /* one that never might has but its own */
	vector_unref(v5);
	vector_unref(v6);
	hand_fini(&second);
	folder_fini(&f);
}

/* What was held when somebody was removed is to be had before anything is forgotten; what is
 * accepted, and what a newcomer found, is vouched for, and limits nobody. */
static void test_what_records_vouch_for(void **state)
{
	struct folder f;
	const struct where three = {77, 3}, four = {77, 4}, five = {77, 5};
	const struct bundle_tag tag = {{1}};
	const struct where marked[] = {five, member_mark(&tag)}; /* which no log has */
	struct vector *v3 = vector_new(&three, 1), *v4 = vector_new(&four, 1),
		      *v5 = vector_new(&five, 1), *told = vector_new(marked, 2);
	struct hand late;

	(void)state;
	folder_init(&f);
	hand_init(&late, 4, &f.id);
	assert_int_equal(granted(f.a.r, 77, true), 0);
	(void)say_role(&f.a, MEMBER_ACCEPT, &f.w, ROLE_NONE, v3);
	assert_int_equal(granted(f.a.r, 77, false), 3);
	(void)say_role(&f.a, MEMBER_ADD, &late, ROLE_WRITER, v4);
	assert_int_equal(granted(f.a.r, 77, false), 3);
	assert_int_equal(granted(f.a.r, 77, true), 4);
	assert_int_equal(roster_limit(f.a.r, &f.w.device.pub, &f.last, 77), UINT64_MAX);
	assert_true(roster_covered(f.a.r, NULL));
	(void)say_role(&f.a, MEMBER_REMOVE, &late, ROLE_NONE, told);
	assert_int_equal(granted(f.a.r, 77, false), 5);
	assert_false(roster_covered(f.a.r, v4));
	assert_true(roster_covered(f.a.r, v5));
	vector_unref(told);
	vector_unref(v3);
	vector_unref(v4);
	vector_unref(v5);
	hand_fini(&late);
	folder_fini(&f);
}

#define FLOOD 320

struct sum { /* of some records: the exclusive-or of their hashes */
	struct hash of;
	bool in[FLOOD];
};

static void sum_add(struct sum *to, const struct sum *s)
{
	for (size_t b = 0; b < HASH_LEN; b++)
		to->of.b[b] ^= s->of.b[b];
	for (size_t k = 0; k < FLOOD; k++)
		to->in[k] ^= s->in[k];
}

/* An even number of records, the exclusive-or of whose hashes is zero. */
static struct sum cancels_out(const struct hash *hashes)
{
	static struct sum by_bit[HASH_LEN * 8];
	static bool have[HASH_LEN * 8];
	struct sum odd = {.in = {false}};
	bool any_odd = false;

	for (size_t k = 0; k < FLOOD; k++) {
		struct sum s = {.of = hashes[k], .in = {[0] = false}};
		size_t bit = 0, count = 0;
		s.in[k] = true;
		for (; bit < HASH_LEN * 8; bit++) {
			if (!(s.of.b[bit / 8] >> (bit % 8) & 1))
				continue;
			if (!have[bit])
				break;
			sum_add(&s, &by_bit[bit]);
		}
		if (bit < HASH_LEN * 8) {
			by_bit[bit] = s;
			have[bit] = true;
			continue;
		}
		for (size_t n = 0; n < FLOOD; n++)
			count += s.in[n];
		if (count % 2 && any_odd)
			sum_add(&s, &odd);
		if (count % 2 == 0 || any_odd)
			return s;
		odd = s;
		any_odd = true;
	}
	assert_true(false);
	return odd;
}

/* Two members that hold different records find that out when they meet, whatever a third has
 * written to keep them from it. */
static void test_digests_differ(void **state)
{
	struct folder f;
	static struct wr raw[FLOOD];
	static struct hash hashes[FLOOD];
	struct hash a, w;
	uint32_t taken = 0;

	(void)state;
	folder_init(&f);
	for (uint32_t k = 0; k < FLOOD; k++) {
		char text[16];
		(void)snprintf(text, sizeof(text), "r:%u", k);
		struct member_record m = {.folder = f.id,
					  .kind = MEMBER_ADDR,
					  .author = f.r.device.pub,
					  .subject = f.r.device.pub,
					  .text = bytes_text(text),
					  .parents_count = 1,
					  .parents = {f.last}};
		member_encode(&raw[k], &m, &f.r.device);
		hash_blake(wr_view(&raw[k]), &hashes[k]);
	}
	const struct sum s = cancels_out(hashes);
	for (uint32_t k = 0; k < FLOOD; k++)
		if (s.in[k])
			take(taken++ % 2 ? &f.a : &f.w, wr_view(&raw[k]), ERR_OK);
	assert_true(taken > 2 && taken % 2 == 0);
	roster_digest(f.a.r, &a);
	roster_digest(f.w.r, &w);
	assert_memory_not_equal(&a, &w, sizeof(a));
	for (uint32_t k = 0; k < FLOOD; k++)
		wr_fini(&raw[k]);
	folder_fini(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_full_folder),
		cmocka_unit_test(test_many_heads),
		cmocka_unit_test(test_digests_differ),
		cmocka_unit_test(test_who_has_no_say),
		cmocka_unit_test(test_of_another_folder),
		cmocka_unit_test(test_asked_in_between),
		cmocka_unit_test(test_what_bundles_name),
		cmocka_unit_test(test_what_records_vouch_for),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
