/* SPDX-License-Identifier: MIT */
/*
 * vector.h - version vectors: incarnation -> highest bundle held
 *
 * Immutable once made and shared by counted reference, as a head keeps the vector of its bundle.
 * Entries are sorted by incarnation, none with seq 0.  Counts are not atomic: one owner, the
 * node under its lock; whoever decodes outside hands the reference over.
 *
 * A vector may be folded: one entry, ENDED_MARK, then replaces those of the ended logs up to a
 * generation (base/ended.h).  The functions below give the same results for both forms if one of
 * their arguments is bound to the table of those logs.  Otherwise a folded vector seems to lack
 * them.
 */
#ifndef VECTOR_H
#define VECTOR_H

#include "base/ended.h"

#define VECTOR_MAX 4096 /* incarnations in one vector */

struct vector {
	uint32_t refs;
	uint32_t count;
	const struct ended *ended; /* the table that it is bound to, or NULL; not encoded */
	struct where at[]; /* inc ascending */
};

struct vector *vector_new(const struct where *at,
			  uint32_t count); /* sorted input; NULL: no memory */
struct vector *vector_ref(const struct vector *v); /* one more reference; accepts NULL */
void vector_unref(const struct vector *v); /* accepts NULL */
uint64_t vector_get(const struct vector *v, uint64_t inc); /* 0 if absent; v may be NULL: empty */
/* A new vector like v but with inc at seq (0 removes); caller owns it.  NULL: no memory. */
struct vector *vector_with(const struct vector *v, uint64_t inc, uint64_t seq);
/* What both cover, and what covers both; NULL may be given for empty.  NULL: no memory. */
struct vector *vector_meet(const struct vector *a, const struct vector *b);
struct vector *vector_join(const struct vector *a, const struct vector *b);
bool vector_covers(const struct vector *big, const struct vector *small); /* NULL is empty */
bool vector_equal(const struct vector *a, const struct vector *b);
/* Bind a vector to a table in place.  Vectors that are computed from it inherit the table. */
void vector_bind(const struct vector *v, const struct ended *table); /* accepts NULL */
/* Return the generation that a vector names, or 0 if it is not folded. */
uint64_t vector_generation(const struct vector *v);
/* Return a reference to a bound vector that is folded as far as possible, up to a generation.  The
 * result is NULL if v is NULL, or if there is no memory. */
struct vector *vector_fold(const struct vector *v, uint64_t limit);
/* The same for the form that lists every log. */
struct vector *vector_unfold(const struct vector *v);
/* count u32, then (inc u64, seq u64) each; NULL is written as empty */
void vector_encode(struct wr *w, const struct vector *v);
/* ERR_MALFORMED unless sorted, nonzero, at most VECTOR_MAX; the caller owns *ret. */
enum err vector_decode(struct rd *r, struct vector **ret) MUST_USE;

#endif
