// SPDX-License-Identifier: MIT
/* members.c - helpers for tests of membership: see members.h */
#include "members.h"
#include "replica/node_impl.h"
#include "replica/parts/peers/admit.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

void members_install(struct side *s, uint32_t rules)
{
	pair_unlink(s->pair);
	pair_stop(s);
	s->config.rules = rules;
	pair_start(s);
	pair_run(s->pair);
}

void members_init(struct pair *p, uint32_t rules)
{
	pair_init(p, ROLE_NONE);
	members_install(&p->a, rules);
	members_install(&p->b, rules);
}

static void deliver_all(struct pair *p, struct members_traffic *sent)
{
	while (p->queue_count) {
		const struct bytes message = {p->queue[0].at, p->queue[0].len};
		struct rd body = rd_of((struct bytes){message.at + 1, message.len - 1});

		sent->bytes += message.len;
		if (message.at[0] == WIRE_ROSTER)
			sent->records += rd_u32(&body);
		if (message.at[0] == WIRE_CARDS)
			sent->cards += rd_u32(&body);
		(void)pair_run_one(p);
	}
}

struct members_traffic members_settle(struct pair *p)
{
	struct members_traffic sent = {0};

	for (int round = 0; round < 6; round++) {
		deliver_all(p, &sent);
		pair_wait(p, MEMBERS_SECOND / 2);
	}
	deliver_all(p, &sent);
	pair_run(p);
	return sent;
}

struct members_traffic members_meet(struct side *x, struct side *y)
{
	pair_meet(x, y);
	return members_settle(x->pair);
}

struct side *members_add(struct side *admin, const char *name, enum role role, uint32_t rules)
{
	struct side *s = pair_add(admin->pair, name);

	members_install(s, rules);
	pair_let_in(admin, s, role);
	(void)members_settle(admin->pair);
	return s;
}

enum err members_decide(struct side *by, enum member_kind what, const struct side *whom,
			enum role role)
{
	struct event ev = {.kind = EV_ADMIT, .member = {what, whom->config.device.pub, role}};

	return pair_step(by, &ev);
}

void members_invite_unrecorded(struct side *by, const uint8_t secret[KEY_LEN], int64_t expires_ms,
			       uint16_t uses)
{
	struct wr body = {0}, entry = {0};
	struct hash token;

	hash_blake((struct bytes){secret, KEY_LEN}, &token);
	wr_raw(&body, token.b, HASH_LEN);
	wr_raw(&body, secret, KEY_LEN);
	wr_u8(&body, ROLE_WRITER);
	wr_u64(&body, (uint64_t)expires_ms);
	wr_u16(&body, (uint16_t)(uses - 1));
	assert_int_equal(admit_replay(&(struct step){.kv = by->kv}, wr_view(&body)), ERR_OK);
	wr_u8(&entry, J_TOKEN);
	wr_u32(&entry, (uint32_t)body.len);
	wr_bytes(&entry, wr_view(&body));
	pair_append(by, wr_view(&entry));
	wr_fini(&entry);
	wr_fini(&body);
}

uint32_t members_records(const struct side *s)
{
	return roster_records(s->node->roster);
}

struct hash members_last_record(const struct side *s)
{
	struct bytes record;
	struct hash hash;

	assert_true(roster_record(s->node->roster, members_records(s) - 1, &record));
	hash_blake(record, &hash);
	return hash;
}

static void send_batch(struct side *to, uint32_t count, struct wr *list)
{
	struct wr message = {0};

	wire_encode(&message,
		    &(struct wire_message){.type = WIRE_ROSTER, .roster = {count, wr_view(list)}});
	struct event ev = {
		.kind = EV_ROSTER, .peer = to->pair->session, .message.bytes = wr_view(&message)};

	assert_int_equal(pair_step(to, &ev), ERR_OK);
	wr_fini(&message);
	wr_reset(list);
}

void members_flood(struct side *to, const struct members_flood *f)
{
	struct member_record m = f->record;
	struct wr record = {0}, list = {0};
	uint32_t listed = 0;

	m.folder = to->config.folder;
	m.author = f->author->config.device.pub;
	m.parents_count = 1;
	m.parents[0] = f->parent;
	for (uint32_t k = 0; k < f->count; k++) {
		m.wall_ms = ++to->pair->seeds;
		wr_reset(&record);
		member_encode(&record, &m, &f->author->config.device);
		if (!f->siblings)
			hash_blake(wr_view(&record), &m.parents[0]);
		wr_u32(&list, (uint32_t)record.len);
		wr_bytes(&list, wr_view(&record));
		if (++listed == WIRE_ROSTER_MAX || list.len > WIRE_BYTES_MAX / 2 ||
		    k + 1 == f->count) {
			send_batch(to, listed, &list);
			listed = 0;
		}
	}
	wr_fini(&record);
	wr_fini(&list);
}
