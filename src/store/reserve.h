/* SPDX-License-Identifier: MIT */
/*
 * reserve.h - disk space that is set aside for work that frees space
 *
 * The file STORE/reserve holds allocated blocks and no data.  Work that must write before it can
 * free anything releases these blocks to the file system, one part at a time:
 *
 *	reserve_begin(r);
 *	while ((e = work()) == ERR_NOSPC && reserve_release(r))
 *		;
 *	reserve_end(r);
 *
 * Nothing else in the store may take space while the reserve is short.  Another program can take a
 * released part, so the journal and the index also keep blocks of their own (folder/admission.h).
 *
 * Any thread may call these functions.
 */
#ifndef RESERVE_H
#define RESERVE_H

#include <stdint.h>

#define RESERVE_FILE "reserve"

struct reserve;

/* Open the reserve of the store in dirfd, which must stay open.  Returns NULL without memory. */
struct reserve *reserve_open(int dirfd);
void reserve_close(struct reserve *r); /* accepts NULL */

/* Set the size of the reserve for a store of that many bytes, and fill it.  It does not grow into
 * the promised bytes of the free space. */
void reserve_resize(struct reserve *r, uint64_t store_bytes, uint64_t promised);

/* Take back missing space if the disk has some.  Returns true if the reserve is complete, and
 * makes no system call if it was complete before. */
bool reserve_fill(struct reserve *r);

/* Return true if the data log, or a pack's rewrite, may write now.  They may use released space,
 * but under a quota not the last half.  Makes no system call while the reserve is complete. */
bool reserve_admits_contents(struct reserve *r);

/* Bracket work that may release space.  Brackets may overlap.  The last end fills the reserve. */
void reserve_begin(struct reserve *r);
void reserve_end(struct reserve *r);

/* Give the next part to the file system.  Returns false if nothing is left. */
bool reserve_release(struct reserve *r);

/* Release a small part of the reserve of the store in dirfd, which a daemon may have open.  That
 * daemon notices at its next reserve_resize().  Returns false if nothing is left. */
bool reserve_lend(int dirfd);

#endif
