// SPDX-License-Identifier: MIT
/*
 * fuzz_scan.c - the walks over a journal and a pack that hold anything
 *
 * The input is a program that writes the two files: sound frames and pieces, which a fuzzer would
 * never guess, raw bytes, runs of zeros, changed bytes.  What a walk shows is sound; what it leaves
 * is walked alike the next time, and can be appended to.
 */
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
