// SPDX-License-Identifier: MIT
/* event_text.c - see event_text.h */
#include "cli/watch/event_text.h"
#include "cli/client/locate.h"
#include "cli/status/problem.h"
#include "cli/status/show_alerts.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "os/clock.h"
#include "os/field.h"

enum fix { FIX_NONE, FIX_CONFLICTS, FIX_DECIDE, FIX_STATUS };

/* A text follows the condition's subject: its path, its device, or nothing. */
static const struct kind {
	const char *condition;
	enum problem_kind problem; /* PROBLEM_OTHER if the condition is not a problem */
	const char *began_type, *began_text;
	const char *ended_type, *ended_text;
	enum fix fix;
} kinds[] = {
	{"conflict", PROBLEM_CONFLICTS, "conflict", ":", "resolved", ": the conflict has ended",
	 FIX_CONFLICTS},
	{"member", PROBLEM_OTHER, "joined", " has joined", "left", " is no longer a member",
	 FIX_NONE},
	{"mass_change", PROBLEM_MASS_CHANGE, "alert", " has removed or rewritten", "alert_ended",
	 ": the note about its mass change has ended", FIX_DECIDE},
	{"large_change", PROBLEM_LARGE_CHANGE, "alert", " has deleted, trashed or rewritten",
	 "alert_ended", ": the note about its large change has ended", FIX_DECIDE},
	{"many_deleted", PROBLEM_MANY_DELETED, "alert", " has deleted or trashed", "alert_ended",
	 ": the note about its deletions has ended", FIX_DECIDE},
	{"held", PROBLEM_QUARANTINE, "alert", " has made changes that are held back", "alert_ended",
	 " has no undecided changes any more", FIX_DECIDE},
	{"held_there", PROBLEM_QUARANTINED_THERE, "alert", " holds back changes of this computer",
	 "alert_ended", " no longer holds back changes of this computer", FIX_STATUS},
	{"claim_contested", PROBLEM_CLAIM_BROKEN, "claim", " is also claimed by", "claim_ended",
	 " is no longer claimed twice", FIX_STATUS},
	{"claim_forced", PROBLEM_CLAIM_BROKEN, "claim",
	 ": the claim of this computer was released by", "claim_ended",
	 ": the forced release is acknowledged", FIX_STATUS},
	{"locked", PROBLEM_LOCKED, "locked",
	 " cannot be changed here until its program is closed on", "unlocked",
	 " is no longer locked", FIX_NONE},
	{"disk_full", PROBLEM_DISK_FULL, "error", "the store's disk is full", "recovered",
	 "the store's disk has free space again", FIX_STATUS},
	{"damaged", PROBLEM_DAMAGED, "error", "stored data is damaged", "recovered",
	 "the damaged data has been replaced", FIX_STATUS},
	{"removed", PROBLEM_NOT_MEMBER, "error", "this computer was removed from the folder",
	 "recovered", "this computer is a member again", FIX_STATUS},
};

/* Returns NULL for a condition that only a newer daemon knows. */
static const struct kind *kind_of(const json_t *condition)
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (field_is(condition, "condition", kinds[i].condition))
			return &kinds[i];
	return NULL;
}

bool event_text_is_quiet(const json_t *condition, const char *mute)
{
	const struct kind *kind = kind_of(condition);

	if (json_object_get(condition, "others")) /* It is a conflict between other people. */
		return true;
	return kind && kind->problem != PROBLEM_OTHER &&
	       (problem_row(kind->problem)->notify != ANNOUNCE_EACH ||
		problem_is_muted(kind->problem, mute));
}

json_t *event_text_plain(const char *type, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	json_t *event = json_pack("{s:I, s:s, s:o}", "time_ms", (json_int_t)clock_wall_ms(), "type",
				  type, "text", json_vsprintf(format, args));

	va_end(args);
	return event;
}

static json_t *describe(const json_t *condition, const char *type, const char *text,
			const char *detail)
{
	static const char *const keys[] = {"folder",    "condition",     "path",  "path_hex",
					   "name",      "device",        "role",  "files",
					   "directory", "directory_hex", "others"};
	const char *path = field_text(condition, "path");
	const char *subject = path[0] ? path : wording_member(condition);
	json_t *event = event_text_plain(type, "%s%s%s", subject, text, detail);

	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		(void)json_object_set(event, keys[i], json_object_get(condition, keys[i]));
	return event;
}

static struct phrase device_word(const json_t *condition, json_t *known)
{
	json_t *members = json_array(), *other;
	const char *key;

	json_object_foreach(known, key, other)
	{
		if (field_is(other, "condition", "member") &&
		    field_is(other, "folder", field_text(condition, "folder")))
			(void)json_array_append(members, other);
	}
	const struct phrase word = wording_member_word(condition, members);

	json_decref(members);
	return word;
}

static json_t *commands_for(const json_t *condition, enum fix fix, json_t *known)
{
	const char *folder = output_quote(field_text(condition, "folder"));

	if (fix == FIX_CONFLICTS)
		return json_pack("[s]", "peerfs conflicts");
	/* A retired device may save its changes as files, and then they must not be accepted. */
	if (fix == FIX_STATUS || field_flag(condition, "retired") || field_flag(condition, "saved"))
		return json_pack("[o]", json_sprintf("peerfs status %s", folder));
	if (fix == FIX_NONE)
		return NULL;
	const char *device = output_quote(device_word(condition, known).text);

	return json_pack("[o, o]", json_sprintf("peerfs accept %s %s", device, folder),
			 json_sprintf("peerfs reject %s %s", device, folder));
}

/* Add the directory of an accident to its text, and a command that will never undo a later one. */
static void add_undo(json_t *event, const json_t *condition)
{
	const char *dir = field_text(condition, "directory");
	const json_t *reject = json_array_get(json_object_get(event, "commands"), 1);

	if (!reject)
		return;
	field_set(event, "undo",
		  json_sprintf("%s --at %s", json_string_value(reject),
			       show_alerts_time_word(condition).text));
	field_set(event, "text",
		  json_sprintf("%s %s%s. To undo it, run: %s", field_text(event, "text"),
			       dir[0] ? "in " : "across the folder", dir,
			       field_text(event, "undo")));
}

json_t *event_text_began(const json_t *condition, json_t *known)
{
	const struct kind *kind = kind_of(condition);
	char detail[256] = "";

	if (!kind)
		return NULL;
	if (json_object_get(condition, "role"))
		(void)snprintf(detail, sizeof(detail), " as %s",
			       wording_role(field_text(condition, "role")));
	else if (json_object_get(condition, "files"))
		(void)snprintf(
			detail, sizeof(detail), " at least %s",
			format_count(field_number(condition, "files"), "file", "files").text);
	else if (json_object_get(condition, "what"))
		(void)snprintf(detail, sizeof(detail), "%s%s",
			       kind->fix == FIX_DECIDE ? ": it " : " ",
			       field_text(condition, "what"));
	json_t *event = describe(condition, kind->began_type, kind->began_text, detail);

	if (json_object_get(condition, "others"))
		wording_append(json_object_get(event, "text"), ", by %s",
			       field_text(condition, "others"));
	field_set(event, "commands", commands_for(condition, kind->fix, known));
	if (json_object_get(condition, "directory"))
		add_undo(event, condition);
	return event;
}

json_t *event_text_ended(const json_t *condition)
{
	const struct kind *kind = kind_of(condition);

	return kind ? describe(condition, kind->ended_type, kind->ended_text, "") : NULL;
}

json_t *event_text_problem(const char *folder, json_t *problem)
{
	json_t *event = event_text_plain("problem", "%s", field_text(problem, "text"));

	(void)json_object_update_missing(event, problem);
	field_set_text(event, "folder", folder);
	/* The fixes are safe only together with their explanations, which status prints. */
	field_set(event, "commands", commands_for(event, FIX_STATUS, NULL));
	return event;
}

json_t *event_text_logged(const json_t *logged)
{
	const char *text = field_text(logged, "text"), *colon = strstr(text, ": ");
	char name[CONF_FOLDER_NAME_MAX + 2];
	struct located folder;

	/* A line about a folder starts with its name. */
	(void)snprintf(name, sizeof(name), "%.*s", colon ? (int)(colon - text) : 0, text);
	const bool has_folder = colon && locate_by_name(name, &folder);
	json_t *event = event_text_plain(field_flag(logged, "error") ? "error" : "warning", "%s",
					 has_folder ? colon + 2 : text);

	(void)json_object_set(event, "time_ms", json_object_get(logged, "time_ms"));
	if (has_folder)
		field_set_text(event, "folder", name);
	return event;
}
