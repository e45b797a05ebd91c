// SPDX-License-Identifier: MIT
/* adopt_report.c - count what an adoption has done, list its problems, and print the result */
#include "cli/adopt/adopt_report.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "os/field.h"

#define INEXACT_LINES_MAX 20
#define RETURNED_LINES_MAX 20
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

bool adopt_report_has_left_out(const struct adopt_report *r, struct bytes dir)
{
	struct bytes path = dir, kind;

	while (r->paths && map_next(r->paths, path, true, &path, &kind) && bytes_prefix(path, dir))
		if (kind.at[0] == ADOPT_LEFT_OUT || kind.at[0] == ADOPT_MOUNT_POINT)
			return true;
	return false;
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
		(void)!map_put(r->paths, bytes_text(path),
			       (struct bytes){&(uint8_t){(uint8_t)kind}, 1});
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

static bool is_below(const json_t *path, const json_t *dir)
{
	const char *text = json_string_value(path);
	const size_t len = json_string_length(dir);

	return strncmp(text, json_string_value(dir), len) == 0 && text[len] == '/';
}

void adopt_report_whole(struct adopt_report *r, const char *path)
{
	json_t *text = output_text(path);

	if (!r->whole)
		r->whole = json_array();
	for (size_t i = json_array_size(r->whole); text && i-- > 0;) {
		if (!is_below(json_array_get(r->whole, i), text))
			break;
		(void)json_array_remove(r->whole, i);
	}
	(void)json_array_append_new(r->whole, text);
}

void adopt_report_brought_back(struct adopt_report *r, const char *path)
{
	json_auto_t *text = output_text(path);

	r->brought_back++;
	for (size_t i = 0; text && i < json_array_size(r->whole); i++)
		if (is_below(text, json_array_get(r->whole, i)))
			return;
	if (!r->returned)
		r->returned = json_array();
	if (json_array_size(r->returned) < RETURNED_LINES_MAX)
		(void)json_array_append(r->returned, text);
	else
		r->more_returned++;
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
		{"brought_back", r->brought_back},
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

static void print_brought_back(const struct adopt_report *r)
{
	output_say("brought back %s that the folder had deleted%s:",
		   format_count(r->brought_back, "file", "files").text,
		   r->whole ? " or moved" : "");
	for (size_t i = 0; i < json_array_size(r->whole); i++)
		output_say("  %s/ was added whole, because this copy has new work in it",
			   json_string_value(json_array_get(r->whole, i)));
	for (size_t i = 0; i < json_array_size(r->returned); i++)
		output_say("  %s", json_string_value(json_array_get(r->returned, i)));
	if (r->more_returned)
		output_say("  and %s", format_count(r->more_returned, "more", "more").text);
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
	if (r->brought_back)
		print_brought_back(r);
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
	if (r->conflicts)
		output_say("to compare the versions and choose, run: peerfs conflicts");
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
	json_decref(r->whole);
	json_decref(r->returned);
}
