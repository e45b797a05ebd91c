// SPDX-License-Identifier: MIT
/* idle_mount.c - take down a mount that only mount(8) keeps busy */
#include "cli/mounts/idle_mount.h"
#include "cli/client/point.h"
#include "mount/attach.h"
#include <glob.h>
#include <unistd.h>

static bool points_into(const char *link, const char *dir)
{
	char target[PATHS_MAX + 1] = "";

	return readlink(link, target, PATHS_MAX) > 0 && paths_is_within(target, dir);
}

/* Return whether a link that matches pattern leads into dir.  mount(8) is set-user-ID, so its links
 * in /proc cannot be read. */
static bool any_points_into(const char *pattern, const char *dir)
{
	glob_t links;
	bool found = glob(pattern, GLOB_NOSORT, NULL, &links) != 0;

	for (size_t k = 0; !found && k < links.gl_pathc; k++)
		found = points_into(links.gl_pathv[k], dir);
	globfree(&links);
	return found;
}

bool idle_mount_release(struct ctl *ctl, const char *folder, const char *dir)
{
	char text[POINT_TEXT];

	if (any_points_into("/proc/[0-9]*/cwd", dir) || any_points_into("/proc/[0-9]*/fd/*", dir))
		return false;
	json_t *ended = client_peek(ctl, "end_mount", json_pack("{s:s}", "name", folder));

	if (!ended)
		return false;
	json_decref(ended);
	return !mount_detach(dir, true, text, sizeof(text));
}
