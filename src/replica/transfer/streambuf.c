// SPDX-License-Identifier: MIT
/*
 * streambuf.c - a memory buffer for blocks that a read needs and that do not fit on the disk
 *
 * Each block is in one of two lists, ordered by last use.  A chunk that was read to its end moves
 * to the short list of consumed chunks, so one sequential reader takes little more than its
 * read-ahead. A block that was dropped too early is missing again, and the read fetches it once
 * more.
 */
#include "replica/transfer/streambuf.h"
#include "base/hashtable.h"
#include "replica/db/schema.h"
#include <stdlib.h>

#define BUCKETS 4096

struct block {
	struct hashtable_link by_name;
	struct block *older, *newer;
	struct block_list *list;
	struct hash name;
	bool is_node;
	size_t len;
	uint8_t plain[];
};

struct block_list {
	struct block *oldest, *newest;
	uint64_t bytes;
};

struct streambuf {
	struct kv *index;
	struct kv overlay;
	struct hashtable blocks; /* has no buckets while it is empty */
	struct block_list pending, consumed;
	uint64_t used_usec;
};

static void list_remove(struct block_list *list, struct block *b)
{
	*(b->older ? &b->older->newer : &list->oldest) = b->newer;
	*(b->newer ? &b->newer->older : &list->newest) = b->older;
	list->bytes -= sizeof(*b) + b->len;
}

/* Make a block the newest of a list. */
static void list_append(struct block_list *list, struct block *b)
{
	if (b->list)
		list_remove(b->list, b);
	b->list = list;
	b->older = list->newest;
	b->newer = NULL;
	*(b->older ? &b->older->newer : &list->oldest) = b;
	list->newest = b;
	list->bytes += sizeof(*b) + b->len;
}

static struct block *find(const struct streambuf *stream, const uint8_t *name)
{
	struct block *b = hashtable_chain(&stream->blocks, bytes_get_u32(name));

	while (b && memcmp(b->name.b, name, HASH_LEN) != 0)
		b = b->by_name.next;
	return b;
}

static void shrink(struct streambuf *stream, struct block_list *list, uint64_t max_bytes)
{
	for (struct block *b = list->oldest, *next; b && list->bytes > max_bytes; b = next) {
		next = b->newer;
		list_remove(list, b);
		hashtable_remove(&stream->blocks, b, bytes_get_u32(b->name.b));
		free(b);
	}
}

static enum err overlay_get(void *self, struct bytes key, struct bytes *ret)
{
	struct streambuf *stream = self;
	const enum err e = kv_get(stream->index, key, ret);

	if (e != ERR_NOENT || key.len != 1 + HASH_LEN || key.at[0] != TABLE_NODE)
		return e;
	struct block *b = find(stream, key.at + 1);

	if (!b || !b->is_node)
		return ERR_NOENT;
	list_append(&stream->pending, b);
	*ret = (struct bytes){b->plain, b->len};
	return ERR_OK;
}

struct streambuf *streambuf_new(struct kv *index)
{
	static const struct kv_ops ops = {.get = overlay_get};
	struct streambuf *stream = calloc(1, sizeof(*stream));

	if (!stream)
		return NULL;
	stream->index = index;
	stream->overlay = (struct kv){&ops, stream};
	return stream;
}

void streambuf_clear(struct streambuf *stream)
{
	shrink(stream, &stream->pending, 0);
	shrink(stream, &stream->consumed, 0);
	hashtable_free(&stream->blocks);
}

void streambuf_free(struct streambuf *stream)
{
	if (stream)
		streambuf_clear(stream);
	free(stream);
}

enum err streambuf_put(struct streambuf *stream, const struct hash *name, bool is_node,
		       struct bytes plain, uint64_t now)
{
	const size_t size = sizeof(struct block) + plain.len;

	assert(size < STREAMBUF_BYTES_MAX - STREAMBUF_CONSUMED_MAX);
	stream->used_usec = now;
	if (find(stream, name->b))
		return ERR_OK;
	if (!stream->blocks.buckets &&
	    hashtable_init(&stream->blocks, BUCKETS, offsetof(struct block, by_name)))
		return fail(ERR_NOMEM);
	shrink(stream, &stream->consumed, STREAMBUF_CONSUMED_MAX);
	shrink(stream, &stream->pending, STREAMBUF_BYTES_MAX - stream->consumed.bytes - size);
	struct block *b = malloc(size);

	if (!b)
		return fail(ERR_NOMEM);
	*b = (struct block){.name = *name, .is_node = is_node, .len = plain.len};
	memcpy(b->plain, plain.at, plain.len);
	hashtable_insert(&stream->blocks, b, bytes_get_u32(name->b));
	list_append(&stream->pending, b);
	return ERR_OK;
}

bool streambuf_get(struct streambuf *stream, const struct hash *name, struct bytes *ret)
{
	const struct block *b = stream ? find(stream, name->b) : NULL;

	if (b)
		*ret = (struct bytes){b->plain, b->len};
	return b;
}

void streambuf_read(struct streambuf *stream, const struct hash *name, bool to_end, uint64_t now)
{
	struct block *b = find(stream, name->b);

	if (!b)
		return;
	stream->used_usec = now;
	list_append(to_end ? &stream->consumed : &stream->pending, b);
}

struct kv *streambuf_index(struct streambuf *stream)
{
	return &stream->overlay;
}

uint64_t streambuf_bytes(const struct streambuf *stream)
{
	return stream->pending.bytes + stream->consumed.bytes;
}

uint64_t streambuf_deadline(const struct streambuf *stream)
{
	return stream->blocks.count ? stream->used_usec + STREAMBUF_IDLE_USEC : UINT64_MAX;
}

void streambuf_tick(struct streambuf *stream, uint64_t now)
{
	if (streambuf_deadline(stream) <= now)
		streambuf_clear(stream);
}
