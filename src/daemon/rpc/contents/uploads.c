// SPDX-License-Identifier: MIT
/*
 * uploads.c - the files that were written here and are not known to have left this device
 *
 * A large file has left when a keeper has promised it or a helper holds its blocks.  A small file
 * is part of its change, so any member will do.  The command repeats the request while an upload is
 * "active", and decides when to give up (cli/client/uploading.c).
 */
#include "base/room.h"
#include "daemon/rpc/cancel.h"
#include "daemon/rpc/contents/deposit.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "folder/tour.h"
#include "os/clock.h"
#include "replica/parts/copies/verdict.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/tree/merge/dirs.h"
#include "replica/tree/merge/recent.h"
#include <stdlib.h>

#define NAMED_MAX 10
#define QUICK_WALK_USEC 500000 /* the limit of a request that does not wait */
#define PAUSE_MS 100
#define REST_MS 5

struct scan {
	struct daemon *daemon;
	struct folder *folder;
	struct host *host;
	struct node_member members[MEMBERS_MAX];
	uint32_t member_count;
	bool is_shared, is_connected, has_keeper, has_helper; /* the last two can receive now */
	uint64_t sent; /* bytes, to those two kinds */
	struct deposit_file *files;
	uint32_t count, room;
	bool is_awaited; /* a keeper or another member is going to take one of the files */
	bool is_stuck; /* a draft cannot become a version, so drafts are not awaited */
	int64_t since_ms, until_ms; /* if set, only the large files of that period count */
	uint64_t until_usec;
	bool is_incomplete;
};

static bool is_helper(const struct node_member *m)
{
	return m->role == ROLE_HELPER && m->connected && !m->is_full;
}

static void find_receivers(struct scan *s, struct daemon *d, const struct folder *f)
{
	host_lock(s->host);
	s->member_count = node_members(host_node(s->host), s->members, MEMBERS_MAX);
	host_unlock(s->host);
	for (const struct node_member *m = s->members; m < s->members + s->member_count; m++) {
		const bool is_keeper =
			m->keeps && (m->connected || m->relayed) && !m->is_full && !m->aside;

		if (m->self || m->sheet || m->role == ROLE_NONE)
			continue;
		s->is_shared = true;
		s->is_connected |= m->connected;
		s->has_keeper |= is_keeper;
		s->has_helper |= is_helper(m);
		if (is_keeper || is_helper(m))
			s->sent +=
				loop_traffic_of(d->loop, f, m->connected ? &m->device : &m->through)
					.sent;
	}
}

static bool is_selected(const struct scan *s, const struct node_stat *st)
{
	const int64_t ms = st->ctime_ns / 1000000;
	struct manifest m;

	return !s->until_ms || (ms >= s->since_ms && ms <= s->until_ms &&
				(st->unsealed || (st->size && !manifest_decode(st->a.content, &m) &&
						  !m.is_inline)));
}

static bool lacks_confirmation(const struct scan *s, const struct verdict *v)
{
	if (!v->needs_upload)
		return false;
	if (s->has_keeper || s->has_helper)
		return true;
	/* An earlier confirmation is enough if no device can give a new one. */
	return v->best < COPY_LAPSED;
}

/* Return true if a file is empty, or if some of it is on this device. */
static bool has_contents(struct scan *s, struct inode_id shown, struct inode_id file)
{
	struct host_residency here;

	host_lock(s->host);
	const bool is_complete = node_keep_has_file(host_node(s->host), file);

	host_unlock(s->host);
	if (is_complete)
		return true;
	return !host_residency(s->host, shown, 0, &here) && (!here.size || here.local);
}

static void examine(struct scan *s, struct inode_id shown, struct inode_id file)
{
	struct node_stat st;

	host_lock(s->host);
	struct node *n = host_node(s->host);

	/* needs_upload depends neither on the scope nor on the local bytes. */
	const struct verdict v =
		verdict_of(n, &(struct verdict_scope){0}, (struct verdict_file){shown, file, true});
	const bool is_left =
		lacks_confirmation(s, &v) && !node_stat(n, shown, 0, &st) && is_selected(s, &st);
	const bool is_stuck = s->is_stuck && node_is_written(n, file);
	const bool is_unsent = is_left && s->is_connected && !node_is_pushed(n, file);

	host_unlock(s->host);
	if (!is_left || !has_contents(s, shown, file))
		return;
	struct deposit_file *files = room_for_one(s->files, s->count, &s->room, sizeof(*files));

	if (!files) {
		s->is_incomplete = true;
		return;
	}
	s->files = files;
	s->files[s->count++] = (struct deposit_file){shown, file, st.size, st.mtime_ns, 1, false};
	if (is_stuck) /* Waiting would not help. */
		return;
	const bool keeper_will_fetch = s->has_keeper && v.assigned;

	s->is_awaited |= is_unsent || keeper_will_fetch;
}

static void on_entry(void *scan, const struct tour_item *item)
{
	struct scan *s = scan;

	if (item->a.type == TYPE_FILE)
		examine(s, item->inode, item->file);
	s->is_incomplete |= clock_usec() > s->until_usec || cancel_is_due(s->daemon, s->folder);
}

static void on_skipped(void *scan, const char *path)
{
	(void)scan, (void)path;
}

static int newest_first(const void *a, const void *b)
{
	const struct deposit_file *x = a, *y = b;

	return (x->mtime_ns < y->mtime_ns) - (x->mtime_ns > y->mtime_ns);
}

static enum err find_files(struct scan *s, const char *path)
{
	struct shown top;
	uint64_t skipped = 0;

	hosthistory_lock(s->host);
	struct view *v = node_view(host_node(s->host));
	enum err e = tell_walk(v, path, &top);
	/* The tour knows a united directory by only one of its ids. */
	struct map *dirs =
		e || !s->until_ms || dirs_any_union(v) ? NULL : recent_dirs(v, s->since_ms);
	const bool is_idle = node_idle(host_node(s->host));

	hosthistory_unlock(s->host);
	if (e)
		return e;
	if (!is_idle && s->is_connected)
		(void)host_settle(s->host, PAUSE_MS);
	s->is_stuck = host_health(s->host).seal_error != ERR_OK;
	const struct tour_visitor visitor = {.arg = s,
					     .entry = on_entry,
					     .skipped = on_skipped,
					     .below = top.id,
					     .only = dirs,
					     .stop = &s->is_incomplete};

	if (top.type == TYPE_FILE)
		examine(s, top.id, top.file);
	else if (top.type == TYPE_DIR)
		e = tour(s->host, &visitor, &skipped);
	map_free(dirs);
	if (s->count)
		qsort(s->files, s->count, sizeof(*s->files), newest_first);
	return e;
}

/* Remove the files that a helper holds. */
static void ask_helpers(struct scan *s)
{
	uint32_t left = 0;

	s->has_helper = false;
	for (const struct node_member *m = s->members; m < s->members + s->member_count; m++)
		if (is_helper(m))
			s->has_helper |= deposit_confirm(s->host, m->peer, s->files, s->count);
	for (uint32_t i = 0; i < s->count; i++)
		if (s->files[i].unconfirmed)
			s->files[left++] = s->files[i];
	s->count = left;
}

static bool is_active(const struct scan *s)
{
	return (s->count && (s->is_awaited || s->has_helper)) ||
	       (s->is_incomplete && (s->has_keeper || s->has_helper));
}

static json_t *describe(const struct scan *s, const char *folder)
{
	json_t *paths = json_array();
	char path[PATHS_ENTRY_MAX];
	uint64_t bytes = 0;

	for (uint32_t i = 0; i < s->count; i++)
		bytes += MIN(s->files[i].size, INT64_MAX - bytes);
	host_lock(s->host);
	for (uint32_t i = 0; i < s->count && i < NAMED_MAX; i++)
		if (!view_path(node_view(host_node(s->host)), s->files[i].shown, path,
			       sizeof(path)))
			(void)json_array_append_new(paths, tell_text(path + (path[0] == '/')));
	host_unlock(s->host);
	return json_pack("{s:o, s:I, s:I, s:o, s:b, s:b, s:I}", "name", tell_text(folder), "files",
			 (json_int_t)s->count, "bytes", (json_int_t)bytes, "paths", paths, "whole",
			 !s->is_incomplete, "active", is_active(s), "sent", (json_int_t)s->sent);
}

static bool keeper_has_everything(void *host)
{
	struct node_keeping keeping;

	host_lock(host);
	node_keeping(host_node(host), &keeping);
	host_unlock(host);
	return keeping.complete > 0;
}

/* Return true if files may be left. */
static bool scan_folder(struct scan *s, const char *path, bool wait)
{
	const uint64_t began = clock_usec();

	if (!s->is_shared || keeper_has_everything(s->host))
		return false;
	s->until_usec =
		wait && (s->has_keeper || s->has_helper) ? UINT64_MAX : began + QUICK_WALK_USEC;
	if (find_files(s, path)) {
		s->is_incomplete = true;
		s->is_awaited = s->has_keeper = s->has_helper = false; /* waiting would not help */
	}
	/* A long walk is followed by a long pause, so that it does not slow the upload. */
	const struct eventcount_limits pause = {
		.timeout_ms =
			PAUSE_MS + (unsigned)MIN((clock_usec() - began) / 250, UINT64_C(2000)),
		.rest_ms = REST_MS};

	if (wait)
		ask_helpers(s);
	if (wait && is_active(s) && host_wait(s->host, pause, keeper_has_everything, s->host))
		return false;
	return s->count || s->is_incomplete;
}

static void add_folder(const struct asked *a, struct folder *f, struct scan *s, json_t *folders)
{
	memset(s, 0, sizeof(*s));
	s->daemon = a->d;
	s->folder = f;
	s->host = f->host;
	s->since_ms = (int64_t)field_number(a->parameters, "since_ms");
	s->until_ms = (int64_t)field_number(a->parameters, "until_ms");
	find_receivers(s, a->d, f);
	if (scan_folder(s, a->rest, field_flag(a->parameters, "wait")))
		(void)json_array_append_new(folders, describe(s, f->name));
	free(s->files);
}

/* Answer the control method "uploads", which peerfs-control(5) describes.  path is NULL for all
 * folders. With wait, ask the helpers, and pause if an upload is in progress. */
static enum exits on_uploads(struct asked *a)
{
	struct scan *s = malloc(sizeof(*s));
	struct folder *f;

	if (!s)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	json_t *folders = json_array();

	if (a->folder)
		add_folder(a, a->folder, s, folders);
	for (uint32_t i = 0; !a->folder && (f = loop_at(a->d->loop, i)); i++) {
		add_folder(a, f, s, folders);
		loop_put(a->d->loop, f);
	}
	free(s);
	a->result = json_pack("{s:o}", "folders", folders);
	return EXIT_DONE;
}

const struct method uploads_methods[] = {
	{"uploads", BY_PATH | OR_ALL | OWN_WAIT, on_uploads, KEEPS_DATA},
	{0},
};
