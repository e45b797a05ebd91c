// SPDX-License-Identifier: MIT
/*
 * import.c - give a replica the entries of a bucket's log: see import.h
 *
 * Roster records go in batches, as in a session.  A device that got its admission without the keys
 * that follow it would create a new key.
 */
#include "folder/import.h"
#include "codec/bucket_format.h"
#include "folder/inbox.h"
#include "replica/node_import.h"

#define BATCH_BYTES_MAX (WIRE_BYTES_MAX / 2)

struct batch {
	struct wr records;
	uint32_t count;
};

/* The replica's refusal of an entry is no error here. */
static enum err store_error(enum err e)
{
	return e == ERR_NOMEM || e == ERR_IO || e == ERR_NOSPC ? e : ERR_OK;
}

static bool has_record(struct host *h, struct bytes record)
{
	struct hash hash;

	hash_blake(record, &hash);
	host_lock(h);
	const bool has = node_import_has_record(host_node(h), &hash);

	host_unlock(h);
	return has;
}

static enum err step_batch(struct host *h, struct batch *batch, uint64_t *missing)
{
	const struct wire_message m = {.type = WIRE_ROSTER,
				       .roster = {batch->count, wr_view(&batch->records)}};
	struct event ev = {.kind = EV_ROSTER, .peer = NODE_IMPORT_PEER};
	struct bytes rest = m.roster.rest, record;
	struct wr message = {0};

	if (!batch->count)
		return ERR_OK;
	wire_encode(&message, &m);
	ev.message.bytes = wr_view(&message);
	const enum err e = message.bad || batch->records.bad ? fail(ERR_NOMEM)
							     : store_error(host_step(h, &ev));

	while (!e && wire_roster_next(&rest, &record))
		*missing += !has_record(h, record);
	wr_fini(&message);
	wr_reset(&batch->records);
	batch->count = 0;
	return e;
}

enum err import_roster(struct host *h, struct bytes entries, uint64_t *missing)
{
	struct rd r = rd_of(entries);
	struct bucket_entry entry;
	struct batch batch = {0};
	enum err e = ERR_OK;

	while (!e && bucket_format_next_entry(&r, &entry)) {
		if (entry.kind != BUCKET_ENTRY_ROSTER || has_record(h, entry.body))
			continue;
		wr_u32(&batch.records, (uint32_t)entry.body.len);
		wr_bytes(&batch.records, entry.body);
		if (++batch.count == WIRE_ROSTER_MAX || batch.records.len >= BATCH_BYTES_MAX)
			e = step_batch(h, &batch, missing);
	}
	if (!e)
		e = r.bad ? fail(ERR_MALFORMED) : step_batch(h, &batch, missing);
	wr_fini(&batch.records);
	return e;
}

static bool has_bundle(struct host *h, const struct bundle_head *head, const struct hash *hash)
{
	host_lock(h);
	const bool has = node_import_has_bundle(host_node(h), head, hash);

	host_unlock(h);
	return has;
}

static enum err import_bundle(struct host *h, struct bytes raw, uint64_t *missing)
{
	struct bundle_head head;
	struct hash hash;
	enum err e = bundle_decode(raw, &head);

	if (e) {
		++*missing;
		return store_error(e);
	}
	bundle_hash(raw, &hash);
	if (!has_bundle(h, &head, &hash)) {
		e = store_error(inbox_bundle(h, NODE_IMPORT_PEER, raw));
		*missing += !has_bundle(h, &head, &hash);
	}
	bundle_head_fini(&head);
	return e;
}

enum err import_bundles(struct host *h, struct bytes entries, uint64_t *missing)
{
	struct rd r = rd_of(entries);
	struct bucket_entry entry;

	while (bucket_format_next_entry(&r, &entry)) {
		const enum err e = entry.kind == BUCKET_ENTRY_BUNDLE
					   ? import_bundle(h, entry.body, missing)
					   : ERR_OK;

		if (e)
			return e;
	}
	return r.bad ? fail(ERR_MALFORMED) : ERR_OK;
}

uint64_t import_progress(struct host *h)
{
	host_lock(h);
	const uint64_t count = node_import_count(host_node(h));

	host_unlock(h);
	return count;
}
