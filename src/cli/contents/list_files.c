// SPDX-License-Identifier: MIT
/* list_files.c - "peerfs ls" */
#include "cli/contents/list_files.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "os/field.h"
#include <stdlib.h>

/* The daemon adds up only a part of a large subdirectory. */
static const char *state_of(const json_t *entry)
{
	const uint64_t local = field_number(entry, "local"), size = field_number(entry, "size");

	if (local && local < size)
		return "partial";
	if (!field_flag(entry, "whole"))
		return "unknown";
	return local < size ? "remote" : "local";
}

static void print_entry(const json_t *entry)
{
	output_say("%-7s %-6s %10s%c %s%s", state_of(entry),
		   field_flag(entry, "kept_here")   ? "kept"
		   : field_is(entry, "pin", "auto") ? ""
						    : "pinned",
		   format_bytes(field_number(entry, "size")).text,
		   field_flag(entry, "whole") ? ' ' : '+', field_text(entry, "name"),
		   field_is(entry, "type", "dir") ? "/" : "");
}

/* Print the entries, or collect them for --json. */
static enum exits list_pages(const char *path, json_t *entries)
{
	json_auto_t *last = NULL;

	for (bool more = true; more;) {
		json_t *request = json_pack(
			"{s:O*, s:O*, s:b}", "after", json_object_get(last, "name"), "after_hex",
			json_object_get(last, "name_hex"), "terse", !output_is_json());
		json_t *page, *entry;
		size_t i;
		const enum exits x =
			client_once(false, "list", client_path(request, "path", path), &page);

		if (x)
			return x;
		json_array_foreach(json_object_get(page, "entries"), i, entry)
		{
			json_decref(last);
			last = json_incref(entry);
			if (!output_is_json()) {
				print_entry(entry);
				continue;
			}
			field_set_text(entry, "state", state_of(entry));
			(void)json_array_append(entries, entry);
		}
		more = field_flag(page, "more");
		json_decref(page);
	}
	return EXIT_DONE;
}

enum exits list_files_run(const char *dir)
{
	enum exits x;
	char *path = client_entry(dir, &x);

	if (!path)
		return x;
	json_t *entries = json_array();

	x = list_pages(path, entries);
	output_set_text("path", path);
	output_set("entries", entries);
	free(path);
	return x;
}

enum exits list_files_ignored(const char *dir)
{
	json_auto_t *answer = NULL;
	enum exits x;
	auto_free char *path = client_entry(dir, &x);

	if (!path)
		return x;
	x = client_once(false, "ignored_paths", client_path(json_object(), "path", path), &answer);
	if (x)
		return x;
	const json_t *entries = json_object_get(answer, "ignored");
	const uint64_t unlisted = field_number(answer, "count") - json_array_size(entries);

	if (output_is_json())
		output_document(answer);
	for (size_t i = 0; !output_is_json() && i < json_array_size(entries); i++) {
		const json_t *entry = json_array_get(entries, i);

		output_say("%s%s", field_text(entry, "path"),
			   field_flag(entry, "directory") ? "/" : "");
	}
	if (!unlisted)
		return EXIT_DONE;
	return client_fail(EXIT_PARTLY, "the list lacks %s. List each subdirectory separately.",
			   format_count(unlisted, "more path", "more paths").text);
}
