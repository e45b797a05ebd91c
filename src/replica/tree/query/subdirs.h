/* SPDX-License-Identifier: MIT */
/* subdirs.h - list the subdirectories of a directory, without reading its other entries */
#ifndef PEERFS_SUBDIRS_H
#define PEERFS_SUBDIRS_H

#include "replica/tree/view/view.h"

/* Find the first subdirectory whose name follows after.  The errors are those of view_next(). */
enum err subdirs_next(struct view *v, struct inode_id dir, struct bytes after,
		      struct shown *ret) MUST_USE;

#endif
