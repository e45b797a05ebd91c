// SPDX-License-Identifier: MIT
/*
 * crowd.c - many replicas in one process
 *
 * The roster is written once and loaded into every replica, because a thousand joins would take
 * most of the time.  Everything after that happens through node_step().  Dials follow net/dial.c:
 * a handshake takes two round trips, and the delay after a failure doubles.  A circuit has twice
 * the delay and the bytes of a direct session, and hole punching always fails.
 */
#include "crowd.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/room.h"
#include "replica/members/seats.h"
#include "replica/node_impl.h"
#include "replica/transfer/mapping.h"
#include <stdio.h>
#include <stdlib.h>

#define WALL_MS INT64_C(1793000000000)
#define FRAME_BYTES 20
#define HANDSHAKE_BYTES 555 /* three messages, two PINGs and two PONGs with features */
#define HANDSHAKE_USEC (4 * CROWD_HOP_USEC)
#define RETRY_MIN_USEC (CROWD_SECOND / 2)
#define RETRY_MAX_USEC (60 * CROWD_SECOND)
#define DEAD_USEC (45 * CROWD_SECOND)
#define RELAYS_MAX 3 /* that are asked for one circuit */
#define CHUNK_BYTES 4096

#define MUST(call)                                                                                 \
	do {                                                                                       \
		const enum err result = (call);                                                    \
		assert(result == ERR_OK);                                                          \
	} while (0)

struct member {
	struct node_config config;
	struct kv *kv;
	struct node *node;
	struct wr journal;
	bool online;
	uint64_t tick_usec;
};

struct link { /* from one member to another */
	uint32_t session; /* in which the first member believes; 0: none */
	uint32_t dial; /* the number of the timer that may dial; 0: the member is not dialled */
	uint16_t relay; /* of a session in a circuit */
	bool is_relayed, is_accepted;
};

struct timer {
	uint64_t usec, order;
	enum { TIMER_TICK, TIMER_DIAL, TIMER_MESSAGE, TIMER_DOWN, TIMER_SEALED } kind;
	uint32_t member, other;
	uint32_t number; /* of the session or the dial */
	uint64_t value; /* the next delay of a dial; the sequence number of a sealed bundle */
	uint8_t *bytes; /* owned */
	size_t len;
};

struct crowd {
	struct crowd_config config;
	struct member *members;
	struct map *numbers_by_device;
	struct link *links;
	struct timer *heap;
	uint32_t timers, heap_room;
	uint32_t numbers; /* of sessions and dials */
	uint64_t now, order;
	struct crowd_traffic traffic;
	struct wr chunk; /* the only block there is */
	bool read_is_over;
	enum err read_result;
};

static struct link *link_of(const struct crowd *c, uint32_t from, uint32_t to)
{
	return &c->links[(size_t)from * c->config.members + to];
}

/* A replica's number for a session names the peer too. */
static uint64_t peer_number(uint32_t session, uint32_t other)
{
	return (uint64_t)session << 16 | other;
}

/* ---- timers ---- */

static bool is_earlier(const struct timer *a, const struct timer *b)
{
	return a->usec != b->usec ? a->usec < b->usec : a->order < b->order;
}

static void schedule(struct crowd *c, uint64_t delay, struct timer t)
{
	c->heap = room_for_one(c->heap, c->timers, &c->heap_room, sizeof(t));
	assert(c->heap);
	t.usec = c->now + delay;
	t.order = c->order++;
	uint32_t k = c->timers++;

	for (; k && is_earlier(&t, &c->heap[(k - 1) / 2]); k = (k - 1) / 2)
		c->heap[k] = c->heap[(k - 1) / 2];
	c->heap[k] = t;
}

static struct timer take_earliest(struct crowd *c)
{
	const struct timer first = c->heap[0], last = c->heap[--c->timers];
	uint32_t k = 0;

	for (uint32_t child = 1; child < c->timers; k = child, child = 2 * k + 1) {
		child += child + 1 < c->timers && is_earlier(&c->heap[child + 1], &c->heap[child]);
		if (!is_earlier(&c->heap[child], &last))
			break;
		c->heap[k] = c->heap[child];
	}
	c->heap[k] = last;
	return first;
}

/* ---- actions ---- */

static void count(struct crowd *c, uint8_t type, size_t bytes)
{
	c->traffic.bytes[type] += bytes;
	c->traffic.messages[type]++;
	c->traffic.total += bytes;
}

static void transmit(struct crowd *c, uint32_t from, uint64_t peer, struct wr *take)
{
	struct timer t = {.kind = TIMER_MESSAGE,
			  .member = (uint16_t)peer,
			  .other = from,
			  .number = (uint32_t)(peer >> 16)};

	t.bytes = wr_take(take, &t.len);
	assert(t.bytes);
	const unsigned hops = link_of(c, from, t.member)->is_relayed ? 2 : 1;

	count(c, t.bytes[0], hops * (FRAME_BYTES + t.len));
	schedule(c, hops * CROWD_HOP_USEC, t);
}

static void send_message(struct crowd *c, uint32_t from, const struct action *a)
{
	struct wr w = {0};

	if (a->kind == ACT_SEND) {
		wr_raw(&w, a->send.message, a->send.len);
	} else if (a->kind == ACT_SEND_BUNDLE) {
		wr_u8(&w, WIRE_BUNDLE);
		wr_raw(&w, c->members[from].journal.at + a->stored.addr, a->stored.len);
	} else {
		wr_u8(&w, WIRE_DATA);
		wr_bytes(&w, wr_view(&c->chunk));
	}
	transmit(c, from, a->kind == ACT_SEND ? a->send.peer : a->stored.peer, &w);
}

static void seal_bundle(struct crowd *c, uint32_t member, const struct action *a)
{
	const struct member *m = &c->members[member];
	const uint8_t nonce[SEAL_NONCE] = {0};
	struct bundle_head head = a->bundle.head;
	struct timer t = {.kind = TIMER_SEALED, .member = member, .value = head.seq};
	struct wr body = {0}, whole = {0};
	struct seal_keys keys;

	MUST(node_keys_of(m->node, head.epoch, &keys));
	seal_piece(&body, &keys, &head.folder, SEAL_BUNDLE, 0, (uint32_t)a->bundle.len,
		   (struct bytes){a->bundle.body, a->bundle.len}, nonce);
	head.body = wr_view(&body);
	bundle_encode(&whole, &head);
	bundle_sign(&whole, 0, &m->config.device);
	wr_fini(&body);
	t.bytes = wr_take(&whole, &t.len);
	schedule(c, 0, t);
}

static void dial(struct crowd *c, uint32_t from, uint32_t to, uint64_t delay)
{
	link_of(c, from, to)->dial = ++c->numbers;
	schedule(c, delay + HANDSHAKE_USEC,
		 (struct timer){.kind = TIMER_DIAL,
				.member = from,
				.other = to,
				.number = c->numbers,
				.value = MIN(MAX(2 * delay, RETRY_MIN_USEC), RETRY_MAX_USEC)});
}

static void keep(struct crowd *c, uint32_t from, const struct action *a)
{
	struct bytes number;
	const bool is_member = map_get(c->numbers_by_device, BYTES_OF(a->keep.device.b), &number);

	assert(is_member);
	const uint32_t to = bytes_get_u32(number.at);

	if (!a->keep.addr[0])
		link_of(c, from, to)->dial = 0;
	else if (!link_of(c, from, to)->dial)
		dial(c, from, to, 0);
}

/* Tell a member after a delay that its current session with another has ended. */
static void end_later(struct crowd *c, uint32_t member, uint32_t other, uint64_t delay)
{
	const uint32_t session = link_of(c, member, other)->session;

	if (session)
		schedule(c, delay,
			 (struct timer){.kind = TIMER_DOWN,
					.member = member,
					.other = other,
					.number = session});
}

static void act(struct crowd *c, uint32_t member, const struct action *a)
{
	if (a->kind == ACT_SEND || a->kind == ACT_SEND_BUNDLE || a->kind == ACT_SEND_PIECE) {
		send_message(c, member, a);
	} else if (a->kind == ACT_BUNDLE) {
		seal_bundle(c, member, a);
	} else if (a->kind == ACT_KEEP) {
		keep(c, member, a);
	} else if (a->kind == ACT_DROP) {
		end_later(c, member, (uint16_t)a->drop.peer, 0);
		end_later(c, (uint16_t)a->drop.peer, member, CROWD_HOP_USEC);
	} else if (a->kind == ACT_READ_AGAIN) {
		c->read_is_over = true;
		c->read_result = a->read.err;
	} else if (a->kind == ACT_NOTIFY && a->notify.kind == CHANGE_ENTRY && c->config.on_name) {
		c->config.on_name(member, (struct bytes){a->notify.name, a->notify.name_len},
				  c->now);
	}
}

enum err crowd_step(struct crowd *c, uint32_t member, struct event *ev)
{
	struct member *m = &c->members[member];
	struct actions actions = {0};

	ev->now_usec = c->now;
	ev->wall_ms = WALL_MS + (int64_t)(c->now / 1000);
	ev->journal_at = m->journal.len;
	const enum err e = node_step(m->node, ev, &actions);

	assert(!node_wants_rebuild(m->node));
	wr_bytes(&m->journal, wr_view(&actions.journal));
	for (uint32_t k = 0; k < actions.count; k++)
		act(c, member, &actions.at[k]);
	actions_fini(&actions);
	const uint64_t due = MAX(node_deadline(m->node), c->now + 1);

	if (due < m->tick_usec) {
		m->tick_usec = due;
		schedule(c, due - c->now, (struct timer){.kind = TIMER_TICK, .member = member});
	}
	return e;
}

/* ---- the network ---- */

static struct bundle *open_bundle(const struct member *m, struct bytes raw)
{
	struct bundle *b = calloc(1, sizeof(*b));
	struct seal_keys keys;
	struct seal_info info;

	assert(b);
	b->raw = malloc(raw.len);
	assert(b->raw);
	memcpy(b->raw, raw.at, raw.len);
	b->raw_len = raw.len;
	MUST(bundle_decode((struct bytes){b->raw, raw.len}, &b->head));
	bundle_hash(raw, &b->hash);
	if (node_keys_of(m->node, b->head.epoch, &keys)) /* a helper */
		return b;
	b->plain = malloc(b->head.body.len);
	assert(b->plain);
	MUST(seal_open(b->head.body, &keys, &m->config.folder, SEAL_BUNDLE, b->plain, &info));
	MUST(bundle_records(b, b->head.body.len - SEAL_OVERHEAD));
	return b;
}

/* Turn a message into an event, as folder/inbox.c does. */
static void make_event(const struct member *to, const struct wire_message *m, struct event *ev)
{
	if (m->type == WIRE_BUNDLE) {
		ev->kind = EV_BUNDLE;
		ev->bundle.take = open_bundle(to, m->bundle);
	} else if (m->type == WIRE_VECTOR) {
		ev->kind = EV_VECTOR;
		ev->vector.take_applied = m->vector.applied;
		ev->vector.heads = m->vector.heads;
		ev->vector.roster = m->vector.roster;
	} else if (m->type == WIRE_DATA) {
		*ev = (struct event){.kind = EV_PIECE, .peer = ev->peer};
		ev->piece.kind = SEAL_CHUNK;
		ev->piece.stored = (uint32_t)m->data.len;
		hash_blake(m->data, &ev->piece.name);
	} else if (m->type >= WIRE_DELTA && m->type <= WIRE_ACK_INDEX) {
		ev->kind = EV_GOSSIP;
		ev->gossip = m;
	} else if (m->type == WIRE_ACK || m->type == WIRE_CLOCK) {
		ev->kind = m->type == WIRE_ACK ? EV_ACK : EV_CLOCK;
	} else if (m->type == WIRE_ROSTER || m->type == WIRE_HEADS) {
		ev->kind = m->type == WIRE_ROSTER ? EV_ROSTER : EV_HEADS;
	} else if (m->type == WIRE_LIST_ASK || m->type == WIRE_LIST || m->type == WIRE_COLLECT) {
		ev->kind = EV_BLOCK_LIST;
		ev->block_list = m;
	} else if (m->type >= WIRE_STORE_CHECK && m->type <= WIRE_RECEIPT) {
		ev->kind = EV_KEEP_MESSAGE;
		ev->keep_message = m;
	} else if (m->type >= WIRE_CARDS && m->type <= WIRE_CARD_INDEX) {
		ev->kind = EV_CARDS;
	} else {
		(void)event_of_names(m, ev);
	}
	assert(ev->kind);
}

static bool is_helper(const struct crowd *c, uint32_t member)
{
	return c->config.is_helper && c->config.is_helper(member);
}

static void deliver(struct crowd *c, const struct timer *t)
{
	struct event ev = {.peer = peer_number(t->number, t->other),
			   .message.bytes = {t->bytes, t->len}};
	struct wire_message m;

	if (link_of(c, t->member, t->other)->session != t->number)
		return;
	MUST(wire_decode(ev.message.bytes, &m));
	make_event(&c->members[t->member], &m, &ev);
	(void)crowd_step(c, t->member, &ev); /* a session that was just dropped refuses messages */
}

/* A circuit ends with the session between its relay and either of its ends. */
static void end_circuits(struct crowd *c, uint32_t member, uint32_t relay)
{
	for (uint32_t other = 0; other < c->config.members; other++) {
		const struct link *link = link_of(c, member, other);

		if (!link->session || !link->is_relayed || link->relay != relay)
			continue;
		end_later(c, member, other, 0);
		if (link_of(c, other, member)->session == link->session)
			end_later(c, other, member, CROWD_HOP_USEC);
	}
}

static void end_session(struct crowd *c, uint32_t member, uint32_t other)
{
	struct link *link = link_of(c, member, other);
	struct event ev = {.kind = EV_DOWN, .peer = peer_number(link->session, other)};

	if (!link->session)
		return;
	link->session = 0;
	if (c->config.has_circuits)
		end_circuits(c, member, other);
	if (link->dial)
		dial(c, member, other, RETRY_MIN_USEC);
	MUST(crowd_step(c, member, &ev));
}

static void begin_session(struct crowd *c, uint32_t member, uint32_t other, struct link new)
{
	struct event ev = {.kind = EV_UP, .peer = peer_number(new.session, other)};

	end_session(c, member, other);
	new.dial = link_of(c, member, other)->dial;
	*link_of(c, member, other) = new;
	ev.up.device = c->members[other].config.device.pub;
	ev.up.accepted = new.is_accepted;
	ev.up.indirect = new.is_relayed;
	ev.up.relay = c->members[new.relay].config.device.pub;
	MUST(crowd_step(c, member, &ev));
	ev = (struct event){.kind = EV_FEATURES, .peer = ev.peer};
	ev.features = FEATURES_SUPPORTED & ~RULES_MASK;
	MUST(crowd_step(c, member, &ev));
}

static bool may_connect(const struct crowd *c, uint32_t from, uint32_t to)
{
	return c->members[from].online && c->members[to].online &&
	       (!c->config.may_connect || c->config.may_connect(from, to));
}

static bool is_direct(const struct crowd *c, uint32_t from, uint32_t to)
{
	const struct link *link = link_of(c, from, to);

	return link->session && !link->is_relayed && c->members[from].online &&
	       c->members[to].online;
}

/* Ask the first few members that the caller has dialled, helpers first. */
static bool find_circuit(const struct crowd *c, uint32_t from, uint32_t to, struct link *ret)
{
	unsigned asked = 0;

	for (int helpers = 1; helpers >= 0 && c->config.has_circuits; helpers--) {
		for (uint32_t relay = 0; relay < c->config.members; relay++) {
			if (!is_direct(c, from, relay) || link_of(c, from, relay)->is_accepted ||
			    is_helper(c, relay) != helpers || asked++ >= RELAYS_MAX ||
			    !is_direct(c, to, relay))
				continue;
			*ret = (struct link){.relay = (uint16_t)relay, .is_relayed = true};
			return true;
		}
	}
	return false;
}

static void on_dial(struct crowd *c, const struct timer *t)
{
	const struct link *link = link_of(c, t->member, t->other);
	struct link new = {.is_relayed = false};

	if (link->dial != t->number || link->session)
		return;
	if (!may_connect(c, t->member, t->other) && !find_circuit(c, t->member, t->other, &new)) {
		dial(c, t->member, t->other, t->value);
		return;
	}
	new.session = ++c->numbers;
	count(c, 0, HANDSHAKE_BYTES);
	begin_session(c, t->member, t->other, new);
	new.is_accepted = true;
	begin_session(c, t->other, t->member, new);
}

static void fire(struct crowd *c, struct timer *t)
{
	struct event ev = {.kind = EV_TICK};

	if (t->kind == TIMER_MESSAGE) {
		deliver(c, t);
	} else if (t->kind == TIMER_DIAL) {
		on_dial(c, t);
	} else if (t->kind == TIMER_DOWN && link_of(c, t->member, t->other)->session == t->number) {
		end_session(c, t->member, t->other);
	} else if (t->kind == TIMER_TICK && c->members[t->member].tick_usec == t->usec) {
		c->members[t->member].tick_usec = UINT64_MAX;
		MUST(crowd_step(c, t->member, &ev));
	} else if (t->kind == TIMER_SEALED) {
		ev.kind = EV_BUNDLE_SEALED;
		ev.bundle_sealed.seq = t->value;
		ev.bundle_sealed.take_raw = t->bytes;
		ev.bundle_sealed.len = t->len;
		t->bytes = NULL;
		MUST(crowd_step(c, t->member, &ev));
	}
	free(t->bytes); /* NOLINT(clang-analyzer-unix.Malloc): a timer leaves the heap only once */
}

void crowd_run(struct crowd *c, uint64_t usec)
{
	const uint64_t end = c->now + usec;

	while (c->timers && c->heap[0].usec <= end) {
		struct timer t = take_earliest(c);

		c->now = t.usec;
		fire(c, &t);
	}
	c->now = end;
}

void crowd_leave(struct crowd *c, uint32_t member, bool silently)
{
	c->members[member].online = false;
	for (uint32_t other = 0; other < c->config.members; other++) {
		end_session(c, member, other);
		end_later(c, other, member, silently ? DEAD_USEC : CROWD_HOP_USEC);
	}
}

void crowd_return(struct crowd *c, uint32_t member)
{
	c->members[member].online = true;
	for (uint32_t other = 0; other < c->config.members; other++)
		if (link_of(c, member, other)->dial)
			dial(c, member, other, 0);
}

void crowd_apply_network(struct crowd *c)
{
	for (uint32_t a = 0; a < c->config.members; a++)
		for (uint32_t b = 0; b < c->config.members; b++)
			if (!may_connect(c, a, b) && !may_connect(c, b, a))
				end_later(c, a, b, 0);
}

/* ---- the beginning ---- */

/* Add a record by any member to the admin's roster. */
static void write_record(struct crowd *c, uint32_t author, const struct member_record *m)
{
	struct roster *roster = c->members[0].node->roster;
	struct member_record full = *m;
	struct wr record = {0};
	struct bytes last;
	bool fresh = roster_record(roster, roster_records(roster) - 1, &last);

	assert(fresh);
	full.folder = c->members[0].config.folder;
	full.author = c->members[author].config.device.pub;
	full.wall_ms = WALL_MS;
	full.parents_count = 1;
	hash_blake(last, &full.parents[0]);
	member_encode(&record, &full, &c->members[author].config.device);
	MUST(roster_add(roster, wr_view(&record), &fresh));
	wr_fini(&record);
}

static void admit(struct crowd *c, uint32_t member)
{
	const struct node_config *config = &c->members[member].config;
	struct member_record m = {.kind = MEMBER_ADD,
				  .subject = config->device.pub,
				  .role = is_helper(c, member) ? ROLE_HELPER : ROLE_WRITER,
				  .name = bytes_text(config->device_name)};
	uint8_t key[KEY_LEN];
	struct wr box = {0};
	const bool has_key = roster_key(c->members[0].node->roster, ROSTER_FIRST_EPOCH, key);

	assert(has_key);
	if (m.role != ROLE_HELPER)
		MUST(seats_key_box(ROSTER_FIRST_EPOCH, key, &m.subject, config->seed, &box));
	m.box = wr_view(&box);
	write_record(c, 0, &m);
	wr_fini(&box);
}

static void write_roster(struct crowd *c, struct bytes founding)
{
	struct roster *roster = c->members[0].node->roster;
	struct bytes record;
	bool fresh;

	for (struct rd r = rd_of(founding); rd_left(&r);) {
		(void)rd_u8(&r);
		MUST(roster_add(roster, rd_bytes(&r, rd_u32(&r)), &fresh));
	}
	for (uint32_t k = 0; k < c->config.members; k++) {
		const struct member_record address = {.kind = MEMBER_ADDR,
						      .subject = c->members[k].config.device.pub,
						      .text = bytes_text("192.0.2.1:7400")};

		if (k)
			admit(c, k);
		write_record(c, k, &address);
	}
	for (uint32_t k = 1; k < c->config.members; k++)
		for (uint32_t number = 0; roster_record(roster, number, &record); number++)
			MUST(roster_add(c->members[k].node->roster, record, &fresh));
}

struct crowd *crowd_new(const struct crowd_config *config)
{
	struct crowd *c = calloc(1, sizeof(*c));
	struct wr founding = {0};

	assert(c);
	*c = (struct crowd){.config = *config, .now = CROWD_SECOND};
	c->members = calloc(config->members, sizeof(*c->members));
	c->links = calloc((size_t)config->members * config->members, sizeof(*c->links));
	c->numbers_by_device = map_new();
	assert(c->members && c->links && c->numbers_by_device);
	for (uint32_t k = 0; k < config->members; k++) {
		struct member *m = &c->members[k];

		*m = (struct member){.kv = kv_new_map(), .online = true, .tick_usec = UINT64_MAX};
		bytes_put_u32(m->config.seed, k + 1);
		sign_pair_init(&m->config.device, m->config.seed);
		uint8_t number[sizeof(k)];

		bytes_put_u32(number, k);
		MUST(map_put(c->numbers_by_device, BYTES_OF(m->config.device.pub.b),
			     BYTES_OF(number)));
		(void)snprintf(m->config.device_name, sizeof(m->config.device_name), "d%u", k);
		m->config.read_timeout_ms = 20000;
		if (!k)
			MUST(node_found(&m->config, bytes_text("crowd"), WALL_MS, &founding));
		m->config.folder = c->members[0].config.folder;
		m->node = node_new(m->kv, &m->config);
		assert(m->node);
	}
	write_roster(c, wr_view(&founding));
	wr_fini(&founding);
	for (uint32_t k = 0; k < config->members; k++) {
		node_refresh_keys(c->members[k].node);
		MUST(crowd_step(c, k, &(struct event){.kind = EV_START}));
	}
	return c;
}

void crowd_free(struct crowd *c)
{
	for (uint32_t k = 0; k < c->config.members; k++) {
		node_free(c->members[k].node);
		kv_free_map(c->members[k].kv);
		wr_fini(&c->members[k].journal);
	}
	for (uint32_t k = 0; k < c->timers; k++)
		free(c->heap[k].bytes);
	wr_fini(&c->chunk);
	free(c->heap);
	map_free(c->numbers_by_device);
	free(c->links);
	free(c->members);
	free(c);
}

/* ---- files ---- */

static void create(struct crowd *c, uint32_t member, const char *name, struct wr *take_manifest)
{
	struct event ev = {.kind = EV_MAKE};

	ev.make.dir = INODE_ROOT;
	ev.make.name = bytes_text(name);
	ev.make.what =
		(struct make){.type = TYPE_FILE, .mode = 0644, .content = wr_view(take_manifest)};
	MUST(crowd_step(c, member, &ev));
	wr_fini(take_manifest);
}

void crowd_write(struct crowd *c, uint32_t member, const char *name)
{
	struct wr manifest = {0};

	manifest_inline(&manifest, bytes_text("x\n"));
	create(c, member, name, &manifest);
}

void crowd_write_chunk(struct crowd *c, uint32_t member, const char *name, uint32_t holder)
{
	struct manifest m = {.size = CHUNK_BYTES, .count = 1};
	struct entry *chunk = &m.at[0];
	struct wr manifest = {0};

	*chunk = (struct entry){.kind = ENTRY_CHUNK,
				.len = CHUNK_BYTES,
				.epoch = ROSTER_FIRST_EPOCH,
				.stored = CHUNK_BYTES + SEAL_OVERHEAD};
	wr_reset(&c->chunk);
	for (uint32_t k = 0; k < chunk->stored; k++) /* nobody decrypts it */
		wr_u8(&c->chunk, (uint8_t)name[k % strlen(name)]);
	hash_blake(wr_view(&c->chunk), &chunk->name);
	chunk->id = chunk->name;
	MUST(node_replay_piece(c->members[holder].node, &chunk->name, SEAL_CHUNK, 0,
			       chunk->stored));
	manifest_encode(&manifest, &m);
	create(c, member, name, &manifest);
}

bool crowd_has(const struct crowd *c, uint32_t member, const char *name)
{
	struct shown entry;

	return !node_lookup(c->members[member].node, INODE_ROOT, bytes_text(name), &entry);
}

bool crowd_has_chunk(const struct crowd *c, uint32_t member)
{
	struct hash name;

	hash_blake(wr_view(&c->chunk), &name);
	return mapping_has(c->members[member].kv, &name) == ERR_OK;
}

enum err crowd_read(struct crowd *c, uint32_t member, const char *name)
{
	static struct piece pieces[NODE_PIECES_MAX];
	struct event open = {.kind = EV_OPEN};
	struct shown entry;

	MUST(node_lookup(c->members[member].node, INODE_ROOT, bytes_text(name), &entry));
	open.open.inode = entry.id;
	MUST(crowd_step(c, member, &open));
	for (;;) {
		struct event read = {
			.kind = EV_READ,
			.read = {.file = open.open.file, .len = 1, .tag = 1, .pieces = pieces}};

		c->read_is_over = false;
		const enum err e = crowd_step(c, member, &read);

		if (e != ERR_AGAIN)
			return e;
		while (!c->read_is_over)
			crowd_run(c, CROWD_HOP_USEC / 10);
		if (c->read_result)
			return c->read_result;
	}
}

/* ---- queries ---- */

uint64_t crowd_now(const struct crowd *c)
{
	return c->now;
}

const struct crowd_traffic *crowd_traffic(const struct crowd *c)
{
	return &c->traffic;
}

bool crowd_is_online(const struct crowd *c, uint32_t member)
{
	return c->members[member].online;
}

uint32_t crowd_sessions(const struct crowd *c, uint32_t member)
{
	return spread_count(c->members[member].node->spread);
}

bool crowd_are_connected(const struct crowd *c, uint32_t a, uint32_t b)
{
	return link_of(c, a, b)->session != 0;
}

struct node *crowd_node(const struct crowd *c, uint32_t member)
{
	return c->members[member].node;
}
