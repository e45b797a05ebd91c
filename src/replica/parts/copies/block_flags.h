/* SPDX-License-Identifier: MIT */
/* block_flags.h - one byte of flags for each of very many blocks, in about 40 bytes each */
#ifndef BLOCK_FLAGS_H
#define BLOCK_FLAGS_H

#include "base/hashtable.h"
#include "base/ids.h"

struct block_flags { /* a zeroed struct is empty */
	struct hashtable table;
};

uint8_t block_flags_get(const struct block_flags *all, const struct hash *name); /* 0 if unset */
enum err block_flags_set(struct block_flags *all, const struct hash *name, uint8_t flags) MUST_USE;
void block_flags_clear(struct block_flags *all);

#endif
