/* SPDX-License-Identifier: MIT */
/* link_summary.h - totals over the names of a file, cached for files with many hard links */
#ifndef LINK_SUMMARY_H
#define LINK_SUMMARY_H

#include "replica/tree/cells.h"

/* Return the totals of a file.  Like its rows, they depend on v->old and on the write set. */
struct link_totals link_summary_get(struct view *v, struct inode_id file);
/* Prepare for a link record about a file, so that the summary outlasts it. */
void link_summary_prepare(struct view *v, const struct record *r);
/* Assert that the cached summaries agree with the rows. */
void link_summary_check(struct view *v);

#endif
