// SPDX-License-Identifier: MIT
/* assess.c - complete the daemon's status with what only the command knows */
#include "cli/health/assess.h"
#include "cli/adopt/adoption.h"
#include "cli/status/diagnose.h"
#include "cli/status/reach.h"
#include "os/field.h"

static void assess(json_t *status, const json_t *peers,
		   json_t *(*list_adoptions)(const char *folder))
{
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const char *name = field_text(folder, "name");

		if (peers)
			field_set(folder, "other_members", diagnose_other_members(peers, name));
		field_set(folder, "adoptions", list_adoptions(name));
		diagnose_folder(folder, json_object_get(folder, "other_members"));
	}
	field_set(status, "outside", reach_sum_up(json_object_get(status, "folders")));
	json_array_foreach(json_object_get(status, "unopened"), i, folder)
	{
		(void)json_object_set(folder, "logs_to_journal",
				      json_object_get(status, "systemd"));
		diagnose_unopened(folder);
	}
}

void assess_status(json_t *status, const json_t *peers)
{
	assess(status, peers, adoption_status);
}

json_t *assess_unattended(json_t *status, const json_t *peers)
{
	json_t *folders = json_array();

	assess(status, peers, adoption_peek);
	(void)json_array_extend(folders, json_object_get(status, "unopened"));
	(void)json_array_extend(folders, json_object_get(status, "folders"));
	return folders;
}
