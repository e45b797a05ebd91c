/* SPDX-License-Identifier: MIT */
/* machine.h - news of the machine that peers care for: other addresses, the end of a sleep */
#ifndef MACHINE_H
#define MACHINE_H

#include "base/err.h"
#include <stdbool.h>
#include <stdint.h>

enum machine_news {
	MACHINE_ADDRS, /* an address, interface or route came or went: rtnetlink(7) */
	MACHINE_CLOCK, /* the clock was set, as it is after a sleep: timerfd_create(2) */
	MACHINE_NEWS
};
/* A descriptor, the caller's to close, that can be read when there is such news.  Why there is none
 * is reported. */
enum err machine_watch(enum machine_news what, int *ret) MUST_USE;
/* Read all pending news from fd.  Returns true if a default route may have changed. */
bool machine_heard(enum machine_news what, int fd);

/* Return true while peerfs-sleep.service announces a suspend. */
bool machine_is_suspending(void);

/* Return true if a battery powers the machine.  That of a mouse or a UPS does not count. */
bool machine_has_battery(void);

/* Return the bytes of physical memory, or the limit of this process's control group if it is less.
 */
uint64_t machine_memory(void);

#endif
