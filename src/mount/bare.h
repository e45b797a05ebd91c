/* SPDX-License-Identifier: MIT */
/*
 * bare.h - protect the bare directory under a mount
 *
 * All paths are absolute.  These functions never change the root of a mount, or a directory inside
 * a folder, whose mode would reach the other members.
 */
#ifndef BARE_H
#define BARE_H

/* Open a directory for listing, even if it is protected.  Returns -1 and sets errno on failure. */
int bare_open(const char *dir);

/* Return true if dir is the root of a mount, or is inside a folder. */
bool bare_is_exempt(const char *dir);

/* Protect dir if it is empty and not protected yet.  Returns true if this call has protected it. */
bool bare_protect(const char *dir);

/* Let fusermount3 mount on a protected directory.  Returns a descriptor that the caller must pass
 * to bare_end_mount(), or -1 if dir is not protected. */
int bare_begin_mount(const char *dir);
void bare_end_mount(int fd);

/* Give a protected directory its earlier mode. */
void bare_release(const char *dir);

#endif
