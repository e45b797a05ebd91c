// SPDX-License-Identifier: MIT
/* test_wire.c - messages and invitations: there and back, cut short, at each limit and past it */
#include "base/hash.h"
#include "codec/block_filter.h"
#include "codec/manifest.h"
#include "codec/wire.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>

static uint8_t names[(WIRE_NAMES_MAX + 1) * HASH_LEN];

static void drop(struct wire_message *m)
{
	if (m->type == WIRE_VECTOR)
		vector_unref(m->vector.applied);
}

/* Decode a copy of exactly that length, so that ASan sees a read past the end. */
static enum err decode_exact(struct bytes b)
{
	uint8_t *copy = malloc(b.len ? b.len : 1);
	struct wire_message m = {.type = 77};

	if (b.len)
		memcpy(copy, b.at, b.len);
	enum err e = wire_decode((struct bytes){copy, b.len}, &m);
	if (e)
		assert_int_equal(m.type, 77); /* *ret is left alone */
	else
		drop(&m);
	free(copy);
	return e;
}

/* Every message decodes to what re-encodes to the same bytes; returns them in w. */
static void round_trip(const struct wire_message *m, struct wr *w)
{
	struct wire_message back;
	struct wr again = {0};

	wr_reset(w);
	wire_encode(w, m);
	assert_int_equal(wire_decode(wr_view(w), &back), ERR_OK);
	assert_int_equal(back.type, m->type);
	wire_encode(&again, &back);
	assert_true(bytes_equal(wr_view(w), wr_view(&again)));
	drop(&back);
	wr_fini(&again);
}

/* No shorter message is accepted (free: its last free bytes may be fewer), and none longer. */
static void refuses_other_lengths(struct wr *w, size_t free_bytes, bool grows)
{
	for (size_t len = 0; len + free_bytes < w->len; len++)
		assert_int_equal(decode_exact((struct bytes){w->at, len}), ERR_MALFORMED);
	wr_u8(w, 'x');
	assert_int_equal(decode_exact(wr_view(w)), grows ? ERR_OK : ERR_MALFORMED);
}

static struct wire_message join_of(struct bytes name)
{
	struct wire_message m = {.type = WIRE_JOIN, .join.name = name};

	memset(m.join.device.b, 1, 32);
	memset(m.join.proof.b, 2, 32);
	memset(m.join.token.b, 3, 32);
	return m;
}

static void test_join(void **state)
{
	struct wr w = {0};
	struct wire_message m = join_of(bytes_text("laptop")), back;

	(void)state;
	round_trip(&m, &w);
	assert_int_equal(wire_decode(wr_view(&w), &back), ERR_OK);
	assert_true(bytes_equal(back.join.name, m.join.name));
	assert_memory_equal(&back.join.device, &m.join.device, 32);
	assert_memory_equal(&back.join.proof, &m.join.proof, 32);
	assert_memory_equal(&back.join.token, &m.join.token, 32);
	w.at[34] = '/'; /* inside the name */
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	w.at[34] = 'a';
	refuses_other_lengths(&w, 0, false);

	char longest[MEMBER_NAME_MAX + 1];
	memset(longest, 'n', sizeof(longest));
	m = join_of((struct bytes){(uint8_t *)longest, MEMBER_NAME_MAX});
	round_trip(&m, &w);
	w.at[33]++; /* one past it, with a byte more to fill it */
	wr_u8(&w, 'n');
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	m = join_of(bytes_text("x"));
	round_trip(&m, &w);
	memmove(w.at + 34, w.at + 35, w.len - 35); /* an empty name */
	w.at[33] = 0;
	w.len--;
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	wr_fini(&w);
}

static void test_refuse(void **state)
{
	char longest[WIRE_TEXT_MAX];
	struct wr w = {0};
	struct wire_message m = {.type = WIRE_REFUSE};

	(void)state;
	m.refuse.code = REFUSE_USED;
	m.refuse.text = bytes_text("this invitation was used");
	round_trip(&m, &w);
	refuses_other_lengths(&w, m.refuse.text.len, true);
	memset(longest, 't', sizeof(longest));
	m.refuse.text = BYTES_OF(longest);
	round_trip(&m, &w);
	refuses_other_lengths(&w, sizeof(longest), false);
	m.refuse.text.len = 0;
	round_trip(&m, &w);
	w.at[1] = 0; /* no code */
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	wr_fini(&w);
}

static void roster_put(struct wr *w, uint32_t len)
{
	wr_u32(w, len);
	for (uint32_t k = 0; k < len; k++)
		wr_u8(w, (uint8_t)k);
}

static void test_roster(void **state)
{
	struct wr w = {0}, rest = {0};
	struct wire_message m = {.type = WIRE_ROSTER}, back;
	struct bytes record;

	(void)state;
	round_trip(&m, &w); /* no records: nothing new */
	const uint32_t lens[] = {1, 200, 3, 77};
	for (size_t k = 0; k < ARRAY_LEN(lens); k++)
		roster_put(&rest, lens[k]);
	m.roster.count = ARRAY_LEN(lens);
	m.roster.rest = wr_view(&rest);
	round_trip(&m, &w);
	assert_int_equal(wire_decode(wr_view(&w), &back), ERR_OK);
	struct bytes left = back.roster.rest;
	for (size_t k = 0; k < ARRAY_LEN(lens); k++) {
		assert_true(wire_roster_next(&left, &record));
		assert_int_equal(record.len, lens[k]);
	}
	assert_false(wire_roster_next(&left, &record));
	for (int by = -1; by <= 1; by += 2) { /* a count that lies */
		w.at[1] = (uint8_t)(4 + by);
		assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	}
	w.at[1] = 4;
	refuses_other_lengths(&w, 0, false);
	wr_fini(&rest);
	wr_fini(&w);
}

static void test_roster_limits(void **state)
{
	struct wr w = {0}, rest = {0};
	struct wire_message m = {.type = WIRE_ROSTER};

	(void)state;
	for (uint32_t k = 0; k < WIRE_ROSTER_MAX; k++)
		roster_put(&rest, 1);
	m.roster.count = WIRE_ROSTER_MAX;
	m.roster.rest = wr_view(&rest);
	round_trip(&m, &w);
	roster_put(&w, 1);
	w.at[1]++;
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	for (uint32_t over = 0; over < 2; over++) {
		wr_reset(&rest);
		roster_put(&rest, MEMBER_BYTES_MAX + over);
		m.roster.count = 1;
		m.roster.rest = wr_view(&rest);
		wr_reset(&w);
		wire_encode(&w, &m);
		assert_int_equal(decode_exact(wr_view(&w)), over ? ERR_MALFORMED : ERR_OK);
	}
	wr_reset(&w);
	wr_u8(&w, WIRE_ROSTER);
	wr_u32(&w, 1);
	wr_u32(&w, 0); /* an empty record */
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	w.at[5] = w.at[6] = w.at[7] = w.at[8] = 0xff; /* a length beyond everything */
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	wr_fini(&rest);
	wr_fini(&w);
}

static void test_vector(void **state)
{
	static struct where at[VECTOR_MAX];
	static uint8_t heads[VECTOR_MAX * WIRE_HEAD];
	struct wr w = {0};
	struct wire_message m = {.type = WIRE_VECTOR}, back;

	(void)state;
	for (uint32_t k = 0; k < VECTOR_MAX; k++)
		at[k] = (struct where){10 * (uint64_t)k + 5, k + 1};
	memset(m.vector.roster.b, 0xab, HASH_LEN);
	memset(heads, 0xcd, sizeof(heads));
	const uint32_t counts[] = {0, 1, 3, VECTOR_MAX};
	for (size_t k = 0; k < ARRAY_LEN(counts); k++) {
		m.vector.applied = vector_new(at, counts[k]);
		m.vector.heads = (struct bytes){heads, counts[k] * WIRE_HEAD};
		round_trip(&m, &w);
		assert_int_equal(wire_decode(wr_view(&w), &back), ERR_OK);
		assert_true(vector_equal(back.vector.applied, m.vector.applied));
		assert_memory_equal(&back.vector.roster, &m.vector.roster, HASH_LEN);
		assert_true(bytes_equal(back.vector.heads, m.vector.heads));
		drop(&back);
		drop(&m);
		if (counts[k] < 10)
			refuses_other_lengths(&w, 0, false);
	}
	w.len--; /* what refuses_other_lengths() would have added to the longest */
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	wr_fini(&w);
}

static void test_draft(void **state)
{
	static const struct {
		uint32_t count;
		uint32_t length;
		enum err result;
	} rows[] = {
		{0, 0, ERR_OK},
		{0, 1, ERR_MALFORMED},
		{1, 0, ERR_MALFORMED},
		{1, 1, ERR_OK},
		{2, ENTRY_STORED_MAX, ERR_OK},
		{2, ENTRY_STORED_MAX + 1, ERR_MALFORMED},
	};
	struct wr w = {0};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct wire_message m = {
			.type = WIRE_DRAFT,
			.names = {.count = rows[k].count, .at = names, .number = rows[k].length}};

		wr_reset(&w);
		wire_encode(&w, &m);
		assert_int_equal(decode_exact(wr_view(&w)), rows[k].result);
		if (rows[k].result == ERR_OK)
			refuses_other_lengths(&w, 0, false);
	}
	wr_fini(&w);
}

static void test_names(void **state)
{
	const uint8_t types[] = {WIRE_WANT, WIRE_NO, WIRE_CANCEL};
	struct wr w = {0};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(types); k++) {
		struct wire_message m = {.type = types[k]};
		m.names.at = names;
		m.names.count = 2;
		round_trip(&m, &w);
		refuses_other_lengths(&w, 0, false);
		m.names.count = WIRE_NAMES_MAX;
		round_trip(&m, &w);
		w.at[1]++;
		wr_raw(&w, names, HASH_LEN);
		w.at[1] = 1; /* 257 is 01 01 00 00 */
		w.at[2] = 1;
		assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
		wr_reset(&w);
		wr_u8(&w, types[k]);
		wr_u32(&w, 0);
		assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	}
	wr_fini(&w);
}

static void test_bundle_and_data(void **state)
{
	struct wr w = {0};
	struct wire_message m = {.type = WIRE_BUNDLE, .bundle = {names, 100}}, back;

	(void)state;
	round_trip(&m, &w);
	refuses_other_lengths(&w, 99, true);
	m = (struct wire_message){.type = WIRE_DATA, .data = {names, 1}};
	round_trip(&m, &w);
	assert_int_equal(wire_decode(wr_view(&w), &back), ERR_OK);
	assert_int_equal(back.data.len, 1);
	refuses_other_lengths(&w, 0, true);

	uint8_t *big = calloc(1, WIRE_BYTES_MAX + 1);
	big[0] = WIRE_DATA;
	assert_int_equal(decode_exact((struct bytes){big, WIRE_BYTES_MAX}), ERR_OK);
	assert_int_equal(decode_exact((struct bytes){big, WIRE_BYTES_MAX + 1}), ERR_MALFORMED);
	free(big);
	wr_fini(&w);
}

static void test_clock(void **state)
{
	const struct wire_message m = {.type = WIRE_CLOCK,
				       .clock = {WIRE_CLOCK_MAX_MS, WIRE_CLOCK_CONFIRMED, true}};
	static const size_t fields[] = {1, 9, 10};
	struct wr w = {0};

	(void)state;
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	for (size_t k = 0; k < ARRAY_LEN(fields); k++) { /* each is at its limit */
		w.at[fields[k]]++;
		assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
		w.at[fields[k]]--;
	}
	wr_fini(&w);
}

static void test_ping_and_types(void **state)
{
	struct wr w = {0};
	struct wire_message m = {.type = WIRE_PING, .number = UINT64_MAX - 1};

	(void)state;
	round_trip(&m, &w);
	m.type = WIRE_PONG;
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	for (unsigned type = 0; type < 256; type++) {
		uint8_t one = (uint8_t)type;
		enum err e = decode_exact((struct bytes){&one, 1});
		/* No message is a type alone.  The types from 128 on are certainly unknown. */
		if (type <= WIRE_COLLECT)
			assert_int_equal(e, ERR_MALFORMED);
		else if (type >= 128)
			assert_int_equal(e, ERR_VERSION);
		else
			assert_true(e == ERR_MALFORMED || e == ERR_VERSION);
	}
	wr_fini(&w);
}

/* ---- the worked examples of peerfs-wire(5) ---- */

static void hex_same(const char *name, const struct wire_message *m)
{
	char path[512];
	unsigned byte;
	struct wr want = {0}, w = {0};

	snprintf(path, sizeof(path), "%s/%s.hex", VECTORS, name);
	FILE *f = fopen(path, "r");
	assert_non_null(f);
	while (fscanf(f, "%2x", &byte) == 1)
		wr_u8(&want, (uint8_t)byte);
	fclose(f);
	wire_encode(&w, m);
	assert_true(bytes_equal(wr_view(&want), wr_view(&w)));
	assert_int_equal(decode_exact(wr_view(&want)), ERR_OK);
	wr_fini(&want);
	wr_fini(&w);
}

static void test_worked_messages(void **state)
{
	const struct where at[] = {{0x0102030405060708, 3}, {0x1122334455667788, 12}};
	uint8_t two[2 * HASH_LEN];
	struct wire_message m = join_of(bytes_text("laptop"));

	(void)state;
	hex_same("wire-join", &m);
	m = (struct wire_message){.type = WIRE_VECTOR};
	m.vector.applied = vector_new(at, 2);
	memset(two, 0x55, WIRE_HEAD);
	memset(two + WIRE_HEAD, 0x66, WIRE_HEAD);
	m.vector.heads = (struct bytes){two, 2 * WIRE_HEAD};
	memset(m.vector.roster.b, 0x44, HASH_LEN);
	hex_same("wire-vector", &m);
	drop(&m);
	memset(two, 0xaa, HASH_LEN);
	memset(two + HASH_LEN, 0xbb, HASH_LEN);
	m = (struct wire_message){.type = WIRE_WANT, .names = {.count = 2, .at = two}};
	hex_same("wire-want", &m);
	m = (struct wire_message){.type = WIRE_OFFER,
				  .names = {.count = 1, .at = two, .number = WIRE_OFFER_PAGE}};
	hex_same("wire-offer", &m);
	m = (struct wire_message){.type = WIRE_DRAFT,
				  .names = {.count = 1, .at = two, .number = 65536}};
	hex_same("wire-draft", &m);
	m = (struct wire_message){.type = WIRE_NEED,
				  .names = {.count = 1, .at = two, .below = {65536, 4096}}};
	hex_same("wire-need", &m);
	m = (struct wire_message){.type = WIRE_CLOCK,
				  .clock = {1767225600000, WIRE_CLOCK_CONFIRMED, false}};
	hex_same("wire-clock", &m);
	m = (struct wire_message){.type = WIRE_REFUSE, .refuse = {REFUSE_USED, bytes_text("used")}};
	hex_same("wire-refuse", &m);
}

static void test_worked_gossip(void **state)
{
	struct wire_message m = {.type = WIRE_DELTA};
	struct wr w = {0};

	(void)state;
	wr_u64(&w, 0x1122334455667788);
	wr_u64(&w, 13);
	wr_u64(&w, 0x7777777777777777);
	m.gossip.entries = wr_view(&w);
	hex_same("wire-delta", &m);
	hex_same("wire-pull", &(struct wire_message){.type = WIRE_PULL});
	wr_reset(&w);
	wr_u64(&w, 0x0101010101010101);
	m = (struct wire_message){WIRE_CONTACTS,
				  .gossip = {GOSSIP_CONTACTS_PUSH, .entries = wr_view(&w)}};
	hex_same("wire-contacts", &m);
	wr_u64(&w, UINT64_C(1767225600000) << 16);
	m = (struct wire_message){WIRE_ACK_INDEX,
				  .gossip = {GOSSIP_INDEX_HAVE, .entries = wr_view(&w)}};
	hex_same("wire-ack-index", &m);
	wr_fini(&w);
}

static void test_gossip_limits(void **state)
{
	static const struct {
		uint8_t type, flags;
		size_t head, entry, least, most;
	} forms[] = {{WIRE_DELTA, 0, 2, 24, 0, 8192},   {WIRE_DELTA, 1, 34, 24, 0, 8192},
		     {WIRE_PULL, 0, 2, 8, 0, 0},        {WIRE_CONTACTS, 7, 2, 8, 0, 256},
		     {WIRE_ACK_INDEX, 0, 2, 8, 1, 64},  {WIRE_ACK_INDEX, 1, 2, 16, 1, 1024},
		     {WIRE_ACK_INDEX, 2, 2, 8, 1, 1024}};
	static const uint8_t bad_flags[][10] = {
		{WIRE_DELTA, 2}, {WIRE_PULL, 1}, {WIRE_CONTACTS, 8}, {WIRE_ACK_INDEX, 3}};
	static const uint8_t unsorted[2 + 2 * 24] = {WIRE_DELTA};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(forms); k++) {
		const size_t head = forms[k].head, entry = forms[k].entry;
		const size_t most = head + forms[k].most * entry;
		uint8_t *bytes = calloc(1, most + entry);

		assert_non_null(bytes);
		bytes[0] = forms[k].type;
		bytes[1] = forms[k].flags;
		for (size_t at = head; at <= most; at += entry)
			bytes_put_u64(bytes + at, at);
		for (size_t len = 0; len <= most + entry;
		     len = len == 100 ? most - entry : len + 1) {
			const bool valid = len >= head + forms[k].least * entry && len <= most &&
					   (len - head) % entry == 0;

			assert_int_equal(decode_exact((struct bytes){bytes, len}),
					 valid ? ERR_OK : ERR_MALFORMED);
		}
		free(bytes);
	}
	for (size_t k = 0; k < ARRAY_LEN(bad_flags); k++)
		assert_int_equal(decode_exact((struct bytes){bad_flags[k], k < 2 ? 2 : 10}),
				 ERR_MALFORMED);
	assert_int_equal(decode_exact(BYTES_OF(unsorted)), ERR_MALFORMED);
}

static void test_full(void **state)
{
	uint8_t hash[HASH_LEN];
	struct wr w = {0};

	(void)state;
	memset(hash, 0xaa, sizeof(hash));
	struct wire_message m = {.type = WIRE_FULL, .names = {.count = 1, .at = hash, .number = 2}};

	hex_same("wire-full", &m);
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	round_trip(&m, &w);
	w.at[9] = 0;
	w.len -= HASH_LEN;
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	wr_fini(&w);
}

static void test_keep_check(void **state)
{
	struct wire_message m = {
		.type = WIRE_KEEP_CHECK,
		.keep = {.generation = 7, .number = 5, .names = {names, HASH_LEN}}};
	struct wr w = {0};

	(void)state;
	memset(names, 0xaa, HASH_LEN);
	hex_same("wire-keep-check", &m);
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	round_trip(&m, &w);
	w.at[9] = 0; /* the number */
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	m.keep.names.len = (size_t)WIRE_NAMES_MAX * HASH_LEN;
	round_trip(&m, &w);
	w.at[17]++; /* the count */
	wr_raw(&w, names, HASH_LEN);
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	w.at[17] = w.at[18] = 0;
	assert_int_equal(decode_exact((struct bytes){w.at, 21}), ERR_MALFORMED);
	wr_fini(&w);
}

static void test_keep_state_and_promise(void **state)
{
	const struct where at[] = {{0x0102030405060708, 3},
				   {UINT64_MAX - 1, 0xc444444444444444},
				   {UINT64_MAX, 0x8101010101010101}};
	struct vector *through = vector_new(at, ARRAY_LEN(at));
	const uint8_t missing[WIRE_NAMES_MAX / 8] = {1};
	struct wire_message m = {
		.type = WIRE_KEEP_STATE,
		.keep = {.generation = 7, .number = 5, .full = true, .missing = BYTES_OF(missing)}};
	struct wr w = {0}, encoded = {0};
	uint8_t signature[SIG_LEN];

	(void)state;
	hex_same("wire-keep-state", &m);
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	round_trip(&m, &w);
	w.at[25] = 2; /* full */
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);

	memset(signature, 0x55, sizeof(signature));
	vector_encode(&encoded, through);
	m.type = WIRE_KEEP_PROMISE;
	m.keep.signature = BYTES_OF(signature);
	m.keep.through = wr_view(&encoded);
	hex_same("wire-keep-promise", &m);
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	vector_unref(through);
	wr_fini(&encoded);
	wr_fini(&w);
}

static void test_forward(void **state)
{
	uint8_t hash[HASH_LEN];
	struct wr w = {0};

	(void)state;
	memset(hash, 0xaa, sizeof(hash));
	struct wire_message m = {.type = WIRE_FORWARD,
				 .names = {.count = 1, .at = hash, .number = 1}};

	hex_same("wire-forward", &m);
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	round_trip(&m, &w);
	w.at[1] = 2;
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	m.names.number = 0;
	m.names.at = names;
	m.names.count = WIRE_NAMES_MAX;
	round_trip(&m, &w);
	w.at[2]++;
	wr_raw(&w, hash, sizeof(hash));
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	wr_fini(&w);
}

static void test_block_state(void **state)
{
	uint8_t hash[HASH_LEN];
	struct wr w = {0};

	(void)state;
	memset(hash, 0xaa, sizeof(hash));
	struct wire_message m = {.type = WIRE_BLOCK_STATE,
				 .names = {.count = 1, .at = hash, .number = WIRE_BLOCK_ASK}};

	hex_same("wire-block-state", &m);
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	for (m.names.number = 0; m.names.number < WIRE_BLOCK_STATES; m.names.number++)
		round_trip(&m, &w);
	w.at[1] = WIRE_BLOCK_STATES;
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	wr_fini(&w);
}

/* Check a message whose last field is a list of the greatest length, with its count before it. */
static void check_longest_list(const struct wire_message *m, size_t count_at, size_t entry)
{
	struct wr w = {0};

	round_trip(m, &w);
	refuses_other_lengths(&w, 0, false);
	round_trip(m, &w);
	w.at[count_at]++;
	wr_raw(&w, names, entry);
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	wr_fini(&w);
}

static void test_block_headers(void **state)
{
	uint8_t hash[HASH_LEN];
	struct wire_message m = {.type = WIRE_HEADER_ASK,
				 .names = {.count = 1, .at = hash, .number = 7}};

	(void)state;
	memset(hash, 0xaa, sizeof(hash));
	hex_same("wire-header-ask", &m);
	m.names.at = names;
	m.names.count = WIRE_NAMES_MAX;
	check_longest_list(&m, 9, HASH_LEN);
	m.type = WIRE_HEADERS;
	check_longest_list(&m, 9, HASH_LEN);
}

static void test_store_messages(void **state)
{
	struct wire_message m = {.type = WIRE_STORE_STATE,
				 .about = {.ms = 1700000000000, .state = STORE_GONE}};

	(void)state;
	memset(m.about.device.b, 0xaa, sizeof(m.about.device.b));
	hex_same("wire-store-state", &m);
	for (m.type = WIRE_STORE_CHECK; m.type <= WIRE_HEARD; m.type++) {
		struct wr w = {0};

		round_trip(&m, &w);
		refuses_other_lengths(&w, 0, false);
		round_trip(&m, &w);
		w.at[w.len - 1] = STORE_STATES; /* also too large for a flag, and in a time */
		assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
		wr_fini(&w);
	}
}

static void test_receipts(void **state)
{
	static uint8_t ids[RECEIPT_NAMES_MAX * HASH_LEN];
	struct wire_message ask = {.type = WIRE_RECEIPT_ASK,
				   .receipt_ask = {{.number = 7}, {ids, HASH_LEN}}};
	struct wire_message answer = {.type = WIRE_RECEIPT, .receipt.flags = RECEIPT_KEEPS};
	struct wr w = {0};

	(void)state;
	memset(ask.receipt_ask.head.asker.b, 0xaa, sizeof(struct device_id));
	memset(ask.receipt_ask.head.holder.b, 0xbb, sizeof(struct device_id));
	memset(ids, 0xcc, sizeof(ids));
	answer.receipt.head = ask.receipt_ask.head;
	receipt_set_intact(&answer.receipt, 0);
	memset(answer.receipt.signature, 0xdd, SIG_LEN);
	hex_same("wire-receipt-ask", &ask);
	hex_same("wire-receipt", &answer);
	round_trip(&ask, &w);
	refuses_other_lengths(&w, 0, false);
	round_trip(&answer, &w);
	refuses_other_lengths(&w, 0, false);
	wr_fini(&w);
	ask.receipt_ask.names.len = sizeof(ids);
	check_longest_list(&ask, 73, HASH_LEN);
}

static void test_patch_ask(void **state)
{
	struct patch_request request = {.bases.count = 1};
	struct wire_message m = {.type = WIRE_PATCH_ASK};
	struct wr list = {0}, w = {0};

	(void)state;
	memset(request.name.b, 0xaa, HASH_LEN);
	memset(request.bases.at, 0xbb, sizeof(request.bases.at));
	patch_wire_put_request(&list, &request);
	m.patch_ask = (struct patch_ask){1, wr_view(&list)};
	hex_same("wire-patch-ask", &m);
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	request.bases.count = PATCH_BASES_MAX;
	for (uint32_t k = 1; k < PATCH_REQUESTS_MAX; k++)
		patch_wire_put_request(&list, &request);
	m.patch_ask = (struct patch_ask){PATCH_REQUESTS_MAX, wr_view(&list)};
	round_trip(&m, &w);
	w.at[w.len - sizeof(request.bases.at) - 1]++; /* one base too many */
	wr_raw(&w, request.name.b, HASH_LEN);
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	round_trip(&m, &w);
	w.at[1]++; /* one request too many */
	patch_wire_put_request(&w, &request);
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	wr_fini(&list);
	wr_fini(&w);
}

static void test_patch(void **state)
{
	static const uint8_t frame[] = {0x28, 0xb5, 0x2f, 0xfd, 0x20, 3, 0x19, 0, 0, 'a', 'b', 'c'};
	static const uint8_t longest[CHUNK_BYTES_MAX];
	struct wire_message m = {.type = WIRE_PATCH,
				 .patch = {.kind = SEAL_CHUNK,
					   .epoch = 1,
					   .bases.count = 1,
					   .difference = BYTES_OF(frame)}};
	struct wr w = {0};

	(void)state;
	memset(m.patch.name.b, 0xaa, HASH_LEN);
	memset(m.patch.bases.at, 0xbb, sizeof(m.patch.bases.at));
	memset(m.patch.nonce, 0xcc, SEAL_NONCE);
	hex_same("wire-patch", &m);
	round_trip(&m, &w);
	refuses_other_lengths(&w, sizeof(frame) - 1, true);
	w.at[1 + HASH_LEN] = SEAL_BUNDLE;
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	round_trip(&m, &w);
	w.at[w.len - sizeof(frame) - HASH_LEN - 1] = 0; /* no base */
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	m.patch.difference = BYTES_OF(longest);
	round_trip(&m, &w);
	wr_u8(&w, 0);
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	wr_fini(&w);
}

static void test_heads_and_cards(void **state)
{
	static const uint8_t zeros[WIRE_CARDS_MAX * WIRE_CARD_ENTRY];
	static const uint8_t entry[] = {1, 1, 1, 1, 1, 1, 1, 1, 7, 0, 0, 0, 0, 0, 0, 0};
	static const uint8_t no_heads[] = {WIRE_HEADS, 5, 0, 0, 0, 0, 0, 0, 0};
	struct wire_message m = {.type = WIRE_CARD_DIGEST};
	struct hash hash;
	struct wr w = {0};

	(void)state;
	memset(hash.b, 0x44, HASH_LEN);
	m.card_digest = hash;
	hex_same("wire-card-digest", &m);
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	m = (struct wire_message){.type = WIRE_HEADS, .heads = {5, BYTES_OF(hash.b)}};
	hex_same("wire-heads", &m);
	m.heads.hashes = (struct bytes){zeros, (size_t)WIRE_HEADS_MAX * HASH_LEN};
	check_longest_list(&m, 5, HASH_LEN);
	assert_int_equal(decode_exact(BYTES_OF(no_heads)), ERR_MALFORMED);
	m = (struct wire_message){.type = WIRE_CARD_INDEX, .card_index = BYTES_OF(entry)};
	hex_same("wire-card-index", &m);
	m.card_index = BYTES_OF(zeros);
	check_longest_list(&m, 1, WIRE_CARD_ENTRY);
	wr_fini(&w);
}

static void test_list_ask_and_collect(void **state)
{
	static const struct {
		size_t at;
		uint8_t value;
		enum err result;
	} changes[] = {{9, BLOCK_FILTER_ORDER_MIN - 1, ERR_MALFORMED},
		       {9, BLOCK_FILTER_ORDER_MAX + 1, ERR_MALFORMED},
		       {9, BLOCK_FILTER_ORDER_MAX, ERR_OK},
		       {10, 1, ERR_OK},
		       {10, 2, ERR_MALFORMED}};
	struct vector *v = vector_new(&(struct where){0x1122334455667788, 12}, 1);
	struct wr held = {0}, w = {0};

	(void)state;
	vector_encode(&held, v);
	struct wire_message m = {.type = WIRE_LIST_ASK,
				 .list_ask = {.salt = 0x0102030405060708,
					      .order = BLOCK_FILTER_ORDER_MIN,
					      .held = wr_view(&held)}};
	memset(m.list_ask.membership.b, 0x44, HASH_LEN);
	hex_same("wire-list-ask", &m);
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	round_trip(&m, &w);
	for (size_t k = 0; k < ARRAY_LEN(changes); k++) {
		w.at[changes[k].at] = changes[k].value;
		assert_int_equal(decode_exact(wr_view(&w)), changes[k].result);
	}
	m = (struct wire_message){.type = WIRE_COLLECT, .urgent = true};
	hex_same("wire-collect", &m);
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	round_trip(&m, &w);
	w.at[1] = 2;
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	vector_unref(v);
	wr_fini(&held);
	wr_fini(&w);
}

static void test_list(void **state)
{
	const size_t most = (size_t)1 << BLOCK_FILTER_ORDER_MAX;
	uint8_t *zeros = calloc(1, most);
	struct wire_message m = {.type = WIRE_LIST,
				 .list = {.unread = {zeros, HASH_LEN}, .filter = {zeros, 1024}}};
	struct wr w = {0};

	(void)state;
	round_trip(&m, &w);
	refuses_other_lengths(&w, 0, false);
	m.list.unread.len = (size_t)WIRE_UNREAD_MAX * HASH_LEN;
	m.list.filter.len = most;
	round_trip(&m, &w);
	w.at[10]++; /* one node too many */
	wr_raw(&w, zeros, HASH_LEN);
	assert_int_equal(decode_exact(wr_view(&w)), ERR_MALFORMED);
	free(zeros);
	wr_fini(&w);
}

/* The bits that peerfs-wire(5) specifies, and the rate of errors at the intended size. */
static void test_block_filter(void **state)
{
	const struct hash example = {
		{[0] = 0x01, [8] = 0x02, [9] = 0x08, [16] = 0x80, [24] = 0x55}};
	struct block_filter f = {.bits = NULL};
	struct hash block;
	unsigned wrong = 0;

	(void)state;
	assert_int_equal(block_filter_reset(&f, 2, BLOCK_FILTER_ORDER_MIN), ERR_OK);
	block_filter_add(&f, &example);
	assert_true(f.bits[12] == 1 && f.bits[24] == 8 && f.bits[512] == 1 && f.bits[1020] == 1);
	assert_int_equal(block_filter_order(1000000), 21);
	assert_int_equal(block_filter_order(UINT64_MAX), BLOCK_FILTER_ORDER_MAX);
	assert_int_equal(block_filter_reset(&f, 0x9e3779b97f4a7c15, block_filter_order(8192)),
			 ERR_OK);
	for (uint32_t k = 0; k < 2 * 8192; k++) {
		hash_blake((struct bytes){(const uint8_t *)&k, sizeof(k)}, &block);
		if (k < 8192)
			block_filter_add(&f, &block);
		assert_true(k >= 8192 || block_filter_has(&f, &block));
		wrong += k >= 8192 && block_filter_has(&f, &block);
	}
	assert_in_range(wrong, 1, 8192 / 200);
	assert_false(block_filter_is_crowded(block_filter_bytes(&f)));
	block_filter_fini(&f);
}

/* A range is of one name, and has its limits. */
static void test_need(void **state)
{
	static const struct {
		struct span below;
		uint32_t count;
		bool ok;
	} all[] = {{{0, 0}, 2, true},  {{INT64_MAX, WIRE_BELOW_MAX}, 1, true},
		   {{1, 0}, 1, false}, {{0, WIRE_BELOW_MAX + 1}, 1, false},
		   {{0, 1}, 2, false}, {{(uint64_t)INT64_MAX + 1, 1}, 1, false}};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(all); k++) {
		struct wire_message m = {
			.type = WIRE_NEED,
			.names = {.count = all[k].count, .at = names, .below = all[k].below}};
		struct wr w = {0};
		wire_encode(&w, &m);
		assert_int_equal(wire_decode(wr_view(&w), &m), all[k].ok ? ERR_OK : ERR_MALFORMED);
		wr_fini(&w);
	}
}

/* ---- invitations ---- */

static struct invitation sample(void)
{
	struct invitation i = {.expires_ms = 1750000000000, .role = ROLE_WRITER};

	memset(i.folder.b, 0x11, sizeof(i.folder.b));
	memset(i.admin.b, 0xfe, sizeof(i.admin.b));
	for (size_t k = 0; k < sizeof(i.secret); k++)
		i.secret[k] = (uint8_t)(k * 7);
	memcpy(i.addr, "box.example:7400,[fd00::1]:7400", 32);
	memcpy(i.folder_name, "photos", 7);
	return i;
}

static void test_invitation_round_trip(void **state)
{
	struct invitation i = sample(), back;
	char text[INVITATION_TEXT_MAX], spaced[INVITATION_TEXT_MAX + 8];

	(void)state;
	assert_int_equal(invitation_print(&i, text), ERR_OK);
	assert_memory_equal(text, "peerfs1:", 8);
	assert_int_equal(invitation_parse(text, &back), ERR_OK);
	assert_memory_equal(&i, &back, sizeof(i));
	snprintf(spaced, sizeof(spaced), " \t%s\r\n", text);
	assert_int_equal(invitation_parse(spaced, &back), ERR_OK);
	snprintf(spaced, sizeof(spaced), "%s x", text);
	assert_int_equal(invitation_parse(spaced, &back), ERR_MALFORMED);

	memset(i.addr, 'a', sizeof(i.addr)); /* every length, so every end of base64 */
	memset(i.folder_name, 'f', sizeof(i.folder_name));
	for (size_t len = 1; len <= MEMBER_NAME_MAX; len++) {
		memset(i.folder_name, 0, sizeof(i.folder_name));
		memset(i.folder_name, 'f', len);
		memset(i.addr, 0, sizeof(i.addr));
		memset(i.addr, 'a', WIRE_ADDR_MAX - len);
		assert_int_equal(invitation_print(&i, text), ERR_OK);
		assert_int_equal(invitation_parse(text, &back), ERR_OK);
		assert_memory_equal(&i, &back, sizeof(i));
	}
}

static void test_invitation_worked(void **state)
{
	struct invitation i = sample();
	char text[INVITATION_TEXT_MAX], want[INVITATION_TEXT_MAX];

	(void)state;
	FILE *f = fopen(VECTORS "/invitation.txt", "r");
	assert_non_null(f);
	assert_non_null(fgets(want, sizeof(want), f));
	fclose(f);
	want[strcspn(want, "\n")] = '\0';
	assert_int_equal(invitation_print(&i, text), ERR_OK);
	assert_string_equal(text, want);
}

static void test_invitation_limits(void **state)
{
	struct invitation i = sample();
	char text[INVITATION_TEXT_MAX];

	(void)state;
	memset(i.addr, 'a', sizeof(i.addr));
	assert_int_equal(invitation_print(&i, text), ERR_INVAL);
	i = sample();
	i.addr[3] = '\n';
	assert_int_equal(invitation_print(&i, text), ERR_INVAL);
	i = sample();
	memset(i.folder_name, 'f', sizeof(i.folder_name));
	assert_int_equal(invitation_print(&i, text), ERR_INVAL);
	i = sample();
	i.folder_name[0] = '\0';
	assert_int_equal(invitation_print(&i, text), ERR_INVAL);
	i = sample();
	i.role = ROLE_NONE;
	assert_int_equal(invitation_print(&i, text), ERR_INVAL);
	i.role = ROLE_ADMIN + 1;
	assert_int_equal(invitation_print(&i, text), ERR_INVAL);
	i = sample();
	i.expires_ms = -1;
	assert_int_equal(invitation_print(&i, text), ERR_INVAL);
}

/* One character mistyped, dropped, doubled or swapped with its neighbour never passes. */
static void test_invitation_mistyped(void **state)
{
	static const char typed[] = "AZaz09-_+/=1lI ";
	struct invitation i = sample(), back;
	char text[INVITATION_TEXT_MAX], bad[INVITATION_TEXT_MAX];

	(void)state;
	assert_int_equal(invitation_print(&i, text), ERR_OK);
	size_t len = strlen(text);
	for (size_t at = 0; at < len; at++) {
		for (size_t k = 0; k < sizeof(typed) - 1; k++) {
			memcpy(bad, text, len + 1);
			bad[at] = typed[k];
			bool blank = typed[k] == ' ' && at + 1 == len; /* then it is cut */
			if (typed[k] != text[at] || blank)
				assert_int_equal(invitation_parse(bad, &back),
						 at == 6 && typed[k] == '9' ? ERR_VERSION
									    : ERR_MALFORMED);
		}
		memcpy(bad, text, at); /* dropped */
		memcpy(bad + at, text + at + 1, len - at);
		assert_int_equal(invitation_parse(bad, &back), ERR_MALFORMED);
		memcpy(bad, text, at + 1); /* doubled */
		memcpy(bad + at + 1, text + at, len - at + 1);
		assert_int_equal(invitation_parse(bad, &back), ERR_MALFORMED);
		memcpy(bad, text, at); /* cut off */
		bad[at] = '\0';
		assert_int_equal(invitation_parse(bad, &back), ERR_MALFORMED);
		memcpy(bad, text, len + 1);
		if (at + 1 < len && bad[at] != bad[at + 1]) {
			bad[at] = text[at + 1];
			bad[at + 1] = text[at];
			assert_int_equal(invitation_parse(bad, &back), ERR_MALFORMED);
		}
	}
	assert_int_equal(invitation_parse("", &back), ERR_MALFORMED);
	assert_int_equal(invitation_parse("peerfs1:", &back), ERR_MALFORMED);
	assert_int_equal(invitation_parse("peerfs2:AAAA", &back), ERR_VERSION);
	memset(bad, 'A', sizeof(bad) - 1);
	bad[sizeof(bad) - 1] = '\0';
	memcpy(bad, "peerfs1:", 8);
	assert_int_equal(invitation_parse(bad, &back), ERR_MALFORMED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_need),
		cmocka_unit_test(test_heads_and_cards),
		cmocka_unit_test(test_list_ask_and_collect),
		cmocka_unit_test(test_forward),
		cmocka_unit_test(test_block_state),
		cmocka_unit_test(test_block_headers),
		cmocka_unit_test(test_store_messages),
		cmocka_unit_test(test_receipts),
		cmocka_unit_test(test_full),
		cmocka_unit_test(test_keep_check),
		cmocka_unit_test(test_keep_state_and_promise),
		cmocka_unit_test(test_list),
		cmocka_unit_test(test_block_filter),
		cmocka_unit_test(test_join),
		cmocka_unit_test(test_refuse),
		cmocka_unit_test(test_roster),
		cmocka_unit_test(test_roster_limits),
		cmocka_unit_test(test_vector),
		cmocka_unit_test(test_names),
		cmocka_unit_test(test_draft),
		cmocka_unit_test(test_bundle_and_data),
		cmocka_unit_test(test_patch_ask),
		cmocka_unit_test(test_patch),
		cmocka_unit_test(test_clock),
		cmocka_unit_test(test_worked_gossip),
		cmocka_unit_test(test_gossip_limits),
		cmocka_unit_test(test_ping_and_types),
		cmocka_unit_test(test_worked_messages),
		cmocka_unit_test(test_invitation_worked),
		cmocka_unit_test(test_invitation_round_trip),
		cmocka_unit_test(test_invitation_limits),
		cmocka_unit_test(test_invitation_mistyped),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
