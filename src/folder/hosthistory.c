// SPDX-License-Identifier: MIT
/*
 * hosthistory.c - the instants for which a folder's history is complete: see hosthistory.h
 *
 * The start of the history is a note in the index.  If the index is deleted, the journal brings
 * back the rows of all names and versions, except those that were gone when the logs were
 * truncated.  It also brings back the start as of that truncation.  A device that has loaded a
 * checkpoint also lacks the history that no member has sent it.
 */
#include "folder/hosthistory.h"
#include "base/treewalk.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "folder/host_impl.h"
#include "os/clock.h"
#include "replica/parts/fs/node_absent.h"
#include "replica/parts/time/node_clock.h"
#include "replica/retention/history_gap.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/notes.h"
#include "replica/tree/query/holding.h"
#include "replica/tree/view/thin.h"
#include "replica/tree/yield.h"

/* ---- expiry ---- */

/* Read the note, and move its start to the present retention limit.  The caller holds the lock. */
static struct notes_history read_note(struct host *h)
{
	const int64_t now_ms = clock_wall_ms() + (h->dead ? 0 : node_clock_correction_ms(h->node));
	struct notes_history note = {.keep_ms = h->policy.keep_ms};

	(void)!notes_history(index_kv(h->index), &note);
	if (note.start_ms > now_ms + HISTORY_AHEAD_MS) /* the clock was wrong */
		note.start_ms = 0;
	if (note.keep_ms)
		note.start_ms = MAX(note.start_ms, now_ms - note.keep_ms);
	return note;
}

int64_t hosthistory_start_ms(struct host *h)
{
	struct history_gap gap = {.start_ms = 0};

	host_lock(h);
	const int64_t start_ms = read_note(h).start_ms;

	(void)!history_gap_get(index_kv(h->index), &gap); /* the index reports its own failures */
	host_unlock(h);
	return MAX(start_ms, gap.start_ms);
}

void hosthistory_note_erased(struct host *h, int64_t before_ms)
{
	host_lock(h);
	struct notes_history note = read_note(h);

	note.start_ms = MAX(note.start_ms, before_ms);
	(void)!notes_set_history(index_kv(h->index),
				 &note); /* the index reports its own failures */
	host_unlock(h);
}

void hosthistory_note_retention(struct host *h, int64_t keep_ms)
{
	struct notes_history note = {0};

	host_lock(h);
	(void)!notes_history(index_kv(h->index), &note);
	if (note.keep_ms != keep_ms) {
		note = read_note(h);
		note.keep_ms = keep_ms;
		(void)!notes_set_history(index_kv(h->index), &note);
	}
	host_unlock(h);
}

/* ---- searches of the replica ---- */

#define TURN_ROWS 16 /* between two yields */
#define COUNTED_MAX 65536 /* chunks of one version; the rest is estimated from them */

/* This belongs to the thread, because the steps that run during a yield pass yield points too. */
static thread_local struct reader {
	struct host *host; /* NULL: this thread does not yield */
	uint32_t rows; /* read since the last yield */
} reader;

static void on_yield_point(void *host, uint32_t rows)
{
	if (reader.host != host)
		return;
	reader.rows += rows;
	if (reader.rows < TURN_ROWS)
		return;
	reader.rows = 0;
	host_yield(host);
}

void hosthistory_set_yielding(struct host *h, bool is_yielding)
{
	assert(!reader.host || (reader.host == h && !is_yielding));
	reader = (struct reader){.host = is_yielding ? h : NULL};
	yield_set_hook(node_view(host_node(h)), on_yield_point, h);
}

void hosthistory_lock(struct host *h)
{
	host_lock(h);
	hosthistory_set_yielding(h, true);
}

void hosthistory_unlock(struct host *h)
{
	hosthistory_set_yielding(h, false);
	host_unlock(h);
}

enum err hosthistory_count_local(struct host *h, struct bytes manifest, uint64_t *ret)
{
	const uint64_t size = manifest_size(manifest);
	struct mapping_count count = {0};
	enum err e;

	do {
		host_yield(h);
		e = node_count_local(host_node(h), manifest, &count);
	} while (e == ERR_AGAIN && count.chunks < COUNTED_MAX);
	if (e != ERR_AGAIN) {
		*ret = count.here;
		return e;
	}
	*ret = count.here >= count.off ? size : size / count.off * count.here;
	return ERR_OK;
}

static void yield(void *host)
{
	host_yield(host);
}

struct plan_context hosthistory_context(struct host *h)
{
	return (struct plan_context){.node = h->node, .yield = yield, .arg = h};
}

enum err hosthistory_find_gap(struct host *h, const struct past_dir *dir, uint64_t moment)
{
	const struct plan_context cx = hosthistory_context(h);

	hosthistory_lock(h);
	const enum err e = thinned_time_find_gap(&cx, dir, moment);

	hosthistory_unlock(h);
	return e;
}

/* ---- the newest state that is stored here ---- */

#define STORED_NAMES_MAX 500000 /* in all walks of a search */

struct stored_search {
	struct host *host;
	uint64_t moment; /* PAST_LATEST until an unreadable file is found */
	uint64_t names, files;
};

/* Look at the next name of a directory.  If its version is missing, move to an earlier moment. */
static enum err stored_next(void *arg, struct treewalk *walk, void *dir)
{
	struct stored_search *s = arg;
	struct past_version version = {0};
	struct past_entry entry;

	host_yield(s->host);
	struct node *n = host_node(s->host);
	const enum err e =
		past_step(node_view(n), dir, treewalk_position(walk), s->moment, &entry, NULL);

	if (e || ++s->names > STORED_NAMES_MAX)
		return e ? e : ERR_TOOBIG;
	treewalk_advance(walk, past_name(&entry));
	if (entry.type == TYPE_DIR)
		(void)treewalk_enter(walk, &entry.dir);
	if (entry.type != TYPE_FILE ||
	    (s->moment == PAST_LATEST && !node_absent_is_unreadable(n, entry.inode)))
		return ERR_OK;
	if (past_is_thinned(node_view(n), entry.inode, s->moment)) {
		s->moment = hlc_last_of_ms(thin_round_down(hlc_ms(s->moment) - 1, HOUR_MS));
		return ERR_OK;
	}
	const enum err found = past_version(node_view(n), entry.inode, s->moment, &version);

	if (found) /* those two mean that it had no version yet */
		return found == ERR_NOENT || found == ERR_NODATA ? ERR_OK : found;
	s->files++;
	if (!node_absent_is_stored(n, past_bytes(&version)))
		s->moment = hlc_last_of_ms(
			node_absent_state_before(n, version.dot, version.written_ms));
	past_version_fini(&version);
	return ERR_OK;
}

bool hosthistory_find_stored(struct host *h, struct inode_id dir, int64_t *ret_ms)
{
	const int64_t start_ms = hosthistory_start_ms(h);
	struct stored_search s = {.host = h, .moment = PAST_LATEST};
	struct past_dir top = {0};
	struct treewalk walk;
	enum err e = treewalk_init(&walk, sizeof(top), PLAN_DEPTH_MAX);

	if (e)
		return false;
	hosthistory_lock(h);
	while (top.count < PAST_PARTS_MAX &&
	       holding_part(node_view(host_node(h)), dir, top.count, &top.at[top.count]))
		top.count++;
	for (uint64_t walked = 0; !e && walked != s.moment;) {
		walked = s.moment;
		s.files = 0;
		(void)treewalk_enter(&walk, &top);
		e = treewalk_run(&walk, &(struct treewalk_visitor){.arg = &s, .next = stored_next});
	}
	hosthistory_unlock(h);
	treewalk_free(&walk);
	*ret_ms = hlc_ms(s.moment);
	return !e && s.files && s.moment != PAST_LATEST && *ret_ms >= start_ms;
}
