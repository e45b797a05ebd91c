/* SPDX-License-Identifier: MIT */
/*
 * orphans.h - names in a directory that a checkpoint has dropped
 *
 * A device that has missed a checkpoint can move a file into a directory that the members no longer
 * have.  They cannot just skip the new name, because the removal of the old one may be another
 * record, even in another bundle.  The file gets that name in the root instead.
 *
 * A file that was created in such a directory stays without a name, so that its author can save it
 * with its whole path (rescue/unseen.c).  peerfs-merge(7) has the rule.  Failures are in v->bad.
 *
 * I1  The result does not depend on the order of concurrent records.  It follows from the record,
 *     the base, and earlier records of the same writer.
 */
#ifndef ORPHANS_H
#define ORPHANS_H

#include "replica/tree/view_impl.h"

/* Note that the view now holds a checkpoint.  Other views skip such names, as the first release
 * does. */
void orphans_enable(struct view *v);
/* Return the record to apply: either r, or a copy in *buffer whose place is in the root. */
const struct record *orphans_redirect(struct view *v, const struct record *r,
				      struct record *buffer);
/* Note a link record that was skipped, or one that was applied. */
void orphans_note_skipped(struct view *v, const struct record *r);
void orphans_note_applied(struct view *v, const struct record *r);

#endif
