/* SPDX-License-Identifier: MIT */
/* paper_methods.h - the control methods for the user's paper, and the paper in "status" */
#ifndef PEERFS_PAPER_METHODS_H
#define PEERFS_PAPER_METHODS_H

#include "daemon/rpc/method.h"
#include "daemon/rpc/person_view.h"

extern const struct method paper_methods[];

/* If this computer has a paper, add "paper" to the status and to each of its folders.  Add
 * "paper_id" to the other owner keys that one "trust_paper" would trust together. */
void paper_methods_add_status(struct daemon *d, const struct person_view *view, json_t *status);

#endif
