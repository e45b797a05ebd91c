// SPDX-License-Identifier: MIT
/*
 * nearby.c - see nearby.h
 *
 * What takes long is the daemon's work, and is asked after again and again: so a command may be
 * interrupted, and a daemon stopped, at any time.
 */
#include "cli/contents/nearby.h"
#include "base/format.h"
#include "base/values.h"
#include "cli/adopt/adopt_originals.h"
#include "cli/client/client.h"
#include "cli/client/request.h"
#include "cli/client/stop_keeping.h"
#include "cli/client/waiting.h"
#include "cli/contents/evict_files.h"
#include "cli/contents/on_demand.h"
#include "cli/contents/pin_space.h"
#include "cli/members/full_copy.h"
#include "cli/members/setup.h"
#include "cli/status/bucket_facts.h"
#include "cli/status/show.h"
#include "cli/status/show_lost.h"
#include "cli/status/show_personal.h"
#include "cli/status/show_space.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "cli/term/progress.h"
#include "os/clock.h"
#include "os/field.h"
#include <stdlib.h>
#include <unistd.h>

static json_int_t number(const json_t *o, const char *key)
{
	return json_integer_value(json_object_get(o, key));
}

static json_int_t files(const json_t *o, const char *key)
{
	return number(json_object_get(o, key), "files");
}

static bool yes(const json_t *o, const char *key)
{
	return field_flag(o, key);
}

enum exits nearby_parse_copies(const char *text, unsigned *ret)
{
	uint64_t copies;

	if (!values_count(text, &copies, NULL) || copies < 1 || copies > UINT8_MAX)
		return client_fail(EXIT_USAGE,
				   "invalid number of copies \"%s\": it must be from 1 to %d", text,
				   UINT8_MAX);
	*ret = (unsigned)copies;
	return EXIT_DONE;
}

static json_t *with_path(const char *path, json_t *o)
{
	return path ? client_path(o, "path", path) : o;
}

static enum exits hold(const char *path, const char *what, unsigned long value)
{
	return client_once(
		false, "hold",
		with_path(path, json_pack("{s:s, s:i}", "what", what, "value", (int)value)), NULL);
}

/* What is to be done before the files are looked at. */
static enum exits act(const char *command, const char *path)
{
	if (strcmp(command, "pin") == 0) {
		const enum exits refusal = pin_space_check(path);

		return refusal ? refusal : hold(path, "pin", 1);
	}
	if (strcmp(command, "unpin") == 0)
		return hold(path, "pin", 0);
	if (strcmp(command, "fetch") != 0)
		return EXIT_DONE;
	const enum exits x = hold(path, command, 0);

	return x ? x : waiting_for(WAITING_FETCHED, path, 0, UINT64_MAX);
}

static struct phrase count_of(const json_t *o, const char *key, const char *one, const char *many)
{
	return format_count((uint64_t)files(o, key), one, many);
}

static bool is_blocked_by(const json_t *why, const char *what)
{
	const json_t *block;
	size_t i;

	json_array_foreach(json_object_get(why, "blocks"), i, block)
	{
		if (field_is(block, "what", what))
			return true;
	}
	return false;
}

/* Return the main reason why a fetch is incomplete, with the way out, as a JSON string. */
static json_t *fetch_obstacle(const char *path, const json_t *why)
{
	const uint64_t limit = field_number(json_object_get(why, "health"), "cache_size");
	const json_t *space = json_object_get(why, "space");
	const char *folder = field_text(why, "folder");
	const bool too_large = is_blocked_by(why, "too large"),
		   full = is_blocked_by(why, "cache full");

	if (is_blocked_by(why, "paused"))
		return json_sprintf("The folder is paused. Run: peerfs resume %s",
				    output_quote(folder));
	if (is_blocked_by(why, "offline") ||
	    (!too_large && !full && is_blocked_by(why, "offline holder")))
		return json_sprintf("No computer that is known to have the contents is connected. "
				    "Run: peerfs why %s",
				    output_quote(path));
	if (too_large)
		return json_sprintf("Its size (%s) exceeds cache_size (%s). Raise "
				    "folder.%s.cache_size, or run: peerfs pin %s",
				    format_bytes(field_number(why, "size")).text,
				    format_bytes(limit).text, folder, output_quote(path));
	if (full && show_space_history_matters(space, limit))
		return json_sprintf(
			"%s of history leaves too little free space in cache_size (%s). Pin the "
			"path, or erase the history with: peerfs gc %s --older-than 0",
			format_bytes(field_number(space, "history")).text, format_bytes(limit).text,
			output_quote(folder));
	if (full)
		return json_sprintf(
			"Files that cannot be evicted leave too little free space in cache_size "
			"(%s). Raise folder.%s.cache_size, or run: peerfs pin %s",
			format_bytes(limit).text, folder, output_quote(path));
	if (is_blocked_by(why, "no space"))
		return json_sprintf(
			"The disk has no free space beyond keep_free. Run: peerfs status %s",
			output_quote(folder));
	return json_sprintf("Either no connected computer has the contents, or there is no free "
			    "space for them. Run: peerfs why %s",
			    output_quote(path));
}

static enum exits fetch_failure(const char *path, const json_t *o)
{
	json_t *why;
	enum exits x = client_once(false, "why", with_path(path, json_object()), &why);

	if (x)
		return x;
	json_auto_t *reason = fetch_obstacle(path, why);

	x = client_fail(EXIT_NOT_HERE, "cannot fetch all of %s: %s incomplete. %s", path,
			count_of(o, "absent", "file is", "files are").text,
			reason ? json_string_value(reason) : "Run peerfs why on it.");
	json_decref(why);
	return x;
}

/* No command decides which contents of a bucket are cached on the local disk. */
static enum exits in_bucket_failure(const char *command, const char *path, const json_t *o)
{
	const char *folder = field_text(o, "folder");

	return client_fail(
		strcmp(command, "fetch") == 0 ? EXIT_NOT_HERE : EXIT_PARTLY,
		"cannot %s all of %s on this disk: %s in this computer's bucket, and the disk is "
		"only a cache. To have all contents here, run: peerfs bucket unset %s",
		strcmp(command, "fetch") == 0 ? "put" : "hold", path,
		count_of(o, "in_bucket", "file is", "files are").text, output_quote(folder));
}

/* Let a person watch the download of a path that has just been pinned, unless it has to wait. */
static enum exits follow_pin(const char *path)
{
	json_auto_t *why = NULL;
	const enum exits x = client_once(false, "why", with_path(path, json_object()), &why);

	if (x || !files(why, "absent") || files(why, "in_bucket"))
		return x;
	if (json_array_size(json_object_get(why, "blocks")))
		return EXIT_DONE;
	return act("fetch", path);
}

static enum exits outcome(const char *command, const char *path, const json_t *o)
{
	if (strcmp(command, "fetch") == 0 && files(o, "absent"))
		return fetch_failure(path, o);
	if ((strcmp(command, "fetch") == 0 || strcmp(command, "pin") == 0) && files(o, "in_bucket"))
		return in_bucket_failure(command, path, o);
	return EXIT_DONE;
}

static enum exits one(const char *command, const char *path, const struct nearby *a)
{
	const bool why = strcmp(command, "why") == 0 || strcmp(command, "holders") == 0 ||
			 (strcmp(command, "pin") == 0 && !output_is_json());
	/* The other keepers renew their promises after "keep none", and a check waits for that. */
	const bool checks = strcmp(command, "keep") == 0 && strcmp(a->paths[1], "none") == 0;
	const bool shows_space = strcmp(command, "du") == 0 && (!a->local || output_is_json());
	json_t *o;
	enum exits x = act(command, path);

	if (!x && strcmp(command, "pin") == 0 && confirm_is_typed())
		x = follow_pin(path);
	if (!x)
		x = client_once(false, why ? "why" : "survey",
				with_path(path, json_pack("{s:b, s:b}", "space", shows_space,
							  "check", checks)),
				&o);
	if (x)
		return x;
	if (!why && json_object_get(o, "space")) /* "du" of a whole folder */
		field_set(o, "originals", adopt_originals_list(field_text(o, "folder"), true));
	if (why)
		show_personal_add_why(o, field_text(o, "path"));
	if (output_is_json())
		output_document(o);
	else
		show_nearby(o, command, a->local);
	if (!output_is_json())
		show_personal_why(o);
	if (strcmp(command, "unpin") == 0 && !files(o, "kept"))
		on_demand_name_originals(path, o);
	x = outcome(command, path, o);
	json_decref(o);
	return x;
}

static enum evict_files_mode eviction_mode(const struct nearby *a)
{
	if (a->force)
		return EVICT_FILES_FORCE;
	if (a->unused)
		return EVICT_FILES_UNUSED;
	return a->checked ? EVICT_FILES_CHECKED : EVICT_FILES_DEFER;
}

enum exits nearby_each(const char *command, const struct nearby *a)
{
	enum exits worst = EXIT_DONE;

	for (int k = 0; k < MAX(a->count, 1); k++) {
		enum exits x;
		char *path = client_entry(a->count ? a->paths[k] : ".", &x);

		if (path && strcmp(command, "evict") == 0)
			x = evict_files(path, eviction_mode(a));
		else if (path)
			x = one(command, path, a);
		free(path);
		worst = worst ? worst : x;
	}
	return worst;
}

/* Ask a person before this device stops keeping files that no other keeper has confirmed. */
static enum exits confirm_last_copy(const json_t *survey)
{
	if (!confirm_is_typed() || !files(survey, "kept") || full_copy_confirmed(survey) > 0)
		return EXIT_DONE;
	return stop_keeping_confirm(0, "Give up the last full copy?");
}

static enum exits stop_keeping(const char *path)
{
	json_auto_t *survey = NULL;
	enum exits x = EXIT_DONE;

	if (confirm_is_typed() || on_demand_has_originals(path))
		x = client_once(false, "survey", with_path(path, json_object()), &survey);
	if (x)
		return x;
	x = confirm_last_copy(survey);
	if (x)
		return x;
	x = hold(path, "keep", 0);
	if (!x)
		on_demand_name_originals(path, survey);
	return x;
}

static enum exits say(const struct nearby *a, const char *command, unsigned long value)
{
	enum exits x;
	char *path = client_entry(a->paths[0], &x);

	if (!path)
		return x;
	const bool is_keep = strcmp(command, "keep") == 0;

	x = is_keep && value ? setup_confirm_keep(path) : EXIT_DONE;
	if (!x)
		x = is_keep && !value ? stop_keeping(path) : hold(path, command, value);
	if (!x)
		x = one(command, path, a);
	free(path);
	return x;
}

static enum exits keep_on_helper(const struct nearby *a, bool all)
{
	enum exits x;
	char *path = client_entry(a->paths[0], &x);

	if (!path)
		return x;
	json_t *request = json_pack("{s:s, s:i, s:s}", "what", "keep_helper", "value", all,
				    "device", a->device);

	x = request ? client_once(false, "hold", with_path(path, request), NULL)
		    : client_fail(EXIT_USAGE, "invalid computer name: it is not UTF-8");
	if (!x && output_is_json())
		x = one("keep", path, a);
	else if (!x && all)
		output_say("%s keeps a full copy. To wait until it has everything, run: peerfs "
			   "wait %s --copies 1",
			   a->device, output_quote(a->paths[0]));
	else if (!x)
		output_say("%s keeps no full copy. It may still have the only copy of evicted "
			   "files. To check, run: peerfs status",
			   a->device);
	free(path);
	return x;
}

enum exits nearby_keep(const struct nearby *a)
{
	const bool all = strcmp(a->paths[1], "all") == 0;

	if (!all && strcmp(a->paths[1], "none") != 0)
		return client_fail(EXIT_USAGE,
				   "invalid argument \"%s\": it must be \"all\" or \"none\"",
				   a->paths[1]);
	const enum exits x = a->device ? keep_on_helper(a, all) : say(a, "keep", all);

	if (!x && all && !a->device)
		setup_offer_port_mapping();
	return x;
}

enum exits nearby_copies(const struct nearby *a)
{
	unsigned copies = 0;
	const enum exits x = nearby_parse_copies(a->paths[1], &copies);

	return x ? x : say(a, "copies", copies);
}

/* ---- scrub ---- */

/* Start the bar.  Its total is the size of the contents that are stored on this device. */
static enum exits start_scrub_bar(const char *name, struct progress *ret)
{
	json_t *folder;

	*ret = progress_start("Verifying");
	if (!ret->visible)
		return EXIT_DONE;
	const enum exits x =
		client_once(false, "folder", json_pack("{s:s}", "name", name), &folder);

	if (x)
		return x;
	ret->total_bytes = (uint64_t)number(folder, "piece_bytes");
	json_decref(folder);
	progress_draw(ret);
	return EXIT_DONE;
}

/* Asking again at the end finds nothing more, and tells how the healing goes. */
static enum exits scrub(const char *name, json_t *sum)
{
	static const char *const counts[] = {"pieces", "bytes", "found"};
	static const char *const of_files[] = {"damaged", "damaged_paths", "missing",
					       "missing_paths"};
	json_t *o = NULL;
	struct progress bar;
	enum exits x = start_scrub_bar(name, &bar);

	if (x)
		return x;
	for (bool more = true; more;) {
		json_t *ask = json_pack("{s:s, s:O*}", "name", name, "after",
					json_object_get(o, "after"));

		json_decref(o);
		x = client_once(false, "scrub", ask, &o);
		if (x)
			return x;
		for (size_t k = 0; k < ARRAY_LEN(counts); k++)
			field_set_signed(sum, counts[k],
					 number(sum, counts[k]) + number(o, counts[k]));
		bar.label = yes(o, "healing") ? "Repairing" : bar.label;
		bar.bytes = (uint64_t)number(sum, "bytes");
		bar.total_bytes = MAX(bar.total_bytes, bar.bytes);
		progress_draw(&bar);
		if (yes(o, "healing"))
			(void)nanosleep(&(struct timespec){.tv_nsec = 100000000}, NULL);
		more = !yes(o, "done") || yes(o, "healing");
	}
	progress_end(&bar);
	(void)json_object_set(sum, "store_damaged", json_object_get(o, "store_damaged"));
	(void)json_object_set(sum, "left", json_object_get(o, "left"));
	for (size_t k = 0; k < ARRAY_LEN(of_files); k++)
		(void)json_object_set(sum, of_files[k],
				      json_object_get(json_object_get(o, "files"), of_files[k]));
	json_decref(o);
	return EXIT_DONE;
}

static enum exits scrub_outcome(const json_t *folders)
{
	enum exits x = EXIT_DONE;
	const json_t *f;
	size_t k;

	json_array_foreach(folders, k, f)
	{
		if (yes(f, "store_damaged"))
			x = client_fail(
				EXIT_PARTLY,
				"the journal is damaged. Run: peerfs daemon stop && peerfs fsck %s "
				"--repair",
				output_quote(json_string_value(json_object_get(f, "name"))));
		if (number(f, "damaged") && !number(f, "left"))
			x = client_fail(
				EXIT_PARTLY,
				"the contents of %s are lost, and there is no other computer. "
				"Restore from a backup, or remove the files above.",
				format_count((uint64_t)number(f, "damaged"), "file", "files").text);
		if (number(f, "missing"))
			x = client_fail(
				EXIT_PARTLY, SHOW_LOST_UNEXPLAINED "peerfs status %s",
				format_count(field_number(f, "missing"), "file lacks", "files lack")
					.text,
				output_quote(field_text(f, "name")));
		if (number(f, "left"))
			x = client_fail(
				EXIT_PARTLY,
				"cannot repair %s of \"%s\": no connected computer has a good "
				"copy. Repair resumes when one connects. Run: peerfs peers",
				format_count((uint64_t)number(f, "left"), "damaged block",
					     "damaged blocks")
					.text,
				json_string_value(json_object_get(f, "name")));
	}
	return x;
}

static enum exits report_unopened(enum exits x)
{
	json_auto_t *status = NULL;
	const enum exits asked =
		client_once(false, "status", json_pack("{s:b}", "quick", true), &status);
	const json_t *list = asked ? NULL : json_object_get(status, "unopened");

	for (size_t k = 0; k < json_array_size(list); k++)
		x = client_fail(
			EXIT_PARTLY, "%s",
			json_string_value(json_object_get(json_array_get(list, k), "text")));
	return asked ? asked : x;
}

enum exits nearby_scrub(const struct nearby *a)
{
	json_t *names, *name, *all = json_pack("{s:[]}", "folders");
	enum exits x = client_folders(a->count ? a->paths[0] : NULL, &names);
	size_t k;

	json_array_foreach(x ? NULL : names, k, name)
	{
		json_t *sum = json_pack("{s:O}", "name", name);

		x = scrub(json_string_value(name), sum);
		(void)json_array_append_new(json_object_get(all, "folders"), sum);
	}
	if (!x) {
		request_print(all, show_scrubbed);
		x = scrub_outcome(json_object_get(all, "folders"));
		x = a->count ? x : report_unopened(x);
	}
	json_decref(all);
	json_decref(names);
	return x;
}
