/* SPDX-License-Identifier: MIT */
/*
 * vector_delta.h - the contents of a VECTOR message, and the DELTA between two of them
 *
 * Both ends of a session remember the last one in each direction.  A DELTA only saves bytes: its
 * receiver rebuilds the whole message and handles that.
 */
#ifndef PEERFS_VECTOR_DELTA_H
#define PEERFS_VECTOR_DELTA_H

#include "replica/oplog/log.h"

struct vector_delta_base { /* a zeroed struct has no vector yet */
	const struct vector *vector; /* owned */
	struct wr heads; /* WIRE_HEAD bytes for each entry */
	struct hash roster;
};

/* Free the contents and leave a zeroed struct. */
void vector_delta_base_fini(struct vector_delta_base *p);

/* Describe a vector of this device's bundles.  Returns ERR_NOMEM. */
enum err vector_delta_base_of_log(struct log *log, const struct vector *vector,
				  const struct hash *roster,
				  struct vector_delta_base *ret) MUST_USE;

/* Copy a received VECTOR.  Empty heads count as zeros.  Returns ERR_NOMEM. */
enum err vector_delta_base_of_message(const struct vector *vector, struct bytes heads,
				      const struct hash *roster,
				      struct vector_delta_base *ret) MUST_USE;

/* Return the DELTA that turns old into new.  Its entries are stored in buffer. */
struct gossip vector_delta_diff(const struct vector_delta_base *old,
				const struct vector_delta_base *new, struct wr *buffer);

/* Apply a DELTA.  Returns ERR_MALFORMED if the result has too many entries, or ERR_NOMEM. */
enum err vector_delta_apply(const struct vector_delta_base *old, const struct gossip *delta,
			    struct vector_delta_base *ret) MUST_USE;

/* Return the sequence number that an incarnation would have after vector_delta_apply(). */
uint64_t vector_delta_peek(const struct vector_delta_base *old, const struct gossip *delta,
			   uint64_t inc);

#endif
