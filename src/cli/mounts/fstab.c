// SPDX-License-Identifier: MIT
/*
 * fstab.c - peerfs as the mount helper that mount(8) runs through mount.fuse3(8)
 *
 * The environment cannot be trusted here.  With the option "user", mount(8) removes HOME and
 * mount.fuse3 sets it to /root.  With "setuid=USER", it is root's or unset.  With neither, the
 * command runs as root, and the owner of the mount point says whose folder is meant.
 */
#include "cli/mounts/fstab.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/mounts/account.h"
#include "cli/mounts/service.h"
#include "mount/attach.h"
#include "os/mountinfo.h"
#include <sys/stat.h>
#include <unistd.h>

#define SOURCE_PREFIX "peerfs:"

bool fstab_is_source(const char *word)
{
	return strncmp(word, SOURCE_PREFIX, strlen(SOURCE_PREFIX)) == 0;
}

static uid_t owner_of(const char *dir)
{
	struct mountinfo top;
	struct stat st;

	/* Not even root may look into a user's FUSE mount, alive or dead. */
	if (mountinfo_find(dir, &top) && top.ours)
		return top.owner;
	return stat(dir, &st) == 0 ? st.st_uid : geteuid();
}

/* Become the user who has the folder.  A folder of root's own takes precedence. */
static enum exits choose_user(const char *name, const char *dir)
{
	const char *device = getenv("PEERFS_HOME");
	struct located folder;

	if (device && device[0])
		return EXIT_DONE;
	account_trim_environment();
	account_correct_home();
	if (geteuid() == 0 && !locate_by_name(name, &folder)) {
		const enum exits x = account_become(owner_of(dir));

		if (x)
			return x;
	}
	if (locate_by_name(name, &folder))
		return EXIT_DONE;
	return client_fail(EXIT_NO_SUCH,
			   "cannot mount \"%s\": the user with home directory %s has no such "
			   "folder. The mount point %s must belong to the user who has it.",
			   name, getenv("HOME") ? getenv("HOME") : "(unknown)", dir);
}

enum exits fstab_mount(int count, char **words)
{
	if (count != 2 && (count != 4 || strcmp(words[2], "-o") != 0))
		return client_fail(EXIT_USAGE,
				   "usage: peerfs " SOURCE_PREFIX "NAME DIR [-o OPTIONS]");
	char dir[PATHS_MAX];
	const struct mount_request request = {.name = words[0] + strlen(SOURCE_PREFIX),
					      .dir = dir,
					      .options = count == 4 ? words[3] : ""};
	struct paths p;

	closefrom(STDERR_FILENO + 1); /* the user's daemon must not inherit root's files */
	if (mount_has_option(request.options, "remount"))
		return mounting_change(words[1], request.options);
	enum exits x = client_absolute(words[1], dir);

	if (!x)
		x = choose_user(request.name, dir);
	if (!x)
		x = account_become_owner(false);
	if (!x)
		x = client_paths(&p);
	return x ? x : service_mount(&p, &request);
}
