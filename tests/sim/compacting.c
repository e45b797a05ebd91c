// SPDX-License-Identifier: MIT
/*
 * compacting.c - run the core's journal filter on a simulated disk
 *
 * The disk keeps the original frames, because the oracle and the network read bundles from them.
 * Replays and rebuilds see only the filtered entries.  A compaction may stop anywhere before its
 * horizon, as one that a crash interrupts.
 */
#include "compacting.h"
#include "base/hash.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/replay/node_compact.h"
#include "simnode.h"

#define ENTRY_HEAD 5
#define IN_COMPACTED (SIZE_MAX / 2 + 1) /* marks a cursor as a position in simdisk.compacted */

/* An item of simdisk.compacted is the offset of an entry (8) and the entry. */
static struct bytes read_item(struct rd *r, uint64_t *at)
{
	*at = rd_u64(r);
	const uint8_t *entry = rd_span(r, 1);

	return (struct bytes){entry, ENTRY_HEAD + rd_bytes(r, rd_u32(r)).len};
}

bool compacting_next(const struct simdisk *d, size_t *at, uint64_t *payload_at,
		     struct bytes *payload)
{
	if (*at && *at < IN_COMPACTED)
		return simdisk_frame(d, at, payload_at, payload);
	const size_t position = *at % IN_COMPACTED;

	if (position < d->compacted.len) {
		struct rd r = rd_of(wr_view(&d->compacted));

		r.at += position;
		*payload = read_item(&r, payload_at);
		*at = IN_COMPACTED + d->compacted.len - rd_left(&r);
		return true;
	}
	*at = d->compacted_end;
	return simdisk_frame(d, at, payload_at, payload);
}

const uint8_t *compacting_find(const struct simdisk *d, uint64_t at, uint32_t len)
{
	if (at > d->journal.len || len > d->journal.len - at)
		return NULL;
	if (at >= d->compacted_end)
		return d->journal.at + at;
	for (struct rd r = rd_of(wr_view(&d->compacted)); rd_left(&r);) {
		uint64_t entry_at;
		const struct bytes entry = read_item(&r, &entry_at);

		assert(entry.at);
		if (entry_at <= at && at + len <= entry_at + entry.len)
			return entry.at + (at - entry_at);
	}
	return NULL;
}

struct output {
	const struct simdisk *disk;
	struct wr items;
	uint64_t next;
};

static enum err add_item(void *arg, const struct compact_entry *entry)
{
	struct output *out = arg;

	assert(entry->at >= out->next + ENTRY_HEAD);
	out->next = entry->at + entry->body.len;
	if (entry->kind == J_PUBLISHED || entry->kind == J_BUNDLE || entry->kind == J_HELD)
		assert(memcmp(out->disk->journal.at + entry->at, entry->body.at, entry->body.len) ==
		       0);
	wr_u64(&out->items, entry->at - ENTRY_HEAD);
	wr_u8(&out->items, (uint8_t)entry->kind);
	wr_u32(&out->items, (uint32_t)entry->body.len);
	wr_bytes(&out->items, entry->body);
	return ERR_OK;
}

static enum err filter(struct compact *c, struct simdisk *d, size_t until)
{
	struct output out = {.disk = d};
	struct bytes payload;
	uint64_t payload_at;
	size_t at = 0;
	enum err e = ERR_OK;

	while (!e && (at < until || at >= IN_COMPACTED) &&
	       compacting_next(d, &at, &payload_at, &payload))
		e = node_compact_filter(c, payload_at, payload, add_item, &out);
	if (!e)
		e = node_compact_flush(c, add_item, &out);
	wr_fini(&d->compacted);
	d->compacted = out.items;
	d->compacted_end = at;
	assert(!out.items.bad && out.next <= at);
	return e;
}

/* Filter the journal up to an offset.  Returns false if the node cannot begin a compaction now. */
static bool compact(struct simnode *n, size_t until)
{
	struct simdisk *d = &n->disk;
	struct wr snapshot = {0};
	struct compact *c;

	if (node_compact_begin(n->node, &snapshot, &c)) {
		wr_fini(&snapshot);
		return false;
	}
	d->horizon = simdisk_payload_at(d);
	simdisk_append(d, wr_view(&snapshot));
	node_compact_set_horizon(n->node, d->horizon);
	const enum err e = filter(c, d, until);

	node_compact_end(c);
	wr_fini(&snapshot);
	world_say(n->w, "node %u compacts its journal", n->no);
	if (e)
		world_fail(n->w, "node %u: compaction: %s", n->no, err_text(e));
	return true;
}

void compacting_run(struct simnode *n)
{
	const size_t end = n->disk.journal.len;
	const uint64_t luck = hash_xxh(BYTES_OF(n->config.seed), end); /* leaves the dice alone */

	if (luck % 3 || end <= n->disk.compacted_end)
		return;
	(void)compact(n, end - (luck & 8 ? 0 : (luck >> 8) % (end - n->disk.compacted_end)));
}

bool compacting_run_fully(struct simnode *n)
{
	const uint64_t floor_at = node_floor_get(n->node)->at;

	if (!compact(n, n->disk.journal.len))
		return false;
	simnode_commit(n);
	if (node_floor_compacted(n->node, floor_at))
		world_fail(n->w, "node %u: cannot note its compaction", n->no);
	return true;
}
