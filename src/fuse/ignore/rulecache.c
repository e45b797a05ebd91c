// SPDX-License-Identifier: MIT
/*
 * rulecache.c - the format of the store's copy of the rule files below the top directory
 *
 * The file is empty, or has entries that are followed by their XXH64:
 *
 *	dir 16, inode 16, version.inc u64, version.op u64, announce_until_ms u64, length u32, text
 */
#include "fuse/ignore/rulecache.h"
#include "base/hash.h"

#define CHECKSUM_LEN sizeof(uint64_t)

void rulecache_put(struct wr *to, const struct rulecache_entry *entry)
{
	assert(entry->text.len <= UINT32_MAX);
	ids_key_inode(to, entry->dir);
	ids_key_inode(to, entry->inode);
	wr_u64(to, entry->version.inc);
	wr_u64(to, entry->version.op);
	wr_u64(to, (uint64_t)entry->announce_until_ms);
	wr_u32(to, (uint32_t)entry->text.len);
	wr_bytes(to, entry->text);
}

void rulecache_seal(struct wr *to)
{
	if (to->len)
		wr_u64(to, hash_xxh(wr_view(to), 0));
}

struct rd rulecache_open(struct bytes file)
{
	if (file.len < CHECKSUM_LEN)
		return rd_of(bytes_text(""));
	const struct bytes entries = {file.at, file.len - CHECKSUM_LEN};

	if (hash_xxh(entries, 0) != bytes_get_u64(file.at + entries.len))
		return rd_of(bytes_text(""));
	return rd_of(entries);
}

bool rulecache_next(struct rd *r, struct rulecache_entry *ret)
{
	ret->dir = ids_rd_key_inode(r);
	ret->inode = ids_rd_key_inode(r);
	ret->version.inc = rd_u64(r);
	ret->version.op = rd_u64(r);
	ret->announce_until_ms = (int64_t)rd_u64(r);
	ret->text = rd_bytes(r, rd_u32(r));
	return !r->bad;
}
