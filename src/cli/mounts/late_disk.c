// SPDX-License-Identifier: MIT
/*
 * late_disk.c - folders whose store or mount point is on a disk that is not mounted yet
 *
 * The daemon cannot open such a store by itself.  A Landlock rule for the bare mount point does not
 * apply to a disk that covers it, and a rule for its parent, often / or the home directory, would
 * undo the confinement.  So a new daemon, which confines itself afresh, takes over from the running
 * one (daemon/transfer.h).
 */
#include "cli/mounts/late_disk.h"
#include "cli/client/client.h"
#include "cli/client/delegate.h"
#include "cli/client/mount_state.h"
#include "cli/companions/supervisor.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/mountinfo.h"
#include "store/files.h"
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/syscall.h>

#define RECHECK_MS 2000 /* for a directory that appears without a change to the mount table */
#define TAKEOVER_SECONDS 10 /* longer than a waiting process outlives its daemon */

static int open_daemon(const json_t *status)
{
	return (int)syscall(SYS_pidfd_open,
			    (pid_t)json_integer_value(json_object_get(status, "pid")), 0);
}

static bool is_store_missing(const json_t *unopened)
{
	return strcmp(field_text(unopened, "why"), "store_missing") == 0;
}

static bool has_store_appeared(const json_t *status)
{
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "unopened"), i, folder)
	{
		if (is_store_missing(folder) && files_are_in(field_text(folder, "store")))
			return true;
	}
	return false;
}

/* Have systemd start the next daemon, so that it runs in the unit. */
static enum exits renew_in_unit(const struct paths *p, const json_t *status)
{
	auto_fd pidfd = open_daemon(status);
	struct ctl ctl;
	enum exits x = client_connect(p, false, &ctl);

	if (x)
		return x;
	x = client_ask(&ctl, "renew", NULL, -1, NULL);
	ctl_close(&ctl);
	return x ? x
		 : client_wait_exit(pidfd,
				    (long)json_integer_value(json_object_get(status, "pid")));
}

enum exits late_disk_renew(const struct paths *p, const json_t *status)
{
	const bool is_in_unit = field_flag(status, "systemd");
	const enum exits x = is_in_unit ? renew_in_unit(p, status) : client_start(p, true);

	if (x || is_in_unit) {
		delegate_start(p, DELEGATE_POKES);
		return x;
	}
	client_poke_all(p);
	supervisor_start(p);
	return EXIT_DONE;
}

enum exits late_disk_open_stores(const struct paths *p)
{
	json_auto_t *status = client_status(p);

	return has_store_appeared(status) ? late_disk_renew(p, status) : EXIT_DONE;
}

/* ---- waiting ---- */

bool late_disk_is_absent(const char *disk)
{
	struct mountinfo mount;

	return disk[0] && strcmp(disk, "/") != 0 && !mountinfo_find(disk, &mount);
}

/* Add the folders that wait for a disk to the object waiting: name -> {"store"} or {"disk"}. */
static void add_waiting(const struct paths *p, const json_t *status, json_t *waiting)
{
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "unopened"), i, folder)
	{
		if (is_store_missing(folder))
			field_set(waiting, field_text(folder, "name"),
				  json_pack("{s:s}", "store", field_text(folder, "store")));
	}
	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const char *name = field_text(folder, "name");
		const struct mount_state state = mount_state_load(p, name);

		if (state.origin == MOUNT_WAITING && field_text(folder, "last_mount")[0] &&
		    !field_text(folder, "mount")[0])
			field_set(waiting, name, json_pack("{s:s}", "disk", state.disk));
	}
}

void late_disk_watch(const struct paths *p)
{
	json_t *status = client_status(p), *waiting = json_object();

	add_waiting(p, status, waiting);
	if (json_object_size(waiting))
		delegate_start(p, DELEGATE_DISKS);
	json_decref(waiting);
	json_decref(status);
}

/* Add the waiting folders whose disks are there now to the object ready. */
static bool find_ready(json_t *waiting, json_t *ready)
{
	const char *name;
	json_t *needs;

	json_object_foreach(waiting, name, needs)
	{
		const char *store = field_text(needs, "store");

		if (store[0] ? files_are_in(store)
			     : !late_disk_is_absent(field_text(needs, "disk")))
			(void)json_object_set(ready, name, needs);
	}
	return json_object_size(ready) > 0;
}

/* Wait until a disk appears or the daemon exits. */
static void wait_for_change(const json_t *status, json_t *waiting, json_t *ready)
{
	auto_fd table = open(MOUNTINFO_PATH, O_RDONLY | O_CLOEXEC);
	auto_fd daemon = open_daemon(status);
	struct pollfd events[] = {{table, POLLPRI, 0}, {daemon, POLLIN, 0}};

	while (!find_ready(waiting, ready) && !events[1].revents) {
		(void)poll(events, ARRAY_LEN(events), RECHECK_MS);
		if (daemon < 0)
			return;
	}
}

/* Remove the folders that the same daemon has created or joined anew since the status before.  That
 * command mounts them. */
static void drop_replaced(const struct paths *p, const json_t *before, json_t *ready)
{
	json_auto_t *status = client_status(p), *waiting = json_object();
	const char *name;
	json_t *needs;
	void *next;

	if (field_number(status, "pid") != field_number(before, "pid"))
		return;
	add_waiting(p, status, waiting);
	json_object_foreach_safe(ready, next, name, needs)
	{
		if (!json_object_get(waiting, name))
			(void)json_object_del(ready, name);
	}
}

/* Become the only waiting process of this device.  One that waited for the previous daemon may be
 * about to exit; if it does not, SIGALRM ends this one. */
static int take_over(const struct paths *p)
{
	char path[PATHS_MAX + 16];

	(void)snprintf(path, sizeof(path), "%s/disks.lock", p->data);
	const int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	(void)alarm(TAKEOVER_SECONDS);
	(void)flock(fd, LOCK_EX);
	(void)alarm(0);
	return fd;
}

/* Wait for one change and act on it.  Returns false if there is nothing left to wait for.  tried
 * holds the folders of the previous attempt. */
static bool wait_once(const struct paths *p, late_disk_mounter *mount, json_t *tried)
{
	json_t *status = client_status(p), *waiting = json_object(), *ready = json_object();

	add_waiting(p, status, waiting);
	/* If the last attempt changed nothing, its cause is in the log and another would not help.
	 */
	const bool goes_on = json_object_size(waiting) &&
			     !(find_ready(waiting, ready) && json_equal(ready, tried));

	if (goes_on) {
		wait_for_change(status, waiting, ready);
		drop_replaced(p, status, ready);
		(void)json_object_clear(tried);
		(void)json_object_update(tried, ready);
	}
	if (goes_on && json_object_size(ready))
		mount(p, ready);
	json_decref(ready);
	json_decref(waiting);
	json_decref(status);
	return goes_on;
}

void late_disk_wait(const struct paths *p, late_disk_mounter *mount)
{
	delegate_note_daemon(p);
	auto_lock lock = take_over(p);
	json_auto_t *tried = json_object();

	while (!delegate_is_replaced(p) && wait_once(p, mount, tried))
		continue;
}
