// SPDX-License-Identifier: MIT
/*
 * until.c - see until.h
 *
 * Only members obey a date, and buckets do not.  A member does not tell others of its bucket, so
 * only this device's bucket can be named.
 */
#include "cli/members/invite/until.h"
#include "base/text.h"
#include "cli/bucket/bucket_progress.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/request.h"
#include "cli/status/show_dates.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/when.h"

/* Return true for a duration whose only unit is "m".  Beside 2w and 90d, that reads as months. */
static bool may_mean_months(const char *text)
{
	struct bytes rest = text_trim(bytes_text(text));

	(void)(text_take(&rest, '+') || text_take_one_of(&rest, "in"));
	while (rest.len && strchr("0123456789., ", rest.at[0]))
		rest = text_after(rest, 1);
	return bytes_equal(rest, bytes_text("m"));
}

enum exits until_parse(const char *text, int64_t *ret_ms)
{
	*ret_ms = 0;
	if (!text || text_is_one_of(text_trim(bytes_text(text)), "never"))
		return EXIT_DONE;
	const char *reason = when_parse_future(text, clock_wall_ms(), ret_ms);

	if (!reason && may_mean_months(text))
		reason = "m could mean minutes or months. Write min for minutes, or give days or "
			 "weeks, as in 90d";
	return reason ? client_fail(EXIT_USAGE, "invalid date \"%s\": %s", text, reason)
		      : EXIT_DONE;
}

/* ---- who would still serve the device ---- */

static void warn_about_folder(const char *folder)
{
	json_auto_t *facts = json_object();
	const json_t *bucket = bucket_progress_add(facts, folder);

	if (bucket)
		output_warn("the bucket %s ignores the date. If that computer has its credentials, "
			    "it can read \"%s\" there until it is retired",
			    field_text(bucket, "url"), folder);
}

static void warn_about_buckets(const json_t *folders)
{
	for (size_t i = 0; i < json_array_size(folders); i++)
		warn_about_folder(json_string_value(json_array_get(folders, i)));
}

void until_announce(const json_t *folders, int64_t until_ms)
{
	if (!until_ms)
		return;
	output_warn("the new computer's access will end on %s",
		    show_dates_format((uint64_t)until_ms).text);
	warn_about_buckets(folders);
}

/* ---- the command ---- */

static void print_dates(const json_t *answer)
{
	const uint64_t until_ms = field_number(answer, "until_ms");
	const char *name = field_text(answer, "name");
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(answer, "folders"), i, folder)
	{
		if (until_ms)
			output_say("%s has access to \"%s\" until %s", name,
				   json_string_value(folder), show_dates_format(until_ms).text);
		else
			output_say("%s has access to \"%s\" without an end", name,
				   json_string_value(folder));
	}
	json_array_foreach(json_object_get(answer, "unchanged"), i, folder)
	{
		if (until_ms)
			output_say("%s still has no date in \"%s\". To set one, name that folder.",
				   name, json_string_value(folder));
	}
}

static void warn_about_offers(const json_t *answer)
{
	const json_t *offer;
	size_t i;

	json_array_foreach(json_object_get(answer, "offers"), i, offer)
	{
		const char *folder = field_text(offer, "folder");

		output_warn("%s can still accept an invitation to \"%s\", where this date does not "
			    "apply. To cancel it, run: peerfs invite %s --cancel %s",
			    field_text(answer, "name"), folder, output_quote(folder),
			    field_text(offer, "id"));
	}
}

static void say_command(const char *purpose, const char *device, int64_t ms, const char *folder)
{
	const struct phrase date = show_dates_format((uint64_t)ms);

	output_say("To %s it, run: peerfs until %s %s%s%s", purpose, output_quote(device),
		   output_quote(date.text), folder ? " " : "", folder ? output_quote(folder) : "");
}

/* "2w" reads as two weeks more, but counts from today. */
static enum exits refuse_to_shorten(const char *device, const char *duration, const char *folder,
				    int64_t until_ms, int64_t current_ms)
{
	const enum exits x = client_fail(
		EXIT_USAGE,
		"nothing was changed: \"%s\" counts from now, and would shorten the access of %s, "
		"which lasts until %s",
		duration, device, show_dates_format((uint64_t)current_ms).text);
	int64_t extended_ms = 0;

	if (!when_parse_future(duration, current_ms, &extended_ms))
		say_command("extend", device, extended_ms, folder);
	say_command("shorten", device, until_ms, folder);
	return x;
}

/* A script may rely on a short duration to end the access. */
static bool is_extension(const char *date, int64_t until_ms)
{
	return until_ms && confirm_is_typed() && when_is_duration(date);
}

enum exits until_check_extension(const char *device, const char *date, const char *folder,
				 int64_t current_ms)
{
	int64_t until_ms;
	const enum exits x = until_parse(date, &until_ms);

	if (x || !is_extension(date, until_ms) || until_ms >= current_ms)
		return x;
	return refuse_to_shorten(device, date, folder, until_ms, current_ms);
}

enum exits until_set(const char *device, const char *date, const char *folder)
{
	json_auto_t *answer = NULL;
	const json_t *failure;
	int64_t until_ms;
	size_t i;
	enum exits x = until_parse(date, &until_ms);

	if (x)
		return x;
	x = client_once(false, "until",
			json_pack("{s:o, s:I, s:s*, s:b}", "device", output_text(device),
				  "until_ms", (json_int_t)until_ms, "folder", folder, "extend",
				  is_extension(date, until_ms)),
			&answer);
	if (x)
		return x;
	if (json_object_get(answer, "later_ms"))
		return refuse_to_shorten(device, date, folder, until_ms,
					 (int64_t)field_number(answer, "later_ms"));
	request_print(answer, print_dates);
	if (until_ms) {
		warn_about_offers(answer);
		warn_about_buckets(json_object_get(answer, "folders"));
	}
	json_array_foreach(json_object_get(answer, "failed"), i, failure)
	{
		x = client_fail(EXIT_PARTLY, "%s", json_string_value(failure));
	}
	return x;
}
