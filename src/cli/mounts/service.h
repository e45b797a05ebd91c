/* SPDX-License-Identifier: MIT */
/*
 * service.h - start and stop the daemon together with its mounts
 *
 * These functions also work when systemd runs the daemon.  They print their errors.
 */
#ifndef SERVICE_H
#define SERVICE_H

#include "cli/mounts/mounting.h"

/* Return true if the daemon is running. */
bool service_is_running(const struct paths *p);

/*
 * Start the daemon unless it is running, and mount every folder that the user did not unmount.
 * Prints nothing on standard output.  A folder that cannot be mounted is reported, but the result
 * is about the daemon alone.
 */
enum exits service_start(const struct paths *p);

/* Start the daemon unless it is running, and mount the selected folders.  Returns EXIT_PARTLY if
 * the daemon runs but a folder could not be mounted. */
enum exits service_start_with(const struct paths *p, const struct mount_selection *selection);

/* Mount one folder.  If that starts the daemon, the other folders are mounted too. */
enum exits service_mount(const struct paths *p, const struct mount_request *request);

/* After the daemon has become the installed program, replace its supervisor and companions. */
void service_restart_companions(const struct paths *p);

enum service_busy {
	SERVICE_DETACH, /* name a busy mount and detach it lazily; give uploads time to finish */
	SERVICE_REFUSE, /* fail, and leave the daemon running and its folders mounted */
};

/* Unmount all folders, stop the daemon and wait for it to exit.  The folders are mounted again at
 * the next start.  It is not an error if the daemon is not running. */
enum exits service_stop(const struct paths *p, enum service_busy busy);

#endif
