/* SPDX-License-Identifier: MIT */
/* generation.h - tell callers that cache the paths of directories when those may have changed */
#ifndef GENERATION_H
#define GENERATION_H

#include "base/bytes.h"

struct view;

/*
 * Return a number that grows whenever a directory appears, disappears or moves, whether by a local
 * or a remote record, a rebuild, or a trial that is undone.  So does it for an entry whose name
 * starts with IGNORE_FILE_NAME, which generation_keeps_path() therefore treats like a directory.
 */
uint64_t generation_now(const struct view *v);

/*
 * Return true if a path certainly leads to the same directories as in the generation since, or
 * still to none.  Each name of the path is followed by a NUL.
 */
bool generation_keeps_path(const struct view *v, uint64_t since, struct bytes path);

/* For the view: note that a directory has got or lost this name, or that anything has changed. */
void generation_note_name(struct view *v, struct bytes name);
void generation_note_all(struct view *v);

#endif
