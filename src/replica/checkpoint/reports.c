// SPDX-License-Identifier: MIT
/*
 * reports.c - see reports.h
 *
 *	'K' 'r' device		its report, as in J_REPORT
 */
#include "replica/checkpoint/reports.h"
#include "base/map.h"
#include "base/room.h"
#include "replica/db/schema.h"
#include <stdlib.h>

#define ROW_REPORT 'r'
#define INDEX_PREFIX (CHECKPOINT_INDEX_ENTRY - sizeof(uint64_t))
#define SERIAL_HASH_BITS 16 /* so that two copies of a store give no serial twice */
#define SERIAL_COUNT_BITS 24 /* for the reports that name the same checkpoint */
#define SERIAL_NUMBER_MAX (UINT64_C(1) << 23)
#define ECHOES_MAX 16 /* two running copies of a store would answer each other for ever */
#define SAVES_PER_STEP 64
#define BODY_BYTES_MAX (CHECKPOINT_REPORT_BYTES + sizeof(uint64_t))
#define SHORT_REPORT_BYTES 315 /* an earlier format, without the reach of the history */
#define ENTRY_BYTES_MAX (BODY_BYTES_MAX + 8)

struct stored_report {
	struct checkpoint_report report;
	uint8_t raw[CHECKPOINT_REPORT_BYTES];
	uint64_t change, session; /* in which it came; 0: none */
	bool is_unsaved;
};

struct reports {
	struct reports_config c;
	struct stored_report *at;
	uint32_t count, room, unsaved, echoes;
	struct map *by_device; /* -> position */
	uint64_t changes;
	uint64_t lost; /* see reports_lost() */
	bool has_heard;
};

struct reports *reports_new(const struct reports_config *c)
{
	struct reports *r = calloc(1, sizeof(*r));

	if (!r)
		return NULL;
	r->c = *c;
	r->by_device = map_new();
	if (r->by_device)
		return r;
	free(r);
	return NULL;
}

void reports_free(struct reports *r)
{
	if (!r)
		return;
	map_free(r->by_device);
	free(r->at);
	free(r);
}

static struct stored_report *find(const struct reports *r, const struct device_id *d)
{
	struct bytes position;

	if (!map_get(r->by_device, BYTES_OF(d->b), &position))
		return NULL;
	return &r->at[bytes_get_u32(position.at)];
}

const struct checkpoint_report *reports_of(const struct reports *r, const struct device_id *d)
{
	static const struct checkpoint_report none;
	const struct stored_report *stored = find(r, d);

	return stored ? &stored->report : &none;
}

const struct checkpoint_report *reports_own(const struct reports *r)
{
	return reports_of(r, &r->c.device->pub);
}

uint64_t reports_changes(const struct reports *r)
{
	return r->changes;
}

bool reports_has_heard(const struct reports *r)
{
	return r->has_heard;
}

uint64_t reports_lost(const struct reports *r)
{
	return r->lost;
}

static bool is_own(const struct reports *r, const struct device_id *d)
{
	return device_equal(d, &r->c.device->pub);
}

/* ---- storing ---- */

static struct stored_report *find_or_add(struct reports *r, const struct device_id *d)
{
	struct stored_report *stored = find(r, d);
	uint8_t position[sizeof(r->count)];

	if (stored)
		return stored;
	stored = room_for_one(r->at, r->count, &r->room, sizeof(*stored));
	if (!stored)
		return NULL;
	r->at = stored;
	bytes_put_u32(position, r->count);
	if (map_put(r->by_device, BYTES_OF(d->b), BYTES_OF(position)))
		return NULL;
	r->at[r->count] = (struct stored_report){.change = 0};
	return &r->at[r->count++];
}

static enum err keep(struct reports *r, struct bytes raw, uint64_t session, bool is_unsaved)
{
	struct checkpoint_report report;

	if (checkpoint_format_get_report(raw, &report))
		return fail(ERR_DAMAGED);
	struct stored_report *stored = find_or_add(r, &report.device);

	if (!stored)
		return fail(ERR_NOMEM);
	r->unsaved += (uint32_t)is_unsaved - (uint32_t)stored->is_unsaved;
	*stored = (struct stored_report){.report = report,
					 .change = ++r->changes,
					 .session = session,
					 .is_unsaved = is_unsaved};
	memcpy(stored->raw, raw.at, sizeof(stored->raw));
	return ERR_OK;
}

/* Return the report in a row or a J_REPORT, without the number of a lost base that may follow. */
static struct bytes report_in(struct bytes body)
{
	if (body.len == BODY_BYTES_MAX)
		body.len = CHECKPOINT_REPORT_BYTES;
	return body;
}

/* Return true for a saved report that is ignored.  Its device signs a new one. */
static bool is_short(struct bytes body)
{
	return body.len == SHORT_REPORT_BYTES || body.len == SHORT_REPORT_BYTES + sizeof(uint64_t);
}

static enum err keep_saved(struct reports *r, struct bytes body)
{
	if (body.len == BODY_BYTES_MAX)
		r->lost = bytes_get_u64(body.at + CHECKPOINT_REPORT_BYTES);
	return keep(r, report_in(body), 0, false);
}

static enum err put_row(struct reports *r, const struct device_id *d, struct bytes body)
{
	struct step_key k;

	step_key_init(&k, TABLE_CHECKPOINT);
	step_key_u8(&k, ROW_REPORT);
	step_key_raw(&k, d->b, sizeof(d->b));
	return kv_put(r->c.kv, step_key_view(&k), body);
}

static enum err load_row(void *reports, struct bytes key, struct bytes value)
{
	(void)key;
	return is_short(value) ? ERR_OK : keep_saved(reports, value);
}

enum err reports_load(struct reports *r)
{
	static const uint8_t rows[] = {TABLE_CHECKPOINT, ROW_REPORT};

	return kv_each(r->c.kv, BYTES_OF(rows), load_row, r);
}

enum err reports_replay(struct reports *r, struct bytes body)
{
	struct checkpoint_report report;

	if (is_short(body))
		return ERR_OK;
	if (checkpoint_format_get_report(report_in(body), &report))
		return fail(ERR_DAMAGED);
	if (report.serial <= reports_of(r, &report.device)->serial)
		return ERR_OK;
	const enum err e = keep_saved(r, body);

	return e ? e : put_row(r, &report.device, body);
}

bool reports_needs(const struct reports *r, struct bytes body)
{
	struct checkpoint_report report;
	const struct stored_report *stored = checkpoint_format_get_report(report_in(body), &report)
						     ? NULL
						     : find(r, &report.device);

	if (!stored)
		return !is_short(body);
	return stored->is_unsaved || stored->report.serial <= report.serial;
}

static enum err save(struct reports *r, struct step *s, const struct stored_report *stored)
{
	uint8_t room[BODY_BYTES_MAX];
	struct wr body = {.at = room, .room = sizeof(room)};
	size_t mark;

	wr_bytes(&body, BYTES_OF(stored->raw));
	if (is_own(r, &stored->report.device) && r->lost > stored->report.base.number)
		wr_u64(&body, r->lost);
	wr_bytes(step_entry(s, J_REPORT, &mark), wr_view(&body));
	step_entry_end(s, mark);
	return put_row(r, &stored->report.device, wr_view(&body));
}

enum err reports_save(struct reports *r, struct step *s)
{
	uint32_t saves = 0;

	for (uint32_t k = 0; k < r->count && r->unsaved && saves < SAVES_PER_STEP; k++) {
		struct stored_report *stored = &r->at[k];

		if (!stored->is_unsaved)
			continue;
		stored->is_unsaved = false;
		if (is_own(r, &stored->report.device))
			stored->change = ++r->changes;
		r->unsaved--;
		saves++;
		const enum err e = save(r, s, stored);

		if (e)
			return e;
	}
	return ERR_OK;
}

size_t reports_unsaved_bytes(const struct reports *r)
{
	return (size_t)MIN(r->unsaved, SAVES_PER_STEP) * ENTRY_BYTES_MAX;
}

/* ---- this device's report ---- */

static bool says_the_same(const struct checkpoint_report *a, const struct checkpoint_report *b)
{
	return !checkpoint_format_compare(&a->base, &b->base) &&
	       !checkpoint_format_compare(&a->candidate, &b->candidate) &&
	       !checkpoint_format_compare(&a->earlier, &b->earlier) && a->verdict == b->verdict &&
	       a->floor == b->floor && a->erased == b->erased && a->hurry == b->hurry &&
	       memcmp(&a->history, &b->history, sizeof(a->history)) == 0 &&
	       memcmp(&a->stored, &b->stored, sizeof(a->stored)) == 0;
}

/* A restored store may first meet peers that are outdated too.  Its reports must not replace a lost
 * one that has approved a later checkpoint, because it can load that only as one that it knows. */
static uint64_t least_counter(const struct checkpoint_report *report)
{
	const uint64_t candidate =
		report->verdict == VERDICT_MISMATCH ? 0 : report->candidate.number;
	const uint64_t newest = MAX(MAX(report->base.number, report->earlier.number), candidate);

	return MIN(newest, SERIAL_NUMBER_MAX) << SERIAL_COUNT_BITS;
}

static uint64_t next_serial(const struct checkpoint_report *old,
			    const struct checkpoint_report *new)
{
	const uint64_t numbers[] = {new->verdict, new->floor, new->erased, new->hurry};
	const struct history_range reaches[] = {new->history, new->stored};
	struct hash hash;

	hash_blake_all((struct bytes[]){BYTES_OF(new->base.hash.b), BYTES_OF(new->candidate.hash.b),
					BYTES_OF(new->roster.b), BYTES_OF(numbers),
					BYTES_OF(reaches)},
		       5, &hash);
	return MAX((old->serial >> SERIAL_HASH_BITS) + 1, least_counter(new)) << SERIAL_HASH_BITS |
	       bytes_get_u32(hash.b) >> (32 - SERIAL_HASH_BITS);
}

enum err reports_issue(struct reports *r, const struct checkpoint_report *content, bool with_roster)
{
	const struct checkpoint_report *old = reports_own(r);
	struct checkpoint_report report = *content;
	struct wr raw = {0};

	roster_digest(r->c.roster, &report.roster);
	if (says_the_same(old, content) &&
	    (!old->serial || !with_roster || memcmp(&old->roster, &report.roster, HASH_LEN) == 0))
		return ERR_OK;
	report.folder = *r->c.folder;
	report.device = r->c.device->pub;
	report.roster_records = roster_records(r->c.roster);
	report.serial = next_serial(old, &report);
	checkpoint_format_put_report(&raw, &report, r->c.device);
	const enum err e = raw.bad ? fail(ERR_NOMEM) : keep(r, wr_view(&raw), 0, true);

	wr_fini(&raw);
	return e;
}

enum err reports_give_up_base(struct reports *r, const struct checkpoint_id *real)
{
	struct checkpoint_report report = *reports_own(r);

	r->lost = report.base.number;
	report.earlier = report.base;
	report.base = *real;
	return reports_issue(r, &report, false);
}

/* ---- exchange ---- */

bool reports_listens(const struct peer *p)
{
	return (p->features & RULE_CHECKPOINTS) && p->greeted && !p->joining && !p->we_join;
}

enum err reports_send(struct step *s, uint64_t session, const struct checkpoint_message *m)
{
	struct wr body = {0};

	checkpoint_format_put_message(&body, m);
	const enum err e = body.bad ? fail(ERR_NOMEM)
				    : step_send(s, session,
						&(struct wire_message){.type = WIRE_CHECKPOINT,
								       .data = wr_view(&body)});

	wr_fini(&body);
	if (!e &&
	    m->kind == CHECKPOINT_REPORTS) /* a report promises that its subjects are stored */
		s->acts->at[s->acts->count - 1].send.durable = true;
	return e;
}

static bool may_send(const struct reports *r, const struct stored_report *stored)
{
	const struct device_id *d = &stored->report.device;

	return roster_role(r->c.roster, d) != ROLE_NONE && !(stored->is_unsaved && is_own(r, d));
}

static bool index_has(struct bytes index, const struct checkpoint_report *report)
{
	for (size_t at = 0; at < index.len; at += CHECKPOINT_INDEX_ENTRY)
		if (memcmp(index.at + at, report->device.b, INDEX_PREFIX) == 0)
			return bytes_get_u64(index.at + at + INDEX_PREFIX) >= report->serial;
	return false;
}

/* Answer an index or, without one, send what is new to the peer. */
static enum err send_reports(struct reports *r, struct step *s, struct peer *to,
			     const struct bytes *index)
{
	struct wr list = {0};
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < r->count; k++) {
		const struct stored_report *stored = &r->at[k];
		const bool is_new = index ? !index_has(*index, &stored->report)
					  : stored->change > to->checkpoint.sent &&
						    stored->session != to->session;

		if (is_new && may_send(r, stored) && list.len < MEMBERS_MAX * sizeof(stored->raw))
			wr_bytes(&list, BYTES_OF(stored->raw));
	}
	to->checkpoint.sent = r->changes;
	/* A peer that adopts a checkpoint exchanges no bundles until our vector covers it. */
	if (list.len && !index && to->greeted)
		e = spread_greet(r->c.spread, s, to);
	if (list.bad)
		e = fail(ERR_NOMEM);
	if (!e && (list.len || index))
		e = reports_send(s, to->session,
				 &(struct checkpoint_message){.kind = CHECKPOINT_REPORTS,
							      .bytes = wr_view(&list)});
	wr_fini(&list);
	return e;
}

static enum err send_index(struct reports *r, struct step *s, const struct peer *to)
{
	struct wr index = {0};

	for (uint32_t k = 0; k < r->count; k++) {
		const struct checkpoint_report *report = &r->at[k].report;

		if (roster_role(r->c.roster, &report->device) == ROLE_NONE ||
		    index.len == (size_t)MEMBERS_MAX * CHECKPOINT_INDEX_ENTRY)
			continue;
		wr_raw(&index, report->device.b, INDEX_PREFIX);
		wr_u64(&index, report->serial);
	}
	const struct checkpoint_message m = {.kind = CHECKPOINT_INDEX, .bytes = wr_view(&index)};
	const enum err e = index.bad ? fail(ERR_NOMEM) : reports_send(s, to->session, &m);

	wr_fini(&index);
	return e;
}

static enum err take(struct reports *r, struct peer *from, struct bytes raw)
{
	struct checkpoint_report report;
	const enum err e = checkpoint_format_get_report(raw, &report);

	if (e || memcmp(&report.folder, r->c.folder, sizeof(report.folder)) != 0)
		return e == ERR_VERSION ? ERR_OK : fail(ERR_MALFORMED);
	if (roster_role(r->c.roster, &report.device) == ROLE_NONE) {
		from->checkpoint.dropped_at = roster_records(r->c.roster);
		return ERR_OK;
	}
	if (report.serial <= reports_of(r, &report.device)->serial)
		return ERR_OK;
	if (!checkpoint_format_is_signed(raw, &report.device))
		return fail(ERR_FORGED);
	if (is_own(r, &report.device) && r->echoes++ >= ECHOES_MAX)
		return ERR_OK;
	return keep(r, raw, from->session, true);
}

enum err reports_on_message(struct reports *r, struct step *s, struct peer *from,
			    const struct checkpoint_message *m)
{
	enum err e = ERR_OK;

	if (m->kind == CHECKPOINT_INDEX) {
		from->checkpoint.has_index = true;
		return send_reports(r, s, from, &m->bytes);
	}
	for (size_t at = 0; at < m->bytes.len && !e; at += CHECKPOINT_REPORT_BYTES)
		e = take(r, from, (struct bytes){m->bytes.at + at, CHECKPOINT_REPORT_BYTES});
	r->changes += !r->has_heard;
	r->has_heard = true;
	return e;
}

static enum err serve(struct reports *r, struct step *s, struct peer *p)
{
	struct peer_checkpoint *state = &p->checkpoint;

	/* A report can overtake the admission of its device. */
	if (!state->is_greeted ||
	    (state->dropped_at && state->dropped_at != roster_records(r->c.roster))) {
		state->is_greeted = true;
		state->dropped_at = 0;
		const enum err e = send_index(r, s, p);

		if (e)
			return e;
	}
	return state->has_index && state->sent != r->changes ? send_reports(r, s, p, NULL) : ERR_OK;
}

enum err reports_pump(struct reports *r, struct step *s)
{
	for (uint32_t k = 0; k < spread_count(r->c.spread); k++) {
		struct peer *p = spread_at(r->c.spread, k);
		const enum err e = reports_listens(p) ? serve(r, s, p) : ERR_OK;

		if (e)
			return e;
	}
	return ERR_OK;
}
