/* SPDX-License-Identifier: MIT */
/*
 * deferred.h - the files that the user has evicted while their keepers could not be reached
 *
 * The list is in the index, but not in the journal.  If it is lost, the contents stay.
 * Errors are ERR_NOMEM and ERR_IO.
 */
#ifndef PEERFS_DEFERRED_H
#define PEERFS_DEFERRED_H

#include "replica/step/step.h"

enum err deferred_add(struct kv *kv, struct inode_id file, struct dot version) MUST_USE;
enum err deferred_remove(struct kv *kv, struct inode_id file) MUST_USE; /* it need not be listed */
/* Return true if a file is listed with this version. */
bool deferred_has(struct kv *kv, struct inode_id file, struct dot version);
/* Advance *file, which starts as zeros, to the next listed one.  Returns ERR_NOENT at the end. */
enum err deferred_next(struct kv *kv, struct inode_id *file) MUST_USE;

#endif
