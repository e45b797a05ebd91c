/* SPDX-License-Identifier: MIT */
/* selftest.h - write a record under a random secret and read it back, for "peerfs doctor" */
#ifndef SELFTEST_H
#define SELFTEST_H

#include "reach/mailboxes.h"
#include "reach/uplink.h"

/* A zeroed struct has never run. */
struct selftest {
	uint32_t id;
	enum reach_test_step step;
	bool has_failed;
	uint64_t deadline_ms; /* of the step */
	uint64_t replies_before;
	struct mailboxes writer, reader;
};

/* Start a test.  If one is running, its result counts for the new id. */
void selftest_start(struct selftest *test, struct uplink *uplink, uint32_t id, uint64_t now_ms);
bool selftest_is_running(const struct selftest *test);

/* Advance the test, and return when to call again. */
uint64_t selftest_run(struct selftest *test, struct uplink *uplink, uint64_t now_ms);

#endif
