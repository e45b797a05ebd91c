// SPDX-License-Identifier: MIT
/*
 * node.c - construction, replay and the step of the core: see node.h
 *
 * A step calls the event's handler (node_events.c) and then finish(), which reports changes,
 * publishes bundles, updates peers and requests blocks.
 *
 * I1  every change of a row is either written into the journal by the same step or derived from
 *     what is (the clock of STATE_CLOCK is derived too), but for rows of history that their
 *     time lets go, which a rebuild brings back until the next sweep
 * I2  every change of the visible tree is reported, with the event that caused it
 */
#include "replica/content/barrier.h"
#include "replica/content/follow.h"
#include "replica/node_base.h"
#include "replica/node_collect.h"
#include "replica/node_events.h"
#include "replica/node_floor_start.h"
#include "replica/node_git.h"
#include "replica/node_guard.h"
#include "replica/node_helpers.h"
#include "replica/node_impl.h"
#include "replica/node_lists.h"
#include "replica/node_manifest.h"
#include "replica/node_parts.h"
#include "replica/node_rebuild.h"
#include "replica/tree/view/thin.h"

/* ---- hooks ---- */

static void on_settled(void *arg, struct step *s, struct waiter w, const struct hash *name,
		       enum err err)
{
	struct node *n = arg;

	if (err == ERR_UNREACHABLE && node_dial_on_unreachable(n, w))
		return;
	if (w.kind == WAITER_READ)
		reads_settled(n->reads, s, w.id, err);
	else if (w.kind == WAITER_PEER)
		relay_settled(n->relay, s, w.id, name, n->cache.relayed);
	else if (w.kind == WAITER_FOLLOW)
		follow_settled(n->content, s, w.id, err);
	else if (w.kind == WAITER_DUTY)
		node_keep_settled(n, s, w.id, err);
	else if (w.kind == WAITER_WORK)
		content_settled(n->content, s, w.id, err);
}

/* ---- life ---- */

static bool build(struct node *n)
{
	const struct fetch_hooks fetch = {n, on_settled};

	n->roster = roster_new(n->kv, &n->config.folder,
			       n->config.reader ? n->config.reader : &n->config.device);
	n->brake = brake_new(n->kv, &n->config.brake);
	if (!node_tree_init(n))
		return false;
	n->fetch = fetch_new(&fetch);
	n->notes.kv = n->kv;
	const struct content_config content = {
		n->kv, n->view, n->outbox, n->fetch, n->config.device_name, node_tree_changed, n};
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
	n->roster_sync = (struct roster_sync){.roster = n->roster,
					      .spread = n->spread,
					      .uses_heads = n->config.rules & RULE_LARGE_ROSTER};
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
	n->lists = node_lists_new(n);
	return n->roster && n->reads && n->stable && n->brake && n->supply && n->relay &&
	       n->lists && node_keep_build(n) && node_helpers_init(n) && node_guard_init(n) &&
	       node_parts_init(n);
}

struct node *node_new(struct kv *kv, const struct node_config *c)
{
	struct node *n = calloc(1, sizeof(*n));

	if (!n)
		return NULL;
	n->generations = generations_new(kv);
	n->kv = n->generations ? generations_live(n->generations) : NULL;
	n->config = *c;
	n->tidy_due = UINT64_MAX;
	rng_init(&n->rng, c->seed);
	n->git = node_git_new();
	n->collect = node_collect_new(&(struct node_collect_hooks){
		node_tidy_acked, node_keep_class, node_keep_stored, node_base_awaits_editors});
	if (n->kv && n->git && n->collect && build(n))
		return n;
	node_free(n);
	return NULL;
}

void node_free(struct node *n)
{
	if (!n)
		return;
	node_rebuild_close(n);
	node_compact_replay_end(n);
	node_parts_fini(n);
	node_git_free(n->git);
	node_collect_free(n->collect);
	node_lists_free(n->lists);
	vector_unref(n->borrowing.safe);
	vector_unref(n->most_acked);
	node_helpers_free(n->helpers);
	node_keep_fini(n);
	node_guard_fini(n);
	node_dial_fini(&n->dial);
	relay_free(n->relay);
	supply_free(n->supply);
	stable_free(n->stable);
	vector_unref(n->tidy_seen);
	vector_unref(n->let_go);
	spread_free(n->spread);
	reads_free(n->reads);
	ahead_free(n->ahead);
	content_database_free(n->databases);
	content_free(n->content);
	fetch_free(n->fetch);
	node_tree_fini(n);
	brake_free(n->brake);
	roster_free(n->roster);
	node_clock_fini(&n->clock);
	generations_free(n->generations);
	free(n->changes);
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
	wr_u64(&w, (uint64_t)n->dated_ms);
	wr_u8(&w, n->clock.date_flags);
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
		n->dated_ms = (int64_t)rd_u64(&r);
		n->clock.date_flags = rd_u8(&r);
		e = rd_done(&r) ? ERR_OK : fail(ERR_DAMAGED);
	}
	if (e && e != ERR_NOENT)
		return e; /* without its clock it would give out numbers again */
	e = node_accept_load(n);
	if (!e)
		e = node_clock_load(n);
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
		e = node_git_load(n);
	if (!e)
		e = notes_load(&n->notes);
	if (!e)
		e = node_parts_load(n);
	return e ? e : content_load(n->content);
}

/* ---- replay ---- */

static enum err replay_node(struct node *n, struct bytes body)
{
	struct rd r = rd_of(body);
	struct hash name;

	rd_copy(&r, name.b, HASH_LEN);
	return r.bad ? fail(ERR_DAMAGED)
		     : mapping_put_node(n->kv, &name, (struct bytes){r.at, rd_left(&r)});
}

static enum err replay_roster(struct node *n, struct bytes body)
{
	bool fresh;
	const enum err e = roster_add(n->roster, body, &fresh);

	node_refresh_keys(n);
	return e || !fresh ? e : node_keep_roster_record(n, body);
}

static enum err replay_entry(struct node *n, const struct compact_entry *j,
			     const struct bundle_opener *opener)
{
	struct bytes body = j->body;

	if (node_tree_has(j->kind))
		return node_tree_replay(n, j, opener);
	if (node_parts_has(j->kind))
		return node_parts_replay(n, j);
	switch ((uint8_t)j->kind) {
	case J_DRAFT:
	case J_KNOWN:
		return node_compact_replay(n, j);
	case J_CLOCKS:
		return node_clock_replay_expiry(n, body);
	case J_THIN:
		return thin_put_state(n->view, body);
	case J_NODE:
		return replay_node(n, body);
	case J_ROSTER:
		return replay_roster(n, body);
	case J_TOKEN:
		return admit_replay(&n->step, body);
	case J_BRAKE:
		return brake_replay(n->brake, body);
	case J_RELEASED:
		return node_accept_replay_released(n, body);
	case J_GIT:
		return node_git_replay(n, body);
	case J_PIN:
		return node_keep_replay_pin(n, body);
	case J_USED:
		return working_set_replay(n->keep.working_set, body);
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
		return content_replay(n->content, &n->step, (uint8_t)j->kind, body);
	case J_PLAIN: /* node_compact_translate() skips it */
	default:
		return fail(ERR_DAMAGED);
	}
}

static enum err replay_frame(struct node *n, uint64_t at, struct bytes payload,
			     const struct bundle_opener *opener)
{
	struct actions none = {0};
	struct rd r = rd_of(payload);
	enum err e = ERR_OK;

	n->step = (struct step){
		.kv = n->kv, .rng = &n->rng, .acts = &none, .journal_at = at, .replaying = true};
	while (rd_left(&r) && !e) {
		struct compact_entry j;
		e = node_compact_next_entry(&r, at + payload.len, &j);
		if (!e && j.kind == J_SNAPSHOT && at != n->compact.horizon)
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
		e = node_guard_review(n);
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

/* ---- what every step ends with ---- */

/* Return whether the change only turns writes that were already visible here into a version. */
static bool commits_writes(struct node *n, const struct event *ev, const struct change *c)
{
	struct view_attr a;

	if (ev->kind != EV_SEALED && ev->kind != EV_RELEASE) /* an empty file is sealed at once */
		return false;
	if (c->kind == CHANGE_ENTRY || !inode_equal(c->inode, n->sealing))
		return false;
	if (c->kind != CHANGE_DATA)
		return true; /* size and time were those of the writes */
	return (ev->kind == EV_RELEASE || n->sealing_shown) && !view_stat(n->view, c->inode, &a) &&
	       log_is_own(n->log, a.version.inc, &n->config.device.pub);
}

static enum err report_changes(struct node *n, const struct event *ev)
{
	enum err e = n->changes_lost ? fail(ERR_NOMEM) : ERR_OK;

	for (uint32_t k = 0; k < n->changes_count && !e; k++) {
		struct change c = n->changes[k];
		bool news = true;
		if (c.kind == CHANGE_DATA) {
			follow_changed(n->content, &n->step, c.inode);
			e = content_changed(n->content, &n->step, c.inode, &news);
		}
		if (e || !news)
			continue;
		c.cause = ev;
		c.commits_writes = commits_writes(n, ev, &c);
		struct action *a = step_act(&n->step, ACT_NOTIFY);
		if (a)
			a->notify = c;
	}
	n->changes_count = 0;
	n->changes_lost = false;
	return e;
}

static enum err publish(struct node *n)
{
	struct outbox_policy p = {.listening = spread_listening(n->spread),
				  .unacked = spread_unacked(n->spread),
				  .all = n->cut_all,
				  .device = n->config.device.pub,
				  .folder = n->config.folder};

	if (!write_state_is_active(&n->write) || n->unsettled)
		return ERR_OK; /* a bundle under way would hold up the tree made again */
	p.all |= n->own_limited || roster_role(n->roster, &p.device) == ROLE_NONE;
	node_accept_head(n, &p.roster);
	p.epoch = n->epoch;
	n->cut_all = n->cut_all && !node_idle(n); /* all that was asked for has left */
	const enum err e = barrier_oldest(n->content, n->now, &p.barrier);
	return e ? e : outbox_publish(n->outbox, &n->step, &p);
}

static enum err finish(struct node *n, const struct event *ev)
{
	enum err e = content_removed(n->content, &n->step);
	const enum err noted = node_git_note(n);

	if (!e)
		e = node_local_finish(n, ev, node_events_writes(ev));
	if (!e)
		e = report_changes(n, ev);
	if (!e)
		e = noted ? noted : node_git_repair(n, ev);
	if (!e) /* those of the repair */
		e = report_changes(n, ev);
	if (!e)
		e = node_clock_end_step(n, ev, node_events_writes(ev));
	if (!e)
		e = roster_sync_pump(&n->roster_sync, &n->step);
	if (!e)
		e = node_cards_end_step(n);
	if (!e)
		e = spread_pump(n->spread, &n->step);
	if (!e)
		e = node_accept_go_on(n, node_events_writes(ev));
	if (!e)
		e = publish(n);
	if (node_contact_end_step(n, ev))
		node_cache_keepers_changed(n);
	node_cache_end_step(n);
	if (!e)
		e = node_cache_save(n);
	if (!e)
		e = relay_pump(n->relay, &n->step);
	if (!e)
		e = fetch_pump(n->fetch, &n->step);
	if (!e)
		e = node_dial_end_step(n, ev);
	if (!e)
		e = node_helpers_end_step(n);
	if (!e)
		e = supply_pump(n->supply, &n->step);
	if (!e)
		e = node_lists_end_step(n);
	if (!e)
		e = mirror_pump(&n->mirror, &n->step, node_lists_holds_pages(n));
	if (!e)
		e = node_guard_finish(n, ev);
	if (!e)
		e = node_parts_end_step(n, ev);
	node_tidy_note(n, ev);
	if (!e && n->step.acts->journal.len)
		e = store_clock(n);
	return e ? e : step_sound(&n->step);
}

enum err node_step(struct node *n, struct event *ev, struct actions *a)
{
	n->now = ev->now_usec;
	n->step = (struct step){.kv = n->kv,
				.rng = &n->rng,
				.acts = a,
				.now = ev->now_usec,
				.wall_ms = ev->wall_ms,
				.journal_at = ev->journal_at};
	if (ev->kind == EV_START)
		node_compact_replay_end(n);
	n->keep.is_local_step = ev->kind <= EV_SEALED;
	node_clock_begin_step(n, ev);
	node_contact_begin_step(n, ev);
	node_cache_begin_step(n, ev);
	if (ev->kind == EV_SEALED) {
		n->sealing = content_work_inode(n->content, ev->sealed.work);
		n->sealing_shown = content_work_shown(n->content, ev->sealed.work);
	}
	if (ev->kind == EV_RELEASE)
		n->sealing = content_shown_inode(n->content, ev->file.file);
	enum err left = node_events_writes(ev) ? node_start_over(n) : ERR_OK;
	enum err e = node_events_handle(n, ev);
	enum err e2 = finish(n, ev);
	node_collect_end_step(n, ev);
	node_rebuild_end_step(n);
	return left ? left : e ? e : e2;
}

uint64_t node_deadline(const struct node *n)
{
	uint64_t due = MIN(content_deadline(n->content), reads_deadline(n->reads));

	if (n->waiting_due || n->keys_due || n->rules.due || (n->cuts_due && !n->unsettled) ||
	    (write_state_is_started(&n->write) && node_accept_due(n)))
		return 0;
	due = MIN(due, appends_deadline(&n->appends, n->content));
	due = MIN(due, content_database_deadline(n->databases));
	due = MIN(due, MIN(node_rebuild_due(n), brake_deadline(n->brake)));
	due = MIN(due, MIN(fetch_deadline(n->fetch), outbox_deadline(n->outbox)));
	if (write_state_is_started(&n->write) && n->config.keep_ms)
		due = MIN(due, n->sweep.due_usec);
	due = MIN(due, MIN(node_git_deadline(n), node_lists_deadline(n)));
	due = MIN(due, MIN(node_tidy_deadline(n), supply_deadline(n->supply)));
	due = MIN(due, MIN(relay_deadline(n->relay), node_dial_deadline(n)));
	due = MIN(due, MIN(node_guard_deadline(n), node_collect_deadline(n)));
	due = MIN(due, MIN(roster_sync_deadline(&n->roster_sync), node_cards_deadline(n)));
	due = MIN(due, MIN(node_helpers_deadline(n), node_parts_deadline(n)));
	return MIN(due, MIN(spread_deadline(n->spread), node_keep_deadline(n)));
}
