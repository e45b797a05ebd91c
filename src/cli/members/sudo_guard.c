// SPDX-License-Identifier: MIT
/* sudo_guard.c - stop "sudo peerfs" from locking a user out of her own directory */
#include "cli/members/sudo_guard.h"
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/term/confirm.h"
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

bool sudo_guard_refuses(const struct sudo_facts *facts)
{
	if (!facts->is_typed) /* An administrator's script means what it says. */
		return false;
	if (facts->user != 0) /* It is "sudo -u", or root has become the device's user. */
		return false;
	if (facts->invoker == 0)
		return false;
	return facts->place_owner == facts->invoker;
}

static uid_t find_invoker(void)
{
	const char *text = getenv("SUDO_UID");
	uint64_t uid;

	return text && values_count(text, &uid, NULL) ? (uid_t)uid : 0;
}

/* Return the owner of a directory, or of its nearest parent that exists.  Returns 0 on failure. */
static uid_t find_owner(const char *dir)
{
	char nearest[PATHS_MAX];
	struct stat st;

	paths_nearest(dir, nearest);
	if (stat(nearest, &st) == 0)
		return st.st_uid;
	return dir[0] != '/' && stat(".", &st) == 0 ? st.st_uid : 0;
}

enum exits sudo_guard_check(const char *dir)
{
	const struct sudo_facts facts = {.is_typed = confirm_is_typed(),
					 .user = geteuid(),
					 .invoker = find_invoker(),
					 .place_owner = find_owner(dir ? dir : ".")};

	if (!sudo_guard_refuses(&facts))
		return EXIT_DONE;
	return client_fail(EXIT_REFUSED,
			   "with sudo, the folder would belong to root, and you could not open it. "
			   "Run the command without sudo. If the folder is meant for root, start "
			   "the command with \"sudo env -u SUDO_UID\".");
}
