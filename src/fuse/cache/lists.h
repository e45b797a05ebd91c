/* SPDX-License-Identifier: MIT */
/* lists.h - the names that directories are read from, and which of them the kernel keeps */
#ifndef LISTS_H
#define LISTS_H

#include "base/err.h"
#include "base/ids.h"
#include "base/wr.h"

struct list_item {
	struct inode_id inode;
	uint64_t cookie; /* the offset behind it: 2^62 to 2^63 - 1 */
	uint32_t name; /* where in text, with a NUL */
	uint8_t len;
	uint8_t type; /* enum inode_type */
};
struct list { /* changed by nobody once it is taken */
	unsigned refs; /* atomic */
	struct inode_id parent;
	struct list_item *items;
	uint32_t count, room;
	struct wr text;
};
struct list *lists_list(void); /* an empty one, with one reference; NULL: no memory */
struct list *lists_ref(struct list *l);
void lists_unref(struct list *l); /* accepts NULL */
/* Append an item.  type is an enum inode_type.  Fails with ERR_NOMEM. */
enum err lists_add(struct list *l, struct inode_id inode, unsigned type,
		   struct bytes name) MUST_USE;
/* Once all items are there: they get their cookies, and stand in that order.  Of two that would
 * have the same (links of one file: 1 in 2^28) the later gets the next. */
void lists_order(struct list *l);
bool lists_equal(const struct list *a, const struct list *b); /* both in order */
uint32_t lists_behind(const struct list *l, uint64_t cookie); /* the first with a greater one */

struct lists;
struct lists *lists_new(void); /* NULL: no memory */
void lists_free(struct lists *t); /* accepts NULL */

/* A directory is opened; who: its handle, any address.  Whether the kernel may use what it keeps of
 * its entries, and add to it.  *keep: false if it must drop them first. */
bool lists_open(struct lists *t, uint64_t nodeid, const void *who, struct inode_id parent,
		bool *keep);
void lists_close(struct lists *t, uint64_t nodeid, const void *who);
/* Of a list that is read from its beginning: before the first name is looked up, and after the
 * last. */
void lists_begin(struct lists *t, uint64_t nodeid, const void *who);
void lists_taken(struct lists *t, uint64_t nodeid, const void *who, struct inode_id parent);
/* Entries changed, and not by the kernel itself; nodeid 0: of all directories. */
void lists_changed(struct lists *t, uint64_t nodeid);
/* The kernel changes entries: it need not be told, but the list is not for later opens. */
void lists_touched(struct lists *t, uint64_t nodeid);
bool lists_is_held(struct lists *t, uint64_t nodeid, const void *who); /* by lists_open() */
bool lists_is_known(struct lists *t, uint64_t nodeid); /* the kernel may keep entries of it */
/* Whether who was allowed to let the kernel keep entries that are not right any more. */
bool lists_is_late(struct lists *t, uint64_t nodeid, const void *who);

#endif
