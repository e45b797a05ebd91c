/* SPDX-License-Identifier: MIT */
/*
 * metered.h - decide which blocks may be fetched over a metered connection
 *
 * Only the requests of this device are limited.  It sends changes and blocks as usual.
 */
#ifndef PEERFS_METERED_H
#define PEERFS_METERED_H

#include "replica/step/event.h"

enum metered_purpose { /* the most important comes first */
		       METERED_NEEDED, /* a program, a command, a member or the replica waits */
		       METERED_HELD, /* the file is kept or pinned */
		       METERED_PREFETCH, /* the file may be used later */
};

struct metered_request { /* zeroed: the block is needed */
	enum metered_purpose purpose;
	/* The rest is only for METERED_HELD. */
	uint64_t file_bytes; /* of the version that has the block */
	struct inode_id file; /* {0, 0} for an old version */
};

enum metered_path {
	METERED_NEAR, /* the block does not leave the local network */
	METERED_FAR, /* to a mapped port or a server, through a punched hole, or through a member */
	METERED_TUNNEL, /* through peerfs-reach */
};

/* Return true if a block may be fetched over a path.  is_copied: other keepers have its file. */
bool metered_allows(const struct metered_policy *policy, struct metered_request request,
		    enum metered_path path, bool is_copied);

/* Combine two requests for one block.  The result is allowed wherever one of them is. */
struct metered_request metered_combine(struct metered_request a, struct metered_request b);

#endif
