/* SPDX-License-Identifier: MIT */
/*
 * clocks.h - the clocks of the members, and which of them to believe
 *
 * A clock is stored as its offset from this machine's uptime, which includes suspends and never
 * jumps.  A reading therefore stays valid, and a jump of the local clock is a change of its offset.
 * Nothing here is persistent.  All times are milliseconds.
 */
#ifndef CLOCKS_H
#define CLOCKS_H

#include "codec/wire.h"

struct clocks_reading {
	struct device_id device;
	uint64_t session; /* in which it was taken; 0 when that has ended */
	int64_t offset_ms;
	enum wire_clock_trust trust; /* as that device says */
	bool helper; /* a helper can support a clock or deny a jump, but not set a new time */
	bool outdated; /* it is from before the last jump of the local clock */
};

struct clocks { /* a zeroed struct is valid */
	struct clocks_reading *readings;
	uint32_t count, room;
	int64_t up_ms; /* at the last call of clocks_look() */
	int64_t own_ms; /* offset of the local clock */
	bool started, jumped;
	int64_t before_ms; /* if jumped: the offset before that */
	enum wire_clock_trust trust; /* of the local clock */
	/* The outcome of the vote. */
	int64_t best_ms; /* offset of the clock that is believed */
	int64_t earliest_ms; /* the lowest offset with as much support */
	bool current; /* a reading from after the last jump supports best_ms */
	bool undecided; /* another time has as much support */
};

void clocks_fini(struct clocks *c);

/* Note the local clock.  Return true if it has jumped. */
bool clocks_look(struct clocks *c, int64_t up_ms, int64_t wall_ms);
/* Replace a member's reading.  ERR_NOMEM. */
enum err clocks_heard(struct clocks *c, const struct clocks_reading *reading) MUST_USE;
void clocks_session_ended(struct clocks *c, uint64_t session);
void clocks_forget(struct clocks *c, const struct device_id *device);
/* Return a member's reading, or NULL.  It is valid until the next change. */
const struct clocks_reading *clocks_find(const struct clocks *c, const struct device_id *device);

bool clocks_agree(int64_t a_ms, int64_t b_ms);
/* Return the amount to add to the local clock to get the time for new changes. */
int64_t clocks_correction_ms(const struct clocks *c);
/* Return how far a clock with that offset is ahead of the one that is believed, or 0 if it agrees.
 */
int64_t clocks_error_ms(const struct clocks *c, int64_t offset_ms);

#endif
