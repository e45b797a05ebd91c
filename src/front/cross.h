/* SPDX-License-Identifier: MIT */
/* cross.h - a file that gets a name in the other tree (trees.h) */
#ifndef CROSS_H
#define CROSS_H

#include "front/mount_impl.h"

/*
 * An EV_RENAME, or the EV_LINK of a file without a name, of which route_step() has said ERR_XDEV:
 * a copy takes the file's place, also for those who have it open; link.inode is that copy then.
 * ERR_XDEV: it is a directory, has more names, is not all here, or changes meanwhile; nothing is
 * done on any error.  From a request's thread, without the lock.
 */
enum err cross_step(struct mount *m, struct event *ev) MUST_USE;
/* Contents were changed through k.  If it is a node from before that, the one after it is told. */
void cross_wrote(struct mount *m, const struct known *k, bool paged);

#define CROSS_NAME_TEXT 32
void cross_any_name(char ret[CROSS_NAME_TEXT]); /* that is free, for what is to have none */

#endif
