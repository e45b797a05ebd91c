/* SPDX-License-Identifier: MIT */
/*
 * config_edit.h - "peerfs config set" and "unset"
 *
 * Both refuse a change that would hide a folder's store, and pass the change on to a running
 * daemon.
 */
#ifndef CONFIG_EDIT_H
#define CONFIG_EDIT_H

#include "config/exits.h"

enum exits config_edit_set(const char *key, const char *value);

/* Remove a key from the file.  "folder.NAME" removes that folder's section. */
enum exits config_edit_unset(const char *key);

#endif
