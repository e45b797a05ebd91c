// SPDX-License-Identifier: MIT
/* exchange_base.c - see exchange_base.h */
#include "exchange/exchange_base.h"
#include "base/cleanup.h"
#include "base/hash.h"

enum record_kind : uint8_t { RECORD_PAIR = 1, RECORD_NOTE = 2 };

constexpr size_t PAIR_BYTES = EXCHANGE_SIDES * (1 + 2 + 6 * sizeof(uint64_t));
constexpr uint16_t CONFLICT_BIT = 0x8000; /* It is stored with the mode. */

void exchange_base_init(struct exchange_base *base)
{
	*base = (struct exchange_base){.pairs = exchange_tree_need(map_new()),
				       .notes = exchange_tree_need(map_new())};
	for (size_t s = 0; s < EXCHANGE_SIDES; s++)
		base->paths[s] = exchange_tree_need(map_new());
}

void exchange_base_fini(struct exchange_base *base)
{
	map_free(base->pairs);
	map_free(base->notes);
	for (size_t s = 0; s < EXCHANGE_SIDES; s++)
		map_free(base->paths[s]);
	wr_fini(&base->unsaved);
	*base = (struct exchange_base){};
}

/* ---- pairs ---- */

static bool is_empty(const struct exchange_pair *pair)
{
	return !pair->side[EXCHANGE_OURS].type && !pair->side[EXCHANGE_THEIRS].type;
}

static struct bytes encode_pair(const struct exchange_pair *pair, uint8_t storage[PAIR_BYTES])
{
	struct wr w = wr_start_in(storage, PAIR_BYTES);

	for (size_t s = 0; s < EXCHANGE_SIDES && !is_empty(pair); s++) {
		const struct exchange_entry *e = &pair->side[s];

		wr_u8(&w, e->type);
		wr_u16(&w, (uint16_t)(e->mode | (e->is_conflict ? CONFLICT_BIT : 0)));
		wr_u64(&w, e->id.inc);
		wr_u64(&w, e->id.op);
		wr_u64(&w, e->version.inc);
		wr_u64(&w, e->version.op);
		wr_u64(&w, e->size);
		wr_u64(&w, (uint64_t)e->mtime_ns);
	}
	assert(w.at == storage);
	return wr_view(&w);
}

static bool decode_pair(struct bytes value, struct exchange_pair *ret)
{
	struct rd r = rd_of(value);

	*ret = (struct exchange_pair){};
	for (size_t s = 0; s < EXCHANGE_SIDES && value.len; s++) {
		struct exchange_entry *e = &ret->side[s];

		e->type = (enum exchange_type)rd_u8(&r);
		e->mode = rd_u16(&r);
		e->is_conflict = e->mode & CONFLICT_BIT;
		e->mode &= CONFLICT_BIT - 1;
		e->id.inc = rd_u64(&r);
		e->id.op = rd_u64(&r);
		e->version.inc = rd_u64(&r);
		e->version.op = rd_u64(&r);
		e->size = rd_u64(&r);
		e->mtime_ns = (int64_t)rd_u64(&r);
		if (e->type > EXCHANGE_LINK)
			return false;
	}
	return rd_done(&r) && is_empty(ret) == !value.len;
}

bool exchange_base_equal(const struct exchange_pair *a, const struct exchange_pair *b)
{
	uint8_t first[PAIR_BYTES], second[PAIR_BYTES];

	return bytes_equal(encode_pair(a, first), encode_pair(b, second));
}

struct exchange_pair exchange_base_get(const struct exchange_base *base, struct bytes path)
{
	struct exchange_pair pair = {};
	struct bytes value;

	if (map_get(base->pairs, path, &value))
		(void)decode_pair(value, &pair);
	return pair;
}

bool exchange_base_find(const struct exchange_base *base, enum exchange_side side,
			struct inode_id id, struct bytes *ret)
{
	uint8_t key[INODE_ID_LEN];

	return map_get(base->paths[side], ids_key(key, id), ret);
}

static void set_pair(struct exchange_base *base, struct bytes path,
		     const struct exchange_pair *pair)
{
	const struct exchange_pair old = exchange_base_get(base, path);
	uint8_t key[INODE_ID_LEN], storage[PAIR_BYTES];
	struct bytes found;

	for (enum exchange_side s = 0; s < EXCHANGE_SIDES; s++) {
		if (exchange_base_find(base, s, old.side[s].id, &found) && bytes_equal(found, path))
			(void)map_del(base->paths[s], ids_key(key, old.side[s].id));
		if (pair->side[s].type)
			exchange_tree_store(base->paths[s], ids_key(key, pair->side[s].id), path);
	}
	base->files -= old.side[EXCHANGE_OURS].type == EXCHANGE_FILE;
	base->files += pair->side[EXCHANGE_OURS].type == EXCHANGE_FILE;
	base->bytes += pair->side[EXCHANGE_OURS].size - old.side[EXCHANGE_OURS].size;
	base->removals += is_empty(pair);
	if (is_empty(pair))
		(void)map_del(base->pairs, path);
	else
		exchange_tree_store(base->pairs, path, encode_pair(pair, storage));
}

/* ---- records ---- */

static void put_record(struct wr *to, enum record_kind kind, struct bytes key, struct bytes value)
{
	const size_t start = to->len;

	wr_u8(to, kind);
	wr_u32(to, (uint32_t)key.len);
	wr_u32(to, (uint32_t)value.len);
	wr_bytes(to, key);
	wr_bytes(to, value);
	if (!to->bad)
		wr_u64(to, hash_xxh((struct bytes){to->at + start, to->len - start}, 0));
	(void)exchange_tree_need(to->bad ? nullptr : to);
}

static bool is_valid_path(struct bytes path)
{
	if (!path.len || path.len >= EXCHANGE_PATH_MAX || path.at[0] == '/')
		return false;
	for (; path.len; path = exchange_tree_parent(path))
		if (!name_ok(exchange_tree_name(path)))
			return false;
	return true;
}

static bool load_record(struct exchange_base *base, struct rd *r)
{
	const uint8_t *start = r->at, kind = rd_u8(r);
	const uint32_t key_len = rd_u32(r), value_len = rd_u32(r);
	const struct bytes key = rd_bytes(r, key_len), value = rd_bytes(r, value_len);
	const struct bytes covered = {start, (size_t)(r->at - start)};
	const uint64_t checksum = rd_u64(r);
	struct exchange_pair pair;

	if (r->bad || checksum != hash_xxh(covered, 0))
		return false;
	if (kind == RECORD_NOTE && key.len && value.len) {
		exchange_tree_store(base->notes, key, value);
		return true;
	}
	if (kind != RECORD_PAIR || !is_valid_path(key) || !decode_pair(value, &pair))
		return false;
	set_pair(base, key, &pair);
	return true;
}

size_t exchange_base_load(struct exchange_base *base, struct bytes file)
{
	struct rd r = rd_of(file);
	size_t valid = 0;

	while (rd_left(&r) && load_record(base, &r))
		valid = file.len - rd_left(&r);
	return valid;
}

static void dump_map(const struct map *map, enum record_kind kind, struct wr *to)
{
	struct bytes key = bytes_text(""), value;

	while (map_next(map, key, true, &key, &value))
		put_record(to, kind, key, value);
}

void exchange_base_dump(const struct exchange_base *base, struct wr *to)
{
	/* Damage then costs a note only if it costs all pairs too. */
	dump_map(base->notes, RECORD_NOTE, to);
	dump_map(base->pairs, RECORD_PAIR, to);
}

void exchange_base_put(struct exchange_base *base, struct bytes path,
		       const struct exchange_pair *pair)
{
	const struct exchange_pair old = exchange_base_get(base, path);
	uint8_t storage[PAIR_BYTES];

	if (exchange_base_equal(&old, pair))
		return;
	assert(is_valid_path(path));
	put_record(&base->unsaved, RECORD_PAIR, path, encode_pair(pair, storage));
	set_pair(base, path, pair);
}

static void move_one(struct exchange_base *base, struct bytes from, struct bytes to)
{
	const struct exchange_pair pair = exchange_base_get(base, from);

	exchange_base_put(base, from, &(struct exchange_pair){});
	if (to.len < EXCHANGE_PATH_MAX)
		exchange_base_put(base, to, &pair);
}

void exchange_base_move(struct exchange_base *base, struct bytes from, struct bytes to)
{
	auto_exchange_walk below = {base->pairs, .dir = from};

	assert(!exchange_tree_is_below(to, from));
	while (exchange_tree_walk(&below)) {
		auto_free char *path =
			exchange_tree_join(to, bytes_text(below.path + from.len + 1));

		move_one(base, bytes_text(below.path), bytes_text(path));
	}
	move_one(base, from, to);
}

void exchange_base_note(struct exchange_base *base, struct bytes key, struct bytes value)
{
	struct bytes old;

	assert(key.len && value.len);
	if (map_get(base->notes, key, &old) && bytes_equal(old, value))
		return;
	put_record(&base->unsaved, RECORD_NOTE, key, value);
	exchange_tree_store(base->notes, key, value);
}
