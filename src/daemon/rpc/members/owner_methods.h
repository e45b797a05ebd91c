/* SPDX-License-Identifier: MIT */
/* owner_methods.h - carry out a request about a folder's owner key */
#ifndef PEERFS_OWNER_METHODS_H
#define PEERFS_OWNER_METHODS_H

#include "folder/loop/loop.h"
#include "replica/parts/peers/node_owner.h"

/* Write the records, and flush them.  The errors are those of EV_OWNER, and ERR_ROFS. */
enum err owner_methods_run(struct folder *f, struct owner_request *request) MUST_USE;

#endif
