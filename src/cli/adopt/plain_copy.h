/* SPDX-License-Identifier: MIT */
/* plain_copy.h - copy a mounted folder into a plain directory: the reverse of an adoption */
#ifndef PLAIN_COPY_H
#define PLAIN_COPY_H

#include "config/exits.h"
#include <stdint.h>

/*
 * Create the directory copy, and fill it with everything in the folder that is mounted on dir.  On
 * success the copy is complete, verified and durable, and has *ret_files entries besides
 * directories.  Errors are printed.
 */
enum exits plain_copy_make(const char *dir, const char *copy, uint64_t *ret_files);

/* Remove a copy, if it exists.  Symbolic links and mount points are not followed. */
void plain_copy_remove(const char *copy);

#endif
