/* SPDX-License-Identifier: MIT */
/* version_fetch.h - fetch the missing blocks of a version that no file shows */
#ifndef VERSION_FETCH_H
#define VERSION_FETCH_H

#include "codec/manifest.h"

struct node;

struct version_fetch { /* it starts zeroed */
	bool is_local; /* only check which blocks are here */
	bool is_waiting; /* for a block */
	uint64_t offset;
	struct hash awaited; /* the last request; zero it to have that repeated */
};

/* Look at some blocks, and request the missing ones.  Returns ERR_AGAIN until all blocks are here,
 * and ERR_UNREACHABLE if the peers lack one. */
enum err version_fetch_step(struct node *n, struct version_fetch *f,
			    const struct manifest *manifest) MUST_USE;
/* Return true if a step can make progress. */
bool version_fetch_is_ready(const struct node *n, const struct version_fetch *f);

#endif
