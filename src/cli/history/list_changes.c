// SPDX-License-Identifier: MIT
/* list_changes.c - the command "changes" */
#include "cli/history/list_changes.h"
#include "cli/client/client.h"
#include "cli/client/request.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "codec/member.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/when.h"
#include <stdlib.h>

#define DEFAULT_SINCE "24h"

static struct wording_author author_of(const json_t *change)
{
	const char *device = json_object_get(change, "device") ? field_text(change, "device") : "?";
	const char *person = field_text(change, "person");
	struct wording_author author;

	if (json_object_get(change, "stored_for"))
		return wording_author(change, "device", "stored_for");
	/* No device's name has a slash, so none can pose as a person. */
	(void)snprintf(author.text, sizeof(author.text), "%.*s%s%.*s", MEMBER_NAME_MAX, person,
		       person[0] ? "/" : "", MEMBER_NAME_MAX, device);
	return author;
}

/* Return the remarks after a change's paths, as a new string. */
static json_t *remarks_of(const json_t *change)
{
	json_t *text = json_string("");

	if (field_number(change, "files"))
		wording_append(text, ", with %s",
			       format_count(field_number(change, "files"), "file", "files").text);
	if (field_number(change, "arrived_ms"))
		wording_append(text, " (arrived %s)",
			       wording_moment(field_number(change, "arrived_ms")).text);
	return text;
}

static void print_change(const json_t *change, int device_width)
{
	const char *slash = field_is(change, "type", "dir") ? "/" : "";
	const bool is_direct = field_text(change, "to")[0];
	const char *to = field_text(change, is_direct ? "to" : "now");
	const char *arrow = is_direct ? " -> " : ", now ";
	json_auto_t *remarks = remarks_of(change);

	output_say("%s  %-*s  %-8s  %s%s%s%s%s%s",
		   wording_time(field_number(change, "time_ms")).text, device_width,
		   author_of(change).text, field_text(change, "change"),
		   output_quote(field_text(change, "path")), slash, to[0] ? arrow : "",
		   to[0] ? output_quote(to) : "", to[0] ? slash : "",
		   remarks ? json_string_value(remarks) : "");
}

static void print_changes(const json_t *answer)
{
	const json_t *changes = json_object_get(answer, "changes");
	const size_t count = json_array_size(changes);
	size_t device_width = 0, hidden = 0;

	for (size_t i = 0; i < count; i++)
		device_width =
			MAX(device_width, strlen(author_of(json_array_get(changes, i)).text));
	for (size_t i = 0; i < count; i++)
		if (field_flag(json_array_get(changes, i), "auxiliary"))
			hidden++;
		else
			print_change(json_array_get(changes, i), (int)device_width);
	if (hidden)
		output_say("not shown: %s to editors' lock and swap files. --json lists all.",
			   format_count(hidden, "change", "changes").text);
	if (!count)
		output_say("no changes since %s",
			   wording_time(field_number(answer, "since_ms")).text);
	if (field_flag(answer, "truncated"))
		output_warn("only the newest %s listed. To see others, give a PATH or --device.",
			    format_count(count, "change is", "changes are").text);
	else if (field_number(answer, "since_ms") < field_number(answer, "history_start_ms"))
		output_warn("changes before %s may be missing, because that history has expired",
			    wording_time(field_number(answer, "history_start_ms")).text);
}

enum exits list_changes_run(const char *path, const char *since, const char *device)
{
	int64_t since_ms = 0;
	const char *refusal =
		when_parse_start(since ? since : DEFAULT_SINCE, clock_wall_ms(), &since_ms);
	enum exits x = EXIT_DONE;

	if (refusal)
		return client_fail(EXIT_USAGE, "--since \"%s\" is not a time: %s",
				   since ? since : DEFAULT_SINCE, refusal);
	if (device && !client_is_utf8(device))
		return client_fail(EXIT_USAGE, "--device \"%s\" is not UTF-8", device);
	char *absolute = path ? client_entry(path, &x) : NULL;

	if (path && !absolute)
		return x;
	json_t *parameters = json_pack("{s:I, s:s*, s:b}", "since_ms", (json_int_t)since_ms,
				       "device", device, "each_file", output_is_json());

	if (absolute)
		(void)client_path(parameters, "path", absolute);
	free(absolute);
	return request_and_print("changes", parameters, print_changes);
}
