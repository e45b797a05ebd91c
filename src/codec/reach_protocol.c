// SPDX-License-Identifier: MIT
/*
 * reach_protocol.c - encode and decode the messages between the daemon and peerfs-reach
 *
 *	every message	version u8, type u8, id u32
 *	START		the list of nodes, in printable ASCII
 *	MAPPED		address
 *	FIND		secret 32, leader u8, polling u8
 *	SELF		dht u8, nat u8, address, ipv6 u8, wrong clock u8, confined u8,
 *			test id u32, test step u8, test failed u8
 *	TARGET		state u8, address
 *	an address	ip 16, port u16
 */
#include "codec/reach_protocol.h"
#include "base/rd.h"

static bool has_id(enum reach_type type)
{
	switch (type) {
	case REACH_START:
	case REACH_MAPPED:
	case REACH_MOVED:
	case REACH_SELF:
		return false;
	case REACH_FIND:
	case REACH_FORGET:
	case REACH_OPEN:
	case REACH_ACCEPT:
	case REACH_HURRY:
	case REACH_TEST:
	case REACH_TARGET:
	case REACH_INCOMING:
		break;
	}
	return true;
}

static void put_address(struct wr *w, const struct reach_address *address)
{
	wr_raw(w, address->ip, sizeof(address->ip));
	wr_u16(w, address->port);
}

static void put_self(struct wr *w, const struct reach_self *self)
{
	wr_u8(w, (uint8_t)self->dht);
	wr_u8(w, (uint8_t)self->nat);
	put_address(w, &self->outside);
	wr_u8(w, self->has_ipv6);
	wr_u8(w, self->is_clock_wrong);
	wr_u8(w, self->is_confined);
	wr_u32(w, self->test_id);
	wr_u8(w, (uint8_t)self->test_step);
	wr_u8(w, self->has_test_failed);
}

void reach_protocol_encode(struct wr *w, const struct reach_message *m)
{
	assert(has_id(m->type) == (m->id != 0));
	wr_u8(w, REACH_VERSION);
	wr_u8(w, (uint8_t)m->type);
	wr_u32(w, m->id);
	if (m->type == REACH_START) {
		assert(m->nodes.len <= REACH_NODES_MAX);
		wr_bytes(w, m->nodes);
	} else if (m->type == REACH_MAPPED) {
		put_address(w, &m->mapped);
	} else if (m->type == REACH_FIND) {
		wr_raw(w, m->find.secret, sizeof(m->find.secret));
		wr_u8(w, m->find.is_leader);
		wr_u8(w, (uint8_t)m->find.polling);
	} else if (m->type == REACH_SELF) {
		put_self(w, &m->self);
	} else if (m->type == REACH_TARGET) {
		wr_u8(w, (uint8_t)m->target.state);
		put_address(w, &m->target.mapped);
	}
}

static uint8_t get_at_most(struct rd *r, uint8_t max)
{
	const uint8_t value = rd_u8(r);

	r->bad |= value > max;
	return r->bad ? 0 : value;
}

static void get_address(struct rd *r, struct reach_address *ret)
{
	rd_copy(r, ret->ip, sizeof(ret->ip));
	ret->port = rd_u16(r);
}

static struct bytes get_nodes(struct rd *r)
{
	const struct bytes nodes = rd_bytes(r, MIN(rd_left(r), REACH_NODES_MAX));

	for (size_t i = 0; i < nodes.len; i++)
		r->bad |= nodes.at[i] < ' ' || nodes.at[i] > '~';
	return nodes;
}

static void get_self(struct rd *r, struct reach_self *ret)
{
	ret->dht = (enum reach_dht_state)get_at_most(r, REACH_DHT_UDP_BLOCKED);
	ret->nat = (enum reach_nat)get_at_most(r, REACH_NAT_SYMMETRIC);
	get_address(r, &ret->outside);
	ret->has_ipv6 = get_at_most(r, true);
	ret->is_clock_wrong = get_at_most(r, true);
	ret->is_confined = get_at_most(r, true);
	ret->test_id = rd_u32(r);
	ret->test_step = (enum reach_test_step)get_at_most(r, REACH_TEST_PASSED);
	ret->has_test_failed = get_at_most(r, true);
}

static void get_body(struct rd *r, struct reach_message *m)
{
	switch (m->type) {
	case REACH_START:
		m->nodes = get_nodes(r);
		return;
	case REACH_MAPPED:
		get_address(r, &m->mapped);
		return;
	case REACH_FIND:
		rd_copy(r, m->find.secret, sizeof(m->find.secret));
		m->find.is_leader = get_at_most(r, true);
		m->find.polling = (enum reach_polling)get_at_most(r, REACH_POLL_OFTEN);
		return;
	case REACH_SELF:
		get_self(r, &m->self);
		return;
	case REACH_TARGET:
		m->target.state = (enum reach_target_state)get_at_most(r, REACH_WRONG_CLOCK);
		get_address(r, &m->target.mapped);
		return;
	case REACH_FORGET:
	case REACH_OPEN:
	case REACH_ACCEPT:
	case REACH_MOVED:
	case REACH_HURRY:
	case REACH_TEST:
	case REACH_INCOMING:
		return;
	}
	r->bad = true;
}

enum err reach_protocol_decode(struct bytes from, struct reach_message *ret)
{
	struct rd r = rd_of(from);
	struct reach_message m = {0};

	if (rd_u8(&r) != REACH_VERSION)
		return r.bad ? fail(ERR_MALFORMED) : fail(ERR_VERSION);
	m.type = (enum reach_type)rd_u8(&r);
	m.id = rd_u32(&r);
	get_body(&r, &m);
	if (!rd_done(&r))
		return fail(ERR_MALFORMED);
	if (has_id(m.type) != (m.id != 0))
		return fail(ERR_MALFORMED);
	*ret = m;
	return ERR_OK;
}
