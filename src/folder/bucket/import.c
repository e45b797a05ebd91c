// SPDX-License-Identifier: MIT
/*
 * import.c - give a replica the entries of a bucket's log: see import.h
 *
 * Roster records go in batches, as in a session.  A device that got its admission without the keys
 * that follow it would create a new key.
 */
#include "folder/bucket/import.h"
#include "codec/bucket_format.h"
#include "folder/inbox.h"
#include "os/clock.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/load/node_rescue.h"
#include "replica/parts/peers/node_import.h"

#define BATCH_BYTES_MAX (WIRE_BYTES_MAX / 2)
#define LOOK_MS 1000 /* the longest time between two ticks during a load */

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

static bool may_have_bundle(struct host *h, const struct bundle_head *head)
{
	host_lock(h);
	const bool may = node_import_may_have_bundle(host_node(h), head);

	host_unlock(h);
	return may;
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
		*missing += !has_bundle(h, &head, &hash) && !may_have_bundle(h, &head);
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

/* ---- checkpoints ---- */

uint64_t import_base(struct host *h)
{
	host_lock(h);
	const uint64_t base = node_import_base(host_node(h));

	host_unlock(h);
	return base;
}

static bool is_trusted(struct host *h, const struct bucket_entry *entry)
{
	struct checkpoint_head head;

	if (checkpoint_format_get_head(entry->body, &head))
		return false;
	host_lock(h);
	const bool is =
		head.number == entry->floor && node_import_trusts(host_node(h), entry->body, &head);

	host_unlock(h);
	checkpoint_format_head_fini(&head);
	return is;
}

enum err import_find_floor(struct host *h, struct bytes entries, struct import_floor *floor,
			   uint64_t *missing)
{
	const uint64_t base = import_base(h);
	struct rd r = rd_of(entries);
	struct bucket_entry entry;

	while (bucket_format_next_entry(&r, &entry)) {
		if (entry.kind != BUCKET_ENTRY_FLOOR || entry.floor <= base)
			continue;
		++*missing;
		if (entry.floor <= floor->number || !is_trusted(h, &entry))
			continue;
		floor->number = entry.floor;
		wr_reset(&floor->head);
		wr_bytes(&floor->head, entry.body);
	}
	if (floor->head.bad)
		return fail(ERR_NOMEM);
	return r.bad ? fail(ERR_MALFORMED) : ERR_OK;
}

static enum err step_message(struct host *h, enum checkpoint_message_kind kind, struct bytes bytes)
{
	struct event ev = {.kind = EV_CHECKPOINT, .peer = NODE_IMPORT_PEER};
	struct wr body = {0};

	checkpoint_format_put_message(&body,
				      &(struct checkpoint_message){.kind = kind, .bytes = bytes});
	ev.body = wr_view(&body);
	const enum err e = body.bad ? fail(ERR_NOMEM) : store_error(host_step(h, &ev));

	wr_fini(&body);
	return e;
}

enum err import_parts(struct host *h, struct bytes entries, const struct import_floor *floor)
{
	struct rd r = rd_of(entries);
	struct bucket_entry entry;
	enum err e = step_message(h, CHECKPOINT_HEAD, wr_view(&floor->head));

	while (!e && bucket_format_next_entry(&r, &entry))
		if (entry.kind == BUCKET_ENTRY_PART && entry.floor == floor->number)
			e = step_message(h, CHECKPOINT_PART, entry.body);
	return e || !r.bad ? e : fail(ERR_MALFORMED);
}

static bool is_loading(struct node *n)
{
	struct checkpoint_status status;
	struct rescue_status rescue;

	node_checkpoint_status(n, &status);
	node_rescue_status(n, &rescue);
	return status.activity == CHECKPOINT_VERIFYING || rescue.is_read_only ||
	       node_checkpoint_to_load(n) || node_floor_is_busy(n) || !node_settled(n);
}

static uint64_t ms_until_tick(struct host *h)
{
	const uint64_t now = clock_usec();

	host_lock(h);
	const uint64_t due = is_loading(host_node(h)) ? node_deadline(host_node(h)) : 0;

	host_unlock(h);
	return due <= now ? 0 : MIN((due - now) / 1000 + 1, LOOK_MS);
}

static bool is_tick_due(void *host)
{
	return ms_until_tick(host) == 0;
}

enum err import_end_parts(struct host *h)
{
	return step_message(h, CHECKPOINT_LACK, bytes_text(""));
}

/* During a recovery nothing else gives the replica its ticks. */
enum err import_load(struct host *h, const struct import_floor *floor, const atomic_bool *stop)
{
	const enum err ended = import_end_parts(h);

	if (ended)
		return ended;
	for (bool goes_on = true; goes_on;) {
		if (stop && *stop)
			return ERR_CLOSED;
		const enum err e = store_error(host_step(h, &(struct event){.kind = EV_TICK}));

		if (e)
			return e;
		(void)host_wait(h, (struct eventcount_limits){.timeout_ms = ms_until_tick(h)},
				is_tick_due, h);
		host_lock(h);
		goes_on = is_loading(host_node(h));
		host_unlock(h);
	}
	return import_base(h) >= floor->number ? ERR_OK : ERR_NODATA;
}

static enum err step_history(struct host *h, const struct bucket_entry *entry)
{
	struct event ev = {.kind = EV_HISTORY, .peer = NODE_IMPORT_PEER};
	struct wr body = {0};

	wr_u64(&body, entry->floor);
	wr_bytes(&body, entry->body);
	ev.body = wr_view(&body);
	const enum err e = body.bad ? fail(ERR_NOMEM) : host_step(h, &ev);

	wr_fini(&body);
	return e;
}

enum err import_history(struct host *h, struct bytes entries, uint64_t *missing)
{
	const uint64_t base = import_base(h);
	struct rd r = rd_of(entries);
	struct bucket_entry entry;

	while (bucket_format_next_entry(&r, &entry)) {
		if (entry.kind != BUCKET_ENTRY_HISTORY || entry.floor > base)
			continue;
		const enum err e = step_history(h, &entry);

		if (store_error(e))
			return e;
		*missing += e != ERR_OK;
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
