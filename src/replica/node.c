// SPDX-License-Identifier: MIT
/*
 * node.c - construction, replay and the step of the core: see node.h
 *
 * A step calls the event's handler (node_events.c) and then the hooks of the parts (node_parts.c),
 * which report changes, publish bundles, update peers and request blocks.
 *
 * I1  every change of a row is either written into the journal by the same step or derived from
 *     what is (the clock of STATE_CLOCK is derived too), but for rows of history that their
 *     time lets go, which a rebuild brings back until the next sweep
 * I2  every change of the visible tree is reported, with the event that caused it
 */
#include "replica/checkpoint/checkpoints.h"
#include "replica/node_events.h"
#include "replica/node_impl.h"
#include "replica/node_parts.h"
#include "replica/parts/accept/node_guard.h"
#include "replica/parts/gc/node_manifest.h"
#include "replica/parts/replay/node_floor_start.h"
#include "replica/parts/replay/node_tree.h"

/* ---- life ---- */

static bool build(struct node *n)
{
	const struct fetch_hooks fetch = {n, node_pieces_settled};

	n->roster = roster_new(n->kv, &n->config.folder,
			       n->config.reader ? n->config.reader : &n->config.device);
	n->brake = brake_new(n->kv, &n->config.brake);
	n->tree = node_tree_new(n, n->kv, &n->step);
	if (!n->tree)
		return false;
	n->view = n->tree->view;
	n->log = n->tree->log;
	n->outbox = n->tree->outbox;
	n->fetch = fetch_new(&fetch);
	const struct content_config content = {
		n->kv,  n->view, n->outbox, n->fetch, n->config.device_name, tree_state_changed,
		n->tree};
	n->content = n->fetch ? content_new(&content) : NULL;
	n->databases = n->content ? content_database_new(n->content) : NULL;
	n->ahead = n->fetch ? ahead_new(n->kv, n->view, n->fetch) : NULL;
	n->reads = n->databases && n->ahead
			   ? reads_new(n->content, n->fetch, n->ahead, n->config.read_timeout_ms)
			   : NULL;
	if (n->content)
		content_set_base_hook(n->content, node_absent_spares_base, n);
	if (n->reads)
		reads_names(n->reads, n->view, node_keep_is_damaged, n);
	n->spread = n->roster ? spread_new(n->log, n->roster) : NULL;
	const struct stable_config stable = {n->kv,
					     n->log,
					     n->roster,
					     n->spread,
					     n->config.folder,
					     &n->config.device,
					     n->config.has_bucket};
	n->stable = n->spread ? stable_new(&stable) : NULL;
	n->supply = supply_new(n->kv, n->spread);
	n->relay = relay_new(&(struct relay_config){n->kv, n->roster, n->spread, n->fetch,
						    n->supply, &n->config.device.pub});
	n->mirror =
		(struct mirror){n->kv, n->roster, n->spread, n->fetch, &n->config.device.pub, NULL};
	n->checkpoints = checkpoints_new(n->kv, &n->config.io);
	return n->roster && n->reads && n->stable && n->brake && n->supply && n->relay &&
	       n->checkpoints && part_init_all(n);
}

struct node *node_new(struct kv *kv, const struct node_config *c)
{
	struct node *n = calloc(1, sizeof(*n));

	if (!n)
		return NULL;
	n->generations = generations_new(kv);
	n->kv = n->generations ? generations_live(n->generations) : NULL;
	n->config = *c;
	n->parts = node_parts;
	n->up = &node_parts_upcalls;
	rng_init(&n->rng, c->seed);
	if (n->kv && build(n))
		return n;
	node_free(n);
	return NULL;
}

void node_free(struct node *n)
{
	if (!n)
		return;
	part_fini_all(n);
	checkpoints_free(n->checkpoints);
	relay_free(n->relay);
	supply_free(n->supply);
	stable_free(n->stable);
	spread_free(n->spread);
	reads_free(n->reads);
	ahead_free(n->ahead);
	content_database_free(n->databases);
	content_free(n->content);
	fetch_free(n->fetch);
	node_tree_free(n->tree);
	brake_free(n->brake);
	roster_free(n->roster);
	generations_free(n->generations);
	explicit_bzero(n, sizeof(*n));
	free(n);
}

static void write_entry(struct wr *journal, enum journal_kind kind, struct bytes body)
{
	wr_u8(journal, (uint8_t)kind);
	wr_u32(journal, (uint32_t)body.len);
	wr_bytes(journal, body);
}

enum err node_found(struct node_config *c, struct bytes folder_name, int64_t wall_ms,
		    struct wr *journal)
{
	struct rng rng;
	struct admit_seed seed = {&rng, wall_ms};
	struct admit_founding f = {0};

	rng_init(&rng, c->seed);
	enum err e = admit_found(&c->device, bytes_text(c->device_name), folder_name, &seed, &f);
	if (!e) {
		c->folder = f.folder;
		write_entry(journal, J_ROSTER, wr_view(&f.record));
		write_entry(journal, J_ROSTER, wr_view(&f.keys));
		e = journal->bad ? fail(ERR_NOMEM) : ERR_OK;
	}
	wr_fini(&f.record);
	wr_fini(&f.keys);
	return e;
}

/* The clock and the current incarnation: rows STATE_CLOCK. */
static void clock_key(struct step_key *k)
{
	step_key_init(k, TABLE_STATE);
	step_key_u8(k, STATE_CLOCK);
}

static enum err store_clock(struct node *n)
{
	struct step_key k;
	uint8_t value[41];
	struct wr w = {.at = value, .room = sizeof(value)};
	uint64_t op, t;

	outbox_clock(n->outbox, &op, &t);
	wr_u64(&w, op);
	wr_u64(&w, t);
	wr_u64(&w, log_current(n->log));
	wr_u64(&w, log_life(n->log));
	wr_u64(&w, (uint64_t)n->tree->dates.ms);
	wr_u8(&w, n->tree->dates.flags);
	clock_key(&k);
	return kv_put(n->kv, step_key_view(&k), wr_view(&w));
}

/* Return true if the stored tree may lack the unpublished records.  Only log_settled() finds out
 * whether the own incarnation follows bundles that are not accepted. */
static bool may_hide_own_records(struct node *n)
{
	return outbox_count(n->outbox) && (!log_settled(n->log) || log_own_limited(n->log));
}

enum err node_load(struct node *n)
{
	struct step_key k;
	struct bytes value;
	uint64_t op = 1, t = 0, current = 0, life = 0;

	clock_key(&k);
	enum err e = kv_get(n->kv, step_key_view(&k), &value);
	if (!e) {
		struct rd r = rd_of(value);
		op = rd_u64(&r);
		t = rd_u64(&r);
		current = rd_u64(&r);
		life = rd_u64(&r);
		const struct bytes date = rd_bytes(&r, sizeof(int64_t) + 1); /* as in J_DATE */
		e = rd_done(&r) ? node_clock_replay_date(n->tree, date) : fail(ERR_DAMAGED);
	}
	if (e && e != ERR_NOENT)
		return e; /* without its clock it would give out numbers again */
	e = node_accept_load(n);
	if (!e)
		e = brake_load(n->brake);
	if (!e)
		e = roster_load(n->roster);
	if (e)
		return e;
	node_refresh_keys(n);
	e = stable_load(n->stable);
	if (!e)
		e = log_load(n->log, current, life);
	outbox_set_clock(n->outbox, op, t);
	if (!e)
		e = outbox_load(n->outbox);
	if (!e && may_hide_own_records(n))
		log_unsettle(n->log); /* the rest of the journal may get them accepted */
	if (!e)
		e = checkpoints_load(n->checkpoints);
	if (!e)
		e = part_load_all(n);
	return e ? e : content_load(n->content);
}

/* ---- replay ---- */

static enum err replay_entry(struct node *n, const struct compact_entry *j,
			     const struct bundle_opener *opener)
{
	const struct part *owner;

	if (node_tree_has(j->kind))
		return node_tree_replay(n->tree, j, opener);
	switch ((uint8_t)j->kind) {
	case J_WORK:
	case J_WRITE:
	case J_TRUNCATE:
	case J_TOUCH:
	case J_CUT:
	case J_SEALED:
	case J_DISCARD:
	case J_BESIDE:
	case J_COPY:
	case J_PIECES:
	case J_UNCUT:
	case J_SIDECAR:
	case J_HOLD:
	case J_STAGED:
	case J_IMAGE:
	case J_CLOSED:
		return content_replay(n->content, &n->step, (uint8_t)j->kind, j->body);
	case J_PLAIN: /* node_compact_translate() skips it */
	default:
		owner = part_of_entry(n, j->kind);
		return owner ? owner->replay(n, j) : fail(ERR_DAMAGED);
	}
}

static enum err replay_frame(struct node *n, uint64_t at, struct bytes payload,
			     const struct bundle_opener *opener)
{
	struct actions none = {0};
	struct rd r = rd_of(payload);
	enum err e = ERR_OK;

	core_begin_step(n, &none, true);
	n->step.journal_at = at;
	while (rd_left(&r) && !e) {
		struct compact_entry j;
		e = node_compact_next_entry(&r, at + payload.len, &j);
		if (!e && j.kind == J_SNAPSHOT && at != node_compact_horizon(n))
			break; /* it repeats what the earlier entries have said */
		if (!e)
			e = node_compact_translate(n, &j);
		if (!e)
			e = node_floor_start_translate(n, &j);
		if (e == ERR_NOENT)
			e = ERR_OK;
		else if (!e && !(e = node_compact_match(n, &j)))
			e = replay_entry(n, &j, opener);
	}
	if (!e)
		e = node_guard_review(n->tree);
	actions_fini(&none);
	return e;
}

enum err node_replay(struct node *n, uint64_t at, struct bytes payload,
		     enum err (*open)(void *arg, struct bytes raw, struct bundle **ret), void *arg)
{
	enum err e = replay_frame(n, at, payload, &(struct bundle_opener){open, arg});

	if (node_idle(n))
		(void)log_own_done(n->log);
	return e ? e : store_clock(n);
}

enum err node_replay_piece(struct node *n, const struct hash *name, uint8_t kind, uint64_t addr,
			   uint32_t stored)
{
	const enum err e = kind == SEAL_NODE ? node_manifest_replayed(n, name) : ERR_OK;

	return e ? e : mapping_put_piece(n->kv, name, kind, addr, stored);
}

/* ---- the step ---- */

static enum err finish(struct node *n, const struct event *ev)
{
	enum err e = part_end_step_all(n, ev);

	if (!e && n->step.acts->journal.len)
		e = store_clock(n);
	return e ? e : step_sound(&n->step);
}

enum err node_step(struct node *n, struct event *ev, struct actions *a)
{
	core_begin_step(n, a, false);
	n->now = n->step.now = ev->now_usec;
	n->step.journal_at = ev->journal_at;
	n->may_journal = node_events_writes(ev);
	part_begin_step_all(n, ev);
	enum err left = n->may_journal ? node_start_over(n) : ERR_OK;
	enum err e = node_events_handle(n, ev);
	enum err e2 = finish(n, ev);
	return left ? left : e ? e : e2;
}
