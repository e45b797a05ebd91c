// SPDX-License-Identifier: MIT
/*
 * scratch.c - see scratch.h
 *
 * The bundles are applied in this device's order of arrival, in two rounds: first those within the
 * seen vector, and then the others.  What is deleted between the rounds, and stays untouched, is
 * dropped at the end.  As in a rebuild, a pass is repeated if it finds a record in two bundles or
 * one id for two records, because that can change the meaning of earlier records.
 */
#include "replica/checkpoint/scratch.h"
#include "replica/oplog/log_pages.h"
#include <stdlib.h>

#define PASSES_MAX 8
#define SLICE_WORK (UINT64_C(4) * VIEW_WORK_MS)
#define SLICE_BUNDLES 128

enum stage { CLEAR, LOAD, APPLY_SEEN, MARK, APPLY_REST, PRUNE, READY };

struct scratch {
	struct scratch_config c;
	uint64_t claim, base;
	enum stage stage;
	uint32_t passes;
	struct view *view;
	struct log *log;
	struct loader loader;
	struct snapshot_cursor at;
	uint64_t arrival; /* the next one of the live log; 0: the round has not begun */
	struct wr hints, raw;
};

/* ---- hooks of the view ---- */

static struct where on_where(void *arg, struct dot dot)
{
	return log_where(((struct scratch *)arg)->log, dot);
}

static bool on_line(void *arg, struct where a, struct where b)
{
	return log_line(((struct scratch *)arg)->log, a, b);
}

static bool on_also(void *arg, struct dot dot, uint32_t k, struct where *ret)
{
	return log_also(((struct scratch *)arg)->log, dot, k, ret);
}

static void on_device(void *arg, uint64_t inc, char name[65])
{
	const struct scratch *s = arg;

	name[0] = '\0';
	if (s->c.device)
		s->c.device(s->c.arg, inc, name);
}

static void on_changed(void *arg, const struct change *c)
{
	(void)arg;
	(void)c;
}

/* ---- life ---- */

struct scratch *scratch_new(const struct scratch_config *c)
{
	struct scratch *s = calloc(1, sizeof(*s));

	if (!s)
		return NULL;
	s->c = *c;
	vector_ref(c->cut);
	vector_ref(c->seen);
	s->claim = generations_claim(c->generations);
	s->base = log_base_number(c->live);
	return s;
}

static void free_tree(struct scratch *s)
{
	log_free(s->log);
	view_free(s->view);
	s->log = NULL;
	s->view = NULL;
}

void scratch_free(struct scratch *s)
{
	if (!s)
		return;
	free_tree(s);
	generations_release(s->c.generations, s->claim);
	vector_unref(s->c.cut);
	vector_unref(s->c.seen);
	wr_fini(&s->hints);
	wr_fini(&s->raw);
	free(s);
}

static bool is_stale(const struct scratch *s)
{
	return !generations_is_held(s->c.generations, s->claim) ||
	       s->base != log_base_number(s->c.live);
}

bool scratch_is_ready(const struct scratch *s)
{
	return s->stage == READY && !is_stale(s);
}

struct view *scratch_view(struct scratch *s)
{
	return s->view;
}

struct log *scratch_log(struct scratch *s)
{
	return s->log;
}

/* ---- stages ---- */

static enum err clear(struct scratch *s)
{
	const struct view_hooks hooks = {.arg = s,
					 .where = on_where,
					 .line = on_line,
					 .device = on_device,
					 .changed = on_changed,
					 .also = on_also};
	struct kv *kv = generations_spare(s->c.generations);

	free_tree(s);
	const enum err e = generations_clear(s->c.generations);

	if (e)
		return e;
	s->view = view_new(kv, &hooks);
	s->log = s->view ? log_new(kv, s->view, s->c.folder) : NULL;
	if (!s->log)
		return fail(ERR_NOMEM);
	snapshot_skip_history(s->view);
	s->loader = (struct loader){.all = s->c.checkpoints,
				    .from = s->c.from,
				    .log = s->log,
				    .view = s->view,
				    .is_blind = s->c.is_blind};
	return ERR_OK;
}

static enum err load(struct scratch *s)
{
	const enum err e = s->c.from ? loader_step(&s->loader) : ERR_OK;

	return e ? e : log_pages_begin_pass(s->log, s->c.live, s->c.cut, wr_view(&s->hints));
}

/* A bundle that does not fit is left out.  The caller notices that from the vector. */
static enum err apply(struct scratch *s, const struct arrival *a, bool with_records)
{
	const struct node_io *io = s->c.io;
	struct actions none = {0};
	struct step step = {
		.kv = generations_spare(s->c.generations), .acts = &none, .replaying = true};
	struct bundle *b;

	wr_reset(&s->raw);
	uint8_t *raw = wr_span(&s->raw, a->len);
	enum err e = raw ? io->read(io->arg, a->at, raw, a->len) : fail(ERR_NOMEM);

	if (!e)
		e = io->open_bundle(io->arg, wr_view(&s->raw), &b);
	if (e)
		return e;
	if (!with_records)
		b->count = 0;
	e = log_replay(s->log, &step, b, a->at, LOG_CAME);
	actions_fini(&none);
	return e == ERR_DAMAGED ? ERR_OK : e;
}

/* Find the next bundle of the live log that is within a vector and not in the scratch log. */
static enum err next_bundle(struct scratch *s, const struct vector *within, struct arrival *ret)
{
	enum err e =
		s->arrival ? ERR_OK : log_first_lacking(s->c.live, log_held(s->log), &s->arrival);

	if (e)
		return e;
	if (s->arrival >= log_arrivals(s->c.live) || vector_covers(log_held(s->log), within))
		return ERR_NODATA;
	e = log_arrival(s->c.live, s->arrival++, ret);
	if (e)
		return e == ERR_NOENT ? fail(ERR_DAMAGED) : e;
	return ret->in.seq <= vector_get(within, ret->in.inc) &&
			       ret->in.seq > vector_get(log_held(s->log), ret->in.inc)
		       ? ERR_OK
		       : ERR_AGAIN;
}

static enum err apply_some(struct scratch *s, const struct vector *within)
{
	const uint64_t until = view_work(s->view) + SLICE_WORK;

	for (uint32_t k = 0; k < SLICE_BUNDLES && view_work(s->view) < until; k++) {
		struct arrival a;
		enum err e = next_bundle(s, within, &a);

		if (!e)
			e = apply(s, &a, true);
		if (e && e != ERR_AGAIN)
			return e == ERR_NODATA ? ERR_OK : e;
	}
	return ERR_AGAIN;
}

static enum err apply_rest(struct scratch *s)
{
	enum err e = apply_some(s, s->c.cut);

	if (e)
		return e;
	e = log_pages_end_pass(s->log, &s->hints);
	if (e == ERR_AGAIN && ++s->passes < PASSES_MAX) {
		s->stage = CLEAR;
		s->arrival = 0;
		return ERR_AGAIN;
	}
	if (!s->c.seen)
		return e == ERR_AGAIN ? ERR_OK : e;
	if (e == ERR_AGAIN || log_unapplied(s->log) || !vector_equal(log_applied(s->log), s->c.cut))
		return fail(ERR_MALFORMED);
	return e;
}

static enum err run_stage(struct scratch *s)
{
	if (s->stage == CLEAR)
		return clear(s);
	if (s->stage == LOAD)
		return load(s);
	if (s->stage == APPLY_REST)
		return s->c.cut ? apply_rest(s) : ERR_OK;
	if (!s->c.seen || !s->c.cut)
		return ERR_OK;
	if (s->stage == APPLY_SEEN)
		return apply_some(s, s->c.seen);
	return s->stage == MARK ? snapshot_mark(s->view, &s->at) : snapshot_prune(s->view, &s->at);
}

enum err scratch_step(struct scratch *s)
{
	if (is_stale(s))
		return ERR_STALE;
	const enum err e = s->stage == READY ? ERR_OK : run_stage(s);

	if (e || s->stage == READY)
		return e;
	s->stage++;
	s->arrival = 0;
	s->at = (struct snapshot_cursor){0};
	return s->stage == READY ? ERR_OK : ERR_AGAIN;
}

enum err scratch_check_rest(struct scratch *s)
{
	for (uint32_t k = 0; k < SLICE_BUNDLES; k++) {
		struct arrival a;
		enum err e = next_bundle(s, log_applied(s->c.live), &a);

		if (e == ERR_AGAIN)
			continue;
		if (!e)
			e = apply(s, &a, false);
		if (e)
			return e == ERR_NODATA ? ERR_OK : e;
		const struct log_inc *i = log_find(s->log, a.in.inc);

		if (!i || i->seq != a.in.seq ||
		    !log_base_has_seen(s->log, s->c.seen, i->inc, i->vec))
			return ERR_EXIST;
	}
	return ERR_AGAIN;
}
