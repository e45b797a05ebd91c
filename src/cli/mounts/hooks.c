// SPDX-License-Identifier: MIT
/* hooks.c - the work that the confined daemon cannot do, at the events of its life */
#include "cli/mounts/hooks.h"
#include "cli/bucket/bucket_unset.h"
#include "cli/client/client.h"
#include "cli/client/mount_state.h"
#include "cli/client/uploading.h"
#include "cli/companions/supervisor.h"
#include "cli/mounts/late_disk.h"
#include "cli/mounts/metered_hook.h"
#include "cli/mounts/mounting.h"
#include "cli/mounts/unmounting.h"
#include "exchange/exchange_place.h"
#include "exchange/exchange_process.h"
#include "os/companion.h"
#include <sys/socket.h>

/* ExecStartPost=.  Mounts that outlived the previous daemon need a new peerfs-poke. */
static enum exits on_started(const struct paths *p)
{
	client_watch_metering(p);
	client_poke_all(p);
	supervisor_start(p);
	return mounting_restore(p, &(struct mount_selection){0});
}

/* ExecStop=.  It also runs after the daemon has exited by itself.  MAINPID is unset then, and the
 * mounts may belong to a daemon that has taken over. */
static enum exits on_stopping(const struct paths *p)
{
	if (!getenv("MAINPID"))
		return EXIT_DONE;
	auto_lock lock = mount_state_lock(p);
	json_auto_t *status = client_status(p);
	const enum exits x = unmounting_all(status, true);

	uploading_finish_before_stop();
	return x;
}

/* ExecStopPost=.  After a failure systemd holds the mounts for the next daemon, and even looking at
 * one would block. */
static enum exits on_stopped(const struct paths *p)
{
	const char *result = getenv("SERVICE_RESULT");

	(void)p;
	if (result && strcmp(result, "success") == 0)
		unmounting_dead();
	return EXIT_DONE;
}

static void mount_ready(const struct paths *p, const json_t *folders)
{
	(void)mounting_restore(p, &(struct mount_selection){.only = folders});
}

static enum exits on_disks(const struct paths *p)
{
	late_disk_wait(p, mount_ready);
	return EXIT_DONE;
}

static enum exits on_companions(const struct paths *p)
{
	supervisor_run(p, bucket_unset_continue);
	return EXIT_DONE;
}

static enum exits on_exchange(const struct paths *p)
{
	const struct companion_place place = {EXCHANGE_NAME, exchange_place_process_directory(p),
					      EXCHANGE_SOCKET, SOCK_STREAM};
	struct exchange_daemon daemon = {};
	char why[COMPANION_WHY];
	int lock, listener;

	closefrom(STDERR_FILENO + 1);
	(void)!paths_make(place.dir);
	const enum err e = companion_listen(&place, &lock, &listener, why);

	if (e == ERR_BUSY) /* Another process is running. */
		return EXIT_DONE;
	if (e)
		return client_fail(EXIT_FAILED, "cannot start " EXCHANGE_NAME ": %s", why);
	(void)dup2(STDIN_FILENO, STDOUT_FILENO); /* This tells the supervisor that it listens. */
	if (client_connect_soon(p, &daemon.first) || ctl_connect(p->socket, &daemon.second))
		return EXIT_NO_DAEMON;
	exchange_process_run(p, listener, daemon);
	return EXIT_DONE;
}

hook *hooks_find(const char *event)
{
	static const struct {
		const char *event;
		hook *run;
	} hooks[] = {{"started", on_started},       {"stopping", on_stopping},
		     {"stopped", on_stopped},       {"disks", on_disks},
		     {"metered", metered_hook_run}, {"companions", on_companions},
		     {"exchange", on_exchange}};

	for (size_t i = 0; i < ARRAY_LEN(hooks); i++)
		if (strcmp(hooks[i].event, event) == 0)
			return hooks[i].run;
	return NULL;
}
