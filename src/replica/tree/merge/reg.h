/* SPDX-License-Identifier: MIT */
/* reg.h - the registers: which heads there are, who saw whom, who wins (peerfs-merge(7)) */
#ifndef REG_H
#define REG_H

#include "replica/tree/cells.h"

/* Return the bundle of a record.  Its seq is 0 for a local record that is in none yet. */
struct where reg_bundle_of(struct view *v, const struct origin *o);
bool reg_saw(struct view *v, const struct origin *r, const struct origin *s);
bool reg_concurrent(struct view *v, const struct origin *r, const struct origin *s);
static inline struct stamp reg_stamp(const struct origin *o)
{
	return (struct stamp){o->t, o->dot.inc};
}

/* Return true if a head is the first version of a promoted copy.  Every record about that file has
 * seen this version, and the version has seen none of them, whatever its origin says. */
static inline bool reg_is_quoted(const struct inode_row *i, const struct head *h)
{
	return i->quoted.inc && dot_compare(h->o.dot, i->quoted) == 0;
}

/* Return true if a record about a file is concurrent with one of that file's heads. */
bool reg_concurrent_with_head(struct view *v, const struct origin *r, const struct inode_row *i,
			      const struct head *h);

static inline bool reg_same_place(const struct place *a, const struct place *b)
{
	return inode_equal(a->parent, b->parent) && bytes_equal(a->name, b->name);
}

/*
 * The visible versions: an array, to be freed, of a number per head: -1 if it is shown, else the
 * head it is hidden behind.  Head 0 is the primary.  NULL only with v->bad.
 */
int32_t *reg_behind(struct view *v, const struct inode_row *i);
/* The head that places a name, or -1: the latest, but a pinned one only if no other is beside it.
 */
int32_t reg_placed(const struct link_row *l);
/* Whether places of heads not pinned differ. */
bool reg_asked_twice(const struct link_row *l);
/* Whether inode i has a live name other than but (NULL: any). */
bool reg_live_name(struct view *v, struct inode_id i, const struct name_id *but);
/* h places a name of i: if it renamed i within a directory, the first version from there on whose
 * author had not seen that; heads_count: none. */
uint32_t reg_unaware(struct view *v, const struct inode_row *i, const struct link_head *h,
		     uint32_t from);
/* Compute the row of a name of inode i.  Return false if the name has no place. */
bool reg_live_place(struct view *v, const struct link_row *l, const struct inode_row *i,
		    struct place_row *ret);
/* What stands at the place of name n: live, or, if i has no live name at all, kept (of any name).
 */
bool reg_current(struct view *v, const struct inode_row *i, struct name_id n,
		 struct place_row *ret);
/*
 * Apply rule 3 to an inode without live names.  A disputed file is gone, but a device that skips
 * discard records keeps it.  Unless the result is FATE_GONE, *ret is the place where it is kept.
 */
enum fate { FATE_GONE, FATE_KEPT, FATE_DISPUTED };
enum fate reg_fate(struct view *v, const struct inode_row *i, struct place_row *ret);
/* Return the most that one more removal, which no other has seen, can make of such an inode. */
enum fate reg_fate_with(struct view *v, const struct inode_row *i, const struct origin *removal);
/* For an inode without live names: the place at which it is kept; false: gone. */
bool reg_kept(struct view *v, const struct inode_row *i, struct place_row *ret);
/* Likewise: where it would be kept by a version that no removal has seen; false: nowhere. */
bool reg_last_name(struct view *v, const struct inode_row *i, struct place_row *ret);
/* Likewise: whether it was removed, and all removals that no other saw are of lives that is() says
 * yes to. */
bool reg_removed_by(struct view *v, const struct inode_row *i, bool (*is)(void *arg, uint64_t life),
		    void *arg);
/* Whether a removal of it was seen by another: then it does not say where. */
bool reg_overtaken(struct view *v, const struct inode_row *i, const struct origin *removal);
/* As reg_current for each name of i, in order of birth; begun with cells_links(). */
bool reg_next_place(struct view *v, struct walk *w, const struct inode_row *i,
		    struct place_row *ret);
/* The oldest shown name of i: that beside which its copies stand. */
bool reg_anchor(struct view *v, const struct inode_row *i, struct place_row *ret);

/*
 * Put a record into its registers.  *done, false at first: nothing changed, it was applied before.
 * ERR_MALFORMED; other failures are in v->bad.
 */
enum err reg_apply_inode(struct view *v, const struct record *r, bool *done) MUST_USE;
enum err reg_apply_link(struct view *v, const struct record *r, bool *done) MUST_USE;
enum err reg_apply_content(struct view *v, const struct record *r, bool *done) MUST_USE;
enum err reg_apply_attr(struct view *v, const struct record *r, bool *done) MUST_USE;
/* The places that a head names: v->named follows. */
void reg_name(struct view *v, const struct link_head *h, int32_t by);
void reg_put_copy(struct view *v, struct inode_id i, struct dot d); /* I2, for one head */
void reg_drop_copies(struct view *v, const struct inode_row *i); /* I2, before all heads go */
/* The inode and dot of the head whose copy has that id. */
bool reg_copy(struct view *v, struct inode_id copy, struct inode_id *file, struct dot *dot);

struct rkey reg_xattr_key(struct inode_id i, struct bytes name);

#endif
