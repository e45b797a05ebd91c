/* SPDX-License-Identifier: MIT */
/*
 * paths.h - where a device keeps its configuration, its stores, its key and its socket
 *
 *	with PEERFS_HOME=DIR	DIR/peerfs.conf, DIR/data, DIR/data/device.key, DIR/run/ctl.sock
 *	without			$XDG_CONFIG_HOME/peerfs/peerfs.conf, $XDG_DATA_HOME/peerfs,
 *				device.key and ctl.sock in it
 *
 * An XDG variable that is unset or not absolute counts as ~/.config or ~/.local/share.  Never a
 * cache folder: those may be emptied at any time.
 *
 * The socket is in $XDG_RUNTIME_DIR/peerfs only if its path would otherwise be too long, or if a
 * daemon of an earlier version is listening there.  That variable differs between cron, su and a
 * login, and its directory is removed at logout.
 */
#ifndef PATHS_H
#define PATHS_H

#include "base/err.h"
#include <stdbool.h>
#include <stddef.h>

#define PATHS_MAX 1024
#define PATHS_ENTRY_MAX 4096 /* of an entry that a user names, its end included */
#define PATHS_SOCKET_MAX 107 /* what a Unix socket's address holds */

struct paths {
	char config[PATHS_MAX]; /* the file */
	char data[PATHS_MAX];
	char run[PATHS_MAX];
	char socket[PATHS_MAX];
	char key[PATHS_MAX];
};
/* Create $XDG_RUNTIME_DIR/peerfs/ctl.sock as a link to the socket, for programs that look there. */
void paths_link_socket(const struct paths *p);
/* From the environment; nothing is created.  ERR_INVAL, ERR_NAMETOOLONG; why: what and what to do.
 */
enum err paths_find(struct paths *ret, char *why, size_t why_len) MUST_USE;
/* Where folder name keeps its store unless its "store" key says so: data/folders/NAME. */
enum err paths_store(const struct paths *p, const char *name, char *ret, size_t len) MUST_USE;
/* Make path and its missing parents, 0700 each, durably. */
enum err paths_make(const char *path) MUST_USE;
void paths_nearest(const char *path, char ret[PATHS_MAX]); /* it, or the next above that there is */
/* Return true if path is dir or lies below it.  Both are absolute; only their text is compared. */
bool paths_is_within(const char *path, const char *dir);
bool paths_is_vacant(const char *path); /* not there, or a directory with lost+found at most */
/* With all below it; what cannot be is reported. */
void paths_remove(const char *path);

#endif
