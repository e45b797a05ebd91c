/* SPDX-License-Identifier: MIT */
/*
 * read_wait.h - decide whether a read waits for a member that is not connected
 *
 * The question arises when no connected member has a block.  A job that has run for days should
 * survive the restart of its keeper, but a search on a laptop far from home must not stall at each
 * file.  The default read_timeout is therefore spent once after a hang-up, and shared by all reads.
 * A user who has raised it has asked for patience, so it then applies to each read.
 */
#ifndef PEERFS_READ_WAIT_H
#define PEERFS_READ_WAIT_H

#include <stdint.h>

constexpr uint64_t READ_WAIT_DEFAULT_USEC = 20'000'000; /* the default of read_timeout */

struct read_wait_facts {
	uint64_t timeout_usec; /* read_timeout */
	bool is_searching; /* a search for a member is promising */
	bool is_offline; /* the folder is paused, or this computer has no network */
	bool has_absent_member;
	bool has_recent_hang_up; /* by a member that is still absent, within timeout_usec */
};

enum read_wait {
	/* The read fails. */
	READ_WAIT_OFFLINE,
	READ_WAIT_ALL_CONNECTED,
	READ_WAIT_NOBODY_EXPECTED,
	/* It waits until read_timeout has passed since the hang-up. */
	READ_WAIT_FOR_RESTART,
	/* It waits for its own read_timeout. */
	READ_WAIT_FOR_SEARCH,
	READ_WAIT_BY_SETTING,
};

enum read_wait read_wait_judge(const struct read_wait_facts *f);

#endif
