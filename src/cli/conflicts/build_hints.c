// SPDX-License-Identifier: MIT
/* build_hints.c - advise an ignore line for a shared build directory that has conflicts */
#include "cli/conflicts/build_hints.h"
#include "base/cleanup.h"
#include "base/ignore.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "os/field.h"
#include "os/paths.h"
#include "replica/special/builddir.h"

/* dir is the path from the top of the folder, with a leading slash. */
static void print_hint(const char *mount, const char *dir, const char *full_path)
{
	char rule_file[PATHS_MAX + sizeof("/" IGNORE_FILE_NAME)];
	auto_wr line = {0};

	(void)snprintf(rule_file, sizeof(rule_file), "%s/" IGNORE_FILE_NAME, mount);
	ignore_escape(&line, dir);
	wr_raw(&line, "/", sizeof("/"));
	if (line.bad)
		return;
	output_say("If %s has only build output, each computer can keep its own.",
		   output_quote(full_path));
	output_say("Add this line to %s, delete the directory, and build again:",
		   output_quote(rule_file));
	output_say("    %s", (const char *)line.at);
}

void build_hints_print(const json_t *answer)
{
	static char path[PATHS_ENTRY_MAX];
	const json_t *mounts = json_object_get(answer, "mounts"), *conflict;
	json_auto_t *seen = json_object();
	size_t i;

	json_array_foreach(json_object_get(answer, "conflicts"), i, conflict)
	{
		const char *mount = field_text(mounts, field_text(conflict, "folder"));
		const size_t top = (size_t)snprintf(path, PATHS_MAX, "%s", mount);

		if (!top || top >= PATHS_MAX)
			continue;
		if (json_object_get(conflict,
				    "repository")) /* Its directories may have any name. */
			continue;
		if (!client_read_path(conflict, "path", path + top, sizeof(path) - top))
			continue;
		const size_t len = builddir_first_possible_in(bytes_text(path + top));

		if (!len)
			continue;
		path[top + len] = 0;
		if (!json_object_get(seen, path))
			print_hint(mount, path + top, path);
		(void)json_object_set_new_nocheck(seen, path, json_true());
	}
}
