// SPDX-License-Identifier: MIT
/* cmd_daemon.c - the commands that start and stop the daemon */
#include "cli/families.h"
#include "cli/output.h"
#include "prog/client.h"
#include "prog/unlock.h"

static enum exits run_start(const struct call *call)
{
	struct paths p;
	struct ctl c;
	const enum exits x = client_paths(&p);

	(void)call;
	if (x)
		return x;
	if (client_connect_soon(&p, &c))
		return client_start(&p);
	ctl_close(&c);
	client_poke_all(&p);
	output_say("the daemon is running already");
	return EXIT_DONE;
}

static enum exits run_stop(const struct call *call)
{
	struct paths p;
	const enum exits x = client_paths(&p);

	(void)call;
	return x ? x : client_stop(&p);
}

static enum exits run_restart(const struct call *call)
{
	struct paths p;
	const enum exits x = client_paths(&p);

	(void)call;
	return x ? x : client_restart(&p);
}

static enum exits run_foreground(const struct call *call)
{
	(void)call;
	return client_become();
}

static enum exits run_unlock(const struct call *call)
{
	(void)call;
	return unlock();
}

static enum exits run_lock(const struct call *call)
{
	(void)call;
	return unlock_end();
}

const struct command cmd_daemon_commands[] = {
	{
		.name = "daemon start",
		.summary = "Start the daemon",
		.example = "peerfs daemon start",
		.run = run_start,
	},
	{
		.name = "daemon stop",
		.summary = "Stop the daemon",
		.example = "peerfs daemon stop",
		.run = run_stop,
	},
	{
		.name = "daemon restart",
		.summary = "Replace the daemon without unmounting",
		.example = "peerfs daemon restart",
		.run = run_restart,
	},
	{
		.name = "daemon run",
		.summary = "Run the daemon in the foreground",
		.example = "peerfs daemon run",
		.run = run_foreground,
	},
	{
		.name = "unlock",
		.summary = "Enter the passphrase",
		.example = "peerfs unlock",
		.run = run_unlock,
	},
	{
		.name = "lock",
		.summary = "Stop the daemon and forget the passphrase",
		.example = "peerfs lock",
		.run = run_lock,
	},
	{0},
};
