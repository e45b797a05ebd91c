// SPDX-License-Identifier: MIT
/*
 * simnode.c - see simnode.h
 *
 * What folder/host is in the daemon: a step's journal is appended before anything of the step is
 * seen; each action that takes time comes back as a timer.
 *
 * A crash strikes at one step, before its journal is appended or when some of its actions have been
 * carried out.  Whoever called the step goes on unknowing to the end of the event, with a node that
 * nobody hears any more: no journal, no actions, nothing acknowledged (dying).
 */
#include "simnode.h"
#include "aging.h"
#include "checkpointing.h"
#include "commands.h"
#include "compacting.h"
#include "dates.h"
#include "deaths.h"
#include "drafts.h"
#include "file_states.h"
#include "ignoring.h"
#include "keeping.h"
#include "liar.h"
#include "losing.h"
#include "needed.h"
#include "oracle.h"
#include "purging.h"
#include "rebuilding.h"
#include "replica/node_impl.h"
#include "replica/parts/replay/node_compact.h"
#include "replica/parts/replay/node_floor_start.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/view_impl.h"
#include "returning.h"
#include "roaming.h"
#include "simfile.h"
#include "simio.h"
#include "simnet.h"
#include "simpatch.h"
#include "simpool.h"
#include "theft.h"
#include "thinning.h"
#include "timing.h"
#include "tree.h"
#include <stdlib.h>

#define WALL_MS_START INT64_C(1793000000000)
#define TICKS_MAX 20000 /* of one node, while no time passes */
#define ROOM_LEFT (64u << 10) /* what removals still find on a full disk */

/* ---- steps ---- */

/* Errors that say the node itself, or an honest peer, went wrong. */
static bool grave(const struct event *ev, enum err e)
{
	if (e == ERR_NOMEM || e == ERR_IO || e == ERR_DAMAGED)
		return true;
	return ev->kind >= EV_SEALED && (e == ERR_MALFORMED || e == ERR_FORGED);
}

void simnode_wake(struct simnode *n)
{
	uint64_t due = node_deadline(n->node), now = n->w->now;

	if (due == UINT64_MAX || due >= n->tick_at)
		return;
	due = MAX(due, n->tick_rest);
	struct timer *t = world_timer_of(n, TIMER_TICK, due > now ? due - now : 0);
	n->tick_at = t->at;
}

static void trace_action(struct world *w, const struct action *a)
{
	world_trace_u64(w, a->kind);
	switch (a->kind) {
	case ACT_SEAL:
		world_trace_u64(w, a->seal.work);
		break;
	case ACT_BUNDLE:
		world_trace(w, a->bundle.body, a->bundle.len);
		break;
	case ACT_SEND:
		world_trace(w, a->send.message, a->send.len);
		break;
	case ACT_SEND_BUNDLE:
	case ACT_SEND_PIECE:
	case ACT_FREE:
		world_trace_u64(w, a->stored.addr);
		break;
	case ACT_READ_AGAIN:
		world_trace_u64(w, a->read.tag);
		break;
	case ACT_NOTIFY:
		world_trace_u64(w, ids_ino(a->notify.inode));
		world_trace(w, a->notify.name, a->notify.name_len);
		break;
	case ACT_REPORT:
		world_trace(w, a->report.text, strlen(a->report.text));
		break;
	case ACT_NEW_DATA:
	case ACT_JUDGE_FILL:
	case ACT_DROP:
	case ACT_KEEP:
	case ACT_JOINED:
	case ACT_REFUSED:
		break;
	}
}

/* What was stored, unless the disk gives other bytes. */
static void send_rotting(struct simnode *n, const struct action *a, struct blob *take)
{
	struct simmsg out = {take, a->kind == ACT_SEND_PIECE && !a->stored.urgent, false};

	if (n->rot_sends) {
		n->rot_sends--;
		out.rotten = true;
		out.take = blob_own(take);
		out.take->at[1 + world_below(n->w, a->stored.len)] ^=
			(uint8_t)(1u << world_below(n->w, 8));
	}
	out.rotten |= a->kind == ACT_SEND_PIECE && n->rotten.len;
	simnet_send(n, a->stored.peer, &out);
}

static void send_bundle(struct simnode *n, const struct action *a)
{
	const uint8_t *from = compacting_find(&n->disk, a->stored.addr, a->stored.len);
	uint8_t *m = malloc(1 + (size_t)a->stored.len);

	assert(m);
	if (!from) {
		world_fail(n->w, "node %u: sends bytes that its disk does not hold", n->no);
		free(m);
		return;
	}
	if (!n->w->p->unsynced)
		simdisk_sync_journal(&n->disk); /* what was sent is never made again */
	m[0] = WIRE_BUNDLE;
	memcpy(m + 1, from, a->stored.len);
	send_rotting(n, a, blob_take(m, 1 + (size_t)a->stored.len));
}

static void send_piece(struct simnode *n, const struct action *a)
{
	const struct simpiece *p = simdisk_piece(&n->disk, a->stored.addr);

	if (!p || p->len != a->stored.len) {
		world_fail(n->w, "node %u: sends a piece that its disk does not hold", n->no);
		return;
	}
	struct blob *patch = a->stored.bases.count ? simpatch_make(n, a, simdisk_sealed(p)) : NULL;

	if (patch)
		simnet_send(n, a->stored.peer, &(struct simmsg){.take = patch, .bulk = true});
	else
		send_rotting(n, a, blob_ref(p->message));
}

static void seal_bundle(struct simnode *n, const struct action *a)
{
	size_t len;
	uint8_t *raw = simpool_bundle(n, a, &len);

	if (!raw)
		return;
	struct timer *t = world_timer_of(n, TIMER_BUNDLE, 50 + world_below(n->w, 2000));
	t->a = a->bundle.head.seq;
	t->bytes = raw;
	t->len = len;
}

/* Among honest devices nobody writes about what others do not know, or know no more. */
static void reports(struct simnode *n, const char *text)
{
	unsigned long long inc, seq;

	world_say(n->w, "node %u reports: %s", n->no, text);
	if (n->liar)
		return;
	if (strstr(text, "alert: mass change"))
		needed_alert_arose(n);
	bool skipped = strstr(text, "refer to files that do not exist") != NULL;
	if (skipped && sscanf(text, "%*[^(](batch %llx.%llu", &inc, &seq) != 2)
		world_fail(n->w, "node %u: does not say of which bundle it skips records", n->no);
	else if (skipped && !plan_lies(n->w->p) && oracle_honest(n->w, inc))
		returning_skipped(n, inc, seq);
	/* Only a restored, returning or still joining device writes below the stable line. */
	if (strstr(text, "deleted long ago") && !plan_lies(n->w->p) &&
	    !plan_has(n->w->p, ITEM_RESTORE, ITEM_RESTORE) &&
	    !plan_has(n->w->p, ITEM_USURP, ITEM_USURP) && /* The owner brings its victims back. */
	    !plan_has(n->w->p, ITEM_DISMISS, ITEM_DISMISS) && !oracle_joiner_wrote_early(n->w))
		world_fail(n->w, "node %u: forgot too early", n->no);
}

/* A device may be refused if it was removed, or if it lacks a rule that the history depends on. */
static void refused(struct simnode *n, const struct action *a)
{
	world_say(n->w, "node %u is refused: %s", n->no, a->refused.text);
	if (n->removed && (n->config.rules || !n->returning)) {
		n->returning = false;
		return;
	}
	const bool has_base = n->w->counts[COUNT_ADOPTED] || n->w->counts[COUNT_LOADED];

	if (n->config.rules || !(n->w->inviter_had_disputes || has_base))
		world_fail(n->w, "node %u: was refused: %s", n->no, a->refused.text);
	(void)world_timer_of(n, TIMER_UPGRADE, world_about(n->w, SIM_SECOND));
}

static void carry(struct simnode *n, struct action *a)
{
	struct timer *t;

	switch (a->kind) {
	case ACT_SEAL:
		t = world_timer_of(n, TIMER_SEAL, world_about(n->w, 20000));
		t->a = a->seal.work;
		break;
	case ACT_BUNDLE:
		seal_bundle(n, a);
		break;
	case ACT_SEND:
		if (a->send.promise)
			simdisk_sync_packs(&n->disk);
		if (a->send.durable)
			simdisk_sync_journal(&n->disk);
		if (a->send.indexed)
			simnode_commit(n);
		simnet_send(n, a->send.peer,
			    &(struct simmsg){blob_take(a->send.message, a->send.len), a->send.bulk,
					     false});
		a->send.message = NULL;
		break;
	case ACT_SEND_BUNDLE:
		send_bundle(n, a);
		break;
	case ACT_SEND_PIECE:
		send_piece(n, a);
		break;
	case ACT_READ_AGAIN:
		t = world_timer_of(n, TIMER_READ, 10);
		t->a = a->read.tag;
		t->b = a->read.err;
		break;
	case ACT_DROP:
		world_say(n->w, "node %u drops a session: %s", n->no, err_text(a->drop.why));
		if ((a->drop.why == ERR_MALFORMED || a->drop.why == ERR_FORGED) &&
		    !simnet_lies(n, a->drop.peer))
			world_fail(n->w, "node %u: calls an honest peer a liar", n->no);
		simnet_drop(n, a->drop.peer);
		break;
	case ACT_REFUSED:
		refused(n, a);
		break;
	case ACT_REPORT:
		reports(n, a->report.text);
		break;
	case ACT_NOTIFY:
		oracle_changed(n, &a->notify);
		break;
	case ACT_FREE:
		needed_freed(n, a);
		break;
	case ACT_JUDGE_FILL:
		ignoring_asked(n, a->question);
		break;
	case ACT_JOINED:
	case ACT_NEW_DATA:
	case ACT_KEEP:
		break;
	}
}

static void wall_clock(const struct simnode *n, struct event *ev)
{
	int64_t ms = (int64_t)(n->w->now / 1000);

	ev->now_usec = n->w->now;
	ev->wall_ms = WALL_MS_START + ms + n->skew_ms + ms * n->drift_ppm / 1000000;
}

/* The crash that was to come strikes with this step; false: not yet. */
static bool strikes(struct simnode *n)
{
	if (!n->armed || --n->crash_in)
		return false;
	world_say(n->w, "node %u: dies within a step", n->no);
	n->dying = n->armed;
	n->armed = CRASH_NONE;
	return true;
}

/* A member that its admin forgets could never come back: as folder/host, sync before anybody hears.
 */
static bool must_last(const struct simnode *n, const struct event *ev)
{
	bool joined = false;

	for (uint32_t k = 0; k < n->acts.count; k++)
		joined |= n->acts.at[k].kind == ACT_JOINED;
	return joined || ev->kind == EV_JOIN || ev->kind == EV_ADMIT || ev->kind == EV_INVITE;
}

/* Append, and carry out: all, or what a crash leaves time for. */
static void conclude(struct simnode *n, const struct event *ev, bool dies)
{
	struct world *w = n->w;
	uint32_t done = n->acts.count;

	if (dies && n->crash_done == 0) {
		oracle_gone(n);
		return;
	}
	drafts_check_step(n);
	if (n->acts.journal.len)
		simdisk_append(&n->disk, wr_view(&n->acts.journal));
	checkpointing_journaled(n);
	if (dies && n->crash_done > 1 && must_last(n, ev))
		simdisk_sync(&n->disk);
	else if (!dies && must_last(n, ev))
		simnode_sync(n);
	if (dies) {
		oracle_ends(n, false);
		done = MIN(done, n->crash_done - 1);
	}
	if (!dies) {
		rebuilding_start(n, ev->kind == EV_START && !n->may_serve);
		done = n->acts.count;
	}
	for (uint32_t k = 0; k < done && !w->failed; k++) {
		trace_action(w, &n->acts.at[k]);
		carry(n, &n->acts.at[k]);
	}
}

/* As in folder/host: what there is no room for is not even begun. */
static bool no_room(const struct simnode *n, const struct event *ev)
{
	size_t room = n->full_until ? node_room(n->node, ev) : 0;

	return room && (n->full_all || room > ROOM_LEFT);
}

static void after(struct simnode *n)
{
	struct world *w = n->w;

	oracle_step(n);
	keeping_step(n);
	aging_step(n);
	deaths_step(n);
	theft_step(n);
	needed_step(n);
	purging_step(n);
	ignoring_step(n);
	simnode_wake(n);
	if (n->joining && !n->dying && node_is_member(n->node)) {
		n->joining = false;
		if (!n->admitted)
			oracle_joined(n);
		n->admitted = true;
		world_say(w, "node %u is a member", n->no);
	}
}

static void check_files(struct simnode *n)
{
	const char *broken = file_states_check(n->node);

	if (broken)
		world_fail(n->w, "node %u: %s", n->no, broken);
}

enum err simnode_step(struct simnode *n, struct event *ev)
{
	struct world *w = n->w;
	bool dying = n->dying;

	assert(n->node);
	if (!thinning_admits(n, ev))
		return ERR_OK;
	if (no_room(n, ev)) {
		node_drop_event(ev);
		return ERR_NOSPC;
	}
	size_t room = node_room(n->node, ev);
	wall_clock(n, ev);
	ev->journal_at = simdisk_payload_at(&n->disk);
	world_trace_u64(w, ev->kind);
	world_trace_u64(w, n->no);
	world_trace_u64(w, w->now);
	if (ev->kind == EV_JOIN)
		w->inviter_had_disputes |= view_depends_on_discards(node_view(n->node));
	enum err e = timing_step(n, ev);
	w->steps++;
	w->events[ev->kind]++;
	n->steps++;
	world_trace_u64(w, e);
	world_trace(w, n->acts.journal.at, n->acts.journal.len);
	if (n->acts.journal.len > room)
		world_fail(w, "node %u: event %d writes %zu bytes of journal, not %zu", n->no,
			   (int)ev->kind, n->acts.journal.len, room);
	if (grave(ev, e) && !(dying && e == ERR_IO) && !n->liar && !simnet_lies(n, ev->peer))
		world_fail(w, "node %u: event %d: %s", n->no, (int)ev->kind, err_text(e));
	if (e != ERR_IO && e != ERR_NOMEM) {
		part_check_all(n->node);
		check_files(n);
	}
	checkpointing_stepped(n, ev);
	dates_step(n);
	if (!dying)
		conclude(n, ev, strikes(n));
	if (!n->dying && !n->liar && !order_step(&n->order, n->node, ev, &n->acts, n->full_until))
		world_fail(w, "node %u: a change overtakes a closed file", n->no);
	actions_reset(&n->acts);
	if (!w->failed)
		after(n);
	return e;
}

void simnode_sync(struct simnode *n)
{
	if (n->dying)
		return;
	simdisk_sync(&n->disk);
	oracle_synced(n);
}

bool simnode_may_lack(const struct simnode *n)
{
	bool closes = n->rejected && !n->w->healed; /* what it had under way goes out first */

	return n->role < ROLE_WRITER || closes || n->removed || returning_is_read_only(n) ||
	       plan_has(n->w->p, ITEM_ROLE, ITEM_RETIRE);
}

/* ---- life ---- */

static struct kv *rows_copy(struct kv *from)
{
	struct kv *to = kv_new_map();
	struct bytes key = {(const uint8_t *)"", 1}, value;
	bool beyond = false;

	assert(to);
	while (kv_next(from, key, beyond, &key, &value) == ERR_OK) {
		if (kv_put(to, key, value))
			abort();
		beyond = true;
	}
	return to;
}

void simnode_commit(struct simnode *n)
{
	if (!n->node || n->dying)
		return;
	compacting_run(n);
	simdisk_sync(&n->disk);
	kv_free_map(n->snap.kv);
	n->snap = (struct snapshot){.kv = rows_copy(n->kv),
				    .journal = n->disk.journal.len,
				    .pieces = simpool_indexed_pieces(n)};
	if (n->w->p->erases && !n->rotten.len)
		simdisk_erase_freed(&n->disk);
	oracle_synced(n);
}

/* As in store/index.c, a new index replaces the old one, which no later start can use. */
static void create_index(struct simnode *n)
{
	n->kv = kv_new_map();
	assert(n->kv);
	if (!n->snap.kv)
		return;
	kv_free_map(n->snap.kv);
	n->snap = (struct snapshot){.kv = rows_copy(n->kv)};
}

/* Rows from the snapshot if there is one and chance will have it, else none. */
static void load_index(struct simnode *n, size_t *journal, uint32_t *piece)
{
	*journal = 0;
	*piece = 0;
	if (n->snap.kv && !world_chance(n->w, 4)) {
		n->kv = rows_copy(n->snap.kv);
		*journal = n->snap.journal;
		*piece = n->snap.pieces;
		return;
	}
	create_index(n);
}

static enum err start_at_floor(struct simnode *n)
{
	struct bytes payload;
	uint64_t payload_at;
	enum err e = ERR_OK;

	for (size_t at = 0; !e && compacting_next(&n->disk, &at, &payload_at, &payload);)
		e = node_floor_start_survey(n->node, payload_at, payload);
	if (e)
		return e;
	do
		e = node_floor_start_load(n->node);
	while (e == ERR_AGAIN);
	return e;
}

static enum err replay(struct simnode *n, size_t journal, uint32_t piece)
{
	uint64_t at;
	struct bytes payload;

	n->node = node_new(n->kv, &n->config);
	assert(n->node);
	node_compact_set_horizon(n->node, n->disk.horizon);
	enum err e = journal ? node_load(n->node) : ERR_OK;

	for (; !e && piece < n->disk.pieces_count; piece++) {
		const struct simpiece *p = &n->disk.pieces[piece];
		if (p->state != SIMPIECE_ERASED)
			e = node_replay_piece(n->node, &p->name, p->kind, p->addr, p->len);
	}
	if (!e && !journal && n->w->checkpointing)
		e = start_at_floor(n);
	while (!e && compacting_next(&n->disk, &journal, &at, &payload))
		e = node_replay(n->node, at, payload, simio_open_bundle, n);
	return e;
}

static enum err replay_into_new_index(struct simnode *n)
{
	world_say(n->w, "node %u: its index is refused", n->no);
	node_free(n->node);
	kv_free_map(n->kv);
	create_index(n);
	return replay(n, 0, 0);
}

/* A piece that was freed after the last commit of the index is stored again. */
static void note_revived_pieces(struct simnode *n)
{
	struct simdisk *d = &n->disk;
	uint32_t stored;
	uint64_t addr;
	uint8_t kind;

	for (struct simpiece *p = d->pieces; p < d->pieces + d->pieces_count; p++)
		if (p->state == SIMPIECE_FREED &&
		    !mapping_piece(n->kv, &p->name, &addr, &kind, &stored) && addr == p->addr)
			p->state = SIMPIECE_STORED;
}

/* Start a device.  files is empty unless the previous daemon has handed over. */
static void start(struct simnode *n, struct bytes files)
{
	struct event ev = {.kind = EV_START};
	size_t journal;
	uint32_t piece;

	if (n->node)
		return;
	if (n->full_until) { /* the daemon would not come up */
		(void)world_timer_of(n, TIMER_START, 1 + n->full_until - n->w->now);
		return;
	}
	n->life++;
	n->tick_at = UINT64_MAX;
	n->tick_rest = 0;
	n->stopping = false;
	n->joining = n->no > 0 && !n->admitted; /* until it shows that it is a member */
	dice_bytes(&n->w->dice, n->config.seed, sizeof(n->config.seed));
	load_index(n, &journal, &piece);
	n->config.io = simio_of(n);
	enum err e = replay(n, journal, piece);
	n->may_serve = files.len && journal && !e; /* as in folder/open/hoststart.c */
	if (e == ERR_DAMAGED && journal && n->w->checkpointing) /* it may precede a load */
		e = replay_into_new_index(n);
	if (!e && files.len)
		e = node_take_over(n->node, files);
	if (e) {
		world_fail(n->w, "node %u: replay: %s", n->no, err_text(e));
		return;
	}
	check_files(n);
	simdisk_sync(&n->disk); /* as folder/host: what is replayed is acted on */
	note_revived_pieces(n);
	oracle_started(n, false);
	ev.start.moved = n->disk.moved;
	n->disk.moved = false;
	e = simnode_step(n, &ev);
	if (e)
		world_fail(n->w, "node %u: start: %s", n->no, err_text(e));
	else if (!n->dying) /* the tree has been made again, if need be */
		oracle_started(n, true);
	keeping_set_policy(n);
	needed_started(n);
	roaming_started(n);
	world_say(n->w, "node %u is up", n->no);
}

void simnode_start(struct simnode *n)
{
	if (!n->died_at)
		start(n, (struct bytes){NULL, 0});
}

void simnode_found(struct simnode *n)
{
	struct wr payload = {0};
	enum err e = node_found(&n->config, bytes_text("folder"), WALL_MS_START, &payload);

	if (e)
		world_fail(n->w, "node_found: %s", err_text(e));
	simdisk_append(&n->disk, wr_view(&payload));
	simdisk_sync(&n->disk);
	wr_fini(&payload);
}

void simnode_stop(struct simnode *n)
{
	struct event ev = {.kind = EV_CUT};

	if (!n->node || n->stopping)
		return;
	n->stopping = true;
	simfile_close_all(n);
	if (n->node)
		(void)simnode_step(n, &ev);
	(void)world_timer_of(n, TIMER_STOP, 10 * SIM_SECOND);
}

static void free_node(struct simnode *n)
{
	if (n->node)
		n->w->applied += node_view(n->node)->applied;
	node_free(n->node);
	n->node = NULL;
	n->keys_count = 0;
	n->collecting.ticket = 0;
	n->has_forged = n->has_tampered = n->erases = false;
	n->rebuilding = (struct rebuilding){0};
	simpool_forget(n);
	tree_drop(n->tree);
	n->tree = NULL;
	n->digest_at = n->checked_at = 0;
}

static void end_daemon(struct simnode *n)
{
	oracle_cut_off(n);
	commands_forget(n);
	free_node(n);
	kv_free_map(n->kv);
	n->kv = NULL;
	n->life++;
	simnet_gone(n);
}

void simnode_end(struct simnode *n, enum simnode_end how)
{
	static const char *const ways[] = {"is killed", "loses power", "stops"};

	if (!n->node)
		return;
	world_say(n->w, "node %u %s", n->no, ways[how]);
	if (!n->dying)
		oracle_ends(n, how == SIMNODE_CLEAN);
	n->dying = n->armed = CRASH_NONE;
	if (how == SIMNODE_CLEAN) {
		simnode_commit(n);
	} else if (how == SIMNODE_POWER) {
		simdisk_power_cut(&n->disk, &n->w->dice);
		oracle_power_cut(n);
		n->restored |= n->w->p->unsynced;
		n->stale |= n->restored;
	}
	end_daemon(n);
	simfile_forget(n);
}

void simnode_hand_over(struct simnode *n)
{
	auto_wr files = {0};

	if (!n->node || n->dying || n->stopping || n->full_until)
		return;
	if (n->commands) /* A daemon waits for commands before it hands over. */
		return;
	world_say(n->w, "node %u hands over", n->no);
	oracle_ends(n, false);
	n->armed = CRASH_NONE;
	simnode_commit(n);
	node_hand_over(n->node, &files);
	assert(!files.bad);
	end_daemon(n);
	start(n, wr_view(&files));
	for (uint32_t k = 0; k < n->parked_count; k++) /* the mount repeats the waiting reads */
		world_timer_of(n, TIMER_READ, 10)->a = n->parked[k].tag;
}

static void snapshot_drop(struct snapshot *snap)
{
	kv_free_map(snap->kv);
	*snap = (struct snapshot){0};
}

void simnode_lose_index(struct simnode *n)
{
	simnode_end(n, SIMNODE_KILL);
	snapshot_drop(&n->snap);
	simnode_start(n);
}

void simnode_upgrade(struct simnode *n, uint64_t len)
{
	if ((n->config.rules & RULE_CHECKPOINTS) || n->dying)
		return;
	if (n->node) {
		simnode_end(n, SIMNODE_KILL);
		(void)world_timer_of(n, TIMER_START, len);
	}
	n->config.rules = RULES_SUPPORTED;
	snapshot_drop(&n->snap); /* the index of another version is rebuilt */
	snapshot_drop(&n->image.snap);
	oracle_upgraded(n);
	world_say(n->w, "node %u is upgraded", n->no);
}

static void image_fini(struct image *i)
{
	simdisk_fini(&i->disk);
	kv_free_map(i->snap.kv);
	*i = (struct image){0};
}

static void image_copy(struct image *to, const struct simdisk *disk, const struct snapshot *snap)
{
	image_fini(to);
	to->made = true;
	simdisk_copy(&to->disk, disk);
	to->snap = *snap;
	if (snap->kv)
		to->snap.kv = rows_copy(snap->kv);
}

void simnode_image(struct simnode *n)
{
	if (!n->node || n->dying || !node_is_member(n->node))
		return;
	simnode_sync(n); /* as the tools that make such images ask for */
	image_copy(&n->image, &n->disk, &n->snap);
	oracle_image(n);
	world_say(n->w, "node %u: an image is made", n->no);
}

/* The packs stay as they are: with them contents would be lost that nobody else had fetched, which
 * is what restoring an old disk means. */
static void take_packs(struct simdisk *to, struct simdisk *from)
{
	for (uint32_t k = 0; k < to->pieces_count; k++)
		from->pieces[k].state = to->pieces[k].state;
	simdisk_pieces_fini(to);
	to->packs_len = from->packs_len;
	to->pieces = from->pieces;
	to->pieces_count = from->pieces_count;
	to->pieces_synced = from->pieces_synced;
	to->pieces_room = from->pieces_room;
	from->pieces = NULL;
	from->pieces_count = 0;
}

void simnode_restore(struct simnode *n, bool files, uint64_t len)
{
	struct image old = {0};

	if (!n->image.made || !n->node || n->dying)
		return;
	simnode_end(n, SIMNODE_KILL);
	simnode_repair(n);
	image_copy(&old, &n->image.disk, &n->image.snap);
	take_packs(&old.disk, &n->disk);
	simdisk_fini(&n->disk);
	kv_free_map(n->snap.kv);
	n->disk = old.disk;
	n->disk.moved = files;
	n->snap = old.snap;
	n->order.count = 0;
	n->stale = n->restored = n->was_restored = true;
	n->left = false; /* only members make images; it stays one unless others heard it leave */
	oracle_restored(n);
	(void)world_timer_of(n, TIMER_START, len);
	world_say(n->w, "node %u: the image is put back", n->no);
}

void simnode_rot(struct simnode *n, uint32_t k)
{
	struct simpiece *p = &n->disk.pieces[k];

	if (p->state != SIMPIECE_STORED)
		return;
	n->rotten = *p; /* with the bytes that they were */
	p->message = blob_own(blob_ref(p->message));
	p->message->at[1 + p->len / 2] ^= 1;
}

void simnode_repair(struct simnode *n)
{
	struct simpiece *p = n->rotten.len ? simdisk_piece(&n->disk, n->rotten.addr) : NULL;

	if (p) { /* else it was lost meanwhile */
		blob_drop(p->message);
		p->message = blob_ref(n->rotten.message);
	}
	blob_drop(n->rotten.message);
	n->rotten = (struct simpiece){0};
}

bool simnode_is_rotten(const struct simnode *n, const struct hash *name)
{
	return n->rotten.len && memcmp(&n->rotten.name, name, sizeof(*name)) == 0;
}

void simnode_space(struct simnode *n)
{
	n->full_until = 0;
	n->full_all = false;
	world_say(n->w, "node %u: the disk has room again", n->no);
	simfile_space(n);
}

void simnode_free(struct simnode *n)
{
	simnode_repair(n);
	commands_forget(n);
	free_node(n);
	kv_free_map(n->kv);
	kv_free_map(n->snap.kv);
	image_fini(&n->image);
	simdisk_fini(&n->disk);
	actions_fini(&n->acts);
	wr_fini(&n->true_page);
	wr_fini(&n->forged_page);
	simfile_forget(n);
	free(n->shadows);
	free(n->late);
	liar_free(n);
	free(n->parked);
}

/* ---- timers ---- */

static void on_tick(struct simnode *n)
{
	struct event ev = {.kind = EV_TICK};

	n->tick_at = UINT64_MAX;
	if (node_deadline(n->node) > n->w->now) {
		simnode_wake(n);
		return;
	}
	n->ticks = n->ticked_at == n->w->now ? n->ticks + 1 : 0;
	n->ticked_at = n->w->now;
	if (n->ticks == TICKS_MAX)
		world_fail(n->w, "node %u: ticks without end, for %s", n->no,
			   checkpointing_due_part(n));
	if (simnode_step(n, &ev) != ERR_NOSPC)
		return;
	ev = (struct event){.kind = EV_TICK}; /* reads that waited long enough end all the same */
	ev.tick.full = true;
	n->tick_rest = n->w->now + SIM_SECOND;
	(void)simnode_step(n, &ev);
}

static void on_bundle_sealed(struct simnode *n, struct timer *t)
{
	struct event ev = {.kind = EV_BUNDLE_SEALED};

	ev.bundle_sealed.seq = t->a;
	ev.bundle_sealed.take_raw = t->bytes;
	ev.bundle_sealed.len = t->len;
	if (!no_room(n, &ev))
		oracle_bundle(n, (struct bytes){t->bytes, t->len});
	t->bytes = NULL;
	enum err e = simnode_step(n, &ev);
	if (e == ERR_NOSPC) { /* it is told that it has to be made again */
		ev = (struct event){.kind = EV_BUNDLE_SEALED};
		ev.bundle_sealed.err = e;
		e = simnode_step(n, &ev) == ERR_NOSPC ? ERR_OK : ERR_IO;
	}
	if (e)
		world_fail(n->w, "node %u: its own bundle: %s", n->no, err_text(e));
}

static void on_rebuild(struct simnode *n)
{
	checkpointing_sliced(n);
	if (!rebuilding_go_on(n) || n->w->failed)
		return;
	for (uint32_t k = 0; k < n->acts.count && !n->w->failed; k++) {
		trace_action(n->w, &n->acts.at[k]);
		carry(n, &n->acts.at[k]);
	}
	actions_reset(&n->acts);
	n->w->steps++;
	purging_step(n);
	simnode_wake(n);
}

void simnode_timer(struct simnode *n, struct timer *t)
{
	if (t->kind == TIMER_START) {
		simnode_start(n);
		return;
	}
	if (!n->node || n->life != t->life)
		return;
	switch ((int)t->kind) {
	case TIMER_TICK:
		if (t->at == n->tick_at) /* otherwise an earlier timer has replaced this one */
			on_tick(n);
		break;
	case TIMER_SEAL:
		simpool_seal(n, t->a);
		break;
	case TIMER_LOSE:
		losing_timer(n, t);
		break;
	case TIMER_MEASURE:
		keeping_set_policy(n);
		break;
	case TIMER_SEALED:
		simpool_sealed(n, t->a);
		break;
	case TIMER_SUPPLY:
		needed_supply(n, t);
		break;
	case TIMER_COMMAND:
		commands_continue(n, t);
		break;
	case TIMER_ERASE:
		purging_erase(n);
		break;
	case TIMER_JUDGE:
		ignoring_judge(n, t->a);
		break;
	case TIMER_REBUILD:
		on_rebuild(n);
		break;
	case TIMER_BUNDLE:
		on_bundle_sealed(n, t);
		break;
	case TIMER_READ:
		simfile_again(n, t->a, (enum err)t->b);
		break;
	case TIMER_UPGRADE:
		simnode_upgrade(n, world_about(n->w, SIM_SECOND));
		break;
	default: /* TIMER_STOP: it took too long, as an impatient system would say */
		simnode_end(n, SIMNODE_KILL);
		(void)world_timer_of(n, TIMER_START, world_about(n->w, SIM_SECOND));
		break;
	}
}
