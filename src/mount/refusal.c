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
#include <linux/capability.h>
#include <sys/mount.h>
#include <sys/prctl.h>

#define PROFILE_BYTES_MAX 65536

static bool exists(const char *path)
{
	return access(path, F_OK) == 0;
}

static bool apparmor_is_enabled(void)
{
	auto_fd fd = open("/sys/module/apparmor/parameters/enabled", O_RDONLY | O_CLOEXEC);
	char enabled;

	return fd >= 0 && read(fd, &enabled, 1) == 1 && enabled == 'Y';
}

/* Return true if a line of a profile may allow a mount on dir.  A target is compared only up to its
 * first wildcard. */
static bool line_allows(const char *line, const char *dir)
{
	line += strspn(line, " \t");
	const char *target = strstr(line, "->");

	if (line[0] != '#' && strstr(line, "flags=") && strstr(line, "complain"))
		return true;
	if (!target || !bytes_prefix(bytes_text(line), bytes_text("mount ")))
		return false;
	target += strlen("->");
	target += strspn(target, " \t\"");
	const size_t fixed = strcspn(target, "*?[{@\","), len = strlen(dir);

	/* A directory's name ends in a slash. */
	if (fixed == len + 1 && target[len] == '/')
		return strncmp(target, dir, len) == 0;
	return target[0] == '/' && strchr("*?[{@", target[fixed]) &&
	       strncmp(target, dir, fixed) == 0;
}

static bool file_allows(const char *path, const char *dir)
{
	char *text, *rest;
	bool allows = false;
	size_t len;

	if (fdio_slurp(AT_FDCWD, path, PROFILE_BYTES_MAX, &text, &len))
		return false;
	for (const char *line = strtok_r(text, "\n", &rest); line && !allows;
	     line = strtok_r(NULL, "\n", &rest))
		allows = line_allows(line, dir);
	free(text);
	return allows;
}

/* Return true if Ubuntu's profile, or an administrator's addition to it, allows a mount on dir. */
static bool profile_allows(const char *dir)
{
	static const char *const allowed[] = {"/home/", "/mnt/", "/media/", "/tmp/", "/run/user/"};

	for (size_t i = 0; i < ARRAY_LEN(allowed); i++)
		if (bytes_prefix(bytes_text(dir), bytes_text(allowed[i])))
			return true;
	return file_allows(REFUSAL_PROFILE, dir) || file_allows(REFUSAL_LOCAL_PROFILE, dir);
}

/* Root mounts without fusermount3. */
bool refusal_lacks_privileges(void)
{
	return geteuid() != 0 && prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) == 1;
}

bool refusal_by_container(void)
{
	if (geteuid() != 0)
		return prctl(PR_CAPBSET_READ, CAP_SYS_ADMIN, 0, 0, 0) == 0;
	/* Without a descriptor this always fails, but the permission is checked first. */
	return mount("peerfs", "/", "fuse.peerfs", MS_NOSUID | MS_NODEV, "") < 0 &&
	       (errno == EPERM || errno == EACCES);
}

bool refusal_by_apparmor(const char *dir)
{
	return geteuid() != 0 && apparmor_is_enabled() && exists(REFUSAL_PROFILE) &&
	       !exists("/etc/apparmor.d/disable/fusermount3") && !profile_allows(dir);
}

const char *refusal_advice(const char *dir)
{
	if (refusal_lacks_privileges())
		return ". " REFUSAL_PRIVILEGES ". Mount from outside the sandbox or service.";
	if (refusal_by_apparmor(dir))
		return ". " REFUSAL_APPARMOR
		       ". Choose a directory there, or allow this one in " REFUSAL_LOCAL_PROFILE
		       ".";
	if (refusal_by_container() || exists("/.dockerenv") || exists("/run/.containerenv") ||
	    exists("/run/systemd/container"))
		return ". A container needs /dev/fuse and CAP_SYS_ADMIN to mount.";
	return "";
}
