// SPDX-License-Identifier: MIT
/*
 * inquiry.c - agree with nearby peers on which device fetches a block from a distant one
 *
 * The devices of an office share one slow line.  Just before a device requests a block across it,
 * it asks all nearby peers at once.  It waits for a peer that has requested the block already.  If
 * two devices ask at the same time, the one with the lower id fetches it.
 *
 *	B --ASK--------> A --WANT--> author
 *	B <--REQUESTED-- A
 *	B <--STORED----- A <--DATA-- author
 *	B --WANT-------> A
 *
 * I1  An inquiry only delays a request and suggests a source.  No answer counts as a NO, so a lost
 *     or false one cannot make a block unavailable.  fetch.c limits the delay.
 * I2  A device waits only for a peer that has requested the block, or that has a lower id.  After
 *     its own request it waits for nobody.  Devices therefore never wait in a cycle.
 * I3  Answers expire.  A waiting device asks again, and so notices a peer that has gone to sleep.
 * I4  A peer that has missed an answer delays no further inquiry until it is heard again.
 * I5  A device that cannot store blocks makes nobody wait.
 */
#include "replica/transfer/inquiry.h"

#define PARTNER_USEC UINT64_C(5000000) /* for which a peer that wanted the same block is one */
#define BACKLOG_REPEAT_USEC UINT64_C(1000000)
#define BACKLOG_VALID_USEC (3 * BACKLOG_REPEAT_USEC)
#define NAMES_MAX 64 /* in one message, which is built on the stack */

static_assert(INQUIRY_PARTNER_USEC < INQUIRY_VALID_USEC, "an inquiry ends before it is repeated");

struct note {
	uint64_t session;
	enum wire_block_state state;
	struct hash name;
};

void inquiry_fini(struct inquirer *self)
{
	wr_fini(&self->notes);
}

static void tell(struct inquirer *self, const struct source *to, enum wire_block_state state,
		 const struct hash *name)
{
	const struct note note = {to->peer, state, *name};

	assert(to->peer);
	wr_raw(&self->notes, &note, sizeof(note));
	source_set_put(&self->receivers, to, true);
}

/* ---- asking ---- */

bool inquiry_includes(const struct source *peer)
{
	return peer->peer && peer->is_near;
}

static bool has_peers(const struct inquirer *self)
{
	for (uint32_t k = 0; k < self->sources->places; k++)
		if (inquiry_includes(&self->sources->at[k]))
			return true;
	return false;
}

static bool is_current(const struct inquiry *inquiry, uint64_t now)
{
	return inquiry->has_begun && now < inquiry->began_at + INQUIRY_VALID_USEC;
}

static bool is_partner(const struct source *peer, uint64_t now)
{
	return now < peer->partner_until;
}

/* Return the time from which a peer that has not answered is silent. */
static uint64_t answer_deadline(const struct inquiry *inquiry, const struct source *peer,
				uint64_t now)
{
	const uint64_t limit = is_partner(peer, now) ? INQUIRY_PARTNER_USEC : INQUIRY_ANSWER_USEC;

	assert(inquiry->has_begun);
	if (peer->owes_answer) /* perhaps to a brief inquiry, which has ended without it */
		return MIN(peer->owes_since, inquiry->began_at) + limit;
	return inquiry->began_at + limit;
}

/* Mark the overdue peers as silent.  Return the next deadline of an answer, or UINT64_MAX. */
static uint64_t expire_questions(struct inquirer *self, const struct inquiry *inquiry, uint64_t now)
{
	uint64_t next = UINT64_MAX;

	for (uint32_t k = 0; k < self->sources->places; k++) {
		struct source *peer = &self->sources->at[k];

		if (!source_set_has(&inquiry->pending, peer) || peer->is_silent) /* I4 */
			continue;
		if (now < peer->stalls_until && !is_partner(peer, now))
			continue; /* it has just missed the deadline of a request */
		uint64_t until = answer_deadline(inquiry, peer, now);

		if (now >= until)
			peer->is_silent = true;
		/* A late answer costs one duplicate block, and still helps with the next ones. */
		if (inquiry->is_brief && !is_partner(peer, now))
			until = MIN(until, inquiry->began_at + INQUIRY_BRIEF_USEC);
		if (now < until)
			next = MIN(next, until);
	}
	return next;
}

enum inquiry_verdict inquiry_decide(struct inquirer *self, const struct inquiry *inquiry,
				    uint64_t now, uint64_t *ret_until)
{
	if (inquiry->has_requested) /* I2 */
		return INQUIRY_REQUEST;
	if (!is_current(inquiry, now)) /* I3 */
		return has_peers(self) ? INQUIRY_BEGIN : INQUIRY_REQUEST;
	if (!source_set_is_empty(&inquiry->coming)) {
		*ret_until = inquiry->began_at + INQUIRY_VALID_USEC;
		return INQUIRY_COMING;
	}
	*ret_until = expire_questions(self, inquiry, now);
	return *ret_until == UINT64_MAX ? INQUIRY_REQUEST : INQUIRY_PENDING;
}

/* On a fast line, asking idle peers about every block would cost more than it saves. */
static bool is_presumed_absent(const struct source *peer, uint64_t now)
{
	if (peer->absences < INQUIRY_IDLE_ABSENCES)
		return false;
	return now > peer->inquired_at && now < peer->inquired_at + INQUIRY_SAMPLE_USEC;
}

static void await_answer(struct inquiry *inquiry, struct source *peer, uint64_t now)
{
	source_set_put(&inquiry->pending, peer, true);
	peer->inquired_at = now;
	if (!peer->owes_answer)
		peer->owes_since = now;
	peer->owes_answer = true;
}

void inquiry_begin(struct inquirer *self, struct inquiry *inquiry, const struct hash *name,
		   uint64_t now)
{
	const enum wire_block_state question =
		self->cannot_store ? WIRE_BLOCK_PEEK : WIRE_BLOCK_ASK; /* I5 */
	uint32_t asked = 0;

	assert(!inquiry->has_requested); /* I2 */
	inquiry->has_begun = true;
	inquiry->began_at = now;
	inquiry->pending = inquiry->coming = (struct source_set){{0}};
	for (int partners = 1; partners >= 0; partners--) {
		for (uint32_t k = 0; k < self->sources->places && asked < INQUIRY_PEERS_MAX; k++) {
			struct source *peer = &self->sources->at[k];

			if (!inquiry_includes(peer) || is_partner(peer, now) != partners)
				continue;
			source_set_put(&inquiry->asked, peer, true);
			asked++;
			if (is_presumed_absent(peer, now))
				continue;
			tell(self, peer, question, name);
			await_answer(inquiry, peer, now);
		}
	}
}

/* ---- reports ---- */

static enum wire_block_state own_state(const struct inquirer *self, const struct inquiry *inquiry,
				       bool is_stored, uint64_t now)
{
	if (is_stored)
		return WIRE_BLOCK_STORED;
	if (!inquiry)
		return WIRE_BLOCK_ABSENT;
	if (self->cannot_store) /* I5 */
		return WIRE_BLOCK_ABSENT;
	if (inquiry->has_requested)
		return WIRE_BLOCK_REQUESTED;
	if (is_current(inquiry, now))
		return WIRE_BLOCK_WANTED;
	return WIRE_BLOCK_ABSENT; /* it is queued here, and may stay so for a long time */
}

static bool is_worth_waiting_for(const struct source *peer, enum wire_block_state state) /* I2 */
{
	if (state == WIRE_BLOCK_ASK || state == WIRE_BLOCK_WANTED)
		return peer->has_lower_id;
	return state == WIRE_BLOCK_REQUESTED;
}

bool inquiry_on_report(struct inquirer *self, struct inquiry *inquiry,
		       const struct inquiry_report *report, uint64_t now)
{
	struct source *peer = report->from;
	const enum wire_block_state state = report->state;
	const bool is_question = wire_block_is_question(state);
	const bool is_wanted_there =
		is_question || state == WIRE_BLOCK_WANTED || state == WIRE_BLOCK_REQUESTED;

	peer->is_silent = peer->owes_answer = false;
	peer->absences = state == WIRE_BLOCK_ABSENT ? peer->absences + 1 : 0;
	if (state == WIRE_BLOCK_BACKLOG) {
		peer->backlog_until = peer->blind ? now + BACKLOG_VALID_USEC : 0;
		return false;
	}
	if (is_question)
		tell(self, peer, own_state(self, inquiry, report->is_stored_here, now),
		     report->name);
	if (!inquiry)
		return false;
	source_set_put(&inquiry->watchers, peer, is_wanted_there);
	if (!inquiry_includes(peer))
		return false;
	if (is_wanted_there)
		peer->partner_until = now + PARTNER_USEC;
	source_set_put(&inquiry->pending, peer, false);
	source_set_put(&inquiry->coming, peer, is_worth_waiting_for(peer, state));
	/* A repeated report does not count, because the peer's copy may have proved damaged. */
	if (state != WIRE_BLOCK_STORED || source_set_has(&inquiry->stored, peer))
		return false;
	source_set_put(&inquiry->stored, peer, true);
	return true;
}

void inquiry_end(struct inquirer *self, struct inquiry *inquiry, const struct hash *name,
		 bool is_stored)
{
	for (uint32_t k = 0; k < self->sources->places; k++) {
		const struct source *peer = &self->sources->at[k];

		if (source_set_has(&inquiry->watchers, peer))
			tell(self, peer, is_stored ? WIRE_BLOCK_STORED : WIRE_BLOCK_ABSENT, name);
	}
	inquiry->watchers = (struct source_set){{0}};
}

void inquiry_forget(struct inquiry *inquiry, const struct source *peer)
{
	source_set_put(&inquiry->asked, peer, false);
	source_set_put(&inquiry->pending, peer, false);
	source_set_put(&inquiry->coming, peer, false);
	source_set_put(&inquiry->stored, peer, false);
	source_set_put(&inquiry->watchers, peer, false);
}

void inquiry_announce_backlog(struct inquirer *self, const struct hash *name, uint64_t now)
{
	if (now < self->backlog_at)
		return;
	self->backlog_at = now + BACKLOG_REPEAT_USEC;
	for (uint32_t k = 0; k < self->sources->places; k++) {
		const struct source *peer = &self->sources->at[k];

		if (peer->peer && !peer->blind) /* a helper forwards nothing to another */
			tell(self, peer, WIRE_BLOCK_BACKLOG, name);
	}
}

/* ---- sending ---- */

/* Send the notes for one session in their order.  Consecutive equal states share a message. */
static enum err send_notes(const struct wr *notes, struct step *step, uint64_t session)
{
	struct hash names[NAMES_MAX];
	struct wire_message m = {.type = WIRE_BLOCK_STATE, .names.at = (const uint8_t *)names};
	struct note note;

	for (size_t at = 0; at < notes->len; at += sizeof(note)) {
		memcpy(&note, notes->at + at, sizeof(note));
		if (note.session != session)
			continue;
		if (m.names.count == NAMES_MAX || (m.names.count && m.names.number != note.state)) {
			const enum err e = step_send(step, session, &m);

			if (e)
				return e;
			m.names.count = 0;
		}
		m.names.number = note.state;
		names[m.names.count++] = note.name;
	}
	return m.names.count ? step_send(step, session, &m) : ERR_OK;
}

enum err inquiry_flush(struct inquirer *self, struct step *step)
{
	if (source_set_is_empty(&self->receivers))
		return ERR_OK;
	enum err e = self->notes.bad ? fail(ERR_NOMEM) : ERR_OK;

	for (uint32_t k = 0; k < self->sources->places && !e; k++)
		if (source_set_has(&self->receivers, &self->sources->at[k]))
			e = send_notes(&self->notes, step, self->sources->at[k].peer);
	wr_fini(&self->notes);
	self->notes = (struct wr){0};
	self->receivers = (struct source_set){{0}};
	return e;
}
