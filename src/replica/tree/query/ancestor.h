/* SPDX-License-Identifier: MIT */
/* ancestor.h - the version that both sides of a conflict had when they parted */
#ifndef ANCESTOR_H
#define ANCESTOR_H

#include "replica/tree/history/history.h"

#define ANCESTOR_VERSIONS_MAX 1000 /* of one file, looked at */
#define ANCESTOR_LINES_MAX 16 /* by which one version goes back at once: where equal ones met */

struct ancestor_side {
	const struct shown *s; /* NULL: nobody contends */
	const struct origin *o; /* of the version it shows */
};
/* Fills in the base, if there is one that is remembered; a->s is a file.  Failures: v->bad. */
void ancestor_find(struct view *v, const struct ancestor_side *a, const struct ancestor_side *b,
		   struct history_version *ret);
/* The removal that the edit of a kept file had not seen, of whichever name: the last that no other
 * removal had seen, for the rest may be forgotten here. */
bool ancestor_removal(struct view *v, const struct shown *s, const struct origin *edit,
		      struct origin *ret);
/* The last version of a file that a had seen, and whoever wrote to the file without a, too. */
bool ancestor_common(struct view *v, struct inode_id id, const struct origin *a,
		     struct history_version *ret);
/* Return true if version a of a file was written on top of version x, directly or not. */
bool ancestor_descends(struct view *v, struct inode_id id, const struct origin *a,
		       const struct origin *x);
/* The version of inode with that dot, head or past; false: none is remembered. */
bool ancestor_version(struct view *v, struct inode_id inode, struct dot dot,
		      struct history_version *ret);
/* Do the same without reading all later versions.  t is the timestamp of the version. */
bool ancestor_version_at(struct view *v, struct inode_id inode, struct dot dot, uint64_t t,
			 struct history_version *ret);
/* Find the removal of a file that was kept, and whose name a later write has only pinned. */
bool ancestor_pinned_removal(struct view *v, const struct shown *s, struct origin *ret);

#endif
