/* SPDX-License-Identifier: MIT */
/* outlook.h - the blocks that are expected from one peer, and whether a program waits for them */
#ifndef OUTLOOK_H
#define OUTLOOK_H

#include <stdint.h>

struct fetch;

struct outlook {
	uint64_t owed_bytes; /* requested from the peer, and not stored yet */
	uint64_t rate; /* bytes a second */
	bool is_urgent; /* one of those blocks was requested because a program waits for it */
	bool is_awaited; /* a program waits for one of them, also if it was requested earlier */
	uint32_t queued_ahead; /* blocks of read-ahead that no peer has been asked for yet */
};

/* Describe the requests to a peer.  All fields are zero if it is no source of blocks. */
struct outlook fetch_outlook(const struct fetch *f, uint64_t peer);

#endif
