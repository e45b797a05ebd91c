/* SPDX-License-Identifier: MIT */
/* hostseed.h - rebuild the missing blocks of a file from a local copy of its contents */
#ifndef PEERFS_HOSTSEED_H
#define PEERFS_HOSTSEED_H

#include "folder/host.h"

/* A part of the local copy. */
struct hostseed_window {
	int fd; /* has the bytes of range, starting at its offset 0 */
	struct span range;
	uint64_t next; /* result: where the next window should start */
	bool differs; /* result: the folder's file has other contents */
};

/*
 * Store the missing chunks of a file that are inside a window.  A chunk that cannot be rebuilt
 * stays missing, which is not an error.  Return ERR_AGAIN if a manifest node must be fetched first.
 * Call it without the lock, and not on the loop's thread.
 */
enum err hostseed_store(struct host *h, struct inode_id file,
			struct hostseed_window *window) MUST_USE;

/*
 * Compare a window with a version of a file, by the hashes in its manifest.  No chunk is read or
 * fetched.  Errors and threads are as for hostseed_store().
 */
enum err hostseed_compare(struct host *h, struct inode_id file, struct dot version,
			  struct hostseed_window *window) MUST_USE;

/* Handle WIRE_HEADER_ASK or WIRE_HEADERS, on the loop's thread. */
void hostseed_message(struct host *h, uint64_t session, const struct wire_message *m);

#endif
