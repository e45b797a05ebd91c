// SPDX-License-Identifier: MIT
/* show_alerts.c - print alerts and the outcome of a decision: see show_alerts.h */
#include "cli/status/show_alerts.h"
#include "base/format.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include "os/paths.h"

#define EXAMPLES 5 /* paths that are shown of a list that needs no action */
#define LEFT_SHOWN 10 /* the daemon lists the important reasons first */
#define PATHS_SHOWN 100

struct phrase show_alerts_time_word(const json_t *event)
{
	struct phrase word = wording_time(field_number(event, "began_ms"));
	char *blank = strchr(word.text, ' ');

	if (blank)
		*blank = 'T';
	return word;
}

/* Return true if a device stores a guest's changes to a directory. */
static bool stores_for_guest(const json_t *share, const char *device_id, const char *dir)
{
	const char *shared = field_text(share, "path");

	if (!field_is(share, "computer_id", device_id))
		return false;
	if (field_is(share, "role", "reader"))
		return false;
	if (!json_object_get(share, "path")) /* The shared directory was removed. */
		return false;
	return !shared[0] || paths_is_within(dir, shared);
}

/* Return a new text that names an alert's device, and the guests who may have made the change. */
static json_t *name_authors(const json_t *alert, const json_t *folder, const char *dir)
{
	const json_t *shares = json_object_get(folder, "guests");
	json_t *text = json_string(wording_member(alert));

	for (size_t i = 0; i < json_array_size(shares); i++) {
		const json_t *share = json_array_get(shares, i);

		if (stores_for_guest(share, field_text(alert, "device"), dir))
			wording_append(text, " or the guest %s", field_text(share, "guest"));
	}
	return text;
}

static json_t *add_headline(json_t *problems, const json_t *alert, const json_t *event,
			    const json_t *folder)
{
	const char *dir = field_text(event, "directory");
	json_auto_t *authors = name_authors(alert, folder, dir);
	const char *who = authors ? json_string_value(authors) : wording_member(alert);
	json_auto_t *what =
		json_string(format_count(field_number(event, "files"), "file", "files").text);

	if (dir[0])
		wording_append(what, " in \"%s\"", dir);
	const char *files = what ? json_string_value(what) : "files";

	if (field_is(event, "why", "mass change"))
		return problem_add(problems, PROBLEM_MASS_CHANGE,
				   "mass change: %s removed or rewrote %s", who, files);
	if (field_text(event, "moved_to")[0])
		return problem_add(problems, PROBLEM_MANY_DELETED,
				   "%s moved %s to another folder: %s", wording_member(alert),
				   files, field_text(event, "moved_to"));
	if (field_is(event, "why", "large change"))
		return problem_add(problems, PROBLEM_LARGE_CHANGE, "%s %s %s", who,
				   field_flag(event, "only_deletes") ? "deleted"
								     : "deleted or overwrote",
				   files);
	return problem_add(problems, PROBLEM_MANY_DELETED, "%s deleted %s", who, files);
}

static void add_event(json_t *problems, const json_t *alert, const json_t *event,
		      const json_t *folder, const char *word)
{
	const char *name = field_text(folder, "name");
	const bool has_several = field_number(alert, "changes") > 1;
	const bool needs_time = has_several && event != alert;
	const bool needs_admin = field_flag(alert, "needs_admin");
	const struct phrase time = show_alerts_time_word(event);
	json_t *p = add_headline(problems, alert, event, folder);

	field_set_flag(p, "recent", field_flag(event, "recent"));
	field_set_flag(p, "own", field_flag(event, "own"));
	problem_explain(
		p, "It began %s. %s can undo it until the history expires.%s",
		wording_moment(field_number(event, event == alert ? "time_ms" : "began_ms")).text,
		field_is(folder, "role", "reader") ? "A writer or an admin" : "You",
		needs_admin ? " Only the people who invited you can accept it." : "");
	if (!needs_admin)
		fix_offer(p, has_several ? "To keep all changes of that computer" : "To keep it",
			  FIX_ACCEPT, word, name);
	if (needs_time)
		fix_offer(p, "To undo it", FIX_REJECT_AT, word, name, time.text);
	else
		fix_offer(p, "To undo it", FIX_REJECT, word, name);
}

void show_alerts_latest(json_t *problems, const json_t *alert, const json_t *folder,
			const char *word)
{
	const json_t *event = json_array_get(json_object_get(alert, "events"), 0);

	/* The list leaves out the smaller accidents of this device. */
	add_event(problems, alert, field_is(event, "why", field_text(alert, "why")) ? event : alert,
		  folder, word);
}

void show_alerts_problem(json_t *problems, const json_t *alert, const json_t *folder,
			 const char *word)
{
	const json_t *events = json_object_get(alert, "events");

	for (size_t k = 0; k < json_array_size(events); k++)
		add_event(problems, alert, json_array_get(events, k), folder, word);
}

bool show_alerts_has_recent(const json_t *problems)
{
	for (size_t i = 0; i < json_array_size(problems); i++)
		if (field_flag(json_array_get(problems, i), "recent"))
			return true;
	return false;
}

void show_alerts_extend_verdict(json_t *folder)
{
	field_set(folder, "verdict_text",
		  json_sprintf("%s, %s many files were deleted or overwritten",
			       field_text(folder, "verdict_text"),
			       field_is(folder, "verdict_text", "up to date") ? "but" : "and"));
}

bool show_alerts_fails_doctor(const json_t *problem)
{
	if (!field_flag(problem, "recent"))
		return false;
	if (field_flag(problem, "own")) /* its user has been told, and may have meant it */
		return false;
	/* A small part of a large folder is often deleted on purpose. */
	return problem_kind_of(problem) != PROBLEM_MANY_DELETED;
}

static void print_list(const char *label, const json_t *list, size_t limit)
{
	const json_t *paths = json_object_get(list, "paths");
	const uint64_t count = field_number(list, "count");
	const size_t shown = MIN(json_array_size(paths), limit);

	if (!count)
		return;
	output_say("%s %s:", label, format_count(count, "entry", "entries").text);
	for (size_t k = 0; k < shown; k++) {
		const json_t *entry = json_array_get(paths, k);

		if (json_object_get(entry, "why"))
			output_say("  %s (%s)", field_text(entry, "path"),
				   field_text(entry, "why"));
		else
			output_say("  %s", field_text(entry, "path"));
	}
	if (count > shown)
		output_say("  and %s more", format_number(count - shown).text);
}

static bool has_lost_path(const json_t *list)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(list, "paths"), i, entry)
	{
		const char *path = field_text(entry, "path");

		if (strcmp(path, "...") == 0 || strncmp(path, ".../", strlen(".../")) == 0)
			return true;
	}
	return false;
}

static void print_set_aside(const json_t *files, const char *device, const char *folder)
{
	output_say("If %s saved copies of its changes when it returned, the copies stay, also at "
		   "the paths below.",
		   device);
	print_list("set aside the removal of", json_object_get(files, "removed"), EXAMPLES);
	print_list("set aside the changes to", json_object_get(files, "changed"), PATHS_SHOWN);
	print_list("set aside the creation of", json_object_get(files, "created"), PATHS_SHOWN);
	if (has_lost_path(json_object_get(files, "removed")) ||
	    has_lost_path(json_object_get(files, "changed")) ||
	    has_lost_path(json_object_get(files, "created")))
		output_say("\"...\" stands for a file or directory that was deleted meanwhile, or "
			   "for a very long path.");
	output_say("Earlier changes from %s that were already applied are not undone. To get "
		   "earlier versions back, see: peerfs help restore",
		   device);
	output_say(
		"To see whether the rejected changes can still be applied, run: peerfs status %s",
		output_quote(folder));
}

static void print_undone(const json_t *result, const char *device, const char *folder)
{
	const json_t *left = json_object_get(result, "left");
	const uint64_t unchanged = field_number(result, "unchanged");
	const uint64_t earlier = field_number(result, "earlier_changes");

	print_list("restored", json_object_get(result, "brought_back"), EXAMPLES);
	print_list("reverted the contents of", json_object_get(result, "reverted"), EXAMPLES);
	if (unchanged)
		output_say("%s already restored",
			   format_count(unchanged, "entry was", "entries were").text);
	print_list("left", left, LEFT_SHOWN);
	if (field_number(left, "count"))
		output_say("To see the earlier versions of a file, run: peerfs versions PATH");
	if (earlier)
		output_say("%s still undecided. To see the latest, run: peerfs status %s. To keep "
			   "all, run: peerfs accept %s %s",
			   format_count(earlier, "earlier change is", "earlier changes are").text,
			   output_quote(folder), output_quote(device), output_quote(folder));
}

static void print_decision(const json_t *answer, const char *verb)
{
	const json_t *results = json_object_get(answer, "results");
	const json_t *names = json_object_get(answer, "folders");
	const char *device = field_text(answer, "name");

	for (size_t k = 0; k < json_array_size(names); k++) {
		const char *folder = json_string_value(json_array_get(names, k));
		const json_t *result = json_array_get(results, k);

		if (field_flag(result, "still_held"))
			output_say("%s the changes from %s in \"%s\", except on computers that "
				   "hold them back. Run the command there, too",
				   verb, device, folder);
		else
			output_say("%s the changes from %s in \"%s\", on all computers", verb,
				   device, folder);
		if (field_flag(result, "still_rejected"))
			output_say("Changes from %s that were rejected earlier are not applied. To "
				   "apply them too, run: peerfs accept %s %s",
				   device, output_quote(device), output_quote(folder));
		if (json_object_get(result, "set_aside"))
			print_set_aside(json_object_get(result, "set_aside"), device, folder);
		if (json_object_get(result, "restored"))
			print_undone(result, device, folder);
	}
}

void show_alerts_accepted(const json_t *answer)
{
	print_decision(answer, "accepted");
}

void show_alerts_rejected(const json_t *answer)
{
	print_decision(answer, "rejected");
}
