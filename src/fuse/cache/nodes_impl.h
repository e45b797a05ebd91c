/* SPDX-License-Identifier: MIT */
/* nodes_impl.h - the inside of nodes, for the files of nodes alone */
#ifndef NODES_IMPL_H
#define NODES_IMPL_H

#include "base/hashtable.h"
#include "fuse/cache/nodes.h"
#include <pthread.h>
#include <stddef.h>

#define LIVES_MAX 256
#define RECENT 8192
#define LOOKUPS_UNKNOWN                                                                            \
	(UINT64_C(1) << 62) /* nodes_replace(): more than the kernel ever forgets                  \
			     */

struct memo { /* what outlives the last handle of a file, for a while */
	uint64_t nodeid; /* 0: nothing */
	/* The kernel's pages are of version, and of what was written over it through this node. */
	struct dot version;
	bool paged; /* version is valid */
	bool wrote; /* there were writers since */
	bool changed; /* another version came since */
	bool has_old_size; /* the kernel has not asked for the size of that version */
};
struct memos { /* nodes_memo.c: those of the files that have no node */
	struct hashtable table;
	uint64_t *unpaged; /* a ring of node ids */
	uint32_t unpaged_count;
	struct memo spare;
};
struct knode {
	uint64_t nodeid;
	struct inode_id inode;
	uint64_t lookups; /* counted: entries given to the kernel and not forgotten; else 1 or 0 */
	struct handle *open; /* handles, newest first */
	struct kname *names;
	struct hashtable_link by_nodeid, by_inode;
	struct knode *due_next, *due_prev; /* attributes the kernel must forget */
	bool due;
	bool counted; /* kept from the first lookup to the last forget, with all names */
	bool forgotten; /* not counted: by the kernel, which has not looked it up since */
	bool detached, retired; /* struct nodes_state */
	bool has_plain; /* a directory: the kernel was told names in it of which nothing is kept */
	bool replay_only; /* only peerfs-poke was told of it, and without a lifetime */
	struct memo memo;
	struct { /* if detached: nodes_old.c */
		struct knode *next, *prev;
		uint64_t size; /* if frozen */
		bool recheck, frozen;
		uint8_t tries; /* left, to report to watchers that it has grown */
	} old;
	struct ledger_entry *entry; /* or NULL */
};
struct kname {
	struct hashtable_link by_name;
	struct kname *next, *prev; /* of the same node */
	struct kname *due_next, *due_prev;
	struct knode *node;
	uint64_t parent; /* its node id; the parent may be forgotten already */
	struct inode_id dir; /* the parent's inode when it was told */
	bool due;
	bool absent; /* in limbo: the kernel was told that it is not there */
	bool made_up; /* told without a lifetime: whoever comes by it asks again */
	uint8_t len;
	char b[];
};
struct nodes {
	pthread_mutex_t lock;
	struct hashtable by_nodeid, by_inode; /* struct knode */
	struct hashtable by_name; /* struct kname */
	uint64_t last; /* node id given out in sequence */
	struct knode *due_nodes, *due_nodes_last;
	struct knode *urgent; /* the due nodes up to this one are taken before any name; or NULL */
	struct kname *due_names, *due_names_last;
	struct knode limbo; /* names that lead the kernel nowhere, or nobody knows where */
	uint64_t limbo_names;
	bool swept; /* all of those have been made due */
	struct nodes_counts count;
	uint64_t writers; /* handles that are open for writing */
	uint64_t detached; /* nodes: old versions being served */
	struct knode *old_first, *old_last; /* those nodes */

	struct ledger *ledger;
	struct memos memos;

	/* nodes_plain.c */
	uint64_t lives[LIVES_MAX]; /* of the devices that made what the kernel was told of */
	uint32_t lives_count;
	uint8_t *marks;
	uint64_t recent[RECENT]; /* node ids told last, in a ring */
	uint32_t recent_at;
};

static inline bool nodes_lookups_unknown(const struct knode *k)
{
	return k->lookups > LOOKUPS_UNKNOWN / 2;
}

/* Under the lock. */
struct knode *nodes_find(struct nodes *t, struct inode_id inode); /* not detached; NULL */
/* One like that, with its id, which no other has; the root is there already.  NULL: no memory. */
struct knode *nodes_put(struct nodes *t, const struct knode *is);
/* The node of that id, made if nothing was kept of it.  NULL: no memory. */
struct knode *nodes_hold(struct nodes *t, const struct known *is);
/* Name in parent, of which id and inode are looked at, leads to k from now on. */
enum err nodes_name_set(struct nodes *t, const struct knode *parent, struct bytes name,
			struct knode *k, bool made_up) MUST_USE;
/* Twice the buckets when entries crowd; staying as it is costs speed only. */
void nodes_grow(struct nodes *t);
void nodes_free_unused(struct nodes *t, struct knode *k); /* if there is no reason to keep it */

/* NULL: there is none. */
static inline struct knode *nodes_find_nodeid(struct nodes *t, uint64_t nodeid)
{
	struct knode *k = hashtable_chain(&t->by_nodeid, nodeid);

	while (k && k->nodeid != nodeid)
		k = k->by_nodeid.next;
	return k;
}

static inline struct bytes nodes_name_bytes(const struct kname *n)
{
	return (struct bytes){(const uint8_t *)n->b, n->len};
}

struct kname *nodes_name_find(struct nodes *t, uint64_t parent, struct bytes name);
/* It is kept no longer, nor the node it led to if that was there for its sake. */
void nodes_name_strike(struct nodes *t, struct kname *n);
/* What the kernel has under that name is not known: it is to be forgotten. */
void nodes_name_doubt(struct nodes *t, struct knode *parent, struct bytes name);

/* k, which is not detached, is found by another inode from now on. */
void nodes_move(struct nodes *t, struct knode *k, struct inode_id inode);
void nodes_leave(struct nodes *t, struct knode *k); /* it is detached, and all of it due */
void nodes_return(struct nodes *t, struct knode *k); /* k is open, and no node has its inode */

/* The flags of a node in the ledger and in the hand-over state. */
enum { IS_DETACHED = 1, IS_RETIRED = 2, IS_COUNTED = 4, IS_FORGOTTEN = 8, HAS_PLAIN = 16 };
uint8_t nodes_flags(const struct knode *k);
void nodes_note(struct nodes *t, struct knode *k); /* update its ledger entry */

/* Add to and remove from the list of detached nodes. */
void nodes_old_add(struct nodes *t, struct knode *k);
void nodes_old_remove(struct nodes *t, struct knode *k);

/* Add to and remove from the lists of pending invalidations. */
void nodes_due_node(struct nodes *t, struct knode *k);
void nodes_undue_node(struct nodes *t, struct knode *k);
void nodes_due_name(struct nodes *t, struct kname *n);
void nodes_undue_name(struct nodes *t, struct kname *n);

/* ---- nodes_plain.c: files of which nothing is kept; under the lock ---- */

bool nodes_plain_init(struct nodes *t); /* false: no memory */
void nodes_plain_fini(struct nodes *t);
/* The inode whose number that is; false: none that leads back to it. */
bool nodes_inode_of(const struct nodes *t, uint64_t nodeid, struct inode_id *ret);
/* Whether its number leads back to inode; from then on it does so for good. */
bool nodes_leads_back(struct nodes *t, struct inode_id inode);
/* The kernel was told of it, and may have it. */
void nodes_mark(struct nodes *t, struct inode_id inode);
void nodes_mark_all(struct nodes *t); /* nobody knows what the kernel was told of */
bool nodes_is_marked(const struct nodes *t, struct inode_id inode);
void nodes_note_new(struct nodes *t, uint64_t nodeid); /* for nodes_is_new() */
void nodes_plain_hand_over(const struct nodes *t, struct wr *to);
enum err nodes_plain_take_over(struct nodes *t, struct rd *r) MUST_USE;

/* ---- nodes_memo.c; under the lock ---- */

bool nodes_memos_init(struct nodes *t); /* false: no memory */
void nodes_memos_fini(struct nodes *t);
void nodes_memo_forget(struct nodes *t, uint64_t nodeid); /* the kernel has dropped the inode */
/* That of a node: in the struct if there is one, or where it will be looked for when there is. */
struct memo *nodes_memo(struct nodes *t, const struct known *is);
struct memo *nodes_memo_seen(struct nodes *t, const struct known *is); /* NULL: nothing */
void nodes_memo_keep(struct nodes *t, const struct knode *k); /* which goes */
void nodes_memo_take(struct nodes *t, struct knode *k); /* which comes */
void nodes_memos_changed(struct nodes *t); /* maybe all of them */
void nodes_memo_put(const struct memo *m, struct wr *to);
struct memo nodes_memo_read(uint64_t nodeid, struct rd *r);
void nodes_memos_hand_over(const struct nodes *t, struct wr *to);
void nodes_memos_take_over(struct nodes *t, struct rd *r);

/* Return the directory of a name.  nodes_replace() may have changed it since the name was told. */
static inline struct inode_id nodes_dir_of(struct nodes *t, const struct kname *n)
{
	const struct knode *parent = nodes_find_nodeid(t, n->parent);

	return parent ? parent->inode : n->dir;
}

#endif
