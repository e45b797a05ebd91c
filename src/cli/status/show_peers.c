// SPDX-License-Identifier: MIT
/*
 * show_peers.c - the text of "peers": who is connected, and who is behind
 *
 * The daemon lists the members of each folder.  Here a computer is the list of its memberships, and
 * gets one line.  Further lines describe only faults.
 */
#include "cli/status/dht_notes.h"
#include "cli/status/show.h"
#include "cli/status/show_dates.h"
#include "cli/status/wording.h"
#include "cli/term/terminal.h"
#include "codec/features.h"
#include "codec/wire.h"
#include "os/field.h"
#include "replica/parts/query/node_progress.h"

/* ---- computers and people ---- */

/* Return an object that has the memberships of each computer under its id. */
static json_t *group_by_computer(const json_t *members)
{
	json_t *computers = json_object(), *member;
	size_t i;

	json_array_foreach(members, i, member)
	{
		const char *id = field_text(member, "device");

		if (field_flag(member, "sheet"))
			continue;
		if (field_is(member, "role", "none") && !field_flag(member, "self"))
			continue;
		if (!json_object_get(computers, id))
			field_set(computers, id, json_array());
		(void)json_array_append(json_object_get(computers, id), member);
	}
	return computers;
}

static const char *person_of(const json_t *computer)
{
	for (size_t i = 0; i < json_array_size(computer); i++)
		if (wording_person(json_array_get(computer, i))[0])
			return wording_person(json_array_get(computer, i));
	return "";
}

/* Return the first person's name that sorts after a name, or NULL. */
static const char *next_person(json_t *computers, const char *after)
{
	const char *next = NULL, *id;
	json_t *computer;

	json_object_foreach(computers, id, computer)
	{
		const char *person = person_of(computer);

		if (strcasecmp(person, after) > 0 && (!next || strcasecmp(person, next) < 0))
			next = person;
	}
	return next;
}

static bool is_better_connected(const json_t *a, const json_t *b)
{
	if (field_flag(a, "connected") != field_flag(b, "connected"))
		return field_flag(a, "connected");
	if (wording_is_reachable(a) != wording_is_reachable(b))
		return wording_is_reachable(a);
	return field_number(a, "last_contact_ms") > field_number(b, "last_contact_ms");
}

static const json_t *best_connected(const json_t *computer)
{
	const json_t *best = json_array_get(computer, 0);

	for (size_t i = 1; i < json_array_size(computer); i++)
		if (is_better_connected(json_array_get(computer, i), best))
			best = json_array_get(computer, i);
	return best;
}

/* ---- the line of a computer ---- */

static void append_name(json_t *line, const json_t *member, const json_t *members)
{
	wording_append(line, "%s", field_text(member, "name"));
	if (!field_is(member, "name", wording_member_word(member, members).text))
		wording_append(line, " (%.16s)", field_text(member, "device"));
}

static void append_roles(json_t *line, const json_t *computer)
{
	json_auto_t *seen = json_object();
	bool is_keeper = false;

	for (size_t i = 0; i < json_array_size(computer); i++) {
		const json_t *member = json_array_get(computer, i);
		const char *role = field_is(member, "role", "none") ? "former member"
								    : field_text(member, "role");

		if (!json_object_get(seen, role))
			wording_append(line, "%s%s", i ? " or " : ", ", role);
		field_set_flag(seen, role, true);
		is_keeper |= field_flag(member, "keeper");
	}
	if (is_keeper)
		wording_append(line, ", full copy");
}

static bool has_ended_everywhere(const json_t *computer)
{
	for (size_t i = 0; i < json_array_size(computer); i++)
		if (!show_dates_has_ended(json_array_get(computer, i)))
			return false;
	return true;
}

static void append_contact(json_t *line, const json_t *member)
{
	const bool is_connected = field_flag(member, "connected");

	if (is_connected && dht_notes_describe(member)) /* Its session is stalled. */
		wording_append(line, ", no longer answers");
	else if (field_is(member, "route", "relayed"))
		wording_append(line, ", %s through %s", is_connected ? "connected" : "reachable",
			       field_text(member, "through"));
	else if (field_is(member, "route", "tunnel"))
		wording_append(line, ", connected through a tunnel");
	else if (is_connected)
		wording_append(line, ", connected at %s, direct", field_text(member, "address"));
	else
		wording_append(line, ", %s", wording_presence(member).text);
}

static enum progress progress_of(const json_t *member)
{
	return node_progress_parse(field_text(member, "progress"));
}

/* Say how far the computer is in its worst folders, and name those unless they are all. */
static void append_progress(json_t *line, const json_t *computer)
{
	static const char *const texts[PROGRESS_STATES] = {
		[PROGRESS_LACKS_CHANGES] = "behind: it has not confirmed all changes",
		[PROGRESS_LACKS_FILES] = "behind: it has not confirmed all files",
		[PROGRESS_UNKNOWN] = "it is not known what it has",
		[PROGRESS_COMPLETE] = "has all changes known here"};
	json_auto_t *folders = json_string("");
	enum progress worst = PROGRESS_COMPLETE;
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(computer); i++)
		worst = MIN(worst, progress_of(json_array_get(computer, i)));
	for (size_t i = 0; i < json_array_size(computer); i++)
		if (progress_of(json_array_get(computer, i)) == worst)
			wording_append(folders, "%s \"%s\"", count++ ? "," : " in",
				       field_text(json_array_get(computer, i), "folder"));
	wording_append(line, "; %s%s", texts[worst],
		       folders && count < json_array_size(computer) ? json_string_value(folders)
								    : "");
}

/* ---- faults ---- */

static struct phrase whole_seconds(uint64_t ms)
{
	return format_duration((ms + 999) / 1000);
}

static void print_version(const json_t *member)
{
	const unsigned version = (unsigned)field_number(member, "other_wire_version");

	if (field_flag(member, "too_old"))
		output_say("    it " FEATURES_TOO_OLD ". Upgrade peerfs on that computer");
	if (version)
		output_say("    it uses protocol version %u, and this computer uses version %u. "
			   "Upgrade peerfs on %s computer",
			   version, WIRE_VERSION, version > WIRE_VERSION ? "this" : "that");
}

static void print_conduct(const json_t *member)
{
	const uint64_t violations = field_number(member, "lies");
	const bool unreadable = field_flag(member, "unreadable");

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

static void print_faults(const json_t *computer)
{
	const json_t *outdated = NULL, *member;
	size_t i;

	if (dht_notes_describe(best_connected(computer)))
		output_say("    %s", dht_notes_describe(best_connected(computer)));
	json_array_foreach(computer, i, member)
	{
		if (field_flag(member, "too_old") || field_number(member, "other_wire_version"))
			outdated = member;
		if (field_flag(member, "full"))
			output_say("    it has no space for some files of \"%s\"",
				   field_text(member, "folder"));
		if (field_number(member, "set_aside_bundles"))
			output_say("    it has quarantined changes from this computer. Run: peerfs "
				   "status %s",
				   output_quote(field_text(member, "folder")));
		print_conduct(member);
	}
	if (outdated)
		print_version(outdated);
}

/* ---- the list ---- */

static void print_computer(const json_t *computer, const json_t *members)
{
	const json_t *member = best_connected(computer);
	json_auto_t *line = json_string("");

	append_name(line, member, members);
	append_roles(line, computer);
	if (field_flag(member, "self")) {
		wording_append(line, ", this computer");
	} else {
		if (has_ended_everywhere(computer))
			wording_append(line, ", its access has ended");
		append_contact(line, member);
		append_progress(line, computer);
		if (!wording_is_reachable(member))
			wording_append(line, "; it may have work that it has not sent");
	}
	output_say("  %s", line ? json_string_value(line) : wording_member(member));
	print_faults(computer);
}

static void print_person(json_t *computers, const char *person, const char *heading,
			 const json_t *members)
{
	const char *id;
	json_t *computer;

	json_object_foreach(computers, id, computer)
	{
		if (strcasecmp(person_of(computer), person) != 0)
			continue;
		if (heading) {
			(void)fputs(terminal_colour(stdout, COLOUR_BOLD), stdout);
			output_escaped(stdout, bytes_text(heading));
			(void)puts(terminal_colour(stdout, COLOUR_NONE));
		}
		heading = NULL;
		print_computer(computer, members);
	}
}

void show_peers(const json_t *answer)
{
	const json_t *members = json_object_get(answer, "peers");
	json_auto_t *computers = group_by_computer(members);
	const char *person = next_person(computers, "");

	if (!json_array_size(members))
		output_say("no folder is open. Run: peerfs status");
	print_person(computers, "", person ? "Computers without a person's name" : "Computers",
		     members);
	for (; person; person = next_person(computers, person))
		print_person(computers, person, person, members);
}
