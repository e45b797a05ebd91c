// SPDX-License-Identifier: MIT
/* firewall.c - see firewall.h */
#include "cli/status/firewall.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>

const char *firewall_find(void)
{
	auto_free char *text = NULL;
	size_t len;

	if (!fdio_slurp(AT_FDCWD, "/etc/ufw/ufw.conf", 65536, &text, &len) &&
	    (strstr(text, "ENABLED=yes") == text || strstr(text, "\nENABLED=yes")))
		return "ufw";
	return access("/run/firewalld", F_OK) == 0 ? "firewalld" : NULL;
}

const char *firewall_command(const char *firewall, unsigned port)
{
	static char command[160];

	(void)snprintf(
		command, sizeof(command),
		strcmp(firewall, "ufw") == 0
			? "ufw allow %u/tcp && ufw allow %d,%d/udp"
			: "firewall-cmd --permanent --add-port=%u/tcp --add-port=%d-%d/udp && "
			  "firewall-cmd --reload",
		port ? port : CONF_PORT, CONF_PORT, PAIR_PORT);
	return command;
}

void firewall_warn(void)
{
	const char *firewall = firewall_find();
	json_auto_t *status = NULL;

	if (!firewall || client_once(false, "status", json_pack("{s:b}", "quick", true), &status))
		return;
	/* Loopback comes last in the list, unless the daemon serves only this computer. */
	if (strncmp(field_text(status, "addresses"), "127.", 4) != 0)
		output_warn("the firewall %s is active on this computer. If its ports are not open "
			    "yet, run as root: %s",
			    firewall,
			    firewall_command(firewall, (unsigned)field_number(status, "port")));
}

void firewall_warn_about_port(unsigned port)
{
	const char *firewall = firewall_find();
	const bool is_ufw = firewall && strcmp(firewall, "ufw") == 0;

	if (firewall)
		output_warn("the firewall %s is active on this computer. If the port is not open "
			    "yet, run as root: %s%u/tcp%s",
			    firewall,
			    is_ufw ? "ufw allow " : "firewall-cmd --permanent --add-port=", port,
			    is_ufw ? "" : " && firewall-cmd --reload");
}
