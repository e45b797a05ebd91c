// SPDX-License-Identifier: MIT
/*
 * node_helpers.c - helpers that are keepers, on both sides
 *
 * On a helper, this file passes events to retention/helper_keeper.c.  On a writer or admin, it runs
 * one check (retention/helper_check.c) for each connected helper that is a keeper.
 *
 * I1  each check has a session of its own, with a helper that is still connected
 */
#include "replica/parts/keeping/node_helpers.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/keeping/node_cache.h"
#include "replica/retention/helper_check.h"
#include "replica/retention/helper_keeper.h"

#define CHECKS_MAX 16 /* further helpers are left to other writers */

struct node_helpers {
	struct helper_keeper *keeper;
	struct helper_check *checks[CHECKS_MAX];
	uint32_t count;
	bool has_restarted; /* a step is due, to begin the checks again */
};

/* false: no memory */
static bool node_helpers_init(struct node *n)
{
	n->helpers->keeper = helper_keeper_new(
		&(struct helper_keeper_config){&n->mirror, n->keepers, n->stable});
	return n->helpers->keeper;
}

static void end_check(struct node_helpers *h, uint32_t k)
{
	helper_check_free(h->checks[k]);
	h->checks[k] = h->checks[--h->count];
}

static void end_checks(struct node_helpers *h)
{
	while (h->count)
		end_check(h, 0);
}

static void node_helpers_fini(struct node *n)
{
	struct node_helpers *h = n->helpers;

	end_checks(h);
	helper_keeper_free(h->keeper);
}

static struct helper_check *check_of(const struct node_helpers *h, uint64_t session)
{
	for (uint32_t k = 0; k < h->count; k++)
		if (helper_check_session(h->checks[k]) == session)
			return h->checks[k];
	return NULL;
}

/* ---- events ---- */

/* A message that does not suit the two roles has no effect, because the rosters may differ. */
enum err node_helpers_on_message(struct node *n, struct event *ev)
{
	struct peer *from = spread_find(n->spread, ev->peer);
	const struct wire_message *m = ev->keep_message;

	if (!from || from->joining || from->we_join)
		return fail(ERR_MALFORMED);
	if (m->type != WIRE_KEEP_STATE)
		return helper_keeper_on_message(n->helpers->keeper, &n->step, from, m);
	struct helper_check *check = check_of(n->helpers, from->session);

	if (check && from->keep.full && !m->keep.full)
		helper_check_retry(check);
	from->keep.generation = m->keep.generation;
	from->keep.promise = m->keep.promise;
	from->keep.full = m->keep.full;
	return check ? helper_check_on_state(check, &n->step, &m->keep) : ERR_OK;
}

/* A check that has missed a file must not sign.  The next one walks the whole tree. */
void node_helpers_touched(struct node *n, struct inode_id file)
{
	for (uint32_t k = n->helpers->count; k-- > 0;)
		if (helper_check_touched(n->helpers->checks[k], file, n->keep->is_local_step))
			end_check(n->helpers, k);
}

void node_helpers_restart(struct node *n)
{
	end_checks(n->helpers);
	n->helpers->has_restarted = keepers_others(n->keepers) > 0;
}

void node_helpers_met(struct node *n)
{
	for (uint32_t k = 0; k < n->helpers->count; k++)
		helper_check_retry(n->helpers->checks[k]);
}

void node_helpers_lost_block(struct node *n)
{
	helper_keeper_lost_block(n->helpers->keeper);
}

/* ---- steps ---- */

static bool may_check(const struct node *n, const struct peer *helper)
{
	return helper && helper->keep.generation && helper->greeted && !helper->joining &&
	       keepers_is_helper(n->keepers, &helper->device) && node_roster_has_keys(n) &&
	       !node_trust_waits(n, &node_helpers_part) && core_own_role(n) >= ROLE_WRITER;
}

static enum err update_checks(struct node *n)
{
	const struct helper_check_config config = {.view = n->view,
						   .log = n->log,
						   .fetch = n->fetch,
						   .keepers = n->keepers,
						   .stable = n->stable,
						   .device = &n->config.device};
	struct node_helpers *h = n->helpers;

	for (uint32_t k = h->count; k-- > 0;) {
		const struct peer *p = spread_find(n->spread, helper_check_session(h->checks[k]));

		if (!may_check(n, p) || !helper_check_is_valid(h->checks[k], p))
			end_check(h, k);
	}
	for (uint32_t k = 0; k < spread_count(n->spread) && h->count < CHECKS_MAX; k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (!may_check(n, p) || check_of(h, p->session))
			continue;
		h->checks[h->count] = helper_check_new(&config, p);
		if (!h->checks[h->count])
			return fail(ERR_NOMEM);
		h->count++;
	}
	return ERR_OK;
}

static enum err node_helpers_end_step(struct node *n, const struct event *ev)
{
	struct node_helpers *h = n->helpers;
	const bool is_full = n->keep->keeps && node_cache_streaming(n) != CACHE_STORES;
	enum err e = helper_keeper_pump(h->keeper, &n->step, is_full);

	(void)ev;
	h->has_restarted = false;
	if (!e)
		e = update_checks(n);
	for (uint32_t k = 0; k < h->count && !e; k++) {
		const struct peer *p = spread_find(n->spread, helper_check_session(h->checks[k]));

		e = helper_check_pump(h->checks[k], &n->step, p, !outbox_count(n->outbox));
	}
	return e;
}

/* It writes no journal entry. */
static enum err node_helpers_tick(struct node *n)
{
	for (uint32_t k = 0; k < n->helpers->count; k++) {
		const enum err e = helper_check_work(n->helpers->checks[k], &n->step);

		if (e) { /* it may have skipped a file */
			end_check(n->helpers, k);
			return e;
		}
	}
	return ERR_OK;
}

static uint64_t node_helpers_deadline(const struct node *n)
{
	uint64_t due = n->helpers->has_restarted ? 0 : UINT64_MAX;

	for (uint32_t k = 0; k < n->helpers->count; k++)
		due = MIN(due, helper_check_deadline(n->helpers->checks[k]));
	return due;
}

bool node_helpers_has_promise(const struct node *n)
{
	const struct vector *through = stable_own_promise(n->stable)->through;

	for (uint32_t k = 0; through && k < through->count; k++)
		if (ack_is_exclusion(through->at[k]))
			return false;
	return keepers_is_helper(n->keepers, &n->config.device.pub) &&
	       vector_covers(through, log_applied(n->log));
}

static void check_sessions(struct node *n)
{
	for (uint32_t k = 0; k < n->helpers->count; k++) { /* I1 */
		const uint64_t session = helper_check_session(n->helpers->checks[k]);

		assert(spread_find(n->spread, session));
		assert(check_of(n->helpers, session) == n->helpers->checks[k]);
	}
}

const struct part node_helpers_part = {
	PART_STATE(helpers),
	.waits_for = DOUBT_UNSETTLED,
	.init = node_helpers_init,
	.fini = node_helpers_fini,
	.end_step = node_helpers_end_step,
	.deadline = node_helpers_deadline,
	.tick = node_helpers_tick,
	.full_tick = node_helpers_tick,
	.check = check_sessions,
};
