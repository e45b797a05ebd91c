// SPDX-License-Identifier: MIT
/*
 * supply.c - see supply.h
 *
 * I1  a peer's `queued` is the number of its orders in the queues
 */
#include "replica/transfer/supply.h"
#include "replica/transfer/mapping.h"

struct order {
	uint64_t session;
	struct hash name;
	struct patch_bases bases;
};
struct queue {
	struct wr orders;
	size_t done; /* bytes of them */
};
struct supply {
	struct kv *kv;
	struct spread *spread;
	struct queue queue[RATELIMIT_CLASSES][2]; /* urgent; bulk */
	struct ratelimit pace[RATELIMIT_CLASSES];
};

struct supply *supply_new(struct kv *kv, struct spread *spread)
{
	struct supply *u = calloc(1, sizeof(*u));

	if (!u)
		return NULL;
	u->kv = kv;
	u->spread = spread;
	return u;
}

void supply_free(struct supply *u)
{
	for (size_t k = 0; u && k < 2 * RATELIMIT_CLASSES; k++)
		wr_fini(&u->queue[k / 2][k % 2].orders);
	free(u);
}

void supply_limit(struct supply *u, enum ratelimit_class c, uint64_t rate)
{
	ratelimit_set(&u->pace[c], rate);
}

struct ratelimit *supply_pace(struct supply *u, enum ratelimit_class c)
{
	return &u->pace[c];
}

static enum err say_no(struct step *s, const struct order *o, bool urgent)
{
	const struct wire_message m = {.type = WIRE_NO, .names = {.count = 1, .at = o->name.b}};
	enum err e = step_send(s, o->session, &m);

	if (!e)
		s->acts->at[s->acts->count - 1].send.urgent = urgent;
	return e;
}

static enum err add_order(struct supply *u, struct step *s, struct peer *to, const struct order *o,
			  bool urgent)
{
	struct wr *w = &u->queue[to->class][!urgent].orders;

	if (to->queued == SUPPLY_QUEUED_MAX)
		return say_no(s, o, urgent);
	wr_raw(w, o, sizeof(*o));
	to->queued += !w->bad;
	return w->bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err supply_add(struct supply *u, struct step *s, struct peer *to, const struct hash *name,
		    bool urgent)
{
	return add_order(u, s, to, &(struct order){.session = to->session, .name = *name}, urgent);
}

enum err supply_add_patch(struct supply *u, struct step *s, struct peer *to,
			  const struct patch_request *request)
{
	const struct order order = {to->session, request->name, request->bases};

	return add_order(u, s, to, &order, false);
}

static enum err send(struct supply *u, struct step *s, const struct order *o, bool urgent)
{
	struct peer *to = spread_find(u->spread, o->session);
	uint64_t addr;
	uint32_t stored;
	uint8_t kind;

	if (!to)
		return ERR_OK;
	to->queued--;
	if (to->joining) /* it has been put out meanwhile */
		return ERR_OK;
	enum err e = mapping_piece(u->kv, &o->name, &addr, &kind, &stored);
	struct action *a = e ? NULL : step_act(s, ACT_SEND_PIECE);
	if (e == ERR_NOENT) {
		to->lacked_usec = s->now;
		return say_no(s, o, urgent);
	}
	if (!a)
		return e ? e : fail(ERR_NOMEM);
	a->stored.peer = o->session;
	a->stored.addr = addr;
	a->stored.name = o->name;
	a->stored.bases = o->bases;
	a->stored.len = stored;
	a->stored.urgent = urgent;
	to->served += stored;
	ratelimit_spend(&u->pace[to->class], stored, s->now);
	return ERR_OK;
}

enum err supply_pump(struct supply *u, struct step *s)
{
	enum err e = ERR_OK;

	for (size_t k = 0; k < 2 * RATELIMIT_CLASSES; k++) {
		struct queue *q = &u->queue[k / 2][k % 2];
		while (!e && q->done < q->orders.len && ratelimit_allows(&u->pace[k / 2], s->now)) {
			struct order o;
			memcpy(&o, q->orders.at + q->done, sizeof(o));
			q->done += sizeof(o);
			e = send(u, s, &o, k % 2 == 0);
		}
		if (q->done && q->done >= q->orders.len / 2) {
			q->orders.len -= q->done;
			memmove(q->orders.at, q->orders.at + q->done, q->orders.len);
			q->done = 0;
		}
	}
	return e;
}

uint64_t supply_deadline(const struct supply *u)
{
	uint64_t due = UINT64_MAX;

	for (size_t k = 0; k < 2 * RATELIMIT_CLASSES; k++)
		if (u->queue[k / 2][k % 2].orders.len)
			due = MIN(due, u->pace[k / 2].ready_usec);
	return due;
}
