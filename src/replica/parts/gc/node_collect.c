// SPDX-License-Identifier: MIT
/*
 * node_collect.c - when garbage is collected: see node_collect.h
 *
 * One job runs at a time: a request, a listing, or a background round.  A background round is due
 * some time after a change, when the oldest retained version expires, and when a change that it
 * waited for becomes stable.  It then rests in proportion to the time that it took.  Nothing else
 * wakes the replica.
 *
 *	idle --job--> round --nodes are missing--> fetching --some came, or are lost--> round
 *	  ^-------------'--------------------------------'
 *
 * All rounds of one job judge by the same time and vectors.  Versions that arrive meanwhile can
 * only take over blocks from versions that the job retains, so a busy folder cannot keep it
 * fetching.  A node is lost when its block is not here, and every other member has answered that it
 * does not have it.  A member may get it later, so each job asks again while versions stay for it.
 *
 * While the disk is full, a background round also measures what this keeper lacks and what holds
 * keep.  If node_full.c then finds that history must yield, another round follows and drops it.
 * node_thin_early.c adds its surveys to background rounds, and asks for further ones.
 *
 * I1  a job runs only on a trusted tree, and under the roster that it began with
 * I2  a job takes only applied bundles for stable
 * I3  every ticket has been served, is being served, or waits
 * I4  a listing frees nothing
 */
#include "replica/parts/gc/node_collect.h"
#include "base/duration.h"
#include "base/map.h"
#include "base/room.h"
#include "replica/content/early.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_full.h"
#include "replica/parts/gc/node_heard.h"
#include "replica/parts/gc/node_manifest.h"
#include "replica/parts/gc/node_thin_early.h"
#include "replica/parts/time/node_clock.h"
#include "replica/parts/time/node_thin.h"
#include "replica/retention/anticipated.h"
#include "replica/retention/cache.h"
#include "replica/retention/departure.h"
#include "replica/retention/early_thinning.h"
#include "replica/tree/history/history_purge.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/alerts.h"
#include <stdlib.h>

#define START_USEC (30 * SECOND_USEC) /* from the start to the first round */
#define DELAY_MIN_USEC                                                                             \
	SECOND_USEC /* from a change to a round: the retention time, within these                  \
		     */
#define DELAY_MAX_USEC HISTORY_PASS_USEC
#define SUSPECTS_USEC (ALERTS_WINDOW_MS * 1000 / 4) /* while a mass change may be under way */
#define REST_FACTOR 50 /* a background round rests so many times as long as it took */
#define STEP_USEC 1000 /* about what a step of a round takes */
#define WANTS_MAX 4096 /* nodes that one round fetches */
#define OPENED_BYTES (16u << 10) /* in the journal; then a step decrypts no further node */
#define REFUSALS_MAX 65536 /* nodes whose refusals are remembered */
/* History may outlast the retention time by this much without being reported. */
#define OVERDUE_MS INT64_C(3600000)
#define SILENT_MS (3 * DAY_MS) /* node_heard_ms() may be two days too early */
#define DEVICE_TAG_LEN 16 /* of a device id, in a list of refusals */

enum job_kind { JOB_NONE, JOB_BACKGROUND, JOB_REQUEST, JOB_LISTING };

struct job {
	enum job_kind kind;
	struct collect_request request;
	struct collect_listener listener;
	enum hold_release release;
	struct collect_config config; /* its vectors are owned */
	struct hash roster; /* digest, when it began */
	struct collect *round; /* NULL while it fetches */
	uint64_t round_usec, spent_usec; /* when the round began; the length of earlier ones */
	uint64_t steps; /* of the round */
	uint64_t abandoned; /* count_abandoned(), when it began */
	struct collect_result result; /* of its last round, with the totals of all */
	struct history_costs_top costliest; /* likewise */
	const struct vector *awaited;
	const struct vector *later_stable; /* reported while it ran, or NULL; owned */
	struct missing *wants;
	uint32_t wants_count, wants_capacity, wants_settled;
	uint32_t wants_lost; /* that the round has treated as lost already */
};

struct outcome {
	struct collect_result result;
	const struct vector *awaited;
	int64_t ended_ms;
	bool skipped;
};

struct node_collect {
	struct job job;
	bool has_changed; /* a version may have ended since the last round began */
	bool may_journal; /* in the running tick */
	bool touched; /* a file, in the running step */
	bool has_held; /* node_collect_has_held() */
	bool is_full; /* a keeper on this disk had stopped, after the last step */
	struct disk_order order; /* after the last step */
	/* Jobs that wait: */
	enum hold_release release;
	bool has_request, has_listing;
	struct collect_request request;
	struct collect_listener listener;
	uint64_t reclaim_bytes;
	bool reclaims_later; /* node_collect_reclaim_later() */
	uint64_t due_usec, rested_usec; /* of a background round */
	uint64_t tickets, served;
	uint64_t abandoned_seen, abandoned_collected; /* values of count_abandoned() */
	struct anticipated anticipated;
	int64_t given_up_ms; /* a request gave up the versions that ended before this time */
	struct outcome answer, state;
	struct history_costs_top costliest; /* of the state */
	struct collect_range range; /* all zeros: not known */
	const struct vector *stable; /* by which the state was measured */
	uint64_t rounds, productive_rounds, freed_bytes;
	struct map *refusals; /* name of a missing node -> the members that do not have it */
	struct hash refusals_roster; /* digest; they count only under this roster */
};

static bool init(struct node *n)
{
	struct node_collect *c = n->collect;

	c->due_usec = UINT64_MAX;
	c->given_up_ms = INT64_MIN;
	c->state.result.oldest_ms = INT64_MAX;
	return true;
}

static void free_job(struct job *job)
{
	collect_free(job->round);
	lifetime_fini(&job->config.lifetime);
	vector_unref(job->config.horizon);
	vector_unref(job->awaited);
	vector_unref(job->later_stable);
	free(job->wants);
	*job = (struct job){.kind = JOB_NONE};
}

static void node_collect_fini(struct node *n)
{
	struct node_collect *c = n->collect;

	free_job(&c->job);
	vector_unref(c->answer.awaited);
	vector_unref(c->state.awaited);
	vector_unref(c->stable);
	map_free(c->refusals);
	anticipated_fini(&c->anticipated);
}

/* ---- members ---- */

static bool can_read_tree(const struct node *n)
{
	return core_own_role(n) != ROLE_HELPER && node_roster_has_keys(n);
}

/* Return false while the tree lacks changes that it may show again. */
static bool may_collect(struct node *n)
{
	return !n->config.keeps_garbage && !node_trust_waits(n, &node_collect_part);
}

static enum author_state author_state(void *node, const struct device_id *author)
{
	struct node *n = node;

	if (device_equal(author, &n->config.device.pub))
		return AUTHOR_REACHABLE;
	if (roster_role(n->roster, author) == ROLE_NONE)
		return AUTHOR_REMOVED;
	if (node_heard_is_reachable(n, author))
		return AUTHOR_REACHABLE;
	return node_heard_ms(n, author) < n->step.wall_ms - SILENT_MS ? AUTHOR_SILENT
								      : AUTHOR_OFFLINE;
}

static bool is_absent(void *node, const struct device_id *author, int64_t *ret_contact_ms)
{
	struct node *n = node;
	const struct departure departure = departure_of(n->roster, author);

	if (author_state(n, author) == AUTHOR_REACHABLE)
		return false;
	if (departure.is_confirmed)
		return false;
	*ret_contact_ms = node_heard_last_ms(n, author, MIN(departure.ms, n->step.wall_ms));
	return true;
}

/* ---- missing manifest nodes ---- */

static bool has_refused(struct bytes refusals, const struct device_id *device)
{
	for (size_t at = 0; at < refusals.len; at += DEVICE_TAG_LEN)
		if (memcmp(refusals.at + at, device->b, DEVICE_TAG_LEN) == 0)
			return true;
	return false;
}

static bool is_lost(const struct node *n, const struct hash *name)
{
	struct bytes refusals = {NULL, 0};

	if (mapping_has(n->kv, name) !=
	    ERR_NOENT) /* it came without its key, and others can read it */
		return false;
	if (n->collect->refusals)
		(void)map_get(n->collect->refusals, BYTES_OF(name->b), &refusals);
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *member = roster_at(n->roster, k);

		if (core_is_other_member(n, member) && !has_refused(refusals, &member->device))
			return false;
	}
	return true;
}

/* Without memory a refusal is forgotten, and the member is asked again by the next job. */
static void note_refusals(struct node *n, const struct event *ev)
{
	const struct peer *from = spread_find(n->spread, ev->peer);
	struct map *all = n->collect->refusals;

	for (uint32_t k = 0; all && from && k < ev->names.count; k++) {
		const struct bytes name = {ev->names.at + (size_t)k * HASH_LEN, HASH_LEN};
		struct bytes refusals;
		auto_wr more = {0};

		if (!map_get(all, name, &refusals) || has_refused(refusals, &from->device))
			continue;
		wr_bytes(&more, refusals);
		wr_raw(&more, from->device.b, DEVICE_TAG_LEN);
		if (!more.bad)
			(void)!map_put(all, name, wr_view(&more));
	}
}

/* A member that has left may have handed its nodes to one that denied having them before. */
static void expire_refusals(struct node_collect *c, const struct hash *roster)
{
	if (memcmp(roster, &c->refusals_roster, sizeof(*roster)) == 0)
		return;
	c->refusals_roster = *roster;
	map_free(c->refusals);
	c->refusals = NULL;
}

static enum err on_unread(void *node, const struct missing *block, bool *ret_lost)
{
	struct node *n = node;
	struct job *job = &n->collect->job;

	if (job->kind == JOB_LISTING) {
		job->listener.unread(job->listener.arg, block);
		return ERR_OK;
	}
	*ret_lost = is_lost(n, &block->name);
	if (job->wants_count == WANTS_MAX || (*ret_lost && job->wants_lost == WANTS_MAX / 2))
		return ERR_OK;
	struct missing *wants =
		room_for_one(job->wants, job->wants_count, &job->wants_capacity, sizeof(*wants));

	if (!wants)
		return fail(ERR_NOMEM);
	job->wants = wants;
	wants[job->wants_count++] = *block;
	job->wants_lost += *ret_lost;
	return ERR_OK;
}

/* Decrypt wanted nodes whose blocks are here.  They could not be read at the start, for
 * example for lack of their key, and no other member may have them. */
static enum err open_stored_nodes(struct node *n)
{
	const struct job *job = &n->collect->job;
	const struct wr *journal = &n->step.acts->journal;
	const size_t limit = journal->len + OPENED_BYTES;

	for (uint32_t k = 0; k < job->wants_count && journal->len < limit; k++) {
		const struct hash *name = &job->wants[k].name;
		const enum err e =
			mapping_has_node(n->kv, name) ? ERR_OK : node_manifest_open(n, name);

		if (e && e != ERR_NOENT)
			return e;
	}
	return ERR_OK;
}

static enum err fetch_nodes(struct node *n)
{
	struct node_collect *c = n->collect;
	enum err e = ERR_OK;

	if (!c->refusals || map_count(c->refusals) >= REFUSALS_MAX) {
		map_free(c->refusals);
		c->refusals = map_new();
	}
	if (!c->refusals)
		return fail(ERR_NOMEM);
	for (uint32_t k = 0; k < c->job.wants_count && !e; k++) {
		const struct missing *node = &c->job.wants[k];
		struct bytes refusals;

		if (mapping_has_node(n->kv, &node->name))
			continue;
		if (!map_get(c->refusals, BYTES_OF(node->name.b), &refusals))
			e = map_put(c->refusals, BYTES_OF(node->name.b),
				    (struct bytes){node->name.b, 0});
		if (!e)
			e = fetch_want(n->fetch, node, FETCH_AHEAD,
				       (struct waiter){WAITER_COLLECT, 0});
	}
	return e == ERR_FULL ? ERR_OK : e;
}

static bool is_fetching(const struct job *job)
{
	return job->kind && !job->round && job->wants_settled < job->wants_count;
}

/* Return true if another round would know more than the last. */
static bool has_progressed(struct node *n)
{
	struct node_collect *c = n->collect;
	bool progressed = false;
	uint32_t lost = 0;

	for (uint32_t k = 0; k < c->job.wants_count; k++) {
		const struct hash *name = &c->job.wants[k].name;
		const bool came = mapping_has_node(n->kv, name);

		if (came && c->refusals)
			(void)map_del(c->refusals, BYTES_OF(name->b));
		progressed |= came;
		lost += is_lost(n, name);
	}
	return progressed || lost > c->job.wants_lost;
}

/* ---- the schedule ---- */

static uint64_t delay_usec(const struct node *n)
{
	const uint64_t keep_ms = MIN((uint64_t)n->config.keep_ms, DELAY_MAX_USEC / 1000);

	return MAX(keep_ms * 1000, DELAY_MIN_USEC);
}

static void schedule(struct node *n, uint64_t usec)
{
	if (n->config.keep_ms)
		n->collect->due_usec = MIN(n->collect->due_usec, n->now + usec);
}

/* Schedule a round for the next expiry.  The hourly tick of the history calls this again, so that
 * a distant one needs no timer, and a pause of the device is noticed. */
static void schedule_expiry(struct node *n)
{
	const struct outcome *state = &n->collect->state;

	if (state->result.oldest_ms == INT64_MAX && !state->result.bytes[COLLECT_BASE] &&
	    !state->result.bytes[COLLECT_UNREAD] && !state->result.bytes[COLLECT_UNSTABLE] &&
	    !state->result.has_predecessors && !state->result.has_held)
		return;
	const int64_t since_round_ms = llabs(n->step.wall_ms - state->ended_ms); /* or set back */
	const int64_t expires_ms = MIN(state->result.oldest_ms, EXPIRY_DATE_UNKNOWN) +
				   n->config.keep_ms + 1 - node_clock_expiry_ms(n);
	/* A round each day thins the history, finds bases that no conflict leads to, asks again
	 * for missing manifest nodes, and notices absent members. */
	const int64_t wait_ms = MIN(expires_ms, DAY_MS - since_round_ms);
	const int64_t rest_ms = (int64_t)(delay_usec(n) / 1000) - since_round_ms;

	if (wait_ms < (int64_t)(DELAY_MAX_USEC / 1000))
		schedule(n, (uint64_t)MAX(MAX(wait_ms, rest_ms), 0) * 1000);
}

void node_collect_history_grew(struct node *n)
{
	schedule(n, delay_usec(n));
}

void node_collect_history_fetched(struct node *n)
{
	n->collect->range = (struct collect_range){0};
	schedule(n, MIN(delay_usec(n), START_USEC));
}

void node_collect_review_fallbacks(struct node *n)
{
	const struct collect_result *last = &n->collect->state.result;

	if (last->has_held || (last->has_fallbacks && last->has_predecessors))
		schedule(n, MIN(delay_usec(n), START_USEC));
}

static void schedule_if_more_stable(struct node *n, const struct vector *stable)
{
	const struct node_collect *c = n->collect;
	const struct vector *awaited = c->state.awaited;
	bool more = c->state.result.unpublished && !vector_covers(c->stable, stable);

	for (uint32_t k = 0; awaited && k < awaited->count; k++)
		more |= vector_get(stable, awaited->at[k].inc) >
			vector_get(c->stable, awaited->at[k].inc);
	if (more)
		schedule(n, DELAY_MIN_USEC);
}

void node_collect_stable(struct node *n, const struct vector *stable)
{
	struct job *job = &n->collect->job;

	if (!job->kind) {
		schedule_if_more_stable(n, stable);
		return;
	}
	vector_unref(job->later_stable);
	job->later_stable = vector_ref(stable);
}

void node_collect_reclaim(struct node *n, uint64_t bytes)
{
	if (can_read_tree(n))
		n->collect->reclaim_bytes = MAX(bytes, 1u);
}

void node_collect_reclaim_later(struct node *n)
{
	n->collect->reclaims_later = true;
	schedule(n, delay_usec(n));
}

void node_collect_set_retention(struct node *n, int64_t keep_ms)
{
	if (!keep_ms || keep_ms == n->config.keep_ms)
		return;
	n->config.keep_ms = keep_ms;
	schedule(n, DELAY_MIN_USEC);
}

void node_collect_hurry(struct node *n)
{
	if (n->collect->due_usec != UINT64_MAX)
		n->collect->due_usec = n->collect->rested_usec = 0;
}

/* Return how often the blocks of a draft, of any device, have become garbage here. */
static uint64_t count_abandoned(const struct node *n)
{
	return early_abandoned(n->content) + n->collect->anticipated.abandoned;
}

enum err node_collect_anticipate(struct node *n, const struct hash *block, uint64_t wait_usec)
{
	return anticipated_add(&n->collect->anticipated, block, n->now + wait_usec);
}

void node_collect_end_anticipation(struct node *n)
{
	anticipated_abandon(&n->collect->anticipated);
}

bool node_collect_has_unshared(const struct node *n)
{
	if (n->config.keep_ms && n->collect->abandoned_collected != count_abandoned(n))
		return true;
	if (!anticipated_is_empty(&n->collect->anticipated))
		return true;
	if (fetch_bytes(n->fetch, FETCH_TO_ANTICIPATE) > 0)
		return true;
	return early_has_drafts(n->content);
}

void node_collect_count_soon(struct node *n)
{
	if (can_read_tree(n))
		schedule(n, 0);
}

bool node_collect_may_reclaim(const struct node *n)
{
	const struct node_collect *c = n->collect;
	const uint64_t *bytes = c->state.result.bytes;

	return can_read_tree(n) && (c->has_changed || !c->rounds || bytes[COLLECT_SUPERSEDED] ||
				    bytes[COLLECT_GARBAGE] || c->due_usec <= n->now);
}

enum err node_collect_list(struct node *n, const struct collect_listener *listener)
{
	struct node_collect *c = n->collect;

	if (!can_read_tree(n))
		return ERR_NOTSUP;
	if (c->has_listing || c->job.kind == JOB_LISTING)
		return ERR_BUSY;
	c->has_listing = true;
	c->listener = *listener;
	return ERR_OK;
}

enum err node_collect_on_event(struct node *n, struct event *ev)
{
	struct node_collect *c = n->collect;

	if (!can_read_tree(n))
		return ERR_NOTSUP;
	if (c->has_request)
		return ERR_BUSY;
	c->has_request = true;
	c->request = ev->collect.request;
	ev->collect.ticket = ++c->tickets;
	return ERR_OK;
}

static bool has_waiting_job(const struct node_collect *c)
{
	return c->has_request || c->has_listing || c->reclaim_bytes || c->release;
}

/* A background job that waits for the network must not delay the others. */
static bool must_yield(const struct node_collect *c)
{
	return c->job.kind == JOB_BACKGROUND && is_fetching(&c->job) && has_waiting_job(c);
}

/* Return when the next background round is due.  Current files wait for one that thins early, so it
 * has its own rest. */
static uint64_t round_due(const struct node *n)
{
	return MIN(MAX(n->collect->due_usec, n->collect->rested_usec),
		   node_thin_early_round_due(n));
}

uint64_t node_collect_deadline(const struct node *n)
{
	const struct node_collect *c = n->collect;

	if (c->job.round)
		return collect_has_work(c->job.round) ? 0 : UINT64_MAX;
	if (c->job.kind)
		return is_fetching(&c->job) && !must_yield(c) ? UINT64_MAX : 0;
	if (has_waiting_job(c))
		return 0;
	return round_due(n);
}

/* ---- jobs ---- */

static enum err drop_damaged(void *node, const struct hash *name)
{
	struct node *n = node;

	return n->up->forget_damage(n, name, UINT64_MAX);
}

static void on_block(void *node, const struct hash *name)
{
	const struct collect_listener *listener = &((struct node *)node)->collect->job.listener;

	listener->block(listener->arg, name);
}

/* Thinning is recorded in the journal, so on a full disk it only goes as far as it has before.
 * STORED(0.1.0): the same holds beside a member of the first release, which would restore a thinned
 * version without noticing that its blocks are gone. */
static bool is_thinned(void *node, const struct history_version *version, int64_t now_ms)
{
	struct node *n = node;

	if (n->collect->job.kind == JOB_LISTING || node_has_old_member(n))
		return thin_is_thinned(n->view, version);
	if (n->collect->job.request.dry_run)
		return thin_is_due(n->view, version, now_ms);
	return n->collect->may_journal ? node_thin_expires(n, version, now_ms)
				       : thin_is_thinned(n->view, version);
}

/* With no retention time, a version expires even if the clock that dated it is ahead. */
static int64_t cutoff_of(int64_t now_ms, int64_t age_ms)
{
	return age_ms <= 1 ? INT64_MAX : now_ms - age_ms;
}

int64_t node_collect_cutoff_ms(const struct node *n)
{
	const int64_t keep_ms = n->config.keep_ms ? n->config.keep_ms : EXPIRY_DATE_UNKNOWN;
	const int64_t given_up_ms = n->collect->given_up_ms;
	const int64_t cutoff_ms = cutoff_of(node_clock_expiry_ms(n), keep_ms);

	/* A request that trusted a clock which was ahead must not affect later versions. */
	return given_up_ms <= n->step.wall_ms + 1 ? MAX(cutoff_ms, given_up_ms) : cutoff_ms;
}

static struct lifetime lifetime_of(struct node *n, const struct job *job)
{
	const struct collect_request *request = &job->request;
	const bool has_age = request->older_than_ms >= 0;
	const int64_t keep_ms = n->config.keep_ms ? n->config.keep_ms : EXPIRY_DATE_UNKNOWN;
	const int64_t age_ms = has_age ? MIN(request->older_than_ms, EXPIRY_DATE_UNKNOWN) : keep_ms;
	const int64_t now_ms = request->trust_clock ? n->step.wall_ms : node_clock_expiry_ms(n);
	struct lifetime lifetime = {.kv = n->kv,
				    .view = n->view,
				    .log = n->log,
				    .outbox = n->outbox,
				    .roster = n->roster,
				    .keepers = n->keepers,
				    .self = &n->config.device.pub,
				    .wall_ms = n->step.wall_ms,
				    .now_ms = now_ms,
				    .cutoff_ms = cutoff_of(now_ms, age_ms),
				    .wall_cutoff_ms = cutoff_of(n->step.wall_ms, age_ms),
				    .usual_cutoff_ms = node_collect_cutoff_ms(n),
				    .alone = core_is_alone(n) &&
					     !stable_awaits_former_members(n->stable),
				    .is_thinned = n->config.keep_ms ? is_thinned : NULL,
				    .arg = n,
				    .patient = !request->trust_clock && !request->reclaim_bytes};

	if (job->kind == JOB_LISTING)
		lifetime.cutoff_ms = node_collect_cutoff_ms(n);
	return lifetime;
}

static bool may_survey_for_thinning(const struct job *job)
{
	if (job->kind != JOB_BACKGROUND)
		return false;
	if (job->request.reclaim_bytes) /* It needs the same field of the marks as a survey. */
		return false;
	return !job->release;
}

static enum err begin_round(struct node *n)
{
	struct job *job = &n->collect->job;

	job->wants_count = job->wants_settled = job->wants_lost = 0;
	job->round_usec = n->step.now;
	job->steps = 0;
	if (may_survey_for_thinning(job))
		node_thin_early_prepare(n, &job->config);
	job->round = collect_new(&job->config);
	return job->round ? ERR_OK : fail(ERR_NOMEM);
}

/* Return true if a member may still edit a version that a purge has dropped from the history.  Such
 * a version has ended within the base, and its file is still in the registers. */
static bool may_edit_purged(struct node *n)
{
	auto_wr buffer = {0};

	if (!n->up->base_awaits_editors(n))
		return false;
	n->view->bad = ERR_OK;
	const struct bytes list = history_purge_state(n->view, &buffer).list;

	for (size_t k = 0; k < purge_list_count(list); k++) {
		auto_inode row = {0};

		if (cells_inode(n->view, purge_list_at(list, k).inode, &row) &&
		    row.type == TYPE_FILE)
			return true;
	}
	return n->view->bad != ERR_OK;
}

static bool find_lost(void *node, const struct emptied *sides, const struct past_dir *dir,
		      struct bytes name, struct past_entry *ret)
{
	struct node *n = node;

	return n->up->find_lost(n, sides, dir, name, ret);
}

/* A keeper that has stopped keeps its place among the folders until it has caught up. */
static bool measures_lack(const struct node *n)
{
	return cache_keeper_has_stopped(n->up->limits(n)) || node_collect_claim(n).lacks > 0;
}

static bool yields_own_history(const struct node *n)
{
	const struct cache *limits = n->up->limits(n);

	if (!limits->is_keeper || limits->policy.backlog)
		return false;
	return node_collect_order(n).wanted > 0;
}

/* Return true if a job keeps the blocks that have arrived ahead of their version. */
static bool spares_anticipated(struct node *n, const struct job *job)
{
	if (job->kind != JOB_BACKGROUND) /* The user expects all garbage to go. */
		return false;
	if (job->request.reclaim_bytes) /* Files that exist need the space. */
		return false;
	return !node_purge_is_collecting(n); /* They may be those of the purged file. */
}

static enum err begin_job(struct node *n)
{
	struct job *job = &n->collect->job;
	struct vector *acked = n->up->acked(n);

	job->config = (struct collect_config){
		.kv = n->kv,
		.content = n->content,
		.receipts = &n->receipts,
		.stable = n->stable,
		.lifetime = lifetime_of(n, job),
		.horizon = vector_ref(log_applied(n->log)),
		.today_ms = n->step.clock_is_behind ? EXPIRY_DATE_UNKNOWN : n->step.wall_ms,
		.dry_run = job->request.dry_run,
		.force = job->request.force,
		.has_age = job->request.older_than_ms >= 0,
		.release = job->release,
		.measures_lack = measures_lack(n),
		.yields_own_history = yields_own_history(n),
		.keeper_state = n->up->keeper_state(n),
		.is_purging = node_purge_is_collecting(n),
		.may_edit_purged = may_edit_purged(n),
		.reclaim_bytes = job->request.reclaim_bytes,
		.anticipated = spares_anticipated(n, job) ? &n->collect->anticipated : nullptr,
		.arg = n,
		.current = n->up->current,
		.find_lost = find_lost,
		.author_state = author_state,
		.is_absent = is_absent,
		.unread = on_unread,
		.drop_damaged = drop_damaged,
		.block = job->kind == JOB_LISTING ? on_block : NULL};
	job->config.lifetime.stable = acked ? stable_vector(n->stable, acked) : NULL;
	job->config.lifetime.withholds = n->up->withholds(n);
	node_heard_list_members(n, acked, &job->config.lifetime);
	vector_unref(acked);
	job->abandoned = count_abandoned(n);
	roster_digest(n->roster, &job->roster);
	expire_refusals(n->collect, &job->roster);
	return job->config.lifetime.stable ? begin_round(n) : fail(ERR_NOMEM);
}

/* Take the most urgent job that is due, if there is one. */
static void choose_job(struct node *n)
{
	struct node_collect *c = n->collect;
	struct job *job = &c->job;

	job->request = (struct collect_request){.older_than_ms = -1};
	if (c->has_request) {
		job->kind = JOB_REQUEST;
		job->request = c->request;
		c->has_request = false;
	} else if (c->release) {
		job->kind = JOB_BACKGROUND;
		job->release = c->release;
		c->release = RELEASE_NONE;
	} else if (c->reclaim_bytes || round_due(n) <= n->step.now) {
		job->kind = JOB_BACKGROUND;
		if (!c->reclaim_bytes)
			node_thin_early_take_round(n);
		job->request.reclaim_bytes = c->reclaims_later ? UINT64_MAX : c->reclaim_bytes;
		c->reclaim_bytes = 0;
		c->reclaims_later = false;
		c->due_usec = UINT64_MAX;
		c->has_changed = false;
	} else if (c->has_listing) {
		job->kind = JOB_LISTING;
		job->request.dry_run = true;
		job->listener = c->listener;
		c->has_listing = false;
	}
}

static void set_outcome(struct outcome *outcome, const struct job *job, int64_t ended_ms)
{
	vector_unref(outcome->awaited);
	*outcome = (struct outcome){
		.result = job->result, .awaited = vector_ref(job->awaited), .ended_ms = ended_ms};
}

/* Return true if a job has judged the store as a background round would. */
static bool measures_state(const struct job *job)
{
	if (job->kind == JOB_LISTING)
		return false;
	return job->request.older_than_ms < 0 && !job->request.force &&
	       (!job->request.trust_clock || !job->request.dry_run);
}

static void note_range(struct node *n, const struct job *job)
{
	struct collect_range *range = &n->collect->range;
	const int64_t began_ms = job->config.lifetime.wall_ms, keep_ms = n->config.keep_ms;

	if (job->result.lacks_history) {
		*range = (struct collect_range){0};
		return;
	}
	range->start_ms = MAX(MIN(job->result.first_end_ms, began_ms), 1);
	range->expired_ms = keep_ms ? began_ms - keep_ms : 0;
	range->keep_ms = range->start_ms < range->expired_ms - OVERDUE_MS ? 0 : keep_ms;
	if (job->kind == JOB_REQUEST || range->requested_ms > range->start_ms)
		range->requested_ms = range->start_ms;
}

/* After a background round, plan another if history is in the way of current files. */
static void plan_yield(struct node *n, const struct job *job)
{
	const struct full_plan plan = node_full_review(n, &job->result);

	node_thin_early_review(
		n, &(struct thin_early_round){.has_surveyed = job->config.early != NULL,
					      .needed = node_full_order(n, &job->result).thins,
					      .rest_usec = REST_FACTOR * job->spent_usec,
					      .cutoff_ms = node_collect_cutoff_ms(n)});
	if (plan.wait_ms)
		schedule(n, MAX((uint64_t)MIN(plan.wait_ms, DAY_MS) * 1000, DELAY_MIN_USEC));
	if (job->release) /* These rounds do not rest, so they must not cause each other. */
		return;
	n->collect->release = plan.release;
	if (!yields_own_history(n) || !keepers_others(n->keepers))
		return;
	if (job->config.yields_own_history && job->request.reclaim_bytes) /* It has just tried. */
		return;
	if (!job->config.yields_own_history || job->result.bytes[COLLECT_SUPERSEDED])
		node_collect_reclaim(n, node_collect_order(n).wanted);
}

static void end_job(struct node *n, bool complete)
{
	struct node_collect *c = n->collect;
	struct job *job = &c->job;
	const struct collect_listener listener = job->listener;
	const enum job_kind kind = job->kind;
	const bool delays_purge = job->result.delays_purge; /* on helpers too */

	if (kind == JOB_REQUEST) {
		set_outcome(&c->answer, job, n->step.wall_ms);
		c->answer.skipped = !complete;
		c->served++;
	}
	if (complete && kind == JOB_REQUEST && !job->request.dry_run)
		c->given_up_ms =
			MIN(job->config.lifetime.cutoff_ms, job->config.lifetime.now_ms + 1);
	if (complete && measures_state(job)) {
		set_outcome(&c->state, job, n->step.wall_ms);
		c->costliest = job->costliest;
		vector_unref(c->stable);
		c->stable = vector_ref(job->config.lifetime.stable);
	}
	if (complete && !job->request.dry_run) {
		note_range(n, job);
		c->has_held = job->result.has_held;
		c->rounds++;
		c->abandoned_collected = job->abandoned;
		c->productive_rounds += job->result.freed_blocks || job->result.expired_versions;
		c->rested_usec = n->step.now + REST_FACTOR * job->spent_usec;
	}
	if (complete && kind == JOB_BACKGROUND)
		plan_yield(n, job);
	if (job->result.bytes[COLLECT_BASE] && job->result.expired_versions &&
	    !job->request.dry_run)
		schedule(n, delay_usec(n));
	if (job->result.has_suspects)
		schedule(n, SUSPECTS_USEC);
	if (!complete && kind == JOB_BACKGROUND) {
		schedule(n, MAX(delay_usec(n), START_USEC));
		c->rested_usec = n->step.now + START_USEC; /* an overdue expiry must wait, too */
	}
	if (!job->request.dry_run && !measures_state(job)) /* the state is out of date */
		schedule(n, DELAY_MIN_USEC);
	if (job->later_stable)
		schedule_if_more_stable(n, job->later_stable);
	free_job(job);
	schedule_expiry(n);
	if (kind == JOB_LISTING)
		listener.done(listener.arg, complete && !delays_purge);
}

/* Add the totals of the round to those of the job, and free it. */
static void take_result(struct node *n)
{
	struct job *job = &n->collect->job;
	const struct collect_result before = job->result;

	job->result = *collect_result(job->round);
	job->costliest = *collect_costliest(job->round);
	n->collect->freed_bytes += job->result.freed_bytes;
	job->config.reclaim_bytes -= MIN(job->config.reclaim_bytes, job->result.freed_bytes);
	job->result.freed_bytes += before.freed_bytes;
	job->result.freed_blocks += before.freed_blocks;
	job->result.expired_versions += before.expired_versions;
	/* Time in which the round waited, for a sealer or the processor, costs nothing. */
	job->spent_usec += MIN(n->step.now - job->round_usec, job->steps * STEP_USEC);
	vector_unref(job->awaited);
	job->awaited = vector_ref(collect_awaited(job->round));
	collect_free(job->round);
	job->round = NULL;
}

/* Get the manifest nodes that a round has lacked, or end the job if there is no way to. */
static enum err get_nodes(struct node *n)
{
	const size_t before = n->step.acts->journal.len;
	const enum err e = n->collect->may_journal ? open_stored_nodes(n) : ERR_OK;

	if (e)
		return e;
	if (fetch_peers(n->fetch))
		return fetch_nodes(n);
	if (n->step.acts->journal.len == before)
		end_job(n, true);
	return ERR_OK;
}

/* Return true if the round that has ended could have freed more with further manifest nodes. */
static bool needs_missing_nodes(const struct job *job)
{
	if (job->result.bytes[COLLECT_UNREAD])
		return true;
	if (job->result.delays_purge)
		return true;
	if (!job->wants_count)
		return false;
	/* An expired version that stays keeps its blocks on helpers, even if none is here. */
	if (job->result.has_predecessors)
		return true;
	/* A stopped keeper may lack the nodes of the very files that it must make room for. */
	return job->config.early && job->config.early->count;
}

static enum err end_round(struct node *n)
{
	const struct job *job = &n->collect->job;

	take_result(n);
	const bool needs_nodes = needs_missing_nodes(job);

	/* Somebody who needs space does not wait for the network.  A later round fetches. */
	if (needs_nodes && job->kind == JOB_BACKGROUND && job->request.reclaim_bytes)
		schedule(n, START_USEC);
	else if (needs_nodes && !job->request.dry_run)
		return get_nodes(n);
	end_job(n, true);
	return ERR_OK;
}

/* Give up a job whose judgements no longer hold.  After a change of the roster it starts again. */
static void review_job(struct node *n)
{
	struct node_collect *c = n->collect;
	struct job *job = &c->job;
	struct hash roster;

	roster_digest(n->roster, &roster);
	if (may_collect(n) && memcmp(&roster, &job->roster, sizeof(roster)) == 0)
		return;
	if (job->round)
		take_result(n);
	if (!may_collect(n) || !can_read_tree(n)) {
		end_job(n, false);
		return;
	}
	lifetime_fini(&job->config.lifetime);
	vector_unref(job->config.horizon);
	job->config = (struct collect_config){.kv = NULL};
	job->wants_count = 0;
}

static enum err work(struct node *n)
{
	struct job *job = &n->collect->job;
	enum err e = ERR_OK;

	if (!job->config.kv)
		e = begin_job(n);
	else if (!job->round && has_progressed(n))
		e = begin_round(n);
	else if (!job->round)
		end_job(n, true);
	if (e || !job->round)
		return e;
	job->steps += collect_has_work(job->round);
	const uint64_t freed_before = collect_result(job->round)->freed_bytes;

	e = collect_work(job->round, &n->step);
	if (collect_result(job->round)->has_yielded &&
	    collect_result(job->round)->freed_bytes > freed_before)
		node_full_note_yield(n);
	return e || !collect_has_ended(job->round) ? e : end_round(n);
}

static enum err node_collect_tick(struct node *n)
{
	struct node_collect *c = n->collect;

	c->may_journal = n->may_journal;
	anticipated_expire(&c->anticipated, n->now);
	if (must_yield(c)) {
		end_job(n, true);
		schedule(n, START_USEC);
	}
	if (!c->job.kind) {
		schedule_expiry(n);
		choose_job(n);
	}
	if (!c->job.kind || is_fetching(&c->job))
		return ERR_OK;
	if (!can_read_tree(n) && c->job.kind == JOB_BACKGROUND) {
		free_job(&c->job);
		return ERR_OK;
	}
	if (!may_collect(n) || !can_read_tree(n)) {
		end_job(n, false);
		return ERR_OK;
	}
	const enum err e = work(n);

	if (e && c->job.kind)
		end_job(n, false);
	return e;
}

/* ---- the write barrier ---- */

void node_collect_touched(struct node *n, struct inode_id file)
{
	n->collect->touched = true;
	if (n->collect->job.round)
		collect_touched(n->collect->job.round, file);
}

void node_collect_keep(struct node *n, const struct hash *block)
{
	anticipated_remove(&n->collect->anticipated, block);
	if (n->collect->job.round)
		collect_keep_block(n->collect->job.round, block);
}

static void keep_what_event_uses(struct collect *round, const struct event *ev)
{
	if (ev->kind == EV_OPEN)
		collect_keep_open_file(round, ev->open.file);
	if (ev->kind == EV_COPY)
		collect_keep_open_file(round, ev->copy.file);
	if (ev->kind == EV_FOLLOW)
		collect_keep_open_file(round, ev->follow.file);
	if (ev->kind == EV_PIECE)
		collect_keep_block(round, &ev->piece.name);
	for (uint32_t k = 0; ev->kind == EV_SEALED && k < ev->sealed.pieces_count; k++)
		collect_keep_block(round, &ev->sealed.pieces[k].entry.name);
	collect_end_step(round);
}

static bool awaits_contents(const struct collect_result *result)
{
	return result->has_fallbacks || result->has_held || result->lack.all;
}

/* Measure soon what a full disk lacks and what could yield, and again after each change of that. */
static void schedule_if_full(struct node *n, const struct event *ev)
{
	struct node_collect *c = n->collect;
	const bool was_full = c->is_full;
	const struct disk_order before = c->order;

	c->is_full = node_full_is_short(n);
	c->order = c->is_full ? node_collect_order(n) : (struct disk_order){0};
	const bool has_new_order =
		c->order.yield != before.yield || (c->order.wanted > 0) != (before.wanted > 0);
	const bool has_news = c->is_full && (ev->kind == EV_UP || c->touched);

	/* Thinning early can end the stop before anybody is alarmed. */
	if (c->is_full && !was_full)
		schedule(n, DELAY_MIN_USEC);
	if (has_news && node_thin_early_has_prospects(n))
		schedule(n, DELAY_MIN_USEC);
	if (c->is_full != was_full || has_new_order || has_news)
		schedule(n, MIN(delay_usec(n), START_USEC));
}

static void update_schedule(struct node *n, const struct event *ev)
{
	const uint64_t *bytes = n->collect->state.result.bytes;
	const bool changed =
		n->collect->touched || (n->step.acts->journal.len && ev->kind != EV_TICK);

	/* The blocks of an old version that is read are superseded, too. */
	n->collect->has_changed |= n->collect->touched ||
				   (ev->kind == EV_OPEN && ev->open.version.inc) ||
				   (ev->kind == EV_RELEASE && bytes[COLLECT_OPEN]);
	n->collect->touched = false;
	if (n->collect->abandoned_seen != count_abandoned(n))
		schedule(n, DELAY_MIN_USEC);
	n->collect->abandoned_seen = count_abandoned(n);
	if (ev->kind == EV_START)
		schedule(n, MIN(delay_usec(n), START_USEC));
	if (changed || (ev->kind == EV_RELEASE && (bytes[COLLECT_OPEN] || n->collect->job.kind)))
		schedule(n, delay_usec(n));
	if ((ev->kind == EV_ACK || ev->kind == EV_PIECE) &&
	    (awaits_contents(&n->collect->state.result) ||
	     (n->collect->job.round && awaits_contents(collect_result(n->collect->job.round)))))
		schedule(n, delay_usec(n)); /* the current version may be complete now */
	if (node_clock_take_expired(n))
		schedule(n, DELAY_MIN_USEC);
	if (ev->kind == EV_UP && bytes[COLLECT_UNREAD])
		schedule(n, START_USEC);
	if ((ev->kind == EV_ADMIT || ev->kind == EV_ROSTER) && changed &&
	    (bytes[COLLECT_UNSTABLE] || bytes[COLLECT_UNREAD]))
		schedule(n, START_USEC);
}

/* Run the write barrier and update the schedule.  Call it at the end of each step. */
static void node_collect_end_step(struct node *n, const struct event *ev)
{
	struct job *job = &n->collect->job;

	if (ev->kind == EV_NO)
		note_refusals(n, ev);
	if (job->config.kv)
		review_job(n);
	if (job->round)
		keep_what_event_uses(job->round, ev);
	if (is_fetching(job) && !fetch_peers(n->fetch))
		job->wants_settled = job->wants_count;
	while (is_fetching(job) && !fetch_is_wanted(n->fetch, &job->wants[job->wants_settled].name))
		job->wants_settled++;
	schedule_if_full(n, ev);
	update_schedule(n, ev);
}

/* ---- queries ---- */

bool node_collect_done(const struct node *n, uint64_t ticket)
{
	return n->collect->served >= ticket;
}

bool node_collect_is_busy(const struct node *n)
{
	const struct node_collect *c = n->collect;

	return c->job.kind || has_waiting_job(c);
}

bool node_collect_is_running(const struct node *n)
{
	return n->collect->job.kind != JOB_NONE;
}

static void fill_report(const struct node_collect *c, const struct outcome *outcome,
			struct collect_report *ret)
{
	const uint64_t freeing = c->job.round ? collect_result(c->job.round)->freed_bytes : 0;

	*ret = (struct collect_report){.last = outcome->result,
				       .rounds = c->rounds,
				       .productive_rounds = c->productive_rounds,
				       .freed_bytes = c->freed_bytes + freeing,
				       .ended_ms = outcome->ended_ms,
				       .rested_usec = c->rested_usec,
				       .skipped = outcome->skipped};
}

void node_collect_answer(const struct node *n, struct collect_report *ret)
{
	fill_report(n->collect, &n->collect->answer, ret);
}

void node_collect_report(const struct node *n, struct collect_report *ret)
{
	fill_report(n->collect, &n->collect->state, ret);
}

const struct history_costs_top *node_collect_costliest(const struct node *n)
{
	return &n->collect->costliest;
}

bool node_collect_range(const struct node *n, struct collect_range *ret)
{
	*ret = n->collect->range;
	return ret->start_ms != 0;
}

enum collect_obstacle node_collect_find_obstacle(struct node *n, struct inode_id *ret)
{
	const struct unreadable *unread = &n->collect->state.result.unread;
	const struct unreadable *past = &n->collect->state.result.unread_past;
	bool is_hidden;

	if (inode_none(unread->file) && !inode_none(past->file) &&
	    !mapping_has_node(n->kv, &past->node)) {
		*ret = past->file;
		return COLLECT_OBSTACLE_HISTORY;
	}
	if (!unreadable_find(n->view, unread, ret, &is_hidden) ||
	    mapping_has(n->kv, &unread->node) != ERR_NOENT)
		return COLLECT_OBSTACLE_NONE;
	if (!is_lost(n, &unread->node))
		return COLLECT_OBSTACLE_AWAITED;
	return is_hidden ? COLLECT_OBSTACLE_DUPLICATE : COLLECT_OBSTACLE_LOST;
}

uint32_t node_collect_holds(struct node *n, struct hold_report ret[HOLD_REPORTS_MAX])
{
	const struct collect_result *last = &n->collect->state.result;
	uint32_t count = 0;

	for (const struct hold_report *h = last->holds; h < last->holds + last->holds_count; h++)
		if (h->is_overdue || !node_heard_is_reachable(n, &h->author))
			ret[count++] = *h;
	return count;
}

struct disk_claim node_collect_claim(const struct node *n)
{
	return node_full_need(n, &n->collect->state.result).claim;
}

struct disk_order node_collect_order(const struct node *n)
{
	return node_full_order(n, &n->collect->state.result);
}

bool node_collect_has_held(const struct node *n)
{
	return n->collect->has_held;
}

bool node_collect_awaits_keeper(struct node *n)
{
	return keepers_current(n->keepers, false) < keepers_in_state(n->keepers, KEEPERS_REACHABLE);
}

uint32_t node_collect_blockers(struct node *n, bool of_answer, struct collect_blocker *ret,
			       uint32_t max)
{
	const struct outcome *outcome = of_answer ? &n->collect->answer : &n->collect->state;
	uint32_t count = 0;

	for (uint32_t k = 0; k < roster_count(n->roster) && count < max; k++) {
		const struct roster_member *member = roster_at(n->roster, k);

		if (!core_is_other_member(n, member) ||
		    (!outcome->result.unpublished &&
		     vector_covers(stable_known(n->stable, &member->device), outcome->awaited)))
			continue;
		ret[count++] = (struct collect_blocker){
			.device = member->device,
			.since_ms = node_heard_ms(n, &member->device),
			.connected = node_heard_is_connected(n, &member->device)};
	}
	return count;
}

/* The base may have dropped files that a round had to keep. */
static enum err rebuilt(struct node *n)
{
	node_collect_history_grew(n);
	return ERR_OK;
}

static uint64_t deadline(const struct node *n)
{
	return MIN(node_collect_deadline(n), anticipated_deadline(&n->collect->anticipated));
}

static void check(struct node *n)
{
	const struct node_collect *c = n->collect;
	const struct job *job = &c->job;
	struct hash roster;

	assert(c->tickets == c->served + c->has_request + (job->kind == JOB_REQUEST)); /* I3 */
	assert(job->config.kv || !job->round);
	assert(!job->release || job->kind == JOB_BACKGROUND);
	if (!job->config.kv)
		return;
	roster_digest(n->roster, &roster);
	assert(!node_trust_waits(n, &node_collect_part)); /* I1 */
	assert(memcmp(&roster, &job->roster, sizeof(roster)) == 0);
	assert(vector_covers(job->config.horizon, job->config.lifetime.stable)); /* I2 */
	if (job->kind == JOB_LISTING && job->round) /* I4 */
		assert(job->config.dry_run && !collect_result(job->round)->freed_blocks);
}

const struct part node_collect_part = {
	PART_STATE(collect),
	.waits_for = DOUBT_UNSETTLED | DOUBT_OWN_HIDDEN,
	.init = init,
	.fini = node_collect_fini,
	.rebuilt = rebuilt,
	.note_step = node_collect_end_step,
	.deadline = deadline,
	.tick = node_collect_tick,
	.full_tick = node_collect_tick,
	.check = check,
};
