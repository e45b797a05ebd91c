// SPDX-License-Identifier: MIT
/* cmd_daemon.c - the commands that start and stop the daemon */
#include "cli/client/client.h"
#include "cli/client/unlock.h"
#include "cli/companions/supervisor.h"
#include "cli/families.h"
#include "cli/members/join/offer_keeper.h"
#include "cli/members/join/unattended.h"
#include "cli/members/share/guest_retire.h"
#include "cli/mounts/account.h"
#include "cli/mounts/autostart.h"
#include "cli/mounts/hooks.h"
#include "cli/mounts/restart.h"
#include "cli/mounts/service.h"
#include "cli/mounts/unmounting.h"
#include "cli/status/show_dropped.h"
#include "cli/term/output.h"
#include "mount/letgo.h"
#include "os/field.h"
#include <stdlib.h>
#include <unistd.h>

/* A folder that cannot be mounted does not fail the start: scripts go on to mount it elsewhere. */
static enum exits start_and_mount(const struct paths *p)
{
	const enum exits x = service_start_with(p, &(struct mount_selection){0});

	return x == EXIT_PARTLY ? EXIT_DONE : x;
}

static enum exits run_start(const struct call *call)
{
	struct paths p;
	const enum exits x = client_paths(&p);

	(void)call;
	if (x)
		return x;
	if (letgo_process(&p))
		output_say("the daemon is already running");
	return start_and_mount(&p);
}

/* Return the exit code of a stop or restart.  before is the status of the daemon that has ended. */
static enum exits check_dropped(enum exits x, const json_t *before)
{
	const enum exits dropped = show_dropped_since(before);

	return x ? x : dropped;
}

static enum exits run_stop(const struct call *call)
{
	struct paths p;
	enum exits x = client_paths(&p);

	(void)call;
	if (!x)
		x = client_let_go(&p);
	if (x)
		return x;
	if (letgo_process(&p) || service_is_running(&p)) {
		json_auto_t *before = client_status(&p);

		return check_dropped(service_stop(&p, SERVICE_DETACH), before);
	}
	unmounting_dead();
	return client_fail(EXIT_NO_DAEMON, "the daemon is not running");
}

static enum exits run_restart(const struct call *call)
{
	struct paths p;
	const enum exits x = client_paths(&p);

	(void)call;
	if (x)
		return x;
	json_auto_t *before = client_status(&p);

	return check_dropped(restart_daemon(&p), before);
}

static void show_daemon(const json_t *status)
{
	static const char *const keys[] = {"pid", "version", "port", "systemd", "unopened"};
	json_t *folders = json_array(), *folder;
	size_t i;

	for (i = 0; i < ARRAY_LEN(keys); i++)
		output_set(keys[i], json_incref(json_object_get(status, keys[i])));
	output_say("the daemon is running%s: process %lld, version %s, port %lld",
		   field_flag(status, "systemd") ? " under systemd" : "",
		   (long long)json_integer_value(json_object_get(status, "pid")),
		   field_text(status, "version"),
		   (long long)json_integer_value(json_object_get(status, "port")));
	if (client_is_other_version(status))
		output_say("it is another version than this command. Run: peerfs daemon restart");
	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const char *name = field_text(folder, "name"), *dir = field_text(folder, "mount");

		output_say("\"%s\" is %s%s", name, dir[0] ? "mounted on " : "not mounted", dir);
		(void)json_array_append_new(folders,
					    json_pack("{s:s, s:s}", "name", name, "mount", dir));
	}
	output_set("folders", folders);
	json_array_foreach(json_object_get(status, "unopened"), i, folder)
	{
		output_say("%s", field_text(folder, "text"));
	}
}

static enum exits run_status(const struct call *call)
{
	struct paths p;
	const enum exits x = client_paths(&p);

	(void)call;
	if (x)
		return x;
	json_auto_t *status = client_status(&p);
	const bool running = status != NULL;
	const bool systemd = field_flag(status, "systemd");

	output_set("running", json_boolean(running));
	output_set_text("socket", p.socket);
	if (running)
		show_daemon(status);
	autostart_show(&p);
	if (!systemd)
		output_say("log: %s/daemon.log", p.data);
	return running ? EXIT_DONE : client_not_running(&p);
}

static enum exits run_foreground(const struct call *call)
{
	struct paths p;
	const enum exits x = client_paths(&p);

	(void)call;
	if (x)
		return x;
	if (!letgo_process(&p)) /* or the new daemon will fail */
		supervisor_start(&p);
	client_watch_metering(&p);
	return client_become();
}

static hook *find_hook(const char *event)
{
	/* These are in higher layers than the others. */
	if (strcmp(event, "offers") == 0)
		return offer_keeper_hook;
	if (strcmp(event, "guests") == 0)
		return guest_retire_hook;
	return hooks_find(event);
}

static enum exits run_hook(const struct call *call)
{
	const char *user = command_value(call, "user");
	hook *run = find_hook(call->args[0]);
	struct paths p;

	if (!run)
		return command_misuse(call->command, "unknown event \"%s\"", call->args[0]);
	enum exits x = user ? account_become_named(user) : EXIT_DONE;

	if (!x)
		x = client_paths(&p);
	return x ? x : run(&p);
}

static enum exits run_autostart(const struct call *call)
{
	const char *choice = command_arg(call, 0);
	struct paths p;

	if (choice && strcmp(choice, "on") != 0 && strcmp(choice, "off") != 0)
		return command_misuse(call->command, "expected on or off, not \"%s\"", choice);
	const enum exits x = client_paths(&p);

	if (x)
		return x;
	if (choice)
		return strcmp(choice, "on") == 0 ? autostart_enable(&p) : autostart_disable(&p);
	autostart_show(&p);
	return EXIT_DONE;
}

static enum exits run_unlock(const struct call *call)
{
	struct paths p;
	enum exits x = unlock();

	(void)call;
	if (!x)
		x = client_paths(&p);
	return x ? x : start_and_mount(&p);
}

static enum exits run_lock(const struct call *call)
{
	struct paths p;
	enum exits x = unlock_end();

	(void)call;
	if (!x)
		x = client_paths(&p);
	return x ? x : service_stop(&p, SERVICE_DETACH);
}

static const struct command_option hook_options[] = {
	{"user", "NAME", "Act as this user (for the system unit)"},
	{0},
};

static const struct command_option serve_options[] = {
	{"file", "FILE", "Join the folder of the invitation in FILE, and keep a full copy"},
	{"at", "HOST[:PORT]", "The address of the inviting computer or of a helper"},
	{"keep-offers", NULL,
	 "Also keep the new folders of your own computers. The inviting computer is one."},
	{"check", NULL, "Only check that the daemon has folders, and that none has an error"},
	{0},
};

const struct command cmd_daemon_commands[] = {
	{
		.name = "autostart",
		.arguments = "[on|off]",
		.summary = "Start peerfs and mount the folders at every login",
		.details = "Sets up the systemd user unit peerfs.service. A daemon that is already "
			   "running is taken over without unmounting. Without an argument, shows "
			   "whether autostart is on.",
		.example = "peerfs autostart on",
		.run = run_autostart,
	},
	{
		.name = "serve",
		.arguments = "[DIR]",
		.summary = "Run an always-on member, as in a container",
		.details = "Runs in the foreground until it is stopped. If this computer can "
			   "mount, new folders are mounted in DIR.",
		.example = "peerfs serve --file invitation.txt",
		.options = serve_options,
		.run = unattended_run,
	},
	{
		.name = "daemon start",
		.summary = "Start the daemon and mount the folders",
		.details = "Mounts every folder that was mounted before, except those that were "
			   "unmounted with \"peerfs umount\".",
		.example = "peerfs daemon start",
		.run = run_start,
	},
	{
		.name = "daemon stop",
		.summary = "Unmount the folders and stop the daemon",
		.details = "A busy mount is named and detached lazily. The folders are mounted "
			   "again at the next start. Uploads to a full copy or a helper get up to "
			   "20 seconds.",
		.example = "peerfs daemon stop",
		.accepts_old_daemon = true,
		.run = run_stop,
	},
	{
		.name = "daemon restart",
		.summary = "Replace the daemon without unmounting",
		.example = "peerfs daemon restart",
		.accepts_old_daemon = true,
		.run = run_restart,
	},
	{
		.name = "daemon status",
		.summary = "Show whether the daemon is running",
		.details = "Exits with 5 if it is not.",
		.example = "peerfs daemon status",
		.accepts_old_daemon = true,
		.run = run_status,
	},
	{
		.name = "daemon run",
		.summary = "Run the daemon in the foreground",
		.details =
			"This mounts nothing. Run \"peerfs mount --all\" when the daemon is ready.",
		.example = "peerfs daemon run",
		.run = run_foreground,
	},
	{
		.name = "daemon hook",
		.arguments = "started|stopping|stopped|disks|companions",
		.summary = "Do the work that the confined daemon cannot do",
		.details = "The daemon cannot mount or run programs, so its units run this "
			   "command. See "
			   "peerfsd(8).",
		.example = "peerfs daemon hook started",
		.options = hook_options,
		.accepts_old_daemon = true,
		.run = run_hook,
	},
	{
		.name = "unlock",
		.summary = "Enter the passphrase, start the daemon and mount",
		.example = "peerfs unlock",
		.run = run_unlock,
	},
	{
		.name = "lock",
		.summary = "Unmount, stop the daemon and forget the passphrase",
		.example = "peerfs lock",
		.run = run_lock,
	},
	{0},
};
