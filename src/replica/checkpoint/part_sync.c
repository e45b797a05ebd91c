// SPDX-License-Identifier: MIT
/* part_sync.c - see part_sync.h */
#include "replica/checkpoint/part_sync.h"

#define WINDOW 6 /* parts */
#define ANSWER_USEC UINT64_C(30000000)
#define RETRY_USEC UINT64_C(1000000)
#define FAILURES_MAX 6

static_assert(WINDOW <= CHECKPOINT_ASK_MAX, "one message can fill the window");

void part_sync_fini(struct part_sync *p)
{
	wr_fini(&p->deniers);
	wr_fini(&p->reporters);
}

static bool is_listed(const struct wr *list, const struct device_id *device)
{
	for (size_t at = 0; at < list->len; at += sizeof(device->b))
		if (memcmp(list->at + at, device->b, sizeof(device->b)) == 0)
			return true;
	return false;
}

static void add_device(struct wr *list, const struct device_id *device)
{
	if (list->bad)
		wr_fini(list);
	if (!is_listed(list, device))
		wr_bytes(list, BYTES_OF(device->b));
}

void part_sync_note_reporter(struct part_sync *p, const struct device_id *device)
{
	add_device(&p->reporters, device);
}

static bool has_denied(const struct part_sync *p, const struct device_id *device,
		       const struct checkpoint_id *id)
{
	return !checkpoint_format_compare(id, &p->denied) && is_listed(&p->deniers, device);
}

static void note_denial(struct part_sync *p, const struct device_id *device,
			const struct checkpoint_id *id)
{
	if (checkpoint_format_compare(id, &reports_own(p->reports)->base))
		return;
	if (checkpoint_format_compare(id, &p->denied))
		wr_fini(&p->deniers);
	p->denied = *id;
	add_device(&p->deniers, device);
}

static bool names(const struct checkpoint_report *r, const struct checkpoint_id *id)
{
	return !checkpoint_format_compare(&r->base, id) ||
	       (!checkpoint_format_compare(&r->candidate, id) && r->verdict != VERDICT_MISMATCH);
}

/* Return true if a member has itself said that it has neither a checkpoint nor a later base.  A
 * report that is stored here, or that another member has relayed, may be outdated. */
static bool lacks(const struct part_sync *p, const struct device_id *device,
		  const struct checkpoint_id *id)
{
	const struct checkpoint_report *r = reports_of(p->reports, device);

	if (checkpoint_format_compare(&r->base, id) > 0)
		return false;
	return names(r, id) ? has_denied(p, device, id) : is_listed(&p->reporters, device);
}

bool part_sync_is_base_lost(const struct part_sync *p)
{
	const struct checkpoint_report *own = reports_own(p->reports);
	const struct checkpoint *c = checkpoints_find(p->checkpoints, &own->base);

	if (c && c->stored == c->parts)
		return false;
	for (uint32_t k = 0; k < roster_count(p->roster); k++) {
		const struct roster_member *m = roster_at(p->roster, k);

		if (m->role == ROLE_NONE || m->sheet || reports_of(p->reports, &m->device) == own)
			continue;
		if (!lacks(p, &m->device, &own->base))
			return false;
	}
	return true;
}

static bool offers(const struct part_sync *p, const struct peer *peer,
		   const struct checkpoint_id *id)
{
	return reports_listens(peer) && names(reports_of(p->reports, &peer->device), id);
}

/* Take turns by session number, and begin with a peer that has not denied having the checkpoint,
 * if possible on the local network. */
static const struct peer *choose_source(const struct part_sync *p, const struct checkpoint_id *id)
{
	const struct peer *best = NULL;
	uint64_t best_rank = 0;

	for (uint32_t k = 0; k < spread_count(p->spread); k++) {
		const struct peer *peer = spread_at(p->spread, k);
		const uint64_t first_rank =
			has_denied(p, &peer->device, id) ? 2 : peer->class != RATELIMIT_LAN;
		const uint64_t rank = p->failed ? peer->session - p->failed - 1 : first_rank;

		if (offers(p, peer, id) && (!best || rank < best_rank)) {
			best = peer;
			best_rank = rank;
		}
	}
	return best;
}

bool part_sync_is_available(const struct part_sync *p, const struct checkpoint_id *id)
{
	const struct checkpoint *c = checkpoints_find(p->checkpoints, id);

	return (c && c->stored == c->parts) || choose_source(p, id);
}

void part_sync_stop(struct part_sync *p)
{
	p->wanted.number = p->session = p->failed = p->due_usec = 0;
	p->asked = p->failures = 0;
}

static void give_up_source(struct part_sync *p, const struct step *s)
{
	p->failed = p->session;
	p->session = 0;
	p->failures++;
	p->due_usec = s->now + RETRY_USEC;
}

/* Request the head if c is NULL, and otherwise fill the window once it is half empty. */
static enum err ask(struct part_sync *p, struct step *s, const struct checkpoint *c)
{
	struct checkpoint_message m = {.kind = CHECKPOINT_ASK, .id = p->wanted};

	p->due_usec = s->now + ANSWER_USEC;
	if (c) {
		m.first = MAX(p->asked, c->stored);
		if (m.first == c->parts || m.first - c->stored > WINDOW / 2)
			return ERR_OK;
		p->asked = MIN(c->parts, c->stored + WINDOW);
		m.count = p->asked - m.first;
	}
	return reports_send(s, p->session, &m);
}

enum err part_sync_fetch(struct part_sync *p, struct step *s, const struct checkpoint_id *id,
			 struct checkpoint **ret)
{
	*ret = checkpoints_find(p->checkpoints, id);
	if (checkpoint_format_compare(&p->wanted, id))
		part_sync_stop(p);
	if (*ret && (*ret)->stored == (*ret)->parts) {
		part_sync_stop(p);
		return ERR_OK;
	}
	p->wanted = *id;
	if (p->session && (p->due_usec <= s->now || !spread_find(p->spread, p->session)))
		give_up_source(p, s);
	if (p->due_usec > s->now)
		return ERR_AGAIN;
	const struct peer *source = choose_source(p, id);

	if (!source || p->failures >= FAILURES_MAX) {
		part_sync_stop(p);
		return ERR_UNREACHABLE;
	}
	p->session = source->session;
	p->asked = 0;
	const enum err e = ask(p, s, *ret);

	return e ? e : ERR_AGAIN;
}

/* ---- receiving ---- */

static enum err store_head(struct part_sync *p, struct step *s, struct bytes raw,
			   struct checkpoint **ret)
{
	struct checkpoint_head h;
	const enum err e = checkpoint_format_get_head(raw, &h);

	if (e)
		return e;
	const bool is_valid = memcmp(&h.folder, p->folder, sizeof(h.folder)) == 0 &&
			      checkpoint_format_is_signed(raw, &h.author) &&
			      roster_has(p->roster, &h.roster) &&
			      roster_role_at(p->roster, &h.roster, &h.author) == ROLE_ADMIN;

	checkpoint_format_head_fini(&h);
	return is_valid ? checkpoints_add_head(p->checkpoints, s, raw, ret) : ERR_REFUSED;
}

/* Returns ERR_EXIST for a part that is not the next one of c, which may be NULL. */
static enum err store_part(struct part_sync *p, struct step *s, const struct checkpoint *c,
			   struct bytes raw)
{
	struct checkpoint_part part;
	struct hash hash;
	const enum err e = checkpoint_format_get_part(raw, &part);

	if (e)
		return e;
	if (!c || part.label != c->head.label || part.index != c->stored || c->stored == c->parts)
		return ERR_EXIST;
	hash_blake(raw, &hash);
	if (memcmp(hash.b, c->head.hashes.at + (size_t)part.index * HASH_LEN, HASH_LEN) != 0)
		return ERR_FORGED;
	return checkpoints_add_part(p->checkpoints, s, raw);
}

static enum err only_own_failure(enum err e)
{
	return e == ERR_NOMEM || e == ERR_IO ? e : ERR_OK;
}

static enum err take_head(struct part_sync *p, struct step *s, struct bytes raw)
{
	struct checkpoint *c = NULL;
	struct hash hash;

	hash_blake(raw, &hash);
	if (memcmp(&hash, &p->wanted.hash, HASH_LEN) != 0)
		return ERR_OK; /* the answer to an earlier request */
	const enum err e = store_head(p, s, raw, &c);

	if (!e && c->id.number == p->wanted.number)
		return ask(p, s, c);
	give_up_source(p, s);
	return only_own_failure(e);
}

static enum err take_part(struct part_sync *p, struct step *s, struct bytes raw)
{
	const struct checkpoint *c = checkpoints_find(p->checkpoints, &p->wanted);
	const enum err e = store_part(p, s, c, raw);

	if (!e) {
		p->failures = 0;
		return ask(p, s, c);
	}
	if (e != ERR_EXIST)
		give_up_source(p, s);
	return only_own_failure(e);
}

enum err part_sync_import(struct part_sync *p, struct step *s, const struct checkpoint_message *m,
			  struct checkpoint_id *id)
{
	struct checkpoint *c = checkpoints_find(p->checkpoints, id);

	if (m->kind == CHECKPOINT_LACK) {
		if (c && c->stored < c->parts)
			*id = (struct checkpoint_id){.number = 0};
		return ERR_OK;
	}
	const enum err e = m->kind == CHECKPOINT_HEAD ? store_head(p, s, m->bytes, &c)
						      : store_part(p, s, c, m->bytes);

	if (!e)
		*id = c->id;
	return only_own_failure(e);
}

/* ---- serving ---- */

static enum err send_parts(struct part_sync *p, struct step *s, uint64_t session,
			   const struct checkpoint *c, const struct checkpoint_message *request)
{
	struct wr raw = {0};
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < request->count && !e; k++) {
		wr_reset(&raw);
		e = checkpoints_read(p->checkpoints, c, request->first + k, &raw);
		if (!e)
			e = reports_send(s, session,
					 &(struct checkpoint_message){.kind = CHECKPOINT_PART,
								      .bytes = wr_view(&raw)});
	}
	wr_fini(&raw);
	return e;
}

static enum err serve(struct part_sync *p, struct step *s, uint64_t session,
		      const struct checkpoint_message *request)
{
	const struct checkpoint *c = checkpoints_find(p->checkpoints, &request->id);
	struct checkpoint_message answer = {.kind = CHECKPOINT_LACK, .id = request->id};

	if (c && !request->count) {
		answer.kind = CHECKPOINT_HEAD;
		answer.bytes = wr_view(&c->raw);
	} else if (c && request->first + request->count <= c->stored) {
		const enum err e = send_parts(p, s, session, c, request);

		if (e != ERR_DAMAGED)
			return e;
	}
	return reports_send(s, session, &answer);
}

enum err part_sync_on_message(struct part_sync *p, struct step *s, const struct peer *from,
			      const struct checkpoint_message *m)
{
	if (m->kind == CHECKPOINT_ASK)
		return serve(p, s, from->session, m);
	if (!p->session || from->session != p->session)
		return ERR_OK;
	if (m->kind == CHECKPOINT_HEAD)
		return take_head(p, s, m->bytes);
	if (m->kind == CHECKPOINT_PART)
		return take_part(p, s, m->bytes);
	if (checkpoint_format_compare(&m->id, &p->wanted))
		return ERR_OK;
	note_denial(p, &from->device, &m->id);
	give_up_source(p, s);
	return ERR_OK;
}
