// SPDX-License-Identifier: MIT
/*
 * roster_sync.c - send roster records to the connected members that lack them
 *
 * Every vector carries a digest of its sender's roster.  A session is aligned once it is known
 * which records the peer has.  From then on, new records are pushed in their order of arrival.  In
 * a large folder most peers get a record from its author, so the others wait before they pass it
 * on, and skip the peers whose digest has caught up.
 *
 * If the digests differ, each side sends its heads and a sample of older records.  The other side
 * answers with all records that are not ancestors of those.  The answer is exact if that side knows
 * every hash.  If it does not, the side with more records answers first, and then asks again.  It
 * sends at most as many needless records as the other side has new ones.
 *
 * I1  no peer gets more than ROSTER_SYNC_BURST answers at once, however often it asks
 */
#include "replica/oplog/roster_sync.h"
#include "base/cleanup.h"

static bool is_member(const struct peer *p)
{
	return !p->joining && !p->we_join;
}

/* Compare the last digest of a peer with ours.  If they are equal, nothing remains to be done. */
static bool settle_if_equal(const struct roster_sync *y, struct peer_roster *state)
{
	struct hash mine;

	roster_digest(y->roster, &mine);
	if (!state->has_digest || memcmp(&mine, &state->digest, sizeof(mine)) != 0)
		return false;
	state->sent = roster_records(y->roster);
	state->is_aligned = true;
	state->differs = state->is_asked = state->is_owed = false;
	state->push_usec = 0;
	return true;
}

/* ---- sending records ---- */

static void put_record(struct wr *w, struct bytes record)
{
	wr_u32(w, (uint32_t)record.len);
	wr_bytes(w, record);
}

static enum err send_batch(struct step *s, const struct peer *to, uint32_t count, struct wr *w)
{
	const struct wire_message m = {.type = WIRE_ROSTER, .roster = {count, wr_view(w)}};

	if (w->bad)
		return fail(ERR_NOMEM);
	return count ? step_send(s, to->session, &m) : ERR_OK;
}

/* Send the records from position sent on, except those that are marked in skip (may be NULL). */
static enum err send_records(struct roster *r, struct step *s, struct peer *to, const bool *skip)
{
	auto_wr w = {0};
	struct bytes record;
	uint32_t count = 0;

	to->roster.push_usec = 0;
	for (; roster_record(r, to->roster.sent, &record); to->roster.sent++) {
		if (skip && skip[to->roster.sent])
			continue;
		if (count == WIRE_ROSTER_MAX || w.len + record.len > WIRE_BYTES_MAX / 2) {
			const enum err e = send_batch(s, to, count, &w);

			if (e)
				return e;
			wr_reset(&w);
			count = 0;
		}
		count++;
		put_record(&w, record);
	}
	return send_batch(s, to, count, &w);
}

static enum err push_to(const struct roster_sync *y, struct step *s, struct peer *to, bool is_own)
{
	struct peer_roster *state = &to->roster;

	if (!state->is_aligned)
		return ERR_OK;
	if (is_own || spread_count(y->spread) <= ROSTER_SYNC_EAGER_SESSIONS ||
	    roster_role(y->roster, &to->device) == ROLE_NONE) /* that session is about to end */
		return send_records(y->roster, s, to, NULL);
	if (!state->push_usec)
		state->push_usec = s->now + ROSTER_SYNC_PUSH_USEC;
	return ERR_OK;
}

enum err roster_sync_push(const struct roster_sync *y, struct step *s, const struct peer *from)
{
	for (uint32_t k = 0; k < spread_count(y->spread); k++) {
		struct peer *to = spread_at(y->spread, k);

		if (to == from || !is_member(to) || settle_if_equal(y, &to->roster))
			continue;
		const enum err e = push_to(y, s, to, !from);

		if (e)
			return e;
	}
	return ERR_OK;
}

void roster_sync_on_records(const struct roster_sync *y, struct peer *from, uint32_t before)
{
	struct peer_roster *state = &from->roster;

	if (state->sent == before)
		state->sent = roster_records(y->roster);
	state->is_aligned |= from->we_join;
	state->is_asked = false;
	(void)settle_if_equal(y, state);
}

static bool is_written_by(struct bytes record, const struct device_id *author)
{
	struct member_record m;

	if (member_decode(record, &m))
		return false;
	vector_unref(m.vec);
	return device_equal(&m.author, author);
}

enum err roster_sync_send_own(const struct roster_sync *y, struct step *s, const struct peer *to,
			      const struct device_id *self)
{
	uint32_t first = roster_records(y->roster), count = 0;
	struct bytes record;
	auto_wr w = {0};

	for (size_t bytes = 0; first && roster_record(y->roster, first - 1, &record); first--) {
		bytes += is_written_by(record, self) ? sizeof(uint32_t) + record.len : 0;
		if (bytes > ROSTER_SYNC_JOINER_BYTES)
			break;
	}
	for (uint32_t k = first; roster_record(y->roster, k, &record); k++) {
		if (!is_written_by(record, self))
			continue;
		count++;
		put_record(&w, record);
	}
	return send_batch(s, to, count, &w);
}

enum err roster_sync_send_all(const struct roster_sync *y, struct step *s, struct peer *to)
{
	to->roster.sent = 0;
	return send_records(y->roster, s, to, NULL);
}

/* ---- repairs ---- */

static uint64_t answer_due(const struct peer_roster *state) /* I1 */
{
	const uint64_t ahead = (ROSTER_SYNC_BURST - 1) * ROSTER_SYNC_INTERVAL_USEC;

	return state->spent_usec - MIN(state->spent_usec, ahead);
}

static enum err answer(const struct roster_sync *y, struct step *s, struct peer *to, uint32_t first,
		       const bool *skip)
{
	struct peer_roster *state = &to->roster;

	state->spent_usec = MAX(state->spent_usec, s->now) + ROSTER_SYNC_INTERVAL_USEC;
	state->is_owed = false;
	state->sent = first;
	return send_records(y->roster, s, to, skip);
}

static enum err ask(const struct roster_sync *y, struct step *s, struct peer *p)
{
	struct wire_message m = {.type = WIRE_HEADS, .heads.records = roster_records(y->roster)};
	struct wr hashes = {0};

	p->roster.is_asked = true;
	roster_outline(y->roster, WIRE_HEADS_MAX, &hashes);
	m.heads.hashes = wr_view(&hashes);
	const enum err e = hashes.bad ? fail(ERR_NOMEM) : step_send(s, p->session, &m);

	wr_fini(&hashes);
	return e;
}

/* A device that starts from a recovery key is a member without a roster, so it has no heads. */
static bool has_no_records(const struct peer_roster *state)
{
	static const struct hash empty;

	return memcmp(&state->digest, &empty, sizeof(empty)) == 0;
}

static uint64_t repair_due(const struct peer *p)
{
	if (!p->roster.differs)
		return UINT64_MAX;
	return has_no_records(&p->roster) ? answer_due(&p->roster) : p->roster.ask_usec;
}

static enum err repair(const struct roster_sync *y, struct step *s, struct peer *p)
{
	struct peer_roster *state = &p->roster;

	if (repair_due(p) > s->now || settle_if_equal(y, state))
		return ERR_OK;
	state->differs = false;
	state->repaired = state->digest;
	if (roster_records(y->roster) && !has_no_records(state))
		return ask(y, s, p);
	state->is_aligned = true;
	return answer(y, s, p, 0, NULL);
}

enum err roster_sync_on_digest(const struct roster_sync *y, struct step *s, struct peer *from,
			       const struct hash *digest)
{
	struct peer_roster *state = &from->roster;
	const bool is_first = !state->has_digest;

	state->has_digest = true;
	state->digest = *digest;
	if (settle_if_equal(y, state))
		return ERR_OK;
	if (!state->differs)
		state->ask_usec =
			s->now + (is_first && !state->is_aligned ? 0 : ROSTER_SYNC_ASK_USEC);
	state->differs = is_first || memcmp(&state->repaired, digest, sizeof(*digest)) != 0;
	return is_member(from) ? repair(y, s, from) : ERR_OK;
}

enum err roster_sync_on_heads(const struct roster_sync *y, struct step *s, uint64_t session,
			      struct bytes message)
{
	struct peer *from = spread_find(y->spread, session);
	const uint32_t count = roster_records(y->roster);
	struct wire_message m;
	uint32_t first = 0;
	bool all_held;

	if (!from || !is_member(from) || !message.len || message.at[0] != WIRE_HEADS ||
	    wire_decode(message, &m))
		return fail(ERR_MALFORMED);
	if (!count)
		return ERR_OK;
	struct peer_roster *state = &from->roster;
	const bool *has = roster_ancestors(y->roster, m.heads.hashes, &all_held);

	while (first < count && has[first])
		first++;
	state->is_aligned = true;
	state->sent = count;
	if (first == count || (!all_held && count < m.heads.records))
		return all_held || state->is_asked ? ERR_OK : ask(y, s, from);
	if (answer_due(state) > s->now) {
		state->is_owed = true;
		state->owed_from = first;
		return ERR_OK;
	}
	const enum err e = answer(y, s, from, first, has);

	if (e || all_held || (count == m.heads.records && state->is_asked))
		return e; /* in a tie, the peer answers our earlier request */
	return ask(y, s, from);
}

/* ---- time ---- */

static enum err pump_peer(const struct roster_sync *y, struct step *s, struct peer *p)
{
	struct peer_roster *state = &p->roster;
	enum err e = ERR_OK;

	state->is_aligned |= p->joining; /* a joiner has no records */
	if (!is_member(p))
		return ERR_OK;
	if (state->is_owed && answer_due(state) <= s->now)
		e = answer(y, s, p, state->owed_from, NULL);
	else if (state->push_usec && state->push_usec <= s->now)
		e = send_records(y->roster, s, p, NULL);
	return e ? e : repair(y, s, p);
}

enum err roster_sync_pump(const struct roster_sync *y, struct step *s)
{
	for (uint32_t k = 0; k < spread_count(y->spread); k++) {
		const enum err e = pump_peer(y, s, spread_at(y->spread, k));

		if (e)
			return e;
	}
	return ERR_OK;
}

uint64_t roster_sync_deadline(const struct roster_sync *y)
{
	uint64_t due = UINT64_MAX;

	for (uint32_t k = 0; k < spread_count(y->spread); k++) {
		const struct peer *p = spread_at(y->spread, k);

		if (!is_member(p))
			continue;
		due = MIN(due, repair_due(p));
		if (p->roster.is_owed)
			due = MIN(due, answer_due(&p->roster));
		if (p->roster.push_usec)
			due = MIN(due, p->roster.push_usec);
	}
	return due;
}
