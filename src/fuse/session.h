/* SPDX-License-Identifier: MIT */
/*
 * session.h - start a libfuse session on a connection that another process has mounted
 *
 * The INIT exchange is complete before a session is returned, so no other thread takes part in it.
 */
#ifndef PEERFS_SESSION_H
#define PEERFS_SESSION_H

#include "fuse/mount_impl.h"

/* The kernel's INIT request, without the flags that were not accepted. */
struct session_terms {
	alignas(8) uint8_t init[LEDGER_INIT_MAX];
	uint32_t len;
};

struct session_config {
	int device; /* the connection; the session makes its own copy */
	const struct fuse_lowlevel_ops *ops;
	void *userdata;
	bool only_root; /* refuse the requests of all users except the owner and root */
};

/*
 * Start the first session of a connection, and answer the kernel's INIT request.  Returns
 * ERR_CLOSED if there is no such request, and ERR_VERSION if libfuse refuses the session.
 */
enum err session_begin(const struct session_config *config, struct session_terms *ret_terms,
		       struct fuse_session **ret) MUST_USE;

/*
 * Start a session on the terms of an earlier one.  The kernel does not notice it.  Returns
 * ERR_DAMAGED if init is no INIT request, and ERR_VERSION if libfuse refuses the session.
 */
enum err session_resume(const struct session_config *config, struct bytes init,
			struct session_terms *ret_terms, struct fuse_session **ret) MUST_USE;

/* Rewrite a request from the kernel into a form that every libfuse understands.  Call it once. */
void session_translate(const struct session_terms *terms, struct fuse_buf *request);

#endif
