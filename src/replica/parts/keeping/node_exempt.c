// SPDX-License-Identifier: MIT
/*
 * node_exempt.c - the files that the default limit of the cache neither evicts nor counts
 *
 * Nobody has asked for that limit, so it must not take what the user relies on: a file that was
 * fetched for a journey, or the second copy of this device's own work.
 *
 * An own file that was evicted, and that a program has read back, is cached like any other.
 * Otherwise browsing an import that is larger than the disk would fill the disk again.
 *
 * The facts are notes in the index.  Without them, an own file is exempt and a fetched one is not.
 */
#include "replica/parts/keeping/node_exempt.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/cells.h"
#include "replica/tree/notes.h"

#define FETCH_LASTS_MS DAY_MS

static struct notes_use use_of(struct node *n, struct inode_id file)
{
	struct notes_use use = {0};

	(void)!notes_use(n->kv, file, &use);
	return use;
}

/* Return when a file's fetch stops counting, or 0 if it does not count. */
static int64_t fetch_end_ms(struct node *n, struct inode_id file)
{
	const int64_t fetched_ms = use_of(n, file).fetched_ms;

	if (!fetched_ms || fetched_ms <= n->step.wall_ms - FETCH_LASTS_MS)
		return 0;
	if (fetched_ms >= n->step.wall_ms + FETCH_LASTS_MS) /* The clock was wrong then. */
		return 0;
	return fetched_ms + FETCH_LASTS_MS;
}

bool node_exempt_is_fetched(struct node *n, struct inode_id file)
{
	return fetch_end_ms(n, file) != 0;
}

/* Return true if this device has created a file, or has written one of its current versions. */
static bool is_own(struct node *n, const struct inode_row *file)
{
	const struct device_id *self = &n->config.device.pub;

	for (uint32_t k = 0; k < file->heads_count; k++)
		if (log_is_own(n->log, file->heads[k].o.dot.inc, self))
			return true;
	return log_is_own(n->log, file->id.inc, self);
}

bool node_exempt_is_original(struct node *n, struct inode_id file)
{
	auto_inode row = {0};

	if (!cells_inode(n->view, file, &row) || row.type != TYPE_FILE || !is_own(n, &row))
		return false;
	if (row.heads_count == 1 && !dot_compare(row.heads[0].o.dot, use_of(n, file).read_back))
		return false;
	return keepers_copies(n->keepers, file, KEEPERS_LIVING) < 2;
}

static void await_end(struct node_exempt *x, int64_t end_ms)
{
	if (!x->first_end_ms || end_ms < x->first_end_ms)
		x->first_end_ms = end_ms;
}

bool node_exempt_applies(struct node *n, struct inode_id file)
{
	struct node_exempt *x = &n->cache->exempt;
	const int64_t end_ms = fetch_end_ms(n, file);

	if (end_ms) {
		await_end(x, end_ms);
		return true;
	}
	if (!node_exempt_is_original(n, file))
		return false;
	x->has_originals = true;
	return true;
}

bool node_exempt_has_lapsed(struct node *n, const struct event *ev)
{
	struct node_exempt *x = &n->cache->exempt;

	if (x->first_end_ms && x->first_end_ms <= n->step.wall_ms) {
		x->first_end_ms = 0;
		return true;
	}
	if (!x->has_originals || ev->kind != EV_ACK)
		return false;
	if (keepers_in_state(n->keepers, KEEPERS_REACHABLE) < 2)
		return false;
	x->has_originals = false; /* A second keeper may have promised them. */
	return true;
}

enum err node_exempt_note_fetch(struct node *n, struct inode_id file)
{
	const struct notes_use use = {.used_ms = n->step.wall_ms, .fetched_ms = n->step.wall_ms};

	await_end(&n->cache->exempt, use.fetched_ms + FETCH_LASTS_MS);
	return notes_set_use(n->kv, file, &use);
}

/* Return true if a file is own work whose first chunk is not here, and set *ret_version. */
static bool is_evicted_original(struct node *n, struct inode_id file, struct dot *ret_version)
{
	struct mapping_count first = {0};
	auto_inode row = {0};
	struct manifest root;

	if (!cells_inode(n->view, file, &row) || row.heads_count != 1 || !is_own(n, &row))
		return false;
	if (manifest_decode(row.heads[0].content, &root))
		return false;
	const enum err e = mapping_count(n->kv, &root, 1, &first);

	*ret_version = row.heads[0].o.dot;
	return (!e || e == ERR_AGAIN) && first.off && !first.here;
}

enum err node_exempt_note_use(struct node *n, struct inode_id file)
{
	struct notes_use use = use_of(n, file);
	struct dot version;

	use.used_ms = n->step.wall_ms;
	if (is_evicted_original(n, file, &version))
		use.read_back = version;
	return notes_set_use(n->kv, file, &use);
}
