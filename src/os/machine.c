// SPDX-License-Identifier: MIT
/*
 * machine.c - the kernel tells, so that nobody has to wake up and look: see machine.h
 *
 * Except for routes, the contents of the news do not matter: the caller looks at the current state.
 */
#include "os/machine.h"
#include "os/fdio.h"
#include "os/report.h"
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

static bool subscribe(enum machine_news what, int fd)
{
	const struct sockaddr_nl groups = {.nl_family = AF_NETLINK,
					   .nl_groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR |
							RTMGRP_IPV6_IFADDR | RTMGRP_IPV4_ROUTE |
							RTMGRP_IPV6_ROUTE};
	const struct itimerspec never = {{0, 0}, {0, 0}};

	if (what == MACHINE_ADDRS)
		return bind(fd, (const struct sockaddr *)&groups, sizeof(groups)) == 0;
	return timerfd_settime(fd, TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET, &never, NULL) == 0;
}

enum err machine_watch(enum machine_news what, int *ret)
{
	const int fd =
		what == MACHINE_ADDRS
			? socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_ROUTE)
			: timerfd_create(CLOCK_REALTIME, TFD_NONBLOCK | TFD_CLOEXEC);

	if (fd >= 0 && subscribe(what, fd)) {
		*ret = fd;
		return ERR_OK;
	}
	enum err e =
		report_sys("watch", what == MACHINE_ADDRS ? "the network addresses" : "the clock");
	if (fd >= 0)
		(void)close(fd);
	return e;
}

/* A VPN may override the default route with two routes of prefix length 1. */
static bool is_default_route(const struct nlmsghdr *header, const struct rtmsg *route)
{
	return (header->nlmsg_type == RTM_NEWROUTE || header->nlmsg_type == RTM_DELROUTE) &&
	       route->rtm_dst_len <= 1;
}

/*
 * The timer's news is the error ECANCELED; ENOBUFS says that there was more than fitted.  Each
 * notification is one datagram, and read() discards the part that does not fit.
 */
bool machine_heard(enum machine_news what, int fd)
{
	struct {
		struct nlmsghdr header;
		struct rtmsg route;
	} news;
	bool routes = false;

	for (;;) {
		const ssize_t len = read(fd, &news, sizeof(news));

		if (len <= 0 && (len == 0 || errno != ENOBUFS))
			return routes;
		if (what == MACHINE_ADDRS)
			routes |=
				len != sizeof(news) || is_default_route(&news.header, &news.route);
	}
}

bool machine_has_battery(void)
{
	glob_t files = {0};
	bool found = false;

	(void)glob("/sys/class/power_supply/*/uevent", 0, NULL, &files);
	for (size_t k = 0; k < files.gl_pathc && !found; k++) {
		auto_fd fd = open(files.gl_pathv[k], O_RDONLY | O_CLOEXEC);
		char text[2048] = "";

		found = fd >= 0 && read(fd, text, sizeof(text) - 1) > 0 &&
			strstr(text, "_TYPE=Battery\n") && !strstr(text, "_SCOPE=Device\n");
	}
	globfree(&files);
	return found;
}

/* Return the memory limit of the group in a line of /proc/self/cgroup, or 0.  See cgroups(7). */
static uint64_t memory_limit(const char *line)
{
	const char *legacy = strstr(line, ":memory:"), *group = strchr(line, '/');
	char path[PATH_MAX], text[32] = "";

	if (!group || (!legacy && line[0] != '0'))
		return 0;
	(void)snprintf(path, sizeof(path), "/sys/fs/cgroup%s%.*s/memory.%s",
		       legacy ? "/memory" : "", (int)strcspn(group, "\n"), group,
		       legacy ? "limit_in_bytes" : "max");
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd >= 0 && read(fd, text, sizeof(text) - 1) > 0 ? strtoull(text, NULL, 10) : 0;
}

uint64_t machine_memory(void)
{
	uint64_t bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
	FILE *groups = fopen("/proc/self/cgroup", "re");

	if (!groups)
		return bytes;
	for (char line[1024]; fgets(line, sizeof(line), groups);) {
		const uint64_t limit = memory_limit(line);

		if (limit && limit < bytes)
			bytes = limit;
	}
	(void)fclose(groups);
	return bytes;
}

bool machine_is_suspending(void)
{
	return access("/run/peerfs-sleep", F_OK) == 0;
}
