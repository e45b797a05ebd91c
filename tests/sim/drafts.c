// SPDX-License-Identifier: MIT
/*
 * drafts.c - see drafts.h
 *
 * The other checks begin when a file is closed.  This one also covers files that are open at a
 * crash, and devices that need not publish.  It reads the journal as it is written.
 *
 * A draft with data may be discarded if its device has removed a name of the file since the draft
 * began.  If the file had no name at that time, any earlier removal by the device also counts.
 */
#include "drafts.h"
#include "oracle_impl.h"
#include "replica/content/work.h"
#include <stdlib.h>

#define NOT_WRITTEN UINT64_MAX

struct draft {
	struct inode_id inode;
	uint64_t removals_before; /* removals up to this number do not count */
	uint64_t written_at; /* journal offset of the first write, or NOT_WRITTEN */
};

struct drafts {
	struct map *by_number[SIM_NODES_MAX]; /* draft number -> struct draft */
	struct map *removed[SIM_NODES_MAX]; /* inode -> number of its last removal */
	uint64_t removals;
	struct record_arena *arena;
};

#define RAW(x) ((struct bytes){(const uint8_t *)&(x), sizeof(x)})

struct drafts *drafts_new(void)
{
	struct drafts *d = calloc(1, sizeof(*d));

	if (!d || !(d->arena = record_arena_new()))
		abort();
	return d;
}

void drafts_free(struct drafts *d)
{
	for (uint32_t k = 0; k < SIM_NODES_MAX; k++) {
		map_free(d->by_number[k]);
		map_free(d->removed[k]);
	}
	record_arena_free(d->arena);
	free(d);
}

static void put(struct map **m, struct bytes key, struct bytes value)
{
	if (!*m)
		*m = map_new();
	if (!*m || map_put(*m, key, value))
		abort();
}

static bool get(struct map *m, struct bytes key, void *ret)
{
	struct bytes value;

	if (!m || !map_get(m, key, &value))
		return false;
	memcpy(ret, value.at, value.len);
	return true;
}

static void note_removals(struct drafts *d, const struct simnode *n, struct rd r)
{
	struct vector *seen;
	struct record record;

	if (vector_decode(&r, &seen))
		abort();
	vector_unref(seen);
	for (uint32_t count = rd_u32(&r); count; count--) {
		if (record_decode(&r, d->arena, &record))
			abort();
		if (record.kind != REC_LINK || record.link.has_place)
			continue;
		d->removals++;
		put(&d->removed[n->no], RAW(record.inode), RAW(d->removals));
	}
}

static void note_draft(struct drafts *d, const struct simnode *n, struct bytes body)
{
	struct work *w;

	if (work_read_new(body, &w))
		abort();
	const bool has_name = view_is_shown(node_view(n->node), w->inode);
	const struct draft draft = {w->inode, has_name ? d->removals : 0, NOT_WRITTEN};

	put(&d->by_number[n->no], RAW(w->no), RAW(draft));
	work_free(w);
}

static void note_write(struct drafts *d, const struct simnode *n, uint64_t number)
{
	struct draft draft;

	if (!get(d->by_number[n->no], RAW(number), &draft) || draft.written_at != NOT_WRITTEN)
		return;
	draft.written_at = simdisk_payload_at(&n->disk);
	put(&d->by_number[n->no], RAW(number), RAW(draft));
}

static void check_discard(struct drafts *d, const struct simnode *n, uint64_t number)
{
	struct draft draft;
	uint64_t removal;

	if (!get(d->by_number[n->no], RAW(number), &draft) || draft.written_at == NOT_WRITTEN)
		return;
	if (get(d->removed[n->no], RAW(draft.inode), &removal) && removal > draft.removals_before)
		return;
	oracle_say_records(n->w, draft.inode);
	world_fail(n->w, "node %u: lost: data written to inode %llx.%llu, which it has not removed",
		   n->no, (unsigned long long)draft.inode.inc, (unsigned long long)draft.inode.op);
}

void drafts_check_step(struct simnode *n)
{
	struct drafts *d = n->w->oracle->drafts;

	for (struct rd r = rd_of(wr_view(&n->acts.journal)); !n->liar && rd_left(&r);) {
		const uint8_t kind = rd_u8(&r);
		const struct bytes body = rd_bytes(&r, rd_u32(&r));
		struct rd fields = rd_of(body);

		if (kind == J_RECORDS)
			note_removals(d, n, fields);
		else if (kind == J_WORK)
			note_draft(d, n, body);
		else if (kind == J_WRITE || kind == J_COPY)
			note_write(d, n, rd_u64(&fields));
		else if (kind == J_DISCARD)
			check_discard(d, n, rd_u64(&fields));
	}
}

void drafts_truncate(struct simnode *n, uint64_t end)
{
	struct map **all = &n->w->oracle->drafts->by_number[n->no], *old = *all;
	struct bytes key = {NULL, 0}, value;
	struct draft draft;

	*all = NULL;
	for (bool more = old && map_next(old, key, false, &key, &value); more;
	     more = map_next(old, key, true, &key, &value)) {
		memcpy(&draft, value.at, sizeof(draft));
		if (draft.written_at < end)
			put(all, key, value);
	}
	map_free(old);
}
