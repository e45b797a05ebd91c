// SPDX-License-Identifier: MIT
/*
 * nodes.c - what is kept of what the kernel holds of one mount
 *
 * Three hash tables (by node id, by inode, by name) of the same entries.
 *
 * Directories, and what has another id than its inode's number, are counted: kept from the first
 * lookup to the last forget, with every name that leads there.  A file's node is there while it is
 * open or something is due; detached, it stays until the kernel forgets it, which it does at once
 * for all its lookups.  Names of files are kept only if they lead the kernel, or may, to something
 * else than the tree shows; and those that it was told are not there.  A file that a copy has taken
 * the place of is counted from then on, from LOOKUPS_UNKNOWN (nodes_replace()).
 *
 * I1  every node but the root is counted and has lookups, or has open handles, names, or is due,
 *     or is an old version that the kernel has
 * I2  by inode are found exactly the nodes that are not detached, at most one an inode
 * I3  a name is in the table once, and in the list of the node it leads to
 * I4  due marks say truly whether an entry is in its list
 */
#include "base/hash.h"
#include "fuse/cache/nodes_impl.h"

#define BUCKETS_MIN 1024

static uint64_t hash_inode(struct inode_id i)
{
	return i.op ^ (i.inc * UINT64_C(0x9e3779b97f4a7c15)) >> 20;
}

static uint64_t hash_by_nodeid(const void *node)
{
	return ((const struct knode *)node)->nodeid;
}

static uint64_t hash_by_inode(const void *node)
{
	return hash_inode(((const struct knode *)node)->inode);
}

static uint64_t hash_by_name(const void *name)
{
	const struct kname *n = name;

	return hash_xxh(nodes_name_bytes(n), n->parent);
}

struct knode *nodes_find(struct nodes *t, struct inode_id inode)
{
	struct knode *k = hashtable_chain(&t->by_inode, hash_inode(inode));

	while (k && !inode_equal(k->inode, inode))
		k = k->by_inode.next;
	return k;
}

struct kname *nodes_name_find(struct nodes *t, uint64_t parent, struct bytes name)
{
	struct kname *n = hashtable_chain(&t->by_name, hash_xxh(name, parent));

	while (n && (n->parent != parent || !bytes_equal(nodes_name_bytes(n), name)))
		n = n->by_name.next;
	return n;
}

static bool make_tables(struct nodes *t)
{
	return !hashtable_init(&t->by_nodeid, BUCKETS_MIN, offsetof(struct knode, by_nodeid)) &&
	       !hashtable_init(&t->by_inode, BUCKETS_MIN, offsetof(struct knode, by_inode)) &&
	       !hashtable_init(&t->by_name, BUCKETS_MIN, offsetof(struct kname, by_name));
}

static void free_tables(struct nodes *t)
{
	hashtable_free(&t->by_nodeid);
	hashtable_free(&t->by_inode);
	hashtable_free(&t->by_name);
}

static void grow(struct hashtable *table, uint64_t (*hash_of)(const void *entry))
{
	if (table->count >= table->buckets)
		(void)!hashtable_resize(table, table->buckets * 2, hash_of);
}

void nodes_grow(struct nodes *t)
{
	grow(&t->by_nodeid, hash_by_nodeid);
	grow(&t->by_inode, hash_by_inode);
	grow(&t->by_name, hash_by_name);
}

/* ---- what is due ---- */

void nodes_due_node(struct nodes *t, struct knode *k)
{
	if (k->due)
		return;
	k->due = true;
	k->due_next = NULL;
	k->due_prev = t->due_nodes_last;
	*(t->due_nodes_last ? &t->due_nodes_last->due_next : &t->due_nodes) = k;
	t->due_nodes_last = k;
	t->count.due++;
}

void nodes_undue_node(struct nodes *t, struct knode *k)
{
	if (!k->due)
		return;
	k->due = false;
	if (t->urgent == k)
		t->urgent = k->due_prev;
	*(k->due_prev ? &k->due_prev->due_next : &t->due_nodes) = k->due_next;
	*(k->due_next ? &k->due_next->due_prev : &t->due_nodes_last) = k->due_prev;
	t->count.due--;
}

void nodes_due_name(struct nodes *t, struct kname *n)
{
	if (n->due)
		return;
	n->due = true;
	n->due_next = NULL;
	n->due_prev = t->due_names_last;
	*(t->due_names_last ? &t->due_names_last->due_next : &t->due_names) = n;
	t->due_names_last = n;
	t->count.due++;
}

void nodes_undue_name(struct nodes *t, struct kname *n)
{
	if (!n->due)
		return;
	n->due = false;
	*(n->due_prev ? &n->due_prev->due_next : &t->due_names) = n->due_next;
	*(n->due_next ? &n->due_next->due_prev : &t->due_names_last) = n->due_prev;
	t->count.due--;
}

/* ---- the ledger ---- */

uint8_t nodes_flags(const struct knode *k)
{
	return (uint8_t)((k->detached ? IS_DETACHED : 0) | (k->retired ? IS_RETIRED : 0) |
			 (k->counted ? IS_COUNTED : 0) | (k->forgotten ? IS_FORGOTTEN : 0) |
			 (k->has_plain ? HAS_PLAIN : 0));
}

void nodes_note(struct nodes *t, struct knode *k)
{
	if (!t->ledger || !(k->counted || k->detached) || k->nodeid == NODES_ROOT)
		return;
	const struct ledger_entry e = {.kind = LEDGER_NODE,
				       .flags = nodes_flags(k),
				       .nodeid = k->nodeid,
				       .number = k->lookups,
				       .inode = k->inode};

	ledger_head(t->ledger)->last_node = t->last;
	for (struct handle *h = k->detached ? k->open : NULL; h; h = h->next)
		if (h->entry)
			h->entry->flags |= LEDGER_STALE;
	if (!k->entry) {
		k->entry = ledger_add(t->ledger, &e);
		return;
	}
	k->entry->number = e.number;
	k->entry->flags = e.flags;
}

/* ---- names ---- */

static void name_from_node(struct nodes *t, struct kname *n)
{
	t->limbo_names -= n->node == &t->limbo;
	*(n->prev ? &n->prev->next : &n->node->names) = n->next;
	if (n->next)
		n->next->prev = n->prev;
}

static void name_to_node(struct nodes *t, struct kname *n, struct knode *k)
{
	t->limbo_names += k == &t->limbo;
	n->node = k;
	n->prev = NULL;
	n->next = k->names;
	if (k->names)
		k->names->prev = n;
	k->names = n;
}

static void name_free(struct nodes *t, struct kname *n)
{
	nodes_undue_name(t, n);
	hashtable_remove(&t->by_name, n, hash_by_name(n));
	name_from_node(t, n);
	free(n);
	t->count.names--;
}

static void names_free(struct nodes *t, struct knode *k)
{
	while (k->names)
		name_free(t, k->names); /* NOLINT(clang-analyzer-unix.Malloc): it takes it out */
}

void nodes_name_strike(struct nodes *t, struct kname *n)
{
	struct knode *k = n->node;

	name_free(t, n);
	nodes_free_unused(t, k);
}

enum err nodes_name_set(struct nodes *t, const struct knode *parent, struct bytes name,
			struct knode *k, bool made_up)
{
	struct kname *n = nodes_name_find(t, parent->nodeid, name);

	if (n) {
		struct knode *was = n->node;
		n->made_up = made_up;
		n->absent = false;
		name_from_node(t, n);
		name_to_node(t, n, k);
		if (was != k)
			nodes_free_unused(t, was);
		return ERR_OK;
	}
	n = calloc(1, sizeof(*n) + name.len);
	if (!n)
		return fail(ERR_NOMEM);
	n->parent = parent->nodeid;
	n->dir = parent->inode;
	n->made_up = made_up;
	n->len = (uint8_t)name.len;
	memcpy(n->b, name.at, name.len);
	hashtable_insert(&t->by_name, n, hash_by_name(n));
	name_to_node(t, n, k);
	t->count.names++;
	return ERR_OK;
}

/* ---- nodes ---- */

void nodes_old_add(struct nodes *t, struct knode *k)
{
	k->old.next = NULL;
	k->old.prev = t->old_last;
	*(t->old_last ? &t->old_last->old.next : &t->old_first) = k;
	t->old_last = k;
}

void nodes_old_remove(struct nodes *t, struct knode *k)
{
	*(k->old.prev ? &k->old.prev->old.next : &t->old_first) = k->old.next;
	*(k->old.next ? &k->old.next->old.prev : &t->old_last) = k->old.prev;
}

/* For a node that has no number of its own. */
static uint64_t next_id(struct nodes *t)
{
	struct inode_id taken;

	do
		t->last++;
	while (nodes_find_nodeid(t, t->last) || nodes_inode_of(t, t->last, &taken));
	return t->last;
}

struct knode *nodes_put(struct nodes *t, const struct knode *is)
{
	struct knode *k = is->nodeid == NODES_ROOT ? nodes_find_nodeid(t, NODES_ROOT) : NULL;

	if (k)
		return k;
	k = malloc(sizeof(*k));
	if (!k)
		return NULL;
	*k = *is;
	hashtable_insert(&t->by_nodeid, k, hash_by_nodeid(k));
	t->detached += k->detached;
	if (k->detached)
		nodes_old_add(t, k);
	else
		hashtable_insert(&t->by_inode, k, hash_by_inode(k));
	t->count.nodes++;
	nodes_note(t, k);
	nodes_grow(t);
	return k;
}

static struct knode *node_add(struct nodes *t, struct inode_id inode)
{
	struct knode is = {.nodeid = ids_ino(inode), .inode = inode, .counted = true};

	if (nodes_find_nodeid(t, is.nodeid))
		is.nodeid = next_id(t);
	return nodes_put(t, &is);
}

struct knode *nodes_hold(struct nodes *t, const struct known *is)
{
	struct knode *k = nodes_find_nodeid(t, is->nodeid);
	struct knode made = {.nodeid = is->nodeid, .inode = is->inode};

	if (k)
		return k;
	/* An old version that the kernel had let go of, but for a path that still led there. */
	made.detached = nodes_find(t, is->inode) != NULL;
	made.lookups = made.detached;
	nodes_memo_take(t, &made);
	return nodes_put(t, &made);
}

static void node_free(struct nodes *t, struct knode *k)
{
	names_free(t, k);
	hashtable_remove(&t->by_nodeid, k, hash_by_nodeid(k));
	t->detached -= k->detached;
	if (k->detached)
		nodes_old_remove(t, k);
	else
		hashtable_remove(&t->by_inode, k, hash_by_inode(k));
	nodes_undue_node(t, k);
	if (!k->counted && !k->detached)
		nodes_memo_keep(t, k);
	ledger_strike(t->ledger, k->entry);
	free(k);
	t->count.nodes--;
}

void nodes_free_unused(struct nodes *t, struct knode *k)
{
	const bool idle = k->counted || (!k->names && !k->due);

	if (idle && k->lookups == 0 && !k->open && k->nodeid != NODES_ROOT && k != &t->limbo)
		node_free(t, k);
}

void nodes_move(struct nodes *t, struct knode *k, struct inode_id inode)
{
	hashtable_remove(&t->by_inode, k, hash_by_inode(k));
	k->inode = inode;
	hashtable_insert(&t->by_inode, k, hash_by_inode(k));
}

/* k stands for its inode no more; what it was told is due to be forgotten. */
void nodes_leave(struct nodes *t, struct knode *k)
{
	if (k->detached || k->nodeid == NODES_ROOT)
		return;
	hashtable_remove(&t->by_inode, k, hash_by_inode(k));
	k->detached = true;
	if (!k->counted)
		k->lookups = !k->forgotten;
	t->detached++;
	nodes_old_add(t, k);
	nodes_note(t, k);
	for (struct kname *n = k->names; n; n = n->next)
		nodes_due_name(t, n);
	nodes_due_node(t, k);
}

void nodes_return(struct nodes *t, struct knode *k)
{
	hashtable_insert(&t->by_inode, k, hash_by_inode(k));
	k->detached = false;
	t->detached--;
	nodes_old_remove(t, k);
	memset(&k->old, 0, sizeof(k->old));
	for (struct handle *h = k->open; h; h = h->next)
		if (h->entry)
			h->entry->flags &= (uint8_t)~LEDGER_STALE;
	nodes_note(t, k);
	if (k->counted)
		return;
	k->lookups = 0;
	ledger_strike(t->ledger, k->entry);
	k->entry = NULL;
}

struct nodes *nodes_new(void)
{
	struct nodes *t = calloc(1, sizeof(*t));

	if (!t)
		return NULL;
	if (!nodes_plain_init(t) || !make_tables(t) || !node_add(t, INODE_ROOT)) {
		nodes_plain_fini(t);
		free_tables(t);
		free(t);
		return NULL;
	}
	t->last = NODES_ROOT;
	t->limbo.detached = true;
	pthread_mutex_init(&t->lock, NULL);
	return t;
}

void nodes_free(struct nodes *t)
{
	if (!t)
		return;
	while (t->limbo.names)
		name_free(t, t->limbo.names);
	struct hashtable_cursor cursor = {0};
	for (struct knode *k; (k = hashtable_next(&t->by_nodeid, &cursor));)
		node_free(t, k);
	free_tables(t);
	nodes_plain_fini(t);
	pthread_mutex_destroy(&t->lock);
	free(t);
}

/* Under the lock. */
static bool get(struct nodes *t, uint64_t nodeid, struct known *ret)
{
	const struct knode *k = nodes_find_nodeid(t, nodeid);

	*ret = (struct known){.nodeid = nodeid};
	if (k)
		ret->inode = k->inode;
	return k || nodes_inode_of(t, nodeid, &ret->inode);
}

bool nodes_get(struct nodes *t, uint64_t nodeid, struct known *ret)
{
	pthread_mutex_lock(&t->lock);
	bool is = get(t, nodeid, ret);
	pthread_mutex_unlock(&t->lock);
	return is;
}

bool nodes_inode(struct nodes *t, uint64_t nodeid, struct inode_id *ret, bool *open)
{
	pthread_mutex_lock(&t->lock);
	const struct knode *k = nodes_find_nodeid(t, nodeid);
	if (k) {
		*ret = k->inode;
		*open = k->open != NULL;
	}
	pthread_mutex_unlock(&t->lock);
	return k != NULL;
}

uint64_t nodes_open_file(struct nodes *t, struct inode_id inode)
{
	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find(t, inode);
	uint64_t file = k && k->open ? k->open->file : 0;
	pthread_mutex_unlock(&t->lock);
	return file;
}

void nodes_state(struct nodes *t, const struct known *is, struct nodes_state *ret)
{
	*ret = (struct nodes_state){.size_max = UINT64_MAX};
	pthread_mutex_lock(&t->lock);
	const struct knode *k = nodes_find_nodeid(t, is->nodeid);
	if (k) {
		ret->file = k->open ? k->open->file : 0;
		ret->detached = k->detached;
		ret->retired = k->retired;
		if (k->old.frozen)
			ret->size_max = k->old.size;
	}
	pthread_mutex_unlock(&t->lock);
}

/* The kernel has what the tree shows there from now on, and nothing is kept of that. */
static void name_is_plain(struct nodes *t, struct knode *parent, struct bytes name)
{
	struct kname *n = nodes_name_find(t, parent->nodeid, name);

	if (n)
		nodes_name_strike(t, n);
	parent->has_plain = true;
}

void nodes_name_doubt(struct nodes *t, struct knode *parent, struct bytes name)
{
	/* Without memory the whole directory is given up: whoever uses it next is sent to look it
	 * up anew. */
	if (nodes_name_set(t, parent, name, &t->limbo, false))
		nodes_leave(t, parent);
	else
		nodes_due_name(t, nodes_name_find(t, parent->nodeid, name));
}

struct telling {
	const struct nodes_place *at;
	struct inode_id inode;
	bool dir, made_up;
};

/* The node that is to be kept of it from now on; NULL: none, or (*e) no memory. */
static struct knode *told_node(struct nodes *t, const struct telling *what, enum err *e)
{
	const struct known plain = {ids_ino(what->inode), what->inode};
	struct knode *k = nodes_find(t, what->inode);
	const bool count = what->dir || !nodes_leads_back(t, what->inode);

	if (k) {
		k->counted |= count; /* it may be there only because its attributes are due */
		return k;
	}
	if (count || nodes_find_nodeid(t, plain.nodeid))
		k = node_add(t, what->inode);
	else if (what->made_up)
		k = nodes_hold(t, &plain);
	else
		return NULL;
	if (!k)
		*e = fail(ERR_NOMEM);
	return k;
}

/* Call it under the lock. */
static bool may_be_watched(struct nodes *t, struct inode_id inode, bool dir)
{
	const struct knode *k = nodes_find(t, inode);

	return k ? !k->replay_only : !dir && nodes_is_marked(t, inode);
}

bool nodes_may_be_watched(struct nodes *t, struct inode_id inode, bool dir)
{
	pthread_mutex_lock(&t->lock);
	const bool watched = may_be_watched(t, inode, dir);

	pthread_mutex_unlock(&t->lock);
	return watched;
}

static enum err tell(struct nodes *t, const struct telling *what, struct known *ret)
{
	const struct nodes_place *at = what->at;
	enum err e = ERR_OK;

	pthread_mutex_lock(&t->lock);
	struct knode *p = at->parent ? nodes_find_nodeid(t, at->parent) : NULL;
	const bool replay_only =
		what->made_up && what->dir && !may_be_watched(t, what->inode, true);
	struct knode *k = told_node(t, what, &e);
	const bool keep = k && (k->counted || what->made_up);
	if (!e) {
		*ret = (struct known){k ? k->nodeid : ids_ino(what->inode), what->inode};
		if (k) {
			k->forgotten = false;
			k->replay_only = replay_only;
		}
		if (p && keep)
			e = nodes_name_set(t, p, at->name, k, what->made_up);
		if (!e && k && k->counted) {
			k->lookups++;
			nodes_note(t, k);
		}
		if (e)
			nodes_free_unused(t, k);
	}
	if (!e) {
		nodes_mark(t, ret->inode);
		nodes_note_new(t, ret->nodeid);
		if (p && !keep)
			name_is_plain(t, p, at->name); /* k may go with the name */
		nodes_grow(t);
	}
	pthread_mutex_unlock(&t->lock);
	return e;
}

enum err nodes_tell(struct nodes *t, const struct nodes_place *at, struct inode_id inode, bool dir,
		    struct known *ret)
{
	return tell(t, &(struct telling){at, inode, dir, false}, ret);
}

enum err nodes_tell_was(struct nodes *t, const struct nodes_place *at, struct inode_id inode,
			bool dir, struct known *ret)
{
	return tell(t, &(struct telling){at, inode, dir, true}, ret);
}

uint64_t nodes_nodeid(struct nodes *t, struct inode_id inode)
{
	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find(t, inode);
	uint64_t nodeid = k ? k->nodeid : 0;
	pthread_mutex_unlock(&t->lock);
	return nodeid;
}

enum err nodes_tell_stub(struct nodes *t, uint64_t parent, struct bytes name, uint64_t *nodeid)
{
	pthread_mutex_lock(&t->lock);
	struct knode *p = nodes_find_nodeid(t, parent);
	struct knode is = {.lookups = 1, .detached = true, .counted = true}, *k = NULL;
	if (p) {
		is.nodeid = next_id(t);
		k = nodes_put(t, &is);
	}
	enum err e = k ? nodes_name_set(t, p, name, k, true) : fail(p ? ERR_NOMEM : ERR_STALE);
	if (!e)
		*nodeid = k->nodeid;
	else if (k)
		node_free(t, k);
	pthread_mutex_unlock(&t->lock);
	return e;
}

bool nodes_detach(struct nodes *t, struct inode_id inode, uint64_t file)
{
	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find(t, inode);
	bool is = k && k->open && k->open->file == file;
	if (is)
		nodes_leave(t, k);
	pthread_mutex_unlock(&t->lock);
	return is;
}

bool nodes_retire(struct nodes *t, struct inode_id inode)
{
	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find(t, inode);
	if (k && k->nodeid != NODES_ROOT) {
		nodes_leave(t, k);
		k->retired = true;
		nodes_note(t, k);
	}
	pthread_mutex_unlock(&t->lock);
	return k != NULL;
}

void nodes_forget(struct nodes *t, uint64_t nodeid, uint64_t lookups)
{
	pthread_mutex_lock(&t->lock);
	struct knode *k = nodes_find_nodeid(t, nodeid);
	if (k && k->counted && nodeid != NODES_ROOT) {
		assert(k->lookups >= lookups);
		k->lookups -= lookups;
	} else if (k && !k->counted) {
		k->lookups = 0;
		k->forgotten = true;
		names_free(t, k);
	}
	if (k) {
		nodes_note(t, k);
		nodes_free_unused(t, k);
	} else {
		nodes_memo_forget(t, nodeid);
	}
	pthread_mutex_unlock(&t->lock);
}

void nodes_untell(struct nodes *t, uint64_t parent, struct bytes name, uint64_t nodeid)
{
	pthread_mutex_lock(&t->lock);
	struct knode *p = parent ? nodes_find_nodeid(t, parent) : NULL;
	struct knode *k = nodes_find_nodeid(t, nodeid);
	struct kname *n = nodes_name_find(t, parent, name);
	if (k && k->counted) {
		assert(k->lookups > 0);
		k->lookups--;
		nodes_note(t, k);
	}
	if (p && (!n || n->node == k))
		nodes_name_doubt(t, p, name);
	k = nodes_find_nodeid(t, nodeid); /* it may have gone with the name */
	if (k)
		nodes_free_unused(t, k);
	pthread_mutex_unlock(&t->lock);
}

bool nodes_name_inode(struct nodes *t, uint64_t parent, struct bytes name, struct inode_id *ret)
{
	pthread_mutex_lock(&t->lock);
	struct kname *n = nodes_name_find(t, parent, name);
	if (n)
		*ret = n->node->inode;
	pthread_mutex_unlock(&t->lock);
	return n != NULL;
}

void nodes_name_gone(struct nodes *t, uint64_t parent, struct bytes name)
{
	pthread_mutex_lock(&t->lock);
	struct kname *n = nodes_name_find(t, parent, name);
	if (n)
		nodes_name_strike(t, n);
	pthread_mutex_unlock(&t->lock);
}

/* The node that a name leads to; NULL: none is kept.  The name is struck. */
static struct knode *name_pick(struct nodes *t, const struct nodes_place *at)
{
	struct kname *n = nodes_name_find(t, at->parent, at->name);
	struct knode *k = n ? n->node : NULL;

	if (n)
		name_free(t, n);
	return k;
}

/* The kernel has that name now, and it leads to k. */
static void name_put(struct nodes *t, const struct nodes_place *at, struct knode *k)
{
	struct knode *p = nodes_find_nodeid(t, at->parent);

	if (!p)
		return;
	if (k == &t->limbo)
		nodes_name_doubt(t, p, at->name);
	else if (!k || !k->counted)
		name_is_plain(t, p, at->name);
	/* Without memory the name would be missing here, and the kernel keep it after a remote
	 * change.  So the node is given up: whoever uses it next is sent to look it up anew. */
	else if (nodes_name_set(t, p, at->name, k, false))
		nodes_leave(t, k);
	else if (k->detached)
		nodes_due_name(t, nodes_name_find(t, at->parent, at->name));
}

bool nodes_name_moved(struct nodes *t, const struct nodes_place *from, const struct nodes_place *to,
		      bool exchange)
{
	pthread_mutex_lock(&t->lock);
	struct knode *a = name_pick(t, from), *b = name_pick(t, to);
	name_put(t, to, a);
	if (exchange)
		name_put(t, from, b);
	if (b && b != a)
		nodes_free_unused(t, b);
	if (a)
		nodes_free_unused(t, a);
	bool due = t->due_names || t->due_nodes;
	pthread_mutex_unlock(&t->lock);
	return due;
}

/* ---- figures ---- */

void nodes_counts(struct nodes *t, struct nodes_counts *ret)
{
	pthread_mutex_lock(&t->lock);
	*ret = t->count;
	pthread_mutex_unlock(&t->lock);
}

static uint64_t check_node(struct nodes *t, struct knode *k)
{
	uint64_t handles = 0;

	assert(k->nodeid == NODES_ROOT || k->lookups > 0 || k->open ||
	       (!k->counted && (k->names || k->due))); /* I1 */
	assert(k->detached || nodes_find(t, k->inode) == k); /* I2 */
	for (struct handle *h = k->open; h; h = h->next) {
		assert(h->node == k);
		handles++;
	}
	for (struct kname *n = k->names; n; n = n->next) {
		assert(n->node == k);
		assert(nodes_name_find(t, n->parent, nodes_name_bytes(n)) == n); /* I3 */
	}
	return handles;
}

void nodes_check(struct nodes *t)
{
	struct hashtable_cursor node_at = {0}, name_at = {0};
	uint64_t nodes = 0, names = 0, handles = 0, due = 0, old = 0;

	pthread_mutex_lock(&t->lock);
	for (struct knode *k; (k = hashtable_next(&t->by_nodeid, &node_at));) {
		nodes++;
		due += k->due;
		handles += check_node(t, k);
	}
	for (struct kname *n; (n = hashtable_next(&t->by_name, &name_at));) {
		names++;
		due += n->due;
	}
	for (const struct knode *k = t->old_first; k; k = k->old.next, old++)
		assert(k->detached);
	assert(old == t->detached);
	assert(nodes == t->count.nodes && names == t->count.names);
	assert(handles == t->count.handles && due == t->count.due); /* I4 */
	pthread_mutex_unlock(&t->lock);
}
