/* SPDX-License-Identifier: MIT */
/*
 * file_patch.h - replace a file by an upload of only the ranges that have changed
 *
 * The new file starts with the chunks of the one that it replaces, and has no name until it is
 * complete, like any upload.  "file_diff" finds the ranges, usually in another folder.
 */
#ifndef PEERFS_FILE_PATCH_H
#define PEERFS_FILE_PATCH_H

#include "daemon/rpc/edit/edit.h"

/* Answer the control method "file_diff". */
enum exits file_patch_diff(struct asked *a);

/* Give an open, empty file the contents that an upload with "ranges" replaces, up to its size.
 * Returns ERR_NOTSUP if the upload must bring all bytes. */
enum err file_patch_begin(const struct edit *edit, uint64_t file, uint64_t size) MUST_USE;

/* Return true if "ranges" are in order, and include all bytes that the old file lacks. */
bool file_patch_is_valid(const json_t *ranges, uint64_t old_size, uint64_t size);

/* Return one of them, or an empty range if it is malformed. */
struct span file_patch_range(const json_t *ranges, size_t index);

#endif
