/* SPDX-License-Identifier: MIT */
/*
 * remote.h - what the modules for packs in a bucket share
 *
 * Call the functions of this directory without the folder lock, unless stated otherwise.  Those
 * that make requests can fail with the errors of bucket/objects.h, and with ERR_BUSY if this store
 * has lost its claim on the prefix.
 */
#ifndef REMOTE_H
#define REMOTE_H

#include "bucket/objects.h"
#include "store/rewrite.h"
#include <pthread.h>

#define REMOTE_PREFIX "packs/"
#define REMOTE_REQUEST_MS 30000 /* for a request with few bytes */

struct remote { /* all parts are borrowed */
	struct rewrite_folder folder;
	struct objects *objects;
	const char *store; /* its path, for messages */
	atomic_bool stopping;
	/* Otherwise an inspection could report old bytes after a later one has seen new ones. */
	pthread_mutex_t inspecting;
	/* These get folder.arg.  Check the claim with one request. */
	enum err (*check_claim)(void *arg);
	/* Decrypt a manifest node.  *plain stays NULL on a device without keys. */
	enum err (*open_node)(void *arg, struct bytes sealed, uint8_t **plain, size_t *len);
};

static inline struct packs *remote_packs(const struct remote *r)
{
	return files_packs(r->folder.files);
}

static inline struct offload *remote_offload(const struct remote *r)
{
	return packs_offload(remote_packs(r));
}

static inline struct usage *remote_usage(const struct remote *r)
{
	return packs_usage(remote_packs(r));
}

struct remote_name {
	char text[OBJECTS_NAME_MAX];
};
struct remote_name remote_name(const struct pack_id *id);
bool remote_parse_name(const char *name, struct pack_id *ret);

/* Return a timeout that lets so many bytes pass a slow link. */
uint32_t remote_timeout_ms(uint64_t bytes);

/* Read a range of an object.  ERR_DAMAGED: the object is missing or too short. */
enum err remote_get(struct remote *r, const struct pack_id *id, const struct objects_range *range,
		    uint32_t timeout_ms) MUST_USE;

/* Part of a pack in memory. */
struct remote_span {
	uint8_t *bytes;
	uint32_t offset, len; /* in the pack */
};

/* Verify the entries [first, end) of a table, which must lie in the span.  The header of a bad
 * block is cleared.  Returns the number of bad blocks. */
uint32_t remote_verify(const struct pack_table *t, uint32_t first, uint32_t end,
		       const struct remote_span *span);

/* Return whether a verified span has a good block whose header is at offset. */
bool remote_span_has(const struct remote_span *span, uint32_t offset, size_t len);

/* Return the block that an entry of pack no describes. */
struct pack_piece remote_piece(uint32_t no, const struct pack_table_entry *entry);

struct remote_row {
	struct pack_piece block; /* first, for packs_compare() */
	uint8_t kind;
};
/* Fill an empty buffer with the index rows of a pack, in the order of their addresses.  This reads
 * the whole index. */
enum err remote_list_rows(struct remote *r, uint32_t no, struct wr *ret) MUST_USE;

/* Tell the replica that a block is damaged.  ERR_NOENT: it does not use that copy. */
enum err remote_report_damage(struct remote *r, const struct pack_piece *block) MUST_USE;

/* Tell the replica that a block is stored.  Only a manifest node needs its sealed bytes. */
enum err remote_report_block(struct remote *r, const struct pack_piece *block, uint8_t kind,
			     struct bytes sealed) MUST_USE;

/* Make a table file, using the reserve if the disk is full. */
enum err remote_prepare(struct remote *r, const struct pack_table *t) MUST_USE;

/* Return true if the index knows all blocks of a pack, so that it may be rewritten. */
bool remote_is_indexed(struct remote *r, uint32_t no);

#endif
