// SPDX-License-Identifier: MIT
/* show_purge.c - see show_purge.h */
#include "cli/status/show_purge.h"
#include "base/ids.h"
#include "cli/client/client.h"
#include "cli/status/bucket_facts.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include <inttypes.h>
#include <stdlib.h>

#define PRINTED_MAX 30 /* lines of one list */

/* ---- the plan ---- */

struct shown_path {
	char text[1024];
};

/* Return a path with its own bytes if the JSON has a second key for them, because it is not UTF-8.
 */
static struct shown_path bytes_at(const json_t *object, const char *key)
{
	struct shown_path path = {""};

	if (!client_read_path(object, key, path.text, sizeof(path.text)))
		(void)snprintf(path.text, sizeof(path.text), "%s", field_text(object, key));
	return path;
}

/* A file that comes from O_TMPFILE or from an ignored name is created under a random name. */
static bool is_internal(const char *name)
{
	const size_t len = strlen(NAME_UNNAMED_PREFIX);

	return strncmp(name, NAME_UNNAMED_PREFIX, len) == 0 && name[len] &&
	       !name[len + strspn(name + len, "0123456789abcdef")];
}

/* Return a file's path, or a description if it is listed under an internal name. */
static struct shown_path label_of(const json_t *file)
{
	const struct shown_path path = bytes_at(file, "path");
	const char *slash = strrchr(path.text, '/');
	struct shown_path label;

	if (!is_internal(slash ? slash + 1 : path.text))
		return path;
	(void)snprintf(label.text, sizeof(label.text), "a former or temporary file in %.*s/",
		       slash ? (int)(slash - path.text) : 1, slash ? path.text : ".");
	return label;
}

/* Return the absolute form of a file's path, or NULL without memory.  The caller frees it. */
static char *absolute(const char *mount, const json_t *file)
{
	char *path;

	return asprintf(&path, "%s/%s", mount, bytes_at(file, "path").text) < 0 ? NULL : path;
}

char *show_purge_path(const json_t *plan, const json_t *file)
{
	return absolute(field_text(plan, "mount"), file);
}

static bool is_in_plan(const json_t *plan, const json_t *file)
{
	const struct shown_path top = bytes_at(plan, "path");
	const size_t len = strlen(top.text);
	char *path = show_purge_path(plan, file);
	const bool is_in =
		path && strncmp(path, top.text, len) == 0 && (!path[len] || path[len] == '/');

	free(path);
	return is_in;
}

char *show_purge_revived_path(const json_t *plan)
{
	const json_t *file;
	size_t i;

	json_array_foreach(json_object_get(json_object_get(plan, "purge"), "revived"), i, file)
	{
		if (is_in_plan(plan, file))
			return show_purge_path(plan, file);
	}
	return NULL;
}

void show_purge_revived(const json_t *plan)
{
	char *path = show_purge_revived_path(plan);

	if (path)
		output_say("%s has come back since it was purged. Its current contents stay until "
			   "you delete it and purge again.",
			   path);
	free(path);
}

bool show_purge_has_older_history(const json_t *plan)
{
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(plan, "older_history"), i, member)
	{
		if (!field_flag(member, "dropped"))
			return true;
	}
	return false;
}

/* Without a retention time, this device's history always begins after the member's gc. */
static void advise_retention(json_t *problem, const json_t *plan)
{
	char key[256];

	if (!json_is_false(json_object_get(plan, "keeps_history")))
		return;
	(void)snprintf(key, sizeof(key), "folder.%s.keep_versions", field_text(plan, "folder"));
	fix_offer(problem,
		  "keep_versions is 0 here. Raise it until the purge is done. First run here",
		  FIX_KEEP_VERSIONS, key);
}

static void add_older_member(json_t *problems, const json_t *plan, const json_t *member)
{
	const uint64_t days = field_number(plan, "history_days");
	json_t *p = problem_add(
		problems, PROBLEM_PURGE,
		"%s may have versions from before %s, which a purge from here cannot find",
		wording_member(member), wording_time(field_number(plan, "unknown_before_ms")).text);

	if (field_flag(member, "self"))
		problem_explain(p, "An earlier gc has dropped their names, but had to keep the "
				   "versions, for example because a computer was not connected. "
				   "The other computers may have to run gc again afterwards.");
	else
		problem_explain(p,
				"This computer's history begins at that time. Run the purge on an "
				"admin that has the longer history instead, or drop the older "
				"versions of all files on %s and run the purge here again.%s%s",
				wording_member(member),
				days ? " If it is named again, use --older-than 0." : "",
				field_flag(member, "too_old") ? " First upgrade peerfs there."
							      : "");
	advise_retention(p, plan);
	char age[24], command[64];

	(void)snprintf(age, sizeof(age), "%" PRIu64 "%s", days, days ? "d" : "");
	(void)snprintf(command, sizeof(command), "peerfs gc FOLDER --older-than %s", age);
	if (field_flag(member, "self"))
		fix_offer(p, "To drop them, run here", FIX_ERASE_HISTORY,
			  field_text(plan, "folder"), age);
	else
		fix_offer_elsewhere(p, "To drop them, run on that computer",
				    field_text(plan, "folder"), command);
}

void show_purge_add_older_history(json_t *problems, const json_t *plan)
{
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(plan, "older_history"), i, member)
	{
		if (!field_flag(member, "dropped"))
			add_older_member(problems, plan, member);
	}
}

void show_purge_older_history(const json_t *plan)
{
	json_auto_t *problems = json_array();

	show_purge_add_older_history(problems, plan);
	problem_print_all(problems);
}

static void print_file(const json_t *file)
{
	const uint64_t versions = field_number(file, "versions");
	const char *state = field_is(file, "state", "deleted") ? "deleted"
			    : field_is(file, "state", "unlinked")
				    ? "deleted, but it has another hard link"
			    : field_is(file, "state", "moved") ? "moved away"
							       : "exists";
	const struct phrase count =
		field_is(file, "state", "deleted")
			? format_count(versions, "version", "versions")
			: format_count(versions, "earlier version", "earlier versions");
	const struct phrase names =
		format_count(field_number(file, "names"), "former name", "former names");
	const char *slash = field_is(file, "type", "dir") ? "/" : "";

	if (!versions)
		output_say("  %s%s (%s): %s", label_of(file).text, slash, state, names.text);
	else
		output_say("  %s (%s): %s, %s%s%s", label_of(file).text, state, count.text,
			   format_bytes(field_number(file, "bytes")).text,
			   field_number(file, "names") ? "; " : "",
			   field_number(file, "names") ? names.text : "");
}

static void print_rest(uint64_t count)
{
	if (count > PRINTED_MAX)
		output_say("  and %s more", format_number(count - PRINTED_MAX).text);
}

static void print_shared(const json_t *plan)
{
	const json_t *shared = json_object_get(plan, "shared"), *file;
	size_t i;

	if (json_array_size(shared))
		output_say("Some or all of the same contents stay in these files:");
	json_array_foreach(shared, i, file)
	{
		output_say("  %s (%s)",
			   field_text(file, "path")[0] ? label_of(file).text : "a deleted file",
			   field_flag(file, "current") ? "current version" : "history");
	}
	if (field_flag(plan, "shared_more"))
		output_say("  and more");
	if (field_flag(plan, "shared_unknown"))
		output_say("Large files that are not on this computer were not checked for the "
			   "same contents.");
}

static void print_other_paths(const json_t *plan)
{
	const json_t *paths = json_object_get(plan, "other_paths"), *entry;
	size_t i;

	if (!json_array_size(paths))
		return;
	output_say("The files were also at other paths, whose history may have more versions of "
		   "them.");
	output_say("That history stays. To see and erase it, run:");
	json_array_foreach(paths, i, entry)
	{
		char *path = show_purge_path(plan, entry);

		if (path)
			output_say("  peerfs purge %s", output_quote(path));
		free(path);
	}
	if (field_flag(plan, "other_paths_more"))
		output_say("  and more. To list them, purge these paths before this one.");
}

static void print_kept_name(const json_t *kept)
{
	const struct shown_path path = bytes_at(kept, "path"), name = bytes_at(kept, "name");
	const char *dir = "the name of the deleted directory that it was in";

	if (!field_flag(kept, "in_deleted_directory"))
		output_say("  %s keeps \"%s\"", path.text, name.text);
	else if (is_internal(name.text))
		output_say("  %s keeps %s", path.text, dir);
	else
		output_say("  %s keeps \"%s\", and %s", path.text, name.text, dir);
}

static void print_kept_names(const json_t *plan)
{
	const json_t *kept;
	size_t i, count = 0;
	bool has_deleted_dir = false;

	json_array_foreach(json_object_get(plan, "kept_names"), i, kept)
	{
		/* An internal name reveals nothing. */
		if (is_internal(field_text(kept, "name")) &&
		    !field_flag(kept, "in_deleted_directory"))
			continue;
		if (!count)
			output_say("These entries keep a former name while they exist:");
		if (count++ < PRINTED_MAX)
			print_kept_name(kept);
		has_deleted_dir |= field_flag(kept, "in_deleted_directory");
	}
	print_rest(count);
	if (!count)
		return;
	/* A copy that is renamed into place would keep a former name again. */
	output_say("To erase such a name, move the entry out of the folder and back to the same "
		   "path.");
	output_say("Then purge that path, which also erases the entry's earlier versions.");
	if (!has_deleted_dir)
		return;
	/* After this purge, no path leads to that directory. */
	output_say("To erase a deleted directory's name, move the entry before you purge that "
		   "directory.");
	output_say("If it is already purged, move the entry, drop all history on every computer, "
		   "and purge again:");
	output_say("  peerfs gc %s --older-than 0", output_quote(field_text(plan, "folder")));
}

static void print_not_found(const json_t *plan)
{
	const bool exists = field_flag(plan, "exists");

	output_say("%s%s was not found in the history of \"%s\".",
		   exists ? "An earlier version of " : "", bytes_at(plan, "path").text,
		   field_text(plan, "folder"));
	output_say("If it has expired or was dropped, the stores may still have remains of it.");
	output_say("To be erased instead, on every computer:");
	output_say("  the remains of all expired and dropped history");
	if (exists)
		output_say("  any earlier versions at that path that only other computers have");
	output_say("Current contents and the retained versions of other files stay.");
	if (exists)
		output_say("To purge the current contents, delete or replace the file first.");
}

/* A personal file is in no shared tree, so deleting it here does not delete it elsewhere. */
static void print_personal(const json_t *files)
{
	for (size_t i = 0; i < json_array_size(files); i++) {
		if (!field_flag(json_array_get(files, i), "personal"))
			continue;
		output_say("Current personal files stay. Each computer of yours that has one keeps "
			   "it, and seals it again. To erase it, first delete it on each of them.");
		return;
	}
}

static json_t *describe_fate(const json_t *share)
{
	if (field_is(share, "state", "lost"))
		return json_string(
			"The share has ended, so only a purge of that folder erases them.");
	if (field_flag(share, "mine"))
		return json_string("They are erased too, or named.");
	return json_sprintf("Only a purge on %s, which has invited the guest, erases them or "
			    "confirms that they are gone.",
			    field_text(share, "computer"));
}

static void print_guests(const json_t *shares)
{
	for (size_t i = 0; i < json_array_size(shares); i++) {
		const json_t *share = json_array_get(shares, i);
		json_auto_t *fate = describe_fate(share);

		output_say("\"%s\", the folder of the guest %s, may have copies. %s",
			   field_text(share, "shared_as"), field_text(share, "guest"),
			   fate ? json_string_value(fate) : "");
	}
}

void show_purge_plan(const json_t *plan)
{
	const json_t *files = json_object_get(plan, "files"), *member;
	size_t k;

	if (field_flag(plan, "remains")) {
		print_not_found(plan);
		show_purge_revived(plan);
		return;
	}
	output_say("To be erased from the history of \"%s\" on every computer:",
		   field_text(plan, "folder"));
	for (size_t i = 0; i < MIN(json_array_size(files), (size_t)PRINTED_MAX); i++)
		print_file(json_array_get(files, i));
	print_rest(field_number(plan, "file_count"));
	json_array_foreach(json_object_get(plan, "older_history"), k, member)
	{
		if (field_flag(member, "dropped"))
			output_say("  the older history that %s has dropped, but not overwritten",
				   wording_member(member));
	}
	print_guests(json_object_get(plan, "guests"));
	print_shared(plan);
	print_other_paths(plan);
	print_kept_names(plan);
	print_personal(files);
	show_purge_revived(plan);
}

/* ---- progress ---- */

static const char *step_text(const json_t *purge)
{
	static const char *const steps[][2] = {
		{"checkpoint", "waiting for a checkpoint"},
		{"truncating", "truncating the log of changes"},
		{"history", "erasing the history"},
		{"file_open", "waiting until a program closes a purged file"},
		{"contents", "freeing the contents"},
		{"unread", "waiting for data from another computer"},
		{"members", "waiting for the other computers"},
		{"lists", "asking the computers which contents are in use"},
		{"recent_writes", "erasing the recent writes"},
		{"packs", "overwriting the freed contents"},
		{"bucket", "rewriting the bucket"},
		{"journal", "rewriting the journal"},
		{"index", "rewriting the index"},
		{"ignored", "erasing the remains of ignored files"},
	};

	for (size_t k = 0; k < ARRAY_LEN(steps); k++)
		if (field_is(purge, "step", steps[k][0]))
			return steps[k][1];
	return "not finished";
}

static void add_absent(json_t *problems, const json_t *member, const char *folder)
{
	json_t *p =
		problem_add(problems, PROBLEM_PURGE, "a purge waits for %s, which is not connected",
			    wording_member(member));

	problem_explain(
		p, "The purge continues when it next connects. If the computers meet only through "
		   "a helper, each must connect several times. If you retire it instead, the purge "
		   "finishes without it, and nothing is erased on that computer.");
	fix_offer(p, "If it is gone for good, an admin can give up what only it has", FIX_RETIRE,
		  wording_member_word(member, NULL).text, folder);
	problem_mark_last_resort(p);
}

static void add_blocker(json_t *problems, const json_t *member, const char *folder)
{
	const bool is_absent = !field_flag(member, "connected") && !field_flag(member, "self");

	if (field_is(member, "why", "too_old"))
		problem_fix(
			problem_add(problems, PROBLEM_PURGE,
				    "a purge waits for %s, which runs an older version of peerfs",
				    wording_member(member)),
			"Upgrade peerfs on that computer, then run there", "peerfs daemon restart");
	else if (field_is(member, "why", "mismatch"))
		fix_offer(problem_add(problems, PROBLEM_PURGE,
				      "a purge waits for %s, which has rejected the checkpoint",
				      wording_member(member)),
			  "Run", FIX_STATUS, folder);
	else if (field_flag(member, "delays_purge"))
		fix_offer_elsewhere(problem_add(problems, PROBLEM_PURGE,
						"a purge waits for %s, which has a full copy and "
						"delays large purges for seven days",
						wording_member(member)),
				    "To erase the history for good now, run on that computer",
				    folder, "peerfs purge FOLDER --allow");
	else if (is_absent)
		add_absent(problems, member, folder);
}

static void add_checkpoint_obstacles(json_t *problems, const json_t *checkpoints,
				     const char *folder)
{
	const json_t *blockers = json_object_get(checkpoints, "blockers"), *member;
	size_t i;

	json_array_foreach(blockers, i, member) add_blocker(problems, member, folder);
	if (!field_flag(checkpoints, "enabled") && !json_array_size(blockers))
		problem_fix(problem_add(problems, PROBLEM_PURGE,
					"a purge waits while the folder is in compatible mode"),
			    "Upgrade peerfs on an admin, then run there", "peerfs daemon restart");
	if (field_is(checkpoints, "activity", "delays_purge"))
		fix_offer(problem_add(problems, PROBLEM_PURGE,
				      "a purge waits behind a large one that this computer delays"),
			  "Run", FIX_STATUS, folder);
	if (field_is(checkpoints, "activity", "awaits_decision"))
		fix_offer(problem_add(problems, PROBLEM_PURGE,
				      "a purge waits for a decision about a mass change"),
			  "Run", FIX_STATUS, folder);
}

static void add_delayed(json_t *problems, const json_t *delayed, const json_t *folder)
{
	const char *name = field_text(folder, "name");
	const struct phrase word =
		wording_member_word(delayed, json_object_get(folder, "other_members"));
	json_t *p = problem_add(problems, PROBLEM_PURGE_DELAYED,
				"%s wants to purge the history of %s on every computer",
				wording_member(delayed),
				format_count(field_number(delayed, "files"), "file", "files").text);

	problem_explain(p,
			"This computer delays the purge until %s. Until then, peerfs restore can "
			"bring the files back.",
			wording_time(field_number(delayed, "until_ms")).text);
	fix_offer(p, "To cancel the purge and remove that computer, an admin can run", FIX_REVOKE,
		  word.text, name);
	fix_offer(p, "To erase that history for good now, run", FIX_ALLOW_PURGE, name);
}

static void add_leftover(json_t *problems, const char *object, const char *folder)
{
	json_t *p = problem_add(
		problems, PROBLEM_PURGE,
		"a purge waits for an object in the bucket that this computer cannot use");

	problem_explain(
		p, "The object is damaged, or has changes that cannot be accepted. It may hold "
		   "purged data, but also the only copy of other data, so peerfs keeps it.");
	bucket_facts_advise_deletion(p, folder, object);
}

static void add_awaited(json_t *problems, const char *path, const char *folder)
{
	json_t *p = problem_add(problems, PROBLEM_PURGE,
				"a purge waits for another computer to send a part of %s",
				output_quote(path));

	problem_explain(p, "The file may reuse contents of the purged files. The purge continues "
			   "when a computer that has that part connects. If no computer can read "
			   "the file, remove it and purge it too.");
	fix_offer(p, "To see who is connected, run", FIX_DEVICES_OF, folder);
}

static void add_awaited_history(json_t *problems, const char *path, const char *folder)
{
	json_t *p = problem_add(problems, PROBLEM_PURGE,
				"a purge waits for a part of a deleted or replaced version of %s",
				output_quote(path));

	problem_explain(p, "That version may reuse contents of the purged files. The purge "
			   "continues when all computers have connected. If they meet only through "
			   "a helper, purge that path too, which gives up its history.");
	fix_offer(p, "To see who is connected, run", FIX_DEVICES_OF, folder);
}

static void add_duplicate(json_t *problems, const char *path)
{
	json_t *p = problem_add(problems, PROBLEM_PURGE,
				"a purge waits for a duplicate of %s that no computer can read",
				output_quote(path));

	problem_explain(p, "The same contents were saved twice, and the computer with the "
			   "duplicate has left the folder or lost it. Invite that computer again, "
			   "or copy the file and rename the copy over it. If no computer can read "
			   "the file either, you can remove it instead. The purge then continues.");
}

static void add_lost(json_t *problems, const char *path)
{
	json_t *p =
		problem_add(problems, PROBLEM_PURGE,
			    "a purge waits for %s, which no computer can read", output_quote(path));

	problem_explain(
		p,
		"The computer that wrote it has left the folder or lost it, and it may reuse "
		"contents of the purged files. To get the file back, invite that computer again. "
		"To give it up, remove or replace the file. The purge then continues. If another "
		"computer had saved the same contents, they are not lost: after the removal, "
		"peerfs versions lists that version, and peerfs restore --at brings it back.");
}

void show_purge_advise_on_edit(json_t *problem, const char *path, bool is_removed,
			       const char *folder)
{
	problem_explain(problem, "Connect a computer that has the file, or invite it again if it "
				 "has left. Until then, the edit is only on this computer, and it "
				 "can keep old versions from being freed or purged.");
	fix_offer(problem,
		  is_removed ? "To give up the edit, run"
			     : "To give up the file, remove it and run",
		  FIX_DISCARD_EDIT, folder, path);
}

static void add_edit(json_t *problems, const json_t *file, const char *folder)
{
	const char *path = field_text(file, "path");
	json_t *p =
		problem_add(problems, PROBLEM_PURGE,
			    "a purge waits for an edit of %s, which needs the rest of that file",
			    output_quote(path));

	show_purge_advise_on_edit(p, path, field_flag(file, "removed"), folder);
}

static void add_unreadable(json_t *problems, const json_t *file, const char *folder)
{
	const char *path = field_text(file, "path");

	if (field_is(file, "why", "awaited"))
		add_awaited(problems, path, folder);
	else if (field_is(file, "why", "history"))
		add_awaited_history(problems, path, folder);
	else if (field_is(file, "why", "edit"))
		add_edit(problems, file, folder);
	else if (field_is(file, "why", "duplicate"))
		add_duplicate(problems, path);
	else
		add_lost(problems, path);
}

static void explain_ignored(json_t *problem, const json_t *purge, const char *folder)
{
	problem_explain(problem, "Lock files and swap files can hold the purged contents.");
	if (field_is(purge, "error", "the folder is not mounted"))
		fix_offer(problem, "Run", FIX_MOUNT, folder);
}

/* Add the reason why this device cannot finish, if it has one. */
static void add_own_obstacle(json_t *problems, const json_t *purge, const char *folder)
{
	json_t *p;

	if (field_text(purge, "error")[0])
		p = problem_add(problems, PROBLEM_PURGE, "a purge is delayed here while %s: %s",
				step_text(purge), field_text(purge, "error"));
	else if (field_is(purge, "step", "file_open") || field_is(purge, "step", "unread"))
		p = problem_add(problems, PROBLEM_PURGE, "a purge is %s", step_text(purge));
	else
		return;
	if (field_is(purge, "step", "bucket")) {
		fix_offer(p, "It is retried. For details, run", FIX_BUCKET_STATUS, folder);
	} else if (field_is(purge, "step", "recent_writes")) {
		problem_explain(p, "Its writes are stored together with the purged contents. The "
				   "purge continues when the program closes the file.");
	} else if (field_is(purge, "step", "ignored")) {
		explain_ignored(p, purge, folder);
	} else if (field_is(purge, "step", "unread")) {
		problem_explain(p, "This computer lacks a part of the history or of a large file, "
				   "so it cannot tell which contents are still in use. The purge "
				   "continues when a computer that has that part connects.");
		fix_offer(p, "To see who is connected, run", FIX_DEVICES_OF, folder);
	}
}

static void add_unreported(json_t *problems, uint64_t count)
{
	json_t *p = problem_add(
		problems, PROBLEM_PURGE,
		"this computer cannot tell whether %s finished the last purge",
		format_count(count, "absent computer has", "absent computers have").text);

	problem_explain(p, "That is normal after a recovery from a bucket, which does not record "
			   "it. A computer reports it when it connects.");
	problem_fix(p, "To remove a lost computer, run", "peerfs revoke DEVICE");
}

bool show_purge_add_obstacles(json_t *problems, const json_t *state, const char *folder)
{
	const json_t *purge = json_object_get(state, "purge"), *member;
	const size_t before = json_array_size(problems);
	uint64_t unreported = 0;
	size_t i;

	if (field_is(purge, "step", "checkpoint") || field_is(purge, "step", "truncating")) {
		add_checkpoint_obstacles(problems, json_object_get(state, "checkpoints"), folder);
		if (json_object_get(purge, "unreadable"))
			add_unreadable(problems, json_object_get(purge, "unreadable"), folder);
		return json_array_size(problems) > before;
	}
	if (field_text(purge, "bucket_object")[0])
		add_leftover(problems, field_text(purge, "bucket_object"), folder);
	else if (json_object_get(purge, "unreadable"))
		add_unreadable(problems, json_object_get(purge, "unreadable"), folder);
	else
		add_own_obstacle(problems, purge, folder);
	json_array_foreach(json_object_get(purge, "devices"), i, member)
	{
		if (field_flag(member, "done") || field_flag(member, "connected") ||
		    field_flag(member, "self"))
			continue;
		if (json_is_false(json_object_get(member, "reported")))
			unreported++;
		else
			add_absent(problems, member, folder);
	}
	if (unreported)
		add_unreported(problems, unreported);
	return json_array_size(problems) > before;
}

void show_purge_add_slow_members(json_t *problems, const json_t *state)
{
	const json_t *purge = json_object_get(state, "purge"), *member;
	size_t i;

	if (!field_is(purge, "step", "checkpoint") && !field_is(purge, "step", "truncating"))
		return;
	json_array_foreach(json_object_get(json_object_get(state, "checkpoints"), "blockers"), i,
			   member)
	{
		if (!field_flag(member, "connected") || field_is(member, "why", "too_old") ||
		    field_is(member, "why", "mismatch") || field_flag(member, "delays_purge"))
			continue;
		problem_fix(problem_add(problems, PROBLEM_PURGE,
					"a purge waits for %s, which is connected but has not "
					"confirmed the %s",
					wording_member(member),
					field_is(member, "why", "no_acknowledgement")
						? "latest changes"
						: "checkpoint"),
			    "If this lasts, run on that computer", "peerfs status");
	}
}

static void add_revived(json_t *problems, const json_t *file, const char *mount)
{
	json_t *p = problem_add(problems, PROBLEM_PURGE_REVIVED,
				"%s is back after a purge, because another computer had edited it",
				bytes_at(file, "path").text);
	char *path = absolute(mount, file);

	problem_explain(p, "It may still have what you wanted to erase.");
	if (mount[0] && path) {
		problem_fix(p, "To erase it, run", "rm %s && peerfs purge %s", output_quote(path),
			    output_quote(path));
		fix_offer(p, "To keep it, run", FIX_KEEP_BOTH, path);
	}
	free(path);
}

void show_purge_diagnose(json_t *problems, const json_t *folder)
{
	const json_t *purge = json_object_get(folder, "purge"), *file;
	const json_t *delayed =
		json_object_get(json_object_get(folder, "checkpoints"), "delayed_purge");
	size_t i;

	if (delayed)
		add_delayed(problems, delayed, folder);
	json_array_foreach(json_object_get(purge, "revived"), i, file)
		add_revived(problems, file,
			    field_text(folder, field_text(folder, "mount")[0] ? "mount" : "name"));
	if (!purge || field_flag(purge, "erased") ||
	    show_purge_add_obstacles(problems, folder, field_text(folder, "name")))
		return;
	show_purge_add_slow_members(problems, folder);
	(void)problem_add(problems, PROBLEM_PURGE, "a purge is under way: %s",
			  field_is(purge, "step", "done") ? "other computers have not finished"
							  : step_text(purge));
}

/* Return true if all members but the helpers have finished.  A helper waits for that. */
static bool are_only_helpers_left(const json_t *purge)
{
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(purge, "devices"), i, member)
	{
		if (!field_flag(member, "done") && !field_flag(member, "helper"))
			return false;
	}
	return true;
}

static const char *progress_text(const json_t *purge, const json_t *member)
{
	if (field_flag(member, "done"))
		return "erased";
	if (!field_flag(member, "self") && !field_flag(member, "connected"))
		return "not connected";
	/* The other members learn of a purge from its checkpoint. */
	if (field_flag(member, "self") || field_is(purge, "step", "checkpoint"))
		return step_text(purge);
	if (field_flag(member, "helper") && !are_only_helpers_left(purge))
		return "waiting for the other computers";
	return "not finished. To see why, run there: peerfs status";
}

void show_purge_devices(const json_t *state)
{
	const json_t *purge = json_object_get(state, "purge"), *member;
	size_t i;

	json_array_foreach(json_object_get(purge, "devices"), i, member)
		output_say("  %s: %s", wording_member(member), progress_text(purge, member));
	/* Members do not report the object versions that their buckets refuse to delete. */
	if (i > 1 && field_flag(purge, "erased"))
		output_say("If another computer has a bucket, check there for old object versions: "
			   "peerfs bucket status");
}
