/* SPDX-License-Identifier: MIT */
/*
 * exchange_move.h - match renamed entries by their ids, before their paths are compared
 *
 * An entry of the base is *displaced* if a side has its id at another path.  A path can be compared
 * only when no displaced entry concerns it or a directory above it.  exchange_move_find() returns
 * one step toward that state.  It changes nothing, and makes no system call.
 *
 * M1  If both sides have moved an entry, our side wins, and the guest is told.
 * M2  His move of a directory never takes a path out of our ignore rules, or into a release or
 *     another share.
 * M3  A directory of ours with private entries moves as a whole, or not at all.
 * M4  A move to a private name is a removal.
 * M5  A step removes only contents that the other side has replaced or removed, so a wrong match
 *     loses nothing.
 */
#ifndef PEERFS_EXCHANGE_MOVE_H
#define PEERFS_EXCHANGE_MOVE_H

#include "exchange/exchange_private.h"

enum exchange_step {
	EXCHANGE_STEP_NONE, /* the path can be compared */
	EXCHANGE_STEP_RENAME, /* rename the entry of one side, and move its base */
	EXCHANGE_STEP_MOVE_BASE,
	EXCHANGE_STEP_REVIVE, /* the same for a directory that one side has removed; it stays */
	EXCHANGE_STEP_REFUSE, /* tell him, and move the base aside; his move then loses by M1 */
	EXCHANGE_STEP_DETACH, /* forget one side's id, so that it seems to have removed the entry */
	EXCHANGE_STEP_REMOVE, /* remove an entry of a directory that the move has replaced */
	EXCHANGE_STEP_FOLLOW, /* move the successor of a file to that file's name */
	EXCHANGE_STEP_MAKE_ROOM, /* a file or link is in the way, and needs its action first */
	EXCHANGE_STEP_AWAIT_RULES,
};

enum exchange_refusal {
	EXCHANGE_NOT_REFUSED,
	EXCHANGE_REFUSED_BY_MEMBER, /* a move of ours contradicts it */
	EXCHANGE_REFUSED_BY_RULES, /* M2 */
	EXCHANGE_REFUSED_BY_RELEASE, /* a released path would no longer lead to its entries */
	EXCHANGE_REFUSED_TO_SPLIT, /* M3 */
	EXCHANGE_REFUSED_AS_READER,
};

struct exchange_move {
	enum exchange_step step;
	enum exchange_side side; /* the side that the step changes or concerns */
	enum exchange_refusal refusal;
	char *was; /* the entry's path in the base, or "" */
	char *from; /* its path on that side, or "" */
	char *to; /* its path in the base after the step */
};
#define auto_exchange_move __attribute__((cleanup(exchange_move_fini))) struct exchange_move

/* Return the next step that a path needs.  It may concern another path. */
struct exchange_move exchange_move_find(const struct exchange_trees *t, struct bytes path);
void exchange_move_fini(struct exchange_move *move);

/* Return a path at which a side has an id, or an empty one.  It is valid until the next change. */
struct bytes exchange_move_locate(const struct exchange_trees *t, enum exchange_side side,
				  struct inode_id id);

/* Update the index of ids when the entry at a path changes.  Either entry may be absent. */
void exchange_move_index(struct exchange_trees *t, enum exchange_side side, struct bytes path,
			 const struct exchange_entry *old, const struct exchange_entry *entry);

#endif
