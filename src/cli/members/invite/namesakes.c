// SPDX-License-Identifier: MIT
/* namesakes.c - notice that a newly paired computer has the name of an absent member */
#include "cli/members/invite/namesakes.h"
#include "cli/client/peek.h"
#include "cli/members/offering.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "os/field.h"

json_t *namesakes_list_members(void)
{
	json_auto_t *peers = peek_daemon("peers", NULL);
	json_t *members = json_object_get(peers, "peers");

	return members ? json_incref(members) : json_array();
}

static bool is_namesake(const json_t *member, const char *name)
{
	return field_is(member, "name", name) && !field_is(member, "role", "none") &&
	       !field_flag(member, "self") && !field_flag(member, "sheet");
}

/* Return the set of the namesakes' IDs that are connected in no folder, as a new object. */
static json_t *find_absent(const json_t *members, const char *name)
{
	json_t *absent = json_object(), *member;
	size_t i;

	json_array_foreach(members, i, member)
	{
		if (is_namesake(member, name))
			field_set_flag(absent, field_text(member, "device"), true);
	}
	json_array_foreach(members, i, member)
	{
		if (field_flag(member, "connected"))
			(void)json_object_del(absent, field_text(member, "device"));
	}
	return absent;
}

bool namesakes_exist(const json_t *before, const char *name)
{
	json_auto_t *absent = find_absent(before, name);

	return json_object_size(absent) > 0;
}

static bool has_newcomer(const json_t *before, const char *name)
{
	json_auto_t *now = namesakes_list_members();
	const json_t *member;
	size_t i;

	json_array_foreach(now, i, member)
	{
		if (is_namesake(member, name) &&
		    !offering_lists(before, field_text(member, "device")))
			return true;
	}
	return false;
}

void namesakes_mention(const json_t *before, const char *name)
{
	json_auto_t *absent = find_absent(before, name);
	char advice[96];
	const json_t *unused;
	const char *id;

	if (!json_object_size(absent) || !has_newcomer(before, name))
		return;
	json_object_foreach(absent, id, unused)
	{
		(void)snprintf(advice, sizeof(advice), ": peerfs revoke id/%.16s", id);
		output_warn(
			"an older \"%s\" is still a member, and is not connected. If the new one "
			"replaces it, remove the old one%s",
			name, dialog_advice(advice));
	}
}
