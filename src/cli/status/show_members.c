// SPDX-License-Identifier: MIT
/* show_members.c - the text of peers, devices, role, revoke and retire */
#include "cli/status/dht_notes.h"
#include "cli/status/show.h"
#include "cli/status/show_dates.h"
#include "cli/status/show_lost.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"
#include "codec/features.h"
#include "codec/wire.h"
#include "os/field.h"

static const char *name_key(const json_t *member)
{
	if (field_flag(member, "paper"))
		return "your recovery paper";
	return field_flag(member, "owner_key") ? "the owner key" : "a recovery key";
}

static struct phrase whole_seconds(uint64_t ms)
{
	return format_duration((ms + 999) / 1000);
}

static void print_conduct(const json_t *member)
{
	const uint64_t violations = field_number(member, "lies");
	const bool unreadable = field_flag(member, "unreadable");
	const unsigned version = (unsigned)field_number(member, "other_wire_version");

	if (field_flag(member, "too_old"))
		output_say("    it " FEATURES_TOO_OLD ". Upgrade peerfs on that device");
	if (version)
		output_say("    it uses protocol version %u, and this device uses version %u. "
			   "Upgrade peerfs on %s device",
			   version, WIRE_VERSION, version > WIRE_VERSION ? "this" : "that");
	if (violations)
		output_say("    disconnected %s for sending invalid data",
			   format_count(violations, "time", "times").text);
	if (field_number(member, "barred_ms"))
		output_say("    banned for another %s",
			   whole_seconds(field_number(member, "barred_ms")).text);
	if (field_number(member, "slowed_ms"))
		output_say("    throttled for %s in total because it sent too much",
			   whole_seconds(field_number(member, "slowed_ms")).text);
	if (unreadable)
		output_say("    it sent changes that cannot be read, which blocks its later ones");
	if (violations || unreadable)
		output_say("    If it runs the same version of peerfs, it is faulty. Run: peerfs "
			   "revoke %.16s %s",
			   field_text(member, "device"),
			   output_quote(field_text(member, "folder")));
}

static void print_session(const json_t *member)
{
	output_say("    fetched %s from it, sent it %s",
		   format_bytes(field_number(member, "fetched_bytes")).text,
		   format_bytes(field_number(member, "served_bytes")).text);
	if (field_number(member, "lacks_bundles"))
		output_say("    it has not received all changes yet");
	if (field_number(member, "set_aside_bundles"))
		output_say("    it has quarantined changes from this device. Run: peerfs status %s",
			   output_quote(field_text(member, "folder")));
}

static void print_peer(const json_t *member)
{
	const bool connected = field_flag(member, "connected");

	(void)fputs("  ", stdout);
	output_escaped(stdout, bytes_text(field_text(member, "name")));
	(void)printf(" (%.16s), ", field_text(member, "device"));
	const char *role = field_text(member, "role");

	if (field_is(member, "role", "none"))
		output_say("former member%s", field_flag(member, "self") ? ", this device" : "");
	else if (field_flag(member, "self"))
		output_say("%s, this device", role);
	else if (field_flag(member, "sheet"))
		output_say("%s, %s", role, name_key(member));
	else if (show_dates_has_ended(member))
		output_say("%s, its access has ended", role);
	else if (connected && dht_notes_describe(member)) /* Its session is stalled. */
		output_say("%s, no longer answers", role);
	else if (field_is(member, "route", "relayed"))
		output_say("%s, %s through %s", role, connected ? "connected" : "reachable",
			   field_text(member, "through"));
	else if (field_is(member, "route", "tunnel"))
		output_say("%s, connected through a tunnel", role);
	else if (connected)
		output_say("%s, connected at %s, direct", role, field_text(member, "address"));
	else
		output_say("%s, %s", role, wording_presence(member).text);
	if (field_flag(member, "keeper") && field_is(member, "role", "helper"))
		output_say("    it is a keeper%s",
			   field_flag(member, "full") ? ", but has no space for some files" : "");
	if (connected)
		print_session(member);
	else if (!field_flag(member, "self") && !field_is(member, "role", "none") &&
		 field_text(member, "addresses")[0])
		output_say("    known at %s", field_text(member, "addresses"));
	if (dht_notes_describe(member))
		output_say("    %s", dht_notes_describe(member));
	print_conduct(member);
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
		   field_flag(member, "self") ? " (this device)" : remark,
		   field_flag(member, "distrusted") ? ", its copies do not count"
		   : field_flag(member, "silent")   ? ", keeper (silent)"
		   : field_flag(member, "keeper")   ? ", keeper"
						    : "",
		   person[0] ? ", belongs to " : "", person, describe_date(member).text);
}

static void print_by_folder(const json_t *answer, void (*print)(const json_t *member))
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
		print(member);
	}
	if (i == 0)
		output_say("no folder is open. Run: peerfs status");
}

void show_peers(const json_t *answer)
{
	print_by_folder(answer, print_peer);
}

void show_devices(const json_t *answer)
{
	print_by_folder(answer, print_device);
}

static void print_exposure(const json_t *folder)
{
	const uint64_t stranded = field_number(folder, "stranded_files");
	const bool was_helper = field_is(folder, "former_role", "helper");

	if (stranded)
		output_say("  It may have the only copy of %s neither here nor on a keeper.",
			   format_count(stranded, "file that is", "files that are").text);
	show_lost_print_stranded(folder);
	if (field_flag(folder, "undecided"))
		output_say("  It may have the only copy of its quarantined changes. To get them, "
			   "invite it again before you accept them.");
	if (field_flag(folder, "unchecked_changes"))
		output_say("  It is not connected, so it may have work that it has not sent. Copy "
			   "that out before you erase it, or invite it again.");
	if (field_flag(folder, "unchecked_keeper") && !was_helper)
		output_say("  A keeper could not be checked. Erase nothing until it works again.");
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
	else if (field_number(folder, "stranded_files"))
		output_say(
			"  It is no longer a keeper, and may have the only copy of %s. Run on a "
			"writer: peerfs keep %s all",
			format_count(field_number(folder, "stranded_files"), "file", "files").text,
			output_quote(field_text(folder, "name")));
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
