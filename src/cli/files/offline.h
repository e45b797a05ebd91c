/* SPDX-License-Identifier: MIT */
/*
 * offline.h - a folder's store without its daemon: verified, and written out as plain files
 *
 * Both read the store alone, never an address of another device, and only the options change it.
 * name: a folder of this device, a path in its mount point, or the path of a store, with a slash in
 * it.
 */
#ifndef OFFLINE_H
#define OFFLINE_H

#include "config/exits.h"
#include <stdbool.h>

struct offline_options {
	bool rebuilds, repairs, accepts_loss;
	const char *import_from; /* a store, or NULL */
};

/* Verify journal, packs, signatures, seals, contents, and that the index shows the same tree;
 * rebuild: make the index anew first.  EXIT_FAILED: something is damaged, and is named. */
enum exits offline_fsck(const char *name, const struct offline_options *options);
/* The tree into dir, which is made, or empty.  EXIT_PARTLY: not all of it is here, or could be
 * written; what is not is named. */
enum exits offline_export(const char *name, const char *dir, const char *recovery_key);

#endif
