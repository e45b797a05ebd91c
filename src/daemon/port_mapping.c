// SPDX-License-Identifier: MIT
/*
 * port_mapping.c - see port_mapping.h
 *
 * One thread repeats its request long before the lease ends, which also repairs a rebooted router.
 * A new default route or an announcement by the router makes it do so at once.
 *
 * I1  While the setting is off, the router is asked only to remove a saved mapping.
 * I2  The external port is saved and requested again, because absent members know no other.
 * I3  A mapping stays announced across restarts and short failures, because a member may leave
 * then.
 */
#include "daemon/port_mapping.h"
#include "net/router.h"
#include "os/addresses.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/machine.h"
#include "os/rand.h"
#include "os/thread.h"
#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>

#define SAVED_FILE "port-mapping"
#define PCP_ANNOUNCE_PORT 5350
#define LEASE_SECONDS 3600
#define RENEW_SECONDS 120U
#define PAUSE_MS 1000 /* between two rounds, whatever the router sends */
#define FAILURES_MAX 12 /* about a quarter of an hour */

enum family { IPV4, IPV6, FAMILIES };

static const struct {
	const char *name;
	enum router_result (*map)(const struct router *r, struct lease *lease);
} protocols[] = {{"PCP", pcp_map}, {"NAT-PMP", pcp_map_natpmp}, {"UPnP", upnp_map}};

struct mapping { /* SAVED_FILE has one for each family */
	struct lease lease;
	uint16_t protocol, exists;
};

static struct {
	struct loop *loop;
	const char *listen;
	int data_fd, stop_fd, wake_fd;
	pthread_t thread;
	pthread_mutex_t lock; /* for the rest; only the thread writes the arrays */
	atomic_bool has_thread, enabled;
	char name[CONF_TEXT];
	struct mapping mappings[FAMILIES];
	const char *states[FAMILIES];
	unsigned failures[FAMILIES];
	uint64_t granted_usec[FAMILIES]; /* of the last lease, or the start */
} mapper = {.lock = PTHREAD_MUTEX_INITIALIZER, .states = {"off", "off"}};

/* Write the external address and port.  Returns true if the internet can reach such an address. */
static bool name_lease(const struct lease *lease, char ret[NETS_ADDR_TEXT])
{
	const uint8_t *bytes = lease->address.s6_addr, *ipv4 = bytes + 12;
	union nets_addr a = {.six = {.sin6_family = AF_INET6, .sin6_addr = lease->address}};

	nets_set_port(&a, lease->external);
	nets_name(&a.any, ret);
	if (!IN6_IS_ADDR_V4MAPPED(&lease->address))
		return (bytes[0] & 0xe0) == 0x20; /* 2000::/3 is global unicast. */
	if (nets_is_private(ret))
		return false;
	if (ipv4[0] == 0 || ipv4[0] >= 224) /* It is unspecified, multicast or reserved. */
		return false;
	if (ipv4[0] == 100 && (ipv4[1] & 0xc0) == 64) /* 100.64.0.0/10 is for a provider's NAT. */
		return false;
	return strncmp(ret, "192.0.0.", 8) != 0; /* Providers use this range too. */
}

/* Call this under the lock.  The IPv6 address is one of those that are announced anyway. */
static void announce(void)
{
	const struct mapping *m = &mapper.mappings[IPV4];
	const bool is_mapped = mapper.enabled && m->exists;
	char list[LOOP_ADDRS_MAX] = "", address[NETS_ADDR_TEXT];

	if (strchr(mapper.name, ':'))
		(void)snprintf(list, sizeof(list), "%s,", mapper.name);
	else if (mapper.name[0])
		(void)snprintf(list, sizeof(list), "%s:%u,", mapper.name,
			       is_mapped ? m->lease.external : loop_port(mapper.loop));
	if (is_mapped && mapper.failures[IPV4] < FAILURES_MAX && name_lease(&m->lease, address))
		(void)snprintf(list + strlen(list), sizeof(list) - strlen(list), "%s,", address);
	loop_set_public_addrs(mapper.loop, list);
}

/* Return true if the first address of device.listen includes own. */
static bool listens_on(const union nets_addr *own)
{
	const struct bytes listen = bytes_text(mapper.listen);
	char name[NETS_ADDR_TEXT];

	nets_name(&own->any, name);
	strrchr(name, ':')[1] = '\0';
	if (!loop_port(mapper.loop))
		return false;
	if (listen.at[0] == '*' || bytes_prefix(listen, bytes_text("[::]:"))) /* both families */
		return true;
	if (bytes_prefix(listen, bytes_text("0.0.0.0:"))) /* all IPv4 addresses */
		return name[0] != '[';
	return bytes_prefix(listen, bytes_text(name));
}

/* Try each protocol, starting with the last that worked.  Sets *seconds only on success. */
static const char *request(const struct router *r, struct mapping *m, uint32_t *seconds)
{
	static const char *const failures[] = {"no_answer", "refused", "refused", "no_address"};
	const size_t count = r->own.any.sa_family == AF_INET ? ARRAY_LEN(protocols) : 1;
	enum router_result best = ROUTER_SILENT;
	char address[NETS_ADDR_TEXT];

	for (size_t k = 0; k < count; k++) {
		struct mapping next = {m->lease, (uint16_t)((m->protocol + k) % count), true};

		next.lease.seconds = LEASE_SECONDS;
		next.lease.internal = loop_port(mapper.loop);
		if (!next.lease.external || count == 1) /* I2; IPv6 is not translated */
			next.lease.external = next.lease.internal;
		const enum router_result result = protocols[next.protocol].map(r, &next.lease);

		if (result != ROUTER_DONE) {
			best = MAX(best, result);
		} else if (next.lease.external && next.lease.seconds) {
			*seconds = next.lease.seconds;
			*m = next;
			if (*seconds != LEASE_PERMANENT)
				m->lease.seconds = 0; /* so that a renewal writes nothing */
			return name_lease(&m->lease, address) ? "mapped" : "second_nat";
		}
	}
	assert(best < ARRAY_LEN(failures));
	return failures[best];
}

/* Ask to remove a mapping, and return true if it is gone. */
static bool remove_mapping(enum family f, const struct router *r, struct mapping m)
{
	const bool has_expired =
		m.lease.seconds != LEASE_PERMANENT &&
		clock_usec() - mapper.granted_usec[f] > LEASE_SECONDS * UINT64_C(1000000);

	assert(m.exists); /* I1 */
	assert(m.protocol < ARRAY_LEN(protocols));
	m.lease.seconds = 0;
	const enum router_result result = protocols[m.protocol].map(r, &m.lease);

	return result == ROUTER_DONE || result == ROUTER_ABSENT || has_expired;
}

/* Bring the router in line with the setting.  Returns the state for port_mapping_status(). */
static const char *reconcile(enum family f, bool enabled, struct mapping *m, uint32_t *seconds)
{
	struct router r = {.cancel_fd = mapper.stop_fd};
	const bool has_router =
		addresses_gateway(f == IPV4 ? AF_INET : AF_INET6, &r.gateway, &r.own);
	const bool wanted = enabled && has_router && listens_on(&r.own);
	const bool is_obsolete = !wanted || m->lease.internal != loop_port(mapper.loop);

	if (m->exists && is_obsolete && has_router)
		m->exists = !remove_mapping(f, &r, *m);
	if (wanted)
		return request(&r, m, seconds);
	if (enabled)
		return has_router ? "not_listening" : "no_router";
	return m->exists ? "removing" : "off";
}

static bool is_stopping(int wait_ms)
{
	return poll(&(struct pollfd){mapper.stop_fd, POLLIN, 0}, 1, wait_ms) > 0;
}

/* Run one round for a family.  Returns the seconds until the next, or UINT32_MAX. */
static uint32_t renew(enum family f)
{
	struct mapping m = mapper.mappings[f];
	uint32_t seconds = 0;
	const bool enabled = mapper.enabled;
	const char *state = reconcile(f, enabled, &m, &seconds);
	const bool changed = memcmp(&m, &mapper.mappings[f], sizeof(m)) != 0;
	const bool is_off = !enabled && !m.exists;

	if (strcmp(state, mapper.states[f]) != 0 && !is_stopping(0))
		report(REPORT_INFO, "port mapping for IPv%d: %s", f == IPV4 ? 4 : 6, state);
	(void)pthread_mutex_lock(&mapper.lock);
	mapper.mappings[f] = m;
	mapper.states[f] = state;
	if (seconds)
		mapper.granted_usec[f] = clock_usec();
	mapper.failures[f] = seconds || is_off ? 0 : MIN(mapper.failures[f] + 1, FAILURES_MAX);
	announce();
	(void)pthread_mutex_unlock(&mapper.lock);
	if (changed && fdio_replace(mapper.data_fd, SAVED_FILE, BYTES_OF(mapper.mappings), 0600))
		report(REPORT_WARN,
		       "cannot save the port mapping, so a restart may change the port");
	return is_off ? UINT32_MAX
		      : MIN(seconds ? seconds / 2 : 1U << mapper.failures[f], RENEW_SECONDS);
}

/* Open a socket for the multicast that the router sends after a reboot or a change of address. */
static int watch_router(void)
{
	const union nets_addr all = {.four = {.sin_family = AF_INET,
					      .sin_port = htons(PCP_ANNOUNCE_PORT),
					      .sin_addr = {htonl(INADDR_ALLHOSTS_GROUP)}}};
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	union nets_addr gateway, own;

	if (fd >= 0 && addresses_gateway(AF_INET, &gateway, &own) &&
	    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
	    bind(fd, &all.any, sizeof(all)) == 0)
		(void)connect(fd, &gateway.any, sizeof(gateway));
	return fd;
}

static void *run(void *unused)
{
	auto_fd routes = -1;

	thread_name("port-mapping");
	if (machine_watch(MACHINE_ADDRS, &routes))
		routes = -1;
	while (!is_stopping(0)) {
		auto_fd router = watch_router();
		struct pollfd fds[] = {
			{mapper.wake_fd, POLLIN, 0}, {routes, POLLIN, 0}, {router, POLLIN, 0}};
		const uint32_t four = renew(IPV4), six = renew(IPV6), seconds = MIN(four, six);
		const uint64_t due = clock_usec() + seconds * UINT64_C(1000000);

		if (is_stopping(PAUSE_MS))
			break;
		while (clock_usec() < due)
			if (poll(fds, 3, seconds == UINT32_MAX ? -1 : clock_timeout_ms(due)) != 1 ||
			    !fds[1].revents || machine_heard(MACHINE_ADDRS, routes))
				break;
		(void)eventfd_read(mapper.wake_fd, &(eventfd_t){0});
	}
	return unused;
}

void port_mapping_configure(const struct conf *conf)
{
	if (!mapper.loop)
		return;
	(void)pthread_mutex_lock(&mapper.lock);
	mapper.enabled = conf->port_mapping == CONF_YES;
	memcpy(mapper.name, conf->public_name, sizeof(mapper.name));
	announce();
	if (mapper.has_thread) {
		(void)eventfd_write(mapper.wake_fd, 1);
	} else if (mapper.enabled || mapper.mappings[IPV4].exists || mapper.mappings[IPV6].exists) {
		mapper.stop_fd = eventfd(0, EFD_CLOEXEC);
		mapper.wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
		mapper.has_thread = mapper.stop_fd >= 0 && mapper.wake_fd >= 0 &&
				    pthread_create(&mapper.thread, NULL, run, NULL) == 0;
		if (!mapper.has_thread)
			report(REPORT_ERROR, "cannot start the thread for port mapping");
	}
	(void)pthread_mutex_unlock(&mapper.lock);
}

static bool load_mapping(int fd, size_t family, struct mapping *ret)
{
	if (fd < 0 || fdio_read(fd, ret, sizeof(*ret), family * sizeof(*ret)))
		return false;
	if (!ret->lease.internal) /* Removing port 0 would remove the mappings of all programs. */
		return false;
	return ret->protocol < ARRAY_LEN(protocols);
}

void port_mapping_start(struct loop *loop, const struct conf *conf, const char *data)
{
	mapper.data_fd = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_fd fd = openat(mapper.data_fd, SAVED_FILE, O_RDONLY | O_CLOEXEC);
	uint8_t random[32];

	for (size_t f = 0; f < FAMILIES; f++) {
		struct mapping *m = &mapper.mappings[f];

		mapper.granted_usec[f] = clock_usec();
		if (load_mapping(fd, f, m))
			continue;
		memset(m, 0, sizeof(*m));
		rand_seed(random);
		memcpy(m->lease.nonce, random, sizeof(m->lease.nonce));
	}
	mapper.loop = loop;
	mapper.listen = conf->listen;
	port_mapping_configure(conf);
}

void port_mapping_stop(void)
{
	if (!mapper.has_thread)
		return;
	(void)eventfd_write(mapper.stop_fd, 1);
	(void)eventfd_write(mapper.wake_fd, 1);
	(void)pthread_join(mapper.thread, NULL);
}

json_t *port_mapping_status(void)
{
	json_t *status = json_object();

	(void)pthread_mutex_lock(&mapper.lock);
	for (size_t f = 0; f < FAMILIES; f++) {
		const struct mapping *m = &mapper.mappings[f];
		const char *state = mapper.states[f];
		char address[NETS_ADDR_TEXT];

		if (strcmp(state, "off") == 0 && (mapper.enabled || m->exists))
			state = "asking";
		(void)name_lease(&m->lease, address);
		(void)json_object_set_new(status, f == IPV4 ? "ipv4" : "ipv6",
					  json_pack("{s:s, s:s, s:s}", "state", state, "address",
						    m->exists ? address : "", "protocol",
						    m->exists ? protocols[m->protocol].name : ""));
	}
	(void)pthread_mutex_unlock(&mapper.lock);
	return status;
}
