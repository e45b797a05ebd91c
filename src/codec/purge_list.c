// SPDX-License-Identifier: MIT
/* purge_list.c - see purge_list.h */
#include "codec/purge_list.h"
#include "base/bisect.h"

void purge_list_put(struct wr *list, const struct purge_entry *entry)
{
	ids_key_inode(list, entry->inode);
	wr_u64(list, entry->versions_t);
	wr_u64(list, entry->names_t);
}

enum err purge_list_check(struct bytes list)
{
	if (list.len % PURGE_ENTRY_BYTES)
		return fail(ERR_MALFORMED);
	for (size_t at = PURGE_ENTRY_BYTES; at < list.len; at += PURGE_ENTRY_BYTES)
		if (memcmp(list.at + at - PURGE_ENTRY_BYTES, list.at + at, INODE_ID_LEN) >= 0)
			return fail(ERR_MALFORMED);
	return ERR_OK;
}

size_t purge_list_count(struct bytes list)
{
	return list.len / PURGE_ENTRY_BYTES;
}

struct purge_entry purge_list_at(struct bytes list, size_t position)
{
	assert(position < purge_list_count(list));
	struct rd r =
		rd_of((struct bytes){list.at + position * PURGE_ENTRY_BYTES, PURGE_ENTRY_BYTES});
	struct purge_entry entry;

	entry.inode = ids_rd_key_inode(&r);
	entry.versions_t = rd_u64(&r);
	entry.names_t = rd_u64(&r);
	return entry;
}

bool purge_list_find(struct bytes list, struct inode_id inode, struct purge_entry *ret)
{
	const uint32_t count = (uint32_t)purge_list_count(list);
	const uint32_t at =
		BISECT(k, count, inode_compare(purge_list_at(list, k).inode, inode) < 0);

	if (at == count || !inode_equal(purge_list_at(list, at).inode, inode))
		return false;
	*ret = purge_list_at(list, at);
	return true;
}

void purge_list_union(struct wr *to, struct bytes a, struct bytes b)
{
	size_t i = 0, k = 0;

	while (i < purge_list_count(a) && k < purge_list_count(b)) {
		const struct purge_entry x = purge_list_at(a, i), y = purge_list_at(b, k);
		const struct purge_entry both = {x.inode, MAX(x.versions_t, y.versions_t),
						 MAX(x.names_t, y.names_t)};
		const int order = inode_compare(x.inode, y.inode);

		purge_list_put(to, order < 0 ? &x : order > 0 ? &y : &both);
		i += order <= 0;
		k += order >= 0;
	}
	for (; i < purge_list_count(a); i++)
		wr_raw(to, a.at + i * PURGE_ENTRY_BYTES, PURGE_ENTRY_BYTES);
	for (; k < purge_list_count(b); k++)
		wr_raw(to, b.at + k * PURGE_ENTRY_BYTES, PURGE_ENTRY_BYTES);
}

void purge_list_subtract(struct wr *to, struct bytes a, struct bytes b)
{
	for (size_t i = 0; i < purge_list_count(a); i++) {
		const struct purge_entry x = purge_list_at(a, i);
		struct purge_entry y;

		if (!purge_list_find(b, x.inode, &y) || x.versions_t > y.versions_t ||
		    x.names_t > y.names_t)
			purge_list_put(to, &x);
	}
}

void purge_list_put_state(struct wr *w, const struct purge_state *state)
{
	wr_u64(w, state->seen);
	wr_u64(w, state->erased);
	wr_u8(w, state->has_missed);
	wr_bytes(w, state->list);
}

enum err purge_list_get_state(struct bytes from, struct purge_state *ret)
{
	struct rd r = rd_of(from);
	const uint64_t seen = rd_u64(&r), erased = rd_u64(&r);
	const uint8_t has_missed = rd_u8(&r);
	const struct bytes list = rd_bytes(&r, rd_left(&r));

	if (r.bad || erased > seen || has_missed > 1 || purge_list_check(list))
		return fail(ERR_MALFORMED);
	*ret = (struct purge_state){seen, erased, has_missed, list};
	return ERR_OK;
}
