/* SPDX-License-Identifier: MIT */
/*
 * cpace.h - a strong key from a weak password: CPace over ristretto255 and SHA-512
 *
 * draft-irtf-cfrg-cpace, initiator and responder; names are the draft's.  Whoever does not know the
 * password tests one guess by taking part, and none by listening.  Pure.
 */
#ifndef CPACE_H
#define CPACE_H

#include "base/bytes.h"
#include "base/err.h"

#define CPACE_POINT 32
#define CPACE_ISK 64
#define CPACE_PART_MAX 127 /* bytes of each input: its length is then one byte */

struct cpace { /* wipe it when done */
	bool initiator;
	uint8_t scalar[32], share[CPACE_POINT]; /* the share goes to the other side */
};
struct cpace_inputs { /* the same on both sides */
	struct bytes prs, ci, sid, ad_initiator, ad_responder; /* prs: the password */
};
/* random: 32 fresh bytes.  ERR_INVAL: they are a scalar of 0. */
enum err cpace_init(struct cpace *c, bool initiator, const struct cpace_inputs *in,
		    const uint8_t random[32]) MUST_USE;
/* The key, which is the other's if the password was.  ERR_FORGED: theirs is no point, or the
 * neutral one. */
enum err cpace_finish(const struct cpace *c, const struct cpace_inputs *in,
		      const uint8_t theirs[CPACE_POINT], uint8_t isk[CPACE_ISK]) MUST_USE;

#endif
