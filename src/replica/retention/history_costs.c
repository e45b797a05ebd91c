// SPDX-License-Identifier: MIT
/*
 * history_costs.c - see history_costs.h
 *
 *	MERGE  pass the sum of each inode on to the one that was renamed over it
 *	RANK   choose the files with the most bytes
 *	NAME   search the history's names for those that were deleted
 *
 * A writer's inode ids rise, so MERGE passes along each series of saves about once.
 */
#include "replica/retention/history_costs.h"
#include "base/map.h"
#include "replica/tree/history/history_rows.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/view/thin.h"
#include "replica/tree/view/view.h"
#include <stdlib.h>

/* A hostile writer can make a ring of saves, so these limit how far they are followed. */
constexpr uint64_t HOPS_PER_INODE = 64;
constexpr uint32_t HOPS_MIN = 10'000;

/* Beyond so many inodes, only large versions count, so that the memory stays small. */
constexpr size_t INODES_MAX = 1 << 16;
constexpr uint64_t LARGE_BYTES = 1 << 20;

enum phase { MERGE, RANK, NAME, ENDED };

struct sum {
	uint64_t bytes, versions;
};

struct history_costs {
	struct view *view;
	enum phase phase;
	struct map *inodes, *files; /* ids_key() -> struct sum, before and after MERGE */
	uint64_t hops_left;
	struct rkey name_row;
	uint64_t named_t[HISTORY_COSTS_FILES]; /* when the name that was found has ended */
	struct history_costs_top top;
};

struct history_costs *history_costs_new(struct view *v)
{
	struct history_costs *c = calloc(1, sizeof(*c));

	if (!c)
		return nullptr;
	c->view = v;
	c->hops_left = HOPS_MIN;
	c->inodes = map_new();
	c->files = map_new();
	if (c->inodes && c->files)
		return c;
	history_costs_free(c);
	return nullptr;
}

void history_costs_free(struct history_costs *c)
{
	if (!c)
		return;
	map_free(c->inodes);
	map_free(c->files);
	free(c);
}

static enum err add_to(struct map *sums, struct inode_id inode, struct sum more)
{
	uint8_t buffer[INODE_ID_LEN];
	const struct bytes key = ids_key(buffer, inode);
	struct sum sum = {};
	struct bytes value;

	if (map_get(sums, key, &value))
		memcpy(&sum, value.at, sizeof(sum));
	sum.bytes += more.bytes;
	sum.versions += more.versions;
	return map_put(sums, key, (struct bytes){(const uint8_t *)&sum, sizeof(sum)});
}

/* Remove the entry with the lowest id.  Returns false if there is none. */
static bool take_first(struct map *sums, struct inode_id *ret_inode, struct sum *ret)
{
	uint8_t buffer[INODE_ID_LEN] = {};
	struct bytes key, value;

	if (!map_next(sums, BYTES_OF(buffer), false, &key, &value))
		return false;
	struct rd id = rd_of(key);

	*ret_inode = ids_rd_key_inode(&id);
	memcpy(ret, value.at, sizeof(*ret));
	return map_del(sums, ids_key(buffer, *ret_inode));
}

enum err history_costs_add(struct history_costs *c, struct inode_id inode, uint64_t bytes,
			   uint64_t versions)
{
	assert(c->phase == MERGE);
	if (map_count(c->inodes) >= INODES_MAX && bytes < LARGE_BYTES)
		return ERR_OK;
	c->hops_left += HOPS_PER_INODE;
	return add_to(c->inodes, inode, (struct sum){bytes, versions});
}

static bool is_deleted(struct view *v, struct inode_id inode)
{
	return !reg_live_name(v, inode, nullptr);
}

static enum err merge_next(struct history_costs *c)
{
	struct inode_id inode, successor;
	struct sum sum;

	if (!take_first(c->inodes, &inode, &sum)) {
		c->phase = RANK;
		return ERR_OK;
	}
	if (!c->hops_left || !thin_successor(c->view, inode, &successor))
		return add_to(c->files, inode, sum);
	c->hops_left--;
	return add_to(c->inodes, successor, sum);
}

static void begin_naming(struct history_costs *c)
{
	c->phase = ENDED;
	for (uint32_t k = 0; k < c->top.count; k++)
		if (is_deleted(c->view, c->top.at[k].file))
			c->phase = NAME;
	c->name_row = rows_key(TABLE_HISTORY);
	c->name_row.b[c->name_row.len++] = ROW_NAME;
}

static void rank_next(struct history_costs *c)
{
	struct history_costs_top *top = &c->top;
	struct inode_id file;
	struct sum sum;

	if (!take_first(c->files, &file, &sum)) {
		begin_naming(c);
		return;
	}
	uint32_t place = top->count;

	top->files++;
	while (place > 0 && top->at[place - 1].bytes < sum.bytes)
		place--;
	if (place == HISTORY_COSTS_FILES)
		return;
	top->count = MIN(top->count + 1, HISTORY_COSTS_FILES);
	memmove(&top->at[place + 1], &top->at[place], (top->count - 1 - place) * sizeof(*top->at));
	top->at[place] =
		(struct history_cost){.file = file, .bytes = sum.bytes, .versions = sum.versions};
}

static void name_next(struct history_costs *c)
{
	const struct rkey after = c->name_row;
	struct history_name name;
	auto_wr value = {};

	if (!rows_next(c->view, &after, HISTORY_KEY_HEAD, true, &c->name_row, &value)) {
		c->phase = ENDED;
		return;
	}
	if (!history_read_name(c->view, &c->name_row, wr_view(&value), &name))
		return;
	for (uint32_t k = 0; k < c->top.count; k++) {
		struct history_cost *cost = &c->top.at[k];

		if (!inode_equal(cost->file, name.inode) || name.until.t < c->named_t[k] ||
		    !is_deleted(c->view, cost->file))
			continue;
		c->named_t[k] = name.until.t;
		cost->parent = name.parent;
		cost->name_len = name.name_len;
		memcpy(cost->name, name.name, name.name_len);
	}
}

enum err history_costs_step(struct history_costs *c)
{
	enum err e = ERR_OK;

	c->view->bad = ERR_OK;
	switch (c->phase) {
	case MERGE:
		e = merge_next(c);
		break;
	case RANK:
		rank_next(c);
		break;
	case NAME:
		name_next(c);
		break;
	case ENDED:
		return ERR_NOENT;
	}
	return e ? e : c->view->bad;
}

const struct history_costs_top *history_costs_result(const struct history_costs *c)
{
	return &c->top;
}

bool history_costs_path(struct view *v, const struct history_cost *cost, char *ret, size_t size)
{
	struct inode_id file = cost->name_len ? cost->parent : cost->file;

	/* The file may have been saved again since it was counted. */
	for (uint32_t hops = 0; hops < HOPS_MIN && thin_successor(v, file, &file);)
		hops++;
	if (view_path(v, file, ret, size))
		ret[0] = '\0';
	if (ret[0] == '/')
		memmove(ret, ret + 1, strlen(ret));
	if (!cost->name_len)
		return ret[0] != '\0';
	size_t len = strlen(ret);

	if (len + 1 + cost->name_len >= size)
		return false;
	if (len)
		ret[len++] = '/';
	memcpy(ret + len, cost->name, cost->name_len);
	ret[len + cost->name_len] = '\0';
	return true;
}
