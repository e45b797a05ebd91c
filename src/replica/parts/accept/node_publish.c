// SPDX-License-Identifier: MIT
/* node_publish.c - when the records of this device become bundles */
#include "replica/parts/accept/node_publish.h"
#include "replica/content/barrier.h"
#include "replica/content/content_database.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"

struct node_publish {
	bool cut_all; /* EV_CUT was given: publish without waiting for acknowledgements */
};

void node_publish_hurry(struct node *n)
{
	n->publish->cut_all = true;
}

enum err node_publish_all(struct node *n)
{
	node_publish_hurry(n);
	content_database_hurry(n->databases);
	return content_cut_all(n->content, &n->step);
}

static enum err publish(struct node *n, const struct event *ev)
{
	struct outbox_policy p = {.listening = spread_listening(n->spread),
				  .unacked = spread_unacked(n->spread),
				  .all = n->publish->cut_all,
				  .device = n->config.device.pub,
				  .folder = n->config.folder};

	(void)ev;
	if (!write_state_is_active(&n->write) || node_trust_waits(n, &node_publish_part))
		return ERR_OK; /* a bundle under way would hold up the tree made again */
	p.all |= node_accept_is_limited(n) || roster_role(n->roster, &p.device) == ROLE_NONE;
	node_accept_head(n, &p.roster);
	p.epoch = node_roster_epoch(n);
	n->publish->cut_all =
		n->publish->cut_all && !node_idle(n); /* all that was asked for has left */
	const enum err e = barrier_oldest(n->content, n->now, &p.barrier);
	return e ? e : outbox_publish(n->outbox, &n->step, &p);
}

static uint64_t deadline(const struct node *n)
{
	return outbox_deadline(n->outbox);
}

static enum err tick(struct node *n)
{
	outbox_tick(n->outbox, &n->step);
	return ERR_OK;
}

const struct part node_publish_part = {
	PART_STATE(publish), .waits_for = DOUBT_UNSETTLED,
	.end_step = publish, .deadline = deadline,
	.tick = tick,
};
