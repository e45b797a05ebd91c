// SPDX-License-Identifier: MIT
/*
 * backlog.c - the files that a keeper may lack, and the order in which it gets them
 *
 *	QUEUED --> STARTED --> ARRIVED --> forgotten with the next base
 *	  ^-----------'
 *
 * A file is *pending* in the first two states.  Each size class has a lane, which takes its files
 * in the order of their ids.  Blocks are looked up only then, so even a file that needs no download
 * waits for its turn.  That keeps the pending files in a few ranges, however many they are.
 *
 * A save must not wait for thousands of files of its own size either.  The two small classes
 * therefore also have an express lane for the files that were changed last.  Each of those may
 * split a range, so the lane pauses while files are added faster than it takes them.
 *
 * I1  A file is in at most one state and class.
 * I2  A file arrives only by a promise, or by a ticket that was issued since it was last added.
 * I3  The files of an express lane are pending, and have not failed.
 */
#include "replica/retention/backlog.h"
#include "base/duration.h"
#include "base/map.h"
#include "codec/manifest.h"
#include <stdlib.h>

#define EXPRESS_CLASSES 2
#define EXPRESS_FILES 16
#define EXPRESS_WINDOW 16 /* blocks */
#define EXPRESS_PAUSE_USEC (2 * SECOND_USEC)
#define EXPRESS_RANGES_MAX 384 /* about half of those that fit into a promise */
#define WINDOW 2048 /* blocks */

static const struct {
	uint8_t size_class;
	bool is_express;
} lanes[LANES] = {{0, true}, {0, false}, {1, true}, {1, false}, {2, false}, {3, false}};

enum state { QUEUED, STARTED, ARRIVED, STATES };

struct express {
	struct recent {
		struct inode_id file;
		int64_t changed_ms;
	} at[EXPRESS_FILES]; /* the newest first */
	uint32_t count;
	uint64_t resumes_usec;
};

struct backlog {
	/* By struct interim_key.  A started file has its tickets' serial, unless it has failed. */
	struct map *files[STATES];
	uint64_t queued[INTERIM_CLASSES];
	struct express express[EXPRESS_CLASSES];
	uint64_t serial, arrivals;
	uint32_t ranges; /* of the last backlog_ranges() */
	bool is_promised;
};

struct backlog *backlog_new(bool is_promised)
{
	struct backlog *b = calloc(1, sizeof(*b));

	if (!b)
		return NULL;
	b->is_promised = is_promised;
	for (enum state state = 0; state < STATES; state++) {
		b->files[state] = map_new();
		if (!b->files[state]) {
			backlog_free(b);
			return NULL;
		}
	}
	return b;
}

void backlog_free(struct backlog *b)
{
	for (enum state state = 0; b && state < STATES; state++)
		map_free(b->files[state]);
	free(b);
}

/* ---- states ---- */

bool backlog_key(const struct holding_file *file, struct interim_key *ret)
{
	uint64_t largest = 0;

	if (!file->versions.len)
		return false;
	for (struct rd versions = rd_of(wr_view(&file->versions)); rd_left(&versions);) {
		const uint64_t size = manifest_size(rd_bytes(&versions, rd_u32(&versions)));

		largest = MAX(largest, size);
	}
	*ret = interim_key(interim_class(largest), file->id);
	return true;
}

static struct inode_id file_of(const struct interim_key *key)
{
	struct rd id = rd_of((struct bytes){key->b + 1, INODE_ID_LEN});

	return ids_rd_key_inode(&id);
}

/* Return a key that is before all files of a class, and after those of smaller classes. */
static struct interim_key start_of(uint32_t size_class)
{
	return interim_key((uint8_t)size_class, (struct inode_id){0, 0});
}

/* Return the first file in a state that is between two keys, or else the second key. */
static struct interim_key find_between(const struct backlog *b, enum state state,
				       struct interim_key after, struct interim_key end)
{
	struct bytes key, value;

	if (map_next(b->files[state], BYTES_OF(after.b), true, &key, &value) &&
	    memcmp(key.at, end.b, sizeof(end.b)) < 0)
		memcpy(end.b, key.at, sizeof(end.b));
	return end;
}

static void leave_state(struct backlog *b, const struct interim_key *key, enum state state)
{
	if (map_count(b->files[state]) && map_del(b->files[state], BYTES_OF(key->b)))
		b->queued[key->b[0]] -= state == QUEUED;
}

static uint64_t count_queued(const struct backlog *b)
{
	uint64_t count = 0;

	for (uint32_t size_class = 0; size_class < INTERIM_CLASSES; size_class++)
		count += b->queued[size_class];
	return count;
}

/* Move a file into a state.  It must not be queued twice. */
static enum err set_state(struct backlog *b, const struct interim_key *key, enum state state,
			  uint64_t serial)
{
	const struct bytes value = {(const uint8_t *)&serial, serial ? sizeof(serial) : 0};

	if (state != ARRIVED || b->is_promised) {
		const enum err e = map_put(b->files[state], BYTES_OF(key->b), value);

		if (e)
			return e;
	}
	b->queued[key->b[0]] += state == QUEUED;
	for (enum state other = 0; other < STATES; other++) /* I1 */
		if (other != state)
			leave_state(b, key, other);
	assert(count_queued(b) == map_count(b->files[QUEUED]));
	return ERR_OK;
}

/* Return the serial of a file's valid tickets, or 0. */
static uint64_t serial_of(const struct backlog *b, const struct interim_key *key)
{
	struct bytes value;
	uint64_t serial = 0;

	if (map_get(b->files[STARTED], BYTES_OF(key->b), &value) && value.len)
		memcpy(&serial, value.at, sizeof(serial));
	return serial;
}

static void leave_express(struct backlog *b, struct inode_id file)
{
	for (struct express *x = b->express; x < b->express + EXPRESS_CLASSES; x++) {
		uint32_t kept = 0;

		for (uint32_t k = 0; k < x->count; k++)
			if (!inode_equal(x->at[k].file, file))
				x->at[kept++] = x->at[k];
		x->count = kept;
	}
}

static void join_express(struct express *x, struct recent file, uint64_t now)
{
	if (x->count == EXPRESS_FILES) {
		x->count /= 2;
		x->resumes_usec = now + EXPRESS_PAUSE_USEC;
	}
	uint32_t k = x->count++;

	for (; k > 0 && x->at[k - 1].changed_ms <= file.changed_ms; k--)
		x->at[k] = x->at[k - 1];
	x->at[k] = file;
}

void backlog_remove(struct backlog *b, struct inode_id file)
{
	leave_express(b, file); /* I3 */
	for (uint8_t size_class = 0; size_class < INTERIM_CLASSES; size_class++) {
		const struct interim_key key = interim_key(size_class, file);

		for (enum state state = 0; state < STATES; state++)
			leave_state(b, &key, state);
	}
}

enum err backlog_add(struct backlog *b, const struct holding_file *file, enum backlog_cover cover,
		     uint64_t now)
{
	struct interim_key key;

	backlog_remove(b, file->id); /* I1, I2 */
	if (cover == BACKLOG_IN_BASE || !backlog_key(file, &key))
		return ERR_OK;
	if (cover == BACKLOG_IN_INTERIM) /* The next interim part must not take it back. */
		return set_state(b, &key, ARRIVED, 0);
	const enum err e = set_state(b, &key, QUEUED, 0);

	if (!e && key.b[0] < EXPRESS_CLASSES)
		join_express(&b->express[key.b[0]], (struct recent){file->id, file->wall_ms}, now);
	return e;
}

bool backlog_is_pending(const struct backlog *b, struct inode_id file)
{
	for (uint8_t size_class = 0; size_class < INTERIM_CLASSES; size_class++) {
		const struct interim_key key = interim_key(size_class, file);
		struct bytes value;

		if (map_get(b->files[QUEUED], BYTES_OF(key.b), &value) ||
		    map_get(b->files[STARTED], BYTES_OF(key.b), &value))
			return true;
	}
	return false;
}

/* ---- lanes ---- */

bool backlog_is_express(uint32_t lane)
{
	return lanes[lane].is_express;
}

bool backlog_is_small(uint32_t lane)
{
	return lanes[lane].size_class == 0;
}

uint32_t backlog_window(uint32_t lane)
{
	return lanes[lane].is_express ? EXPRESS_WINDOW : WINDOW;
}

uint64_t backlog_ready_usec(const struct backlog *b, uint32_t lane)
{
	if (!lanes[lane].is_express)
		return b->queued[lanes[lane].size_class] ? 0 : UINT64_MAX;
	const struct express *x = &b->express[lanes[lane].size_class];

	return x->count && b->ranges < EXPRESS_RANGES_MAX ? x->resumes_usec : UINT64_MAX;
}

bool backlog_has_queued(const struct backlog *b)
{
	return map_count(b->files[QUEUED]) > 0;
}

enum err backlog_take(struct backlog *b, uint32_t lane, struct backlog_ticket *ret)
{
	const uint8_t size_class = lanes[lane].size_class;
	struct interim_key key;

	assert(backlog_ready_usec(b, lane) != UINT64_MAX);
	*ret = (struct backlog_ticket){.lane = (uint8_t)lane};
	if (lanes[lane].is_express) {
		const struct recent newest = b->express[size_class].at[0];

		leave_express(b, newest.file);
		key = interim_key(size_class, newest.file);
		ret->changed_ms = newest.changed_ms;
	} else {
		key = find_between(b, QUEUED, start_of(size_class), start_of(size_class + 1U));
	}
	assert(key.b[0] == size_class);
	ret->file = file_of(&key);
	ret->serial = serial_of(b, &key);
	ret->is_duplicate = ret->serial != 0;
	if (ret->is_duplicate)
		return ERR_OK;
	ret->serial = ++b->serial;
	return set_state(b, &key, STARTED, ret->serial);
}

enum err backlog_end(struct backlog *b, const struct backlog_ticket *ticket,
		     enum backlog_result result, uint64_t now)
{
	const uint8_t size_class = lanes[ticket->lane].size_class;
	const struct interim_key key = interim_key(size_class, ticket->file);

	assert(ticket->serial);
	if (serial_of(b, &key) != ticket->serial) /* I2 */
		return ERR_STALE;
	if (result == BACKLOG_AGAIN) {
		if (lanes[ticket->lane].is_express)
			join_express(&b->express[size_class],
				     (struct recent){ticket->file, ticket->changed_ms}, now);
		return set_state(b, &key, QUEUED, 0);
	}
	leave_express(b, ticket->file); /* I3 */
	b->arrivals += result == BACKLOG_ARRIVED;
	return set_state(b, &key, result == BACKLOG_ARRIVED ? ARRIVED : STARTED, 0);
}

/* ---- promises ---- */

bool backlog_next_pending(const struct backlog *b, struct interim_key *key, struct inode_id *ret)
{
	const struct interim_key queued = find_between(b, QUEUED, *key, start_of(INTERIM_CLASSES));

	*key = find_between(b, STARTED, *key, queued);
	*ret = file_of(key);
	return key->b[0] < INTERIM_CLASSES;
}

void backlog_ranges(struct backlog *b, struct wr *ranges)
{
	struct interim_range range = {0};
	struct inode_id file;

	assert(b->is_promised);
	for (b->ranges = 0; backlog_next_pending(b, &range.first, &file); b->ranges++) {
		range.end = find_between(b, ARRIVED, range.first, start_of(range.first.b[0] + 1U));
		wr_raw(ranges, &range, sizeof(range));
		range.first = range.end;
	}
}

uint64_t backlog_arrivals(const struct backlog *b)
{
	return b->arrivals;
}

void backlog_forget_arrived(struct backlog *b)
{
	struct map *empty = map_count(b->files[ARRIVED]) ? map_new() : NULL;

	b->ranges = 0;
	if (!empty) /* Without memory they stay, which only makes more ranges. */
		return;
	map_free(b->files[ARRIVED]);
	b->files[ARRIVED] = empty;
}
