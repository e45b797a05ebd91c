/* SPDX-License-Identifier: MIT */
/*
 * hostsleep.h - waits of file system requests, which must end before the machine sleeps
 *
 * The kernel cannot freeze a process that waits for a FUSE reply, and then abandons the suspend.
 */
#ifndef PEERFS_HOSTSLEEP_H
#define PEERFS_HOSTSLEEP_H

#include "folder/host.h"

#define HOSTSLEEP_CHECK_MS 200 /* a suspend is announced one second ahead, without a signal */

/* Wait as host_wait() does, but return false as soon as a suspend is announced.  The timeout must
 * be finite. */
bool hostsleep_wait(struct host *h, struct eventcount_limits limits, bool (*test)(void *arg),
		    void *arg);

#endif
