/* SPDX-License-Identifier: MIT */
/* choice.h - choose the peer from which a block is requested */
#ifndef PEERFS_CHOICE_H
#define PEERFS_CHOICE_H

#include "replica/transfer/inquiry.h"

enum choice_reason {
	CHOICE_NONE, /* all peers have refused the block */
	CHOICE_NEARBY, /* a nearby peer has reported a copy */
	CHOICE_HELPER, /* a helper is fetching the new blocks anyway */
	CHOICE_FASTEST,
};

struct choice {
	enum choice_reason reason;
	struct source *source; /* NULL with CHOICE_NONE */
	uint64_t delay; /* the expected time until the block arrives */
};

struct choice_request { /* all pointers are borrowed */
	struct source_table *sources;
	const struct ratelimit *pace; /* the download limit of each class */
	uint64_t now;
	uint32_t bytes;
	bool urgent; /* a program waits */
	const struct source_set *refused, *late, *offers;
	const struct inquiry *inquiry; /* NULL if the block may not be delayed to save traffic */
};

/* Choose the source of a block.  The source may have no room for the request yet. */
struct choice choice_make(const struct choice_request *request);

/* Return the time before which a request that was sent at asked_at should not be repeated
 * elsewhere, although it takes longer than expected.  Returns 0 if there is no reason to wait. */
uint64_t choice_stays_until(const struct source_table *sources, const struct source *asked,
			    enum choice_reason reason, uint64_t asked_at, uint64_t now);

#endif
