// SPDX-License-Identifier: MIT
/* root_attrs.c - see root_attrs.h */
#include "replica/root_attrs.h"
#include "base/cleanup.h"
#include "codec/hlc.h"
#include "replica/parts/core/core.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/pages/page_registers.h"
#include "replica/tree/rows.h"

static enum err describe(struct node *n, struct bytes name, struct bytes row, struct root_attr *ret,
			 struct wr *value)
{
	struct xattr_register x;

	assert(name.len < sizeof(ret->name));
	page_registers_get_xattr(row, &x);
	*ret = (struct root_attr){.is_set = x.is_set,
				  .author = node_author_device(n, x.stamp.inc),
				  .time_ms = hlc_ms(x.stamp.t)};
	memcpy(ret->name, name.at, name.len);
	wr_reset(value);
	wr_bytes(value, x.value);
	return value->bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err root_attrs_get(struct node *n, const char *name, struct root_attr *ret, struct wr *value)
{
	const struct rkey key = reg_xattr_key(INODE_ROOT, bytes_text(name));
	auto_wr row = {};

	n->view->bad = ERR_OK;
	if (!rows_get(n->view, &key, &row))
		return n->view->bad ? n->view->bad : ERR_NODATA;
	return describe(n, bytes_text(name), wr_view(&row), ret, value);
}

enum err root_attrs_next(struct node *n, const char *after, struct root_attr *ret, struct wr *value)
{
	const size_t prefix_len = reg_xattr_key(INODE_ROOT, (struct bytes){}).len;
	struct rkey key = reg_xattr_key(INODE_ROOT, bytes_text(after));
	auto_wr row = {};

	n->view->bad = ERR_OK;
	if (!rows_next(n->view, &key, prefix_len, true, &key, &row))
		return n->view->bad ? n->view->bad : ERR_NODATA;
	return describe(n, (struct bytes){key.b + prefix_len, key.len - prefix_len}, wr_view(&row),
			ret, value);
}
