// SPDX-License-Identifier: MIT
/* node_publish.c - when the records of this device become bundles */
#include "replica/parts/accept/node_publish.h"
#include "replica/content/barrier.h"
#include "replica/content/content_database.h"
#include "replica/content/first_versions.h"
#include "replica/content/pending_saves.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"

#define NEW_BLOCKS 64 /* that are remembered */

struct node_publish {
	bool cut_all; /* EV_CUT was given: publish without waiting for acknowledgements */
	uint64_t hurried_op; /* the operation counter at that time */
	struct hash new_blocks[NEW_BLOCKS]; /* a ring of the last ones that were written here */
	uint32_t next_block;
};

static uint64_t next_op(const struct node *n)
{
	uint64_t op, t;

	outbox_clock(n->outbox, &op, &t);
	return op;
}

void node_publish_hurry(struct node *n)
{
	n->publish->cut_all = true;
	n->publish->hurried_op = next_op(n);
}

enum err node_publish_all(struct node *n)
{
	content_database_hurry(n->databases);
	enum err e = first_versions_hurry(n->content, &n->step);

	if (!e)
		e = first_versions_tick(n->content, &n->step);
	if (!e)
		e = content_cut_all(n->content, &n->step);
	node_publish_hurry(n);
	return e;
}

static void note_new_blocks(struct node_publish *p, const struct event *ev)
{
	for (uint32_t k = 0; k < ev->sealed.pieces_count; k++)
		p->new_blocks[p->next_block++ % NEW_BLOCKS] = ev->sealed.pieces[k].entry.name;
}

static bool asks_for_new_block(const struct node_publish *p, const struct event *ev)
{
	for (uint32_t k = 0; k < ev->names.count; k++)
		for (uint32_t i = 0; i < NEW_BLOCKS; i++)
			if (!memcmp(ev->names.at + (size_t)k * HASH_LEN, p->new_blocks[i].b,
				    HASH_LEN))
				return true;
	return false;
}

bool node_publish_has_reader(const struct node *n, const struct event *ev)
{
	const bool is_urgent = ev->kind == EV_NEED || (ev->kind == EV_FORWARD && ev->names.number);
	const struct peer *from = is_urgent ? spread_find(n->spread, ev->peer) : NULL;

	if (!from)
		return false;
	/* A helper marks all requests that it passes on as urgent, also those of keepers. */
	if (roster_role(n->roster, &from->device) == ROLE_HELPER)
		return false;
	/* A program that reads old files does not wait for the next save. */
	return asks_for_new_block(n->publish, ev);
}

bool node_publish_is_stalled(struct node *n)
{
	if (outbox_busy(n->outbox)) /* a bundle is being sealed */
		return false;
	if (content_seals_since(n->content, UINT64_MAX)) /* a draft is being ingested */
		return false;
	const struct pending_save save = pending_saves_find(
		n->content, &(struct saves_query){.includes_open = true}, n->now);

	if (save.state != SAVE_STALLED)
		return false;
	const bool lacks_blocks = save.error == ERR_UNREACHABLE || save.error == ERR_BUSY;

	return !lacks_blocks || !fetch_peers(n->fetch); /* a peer may still send them */
}

static bool is_hurry_over(struct node *n, const struct outbox_policy *p)
{
	if (node_idle(n)) /* all that was asked for has left */
		return true;
	/* A steady writer is never idle, and must not get a bundle for each change for ever. */
	return p->listening && next_op(n) > n->publish->hurried_op + OUTBOX_CUT_RECORDS;
}

static enum err publish(struct node *n, const struct event *ev)
{
	struct outbox_policy p = {.listening = spread_listening(n->spread),
				  .unacked = spread_unacked(n->spread),
				  .all = n->publish->cut_all,
				  .remote_change = ev->kind == EV_BUNDLE,
				  .device = n->config.device.pub,
				  .folder = n->config.folder};

	if (ev->kind == EV_SEALED)
		note_new_blocks(n->publish, ev);
	if (!write_state_is_active(&n->write) || node_trust_waits(n, &node_publish_part))
		return ERR_OK; /* a bundle under way would hold up the tree made again */
	/* A writer that has gone on without waiting for the reader stays batched. */
	if (!outbox_count(n->outbox) && node_publish_has_reader(n, ev))
		outbox_refill(n->outbox);
	p.all |= node_accept_is_limited(n) || roster_role(n->roster, &p.device) == ROLE_NONE;
	node_accept_head(n, &p.roster);
	p.epoch = node_roster_epoch(n);
	n->publish->cut_all = n->publish->cut_all && !is_hurry_over(n, &p);
	const enum err e = barrier_oldest(n->content, n->now, &p.barrier);
	return e ? e : outbox_publish(n->outbox, &n->step, &p);
}

/* A device that is alone gathers its records, and makes their bundle when a member greets it. */
static enum err end_step(struct node *n, const struct event *ev)
{
	const enum err e = publish(n, ev);

	if (!outbox_busy(n->outbox) || !write_state_is_active(&n->write))
		spread_release_contacts(n->spread, &n->step);
	return e;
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
	PART_STATE(publish),  .waits_for = DOUBT_UNSETTLED,
	.end_step = end_step, .deadline = deadline,
	.tick = tick,
};
