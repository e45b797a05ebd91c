/* SPDX-License-Identifier: MIT */
/* kernel.h - faults of the kernel's FUSE driver that the protocol version does not reveal */
#ifndef KERNEL_H
#define KERNEL_H

/*
 * Return whether the running kernel obeys FUSE_NOTIFY_INVAL_ENTRY for a negative dentry.  Linux
 * 6.19 to 7.1 answer ENOENT and keep the dentry.  Every kernel gives that answer for a dentry it
 * has already dropped, so only the release number can tell.
 */
bool kernel_invalidates_negative_dentries(void);

#endif
