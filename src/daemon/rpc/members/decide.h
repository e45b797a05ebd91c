/* SPDX-License-Identifier: MIT */
/* decide.h - find the member that a request is about */
#ifndef DECIDE_H
#define DECIDE_H

#include "daemon/rpc/candidates.h"
#include "daemon/rpc/method.h"

/* Find the request's "device" in its "folder", or in all folders.  With or_former, a former
 * member that can be revoked is found too.  The errors are EXIT_NO_SUCH and EXIT_USAGE. */
enum exits decide_find_member(struct asked *a, bool or_former, struct candidate *ret);

#endif
