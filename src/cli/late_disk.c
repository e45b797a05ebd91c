// SPDX-License-Identifier: MIT
/*
 * late_disk.c - folders whose store or mount point is on a disk that is not mounted yet
 *
 * The daemon cannot open such a store by itself.  A Landlock rule for the bare mount point does not
 * apply to a disk that covers it, and a rule for its parent, often / or the home directory, would
 * undo the confinement.  So a new daemon, which confines itself afresh, takes over from the running
 * one (prog/transfer.h).
 */
#include "cli/late_disk.h"
#include "cli/mount_state.h"
#include "front/mountinfo.h"
#include "prog/client.h"
#include "sys/fdio.h"
#include "sys/files.h"
#include <fcntl.h>
#include <libgen.h>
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
	return strcmp(client_text(unopened, "why"), "store_missing") == 0;
}

static bool has_store_appeared(const json_t *status)
{
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "unopened"), i, folder)
	{
		if (is_store_missing(folder) && files_are_in(client_text(folder, "store")))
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

enum exits late_disk_open_stores(const struct paths *p)
{
	json_t *status = client_status(p);
	enum exits x = EXIT_DONE;

	if (has_store_appeared(status)) {
		x = json_is_true(json_object_get(status, "systemd")) ? renew_in_unit(p, status)
								     : client_start(p, true);
		client_poke_all(p);
	}
	json_decref(status);
	return x;
}

/* ---- waiting ---- */

static bool has_parent(const char *dir)
{
	char copy[PATHS_MAX];

	(void)snprintf(copy, sizeof(copy), "%s", dir);
	return access(dirname(copy), F_OK) == 0 || errno != ENOENT;
}

/* Add the folders that wait for a disk to the object waiting: name -> {"store"} or {"mount"}. */
static void add_waiting(const struct paths *p, const json_t *status, json_t *waiting)
{
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "unopened"), i, folder)
	{
		if (is_store_missing(folder))
			(void)json_object_set_new(
				waiting, client_text(folder, "name"),
				json_pack("{s:s}", "store", client_text(folder, "store")));
	}
	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const char *name = client_text(folder, "name");
		const char *dir = client_text(folder, "last_mount");

		if (dir[0] && !client_text(folder, "mount")[0] &&
		    mount_state_load(p, name).origin != MOUNT_UNWANTED && !has_parent(dir))
			(void)json_object_set_new(waiting, name, json_pack("{s:s}", "mount", dir));
	}
}

void late_disk_watch(const struct paths *p)
{
	char program[] = "peerfs", family[] = "daemon", command[] = "hook", event[] = "disks";
	json_t *status = client_status(p), *waiting = json_object();

	add_waiting(p, status, waiting);
	if (json_object_size(waiting))
		client_detach(p, (char *[]){program, family, command, event, NULL});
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
		const char *store = client_text(needs, "store");

		if (store[0] ? files_are_in(store) : has_parent(client_text(needs, "mount")))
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

enum exits late_disk_wait(const struct paths *p,
			  void (*mount)(const struct paths *p, const json_t *folders))
{
	auto_fd lock = take_over(p);
	json_t *waiting = json_object(), *ready = json_object();
	bool failed = false;

	for (json_t *status; !failed && (status = client_status(p)); json_decref(status)) {
		(void)json_object_clear(waiting);
		(void)json_object_clear(ready);
		add_waiting(p, status, waiting);
		if (!json_object_size(waiting)) {
			json_decref(status);
			break;
		}
		wait_for_change(status, waiting, ready);
		if (!json_object_size(ready))
			continue;
		mount(p, ready);
		json_t *after = client_status(p);

		/* The cause is in the log, and trying again at once would not help. */
		failed = has_store_appeared(status) &&
			 json_equal(json_object_get(status, "pid"), json_object_get(after, "pid"));
		json_decref(after);
	}
	json_decref(waiting);
	json_decref(ready);
	return failed ? EXIT_FAILED : EXIT_DONE;
}
