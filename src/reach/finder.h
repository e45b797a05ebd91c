/* SPDX-License-Identifier: MIT */
/*
 * finder.h - all targets of one daemon, and the limits that they share
 *
 * Call finder_run() after any other call, and at the time that it last returned.  Times are
 * microseconds of a monotonic clock.
 */
#ifndef FINDER_H
#define FINDER_H

#include "reach/reach_target.h"
#include "reach/selftest.h"

struct finder {
	struct uplink uplink;
	struct target *targets;
	struct selftest test;
	bool is_confined; /* the worker sets this */
	bool needs_fresh_sockets;
	struct wr reported_self; /* the last REACH_SELF, encoded */
};

/* As uplink_init(). */
bool finder_init(struct finder *f, const char *first_nodes);
/* Close all tunnels. */
void finder_close(struct finder *f, uint64_t now_usec);

/* Carry out any message of the daemon except REACH_START.  take_fd may be -1. */
void finder_command(struct finder *f, const struct reach_message *m, int take_fd,
		    uint64_t now_usec);

void finder_receive(struct finder *f, const struct tunnel_path *path, struct bytes datagram,
		    uint64_t now_usec);

/* Send what is due, and return when to call again, or UINT64_MAX. */
uint64_t finder_run(struct finder *f, uint64_t now_usec);

/* Append the next message for the daemon to w, which is empty.  Returns false if there is none. */
bool finder_next_message(struct finder *f, struct wr *w, uint64_t now_usec);

#endif
