// SPDX-License-Identifier: MIT
/* exchange_kept.c - see exchange_kept.h */
#include "exchange/exchange_kept.h"
#include "base/cleanup.h"
#include "base/hash.h"

enum kept_by : uint8_t { KEPT_BY_ID, KEPT_BY_PATH, KEPT_WAYS }; /* The values are stored. */

/* Write the start of the keys of a directory's notes.  Returns false if it has none of that kind.
 */
static bool put_prefix(struct exchange_kept_dir dir, enum kept_by way, struct wr *key)
{
	if (way == KEPT_BY_PATH && !dir.has_path)
		return false;
	wr_u8(key, EXCHANGE_NOTE_RULES);
	wr_u8(key, way);
	if (way == KEPT_BY_ID)
		ids_key_inode(key, dir.id);
	else
		wr_bytes(key, dir.path);
	wr_u8(key, 0);
	return true;
}

void exchange_kept_add(struct exchange_base *base, struct exchange_kept_dir dir, struct bytes text)
{
	struct hash hash;

	hash_blake(text, &hash);
	for (enum kept_by way = 0; way < KEPT_WAYS; way++) {
		auto_wr key = {};

		if (!put_prefix(dir, way, &key))
			continue;
		wr_bytes(&key, BYTES_OF(hash.b));
		exchange_base_note(base, wr_view(&key), text);
	}
}

void exchange_kept_each(const struct exchange_base *base, struct exchange_kept_dir dir,
			exchange_kept_visitor *visit, void *arg)
{
	for (enum kept_by way = 0; way < KEPT_WAYS; way++) {
		auto_wr prefix = {};

		if (!put_prefix(dir, way, &prefix))
			continue;
		struct bytes key = wr_view(&prefix), text;

		while (map_next(base->notes, key, true, &key, &text) &&
		       bytes_prefix(key, wr_view(&prefix)))
			visit(arg, key, text);
	}
}
