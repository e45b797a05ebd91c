// SPDX-License-Identifier: MIT
/* unmounting.c - unmount one folder or all of them */
#include "cli/mounts/unmounting.h"
#include "cli/client/locate.h"
#include "cli/client/point.h"
#include "cli/mounts/mappings.h"
#include "cli/mounts/volume.h"
#include "cli/term/output.h"
#include "mount/attach.h"
#include "mount/bare.h"
#include "os/field.h"
#include "os/mountinfo.h"
#include <sys/stat.h>

static bool has_our_mount(const char *dir)
{
	struct mountinfo top;

	return mountinfo_find(dir, &top) && top.ours;
}

static enum exits detach(const char *dir, bool lazy)
{
	char text[POINT_TEXT];
	const enum err e = mount_detach(dir, lazy, text, sizeof(text));

	if (!e)
		return EXIT_DONE;
	return client_fail(e == ERR_INVAL || e == ERR_NOENT ? EXIT_NO_SUCH : EXIT_FAILED, "%s",
			   text);
}

/* ---- at the user's request ---- */

/* Find the folder's mount, or else its mount point.  The daemon may be unable to answer, so it is
 * asked only if the mount is not where the configuration says. */
static bool find_mount(const struct paths *p, const struct located *folder, char ret[PATHS_MAX])
{
	struct ctl ctl;

	(void)snprintf(ret, PATHS_MAX, "%s", folder->dir);
	if (has_our_mount(ret))
		return true;
	if (ctl_connect(p->socket, &ctl))
		return false;
	json_auto_t *answer = client_peek(&ctl, "folder", json_pack("{s:s}", "name", folder->name));
	const bool found = has_our_mount(field_text(answer, "mount"));
	json_auto_t *status = json_pack("{s:[O]}", "folders", answer);

	point_save_moved(status);
	if (found)
		(void)snprintf(ret, PATHS_MAX, "%s", field_text(answer, "mount"));
	ctl_close(&ctl);
	return found;
}

/* A mirror would take an empty directory for a deletion of all files.  The mount point is usually
 * closed already, and no later command closes it again if the user opens it. */
static void close_mount_point(const char *name, const char *dir)
{
	struct stat st;

	(void)bare_protect(dir);
	if (lstat(dir, &st) < 0)
		return;
	if (st.st_mode & ACCESSPERMS) {
		output_say("backups no longer find the folder's files in %s, and a mirror would "
			   "delete its copies. To mount it again, run: peerfs mount %s",
			   dir, output_quote(name));
		return;
	}
	output_say("%s stays closed, so that backups fail instead of deleting their copies. "
		   "Root still sees it empty.",
		   dir);
	output_say("To get the directory back for other files, run: chmod 700 %s",
		   output_quote(dir));
}

static enum exits unmount_folder(const struct paths *p, const struct located *folder, bool lazy)
{
	auto_lock lock = mount_state_lock(p);
	struct mount_state state = mount_state_load(p, folder->name);
	char dir[PATHS_MAX];
	const bool mounted = find_mount(p, folder, dir);

	if (!mounted && (!dir[0] || state.origin == MOUNT_UNWANTED))
		return client_fail(EXIT_NO_SUCH, "\"%s\" is not mounted", folder->name);
	if (mounted && !lazy && volume_check(dir))
		return EXIT_FAILED;
	(void)!chdir("/"); /* this process must not be what keeps the mount busy */
	const enum exits x = mounted ? detach(dir, lazy) : EXIT_DONE;

	if (x)
		return x;
	output_set_text("folder", folder->name);
	output_set_text("mount", dir);
	state.origin = MOUNT_UNWANTED;
	if (!mount_state_save(p, folder->name, &state))
		return EXIT_PARTLY;
	close_mount_point(folder->name, dir);
	return EXIT_DONE;
}

enum exits unmounting_by_user(const struct paths *p, const char *what, bool lazy)
{
	struct located folder;
	char dir[PATHS_MAX];
	enum exits x = client_let_go(p);

	if (x)
		return x;
	/* A mount point takes precedence over a name, and is found without looking into the mount.
	 */
	x = client_absolute(what, dir);
	if (x)
		return x;
	if (!has_our_mount(dir)) {
		if (locate_folder(what, &folder))
			return unmount_folder(p, &folder, lazy);
		return client_fail(EXIT_NO_SUCH,
				   "cannot unmount %s: it is not a folder of this computer, or a "
				   "path inside one. Run: peerfs status",
				   what);
	}
	if (locate_by_path(dir, &folder) && strcmp(folder.dir, dir) == 0) {
		json_auto_t *status = locate_ask_daemon("status");

		point_save_moved(status);
		return unmount_folder(p, &folder, lazy);
	}
	output_set_text("mount", dir);
	return detach(dir, lazy); /* a second mount of a folder, or that of another device */
}

/* ---- before the daemon stops ---- */

struct collection {
	const json_t *folders; /* each has a "connection" */
	json_t *mounts; /* {"name", "mount", "connection"}, the newest first */
};

static void collect(void *arg, const struct mountinfo *mount)
{
	struct collection *c = arg;
	json_t *folder;
	size_t i;

	json_array_foreach(c->folders, i, folder)
	{
		if (mount->ours &&
		    mount->number == json_integer_value(json_object_get(folder, "connection")))
			(void)json_array_insert_new(
				c->mounts, 0,
				json_pack("{s:s, s:o, s:I}", "name", field_text(folder, "name"),
					  "mount", json_string_nocheck(mount->on), "connection",
					  (json_int_t)mount->number));
	}
}

/* List all mounts of the daemon's folders, including bind mounts. */
static json_t *list_mounts(const json_t *status)
{
	json_t *folders = json_array(), *folder;
	struct collection c = {folders, json_array()};
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const json_int_t connection = mount_connection(field_text(folder, "mount"));

		if (connection)
			(void)json_array_append_new(folders, json_pack("{s:s, s:I}", "name",
								       field_text(folder, "name"),
								       "connection", connection));
	}
	mountinfo_each(collect, &c);
	json_decref(folders);
	return c.mounts;
}

static enum exits unmount_for_stop(const json_t *mount, bool lazy)
{
	const char *name = field_text(mount, "name"), *dir = field_text(mount, "mount");
	char text[POINT_TEXT];
	struct mountinfo top;

	if (!mountinfo_find(dir, &top))
		return EXIT_DONE; /* it went with another mount */
	if (!top.ours)
		return client_fail(EXIT_FAILED,
				   "cannot unmount \"%s\": another mount covers %s. Run: umount %s",
				   name, dir, output_quote(dir));
	const enum err e = mount_detach(dir, false, text, sizeof(text));

	if (!e)
		return EXIT_DONE;
	if (e != ERR_BUSY)
		return client_fail(EXIT_FAILED, "%s", text);
	if (!lazy)
		return client_fail(EXIT_FAILED,
				   "cannot unmount \"%s\": %s is busy. Close the programs that use "
				   "it, and try again.",
				   name, dir);
	mappings_flush((unsigned)json_integer_value(json_object_get(mount, "connection")));
	const enum exits x = detach(dir, true);

	if (!x)
		output_warn("%s (\"%s\") is busy and was detached lazily. Programs that still use "
			    "it will get errors.",
			    dir, name);
	return x;
}

enum exits unmounting_all(const json_t *status, bool lazy)
{
	json_t *mounts = list_mounts(status), *mount;
	enum exits result = EXIT_DONE;
	size_t i;

	point_save_moved(status);
	json_array_foreach(mounts, i, mount)
	{
		const enum exits x = unmount_for_stop(mount, lazy);

		result = x ? x : result;
		if (x && !lazy)
			break;
	}
	json_decref(mounts);
	point_protect_all();
	return result;
}

static bool remove_if_dead(void *arg, const struct located *folder)
{
	char text[POINT_TEXT];

	(void)arg;
	if (has_our_mount(folder->dir) && mount_is_dead(folder->dir) &&
	    mount_detach(folder->dir, true, text, sizeof(text)))
		output_warn("%s", text);
	return false;
}

void unmounting_dead(void)
{
	(void)locate_each(remove_if_dead, NULL);
	point_protect_all();
}
