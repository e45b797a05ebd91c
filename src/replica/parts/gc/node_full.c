// SPDX-License-Identifier: MIT
/*
 * node_full.c - apply the order of retention/disk_order.h to this folder and its helpers
 *
 * A full keeper tells all members so, and each of them warns its user.  Held history goes only a
 * day later, so a passing lack of space costs nothing.  The holds of absent devices may be the only
 * copy of their files, and get a second day.  A keeper decides for itself.  A helper keeps the
 * blocks that the members list, so each member decides for it.
 *
 * Rows: STATE_CONTACT device 'f' -> since when holds have been in the way on that keeper
 *       STATE_CONTACT self 'y' -> when this keeper last dropped its own history
 */
#include "replica/parts/gc/node_full.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_heard.h"
#include "replica/parts/time/node_clock.h"
#include "replica/retention/cache.h"

#define WARNING_MS DAY_MS /* or the retention time, if that is shorter */

/* Return the bytes to free before a stopped keeper can store so many, or 0 for no bytes. */
static uint64_t shortfall(const struct cache *limits, uint64_t bytes)
{
	return bytes ? cache_shortfall(limits, bytes) : 0;
}

bool node_full_is_short(const struct node *n)
{
	const struct cache *limits = n->up->limits(n);

	return cache_keeper_has_stopped(limits) || limits->policy.disk.others.for_all.any > 0;
}

struct disk_need node_full_need(const struct node *n, const struct collect_result *last)
{
	const struct cache *limits = n->up->limits(n);
	const struct hold_lack *lack = &last->lack;
	const uint64_t stored =
		last->bytes[COLLECT_UNDELIVERED] + last->bytes[COLLECT_LAST_DELETED];
	const struct cache_usage *usage = &limits->policy.usage;
	/* Evicted contents count until their space has come back. */
	const uint64_t evictable = limits->evictable + usage->freeing;
	struct disk_need need = {.claim.cached = limits->can_yield ? evictable : 0,
				 .available = usage->available,
				 .evictable = evictable,
				 .history = last->own_history_bytes};

	if (limits->policy.backlog) /* Erasing blocks in a bucket makes no room on the disk. */
		return (struct disk_need){0};
	if (!limits->is_keeper) /* Its members get no warning, so only its cache yields. */
		return need;
	need.may_thin = true;
	need.freeing = usage->freeing;
	if (limits->policy.keep_free > usage->available + usage->freeing)
		need.deficit = limits->policy.keep_free - usage->available - usage->freeing;
	need.claim.held = MIN(last->releasable_size, stored);
	if (!lack->all)
		return need;
	need.claim.lacks = lack->all;
	need.claim.room = cache_room_for(limits, lack->all);
	if (!cache_keeper_has_stopped(limits)) /* It is catching up. */
		return need;
	need.claim.goal = limits->policy.keep_free + limits->leaves + need.claim.room;
	need.claim.for_all.any = shortfall(limits, lack->all);
	need.claim.for_all.supplied = lack->least_supplied ? need.claim.for_all.any : 0;
	need.for_file.any = shortfall(limits, lack->least);
	need.for_file.supplied = shortfall(limits, lack->least_supplied);
	return need;
}

struct disk_order node_full_order(const struct node *n, const struct collect_result *last)
{
	const struct disk_need need = node_full_need(n, last);

	return disk_order_decide(&need, &n->up->limits(n)->policy.disk.others);
}

/* A helper's blocks and folders are not known here, so the sizes of this folder's files count. */
static enum disk_yield yield_on_helper(struct node *n, const struct device_id *helper,
				       const struct collect_result *last)
{
	const struct keepers_contact *contact = keepers_contact(n->keepers, helper);
	const struct hold_lack *lack = &last->helpers_lack;
	const bool is_reachable = node_heard_is_reachable(n, helper);
	const struct disk_need need = {
		.claim.held = last->releasable_size,
		.for_file = {lack->least, is_reachable ? lack->least_supplied : 0}};

	if (contact->store != STORE_FULL || contact->state == KEEPERS_SILENT)
		return YIELD_NOTHING;
	return disk_order_decide(&need, &(struct disk_claim){0}).yield;
}

/* Update the warning period of one keeper, and add its demands to a plan. */
static void review_keeper(struct node *n, const struct device_id *keeper, enum disk_yield yield,
			  struct full_plan *plan)
{
	const int64_t warning_ms = MIN(WARNING_MS, n->config.keep_ms);
	int64_t since_ms = node_heard_get_row(n, keeper, CONTACT_FULL);

	if (yield == YIELD_NOTHING) {
		if (since_ms)
			node_heard_set_row(n, keeper, CONTACT_FULL, 0);
		return;
	}
	if (since_ms <= 0 || since_ms > n->step.wall_ms) { /* or the clock was set back */
		since_ms = n->step.wall_ms;
		node_heard_set_row(n, keeper, CONTACT_FULL, since_ms);
	}
	const int64_t first_ms = since_ms + warning_ms - node_clock_expiry_ms(n);
	const int64_t second_ms = first_ms + warning_ms;
	const int64_t wait_ms = first_ms > 0 ? first_ms : second_ms;

	if (wait_ms > 0 && (!plan->wait_ms || wait_ms < plan->wait_ms))
		plan->wait_ms = wait_ms;
	if (yield < YIELD_HOLDS || first_ms > 0)
		return;
	plan->release = MAX(plan->release, second_ms > 0 ? RELEASE_REACHABLE : RELEASE_ALL);
}

struct full_plan node_full_review(struct node *n, const struct collect_result *last)
{
	struct full_plan plan = {RELEASE_NONE, 0};
	const struct device_id *keeper;

	review_keeper(n, &n->config.device.pub, node_full_order(n, last).yield, &plan);
	for (uint32_t k = 0; (keeper = keepers_next(n->keepers, &k));)
		if (keepers_is_helper(n->keepers, keeper))
			review_keeper(n, keeper, yield_on_helper(n, keeper, last), &plan);
	return plan;
}

void node_full_note_yield(struct node *n)
{
	node_heard_set_row(n, &n->config.device.pub, CONTACT_YIELDED, n->step.wall_ms);
}

int64_t node_full_yielded_ms(struct node *n)
{
	if (!keepers_others(n->keepers))
		return 0;
	return node_heard_get_row(n, &n->config.device.pub, CONTACT_YIELDED);
}
