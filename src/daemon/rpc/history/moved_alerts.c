// SPDX-License-Identifier: MIT
/*
 * moved_alerts.c - tell the deletions that were moves to another folder of this device
 *
 * For a folder, a move to another one is a deletion, and so it is for each member that lacks the
 * other.  A device that has both keeps the alert and its undoing, but does not raise an alarm.
 *
 * The search reads the history of all folders, and status asks often, so results are remembered.  A
 * search that has failed is repeated for a while, because the copies may still arrive.
 */
#include "daemon/rpc/history/moved_alerts.h"
#include "base/cleanup.h"
#include "base/duration.h"
#include "base/hash.h"
#include "daemon/rpc/history/change_walk.h"
#include "daemon/rpc/tell.h"
#include "os/clock.h"
#include "os/field.h"
#include <pthread.h>

#define RESULTS_MAX 64
#define EVENTS_MAX 8 /* of one folder, that are examined */
#define RETRY_USEC (600 * SECOND_USEC)
#define REST_FACTOR 10 /* times the duration of a search, before it is repeated */

struct result {
	uint64_t id; /* id_of(); 0 if the entry is free */
	uint64_t files; /* of the event, at the last search */
	uint64_t stamp; /* of the folders, at the last search */
	uint64_t began_usec; /* the first search for that many files */
	uint64_t rest_usec; /* no search starts before */
	char *destination; /* or NULL */
};

struct deletion {
	struct alert event;
	char *dir; /* relative to the root */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* No other lock is taken under it. */
static struct result results[RESULTS_MAX];

static uint64_t id_of(const struct folder *f, const struct device_id *device, int64_t since_ms)
{
	const uint64_t parts[] = {f->no, hash_xxh(BYTES_OF(device->b), 0), (uint64_t)since_ms};

	return hash_xxh(BYTES_OF(parts), 0) | 1;
}

/* Return the result with an id, or else the oldest entry.  The mutex is held. */
static struct result *find(uint64_t id)
{
	struct result *oldest = results;

	for (struct result *r = results; r < results + RESULTS_MAX; r++) {
		if (r->id == id)
			return r;
		if (r->began_usec < oldest->began_usec)
			oldest = r;
	}
	return oldest;
}

/* Return a number that changes with any folder, or 0 if there is only one. */
static uint64_t stamp_folders(struct daemon *d)
{
	uint64_t stamp = 1;
	uint32_t count = 0;

	for (struct folder *f; (f = loop_at(d->loop, count)); loop_put(d->loop, f), count++)
		stamp += files_journal_end(host_files(f->host));
	return count > 1 ? stamp : 0;
}

static bool is_due(const struct result *r, const struct result *now)
{
	if (r->id != now->id)
		return true;
	if (now->began_usec < r->rest_usec)
		return false;
	if (r->files != now->files)
		return true;
	if (r->destination || r->stamp == now->stamp)
		return false;
	return now->began_usec < r->began_usec + RETRY_USEC;
}

static char *search(struct daemon *d, struct folder *f, const struct deletion *deletion)
{
	auto_free struct folders_where *where = malloc(sizeof(*where));
	const struct alert *event = &deletion->event;
	char *dir;

	if (!where)
		return NULL;
	folders_where(d, f, where);
	if (asprintf(&dir, "%s%s%s", where->dir[0] ? where->dir : f->name,
		     deletion->dir[0] ? "/" : "", deletion->dir) < 0)
		return NULL;
	const struct folder_moves_query query = {dir, event->device, event->since_ms - 1000,
						 event->since_ms + HOUR_MS, event->files};
	struct folder_moves *moves = change_walk_find_moves(d, query.from_ms);
	char *destination = moves ? folder_moves_find(moves, &query) : NULL;

	folder_moves_free(moves);
	free(dir);
	return destination;
}

static void review(struct daemon *d, struct folder *f, const struct deletion *deletion)
{
	const struct alert *event = &deletion->event;
	struct result now = {.id = id_of(f, &event->device, event->since_ms),
			     .files = event->files,
			     .stamp = stamp_folders(d),
			     .began_usec = clock_usec()};

	(void)pthread_mutex_lock(&mutex);
	const bool searches = now.stamp && is_due(find(now.id), &now);

	(void)pthread_mutex_unlock(&mutex);
	if (!searches)
		return;
	now.destination = search(d, f, deletion);
	now.rest_usec = now.began_usec + (clock_usec() - now.began_usec) * REST_FACTOR;
	(void)pthread_mutex_lock(&mutex);
	struct result *r = find(now.id);

	if (r->id == now.id && r->files == now.files)
		now.began_usec = r->began_usec;
	free(r->destination);
	*r = now;
	(void)pthread_mutex_unlock(&mutex);
}

static uint32_t list_deletions(struct node *n, struct deletion ret[EVENTS_MAX])
{
	struct alert alert, event;
	uint32_t count = 0;

	for (uint32_t cursor = 0; node_guard_next_alert(n, &cursor, &alert);) {
		for (uint64_t at = UINT64_MAX;
		     count < EVENTS_MAX && node_guard_next_event(n, &alert.device, &at, &event);) {
			/* A guess must not hide a mass change. */
			if (event.kind == ALERT_MASS_CHANGE || !node_guard_only_deletes(n, &event))
				continue;
			ret[count] =
				(struct deletion){event, strdup(node_guard_directory(n, &event))};
			count += ret[count].dir != NULL;
		}
	}
	return count;
}

void moved_alerts_review(struct daemon *d, struct folder *f)
{
	struct deletion deletions[EVENTS_MAX];

	host_lock(f->host);
	const uint32_t count = list_deletions(host_node(f->host), deletions);

	host_unlock(f->host);
	for (uint32_t i = 0; i < count; i++) {
		review(d, f, &deletions[i]);
		free(deletions[i].dir);
	}
}

/* Return a copy of the destination of an event, or NULL. */
static char *destination_of(uint64_t id, uint64_t files)
{
	(void)pthread_mutex_lock(&mutex);
	const struct result *r = find(id);
	char *copy =
		r->id == id && r->files == files && r->destination ? strdup(r->destination) : NULL;

	(void)pthread_mutex_unlock(&mutex);
	return copy;
}

bool moved_alerts_has(const struct folder *f, const struct alert *event)
{
	char *destination = destination_of(id_of(f, &event->device, event->since_ms), event->files);
	const bool is_moved = destination && event->kind != ALERT_MASS_CHANGE;

	free(destination);
	return is_moved;
}

static void add_destinations(const struct folder *f, const json_t *alert)
{
	struct device_id device;
	json_t *event;
	size_t i;

	if (!ids_unhex(field_text(alert, "device"), device.b, sizeof(device.b)))
		return;
	json_array_foreach(json_object_get(alert, "events"), i, event)
	{
		char *destination =
			destination_of(id_of(f, &device, (int64_t)field_number(event, "began_ms")),
				       field_number(event, "files"));

		if (destination) {
			tell_put(event, "moved_to", destination);
			field_set_flag(event, "recent", false);
		}
		free(destination);
	}
}

void moved_alerts_add_status(struct daemon *d, struct folder *f, json_t *status)
{
	const json_t *alerts = json_object_get(status, "alerts");

	if (json_array_size(alerts))
		moved_alerts_review(d, f);
	for (size_t i = 0; i < json_array_size(alerts); i++)
		add_destinations(f, json_array_get(alerts, i));
}
