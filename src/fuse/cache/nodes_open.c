// SPDX-License-Identifier: MIT
/* nodes_open.c - open files, and whose pages the kernel has.  Part of nodes.c (nodes_impl.h). */
#include "fuse/cache/nodes_impl.h"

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
	t->writers += write;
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
	t->writers -= h->write;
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

bool nodes_have_writers(struct nodes *t)
{
	pthread_mutex_lock(&t->lock);
	const bool any = t->writers > 0;
	pthread_mutex_unlock(&t->lock);
	return any;
}

bool nodes_may_be_open_by_tar(struct nodes *t, struct inode_id inode)
{
	bool may = false;

	pthread_mutex_lock(&t->lock);
	const struct knode *k = nodes_find(t, inode);
	for (const struct handle *h = k ? k->open : NULL; h && !may; h = h->next)
		may = __atomic_load_n(&h->by_tar, __ATOMIC_RELAXED) ||
		      !__atomic_load_n(&h->opened_usec, __ATOMIC_RELAXED);
	pthread_mutex_unlock(&t->lock);
	return may;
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
	for (size_t i = 0; i < t->by_nodeid.buckets; i++) {
		struct knode *k = t->by_nodeid.chains[i];
		while (k) {
			if (!k->open) {
				k = k->by_nodeid.next;
				continue;
			}
			close(arg, k->open);
			k = t->by_nodeid.chains[i]; /* k may be gone with its last handle */
		}
	}
}

bool nodes_keep_pages(struct nodes *t, const struct known *is, struct nodes_opened *o)
{
	bool writers = false, dropping = false;

	pthread_mutex_lock(&t->lock);
	const struct knode *k = nodes_find_nodeid(t, is->nodeid);
	for (struct handle *h = k ? k->open : NULL; h && !writers; h = h->next) {
		/* Drop the pages despite this writer, and have its next append checked again. */
		if (__atomic_exchange_n(&h->has_wrong_pages, false, __ATOMIC_RELAXED))
			__atomic_store_n(&h->drops_pages, true, __ATOMIC_RELAXED);
		/* Only a read or write proves that the kernel has finished that open. */
		if (__atomic_load_n(&h->drops_pages, __ATOMIC_RELAXED))
			dropping = true;
		else
			writers = h->write && h->file;
	}
	struct memo *m = nodes_memo(t, is);
	/* What was written over it may have been undone: then it is there again. */
	bool undone = m->wrote && m->changed;
	bool same = m->paged && dot_compare(m->version, o->version) == 0 && !undone;
	bool ours = m->paged && m->wrote && !m->changed && !t->detached && o->own &&
		    o->version.inc == o->own;
	o->first = !m->paged && !m->changed;
	o->has_old_size = m->has_old_size;
	m->paged = true;
	m->version = o->version;
	m->wrote = o->write || writers || ((same || dropping) && m->wrote);
	m->changed &= writers; /* then a later open must drop the pages */
	pthread_mutex_unlock(&t->lock);
	return ((same || ours) && !dropping) || writers;
}

void nodes_doubt_pages(struct nodes *t, const struct known *is)
{
	pthread_mutex_lock(&t->lock);
	struct memo *m = nodes_memo(t, is);

	m->version = (struct dot){0}; /* that of no file with contents */
	m->changed = true;
	pthread_mutex_unlock(&t->lock);
}

void nodes_data_changed(struct nodes *t, struct inode_id inode)
{
	const struct known plain = {ids_ino(inode), inode};

	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find(t, inode);
	struct memo *m = k ? &k->memo : nodes_memo_seen(t, &plain);
	if (!m && nodes_is_marked(t, inode)) /* never opened, but the kernel may have its size */
		m = nodes_memo(t, &plain);
	if (m)
		m->changed = m->has_old_size = true;
	pthread_mutex_unlock(&t->lock);
}

bool nodes_size_told(struct nodes *t, struct inode_id inode)
{
	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find(t, inode);
	struct memo *m = k ? &k->memo : nodes_memo_seen(t, &(struct known){ids_ino(inode), inode});
	const bool was_old = m && m->has_old_size;

	if (m)
		m->has_old_size = false;
	pthread_mutex_unlock(&t->lock);
	return was_old;
}

bool nodes_handles(struct nodes *t, const struct nodes_file *f, struct wr *to)
{
	struct hashtable_cursor cursor = {0};
	bool same = true;

	pthread_mutex_lock(&t->lock);
	const struct knode *k = nodes_find(t, f->inode);
	for (const struct handle *h = k ? k->open : NULL; h; h = h->next) {
		wr_u8(to, h->write);
		same &= h->file == f->file;
	}
	while (t->detached && (k = hashtable_next(&t->by_nodeid, &cursor)))
		same &= !k->detached || !k->open || !inode_equal(k->inode, f->inode);
	pthread_mutex_unlock(&t->lock);
	return same;
}

/* Count the handles of k, and list them from to[count] on unless to is NULL. */
static uint32_t add_openers(const struct knode *k, struct nodes_opener *to, uint32_t count)
{
	for (const struct handle *h = k ? k->open : NULL; h; h = h->next, count++)
		if (to)
			to[count] = (struct nodes_opener){
				h->file, __atomic_load_n(&h->opener, __ATOMIC_RELAXED)};
	return count;
}

static uint32_t list_openers(struct nodes *t, struct inode_id inode, struct nodes_opener *to)
{
	uint32_t count = add_openers(nodes_find(t, inode), to, 0);

	for (const struct knode *k = t->old_first; k; k = k->old.next)
		if (inode_equal(k->inode, inode))
			count = add_openers(k, to, count);
	return count;
}

uint32_t nodes_openers(struct nodes *t, struct inode_id inode, struct nodes_opener **ret)
{
	pthread_mutex_lock(&t->lock);
	*ret = calloc(list_openers(t, inode, NULL) + 1, sizeof(**ret));
	const uint32_t count = *ret ? list_openers(t, inode, *ret) : 0;
	pthread_mutex_unlock(&t->lock);
	return count;
}

void nodes_attach(struct nodes *t, const struct nodes_file *f)
{
	const struct known plain = {ids_ino(f->inode), f->inode};
	struct hashtable_cursor cursor = {0};
	struct knode *k;

	pthread_mutex_lock(&t->lock);
	while ((k = hashtable_next(&t->by_nodeid, &cursor)))
		if (k->detached && k->open && k->open->file == f->file &&
		    inode_equal(k->inode, f->inode))
			break;
	struct knode *newer = k ? nodes_find(t, f->inode) : NULL;
	if (k && !newer && !nodes_find_nodeid(t, plain.nodeid))
		newer = nodes_hold(
			t, &plain); /* the kernel may have a node of which nothing is kept */
	if (newer)
		nodes_leave(t, newer);
	if (k)
		nodes_return(t, k);
	pthread_mutex_unlock(&t->lock);
}

enum err nodes_hold_for_copy(struct nodes *t, struct inode_id inode)
{
	const struct known plain = {ids_ino(inode), inode};
	enum err e = ERR_OK;

	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find(t, inode);
	if (!k && nodes_is_marked(t, inode) && !nodes_find_nodeid(t, plain.nodeid)) {
		k = nodes_hold(t, &plain);
		e = k ? ERR_OK : fail(ERR_NOMEM);
	}
	if (k && !k->counted) {
		k->counted = true;
		k->lookups = LOOKUPS_UNKNOWN;
		nodes_note(t, k);
	}
	pthread_mutex_unlock(&t->lock);
	return e;
}

void nodes_replace(struct nodes *t, struct inode_id inode, const struct nodes_file *by)
{
	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find(t, inode);
	if (k) {
		nodes_move(t, k, by->inode);
		nodes_due_node(t, k);
	}
	if (k && k->entry)
		k->entry->inode = by->inode;
	for (struct handle *h = k ? k->open : NULL; h; h = h->next) {
		h->is.inode = by->inode;
		h->file = by->file;
		if (h->entry) {
			h->entry->inode = by->inode;
			h->entry->version = (struct dot){0, 0};
		}
	}
	pthread_mutex_unlock(&t->lock);
}

bool nodes_is_uncounted(struct nodes *t, uint64_t nodeid, struct inode_id *ret)
{
	pthread_mutex_lock(&t->lock);
	const struct knode *k = nodes_find_nodeid(t, nodeid);
	const bool is = k && nodes_lookups_unknown(k);
	if (is)
		*ret = k->detached ? (struct inode_id){0, 0} : k->inode;
	pthread_mutex_unlock(&t->lock);
	return is;
}

void nodes_let_go(struct nodes *t, uint64_t nodeid)
{
	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find_nodeid(t, nodeid);
	if (k && nodes_lookups_unknown(k) && !k->open) {
		k->lookups = 0;
		nodes_free_unused(t, k);
	}
	pthread_mutex_unlock(&t->lock);
}
