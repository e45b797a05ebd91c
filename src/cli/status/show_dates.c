// SPDX-License-Identifier: MIT
/* show_dates.c - see show_dates.h.  Only the device itself and the admins are told. */
#include "cli/status/show_dates.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include <time.h>

struct phrase show_dates_format(uint64_t until_ms)
{
	const time_t seconds = (time_t)(until_ms / 1000);
	struct phrase ret = {"an unknown date"};
	struct tm local;

	if (!localtime_r(&seconds, &local))
		return ret;
	if (local.tm_hour == 23 && local.tm_min == 59)
		(void)strftime(ret.text, sizeof(ret.text), "%F", &local);
	else
		(void)strftime(ret.text, sizeof(ret.text), "%F %R", &local);
	return ret;
}

bool show_dates_has_ended(const json_t *member)
{
	return field_is(member, "access", "ended");
}

bool show_dates_is_cut_off(const json_t *folder)
{
	if (field_text(folder, "access_ended_by")[0])
		return true;
	/* A member on an older release still serves it. */
	return show_dates_has_ended(folder) && !field_number(folder, "connected");
}

json_t *show_dates_select_current(const json_t *members)
{
	json_t *current = json_array(), *member;
	size_t i;

	json_array_foreach(members, i, member)
	{
		if (!show_dates_has_ended(member))
			(void)json_array_append(current, member);
	}
	return current;
}

static struct phrase date_of(const json_t *device)
{
	return show_dates_format(field_number(device, "until_ms"));
}

/* ---- this device ---- */

/* Return a sentence about the work that has not left this device, with a blank after it, or "". */
static json_t *describe_own_files(const json_t *folder)
{
	const json_t *unkept = json_object_get(json_object_get(folder, "safety"), "unkept");
	const json_t *only_here = json_object_get(unkept, "this_device_only");

	if (field_number(only_here, "files"))
		return json_sprintf("%s only on this computer. ",
				    wording_files(only_here, "is", "are").text);
	return json_string(field_flag(folder, "has_unsent_changes")
				   ? "Some changes are only on this computer. "
				   : "");
}

static void offer_more_time_there(json_t *p, const json_t *folder)
{
	problem_fix(p, "For more time, ask an admin to run", "peerfs until DEVICE DATE %s",
		    output_quote(field_text(folder, "name")));
}

void show_dates_check_end(json_t *problems, const json_t *folder)
{
	if (!wording_is_member(folder))
		return;
	if (!show_dates_has_ended(folder) && !show_dates_is_cut_off(folder))
		return;
	json_auto_t *detail = describe_own_files(folder);
	json_t *p = show_dates_has_ended(folder)
			    ? problem_add(problems, PROBLEM_REFUSED,
					  "the access of this computer ended on %s",
					  date_of(folder).text)
			    : problem_add(problems, PROBLEM_REFUSED,
					  "%s says that the access of this computer has ended",
					  field_text(folder, "access_ended_by"));

	wording_append(
		detail, "%s. Changes stay here, and are sent if an admin gives it more time.",
		show_dates_is_cut_off(folder) ? "Nothing syncs, and only the contents on this "
						"computer can be read"
					      : "Most computers no longer sync with it");
	problem_explain(p, "%s", detail ? json_string_value(detail) : "");
	offer_more_time_there(p, folder);
}

static void check_own_notice(json_t *problems, const json_t *folder)
{
	json_auto_t *detail = describe_own_files(folder);
	const bool has_unsent = json_string_length(detail) > 0;
	json_t *p = problem_add(problems, PROBLEM_ACCESS_ENDING,
				"the access of this computer ends on %s", date_of(folder).text);

	wording_append(detail, "After that date, nothing syncs.");
	problem_explain(p, "%s", detail ? json_string_value(detail) : "");
	if (has_unsent)
		fix_offer(p, "To deliver your work in time", FIX_WAIT_COPY,
			  field_text(folder, "name"));
	offer_more_time_there(p, folder);
}

/* ---- other devices ---- */

/* Return the sentences about the files that may be only on a member, as describe_own_files(). */
static json_t *describe_files_of(const json_t *member, const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety"), *kept;
	const json_t *unkept = json_object_get(json_object_get(safety, "unkept"), "not_here");
	json_t *text = json_string("");
	size_t i;

	json_array_foreach(json_object_get(safety, "only_on"), i, kept)
	{
		if (field_is(kept, "device", field_text(member, "device")))
			wording_append(text, "%s only on %s. ",
				       wording_files(kept, "is", "are").text,
				       wording_member(member));
	}
	if (field_number(unkept, "files"))
		wording_append(text, "%s neither here nor in a full copy, and may be only on %s. ",
			       wording_files(unkept, "is", "are").text, wording_member(member));
	return text;
}

static void describe_effect(json_t *text, const json_t *member)
{
	if (show_dates_has_ended(member))
		wording_append(text, "Its unsent work arrives only if it gets more time.");
	else
		wording_append(text, "After that date, nothing syncs with it.");
	if (show_dates_has_ended(member))
		wording_append(text, " It has the folder's key until it is retired.");
}

static void check_member(json_t *problems, const json_t *folder, const json_t *member,
			 const json_t *members)
{
	const struct phrase word = wording_member_word(member, members);
	const char *name = field_text(folder, "name");
	const bool has_ended = show_dates_has_ended(member);
	json_auto_t *detail = describe_files_of(member, folder);
	const bool has_files = json_string_length(detail) > 0;
	json_t *p = problem_add(problems, has_ended ? PROBLEM_ACCESS_ENDED : PROBLEM_ACCESS_ENDING,
				"the access of %s %s on %s", wording_member(member),
				has_ended ? "ended" : "ends", date_of(member).text);

	describe_effect(detail, member);
	problem_explain(p, "%s", detail ? json_string_value(detail) : "");
	if (has_files && !has_ended)
		fix_offer(p, "To get the files in time", FIX_FETCH, name);
	fix_offer(p, "To give it more time", FIX_MORE_TIME, word.text, name);
	if (has_ended)
		fix_offer(p, "To remove it, and give up what only it has", FIX_RETIRE, word.text,
			  name);
}

void show_dates_diagnose(json_t *problems, const json_t *folder, const json_t *members)
{
	const json_t *member;
	size_t i;

	if (field_is(folder, "access", "ending") && !show_dates_is_cut_off(folder))
		check_own_notice(problems, folder);
	if (!field_is(folder, "role", "admin"))
		return;
	json_array_foreach(members, i, member)
	{
		if (show_dates_has_ended(member) || field_is(member, "access", "ending"))
			check_member(problems, folder, member, members);
	}
}
