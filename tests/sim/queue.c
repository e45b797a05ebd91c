// SPDX-License-Identifier: MIT
/*
 * queue.c - worlds in which writers take jobs from a queue under "peerfs claim"
 *
 * Two to six writers run commands on one file while the network is cut, devices are away, and
 * daemons stop or are killed.  A command outlasts its daemon, as a real one does.  Its program
 * reads the number of the next job from an attribute of the root, and stores the following one when
 * it ends.  Some devices require all writers, as 0.11.0 does.  The oracle checks:
 *
 *  1. No two programs run at the same time.
 *  2. Each program reads the number that the previous one has stored, so no job runs twice.
 *  3. In the end, a job runs although as many writers as possible are away.
 */
#include "queue.h"
#include "faults.h"
#include "replica/claims.h"
#include "simnet.h"
#include "simnode.h"

#define NEXT_JOB "user.next-job"
#define POLL_USEC (SIM_SECOND / 10)

/* ---- the plan ---- */

void queue_draw(struct plan *p)
{
	static const enum item_kind acts[] = {ITEM_CLAIM, ITEM_CLAIM, ITEM_CLAIM, ITEM_CLAIM,
					      ITEM_CLAIM, ITEM_CLAIM, ITEM_CLAIM, ITEM_CLAIM,
					      ITEM_MAKE,  ITEM_CUT,   ITEM_AWAY,  ITEM_BREAK,
					      ITEM_HALF,  ITEM_KILL,  ITEM_STOP};
	struct dice d = {dice_mix(p->seed)};
	const uint32_t writers = 2 + (uint32_t)dice_below(&d, 5);
	uint64_t at = 2 * SIM_SECOND;

	p->count = writers + (uint32_t)dice_below(&d, 2);
	p->tiny = true;
	p->delay_usec = dice_below(&d, 200000);
	for (uint32_t k = 0; k < p->count; k++)
		p->nodes[k] = (struct plan_node){.role = k < writers ? ROLE_WRITER : ROLE_READER,
						 .rules = RULES_SUPPORTED};
	p->nodes[0].role = ROLE_ADMIN;
	for (uint64_t k = 20 + dice_below(&d, 40); k > 0; k--) {
		struct item *i = plan_add(p);

		at += 1 + dice_below(&d, dice_below(&d, 2) ? 4 * SIM_SECOND : p->delay_usec + 1);
		i->at = at;
		i->kind = acts[dice_below(&d, ARRAY_LEN(acts))];
		i->node = (uint32_t)dice_below(&d, writers);
		i->arg = dice_u64(&d);
		i->len = dice_below(&d, 15 * SIM_SECOND);
	}
}

/* ---- the program ---- */

static enum err set_attribute(struct simnode *n, const char *key, struct bytes value)
{
	struct event ev = {.kind = EV_XATTR,
			   .by_daemon = true,
			   .xattr = {.inode = INODE_ROOT, .key = bytes_text(key), .value = value}};

	return simnode_step(n, &ev);
}

static uint64_t read_next_job(struct simnode *n)
{
	struct bytes value;

	if (view_xattr(node_view(n->node), INODE_ROOT, bytes_text(NEXT_JOB), &value))
		return 0;
	struct rd r = rd_of(value);

	return rd_u64(&r);
}

static void start_program(struct simnode *n)
{
	struct world *w = n->w;
	const uint64_t job = read_next_job(n);

	world_say(w, "node %u: runs job %llu", n->no, (unsigned long long)job);
	for (const struct simnode *other = w->nodes; other < w->nodes + w->count; other++)
		if (other->claiming.phase == CLAIMING_RUNS)
			world_fail(w, "nodes %u and %u run a job at once", other->no, n->no);
	if (job != w->jobs_done)
		world_fail(w, "node %u: runs job %llu again", n->no, (unsigned long long)job);
	n->claiming.phase = CLAIMING_RUNS;
	n->claiming.until = w->now + world_about(w, SIM_SECOND);
}

static void end_program(struct simnode *n)
{
	uint8_t next[8];
	struct wr to = {.at = next, .room = sizeof(next)};

	wr_u64(&to, n->w->jobs_done + 1);
	if (set_attribute(n, NEXT_JOB, wr_view(&to)))
		return;
	n->w->jobs_done++;
	n->claiming.phase = CLAIMING_RELEASES;
}

/* ---- the command ---- */

/* The result is valid until the next call. */
static struct claim *own_claim(const struct simnode *n)
{
	static struct claim c = {.is_command = true, .is_mine = true, .path = "queue.lock"};

	c.device = n->config.device.pub;
	c.id = n->claiming.id;
	c.dir = INODE_ROOT;
	c.is_held = false;
	return &c;
}

static enum err store_claim(struct simnode *n, const struct claim *c, bool removes)
{
	char key[CLAIMS_KEY_MAX];
	struct wr value = {0};

	claims_key(c, NULL, key);
	if (!removes)
		claims_encode(c, NULL, &value);
	const enum err e = set_attribute(n, key, wr_view(&value));

	wr_fini(&value);
	n->claiming.published = (struct where){0, 0};
	n->claiming.written_at = n->w->now;
	return e;
}

static bool is_stored(struct simnode *n)
{
	char key[CLAIMS_KEY_MAX];
	struct bytes value;

	claims_key(own_claim(n), NULL, key);
	return !view_xattr(node_view(n->node), INODE_ROOT, bytes_text(key), &value);
}

/* COMPAT(0.11.0): that release asks all writers. */
static bool asks_all_writers(const struct simnode *n)
{
	return n->no && (n->w->p->seed + n->no) % 4 == 0;
}

static enum claim_verdict count_witnesses(struct simnode *n)
{
	static struct node_member members[SIM_NODES_MAX];
	struct claim_witness witnesses[SIM_NODES_MAX];
	const enum claim_quorum quorum =
		asks_all_writers(n) ? CLAIM_ASKS_NAMED : CLAIM_ASKS_MAJORITY;
	const uint32_t count = node_members(n->node, members, SIM_NODES_MAX);

	for (uint32_t i = 0; i < count; i++)
		witnesses[i] = claims_witness(n->node, &members[i], quorum,
					      members[i].role >= ROLE_WRITER && !members[i].self,
					      &n->claiming.published);
	return claim_rule_count(quorum, witnesses, count,
				(int64_t)(n->w->now - n->claiming.written_at) / 1000);
}

/* Do what the control method "claim" does. */
static void try_claim(struct simnode *n)
{
	const bool stored = is_stored(n);
	struct claim *c = own_claim(n);
	auto_claims list = {0};

	if (claims_load(n->node, &list))
		world_fail(n->w, "node %u: cannot read the claims", n->no);
	const enum claim_verdict verdict = count_witnesses(n);
	const enum claim_step step =
		claims_next_step(c, stored, claims_rival(n->node, &list, c), verdict);

	c->is_held = step == CLAIM_TAKE;
	if (step != CLAIM_WAIT && !store_claim(n, c, step == CLAIM_WITHDRAW) && c->is_held)
		start_program(n);
}

static void release(struct simnode *n)
{
	if (!is_stored(n) || !store_claim(n, own_claim(n), true))
		n->claiming.phase = CLAIMING_IDLE;
}

static void go_on(struct simnode *n)
{
	const bool is_late = n->w->now >= n->claiming.until;

	if (n->claiming.phase == CLAIMING_WAITS && !is_late)
		try_claim(n);
	else if (n->claiming.phase != CLAIMING_RUNS)
		release(n);
	else if (is_late)
		end_program(n);
}

void queue_timer(struct simnode *n)
{
	if (n->claiming.life != n->life) /* A request begins anew with the next daemon. */
		n->claiming.published = (struct where){0, 0};
	n->claiming.life = n->life;
	if (n->node && !n->stopping && node_may_write(n->node))
		go_on(n);
	if (n->claiming.phase != CLAIMING_IDLE)
		world_timer(n->w, TIMER_CLAIM, 1 + world_about(n->w, POLL_USEC))->node = n->no;
}

static void start_command(struct simnode *n, uint64_t timeout_usec)
{
	n->claiming = (struct claiming){.phase = CLAIMING_WAITS,
					.id = 1 + world_below(n->w, INT64_MAX),
					.until = n->w->now + timeout_usec};
	queue_timer(n);
}

void queue_item(struct simnode *n, const struct item *item)
{
	if (n->role >= ROLE_WRITER && n->claiming.phase == CLAIMING_IDLE)
		start_command(n, item->len);
}

/* ---- the end ---- */

static bool are_commands_over(struct world *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		if (w->nodes[k].claiming.phase != CLAIMING_IDLE)
			return false;
	return true;
}

static bool is_calm(struct world *w)
{
	char why[256];

	return are_commands_over(w) && world_converged(w, why, sizeof(why));
}

/* Cut off the largest minority of the writers, which never includes the first device. */
static void cut_off_minority(struct world *w)
{
	uint32_t writers = 0;

	while (writers < w->count && w->nodes[writers].role >= ROLE_WRITER)
		writers++;
	for (uint32_t away = writers / 2 + 1; away < writers; away++)
		for (uint32_t k = 0; k < w->count; k++)
			w->cut[away][k] = w->cut[k][away] = k != away;
	simnet_cut(w, world_chance(w, 2));
}

void queue_finale(struct world *w, world_run_until *run_until)
{
	w->healed = true;
	faults_heal(w);
	if (!run_until(w, is_calm)) {
		world_fail(w, "the commands do not end");
		return;
	}
	const uint64_t before = w->jobs_done;

	cut_off_minority(w);
	start_command(&w->nodes[0], 60 * SIM_SECOND);
	if (!run_until(w, are_commands_over) || w->jobs_done == before)
		world_fail(w, "no job runs while a minority of the writers is away");
}
