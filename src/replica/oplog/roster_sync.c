// SPDX-License-Identifier: MIT
/*
 * roster_sync.c - send roster records to the connected members that lack them
 *
 * New records are pushed at once.  A digest does not say which records a peer lacks, so a peer with
 * another digest gets all of them.  While the roster grows, most digests differ only because
 * records are in flight, so this is rate-limited.
 */
#include "replica/oplog/roster_sync.h"

static bool is_member(const struct peer *p)
{
	return !p->joining && !p->we_join;
}

static enum err send_batch(struct step *s, const struct peer *to, uint32_t count, struct wr *w)
{
	const struct wire_message m = {.type = WIRE_ROSTER, .roster = {count, wr_view(w)}};

	return w->bad ? fail(ERR_NOMEM) : step_send(s, to->session, &m);
}

/* Send the records that this session has not carried yet, parents before children. */
static enum err send_unsent(struct roster *r, struct step *s, struct peer *to)
{
	struct wr w = {0};
	struct bytes record;
	uint32_t count = 0;

	for (; roster_record(r, to->roster.sent, &record); to->roster.sent++) {
		if (count == WIRE_ROSTER_MAX || w.len + record.len > WIRE_BYTES_MAX / 2) {
			const enum err e = send_batch(s, to, count, &w);

			if (e) {
				wr_fini(&w);
				return e;
			}
			wr_reset(&w);
			count = 0;
		}
		count++;
		wr_u32(&w, (uint32_t)record.len);
		wr_bytes(&w, record);
	}
	const enum err e = send_batch(s, to, count, &w);

	wr_fini(&w);
	return e;
}

enum err roster_sync_push(const struct roster_sync *y, struct step *s, const struct peer *from)
{
	for (uint32_t k = 0; k < spread_count(y->spread); k++) {
		struct peer *to = spread_at(y->spread, k);
		const enum err e =
			to != from && is_member(to) ? send_unsent(y->roster, s, to) : ERR_OK;

		if (e)
			return e;
	}
	return ERR_OK;
}

static uint64_t repair_due(const struct peer *p)
{
	const uint64_t ahead = (ROSTER_SYNC_BURST - 1) * ROSTER_SYNC_INTERVAL_USEC;

	if (!p->roster.differs || !is_member(p))
		return UINT64_MAX;
	return p->roster.spent_usec - MIN(p->roster.spent_usec, ahead);
}

static enum err repair(struct roster *r, struct step *s, struct peer *p)
{
	struct peer_roster *state = &p->roster;
	struct hash mine;

	if (repair_due(p) > s->now)
		return ERR_OK;
	state->differs = false;
	roster_digest(r, &mine);
	if (memcmp(&mine, &state->digest, sizeof(mine)) == 0)
		return ERR_OK;
	state->repaired = state->digest;
	state->spent_usec = MAX(state->spent_usec, s->now) + ROSTER_SYNC_INTERVAL_USEC;
	state->sent = 0;
	return send_unsent(r, s, p);
}

enum err roster_sync_on_digest(const struct roster_sync *y, struct step *s, struct peer *from,
			       const struct hash *digest)
{
	struct peer_roster *state = &from->roster;
	const bool is_first = !state->has_digest;
	struct bytes record;
	struct hash mine;

	state->has_digest = true;
	state->digest = *digest;
	roster_digest(y->roster, &mine);
	const bool equal = memcmp(&mine, digest, sizeof(mine)) == 0;

	while (equal && roster_record(y->roster, state->sent, &record))
		state->sent++;
	state->differs =
		!equal && (is_first || memcmp(&state->repaired, digest, sizeof(mine)) != 0);
	return repair(y->roster, s, from);
}

enum err roster_sync_pump(const struct roster_sync *y, struct step *s)
{
	for (uint32_t k = 0; k < spread_count(y->spread); k++) {
		const enum err e = repair(y->roster, s, spread_at(y->spread, k));

		if (e)
			return e;
	}
	return ERR_OK;
}

uint64_t roster_sync_deadline(const struct roster_sync *y)
{
	uint64_t due = UINT64_MAX;

	for (uint32_t k = 0; k < spread_count(y->spread); k++)
		due = MIN(due, repair_due(spread_at(y->spread, k)));
	return due;
}
