// SPDX-License-Identifier: MIT
/*
 * node_cache.c - keep the store within cache_size and keep_free
 *
 * retention/cache.c says how much room is needed.  A round gets it first from the garbage
 * collector, which drops superseded versions, and then by evicting the files that were used
 * longest ago.  A helper evicts its oldest blocks instead (retention/helper_cache.c).  It makes
 * room for new blocks only.  Members list all their blocks in every session, so making room for
 * those would fetch the same blocks again and again.
 *
 *	IDLE --> COLLECTS --> EVICTS --> IDLE, and the usage is measured again
 *	                       |  ^
 *	                       v  |
 *	                     SEARCHES
 *
 * Without cache_size, the default limit (retention/cache_share.h) takes its place.  A round then
 * evicts several times, each time with a wider enum cache_scope.  It searches for a proof that
 * the folder is not safe (node_single.h) only if it needs second copies.  That limit makes no
 * "peerfs fetch" fail.
 *
 * Receipts are requested only for chosen blocks, so a round that finds nothing wakes no disk.
 *
 * I1  a helper evicts only within a round
 * I2  the default limit evicts no exempt file (node_exempt.h)
 * I3  it evicts a second copy only while the folder is known not to be safe
 * I4  a round goes beyond it only on a fresh measurement of the disk
 * I5  a restart grants a keeper no further part of the reserve
 * I6  the reserve is not reported, here or to members, unless a kept file waits for it
 * I7  after a round for a waiting keeper, another follows only once that keeper has continued, or
 *     after SERVED_USEC.  btrfs and ZFS show freed space late, so the whole cache could go.
 *
 * Row: STATE_CONTACT self 't' -> taken * 2 + has_started_over, of struct cache
 */
#include "replica/parts/keeping/node_cache.h"
#include "replica/content/reads.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/gc/node_heard.h"
#include "replica/parts/gc/node_thin_early.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/keeping/node_contact.h"
#include "replica/parts/keeping/node_exempt.h"
#include "replica/parts/keeping/node_share.h"
#include "replica/parts/keeping/node_single.h"
#include "replica/parts/keeping/node_stores.h"
#include "replica/retention/deferred.h"
#include "replica/retention/evict.h"
#include "replica/retention/working_set.h"
#include "replica/tree/notes.h"

#define COLLECTOR_WAIT_USEC (UINT64_C(2) * 1000 * 1000) /* while it waits for something itself */
#define SAFE_KEEPERS 2 /* so many survive the loss of one */
#define SERVED_USEC (UINT64_C(45) * 1000 * 1000) /* btrfs commits every 30 s */
#define FRESH_USEC (UINT64_C(2) * 1000 * 1000) /* for a measurement of the disk */

static bool reaches_keeper(const struct node *n)
{
	return keepers_in_state(n->keepers, KEEPERS_REACHABLE) > 0;
}

static bool keeper_waits(const struct node *n)
{
	return duty_waits_for_space(n->keep->duties[DUTY_KEEPS]);
}

/* I6 */
static bool lacks_room(const struct node *n)
{
	return cache_is_at_keep_free(&n->cache->limits) || keeper_waits(n);
}

static struct cache_demand demand_of(const struct node *n)
{
	return (struct cache_demand){.read = fetch_bytes(n->fetch, FETCH_TO_READ),
				     .fetched = fetch_bytes(n->fetch, FETCH_TO_CACHE),
				     .held = fetch_bytes(n->fetch, FETCH_TO_HOLD) +
					     fetch_bytes(n->fetch, FETCH_REQUIRED),
				     .kept = fetch_bytes(n->fetch, FETCH_TO_KEEP) +
					     fetch_bytes(n->fetch, FETCH_TO_KEEP_SMALL),
				     .keeper_waits = keeper_waits(n),
				     .scanned = reads_scanned_size(n->reads),
				     .can_evict = reaches_keeper(n)};
}

static bool is_fetching(const struct node *n)
{
	return duty_state(n->keep->duties[DUTY_ERRANDS]).busy;
}

/* ---- the default limit ---- */

static bool has_default_size(const struct node *n)
{
	return n->cache->limits.policy.disk.folders > 0;
}

static void update_default_size(struct node *n)
{
	struct node_cache *c = n->cache;
	struct cache_policy *policy = &c->limits.policy;

	if (!has_default_size(n))
		return;
	const bool applies = node_share_can_evict(n) && !is_fetching(n);

	policy->size = applies ? cache_share_size(&c->share.estimate, policy, c->free_goal) : 0;
}

/* Return the bytes that must be freed even without the default limit. */
static uint64_t firm_excess(const struct node *n)
{
	const struct cache_demand demand = demand_of(n);
	struct cache firm = n->cache->limits;

	if (has_default_size(n))
		firm.policy.size = 0;
	return cache_excess(&firm, &demand);
}

struct working_set_policy node_cache_limit_working_set(const struct node *n,
						       struct working_set_policy set)
{
	const struct cache_policy *policy = &n->cache->limits.policy;

	if (!has_default_size(n))
		return set;
	set.free_bytes = MIN(set.free_bytes, cache_room(policy));
	set.total_bytes = MIN(set.total_bytes, cache_capacity(policy));
	return set;
}

/* ---- blocks ---- */

static enum fetch_use use_of_duty(const struct node *n, uint64_t waiter)
{
	const size_t number = waiter & 0xff;
	static const enum fetch_use uses[] = {
		[DUTY_ERRANDS] = FETCH_TO_CACHE, [DUTY_PINS] = FETCH_TO_HOLD,
		[DUTY_KEEPS] = FETCH_TO_KEEP,    [DUTY_DAEMON] = FETCH_REQUIRED,
		[DUTY_HISTORY] = FETCH_TO_KEEP,  [DUTIES] = FETCH_TO_REFRESH};

	if (number == DUTY_KEEPS && duty_waits_for_small(n->keep->duties[DUTY_KEEPS], waiter))
		return FETCH_TO_KEEP_SMALL;
	return uses[number];
}

static enum fetch_use use_of(void *node, struct waiter waiter)
{
	struct node *n = node;

	if (waiter.kind == WAITER_DUTY)
		return use_of_duty(n, waiter.id);
	if (waiter.kind == WAITER_PEER)
		return FETCH_TO_FORWARD;
	if (waiter.kind == WAITER_DRAFT)
		return FETCH_TO_ANTICIPATE;
	if (waiter.kind == WAITER_PAGE)
		return FETCH_TO_REFRESH;
	if (waiter.kind == WAITER_NONE && mirror_is_helper(&n->mirror))
		return FETCH_TO_CACHE;
	if (waiter.kind == WAITER_RESTORE) /* its id is 1 if it loads only manifest nodes */
		return waiter.id ? FETCH_REQUIRED : FETCH_TO_HOLD;
	return fetch_takes_streamed(waiter) ? FETCH_TO_READ : FETCH_REQUIRED;
}

/* Return the room that a helper makes while a keeper is there, for members that never meet it. */
static uint64_t reserve_of(const struct node *n)
{
	if (!n->cache->needs_reserve || !mirror_is_helper(&n->mirror))
		return 0;
	return cache_capacity(&n->cache->limits.policy) / 2;
}

/* The headroom is left to new blocks, so that the others never cause a round. */
static enum fetch_verdict admit_on_helper(struct node *n, enum fetch_use use, uint32_t bytes,
					  uint64_t in_flight)
{
	const struct cache *limits = &n->cache->limits;
	const uint32_t margin =
		use > FETCH_TO_REFRESH ? 0 : (uint32_t)cache_headroom(&limits->policy);
	enum fetch_verdict verdict = cache_admit(limits, use, bytes + margin, in_flight);

	if (use <= FETCH_TO_REFRESH && cache_room(&limits->policy) < reserve_of(n))
		verdict = FETCH_NO_SPACE;
	n->cache->has_skipped |= verdict == FETCH_NO_SPACE;
	return verdict;
}

bool node_cache_can_pin(void *node, bool is_small_file)
{
	const struct node *n = node;

	(void)is_small_file;
	return !cache_is_at_keep_free(&n->cache->limits);
}

bool node_cache_can_keep(void *node, bool is_small_file)
{
	const struct node *n = node;

	if (!cache_disk_is_low(&n->cache->limits))
		return true;
	return is_small_file && cache_has_room_for_small_files(&n->cache->limits);
}

static enum fetch_verdict admit(void *node, enum fetch_use use, uint32_t bytes, uint64_t in_flight)
{
	struct node *n = node;
	const struct cache_policy *policy = &n->cache->limits.policy;

	if (policy->backlog && use != FETCH_REQUIRED && policy->usage.stored >= policy->backlog)
		return FETCH_LATER;
	if (mirror_is_helper(&n->mirror))
		return admit_on_helper(n, use, bytes, in_flight);
	/* Their duties ask again when there is space.  Until then they would block the queue. */
	if (use == FETCH_TO_HOLD && cache_is_at_keep_free(&n->cache->limits))
		return FETCH_CANCEL;
	if (use == FETCH_TO_KEEP && !node_cache_can_keep(n, false))
		return FETCH_CANCEL;
	if (use == FETCH_TO_KEEP_SMALL && !node_cache_can_keep(n, true))
		return FETCH_CANCEL;
	return cache_admit(&n->cache->limits, use, bytes, in_flight);
}

static void on_read_ahead(void *node, struct inode_id file)
{
	struct node *n = node;

	(void)!node_exempt_note_use(n, file); /* without the note, an own file stays */
	evict_watch(n->evict, file);
}

/* Returns false if there is no memory. */
static bool node_cache_init(struct node *n)
{
	ahead_set_listener(n->ahead, on_read_ahead, n);
	fetch_set_space(n->fetch, &(struct fetch_space){n, use_of, admit});
	fetch_set_stream(n->fetch, streambuf_new(n->kv));
	return fetch_stream(n->fetch);
}

bool node_cache_place(struct node *n, const struct hash *name, uint32_t bytes,
		      const struct cache_usage *usage)
{
	struct cache *limits = &n->cache->limits;
	const struct cache_demand demand = demand_of(n);
	const enum fetch_use use = fetch_use_of(n->fetch, name);

	if (usage) {
		/* The measurement may be older than the EV_POLICY that reported the end. */
		limits->is_stale |= usage->freeing && !limits->policy.usage.freeing;
		cache_measured(limits, usage);
		update_default_size(n);
	}
	if (mirror_is_helper(&n->mirror))
		return admit_on_helper(n, use, bytes, 0) == FETCH_NOW;
	return use != FETCH_TO_FORWARD && cache_place(limits, &demand, use, bytes);
}

/* ---- helpers ---- */

enum err node_cache_hold(struct node *n, const struct device_id *by, const struct event *offer)
{
	struct holding_rule rule;
	struct hash block;

	for (uint32_t k = 0; k < offer->names.count; k++) {
		memcpy(block.b, offer->names.at + (size_t)k * HASH_LEN, HASH_LEN);
		const enum err e =
			helper_cache_hold(&n->cache->helper, n->kv, &block, log_held(n->log));

		if (e)
			return e;
	}
	if (keepers_rule(n->keepers, by, &rule))
		n->cache->helper.grace_usec = n->now + HELPER_CACHE_GRACE_USEC;
	return ERR_OK;
}

/* Load the held blocks at a start, once the keepers are known; save them at the end of a step. */
static enum err node_cache_load(struct node *n)
{
	return helper_cache_load(&n->cache->helper, n->kv, log_held(n->log),
				 node_roster_has_keys(n) || keepers_was_helper(n->keepers));
}

static void load_taken(struct node *n)
{
	const uint64_t row = (uint64_t)node_heard_get_row(n, &n->config.device.pub, CONTACT_TAKEN);

	cache_set_taken(&n->cache->limits, row / 2, row % 2);
}

static void save_taken(struct node *n, const struct event *ev)
{
	const struct cache *limits = &n->cache->limits;
	const struct device_id *self = &n->config.device.pub;
	const int64_t row = (int64_t)(limits->taken * 2 + limits->has_started_over);

	if (!limits->policy.reserve) /* The row has not been loaded. */
		return;
	if (ev->kind != EV_POLICY && (ev->kind != EV_PIECE || !limits->taken))
		return;
	if (node_heard_get_row(n, self, CONTACT_TAKEN) != row) /* I5 */
		node_heard_set_row(n, self, CONTACT_TAKEN, row);
}

static enum err node_cache_save(struct node *n, const struct event *ev)
{
	struct helper_cache *helper = &n->cache->helper;

	save_taken(n, ev);
	if (!helper->is_saved && !mirror_is_helper(&n->mirror))
		return ERR_OK;
	return helper_cache_save(helper, n->kv);
}

enum cache_streaming node_cache_streaming(const struct node *n)
{
	const struct cache *limits = &n->cache->limits;
	const struct cache_policy *policy = &limits->policy;

	if (has_default_size(n) && cache_streaming(limits) == CACHE_STREAMS_SIZE)
		return CACHE_STORES; /* the user has set nothing, and need not act */
	if (!mirror_is_helper(&n->mirror)) {
		struct cache reported = *limits;

		if (!n->cache->no_room) /* I6 */
			reported.policy.withheld = 0;
		return cache_streaming(&reported);
	}
	if (cache_admit(limits, FETCH_TO_CACHE, FETCH_GUESSED_BYTES, 0) != FETCH_NO_SPACE)
		return CACHE_STORES;
	return policy->size && policy->usage.stored + FETCH_GUESSED_BYTES > policy->size
		       ? CACHE_STREAMS_SIZE
		       : CACHE_STREAMS_DISK;
}

/* Until node_cache_load(), any block may have been acknowledged.  Those of a device that has had
 * keys may be its own.  A former keeper may have the last copies of old versions, which no other
 * keeper's promise covers.  Nor does a promise cover a quarantined change, which may still be
 * accepted. */
static void begin_helper_step(struct node *n, const struct event *ev)
{
	struct node_cache *c = n->cache;

	if (ev->kind == EV_START || node_roster_has_keys(n) ||
	    keepers_is_helper(n->keepers, &n->config.device.pub))
		helper_cache_hold_all(&c->helper,
				      node_roster_has_keys(n) ? NULL : log_held(n->log));
	else if (ev->kind == EV_PIECE)
		c->limits.fell_short &= !helper_cache_stored(&c->helper, &ev->piece.name);
	else if (!node_trust_waits(n, &node_cache_part) && !keepers_was_helper(n->keepers) &&
		 !node_is_undecided(n, c->helper.through) &&
		 helper_cache_release(&c->helper, n->keepers, n->log, n->now))
		c->limits.fell_short = false;
}

/* Fetch the blocks that were skipped, once there is much more room than a round leaves. */
static void refill_helper(struct node *n)
{
	const struct cache *limits = &n->cache->limits;
	const uint64_t enough = reserve_of(n) + 4 * cache_headroom(&limits->policy) +
				2 * (uint64_t)CACHE_BLOCK_BYTES;

	if (!n->cache->has_skipped || fetch_count(n->fetch) || cache_disk_is_low(limits) ||
	    cache_room(&limits->policy) < enough)
		return;
	n->cache->has_skipped = false;
	mirror_ask_again(&n->mirror);
}

/* ---- rounds ---- */

static bool is_file(struct node *n, struct inode_id id)
{
	struct view_attr attr;

	return !view_stat(n->view, id, &attr) && attr.type == TYPE_FILE;
}

/* A fetch is a use.  Otherwise the fetched files would be the first to be evicted. */
bool node_cache_daemon_fetches(void *node, struct inode_id id)
{
	struct node *n = node;

	if (!keepers_others(n->keepers) || !is_file(n, id))
		return true;
	(void)!notes_set_used(n->kv, id, n->step.wall_ms); /* it affects only the order */
	(void)!deferred_remove(n->kv, id);
	evict_watch(n->evict, id);
	return true;
}

bool node_cache_fetches(void *node, struct inode_id id)
{
	struct node *n = node;

	if (!is_file(n, id))
		return true;
	(void)!node_exempt_note_fetch(n, id); /* the duty meets the same error of the index */
	(void)!deferred_remove(n->kv, id);
	evict_watch(n->evict, id);
	return true;
}

static bool is_in_running_fetch(struct node *n, struct inode_id file)
{
	int64_t used_ms;

	if (!is_fetching(n) || notes_used(n->kv, file, &used_ms))
		return false;
	return used_ms >= n->cache->fetch_began_ms && used_ms <= n->step.wall_ms;
}

bool node_cache_spares(struct node *n, struct inode_id file)
{
	struct node_cache *c = n->cache;

	if (c->round != ROUND_EVICTS)
		return false;
	if (c->spares_used && working_set_contains(n->working_set, file))
		return true;
	if (is_in_running_fetch(n, file))
		return true;
	if (c->scope == SCOPE_ALL)
		return false;
	if (node_exempt_applies(n, file)) /* I2 */
		return true;
	if (c->scope != SCOPE_THIRD_COPIES || !is_file(n, file))
		return false;
	if (keepers_copies(n->keepers, file, KEEPERS_LIVING) >= 2)
		return false;
	c->has_spared_second_copy = true; /* I3 */
	return true;
}

static uint64_t freed_total(const struct node *n)
{
	struct collect_report report;

	node_collect_report(n, &report);
	return evict_freed(n->evict) + report.freed_bytes + n->cache->helper.freed;
}

/* Return false if the collector is known to find nothing. */
static bool may_have_superseded(const struct node *n)
{
	struct collect_report report;

	node_collect_report(n, &report);
	return !n->cache->is_collected || report.last.bytes[COLLECT_SUPERSEDED] ||
	       report.last.bytes[COLLECT_OPEN] || report.last.has_fallbacks;
}

static bool history_lacked_receipts(const struct node *n)
{
	struct collect_report report;

	node_collect_report(n, &report);
	return report.last.lacked_receipts;
}

/* Return when the round stops waiting for the collector. */
static uint64_t collected_at(const struct node *n)
{
	if (!node_collect_is_busy(n))
		return 0;
	if (receipts_delay_drops(&n->receipts))
		return UINT64_MAX;
	return node_collect_deadline(n) ? n->cache->collects_usec + COLLECTOR_WAIT_USEC
					: UINT64_MAX;
}

/* Report that a keeper has become reachable, unreachable or silent. */
static void node_cache_keepers_changed(struct node *n)
{
	const uint64_t room = cache_room(&n->cache->limits.policy);

	if (reaches_keeper(n) && room < reserve_of(n))
		n->cache->unused_bytes = reserve_of(n) - room;
	n->cache->limits.changed = true;
	n->cache->is_collected = false;
	node_collect_review_fallbacks(n);
}

void node_cache_drop_superseded(struct node *n)
{
	struct collect_report report;

	node_collect_report(n, &report);
	if (!report.last.bytes[COLLECT_UNREAD] && !report.last.lacked_receipts &&
	    !may_have_superseded(n) && !node_collect_may_reclaim(n) && !node_collect_is_busy(n))
		return;
	node_collect_reclaim(n, UINT64_MAX);
	n->cache->evict_collects = n->cache->is_collected = true;
}

static uint64_t freed_by_round(const struct node *n)
{
	return freed_total(n) - n->cache->freed_before;
}

static uint64_t round_due(const struct node *n)
{
	if (!n->cache->limits.policy.size && !n->cache->limits.policy.keep_free &&
	    !n->cache->unused_bytes)
		return UINT64_MAX;
	const struct cache_demand demand = demand_of(n);

	return n->cache->unused_bytes ? 0 : cache_deadline(&n->cache->limits, &demand);
}

/* An idle disk is measured only every few minutes, and the user may have made room since (I4). */
static bool needs_measurement(const struct node *n)
{
	const struct node_cache *c = n->cache;

	if (!has_default_size(n) || n->now <= c->measured_usec + FRESH_USEC)
		return false;
	return firm_excess(n) > 0;
}

static void begin_round(struct node *n)
{
	struct node_cache *c = n->cache;
	const struct cache_demand demand = demand_of(n);

	c->spares_used = cache_deadline(&c->limits, &demand) > n->now;
	c->goal = c->spares_used ? c->unused_bytes : cache_excess(&c->limits, &demand);
	c->freed_before = freed_total(n);
	c->firm_goal = has_default_size(n) ? MIN(firm_excess(n), c->goal) : c->goal;
	if (c->spares_used)
		c->unused_bytes = 0;
	else
		cache_round_began(&c->limits, n->now);
	if (c->free_goal && !c->spares_used) { /* I7 */
		c->served_until_usec = n->now + SERVED_USEC;
		c->free_goal = 0;
	}
	node_contact_dial(n);
}

static void begin_freeing(struct node *n)
{
	struct node_cache *c = n->cache;

	if (mirror_is_helper(&n->mirror)) {
		/* While all keepers are silent, its copies may be the only second ones. */
		if (keepers_in_state(n->keepers, KEEPERS_LIVING) || !keepers_others(n->keepers))
			helper_cache_begin(&c->helper, c->goal);
		c->round = ROUND_EVICTS;
		return;
	}
	if (may_have_superseded(n))
		node_collect_reclaim(n, c->goal);
	c->is_collected = true;
	c->collects_usec = n->now;
	c->round = ROUND_COLLECTS;
}

static void end_round(struct node *n)
{
	struct node_cache *c = n->cache;
	const uint64_t freed = freed_by_round(n);

	if (!c->spares_used)
		cache_round_ended(&c->limits, freed < c->goal, n->now);
	c->is_exhausted = freed < c->firm_goal;
	if (c->helper.refused && keepers_others(n->keepers) && !reaches_keeper(n))
		c->needs_reserve = true;
	c->limits.is_stale |= freed > 0;
	c->spares_used &= freed > 0;
	c->round = ROUND_IDLE;
}

static void set_scope(struct node *n, enum cache_scope scope)
{
	struct node_cache *c = n->cache;

	if (scope < c->scope || c->spares_used) /* fewer files may go than in other rounds */
		evict_doubt(n->evict);
	if (scope == SCOPE_UNSAFE)
		node_share_set_safe(n, false);
	c->scope = scope;
	c->has_spared_second_copy = false;
}

/* Evict within a scope, or end the round if that is unnecessary or impossible. */
static enum err begin_eviction(struct node *n, enum cache_scope scope)
{
	struct node_cache *c = n->cache;
	const bool is_firm = scope >= SCOPE_NOT_EXEMPT;
	const uint64_t goal = is_firm ? c->firm_goal : c->goal;
	const uint64_t freed = freed_by_round(n);
	const enum evict_cause cause = is_firm ? EVICT_FOR_SPACE : EVICT_FOR_DEFAULT;

	if (freed >= goal || !reaches_keeper(n)) {
		end_round(n);
		return ERR_OK;
	}
	c->round = ROUND_EVICTS;
	set_scope(n, scope);
	return evict_begin(n->evict, &(struct evict_request){INODE_ROOT, goal - freed, cause});
}

static enum cache_scope first_scope(struct node *n)
{
	if (!has_default_size(n))
		return SCOPE_ALL;
	return node_single_is_known(n) ? SCOPE_UNSAFE : SCOPE_THIRD_COPIES; /* I3 */
}

static enum err end_eviction(struct node *n)
{
	struct node_cache *c = n->cache;

	if (c->scope == SCOPE_ALL || mirror_is_helper(&n->mirror) || freed_by_round(n) >= c->goal) {
		end_round(n);
		return ERR_OK;
	}
	if (!c->has_spared_second_copy)
		return begin_eviction(n, SCOPE_ALL);
	c->round = ROUND_SEARCHES;
	node_single_begin(n);
	return ERR_OK;
}

static enum err search(struct node *n)
{
	const enum err e = node_single_search(n);

	if (e == ERR_AGAIN)
		return ERR_OK;
	if (!e)
		return begin_eviction(n, SCOPE_UNSAFE);
	if (e != ERR_NOENT)
		return e;
	node_share_set_safe(n, true);
	return begin_eviction(n, SCOPE_NOT_EXEMPT);
}

enum err node_cache_tick(struct node *n)
{
	struct node_cache *c = n->cache;
	struct evict *evict = n->evict;
	enum err e = ERR_OK;

	streambuf_tick(fetch_stream(n->fetch), n->now);
	if (c->served_until_usec && c->served_until_usec <= n->now) {
		c->served_until_usec = 0;
		c->limits.is_stale = true;
	}
	if (c->round == ROUND_IDLE && round_due(n) <= n->now && needs_measurement(n))
		c->limits.is_stale = true; /* That postpones the round. */
	if (c->round == ROUND_IDLE && !evict_is_busy(evict) && round_due(n) <= n->now) {
		begin_round(n);
		begin_freeing(n);
	}
	if (c->round == ROUND_COLLECTS && !evict_is_busy(evict) && collected_at(n) <= n->now)
		e = begin_eviction(n, first_scope(n));
	else if (c->round == ROUND_SEARCHES && !evict_is_busy(evict))
		e = search(n);
	/* I3: a download may have made the folder safe. */
	if (c->round == ROUND_EVICTS && c->scope == SCOPE_UNSAFE && !node_single_is_known(n))
		set_scope(n, SCOPE_THIRD_COPIES);
	if (!e)
		e = evict_work(evict, &n->step);
	if (!e)
		e = helper_cache_work(&c->helper, &n->receipts, &n->step);
	if (!e && c->round == ROUND_EVICTS && !evict_is_busy(evict) && !c->helper.goal)
		e = end_eviction(n);
	return e;
}

uint64_t node_cache_deadline(const struct node *n)
{
	const uint64_t served_usec = n->cache->served_until_usec;
	const uint64_t timer_due = MIN(streambuf_deadline(fetch_stream(n->fetch)),
				       served_usec ? served_usec : UINT64_MAX);

	if (evict_is_busy(n->evict))
		return evict_has_work(n->evict) ? 0 : timer_due;
	if (n->cache->round == ROUND_SEARCHES)
		return 0;
	if (n->cache->round == ROUND_EVICTS)
		return receipts_is_waiting(n->cache->helper.batch) ? timer_due : 0;
	return MIN(n->cache->round == ROUND_IDLE ? round_due(n) : collected_at(n), timer_due);
}

bool node_cache_is_busy(const struct node *n)
{
	return n->cache->round != ROUND_IDLE || n->cache->limits.is_stale ||
	       round_due(n) != UINT64_MAX;
}

/* ---- steps ---- */

static uint32_t count_working_keepers(struct node *n)
{
	const struct device_id *keeper;
	uint32_t count = 0;

	for (uint32_t k = 0; (keeper = keepers_next(n->keepers, &k));) {
		const struct keepers_contact *contact = keepers_contact(n->keepers, keeper);

		count += contact->state >= KEEPERS_LIVING && contact->store == STORE_WORKS;
	}
	return count;
}

/* The answer only chooses a message.  A keeper never resigns by itself, because it would then
 * evict on the receipts of keepers that a thief may have admitted. */
static bool is_outgrown(struct node *n)
{
	const uint32_t needed = MAX(keepers_wanted(n->keepers), (uint32_t)SAFE_KEEPERS);

	if (!cache_keeper_has_stopped(&n->cache->limits) || mirror_is_helper(&n->mirror))
		return false;
	if (count_working_keepers(n) < needed)
		return false;
	if (n->cache->is_outgrown) /* The others lag behind each save for a moment. */
		return true;
	return keepers_current(n->keepers, true) >= needed;
}

bool node_cache_is_outgrown(const struct node *n)
{
	return n->cache->is_outgrown && n->cache->no_room; /* I6 */
}

/* Tell the order of the disk what this cache could give. */
static void update_evictable(struct node *n)
{
	struct cache *limits = &n->cache->limits;

	limits->evictable = 0;
	limits->can_yield = false;
	if (!node_share_can_evict(n))
		return;
	const struct cache_demand demand = demand_of(n);
	const bool is_asked = n->cache->served_until_usec || cache_excess(limits, &demand) > 0;

	limits->evictable = MIN(node_share_evictable(n), limits->policy.usage.stored);
	limits->can_yield = demand.can_evict && !(is_asked && limits->fell_short);
}

/* Return the space above keep_free that this folder leaves to a keeper on its disk. */
static uint64_t space_to_leave(const struct node *n, const struct disk_order *order)
{
	const uint64_t keep_free = n->cache->limits.policy.keep_free;

	if (n->cache->limits.is_keeper)
		return order->leaves;
	if (has_default_size(n)) /* That limit shrinks instead, which spares the exempt files. */
		return 0;
	if (!node_share_can_evict(n))
		return 0;
	return n->cache->free_goal - MIN(n->cache->free_goal, keep_free);
}

void node_cache_configure(struct node *n, const struct cache_policy *policy)
{
	struct node_cache *c = n->cache;
	const bool is_first = policy->reserve && !c->limits.policy.reserve;
	const bool yielded_before = node_collect_order(n).wanted > 0;

	cache_configure(&c->limits, policy, n->now);
	if (is_first) /* I5 */
		load_taken(n);
	update_evictable(n);
	const struct disk_order order = node_collect_order(n);

	if (order.wanted &&
	    !yielded_before) { /* The last round had to spare this keeper's history. */
		c->limits.changed = true;
		c->is_collected = false;
	}
	if (!policy->disk.others.goal)
		c->served_until_usec = 0;
	c->free_goal = c->served_until_usec ? 0 : order.free_goal; /* I7 */
	cache_set_leaves(&c->limits, space_to_leave(n, &order));
	if (order.goes_first)
		cache_start_over(&c->limits);
	c->is_outgrown = is_outgrown(n);
	c->measured_usec = n->now;
	update_default_size(n);
	if (c->round == ROUND_IDLE && !policy->usage.freeing)
		c->spares_used = false;
}

const struct cache *node_cache_limits(const struct node *n)
{
	return &n->cache->limits;
}

bool node_cache_wants_usage(const struct node *n)
{
	return n->cache->limits.is_stale;
}

/* Return true if more may be evictable after the event. */
static bool may_release(enum event_kind kind)
{
	return kind == EV_ACK || kind == EV_BUNDLE || kind == EV_ROSTER || kind == EV_RELEASE ||
	       kind == EV_PIN || kind == EV_KEEP || kind == EV_COPIES || kind == EV_UNLINK ||
	       kind == EV_RENAME || kind == EV_VECTOR || kind == EV_SEALED;
}

/* Return true if more blocks may belong only to superseded versions after the event. */
static bool may_supersede(const struct event *ev)
{
	return ev->kind == EV_BUNDLE || ev->kind == EV_ROSTER || ev->kind == EV_SEALED ||
	       ev->kind == EV_UNLINK || ev->kind == EV_RENAME || ev->kind == EV_PIN ||
	       (ev->kind == EV_OPEN && ev->open.version.inc);
}

/* This runs before the handler of each event, and node_cache_end_step() after it. */
static void node_cache_begin_step(struct node *n, const struct event *ev)
{
	struct node_cache *c = n->cache;

	begin_helper_step(n, ev);
	node_share_begin_step(n, ev);
	if (node_exempt_has_lapsed(n, ev) && has_default_size(n)) {
		node_share_doubt_all(n);
		c->limits.changed = true;
	}
	if (c->waits_usec) /* the rest after a round is in proportion to its work */
		c->limits.began_usec += n->now - c->waits_usec;
	c->limits.changed |= may_release(ev->kind);
	c->is_collected &= !may_supersede(ev);
	if (ev->kind == EV_ACK || ev->kind == EV_VECTOR) /* a member may have the history now */
		c->is_collected &= !history_lacked_receipts(n);
	if (ev->kind == EV_PIECE)
		cache_stored(&c->limits, ev->piece.stored);
	if (ev->kind == EV_OPEN)
		evict_watch(n->evict, ev->open.inode);
	if (ev->kind == EV_EVICT) {
		streambuf_clear(fetch_stream(n->fetch));
		ahead_reset(n->ahead);
	}
	if (ev->kind != EV_FETCH || ev->by_daemon)
		return;
	c->limits.fell_short = false; /* the fetch fails only after a new attempt to make room */
	/* The user may have freed space just now, or the disk was measured during a save. */
	c->limits.is_stale |= c->limits.policy.keep_free > 0;
	if (!is_fetching(n))
		c->fetch_began_ms = n->step.wall_ms;
}

static void node_cache_end_step(struct node *n)
{
	struct cache *limits = &n->cache->limits;
	const bool no_room = lacks_room(n);

	update_default_size(n);
	if (limits->policy.disk.others.goal) /* Otherwise each EV_POLICY is often enough. */
		update_evictable(n);
	if (has_default_size(n))
		limits->is_stale |=
			cache_share_has_moved(&n->cache->share.estimate, &limits->policy);
	/* More may go for a low disk than the last round was allowed to take. */
	if (limits->fell_short && !n->cache->is_exhausted && n->cache->round == ROUND_IDLE)
		limits->changed |= firm_excess(n) > 0;
	refill_helper(n);
	n->cache->evict_collects = n->cache->evict_collects && node_collect_is_busy(n);
	reads_limit_ahead(n->reads, MAX(cache_room(&limits->policy), (uint64_t)STREAMBUF_WINDOW));
	/* Two windows of files must survive a round, which may free half of the cache. */
	ahead_limit(n->ahead,
		    cache_streaming(limits) ? UINT64_MAX : cache_capacity(&limits->policy) / 6 + 1);
	/* The caller learns of it from the next EV_POLICY, and then watches the disk. */
	limits->is_stale |= no_room && !n->cache->no_room;
	n->cache->no_room = no_room;
}

void node_cache_want_room(struct node *n, uint64_t bytes)
{
	n->cache->unused_bytes += bytes;
}

void node_cache_refused(struct node *n)
{
	cache_refused(&n->cache->limits, n->now);
}

enum keepers_state node_cache_keeper_state(const struct node *n)
{
	return n->cache->evict_collects && evict_cause(n->evict) == EVICT_FORCED
		       ? KEEPERS_SILENT
		       : KEEPERS_REACHABLE;
}

static void fini(struct node *n)
{
	helper_cache_fini(&n->cache->helper);
}

/* Return true if kept files do not fit, and no round is going to change that. */
static bool is_full(const struct node *n)
{
	const struct cache *limits = &n->cache->limits;

	if (mirror_is_helper(&n->mirror))
		return node_cache_streaming(n) != CACHE_STORES;
	if (node_thin_early_expects_space(n))
		return false;
	return lacks_room(n) && (limits->fell_short || limits->policy.backlog);
}

static void note_step(struct node *n, const struct event *ev)
{
	n->cache->limits.is_helper = mirror_is_helper(&n->mirror);
	if (n->cache->limits.is_keeper != n->keep->keeps)
		cache_set_keeper(&n->cache->limits, n->keep->keeps);
	if (!n->cache->no_room && lacks_room(n))
		node_thin_early_note_lack(n);
	node_stores_end_step(n, ev, n->keep->keeps && is_full(n));
	if (node_contact_end_step(n, ev))
		node_cache_keepers_changed(n);
	n->cache->waits_usec = receipts_delay_drops(&n->receipts) ? n->now : 0;
	node_share_end_step(n, ev);
	node_cache_end_step(n);
}

static void check(struct node *n)
{
	assert(!n->cache->helper.goal || n->cache->round == ROUND_EVICTS); /* I1 */
	assert(n->cache->firm_goal <= n->cache->goal);
	assert(n->cache->limits.taken <= n->cache->limits.policy.reserve);
}

const struct part node_cache_part = {
	PART_STATE(cache),      .waits_for = DOUBT_UNSETTLED, .init = node_cache_init,
	.fini = fini,           .start = node_cache_load,     .begin_step = node_cache_begin_step,
	.note_step = note_step, .end_step = node_cache_save,  .deadline = node_cache_deadline,
	.check = check,
};
