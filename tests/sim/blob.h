/* SPDX-License-Identifier: MIT */
/*
 * blob.h - bytes that several hold: messages on their way, and the sealed pieces on all disks
 *
 * A piece is the same wherever it rests and travels.  So it lies in memory once, as the message
 * that brings it, and what was found out about it once holds for everybody who holds it.
 *
 * I1  bytes change only in the hands of who holds them alone
 */
#ifndef BLOB_H
#define BLOB_H

#include "base/ids.h"
#include <stdlib.h>

struct blob {
	uint8_t *at;
	size_t len;
	uint32_t refs;
	bool named; /* name is that of the piece in it */
	bool sound; /* the piece has been opened */
	struct hash name;
};

/* NOLINTNEXTLINE(readability-non-const-parameter): the blob owns and frees the bytes */
static inline struct blob *blob_take(uint8_t *take, size_t len) /* malloc'd */
{
	struct blob *b = malloc(sizeof(*b));

	assert(b && take);
	*b = (struct blob){.at = take, .len = len, .refs = 1};
	return b;
}

static inline struct blob *blob_copy(struct bytes of)
{
	uint8_t *p = malloc(of.len + 1);

	assert(p);
	if (of.len)
		memcpy(p, of.at, of.len);
	return blob_take(p, of.len);
}

static inline struct bytes blob_view(const struct blob *b)
{
	return (struct bytes){b->at, b->len};
}

static inline struct blob *blob_ref(struct blob *b)
{
	b->refs++;
	return b;
}

static inline void blob_drop(struct blob *b) /* accepts NULL */
{
	if (!b || --b->refs)
		return;
	free(b->at);
	free(b);
}

/* The same bytes in the caller's hands alone, for it to change; takes b. */
static inline struct blob *blob_own(struct blob *b)
{
	if (b->refs > 1) {
		struct blob *own = blob_copy(blob_view(b));
		blob_drop(b);
		b = own;
	}
	b->named = b->sound = false;
	return b;
}

#endif
