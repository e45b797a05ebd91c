// SPDX-License-Identifier: MIT
/* lingering.c - see lingering.h */
#include "cli/mounts/lingering.h"
#include "base/cleanup.h"
#include "cli/mounts/account.h"
#include "os/mountinfo.h"
#include <stdio.h>
#include <unistd.h>

static bool is_locked_at_boot(const struct lingering_facts *facts)
{
	/* Their key comes from the login password.  That of dm-crypt is entered at boot. */
	if (facts->encryption == DISK_FSCRYPT || facts->encryption == DISK_ECRYPTFS)
		return true;
	/* systemd-homed mounts each kind of home at login.  A copy of one has only the record. */
	if (facts->is_mount_point && facts->has_user_record)
		return true;
	return false;
}

enum lingering lingering_decide(const struct lingering_facts *facts)
{
	if (is_locked_at_boot(facts))
		return facts->is_enabled ? LINGERING_HARMS : LINGERING_UNSUITABLE;
	return facts->is_enabled ? LINGERING_WORKS : LINGERING_AVAILABLE;
}

static bool exists(const char *dir, const char *name)
{
	char path[PATHS_MAX];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	return access(path, F_OK) == 0;
}

enum lingering lingering_query(void)
{
	struct lingering_facts facts = {.is_enabled =
						exists("/var/lib/systemd/linger", account_name())};
	const char *variable = getenv("HOME");
	auto_free char *home = variable ? realpath(variable, NULL) : NULL;
	struct mountinfo mount;

	if (home) {
		facts.encryption = disk_encryption(home);
		facts.is_mount_point = mountinfo_find(home, &mount);
		facts.has_user_record = exists(home, ".identity");
	}
	return lingering_decide(&facts);
}
