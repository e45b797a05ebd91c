/* SPDX-License-Identifier: MIT */
/* personal_losses.h - name the member that has removed or replaced the user's sealed copies */
#ifndef PEERFS_PERSONAL_LOSSES_H
#define PEERFS_PERSONAL_LOSSES_H

#include "daemon/rpc/method.h"
#include "daemon/rpc/person_view.h"

/* Add "personal_copies_removed" to a folder of the status, if there are any. */
void personal_losses_add_status(struct folder *f, const struct person_view *view, json_t *folder);

#endif
