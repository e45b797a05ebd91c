/* SPDX-License-Identifier: MIT */
/* lost_files.h - "peerfs wait --pulled": the missing files that only a removed device had */
#ifndef LOST_FILES_H
#define LOST_FILES_H

#include "daemon/folders.h"

/*
 * Examine the pinned and kept files whose download has failed, or with is_alone all missing files.
 * If there are some, and no member is known to have any of them, return true, and append a sentence
 * that names them and a space to *say.  This may walk the whole tree.  Call it without the lock.
 */
bool lost_files_find(struct daemon *d, struct folder *f, bool is_alone, struct folders_say *say);

#endif
