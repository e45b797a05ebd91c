/* SPDX-License-Identifier: MIT */
/*
 * rewrite.h - move the live blocks out of one pack, and remove the pack
 *
 * One thread calls these functions, without the folder lock.
 */
#ifndef REWRITE_H
#define REWRITE_H

#include "replica/node.h"
#include "store/files.h"
#include "store/index.h"
#include "store/marks.h"

/* The parts of a folder that a rewrite uses.  All are borrowed. */
struct rewrite_folder {
	struct files *files;
	struct index *index;
	struct marks *marks;
	struct node *node;
	void *arg;
	/* Take the folder lock, after the threads that are waiting for it.  If the index must not
	 * be used any more, return an error without the lock. */
	enum err (*lock)(void *arg);
	void (*unlock)(void *arg);
	enum err (*step)(void *arg, struct event *ev);
};

/* Call show() under the folder lock for each block that the index has, in the order of the hashes,
 * until it fails.  The lock is released between small parts. */
typedef enum err rewrite_show(void *arg, const struct pack_piece *block, uint8_t kind);
enum err rewrite_scan_index(const struct rewrite_folder *f, rewrite_show *show, void *arg) MUST_USE;

/*
 * Find the live blocks of a pack.  The pack must end before marks_low().  Returns ERR_CLOSED once
 * *cancel is set, and ERR_DAMAGED if the pack must stay because a block in it awaits repair.
 */
struct rewrite;
enum err rewrite_begin(const struct rewrite_folder *f, uint32_t pack, const atomic_bool *cancel,
		       struct rewrite **ret) MUST_USE;

/*
 * Move the pack's last live blocks to the end of the store, and shorten the pack.  At least one
 * block is moved, and further ones up to max_bytes.  With 0, only the dead end of the pack is cut
 * off. *copied is increased by the bytes written.  Returns ERR_AGAIN if blocks are left, and ERR_OK
 * when the pack has been removed.  The call may be repeated after ERR_NOSPC, but after no other
 * error.  A remote pack also gives ERR_AGAIN if a block must be downloaded first.
 */
enum err rewrite_step(struct rewrite *w, uint64_t max_bytes, uint64_t *copied) MUST_USE;

/* Instead of moving the live blocks of a local pack, overwrite all its other bytes. */
enum err rewrite_wipe(struct rewrite *w) MUST_USE;

void rewrite_end(struct rewrite *w); /* accepts NULL */

#endif
