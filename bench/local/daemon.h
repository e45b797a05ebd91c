/* SPDX-License-Identifier: MIT */
/* daemon.h - mount and serve: what the FUSE daemons that peerfs is measured beside have in common
 */
#ifndef DAEMON_H
#define DAEMON_H

#define FUSE_USE_VERSION 314
#include <fuse_lowlevel.h>
#include <stdbool.h>

/* Mounts on dir, says "ready", and serves until it is unmounted; the program's exit status.
 * Without threads one thread takes each request and answers it, which is fastest on one CPU. */
int daemon_serve(const struct fuse_lowlevel_ops *ops, size_t ops_size, const char *dir,
		 bool threads);

#endif
