// SPDX-License-Identifier: MIT
/*
 * hostscrub.c - see hostscrub.h
 *
 * The index lists blocks by their hashes.  One pass over it collects a batch with the lowest
 * addresses that are still to be read.  A position is the last address, with zeros in front.
 */
#include "folder/hostscrub.h"
#include "codec/seen.h"
#include "folder/host_impl.h"
#include "folder/hosterase.h"
#include "os/fdio.h"
#include "os/watchers.h"
#include "replica/transfer/mapping.h"
#include "store/aside.h"
#include "store/journal.h"

#define BATCH_BLOCKS ((size_t)128 << 10)
#define ROWS_AT_ONCE 1024 /* under the lock */
#define ADDRESS_AT (HASH_LEN - sizeof(uint64_t))

struct scrub_batch {
	uint64_t after; /* the address before blocks[next] */
	size_t next, count;
	struct pack_piece blocks[2 * BATCH_BLOCKS];
};

/* The daemon has these files in memory, so it can replace them. */
static enum err renew_small_files(struct host *h)
{
	auto_fd dir = aside_open_dir(h->store, ".");
	struct map *times = NULL;
	struct local_db local;
	char *text = NULL;
	size_t len;

	if (!fdio_slurp(dir, "seen", SEEN_BYTES_MAX, &text, &len) &&
	    seen_decode((struct bytes){(uint8_t *)text, len}, &times))
		(void)unlinkat(dir, "seen", 0);
	map_free(times);
	free(text);
	host_lock(h);
	h->cards.saved = 0; /* the next step writes them */
	host_unlock(h);
	if (!files_read_local(h->store, &local))
		return ERR_OK;
	report(REPORT_WARN, "%s: local.db is damaged, and is being written again. Check the disk.",
	       h->store);
	local = *files_local(h->files);
	return files_set_local(h->files, &local);
}

static void check_files(struct host *h, void *error)
{
	(void)pthread_mutex_lock(&h->journal.mutex);
	enum err e = files_check_journal(h->store, journal_end(files_journal(h->files)));

	(void)pthread_mutex_unlock(&h->journal.mutex);
	if (!e || e == ERR_DAMAGED || e == ERR_IO)
		e = aside_set_found(h->store, e != ERR_OK);
	if (!e)
		e = renew_small_files(h);
	if (e)
		*(enum err *)error = e;
	watchers_signal();
}

static void keep_lowest(struct scrub_batch *b)
{
	qsort(b->blocks, b->count, sizeof(*b->blocks), packs_compare);
	b->count = MIN(b->count, BATCH_BLOCKS);
}

/* Call it under the lock. */
static enum err fill(struct host *h, struct scrub_batch *b)
{
	struct usage *usage = packs_usage(files_packs(h->files));
	uint64_t limit = UINT64_MAX;
	struct pack_piece p = {0};
	struct usage_pack pack;

	b->next = b->count = 0;
	for (uint64_t rows = 1;; rows++) {
		uint8_t name[HASH_LEN], kind;
		struct wr w = {.at = name, .room = sizeof(name)};
		enum err e = mapping_pieces(index_kv(h->index), &p.name, 1, &w);

		if (!e && w.len)
			e = mapping_piece(index_kv(h->index), &p.name, &p.addr, &kind, &p.len);
		if (e || !w.len)
			return e;
		if (p.addr > b->after && p.addr < limit &&
		    !(usage_get(usage, (uint32_t)(p.addr >> 32), &pack) && pack.remote))
			b->blocks[b->count++] = p;
		if (b->count == ARRAY_LEN(b->blocks)) {
			host_unlock(h);
			keep_lowest(b);
			host_lock(h);
			limit = b->blocks[b->count - 1].addr;
		}
		if (rows % ROWS_AT_ONCE == 0)
			host_yield(h);
		if (h->journal.stopping)
			return ERR_CLOSED;
	}
}

/* Return true if the blocks are done, and the position is in the bucket (hostcare.c). */
static bool is_in_bucket(const struct hash *position)
{
	return bytes_get_u64(position->b) == UINT64_MAX;
}

enum err hostscrub_next(struct host *h, struct host_scrub *s, uint64_t bytes,
			struct pack_piece *ret, size_t *count)
{
	/* The position of an older version is a hash.  That scrub starts again. */
	const uint64_t after =
		bytes_get_u64(s->after.b) ? 0 : bytes_get_be64(s->after.b + ADDRESS_AT);
	enum err e = ERR_OK;

	*count = 0;
	if (is_in_bucket(&s->after))
		return ERR_OK;
	if (!after) {
		check_files(h, &e);
		hosterase_visit_ignored(h, check_files, &e);
	}
	struct scrub_batch *b = atomic_exchange(&h->scrub[s->samples], NULL);
	const bool continues = b && b->after == after;

	if (!b && !(b = malloc(sizeof(*b))))
		return fail(ERR_NOMEM);
	if (!e && !continues) {
		b->after = after;
		host_lock(h);
		e = fill(h, b);
		host_unlock(h);
		keep_lowest(b);
	}
	for (; !e && bytes && *count < HOSTSCRUB_BLOCKS && b->next < b->count; ++*count) {
		ret[*count] = b->blocks[b->next++];
		bytes -= MIN(bytes, ret[*count].len);
		b->after = ret[*count].addr;
		s->after = (struct hash){{0}};
		bytes_put_be64(s->after.b + ADDRESS_AT, b->after);
	}
	free(e || b->next == b->count ? b : atomic_exchange(&h->scrub[s->samples], b));
	return e;
}
