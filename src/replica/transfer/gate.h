/* SPDX-License-Identifier: MIT */
/*
 * gate.h - the only way in which a stored block leaves the index
 *
 * There is one function for each reason.  Each deletes the block's row and sets *ret_stored to its
 * size.  Each returns ERR_NOENT if the block is not stored, and may return ERR_NOMEM or ERR_IO.
 * ACT_FREE carries the reason, so that the simulator can check it against its disks.
 */
#ifndef PEERFS_GATE_H
#define PEERFS_GATE_H

#include "replica/step/step.h"
#include "replica/transfer/receipts.h"

/* Drop a block that no file, version or change needs. */
enum err gate_drop_dead(struct kv *kv, struct step *s, const struct hash *name,
			uint32_t *ret_stored) MUST_USE;

/* Drop a block of a batch that is done.  Returns ERR_REFUSED if it lacks receipts. */
enum err gate_drop_copy(struct kv *kv, struct step *s, const struct receipts_batch *batch,
			uint32_t position, uint32_t *ret_stored) MUST_USE;

/* Drop a block because the user has given --force. */
enum err gate_drop_forced(struct kv *kv, struct step *s, const struct hash *name,
			  uint32_t *ret_stored) MUST_USE;

/* Forget a block that has failed its checksum.  Its bytes stay until a good copy has arrived. */
enum err gate_forget_damaged(struct kv *kv, const struct hash *name) MUST_USE;

#endif
