/* SPDX-License-Identifier: MIT */
/* store_repair.h - the parts of fsck that deal with damaged and orphaned stores */
#ifndef STORE_REPAIR_H
#define STORE_REPAIR_H

#include "config/exits.h"
#include "folder/host.h"

/* Return how far a store's index has read the journal, or 0 if it is unusable.  scratch is created
 * and removed.  Call it before there are threads. */
uint64_t store_repair_index_end(const char *store, const char *scratch);
/* Repair a store and its store of ignored files, print the result, and set *ret to the exit code.
 * Returns ERR_NODATA if the journals need nothing.  Errors are not printed. */
enum err store_repair_run(const struct host_config *c, const char *scratch, bool accepts_loss,
			  enum exits *ret) MUST_USE;
/* Copy the intact blocks of another store of the folder.  ERR_INVAL: it is of another folder. */
enum err store_repair_import(const struct host_config *c, const char *from) MUST_USE;

#endif
