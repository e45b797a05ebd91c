// SPDX-License-Identifier: MIT
/*
 * node_awaited.c - bring back the versions that a restore replaced unread
 *
 * A mark (tree/merge/unread.h) is only a hash, so this part searches the history for the marked
 * versions: at a start, after a rebuild, and when marks arrive.  It then makes a pass over them,
 * and another one whenever a session begins.  A pass saves each version whose blocks are all here.
 *
 * Two devices also ask their peers for missing blocks.  The author may lack those that its version
 * shares with an earlier one.  The restoring device acts for an author that cannot save the version
 * itself, because it has returned as a reader or runs an older release.
 *
 * Nothing is stored, because retention/lifetime.c keeps these versions in the history.  A device
 * that loads a checkpoint never applies the restore; rescue/unseen.c finds its versions instead.
 *
 * I1  a version is saved only if it is complete here, so no unreadable file enters the folder
 * I2  devices that save a version at once choose the same name, so the tree shows one copy
 */
#include "replica/parts/load/node_awaited.h"
#include "base/duration.h"
#include "base/map.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/load/node_rescue.h"
#include "replica/parts/load/version_fetch.h"
#include "replica/rescue/awaited.h"
#include "replica/tree/merge/saved_edits.h"
#include "replica/tree/query/ancestor.h"

#define DELAY_USEC (5 * SECOND_USEC) /* for bundles to arrive, and for the author to act first */
#define STEP_ROWS 512

struct node_awaited {
	struct map *found; /* dot -> encoded struct rescue_entry */
	bool is_urgent; /* this device wrote one of them, so passes start early */
	bool needs_search, is_searching;
	struct awaited_search search;
	uint64_t pass_usec; /* the latest start of the next pass, or UINT64_MAX */
	bool is_passing;
	uint8_t passed[INODE_ID_LEN]; /* the key of the last version that the pass has finished */
	struct version_fetch fetch;
	uint64_t copies; /* that the pass has written */
	uint64_t due_usec;
};

static bool init(struct node *n)
{
	struct node_awaited *a = n->awaited;

	a->pass_usec = a->due_usec = UINT64_MAX;
	a->found = map_new();
	return a->found != NULL;
}

static void fini(struct node *n)
{
	map_free(n->awaited->found);
}

static bool is_own(const struct node *n, uint64_t writer)
{
	return log_is_own(n->log, writer, &n->config.device.pub);
}

static void request_pass(struct node *n)
{
	struct node_awaited *a = n->awaited;

	if (map_count(a->found))
		a->pass_usec = MIN(a->pass_usec, n->step.now + DELAY_USEC);
}

/* ---- the search ---- */

void node_awaited_note(struct node *n, const struct record *r)
{
	n->awaited->needs_search |= r->kind == REC_SAVED;
}

/* Most folders have no marks at all, and are never searched. */
static enum err request_search(struct node *n)
{
	struct saved_edits_mark any;

	n->view->bad = ERR_OK;
	n->awaited->needs_search |= saved_edits_next(n->view, NULL, &any);
	return n->view->bad;
}

static enum err add_found(struct node *n, struct dot version, struct bytes entry)
{
	struct node_awaited *a = n->awaited;
	uint8_t buffer[INODE_ID_LEN];
	const struct bytes key = ids_key(buffer, (struct inode_id){version.inc, version.op});
	struct bytes known;

	if (map_get(a->found, key, &known)) /* its path may have expired since */
		return ERR_OK;
	const enum err e = map_put(a->found, key, entry);

	a->is_urgent |= is_own(n, version.inc);
	a->fetch = (struct version_fetch){0}; /* the pass may continue with the new entry */
	request_pass(n);
	return e;
}

static enum err search(struct node *n)
{
	struct node_awaited *a = n->awaited;
	enum err e = ERR_OK;

	if (!a->is_searching) {
		a->search = (struct awaited_search){0};
		a->needs_search = false;
	}
	for (uint32_t k = 0; k < STEP_ROWS && !e; k++) {
		auto_wr entry = {0};
		struct dot version;

		e = awaited_search_step(n->view, &a->search, &version, &entry);
		if (!e && entry.len)
			e = add_found(n, version, wr_view(&entry));
	}
	a->is_searching = !e;
	return e == ERR_NOENT ? ERR_OK : e;
}

/* ---- the pass ---- */

/* Save a version, unless it is no longer awaited.  The errors are those of version_fetch_step(). */
static enum err save(struct node *n, struct bytes encoded)
{
	struct version_fetch *fetch = &n->awaited->fetch;
	struct rescue_entry entry;
	struct manifest manifest;
	auto_past version = {0};
	enum err e = rescue_entry_decode(encoded, &entry);

	if (e)
		return e;
	n->view->bad = ERR_OK;
	if (!awaited_has_entry(n->view, &entry)) /* another device has saved it */
		return n->view->bad;
	if (!ancestor_version(n->view, entry.self.inode, entry.dot, &version)) /* it was erased */
		return n->view->bad;
	if (manifest_decode(entry.content, &manifest))
		return ERR_OK;
	const bool is_author = is_own(n, entry.dot.inc);
	const bool has_restored = is_own(n, version.by);
	const bool may_fetch = is_author || has_restored;

	fetch->is_local = !may_fetch || !fetch_peers(n->fetch);
	e = version_fetch_step(n, fetch, &manifest); /* I1 */
	return e ? e : node_rescue_write(n, &entry, &n->awaited->copies);
}

static enum err pass(struct node *n)
{
	struct node_awaited *a = n->awaited;
	struct bytes key, entry;

	if (!a->is_passing) {
		memset(a->passed, 0, sizeof(a->passed));
		a->pass_usec = UINT64_MAX;
		a->fetch = (struct version_fetch){0};
		a->is_passing = true;
		return ERR_OK; /* only the next tick has journal space */
	}
	a->is_passing = map_next(a->found, BYTES_OF(a->passed), true, &key, &entry);
	if (!a->is_passing) {
		node_rescue_report(n, &a->copies);
		return ERR_OK;
	}
	const enum err e = save(n, entry);

	if (e == ERR_AGAIN)
		return ERR_OK;
	assert(key.len == sizeof(a->passed));
	memcpy(a->passed, key.at, key.len);
	a->fetch = (struct version_fetch){0};
	if (!e)
		(void)map_del(a->found, BYTES_OF(a->passed));
	return e == ERR_UNREACHABLE ? ERR_OK : e;
}

/* ---- the schedule ---- */

static uint64_t next_due_usec(struct node *n)
{
	const struct node_awaited *a = n->awaited;
	const bool searches = a->needs_search || a->is_searching;

	if (!searches && !a->is_passing && a->pass_usec == UINT64_MAX)
		return UINT64_MAX;
	if (node_trust_waits(n, &node_awaited_part))
		return UINT64_MAX;
	if (searches)
		return 0;
	if (!node_may_write(n))
		return UINT64_MAX;
	if (!fetch_peers(n->fetch)) /* A running pass has no block to wait for. */
		return a->is_passing ? 0 : a->pass_usec;
	if (a->is_passing)
		return version_fetch_is_ready(n, &a->fetch) ? 0 : UINT64_MAX;
	if (a->is_urgent && node_rescue_has_caught_up(n))
		return 0;
	return a->pass_usec;
}

static enum err tick(struct node *n)
{
	const struct node_awaited *a = n->awaited;

	if (a->due_usec > n->now || next_due_usec(n) > n->now) /* the room depends on the first */
		return ERR_OK;
	return a->needs_search || a->is_searching ? search(n) : pass(n);
}

/* Postpone the pass, so that the other parts get their ticks. */
static enum err full_tick(struct node *n)
{
	struct node_awaited *a = n->awaited;

	if (a->is_passing)
		a->pass_usec = n->now + DELAY_USEC;
	a->is_passing = a->is_urgent = false;
	return ERR_OK;
}

static enum err end_step(struct node *n, const struct event *ev)
{
	if (ev->kind == EV_RESTORE && ev->restore.what.keeps_current)
		n->awaited->needs_search = true;
	if (ev->kind == EV_UP)
		request_pass(n);
	n->awaited->due_usec = next_due_usec(n);
	return ERR_OK;
}

static uint64_t deadline(const struct node *n)
{
	return n->awaited->due_usec;
}

static size_t room(const struct node *n)
{
	return n->awaited->is_passing && n->awaited->due_usec == 0 ? NODE_RESCUE_ROOM : 0;
}

const struct part node_awaited_part = {
	PART_STATE(awaited),
	.waits_for = DOUBT_STARTING | DOUBT_UNSETTLED | DOUBT_DRAFTS_UNCUT | DOUBT_BEHIND |
		     DOUBT_LOAD_UNSAVED,
	.needs_io = true,
	.init = init,
	.fini = fini,
	.start = request_search,
	.rebuilt = request_search,
	.end_step = end_step,
	.deadline = deadline,
	.room = room,
	.tick = tick,
	.full_tick = full_tick,
};
