// SPDX-License-Identifier: MIT
/* wording.c - phrases that several results share */
#include "cli/status/wording.h"
#include "base/bytes.h"
#include "base/escape.h"
#include "os/clock.h"
#include "os/field.h"
#include <stdio.h>
#include <time.h>

#define SHORT_ID 16 /* hexadecimal digits */

void wording_append(json_t *text, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	json_auto_t *tail = json_vsprintf(format, args);

	va_end(args);
	if (!text || !tail)
		return;
	json_auto_t *whole = json_sprintf("%s%s", json_string_value(text), json_string_value(tail));

	(void)json_string_set(text, json_string_value(whole));
}

struct phrase wording_time(uint64_t wall_ms)
{
	const time_t seconds = (time_t)(wall_ms / 1000);
	struct phrase ret;
	char text[32] = "";
	struct tm local;

	if (localtime_r(&seconds, &local))
		(void)strftime(text, sizeof(text), "%F %T", &local);
	(void)snprintf(ret.text, sizeof(ret.text), "%s.%03u", text, (unsigned)(wall_ms % 1000));
	return ret;
}

static bool is_days_ago(const struct tm *day, int days)
{
	const time_t now = (time_t)(clock_wall_ms() / 1000);
	struct tm then;

	if (!localtime_r(&now, &then))
		return false;
	then.tm_mday -= days;
	(void)timegm(&then); /* It only normalizes the date. */
	return then.tm_year == day->tm_year && then.tm_yday == day->tm_yday;
}

struct phrase wording_moment(uint64_t wall_ms)
{
	const time_t seconds = (time_t)(wall_ms / 1000);
	struct phrase ret = {"at an unknown time"};
	struct tm local;

	if (!wall_ms || !localtime_r(&seconds, &local))
		return ret;
	if (is_days_ago(&local, 0))
		(void)strftime(ret.text, sizeof(ret.text), "today at %R", &local);
	else if (is_days_ago(&local, 1))
		(void)strftime(ret.text, sizeof(ret.text), "yesterday at %R", &local);
	else
		(void)strftime(ret.text, sizeof(ret.text), "on %F at %R", &local);
	return ret;
}

struct phrase wording_age(uint64_t wall_ms)
{
	const uint64_t now = (uint64_t)clock_wall_ms();
	struct phrase ret = {"just now"};

	if (now >= wall_ms + 1000)
		(void)snprintf(ret.text, sizeof(ret.text), "%.40s ago",
			       format_duration((now - wall_ms) / 1000).text);
	return ret;
}

struct phrase wording_files(const json_t *sum, const char *singular, const char *plural)
{
	const uint64_t files = field_number(sum, "files");
	struct phrase ret;

	(void)snprintf(ret.text, sizeof(ret.text), "%.32s (%.16s) %.24s",
		       format_count(files, "file", "files").text,
		       format_bytes(field_number(sum, "bytes")).text,
		       files == 1 ? singular : plural);
	return ret;
}

const char *wording_role(const char *role)
{
	static const char *const roles[] = {"an admin", "a writer", "a reader", "a helper"};

	for (size_t i = 0; i < ARRAY_LEN(roles); i++)
		if (strcmp(strchr(roles[i], ' ') + 1, role) == 0)
			return roles[i];
	return "no longer a member";
}

const json_t *wording_find_member(const json_t *members, const char *device)
{
	for (size_t i = 0; i < json_array_size(members); i++)
		if (field_is(json_array_get(members, i), "device", device))
			return json_array_get(members, i);
	return NULL;
}

const char *wording_member(const json_t *member)
{
	return field_text(member, field_text(member, "name")[0] ? "name" : "device");
}

const char *wording_local_address(const json_t *folder)
{
	const char *address = field_text(folder, "local_address");

	return address[0] ? address : "localhost";
}

const char *wording_person(const json_t *member)
{
	return field_flag(member, "person_unknown") ? "" : field_text(member, "person");
}

bool wording_is_member(const json_t *folder)
{
	return !field_is(folder, "role", "none") && !field_flag(folder, "revoked") &&
	       !field_flag(folder, "retired");
}

bool wording_is_reachable(const json_t *member)
{
	return field_flag(member, "connected") || field_is(member, "route", "relayed");
}

struct phrase wording_presence(const json_t *member)
{
	const uint64_t seen_ms =
		MAX(field_number(member, "last_seen_ms"), field_number(member, "last_contact_ms"));
	struct phrase ret;

	if (field_flag(member, "connected"))
		return (struct phrase){"connected"};
	if (!json_object_get(member, "last_seen_ms"))
		return (struct phrase){"not connected"};
	if (!seen_ms)
		return (struct phrase){"not connected, never seen"};
	if (seen_ms > (uint64_t)clock_wall_ms() + 60000) /* the clock has gone back since */
		return (struct phrase){"not connected"};
	(void)snprintf(ret.text, sizeof(ret.text), "not connected, last seen %.48s",
		       wording_age(seen_ms).text);
	return ret;
}

struct phrase wording_member_word(const json_t *member, const json_t *members)
{
	const char *name = field_text(member, "name");
	const json_t *other;
	struct phrase ret;
	size_t i;

	(void)escape_text(bytes_text(name), ret.text, sizeof(ret.text));
	bool usable = name[0] && name[0] != '-' && strcmp(ret.text, name) == 0;

	json_array_foreach(members, i, other)
	{
		if (field_is(other, "name", name) &&
		    !field_is(other, "device", field_text(member, "device")))
			usable = false;
	}
	if (!usable)
		(void)snprintf(ret.text, sizeof(ret.text), "%.*s", SHORT_ID,
			       field_text(member, "device"));
	return ret;
}

struct wording_author wording_author(const json_t *o, const char *device, const char *stored_for)
{
	const char *person = field_text(o, stored_for);
	struct wording_author author;

	/* A login to a gateway has the computer's name if nobody has named its person. */
	if (person[0] && field_is(o, device, person))
		(void)snprintf(author.text, sizeof(author.text), "%.64s through its gateway",
			       person);
	else if (json_object_get(o, stored_for))
		(void)snprintf(author.text, sizeof(author.text), "%.64s through %.64s",
			       person[0] ? person : "somebody", field_text(o, device));
	else
		(void)snprintf(author.text, sizeof(author.text), "%.64s", field_text(o, device));
	return author;
}
