/* SPDX-License-Identifier: MIT */
/* decide.h - find the member that a request is about */
#ifndef DECIDE_H
#define DECIDE_H

#include "daemon/rpc/candidates.h"
#include "daemon/rpc/method.h"

/* Find the request's "device" in its "folder", or in all folders.  With or_former, a former
 * member that can be revoked is found too.  The errors are EXIT_NO_SUCH and EXIT_USAGE. */
enum exits decide_find_member(struct asked *a, bool or_former, struct candidate *ret);

enum decide_name { DECIDE_NO_DEVICE, DECIDE_FORMER_MEMBER, DECIDE_MEMBER };

/* Find out whether a word names a device in a folder, or in any if folder is NULL.  If it names one
 * present member, set *ret_member. */
enum decide_name decide_judge_name(struct asked *a, const char *folder, const char *word,
				   struct device_id *ret_member);

/* Return true if a folder has changes of a device that can be accepted, or else rejected. */
bool decide_is_due(struct daemon *d, const char *folder, const struct device_id *device,
		   bool accept);

#endif
