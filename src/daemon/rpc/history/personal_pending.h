/* SPDX-License-Identifier: MIT */
/*
 * personal_pending.h - the computers about whose personal files a recovery has had no answer yet
 *
 * The list is a file of the store (peerfs-personal(5)).  Any thread may call these functions.
 */
#ifndef PEERFS_PERSONAL_PENDING_H
#define PEERFS_PERSONAL_PENDING_H

#include "base/wr.h"
#include "folder/host.h"

/* Append the list to the empty *ret, as an array of struct device_id. */
void personal_pending_load(struct host *h, struct wr *ret);

bool personal_pending_has(struct host *h, const struct device_id *writer);

/* Put a computer at the end of the list, or take it off. */
enum err personal_pending_set(struct host *h, const struct device_id *writer,
			      bool is_pending) MUST_USE;

#endif
