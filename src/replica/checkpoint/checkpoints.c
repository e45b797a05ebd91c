// SPDX-License-Identifier: MIT
/*
 * checkpoints.c - see checkpoints.h
 *
 *	'K' 'h' hash		adopted u8, date, the head
 *	'K' 'p' label, index	journal offset and length of the part
 */
#include "replica/checkpoint/checkpoints.h"
#include "base/room.h"
#include "replica/db/schema.h"
#include <stdlib.h>

#define ROW_HEAD 'h'
#define ROW_PART 'p'
#define PART_ROW_BYTES 12

struct checkpoints {
	struct kv *kv;
	const struct node_io *io;
	struct checkpoint **at; /* ascending */
	uint32_t count, room;
};

struct checkpoints *checkpoints_new(struct kv *kv, const struct node_io *io)
{
	struct checkpoints *all = calloc(1, sizeof(*all));

	if (all) {
		all->kv = kv;
		all->io = io;
	}
	return all;
}

static void checkpoint_free(struct checkpoint *c)
{
	checkpoint_format_head_fini(&c->head);
	wr_fini(&c->raw);
	free(c);
}

void checkpoints_free(struct checkpoints *all)
{
	if (!all)
		return;
	for (uint32_t k = 0; k < all->count; k++)
		checkpoint_free(all->at[k]);
	free((void *)all->at);
	free(all);
}

struct checkpoint *checkpoints_at(const struct checkpoints *all, size_t position)
{
	return position < all->count ? all->at[position] : NULL;
}

struct checkpoint *checkpoints_find(const struct checkpoints *all, const struct checkpoint_id *id)
{
	for (uint32_t k = 0; k < all->count; k++)
		if (checkpoint_format_compare(&all->at[k]->id, id) == 0)
			return all->at[k];
	return NULL;
}

static struct checkpoint *find_label(const struct checkpoints *all, uint64_t label)
{
	for (uint32_t k = 0; k < all->count; k++)
		if (all->at[k]->head.label == label)
			return all->at[k];
	return NULL;
}

/* ---- rows ---- */

static struct step_key key_of(uint8_t row)
{
	struct step_key k;

	step_key_init(&k, TABLE_CHECKPOINT);
	step_key_u8(&k, row);
	return k;
}

static struct step_key head_key(const struct hash *hash)
{
	struct step_key k = key_of(ROW_HEAD);

	step_key_raw(&k, hash->b, HASH_LEN);
	return k;
}

static struct step_key label_key(uint64_t label)
{
	struct step_key k = key_of(ROW_PART);

	step_key_u64(&k, label);
	return k;
}

static enum err find_part(struct checkpoints *all, uint64_t label, uint32_t index, uint64_t *at,
			  uint32_t *len)
{
	struct step_key k = label_key(label);
	struct bytes row;

	step_key_u64(&k, index);
	const enum err e = kv_get(all->kv, step_key_view(&k), &row);

	if (e)
		return e;
	struct rd r = rd_of(row);

	*at = rd_u64(&r);
	*len = rd_u32(&r);
	return rd_done(&r) ? ERR_OK : fail(ERR_DAMAGED);
}

static enum err count_stored(struct checkpoints *all, struct checkpoint *c)
{
	for (; c->stored < c->parts; c->stored++) {
		uint64_t at;
		uint32_t len;
		const enum err e = find_part(all, c->head.label, c->stored, &at, &len);

		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
	}
	return ERR_OK;
}

static enum err store_head(struct checkpoints *all, const struct checkpoint *c)
{
	const struct step_key k = head_key(&c->id.hash);
	struct wr row = {0};

	wr_u8(&row, c->is_adopted);
	wr_u64(&row, (uint64_t)c->date_ms);
	wr_bytes(&row, wr_view(&c->raw));
	const enum err e =
		row.bad ? fail(ERR_NOMEM) : kv_put(all->kv, step_key_view(&k), wr_view(&row));

	wr_fini(&row);
	return e;
}

/* ---- heads ---- */

static enum err decode(struct bytes raw, struct checkpoint **ret)
{
	struct checkpoint *c = calloc(1, sizeof(*c));

	if (!c)
		return fail(ERR_NOMEM);
	wr_bytes(&c->raw, raw);
	const enum err e = c->raw.bad ? fail(ERR_NOMEM)
				      : checkpoint_format_get_head(wr_view(&c->raw), &c->head);

	if (e) {
		checkpoint_free(c);
		return e;
	}
	c->id.number = c->head.number;
	hash_blake(raw, &c->id.hash);
	c->parts = (uint32_t)(c->head.hashes.len / HASH_LEN);
	*ret = c;
	return ERR_OK;
}

static enum err insert(struct checkpoints *all, struct checkpoint *take)
{
	struct checkpoint **at = (struct checkpoint **)room_for_one(
		(void *)all->at, all->count, &all->room, sizeof(struct checkpoint *));

	if (!at) {
		checkpoint_free(take);
		return fail(ERR_NOMEM);
	}
	uint32_t k = all->count++;

	for (; k > 0 && checkpoint_format_compare(&at[k - 1]->id, &take->id) > 0; k--)
		at[k] = at[k - 1];
	at[k] = take;
	all->at = at;
	return count_stored(all, take);
}

static enum err load_head(void *arg, struct bytes key, struct bytes value)
{
	struct rd r = rd_of(value);
	const bool is_adopted = rd_u8(&r);
	const int64_t date_ms = (int64_t)rd_u64(&r);
	struct checkpoint *c;
	const enum err e = decode(rd_bytes(&r, rd_left(&r)), &c);

	(void)key;
	if (e)
		return e == ERR_NOMEM ? e : fail(ERR_DAMAGED);
	c->is_adopted = is_adopted;
	c->date_ms = date_ms;
	return insert(arg, c);
}

enum err checkpoints_load(struct checkpoints *all)
{
	const struct step_key k = key_of(ROW_HEAD);

	return kv_each(all->kv, step_key_view(&k), load_head, all);
}

/* Write an entry, and return the journal offset of its body. */
static uint64_t write_entry(struct step *s, enum journal_kind kind, struct bytes body)
{
	size_t mark;
	struct wr *w = step_entry(s, kind, &mark);

	if (!w)
		return 0;
	const uint64_t at = s->journal_at + w->len;

	wr_bytes(w, body);
	step_entry_end(s, mark);
	return at;
}

enum err checkpoints_add_head(struct checkpoints *all, struct step *s, struct bytes raw,
			      struct checkpoint **ret)
{
	struct checkpoint *c;
	enum err e = decode(raw, &c);

	if (e)
		return e;
	*ret = checkpoints_find(all, &c->id);
	if (*ret || find_label(all, c->head.label)) {
		checkpoint_free(c);
		return *ret ? ERR_OK : ERR_EXIST;
	}
	e = insert(all, c);
	if (e)
		return e;
	*ret = c;
	(void)write_entry(s, J_CHECKPOINT, raw);
	return store_head(all, c);
}

enum err checkpoints_set_adopted(struct checkpoints *all, struct checkpoint *c, int64_t date_ms)
{
	c->is_adopted = true;
	c->date_ms = date_ms;
	return store_head(all, c);
}

/* ---- parts ---- */

enum err checkpoints_replay_part(struct checkpoints *all, struct bytes raw, uint64_t at)
{
	uint8_t row[PART_ROW_BYTES];
	struct checkpoint_part part;

	if (checkpoint_format_get_part(raw, &part))
		return fail(ERR_DAMAGED);
	struct step_key k = label_key(part.label);
	struct checkpoint *c = find_label(all, part.label);

	step_key_u64(&k, part.index);
	bytes_put_u64(row, at);
	bytes_put_u32(row + sizeof(at), (uint32_t)raw.len);
	const enum err e = kv_put(all->kv, step_key_view(&k), BYTES_OF(row));

	return e || !c ? e : count_stored(all, c);
}

enum err checkpoints_add_part(struct checkpoints *all, struct step *s, struct bytes raw)
{
	return checkpoints_replay_part(all, raw, write_entry(s, J_PART, raw));
}

static enum err delete_row(void *kv, struct bytes key, struct bytes value)
{
	(void)value;
	return kv_del(kv, key);
}

enum err checkpoints_drop(struct checkpoints *all, struct checkpoint *c)
{
	const struct step_key head = head_key(&c->id.hash), parts = label_key(c->head.label);
	uint32_t kept = 0;

	for (uint32_t k = 0; k < all->count; k++)
		if (all->at[k] != c)
			all->at[kept++] = all->at[k];
	all->count = kept;
	checkpoint_free(c);
	const enum err e = kv_del(all->kv, step_key_view(&head));

	return e ? e : kv_each(all->kv, step_key_view(&parts), delete_row, all->kv);
}

enum err checkpoints_drop_orphans(struct checkpoints *all)
{
	const size_t prefix = key_of(ROW_PART).len;

	for (uint64_t from = 0;; from++) {
		struct step_key k = label_key(from);
		struct bytes key, value;
		enum err e = kv_next_in(all->kv, step_key_view(&k), prefix, false, &key, &value);

		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
		from = bytes_get_be64(key.at + prefix);
		k = label_key(from);
		if (!find_label(all, from))
			e = kv_each(all->kv, step_key_view(&k), delete_row, all->kv);
		if (e || from == UINT64_MAX)
			return e;
	}
}

bool checkpoints_needs(struct checkpoints *all, enum journal_kind kind, struct bytes body,
		       uint64_t at)
{
	struct checkpoint_part part;
	uint64_t stored_at;
	uint32_t len;

	if (kind == J_CHECKPOINT) {
		for (uint32_t k = 0; k < all->count; k++)
			if (bytes_equal(body, wr_view(&all->at[k]->raw)))
				return true;
		return false;
	}
	if (checkpoint_format_get_part(body, &part))
		return true;
	const enum err e = find_part(all, part.label, part.index, &stored_at, &len);

	return e ? e != ERR_NOENT : stored_at == at;
}

enum err checkpoints_read(struct checkpoints *all, const struct checkpoint *c, uint32_t index,
			  struct wr *to)
{
	struct hash hash;
	uint64_t at;
	uint32_t len;
	enum err e = find_part(all, c->head.label, index, &at, &len);

	assert(index < c->parts);
	if (e)
		return e == ERR_NOENT ? fail(ERR_DAMAGED) : e;
	uint8_t *raw = wr_span(to, len);

	e = raw ? all->io->read(all->io->arg, at, raw, len) : fail(ERR_NOMEM);
	if (e)
		return e;
	hash_blake((struct bytes){raw, len}, &hash);
	if (memcmp(hash.b, c->head.hashes.at + (size_t)index * HASH_LEN, HASH_LEN) != 0)
		return fail(ERR_DAMAGED);
	return ERR_OK;
}

static enum err open_part(const struct node_io *io, struct bytes raw,
			  enum checkpoint_part_kind *kind, struct wr *to)
{
	struct checkpoint_part part;
	uint8_t *plain = NULL;
	enum err e = checkpoint_format_get_part(raw, &part);

	if (e)
		return e;
	*kind = part.kind;
	if (part.kind != PART_LOGS) {
		e = io->open(io->arg, part.body, &plain, &part.body.len);
		part.body.at = plain;
	}
	if (e)
		return e == ERR_FORGED ? ERR_MALFORMED : e;
	wr_bytes(to, part.body);
	free(plain);
	return to->bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err checkpoints_open(struct checkpoints *all, const struct checkpoint *c, uint32_t index,
			  enum checkpoint_part_kind *kind, struct wr *to)
{
	struct wr raw = {0};
	enum err e = checkpoints_read(all, c, index, &raw);

	if (!e)
		e = open_part(all->io, wr_view(&raw), kind, to);
	wr_fini(&raw);
	return e;
}
