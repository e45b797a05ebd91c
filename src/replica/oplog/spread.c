// SPDX-License-Identifier: MIT
/*
 * spread.c - see spread.h
 *
 * I1  flight holds, in order, the arrivals sent to the peer and not covered by its vector
 * I2  every arrival below cursor is in flight, or covered by theirs, or was when the cursor passed;
 *     or its log rests
 */
#include "replica/oplog/spread.h"
#include "base/room.h"

struct sent {
	struct where in;
	uint32_t len;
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
};
struct spread {
	struct log *log;
	struct roster *roster;
	struct line *lines[NODE_PEERS_MAX];
	uint32_t count;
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
	free(l->flight);
	free(l);
}

void spread_free(struct spread *p)
{
	for (uint32_t k = 0; p && k < p->count; k++)
		line_free(p->lines[k]);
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

static enum err send_vector(struct spread *p, struct step *s, const struct peer *to,
			    struct vector *v)
{
	struct wire_message m = {.type = WIRE_VECTOR, .vector.applied = v};
	struct wr heads = {0};

	for (uint32_t k = 0; k < v->count; k++) {
		struct bundle_tag t = log_tag(p->log, v->at[k]);
		wr_raw(&heads, t.b, WIRE_HEAD);
	}
	m.vector.heads = wr_view(&heads);
	roster_digest(p->roster, &m.vector.roster);
	enum err e = heads.bad ? fail(ERR_NOMEM) : step_send(s, to->session, &m);
	wr_fini(&heads);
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
	}
	return e;
}

void spread_owe(struct spread *p)
{
	for (uint32_t k = 0; k < p->count; k++)
		p->lines[k]->peer.owes = true;
}

/* ---- what they have ---- */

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
		e = log_first_lacking(p->log, from->theirs, &from->cursor);
	}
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
	return ERR_OK;
}

/* A few times at once, then once in a while, however often it asks. */
static uint64_t again_due(const struct line *l)
{
	const uint64_t ahead = (uint64_t)SPREAD_AGAIN_AHEAD * SPREAD_AGAIN_USEC;

	return l->again_usec - MIN(l->again_usec, ahead);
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
	enum err e = log_first_lacking(p->log, l->peer.theirs, &first);
	if (!e)
		l->peer.cursor = MIN(l->peer.cursor, first);
	return e;
}

static enum err pump_line(struct spread *p, struct step *s, struct line *l)
{
	enum err e = ERR_OK;

	if (l->less && again_due(l) <= s->now) {
		e = go_back(p, l);
		l->again_usec = MAX(l->again_usec, s->now) + SPREAD_AGAIN_USEC;
	}

	while (!e && l->peer.cursor < log_arrivals(p->log) && l->bytes < SPREAD_WINDOW_BYTES &&
	       l->count < SPREAD_WINDOW_COUNT) {
		struct arrival a;
		e = log_arrival(p->log, l->peer.cursor, &a);
		if (!e && vector_get(l->peer.theirs, a.in.inc) < a.in.seq &&
		    !vector_get(l->resting, a.in.inc))
			e = launch(l, s, &a);
		l->peer.cursor++;
	}
	return e;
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
		if (!e && l->peer.owes)
			e = spread_greet(p, s, &l->peer);
		if (e)
			return e;
	}
	return ERR_OK;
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
	return log_first_lacking(p->log, l->peer.theirs, &l->peer.cursor);
}

enum err spread_renumbered(struct spread *p)
{
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < p->count && !e; k++)
		if (p->lines[k]->peer.greeted)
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

uint64_t spread_deadline(const struct spread *p)
{
	uint64_t due = UINT64_MAX;

	for (uint32_t k = 0; k < p->count; k++) {
		if (p->lines[k]->count)
			due = MIN(due, p->lines[k]->moved_usec + SPREAD_AGAIN_USEC);
		if (p->lines[k]->less)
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
