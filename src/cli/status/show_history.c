// SPDX-License-Identifier: MIT
/* show_history.c - the text of conflicts, resolve, versions and restore */
#include "cli/client/client.h"
#include "cli/status/diagnose.h"
#include "cli/status/problem.h"
#include "cli/status/show.h"
#include "cli/status/wording.h"
#include "codec/gitref.h"
#include "os/field.h"
#include "replica/special/repo.h"

/* Return a path below a mount point as one shell word, valid as long as output_quote()'s result. */
static const char *quote_path(const char *mount, const json_t *object, const char *key)
{
	char bytes[PATHS_ENTRY_MAX], *whole;
	const bool fits = client_read_path(object, key, bytes, sizeof(bytes));

	if (asprintf(&whole, "%s%s", mount, fits ? bytes : field_text(object, key)) < 0)
		return "...";
	const char *word = output_quote(whole);

	free(whole);
	return word;
}

/* ---- conflicts ---- */

static bool is_stored_for_another(const json_t *side)
{
	return json_object_get(side, "stored_for") != nullptr;
}

static bool is_own_side(const json_t *side, const char *own_name)
{
	return field_is(side, "device", own_name) && !is_stored_for_another(side);
}

static bool has_stored_side(const json_t *conflict)
{
	return is_stored_for_another(conflict) ||
	       is_stored_for_another(json_object_get(conflict, "with"));
}

const char *show_conflict_text(const json_t *conflict)
{
	/* The kind, its text, and the text if both sides name the same device. */
	static const char *const texts[][3] = {
		{"content", "edited twice, on different computers",
		 "edited twice, for example during a conflict or after a restore from a backup"},
		{"name", "two computers each put a file under the same name",
		 "two files got the same name, for example by a move or a restore from a backup"},
		{"kept", "removed on one computer and edited on another, so it was kept",
		 "both removed and edited, so it was kept"},
		{"renamed-twice", "renamed differently on two computers"},
		{"move-skipped", "not moved, because the directory would contain itself"},
		{"survivors", "removed on one computer while another worked in it, so it was kept"},
		{"renamed",
		 "edited on one computer while another gave its name to a different file"},
	};
	const char *device = field_text(conflict, "device");
	const bool same_device = device[0] && !has_stored_side(conflict) &&
				 field_is(json_object_get(conflict, "with"), "device", device);
	const char *kind =
		field_flag(conflict, "edited_twice") ? "content" : field_text(conflict, "kind");

	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		if (strcmp(kind, texts[i][0]) == 0)
			return same_device && texts[i][2] ? texts[i][2] : texts[i][1];
	return field_text(conflict, "what");
}

static void print_side(const char *label, const char *mount, const json_t *side)
{
	const char *device = field_text(side, "device"), *path = field_text(side, "path");
	const struct phrase time = wording_time(field_number(side, "time_ms"));

	if (!side)
		return;
	if (!device[0]) /* it has no versions */
		output_say("    %-6s %s, %s", label, field_text(side, "type"),
			   quote_path(mount, side, "path"));
	else if (field_text(side, "state")[0])
		output_say("    %-6s %s  %s, %s", label, time.text, device,
			   field_text(side, "state"));
	else if (is_stored_for_another(side))
		output_say("    %-6s %s  %s through %s, %s%s%s", label, time.text,
			   field_text(side, "stored_for")[0] ? field_text(side, "stored_for")
							     : "an upload",
			   field_is(side, "stored_for", device) ? "its gateway" : device,
			   format_bytes(field_number(side, "size")).text, path[0] ? ", " : "",
			   path[0] ? quote_path(mount, side, "path") : "");
	else
		output_say("    %-6s %s  %s, %s%s%s", label, time.text, device,
			   format_bytes(field_number(side, "size")).text, path[0] ? ", " : "",
			   path[0] ? quote_path(mount, side, "path") : "");
}

/* Return the word by which resolve selects a side.  An entry without versions has no author. */
static const char *side_label(const json_t *side, const char *own_name, const char *unknown)
{
	if (!own_name[0] || !field_text(side, "device")[0])
		return unknown;
	return is_own_side(side, own_name) ? "mine" : "theirs";
}

static void print_tip(const char *label, const json_t *tip)
{
	const char *ref = field_text(tip, "ref");

	if (strncmp(ref, "refs/heads/", strlen("refs/heads/")) == 0)
		ref += strlen("refs/heads/");
	output_say("%s%s  %s, %s", label, field_text(tip, "commit"), field_text(tip, "device"),
		   ref);
}

/* Print how to merge a conflict branch.  The work tree has the files of both sides, so git refuses
 * to merge until that branch's changes are in a stash.  Only its paths go there, because a stash of
 * all untracked files would share the ignored ones. */
static void print_merge(const json_t *tip)
{
	static const char heads[] = "refs/heads/";
	const char *ref = field_text(tip, "ref");
	struct bytes stem, label;

	if (!bytes_prefix(bytes_text(ref), bytes_text(heads)))
		return;
	const char *branch = ref + strlen(heads);

	if (branch[0] == '-') /* git would take it for an option. */
		return;
	if (!gitref_conflict_parts(bytes_text(branch), &stem, &label))
		return;
	const char *word = output_quote(branch);

	output_say("    To merge the tips after that, run this on the branch %.*s:", (int)stem.len,
		   (const char *)stem.at);
	output_say("    git diff -z --name-only --no-renames ...%s | git update-index -z --add "
		   "--remove --stdin && git stash && git merge %s",
		   word, word);
}

static void print_repository(const json_t *conflict, const char *mount)
{
	const json_t *tips = json_object_get(conflict, "tips");
	const json_t *entries = json_object_get(conflict, "entries");

	for (size_t i = 0; i < json_array_size(tips); i++)
		print_tip("    tip   ", json_array_get(tips, i));
	for (size_t i = 0; !json_array_size(tips) && i < json_array_size(entries); i++)
		output_say("    file  %s", quote_path(mount, json_array_get(entries, i), "path"));
	if (field_flag(conflict, "needs_repair"))
		output_say(
			"    git fails or misses branches until a computer that may write runs:");
	else
		output_say("    To keep every tip as a branch, run:");
	output_say("    peerfs resolve %s --keep both", quote_path(mount, conflict, "path"));
	for (size_t i = 0; i < json_array_size(tips); i++)
		print_merge(json_array_get(tips, i));
}

static void print_emptied(const json_t *conflict, const char *mount)
{
	output_say("    moved by %s, emptied by %s", field_text(conflict, "moved_by"),
		   field_text(conflict, "emptied_by"));
	output_say("    To bring the files back: peerfs resolve %s --keep base",
		   quote_path(mount, conflict, "path"));
	output_say("    To leave it as it is: peerfs resolve %s --keep both",
		   quote_path(mount, conflict, "path"));
}

static void print_joined(const json_t *conflict, const char *mount)
{
	const json_t *part;
	size_t i;

	json_array_foreach(json_object_get(conflict, "renamed_from"), i, part)
	{
		if (field_text(part, "path")[0])
			output_say("    To get a copy of the directory that %s renamed: peerfs "
				   "restore %s",
				   field_text(part, "device"), quote_path(mount, part, "path"));
	}
	output_say("    To end the conflict and leave it as it is: peerfs resolve %s --keep both",
		   quote_path(mount, conflict, "path"));
}

static void print_conflict(const json_t *conflict, const json_t *mounts, const json_t *own_names)
{
	const char *folder = field_text(conflict, "folder");
	const char *mount = field_text(mounts, folder)[0] ? field_text(mounts, folder) : folder;
	const json_t *with = json_object_get(conflict, "with");
	const char *own_name = field_text(own_names, folder);

	/* Between two other devices, "theirs" would mean both. */
	if (field_text(conflict, "device")[0] && field_text(with, "device")[0] &&
	    !is_own_side(conflict, own_name) && !is_own_side(with, own_name))
		own_name = "";
	output_say("%s: %s", quote_path(mount, conflict, "path"), show_conflict_text(conflict));
	if (field_text(conflict, "others")[0])
		output_say("    It is between the edits of %s.", field_text(conflict, "others"));
	if (field_is(conflict, "kind", "git")) {
		print_repository(conflict, mount);
		return;
	}
	if (field_text(conflict, "device")[0])
		print_side(side_label(conflict, own_name, "one"), mount, conflict);
	print_side(side_label(with, own_name, "other"), mount, with);
	print_side("base", mount, json_object_get(conflict, "base"));
	if (json_object_get(conflict, "emptied_by"))
		print_emptied(conflict, mount);
	if (json_object_get(conflict, "renamed_from"))
		print_joined(conflict, mount);
	if (json_object_get(conflict, "mergeable"))
		output_say("    %s: peerfs resolve %s --merge",
			   field_flag(conflict, "mergeable") ? "It can be merged"
							     : "If it is text, try",
			   quote_path(mount, with, "path"));
}

/* Returns true if any folder has quarantined changes. */
static bool print_quarantine(json_t *folders)
{
	const char *name;
	json_t *list;
	bool any = false;

	json_object_foreach(folders, name, list)
	{
		if (!json_array_size(list))
			continue;
		json_t *problems = json_array();

		output_say("%s: some changes are not applied", name);
		diagnose_quarantine(problems, list, name, NULL, false);
		problem_print_all(problems);
		json_decref(problems);
		any = true;
	}
	return any;
}

static void print_whole_hint(const char *work_tree, const char *repository)
{
	if (repo_system_of(bytes_text(repository)) == REPO_JUJUTSU) {
		output_say("Jujutsu merges the operations of both sides by itself. To keep them, "
			   "run:");
		output_say("    peerfs resolve %s --all --keep both", output_quote(work_tree));
		return;
	}
	output_say("Resolving single files in %s can corrupt the repository. "
		   "Before you change it, run:",
		   repository);
	output_say("    peerfs resolve %s --whole --keep mine|theirs|DEVICE",
		   output_quote(work_tree));
}

/* Name the safe command once for each repository that must be resolved as a whole.  Return the
 * number of conflicts in them. */
static size_t print_whole_hints(const json_t *answer)
{
	json_t *seen = json_object(), *conflict;
	size_t i, count = 0;

	json_array_foreach(json_object_get(answer, "conflicts"), i, conflict)
	{
		const char *mount = field_text(json_object_get(answer, "mounts"),
					       field_text(conflict, "folder"));
		static char path[PATHS_ENTRY_MAX];
		const char *slash = client_read_path(conflict, "repository", path, sizeof(path))
					    ? strrchr(path, '/')
					    : NULL;
		char *top;

		if (!slash || !mount[0] ||
		    asprintf(&top, "%s%.*s", mount, (int)(slash - path), path) < 0)
			continue;
		count++;
		if (!json_object_get(seen, top))
			print_whole_hint(top, slash + 1);
		(void)json_object_set_new_nocheck(seen, top, json_true());
		free(top);
	}
	json_decref(seen);
	return count;
}

void show_conflicts(const json_t *answer)
{
	const uint64_t left_out = field_number(answer, "left_out");
	const json_t *conflict;
	bool has_survivors = false, has_forks = false;
	size_t count;

	json_array_foreach(json_object_get(answer, "conflicts"), count, conflict)
	{
		has_survivors |= field_is(conflict, "kind", "survivors");
		has_forks |= !has_stored_side(conflict) || json_object_get(conflict, "base");
		print_conflict(conflict, json_object_get(answer, "mounts"),
			       json_object_get(answer, "own_names"));
	}
	if (left_out)
		output_say("%s listed when these are resolved",
			   format_count(left_out, "more conflict is", "more conflicts are").text);
	const bool has_others = count > print_whole_hints(answer);

	if (has_others && !has_forks) { /* "base" and --whole need the fork in this folder. */
		output_say(
			"To resolve one: peerfs resolve PATH --keep mine|theirs|both|PERSON|NAME");
		output_say("Add --all to resolve every conflict below PATH.");
	} else if (has_others) {
		output_say("To resolve one: peerfs resolve PATH --keep "
			   "mine|theirs|both|base|DEVICE|NAME");
		output_say("Add --all to resolve every conflict below PATH.");
		output_say(
			"If a directory's files belong together, as in a database, use instead:");
		output_say("peerfs resolve DIR --whole --keep mine|theirs|DEVICE");
		if (has_survivors)
			output_say(
				"To get back the rest of a removed directory, do that first, and "
				"keep the side that worked in it.");
	}
	if (!print_quarantine(json_object_get(answer, "quarantine")) && count == 0)
		output_say("no conflicts");
}

static void print_directory(const json_t *dir)
{
	const char *path = field_text(dir, "path"), *other = field_text(dir, "other");

	output_say("%s: changed %s", output_quote(path),
		   format_count(field_number(dir, "changed"), "entry", "entries").text);
	if (other[0])
		output_say("To switch sides, run: peerfs resolve %s --whole --again --keep %s",
			   output_quote(path), output_quote(other));
	else
		output_say("The history lacks part of the other side, so you cannot switch to it.");
}

static void print_plan(const json_t *plan)
{
	const uint64_t changed = field_number(plan, "changed"), later = field_number(plan, "later");
	const json_t *entry;
	size_t listed;

	output_say("%s: would change %s", output_quote(field_text(plan, "path")),
		   format_count(changed, "entry", "entries").text);
	json_array_foreach(json_object_get(plan, "entries"), listed, entry)
	{
		output_say("  %-7s %s%s", field_text(entry, "action"),
			   output_quote(field_text(entry, "path")),
			   field_flag(entry, "later") ? " (changed after the sides met)" : "");
	}
	if (changed > listed)
		output_say("  and %s more", format_number(changed - listed).text);
	if (later)
		output_say("This undoes later changes to %s.",
			   format_count(later, "entry", "entries").text);
}

static void print_ended_rules(const json_t *file)
{
	const json_t *lines = json_object_get(file, "lines");
	const char *path = output_quote(field_text(file, "path"));

	if (json_array_size(lines))
		output_say("%s: these ignore rules no longer apply. Add those that you still need:",
			   path);
	for (size_t i = 0; i < json_array_size(lines); i++)
		output_say("  %s", json_string_value(json_array_get(lines, i)));
	if (!field_flag(file, "complete"))
		output_say(
			"%s: ignore rules that are not listed here may have ended. To compare the "
			"versions, run: peerfs versions %s",
			path, path);
}

void show_resolved(const json_t *answer)
{
	const uint64_t resolved = field_number(answer, "resolved");
	const uint64_t unresolved = field_number(answer, "unresolved");
	const json_t *failure, *dir, *path, *dropped = json_object_get(answer, "dropped");
	size_t listed;

	json_array_foreach(json_object_get(answer, "plans"), listed, dir)
	{
		print_plan(dir);
	}
	if (resolved == 1)
		output_say("resolved %s", field_text(answer, "file"));
	else if (!listed)
		output_say("resolved %s", format_count(resolved, "conflict", "conflicts").text);
	json_array_foreach(json_object_get(answer, "directories"), listed, dir)
	{
		print_directory(dir);
	}
	json_array_foreach(json_object_get(answer, "hidden"), listed, path)
	{
		output_say("%s: an ignored copy on this computer hides the result. Rename or "
			   "remove it to see the shared file.",
			   output_quote(json_string_value(path)));
	}
	json_array_foreach(json_object_get(answer, "ended_rules"), listed, path)
	{
		print_ended_rules(path);
	}
	for (size_t i = 0; i < json_array_size(dropped); i++)
		print_tip("dropped ", json_array_get(dropped, i));
	if (json_array_size(dropped))
		output_say(
			"To get a dropped tip back before git gc removes it, run: git branch NAME "
			"COMMIT");
	json_array_foreach(json_object_get(answer, "failed"), listed, failure)
	{
		output_say("not resolved: %s: %s", output_quote(field_text(failure, "path")),
			   field_text(failure,
				      json_object_get(failure, "message") ? "message" : "why"));
	}
	if (unresolved > listed)
		output_say("%s not resolved. Run: peerfs conflicts",
			   format_count(unresolved - listed, "more conflict was",
					"more conflicts were")
				   .text);
}

/* ---- versions ---- */

static void print_version(const json_t *version)
{
	const uint64_t size = field_number(version, "size");
	const uint64_t until_ms = field_number(version, "until_ms");
	const struct wording_author by = wording_author(version, "by", "by_stored_for");
	const char *name = field_text(version, "name");

	output_say(
		"%s  %s, %s%s%s, %s%s%s%s%s", wording_time(field_number(version, "time_ms")).text,
		wording_author(version, "device", "stored_for").text, format_bytes(size).text,
		field_number(version, "local") < size ? " (not on this computer)" : "",
		field_flag(version, "unfinished") ? ", unfinished" : "",
		field_is(version, "state", "copy") ? "conflict copy" : field_text(version, "state"),
		until_ms ? " " : "", until_ms ? wording_time(until_ms).text : "",
		by.text[0] ? " by " : "", by.text);
	if (name[0])
		output_say("    under the name %s", output_quote(name));
}

/* Print an entry that was removed or moved away. */
static void print_former_entry(const json_t *entry, const char *mount, const char *name)
{
	const char *now = field_text(entry, "now");

	output_say("%s  %s by %s, %s: %s%s%s", wording_time(field_number(entry, "until_ms")).text,
		   field_text(entry, "state"), wording_author(entry, "by", "by_stored_for").text,
		   field_text(entry, "type"), name, now[0] ? ", now " : "",
		   now[0] ? quote_path(mount, entry, "now") : "");
}

void show_versions(const json_t *answer)
{
	const json_t *versions = json_object_get(answer, "versions");
	const json_t *ended = json_object_get(answer, "ended"), *item;
	const json_t *below = json_object_get(answer, "removed_below");
	const bool is_dir = field_is(answer, "type", "dir");
	const bool is_gone = field_number(answer, "until_ms") > 0;
	const char *mount = field_text(answer, "mount");
	size_t i;

	if (is_dir && is_gone)
		print_former_entry(answer, mount, field_text(answer, "path"));
	json_array_foreach(versions, i, item) print_version(item);
	json_array_foreach(ended, i, item)
		print_former_entry(item, mount, field_text(item, "name"));
	json_array_foreach(below, i, item)
		print_former_entry(item, mount, field_text(item, "name"));
	if (field_flag(answer, "more"))
		output_warn("the list is incomplete. Run the command on a subdirectory.");
	if (field_flag(answer, "awaits_history"))
		output_warn("the list may be incomplete, because this computer has not fetched all "
			    "of the history yet. To see what it waits for, run: peerfs status");
	if (json_array_size(ended) || json_array_size(below) || json_array_size(versions) ||
	    is_gone)
		return;
	if (is_dir)
		output_say("the history has nothing that was removed from this directory or moved "
			   "out of it");
	else
		output_say("a %s has no versions", field_text(answer, "type"));
}

void show_restored(const char *path, const json_t *answer)
{
	const struct phrase time = wording_time(field_number(answer, "time_ms"));
	const uint64_t restored = field_number(answer, "restored");
	const uint64_t unchanged = field_number(answer, "unchanged");

	if (restored)
		output_say("restored %s as of %s", path, time.text);
	else if (json_object_get(answer, "history_start_ms"))
		output_say("found nothing to restore in %s as of %s", path, time.text);
	else
		output_say("%s still has the contents that it had at %s: nothing to restore", path,
			   time.text);
	if (json_object_get(answer, "at_ms"))
		output_say("  modes and owners have no history, so changes to them are not undone");
	if (restored && restored + unchanged > 1)
		output_say("  %s restored, %s unchanged",
			   format_count(restored, "entry", "entries").text,
			   format_number(unchanged).text);
	if (restored && field_number(answer, "elsewhere") && !field_number(answer, "unconfirmed"))
		output_say("  its contents are elsewhere, and are fetched when they are read");
}
