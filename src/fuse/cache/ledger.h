/* SPDX-License-Identifier: MIT */
/*
 * ledger.h - what the kernel holds of a mount, in memory that outlives a daemon that crashes
 *
 * It is a file in memory, mapped: to keep it costs no call of the kernel.  Whoever holds its
 * descriptor and the mount's (daemon/manager.h) gives both to the next daemon (revive.c).  The
 * ledger may be NULL in all calls but ledger_fd(): none is kept then.  Any thread; an entry is
 * written by its owner alone.
 */
#ifndef LEDGER_H
#define LEDGER_H

#include "base/err.h"
#include "base/ids.h"

#define LEDGER_INIT_MAX 256
#define LEDGER_DIR_MAX 4096
#define LEDGER_ENTRIES_MAX (1u << 24) /* with more, the mount does not outlive a crash */

/* A change of these two structs, or of what their fields mean, is a new FORMAT (ledger.c). */
struct ledger_head {
	char dir[LEDGER_DIR_MAX];
	uint32_t connection; /* mount_connection() */
	uint32_t begin_len; /* 0: the session has not begun */
	uint8_t begin[16 + LEDGER_INIT_MAX]; /* options and INIT request: mount.c */
	uint64_t last_node, last_number; /* given out in sequence: nodes.h, numbers.h */
};
enum ledger_kind {
	LEDGER_FREE,
	LEDGER_LIFE, /* number: its place among the lives of nodes_plain.c; inode.inc */
	LEDGER_NODE, /* nodeid, inode, flags; number: lookups, never too few */
	LEDGER_FILE, /* open: number, nodeid, inode, flags, version, request */
	LEDGER_DIR, /* open: number, nodeid, request; flags: whether the kernel caches it */
	LEDGER_SWAP, /* request: a change of names under way; inode: at the first one before */
	LEDGER_POKE, /* number: its thread, as requests name it; nodeid: its process */
	LEDGER_CROSS /* request: nodes stand for its copies already (cross.c) */
};
enum { LEDGER_WRITE = 1, LEDGER_STALE = 2, LEDGER_LOST_WRITES = 4 }; /* flags of a file */
struct ledger_entry {
	uint32_t kind, flags;
	uint64_t nodeid, number;
	struct inode_id inode;
	struct dot version; /* shown when it was opened */
	uint64_t request; /* the kernel's number of it */
	uint64_t file; /* of node_reopen() in this daemon; 0: it is lost */
};

struct ledger;
enum err ledger_new(struct ledger **ret) MUST_USE; /* ERR_NOMEM */
/* What a daemon has left; fd is taken, also on error.  ERR_VERSION; ERR_DAMAGED: it is not
 * complete; ERR_NOMEM. */
enum err ledger_open(int take_fd, struct ledger **ret) MUST_USE;
void ledger_free(struct ledger *l); /* what stands in it stays as it is */
int ledger_fd(const struct ledger *l); /* borrowed */
struct ledger_head *ledger_head(struct ledger *l); /* NULL for NULL */

/* A copy, there as a whole or not at all, which stays where it is until struck.  NULL: none is
 * kept. Fields may then be changed one by one. */
struct ledger_entry *ledger_add(struct ledger *l, const struct ledger_entry *e);
void ledger_strike(struct ledger *l, struct ledger_entry *e); /* accepts NULL */
/* The next of that kind, the first for NULL; NULL at the end.  Before other threads use it. */
struct ledger_entry *ledger_next(struct ledger *l, enum ledger_kind kind, struct ledger_entry *e);
/* That which a request has left; NULL: none.  Costs a walk. */
struct ledger_entry *ledger_find(struct ledger *l, enum ledger_kind kind, uint64_t request);

#endif
