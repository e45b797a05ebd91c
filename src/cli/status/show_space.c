// SPDX-License-Identifier: MIT
/* show_space.c - text about the space in a store, for status, du and gc */
#include "cli/status/show_space.h"
#include "cli/client/field.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"

/* ---- the parts of a store ---- */

static void print_part(const char *indent, uint64_t bytes, const char *text)
{
	output_say("%s%9s  %s", indent, format_bytes(bytes).text, text);
}

void show_space_parts(const json_t *space, const char *indent)
{
	static const struct {
		const char *key, *text;
		bool always;
	} parts[] = {
		{"history", "history", true},
		{"cache", "cache", true},
		{"garbage", "garbage", true},
		{"metadata", "metadata", true},
		{"recent_writes", "recent writes, stored twice for about a minute", false},
		{"ignored", "ignored files", false},
		{"reserve", "reserve for a full disk", false},
		{"unclassified", "not measured yet", false},
	};
	const uint64_t only_copy = field_number(space, "only_copy");
	char current[160] = "current files";

	if (!space)
		return;
	if (field_flag(space, "helper")) {
		print_part(indent, field_number(space, "unclassified"), "encrypted contents");
		print_part(indent, field_number(space, "garbage"), "garbage");
		print_part(indent, field_number(space, "metadata"), "metadata");
		print_part(indent, field_number(space, "reserve"), "reserve for a full disk");
		return;
	}
	if (only_copy)
		(void)snprintf(current, sizeof(current),
			       "current files (%s cannot be evicted: too few keepers)",
			       format_bytes(only_copy).text);
	print_part(indent, field_number(space, "current"), current);
	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		if (parts[i].always || field_number(space, parts[i].key))
			print_part(indent, field_number(space, parts[i].key), parts[i].text);
}

/* ---- problems ---- */

static void add_blocker(json_t *problems, const json_t *member, uint64_t bytes, const char *folder)
{
	const char *name = wording_member(member);
	const uint64_t since_ms = field_number(member, "since_ms");
	json_t *p = problem_add(problems, PROBLEM_COLLECTION_BLOCKED,
				"%s%sold versions cannot be freed because of %s",
				bytes ? format_bytes(bytes).text : "", bytes ? " of " : "", name);

	if (field_is(member, "why", "too_old")) {
		problem_explain(p, "Its version of peerfs cannot tell a helper what is still in "
				   "use. Upgrade peerfs on that device.");
		return;
	}
	if (!field_is(member, "why", "absent")) {
		problem_explain(p,
				"It is connected, but has not confirmed the latest changes. It "
				"may be paused, hold changes back, or have an old version open.");
		problem_fix(p, "On that device, run", "peerfs status");
		return;
	}
	problem_explain(p,
			"It has not been heard from%s%s, and edits that it makes offline may "
			"need those versions.",
			since_ms ? " since " : "", since_ms ? wording_time(since_ms).text : "");
	problem_fix(p, "Connect it. If it is gone for good, run", "peerfs retire %s %s",
		    output_quote(field_flag(member, "ambiguous")
					 ? field_text(member, "device")
					 : wording_member_word(member, NULL).text),
		    output_quote(folder));
}

static void add_blockers(json_t *problems, const json_t *retained, const char *folder,
			 bool connected_too)
{
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(retained, "members"), i, member)
	{
		if (connected_too || !field_is(member, "why", "behind"))
			add_blocker(problems, member, field_number(retained, "unacknowledged"),
				    folder);
	}
	if (!field_flag(retained, "needs_admin"))
		return;
	json_t *p = problem_add(problems, PROBLEM_COLLECTION_BLOCKED,
				"old versions cannot be freed on the word of a single writer");

	problem_explain(p, "A helper needs an admin, or two writers, to tell it what is in use.");
}

static void check_streaming(json_t *problems, const json_t *folder)
{
	const char *name = field_text(folder, "name");
	const bool by_size = field_is(folder, "streaming", "cache_size");

	if (!field_text(folder, "streaming")[0])
		return;
	json_t *p = problem_add(problems, PROBLEM_STREAMING,
				"files from other devices are read without being stored");

	problem_explain(p, "%s They cannot be read offline.",
			by_size ? "Contents that cannot be evicted fill cache_size."
				: "The disk has no free space beyond keep_free.");
	problem_fix(p, "To see what takes the space", "peerfs du %s", output_quote(name));
}

void show_space_diagnose(json_t *problems, const json_t *folder)
{
	check_streaming(problems, folder);
	/* A connected member normally confirms within seconds. */
	add_blockers(problems, json_object_get(json_object_get(folder, "space"), "retained"),
		     field_text(folder, "name"), false);
}

void show_space_usage(const json_t *answer)
{
	const json_t *space = json_object_get(answer, "space");

	if (!space)
		return;
	json_t *problems = json_array();

	output_say("  the store takes %s on this device:",
		   format_bytes(field_number(space, "total")).text);
	show_space_parts(space, "  ");
	add_blockers(problems, json_object_get(space, "retained"), field_text(answer, "folder"),
		     false);
	problem_print_all(problems);
	json_decref(problems);
}

/* ---- gc ---- */

static void print_retained(const json_t *retained, const char *folder)
{
	static const struct {
		const char *key, *text, *label, *command, *suffix;
	} reasons[] = {
		{"retention", "of history is too recent", "To free all history", "gc",
		 " --older-than 0"},
		{"mass_changes", "can undo a mass change", "To decide about it", "status", ""},
		{"held_changes", "belongs to quarantined changes", "To decide about them", "status",
		 ""},
		{"conflicts", "is the base of unresolved conflicts", "To list them", "conflicts",
		 ""},
		{"unacknowledged", "waits for other members to confirm its removal", NULL, NULL,
		 ""},
		{"open", "belongs to removed or replaced files that a program has open", NULL, NULL,
		 ""},
		{"unread", "may belong to versions that no connected device can describe",
		 "To see who is connected", "status", ""},
	};

	for (size_t i = 0; i < ARRAY_LEN(reasons); i++) {
		const uint64_t bytes = field_number(retained, reasons[i].key);

		if (!bytes)
			continue;
		output_say("  not freed: %s %s", format_bytes(bytes).text, reasons[i].text);
		if (reasons[i].command)
			output_say("    %s: peerfs %s %s%s", reasons[i].label, reasons[i].command,
				   output_quote(folder), reasons[i].suffix);
	}
}

void show_space_collected(const json_t *folder)
{
	const char *name = field_text(folder, "name");
	const json_t *retained = json_object_get(folder, "retained");
	const uint64_t freed = field_number(folder, "freed");
	const uint64_t versions = field_number(folder, "versions");
	const bool dry_run = field_flag(folder, "dry_run");
	json_t *problems = json_array();

	if (freed)
		output_say("%s: %s %s", name, dry_run ? "would free about" : "freed",
			   format_bytes(freed).text);
	else
		output_say("%s: nothing %s freed", name, dry_run ? "would be" : "was");
	if (versions)
		output_say("  %s %s deleted from the history",
			   format_count(versions, "old version", "old versions").text,
			   dry_run         ? "would be"
			   : versions == 1 ? "was"
					   : "were");
	if (dry_run && field_flag(json_object_get(folder, "space"), "helper"))
		output_say(
			"  a helper finds its garbage only in a real run, by asking the members");
	print_retained(retained, name);
	add_blockers(problems, retained, name, true);
	problem_print_all(problems);
	json_decref(problems);
	output_say("  the store takes %s",
		   format_bytes(field_number(json_object_get(folder, "space"), "total")).text);
}
