// SPDX-License-Identifier: MIT
/*
 * node_floor_start.c - see node_floor_start.h
 *
 * The survey finds the last floor.  The roster up to it is added first, because it has the keys.
 * Then the checkpoint is loaded, and the replay begins at offset 0.
 *
 * Up to the floor's entry, the replay skips what the floor replaces.  An own record does not tell
 * whether the checkpoint has it, so it is held back until its bundle comes, and is then applied or
 * skipped with that.  The records that are in no bundle yet are applied at the floor's entry.
 *
 * I1  no own record is still held back when the replica starts
 */
#include "replica/parts/replay/node_floor_start.h"
#include "base/map.h"
#include "base/room.h"
#include "replica/checkpoint/loader.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/parts/replay/node_compact.h"

struct floor_entry { /* of the journal, which a start may need */
	enum journal_kind kind;
	uint32_t len;
	uint64_t at;
	uint64_t label; /* of a J_PART */
};
struct floor_entries {
	struct floor_entry *at;
	uint32_t count, room;
};

struct node_floor_start {
	struct floor_entries entries;
	struct loader loader;
	struct map *unpublished; /* NULL unless the replay has yet to reach the floor */
};

/* ---- the survey ---- */

static enum err note_entry(struct floor_entries *all, const struct compact_entry *entry)
{
	struct checkpoint_part part = {0};

	if (entry->kind == J_PART && checkpoint_format_get_part(entry->body, &part))
		return fail(ERR_DAMAGED);
	struct floor_entry *at = room_for_one(all->at, all->count, &all->room, sizeof(*at));

	if (!at)
		return fail(ERR_NOMEM);
	all->at = at;
	at[all->count++] =
		(struct floor_entry){entry->kind, (uint32_t)entry->body.len, entry->at, part.label};
	return ERR_OK;
}

static enum err note_floor(struct node *n, const struct compact_entry *entry)
{
	struct floor f;
	const enum err e = floor_decode(entry->body, entry->at, &f);

	if (e)
		return e;
	if (f.flags & FLOOR_PENDING) {
		floor_fini(&f);
		return ERR_OK;
	}
	node_floor_expect(n, &f);
	return ERR_OK;
}

enum err node_floor_start_survey(struct node *n, uint64_t at, struct bytes payload)
{
	enum err e = ERR_OK;

	for (struct rd r = rd_of(payload); !e && rd_left(&r);) {
		struct compact_entry entry;

		e = node_compact_next_entry(&r, at + payload.len, &entry);
		if (e)
			return e;
		if (entry.kind == J_FLOOR || entry.kind == J_LOADED)
			e = note_floor(n, &entry);
		if (entry.kind == J_ROSTER || entry.kind == J_CHECKPOINT || entry.kind == J_PART)
			e = note_entry(&n->floor_start->entries, &entry);
	}
	return e;
}

/* ---- loading ---- */

static enum err add_entry(struct node *n, const struct floor_entry *entry, struct bytes body)
{
	struct checkpoint *c;
	struct hash hash;
	bool fresh;

	if (entry->kind == J_ROSTER)
		return roster_add(n->roster, body, &fresh);
	if (entry->kind == J_PART)
		return checkpoints_replay_part(n->checkpoints, body, entry->at);
	hash_blake(body, &hash);
	if (memcmp(&hash, &node_floor_get(n)->id.hash, sizeof(hash)) != 0)
		return ERR_OK;
	return checkpoints_add_head(n->checkpoints, &n->step, body, &c);
}

static enum err read_entry(struct node *n, const struct floor_entry *entry)
{
	uint8_t *body = malloc(MAX(entry->len, 1u));
	enum err e = body ? n->config.io.read(n->config.io.arg, entry->at, body, entry->len)
			  : fail(ERR_NOMEM);

	if (!e)
		e = add_entry(n, entry, (struct bytes){body, entry->len});
	free(body);
	return e;
}

/* Add the roster and the floor's head, or with a checkpoint its parts. */
static enum err read_entries(struct node *n, const struct checkpoint *c)
{
	const struct floor_entries *all = &n->floor_start->entries;

	for (uint32_t k = 0; k < all->count && all->at[k].at < node_floor_get(n)->at; k++) {
		const struct floor_entry *entry = &all->at[k];
		const bool is_part = entry->kind == J_PART;
		const bool is_wanted = c ? is_part && entry->label == c->head.label : !is_part;
		const enum err e = is_wanted ? read_entry(n, entry) : ERR_OK;

		if (e)
			return e;
	}
	return ERR_OK;
}

static enum err begin(struct node *n)
{
	struct node_floor_start *state = n->floor_start;

	state->unpublished = map_new();
	if (!state->unpublished)
		return fail(ERR_NOMEM);
	enum err e = node_floor_mark_start(n, true);

	if (!e)
		e = read_entries(n, NULL);
	if (e)
		return e;
	const struct checkpoint *c = checkpoints_find(n->checkpoints, &node_floor_get(n)->id);

	e = c ? read_entries(n, c) : fail(ERR_DAMAGED);
	if (e)
		return e;
	node_refresh_keys(n);
	state->loader = (struct loader){.all = n->checkpoints,
					.from = c,
					.log = n->log,
					.view = n->view,
					.is_blind = !node_roster_has_keys(n)};
	return c->stored == c->parts ? ERR_AGAIN : fail(ERR_DAMAGED);
}

static enum err load_some(struct node *n)
{
	struct node_floor_start *state = n->floor_start;

	if (!state->unpublished) {
		const enum err e = node_floor_check_start(n);

		if (e || !node_floor_get(n)->at)
			return e;
		return n->config.io.read ? begin(n) : fail(ERR_DAMAGED);
	}
	const enum err e = loader_step(&state->loader);

	return e ? e : node_base_set(n, state->loader.from, node_floor_get(n)->date_ms, false);
}

enum err node_floor_start_load(struct node *n)
{
	struct actions none = {0};

	core_begin_step(n, &none, true);
	const enum err e = load_some(n);

	actions_fini(&none);
	if (e == ERR_AGAIN)
		return e;
	free(n->floor_start->entries.at);
	n->floor_start->entries = (struct floor_entries){0};
	return e == ERR_OK || e == ERR_NOMEM || e == ERR_IO ? e : fail(ERR_DAMAGED);
}

/* ---- own records ---- */

static struct bytes read_vector(struct rd *r)
{
	const uint8_t *start = r->at;

	(void)rd_span(r, (size_t)rd_u32(r) * 2 * sizeof(uint64_t));
	return (struct bytes){start, (size_t)(r->at - start)};
}

/* Store each record of a J_RECORDS entry under its clock: the entry's offset, vector, record. */
static enum err hold_back(struct map *unpublished, const struct compact_entry *entry)
{
	struct record_arena *arena = record_arena_new();
	struct rd r = rd_of(entry->body);
	const struct bytes vector = read_vector(&r);
	struct wr value = {0};
	enum err e = arena ? ERR_OK : fail(ERR_NOMEM);

	for (uint32_t count = rd_u32(&r); !e && count; count--) {
		const uint8_t *start = r.at;
		uint8_t key[sizeof(uint64_t)];
		struct record record;

		e = record_decode(&r, arena, &record);
		if (e)
			break;
		wr_reset(&value);
		wr_u64(&value, entry->at);
		wr_bytes(&value, vector);
		wr_raw(&value, start,
		       (size_t)((count > 1 ? r.at : r.end) - start)); /* and a span */
		bytes_put_be64(key, record.t);
		e = value.bad ? fail(ERR_NOMEM)
			      : map_put(unpublished, BYTES_OF(key), wr_view(&value));
	}
	wr_fini(&value);
	record_arena_free(arena);
	return e == ERR_MALFORMED ? fail(ERR_DAMAGED) : e;
}

/* Forget the records of a J_OWN entry, and reduce it to its bundle. */
static enum err publish(struct map *unpublished, struct compact_entry *entry)
{
	struct rd r = rd_of(entry->body);

	(void)read_vector(&r);
	for (uint32_t count = rd_u32(&r); count && !r.bad; count--) {
		uint8_t key[sizeof(uint64_t)];

		bytes_put_be64(key, rd_u64(&r));
		(void)map_del(unpublished, BYTES_OF(key));
	}
	return node_compact_publish(entry);
}

/* Write the J_RECORDS body for the records from *key on that came in one entry.  Returns false if
 * they were the last. */
static bool join_group(const struct map *unpublished, struct bytes *key, struct bytes *value,
		       struct wr *body)
{
	struct rd first = rd_of(*value);
	const uint64_t group = rd_u64(&first);
	uint32_t count = 0;
	bool has_more;

	wr_reset(body);
	wr_bytes(body, read_vector(&first));
	const size_t mark = body->len, head = value->len - rd_left(&first);

	wr_u32(body, 0);
	do {
		wr_raw(body, value->at + head, value->len - head);
		count++;
		has_more = map_next(unpublished, *key, true, key, value);
	} while (has_more && bytes_get_u64(value->at) == group);
	if (!body->bad)
		wr_patch_u32(body, mark, count);
	return has_more;
}

static enum err apply_unpublished(struct node *n, const struct map *unpublished)
{
	struct bytes key, value;
	struct wr body = {0};
	enum err e = ERR_OK;

	for (bool more = map_next(unpublished, bytes_text(""), false, &key, &value); more && !e;) {
		more = join_group(unpublished, &key, &value, &body);
		const struct compact_entry entry = {.kind = J_RECORDS, .body = wr_view(&body)};

		e = body.bad ? fail(ERR_NOMEM) : node_compact_match(n, &entry);
		if (!e)
			e = outbox_replay(n->outbox, entry.body);
	}
	wr_fini(&body);
	return e;
}

/* ---- the replay ---- */

static enum err reach_floor(struct node *n)
{
	struct node_floor_start *state = n->floor_start;
	const struct floor *floor = node_floor_get(n);

	outbox_set_clock(n->outbox, floor->op, floor->t);
	enum err e = apply_unpublished(n, state->unpublished);

	map_free(state->unpublished);
	state->unpublished = NULL;
	if (!e && floor->at > node_compact_horizon(n))
		e = node_compact_match_tree(n);
	if (!e)
		e = node_floor_mark_start(n, false);
	return e ? e : node_floor_reach(n);
}

/* Return ERR_NOENT if the floor replaces an entry. */
static enum err pass_entry(struct node *n, struct compact_entry *entry)
{
	const enum err e =
		entry->kind == J_OWN ? publish(n->floor_start->unpublished, entry) : ERR_OK;

	if (e)
		return e;
	return floor_replaces(node_floor_get(n), entry->kind, entry->body, entry->at) ? ERR_NOENT
										      : ERR_OK;
}

enum err node_floor_start_translate(struct node *n, struct compact_entry *entry)
{
	struct node_floor_start *state = n->floor_start;
	enum err e;

	if (entry->kind == J_BASE)
		return node_floor_set_doubt(n, true);
	if (!state->unpublished)
		return ERR_OK;
	if (entry->at == node_floor_get(n)->at)
		e = reach_floor(n);
	else if (entry->kind == J_RECORDS)
		e = hold_back(state->unpublished, entry);
	else if (entry->kind == J_ROSTER) /* it has been added */
		return ERR_NOENT;
	else
		return pass_entry(n, entry);
	return e ? e : ERR_NOENT;
}

static void fini(struct node *n)
{
	free(n->floor_start->entries.at);
	map_free(n->floor_start->unpublished);
}

static void check(struct node *n)
{
	assert(!n->floor_start->unpublished); /* I1 */
}

const struct part node_floor_start_part = {
	PART_STATE(floor_start),
	.fini = fini,
	.check = check,
};
