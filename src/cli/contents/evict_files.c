// SPDX-License-Identifier: MIT
/* evict_files.c - peerfs evict.  The replica decides what goes; this only reports it. */
#include "cli/contents/evict_files.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/request.h"
#include "cli/client/stop_keeping.h"
#include "cli/client/waiting.h"
#include "cli/contents/on_demand.h"
#include "cli/members/full_copy.h"
#include "cli/status/bucket_facts.h"
#include "cli/status/show.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "codec/manifest.h"
#include "os/clock.h"
#include "os/field.h"

#define KEEPERS_USEC 20000000

static uint64_t files(const json_t *survey, const char *key)
{
	return field_number(json_object_get(survey, key), "files");
}

static struct phrase count_of(const json_t *o, const char *key, const char *one, const char *many)
{
	return format_count(files(o, key), one, many);
}

static uint64_t bytes_of(const json_t *survey, const char *key)
{
	return field_number(json_object_get(survey, key), "bytes");
}

/* Return the bytes on this device that are neither pinned nor open, unless they may all be in files
 * too small to be evicted. */
static uint64_t evictable_bytes(const json_t *survey)
{
	const uint64_t local = field_number(survey, "local");
	const uint64_t rest =
		local - MIN(local, bytes_of(survey, "pinned") + bytes_of(survey, "open"));

	return rest > MAX(field_number(survey, "files"), 1u) * INLINE_BYTES_MAX ? rest : 0;
}

/* Pinned files are meant to stay, so they are a failure only if the path has nothing else. */
static bool is_all_pinned(const json_t *survey)
{
	const uint64_t pinned = bytes_of(survey, "pinned") + field_number(survey, "pinned_absent");
	const uint64_t others = field_number(survey, "files") - files(survey, "pinned");

	return files(survey, "pinned") &&
	       pinned + others * INLINE_BYTES_MAX >= field_number(survey, "data_size");
}

static enum exits take_survey(const char *path, bool checks, json_t **ret)
{
	return client_once(false, "survey",
			   client_path(json_pack("{s:b}", "check", checks), "path", path), ret);
}

/* Name the needed keepers that cannot give receipts now. */
static enum exits report_unchecked(const char *path, const json_t *survey,
				   enum evict_files_mode mode)
{
	const json_t *keepers = json_object_get(survey, "unchecked");

	for (size_t k = 0; k < json_array_size(keepers); k++) {
		const json_t *keeper = json_array_get(keepers, k);
		const uint64_t ms = field_number(keeper, "contact_ms");

		if (field_flag(keeper, "bucket_failing"))
			return client_fail(
				EXIT_LAST_COPY,
				"cannot evict %s: %s cannot use its bucket. Run: peerfs status",
				path, field_text(keeper, "name"));
		output_warn("%s: %s also on %s, but it has %s%s.", path,
			    wording_files(keeper, "was", "were").text, field_text(keeper, "name"),
			    ms ? "been unreachable since " : "not passed a check just now",
			    ms ? wording_time(ms).text : "");
	}
	if (keepers && !json_array_size(keepers))
		return EXIT_DONE;
	if (mode == EVICT_FILES_CHECKED)
		return client_fail(EXIT_NOT_HERE, "nothing in %s was evicted", path);
	return EXIT_DONE;
}

static bool has_bucket(const char *folder)
{
	char dir[PATHS_MAX];

	return bucket_facts_locate(folder, dir);
}

/* Report the most important reason why contents stayed on this device. */
static enum exits report_reason(const char *path, const json_t *o, bool force)
{
	if (files(o, "held") && field_number(o, "keepers_silent") && !force)
		return client_fail(
			EXIT_LAST_COPY,
			"cannot evict %s in %s: a computer with a full copy was replaced or has "
			"been unreachable for seven days, so this may be the last copy. Connect "
			"that computer. Run: peerfs holders %s",
			count_of(o, "held", "file", "files").text, path, output_quote(path));
	if (show_is_renewing(o))
		return client_fail(EXIT_LAST_COPY,
				   "cannot evict %s in %s yet: a computer must confirm its full "
				   "copy again. Connect that computer. Run: peerfs holders %s",
				   count_of(o, "held", "file", "files").text, path,
				   output_quote(path));
	if (files(o, "held"))
		return client_fail(EXIT_LAST_COPY,
				   "cannot evict %s in %s: too few full copies have the contents. "
				   "Run: peerfs holders %s",
				   count_of(o, "held", "file", "files").text, path,
				   output_quote(path));
	if (files(o, "kept") && has_bucket(field_text(o, "folder")))
		return client_fail(EXIT_PARTLY,
				   "cannot evict %s in %s: this computer keeps its full copy in a "
				   "bucket. To limit the copies on this disk, run: peerfs config "
				   "set folder.%s.cache_size SIZE",
				   count_of(o, "kept", "file", "files").text, path,
				   field_text(o, "folder"));
	if (files(o, "kept"))
		return client_fail(EXIT_PARTLY,
				   "cannot evict %s in %s: this computer keeps a full copy. Run: "
				   "peerfs keep %s none",
				   count_of(o, "kept", "file", "files").text, path,
				   output_quote(path));
	if (is_all_pinned(o))
		return client_fail(EXIT_PARTLY, "cannot evict %s: %s pinned. Run: peerfs unpin %s",
				   path, count_of(o, "pinned", "file is", "files are").text,
				   output_quote(path));
	if (files(o, "open"))
		return client_fail(EXIT_PARTLY,
				   "cannot evict all of %s: %s open. Close the programs that use "
				   "the path and try again.",
				   path, count_of(o, "open", "file is", "files are").text);
	return EXIT_DONE;
}

#define DEFERRAL                                                                                   \
	"%s: %s on this computer until another has verified its full copy. To free the space "     \
	"now, at the risk of deleting the last copy, run: peerfs evict --force %s"

/* Report deferred files.  If another failure has been reported, its exit status stays. */
static enum exits report_deferral(const char *path, const json_t *deferred, enum exits failure)
{
	if (!failure)
		return client_fail(EXIT_PARTLY, DEFERRAL, path,
				   wording_files(deferred, "stays", "stay").text,
				   output_quote(path));
	output_warn(DEFERRAL, path, wording_files(deferred, "stays", "stay").text,
		    output_quote(path));
	return failure;
}

static enum exits report_unverified(const char *path, const json_t *survey)
{
	return client_fail(EXIT_LAST_COPY,
			   "cannot evict all of %s: too few computers have confirmed their full "
			   "copy. Try again after: peerfs wait %s --copies %u",
			   path, output_quote(path),
			   (unsigned)field_number(survey, "copies_wanted"));
}

/* Pinned, open and recently used files are meant to stay, so they are no failure. */
static enum exits report_unused(const char *path, const json_t *before, const json_t *after)
{
	const uint64_t was = field_number(before, "local"), is = field_number(after, "local");

	if (!output_is_json())
		output_say("freed %s; %s remain on this computer",
			   format_bytes(was - MIN(was, is)).text, format_bytes(is).text);
	if (files(after, "held") || files(after, "kept"))
		return report_reason(path, after, false);
	if (files(after, "deferred"))
		return report_deferral(path, json_object_get(after, "deferred"), EXIT_DONE);
	if (field_flag(after, "unverified"))
		return report_unverified(path, after);
	return EXIT_DONE;
}

/* Say how much has stayed because it was opened recently.  Returns true if a person wants to free
 * that too. */
static bool offer_recent(const char *path, const json_t *after)
{
	const struct phrase size = format_bytes(evictable_bytes(after));

	if (!evictable_bytes(after) || output_is_json())
		return false;
	if (confirm_is_typed())
		return confirm("Files that were opened recently take %s. Free them too?",
			       size.text);
	output_say(
		"files that were opened recently take %s. To free them too, run: peerfs evict %s",
		size.text, output_quote(path));
	return false;
}

static enum exits report_outcome(const char *path, const json_t *before, const json_t *after,
				 bool force)
{
	enum exits x = report_reason(path, after, force);

	if (!x && evictable_bytes(after) && field_flag(after, "unverified"))
		x = report_unverified(path, after);
	if (files(after, "deferred"))
		return report_deferral(path, json_object_get(after, "deferred"), x);
	if (x || !evictable_bytes(after) || evictable_bytes(after) != evictable_bytes(before))
		return x;
	return client_fail(
		EXIT_PARTLY,
		"cannot free any space in %s: what is left is holes, or also belongs to files or "
		"old versions that must stay on this computer. Run: peerfs du %s",
		path, output_quote(path));
}

static enum exits evict_and_wait(const char *path, enum evict_files_mode mode)
{
	const char *what = mode == EVICT_FILES_UNUSED ? "evict_unused" : "evict";
	json_t *request = json_pack("{s:s, s:i}", "what", what, "value", mode == EVICT_FILES_FORCE);
	const enum exits x = client_once(false, "hold", client_path(request, "path", path), NULL);

	return x ? x : waiting_for(WAITING_EVICTED, path, 0, UINT64_MAX);
}

static bool may_stop_keeping(const json_t *survey)
{
	if (!files(survey, "kept") || !confirm_is_typed())
		return false;
	if (!full_copy_keepers(survey)) /* Nothing could be evicted afterwards. */
		return false;
	return !has_bucket(field_text(survey, "folder")); /* Its disk is only a cache. */
}

/* The other keepers' copies count only once they know that this device is no keeper.  If one does
 * not answer, the eviction reports that. */
static enum exits await_keepers(const char *path, const json_t *survey)
{
	const uint64_t copies =
		MIN(field_number(survey, "copies_wanted"), full_copy_keepers(survey));
	const enum exits x =
		waiting_for(WAITING_COPIES, path, (unsigned)copies, clock_usec() + KEEPERS_USEC);

	return x == EXIT_TIME ? EXIT_DONE : x;
}

/* Ask a person at a keeper to store a path on demand.  After a yes, *survey is a new one. */
static enum exits offer_on_demand(const char *path, bool checks, json_t **survey)
{
	auto_free char *question = NULL;

	if (!may_stop_keeping(*survey) ||
	    asprintf(&question, "Store %s on demand instead?", path) < 0)
		return EXIT_DONE;
	enum exits x = stop_keeping_confirm(full_copy_confirmed(*survey), question);

	if (!x)
		x = stop_keeping_set(path, false);
	if (!x)
		x = await_keepers(path, *survey);
	if (x)
		return x;
	on_demand_name_originals(path, *survey);
	json_decref(*survey);
	*survey = NULL;
	return take_survey(path, checks, survey);
}

static enum exits evict_once(const char *path, enum evict_files_mode mode, bool *ret_wants_rest)
{
	const bool force = mode == EVICT_FILES_FORCE;
	json_auto_t *before = NULL;
	json_auto_t *after = NULL;
	enum exits x = take_survey(path, !force, &before);

	if (!x)
		x = offer_on_demand(path, !force, &before);
	if (!x && !force)
		x = report_unchecked(path, before, mode);
	if (x)
		return x;
	x = evict_and_wait(path, mode);
	if (x)
		return x;
	x = take_survey(path, false, &after);
	if (x)
		return x;
	if (output_is_json())
		output_document(after);
	if (mode == EVICT_FILES_UNUSED) {
		x = report_unused(path, before, after);
		*ret_wants_rest = !x && offer_recent(path, after);
		return x;
	}
	if (!output_is_json())
		show_nearby(after, "evict", false);
	return report_outcome(path, before, after, force);
}

enum exits evict_files(const char *path, enum evict_files_mode mode)
{
	bool wants_rest = false;
	const enum exits x = evict_once(path, mode, &wants_rest);

	return wants_rest ? evict_once(path, EVICT_FILES_DEFER, &wants_rest) : x;
}
