/* SPDX-License-Identifier: MIT */
/* recovery_build.h - fill a new store from the spool file of folder/bucket/recovery_fetch.h */
#ifndef RECOVERY_BUILD_H
#define RECOVERY_BUILD_H

#include "folder/host.h"

/*
 * Import the spool into the store of c, which host_prepare() has made, and make this device a
 * keeper of the whole folder.  The store is closed and durable afterwards.  *ret_missing is the
 * number of roster records and bundles that the replica did not accept.
 *
 * ERR_REFUSED: the spool does not make this device an admin.  ERR_MALFORMED: it is no spool.
 */
enum err recovery_build_store(const struct host_config *c, int spool_fd,
			      uint64_t *ret_missing) MUST_USE;

#endif
