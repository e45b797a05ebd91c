// SPDX-License-Identifier: MIT
/* leave_ignored.c - name the ignored files that leaving a folder deletes */
#include "cli/members/leave/leave_ignored.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "os/field.h"

#define NAMED_MAX 20

/* The page shows aligned lines as they are, so it never takes a name for a sentence. */
static void print_entry(const json_t *entry)
{
	(void)fprintf(stderr, "  %-9s  ", field_flag(entry, "directory") ? "directory" : "file");
	output_escaped(stderr, bytes_text(field_text(entry, "path")));
	(void)fputc('\n', stderr);
}

uint64_t leave_ignored_name(const char *folder)
{
	json_auto_t *answer = NULL;

	if (client_once(false, "ignored_paths",
			json_pack("{s:s, s:i}", "path", folder, "limit", NAMED_MAX), &answer))
		return 0;
	const json_t *entries = json_object_get(answer, "ignored");
	const uint64_t count = field_number(answer, "count");

	if (!count)
		return 0;
	(void)fprintf(stderr, "Only this computer has %s:\n",
		      format_count(count, "ignored path", "ignored paths").text);
	for (size_t i = 0; i < json_array_size(entries); i++)
		print_entry(json_array_get(entries, i));
	if (count > json_array_size(entries))
		output_warn("%s not shown. To list all, run: peerfs ls --ignored %s",
			    format_count(count - json_array_size(entries), "more path is",
					 "more paths are")
				    .text,
			    output_quote(folder));
	return count;
}

enum exits leave_ignored_check_hidden(const char *folder, bool force)
{
	json_auto_t *answer = NULL;
	const enum exits x = client_once(
		false, "ignored_paths",
		json_pack("{s:s, s:i, s:b}", "path", folder, "limit", NAMED_MAX, "hiding", true),
		&answer);

	if (x || !field_number(answer, "count"))
		return x;
	const json_t *entries = json_object_get(answer, "ignored");

	(void)fprintf(stderr, "%s a shared entry of the same name:\n",
		      format_count(field_number(answer, "count"), "ignored path hides",
				   "ignored paths each hide")
			      .text);
	for (size_t i = 0; i < json_array_size(entries); i++)
		print_entry(json_array_get(entries, i));
	if (force) {
		output_warn("the hidden entries are deleted, and no other computer has them");
		return EXIT_DONE;
	}
	return client_fail(
		EXIT_LAST_COPY,
		"cannot leave \"%s\": the hidden entries would be deleted, and no other "
		"computer has them. To keep both, rename the paths listed above, then run "
		"the command again.",
		folder);
}
