// SPDX-License-Identifier: MIT
/* rescue_entry.c - see rescue_entry.h */
#include "codec/rescue_entry.h"
#include "codec/manifest.h"
#include "codec/xattr_list.h"

#define MODE_MASK 07777

enum { IS_NEW = 1, IS_NAME_ONLY = 2, IS_UNTOUCHED = 4, ALL_FLAGS = 7 };
enum { HAS_OWNER = 0x8000, HAS_XATTRS = 0x4000 }; /* beside a mode */

static void write_name(struct wr *w, const struct rescue_name *n)
{
	assert(name_ok(n->name));
	wr_u64(w, n->inode.inc);
	wr_u64(w, n->inode.op);
	wr_u16(w, (n->mode & MODE_MASK) | (n->has_owner ? HAS_OWNER : 0) |
			  (n->xattrs.len ? HAS_XATTRS : 0));
	wr_u8(w, (uint8_t)n->name.len);
	wr_bytes(w, n->name);
	if (n->has_owner) {
		wr_u32(w, n->uid);
		wr_u32(w, n->gid);
	}
	if (n->xattrs.len) {
		wr_u32(w, (uint32_t)n->xattrs.len);
		wr_bytes(w, n->xattrs);
	}
}

static bool are_xattrs_valid(struct bytes xattrs)
{
	struct rd list = rd_of(xattrs);
	struct attr_value unused;

	while (xattr_list_next(&list, &unused))
		continue;
	return !list.bad && xattrs.len && xattrs.len <= RESCUE_ENTRY_XATTRS_MAX;
}

static bool read_name(struct rd *r, struct rescue_name *ret)
{
	ret->inode.inc = rd_u64(r);
	ret->inode.op = rd_u64(r);
	const uint32_t bits = rd_u16(r);

	ret->mode = bits & ~(uint32_t)(HAS_OWNER | HAS_XATTRS);
	ret->name = rd_bytes(r, rd_u8(r));
	ret->has_owner = bits & HAS_OWNER;
	ret->uid = ret->has_owner ? rd_u32(r) : 0;
	ret->gid = ret->has_owner ? rd_u32(r) : 0;
	ret->xattrs = rd_bytes(r, bits & HAS_XATTRS ? rd_u32(r) : 0);
	return !r->bad && ret->mode <= MODE_MASK && name_ok(ret->name) &&
	       (!(bits & HAS_XATTRS) || are_xattrs_valid(ret->xattrs));
}

void rescue_entry_encode(struct wr *w, const struct rescue_entry *entry)
{
	assert(entry->content.len <= SYMLINK_BYTES_MAX);
	wr_u8(w, (uint8_t)entry->type);
	wr_u8(w, (entry->is_new ? IS_NEW : 0) | (entry->is_name_only ? IS_NAME_ONLY : 0) |
			 (entry->is_untouched ? IS_UNTOUCHED : 0));
	wr_u64(w, entry->dot.inc);
	wr_u64(w, entry->dot.op);
	wr_u64(w, entry->t);
	wr_u64(w, entry->scanned_t);
	wr_u64(w, (uint64_t)entry->mtime_ns);
	wr_u16(w, (uint16_t)entry->content.len);
	wr_bytes(w, entry->content);
	write_name(w, &entry->self);
	wr_bytes(w, entry->dirs);
}

static bool is_content_valid(uint8_t type, struct bytes content)
{
	struct manifest manifest;

	if (type == TYPE_FILE)
		return !manifest_decode(content, &manifest);
	if (type == TYPE_SYMLINK)
		return content.len && content.len <= SYMLINK_BYTES_MAX &&
		       !memchr(content.at, 0, content.len);
	return type == TYPE_DIR && !content.len;
}

enum err rescue_entry_decode(struct bytes from, struct rescue_entry *ret)
{
	struct rd r = rd_of(from);
	const uint8_t type = rd_u8(&r), flags = rd_u8(&r);
	struct rescue_entry entry = {.type = type,
				     .is_new = flags & IS_NEW,
				     .is_name_only = flags & IS_NAME_ONLY,
				     .is_untouched = flags & IS_UNTOUCHED};
	struct rescue_name dir;

	entry.dot.inc = rd_u64(&r);
	entry.dot.op = rd_u64(&r);
	entry.t = rd_u64(&r);
	entry.scanned_t = rd_u64(&r);
	entry.mtime_ns = (int64_t)rd_u64(&r);
	entry.content = rd_bytes(&r, rd_u16(&r));
	if (!read_name(&r, &entry.self) || flags > ALL_FLAGS ||
	    !is_content_valid(type, entry.content) || rd_left(&r) > RESCUE_ENTRY_DIRS_MAX)
		return fail(ERR_DAMAGED);
	entry.dirs = (struct bytes){r.at, rd_left(&r)};
	while (rd_left(&r))
		if (!read_name(&r, &dir))
			return fail(ERR_DAMAGED);
	*ret = entry;
	return ERR_OK;
}

bool rescue_entry_add_dir(struct wr *dirs, const struct rescue_name *dir)
{
	const size_t before = dirs->len;

	write_name(dirs, dir);
	if (dirs->len > RESCUE_ENTRY_DIRS_MAX)
		dirs->len = before;
	return dirs->len > before;
}

bool rescue_entry_dir(const struct rescue_entry *entry, uint32_t level, struct rescue_name *ret)
{
	struct rd r = rd_of(entry->dirs);

	for (uint32_t k = 0; k <= level; k++)
		if (!read_name(&r, ret))
			return false;
	return true;
}
