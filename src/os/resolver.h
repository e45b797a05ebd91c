/* SPDX-License-Identifier: MIT */
/* resolver.h - keep the C library's host name lookup working in a confined daemon */
#ifndef RESOLVER_H
#define RESOLVER_H

/*
 * Call allow() for each path that the resolver must be able to read, wherever its files in /etc are
 * linked to.  A path is a file or a directory, and need not exist.
 */
void resolver_paths(void (*allow)(void *arg, const char *path), void *arg);

/*
 * Log the outcome of looking up a peer's address.  error is NULL after a success.  A failure is
 * logged once, and again only after that address has resolved.  Any thread may call this.
 */
void resolver_report(const char *address, const char *error);

#endif
