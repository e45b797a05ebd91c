// SPDX-License-Identifier: MIT
/*
 * nodes_due.c - what the kernel must forget, in the order in which it became due
 *
 * Part of nodes.c (nodes_impl.h).  Nodes and names are linked into two lists through themselves:
 * nothing is twice in a list, and it goes away with the node.
 */
#include "fuse/cache/nodes_impl.h"
#include <stdlib.h>

static void not_plain(struct knode *k)
{
	for (struct handle *h = k->open; h; h = h->next)
		__atomic_store_n(&h->plain, false, __ATOMIC_RELAXED);
}

void nodes_not_plain(struct nodes *t, const struct known *is)
{
	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find_nodeid(t, is->nodeid);
	if (k)
		not_plain(k);
	pthread_mutex_unlock(&t->lock);
}

bool nodes_attr_due(struct nodes *t, struct inode_id inode)
{
	const struct known plain = {ids_ino(inode), inode};

	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find(t, inode);
	if (!k && nodes_is_marked(t, inode) && !nodes_find_nodeid(t, plain.nodeid))
		k = nodes_hold(t, &plain);
	if (k) {
		not_plain(k);
		nodes_due_node(t, k);
	}
	pthread_mutex_unlock(&t->lock);
	return k != NULL;
}

void nodes_attrs_first(struct nodes *t)
{
	pthread_mutex_lock(&t->lock);
	t->urgent = t->due_nodes_last;
	pthread_mutex_unlock(&t->lock);
}

bool nodes_name_due(struct nodes *t, struct inode_id dir, struct bytes name, bool vacant)
{
	bool any = false;

	pthread_mutex_lock(&t->lock);
	struct knode *p = nodes_find(t, dir);
	if (p) { /* what a directory shows is among its own attributes: link count, times */
		nodes_due_node(t, p);
		any = true;
		struct kname *n = nodes_name_find(t, p->nodeid, name);
		if (n)
			nodes_due_name(t, n);
		else if (p->has_plain && !vacant)
			nodes_name_doubt(t, p, name);
	}
	pthread_mutex_unlock(&t->lock);
	return any;
}

void nodes_unlisted_name_due(struct nodes *t, const struct nodes_place *at)
{
	pthread_mutex_lock(&t->lock);
	struct knode *parent = nodes_find_nodeid(t, at->parent);

	if (parent && !nodes_name_find(t, at->parent, at->name))
		nodes_name_doubt(t, parent, at->name);
	pthread_mutex_unlock(&t->lock);
}

/* Under the lock. */
static bool sweep(struct nodes *t)
{
	const bool any = !t->swept && t->limbo.names;

	for (struct kname *n = any ? t->limbo.names : NULL; n; n = n->next)
		nodes_due_name(t, n);
	t->swept = true;
	return any;
}

bool nodes_absent_due(struct nodes *t)
{
	pthread_mutex_lock(&t->lock);
	const bool any = sweep(t);
	pthread_mutex_unlock(&t->lock);
	return any;
}

bool nodes_tell_absent(struct nodes *t, const struct nodes_place *at, bool *due)
{
	pthread_mutex_lock(&t->lock);
	const struct knode *p = nodes_find_nodeid(t, at->parent);
	const bool full = t->limbo_names >= NODES_ABSENT_MAX;
	const bool kept =
		p && !p->detached && !full && !nodes_name_set(t, p, at->name, &t->limbo, false);
	if (kept)
		nodes_name_find(t, p->nodeid, at->name)->absent = true;
	t->swept &= !kept;
	*due = full && sweep(t);
	nodes_grow(t);
	pthread_mutex_unlock(&t->lock);
	return kept;
}

bool nodes_is_absent(struct nodes *t, const struct nodes_place *at)
{
	pthread_mutex_lock(&t->lock);
	const struct kname *n = nodes_name_find(t, at->parent, at->name);
	const bool absent = n && n->absent;
	pthread_mutex_unlock(&t->lock);
	return absent;
}

void nodes_all_due(struct nodes *t)
{
	struct hashtable_cursor node_at = {0}, name_at = {0};

	pthread_mutex_lock(&t->lock);
	for (struct knode *k; (k = hashtable_next(&t->by_nodeid, &node_at));) {
		not_plain(k);
		k->memo.changed = true;
		nodes_due_node(t, k);
	}
	for (struct kname *n; (n = hashtable_next(&t->by_name, &name_at));)
		nodes_due_name(t, n);
	nodes_memos_changed(t);
	pthread_mutex_unlock(&t->lock);
}

ssize_t nodes_dirs(struct nodes *t, struct known **ret)
{
	struct hashtable_cursor cursor = {0};
	ssize_t count = 0;

	pthread_mutex_lock(&t->lock);
	struct known *all = calloc(t->count.nodes, sizeof(*all));
	for (const struct knode *k; all && (k = hashtable_next(&t->by_nodeid, &cursor));)
		if (k->has_plain && !k->detached)
			all[count++] = (struct known){k->nodeid, k->inode};
	pthread_mutex_unlock(&t->lock);
	*ret = all;
	return all ? count : -1;
}

bool nodes_take_due(struct nodes *t, struct nodes_due *ret)
{
	bool any = true;

	pthread_mutex_lock(&t->lock);
	if (t->due_names && !t->urgent) {
		struct kname *n = t->due_names;
		nodes_undue_name(t, n);
		ret->is_name = true;
		ret->nodeid = n->parent;
		ret->inode = nodes_dir_of(t, n);
		ret->names = false;
		ret->name_len = n->len;
		memcpy(ret->name, n->b, n->len);
		ret->name[n->len] = 0;
	} else if (t->due_nodes) {
		struct knode *k = t->due_nodes;
		nodes_undue_node(t, k);
		ret->is_name = false;
		ret->nodeid = k->nodeid;
		ret->inode = k->inode;
		ret->names = k->detached && (!k->counted || nodes_lookups_unknown(k));
		nodes_free_unused(t, k);
	} else {
		any = false;
	}
	pthread_mutex_unlock(&t->lock);
	return any;
}

bool nodes_name_wrong(struct nodes *t, uint64_t parent, struct bytes name, struct inode_id inode)
{
	pthread_mutex_lock(&t->lock);
	struct kname *n = nodes_name_find(t, parent, name);
	bool wrong = n && !n->made_up && (n->node->detached || !inode_equal(n->node->inode, inode));
	if (wrong)
		nodes_name_strike(t, n);
	pthread_mutex_unlock(&t->lock);
	return wrong;
}
