// SPDX-License-Identifier: MIT
/* assess.c - complete the daemon's status with what only the command knows */
#include "cli/health/assess.h"
#include "cli/adopt/adoption.h"
#include "cli/status/diagnose.h"
#include "os/field.h"

static void complete_folder(json_t *folder, const json_t *peers)
{
	const char *name = field_text(folder, "name");
	json_t *members = diagnose_other_members(peers, name);

	field_set(folder, "adoptions", adoption_status(name));
	diagnose_folder(folder, members);
	field_set(folder, "other_members", members);
}

void assess_status(json_t *status, const json_t *peers)
{
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		complete_folder(folder, peers);
	}
	json_array_foreach(json_object_get(status, "unopened"), i, folder)
	{
		(void)json_object_set(folder, "logs_to_journal",
				      json_object_get(status, "systemd"));
		diagnose_unopened(folder);
	}
}
