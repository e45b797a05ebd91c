/* SPDX-License-Identifier: MIT */
/*
 * paced.h - opens that are done, and answered later: how a process is slowed
 *
 * A read that is held back would keep its pages locked, and one of the kernel's places for
 * read-ahead taken, for all programs.  An open holds nothing that another needs.
 */
#ifndef PACED_H
#define PACED_H

#include "fuse/mount_impl.h"

/* answer() is called once for each open, under no lock.  NULL: no memory. */
struct paced *paced_new(void (*answer)(fuse_req_t req, const struct fuse_file_info *fi));
/* Answer at due, a time of clock_usec(); at once if its process gets a signal, or memory lacks. */
void paced_open(struct paced *p, fuse_req_t req, const struct fuse_file_info *fi, uint64_t due);
/* No more opens will come; those that wait are answered now.  Accepts NULL. */
void paced_stop(struct paced *p);
void paced_free(struct paced *p); /* after paced_stop(), if an open came; accepts NULL */
uint64_t paced_count(struct paced *p); /* that wait */

#endif
