// SPDX-License-Identifier: MIT
/*
 * check_ports.c - check the ports of the daemon
 *
 * Only another computer could tell whether a port is reachable, and an ordinary user cannot read
 * the firewall's rules.  So a firewall is only named as a possible cause while a member is absent
 * or a port is mapped.
 */
#include "cli/doctor/check_ports.h"
#include "cli/status/firewall.h"
#include "cli/status/wording.h"
#include "daemon/port.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/nets.h"
#include <arpa/inet.h>
#include <poll.h>

#define CONNECT_MS 500 /* the kernel answers on loopback, however busy the daemon is */

/* ---- the daemon is not listening ---- */

static void check_listen(struct check *c)
{
	const struct inputs *in = c->inputs;
	const char *listen = in->conf.listen, *colon = strrchr(listen, ':');
	const enum err e = port_try(&in->conf);
	char address[CONF_TEXT + 2];
	json_t *p;

	if (!e && !in->status) {
		check_ok(c, "the daemon's TCP port is available");
		return;
	}
	if (!e) {
		p = problem_add(c->problems, PROBLEM_PORT,
				"the daemon is not listening for connections");
		problem_fix(p, "Run", "peerfs daemon restart");
		return;
	}
	p = problem_add(c->problems, PROBLEM_PORT, "cannot listen on %s: %s", listen,
			port_error_text(e));
	if (strchr(listen, ',')) {
		problem_fix(p, "To change the list", "peerfs config set device.listen LIST");
		return;
	}
	if (e == ERR_BUSY || e == ERR_PERM)
		(void)snprintf(address, sizeof(address), "%.*s:0", (int)(colon - listen), listen);
	else
		(void)snprintf(address, sizeof(address), "*%s", colon);
	problem_fix(p,
		    address[0] == '*' && e == ERR_UNREACHABLE ? "To use all addresses"
							      : "To use a free port",
		    "peerfs config set device.listen %s", output_quote(address));
	if (in->status)
		problem_fix(p, "Then run", "peerfs daemon restart");
}

/* ---- firewalls ---- */

static void offer_to_open(json_t *problem, const char *firewall, unsigned port)
{
	if (!firewall)
		problem_fix(problem, "To find the rule that blocks it, run as root",
			    "nft list ruleset");
	else
		problem_fix(problem, "To open the ports, run as root", "%s",
			    firewall_command(firewall, port));
}

/* Return true if a connection to the port on 127.0.0.1 is refused or dropped. */
static bool is_blocked(unsigned port)
{
	const union nets_addr to = {.four = {.sin_family = AF_INET,
					     .sin_port = htons((uint16_t)port),
					     .sin_addr.s_addr = htonl(INADDR_LOOPBACK)}};
	auto_fd fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct pollfd wait = {.fd = fd, .events = POLLOUT};

	if (fd < 0 || connect(fd, &to.any, sizeof(to.four)) == 0)
		return false;
	if (errno != EINPROGRESS)
		return errno != ENETUNREACH; /* loopback is down, which harms nobody */
	return poll(&wait, 1, CONNECT_MS) == 0 || (wait.revents & POLLERR);
}

static bool misses_a_member(const struct inputs *in)
{
	const json_t *folder, *member;
	size_t i, k;

	json_array_foreach(in->folders, i, folder)
	{
		json_array_foreach(json_object_get(folder, "other_members"), k, member)
		{
			if (!wording_is_reachable(member))
				return true;
		}
	}
	return false;
}

static void check_reach(struct check *c, unsigned port)
{
	const char *addresses = field_text(c->inputs->status, "addresses");
	const char *firewall = firewall_find(), *loopback = strstr(addresses, "127.0.0.1:");
	json_t *p;

	/* The list may be that of device.announce, which says nothing about this computer. */
	if (c->inputs->conf.announce[0])
		loopback = NULL;
	if (loopback && is_blocked(port)) {
		p = problem_add(c->problems, PROBLEM_PORT_BLOCKED,
				"TCP port %u is blocked, even for this computer", port);
		offer_to_open(p, firewall, port);
	} else if (!misses_a_member(c->inputs) && c->inputs->conf.port_mapping != CONF_YES) {
		return;
	} else if (bytes_prefix(bytes_text(c->inputs->conf.listen), bytes_text("127.")) &&
		   !strchr(c->inputs->conf.listen, ',')) {
		p = problem_add(c->problems, PROBLEM_LOOPBACK,
				"other computers cannot connect to a loopback address");
		problem_fix(p, "To use all addresses",
			    "peerfs config set device.listen '*:%u' && peerfs daemon restart",
			    port);
	} else if (firewall) {
		p = problem_add(c->problems, PROBLEM_FIREWALL,
				"the firewall %s may keep absent computers from connecting",
				firewall);
		offer_to_open(p, firewall, port);
	}
}

static void check_discovery(struct check *c)
{
	const char *error = field_text(c->inputs->status, "discovery_error");

	if (!error[0])
		return;
	json_t *p = problem_add(c->problems, PROBLEM_DISCOVERY, "cannot use UDP port %u: %s",
				CONF_PORT, error);

	problem_explain(p, "Computers on the local network may not be found automatically.");
	problem_fix(p, "To see which program has the port, run as root", "ss -ulpn sport = :%u",
		    CONF_PORT);
	problem_fix(p, "When the port is free, run", "peerfs daemon restart");
}

void check_ports(struct check *c)
{
	const struct inputs *in = c->inputs;
	const unsigned port = (unsigned)field_number(in->status, "port");

	if (in->daemon_hangs || (in->conf_error[0] && !port))
		return;
	if (!port) {
		check_listen(c);
		return;
	}
	check_ok(c, "the daemon listens on TCP port %u", port);
	if (field_text(in->status, "listen_error")[0])
		problem_fix(problem_add(c->problems, PROBLEM_PORT, "cannot listen on all of %s: %s",
					in->conf.listen, field_text(in->status, "listen_error")),
			    "Correct device.listen, then run", "peerfs daemon restart");
	check_reach(c, port);
	check_discovery(c);
}
