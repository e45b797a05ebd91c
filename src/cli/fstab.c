// SPDX-License-Identifier: MIT
/* fstab.c - peerfs as the mount helper that mount(8) runs through mount.fuse3(8) */
#include "cli/fstab.h"
#include "cli/mounting.h"
#include "front/mount.h"
#include "prog/client.h"

#define SOURCE_PREFIX "peerfs:"

bool fstab_is_source(const char *word)
{
	return strncmp(word, SOURCE_PREFIX, strlen(SOURCE_PREFIX)) == 0;
}

enum exits fstab_mount(int count, char **words)
{
	if (count != 2 && (count != 4 || strcmp(words[2], "-o") != 0))
		return client_fail(EXIT_USAGE,
				   "usage: peerfs " SOURCE_PREFIX "NAME DIR [-o OPTIONS]");
	char *args[] = {words[0] + strlen(SOURCE_PREFIX), words[1]};
	const char *options = count == 4 ? words[3] : "";

	if (mount_has_option(options, "remount"))
		return mounting_change(args[1], options);
	return mounting_mount(args, 2, options);
}
