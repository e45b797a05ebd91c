// SPDX-License-Identifier: MIT
/*
 * space.c - what takes the space in a store, and the control method of peerfs gc
 *
 * The collector knows why each block is stored, as of its last round.  The sizes of the files are
 * always current, so the parts add up to the space on disk: blocks that came after the round are
 * reported as not measured.
 *
 * peerfs gc collects, waits for connected members to acknowledge recent removals and collects again
 * if they had not.  It then waits for a checkpoint and the truncation of the logs, and rewrites
 * packs, journal and index.  A helper waits for lists instead of acknowledgements, and a dry run
 * waits for nothing.  The client carries the phase from call to call, so the daemon can
 * stop at any time, and an interrupted command leaves nothing behind.
 */
#include "daemon/rpc/contents/space.h"
#include "base/cleanup.h"
#include "daemon/rpc/checkpoint_status.h"
#include "daemon/rpc/health/health.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/bucket/hostbucket.h"
#include "folder/hosthistory.h"
#include "folder/jobs/hosterase.h"
#include "folder/jobs/hostjournal.h"
#include "os/clock.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/gc/node_lists.h"
#include "replica/parts/gc/node_thin_early.h"
#include "replica/tree/query/gitdir.h"
#include "store/aside.h"
#include "store/footprint.h"
#include "store/reclaim.h"
#include <stdlib.h>

#define CALL_MS 500 /* the longest wait of one call */
#define MEASURE_MS 300 /* the longest wait of status for a measurement */
#define SMALL_STORE_ROWS 50000 /* blocks and inodes that status measures each time */
#define LARGE_INDEX_BYTES (64u << 20) /* status leaves its first measurement to the collector */
#define MEASURE_AGE_MS 600000 /* after which status starts to measure a larger store */
#define MEASURE_AGE_ROW_MS 2 /* or this long for each row, so that polling stays cheap */
#define CLAIM_USEC 3000000 /* that a client may take for its next call */
#define ACKS_USEC 30000000 /* that gc waits for connected members to acknowledge */
#define PROMISE_USEC 10000000 /* that gc waits if only the promise of a keeper is missing */
#define STALL_USEC 15000000 /* that gc waits for a checkpoint that makes no progress */
#define REST_MS 5
#define COSTLIEST_FILES 3

struct space_request {
	int64_t older_than_ms; /* -1: keep_versions */
	bool dry_run, force;
	const json_t *next; /* from the previous answer; NULL at first */
};

enum phase {
	PHASE_START,
	PHASE_COLLECT,
	PHASE_ACKS,
	PHASE_LISTS,
	PHASE_CHECKPOINT,
	PHASE_START_AGAIN,
	PHASE_COLLECT_AGAIN,
	PHASE_REWRITE,
	PHASE_DONE
};

struct run {
	struct folder *folder;
	enum phase phase;
	uint64_t ticket; /* of the collector or the reclaimer; or the deadline of a wait */
	uint32_t mark; /* of the checkpoint's progress, when the deadline was set */
	uint64_t floor; /* where the log began before the checkpoint was requested */
	bool awaits_members; /* for the checkpoint */
	bool has_waited; /* for acknowledgements */
	json_t *answer;
};

static bool wait_for(struct run *run, uint64_t ms, bool (*test)(void *run))
{
	const struct eventcount_limits limits = {.timeout_ms = ms, .rest_ms = REST_MS};

	return host_wait(run->folder->host, limits, test, run);
}

/* ---- members that hold collection up ---- */

static bool is_ambiguous(const struct node_member *members, uint32_t count, uint32_t which)
{
	for (uint32_t i = 0; i < count; i++)
		if (i != which && strcmp(members[i].name, members[which].name) == 0)
			return true;
	return false;
}

/* Find an admin that could retire a member, preferably this device.  Return NULL if there is none.
 */
static const struct node_member *find_admin(const struct node_member *members, uint32_t count,
					    uint32_t which)
{
	const struct node_member *admin = NULL;

	for (const struct node_member *m = members; m < members + count; m++)
		if (m != &members[which] && m->role == ROLE_ADMIN && !m->sheet &&
		    (!admin || m->self || (m->connected && !admin->self)))
			admin = m;
	return admin;
}

static json_t *member_json(const struct node_member *members, uint32_t count, uint32_t which,
			   const char *why, int64_t since_ms)
{
	const struct node_member *m = &members[which], *admin = find_admin(members, count, which);
	char id[2 * sizeof(m->device.b) + 1];

	ids_hex(BYTES_OF(m->device.b), id);
	return json_pack("{s:o, s:s, s:b, s:s, s:I, s:o, s:b}", "name", tell_text(m->name),
			 "device", id, "ambiguous", is_ambiguous(members, count, which), "why", why,
			 "since_ms", (json_int_t)since_ms, "admin",
			 tell_text(admin ? admin->name : ""), "admin_is_self",
			 admin && admin->self);
}

static json_t *blockers_json(struct node *n, bool of_answer)
{
	static const char *const waits[] = {[PRUNE_WAIT_OFFLINE] = "absent",
					    [PRUNE_WAIT_INCOMPLETE] = "behind"};
	struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));
	struct collect_blocker *blockers = calloc(MEMBERS_MAX, sizeof(*blockers));
	const uint32_t count = members && blockers ? node_members(n, members, MEMBERS_MAX) : 0;
	const uint32_t blocking =
		count ? node_collect_blockers(n, of_answer, blockers, MEMBERS_MAX) : 0;
	json_t *list = json_array();

	for (uint32_t i = 0; i < count; i++) {
		const struct node_member *m = &members[i];
		const char *why = waits[node_lists_waits_for(n, &m->device)];
		int64_t since_ms = 0;

		for (const struct collect_blocker *b = blockers; b < blockers + blocking; b++) {
			if (!device_equal(&b->device, &m->device))
				continue;
			why = b->connected ? "behind" : "absent";
			since_ms = b->since_ms;
		}
		if (why)
			(void)json_array_append_new(list,
						    member_json(members, count, i, why, since_ms));
	}
	free(members);
	free(blockers);
	return list;
}

/* ---- the breakdown ---- */

static void put_unreadable(json_t *object, struct node *n, const struct collect_result *result)
{
	char path[PATH_MAX];

	field_set_number(object, "unreadable", result->bytes[COLLECT_PREDECESSOR]);
	if (result->bytes[COLLECT_PREDECESSOR] &&
	    !view_path(node_view(n), result->unreadable_file, path, sizeof(path)))
		tell_put(object, "unreadable_file", path + 1);
}

/* Describe why old versions stay.  Call it under the folder lock. */
static json_t *retained_json(struct node *n, const struct collect_result *result, bool of_answer)
{
	const uint64_t *bytes = result->bytes;
	json_t *object = json_object();
	struct node_lists_report lists;

	node_lists_report(n, &lists);
	field_set_number(object, "retention", bytes[COLLECT_RETAINED] + bytes[COLLECT_SUPERSEDED]);
	field_set_number(object, "unacknowledged", bytes[COLLECT_UNSTABLE]);
	field_set_number(object, "undelivered", bytes[COLLECT_UNDELIVERED]);
	field_set_number(object, "last_deletions", bytes[COLLECT_LAST_DELETED]);
	/* Versions may share blocks, so their sizes can exceed the space that they take. */
	field_set_number(
		object, "held_recent",
		MIN(result->recent_held_size,
		    bytes[COLLECT_RETAINED] + bytes[COLLECT_SUPERSEDED] + bytes[COLLECT_ALERT]));
	field_set_flag(object, "has_last_readable", result->has_fallbacks);
	field_set_number(object, "clock", bytes[COLLECT_CLOCK]);
	field_set_number(object, "conflicts", bytes[COLLECT_BASE]);
	field_set_number(object, "held_changes", bytes[COLLECT_HELD]);
	field_set_number(object, "mass_changes", bytes[COLLECT_ALERT]);
	field_set_number(object, "open", bytes[COLLECT_OPEN]);
	field_set_number(object, "unread", bytes[COLLECT_UNREAD]);
	field_set_flag(object, "awaits_history", result->lacks_history);
	put_unreadable(object, n, result);
	field_set(object, "members", blockers_json(n, of_answer));
	field_set_flag(object, "needs_admin", lists.needs_admin);
	return object;
}

static json_t *hold_json(struct node *n, const struct hold_report *hold, const char *name)
{
	struct view *v = node_view(n);
	json_t *object = json_object();
	struct inode_id dir = hold->dir, repository;
	char path[PATH_MAX];

	/* A part of a repository is of no use. */
	if (gitdir_enclosing(v, dir, &repository) && !view_parent(v, repository, &dir))
		dir = repository;
	tell_put(object, "name", name);
	tell_put(object, "directory",
		 view_path(v, dir, path, sizeof(path)) || !path[0] ? "" : path + 1);
	if (!view_path(v, hold->example, path, sizeof(path)))
		tell_put(object, "path", path + 1);
	field_set_signed(object, "whole_ms", hold->whole_ms);
	field_set_number(object, "deleted", hold->deleted);
	field_set_flag(object, "overdue", hold->is_overdue);
	return object;
}

/* List the devices whose new files have not arrived.  Call it under the folder lock. */
static json_t *holds_json(struct node *n)
{
	struct hold_report holds[HOLD_REPORTS_MAX];
	const uint32_t count = node_collect_holds(n, holds);
	auto_free struct node_member *members =
		count ? calloc(MEMBERS_MAX, sizeof(*members)) : NULL;
	const uint32_t members_count = members ? node_members(n, members, MEMBERS_MAX) : 0;
	json_t *list = json_array();

	for (uint32_t i = 0; i < members_count; i++)
		for (const struct hold_report *h = holds; h < holds + count; h++)
			if (device_equal(&h->author, &members[i].device))
				(void)json_array_append_new(list, hold_json(n, h, members[i].name));
	return list;
}

/* List up to max files that still have a path.  Call it under the folder lock. */
static json_t *costs_json(struct node *n, const struct history_costs_top *top, size_t max,
			  bool counts_versions)
{
	json_t *list = json_array();
	char path[PATH_MAX];

	for (uint32_t k = 0; k < top->count && json_array_size(list) < max; k++) {
		const struct history_cost *cost = &top->at[k];

		if (!history_costs_path(node_view(n), cost, path, sizeof(path)))
			continue;
		json_t *file = json_object();

		tell_put(file, "path", path);
		field_set_number(file, "bytes", cost->bytes);
		if (counts_versions)
			field_set_number(file, "versions", cost->versions);
		else
			field_set_flag(file, "deleted", cost->name_len > 0);
		(void)json_array_append_new(list, file);
	}
	return list;
}

/* Name the files that have lost versions because the disk was full.  Call it under the lock. */
static void put_thinned_early(json_t *space, struct node *n)
{
	auto_free struct history_costs_top *losses = malloc(sizeof(*losses));
	const int64_t time_ms = losses ? node_thin_early_losses(n, losses) : 0;

	if (time_ms)
		field_set(space, "thinned_early",
			  json_pack("{s:I, s:I, s:o}", "time_ms", (json_int_t)time_ms, "file_count",
				    (json_int_t)losses->files, "files",
				    costs_json(n, losses, HISTORY_COSTS_FILES, true)));
}

static uint64_t history_bytes(const uint64_t *bytes)
{
	return bytes[COLLECT_RETAINED] + bytes[COLLECT_SUPERSEDED] + bytes[COLLECT_UNSTABLE] +
	       bytes[COLLECT_CLOCK] + bytes[COLLECT_BASE] + bytes[COLLECT_HELD] +
	       bytes[COLLECT_ALERT] + bytes[COLLECT_UNDELIVERED] + bytes[COLLECT_PREDECESSOR] +
	       bytes[COLLECT_LAST_DELETED];
}

/* Divide the packs among the classes.  A class can have shrunk since it was measured, the cache
 * most likely, so each gets at most what the ones before it have left. */
static void put_packs(json_t *object, const uint64_t *bytes, uint64_t stored, uint64_t dead)
{
	const struct {
		const char *key;
		uint64_t bytes;
	} parts[] = {
		{"current", bytes[COLLECT_KEPT] + bytes[COLLECT_UNCOPIED] + bytes[COLLECT_OPEN]},
		{"history", history_bytes(bytes)},
		{"cache", bytes[COLLECT_CACHE] + bytes[COLLECT_EXEMPT]},
	};
	uint64_t left = stored;

	for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
		field_set_number(object, parts[i].key, MIN(parts[i].bytes, left));
		left -= MIN(parts[i].bytes, left);
	}
	const uint64_t garbage = MIN(bytes[COLLECT_GARBAGE] + bytes[COLLECT_UNREAD], left);

	field_set_number(object, "garbage", garbage + dead);
	field_set_number(object, "unclassified", left - garbage);
	field_set_number(object, "only_copy", bytes[COLLECT_UNCOPIED]);
}

json_t *space_last_json(const struct daemon *d, struct folder *f)
{
	const struct footprint files = footprint_of_store(f->store);
	json_t *object = json_object();
	struct collect_report report;

	host_lock(f->host);
	struct node *n = host_node(f->host);
	const bool is_helper = node_role(n, &d->device.pub) == ROLE_HELPER;
	const struct reclaim_usage packs = reclaim_usage(host_reclaimer(f->host));

	node_collect_report(n, &report);
	field_set(object, "retained", retained_json(n, &report.last, false));
	field_set(object, "undelivered", holds_json(n));
	field_set(object, "costliest",
		  costs_json(n, node_collect_costliest(n), COSTLIEST_FILES, false));
	put_thinned_early(object, n);
	host_unlock(f->host);
	const uint64_t live = packs.allocated - packs.dead; /* with the blocks' headers */
	const uint64_t headers = (report.last.blocks - report.last.freed_blocks) * PACK_HEAD;
	const uint64_t stored = live - MIN(live, headers);

	put_packs(object, report.last.bytes, stored, packs.dead);
	field_set_flag(object, "helper", is_helper);
	field_set_number(object, "metadata", files.metadata + live - stored);
	field_set_number(object, "recent_writes", files.data);
	field_set_number(object, "ignored", files.ignored);
	field_set_number(object, "reserve", files.reserve);
	field_set_number(object, "total",
			 packs.allocated + files.metadata + files.data + files.ignored +
				 files.reserve);
	field_set_number(object, "measured_ms", (uint64_t)MAX(report.ended_ms, 0));
	return object;
}

static bool is_collected(void *arg)
{
	const struct run *run = arg;
	struct host *h = run->folder->host;

	host_lock(h);
	const bool done = node_collect_done(host_node(h), run->ticket);

	host_unlock(h);
	return done;
}

/* The collector keeps only its last answer, so one client at a time may ask it. */
static bool claim_collector(struct folder *f)
{
	const uint64_t now = clock_usec();
	uint64_t until = f->collector_claimed_usec;

	return until <= now &&
	       atomic_compare_exchange_strong(&f->collector_claimed_usec, &until, now + CLAIM_USEC);
}

/* Run a dry round, and return true if it has ended in time.  The caller has claimed the collector.
 */
static bool run_dry_round(struct folder *f, int64_t older_than_ms)
{
	struct event ev = {.kind = EV_COLLECT,
			   .collect.request = {.older_than_ms = older_than_ms, .dry_run = true}};

	return !host_step(f->host, &ev) &&
	       wait_for(&(struct run){.folder = f, .ticket = ev.collect.ticket}, MEASURE_MS,
			is_collected);
}

/* Return true if status may advise erasing the history. */
static bool is_short_of_space(struct folder *f)
{
	const uint64_t limit = host_policy(f->host).cache_size;
	struct node_keeping keeping;
	struct files_space space;

	host_lock(f->host);
	node_keeping(host_node(f->host), &keeping);
	host_unlock(f->host);
	if (keeping.no_room || host_health(f->host).disk_full)
		return true;
	return limit && !host_space(f->host, &space) && space.pack_bytes > limit / 2;
}

/* Describe what "gc --older-than 0" would have to leave.  Return NULL if that is not known, or if
 * there is no history. */
static json_t *measure_erasure(struct folder *f)
{
	struct collect_report report;

	host_lock(f->host);
	struct node *n = host_node(f->host);

	node_collect_report(n, &report);
	host_unlock(f->host);
	if (!history_bytes(report.last.bytes) || !run_dry_round(f, 0))
		return NULL;
	host_lock(f->host);
	node_collect_answer(n, &report);
	json_t *retained = report.skipped ? NULL : retained_json(n, &report.last, true);

	host_unlock(f->host);
	return retained;
}

/* Bring the collector's report up to date.  Return the result of measure_erasure(), or NULL. */
static json_t *measure(struct folder *f)
{
	const int64_t now_ms = host_wall_ms(f->host);
	struct collect_report report;
	struct node_counts counts;

	host_lock(f->host);
	node_collect_report(host_node(f->host), &report);
	node_counts(host_node(f->host), &counts);
	host_unlock(f->host);
	const uint64_t rows = report.last.blocks + counts.inodes;
	const bool is_small = rows <= SMALL_STORE_ROWS;
	const int64_t age_ms = MAX(MEASURE_AGE_MS, (int64_t)rows * MEASURE_AGE_ROW_MS);

	if (!report.ended_ms && footprint_index_size(f->store) > LARGE_INDEX_BYTES)
		return NULL;
	if ((!is_small && llabs(now_ms - report.ended_ms) < age_ms) || health_index_is_damaged(f) ||
	    !claim_collector(f))
		return NULL;
	json_t *erasure = run_dry_round(f, -1) && is_small && is_short_of_space(f)
				  ? measure_erasure(f)
				  : NULL;

	f->collector_claimed_usec = 0;
	return erasure;
}

json_t *space_json(const struct daemon *d, struct folder *f)
{
	json_t *erasure = measure(f);
	json_t *space = space_last_json(d, f);

	if (erasure)
		field_set(space, "retained_if_erased", erasure);
	return space;
}

static bool is_collector_idle(void *arg)
{
	struct host *h = ((struct run *)arg)->folder->host;

	host_lock(h);
	const bool busy = node_collect_is_busy(host_node(h));

	host_unlock(h);
	return !busy;
}

static bool try_start(void *arg)
{
	return claim_collector(((struct run *)arg)->folder);
}

static bool is_in_vain(struct folder *f, const struct ctl *client)
{
	return host_health(f->host).stop || (client && ctl_has_hung_up(client));
}

/* Run a dry round, and wait for it.  Returns ERR_BUSY while another request has the collector. */
static enum err await_dry_round(struct folder *f, const struct ctl *client)
{
	struct event ev = {.kind = EV_COLLECT,
			   .collect.request = {.older_than_ms = -1, .dry_run = true}};
	struct run run = {.folder = f};

	if (!wait_for(&run, CALL_MS, try_start))
		return ERR_BUSY;
	const enum err e = host_step(f->host, &ev);

	run.ticket = ev.collect.ticket;
	while (!e && !wait_for(&run, CALL_MS, is_collected) && !is_in_vain(f, client))
		f->collector_claimed_usec = clock_usec() + CLAIM_USEC;
	f->collector_claimed_usec = 0;
	if (e == ERR_BUSY)
		(void)wait_for(&run, CALL_MS, is_collector_idle);
	return e;
}

json_t *space_measured_json(const struct daemon *d, struct folder *f, const struct ctl *client)
{
	while (!health_index_is_damaged(f) && await_dry_round(f, client) == ERR_BUSY &&
	       !is_in_vain(f, client))
		continue;
	return space_last_json(d, f);
}

/* ---- peerfs gc ---- */

static bool are_lists_done(void *arg)
{
	struct host *h = ((struct run *)arg)->folder->host;
	struct node_lists_report report;

	host_lock(h);
	node_lists_report(host_node(h), &report);
	host_unlock(h);
	return !report.busy;
}

static bool has_connected_blocker(struct host *h)
{
	struct collect_blocker *blockers = calloc(MEMBERS_MAX, sizeof(*blockers));
	bool found = false;

	if (!blockers)
		return false;
	host_lock(h);
	for (uint32_t i = node_collect_blockers(host_node(h), true, blockers, MEMBERS_MAX); i > 0;
	     i--)
		found |= blockers[i - 1].connected;
	host_unlock(h);
	free(blockers);
	return found;
}

/* Return true if the last round has kept versions for members that have confirmed them since. */
static bool is_round_outdated(struct host *h)
{
	struct collect_report report;
	struct collect_blocker first;

	host_lock(h);
	node_collect_answer(host_node(h), &report);
	const bool has_blocker = node_collect_blockers(host_node(h), true, &first, 1) > 0;

	host_unlock(h);
	return report.last.bytes[COLLECT_UNSTABLE] && !has_blocker;
}

/* Return true if the last round has spared expired versions, which a keeper's next promise may
 * release. */
static bool awaits_promise(struct host *h)
{
	struct collect_report report;

	host_lock(h);
	node_collect_answer(host_node(h), &report);
	const bool awaits_keeper = node_collect_awaits_keeper(host_node(h));

	host_unlock(h);
	return awaits_keeper && (report.last.has_held || report.last.bytes[COLLECT_UNDELIVERED]);
}

static bool is_acknowledged(void *arg)
{
	struct host *h = ((struct run *)arg)->folder->host;

	return !has_connected_blocker(h) && !awaits_promise(h);
}

static uint64_t floor_of(struct host *h)
{
	host_lock(h);
	const uint64_t floor = node_floor_number(host_node(h));

	host_unlock(h);
	return floor;
}

static void begin_rewrite(struct run *run)
{
	run->ticket = reclaim_request(host_reclaimer(run->folder->host));
	run->phase = PHASE_REWRITE;
}

/* Measure the journal and the index.  A run is measured as a whole, because its rounds and its
 * checkpoint add to both, and both shrink in the background after a truncation. */
static void put_metadata(struct run *run, const char *journal_key, const char *index_key)
{
	struct files_space space;

	if (!host_space(run->folder->host, &space))
		field_set_number(run->answer, journal_key, space.journal_bytes);
	field_set_number(run->answer, index_key, footprint_index_size(run->folder->store));
}

/* The result says why a checkpoint cannot be made, so a refusal is no error here. */
static void begin_checkpoint(struct run *run, const struct space_request *request)
{
	struct host *h = run->folder->host;
	struct event ev = {
		.kind = EV_TRUNCATE_LOGS,
		.truncation = {.older_than_ms = request->older_than_ms, .trust_clock = true}};

	if (request->dry_run) {
		run->phase = PHASE_DONE;
		return;
	}
	field_set(run->answer, "checkpoints_before", checkpoint_status_json(h));
	run->floor = floor_of(h);
	(void)!host_step(h, &ev);
	(void)checkpoint_status_progress(h, &run->mark);
	run->ticket = clock_usec() + STALL_USEC;
	run->phase = PHASE_CHECKPOINT;
	/* A full disk needs its space now, and a silent member has been waited for already. */
	if (host_health(h).disk_full || (run->has_waited && has_connected_blocker(h)))
		begin_rewrite(run);
}

static bool is_checkpoint_over(void *arg)
{
	struct run *run = arg;
	uint32_t mark;
	const enum checkpoint_progress progress =
		checkpoint_status_progress(run->folder->host, &mark);

	if (mark != run->mark ||
	    (progress == CHECKPOINT_PROGRESS_WORKING && !host_lacks_space(run->folder->host)))
		run->ticket = clock_usec() + STALL_USEC;
	run->mark = mark;
	run->awaits_members = progress == CHECKPOINT_PROGRESS_WAITING;
	return progress == CHECKPOINT_PROGRESS_DONE || progress == CHECKPOINT_PROGRESS_BLOCKED ||
	       clock_usec() >= run->ticket;
}

static void finish_checkpoint(struct run *run)
{
	if (!wait_for(run, CALL_MS, is_checkpoint_over))
		return;
	/* An acknowledgement can complete the members' agreement.  The replica notices that only at
	 * its next tick, and looks idle until then. */
	(void)!host_step(run->folder->host, &(struct event){.kind = EV_TICK});
	if (!is_checkpoint_over(run))
		return;
	if (floor_of(run->folder->host) > run->floor)
		run->phase = PHASE_START_AGAIN;
	else
		begin_rewrite(run);
}

static struct event collect_event(const struct space_request *request)
{
	return (struct event){.kind = EV_COLLECT,
			      .collect.request = {.older_than_ms = request->older_than_ms,
						  .trust_clock = true,
						  .force = request->force,
						  .dry_run = request->dry_run}};
}

/* The rebuild after a truncation brings back the deleted history of the changes that it replays.
 * Those versions have been counted already, so only the remainder of this round is reported. */
static void start_again(struct run *run, const struct space_request *request)
{
	struct event ev = collect_event(request);

	if (!wait_for(run, CALL_MS, try_start))
		return;
	const enum err e = host_step(run->folder->host, &ev);

	if (!e) {
		run->ticket = ev.collect.ticket;
		run->phase = PHASE_COLLECT_AGAIN;
		return;
	}
	run->folder->collector_claimed_usec = 0;
	if (e == ERR_BUSY)
		(void)wait_for(run, CALL_MS, is_collector_idle);
	else
		begin_rewrite(run);
}

/* Put what the last round has kept into the answer, and return its report. */
static struct collect_report put_retained(struct run *run)
{
	struct host *h = run->folder->host;
	struct collect_report report;

	host_lock(h);
	node_collect_answer(host_node(h), &report);
	if (!report.skipped)
		field_set(run->answer, "retained", retained_json(host_node(h), &report.last, true));
	host_unlock(h);
	return report;
}

static void finish_again(struct run *run)
{
	run->folder->collector_claimed_usec = clock_usec() + CLAIM_USEC;
	if (!wait_for(run, CALL_MS, is_collected))
		return;
	(void)put_retained(run);
	run->folder->collector_claimed_usec = 0;
	begin_rewrite(run);
}

/* Free the parts of the data log that are also in packs.  Return their size. */
static uint64_t free_data_log(struct host *h, const struct space_request *request)
{
	struct files_space space;

	if (!request->dry_run)
		return request->older_than_ms ? host_trim_data_log(h) : host_erase_unsealed(h);
	if (host_space(h, &space))
		return 0;
	host_lock(h);
	const uint64_t unsealed = node_unsealed(host_node(h));

	host_unlock(h);
	return space.data_bytes - MIN(space.data_bytes, unsealed);
}

/* Call this before and after a round, which reads the clock when it begins. */
static void note_erased(struct host *h, const struct space_request *request)
{
	if (!request->dry_run && request->older_than_ms >= 0)
		hosthistory_note_erased(h, host_wall_ms(h) - request->older_than_ms);
}

static enum err start(struct run *run, const struct space_request *request)
{
	struct host *h = run->folder->host;
	struct event ev = collect_event(request);

	if (!wait_for(run, CALL_MS, try_start))
		return ERR_OK;
	(void)host_settle(h, CALL_MS); /* members can acknowledge only what is published */
	if (!run->has_waited) {
		field_set_signed(run->answer, "returned_before",
				 reclaim_usage(host_reclaimer(h)).returned);
		put_metadata(run, "journal_before", "index_before");
		field_set_number(run->answer, "data_log_freed", free_data_log(h, request));
	}
	note_erased(h, request);
	const enum err e = host_step(h, &ev);

	if (!e) {
		run->ticket = ev.collect.ticket;
		run->phase = PHASE_COLLECT;
		return ERR_OK;
	}
	if (e == ERR_BUSY)
		(void)wait_for(run, CALL_MS, is_collector_idle);
	run->folder->collector_claimed_usec = 0;
	if (e != ERR_NOTSUP)
		return e == ERR_BUSY ? ERR_OK : e;
	run->phase = PHASE_LISTS;
	return request->dry_run ? ERR_OK
				: host_step(h, &(struct event){.kind = EV_COLLECT_HELPERS});
}

/* Put the result of the round into the answer.  Return ERR_AGAIN if there was no round. */
static enum err put_round(struct run *run)
{
	const struct collect_report report = put_retained(run);

	field_set_number(run->answer, "versions", report.last.expired_versions);
	field_set_number(run->answer, "last_readable", report.last.expired_fallbacks);
	field_set_number(run->answer, "held_versions", report.last.expired_held);
	field_set_number(run->answer, "garbage",
			 report.last.freed_bytes + report.last.bytes[COLLECT_GARBAGE]);
	return report.skipped ? ERR_AGAIN : ERR_OK;
}

static enum err finish_round(struct run *run, const struct space_request *request)
{
	run->folder->collector_claimed_usec = clock_usec() + CLAIM_USEC;
	if (!wait_for(run, CALL_MS, is_collected))
		return ERR_OK;
	note_erased(run->folder->host, request);
	const enum err e = put_round(run);

	run->folder->collector_claimed_usec = 0;
	if (e)
		return e;
	if (!request->dry_run && !run->has_waited &&
	    (has_connected_blocker(run->folder->host) || is_round_outdated(run->folder->host))) {
		run->phase = PHASE_ACKS;
		run->ticket = clock_usec() + ACKS_USEC;
		return ERR_OK;
	}
	if (!request->dry_run && !run->has_waited && awaits_promise(run->folder->host)) {
		run->phase = PHASE_ACKS;
		run->ticket = clock_usec() + PROMISE_USEC;
		return ERR_OK;
	}
	begin_checkpoint(run, request);
	if (!request->dry_run)
		(void)!host_step(run->folder->host, &(struct event){.kind = EV_COLLECT_HELPERS});
	return ERR_OK;
}

static void finish_acks(struct run *run)
{
	if (!wait_for(run, CALL_MS, is_acknowledged) && clock_usec() < run->ticket)
		return;
	run->phase = PHASE_START;
	run->has_waited = true;
}

static enum err finish_lists(struct run *run, const struct space_request *request)
{
	if (!request->dry_run && !wait_for(run, CALL_MS, are_lists_done))
		return ERR_OK;
	begin_checkpoint(run, request);
	return put_round(run);
}

/* A disk that is too full to continue is no error here: the answer reports it. */
static enum err finish_rewrite(struct run *run)
{
	struct host *h = run->folder->host;
	uint64_t journal_freed = 0;
	const enum err packs = reclaim_wait(host_reclaimer(h), run->ticket, CALL_MS);
	const enum err bucket =
		packs == ERR_TIMEDOUT ? packs : hostbucket_collect(h, run->ticket, CALL_MS);

	if (bucket == ERR_TIMEDOUT)
		return ERR_OK;
	const enum err journal = hostjournal_compact(h, &journal_freed);

	run->phase = PHASE_DONE;
	(void)!hosterase_shrink_index(h); /* the index reports its own failures */
	put_metadata(run, "journal_after", "index_after");
	if (packs && packs != ERR_NOSPC)
		return packs;
	if (bucket)
		return bucket;
	return journal == ERR_NOSPC || journal == ERR_AGAIN ? ERR_OK : journal;
}

static enum err advance(struct run *run, const struct space_request *request)
{
	switch (run->phase) {
	case PHASE_START:
		return start(run, request);
	case PHASE_COLLECT:
		return finish_round(run, request);
	case PHASE_ACKS:
		finish_acks(run);
		break;
	case PHASE_LISTS:
		return finish_lists(run, request);
	case PHASE_CHECKPOINT:
		finish_checkpoint(run);
		break;
	case PHASE_START_AGAIN:
		start_again(run, request);
		break;
	case PHASE_COLLECT_AGAIN:
		finish_again(run);
		break;
	case PHASE_REWRITE:
		return finish_rewrite(run);
	case PHASE_DONE:
		break;
	}
	return ERR_OK;
}

static void put_end(const struct daemon *d, struct run *run)
{
	struct host *h = run->folder->host;
	const struct reclaim_usage packs = reclaim_usage(host_reclaimer(h));

	field_set_signed(run->answer, "returned", packs.returned);
	if (run->phase == PHASE_ACKS || run->phase == PHASE_LISTS)
		tell_put(run->answer, "waits_for", run->phase == PHASE_ACKS ? "acks" : "lists");
	if (run->phase == PHASE_CHECKPOINT)
		tell_put(run->answer, "waits_for",
			 run->awaits_members ? "checkpoint" : "truncation");
	if (run->phase != PHASE_DONE) {
		field_set(run->answer, "next",
			  json_pack("{s:i, s:b, s:I, s:I, s:I, s:I}", "phase", (int)run->phase,
				    "waited", run->has_waited, "ticket", (json_int_t)run->ticket,
				    "mark", (json_int_t)run->mark, "floor", (json_int_t)run->floor,
				    "opened", (json_int_t)run->folder->opened_usec));
		return;
	}
	field_set_number(run->answer, "dead", packs.dead);
	field_set(run->answer, "checkpoints", checkpoint_status_json(h));
	host_lock(h);
	tell_put(run->answer, "role", role_text(node_role(host_node(h), &d->device.pub)));
	host_unlock(h);
	const enum removal removal = loop_own_removal(d->loop, run->folder);

	field_set_flag(run->answer, "revoked", removal == REMOVAL_REVOKED);
	field_set_flag(run->answer, "retired", removal == REMOVAL_RETIRED);
	/* host_health() shrinks the reserve to fit the smaller store, so it precedes the sizes. */
	field_set_flag(run->answer, "disk_full", host_health(h).disk_full);
	field_set(run->answer, "space", space_json(d, run->folder));
}

/* Read the position of the client.  After a restart of the daemon, it starts again. */
static struct run run_of(struct folder *f, const json_t *next)
{
	const json_int_t phase = json_integer_value(json_object_get(next, "phase"));
	const json_int_t opened = json_integer_value(json_object_get(next, "opened"));
	const bool is_valid =
		phase >= 0 && phase < PHASE_DONE && (uint64_t)opened == f->opened_usec;

	return (struct run){.folder = f,
			    .phase = is_valid ? (enum phase)phase : PHASE_START,
			    .ticket = (uint64_t)json_integer_value(json_object_get(next, "ticket")),
			    .mark = (uint32_t)json_integer_value(json_object_get(next, "mark")),
			    .floor = (uint64_t)json_integer_value(json_object_get(next, "floor")),
			    .has_waited = is_valid && field_flag(next, "waited"),
			    .answer = json_object()};
}

static enum exits explain(struct folder *f, enum err e, struct folders_say *say)
{
	if (health_require(f, say))
		return EXIT_FAILED;
	if ((e == ERR_AGAIN || e == ERR_DAMAGED) && aside_state(f->store))
		return folders_failed(say, EXIT_FAILED,
				      "cannot collect garbage in \"%s\" until its store is "
				      "repaired. Run: peerfs status",
				      f->name);
	if (e == ERR_AGAIN)
		return folders_failed(say, EXIT_FAILED,
				      "cannot collect garbage in \"%s\" now: its tree is being "
				      "rebuilt. Try again later.",
				      f->name);
	if (e == ERR_UNREACHABLE)
		return folders_failed(say, exits_of(e),
				      "cannot free space in the bucket of \"%s\": %s", f->name,
				      hostbucket_status(f->host).problem);
	return folders_failed(say, exits_of(e), "cannot collect garbage in \"%s\": %s", f->name,
			      err_text(e));
}

/*
 * Collect garbage now.  One call waits only briefly.  While its answer has "next", the client calls
 * again with that value, and merges the answers.
 */
static enum exits on_gc(struct asked *a)
{
	const json_t *age = json_object_get(a->parameters, "older_than_ms");
	const struct space_request request = {.older_than_ms = age ? json_integer_value(age) : -1,
					      .dry_run = field_flag(a->parameters, "dry_run"),
					      .force = field_flag(a->parameters, "force"),
					      .next = json_object_get(a->parameters, "next")};

	if ((age && !json_is_integer(age)) || request.older_than_ms < -1 ||
	    request.older_than_ms > INT64_MAX / 2)
		return method_lacks(a, "older_than_ms");
	struct run run = run_of(a->folder, request.next);
	struct host *h = a->folder->host;
	const bool has_stopped = host_health(h).stop || hosthealth_check_present(h);
	const enum err e = has_stopped ? ERR_IO : advance(&run, &request);

	a->result = run.answer;
	if (e)
		return explain(a->folder, e, &a->say);
	put_end(a->d, &run);
	return EXIT_DONE;
}

const struct method space_methods[] = {
	{"gc", BY_NAME | AFTER_SAVES, on_gc, MAY_DESTROY},
	{0},
};
