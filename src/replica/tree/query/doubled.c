// SPDX-License-Identifier: MIT
/* doubled.c - the entries that an adoption has added under a second name: see doubled.h */
#include "replica/tree/query/doubled.h"
#include "base/cleanup.h"
#include "replica/tree/view/trash.h"
#include "replica/tree/yield.h"

static void encode_name(struct wr *to, struct bytes name)
{
	assert(name_ok(name));
	wr_u8(to, (uint8_t)name.len);
	wr_bytes(to, name);
}

void doubled_encode(struct wr *to, const struct doubled_pair *pair)
{
	ids_key_inode(to, pair->dir);
	encode_name(to, pair->name);
	encode_name(to, pair->copy);
}

bool doubled_next(struct rd *r, struct doubled_pair *ret)
{
	ret->dir = ids_rd_key_inode(r);
	ret->name = rd_bytes(r, rd_u8(r));
	ret->copy = rd_bytes(r, rd_u8(r));
	return !r->bad && name_ok(ret->name) && name_ok(ret->copy);
}

static bool is_settled(struct view *v, const struct doubled_pair *pair)
{
	struct shown dir, entry;

	if (view_find(v, pair->dir, &dir))
		return true;
	if (view_lookup(v, dir.id, pair->copy, &entry) ||
	    view_lookup(v, dir.id, pair->name, &entry))
		return true;
	return trash_locate(v, dir.id, NULL) != TRASH_OUTSIDE;
}

enum err doubled_load(struct view *v, const char *key, struct wr *to)
{
	struct doubled_pair pair;
	struct bytes borrowed;
	auto_wr value = {0};
	const enum err e = view_xattr(v, INODE_ROOT, bytes_text(key), &borrowed);

	if (e)
		return e;
	wr_bytes(&value, borrowed);
	for (struct rd r = rd_of(wr_view(&value)); doubled_next(&r, &pair);) {
		if (!is_settled(v, &pair))
			doubled_encode(to, &pair);
		yield_point(v, 1);
	}
	return value.bad || to->bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err doubled_load_all(struct view *v, struct wr *to)
{
	char key[XATTR_NAME_MAX_BYTES + 1] = DOUBLED_KEY_PREFIX;
	struct bytes next;

	for (;;) {
		enum err e = view_xattr_next(v, INODE_ROOT, bytes_text(key), &next);

		if (e)
			return e == ERR_NODATA ? ERR_OK : e;
		if (!bytes_prefix(next, bytes_text(DOUBLED_KEY_PREFIX)))
			return ERR_OK;
		memcpy(key, next.at, next.len);
		key[next.len] = 0;
		e = doubled_load(v, key, to);
		if (e)
			return e;
	}
}
