// SPDX-License-Identifier: MIT
/*
 * pending.c - see pending.h
 *
 * One walk finds the unsent files, both for a flush and for the method "uploads", which names them.
 * cli/status/show_ready.c reads the facts that this file reports, and has readiness.c judge them.
 */
#include "daemon/rpc/contents/pending.h"
#include "base/cleanup.h"
#include "base/room.h"
#include "daemon/rpc/cancel.h"
#include "daemon/rpc/contents/deposit.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "folder/hostrebuild.h"
#include "folder/jobs/hostcensus.h"
#include "folder/tour.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/watchers.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/copies/readiness.h"
#include "replica/parts/keeping/node_missing.h"
#include "replica/tree/merge/dirs.h"
#include "replica/tree/merge/recent.h"
#include <stdlib.h>

#define PINNED_NAMED 4
#define UPLOADS_NAMED 10
#define QUICK_WALK_USEC 500000 /* the limit of a walk after which nobody waits */
#define PAUSE_MS 100
#define REST_MS 5

/* ---- facts ---- */

static enum readiness_receiver state_of(const struct node_member *m, bool keeps_uploads,
					uint64_t full_session)
{
	if (m->self)
		return RECEIVER_NONE;
	if (m->is_distrusted) /* Its copies do not count. */
		return RECEIVER_NONE;
	if (!keeps_uploads && m->role != ROLE_HELPER) /* It would not fetch the files. */
		return RECEIVER_NONE;
	if (!m->connected && !(keeps_uploads && m->relayed))
		return RECEIVER_ABSENT;
	if (m->store >= STORE_BUCKET_FAILS)
		return RECEIVER_FAILING;
	if (m->is_full || (!keeps_uploads && m->peer == full_session))
		return RECEIVER_FULL;
	return keeps_uploads ? RECEIVER_KEEPER : RECEIVER_HELPER;
}

struct receiver {
	enum readiness_receiver state;
	const char *name;
};

/* Find the device that is most likely to take the uploads. */
static struct receiver best_receiver(struct node *n, uint64_t full_session,
				     const struct unsent_count *uploads,
				     const struct node_member *members, uint32_t count)
{
	struct receiver best = {RECEIVER_NONE, ""};

	for (const struct node_member *m = members; m < members + count; m++) {
		const enum readiness_receiver state =
			state_of(m, unsent_is_receiver(uploads, n, &m->device), full_session);

		if (state < best.state)
			best = (struct receiver){state, m->name};
	}
	return best;
}

static json_t *receiver_json(struct receiver r)
{
	return json_pack("{s:s, s:o}", "state", readiness_receiver_name(r.state), "name",
			 tell_text(r.name));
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
	field_set_number(o, "unconfirmed", r.uploads.references.unconfirmed);
	field_set_number(o, "denied", r.uploads.references.denied);
	field_set_flag(o, "confirming", r.is_confirming);
	field_set_number(o, "all_files", r.uploads.all.files);
	field_set_number(o, "all_bytes", r.uploads.all.bytes);
	field_set_flag(o, "counted", r.is_counted);
	field_set_flag(o, "idle", r.is_idle);
	field_set(o, "receiver",
		  receiver_json(best_receiver(n, census->unsent.full_session, &r.uploads, members,
					      count)));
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

/* ---- finding the unsent files ---- */

struct search {
	struct daemon *daemon;
	struct folder *folder;
	const struct node_member *members;
	uint32_t member_count;
	bool wants_changes; /* also list the files of unsent_has_change() */
	int64_t since_ms, until_ms; /* if set, list only the large files of that period */
	uint64_t deadline_usec;

	struct deposit_file *files;
	uint32_t count, room;
	struct unsent_count sum; /* of those files, including any that a helper has taken since */
	bool has_changes; /* one of them has a change that no member has */
	bool has_stopped, has_skipped;
};

static bool is_in_period(const struct search *s, const struct node_stat *st, bool has_upload)
{
	const int64_t ms = st->ctime_ns / 1000000;

	if (!s->until_ms)
		return true;
	if (ms < s->since_ms || ms > s->until_ms)
		return false;
	return has_upload || st->unsealed;
}

static void add_file(struct search *s, const struct deposit_file *file)
{
	struct deposit_file *files = room_for_one(s->files, s->count, &s->room, sizeof(*files));

	if (!files) {
		s->has_stopped = true;
		return;
	}
	s->files = files;
	s->files[s->count++] = *file;
}

static void examine(struct search *s, struct inode_id shown, struct inode_id file)
{
	struct host *h = s->folder->host;
	struct tally_file f = {.shown = shown, .file = file};
	struct host_residency here;
	struct node_stat st;

	host_lock(h);
	const struct unsent *unsent = &hostcensus_of(h)->unsent;

	f.verdict = verdict_of(host_node(h), &(struct verdict_scope){0},
			       (struct verdict_file){shown, file, true});
	const bool has_upload = unsent_find_upload(unsent, host_node(h), shown, file);
	const bool has_change = s->wants_changes && unsent_has_change(host_node(h), &f);
	const bool is_wanted = (has_upload || has_change) &&
			       !node_stat(host_node(h), shown, 0, &st) &&
			       is_in_period(s, &st, has_upload);

	host_unlock(h);
	if (!is_wanted)
		return;
	f.size = st.size;
	f.local = host_residency(h, shown, 0, &here) ? st.size : here.local;
	host_lock(h);
	const bool is_unsent = unsent_count_add(&s->sum, unsent, host_node(h), &f);

	host_unlock(h);
	if (!is_unsent)
		return;
	s->has_changes |= has_change;
	add_file(s, &(struct deposit_file){shown, file, st.size, st.mtime_ns, 1, !has_change});
}

static void on_entry(void *search, const struct tour_item *item)
{
	struct search *s = search;

	if (item->a.type == TYPE_FILE)
		examine(s, item->inode, item->file);
	s->has_stopped |= clock_usec() > s->deadline_usec || cancel_is_due(s->daemon, s->folder);
}

static void on_skipped(void *search, const char *path)
{
	struct search *s = search;

	(void)path;
	s->has_skipped = true;
}

/* List the unsent files at and below a path of the folder. */
static void find_files(struct search *s, const char *path)
{
	struct host *h = s->folder->host;
	uint64_t skipped = 0;
	struct shown top;

	hosthistory_lock(h);
	struct view *v = node_view(host_node(h));
	enum err e = tell_walk(v, path, &top);
	/* The tour knows a united directory by only one of its ids. */
	struct map *dirs =
		e || !s->until_ms || dirs_any_union(v) ? NULL : recent_dirs(v, s->since_ms);

	hosthistory_unlock(h);
	if (!e && top.type == TYPE_FILE)
		examine(s, top.id, top.file);
	if (!e && top.type == TYPE_DIR)
		e = tour(h,
			 &(struct tour_visitor){.arg = s,
						.entry = on_entry,
						.skipped = on_skipped,
						.below = top.id,
						.only = dirs,
						.stop = &s->has_stopped},
			 &skipped);
	map_free(dirs);
	s->has_skipped |= e != ERR_OK;
}

static bool is_whole(const struct search *s)
{
	return !s->has_stopped && !s->has_skipped;
}

/* Ask the connected helpers to hold the files, and drop from the list those that one holds. Returns
 * the session of a helper that has no space, or 0. */
static uint64_t ask_helpers(struct search *s)
{
	uint64_t full_session = 0;
	uint32_t left = 0;

	for (const struct node_member *m = s->members; m < s->members + s->member_count; m++) {
		if (m->role != ROLE_HELPER || !m->connected)
			continue;
		if (!deposit_confirm(s->folder->host, m->peer, s->files, s->count))
			full_session = m->peer;
	}
	for (uint32_t i = 0; i < s->count; i++)
		if (s->files[i].unconfirmed)
			s->files[left++] = s->files[i];
	s->count = left;
	return full_session;
}

void pending_scan(struct daemon *d, struct folder *f, const struct node_member *members,
		  uint32_t count)
{
	const uint64_t began = clock_usec();

	host_lock(f->host);
	struct unsent *unsent = &hostcensus_of(f->host)->unsent;
	struct unsent_scan scan = {.start = unsent_count_begin(unsent, host_node(f->host))};
	const bool is_due = unsent_scan_is_due(unsent, began);

	host_unlock(f->host);
	if (!is_due)
		return;
	struct search s = {.daemon = d,
			   .folder = f,
			   .members = members,
			   .member_count = count,
			   .deadline_usec = UINT64_MAX};

	find_files(&s, "");
	scan.walk_usec = clock_usec() - began;
	scan.full_session = ask_helpers(&s);
	scan.is_clean = is_whole(&s) && !s.count && !s.sum.references.unconfirmed;
	free(s.files);
	host_lock(f->host);
	unsent_scan_end(&hostcensus_of(f->host)->unsent, host_node(f->host), &scan, clock_usec());
	host_unlock(f->host);
	watchers_signal();
}

/* ---- the method "uploads" ---- */

static bool has_all_left(void *host)
{
	host_lock(host);
	const bool has_left = unsent_is_nothing(&hostcensus_of(host)->unsent, host_node(host));

	host_unlock(host);
	return has_left;
}

static bool is_other_member(const struct node_member *m)
{
	return !m->self && !m->sheet && m->role != ROLE_NONE;
}

static bool has_other_member(const struct search *s, bool must_be_connected)
{
	for (const struct node_member *m = s->members; m < s->members + s->member_count; m++)
		if (is_other_member(m) && (m->connected || !must_be_connected))
			return true;
	return false;
}

/* Return true if the files that a search has found are leaving now. */
static bool is_sending(const struct search *s, uint64_t full_session)
{
	struct host *h = s->folder->host;
	uint64_t files = s->count ? s->sum.files.files + s->sum.open : 0;

	if (!has_other_member(s, true))
		return false;
	host_lock(h);
	const struct receiver r =
		best_receiver(host_node(h), full_session, &s->sum, s->members, s->member_count);

	host_unlock(h);
	files += s->has_stopped; /* There may be more. */
	if (readiness_sends_contents(files, readiness_receiver_obstacle(r.state)))
		return true;
	return readiness_sends_changes(s->count && s->has_changes,
				       host_health(h).seal_error != ERR_OK);
}

/* Return the bytes that were sent to keepers and helpers, so that the client can see progress. */
static uint64_t bytes_sent(const struct search *s)
{
	uint64_t sum = 0;

	for (const struct node_member *m = s->members; m < s->members + s->member_count; m++) {
		if (!is_other_member(m) || (!m->keeps && m->role != ROLE_HELPER))
			continue;
		if (m->connected || m->relayed)
			sum += loop_traffic_of(s->daemon->loop, s->folder,
					       m->connected ? &m->device : &m->through)
				       .sent;
	}
	return sum;
}

static int newest_first(const void *a, const void *b)
{
	const struct deposit_file *x = a, *y = b;

	return (x->mtime_ns < y->mtime_ns) - (x->mtime_ns > y->mtime_ns);
}

static json_t *uploads_json(const struct search *s, bool is_active)
{
	struct host *h = s->folder->host;
	json_t *paths = json_array();
	struct tally_sum sum = {0};

	for (uint32_t i = 0; i < s->count; i++)
		tally_add(&sum, s->files[i].size);
	host_lock(h);
	for (uint32_t i = 0; i < s->count && i < UPLOADS_NAMED; i++)
		(void)json_array_append_new(paths, path_json(host_node(h), s->files[i].shown));
	host_unlock(h);
	return json_pack("{s:o, s:I, s:I, s:o, s:b, s:b, s:I}", "name", tell_text(s->folder->name),
			 "files", (json_int_t)sum.files, "bytes", (json_int_t)sum.bytes, "paths",
			 paths, "whole", is_whole(s), "active", is_active, "sent",
			 (json_int_t)bytes_sent(s));
}

/* Describe the unsent files below a path, or return NULL if there are none.  With waits, ask the
 * helpers, and pause while an upload is in progress. */
static json_t *search_uploads(struct search *s, const char *path, bool waits)
{
	struct host *h = s->folder->host;
	const uint64_t began = clock_usec();

	if (!has_other_member(s, false) || has_all_left(h))
		return NULL;
	if (has_other_member(s, true))
		(void)host_settle(h, PAUSE_MS);
	s->deadline_usec = waits ? UINT64_MAX : began + QUICK_WALK_USEC;
	find_files(s, path);
	if (s->count)
		qsort(s->files, s->count, sizeof(*s->files), newest_first);
	/* A long walk is followed by a long pause, so that it does not slow the upload. */
	const struct eventcount_limits pause = {
		.timeout_ms = PAUSE_MS + MIN((clock_usec() - began) / 250, UINT64_C(2000)),
		.rest_ms = REST_MS};
	const bool is_active = is_sending(s, waits ? ask_helpers(s) : 0);

	if (waits && is_active && host_wait(h, pause, has_all_left, h))
		return NULL;
	return s->count || !is_whole(s) ? uploads_json(s, is_active) : NULL;
}

static void add_folder(const struct asked *a, struct folder *f, struct node_member *members,
		       json_t *folders)
{
	struct search s = {.daemon = a->d,
			   .folder = f,
			   .members = members,
			   .wants_changes = true,
			   .since_ms = (int64_t)field_number(a->parameters, "since_ms"),
			   .until_ms = (int64_t)field_number(a->parameters, "until_ms")};

	host_lock(f->host);
	s.member_count = node_members(host_node(f->host), members, MEMBERS_MAX);
	host_unlock(f->host);
	(void)json_array_append_new(folders,
				    search_uploads(&s, a->rest, field_flag(a->parameters, "wait")));
	free(s.files);
}

static enum exits on_uploads(struct asked *a)
{
	struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));
	struct folder *f;

	if (!members)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	json_t *folders = json_array();

	if (a->folder)
		add_folder(a, a->folder, members, folders);
	for (uint32_t i = 0; !a->folder && (f = loop_at(a->d->loop, i)); i++) {
		add_folder(a, f, members, folders);
		loop_put(a->d->loop, f);
	}
	free(members);
	a->result = json_pack("{s:o}", "folders", folders);
	return EXIT_DONE;
}

const struct method pending_methods[] = {
	{"uploads", BY_PATH | OR_ALL | OWN_WAIT, on_uploads, KEEPS_DATA},
	{0},
};
