/* SPDX-License-Identifier: MIT */
/*
 * thinning_wire.h - the bodies of WIRE_HISTORY with which a full keeper prepares to thin early
 *
 * peerfs-checkpoint(5) has the layouts.  Their kinds follow those of history_wire.h, and releases
 * up to 0.11.0 skip them.
 */
#ifndef PEERFS_THINNING_WIRE_H
#define PEERFS_THINNING_WIRE_H

#include "base/vector.h"

constexpr uint32_t THINNING_NOTICES_MAX = 32;
constexpr uint32_t THINNING_PRESENT_MAX = 256;

enum thinning_kind { THINNING_NOTICES = 4, THINNING_QUESTION, THINNING_ANSWER };

struct thinning_wire {
	enum thinning_kind kind;
	uint64_t number; /* of a question, and repeated in its answer */
	/* NOTICES and QUESTION: the notices.  ANSWER: the bundles that the sender may have passed
	 * to a device that is not present. */
	const struct vector *vector;
	struct bytes present; /* QUESTION: gossip_id() of each device that is asked, 8 bytes each */
	uint64_t log, writer; /* ANSWER: the sender's current incarnation and writer id */
	int64_t yielded_ms; /* ANSWER: it may have dropped the versions that it ended until then */
};

/* Return true if a body of WIRE_HISTORY has one of these kinds. */
bool thinning_wire_matches(struct bytes body);

void thinning_wire_encode(struct wr *w, const struct thinning_wire *m);

/* Decode a body.  The caller owns the vector, and "present" is borrowed.  Returns ERR_MALFORMED or
 * ERR_NOMEM. */
enum err thinning_wire_decode(struct bytes body, struct thinning_wire *ret) MUST_USE;

#endif
