// SPDX-License-Identifier: MIT
/*
 * hostscrub.c - verify the journal, the small files, and the blocks in disk order
 *
 * The index lists blocks by their hashes.  One pass over it collects a batch with the lowest
 * addresses that are still to be read.  A position is the last address, with zeros in front.
 *
 * I1  a piece is called damaged only when its bytes are not those of its name
 */
#include "base/cleanup.h"
#include "base/multihash.h"
#include "codec/seen.h"
#include "folder/bucket/hostbucket.h"
#include "folder/host_impl.h"
#include "folder/hostio.h"
#include "folder/jobs/hosterase.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/watchers.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/notes.h"
#include "store/aside.h"
#include "store/journal.h"

#define HOSTSCRUB_BLOCKS 256
#define BATCH_BLOCKS ((size_t)128 << 10)
#define ROWS_AT_ONCE 256 /* under the lock; a hard disk seeks once for about 50 */
#define RETRY_PACKS 1024 /* that one scrub searches for blocks that are readable again */
#define ADDRESS_AT (HASH_LEN - sizeof(uint64_t))

struct scrub_batch {
	uint64_t after; /* the address before blocks[next] */
	size_t next, count;
	struct pack_piece blocks[2 * BATCH_BLOCKS];
};

struct scrubs {
	struct scrub_batch *_Atomic batch[2]; /* of a command, and of the background */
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
	hostcards_rewrite(h);
	if (!files_read_local(h->store, &local))
		return ERR_OK;
	report(REPORT_WARN, "%s: local.db is damaged, and is being written again. Check the disk.",
	       h->store);
	local = *files_local(h->files);
	return files_set_local(h->files, &local);
}

static void check_files(struct host *h, void *error)
{
	(void)pthread_mutex_lock(&h->compacting);
	enum err e = files_check_journal(h->store, journal_end(files_journal(h->files)));

	(void)pthread_mutex_unlock(&h->compacting);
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
		if (h->stopping)
			return ERR_CLOSED;
	}
}

/* Return true if the blocks are done, and the position is in the bucket (scrub_bucket()). */
static bool is_in_bucket(const struct hash *position)
{
	return bytes_get_u64(position->b) == UINT64_MAX;
}

/*
 * List the next blocks after s->after, up to HOSTSCRUB_BLOCKS and about so many bytes, and advance
 * that position.  *count is 0 at the end.  The first call of a scrub also verifies the other files,
 * and records the result for aside_state().  Call it without the lock.
 */
static enum err next_blocks(struct host *h, struct host_scrub *s, uint64_t bytes,
			    struct pack_piece *ret, size_t *count)
{
	/* STORED(0.2.0): the position of an older version is a hash.  That scrub starts again. */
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
	struct scrubs *scrubs = jobs_state(h->jobs, JOB_SCRUB);
	struct scrub_batch *b = atomic_exchange(&scrubs->batch[s->samples], NULL);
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
	free(e || b->next == b->count ? b : atomic_exchange(&scrubs->batch[s->samples], b));
	return e;
}

/* ---- verifying ---- */

/*
 * Judge a block by the result of reading it and, if that is ERR_OK, by its hash (I1).  Return
 * ERR_DAMAGED after telling the replica, or ERR_NOENT if the block has been evicted meanwhile.
 */
static enum err judge(struct host *h, const struct pack_piece *p, enum err read,
		      const struct hash *hash)
{
	struct event ev = {.kind = EV_DAMAGED, .piece = {.name = p->name, .addr = p->addr}};

	if (read && read != ERR_DAMAGED)
		return read;
	if (!read && memcmp(hash, &p->name, sizeof(*hash)) == 0)
		return ERR_OK;
	const enum err e = host_step(h, &ev);

	return e ? e : ERR_DAMAGED;
}

/* Verify up to MULTIHASH_MAX blocks on the disk, and count them in s. */
static enum err verify_blocks(struct host *h, const struct pack_piece *blocks, size_t count,
			      struct host_scrub *s)
{
	struct bytes stored[MULTIHASH_MAX] = {0};
	struct hash hashes[MULTIHASH_MAX];
	enum err reads[MULTIHASH_MAX];
	size_t bytes = 0;

	assert(count > 0 && count <= MULTIHASH_MAX);
	for (size_t k = 0; k < count; k++)
		bytes += blocks[k].len;
	uint8_t *buffer = malloc(bytes);

	if (!buffer)
		return fail(ERR_NOMEM);
	for (size_t k = 0, at = 0; k < count; at += blocks[k++].len) {
		reads[k] = packs_read_disk(files_packs(h->files), blocks[k].addr, buffer + at,
					   blocks[k].len);
		if (!reads[k])
			stored[k] = (struct bytes){buffer + at, blocks[k].len};
	}
	multihash_blake(NULL, stored, count, hashes);
	free(buffer);
	for (size_t k = 0; k < count; k++) {
		const enum err e = judge(h, &blocks[k], reads[k], &hashes[k]);

		if (e == ERR_NOENT)
			continue;
		s->pieces++;
		s->bytes += blocks[k].len;
		s->damaged += e == ERR_DAMAGED;
		if (e && e != ERR_DAMAGED && e != ERR_AGAIN)
			return e;
	}
	return ERR_OK;
}

/* Remove the blocks that have moved to the bucket since they were listed.  Return the new count. */
static size_t keep_local(struct host *h, struct pack_piece *blocks, size_t count)
{
	struct offload *offload = packs_offload(files_packs(h->files));
	size_t kept = 0;

	for (size_t k = 0; k < count; k++)
		if (!offload_is_remote(offload, (uint32_t)(blocks[k].addr >> 32)))
			blocks[kept++] = blocks[k];
	return kept;
}

bool hostscrub_unreadable(void *host, const struct piece *p)
{
	const struct pack_piece block = {p->addr, p->entry.stored, p->entry.name};
	struct host *h = host;
	struct hash hash = {{0}};
	uint8_t *stored = h->looking ? NULL : malloc(block.len);

	if (!stored)
		return false;
	const enum err read = packs_read(files_packs(h->files), block.addr, stored, block.len);

	if (!read)
		hash_blake((struct bytes){stored, block.len}, &hash);
	free(stored);
	const enum err e = judge(h, &block, read, &hash);

	return e == ERR_DAMAGED || e == ERR_NOENT;
}

/* Store a new copy of a damaged block, if it can be read now. */
static enum err retry_block(void *host, uint64_t addr, const struct pack_head *head)
{
	struct event ev = {.kind = EV_PIECE,
			   .piece = {.name = head->name, .kind = head->kind, .stored = head->len}};
	auto_free uint8_t *plain = NULL;
	struct host *h = host;
	struct hash name;

	host_lock(h);
	const bool is_damaged = node_damaged_at(h->node, &head->name) == addr;

	host_unlock(h);
	auto_free uint8_t *sealed = is_damaged ? malloc(head->len) : NULL;

	if (!sealed || files_pack_read(h->files, addr, sealed, head->len))
		return h->stopping ? ERR_CLOSED : ERR_OK;
	hash_blake((struct bytes){sealed, head->len}, &name);
	if (memcmp(&name, &head->name, sizeof(name)) != 0)
		return ERR_OK;
	host_lock(h);
	const enum err e = head->kind == SEAL_NODE
				   ? hostio_of(h, false).open_node(h, &name, addr, head->len,
								   &plain, &ev.piece.plain.len)
				   : ERR_OK;

	host_unlock(h);
	ev.piece.plain.at = plain;
	if (e && e != ERR_NOENT) /* a helper has no key */
		return e;
	return host_store_block(h, &ev, (struct bytes){sealed, head->len});
}

/* A read error may have been temporary, and no member may have the block. */
static void retry_damaged(struct host *h)
{
	struct packs *packs = files_packs(h->files);
	uint32_t numbers[RETRY_PACKS];

	host_lock(h);
	const size_t count = node_damaged_packs(h->node, numbers, ARRAY_LEN(numbers));

	host_unlock(h);
	for (size_t k = 0; k < count; k++) {
		if (numbers[k] == packs_last(packs))
			(void)!packs_roll(packs);
		if (numbers[k] < packs_last(packs) &&
		    !offload_is_remote(packs_offload(packs), numbers[k]))
			(void)!packs_list_one(packs, numbers[k], retry_block, h, &(uint64_t){0});
	}
}

/* After the blocks on the disk, the position is the greatest hash, ending in a pack's number. */
static enum err scrub_bucket(struct host *h, struct host_scrub *s)
{
	const size_t at = HASH_LEN - sizeof(uint64_t);
	struct hash first;

	memset(first.b, 0xff, at);
	uint32_t pack = memcmp(s->after.b, first.b, at) ? 0 : bytes_get_u32(s->after.b + at);

	s->done = s->samples;
	if (s->samples) {
		hostbucket_scrub_sample(h);
		return ERR_OK;
	}
	const enum err e = hostbucket_scrub(h, &pack, s);

	if (!s->done) {
		memcpy(s->after.b, first.b, at);
		bytes_put_u64(s->after.b + at, pack);
	}
	return e;
}

enum err host_scrub(struct host *h, struct host_scrub *s, uint64_t bytes)
{
	struct pack_piece *at = malloc(HOSTSCRUB_BLOCKS * sizeof(*at));
	size_t count = 0;
	enum err e = at ? next_blocks(h, s, bytes, at, &count) : fail(ERR_NOMEM);

	s->done = false;
	if (!e && !count)
		e = scrub_bucket(h, s);
	count = e ? 0 : keep_local(h, at, count);
	for (size_t k = 0; k < count && !e; k += MULTIHASH_MAX)
		e = verify_blocks(h, &at[k], MIN(count - k, (size_t)MULTIHASH_MAX), s);
	free(at);
	if (!s->done)
		return e;
	retry_damaged(h);
	host_lock(h);
	e = notes_set_scrub(index_kv(h->index), &(struct notes_scrub){.ended_ms = clock_wall_ms()});
	host_unlock(h);
	return e;
}

/* Under the lock.  A store that has never been scrubbed counts from now. */
static struct notes_scrub scrub_state(struct host *h)
{
	struct notes_scrub s = {.ended_ms = clock_wall_ms()};

	if (notes_scrub(index_kv(h->index), &s) == ERR_NOENT)
		(void)!notes_set_scrub(index_kv(h->index), &s);
	return s;
}

int64_t host_scrubbed_ms(struct host *h)
{
	host_lock(h);
	const int64_t ms = scrub_state(h).ended_ms;

	host_unlock(h);
	return ms;
}

static enum err scrub_job(struct host *h)
{
	struct notes_scrub state = scrub_state(h);

	host_unlock(h);
	struct host_scrub s = {.after = state.after, .samples = true};
	enum err e = host_scrub(h, &s, HOST_SCRUB_RATE / 4);

	if (!e && s.done)
		e = host_step(h, &(struct event){.kind = EV_HEAL});
	state.after = s.after;
	host_lock(h);
	jobs_back_off(h->jobs, JOB_SCRUB,
		      (s.bytes + s.pieces * 4096) * SECOND_USEC / HOST_SCRUB_RATE);
	jobs_schedule(h->jobs, JOB_SCRUB, 0);
	return e || s.done ? e : notes_set_scrub(index_kv(h->index), &state);
}

static uint64_t next_scrub(struct host *h, uint64_t now)
{
	const int64_t days = h->policy.scrub_days;

	/* The last scrub is in the future if the clock was ahead then. */
	if (!days || h->policy.paused ||
	    llabs(clock_wall_ms() - scrub_state(h).ended_ms) < days * DAY_MS)
		return JOB_NEVER;
	return now;
}

static void fini(void *state)
{
	struct scrubs *scrubs = state;

	free(scrubs->batch[0]);
	free(scrubs->batch[1]);
}

const struct job_kind hostscrub_job = {.run = scrub_job,
				       .when = next_scrub,
				       .state_size = sizeof(struct scrubs),
				       .fini = fini,
				       .retry_usec = 600 * SECOND_USEC};
