/* SPDX-License-Identifier: MIT */
/* fsck.h - verify or repair a store; offline.h says how it is named */
#ifndef FSCK_H
#define FSCK_H

#include "config/exits.h"

struct fsck_options {
	bool rebuilds, repairs, accepts_loss;
	const char *import_from; /* a store, or NULL */
};

/* Verify journal, packs, signatures, seals, contents, and that the index shows the same tree;
 * rebuild: make the index anew first.  EXIT_FAILED: something is damaged, and is named. */
enum exits fsck_run(const char *name, const struct fsck_options *options);

#endif
