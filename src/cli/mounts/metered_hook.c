// SPDX-License-Identifier: MIT
/*
 * metered_hook.c - the process that tells the daemon whether the connection is metered
 *
 * The confined daemon may not use the system bus.  This process sleeps until NetworkManager sends a
 * signal.  It stays connected to the daemon, whose knowledge ends with that connection, and follows
 * it across a restart, but not into a systemd unit (cli/client/delegate.h).
 */
#include "cli/mounts/metered_hook.h"
#include "cli/client/client.h"
#include "cli/client/delegate.h"
#include "cli/term/output.h"
#include "os/network_manager.h"
#include <poll.h>

#define START_TRIES 100 /* "peerfs daemon run" starts this process before the daemon */
#define START_PAUSE_MS 50

enum outcome { DAEMON_GONE, DAEMON_REFUSES, BUS_GONE, REPLACED };

/* Returns ERR_REFUSED if the daemon has another reporter. */
static enum err tell_daemon(struct ctl *daemon, bool is_metered)
{
	json_auto_t *answer = NULL;

	if (ctl_ask(daemon, "metered", json_pack("{s:b}", "metered", is_metered), -1, &answer))
		return ERR_CLOSED;
	return json_object_get(answer, "error") ? ERR_REFUSED : ERR_OK;
}

static enum outcome follow(struct network_manager *m, struct ctl *daemon)
{
	struct pollfd events[] = {{.fd = daemon->fd, .events = POLLIN},
				  {.fd = m->fd, .events = POLLIN}};

	for (;;) {
		const enum network_manager_state told = m->state;
		const enum err e = tell_daemon(daemon, told == NETWORK_MANAGER_METERED);

		if (e)
			return e == ERR_REFUSED ? DAEMON_REFUSES : DAEMON_GONE;
		while (m->state == told) {
			if (poll(events, ARRAY_LEN(events), -1) <= 0)
				continue;
			if (events[0].revents)
				return DAEMON_GONE;
			if (network_manager_receive(m))
				return BUS_GONE;
		}
	}
}

static bool await_daemon(const struct paths *p, struct ctl *ret)
{
	for (unsigned tries = 0; tries < START_TRIES; tries++) {
		if (!ctl_connect(p->socket, ret))
			return true;
		(void)poll(NULL, 0, START_PAUSE_MS);
	}
	return false;
}

enum exits metered_hook_run(const struct paths *p)
{
	__attribute__((cleanup(network_manager_close))) struct network_manager manager = {0};
	enum outcome outcome;
	struct ctl daemon;

	delegate_note_daemon(p);
	if (network_manager_open(&manager))
		return EXIT_DONE;
	if (manager.state == NETWORK_MANAGER_ABSENT && !network_manager_is_installed())
		return EXIT_DONE;
	if (!await_daemon(p, &daemon))
		return EXIT_DONE;
	do {
		outcome = delegate_is_replaced(p) ? REPLACED : follow(&manager, &daemon);
		ctl_close(&daemon);
	} while (outcome == DAEMON_GONE && !client_connect_soon(p, &daemon));
	if (outcome == BUS_GONE)
		output_warn("cannot detect metered connections any more: the system bus has closed "
			    "the connection. Run: peerfs daemon restart");
	return EXIT_DONE;
}
