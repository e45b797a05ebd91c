// SPDX-License-Identifier: MIT
/* diagnose.c - work out the problems and the verdict of a folder from the daemon's facts */
#include "cli/status/diagnose.h"
#include "cli/client/mount_state.h"
#include "cli/status/absence.h"
#include "cli/status/bucket_facts.h"
#include "cli/status/causes.h"
#include "cli/status/damage.h"
#include "cli/status/doubts.h"
#include "cli/status/fix.h"
#include "cli/status/no_space.h"
#include "cli/status/problem.h"
#include "cli/status/reach.h"
#include "cli/status/safety.h"
#include "cli/status/second_admin.h"
#include "cli/status/show_alerts.h"
#include "cli/status/show_as_guest.h"
#include "cli/status/show_checkpoints.h"
#include "cli/status/show_dates.h"
#include "cli/status/show_doubled.h"
#include "cli/status/show_dropped.h"
#include "cli/status/show_guests.h"
#include "cli/status/show_ignore.h"
#include "cli/status/show_metered.h"
#include "cli/status/show_offers.h"
#include "cli/status/show_originals.h"
#include "cli/status/show_own.h"
#include "cli/status/show_owner.h"
#include "cli/status/show_paper.h"
#include "cli/status/show_purge.h"
#include "cli/status/show_ready.h"
#include "cli/status/show_space.h"
#include "cli/status/show_unaware.h"
#include "cli/status/skew.h"
#include "cli/status/summary.h"
#include "cli/status/versions.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include "os/paths.h"
#include "store/index_place.h"
#include <sys/statvfs.h>
#include <unistd.h>

#define PATHS_NAMED 3 /* in a message about unavailable files */

static void refer_to_log(json_t *problem, const json_t *facts)
{
	static struct paths paths; /* too large for the stack */
	char text[PATHS_MAX + 16];

	if (field_flag(facts, "logs_to_journal")) {
		problem_fix(problem, "For details", "journalctl -n 20 _COMM=peerfsd");
		return;
	}
	if (paths_find(&paths, text, sizeof(text)))
		return;
	(void)snprintf(text, sizeof(text), "%s/daemon.log", paths.data);
	if (access(text, R_OK) == 0)
		problem_fix(problem, "For details", "tail %s", output_quote(text));
}

/* ---- this device ---- */

static bool can_evict(const json_t *facts)
{
	if (field_is(facts, "role", "helper"))
		return false;
	if (json_object_get(facts, "bucket")) /* The bucket has the kept files. */
		return true;
	if (field_flag(facts, "keeps")) /* Kept files are refused. */
		return false;
	return field_number(facts, "keepers") > 0;
}

/* Report a full disk that has only the index.  Returns false if there is none. */
static bool report_full_index(json_t *problems, const json_t *facts)
{
	struct aside_path file;
	struct statvfs disk;

	if (!index_place_file(field_text(facts, "store"), &file) || statvfs(file.text, &disk) < 0 ||
	    (uint64_t)disk.f_bavail * disk.f_frsize >= INDEX_PLACE_SPARE)
		return false;
	fix_offer(problem_add(problems, PROBLEM_DISK_FULL,
			      "the disk that holds the index %s is full", file.text),
		  "Free space there, or let the store hold the index", FIX_RESTART);
	return true;
}

static const char *restart_label(const json_t *stopped)
{
	if (field_is(stopped, "store", "replaced"))
		return "When all files have been restored, run";
	if (field_is(stopped, "store", "missing"))
		return "Put the store back if you can, then run";
	return "Remove the cause, then run";
}

/* A restore of the home directory writes into the mount too, and destroys the changes that were not
 * sent yet.  tar makes the store look deleted for a moment, so both causes get the warning. */
static const char *describe_cut_off_restore(const json_t *stopped)
{
	if (!field_is(stopped, "store", "replaced") && !field_is(stopped, "store", "missing"))
		return "";
	return " If a backup was unpacked into the mounted folder, it has changed the files on "
	       "every computer, and the last ones may be missing or incomplete. After the restart, "
	       "find its time with \"peerfs changes\", and undo it with \"peerfs restore DIR --at "
	       "TIME\".";
}

static void check_store(json_t *problems, const json_t *facts)
{
	const json_t *stopped = json_object_get(facts, "stopped");
	json_t *p;

	/* A damaged index that has stopped the folder is reported below, as the cause. */
	if (stopped && !field_text(facts, "index_error")[0]) {
		p = problem_add(problems, PROBLEM_STOPPED, "the folder has stopped: %s",
				field_text(stopped, "text"));
		problem_explain(p, "Nothing can be saved or synced, and reads may fail.%s",
				describe_cut_off_restore(stopped));
		refer_to_log(p, facts);
		fix_offer(p, restart_label(stopped), FIX_RESTART);
	}
	if (field_flag(facts, "disk_full") && !report_full_index(problems, facts)) {
		p = problem_add(problems, PROBLEM_DISK_FULL,
				"the disk that holds the folder's store is full");
		problem_explain(p, "Writes fail and changes from other computers may wait. The "
				   "folder continues by itself when there is free space. A file "
				   "can take twice its size while it is being written. Removed "
				   "files keep their space until their history expires.");
		show_space_name_costliest(p, json_object_get(facts, "space"));
		if (field_number(facts, "keepers")) /* Otherwise this frees nothing. */
			no_space_offer_on_demand(p, facts);
		if (can_evict(facts))
			fix_offer(p, "To free contents that are in a full copy, run", FIX_EVICT);
		if (!no_space_name_quota(p, facts)) /* df does not show it. */
			problem_fix(p, "Free other space on the disk shown by", "df -h %s",
				    output_quote(field_text(facts, "store")));
		show_space_offer_move(p, facts);
		show_space_offer_gc(p, json_object_get(facts, "space"), field_text(facts, "name"));
	}
	if (field_text(facts, "ignored_error")[0]) {
		p = problem_add(problems, PROBLEM_IGNORED_STOPPED,
				"the store for ignored files has stopped: %s",
				field_text(facts, "ignored_error"));
		refer_to_log(p, facts);
		fix_offer(p, "Remove the cause, then run", FIX_RESTART);
	}
	if (field_text(facts, "index_error")[0]) {
		p = problem_add(problems, PROBLEM_INDEX, "the store's index cannot be used: %s",
				field_text(facts, "index_error"));
		problem_explain(p, "%s The index can be rebuilt if the disk still works.",
				stopped ? "The folder has stopped." : "Reads and writes can fail.");
		fix_offer(p, "Run", FIX_RESTART);
	}
	if (field_flag(facts, "late_changes")) {
		p = problem_add(
			problems, PROBLEM_LATE_CHANGES,
			"files that arrived late are read-only until this computer has caught up");
		fix_offer(p, "Connect their author or a computer with a full copy, and run",
			  FIX_WAIT_PULLED_ALL);
		problem_fix(p, "If the author is gone for good", "peerfs retire DEVICE");
		problem_mark_last_resort(p);
	}
	if (field_text(facts, "seal_error")[0]) {
		p = problem_add(problems, PROBLEM_CANNOT_SEAL,
				"changes to a file cannot be sent to other computers: %s",
				field_text(facts, "seal_error"));
		problem_explain(p, "The daemon keeps trying. Its log names the file.");
		refer_to_log(p, facts);
	}
}

static void offer_owner_key(json_t *p, const json_t *facts)
{
	if (field_flag(facts, "colleague") && !field_is(facts, "paper", "owns")) /* He has none. */
		return;
	if (json_object_get(facts, "owner_key"))
		problem_fix(
			p, "If a stolen admin did this, keep this copy, and use the recovery paper",
			"peerfs recovery --restore --at %s",
			output_quote(wording_local_address(facts)));
}

static void check_membership(json_t *problems, const json_t *facts, const char *folder)
{
	const char *remover = field_text(facts, "removed_by");
	json_t *p;

	if (field_flag(facts, "joining")) {
		p = problem_add(problems, PROBLEM_JOINING,
				"the inviting computer has not admitted this one yet");
		problem_fix(p, "If that computer is switched on, run there", "peerfs doctor");
		return;
	}
	if (field_flag(facts, "revoked"))
		p = problem_add(problems, PROBLEM_REVOKED, "%s has revoked this computer",
				remover[0] ? remover : "an admin");
	else if (field_flag(facts, "retired") && remover[0])
		p = problem_add(problems, PROBLEM_RETIRED,
				"this computer was retired from the folder by %s", remover);
	else if (field_flag(facts, "retired"))
		p = problem_add(problems, PROBLEM_RETIRED,
				"this computer was retired from the folder");
	else if (field_is(facts, "role", "none"))
		p = problem_add(problems, PROBLEM_NOT_MEMBER,
				"this computer is no longer a member of the folder");
	else
		return;
	offer_owner_key(p, facts);
	if (field_flag(facts, "was_keeping_helper") || field_flag(facts, "keyless")) {
		problem_explain(p,
				"It %smay have the only copy of some files. They are encrypted, "
				"and it has no key.",
				field_flag(facts, "was_keeping_helper") ? "kept a full copy, so it "
									: "");
		fix_offer(p, "To pass them on, ask an admin for a helper's invitation, then run",
			  FIX_JOIN);
		fix_offer(
			p,
			"If the members can read all their files, delete this copy and its history",
			FIX_LEAVE_BY_FORCE, folder);
		return;
	}
	if (field_flag(facts, "undecided")) {
		problem_explain(
			p, "It no longer sends or receives changes. It may have the only copy of "
			   "quarantined changes, which are neither in the folder nor in an export. "
			   "An admin can accept them once this computer is a member again.");
		fix_offer(p, "Ask an admin for an invitation, then run", FIX_JOIN);
		return;
	}
	/* A removal notice does not change the role, which decides whether writes succeed. */
	const bool may_write =
		field_is(facts, "role", "writer") || field_is(facts, "role", "admin");

	problem_explain(
		p,
		"It no longer sends or receives changes%s. Only the contents that are already on "
		"this computer can be read. Changes that it had not sent exist only here. It may "
		"also have the only copy of files that the members list, but have never read.",
		may_write ? ". Files can still be saved here, but new work is not sent to any "
			    "other computer"
			  : ", and the folder is read-only here");
	if (field_flag(facts, "retired"))
		fix_offer(p, "To come back, ask an admin for an invitation, then run", FIX_JOIN);
	problem_fix(p,
		    field_flag(facts, "retired") ? "To leave instead, first copy out the files"
						 : "Copy out the files first",
		    "peerfs daemon stop && peerfs export %s DIR", output_quote(folder));
	fix_offer(p, "Then, to delete the files and their history from this computer",
		  FIX_LEAVE_BY_FORCE, folder);
}

static void check_duplicate_key(json_t *problems, const json_t *duplicate, const char *folder)
{
	const json_t *addresses = json_object_get(duplicate, "addresses");
	const char *first = json_string_value(json_array_get(addresses, 0));
	const char *second = json_string_value(json_array_get(addresses, 1));
	json_t *p = problem_add(problems, PROBLEM_DUPLICATE_KEY, "two machines use the key of %s",
				field_flag(duplicate, "self") ? "this computer"
							      : wording_member(duplicate));
	const char *source = field_flag(duplicate, "self")
				     ? "Another computer reports this; check it before you act. "
				     : "";
	static const char effect[] = "One is a clone or a restored backup of the other. They keep "
				     "disconnecting each other, so reads can fail.";

	if (first && second)
		problem_explain(p, "%sThey are at %s and %s. %s", source, first, second, effect);
	else
		problem_explain(p, "%s%s", source, effect);
	problem_fix(p, "On one of the two, run", "peerfs daemon stop");
	fix_offer(p,
		  "To add it again, copy out its unsent files, move its data directory aside and "
		  "get a new invitation",
		  FIX_INVITE, folder);
}

static void check_keys(json_t *problems, const json_t *facts, const char *folder)
{
	const json_t *duplicate;
	json_t *p;
	size_t i;

	json_array_foreach(json_object_get(facts, "duplicate_keys"), i, duplicate)
	{
		check_duplicate_key(problems, duplicate, folder);
	}
	if (field_flag(facts, "missing_key")) {
		p = problem_add(problems, PROBLEM_MISSING_KEY,
				"new changes are encrypted with a key that this computer lacks");
		problem_explain(p, "It receives the key when it connects to an admin's computer.");
		fix_offer(p, "To see who is connected", FIX_DEVICES);
	}
	if (field_flag(facts, "key_exposed") && !show_owner_has_replaced_key(facts)) {
		p = problem_add(problems, PROBLEM_KEY_EXPOSED,
				"a former member still has the folder's current key");
		problem_explain(p, "The key is replaced when an admin's computer learns of this.");
		fix_offer(p, "To see who is connected", FIX_DEVICES);
	}
	if (field_flag(facts, "read_only") &&
	    !field_flag(json_object_get(facts, "bucket"), "read_only") &&
	    !field_flag(json_object_get(facts, "checkpoints"), "loading")) {
		p = problem_add(
			problems, PROBLEM_READ_ONLY,
			"this computer cannot write at present, although its role allows it");
		problem_explain(p, "It lacks the folder's key, or other computers have not "
				   "accepted its earlier changes.");
		problem_fix(p, "On an admin's computer, run", "peerfs status %s",
			    output_quote(folder));
	}
}

static void check_waiting_edit(json_t *problems, const json_t *facts, const char *folder)
{
	const json_t *edit = json_object_get(facts, "waiting_edit");
	const char *path = field_text(edit, "path");
	const bool is_removed = field_flag(edit, "removed");

	if (!field_flag(facts, "seal_waiting"))
		return;
	json_t *p = problem_add(problems, PROBLEM_WAITING,
				"changes to %s%s are sent when the rest of it has been fetched",
				is_removed ? "the removed file " : "",
				edit ? output_quote(path) : "a file");

	if (edit)
		show_purge_advise_on_edit(p, path, is_removed, folder);
}

static const char *hold_text(const json_t *file)
{
	if (field_is(file, "why", "purged"))
		return "Its contents cannot be erased while it is open.";
	if (field_is(file, "why", "writes"))
		return "Its writes may be stored together with the purged contents.";
	if (field_is(file, "why", "removed"))
		return "Another computer has removed or replaced it, but the program can still "
		       "write to it. This computer therefore cannot confirm the latest changes.";
	return "Another computer has changed it, but the program can still write to the old "
	       "version. This computer therefore cannot confirm the latest changes.";
}

static void check_open_files(json_t *problems, const json_t *facts)
{
	const json_t *open = json_object_get(facts, "open_files"), *file;
	const enum problem_kind kind =
		field_flag(open, "awaited") ? PROBLEM_OPEN_FILE : PROBLEM_WAITING;
	const char *mount = field_text(facts, "mount");
	size_t i;

	json_array_foreach(json_object_get(open, "files"), i, file)
	{
		const char *path = field_text(file, "path");
		json_t *p = problem_add(
			problems, kind, "%s until a program on this computer closes %s",
			kind == PROBLEM_OPEN_FILE ? "a purge or checkpoint waits"
						  : "checkpoints and purges cannot finish",
			path[0] ? output_quote(path) : "a deleted file");

		problem_explain(p, "%s Close the file, or quit the program.", hold_text(file));
		/* The path may belong to another file by now, so fuser needs the whole mount. */
		if (mount[0])
			problem_fix(p, "To list the programs that use the folder", "fuser -vm %s",
				    output_quote(mount));
	}
	if (field_flag(open, "more"))
		(void)problem_add(problems, kind,
				  "more files must be closed; they are listed after these are");
}

static void check_hindrances(json_t *problems, const json_t *facts)
{
	const json_t *process;
	json_t *p;
	size_t i;

	json_array_foreach(json_object_get(facts, "slowed"), i, process)
	{
		p = problem_add(problems, PROBLEM_SLOWED,
				"%s (process %llu) is slowed down: it read %s from other computers",
				field_text(process, "name"),
				(unsigned long long)field_number(process, "pid"),
				format_count(field_number(process, "files"), "file", "files").text);
		problem_fix(p, "See mass_read in", "man peerfs.conf");
	}
	if (field_flag(facts, "eviction_verifying"))
		(void)problem_add(
			problems, PROBLEM_WAITING,
			"an eviction is waiting for another computer to verify its full copy");
	if (field_flag(facts, "freshness_unknown")) {
		p = problem_add(problems, PROBLEM_ONLY_HELPERS,
				"only helpers are connected, and they could withhold changes");
		problem_explain(p, "This is normal while the other computers are switched off.");
	}
}

void diagnose_health(json_t *problems, const json_t *facts, const char *folder)
{
	json_t *p;

	check_store(problems, facts);
	show_dropped_diagnose(problems, facts);
	damage_diagnose(problems, facts);
	bucket_facts_diagnose(problems, facts, folder);
	check_membership(problems, facts, folder);
	show_dates_check_end(problems, facts);
	check_keys(problems, facts, folder);
	check_waiting_edit(problems, facts, folder);
	check_open_files(problems, facts);
	check_hindrances(problems, facts);
	if (field_text(facts, "ignore_error")[0]) {
		p = problem_add(problems, PROBLEM_IGNORE_FILE,
				"an ignore file does not apply in full: %s",
				field_text(facts, "ignore_error"));
		fix_offer(p, "Correct the file, or connect a computer that has it. Then check with",
			  FIX_STATUS, folder);
	}
	if (field_flag(json_object_get(facts, "bucket"), "read_only")) {
		p = problem_add(problems, PROBLEM_PAUSED,
				"this is a read-only recovery from a bucket: it contacts no other "
				"computer");
		fix_offer(p, "To delete its files and history from this computer, run", FIX_LEAVE,
			  folder);
	} else if (field_flag(facts, "paused")) {
		p = problem_add(problems, PROBLEM_PAUSED,
				"syncing is paused: nothing is sent or fetched");
		fix_offer(p, "Run", FIX_RESUME, folder);
	}
	no_space_check_disk(problems, facts);
}

static void report_occupied_place(json_t *problems, const char *name, const char *dir)
{
	json_t *p = problem_add(problems, PROBLEM_NOT_MOUNTED,
				"the folder is kept here but not mounted, because %s had files "
				"of its own",
				dir);

	problem_explain(p, "If you add them, all members get them.");
	fix_offer(p, "To add them", FIX_ADOPT_AT, name, dir);
	fix_offer(p, "To mount the folder elsewhere", FIX_MOUNT_AT, name);
}

/* Returns true if it has reported a plan of "create" or "join" that was interrupted. */
static bool check_setup(json_t *problems, const json_t *folder)
{
	const json_t *record = json_object_get(folder, "unfinished_setup");
	const char *name = field_text(folder, "name");

	if (!record || json_object_get(folder, "adoptions")) /* That command finishes both. */
		return false;
	if (field_flag(record, "has_files") && !field_text(folder, "last_mount")[0]) {
		report_occupied_place(problems, name, field_text(record, "dir"));
		return true;
	}
	json_t *p = problem_add(
		problems, field_text(folder, "mount")[0] ? PROBLEM_ADOPTION : PROBLEM_NOT_MOUNTED,
		"the set-up of this folder was interrupted");

	if (field_text(folder, "last_mount")[0])
		fix_offer(p, "To finish it", FIX_MOUNT, name);
	else
		fix_offer(p, "To finish it", FIX_MOUNT_ON, name, field_text(record, "dir"));
	return true;
}

static void check_mount(json_t *problems, const json_t *folder)
{
	if (field_text(folder, "mount")[0] && !field_flag(folder, "mount_detached"))
		return;
	if (field_is(folder, "role", "helper") || field_flag(folder, "joining") ||
	    field_flag(folder, "keyless"))
		return;
	if (!field_text(folder, "last_mount")[0] &&
	    mount_state_is_unwanted(field_text(folder, "name"))) {
		(void)problem_add(problems, PROBLEM_NO_MOUNT_POINT,
				  "this computer was set up without a mount point");
		return;
	}
	json_t *p = problem_add(problems, PROBLEM_NOT_MOUNTED,
				"the folder is not mounted, so programs cannot see its files");

	fix_offer(p, "Run", field_text(folder, "last_mount")[0] ? FIX_MOUNT : FIX_MOUNT_AT,
		  field_text(folder, "name"));
}

static void offer_adoption(json_t *problem, const char *label, const json_t *adoption,
			   const char *folder)
{
	if (json_object_get(adoption, "place"))
		fix_offer(problem, label, FIX_ADOPT_AT, folder, field_text(adoption, "place"));
	else
		fix_offer(problem, label, FIX_ADOPT, folder);
}

static void check_adoption(json_t *problems, const json_t *adoption, const char *folder)
{
	const char *source = field_text(adoption, "source");
	json_t *p;

	if (field_is(adoption, "state", "running")) {
		(void)problem_add(problems, PROBLEM_ADOPTING, "the files in %s are being adopted",
				  source);
		return;
	}
	if (field_is(adoption, "state", "stray")) {
		p = problem_add(problems, PROBLEM_STRAY_FILES,
				"files that were saved while the folder was not mounted are in %s",
				source);
		problem_explain(p, "If they come from a backup, merging leaves out the files that "
				   "the history still has.");
		offer_adoption(p, "To merge them", adoption, folder);
		return;
	}
	p = problem_add(problems, PROBLEM_ADOPTION, "an adoption was interrupted");
	problem_explain(p, "The files that are not in the folder yet are in %s.", source);
	offer_adoption(p, "To finish it", adoption, folder);
}

/* Join the first keys of an object: "a, b and c".  There are at least total items.  Returns a new
 * string. */
static json_t *join_keys(json_t *set, size_t max, uint64_t total)
{
	const size_t shown = MIN(json_object_size(set), max);
	const uint64_t more = MAX(total, (uint64_t)json_object_size(set)) - shown;
	json_t *text = json_string("");
	void *at = json_object_iter(set);

	for (size_t i = 0; i < shown; i++, at = json_object_iter_next(set, at)) {
		const char *separator = i + 1 == shown && !more ? " and " : ", ";

		wording_append(text, "%s%s", i ? separator : "", json_object_iter_key(at));
	}
	if (more)
		wording_append(text, " and at least %s",
			       format_count(more, "more file", "more files").text);
	return text;
}

/* Add one problem for the files that full keepers lack, or one for all other unavailable files.
 * Returns it, or NULL if no such file is listed. */
static json_t *add_unavailable(json_t *problems, const json_t *answer, bool is_full)
{
	json_auto_t *devices = json_object(), *paths = json_object();
	const json_t *file;
	size_t i;

	json_array_foreach(json_object_get(answer, "unavailable_files"), i, file)
	{
		char name[160] = "this computer";

		if (field_flag(file, "full") != is_full)
			continue;
		if (!field_flag(file, "self"))
			(void)snprintf(name, sizeof(name), "%s", field_text(file, "device"));
		field_set_flag(devices, name, true);
		field_set_flag(paths, field_text(file, "path"), true);
	}
	const uint64_t total = is_full ? 0 : field_number(answer, "files_lacking");
	json_auto_t *who = join_keys(devices, SIZE_MAX, 0);
	json_auto_t *files = join_keys(paths, PATHS_NAMED, total);

	if (!json_object_size(paths) || !who || !files)
		return NULL;
	if (is_full)
		return problem_add(problems, PROBLEM_UNAVAILABLE, "%s cannot store %s: %s full",
				   json_string_value(who), json_string_value(files),
				   json_object_size(devices) > 1 ? "they are" : "it is");
	return problem_add(problems, PROBLEM_UNAVAILABLE,
			   "%s cannot fetch %s: no connected computer supplies the contents",
			   json_string_value(who), json_string_value(files));
}

void diagnose_unavailable(json_t *problems, const json_t *answer)
{
	const uint64_t lacking = field_number(answer, "files_lacking");
	const char *folder =
		field_text(answer, json_object_get(answer, "folder") ? "folder" : "name");
	json_t *p = add_unavailable(problems, answer, true);

	if (p)
		problem_fix(p, "To see its limits, run on that computer", "peerfs status");
	p = add_unavailable(problems, answer, false);
	if (p) {
		problem_explain(p, "They are fetched when a computer that has them is available.");
		fix_offer(p, "To see who is connected", FIX_DEVICES);
		safety_offer_restore(p, folder);
	} else if (lacking) {
		p = problem_add(problems, PROBLEM_UNAVAILABLE,
				"%s be fetched: no connected computer has the contents",
				format_count(lacking, "pinned or kept file cannot",
					     "pinned or kept files cannot")
					.text);
		fix_offer(p, "To see who is connected", FIX_DEVICES);
	}
}

static void check_conflicts(json_t *problems, const json_t *folder)
{
	const uint64_t all = field_number(folder, "conflicts");
	const uint64_t others = MIN(field_number(folder, "others_conflicts"), all);
	const json_t *groups = json_object_get(folder, "others_conflicts_by");
	json_auto_t *authors = json_string("");

	if (all > others)
		fix_offer(problem_add(problems, PROBLEM_CONFLICTS, "%s to be resolved",
				      format_count(all - others, "conflict needs", "conflicts need")
					      .text),
			  "Run", FIX_CONFLICTS);
	if (!others || !authors)
		return;
	for (size_t i = 0; i < json_array_size(groups); i++)
		wording_append(authors, "%s%s", i ? "; " : "",
			       json_string_value(json_array_get(groups, i)));
	json_t *p = problem_add(problems, PROBLEM_OTHERS_CONFLICTS, "%s between the edits of %s",
				format_count(others, "conflict", "conflicts").text,
				json_string_value(authors));

	problem_explain(p, "Both sides are kept, and their authors are alerted.");
	fix_offer(p, "To see the files, run", FIX_CONFLICTS);
}

static void check_contents(json_t *problems, const json_t *folder)
{
	const char *name = field_text(folder, "name");
	const uint64_t damaged = field_number(folder, "pieces_damaged");
	json_t *p;

	if (damaged) {
		p = problem_add(problems, PROBLEM_DAMAGED, "%s damaged",
				format_count(damaged, "stored block is", "stored blocks are").text);
		problem_explain(p,
				"Repair is automatic once a computer with a good copy connects.");
		fix_offer(p, "To list the files", FIX_SCRUB, name);
	}
	diagnose_unavailable(problems, folder);
	check_conflicts(problems, folder);
}

void diagnose_claims(json_t *problems, const json_t *claims)
{
	for (size_t i = 0; i < json_array_size(claims); i++) {
		const json_t *c = json_array_get(claims, i);
		const bool is_forced = json_object_get(c, "forced_by");

		if (!field_flag(c, "mine") || (!is_forced && !field_flag(c, "contested")))
			continue;
		json_t *p = problem_add(problems, PROBLEM_CLAIM_BROKEN, "%s has %s %s",
					field_text(c, is_forced ? "forced_by" : "contested_by"),
					is_forced ? "released this computer's claim on"
						  : "also claimed",
					field_text(c, "path"));

		if (!field_flag(c, "command"))
			fix_offer(p, "To give up the claim, run", FIX_RELEASE,
				  field_text(c, field_text(c, "mount")[0] ? "mount" : "folder"),
				  field_text(c, "path"));
	}
}

static void check_working_set(json_t *problems, const json_t *folder)
{
	const uint64_t unavailable = field_number(folder, "working_set_unavailable");
	const uint64_t no_space = field_number(folder, "working_set_no_space");
	static const char one[] = "recently used file", many[] = "recently used files";
	json_t *p;

	/* Such a file has changed, or has been evicted. */
	if (unavailable) {
		p = problem_add(problems, PROBLEM_UNAVAILABLE,
				"no connected computer has the current contents of %s",
				format_count(unavailable, one, many).text);
		fix_offer(p, "To see who is connected", FIX_DEVICES);
	}
	if (no_space) {
		p = problem_add(problems, PROBLEM_CACHE_FULL,
				"the current contents of %s do not fit on this computer",
				format_count(no_space, one, many).text);
		problem_explain(p, "They cannot be read offline. See cache_size and keep_free.");
		fix_offer(p, "To see what takes the space", FIX_COUNT, field_text(folder, "name"));
	}
}

static void check_delays(json_t *problems, const json_t *folder)
{
	const uint64_t reads = field_number(folder, "reads_waiting");
	json_t *p;

	if (reads)
		(void)problem_add(problems, PROBLEM_WAITING, "%s waiting for other computers",
				  format_count(reads, "read is", "reads are").text);
	if (field_number(folder, "bundles_waiting"))
		(void)problem_add(problems, PROBLEM_WAITING,
				  "some received changes are waiting for earlier ones");
	if (field_flag(folder, "eviction_deferred")) {
		p = problem_add(problems, PROBLEM_WAITING, "some files are " DIAGNOSE_DEFERRED);
		fix_offer(p, "To see who is connected", FIX_DEVICES);
	}
	if (field_flag(folder, "rate_limited")) {
		p = problem_add(problems, PROBLEM_RATE_LIMIT, "transfers have a rate limit");
		fix_offer(p, "To see it", FIX_LIMITS, field_text(folder, "name"));
	}
}

/* ---- other devices ---- */

/* Offer to accept or reject quarantined changes, on a device that may do so. */
static void offer_choice(json_t *problem, const json_t *entry, const char *label,
			 enum fix_kind kind, const char *device, const char *folder)
{
	char text[128];

	if (!field_flag(entry, "cannot_decide")) {
		fix_offer(problem, label, kind, device, folder);
		return;
	}
	(void)snprintf(text, sizeof(text), "%s, run on %s admin", label,
		       field_flag(entry, "own") ? "another" : "an");
	problem_fix(problem, text, "peerfs %s %s %s", kind == FIX_REJECT ? "reject" : "accept",
		    output_quote(device), output_quote(folder));
}

static void offer_decision(json_t *problem, const json_t *entry, const char *device,
			   const char *folder)
{
	offer_choice(problem, entry, "To apply them", FIX_ACCEPT, device, folder);
	offer_choice(problem, entry, "To discard them", FIX_REJECT, device, folder);
}

/* Return true if two entries of "set_aside", which has one for each log, give the same problem. */
static bool is_same_quarantine(const json_t *a, const json_t *b)
{
	return field_is(a, "device", field_text(b, "device")) &&
	       field_is(a, "why", field_text(b, "why")) &&
	       strcmp(field_text(a, "what"), field_text(b, "what")) == 0 &&
	       field_flag(a, "decided") == field_flag(b, "decided");
}

json_t *diagnose_merge_quarantine(const json_t *list)
{
	json_t *merged = json_array();
	const json_t *entry;
	size_t i;

	json_array_foreach(list, i, entry)
	{
		size_t k = 0;

		while (k < json_array_size(merged) &&
		       !is_same_quarantine(json_array_get(merged, k), entry))
			k++;
		if (k == json_array_size(merged))
			(void)json_array_append_new(merged, json_deep_copy(entry));
		else if (!field_flag(entry, "retired"))
			(void)json_object_del(json_array_get(merged, k), "retired");
		if (!field_flag(entry, "saved"))
			(void)json_object_del(json_array_get(merged, k), "saved");
	}
	return merged;
}

static void check_quarantined(json_t *problems, const json_t *entry, const char *folder,
			      const json_t *members, bool suggests_conflicts)
{
	const struct phrase word = wording_member_word(entry, members);
	const char *name = wording_member(entry);
	json_t *p;

	if (field_is(entry, "why", "follows from others")) {
		(void)problem_add(
			problems, PROBLEM_REJECTED,
			"changes from %s are not applied: they depend on quarantined ones", name);
		return;
	}
	if (field_flag(entry, "decided")) {
		p = problem_add(problems, PROBLEM_REJECTED, "changes from %s were rejected", name);
		if (!field_flag(entry, "saved"))
			offer_choice(p, entry, "To apply them after all, including their deletions",
				     FIX_ACCEPT_REJECTED, word.text, folder);
		return;
	}
	p = problem_add(problems, PROBLEM_QUARANTINE, "changes from %s are quarantined", name);
	if (field_flag(entry, "saved")) {
		problem_explain(p, "%s%s", DIAGNOSE_SAVED_EDITS,
				suggests_conflicts
					? " To list the conflict copies, run: peerfs conflicts"
					: "");
		offer_choice(p, entry, "To keep the files as they are", FIX_REJECT, word.text,
			     folder);
		return;
	}
	if (field_is(entry, "why", "mass change"))
		problem_explain(p, "That computer %s.", field_text(entry, "what"));
	else if (field_is(entry, "why", "too many incarnations"))
		problem_explain(p, "That computer crashed or was restored from a backup too often, "
				   "or it is faulty.");
	else if (field_flag(entry, "retired"))
		problem_explain(p,
				"That computer was retired before the admin had received them. If "
				"the folder has had a checkpoint since, the computer also saves "
				"them as new files and conflict copies, which stay if you reject "
				"the changes. Accepting then applies them twice. Some changes may "
				"have no copy, so check the files first%s",
				suggests_conflicts ? ". To list the copies, run: peerfs conflicts"
						   : ".");
	else
		problem_explain(p,
				"That computer made them without write access, or lost write "
				"access before the admin had received them. They may be the only "
				"version of its work. Any admin except their author can decide.");
	offer_decision(p, entry, word.text, folder);
}

void diagnose_quarantine(json_t *problems, const json_t *list, const char *folder,
			 const json_t *members, bool suggests_conflicts)
{
	json_auto_t *merged = diagnose_merge_quarantine(list);
	const json_t *entry;
	size_t i;

	json_array_foreach(merged, i, entry)
	{
		check_quarantined(problems, entry, folder, members, suggests_conflicts);
	}
}

static void check_alerts(json_t *problems, const json_t *folder, const json_t *members)
{
	const json_t *alert;
	size_t i;

	json_array_foreach(json_object_get(folder, "alerts"), i, alert)
	{
		show_alerts_problem(problems, alert, folder,
				    wording_member_word(alert, members).text);
	}
}

static void check_own_changes(json_t *problems, const json_t *folder)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(folder, "set_aside_by"), i, entry)
	{
		json_t *p = problem_add(problems, PROBLEM_QUARANTINED_THERE,
					"%s has quarantined changes from this computer",
					wording_member(entry));

		problem_explain(
			p,
			"This happens when many files are removed or rewritten at once. All later "
			"changes are held back, too. Run one of these commands on %s, not here.",
			wording_member(entry));
		offer_decision(p, entry, field_text(entry, "author"), field_text(folder, "name"));
	}
	json_array_foreach(json_object_get(folder, "forks"), i, entry)
	{
		json_t *p = problem_add(problems, PROBLEM_FORK,
					"the history of %s has forked; both branches are kept",
					wording_member(entry));

		problem_explain(p, "Its store was probably copied or restored from a backup.");
	}
}

static void check_conduct(json_t *problems, const json_t *member, const json_t *members)
{
	const bool unreadable = field_flag(member, "unreadable");

	if (!unreadable && !field_number(member, "barred_ms"))
		return;
	json_t *p = problem_add(problems, PROBLEM_FAULTY_MEMBER, "%s %s", wording_member(member),
				unreadable ? "sent changes that cannot be read, which blocks its "
					     "later ones"
					   : "is banned for a while because it sent invalid data");

	problem_explain(p, "Check that it runs the same version of peerfs as this computer.");
	fix_offer(p, "If it does, remove it, and give up what only it has", FIX_REVOKE,
		  wording_member_word(member, members).text, field_text(member, "folder"));
}

static void check_replaced(json_t *problems, const json_t *member, const json_t *members)
{
	if (!field_text(member, "replaced_at")[0] || wording_is_reachable(member) ||
	    !(field_flag(member, "keeper") || field_is(member, "role", "helper")))
		return;
	json_t *p = problem_add(problems, PROBLEM_REPLACED,
				"another computer answers at %s, the address of %s",
				field_text(member, "replaced_at"), wording_member(member));

	problem_explain(p, "If it was reinstalled, the contents that it stored are gone.");
	fix_offer(p, "In that case, run on an admin", FIX_REVOKE,
		  wording_member_word(member, members).text, field_text(member, "folder"));
	problem_mark_last_resort(p);
}

static void check_connections(json_t *problems, const json_t *folder, const json_t *members)
{
	const json_t *member;
	size_t i;

	json_array_foreach(members, i, member)
	{
		check_conduct(problems, member, members);
		check_replaced(problems, member, members);
	}
	if (absence_is_total(folder) && !field_flag(folder, "paused"))
		absence_add_offline(problems, folder, members);
}

static void check_eviction(json_t *problems, const json_t *folder, const json_t *members)
{
	const json_t *member;
	size_t i;

	if (!field_text(folder, "streaming")[0] && !field_flag(folder, "cache_full"))
		return;
	json_array_foreach(members, i, member)
	{
		if (!field_flag(member, "keeper") || wording_is_reachable(member))
			continue;
		json_t *p = problem_add(problems, PROBLEM_CACHE_FULL,
					"the cache is full, and files that rely on the full copy "
					"on %s are not evicted while it cannot be reached",
					wording_member(member));

		fix_offer(p, "Switch it on. If it has a new address", FIX_ADD_ADDRESS);
	}
}

/* ---- the whole folder ---- */

json_t *diagnose_other_members(const json_t *peers, const char *folder)
{
	json_t *members = json_array(), *member;
	size_t i;

	json_array_foreach(json_object_get(peers, "peers"), i, member)
	{
		if (field_is(member, "folder", folder) && !field_flag(member, "self") &&
		    !field_flag(member, "sheet") && !field_is(member, "role", "none"))
			(void)json_array_append(members, member);
	}
	return members;
}

void diagnose_folder(json_t *folder, const json_t *members)
{
	const char *name = field_text(folder, "name");
	const bool is_member = wording_is_member(folder);
	/* A member whose access has ended needs no advice about connections. */
	json_auto_t *current = show_dates_select_current(members);
	json_t *problems = json_array();
	const json_t *adoption;
	size_t i;

	diagnose_health(problems, folder, name);
	if (!check_setup(problems, folder))
		check_mount(problems, folder);
	json_array_foreach(json_object_get(folder, "adoptions"), i, adoption)
	{
		check_adoption(problems, adoption, name);
	}
	check_contents(problems, folder);
	show_space_check_cache(problems, folder);
	check_working_set(problems, folder);
	show_metered_check(problems, folder);
	diagnose_claims(problems, json_object_get(folder, "claims"));
	check_delays(problems, folder);
	if (is_member)
		show_dates_diagnose(problems, folder, members);
	/* A former member can do nothing about the other devices. */
	if (is_member && !show_dates_is_cut_off(folder)) {
		diagnose_quarantine(problems, json_object_get(folder, "set_aside"), name, members,
				    true);
		check_alerts(problems, folder, members);
		check_own_changes(problems, folder);
		if (json_array_size(current) || !json_array_size(members))
			check_connections(problems, folder, current);
		reach_diagnose(problems, folder, current);
		versions_check_folder(problems, folder, members);
		versions_check_protocols(problems, members);
		show_unaware_diagnose(problems, folder, members);
		doubts_diagnose(problems, folder, members);
		show_offers_diagnose(problems, folder);
		show_own_diagnose(problems, folder);
		show_owner_diagnose(problems, folder);
		second_admin_diagnose(problems, folder, members);
		show_paper_diagnose(problems, folder);
		show_checkpoints_diagnose(problems, folder, members);
		show_ignore_diagnose(problems, folder, members);
		show_doubled_diagnose(problems, folder);
		show_purge_diagnose(problems, folder);
		skew_diagnose(problems, folder);
		show_space_diagnose(problems, folder);
		check_eviction(problems, folder, current);
		safety_check_folder(problems, folder, members);
		no_space_check_keepers(problems, folder, members);
		show_ready_diagnose(problems, folder, members);
	}
	show_guests_diagnose(problems, folder, members);
	show_as_guest_diagnose(problems, folder);
	causes_mark(problems);
	if (absence_is_total(folder))
		causes_withhold_last_resorts(problems);
	summary_set_verdict(folder, problems);
	summary_set_contents(folder);
	show_originals_diagnose(folder);
}

void diagnose_unopened(json_t *folder)
{
	json_t *problems = json_array();
	/* The daemon's text includes the fix for a store that is missing or too new. */
	json_t *p = problem_add(problems, PROBLEM_CANNOT_OPEN, "%s", field_text(folder, "text"));

	if (field_is(folder, "why", "error")) {
		refer_to_log(p, folder);
		fix_offer(p, "Remove the cause, then run", FIX_RESTART);
	}
	summary_set_verdict(folder, problems);
}
