/* SPDX-License-Identifier: MIT */
/*
 * node_io.h - what the replica needs from its owner to work with checkpoints
 *
 * The replica calls these within a step, as it calls the kv.  Their results depend only on the
 * journal and the keys.  A replica without them takes no part in checkpoints.
 */
#ifndef NODE_IO_H
#define NODE_IO_H

#include "codec/bundle.h"

struct node_io {
	void *arg;
	/* Read bytes of a journal entry that an earlier step has written. */
	enum err (*read)(void *arg, uint64_t at, uint8_t *to, uint32_t len);
	/* Decode a bundle of the journal, and decrypt it if this device has the key. */
	enum err (*open_bundle)(void *arg, struct bytes raw, struct bundle **ret);
	/* Compress and encrypt like the body of a bundle, under the newest key, and append. */
	enum err (*seal)(void *arg, struct bytes plain, const uint8_t nonce[SEAL_NONCE],
			 struct wr *to);
	/* Undo seal().  The caller frees *ret.  Returns ERR_NOENT without the key, and
	 * ERR_MALFORMED or ERR_FORGED for wrong bytes. */
	enum err (*open)(void *arg, struct bytes sealed, uint8_t **ret, size_t *len);
	/* Read a manifest node from the packs, and decrypt it.  The caller frees *ret.  This one
	 * may fail at any time, and may be NULL. */
	enum err (*open_node)(void *arg, const struct hash *name, uint64_t addr, uint32_t stored,
			      uint8_t **ret, size_t *len);
};

#endif
