/* SPDX-License-Identifier: MIT */
/* account.h - act for a user when mount(8), a system unit or root has run this command */
#ifndef ACCOUNT_H
#define ACCOUNT_H

#include "config/exits.h"
#include <sys/types.h>

/* Return the name of the current user, or "USER" if it has none. */
const char *account_name(void);

/* Take on a user's ids, groups and home directory for good.  Only root can become another user. */
enum exits account_become(uid_t uid);
enum exits account_become_named(const char *name);

/*
 * If root runs this command in another user's device, become that user.  Everything that the
 * command creates or starts is then the user's, and the user's links lead only where the user may
 * go.  Call it before any file of the device is opened.  See os/caller.h for keeps_rights.
 */
enum exits account_become_owner(bool keeps_rights);

/* Set HOME to the current user's home directory, unless it names a directory of that user. */
void account_correct_home(void);

/* Remove the variables that peerfs does not use.  They may be root's, and the user could read them
 * from the processes that this one starts. */
void account_trim_environment(void);

#endif
