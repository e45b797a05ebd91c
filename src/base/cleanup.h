/* SPDX-License-Identifier: MIT */
/*
 * cleanup.h - variables that are released when they go out of scope
 *
 * Initialize such a variable where it is declared.  A type of a higher layer has its macro next to
 * its destructor, as auto_fd has in os/fdio.h.
 */
#ifndef CLEANUP_H
#define CLEANUP_H

#include "base/wr.h"
#include <stdlib.h>

#define auto_wr __attribute__((cleanup(wr_fini))) struct wr
#define auto_free __attribute__((cleanup(cleanup_free))) /* for any pointer from malloc() */

static inline void cleanup_free(void *pointer)
{
	free(*(void **)pointer);
}

#endif
