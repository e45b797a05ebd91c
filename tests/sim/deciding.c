// SPDX-License-Identifier: MIT
/* deciding.c - users who accept or reject mass changes: see deciding.h */
#include "deciding.h"
#include "needed.h"
#include "replica/parts/accept/node_guard.h"
#include "simnode.h"

#define ASIDE_LOOKED_AT 64

uint32_t deciding_mode(uint64_t seed, uint32_t node, uint32_t limit)
{
	const uint64_t world = dice_mix(seed) % 3; /* all hold, all warn, or both */
	const bool warns = world == 1 || (world == 2 && dice_mix(seed + node + 1) % 2);

	return warns ? limit + DECIDING_WARNS : limit;
}

static bool first_alert(struct simnode *n, struct alert *ret)
{
	return n->node && node_may_write(n->node) && !alerts_next(node_view(n->node), NULL, ret);
}

bool deciding_is_due(struct simnode *n)
{
	struct alert alert;

	return first_alert(n, &alert);
}

static void check_nothing_held(struct simnode *n)
{
	struct node_aside at[ASIDE_LOOKED_AT];
	const uint32_t count = node_aside(n->node, at, ASIDE_LOOKED_AT);

	for (uint32_t k = 0; k < count && n->config.brake.warn; k++)
		if (at[k].brake == BRAKE_MASS)
			world_fail(n->w, "node %u: holds a mass change, but should warn", n->no);
}

static uint64_t own_files(struct simnode *n)
{
	struct alert_author own;

	(void)alert_rows_author(node_view(n->node), &n->config.device.pub, &own);
	return own.files;
}

static enum err reject(struct simnode *n, const struct alert *alert)
{
	struct revert *revert = revert_new(alert);
	enum err e = ERR_OK;

	assert(revert);
	needed_reverts(n);
	while (!e && n->node && !n->dying && !revert_is_done(revert)) {
		const uint64_t before = own_files(n);

		e = simnode_step(n, &(struct event){.kind = EV_DECIDE,
						    .by_daemon = true,
						    .decide = {alert, revert}});
		if (!e && n->node && !n->dying && own_files(n) > before)
			world_fail(n->w, "node %u: counts its restoring changes as damage", n->no);
	}
	needed_reverted(n);
	world_say(n->w, "node %u restores %llu and leaves %llu", n->no,
		  (unsigned long long)revert_result(revert)->restored.count,
		  (unsigned long long)revert_result(revert)->left.count);
	revert_free(revert);
	return e;
}

void deciding_decide(struct simnode *n, bool accept)
{
	struct alert alert;
	struct alert after;

	if (!first_alert(n, &alert))
		return;
	check_nothing_held(n);
	const enum err e =
		accept ? simnode_step(n, &(struct event){.kind = EV_DECIDE, .decide.alert = &alert})
		       : reject(n, &alert);

	world_say(n->w, "node %u %s an alert: %s", n->no, accept ? "accepts" : "rejects",
		  err_text(e));
	if (e == ERR_AGAIN && node_is_ingesting_until(n->node, alert.latest.last_ms))
		return;
	if (e && e != ERR_NOSPC && e != ERR_ROFS)
		world_fail(n->w, "node %u: a decision on an alert says %s", n->no, err_text(e));
	if (!e && n->node && !n->dying && !alerts_find(node_view(n->node), &alert.device, &after) &&
	    after.latest.first == alert.latest.first)
		world_fail(n->w, "node %u: an alert stays after its decision", n->no);
}
