/* SPDX-License-Identifier: MIT */
/*
 * parked.h - reads whose bytes are not here yet, and opens that wait for such a read
 *
 * A parked read is a small row: no worker, no buffer.  It is answered exactly once: with its
 * bytes, with the host's error, or with EINTR when its process is interrupted.
 */
#ifndef PARKED_H
#define PARKED_H

#include "fuse/callers.h"
#include "fuse/mount_impl.h"

enum err parked_new(struct mount *m, struct parked **ret) MUST_USE; /* starts its thread */
/* No more requests will come.  End the thread, and fail the opens that wait with ERR_STALE, which
 * makes the kernel repeat them.  The reads wait on, until one of the next two functions. */
void parked_halt(struct parked *p);
/* No more reads will come; answers those that wait with an error.  Before the session goes. */
void parked_stop(struct parked *p);
/* The same, but they wait on: the requests as the kernel sent them, for the next daemon to carry.
 */
#define PARKED_REQUEST 80 /* bytes of each */
void parked_hand_over(struct parked *p, struct wr *to);
void parked_free(struct parked *p); /* accepts NULL */

struct parked_read {
	uint64_t file, off;
	uint32_t len;
	bool direct; /* O_DIRECT: not for the kernel's pages */
};
/* Read through h and answer; now, or when the bytes come. */
void parked_read(struct parked *p, fuse_req_t req, struct handle *h, const struct parked_read *r);
void parked_again(struct parked *p, uint64_t tag, enum err err); /* the host's read_again() */
void parked_rest(struct parked *p); /* the buffers that it keeps at hand go */
uint64_t parked_count(struct parked *p);
void parked_list(struct parked *p, struct caller_reads *ret);

/* Answer an open, or with an error close its file first.  Any thread may call it. */
typedef void parked_open_end(fuse_req_t req, const struct fuse_file_info *fi, enum err e);
/* Finish the open of a shared file for reading.  end() is called exactly once: now, or after the
 * probe that shows whether the file can be read (replica/parts/fs/node_probe.h). */
void parked_open(struct parked *p, fuse_req_t req, struct handle *h,
		 const struct fuse_file_info *fi, parked_open_end *end);

/* Check that the caller of the request in progress may have a shared file that was just opened for
 * reading.  ERR_UNREACHABLE: it is a scanner, and would need a download. */
enum err parked_admit(struct mount *m, uint64_t file) MUST_USE;

/*
 * Finish a successful EV_OPEN of the request in progress.  Record the use of the file, unless the
 * caller is an indexer, and set fi->direct_io if the kernel must not read whole pages.  Clear
 * fi->keep_cache if the replica must see the reads.
 */
void parked_opened(struct mount *m, struct handle *h, const struct event *open,
		   struct fuse_file_info *fi);

#endif
