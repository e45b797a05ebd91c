// SPDX-License-Identifier: MIT
/* history_gap.c - see history_gap.h */
#include "replica/retention/history_gap.h"
#include "replica/db/schema.h"

enum { GAP_CLOSED, GAP_OPEN, GAP_OPEN_WITH_OWN };

static const uint8_t state_key[] = {TABLE_STATE, STATE_BACKFILL};

void history_gap_encode(struct wr *w, const struct history_gap *gap)
{
	wr_u8(w, !gap->is_open ? GAP_CLOSED : gap->has_own ? GAP_OPEN_WITH_OWN : GAP_OPEN);
	wr_u64(w, (uint64_t)gap->start_ms);
	wr_u64(w, (uint64_t)gap->fetched_start_ms);
	wr_u64(w, (uint64_t)gap->loaded_ms);
	wr_u64(w, gap->bytes);
	wr_raw(w, gap->cursor, gap->cursor_len);
}

static enum err decode(struct bytes encoded, struct history_gap *ret)
{
	struct rd r = rd_of(encoded);
	const uint8_t state = rd_u8(&r);
	struct history_gap gap = {.is_open = state != GAP_CLOSED,
				  .has_own = state == GAP_OPEN_WITH_OWN};

	gap.start_ms = (int64_t)rd_u64(&r);
	gap.fetched_start_ms = (int64_t)rd_u64(&r);
	gap.loaded_ms = (int64_t)rd_u64(&r);
	gap.bytes = rd_u64(&r);
	if (r.bad || state > GAP_OPEN_WITH_OWN || rd_left(&r) > sizeof(gap.cursor))
		return fail(ERR_DAMAGED);
	gap.cursor_len = (uint16_t)rd_left(&r);
	rd_copy(&r, gap.cursor, gap.cursor_len);
	*ret = gap;
	return ERR_OK;
}

enum err history_gap_get(struct kv *kv, struct history_gap *ret)
{
	struct bytes row;
	const enum err e = kv_get(kv, BYTES_OF(state_key), &row);

	if (e != ERR_NOENT)
		return e ? e : decode(row, ret);
	*ret = (struct history_gap){.is_open = false};
	return ERR_OK;
}

bool history_gap_is_open(struct kv *kv)
{
	struct history_gap gap;

	return history_gap_get(kv, &gap) || gap.is_open;
}

enum err history_gap_put(struct kv *kv, struct bytes encoded, struct history_gap *ret)
{
	const enum err e = decode(encoded, ret);

	return e ? e : kv_put(kv, BYTES_OF(state_key), encoded);
}

bool history_gap_is_current(struct kv *kv, struct bytes encoded)
{
	struct bytes row;

	return kv_get(kv, BYTES_OF(state_key), &row) || bytes_equal(row, encoded);
}
