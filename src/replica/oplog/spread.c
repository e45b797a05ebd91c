// SPDX-License-Identifier: MIT
/*
 * spread.c - see spread.h
 *
 * I1  flight holds the arrivals sent to the peer and not covered by its vector
 * I2  every arrival below cursor is in flight, or covered by theirs, or was when the cursor passed;
 *     or its log rests
 * I3  every arrival below lazy.seen has been pushed or announced, or its delta is scheduled
 */
#include "replica/oplog/spread.h"
#include "base/room.h"
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_ended.h"

struct sent {
	struct where in;
	uint32_t len;
};
struct lazy { /* the sending side of a session; a time of 0 means never */
	uint64_t seen; /* I3 */
	uint64_t pulled; /* the arrivals below this one are sent without delay */
	const struct vector *launched; /* the last bundle of each log in flight; owned */
	struct where awaited; /* the bundle at the cursor, which the peer should get elsewhere */
	uint64_t push_usec; /* when to stop waiting for that */
	uint64_t delta_usec;
	bool wants_push; /* GOSSIP_CONTACTS_PUSH */
};
struct pull { /* the receiving side of such a session */
	bool introduced; /* it has been sent this device's contacts */
	bool is_delayed; /* by spread_delay_contacts() */
	uint8_t flags; /* of the last CONTACTS that it was sent */
	bool awaits_delta; /* it has sent a bundle since the last delta */
	struct where came; /* the last bundle that it sent */
	uint64_t check_usec; /* when to look for news in its vector; 0: never */
	const struct vector *requested; /* its vector at the last PULL; owned */
	uint64_t expires_usec; /* of that request */
};
struct line { /* a peer and what is in flight to it */
	struct peer peer;
	struct sent *flight;
	uint32_t count, room;
	uint64_t bytes;
	const struct vector *told; /* by it, last; owned */
	const struct vector *less; /* logs that it asked for again, and one more than it has said
				      to have of them; owned; NULL: none */
	uint64_t again_usec; /* what it was sent again is worth until then */
	uint64_t moved_usec; /* when its vector last covered something in flight, or the first was
				sent */
	uint32_t stalls; /* in a row */
	const struct vector
		*resting; /* logs, and the first bundle that it lacks; owned; NULL: none */
	uint64_t rest_usec; /* until when */
	struct hash roster; /* its digest, as it told last */
	struct vector_delta_base sent; /* the last VECTOR, with the deltas since */
	bool is_paused; /* one side must load a checkpoint before bundles can flow */
	struct lazy lazy;
	struct pull pull;
};
struct spread {
	struct log *log;
	struct roster *roster;
	struct line *lines[NODE_PEERS_MAX];
	uint32_t count;
	struct contacts contacts; /* as the introduced peers know them */
	bool contacts_changed;
	bool refuses_forwarding;
	uint64_t contacts_usec; /* the rate limit of their updates is used up until then */
};

struct spread *spread_new(struct log *l, struct roster *r)
{
	struct spread *p = calloc(1, sizeof(*p));

	if (p) {
		p->log = l;
		p->roster = r;
	}
	return p;
}

static void line_free(struct line *l)
{
	vector_unref(l->peer.theirs);
	vector_unref(l->peer.asked);
	vector_unref(l->told);
	vector_unref(l->less);
	vector_unref(l->resting);
	vector_unref(l->lazy.launched);
	vector_unref(l->pull.requested);
	vector_delta_base_fini(&l->sent);
	vector_delta_base_fini(&l->peer.received);
	contacts_fini(&l->peer.contacts);
	free(l->flight);
	free(l);
}

void spread_free(struct spread *p)
{
	for (uint32_t k = 0; p && k < p->count; k++)
		line_free(p->lines[k]);
	if (p)
		contacts_fini(&p->contacts);
	free(p);
}

static struct line *line_of(struct spread *p, uint64_t session)
{
	for (uint32_t k = 0; k < p->count; k++)
		if (p->lines[k]->peer.session == session)
			return p->lines[k];
	return NULL;
}

enum err spread_up(struct spread *p, const struct peer *new, struct peer **ret)
{
	if (p->count == NODE_PEERS_MAX)
		return fail(ERR_FULL);
	struct line *l = calloc(1, sizeof(*l));
	if (!l)
		return fail(ERR_NOMEM);
	l->peer = *new;
	p->lines[p->count++] = l;
	*ret = &l->peer;
	return ERR_OK;
}

void spread_down(struct spread *p, uint64_t session)
{
	for (uint32_t k = 0; k < p->count; k++) {
		if (p->lines[k]->peer.session != session)
			continue;
		line_free(p->lines[k]);
		p->lines[k] = p->lines[--p->count];
		p->contacts_changed = true;
		return;
	}
}

struct peer *spread_find(struct spread *p, uint64_t session)
{
	struct line *l = line_of(p, session);

	return l ? &l->peer : NULL;
}

uint32_t spread_count(const struct spread *p)
{
	return p->count;
}

struct peer *spread_at(struct spread *p, uint32_t i)
{
	return &p->lines[i]->peer;
}

/* ---- telling ---- */

/* Make a timer expire by the given time. */
static void schedule(uint64_t *timer, uint64_t usec)
{
	*timer = *timer ? MIN(*timer, MAX(usec, 1)) : MAX(usec, 1);
}

static bool is_due(uint64_t timer, const struct step *s)
{
	return timer && timer <= s->now;
}

/* An empty delta is sent only as the answer to a bundle, which may have been a duplicate. */
static enum err send_delta(struct step *s, struct line *l, const struct vector_delta_base *now)
{
	struct wr entries = {0};
	const struct wire_message m = {.type = WIRE_DELTA,
				       .gossip = vector_delta_diff(&l->sent, now, &entries)};
	enum err e = entries.bad ? fail(ERR_NOMEM) : ERR_OK;

	if (!e && (entries.len || m.gossip.flags || l->pull.awaits_delta))
		e = step_send(s, l->peer.session, &m);
	wr_fini(&entries);
	return e;
}

static enum err send_vector(struct spread *p, struct step *s, const struct peer *to,
			    struct vector *v)
{
	struct line *l = line_of(p, to->session);
	struct wire_message m = {.type = WIRE_VECTOR, .vector.applied = v};
	struct vector_delta_base now;

	assert(l);
	roster_digest(p->roster, &m.vector.roster);
	enum err e = vector_delta_base_of_log(p->log, v, &m.vector.roster, &now);
	if (e)
		return e;
	m.vector.heads = wr_view(&now.heads);
	e = l->sent.vector ? send_delta(s, l, &now) : step_send(s, to->session, &m);
	vector_delta_base_fini(&l->sent);
	l->sent = now;
	l->lazy.delta_usec = 0;
	if (l->pull.awaits_delta && l->pull.expires_usec > s->now) /* the request is being served */
		l->pull.expires_usec = s->now + SPREAD_PULL_USEC;
	l->pull.awaits_delta = false;
	return e;
}

enum err spread_greet(struct spread *p, struct step *s, struct peer *to)
{
	struct vector *v = log_told(p->log);

	if (!v)
		v = vector_new(NULL, 0);
	if (!v)
		return fail(ERR_NOMEM);
	to->owes = false;
	enum err e = send_vector(p, s, to, v);
	vector_unref(v);
	return e;
}

enum err spread_again(struct spread *p, struct step *s, const struct peer *from, struct where held)
{
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < p->count && !e; k++) {
		struct peer *to = &p->lines[k]->peer;
		if ((from && to != from) || to->joining || to->we_join)
			continue;
		struct vector *all = log_told(p->log);
		struct vector *v = vector_with(all, held.inc, held.seq);
		vector_unref(all);
		e = v ? send_vector(p, s, to, v) : fail(ERR_NOMEM);
		vector_unref(v);
		to->owes = true; /* what is held indeed, behind what is asked for */
		schedule(&p->lines[k]->lazy.delta_usec, s->now);
	}
	return e;
}

void spread_owe(struct spread *p)
{
	for (uint32_t k = 0; k < p->count; k++)
		p->lines[k]->peer.owes = true;
}

/* ---- what they have ---- */

/* Return true if a peer's last bundle of a log differs from ours with that number. */
static bool differs(struct log *log, struct where last, const uint8_t *head)
{
	static const uint8_t none[WIRE_HEAD];
	const struct bundle_tag ours = log_tag(log, last);

	return !bundle_tag_none(&ours) && memcmp(head, none, WIRE_HEAD) != 0 &&
	       memcmp(head, ours.b, WIRE_HEAD) != 0;
}

/* A peer's own request is a vector with an earlier head, which may differ too.  If that counted as
 * a new branch, each request would cause two more. */
enum err spread_compare_heads(struct spread *p, struct step *s, struct peer *with)
{
	const struct vector *v = with->received.vector;
	enum err e = ERR_OK;

	for (uint32_t k = 0; v && k < v->count && !e; k++) {
		struct where at = v->at[k];

		if (!differs(p->log, at, with->received.heads.at + (size_t)k * WIRE_HEAD) ||
		    vector_get(with->asked, at.inc) >= at.seq)
			continue;
		const struct vector *asked = vector_with(with->asked, at.inc, at.seq);

		if (!asked)
			return fail(ERR_NOMEM);
		vector_unref(with->asked);
		with->asked = asked;
		log_doubts(p->log, at);
		if (log_doubt(p->log, &at))
			e = spread_again(p, s, with, at);
	}
	return e;
}

/* Forget what is in flight and arrived; true if anything had. */
static bool land(struct line *l)
{
	uint32_t kept = 0;

	for (uint32_t k = 0; k < l->count; k++) {
		struct sent *f = &l->flight[k];
		if (vector_get(l->peer.theirs, f->in.inc) >= f->in.seq)
			l->bytes -= f->len;
		else
			l->flight[kept++] = *f;
	}
	bool some = kept < l->count;
	l->count = kept;
	return some;
}

/* What it has less of than it had, it asks for again.  That is noted: its next vector may come
 * before it is sent, and says what it has indeed. */
static enum err note_less(struct line *l, const struct vector *now)
{
	const struct vector *old = l->told;

	for (uint32_t k = 0; old && k < old->count; k++) {
		uint64_t inc = old->at[k].inc, seq = vector_get(now, inc);
		uint64_t noted = vector_get(l->less, inc);
		if (seq >= old->at[k].seq || (noted && noted <= seq + 1))
			continue;
		const struct vector *less = vector_with(l->less, inc, seq + 1);
		if (!less)
			return fail(ERR_NOMEM);
		vector_unref(l->less);
		l->less = less;
	}
	return ERR_OK;
}

/* It was only slow, or may have the key by now. */
static bool has_stirred(const struct line *l, const struct hash *roster)
{
	for (uint32_t k = 0; l->resting && k < l->resting->count; k++)
		if (vector_get(l->peer.theirs, l->resting->at[k].inc) >= l->resting->at[k].seq)
			return true;
	return memcmp(&l->roster, roster, sizeof(*roster)) != 0;
}

static enum err begin_sending(struct spread *p, struct line *l)
{
	const enum err e = log_first_lacking(p->log, l->peer.theirs, &l->peer.cursor);

	l->lazy.seen = log_lacks(p->log, l->peer.theirs) <= SPREAD_BACKLOG ? l->peer.cursor
									   : log_arrivals(p->log);
	return e;
}

enum err spread_vector(struct spread *p, struct step *s, struct peer *from,
		       struct vector *take_applied, const struct hash *roster)
{
	struct line *l = line_of(p, from->session);
	enum err e = ERR_OK;

	assert(l);
	e = note_less(l, take_applied);
	vector_unref(l->told);
	l->told = vector_ref(take_applied);
	vector_unref(from->theirs);
	from->theirs = take_applied;
	if (!from->greeted) {
		from->greeted = true;
		e = begin_sending(p, l);
		p->contacts_changed = true;
	}
	schedule(&l->pull.check_usec, s->now);
	if (land(l)) {
		l->moved_usec = s->now;
		l->stalls = 0;
	}
	if (has_stirred(l, roster))
		l->rest_usec = s->now;
	l->roster = *roster;
	return e;
}

enum err spread_came(struct spread *p, struct peer *from, struct where in)
{
	struct line *l = line_of(p, from->session);

	assert(l);
	l->pull.awaits_delta = true;
	l->pull.came = in;
	if (vector_get(from->theirs, in.inc) >= in.seq)
		return ERR_OK;
	if (from->theirs && from->theirs->count >= VECTOR_MAX)
		return ERR_OK; /* it makes them up; what it has, its own vector tells */
	const struct vector *v = vector_with(from->theirs, in.inc, in.seq);
	if (!v)
		return fail(ERR_NOMEM);
	vector_unref(from->theirs);
	from->theirs = v;
	(void)land(l);
	return ERR_OK;
}

void spread_on_pull(struct spread *p, struct peer *from)
{
	struct line *l = line_of(p, from->session);

	assert(l);
	l->lazy.pulled = log_arrivals(p->log);
}

enum err spread_on_contacts(struct spread *p, const struct step *s, struct peer *from,
			    const struct gossip *message)
{
	struct line *l = line_of(p, from->session);

	assert(l);
	struct lazy *lazy = &l->lazy;

	from->has_sent_contacts = true;
	lazy->wants_push = message->flags & GOSSIP_CONTACTS_PUSH;
	if ((message->flags & GOSSIP_CONTACTS_GONE) && lazy->delta_usec)
		schedule(&lazy->delta_usec, s->now); /* the author may not have reached it */
	return contacts_apply(&from->contacts, message);
}

/* ---- this device's contacts ---- */

static bool listens(const struct line *l)
{
	return l->peer.greeted && !l->peer.joining && !l->peer.we_join;
}

/* A helper is connected to all members.  Among equals, the current choice stays. */
static unsigned pusher_rank(const struct spread *p, const struct line *l)
{
	if (!listens(l))
		return 0;
	const bool is_helper = roster_role(p->roster, &l->peer.device) == ROLE_HELPER;

	return (is_helper ? 3u : 1u) + (l->pull.flags & GOSSIP_CONTACTS_PUSH ? 1 : 0);
}

static void choose_pushers(const struct spread *p, bool chosen[NODE_PEERS_MAX])
{
	for (unsigned round = 0; round < SPREAD_PUSHERS; round++) {
		uint32_t best = 0;
		unsigned best_rank = 0;

		for (uint32_t k = 0; k < p->count; k++) {
			const unsigned rank = chosen[k] ? 0 : pusher_rank(p, p->lines[k]);

			best = rank > best_rank ? k : best;
			best_rank = MAX(best_rank, rank);
		}
		chosen[best] |= best_rank > 0;
	}
}

void spread_set_stopped(struct spread *p, struct peer *peer)
{
	peer->store.has_stopped = p->contacts_changed = true;
}

void spread_set_forwards(struct spread *p, bool forwards)
{
	p->contacts_changed |= p->refuses_forwarding == forwards;
	p->refuses_forwarding = !forwards;
}

void spread_delay_contacts(struct spread *p, const struct peer *to)
{
	struct line *l = line_of(p, to->session);

	assert(l && !l->pull.introduced);
	l->pull.is_delayed = true;
}

void spread_release_contacts(struct spread *p, const struct step *s)
{
	for (uint32_t k = 0; k < p->count; k++) {
		struct line *l = p->lines[k];

		if (!l->pull.is_delayed)
			continue;
		l->pull.is_delayed = false;
		schedule(&l->lazy.delta_usec, s->now);
		p->contacts_changed = true;
	}
}

/* Return when to send the next update, or UINT64_MAX. */
static uint64_t contacts_due(const struct spread *p)
{
	const uint64_t ahead = (SPREAD_CONTACTS_BURST - 1) * SPREAD_CONTACTS_USEC;

	return p->contacts_changed ? p->contacts_usec - MIN(p->contacts_usec, ahead) : UINT64_MAX;
}

static enum err update_contacts(struct spread *p, struct step *s)
{
	static const struct contacts none;
	struct contacts now = {.ids = NULL};
	bool pushers[NODE_PEERS_MAX] = {false}, is_told = false;
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < p->count && !e; k++)
		if (listens(p->lines[k]) && !p->lines[k]->peer.store.has_stopped)
			e = contacts_add(&now, gossip_id(&p->lines[k]->peer.device));
	choose_pushers(p, pushers);
	for (uint32_t k = 0; k < p->count && !e; k++) {
		struct line *l = p->lines[k];
		const uint8_t flags = (pushers[k] ? GOSSIP_CONTACTS_PUSH : 0) |
				      (p->refuses_forwarding ? 0 : GOSSIP_CONTACTS_FORWARDS);
		const struct contacts_news news = {l->peer.session, gossip_id(&l->peer.device),
						   flags,
						   !l->pull.introduced || l->pull.flags != flags};

		if (!listens(l) || l->pull.is_delayed)
			continue;
		e = contacts_send(s, &news, l->pull.introduced ? &p->contacts : &none, &now);
		l->pull.introduced = true;
		l->pull.flags = flags;
		is_told = true;
	}
	if (is_told)
		p->contacts_usec = MAX(p->contacts_usec, s->now) + SPREAD_CONTACTS_USEC;
	contacts_fini(&p->contacts);
	p->contacts = now;
	p->contacts_changed = false;
	return e;
}

/* ---- pulling ---- */

/* Return when the last request for a bundle expires, or 0 if it was not requested. */
static uint64_t requested_until(const struct spread *p, struct where in)
{
	uint64_t until = 0;

	for (uint32_t k = 0; k < p->count; k++)
		if (vector_get(p->lines[k]->pull.requested, in.inc) >= in.seq)
			until = MAX(until, p->lines[k]->pull.expires_usec);
	return until;
}

/* Return when to pull from a peer, or UINT64_MAX if it has announced nothing new. */
static uint64_t pull_time(const struct spread *p, const struct line *l)
{
	struct vector *held = log_told(p->log);
	uint64_t time = UINT64_MAX;

	for (uint32_t k = 0; k < l->told->count; k++) {
		const struct where in = l->told->at[k];

		if (vector_get(held, in.inc) < in.seq &&
		    vector_get(l->pull.requested, in.inc) < in.seq)
			time = MIN(time, requested_until(p, in));
	}
	vector_unref(held);
	return time;
}

static enum err pull_news(struct spread *p, struct step *s, struct line *l)
{
	if (!is_due(l->pull.check_usec, s))
		return ERR_OK;
	const uint64_t time = pull_time(p, l);

	l->pull.check_usec = time > s->now && time != UINT64_MAX ? time : 0;
	if (time > s->now)
		return ERR_OK;
	vector_unref(l->pull.requested);
	l->pull.requested = vector_ref(l->told);
	l->pull.expires_usec = s->now + SPREAD_PULL_USEC;
	const enum err e = spread_greet(p, s, &l->peer); /* or it sends what has come meanwhile */

	return e ? e : step_send(s, l->peer.session, &(struct wire_message){.type = WIRE_PULL});
}

/* ---- sending ---- */

static enum err launch(struct line *l, struct step *s, const struct arrival *a)
{
	struct sent *f = room_for_one(l->flight, l->count, &l->room, sizeof(*f));
	if (!f)
		return fail(ERR_NOMEM);
	l->flight = f;
	struct action *act = step_act(s, ACT_SEND_BUNDLE);
	if (!act)
		return fail(ERR_NOMEM);
	act->stored.peer = l->peer.session;
	act->stored.addr = a->at;
	act->stored.len = a->len;
	if (!l->count)
		l->moved_usec = s->now;
	l->flight[l->count++] = (struct sent){a->in, a->len};
	l->bytes += a->len;
	const struct vector *launched = vector_with(l->lazy.launched, a->in.inc, a->in.seq);
	if (!launched)
		return fail(ERR_NOMEM);
	vector_unref(l->lazy.launched);
	l->lazy.launched = launched;
	return ERR_OK;
}

/* Send everything that the peer lacks without waiting, even if it was sent before. */
static void stop_being_lazy(const struct spread *p, struct line *l)
{
	vector_unref(l->lazy.launched);
	l->lazy.launched = NULL;
	l->lazy.seen = l->lazy.pulled = log_arrivals(p->log);
	l->lazy.push_usec = 0;
}

/* A few times at once, then once in a while, however often it asks. */
static uint64_t again_due(const struct line *l)
{
	const uint64_t ahead = (uint64_t)SPREAD_AGAIN_AHEAD * SPREAD_AGAIN_USEC;

	return l->again_usec - MIN(l->again_usec, ahead);
}

static void note_sent_again(const struct step *s, struct line *l)
{
	l->again_usec = MAX(l->again_usec, s->now) + SPREAD_AGAIN_USEC;
}

/* It is sent again what it asked for. */
static enum err go_back(struct spread *p, struct line *l)
{
	uint64_t first;

	for (uint32_t k = 0; k < l->less->count; k++) {
		const struct where in = {l->less->at[k].inc, l->less->at[k].seq - 1};
		if (vector_get(l->peer.theirs, in.inc) <= in.seq)
			continue;
		const struct vector *v = vector_with(l->peer.theirs, in.inc, in.seq);
		if (!v)
			return fail(ERR_NOMEM);
		vector_unref(l->peer.theirs);
		l->peer.theirs = v;
	}
	vector_unref(l->less);
	l->less = NULL;
	stop_being_lazy(p, l);
	enum err e = log_first_lacking(p->log, l->peer.theirs, &first);
	if (!e)
		l->peer.cursor = MIN(l->peer.cursor, first);
	return e;
}

static bool has_room(const struct line *l)
{
	return l->bytes < SPREAD_WINDOW_BYTES && l->count < SPREAD_WINDOW_COUNT;
}

/* Return how many bundles of a log the peer has or is about to get. */
static uint64_t supplied(const struct line *l, uint64_t inc)
{
	return MAX(vector_get(l->peer.theirs, inc), vector_get(l->lazy.launched, inc));
}

static bool needs(const struct line *l, struct where in)
{
	return supplied(l, in.inc) < in.seq && !vector_get(l->resting, in.inc);
}

/* Send, in order of arrival, the bundles that are not left to other members. */
static enum err send_in_order(struct spread *p, struct step *s, struct line *l)
{
	struct lazy *lazy = &l->lazy;

	if (is_due(lazy->push_usec, s) && needs(l, lazy->awaited))
		lazy->pulled = log_arrivals(p->log);
	if (lazy->push_usec && l->peer.cursor >= lazy->pulled && needs(l, lazy->awaited))
		return ERR_OK;
	lazy->push_usec = 0;
	for (; l->peer.cursor < log_arrivals(p->log) && has_room(l); l->peer.cursor++) {
		struct arrival a;
		enum err e = log_arrival(p->log, l->peer.cursor, &a);

		if (!e && !needs(l, a.in))
			continue;
		if (!e && l->peer.cursor >= lazy->pulled) {
			lazy->awaited = a.in;
			lazy->push_usec = s->now + SPREAD_LAZY_USEC;
			return ERR_OK;
		}
		if (!e)
			e = launch(l, s, &a);
		if (e)
			return e;
	}
	return ERR_OK;
}

static uint64_t slow_delta_time(const struct spread *p, const struct step *s)
{
	return s->now + MIN(p->count * SPREAD_SLOW_USEC, SPREAD_SLOW_MAX_USEC);
}

/* Apply the four rules of spread.h to a new bundle that the peer needs. */
static enum err offer(struct spread *p, struct step *s, struct line *l, const struct arrival *a)
{
	const struct log_inc *log = log_find(p->log, a->in.inc);
	const bool is_own = a->in.inc == log_current(p->log);

	if (!is_own && log && contacts_has(&l->peer.contacts, gossip_id(&log->device))) {
		schedule(&l->lazy.delta_usec, slow_delta_time(p, s));
		return ERR_OK;
	}
	if ((is_own || l->lazy.wants_push) && supplied(l, a->in.inc) + 1 == a->in.seq)
		return launch(l, s, a);
	schedule(&l->lazy.delta_usec, s->now + p->count * SPREAD_QUICK_USEC);
	return ERR_OK;
}

static enum err offer_new(struct spread *p, struct step *s, struct line *l)
{
	enum err e = ERR_OK;

	l->lazy.seen = MAX(l->lazy.seen, l->peer.cursor);
	while (!e && l->lazy.seen < log_arrivals(p->log) && has_room(l)) {
		struct arrival a;

		e = log_arrival(p->log, l->lazy.seen++, &a);
		if (!e && needs(l, a.in))
			e = offer(p, s, l, &a);
	}
	return e;
}

/* Forget all transfers with a peer, so that none has a deadline and all begin again.  A peer that
 * asks again for bundles within the base causes a short pause, so that counts as such a request. */
static void pause_line(const struct step *s, struct line *l)
{
	const bool wants_push = l->lazy.wants_push;
	const uint64_t delta_usec = l->lazy.delta_usec;

	if (l->count)
		note_sent_again(s, l);
	l->is_paused = true;
	l->count = l->stalls = 0;
	l->bytes = l->pull.check_usec = l->pull.expires_usec = 0;
	vector_unref(l->lazy.launched);
	vector_unref(l->less);
	vector_unref(l->resting);
	vector_unref(l->pull.requested);
	l->less = l->resting = l->pull.requested = NULL;
	l->lazy = (struct lazy){.wants_push = wants_push, .delta_usec = delta_usec};
}

/* A pause discards requests for the other branch of a fork, and their answers.  If both branches
 * have the same length, no other bundle would reveal the fork, so the heads are compared again. */
static enum err resume_line(struct spread *p, struct step *s, struct line *l)
{
	l->is_paused = false;
	vector_unref(l->peer.asked);
	l->peer.asked = NULL;
	schedule(&l->pull.check_usec, s->now);
	const enum err e = begin_sending(p, l);

	return e ? e : spread_compare_heads(p, s, &l->peer);
}

/* A peer's vector may name a generation of ended logs that only a later base explains. */
static void bind_vectors(const struct spread *p, const struct line *l)
{
	log_ended_bind(p->log, l->told);
	log_ended_bind(p->log, l->peer.theirs);
	log_ended_bind(p->log, l->peer.received.vector);
}

static enum err pump_line(struct spread *p, struct step *s, struct line *l)
{
	bind_vectors(p, l);
	if (!log_base_exchanges(p->log, l->told)) {
		pause_line(s, l);
		return ERR_OK;
	}
	if (l->is_paused && again_due(l) > s->now) {
		l->pull.check_usec = 0;
		return ERR_OK;
	}
	enum err e = l->is_paused ? resume_line(p, s, l) : ERR_OK;

	if (!e && l->less && again_due(l) <= s->now) {
		e = go_back(p, l);
		note_sent_again(s, l);
	}
	if (!e)
		e = send_in_order(p, s, l);
	if (e)
		return e;
	e = offer_new(p, s, l);
	if (!e) /* the cursor may be waiting at a bundle that has just been pushed */
		e = send_in_order(p, s, l);
	return e ? e : pull_news(p, s, l);
}

/* Return true if a peer waits for the next vector: to send more bundles, or to compare rosters. */
static bool is_urgent(struct spread *p, const struct line *l)
{
	struct hash roster;

	if (!l->peer.greeted || l->pull.awaits_delta ||
	    vector_get(l->sent.vector, l->pull.came.inc) < l->pull.came.seq)
		return true;
	roster_digest(p->roster, &roster);
	return memcmp(&roster, &l->sent.roster, sizeof(roster)) != 0;
}

static enum err announce(struct spread *p, struct step *s, struct line *l)
{
	if (is_due(l->lazy.delta_usec, s) || (l->peer.owes && is_urgent(p, l)))
		return spread_greet(p, s, &l->peer);
	if (l->peer.owes)
		schedule(&l->lazy.delta_usec, slow_delta_time(p, s));
	l->peer.owes = false;
	return ERR_OK;
}

enum err spread_pump(struct spread *p, struct step *s)
{
	for (uint32_t k = 0; k < p->count; k++) {
		struct line *l = p->lines[k];
		enum err e = ERR_OK;
		if (l->peer.joining || l->peer.we_join)
			continue;
		if (l->peer.greeted)
			e = pump_line(p, s, l);
		if (!e)
			e = announce(p, s, l);
		if (e)
			return e;
	}
	return contacts_due(p) <= s->now ? update_contacts(p, s) : ERR_OK;
}

static bool stuck(const struct line *l, uint64_t now)
{
	return l->count && l->moved_usec + SPREAD_AGAIN_USEC <= now;
}

/* All that it lacks is sent from the beginning. */
static enum err afresh(struct spread *p, struct line *l)
{
	l->count = 0;
	l->bytes = 0;
	stop_being_lazy(p, l);
	return log_first_lacking(p->log, l->peer.theirs, &l->peer.cursor);
}

enum err spread_renumbered(struct spread *p)
{
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < p->count && !e; k++)
		if (p->lines[k]->peer.greeted && !p->lines[k]->is_paused)
			e = afresh(p, p->lines[k]);
	return e;
}

/* A helper cannot tell a bundle that nobody can read, and would send nothing else for ever. */
static void rest(struct line *l, uint64_t now)
{
	for (uint32_t k = 0; k < l->count; k++) {
		const uint64_t inc = l->flight[k].in.inc;
		const struct vector *v =
			vector_with(l->resting, inc, vector_get(l->peer.theirs, inc) + 1);

		if (v) {
			vector_unref(l->resting);
			l->resting = v;
		}
	}
	l->rest_usec = now + SPREAD_REST_USEC;
	l->stalls = 0;
}

void spread_tick(struct spread *p, struct step *s)
{
	for (uint32_t k = 0; k < p->count; k++) {
		struct line *l = p->lines[k];

		if (l->resting && l->rest_usec <= s->now) {
			vector_unref(l->resting);
			l->resting = NULL;
		} else if (!stuck(l, s->now)) {
			continue;
		} else if (++l->stalls == SPREAD_STALLS) {
			rest(l, s->now);
		}
		if (afresh(p, l) == ERR_OK)
			l->moved_usec = s->now;
	}
}

static uint64_t gossip_deadline(const struct line *l)
{
	const uint64_t times[] = {l->lazy.push_usec, l->lazy.delta_usec, l->pull.check_usec};
	uint64_t due = UINT64_MAX;

	for (size_t k = 0; k < ARRAY_LEN(times) && listens(l); k++)
		due = times[k] ? MIN(due, times[k]) : due;
	return due;
}

static bool waits_to_resume(const struct spread *p, const struct line *l)
{
	return l->is_paused && listens(l) && log_base_exchanges(p->log, l->told);
}

uint64_t spread_deadline(const struct spread *p)
{
	uint64_t due = p->contacts_usec ? contacts_due(p) : UINT64_MAX;

	for (uint32_t k = 0; k < p->count; k++) {
		due = MIN(due, gossip_deadline(p->lines[k]));
		if (p->lines[k]->count)
			due = MIN(due, p->lines[k]->moved_usec + SPREAD_AGAIN_USEC);
		if (p->lines[k]->less || waits_to_resume(p, p->lines[k]))
			due = MIN(due, again_due(p->lines[k]));
		if (p->lines[k]->resting)
			due = MIN(due, p->lines[k]->rest_usec);
	}
	return due;
}

bool spread_listening(const struct spread *p)
{
	for (uint32_t k = 0; k < p->count; k++)
		if (p->lines[k]->peer.greeted)
			return true;
	return false;
}

bool spread_unacked(const struct spread *p)
{
	for (uint32_t k = 0; k < p->count; k++)
		if (p->lines[k]->peer.greeted && !p->lines[k]->count)
			return false;
	return true;
}
