// SPDX-License-Identifier: MIT
/* account.c - act for a user when mount(8), a system unit or root has run this command */
#include "cli/mounts/account.h"
#include "cli/client/client.h"
#include "os/caller.h"
#include "os/owner.h"
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

const char *account_name(void)
{
	const struct passwd *user = getpwuid(geteuid());

	return user ? user->pw_name : "USER";
}

/* Replace the variables that describe another user. */
static void set_environment(const struct passwd *user)
{
	(void)setenv("HOME", user->pw_dir, 1);
	(void)setenv("USER", user->pw_name, 1);
	(void)setenv("LOGNAME", user->pw_name, 1);
	(void)unsetenv("XDG_CONFIG_HOME");
	(void)unsetenv("XDG_DATA_HOME");
	(void)unsetenv("XDG_RUNTIME_DIR");
	(void)unsetenv("DBUS_SESSION_BUS_ADDRESS");
}

static enum exits become(const struct passwd *user)
{
	const uid_t uid = user->pw_uid;
	const gid_t gid = user->pw_gid;
	const char *home = getenv("HOME");

	if (uid == geteuid())
		return EXIT_DONE;
	if (!home || strcmp(home, user->pw_dir) != 0)
		set_environment(user);
	if (initgroups(user->pw_name, gid) < 0 || setresgid(gid, gid, gid) < 0 ||
	    setresuid(uid, uid, uid) < 0 || chdir("/") < 0)
		return client_fail(EXIT_REFUSED, "cannot switch to user %u: %s", (unsigned)uid,
				   strerror(errno));
	return EXIT_DONE;
}

enum exits account_become(uid_t uid)
{
	const struct passwd *user = getpwuid(uid);

	return user ? become(user)
		    : client_fail(EXIT_NO_SUCH, "there is no user with id %u", (unsigned)uid);
}

enum exits account_become_named(const char *name)
{
	const struct passwd *user = getpwnam(name);

	return user ? become(user) : client_fail(EXIT_NO_SUCH, "there is no user \"%s\"", name);
}

/* Describe a user in the environment, but keep the variables that have selected the device. */
static void set_owner_environment(uid_t uid, const struct passwd *user)
{
	const char *device = getenv("PEERFS_HOME"), *runtime = getenv("XDG_RUNTIME_DIR");
	struct stat st;

	if (!runtime || stat(runtime, &st) < 0 || st.st_uid != uid)
		(void)unsetenv("XDG_RUNTIME_DIR");
	(void)unsetenv("DBUS_SESSION_BUS_ADDRESS");
	(void)unsetenv("USER");
	(void)unsetenv("LOGNAME");
	if (!device || !device[0])
		return;
	(void)setenv("HOME", user ? user->pw_dir : "/", 1);
	(void)unsetenv("XDG_CONFIG_HOME");
	(void)unsetenv("XDG_DATA_HOME");
}

enum exits account_become_owner(bool keeps_rights)
{
	static struct paths p; /* too large for the stack */
	struct owner owner;
	char why[512];

	if (geteuid() != 0 || paths_find(&p, why, sizeof(why)) || !owner_is_other(&p, &owner))
		return EXIT_DONE;
	const struct passwd *user = getpwuid(owner.uid);
	/* An ID without an account, as in a container, must not get root's group. */
	const gid_t gid = user ? user->pw_gid : owner.gid ? owner.gid : owner.uid;

	if (!caller_remember(keeps_rights))
		return client_fail(EXIT_FAILED, "cannot switch to user %u: %s", (unsigned)owner.uid,
				   strerror(errno));
	account_trim_environment();
	set_owner_environment(owner.uid, user);
	/* The user's daemon must not inherit root's files.  This command may still need them. */
	if (close_range(STDERR_FILENO + 1, UINT_MAX, CLOSE_RANGE_CLOEXEC) < 0)
		closefrom(STDERR_FILENO + 1);
	if ((user ? initgroups(user->pw_name, gid) : setgroups(0, NULL)) < 0 ||
	    setresgid(gid, gid, gid) < 0 || setresuid(owner.uid, owner.uid, owner.uid) < 0)
		return client_fail(
			EXIT_REFUSED,
			"cannot switch to user %u, who owns %s: %s. Run the command as that "
			"user.",
			(unsigned)owner.uid, p.data, strerror(errno));
	return EXIT_DONE;
}

void account_correct_home(void)
{
	const struct passwd *user = getpwuid(geteuid());
	const char *home = getenv("HOME");
	struct stat st;

	if (!user || (home && stat(home, &st) == 0 && st.st_uid == geteuid()))
		return;
	if (home)
		set_environment(user);
	else
		(void)setenv("HOME", user->pw_dir, 1);
}

void account_trim_environment(void)
{
	static const char *const used[] = {"PEERFS_HOME",
					   "HOME",
					   "USER",
					   "LOGNAME",
					   "PATH",
					   "TERM",
					   "NO_COLOR",
					   "LANG",
					   "TZ",
					   "TMPDIR",
					   "XDG_CONFIG_HOME",
					   "XDG_DATA_HOME",
					   "XDG_RUNTIME_DIR",
					   "DBUS_SESSION_BUS_ADDRESS"};
	char *values[ARRAY_LEN(used)];

	for (size_t i = 0; i < ARRAY_LEN(used); i++) {
		const char *value = getenv(used[i]);

		values[i] = value ? strdup(value) : NULL;
	}
	(void)clearenv();
	for (size_t i = 0; i < ARRAY_LEN(used); i++) {
		if (values[i])
			(void)setenv(used[i], values[i], 1);
		free(values[i]);
	}
}
