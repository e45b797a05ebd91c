// SPDX-License-Identifier: MIT
/*
 * duty.c - see duty.h
 *
 *	todo --looked at--> all here: done
 *	  ^        '--> a slot, until all that was wanted has settled --> todo, or failed --time--.
 *	  '---------------------------------------------------------------------------------------'
 *
 * A postponed file is retried like a failed one, because a nearby device may have got it since.
 *
 * Directories wait in a set of their own, and are read while few files are to be looked at.
 *
 * With lanes, a file goes from todo into a backlog (backlog.h).  Each lane has its own file in hand
 * and its own limit on awaited blocks, so large files cannot keep small ones from being examined.
 * Other duties use only the first lane.  Without space, a lane still finishes the files that are
 * complete, so that a keeper can promise them.  It stops at the first missing block.
 *
 * I1  a slot is in use while pieces are awaited for it, or its file is in hand
 */
#include "replica/retention/duty.h"
#include "base/room.h"
#include "replica/transfer/mapping.h"

#define NO_SLOT UINT32_MAX
#define FILE_LOOKS_MAX (1u << 26) /* a member can make a file of more chunks than exist */
#define LOOKS_WORK (2 * VIEW_WORK_MS) /* of the view, in one step */

struct slot { /* a file that lacks something */
	struct backlog_ticket ticket; /* without a backlog, only its file is set */
	uint64_t serial; /* in the order in which the slots were taken, from 1 */
	uint64_t requested_bytes;
	uint32_t requested, arrived; /* blocks */
	uint32_t users; /* I1 */
	uint32_t next_free;
	bool failed;
	bool is_postponed;
	bool again; /* not all that it lacks has been wanted */
};
struct lane {
	struct duty *duty;
	struct backlog_ticket ticket;
	struct holding_file file; /* in hand, while versions are left of it */
	size_t version; /* bytes of them that are done with */
	uint64_t version_bytes; /* the size of the version that is being examined */
	uint64_t off, file_looks;
	const struct mapping_walk *walk; /* while it runs */
	uint32_t slot;
	uint32_t awaited, window;
	bool rests; /* too much is awaited */
	bool lacks_space; /* for the block at off */
};
struct duty {
	struct duty_config c;
	struct map *todo, *dirs, *failed, *postponed; /* sets of inodes */
	struct inode_id dir; /* that is being read; {0, 0}: none */
	struct wr dir_at;
	struct backlog *backlog; /* or NULL */
	struct holding_file added; /* a buffer for the file that enters it */
	struct lane lanes[LANES];
	uint64_t reads_until; /* the step ends at this value of kv_disk_reads() */
	struct slot *slots;
	uint32_t slots_count, slots_room, first_free;
	uint32_t awaited, slots_used;
	uint64_t slots_taken;
	enum err lost; /* memory ran out where nobody could be told */
	uint64_t retry_at, retry_usec;
	uint64_t failed_changes;
};

struct duty *duty_new(const struct duty_config *c)
{
	struct duty *d = calloc(1, sizeof(*d));

	if (!d)
		return NULL;
	d->c = *c;
	d->todo = map_new();
	d->dirs = map_new();
	d->failed = map_new();
	d->postponed = map_new();
	assert(c->has_lanes ? !c->once : !c->cover);
	d->backlog = c->has_lanes ? backlog_new(c->cover != NULL) : NULL;
	for (uint32_t k = 0; k < LANES; k++) {
		const uint32_t window = c->has_lanes ? backlog_window(k) : DUTY_WANTS_MAX;

		d->lanes[k] = (struct lane){.duty = d, .slot = NO_SLOT, .window = window};
	}
	d->first_free = NO_SLOT;
	d->retry_at = UINT64_MAX;
	if (d->todo && d->dirs && d->failed && d->postponed && (d->backlog || !c->has_lanes))
		return d;
	duty_free(d);
	return NULL;
}

void duty_free(struct duty *d)
{
	if (!d)
		return;
	map_free(d->todo);
	map_free(d->dirs);
	map_free(d->failed);
	map_free(d->postponed);
	wr_fini(&d->dir_at);
	backlog_free(d->backlog);
	wr_fini(&d->added.versions);
	for (uint32_t k = 0; k < LANES; k++)
		wr_fini(&d->lanes[k].file.versions);
	free(d->slots);
	free(d);
}

/* ---- sets and slots ---- */

static enum err set_add(struct map *set, struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];

	return map_put(set, ids_key(key, id), (struct bytes){key, 0});
}

static bool set_take(struct map *set, struct inode_id *ret)
{
	uint8_t key[INODE_ID_LEN] = {0};
	struct bytes at, value;

	if (!map_next(set, BYTES_OF(key), false, &at, &value))
		return false;
	struct rd r = rd_of(at);
	*ret = ids_rd_key_inode(&r);
	(void)map_del(set, ids_key(key, *ret));
	return true;
}

static bool set_has(const struct map *set, struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes value;

	return map_get(set, ids_key(key, id), &value);
}

static bool set_next(const struct map *set, struct inode_id *id)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes at, value;

	if (!map_next(set, ids_key(key, *id), true, &at, &value))
		return false;
	struct rd r = rd_of(at);
	*id = ids_rd_key_inode(&r);
	return true;
}

bool duty_has_failed(const struct duty *d, struct inode_id id)
{
	return set_has(d->failed, id);
}

bool duty_is_postponed(const struct duty *d, struct inode_id id)
{
	return set_has(d->postponed, id);
}

bool duty_next_awaited(const struct duty *d, uint64_t *position, struct inode_id *ret)
{
	const struct slot *next = NULL;

	for (uint32_t i = 0; i < d->slots_count; i++) {
		const struct slot *slot = &d->slots[i];

		if (slot->users && !slot->ticket.is_duplicate && slot->serial > *position &&
		    (!next || slot->serial < next->serial))
			next = slot;
	}
	if (!next)
		return false;
	*position = next->serial;
	*ret = next->ticket.file;
	return true;
}

void duty_forget(struct duty *d, struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];

	d->failed_changes += duty_has_failed(d, id);
	(void)map_del(d->failed, ids_key(key, id));
	(void)map_del(d->postponed, ids_key(key, id));
}

bool duty_next_failed(const struct duty *d, struct inode_id *id)
{
	return set_next(d->failed, id);
}

bool duty_next_postponed(const struct duty *d, struct inode_id *id)
{
	return set_next(d->postponed, id);
}

const struct map *duty_failed(const struct duty *d)
{
	return d->failed;
}

struct backlog *duty_backlog(const struct duty *d)
{
	assert(d->backlog);
	return d->backlog;
}

enum err duty_add(struct duty *d, struct inode_id id)
{
	duty_forget(d, id);
	return set_add(d->todo, id);
}

enum err duty_add_below(struct duty *d, struct inode_id dir)
{
	return set_add(d->dirs, dir);
}

static enum err slot_take(struct duty *d, struct lane *l)
{
	if (l->slot != NO_SLOT)
		return ERR_OK;
	if (d->first_free == NO_SLOT) {
		struct slot *p = room_for_one(d->slots, d->slots_count, &d->slots_room, sizeof(*p));
		if (!p)
			return fail(ERR_NOMEM);
		d->slots = p;
		p[d->slots_count].next_free = NO_SLOT;
		d->first_free = d->slots_count++;
	}
	d->slots_used += !l->ticket.is_duplicate;
	l->slot = d->first_free;
	d->first_free = d->slots[l->slot].next_free;
	d->slots[l->slot] =
		(struct slot){.ticket = l->ticket, .serial = ++d->slots_taken, .users = 1};
	return ERR_OK;
}

/* Tell the backlog how an attempt has ended.  Returns false if the file has changed meanwhile. */
static bool end_ticket(struct duty *d, const struct step *s, const struct backlog_ticket *ticket,
		       enum backlog_result result)
{
	const enum err e = backlog_end(d->backlog, ticket, result, s->now);

	if (e && e != ERR_STALE)
		d->lost = e;
	return e != ERR_STALE;
}

static void slot_leave(struct duty *d, const struct step *s, uint32_t k)
{
	struct slot *slot = &d->slots[k];

	if (--slot->users)
		return;
	d->slots_used -= !slot->ticket.is_duplicate;
	slot->next_free = d->first_free;
	d->first_free = k;
	if (d->c.fetched && slot->arrived)
		d->c.fetched(d->c.arg, slot->ticket.file,
			     slot->requested_bytes / slot->requested * slot->arrived);
	const bool lacks = slot->failed || slot->is_postponed;

	if (d->c.once && (lacks || !slot->again)) /* what came may be evicted by now */
		return;
	if (d->backlog && !lacks) {
		(void)end_ticket(d, s, &slot->ticket,
				 slot->again ? BACKLOG_AGAIN : BACKLOG_ARRIVED);
		return;
	}
	if (d->backlog && !end_ticket(d, s, &slot->ticket, BACKLOG_FAILED))
		return;
	struct map *later = slot->failed ? d->failed : d->postponed;

	if (set_add(lacks ? later : d->todo, slot->ticket.file))
		d->lost = fail(ERR_NOMEM);
	d->failed_changes += slot->failed;
	if (lacks && d->retry_at == UINT64_MAX) {
		d->retry_usec = MIN(MAX(2 * d->retry_usec, (uint64_t)DUTY_RETRY_MIN_USEC),
				    (uint64_t)DUTY_RETRY_MAX_USEC);
		d->retry_at = s->now + d->retry_usec;
	}
}

void duty_settled(struct duty *d, struct step *s, uint64_t waiter, enum err err)
{
	const uint32_t k = (uint32_t)(waiter >> 8);
	struct lane *l = &d->lanes[d->slots[k].ticket.lane];

	d->slots[k].failed |= err && err != ERR_CANCELED && err != FETCH_POSTPONED;
	d->slots[k].is_postponed |= err == FETCH_POSTPONED;
	d->slots[k].again |= err == ERR_CANCELED;
	d->slots[k].arrived += !err;
	d->awaited--;
	l->awaited--;
	l->rests &= l->awaited > l->window / 4 * 3;
	slot_leave(d, s, k);
}

bool duty_waits_for_small(const struct duty *d, uint64_t waiter)
{
	const uint32_t k = (uint32_t)(waiter >> 8);

	assert(d->backlog && k < d->slots_count);
	return backlog_is_small(d->slots[k].ticket.lane);
}

static bool has_files_to_retry(const struct duty *d)
{
	return map_count(d->failed) || map_count(d->postponed);
}

void duty_retry(struct duty *d)
{
	d->retry_usec = 0;
	if (has_files_to_retry(d))
		d->retry_at = 0;
}

void duty_resume(struct duty *d)
{
	d->retry_usec = 0; /* for a file that is about to be postponed */
	if (map_count(d->postponed))
		d->retry_at = 0;
}

/* ---- looking ---- */

static bool has_space(const struct duty *d, uint32_t lane)
{
	return !d->c.has_space || d->c.has_space(d->c.arg, backlog_is_small(lane));
}

static enum err look_at_piece(void *lane, const struct missing *m)
{
	struct lane *l = lane;
	struct duty *d = l->duty;

	if (m->kind == SEAL_CHUNK && kv_disk_reads(d->c.kv) >= d->reads_until)
		return ERR_BUSY;
	enum err e = mapping_has(d->c.kv, &m->name);

	if (!e)
		d->c.relies(d->c.arg, &m->name);
	if (e != ERR_NOENT)
		return e;
	l->lacks_space = !has_space(d, l->ticket.lane);
	if (l->lacks_space)
		return ERR_BUSY;
	e = slot_take(d, l);
	if (e)
		return e;
	struct slot *slot = &d->slots[l->slot];
	const struct inode_id file = d->c.versions ? (struct inode_id){0, 0} : l->ticket.file;

	e = fetch_want_for(d->c.fetch, m, d->c.class + l->ticket.lane,
			   (struct waiter){WAITER_DUTY, (uint64_t)l->slot << 8 | d->c.number},
			   (struct metered_request){d->c.purpose, l->version_bytes, file});
	if (!e)
		fetch_set_origin(d->c.fetch, &m->name,
				 (struct fetch_origin){l->ticket.file, l->walk->off});
	if (!e && d->c.wanted)
		d->c.wanted(d->c.arg, l->ticket.file, &m->name);
	slot->users += !e;
	slot->requested += !e;
	slot->requested_bytes += e ? 0 : m->stored;
	d->awaited += !e;
	l->awaited += !e;
	l->rests = l->awaited >= l->window;
	slot->failed |= e == ERR_FULL;
	return e == ERR_EXIST || e == ERR_FULL ? ERR_OK : e;
}

static bool has_file(const struct lane *l)
{
	return l->version < l->file.versions.len;
}

/* A node that is here and cannot be read, as a helper had stored it, hides what may be lacking. */
static enum err go_on_in_file(struct duty *d, struct lane *l, struct step *s, uint32_t *looks)
{
	struct rd r = {.at = l->file.versions.at + l->version,
		       .end = l->file.versions.at + l->file.versions.len};
	const struct bytes version = rd_bytes(&r, rd_u32(&r));
	struct mapping_walk w = {look_at_piece, l, l->off, *looks, false};
	struct manifest m;
	enum err e = manifest_decode(version, &m);

	l->lacks_space = false;
	if (!e) {
		l->version_bytes = m.size;
		l->walk = &w;
		e = mapping_walk(d->c.kv, &m, &w);
		l->walk = NULL;
	}
	if (e == ERR_BUSY) /* the next step continues at that chunk */
		e = ERR_OK;
	l->file_looks += *looks - w.looks;
	const bool hidden = e == ERR_DAMAGED || (!e && l->file_looks > FILE_LOOKS_MAX) ||
			    (!e && w.blind && l->slot == NO_SLOT);
	if (hidden)
		e = slot_take(d, l);
	if (e)
		return e;
	if (hidden)
		d->slots[l->slot].failed = true;
	if (w.blind && l->slot != NO_SLOT)
		d->slots[l->slot].again = true;
	*looks = w.looks;
	l->off = hidden || w.off >= m.size ? 0 : w.off;
	if (hidden || w.off >= m.size)
		l->version += 4 + version.len;
	if (has_file(l))
		return ERR_OK;
	if (l->slot != NO_SLOT)
		slot_leave(d, s, l->slot);
	else if (d->backlog)
		(void)end_ticket(d, s, &l->ticket, BACKLOG_ARRIVED);
	l->slot = NO_SLOT;
	return ERR_OK;
}

static bool is_walking(const struct duty *d)
{
	return !inode_none(d->dir) || map_count(d->dirs);
}

bool duty_has_finished(const struct duty *d, struct inode_id file)
{
	if (d->lost)
		return false;
	if (is_walking(d) || map_count(d->todo)) /* The file may not be in the backlog yet. */
		return false;
	return !backlog_is_pending(duty_backlog(d), file); /* A failed file stays pending. */
}

/* Return true if a directory may contain covered files that have not been examined. */
static bool must_enter_directory(const struct duty *d)
{
	if (is_walking(d)) /* It may have moved to a place that the walk has passed. */
		return true;
	return !d->c.covers_all || !d->c.covers_all(d->c.arg);
}

/* Read the versions that are to be here, which may be none.  A directory is queued. */
static enum err read_versions(struct duty *d, struct inode_id id, struct holding_file *ret)
{
	enum err e = d->c.covers && !d->c.covers(d->c.arg, id) ? ERR_NOENT
		     : d->c.versions                           ? d->c.versions(d->c.arg, id, ret)
							       : holding_file(d->c.view, id, ret);

	ret->id = id;
	if (e)
		wr_reset(&ret->versions);
	if (e == ERR_ISDIR)
		return must_enter_directory(d) ? set_add(d->dirs, id) : ERR_OK;
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err take_in_hand(struct duty *d, const struct backlog_ticket *ticket)
{
	struct lane *l = &d->lanes[ticket->lane];

	assert(!has_file(l) && l->slot == NO_SLOT);
	l->ticket = *ticket;
	l->version = l->file_looks = 0;
	return read_versions(d, ticket->file, &l->file);
}

/* Free the lanes that wait for space for a file whose tickets are void. */
static void release_lanes(struct duty *d, const struct step *s, struct inode_id id)
{
	for (struct lane *l = d->lanes; l < d->lanes + LANES; l++) {
		if (!l->lacks_space || !inode_equal(l->ticket.file, id))
			continue;
		l->lacks_space = false;
		wr_reset(&l->file.versions);
		l->version = l->off = 0;
		if (l->slot != NO_SLOT)
			slot_leave(d, s, l->slot);
		l->slot = NO_SLOT;
	}
}

static enum err look_at(struct duty *d, const struct step *s, struct inode_id id)
{
	if (!d->backlog)
		return take_in_hand(d, &(struct backlog_ticket){.file = id});
	enum err e = read_versions(d, id, &d->added);

	if (e)
		return e;
	const bool asks = d->c.cover && d->added.versions.len;

	duty_forget(d, id);
	e = backlog_add(d->backlog, &d->added, asks ? d->c.cover(d->c.arg, id) : BACKLOG_UNCOVERED,
			s->now);
	release_lanes(d, s, id);
	return e;
}

static enum err go_on_in_dir(struct duty *d, const struct step *s)
{
	struct inode_id id;
	enum err e = holding_child(d->c.view, d->dir, &d->dir_at, &id);

	if (e == ERR_NOENT) {
		d->dir = (struct inode_id){0, 0};
		return ERR_OK;
	}
	return e ? e : look_at(d, s, id);
}

static enum err go_on_in_lane(struct duty *d, uint32_t k, struct step *s, uint32_t *looks)
{
	struct lane *l = &d->lanes[k];
	struct backlog_ticket ticket;

	if (has_file(l))
		return go_on_in_file(d, l, s, looks);
	enum err e = backlog_take(d->backlog, k, &ticket);

	if (e)
		return e;
	e = take_in_hand(d, &ticket);
	if (!e && !has_file(l)) /* it is no longer pinned or kept */
		backlog_remove(d->backlog, ticket.file);
	return e;
}

static bool may_look(const struct duty *d)
{
	return d->backlog || (!has_file(d->lanes) && !d->lanes[0].rests);
}

static bool lane_waits_for_space(const struct duty *d, uint32_t k)
{
	return d->lanes[k].lacks_space && !has_space(d, k);
}

bool duty_waits_for_space(const struct duty *d)
{
	for (uint32_t k = 0; k < LANES; k++)
		if (lane_waits_for_space(d, k))
			return true;
	return false;
}

static uint64_t lane_deadline(const struct duty *d, uint32_t k)
{
	if (d->lanes[k].rests)
		return UINT64_MAX;
	if (lane_waits_for_space(d, k))
		return UINT64_MAX;
	if (has_file(&d->lanes[k]))
		return 0;
	if (!d->backlog)
		return UINT64_MAX;
	if (is_walking(d) && !backlog_is_express(k)) /* its first file is not known yet */
		return UINT64_MAX;
	return backlog_ready_usec(d->backlog, k);
}

/* Do the most urgent bit of work.  Set *looks to 0 if there is none. */
static enum err advance(struct duty *d, struct step *s, uint32_t *looks)
{
	struct inode_id id;

	if (may_look(d) && set_take(d->todo, &id))
		return look_at(d, s, id);
	for (uint32_t k = 0; k < LANES; k++)
		if (lane_deadline(d, k) <= s->now)
			return go_on_in_lane(d, k, s, looks);
	if (may_look(d) && (!inode_none(d->dir) || set_take(d->dirs, &d->dir)))
		return go_on_in_dir(d, s);
	*looks = 0;
	return ERR_OK;
}

static bool is_looking(const struct duty *d)
{
	for (uint32_t k = 0; k < (d->backlog ? LANES : 1); k++)
		if (has_file(&d->lanes[k]))
			return true;
	return map_count(d->todo) || is_walking(d) ||
	       (d->backlog && backlog_has_queued(d->backlog));
}

enum err duty_work(struct duty *d, struct step *s)
{
	const uint64_t until = view_work(d->c.view) + LOOKS_WORK;
	struct inode_id id;
	enum err e = d->lost;

	for (uint32_t k = 0; d->retry_at <= s->now && k < DUTY_LOOKS && !e; k++) {
		d->failed_changes++;
		if (set_take(d->failed, &id) || set_take(d->postponed, &id))
			e = set_add(d->todo, id);
		else
			d->retry_at = UINT64_MAX;
	}
	if (d->retry_at <= s->now) /* all go back first, or those that fail again would go round */
		return e;
	d->reads_until = kv_disk_reads(d->c.kv) + KV_STEP_READS;
	for (uint32_t looks = DUTY_LOOKS;
	     !e && looks && view_work(d->c.view) < until && kv_disk_reads(d->c.kv) < d->reads_until;
	     looks -= looks > 0)
		e = advance(d, s, &looks);
	if (!duty_state(d).busy && !has_files_to_retry(d))
		d->retry_usec = 0;
	return e;
}

uint64_t duty_deadline(const struct duty *d)
{
	uint64_t due = d->retry_at;

	if (d->lost || (may_look(d) && (map_count(d->todo) || is_walking(d))))
		return 0;
	for (uint32_t k = 0; k < (d->backlog ? LANES : 1); k++) {
		const uint64_t lane_due = lane_deadline(d, k);

		due = MIN(due, lane_due);
	}
	return due;
}

struct duty_state duty_state(const struct duty *d)
{
	return (struct duty_state){.busy = is_looking(d) || d->awaited || d->lost,
				   .awaited = d->awaited,
				   .failed = map_count(d->failed),
				   .files = d->slots_used,
				   .postponed = map_count(d->postponed),
				   .failed_changes = d->failed_changes};
}

bool duty_is_unfinished(const struct duty *d)
{
	return duty_state(d).busy || map_count(d->postponed);
}
