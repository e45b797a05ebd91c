// SPDX-License-Identifier: MIT
/*
 * refusal.c - advice for a mount that the system has refused
 *
 * The error is the same for every cause, so this looks for evidence of each one.
 */
#include "mount/refusal.h"
#include "base/bytes.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <sys/prctl.h>

#define PROFILE "/etc/apparmor.d/fusermount3"

static bool exists(const char *path)
{
	return access(path, F_OK) == 0;
}

static bool apparmor_confines_fusermount(void)
{
	auto_fd fd = open("/sys/module/apparmor/parameters/enabled", O_RDONLY | O_CLOEXEC);
	char enabled;

	return fd >= 0 && read(fd, &enabled, 1) == 1 && enabled == 'Y' && exists(PROFILE);
}

/* Return true if Ubuntu's profile allows a mount on dir. */
static bool profile_allows(const char *dir)
{
	static const char *const allowed[] = {"/home/", "/mnt/", "/media/", "/tmp/", "/run/user/"};

	for (size_t i = 0; i < ARRAY_LEN(allowed); i++)
		if (bytes_prefix(bytes_text(dir), bytes_text(allowed[i])))
			return true;
	return false;
}

const char *refusal_advice(const char *dir)
{
	const bool uses_fusermount = geteuid() != 0;

	if (uses_fusermount && prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) == 1)
		return ". This process may not gain privileges (NoNewPrivileges), which "
		       "fusermount3 needs. Mount from outside the sandbox or service.";
	if (uses_fusermount && apparmor_confines_fusermount() && !profile_allows(dir))
		return ". AppArmor lets fusermount3 mount only under /home, /mnt, /media, /tmp and "
		       "/run/user. Choose a directory there, or allow this one in "
		       "/etc/apparmor.d/local/fusermount3.";
	if (exists("/.dockerenv") || exists("/run/.containerenv") ||
	    exists("/run/systemd/container"))
		return ". A container needs /dev/fuse and CAP_SYS_ADMIN to mount.";
	return "";
}
