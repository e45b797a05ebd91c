// SPDX-License-Identifier: MIT
/* purge_status.c - see purge_status.h.  The names of the steps are part of the interface. */
#include "daemon/rpc/purge_status.h"
#include "daemon/rpc/tell.h"
#include "folder/hosterase.h"
#include "os/paths.h"
#include "replica/node_checkpoint.h"
#include "replica/node_purge.h"
#include "replica/tree/names.h"
#include "replica/tree/past.h"
#include <stdlib.h>

#define REVIVED_MAX 100 /* that are listed */

/* ---- the requests of this device ---- */

static uint16_t tag_of(const char *path, struct inode_id present)
{
	uint8_t key[INODE_ID_LEN];

	return (uint16_t)hash_xxh(bytes_text(path), hash_xxh(ids_key(key, present), 0));
}

uint16_t purge_status_tag(struct node *n, const char *path)
{
	struct shown present;

	if (tell_walk(node_view(n), path, &present))
		present.id = (struct inode_id){0, 0};
	return tag_of(path, present.id);
}

/* Return true if this device has purged a path since a time, while nothing was there. */
static bool was_purged_as_deleted(struct node *n, const char *path, int64_t since_ms)
{
	return node_purge_was_asked(n, tag_of(path, (struct inode_id){0, 0}), since_ms);
}

bool purge_status_was_recreated(struct node *n, const char *path)
{
	char author[MEMBER_NAME_MAX + 1];
	struct shown present;
	struct stamp born;

	return was_purged_as_deleted(n, path, 0) && !tell_walk(node_view(n), path, &present) &&
	       !node_purge_was_asked(n, tag_of(path, present.id), 0) &&
	       !view_born(node_view(n), present.id, &born) && !node_author(n, born.inc, author);
}

/* ---- purged files that have come back ---- */

struct search {
	json_t *revived;
	char path[PATHS_ENTRY_MAX], original[PATHS_ENTRY_MAX], dir[PATHS_ENTRY_MAX];
};

/* Return true if a kept file, or a directory above it, was purged after the file's removal. */
static bool is_kept_after_purge(struct search *s, struct node *n, const struct shown *file)
{
	char *dir = s->dir;
	struct past_conflict sides;

	if (past_conflict(node_view(n), file, &sides))
		return false;
	const int64_t removed_ms = sides.removed_ms;
	bool was_purged = was_purged_as_deleted(n, s->original, removed_ms);

	past_conflict_fini(&sides);
	memcpy(dir, s->original, strlen(s->original) + 1);
	while (!was_purged && dir[0]) {
		char *slash = strrchr(dir, '/');

		*(slash ? slash : dir) = 0;
		was_purged = was_purged_as_deleted(n, dir, removed_ms) ||
			     node_purge_was_asked(n, purge_status_tag(n, dir), removed_ms);
	}
	return was_purged;
}

/* Return true for a conflict copy of a file that was purged, and is still deleted.  The path of
 * the copy is replaced by that of the file. */
static bool is_copy_of_purged(struct node *n, const struct shown *copy, char path[PATHS_ENTRY_MAX])
{
	char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
	uint8_t original[NAME_BYTES_MAX];
	struct shown present;
	size_t len;

	if (!names_original((struct bytes){copy->name, copy->name_len}, original, &len) ||
	    len > strlen(name))
		return false;
	memcpy(name, original, len);
	name[len] = 0;
	return was_purged_as_deleted(n, path, 0) && tell_walk(node_view(n), path, &present);
}

/* An unseen edit of a deleted file keeps it.  If the edit comes after the checkpoint, it becomes a
 * conflict copy.  Both are conflicts, so the report ends when the user resolves them. */
static bool add_if_revived(void *search, struct node *n, const struct conflict *c)
{
	struct search *s = search;

	if (c->kind != CONFLICT_KEPT && c->kind != CONFLICT_COPY)
		return true;
	tell_path_of(node_view(n), &c->s, s->path, sizeof(s->path));
	const char *path = s->path + (s->path[0] == '/');

	memcpy(s->original, path, strlen(path) + 1);
	if (c->kind == CONFLICT_KEPT ? !is_kept_after_purge(s, n, &c->s)
				     : !is_copy_of_purged(n, &c->s, s->original))
		return true;
	json_t *file = json_object();

	tell_put(file, "path", path);
	tell_put(file, "original", s->original);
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
		[HOSTERASE_PACKS] = "packs",         [HOSTERASE_BUCKET] = "bucket",
		[HOSTERASE_JOURNAL] = "journal",     [HOSTERASE_INDEX] = "index"};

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
		(void)json_array_append_new(list,
					    json_pack("{s:s, s:s, s:b, s:b, s:b}", "name", m.name,
						      "device", id, "self", m.is_self, "connected",
						      m.is_connected, "done", is_done));
	}
	return list;
}

static json_t *progress_json(struct host *h)
{
	struct purge_status purge;
	bool is_done = false;

	host_lock(h);
	node_purge_status(host_node(h), &purge);
	const struct hosterase_status files = hosterase_status(h);
	json_t *devices = purge.number || purge.is_requested
				  ? devices_json(host_node(h), &purge, &is_done)
				  : NULL;

	host_unlock(h);
	if (!devices)
		return NULL;
	const enum err e = purge.phase == PURGE_ERASING_FILES ? files.error : ERR_OK;

	return json_pack("{s:b, s:s, s:s*, s:o}", "erased", is_done, "step", step_of(&purge, files),
			 "error",
			 !e              ? NULL
			 : e == ERR_BUSY ? "a program is writing to a file or database that shares "
					   "their space"
					 : err_text(e),
			 "devices", devices);
}

bool purge_status_is_erased(struct host *h)
{
	json_t *progress = progress_json(h);
	const bool is_erased = !progress || json_is_true(json_object_get(progress, "erased"));

	json_decref(progress);
	return is_erased;
}

json_t *purge_status_json(struct host *h)
{
	json_t *status = progress_json(h);

	if (!status)
		return NULL;
	json_t *revived = json_array();
	const enum err e = find_revived(h, revived);
	const bool is_done =
		json_is_true(json_object_get(status, "erased")) && !e && !json_array_size(revived);

	(void)json_object_set_new(status, "done", json_boolean(is_done));
	(void)json_object_set_new(status, "revived", revived);
	return status;
}
