// SPDX-License-Identifier: MIT
/* supplier.c - see supplier.h */
#include "replica/retention/supplier.h"
#include "replica/transfer/mapping.h"

#define CHECKED_BLOCKS 65536

struct tally {
	struct kv *kv;
	uint32_t stored, missing;
};

static enum err count_block(void *arg, const struct missing *block)
{
	struct tally *tally = arg;

	if (mapping_has(tally->kv, &block->name) == ERR_NOENT)
		tally->missing++;
	else
		tally->stored++;
	return ERR_OK;
}

bool supplier_has(struct kv *kv, struct bytes manifest, bool is_author)
{
	struct tally tally = {.kv = kv};
	struct mapping_walk walk = {.show = count_block, .arg = &tally, .looks = CHECKED_BLOCKS};
	struct manifest root;

	if (manifest_decode(manifest, &root))
		return false;
	if (mapping_walk(kv, &root, &walk)) /* in doubt, keep the data */
		return true;
	if (walk.blind)
		return false;
	return !tally.missing || (is_author && tally.stored);
}
