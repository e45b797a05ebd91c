// SPDX-License-Identifier: MIT
/*
 * nesting.c - the rule for a mount point inside another folder
 *
 * When another device renames a directory, the kernel detaches the mounts below it.  Files that
 * are then saved at their paths go to the members of the outer folder.  Only a directory at the top
 * of that folder is safe from this, and only if all members ignore its name.
 */
#include "cli/client/nesting.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/term/output.h"
#include "fuse/ignore/rules.h"
#include "os/field.h"
#include "os/mountinfo.h"
#include <unistd.h>

struct nesting {
	const char *dir;
	size_t outer_len; /* of the innermost peerfs mount point above dir, or 0 */
	bool allows_others; /* that mount does */
};

static void note_outer(void *arg, const struct mountinfo *mount)
{
	struct nesting *n = arg;

	if (!mount->ours || !paths_is_within(n->dir, mount->on) || strcmp(n->dir, mount->on) == 0 ||
	    strlen(mount->on) < n->outer_len)
		return;
	n->outer_len = strlen(mount->on);
	n->allows_others = mount->allows_others;
}

static bool has_mount_point(void *arg, const struct located *folder)
{
	const struct nesting *n = arg;

	return strcmp(folder->dir, n->dir) == 0;
}

static bool is_in_ignored_top_directory(const struct nesting *n)
{
	const size_t len = n->outer_len + 1 + strcspn(n->dir + n->outer_len + 1, "/");
	char why[CONF_WHY];
	struct paths paths;
	struct ctl daemon;

	if (paths_find(&paths, why, sizeof(why)) || ctl_connect(paths.socket, &daemon))
		return false;
	json_auto_t *answer = client_peek(&daemon, "why", json_pack("{s:s%}", "path", n->dir, len));
	const json_t *ignored = json_object_get(answer, "ignored");

	ctl_close(&daemon);
	return field_flag(ignored, "stays_here") && !field_flag(ignored, "hides") &&
	       field_flag(ignored, "matches") && field_is(ignored, "file", RULES_SHARED);
}

enum exits nesting_check(const char *dir)
{
	struct nesting n = {.dir = dir};

	mountinfo_each(note_outer, &n);
	if (!n.outer_len)
		return EXIT_DONE;
	const bool is_new = !locate_each(has_mount_point, &n);
	const bool is_safe = is_in_ignored_top_directory(&n);

	if (is_new && !is_safe)
		return client_fail(
			EXIT_FAILED,
			"cannot mount on %s: it is inside the peerfs folder %.*s. A rename on "
			"another computer would unmount it, and files saved there would then be "
			"shared. Choose a place outside that folder, or in an existing top-level "
			"directory that its " RULES_SHARED " ignores.",
			dir, (int)n.outer_len, dir);
	if (is_new && geteuid() != 0 && !n.allows_others)
		return client_fail(
			EXIT_FAILED,
			"cannot mount on %s: fusermount3 cannot enter the peerfs folder %.*s. "
			"Choose a place outside that folder, or mount it with \"others = root\" or "
			"\"others = yes\".",
			dir, (int)n.outer_len, dir);
	if (is_safe)
		return EXIT_DONE;
	output_warn("%s is inside the peerfs folder %.*s. A rename on another computer can unmount "
		    "it, and files saved there would then be shared. To move it, unmount it and "
		    "run: peerfs mount FOLDER DIR",
		    dir, (int)n.outer_len, dir);
	return EXIT_DONE;
}
