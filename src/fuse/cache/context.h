/* SPDX-License-Identifier: MIT */
/*
 * context.h - the FUSE request that the calling thread is processing
 *
 * libfuse passes a handler the arguments of a request, but not its header.  This module keeps the
 * raw request for each thread, its operands, and the mode in which the thread holds the mount's
 * request lock.
 */
#ifndef CONTEXT_H
#define CONTEXT_H

#include "fuse/cache/ledger.h"
#include "fuse/cache/nodes.h"
#include "fuse/cache/policy.h"
#include <pthread.h>

#define CONTEXT_COPY_FILE_RANGE_64                                                                 \
	53 /* an opcode of Linux 6.18, with the body of the older one                              \
	    */

/*
 * Make raw the calling thread's current request.  raw starts with a struct fuse_in_header and must
 * stay valid until the next call.  NULL means that the thread has no request.
 */
void context_set(const void *raw);

/* Return the current request as the kernel sent it, or NULL. */
const void *context_request(void);

/*
 * Return the operands of the current request, or zeros if there is none.  A request that modifies
 * one file has that file's inode as its operand.  Other requests have none by default.
 */
struct policy_operands context_operands(struct nodes *nodes);

/*
 * Replace the operands until the next call or the next request.  They are borrowed.  NULL means
 * that the kernel does not expect the changes that follow.
 */
void context_set_operands(const struct policy_operands *operands);

/* Return true if the request creates a file as mkstemp(3) does: exclusively, for reading and
 * writing, and for its owner alone.  Shells, cp, tar and git open new files only for writing. */
bool context_is_mkstemp(void);

/* The next four functions need a current request. */

/* Return the id of the thread that made the system call. */
uint32_t context_thread(void);

/* Return the kernel's number for the request.  A resent request keeps its number. */
uint64_t context_request_number(void);

/* Return whether the kernel resent the request after a crash.  It may have been executed before. */
bool context_is_resent(void);

/*
 * Return the ledger entry of this kind that the crashed daemon wrote for the request.  Return NULL
 * if there is none, or if the request was not resent.
 */
struct ledger_entry *context_recovered(struct ledger *ledger, enum ledger_kind kind);

enum context_lock_mode {
	CONTEXT_UNLOCKED, /* for long work that uses no file handle */
	CONTEXT_SHARED, /* the mode in which every request starts */
	CONTEXT_EXCLUSIVE /* no other request runs */
};

/*
 * Change the mode in which the calling thread holds the request lock, and return the previous mode.
 * The lock is released in between, so the thread must hold no other lock.
 */
enum context_lock_mode context_lock(pthread_rwlock_t *lock, enum context_lock_mode mode);

#endif
