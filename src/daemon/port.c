// SPDX-License-Identifier: MIT
/* port.c - choose the port on which the daemon listens for other devices */
#include "daemon/port.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <netdb.h>

#define CHOSEN_FILE "port" /* for device.listen with port 0 */
#define FALLBACK_FILE "fallback-port" /* in place of the default port */

static bool is_configured(const struct conf *conf)
{
	struct conf_setting setting;
	char why[CONF_WHY];

	return conf_lookup(conf, "device.listen", &setting, why, sizeof(why)) && setting.is_given;
}

static uint16_t load_port(int data, const char *file)
{
	unsigned long port = 0;
	char *text;
	size_t len;

	if (!fdio_slurp(data, file, 16, &text, &len)) {
		port = strtoul(text, NULL, 10);
		free(text);
	}
	return port <= UINT16_MAX ? (uint16_t)port : 0;
}

static void save_port(int data, const char *file, uint16_t port)
{
	char text[8];

	(void)snprintf(text, sizeof(text), "%u\n", port);
	const enum err e = fdio_replace(data, file, bytes_text(text), 0600);

	if (e)
		report(REPORT_WARN, "cannot save port %u, so the next start may use another: %s",
		       port, err_text(e));
}

static enum err listen_on(struct loop *loop, const char *address, uint16_t port)
{
	char with_port[LOOP_ADDRS_MAX];

	(void)snprintf(with_port, sizeof(with_port), "%.*s:%u",
		       (int)(strrchr(address, ':') - address), address, port);
	return loop_listen(loop, with_port);
}

/* Use each address of device.listen, even after a failure.  Returns the first error. */
static enum err each_address(const struct conf *conf, enum err (*use)(struct loop *, const char *),
			     struct loop *loop)
{
	char list[sizeof(conf->listen)], *rest;
	enum err first = ERR_OK;

	memcpy(list, conf->listen, sizeof(list));
	for (char *one = strtok_r(list, ", ", &rest); one; one = strtok_r(NULL, ", ", &rest)) {
		const enum err e = use(loop, one);

		first = first ? first : e;
	}
	return first;
}

enum err port_listen(struct loop *loop, const struct conf *conf, const struct paths *p)
{
	const char *colon = strrchr(conf->listen, ':');
	const bool any = colon && strtoul(colon + 1, NULL, 10) == 0;

	if (!colon || (!any && is_configured(conf)))
		return each_address(conf, loop_listen, loop);
	auto_fd data = open(p->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const char *file = any ? CHOSEN_FILE : FALLBACK_FILE;
	const uint16_t saved = load_port(data, file), usual = any ? 0 : CONF_PORT;
	const uint16_t wanted = saved ? saved : usual;
	enum err e = listen_on(loop, conf->listen, wanted);

	if (e == ERR_BUSY)
		e = listen_on(loop, conf->listen, 0);
	if (e || loop_port(loop) == wanted)
		return e;
	if (wanted)
		report(REPORT_INFO, "port %u is in use; using port %u from now on", wanted,
		       loop_port(loop));
	save_port(data, file, loop_port(loop));
	return ERR_OK;
}

/* With SO_REUSEADDR, a socket that does not listen cannot keep a starting daemon from the port. */
static enum err try_bind(const struct addrinfo *at)
{
	auto_fd fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
	    bind(fd, at->ai_addr, at->ai_addrlen) == 0)
		return ERR_OK;
	return errno == EADDRINUSE ? ERR_BUSY : errno == EACCES ? ERR_PERM : ERR_UNREACHABLE;
}

static enum err try_address(struct loop *unused, const char *address)
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
				       .ai_socktype = SOCK_STREAM};
	const char *colon = strrchr(address, ':');
	const int brackets = address[0] == '[';
	char host[CONF_TEXT];
	struct addrinfo *at;

	(void)unused;
	if (!colon)
		return ERR_OK;
	(void)snprintf(host, sizeof(host), "%.*s", (int)(colon - address) - 2 * brackets,
		       address + brackets);
	if (getaddrinfo(strcmp(host, "*") == 0 ? "0.0.0.0" : host, colon + 1, &hints, &at))
		return ERR_OK;
	const enum err e = try_bind(at);

	freeaddrinfo(at);
	return e;
}

enum err port_try(const struct conf *conf)
{
	return is_configured(conf) ? each_address(conf, try_address, NULL) : ERR_OK;
}

const char *port_error_text(enum err e)
{
	if (e == ERR_PERM)
		return "not permitted; a port below 1024 needs CAP_NET_BIND_SERVICE";
	if (e == ERR_FULL)
		return "there are too many addresses";
	if (e == ERR_BUSY)
		return "the port is in use";
	if (e == ERR_UNREACHABLE)
		return "this host does not have that address";
	return e == ERR_INVAL ? "there is no such address" : err_text(e);
}
