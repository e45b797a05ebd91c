/* SPDX-License-Identifier: MIT */
/*
 * ahead.h - whoever reads the files of a directory in order soon reads the next ones
 *
 * There are two orders: by name, as a shell or a viewer goes; and as the files were made, which is
 * how a directory is listed (cache/lists.c) and so how tar and cp go.  After AHEAD_AFTER reads of
 * absent files in one of them, the first bytes of the files that follow are wanted too, a window at
 * a time, each larger than the last: as many bytes as were read of the file before.
 */
#ifndef AHEAD_H
#define AHEAD_H

#include "replica/transfer/fetch.h"
#include "replica/transfer/mapping.h"

#define AHEAD_AFTER 3 /* absent files read in order before anything is fetched ahead */
#define AHEAD_FILES 32 /* looked at in the first window */
#define AHEAD_FILES_MAX 256
#define AHEAD_WINDOW_BYTES (16u << 20) /* that end a window */
#define AHEAD_FILE_BYTES (1u << 20) /* of each, at most */
#define AHEAD_USE_MS 10000 /* a file that is fetched ahead counts as used so much later */

struct ahead;
struct ahead *ahead_new(struct kv *kv, struct view *view, struct fetch *fetch);
void ahead_free(struct ahead *a); /* accepts NULL */
/* Report each file that is fetched ahead. */
void ahead_set_listener(struct ahead *a, void (*wants)(void *arg, struct inode_id file), void *arg);
/* End windows at so many bytes, if that is less than AHEAD_WINDOW_BYTES. */
void ahead_limit(struct ahead *a, uint64_t bytes);
/* A read of a file of that size; absent: some of its bytes are not here.  ERR_NOMEM, ERR_IO. */
enum err ahead_read(struct ahead *a, const struct step *step, struct inode_id inode,
		    struct span read, uint64_t size, bool absent) MUST_USE;

#endif
