// SPDX-License-Identifier: MIT
/* thinning_wire.c - see thinning_wire.h */
#include "codec/thinning_wire.h"
#include <assert.h>

bool thinning_wire_matches(struct bytes body)
{
	return body.len > 0 && body.at[0] >= THINNING_NOTICES && body.at[0] <= THINNING_ANSWER;
}

void thinning_wire_encode(struct wr *w, const struct thinning_wire *m)
{
	assert(m->present.len % sizeof(uint64_t) == 0);
	wr_u8(w, (uint8_t)m->kind);
	wr_u64(w, m->number);
	vector_encode(w, m->vector);
	if (m->kind == THINNING_QUESTION) {
		wr_u32(w, (uint32_t)(m->present.len / sizeof(uint64_t)));
		wr_bytes(w, m->present);
	}
	if (m->kind == THINNING_ANSWER) {
		wr_u64(w, m->log);
		wr_u64(w, m->writer);
		wr_u64(w, (uint64_t)m->yielded_ms);
	}
}

/* Read the fields after the vector.  Returns false if the body is invalid. */
static bool decode_rest(struct rd *r, struct thinning_wire *m)
{
	if (m->kind != THINNING_ANSWER && m->vector->count > THINNING_NOTICES_MAX)
		return false;
	if (m->kind == THINNING_QUESTION) {
		const uint32_t count = rd_u32(r);

		if (count > THINNING_PRESENT_MAX)
			return false;
		m->present = rd_bytes(r, count * sizeof(uint64_t));
	}
	if (m->kind == THINNING_ANSWER) {
		m->log = rd_u64(r);
		m->writer = rd_u64(r);
		m->yielded_ms = (int64_t)rd_u64(r);
	}
	return rd_done(r) && m->yielded_ms >= 0;
}

enum err thinning_wire_decode(struct bytes body, struct thinning_wire *ret)
{
	struct rd r = rd_of(body);
	struct vector *vector;

	if (!thinning_wire_matches(body))
		return fail(ERR_MALFORMED);
	struct thinning_wire m = {.kind = rd_u8(&r)};

	m.number = rd_u64(&r);
	const enum err e = vector_decode(&r, &vector);

	if (e)
		return e;
	m.vector = vector;
	if (!decode_rest(&r, &m)) {
		vector_unref(vector);
		return fail(ERR_MALFORMED);
	}
	*ret = m;
	return ERR_OK;
}
