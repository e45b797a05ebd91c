// SPDX-License-Identifier: MIT
/* history_wire.c - see history_wire.h */
#include "codec/history_wire.h"

void history_wire_encode(struct wr *w, const struct history_wire *m)
{
	wr_u8(w, (uint8_t)m->kind);
	wr_u64(w, m->request);
	if (m->kind == HISTORY_WIRE_REFUSAL) {
		wr_u8(w, (uint8_t)m->reason);
		return;
	}
	assert(m->cursor.len <= HISTORY_WIRE_CURSOR_MAX);
	wr_u64(w, (uint64_t)m->start_ms);
	wr_u64(w, m->kind == HISTORY_WIRE_ASK ? m->base : (uint64_t)m->thinned_ms);
	wr_u16(w, (uint16_t)m->cursor.len);
	wr_bytes(w, m->cursor);
	if (m->kind == HISTORY_WIRE_PAGE)
		wr_bytes(w, m->page);
}

static bool read_refusal(struct rd *r, struct history_wire *m)
{
	const uint8_t reason = rd_u8(r);

	m->reason = reason;
	return reason >= HISTORY_WIRE_LATER && reason <= HISTORY_WIRE_BAD_CURSOR;
}

static bool read_ask_or_page(struct rd *r, struct history_wire *m)
{
	m->start_ms = (int64_t)rd_u64(r);
	if (m->kind == HISTORY_WIRE_ASK)
		m->base = rd_u64(r);
	else
		m->thinned_ms = (int64_t)rd_u64(r);
	m->cursor = rd_bytes(r, rd_u16(r));
	if (m->kind == HISTORY_WIRE_PAGE)
		m->page = rd_bytes(r, rd_left(r));
	return m->start_ms >= 0 && m->thinned_ms >= 0 && m->cursor.len <= HISTORY_WIRE_CURSOR_MAX;
}

enum err history_wire_decode(struct bytes from, struct history_wire *ret)
{
	struct rd r = rd_of(from);
	const uint8_t kind = rd_u8(&r);

	if (kind < HISTORY_WIRE_ASK || kind > HISTORY_WIRE_REFUSAL)
		return r.bad ? fail(ERR_MALFORMED) : ERR_VERSION;
	struct history_wire m = {.kind = kind, .request = rd_u64(&r)};
	const bool is_valid =
		kind == HISTORY_WIRE_REFUSAL ? read_refusal(&r, &m) : read_ask_or_page(&r, &m);

	if (!is_valid || !rd_done(&r))
		return fail(ERR_MALFORMED);
	*ret = m;
	return ERR_OK;
}
