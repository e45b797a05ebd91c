// SPDX-License-Identifier: MIT
/* purge_status.c - see purge_status.h.  The names of the steps are part of the interface. */
#include "daemon/rpc/purge_status.h"
#include "folder/hosterase.h"
#include "replica/node_checkpoint.h"
#include "replica/node_purge.h"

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

json_t *purge_status_json(struct host *h)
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

	return json_pack("{s:b, s:s, s:s*, s:o}", "done", is_done, "step", step_of(&purge, files),
			 "error",
			 !e              ? NULL
			 : e == ERR_BUSY ? "a program is writing to a file or database that shares "
					   "their space"
					 : err_text(e),
			 "devices", devices);
}
