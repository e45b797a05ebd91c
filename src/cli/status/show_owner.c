// SPDX-License-Identifier: MIT
/* show_owner.c - the problems about a folder's owner key */
#include "cli/status/show_owner.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "os/field.h"

static void add_disagreement(json_t *problems, const json_t *folder, const json_t *theirs)
{
	const json_t *ours = json_object_get(folder, "owner_key");
	json_t *p = problem_add(problems, PROBLEM_OTHER_OWNER_KEY,
				"%s trusts the owner key %s, and this device trusts %s",
				field_text(theirs, "trusted_by"), field_text(theirs, "name"),
				ours ? field_text(ours, "name") : "none");
	char id[17];

	problem_explain(p,
			"%s has made that key. The two devices may list different members and show "
			"different files. Whoever has an owner key controls the folder, so ask the "
			"folder's owner which ID is right.",
			field_text(theirs, "by"));
	(void)snprintf(id, sizeof(id), "%.16s", field_text(theirs, "id"));
	fix_offer(p, "Only if the owner confirms this ID, run", FIX_TRUST_OWNER_KEY, id,
		  field_text(folder, "name"));
}

void show_owner_diagnose(json_t *problems, const json_t *folder)
{
	const json_t *owner = json_object_get(folder, "owner_key"), *theirs;
	json_auto_t *seen = json_object();
	size_t i;

	if (field_flag(owner, "new"))
		problem_explain(problem_add(problems, PROBLEM_NEW_OWNER_KEY,
					    "%s has made %s the folder's owner key",
					    field_text(owner, "by"), field_text(owner, "name")),
				"No device can revoke it. Its ID is %.16s.",
				field_text(owner, "id"));
	json_array_foreach(json_object_get(folder, "other_owner_keys"), i, theirs)
	{
		if (!field_flag(seen, field_text(theirs, "id")))
			add_disagreement(problems, folder, theirs);
		field_set_flag(seen, field_text(theirs, "id"), true);
	}
}
