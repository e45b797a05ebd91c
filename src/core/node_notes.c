// SPDX-License-Identifier: MIT
/*
 * node_notes.c - files as programs here see them: with access times and reserved room (notes.h)
 *
 * Part of node.c (node_impl.h).  A file that was never read here has the time at which it was made.
 */
#include "core/node_impl.h"

enum err node_stat(struct node *n, struct inode_id inode, uint64_t file, struct node_stat *ret)
{
	struct notes_times t = {0};
	uint64_t least = 0;

	enum err e = notes_times(n->kv, inode, &t);
	const bool was_read = !e;
	if (!e || e == ERR_NOENT)
		e = notes_least(&n->notes, inode, &least);
	if (!e) /* last: what it hands out is borrowed */
		e = content_stat(n->content, inode, file, ret);
	if (e)
		return e;
	ret->atime_ns = was_read ? t.atime_ns : ret->a.made_ns;
	ret->ctime_ns = t.ctime_ns ? MAX(ret->ctime_ns, t.ctime_ns) : ret->ctime_ns;
	ret->reserved = least - MIN(least, ret->blocks * 512);
	ret->blocks += ret->reserved / 512;
	return ERR_OK;
}

enum err node_notes_access(struct node *n, const struct event *ev)
{
	const int64_t now_ns = n->step.wall_ms * 1000000;
	struct notes_times t = {0};

	enum err e = notes_times(n->kv, ev->access.inode, &t);
	if (e && e != ERR_NOENT)
		return e;
	t.atime_ns = ev->access.is_set ? ev->access.atime_ns : now_ns;
	t.ctime_ns = ev->access.is_set ? now_ns : t.ctime_ns;
	return notes_set_times(n->kv, ev->access.inode, &t);
}

static uint64_t allocated(void *node, struct inode_id inode)
{
	struct node *n = node;
	struct node_stat s;

	if (content_stat(n->content, inode, 0, &s) ||
	    (!s.a.nlink && !content_busy(n->content, inode)))
		return UINT64_MAX;
	return s.blocks * 512;
}

enum err node_notes_reserve(struct node *n, struct event *ev)
{
	const struct inode_id inode = content_shown_inode(n->content, ev->reserve.file);
	const uint64_t off = ev->reserve.off, len = ev->reserve.len;
	struct node_stat s;

	enum err e = notes_unused(&n->notes, allocated, n, &ev->reserve.unused);
	if (e || !len || inode_none(inode))
		return e;
	if (!node_may_write(n))
		return fail(ERR_ROFS);
	if (off > INT64_MAX || len > INT64_MAX - off)
		return fail(ERR_FBIG);
	e = content_stat(n->content, inode, ev->reserve.file, &s);
	if (e)
		return e;
	const uint64_t spare = ev->reserve.most - MIN(ev->reserve.most, ev->reserve.unused);
	uint64_t left = spare;
	e = notes_reserve(&n->notes, &(struct notes_file){inode, s.size, s.blocks * 512}, off, len,
			  &left);
	ev->reserve.unused += spare - left;
	return e;
}

enum err node_notes_release(struct node *n, const struct event *ev)
{
	const uint64_t file = ev->kind == EV_ZERO ? ev->zero.file : ev->truncate.file;
	const struct inode_id inode =
		file ? content_shown_inode(n->content, file) : ev->truncate.inode;
	struct node_stat s;

	if (!n->notes.reserved || content_stat(n->content, inode, file, &s))
		return ERR_OK;
	if (ev->kind == EV_ZERO)
		return notes_release(&n->notes, inode, ev->zero.off, ev->zero.off + ev->zero.len);
	return ev->truncate.size > s.size
		       ? ERR_OK
		       : notes_release(&n->notes, inode, ev->truncate.size, UINT64_MAX);
}
