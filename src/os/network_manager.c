// SPDX-License-Identifier: MIT
/*
 * network_manager.c - follow whether NetworkManager calls the connection metered
 *
 * This reads its property "Metered" over the system bus, and again after each signal.  Signals are
 * not parsed, because any user can send one.  Every call waits for its reply, so between calls the
 * connection has nothing to write and no timeout, and the caller need only wait for input.
 *
 * Only one process needs libsystemd, so it is loaded here, and no program is linked with it.
 */
#include "os/network_manager.h"
#include <dlfcn.h>
#include <stdlib.h>
#include <systemd/sd-bus.h>
#include <unistd.h>

#define SYSTEM_BUS_SOCKET "/run/dbus/system_bus_socket"
#define MANAGER "org.freedesktop.NetworkManager"
#define MANAGER_PATH "/org/freedesktop/NetworkManager"
#define PROPERTIES "org.freedesktop.DBus.Properties"

#define auto_message __attribute__((cleanup(unref_message)))

enum { NM_METERED_YES = 1, NM_METERED_GUESS_YES = 3 }; /* enum NMMetered of its D-Bus API */

/* clang-format off */
#define FUNCTIONS(X) \
	X(add_match) X(call) X(close_unref) X(get_fd) X(match_signal) X(message_append) \
	X(message_new_method_call) X(message_read) X(message_set_auto_start) X(message_unref) \
	X(open_system) X(process)
/* clang-format on */
#define MEMBER(name) typeof(sd_bus_##name) *(name);
#define LOOK_UP(name) is_complete &= (sd.name = dlsym(library, "sd_bus_" #name)) != nullptr;

/* The functions sd_bus_*(), once load_library() has succeeded. */
static struct {
	FUNCTIONS(MEMBER)
} sd;

static bool load_library(void)
{
	void *library = dlopen("libsystemd.so.0", RTLD_NOW);
	bool is_complete = true;

	if (!library)
		return false;
	FUNCTIONS(LOOK_UP)
	return is_complete;
}

static void unref_message(sd_bus_message **message)
{
	(void)sd.message_unref(*message);
}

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

	if (sd.message_new_method_call(bus, &call, MANAGER, MANAGER_PATH, PROPERTIES, "Get") < 0)
		return NETWORK_MANAGER_ABSENT;
	if (sd.message_append(call, "ss", MANAGER, "Metered") < 0)
		return NETWORK_MANAGER_ABSENT;
	if (sd.message_set_auto_start(call, false) < 0)
		return NETWORK_MANAGER_ABSENT;
	if (sd.call(bus, call, UINT64_MAX, NULL, &reply) < 0)
		return NETWORK_MANAGER_ABSENT;
	if (sd.message_read(reply, "v", "u", &metered) < 0)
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

	if (sd.match_signal(m->bus, NULL, MANAGER, MANAGER_PATH, PROPERTIES, NULL, on_signal, m) <
	    0)
		return fail(ERR_CLOSED);
	if (sd.add_match(m->bus, NULL, owner, on_signal, m) < 0)
		return fail(ERR_CLOSED);
	return ERR_OK;
}

enum err network_manager_receive(struct network_manager *m)
{
	for (;;) {
		const int progress = sd.process(m->bus, NULL);

		if (progress < 0)
			return fail(ERR_CLOSED);
		if (progress == 0)
			return ERR_OK;
	}
}

enum err network_manager_open(struct network_manager *ret)
{
	*ret = (struct network_manager){.fd = -1};
	if (!load_library())
		return fail(ERR_NOENT);
	if (sd.open_system(&ret->bus) < 0)
		return fail(ERR_CLOSED);
	const enum err e = subscribe(ret);

	if (e)
		return e;
	ret->fd = sd.get_fd(ret->bus);
	ret->state = ask(ret->bus);
	return network_manager_receive(ret); /* Signals may have been queued during the calls. */
}

void network_manager_close(struct network_manager *m)
{
	if (m->bus)
		m->bus = sd.close_unref(m->bus);
}
