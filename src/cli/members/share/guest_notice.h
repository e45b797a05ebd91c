/* SPDX-License-Identifier: MIT */
/* guest_notice.h - the file that tells colleagues in their file managers about a guest */
#ifndef PEERFS_GUEST_NOTICE_H
#define PEERFS_GUEST_NOTICE_H

#include <jansson.h>

/* Write or remove the notice in a share's directory, so that it names the present guests.  The
 * share itself may have been removed.  A failure is a warning. */
void guest_notice_update(const json_t *share);

/* Do the same for a share whose record is gone, but whose exchange this computer still has.  A
 * restored computer may have written the notice again before it heard of the share's end. */
void guest_notice_update_former(const char *id);

#endif
