// SPDX-License-Identifier: MIT
/* daemon_methods.c - the control methods that reconfigure, stop or replace the daemon */
#include "daemon/rpc/dht_status.h"
#include "daemon/rpc/method.h"
#include "folder/loop/loop_reach.h"

static enum exits on_reload(struct asked *a)
{
	return folders_reload(a->d, &a->say);
}

/* The configuration has other addresses to look for members at. */
static enum exits on_look(struct asked *a)
{
	char addrs[CONF_TEXT];
	enum err e = conf_get(a->d->paths.config, "device.peers", addrs, sizeof(addrs), a->say.text,
			      sizeof(a->say.text));

	if (e)
		return EXIT_USAGE;
	e = loop_try_also(a->d->loop, addrs);
	(void)snprintf(a->say.text, sizeof(a->say.text), "%s", err_text(e));
	return e ? exits_of(e) : EXIT_DONE;
}

static enum exits on_dht(struct asked *a)
{
	const uint32_t test = field_flag(a->parameters, "test") ? loop_reach_test(a->d->loop) : 0;

	a->result = json_pack("{s:I, s:o}", "started", (json_int_t)test, "dht",
			      dht_status_of_device(a->d->loop));
	return EXIT_DONE;
}

static enum exits on_stop(struct asked *a)
{
	a->d->stop(a->d->stop_arg);
	return EXIT_DONE;
}

static enum exits on_restart(struct asked *a)
{
	const char *program = method_text(a, "program");

	if (!program)
		return method_lacks(a, "program");
	return a->d->restart(a->d->stop_arg, program, method_take_fd(a), &a->say);
}

/* A new daemon asks for the folders and mounts of this one. */
static enum exits on_yield(struct asked *a)
{
	if (manager_is_there() && field_flag(a->parameters, "systemd"))
		return folders_failed(&a->say, EXIT_REFUSED,
				      "another systemd unit already runs this computer's daemon");
	return a->d->yield(a->d->stop_arg, method_take_fd(a), &a->say);
}

/* The service manager is to start a new daemon, which gets the folders and mounts. */
static enum exits on_renew(struct asked *a)
{
	if (manager_is_there())
		return a->d->yield(a->d->stop_arg, -1, &a->say);
	return folders_failed(&a->say, EXIT_REFUSED, "systemd does not run this daemon");
}

const struct method daemon_methods[] = {
	{"reload", AT_ONCE, on_reload, MAY_DESTROY},
	{"look", AT_ONCE, on_look, KEEPS_DATA},
	{"dht", AT_ONCE, on_dht, KEEPS_DATA},
	{"stop", AT_ONCE, on_stop, KEEPS_DATA},
	{"restart", WITH_FD | AT_ONCE, on_restart, KEEPS_DATA},
	{"yield", WITH_FD | AT_ONCE, on_yield, KEEPS_DATA},
	{"renew", AT_ONCE, on_renew, KEEPS_DATA},
	{0},
};
