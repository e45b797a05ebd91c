// SPDX-License-Identifier: MIT
/* nodes_open.c - open files, and whose pages the kernel has.  Part of nodes.c (nodes_impl.h). */
#include "front/nodes_impl.h"

enum err nodes_open_handle(struct nodes *t, const struct known *is, uint64_t file, bool write,
			   struct handle **ret)
{
	struct handle *h = calloc(1, sizeof(*h));

	if (!h)
		return fail(ERR_NOMEM);
	h->is = *is;
	h->file = file;
	h->write = write;
	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_hold(t, is);
	if (!k) {
		pthread_mutex_unlock(&t->lock);
		free(h);
		return fail(ERR_NOMEM);
	}
	h->node = k;
	h->next = k->open;
	if (k->open)
		k->open->prev = h;
	k->open = h;
	t->count.handles++;
	pthread_mutex_unlock(&t->lock);
	*ret = h;
	return ERR_OK;
}

void nodes_close_handle(struct nodes *t, struct handle *h)
{
	pthread_mutex_lock(&t->lock);
	struct knode *k = h->node;
	*(h->prev ? &h->prev->next : &k->open) = h->next;
	if (h->next)
		h->next->prev = h->prev;
	ledger_strike(t->ledger, h->entry);
	free(h);
	t->count.handles--;
	nodes_free_unused(t, k);
	pthread_mutex_unlock(&t->lock);
}

bool nodes_is_written(struct nodes *t, const struct known *is)
{
	bool written = false;

	pthread_mutex_lock(&t->lock);
	const struct knode *k = nodes_find_nodeid(t, is->nodeid);
	for (const struct handle *h = k ? k->open : NULL; h && !written; h = h->next)
		written = h->write;
	pthread_mutex_unlock(&t->lock);
	return written;
}

bool nodes_others_may_map(struct nodes *t, const struct handle *h)
{
	bool may = false;

	pthread_mutex_lock(&t->lock);
	for (const struct handle *o = h->node->open; o && !may; o = o->next)
		may = o != h && o->write && !__atomic_load_n(&o->write_only, __ATOMIC_RELAXED);
	pthread_mutex_unlock(&t->lock);
	return may;
}

void nodes_close_all(struct nodes *t, void (*close)(void *arg, struct handle *h), void *arg)
{
	for (size_t i = 0; i < t->buckets; i++) {
		struct knode *k = t->by_nodeid[i];
		while (k) {
			if (!k->open) {
				k = k->by_nodeid;
				continue;
			}
			close(arg, k->open);
			k = t->by_nodeid[i]; /* k may be gone with its last handle */
		}
	}
}

bool nodes_keep_pages(struct nodes *t, const struct known *is, struct nodes_opened *o)
{
	bool writers = false;

	pthread_mutex_lock(&t->lock);
	const struct knode *k = nodes_find_nodeid(t, is->nodeid);
	for (struct handle *h = k ? k->open : NULL; h && !writers; h = h->next)
		writers = h->write && h->file;
	struct memo *m = nodes_memo(t, is);
	/* What was written over it may have been undone: then it is there again. */
	bool undone = m->wrote && m->changed;
	bool same = m->paged && dot_compare(m->version, o->version) == 0 && !undone;
	bool ours = m->paged && m->wrote && !m->changed && !t->detached && o->own &&
		    o->version.inc == o->own;
	o->first = !m->paged;
	m->paged = true;
	m->version = o->version;
	m->wrote = o->write || writers || (same && m->wrote);
	m->changed = false;
	pthread_mutex_unlock(&t->lock);
	return same || ours || writers;
}

void nodes_data_changed(struct nodes *t, struct inode_id inode)
{
	const struct known plain = {ids_ino(inode), inode};

	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find(t, inode);
	struct memo *m = k ? &k->memo : nodes_memo_seen(t, &plain);
	if (m)
		m->changed = true;
	pthread_mutex_unlock(&t->lock);
}

/* ---- a copy in the place of a file ---- */

/* The next node that serves f, or has nothing open; the first for NULL. */
static struct knode *next_of(struct nodes *t, const struct nodes_file *f, struct knode *k,
			     size_t *bucket)
{
	if (!t->detached)
		return k ? NULL : nodes_find(t, f->inode);
	for (k = k ? k->by_nodeid : NULL;; k = k->by_nodeid) {
		while (!k && *bucket < t->buckets)
			k = t->by_nodeid[(*bucket)++];
		if (!k ||
		    (inode_equal(k->inode, f->inode) && (!k->open || k->open->file == f->file)))
			return k;
	}
}

ssize_t nodes_handles(struct nodes *t, const struct nodes_file *f, struct handle ***ret)
{
	ssize_t count = 0;
	size_t bucket = 0;

	pthread_mutex_lock(&t->lock);
	struct handle **all = calloc(t->count.handles + 1, sizeof(struct handle *));
	for (struct knode *k = NULL; all && (k = next_of(t, f, k, &bucket));)
		for (struct handle *h = k->open; h; h = h->next)
			all[count++] = h;
	pthread_mutex_unlock(&t->lock);
	*ret = all;
	return all ? count : -1;
}

static void lead_to(struct knode *k, const struct nodes_file *by)
{
	k->inode = by->inode;
	if (k->entry)
		k->entry->inode = by->inode;
	for (struct handle *h = k->open; h; h = h->next) {
		h->is.inode = by->inode;
		h->file = by->file;
	}
}

uint64_t nodes_replace(struct nodes *t, const struct nodes_file *f, const struct nodes_file *by)
{
	size_t bucket = 0;

	pthread_mutex_lock(&t->lock);
	const bool older = t->detached > 0;
	struct knode *k = nodes_find(t, f->inode);
	if (!k && nodes_is_marked(t, f->inode))
		k = nodes_hold(t, &(struct known){ids_ino(f->inode), f->inode});
	const uint64_t nodeid = k ? k->nodeid : ids_ino(f->inode);
	if (k)
		nodes_leave(t, k);
	if (k && !older)
		lead_to(k, by);
	for (k = NULL; older && (k = next_of(t, f, k, &bucket));)
		lead_to(k, by);
	pthread_mutex_unlock(&t->lock);
	return nodeid;
}

uint64_t nodes_outdate(struct nodes *t, const struct known *is)
{
	const struct known plain = {ids_ino(is->inode), is->inode};

	pthread_mutex_lock(&t->lock);
	const struct knode *old = nodes_find_nodeid(t, is->nodeid);
	const bool detached = old && old->detached;
	struct knode *k = nodes_find(t, is->inode);
	struct memo *m = k ? &k->memo : nodes_memo_seen(t, &plain);
	if (detached && m)
		m->wrote = m->changed = true;
	const uint64_t nodeid = !detached ? 0 : k ? k->nodeid : plain.nodeid;
	pthread_mutex_unlock(&t->lock);
	return nodeid;
}
