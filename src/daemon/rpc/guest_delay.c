// SPDX-License-Identifier: MIT
/*
 * guest_delay.c - see guest_delay.h
 *
 * The search starts at the oldest timestamp that a device has moved on from, and enters only the
 * directories that have changed since then.  Changes outside the shared directory do not move the
 * reported position, so the last result for each path is remembered:
 *
 * I1  An unchanged folder is not searched again, so that its disk can sleep.
 * I2  After a search without a result, the next one starts where that one has ended.
 */
#include "daemon/rpc/guest_delay.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "base/treewalk.h"
#include "codec/hlc.h"
#include "folder/hosthistory.h"
#include "os/field.h"
#include "replica/log_clocks.h"
#include "replica/plans/past_path.h"
#include "replica/special/repo.h"
#include "replica/tree/merge/recent.h"
#include "replica/tree/query/changes.h"
#include "replica/tree/times.h"
#include <pthread.h>

constexpr size_t DEVICE_ID_BYTES = 8; /* in the key of a position */
constexpr size_t RESULTS_MAX = 64;
constexpr int64_t RECENT_MS =
	300'000; /* An earlier arrival counts from when the change was made. */

/* ---- positions ---- */

struct device_key {
	char text[2 * DEVICE_ID_BYTES + 1];
};

static struct device_key key_of(const struct device_id *device)
{
	struct device_key key;

	ids_hex((struct bytes){device->b, DEVICE_ID_BYTES}, key.text);
	return key;
}

json_t *guest_delay_position(struct node *n)
{
	json_t *position = json_object();
	struct log_clock clock;

	for (uint32_t cursor = 0; log_clocks_next(n, &cursor, &clock);) {
		const struct device_key key = key_of(&clock.device);

		if (clock.t > field_number(position, key.text))
			field_set_number(position, key.text, MIN(clock.t, (uint64_t)INT64_MAX));
	}
	return position;
}

void guest_delay_forget(json_t *position, const struct device_id *device)
{
	(void)json_object_del(position, key_of(device).text);
}

/* Return a time before all changes between two positions, or INT64_MAX if there are none. */
static int64_t find_start_ms(const json_t *from, json_t *to)
{
	int64_t start_ms = INT64_MAX;
	const char *device;
	json_t *clock;

	json_object_foreach(to, device, clock)
	{
		const uint64_t t = field_number(from, device);

		if ((uint64_t)json_integer_value(clock) > t)
			start_ms = MIN(start_ms, MAX(hlc_ms(t) - TIMES_TOLERANCE_MS, 0));
	}
	return start_ms;
}

/* ---- the search ---- */

struct search {
	const struct guest_delay_query *query;
	const json_t *from;
	int64_t start_ms;
	struct map *changed_dirs; /* recent_dirs() */
	const struct delayed *delayed;
	bool name_waits;
	struct guest_delay found;
};

static bool is_waiting(void *search, const struct changes_event *event)
{
	const struct search *s = search;

	if (!event->stamp.inc) /* The end of that name has an author, and is reported too. */
		return false;
	if (event->is_auxiliary || event->is_temporary) /* Nobody waits for a swap file. */
		return false;
	const struct device_id author =
		node_author_device(host_node(s->query->folder->host), event->stamp.inc);

	if (device_equal(&author, &(struct device_id){})) /* No position could cover it. */
		return false;
	if (s->query->except && device_equal(&author, s->query->except))
		return false;
	return event->stamp.t > field_number(s->from, key_of(&author).text);
}

static void on_change(void *search, const struct changes_event *event)
{
	struct search *s = search;
	const int64_t arrived_ms = MAX(event->time_ms, delayed_arrival(s->delayed, event->stamp));

	s->name_waits = true;
	if (!s->found.arrived_ms || arrived_ms < s->found.arrived_ms)
		s->found.arrived_ms = arrived_ms;
	if (!s->found.since_ms || event->time_ms < s->found.since_ms)
		s->found.since_ms = event->time_ms;
}

static enum err examine(struct search *s, struct view *v, const struct past_dir *dir,
			const struct past_entry *entry)
{
	s->name_waits = false;
	const enum err e = changes_of_name(
		v, dir, entry, &(struct changes_query){s->start_ms, on_change, s, is_waiting});

	s->found.count += s->name_waits;
	return e;
}

static enum err visit_next(void *search, struct treewalk *walk, void *dir)
{
	struct search *s = search;
	struct host *h = s->query->folder->host;
	struct past_entry entry;

	host_yield(h);
	struct view *v = node_view(host_node(h));
	enum err e = past_step(v, dir, treewalk_position(walk), PAST_NOW, &entry, nullptr);

	if (e)
		return e;
	treewalk_advance(walk, past_name(&entry));
	if (repo_system_of(past_name(&entry)) != REPO_NONE) /* A repository never crosses. */
		return ERR_OK;
	e = examine(s, v, dir, &entry);
	if (entry.type == TYPE_DIR && !entry.ended &&
	    changes_may_be_in(s->changed_dirs, &entry.dir))
		(void)treewalk_enter(walk, &entry.dir);
	return e;
}

static enum err search_directory(struct search *s, struct view *v, const struct past_dir *dir)
{
	struct treewalk walk;
	enum err e = treewalk_init(&walk, sizeof(*dir), VIEW_DEPTH_MAX);

	if (e)
		return e;
	s->changed_dirs = recent_dirs(v, s->start_ms);
	if (changes_may_be_in(s->changed_dirs, dir) && treewalk_enter(&walk, dir))
		e = treewalk_run(&walk, &(struct treewalk_visitor){s, visit_next, nullptr});
	map_free(s->changed_dirs);
	treewalk_free(&walk);
	return e;
}

static enum err search_path(struct search *s, struct view *v)
{
	struct past_entry entry;
	struct past_dir parent;
	struct bytes name;
	enum err e = past_path_parent(v, s->query->path, &parent, &name);

	if (e)
		return e;
	if (!name.len)
		return search_directory(s, v, &parent);
	e = past_lookup(v, &parent, name, PAST_NOW, &entry);
	if (e)
		return e;
	if (entry.type == TYPE_DIR)
		return search_directory(s, v, &entry.dir);
	return examine(s, v, &parent, &entry);
}

/* The caller holds the lock of the history. */
static enum err search_folder(struct search *s, int64_t now_ms)
{
	struct view *v = node_view(host_node(s->query->folder->host));
	struct delayed *delayed = malloc(sizeof(*delayed));
	enum err e =
		delayed ? changes_find_delayed(v, now_ms - RECENT_MS, delayed) : fail(ERR_NOMEM);

	s->delayed = delayed;
	if (!e)
		e = search_path(s, v);
	s->delayed = nullptr;
	free(delayed);
	return e;
}

/* ---- the last results ---- */

struct result {
	uint64_t query_hash;
	json_t *end; /* the folder's position before the search; NULL if there is no result */
	struct guest_delay found;
};

static pthread_mutex_t results_lock = PTHREAD_MUTEX_INITIALIZER;
static struct result results[RESULTS_MAX];
static size_t oldest_result;

static uint64_t hash_query(const struct guest_delay_query *query)
{
	auto_free char *position = json_dumps(query->position, JSON_SORT_KEYS);
	const uint64_t hash = hash_xxh(bytes_text(query->path), query->folder->opened_usec);

	return hash_xxh(bytes_text(position ? position : ""), hash);
}

/* The caller holds results_lock. */
static struct result *find_result(uint64_t query_hash)
{
	for (struct result *r = results; r < results + RESULTS_MAX; r++)
		if (r->end && r->query_hash == query_hash)
			return r;
	return nullptr;
}

/* Return a copy of a result.  The caller releases its position. */
static struct result recall(uint64_t query_hash)
{
	(void)pthread_mutex_lock(&results_lock);
	const struct result *known = find_result(query_hash);
	struct result copy = known ? *known : (struct result){};

	copy.end = json_deep_copy(copy.end);
	(void)pthread_mutex_unlock(&results_lock);
	return copy;
}

static void remember(struct result result)
{
	(void)pthread_mutex_lock(&results_lock);
	struct result *slot = find_result(result.query_hash);

	if (!slot)
		slot = &results[oldest_result++ % RESULTS_MAX];
	json_decref(slot->end);
	*slot = result;
	slot->end = json_deep_copy(result.end);
	(void)pthread_mutex_unlock(&results_lock);
}

enum err guest_delay_measure(const struct guest_delay_query *query, struct guest_delay *ret)
{
	const uint64_t query_hash = hash_query(query);
	const int64_t now_ms = host_wall_ms(query->folder->host);
	const struct result last = recall(query_hash);
	json_auto_t *last_end = last.end;
	struct search s = {query,
			   .from = last_end && !last.found.count ? last_end : query->position};
	enum err e = ERR_OK;

	hosthistory_lock(query->folder->host);
	json_auto_t *end = guest_delay_position(host_node(query->folder->host));

	if (query->except)
		guest_delay_forget(end, query->except);
	s.start_ms = find_start_ms(s.from, end); /* I2 */
	if (json_equal(end, last_end)) /* I1 */
		s.found = last.found;
	else if (s.start_ms != INT64_MAX)
		e = search_folder(&s, now_ms);
	hosthistory_unlock(query->folder->host);
	if (e || !end)
		return e ? e : fail(ERR_NOMEM);
	remember((struct result){query_hash, end, s.found});
	*ret = s.found;
	return ERR_OK;
}
