/* SPDX-License-Identifier: MIT */
/*
 * xattr_list.h - the extended attributes of an inode as one byte string
 *
 * Each attribute is the length of its key (1), the key, the length of its value (4), and the value.
 */
#ifndef XATTR_LIST_H
#define XATTR_LIST_H

#include "codec/record.h"

static inline void xattr_list_put(struct wr *list, struct bytes key, struct bytes value)
{
	wr_u8(list, (uint8_t)key.len);
	wr_bytes(list, key);
	wr_u32(list, (uint32_t)value.len);
	wr_bytes(list, value);
}

/* Read the next attribute.  Returns false at the end, or with list->bad for an invalid one. */
static inline bool xattr_list_next(struct rd *list, struct attr_value *ret)
{
	if (!rd_left(list))
		return false;
	const struct bytes key = rd_bytes(list, rd_u8(list));

	*ret = (struct attr_value){ATTR_XATTR, .xattr = {key, rd_bytes(list, rd_u32(list))}};
	list->bad = list->bad || !key.len || memchr(key.at, 0, key.len) ||
		    ret->xattr.value.len > XATTR_VALUE_MAX_BYTES;
	return !list->bad;
}

#endif
