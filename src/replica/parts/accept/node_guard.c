// SPDX-License-Identifier: MIT
/*
 * node_guard.c - alerts, decisions, and who holds what: see node_guard.h
 *
 * I1  a change of the held bundles is announced in its step, or in the one after a rebuild
 */
#include "replica/parts/accept/node_guard.h"
#include "base/escape.h"
#include "base/format.h"
#include "base/map.h"
#include "replica/members/roster_guest.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/accept/node_start.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/core/tree_state.h"
#include "replica/parts/time/node_clock.h"
#include "replica/tree/notes.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/accidents.h"
#include "replica/tree/view/alert_events.h"

#define SWEEP_DELAY_USEC (UINT64_C(30) * 1000 * 1000)
#define SWEEP_STEP_USEC (UINT64_C(50) * 1000)
#define RELEASE_MARK (DERIVED_BIT | 1) /* an entry of a roster vector that names no log */
#define RELEASE_ROSTER_ROOM 4096 /* releases leave this much to other records */
#define QUIET_USEC (UINT64_C(1000) * 1000) /* an event is described after such a pause */
#define UNFOLDING_USEC (10 * QUIET_USEC) /* it is described after this time in any case */
#define DIRECTORIES_CACHED 16
#define RECENT_MS (UINT64_C(3) * 86400 * 1000)

struct event_directory {
	struct device_id device;
	uint64_t first, last;
	struct alert_description description;
};

struct node_guard {
	int64_t oldest_ms; /* when the oldest undecided mass change arrived */
	uint64_t news_usec, changed_usec; /* when an alert last appeared, and an entry */
	struct event_directory directories[DIRECTORIES_CACHED];
	uint32_t directories_found;
	uint64_t sweep_usec; /* when to delete old rows; 0: there are none */
	struct map *reported; /* device -> the first position of the alert that the log has */
	struct map *holders; /* the devices that the log names as holding our changes */
	uint32_t unapplied; /* bundles, after the previous step */
};

static bool is_same(const struct device_id *a, const struct device_id *b)
{
	return memcmp(a, b, sizeof(*a)) == 0;
}

static const struct device_id *self(const struct node *n)
{
	return &n->config.device.pub;
}

static const char *name_of(const struct node *n, const struct device_id *d)
{
	const struct roster_member *m = roster_find(n->roster, d);

	return m ? m->name : "a computer";
}

static struct where bundle_of(struct tree_state *tree, struct dot dot, struct where in)
{
	return in.seq ? in : log_where(tree->log, dot);
}

/* ---- the rules for tree/alerts ---- */

static bool on_device(void *arg, uint64_t life, struct device_id *ret)
{
	const struct tree_state *tree = arg;

	return log_device(tree->log, life, ret);
}

static int64_t on_local_ms(void *arg, const struct device_id *author, const struct record *r)
{
	const struct tree_state *tree = arg;

	return is_same(author, self(tree->node)) ? r->wall_ms : tree->dates.ms;
}

static bool on_is_in_base(void *arg, struct dot dot)
{
	const struct tree_state *tree = arg;

	return log_base_has_dot(tree->log, dot);
}

/* A change that was rejected, and is applied because others built on it, needs a new decision. */
static bool on_warns(void *arg, const struct record *r)
{
	struct tree_state *tree = arg;

	if (tree->node->config.brake.warn || !log_rebuilding(tree->log))
		return tree->node->config.brake.warn;
	const struct log_inc *i = log_find(tree->log, r->in.inc);

	return i && roster_rejected(tree->node->roster, &i->device) &&
	       roster_limit_by_others(tree->node->roster, &i->device, &i->born, i->inc) < r->in.seq;
}

/* Return true if a device's undecided events have removed enough to pause a guest's exchange.  The
 * tree may be one that is being rebuilt, so this must not use the cache of descriptions. */
static bool has_mass_deletion(struct view *v, const struct device_id *author)
{
	struct alert_description description;
	uint64_t cursor = UINT64_MAX, removed = 0;
	struct alert event;

	while (!v->bad && !alert_events_next(v, author, 0, &cursor, &event)) {
		alert_events_describe(v, &event, &description);
		removed += description.removed;
	}
	return removed >= ACCIDENTS_MIN_FILES;
}

static bool on_may_accept(void *arg, const struct device_id *by, const struct device_id *author)
{
	const struct tree_state *tree = arg;

	return roster_guest_may_accept(tree->node->roster, by, author) ||
	       !has_mass_deletion(tree->view, author);
}

static void on_changed(void *tree, bool news)
{
	struct tree_alerts *g = &((struct tree_state *)tree)->alerts;

	g->dirty = true;
	g->review |= news;
	g->report |= news;
}

void node_guard_watch(struct tree_state *tree)
{
	struct tree_alerts *g = &tree->alerts;

	g->rules = (struct alert_rules){.arg = tree,
					.percent = tree->node->config.brake.percent,
					.files = tree->node->config.brake.files,
					.device = on_device,
					.local_ms = on_local_ms,
					.is_in_base = on_is_in_base,
					.warns = on_warns,
					.may_accept = on_may_accept,
					.changed = on_changed};
	if (g->rules.percent)
		alerts_enable(tree->view, &g->rules);
}

void node_guard_take_over(struct tree_state *live, const struct tree_state *rebuilt)
{
	live->alerts.dirty |= rebuilt->alerts.dirty;
	live->alerts.review = live->alerts.report = true;
}

static bool init(struct node *n)
{
	struct node_guard *g = n->guard;

	g->reported = map_new();
	g->holders = map_new();
	n->tree->alerts.report = n->tree->alerts.dirty = n->tree->alerts.rules.percent > 0;
	return g->reported && g->holders;
}

static void node_guard_fini(struct node *n)
{
	map_free(n->guard->reported);
	map_free(n->guard->holders);
}

/* ---- events ---- */

/* Return the time before which the history has expired or was dropped. */
static int64_t history_start_ms(struct node *n)
{
	struct notes_history note = {0};

	(void)!notes_history(n->kv, &note); /* the index reports its own failures */
	return MAX(note.start_ms <= node_clock_wall_ms(n) ? note.start_ms : 0,
		   n->config.keep_ms ? node_clock_expiry_ms(n) - n->config.keep_ms : 0);
}

enum err node_guard_alert(struct node *n, const struct device_id *d, struct alert *ret)
{
	const int64_t cutoff_ms = history_start_ms(n);
	uint64_t cursor = UINT64_MAX;
	struct alert earlier;
	enum err e = alert_events_next(n->view, d, cutoff_ms, &cursor, ret);

	if (e)
		return e;
	while (!(e = alert_events_next(n->view, d, cutoff_ms, &cursor, &earlier))) {
		ret->changes++;
		ret->files += earlier.files;
		ret->since_ms = earlier.since_ms;
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

bool node_guard_next_event(struct node *n, const struct device_id *d, uint64_t *cursor,
			   struct alert *ret)
{
	return !alert_events_next(n->view, d, history_start_ms(n), cursor, ret);
}

bool node_guard_next_alert(struct node *n, uint32_t *cursor, struct alert *ret)
{
	while (*cursor < roster_count(n->roster))
		if (!node_guard_alert(n, &roster_at(n->roster, (*cursor)++)->device, ret))
			return true;
	return false;
}

bool node_guard_is_recent(const struct alert *event, int64_t now_ms)
{
	const struct alert_change *c = &event->latest;
	/* STORED(0.5.0): releases before 0.6.0 did not record the arrival of an accident. */
	const int64_t arrived_ms = c->arrived_ms ? c->arrived_ms : c->last_ms;

	if (arrived_ms > now_ms) /* the clock was set back */
		return author_clock_within(now_ms, arrived_ms, RECENT_MS);
	return author_clock_within(arrived_ms, now_ms, RECENT_MS);
}

static const struct alert_description *describe(struct node *n, const struct alert *event)
{
	struct node_guard *g = n->guard;
	struct event_directory *d = g->directories;

	for (; d < g->directories + DIRECTORIES_CACHED; d++)
		if (is_same(&d->device, &event->device) && d->first == event->latest.first &&
		    d->last == event->latest.last)
			return &d->description;
	d = &g->directories[g->directories_found++ % DIRECTORIES_CACHED];
	d->device = event->device;
	d->first = event->latest.first;
	d->last = event->latest.last;
	alert_events_describe(n->view, event, &d->description);
	return &d->description;
}

const char *node_guard_directory(struct node *n, const struct alert *event)
{
	return describe(n, event)->directory;
}

bool node_guard_only_deletes(struct node *n, const struct alert *event)
{
	return describe(n, event)->only_deletes;
}

uint64_t node_guard_count_removed(struct node *n, const struct device_id *d)
{
	uint64_t removed = 0;
	struct alert event;

	for (uint64_t cursor = UINT64_MAX; node_guard_next_event(n, d, &cursor, &event);)
		removed += describe(n, &event)->removed;
	return removed;
}

bool node_guard_needs_admin(struct node *n, const struct device_id *d)
{
	return !roster_guest_may_accept(n->roster, self(n), d) &&
	       node_guard_count_removed(n, d) >= ACCIDENTS_MIN_FILES;
}

bool node_guard_is_unfolding(const struct node *n, uint64_t now_usec)
{
	return now_usec < n->guard->changed_usec + QUIET_USEC &&
	       now_usec < n->guard->news_usec + UNFOLDING_USEC;
}

/* End the alerts that are older than the history.  Dropping history by hand does not end them. */
static enum err expire_alerts(struct node *n)
{
	if (!n->config.keep_ms)
		return ERR_OK;
	const int64_t cutoff_ms =
		node_clock_expiry_ms(n) - MAX(n->config.keep_ms, (int64_t)ALERTS_WINDOW_MS);

	if (!n->tree->alerts.report && n->guard->oldest_ms >= cutoff_ms)
		return ERR_OK;
	return alerts_expire(n->view, n->step.wall_ms, cutoff_ms, &n->guard->oldest_ms);
}

enum err node_guard_carry(struct node *n, struct tree_state *rebuilt)
{
	return accidents_carry(n->view, rebuilt->view, history_start_ms(n));
}

/* ---- intended removals ---- */

static void on_next(void *node, struct dot *dot, uint64_t *t)
{
	const struct emitter outbox = outbox_emitter(((struct node *)node)->outbox);

	outbox.next(outbox.arg, dot, t);
}

/* Return true for a removal that may count. */
static bool needs_mark(struct node *n, const struct record *r)
{
	struct record dated = *r;

	if (r->kind != REC_LINK || r->link.has_place)
		return false;
	on_next(n, &dated.dot, &dated.t);
	dated.wall_ms = n->step.wall_ms;
	return r->inode.inc != dated.dot.inc || !alerts_is_young(n->view, self(n), &dated);
}

static enum err on_emit_intended(void *node, struct record *r)
{
	struct node *n = node;
	const struct emitter outbox = outbox_emitter(n->outbox);
	uint8_t body[DECISION_BYTES];
	struct record mark;

	decision_encode(&(struct decision){.kind = DECISION_INTENDED}, body, &mark);
	const enum err e = needs_mark(n, r) ? outbox.emit(outbox.arg, &mark) : ERR_OK;

	return e ? e : outbox.emit(outbox.arg, r);
}

struct emitter node_guard_intending_emitter(struct node *n)
{
	return (struct emitter){n, on_next, on_emit_intended};
}

/* ---- acceptances in the roster ---- */

/* Return how many bundles of a log other members have accepted, or also released. */
static uint64_t accepted_seq(struct tree_state *tree, const struct device_id *author, uint64_t inc,
			     bool releases_too)
{
	const struct member_record *m;
	struct hash hash;
	uint64_t seq = 0;

	for (uint32_t k = 0; (m = roster_next_said(tree->node->roster, &k, &hash));) {
		if (m->kind != MEMBER_ACCEPT || !is_same(&m->subject, author) ||
		    (!releases_too && vector_get(m->vec, RELEASE_MARK)))
			continue;
		if (!releases_too &&
		    !roster_guest_may_accept(tree->node->roster, &m->author, author))
			continue;
		const uint64_t meant = log_meant(tree->log, m->vec, inc);

		seq = MAX(seq, meant);
	}
	return seq;
}

struct acceptance {
	struct tree_state *tree;
	struct where cached;
};

static bool is_accepted(void *arg, const struct device_id *author, struct dot dot, struct where in)
{
	struct acceptance *a = arg;

	in = bundle_of(a->tree, dot, in);
	if (a->cached.inc != in.inc)
		a->cached = (struct where){in.inc, accepted_seq(a->tree, author, in.inc, false)};
	return in.seq && in.seq <= a->cached.seq;
}

enum err node_guard_review(struct tree_state *tree)
{
	struct acceptance acceptance = {.tree = tree};
	enum err e = ERR_OK;

	if (!tree->alerts.review || !tree->alerts.rules.percent)
		return ERR_OK;
	for (uint32_t k = 0; k < roster_count(tree->node->roster) && !e; k++)
		e = alerts_accept_where(tree->view, &roster_at(tree->node->roster, k)->device,
					is_accepted, &acceptance);
	tree->alerts.review = false;
	return e;
}

/* ---- members that hold changes ---- */

/* Find the log in which a member has stopped at a mass change.  Returns NULL if none is known. */
static const struct log_inc *find_stop(struct node *n, const struct ack *ack)
{
	const struct log_inc *found = NULL;

	for (uint32_t k = 0; k < log_incs(n->log); k++) {
		const struct log_inc *i = log_inc_at(n->log, k);
		const uint64_t acked = vector_get(ack->acked, i->inc);
		struct alert_change c;

		if (MIN(vector_get(ack->held, i->inc), i->applied) <= acked ||
		    alerts_last_change(n->view, &i->device, &c))
			continue;
		const struct where last = bundle_of(n->tree, c.last_dot, c.last_in);

		if (last.inc == i->inc && (!last.seq || last.seq > acked) &&
		    (!found || is_same(&i->device, self(n))))
			found = i;
	}
	return found;
}

/* Return true if an acknowledgement counts a bundle of its own author. */
static bool has_published(struct node *n, const struct ack *ack)
{
	for (uint32_t k = 0; k < ack->held->count; k++)
		if (log_is_own(n->log, ack->held->at[k].inc, &ack->device))
			return true;
	return false;
}

static void find_hold(struct node *n, const struct ack *ack, struct node_guard_peer *ret)
{
	const struct log_inc *stop = find_stop(n, ack);

	/* Before its first bundle, a device that is only writing a file looks like a holder. */
	if (!stop && !has_published(n, ack))
		return;
	const uint64_t inc = stop ? stop->inc : log_current(n->log);

	if (stop)
		ret->cause = stop->device;
	/* The acknowledgement may be older than the decision. */
	ret->holds = accepted_seq(n->tree, &ret->cause, inc, true) <= vector_get(ack->acked, inc);
}

static bool has_applied(struct node *n, const struct device_id *member, struct where in)
{
	struct ack ack;

	if (!in.seq || !stable_latest(n->stable, member, &ack))
		return false;
	const bool applied = vector_get(ack.acked, in.inc) >= in.seq;

	ack_fini(&ack);
	return applied;
}

static bool can_hold(const struct node *n, const struct roster_member *m)
{
	return m && m->role >= ROLE_WRITER && !m->sheet && !is_same(&m->device, self(n));
}

void node_guard_peer(struct node *n, const struct device_id *member, struct node_guard_peer *ret)
{
	struct alert_change c;
	struct ack ack;

	*ret = (struct node_guard_peer){.cause = *self(n)};
	if (roster_role(n->roster, member) == ROLE_NONE)
		return;
	if (stable_aside(n->stable, member) && stable_latest(n->stable, member, &ack)) {
		find_hold(n, &ack, ret);
		ack_fini(&ack);
	}
	if (can_hold(n, roster_find(n->roster, member)) &&
	    !alerts_last_change(n->view, self(n), &c))
		ret->unconfirmed =
			!has_applied(n, member, bundle_of(n->tree, c.bulk_dot, c.bulk_in));
}

enum err node_guard_unapplied(struct node *n, uint32_t k, struct arrival *ret)
{
	if (k >= log_unapplied(n->log))
		return ERR_NOENT;
	return log_arrival(n->log, log_unapplied_at(n->log, k)->arrival, ret);
}

/* ---- decisions ---- */

/* Let the bundles of a device that are applied here pass the guards of other members. */
static enum err release(struct node *n, const struct device_id *author)
{
	struct member_record m = {.kind = MEMBER_ACCEPT, .subject = *author};

	if (is_same(author, self(n)) || roster_spare(n->roster) <= RELEASE_ROSTER_ROOM)
		return ERR_OK; /* the holder must then decide for itself */
	m.vec = vector_with(NULL, RELEASE_MARK, 1);
	for (uint32_t k = 0; m.vec && k < log_incs(n->log); k++) {
		const struct log_inc *i = log_inc_at(n->log, k);

		if (!i->applied || !is_same(&i->device, author))
			continue;
		struct vector *more = vector_with(m.vec, i->inc, i->applied);

		vector_unref(m.vec);
		m.vec = more;
	}
	enum err e = m.vec ? log_meant_tell(n->log, &m.vec) : fail(ERR_NOMEM);

	if (!e)
		e = node_roster_write(n, &m);
	vector_unref(m.vec);
	return e == ERR_REFUSED || e == ERR_FULL ? ERR_OK : e;
}

static bool may_be_held(struct node *n, const struct alert *alert)
{
	const struct where last = bundle_of(n->tree, alert->latest.last_dot, alert->latest.last_in);

	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		if (can_hold(n, m) && !is_same(&m->device, &alert->device) &&
		    !has_applied(n, &m->device, last))
			return true;
	}
	return false;
}

/* Return true if a decision covers a mass change, which may consist mostly of harmless files. */
static bool covers_mass_change(struct node *n, const struct alert *alert, bool accepts)
{
	struct alert_change last;
	struct alert earlier;

	if (alert->kind == ALERT_MASS_CHANGE)
		return true;
	if (!alerts_find(n->view, &alert->device, &earlier))
		return accepts;
	return n->config.brake.warn && !alerts_last_change(n->view, &alert->device, &last) &&
	       last.first <= alert->latest.last && last.last >= alert->latest.first;
}

static bool on_written(void *node, struct inode_id inode)
{
	const struct node *n = node;

	return content_is_written(n->content, inode);
}

static enum err emit_decision(struct node *n, const struct alert *alert, struct revert *revert)
{
	const struct emitter emitter = outbox_emitter(n->outbox);
	const struct decision accepted = {
		.kind = DECISION_ACCEPTED, .subject = alert->device, .last = alert->latest.last};
	uint8_t body[DECISION_BYTES];
	struct record record;

	if (revert)
		return revert_step(revert, n->view, &emitter,
				   &(struct revert_hooks){n, on_written});
	decision_encode(&accepted, body, &record);
	return emitter.emit(emitter.arg, &record);
}

/* Return true if this device is still ingesting a save from before the end of its own change. */
static bool lacks_own_save(struct node *n, const struct alert *alert)
{
	return device_equal(&alert->device, &n->config.device.pub) &&
	       node_is_ingesting_until(n, alert->latest.last_ms);
}

enum err node_guard_on_decide(struct node *n, struct event *ev)
{
	const struct alert *alert = ev->decide.alert;
	struct revert *revert = ev->decide.revert;

	if (!node_may_write(n) || !n->tree->alerts.rules.percent)
		return fail(ERR_ROFS);
	if (!revert && node_guard_needs_admin(n, &alert->device))
		return ERR_REFUSED;
	if (revert && view_inodes(n->view) >= node_inodes_max(n))
		return fail(ERR_NOSPC);
	if (revert && lacks_own_save(n, alert))
		return ERR_AGAIN;
	const bool is_mass = covers_mass_change(n, alert, !revert);
	enum err e = node_begin_write(n);

	if (e)
		return e;
	outbox_begin(n->outbox, &n->step);
	e = emit_decision(n, alert, revert);
	const enum err ended = outbox_end(n->outbox);

	if (e || ended)
		return e ? e : ended;
	if ((revert && !revert_is_done(revert)) || !is_mass || !may_be_held(n, alert))
		return ERR_OK;
	return release(n, &alert->device);
}

/* ---- the log ---- */

struct log_name {
	char text[MEMBER_NAME_MAX + 1];
};

static struct log_name log_name(const struct node *n, const struct device_id *d)
{
	struct log_name name;

	(void)escape_text(bytes_text(name_of(n, d)), name.text, sizeof(name.text));
	return name;
}

static enum err report_alert(struct node *n, const struct device_id *d)
{
	const struct bytes key = BYTES_OF(d->b);
	struct bytes reported;
	struct alert alert;
	const enum err e = alerts_find(n->view, d, &alert);

	if (e == ERR_NOENT && map_del(n->guard->reported, key))
		step_report(&n->step, false, "the alert about the mass change by %s has ended",
			    log_name(n, d).text);
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	const struct bytes first = {(const uint8_t *)&alert.latest.first, sizeof(uint64_t)};

	if (map_get(n->guard->reported, key, &reported) && bytes_equal(reported, first))
		return ERR_OK;
	step_alert(&n->step,
		   "alert: mass change by %s, which removed or rewrote at least %s. To keep it, "
		   "run: peerfs accept DEVICE. To undo it, run: peerfs reject DEVICE",
		   log_name(n, d).text, format_count(alert.latest.files, "file", "files").text);
	return map_put(n->guard->reported, key, first);
}

static enum err report_holder(struct node *n, const struct device_id *member)
{
	const struct bytes key = BYTES_OF(member->b);
	struct node_guard_peer peer;
	struct bytes none;

	node_guard_peer(n, member, &peer);
	if (!peer.holds && map_del(n->guard->holders, key))
		step_report(&n->step, false, "%s no longer holds back changes of this computer",
			    log_name(n, member).text);
	if (!peer.holds || map_get(n->guard->holders, key, &none))
		return ERR_OK;
	step_alert(&n->step,
		   "changes of this computer are held back by %s, and so is all later work. For "
		   "the command that releases them, run: peerfs status",
		   log_name(n, member).text);
	return map_put(n->guard->holders, key, bytes_text(""));
}

static enum err report_ack(struct node *n, struct bytes message)
{
	struct wire_message m;
	struct device_id member;

	if (wire_decode(message, &m) || m.type != WIRE_ACK || !ack_author(m.ack, &member))
		return ERR_OK;
	return report_holder(n, &member);
}

/* ---- after a step ---- */

/* after each step */
static enum err node_guard_finish(struct node *n, const struct event *ev)
{
	struct node_guard *g = n->guard;
	enum err e = node_guard_review(n->tree);

	if (!e)
		e = expire_alerts(n);
	if (n->tree->alerts.report && !node_guard_is_unfolding(n, n->step.now))
		g->news_usec = n->step.now;
	if (n->tree->alerts.dirty)
		g->changed_usec = n->step.now;
	if (n->tree->alerts.dirty && !g->sweep_usec)
		g->sweep_usec = n->step.now + SWEEP_DELAY_USEC;
	/* The author waits to hear whether its mass change is applied or held. */
	if (node_accept_take_hurry(n) || g->unapplied != log_unapplied(n->log))
		stable_hurry(n->stable, &n->step);
	g->unapplied = log_unapplied(n->log);
	n->tree->alerts.dirty = false;
	for (uint32_t k = 0; n->tree->alerts.report && k < roster_count(n->roster) && !e; k++)
		e = report_alert(n, &roster_at(n->roster, k)->device);
	n->tree->alerts.report = false;
	return e || ev->kind != EV_ACK ? e : report_ack(n, ev->message.bytes);
}

static enum err node_guard_tick(struct node *n)
{
	struct node_guard *g = n->guard;
	bool more = false;

	if (!g->sweep_usec || g->sweep_usec > n->step.now)
		return ERR_OK;
	const enum err e = alerts_sweep(n->view, history_start_ms(n), &more);

	g->sweep_usec = more ? n->step.now + SWEEP_STEP_USEC : 0;
	return e;
}

static uint64_t node_guard_deadline(const struct node *n)
{
	return n->guard->sweep_usec ? n->guard->sweep_usec : UINT64_MAX;
}

static void roster_grew(struct node *n)
{
	n->tree->alerts.review = true;
}

static void check(struct node *n)
{
	assert(n->tree->alerts.report || n->guard->unapplied == log_unapplied(n->log)); /* I1 */
}

const struct part node_guard_part = {
	PART_STATE(guard),
	.init = init,
	.fini = node_guard_fini,
	.roster_grew = roster_grew,
	.end_step = node_guard_finish,
	.deadline = node_guard_deadline,
	.tick = node_guard_tick,
	.check = check,
};
