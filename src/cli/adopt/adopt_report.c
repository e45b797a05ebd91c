// SPDX-License-Identifier: MIT
/* adopt_report.c - count what an adoption has done, list its problems, and print the result */
#include "cli/adopt/adopt_report.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "os/field.h"

#define INEXACT_LINES_MAX 20
#define JSON_PROBLEMS_MAX 1000

static const struct {
	const char *name, *verb;
} kinds[ADOPT_PROBLEM_KINDS] = {
	[ADOPT_LEFT_OUT] = {"left_out", "is left out"},
	[ADOPT_MOUNT_POINT] = {"mount_point", "is left out"},
	[ADOPT_INEXACT] = {"inexact", "was copied"},
	[ADOPT_KEPT] = {"kept", "stays"},
	[ADOPT_KEPT_FOR_NOW] = {"kept_for_now", "stays"},
};

bool adopt_report_has_problem(const struct adopt_report *r, const char *path)
{
	struct bytes unused;

	return r->paths && map_get(r->paths, bytes_text(path), &unused);
}

void adopt_report_problem(struct adopt_report *r, enum adopt_problem kind, const char *path,
			  const char *format, ...)
{
	char reason[256];
	va_list args;

	if (adopt_report_has_problem(r, path))
		return;
	va_start(args, format);
	(void)vsnprintf(reason, sizeof(reason), format, args);
	va_end(args);
	r->problems[kind]++;
	if (kind != ADOPT_INEXACT || r->problems[kind] <= INEXACT_LINES_MAX)
		output_warn("%s%s%s %s: %s", r->source, path[0] ? "/" : "", path, kinds[kind].verb,
			    reason);
	if (!r->paths)
		r->paths = map_new();
	if (r->paths && kind != ADOPT_INEXACT)
		(void)!map_put(r->paths, bytes_text(path), (struct bytes){0});
	if (!r->list)
		r->list = json_array();
	if (json_array_size(r->list) >= JSON_PROBLEMS_MAX)
		return;
	json_t *item = json_pack("{s:s, s:s}", "kind", kinds[kind].name, "reason", reason);

	(void)json_array_append_new(r->list, client_path(item, "path", path));
}

void adopt_report_renamed(struct adopt_report *r, const char *path, const char *copy,
			  const char *newer)
{
	r->renamed++;
	if (!r->differing)
		r->differing = json_array();
	(void)json_array_append_new(r->differing,
				    json_pack("{s:o, s:o, s:s}", "path", output_text(path), "copy",
					      output_text(copy), "newer", newer));
}

bool adopt_report_is_unfinished(const struct adopt_report *r)
{
	return r->problems[ADOPT_LEFT_OUT] || r->problems[ADOPT_KEPT_FOR_NOW];
}

bool adopt_report_is_complete(const struct adopt_report *r)
{
	return !adopt_report_is_unfinished(r) && !r->problems[ADOPT_MOUNT_POINT] &&
	       !r->problems[ADOPT_KEPT];
}

static void add_json(const struct adopt_report *r, bool finished)
{
	static json_t *all; /* one command may adopt several directories */
	const uint64_t *n = r->problems;
	const struct {
		const char *key;
		uint64_t value;
	} counts[] = {
		{"copied", r->copied},
		{"bytes", r->bytes},
		{"already_present", r->present},
		{"renamed", r->renamed},
		{"removed", r->removed},
		{"outdated", r->outdated},
		{"left_out", n[ADOPT_LEFT_OUT] + n[ADOPT_MOUNT_POINT]},
		{"kept", n[ADOPT_KEPT] + n[ADOPT_KEPT_FOR_NOW]},
		{"inexact", n[ADOPT_INEXACT]},
	};
	json_t *item = json_pack("{s:s, s:b}", "source", r->source, "finished", finished);

	for (size_t i = 0; i < ARRAY_LEN(counts); i++)
		field_set_number(item, counts[i].key, counts[i].value);
	field_set(item, "problems", r->list ? json_incref(r->list) : json_array());
	field_set(item, "differing", r->differing ? json_incref(r->differing) : json_array());
	if (!all)
		all = json_array();
	(void)json_array_append_new(all, item);
	output_set("adopted", json_incref(all));
}

void adopt_report_print(const struct adopt_report *r, const char *device, bool finished)
{
	const uint64_t inexact = r->problems[ADOPT_INEXACT];

	add_json(r, finished);
	if (r->present)
		output_say("adopted %s; %s in the folder already",
			   format_count(r->copied, "file", "files").text,
			   format_count(r->present, "was", "were").text);
	else if (r->copied || !r->removed)
		output_say("adopted %s, %s", format_count(r->copied, "file", "files").text,
			   format_bytes(r->bytes).text);
	if (r->renamed)
		output_say("%s from what the folder has under the same name, and got \"(from %s)\" "
			   "added to the name:",
			   format_count(r->renamed, "differs", "differ").text, device);
	for (size_t i = 0; i < json_array_size(r->differing); i++) {
		const json_t *pair = json_array_get(r->differing, i);

		output_say("  %s%s and %s%s", field_text(pair, "path"),
			   field_is(pair, "newer", "path") ? " [newer]" : "",
			   field_text(pair, "copy"),
			   field_is(pair, "newer", "copy") ? " [newer]" : "");
	}
	if (r->removed)
		output_say("removed %s", format_count(r->removed, "original", "originals").text);
	if (inexact > INEXACT_LINES_MAX)
		output_warn("%s an owner, group, access control list or extended attribute",
			    format_count(inexact - INEXACT_LINES_MAX, "more copy lacks",
					 "more copies lack")
				    .text);
}

void adopt_report_free(struct adopt_report *r)
{
	map_free(r->paths);
	json_decref(r->list);
	json_decref(r->differing);
}
