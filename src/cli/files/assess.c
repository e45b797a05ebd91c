// SPDX-License-Identifier: MIT
/* assess.c - complete the daemon's status with what only the command knows */
#include "cli/files/assess.h"
#include "cli/adopt/adoption.h"
#include "cli/client/field.h"
#include "cli/status/diagnose.h"

static void complete_folder(json_t *folder, const json_t *peers)
{
	const char *name = field_text(folder, "name");
	json_t *members = json_array(), *member;
	size_t i;

	json_array_foreach(json_object_get(peers, "peers"), i, member)
	{
		if (field_is(member, "folder", name) && !field_flag(member, "self") &&
		    !field_flag(member, "sheet") && !field_is(member, "role", "none"))
			(void)json_array_append(members, member);
	}
	(void)json_object_set_new(folder, "adoptions", adoption_status(name));
	diagnose_folder(folder, members);
	(void)json_object_set_new(folder, "other_members", members);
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
