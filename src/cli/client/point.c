// SPDX-License-Identifier: MIT
/*
 * point.c - see point.h
 *
 * The command mounts, and hands the /dev/fuse descriptor to the daemon, which needs no right to.
 */
#include "cli/client/point.h"
#include "cli/client/delegate.h"
#include "cli/client/locate.h"
#include "cli/client/nesting.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "mount/attach.h"
#include "mount/bare.h"
#include "mount/virtual.h"
#include "os/dirsync.h"
#include "os/field.h"
#include "os/mountinfo.h"
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static char reserved[PATHS_MAX];

void point_reserve(const char *dir)
{
	(void)snprintf(reserved, sizeof(reserved), "%s", dir);
}

bool point_is_reserved(const char *dir)
{
	return strcmp(dir, reserved) == 0;
}

void point_unmake(const char *dir, bool made)
{
	if (made)
		(void)rmdir(dir);
}

enum exits point_prepare(const char *arg, char dir[PATHS_MAX], bool *made)
{
	const struct attach_options o = {.allow_other = false};
	char text[POINT_TEXT];
	enum exits x = client_absolute(arg, dir);

	*made = false;
	if (x)
		return x;
	if (!client_is_utf8(dir))
		return client_fail(
			EXIT_USAGE,
			"cannot mount on %s: the path is not UTF-8. Choose another directory.",
			dir);
	if (mount_check_system(&o, text, sizeof(text)))
		return client_fail(EXIT_FAILED, "%s", text);
	x = nesting_check(dir);
	if (x)
		return x;
	point_reserve(dir);
	if (mount_is_dead(dir))
		return EXIT_DONE; /* mount_attach() replaces it */
	*made = dirsync_mkdir(dir, 0755) == 0;
	if (!*made && errno == ENOENT)
		return client_fail(
			EXIT_FAILED,
			"cannot create %s: %s. If a folder's directory has moved, run: peerfs "
			"mount FOLDER DIR",
			dir, strerror(errno));
	if (!*made && errno != EEXIST)
		return client_fail(EXIT_FAILED, "cannot create %s: %s", dir, strerror(errno));
	const enum err e = mount_check_dir(dir, text, sizeof(text));

	if (!e)
		return EXIT_DONE;
	point_unmake(dir, *made);
	if (e == ERR_NOTEMPTY && dialog_is_open()) /* The page has no --adopt. */
		return client_fail(
			EXIT_FAILED,
			"cannot use %s: it is not empty. Choose a new or empty directory.", dir);
	return client_fail(EXIT_FAILED, "%s", text);
}

/* Whether a folder's key has that value; a folder without a section has the default. */
static bool is_set(const struct paths *p, const char *name, const char *key, const char *want)
{
	char whole[CONF_TEXT], value[CONF_TEXT], why[CONF_WHY];

	(void)snprintf(whole, sizeof(whole), "folder.%s.%s", name, key);
	return !conf_get(p->config, whole, value, sizeof(value), why, sizeof(why)) &&
	       strcmp(value, want) == 0;
}

static bool protect_if_wanted(void *arg, const struct located *folder)
{
	(void)arg;
	if (folder->dir[0] && !mount_state_is_unwanted(folder->name))
		(void)bare_protect(folder->dir);
	return false;
}

void point_protect_all(void)
{
	(void)locate_each(protect_if_wanted, NULL);
}

void point_release(const char *dir)
{
	bare_release(dir);
	point_protect_all();
}

/* Not the daemon's work: it may not write what says where it may write. */
static void remember(const struct paths *p, const char *name, const char *dir)
{
	char key[CONF_TEXT], why[CONF_WHY];
	struct located old;
	const bool is_known = locate_by_name(name, &old);

	(void)snprintf(key, sizeof(key), "folder.%s.mount", name);
	if (conf_set(p->config, key, dir, why, sizeof(why)))
		output_warn("cannot save the mount point of \"%s\", so it will not be mounted "
			    "there at the next start: %s",
			    name, why);
	else if (is_known)
		point_release(old.dir);
}

static bool has_moved(const json_t *folder)
{
	char last[PATHS_MAX];

	(void)snprintf(last, sizeof(last), "%s", field_text(folder, "last_mount"));
	if (!field_text(folder, "mount")[0] || field_is(folder, "mount", last))
		return false;
	if (field_flag(folder, "mount_moved"))
		return true;
	/* The move was before a restart of the daemon, or the user has set a new mount point. */
	return access(dirname(last), F_OK) < 0 && errno == ENOENT;
}

void point_save_moved(const json_t *status)
{
	static struct paths p; /* too large for the stack */
	const json_t *folder;
	char why[CONF_WHY];
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const char *dir = field_text(folder, "mount");

		if (!has_moved(folder))
			continue;
		if (!mount_connection(dir)) /* It is in another namespace, or not UTF-8. */
			continue;
		if (!paths_find(&p, why, sizeof(why)))
			remember(&p, field_text(folder, "name"), dir);
	}
}

struct claim {
	const struct paths *paths;
	const char *name, *dir;
};

/* Keep a folder unmounted at later starts if another one has taken its mount point. */
static bool displace(void *arg, const struct located *folder)
{
	const struct claim *claim = arg;

	if (strcmp(folder->dir, claim->dir) != 0 || strcmp(folder->name, claim->name) == 0)
		return false;
	struct mount_state state = mount_state_load(claim->paths, folder->name);

	if (state.origin != MOUNT_UNWANTED)
		output_warn("\"%s\" was last mounted on %s and now stays unmounted. To mount it "
			    "elsewhere, run: peerfs mount %s DIR",
			    folder->name, folder->dir, folder->name);
	state.origin = MOUNT_UNWANTED;
	(void)mount_state_save(claim->paths, folder->name, &state);
	return false;
}

static void save_state(const struct paths *p, const char *name, const char *dir,
		       struct mount_state state)
{
	char parent[PATHS_MAX];

	(void)snprintf(parent, sizeof(parent), "%s", dir);
	mountinfo_containing(dirname(parent), state.disk, sizeof(state.disk));
	(void)mount_state_save(p, name, &state);
	if (state.origin == MOUNT_REQUESTED)
		(void)locate_each(displace, &(struct claim){p, name, dir});
}

enum exits point_attach(struct ctl *c, const struct paths *p, const char *name, const char *dir)
{
	return point_attach_as(c, p, name, dir, &(struct mount_state){.origin = MOUNT_REQUESTED});
}

static enum exits attach(struct ctl *c, const struct paths *p, const char *name, const char *dir,
			 const struct mount_state *state)
{
	const bool admits_root = geteuid() != 0 && is_set(p, name, "others", "root");
	const struct attach_options o = {.flags = state->options,
					 .as_sshfs = is_set(p, name, "desktop_remote", "yes"),
					 .allow_other =
						 admits_root || is_set(p, name, "others", "yes")};
	char text[POINT_TEXT];
	int fd = -1;

	const int bare = bare_begin_mount(dir);
	const bool is_exposed = bare < 0 && !bare_is_exempt(dir);
	enum err e = mount_attach(dir, name, &o, &fd, text, sizeof(text));

	bare_end_mount(bare);
	if (!e && is_exposed)
		output_warn("cannot protect %s: its permissions cannot be changed. While peerfs is "
			    "stopped, backups will see an empty directory there.",
			    dir);
	if (e)
		return client_fail(exits_of(e) == EXIT_USAGE ? EXIT_FAILED : exits_of(e), "%s",
				   text);
	json_t *what = json_pack("{s:s, s:s, s:i}", "name", name, "dir", dir, "connection",
				 (int)mount_connection(dir));
	enum exits x = client_ask(c, "mount", what, fd, NULL);

	(void)close(fd);
	/* The state comes first.  A mount point with the state MOUNT_UNWANTED is never mounted. */
	if (!x)
		save_state(p, name, dir, *state);
	if (!x && !is_set(p, name, "mount", dir))
		remember(p, name, dir);
	if (!x)
		virtual_look_up(dir);
	if (!x && !is_set(p, name, "inotify", "no") && !delegate_try(p, DELEGATE_POKES))
		client_poke(p, name, dir);
	if (x && mount_detach(dir, true, text, sizeof(text)))
		(void)client_fail(x, "%s", text);
	return x;
}

enum exits point_attach_as(struct ctl *c, const struct paths *p, const char *name, const char *dir,
			   const struct mount_state *state)
{
	char text[POINT_TEXT];

	if (mount_is_dead(dir) && mount_detach(dir, true, text, sizeof(text)))
		return client_fail(EXIT_FAILED, "%s", text);
	const bool was_ordinary = bare_protect(dir);
	const enum exits x = attach(c, p, name, dir, state);

	if (x && was_ordinary)
		point_release(dir);
	return x;
}

enum exits point_tell(enum exits x, const char *did, const char *name, const char *dir)
{
	output_set_text("folder", name);
	if (x)
		return client_fail(EXIT_PARTLY,
				   "%s \"%s\", but could not mount it. Run: peerfs mount %s %s",
				   did, name, name, output_quote(dir));
	output_set_text("mount", dir);
	output_say("%s \"%s\" and mounted it on %s", did, name, dir);
	return EXIT_DONE;
}
