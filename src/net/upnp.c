// SPDX-License-Identifier: MIT
/*
 * upnp.c - map an IPv4 port at a UPnP Internet Gateway Device
 *
 * libminiupnpc limits neither the size nor the duration of a reply, and follows URLs to any host.
 * The portable daemon must run without expat.  HTTP/1.0 rules out chunked replies.
 */
#include "base/cleanup.h"
#include "net/router.h"
#include <arpa/inet.h>
#include <stdio.h>

#define REPLY_MAX 65536
#define PORT_TRIES 8
#define SERVICES_MAX 2 /* a DSL router may list an IP and a PPP connection, and use one */
#define MAPPING_KEY                                                                                \
	"<NewRemoteHost></NewRemoteHost><NewExternalPort>%u</NewExternalPort>"                     \
	"<NewProtocol>TCP</NewProtocol>"

struct upnp {
	const struct router *router;
	char host[INET_ADDRSTRLEN], own[INET_ADDRSTRLEN], path[256], service[256], value[256];
	uint16_t port;
	char reply[REPLY_MAX], description[REPLY_MAX];
};

/* Return the first word in the first XML element with that name, or "", in u->value. */
static char *element(struct upnp *u, const char *xml, const char *name)
{
	u->value[0] = '\0';
	for (const char *at = xml; (at = strstr(at, name)); at++)
		if (at > xml && strchr("<:", at[-1]) && strchr("> ", at[strlen(name)])) {
			(void)sscanf(at, "%*[^>]> %255[^< \t\r\n]", u->value);
			break;
		}
	return u->value;
}

/* Send a request.  Returns ROUTER_DONE if the reply has the status 200. */
static enum router_result ask(struct upnp *u, int type, const char *request)
{
	memset(u->reply, 0, sizeof(u->reply));
	if (router_ask(u->router, type, u->port, bytes_text(request), u->reply, REPLY_MAX) ==
		    REPLY_MAX ||
	    strncmp(u->reply, "HTTP/1.", 7) != 0)
		return ROUTER_SILENT;
	return strncmp(u->reply + 8, " 200", 4) == 0 ? ROUTER_DONE : ROUTER_REFUSED;
}

/* Take the port and path of a URL, which ends at white space.  Returns false for another host. */
static bool follow(struct upnp *u, char *url)
{
	url += strspn(url, " \t\r\n");
	url[strcspn(url, " \t\r\n")] = '\0';
	if (strstr(url, "://")) {
		if (strncmp(url, "http://", 7) != 0 ||
		    strncmp(url + 7, u->host, strlen(u->host)) != 0)
			return false;
		url += 7 + strlen(u->host);
		const unsigned long port = *url == ':' ? strtoul(url + 1, &url, 10) : 80;

		if (!port || port > UINT16_MAX)
			return false;
		if (*url && *url != '/') /* The host only starts with the gateway's address. */
			return false;
		u->port = (uint16_t)port;
	}
	return snprintf(u->path, sizeof(u->path), "/%s", url + (*url == '/')) <
	       (int)sizeof(u->path);
}

static bool discover(struct upnp *u)
{
	static const char search[] =
		"M-SEARCH * HTTP/1.1\r\nHOST: 239.255.255.250:1900\r\nMAN: \"ssdp:discover\"\r\n"
		"MX: 1\r\nST: urn:schemas-upnp-org:device:InternetGatewayDevice:1\r\n\r\n";
	static const char header[] = "\nlocation:";
	char request[512];

	u->port = SSDP_PORT;
	char *line =
		ask(u, SOCK_DGRAM, search) == ROUTER_DONE ? strcasestr(u->reply, header) : NULL;

	if (!line || !follow(u, line + strlen(header)))
		return false;
	(void)snprintf(request, sizeof(request), "GET %s HTTP/1.0\r\nHost: %s:%u\r\n\r\n", u->path,
		       u->host, u->port);
	if (ask(u, SOCK_STREAM, request) != ROUTER_DONE)
		return false;
	memcpy(u->description, u->reply, REPLY_MAX);
	return follow(u, element(u, u->reply, "URLBase"));
}

static enum router_result call(struct upnp *u, const char *action, const char *arguments)
{
	char body[1200], request[2048];
	const int len =
		snprintf(body, sizeof(body),
			 "<?xml version=\"1.0\"?>\r\n"
			 "<s:Envelope xmlns:s=\"http://schemas.xmlsoap.org/soap/envelope/\" "
			 "s:encodingStyle=\"http://schemas.xmlsoap.org/soap/encoding/\">"
			 "<s:Body><u:%s xmlns:u=\"%s\">%s</u:%s></s:Body></s:Envelope>\r\n",
			 action, u->service, arguments, action);

	(void)snprintf(request, sizeof(request),
		       "POST %s HTTP/1.0\r\nHost: %s:%u\r\nContent-Length: %d\r\n"
		       "Content-Type: text/xml; charset=\"utf-8\"\r\n"
		       "SOAPAction: \"%s#%s\"\r\n\r\n%s",
		       u->path, u->host, u->port, len, u->service, action, body);
	return ask(u, SOCK_STREAM, request);
}

enum owner { OWNER_NO_ANSWER, OWNER_UNKNOWN, OWNER_OTHER_OR_NONE, OWNER_SELF };

static enum router_result call_on_port(struct upnp *u, const char *action, uint16_t external)
{
	char key[256];

	(void)snprintf(key, sizeof(key), MAPPING_KEY, external);
	return call(u, action, key);
}

/* Ask where the external port leads.  After a reboot of the router, another device may have it. */
static enum owner find_owner(struct upnp *u, const struct lease *lease)
{
	if (call_on_port(u, "GetSpecificPortMappingEntry", lease->external) == ROUTER_SILENT)
		return OWNER_NO_ANSWER;
	if (!*element(u, u->reply, "NewInternalClient")) {
		const bool has_no_entry = strcmp(element(u, u->reply, "errorCode"), "714") == 0;

		return has_no_entry ? OWNER_OTHER_OR_NONE : OWNER_UNKNOWN;
	}
	if (strcmp(element(u, u->reply, "NewInternalClient"), u->own) != 0)
		return OWNER_OTHER_OR_NONE;
	if (strtoul(element(u, u->reply, "NewInternalPort"), NULL, 10) != lease->internal)
		return OWNER_OTHER_OR_NONE; /* It leads to another program on this device. */
	return OWNER_SELF;
}

/* Remove this device's mapping.  Every failure is ROUTER_REFUSED, which outranks the ROUTER_ABSENT
 * of an unused service. */
static enum router_result remove_mapping(struct upnp *u, const struct lease *lease)
{
	const enum owner owner = find_owner(u, lease);

	if (owner == OWNER_OTHER_OR_NONE)
		return ROUTER_ABSENT;
	if (owner != OWNER_SELF) /* It might be another device's. */
		return ROUTER_REFUSED;
	if (call_on_port(u, "DeletePortMapping", lease->external) != ROUTER_DONE)
		return ROUTER_REFUSED;
	return ROUTER_DONE;
}

static enum router_result add_mapping(struct upnp *u, struct lease *lease)
{
	enum router_result result = call(u, "GetExternalIPAddress", "");
	uint32_t seconds = lease->seconds;
	struct in_addr ipv4;
	char arguments[512];

	if (result != ROUTER_DONE)
		return result;
	if (inet_pton(AF_INET, element(u, u->reply, "NewExternalIPAddress"), &ipv4) != 1 ||
	    !ipv4.s_addr)
		return ROUTER_NO_ADDRESS;
	lease->address = router_map_ipv4(&ipv4);
	for (int tries = 0; tries < PORT_TRIES; tries++) {
		(void)snprintf(arguments, sizeof(arguments),
			       MAPPING_KEY
			       "<NewInternalPort>%u</NewInternalPort>"
			       "<NewInternalClient>%s</NewInternalClient><NewEnabled>1</NewEnabled>"
			       "<NewPortMappingDescription>peerfs</NewPortMappingDescription>"
			       "<NewLeaseDuration>%u</NewLeaseDuration>",
			       lease->external, lease->internal, u->own, seconds);
		result = call(u, "AddPortMapping", arguments);
		const char *code = element(u, u->reply, "errorCode");
		const bool is_taken = strcmp(code, "718") == 0 || strcmp(code, "729") == 0;
		const bool is_refused = result == ROUTER_REFUSED || strcmp(code, "725") == 0;

		/* A router that has only permanent leases should say 725, but many have a code of
		 * their own, or none.  Each renewal asks for a timed lease again. */
		if (is_refused && !is_taken && seconds) {
			seconds = 0;
			continue;
		}
		if (!is_taken)
			break;
		/* The port is taken.  Some routers also say so to a renewal. */
		const enum owner owner = find_owner(u, lease);

		if (owner == OWNER_NO_ANSWER)
			return ROUTER_SILENT;
		if (owner == OWNER_SELF) {
			lease->seconds = LEASE_PERMANENT; /* The existing lease may never end. */
			return ROUTER_DONE;
		}
		result = ROUTER_REFUSED;
		lease->external = (uint16_t)(1024 + lease->external % 60000);
	}
	if (result == ROUTER_DONE && !seconds)
		lease->seconds = LEASE_PERMANENT;
	return result;
}

enum router_result upnp_map(const struct router *r, struct lease *lease)
{
	auto_free struct upnp *u = calloc(1, sizeof(*u));
	enum router_result best = ROUTER_SILENT;
	int count = 0;

	if (!u)
		return ROUTER_SILENT;
	u->router = r;
	(void)inet_ntop(AF_INET, &r->gateway.four.sin_addr, u->host, sizeof(u->host));
	(void)inet_ntop(AF_INET, &r->own.four.sin_addr, u->own, sizeof(u->own));
	if (!discover(u))
		return ROUTER_SILENT;
	for (char *at = u->description, *end; (end = strstr(at, "</service>")); at = end + 1) {
		*end = '\0';
		memcpy(u->service, element(u, at, "serviceType"), sizeof(u->service));
		if ((!strstr(u->service, ":WANIPConnection:") &&
		     !strstr(u->service, ":WANPPPConnection:")) ||
		    !follow(u, element(u, at, "controlURL")))
			continue;
		const enum router_result result =
			lease->seconds ? add_mapping(u, lease) : remove_mapping(u, lease);

		best = MAX(best, result);
		if (best == ROUTER_DONE || ++count == SERVICES_MAX)
			break;
	}
	return best;
}
