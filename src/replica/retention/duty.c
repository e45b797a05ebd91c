// SPDX-License-Identifier: MIT
/*
 * duty.c - see duty.h
 *
 *	todo --looked at--> all here: done
 *	  ^        '--> a slot, until all that was wanted has settled --> todo, or failed --time--.
 *	  '---------------------------------------------------------------------------------------'
 *
 * Directories wait in a set of their own, and are read while few files are to be looked at.
 *
 * I1  a slot is in use while pieces are awaited for it, or its file is the one in hand
 */
#include "replica/retention/duty.h"
#include "base/room.h"
#include "replica/transfer/mapping.h"

#define NO_SLOT UINT32_MAX
#define FILE_LOOKS_MAX (1u << 26) /* a member can make a file of more chunks than exist */
#define LOOKS_WORK (2 * VIEW_WORK_MS) /* of the view, in one step */

struct slot { /* a file that lacks something */
	struct inode_id id;
	uint64_t serial; /* in the order in which the slots were taken, from 1 */
	uint32_t users; /* I1 */
	uint32_t next_free;
	bool failed;
	bool again; /* not all that it lacks has been wanted */
};
struct duty {
	struct duty_config c;
	struct map *todo, *dirs, *failed; /* sets of inodes */
	struct inode_id dir; /* that is being read; {0, 0}: none */
	struct wr dir_at;
	struct holding_file file; /* in hand, while versions are left of it */
	size_t version; /* bytes of them that are done with */
	uint64_t off, file_looks;
	uint64_t reads_until; /* the step ends at this value of kv_disk_reads() */
	uint32_t slot;
	struct slot *slots;
	uint32_t slots_count, slots_room, first_free;
	uint32_t awaited, slots_used;
	uint64_t slots_taken;
	bool rests; /* too much is awaited */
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
	d->slot = d->first_free = NO_SLOT;
	d->retry_at = UINT64_MAX;
	if (d->todo && d->dirs && d->failed)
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
	wr_fini(&d->dir_at);
	wr_fini(&d->file.versions);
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

bool duty_has_failed(const struct duty *d, struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes value;

	return map_get(d->failed, ids_key(key, id), &value);
}

bool duty_next_awaited(const struct duty *d, uint64_t *position, struct inode_id *ret)
{
	const struct slot *next = NULL;

	for (uint32_t i = 0; i < d->slots_count; i++) {
		const struct slot *slot = &d->slots[i];

		if (slot->users && slot->serial > *position &&
		    (!next || slot->serial < next->serial))
			next = slot;
	}
	if (!next)
		return false;
	*position = next->serial;
	*ret = next->id;
	return true;
}

void duty_forget(struct duty *d, struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];

	d->failed_changes += duty_has_failed(d, id);
	(void)map_del(d->failed, ids_key(key, id));
}

bool duty_next_failed(const struct duty *d, struct inode_id *id)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes at, value;

	if (!map_next(d->failed, ids_key(key, *id), true, &at, &value))
		return false;
	struct rd r = rd_of(at);
	*id = ids_rd_key_inode(&r);
	return true;
}

const struct map *duty_failed(const struct duty *d)
{
	return d->failed;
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

static enum err slot_take(struct duty *d)
{
	if (d->first_free == NO_SLOT) {
		struct slot *p = room_for_one(d->slots, d->slots_count, &d->slots_room, sizeof(*p));
		if (!p)
			return fail(ERR_NOMEM);
		d->slots = p;
		p[d->slots_count].next_free = NO_SLOT;
		d->first_free = d->slots_count++;
	}
	d->slots_used++;
	d->slot = d->first_free;
	d->first_free = d->slots[d->slot].next_free;
	d->slots[d->slot] = (struct slot){.id = d->file.id, .serial = ++d->slots_taken, .users = 1};
	return ERR_OK;
}

static void slot_leave(struct duty *d, const struct step *s, uint32_t k)
{
	struct slot *slot = &d->slots[k];

	if (--slot->users)
		return;
	d->slots_used--;
	slot->next_free = d->first_free;
	d->first_free = k;
	if (d->c.once && (slot->failed || !slot->again)) /* what came may be evicted by now */
		return;
	if (set_add(slot->failed ? d->failed : d->todo, slot->id))
		d->lost = fail(ERR_NOMEM);
	d->failed_changes += slot->failed;
	if (slot->failed && d->retry_at == UINT64_MAX) {
		d->retry_usec = MIN(MAX(2 * d->retry_usec, (uint64_t)DUTY_RETRY_MIN_USEC),
				    (uint64_t)DUTY_RETRY_MAX_USEC);
		d->retry_at = s->now + d->retry_usec;
	}
}

void duty_settled(struct duty *d, struct step *s, uint64_t waiter, enum err err)
{
	const uint32_t k = (uint32_t)(waiter >> 8);

	d->slots[k].failed |= err && err != ERR_CANCELED;
	d->slots[k].again |= err == ERR_CANCELED;
	d->awaited--;
	d->rests &= d->awaited > DUTY_WANTS_MAX / 4 * 3;
	slot_leave(d, s, k);
}

void duty_retry(struct duty *d)
{
	d->retry_usec = 0;
	if (map_count(d->failed))
		d->retry_at = 0;
}

/* ---- looking ---- */

static enum err look_at_piece(void *duty, const struct missing *m)
{
	struct duty *d = duty;

	if (m->kind == SEAL_CHUNK && kv_disk_reads(d->c.kv) >= d->reads_until)
		return ERR_BUSY;
	enum err e = mapping_has(d->c.kv, &m->name);

	if (!e)
		d->c.relies(d->c.arg, &m->name);
	if (e != ERR_NOENT)
		return e;
	e = d->slot == NO_SLOT ? slot_take(d) : ERR_OK;
	if (e)
		return e;
	struct slot *slot = &d->slots[d->slot];
	e = fetch_want(d->c.fetch, m, d->c.class,
		       (struct waiter){WAITER_DUTY, (uint64_t)d->slot << 8 | d->c.number});
	slot->users += !e;
	d->awaited += !e;
	slot->failed |= e == ERR_FULL;
	return e == ERR_EXIST || e == ERR_FULL ? ERR_OK : e;
}

static bool has_file(const struct duty *d)
{
	return d->version < d->file.versions.len;
}

/* A node that is here and cannot be read, as a helper had stored it, hides what may be lacking. */
static enum err go_on_in_file(struct duty *d, struct step *s, uint32_t *looks)
{
	struct rd r = {.at = d->file.versions.at + d->version,
		       .end = d->file.versions.at + d->file.versions.len};
	const struct bytes version = rd_bytes(&r, rd_u32(&r));
	struct mapping_walk w = {look_at_piece, d, d->off, *looks, false};
	struct manifest m;
	enum err e = manifest_decode(version, &m);

	if (!e)
		e = mapping_walk(d->c.kv, &m, &w);
	if (e == ERR_BUSY) /* the next step continues at that chunk */
		e = ERR_OK;
	d->file_looks += *looks - w.looks;
	const bool hidden = e == ERR_DAMAGED || (!e && d->file_looks > FILE_LOOKS_MAX) ||
			    (!e && w.blind && d->slot == NO_SLOT);
	if (hidden)
		e = d->slot == NO_SLOT ? slot_take(d) : ERR_OK;
	if (e)
		return e;
	if (hidden)
		d->slots[d->slot].failed = true;
	if (w.blind && d->slot != NO_SLOT)
		d->slots[d->slot].again = true;
	*looks = w.looks;
	d->off = hidden || w.off >= m.size ? 0 : w.off;
	if (hidden || w.off >= m.size)
		d->version += 4 + version.len;
	if (!has_file(d) && d->slot != NO_SLOT) {
		slot_leave(d, s, d->slot);
		d->slot = NO_SLOT;
	}
	return ERR_OK;
}

static enum err look_at(struct duty *d, struct inode_id id)
{
	enum err e = d->c.covers && !d->c.covers(d->c.arg, id) ? ERR_NOENT
		     : d->c.versions ? d->c.versions(d->c.arg, id, &d->file)
				     : holding_file(d->c.view, id, &d->file);

	d->version = e ? d->file.versions.len : 0;
	d->file_looks = 0;
	if (e == ERR_ISDIR)
		return set_add(d->dirs, id);
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err go_on_in_dir(struct duty *d)
{
	struct inode_id id;
	enum err e = holding_child(d->c.view, d->dir, &d->dir_at, &id);

	if (e == ERR_NOENT) {
		d->dir = (struct inode_id){0, 0};
		return ERR_OK;
	}
	e = e ? e : look_at(d, id);
	if (!e && has_file(d) && d->c.is_complete && d->c.is_complete(d->c.arg, id))
		d->version = d->file.versions.len;
	return e;
}

static bool is_looking(const struct duty *d)
{
	return has_file(d) || map_count(d->todo) || !inode_none(d->dir) || map_count(d->dirs);
}

enum err duty_work(struct duty *d, struct step *s)
{
	const uint64_t until = view_work(d->c.view) + LOOKS_WORK;
	struct inode_id id;
	enum err e = d->lost;

	for (uint32_t k = 0; d->retry_at <= s->now && k < DUTY_LOOKS && !e; k++) {
		d->failed_changes++;
		if (set_take(d->failed, &id))
			e = set_add(d->todo, id);
		else
			d->retry_at = UINT64_MAX;
	}
	if (d->retry_at <= s->now) /* all go back first, or those that fail again would go round */
		return e;
	d->reads_until = kv_disk_reads(d->c.kv) + KV_STEP_READS;
	for (uint32_t looks = DUTY_LOOKS;
	     !e && looks && !d->rests && view_work(d->c.view) < until &&
	     kv_disk_reads(d->c.kv) < d->reads_until;
	     looks -= looks > 0) {
		if (has_file(d))
			e = go_on_in_file(d, s, &looks);
		else if (set_take(d->todo, &id))
			e = look_at(d, id);
		else if (!inode_none(d->dir) || set_take(d->dirs, &d->dir))
			e = go_on_in_dir(d);
		else
			break;
		d->rests = d->awaited >= DUTY_WANTS_MAX;
	}
	if (!duty_state(d).busy && !map_count(d->failed))
		d->retry_usec = 0;
	return e;
}

uint64_t duty_deadline(const struct duty *d)
{
	return d->lost || (is_looking(d) && !d->rests) ? 0 : d->retry_at;
}

struct duty_state duty_state(const struct duty *d)
{
	return (struct duty_state){is_looking(d) || d->awaited || d->lost, d->awaited,
				   map_count(d->failed), d->slots_used, d->failed_changes};
}
