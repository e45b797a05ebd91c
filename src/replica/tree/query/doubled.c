// SPDX-License-Identifier: MIT
/* doubled.c - the entries that an adoption has added under a second name: see doubled.h */
#include "replica/tree/query/doubled.h"
#include "base/cleanup.h"
#include "replica/tree/merge/place.h"
#include "replica/tree/view/trash.h"
#include "replica/tree/yield.h"

#define MARK " (from "

/* ---- conflicts ---- */

/* Return true if the bytes from an offset on are nothing, or one dot and no further one. */
static bool is_extension(struct bytes name, size_t at)
{
	assert(at <= name.len);
	return at == name.len || memrchr(name.at, '.', name.len) == name.at + at;
}

bool doubled_original(struct bytes name, uint8_t ret[NAME_BYTES_MAX], size_t *ret_len)
{
	size_t stem = 0;

	assert(name.len <= NAME_BYTES_MAX);
	for (size_t k = 1; k < name.len; k++)
		if (bytes_prefix((struct bytes){name.at + k, name.len - k}, bytes_text(MARK)))
			stem = k;
	if (!stem)
		return false;
	/* Both the device and the extension may have parentheses.  The device is not empty. */
	for (size_t end = stem + strlen(MARK) + 2; end <= name.len; end++) {
		if (name.at[end - 1] != ')' || !is_extension(name, end))
			continue;
		memcpy(ret, name.at, stem);
		memcpy(ret + stem, name.at + end, name.len - end);
		*ret_len = stem + name.len - end;
		return true;
	}
	return false;
}

bool doubled_find_rival(struct view *v, const struct shown *copy, struct shown *ret)
{
	uint8_t name[NAME_BYTES_MAX];
	auto_showing rival = {0};
	size_t len;

	if (copy->type != TYPE_FILE || copy->kind != SHOWN_LINK || copy->suffixed)
		return false;
	if (!doubled_original((struct bytes){copy->name, copy->name_len}, name, &len))
		return false;
	if (place_lookup(v, copy->at, (struct bytes){name, len}, &rival))
		return false;
	if (rival.s.type != TYPE_FILE || inode_equal(rival.s.id, copy->id))
		return false;
	if (trash_locate(v, copy->at, NULL) != TRASH_OUTSIDE)
		return false;
	*ret = rival.s;
	return true;
}

bool doubled_is_conflict(struct view *v, const struct shown *copy, struct shown *ret)
{
	auto_link link = {0};
	struct shown rival;

	if (!doubled_find_rival(v, copy, &rival) || !cells_link(v, copy->id, copy->n, &link))
		return false;
	const int32_t k = reg_placed(&link);

	if (k < 0 || !link.heads[k].pinned)
		return false;
	*ret = rival;
	return true;
}

/* ---- notes ---- */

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
