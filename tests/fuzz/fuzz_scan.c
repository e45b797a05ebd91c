// SPDX-License-Identifier: MIT
/*
 * fuzz_scan.c - the walks over a journal and a pack that hold anything
 *
 * The input is a program that writes the two files: sound frames and pieces, which a fuzzer would
 * never guess, raw bytes, runs of zeros, changed bytes.  What a walk shows is sound; what it leaves
 * is walked alike the next time, and can be appended to.
 */
#include "codec/segment.h"
#include "site.h"
#include <stdlib.h>

static void instruction(struct rd *in, struct wr *journal, struct wr *pack)
{
	const uint8_t op = rd_u8(in), len = rd_u8(in);
	struct wr *to = op & 1 ? pack : journal;
	const struct bytes some = op & 4 ? (struct bytes){NULL, 0} : rd_bytes(in, len);
	struct pack_head head = {.kind = op & 8 ? SEAL_NODE : SEAL_CHUNK,
				 .len = (uint32_t)some.len};

	if ((op & 6) == 0 && some.len && to == pack) {
		hash_blake(some, &head.name);
		pack_head_encode(wr_span(to, PACK_HEAD), &head);
	} else if ((op & 6) == 0 && some.len) {
		const uint64_t at = to->len;

		journal_head(wr_span(to, JOURNAL_HEAD), at, some);
	} else if ((op & 6) == 4 && len) {
		const size_t zeros = (size_t)len << (op >> 5);

		memset(wr_span(to, zeros), 0, zeros);
	} else if ((op & 6) == 6 && to->len) {
		to->at[rd_u16(in) % to->len] ^= len;
	}
	wr_bytes(to, some);
}

struct seen {
	uint64_t sum, count;
	enum err err;
};

static enum err frame(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	struct seen *s = arg;

	assert(payload.len && next == at + payload.len);
	s->sum = hash_xxh(payload, s->sum + at);
	s->count++;
	return ERR_OK;
}

static enum err piece(void *arg, uint64_t addr, const struct pack_head *h)
{
	struct seen *s = arg;

	s->sum = hash_xxh(BYTES_OF(h->name.b), s->sum + addr + h->len);
	s->count++;
	return ERR_OK;
}

/* more: then one more of each is appended. */
static void walk(const char *store, bool doubt, bool more, struct seen ret[2])
{
	static const uint8_t bytes[SEAL_OVERHEAD + 1] = {1};
	uint64_t cut, end, sound, damaged;
	struct hash name;
	struct files *f;

	memset(ret, 0, 2 * sizeof(*ret));
	OK(files_open(store, &f));
	if (doubt)
		files_journal_doubt(f, 0);
	ret[0].err = files_journal_walk(f, 0, frame, &ret[0], &cut);
	assert(!ret[0].err || (ret[0].err == ERR_DAMAGED && !doubt));
	OK(files_pack_walk(f, 0, piece, &ret[1], &end));
	OK(files_pack_verify(f, NULL, &sound, &damaged));
	assert(sound <= ret[1].count + damaged);
	hash_blake(BYTES_OF(bytes), &name);
	if (more && !ret[0].err)
		OK(files_journal_append(f, BYTES_OF(bytes), &end));
	if (more)
		OK(files_pack_write(f, SEAL_CHUNK, &name, BYTES_OF(bytes), &end));
	files_close(f);
}

/* Decode the input as each part of a compacted journal.  Magic and checksum are put in place. */
static void decode_compacted(struct bytes input)
{
	uint8_t header[SEGMENT_TAIL_HEADER];
	struct wr table = {0}, again = {0};
	struct segment_tail tail;
	struct segment segment;
	struct bytes entry;
	uint64_t next = 0;

	for (struct rd r = rd_of(input); !segment_decode_entry(&r, &next, &entry);)
		assert(entry.len >= SEGMENT_ENTRY_HEAD && entry.at + entry.len == r.at);
	wr_bytes(&table, bytes_text("PFSJ"));
	wr_raw(&table, input.at, MIN(input.len, (size_t)16));
	wr_u64(&table, hash_xxh(wr_view(&table), 0));
	if (!segment_decode_tail(wr_view(&table), &tail)) {
		segment_encode_tail(header, &tail);
		assert(bytes_equal(BYTES_OF(header), wr_view(&table)));
	}
	const size_t rows = input.len - MIN(input.len, (size_t)24);

	wr_reset(&table);
	wr_raw(&table, input.at, rows);
	wr_bytes(&table, bytes_text("PFSG"));
	wr_u32(&table, (uint32_t)(rows / SEGMENT_PAGE_ROW));
	wr_raw(&table, rows ? input.at + rows : input.at, input.len - rows);
	wr_u64(&table, hash_xxh(wr_view(&table), 0));
	if (!segment_decode_table(wr_view(&table), &segment)) {
		segment_encode_table(&again, &segment);
		assert(bytes_equal(wr_view(&again), wr_view(&table)));
		free(segment.pages);
	}
	wr_fini(&table);
	wr_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static char store[PATHS_MAX];
	struct rd in = rd_of((struct bytes){data, size});
	const bool doubt = rd_u8(&in) & 1;
	struct wr journal = {0}, pack = {0};
	struct seen first[2], second[2], third[2];
	char path[PATHS_MAX];

	if (!store[0]) {
		site_path("store", store);
		OK(files_create(store, &(struct local_db){.version = STORE_VERSION, .name = "x"}));
	}
	decode_compacted((struct bytes){data, size});
	for (int k = 0; k < 64 && rd_left(&in) && !in.bad; k++)
		instruction(&in, &journal, &pack);
	site_path("store/journal", path);
	site_write(path, wr_view(&journal));
	site_path("store/packs", path);
	paths_remove(path);
	OK(paths_make(path));
	site_path("store/packs/00000001", path);
	site_write(path, wr_view(&pack));
	walk(store, doubt, false, first);
	walk(store, doubt, true, second);
	walk(store, doubt, false, third);
	for (int k = 0; k < 2; k++) {
		assert(first[k].sum == second[k].sum && first[k].err == second[k].err);
		assert(first[k].err || third[k].count == second[k].count + 1);
	}
	wr_fini(&journal);
	wr_fini(&pack);
	return 0;
}
