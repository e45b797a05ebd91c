// SPDX-License-Identifier: MIT
/* overview.c - the state of whole folders: a verdict, the problems and a few facts for each */
#include "cli/overview.h"
#include "cli/client/client.h"
#include "cli/client/point.h"
#include "cli/gateway/gateway_status.h"
#include "cli/health/assess.h"
#include "cli/status/bucket_facts.h"
#include "cli/status/digest.h"
#include "cli/status/problem.h"
#include "cli/status/show_alerts.h"
#include "cli/status/show_checkpoints.h"
#include "cli/status/show_guests.h"
#include "cli/status/show_ignore.h"
#include "cli/status/show_space.h"
#include "cli/status/wording.h"
#include "os/field.h"

/* ---- text ---- */

static void print_label(const char *label)
{
	(void)printf("  %s%-8s%s ", terminal_colour(stdout, COLOUR_DIM), label,
		     terminal_colour(stdout, COLOUR_NONE));
}

/* Start a line with the verdict.  Returns true if the folder has no error or warning. */
static bool print_verdict(const json_t *folder)
{
	const json_t *worst = json_array_get(json_object_get(folder, "problems"), 0);
	const bool is_fine = !worst || field_is(worst, "severity", "note");
	const enum colour at_best = show_alerts_has_recent(json_object_get(folder, "problems"))
					    ? COLOUR_YELLOW
					    : COLOUR_GREEN;

	(void)fputs(terminal_colour(stdout, COLOUR_BOLD), stdout);
	output_escaped(stdout, bytes_text(field_text(folder, "name")));
	(void)printf(": %s", terminal_colour(stdout, is_fine ? at_best : problem_colour(worst)));
	output_escaped(stdout, bytes_text(field_text(folder, "verdict_text")));
	(void)fputs(terminal_colour(stdout, COLOUR_NONE), stdout);
	return is_fine;
}

static void print_files(const json_t *folder)
{
	const struct phrase files = format_count(field_number(folder, "files"), "file", "files");
	const uint64_t ignored = field_number(folder, "ignored_files");
	const json_t *unsent = json_object_get(folder, "unsent");
	const char *here = field_text(json_object_get(folder, "here"), "text");

	print_label("Files");
	if (field_is(folder, "role", "helper"))
		output_say("stored encrypted; this computer cannot read them");
	else if (field_number(folder, "files") && here[0])
		output_say("%s, %s%s%s", files.text, here, field_flag(unsent, "any") ? "; " : "",
			   field_text(unsent, "text"));
	else
		output_say("%s%s%s", files.text, field_flag(unsent, "any") ? "; " : "",
			   field_text(unsent, "text"));
	if (ignored) {
		print_label("Ignored");
		output_say("%s (%s), never shared", format_count(ignored, "file", "files").text,
			   format_bytes(field_number(folder, "ignored_bytes")).text);
	}
}

/* Describe the download of kept or pinned files.  Returns NULL if it is complete. */
static const char *unfinished_download(const json_t *folder)
{
	if (field_is(folder, "role", "helper") && !field_flag(folder, "has_promise"))
		return "no writer has confirmed that all are here";
	if (field_number(folder, "files_lacking"))
		return "some are missing";
	if (field_flag(folder, "fetching"))
		return field_flag(folder, "no_room") || field_number(folder, "members") < 2
			       ? "some are missing"
			       : "fetching";
	if (field_number(folder, "files_postponed"))
		return "some wait for an unmetered connection";
	return NULL;
}

static void print_keepers(const json_t *folder)
{
	bool any = field_flag(folder, "keeps");
	const json_t *member;
	size_t i;

	(void)fputs(any ? "this computer" : "", stdout);
	json_array_foreach(json_object_get(folder, "other_members"), i, member)
	{
		if (!field_flag(member, "keeper") || field_flag(member, "distrusted"))
			continue;
		(void)fputs(any ? ", " : "", stdout);
		output_escaped(stdout, bytes_text(wording_member(member)));
		if (!wording_is_reachable(member))
			(void)printf(" (%s)", wording_presence(member).text);
		any = true;
	}
	(void)puts(any ? "" : "none");
}

static void print_copies(const json_t *folder, bool verbose)
{
	const uint64_t copies = field_number(json_object_get(folder, "safety"), "copies");
	const char *unfinished = unfinished_download(folder);
	const char *complete = json_object_get(folder, "bucket") ? "all are here or in the bucket"
								 : "all are here";

	print_label("Copies");
	print_keepers(folder);
	if (verbose && copies && !field_is(folder, "role", "helper")) {
		print_label("");
		output_say(
			"%s everything",
			format_count(copies, "other computer keeps", "other computers keep").text);
	}
	if ((!field_flag(folder, "keeps") && !field_flag(folder, "pins")) ||
	    (!verbose && !unfinished))
		return;
	print_label(field_flag(folder, "keeps") ? "" : "Pinned");
	output_say("this computer %s files: %s", field_flag(folder, "keeps") ? "keeps" : "pins",
		   unfinished ? unfinished : complete);
}

static void print_store(const json_t *folder)
{
	const json_t *space = json_object_get(folder, "space");
	const uint64_t used = field_number(space, "total");

	if (!json_object_get(folder, "store_free"))
		return;
	const uint64_t quota = field_number(folder, "store_quota");

	print_label("Store");
	output_say("%s in %s; %s free%s%s", format_bytes(used).text, field_text(folder, "store"),
		   format_bytes(field_number(folder, "store_free")).text,
		   quota ? " in a quota of " : "", quota ? format_bytes(quota).text : "");
	show_space_parts(space, "           ");
}

static void print_bucket(const json_t *bucket)
{
	json_t *progress = bucket ? bucket_facts_progress(bucket) : NULL;

	if (!progress)
		return;
	print_label("Bucket");
	output_say("%s in %s; %s", format_bytes(field_number(bucket, "bucket_bytes")).text,
		   field_text(bucket, "url")[0] ? field_text(bucket, "url") : "an unknown place",
		   json_string_value(progress));
	json_decref(progress);
}

static void print_log(const json_t *folder)
{
	json_t *summary = show_checkpoints_summary(folder);

	if (!summary)
		return;
	print_label("Log");
	output_say("%s", json_string_value(summary));
	json_decref(summary);
}

static void print_members(const json_t *folder)
{
	const json_t *members = json_object_get(folder, "other_members"), *member;
	const char *role =
		field_flag(folder, "joining")
			? "not a member yet"
			: wording_role(wording_is_member(folder) ? field_text(folder, "role")
								 : "none");
	size_t i;

	print_label("Members");
	output_say("this computer, %s", role);
	json_array_foreach(members, i, member)
	{
		print_label("");
		output_say("%s, %s: %s", wording_member(member),
			   wording_role(field_text(member, "role")), wording_presence(member).text);
	}
}

/* Print how many of the other devices in a list of folders are connected. */
static void print_connected(const json_t *folders)
{
	json_auto_t *all = json_object(), *connected = json_object();

	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *members =
			json_object_get(json_array_get(folders, i), "other_members");

		for (size_t k = 0; k < json_array_size(members); k++) {
			const json_t *member = json_array_get(members, k);

			field_set_flag(all, field_text(member, "device"), true);
			if (wording_is_reachable(member))
				field_set_flag(connected, field_text(member, "device"), true);
		}
	}
	if (!json_object_size(all))
		return;
	print_label("Members");
	output_say("%zu of %s connected", json_object_size(connected),
		   format_count(json_object_size(all), "other computer", "other computers").text);
}

/* Print one line, unless a healthy folder would then take more than eight. */
static void print_member_count(const json_t *folder, const json_t *problems, size_t more_lines)
{
	json_auto_t *folders = json_pack("[O]", folder);
	const size_t optional_lines = 2 * json_array_size(problems) + more_lines +
				      (json_object_get(folder, "bucket") != NULL) +
				      (field_number(folder, "ignored_files") > 0);

	if (optional_lines <= 3)
		print_connected(folders);
}

static void print_outside(const char *sentence)
{
	if (!sentence[0])
		return;
	print_label("Network");
	output_say("%s", sentence);
}

/* Return true if the verdict on the remaining work adds to the lines above it. */
static bool shows_ready(const json_t *ready, bool is_fine)
{
	if (field_is(ready, "state", "problem")) /* Its text is that of the first error. */
		return false;
	return !is_fine || !field_is(ready, "state", "ready");
}

static void print_ready(const json_t *ready, bool is_fine)
{
	if (!shows_ready(ready, is_fine))
		return;
	print_label("Sync");
	output_say("%s", field_text(ready, "text"));
}

static void print_guests(const json_t *folder, size_t *count)
{
	const json_t *share;
	size_t i;

	json_array_foreach(json_object_get(folder, "guests"), i, share)
	{
		print_label((*count)++ ? "" : "Guests");
		output_say("%s: %s", field_text(share, "place"), field_text(share, "text"));
	}
	share = json_object_get(folder, "as_guest");
	if (!share)
		return;
	print_label((*count)++ ? "" : "Guests");
	output_say("%s: %s", field_text(share, "place"), field_text(share, "text"));
}

static void print_facts(const json_t *folder, bool verbose)
{
	if (field_text(folder, "mount")[0]) {
		print_label("Mount");
		output_say("%s", field_text(folder, "mount"));
	}
	print_files(folder);
	print_copies(folder, verbose);
	print_guests(folder, &(size_t){0});
	if (verbose)
		print_store(folder);
	print_bucket(json_object_get(folder, "bucket"));
	if (verbose && wording_is_member(folder))
		print_log(folder);
}

/* Return the sentence about reaching the keepers from outside, or "" if a message has it. */
static const char *outside_sentence(const json_t *status, const json_t *messages)
{
	for (size_t i = 0; i < json_array_size(messages); i++)
		if (problem_kind_of(json_array_get(messages, i)) == PROBLEM_OUT_OF_REACH)
			return "";
	return field_text(json_object_get(status, "outside"), "text");
}

static void print_folder(const json_t *folder, const json_t *problems, const char *outside,
			 bool verbose)
{
	const bool is_fine = print_verdict(folder);
	const json_t *ready = json_object_get(folder, "ready");

	(void)putchar('\n');
	problem_print_all(problems);
	if (!json_object_get(folder, "other_members")) /* It is not open. */
		return;
	if (!is_fine)
		(void)putchar('\n');
	print_ready(ready, is_fine);
	print_facts(folder, verbose);
	if (verbose || !is_fine)
		print_members(folder);
	else
		print_member_count(folder, problems,
				   (size_t)(outside[0] != 0) + shows_ready(ready, is_fine));
	print_outside(outside);
}

/* ---- several folders ---- */

static size_t verdict_width(const json_t *folder)
{
	return strlen(field_text(folder, "name")) + strlen(": ") +
	       strlen(field_text(folder, "verdict_text"));
}

/* Return "all 3.7 GiB here, 2 files unsent", or the parts of it that apply. */
static struct phrase contents_of(const json_t *folder)
{
	const char *here = field_text(json_object_get(folder, "here"), "text");
	const char *unsent = field_text(json_object_get(folder, "unsent"), "text");
	struct phrase ret;

	(void)snprintf(ret.text, sizeof(ret.text), "%.38s%s%.38s", here,
		       here[0] && unsent[0] ? ", " : "", unsent);
	return ret;
}

/* Print one line for each folder.  A narrow terminal gets no mount points. */
static void print_rows(const json_t *folders)
{
	size_t i, verdicts = 0, contents = 0, mounts = 0;
	const json_t *folder;

	json_array_foreach(folders, i, folder)
	{
		verdicts = MAX(verdicts, verdict_width(folder));
		contents = MAX(contents, strlen(contents_of(folder).text));
		mounts = MAX(mounts, strlen(field_text(folder, "mount")));
	}
	const bool has_room = !terminal_is_smart(stdout) ||
			      verdicts + 2 + contents + 2 + mounts <= terminal_width(stdout);

	json_array_foreach(folders, i, folder)
	{
		const char *mount = has_room ? field_text(folder, "mount") : "";
		const struct phrase text = contents_of(folder);

		(void)print_verdict(folder);
		if (text.text[0] || mount[0])
			(void)printf("%*s  %-*s", (int)(verdicts - verdict_width(folder)), "",
				     mount[0] ? (int)contents : 0, text.text);
		output_say("%s%s", mount[0] ? "  " : "", mount);
	}
}

/* Return a new object that is equal for folders with the same keepers in the same states. */
static json_t *keeper_states(const json_t *folder)
{
	json_t *states = json_pack("{s:b}", "self", field_flag(folder, "keeps"));
	const json_t *member;
	size_t i;

	json_array_foreach(json_object_get(folder, "other_members"), i, member)
	{
		if (field_flag(member, "keeper") && !field_flag(member, "distrusted"))
			field_set_flag(states, field_text(member, "device"),
				       wording_is_reachable(member));
	}
	return states;
}

/* Print one line for each set of keepers. */
static void print_shared_keepers(const json_t *folders)
{
	json_auto_t *sets = json_array();
	json_t *folder, *set;
	size_t i;

	json_array_foreach(folders, i, folder)
	{
		json_auto_t *states = keeper_states(folder);
		size_t k = 0;

		while ((set = json_array_get(sets, k)) &&
		       !json_equal(json_object_get(set, "states"), states))
			k++;
		if (!set)
			(void)json_array_append_new(sets,
						    json_pack("{s:O, s:O, s:[]}", "states", states,
							      "first", folder, "folders"));
		(void)json_array_append(json_object_get(json_array_get(sets, k), "folders"),
					json_object_get(folder, "name"));
	}
	json_array_foreach(sets, i, set)
	{
		json_auto_t *prefix = digest_prefix(set);

		print_label(i ? "" : "Copies");
		if (prefix && json_array_size(sets) > 1)
			output_escaped(stdout, bytes_text(json_string_value(prefix)));
		print_keepers(json_object_get(set, "first"));
	}
}

/* Name the folders in each message that concerns another folder than the one in the heading. */
static void name_hidden_folders(const json_t *messages, const char *heading)
{
	for (size_t i = 0; i < json_array_size(messages); i++) {
		json_t *message = json_array_get(messages, i);
		const json_t *folders = json_object_get(message, "folders");
		const char *first = json_string_value(json_array_get(folders, 0));

		if (!first || (json_array_size(folders) == 1 && strcmp(first, heading) == 0))
			continue;
		json_t *text = digest_prefix(message);

		wording_append(text, "%s", field_text(message, "text"));
		field_set(message, "text", text);
	}
}

static void print_folders(const json_t *status, bool verbose)
{
	json_t *folders = json_object_get(status, "folders"), *folder;
	json_auto_t *all = json_array(), *open = json_array();
	size_t i, guests = 0;

	digest_sort_folders(folders);
	json_array_foreach(folders, i, folder)
	{
		if (verbose || json_array_size(folders) == 1 || !show_guests_is_hidden(folder))
			(void)json_array_append(open, folder);
	}
	(void)json_array_extend(all, json_object_get(status, "unopened"));
	digest_sort_folders(all);
	(void)json_array_extend(all, open);
	if (verbose) {
		json_array_foreach(all, i, folder)
		{
			(void)fputs(i ? "\n" : "", stdout);
			print_folder(folder, json_object_get(folder, "problems"), "", true);
		}
		return;
	}
	json_auto_t *messages = digest_of_status(status);
	const char *outside = outside_sentence(status, messages);

	if (json_array_size(all) == 1) {
		name_hidden_folders(messages, field_text(json_array_get(all, 0), "name"));
		print_folder(json_array_get(all, 0), messages, outside, false);
	} else if (json_array_size(all) > 1) {
		print_rows(all);
		(void)putchar('\n');
		digest_print(messages, json_array_size(all) + json_array_size(folders) -
					       json_array_size(open));
		print_ready(json_object_get(status, "ready"), false);
		print_shared_keepers(open);
		json_array_foreach(open, i, folder) print_guests(folder, &guests);
		print_connected(open);
		print_outside(outside);
	}
}

static void print_device_notes(const json_t *status, bool verbose)
{
	const json_t *all = json_object_get(status, "device_problems");
	json_auto_t *notes = json_array();

	for (size_t i = 0; i < json_array_size(all); i++)
		if (verbose || !digest_is_quiet(json_array_get(all, i)))
			(void)json_array_append(notes, json_array_get(all, i));
	if (!json_array_size(notes))
		return;
	(void)putchar('\n');
	problem_print_all(notes);
}

static void print_gateways(const json_t *status)
{
	const json_t *gateway;
	size_t i;

	json_array_foreach(json_object_get(status, "gateways"), i, gateway)
	{
		json_auto_t *rights = gateway_status_rights(gateway);

		print_label("Gateway");
		output_say("running at %s; phones %s", field_text(gateway, "url"),
			   json_string_value(rights));
	}
}

static void print_everything(const json_t *status, bool verbose)
{
	const bool any = json_array_size(json_object_get(status, "folders")) ||
			 json_array_size(json_object_get(status, "unopened"));
	const char *addresses = field_text(status, "addresses");

	print_folders(status, verbose);
	print_gateways(status);
	if (!any) {
		output_say("no folders yet");
		output_say("  To share a directory: peerfs create DIR");
		output_say("  To join a folder: peerfs join CODE");
	}
	print_device_notes(status, verbose);
	if (!verbose)
		return;
	(void)putchar('\n');
	print_label("Computer");
	output_say("%s (%.16s), %s%s", field_text(status, "name"), field_text(status, "device"),
		   addresses[0] ? "listening on " : "not listening for connections", addresses);
	print_label("Daemon");
	output_say("version %s, process %llu", field_text(status, "version"),
		   (unsigned long long)field_number(status, "pid"));
}

/* ---- facts ---- */

/* Remove the folders with other names from a list.  Returns the number that remain. */
static size_t keep_only(json_t *folders, const char *name)
{
	for (size_t i = json_array_size(folders); i-- > 0;)
		if (!field_is(json_array_get(folders, i), "name", name))
			(void)json_array_remove(folders, i);
	return json_array_size(folders);
}

static enum exits complete_and_print(json_t *status, const char *name, bool verbose)
{
	json_t *folders = json_object_get(status, "folders");
	json_t *unopened = json_object_get(status, "unopened");
	json_t *peers;

	if (name && keep_only(folders, name) + keep_only(unopened, name) == 0)
		return client_fail(EXIT_NO_SUCH,
				   "the daemon has not opened a folder \"%s\". Run: peerfs status",
				   name);
	const enum exits x = client_once(false, "peers", NULL, &peers);

	if (x)
		return x;
	assess_status(status, peers);
	json_decref(peers);
	if (output_is_json())
		output_document(status);
	else if (name)
		print_folders(status, verbose);
	else
		print_everything(status, verbose);
	for (size_t i = 0; !output_is_json() && i < json_array_size(folders); i++)
		show_ignore_announced(json_array_get(folders, i));
	return EXIT_DONE;
}

enum exits overview_show(const char *name, bool verbose)
{
	const bool hides_space = !verbose && !output_is_json();
	json_t *status;
	enum exits x = client_once(false, "status", json_pack("{s:b}", "hides_space", hides_space),
				   &status);

	if (x)
		return x;
	point_save_moved(status);
	x = complete_and_print(status, name, verbose);
	json_decref(status);
	return x;
}
