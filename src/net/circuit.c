// SPDX-License-Identifier: MIT
/*
 * circuit.c - decide when to ask which relay for a circuit
 *
 * Each round of dials to a device gets a head start.  If it brings no session, up to three relays
 * are asked, one after the other.  A member uses only relays that it has dialled at a public
 * address, helpers first: on a private network, members forward blocks without a circuit.  A joiner
 * uses every other device that answers at an address of its invitation.
 *
 * If a relay cannot reach the inviter, the joiner asks it for any admin.  The relay names itself or
 * opens a circuit, and the owner verifies that stand-in.  Stand-ins are tried one at a time, so
 * that two of them do not admit the same device.
 *
 * A relayed session does not stop the dials to its device, and any other session replaces it
 * (meet.c).  Its caller also asks the relay for hole punching, on the schedule in punch_waits_ms.
 *
 * The transport calls this module through struct link_hooks.
 */
#include "net/circuit.h"
#include "base/ratelimit.h"
#include "net/circuit_claim.h"
#include "net/link_impl.h"

#define HEAD_START_MS 300
#define RELAYS_MAX 3
#define REST_MS 600000 /* after a device was absent; it calls by itself when it returns */
#define JOINER_RETRY_MS 2000
#define STAND_IN_MS 10000 /* for its answer, before another admin is tried */
#define INVITE_WAIT_MS 8000 /* the longest back-off of an inviter; a join waits for 20 s */

/* The time before each attempt at hole punching.  The last one is repeated. */
static const uint32_t punch_waits_ms[] = {0, 3000, 3000, 60000, 300000, 1800000};

struct circuits {
	struct link *link;
	struct circuit_ops ops;
	struct circuit_relay *relay;
	struct circuit_claim *claims;
	uv_timer_t timer;
	uint64_t timer_ms; /* when the timer is due, or UINT64_MAX */
};

static void on_timer(uv_timer_t *timer);

static void arm(struct circuits *s, uint64_t at_ms)
{
	const uint64_t now = uv_now(s->link->loop);

	if (s->link->freeing || at_ms >= s->timer_ms)
		return;
	s->timer_ms = at_ms;
	(void)uv_timer_start(&s->timer, on_timer, at_ms > now ? at_ms - now : 0, 0);
}

static bool is_anybody(const struct keep *k)
{
	return device_equal(&k->who, &LINK_ANYBODY);
}

/* ---- calls ---- */

static bool can_relay(const struct conn *c, const struct keep *k)
{
	if (c->state != CONN_UP || c->session || c->folder != k->folder ||
	    conn_is_with(c, k->folder, &k->who))
		return false;
	return k->joining ? c->relay_only : c->circuits.is_relay && !c->probe.stalled;
}

/* Return the relay that a keep asks at that turn, or NULL. */
static struct conn *relay_at(struct link *l, const struct keep *k, unsigned turn)
{
	if (turn >= RELAYS_MAX)
		return NULL;
	for (int helpers = 1; helpers >= 0; helpers--)
		for (struct conn *c = l->conns; c; c = c->next)
			if (can_relay(c, k) && c->circuits.is_helper == helpers && turn-- == 0)
				return c;
	return NULL;
}

static void schedule_call(struct circuits *s, struct keep *k, uint64_t in_ms)
{
	k->call.due_ms = uv_now(s->link->loop) + in_ms;
	arm(s, k->call.due_ms);
}

/* Begin with the first relay, unless an answer is awaited. */
static void start_calls(struct circuits *s, struct keep *k)
{
	if (k->call.asked || is_anybody(k))
		return;
	k->call.turn = 0;
	k->call.rest_ms = 0;
	if (!k->call.due_ms || k->joining)
		schedule_call(s, k, HEAD_START_MS);
}

static void tell_joiner(struct circuits *s, const struct conn *from, enum circuit_reason reason)
{
	s->ops.answered(s->ops.relay.arg, from->folder, from->addr, reason);
}

/* Return the state of the most advanced connection with a keep's device that is not stalled. */
static enum conn_state progress(const struct link *l, const struct keep *k)
{
	enum conn_state best = CONN_DIALLING;

	for (const struct conn *c = l->conns; c; c = c->next)
		if (conn_is_with(c, k->folder, &k->who) && !c->probe.stalled && c->state > best)
			best = c->state;
	return best;
}

static void send_call(struct circuits *s, struct keep *k, struct conn *relay, bool is_for_any)
{
	const struct circuit_message call = {.type = CIRCUIT_CALL,
					     .kind = k->joining ? CIRCUIT_JOIN : CIRCUIT_SESSION,
					     .device = is_for_any ? LINK_ANYBODY : k->who};

	k->call.asked = relay->id;
	k->call.is_for_any = is_for_any;
	schedule_call(s, k, (uint64_t)s->link->times.half_open_ms + LINK_PROBE_MS);
	circuit_relay_send(s->link, relay->id, &call);
}

static void call_next(struct circuits *s, struct keep *k)
{
	struct link *l = s->link;
	const enum conn_state state = progress(l, k);

	k->call.due_ms = k->call.asked = 0;
	if (state >= CONN_UP)
		return;
	/* A handshake is likely to succeed, but one that hangs must not hold the call up. */
	if (state != CONN_DIALLING && !k->call.postponed) {
		k->call.postponed = true;
		schedule_call(s, k, LINK_PROBE_MS);
		return;
	}
	struct conn *relay = relay_at(l, k, k->call.turn++);

	if (!relay) {
		k->call.turn = 0;
		k->call.postponed = false;
		if (k->joining)
			schedule_call(s, k, JOINER_RETRY_MS);
	} else if (!(relay->features & FEATURES_REQUIRED)) {
		tell_joiner(s, relay, CIRCUIT_UNSUPPORTED);
		schedule_call(s, k, 0);
	} else {
		send_call(s, k, relay, false);
	}
}

/* Make no further call until a stand-in has refused, ended its session or run out of time. */
static void await_stand_in(struct circuits *s, struct keep *k, const struct conn *c)
{
	k->call.asked = c->id;
	k->call.is_for_any = false;
	schedule_call(s, k, STAND_IN_MS);
	tell_joiner(s, c, CIRCUIT_GRANTED);
}

static void use_as_stand_in(struct circuits *s, struct keep *k, struct conn *relay)
{
	const struct link_ops *ops = &s->link->ops;

	assert(relay->relay_only && !relay->announced);
	relay->is_stand_in = relay->announced = true;
	await_stand_in(s, k, relay);
	meet_announce(relay);
	if (ops->features)
		ops->features(ops->arg, relay->id, relay->features);
}

static void take_joiners_decline(struct circuits *s, struct keep *k, struct conn *from,
				 enum circuit_reason reason)
{
	const bool was_for_any = k->call.is_for_any;

	if (!was_for_any)
		k->call.declined = (uint8_t)reason;
	if (was_for_any && reason == CIRCUIT_ASK_ME && !from->is_stand_in) {
		use_as_stand_in(s, k, from);
		return;
	}
	if (was_for_any ? reason == CIRCUIT_UNANSWERED : reason != CIRCUIT_BUSY) {
		send_call(s, k, from, true);
		return;
	}
	tell_joiner(s, from,
		    reason == CIRCUIT_BUSY ? reason : (enum circuit_reason)k->call.declined);
	k->call.asked = 0;
	schedule_call(s, k, 0);
}

/* Return the keep whose CALL a message may answer, or NULL. */
static struct keep *find_caller(struct link *l, const struct conn *relay,
				const struct circuit_message *m)
{
	struct keep *k = conn_find_inviter(l, relay->folder);

	if (!k || !k->call.is_for_any || m->kind != CIRCUIT_JOIN)
		k = conn_find_keep(l, relay->folder, &m->device);
	if (!k || k->call.asked != relay->id || (k->joining && !relay->relay_only))
		return NULL;
	return k;
}

static void take_decline(struct circuits *s, struct conn *from, const struct circuit_message *m)
{
	struct keep *k = find_caller(s->link, from, m);

	if (!k || m->kind == CIRCUIT_PUNCH)
		return;
	if (k->joining) {
		take_joiners_decline(s, k, from, m->reason);
		return;
	}
	if (m->reason == CIRCUIT_ABSENT || m->reason == CIRCUIT_UNSUPPORTED)
		k->call.rest_ms = uv_now(s->link->loop) + REST_MS;
	k->call.asked = 0;
	schedule_call(s, k, 0);
}

/* Return true if this device has asked a relay for the circuit that a ticket belongs to. */
static bool has_called(struct link *l, const struct conn *relay, const struct circuit_message *m)
{
	const struct keep *k = find_caller(l, relay, m);
	const struct conn *c = conn_find(l, relay->folder, &m->device);

	if (m->kind == CIRCUIT_PUNCH)
		return c && c->circuits.punches && conn_is_with(relay, c->folder, &c->route.relay);
	return k && k->joining == (m->kind == CIRCUIT_JOIN);
}

static void take_ticket(struct circuits *s, struct conn *from, const struct circuit_message *m)
{
	struct link *l = s->link;
	const struct conn *c = conn_find(l, from->folder, &m->device);

	if (from->stranger || from->route.path != LINK_DIRECT ||
	    !ratelimit_take(&from->circuits.tickets_ms, CIRCUIT_CALLS_BURST, CIRCUIT_CALL_EVERY_MS,
			    uv_now(l->loop)))
		return;
	if (m->is_caller ? !has_called(l, from, m) : from->relay_only)
		return;
	/* The relay chooses where a punch goes, so only a relayed session justifies one. */
	if (m->kind == CIRCUIT_PUNCH && (!c || c->route.path != LINK_RELAYED))
		return;
	if (from->relay_only)
		tell_joiner(s, from, CIRCUIT_GRANTED);
	circuit_claim_start(&s->claims, from, m);
}

/* ---- hole punching ---- */

static void schedule_punch(struct circuits *s, struct conn *c)
{
	const size_t next = MIN((size_t)c->circuits.punches, ARRAY_LEN(punch_waits_ms) - 1);

	c->circuits.punch_ms = uv_now(s->link->loop) + punch_waits_ms[next];
	arm(s, c->circuits.punch_ms);
}

static void punch(struct circuits *s, struct conn *c)
{
	const struct conn *relay = conn_find(s->link, c->folder, &c->route.relay);
	const struct circuit_message call = {
		.type = CIRCUIT_CALL, .kind = CIRCUIT_PUNCH, .device = c->who};

	c->circuits.punches++;
	schedule_punch(s, c);
	if (relay && c->state == CONN_UP)
		circuit_relay_send(s->link, relay->id, &call);
}

static void on_timer(uv_timer_t *timer)
{
	struct circuits *s = timer->data;
	const uint64_t now = uv_now(s->link->loop);

	s->timer_ms = UINT64_MAX;
	for (struct keep *k = s->link->keeps; k; k = k->next) {
		if (k->call.due_ms > now)
			arm(s, k->call.due_ms);
		else if (k->call.due_ms)
			call_next(s, k);
	}
	for (struct conn *c = s->link->conns; c; c = c->next) {
		if (c->circuits.punch_ms > now)
			arm(s, c->circuits.punch_ms);
		else if (c->circuits.punch_ms)
			punch(s, c);
	}
}

/* ---- an inviter dials the joiner ---- */

static bool expects_joiner(struct circuits *s, uint32_t folder)
{
	return s->link->also && s->link->also[0] && s->ops.invites(s->ops.relay.arg, folder);
}

void circuit_review(struct link *l)
{
	circuit_relay_review(l->circuits->relay);
	for (size_t k = 0; k < LINK_FOLDERS_MAX; k++) {
		pthread_mutex_lock(&l->lock);
		const struct link_folder_entry f = l->folders[k];

		pthread_mutex_unlock(&l->lock);
		if (!f.used || !expects_joiner(l->circuits, f.no))
			continue;
		/* A keep without addresses dials those of link_try_also(). */
		if (link_keep(l, f.no, &LINK_ANYBODY, "", true))
			report(REPORT_WARN, "cannot look for invited computers: out of resources");
		dial_soon(l, f.no, &LINK_ANYBODY);
	}
}

/* ---- hooks ---- */

static void on_round(struct link *l, struct keep *k)
{
	struct circuits *s = l->circuits;

	if (is_anybody(k) && k->joining) {
		k->wait_ms = MIN(k->wait_ms, (uint64_t)INVITE_WAIT_MS);
		if (!expects_joiner(s, k->folder))
			link_forget(l, k->folder, &k->who);
	} else if (!k->call.due_ms &&
		   (uv_now(l->loop) >= k->call.rest_ms || k->wait_ms <= l->times.retry_min_ms)) {
		start_calls(s, k);
	}
}

static bool on_is_member(const struct conn *c)
{
	const struct circuit_relay_ops *ops = &c->link->circuits->ops.relay;

	return ops->role(ops->arg, c->folder, &c->who) != ROLE_NONE;
}

static bool is_public(struct conn *c)
{
	union nets_addr peer;
	char name[NETS_ADDR_TEXT];
	int len = sizeof(peer);

	if (uv_tcp_getpeername(&c->tcp, &peer.any, &len))
		return false;
	nets_name(&peer.any, name);
	return !nets_is_private(name);
}

/* Note whether a session leads to a relay, and if so ask it for the devices that are absent. */
static void offer_relay(struct circuits *s, struct conn *c)
{
	const struct circuit_relay_ops *ops = &s->ops.relay;

	c->circuits.is_relay = c->dialled && !c->relay_only && c->route.path == LINK_DIRECT &&
			       (c->features & FEATURES_REQUIRED) && is_public(c);
	if (!c->circuits.is_relay && !c->relay_only)
		return;
	c->circuits.is_helper = ops->role(ops->arg, c->folder, &c->who) == ROLE_HELPER;
	for (struct keep *k = s->link->keeps; k; k = k->next)
		for (unsigned turn = 0; k->folder == c->folder && turn < RELAYS_MAX; turn++)
			if (relay_at(s->link, k, turn) == c)
				start_calls(s, k);
}

static void on_greeted(struct conn *c)
{
	struct circuits *s = c->link->circuits;
	struct keep *k = conn_find_keep(c->link, c->folder, &c->who);
	struct keep *inviter = c->is_stand_in ? conn_find_inviter(c->link, c->folder) : NULL;

	if (inviter)
		await_stand_in(s, inviter, c);
	if (k)
		k->call = (struct keep_call){.due_ms = 0};
	if (k && k->joining)
		tell_joiner(s, c, CIRCUIT_GRANTED);
	if (c->route.path == LINK_RELAYED && c->dialled && !c->route.joining)
		schedule_punch(s, c);
	offer_relay(s, c);
}

static void on_ended(struct conn *c)
{
	struct link *l = c->link;
	/* After a short session, the back-off of the dials decides when to call again. */
	const bool lasted = uv_now(l->loop) - c->born_ms >= l->times.half_open_ms;

	circuit_relay_forget(l->circuits->relay, c->id);
	for (struct keep *k = l->keeps; k; k = k->next) {
		const bool was_asked = k->call.asked == c->id;

		if (was_asked)
			k->call = (struct keep_call){.due_ms = 0};
		if (was_asked || (lasted && conn_is_with(c, k->folder, &k->who)))
			start_calls(l->circuits, k);
	}
}

static void on_refused(struct conn *c)
{
	struct keep *k = conn_find_inviter(c->link, c->folder);

	if (!c->relay_only) /* a relay gives a joiner only one circuit */
		link_close(c->link, c->id, ERR_REFUSED);
	if (!k || k->call.asked != c->id)
		return;
	k->call.asked = 0;
	start_calls(c->link->circuits, k);
}

static enum err on_message(struct conn *c, struct bytes message)
{
	struct circuits *s = c->link->circuits;
	struct circuit_message m;
	const enum err e = circuit_wire_decode(message, &m);

	if (e)
		return e;
	if (m.type == CIRCUIT_CALL)
		circuit_relay_call(s->relay, c, &m);
	else if (m.type == CIRCUIT_TICKET)
		take_ticket(s, c, &m);
	else
		take_decline(s, c, &m);
	return ERR_OK;
}

static void on_claim(struct conn *c, const uint8_t *ticket)
{
	circuit_relay_claim(c->link->circuits->relay, c, ticket);
}

static void on_timer_closed(uv_handle_t *h)
{
	struct circuits *s = h->data;
	struct link *l = s->link;

	free(s);
	link_handle_closed(l);
}

static void on_free(struct link *l)
{
	circuit_relay_free(l->circuits->relay);
	circuit_claim_cancel_all(&l->circuits->claims);
	uv_close((uv_handle_t *)&l->circuits->timer, on_timer_closed);
}

enum err circuit_enable(struct link *l, const struct circuit_ops *ops)
{
	static const struct link_hooks hooks = {.round = on_round,
						.is_member = on_is_member,
						.greeted = on_greeted,
						.ended = on_ended,
						.refused = on_refused,
						.message = on_message,
						.claim = on_claim,
						.free = on_free};
	struct circuits *s = malloc(sizeof(*s));
	struct circuit_relay *relay = s ? circuit_relay_new(l, &ops->relay) : NULL;

	if (!relay) {
		free(s);
		return fail(ERR_NOMEM);
	}
	*s = (struct circuits){.link = l, .ops = *ops, .relay = relay, .timer_ms = UINT64_MAX};
	(void)uv_timer_init(l->loop, &s->timer); /* cannot fail */
	s->timer.data = s;
	l->handles++;
	l->circuits = s;
	l->hooks = &hooks;
	return ERR_OK;
}

static struct conn *find_joiners_session(struct link *l, uint32_t folder, bool or_inviters)
{
	for (struct conn *c = l->conns; c; c = c->next)
		if (c->folder == folder &&
		    (c->relay_only || c->route.joining ||
		     (or_inviters && c->joining && c->state >= CONN_WAITING)))
			return c;
	return NULL;
}

bool circuit_joined(struct link *l, uint32_t folder)
{
	bool any = false, had_stand_in = false;

	/* An inviter that has answered after the stand-in would wait for a JOIN for ever. */
	for (const struct conn *c = l->conns; c; c = c->next)
		had_stand_in |= c->folder == folder && c->is_stand_in;
	for (struct conn *c; (c = find_joiners_session(l, folder, had_stand_in)); any = true) {
		/* The relay's own addresses may not have arrived yet. */
		if (c->relay_only && !conn_find_keep(l, folder, &c->who))
			(void)!link_keep(l, folder, &c->who, c->addr, false);
		dial_soon(l, folder, &c->who);
		conn_end(c, ERR_CLOSED);
	}
	return any;
}
