// SPDX-License-Identifier: MIT
/*
 * gateway_address.c - see gateway_address.h
 *
 * A browser keeps a login for one address, and DHCP changes numbers.  So a name is preferred, if a
 * phone can look it up.
 */
#include "cli/gateway/gateway_address.h"
#include "cli/http/http_syntax.h"
#include "os/addresses.h"
#include <unistd.h>

#define AVAHI_SOCKET "/run/avahi-daemon/socket"

static constexpr unsigned HTTPS_PORT = 443;

static const char *choose_host(const struct gateway_place *place)
{
	const bool is_any = strcmp(place->host, "0.0.0.0") == 0 || strcmp(place->host, "::") == 0;

	if (http_syntax_is_loopback(place->host)) /* No name of this computer leads there. */
		return place->host;
	if (place->certified_name[0]) /* Any other gives a warning. */
		return place->certified_name;
	if (!is_any)
		return place->host;
	return place->local_name[0] ? place->local_name : place->first_address;
}

static const char *reach_of(const char *host)
{
	static const char *const home_domains[] = {".local", ".lan", ".home", ".arpa", ".internal"};
	char name[HTTP_SYNTAX_HOST_MAX + 8];
	const char *domain = strrchr(host, '.');

	if (http_syntax_is_loopback(host))
		return "computer";
	(void)snprintf(name, sizeof(name), strchr(host, ':') ? "[%s]:1" : "%s:1", host);
	if (http_syntax_network(host, &(struct http_syntax_network){}))
		return nets_is_private(name) ? "home" : "public";
	for (size_t i = 0; domain && i < ARRAY_LEN(home_domains); i++)
		if (strcasecmp(domain, home_domains[i]) == 0)
			return "home";
	return domain ? "public" : "home";
}

json_t *gateway_address_choose(const struct gateway_place *place)
{
	char host[HTTP_SYNTAX_HOST_MAX], port[16] = "";

	if (place->proxy[0]) {
		const char *authority = strstr(place->proxy, "://");
		const bool has_slash = place->proxy[strlen(place->proxy) - 1] == '/';

		(void)http_syntax_host(authority ? authority + 3 : "", host);
		host[strcspn(host, "/")] = 0;
		return json_pack("{s:s+, s:s}", "url", place->proxy, has_slash ? "" : "/", "reach",
				 reach_of(host));
	}
	const char *chosen = choose_host(place);

	if (place->port != HTTPS_PORT)
		(void)snprintf(port, sizeof(port), ":%u", place->port);
	return json_pack("{s:o, s:s}", "url",
			 json_sprintf(strchr(chosen, ':') ? "https://[%s]%s/" : "https://%s%s/",
				      chosen, port),
			 "reach", reach_of(chosen));
}

static void append_addresses(json_t *to)
{
	char list[1024], host[HTTP_SYNTAX_HOST_MAX];

	addresses_list(list, sizeof(list), 1, false);
	for (char *rest = list; rest;) {
		(void)http_syntax_host(strsep(&rest, ","), host);
		(void)json_array_append_new(to, json_string(host));
	}
}

static void get_host_name(char ret[HTTP_SYNTAX_HOST_MAX])
{
	if (gethostname(ret, HTTP_SYNTAX_HOST_MAX) < 0)
		ret[0] = 0;
}

/* Return this computer's name in mDNS, or NULL if it has none. */
static json_t *local_name(void)
{
	char name[HTTP_SYNTAX_HOST_MAX];

	get_host_name(name);
	name[strcspn(name, ".")] = 0;
	return name[0] && strcmp(name, "localhost") != 0 ? json_sprintf("%s.local", name) : nullptr;
}

json_t *gateway_address_now(struct gateway_place place)
{
	json_auto_t *name = access(AVAHI_SOCKET, F_OK) == 0 ? local_name() : nullptr;
	json_auto_t *addresses = json_array();

	append_addresses(addresses);
	const char *first = json_string_value(json_array_get(addresses, 0));

	place.first_address = first ? first : "127.0.0.1";
	place.local_name = name ? json_string_value(name) : "";
	return gateway_address_choose(&place);
}

json_t *gateway_address_names(void)
{
	char name[HTTP_SYNTAX_HOST_MAX];
	json_t *names = json_array();

	get_host_name(name);
	if (name[0])
		(void)json_array_append_new(names, json_string(name));
	(void)json_array_append_new(names, local_name());
	append_addresses(names);
	return names;
}
