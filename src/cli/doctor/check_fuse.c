// SPDX-License-Identifier: MIT
/* check_fuse.c - check that this user can mount FUSE file systems */
#include "cli/doctor/check_fuse.h"
#include "cli/client/client.h"
#include "cli/client/mount_state.h"
#include "mount/attach.h"
#include "mount/refusal.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/program.h"
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

/* Return true if the device has folders, but none of them needs a mount.  Without the daemon, a
 * helper is recognized by the lack of a mount point. */
static bool mounts_nothing(const struct inputs *in)
{
	const json_t *folder;
	size_t i;

	json_array_foreach(in->folders, i, folder)
	{
		if (field_text(folder, "last_mount")[0] ||
		    (inputs_is_open(folder) && !field_is(folder, "role", "helper") &&
		     !mount_state_is_unwanted(field_text(folder, "name"))))
			return false;
	}
	return i > 0 && !in->conf_error[0];
}

static bool allows_others(const struct conf *conf)
{
	for (size_t i = 0; i < conf->folder_count; i++)
		if (conf->folders[i].others != CONF_OTHERS_NO)
			return true;
	return false;
}

/* The file mode may allow what a container's rules or a missing module prevent. */
static void try_device(struct check *c)
{
	auto_fd fd = open("/dev/fuse", O_RDWR | O_CLOEXEC);
	const int error = fd < 0 ? errno : EPERM;

	if (fd >= 0 && !refusal_by_container())
		return;
	json_t *p =
		problem_add(c->problems, PROBLEM_FUSE, "cannot %s: %s",
			    fd < 0 ? "open /dev/fuse" : "mount file systems here", strerror(error));

	if (error == ENODEV || error == ENXIO)
		problem_fix(p, "Run as root", "modprobe fuse");
	else
		problem_fix(p, "Allow FUSE mounts for this container or service. With Docker",
			    "docker run --device /dev/fuse --cap-add SYS_ADMIN ...");
}

/* libfuse prefers the system's fusermount3 to one in the PATH. */
static void check_setuid(struct check *c)
{
	char path[PATHS_MAX] = "/usr/bin/fusermount3";
	struct stat st;

	if ((access(path, X_OK) < 0 && !program_find("fusermount3", path)) || stat(path, &st) < 0 ||
	    (st.st_uid == 0 && (st.st_mode & S_ISUID)) ||
	    getxattr(path, "security.capability", NULL, 0) > 0)
		return;
	json_t *p =
		problem_add(c->problems, PROBLEM_FUSE, "cannot mount: %s is not setuid root", path);

	/* A file that another user could have written must not get root's privileges. */
	if (st.st_uid == 0 && !(st.st_mode & (S_IWGRP | S_IWOTH)))
		problem_fix(p, "Run as root", "chmod u+s %s", output_quote(path));
	else
		problem_fix(p, "Run as root", "%s", mount_install_command(true));
}

static void check_privileges(struct check *c)
{
	json_t *p;

	check_setuid(c);
	/* This is only a note, because another process may be the one that mounts. */
	if (refusal_lacks_privileges()) {
		p = problem_add(c->problems, PROBLEM_SANDBOX, "this process cannot mount");
		problem_explain(p, REFUSAL_PRIVILEGES ".");
		problem_fix(p, "Outside the sandbox or service, run", "peerfs mount --all");
	}
}

/* A snap's launcher opens the working directory as root. */
static void check_snaps(struct check *c)
{
	const json_t *folder;
	json_t *p = NULL;
	size_t i;

	if (access("/usr/lib/snapd/snap-confine", F_OK) < 0 &&
	    access("/usr/libexec/snapd/snap-confine", F_OK) < 0)
		return;
	json_array_foreach(c->inputs->folders, i, folder)
	{
		const char *name = field_text(folder, "name");
		const struct conf_folder *settings = conf_folder(&c->inputs->conf, name);

		if (!field_text(folder, "mount")[0] ||
		    (settings && settings->others != CONF_OTHERS_NO))
			continue;
		if (!p) {
			p = problem_add(c->problems, PROBLEM_SNAPS,
					"snaps cannot start in a folder without \"others = root\"");
			problem_explain(p,
					"That setting also lets root's backups and scans in, which "
					"download all that they read. It needs the line "
					"user_allow_other in /etc/fuse.conf.");
		}
		problem_fix(p, "To admit root, run",
			    "peerfs config set folder.%s.others root && peerfs umount %s && peerfs "
			    "mount %s",
			    name, name, name);
	}
}

void check_fuse_system(struct check *c)
{
	const struct attach_options options = {.allow_other = allows_others(&c->inputs->conf)};
	struct advice advice;

	if (mounts_nothing(c->inputs)) {
		check_skip(c, mount_is_possible()
				      ? "FUSE is not needed, because this computer mounts no folder"
				      : "FUSE is not needed: this computer mounts no folder, and "
					"could not mount one");
		return;
	}
	check_ok(c, "FUSE is available to this user");
	if (mount_diagnose_system(&options, &advice)) {
		json_t *p = problem_add_advice(c->problems, PROBLEM_FUSE, &advice);

		if (!json_array_size(c->inputs->folders))
			problem_explain(p, "A computer that only stores a folder needs no FUSE. %s",
					field_text(p, "detail"));
		return;
	}
	try_device(c);
	if (geteuid() == 0)
		return;
	check_privileges(c);
	check_snaps(c);
}

/* Return true if a path means itself between double quotes in a profile and single quotes in a
 * shell. */
static bool is_plain(const char *dir)
{
	for (const char *at = dir; *at; at++)
		if ((unsigned char)*at < ' ' || strchr("\"'\\*?[]{}^@", *at))
			return false;
	return true;
}

static void report_apparmor(struct check *c, const char *name, const char *dir)
{
	json_t *p =
		problem_add(c->problems, PROBLEM_APPARMOR, "cannot mount \"%s\" on %s", name, dir);

	problem_explain(p, REFUSAL_APPARMOR ".");
	if (is_plain(dir))
		problem_fix(p, "To allow this directory, run as root",
			    "printf '%%s\\n' 'mount fstype=fuse.* -> \"%s/\",' 'umount \"%s/\",' "
			    ">>" REFUSAL_LOCAL_PROFILE " && apparmor_parser -r " REFUSAL_PROFILE,
			    dir, dir);
	problem_fix(p, "To use another directory", "peerfs mount %s DIR", output_quote(name));
}

void check_fuse_apparmor(struct check *c)
{
	const json_t *folder;
	size_t i;

	check_ok(c, "AppArmor forbids no mount point");
	json_array_foreach(c->inputs->folders, i, folder)
	{
		const char *dir = field_text(folder, "last_mount");

		if (inputs_wants_mount(c->inputs, folder) && refusal_by_apparmor(dir))
			report_apparmor(c, field_text(folder, "name"), dir);
	}
}
