// SPDX-License-Identifier: MIT
/*
 * world.c - one run: make a folder, let devices join, carry out the plan, heal, judge
 *
 *	join --all are members--> safety (the plan) --all done--> liveness (healed, quiet)
 *	--converged--> read everything --> silence: nobody writes any more
 *	--> in worlds that collect: all retention times pass, and no garbage is left
 *
 * I1  everything random comes from the plan or from w->dice, which are cast anew for each timer
 *     from the seed, the time and whom it concerns; nothing depends on addresses, real time or
 *     the environment
 */
#include "world.h"
#include "aging.h"
#include "blocks.h"
#include "checkpointing.h"
#include "dates.h"
#include "deciding.h"
#include "excuses.h"
#include "fake_suite.h"
#include "faults.h"
#include "helping.h"
#include "liar.h"
#include "needed.h"
#include "oracle.h"
#include "queue.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_base.h"
#include "returning.h"
#include "roaming.h"
#include "simfile.h"
#include "simnet.h"
#include "simnode.h"
#include "simpool.h"
#include "theft.h"
#include "thinning.h"
#include "timing.h"
#include "users.h"
#include <stdarg.h>
#include <stdlib.h>

#define JOIN_LIMIT (20 * 60 * SIM_SECOND)
#define HEAL_LIMIT (10 * 60 * SIM_SECOND)
#define READ_LIMIT (10 * 60 * SIM_SECOND)
#define CHECKPOINT_LIMIT                                                                           \
	(60 * 60 * SIM_SECOND) /* it waits while a mass change may be under way                    \
				*/
#define MEET (10 * SIM_SECOND) /* in this time all that may be connected are */
#define DECIDE (5 * SIM_SECOND) /* members look so often what their brakes hold */
#define BRAKE_SHARE 10 /* percent */
#define BRAKE_SLOW_WORK 12000 /* of some brakes: what a dozen records take */
#define SILENCE (90 * SIM_SECOND)
#define SEASON_ACTS 12
#define FORGET_LIMIT (10 * 60 * SIM_SECOND)
#define EXPIRY_ROUNDS 7 /* after a wrong clock, several retention times must pass */
#define EXPIRY_WORK (90 * SIM_SECOND)
#define STEPS_MAX UINT64_C(3000000) /* of all nodes: more is a storm */

/* ---- telling ---- */

static void tell_birth(void *arg, enum err e, const char *file, int line)
{
	(void)arg;
	printf("    %s:%d: %s\n", file, line, err_text(e));
}

static void tell_logs(const struct world *w, const struct simnode *n)
{
	const struct log *log = n->node->log;

	for (uint32_t k = 0; k < log_incs(log); k++) {
		const struct log_inc *i = log_inc_at(log, k);
		const struct roster_member *author = roster_find(n->node->roster, &i->device);

		world_say(w,
			  "node %u: log %016llx of %s: %llu held, %llu applied, %llu in the base%s",
			  n->no, (unsigned long long)i->inc, author ? author->name : "a stranger",
			  (unsigned long long)i->seq, (unsigned long long)i->applied,
			  (unsigned long long)vector_get(log_base_cut(log), i->inc),
			  i->trunk.inc ? ", a branch" : "");
	}
}

void world_fail(struct world *w, const char *format, ...)
{
	va_list args;

	if (w->failed)
		return;
	w->failed = true;
	int n = snprintf(w->why, sizeof(w->why),
			 "at %llu.%06llu s: ", (unsigned long long)(w->now / SIM_SECOND),
			 (unsigned long long)(w->now % SIM_SECOND));
	va_start(args, format);
	vsnprintf(w->why + n, sizeof(w->why) - (size_t)n, format, args);
	va_end(args);
	if (!w->verbose)
		return;
	err_trail(tell_birth, NULL);
	for (const struct simnode *m = w->nodes; m < w->nodes + w->count; m++)
		if (m->node)
			tell_logs(w, m);
}

void world_say(const struct world *w, const char *format, ...)
{
	va_list args;

	if (!w->verbose)
		return;
	printf("%8llu.%06llu  ", (unsigned long long)(w->now / SIM_SECOND),
	       (unsigned long long)(w->now % SIM_SECOND));
	va_start(args, format);
	vprintf(format, args);
	va_end(args);
	printf("\n");
	fflush(stdout);
}

void world_trace(struct world *w, const void *at, size_t len)
{
	w->trace = hash_xxh((struct bytes){at, len}, w->trace);
}

void world_trace_u64(struct world *w, uint64_t v)
{
	world_trace(w, &v, sizeof(v));
}

/* ---- chance ---- */

uint64_t world_below(struct world *w, uint64_t bound)
{
	return dice_below(&w->dice, bound);
}

bool world_chance(struct world *w, uint32_t one_in)
{
	return one_in && dice_below(&w->dice, one_in) == 0;
}

uint64_t world_about(struct world *w, uint64_t usec)
{
	return 1 + dice_below(&w->dice, 2 * usec + 1);
}

/* I1.  Numbers that shift when something else is left out (sessions, works) have no part in it. */
static void cast(struct world *w, const struct timer *t)
{
	uint64_t pair = t->kind == TIMER_CONNECT ? t->a << 8 | t->b : 0;

	w->dice.s = dice_mix(w->p->seed ^ dice_mix(t->at)) +
		    dice_mix((uint64_t)t->kind << 32 | t->node << 16 | pair);
}

/* ---- timers ---- */

static bool earlier(const struct timer *a, const struct timer *b)
{
	return a->at != b->at ? a->at < b->at : a->seq < b->seq;
}

struct timer *world_timer(struct world *w, enum timer_kind kind, uint64_t delay)
{
	struct timer t = {.kind = kind, .at = w->now + delay, .seq = ++w->seq};
	uint32_t k = w->heap_count++;

	if (k == w->heap_room) {
		w->heap_room = w->heap_room ? w->heap_room * 2 : 256;
		w->heap = realloc(w->heap, w->heap_room * sizeof(*w->heap));
		assert(w->heap);
	}
	while (k && earlier(&t, &w->heap[(k - 1) / 2])) {
		w->heap[k] = w->heap[(k - 1) / 2];
		k = (k - 1) / 2;
	}
	w->heap[k] = t;
	return &w->heap[k]; /* a, b and bytes have no part in the order */
}

struct timer *world_timer_of(struct simnode *n, enum timer_kind kind, uint64_t delay)
{
	struct timer *t = world_timer(n->w, kind, delay);

	t->node = n->no;
	t->life = n->life;
	return t;
}

static struct timer timer_take(struct world *w)
{
	struct timer first = w->heap[0], last = w->heap[--w->heap_count];
	uint32_t k = 0;

	for (;;) {
		uint32_t c = 2 * k + 1;
		if (c >= w->heap_count)
			break;
		if (c + 1 < w->heap_count && earlier(&w->heap[c + 1], &w->heap[c]))
			c++;
		if (earlier(&last, &w->heap[c]))
			break;
		w->heap[k] = w->heap[c];
		k = c;
	}
	w->heap[k] = last;
	return first;
}

void world_skip(struct world *w, uint64_t usec)
{
	w->now += usec;
	for (uint32_t k = 0; k < w->heap_count; k++)
		w->heap[k].at += usec;
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++) {
		n->full_until += n->full_until ? usec : 0;
		n->tick_at = w->now;
		(void)world_timer_of(n, TIMER_TICK, 0);
	}
	world_say(w, "%llu seconds have passed", (unsigned long long)(usec / SIM_SECOND));
}

/* ---- the loop ---- */

static void settle(struct world *w)
{
	for (uint32_t k = 0; k < w->count; k++) {
		struct simnode *n = &w->nodes[k];
		if (n->node && n->dying) {
			simnode_end(n, n->dying == CRASH_KILL ? SIMNODE_KILL : SIMNODE_POWER);
			(void)world_timer_of(n, TIMER_START, n->crash_len);
		}
		if (!n->node || !n->stopping || !node_idle(n->node))
			continue;
		simnode_end(n, SIMNODE_CLEAN);
		(void)world_timer_of(n, TIMER_START, world_about(w, SIM_SECOND));
	}
}

static void on_item(struct world *w, uint64_t k, bool was_awaited)
{
	const struct item *i = &w->p->items[k];

	w->items -= !was_awaited;
	w->dice.s = i->arg;
	if (i->waits && !was_awaited)
		checkpointing_await(w, (uint32_t)k);
	else if (i->kind < ITEM_ROLE)
		users_act(&w->nodes[i->node], i->kind);
	else if (!w->healed)
		faults_item(w, (uint32_t)k);
}

static void next(struct world *w)
{
	struct timer t = timer_take(w);

	w->now = t.at;
	cast(w, &t);
	switch (t.kind) {
	case TIMER_TICK:
	case TIMER_SEAL:
	case TIMER_BUNDLE:
	case TIMER_READ:
	case TIMER_START:
	case TIMER_STOP:
	case TIMER_UPGRADE:
	case TIMER_MEASURE:
	case TIMER_SEALED:
	case TIMER_SUPPLY:
	case TIMER_COMMAND:
	case TIMER_LOSE:
	case TIMER_REBUILD:
	case TIMER_ERASE:
	case TIMER_JUDGE:
		simnode_timer(&w->nodes[t.node], &t);
		break;
	case TIMER_DELIVER:
	case TIMER_DOWN:
	case TIMER_BREAK:
	case TIMER_CONNECT:
		simnet_timer(w, &t);
		break;
	case TIMER_ITEM:
	case TIMER_AWAITED:
		on_item(w, t.a, t.kind == TIMER_AWAITED);
		break;
	case TIMER_CLAIM:
		queue_timer(&w->nodes[t.node]);
		break;
	case TIMER_HEAL:
		faults_over(w, &t);
		break;
	}
	free(t.bytes);
	if (!w->failed)
		settle(w);
	for (unsigned k = 1; w->steps > STEPS_MAX && k <= EV_TICK; k++)
		world_say(w, "%llu events of kind %u", (unsigned long long)w->events[k], k);
	if (w->steps > STEPS_MAX)
		world_fail(w, "a storm: %llu steps", (unsigned long long)w->steps);
}

/* Run for so long, or until done() says so; false: it never did. */
static bool run(struct world *w, uint64_t usec, bool (*done)(struct world *w))
{
	uint64_t end = w->now + usec, look = w->now;

	while (!w->failed && w->heap_count && w->heap[0].at <= end) {
		/* When all should be calm, also before a long silence: else only bursts are seen.
		 */
		const uint64_t t = w->quiet ? w->heap[0].at : w->now;
		if (done && t >= look) {
			if (done(w))
				return true;
			look = t + SIM_SECOND / 4;
		}
		next(w);
	}
	return !w->failed && done && done(w);
}

/* ---- where it stands ---- */

static bool all_members(struct world *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		if (!w->p->nodes[k].late &&
		    (!w->nodes[k].node || !node_is_member(w->nodes[k].node)))
			return false;
	return true;
}

/* An admin may remove a late device before that device has heard of its admission. */
static bool late_ones_joined(struct world *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		if ((w->p->nodes[k].late && !w->nodes[k].admitted && !w->nodes[k].limited) ||
		    (w->nodes[k].returning && !w->nodes[k].left && !world_counts(w, k)))
			return false;
	return true;
}

bool world_counts(const struct world *w, uint32_t k)
{
	struct node *first = w->nodes[0].node;

	return !w->nodes[k].liar && !w->nodes[k].left && w->nodes[k].role != ROLE_HELPER &&
	       (!first || node_role(first, &w->nodes[k].config.device.pub) != ROLE_NONE);
}

bool world_is_member(const struct simnode *n)
{
	return node_role(n->w->nodes[0].node, &n->config.device.pub) != ROLE_NONE;
}

/* What is done waits until somebody listens. */
static bool alone(const struct world *w)
{
	uint32_t others = 0;

	for (uint32_t k = 1; k < w->count; k++)
		others += world_counts(w, k);
	return others == 0;
}

/* Return true if two nodes with equal vectors hold different bundles under one number.  Their log
 * has forked, and they find out when they meet.  A node may lack the tag of a truncated bundle. */
static bool has_unnoticed_fork(struct node *a, struct node *b)
{
	const struct vector *vec = node_vector(a);

	for (uint32_t k = 0; vec && k < vec->count; k++) {
		const struct bundle_tag x = node_tag(a, vec->at[k]), y = node_tag(b, vec->at[k]);

		if (!bundle_tag_none(&x) && !bundle_tag_none(&y) && memcmp(&x, &y, sizeof(x)) != 0)
			return true;
	}
	return false;
}

bool world_converged(struct world *w, char *why, size_t size)
{
	why[0] = '\0';
	for (uint32_t k = 0; k < w->count; k++) {
		struct simnode *n = &w->nodes[k];
		if (!world_counts(w, k))
			continue;
		if (!n->node) {
			snprintf(why, size, "node %u is down", k);
			return false;
		}
		if (!node_is_member(n->node))
			snprintf(why, size, "node %u is no member", k);
		else if (!node_idle(n->node) && !alone(w))
			snprintf(why, size, "node %u is not idle: %llu works, %llu records held", k,
				 (unsigned long long)content_works(n->node->content),
				 (unsigned long long)outbox_count(n->node->outbox));
		else if (!returning_is_settled(n))
			snprintf(why, size, "node %u is still loading or truncating", k);
		else if (!node_settled(n->node))
			snprintf(why, size, "node %u has yet to make its tree again", k);
		else if (n->tick_at <= w->now)
			(void)snprintf(why, size, "node %u has work that is due", k);
		else if (log_waiting(n->node->log) && !plan_lies(w->p))
			snprintf(why, size, "node %u: %llu bundles wait", k,
				 (unsigned long long)log_waiting(n->node->log));
		else if (!vector_equal(node_vector(n->node), node_vector(w->nodes[0].node)))
			snprintf(why, size, "node %u has not the bundles that node 0 has", k);
		else if (has_unnoticed_fork(n->node, w->nodes[0].node))
			(void)snprintf(why, size, "nodes 0 and %u hold different branches", k);
		else if (!roaming_knows_all(n))
			snprintf(why, size, "node %u has an outdated address of a member", k);
		if (why[0])
			return false;
	}
	if (!simnet_silent(w) && !plan_lies(w->p))
		snprintf(why, size, "messages are on their way");
	return !why[0];
}

static bool converged(struct world *w)
{
	char why[256];

	return w->nodes[0].node && world_converged(w, why, sizeof(why));
}

static bool undecided(struct world *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		if (world_counts(w, k) && faults_held(&w->nodes[k]))
			return true;
	return false;
}

static bool decided(struct world *w)
{
	return converged(w) && !undecided(w);
}

static bool plan_done(struct world *w)
{
	return w->items == 0;
}

static bool reads_done(struct world *w)
{
	return !simfile_reading(w);
}

/* ---- beginning ---- */

static void node_setup(struct world *w, uint32_t k)
{
	struct simnode *n = &w->nodes[k];
	const struct plan_node *p = &w->p->nodes[k];

	n->w = w;
	n->no = k;
	n->tick_at = UINT64_MAX;
	simpool_pair(&n->config.device, (uint8_t)((w->p->seed + 5 * k) % 256));
	snprintf(n->config.device_name, sizeof(n->config.device_name), "device%u", k);
	n->config.read_timeout_ms = 20000;
	n->config.keep_ms = p->keep_ms ? p->keep_ms : TIMING_KEEP_MS;
	n->config.rules = p->rules;
	n->config.checkpoint_bytes = w->p->checkpoint_bytes;
	n->config.thin_early_bytes = thinning_is_planned(w->p) ? THINNING_MIN_BYTES : 0;
	const bool warns = p->brake > DECIDING_WARNS;
	const uint32_t limit = warns ? p->brake - DECIDING_WARNS : p->brake;
	if (limit)
		n->config.brake = (struct brake_limits){BRAKE_SHARE, limit,
							limit == 3 ? BRAKE_SLOW_WORK : 0, warns};
	n->role = p->role;
	n->skew_ms = p->skew_ms;
	n->drift_ppm = p->drift_ppm;
	dice_bytes(&w->dice, n->secret, sizeof(n->secret));
	n->joining = k > 0;
	n->stale = p->late;
	if (p->lies)
		liar_init(n, p->lies);
}

static void invite_all(struct world *w)
{
	for (uint32_t k = 1; k < w->count && !w->failed; k++) {
		struct event ev = {.kind = EV_INVITE};
		memcpy(ev.invite.secret, w->nodes[k].secret, sizeof(ev.invite.secret));
		ev.invite.role = w->nodes[k].role;
		if (w->nodes[k].liar)
			ev.invite.role = MAX(ev.invite.role, ROLE_READER); /* see demote() */
		ev.invite.expires_ms = INT64_MAX;
		enum err e = simnode_step(&w->nodes[0], &ev);
		if (e)
			world_fail(w, "invite says %s", err_text(e));
	}
	simdisk_sync(&w->nodes[0].disk);
}

static void items_begin(struct world *w, bool early)
{
	for (uint32_t k = 0; k < w->p->items_count; k++) {
		if (w->p->items[k].early != early)
			continue;
		world_timer(w, TIMER_ITEM, w->p->items[k].at)->a = k;
		w->items++;
	}
}

static void begin(struct world *w)
{
	seal_use_fake(!w->p->real);
	w->dice.s = dice_mix(w->p->seed);
	w->count = w->p->count;
	w->nodes = calloc(w->count, sizeof(*w->nodes));
	assert(w->nodes);
	oracle_init(w);
	blocks_init(w);
	needed_init(w);
	checkpointing_init(w);
	for (uint32_t k = 0; k < w->count; k++)
		node_setup(w, k);
	simnode_found(&w->nodes[0]);
	for (uint32_t k = 0; k < w->count && !w->failed; k++) {
		w->nodes[k].config.folder = w->nodes[0].config.folder;
		if (!w->p->nodes[k].late)
			simnode_start(&w->nodes[k]);
	}
	if (!w->failed)
		invite_all(w);
	simnet_init(w);
	if (w->verbose)
		plan_write(w->p, stdout);
}

static void end(struct world *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		simnode_free(&w->nodes[k]);
	simnet_fini(w);
	while (w->heap_count) {
		struct timer t = timer_take(w);
		free(t.bytes);
	}
	free(w->heap);
	free(w->nodes);
	wr_fini(&w->scratch);
	wr_fini(&w->purged);
	wr_fini(&w->dates);
	wr_fini(&w->saves);
	wr_fini(&w->replaced);
	wr_fini(&w->checkpoints);
	oracle_fini(w);
	blocks_fini(w);
	needed_fini(w);
	checkpointing_fini(w);
}

/* ---- phases ---- */

static void join(struct world *w)
{
	items_begin(w, true);
	w->healed = w->items == 0;
	if (!run(w, JOIN_LIMIT, all_members))
		world_fail(w, "not all have joined");
}

/* A hostile helper is let in as a reader and loses that role, so it has had the keys.  It stays
 * what it is where the first device is down or has no room to say so. */
static void demote(struct world *w)
{
	for (uint32_t k = 1; k < w->count && !w->failed; k++) {
		struct event ev = {.kind = EV_ADMIT};
		if (w->nodes[k].role != ROLE_HELPER || !w->nodes[k].liar || !w->nodes[0].node)
			continue;
		ev.member.what = MEMBER_ROLE;
		ev.member.subject = w->nodes[k].config.device.pub;
		ev.member.role = ROLE_HELPER;
		enum err e = simnode_step(&w->nodes[0], &ev);
		if (e && !(e == ERR_NOSPC && w->nodes[0].full_until))
			world_fail(w, "a helper: %s", err_text(e));
	}
}

static void safety(struct world *w)
{
	demote(w);
	w->healed = false;
	items_begin(w, false);
	(void)run(w, UINT64_MAX / 2, plan_done);
	if (w->checkpointing) /* items may still wait for a checkpoint */
		(void)run(w, MEET, NULL);
}

/* Until all have converged; members decide about what is held meanwhile. */
static bool settles(struct world *w)
{
	if (!plan_brakes(w->p))
		return run(w, HEAL_LIMIT, converged);
	for (uint64_t end = w->now + HEAL_LIMIT; !w->failed && w->now < end;) {
		uint64_t before = w->now;
		if (run(w, DECIDE, decided))
			return true;
		w->now = MAX(w->now, before + DECIDE);
		faults_decide(w);
	}
	return false;
}

static bool settles_after_upgrade(struct world *w)
{
	return !w->failed && checkpointing_upgrade_cut_off(w) && settles(w);
}

/* Members rightly wait for one that has left unheard, until an admin retires it.  Return true if
 * there was one. */
static bool retire_the_unheard(struct world *w)
{
	bool found = false;

	for (uint32_t k = 1; k < w->count && w->nodes[0].node; k++) {
		const struct device_id *who = &w->nodes[k].config.device.pub;
		struct event ev = {.kind = EV_ADMIT, .member = {MEMBER_RETIRE, *who, ROLE_NONE}};
		if (!w->nodes[k].left || node_role(w->nodes[0].node, who) == ROLE_NONE)
			continue;
		found = true;
		if (simnode_step(&w->nodes[0], &ev))
			world_fail(w, "node %u cannot be retired", k);
	}
	return found;
}

static bool settles_after_retirement(struct world *w)
{
	return !w->failed && excuses_use(EXCUSE_ABSENT_MEMBER, returning_needs_absent_member(w)) &&
	       retire_the_unheard(w) && settles(w);
}

static bool any_down(const struct world *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		if (world_counts(w, k) && !w->nodes[k].node)
			return true;
	return false;
}

static bool any_former_member(const struct world *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		if (w->nodes[k].removed)
			return true;
	return false;
}

static void liveness(struct world *w)
{
	char why[256];

	if (w->failed)
		return;
	w->healed = w->quiet = true;
	faults_heal(w);
	if (!late_ones_joined(w) && !run(w, JOIN_LIMIT, late_ones_joined))
		world_fail(w, "a late device has not joined");
	if (!settles(w) && !settles_after_upgrade(w) && !settles_after_retirement(w) &&
	    !w->failed) {
		(void)world_converged(w, why, sizeof(why));
		world_fail(w, "has not converged: %s", why);
	}
	const uint64_t loads = w->counts[COUNT_LOADED];

	(void)run(w, MEET, NULL);
	/* A device may just have loaded a new checkpoint, and saved its quarantined edits. */
	if (!w->failed && w->counts[COUNT_LOADED] != loads && !settles(w))
		world_fail(w, "has not converged again after a late load");
	/* A crash that was to come at some step may have come only now. */
	if (!w->failed && any_down(w) && !settles(w))
		world_fail(w, "has not converged again after a late crash");
	/* Convergence does not wait for the last bundles of a former member.  A helper may just
	 * have passed them on, and they may need a decision. */
	if (!w->failed && any_former_member(w) && undecided(w) && !settles(w))
		world_fail(w, "has not converged again after the bundles of a former member");
	needed_converged(w);
}

/* What a liar kept back until now may just be on its way through the others. */
static void judge(struct world *w)
{
	if (!w->failed && plan_lies(w->p) && !settles(w))
		world_fail(w, "no longer of one mind, for what liars say");
	if (!w->failed)
		oracle_end(w);
}

/* A device saves its quarantined edits at the next checkpoint, and others may hold that back. */
static bool settles_after_rescue(struct world *w)
{
	return w->counts[COUNT_LOADED] && undecided(w) && settles(w);
}

/* Return true if the tree needs a block that has been freed everywhere, for an accepted reason. */
static bool has_excused_loss(struct world *w)
{
	const struct block_list *all = blocks_all(w);

	for (uint32_t k = 0; k < all->count; k++)
		if (all->at[k]->lost && all->at[k]->excused)
			return true;
	return false;
}

/* A keeper, or a helper that has lost its store, asks each member for each missing block in turn.
 * On a slow network that takes longer than MEET, and it is repeated at growing intervals if nobody
 * has them. */
static bool settles_after_retry(struct world *w)
{
	return (plan_has(w->p, ITEM_LOSE_STORE, ITEM_LOSE_STORE) || has_excused_loss(w)) &&
	       !simnet_silent(w) && run(w, SILENCE, converged);
}

/* A device that has just loaded a checkpoint may search for older history for longer than MEET. */
static bool settles_after_load(struct world *w, uint64_t loads)
{
	return w->counts[COUNT_LOADED] != loads && settles(w);
}

/* Check that the world is still converged, apart from periodic messages.  loads is the number of
 * checkpoints that had been loaded before the preceding wait. */
static void still_converged(struct world *w, uint64_t loads)
{
	char why[256];

	if (run(w, MEET, converged) || w->failed || settles_after_rescue(w) ||
	    settles_after_retry(w) || settles_after_load(w, loads))
		return;
	(void)world_converged(w, why, sizeof(why));
	world_fail(w, "no longer converged: %s", why);
}

/* Return the bit mask of former members with an unfinished or unpublished edit.  Convergence does
 * not wait for it. */
static uint64_t unfinished_leavers(const struct world *w)
{
	uint64_t mask = 0;

	for (uint32_t k = 0; k < w->count; k++)
		if (!world_counts(w, k) && w->nodes[k].node && !node_idle(w->nodes[k].node))
			mask |= UINT64_C(1) << k;
	return mask;
}

/* Once converged, nobody writes any more, whatever time passes.  What liars say does not count. */
static void silence(struct world *w)
{
	if (w->failed)
		return;
	const uint64_t leavers = unfinished_leavers(w);
	uint32_t rounds = 0;
	uint64_t loads;
	bool wrote;

	/* A device saves its quarantined edits when the next checkpoint comes, which may be now.
	 * Convergence does not wait for liars either, and their late changes may need a repair. */
	do {
		const uint32_t before = oracle_bundles(w, leavers);

		loads = w->counts[COUNT_LOADED];
		(void)run(w, SILENCE, NULL);
		/* One that is alone with liars publishes when one of them listens. */
		wrote = oracle_bundles(w, leavers) != before && !alone(w);
	} while ((loads != w->counts[COUNT_LOADED] || (wrote && plan_lies(w->p))) && ++rounds < 3);
	if (loads != w->counts[COUNT_LOADED])
		world_fail(w, "checkpoints are loaded again and again");
	if (!w->failed && wrote)
		world_fail(w, "somebody wrote though all was quiet");
	if (!plan_lies(w->p))
		still_converged(w, loads);
}

/* All that was removed is forgotten, everywhere, and all show the same as before. */
static void forgetting(struct world *w)
{
	const uint64_t loads = w->counts[COUNT_LOADED];

	(void)retire_the_unheard(w);
	if (!run(w, FORGET_LIMIT, oracle_forgotten) && !w->failed)
		world_fail(w, "removals are still remembered");
	still_converged(w, loads);
	if (!w->failed)
		oracle_end(w);
}

/* A few acts more, on what is left. */
static void second_season(struct world *w)
{
	if (w->failed)
		return;
	w->quiet = false;
	for (uint32_t k = 0; k < SEASON_ACTS && !w->failed; k++) {
		w->dice.s = dice_mix(w->p->seed + k);
		struct simnode *n = &w->nodes[dice_below(&w->dice, w->count)];
		users_act(n, ITEM_MAKE + (enum item_kind)dice_below(&w->dice, ITEM_FSYNC));
		(void)run(w, SIM_SECOND, NULL);
	}
	liveness(w);
	if (!w->failed)
		oracle_end(w);
}

static void meet(struct world *w)
{
	(void)run(w, MEET, NULL);
}

/* With all members online, time passes until every old version has expired and is gone. */
static void expire_all(struct world *w)
{
	char why[256];

	for (uint32_t round = 0; round < EXPIRY_ROUNDS && !w->failed; round++) {
		/* A report of the new time that is in flight would be wrong after the skip. */
		if (timing_set_right(w))
			meet(w);
		aging_pass_retention(w, round);
		(void)run(w, EXPIRY_WORK, NULL);
		if (aging_is_clean(w, why, sizeof(why)))
			return;
		if (round >= EXPIRY_ROUNDS / 2) {
			aging_give_up_held(w);
			meet(w);
		}
	}
	world_fail(w, "%s", why);
}

static bool run_until(struct world *w, bool (*done)(struct world *w))
{
	if (!plan_brakes(w->p))
		return run(w, HEAL_LIMIT, done);
	for (const uint64_t end = w->now + CHECKPOINT_LIMIT; !w->failed && w->now < end;) {
		const uint64_t before = w->now;

		if (run(w, MEET, done))
			return true;
		w->now = MAX(w->now, before + MEET);
		faults_decide(w);
	}
	return false;
}

/* All members truncate their logs and lose their indexes, and still show the same. */
static void truncation(struct world *w)
{
	checkpointing_finale(w, run_until);
	liveness(w);
	judge(w);
	if (w->failed || plan_lies(w->p) || !checkpointing_lists_ended_log(w))
		return;
	second_season(w);
	if (!w->failed)
		checkpointing_fold(w, run_until);
	second_season(w);
}

static void read_everything(struct world *w)
{
	if (w->failed)
		return;
	simfile_read_all(w);
	if (!run(w, READ_LIMIT, reads_done))
		world_fail(w, "reads do not end");
}

static void heal_and_judge(struct world *w)
{
	const struct plan *p = w->p;

	liveness(w);
	judge(w);
	read_everything(w);
	if (thinning_is_planned(p)) /* The other worlds check expiry. */
		return;
	silence(w);
	judge(w);
	if (!w->failed && !plan_lies(w->p)) {
		forgetting(w);
		second_season(w);
	}
	if (!w->failed && !plan_lies(w->p))
		forgetting(w);
	if (!w->failed && !plan_lies(w->p) && p->checkpoint_bytes)
		truncation(w);
	if (!w->failed && p->collects) {
		expire_all(w);
		helping_check_end(w);
		read_everything(w);
	}
	if (!w->failed && !plan_lies(w->p))
		timing_finale(w, meet);
}

enum world_answer world_run(const struct plan *p, bool verbose, struct world_sum *sum,
			    char why[1024])
{
	struct world *w = calloc(1, sizeof(*w));

	assert(w);
	w->p = p;
	w->verbose = verbose;
	begin(w);
	if (!w->failed)
		join(w);
	if (!w->failed)
		safety(w);
	if (!w->failed && plan_has(p, ITEM_UNTIL, ITEM_UNTIL))
		dates_lift(w);
	if (!w->failed && plan_has(p, ITEM_CLAIM, ITEM_CLAIM))
		queue_finale(w, run_until);
	if (plan_has(p, ITEM_SAVE, ITEM_BURY)) /* such a world cannot heal */
		(void)run(w, EXPIRY_WORK, NULL);
	else if (plan_has(p, ITEM_OWN, ITEM_OWN))
		theft_finale(w, run_until);
	else
		heal_and_judge(w);
	end(w);
	enum world_answer a = w->failed ? WORLD_FAILED : WORLD_OK;
	*sum = (struct world_sum){.trace = w->trace, .applied = w->applied};
	memcpy(sum->counts, w->counts, sizeof(sum->counts));
	memcpy(why, w->why, 1024);
	free(w);
	return a;
}
