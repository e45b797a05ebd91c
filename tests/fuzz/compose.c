// SPDX-License-Identifier: MIT
/*
 * compose.c - build session messages from fuzz input: see compose.h
 *
 * Each message takes two bytes of input, its kind and "how", and some take more.  Zeros give what
 * an honest member would send that agrees with the replica.
 */
#include "compose.h"
#include "base/map.h"
#include "codec/card.h"
#include "codec/hlc.h"
#include "replica/node_impl.h"
#include "replica/transfer/prune.h"

struct draft {
	struct composer *c;
	const struct sign_pair *sender;
	uint8_t how;
	struct wire_message m;
	struct wr buffer; /* that m points into */
};

uint8_t compose_hear(struct composer *c, struct bytes message)
{
	struct wire_message m;
	struct event ev;
	const enum err e = wire_decode(message, &m);

	assert(!e && m.type < COMPOSE_TYPES);
	if (m.type == WIRE_VECTOR)
		vector_unref(m.vector.applied);
	if (event_of_names(&m, &ev) && m.names.count)
		memcpy(c->named.b, m.names.at, HASH_LEN);
	wr_reset(&c->heard[m.type]);
	wr_bytes(&c->heard[m.type], message);
	return m.type;
}

void compose_fini(struct composer *c)
{
	for (size_t k = 0; k < COMPOSE_TYPES; k++)
		wr_fini(&c->heard[k]);
}

/* ---- values ---- */

static uint8_t next(const struct draft *d)
{
	return rd_u8(d->c->in);
}

/* Return a number near base, or one at a limit. */
static uint64_t near(const struct draft *d, uint64_t base)
{
	const uint8_t by = next(d);

	switch (by & 3) {
	case 0:
		return base + (by >> 2);
	case 1:
		return base - (by >> 2);
	case 2:
		return base + (UINT64_C(1) << (by >> 2));
	default:
		return by & 4 ? UINT64_MAX >> (by >> 3) : (uint64_t)by >> 3;
	}
}

static int64_t wall_ms(const struct draft *d)
{
	return d->c->node->step.wall_ms;
}

static struct hash roster_hash(const struct draft *d, bool is_wrong)
{
	struct hash digest;

	if (is_wrong)
		return (struct hash){{next(d)}};
	roster_digest(d->c->node->roster, &digest);
	return digest;
}

/* Return the hash of a roster record, counted from the last one, or else an unknown hash. */
static struct hash record_hash(const struct draft *d, uint8_t back)
{
	struct roster *roster = d->c->node->roster;
	struct hash hash = {{back}};
	struct bytes record;

	if (back < roster_records(roster) &&
	    roster_record(roster, roster_records(roster) - 1 - back, &record))
		hash_blake(record, &hash);
	return hash;
}

/* Return the id of the senders' block, the last one named, a stored one, or an unknown one. */
static struct hash block_id(const struct draft *d, uint8_t which)
{
	struct hash id = {{0}};
	struct wr ids = {0};

	if (which == 0)
		hash_blake(d->c->block, &id);
	else if (which == 1)
		id = d->c->named;
	else if (which > 2 || node_pieces(d->c->node, &id, 1, &ids))
		id.b[0] = which - 3;
	wr_fini(&ids);
	return id;
}

/* Return the replica's vector, with one entry changed or added if is_changed.  The caller owns it.
 */
static struct vector *vector_of(const struct draft *d, bool is_changed)
{
	const struct vector *applied = node_vector(d->c->node);

	if (!is_changed)
		return applied ? vector_ref(applied) : vector_new(NULL, 0);
	const uint8_t k = next(d);
	const uint64_t inc = applied && k < applied->count ? applied->at[k].inc : k + 1u;

	return vector_with(applied, inc, near(d, vector_get(applied, inc)));
}

static void append_head(struct draft *d, struct where at, bool is_wrong)
{
	struct bundle_tag tag = node_tag(d->c->node, at);

	tag.b[0] ^= is_wrong;
	wr_raw(&d->buffer, tag.b, WIRE_HEAD);
}

/* Add an item to a ROSTER or CARDS message, and free it. */
static void append_item(struct draft *d, struct wr *item)
{
	wr_u32(&d->buffer, (uint32_t)item->len);
	wr_bytes(&d->buffer, wr_view(item));
	d->m.roster.count++;
	d->m.roster.rest = wr_view(&d->buffer);
	wr_fini(item);
}

/* ---- blocks ---- */

static void make_names(struct draft *d)
{
	static const uint8_t types[] = {WIRE_WANT, WIRE_NO,      WIRE_CANCEL, WIRE_OFFER, WIRE_LACK,
					WIRE_NEED, WIRE_FORWARD, WIRE_WANT,   WIRE_FULL};

	d->m.type = types[(d->how & 15) % ARRAY_LEN(types)];
	d->m.names.number = d->how >> 4 & 3;
	if ((d->how & 15) >= 14) {
		d->m.type = WIRE_BLOCK_STATE;
		d->m.names.number = (2 * d->m.names.number + (d->how & 1)) % WIRE_BLOCK_STATES;
	}
	d->m.names.count = 1u + (d->how >> 6);
	if ((d->how & 15) == 13) {
		d->m.type = WIRE_DRAFT;
		d->m.names.count = d->m.names.number ? d->m.names.count : 0;
	}
	for (uint32_t k = 0; k < d->m.names.count; k++) {
		const uint8_t which = next(d);
		const struct hash block = block_id(d, which % 8);

		wr_raw(&d->buffer, block.b, HASH_LEN);
	}
	d->m.names.at = d->buffer.at;
}

static void make_data(struct draft *d)
{
	d->m.type = WIRE_DATA;
	d->m.data = d->c->block;
}

static void make_list_ask(struct draft *d)
{
	struct vector *held = vector_of(d, d->how & 1);

	vector_encode(&d->buffer, held);
	vector_unref(held);
	d->m.type = WIRE_LIST_ASK;
	d->m.list_ask = (struct wire_list_ask){.salt = d->how >> 5,
					       .order = BLOCK_FILTER_ORDER_MIN + (d->how >> 3 & 3),
					       .thorough = d->how & 2,
					       .held = wr_view(&d->buffer)};
	if (!(d->how & 4))
		prune_membership(d->c->node->roster, &d->m.list_ask.membership);
}

/* Answer the last LIST_ASK with an empty or a full filter. */
static void make_list(struct draft *d)
{
	struct wire_message ask = {.list_ask.order = BLOCK_FILTER_ORDER_MIN};
	const struct hash unread = block_id(d, d->how >> 5);

	(void)!wire_decode(wr_view(&d->c->heard[WIRE_LIST_ASK]), &ask);
	const size_t len = (size_t)1 << (d->how & 1 ? BLOCK_FILTER_ORDER_MIN : ask.list_ask.order);
	uint8_t *at = wr_span(&d->buffer, HASH_LEN + len);

	assert(at);
	memcpy(at, unread.b, HASH_LEN);
	memset(at + HASH_LEN, d->how & 2 ? 0xff : 0, len);
	d->m.type = WIRE_LIST;
	d->m.list = (struct wire_list){.salt = ask.list_ask.salt + (d->how >> 2 & 1),
				       .more_unread = d->how & 8,
				       .unread = {at, d->how & 16 ? HASH_LEN : 0},
				       .filter = {at + HASH_LEN, len}};
}

static void make_collect(struct draft *d)
{
	d->m.type = WIRE_COLLECT;
	d->m.urgent = d->how & 1;
}

/* ---- helpers that are keepers ---- */

/* Return the replica's last such message, or zeros. */
static struct wire_keep heard_keep(const struct draft *d, enum wire_type type)
{
	struct wire_message m;

	if (wire_decode(wr_view(&d->c->heard[type]), &m))
		return (struct wire_keep){.generation = 0};
	return m.keep;
}

/* Return the last promise that the replica has signed for a helper.  The caller owns its vector. */
static struct ack_promise heard_promise(const struct draft *d)
{
	const struct wire_keep m = heard_keep(d, WIRE_KEEP_PROMISE);
	struct ack_promise promise = {.through = NULL};
	struct rd encoded = rd_of(m.through);
	struct vector *through;

	if (!m.signature.len || vector_decode(&encoded, &through))
		return promise;
	promise.through = through;
	ack_promise_set_signature(&promise, m.signature.at);
	return promise;
}

static void make_keep_check(struct draft *d)
{
	for (int k = 0; k <= (d->how & 3); k++) {
		const struct hash block = block_id(d, next(d) % 8);

		wr_raw(&d->buffer, block.b, HASH_LEN);
	}
	d->m.type = WIRE_KEEP_CHECK;
	d->m.keep.generation = heard_keep(d, WIRE_KEEP_STATE).generation + (d->how >> 2 & 1);
	d->m.keep.number = 1U + (d->how >> 3);
	d->m.keep.names = wr_view(&d->buffer);
}

static void make_keep_state(struct draft *d)
{
	const uint8_t missing[WIRE_NAMES_MAX / 8] = {d->how >> 5};
	const struct ack_promise promise = heard_promise(d);

	wr_bytes(&d->buffer, BYTES_OF(missing));
	d->m.type = WIRE_KEEP_STATE;
	d->m.keep =
		(struct wire_keep){.generation = (1U + d->how) & 3,
				   .number = d->how & 4 ? 0 : heard_keep(d, WIRE_KEEP_CHECK).number,
				   .promise = ack_promise_tag(&promise) + (d->how >> 3 & 1),
				   .full = d->how & 16,
				   .missing = wr_view(&d->buffer)};
	vector_unref(promise.through);
}

/* If the replica is such a helper, the promise has its terms. */
static void make_keep_promise(struct draft *d)
{
	struct node *n = d->c->node;
	struct ack_promise promise = {.through = NULL};
	struct map *no_files = map_new();
	uint8_t signature[SIG_LEN];

	assert(no_files);
	if (keepers_is_helper(n->keepers, &n->config.device.pub) && node_vector(n))
		(void)!keepers_sign_for(n->keepers, &n->config.device.pub, no_files, d->sender,
					&promise);
	map_free(no_files);
	ack_promise_get_signature(&promise, signature);
	signature[0] ^= d->how & 1;
	wr_bytes(&d->buffer, BYTES_OF(signature));
	const uint64_t inc = d->how & 2 ? near(d, ACK_TERMS) : 0;
	const struct vector *through =
		inc ? vector_with(promise.through, inc, near(d, ACK_EXCLUDES))
		    : vector_ref(promise.through);

	vector_encode(&d->buffer, through);
	vector_unref(through);
	vector_unref(promise.through);
	d->m.type = WIRE_KEEP_PROMISE;
	d->m.keep.generation = heard_keep(d, WIRE_KEEP_STATE).generation + (d->how >> 2 & 1);
	d->m.keep.signature = (struct bytes){d->buffer.at, SIG_LEN};
	d->m.keep.through = (struct bytes){d->buffer.at + SIG_LEN, d->buffer.len - SIG_LEN};
}

/* ---- vectors and acknowledgements ---- */

static void make_vector(struct draft *d)
{
	struct vector *v = d->how & 8 ? vector_new(NULL, 0) : vector_of(d, d->how & 1);

	for (uint32_t k = 0; k < v->count; k++)
		append_head(d, v->at[k], d->how & 2);
	d->m.type = WIRE_VECTOR;
	d->m.vector.applied = v;
	d->m.vector.heads = wr_view(&d->buffer);
	d->m.vector.roster = roster_hash(d, d->how & 4);
}

static void make_delta(struct draft *d)
{
	struct vector *v = vector_of(d, d->how & 1);

	for (uint32_t k = d->how >> 6; k < v->count; k++) {
		wr_u64(&d->buffer, v->at[k].inc);
		wr_u64(&d->buffer, d->how & 16 ? 0 : v->at[k].seq);
		append_head(d, v->at[k], d->how & 2);
	}
	vector_unref(v);
	d->m.type = WIRE_DELTA;
	d->m.gossip = (struct gossip){d->how & 8 ? 0 : GOSSIP_DELTA_ROSTER,
				      roster_hash(d, d->how & 4), wr_view(&d->buffer)};
}

static void make_pull(struct draft *d)
{
	d->m.type = WIRE_PULL;
}

/* List the devices whose bits are in the upper half of how, with a clock each if has_clocks. */
static void make_id_list(struct draft *d, enum wire_type type, uint8_t flags, bool has_clocks)
{
	for (unsigned k = 0; k < COMPOSE_DEVICES; k++) {
		if (!(d->how & 16u << k))
			continue;
		wr_u64(&d->buffer, gossip_id(&d->c->devices[k]->pub) ^ (d->how >> 3 & 1));
		if (has_clocks)
			wr_u64(&d->buffer, near(d, hlc_from_ms(wall_ms(d))));
	}
	d->m.type = (uint8_t)type;
	d->m.gossip = (struct gossip){.flags = flags, .entries = wr_view(&d->buffer)};
}

static void make_contacts(struct draft *d)
{
	make_id_list(d, WIRE_CONTACTS, (uint8_t)((d->how & 3) | (d->how >> 1 & 4)), false);
}

static void make_ack_index(struct draft *d)
{
	const uint8_t kind = (uint8_t)((d->how & 3) % (GOSSIP_INDEX_WANT + 1));

	make_id_list(d, WIRE_ACK_INDEX, kind, kind == GOSSIP_INDEX_HAVE);
}

static void make_ack(struct draft *d)
{
	const struct sign_pair *author = d->c->devices[d->how % COMPOSE_DEVICES];
	struct ack a = {.folder = d->c->node->config.folder, .device = author->pub};

	a.t = near(d, hlc_from_ms(wall_ms(d)));
	a.roster = roster_hash(d, d->how & 4);
	a.held = vector_of(d, d->how & 8);
	a.acked = d->how & 16 ? vector_meet(a.held, node_vector(d->c->node)) : vector_ref(a.held);
	if (d->how & 128)
		a.promise = heard_promise(d);
	else if (d->how & 32)
		a.promise.through = vector_of(d, d->how & 64);
	ack_encode(&d->buffer, &a, author);
	ack_fini(&a);
	d->m.type = WIRE_ACK;
	d->m.ack = wr_view(&d->buffer);
}

/* ---- members ---- */

static void make_heads(struct draft *d)
{
	for (int k = 0; k <= (d->how & 3); k++) {
		const struct hash hash = record_hash(d, next(d));

		wr_raw(&d->buffer, hash.b, HASH_LEN);
	}
	d->m.type = WIRE_HEADS;
	d->m.heads.records =
		roster_records(d->c->node->roster) + (d->how >> 2) - (d->how >> 5) * 9u;
	d->m.heads.hashes = wr_view(&d->buffer);
}

/* Make a roster record that changes no role. */
static void make_statement(struct draft *d)
{
	static const uint8_t kinds[] = {MEMBER_RULES,  MEMBER_ALLOW, MEMBER_NEEDS,
					MEMBER_RENAME, MEMBER_ADDR,  MEMBER_HELPER_KEEP};
	const uint8_t value = next(d);
	struct member_record m = {.folder = d->c->node->config.folder,
				  .kind = kinds[(d->how & 7) % ARRAY_LEN(kinds)],
				  .author = d->sender->pub,
				  .subject = d->sender->pub,
				  .parents_count = 1,
				  .parents = {record_hash(d, d->how >> 5)},
				  .wall_ms = wall_ms(d),
				  .rules = value,
				  .name = bytes_text(value & 1 ? "own" : "renamed")};
	const struct sign_pair *author = d->sender;
	struct wr record = {0};

	if (m.kind == MEMBER_HELPER_KEEP) {
		author = d->c->devices[(value >> 1) % COMPOSE_DEVICES];
		m.author = author->pub;
		m.keeps = !(value & 1);
	}
	if (m.kind == MEMBER_ADDR)
		m.text = bytes_text(value & 1 ? "" : "192.0.2.1:1");
	if (m.kind == MEMBER_RULES || m.kind == MEMBER_HELPER_KEEP)
		m.subject = d->c->devices[(d->how >> 3) % COMPOSE_DEVICES]->pub;
	member_encode(&record, &m, author);
	d->m.type = WIRE_ROSTER;
	append_item(d, &record);
}

static void make_cards(struct draft *d)
{
	static const char *const addresses[] = {"192.0.2.1:1", "[2001:db8::1]:2,example.org:3", "",
						":,"};

	d->m.type = WIRE_CARDS;
	for (int k = 0; k <= (d->how & 3); k++) {
		const uint8_t which = next(d);
		const struct sign_pair *author = d->c->devices[which % COMPOSE_DEVICES];
		struct card card = {.folder = d->c->node->config.folder,
				    .device = author->pub,
				    .addresses = bytes_text(addresses[which >> 2 & 3])};
		struct wr raw = {0};

		card.counter = near(d, card_counter(wall_ms(d), card.addresses));
		card.folder.b[0] ^= which == UINT8_MAX;
		card_encode(&raw, &card, author);
		append_item(d, &raw);
	}
}

static void make_card_summary(struct draft *d)
{
	d->m.type = d->how & 1 ? WIRE_CARD_DIGEST : WIRE_CARD_INDEX;
	if (d->m.type == WIRE_CARD_DIGEST)
		return;
	for (struct stored_card c = {0}; cards_next(roster_cards(d->c->node->roster), &c);) {
		if (d->how & 2 && next(d) & 1)
			continue;
		wr_raw(&d->buffer, c.card.device.b, WIRE_CARD_PREFIX);
		wr_u64(&d->buffer, d->how & 4 ? near(d, c.card.counter) : c.card.counter);
	}
	d->m.card_index = wr_view(&d->buffer);
}

static void make_clock(struct draft *d)
{
	const uint64_t ms = near(d, (uint64_t)wall_ms(d));

	d->m.type = WIRE_CLOCK;
	d->m.clock.wall_ms = (int64_t)MIN(ms, (uint64_t)WIRE_CLOCK_MAX_MS);
	d->m.clock.trust = (enum wire_clock_trust)((d->how >> 1) % (WIRE_CLOCK_CONFIRMED + 1));
	d->m.clock.ask = d->how & 1;
}

/* ---- all messages ---- */

/* Send back the replica's last message of a type, perhaps with one byte changed. */
static void echo(const struct draft *d, struct wr *ret)
{
	wr_bytes(ret, wr_view(&d->c->heard[d->how % COMPOSE_TYPES]));
	if (!ret->len || d->how < 128)
		return;
	const size_t at = next(d) % ret->len;

	ret->at[at] ^= next(d);
}

void compose_message(struct composer *c, const struct sign_pair *sender, struct wr *ret)
{
	static void (*const makers[COMPOSE_KINDS])(struct draft *d) = {
		[COMPOSE_NAMES] = make_names,
		[COMPOSE_DATA] = make_data,
		[COMPOSE_VECTOR] = make_vector,
		[COMPOSE_DELTA] = make_delta,
		[COMPOSE_PULL] = make_pull,
		[COMPOSE_CONTACTS] = make_contacts,
		[COMPOSE_ACK] = make_ack,
		[COMPOSE_ACK_INDEX] = make_ack_index,
		[COMPOSE_HEADS] = make_heads,
		[COMPOSE_STATEMENT] = make_statement,
		[COMPOSE_CARDS] = make_cards,
		[COMPOSE_CARD_SUMMARY] = make_card_summary,
		[COMPOSE_CLOCK] = make_clock,
		[COMPOSE_LIST_ASK] = make_list_ask,
		[COMPOSE_LIST] = make_list,
		[COMPOSE_COLLECT] = make_collect,
		[COMPOSE_KEEP_CHECK] = make_keep_check,
		[COMPOSE_KEEP_STATE] = make_keep_state,
		[COMPOSE_KEEP_PROMISE] = make_keep_promise,
	};
	const uint8_t kind = rd_u8(c->in) % COMPOSE_KINDS;
	struct draft d = {.c = c, .sender = sender, .how = rd_u8(c->in)};

	if (kind == COMPOSE_ECHO) {
		echo(&d, ret);
		return;
	}
	makers[kind](&d);
	wire_encode(ret, &d.m);
	if (d.m.type == WIRE_VECTOR)
		vector_unref(d.m.vector.applied);
	wr_fini(&d.buffer);
}
