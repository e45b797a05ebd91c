// SPDX-License-Identifier: MIT
/*
 * node_single.c - see node_single.h
 *
 * The state is one position: a file, and an offset in it.  A search stops where a chunk is missing,
 * so that one look at that position repeats the proof.
 *
 * I1  A file that will soon have a second copy by itself is no proof.
 */
#include "replica/parts/keeping/node_single.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/retention/working_set.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/notes.h"

#define SLICE_CHUNKS 16 /* at one position */
#define STEP_SLICES 64
#define FILE_SLICES_MAX (1u << 22) /* a member can make a file of more chunks than exist */

/* Return true if another device has changed a file since its last use, and it is refreshed here. */
static bool awaits_refresh(struct node *n, struct inode_id file, const struct view_attr *attr)
{
	int64_t used_ms;

	if (notes_used(n->kv, file, &used_ms) || attr->ctime_ns / 1000000 <= used_ms)
		return false;
	if (log_is_own(n->log, attr->version.inc, &n->config.device.pub))
		return false;
	return working_set_contains(n->working_set, file);
}

/* Look at one slice.  Returns ERR_OK if it proves a single copy, ERR_AGAIN with the offset of the
 * next slice in *ret_next, ERR_NOENT if the file has nothing more to show, or another error. */
static enum err examine(struct node *n, const struct node_single *at, uint64_t *ret_next)
{
	struct mapping_count count = {.off = at->off, .here = at->off};
	struct view_attr attr;
	struct manifest root;

	if (keepers_copies(n->keepers, at->file, KEEPERS_LIVING) != 1) /* none yet: I1 */
		return ERR_NOENT;
	if (view_stat(n->view, at->file, &attr) || attr.type != TYPE_FILE || !attr.nlink)
		return ERR_NOENT;
	if (manifest_decode(attr.content, &root))
		return ERR_NOENT;
	const enum err e = mapping_count(n->kv, &root, SLICE_CHUNKS, &count);

	if (e && e != ERR_AGAIN)
		return e == ERR_DAMAGED ? ERR_NOENT : e;
	if (count.here < MIN(count.off, root.size))
		return awaits_refresh(n, at->file, &attr) ? ERR_NOENT : ERR_OK; /* I1 */
	*ret_next = count.off;
	return e ? ERR_AGAIN : ERR_NOENT;
}

bool node_single_is_known(struct node *n)
{
	const struct node_single *at = &n->cache->single;
	uint64_t next;

	return !inode_none(at->file) && examine(n, at, &next) == ERR_OK;
}

void node_single_suggest(struct node *n, struct inode_id file)
{
	const struct node_single candidate = {.file = file};
	uint64_t next;

	if (examine(n, &candidate, &next) == ERR_OK)
		n->cache->single = candidate;
}

void node_single_begin(struct node *n)
{
	n->cache->single = (struct node_single){0};
}

enum err node_single_search(struct node *n)
{
	struct node_single *at = &n->cache->single;
	const uint64_t reads_until = kv_disk_reads(n->kv) + KV_STEP_READS;

	for (uint32_t k = 0; k < STEP_SLICES && kv_disk_reads(n->kv) < reads_until; k++) {
		uint64_t next = 0;
		enum err e = inode_none(at->file) ? ERR_NOENT : examine(n, at, &next);

		if (e != ERR_AGAIN && e != ERR_NOENT)
			return e;
		at->off = next;
		if (e == ERR_AGAIN && ++at->slices < FILE_SLICES_MAX)
			continue;
		at->off = at->slices = 0;
		e = holding_next(n->view, &at->file);
		if (e)
			return e;
	}
	return ERR_AGAIN;
}
