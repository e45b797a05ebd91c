// SPDX-License-Identifier: MIT
/*
 * node_accept.c - what is accepted of whose bundles, and when the tree must be rebuilt
 *
 * The rule stands in oplog/log.h; here the roster answers for it.
 * When what is applied is no longer what is accepted the owner is told (node_wants_rebuild()), and
 * has the tree rebuilt from the accepted bundles (node_rebuild.c).  Contents, pieces, works and
 * open files stay as they are: an open file whose inode is gone goes on as one that was unlinked.
 *
 * I1  a tree that counts as settled is complete, and is built from the base
 * I2  in a settled tree, an incarnation that has ended is limited
 */
#include "replica/parts/accept/node_accept.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/accept/node_accept_impl.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/tree_state.h"
#include "replica/parts/time/node_clock.h"
#include "replica/rescue/unseen.h"
#include "replica/tree/view/alerts.h"

void node_accept_head(struct node *n, struct hash *ret)
{
	if (core_own_role(n) >= ROLE_WRITER)
		roster_head(n->roster, ret);
	else
		roster_head_writing(n->roster, ret);
}

static uint64_t on_limit(void *arg, const struct log_inc *i)
{
	struct tree_state *tree = arg;
	struct hash born;

	if (i->inc == log_current(tree->log) &&
	    i->seq == 0) { /* what its first bundle would name */
		node_accept_head(tree->node, &born);
		return roster_limit_here(tree->node->roster, &tree->node->config.device.pub, &born,
					 i->inc);
	}
	return roster_limit_here(tree->node->roster, &i->device, &i->born, i->inc);
}

static uint64_t most_meant(struct tree_state *tree, uint64_t inc, bool welcome,
			   const struct device_id *of)
{
	const struct vector *vec;
	uint64_t most = 0;

	for (uint32_t k = 0; (vec = roster_grant(tree->node->roster, &k, welcome, of));) {
		const uint64_t seq = log_meant(tree->log, vec, inc);
		most = MAX(most, seq);
	}
	return most;
}

/* How many bundles of an incarnation others vouch for in the roster. */
static uint64_t granted(struct tree_state *tree, uint64_t inc, bool welcome)
{
	const struct log_inc *i = log_find(tree->log, inc);

	return most_meant(tree, inc, welcome, i ? &i->device : NULL);
}

static uint64_t limit_by_others(struct node *n, const struct log_inc *i)
{
	return i ? roster_limit_by_others(n->roster, &i->device, &i->born, i->inc) : UINT64_MAX;
}

/* A device's own word tells which branch it meant, should its log fork; it lifts nobody's limit. */
static uint64_t on_granted(void *arg, uint64_t inc)
{
	struct tree_state *tree = arg;
	const uint64_t others = granted(tree, inc, false), all = most_meant(tree, inc, false, NULL);
	const uint64_t most =
		all > others ? limit_by_others(tree->node, log_find(tree->log, inc)) : 0;

	return MAX(others, MIN(all, most));
}

/* Where the first bundle stands by now that the brake holds. */
static struct where stands(const struct tree_state *tree, const struct braked *h)
{
	struct where in = {h->inc, h->from};

	while (log_renamed(tree->log, &in))
		;
	return in;
}

/* Whether a member has let it go on. */
static bool let_go(struct tree_state *tree, struct where in)
{
	return granted(tree, in.inc, false) >= in.seq ||
	       vector_get(tree->node->accept->let_go, in.inc) >= in.seq;
}

/* What the brake holds of a log, and from which of its bundles on; NULL: nothing. */
static const struct braked *held_of(struct tree_state *tree, uint64_t inc, uint64_t *from)
{
	const struct braked *first = NULL;

	for (uint32_t k = 0; k < brake_count(tree->node->brake); k++) {
		const struct braked *h = brake_at(tree->node->brake, k);
		const struct where in = stands(tree, h);
		if (in.inc != inc || (first && *from <= in.seq) || let_go(tree, in))
			continue;
		first = h;
		*from = in.seq;
	}
	return first;
}

static uint64_t on_braked(void *arg, const struct log_inc *i)
{
	uint64_t from;

	return held_of(arg, i->inc, &from) ? from - 1 : UINT64_MAX;
}

struct looked_at { /* a bundle, for the hooks of struct brake_tree */
	struct node *node;
	const struct bundle *bundle;
	uint32_t next; /* the records before this one have been searched for marks */
	const struct record *mark; /* the DECISION_RESTORING that is in force, or NULL */
};

/* Return true if a record undoes a mass change.  The records must be asked about in order. */
static bool is_restoring(struct looked_at *l, const struct record *r)
{
	for (; &l->bundle->records[l->next] < r; l->next++) {
		const struct record *before = &l->bundle->records[l->next];
		struct decision d;

		if (decision_decode(before, &d) && d.kind != DECISION_ACCEPTED)
			l->mark = d.kind == DECISION_RESTORING ? before : NULL;
	}
	return l->mark && decision_marks(l->mark->dot, r) && alerts_is_restoring(l->node->view, r);
}

/* A file that is unknown was made in the same bundle. */
static bool on_counts(void *arg, const struct record *r, int64_t *changed_ms)
{
	const int64_t ns_per_ms = 1000000;
	struct looked_at *l = arg;
	struct view_attr a;

	if (alerts_is_young(l->node->view, &l->bundle->head.device, r) ||
	    view_stat(l->node->view, r->inode, &a))
		return false;
	*changed_ms = a.ctime_ns / ns_per_ms;
	return !is_restoring(l, r);
}

static bool on_parent(void *arg, struct inode_id dir, struct inode_id *ret)
{
	const struct looked_at *l = arg;

	return view_parent(l->node->view, dir, ret);
}

/* After many removals the author waits to hear whether they are applied, whatever the mode here. */
static void note_destroying(struct node *n, const struct bundle *b)
{
	const uint32_t count = brake_destroying(b);
	struct node_accept *g = n->accept;

	if (!count)
		return;
	if (n->step.now - g->destroyed_usec > ALERTS_WINDOW_MS * 1000) {
		g->destroyed = 0;
		g->destroyed_usec = n->step.now;
	}
	g->destroyed += count;
	g->hurry |= g->destroyed > BRAKE_FILES;
}

/* A reader's brake might hold a mass change that no writer holds, and nobody could decide: so it
 * holds only what would stall it, and its user can let that go on here. */
static bool may_decide(const struct node *n)
{
	return core_own_role(n) >= ROLE_WRITER;
}

/* What a member admitted here found when it came, or somebody accepted, is not held again; and of
 * its own is what a restored store meets. */
static bool is_trusted(struct tree_state *tree, const struct bundle *b)
{
	return device_equal(&b->head.device, &tree->node->config.device.pub) ||
	       granted(tree, b->head.inc, true) >= b->head.seq ||
	       vector_get(tree->node->accept->let_go, b->head.inc) >= b->head.seq;
}

static void tell_held(struct node *n, struct step *s, const struct bundle *b, enum brake_why why)
{
	const struct roster_member *m = roster_find(n->roster, &b->head.device);

	if (m)
		step_alert(s,
			   "%s %s, so its changes are held back. To decide, run: peerfs accept "
			   "DEVICE, or peerfs reject DEVICE",
			   m->name, brake_text(why));
}

static enum err brakes(struct node *n, struct step *s, const struct bundle *b, bool *hold)
{
	*hold = false;
	note_destroying(n, b);
	if (is_trusted(n->tree, b))
		return ERR_OK;
	const uint64_t most = node_inodes_max(n);
	struct looked_at looked_at = {.node = n, .bundle = b};
	const struct brake_tree tree = {&looked_at,
					view_names(n->view),
					on_counts,
					on_parent,
					view_inodes(n->view) >= most + most / 8,
					!may_decide(n) || n->config.brake.warn};
	enum brake_why why;
	enum err e = brake_look(n->brake, s, b, &tree, &why);
	*hold = why != BRAKE_NONE;
	if (*hold)
		tell_held(n, s, b, why);
	return e;
}

static uint64_t on_allowance(void *arg, const struct bundle *b)
{
	struct tree_state *tree = arg;

	tree->trial.changes_tried = tree->changes.count;
	if (is_trusted(tree, b))
		return UINT64_MAX;
	const uint64_t most = brake_allowance(tree->node->brake, view_inodes(tree->view));
	const uint64_t left =
		most - MIN(most, tree->trial.work_spent) + b->count * (uint64_t)BRAKE_WORK_RECORD;
	return log_rebuilding(tree->log) ? MIN(most, left) : most;
}

static enum err on_tried(void *arg, struct step *s, const struct bundle *b, uint64_t work,
			 bool undone)
{
	struct tree_state *tree = arg;

	if (undone) {
		tree_state_undo_changes(tree, tree->trial.changes_tried);
		tell_held(tree->node, s, b, BRAKE_SLOW);
	}
	if (!s->replaying)
		return brake_tried(tree->node->brake, s, b, tree->trial.work_spent + work, undone);
	tree->trial.work_spent += work - MIN(work, b->count * (uint64_t)BRAKE_WORK_RECORD);
	s->wall_ms = tree->dates.ms;
	return brake_tried(tree->node->brake, s, b, work, undone);
}

static enum err on_look(void *arg, struct step *s, const struct bundle *b, bool *hold)
{
	struct node *n = ((struct tree_state *)arg)->node; /* a replay does not look */
	const bool later = *hold;
	const uint64_t began = view_work(n->view);
	enum err e = brakes(n, s, b, hold);

	n->tree->trial.work_spent = view_work(n->view) - began;
	if (e || *hold || later)
		return e;
	/* The drafts of the previous run are committed first, but its files may still be open. */
	return content_cut_before(n->content, s, b, !n->write.cuts_due);
}

static bool on_pending(void *arg, struct dot dot)
{
	struct tree_state *tree = arg;

	/* Asked of every record that comes, and the outbox may be long. */
	return log_is_own(tree->log, dot.inc, &tree->node->config.device.pub) &&
	       outbox_has(tree->outbox, dot);
}

void node_accept_rules(struct tree_state *tree)
{
	log_set_rules(tree->log, &(struct log_rules){tree, on_limit, on_granted, on_braked,
						     on_pending, on_look, on_allowance, on_tried});
}

static bool is_braked(struct node *n, const struct log_inc *i)
{
	return i->applied < i->seq && on_braked(n->tree, i) < i->seq;
}

/* One acceptance covers only the most urgent kind of a device's logs. */
enum urgency { URGENCY_NONE, URGENCY_DECIDED, URGENCY_UNDECIDED, URGENCY_BRAKED };

static enum urgency urgency_of(struct node *n, const struct log_inc *i, const struct device_id *d)
{
	if (i->applied == i->seq || !device_equal(&i->device, d))
		return URGENCY_NONE;
	if (is_braked(n, i))
		return URGENCY_BRAKED;
	return log_allowed(n->log, i) < i->seq && !node_is_rejected(n, i) ? URGENCY_UNDECIDED
									  : URGENCY_DECIDED;
}

/* Add a device's held bundles to *vec.  Those that were rejected earlier are added only if no
 * others wait for a decision. */
enum err node_accept_all(struct node *n, const struct device_id *d, struct vector **vec)
{
	enum urgency most = URGENCY_DECIDED;
	bool any = false;

	for (uint32_t k = 0; k < log_incs(n->log); k++) {
		const enum urgency urgency = urgency_of(n, log_inc_at(n->log, k), d);

		most = MAX(most, urgency);
	}
	for (uint32_t k = 0; k < log_incs(n->log); k++) {
		const struct log_inc *i = log_inc_at(n->log, k);
		if (urgency_of(n, i, d) != most)
			continue;
		struct vector *more = vector_with(*vec, i->inc, i->seq);
		vector_unref(*vec);
		*vec = more;
		if (!more)
			return fail(ERR_NOMEM);
		any = true;
	}
	if (!any) {
		vector_unref(*vec);
		*vec = NULL;
	}
	return any ? ERR_OK : fail(ERR_NODATA);
}

/* What the brake holds goes on, or is limited for good. */
enum err node_accept_decided(struct node *n)
{
	enum err e = ERR_OK;

	for (uint32_t k = brake_count(n->brake); k-- > 0 && !e;) {
		const struct braked *h = brake_at(n->brake, k);
		const struct where in = stands(n->tree, h);
		const struct log_inc *i = log_find(n->log, in.inc);
		if ((h->why == BRAKE_MASS && !may_decide(n)) || let_go(n->tree, in) ||
		    limit_by_others(n, i) < in.seq)
			e = brake_release(n->brake, &n->step, h->inc);
	}
	return e;
}

static const uint8_t released_key[] = {TABLE_STATE, STATE_RELEASED};

/* The decision must last, because every rebuild would otherwise hold those bundles again. */
static enum err note_released(struct node *n, struct where up_to)
{
	const struct vector *more = vector_with(n->accept->let_go, up_to.inc, up_to.seq);
	struct wr row = {0};

	if (!more)
		return fail(ERR_NOMEM);
	vector_unref(n->accept->let_go);
	n->accept->let_go = more;
	vector_encode(&row, more);
	const enum err e =
		row.bad ? fail(ERR_NOMEM) : kv_put(n->kv, BYTES_OF(released_key), wr_view(&row));

	wr_fini(&row);
	return e;
}

static enum err release_here(struct node *n, struct where up_to)
{
	size_t mark;
	struct wr *w = step_entry(&n->step, J_RELEASED, &mark);

	wr_u64(w, up_to.inc);
	wr_u64(w, up_to.seq);
	step_entry_end(&n->step, mark);
	return note_released(n, up_to);
}

/* J_RELEASED */
static enum err node_accept_replay_released(struct node *n, struct bytes body)
{
	struct rd r = rd_of(body);
	const uint64_t inc = rd_u64(&r), seq = rd_u64(&r);

	return rd_done(&r) ? note_released(n, (struct where){inc, seq}) : fail(ERR_DAMAGED);
}

enum err node_accept_load(struct node *n)
{
	struct vector *vec;
	struct bytes row;
	enum err e = kv_get(n->kv, BYTES_OF(released_key), &row);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	struct rd r = rd_of(row);

	e = vector_decode(&r, &vec);
	if (e)
		return e == ERR_NOMEM ? e : fail(ERR_DAMAGED);
	n->accept->let_go = vec;
	return ERR_OK;
}

enum err node_accept_here(struct node *n, const struct device_id *d)
{
	enum err e = ERR_OK;
	bool any = false;

	for (uint32_t k = may_decide(n) ? 0 : brake_count(n->brake); k-- > 0 && !e;) {
		const struct braked *h = brake_at(n->brake, k);
		const struct log_inc *i = log_find(n->log, stands(n->tree, h).inc);
		if (!i || !device_equal(&i->device, d))
			continue;
		e = release_here(n, (struct where){i->inc, i->seq});
		if (e)
			return e;
		e = brake_release(n->brake, &n->step, h->inc);
		any = true;
	}
	if (!any)
		return ERR_NODATA;
	node_accept_look_decided(n);
	return e;
}

void node_saw_clocks(struct tree_state *tree, const struct bundle *b)
{
	for (uint32_t k = 0; k < b->count; k++)
		outbox_saw(tree->outbox, b->records[k].t);
}

/* Might the author of a bundle write?  By the roster that it names.  Only the clocks of one who may
 * are followed. */
enum err node_judge(void *arg, const struct bundle *b)
{
	struct node *n = arg;

	if (!roster_has(n->roster, &b->head.roster))
		return ERR_AGAIN;
	enum role role = roster_role_at(n->roster, &b->head.roster, &b->head.device);
	if (role < ROLE_WRITER)
		return fail(ERR_REFUSED);
	if (brake_rests(n->brake, &b->head.device))
		return ERR_AGAIN;
	node_saw_clocks(n->tree, b);
	node_clock_note_date(n, true);
	return ERR_OK;
}

/* Return a log of the device that has forked.  After a fork at the first bundle, only the branches
 * may exist.  f->mine cannot be used, because an index built from a checkpoint may lack it. */
static const struct log_inc *forked(struct node *n, const struct log_fork *f)
{
	const struct log_inc *i = log_find(n->log, f->at.inc);

	return i ? i : log_find(n->log, node_branch(n, f->at.inc, 0));
}

/* Each fork is told of once, and at each start. */
static void tell_forks(struct node *n)
{
	for (; n->accept->forks_told < log_forks(n->log); n->accept->forks_told++) {
		const struct log_fork *f = log_fork_at(n->log, n->accept->forks_told);
		const struct log_inc *i = forked(n, f);
		const struct roster_member *m = i ? roster_find(n->roster, &i->device) : NULL;
		if (write_state_is_started(&n->write))
			step_report(&n->step, true,
				    "%s has sent two different histories: its store was copied, or "
				    "its software is faulty. Both are kept and merged as if two "
				    "computers had written them",
				    m ? m->name : "a computer");
	}
}

/* Whether this device may write by records that were made apart, and by none of them alone: then no
 * bundle of it could name one by which others take it. */
static bool is_apart(struct node *n)
{
	const struct device_id *self = &n->config.device.pub;
	struct hash head;

	if (roster_role(n->roster, self) < ROLE_WRITER)
		return false;
	roster_head(n->roster, &head);
	return roster_role_at(n->roster, &head, self) < ROLE_WRITER;
}

void node_accept_look(struct node *n)
{
	tell_forks(n);
	n->accept->apart = is_apart(n);
	n->accept->unsettled = !log_settled(n->log);
	const bool ended = log_own_limited(n->log);
	/* One without a bundle is judged by the roster of the day, so it may be trusted again: then
	 * what was left out of the tree will be accepted. */
	if (n->accept->own_ended && !ended && outbox_count(n->outbox)) {
		log_unsettle(n->log);
		n->accept->unsettled = true;
	}
	n->accept->own_ended = ended || (n->accept->own_ended && n->accept->unsettled);
	n->accept->own_limited = ended || log_own_forked(n->log);
	content_ends(n->content, n->accept->own_ended);
}

void node_accept_look_decided(struct node *n)
{
	node_accept_look(n);
	n->accept->decided = n->accept->unsettled;
}

bool node_accept_is_limited(const struct node *n)
{
	return n->accept->own_limited;
}

bool node_accept_has_ended(const struct node *n)
{
	return n->accept->own_ended;
}

bool node_accept_is_apart(const struct node *n)
{
	return n->accept->apart;
}

bool node_accept_take_hurry(struct node *n)
{
	const bool hurry = n->accept->hurry;

	n->accept->hurry = false;
	return hurry;
}

bool node_settled(const struct node *n)
{
	return !n->accept->unsettled;
}

/* usec; UINT64_MAX: it is settled, or busy */
/* Each rebuild is worth its time: some may go ahead of it. */
static uint64_t node_rebuild_due(const struct node *n)
{
	const uint64_t ahead = (NODE_REBUILD_BURST - 1) * NODE_REBUILD_USEC;
	const uint64_t worth = n->accept->rebuilt_usec[n->accept->decided];

	if (!write_state_is_started(&n->write) || !n->accept->unsettled || n->rebuild ||
	    outbox_busy(n->outbox))
		return UINT64_MAX;
	if (log_partial(n->log) || log_base_is_unfit(n->log)) /* programs must not use that tree */
		return 0;
	return worth > ahead ? worth - ahead : 0;
}

void node_accept_count_rebuild(struct node *n)
{
	uint64_t *worth = &n->accept->rebuilt_usec[n->accept->decided];

	*worth = MAX(*worth, n->now) + NODE_REBUILD_USEC;
}

bool node_wants_rebuild(const struct node *n)
{
	return node_rebuild_due(n) <= n->now;
}

/* An acceptance names a branch by its last bundle, so a rebuild recognizes it only after it has
 * held the branch's first one again.  Remember which held bundles are known to be accepted. */
enum err node_accept_remember(struct node *n)
{
	for (uint32_t k = 0; k < brake_count(n->brake); k++) {
		const struct where in = stands(n->tree, brake_at(n->brake, k));

		/* A replay that stopped at a fork lacks later logs.  Without the log's author,
		 * granted() would take that device's own roster records for an acceptance. */
		if (!log_find(n->log, in.inc))
			continue;
		const uint64_t seq = granted(n->tree, in.inc, false);

		if (seq < in.seq || seq <= vector_get(n->accept->let_go, in.inc))
			continue;
		const enum err e = note_released(n, (struct where){in.inc, seq});

		if (e)
			return e;
	}
	return ERR_OK;
}

/* ---- what is set aside ---- */

bool node_is_rejected(struct node *n, const struct log_inc *i)
{
	if (roster_rejected(n->roster, &i->device))
		return true;
	for (uint32_t k = 0; i && k < log_incs(n->log); k++) {
		if (roster_rejected_since(n->roster, &i->device, &i->born))
			return true;
		i = i->lost ? log_find(n->log, i->follows.inc) : NULL;
	}
	return false;
}

bool node_is_undecided(struct node *n, const struct vector *within)
{
	if (!log_unapplied(n->log))
		return false;
	const bool is_exact = within && !log_fork_since(n->log, within);

	for (uint32_t k = 0; k < log_incs(n->log); k++) {
		const struct log_inc *i = log_inc_at(n->log, k);

		if (i->applied == i->seq)
			continue;
		const uint64_t last = is_exact ? MIN(i->seq, vector_get(within, i->inc)) : i->seq;

		if (log_allowed(n->log, i) < last && !node_is_rejected(n, i))
			return true;
	}
	return false;
}

uint32_t node_aside(struct node *n, struct node_aside *ret, uint32_t max)
{
	uint32_t count = 0;

	const struct log_inc *own = log_find(n->log, log_current(n->log));
	if (own && max && (own->over || write_state_is_full(&n->write)))
		ret[count++] = (struct node_aside){
			.device = own->device, .inc = own->inc, .why = ASIDE_INCS};
	for (uint32_t k = 0; k < log_unapplied(n->log); k++) {
		const struct log_unapplied *u = log_unapplied_at(n->log, k);
		const struct log_inc *i = log_find(n->log, u->in.inc);
		uint32_t at = 0;
		while (at < count && ret[at].inc != u->in.inc)
			at++;
		if (at == max)
			continue;
		if (at == count) {
			ret[count++] = (struct node_aside){.device = i->device, .inc = i->inc};
			ret[at].why = on_braked(n->tree, i) < i->seq    ? ASIDE_BRAKE
				      : i->over                         ? ASIDE_INCS
				      : log_allowed(n->log, i) < i->seq ? ASIDE_LIMIT
									: ASIDE_CAUSES;
			ret[at].is_rejected = node_is_rejected(n, i);
			ret[at].is_retired = ret[at].why == ASIDE_LIMIT &&
					     unseen_retired(n->log, n->roster, i, NULL) == i->seq;
			uint64_t from;
			const struct braked *h = held_of(n->tree, i->inc, &from);
			ret[at].since_ms = h ? h->wall_ms : 0;
			ret[at].brake = h ? h->why : BRAKE_NONE;
		}
		ret[at].bundles++;
		ret[at].bytes += u->len;
	}
	return count;
}

/* brake_count() cannot answer this.  It also counts accepted bundles that a rebuild has held again
 * (see node_accept_remember()), until the roster next changes. */
bool node_has_braked_log(struct node *n)
{
	for (uint32_t k = 0; k < log_incs(n->log); k++)
		if (is_braked(n, log_inc_at(n->log, k)))
			return true;
	return false;
}

/* ---- logs that have forked ---- */

uint32_t node_forks(struct node *n, struct node_fork *ret, uint32_t max)
{
	uint32_t count = 0;

	for (uint32_t k = 0; k < log_forks(n->log) && count < max; k++) {
		const struct log_fork *f = log_fork_at(n->log, k);
		const struct log_inc *i = forked(n, f);
		if (i)
			ret[count++] = (struct node_fork){i->device, f->at};
	}
	return count;
}

uint64_t node_branch(struct node *n, uint64_t inc, uint32_t k)
{
	for (uint32_t a = 0; a < log_incs(n->log); a++) {
		const struct log_inc *i = log_inc_at(n->log, a);
		if (i->trunk.inc == inc && k-- == 0)
			return i->inc;
	}
	return 0;
}

struct bundle_tag node_tag(struct node *n, struct where in)
{
	return log_tag(n->log, in);
}

/* ---- hooks ---- */

static void fini(struct node *n)
{
	vector_unref(n->accept->let_go);
}

static enum err replay(struct node *n, const struct compact_entry *entry)
{
	return entry->kind == J_BRAKE ? brake_replay(n->brake, entry->body)
				      : node_accept_replay_released(n, entry->body);
}

static enum err rebuilt(struct node *n)
{
	n->accept->decided = n->accept->own_ended = false;
	/* the base may have ended some */
	n->accept->forks_told = MIN(n->accept->forks_told, log_forks(n->log));
	node_accept_look(n);
	return ERR_OK;
}

static void check(struct node *n)
{
	const struct node_accept *a = n->accept;

	assert(a->unsettled || (!log_partial(n->log) && !log_base_is_ahead(n->log))); /* I1 */
	assert(a->unsettled || !a->own_ended || a->own_limited); /* I2 */
}

const struct part node_accept_part = {
	PART_STATE(accept), .fini = fini,       .entries = {J_BRAKE, J_RELEASED},
	.replay = replay,   .rebuilt = rebuilt, .deadline = node_rebuild_due,
	.check = check,
};
