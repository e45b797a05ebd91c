// SPDX-License-Identifier: MIT
/*
 * remains.c - see remains.h
 *
 * The records of adoptions know most of these directories.  A record may be missing, after a full
 * disk or because the folder was left and joined before, so the mount point's neighbours are
 * searched too.  Nothing is deleted: without the store, nobody can tell whether the folder has a
 * file.
 */
#include "cli/adopt/remains.h"
#include "cli/adopt/adopt_aside.h"
#include "cli/client/locate.h"
#include "cli/term/output.h"
#include "os/dirlist.h"
#include <fcntl.h>

static void add_once(json_t *list, const char *path)
{
	json_auto_t *item = output_text(path);

	for (size_t i = 0; i < json_array_size(list); i++)
		if (json_equal(json_array_get(list, i), item))
			return;
	(void)json_array_append(list, item);
}

/* Return true if peerfs gives such a name to a directory beside a mount point. */
static bool is_made_for(const char *name, const char *mount_name)
{
	static const char *const suffixes[] = {ADOPT_SUFFIX, ADOPT_STRAY_SUFFIX,
					       REMAINS_COPY_SUFFIX};

	if (!bytes_prefix(bytes_text(name), bytes_text(mount_name)))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(suffixes); i++)
		if (bytes_prefix(bytes_text(name + strlen(mount_name)), bytes_text(suffixes[i])))
			return true;
	return false;
}

static void add_neighbours(json_t *list, const char *mount_point)
{
	const char *slash = strrchr(mount_point, '/');
	char parent[PATHS_MAX];

	if (!slash)
		return;
	(void)snprintf(parent, sizeof(parent), "%.*s", (int)(slash + 1 - mount_point), mount_point);
	auto_dirlist entries = dirlist_open(AT_FDCWD, parent);

	while (dirlist_next(&entries)) {
		char path[2 * PATHS_MAX];

		if (!is_made_for(entries.name, slash + 1))
			continue;
		(void)snprintf(path, sizeof(path), "%s%s", parent, entries.name);
		add_once(list, path);
	}
}

json_t *remains_list(const char *folder, bool keeps_files)
{
	struct adopt_record r = {0};
	json_t *list = json_array();
	struct located place;

	while (adopt_record_next(folder, r.number, &r))
		if (adopt_record_has_source(&r))
			add_once(list, r.source);
	if (!locate_by_name(folder, &place) || !place.dir[0])
		return list;
	add_neighbours(list, place.dir);
	if (!keeps_files && adopt_aside_inspect(place.dir) == ADOPT_DIR_HAS_FILES)
		add_once(list, place.dir);
	return list;
}

void remains_report(json_t *list)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		output_warn("%s is still on this computer. Look through its files before you "
			    "delete it, because the folder may lack some.",
			    json_string_value(json_array_get(list, i)));
	output_set("left_behind", json_incref(list));
}
