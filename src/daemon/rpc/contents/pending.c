// SPDX-License-Identifier: MIT
/*
 * pending.c - see pending.h
 *
 * These are only facts.  The command adds the problems, and decides (cli/status/readiness.c).
 */
#include "daemon/rpc/contents/pending.h"
#include "base/room.h"
#include "daemon/rpc/cancel.h"
#include "daemon/rpc/contents/deposit.h"
#include "daemon/rpc/tell.h"
#include "folder/hostrebuild.h"
#include "folder/jobs/hostcensus.h"
#include "folder/tour.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/watchers.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/keeping/node_missing.h"
#include <stdlib.h>

#define PINNED_NAMED 4

/* ---- facts ---- */

/* From the most to the least helpful. */
enum receiver_state { KEEPER, HELPER, FULL, FAILING, ABSENT, NO_RECEIVER };

static enum receiver_state state_of(const struct node_member *m, bool keeps_uploads,
				    const struct unsent *u)
{
	if (m->self)
		return NO_RECEIVER;
	if (m->is_distrusted) /* Its copies do not count. */
		return NO_RECEIVER;
	if (!keeps_uploads && m->role != ROLE_HELPER) /* It would not fetch the files. */
		return NO_RECEIVER;
	if (!m->connected && !(keeps_uploads && m->relayed))
		return ABSENT;
	if (m->store >= STORE_BUCKET_FAILS)
		return FAILING;
	if (m->is_full || (!keeps_uploads && m->peer == u->full_session))
		return FULL;
	return keeps_uploads ? KEEPER : HELPER;
}

/* Describe the device that is most likely to take the uploads. */
static json_t *receiver_json(struct node *n, const struct unsent *u, const struct unsent_report *r,
			     const struct node_member *members, uint32_t count)
{
	static const char *const names[] = {
		[KEEPER] = "keeper",   [HELPER] = "helper", [FULL] = "full",
		[FAILING] = "failing", [ABSENT] = "absent", [NO_RECEIVER] = "none"};
	enum receiver_state best = NO_RECEIVER;
	const char *name = "";

	for (const struct node_member *m = members; m < members + count; m++) {
		const enum receiver_state state =
			state_of(m, unsent_is_receiver(r, n, &m->device), u);

		if (state < best) {
			best = state;
			name = m->name;
		}
	}
	return json_pack("{s:s, s:o}", "state", names[best], "name", tell_text(name));
}

/* Return a file's path below the folder, or NULL if it has none. */
static json_t *path_json(struct node *n, struct inode_id file)
{
	char path[PATHS_ENTRY_MAX];

	if (view_path(node_view(n), file, path, sizeof(path)))
		return NULL;
	return tell_text(path + (path[0] == '/'));
}

static json_t *missing_json(struct node *n)
{
	const struct node_missing m = node_missing_get(n);
	struct inode_id files[PINNED_NAMED];
	const uint32_t count = node_missing_list_pinned(n, files, PINNED_NAMED);
	json_t *o = json_object(), *paths = json_array();

	for (uint32_t i = 0; i < count; i++)
		(void)json_array_append_new(paths, path_json(n, files[i]));
	field_set_number(o, "requested", m.requested);
	field_set_number(o, "unavailable", m.unavailable);
	field_set_number(o, "postponed", m.postponed);
	field_set_flag(o, "searching", m.is_searching);
	field_set_flag(o, "no_space", m.lacks_space);
	field_set(o, "pinned_paths", paths);
	return o;
}

json_t *pending_json(struct host *h, const struct node_member *members, uint32_t count)
{
	json_t *o = json_object();
	struct inode_id database;

	host_lock(h);
	struct node *n = host_node(h);
	struct census *census = hostcensus_of(h);
	const struct unsent_report r =
		unsent_report(&census->unsent, n, census_unsent(census), clock_usec());

	field_set_flag(o, "changes", r.has_changes);
	field_set_number(o, "files", r.uploads.files.files);
	field_set_number(o, "bytes", r.uploads.files.bytes);
	field_set_number(o, "unassigned", r.uploads.unassigned);
	field_set_flag(o, "counted", r.is_counted);
	field_set_flag(o, "idle", r.is_idle);
	field_set(o, "receiver", receiver_json(n, &census->unsent, &r, members, count));
	if (!inode_none(r.open_file)) {
		json_t *path = path_json(n, r.open_file);

		field_set(o, "open_file", path ? path : json_string(""));
	}
	field_set_flag(o, "stuck_database", node_stuck_database(n, &database));
	field_set_flag(o, "loading", node_checkpoint_is_behind(n) || !hostrebuild_is_over(h));
	field_set(o, "missing", missing_json(n));
	host_unlock(h);
	return o;
}

/* ---- flushing ---- */

void pending_flush(struct host *h, uint64_t since_usec)
{
	host_lock(h);
	const bool needs_cut =
		unsent_flush_request(&hostcensus_of(h)->unsent, since_usec, clock_usec());

	host_unlock(h);
	if (needs_cut)
		(void)host_settle(h, 0);
}

bool pending_is_flushed(struct host *h, uint64_t since_usec)
{
	host_lock(h);
	struct census *census = hostcensus_of(h);
	const bool is_done = unsent_flush_is_done(&census->unsent, host_node(h),
						  census_unsent(census), since_usec);

	host_unlock(h);
	return is_done;
}

/* ---- scanning ---- */

struct walk_state {
	struct daemon *daemon;
	struct folder *folder;
	const struct unsent *unsent;
	struct deposit_file *files;
	uint32_t count, room;
	bool is_incomplete;
};

static void on_entry(void *state, const struct tour_item *item)
{
	struct walk_state *w = state;
	struct host *h = w->folder->host;
	struct host_residency here;

	w->is_incomplete |= cancel_is_due(w->daemon, w->folder);
	if (item->a.type != TYPE_FILE)
		return;
	host_lock(h);
	const bool is_unsent =
		unsent_needs_upload(w->unsent, host_node(h), item->inode, item->file);

	host_unlock(h);
	if (!is_unsent || (!host_residency(h, item->inode, 0, &here) && !here.local))
		return;
	struct deposit_file *files = room_for_one(w->files, w->count, &w->room, sizeof(*files));

	if (!files) {
		w->is_incomplete = true;
		return;
	}
	w->files = files;
	w->files[w->count++] = (struct deposit_file){
		.shown = item->inode, .file = item->file, .unconfirmed = 1, .ignores_draft = true};
}

static void on_skipped(void *state, const char *path)
{
	(void)state, (void)path; /* No program can have written a file at so long a path. */
}

void pending_scan(struct daemon *d, struct folder *f, const struct node_member *members,
		  uint32_t count)
{
	const uint64_t began = clock_usec();
	uint64_t skipped = 0;

	host_lock(f->host);
	struct unsent *unsent = &hostcensus_of(f->host)->unsent;
	struct unsent_scan scan = {.start = unsent_count_begin(unsent, host_node(f->host))};
	const bool is_due = unsent_scan_is_due(unsent, began);

	host_unlock(f->host);
	if (!is_due)
		return;
	struct walk_state w = {.daemon = d, .folder = f, .unsent = unsent};
	const struct tour_visitor visitor = {
		.arg = &w, .entry = on_entry, .skipped = on_skipped, .stop = &w.is_incomplete};

	scan.is_clean = !tour(f->host, &visitor, &skipped) && !w.is_incomplete;
	scan.walk_usec = clock_usec() - began;
	for (const struct node_member *m = members; m < members + count; m++) {
		if (m->role != ROLE_HELPER || !m->connected)
			continue;
		if (!deposit_confirm(f->host, m->peer, w.files, w.count))
			scan.full_session = m->peer;
	}
	for (uint32_t i = 0; i < w.count; i++)
		scan.is_clean &= !w.files[i].unconfirmed;
	free(w.files);
	host_lock(f->host);
	unsent_scan_end(&hostcensus_of(f->host)->unsent, host_node(f->host), &scan, clock_usec());
	host_unlock(f->host);
	watchers_signal();
}
