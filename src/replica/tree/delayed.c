// SPDX-License-Identifier: MIT
/*
 * delayed.c - when the changes arrived that took a while to reach this device
 *
 * The history has the authors' times.  A user who asks what has happened since Monday also means
 * the work of Sunday that arrived on Tuesday.  Such work arrives in runs, so one row describes a
 * whole range of a writer's timestamps.  A run counts as arrived when its last record did.
 *
 * A run matters only for a time between its making and its arrival.  When the table is full, the
 * run goes whose delay is the shortest for its age.
 *
 * Rows: TABLE_NOTE, 'd', writer id, ~began i64 -> first and last timestamp, oldest i64, ended i64
 *
 * I1  there are at most DELAYED_RUNS_MAX rows
 */
#include "replica/tree/delayed.h"
#include "base/duration.h"
#include "replica/db/schema.h"

#define PAUSE_MS MINUTE_MS /* the longest time between two arrivals of one run */

static const uint8_t prefix[] = {TABLE_NOTE, 'd'};

struct row_key {
	uint8_t b[sizeof(prefix) + 2 * sizeof(uint64_t)];
};

/* The runs of a writer id sort with the latest first. */
static struct row_key key_of(uint64_t inc, int64_t began_ms)
{
	struct row_key key;

	memcpy(key.b, prefix, sizeof(prefix));
	bytes_put_be64(key.b + sizeof(prefix), inc);
	bytes_put_be64(key.b + sizeof(prefix) + sizeof(inc), ~(uint64_t)began_ms);
	return key;
}

static enum err put_run(struct kv *kv, const struct delayed_run *run)
{
	const struct row_key key = key_of(run->inc, run->began_ms);
	uint8_t value[4 * sizeof(uint64_t)];

	bytes_put_be64(value, run->first_t);
	bytes_put_be64(value + 8, run->last_t);
	bytes_put_be64(value + 16, (uint64_t)run->oldest_ms);
	bytes_put_be64(value + 24, (uint64_t)run->ended_ms);
	return kv_put(kv, BYTES_OF(key.b), BYTES_OF(value));
}

static bool decode(struct bytes key, struct bytes value, struct delayed_run *ret)
{
	if (key.len != sizeof(struct row_key) || value.len != 4 * sizeof(uint64_t))
		return false;
	*ret = (struct delayed_run){
		.inc = bytes_get_be64(key.at + sizeof(prefix)),
		.began_ms = (int64_t)~bytes_get_be64(key.at + sizeof(prefix) + sizeof(uint64_t)),
		.first_t = bytes_get_be64(value.at),
		.last_t = bytes_get_be64(value.at + 8),
		.oldest_ms = (int64_t)bytes_get_be64(value.at + 16),
		.ended_ms = (int64_t)bytes_get_be64(value.at + 24)};
	return true;
}

struct eviction {
	int64_t now_ms;
	uint32_t count;
	struct delayed_run victim;
	int64_t staleness; /* of the victim */
};

static enum err consider(void *eviction, struct bytes key, struct bytes value)
{
	struct eviction *e = eviction;
	struct delayed_run run;

	if (!decode(key, value, &run))
		return ERR_OK;
	const int64_t age_ms = MAX(e->now_ms - run.ended_ms, 0) + PAUSE_MS;
	const int64_t staleness = age_ms * 1000 / MAX(run.ended_ms - run.oldest_ms, 1);

	if (!e->count++ || staleness > e->staleness) {
		e->victim = run;
		e->staleness = staleness;
	}
	return ERR_OK;
}

static enum err make_room(struct kv *kv, int64_t now_ms)
{
	struct eviction eviction = {.now_ms = now_ms};
	const enum err e = kv_each(kv, BYTES_OF(prefix), consider, &eviction);

	if (e || eviction.count < DELAYED_RUNS_MAX) /* I1 */
		return e;
	const struct row_key key = key_of(eviction.victim.inc, eviction.victim.began_ms);

	return kv_del(kv, BYTES_OF(key.b));
}

static bool continues(const struct delayed_run *run, int64_t made_ms, int64_t arrived_ms)
{
	if (made_ms >= run->began_ms) /* It is new work, from a clock that is behind. */
		return false;
	return arrived_ms - run->ended_ms <= PAUSE_MS;
}

enum err delayed_note(struct kv *kv, struct stamp record, int64_t made_ms, int64_t arrived_ms)
{
	if (made_ms < 0 || arrived_ms - made_ms < DELAYED_MIN_MS)
		return ERR_OK;
	const struct row_key from = key_of(record.inc, arrived_ms);
	struct delayed_run run;
	struct bytes key, value;
	enum err e = kv_next_in(kv, BYTES_OF(from.b), sizeof(prefix) + sizeof(record.inc), false,
				&key, &value);

	if (e && e != ERR_NOENT)
		return e;
	if (e || !decode(key, value, &run) || !continues(&run, made_ms, arrived_ms)) {
		run = (struct delayed_run){record.inc, record.t,   record.t,
					   made_ms,    arrived_ms, arrived_ms};
		e = make_room(kv, arrived_ms);
	}
	run.first_t = MIN(run.first_t, record.t);
	run.last_t = MAX(run.last_t, record.t);
	run.oldest_ms = MIN(run.oldest_ms, made_ms);
	run.ended_ms = MAX(run.ended_ms, arrived_ms);
	return e ? e : put_run(kv, &run);
}

struct loading {
	int64_t since_ms;
	struct delayed *list;
};

static enum err load_run(void *loading, struct bytes key, struct bytes value)
{
	const struct loading *l = loading;
	struct delayed_run run;

	if (!decode(key, value, &run) || l->list->count == DELAYED_RUNS_MAX)
		return ERR_OK;
	if (run.ended_ms < l->since_ms || run.oldest_ms >= l->since_ms)
		return ERR_OK;
	l->list->at[l->list->count++] = run;
	l->list->oldest_ms = MIN(l->list->oldest_ms, run.oldest_ms);
	return ERR_OK;
}

enum err delayed_load(struct kv *kv, int64_t since_ms, struct delayed *ret)
{
	ret->count = 0;
	ret->oldest_ms = since_ms;
	return kv_each(kv, BYTES_OF(prefix), load_run, &(struct loading){since_ms, ret});
}

int64_t delayed_arrival(const struct delayed *d, struct stamp record)
{
	for (const struct delayed_run *run = d->at; run < d->at + d->count; run++)
		if ((!record.inc || record.inc == run->inc) && record.t >= run->first_t &&
		    record.t <= run->last_t)
			return run->ended_ms;
	return 0;
}
