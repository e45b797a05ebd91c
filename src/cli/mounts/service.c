// SPDX-License-Identifier: MIT
/* service.c - start and stop the daemon together with its mounts */
#include "cli/mounts/service.h"
#include "base/cleanup.h"
#include "cli/adopt/stray.h"
#include "cli/client/client.h"
#include "cli/client/delegate.h"
#include "cli/client/mount_state.h"
#include "cli/client/point.h"
#include "cli/client/uploading.h"
#include "cli/companions/supervisor.h"
#include "cli/mounts/autostart.h"
#include "cli/mounts/late_disk.h"
#include "cli/mounts/system_unit.h"
#include "cli/mounts/unit_file.h"
#include "cli/mounts/unmounting.h"
#include "config/conf.h"
#include "mount/letgo.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/program.h"
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/syscall.h>

#define UNLOCK_MS 60000
#define UNLOCK_POLL_MS 10
#define RENEW_MS 60000
#define RENEW_POLL_MS 50

bool service_is_running(const struct paths *p)
{
	struct ctl ctl;

	if (client_connect_soon(p, &ctl))
		return letgo_process(p) != 0;
	ctl_close(&ctl);
	return true;
}

static enum exits start_daemon(const struct paths *p)
{
	point_protect_all(); /* in case the start fails */
	/* If the unit fails, a direct start either works or prints the cause. */
	if (autostart_start_unit(p))
		return EXIT_DONE;
	const enum exits x = client_start(p, false);

	if (!x)
		supervisor_start(p);
	return x && service_is_running(p) ? EXIT_DONE : x; /* another command was faster */
}

enum exits service_start_with(const struct paths *p, const struct mount_selection *selection)
{
	enum exits x = client_let_go(p);

	if (x)
		return x;
	if (service_is_running(p))
		delegate_start(p, DELEGATE_POKES);
	else
		x = start_daemon(p);
	if (x)
		return x;
	supervisor_wake(p);
	return mounting_restore(p, selection);
}

enum exits service_start(const struct paths *p)
{
	const enum exits x = service_start_with(
		p, &(struct mount_selection){.quiet = true, .spare_reserved = true});

	return x == EXIT_PARTLY ? EXIT_DONE : x;
}

enum exits service_mount(const struct paths *p, const struct mount_request *request)
{
	const struct mount_selection others = {
		.quiet = true, .spare_reserved = true, .except = request->name};
	char dir[PATHS_MAX] = "";
	enum exits x = client_let_go(p);

	if (!x && request->dir)
		x = client_absolute(request->dir, dir);
	if (x)
		return x;
	point_reserve(dir);
	if (!service_is_running(p))
		x = service_start_with(p, &others);
	if (!request->adopt && conf_folder_name_ok(request->name))
		stray_remind(request->name);
	return x && x != EXIT_PARTLY ? x : mounting_mount(p, request);
}

/* ---- restarting ---- */

/* Return true if the daemon's unit would start the peerfsd that belongs to this command. */
static bool is_unit_ours(const struct paths *p)
{
	char unit[SYSTEM_UNIT_MAX], file[PATHS_MAX], ours[PATHS_MAX];
	struct autostart_state state;

	if (system_unit_of(letgo_process(p), unit)) {
		if (!system_unit_file(unit,
				      file)) /* Without D-Bus, assume a single installation. */
			return true;
		unit_file_program(file, state.program);
	} else {
		autostart_query(p, &state);
	}
	if (!program_find("peerfsd", ours))
		return false;
	auto_free char *real = realpath(ours, NULL);
	auto_free char *units = realpath(state.program, NULL);

	return real && units && strcmp(real, units) == 0;
}

/* Only systemd can start a process in the unit, and it starts a supervisor with each daemon. */
static bool renew_unit(const struct paths *p)
{
	auto_lock lock = mount_state_lock(p);
	json_auto_t *status = client_status(p);

	if (!field_flag(status, "systemd"))
		return false;
	if (!is_unit_ours(p)) /* It might start an older daemon. */
		return false;
	return late_disk_renew(p, status) == EXIT_DONE;
}

void service_restart_companions(const struct paths *p)
{
	if (supervisor_restart(p))
		return;
	if (!renew_unit(p))
		return;
	for (int ms = 0; ms < RENEW_MS && !supervisor_is_in_unit(p); ms += RENEW_POLL_MS)
		(void)poll(NULL, 0, RENEW_POLL_MS);
	supervisor_wake(p);
}

/* ---- stopping ---- */

static int open_process(long process)
{
	return (int)syscall(SYS_pidfd_open, (pid_t)process, 0);
}

static bool is_peerfsd(long process)
{
	char path[64], name[16] = "";

	(void)snprintf(path, sizeof(path), "/proc/%ld/comm", process);
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd >= 0 && read(fd, name, sizeof(name) - 1) > 0 && strcmp(name, "peerfsd\n") == 0;
}

/* Stop a daemon whose socket is gone.  Earlier versions kept it in the runtime directory, which is
 * removed at logout. */
static enum exits stop_by_signal(const struct paths *p, enum service_busy busy)
{
	const long process = letgo_process(p);

	if (!process)
		return EXIT_DONE;
	auto_fd pidfd = open_process(process);

	if (busy == SERVICE_REFUSE || !is_peerfsd(process) ||
	    syscall(SYS_pidfd_send_signal, pidfd, SIGTERM, NULL, 0) < 0)
		return client_not_running(p);
	return client_wait_exit(pidfd, process);
}

static enum exits ask_to_stop(const struct paths *p, const json_t *status)
{
	const long process = (long)json_integer_value(json_object_get(status, "pid"));
	/* In another container, the daemon's number belongs to a different process. */
	auto_fd pidfd = is_peerfsd(process) ? open_process(process) : -1;
	struct ctl ctl;
	enum exits x = client_connect(p, false, &ctl);

	if (x)
		return x;
	x = client_ask(&ctl, "stop", NULL, -1, NULL);
	ctl_close(&ctl);
	for (int ms = 0; !x && pidfd < 0 && letgo_process(p) == process; ms += UNLOCK_POLL_MS) {
		if (ms >= UNLOCK_MS)
			return client_fail(EXIT_TIME, "the daemon is still stopping");
		(void)poll(NULL, 0, UNLOCK_POLL_MS); /* a wait for its lock has no time limit */
	}
	return x ? x : client_wait_exit(pidfd, process);
}

/* On a refusal, add the folders that were mounted to the object remount. */
static enum exits stop_locked(const struct paths *p, enum service_busy busy, json_t *remount)
{
	auto_lock lock = mount_state_lock(p);
	json_t *status = client_status(p), *folder;
	size_t i;

	if (!status)
		return stop_by_signal(p, busy);
	enum exits x = unmounting_all(status, busy == SERVICE_DETACH);

	if (x && busy == SERVICE_REFUSE) {
		json_array_foreach(json_object_get(status, "folders"), i, folder)
		{
			if (field_text(folder, "mount")[0])
				(void)json_object_set(remount, field_text(folder, "name"), folder);
		}
	} else {
		if (busy == SERVICE_DETACH)
			uploading_finish_before_stop();
		const enum exits stopped = ask_to_stop(p, status);

		x = stopped || !x ? stopped : EXIT_PARTLY;
	}
	json_decref(status);
	return x;
}

enum exits service_stop(const struct paths *p, enum service_busy busy)
{
	enum exits x = client_let_go(p);

	if (x)
		return x;
	json_auto_t *remount = json_object();

	x = stop_locked(p, busy, remount);
	if (json_object_size(remount))
		(void)mounting_restore(p,
				       &(struct mount_selection){.quiet = true, .only = remount});
	if (!x)
		unmounting_dead();
	if (!letgo_process(p))
		supervisor_stop(p);
	return x;
}
