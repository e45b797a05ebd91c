// SPDX-License-Identifier: MIT
/*
 * context.c - the FUSE request that the calling thread is processing
 *
 * A thread reads a request and runs its handler before it reads the next one, so all state is
 * thread-local.  A thread serves one mount, and therefore holds at most one request lock.
 */
#include "fuse/cache/context.h"
#include <fcntl.h>
#include <linux/fuse.h>

#define UNIQUE_RESEND (UINT64_C(1) << 63) /* <linux/fuse.h> of Linux 6.9 */

static const struct policy_operands no_operands;

static thread_local const struct fuse_in_header *header;
static thread_local const struct policy_operands *replaced; /* NULL: the header decides */
static thread_local enum context_lock_mode lock_mode;

void context_set(const void *raw)
{
	header = raw;
	replaced = NULL;
}

const void *context_request(void)
{
	return header;
}

/* Return the node whose cached attributes and pages the kernel updates for the request, or 0. */
static uint64_t modified_node(void)
{
	switch (header->opcode) {
	case FUSE_OPEN: /* it may have O_TRUNC */
	case FUSE_WRITE:
	case FUSE_FALLOCATE:
	case FUSE_SETATTR:
	case FUSE_SETXATTR:
	case FUSE_REMOVEXATTR:
		return header->nodeid;
	case FUSE_COPY_FILE_RANGE:
	case CONTEXT_COPY_FILE_RANGE_64:
		return ((const struct fuse_copy_file_range_in *)(header + 1))->nodeid_out;
	default:
		return 0;
	}
}

struct policy_operands context_operands(struct nodes *nodes)
{
	if (replaced)
		return *replaced;
	const uint64_t nodeid = header ? modified_node() : 0;
	struct known node;

	if (!nodeid || !nodes_get(nodes, nodeid, &node))
		return no_operands;
	return (struct policy_operands){.inodes = {node.inode}};
}

void context_set_operands(const struct policy_operands *operands)
{
	replaced = operands ? operands : &no_operands;
}

bool context_is_mkstemp(void)
{
	if (!header || header->opcode != FUSE_CREATE)
		return false;
	const struct fuse_create_in *in = (const struct fuse_create_in *)(header + 1);

	return (in->flags & (O_ACCMODE | O_EXCL)) == (O_RDWR | O_EXCL) && !(in->mode & 077);
}

uint32_t context_thread(void)
{
	return header->pid;
}

uint64_t context_request_number(void)
{
	return header->unique & ~UNIQUE_RESEND;
}

bool context_is_resent(void)
{
	return header->unique & UNIQUE_RESEND;
}

struct ledger_entry *context_recovered(struct ledger *ledger, enum ledger_kind kind)
{
	return context_is_resent() ? ledger_find(ledger, kind, context_request_number()) : NULL;
}

enum context_lock_mode context_lock(pthread_rwlock_t *lock, enum context_lock_mode mode)
{
	const enum context_lock_mode previous = lock_mode;

	if (mode == previous)
		return previous;
	if (previous != CONTEXT_UNLOCKED)
		pthread_rwlock_unlock(lock);
	if (mode == CONTEXT_SHARED)
		pthread_rwlock_rdlock(lock);
	if (mode == CONTEXT_EXCLUSIVE)
		pthread_rwlock_wrlock(lock);
	lock_mode = mode;
	return previous;
}
