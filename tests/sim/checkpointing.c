// SPDX-License-Identifier: MIT
/*
 * checkpointing.c - see checkpointing.h
 *
 * The oracle learns of checkpoints and reports from the journals.  When an admin signs a head, the
 * oracle notes which bundles the checkpoint replaces, because devices forget that later.
 *
 * I1  no honest member reports a mismatch about an honest checkpoint
 * I2  no honest member has a forged checkpoint as its base
 */
#include "checkpointing.h"
#include "base/duration.h"
#include "compacting.h"
#include "faults.h"
#include "forging.h"
#include "needed.h"
#include "oracle_impl.h"
#include "purging.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_ended.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/load/node_backfill.h"
#include "replica/parts/load/node_floor_raise.h"
#include "replica/parts/load/node_purge_run.h"
#include "replica/parts/load/node_rescue.h"
#include "returning.h"
#include "simnet.h"
#include "simnode.h"

#define WAITING_MAX 4 /* items, for each device */

struct made {
	struct made *older;
	struct checkpoint_id id;
	bool is_forged; /* members must refuse it */
	bool is_suspect; /* they may */
	uint32_t bundle_count;
	bool has[]; /* for each of the oracle's bundles */
};
struct waiting {
	uint32_t item;
	uint32_t steps; /* 0: the slot is free */
};
struct checkpointing {
	struct made *newest;
	struct waiting waiting[SIM_NODES_MAX][WAITING_MAX];
	struct checkpoint_report reports[SIM_NODES_MAX]; /* the last that each device has signed */
	const struct vector *wanted; /* the finale's base must cover it; owned */
	uint64_t wanted_floor; /* that base; a later one may follow by itself */
	uint64_t wanted_generation; /* of the ended logs in that base */
};

void checkpointing_init(struct world *w)
{
	if (!w->p->checkpoint_bytes)
		return;
	w->checkpointing = calloc(1, sizeof(*w->checkpointing));
	assert(w->checkpointing);
}

void checkpointing_fini(struct world *w)
{
	struct checkpointing *all = w->checkpointing;

	if (!all)
		return;
	while (all->newest) {
		struct made *m = all->newest;

		all->newest = m->older;
		free(m);
	}
	vector_unref(all->wanted);
	free(all);
}

static const struct made *find_made(const struct world *w, const struct checkpoint_id *id)
{
	const struct made *m = w->checkpointing->newest;

	while (m && checkpoint_format_compare(&m->id, id))
		m = m->older;
	return m;
}

struct checkpoint_id checkpointing_any_id(struct world *w)
{
	const struct made *m = w->checkpointing->newest;

	while (m && m->older && world_chance(w, 3))
		m = m->older;
	return m ? m->id : (struct checkpoint_id){0};
}

bool checkpointing_is_tampered(const struct world *w, const struct checkpoint_id *id)
{
	const struct made *m = find_made(w, id);

	return m && m->is_suspect;
}

struct checkpoint_report checkpointing_last_report(const struct simnode *n)
{
	return n->w->checkpointing->reports[n->no];
}

static bool made_has(const struct world *w, const struct made *m, const struct seen *bundle)
{
	const size_t k = (size_t)(bundle - w->oracle->bundles);

	return m && k < m->bundle_count && m->has[k];
}

bool checkpointing_base_has(const struct simnode *n, const struct seen *bundle)
{
	const struct checkpoint *base = n->w->checkpointing ? node_base_get(n->node) : NULL;

	return base && made_has(n->w, find_made(n->w, &base->id), bundle);
}

bool checkpointing_load_has(const struct simnode *n, const struct seen *bundle)
{
	const struct checkpoint *c = node_checkpoint_to_load(n->node);

	return c && made_has(n->w, find_made(n->w, &c->id), bundle);
}

bool checkpointing_is_behind(const struct simnode *n)
{
	return n->w->checkpointing && node_checkpoint_is_behind(n->node);
}

const char *checkpointing_due_part(const struct simnode *n)
{
	static const struct {
		const char *name;
		uint64_t (*deadline)(const struct node *n);
	} parts[] = {{"a checkpoint", node_checkpoint_deadline},
		     {"its floor", node_floor_raise_deadline},
		     {"a rescue", node_rescue_deadline},
		     {"a backfill", node_backfill_deadline},
		     {"a purge", node_purge_run_deadline}};

	for (size_t k = 0; k < ARRAY_LEN(parts); k++)
		if (parts[k].deadline(n->node) <= n->w->now)
			return parts[k].name;
	return "another reason";
}

/* ---- items ---- */

static bool is_ready(const struct simnode *n)
{
	return n->node && !n->dying && !n->stopping && node_is_member(n->node);
}

static void truncate_logs(struct simnode *n, int64_t older_than_ms)
{
	struct event ev = {.kind = EV_TRUNCATE_LOGS,
			   .truncation = {older_than_ms, .trust_clock = older_than_ms >= 0}};

	if (!is_ready(n) || !n->config.rules)
		return;
	const enum err e = simnode_step(n, &ev);

	world_say(n->w, "node %u: truncates logs older than %lld ms: %s", n->no,
		  (long long)older_than_ms, err_text(e));
	if (e && e != ERR_REFUSED && e != ERR_VERSION && e != ERR_NOSPC && !n->dying)
		world_fail(n->w, "node %u: truncating the logs says %s", n->no, err_text(e));
}

/* The first device retires or revokes one that is going to be invited again. */
static void dismiss(struct simnode *n)
{
	struct simnode *admin = &n->w->nodes[0];
	const enum member_kind what = world_chance(n->w, 3) ? MEMBER_REMOVE : MEMBER_RETIRE;
	struct event ev = {.kind = EV_ADMIT, .member = {what, n->config.device.pub, ROLE_NONE}};

	if (!n->no || !n->admitted || n->left || !is_ready(admin) || simnode_step(admin, &ev))
		return;
	needed_roster_changed(admin);
	needed_removed(admin, n);
	n->was_only_retired = what == MEMBER_RETIRE && (!n->limited || n->was_only_retired);
	n->awaits_rescue = true;
	n->limited = n->removed = n->stale = n->dismissed = true;
	n->returning = false;
	world_say(n->w, "node %u is dismissed", n->no);
}

static void invite_again(struct simnode *n)
{
	struct simnode *admin = &n->w->nodes[0];
	struct event ev = {.kind = EV_INVITE, .invite = {.role = n->role, .expires_ms = INT64_MAX}};

	if (!n->dismissed || !is_ready(admin))
		return;
	dice_bytes(&n->w->dice, n->secret, sizeof(n->secret));
	memcpy(ev.invite.secret, n->secret, sizeof(ev.invite.secret));
	if (simnode_step(admin, &ev) || admin->dying)
		return;
	n->dismissed = n->left = false;
	n->returning = true;
	world_say(n->w, "node %u is invited again", n->no);
}

void checkpointing_heal(struct simnode *n)
{
	invite_again(n);
	forging_withdraw(n);
}

void checkpointing_item(struct simnode *n, const struct item *item)
{
	static const int64_t older_than_ms[] = {0, 0, 0, -1, 30000, DAY_MS};

	if (!n->w->checkpointing)
		return;
	if (item->kind == ITEM_FORGE)
		forging_arm(n);
	if (item->kind == ITEM_FORGE || item->kind == ITEM_TRUNCATE)
		truncate_logs(n, older_than_ms[world_below(n->w, ARRAY_LEN(older_than_ms))]);
	else if (item->kind == ITEM_DISMISS)
		dismiss(n);
	else if (item->kind == ITEM_INVITE_AGAIN)
		invite_again(n);
	else if (item->kind == ITEM_MISREPORT)
		forging_report(n);
	else
		purging_item(n, item->kind);
}

/* ---- items that wait ---- */

void checkpointing_await(struct world *w, uint32_t item)
{
	if (!w->checkpointing)
		return;
	struct waiting *slot = w->checkpointing->waiting[w->p->items[item].node];
	const struct waiting *last = slot + WAITING_MAX - 1;
	const uint64_t most = UINT64_C(4) << world_below(w, 5);

	while (slot < last && slot->steps)
		slot++;
	*slot = (struct waiting){item, 1 + (uint32_t)world_below(w, most)};
}

static bool next_entry(const struct simnode *n, struct rd *r, struct compact_entry *ret)
{
	return rd_left(r) && !node_compact_next_entry(r, n->acts.journal.len, ret);
}

static bool concerns_checkpoint(struct simnode *n, const struct event *ev)
{
	struct checkpoint_status status;
	struct compact_entry entry;

	for (struct rd r = rd_of(wr_view(&n->acts.journal)); next_entry(n, &r, &entry);)
		if (entry.kind >= J_CHECKPOINT && entry.kind <= J_PURGE)
			return true;
	node_checkpoint_status(n->node, &status);
	return ev->kind == EV_HISTORY || node_wants_rebuild(n->node) ||
	       status.activity == CHECKPOINT_MAKING || status.activity == CHECKPOINT_VERIFYING ||
	       status.activity == CHECKPOINT_LOADING;
}

static void count_down(struct simnode *n)
{
	struct world *w = n->w;

	for (uint32_t k = 0; k < WAITING_MAX && !w->healed && !n->dying; k++) {
		struct waiting *slot = &w->checkpointing->waiting[n->no][k];

		if (!slot->steps || --slot->steps)
			continue;
		if (w->p->items[slot->item].kind != ITEM_CRASH) {
			world_timer(w, TIMER_AWAITED, 0)->a = slot->item;
			continue;
		}
		faults_item(w, slot->item);
		n->crash_in = 1;
	}
}

void checkpointing_stepped(struct simnode *n, const struct event *ev)
{
	if (n->w->checkpointing && !n->w->healed && concerns_checkpoint(n, ev))
		count_down(n);
	/* A withdrawal is a checkpoint message, so two liars would answer each other for ever. */
	if (ev->kind == EV_CHECKPOINT && !simnet_lies(n, ev->peer))
		forging_withdraw(n);
}

void checkpointing_sliced(struct simnode *n)
{
	count_down(n);
}

/* ---- what the journals tell ---- */

static bool is_self(const struct simnode *n, const struct device_id *d)
{
	return memcmp(d, &n->config.device.pub, sizeof(*d)) == 0;
}

static void add_made(struct simnode *n, const struct checkpoint *c)
{
	struct world *w = n->w;
	struct oracle *o = w->oracle;
	const struct made *parent = find_made(w, &c->head.parent);
	struct made *m = calloc(1, sizeof(*m) + o->bundles_count * sizeof(m->has[0]));

	assert(m);
	m->id = c->id;
	m->is_forged = forging_has_spoiled(n, c);
	m->is_suspect = n->has_tampered;
	m->bundle_count = o->bundles_count;
	for (uint32_t k = 0; k < o->bundles_count; k++) {
		m->has[k] = made_has(w, parent, &o->bundles[k]) ||
			    oracle_holds_within(n, &o->bundles[k], c->head.cut);
		if (m->has[k])
			returning_checkpointed(n, &o->bundles[k]);
	}
	m->older = w->checkpointing->newest;
	w->checkpointing->newest = m;
	n->has_forged = n->has_tampered = false;
	w->counts[COUNT_MADE]++;
	w->counts[COUNT_FORGED] += m->is_forged;
	world_say(w, "node %u: makes checkpoint %llu (%02x%02x) of %u parts%s", n->no,
		  (unsigned long long)c->id.number, c->id.hash.b[0], c->id.hash.b[1], c->parts,
		  m->is_forged ? ", a forged one" : "");
}

static void note_heads(struct simnode *n)
{
	const struct checkpoint *c;

	for (size_t k = 0; (c = checkpoints_at(n->node->checkpoints, k)); k++)
		if (is_self(n, &c->head.author) && !find_made(n->w, &c->id))
			add_made(n, c);
}

static void note_report(struct simnode *n, struct bytes body)
{
	struct world *w = n->w;
	struct checkpoint_report r;

	body.len = MIN(body.len, (size_t)CHECKPOINT_REPORT_BYTES);
	if (checkpoint_format_get_report(body, &r) || !is_self(n, &r.device))
		return;
	const struct made *candidate = find_made(w, &r.candidate);

	w->checkpointing->reports[n->no] = r;
	world_say(w, "node %u: reports base %llu, floor %llu, verdict %d on %llu (%02x%02x)", n->no,
		  (unsigned long long)r.base.number, (unsigned long long)r.floor, (int)r.verdict,
		  (unsigned long long)r.candidate.number, r.candidate.hash.b[0],
		  r.candidate.hash.b[1]);
	if (r.verdict == VERDICT_MISMATCH && !n->liar && candidate &&
	    !candidate->is_suspect) /* I1 */
		world_fail(w, "node %u: reports a mismatch about honest checkpoint %llu", n->no,
			   (unsigned long long)r.candidate.number);
}

static void note_base(struct simnode *n, enum world_count what)
{
	static const char *const verbs[] = {[COUNT_ADOPTED] = "adopts",
					    [COUNT_LOADED] = "has loaded",
					    [COUNT_FLOORS] = "sets a floor, with"};
	const struct checkpoint *base = node_base_get(n->node);
	const struct made *m = base ? find_made(n->w, &base->id) : NULL;

	n->w->counts[what]++;
	n->gave_up_base |= what == COUNT_ADOPTED && !base;
	if (what == COUNT_LOADED)
		returning_loaded(n);
	world_say(n->w, "node %u: %s base %llu", n->no, verbs[what],
		  (unsigned long long)(base ? base->id.number : 0));
	if (m && m->is_forged && !n->liar && n->role != ROLE_HELPER) /* I2 */
		world_fail(n->w, "node %u: has forged checkpoint %llu as its base", n->no,
			   (unsigned long long)base->id.number);
}

void checkpointing_journaled(struct simnode *n)
{
	struct compact_entry entry;

	if (!n->w->checkpointing)
		return;
	for (struct rd r = rd_of(wr_view(&n->acts.journal)); next_entry(n, &r, &entry);) {
		if (entry.kind == J_CHECKPOINT)
			note_heads(n);
		else if (entry.kind == J_REPORT)
			note_report(n, entry.body);
		else if (entry.kind == J_BASE)
			note_base(n, COUNT_ADOPTED);
		else if (entry.kind == J_FLOOR)
			note_base(n, COUNT_FLOORS);
		else if (entry.kind == J_LOADED)
			note_base(n, COUNT_LOADED);
		else if (entry.kind == J_RESCUE)
			returning_saved(n, &entry);
		else if (entry.kind == J_RESCUED && node_checkpoint_to_load(n->node))
			returning_searched(n);
	}
}

/* ---- the finale ---- */

/* A wanted bundle that another member was holding back may have been rejected since. */
static bool has_wanted(struct world *w, const struct checkpoint *base)
{
	struct vector *accepted =
		vector_meet(w->checkpointing->wanted, node_vector(w->nodes[0].node));
	const bool has = vector_covers(base->head.cut, accepted);

	vector_unref(accepted);
	return has;
}

/* Return a member that lacks the wanted base, or has not truncated its logs to it. */
static struct simnode *find_laggard(struct world *w, bool wants_floor)
{
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++) {
		if (!world_is_member(n))
			continue;
		const struct checkpoint *base = n->node ? node_base_get(n->node) : NULL;

		if (!base || !has_wanted(w, base) ||
		    checkpoint_format_compare(&base->id, &node_base_get(w->nodes[0].node)->id) ||
		    (wants_floor && node_floor_number(n->node) < w->checkpointing->wanted_floor))
			return n;
	}
	return NULL;
}

static bool all_have_base(struct world *w)
{
	return !find_laggard(w, false);
}

static bool all_have_floor(struct world *w)
{
	return !find_laggard(w, true);
}

static void report_laggard(struct world *w, bool wants_floor)
{
	struct simnode *n = find_laggard(w, wants_floor);
	struct checkpoint_status status = {0};
	struct checkpoint_member member;

	if (!n || w->failed)
		return;
	for (uint32_t at = 0; n->node && node_checkpoint_next_member(n->node, &at, &member);)
		world_say(w, "%s: blocker %d, base %llu", member.name, (int)member.blocker,
			  (unsigned long long)member.base);
	if (n->node)
		node_checkpoint_status(n->node, &status);
	world_fail(w, "node %u: gc gives it no new %s; its activity is %d", n->no,
		   wants_floor ? "floor" : "base", (int)status.activity);
}

static void check_truncated(struct simnode *n)
{
	const struct vector *cut =
		checkpoints_find(n->node->checkpoints, &node_floor_get(n->node)->id)->head.cut;
	struct compact_entry entry;
	struct bytes payload;
	uint64_t payload_at;

	for (size_t at = 0; compacting_next(&n->disk, &at, &payload_at, &payload);) {
		struct rd r = rd_of(payload);
		struct bundle_head head;

		while (rd_left(&r) &&
		       !node_compact_next_entry(&r, payload_at + payload.len, &entry)) {
			if ((entry.kind != J_BUNDLE && entry.kind != J_PUBLISHED) ||
			    bundle_decode(entry.body, &head))
				continue;
			if (head.seq <= vector_get(cut, head.inc))
				world_fail(n->w, "node %u: keeps a bundle below its floor", n->no);
			bundle_head_fini(&head);
		}
	}
	n->w->counts[COUNT_TRUNCATED]++;
}

static uint32_t count_ancestors(struct roster *roster, const struct hash *records, size_t len)
{
	bool all_held;
	const bool *has = roster_ancestors(
		roster, (struct bytes){(const uint8_t *)records, len * sizeof(*records)},
		&all_held);
	uint32_t count = 0;

	for (uint32_t k = 0; k < roster_records(roster); k++)
		count += has[k];
	return count;
}

/* Return true if the inviter of a member had no record that needs checkpoints. */
static bool was_admitted_unaware(struct roster *roster, const struct device_id *device)
{
	const struct member_record *record;
	struct hash hash, pair[2] = {0};

	if (roster_role(roster, device) == ROLE_NONE)
		return false;
	for (uint32_t k = 0; (record = roster_next_said(roster, &k, &hash));)
		if (record->kind == MEMBER_ADD &&
		    memcmp(&record->subject, device, sizeof(*device)) == 0)
			pair[0] = hash;
	for (uint32_t k = 0; (record = roster_next_said(roster, &k, &pair[1]));)
		if (record->kind == MEMBER_NEEDS && (record->rules & RULE_CHECKPOINTS) &&
		    count_ancestors(roster, pair, 2) == count_ancestors(roster, pair, 1))
			return false;
	return true;
}

/* Return true if a member has a floor, and a base that was made before a device joined. */
static bool has_floor_before(struct node *n, const struct device_id *device)
{
	const struct checkpoint *base = node_base_get(n);

	return base && node_floor_number(n) &&
	       roster_role_at(n->roster, &base->head.roster, device) == ROLE_NONE;
}

/* A truncation waits for the rosters of all members, so only a load or a restored inviter can bring
 * a floor and an old device together. */
static bool is_cut_off(const struct simnode *old)
{
	struct world *w = old->w;

	if (old->config.rules || !is_ready(old) ||
	    (!w->counts[COUNT_LOADED] && !plan_has(w->p, ITEM_RESTORE, ITEM_RESTORE)))
		return false;
	for (const struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if (is_ready(n) && has_floor_before(n->node, &old->config.device.pub) &&
		    !vector_covers(node_vector(old->node), log_base_cut(n->node->log)) &&
		    was_admitted_unaware(n->node->roster, &old->config.device.pub))
			return true;
	return false;
}

bool checkpointing_upgrade_cut_off(struct world *w)
{
	bool found = false;

	for (struct simnode *n = w->nodes; w->checkpointing && n < w->nodes + w->count; n++) {
		if (!is_cut_off(n))
			continue;
		simnode_upgrade(n, SIM_SECOND);
		found = true;
	}
	return found;
}

static bool can_checkpoint(struct world *w)
{
	for (const struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if (world_is_member(n) && !n->config.rules)
			return false;
	return !vector_covers(NULL, node_vector(w->nodes[0].node));
}

static void truncate_everywhere(struct world *w, world_run_until *run_until)
{
	vector_unref(w->checkpointing->wanted);
	w->checkpointing->wanted = vector_ref(node_vector(w->nodes[0].node));
	truncate_logs(&w->nodes[0], 0);
	if (!run_until(w, all_have_base))
		report_laggard(w, false);
	if (w->failed)
		return;
	const struct checkpoint *base = node_base_get(w->nodes[0].node);
	const struct ended *table = base->head.cut->ended;

	w->checkpointing->wanted_floor = base->id.number;
	w->checkpointing->wanted_generation = table ? table->newest : 0;
	for (uint32_t k = 0; k < w->count && !w->failed; k++)
		truncate_logs(&w->nodes[k], 0);
	if (!run_until(w, all_have_floor))
		report_laggard(w, true);
}

void checkpointing_finale(struct world *w, world_run_until *run_until)
{
	if (!w->checkpointing || !can_checkpoint(w))
		return;
	purging_finale(w, run_until);
	if (!w->failed)
		truncate_everywhere(w, run_until);
	for (struct simnode *n = w->nodes; n < w->nodes + w->count && !w->failed; n++) {
		if (!world_is_member(n) || !compacting_run_fully(n))
			continue;
		check_truncated(n);
		simnode_lose_index(n);
	}
}

bool checkpointing_lists_ended_log(struct world *w)
{
	struct node *n = w->nodes[0].node;
	const struct checkpoint *base = w->checkpointing && n ? node_base_get(n) : NULL;
	const struct ended *next = NULL;

	if (!base || !can_checkpoint(w) || log_ended_next(n->log, n->roster, &base->head, &next))
		return false;
	const bool lists = next && next->newest > vector_generation(node_vector(n));

	ended_unref(next);
	return lists;
}

static bool all_have_folded(struct world *w)
{
	const uint64_t wanted = w->checkpointing->wanted_generation;

	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if (world_is_member(n) &&
		    (!n->node || vector_generation(node_vector(n->node)) < wanted))
			return false;
	return true;
}

void checkpointing_fold(struct world *w, world_run_until *run_until)
{
	truncate_everywhere(w, run_until);
	if (!w->failed && !run_until(w, all_have_folded))
		world_fail(w, "ended logs stay in a vector");
}
