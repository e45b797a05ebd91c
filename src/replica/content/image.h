/* SPDX-License-Identifier: MIT */
/*
 * image.h - a database as SQLite's recovery would leave it, without copying a byte
 *
 * An image starts as a snapshot of a journal.  Bytes in the data log never change, so the snapshot
 * is a list of extents, and later writes to the journal do not affect it.  In this phase, the image
 * reads as the journal.  After image_recover() it reads as the database, with the pages of the
 * journal in their places.  An image is only in memory.  After a crash, a new one is made.
 */
#ifndef IMAGE_H
#define IMAGE_H

#include "codec/sqlite.h"
#include "replica/content/work.h"
#include "replica/transfer/mapping.h"

struct image;

/* Take a snapshot of the draft of a journal.  Return ERR_NOMEM or ERR_IO on failure. */
enum err image_new(struct extents *x, const struct work *journal, enum sqlite_kind kind,
		   struct image **ret) MUST_USE;
void image_free(struct image *im); /* accepts NULL */

/* Return the kind of the journal while it has yet to be read, and SQLITE_NONE afterwards. */
enum sqlite_kind image_needs(const struct image *im);

/* Return the manifest that the journal lies over.  It may be empty. */
struct bytes image_journal_base(const struct image *im);

/* Turn the image into the database.  The pages are copied.  Return ERR_NOMEM on failure. */
enum err image_recover(struct image *im, const struct sqlite_recovery *r) MUST_USE;

struct image_base {
	struct kv *kv;
	struct bytes manifest; /* of the database at the time of the snapshot; may be empty */
};
/* Map a range, as mapping_range() does. */
enum err image_map(const struct image *im, const struct image_base *base, uint64_t off,
		   uint64_t len, struct sink *sink) MUST_USE;

/* Return whether the journal replaces any byte of the database from off up to end. */
bool image_replaces(const struct image *im, uint64_t off, uint64_t end);

/* Get the first replaced page that ends after off, or return false. */
bool image_next_page(const struct image *im, uint64_t off, struct extent *ret);

/* Return whether the snapshot is in more than one segment of the data log. */
bool image_is_scattered(const struct image *im);

/* Return whether the snapshot may need this segment of the data log. */
bool image_uses_segment(const struct image *im, uint64_t segment);

#endif
