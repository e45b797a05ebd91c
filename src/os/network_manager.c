// SPDX-License-Identifier: MIT
/*
 * network_manager.c - follow whether NetworkManager calls the connection metered
 *
 * This reads its property "Metered" over the system bus, and again after each signal.  Signals are
 * discarded unparsed, because any user can send one.  The bus passes on only those replies that
 * come from the destination of a call.
 *
 * I1  At most one question is unanswered, so the latest reply is the newest state.
 */
#include "os/network_manager.h"
#include "base/cleanup.h"
#include "base/ids.h"
#include "codec/dbus.h"
#include "os/fdio.h"
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define BUS "org.freedesktop.DBus"
#define BUS_PATH "/org/freedesktop/DBus"
#define MANAGER "org.freedesktop.NetworkManager"
#define MANAGER_PATH "/org/freedesktop/NetworkManager"
#define PROPERTIES "org.freedesktop.DBus.Properties"
#define ADDRESS_PREFIX "unix:path="
#define REPLY_BYTES_MAX 2048
#define ANSWER_LINE_MAX 128
#define STALL_SECONDS 30 /* within a message, or before the bus admits us */

enum { NM_METERED_YES = 1, NM_METERED_GUESS_YES = 3 }; /* enum NMMetered of its D-Bus API */

/* Returns false if DBUS_SYSTEM_BUS_ADDRESS does not begin with the path of a socket. */
static bool find_bus(struct sockaddr_un *ret)
{
	const char *address = getenv("DBUS_SYSTEM_BUS_ADDRESS");

	if (!address)
		address = ADDRESS_PREFIX "/run/dbus/system_bus_socket";
	if (strncmp(address, ADDRESS_PREFIX, strlen(ADDRESS_PREFIX)) != 0)
		return false;
	const char *path = address + strlen(ADDRESS_PREFIX);
	const size_t len = strcspn(path, ",;");

	*ret = (struct sockaddr_un){.sun_family = AF_UNIX};
	if (len >= sizeof(ret->sun_path))
		return false;
	memcpy(ret->sun_path, path, len);
	return true;
}

bool network_manager_has_bus(void)
{
	struct sockaddr_un bus;

	return find_bus(&bus) && access(bus.sun_path, F_OK) == 0;
}

bool network_manager_is_installed(void)
{
	return access("/etc/NetworkManager", F_OK) == 0;
}

static enum err send_all(int fd, const struct wr *w)
{
	if (w->bad)
		return fail(ERR_NOMEM);
	return send(fd, w->at, w->len, MSG_NOSIGNAL) == (ssize_t)w->len ? ERR_OK : fail(ERR_CLOSED);
}

static enum err receive_all(int fd, uint8_t *to, size_t len)
{
	while (len > 0) {
		const ssize_t got = read(fd, to, len);

		if (got < 0 && errno == EINTR) /* With a timeout, a suspend causes that too. */
			continue;
		if (got <= 0)
			return fail(ERR_CLOSED);
		to += got;
		len -= (size_t)got;
	}
	return ERR_OK;
}

/* See "Authentication Protocol" in the D-Bus Specification. */
static enum err authenticate(int fd)
{
	char user[16], hex[2 * sizeof(user) + 1];
	uint8_t line[ANSWER_LINE_MAX];
	auto_wr request = {0};
	size_t len = 0;

	(void)snprintf(user, sizeof(user), "%u", (unsigned)geteuid());
	ids_hex(bytes_text(user), hex);
	wr_u8(&request, 0);
	wr_bytes(&request, bytes_text("AUTH EXTERNAL "));
	wr_bytes(&request, bytes_text(hex));
	wr_bytes(&request, bytes_text("\r\n"));
	const enum err e = send_all(fd, &request);

	if (e)
		return e;
	do {
		if (len == sizeof(line) || receive_all(fd, &line[len++], 1))
			return fail(ERR_REFUSED);
	} while (line[len - 1] != '\n');
	return bytes_prefix((struct bytes){line, len}, bytes_text("OK ")) ? ERR_OK
									  : fail(ERR_REFUSED);
}

/* Subscribe to the changes of NetworkManager's properties, and to its start and end. */
static enum err subscribe(struct network_manager *m)
{
	static const char changes[] = "type='signal',sender='" MANAGER "',path='" MANAGER_PATH
				      "',interface='" PROPERTIES "'";
	static const char owner[] =
		"type='signal',sender='" BUS "',member='NameOwnerChanged',arg0='" MANAGER "'";
	static const struct dbus_call calls[] = {
		{BUS, BUS_PATH, BUS, "Hello", {NULL}},
		{BUS, BUS_PATH, BUS, "AddMatch", {changes}},
		{BUS, BUS_PATH, BUS, "AddMatch", {owner}},
	};
	auto_wr w = {0};

	wr_bytes(&w, bytes_text("BEGIN\r\n"));
	for (size_t k = 0; k < ARRAY_LEN(calls); k++)
		dbus_encode_call(&w, &calls[k], ++m->serial);
	return send_all(m->fd, &w);
}

static enum err ask(struct network_manager *m)
{
	static const struct dbus_call get = {
		MANAGER, MANAGER_PATH, PROPERTIES, "Get", {MANAGER, "Metered"}};
	auto_wr w = {0};

	m->is_outdated = m->is_asking;
	if (m->is_asking) /* I1 */
		return ERR_OK;
	m->is_asking = true;
	m->serial = m->serial % UINT32_MAX + 1;
	dbus_encode_call(&w, &get, m->serial);
	return send_all(m->fd, &w);
}

static enum err begin(struct network_manager *m)
{
	const struct timeval stall = {.tv_sec = STALL_SECONDS};
	struct sockaddr_un bus;

	if (!find_bus(&bus) || connect(m->fd, (struct sockaddr *)&bus, sizeof(bus)) < 0)
		return fail(ERR_CLOSED);
	(void)setsockopt(m->fd, SOL_SOCKET, SO_RCVTIMEO, &stall, sizeof(stall));
	enum err e = authenticate(m->fd);

	if (!e)
		e = subscribe(m);
	return e ? e : ask(m);
}

enum err network_manager_open(struct network_manager *ret)
{
	*ret = (struct network_manager){.fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
	const enum err e = ret->fd < 0 ? fail(ERR_CLOSED) : begin(ret);

	if (e)
		fdio_cleanup(&ret->fd);
	return e;
}

static enum network_manager_state state_of(const struct dbus_reply *reply)
{
	if (!reply->has_number)
		return NETWORK_MANAGER_ABSENT;
	if (reply->number == NM_METERED_YES || reply->number == NM_METERED_GUESS_YES)
		return NETWORK_MANAGER_METERED;
	return NETWORK_MANAGER_UNMETERED;
}

static enum err on_reply(struct network_manager *m, struct bytes message)
{
	struct dbus_reply reply;
	const enum err e = dbus_decode_reply(message, &reply);

	if (e || !m->is_asking || reply.serial != m->serial)
		return e;
	m->state = state_of(&reply);
	m->is_asking = false;
	return m->is_outdated ? ask(m) : ERR_OK;
}

static enum err discard(int fd, size_t len)
{
	uint8_t part[1024];

	for (size_t done = 0; done < len; done += sizeof(part))
		if (receive_all(fd, part, MIN(len - done, sizeof(part))))
			return ERR_CLOSED;
	return ERR_OK;
}

enum err network_manager_receive(struct network_manager *m)
{
	uint8_t message[REPLY_BYTES_MAX];
	struct dbus_head head;
	enum err e = receive_all(m->fd, message, DBUS_HEAD_BYTES);

	if (!e)
		e = dbus_decode_head((struct bytes){message, DBUS_HEAD_BYTES}, &head);
	if (e)
		return e;
	if (head.kind != DBUS_RETURN && head.kind != DBUS_ERROR) {
		e = discard(m->fd, head.bytes - DBUS_HEAD_BYTES);
		return e || head.kind != DBUS_SIGNAL ? e : ask(m);
	}
	if (head.bytes > sizeof(message))
		return fail(ERR_MALFORMED);
	e = receive_all(m->fd, message + DBUS_HEAD_BYTES, head.bytes - DBUS_HEAD_BYTES);
	return e ? e : on_reply(m, (struct bytes){message, head.bytes});
}
