// SPDX-License-Identifier: MIT
/* test_gitindex.c - the entries of a split index, as gitformat-index(5) describes them */
#include "base/cleanup.h"
#include "codec/gitindex.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>

constexpr size_t ID_LEN = 20;
constexpr unsigned SHARED_COUNT = 200; /* The shared paths are "0" to "199". */
constexpr uint32_t SHARED_INO = 1;
constexpr uint32_t OWN_INO = 2;

#define MARKER(bit, repeated, literals)                                                            \
	((uint64_t)(literals) << 33 | (uint64_t)(repeated) << 1 | (bit))

struct words {
	size_t count;
	uint64_t at[4];
};

struct split {
	struct words deleted, replaced;
	unsigned replacements;
	const char *expected; /* see describe(); NULL if the two files do not belong together */
};

static void put_be32(struct wr *to, size_t value)
{
	wr_u32(to, __builtin_bswap32((uint32_t)value));
}

static void put_repeated(struct wr *to, uint8_t byte, size_t count)
{
	memset(wr_span(to, count), byte, count);
}

static void put_header(struct wr *to, unsigned count)
{
	wr_bytes(to, bytes_text("DIRC"));
	put_be32(to, 2);
	put_be32(to, count);
}

static void put_entry(struct wr *to, const char *path, uint32_t ino)
{
	const size_t start = to->len;

	put_repeated(to, 0, 20);
	put_be32(to, ino);
	put_repeated(to, 0, 16);
	put_repeated(to, (uint8_t)ino, ID_LEN);
	wr_u8(to, 0);
	wr_u8(to, (uint8_t)strlen(path));
	wr_bytes(to, bytes_text(path));
	put_repeated(to, 0, 8 - (to->len - start) % 8);
}

static void put_bitmap(struct wr *to, const struct words *words)
{
	put_be32(to, SHARED_COUNT);
	put_be32(to, words->count);
	for (size_t k = 0; k < words->count; k++)
		wr_be64(to, words->at[k]);
	put_be32(to, 0);
}

static void put_shared(struct wr *to)
{
	char path[16];

	put_header(to, SHARED_COUNT);
	for (unsigned k = 0; k < SHARED_COUNT; k++) {
		(void)snprintf(path, sizeof(path), "%u", k);
		put_entry(to, path, SHARED_INO);
	}
	put_repeated(to, 0, ID_LEN);
}

/* Write a split index that also adds the path "200".  Its link is to an id of equal bytes. */
static void put_split(struct wr *to, const struct split *split, uint8_t id_byte)
{
	auto_wr link = {};

	put_header(to, split->replacements + 1);
	for (unsigned k = 0; k < split->replacements; k++)
		put_entry(to, "", OWN_INO);
	put_entry(to, "200", OWN_INO);
	put_repeated(&link, id_byte, ID_LEN);
	put_bitmap(&link, &split->deleted);
	put_bitmap(&link, &split->replaced);
	wr_bytes(to, bytes_text("link"));
	put_be32(to, link.len);
	wr_bytes(to, wr_view(&link));
	put_repeated(to, 0, ID_LEN);
}

static void note_entry(void *inos, const struct gitindex_entry *entry)
{
	char path[16];

	(void)snprintf(path, sizeof(path), "%.*s", (int)entry->path.len, entry->path.at);
	const size_t number = strtoul(path, nullptr, 10);

	assert_true(path[0] && number <= SHARED_COUNT);
	assert_int_equal(entry->id.at[0], entry->ino);
	((uint32_t *)inos)[number] = entry->ino;
}

/* Name the first path of each run of entries that are missing (-), shared (s) or own (o). */
static void describe(const uint32_t inos[SHARED_COUNT + 1], struct wr *to)
{
	char word[16];

	for (unsigned k = 0; k <= SHARED_COUNT; k++) {
		if (k && inos[k] == inos[k - 1])
			continue;
		(void)snprintf(word, sizeof(word), "%s%c%u", k ? " " : "", "-so"[inos[k]], k);
		wr_bytes(to, bytes_text(word));
	}
	wr_u8(to, 0);
}

static void test_split_indexes(void **)
{
	static const struct split rows[] = {
		{.expected = "s0 o200"},
		{.deleted = {2, {MARKER(0, 0, 1), 0b110}}, .expected = "s0 -1 s3 o200"},
		{.deleted = {2, {MARKER(1, 2, 1), 0b1}}, .expected = "-0 s129 o200"},
		{.deleted = {4, {MARKER(0, 1, 0), MARKER(1, 1, 0), MARKER(0, 1, 1), 0x80}},
		 .expected = "s0 -64 s128 -199 o200"},
		{.deleted = {2, {MARKER(0, 0, 1), 0b1}},
		 .replaced = {2, {MARKER(0, 1, 1), 0b101}},
		 .replacements = 2,
		 .expected = "-0 s1 o64 s65 o66 s67 o200"},
		{.deleted = {1, {MARKER(1, UINT32_MAX, 0)}}, .expected = "-0 o200"},
		{.deleted = {1, {MARKER(0, 0, 1)}}}, /* The literal word is missing. */
		{.replaced = {2, {MARKER(0, 0, 1), 0b11}}, .replacements = 1},
		{.replaced = {2, {MARKER(0, 0, 1), 0b1}}, .replacements = 2},
	};
	auto_wr shared_file = {};
	struct gitindex index, shared;

	put_shared(&shared_file);
	assert_true(gitindex_parse(wr_view(&shared_file), &shared));
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		uint32_t inos[SHARED_COUNT + 1] = {};
		auto_wr file = {}, found = {};

		put_split(&file, &rows[k], 0xab);
		assert_true(gitindex_parse(wr_view(&file), &index));
		assert_int_equal(index.shared_id.len, ID_LEN);
		assert_int_equal(gitindex_each_entry(&index, &shared, note_entry, inos),
				 rows[k].expected != nullptr);
		describe(inos, &found);
		assert_string_equal((const char *)found.at,
				    rows[k].expected ? rows[k].expected : "-0");
	}
}

static void test_a_link_of_zeros_needs_no_shared_index(void **)
{
	uint32_t inos[SHARED_COUNT + 1] = {};
	struct gitindex index;
	auto_wr file = {};

	put_split(&file, &(struct split){}, 0);
	assert_true(gitindex_parse(wr_view(&file), &index));
	assert_int_equal(index.shared_id.len, 0);
	assert_true(gitindex_each_entry(&index, nullptr, note_entry, inos));
	assert_int_equal(inos[SHARED_COUNT], OWN_INO);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_split_indexes),
		cmocka_unit_test(test_a_link_of_zeros_needs_no_shared_index),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
