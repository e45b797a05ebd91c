// SPDX-License-Identifier: MIT
/*
 * network_manager.c - follow whether NetworkManager calls the connection metered
 *
 * This reads its property "Metered" over the system bus, and again after each signal.  Signals are
 * not parsed, because any user can send one.  Every call waits for its reply, so between calls the
 * connection has nothing to write and no timeout, and the caller need only wait for input.
 *
 * Only the command uses this module: the daemon does not link libsystemd.
 */
#include "os/network_manager.h"
#include <stdlib.h>
#include <systemd/sd-bus.h>
#include <unistd.h>

#define SYSTEM_BUS_SOCKET "/run/dbus/system_bus_socket"
#define MANAGER "org.freedesktop.NetworkManager"
#define MANAGER_PATH "/org/freedesktop/NetworkManager"
#define PROPERTIES "org.freedesktop.DBus.Properties"

#define auto_message __attribute__((cleanup(sd_bus_message_unrefp)))

enum { NM_METERED_YES = 1, NM_METERED_GUESS_YES = 3 }; /* enum NMMetered of its D-Bus API */

bool network_manager_has_bus(void)
{
	return getenv("DBUS_SYSTEM_BUS_ADDRESS") || access(SYSTEM_BUS_SOCKET, F_OK) == 0;
}

bool network_manager_is_installed(void)
{
	return access("/etc/NetworkManager", F_OK) == 0;
}

/* Read the property.  sd_bus_get_property_trivial() would start a stopped NetworkManager. */
static enum network_manager_state ask(sd_bus *bus)
{
	auto_message sd_bus_message *call = NULL;
	auto_message sd_bus_message *reply = NULL;
	uint32_t metered;

	if (sd_bus_message_new_method_call(bus, &call, MANAGER, MANAGER_PATH, PROPERTIES, "Get") <
	    0)
		return NETWORK_MANAGER_ABSENT;
	if (sd_bus_message_append(call, "ss", MANAGER, "Metered") < 0)
		return NETWORK_MANAGER_ABSENT;
	if (sd_bus_message_set_auto_start(call, false) < 0)
		return NETWORK_MANAGER_ABSENT;
	if (sd_bus_call(bus, call, UINT64_MAX, NULL, &reply) < 0)
		return NETWORK_MANAGER_ABSENT;
	if (sd_bus_message_read(reply, "v", "u", &metered) < 0)
		return NETWORK_MANAGER_ABSENT;
	if (metered == NM_METERED_YES || metered == NM_METERED_GUESS_YES)
		return NETWORK_MANAGER_METERED;
	return NETWORK_MANAGER_UNMETERED;
}

static int on_signal(sd_bus_message *signal, void *manager, sd_bus_error *error)
{
	struct network_manager *m = manager;

	(void)signal;
	(void)error;
	m->state = ask(m->bus);
	return 0;
}

/* Subscribe to the changes of NetworkManager's properties, and to its start and end. */
static enum err subscribe(struct network_manager *m)
{
	static const char owner[] = "type='signal',sender='org.freedesktop.DBus',"
				    "member='NameOwnerChanged',arg0='" MANAGER "'";

	if (sd_bus_match_signal(m->bus, NULL, MANAGER, MANAGER_PATH, PROPERTIES, NULL, on_signal,
				m) < 0)
		return fail(ERR_CLOSED);
	if (sd_bus_add_match(m->bus, NULL, owner, on_signal, m) < 0)
		return fail(ERR_CLOSED);
	return ERR_OK;
}

enum err network_manager_receive(struct network_manager *m)
{
	for (;;) {
		const int progress = sd_bus_process(m->bus, NULL);

		if (progress < 0)
			return fail(ERR_CLOSED);
		if (progress == 0)
			return ERR_OK;
	}
}

enum err network_manager_open(struct network_manager *ret)
{
	*ret = (struct network_manager){.fd = -1};
	if (sd_bus_open_system(&ret->bus) < 0)
		return fail(ERR_CLOSED);
	const enum err e = subscribe(ret);

	if (e)
		return e;
	ret->fd = sd_bus_get_fd(ret->bus);
	ret->state = ask(ret->bus);
	return network_manager_receive(ret); /* Signals may have been queued during the calls. */
}

void network_manager_close(struct network_manager *m)
{
	m->bus = sd_bus_close_unref(m->bus);
}
