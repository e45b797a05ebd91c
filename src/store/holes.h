/* SPDX-License-Identifier: MIT */
/*
 * holes.h - the holes inside chunks
 *
 * Chunks are cut by their contents, and zeros never end one.  The chunks at the edges of a hole
 * therefore contain up to CHUNK_BYTES_MAX of its zeros.  Cutting them off would give equal contents
 * another manifest than earlier releases do, and the merge would take them for different.  So they
 * stay, compressed, and are only reported as holes: by lseek(2), and in the manifest's count of
 * holes, which no comparison of contents includes.
 *
 * A hole in a chunk is a run of zeros that begins and ends at a page of the file or at an end of
 * the chunk.  Between two ranges of data in one chunk, it has at least 32 KiB, so that a copy does
 * not take several requests for each page.
 */
#ifndef PEERFS_HOLES_H
#define PEERFS_HOLES_H

#include "replica/node.h"
#include "store/reader.h"

struct holes_chunk {
	struct bytes plain;
	uint64_t off; /* in the file */
};

/* Return the first hole of a chunk that ends after the file offset from.  Its length is 0 if there
 * is none. */
struct span holes_find(const struct holes_chunk *chunk, uint64_t from);

/* The holes of a version that is being ingested.  It begins zeroed, and gets the entries in order.
 */
struct holes_tally {
	uint64_t new_chunks, in_new_chunks;
	uint64_t reused_chunk_bytes, reused_hole_bytes; /* of the entries from the base */
	uint64_t reused_end; /* of the last one */
	struct wr replaced; /* struct span: the other ranges before that */
};

void holes_add_new(struct holes_tally *tally, const struct holes_chunk *chunk);
void holes_add_reused(struct holes_tally *tally, const struct entry *entry, uint64_t off);
void holes_fini(struct holes_tally *tally);

struct holes_base { /* the way to the base version of the draft */
	struct node *node;
	struct reader *reader;
	uint64_t work;
	void *arg;
	void (*lock)(void *arg); /* the node's */
	void (*unlock)(void *arg);
};

/*
 * Add the holes inside chunks to root->holes, which must be the sum of the hole entries.  In doubt,
 * bytes count as data.  This reads the local chunks of the base that the version has replaced, so
 * call it without the lock.
 */
void holes_complete(struct holes_tally *tally, const struct holes_base *base,
		    struct manifest *root);

#endif
