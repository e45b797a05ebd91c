// SPDX-License-Identifier: MIT
/* fuzz_store.c - formats on disk: frames, WORK entries, blocks, local.db */
#include "codec/pack_table.h"
#include "recode.h"
#include "replica/content/work.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Nobody guesses a checksum: local.db is tried with its sum put right, too. */
static void try_with_sum(struct bytes b)
{
	if (b.len < 8)
		return;
	uint8_t *copy = malloc(b.len);
	if (!copy)
		return;
	memcpy(copy, b.at, b.len);
	uint64_t sum = hash_xxh((struct bytes){copy, b.len - 8}, 0);
	for (size_t k = 0; k < 8; k++)
		copy[b.len - 8 + k] = (uint8_t)(sum >> (8 * k));
	recode_alike(recode_local, (struct bytes){copy, b.len});
	free(copy);
}

/* The same for the two checksums at the end of a pack's table. */
static void try_table_with_sums(struct bytes b)
{
	uint8_t *copy = b.len < PACK_TABLE_FOOTER ? NULL : malloc(b.len);

	if (!copy)
		return;
	uint8_t *footer = copy + b.len - PACK_TABLE_FOOTER, *end = copy + b.len;

	memcpy(copy, b.at, b.len);
	bytes_put_u64(end - 16, hash_xxh((struct bytes){copy, b.len - PACK_TABLE_FOOTER}, 0));
	bytes_put_u64(end - 8, hash_xxh((struct bytes){footer, PACK_TABLE_FOOTER - 8}, 0));
	recode_alike(recode_pack_table, (struct bytes){copy, b.len});
	free(copy);
}

static enum err recode_work(struct bytes from, struct wr *w)
{
	struct work *draft;
	const enum err e = work_read_new(from, &draft);

	if (e)
		return e;
	work_write_new(w, draft);
	work_free(draft);
	return ERR_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes b = {data, size};

	recode_alike(recode_journal, b);
	recode_alike(recode_work, b);
	recode_alike(recode_pack, b);
	recode_alike(recode_local, b);
	recode_alike(recode_sealed, b);
	recode_alike(recode_pack_table, b);
	try_with_sum(b);
	try_table_with_sums(b);
	return 0;
}
