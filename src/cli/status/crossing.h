/* SPDX-License-Identifier: MIT */
/* crossing.h - decide whether changes cross between a directory and its guest */
#ifndef PEERFS_CROSSING_H
#define PEERFS_CROSSING_H

#include <stdint.h>

/* A change usually takes seconds, and a large file some minutes. */
constexpr int64_t CROSSING_LATE_MS = 300'000;

enum crossing {
	CROSSING_ENDED,
	CROSSING_AWAY, /* Changes wait, and the inviting computer is not connected. */
	CROSSING_PAUSED,
	CROSSING_STUCK,
	CROSSING_UNUSED, /* No guest has joined. */
	CROSSING_UNKNOWN,
	CROSSING_LATE,
	CROSSING_UNDER_WAY,
	CROSSING_IDLE_AWAY, /* It is not connected, but nothing is known to wait. */
	CROSSING_CURRENT,
};

struct crossing_facts {
	bool has_ended;
	bool is_unused;
	bool is_paused;
	bool has_stuck_path;
	bool is_inviter_connected;
	bool is_measured; /* The exchange has reported a position, and the history is readable. */
	uint64_t waiting; /* the changes after that position */
	int64_t waited_ms; /* for how long the exchange could have passed one of them on */
};

enum crossing crossing_judge(const struct crossing_facts *facts);

/* Return the name of a result in JSON. */
const char *crossing_name(enum crossing crossing);

#endif
