/* SPDX-License-Identifier: MIT */
/*
 * caller.h - root's paths, variables and programs, in a command that has become a device's user
 *
 * In any other process, these functions do what the plain system calls do.
 */
#ifndef CALLER_H
#define CALLER_H

#include <sys/types.h>

/* Remember root's variables and groups.  Call it before changing them, and before becoming the
 * user.  With keeps_rights, root's rights stay available until caller_give_up_rights() or exec.
 * Returns false and sets errno on failure. */
bool caller_remember(bool keeps_rights);

/* Return true if root has started this command, which now runs as another user. */
bool caller_is_other(void);

/* Return a variable as the caller has set it, or NULL. */
const char *caller_getenv(const char *name);

/* Return true if root's rights are available, and the user cannot change where a path leads. */
bool caller_owns(const char *path);

/* Let this thread access files as root, or as the user again.  Pass true only for a path that
 * caller_owns().  It preserves errno. */
void caller_use_rights(bool as_root);

/* Call open(), as root if caller_owns() the path. */
int caller_open(const char *path, int flags, mode_t mode);

/* Give up root's rights for good, as a child must that faces the network. */
void caller_give_up_rights(void);

/* In a child that will run the caller's program: take on the caller's ids and variables again. */
void caller_restore(void);

#endif
