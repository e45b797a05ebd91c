// SPDX-License-Identifier: MIT
/* show_members.c - the text of devices, role, revoke and retire */
#include "cli/status/show.h"
#include "cli/status/show_dates.h"
#include "cli/status/show_lost.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"
#include "os/field.h"

static const char *name_key(const json_t *member)
{
	if (field_flag(member, "paper"))
		return "your recovery paper";
	return field_flag(member, "owner_key") ? "the owner key" : "a recovery key";
}

/* Return a remark that starts with a comma, or "". */
static struct phrase describe_date(const json_t *member)
{
	struct phrase ret = {""};

	if (field_number(member, "until_ms"))
		(void)snprintf(ret.text, sizeof(ret.text), ", %s %.32s",
			       show_dates_has_ended(member) ? "access ended on" : "until",
			       show_dates_format(field_number(member, "until_ms")).text);
	return ret;
}

static void print_device(const json_t *member)
{
	char remark[32] = "";
	const char *person = wording_person(member);

	if (field_flag(member, "sheet"))
		(void)snprintf(remark, sizeof(remark), " (%s)", name_key(member));
	output_say("  %.16s  %-7s %s%s%s%s%s%s", field_text(member, "device"),
		   field_is(member, "role", "none") ? "former" : field_text(member, "role"),
		   field_text(member, "name"),
		   field_flag(member, "self") ? " (this computer)" : remark,
		   field_flag(member, "distrusted") ? ", its copies do not count"
		   : field_flag(member, "silent")   ? ", full copy (unreachable)"
		   : field_flag(member, "keeper")   ? ", full copy"
						    : "",
		   person[0] ? ", belongs to " : "", person, describe_date(member).text);
}

void show_devices(const json_t *answer)
{
	const char *folder = "";
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(answer, "peers"), i, member)
	{
		if (!field_is(member, "folder", folder)) {
			folder = field_text(member, "folder");
			(void)fputs(terminal_colour(stdout, COLOUR_BOLD), stdout);
			output_escaped(stdout, bytes_text(folder));
			(void)puts(terminal_colour(stdout, COLOUR_NONE));
		}
		print_device(member);
	}
	if (i == 0)
		output_say("no folder is open. Run: peerfs status");
}

static void print_exposure(const json_t *folder)
{
	const uint64_t stranded = field_number(folder, "stranded_files");
	const bool was_helper = field_is(folder, "former_role", "helper");

	if (stranded)
		output_say("  It may have the only copy of %s neither here nor in a full copy.",
			   format_count(stranded, "file that is", "files that are").text);
	show_lost_print_stranded(folder);
	if (field_flag(folder, "undecided"))
		output_say("  It may have the only copy of its quarantined changes. To get them, "
			   "invite it again before you accept them.");
	if (field_flag(folder, "unchecked_changes"))
		output_say("  It is not connected, so it may have work that it has not sent. Copy "
			   "that out before you erase it, or invite it again.");
	if (field_flag(folder, "unchecked_keeper") && !was_helper)
		output_say(
			"  A full copy could not be checked. Erase nothing until it works again.");
	if (field_flag(folder, "unchecked_ignored"))
		output_say("  Any ignored files on it have no other copy. Save them before you "
			   "erase it.");
	if (was_helper) {
		output_say("  It had only encrypted data.");
	} else {
		output_say("  It could read everything until now: %s, with all earlier versions.",
			   format_count(field_number(folder, "files"), "file", "files").text);
		output_say("  Its copies cannot be taken back, so change any secrets that they "
			   "contain.");
	}
	if (field_flag(folder, "new_key"))
		output_say("  Changes from now on are encrypted with a new key.");
	else
		output_say("  The folder's key could NOT be changed; the daemon's log says why.");
}

static void print_ended_keeping(const json_t *folder)
{
	const uint64_t stranded = field_number(folder, "stranded_files");
	const char *name = field_text(folder, "name");

	if (field_flag(folder, "ended_keeping"))
		output_say("  It no longer keeps a full copy. To get that back, make it a writer, "
			   "and then run on it: peerfs keep %s all",
			   output_quote(name));
	if (stranded)
		output_say("  It may have the only copy of %s. Run on a writer: peerfs keep %s all",
			   format_count(stranded, "file", "files").text, output_quote(name));
}

static void print_new_role(const json_t *answer, const json_t *folder)
{
	const bool removed = field_is(folder, "role", "none");
	const json_t *name;
	size_t i;

	output_say("%s (%.16s) is %s%s of %s", field_text(answer, "name"),
		   field_text(answer, "device"), removed ? "" : "now ",
		   wording_role(field_text(folder, "role")), field_text(folder, "name"));
	if (removed)
		print_exposure(folder);
	else
		print_ended_keeping(folder);
	json_array_foreach(json_object_get(folder, "unaware"), i, name)
	{
		if (json_is_string(name))
			output_say("  %s is not connected, and learns of this when it connects.",
				   json_string_value(name));
	}
}

void show_membership_change(const json_t *answer)
{
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(answer, "folders"), i, folder)
	{
		if (field_text(folder, "failed")[0])
			output_say("not done: %s", field_text(folder, "failed"));
		else
			print_new_role(answer, folder);
	}
}
