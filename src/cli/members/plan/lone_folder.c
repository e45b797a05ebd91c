// SPDX-License-Identifier: MIT
/* lone_folder.c - merge a folder that has no other member into a joined one: see lone_folder.h */
#include "cli/members/plan/lone_folder.h"
#include "base/format.h"
#include "cli/adopt/adopt_originals.h"
#include "cli/client/client.h"
#include "cli/members/leave/leaving.h"
#include "cli/status/bucket_facts.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "os/field.h"

bool lone_folder_may_merge(const struct lone_facts *f)
{
	if (!f->is_typed) /* A script must meet no new question. */
		return false;
	if (!f->can_write) /* The files could not be adopted. */
		return false;
	if (!f->is_inviter_own && !f->is_place_typed) /* Another person has chosen the name. */
		return false;
	if (f->members != 1) /* Leaving would end the sharing with the others. */
		return false;
	if (f->has_bucket) /* Leaving would give up the copy there. */
		return false;
	if (f->is_removed) /* The device may be returning to it. */
		return false;
	return !f->is_joined;
}

bool lone_folder_ask(const json_t *folder, struct lone_facts facts, const char *inviter)
{
	char settings[PATHS_MAX];

	if (!folder)
		return false;
	facts.members = field_number(folder, "members");
	facts.is_removed = field_flag(folder, "retired") || field_flag(folder, "revoked");
	facts.has_bucket = bucket_facts_locate(field_text(folder, "name"), settings);
	if (!lone_folder_may_merge(&facts))
		return false;
	const char *dir = field_text(folder, "mount");

	confirm_explain(
		"The place already has a folder, which no other computer has. To be merged,\n"
		"that folder first becomes a plain directory. Its files stay, but its history\n"
		"of earlier versions and removed files is deleted.");
	if (!inviter)
		return confirm_ask(CONFIRM_NO_DEFAULT, "Merge %s with the folder that you join?",
				   dir);
	return confirm_ask(CONFIRM_NO_DEFAULT, "Merge %s with the folder from \"%s\"?", dir,
			   inviter);
}

/* The originals of the first "create" often take exactly the space that is missing. */
static void name_originals(const char *name)
{
	json_auto_t *list = adopt_originals_list(name, false);

	for (size_t i = 0; i < json_array_size(list); i++)
		output_warn("the originals in %s take %s. They are the only second copy. To remove "
			    "those that the folder has, run: peerfs mount %s --remove-originals "
			    "--force",
			    field_text(json_array_get(list, i), "source"),
			    format_bytes(field_number(json_array_get(list, i), "bytes")).text,
			    name);
}

enum exits lone_folder_convert(const char *name)
{
	const enum exits x = leaving_leave(name, true, false, nullptr);

	if (!x)
		return EXIT_DONE;
	if (x == EXIT_NO_SPACE)
		name_originals(name);
	return client_fail(x, "no folder was joined. Remove the cause, then join again.");
}
