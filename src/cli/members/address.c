// SPDX-License-Identifier: MIT
/* address.c - network addresses as users type them, and the list in the key device.peers */
#include "cli/members/address.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include <arpa/inet.h>
#include <strings.h>

#define PEERS_KEY "device.peers"
#define LIST_MAX (WIRE_ADDR_MAX + CONF_TEXT)

static bool split(const char *text, struct address *ret)
{
	const bool bracket = text[0] == '[';
	const char *host = text + bracket, *colon = strchr(text, ':');
	size_t len = strlen(text);

	if (bracket)
		len = strcspn(host, "]");
	else if (colon && !strchr(colon + 1, ':'))
		len = (size_t)(colon - text);
	if (!len || len >= sizeof(ret->host) || strpbrk(text, ", "))
		return false;
	(void)snprintf(ret->host, sizeof(ret->host), "%.*s", (int)len, host);
	ret->port = 0;
	const char *rest = host + len + (bracket && host[len]);

	if (!*rest)
		return true;
	const size_t digits = strspn(rest + 1, "0123456789");

	if (*rest != ':' || digits > 5 || rest[1 + digits])
		return false;
	ret->port = (unsigned)strtoul(rest + 1, NULL, 10);
	return ret->port > 0 && ret->port <= UINT16_MAX;
}

enum exits address_parse(const char *text, struct address *ret)
{
	if (split(text, ret))
		return EXIT_DONE;
	return client_fail(EXIT_USAGE,
			   "invalid address \"%s\": expected HOST or HOST:PORT, with a port from 1 "
			   "to 65535",
			   text);
}

void address_format(const struct address *address, unsigned default_port, char ret[WIRE_ADDR_MAX])
{
	(void)snprintf(ret, WIRE_ADDR_MAX, strchr(address->host, ':') ? "[%s]:%u" : "%s:%u",
		       address->host, address->port ? address->port : default_port);
}

enum exits address_normalize(const char *text, char ret[WIRE_ADDR_MAX])
{
	struct address address = {.host = ""};
	struct in_addr number;
	const enum exits x = address_parse(text, &address);
	const char *host = address.host;

	if (x)
		return x;
	if (strpbrk(host, "@/"))
		return client_fail(
			EXIT_USAGE,
			"invalid address \"%s\": give the host without a user name or a path",
			text);
	if (!host[strspn(host, "0123456789.")] && !inet_aton(host, &number))
		return client_fail(
			EXIT_USAGE,
			"invalid address \"%s\": an IPv4 address has four numbers from 0 to 255",
			text);
	address_format(&address, CONF_PORT, ret);
	return EXIT_DONE;
}

static bool matches(const char *entry, const struct address *pattern)
{
	struct address address;

	return split(entry, &address) && strcasecmp(address.host, pattern->host) == 0 &&
	       (!pattern->port || pattern->port == (address.port ? address.port : CONF_PORT));
}

/* Append the entries of device.peers that do not match pattern to list.  *dropped tells whether
 * any did match. */
static enum exits append_others(const struct paths *p, const struct address *pattern,
				char list[LIST_MAX], bool *dropped)
{
	char peers[CONF_TEXT], why[CONF_WHY], *rest;

	*dropped = false;
	if (conf_get(p->config, PEERS_KEY, peers, sizeof(peers), why, sizeof(why)))
		return client_fail(EXIT_USAGE, "%s", why);
	for (char *one = strtok_r(peers, ", ", &rest); one; one = strtok_r(NULL, ", ", &rest)) {
		const size_t len = strlen(list);

		if (matches(one, pattern))
			*dropped = true;
		else
			(void)snprintf(list + len, LIST_MAX - len, "%s%s", len ? "," : "", one);
	}
	return EXIT_DONE;
}

static enum exits store_list(const struct paths *p, const char *list)
{
	char why[CONF_WHY];

	if (conf_set(p->config, PEERS_KEY, list[0] ? list : NULL, why, sizeof(why)))
		return client_fail(EXIT_USAGE, "%s", why);
	return EXIT_DONE;
}

enum exits address_add_peer(const char *address)
{
	char list[LIST_MAX];
	struct address parsed = {.host = ""};
	struct paths p;
	bool dropped;

	/* The newest address goes first, because the daemon tries only the start of a long list. */
	(void)snprintf(list, sizeof(list), "%s", address);
	enum exits x = client_paths(&p);

	if (!x)
		x = address_parse(address, &parsed);
	if (!x)
		x = append_others(&p, &parsed, list, &dropped);
	if (!x)
		x = store_list(&p, list);
	return x ? x : client_once(true, "look", NULL, NULL);
}

void address_remember_names(const struct paths *p, const char *addresses)
{
	char copy[WIRE_ADDR_MAX], why[CONF_WHY], *rest;

	(void)snprintf(copy, sizeof(copy), "%s", addresses);
	for (char *one = strtok_r(copy, ",", &rest); one; one = strtok_r(NULL, ",", &rest)) {
		char list[LIST_MAX] = "";
		struct address address;
		struct in_addr number;
		bool is_known;

		if (!split(one, &address) || strchr(address.host, ':') ||
		    inet_aton(address.host, &number) ||
		    append_others(p, &address, list, &is_known) || is_known)
			continue;
		const size_t len = strlen(list);

		(void)snprintf(list + len, sizeof(list) - len, "%s%s", len ? "," : "", one);
		if (conf_set(p->config, PEERS_KEY, list, why, sizeof(why)))
			output_warn("cannot remember the address %s: %s", one, why);
		else
			(void)client_once(false, "look", NULL, NULL);
	}
}

enum exits address_remove_peer(const struct address *address)
{
	char list[LIST_MAX] = "";
	struct paths p;
	struct ctl c;
	bool dropped = false;
	enum exits x = client_paths(&p);

	if (!x)
		x = append_others(&p, address, list, &dropped);
	if (x)
		return x;
	if (!dropped)
		return client_fail(EXIT_NO_SUCH,
				   "cannot remove that address of %s: it was not added. The added "
				   "addresses are: %s",
				   address->host, list[0] ? list : "none");
	x = store_list(&p, list);
	if (!x)
		x = client_check_age(&p);
	if (x || ctl_connect(p.socket, &c))
		return x;
	x = client_ask(&c, "look", NULL, -1, NULL);
	ctl_close(&c);
	return x;
}
