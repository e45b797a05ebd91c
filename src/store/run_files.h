/* SPDX-License-Identifier: MIT */
/*
 * run_files.h - the files of sorted runs in the directory of an index
 *
 * A run is named after its id, which is random.  A name therefore never gets other contents, and a
 * copy of a store that mixes files of different moments lacks a file instead of having a wrong one.
 */
#ifndef RUN_FILES_H
#define RUN_FILES_H

#include "base/err.h"
#include <stddef.h>
#include <stdint.h>

/* Open the file of a run, or create one with a new id.  Both return -1 and set errno on failure. */
int run_files_open(int dir, uint64_t id);
int run_files_create(int dir, uint64_t *ret_id);

/* Add up the sizes of all runs in a directory. */
uint64_t run_files_bytes(int dir);
/* Give another directory all runs, durably.  They are linked if possible, and else copied. */
enum err run_files_copy(int from, int to) MUST_USE;
/* Remove all runs except those with the given ids. */
enum err run_files_remove(int dir, const uint64_t *kept, size_t count);

#endif
