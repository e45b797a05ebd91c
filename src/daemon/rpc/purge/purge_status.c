// SPDX-License-Identifier: MIT
/* purge_status.c - see purge_status.h.  The names of the steps are part of the interface. */
#include "daemon/rpc/purge/purge_status.h"
#include "daemon/rpc/health/waiting_edits.h"
#include "daemon/rpc/last_path.h"
#include "daemon/rpc/tell.h"
#include "folder/bucket/hostbucket.h"
#include "folder/jobs/hosterase.h"
#include "os/field.h"
#include "os/paths.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/tree/query/past.h"
#include <stdlib.h>

#define REVIVED_MAX 100 /* that are listed */

/* ---- purged files that have come back ---- */

struct search {
	json_t *revived;
	char path[PATHS_ENTRY_MAX];
};

/* Return true if this device purged a kept file while it was deleted, and if its present conflict
 * is with that removal.  The user is advised to erase such a file, so a doubt means false. */
static bool is_kept_after_purge(struct node *n, const struct shown *file)
{
	struct past_conflict sides;

	if (!node_purge_was_deleted(n, file->id, 0) || past_conflict(node_view(n), file, &sides))
		return false;
	const uint64_t removed_t = sides.removed.t;

	past_conflict_fini(&sides);
	return removed_t && node_purge_was_deleted(n, file->id, removed_t);
}

/* An unseen edit of a deleted file keeps it.  That is a conflict, so the report ends when the user
 * resolves it. */
static bool add_if_revived(void *search, struct node *n, const struct conflict *c)
{
	struct search *s = search;

	if (c->kind != CONFLICT_KEPT || !is_kept_after_purge(n, &c->s))
		return true;
	json_t *file = json_object();

	tell_path_of(node_view(n), &c->s, s->path, sizeof(s->path));
	tell_put(file, "path", s->path + (s->path[0] == '/'));
	(void)json_array_append_new(s->revived, file);
	return json_array_size(s->revived) < REVIVED_MAX;
}

static enum err find_revived(struct host *h, json_t *list)
{
	struct search *s = malloc(sizeof(*s));

	if (!s)
		return fail(ERR_NOMEM);
	s->revived = list;
	const enum err e = host_conflicts(h, add_if_revived, s);

	free(s);
	return e;
}

/* ---- progress ---- */

static const char *step_of(const struct purge_status *purge, struct hosterase_status files)
{
	static const char *const phases[] = {[PURGE_IDLE] = "done",
					     [PURGE_TRUNCATING] = "truncating",
					     [PURGE_FORGETTING] = "history",
					     [PURGE_IN_USE] = "file_open",
					     [PURGE_COLLECTING] = "contents",
					     [PURGE_UNREAD] = "unread",
					     [PURGE_AWAITS_MEMBERS] = "members",
					     [PURGE_LISTING] = "lists"};
	static const char *const stages[] = {
		[HOSTERASE_START] = "recent_writes", [HOSTERASE_DATA_LOG] = "recent_writes",
		[HOSTERASE_TOMBSTONES] = "packs",    [HOSTERASE_COLLECT] = "packs",
		[HOSTERASE_PACKS] = "packs",         [HOSTERASE_BUCKET] = "bucket",
		[HOSTERASE_JOURNAL] = "journal",     [HOSTERASE_INDEX] = "index",
		[HOSTERASE_IGNORED] = "ignored",     [HOSTERASE_DONE] = "index"};

	if (purge->is_requested)
		return "checkpoint";
	return purge->phase == PURGE_ERASING_FILES ? stages[files.stage] : phases[purge->phase];
}

static json_t *devices_json(struct node *n, const struct purge_status *purge, bool *ret_done)
{
	struct checkpoint_member m;
	char id[2 * sizeof(m.device.b) + 1];
	json_t *list = json_array();

	*ret_done = !purge->is_requested && node_purge_erased(n) >= purge->number;
	for (uint32_t cursor = 0; node_checkpoint_next_member(n, &cursor, &m);) {
		const uint64_t erased = m.is_self ? node_purge_erased(n) : m.erased;
		const bool is_done = !purge->is_requested && erased >= purge->number;

		*ret_done &= is_done;
		ids_hex(BYTES_OF(m.device.b), id);
		(void)json_array_append_new(
			list,
			json_pack("{s:s, s:s, s:b, s:b, s:b, s:b, s:b}", "name", m.name, "device",
				  id, "self", m.is_self, "connected", m.is_connected, "done",
				  is_done, "reported", m.is_self || m.has_report, "helper",
				  node_role(n, &m.device) == ROLE_HELPER));
	}
	return list;
}

static const char *error_of(const struct purge_status *purge, struct hosterase_status files)
{
	if (purge->phase != PURGE_ERASING_FILES || !files.error)
		return NULL;
	if (files.error == ERR_BUSY)
		return "a program is still writing to a file or database in this folder";
	if (files.error == ERR_NOTSUP && files.stage == HOSTERASE_IGNORED)
		return "the folder is not mounted";
	if (files.error == ERR_UNREACHABLE && files.stage == HOSTERASE_BUCKET)
		return "the bucket cannot be reached";
	if (files.error == ERR_NOTEMPTY && files.stage == HOSTERASE_BUCKET)
		return "it has an object that this computer cannot use";
	if (files.error == ERR_REFUSED && files.stage == HOSTERASE_BUCKET)
		return "it refuses deletions, so the purged data remains there";
	return err_text(files.error);
}

/* Describe a file whose missing manifest node delays the purge, or return NULL. */
static json_t *unreadable_json(struct host *h, const struct purge_status *purge)
{
	static const char *const reasons[] = {[COLLECT_OBSTACLE_AWAITED] = "awaited",
					      [COLLECT_OBSTACLE_LOST] = "lost",
					      [COLLECT_OBSTACLE_HISTORY] = "history",
					      [COLLECT_OBSTACLE_DUPLICATE] = "duplicate"};
	char path[PATHS_ENTRY_MAX];
	struct inode_id id;

	if (purge->phase != PURGE_UNREAD)
		return NULL;
	const enum collect_obstacle obstacle = node_collect_find_obstacle(host_node(h), &id);

	if (!obstacle || !last_path_find(h, id, path))
		return NULL;
	struct waiting_draft draft;
	const bool is_edit = obstacle == COLLECT_OBSTACLE_HISTORY &&
			     waiting_edits_find(host_node(h), id, &draft);
	json_t *entry =
		is_edit ? json_pack("{s:s, s:b}", "why", "edit", "removed", draft.is_removed)
			: json_pack("{s:s}", "why", reasons[obstacle]);

	tell_put(entry, "path", path + (path[0] == '/'));
	return entry;
}

/* A waiting edit keeps this device from acknowledging later changes, which a checkpoint needs. */
static json_t *checkpoint_edit_json(struct host *h, const struct purge_status *purge)
{
	struct checkpoint_status checkpoint;

	host_lock(h);
	node_checkpoint_status(host_node(h), &checkpoint);
	host_unlock(h);
	if (!purge->is_requested || checkpoint.activity != CHECKPOINT_AWAITS_ACKS ||
	    host_health(h).seal_error != ERR_AGAIN)
		return NULL;
	json_t *entry = waiting_edits_json(h);

	if (entry)
		field_set_text(entry, "why", "edit");
	return entry;
}

static json_t *progress_json(struct host *h, bool names_file)
{
	struct purge_status purge;
	bool is_done = false;

	host_lock(h);
	node_purge_status(host_node(h), &purge);
	const struct hosterase_status files = hosterase_status(h);
	json_t *devices = purge.number || purge.is_requested
				  ? devices_json(host_node(h), &purge, &is_done)
				  : NULL;
	json_t *unreadable = devices && names_file ? unreadable_json(h, &purge) : NULL;

	host_unlock(h);
	if (!devices)
		return NULL;
	if (names_file && !unreadable)
		unreadable = checkpoint_edit_json(h, &purge);
	const struct hostbucket_status bucket = hostbucket_status(h);
	const bool has_leftover = purge.phase == PURGE_ERASING_FILES &&
				  files.stage == HOSTERASE_BUCKET && bucket.leftover[0];

	return json_pack("{s:b, s:s, s:s*, s:s*, s:o*, s:o}", "erased", is_done, "step",
			 step_of(&purge, files), "error", error_of(&purge, files), "bucket_object",
			 has_leftover ? bucket.leftover : NULL, "unreadable", unreadable, "devices",
			 devices);
}

bool purge_status_is_erased(struct host *h)
{
	json_auto_t *progress = progress_json(h, false);
	return !progress || field_flag(progress, "erased");
}

json_t *purge_status_json(struct host *h)
{
	json_t *status = progress_json(h, true);

	if (!status)
		return NULL;
	json_t *revived = json_array();
	const enum err e = find_revived(h, revived);
	const bool is_done = field_flag(status, "erased") && !e && !json_array_size(revived);

	field_set_flag(status, "done", is_done);
	field_set(status, "revived", revived);
	return status;
}
