/* SPDX-License-Identifier: MIT */
/* old_socket.h - find a daemon of an earlier version, which listens in its XDG_RUNTIME_DIR */
#ifndef OLD_SOCKET_H
#define OLD_SOCKET_H

#include <stdbool.h>
#include <stddef.h>

/* If the daemon that holds the lock in the directory data listens in a runtime directory, replace
 * the path in socket, which has room for size bytes. */
void old_socket_find(const char *data, char *socket, size_t size);

/* Return true if path is a dangling link, or a socket on which nobody listens. */
bool old_socket_is_stale(const char *path);

#endif
