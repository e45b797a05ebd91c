// SPDX-License-Identifier: MIT
/*
 * node_floor.c - see node_floor.h
 *
 * A floor comes about in two ways.  A truncation writes J_FLOOR.  A load first writes a pending
 * J_FLOOR, which only changes the base, and J_LOADED after the rebuild.  Until then a new index
 * starts from the previous floor and repeats the load, so the entries that were written on the old
 * tree are replayed on it.
 *
 * Rows: STATE_FLOOR     -> phase, the other stored members of struct node_floor, offset, the floor
 *       STATE_FLOOR 'h' start of a hash -> journal offset of that page of history
 *       STATE_FLOOR 's' -> nothing; present while a new index has not reached its floor
 *
 * I1  the journal has the floor's checkpoint, all bundles after it, and the history before it
 * I2  no entry that depends on a loaded tree comes before J_LOADED
 * I3  the floor is the oldest adopted checkpoint, and is never after the base
 * I4  a floor replaces only entries before its own
 * I5  a settled tree has all bundles within the floor
 */
#include "replica/parts/floor/node_floor.h"
#include "base/map.h"
#include "replica/checkpoint/checkpoints.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/retention/history_gap.h"
#include "replica/tree/notes.h"
#include "replica/tree/pages/history_pages.h"

#define PAGE_HASH_LEN 16

struct node_floor {
	struct floor floor;
	enum floor_phase phase;
	uint64_t compacted; /* the offset of the last floor that a compaction has completed */
	uint64_t load_from; /* while loading: the next floor's history_from */
	bool load_is_purged; /* while loading: FLOOR_PURGED */
	bool doubts_history; /* node_floor_doubts_history() */
};

static const uint8_t state_key[] = {TABLE_STATE, STATE_FLOOR};
static const uint8_t page_prefix[] = {TABLE_STATE, STATE_FLOOR, 'h'};
static const uint8_t start_key[] = {TABLE_STATE, STATE_FLOOR, 's'};

static void fini(struct node *n)
{
	floor_fini(&n->floor->floor);
}

/* ---- rows ---- */

static enum err node_floor_store(struct node *n)
{
	const struct node_floor *state = n->floor;
	struct wr row = {0};

	wr_u8(&row, (uint8_t)state->phase);
	wr_u64(&row, state->compacted);
	wr_u64(&row, state->load_from);
	wr_u8(&row, state->load_is_purged);
	wr_u8(&row, state->doubts_history);
	wr_u64(&row, state->floor.at);
	if (state->floor.at)
		floor_encode(&row, &state->floor);
	const enum err e =
		row.bad ? fail(ERR_NOMEM) : kv_put(n->kv, BYTES_OF(state_key), wr_view(&row));

	wr_fini(&row);
	return e;
}

enum err node_floor_mark_start(struct node *n, bool is_starting)
{
	return is_starting ? kv_put(n->kv, BYTES_OF(start_key), bytes_text(""))
			   : kv_del(n->kv, BYTES_OF(start_key));
}

enum err node_floor_check_start(struct node *n)
{
	struct bytes row;
	const enum err e = kv_get(n->kv, BYTES_OF(start_key), &row);

	if (e == ERR_NOENT)
		return ERR_OK;
	return e ? e : fail(ERR_DAMAGED);
}

/* Returns ERR_DAMAGED also for an index whose start from the floor was interrupted. */
static enum err node_floor_load(struct node *n)
{
	struct node_floor *state = n->floor;
	struct bytes row;
	enum err e = node_floor_check_start(n);

	if (!e)
		e = kv_get(n->kv, BYTES_OF(state_key), &row);
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	struct rd r = rd_of(row);

	state->phase = (enum floor_phase)rd_u8(&r);
	state->compacted = rd_u64(&r);
	state->load_from = rd_u64(&r);
	state->load_is_purged = rd_u8(&r);
	state->doubts_history = rd_u8(&r);
	const uint64_t at = rd_u64(&r);

	if (r.bad || state->phase > PHASE_LOADED)
		return fail(ERR_DAMAGED);
	return at ? floor_decode(rd_bytes(&r, rd_left(&r)), at, &state->floor) : ERR_OK;
}

/* ---- queries ---- */

uint64_t node_floor_number(const struct node *n)
{
	return n->floor->floor.id.number;
}

const struct floor *node_floor_get(const struct node *n)
{
	return &n->floor->floor;
}

bool node_floor_is_settled(const struct node *n)
{
	return n->floor->phase == PHASE_SETTLED;
}

bool node_floor_wants_compaction(const struct node *n)
{
	return n->floor->compacted < n->floor->floor.at;
}

enum err node_floor_compacted(struct node *n, uint64_t at)
{
	if (at <= n->floor->compacted)
		return ERR_OK;
	n->floor->compacted = at;
	return node_floor_store(n);
}

/* ---- history ---- */

#define START_FORMAT 3 /* the first byte, which differs from every enum page_format */
#define START_LEN (1 + sizeof(int64_t))

static struct step_key page_key(struct bytes sealed)
{
	struct step_key key = {.len = 0};
	struct hash hash;

	hash_blake(sealed, &hash);
	step_key_raw(&key, page_prefix, sizeof(page_prefix));
	step_key_raw(&key, hash.b, PAGE_HASH_LEN);
	return key;
}

static enum err note_page(struct node *n, struct bytes sealed, uint64_t at)
{
	const struct step_key key = page_key(sealed);
	uint8_t value[sizeof(at)];

	bytes_put_u64(value, at);
	return kv_put(n->kv, step_key_view(&key), BYTES_OF(value));
}

static enum err forget_dead_page(void *node, struct bytes key, struct bytes value)
{
	struct node *n = node;
	struct rd r = rd_of(value);

	return rd_u64(&r) < n->floor->floor.history_from ? kv_del(n->kv, key) : ERR_OK;
}

static enum err write_page(struct node *n, struct bytes sealed)
{
	size_t mark;
	struct wr *w = step_entry(&n->step, J_HISTORY, &mark);
	const uint64_t at = n->step.journal_at + w->len;

	wr_bytes(w, sealed);
	step_entry_end(&n->step, mark);
	return note_page(n, sealed, at);
}

/* Encrypted, a page can be copied to a bucket as it is. */
enum err node_floor_write_history(struct node *n, struct bytes page)
{
	uint8_t nonce[SEAL_NONCE];
	struct wr sealed = {0};

	rng_bytes(&n->rng, nonce, sizeof(nonce));
	enum err e = n->config.io.seal(n->config.io.arg, page, nonce, &sealed);

	if (!e)
		e = write_page(n, wr_view(&sealed));
	wr_fini(&sealed);
	return e;
}

enum err node_floor_add_history(struct node *n, struct bytes page)
{
	const enum err e = history_pages_import(n->view, page);

	return e || !page.len ? e : node_floor_write_history(n, page);
}

enum err node_floor_write_history_start(struct node *n, int64_t start_ms)
{
	uint8_t page[START_LEN] = {START_FORMAT};

	bytes_put_u64(page + 1, (uint64_t)start_ms);
	const enum err e = node_floor_write_history(n, BYTES_OF(page));

	return e ? e : notes_set_stated_start(n->kv, start_ms);
}

/* Import the rows of a page, or set *start_ms if it states the start of the history.  A helper
 * cannot read a page, and only keeps it for its bucket. */
static enum err import_page(struct node *n, struct bytes sealed, int64_t *start_ms)
{
	uint8_t *page;
	size_t len;

	if (!node_roster_has_keys(n))
		return ERR_OK;
	enum err e = n->config.io.open(n->config.io.arg, sealed, &page, &len);

	if (e)
		return e == ERR_NOENT || e == ERR_FORGED ? fail(ERR_MALFORMED) : e;
	if (len == START_LEN && page[0] == START_FORMAT)
		*start_ms = (int64_t)MIN(bytes_get_u64(page + 1), (uint64_t)INT64_MAX);
	else
		e = history_pages_import(n->view, (struct bytes){page, len});
	free(page);
	return e;
}

/* The note of erased history is not journaled, so a new index takes it from the stated start.  A
 * start that the gap explains is not noted, because a member may still fill the gap. */
static enum err replay_history_start(struct node *n, int64_t start_ms)
{
	struct notes_history note = {0};
	struct history_gap gap = {.start_ms = 0};
	enum err e = history_gap_get(n->kv, &gap);

	if (!e)
		e = notes_history(n->kv, &note);
	if (e && e != ERR_NOENT)
		return e;
	note.start_ms = start_ms > gap.start_ms ? start_ms : MIN(note.start_ms, start_ms);
	e = notes_set_history(n->kv, &note);
	return e ? e : notes_set_stated_start(n->kv, start_ms);
}

enum err node_floor_replay_history(struct node *n, struct bytes sealed, uint64_t at)
{
	int64_t start_ms = -1; /* J_BACKFILL has its effect on the gap */
	enum err e = import_page(n, sealed, &start_ms);

	if (!e && start_ms >= 0)
		e = replay_history_start(n, start_ms);
	if (e)
		return e == ERR_MALFORMED ? fail(ERR_DAMAGED) : e;
	return note_page(n, sealed, at);
}

enum err node_floor_import_history(struct node *n, struct bytes sealed, int64_t *start_ms)
{
	const struct step_key key = page_key(sealed);
	struct bytes row;
	enum err e = kv_get(n->kv, step_key_view(&key), &row);

	if (e != ERR_NOENT)
		return e ? e : ERR_EXIST;
	e = import_page(n, sealed, start_ms);
	return e ? e : write_page(n, sealed);
}

enum floor_history node_floor_history(const struct node *n)
{
	if (n->floor->phase != PHASE_LOADING)
		return FLOOR_HISTORY_IN_BASE;
	return n->floor->load_is_purged ? FLOOR_HISTORY_NONE : FLOOR_HISTORY_ALL;
}

bool node_floor_doubts_history(const struct node *n)
{
	return n->floor->doubts_history && n->floor->phase != PHASE_LOADING &&
	       node_floor_number(n) < log_base_number(n->log);
}

enum err node_floor_set_doubt(struct node *n, bool doubts)
{
	if (n->floor->doubts_history == doubts)
		return ERR_OK;
	n->floor->doubts_history = doubts;
	return node_floor_store(n);
}

/* ---- which bundles a checkpoint replaces ---- */

static enum err set_entry(struct vector **v, uint64_t inc, uint64_t seq)
{
	if (vector_get(*v, inc) == seq)
		return ERR_OK;
	struct vector *changed = vector_with(*v, inc, seq);

	if (!changed)
		return fail(ERR_NOMEM);
	vector_unref(*v);
	*v = changed;
	return ERR_OK;
}

static enum err find_held(const struct log *log, struct floor *f)
{
	for (uint32_t k = 0; k < log_incs(log); k++) {
		const struct log_inc *i = log_inc_at(log, k);
		const struct where root = floor_root(log, i);
		const uint64_t seq = MAX(vector_get(f->held, root.inc), root.seq + i->seq);
		const enum err e = set_entry(&f->held, root.inc, seq);

		if (e)
			return e;
	}
	return ERR_OK;
}

/* A head does not tell its branch, so a number is dropped only if no branch needs it. */
static enum err find_dropped(const struct log *log, const struct vector *cut, struct floor *f)
{
	f->dropped = vector_ref(f->held);
	for (uint32_t k = 0; k < log_incs(log); k++) {
		const struct log_inc *i = log_inc_at(log, k);
		const struct where root = floor_root(log, i);
		const uint64_t within = vector_get(cut, i->inc);
		const uint64_t seq = MIN(vector_get(f->dropped, root.inc), root.seq + within);
		const enum err e = i->seq > within ? set_entry(&f->dropped, root.inc, seq) : ERR_OK;

		if (e)
			return e;
	}
	return ERR_OK;
}

/* A bundle that does not fit a loaded tree is dead too.  It might seem to fit a later base, which
 * does not tell the branches within its cut apart. */
static enum err find_bundles(const struct log *log, const struct vector *cut, struct floor *f)
{
	if (log_partial(log) || log_fork_pending(log)) { /* the journal may have more branches */
		f->dropped = vector_ref(cut);
		return ERR_OK;
	}
	f->flags |= FLOOR_BOUNDED;
	const enum err e = find_held(log, f);

	return e ? e : find_dropped(log, cut, f);
}

/* ---- branches that the floor's vectors cannot tell apart ---- */

static const struct vector *floor_cut(const struct node *n)
{
	const struct checkpoint *c = checkpoints_find(n->checkpoints, &n->floor->floor.id);

	return c ? c->head.cut : NULL;
}

/* Return the highest number in a head that any branch of a log has within a cut. */
static uint64_t last_within(const struct log *log, const struct vector *cut, uint64_t inc)
{
	uint64_t last = 0;

	for (uint32_t k = 0; k < log_incs(log); k++) {
		const struct log_inc *i = log_inc_at(log, k);
		const struct where root = floor_root(log, i);

		if (root.inc == inc && vector_get(cut, i->inc))
			last = MAX(last, root.seq + vector_get(cut, i->inc));
	}
	return last;
}

/* Return true if a branch has a bundle after the cut with this number, and this tag or none. */
static bool may_follow(struct log *log, const struct vector *cut, struct where head,
		       struct bundle_tag tag)
{
	for (uint32_t k = 0; k < log_incs(log); k++) {
		const struct log_inc *i = log_inc_at(log, k);
		const struct where root = floor_root(log, i), in = {i->inc, head.seq - root.seq};

		if (root.inc != head.inc || head.seq <= root.seq + vector_get(cut, i->inc) ||
		    in.seq > i->seq)
			continue;
		const struct bundle_tag held = log_tag(log, in);

		if (bundle_tag_none(&held) || memcmp(&held, &tag, sizeof(tag)) == 0)
			return true;
	}
	return false;
}

/* Return true if the log counts all bundles that a new index needs after the floor. */
static bool is_log_complete(const struct node *n)
{
	const enum floor_phase phase = n->floor->phase;

	return (phase == PHASE_SETTLED || phase == PHASE_TRUNCATED) && !log_base_is_ahead(n->log) &&
	       !log_partial(n->log) && !log_fork_pending(n->log);
}

bool node_floor_replaces_branch(struct node *n, enum journal_kind kind, struct bytes body,
				uint64_t at)
{
	struct bundle_head head;
	struct hash hash;

	if ((kind != J_PUBLISHED && kind != J_BUNDLE && kind != J_HELD) ||
	    at >= n->floor->floor.at || !log_forks(n->log) || !is_log_complete(n) ||
	    bundle_decode(body, &head))
		return false;
	const struct where in = {head.inc, head.seq};
	const struct vector *cut = floor_cut(n);

	bundle_head_fini(&head);
	if (in.seq > last_within(n->log, cut, in.inc))
		return false;
	bundle_hash(body, &hash);
	return !may_follow(n->log, cut, in, bundle_tag_of(&hash));
}

bool node_floor_spares_branch(const struct node *n)
{
	const struct vector *cut = log_forks(n->log) ? floor_cut(n) : NULL;

	for (uint32_t k = 0; cut && k < log_incs(n->log); k++) {
		const struct log_inc *i = log_inc_at(n->log, k);

		if (!i->trunk.inc)
			continue;
		const struct where root = floor_root(n->log, i);
		const struct where next = {i->inc, vector_get(cut, i->inc) + 1};
		const uint64_t last = last_within(n->log, cut, root.inc);

		if (last <= vector_get(n->floor->floor.dropped, root.inc))
			continue;
		/* The log forgets the tags of the bundles within the base. */
		if (!is_log_complete(n) ||
		    (root.seq + next.seq <= last && log_base_has(n->log, next)))
			return true;
	}
	return false;
}

/* ---- moving the floor ---- */

enum err node_floor_set(struct node *n, struct floor *take, enum floor_phase phase)
{
	struct node_floor *state = n->floor;
	const struct floor floor = *take;

	*take = (struct floor){0};
	floor_fini(&state->floor);
	state->floor = floor;
	state->phase = phase;
	for (struct checkpoint *c; (c = checkpoints_at(n->checkpoints, 0)) &&
				   checkpoint_format_compare(&c->id, &floor.id) < 0;) {
		const enum err e = checkpoints_drop(n->checkpoints, c);

		if (e)
			return e;
	}
	const enum err e = kv_each(n->kv, BYTES_OF(page_prefix), forget_dead_page, n);

	return e ? e : node_floor_store(n);
}

void node_floor_expect(struct node *n, const struct floor *take)
{
	floor_fini(&n->floor->floor);
	n->floor->floor = *take;
}

enum err node_floor_reach(struct node *n)
{
	struct floor floor = n->floor->floor;

	n->floor->floor = (struct floor){0};
	return node_floor_set(n, &floor, PHASE_SETTLED);
}

enum err node_floor_begin_load(struct node *n, const struct floor *pending)
{
	n->floor->phase = PHASE_LOADING;
	n->floor->load_from = pending->history_from;
	n->floor->load_is_purged = pending->flags & FLOOR_PURGED;
	return node_floor_store(n);
}

/* Let the floor replace the entries whose state is of no further use. */
static void end_unused_state(struct node *n, struct floor *f)
{
	const struct floor *old = &n->floor->floor;
	const bool has_changes = outbox_count(n->outbox) || content_works(n->content);

	f->lives_from = has_changes ? old->lives_from : f->at;
	f->brakes_from = brake_count(n->brake) ? old->brakes_from : f->at;
	if (!has_changes)
		log_end_life(n->log);
}

enum err node_floor_write(struct node *n, enum journal_kind kind, const struct checkpoint_id *id,
			  uint64_t history_from)
{
	const struct checkpoint *c = checkpoints_find(n->checkpoints, id);
	struct floor f = {.id = *id, .date_ms = c->date_ms, .history_from = history_from};
	const enum err e = find_bundles(n->log, c->head.cut, &f);
	size_t mark;

	if (e) {
		floor_fini(&f);
		return e;
	}
	struct wr *w = step_entry(&n->step, kind, &mark);

	f.at = n->step.journal_at + w->len;
	outbox_clock(n->outbox, &f.op, &f.t);
	end_unused_state(n, &f);
	floor_encode(w, &f);
	step_entry_end(&n->step, mark);
	return node_floor_set(n, &f, kind == J_FLOOR ? PHASE_TRUNCATED : PHASE_SETTLED);
}

/* ---- the end of a load ---- */

/* This runs when a rebuilt tree has become the live one.  It writes nothing to the journal. */
static enum err node_floor_rebuilt(struct node *n)
{
	struct node_floor *state = n->floor;

	if (state->phase == PHASE_SETTLED || state->phase == PHASE_LOADED ||
	    log_base_is_ahead(n->log) || (state->phase == PHASE_TRUNCATED && log_stray(n->log)))
		return ERR_OK;
	state->phase = state->phase == PHASE_LOADING && log_base_number(n->log) ? PHASE_LOADED
										: PHASE_SETTLED;
	for (uint32_t k = 0; k < log_incs(n->log); k++)
		outbox_saw(n->outbox, log_inc_at(n->log, k)->most_t);
	return node_floor_store(n);
}

bool node_floor_is_loaded(const struct node *n)
{
	return n->floor->phase == PHASE_LOADED;
}

/* Return true if the bundle from which the guard holds a log is still held and not applied. */
static bool is_undecided(const struct log *log, const struct braked *hold)
{
	struct where in = {hold->inc, hold->from};

	while (log_renamed(log, &in))
		;
	return !log_base_has(log, in) && vector_get(log_held(log), in.inc) >= in.seq;
}

/* Nobody can decide about bundles that a load has made final, or has dropped. */
static enum err release_decided(struct node *n)
{
	enum err e = ERR_OK;

	for (uint32_t k = brake_count(n->brake); k-- > 0 && !e;)
		if (!is_undecided(n->log, brake_at(n->brake, k)))
			e = brake_release(n->brake, &n->step, brake_at(n->brake, k)->inc);
	return e;
}

enum err node_floor_end_load(struct node *n)
{
	const struct checkpoint *c, *base = NULL;

	for (size_t k = 0; (c = checkpoints_at(n->checkpoints, k)); k++)
		if (c->is_adopted && c->id.number == log_base_number(n->log))
			base = c;
	if (!base)
		return fail(ERR_DAMAGED);
	const enum err e = node_floor_write(n, J_LOADED, &base->id, n->floor->load_from);

	return e ? e : release_decided(n);
}

static void check(struct node *n)
{
	const struct floor *f = &n->floor->floor;
	const struct checkpoint *c = checkpoints_find(n->checkpoints, &f->id), *older;

	assert(f->at ? c && c->is_adopted && c->stored == c->parts : !f->id.number); /* I1 */
	assert(f->id.number <= log_base_number(n->log)); /* I3 */
	for (size_t k = 0; c && (older = checkpoints_at(n->checkpoints, k)) && older != c; k++)
		assert(!older->is_adopted);
	assert(f->history_from <= f->at && f->lives_from <= f->at &&
	       f->brakes_from <= f->at); /* I4 */
	assert(n->floor->compacted <= f->at);
	if (c && n->floor->phase == PHASE_SETTLED && !log_stray(n->log)) /* I5 */
		assert(vector_covers(log_applied(n->log), c->head.cut));
}

const struct part node_floor_part = {
	PART_STATE(floor), .fini = fini, .load = node_floor_load, .rebuilt = node_floor_rebuilt,
	.check = check,
};
