/* SPDX-License-Identifier: MIT */
/* evict_files.h - peerfs evict */
#ifndef PEERFS_EVICT_FILES_H
#define PEERFS_EVICT_FILES_H

#include "config/exits.h"

enum evict_files_mode {
	EVICT_FILES_DEFER, /* files whose keepers are away go later */
	EVICT_FILES_CHECKED, /* nothing goes if a needed keeper is away */
	EVICT_FILES_UNUSED, /* as EVICT_FILES_DEFER, but recently used files stay */
	EVICT_FILES_FORCE /* promises replace receipts */
};

/* Evict the contents at and below a path, and print the result. */
enum exits evict_files(const char *path, enum evict_files_mode mode);

#endif
