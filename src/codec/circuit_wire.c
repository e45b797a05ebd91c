// SPDX-License-Identifier: MIT
/*
 * circuit_wire.c - encode and decode the formats of circuits
 *
 *	CALL	type, kind u8, device 32
 *	TICKET	type, kind u8, device 32, caller u8, port u16, ticket 32
 *	DECLINE	type, kind u8, device 32, reason u8
 *	claim	length u16 (big-endian, 36), "PFSC", ticket 32
 *	ready	address 16, port u16, delay u16
 */
#include "codec/circuit_wire.h"
#include "base/rd.h"
#include "base/wr.h"

static const uint8_t magic[4] = {'P', 'F', 'S', 'C'};

enum err circuit_wire_decode(struct bytes from, struct circuit_message *ret)
{
	struct rd r = rd_of(from);
	const uint8_t type = rd_u8(&r);
	const uint8_t kind = rd_u8(&r);

	if (!circuit_wire_is_type(type) || kind > CIRCUIT_JOIN)
		return fail(ERR_MALFORMED);
	struct circuit_message m = {.type = (enum circuit_type)type,
				    .kind = (enum circuit_kind)kind};

	rd_copy(&r, m.device.b, sizeof(m.device.b));
	if (m.type == CIRCUIT_TICKET) {
		const uint8_t caller = rd_u8(&r);

		r.bad |= caller > 1;
		m.is_caller = caller;
		m.port = rd_u16(&r);
		rd_copy(&r, m.ticket, sizeof(m.ticket));
	} else if (m.type == CIRCUIT_DECLINE) {
		const uint8_t reason = rd_u8(&r);

		r.bad |= reason == CIRCUIT_GRANTED || reason > CIRCUIT_ASK_ME;
		m.reason = (enum circuit_reason)reason;
	}
	if (!rd_done(&r))
		return fail(ERR_MALFORMED);
	*ret = m;
	return ERR_OK;
}

void circuit_wire_encode(struct wr *w, const struct circuit_message *m)
{
	wr_u8(w, (uint8_t)m->type);
	wr_u8(w, (uint8_t)m->kind);
	wr_raw(w, m->device.b, sizeof(m->device.b));
	if (m->type == CIRCUIT_TICKET) {
		wr_u8(w, m->is_caller);
		wr_u16(w, m->port);
		wr_raw(w, m->ticket, sizeof(m->ticket));
	} else if (m->type == CIRCUIT_DECLINE) {
		assert(m->reason != CIRCUIT_GRANTED);
		wr_u8(w, (uint8_t)m->reason);
	}
}

void circuit_wire_put_claim(const uint8_t ticket[CIRCUIT_TICKET_LEN],
			    uint8_t ret[CIRCUIT_CLAIM_LEN])
{
	ret[0] = 0;
	ret[1] = CIRCUIT_CLAIM_LEN - 2;
	memcpy(ret + 2, magic, sizeof(magic));
	memcpy(ret + 2 + sizeof(magic), ticket, CIRCUIT_TICKET_LEN);
}

const uint8_t *circuit_wire_get_claim(struct bytes message)
{
	if (message.len != CIRCUIT_CLAIM_LEN - 2 || memcmp(message.at, magic, sizeof(magic)) != 0)
		return NULL;
	return message.at + sizeof(magic);
}

void circuit_wire_put_ready(const struct circuit_ready *ready, uint8_t ret[CIRCUIT_READY_LEN])
{
	assert(ready->delay_ms <= CIRCUIT_DELAY_MAX_MS);
	memcpy(ret, ready->address, sizeof(ready->address));
	ret[16] = (uint8_t)ready->port;
	ret[17] = (uint8_t)(ready->port >> 8);
	ret[18] = (uint8_t)ready->delay_ms;
	ret[19] = (uint8_t)(ready->delay_ms >> 8);
}

enum err circuit_wire_get_ready(const uint8_t from[CIRCUIT_READY_LEN], struct circuit_ready *ret)
{
	struct rd r = rd_of((struct bytes){from, CIRCUIT_READY_LEN});
	struct circuit_ready ready;

	rd_copy(&r, ready.address, sizeof(ready.address));
	ready.port = rd_u16(&r);
	ready.delay_ms = rd_u16(&r);
	if (ready.delay_ms > CIRCUIT_DELAY_MAX_MS)
		return fail(ERR_MALFORMED);
	*ret = ready;
	return ERR_OK;
}
