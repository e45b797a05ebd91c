// SPDX-License-Identifier: MIT
/* hostseek.c - SEEK_DATA and SEEK_HOLE for programs: see hostseek.h */
#include "folder/hostseek.h"
#include "base/cleanup.h"
#include "folder/host_impl.h"
#include "replica/parts/query/node_query.h"
#include "store/holes.h"
#include <stdlib.h>

/* A search for a hole reads so many chunks, and then only those before the next hole entry.
 * lseek(2) may call a hole data, and some programs ask again for each block. */
#define CHUNKS_MAX 32

struct seek {
	struct host *host;
	uint64_t file;
	uint8_t *buffer; /* for one chunk */
};

struct chunk_look {
	uint64_t end; /* of the bytes that the file shows of the chunk */
	struct span hole; /* the first one between the offset and that end; or of length 0 */
};

/* Look into the chunk at an offset.  Returns false if no readable chunk is there. */
static bool look_into_chunk(const struct seek *s, uint64_t off, struct chunk_look *ret)
{
	struct piece piece;

	host_lock(s->host);
	const bool is_here = node_query_chunk(s->host->node, s->file, off, &piece);

	host_unlock(s->host);
	if (!is_here)
		return false;
	const struct holes_chunk chunk = {{s->buffer, (size_t)piece.entry.len}, off - piece.from};

	*ret = (struct chunk_look){.end = off + piece.len};
	piece.from = 0;
	piece.len = chunk.plain.len;
	if (reader_copy(s->host->reader, &piece, 0, s->buffer, chunk.plain.len))
		return false;
	const struct span hole = holes_find(&chunk, off);
	/* A write or a truncation may hide the rest of the chunk. */
	const uint64_t start = MAX(hole.off, off), end = MIN(hole.off + hole.len, ret->end);

	if (start < end)
		ret->hole = (struct span){start, end - start};
	return true;
}

static enum err find_data(const struct seek *s, uint64_t *at)
{
	struct chunk_look look;

	for (uint32_t k = 0;; k++) {
		const enum err e = host_seek(s->host, s->file, false, at);

		if (e || k == CHUNKS_MAX)
			return e;
		if (!look_into_chunk(s, *at, &look) || !look.hole.len || look.hole.off > *at)
			return ERR_OK;
		*at += look.hole.len;
	}
}

/* Advance *at to a hole in the chunks that follow it.  Returns false if none was found. */
static bool find_hole_in_chunks(const struct seek *s, uint64_t *at)
{
	struct chunk_look look;
	uint64_t off = *at;

	for (uint32_t k = 0; k < CHUNKS_MAX && look_into_chunk(s, off, &look); k++) {
		if (look.hole.len) {
			*at = look.hole.off;
			return true;
		}
		off = look.end;
	}
	return false;
}

static enum err find_hole(const struct seek *s, uint64_t *at)
{
	const uint64_t from = *at;

	if (find_hole_in_chunks(s, at))
		return ERR_OK;
	const enum err e = host_seek(s->host, s->file, true, at);

	if (e)
		return e;
	uint64_t last = *at - MIN(*at - from, (uint64_t)CHUNK_BYTES_MAX);

	if (last > from && find_hole_in_chunks(s, &last))
		*at = MIN(*at, last);
	return ERR_OK;
}

static bool is_sparse(struct host *h, struct inode_id inode, uint64_t file)
{
	struct node_stat st;

	host_lock(h);
	const enum err e = node_stat(h->node, inode, file, &st);

	host_unlock(h);
	return !e && st.blocks * 512 < st.size;
}

enum err hostseek_find(struct host *h, struct inode_id inode, uint64_t file, bool hole,
		       uint64_t *at)
{
	struct plain_id plain;
	const enum err e = host_find_plain(h, file, &plain);

	if (e)
		return e;
	if (plain.number || !is_sparse(h, inode, file))
		return host_seek(h, file, hole, at);
	auto_free uint8_t *buffer = malloc(CHUNK_BYTES_MAX);
	const struct seek s = {h, file, buffer};

	if (!buffer)
		return fail(ERR_NOMEM);
	/* It does not know auto_free.  NOLINTNEXTLINE(clang-analyzer-unix.Malloc) */
	return hole ? find_hole(&s, at) : find_data(&s, at);
}
