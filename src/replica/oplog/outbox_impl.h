/* SPDX-License-Identifier: MIT */
/*
 * outbox_impl.h - the inside of the outbox, for outbox.c and outbox_cut.c alone
 *
 * I1  items are sorted by item_position(); t rises with every record, over incarnations too
 * I2  every item has its row; a group's items are neighbours
 * I3  items of the bundle under way are marked `taken`, and only those
 * I4  the inodes of all items before `passed` are in `waiting`; none of those items is taken
 */
#ifndef OUTBOX_IMPL_H
#define OUTBOX_IMPL_H

#include "base/batching.h"
#include "replica/oplog/outbox.h"

struct item {
	struct dot dot;
	uint64_t t, group; /* group: t of its first record */
	uint64_t own_seq; /* last own bundle when it was emitted; 0: not known: as if none */
	struct outbox_span span; /* of a version; else {t, 0} */
	uint64_t needs; /* position of the last version that it waited for, or 0 */
	uint8_t kind; /* of its record */
	const struct vector *vec; /* owned */
	struct inode_id inode, origin; /* origin: of a promoted copy, the inode it was a copy of */
	struct inode_id parent; /* of a link, the directory that it names */
	uint8_t *at; /* encoded record; owned */
	uint32_t len;
	bool taken;
	bool is_staged; /* in a rebuild: its record is not in the view yet */
};
struct outbox {
	struct kv *kv;
	struct view *view;
	struct log *log;
	struct outbox_hooks hooks;
	struct item *items;
	uint32_t count, room;
	uint32_t applied; /* in a rebuild: no item before this one is staged */
	uint64_t next_op, last_t;
	struct step *step; /* of the open group */
	struct wr gathered; /* its records: others may write entries meanwhile */
	uint32_t in_group;
	uint64_t group;
	bool stirred, busy, replaying, is_private;
	uint64_t retry_usec; /* nothing is cut before; 0: at any time */
	struct batching budget; /* for bundles that are not full */
	uint64_t batch_op; /* next_op when the last bundle was started */
	uint64_t hold_usec; /* the budget holds records back until then; or 0 */
	bool is_split; /* the last look has left out ready records that have another vector */
	uint32_t news; /* stirs and items since the last look */
	uint32_t passed; /* I4: the next look begins there */
	struct map *waiting; /* NULL: no pass is under way */
	bool outdated; /* stirred since it began */
	uint64_t barrier; /* of the last call of outbox_publish() */
	uint64_t limit; /* the pass ends after this position */
	uint32_t early; /* items with span.closed */
	uint64_t bundle_inc; /* of the bundle under way */
	const struct vector *bundle_vec; /* of the bundle under way; owned */
	const struct vector *adjusted_vec; /* of the last record older than the base; owned */
};

static inline uint64_t item_position(const struct item *i)
{
	return i->span.closed ? i->span.closed : i->t;
}

void outbox_end_pass(struct outbox *o); /* the next look begins with the first item */
enum err outbox_item_drop(struct outbox *o, struct item *i) MUST_USE; /* with its row */

#endif
