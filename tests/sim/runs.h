/* SPDX-License-Identifier: MIT */
/*
 * runs.h - worlds of one seed after the other, in child processes
 *
 * Many in each child: an assertion that fails in one does not hide the others, for the child notes
 * in shared memory which one it is at.
 */
#ifndef RUNS_H
#define RUNS_H

#include "excuses.h"
#include "world.h"

#define RUNS_FAILED_MAX 64

struct shared { /* with the children */
	uint64_t seed, done, bad;
	uint64_t applied; /* records */
	uint64_t counts[WORLD_COUNTS];
	uint64_t excuses[EXCUSES];
	uint64_t failed[RUNS_FAILED_MAX]; /* the first seeds that did */
};
struct order {
	struct options o;
	struct shared *shared;
	const char *script;
	uint64_t runs;
	unsigned seconds;
	bool twice, here, shrink; /* here: no child, for a debugger */
	bool varies; /* each seed runs a variation of the script */
};
struct shared *runs_shared(uint32_t count); /* so many, zeroed; ends the process without memory */
/* So many runs, or as many as there is time for; what fails is told. */
void runs_all(const struct order *r);

#endif
