/* SPDX-License-Identifier: MIT */
/* silence.h - find the keepers that still have a session, but send nothing at all */
#ifndef SILENCE_H
#define SILENCE_H

#include "daemon/folders.h"
#include "replica/parts/copies/grade.h"

struct silence_probe {
	struct device_id keeper;
	uint64_t session, received; /* when the PING was sent */
};

struct silence { /* zeroed at first; one serves the folders of a request in turn */
	struct silence_probe probes[MEMBERS_MAX];
	uint32_t probe_count;
	struct grade_silent keepers; /* the result, for the current folder */
	struct grade_silent earlier; /* the results for the folders before it */
};

/* Send a PING towards each reachable keeper of a folder.  Call it without the lock. */
void silence_begin(struct silence *s, struct loop *loop, struct folder *f);

/* List the keepers from which nothing has arrived since silence_begin().  Unless they have had
 * enough time to answer, list only those that were also silent in an earlier folder. */
void silence_update(struct silence *s, struct loop *loop, bool had_time);

/*
 * Ask the reachable keepers to check their disks, and wait a while for their answers.  End the
 * sessions of those that send nothing at all, so that the replica treats them as unreachable.
 */
enum err silence_check_keepers(struct loop *loop, struct folder *f) MUST_USE;

/* Send a PING to each connected member of a list.  Returns true as soon as bytes arrive from one of
 * them, or false after the timeout. */
bool silence_await_answer(struct loop *loop, const struct node_member *members, uint32_t count,
			  uint64_t timeout_ms);

#endif
