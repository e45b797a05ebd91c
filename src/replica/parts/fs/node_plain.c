// SPDX-License-Identifier: MIT
/* node_plain.c - queries about files whose contents are in plain files: see node_plain.h */
#include "replica/parts/fs/node_plain.h"
#include "replica/parts/core/core.h"

struct inode_id node_plain_inode(struct node *n, uint64_t file)
{
	return content_shown_inode(n->content, file);
}

enum err node_plain_number(struct node *n, struct inode_id inode, uint64_t *ret)
{
	struct bytes value;
	const enum err e = view_xattr(n->view, inode, bytes_text(NODE_PLAIN_KEY), &value);

	*ret = 0;
	if (e)
		return e == ERR_NODATA || e == ERR_NOENT ? ERR_OK : e;
	if (value.len != sizeof(uint64_t))
		return fail(ERR_DAMAGED);
	*ret = bytes_get_u64(value.at);
	return ERR_OK;
}

bool node_plain_is_orphan(struct node *n, struct inode_id inode)
{
	struct view_attr a;

	if (content_is_open(n->content, inode))
		return false;
	const enum err e = view_stat(n->view, inode, &a);

	return e == ERR_NOENT || (!e && !a.nlink);
}
