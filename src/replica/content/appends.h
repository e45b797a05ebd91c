/* SPDX-License-Identifier: MIT */
/*
 * appends.h - publish files that are appended to in a loop less often
 *
 * Each version of a growing file stores its last chunk again, so a version per line costs hundreds
 * of times the size of a log.  A run is a series of closes of one file, each after an append and
 * within APPENDS_QUIET_USEC of the one before.  The first APPENDS_PROMPT closes of a run commit the
 * draft as usual.  Later ones leave it uncommitted for a delay that doubles with each version.
 *
 * A delayed draft is an ordinary draft in the journal, so it is as durable as any other.  It is
 * also a barrier (barrier.h), so no later change is published before it.  All delayed drafts are
 * committed together when one of their runs ends, one of their delays is over, or anything else is
 * changed. Several logs that are appended to in turn therefore do not flush each other.
 *
 * The runs are only in memory.  A start commits all closed drafts.
 */
#ifndef APPENDS_H
#define APPENDS_H

#include "replica/content/content.h"

#define APPENDS_RUNS 64 /* files that are tracked */
#define APPENDS_PROMPT 4
#define APPENDS_QUIET_USEC (1000u * 1000)
#define APPENDS_FIRST_DELAY_USEC (125u * 1000)
#define APPENDS_MAX_DELAY_USEC (8u * 1000 * 1000)
#define APPENDS_MAX_BYTES (16u << 20) /* so much is worth a version at once */
#define APPENDS_WRITER_USEC (500u * 1000) /* a commit waits so long for an append in progress */

struct appends_run {
	struct inode_id inode;
	uint32_t closes; /* counted up to APPENDS_PROMPT */
	uint64_t closed_usec, committed_usec, delay_usec;
	uint64_t draft; /* the number of the delayed draft, or 0 */
	uint64_t size; /* of that draft at its last close */
};

struct appends { /* a zeroed struct is valid */
	struct appends_run runs[APPENDS_RUNS];
	uint32_t delayed; /* runs that have a draft */
	uint64_t next_op; /* of the outbox when the first of them was delayed */
	bool flushing; /* they are committed as soon as all of them can be */
	uint64_t flushing_usec; /* since then */
};

/* Note an EV_RELEASE, before barrier_closing() does.  This may delay the file's draft. */
void appends_closing(struct appends *a, struct content *c, const struct step *s,
		     const struct event *ev);

/* Let appends_tick() commit the delayed drafts as soon as it can. */
void appends_flush(struct appends *a, uint64_t now);

/* Return when appends_tick() has work, or UINT64_MAX. */
uint64_t appends_deadline(const struct appends *a, struct content *c);
enum err appends_tick(struct appends *a, struct content *c, struct step *s) MUST_USE;
/* Assert the invariants. */
void appends_check(const struct appends *a, struct content *c);

#endif
