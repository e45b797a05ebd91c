/* SPDX-License-Identifier: MIT */
/* superseded.h - whether a record still contributes to the tree */
#ifndef SUPERSEDED_H
#define SUPERSEDED_H

#include "replica/tree/view/view.h"

/*
 * Set *ret to whether an applied record has been replaced, or concerns an inode that is gone.  A
 * file without a name is gone unless in_use is set.  A removed directory is gone only when its
 * tombstone is, because other records may name it until then.  Returns ERR_NOMEM or ERR_IO.
 */
enum err superseded_record(struct view *v, const struct record *r, bool in_use, bool *ret) MUST_USE;

#endif
