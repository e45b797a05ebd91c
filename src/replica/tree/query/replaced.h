/* SPDX-License-Identifier: MIT */
/*
 * replaced.h - find files that one device has renamed while another replaced them
 *
 * The rename wins over the removal (rule 2 of peerfs-merge(7)), so the old file is at the new name,
 * and its *successor* is at the old one.
 */
#ifndef PEERFS_REPLACED_H
#define PEERFS_REPLACED_H

#include "replica/tree/view/view.h"

/* Find the successor of a file.  Returns false if the file has contents that the replacing device
 * had not seen, or if the old name has a conflict. */
bool replaced_find_successor(struct view *v, const struct shown *file, struct inode_id *ret);

#endif
