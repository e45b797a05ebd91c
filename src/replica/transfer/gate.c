// SPDX-License-Identifier: MIT
/* gate.c - the only way in which a stored block leaves the index: see gate.h */
#include "replica/transfer/gate.h"
#include "replica/db/schema.h"
#include "replica/transfer/mapping.h"

static enum err delete_row(struct kv *kv, const struct hash *name)
{
	struct step_key key;

	step_key_init(&key, TABLE_PIECE);
	step_key_raw(&key, name->b, HASH_LEN);
	return kv_del(kv, step_key_view(&key));
}

static enum err drop(struct kv *kv, struct step *s, const struct hash *name,
		     enum free_reason reason, uint32_t *ret_stored)
{
	uint64_t addr;
	uint8_t kind;
	enum err e = mapping_piece(kv, name, &addr, &kind, ret_stored);

	if (e)
		return e;
	e = step_free(s, name, addr, *ret_stored, reason);
	if (e)
		return e;
	return delete_row(kv, name);
}

enum err gate_drop_dead(struct kv *kv, struct step *s, const struct hash *name,
			uint32_t *ret_stored)
{
	return drop(kv, s, name, FREE_DEAD, ret_stored);
}

enum err gate_drop_copy(struct kv *kv, struct step *s, const struct receipts_batch *batch,
			uint32_t position, uint32_t *ret_stored)
{
	assert(batch->phase == RECEIPTS_DONE);
	assert(batch->terms.gives_up); /* otherwise a holder might rely on this copy in turn */
	if (!receipts_suffice(batch, position))
		return ERR_REFUSED;
	const struct receipts_block *block = &batch->blocks[position];

	return drop(kv, s, &block->name, FREE_RECEIPT, ret_stored);
}

enum err gate_drop_forced(struct kv *kv, struct step *s, const struct hash *name,
			  uint32_t *ret_stored)
{
	return drop(kv, s, name, FREE_FORCED, ret_stored);
}

enum err gate_forget_damaged(struct kv *kv, const struct hash *name)
{
	const enum err e = mapping_has(kv, name);

	return e ? e : delete_row(kv, name);
}
