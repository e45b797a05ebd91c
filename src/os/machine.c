// SPDX-License-Identifier: MIT
/*
 * machine.c - the kernel tells, so that nobody has to wake up and look: see machine.h
 *
 * What the news is does not matter here: whoever hears of it asks how things are now.
 */
#include "os/machine.h"
#include "os/report.h"
#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

static bool subscribe(enum machine_news what, int fd)
{
	const struct sockaddr_nl groups = {.nl_family = AF_NETLINK,
					   .nl_groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR |
							RTMGRP_IPV6_IFADDR};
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

/* The timer's news is the error ECANCELED; ENOBUFS says that there was more than fitted. */
void machine_heard(int fd)
{
	char ignored[64];

	while (read(fd, ignored, sizeof(ignored)) > 0 || errno == ENOBUFS)
		;
}
