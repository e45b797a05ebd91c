// SPDX-License-Identifier: MIT
/* decision.c - encode and decode the body of REC_DECISION: see decision.h */
#include "codec/decision.h"

void decision_encode(const struct decision *d, uint8_t body[DECISION_BYTES], struct record *ret)
{
	struct wr w = {.room = DECISION_BYTES};

	w.at = body;
	wr_u8(&w, (uint8_t)d->kind);
	wr_bytes(&w, BYTES_OF(d->subject.b));
	wr_u64(&w, d->first);
	wr_u64(&w, d->last);
	wr_u64(&w, d->overwritten);
	*ret = (struct record){.kind = REC_DECISION, .inode = INODE_ROOT, .unknown = wr_view(&w)};
}

bool decision_decode(const struct record *r, struct decision *ret)
{
	if (r->kind != REC_DECISION)
		return false;
	struct rd body = rd_of(r->unknown);
	const uint8_t kind = rd_u8(&body);
	struct decision d = {.kind = (enum decision_kind)kind};

	rd_copy(&body, d.subject.b, sizeof(d.subject.b));
	d.first = rd_u64(&body);
	d.last = rd_u64(&body);
	d.overwritten = rd_u64(&body);
	if (!rd_done(&body) || kind < DECISION_ACCEPTED || kind > DECISION_INTENDED ||
	    d.first > d.last)
		return false;
	*ret = d;
	return true;
}
